//! Finds the faults that began and changed nothing, because they met no message, no write and no sync.

use super::Absence;
use super::counter::{Counter, Happening};
use raftbox_event::Lever;
use raftbox_event::units::Span;
use raftbox_scenario::step::{Act, Damage, Syncs};
use raftbox_scenario::{FaultKind, FaultTrait};

const NO_SYNC: &str = "no node ever synced its disk";
const NO_SYNC_THEN: &str = "no node synced its disk at such a time";
const NO_MESSAGE: &str = "no message used such a link at that time";
const UNDONE: &str = "it ended at the time at which it began";

impl Counter {
    /// Returns the count of a kind that waits for a call of a node. Other kinds have an effect as soon as they begin.
    pub(super) fn calls_hit(&self, kind: FaultKind) -> Option<u64> {
        if let Some(count) = self.performed_levers.get(&kind) {
            return Some(*count);
        }
        Some(self.get(match kind {
            FaultKind::SyncFails => Happening::FailedSync,
            FaultKind::WriteFails => Happening::FailedWrite,
            FaultKind::ReadFails => Happening::FailedRead,
            FaultKind::OpenFails => Happening::FailedOpen,
            FaultKind::Full => Happening::FullDisk,
            FaultKind::Misdirect => Happening::MisdirectedWrite,
            FaultKind::Sites => Happening::FaultPoint,
            _ => return None,
        }))
    }

    /// Returns the reason why no fault of a kind can have had an effect.
    pub(super) fn idle_kind(&self, kind: FaultKind) -> Option<&'static str> {
        let has_calls = self.calls_hit(kind) != Some(0);
        let (has_met, why) = match kind {
            _ if kind.has_trait(FaultTrait::Cut) && !self.has_traffic => {
                (self.has_blocked, "no message used a link while it was cut, and the servers never talk to each other")
            }
            _ if kind.has_trait(FaultTrait::Cut) => (self.has_blocked, "no message used a link while it was cut"),
            _ if kind.has_trait(FaultTrait::Delay) && !self.has_traffic => {
                (false, "no server sent a message to another one")
            }
            FaultKind::Jam => (self.met.is_none_or(|met| met.has_held), NO_MESSAGE),
            _ if kind.has_trait(FaultTrait::Delay) => (self.met.is_none_or(|met| met.has_slowed), NO_MESSAGE),
            FaultKind::Transfer | FaultKind::Members | FaultKind::Compact => {
                (self.accepted.contains(&kind), "no node accepted such a request")
            }
            FaultKind::Lag => {
                (self.accepted.contains(&kind), "no server applied an entry or saved a snapshot at such a time")
            }
            FaultKind::Stall | FaultKind::Lie if !self.has_synced => (false, NO_SYNC),
            FaultKind::Stall => (self.met.is_none_or(|met| met.has_stalled), NO_SYNC_THEN),
            FaultKind::Lie => (self.has_lied, NO_SYNC_THEN),
            FaultKind::SyncFails => (has_calls, NO_SYNC_THEN),
            FaultKind::ReadFails => (has_calls, "no server read enough of its files after such a time"),
            FaultKind::OpenFails => (has_calls, "no server opened enough files after such a time"),
            FaultKind::Sites => (has_calls, "no node reached an active fault point"),
            _ => (has_calls, "no node wrote to its disk at such a time"),
        };
        if has_met { None } else { Some(why) }
    }

    /// Returns the reason why no step with the verb of this one can have had an effect.
    pub(super) fn idle_act(&self, act: &Act) -> Option<(Absence, &'static str)> {
        let is_cut = matches!(act, Act::Cut(..) | Act::Partition(_) | Act::Isolate(..));
        let kind = match act {
            _ if is_cut && !self.has_blocked && self.cuts.is_empty() => return Some((Absence::Certain, UNDONE)),
            Act::Pause(_) if self.pauses.is_empty() => return Some((Absence::Certain, UNDONE)),
            Act::Disk(_, Damage::Slow(Span(1..))) if !self.has_synced => return Some((Absence::Missed, NO_SYNC)),
            _ if is_cut => FaultKind::Partition,
            Act::Stall(Syncs::Of(_)) => FaultKind::Stall,
            Act::Pull(_, Lever::Stall(_)) => FaultKind::Lag,
            Act::Pull(_, Lever::Snapshot | Lever::Compact) => FaultKind::Compact,
            Act::Disk(_, Damage::Lie(true)) => FaultKind::Lie,
            Act::Disk(_, Damage::Fill(true)) => FaultKind::Full,
            Act::Disk(_, Damage::FailWrite) => FaultKind::WriteFails,
            Act::Disk(_, Damage::Misdirect) => FaultKind::Misdirect,
            Act::FailCall(_, call, _) => FaultKind::of_call(*call),
            _ => return None,
        };
        Some((Absence::Missed, self.idle_kind(kind)?))
    }
}
