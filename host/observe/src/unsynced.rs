//! The writes of each node that a crash could lose.
//!
//! A write or a truncate is *in doubt* until the disk confirms a later sync. If that sync fails, the write is lost. The scheduler,
//! the story, the page and the checkers all use this fold. It sees only events: the world has the
//! real content of the disks, and `tests/sim/disks.rs` compares the two.

use crate::backlog::{Backlog, OnFile};
use raftbox_abi::boundary::SECTOR;
use raftbox_event::sorted::Map;
use raftbox_event::{
    Cause, Decision, DiskFault, Effect, Event, Input, Survivor, SyncScope, SyncedBytes, node_index, sectors_of,
};
use std::collections::VecDeque;
use std::ops::Range;

/// A write or a truncate that is in doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Operation {
    bytes: u64,
    sectors: u32,
    file: u32,
    /// The end of the write, or the length of the file after the truncate.
    end: u64,
    truncates: bool,
    /// The durable length of the file when the operation was issued, and the number of its durable truncates then.
    durable: u64,
    cuts: u32,
}

impl OnFile for Operation {
    fn file(&self) -> u32 {
        self.file
    }
}

/// The durable part of a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Durable {
    end: u64,
    /// The length that was already durable when a later durable write was issued. That write lets the node detect a loss in this part.
    provable: u64,
    /// The number of its durable truncates.
    cuts: u32,
}

/// A sync that the disk has not answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Pending {
    number: u64,
    /// The number of operations since the boot that it covers.
    covers: u64,
    /// `None` for all files.
    scope: Option<SyncScope>,
    bytes: SyncedBytes,
}

impl Pending {
    /// Whether an earlier operation is no longer in doubt after the answer.
    fn settles(&self, operation: &Operation, succeeds: bool) -> bool {
        let Operation { file, truncates, end, bytes, .. } = *operation;
        self.scope.is_none_or(|scope| scope.settles(file, truncates, succeeds))
            && (truncates || !self.bytes.leaves_out(file, end - bytes))
    }
}

/// Whether the node runs, and the copy of its disk. These do not move to another node with the disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Power {
    up: bool,
    paused: bool,
    /// Whether its program has ended, while the machine goes on.
    has_exited: bool,
    boot: u32,
    backup: Option<Backup>,
}

/// The copy of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Backup {
    files: Map<u32, Durable>,
    changes: u64,
}

/// The fate of the unsynced writes in a crash, in numbers of operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fate {
    /// They are on the disk.
    pub saved: u64,
    /// A part of each is on the disk.
    pub torn: u64,
    /// Nothing of them is on the disk.
    pub lost: u64,
}

/// The writes of a node that may not be on its disk yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unsynced {
    run: Power,
    operations: Backlog<Operation>,
    /// The number of operations since the boot that are no longer in doubt.
    settled: u64,
    /// The number of operations since the boot that the disk has confirmed, even if it lied.
    confirmed: u64,
    /// The operations whose sync failed in this boot, and their bytes. Those of a guest never become durable.
    failed: u64,
    failed_bytes: u64,
    /// Whether they are in the page cache of a program, from which a later sync can save them. `files` follows that.
    are_cached: bool,
    pending: VecDeque<Pending>,
    /// The bytes that the next sync covers, if a note has limited it.
    next_bytes: Option<SyncedBytes>,
    files: Map<u32, Durable>,
    /// How often the durable data has changed.
    changes: u64,
    /// Whether the disk reports syncs as done, and saves nothing.
    pub lies: bool,
}

