//! The files of a program: folders of the machine, seen through a copy in memory.
//!
//! A folder of the machine is listed when the program first looks into it, and a file is read when the program first
//! opens it. Everything that the program writes stays in memory, so a run never changes the machine, and each run begins
//! with the same files. Names are sorted, and times are virtual.

mod descriptors;
mod disk;
mod kept;
mod load;
mod locks;
mod lookup;
mod names;
pub(crate) mod pipes;
mod system;
mod watches;

pub(crate) use descriptors::{Descriptor, Descriptors, Open};
pub use disk::{Disk, Recording};
pub(crate) use kept::Kept;
pub use kept::WrittenFile;
pub(crate) use locks::{Lock, Owner};
pub(crate) use lookup::{End, Last};
pub(crate) use names::{Journal, Rename};
pub(crate) use watches::event;

use crate::errno::{Answer, Errno};
use crate::kernel::mappings::Mappings;
use crate::v0_1_1::durable::Change;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The number of a node in [`Files`], which is also its inode number.
pub(crate) type NodeId = usize;

/// The root folder.
pub(crate) const ROOT: NodeId = 0;

/// The most bytes of a file.
const FILE_BYTES_MAX: u64 = 1 << 31;

/// The content of a node in the tree.
#[derive(Debug)]
pub(crate) enum Kind {
    /// The entries by name, and the folder of the machine that is still to be listed.
    Folder { entries: BTreeMap<String, NodeId>, parent: NodeId, source: Option<PathBuf> },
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
}

/// A file, a folder or a symbolic link.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) kind: Kind,
    /// The rights, as in `chmod`.
    pub(crate) mode: u16,
    /// The time of the last change, in nanoseconds.
    pub(crate) modified: u64,
    /// The number of names.
    pub(crate) names: u64,
    /// The number of open descriptors.
    pub(crate) open: u64,
    /// The changes that a crash can undo, in their order. Only saved runs of release 0.1.1 need them.
    pub(crate) unsynced: Vec<Change>,
    /// The number of the content on the disk of the machine, once it is there.
    disk_file: Option<u32>,
}

/// The place that a path leads to.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) folder: NodeId,
    name: String,
    /// The node, if there is one.
    pub(crate) node: Option<NodeId>,
}

impl Place {
    /// Returns the node.
    pub(crate) fn node(&self) -> Answer<NodeId> {
        Ok(self.node.ok_or(Errno::NoEntry)?)
    }
}

/// All files of a program.
#[derive(Debug)]
pub(crate) struct Files {
    pub(crate) nodes: Vec<Node>,
    disk: Disk,
    /// Whether a crash can lose what was not synced.
    pub(crate) can_crash: bool,
    /// The freed files that the disk of the machine still has.
    freed: Vec<(u32, u64)>,
    pub(crate) locks: locks::Locks,
    pub(crate) mappings: Mappings,
    pub(crate) watches: watches::Watches,
}

impl Files {
    /// Creates an empty root folder. Folders and files of the machine come from `disk`.
    pub(crate) fn new(disk: Disk, now: u64) -> Self {
        let kind = Kind::Folder { entries: BTreeMap::new(), parent: ROOT, source: None };
        let root = Node { kind, mode: 0o755, modified: now, names: 1, open: 1, unsynced: Vec::new(), disk_file: None };
        let (locks, mappings, watches) = Default::default();
        Self { nodes: vec![root], disk, can_crash: false, freed: Vec::new(), locks, mappings, watches }
    }

