//! A model of one file or folder on Linux, after write(2), fsync(2), msync(2), mmap(2) and fallocate(2).
//!
//! `model.rs` applies each call of a test case to a [`File`]. It then asks whether the state that the program has read
//! from raftbox's disk is one that Linux allows. A store is a write through a memory mapping.
//!
//! - A change is durable only after a sync. Until then, a crash can leave each earlier value of each byte.
//! - A sync saves the dirty pages in its range, and the length. `fsync` and `O_SYNC` also save the time and the mode.
//! - A failed sync leaves the pages clean, so no later sync must save them. The next write or store to such a page
//!   makes all of it dirty.
//! - A store changes the time, and takes its disk space, at some point up to the next sync.
//! - Only the pages that were written or reserved take disk space.
//!
//! A `Promise` is a kind of guarantee that Linux gives, such as a valid size. A `Loss` is a kind of change that a crash
//! may undo. Calls only write to pages 0 and 1 of a file, unless they append, and the model follows only the bytes at
//! the offsets in `BYTES`.

use super::case::{BYTES, PAGE, RESERVED};
use super::model::{Loss, Promise};
use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};

/// When a program reads a file.
#[derive(Clone, Copy)]
pub(super) enum When {
    Running,
    AfterCrash,
}

/// The values that something has had since it was last durable. A crash can leave any of them.
///
/// For example, a byte is a durable 1, and is then set to 2 and to 3. A read must return 3, but after a crash it may
/// return 1, 2 or 3. [`History::save`] forgets 1 and 2.
#[derive(Clone, Debug)]
pub(super) struct History<T> {
    values: Vec<T>,
    /// The index of the first value that it can have now.
    current: usize,
}

impl<T> History<T> {
    pub(super) fn new(value: T) -> Self {
        Self { values: vec![value], current: 0 }
    }

    pub(super) fn set(&mut self, value: T) {
        self.current = self.values.len();
        self.values.push(value);
    }

    /// Adds a value that Linux may or may not have set. The current value stays possible.
    fn may_set(&mut self, value: T) {
        self.values.push(value);
    }

    /// Returns the values that a read may return.
    pub(super) fn possible(&self, when: When) -> &[T] {
        match when {
            When::Running => &self.values[self.current..],
            When::AfterCrash => &self.values,
        }
    }

    pub(super) fn now(&self) -> &T {
        &self.values[self.current]
    }

    /// Makes the current value durable.
    pub(super) fn save(&mut self) {
        self.forget(self.current);
    }

    fn forget(&mut self, count: usize) {
        self.values.drain(..count);
        self.current -= count;
    }
}

#[derive(Clone, Debug)]
struct Byte {
    value: History<u64>,
    /// The number of its values from before the last truncation. Once the length is synced, a crash cannot restore
    /// them.
    truncated: usize,
    /// The kind of the loss, if a crash takes the current value.
    loss: Option<Loss>,
}

/// The state of a file, as the program has read it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Seen {
    pub(super) size: u64,
    pub(super) time: u64,
    pub(super) rights: u64,
    pub(super) bytes: [u64; BYTES.len()],
}

#[derive(Clone, Debug)]
pub(super) struct File {
    bytes: [Byte; BYTES.len()],
    pub(super) size: u64,
    /// The sizes that a crash can leave.
    sizes: RangeInclusive<u64>,
    /// The size without the writes since the last truncation. A failed sync can lose these.
    size_without_writes: u64,
    /// The pages that the next sync must save.
    dirty: BTreeSet<u64>,
    /// The pages that were ever written.
    written: BTreeSet<u64>,
    /// Whether `fallocate` has reserved space.
    is_reserved: History<bool>,
    /// The modification time. Each value is a range, because the model only knows the clock before and after a call.
    pub(super) time: History<RangeInclusive<u64>>,
    /// Whether a store can still change the time and the used space.
    has_stores: bool,
    pub(super) rights: History<u64>,
    /// The number of its failed syncs.
    pub(super) errors: u32,
    /// Whether `fsync` or `O_SYNC` has saved it since the last crash.
    pub(super) is_synced: bool,
}

impl File {
    /// Returns a file whose state is all durable.
    ///
    /// After a crash, `before` has the files that its path may now lead to. The new file takes at most their disk
    /// space.
    pub(super) fn new(seen: Seen, time: RangeInclusive<u64>, before: &[&Self]) -> Self {
        let reserved = Vec::from_iter(before.iter().flat_map(|file| &file.is_reserved.values).copied());
        Self {
            bytes: seen.bytes.map(|value| Byte { value: History::new(value), truncated: 0, loss: None }),
            size: seen.size,
            sizes: seen.size..=seen.size,
            size_without_writes: seen.size,
            dirty: BTreeSet::new(),
            written: before.iter().flat_map(|file| &file.written).copied().collect(),
            is_reserved: History { values: if before.is_empty() { vec![false] } else { reserved }, current: 0 },
            time: History::new(time),
            has_stores: false,
            rights: History::new(seen.rights),
            errors: 0,
            is_synced: false,
        }
    }

    fn bytes_in(&mut self, offsets: Range<u64>) -> impl Iterator<Item = &mut Byte> {
        self.bytes.iter_mut().zip(BYTES).filter(move |(_, at)| offsets.contains(at)).map(|(byte, _)| byte)
    }

