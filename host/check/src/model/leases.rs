//! Leases, and the clocks on which they rely.
//!
//! A lease is safe only while clocks agree: nobody may be elected before it ends by the clock of its holder. If a clock jumps, or if
//! two clocks differ in speed by more than leases allow for, even correct nodes can break a lease.

use super::Transition;
use raftbox_event::sorted::Map;
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};

/// The lease of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lease {
    /// Its end, by the node's own clock.
    pub(crate) until: u64,
    /// The term of the node when it noted the lease.
    pub(crate) term: u64,
    noted: Micros,
}

/// Clocks with different speeds.
#[derive(Clone, Copy, Debug)]
struct Apart {
    slow: NodeId,
    fast: NodeId,
    since: Micros,
    /// The end of the difference; `None` if it lasts.
    until: Option<Micros>,
}

/// The leases, and the last faults of clocks.
#[derive(Clone, Debug)]
pub(crate) struct Leases {
    /// The largest difference in speed that leases allow for, in parts per million.
    pub(crate) drift: u32,
    pub(crate) by_node: Map<NodeId, Lease>,
    /// The longest time that any lease had left when it was noted.
    longest: u64,
    /// The speed of each clock, from S1 on, in parts per million above real time.
    speeds: Vec<i32>,
    /// The last jump: its time, its node and the distance.
    jump: Option<(Micros, NodeId, i64)>,
    apart: Option<Apart>,
}

impl Leases {
    pub(super) fn new(nodes: NodeId) -> Self {
        Self {
            drift: 10_000,
            by_node: Map::default(),
            longest: 0,
            speeds: vec![0; nodes as usize],
            jump: None,
            apart: None,
        }
    }

    /// Takes a change of the model into account. `state` returns the term of the node, and the time on its clock.
    #[inline]
    pub(super) fn observe(
        &mut self,
        at: Micros,
        node: NodeId,
        transition: &Transition,
        state: impl Fn() -> (u64, u64),
    ) {
        match *transition {
            Transition::Booted | Transition::Down | Transition::Trapped | Transition::Lease { until: 0 } => {
                _ = self.by_node.remove(&node);
            }
            Transition::Lease { until } => {
                let (term, local) = state();
                self.longest = self.longest.max(until.saturating_sub(local));
                self.by_node.insert(node, Lease { until, term, noted: at });
            }
            _ => {}
        }
    }

    /// The clock of a node is set.
    pub(super) fn clock(&mut self, at: Micros, node: NodeId, jump: i64, ppm: i32) {
        if jump != 0 {
            self.jump = Some((at, node, jump));
        }
        if let Some(speed) = self.speeds.get_mut(node as usize - 1) {
            *speed = ppm;
        }
        let speeds = || self.speeds.iter().zip(1..);
        let (Some((low, slow)), Some((high, fast))) = (speeds().min(), speeds().max()) else { return };
        let lasts = self.apart.filter(|apart| apart.until.is_none());
        if high.abs_diff(*low) > self.drift {
            self.apart = Some(Apart { slow, fast, since: lasts.map_or(at, |apart| apart.since), until: None });
        } else if let Some(apart) = lasts {
            self.apart = Some(Apart { until: Some(at), ..apart });
        }
    }

    /// Describes the clock fault that excuses a broken lease of this node; `None` if the clocks agreed during the whole lease.
    pub(crate) fn doubt(&self, holder: NodeId) -> Option<String> {
        // A lease begins before its note, but not earlier than the longest lease would.
        let begins = self.by_node.get(&holder)?.noted.saturating_sub(self.longest);
        if let Some((at, node, jump)) = self.jump.filter(|(at, ..)| *at >= begins) {
            let (by, direction) = (seconds(jump.unsigned_abs()), if jump > 0 { "ahead" } else { "back" });
            return Some(format!("S{node}'s clock was set {direction} by {by} at {}", seconds(at)));
        }
        let apart = self.apart.filter(|apart| apart.until.is_none_or(|until| until >= begins))?;
        let Apart { slow, fast, since, .. } = apart;
        Some(format!("since {} S{fast}'s clock ran faster than S{slow}'s, beyond `lease_drift`", seconds(since)))
    }
}
