//! The disk of a node. Writes are durable only after a sync. A crash keeps some sectors of the unsynced writes.
//!
//! A [`Disk`] has numbered files. It holds their durable data, and a queue of *operations*: the writes and truncations
//! that are not durable yet. A sync covers the operations that were issued before it, and *settles* them. If it
//! succeeds, they become durable; if it fails, they never do. After a crash the remaining operations are *in doubt*,
//! and the node's next boot says which of their sectors survived.
//!
//! A node reads the *view*: the durable data with the queued operations on top, like a page cache. Few nodes read their
//! latest writes, so the disk builds the view at the first such read. It keeps the view up to date until all operations
//! are durable.
//!
//! ```text
//! action            durable   queue   view
//! write A           -         A       not built
//! sync 0 starts     -         A       not built
//! write B           -         A B     not built
//! read              -         A B     A B
//! sync 0 succeeds   A         B       A B
//! sync 1 starts     A         B       A B
//! sync 1 fails      A         -       A B         only the view has B, so the view must stay
//! crash and boot    A         -       not built
//! ```
//!
//! The disk draws nothing at random: its caller, the world, gives it each result and each fault. Some parts serve only
//! *programs*, the ordinary servers that expect the files of Linux. The web page runs none, so it is built without the
//! parts that need the feature `wasmtime`.
//!
//! | file | content |
//! |---|---|
//! | `blocks` | the content of files |
//! | `queue` | the queued operations, and their bytes |
//! | `syncs` | a sync, from its start to its result |
//! | `crash` | the content after a crash |
//! | `given_up` | the data that stays in a program's page cache after a failed sync |
//! | `superseded` | frees queued bytes that were overwritten or removed |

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
use queue::{Operation, WriteBuffer};
pub use raftbox_event::sectors_of;
use raftbox_observe::backlog::Backlog;
use raftbox_observe::unsynced::Fate;
use std::collections::VecDeque;
use syncs::PendingSync;

/// The disk of one node.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The content that survives any crash.
    durable: Files,
    /// The content as the node reads it, if it was built and differs from `durable`.
    view: Option<Files>,
    /// Whether a sync failed in this boot. The node then reads data that may never be durable.
    has_failed_sync: bool,
    /// The queue of operations that are not durable yet, the oldest first.
    operations: Backlog<Operation>,
    /// The bytes of the writes among `operations`.
    write_buffer: WriteBuffer,
    /// How many operations of this boot are not in `operations` any more.
    settled: u64,
    /// The syncs that have no result yet, the oldest first.
    syncs: VecDeque<PendingSync>,
    /// The number of syncs that were started in this boot.
    syncs_started: u64,
    /// Whether the disk reports syncs as successful without making anything durable.
    lies: bool,
    /// The number of operations whose sync failed in this boot.
    lost: u64,
    /// The bytes that a program's failed syncs gave up. Linux keeps them in its page cache, so they reach the disk with
    /// the next write to their page.
    given_up: Vec<Extent>,
    /// The given-up extents that the next sync of their file saves after all, with their content at that time.
    retried: Vec<Extent>,
    /// Whether a sync saves each written page whole, with its current content. It is false for runs of old releases, in
    /// which a truncation also shortens the extents in `given_up`.
    pub(super) saves_whole_pages: bool,
    /// Whether a program's write has landed at a wrong offset since the last crash. Events lack that offset, so syncs
    /// then cover whole files.
    pub(super) has_misdirected: bool,
    /// The unsynced bytes that remained after the last `drop_overwritten`. `None` if the disk keeps all versions, as in
    /// old releases.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) kept_bytes: Option<u64>,
    /// How many operations the last crash has saved, torn and lost.
    fate: Fate,
    /// For programs: the times and holes of the files, and which data a fault has damaged.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) metadata: super::metadata::Metadata,
}

impl Disk {
    /// The number of unsynced operations, and their bytes.
    #[must_use]
    pub fn unsynced(&self) -> (usize, u64) {
        let byte_count = self.operations.iter().map(|operation| operation.len as u64).sum();
        (self.operations.len(), byte_count)
    }

    /// The fate of the writes that were not durable before the last crash.
    #[must_use]
    pub fn fate(&self) -> Fate {
        self.fate
    }

    /// Flips the bits `xor` of a durable byte. Returns whether the byte exists.
    pub fn rot(&mut self, file: u32, offset: u64, xor: u8) -> bool {
        let mut byte = [0];
        let Some(durable_file) = self.durable.get(file) else { return false };
        if durable_file.read(offset, &mut byte) == 0 {
            return false;
        }

        let corrupted = byte[0] ^ xor;
        self.durable.get_mut(file).write(offset, &[corrupted]);
        #[cfg(any(test, feature = "wasmtime"))]
        self.metadata.record_corrupt_byte(file, offset, corrupted);

        match &mut self.view {
            // After a failed sync the node's view cannot be rebuilt, so it gets the same damage.
            Some(view) if self.has_failed_sync => {
                if let Some(viewed_file) = view.get(file) {
                    viewed_file.read(offset, &mut byte);
                }
                view.get_mut(file).write(offset, &[byte[0] ^ xor]);
            }
            // Otherwise the next read builds it from the damaged data.
            _ => self.view = None,
        }
        self.assert_invariants();
        true
    }

