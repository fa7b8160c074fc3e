//! Derives the files of programs from events: their paths, their sizes, and what each of them loses in a crash.
//!
//! A *program* is an ordinary server on a simulated machine. The events of its disk name files by number, like inodes.
//! Separate events, the [`FileName`] *notes*, give their paths. [`Files`] follows both, so that the report of a run can
//! say:
//!
//! ```text
//! /a lost its last 158 bytes (first unsynced write at 2.000 s; its sync had not ended)
//! ```
//!
//! It finds such losses by comparing the files before and after a restart:
//!
//! 1. At the boot, it sets aside the files that the last program saw.
//! 2. Right after the boot, one `FileName::Found` note lists each file that the disk has.
//! 3. The first other event ends that list, and [`Files::observe`] returns the differences as a [`Restart`].
//!
//! [`Unsynced`] knows the writes that are *in doubt*, because no sync of them has ended. This module adds the bytes
//! whose sync has failed. They stay in the page cache, so the program still reads them, but a crash loses them.

use crate::unsynced::{self, Unsynced};
use crate::{EventRef, Observed};
use raftbox_event::units::seconds;
use raftbox_event::{
    Cause, DiskFault, Effect, Event, EventNumber, FileName, Micros, NAMES_FILE, NodeId, Survivor, SyncScope, names,
    node_index,
};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most files that a sentence names.
const NAMED_FILES_MAX: usize = 3;
/// The size of a page of the cache.
const PAGE_SIZE: u64 = 4_096;
/// The highest number of a machine.
const MACHINES_MAX: usize = 128;

/// An entry in the list of a machine's files.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listed {
    /// Its path.
    pub path: String,
    /// Its number on the disk.
    pub file: u32,
    /// Its size in bytes.
    pub size: u64,
    /// The number of written bytes that are not on the disk yet.
    pub unsynced: u64,
}

/// A new start of a program, with the files before and after it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Restart {
    /// Its machine.
    pub node: NodeId,
    /// The number and the time of the boot event.
    pub event: (u64, Micros),
    /// The files that the last program saw.
    pub before: Vec<Listed>,
    /// The files that the new one finds.
    pub after: Vec<Listed>,
    /// Each path that lost something, with a clause that follows it, such as "lost its last 158 bytes".
    pub losses: Vec<(String, String)>,
    /// The first change of each such path that was not durable, if it is known.
    pub lost_changes: Vec<(String, FileChange)>,
    /// The written bytes of each file that have not reached the disk.
    pub lost_ranges: Vec<(u32, Range<u64>)>,
}

impl Restart {
    /// Returns the number of the event in which the machine booted.
    #[inline]
    #[must_use]
    pub fn event_number(&self) -> EventNumber {
        EventNumber::new(self.event.0)
    }

    /// Returns the first change of a path that was not durable.
    #[must_use]
    pub fn first_lost_change(&self, path: &str) -> Option<&FileChange> {
        self.lost_changes.iter().find(|(changed_path, _)| changed_path == path).map(|(_, change)| change)
    }

    /// Describes the losses, as clauses that each begin with `; `.
    #[must_use]
    pub fn words(&self) -> String {
        self.clauses().iter().flat_map(|clause| ["; ", clause]).collect()
    }

    /// Returns those clauses, without the separators.
    #[must_use]
    pub fn clauses(&self) -> Vec<String> {
        let named = self.losses.iter().take(NAMED_FILES_MAX).map(|(path, loss)| format!("{path} {loss}"));
        match self.losses.len() {
            0 if self.before.is_empty() => Vec::new(),
            0 => vec!["its files lost nothing".into()],
            1..=NAMED_FILES_MAX => named.collect(),
            count => named.chain([format!("other files with a loss: {}", count - NAMED_FILES_MAX)]).collect(),
        }
    }
}

/// A change of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileChange {
    /// The event in which the program made it.
    pub moment: EventRef,
    /// The path of the file right after it.
    pub path: String,
    /// The kind of the change.
    pub kind: ChangeKind,
}

