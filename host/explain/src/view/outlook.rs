//! Says whether a cluster can commit new writes, and if it cannot, why. The browser shows this below its picture.
//!
//! It applies the rules of Raft to a [`View`], the state after one event. For example, five voters with S4 and S5
//! crashed and S3 cut off give "New writes can't commit. No side has a majority."
//!
//! A `Tally` is a set of voters together with their configuration, so it can tell whether they are a majority.

use super::band::Fault;
use super::{Recording, View};
use crate::view::tally::Tally;
use raftbox_abi::note::Role;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_observe::nodes::State;

/// The fate of a new write under the rules of Raft, as long as nothing changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outlook {
    /// A leader reaches a majority that has no later term. The field is a leader of an earlier term, if one still runs.
    Commits(Option<NodeId>),
    /// That majority needs a slow disk or a slow link.
    Slow,
    /// A majority is connected, but has no leader.
    NoLeader,
    /// A majority runs, but no server reaches one.
    Split,
    /// No majority runs. The field is the count of the voters that do, such as `2 of 5`.
    TooFew(String),
}

/// The nodes that are up and not paused.
fn running(view: &View) -> NodeSet {
    view.nodes().filter(|(_, node)| node.noted.state == State::Up).map(|(id, _)| id).collect()
}

/// Whether a voter would reach a majority if these servers were gone.
#[must_use]
pub fn has_majority_without(view: &View, gone: NodeSet) -> bool {
    let voters = (running(view) & view.members().voting()) - gone;
    voters.iter().any(|id| view.members().is_quorum(Tally::reached(id, view).nodes - gone))
}

impl Outlook {
    /// Returns the outlook in a state, or `None` if the nodes are ordinary servers or report no roles.
    ///
    /// After a violation, even a committed write may be lost. So this then returns `None` in place of `Commits`.
    #[must_use]
    pub fn of(recording: &Recording, view: &View) -> Option<Self> {
        let event = view.after?.event;
        let running = running(view);
        let has_roles = running.is_empty() || view.nodes().any(|(_, node)| node.noted.role.is_some());
        if recording.tables().programs.is_some() || !has_roles {
            return None;
        }

        // Look for a leader that a majority would follow. A node with a later term rejects its appends.
        let leaders = || view.nodes().filter(|(id, node)| running.has(*id) && node.noted.role == Some(Role::Leader));
        for (id, leader) in leaders() {
            let term = leader.noted.term;
            let Tally { members, nodes: reached } = Tally::reached(id, view);
            let followers = reached.filter(|other| view.node(other).is_some_and(|node| node.noted.term <= term));
            if !members.is_quorum(followers) {
                continue;
            }
            if !members.is_quorum(followers - slow_followers(id, recording, event)) {
                return Some(Self::Slow);
            }

            let first_violation = recording.tables().violations.first();
            if first_violation.is_some_and(|violation| violation.event.get() <= event) {
                return None;
            }
            let old_leader = leaders().find(|(_, other)| other.noted.term < term).map(|(id, _)| id);
            return Some(Self::Commits(old_leader));
        }

        let running_voters = Tally { members: view.members(), nodes: running };
        if !running_voters.is_quorum() {
            Some(Self::TooFew(running_voters.count()))
        } else if has_majority_without(view, NodeSet::default()) {
            Some(Self::NoLeader)
        } else {
            Some(Self::Split)
        }
    }

    /// Whether only a repair can help.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        matches!(self, Self::Split | Self::TooFew(_))
    }

    /// Returns its verdict and its reason. Servers with a bug may commit what they must not.
    #[must_use]
    pub fn words(&self, may_have_bugs: bool) -> (&'static str, String) {
        let no_commit = if may_have_bugs { "New writes must not commit." } else { "New writes can't commit." };
        match self {
            Self::Commits(Some(old)) if !may_have_bugs => {
                ("New writes can commit.", format!("But not on S{old}, an old leader."))
            }
            Self::Commits(_) => ("New writes can commit.", String::new()),
            Self::Slow => ("New writes wait.", "A disk or a link is slow.".into()),
            Self::NoLeader => (no_commit, "The majority has no leader yet.".into()),
            Self::Split => (no_commit, "No side has a majority.".into()),
            Self::TooFew(count) => (no_commit, format!("No majority is left: {count} servers run.")),
        }
    }
}

/// Returns the servers that confirm late to a leader after an event: their disk or their link is slow.
fn slow_followers(leader: NodeId, recording: &Recording, event: u64) -> NodeSet {
    let slow = recording.tables().bands.at(event).filter_map(|band| match band.fault {
        Fault::Stalled(node) => Some(node),
        Fault::Late((Endpoint::Node(from), Endpoint::Node(to))) if from == leader => Some(to),
        Fault::Late((Endpoint::Node(from), Endpoint::Node(to))) if to == leader => Some(from),
        _ => None,
    });
    slow.collect()
}
