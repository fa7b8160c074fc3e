//! A node votes only for a candidate whose log is at least as up to date as its own (paper, 5.4.1). A candidate must
//! not claim a longer or newer log than it has. raftbox skips a vote that becomes durable after its term has a leader,
//! because the voter's log can have changed since it decided.
//!
//! ```text
//! S1 campaigns in term 4. Its log ends at index 9, with term 2.
//! The log of S2 ends at index 7, with term 3. S2 votes for S1, whose log is longer.      <- violation
//! ```
//!
//! The rule stores the end of each candidate's log, and compares it with the voter's log. It learns of a vote in one of
//! three ways:
//!
//! - A student's solution of a course's lab shows only RPCs. Its [`Ballot`] names both logs.
//! - A server reports its decision.
//! - A *guest*, a node written for raftbox, reports the vote when it is durable, which is later than the decision. The
//!   voter's log stays the same in between, unless that term or a later one gets a leader. Votes after such a leader
//!   elect nobody who could commit.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Ballot, Clue, Sight, Status};
use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;

pub(super) const NAME: &str = "election-restriction";
pub(super) const CLAIM: &str = "A server votes only for an up-to-date log";
const SECTION: &str = "5.4.1; leader-completeness depends on it";

/// The last entry of a log. The derived order is the paper's "more up to date": by term, and then by index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct LogEnd {
    term: u64,
    index: u64,
}

impl LogEnd {
    fn new((index, term): (u64, u64)) -> Self {
        Self { term, index }
    }

    fn for_node(model: &Model, id: NodeId) -> Self {
        Self::new(model.tree.index_and_term(model.node(id).last_entry()))
    }
}

/// Compares the logs of candidates and voters.
#[derive(Clone, Debug, Default)]
pub(super) struct ElectionRestriction {
    pub(super) finding: Finding,
    /// By term and candidate, its most up-to-date log. After a crash, a node can campaign in a term again.
    candidate_logs: Map<(u64, NodeId), LogEnd>,
    /// The last index of the logs from before the run, if they differ in their terms. The real end of such a log is
    /// unknown, so a vote is not judged if the shorter of its two logs ends there.
    pub(super) uncertain_end: Option<u64>,
}

impl ElectionRestriction {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        if let Transition::Ballot(ballot) = step.transition {
            return self.check_ballot(step, model, ballot);
        }

        // All other cases read the node's log from the model, so that must be exact.
        let node = model.node(step.node);
        if !node.is_log_known || !model.sight.covers(Sight::EXACT_LOGS) {
            return;
        }

        match step.transition {
            // A candidate can report entries after its role, in the same call. So its log is read again after the call.
            Transition::Campaigns | Transition::TurnEnded if let Some((Role::Candidate, term)) = node.role => {
                let best_log = self.candidate_logs.or_default((term, step.node));
                *best_log = LogEnd::for_node(model, step.node).max(*best_log);
            }
            Transition::AsksForVotes { term, last } if node.role == Some((Role::Candidate, term)) => {
                self.check_request(step, model, term, LogEnd::new(last));
            }
            // If the voter has an entry of that term, the term has a leader. So the voter only repeats an earlier vote.
            Transition::DecidesToVote { candidate, term } if LogEnd::for_node(model, step.node).term < term => {
                self.check_vote(step, model, term, candidate);
            }
            Transition::HardState { change } if change.after != change.before => {
                let has_leader = model.leaderships_since(change.after.term).next().is_some();
                if !has_leader {
                    self.check_vote(step, model, change.after.term, change.after.vote);
                }
            }
            _ => {}
        }
    }

    /// Checks that a candidate does not overstate its log. It may name less, for example only its durable entries.
    fn check_request(&mut self, step: &NodeStep, model: &Model, term: u64, claimed: LogEnd) {
        let id = step.node;
        if claimed <= LogEnd::for_node(model, id) {
            return;
        }

        self.finding.record_violation(|| {
            let claimed = model.tree.wording.entry_name(claimed.index, claimed.term);
            let log = model.tree.log_name(model.node(id).last_entry());
            let sentence =
                format!("S{id} asked for votes in term {term} with the last entry {claimed}, but it has {log}");
            step.breach(NAME, sentence).term(term).section(SECTION)
        });
    }

    /// Checks a vote by the logs in the model, if the campaign is known.
    fn check_vote(&mut self, step: &NodeStep, model: &Model, term: u64, candidate: NodeId) {
        let Some(&candidate_log) = self.candidate_logs.get(&(term, candidate)) else { return };
        let voter_log = LogEnd::for_node(model, step.node);
        if self.uncertain_end == Some(candidate_log.index.min(voter_log.index)) {
            return;
        }

        let ballot = Ballot {
            term,
            candidate,
            candidate_last: (candidate_log.index, candidate_log.term),
            voter_last: (voter_log.index, voter_log.term),
        };
        self.check_ballot(step, model, ballot);
    }

    fn check_ballot(&mut self, step: &NodeStep, model: &Model, ballot: Ballot) {
        let Ballot { term, candidate, .. } = ballot;
        let voter = step.node;
        // A candidate's vote for itself is no evidence that it compares logs.
        if candidate != voter {
            self.finding.examined += 1;
        }

        let candidate_log = LogEnd::new(ballot.candidate_last);
        let voter_log = LogEnd::new(ballot.voter_last);
        if candidate_log >= voter_log {
            return;
        }

        self.finding.record_violation(|| {
            let wording = model.tree.wording;
            let log = match candidate_log.index {
                0 => "is empty".to_owned(),
                index => format!("ends with {}", wording.entry_name(index, candidate_log.term)),
            };
            let verb = wording.default_or_lab("has", "has acknowledged");
            let entry = wording.entry_name(voter_log.index, voter_log.term);
            let sentence =
                format!("S{voter} voted in term {term} for S{candidate}, whose log {log}, but S{voter} {verb} {entry}");
            let clues = [Clue::Entry(voter, voter_log.index), Clue::Campaign(candidate, term)];
            step.breach(NAME, sentence).involving([candidate]).term(term).clues(&clues).section(SECTION)
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.unknown_log.clone())
    }
}
