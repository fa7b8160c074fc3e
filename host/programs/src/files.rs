//! The file system of a program: an in-memory copy of folders of the user's real machine.
//!
//! A folder of the machine is listed when the program first looks into it, and a file is read when the program first
//! opens it. Everything that the program writes stays in memory, so a run never changes the machine, and each run begins
//! with the same files. Names are sorted, and times are virtual.

mod captured;
mod descriptors;
mod disk;
mod load;
mod locks;
mod lookup;
pub(crate) mod mappings;
mod names;
pub(crate) mod pipes;
mod system;
mod watches;

pub(crate) use captured::CapturedFiles;
pub use captured::WrittenFile;
pub(crate) use descriptors::{CURRENT, Descriptor, Descriptors, Interest, Open, SyncRequest};
pub use disk::{Disk, Questions, Recording};
pub(crate) use locks::{Lock, Owner};
pub(crate) use lookup::{LastComponent, PathLookup};
pub(crate) use names::{DirectoryChange, Journal};
pub(crate) use watches::event;

use crate::compat::UnsyncedChange;
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use mappings::Mappings;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The place of an inode in [`Files`].
pub(crate) type InodeId = usize;

/// The root folder.
pub(crate) const ROOT: InodeId = 0;

/// The most bytes of a file.
const FILE_BYTES_MAX: u64 = 1 << 31;

/// The content of an inode in the tree.
#[derive(Debug)]
pub(crate) enum Content {
    /// The entries by name, and the folder of the machine that is still to be listed.
    Folder { entries: BTreeMap<String, InodeId>, parent: InodeId, source: Option<PathBuf> },
    /// The bytes, once they are read.
    File { bytes: Vec<u8>, source: Option<(PathBuf, u64)> },
    /// The path that a symbolic link leads to.
    Link(String),
    /// A file of `/dev`.
    Device(Device),
}

/// A file of `/dev`, by what it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Device {
    /// It is always empty.
    Null,
    /// It has zeros without end.
    Zero,
    /// Like [`Device::Zero`], and there is never space for a write.
    Full,
    /// It has random bytes without end.
    Random,
    /// The output of the program.
    Output,
    /// The terminal. A program has none, so it cannot open this file.
    Terminal,
    /// A pipe with a name, which can be in any folder.
    Pipe,
}

/// The bits in the mode of an empty file that is the name of a Unix socket.
pub(crate) const SOCKET: u16 = 0o140_000;

/// A file, a folder or a symbolic link.
#[derive(Debug)]
pub(crate) struct Inode {
    pub(crate) content: Content,
    /// The rights, as in `chmod`.
    pub(crate) mode: u16,
    /// The time of the last change.
    pub(crate) modified: Nanos,
    /// The time of the last access, as with `relatime`.
    pub(crate) accessed: Nanos,
    /// The time at which its times or rights were set, unless it has changed since.
    pub(crate) attributes_set: Option<Nanos>,
    /// The number of names.
    pub(crate) names: u64,
    /// The number of open descriptors.
    pub(crate) open: u64,
    /// The changes that a crash can undo, in their order. Only saved runs of release 0.1.1 need them.
    pub(crate) unsynced: Vec<UnsyncedChange>,
    /// The number of the content on the disk of the machine, once it is there.
    disk_file: Option<u32>,
}

impl Inode {
    pub(crate) fn is_socket(&self) -> bool {
        self.mode & SOCKET == SOCKET
    }
}

/// The place that a path leads to.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ResolvedPath {
    pub(crate) folder: InodeId,
    name: String,
    /// The inode, if there is one.
    pub(crate) inode: Option<InodeId>,
}

impl ResolvedPath {
    /// Returns the inode.
    pub(crate) fn inode(&self) -> SyscallResult<InodeId> {
        Ok(self.inode.ok_or(Errno::NoEntry)?)
    }
}

/// A file that has lost its last name and descriptor.
#[derive(Debug)]
pub(crate) struct FreedFile {
    /// Its number on the disk.
    pub(crate) file: u32,
    pub(crate) size: u64,
}

/// All files of a program.
#[derive(Debug)]
pub(crate) struct Files {
    pub(crate) inodes: Vec<Inode>,
    disk: Disk,
    /// Whether a crash can lose what was not synced.
    pub(crate) can_crash: bool,
    /// The freed files that the disk of the machine still has.
    freed: Vec<FreedFile>,
    /// The number of the last [opening](Open::opening). Each call of `open` gets the next number.
    pub(crate) openings: u64,
    pub(crate) locks: locks::Locks,
    pub(crate) mappings: Mappings,
    pub(crate) watches: watches::Watches,
    pub(crate) pipes: pipes::NamedPipes,
}