    /// Returns a node.
    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id]
    }

    fn add(&mut self, kind: Kind, now: u64) -> NodeId {
        let mode = match kind {
            Kind::Folder { .. } => 0o755,
            Kind::File { .. } => 0o644,
            Kind::Device(_) => 0o666,
            Kind::Link(_) => 0o777,
        };
        self.nodes.push(Node { kind, mode, modified: now, names: 0, open: 0, unsynced: Vec::new(), disk_file: None });
        self.nodes.len() - 1
    }

    /// Whether there is a node with this number.
    pub(crate) fn has(&self, id: NodeId) -> bool {
        id < self.nodes.len()
    }

    /// Sets the rights of a node.
    pub(crate) fn set_mode(&mut self, node: NodeId, mode: u16) {
        self.nodes[node].mode = mode;
    }

    /// Fails if the owner of a node lacks a right: 4 to read, 2 to write, 1 to search.
    pub(crate) fn allow(&self, node: NodeId, right: u16) -> Answer {
        if self.nodes[node].mode >> 6 & right == right { Ok(()) } else { Err(Errno::Access.into()) }
    }

    fn entries(&mut self, folder: NodeId) -> Answer<&mut BTreeMap<String, NodeId>> {
        self.list(folder);
        match &mut self.nodes[folder].kind {
            Kind::Folder { entries, .. } => Ok(entries),
            _ => Err(Errno::NotFolder.into()),
        }
    }

    /// Returns the names in a folder, with their nodes.
    pub(crate) fn names(&mut self, folder: NodeId) -> Answer<Vec<(String, NodeId)>> {
        Ok(self.entries(folder)?.iter().map(|(name, node)| (name.clone(), *node)).collect())
    }

    /// Gives a node a name.
    fn link(&mut self, place: &Place, node: NodeId, now: u64) -> Answer {
        self.entries(place.folder)?.insert(place.name.clone(), node);
        self.nodes[node].names += 1;
        self.nodes[place.folder].modified = now;
        if let Kind::Folder { parent, .. } = &mut self.nodes[node].kind {
            *parent = place.folder;
        }
        Ok(())
    }

    /// Creates a node at a place that is free.
    fn create(&mut self, place: &Place, kind: Kind, now: u64) -> Answer<NodeId> {
        if place.node.is_some() {
            return Err(Errno::Exists.into());
        }
        let node = self.add(kind, now);
        self.link(place, node, now)?;
        self.report_name(place, node, event::CREATE);
        Ok(node)
    }

    /// Creates an empty file.
    pub(crate) fn create_file(&mut self, place: &Place, now: u64) -> Answer<NodeId> {
        self.create(place, Kind::File { bytes: Vec::new(), source: None }, now)
    }

    /// Creates an empty folder.
    pub(crate) fn create_folder(&mut self, place: &Place, now: u64) -> Answer<NodeId> {
        self.create(place, Kind::Folder { entries: BTreeMap::new(), parent: place.folder, source: None }, now)
    }

    /// Creates a symbolic link.
    pub(crate) fn create_link(&mut self, place: &Place, target: &str, now: u64) -> Answer<NodeId> {
        self.create(place, Kind::Link(target.to_owned()), now)
    }

    /// Gives a file a second name.
    pub(crate) fn create_name(&mut self, old: &Place, new: &Place, now: u64) -> Answer {
        let node = old.node()?;
        match &self.nodes[node].kind {
            _ if new.node.is_some() => Err(Errno::Exists.into()),
            Kind::Folder { .. } => Err(Errno::NotPermitted.into()),
            _ => self.link(new, node, now).map(|()| self.report_name(new, node, event::CREATE)),
        }
    }

    /// Removes a name. `folder` says whether it must be the name of a folder.
    pub(crate) fn remove(&mut self, place: &Place, folder: bool, now: u64) -> Answer {
        self.unlink(place, folder, now)?;
        self.report_name(place, place.node()?, event::DELETE);
        Ok(())
    }

    fn unlink(&mut self, place: &Place, folder: bool, now: u64) -> Answer {
        let node = place.node()?;
        self.list(node);
        match (&self.nodes[node].kind, folder) {
            (Kind::Folder { .. }, false) => return Err(Errno::IsFolder.into()),
            (Kind::Folder { .. }, true) if place.name == "." => return Err(Errno::Invalid.into()),
            (Kind::Folder { entries, .. }, true) if !entries.is_empty() || place.name == ".." => {
                return Err(Errno::NotEmpty.into());
            }
            (Kind::Folder { .. }, true) | (_, false) => {}
            (_, true) => return Err(Errno::NotFolder.into()),
        }
        self.entries(place.folder)?.remove(&place.name);
        self.nodes[place.folder].modified = now;
        self.nodes[node].names -= 1;
        self.report_unlinked(node);
        self.free(node);
        Ok(())
    }

    pub(crate) fn is_folder(&self, node: NodeId) -> bool {
        matches!(self.nodes[node].kind, Kind::Folder { .. })
    }

    /// Whether a folder is another node, or lies below it.
    fn is_within(&self, folder: NodeId, other: NodeId) -> bool {
        let parent = |node: &NodeId| match self.nodes[*node].kind {
            Kind::Folder { parent, .. } if *node != ROOT => Some(parent),
            _ => None,
        };
        std::iter::successors(Some(folder), parent).any(|above| above == other)
    }

    /// Renames a node. It replaces a file or an empty folder that has the new name.
    pub(crate) fn rename(&mut self, old: &Place, new: &Place, now: u64) -> Answer {
        let node = old.node()?;
        if new.node == Some(node) {
            return Ok(());
        }
        let is_folder = self.is_folder(node);
        if self.is_within(new.folder, node) {
            return Err(Errno::Invalid.into());
        }
        if new.node.is_some_and(|replaced| self.is_within(old.folder, replaced)) {
            return Err(Errno::NotEmpty.into());
        }
        if new.node.is_some() {
            self.unlink(new, is_folder, now)?;
        }
        self.entries(old.folder)?.remove(&old.name);
        self.nodes[old.folder].modified = now;
        self.nodes[node].names -= 1;
        self.link(new, node, now)?;
        self.report_move(old, new, node);
        Ok(())
    }

    /// Notes that a descriptor was opened.
    pub(crate) fn opened(&mut self, node: NodeId) {
        self.nodes[node].open += 1;
    }

    /// Notes that a descriptor was closed.
    pub(crate) fn closed(&mut self, node: NodeId) {
        self.nodes[node].open -= 1;
        self.free(node);
    }

    /// Frees the bytes of a file that has neither names nor descriptors.
    pub(crate) fn free(&mut self, node: NodeId) {
        let node = &mut self.nodes[node];
        if node.names == 0
            && node.open == 0
            && let Kind::File { bytes, source } = &mut node.kind
        {
            self.freed.extend(node.disk_file.take().map(|file| (file, bytes.len() as u64)));
            (*bytes, *source) = (Vec::new(), None);
        }
    }

    /// Returns the size of a node.
    pub(crate) fn size(&self, node: NodeId) -> u64 {
        match &self.nodes[node].kind {
            Kind::File { source: Some((_, size)), .. } => *size,
            Kind::File { bytes, .. } => bytes.len() as u64,
            Kind::Link(target) => target.len() as u64,
            Kind::Folder { .. } | Kind::Device(_) => 0,
        }
    }

    /// Returns the bytes of a file.
    pub(crate) fn bytes(&mut self, node: NodeId) -> Answer<&mut Vec<u8>> {
        self.read(node);
        match &mut self.nodes[node].kind {
            Kind::File { bytes, .. } => Ok(bytes),
            Kind::Folder { .. } => Err(Errno::IsFolder.into()),
            Kind::Link(_) | Kind::Device(_) => Err(Errno::Invalid.into()),
        }
    }

    /// Checks whether a file can have this size.
    pub(crate) fn check_size(&self, node: NodeId, size: u64) -> Answer {
        if size <= FILE_BYTES_MAX || size <= self.size(node) { Ok(()) } else { Err(Errno::Invalid.into()) }
    }

    /// Changes the size of a file. New bytes are 0.
    pub(crate) fn resize(&mut self, node: NodeId, size: u64, now: u64) -> Answer {
        let len = usize::try_from(size).ok().filter(|_| size <= FILE_BYTES_MAX).ok_or(Errno::Invalid)?;
        self.remember(node, len, usize::MAX)?;
        let before = self.size(node);
        self.mappings.changed(node, size..before);
        self.report(node, event::MODIFY);
        let bytes = self.bytes(node)?;
        if len / 2 > bytes.len() {
            // Databases reserve large files. New memory is zero already, and costs nothing until it is used.
            let old = std::mem::replace(bytes, vec![0; len]);
            bytes[..old.len()].copy_from_slice(&old);
        }
        bytes.resize(len, 0);
        self.touch(node, now);
        Ok(())
    }

    /// Writes to a file. A gap before `at` is filled with zeros.
    pub(crate) fn write(&mut self, node: NodeId, at: u64, new: &[u8], now: u64) -> Answer {
        let end = at.saturating_add(new.len() as u64);
        let is_allowed = end <= FILE_BYTES_MAX || end <= self.size(node);
        let (start, end) = match (usize::try_from(at), usize::try_from(end)) {
            (Ok(start), Ok(end)) if is_allowed => (start, end),
            _ => return Err(Errno::Invalid.into()),
        };
        self.remember(node, start, end)?;
        let bytes = self.bytes(node)?;
        if end > bytes.len() {
            bytes.resize(end, 0);
        }
        bytes[start..end].copy_from_slice(new);
        self.mappings.changed(node, at..end as u64);
        self.touch(node, now);
        Ok(())
    }

    /// Sets the time of the last change.
    pub(crate) fn touch(&mut self, node: NodeId, now: u64) {
        self.nodes[node].modified = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(files: &mut Files, path: &str) -> Place {
        files.find(ROOT, path, false).unwrap()
    }

    fn failure<T: std::fmt::Debug>(answer: Answer<T>) -> Errno {
        match answer.unwrap_err() {
            crate::errno::Stop::Failed(errno) => errno,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn paths_lead_through_folders_and_links() {
        let mut files = Files::new(Disk::default(), 0);
        for folder in ["/a", "/a/b", "/c"] {
            let at = place(&mut files, folder);
            files.create_folder(&at, 1).unwrap();
        }
        let at = place(&mut files, "a/b/file");
        let file = files.create_file(&at, 2).unwrap();
        for (name, target) in [("/c/up", "../a"), ("/c/whole", "/a/b/file"), ("/loop", "loop")] {
            let at = place(&mut files, name);
            files.create_link(&at, target, 3).unwrap();
        }
        for path in ["/a/b/file", "a/./b/../b//file", "c/up/b/file", "/c/whole", "/../a/b/file"] {
            assert_eq!(files.find(ROOT, path, true).unwrap().node, Some(file), "{path}");
        }
        assert_ne!(place(&mut files, "/c/whole").node, Some(file), "the link itself");
        assert_eq!(failure(files.find(ROOT, "/loop", true)), Errno::TooManyLinks);
        assert_eq!(failure(files.find(ROOT, "/no/file", true)), Errno::NoEntry);
        assert_eq!(failure(files.find(ROOT, "/a/b/file/x", true)), Errno::NotFolder);
    }

    #[test]
    fn a_file_lives_as_long_as_a_name_or_a_descriptor() {
        let mut files = Files::new(Disk::default(), 0);
        let at = place(&mut files, "/file");
        let file = files.create_file(&at, 1).unwrap();
        files.write(file, 3, b"abc", 2).unwrap();
        assert_eq!(files.bytes(file).unwrap(), b"\0\0\0abc");
        files.opened(file);
        let at = place(&mut files, "/file");
        files.remove(&at, false, 3).unwrap();
        assert_eq!((files.size(file), place(&mut files, "/file").node), (6, None));
        files.closed(file);
        assert_eq!(files.size(file), 0);
    }

    #[test]
    fn a_folder_cannot_move_into_itself_and_must_be_empty_to_go() {
        let mut files = Files::new(Disk::default(), 0);
        for folder in ["/a", "/a/b", "/c"] {
            let at = place(&mut files, folder);
            files.create_folder(&at, 1).unwrap();
        }
        let [a, inside, c] = ["/a", "/a/b/a", "/c"].map(|path| place(&mut files, path));
        assert_eq!(failure(files.rename(&a, &inside, 2)), Errno::Invalid);
        assert_eq!(failure(files.remove(&a, true, 2)), Errno::NotEmpty);
        files.rename(&a, &c, 2).unwrap();
        assert_eq!(files.find(ROOT, "/c/b/..", true).unwrap().node, a.node);
    }
}
