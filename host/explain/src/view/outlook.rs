//! Whether a cluster can commit new writes, and if it cannot, why. The page shows this below its picture.

use super::band::Fault;
use super::marker::Kind;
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
    /// Returns the outlook in a state. Programs have none, and neither have guests that note no roles.
    /// After a violation, a commit promises nothing, so only an obstacle is news.
    #[must_use]
    pub fn of(recording: &Recording, view: &View) -> Option<Self> {
        let (event, running) = (view.after?.event, running(view));
        let has_roles = running.is_empty() || view.nodes().any(|(_, node)| node.noted.role.is_some());
        if recording.tables().programs.is_some() || !has_roles {
            return None;
        }
        let leaders = || view.nodes().filter(|(id, node)| running.has(*id) && node.noted.role == Some(Role::Leader));
        for (id, leader) in leaders() {
            let Tally { members, nodes } = Tally::reached(id, view);
            let followers =
                nodes.filter(|other| view.node(other).is_some_and(|node| node.noted.term <= leader.noted.term));
            if members.is_quorum(followers) {
                let is_quick = members.is_quorum(followers - slow_for(id, recording, event));
                let old = leaders().find(|(_, other)| other.noted.term < leader.noted.term).map(|(id, _)| id);
                let violation = recording.tables().ticks.of(Kind::Violation).first();
                let is_sound = violation.is_none_or(|tick| event < tick.moment.event);
                return if is_quick { is_sound.then_some(Self::Commits(old)) } else { Some(Self::Slow) };
            }
        }
        let voters = Tally { members: view.members(), nodes: running };
        if !voters.is_quorum() {
            return Some(Self::TooFew(voters.count()));
        }
        Some(if has_majority_without(view, NodeSet::default()) { Self::NoLeader } else { Self::Split })
    }

    /// Whether only a repair can help.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        matches!(self, Self::Split | Self::TooFew(_))
    }

    /// Returns its verdict and its reason. Servers with a bug may commit what they must not.
    #[must_use]
    pub fn words(&self, may_have_bugs: bool) -> (&'static str, String) {
        let no = if may_have_bugs { "New writes must not commit." } else { "New writes can't commit." };
        match self {
            Self::Commits(Some(old)) if !may_have_bugs => {
                ("New writes can commit.", format!("But not on S{old}, an old leader."))
            }
            Self::Commits(_) => ("New writes can commit.", String::new()),
            Self::Slow => ("New writes wait.", "A disk or a link is slow.".into()),
            Self::NoLeader => (no, "The majority has no leader yet.".into()),
            Self::Split => (no, "No side has a majority.".into()),
            Self::TooFew(count) => (no, format!("No majority is left: {count} servers run.")),
        }
    }
}

/// Returns the servers that confirm late to a leader after an event: their disk or their link is slow.
fn slow_for(leader: NodeId, recording: &Recording, event: u64) -> NodeSet {
    let slow = recording.tables().bands.at(event).filter_map(|band| match band.fault {
        Fault::Stalled(node) => Some(node),
        Fault::Late((Endpoint::Node(from), Endpoint::Node(to))) if from == leader => Some(to),
        Fault::Late((Endpoint::Node(from), Endpoint::Node(to))) if to == leader => Some(from),
        _ => None,
    });
    slow.collect()
}
