//! Derives the files of programs from events: their paths, their sizes, and what each of them loses in a crash.

use crate::unsynced::{self, Unsynced};
use crate::{EventRef, Observed};
use raftbox_event::units::seconds;
use raftbox_event::{
    Cause, DiskFault, Effect, Event, EventNumber, FileName, Micros, NAMES_FILE, NodeId, SyncScope, names, node_index,
};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most files that a sentence names.
const NAMED_MAX: usize = 3;
/// The size of a page of the cache.
const PAGE: u64 = 4_096;
/// The highest number of a machine.
const MACHINES_MAX: usize = 128;

/// A file with its name.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listed {
    /// Its path.
    pub path: String,
    /// Its number on the disk.
    pub file: u32,
    /// Its size in bytes.
    pub size: u64,
    /// The written bytes that are not on the disk yet.
    pub unsynced: u64,
}

/// A new start of a program, with the files before and after it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Restart {
    /// Its machine.
    pub node: NodeId,
    /// The event of the boot, and its time.
    pub event: (u64, Micros),
    /// The files that the last program saw.
    pub before: Vec<Listed>,
    /// The files that the new one finds.
    pub after: Vec<Listed>,
    /// Each path that lost something, with a clause that follows it.
    pub losses: Vec<(String, String)>,
    /// The first change of each such path that was not durable, if it is known.
    #[doc(hidden)]
    pub undone: Vec<(String, Change)>,
    /// The written bytes of each file that have not reached the disk.
    #[doc(hidden)]
    pub lost: Vec<(u32, Range<u64>)>,
}

impl Restart {
    /// Returns the number of the event in which the machine booted.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn event_number(&self) -> EventNumber {
        EventNumber::new(self.event.0)
    }

    /// Returns the first change of a path that was not durable.
    #[doc(hidden)]
    #[must_use]
    pub fn undone(&self, path: &str) -> Option<&Change> {
        self.undone.iter().find(|(own, _)| own == path).map(|(_, change)| change)
    }

    /// Describes the losses, as clauses that each begin with `; `.
    #[must_use]
    pub fn words(&self) -> String {
        self.clauses().iter().flat_map(|clause| ["; ", clause]).collect()
    }

    /// Returns those clauses, without the separators.
    #[doc(hidden)]
    #[must_use]
    pub fn clauses(&self) -> Vec<String> {
        let named = self.losses.iter().take(NAMED_MAX).map(|(path, loss)| format!("{path} {loss}"));
        match self.losses.len() {
            0 if self.before.is_empty() => Vec::new(),
            0 => vec!["its files lost nothing".into()],
            1..=NAMED_MAX => named.collect(),
            count => named.chain([format!("other files with a loss: {}", count - NAMED_MAX)]).collect(),
        }
    }
}

/// A change of a file.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub moment: EventRef,
    /// The path of the file right after it.
    pub path: String,
    pub kind: ChangeKind,
}

#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    Write,
    Truncate,
    Extend,
    Create,
    Rename,
}

#[derive(Clone, Debug, Default)]
struct File {
    path: String,
    size: u64,
    /// The change that has given it this path, if that was since the last crash.
    named: Option<Change>,
    /// The first change since its last sync began.
    changed: Option<Change>,
    /// While a sync has not succeeded: the number of the latest sync, the first change that is still not durable, and whether one failed.
    syncing: Option<(u64, Change, bool)>,
}

impl File {
    /// Returns its first change that is not durable, with the reason.
    fn unsynced(&self) -> Option<(&Change, &'static str)> {
        match (&self.syncing, &self.changed) {
            (Some((_, change, true)), _) => Some((change, "its sync failed")),
            (Some((_, change, false)), _) => Some((change, "its sync had not ended")),
            (None, change) => Some((change.as_ref()?, "no sync of it followed")),
        }
    }

    /// Says why its last changes were not durable, as a clause in parentheses.
    fn reason(&self) -> String {
        let Some((change, why)) = self.unsynced() else { return String::new() };
        let name = if change.path == self.path { String::new() } else { format!(" as {}", change.path) };
        let how = if change.kind == ChangeKind::Truncate { "truncated" } else { "first unsynced write" };
        format!(" ({how}{name} at {}; {why})", seconds(change.moment.at))
    }
}

