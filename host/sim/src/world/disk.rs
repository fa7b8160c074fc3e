//! The disk of a node. Writes are durable only after a sync; of the others, a crash leaves some sectors.
//!
//! A [`Disk`] holds the durable data, and a queue of operations that are not durable yet. A sync covers the operations that were
//! issued before it. If the sync succeeds, they become durable; if it fails, they never do. After a crash the remaining operations
//! are in doubt, and the next boot says which of their sectors survived.
//!
//! A node reads the durable data with its own unsynced operations on top (*current*). Few nodes read their latest writes, so the disk
//! builds this view at the first such read. It keeps the view up to date until all operations are durable.
//!
//! Files are lists of blocks behind `Arc`, so that a fork of the world shares them until one side writes.

use raftbox_abi::boundary::SECTOR;
pub use raftbox_event::sectors_of;
use raftbox_event::{Survivor, SyncScope};
use raftbox_observe::unsynced::Fate;
use std::collections::VecDeque;
use std::sync::Arc;

const BLOCK: usize = 4096;

/// The bytes of a file, in blocks that forks share. Bytes beyond its length are zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct File {
    len: u64,
    blocks: Vec<Arc<[u8; BLOCK]>>,
}

/// The index of a byte's block, and the byte's offset in that block.
fn place(offset: u64) -> (usize, usize) {
    let offset = usize::try_from(offset).expect("a file stays below 1 GiB");
    (offset / BLOCK, offset % BLOCK)
}

impl File {
    fn write(&mut self, offset: u64, bytes: &[u8]) {
        self.len = self.len.max(offset + bytes.len() as u64);
        let (mut block, mut start) = place(offset);
        let mut rest = bytes;
        while !rest.is_empty() {
            if self.blocks.len() <= block {
                // A gap needs no memory of its own.
                self.blocks.resize(block + 1, Arc::new([0; BLOCK]));
            }
            let (now, later) = rest.split_at(rest.len().min(BLOCK - start));
            Arc::make_mut(&mut self.blocks[block])[start..start + now.len()].copy_from_slice(now);
            (block, start, rest) = (block + 1, 0, later);
        }
    }

    fn truncate(&mut self, len: u64) {
        self.len = len;
        let (block, start) = place(len);
        self.blocks.truncate(block + usize::from(start > 0));
        // Truncated bytes read as zero if the file grows again.
        if let Some(last) = self.blocks.get_mut(block) {
            Arc::make_mut(last)[start..].fill(0);
        }
        assert!(
            (self.blocks.len() * BLOCK) as u64 <= len.next_multiple_of(BLOCK as u64),
            "no block lies beyond the end"
        );
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> u32 {
        let there = self.len.saturating_sub(offset).min(into.len() as u64);
        let count = usize::try_from(there).expect("it is at most the length of a slice");
        let (mut block, mut start) = place(offset.min(self.len));
        let mut rest = &mut into[..count];
        while !rest.is_empty() {
            let chunk = rest.len().min(BLOCK - start);
            let (now, later) = rest.split_at_mut(chunk);
            match self.blocks.get(block) {
                Some(bytes) => now.copy_from_slice(&bytes[start..start + chunk]),
                None => now.fill(0),
            }
            (block, start, rest) = (block + 1, 0, later);
        }
        u32::try_from(count).expect("a transfer is at most 1 MiB")
    }
}

/// Files by number; those that are not there are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Files(Vec<File>);

impl Files {
    fn get(&self, file: u32) -> Option<&File> {
        self.0.get(file as usize)
    }

    fn get_mut(&mut self, file: u32) -> &mut File {
        let place = file as usize;
        if self.0.len() <= place {
            self.0.resize_with(place + 1, File::default);
        }
        &mut self.0[place]
    }

    /// Applies an operation; `bytes` is the data of a write.
    fn apply(&mut self, Operation { file, offset, truncates, .. }: Operation, bytes: &[u8]) {
        let file = self.get_mut(file);
        if truncates { file.truncate(offset) } else { file.write(offset, bytes) }
    }
}

/// An operation that is not durable yet.
#[derive(Clone, Copy, Debug)]
struct Operation {
    file: u32,
    /// The place of a write, or the length of the file after a truncate.
    offset: u64,
    truncates: bool,
    /// The number of bytes that were written in this boot before it.
    start: u64,
    /// The number of bytes that it writes.
    len: usize,
}

/// The bytes of the writes that are not durable yet.
#[derive(Clone, Debug, Default)]
struct Waiting {
    bytes: Vec<u8>,
    /// The number of bytes that were written in this boot before them.
    start: u64,
}

impl Waiting {
    /// The place in `bytes` of a byte that was written in this boot.
    fn place(&self, start: u64) -> usize {
        usize::try_from(start - self.start).expect("it is in memory")
    }