impl Files {
    /// Creates an empty root folder. Folders and files of the machine come from `disk`.
    pub(crate) fn new(disk: Disk, now: Nanos) -> Self {
        let (inodes, freed, locks, mappings, watches, pipes) = Default::default();
        let mut files = Self { inodes, disk, can_crash: false, freed, openings: 0, locks, mappings, watches, pipes };
        files.add(Content::Folder { entries: BTreeMap::new(), parent: ROOT, source: None }, now);
        (files.inodes[ROOT].names, files.inodes[ROOT].open) = (1, 1);
        files
    }

    pub(crate) fn inode(&self, id: InodeId) -> &Inode {
        &self.inodes[id]
    }

    fn add(&mut self, content: Content, now: Nanos) -> InodeId {
        let mode = match content {
            Content::Folder { .. } => 0o755,
            Content::File { .. } => 0o644,
            Content::Device(_) => 0o666,
            Content::Link(_) => 0o777,
        };
        self.inodes.push(Inode {
            content,
            mode,
            modified: now,
            accessed: now,
            attributes_set: None,
            names: 0,
            open: 0,
            unsynced: Vec::new(),
            disk_file: None,
        });
        self.inodes.len() - 1
    }

    /// Whether there is an inode with this number.
    pub(crate) fn has(&self, id: InodeId) -> bool {
        id < self.inodes.len()
    }

    /// Sets the rights of an inode.
    pub(crate) fn set_mode(&mut self, inode: InodeId, mode: u16) {
        self.inodes[inode].mode = mode;
    }

    /// Fails if the owner of an inode lacks a right: 4 to read, 2 to write, 1 to search.
    pub(crate) fn check_access(&self, inode: InodeId, right: u16) -> SyscallResult {
        if self.inodes[inode].mode >> 6 & right == right { Ok(()) } else { Err(Errno::Access.into()) }
    }

    fn entries(&mut self, folder: InodeId) -> SyscallResult<&mut BTreeMap<String, InodeId>> {
        self.list(folder);
        match &mut self.inodes[folder].content {
            Content::Folder { entries, .. } => Ok(entries),
            _ => Err(Errno::NotFolder.into()),
        }
    }

    /// Returns the names in a folder, with their inodes.
    pub(crate) fn names(&mut self, folder: InodeId) -> SyscallResult<Vec<(String, InodeId)>> {
        Ok(self.entries(folder)?.iter().map(|(name, inode)| (name.clone(), *inode)).collect())
    }

    /// Gives an inode a name.
    fn link(&mut self, resolved: &ResolvedPath, inode: InodeId, now: Nanos) -> SyscallResult {
        self.entries(resolved.folder)?.insert(resolved.name.clone(), inode);
        self.inodes[inode].names += 1;
        self.inodes[resolved.folder].modified = now;
        if let Content::Folder { parent, .. } = &mut self.inodes[inode].content {
            *parent = resolved.folder;
            assert_eq!(self.inodes[inode].names, 1, "a folder has one name");
        }
        Ok(())
    }

    /// Creates an inode at a place that is free.
    fn create(&mut self, resolved: &ResolvedPath, content: Content, now: Nanos) -> SyscallResult<InodeId> {
        if resolved.inode.is_some() {
            return Err(Errno::Exists.into());
        }
        let inode = self.add(content, now);
        self.link(resolved, inode, now)?;
        self.report_name(resolved, inode, event::CREATE);
        Ok(inode)
    }

    /// Creates an empty file.
    pub(crate) fn create_file(&mut self, resolved: &ResolvedPath, now: Nanos) -> SyscallResult<InodeId> {
        self.create(resolved, Content::File { bytes: Vec::new(), source: None }, now)
    }

    /// Creates an empty folder.
    pub(crate) fn create_folder(&mut self, resolved: &ResolvedPath, now: Nanos) -> SyscallResult<InodeId> {
        self.create(resolved, Content::Folder { entries: BTreeMap::new(), parent: resolved.folder, source: None }, now)
    }

    /// Creates a symbolic link.
    pub(crate) fn create_link(&mut self, resolved: &ResolvedPath, target: &str, now: Nanos) -> SyscallResult<InodeId> {
        self.create(resolved, Content::Link(target.to_owned()), now)
    }

