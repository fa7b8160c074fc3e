//! The disk of a node. Writes are durable only after a sync; of the others, a crash leaves some sectors.
//!
//! A [`Disk`] holds the durable data, and a queue of operations that are not durable yet. A sync covers the operations that were
//! issued before it. If the sync succeeds, they become durable; if it fails, they never do. After a crash the remaining operations
//! are in doubt, and the next boot says which of their sectors survived.
//!
//! A node reads the durable data with its own unsynced operations on top (*current*). Few nodes read their latest writes, so the disk
//! builds this view at the first such read. It keeps the view up to date until all operations are durable.

mod blocks;
mod crash;
mod given_up;
mod queue;
#[cfg(any(test, feature = "wasmtime"))]
mod superseded;
mod syncs;
#[cfg(test)]
mod tests;

use blocks::Files;
use given_up::Extent;
use queue::{Operation, Waiting};
pub use raftbox_event::sectors_of;
use raftbox_observe::backlog::Backlog;
use raftbox_observe::unsynced::Fate;
use std::collections::VecDeque;
use syncs::PendingSync;

/// The disk of one node.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    durable: Files,
    /// The content as the node reads it, if it was built and differs from `durable`.
    current: Option<Files>,
    /// Whether a sync failed in this boot. The node then reads data that may never be durable.
    failed: bool,
    operations: Backlog<Operation>,
    /// The bytes of the writes among `operations`.
    waiting: Waiting,
    /// How many operations of this boot are not in `operations` any more.
    settled: u64,
    syncs: VecDeque<PendingSync>,
    syncs_asked: u64,
    /// Whether the disk reports syncs as successful without making anything durable.
    lies: bool,
    /// The number of operations whose sync failed in this boot.
    lost: u64,
    /// The bytes that a program's failed syncs gave up. Linux keeps them in its page
    /// cache, so they reach the disk with the next write to their page.
    given_up: Vec<Extent>,
    /// The given-up extents that the next sync of their file saves after all, with their content at that time.
    retried: Vec<Extent>,
    /// Whether a sync saves each written page whole, with its current content. If not, as in old releases, a truncation cuts `given_up`.
    pub(super) saves_whole_pages: bool,
    /// Whether a program's write was misdirected since the last crash. Events lack its real offset, so syncs then cover whole files.
    pub(super) has_misdirected: bool,
    /// The unsynced bytes that remained after the last `drop_overwritten`. `None` if the disk keeps all versions, as in old releases.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) kept_bytes: Option<u64>,
    fate: Fate,
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) metadata: super::metadata::Metadata,
}

impl Disk {
    /// The number of unsynced operations, and their bytes.
    #[must_use]
    pub fn unsynced(&self) -> (usize, u64) {
        (self.operations.len(), self.operations.iter().map(|operation| operation.len as u64).sum())
    }

    /// The fate of the writes that were not durable before the last crash.
    #[must_use]
    pub fn fate(&self) -> Fate {
        self.fate
    }

    /// Corrupts a durable byte. Returns whether the byte exists.
    pub fn rot(&mut self, file: u32, offset: u64, xor: u8) -> bool {
        let mut byte = [0];
        if self.durable.get(file).map_or(0, |file| file.read(offset, &mut byte)) == 0 {
            return false;
        }
        self.durable.get_mut(file).write(offset, &[byte[0] ^ xor]);
        #[cfg(any(test, feature = "wasmtime"))]
        self.metadata.corrupt(file, offset, byte[0] ^ xor);
        match &mut self.current {
            // After a failed sync the node's view cannot be rebuilt, so it gets the same damage.
            Some(current) if self.failed => {
                current.get(file).map(|file| file.read(offset, &mut byte));
                current.get_mut(file).write(offset, &[byte[0] ^ xor]);
            }
            _ => self.current = None,
        }
        self.check();
        true
    }

    /// Records that any file can be wrong. The page runs no programs, so it does not need that.
    pub(super) fn suspect_all(&mut self) {
        #[cfg(any(test, feature = "wasmtime"))]
        self.metadata.suspect_all();
    }

