//! Faults within a turn: crashes after an effect, failed writes, and the fault points of a node.
//!
//! A *turn* is one call into a node, and its *effects* are the messages, writes, syncs and alarms in that call. The
//! scheduler acts only between turns, so it cannot crash a node between two of its messages. Instead it leaves an
//! [`Injection`] with the [`Injector`], and the turn asks the injector at each opportunity:
//!
//! | opportunity | method | possible [`Decision`] |
//! |---|---|---|
//! | after an effect | [`crashes`](Injector::crashes) | the node crashes |
//! | before a write or a truncation | [`operation`](Injector::operation) | it fails, or lands at a wrong offset |
//! | at a fault point | [`chance`](Injector::chance) | the point fires |
//!
//! A *fault point* is a numbered line in a node's code, at which the node asks whether it should take a rare path.
//!
//! The turn records each decision as an event, with its position in the run. A replay has no scheduler and no
//! injections. Its injector has the [recorded](Injector::recorded) decisions, and repeats each one at its position.
//!
//! The word "site" has two meanings in exported names. The type [`Site`] is such a position. In [`Sites`],
//! `Concern::Site` and the field `site` of `Decision::Chance`, it means a fault point.

use raftbox_abi::boundary::status;
use raftbox_event::crash_point::CrashPoint;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::sorted::{Map, Set};
use raftbox_event::units::Ratio;
use raftbox_event::{Decision, Effect, NodeId};

/// The position of a decision in a run: the node, its boot, the call in that boot, and the opportunity in that call.
///
/// Effects, visits to fault points and disk operations are counted separately. For an effect, `(2, 1, 40, 0)` means
/// the first effect in the 41st turn of S2's first boot.
pub type Site = (NodeId, u32, u64, u32);

/// A fault that the scheduler orders for later turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Injection {
    /// The node crashes right after this effect, in the first turn that reaches it.
    Crash(NodeId, CrashPoint),
    /// Cancels the crash.
    NoCrash(NodeId),
    /// Cancels all faults of the node's disk.
    Mend(NodeId),
    /// The node's next disk operation fails.
    FailWrite(NodeId),
    /// The node's next write lands this number of bytes later in its file.
    Misdirect(NodeId, u64),
    /// Sets whether the node's disk is full. Every write and truncate of a full disk fails.
    Full(NodeId, bool),
    /// Sets how often the fault points of all nodes fire.
    Sites(Sites),
}

/// Which fault points fire, and how often.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sites {
    /// The seed of their draws.
    pub seed: u64,
    /// The share of fault points that are active in a run. The others never fire.
    pub active: Ratio,
    /// The share of visits to an active fault point that fire.
    pub fires: Ratio,
}

impl Sites {
    /// Whether a fault point is active. The answer is the same for all nodes and all visits.
    fn is_active(&self, fault_point: u32) -> bool {
        Draw::new(self.seed, Concern::Site, [u64::from(fault_point), 0, 0]).happens(self.active)
    }

    /// Returns a mask with bit `n` set if fault point `n` is inactive.
    fn inactive_mask(&self) -> u64 {
        let mut mask = 0;
        for fault_point in 0..u64::BITS {
            if !self.is_active(fault_point) {
                mask |= 1 << fault_point;
            }
        }
        mask
    }
}

/// The kind of opportunity that the last number of a [`Site`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Opportunity {
    Effect,
    FaultPoint,
    DiskOperation,
}

impl Opportunity {
    fn of(decision: Decision) -> Self {
        match decision {
            Decision::Crash => Self::Effect,
            Decision::Chance { .. } => Self::FaultPoint,
            Decision::Failed { .. } | Decision::Misdirected { .. } => Self::DiskOperation,
        }
    }
}

/// Decides which faults happen within turns.
#[derive(Clone, Debug, Default)]
pub struct Injector {
    /// The nodes that will crash, each with the effect that it waits for.
    pending_crashes: Map<NodeId, CrashPoint>,
    /// The nodes whose next disk operation fails.
    pending_failures: Set<NodeId>,
    /// The nodes whose disks are full. Unlike the pending faults, this one lasts until it is cancelled.
    full_disks: Set<NodeId>,
    /// The nodes whose next write lands too far into its file, each with the distance in bytes.
    pending_misdirections: Map<NodeId, u64>,
    fault_points: Option<Sites>,
    /// A bit for each of the first 64 fault points that is inactive in this run. Visits to them need no draw.
    inactive_mask: u64,
    /// In a replay, the decisions of the original run.
    recorded: Map<(Opportunity, Site), Decision>,
}

impl Injector {
    /// Creates an injector that repeats the decisions of a recorded run.
    #[must_use]
    pub fn recorded(decisions: impl IntoIterator<Item = (Site, Decision)>) -> Self {
        let recorded = decisions.into_iter().map(|(site, decision)| ((Opportunity::of(decision), site), decision));
        Self { recorded: recorded.collect(), ..Self::default() }
    }