/// Follows an event on the disks of all nodes. `disk` returns the disk of an element of `nodes`, which begin with S1. Events that
/// the world ignores change nothing.
#[cfg_attr(not(target_family = "wasm"), inline(always))]
pub fn follow<T>(nodes: &mut [T], disk: impl Fn(&mut T) -> &mut Unsynced, event: &Event<'_>) {
    match event {
        Event::Effect(note @ Effect::Note { .. }) if SyncedBytes::of(note).is_some() => {
            follow_disks(nodes, disk, event);
        }
        // The most frequent events, which are not about disks.
        Event::Cause(Cause::Deliver { .. } | Cause::Lose { .. } | Cause::Wake { .. })
        | Event::Effect(Effect::Sent { .. } | Effect::WakeAt { .. } | Effect::Note { .. } | Effect::Received { .. }) => {
        }
        Event::Effect(effect @ (Effect::Write { node, .. } | Effect::Sync { node, .. })) => {
            if let Some(node) = nodes.get_mut(node_index(*node)) {
                disk(node).observe(effect);
            }
        }
        Event::Cause(Cause::Synced { node, boot, sync, status }) => {
            if let Some(disk) = nodes.get_mut(node_index(*node)).map(disk).filter(|disk| disk.awaits(*boot, *sync)) {
                disk.answer(*status == 0);
            }
        }
        Event::Cause(cause) if let Input::Request { .. } = cause.input() => {}
        _ => follow_disks(nodes, disk, event),
    }
}

#[cold]
fn follow_disks<T>(nodes: &mut [T], disk: impl Fn(&mut T) -> &mut Unsynced, event: &Event<'_>) {
    if let Event::Cause(Cause::Disk { node, fault: DiskFault::Swapped { with } }) = event {
        if let Ok([one, other]) = nodes.get_disjoint_mut([node_index(*node), node_index(*with)]) {
            disk(one).swap(disk(other));
        }
    } else if let Event::Cause(Cause::Disk { node, fault: DiskFault::Restored { from } }) = event {
        let backup = nodes.get_mut(node_index(*from)).and_then(|from| disk(from).run.backup.clone());
        if let (Some(backup), Some(node)) = (backup, nodes.get_mut(node_index(*node))) {
            disk(node).restore(backup);
        }
    } else if let Some(node) = event.node().and_then(|node| nodes.get_mut(node_index(node))) {
        disk(node).event(event);
    }
}

impl Unsynced {
    /// Two nodes that are down exchange their disks.
    fn swap(&mut self, other: &mut Self) {
        if !self.run.up && !other.run.up {
            std::mem::swap(self, other);
            std::mem::swap(&mut self.run, &mut other.run);
        }
    }

    /// A copy replaces the data of a node that is down.
    fn restore(&mut self, Backup { files, changes }: Backup) {
        if !self.run.up {
            *self = Self { run: std::mem::take(&mut self.run), lies: self.lies, files, changes, ..Self::default() };
        }
    }

    /// Whether there is a copy of the node's disk.
    #[must_use]
    pub fn has_backup(&self) -> bool {
        self.run.backup.is_some()
    }

    /// Whether the disk still has the data that was copied last.
    #[must_use]
    pub fn is_backed_up(&self) -> bool {
        self.run.backup.as_ref().is_some_and(|backup| backup.changes == self.changes)
    }

    fn event(&mut self, event: &Event<'_>) {
        match event {
            Event::Cause(cause) => self.cause(cause),
            Event::Effect(Effect::Halted { .. } | Effect::Trapped { .. }) => self.run.up = false,
            Event::Effect(Effect::Exited { .. }) => self.run.has_exited = true,
            Event::Effect(effect) => self.observe(effect),
        }
    }