    fn of(&self, operation: Operation) -> &[u8] {
        let place = self.place(operation.start);
        &self.bytes[place..place + operation.len]
    }

    /// The number of bytes that were written in this boot.
    fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }

    /// Frees the bytes before the first unsynced operation, in batches: when no operation is left, or when more than half of the
    /// buffer is obsolete.
    fn trim(&mut self, first: Option<&Operation>) {
        let free = first.map_or(self.bytes.len(), |first| self.place(first.start));
        if first.is_none() || free > self.bytes.len() / 2 {
            self.bytes.drain(..free);
            self.start += free as u64;
        }
    }
}

/// A sync that is not answered yet.
#[derive(Clone, Copy, Debug)]
struct PendingSync {
    number: u64,
    ticket: u64,
    /// The total number of operations that were issued before this sync.
    covers: u64,
    /// The files that it covers; `None` for all files.
    file: Option<SyncScope>,
}

/// Bytes of a file within one block.
#[derive(Clone, Debug)]
struct Extent {
    file: u32,
    at: u64,
    bytes: Vec<u8>,
}

/// The disk of one node.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    durable: Files,
    /// The content as the node reads it, if it was built and differs from `durable`.
    current: Option<Files>,
    /// Whether a sync failed in this boot. The node then reads data that may never be durable.
    failed: bool,
    operations: VecDeque<Operation>,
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
    /// The given-up extents that the next sync of their file saves nevertheless, with the content that they have then.
    retried: Vec<Extent>,
    fate: Fate,
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) metadata: super::metadata::Metadata,
}

impl Disk {
    /// The number of operations in doubt, and their bytes.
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
            for operation in &self.operations {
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
    }

    /// Starts a sync of all earlier operations. Returns the number of the sync in this boot, from 0.
    pub fn sync(&mut self, ticket: u64) -> u64 {
        self.start_sync(ticket, None)
    }

    /// Starts a sync of a [`SyncScope`]. Returns the number of the sync in this boot, which is also its ticket.
    pub fn sync_file(&mut self, file: u32) -> u64 {
        self.sync_scope(SyncScope::of(file))
    }

    pub(super) fn sync_scope(&mut self, scope: SyncScope) -> u64 {
        self.start_sync(self.syncs_asked, Some(scope))
    }

    fn start_sync(&mut self, ticket: u64, file: Option<SyncScope>) -> u64 {
        let number = self.syncs_asked;
        self.syncs_asked += 1;
        let covers = self.issued();
        self.syncs.push_back(PendingSync { number, ticket, covers, file });
        number
    }

