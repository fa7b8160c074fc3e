//! The writes and truncations of a disk that are not durable yet.
//!
//! The disk queues an [`Operation`] for each. The data of all writes is in one [`WriteBuffer`], so a write needs no
//! allocation of its own. An operation finds its data by a *position*, which counts the bytes that were appended to the
//! buffer before. Positions stay valid when the buffer drops its front:
//!
//! ```text
//!                             buffer    its start   positions of the queued writes
//! write "abcd", write "ef"    abcdef    0           0, 4
//! the first becomes durable   ef        4           4
//! ```

use raftbox_observe::backlog::OnFile;

/// A write or a truncation that is not durable yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) file: u32,
    /// The offset of a write, or the length of the file after a truncate.
    pub(super) offset: u64,
    pub(super) truncates: bool,
    /// The position of its data in the [`WriteBuffer`].
    pub(super) start: u64,
    /// The number of bytes that it writes.
    pub(super) len: usize,
}

impl OnFile for Operation {
    fn file(&self) -> u32 {
        self.file
    }
}

/// The bytes of the writes that are not durable yet.
#[derive(Clone, Debug, Default)]
pub(super) struct WriteBuffer {
    pub(super) bytes: Vec<u8>,
    /// The position of the first of `bytes`.
    pub(super) start: u64,
    /// The number of `bytes` that belong to a queued operation.
    pub(super) needed: usize,
}

impl WriteBuffer {
    /// Converts a position to an index into `bytes`.
    fn index(&self, position: u64) -> usize {
        usize::try_from(position - self.start).expect("it is in memory")
    }

    pub(super) fn bytes_of(&self, operation: Operation) -> &[u8] {
        let index = self.index(operation.start);
        &self.bytes[index..index + operation.len]
    }

    /// The position that the next write gets.
    pub(super) fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }

    /// Frees the bytes before the oldest queued operation. That moves all others, so it waits until no operation is
    /// left, or until more than half of the buffer is obsolete.
    pub(super) fn trim(&mut self, oldest: Option<&Operation>) {
        let obsolete_len = match oldest {
            Some(operation) => self.index(operation.start),
            None => self.bytes.len(),
        };
        if oldest.is_none() || obsolete_len > self.bytes.len() / 2 {
            self.bytes.drain(..obsolete_len);
            self.start += obsolete_len as u64;
        }
    }
}
