//! inotify. A *watcher* is a pipe that gets the events of its watches. Writing to a mapping is no event.

use super::{Content, Files, InodeId, ResolvedPath};
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use std::sync::{Arc, Weak};

/// The bytes of an event without its name, and those of Linux's 16,384 queued events if their names are short.
const HEAD_BYTES: usize = 16;
const QUEUE_BYTES: usize = 16_384 * 32;

/// The bits of events, as on Linux.
pub(crate) mod event {
    pub(crate) const ACCESS: u32 = 0x1;
    pub(crate) const MODIFY: u32 = 0x2;
    pub(crate) const ATTRIB: u32 = 0x4;
    pub(crate) const CLOSE_WRITE: u32 = 0x8;
    pub(crate) const CLOSE_NOWRITE: u32 = 0x10;
    pub(crate) const OPEN: u32 = 0x20;
    pub(crate) const MOVED_FROM: u32 = 0x40;
    pub(crate) const MOVED_TO: u32 = 0x80;
    pub(crate) const CREATE: u32 = 0x100;
    pub(crate) const DELETE: u32 = 0x200;
    pub(crate) const DELETE_SELF: u32 = 0x400;
    pub(crate) const MOVE_SELF: u32 = 0x800;
    pub(crate) const OVERFLOW: u32 = 0x4000;
    pub(crate) const IGNORED: u32 = 0x8000;
    pub(crate) const MASK_ADD: u32 = 0x2000_0000;
    pub(crate) const IS_FOLDER: u32 = 0x4000_0000;
}

#[derive(Clone, Debug)]
struct Watch {
    /// A watch that has ended has none.
    inode: Option<InodeId>,
    mask: u32,
}

#[derive(Debug)]
struct Watcher {
    reader: Weak<PipeEnd>,
    writer: PipeEnd,
    reports_overflow: bool,
    /// The number of a watch is its place, from 1.
    watches: Vec<Watch>,
}

impl Watcher {
    /// Sends an event. A full pipe loses it.
    fn send(&self, number: u32, mask: u32, cookie: u32, name: &str) {
        let len = if name.is_empty() { 0 } else { (name.len() + 1).next_multiple_of(16) };
        let mut bytes = [number, mask, cookie, u32::try_from(len).unwrap_or_default()].map(u32::to_le_bytes).concat();
        bytes.extend(name.bytes().chain(std::iter::repeat(0)).take(len));
        if self.reports_overflow {
            self.writer.enqueue(
                &bytes,
                QUEUE_BYTES,
                [u32::MAX, event::OVERFLOW, 0, 0].map(u32::to_le_bytes).as_flattened(),
            );
        } else {
            drop(self.writer.write(&bytes));
        }
    }
}

/// The watchers of a machine.
#[derive(Debug, Default)]
pub(crate) struct Watches {
    watchers: Vec<Watcher>,
    /// The number of renames so far.
    moves: u32,
    /// Whether watches behave as on Linux. The quirk `basic_inotify` turns this off.
    pub(crate) are_like_linux: bool,
}

impl Watches {
    /// Returns a new watcher.
    pub(crate) fn open(&mut self) -> Arc<PipeEnd> {
        let [reader, writer] = PipeEnd::pair();
        let reader = Arc::new(reader);
        self.watchers.retain(|watcher| watcher.reader.strong_count() > 0);
        self.watchers.push(Watcher {
            reader: Arc::downgrade(&reader),
            writer,
            reports_overflow: self.are_like_linux,
            watches: Vec::new(),
        });
        reader
    }

    fn place(&self, reader: &Arc<PipeEnd>) -> Option<usize> {
        self.watchers.iter().position(|watcher| watcher.reader.as_ptr() == Arc::as_ptr(reader))
    }

    pub(crate) fn is_watcher(&self, reader: &Arc<PipeEnd>) -> bool {
        self.place(reader).is_some()
    }

    /// Reads up to `most` bytes from any pipe. A watcher returns only whole events.
    pub(crate) fn read(&self, reader: &Arc<PipeEnd>, most: usize) -> SyscallResult<Vec<u8>> {
        if !self.are_like_linux || !self.is_watcher(reader) || reader.count() <= most {
            return reader.read(most);
        }
        let (bytes, mut whole) = (reader.peek(most), 0);
        while let Some(&[.., a, b, c, d]) = bytes.get(whole..whole + HEAD_BYTES) {
            let end = whole + HEAD_BYTES + u32::from_le_bytes([a, b, c, d]) as usize;
            if end > most {
                break;
            }
            whole = end;
        }
        if whole == 0 { Err(Errno::Invalid.into()) } else { reader.read(whole) }
    }