#[derive(Clone, Debug, Default)]
struct Machine {
    names: BTreeMap<String, u32>,
    files: BTreeMap<u32, File>,
    disk: Unsynced,
    /// The bytes whose sync has failed. The cache keeps them until the power fails.
    failed: Vec<(u32, Range<u64>)>,
    /// The files whose next sync saves such bytes, because the program has started again.
    retried: BTreeSet<u32>,
    /// How its whole disk was replaced since its last start, such as "wiped".
    replaced: Option<&'static str>,
}

/// A restart whose files are being listed.
#[derive(Clone, Debug)]
struct Booting {
    restart: Restart,
    files: BTreeMap<u32, File>,
    lost: Vec<(u32, Range<u64>)>,
    replaced: Option<&'static str>,
}

/// The files of all machines.
#[derive(Clone, Debug, Default)]
pub struct Files {
    machines: Vec<Machine>,
    booting: Option<Booting>,
    stale_cache: bool,
}

impl Files {
    /// Creates the state before the first event. `stale_cache` is the key of that name in the scenario.
    #[doc(hidden)]
    #[must_use]
    pub fn new(stale_cache: bool) -> Self {
        Self { stale_cache, ..Self::default() }
    }

    /// Returns the change that has given a file its path, if that was since the last crash.
    #[doc(hidden)]
    #[must_use]
    pub fn naming(&self, node: NodeId, file: u32) -> Option<&Change> {
        self.machines.get(node_index(node))?.files.get(&file)?.named.as_ref()
    }

    /// Returns the path that a file has, or had last.
    #[must_use]
    pub fn path(&self, node: NodeId, file: u32) -> Option<&str> {
        Some(&*self.machines.get(node_index(node))?.files.get(&file)?.path).filter(|path| !path.is_empty())
    }