/// The way in which a program has changed a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    /// Bytes were written.
    Write,
    /// It set a smaller size.
    Truncate,
    /// It set a greater size.
    Extend,
    /// It created the file, or another hard link to it.
    Create,
    /// The file got another name.
    Rename,
}

/// A file as its program sees it, with the changes that could explain a loss.
#[derive(Clone, Debug, Default)]
struct TrackedFile {
    /// The path that it has, or had last. It is empty until a note gives one.
    path: String,
    size: u64,
    /// The change that has given it this path, if that was since the last crash.
    path_change: Option<FileChange>,
    /// The first change of its data since its last sync began.
    first_change_since_sync: Option<FileChange>,
    unconfirmed_sync: Option<UnconfirmedSync>,
}

/// The syncs of a changed file that are under way, or have failed.
#[derive(Clone, Debug)]
struct UnconfirmedSync {
    /// The number of the latest of these syncs.
    latest: u64,
    /// The first change that is still not durable.
    first_change: FileChange,
    /// Whether any of these syncs has failed.
    has_failed: bool,
}

impl TrackedFile {
    /// Returns its first change that is not durable, with the reason.
    fn first_unsynced_change(&self) -> Option<(&FileChange, &'static str)> {
        match &self.unconfirmed_sync {
            Some(sync) if sync.has_failed => Some((&sync.first_change, "its sync failed")),
            Some(sync) => Some((&sync.first_change, "its sync had not ended")),
            None => Some((self.first_change_since_sync.as_ref()?, "no sync of it followed")),
        }
    }

    /// Says why its last changes were not durable, as a clause in parentheses.
    fn explain_loss(&self) -> String {
        let Some((change, reason)) = self.first_unsynced_change() else { return String::new() };
        let earlier_path = if change.path == self.path { String::new() } else { format!(" as {}", change.path) };
        let action = if change.kind == ChangeKind::Truncate { "truncated" } else { "first unsynced write" };
        format!(" ({action}{earlier_path} at {}; {reason})", seconds(change.moment.at))
    }

    /// Records the start of a sync of the whole file. If an earlier sync is unconfirmed, its change remains the first.
    fn start_sync(&mut self, number: u64) {
        let change = self.first_change_since_sync.take();
        if let Some(sync) = &mut self.unconfirmed_sync {
            sync.latest = number;
        } else if let Some(first_change) = change {
            self.unconfirmed_sync = Some(UnconfirmedSync { latest: number, first_change, has_failed: false });
        }
    }

    /// Records the end of a sync. A success alone does not make up for a failure: see [`Machine::finish_sync`].
    fn finish_sync(&mut self, number: u64, succeeds: bool) {
        let Some(sync) = &mut self.unconfirmed_sync else { return };
        if !succeeds {
            sync.has_failed = true;
        } else if sync.latest == number && !sync.has_failed {
            self.unconfirmed_sync = None;
        }
    }
}

/// The files of one node.
#[derive(Clone, Debug, Default)]
struct Machine {
    /// The number of the file at each path.
    paths: BTreeMap<String, u32>,
    /// The files by number, including those that have lost their path.
    files: BTreeMap<u32, TrackedFile>,
    disk: Unsynced,
    /// The bytes whose sync has failed, each with its file. The cache keeps them until the power fails.
    failed_ranges: Vec<(u32, Range<u64>)>,
    /// The files whose next sync saves such bytes, because the program has started again.
    files_to_retry: BTreeSet<u32>,
    /// How its whole disk was replaced since its last start, such as "wiped".
    disk_replacement: Option<&'static str>,
}

/// A restart whose files are being listed.
#[derive(Clone, Debug)]
struct PendingRestart {
    /// The result so far. It lacks the new files, and their comparison with the old ones.
    restart: Restart,
    /// The machine's files before the boot.
    old_files: BTreeMap<u32, TrackedFile>,
    disk_replacement: Option<&'static str>,
}

/// The files of all machines.
#[derive(Clone, Debug, Default)]
pub struct Files {
    /// The machines from S1 on. The list grows when an event names a higher node.
    machines: Vec<Machine>,
    pending_restart: Option<PendingRestart>,
    /// Whether the bytes of a failed sync stay unsaved even after a restart of the program, as on ext4.
    stale_cache: bool,
}

