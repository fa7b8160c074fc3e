//! Answers whether a term, a vote or an entry of a node can be durable: only if a sync has begun after the node got it, and has ended.

use raftbox_event::{EventNumber, NodeId};

/// Stands for the event of data that a node has read from its disk. No sync begins before it.
pub(super) const FROM_DISK: EventNumber = EventNumber::FIRST;

/// A term with its vote. The vote is `None` if it is unknown, and 0 if there is none.
#[derive(Clone, Copy, Debug)]
struct TimedTerm {
    since: EventNumber,
    term: u64,
    vote: Option<NodeId>,
}

/// The events in which a node got its terms and entries since its last start. In the methods, `synced` is the event in which the newest
/// finished sync began.
#[derive(Clone, Debug, Default)]
pub(super) struct SavedTimes {
    terms: Vec<TimedTerm>,
    /// Pairs of an event and the last index of the log from that event on. Both rise from pair to pair.
    log: Vec<(EventNumber, u64)>,
}

impl SavedTimes {
    /// The state at a start has come from the disk.
    pub(super) fn new(term: u64, vote: Option<NodeId>, last: u64) -> Self {
        Self { terms: vec![TimedTerm { since: FROM_DISK, term, vote }], log: vec![(FROM_DISK, last)] }
    }

    pub(super) fn add_term(&mut self, since: EventNumber, term: u64, vote: NodeId) {
        self.terms.push(TimedTerm { since, term, vote: Some(vote) });
    }

    /// Returns the vote that the node has now, if it is in this term.
    pub(super) fn vote_in(&self, term: u64) -> Option<NodeId> {
        self.terms.last().filter(|last| last.term == term)?.vote.filter(|vote| *vote != 0)
    }

    /// Removes the entries after an index.
    pub(super) fn truncate_after(&mut self, last: u64) {
        let place = self.log.partition_point(|(_, index)| *index < last);
        self.log.truncate(place + 1);
        if let Some((_, index)) = self.log.get_mut(place) {
            *index = last;
        }
    }

    /// Adds the entries up to `last`, which the node got in the event `since`. With [`FROM_DISK`], they are already on the disk.
    pub(super) fn add_entries(&mut self, since: EventNumber, last: u64) {
        if since == FROM_DISK {
            self.log.clear();
        }
        if self.log.last().is_none_or(|(_, index)| *index < last) {
            self.log.push((since, last));
        }
    }

    /// Returns the last index that can be durable.
    pub(super) fn last_saved_index(&self, synced: EventNumber) -> u64 {
        self.log[..self.log.partition_point(|(since, _)| *since < synced)].last().map_or(0, |(_, last)| *last)
    }

    /// Whether a term can be durable, with a vote if one is given. A later term replaces both.
    pub(super) fn can_have_saved_term(&self, synced: EventNumber, term: u64, vote: Option<NodeId>) -> bool {
        let has_vote = |one: &TimedTerm| vote.is_none() || one.vote.is_none() || one.vote == vote;
        let fits = |one: &TimedTerm| one.term > term || (one.term == term && has_vote(one));
        self.terms.iter().rev().any(|one| one.since < synced && fits(one))
    }
}