    /// Creates a pipe with a name.
    pub(crate) fn create_pipe(&mut self, resolved: &ResolvedPath, now: Nanos) -> SyscallResult<InodeId> {
        self.create(resolved, Content::Device(Device::Pipe), now)
    }

    /// Gives a file a second name.
    pub(crate) fn create_name(&mut self, old: &ResolvedPath, new: &ResolvedPath, now: Nanos) -> SyscallResult {
        let inode = old.inode()?;
        match &self.inodes[inode].content {
            _ if new.inode.is_some() => Err(Errno::Exists.into()),
            Content::Folder { .. } => Err(Errno::NotPermitted.into()),
            _ => self.link(new, inode, now).map(|()| self.report_name(new, inode, event::CREATE)),
        }
    }

    /// Removes a name. `folder` says whether it must be the name of a folder.
    pub(crate) fn remove(&mut self, resolved: &ResolvedPath, folder: bool, now: Nanos) -> SyscallResult {
        self.unlink(resolved, folder, now)?;
        self.report_name(resolved, resolved.inode()?, event::DELETE);
        Ok(())
    }

    fn unlink(&mut self, resolved: &ResolvedPath, folder: bool, now: Nanos) -> SyscallResult {
        let inode = resolved.inode()?;
        self.list(inode);
        match (&self.inodes[inode].content, folder) {
            (Content::Folder { .. }, false) => return Err(Errno::IsFolder.into()),
            (Content::Folder { .. }, true) if resolved.name == "." => return Err(Errno::Invalid.into()),
            (Content::Folder { entries, .. }, true) if !entries.is_empty() || resolved.name == ".." => {
                return Err(Errno::NotEmpty.into());
            }
            (Content::Folder { .. }, true) | (_, false) => {}
            (_, true) => return Err(Errno::NotFolder.into()),
        }
        let removed = self.entries(resolved.folder)?.remove(&resolved.name);
        assert_eq!(removed, Some(inode), "a name is removed from the folder that has it");
        self.inodes[resolved.folder].modified = now;
        self.inodes[inode].names -= 1;
        self.report_unlinked(inode);
        self.free(inode);
        Ok(())
    }

    pub(crate) fn is_folder(&self, inode: InodeId) -> bool {
        matches!(self.inodes[inode].content, Content::Folder { .. })
    }

    /// Whether a folder is another inode, or lies below it.
    fn is_within(&self, folder: InodeId, other: InodeId) -> bool {
        let parent = |inode: &InodeId| match self.inodes[*inode].content {
            Content::Folder { parent, .. } if *inode != ROOT => Some(parent),
            _ => None,
        };
        std::iter::successors(Some(folder), parent).any(|above| above == other)
    }

    /// Renames an inode. It replaces a file or an empty folder that has the new name.
    pub(crate) fn rename(&mut self, old: &ResolvedPath, new: &ResolvedPath, now: Nanos) -> SyscallResult {
        let inode = old.inode()?;
        if new.inode == Some(inode) {
            return Ok(());
        }
        let is_folder = self.is_folder(inode);
        if self.is_within(new.folder, inode) {
            return Err(Errno::Invalid.into());
        }
        if new.inode.is_some_and(|replaced| self.is_within(old.folder, replaced)) {
            return Err(Errno::NotEmpty.into());
        }
        if new.inode.is_some() {
            self.unlink(new, is_folder, now)?;
        }
        self.entries(old.folder)?.remove(&old.name);
        self.inodes[old.folder].modified = now;
        self.inodes[inode].names -= 1;
        assert!(!self.entries(new.folder)?.contains_key(&new.name), "a rename unlinks the file that it replaces");
        self.link(new, inode, now)?;
        self.report_move(old, new, inode);
        Ok(())
    }

    /// Opens a file or a folder. `rights` says whether the descriptor can read, and whether it can write.
    pub(crate) fn open(&mut self, inode: InodeId, rights: [bool; 2], flags: u16) -> Open {
        self.opened(inode);
        self.report(inode, event::OPEN);
        self.openings += 1;
        Open::new(inode, self.openings, rights, flags)
    }

    /// Notes that a descriptor was opened.
    pub(crate) fn opened(&mut self, inode: InodeId) {
        self.check_alive(inode);
        self.inodes[inode].open += 1;
    }

    /// Notes that a descriptor was closed.
    pub(crate) fn closed(&mut self, inode: InodeId) {
        assert!(self.inodes[inode].open > 0, "only an open file is closed");
        self.inodes[inode].open -= 1;
        self.end_watches_if_gone(inode);
        self.free(inode);
    }