    /// Accepts an injection for later turns.
    pub fn order(&mut self, injection: Injection) {
        match injection {
            Injection::Crash(node, point) => {
                self.pending_crashes.insert(node, point);
            }
            Injection::NoCrash(node) => {
                self.pending_crashes.remove(&node);
            }
            Injection::Mend(node) => {
                self.pending_misdirections.remove(&node);
                self.pending_failures.remove(&node);
                self.full_disks.remove(&node);
            }
            Injection::FailWrite(node) => {
                self.pending_failures.insert(node);
            }
            Injection::Misdirect(node, distance) => {
                self.pending_misdirections.insert(node, distance);
            }
            Injection::Full(node, true) => {
                self.full_disks.insert(node);
            }
            Injection::Full(node, false) => {
                self.full_disks.remove(&node);
            }
            Injection::Sites(fault_points) => {
                self.fault_points = Some(fault_points);
                self.inactive_mask = fault_points.inactive_mask();
            }
        }
    }

    /// Whether effects need no decision. This is the fast path of most turns.
    #[must_use]
    #[inline]
    pub fn is_idle(&self) -> bool {
        self.pending_crashes.is_empty() && self.recorded.is_empty()
    }

    /// Whether the node crashes after this effect. A pending crash happens only once.
    pub fn crashes(&mut self, site: Site, effect: &Effect<'_>) -> bool {
        let (.., effect_number) = site;
        self.decide_crash(site, Some(effect_number), effect)
    }

    /// Like [`crashes`](Self::crashes), but `CrashPoint::Nth` is compared with `nth` instead of the number in `site`.
    ///
    /// A turn leaves printed lines out of `nth`, so that a new log line does not move a crash. For a printed line
    /// itself, `nth` is `None`, and only a recorded crash can follow it.
    pub(super) fn decide_crash(&mut self, site: Site, nth: Option<u32>, effect: &Effect<'_>) -> bool {
        if self.recorded.contains_key(&(Opportunity::Effect, site)) {
            return true;
        }

        let (node, ..) = site;
        if let Some(crash_point) = self.pending_crashes.get(&node)
            && let Some(nth) = nth
            && crash_point.is(nth, effect)
        {
            self.pending_crashes.remove(&node);
            return true;
        }
        false
    }

    /// Whether a fault point fires at this visit.
    #[inline]
    pub fn chance(&mut self, site: Site, fault_point: u32) -> bool {
        if self.recorded.get(&(Opportunity::FaultPoint, site)) == Some(&Decision::Chance { site: fault_point }) {
            return true;
        }

        let Some(config) = &self.fault_points else { return false };
        let is_known_inactive = self.inactive_mask.unbounded_shr(fault_point) & 1 == 1;
        if is_known_inactive {
            return false;
        }

        // The draw depends only on the visit's position and its fault point, which are packed into a key of three
        // numbers.
        let (node, boot, call, visit) = site;
        let key = [u64::from(node) << 32 | u64::from(boot), call, u64::from(fault_point) << 32 | u64::from(visit)];

        // A point beyond the mask can still be inactive. Few visits fire, so it is cheaper to ask that last.
        Draw::new(config.seed, Concern::Site, key).happens(config.fires) && config.is_active(fault_point)
    }

    /// Whether a disk operation would find its disk full. It uses up no pending fault.
    pub(super) fn is_full(&self, site: Site) -> bool {
        let (node, ..) = site;
        self.full_disks.contains(&node)
            || self.recorded.get(&(Opportunity::DiskOperation, site))
                == Some(&Decision::Failed { status: status::FULL })
    }

