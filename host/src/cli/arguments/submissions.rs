//! Finds and reads the scripts in the paths of `raftbox workshop`.
//!
//! A *script* is a student's Raft in JavaScript. A teacher names a folder with the work of a whole class, so each file
//! that is no script is reported too.

use crate::cli::script_files::is_script_file;
use crate::cluster::scripts;
use raftbox_event::printable;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

/// A script, or a path that should have had one.
pub(crate) struct Submission {
    pub(crate) path: String,
    /// Its text, or the reason why it cannot be read.
    pub(crate) text: Result<String, String>,
}

/// A file or a folder that gets no grade, although it can be the work of a student.
pub(crate) struct Skipped {
    pub(crate) path: String,
    pub(crate) reason: &'static str,
}

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", printable(&self.path), self.reason)
    }
}

#[derive(Default)]
pub(crate) struct Submissions {
    /// The scripts, in the order of the arguments, and by name within a folder.
    pub(crate) scripts: Vec<Submission>,
    /// All else in the folders, in the same order.
    pub(crate) skipped: Vec<Skipped>,
    /// The real paths of the folders so far, because symbolic links can form a loop.
    visited: BTreeSet<PathBuf>,
}

impl Submissions {
    pub(crate) fn find(paths: &[PathBuf]) -> Self {
        let mut found = Self::default();
        for path in paths {
            if path.is_dir() {
                found.add_folder(path);
            } else {
                found.add(path, read(path));
            }
        }
        found
    }

    fn add(&mut self, path: &Path, text: Result<String, String>) {
        self.scripts.push(Submission { path: path.display().to_string(), text });
    }

    pub(crate) fn skip(&mut self, path: &Path, reason: &'static str) {
        self.skipped.push(Skipped { path: path.display().to_string(), reason });
    }

    fn add_folder(&mut self, folder: &Path) {
        if folder.canonicalize().is_ok_and(|real_path| !self.visited.insert(real_path)) {
            return self.skip(folder, "is a folder that was already read");
        }
        let entries = match list(folder) {
            Ok(entries) => entries,
            Err(error) => return self.add(folder, Err(format!("cannot read {}: {error}", folder.display()))),
        };

        let scripts_before = self.scripts.len();
        let skipped_before = self.skipped.len();
        for path in &entries {
            if path.is_dir() {
                self.add_folder(path);
            } else if scripts::is_script(path) {
                self.add(path, read(path));
            } else if !is_script_file(path) {
                // The other files that `raftbox new --script` writes are expected, and are not reported.
                self.skip(path, "is not a .js file");
            }
        }

        // Report a folder itself only if nothing in it was reported, so that no student's folder goes unnoticed.
        if self.scripts.len() == scripts_before && self.skipped.len() == skipped_before {
            self.skip(folder, "has no .js file");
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
