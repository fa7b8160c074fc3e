//! Counts the copies of an entry, and applies the leader's rule for commits (paper, 5.4.2).
//!
//! A [`View`] is the state of the cluster after one event. It knows all disks, so it knows more than the leader.

use crate::view::tally::Tally;
use crate::view::{Tables, View};
use raftbox_event::NodeId;

/// A server's copy of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryCopy {
    /// The entry is on its disk, in the log or in a snapshot.
    OnDisk,
    /// The server has appended the entry, but has not synced it.
    InMemory,
    /// Its log ends before the entry, at this index.
    LogEnds(u64),
    /// It has an entry of this other term at that index.
    OtherTerm(u64),
    /// The server is down, and its disk has been erased.
    Erased,
}

impl EntryCopy {
    /// Returns a server's copy of the entry at an index. Without `term`, an entry of any term will do.
    #[must_use]
    pub fn find(tables: &Tables, view: &View, server: NodeId, index: u64, term: Option<u64>) -> Self {
        let Some(state) = view.node(server).map(|node| &node.noted) else { return Self::LogEnds(0) };
        let own_term = state.log.term(index);
        if tables.bands.is_wiped(server, view.last_event()) {
            Self::Erased
        } else if index < state.log.first() {
            Self::OnDisk
        } else if index > state.log.last() {
            Self::LogEnds(state.log.last())
        } else if term.is_some_and(|term| term != own_term) {
            Self::OtherTerm(own_term)
        } else if index <= state.durable {
            Self::OnDisk
        } else {
            Self::InMemory
        }
    }
}

/// The copies that a count includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
    /// Only those on disks, as Raft demands.
    OnDisk,
    /// Those in memory too, for a picture that draws both alike.
    AlsoInMemory,
}

/// The result of the leader's rule for commits, for one entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitRule {
    /// A majority has the entry, and it is of the leader's term.
    Allows,
    /// A majority has the entry, but it is of an earlier term. It is committed only together with a later entry.
    EarlierTerm,
    /// Too few voters have the entry.
    NoMajority,
}

/// The check of whether a leader may commit one of its entries.
#[derive(Clone, Copy, Debug)]
pub struct CommitCheck {
    /// The term of the entry.
    pub term: u64,
    /// The voters of the leader's configuration that have a copy.
    pub holders: Tally,
    /// The result.
    pub rule: CommitRule,
}

impl CommitCheck {
    /// Checks the leader's entry at an index. Returns `None` if the leader has no such entry.
    #[must_use]
    pub fn new(tables: &Tables, view: &View, leader: NodeId, index: u64, counted: Counted) -> Option<Self> {
        let state = &view.node(leader)?.noted;
        if index == 0 || index > state.log.last() {
            return None;
        }

        let term = state.log.term(index);
        let holders =
            Tally::among_voters(
                leader,
                view,
                &|server| match EntryCopy::find(tables, view, server, index, Some(term)) {
                    EntryCopy::OnDisk => true,
                    EntryCopy::InMemory => counted == Counted::AlsoInMemory,
                    EntryCopy::LogEnds(_) | EntryCopy::OtherTerm(_) | EntryCopy::Erased => false,
                },
            );

        let rule = if !holders.is_quorum() {
            CommitRule::NoMajority
        } else if term == state.term {
            CommitRule::Allows
        } else {
            CommitRule::EarlierTerm
        };
        Some(Self { term, holders, rule })
    }
}
