//! Labels the arrows of a figure with the names that figures 2 and 13 of the Raft paper use.
//!
//! A node describes each of its messages with short fields, which this file translates:
//!
//! ```text
//! an append with term 3, prev 4@2 and commit 4
//! AppendEntries: prevLogIndex 4, prevLogTerm 2, leaderCommit 4, term 3
//! ```

use super::exchange::Exchange;
use super::model::RpcLabel;
use raftbox_explain::view::message::{GuestKind, Shape};
use std::fmt;

impl RpcLabel {
    /// Returns the label of a message, if the paper or the thesis has a name for it.
    pub(super) fn describe(exchange: &Exchange<'_>) -> Option<Self> {
        let number = |name: &str, field| Some(format!("{name} {}", exchange.message.number(field)?));
        let entry = |name: &str, field| {
            let (index, term) = exchange.message.position(field)?;
            Some(format!("{name}Index {index}, {name}Term {term}"))
        };
        let (name, mut arguments) = match exchange.message.shape() {
            Shape::Vote => ("RequestVote", vec![entry("lastLog", "last")]),
            Shape::PreVote => ("PreVote", vec![entry("lastLog", "last")]),
            Shape::Heartbeat | Shape::Append(_) => {
                ("AppendEntries", vec![entry("prevLog", "prev"), number("leaderCommit", "commit")])
            }
            Shape::Snapshot if exchange.message.guest_kind() == GuestKind::Snapshot => {
                ("InstallSnapshot", vec![entry("lastIncluded", "last")])
            }
            Shape::VoteReply => ("RequestVote reply", Vec::new()),
            Shape::PreVoteReply => ("PreVote reply", Vec::new()),
            Shape::AppendReply => ("AppendEntries reply", Vec::new()),
            Shape::TimeoutNow => ("TimeoutNow", Vec::new()),
            _ => return None,
        };
        arguments.push(number("term", "term"));
        Some(Self { name, arguments: arguments.into_iter().flatten().collect() })
    }

    /// Returns the part that is also true of another message.
    pub(super) fn shared_with(mut self, other: &Self) -> Option<Self> {
        self.arguments.retain(|argument| other.arguments.contains(argument));
        if self.name == other.name { Some(self) } else { None }
    }
}

impl fmt::Display for RpcLabel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)?;
        if self.arguments.is_empty() { Ok(()) } else { write!(f, ": {}", self.arguments.join(", ")) }
    }
}