    fn cause(&mut self, cause: &Cause) {
        match *cause {
            Cause::Boot { ref survivors, .. } if !self.run.up || self.run.has_exited => {
                let keeps_cache = self.run.up && survivors.is_empty();
                (self.run.up, self.run.paused, self.run.has_exited) = (true, false, false);
                self.run.boot += 1;
                self.changes += u64::from(!survivors.is_empty());
                self.shorten(survivors);
                if keeps_cache { self.pending.clear() } else { self.forget() }
            }
            Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. } => self.run.up = false,
            Cause::Pause { .. } => self.run.paused = self.run.up,
            Cause::Resume { .. } => self.run.paused = false,
            Cause::Disk { fault: DiskFault::Wiped, .. } if !self.run.up => {
                let (run, changes) = (std::mem::take(&mut self.run), self.changes + 1);
                *self = Self { run, lies: self.lies, changes, ..Self::default() };
            }
            Cause::Disk { fault: DiskFault::Rot { .. }, .. } => self.changes += 1,
            Cause::Disk { fault: DiskFault::BackedUp, .. } => {
                self.run.backup = Some(Backup { files: self.files.clone(), changes: self.changes });
            }
            Cause::Disk { fault: DiskFault::Lies { lies }, .. } => self.lies = lies,
            _ => {}
        }
    }

    /// Applies the truncates that survive a crash. Surviving writes can have gaps, so they do not extend the durable or provable part.
    fn shorten(&mut self, survivors: &[Survivor]) {
        for survivor in survivors {
            let operation = self.operations.get(survivor.operation as usize).filter(|operation| operation.truncates);
            if let Some(&Operation { file, end, .. }) = operation {
                let file = self.files.or_default(file);
                (file.end, file.provable) = (file.end.min(end), file.provable.min(end));
            }
        }
    }

    /// Whether the machine has power.
    pub(crate) fn is_up(&self) -> bool {
        self.run.up
    }

    /// The number of the node's boots so far.
    #[must_use]
    pub fn boot(&self) -> u32 {
        self.run.boot
    }

    /// Whether the node waits for the answer to this sync, and can get it.
    #[must_use]
    #[inline]
    pub fn awaits(&self, boot: u32, sync: u64) -> bool {
        let is_next = self.pending.front().is_some_and(|pending| pending.number == sync);
        is_next && self.run.boot == boot && self.run.up && !self.run.paused
    }

    /// Takes an effect of the node into account.
    pub fn observe(&mut self, effect: &Effect<'_>) {
        let (bytes, sectors, file, end, truncates) = match *effect {
            Effect::Write { file, offset, len, .. } => {
                let bytes = u64::from(len);
                // A damaged run file can have any offset, which could overflow in `sectors_of`.
                let sectors = if offset < 1 << 40 { sectors_of(offset, bytes) } else { 1 };
                (bytes, sectors, file, offset.saturating_add(bytes), false)
            }
            Effect::Truncate { file, len, .. } => (0, 1, file, len, true),
            Effect::Sync { sync, .. } | Effect::SyncFile { sync, .. } => return self.ask(sync, effect.sync_scope()),
            Effect::Note { .. } if let Some(bytes) = SyncedBytes::of(effect) => return self.next_bytes = Some(bytes),
            _ => return,
        };
        let Durable { end: durable, cuts, .. } = self.files.get(&file).copied().unwrap_or_default();
        self.operations.push_back(Operation { bytes, sectors, file, end, truncates, durable, cuts });
    }

    #[inline]
    fn ask(&mut self, number: u64, scope: Option<SyncScope>) {
        let covers = self.settled + self.operations.len() as u64;
        let bytes = self.next_bytes.take().unwrap_or(SyncedBytes::ALL);
        self.pending.push_back(Pending { number, covers, scope, bytes });
    }

    /// The disk confirms the oldest sync.
    pub fn synced(&mut self) {
        self.answer(true);
    }

    /// The disk answers the oldest sync, and its writes stay in doubt.
    #[doc(hidden)]
    pub fn skip_sync(&mut self) {
        self.pending.pop_front();
    }

    /// Forgets the unsynced operations and the pending syncs, as a new boot does.
    #[doc(hidden)]
    pub fn forget(&mut self) {
        let (run, files) = (std::mem::take(&mut self.run), std::mem::take(&mut self.files));
        *self = Self { run, files, changes: self.changes, lies: self.lies, ..Self::default() };
    }

    /// The disk answers the oldest sync.
    #[doc(hidden)]
    pub fn answer(&mut self, succeeds: bool) {
        let Some(sync @ Pending { covers, .. }) = self.pending.pop_front() else { return };
        if let Some(scope) = sync.scope {
            if !(succeeds && self.lies) {
                self.answer_file(scope, &sync, succeeds);
            }
            return;
        }
        if succeeds {
            self.confirmed = covers;
            if self.lies {
                return;
            }
        }
        while self.settled < covers {
            let Some(operation) = self.operations.pop_front() else { return };
            self.settle(operation, succeeds);
        }
    }

    /// The disk answers a sync of one file. Operations on other files stay in doubt.
    fn answer_file(&mut self, scope: SyncScope, sync: &Pending, succeeds: bool) {
        let issued = usize::try_from(sync.covers.saturating_sub(self.settled)).unwrap_or(usize::MAX);
        self.are_cached = true;
        for (place, operation) in self.operations.take_for(scope) {
            if place < issued && sync.settles(&operation, succeeds) {
                self.settle(operation, succeeds);
            } else {
                self.operations.push_back(operation);
            }
        }
    }

    /// An operation is no longer in doubt.
    #[inline]
    fn settle(&mut self, operation: Operation, succeeds: bool) {
        self.settled += 1;
        if succeeds {
            self.save(operation);
        } else {
            self.failed += 1;
            self.failed_bytes += operation.bytes;
        }
    }

    /// An operation becomes durable.
    #[inline]
    fn save(&mut self, operation: Operation) {
        self.changes += 1;
        let file = self.files.or_default(operation.file);
        if operation.truncates {
            (file.end, file.provable) = (operation.end, file.provable.min(operation.end));
            file.cuts = file.cuts.wrapping_add(1);
        } else {
            file.end = file.end.max(operation.end);
            // Unless a truncate has become durable since the write was issued: it may have cut the bytes that were durable then.
            if operation.cuts == file.cuts {
                file.provable = file.provable.max(operation.durable.min(file.end));
            }
        }
    }

    /// Each file with the number of its bytes whose loss the node can detect, because a later durable write proves them.
    #[must_use]
    pub fn provable(&self) -> Vec<(u32, u64)> {
        self.files.iter().map(|(file, durable)| (*file, durable.provable)).filter(|(_, bytes)| *bytes > 0).collect()
    }

    /// The number of sectors of each operation in doubt, oldest first.
    #[doc(hidden)]
    pub fn sectors(&self) -> impl Iterator<Item = u32> {
        self.operations.iter().map(|operation| operation.sectors)
    }

    /// The number of bytes in doubt.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.operations.iter().map(|operation| operation.bytes).sum()
    }

    /// The number of operations in doubt.
    #[must_use]
    pub fn operations(&self) -> usize {
        self.operations.len()
    }

    /// The writes that are lost if the oldest pending sync fails, as a clause that begins with `; `. Empty if there are none.
    #[must_use]
    pub fn failing(&self) -> String {
        self.failing_clause().map_or_else(String::new, |clause| format!("; {clause}"))
    }

    /// The same without the separator; `None` if the failure loses nothing.
    #[doc(hidden)]
    #[must_use]
    pub fn failing_clause(&self) -> Option<String> {
        let sync @ Pending { covers, .. } = self.pending.front()?;
        let issued = usize::try_from(covers.saturating_sub(self.settled)).unwrap_or(usize::MAX);
        let lost = self.operations.iter().take(issued).filter(|operation| sync.settles(operation, false));
        let bytes: u64 = lost.clone().map(|operation| operation.bytes).sum();
        let fate = if sync.scope.is_some() { "not saved" } else { "lost" };
        match lost.count() {
            0 => None,
            1 => Some(format!("a write ({bytes} bytes) is {fate}")),
            count => Some(format!("{count} writes ({bytes} bytes) are {fate}")),
        }
    }

    /// The writes that are not on the disk, as a clause after the node's name.
    #[must_use]
    pub fn words(&self) -> String {
        let bytes = self.bytes();
        let in_doubt = match self.operations.len() {
            0 if self.failed == 0 => "all its writes are on disk".into(),
            0 => String::new(),
            _ if self.operations.iter().all(|operation| operation.truncates) => {
                "a new size of a file is not on disk yet".into()
            }
            1 => format!("its last write ({bytes} bytes) is not on disk yet"),
            count => format!("its last {count} writes ({bytes} bytes) are not on disk yet"),
        };
        let failed = match (self.failed, self.failed_bytes) {
            (0, _) => return in_doubt,
            (_, bytes) if self.are_cached => format!("an earlier sync of {bytes} bytes has failed"),
            (1, bytes) => format!("a write ({bytes} bytes) is lost, because its sync failed"),
            (count, bytes) => format!("{count} writes ({bytes} bytes) are lost, because their sync failed"),
        };
        if in_doubt.is_empty() { failed } else { format!("{failed}; {in_doubt}") }
    }

    /// How much of an operation in doubt survives: nothing, a part or all of it.
    fn each<'a>(&'a self, survivors: &'a [Survivor]) -> impl Iterator<Item = Fate> + 'a {
        let mut sectors = vec![0; self.operations.len()];
        for survivor in survivors {
            sectors.get_mut(survivor.operation as usize).into_iter().for_each(|sum| *sum += u64::from(survivor.count));
        }
        sectors.into_iter().zip(self.operations.iter()).map(|(sectors, operation)| match sectors {
            0 => Fate { lost: 1, ..Fate::default() },
            some if some >= u64::from(operation.sectors) => Fate { saved: 1, ..Fate::default() },
            _ => Fate { torn: 1, ..Fate::default() },
        })
    }

    /// The fate of all writes that were not on the disk before a crash, if these survive it.
    #[must_use]
    pub fn fate(&self, survivors: &[Survivor]) -> Fate {
        let failed = Fate { lost: if self.are_cached { 0 } else { self.failed }, ..Fate::default() };
        self.each(survivors).fold(failed, |all, one| Fate {
            saved: all.saved + one.saved,
            torn: all.torn + one.torn,
            lost: all.lost + one.lost,
        })
    }

    /// Whether a crash loses writes that the disk had confirmed, if these survive it.
    #[must_use]
    pub fn loses_confirmed(&self, survivors: &[Survivor]) -> bool {
        let confirmed = usize::try_from(self.confirmed.saturating_sub(self.settled)).unwrap_or(usize::MAX);
        self.each(survivors).take(confirmed).any(|fate| fate.saved == 0)
    }

    /// The file and the number of bytes of each operation in doubt.
    pub(crate) fn in_doubt(&self) -> impl Iterator<Item = (u32, u64)> {
        self.operations.iter().map(|operation| (operation.file, operation.bytes))
    }

    /// The scope of the oldest pending sync of a program.
    pub(crate) fn syncing(&self) -> Option<SyncScope> {
        self.pending.front()?.scope
    }

    /// The bytes of each file that a crash loses, if these survive it.
    pub(crate) fn lost(&self, survivors: &[Survivor]) -> Vec<(u32, Range<u64>)> {
        let mut lost = Vec::new();
        for (number, write) in (0..).zip(self.operations.iter()).filter(|(_, operation)| !operation.truncates) {
            let (mut from, base) = (write.end - write.bytes, (write.end - write.bytes) / SECTOR);
            let first = survivors.partition_point(|survivor| survivor.operation < number);
            for survivor in survivors[first..].iter().take_while(|survivor| survivor.operation == number) {
                let place = |sector: u32| (base + u64::from(sector)).saturating_mul(SECTOR).min(write.end);
                lost.push((write.file, from..place(survivor.sector)));
                from = place(survivor.sector.saturating_add(survivor.count));
            }
            lost.push((write.file, from..write.end));
        }
        lost.retain(|(_, bytes)| !bytes.is_empty());
        lost
    }

    /// The fate of these writes after a crash, as a clause.
    #[must_use]
    pub fn after(&self, survivors: &[Survivor]) -> Option<String> {
        self.fate(survivors).words()
    }
}

