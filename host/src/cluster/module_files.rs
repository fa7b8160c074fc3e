//! Chooses the files of a program that is given as a module, with the key `wasm`.
//!
//! Such a program sees the folder of its module as `/`, together with the entries beside the cluster file. Those of the
//! module's folder take precedence. It sees no *private* file, one that is hidden or ignored. So an ignored folder such
//! as `target` is not mounted at all.

use crate::gitignore::is_ignored;
use crate::paths::{folder_of, real_path};
use crate::private_files::is_private;
use raftbox_programs::Settings;
use raftbox_scenario::Program;
use std::path::Path;
use std::{fs, io};

/// The folders that the simulated machine has of its own.
const SYSTEM_FOLDERS: [&str; 4] = ["dev", "etc", "home", "tmp"];

/// Adds the entries of `folder`, that of the cluster file, to the `files` of a program and of its other tables.
pub(super) fn add_files_beside(program: &mut Program, folder: &Path) -> io::Result<()> {
    for other in &mut program.other {
        add_files_beside(other, folder)?;
    }

    let Some(module_folder) = program.wasm.as_deref().map(folder_of) else { return Ok(()) };
    let project_folder = folder.join(".");
    let is_mounted = !is_ignored(&project_folder, module_folder)?;
    for name in names_in(&project_folder) {
        let path = folder.join(&name);
        let is_taken = SYSTEM_FOLDERS.contains(&&*name) || (is_mounted && module_folder.join(&name).exists());
        if !is_taken && path.exists() && !is_private(&project_folder, &path)? {
            program.files.entry(format!("/{name}")).or_insert(path.to_string_lossy().into_owned());
        }
    }
    Ok(())
}

/// Mounts the folder of a module, and lists the private names that would be in `/` too.
pub(super) fn mount(settings: &mut Settings, module: &Path, cluster_folder: &Path) -> io::Result<()> {
    let module_folder = folder_of(module);
    if is_ignored(cluster_folder, module_folder)? {
        settings.withheld_in_root = names_in(module_folder);
    } else {
        settings.mounts = vec![("/".into(), module_folder.to_owned())];
    }

    // The disk knows the private names of a mounted folder.
    if real_path(module_folder) != real_path(cluster_folder) {
        for name in names_in(cluster_folder) {
            if is_private(cluster_folder, &cluster_folder.join(&name))? {
                settings.withheld_in_root.push(name);
            }
        }
    }
    Ok(())
}

/// Returns the sorted names in a folder, or none if it cannot be read.
fn names_in(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut names = Vec::from_iter(entries.map(|entry| entry.file_name().to_string_lossy().into_owned()));
    names.sort();
    names
}
