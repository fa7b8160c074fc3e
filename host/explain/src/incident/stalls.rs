//! Finds stalled disks: a sync takes much longer than the scenario allows.
//!
//! No event says that a disk stalls. Only its answer comes late. For example, syncs may take up to 5 ms, and one begins
//! at 1.000 s. Without an answer by 1.105 s, the disk has stalled since 1.000 s.

use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Decision, Effect, Event, Micros, NodeId};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Disk;

/// The extra time that a sync may take before its disk counts as stalled.
const PATIENCE: Micros = 100_000;

/// A disk that does not answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stall {
    pub(crate) node: NodeId,
    /// The start of the sync that waits.
    pub(crate) since: EventRef,
}

/// The disk of a node that is up.
#[derive(Clone, Debug, Default)]
struct Syncs {
    /// The pending syncs, each with its start.
    open: Map<u64, EventRef>,
    stalled_since: Option<EventRef>,
    is_paused: bool,
}

/// The disks of all nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskStalls {
    /// The longest sync that the scenario allows.
    usual: Micros,
    nodes: Map<NodeId, Syncs>,
}

impl DiskStalls {
    pub(super) fn new(disk: &Disk) -> Self {
        Self { usual: disk.slowest(), nodes: Map::default() }
    }

    /// Returns the time after which a sync has stalled.
    pub(super) fn limit(&self) -> Micros {
        self.usual.saturating_add(PATIENCE)
    }

    /// Returns the disks that stall now.
    pub(super) fn current(&self) -> impl Iterator<Item = Stall> {
        self.nodes.iter().filter_map(|(node, syncs)| Some(Stall { node: *node, since: syncs.stalled_since? }))
    }

    /// Lets the time pass until `at`. Returns the disks that have stalled meanwhile.
    pub(super) fn advance(&mut self, at: Micros) -> Vec<Stall> {
        let limit = self.limit();
        let mut stalls = Vec::new();
        for (node, syncs) in self.nodes.iter_mut() {
            let Some(since) = syncs.open.values().next().copied() else { continue };
            if since.at.saturating_add(limit) <= at && syncs.stalled_since.is_none() && !syncs.is_paused {
                syncs.stalled_since = Some(since);
                stalls.push(Stall { node: *node, since });
            }
        }
        stalls
    }

    /// Processes the next event. Returns the stall that it ends: by an answer, or because the node goes down.
    pub(super) fn observe(&mut self, observed: &Observed<'_>) -> Option<Stall> {
        match *observed.event {
            Event::Effect(Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. }) => {
                self.nodes.or_default(node).open.insert(sync, observed.moment());
            }
            Event::Cause(Cause::Synced { node, sync, .. }) => {
                let syncs = self.nodes.get_mut(&node)?;
                syncs.open.remove(&sync)?;
                return Some(Stall { node, since: syncs.stalled_since.take()? });
            }
            Event::Cause(Cause::Pause { node }) => self.nodes.or_default(node).is_paused = true,
            // A paused node gets no answers from its disk. So restart the wait of each pending sync, or the pause would
            // look like a stall.
            Event::Cause(Cause::Resume { node }) => {
                let syncs = self.nodes.or_default(node);
                syncs.is_paused = false;
                for since in syncs.open.values_mut() {
                    *since = observed.moment();
                }
            }
            Event::Cause(Cause::Crash { node } | Cause::Decide { node, decision: Decision::Crash, .. })
            | Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node } | Effect::Exited { node, .. }) => {
                return Some(Stall { node, since: self.nodes.remove(&node)?.stalled_since? });
            }
            _ => {}
        }
        None
    }
}