    /// Adds a watch, or changes that of the same inode. Returns its number.
    pub(crate) fn add(&mut self, reader: &Arc<PipeEnd>, inode: InodeId, mask: u32) -> SyscallResult<u32> {
        let watcher = self.place(reader).ok_or(Errno::Invalid)?;
        let mask = if self.are_like_linux { mask } else { mask & !(event::OPEN | event::ACCESS) };
        let watches = &mut self.watchers[watcher].watches;
        let place = watches.iter().position(|watch| watch.inode == Some(inode)).unwrap_or(watches.len());
        watches.resize(watches.len().max(place + 1), Watch { inode: Some(inode), mask: 0 });
        watches[place].mask = if mask & event::MASK_ADD == 0 { mask } else { mask | watches[place].mask };
        Ok(u32::try_from(place + 1).map_err(|_| Errno::NoSpace)?)
    }

    pub(crate) fn remove(&mut self, reader: &Arc<PipeEnd>, number: u32) -> SyscallResult {
        let watcher = self.place(reader).ok_or(Errno::Invalid)?;
        let watcher = &mut self.watchers[watcher];
        let watch = watcher.watches.get_mut((number as usize).wrapping_sub(1));
        watch.and_then(|watch| watch.inode.take()).ok_or(Errno::Invalid)?;
        watcher.send(number, event::IGNORED, 0, "");
        Ok(())
    }

    fn send(&self, inode: InodeId, mask: u32, cookie: u32, name: &str) {
        for watcher in &self.watchers {
            for (number, watch) in (1..).zip(&watcher.watches) {
                if watch.inode == Some(inode) && watch.mask & mask & !event::IS_FOLDER != 0 {
                    watcher.send(number, mask, cookie, name);
                }
            }
        }
    }
}

impl Files {
    fn mask(&self, inode: InodeId, event: u32) -> u32 {
        if self.is_folder(inode) { event | event::IS_FOLDER } else { event }
    }

    /// Reports an event of an inode to its watches, and to those of the folders that have it.
    pub(crate) fn notify_watchers(&self, inode: InodeId, event: u32) {
        let all = self.watches.watchers.iter().flat_map(|watcher| &watcher.watches);
        let watched = all.filter(|watch| watch.mask & event != 0).filter_map(|watch| watch.inode);
        for folder in std::collections::BTreeSet::from_iter(watched) {
            let Content::Folder { entries, .. } = &self.inodes[folder].content else { continue };
            for (name, _) in entries.iter().filter(|(_, other)| **other == inode) {
                self.watches.send(folder, self.mask(inode, event), 0, name);
            }
        }
        self.watches.send(inode, self.mask(inode, event), 0, "");
    }

    /// Reports that a name has come or gone.
    pub(super) fn notify_name_change(&self, place: &ResolvedPath, inode: InodeId, event: u32) {
        self.watches.send(place.folder, self.mask(inode, event), 0, &place.name);
    }

    pub(super) fn notify_move(&mut self, old: &ResolvedPath, new: &ResolvedPath, inode: InodeId) {
        self.watches.moves = self.watches.moves.wrapping_add(1);
        for (place, event) in [(old, event::MOVED_FROM), (new, event::MOVED_TO)] {
            self.watches.send(place.folder, self.mask(inode, event), self.watches.moves, &place.name);
        }
        self.watches.send(inode, event::MOVE_SELF, 0, "");
    }

    /// Reports that an inode has lost a name.
    pub(super) fn notify_unlinked(&mut self, inode: InodeId) {
        if !self.is_folder(inode) {
            self.watches.send(inode, event::ATTRIB, 0, "");
        }
        self.end_watches_if_gone(inode);
    }

    /// Ends the watches of an inode that has neither names nor descriptors.
    pub(super) fn end_watches_if_gone(&mut self, inode: InodeId) {
        if self.inodes[inode].link_count == 0 && (self.inodes[inode].open_count == 0 || !self.watches.are_like_linux) {
            self.watches.send(inode, event::DELETE_SELF, 0, "");
            for watcher in &mut self.watches.watchers {
                if let Some((number, watch)) =
                    (1..).zip(&mut watcher.watches).find(|(_, watch)| watch.inode == Some(inode))
                {
                    watch.inode = None;
                    watcher.send(number, event::IGNORED, 0, "");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_ends_with_one_overflow() {
        let mut watches = Watches { are_like_linux: true, ..Watches::default() };
        let reader = watches.open();
        watches.add(&reader, 1, event::CREATE).unwrap();
        (0..20_000).for_each(|_| watches.send(1, event::CREATE, 0, "a"));
        assert_eq!(watches.read(&reader, QUEUE_BYTES + 1).unwrap().len(), QUEUE_BYTES);
        assert_eq!(
            watches.read(&reader, 100).unwrap(),
            [u32::MAX, event::OVERFLOW, 0, 0].map(u32::to_le_bytes).concat()
        );
    }
}