    /// Decides the fault of a disk operation, if any. `write_offset` is `None` for an operation that is not a write.
    #[inline]
    pub fn operation(&mut self, site: Site, write_offset: Option<u64>) -> Option<Decision> {
        if let Some(decision) = self.recorded.get(&(Opportunity::DiskOperation, site)) {
            return Some(*decision);
        }

        // An operation has at most one fault. The others stay pending.
        let (node, ..) = site;
        if self.full_disks.contains(&node) {
            return Some(Decision::Failed { status: status::FULL });
        }
        if self.pending_failures.remove(&node) {
            return Some(Decision::Failed { status: status::IO });
        }
        if let Some(offset) = write_offset
            && let Some(distance) = self.pending_misdirections.remove(&node)
        {
            return Some(Decision::Misdirected { to: offset.saturating_add(distance) });
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::{Endpoint, MessageName};

    const ALARM: Effect<'_> = Effect::WakeAt { node: 2, alarm: 0, at: 0 };

    #[test]
    fn an_armed_crash_fires_once_and_only_at_its_effect() {
        let mut injector = Injector::default();
        injector.order(Injection::Crash(2, CrashPoint::Nth(1)));
        assert!(!injector.crashes((1, 1, 0, 1), &ALARM), "another node");
        assert!(!injector.crashes((2, 1, 0, 0), &ALARM), "too early in the turn");
        assert!(injector.crashes((2, 1, 1, 1), &ALARM));
        assert!(!injector.crashes((2, 1, 2, 1), &ALARM), "once");
        assert!(injector.is_idle());
    }

    #[test]
    fn a_crash_point_matches_its_effect() {
        let sent = |to| {
            let message = MessageName { from: Endpoint::Node(1), to, n: 0 };
            Effect::Sent { message, operation: 0, bytes: b"" }
        };
        let effects = [
            sent(Endpoint::Node(2)),
            sent(Endpoint::Node(3)),
            sent(Endpoint::Client(2)),
            Effect::Write { node: 1, file: 0, offset: 0, len: 1, hash: 0 },
            Effect::Truncate { node: 1, file: 0, len: 0 },
            Effect::Sync { node: 1, sync: 0, ticket: 0 },
            ALARM,
        ];
        // Returns the indexes of the effects above that match a crash point.
        let which = |point: CrashPoint| {
            let is = |(n, effect): &(u32, &Effect<'_>)| point.is(*n, effect);
            (0..).zip(&effects).filter(is).map(|(n, _)| n).collect::<Vec<_>>()
        };
        assert_eq!(which(CrashPoint::Nth(4)), [4]);
        assert_eq!(which(CrashPoint::Send(None)), [0, 1]);
        assert_eq!(which(CrashPoint::Send(Some(3))), [1]);
        assert_eq!((which(CrashPoint::Reply(None)), which(CrashPoint::Reply(Some(1)))), (vec![2], vec![]));
        let others = [CrashPoint::Write, CrashPoint::Truncate, CrashPoint::Sync, CrashPoint::Alarm];
        assert_eq!(others.map(which), [[3], [4], [5], [6]]);
    }

    #[test]
    fn recorded_decisions_replay_by_site_and_kind() {
        let failed = Decision::Failed { status: -1 };
        let site = (1, 2, 0, 0);
        let mut injector =
            Injector::recorded([((1, 1, 5, 0), Decision::Crash), (site, Decision::Chance { site: 9 }), (site, failed)]);
        assert!(!injector.crashes((1, 1, 4, 0), &ALARM));
        assert!(injector.crashes((1, 1, 5, 0), &ALARM));
        assert!(injector.chance(site, 9));
        assert!(!injector.chance(site, 8) && !injector.crashes(site, &ALARM));
        assert_eq!(injector.operation(site, None), Some(failed));
        assert_eq!(injector.operation((1, 2, 0, 1), None), None);
    }

    #[test]
    fn a_disk_fails_once_or_for_as_long_as_it_is_full() {
        let mut injector = Injector::default();
        injector.order(Injection::FailWrite(1));
        assert_eq!(injector.operation((1, 1, 0, 0), None), Some(Decision::Failed { status: status::IO }));
        assert_eq!(injector.operation((1, 1, 0, 1), Some(0)), None);
        injector.order(Injection::Full(1, true));
        let full = Some(Decision::Failed { status: status::FULL });
        assert_eq!([injector.operation((1, 1, 1, 0), None), injector.operation((1, 1, 2, 0), Some(7))], [full, full]);
        injector.order(Injection::Full(1, false));
        injector.order(Injection::Misdirect(1, 512));
        assert_eq!(injector.operation((1, 1, 3, 0), None), None, "no write");
        assert_eq!(injector.operation((1, 1, 3, 1), Some(7)), Some(Decision::Misdirected { to: 519 }));
    }

    #[test]
    fn some_sites_are_active_in_a_run_and_fire_now_and_then() {
        let half = Ratio { times: 1, of: 2 };
        // Counts how often a fault point fires in 200 visits. About half of the 40 points should be active, and an
        // active one should fire about 100 times.
        let fires = |seed, name| {
            let mut injector = Injector::default();
            injector.order(Injection::Sites(Sites { seed, active: half, fires: half }));
            (0..200).filter(|n| injector.chance((1, 1, *n, 0), name)).count()
        };
        let counts: Vec<usize> = (0..40).map(|name| fires(1, name)).collect();
        assert!((10..30).contains(&counts.iter().filter(|count| **count > 0).count()), "{counts:?}");
        assert!(counts.iter().all(|count| *count == 0 || (60..140).contains(count)), "{counts:?}");
        assert_ne!(counts, (0..40).map(|name| fires(2, name)).collect::<Vec<_>>());
    }
}
