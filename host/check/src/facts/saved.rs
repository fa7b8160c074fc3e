//! Answers whether a term, a vote or an entry of a Raft node inside a server can be durable.
//!
//! raftbox does not know the format of the server's files. So it assumes the best: data is durable if a sync has begun
//! after the node got it, and has ended.
//!
//! ```text
//! the node starts with a log up to 3, appends 4 in event 10, and 5 in event 12
//! the last finished sync began in event 11, so the log can be durable up to 4
//! ```

use raftbox_event::{EventNumber, NodeId};

/// Stands for the event of data that a node has read from its disk. No sync begins before it.
pub(super) const FROM_DISK: EventNumber = EventNumber::FIRST;

/// The vote of a node that has not voted in its term.
const NO_VOTE: NodeId = 0;

/// The term and the vote of a node from an event on.
#[derive(Clone, Copy, Debug)]
struct TimedTerm {
    since: EventNumber,
    term: u64,
    /// `None` if it is unknown.
    vote: Option<NodeId>,
}

/// The end of a node's log from an event on.
#[derive(Clone, Copy, Debug)]
struct LogEnd {
    since: EventNumber,
    last_index: u64,
}

/// The events in which a node got its terms and entries since its last start.
///
/// In the methods, `sync_start` is the event in which the newest finished sync began.
#[derive(Clone, Debug, Default)]
pub(super) struct SavedTimes {
    terms: Vec<TimedTerm>,
    /// Both their events and their indexes rise.
    log_ends: Vec<LogEnd>,
}

impl SavedTimes {
    /// Begins with the state that a node has recovered from its disk.
    pub(super) fn new(term: u64, vote: Option<NodeId>, last_index: u64) -> Self {
        Self {
            terms: vec![TimedTerm { since: FROM_DISK, term, vote }],
            log_ends: vec![LogEnd { since: FROM_DISK, last_index }],
        }
    }

    pub(super) fn add_term(&mut self, since: EventNumber, term: u64, vote: NodeId) {
        self.terms.push(TimedTerm { since, term, vote: Some(vote) });
    }

    /// Returns the vote that the node has now, if it is in this term.
    pub(super) fn vote_in(&self, term: u64) -> Option<NodeId> {
        let current = self.terms.last().filter(|current| current.term == term)?;
        current.vote.filter(|vote| *vote != NO_VOTE)
    }

    /// Removes the entries after an index.
    pub(super) fn truncate_after(&mut self, last_index: u64) {
        // The append that brought this index stays, but ends there.
        let position = self.log_ends.partition_point(|end| end.last_index < last_index);
        self.log_ends.truncate(position + 1);
        if let Some(end) = self.log_ends.get_mut(position) {
            end.last_index = last_index;
        }
    }

    /// Adds the entries up to an index, which the node got in the event `since`. With [`FROM_DISK`], they are already
    /// on the disk.
    pub(super) fn add_entries(&mut self, since: EventNumber, last_index: u64) {
        if since == FROM_DISK {
            self.log_ends.clear();
        }
        if self.log_ends.last().is_none_or(|end| end.last_index < last_index) {
            self.log_ends.push(LogEnd { since, last_index });
        }
    }

    /// Returns the last index that can be durable.
    pub(super) fn last_saved_index(&self, sync_start: EventNumber) -> u64 {
        let saved_count = self.log_ends.partition_point(|end| end.since < sync_start);
        self.log_ends[..saved_count].last().map_or(0, |end| end.last_index)
    }

    /// Whether a term can be durable, with a vote if one is given. A later term replaces both.
    pub(super) fn can_have_saved_term(&self, sync_start: EventNumber, term: u64, vote: Option<NodeId>) -> bool {
        let has_vote = |state: &TimedTerm| vote.is_none() || state.vote.is_none() || state.vote == vote;
        let suffices = |state: &TimedTerm| state.term > term || (state.term == term && has_vote(state));
        self.terms.iter().rev().any(|state| state.since < sync_start && suffices(state))
    }
}