    fn check_alive(&self, inode: InodeId) {
        let Inode { names, open, .. } = self.inodes[inode];
        // The parent of a removed folder can be removed too, and `..` still leads there.
        assert!(names + open > 0 || self.is_folder(inode), "nothing uses a file after it was freed");
    }

    /// Frees the bytes of a file that has neither names nor descriptors.
    pub(crate) fn free(&mut self, inode: InodeId) {
        let inode = &mut self.inodes[inode];
        if inode.names == 0
            && inode.open == 0
            && let Content::File { bytes, source } = &mut inode.content
        {
            self.freed.extend(inode.disk_file.take().map(|file| FreedFile { file, size: bytes.len() as u64 }));
            (*bytes, *source) = (Vec::new(), None);
        }
    }

    /// Returns the size of an inode.
    pub(crate) fn size(&self, inode: InodeId) -> u64 {
        match &self.inodes[inode].content {
            Content::File { source: Some((_, size)), .. } => *size,
            Content::File { bytes, .. } => bytes.len() as u64,
            Content::Link(target) => target.len() as u64,
            Content::Folder { .. } | Content::Device(_) => 0,
        }
    }

    /// Returns the bytes of a file.
    pub(crate) fn bytes(&mut self, inode: InodeId) -> SyscallResult<&mut Vec<u8>> {
        self.check_alive(inode);
        self.read(inode);
        match &mut self.inodes[inode].content {
            Content::File { bytes, .. } => Ok(bytes),
            Content::Folder { .. } => Err(Errno::IsFolder.into()),
            Content::Link(_) | Content::Device(_) => Err(Errno::Invalid.into()),
        }
    }

    /// Checks whether a file can have this size.
    pub(crate) fn check_size(&self, inode: InodeId, size: u64) -> SyscallResult {
        if size <= FILE_BYTES_MAX || size <= self.size(inode) { Ok(()) } else { Err(Errno::Invalid.into()) }
    }

    /// Changes the size of a file. New bytes are 0.
    pub(crate) fn resize(&mut self, inode: InodeId, size: u64, now: Nanos) -> SyscallResult {
        let len = usize::try_from(size).ok().filter(|_| size <= FILE_BYTES_MAX).ok_or(Errno::Invalid)?;
        self.remember_for_undo(inode, len, usize::MAX)?;
        let before = self.size(inode);
        self.mappings.changed(inode, size..before);
        self.report(inode, event::MODIFY);
        let bytes = self.bytes(inode)?;
        if len / 2 > bytes.len() {
            // Databases reserve large files. New memory is zero already, and costs nothing until it is used.
            let old = std::mem::replace(bytes, vec![0; len]);
            bytes[..old.len()].copy_from_slice(&old);
        }
        bytes.resize(len, 0);
        self.touch(inode, now);
        Ok(())
    }

    /// Writes to a file. A gap before `offset` is filled with zeros.
    pub(crate) fn write(&mut self, inode: InodeId, offset: u64, new: &[u8], now: Nanos) -> SyscallResult {
        let end = offset.saturating_add(new.len() as u64);
        let is_allowed = end <= FILE_BYTES_MAX || end <= self.size(inode);
        let (start, end) = match (usize::try_from(offset), usize::try_from(end)) {
            (Ok(start), Ok(end)) if is_allowed => (start, end),
            _ => return Err(Errno::Invalid.into()),
        };
        self.remember_for_undo(inode, start, end)?;
        let bytes = self.bytes(inode)?;
        if end > bytes.len() {
            bytes.resize(end, 0);
        }
        bytes[start..end].copy_from_slice(new);
        self.mappings.changed(inode, offset..end as u64);
        self.touch(inode, now);
        Ok(())
    }

    /// Writes back bytes of a mapping. Another mapping keeps its own changes between those that differ.
    pub(crate) fn write_page(&mut self, inode: InodeId, offset: u64, new: &[u8], now: Nanos) -> SyscallResult {
        if self.mappings.of(inode).count() < 2 {
            return self.write(inode, offset, new, now);
        }
        let old = &self.bytes(inode)?[mappings::saturating_usize(offset)..];
        let (differs, mut start) = (Vec::from_iter(old.iter().zip(new).map(|(old, new)| old != new)), 0);
        for run in differs.chunk_by(PartialEq::eq) {
            if run[0] {
                self.write(inode, offset + start as u64, &new[start..][..run.len()], now)?;
            }
            start += run.len();
        }
        Ok(())
    }

    /// Sets the time of the last change.
    pub(crate) fn touch(&mut self, inode: InodeId, now: Nanos) {
        (self.inodes[inode].modified, self.inodes[inode].attributes_set) = (now, None);
    }