    /// Completes the sync with this number, and returns its ticket. Returns `None` if that sync is not the next in order.
    pub fn synced(&mut self, number: u64, ok: bool) -> Option<u64> {
        let sync = *self.syncs.front().filter(|sync| sync.number == number)?;
        self.syncs.pop_front();
        assert!(
            (self.settled..=self.issued()).contains(&sync.covers),
            "syncs settle operations in the order of their start"
        );
        let (issued, lost) = (self.issued(), self.lost);
        if !ok {
            // Build the node's view now, before the failed writes are dropped.
            self.failed = true;
            self.current();
        }
        if ok && self.lies {
            return Some(sync.ticket);
        }
        if let Some(scope) = sync.file {
            self.settle_file(scope, sync.covers, ok);
        }
        while sync.file.is_none() && self.settled < sync.covers {
            self.settle(ok);
        }
        if self.operations.is_empty() && !self.failed {
            // A program frees its removed files in the view first.
            let view = self.current.take().filter(|_| sync.file.is_none());
            assert!(view.is_none_or(|view| view == self.durable), "a node reads the same before and after a sync");
        }
        assert!(self.issued() == issued, "each operation is settled or still in doubt");
        assert!(!ok || self.lost == lost, "a successful sync loses nothing");
        assert!(
            sync.file.is_some() || self.settled == sync.covers,
            "a sync of all files settles exactly the earlier operations"
        );
        self.check();
        Some(sync.ticket)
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

    /// Removes the oldest operation from the queue, and makes it durable if `ok`.
    fn settle(&mut self, ok: bool) {
        let operation = self.operations.pop_front().expect("a sync covers only operations that were issued");
        self.finish(operation, ok);
        self.waiting.trim(self.operations.front());
    }

    /// Makes an operation that has left the queue durable if `ok`, and counts it as lost if not.
    fn finish(&mut self, operation: Operation, ok: bool) {
        self.settled += 1;
        if ok {
            self.durable.apply(operation, self.waiting.of(operation));
        } else {
            self.lost += 1;
        }
    }

    /// Like `settle`, for all operations that a sync of one file covers. The others stay in doubt, in their order.
    fn settle_file(&mut self, scope: SyncScope, covers: u64, ok: bool) {
        let issued = usize::try_from(covers - self.settled).expect("they are in memory");
        let later = self.operations.len() - issued;
        for (place, operation) in std::mem::take(&mut self.operations).into_iter().enumerate() {
            if place < issued && scope.settles(operation.file, operation.truncates, ok) {
                self.follow_pages(operation, ok);
                self.finish(operation, ok);
            } else {
                self.operations.push_back(operation);
            }
        }
        self.waiting.trim(self.operations.front());
        assert!(self.operations.len() >= later, "a sync settles no later operation");
        let mut earlier = self.operations.iter().rev().skip(later);
        assert!(
            !earlier.any(|left| scope.settles(left.file, left.truncates, ok)),
            "a sync leaves nothing of its file in doubt"
        );
        let retried: Vec<_> =
            self.retried.extract_if(.., |extent| ok && scope.settles(extent.file, false, true)).collect();
        for Extent { file, at, mut bytes } in retried {
            let count = self.read(file, at, &mut bytes) as usize;
            if count > 0 {
                self.durable.get_mut(file).write(at, &bytes[..count]);
            }
        }
    }

    /// Lets the next successful sync of their file save some of the bytes that failed syncs have given up. `is_wanted` gets a file and an
    /// offset.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) fn retry_failed_writes(&mut self, is_wanted: impl Fn(u32, u64) -> bool) {
        self.retried.extend(self.given_up.extract_if(.., |extent| is_wanted(extent.file, extent.at)));
    }

    /// Keeps the bytes of a write whose sync failed, or saves such bytes in the pages of a write that becomes durable.
    fn follow_pages(&mut self, operation: Operation, ok: bool) {
        let (Operation { file, offset, len, truncates, .. }, page) = (operation, BLOCK as u64);
        if !ok {
            let (mut at, mut rest) = (offset, self.waiting.of(operation));
            while let Some(part) = rest.split_off(..rest.len().min(BLOCK - place(at).1)).filter(|part| !part.is_empty())
            {
                self.given_up.push(Extent { file, at, bytes: part.to_vec() });
                at += part.len() as u64;
            }
        } else if truncates {
            for Extent { at, bytes, .. } in self.given_up.iter_mut().filter(|extent| extent.file == file) {
                bytes.truncate(usize::try_from(offset.saturating_sub(*at)).unwrap_or(usize::MAX));
            }
        } else if len > 0 {
            let pages = offset / page..(offset + len as u64).div_ceil(page);
            let parts =
                self.given_up.extract_if(.., |extent| extent.file == file && pages.contains(&(extent.at / page)));
            for Extent { at, bytes, .. } in parts.filter(|extent| !extent.bytes.is_empty()) {
                self.durable.get_mut(file).write(at, &bytes);
            }
        }
    }

    /// A program starts again while its machine is on. Nobody waits for its earlier syncs, and its writes stay in doubt.
    pub(super) fn restart_program(&mut self) {
        self.syncs.clear();
        self.syncs_asked = 0;
    }

