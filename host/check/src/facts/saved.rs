//! The data of a node, with the event from which it existed. A sync that began later can have saved it.

use raftbox_event::NodeId;

/// A term with its vote. The vote is `None` if it is unknown, and 0 if there is none.
#[derive(Clone, Copy, Debug)]
struct Term {
    since: u64,
    term: u64,
    vote: Option<NodeId>,
}

/// The data of one life. Each question has `synced`, the event in which the newest finished sync began.
#[derive(Clone, Debug, Default)]
pub(super) struct SavedTimes {
    terms: Vec<Term>,
    /// The last index of the log from an event on. Both grow.
    log: Vec<(u64, u64)>,
}

impl SavedTimes {
    /// The state at a start has come from the disk.
    pub(super) fn new(term: u64, vote: Option<NodeId>, last: u64) -> Self {
        Self { terms: vec![Term { since: 0, term, vote }], log: vec![(0, last)] }
    }

    pub(super) fn add_term(&mut self, since: u64, term: u64, vote: NodeId) {
        self.terms.push(Term { since, term, vote: Some(vote) });
    }

    /// Removes the entries after an index.
    pub(super) fn cut(&mut self, last: u64) {
        let place = self.log.partition_point(|(_, index)| *index < last);
        self.log.truncate(place + 1);
        self.log.get_mut(place).into_iter().for_each(|(_, index)| *index = last);
    }

    /// Adds the entries up to an index. With the event 0 they are saved already.
    pub(super) fn add_entries(&mut self, since: u64, last: u64) {
        self.log.retain(|_| since > 0);
        if self.log.last().is_none_or(|(_, index)| *index < last) {
            self.log.push((since, last));
        }
    }

    /// Returns the last index that can be durable.
    pub(super) fn entries(&self, synced: u64) -> u64 {
        self.log[..self.log.partition_point(|(since, _)| *since < synced)].last().map_or(0, |(_, last)| *last)
    }

    /// Whether a term can be durable, with a vote if one is given. A later term replaces both.
    pub(super) fn has_term(&self, synced: u64, term: u64, vote: Option<NodeId>) -> bool {
        let fits = |one: &Term| one.term > term || one.term == term && (vote.is_none() || one.vote.or(vote) == vote);
        self.terms.iter().rev().any(|one| one.since < synced && fits(one))
    }
}
