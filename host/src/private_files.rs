//! Keeps the *private* files of a project from the programs of a cluster, and out of packs.
//!
//! A file or folder is private if it is hidden, like `.env`, or if the project ignores it. Only the entries of a folder
//! are withheld, so a cluster file can still name a private file in `files`. If it names an ignored folder, the program
//! sees all files in it but the hidden ones.

use crate::gitignore::{self, IgnoreRules};
use raftbox_programs::Disk;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// The rules of a folder, and their answers so far. Each boot of each machine asks for the same names again.
struct KnownFolder {
    rules: IgnoreRules,
    is_ignored: BTreeMap<String, bool>,
}

/// Returns a view of the same files that lacks the private ones.
pub(crate) fn withheld_from(disk: &Disk) -> Disk {
    let folders = Mutex::new(BTreeMap::<PathBuf, KnownFolder>::new());
    disk.withholding(move |folder, name| {
        if is_hidden(name.as_ref()) {
            return Ok(true);
        }

        let mut folders = folders.lock().unwrap_or_else(PoisonError::into_inner);
        let KnownFolder { rules, is_ignored } = match folders.entry(folder.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(unknown) => {
                unknown.insert(KnownFolder { rules: IgnoreRules::of_folder(folder)?, is_ignored: BTreeMap::new() })
            }
        };
        Ok(*is_ignored.entry(name.to_owned()).or_insert_with(|| rules.ignores(name.as_ref())))
    })
}

/// Whether a path, a folder on the way to it or the target of its links is private for the project in a folder.
pub(crate) fn is_private(project_folder: &Path, path: &Path) -> io::Result<bool> {
    let steps = gitignore::steps_from(project_folder, path)?;
    Ok(steps.iter().filter_map(|step| step.file_name()).any(is_hidden) || gitignore::is_ignored(project_folder, path)?)
}

/// Returns the private paths among the entries of some folders. The content of a private folder is private too, unless
/// it is one of the `mounts`, such as the output of a build script.
pub(crate) fn select(entries: &BTreeSet<PathBuf>, mounts: &[&Path]) -> BTreeSet<PathBuf> {
    let mut rules = BTreeMap::new();
    let mut private = BTreeSet::<PathBuf>::new();

    // A folder sorts before its entries.
    for path in entries {
        let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else { continue };
        let is_in_private_folder = private.contains(folder) && !mounts.contains(&folder);

        // If the rules cannot be read, any file may be ignored.
        let rules = rules.entry(folder).or_insert_with(|| IgnoreRules::of_folder(folder).ok());
        if is_in_private_folder || is_hidden(name) || rules.as_ref().is_none_or(|rules| rules.ignores(name)) {
            private.insert(path.clone());
        }
    }
    private
}

fn is_hidden(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b".")
}
