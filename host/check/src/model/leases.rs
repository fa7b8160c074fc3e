//! Leases, and the clocks on which they rely.
//!
//! A lease is safe only while clocks agree: nobody may be elected before it ends by the clock of its holder. If a clock
//! jumps, or if two clocks differ in speed by more than leases allow for, even correct nodes can break a lease. So
//! `lease-safety` and `read-safety` ask [`Leases::excusing_clock_fault`] before they report a violation.

use super::{Node, Transition};
use raftbox_event::sorted::Map;
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};

/// The difference in the speed of clocks that leases allow for, unless a scenario sets it: 1 %.
const DEFAULT_DRIFT_PPM: u32 = 10_000;

/// The lease of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lease {
    /// Its end, by the node's own clock.
    pub(crate) until: u64,
    /// The term of the node when it noted the lease.
    pub(crate) term: u64,
    noted_at: Micros,
}

#[derive(Clone, Copy, Debug)]
struct ClockJump {
    at: Micros,
    node: NodeId,
    /// Negative if the clock was set back.
    micros: i64,
}

/// A period in which the speeds of two clocks differ by more than leases allow for.
#[derive(Clone, Copy, Debug)]
struct ExcessDrift {
    slow: NodeId,
    fast: NodeId,
    since: Micros,
    /// The end of the period; `None` while it lasts.
    until: Option<Micros>,
}

/// The leases, and the last faults of clocks.
#[derive(Clone, Debug)]
pub(crate) struct Leases {
    /// The largest difference in speed that leases allow for, in parts per million.
    pub(crate) allowed_drift_ppm: u32,
    /// The last lease of each running node. It can have expired.
    pub(crate) by_node: Map<NodeId, Lease>,
    /// The longest time that any lease had left when it was noted.
    longest_lease: u64,
    /// The speed of each clock, from S1 on, in parts per million above real time.
    speeds: Vec<i32>,
    last_jump: Option<ClockJump>,
    last_drift: Option<ExcessDrift>,
}

impl Leases {
    pub(super) fn new(node_count: NodeId) -> Self {
        Self {
            allowed_drift_ppm: DEFAULT_DRIFT_PPM,
            by_node: Map::default(),
            longest_lease: 0,
            speeds: vec![0; node_count as usize],
            last_jump: None,
            last_drift: None,
        }
    }

    /// Starts or ends the lease of a node, if its transition does that.
    #[inline]
    pub(super) fn observe(&mut self, at: Micros, id: NodeId, node: &Node, transition: &Transition) {
        match *transition {
            Transition::Booted | Transition::Down | Transition::Trapped | Transition::Lease { until: 0 } => {
                _ = self.by_node.remove(&id);
            }
            Transition::Lease { until } => {
                let remaining = until.saturating_sub(node.clock.local(at));
                self.longest_lease = self.longest_lease.max(remaining);
                self.by_node.insert(id, Lease { until, term: node.term, noted_at: at });
            }
            _ => {}
        }
    }

    /// Records that the clock of a node jumps by some microseconds, and then runs `ppm` faster than real time.
    pub(super) fn on_clock_change(&mut self, at: Micros, node: NodeId, jump: i64, ppm: i32) {
        if jump != 0 {
            self.last_jump = Some(ClockJump { at, node, micros: jump });
        }
        if let Some(speed) = self.speeds.get_mut(node as usize - 1) {
            *speed = ppm;
        }

        // The slowest and the fastest clock decide whether a period of excess drift begins, goes on or ends.
        let Some((lowest_speed, slow)) = self.speeds.iter().zip(1..).min() else { return };
        let Some((highest_speed, fast)) = self.speeds.iter().zip(1..).max() else { return };
        let ongoing = self.last_drift.filter(|drift| drift.until.is_none());
        if highest_speed.abs_diff(*lowest_speed) > self.allowed_drift_ppm {
            let since = ongoing.map_or(at, |drift| drift.since);
            self.last_drift = Some(ExcessDrift { slow, fast, since, until: None });
        } else if let Some(drift) = ongoing {
            self.last_drift = Some(ExcessDrift { until: Some(at), ..drift });
        }
    }

    /// Describes the clock fault that excuses a broken lease of this node; `None` if the clocks agreed throughout.
    pub(crate) fn excusing_clock_fault(&self, holder: NodeId) -> Option<String> {
        // A lease begins before its note, but not earlier than the longest lease would.
        let earliest_start = self.by_node.get(&holder)?.noted_at.saturating_sub(self.longest_lease);

        if let Some(ClockJump { at, node, micros }) = self.last_jump
            && at >= earliest_start
        {
            let distance = seconds(micros.unsigned_abs());
            let direction = if micros > 0 { "ahead" } else { "back" };
            return Some(format!("S{node}'s clock was set {direction} by {distance} at {}", seconds(at)));
        }

        let ExcessDrift { slow, fast, since, until } = self.last_drift?;
        if until.is_some_and(|until| until < earliest_start) {
            return None;
        }
        Some(format!("since {} S{fast}'s clock ran faster than S{slow}'s, beyond `lease_drift`", seconds(since)))
    }
}
