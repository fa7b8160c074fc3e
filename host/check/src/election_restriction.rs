//! A node votes only for a candidate whose log is at least as up to date as its own, and a candidate does not overstate its log
//! (paper, 5.4.1). A vote that becomes durable after its term has a leader is not judged, because the voter's log can have changed
//! since its decision.
//!
//! A vote is noted when it is durable, which is later than the decision. The voter's log stays the same in between, unless that
//! term or a later one gets a leader. The votes after such a leader elect nobody who could commit.

use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use super::{Ballot, Clue, Sight, Status};
use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;

pub(super) const NAME: &str = "election-restriction";
pub(super) const CLAIM: &str = "A server votes only for an up-to-date log";
const SECTION: &str = "5.4.1; leader-completeness depends on it";

/// Compares the logs of candidates and voters.
#[derive(Clone, Debug, Default)]
pub(super) struct ElectionRestriction {
    pub(super) finding: Finding,
    /// The term and the index of the last entry of each candidate, by term. After a crash, a node can campaign in a term again.
    candidates: Map<(u64, NodeId), (u64, u64)>,
    /// The last index of the logs from before the run, if they differ in their terms. The real end of such a log is unknown.
    pub(super) uncertain_end: Option<u64>,
}

impl ElectionRestriction {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let node = model.node(step.node);
        let has_log = node.known && model.sight.covers(Sight::EXACT_LOGS);
        match step.transition {
            Transition::Ballot(ballot) => self.compare(step, model, ballot),
            Transition::Campaigns | Transition::TurnEnded
                if has_log && let Some((Role::Candidate, term)) = node.role =>
            {
                let (index, of) = model.tree.end(node.end());
                let last = self.candidates.or_default((term, step.node));
                *last = (of, index).max(*last);
            }
            Transition::AsksForVotes { term, last } if has_log && node.role == Some((Role::Candidate, term)) => {
                self.check_request(step, model, term, last);
            }
            // If the voter has an entry of that term, the term already has a leader. So the voter only repeats an earlier vote.
            Transition::Chooses { candidate, term } if has_log && model.tree.end(node.end()).1 < term => {
                self.check_vote(step, model, term, candidate);
            }
            Transition::HardState { change } if has_log && change.now != change.before => {
                let has_leader = model.leaderships.last().is_some_and(|led| led.term >= change.now.term);
                if !has_leader {
                    self.check_vote(step, model, change.now.term, change.now.vote);
                }
            }
            _ => {}
        }
    }

    fn check_vote(&mut self, step: &NodeStep, model: &Model, term: u64, candidate: NodeId) {
        if let Some(&(of, index)) = self.candidates.get(&(term, candidate))
            && let own = model.tree.end(model.node(step.node).end())
            && self.uncertain_end != Some(index.min(own.0))
        {
            self.compare(step, model, Ballot { term, candidate, theirs: (index, of), own });
        }
    }

    /// Checks that a candidate does not overstate its log. It may name less than it has, for example only its durable entries.
    fn check_request(&mut self, step: &NodeStep, model: &Model, term: u64, claimed: (u64, u64)) {
        let (id, log) = (step.node, model.node(step.node).end());
        let real = model.tree.end(log);
        if (claimed.1, claimed.0) > (real.1, real.0) {
            self.finding.violated(|| {
                let (claimed, log) = (model.tree.wording.entry(claimed.0, claimed.1), model.tree.log_name(log));
                let what =
                    format!("S{id} asked for votes in term {term} with the last entry {claimed}, but it has {log}");
                step.breach(NAME, what).term(term).section(SECTION)
            });
        }
    }

    fn compare(&mut self, step: &NodeStep, model: &Model, Ballot { term, candidate, theirs, own }: Ballot) {
        self.finding.examined += usize::from(candidate != step.node);
        if (theirs.1, theirs.0) >= (own.1, own.0) {
            return;
        }
        self.finding.violated(|| {
            let (voter, wording) = (step.node, model.tree.wording);
            let log = match theirs {
                (0, _) => "is empty".to_owned(),
                (index, term) => format!("ends with {}", wording.entry(index, term)),
            };
            let (has, entry) = (wording.choose("has", "has acknowledged"), wording.entry(own.0, own.1));
            let what =
                format!("S{voter} voted in term {term} for S{candidate}, whose log {log}, but S{voter} {has} {entry}");
            let clues = [Clue::Entry(voter, own.0), Clue::Campaign(candidate, term)];
            step.breach(NAME, what).with([candidate]).term(term).clues(&clues).section(SECTION)
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(model.gap.clone())
    }
}