impl Files {
    /// Creates the state before the first event. With `stale_cache`, the bytes of a failed sync stay unsaved even after
    /// a restart of the program.
    #[must_use]
    pub fn new(stale_cache: bool) -> Self {
        Self { stale_cache, ..Self::default() }
    }

    fn machine(&self, node: NodeId) -> Option<&Machine> {
        self.machines.get(node_index(node))
    }

    /// Returns the change that has given a file its path, if that was since the last crash.
    #[must_use]
    pub fn last_path_change(&self, node: NodeId, file: u32) -> Option<&FileChange> {
        self.machine(node)?.files.get(&file)?.path_change.as_ref()
    }

    /// Returns the path that a file has, or had last.
    #[must_use]
    pub fn path(&self, node: NodeId, file: u32) -> Option<&str> {
        let path = &self.machine(node)?.files.get(&file)?.path;
        if path.is_empty() { None } else { Some(path) }
    }

    /// Names a file for people.
    #[must_use]
    pub fn name(&self, node: NodeId, file: u32) -> String {
        FileName::label(file, self.path(node, file))
    }

    /// Returns the machines that can have files.
    pub fn machines(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..).take(self.machines.len())
    }

    /// Returns the files of a machine, in the order of their paths.
    #[must_use]
    pub fn list(&self, node: NodeId) -> Vec<Listed> {
        let Some(machine) = self.machine(node) else { return Vec::new() };

        let mut unsynced_bytes = BTreeMap::<u32, u64>::new();
        for (file, bytes) in machine.disk.in_doubt() {
            *unsynced_bytes.entry(file).or_default() += bytes;
        }

        let entries = machine.paths.iter().map(|(path, file)| Listed {
            path: path.clone(),
            file: *file,
            size: machine.files.get(file).map_or(0, |file| file.size),
            unsynced: unsynced_bytes.get(file).copied().unwrap_or(0),
        });
        entries.collect()
    }

    /// Names the files with changes that are not on the disk, as a clause that begins with `: `.
    /// The text is empty if there are none.
    #[must_use]
    pub fn in_doubt(&self, node: NodeId) -> String {
        let Some(machine) = self.machine(node) else { return String::new() };
        let files: BTreeSet<u32> = machine.disk.in_doubt().map(|(file, _)| file).collect();
        if files.is_empty() {
            return String::new();
        }

        // A file that has replaced another one has the same path. Name that path once.
        let mut labels = Vec::from_iter(files.iter().rev().map(|file| self.name(node, *file)));
        let mut distinct = BTreeSet::new();
        labels.retain(|label| distinct.insert(label.clone()));

        if labels.len() > NAMED_FILES_MAX {
            let omitted = labels.len() - NAMED_FILES_MAX;
            labels.truncate(NAMED_FILES_MAX);
            labels.push(format!("{omitted} more"));
        }
        format!(": {}", names(labels))
    }

    /// Describes what the oldest pending sync of a machine is for.
    #[must_use]
    pub fn syncing(&self, node: NodeId) -> Option<String> {
        let scope = self.machine(node)?.disk.oldest_sync_scope()?;
        Some(scope.describe(&|file| self.name(node, file)))
    }

    /// Processes the next event. Returns a restart if this is the first event after the list of its files.
    pub fn observe(&mut self, observed: &Observed<'_>) -> Option<Restart> {
        let event = observed.event;
        let path_note = match event {
            Event::Effect(effect) => FileName::of(effect).map(|(_, note)| note),
            Event::Cause(_) => None,
        };

        // Compare the files of a restart before this event can change them.
        let is_listing = matches!(path_note, Some(FileName::Found { .. }));
        let restart = if is_listing { None } else { self.finish_restart(event) };

        if let Some(node) = event.node()
            && node_index(node) < MACHINES_MAX
        {
            let index = node_index(node);
            if index >= self.machines.len() {
                self.machines.resize_with(index + 1, Machine::default);
            }
            if let Event::Cause(Cause::Boot { survivors, .. }) = event {
                self.begin_restart(node, observed.moment(), survivors);
            }
            self.machines[index].observe(observed, path_note);
        }
        if let Event::Cause(Cause::Disk { node, fault }) = *event {
            self.record_disk_replacement(node, fault);
        }

        // This comes last, because the steps above read the disks as they were before the event.
        self.update_disks(event);
        restart
    }

    /// Passes an event to the disks. The end of a sync needs more work if it fails, or can save bytes that have failed.
    fn update_disks(&mut self, event: &Event<'_>) {
        if let Event::Cause(Cause::Synced { node, boot, sync, status }) = *event
            && let Some(machine) = self.machines.get_mut(node_index(node))
            && machine.disk.awaits(boot, sync)
            && (status != 0 || machine.can_save_failed_ranges())
        {
            machine.finish_sync(status == 0);
        } else {
            unsynced::follow(&mut self.machines, |machine| &mut machine.disk, event);
        }
    }

    /// Remembers a fault that replaces a whole disk, for the next restart. A machine that is up keeps its disk.
    fn record_disk_replacement(&mut self, node: NodeId, fault: DiskFault) {
        let mut record = |node, replacement| {
            if let Some(machine) = self.machines.get_mut(node_index(node))
                && !machine.disk.is_up()
            {
                machine.disk_replacement = Some(replacement);
            }
        };
        match fault {
            DiskFault::Wiped => record(node, "wiped"),
            DiskFault::Restored { .. } => record(node, "restored from a backup"),
            DiskFault::Swapped { with } => {
                record(node, "swapped");
                record(with, "swapped");
            }
            DiskFault::Rot { .. } | DiskFault::Lies { .. } | DiskFault::BackedUp => {}
        }
    }

    /// Sets the files of a booting machine aside. `survivors` are the sectors in doubt that have reached its disk.
    fn begin_restart(&mut self, node: NodeId, boot: EventRef, survivors: &[Survivor]) {
        let before = self.list(node);
        let machine = &mut self.machines[node_index(node)];
        let is_first_boot = machine.disk.boot() == 0;
        if is_first_boot {
            return;
        }

        // If only the program has ended, the page cache still has all bytes.
        let has_lost_power = !machine.disk.is_up();
        let lost = if has_lost_power {
            [std::mem::take(&mut machine.failed_ranges), machine.disk.lost_ranges(survivors)].concat()
        } else {
            Vec::new()
        };
        self.pending_restart = Some(PendingRestart {
            restart: Restart { node, event: (boot.event, boot.at), before, lost_ranges: lost, ..Restart::default() },
            old_files: machine.files.clone(),
            disk_replacement: machine.disk_replacement.take(),
        });

        if !self.stale_cache {
            machine.files_to_retry = machine.failed_ranges.iter().map(|(file, _)| *file).collect();
        }

        // The notes after the boot fill these again.
        machine.paths.clear();
        if has_lost_power {
            machine.files.clear();
        }
    }

    /// Ends the pending restart, if there is one. `next_event` is the first event after the list of its files.
    fn finish_restart(&mut self, next_event: &Event<'_>) -> Option<Restart> {
        let pending = self.pending_restart.take()?;
        let node = pending.restart.node;

        // The simulation has ignored the boot, because the machine was already up. Put its files back.
        if let Event::Effect(Effect::Moot { .. }) = next_event {
            let machine = &mut self.machines[node_index(node)];
            machine.paths = pending.restart.before.into_iter().map(|old| (old.path, old.file)).collect();
            machine.files = pending.old_files;
            return None;
        }
        Some(pending.compare_with(self.list(node)))
    }
}

