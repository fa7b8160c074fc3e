//! Finds and reads the scripts in the paths of `raftbox workshop`.

use crate::cluster::scripts;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// A script, or a path that should have had one.
pub(super) struct Submission {
    pub(super) path: String,
    /// Its text, or the reason why it cannot be read.
    pub(super) text: Result<String, String>,
}

#[derive(Default)]
pub(super) struct Submissions {
    /// The scripts, in the order of the arguments, and by name within a folder.
    pub(super) scripts: Vec<Submission>,
    /// The given folders and their direct subfolders that have no script. Each can be a student without a row.
    pub(super) empty_folders: Vec<PathBuf>,
    /// The real paths of the folders so far, because symbolic links can form a loop.
    visited: BTreeSet<PathBuf>,
}

impl Submissions {
    pub(super) fn find(paths: &[PathBuf]) -> Self {
        let mut found = Self::default();
        for path in paths {
            if path.is_dir() {
                found.add_folder(path, 0);
            } else {
                found.add(path, read(path));
            }
        }
        found
    }

    fn add(&mut self, path: &Path, text: Result<String, String>) {
        self.scripts.push(Submission { path: path.display().to_string(), text });
    }

    fn add_folder(&mut self, folder: &Path, depth: usize) {
        if folder.canonicalize().is_ok_and(|real_path| !self.visited.insert(real_path)) {
            return;
        }
        let entries = match list(folder) {
            Ok(entries) => entries,
            Err(error) => return self.add(folder, Err(format!("cannot read {}: {error}", folder.display()))),
        };

        let count_before = self.scripts.len();
        for path in entries {
            if path.is_dir() {
                self.add_folder(&path, depth + 1);
            } else if scripts::is_script(&path) {
                self.add(&path, read(&path));
            }
        }
        if depth <= 1 && self.scripts.len() == count_before {
            self.empty_folders.push(folder.to_owned());
        }
    }
}

fn read(file: &Path) -> Result<String, String> {
    scripts::read_text(file).map_err(|error| error.to_string())
}

/// Returns the entries of a folder, without hidden ones and installed packages.
fn list(folder: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let mut paths = BTreeSet::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name();
        if !name.as_encoded_bytes().starts_with(b".") && name != "node_modules" {
            paths.insert(folder.join(name));
        }
    }
    Ok(paths)
}
