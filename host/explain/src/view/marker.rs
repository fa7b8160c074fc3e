//! Collects the markers on a run's time axis: elections, commits, faults, repairs, violations and failed requests.
//!
//! The browser jumps from one marker of a kind to the next. A marker's name in the published API is [`Tick`], although
//! it has nothing to do with a timer.
//!
//! Each event is a *cause*, an input such as a fault, or an *effect* of a node. A *turning point* is a change of a
//! node's state, such as a crash or an election, which the caller has already recognised in the event.

use super::{EventRef, Seen, View, in_order};
use crate::phrases::{clock, commits};
use crate::turning_point::TurningPoint;
use raftbox_abi::client::{Attempt, Reply};
use raftbox_abi::note::Body;
use raftbox_check::{Breach, Ruling};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Endpoint, Event, NodeId};

/// The kind of a marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A node is elected leader.
    Election,
    /// The commit index of the cluster increases.
    Commit,
    /// A node, a link, a disk or a clock breaks.
    Fault,
    /// It works again.
    Repair,
    /// A property is violated.
    Violation,
    /// An operation of a client is rejected, or the client gives up.
    Client,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Self; 6] = [Self::Election, Self::Commit, Self::Fault, Self::Repair, Self::Violation, Self::Client];

    /// The word for it.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Election => "election",
            Self::Commit => "commit",
            Self::Fault => "fault",
            Self::Repair => "repair",
            Self::Violation => "violation",
            Self::Client => "client",
        }
    }
}

/// A marker: an important event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tick {
    /// Which event.
    pub moment: EventRef,
    /// A short text.
    pub text: Box<str>,
}

/// The markers of a run, by kind, each in order.
#[derive(Clone, Debug, Default)]
pub struct Ticks {
    kinds: Map<Kind, Vec<Tick>>,
    violations: Vec<Breach>,
    /// The time of the last link change, and whether it healed the link. Links that change together have one marker.
    last_link_change: Option<(u64, bool)>,
}

impl Ticks {
    /// All of a kind.
    #[must_use]
    pub fn of(&self, kind: Kind) -> &[Tick] {
        self.kinds.get(&kind).map_or(&[], Vec::as_slice)
    }

    /// The first of a kind after an event.
    #[must_use]
    pub fn next(&self, kind: Kind, event: u64) -> Option<&Tick> {
        let markers = self.of(kind);
        markers.get(markers.partition_point(|marker| marker.moment.event <= event))
    }

    /// The last of a kind before an event.
    #[must_use]
    pub fn previous(&self, kind: Kind, event: u64) -> Option<&Tick> {
        let markers = self.of(kind);
        markers.get(markers.partition_point(|marker| marker.moment.event < event).checked_sub(1)?)
    }

    /// The violations, in order.
    pub fn violations(&self) -> &[Breach] {
        &self.violations
    }

    fn add(&mut self, kind: Kind, moment: EventRef, text: impl Into<Box<str>>) {
        self.kinds.or_default(kind).push(Tick { moment, text: text.into() });
    }

    /// Replaces the markers of violations with those in the checkers' latest results.
    pub(super) fn judge(&mut self, rulings: &[Ruling]) {
        self.violations =
            in_order(rulings.iter().filter_map(Ruling::breach).cloned().collect(), |breach| breach.event.get());
        let marker = |breach: &Breach| Tick {
            moment: breach.moment(),
            text: format!("{} is violated: {breach}", breach.property).into(),
        };
        self.kinds.insert(Kind::Violation, self.violations.iter().map(marker).collect());
    }

    /// Takes the next event into account, with its turning point if it is one. `before` is the state before it.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, point: Option<&(NodeId, TurningPoint<'_>)>, before: &View) {
        let moment = seen.moment();
        if let Some((node, point)) = point {
            let kind = match point {
                TurningPoint::Boots { again: true } | TurningPoint::Resumes => Kind::Repair,
                TurningPoint::Stops(_) | TurningPoint::Pauses | TurningPoint::Signal(_) => Kind::Fault,
                TurningPoint::Leads { .. } => Kind::Election,
                _ => return,
            };
            return self.add(kind, moment, point.clause(Endpoint::of_node(*node)));
        }

        match (seen.observed.event, seen.body()) {
            // A cause is moot if the simulator has ignored it, such as the crash of a node that is down.
            (Event::Cause(cause), _) if seen.moot.is_none() => self.observe_cause(cause, moment),
            (Event::Effect(Effect::Received { client, operation, body }), _) => {
                if let Some(Reply::Refused(_) | Reply::SessionExpired) | None = Reply::decode(body) {
                    let Attempt { operation, .. } = Attempt::unpack(*operation);
                    self.add(Kind::Client, moment, format!("C{client}'s operation {operation} is rejected"));
                }
            }
            (Event::Effect(Effect::Note { node, .. }), Some(Body::Commit { index })) if *index > before.commit => {
                self.add(Kind::Commit, moment, format!("S{node} {}", commits(*index)));
            }
            _ => {}
        }
    }

    fn observe_cause(&mut self, cause: &Cause, moment: EventRef) {
        let name = |node: &NodeId| Endpoint::of_node(*node);
        let (kind, text) = match cause {
            // A decision is a fault that the simulator injects while a node handles an input.
            Cause::Decide { node, decision, .. } => (Kind::Fault, format!("{} {}", name(node), decision.words())),
            Cause::Disk { node, fault } => {
                let kind = if fault.mends() { Kind::Repair } else { Kind::Fault };
                (kind, format!("{}'s disk {}", name(node), fault.words()))
            }
            Cause::Deliver { message, alterations, .. } if !alterations.is_empty() => {
                (Kind::Fault, format!("{message} arrives altered"))
            }
            Cause::Synced { node, sync, status, .. } if *status != 0 => {
                (Kind::Fault, format!("{}'s sync {sync} fails", name(node)))
            }
            Cause::Clock { node, jump: 0, ppm: 0 } => (Kind::Repair, format!("{}'s clock runs normally", name(node))),
            Cause::Clock { node, jump, ppm } => (Kind::Fault, format!("{}'s clock {}", name(node), clock(*jump, *ppm))),
            Cause::ClientTimeout { client, operation, last: true, .. } => {
                (Kind::Client, format!("C{client} gives up operation {operation}"))
            }
            Cause::Link { up, .. } => {
                if self.last_link_change == Some((moment.at, *up)) {
                    return;
                }
                self.last_link_change = Some((moment.at, *up));
                if *up { (Kind::Repair, "links heal".into()) } else { (Kind::Fault, "links are cut".to_owned()) }
            }
            _ => return,
        };
        self.add(kind, moment, text);
    }
}
