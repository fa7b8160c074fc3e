//! The reasons for which the workshop refuses a student's script, beside the properties that each run checks.
//!
//! A [`Mistake`] is a wrong step, which breaks a [`Rule`] of figure 2 in the Raft paper, or a missed *duty*: a step
//! that Raft expects of a server, such as a reply. Its *account* is the list of steps that explains it to the student.

use raftbox_check::duties::{Duty, MissedDuty};
use raftbox_event::NodeId;
use raftbox_observe::EventRef;

/// A rule of figure 2 that only the workshop checks. A script can break each of these without any harm in one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// The length of the election timeout.
    RandomTimeout,
    /// The fields of `RequestVote`.
    DescribeLog,
    /// The vote in a new term.
    ClearVote,
    /// The term on the disk.
    SaveTerm,
    /// The term in a reply.
    ReplyTerm,
    /// A request of an earlier term.
    OldTerm,
    /// The messages that restart the election timer.
    RestartTimer,
    /// The messages that do not.
    KeepTimer,
    /// The sender of `AppendEntries`.
    OnlyLeaderAppends,
    /// The fields of `AppendEntries`.
    DescribeEntries,
    /// The index at which a follower stores an entry.
    StoreEntries,
}

impl Rule {
    /// All rules.
    pub const ALL: [Self; 11] = [
        Self::RandomTimeout,
        Self::DescribeLog,
        Self::ClearVote,
        Self::SaveTerm,
        Self::ReplyTerm,
        Self::OldTerm,
        Self::RestartTimer,
        Self::KeepTimer,
        Self::OnlyLeaderAppends,
        Self::DescribeEntries,
        Self::StoreEntries,
    ];

    /// Returns its name, which a failure shows instead of the name of a property.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::RandomTimeout => "random-timeout",
            Self::DescribeLog => "describe-log",
            Self::ClearVote => "clear-vote",
            Self::SaveTerm => "save-term",
            Self::ReplyTerm => "reply-term",
            Self::OldTerm => "old-term",
            Self::RestartTimer => "restart-timer",
            Self::KeepTimer => "keep-timer",
            Self::OnlyLeaderAppends => "only-leader-appends",
            Self::DescribeEntries => "describe-entries",
            Self::StoreEntries => "store-entries",
        }
    }

    /// Returns its demand, as a sentence.
    #[must_use]
    pub fn text(self) -> &'static str {
        match self {
            Self::RandomTimeout => "A server draws a new random timeout for each election",
            Self::DescribeLog => "`RequestVote` has the index and the term of the candidate's last entry",
            Self::ClearVote => "A server begins each new term without a vote",
            Self::SaveTerm => "A server saves a new term before it replies",
            Self::ReplyTerm => "A reply has the current term of its sender",
            Self::OldTerm => "A server rejects each request of an earlier term, and keeps its role",
            Self::RestartTimer => {
                "A server restarts its election timer when it grants a vote, or hears from its leader"
            }
            Self::KeepTimer => "A message restarts the election timer only if it wins the vote, or is from the leader",
            Self::OnlyLeaderAppends => "Only the leader of a term sends `AppendEntries` in that term",
            Self::DescribeEntries => "`AppendEntries` describes the leader's own log and its own `commitIndex`",
            Self::StoreEntries => "A follower stores each entry at the index that it has in the leader's log",
        }
    }
}

/// A step that breaks a rule, or a step that is missing.
#[derive(Clone, Debug)]
pub(super) enum Mistake {
    Wrong(WrongStep),
    Missing(MissedDuty),
}

#[derive(Clone, Debug)]
pub(super) struct WrongStep {
    pub(super) rule: Rule,
    pub(super) node: NodeId,
    /// The event that shows it.
    pub(super) moment: EventRef,
    /// The arrival of the message that has led to it, if there is one.
    pub(super) arrival: Option<EventRef>,
    pub(super) sentence: String,
    /// The steps of its account, the wrong one first. If the list is empty, the account is derived from the events that
    /// led to the step.
    pub(super) steps: Vec<(EventRef, String)>,
}

impl WrongStep {
    pub(super) fn new(rule: Rule, node: NodeId, moment: EventRef, sentence: String) -> Self {
        Self { rule, node, moment, arrival: None, sentence, steps: Vec::new() }
    }
}

impl Mistake {
    /// Creates the mistake of a node that has not done a duty since a moment.
    pub(super) fn missing(duty: Duty, node: NodeId, peer: NodeId, term: u64, moment: EventRef) -> Self {
        Self::Missing(MissedDuty { peer, moment, term, ..MissedDuty::new(duty, node) })
    }
}
