//! *Notes*: a node's reports of its own changes of state.
//!
//! The simulator does not decode a node's messages or its disk. Its checkers and views learn about roles, logs and
//! commits from notes, which `crate::notes` encodes for them.
//!
//! A note precedes the effect that it describes. Notes never influence the algorithm.

use std::fmt;
use std::rc::Rc;

use super::entry::{Entry, Position};
use super::membership::Configuration;
use super::output::HardState;
use super::refusal::Refusal;
use super::snapshot::Image;
use super::{Index, Micros, NodeId, Term};

/// The role of a node (figure 4), with the additional phase of a pre-vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Follows a leader, or waits for one.
    Follower,
    /// Asks whether it could win an election (thesis 9.6).
    PreCandidate,
    /// Asks for votes (paper 5.2).
    Candidate,
    /// Accepts proposals, and replicates its log.
    Leader,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        })
    }
}

/// A change of state in a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// The role, the term or the known leader changed.
    Role {
        /// The role from now on.
        role: Role,
        /// The term from now on.
        term: Term,
        /// The leader of that term, as far as known.
        leader: Option<NodeId>,
    },
    /// Term and vote are on disk. Comes before anything that depends on them is sent.
    HardState(HardState),
    /// An entry was put at the end of the log, not yet on disk.
    Append {
        /// Its index.
        index: Index,
        /// The entry.
        entry: Entry,
    },
    /// A configuration takes effect: at boot, by an append or a snapshot, or because a later one was truncated.
    Config {
        /// The index of its entry, or 0 for the initial configuration.
        index: Index,
        /// The configuration.
        configuration: Rc<Configuration>,
    },
    /// The log lost this index and all after it to a conflict with the leader's.
    Truncate {
        /// The first removed index.
        from: Index,
    },
    /// The log is on disk up to here.
    Durable {
        /// The last such index.
        last: Index,
    },
    /// The log is known to be committed up to here.
    Commit {
        /// The last such index.
        index: Index,
    },
    /// A snapshot is durable. The log has dropped the covered entries, except those that it keeps for followers.
    Snapshot {
        /// The last entry that it covers.
        last: Position,
    },
    /// The leader's snapshot has replaced the log and the state machine. It is not durable yet.
    Install {
        /// The last entry that it covers.
        last: Position,
        /// Its size and hashes.
        image: Image,
    },
    /// The leader's lease for reads has changed (thesis 6.4.1).
    Lease {
        /// The end of the lease by the leader's clock, or 0 if the leader has given it up.
        until: Micros,
    },
    /// The node has refused a request, or stepped down.
    Refused(Refusal),
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Note::Role { role, term, leader: None } => write!(f, "{role} in term {term}"),
            Note::Role { role: Role::Follower, term, leader: Some(leader) } => {
                write!(f, "follower of {leader} in term {term}")
            }
            Note::Role { role, term, leader: Some(_) } => write!(f, "{role} in term {term}"),
            Note::HardState(hard_state) => write!(f, "durable {hard_state}"),
            Note::Append { index, entry } => write!(f, "append {index}@{}", entry.term),
            Note::Config { index, configuration } => write!(f, "config of {index}: {configuration}"),
            Note::Truncate { from } => write!(f, "truncate from {from}"),
            Note::Durable { last } => write!(f, "durable to {last}"),
            Note::Commit { index } => write!(f, "commit {index}"),
            Note::Snapshot { last } => write!(f, "snapshot up to {last}"),
            Note::Install { last, .. } => write!(f, "install snapshot up to {last}"),
            Note::Lease { until: 0 } => write!(f, "no lease"),
            Note::Lease { until } => write!(f, "lease until {until}"),
            Note::Refused(refusal) => refusal.fmt(f),
        }
    }
}
