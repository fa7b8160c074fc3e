//! Models the page cache of Linux after a failed `fsync`, for the disks of ordinary servers (*programs*).
//!
//! Linux gives up the writes of a failed sync: it marks their pages as clean, and does not write them again. But the
//! data stays in the cache. A later write to the same page makes it dirty again, and the next sync saves the whole
//! page:
//!
//! ```text
//! action                           the program reads   durable   given up
//! write "ab" at 0; the sync fails  ab                            "ab" at 0
//! write "c" at 2                   abc                           "ab" at 0
//! a sync succeeds                  abc                 abc
//! ```
//!
//! The disk has two lists of [`Extent`]s for this: `given_up`, and `retried` for those that the next successful sync
//! of their file saves. A page has the size of a [`BLOCK`].

use super::Disk;
use super::blocks::{BLOCK, block_and_offset};
use super::queue::Operation;
use raftbox_event::SyncScope;

/// Bytes of a file within one page.
#[derive(Clone, Debug)]
pub(super) struct Extent {
    file: u32,
    offset: u64,
    bytes: Vec<u8>,
}

impl Disk {
    /// Lets the next successful sync of their file save some of the bytes that failed syncs have given up. `is_wanted`
    /// gets a file and an offset.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(in crate::world) fn retry_failed_writes(&mut self, is_wanted: impl Fn(u32, u64) -> bool) {
        self.retried.extend(self.given_up.extract_if(.., |extent| is_wanted(extent.file, extent.offset)));
    }

    /// Updates the given-up bytes for an operation whose sync has ended, successfully if `ok`.
    pub(super) fn update_given_up(&mut self, operation: Operation, ok: bool) {
        if !ok {
            self.give_up(operation);
        } else if operation.truncates && !self.saves_whole_pages {
            self.truncate_given_up(operation.file, operation.offset);
        } else if operation.len > 0 {
            self.save_pages_of(operation);
        }
    }

    /// Keeps the data of a write, with one extent for each page.
    fn give_up(&mut self, write: Operation) {
        let mut offset = write.offset;
        let mut rest = self.write_buffer.bytes_of(write);
        while !rest.is_empty() {
            let (_, offset_in_page) = block_and_offset(offset);
            let (in_page, later) = rest.split_at(rest.len().min(BLOCK - offset_in_page));
            self.given_up.push(Extent { file: write.file, offset, bytes: in_page.to_vec() });
            offset += in_page.len() as u64;
            rest = later;
        }
    }

    fn truncate_given_up(&mut self, file: u32, file_len: u64) {
        for extent in self.given_up.iter_mut().filter(|extent| extent.file == file) {
            let len_max = file_len.saturating_sub(extent.offset);
            extent.bytes.truncate(usize::try_from(len_max).unwrap_or(usize::MAX));
        }
    }

    /// Saves the given-up bytes that share a page with a write that becomes durable.
    fn save_pages_of(&mut self, write: Operation) {
        const PAGE: u64 = BLOCK as u64;
        let pages = write.offset / PAGE..(write.offset + write.len as u64).div_ceil(PAGE);
        let shares_page = |extent: &mut Extent| extent.file == write.file && pages.contains(&(extent.offset / PAGE));
        let extents = self.given_up.extract_if(.., shares_page);

        if self.saves_whole_pages {
            self.retried.extend(extents);
        } else {
            // Runs of old releases save the bytes as they were when their sync failed.
            for extent in extents.filter(|extent| !extent.bytes.is_empty()) {
                self.durable.get_mut(write.file).write(extent.offset, &extent.bytes);
            }
        }
    }

    /// Saves the retried extents that a successful sync covers, with the content that the program reads there now.
    pub(super) fn save_retried(&mut self, scope: SyncScope) {
        let truncates = false;
        let succeeds = true;
        let is_covered = |extent: &mut Extent| scope.settles(extent.file, truncates, succeeds);
        let covered: Vec<_> = self.retried.extract_if(.., is_covered).collect();

        for Extent { file, offset, mut bytes } in covered {
            let count = self.read(file, offset, &mut bytes) as usize;
            if count > 0 {
                self.durable.get_mut(file).write(offset, &bytes[..count]);
            }
        }
    }
}