    /// Frees the unsynced data of a removed file, which never reaches the disk. The operations keep their places for a crash.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) fn drop_unsynced(&mut self, file: u32) {
        for operation in self.operations.iter_mut().filter(|operation| operation.file == file) {
            (operation.offset, operation.truncates, operation.len) = (0, false, 0);
        }
        if let Some(current) = &mut self.current {
            *current.get_mut(file) = File::default();
        }
        if self.operations.iter().map(|operation| operation.len).sum::<usize>() < self.waiting.bytes.len() / 2 {
            let mut kept = Waiting::default();
            for operation in &mut self.operations {
                let start = kept.end();
                kept.bytes.extend_from_slice(self.waiting.of(*operation));
                operation.start = start;
            }
            self.waiting = kept;
        }
        self.check();
    }

    /// Frees the durable data of files that have no name, also after a crash.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) fn free(&mut self, is_gone: impl Fn(u32) -> bool) {
        self.metadata.files.retain(|file, _| !is_gone(*file));
        for files in self.current.iter_mut().chain([&mut self.durable]) {
            (0..).zip(&mut files.0).filter(|(file, _)| is_gone(*file)).for_each(|(_, file)| *file = File::default());
        }
    }

    /// Recovers from a crash. The surviving sectors of the unsynced operations become durable, in order of issue, and the rest is
    /// lost. The node then reads only the durable data.
    pub fn recover(&mut self, survivors: &[Survivor]) {
        let mut operation = 0;
        let mut fate = Fate { lost: std::mem::take(&mut self.lost), ..Fate::default() };
        while let Some(next) = self.operations.pop_front() {
            let mine = survivors.iter().filter(|survivor| survivor.operation == operation);
            let (survives, mut saved) = (mine.clone().count() > 0, 0);
            let Operation { file, offset, truncates, len, .. } = next;
            if truncates && survives {
                self.durable.get_mut(file).truncate(offset);
            } else if !truncates {
                let bytes = self.waiting.of(next);
                for survivor in mine {
                    let (from, to) = sectors(offset, len as u64, survivor.sector, survivor.count);
                    if from < to {
                        self.durable.get_mut(file).write(offset + from as u64, &bytes[from..to]);
                        saved += to - from;
                    }
                }
            }
            match (survives, saved == len) {
                (false, _) => fate.lost += 1,
                (true, true) => fate.saved += 1,
                (true, false) => fate.torn += 1,
            }
            operation += 1;
        }
        self.fate = fate;
        (self.current, self.failed) = (None, false);
        self.given_up.clear();
        self.retried.clear();
        self.syncs.clear();
        self.waiting = Waiting::default();
        (self.settled, self.syncs_asked) = (0, 0);
        self.check();
    }
}