impl PendingRestart {
    /// Finds the losses, given the files that the new program finds.
    fn compare_with(self, after: Vec<Listed>) -> Restart {
        let Self { mut restart, old_files, disk_replacement } = self;
        restart.after = after;
        let new_by_path: BTreeMap<&str, &Listed> = restart.after.iter().map(|new| (&*new.path, new)).collect();
        let new_by_number: BTreeMap<u32, &Listed> = restart.after.iter().map(|new| (new.file, new)).collect();

        // With another disk, all files are affected, and no change of the program is to blame.
        if let Some(replacement) = disk_replacement {
            for old in &restart.before {
                let fate = if new_by_path.contains_key(&*old.path) { "is replaced" } else { "is gone" };
                restart.losses.push((old.path.clone(), format!("{fate}: the disk was {replacement}")));
            }
            return restart;
        }

        // A path that still leads to its file can have lost data. Any other path has lost a change of its directory.
        for old in &restart.before {
            let history = old_files.get(&old.file);
            let at_same_path = new_by_path.get(&*old.path).copied();
            let loss;
            let lost_change;
            if let Some(new) = at_same_path
                && new.file == old.file
            {
                let Some(data_loss) = describe_data_loss(old, new, &restart.lost_ranges) else { continue };
                loss = data_loss + &history.map(TrackedFile::explain_loss).unwrap_or_default();
                lost_change = history.and_then(TrackedFile::first_unsynced_change).map(|(change, _)| change);
            } else {
                let same_file = new_by_number.get(&old.file).copied();
                lost_change = history.and_then(|file| file.path_change.as_ref());
                loss = describe_path_loss(old, at_same_path, same_file, lost_change);
            }

            restart.losses.push((old.path.clone(), loss));
            if let Some(change) = lost_change {
                restart.lost_changes.push((old.path.clone(), change.clone()));
            }
        }

        // If the last program saw neither a file nor its path, then it had removed that file.
        let old_paths = BTreeSet::from_iter(restart.before.iter().map(|old| &old.path));
        let old_numbers = BTreeSet::from_iter(restart.before.iter().map(|old| old.file));
        for new in &restart.after {
            if !old_paths.contains(&new.path) && !old_numbers.contains(&new.file) {
                restart.losses.push((new.path.clone(), "is back: its removal was lost".into()));
            }
        }
        restart
    }
}

