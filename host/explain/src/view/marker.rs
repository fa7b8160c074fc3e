//! The markers of the timeline: elections, commits, faults, repairs, violations, and clients without an answer.

use super::{EventRef, Seen, View, in_order};
use crate::phrases::clock;
use raftbox_abi::client::{Attempt, Reply};
use raftbox_abi::note::{Body, Role};
use raftbox_check::Verdict;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Decision, Effect, Event};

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
    /// The time and the direction of the last link change. Links that change together have one marker.
    links: Option<(u64, bool)>,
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

    fn add(&mut self, kind: Kind, moment: EventRef, text: impl Into<Box<str>>) {
        self.kinds.or_default(kind).push(Tick { moment, text: text.into() });
    }

    /// Replaces the markers of violations with those of new verdicts.
    pub(super) fn judge(&mut self, verdicts: &[(&'static str, Verdict)]) {
        let violated = verdicts.iter().filter_map(|(property, verdict)| match verdict {
            Verdict::Violated { event, at, what } => {
                let text = format!("{property} is violated: {what}").into();
                Some(Tick { moment: EventRef { event: *event, at: *at }, text })
            }
            _ => None,
        });
        self.kinds.insert(Kind::Violation, in_order(violated.collect(), |marker| marker.moment.event));
    }

    /// Takes the next event into account; `before` is the state before it.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, before: &View) {
        let moment = seen.moment();
        match seen.observed.event {
            Event::Cause(cause) if seen.moot.is_none() => self.cause(cause, moment, before),
            Event::Cause(_) => {}
            Event::Effect(Effect::Halted { node, .. }) => {
                self.add(Kind::Fault, moment, format!("S{node} halts"));
            }
            Event::Effect(Effect::Trapped { node }) => self.add(Kind::Fault, moment, format!("S{node} traps")),
            Event::Effect(Effect::Received { client, operation, body }) => {
                if let Some(Reply::Refused(_) | Reply::SessionExpired) | None = Reply::decode(body) {
                    let Attempt { operation, .. } = Attempt::unpack(*operation);
                    self.add(Kind::Client, moment, format!("C{client}'s operation {operation} is rejected"));
                }
            }
            Event::Effect(Effect::Note { node, .. }) => match seen.observed.note.map(|note| &note.body) {
                // A leader that changes the members notes its role again.
                Some(Body::Role { role: Role::Leader, term, .. })
                    if before.node(*node).is_none_or(|node| node.noted.role != Some(Role::Leader)) =>
                {
                    self.add(Kind::Election, moment, format!("S{node} leads term {term}"));
                }
                Some(Body::Commit { index }) if *index > before.commit => {
                    let first = before.commit.saturating_add(1);
                    let text = if first == *index {
                        format!("entry {index} is committed")
                    } else {
                        format!("entries {first} to {index} are committed")
                    };
                    self.add(Kind::Commit, moment, text);
                }
                _ => {}
            },
            Event::Effect(_) => {}
        }
    }

    fn cause(&mut self, cause: &Cause, moment: EventRef, before: &View) {
        let (kind, text) = match cause {
            Cause::Boot { node, .. } if before.node(*node).is_some_and(|node| node.noted.boots > 0) => {
                (Kind::Repair, format!("S{node} restarts"))
            }
            Cause::Crash { node } => (Kind::Fault, format!("S{node} crashes")),
            Cause::Decide { node, decision: Decision::Crash, .. } => {
                (Kind::Fault, format!("S{node} crashes during a turn"))
            }
            Cause::Decide { node, decision, .. } => (Kind::Fault, format!("S{node} {}", decision.words())),
            Cause::Disk { node, fault } => {
                (if fault.mends() { Kind::Repair } else { Kind::Fault }, format!("S{node}'s disk {}", fault.words()))
            }
            Cause::Pause { node } => (Kind::Fault, format!("S{node} pauses")),
            Cause::Terminate { node } => (Kind::Fault, format!("S{node} gets SIGTERM")),
            Cause::Resume { node } => (Kind::Repair, format!("S{node} resumes")),
            Cause::Deliver { message, alterations, .. } if !alterations.is_empty() => {
                (Kind::Fault, format!("{message} arrives altered"))
            }
            Cause::Synced { node, sync, status, .. } if *status != 0 => {
                (Kind::Fault, format!("S{node}'s sync {sync} fails"))
            }
            Cause::Clock { node, jump: 0, ppm: 0 } => (Kind::Repair, format!("S{node}'s clock runs normally")),
            Cause::Clock { node, jump, ppm } => (Kind::Fault, format!("S{node}'s clock {}", clock(*jump, *ppm))),
            Cause::ClientTimeout { client, operation, last: true, .. } => {
                (Kind::Client, format!("C{client} gives up operation {operation}"))
            }
            Cause::Link { up, .. } => {
                if self.links.replace((moment.at, *up)) == Some((moment.at, *up)) {
                    return;
                }
                if *up { (Kind::Repair, "links heal".into()) } else { (Kind::Fault, "links are cut".to_owned()) }
            }
            _ => return,
        };
        self.add(kind, moment, text);
    }
}
