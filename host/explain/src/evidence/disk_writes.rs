//! Records each write of a program to a file, and the sync that made it durable.
//!
//! The explanation of a failure asks whether data was on disk when a server replied, and which writes a crash has
//! undone. A write first waits in `unsynced`. The next sync that covers it moves it to `pending_syncs`, until the disk
//! answers.

use super::traffic::within;
use raftbox_event::{Cause, Effect, Event, EventNumber, FileName, Micros, NAMES_FILE, NodeId, SyncedBytes};
use raftbox_observe::files::{FileChange, Files};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

/// A machine, and the number of a file on its disk.
type FileKey = (NodeId, u32);

/// A write to a file, and the first sync that covers it.
#[derive(Clone, Debug)]
pub(crate) struct Write {
    pub(crate) moment: EventRef,
    node: NodeId,
    pub(crate) file: u32,
    pub(crate) bytes: Range<u64>,
    pub(crate) path: String,
    /// The event in which the sync began.
    pub(crate) sync_began: Option<EventNumber>,
    /// The event in which the sync succeeded.
    pub(crate) synced: Option<EventNumber>,
}

/// A sync that the disk has not answered.
#[derive(Clone, Debug)]
struct PendingSync {
    began: EventRef,
    /// Indexes into [`DiskWrites::writes`].
    covered_writes: Vec<usize>,
    /// Its index in [`DiskWrites::waits`].
    wait: usize,
}

/// The time that a machine has waited for a sync.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SyncWait {
    node: NodeId,
    pub(crate) began: EventRef,
    pub(crate) ended: Option<EventRef>,
}

/// The writes, syncs and file names of a whole run.
#[derive(Clone, Debug, Default)]
pub(crate) struct DiskWrites {
    writes: Vec<Write>,
    /// The creations and renames that have given each file a path.
    namings: BTreeMap<FileKey, Vec<FileChange>>,
    /// The new size of a file in each event that sets one.
    pub(crate) truncates: BTreeMap<EventNumber, u64>,
    /// The indexes of the writes that no sync covers yet.
    unsynced: BTreeMap<FileKey, Vec<usize>>,
    /// The key is the machine and the number of the sync.
    pending_syncs: BTreeMap<(NodeId, u64), PendingSync>,
    /// All syncs, in the order of their starts.
    waits: Vec<SyncWait>,
    /// The bytes that the next sync covers, if an event before it has limited them.
    next_sync_bytes: Option<SyncedBytes>,
}

impl DiskWrites {
    /// Processes the next event. `files` has the paths, and must have seen this event.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, files: &Files) {
        let moment = observed.moment();
        match *observed.event {
            Event::Cause(Cause::Synced { node, sync, status, .. }) => {
                let Some(ended) = self.pending_syncs.remove(&(node, sync)) else { return };
                self.waits[ended.wait].ended = Some(moment);
                let has_succeeded = status == 0;
                if has_succeeded {
                    for index in ended.covered_writes {
                        self.writes[index].synced = Some(moment.number());
                    }
                }
            }
            Event::Cause(_) | Event::Effect(Effect::Moot { .. } | Effect::Sent { .. } | Effect::Printed { .. }) => {}

            // `NAMES_FILE` holds the directory entries, and no data of the program.
            Event::Effect(Effect::Write { node, file, offset, len, .. }) if file != NAMES_FILE => {
                let bytes = offset..offset.saturating_add(len.into());
                let path = files.name(node, file);
                self.unsynced.entry((node, file)).or_default().push(self.writes.len());
                self.writes.push(Write { moment, node, file, bytes, path, sync_began: None, synced: None });
            }
            Event::Effect(effect @ Effect::SyncFile { node, sync, .. }) if let Some(scope) = effect.sync_scope() => {
                self.begin_sync(node, scope.file(), sync, moment);
            }
            Event::Effect(effect) if let Some((node, FileName::Given { file, .. })) = FileName::of(&effect) => {
                self.namings.entry((node, file)).or_default().extend(files.last_path_change(node, file).cloned());
            }
            Event::Effect(Effect::Truncate { len, .. }) => {
                self.truncates.insert(moment.number(), len);
            }
            // A sync of only a part of a file is announced by the effect before it.
            Event::Effect(effect) => self.next_sync_bytes = SyncedBytes::of(&effect),
        }
    }

    fn begin_sync(&mut self, node: NodeId, file: u32, sync: u64, began: EventRef) {
        let synced_bytes = self.next_sync_bytes.take().unwrap_or(SyncedBytes::ALL);
        let is_covered = |index: &mut usize| !synced_bytes.leaves_out(file, self.writes[*index].bytes.start);
        let unsynced = self.unsynced.entry((node, file)).or_default();
        let covered_writes: Vec<usize> = unsynced.extract_if(.., is_covered).collect();

        for &index in &covered_writes {
            self.writes[index].sync_began = Some(began.number());
        }
        self.pending_syncs.insert((node, sync), PendingSync { began, covered_writes, wait: self.waits.len() });
        self.waits.push(SyncWait { node, began, ended: None });
    }

    /// Returns the writes of a machine in some events.
    pub(crate) fn by_node(&self, node: NodeId, events: &Range<EventNumber>) -> impl Iterator<Item = &Write> + Clone {
        within(&self.writes, events, |write| write.moment.number()).iter().filter(move |write| write.node == node)
    }

    /// Returns the last change before an event that has given a file its path.
    pub(crate) fn last_naming(&self, node: NodeId, file: u32, before: EventNumber) -> Option<&FileChange> {
        self.namings.get(&(node, file))?.iter().rfind(|change| change.moment.number() < before)
    }

    /// Returns the oldest sync that a machine has begun in some events, and that has no answer at their end.
    pub(crate) fn oldest_wait(&self, node: NodeId, events: &Range<EventNumber>) -> Option<SyncWait> {
        let is_open = |wait: &&SyncWait| wait.ended.is_none_or(|ended| ended.number() >= events.end);
        within(&self.waits, events, |wait| wait.began.number())
            .iter()
            .filter(is_open)
            .find(|wait| wait.node == node)
            .copied()
    }

    /// Returns the start time of the oldest sync that a machine has begun in some events, and that has no answer.
    pub(crate) fn oldest_pending_sync(&self, node: NodeId, events: &Range<EventNumber>) -> Option<Micros> {
        let starts = self.pending_syncs.range((node, 0)..=(node, u64::MAX)).map(|(_, sync)| sync.began);
        starts.filter(|began| events.contains(&began.number())).map(|began| began.at).min()
    }
}