    /// Erases the disk.
    pub fn wipe(&mut self) {
        *self = Self { lies: self.lies, ..Self::default() };
    }

    /// A copy of the durable data.
    #[must_use]
    pub fn copy(&self) -> Self {
        Self {
            durable: self.durable.clone(),
            #[cfg(any(test, feature = "wasmtime"))]
            metadata: self.metadata.clone(),
            ..Self::default()
        }
    }

    /// Replaces the whole content with a copy.
    pub fn replace(&mut self, copy: Self) {
        *self = Self { lies: self.lies, ..copy };
    }

    /// Sets whether the disk reports syncs as successful without making anything durable.
    pub fn set_lies(&mut self, lies: bool) {
        self.lies = lies;
    }

    /// The files as the node sees them.
    fn current(&mut self) -> &Files {
        if self.operations.is_empty() && !self.failed {
            return &self.durable;
        }
        if self.current.is_none() {
            let mut files = self.durable.clone();
            for operation in self.operations.iter() {
                files.apply(*operation, self.waiting.of(*operation));
            }
            self.current = Some(files);
        }
        self.current.as_ref().expect("it was just put together")
    }

    /// The length of a file as the node sees it, in bytes.
    pub fn len(&mut self, file: u32) -> u64 {
        self.current().get(file).map_or(0, |file| file.len)
    }

    /// The size of all durable files and all unsynced writes, in bytes.
    pub(super) fn size(&self) -> u64 {
        let durable: u64 = self.durable.0.iter().map(|file| file.len).sum();
        durable + self.waiting.end() - self.operations.front().map_or(self.waiting.end(), |first| first.start)
    }

    /// Gives a file its first content. It is durable, as if it had been there from the start.
    pub fn provide(&mut self, file: u32, bytes: &[u8]) {
        for files in self.current.iter_mut().chain([&mut self.durable]) {
            files.get_mut(file).write(0, bytes);
        }
    }

    /// Reads from `offset` on; returns how many bytes there were.
    pub fn read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> u32 {
        self.current().get(file).map_or(0, |file| file.read(offset, into))
    }

    /// Writes, not yet durably.
    pub fn write(&mut self, file: u32, offset: u64, bytes: &[u8]) {
        self.issue(file, offset, false, bytes);
    }

    /// Sets the length of a file, not yet durably.
    pub fn truncate(&mut self, file: u32, len: u64) {
        self.issue(file, len, true, &[]);
    }

    fn issue(&mut self, file: u32, offset: u64, truncates: bool, bytes: &[u8]) {
        let operation = Operation { file, offset, truncates, start: self.waiting.end(), len: bytes.len() };
        if let Some(current) = &mut self.current {
            current.apply(operation, bytes);
        }
        self.operations.push_back(operation);
        self.waiting.bytes.extend_from_slice(bytes);
        self.waiting.needed += bytes.len();
    }

    /// The number of operations in this boot.
    fn issued(&self) -> u64 {
        self.settled + self.operations.len() as u64
    }

    fn check(&self) {
        assert!(!self.failed || self.current.is_some(), "a node still reads the writes of a failed sync");
        match self.operations.front().zip(self.operations.back()) {
            Some((first, last)) => {
                let is_kept = self.waiting.start <= first.start && last.start + last.len as u64 <= self.waiting.end();
                assert!(is_kept, "each write in doubt has its bytes");
            }
            None => assert!(self.waiting.bytes.is_empty(), "only writes in doubt have bytes"),
        }
    }

    /// A program starts again while its machine is on. Nobody waits for its earlier syncs, and its writes stay in doubt.
    pub(super) fn restart_program(&mut self) {
        self.syncs.clear();
        self.syncs_asked = 0;
    }

    /// Frees the data of removed files that not even a crash can bring back.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) fn free(&mut self, is_gone: impl Fn(u32) -> bool) {
        self.metadata.files.retain(|file, _| !is_gone(*file));
        for files in self.current.iter_mut().chain([&mut self.durable]) {
            (0..)
                .zip(&mut files.0)
                .filter(|(file, _)| is_gone(*file))
                .for_each(|(_, file)| *file = blocks::File::default());
        }
    }
}