/// Describes a path that does not lead to its file after a restart.
///
/// `at_same_path` is the file that has the path instead, and `same_file` is the old file under another path.
fn describe_path_loss(
    old: &Listed,
    at_same_path: Option<&Listed>,
    same_file: Option<&Listed>,
    path_change: Option<&FileChange>,
) -> String {
    match (at_same_path, same_file) {
        (Some(older), _) => {
            let lost_step = match path_change {
                Some(FileChange { kind: ChangeKind::Create, .. }) => "the removal of that one",
                _ => "the rename onto it",
            };
            format!("is an older file again, with {} bytes: {lost_step} was lost", older.size)
        }
        (None, Some(moved)) => format!("is {} again: its rename was lost", moved.path),
        (None, None) => format!("is gone, with its {} bytes: its name was lost", old.size),
    }
}

/// Describes the data that a file has lost, if any: its tail, and holes within its new size.
fn describe_data_loss(old: &Listed, new: &Listed, lost_ranges: &[(u32, Range<u64>)]) -> Option<String> {
    let Some(tail_len) = old.size.checked_sub(new.size) else {
        return Some(format!("has its earlier size again, {} bytes instead of {}", new.size, old.size));
    };

    let holes = lost_ranges.iter().filter(|(file, bytes)| *file == old.file && bytes.start < new.size);
    let hole_bytes: u64 = holes.clone().map(|(_, bytes)| bytes.end.min(new.size) - bytes.start).sum();
    let first_hole = holes.map(|(_, bytes)| bytes.start).min();
    let holes_text = first_hole.map(|offset| format!("{hole_bytes} bytes from offset {offset} on"));

    match holes_text {
        None if tail_len == 0 => None,
        None if new.size == 0 => Some(format!("lost all its {tail_len} bytes")),
        None => Some(format!("lost its last {tail_len} bytes")),
        Some(holes) if tail_len == 0 => Some(format!("lost {holes}")),
        Some(holes) => Some(format!("lost its last {tail_len} bytes, and {holes}")),
    }
}