impl Fate {
    /// The fate, as a clause; `None` if there were no such writes.
    #[must_use]
    pub fn words(self) -> Option<String> {
        let Self { saved, torn, lost } = self;
        let count = saved + torn + lost;
        let parts: Vec<String> = [(saved, "saved"), (torn, "torn"), (lost, "lost")]
            .into_iter()
            .filter(|(count, _)| *count > 0)
            .map(|(some, what)| if count == 1 { what.to_owned() } else { format!("{some} {what}") })
            .collect();
        match count {
            0 => None,
            1 => Some(format!("its unsynced write is {}", parts.concat())),
            count => Some(format!("{count} unsynced writes: {}", parts.join(", "))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncate_is_not_called_a_write_of_no_bytes() {
        let mut unsynced = Unsynced::default();
        unsynced.observe(&Effect::Truncate { node: 1, file: 2, len: 4096 });
        assert_eq!(unsynced.words(), "a new size of a file is not on disk yet");
        unsynced.observe(&Effect::Write { node: 1, file: 2, offset: 0, len: 7, hash: 0 });
        assert_eq!(unsynced.words(), "its last 2 writes (7 bytes) are not on disk yet");
    }

    #[test]
    fn unsynced_writes_are_counted_as_saved_torn_or_lost() {
        let mut unsynced = Unsynced::default();
        for len in [100, 2000, 100] {
            unsynced.observe(&Effect::Write { node: 1, file: 0, offset: 0, len, hash: 0 });
        }
        assert_eq!(unsynced.words(), "its last 3 writes (2200 bytes) are not on disk yet");
        let survivors = [(0, 1), (1, 2)].map(|(operation, count)| Survivor { operation, sector: 0, count });
        assert_eq!(unsynced.after(&survivors).unwrap(), "3 unsynced writes: 1 saved, 1 torn, 1 lost");
        unsynced.observe(&Effect::Sync { node: 1, sync: 0, ticket: 0 });
        unsynced.synced();
        assert_eq!(unsynced.after(&[]), None);
    }

    fn write(len: u32) -> Event<'static> {
        Event::Effect(Effect::Write { node: 1, file: 0, offset: 0, len, hash: 0 })
    }

    fn sync(sync: u64) -> Event<'static> {
        Event::Effect(Effect::Sync { node: 1, sync, ticket: 0 })
    }

    fn synced(sync: u64, status: i32) -> Event<'static> {
        Event::Cause(Cause::Synced { node: 1, boot: 1, sync, status })
    }

