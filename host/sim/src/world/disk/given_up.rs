//! The data that a program's failed syncs have given up. Linux keeps it in its page cache, so a later write can still save it.

use super::Disk;
use super::blocks::{BLOCK, place};
use super::queue::Operation;
use raftbox_event::SyncScope;

/// Bytes of a file within one block.
#[derive(Clone, Debug)]
pub(super) struct Extent {
    file: u32,
    at: u64,
    bytes: Vec<u8>,
}

impl Disk {
    /// Lets the next successful sync of their file save some of the bytes that failed syncs have given up. `is_wanted` gets a file and an
    /// offset.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(in crate::world) fn retry_failed_writes(&mut self, is_wanted: impl Fn(u32, u64) -> bool) {
        self.retried.extend(self.given_up.extract_if(.., |extent| is_wanted(extent.file, extent.at)));
    }

    /// Keeps the bytes of a write whose sync failed, or saves such bytes in the pages of a write that becomes durable.
    pub(super) fn follow_pages(&mut self, operation: Operation, ok: bool) {
        let (Operation { file, offset, len, truncates, .. }, page) = (operation, BLOCK as u64);
        if !ok {
            let (mut at, mut rest) = (offset, self.write_buffer.bytes_of(operation));
            while let Some(part) = rest.split_off(..rest.len().min(BLOCK - place(at).1)).filter(|part| !part.is_empty())
            {
                self.given_up.push(Extent { file, at, bytes: part.to_vec() });
                at += part.len() as u64;
            }
        } else if truncates && !self.saves_whole_pages {
            for Extent { at, bytes, .. } in self.given_up.iter_mut().filter(|extent| extent.file == file) {
                bytes.truncate(usize::try_from(offset.saturating_sub(*at)).unwrap_or(usize::MAX));
            }
        } else if len > 0 {
            let pages = offset / page..(offset + len as u64).div_ceil(page);
            let parts =
                self.given_up.extract_if(.., |extent| extent.file == file && pages.contains(&(extent.at / page)));
            if self.saves_whole_pages {
                return self.retried.extend(parts);
            }
            for Extent { at, bytes, .. } in parts.filter(|extent| !extent.bytes.is_empty()) {
                self.durable.get_mut(file).write(at, &bytes);
            }
        }
    }

    /// Saves the retried bytes that a successful sync covers.
    pub(super) fn save_retried(&mut self, scope: SyncScope) {
        let retried: Vec<_> = self.retried.extract_if(.., |extent| scope.settles(extent.file, false, true)).collect();
        for Extent { file, at, mut bytes } in retried {
            let count = self.read(file, at, &mut bytes) as usize;
            if count > 0 {
                self.durable.get_mut(file).write(at, &bytes[..count]);
            }
        }
    }
}