impl Machine {
    /// Updates the paths and files, but not `disk`. `path_note` is the decoded event, if that is a note about a path.
    fn observe(&mut self, observed: &Observed<'_>, path_note: Option<FileName<'_>>) {
        if let Some(note) = path_note {
            self.observe_path_note(note, observed.moment());
            return;
        }

        match *observed.event {
            Event::Effect(Effect::Write { file, offset, len, .. }) => {
                let end = offset.saturating_add(len.into());
                self.clear_failed_range(file, &(offset..end));
                let file = self.record_data_change(file, observed.moment(), ChangeKind::Write);
                file.size = file.size.max(end);
            }
            Event::Effect(Effect::Truncate { file, len, .. }) => {
                self.clear_failed_range(file, &(len..u64::MAX));
                let old_size = self.files.get(&file).map_or(0, |file| file.size);
                let kind = match len.cmp(&old_size) {
                    Ordering::Less => ChangeKind::Truncate,
                    Ordering::Greater => ChangeKind::Extend,
                    Ordering::Equal => return,
                };
                self.record_data_change(file, observed.moment(), kind).size = len;
            }
            Event::Effect(effect @ Effect::SyncFile { sync, .. }) => {
                // A sync of a part of the file does not count, because it leaves other changes in doubt.
                if let Some(scope) = effect.sync_scope()
                    && !scope.is_part()
                    && let Some(file) = self.files.get_mut(&scope.file())
                {
                    file.start_sync(sync);
                }
            }
            Event::Cause(Cause::Synced { sync, status, .. }) => {
                if let Some(scope) = self.disk.oldest_sync_scope()
                    && let Some(file) = self.files.get_mut(&scope.file())
                {
                    file.finish_sync(sync, status == 0);
                }
            }
            _ => {}
        }
    }

    fn observe_path_note(&mut self, note: FileName<'_>, moment: EventRef) {
        match note {
            FileName::Found { file: number, size, path } | FileName::Given { file: number, size, path } => {
                let file = self.files.entry(number).or_default();
                if let FileName::Given { .. } = note {
                    // A rename removes the old path first. If that path still leads to the file, this is a hard link.
                    let keeps_old_path = self.paths.get(&file.path) == Some(&number);
                    let kind =
                        if file.path.is_empty() || keeps_old_path { ChangeKind::Create } else { ChangeKind::Rename };
                    file.path_change = Some(FileChange { moment, path: path.to_owned(), kind });
                }

                path.clone_into(&mut file.path);
                file.size = size;
                self.paths.insert(path.to_owned(), number);
            }
            FileName::Removed { path } => {
                self.paths.remove(path);

                // `0` is the character after `/`, so this range has exactly the paths that start with `path/`.
                let descendants = format!("{path}/")..format!("{path}0");
                self.paths.extract_if(descendants, |_, _| true).for_each(drop);
            }
            _ => {}
        }
    }

    /// Whether a successful sync may save bytes whose sync has failed. A lying disk reports success, but saves nothing.
    fn can_save_failed_ranges(&self) -> bool {
        !self.failed_ranges.is_empty() && !self.disk.lies
    }

    /// Ends the oldest pending sync of the disk, and updates the failed ranges.
    ///
    /// A sync writes whole pages. So one that succeeds also saves the bytes of failed ones, but only in its own pages:
    ///
    /// ```text
    /// write 0..9 and 4100..4105, the sync fails     failed: 0..9, 4100..4105
    /// write 20..25, the sync succeeds               failed: 4100..4105, as only the page 0..4096 was written
    /// ```
    fn finish_sync(&mut self, succeeds: bool) {
        let synced_file = self.disk.oldest_sync_scope().map_or(NAMES_FILE, SyncScope::file);

        // The sync covers the ranges that are in doubt before its end, but not after it.
        // Both lists have the same order.
        let mut covered = self.disk.ranges_in_doubt();
        self.disk.finish_sync(succeeds);
        let mut still_in_doubt = self.disk.ranges_in_doubt().into_iter().peekable();
        covered.retain(|range| still_in_doubt.next_if_eq(range).is_none());

        if !succeeds {
            self.failed_ranges.extend(covered);
            return;
        }

        if self.files_to_retry.remove(&synced_file) {
            self.clear_failed_range(synced_file, &(0..u64::MAX));
        }
        for (file, Range { start, end }) in covered {
            let whole_pages = start / PAGE_SIZE * PAGE_SIZE..end.div_ceil(PAGE_SIZE).saturating_mul(PAGE_SIZE);
            self.clear_failed_range(file, &whole_pages);
        }

        // Once all failed bytes of the file are saved, that failure cannot explain a later loss.
        if let Some(file) = self.files.get_mut(&synced_file)
            && self.failed_ranges.iter().all(|(failed_file, _)| *failed_file != synced_file)
        {
            file.unconfirmed_sync.take_if(|sync| sync.has_failed);
        }
    }

