//! Collects the files that a test writes, so that the user can open them after a failure.
//!
//! The kernel reports each write and each removal here. A test usually removes its temporary folder, also if it fails.
//! So a written file is copied just before its removal, as long as a budget of bytes lasts.

use super::{Files, InodeId, ResolvedPath};
use std::collections::{BTreeMap, BTreeSet};

/// A file that a program has written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenFile {
    /// Its absolute path in the program.
    pub path: String,
    /// Its last content.
    pub bytes: Vec<u8>,
    /// Whether the program has removed it.
    pub is_removed: bool,
}

/// The files that the programs of a test have written so far.
#[derive(Debug)]
pub(crate) struct CapturedFiles {
    written: BTreeSet<InodeId>,
    /// The content of the last removed file with each path.
    removed: BTreeMap<String, Vec<u8>>,
    /// The bytes that are left for removed files.
    budget_bytes: usize,
}

impl CapturedFiles {
    pub(crate) fn new(budget_bytes: usize) -> Self {
        Self { written: BTreeSet::new(), removed: BTreeMap::new(), budget_bytes }
    }

    /// Notes that the program changes a file.
    pub(crate) fn note_write(&mut self, inode: InodeId) {
        self.written.insert(inode);
    }

    /// Copies a written file whose name the program is about to remove, if it fits into the budget.
    pub(crate) fn before_removal(&mut self, files: &mut Files, resolved: &ResolvedPath) {
        let Some(inode) = resolved.inode else { return };
        if self.budget_bytes == 0 || !self.written.contains(&inode) {
            return;
        }

        let path = files.path_of(resolved);
        if let Some(earlier) = self.removed.remove(&path) {
            self.budget_bytes += earlier.len();
        }
        if let Ok(bytes) = files.bytes(inode)
            && bytes.len() <= self.budget_bytes
        {
            self.budget_bytes -= bytes.len();
            self.removed.insert(path, bytes.clone());
        }
    }

    /// Returns all files: those that exist, and then the removed ones.
    pub(crate) fn finish(self, files: &mut Files) -> Vec<WrittenFile> {
        let mut captured = Vec::new();
        for (path, inode) in files.paths_below(super::ROOT, "") {
            if self.written.contains(&inode)
                && let Ok(bytes) = files.bytes(inode)
            {
                captured.push(WrittenFile { path, bytes: bytes.clone(), is_removed: false });
            }
        }
        for (path, bytes) in self.removed {
            captured.push(WrittenFile { path, bytes, is_removed: true });
        }
        captured
    }
}
