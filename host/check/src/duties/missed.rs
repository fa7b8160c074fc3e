//! A *duty* that a node has missed: a step that Raft demands, such as the reply to a request.
//!
//! A [`MissedDuty`] has the observations that show it, and prints as a sentence that states only those. For example:
//! `S2 got RequestVote from S1, and sent no RequestVoteReply`. That sentence explains a run that has failed.

use super::{Duty, NO_PEER};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::EventRef;
use std::fmt;

/// A step that a node should have taken. A field that its duty does not need is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MissedDuty {
    /// The step.
    pub duty: Duty,
    /// The node that should have taken it.
    pub node: NodeId,
    /// The other node of the message that it is about.
    pub peer: NodeId,
    /// The event that called for the step.
    pub moment: EventRef,
    /// The time since then.
    pub waited: Micros,
    /// The term that it is about.
    pub term: u64,
    /// The index that the node should have reached.
    pub index: u64,
    /// The index at which the node has stopped.
    pub reached: u64,
    /// The number of fruitless elections, or of needless requests.
    pub attempts: u64,
    /// The number of denied votes, if it is known.
    pub denied_votes: Option<u64>,
    /// The requests that the peer has rejected.
    pub rejections: Rejections,
}

/// The requests of a leader that one follower has rejected in a row.
///
/// For example, rejections at the `prevLogIndex` 9, 9, 8 and 7 have the count 4, and 2 steps from 9 down to 7.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rejections {
    /// Their number.
    pub count: u64,
    /// The number of those with a lower `prevLogIndex` than all before.
    steps: u64,
    first_index: u64,
    lowest_index: u64,
}

impl Rejections {
    /// Adds the rejection of a request with this `prevLogIndex`.
    pub fn add(&mut self, index: u64) {
        if self.count == 0 {
            self.first_index = index;
            self.lowest_index = index;
        }
        self.count += 1;
        if index < self.lowest_index {
            self.steps += 1;
            self.lowest_index = index;
        }
    }

    /// Returns how often the leader has gone back.
    #[must_use]
    pub fn steps(self) -> u64 {
        self.steps
    }

    /// Whether the leader goes back by single entries. Lost requests hide some steps, so allow a quarter more.
    pub(super) fn falls_by_one(self) -> bool {
        self.steps > 0 && self.first_index - self.lowest_index <= self.steps + self.steps / 4
    }
}

/// Describes the course of `nextIndex`.
impl fmt::Display for Rejections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let first = self.first_index.saturating_add(1);
        let lowest = self.lowest_index.saturating_add(1);
        if self.steps == 0 {
            write!(f, "nextIndex stays at {first}")
        } else if self.falls_by_one() {
            write!(f, "nextIndex falls by one each time, from {first} to {lowest}")
        } else {
            write!(f, "nextIndex has fallen from {first} to {lowest}, and no further")
        }
    }
}

impl MissedDuty {
    /// Creates a missed duty without any observations.
    #[must_use]
    pub fn new(duty: Duty, node: NodeId) -> Self {
        Self {
            duty,
            node,
            peer: NO_PEER,
            moment: EventRef::default(),
            waited: 0,
            term: 0,
            index: 0,
            reached: 0,
            attempts: 0,
            denied_votes: None,
            rejections: Rejections::default(),
        }
    }

    pub(super) fn is(&self, duty: Duty, node: NodeId, peer: NodeId) -> bool {
        self.duty == duty && self.node == node && self.peer == peer
    }

    /// Describes its rejections, followed by the leader's reaction to them.
    #[must_use]
    pub fn describe_rejections(&self, reaction: &dyn fmt::Display) -> String {
        let Self { node, peer, term, rejections: Rejections { count, .. }, .. } = *self;
        let time = seconds(self.waited);
        format!("S{peer} has rejected {count} requests of S{node} in a row, during {time} of term {term}: {reaction}")
    }
}

impl fmt::Display for MissedDuty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, peer, term, index, reached, attempts, .. } = *self;
        let time = seconds(self.waited);
        f.write_str(&match self.duty {
            Duty::ElectionTimer => format!("S{node} does not lead, and has no timer running"),
            Duty::StartElection => format!("no server leads, and none has begun an election for {time}"),
            Duty::BecomeCandidate => format!("S{node} asked for votes in term {term}, but was no candidate of that term"),
            Duty::NewTerm => format!("S{node} became a candidate, but stayed in term {term}"),
            Duty::OwnVote => format!("S{node} became a candidate in term {term}, and saved no vote for itself"),
            Duty::RequestVotes => format!("S{node} became a candidate, and sent no RequestVote to S{peer}"),
            Duty::AdoptTerm => format!("S{node} got a message of term {term}, and stayed in a lower term"),
            Duty::AnswerVote => format!("S{node} got RequestVote from S{peer}, and sent no RequestVoteReply"),
            Duty::GrantVote => format!(
                "S{node} denied its vote to S{peer}, although it had granted none in term {term}, and its log was not newer"
            ),
            Duty::Lead => format!("S{node} has a majority of the votes in term {term}, and does not lead"),
            Duty::StepDown => format!("S{node} got a message of term {term}, and did not become a follower"),
            Duty::EndSplitVotes => {
                let denied = self.denied_votes.map(|count| format!("; {count} votes were denied")).unwrap_or_default();
                format!("{attempts} elections began in {time} without a fault, and no candidate won{denied}")
            }

            Duty::Heartbeat => format!("S{node}, the leader, has sent nothing to S{peer} for {time}"),
            Duty::ResetTimer => format!("S{node} began an election only {time} after a message of its leader S{peer}"),
            Duty::StopTimer => format!("S{node} began an election while it led term {term}"),
Duty::StopHeartbeats => format!("S{node} sent AppendEntries in term {term}, which it did not lead"),

            Duty::AppendCommand => format!("S{node}, the leader, got a command and appended no entry"),
Duty::SaveEntries => format!("S{node} appended entry {index}, and did not save it"),
            Duty::SendEntries => format!("S{node} has entry {index}, but sends S{peer} only empty AppendEntries"),
            Duty::AnswerAppend => format!("S{node} got AppendEntries from S{peer}, and sent no AppendEntriesReply"),
            Duty::AcceptEntries => {
                format!("S{node} got AppendEntries that match its log, and did not acknowledge index {index}")
            }
            Duty::AdvanceNextIndex => {
                format!("S{peer} has acknowledged index {reached}, but S{node} sends it only entries up to there")
            }
            Duty::Retry | Duty::SkipBack => self.describe_rejections(&self.rejections),
            Duty::Rest => format!("S{node} has answered {attempts} successes of S{peer} with requests that had nothing new"),
            Duty::Commit => {
                format!("a majority has acknowledged entry {index} of term {term} to S{node}, but its commit index stays at {reached}")
            }
            Duty::AnnounceCommit => format!("S{node} has committed index {index}, but sends leaderCommit {reached}"),
            Duty::FollowCommit => {
                format!("S{node} has learned that index {index} is committed, but its commit index stays at {reached}")
            }
            Duty::KeepCommit => {
                format!("S{node} had committed index {index}, and went back to {reached}, where a request of S{peer} ended")
            }
            Duty::Apply => format!(
                "S{node} has known for {time} that index {index} is committed, but has applied nothing after index {reached}"
            ),
        })
    }
}