    /// Notes that the times or the rights of an inode were set, and sets the time of its last access.
    pub(crate) fn set_attributes(&mut self, inode: InodeId, accessed: Option<Nanos>, now: Nanos) {
        let inode = &mut self.inodes[inode];
        (inode.accessed, inode.attributes_set) = (accessed.unwrap_or(inode.accessed), Some(now));
    }

    /// Notes a read. Only the first one after a change counts.
    pub(crate) fn note_access(&mut self, inode: InodeId, now: Nanos) {
        let inode = &mut self.inodes[inode];
        if inode.accessed <= inode.attributes_set.unwrap_or(Nanos::ZERO).max(inode.modified) {
            inode.accessed = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(files: &mut Files, path: &str) -> ResolvedPath {
        files.find(ROOT, path, false).unwrap()
    }

    fn failure<T: std::fmt::Debug>(answer: SyscallResult<T>) -> Errno {
        match answer.unwrap_err() {
            crate::errno::SyscallError::Failed(errno) => errno,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn paths_lead_through_folders_and_links() {
        let mut files = Files::new(Disk::default(), Nanos::ZERO);
        for folder in ["/a", "/a/b", "/c"] {
            let at = resolved(&mut files, folder);
            files.create_folder(&at, Nanos::new(1)).unwrap();
        }
        let at = resolved(&mut files, "a/b/file");
        let file = files.create_file(&at, Nanos::new(2)).unwrap();
        for (name, target) in [("/c/up", "../a"), ("/c/whole", "/a/b/file"), ("/loop", "loop")] {
            let at = resolved(&mut files, name);
            files.create_link(&at, target, Nanos::new(3)).unwrap();
        }
        for path in ["/a/b/file", "a/./b/../b//file", "c/up/b/file", "/c/whole", "/../a/b/file"] {
            assert_eq!(files.find(ROOT, path, true).unwrap().inode, Some(file), "{path}");
        }
        assert_ne!(resolved(&mut files, "/c/whole").inode, Some(file), "the link itself");
        assert_eq!(failure(files.find(ROOT, "/loop", true)), Errno::TooManyLinks);
        assert_eq!(failure(files.find(ROOT, "/no/file", true)), Errno::NoEntry);
        assert_eq!(failure(files.find(ROOT, "/a/b/file/x", true)), Errno::NotFolder);
    }

    #[test]
    fn a_look_at_the_size_of_a_file_is_a_use() {
        let (disk, source) = (Disk::default(), PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml")));
        let mut files = Files::new(disk.clone(), Nanos::ZERO);
        files.mount("/file", &source, Nanos::ZERO).unwrap();
        let file = resolved(&mut files, "/file").inode().unwrap();
        assert!(disk.take_used().is_empty());
        files.note_use(file);
        assert!(disk.take_used().contains(&source));
    }

    #[test]
    fn a_file_lives_as_long_as_a_name_or_a_descriptor() {
        let mut files = Files::new(Disk::default(), Nanos::ZERO);
        let at = resolved(&mut files, "/file");
        let file = files.create_file(&at, Nanos::new(1)).unwrap();
        files.write(file, 3, b"abc", Nanos::new(2)).unwrap();
        assert_eq!(files.bytes(file).unwrap(), b"\0\0\0abc");
        files.opened(file);
        let at = resolved(&mut files, "/file");
        files.remove(&at, false, Nanos::new(3)).unwrap();
        assert_eq!((files.size(file), resolved(&mut files, "/file").inode), (6, None));
        files.closed(file);
        assert_eq!(files.size(file), 0);
    }

    #[test]
    fn a_folder_cannot_move_into_itself_and_must_be_empty_to_go() {
        let mut files = Files::new(Disk::default(), Nanos::ZERO);
        for folder in ["/a", "/a/b", "/c"] {
            let at = resolved(&mut files, folder);
            files.create_folder(&at, Nanos::new(1)).unwrap();
        }
        let [a, inside, c] = ["/a", "/a/b/a", "/c"].map(|path| resolved(&mut files, path));
        assert_eq!(failure(files.rename(&a, &inside, Nanos::new(2))), Errno::Invalid);
        assert_eq!(failure(files.remove(&a, true, Nanos::new(2))), Errno::NotEmpty);
        files.rename(&a, &c, Nanos::new(2)).unwrap();
        assert_eq!(files.find(ROOT, "/c/b/..", true).unwrap().inode, a.inode);
    }
}
