//! Recognises the *turning points* of a run: the events after which a node has another state or role.
//!
//! This file alone decides which events those are. Three descriptions of a run put them into their own words: the
//! [story](crate::timeline), the [markers](crate::view::marker) on its time axis, and the film.
//!
//! A turning point is a *cause*, an input such as a crash, or a *note*, in which a node reports a step of Raft. A
//! *turn* is a node's whole reaction to one input.

use crate::phrases::becomes;
use crate::situations::{Lifecycle, Stop};
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_event::{Event, Input, NodeId, Signal};
use raftbox_observe::Observed;
use raftbox_observe::nodes::{Node, State};
use std::fmt::Display;

/// A turning point of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TurningPoint<'a> {
    /// The node boots, for the first time or again.
    Boots {
        /// Whether it has booted before.
        again: bool,
    },
    /// The node goes down.
    Stops(Stop),
    /// The node pauses.
    Pauses,
    /// The node continues after a pause.
    Resumes,
    /// Its program gets a signal.
    Signal(Signal),
    /// The node starts an attempt to lead this term.
    Asks {
        /// The term.
        term: u64,
        /// Whether it only asks for pre-votes.
        is_pre_vote: bool,
    },
    /// The node has won its pre-vote, and continues the same attempt as a candidate.
    Stands {
        /// The term.
        term: u64,
    },
    /// The node is elected.
    Leads {
        /// The term.
        term: u64,
    },
    /// The leader becomes a follower or a learner. `leader` is 0 if it knows none.
    StepsDown {
        /// Its new role.
        role: Role,
        /// The term.
        term: u64,
        /// The leader that it knows.
        leader: NodeId,
    },
    /// A node that does not lead becomes a follower or a learner.
    Follows {
        /// The term.
        term: u64,
        /// The leader that it knows.
        leader: NodeId,
    },
    /// The node rejects a message of a peer, or its own leadership.
    Refuses {
        /// The sender.
        peer: NodeId,
        /// The reason.
        refusal: &'a Refusal,
    },
    /// The node deletes these entries from the end of its log.
    Drops {
        /// The first index.
        first: u64,
        /// The last index.
        last: u64,
    },
    /// The node installs the leader's snapshot, which ends with this entry.
    Installs {
        /// The index of the entry.
        index: u64,
        /// The term.
        term: u64,
    },
    /// The leader changes the members in this entry.
    Members {
        /// The index of the entry.
        index: u64,
        /// The new voters.
        voters: &'a [NodeId],
        /// The old voters of a joint configuration.
        outgoing: &'a [NodeId],
        /// The learners.
        learners: &'a [NodeId],
    },
}

impl TurningPoint<'_> {
    /// The point at which a node boots again.
    pub const RESTARTS: Self = Self::Boots { again: true };

    /// Returns its main clause. The story, the markers, the film and the accounts add only their details.
    #[must_use]
    pub fn clause(&self, who: impl Display) -> String {
        let words = match self {
            Self::Boots { again: false } => "starts",
            Self::Boots { again: true } => "restarts",
            Self::Stops(Stop::Crash) => "crashes",
            Self::Stops(Stop::CrashInTurn) => "crashes during a turn",
            Self::Stops(Stop::Halt) => "halts",
            Self::Stops(Stop::Trap) => "traps",
            Self::Pauses => "pauses",
            Self::Resumes => "resumes",
            Self::Signal(signal) => &format!("gets {}", signal.name()),
            Self::Leads { term } => &becomes(Role::Leader, *term),
            _ => "changes its state",
        };
        format!("{who} {words}")
    }
}

/// Returns the turning point of an event, and its node. `before` returns the state of a node before the event.
pub(crate) fn of<'a, 'n>(
    observed: &Observed<'a>,
    before: impl FnOnce(NodeId) -> Option<&'n Node>,
) -> Option<(NodeId, TurningPoint<'a>)> {
    let node = observed.event.node()?;
    let point = match observed.event {
        Event::Cause(cause) if let Input::Signal { signal, .. } = cause.input() => TurningPoint::Signal(signal),
        event if let Some(change) = Lifecycle::find(event) => from_lifecycle(change, before(node))?,
        Event::Cause(_) => return None,
        Event::Effect(_) => from_note(&observed.note?.body, before(node)?)?,
    };
    Some((node, point))
}

/// Returns `None` if the change cannot apply to the node's state, or if that state is needed and unknown.
fn from_lifecycle(change: Lifecycle, before: Option<&Node>) -> Option<TurningPoint<'static>> {
    Some(match change {
        Lifecycle::Boot => TurningPoint::Boots { again: before?.boots > 0 },
        // A node halts or traps by itself, so it must have been up.
        Lifecycle::Stop(stop @ (Stop::Halt | Stop::Trap)) => TurningPoint::Stops(stop),
        Lifecycle::Stop(stop) if matches!(before?.state, State::Up | State::Paused) => TurningPoint::Stops(stop),
        Lifecycle::Pause if before?.state == State::Up => TurningPoint::Pauses,
        Lifecycle::Resume if before?.state == State::Paused => TurningPoint::Resumes,
        _ => return None,
    })
}

fn from_note<'a>(body: &'a Body, before: &Node) -> Option<TurningPoint<'a>> {
    let leads = before.role == Some(Role::Leader);
    Some(match *body {
        Body::Role { role, term, leader } => match role {
            Role::Candidate if before.role == Some(Role::PreCandidate) => TurningPoint::Stands { term },
            Role::Candidate => TurningPoint::Asks { term, is_pre_vote: false },
            Role::PreCandidate => TurningPoint::Asks { term: term.saturating_add(1), is_pre_vote: true },
            // A leader that changes the members notes its role again.
            Role::Leader if leads => return None,
            Role::Leader => TurningPoint::Leads { term },
            Role::Follower | Role::Learner if leads => TurningPoint::StepsDown { role, term, leader },
            Role::Follower | Role::Learner => TurningPoint::Follows { term, leader },
        },
        Body::Refused { peer, ref refusal } => TurningPoint::Refuses { peer, refusal },
        Body::Truncate { from } if from <= before.log.last() => {
            TurningPoint::Drops { first: from.max(1), last: before.log.last() }
        }
        Body::Install { index, term, .. } => TurningPoint::Installs { index, term },
        // Other nodes note a configuration too, for example when they boot.
        Body::Config { index, ref voters, ref outgoing, ref learners } if leads && index > 0 => {
            TurningPoint::Members { index, voters, outgoing, learners }
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_is_a_turning_point_only_where_it_changes_something() {
        let point = |was, role| {
            let before = Node { role: Some(was), ..Node::default() };
            let note = Body::Role { role, term: 4, leader: 0 };
            from_note(&note, &before).map(|point| format!("{point:?}"))
        };
        assert_eq!(point(Role::Follower, Role::PreCandidate).unwrap(), "Asks { term: 5, is_pre_vote: true }");
        assert_eq!(point(Role::PreCandidate, Role::Candidate).unwrap(), "Stands { term: 4 }");
        assert_eq!(point(Role::Candidate, Role::Leader).unwrap(), "Leads { term: 4 }");
        assert_eq!(point(Role::Leader, Role::Leader), None);
    }

    #[test]
    fn a_node_that_is_down_does_not_crash() {
        let crash = |state| from_lifecycle(Lifecycle::Stop(Stop::Crash), Some(&Node { state, ..Node::default() }));
        assert_eq!((crash(State::Paused), crash(State::Halted)), (Some(TurningPoint::Stops(Stop::Crash)), None));
    }
}