    /// Names a file for people.
    #[doc(hidden)]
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
        let Some(Machine { names, files, disk, .. }) = self.machines.get(node_index(node)) else { return Vec::new() };
        let mut unsynced = BTreeMap::<u32, u64>::new();
        disk.in_doubt().for_each(|(file, bytes)| *unsynced.entry(file).or_default() += bytes);
        let listed = |(path, file): (&String, &u32)| {
            let (size, unsynced) =
                (files.get(file).map_or(0, |file| file.size), unsynced.get(file).map_or(0, |bytes| *bytes));
            Listed { path: path.clone(), file: *file, size, unsynced }
        };
        names.iter().map(listed).collect()
    }

    /// Names the files with changes that are not on the disk, as a clause that begins with `: `. Empty if there are none.
    #[must_use]
    pub fn in_doubt(&self, node: NodeId) -> String {
        let operations = self.machines.get(node_index(node)).into_iter().flat_map(|machine| machine.disk.in_doubt());
        let files: BTreeSet<u32> = operations.map(|(file, _)| file).collect();
        // A file that has replaced another one has the same path.
        let mut known = BTreeSet::new();
        let paths = files.iter().rev().map(|file| self.name(node, *file));
        let paths = Vec::from_iter(paths.filter(|path| known.insert(path.clone())));
        let more = (paths.len() > NAMED_MAX).then(|| format!("{} more", paths.len() - NAMED_MAX));
        if files.is_empty() {
            String::new()
        } else {
            format!(": {}", names(paths.into_iter().take(NAMED_MAX).chain(more)))
        }
    }

    /// Describes what the oldest pending sync of a machine is for.
    #[must_use]
    pub fn syncing(&self, node: NodeId) -> Option<String> {
        Some(self.machines.get(node_index(node))?.disk.syncing()?.describe(&|file| self.name(node, file)))
    }

    /// Takes the next event into account. Returns the restart whose files were listed up to the event before.
    pub fn observe(&mut self, observed: &Observed<'_>) -> Option<Restart> {
        let name = if let Event::Effect(effect) = observed.event { FileName::of(effect) } else { None };
        let is_listing = matches!(name, Some((_, FileName::Found { .. })));
        let is_ignored = matches!(observed.event, Event::Effect(Effect::Moot { .. }));
        let booting = self.booting.take_if(|_| !is_listing);
        let restart =
            booting.and_then(|booting| if is_ignored { self.undo(booting) } else { Some(self.compare(booting)) });
        if let Some(node) = observed.event.node().filter(|node| node_index(*node) < MACHINES_MAX) {
            self.machines.resize_with(self.machines.len().max(node_index(node) + 1), Machine::default);
            if let Event::Cause(Cause::Boot { survivors, .. }) = observed.event {
                self.boot(node, (observed.index, observed.at), survivors);
            }
            self.machines[node_index(node)].observe(observed, name.map(|(_, name)| name));
        }
        if let Event::Cause(Cause::Disk { node, fault }) = *observed.event {
            self.replace(node, fault);
        }
        if let Event::Cause(Cause::Synced { node, boot, sync, status }) = *observed.event
            && let Some(machine) = self.machines.get_mut(node_index(node))
            && machine.disk.awaits(boot, sync)
            && (status != 0 || !machine.failed.is_empty() && !machine.disk.lies)
        {
            machine.answer(status == 0);
        } else {
            unsynced::follow(&mut self.machines, |machine| &mut machine.disk, observed.event);
        }
        restart
    }

    fn replace(&mut self, node: NodeId, fault: DiskFault) {
        let (how, other) = match fault {
            DiskFault::Wiped => ("wiped", node),
            DiskFault::Restored { .. } => ("restored from a backup", node),
            DiskFault::Swapped { with } => ("swapped", with),
            DiskFault::Rot { .. } | DiskFault::Lies { .. } | DiskFault::BackedUp => return,
        };
        for node in [node, other] {
            if let Some(machine) = self.machines.get_mut(node_index(node)).filter(|machine| !machine.disk.is_up()) {
                machine.replaced = Some(how);
            }
        }
    }

    fn boot(&mut self, node: NodeId, event: (u64, Micros), survivors: &[raftbox_event::Survivor]) {
        let (before, machine) = (self.list(node), &mut self.machines[node_index(node)]);
        if machine.disk.boot() > 0 {
            let lost = if machine.disk.is_up() {
                Vec::new()
            } else {
                [std::mem::take(&mut machine.failed), machine.disk.lost(survivors)].concat()
            };
            let restart = Restart { node, event, before, ..Restart::default() };
            self.booting =
                Some(Booting { restart, files: machine.files.clone(), lost, replaced: machine.replaced.take() });
            machine.names.clear();
            if !self.stale_cache {
                machine.retried = machine.failed.iter().map(|(file, _)| *file).collect();
            }
            if !machine.disk.is_up() {
                machine.files.clear();
            }
        }
    }

    /// Restores the files after a boot that the world ignored, because the machine was already up.
    fn undo(&mut self, Booting { restart, files, .. }: Booting) -> Option<Restart> {
        let machine = &mut self.machines[node_index(restart.node)];
        (machine.names, machine.files) = (restart.before.into_iter().map(|one| (one.path, one.file)).collect(), files);
        None
    }

    fn compare(&self, Booting { mut restart, files, lost, replaced }: Booting) -> Restart {
        restart.after = self.list(restart.node);
        let by_path: BTreeMap<&str, &Listed> = restart.after.iter().map(|one| (&*one.path, one)).collect();
        let by_file: BTreeMap<u32, &Listed> = restart.after.iter().map(|one| (one.file, one)).collect();
        let loss = |old: &Listed| {
            if let Some(how) = replaced {
                let fate = if by_path.contains_key(&*old.path) { "is replaced" } else { "is gone" };
                return Some(format!("{fate}: the disk was {how}"));
            }
            let reason = files.get(&old.file).map(File::reason).unwrap_or_default();
            Some(match (by_path.get(&*old.path), by_file.get(&old.file)) {
                (Some(new), _) if new.file == old.file => data_loss(old, new, &lost)? + &reason,
                (Some(new), _) => {
                    let lost = match files.get(&old.file).and_then(|file| file.named.as_ref()) {
                        Some(Change { kind: ChangeKind::Create, .. }) => "the removal of that one",
                        _ => "the rename onto it",
                    };
                    format!("is an older file again, with {} bytes: {lost} was lost", new.size)
                }
                (None, Some(new)) => format!("is {} again: its rename was lost", new.path),
                (None, None) => format!("is gone, with its {} bytes: its name was lost", old.size),
            })
        };
        for old in &restart.before {
            let Some(loss) = loss(old) else { continue };
            restart.losses.push((old.path.clone(), loss));
            if replaced.is_none()
                && let Some(file) = files.get(&old.file)
            {
                let has_name = by_path.get(&*old.path).is_some_and(|new| new.file == old.file);
                let change = if has_name { file.unsynced().map(|(change, _)| change) } else { file.named.as_ref() };
                restart.undone.extend(change.map(|change| (old.path.clone(), change.clone())));
            }
        }
        let old_paths = BTreeSet::from_iter(restart.before.iter().map(|old| &old.path));
        let old_files = BTreeSet::from_iter(restart.before.iter().map(|old| old.file));
        for new in &restart.after {
            if replaced.is_none() && !old_paths.contains(&new.path) && !old_files.contains(&new.file) {
                restart.losses.push((new.path.clone(), "is back: its removal was lost".into()));
            }
        }
        Restart { lost, ..restart }
    }
}

