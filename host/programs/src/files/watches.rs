//! Implements inotify. [`Files`] reports each change here, and the program reads the events from a pipe.
//!
//! A *watcher* is an inotify instance, with that pipe. Each of its watches has an inode, and a mask of the wanted
//! events. The watch of a folder also gets the events of its entries, with their names. As on Linux, a store to a file
//! mapping is no event. An event in the pipe is a `struct inotify_event`:
//!
//! ```text
//! watch id   mask     cookie   len   name, padded with zeros to a multiple of 16 bytes
//! 1          CREATE   0        16    "log"
//! ```
//!
//! The cookie is 0, except that it connects the two events of a rename.

use super::{Content, Files, InodeId, ResolvedPath};
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use std::sync::{Arc, Weak};

/// The bytes of an event without its name.
const EVENT_HEADER_BYTES: usize = 16;
/// The bytes of Linux's 16,384 queued events, if their names are short.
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
    /// `None` once the watch has ended.
    inode: Option<InodeId>,
    mask: u32,
}

#[derive(Debug)]
struct Watcher {
    reader: Weak<PipeEnd>,
    writer: PipeEnd,
    reports_overflow: bool,
    /// The id of a watch is its index plus 1.
    watches: Vec<Watch>,
}

impl Watcher {
    /// Sends an event. A full pipe loses it.
    fn send(&self, watch_id: u32, mask: u32, cookie: u32, name: &str) {
        let name_len = if name.is_empty() { 0 } else { (name.len() + 1).next_multiple_of(16) };
        let header = [watch_id, mask, cookie, u32::try_from(name_len).unwrap_or_default()];
        let mut bytes = header.map(u32::to_le_bytes).concat();
        bytes.extend(name.bytes());
        bytes.resize(EVENT_HEADER_BYTES + name_len, 0);

        if self.reports_overflow {
            let overflow_event = [u32::MAX, event::OVERFLOW, 0, 0].map(u32::to_le_bytes);
            self.writer.enqueue(&bytes, QUEUE_BYTES, overflow_event.as_flattened());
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
    rename_count: u32,
    /// Whether watches behave as on Linux. Only saved runs of old releases turn this off (`basic_inotify`).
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

    fn watcher_index(&self, reader: &Arc<PipeEnd>) -> Option<usize> {
        self.watchers.iter().position(|watcher| watcher.reader.as_ptr() == Arc::as_ptr(reader))
    }

    pub(crate) fn is_watcher(&self, reader: &Arc<PipeEnd>) -> bool {
        self.watcher_index(reader).is_some()
    }

    /// Reads up to `max_len` bytes from any pipe. A watcher returns only whole events.
    pub(crate) fn read(&self, reader: &Arc<PipeEnd>, max_len: usize) -> SyscallResult<Vec<u8>> {
        if !self.are_like_linux || !self.is_watcher(reader) || reader.unread_len() <= max_len {
            return reader.read(max_len);
        }

        let bytes = reader.peek(max_len);
        let mut whole_len = 0;
        while let Some(header) = bytes.get(whole_len..whole_len + EVENT_HEADER_BYTES) {
            let name_len = u32::from_le_bytes(*header.last_chunk().expect("a header ends with that length"));
            let end = whole_len + EVENT_HEADER_BYTES + name_len as usize;
            if end > max_len {
                break;
            }
            whole_len = end;
        }
        if whole_len == 0 { Err(Errno::Invalid.into()) } else { reader.read(whole_len) }
    }

    /// Adds a watch, or changes that of the same inode. Returns its id.
    pub(crate) fn add(&mut self, reader: &Arc<PipeEnd>, inode: InodeId, mask: u32) -> SyscallResult<u32> {
        let watcher = self.watcher_index(reader).ok_or(Errno::Invalid)?;
        let mask = if self.are_like_linux { mask } else { mask & !(event::OPEN | event::ACCESS) };

        let watches = &mut self.watchers[watcher].watches;
        let index = watches.iter().position(|watch| watch.inode == Some(inode)).unwrap_or(watches.len());
        if index == watches.len() {
            watches.push(Watch { inode: Some(inode), mask: 0 });
        }
        watches[index].mask = if mask & event::MASK_ADD == 0 { mask } else { mask | watches[index].mask };
        Ok(u32::try_from(index + 1).map_err(|_| Errno::NoSpace)?)
    }

    pub(crate) fn remove(&mut self, reader: &Arc<PipeEnd>, watch_id: u32) -> SyscallResult {
        let watcher = self.watcher_index(reader).ok_or(Errno::Invalid)?;
        let watcher = &mut self.watchers[watcher];
        let watch = watcher.watches.get_mut((watch_id as usize).wrapping_sub(1));
        watch.and_then(|watch| watch.inode.take()).ok_or(Errno::Invalid)?;
        watcher.send(watch_id, event::IGNORED, 0, "");
        Ok(())
    }

    /// Sends an event to the watches of an inode that want it.
    fn send(&self, inode: InodeId, mask: u32, cookie: u32, name: &str) {
        for watcher in &self.watchers {
            for (watch_id, watch) in (1..).zip(&watcher.watches) {
                if watch.inode == Some(inode) && watch.mask & mask & !event::IS_FOLDER != 0 {
                    watcher.send(watch_id, mask, cookie, name);
                }
            }
        }
    }
}

impl Files {
    /// Returns the mask with which an event of this inode is sent.
    fn event_mask(&self, inode: InodeId, event: u32) -> u32 {
        if self.is_folder(inode) { event | event::IS_FOLDER } else { event }
    }

    /// Reports an event of an inode to its watches, and to those of the folders that have it.
    pub(crate) fn notify_watchers(&self, inode: InodeId, event: u32) {
        let watches = self.watches.watchers.iter().flat_map(|watcher| &watcher.watches);
        let watched = watches.filter(|watch| watch.mask & event != 0).filter_map(|watch| watch.inode);
        for folder in std::collections::BTreeSet::from_iter(watched) {
            let Content::Folder { entries, .. } = &self.inodes[folder].content else { continue };
            for (name, _) in entries.iter().filter(|(_, other)| **other == inode) {
                self.watches.send(folder, self.event_mask(inode, event), 0, name);
            }
        }
        self.watches.send(inode, self.event_mask(inode, event), 0, "");
    }

    /// Reports to the watches of a folder that a name in it was created or removed.
    pub(super) fn notify_name_change(&self, resolved: &ResolvedPath, inode: InodeId, event: u32) {
        self.watches.send(resolved.folder, self.event_mask(inode, event), 0, &resolved.name);
    }

    pub(super) fn notify_move(&mut self, old: &ResolvedPath, new: &ResolvedPath, inode: InodeId) {
        self.watches.rename_count = self.watches.rename_count.wrapping_add(1);
        for (resolved, event) in [(old, event::MOVED_FROM), (new, event::MOVED_TO)] {
            self.watches.send(
                resolved.folder,
                self.event_mask(inode, event),
                self.watches.rename_count,
                &resolved.name,
            );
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
        let is_kept_open = self.inodes[inode].open_count > 0 && self.watches.are_like_linux;
        if self.inodes[inode].link_count > 0 || is_kept_open {
            return;
        }

        self.watches.send(inode, event::DELETE_SELF, 0, "");
        for watcher in &mut self.watches.watchers {
            let found = (1..).zip(&mut watcher.watches).find(|(_, watch)| watch.inode == Some(inode));
            if let Some((watch_id, watch)) = found {
                watch.inode = None;
                watcher.send(watch_id, event::IGNORED, 0, "");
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