    /// Removes bytes of a file from the failed ranges, because they were overwritten, cut off or saved.
    fn clear_failed_range(&mut self, file: u32, cleared: &Range<u64>) {
        let mut remaining = Vec::new();
        for (failed_file, failed) in self.failed_ranges.drain(..) {
            if failed_file == file {
                let part_before = failed.start..failed.end.min(cleared.start);
                let part_after = failed.start.max(cleared.end)..failed.end;
                remaining.extend([(file, part_before), (file, part_after)]);
            } else {
                remaining.push((failed_file, failed));
            }
        }
        remaining.retain(|(_, bytes)| !bytes.is_empty());
        self.failed_ranges = remaining;
    }

    /// Remembers a change if it is the first since the file's last sync began, and returns the file.
    ///
    /// [`NAMES_FILE`] stores the directory entries, whose changes are followed as paths instead.
    fn record_data_change(&mut self, number: u32, moment: EventRef, kind: ChangeKind) -> &mut TrackedFile {
        let file = self.files.entry(number).or_default();
        if number != NAMES_FILE && file.first_change_since_sync.is_none() {
            file.first_change_since_sync = Some(FileChange { moment, path: file.path.clone(), kind });
        }
        file
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of a sync that fails. Higher ones succeed.
    const FAILS: u64 = 7;

    /// The losses of a machine with 1,000 durable bytes in `/a`, its file 1, after these effects and a crash.
    ///
    /// `found` has the files after the restart, each as its number, size and path. A sync with a number below `FAILS`
    /// never ends. `Effect::Exited` restarts the program without a crash.
    fn losses(effects: &[Effect<'_>], survivors: &[Survivor], found: &[(u32, u64, &str)]) -> String {
        losses_with(None, effects, survivors, found)
    }

    fn losses_with(
        fault: Option<DiskFault>,
        effects: &[Effect<'_>],
        survivors: &[Survivor],
        found: &[(u32, u64, &str)],
    ) -> String {
        let given = FileName::Given { file: 1, size: 1_000, path: "/a" }.encode();
        let found =
            Vec::from_iter(found.iter().map(|&(file, size, path)| FileName::Found { file, size, path }.encode()));
        let boot = |survivors: &[Survivor]| Event::Cause(Cause::Boot { node: 1, survivors: survivors.to_vec() });
        let (mut events, mut boots) = (vec![boot(&[]), Event::Effect(note(&given))], 1);
        for effect in effects {
            events.push(Event::Effect(*effect));
            match *effect {
                Effect::SyncFile { sync: sync @ FAILS.., .. } => {
                    events.push(Event::Cause(Cause::Synced {
                        node: 1,
                        boot: boots,
                        sync,
                        status: -i32::from(sync == FAILS),
                    }));
                }
                Effect::Exited { .. } => {
                    boots += 1;
                    events.extend([boot(&[]), Event::Effect(note(&found[0]))]);
                }
                _ => {}
            }
        }
        events.push(Event::Cause(Cause::Crash { node: 1 }));
        events.extend(fault.map(|fault| Event::Cause(Cause::Disk { node: 1, fault })));
        events.push(boot(survivors));
        events.extend(found.iter().map(note).chain([Effect::WakeAt { node: 1, alarm: 0, at: 0 }]).map(Event::Effect));
        let mut files = Files::default();
        let observe = |(index, event)| files.observe(&Observed { index, at: 2_000_000, event, note: None });
        (0..).zip(&events).filter_map(observe).last().unwrap().words()
    }

    fn note((kind, body): &(u32, Vec<u8>)) -> Effect<'_> {
        Effect::Note { node: 1, kind: *kind, body }
    }

    #[test]
    fn a_restart_says_what_each_file_lost() {
        // A crash loses unsynced data, or the disk is wiped.
        let write = |file, offset, len| Effect::Write { node: 1, file, offset, len, hash: 0 };
        let sync = Effect::SyncFile { node: 1, sync: 0, file: 1 };
        assert_eq!(losses(&[], &[], &[(1, 1_000, "/a")]), "; its files lost nothing");
        assert_eq!(
            losses(&[write(1, 1_000, 158), sync], &[], &[(1, 1_000, "/a")]),
            "; /a lost its last 158 bytes (first unsynced write at 2.000 s; its sync had not ended)"
        );
        assert_eq!(losses_with(Some(DiskFault::Wiped), &[], &[], &[]), "; /a is gone: the disk was wiped");
        // The write covers 500..600, and only its part in the sector from 512 on survives.
        let second_sector = [Survivor { operation: 0, sector: 1, count: 1 }];
        assert_eq!(
            losses(&[write(1, 500, 100)], &second_sector, &[(1, 1_000, "/a")]),
            "; /a lost 12 bytes from offset 500 on (first unsynced write at 2.000 s; no sync of it followed)"
        );
        // A failed sync leaves a hole, unless the program writes those bytes again.
        let (fails, whole) =
            (Effect::SyncFile { node: 1, sync: FAILS, file: 1 }, [Survivor { operation: 0, sector: 0, count: 1 }]);
        let hole = losses(&[write(1, 1_000, 9), fails, write(1, 1_009, 5)], &whole, &[(1, 1_014, "/a")]);
        assert_eq!(hole, "; /a lost 9 bytes from offset 1000 on (first unsynced write at 2.000 s; its sync failed)");
        let rewritten = losses(&[write(1, 1_000, 9), fails, write(1, 1_000, 9)], &whole, &[(1, 1_009, "/a")]);
        assert_eq!(rewritten, "; its files lost nothing");
        // A later sync saves the failed bytes 0..9 only after a write to their page, or a restart of the program.
        let succeeds = Effect::SyncFile { node: 1, sync: FAILS + 1, file: 1 };
        for (between, is_saved) in
            [(write(1, 4_100, 5), false), (write(1, 20, 5), true), (Effect::Exited { node: 1, code: 1 }, true)]
        {
            let words =
                losses(&[write(1, 0, 9), write(1, 4_100, 5), fails, between, succeeds], &[], &[(1, 4_105, "/a")]);
            assert_eq!(words.contains("from offset 0 on"), !is_saved, "{words}");
        }
        // The program writes `/b`, and renames it onto `/a`. The crash loses either the data or the rename.
        let (file, size) = (2, 9);
        let names = [
            FileName::Given { file, size: 0, path: "/b" },
            FileName::Removed { path: "/b" },
            FileName::Given { file, size, path: "/a" },
        ];
        let names = names.map(|name| name.encode());
        let replaces = [note(&names[0]), write(file, 0, 9), note(&names[1]), note(&names[2])];
        assert!(
            losses(&replaces, &[], &[(2, 0, "/a")])
                .starts_with("; /a lost all its 9 bytes (first unsynced write as /b at")
        );
        assert!(losses(&replaces, &[], &[(1, 1_000, "/a"), (2, 9, "/b")]).ends_with("the rename onto it was lost"));
        // The program removes `/a` and creates it again, but the old file comes back.
        let again =
            [FileName::Removed { path: "/a" }, FileName::Given { file, size, path: "/a" }].map(|it| it.encode());
        let recreates = [note(&again[0]), note(&again[1])];
        assert!(losses(&recreates, &[], &[(1, 1_000, "/a")]).ends_with("the removal of that one was lost"));
        assert_eq!(
            losses(&[], &[], &[(3, 0, "/c")]),
            "; /a is gone, with its 1000 bytes: its name was lost; /c is back: its removal was lost"
        );
    }
}
