//! Checks an AppendEntries against the state of the follower (paper, 5.1 and 5.3).

use raftbox_observe::nodes::Node;

/// The check that a follower makes when an append arrives.
#[derive(Clone, Copy, Debug)]
pub struct AppendCheck {
    /// The paper's `prevLogIndex`.
    pub previous_index: u64,
    /// The paper's `prevLogTerm`.
    pub previous_term: u64,
    /// The term of the follower's entry at that index; 0 if it has none.
    pub own_term: u64,
    /// Whether the sender's term is over.
    pub is_stale: bool,
}

impl AppendCheck {
    /// Checks an append of a term, whose entries follow the given index and term. `follower` is the state before it.
    #[must_use]
    pub fn new(term: u64, (previous_index, previous_term): (u64, u64), follower: &Node) -> Self {
        // A snapshot has only committed entries, so these always match.
        let is_in_snapshot = previous_index < follower.log.first();
        let own_term = if is_in_snapshot { previous_term } else { follower.log.term(previous_index) };
        Self { previous_index, previous_term, own_term, is_stale: term < follower.term }
    }

    /// Whether the follower has the entry before the new ones.
    #[must_use]
    pub fn logs_match(self) -> bool {
        self.own_term == self.previous_term
    }

    /// Whether a correct follower accepts the append.
    #[must_use]
    pub fn passes(self) -> bool {
        self.logs_match() && !self.is_stale
    }
}