/// The part of a write that lies in `count` of its sectors from `sector` on, as a range within its bytes.
fn sectors(offset: u64, len: u64, sector: u32, count: u32) -> (usize, usize) {
    let first = offset / SECTOR + u64::from(sector);
    let within = |sector: u64| (sector * SECTOR).clamp(offset, offset + len) - offset;
    let index = |offset: u64| usize::try_from(offset).expect("a write is at most 1 MiB");
    (index(within(first)), index(within(first + u64::from(count))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::NAMES_FILE;

    #[test]
    fn a_write_whose_sync_failed_is_saved_with_the_next_write_to_its_page() {
        let mut disk = Disk::default();
        for (offset, bytes, ok) in [(4094, &b"abcd"[..], false), (4098, b"e", true)] {
            disk.write(1, offset, bytes);
            let sync = disk.sync_file(1);
            disk.synced(sync, ok);
        }
        assert_eq!(contents(&mut disk, 1)[4094..], *b"abcde");
        disk.recover(&[]);
        assert_eq!(contents(&mut disk, 1)[4094..], *b"\0\0cde");
    }

    #[test]
    fn a_retried_write_is_saved_by_the_next_sync_and_not_before() {
        for (retries, syncs, kept) in [(true, true, &b"abcd"[..]), (true, false, b""), (false, true, b"")] {
            let mut disk = Disk::default();
            disk.write(1, 0, b"abcd");
            let failed = disk.sync_file(1);
            disk.synced(failed, false);
            if retries {
                disk.retry_failed_writes(|_, _| true);
            }
            let fails_again = disk.sync_file(1);
            disk.synced(fails_again, false);
            let sync = disk.sync_file(if syncs { 1 } else { 2 });
            disk.synced(sync, true);
            disk.recover(&[]);
            assert_eq!(contents(&mut disk, 1), kept);
        }
    }

    #[test]
    fn removed_files_need_no_memory() {
        let mut disk = Disk::default();
        disk.write(1, 0, b"kept");
        for file in 2..100 {
            disk.write(file, 0, &[7; 10_000]);
            if file % 2 == 0 {
                let sync = disk.sync_file(file);
                disk.synced(sync, true);
            }
            disk.drop_unsynced(file);
            disk.free(|other| other == file);
            assert!(disk.size() < 100, "{} bytes after file {file}", disk.size());
        }
        disk.recover(&[0, 1].map(|operation| Survivor { operation, sector: 0, count: 20 }));
        assert_eq!((contents(&mut disk, 1), contents(&mut disk, 3)), (b"kept".to_vec(), Vec::new()));
    }

    fn contents(disk: &mut Disk, file: u32) -> Vec<u8> {
        let mut bytes = vec![0xee; 10_000];
        let read = disk.read(file, 0, &mut bytes);
        bytes.truncate(read as usize);
        assert_eq!(u64::from(read), disk.len(file));
        bytes
    }

    #[test]
    fn a_disk_that_lies_keeps_nothing_until_it_is_honest_again() {
        let mut disk = Disk::default();
        disk.set_lies(true);
        disk.write(0, 0, b"lost");
        disk.sync(1);
        assert_eq!(disk.synced(0, true), Some(1));
        assert_eq!(contents(&mut disk, 0), b"lost");
        disk.recover(&[]);
        assert_eq!(contents(&mut disk, 0), b"");
        disk.write(0, 0, b"kept");
        disk.sync(2);
        disk.synced(0, true);
        disk.set_lies(false);
        disk.sync(3);
        assert_eq!(disk.synced(1, true), Some(3));
        disk.recover(&[]);
        assert_eq!(contents(&mut disk, 0), b"kept");
    }

    #[test]
    fn rot_changes_only_durable_bytes_and_reads_see_it() {
        let mut disk = Disk::default();
        disk.write(0, 0, b"abc");
        assert!(!disk.rot(0, 1, 1), "it is not durable yet");
        disk.sync(1);
        disk.synced(0, true);
        disk.write(0, 2, b"d");
        assert_eq!(contents(&mut disk, 0), b"abd");
        assert!(disk.rot(0, 1, 1) && !disk.rot(0, 3, 1) && !disk.rot(1, 0, 1));
        assert_eq!(contents(&mut disk, 0), b"acd");
        disk.wipe();
        assert_eq!(contents(&mut disk, 0), b"");
    }

    #[test]
    fn a_copy_has_the_durable_data_and_replaces_the_whole_disk() {
        let mut disk = Disk::default();
        disk.write(0, 0, b"old");
        disk.sync(1);
        disk.synced(0, true);
        disk.write(0, 0, b"new");
        let copy = disk.copy();
        disk.write(1, 0, b"more");
        disk.sync(2);
        disk.synced(1, true);
        disk.replace(copy);
        assert_eq!((contents(&mut disk, 0), contents(&mut disk, 1)), (b"old".to_vec(), Vec::new()));
    }

    #[test]
    fn a_node_reads_its_own_unsynced_writes_and_a_crash_loses_them() {
        let mut disk = Disk::default();
        disk.write(0, 0, b"durable");
        assert_eq!(disk.sync(70), 0);
        assert_eq!(disk.synced(0, true), Some(70));
        disk.write(0, 0, b"DOUBT");
        assert_eq!(contents(&mut disk, 0), b"DOUBTle");
        disk.recover(&[]);
        assert_eq!(contents(&mut disk, 0), b"durable");
    }

    #[test]
    fn a_node_reads_its_own_writes_even_if_syncs_fail() {
        use raftbox_event::draw::{Concern, Draw};
        for seed in 0..200 {
            let (mut disk, mut plain) = (Disk::default(), Vec::new());
            let mut answered = 0;
            for n in 0..60 {
                let mut draw = Draw::new(seed, Concern::Tie, [n, 0, 0]);
                let (act, at) = (draw.below(8), draw.below(40));
                let place = usize::try_from(at).unwrap();
                match act {
                    0..3 => {
                        let bytes = n.to_le_bytes();
                        disk.write(3, at, &bytes);
                        plain.resize(plain.len().max(place + bytes.len()), 0);
                        plain[place..place + bytes.len()].copy_from_slice(&bytes);
                    }
                    3 => {
                        disk.truncate(3, at);
                        plain.resize(place, 0);
                    }
                    4 => drop(disk.sync(n)),
                    5 => answered += u64::from(disk.synced(answered, draw.below(3) > 0).is_some()),
                    6 => assert_eq!(contents(&mut disk, 3), plain),
                    _ => {}
                }
            }
            assert_eq!(contents(&mut disk, 3), plain);
        }
    }

    #[test]
    fn a_sync_covers_only_what_was_issued_before_it() {
        let mut disk = Disk::default();
        disk.write(0, 0, b"a");
        disk.sync(1);
        disk.write(0, 1, b"b");
        disk.synced(0, true);
        disk.recover(&[]);
        assert_eq!(contents(&mut disk, 0), b"a");
    }

    #[test]
    fn a_sync_of_a_file_covers_it_and_the_names_alone() {
        let mut disk = Disk::default();
        for (file, text) in [(3, b"a"), (4, b"b"), (NAMES_FILE, b"n")] {
            disk.write(file, 0, text);
        }
        assert_eq!(disk.sync_file(4), 0);
        disk.write(4, 1, b"later");
        disk.write(3, 1, b"c");
        assert_eq!(disk.synced(0, true), Some(0));
        assert_eq!(disk.unsynced(), (3, 7));
        assert_eq!(contents(&mut disk, 3), b"ac");
        disk.sync_file(3);
        disk.sync_file(4);
        disk.synced(1, false);
        disk.synced(2, true);
        disk.recover(&[]);
        assert_eq!(
            [3, 4, NAMES_FILE].map(|file| contents(&mut disk, file)),
            [b"".to_vec(), b"blater".to_vec(), b"n".to_vec()]
        );
    }

    #[test]
    fn writes_of_a_failed_sync_never_become_durable() {
        let mut disk = Disk::default();
        disk.write(0, 0, b"a");
        disk.sync(1);
        disk.synced(0, false);
        disk.write(0, 1, b"b");
        disk.sync(2);
        disk.synced(1, true);
        assert_eq!(contents(&mut disk, 0), b"ab", "the node still reads what it wrote");
        disk.recover(&[]);
        assert_eq!(contents(&mut disk, 0), b"\0b");
    }

    #[test]
    fn syncs_are_answered_in_order() {
        let mut disk = Disk::default();
        disk.sync(1);
        disk.sync(2);
        assert_eq!(disk.synced(1, true), None);
        assert_eq!(disk.synced(0, true), Some(1));
        assert_eq!(disk.synced(0, true), None);
        assert_eq!(disk.synced(1, true), Some(2));
    }

    #[test]
    fn a_torn_write_survives_sector_by_sector() {
        let mut disk = Disk::default();
        disk.write(0, 500, &[7; 1000]);
        assert_eq!(sectors_of(500, 1000), 3);
        disk.recover(&[Survivor { operation: 0, sector: 0, count: 1 }, Survivor { operation: 0, sector: 2, count: 1 }]);
        let bytes = contents(&mut disk, 0);
        assert_eq!(bytes.len(), 1500);
        assert!(bytes[..500].iter().all(|&byte| byte == 0));
        assert!(bytes[500..512].iter().all(|&byte| byte == 7));
        assert!(bytes[512..1024].iter().all(|&byte| byte == 0), "the middle sector is lost");
        assert!(bytes[1024..].iter().all(|&byte| byte == 7));
    }

    #[test]
    fn a_truncate_may_be_lost_while_a_later_write_survives() {
        let mut disk = Disk::default();
        disk.write(0, 0, b"long old tail");
        disk.sync(1);
        disk.synced(0, true);
        disk.truncate(0, 4);
        disk.write(0, 4, b"!");
        assert_eq!(contents(&mut disk, 0), b"long!");
        let mut other = disk.clone();
        disk.recover(&[Survivor { operation: 1, sector: 0, count: 1 }]);
        assert_eq!(contents(&mut disk, 0), b"long!old tail");
        other.recover(&[Survivor { operation: 0, sector: 0, count: 1 }]);
        assert_eq!(contents(&mut other, 0), b"long");
    }

    #[test]
    fn truncated_bytes_read_as_zero_when_the_file_grows() {
        let mut disk = Disk::default();
        disk.write(0, 0, &[1; 5000]);
        disk.truncate(0, 4100);
        disk.truncate(0, 4105);
        assert_eq!(contents(&mut disk, 0)[4095..], [1, 1, 1, 1, 1, 0, 0, 0, 0, 0]);
    }

    #[test]
    fn a_fork_does_not_see_later_writes() {
        let mut disk = Disk::default();
        disk.write(0, 0, &[1; 5000]);
        let mut fork = disk.clone();
        disk.write(0, 4090, &[2; 10]);
        assert_eq!(contents(&mut fork, 0), [1; 5000]);
        assert_eq!(contents(&mut disk, 0)[4089..4101], [1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 1]);
    }
}
