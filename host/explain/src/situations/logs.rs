//! The comparisons behind Raft's decisions: which log is more up to date, which servers have an entry, and whether a
//! leader may commit it.

use raftbox_observe::nodes::Node;
use std::cmp::Ordering;

/// The last entry of a log. Both numbers are 0 in an empty log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct LastEntry {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
}

impl LastEntry {
    /// Converts the pair that notes and messages have.
    #[must_use]
    pub fn from_pair((index, term): (u64, u64)) -> Self {
        Self { index, term }
    }
}

/// A candidate's log, compared with that of a voter (paper, 5.4.1).
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LogOrder {
    /// It ends in a later term.
    Newer,
    /// It ends in an earlier term.
    Older,
    /// Both logs end in the same term, so their last indexes decide.
    SameTerm(Ordering),
}

impl LogOrder {
    /// Compares two logs by their last entries.
    #[must_use]
    pub fn compare(candidate: LastEntry, voter: LastEntry) -> Self {
        match candidate.term.cmp(&voter.term) {
            Ordering::Greater => Self::Newer,
            Ordering::Less => Self::Older,
            Ordering::Equal => Self::SameTerm(candidate.index.cmp(&voter.index)),
        }
    }

    /// Whether the candidate's log is less up to date, so that the voter must deny its vote.
    #[must_use]
    pub fn is_behind(self) -> bool {
        matches!(self, Self::Older | Self::SameTerm(Ordering::Less))
    }
}

/// A server's copy of an entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum EntryCopy {
    /// It is durable.
    OnDisk,
    /// It is in the log, but not durable yet.
    InMemory,
    /// The log is too short, or has an entry of another term at that index.
    Absent,
}

impl EntryCopy {
    /// Looks for the entry with this index and term on a server.
    #[must_use]
    pub fn find(server: &Node, index: u64, term: u64) -> Self {
        if server.log.term(index) != term {
            Self::Absent
        } else if index <= server.durable {
            Self::OnDisk
        } else {
            Self::InMemory
        }
    }
}

/// The result of the leader's rule for commits (paper, 5.4.2), for one entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum CommitRule {
    /// A majority has the entry, and it is of the leader's term.
    Allows,
    /// A majority has the entry, but it is of an earlier term. It is committed only together with a later entry.
    EarlierTerm,
    /// Too few servers have the entry.
    NoMajority,
}

impl CommitRule {
    /// Applies the rule to the entry at this index of the leader's log.
    #[must_use]
    pub fn apply(leader: &Node, index: u64, is_on_majority: bool) -> Self {
        if !is_on_majority {
            Self::NoMajority
        } else if leader.log.term(index) == leader.term {
            Self::Allows
        } else {
            Self::EarlierTerm
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_term_counts_before_the_length() {
        let voter = LastEntry { index: 5, term: 2 };
        // Each candidate is the index and the term of its last entry.
        let is_behind = |candidate| LogOrder::compare(LastEntry::from_pair(candidate), voter).is_behind();
        assert_eq!([(9, 1), (4, 2), (5, 2), (1, 3)].map(is_behind), [true, true, false, false]);
    }
}
