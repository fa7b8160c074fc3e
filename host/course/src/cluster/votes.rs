//! The candidates, votes and winners of each term in a student's Raft. `elections.rs` fills these in from the RPCs.
//!
//! Each comes with the [`JournalLine`] that describes its step to the student. If an election breaks a rule, those
//! lines are the evidence. The line of the probable cause is marked as suspected.

use crate::journal::JournalLine;
use crate::logs::Tip;
use raftbox_event::NodeId;
use std::collections::BTreeMap;

#[derive(Clone)]
pub(super) struct GrantedVote {
    pub(super) candidate: NodeId,
    pub(super) line: JournalLine,
}

/// A server's request for votes in one term.
pub(super) struct LabCandidacy {
    /// The log that its request names, or the empty log if it cannot have that one.
    pub(super) log: Tip,
    pub(super) boot: u32,
}

#[derive(Default)]
pub(super) struct LabVotes {
    /// The first vote, by term and voter. A candidate's own vote is added only when it leads.
    pub(super) granted: BTreeMap<(u64, NodeId), GrantedVote>,
    /// By term and candidate.
    pub(super) candidates: BTreeMap<(u64, NodeId), LabCandidacy>,
    /// The line in which each term got its leader.
    pub(super) wins: BTreeMap<u64, JournalLine>,
    /// Suspects for a wrong vote, by term and candidate. If the candidate lacked a committed entry, this is a snapshot
    /// that may have made a voter misjudge the end of its own log.
    pub(super) snapshots: BTreeMap<(u64, NodeId), JournalLine>,
}

impl LabVotes {
    pub(super) fn vote_of(&self, voter: NodeId, term: u64) -> Option<&GrantedVote> {
        self.granted.get(&(term, voter))
    }

    /// Returns the lines of the votes for a candidate.
    pub(super) fn votes_for(&self, candidate: NodeId, term: u64) -> impl Iterator<Item = &JournalLine> {
        let of_term = self.granted.range((term, 0)..(term + 1, 0)).map(|(_, vote)| vote);
        of_term.filter(move |vote| vote.candidate == candidate).map(|vote| &vote.line)
    }

    /// Returns the line of a leader's own vote. A candidate may give up and vote for its rival, but then it must not
    /// lead too.
    fn own_vote(&self, leader: NodeId, term: u64) -> Option<JournalLine> {
        let vote = self.vote_of(leader, term)?;
        Some(vote.line.clone().suspected_if(vote.candidate != leader))
    }

    /// Returns the lines that explain how a server came to lead a term, the most important first. `rival` has led that
    /// term before.
    pub(super) fn evidence(&self, leader: NodeId, term: u64, rival: Option<NodeId>) -> Vec<JournalLine> {
        let mut lines = Vec::from_iter(self.snapshots.get(&(term, leader)).cloned());
        lines.extend(self.own_vote(leader, term));
        lines.extend(rival.and_then(|rival| self.own_vote(rival, term)));
        lines.extend(self.wins.get(&term).cloned());
        lines.extend(self.votes_for(leader, term).cloned());
        if let Some(rival) = rival {
            lines.extend(self.votes_for(rival, term).cloned());
        }
        lines
    }
}
