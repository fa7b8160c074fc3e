//! The log of a new leader has every entry that was committed in an earlier term (Leader Completeness; paper, 5.4).
//!
//! This is checked in two cases. When a leader is elected, its log must have the entries that nodes noted as committed
//! in earlier terms. And after a slow answer, an old leader may note a commit only when the new leader is already
//! elected. The property covers all higher-numbered terms (figure 3), so the new leader's log at its election must have
//! that entry too.
//!
//! All committed entries form one log, so one index stands for the commits of a term.
//!
//! - Inconclusive without: a leader, a commit

use super::Status;
use super::finding::Finding;
use super::model::{Leadership, Model, Node, NodeStep, Transition};
use crate::Clue;

pub(super) const NAME: &str = "leader-completeness";
pub(super) const CLAIM: &str = "A new leader has every committed entry";

/// Compares the logs of new leaders with commits.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderCompleteness {
    pub(super) finding: Finding,
    /// By term: the highest index that was noted as committed in it or an earlier one.
    commits: Vec<(u64, u64)>,
}

impl LeaderCompleteness {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Elected { term, again, .. } => self.elected(step, model, term, again),
            Transition::Committed { index, before, clash: None, term, .. } if index > before => {
                self.committed(step, model, index, term);
            }
            _ => {}
        }
    }

    fn elected(&mut self, step: &NodeStep, model: &Model, term: u64, again: bool) {
        // A node that leads its term again after a restart must also have kept its commits of that term.
        let until = if again { term } else { term.saturating_sub(1) };
        let required = self.until(until);
        let node = model.node(step.node);
        self.finding.examined += usize::from(node.known && required > 0);
        if !node.known || node.at(required) == model.committed_at(required) {
            return;
        }
        self.finding.violated(|| {
            let (lacking, by) = model.committed[first_lacking(model, node)];
            let (index, of) = model.tree.end(lacking);
            let (name, log) = (model.tree.name(lacking), model.tree.log_name(node.end()));
            let what = format!(
                "S{} was elected leader of term {term} with {log}, without {name}, which S{by} had \
                 committed",
                step.node
            );
            step.breach(NAME, what)
                .with([by])
                .entry(index)
                .clues(&[Clue::Copies(index, of), Clue::Commit(by, index), Clue::Election(step.node, term)])
                .clues(&model.other_members(step.node, by))
                .term(term)
                .section("Leader Completeness, 5.4")
        });
    }

    fn committed(&mut self, step: &NodeStep, model: &Model, index: u64, term: u64) {
        if index <= self.until(term) {
            return;
        }
        self.record(term, index);
        let id = model.committed_at(index).expect("it was just committed");
        let later = model.leaderships.iter().rev().take_while(|led| led.term > term);
        let lacking = later.filter(|led| !model.tree.holds(led.log, id)).last();
        if let Some(Leadership { term: led, node, event, log, .. }) = lacking {
            self.finding.violated(|| {
                let (name, log) = (model.tree.name(id), model.tree.log_name(*log));
                let when = format!(" in event {event}");
                let when = model.tree.wording.choose(&when, "");
                let what = format!(
                    "S{} committed {name} in term {term}, but{when} S{node} was elected leader of \
                     term {led} with {log}, without {name}",
                    step.node
                );
                step.breach(NAME, what)
                    .with([*node])
                    .entry(index)
                    .term(term)
                    .clues(&[
                        Clue::Copies(index, model.tree.entry(id).term),
                        Clue::Commit(step.node, index),
                        Clue::Election(*node, *led),
                    ])
                    .clues(&model.other_members(step.node, *node))
                    .section("Leader Completeness, 5.4")
            });
        }
    }

    /// The highest index that was committed in that term or an earlier one.
    fn until(&self, term: u64) -> u64 {
        match self.commits.last() {
            Some((last, index)) if *last <= term => *index,
            _ => {
                let place = self.commits.partition_point(|(earlier, _)| *earlier <= term);
                place.checked_sub(1).map_or(0, |place| self.commits[place].1)
            }
        }
    }

    fn record(&mut self, term: u64, index: u64) {
        let place = self.commits.partition_point(|(earlier, _)| *earlier < term);
        if self.commits.get(place).is_none_or(|(there, _)| *there != term) {
            self.commits.insert(place, (term, index));
        }
        for (_, highest) in &mut self.commits[place..] {
            *highest = index.max(*highest);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding
            .status_of_logs(model, &[(!model.leaderships.is_empty(), "leader"), (!self.commits.is_empty(), "commit")])
    }
}

/// The first place at which a log differs from the committed log, or ends.
fn first_lacking(model: &Model, node: &Node) -> usize {
    node.log.iter().zip(&model.committed).take_while(|(own, (committed, _))| *own == committed).count()
}