    pub(super) fn byte(&self, byte: usize) -> u64 {
        *self.bytes[byte].value.now()
    }

    fn resize(&mut self, size: u64) {
        self.size = size;
        self.sizes = size.min(*self.sizes.start())..=size.max(*self.sizes.end());
    }

    /// Changes some bytes. Returns their pages.
    pub(super) fn write(&mut self, offsets: Range<u64>, letter: u64, loss: Loss) -> Range<u64> {
        for byte in self.bytes_in(offsets.clone()) {
            byte.value.set(letter);
            byte.loss = Some(loss);
        }
        self.has_stores |= loss == Loss::Store;
        self.resize(self.size.max(offsets.end));
        let pages = offsets.start / PAGE..offsets.end.div_ceil(PAGE);
        self.dirty.extend(pages.clone());
        self.written.extend(pages.clone());
        pages
    }

    pub(super) fn truncate(&mut self, size: u64) {
        for byte in self.bytes_in(size..u64::MAX) {
            byte.value.set(0);
            byte.truncated = byte.value.current;
            byte.loss = None;
        }
        if size < RESERVED {
            self.is_reserved.set(false);
        }
        self.resize(size);
        self.size_without_writes = size;
    }

    pub(super) fn allocate(&mut self, now: RangeInclusive<u64>) {
        self.resize(self.size.max(RESERVED));
        self.size_without_writes = self.size_without_writes.max(RESERVED);
        self.is_reserved.set(true);
        self.time.may_set(now);
        // Pages 0 and 1 can stay reserved after a later truncation, so they count as written.
        self.written.extend(0..2);
    }

    /// Notes that Linux may update the time of a file with unsynced stores.
    pub(super) fn time_passes(&mut self, now: RangeInclusive<u64>) {
        if self.has_stores {
            self.time.may_set(now);
        }
    }

    /// The disk saves some pages. If a crash then loses a write to another page, that counts as the loss `outside`.
    pub(super) fn sync(&mut self, pages: &Range<u64>, outside: Loss) {
        for (byte, at) in self.bytes.iter_mut().zip(BYTES) {
            byte.value.forget(std::mem::take(&mut byte.truncated));
            if !pages.contains(&(at / PAGE)) {
                byte.loss = byte.loss.map(|loss| if loss == Loss::Write { outside } else { loss });
            } else if self.dirty.contains(&(at / PAGE)) {
                byte.value.save();
            }
        }
        // Only a sync of both pages is sure to cover all stores.
        self.has_stores &= pages.start > 0 || pages.end < 2;
        self.dirty.retain(|page| !pages.contains(page));
        self.sizes = self.size_without_writes..=self.size;
        self.is_reserved.save();
    }

    /// The disk saves the rest of the inode.
    pub(super) fn sync_inode(&mut self) {
        self.time.save();
        self.rights.save();
        self.is_synced = true;
    }

    /// The disk fails a sync. The error can also come from a page outside its range, which Linux has written meanwhile.
    pub(super) fn fail(&mut self) {
        for page in std::mem::take(&mut self.dirty) {
            self.bytes_in(page * PAGE..(page + 1) * PAGE).for_each(|byte| byte.loss = Some(Loss::AfterFailedSync));
        }
        self.errors += 1;
    }

    /// raftbox promises more than Linux: without `disk.stale_cache`, the next program can save the pages of a failed
    /// sync.
    pub(super) fn make_dirty(&mut self) {
        self.dirty.extend(0..2);
    }

    /// Returns the least and the most bytes that it takes on the disk.
    pub(super) fn space_bounds(&self) -> (u64, u64) {
        let reserved = self.is_reserved.possible(When::Running);
        let nonzero_bytes = (0..BYTES.len()).filter(|byte| self.byte(*byte) != 0 && !self.has_stores).count() as u64;
        let least = if reserved.contains(&false) { nonzero_bytes } else { RESERVED };
        let most = self.written.len() as u64 * PAGE + if reserved.contains(&true) { RESERVED } else { 0 };
        (least, most)
    }

    /// Returns the promises that are broken if a program sees the file in this way.
    pub(super) fn broken(&self, seen: &Seen, when: When) -> Vec<Promise> {
        let has_size = match when {
            When::Running => self.size == seen.size,
            When::AfterCrash => self.sizes.contains(&seen.size),
        };
        let has_bytes =
            self.bytes.iter().zip(&seen.bytes).all(|(byte, value)| byte.value.possible(when).contains(value));
        let kept = [
            (Promise::Size, has_size),
            (Promise::Data, has_bytes),
            (Promise::Time, self.time.possible(when).iter().any(|time| time.contains(&seen.time))),
            (Promise::Rights, self.rights.possible(when).contains(&seen.rights)),
        ];
        kept.into_iter().filter(|(_, is_kept)| !is_kept).map(|(promise, _)| promise).collect()
    }

    /// Returns what a crash has taken, if a program then sees the file in this way.
    pub(super) fn losses(&self, seen: &Seen) -> impl Iterator<Item = Loss> {
        let lost = self.bytes.iter().zip(seen.bytes).filter(|(byte, value)| byte.value.now() != value);
        lost.filter_map(|(byte, _)| byte.loss)
            .chain((seen.size > self.size).then_some(Loss::Truncation))
            .chain((seen.rights != *self.rights.now()).then_some(Loss::Rights))
    }
}
