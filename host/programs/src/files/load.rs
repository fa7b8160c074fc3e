//! Puts the first files into the tree of a machine: the user's mounts, and the files that raftbox provides.
//!
//! A mount shows a real folder or file of the user at a path in the tree. It is loaded lazily. Until the program first
//! looks at such an inode, it has only its `source`: the real path. A file that raftbox provides, such as `/etc/hosts`,
//! exists only in memory. A name that exists already is never replaced.

use super::disk::Entry;
use super::{Content, Device, Files, InodeId, ROOT, ResolvedPath};
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use std::collections::BTreeMap;
use std::path::Path;

impl Files {
    /// Creates all folders of an absolute path, and returns the last one.
    pub(crate) fn create_folders(&mut self, path: &str, now: Nanos) -> SyscallResult<InodeId> {
        let mut folder = ROOT;
        for name in path.split('/').filter(|name| !name.is_empty()) {
            let resolved = self.find(folder, name, true)?;
            folder = match resolved.inode {
                Some(inode) => inode,
                None => self.create_folder(&resolved, now)?,
            };
        }
        Ok(folder)
    }

    /// Shows the real folder or file `source` at a path.
    pub(crate) fn mount(&mut self, path: &str, source: &Path, now: Nanos) -> SyscallResult {
        let entry = self.disk.entry(source).ok_or(Errno::NoEntry)?;
        self.mounts.push((path.to_owned(), source.to_owned()));
        if entry.is_folder {
            self.mount_folder(path, source, now)
        } else {
            self.mount_file(path, source, entry.size, now)
        }
    }

    fn mount_folder(&mut self, path: &str, folder: &Path, now: Nanos) -> SyscallResult {
        let inode = self.create_folders(path, now)?;
        match &mut self.inodes[inode].content {
            Content::Folder { source, .. } => *source = Some(folder.to_owned()),
            _ => return Err(Errno::NotFolder.into()),
        }
        Ok(())
    }

    fn mount_file(&mut self, path: &str, file: &Path, size: u64, now: Nanos) -> SyscallResult {
        let (folder, name) = path.rsplit_once('/').ok_or(Errno::Invalid)?;
        let resolved = ResolvedPath { folder: self.create_folders(folder, now)?, name: name.to_owned(), inode: None };
        self.create(&resolved, Content::File { bytes: Vec::new(), source: Some((file.to_owned(), size)) }, now)?;
        Ok(())
    }

    /// Creates a file in memory with its folders, unless it exists.
    pub(crate) fn provide(&mut self, path: &str, bytes: &[u8], now: Nanos) -> SyscallResult {
        let (folder, name) = path.rsplit_once('/').ok_or(Errno::Invalid)?;
        let folder = self.create_folders(folder, now)?;
        let resolved = self.find(folder, name, true)?;
        if resolved.inode.is_none() {
            self.create(&resolved, Content::File { bytes: bytes.to_owned(), source: None }, now)?;
        }
        Ok(())
    }

    /// Replaces the text `old` at the end of a provided file by `new`. Does nothing if the file ends differently.
    pub(crate) fn replace_provided(&mut self, path: &str, old: &str, new: &str, now: Nanos) {
        let Ok(ResolvedPath { inode: Some(inode), .. }) = self.find(ROOT, path.trim_start_matches('/'), true) else {
            return;
        };
        let inode = &mut self.inodes[inode];
        if let Content::File { bytes, source: None } = &mut inode.content
            && let Some(start) = bytes.strip_suffix(old.as_bytes())
        {
            *bytes = [start, new.as_bytes()].concat();
            inode.modified = now;
        }
    }

    pub(crate) fn provide_device(&mut self, name: &str, device: Device, now: Nanos) -> SyscallResult {
        let folder = self.create_folders("/dev", now)?;
        let resolved = self.find(folder, name, true)?;
        if resolved.inode.is_none() {
            self.create(&resolved, Content::Device(device), now)?;
        }
        Ok(())
    }

    /// Loads the entries of a mounted folder, if that was not done yet. A name that it has already hides the real one.
    pub(super) fn load_entries(&mut self, folder: InodeId) {
        let Content::Folder { source, .. } = &mut self.inodes[folder].content else { return };
        let Some(source) = source.take() else { return };
        let now = self.inodes[folder].modified;
        for name in self.disk.names(&source) {
            let path = source.join(&name);
            let Some(entry) = self.disk.entry(&path) else { continue };
            let is_folder = entry.is_folder;
            let inode = self.add_inode(unloaded_content(entry, &path, folder), now);
            let Content::Folder { entries, .. } = &mut self.inodes[folder].content else { return };
            let existing = *entries.entry(name).or_insert(inode);
            if existing == inode {
                self.inodes[inode].link_count = 1;
            } else if is_folder && let Content::Folder { source, .. } = &mut self.inodes[existing].content {
                // This folder exists already, because it has a provided file. It gets the real entries too.
                source.get_or_insert(path);
            }
        }
        self.withhold(folder, self.disk.withheld_names(&source));
    }

    /// Notes that the program has seen the size of a file, so that its run depends on that file.
    pub(crate) fn record_dependency(&self, inode: InodeId) {
        if let Content::File { source: Some((path, _)), .. } = &self.inodes[inode].content {
            self.disk.note_use(path);
        }
    }

    /// Whether an inode is a file whose bytes are in memory.
    pub(crate) fn is_loaded(&self, inode: InodeId) -> bool {
        matches!(self.inodes[inode].content, Content::File { source: None, .. })
    }

    /// Loads the bytes of a mounted file, if that was not done yet.
    pub(super) fn load_bytes(&mut self, inode: InodeId) {
        let Content::File { bytes, source } = &mut self.inodes[inode].content else { return };
        if let Some((path, _)) = source.take() {
            *bytes = self.disk.read(&path);
        }
    }
}

/// Returns the content of a new inode for the real file or folder at `path`.
fn unloaded_content(entry: Entry, path: &Path, parent: InodeId) -> Content {
    match entry {
        Entry { link: Some(target), .. } => Content::Link(target),
        Entry { is_folder: true, .. } => {
            Content::Folder { entries: BTreeMap::new(), parent, source: Some(path.to_owned()) }
        }
        Entry { size, .. } => Content::File { bytes: Vec::new(), source: Some((path.to_owned(), size)) },
    }
}
