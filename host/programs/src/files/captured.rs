//! Collects the files that a program writes, so that the user can open them after a failure.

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

/// The files so far.
#[derive(Debug)]
pub(crate) struct CapturedFiles {
    written: BTreeSet<InodeId>,
    /// The last removed file of each path.
    removed: BTreeMap<String, Vec<u8>>,
    /// The bytes that are left for removed files.
    room: usize,
}

impl CapturedFiles {
    pub(crate) fn new(room: usize) -> Self {
        Self { written: BTreeSet::new(), removed: BTreeMap::new(), room }
    }

    /// The program changes a file.
    pub(crate) fn written(&mut self, inode: InodeId) {
        self.written.insert(inode);
    }

    /// The program is about to remove a name. A test removes its temporary folder also if it fails.
    pub(crate) fn remove(&mut self, files: &mut Files, resolved: &ResolvedPath) {
        let Some(inode) = resolved.inode.filter(|inode| self.room > 0 && self.written.contains(inode)) else { return };
        let path = files.path_of(resolved);
        self.room += self.removed.remove(&path).map_or(0, |earlier| earlier.len());
        if let Some(bytes) = files.bytes(inode).ok().filter(|bytes| bytes.len() <= self.room) {
            self.room -= bytes.len();
            self.removed.insert(path, bytes.clone());
        }
    }

    /// Returns all files: those that exist, and then the removed ones.
    pub(crate) fn finish(self, files: &mut Files) -> Vec<WrittenFile> {
        let named = files.paths_below(super::ROOT, "").into_iter().filter(|(_, inode)| self.written.contains(inode));
        let existing = named.filter_map(|(path, inode)| Some((path, files.bytes(inode).ok()?.clone(), false)));
        let removed = self.removed.into_iter().map(|(path, bytes)| (path, bytes, true));
        existing.chain(removed).map(|(path, bytes, is_removed)| WrittenFile { path, bytes, is_removed }).collect()
    }
}
