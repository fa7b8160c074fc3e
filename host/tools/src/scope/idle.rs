//! Finds the faults that began and changed nothing, because they hit no message, no write and no sync.
//!
//! Such a fault is *idle*. For example, a cut link tests nothing if no message uses it during the cut. After a run,
//! `faults` asks about each kind of random fault, and `steps` about each step of the scenario. The answer is the reason
//! that the user reads in the warning. It comes from the [`Counter`], which has observed all events of the run.

use super::Absence;
use super::counter::{Counter, Happening};
use raftbox_event::units::Span;
use raftbox_event::{Lever, Resolution};
use raftbox_scenario::step::{Act, Damage, Syncs};
use raftbox_scenario::{FaultKind, FaultTrait};

const NO_SYNC: &str = "no node ever synced its disk";
const NO_SYNC_THEN: &str = "no node synced its disk at such a time";
const NO_MESSAGE: &str = "no message used such a link at that time";
const ENDED_AT_ONCE: &str = "it ended at the time at which it began";

impl Counter {
    /// Returns the number of calls that a kind of fault has hit, if it waits for a call of a node, such as a sync.
    /// Other kinds have an effect as soon as they begin.
    pub(super) fn calls_hit(&self, kind: FaultKind) -> Option<u64> {
        if let Some(count) = self.performed_levers.get(&kind) {
            return Some(*count);
        }
        Some(self.get(match kind {
            FaultKind::SyncFails => Happening::FailedSync,
            FaultKind::WriteFails => Happening::FailedWrite,
            FaultKind::ReadFails => Happening::FailedRead,
            FaultKind::OpenFails => Happening::FailedOpen,
            FaultKind::LookupFails => Happening::FailedLookup,
            FaultKind::Full => Happening::FullDisk,
            FaultKind::Misdirect => Happening::MisdirectedWrite,
            FaultKind::Sites => Happening::FaultPoint,
            _ => return None,
        }))
    }

    /// Names the usual effect of a kind of fault, if the run has had it from any cause, such as a step.
    pub(super) fn visible_effect(&self, kind: FaultKind) -> Option<&'static str> {
        let has = |happening| self.get(happening) > 0;
        let is_requested = self.requested.contains(&kind);
        let (has_happened, effect) = match kind {
            FaultKind::Crash => (has(Happening::Crash) || has(Happening::CrashInTurn), "crashes"),
            FaultKind::Pause => (has(Happening::Pause), "pauses"),
            FaultKind::Partition => (has(Happening::Cut), "cut links"),
            FaultKind::Rot => (has(Happening::Rot), "corrupted bytes"),
            FaultKind::Wipe => (has(Happening::Wipe), "wiped disks"),
            FaultKind::Swap => (has(Happening::Swap), "swapped disks"),
            FaultKind::Lie => (has(Happening::LyingDisk), "lying disks"),
            FaultKind::Kill => (is_requested, "kills"),
            FaultKind::Terminate => (is_requested, "shutdowns"),
            FaultKind::Clock => (is_requested, "jumps of clocks"),
            FaultKind::Transfer | FaultKind::Members | FaultKind::Compact => {
                (self.accepted.contains(&kind), "such requests")
            }
            _ => return None,
        };
        has_happened.then_some(effect)
    }

    /// Returns the reason why no fault of a kind can have had an effect.
    pub(super) fn idle_kind(&self, kind: FaultKind) -> Option<&'static str> {
        let has_hit_calls = self.calls_hit(kind) != Some(0);
        let is_accepted = self.accepted.contains(&kind);

        // Only the scheduler knows whether a fault has held or slowed a message, or stalled a sync. Without its record,
        // assume that it has.
        let has_held = self.fault_hits.is_none_or(|hits| hits.has_held);
        let has_slowed = self.fault_hits.is_none_or(|hits| hits.has_slowed);
        let has_stalled = self.fault_hits.is_none_or(|hits| hits.has_stalled);

        let (has_effect, reason_if_idle) = match kind {
            _ if kind.has_trait(FaultTrait::Cut) && !self.has_traffic => {
                (self.has_blocked, "no message used a link while it was cut, and the servers never talk to each other")
            }
            _ if kind.has_trait(FaultTrait::Cut) => (self.has_blocked, "no message used a link while it was cut"),
            _ if kind.has_trait(FaultTrait::Delay) && !self.has_traffic => {
                (false, "no server sent a message to another one")
            }
            FaultKind::Jam => (has_held, NO_MESSAGE),
            _ if kind.has_trait(FaultTrait::Delay) => (has_slowed, NO_MESSAGE),

            FaultKind::Transfer | FaultKind::Members | FaultKind::Compact => {
                (is_accepted, "no node accepted such a request")
            }
            FaultKind::Lag => (is_accepted, "no server applied an entry or saved a snapshot at such a time"),

            FaultKind::Stall | FaultKind::Lie if !self.has_synced => (false, NO_SYNC),
            FaultKind::Stall => (has_stalled, NO_SYNC_THEN),
            FaultKind::Lie => (self.has_lied, NO_SYNC_THEN),
            FaultKind::SyncFails => (has_hit_calls, NO_SYNC_THEN),
            FaultKind::ReadFails => (has_hit_calls, "no server read enough of its files after such a time"),
            FaultKind::OpenFails => (has_hit_calls, "no server opened enough files after such a time"),
            FaultKind::LookupFails => (has_hit_calls, "no other server looked up that name at such a time"),
            FaultKind::Sites => (has_hit_calls, "no node reached an active fault point"),
            _ => (has_hit_calls, "no node wrote to its disk at such a time"),
        };
        if has_effect { None } else { Some(reason_if_idle) }
    }

    /// Returns the reason why no step of this kind, such as `pause`, can have had an effect. The absence is `Missed` if
    /// bad luck can explain that, and otherwise `Certain`.
    pub(super) fn idle_act(&self, act: &Act) -> Option<(Absence, &'static str)> {
        let is_cut = matches!(act, Act::Cut(..) | Act::Partition(_) | Act::Isolate(..));
        let kind = match act {
            _ if is_cut && !self.has_blocked && self.cuts.is_empty() => return Some((Absence::Certain, ENDED_AT_ONCE)),
            Act::Pause(_) if self.pauses.is_empty() => return Some((Absence::Certain, ENDED_AT_ONCE)),
            Act::Disk(_, Damage::Slow(Span(1..))) if !self.has_synced => return Some((Absence::Missed, NO_SYNC)),

            // The other steps are idle for the same reasons as the random fault of their kind.
            _ if is_cut => FaultKind::Partition,
            Act::Stall(Syncs::Of(_)) => FaultKind::Stall,
            Act::Pull(_, Lever::Stall(_)) => FaultKind::Lag,
            Act::Pull(_, Lever::Snapshot | Lever::Compact) => FaultKind::Compact,
            Act::Disk(_, Damage::Lie(true)) => FaultKind::Lie,
            Act::Disk(_, Damage::Fill(true)) => FaultKind::Full,
            Act::Disk(_, Damage::FailWrite) => FaultKind::WriteFails,
            Act::Disk(_, Damage::Misdirect) => FaultKind::Misdirect,
            Act::FailCall(_, call, _) => FaultKind::of_call(*call),
            Act::Resolve(_, Resolution::NotFound | Resolution::Timeout) => FaultKind::LookupFails,
            _ => return None,
        };
        Some((Absence::Missed, self.idle_kind(kind)?))
    }
}