    /// Records in the metadata that any file can be wrong.
    pub(super) fn suspect_all(&mut self) {
        #[cfg(any(test, feature = "wasmtime"))]
        self.metadata.suspect_all();
    }

    /// Erases the disk. A disk that lies about its syncs keeps doing so.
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

    /// Returns the files as the node sees them, and builds that view if necessary.
    fn view(&mut self) -> &Files {
        if self.operations.is_empty() && !self.has_failed_sync {
            return &self.durable;
        }

        if self.view.is_none() {
            let mut files = self.durable.clone();
            for operation in self.operations.iter() {
                files.apply(*operation, self.write_buffer.bytes_of(*operation));
            }
            self.view = Some(files);
        }
        self.view.as_ref().expect("it was just put together")
    }

    /// The length of a file as the node sees it, in bytes.
    pub fn len(&mut self, file: u32) -> u64 {
        self.view().get(file).map_or(0, |file| file.len)
    }

    /// The size of all durable files and all unsynced writes, in bytes.
    pub(super) fn size(&self) -> u64 {
        let durable: u64 = self.durable.0.iter().map(|file| file.len).sum();

        // The buffer can begin with bytes of settled writes, which do not count.
        let unsynced = match self.operations.front() {
            Some(oldest) => self.write_buffer.end() - oldest.start,
            None => 0,
        };
        durable + unsynced
    }

    /// Like [`Self::size`], but without the parts of files that were never written, which take no memory.
    #[cfg(feature = "wasmtime")]
    pub(super) fn data_bytes(&self) -> u64 {
        let durable: u64 = self.durable.0.iter().map(blocks::File::data_bytes).sum();
        durable + self.write_buffer.needed as u64
    }

    /// Gives a file its first content. It is durable, as if it had been there from the start.
    pub fn provide(&mut self, file: u32, bytes: &[u8]) {
        for files in self.view.iter_mut().chain([&mut self.durable]) {
            files.get_mut(file).write(0, bytes);
        }
    }

    /// Shortens a file to at most `len` bytes, durably.
    #[cfg(feature = "wasmtime")]
    pub(super) fn cut_durable(&mut self, file: u32, len: u64) {
        assert!(self.operations.is_empty() && self.view.is_none(), "only a disk after a crash is cut");
        if self.len(file) > len {
            self.durable.get_mut(file).truncate(len);
        }
    }

    /// Reads from `offset` on; returns how many bytes there were.
    pub fn read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> u32 {
        self.view().get(file).map_or(0, |file| file.read(offset, into))
    }

    /// Writes, not yet durably.
    pub fn write(&mut self, file: u32, offset: u64, bytes: &[u8]) {
        let operation = Operation { file, offset, truncates: false, start: self.write_buffer.end(), len: bytes.len() };
        self.enqueue(operation, bytes);
    }

    /// Sets the length of a file, not yet durably.
    pub fn truncate(&mut self, file: u32, len: u64) {
        // A truncation has the new length as its offset, and writes no bytes.
        let operation = Operation { file, offset: len, truncates: true, start: self.write_buffer.end(), len: 0 };
        self.enqueue(operation, &[]);
    }

    /// Appends an operation to the queue, and keeps the view up to date.
    fn enqueue(&mut self, operation: Operation, bytes: &[u8]) {
        if let Some(view) = &mut self.view {
            view.apply(operation, bytes);
        }
        self.operations.push_back(operation);
        self.write_buffer.bytes.extend_from_slice(bytes);
        self.write_buffer.needed += bytes.len();
    }

    /// The number of operations in this boot.
    fn issued(&self) -> u64 {
        self.settled + self.operations.len() as u64
    }

    /// Asserts that the disk still has all data that a read or a crash can need.
    fn assert_invariants(&self) {
        assert!(!self.has_failed_sync || self.view.is_some(), "a node still reads the writes of a failed sync");

        if let Some(oldest) = self.operations.front()
            && let Some(newest) = self.operations.back()
        {
            let needed_end = newest.start + newest.len as u64;
            let has_bytes = self.write_buffer.start <= oldest.start && needed_end <= self.write_buffer.end();
            assert!(has_bytes, "each write in doubt has its bytes");
        } else {
            assert!(self.write_buffer.bytes.is_empty(), "only writes in doubt have bytes");
        }
    }

    /// A program starts again while its machine is on. Nobody waits for its earlier syncs, and its writes stay in
    /// doubt.
    pub(super) fn restart_program(&mut self) {
        self.syncs.clear();
        self.syncs_started = 0;
    }

    /// Frees the data of removed files that not even a crash can bring back.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) fn free(&mut self, is_gone: impl Fn(u32) -> bool) {
        self.metadata.files.retain(|file, _| !is_gone(*file));
        for files in self.view.iter_mut().chain([&mut self.durable]) {
            for (number, file) in (0..).zip(&mut files.0) {
                if is_gone(number) {
                    *file = blocks::File::default();
                }
            }
        }
    }
}
