//! Faults within a turn: crashes after an effect, failed writes, fault points of the guest.
//!
//! In a live run the injector gets [injections](Injection) from the scheduler. In a replay it has the decisions of the recorded run,
//! by name. Each decision is recorded as a cause.

use raftbox_abi::boundary::status;
use raftbox_event::crash_point::CrashPoint;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::sorted::{Map, Set};
use raftbox_event::units::Ratio;
use raftbox_event::{Decision, Effect, NodeId};

/// The names of release 0.1.0.
pub use self::{Injection as Order, Injector as Decider};
pub use raftbox_event::crash_point::CrashPoint as Moment;

/// Identifies a decision: node, boot, call in that boot, and the number of the effect, fault point visit or disk operation in that call.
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
    /// Fault sites of guests fire.
    Sites(Sites),
}

/// Which fault sites of guests fire, and how often.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sites {
    /// The seed of their draws.
    pub seed: u64,
    /// The share of sites that are active in a run.
    pub active: Ratio,
    /// The share of visits to an active site that fire.
    pub fires: Ratio,
}

impl Sites {
    fn is_active(&self, site: u32) -> bool {
        Draw::new(self.seed, Concern::Site, [u64::from(site), 0, 0]).happens(self.active)
    }
}

/// The kind of occurrence that the last number of a [`Site`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Occurrence {
    Effect,
    Visit,
    Operation,
}

/// Decides which faults happen within turns.
#[derive(Clone, Debug, Default)]
pub struct Injector {
    crashes: Map<NodeId, CrashPoint>,
    fails: Set<NodeId>,
    full: Set<NodeId>,
    misdirects: Map<NodeId, u64>,
    sites: Option<Sites>,
    /// A bit for each of the first 64 sites that is inactive in this run. Visits to them need no draw.
    inactive: u64,
    recorded: Map<(Occurrence, Site), Decision>,
}

impl Injector {
    /// Creates an injector that repeats the decisions of a recorded run.
    #[must_use]
    pub fn recorded(decisions: impl IntoIterator<Item = (Site, Decision)>) -> Self {
        let kind = |decision| match decision {
            Decision::Crash => Occurrence::Effect,
            Decision::Chance { .. } => Occurrence::Visit,
            Decision::Failed { .. } | Decision::Misdirected { .. } => Occurrence::Operation,
        };
        let recorded = decisions.into_iter().map(|(site, decision)| ((kind(decision), site), decision));
        Self { recorded: recorded.collect(), ..Self::default() }
    }

    /// Accepts an injection for later turns.
    pub fn order(&mut self, order: Injection) {
        match order {
            Injection::Crash(node, point) => drop(self.crashes.insert(node, point)),
            Injection::NoCrash(node) => drop(self.crashes.remove(&node)),
            Injection::Mend(node) => {
                self.misdirects.remove(&node);
                self.fails.remove(&node);
                self.full.remove(&node);
            }
            Injection::FailWrite(node) => drop(self.fails.insert(node)),
            Injection::Misdirect(node, by) => drop(self.misdirects.insert(node, by)),
            Injection::Full(node, true) => drop(self.full.insert(node)),
            Injection::Full(node, false) => drop(self.full.remove(&node)),
            Injection::Sites(sites) => {
                self.sites = Some(sites);
                self.inactive = (0..u64::BITS).map(|site| u64::from(!sites.is_active(site)) << site).sum();
            }
        }
    }

    /// Whether effects need no decision. This is the fast path of most turns.
    #[must_use]
    #[inline]
    pub fn is_idle(&self) -> bool {
        self.crashes.is_empty() && self.recorded.is_empty()
    }

    /// Whether the node crashes after this effect.
    pub fn crashes(&mut self, site: Site, effect: &Effect<'_>) -> bool {
        self.crashes_as(site, Some(site.3), effect)
    }

    /// Like `crashes`. `nth` is the effect's number for `CrashPoint::Nth`, or `None` if no crash point may match it.
    pub(super) fn crashes_as(&mut self, site: Site, nth: Option<u32>, effect: &Effect<'_>) -> bool {
        if self.recorded.contains_key(&(Occurrence::Effect, site)) {
            return true;
        }
        let crashes = self.crashes.get(&site.0).zip(nth).is_some_and(|(point, nth)| point.is(nth, effect));
        if crashes {
            self.crashes.remove(&site.0);
        }
        crashes
    }

    /// Whether the fault point `name` fires at this visit.
    #[inline]
    pub fn chance(&mut self, at: Site, name: u32) -> bool {
        if self.recorded.get(&(Occurrence::Visit, at)) == Some(&Decision::Chance { site: name }) {
            return true;
        }
        let is_inactive = self.inactive.unbounded_shr(name) & 1 == 1;
        let Some(sites) = self.sites.as_ref().filter(|_| !is_inactive) else { return false };
        let (node, boot, call, n) = at;
        let key = [u64::from(node) << 32 | u64::from(boot), call, u64::from(name) << 32 | u64::from(n)];
        // Few visits fire, so this is drawn first.
        Draw::new(sites.seed, Concern::Site, key).happens(sites.fires) && sites.is_active(name)
    }

    /// Whether a disk operation would find its disk full.
    pub(super) fn is_full(&self, site: Site) -> bool {
        self.full.contains(&site.0)
            || self.recorded.get(&(Occurrence::Operation, site)) == Some(&Decision::Failed { status: status::FULL })
    }

    /// Decides the fault of a disk operation, if any. `begins` is the offset of a write, and `None` for other operations.
    #[inline]
    pub fn operation(&mut self, site: Site, begins: Option<u64>) -> Option<Decision> {
        if let Some(decision) = self.recorded.get(&(Occurrence::Operation, site)) {
            return Some(*decision);
        }
        if self.full.contains(&site.0) {
            return Some(Decision::Failed { status: status::FULL });
        }
        if self.fails.remove(&site.0) {
            return Some(Decision::Failed { status: status::IO });
        }
        let begins = begins?;
        let by = self.misdirects.remove(&site.0)?;
        Some(Decision::Misdirected { to: begins.saturating_add(by) })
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
