//! The operations that are not durable yet, and their bytes.

use raftbox_observe::backlog::OnFile;

/// An operation that is not durable yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) file: u32,
    /// The offset of a write, or the length of the file after a truncate.
    pub(super) offset: u64,
    pub(super) truncates: bool,
    /// The number of bytes that were written in this boot before it.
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
    /// The number of bytes that were written in this boot before them.
    pub(super) start: u64,
    /// The number of those in `bytes` that an operation still needs.
    pub(super) needed: usize,
}

impl WriteBuffer {
    /// The index in `bytes` of a byte that was written in this boot.
    fn index(&self, start: u64) -> usize {
        usize::try_from(start - self.start).expect("it is in memory")
    }

    pub(super) fn bytes_of(&self, operation: Operation) -> &[u8] {
        let index = self.index(operation.start);
        &self.bytes[index..index + operation.len]
    }

    /// The number of bytes that were written in this boot.
    pub(super) fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }

    /// Frees the bytes before the first unsynced operation, in batches: when no operation is left, or when more than half of the
    /// buffer is obsolete.
    pub(super) fn trim(&mut self, first: Option<&Operation>) {
        let free = first.map_or(self.bytes.len(), |first| self.index(first.start));
        if first.is_none() || free > self.bytes.len() / 2 {
            self.bytes.drain(..free);
            self.start += free as u64;
        }
    }
}