/// Describes the data that a file has lost, if any.
fn data_loss(old: &Listed, new: &Listed, lost: &[(u32, Range<u64>)]) -> Option<String> {
    let inner = lost.iter().filter(|(file, bytes)| *file == old.file && bytes.start < new.size);
    let count: u64 = inner.clone().map(|(_, bytes)| bytes.end.min(new.size) - bytes.start).sum();
    let inner = inner.map(|(_, bytes)| bytes.start).min().map(|first| format!("{count} bytes from offset {first} on"));
    Some(match (old.size.checked_sub(new.size), inner) {
        (None, _) => format!("has its earlier size again, {} bytes instead of {}", new.size, old.size),
        (Some(0), inner) => format!("lost {}", inner?),
        (Some(bytes), _) if new.size == 0 => format!("lost all its {bytes} bytes"),
        (Some(bytes), None) => format!("lost its last {bytes} bytes"),
        (Some(bytes), Some(inner)) => format!("lost its last {bytes} bytes, and {inner}"),
    })
}

impl Machine {
    fn observe(&mut self, observed: &Observed<'_>, name: Option<FileName<'_>>) {
        match (observed.event, name) {
            (_, Some(name @ (FileName::Found { file, size, path } | FileName::Given { file, size, path }))) => {
                let has_name = self.files.get(&file).is_some_and(|old| self.names.get(&old.path) == Some(&file));
                self.names.insert(path.to_owned(), file);
                let file = self.files.entry(file).or_default();
                if matches!(name, FileName::Given { .. }) {
                    let kind = if file.path.is_empty() || has_name { ChangeKind::Create } else { ChangeKind::Rename };
                    file.named = Some(Change { moment: observed.moment(), path: path.to_owned(), kind });
                }
                (file.path, file.size) = (path.to_owned(), size);
            }
            (_, Some(FileName::Removed { path })) => {
                self.names.remove(path);
                // Remove all paths below it. `0` is the character after `/`, so the range has exactly those that start with `path/`.
                self.names.extract_if(format!("{path}/")..format!("{path}0"), |_, _| true).for_each(drop);
            }
            (&Event::Effect(Effect::Write { file, offset, len, .. }), _) => {
                self.replace(file, &(offset..offset.saturating_add(len.into())));
                let file = self.change(file, observed.moment(), ChangeKind::Write);
                file.size = file.size.max(offset.saturating_add(len.into()));
            }
            (&Event::Effect(Effect::Truncate { file, len, .. }), _) => {
                self.replace(file, &(len..u64::MAX));
                let kind = match len.cmp(&self.files.get(&file).map_or(0, |file| file.size)) {
                    Ordering::Less => ChangeKind::Truncate,
                    Ordering::Greater => ChangeKind::Extend,
                    Ordering::Equal => return,
                };
                self.change(file, observed.moment(), kind).size = len;
            }
            (&Event::Effect(effect @ Effect::SyncFile { sync, .. }), _) if let Some(scope) = effect.sync_scope() => {
                if let Some(file) = self.files.get_mut(&scope.file()).filter(|_| !scope.is_part()) {
                    let earlier = file.syncing.take().map(|(_, change, has_failed)| (change, has_failed));
                    let first = earlier.or(file.changed.take().map(|change| (change, false)));
                    file.syncing = first.map(|(change, has_failed)| (sync, change, has_failed));
                }
            }
            (&Event::Cause(Cause::Synced { sync, status, .. }), _) => {
                let file = self.disk.syncing().and_then(|scope| self.files.get_mut(&scope.file()));
                match file.map(|file| &mut file.syncing) {
                    Some(Some((_, _, has_failed))) if status != 0 => *has_failed = true,
                    Some(syncing) => drop(syncing.take_if(|(last, _, has_failed)| *last == sync && !*has_failed)),
                    None => {}
                }
            }
            _ => {}
        }
    }

