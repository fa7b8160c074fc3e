//! Follows the disk faults that excuse the failure of a program, or qualify a violation.

use crate::{Breach, Caveat};
use raftbox_event::{Cause, Decision, DiskFault, Effect, Event, NodeId, SyncScope};
use raftbox_observe::Observed;
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub(super) struct Disks {
    /// The machines whose data was damaged.
    damaged: BTreeSet<NodeId>,
    /// The machines on which a write has failed since their last start.
    failed_write: BTreeSet<NodeId>,
    /// The machines with syncs that ext4 might have answered otherwise.
    posix: BTreeSet<NodeId>,
    /// The first event in which one of these crashed.
    posix_crash: Option<u64>,
}

impl Disks {
    /// Processes an event of a machine.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, node: NodeId) {
        match observed.event {
            Event::Cause(Cause::Boot { .. }) => drop(self.failed_write.remove(&node)),
            Event::Cause(Cause::Decide { decision: Decision::Failed { .. }, .. }) => self.failed_write.extend([node]),
            Event::Cause(
                Cause::Synced { status: ..0, .. } | Cause::Decide { decision: Decision::Misdirected { .. }, .. },
            ) => self.damaged.extend([node]),
            Event::Cause(Cause::Disk { fault, .. }) => match fault {
                DiskFault::Rot { .. }
                | DiskFault::Wiped
                | DiskFault::Lies { lies: true }
                | DiskFault::Restored { .. } => self.damaged.extend([node]),
                DiskFault::Swapped { with } => self.damaged.extend([node, *with]),
                DiskFault::Lies { lies: false } | DiskFault::BackedUp => {}
            },
            Event::Effect(effect @ Effect::SyncFile { .. }) if effect.sync_scope().is_some_and(SyncScope::is_posix) => {
                self.posix.insert(node);
            }
            Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. })
                if self.posix.contains(&node) =>
            {
                self.posix_crash.get_or_insert(observed.index);
            }
            _ => {}
        }
    }

    pub(super) fn is_damaged(&self, node: NodeId) -> bool {
        self.damaged.contains(&node)
    }

    /// Whether a program may fail now: until its next start if a write failed, and for the rest of the run if data was damaged.
    pub(super) fn excuses(&self, node: NodeId) -> bool {
        self.is_damaged(node) || self.failed_write.contains(&node)
    }

    /// Adds a caveat to a violation after a crash that can have lost names which ext4 keeps.
    pub(super) fn qualify(&self, breach: Breach) -> Breach {
        let is_after = self.posix_crash.is_some_and(|crash| crash < breach.event);
        breach.caveat(is_after.then_some(Caveat::PosixNames))
    }
}