    /// Two nodes after these events, both of which have booted.
    fn after(events: &[Event<'_>]) -> [Unsynced; 2] {
        let mut disks = [Unsynced::default(), Unsynced::default()];
        let boot = |node| Event::Cause(Cause::Boot { node, survivors: Vec::new() });
        [boot(1), boot(2)].iter().chain(events).for_each(|event| follow(&mut disks, |disk| disk, event));
        disks
    }

    #[test]
    fn a_truncate_that_survives_a_crash_leaves_no_provable_bytes() {
        let provable = |survivors| {
            let append = Event::Effect(Effect::Write { node: 1, file: 0, offset: 100, len: 9, hash: 0 });
            let truncate = Event::Effect(Effect::Truncate { node: 1, file: 0, len: 0 });
            let [crash, boot] = [Cause::Crash { node: 1 }, Cause::Boot { node: 1, survivors }].map(Event::Cause);
            after(&[write(100), sync(0), synced(0, 0), append, sync(1), synced(1, 0), truncate, crash, boot])[0]
                .provable()
        };
        assert_eq!(provable(Vec::new()), [(0, 100)]);
        assert_eq!(provable(vec![Survivor { operation: 0, sector: 0, count: 1 }]), []);
    }

    #[test]
    fn a_write_right_after_a_truncate_proves_nothing() {
        let truncate = Event::Effect(Effect::Truncate { node: 1, file: 0, len: 0 });
        let [disk, _] = after(&[write(100), sync(0), synced(0, 0), truncate, write(80), sync(1), synced(1, 0)]);
        assert_eq!(disk.provable(), []);
    }

    #[test]
    fn a_failed_sync_loses_its_writes() {
        let [disk, _] = after(&[write(100), write(50), sync(0), write(7), synced(0, -5)]);
        let lost = "2 writes (150 bytes) are lost, because their sync failed";
        assert_eq!(disk.words(), format!("{lost}; its last write (7 bytes) is not on disk yet"));
        let all = [Survivor { operation: 0, sector: 0, count: 1 }];
        assert_eq!(disk.fate(&all), Fate { saved: 1, torn: 0, lost: 2 });
        assert_eq!(disk.after(&all).unwrap(), "3 unsynced writes: 1 saved, 2 lost");
    }

    #[test]
    fn a_sync_that_nobody_awaits_changes_nothing() {
        let in_doubt = |event| after(&[write(100), sync(0), event])[0].operations();
        assert_eq!(in_doubt(synced(0, 0)), 0);
        assert_eq!(in_doubt(synced(1, 0)), 1);
        assert_eq!(in_doubt(Event::Cause(Cause::Synced { node: 1, boot: 2, sync: 0, status: 0 })), 1);
        let paused = after(&[write(100), sync(0), Event::Cause(Cause::Pause { node: 1 }), synced(0, 0)]);
        assert_eq!(paused[0].operations(), 1);
    }

    #[test]
    fn unsynced_writes_go_with_their_disk() {
        let swap = Event::Cause(Cause::Disk { node: 2, fault: DiskFault::Swapped { with: 1 } });
        let crash = |node| Event::Cause(Cause::Crash { node });
        let count = |events: &[Event<'_>]| after(events).map(|disk| disk.operations());
        assert_eq!(count(&[write(9), crash(1), crash(2), swap.clone()]), [0, 1]);
        assert_eq!(count(&[write(9), crash(1), swap]), [1, 0], "S2 is up and uses its disk");
    }

    #[test]
    fn a_backup_stays_with_its_node_and_is_restored_while_the_other_is_down() {
        let disk = |node, fault| Event::Cause(Cause::Disk { node, fault });
        let (backup, crash) = (disk(1, DiskFault::BackedUp), |node| Event::Cause(Cause::Crash { node }));
        let saved = [write(9), sync(0), synced(0, 0), backup];
        let same = after(&saved);
        assert!(same[0].is_backed_up() && !same[1].has_backup());
        let more = after(&[&saved[..], &[write(9), sync(1), synced(1, 0)]].concat());
        assert!(more[0].has_backup() && !more[0].is_backed_up());
        let restore = |node| disk(node, DiskFault::Restored { from: 1 });
        let [_, other] = after(&[&saved[..], &[crash(2), restore(2)]].concat());
        assert_eq!((&other.files, other.has_backup()), (&same[0].files, false));
        let [_, other] = after(&[&saved[..], &[restore(2)]].concat());
        assert!(other.files.is_empty(), "S2 is up and uses its disk");
    }

    #[test]
    fn a_disk_that_lies_loses_what_it_confirmed() {
        let lies = Event::Cause(Cause::Disk { node: 1, fault: DiskFault::Lies { lies: true } });
        let [disk, _] = after(&[lies, write(600), sync(0), synced(0, 0), write(7)]);
        let survives = |count| [Survivor { operation: 0, sector: 0, count }];
        assert_eq!((disk.operations(), disk.loses_confirmed(&survives(2))), (2, false));
        assert!(disk.loses_confirmed(&[]) && disk.loses_confirmed(&survives(1)));
    }
}
