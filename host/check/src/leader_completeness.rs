//! The log of a new leader has every entry that was committed in an earlier term (Leader Completeness; paper, 5.4).
//!
//! The commit and the election can come in either order, so the rule checks at both:
//!
//! ```text
//! S1 commits entry 5 in term 2.               S2 wins term 3 without entry 5.
//! S2 wins term 3 without entry 5.             After a slow answer, S1 commits entry 5 in term 2.
//! ^ violation at the election                 ^ violation at the commit
//! ```
//!
//! The second case is a violation too, because the property covers all higher-numbered terms (figure 3).
//!
//! All committed entries form one log, so one index stands for the commits of a term. And the model's ID of an entry
//! stands for the whole log up to it, so one comparison at that index is enough.
//!
//! - Inconclusive without: a leader, a commit

use super::Status;
use super::finding::{Finding, missing_leader, missing_unless};
use super::model::{FirstCommit, Model, Node, NodeStep, Transition};
use crate::Clue;

pub(super) const NAME: &str = "leader-completeness";
pub(super) const CLAIM: &str = "A new leader has every committed entry";

const SECTION: &str = "Leader Completeness, 5.4";

/// The highest index that was committed in a term or an earlier one.
#[derive(Clone, Copy, Debug)]
struct TermCommit {
    term: u64,
    index: u64,
}

/// Compares the logs of new leaders with commits.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderCompleteness {
    pub(super) finding: Finding,
    /// Sorted by term. The indexes never fall.
    commits: Vec<TermCommit>,
}

impl LeaderCompleteness {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Elected { term, is_repeated, .. } => {
                // A node that leads its term again after a restart must also have kept its commits of that term.
                let last_binding_term = if is_repeated { term } else { term.saturating_sub(1) };
                self.check_election(step, model, term, self.highest_commit_through(last_binding_term));
            }
            Transition::Committed { index, before, conflict: None, term, .. } if index > before => {
                self.check_commit(step, model, index, term);
            }
            _ => {}
        }
    }

    /// Checks that the new leader of a term has the committed log up to `required_index`.
    fn check_election(&mut self, step: &NodeStep, model: &Model, term: u64, required_index: u64) {
        let leader = model.node(step.node);
        if !leader.is_log_known {
            return;
        }
        if required_index > 0 {
            self.finding.examined += 1;
        }
        if leader.entry_at(required_index) == model.committed_at(required_index) {
            return;
        }

        self.finding.record_violation(|| {
            let FirstCommit { entry, committer } = first_missing_commit(model, leader);
            let (index, entry_term) = model.tree.index_and_term(entry);
            let sentence = format!(
                "S{} was elected leader of term {term} with {}, without {}, which S{committer} had committed",
                step.node,
                model.tree.log_name(leader.last_entry()),
                model.tree.entry_name(entry)
            );
            step.breach(NAME, sentence)
                .involving([committer])
                .entry(index)
                .clues(&[
                    Clue::Copies(index, entry_term),
                    Clue::Commit(committer, index),
                    Clue::Election(step.node, term),
                ])
                .clues(&model.differing_members_clues(step.node, committer))
                .term(term)
                .section(SECTION)
        });
    }

    /// Checks that the leaders of all later terms had a committed entry when they were elected.
    fn check_commit(&mut self, step: &NodeStep, model: &Model, index: u64, term: u64) {
        if index <= self.highest_commit_through(term) {
            return;
        }
        self.record_commit(term, index);

        // Of several leaders without the entry, report the one with the lowest term.
        let entry = model.committed_at(index).expect("it was just committed");
        let later_leaders = model.leaderships.iter().rev().take_while(|leader| leader.term > term);
        let Some(leader) = later_leaders.filter(|leader| !model.tree.starts_with(leader.log_at_election, entry)).last()
        else {
            return;
        };

        self.finding.record_violation(|| {
            let name = model.tree.entry_name(entry);
            let log = model.tree.log_name(leader.log_at_election);
            // A student in a course's lab sees no numbers of events.
            let in_event = format!(" in event {}", leader.event);
            let when = model.tree.wording.default_or_lab(&in_event, "");
            let sentence = format!(
                "S{} committed {name} in term {term}, but{when} S{} was elected leader of term {} with {log}, \
                 without {name}",
                step.node, leader.node, leader.term
            );
            step.breach(NAME, sentence)
                .involving([leader.node])
                .entry(index)
                .term(term)
                .clues(&[
                    Clue::Copies(index, model.tree.entry(entry).term),
                    Clue::Commit(step.node, index),
                    Clue::Election(leader.node, leader.term),
                ])
                .clues(&model.differing_members_clues(step.node, leader.node))
                .section(SECTION)
        });
    }

    /// The highest index that was committed in a term or an earlier one.
    fn highest_commit_through(&self, term: u64) -> u64 {
        if let Some(latest) = self.commits.last()
            && latest.term <= term
        {
            return latest.index;
        }
        let end = self.commits.partition_point(|commit| commit.term <= term);
        self.commits[..end].last().map_or(0, |commit| commit.index)
    }

    fn record_commit(&mut self, term: u64, index: u64) {
        let position = self.commits.partition_point(|commit| commit.term < term);
        if self.commits.get(position).is_none_or(|commit| commit.term != term) {
            self.commits.insert(position, TermCommit { term, index });
        }

        // A late commit of an old leader also binds the terms after its own.
        for commit in &mut self.commits[position..] {
            commit.index = commit.index.max(index);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing = missing_leader(model).or(missing_unless(!self.commits.is_empty(), "commit"));
        self.finding.status_needing_logs(model, missing)
    }
}

/// The first committed entry that a node lacks. There must be one.
fn first_missing_commit(model: &Model, node: &Node) -> FirstCommit {
    let common = node.log.iter().zip(&model.committed).take_while(|(entry, commit)| **entry == commit.entry);
    model.committed[common.count()]
}