    /// The disk answers a sync. One that succeeds also saves the bytes of failed ones, in the pages that it writes.
    fn answer(&mut self, succeeds: bool) {
        let (file, mut covered) = (self.disk.syncing().map_or(NAMES_FILE, SyncScope::file), self.disk.lost(&[]));
        self.disk.answer(succeeds);
        let mut after = self.disk.lost(&[]).into_iter().peekable();
        covered.retain(|bytes| after.next_if_eq(bytes).is_none());
        if !succeeds {
            return self.failed.extend(covered);
        }
        if self.retried.remove(&file) {
            self.replace(file, &(0..u64::MAX));
        }
        for (file, Range { start, end }) in covered {
            self.replace(file, &(start / PAGE * PAGE..end.div_ceil(PAGE).saturating_mul(PAGE)));
        }
        if let Some(own) = self.files.get_mut(&file)
            && self.failed.iter().all(|(other, _)| *other != file)
        {
            own.syncing.take_if(|(.., has_failed)| *has_failed);
        }
    }

    /// Some bytes of a file get new content, so an earlier failure of their sync no longer counts.
    fn replace(&mut self, file: u32, new: &Range<u64>) {
        let rest = |(own, old): (u32, Range<u64>)| {
            let new = if own == file { new.clone() } else { 0..0 };
            [(own, old.start..old.end.min(new.start)), (own, old.start.max(new.end)..old.end)]
        };
        self.failed = self.failed.drain(..).flat_map(rest).filter(|(_, bytes)| !bytes.is_empty()).collect();
    }

    fn change(&mut self, number: u32, moment: EventRef, kind: ChangeKind) -> &mut File {
        let file = self.files.entry(number).or_default();
        if number != NAMES_FILE && file.changed.is_none() {
            file.changed = Some(Change { moment, path: file.path.clone(), kind });
        }
        file
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::Survivor;

    /// The number of a sync that fails. Higher ones succeed.
    const FAILS: u64 = 7;

    /// The losses of a machine with 1,000 durable bytes in `/a`, after these effects and a crash.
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
        let write = |file, offset, len| Effect::Write { node: 1, file, offset, len, hash: 0 };
        let sync = Effect::SyncFile { node: 1, sync: 0, file: 1 };
        assert_eq!(losses(&[], &[], &[(1, 1_000, "/a")]), "; its files lost nothing");
        assert_eq!(
            losses(&[write(1, 1_000, 158), sync], &[], &[(1, 1_000, "/a")]),
            "; /a lost its last 158 bytes (first unsynced write at 2.000 s; its sync had not ended)"
        );
        assert_eq!(losses_with(Some(DiskFault::Wiped), &[], &[], &[]), "; /a is gone: the disk was wiped");
        let second_sector = [Survivor { operation: 0, sector: 1, count: 1 }];
        assert_eq!(
            losses(&[write(1, 500, 100)], &second_sector, &[(1, 1_000, "/a")]),
            "; /a lost 12 bytes from offset 500 on (first unsynced write at 2.000 s; no sync of it followed)"
        );
        let (fails, whole) =
            (Effect::SyncFile { node: 1, sync: FAILS, file: 1 }, [Survivor { operation: 0, sector: 0, count: 1 }]);
        let hole = losses(&[write(1, 1_000, 9), fails, write(1, 1_009, 5)], &whole, &[(1, 1_014, "/a")]);
        assert_eq!(hole, "; /a lost 9 bytes from offset 1000 on (first unsynced write at 2.000 s; its sync failed)");
        let rewritten = losses(&[write(1, 1_000, 9), fails, write(1, 1_000, 9)], &whole, &[(1, 1_009, "/a")]);
        assert_eq!(rewritten, "; its files lost nothing");
        let succeeds = Effect::SyncFile { node: 1, sync: FAILS + 1, file: 1 };
        for (between, is_saved) in
            [(write(1, 4_100, 5), false), (write(1, 20, 5), true), (Effect::Exited { node: 1, code: 1 }, true)]
        {
            let words =
                losses(&[write(1, 0, 9), write(1, 4_100, 5), fails, between, succeeds], &[], &[(1, 4_105, "/a")]);
            assert_eq!(words.contains("from offset 0 on"), !is_saved, "{words}");
        }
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
