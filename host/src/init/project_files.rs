//! Finds the manifests and compose files of a project for `raftbox init`, and simplifies the paths in them.

use std::fs;
use std::path::{Component, Path, PathBuf};

/// Manifests and compose files lie at most this many folders below the project.
const DEPTH_MAX: usize = 3;

/// Returns the files in the current folder and below it whose names are wanted, the nearest ones first.
pub(super) fn find_files(is_wanted: &dyn Fn(&str) -> bool) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![PathBuf::from(".")];
    for _ in 0..=DEPTH_MAX {
        let entries = folders.drain(..).flat_map(|folder| fs::read_dir(folder).into_iter().flatten().flatten());
        let mut entries = Vec::from_iter(entries);
        entries.sort_by_key(fs::DirEntry::file_name);

        for entry in entries {
            let name = entry.file_name().to_string_lossy().into_owned();
            // These folders have the code of others, or the results of builds.
            let is_hidden = name.starts_with('.') && !name.contains("docker") && !name.contains("deploy");
            let is_foreign = is_hidden || matches!(&*name, "node_modules" | "target" | "testdata" | "vendor");
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                if !is_foreign {
                    folders.push(entry.path());
                }
            } else if is_wanted(&name) {
                found.push(normalize(&entry.path()));
            }
        }
    }
    found
}

/// Removes `.` and `..` from a path as far as possible, without a look at the disk. The current folder is `.`.
pub(super) fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir if normal.file_name().is_some() => drop(normal.pop()),
            other => normal.push(other),
        }
    }
    if normal.as_os_str().is_empty() { ".".into() } else { normal }
}

/// Returns the last part of a path in a container, such as `server` for `/usr/bin/server`.
pub(super) fn base_name(path: &str) -> &str {
    path.trim_end_matches('/').rsplit('/').next().unwrap_or_default()
}
