//! All nodes apply the same committed entries in the same order, and get the same results (State Machine Safety; paper, 5.4.3).
//!
//! Each node must apply the committed entries of its own log, once and in order. It need not note entries without a command. A
//! state machine on the disk goes on after a restart where it was. And a node may have no result to note, for example because only
//! the leader answers: then its hash is that of nothing.
//!
//! - Inconclusive without: an applied entry, a commit
//! - For servers: All hashes at the same index are equal, also across a restart.
//! - Servers need: `log.applied` with `{hash}`

use super::Status;
use super::finding::Finding;
use super::model::{Model, NodeStep, Transition};
use crate::Clue;
use raftbox_event::NodeId;

pub(super) const NAME: &str = "state-machine-safety";
pub(super) const CLAIM: &str = "All nodes apply the same entries with the same results";

/// The first application at an index.
#[derive(Clone, Copy, Debug, Default)]
struct AppliedEntry {
    /// The node; 0 if no node has applied this index.
    node: NodeId,
    term: u64,
    command: u64,
    result: u64,
}

/// Compares applied entries and their results.
#[derive(Clone, Debug, Default)]
pub(super) struct StateMachineSafety {
    pub(super) finding: Finding,
    /// From the first index after the base on.
    applied: Vec<AppliedEntry>,
    commits: bool,
}

impl StateMachineSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Applied { index, term, command, result, before } => {
                self.finding.examined += 1;
                let applied = AppliedEntry { node: step.node, term, command, result };
                if index != before + 1 {
                    self.out_of_order(step, index, before);
                } else if self.own(step, model, index, applied) {
                    self.compare(step, model, index, applied);
                }
            }
            Transition::Committed { .. } if !self.commits => {
                self.commits = true;
                self.finding.confirm();
            }
            _ => {}
        }
    }

    fn out_of_order(&mut self, step: &NodeStep, index: u64, before: u64) {
        let (node, last) = (step.node, before);
        self.finding.violated(|| {
            let before = if before == 0 { "nothing".to_owned() } else { format!("up to {before}") };
            let what = format!("S{node} applied the entry at index {index} after it had applied {before}");
            step.breach(NAME, what)
                .entry(index)
                .clues(&[Clue::Applied(node, last)])
                .section("entries are applied once, in order; 5.3")
        });
    }

    /// Whether the node applies a committed entry of its own log.
    fn own(&mut self, step: &NodeStep, model: &Model, index: u64, applied: AppliedEntry) -> bool {
        let (id, node) = (step.node, model.node(step.node));
        let Some(entry) = node.at(index).map(|entry| *model.tree.entry(entry)) else {
            let last = node.last();
            self.finding.violated(|| {
                let what = format!("S{id} applied the entry at index {index}, but its log ends at {last}");
                step.breach(NAME, what).entry(index).clues(&[Clue::Entry(id, index)]).section("5.3")
            });
            return false;
        };
        if (entry.term, entry.hash) != (applied.term, applied.command) {
            self.finding.violated(|| {
                let [name, own] = [applied.term, entry.term].map(|term| model.tree.wording.entry(index, term));
                let other = if entry.term == applied.term { " with a different command" } else { "" };
                let what = format!("S{id} applied {name}, but its log has {own} there{other}");
                step.breach(NAME, what).entry(index).clues(&[Clue::Entry(id, index)]).section("5.3")
            });
            return false;
        }
        if index > node.commit {
            let commit = node.commit;
            let breach = || {
                let entry = model.tree.wording.entry(index, entry.term);

                let what = format!("S{id} applied {entry}, but its commit index was {commit}");
                step.breach(NAME, what)
                    .entry(index)
                    .clues(&[Clue::Entry(id, index), Clue::Commit(id, commit)])
                    .section("only committed entries are applied; 5.3")
            };
            if self.commits {
                self.finding.violated(breach);
            } else {
                self.finding.doubted(breach);
            }
            return false;
        }
        true
    }

    fn compare(&mut self, step: &NodeStep, model: &Model, index: u64, applied: AppliedEntry) {
        let place = model.tree.place(index).expect("it is in a log");
        if place >= self.applied.len() {
            // A node that starts from a snapshot may apply entries before the others do.
            self.applied.resize(place + 1, AppliedEntry::default());
        }
        let first = self.applied[place];
        let nothing = raftbox_abi::hash(b"");
        if first.node == 0
            || (first.result == nothing && (first.term, first.command) == (applied.term, applied.command))
        {
            self.applied[place] = applied;
            return;
        }
        let (how, section) = if (first.term, first.command) != (applied.term, applied.command) {
            ("a different command", "State Machine Safety, 5.4.3")
        } else if first.result != applied.result && applied.result != nothing {
            ("the same command with a different result", "state machines must be deterministic")
        } else {
            return;
        };
        self.finding.violated(|| {
            let is_same = (first.term, first.command) == (applied.term, applied.command);
            let source = |node| if is_same { Clue::State(node, index) } else { Clue::Entry(node, index) };
            let clues = [Clue::Applied(first.node, index), source(first.node), source(step.node)];
            let [mine, theirs] = [applied.term, first.term].map(|term| model.tree.wording.entry(index, term));
            let what = format!("S{} applied {mine}, but S{} had applied {theirs}: {how}", step.node, first.node);
            step.breach(NAME, what).with([first.node]).entry(index).clues(&clues).section(section)
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status_of_logs(model, &[(self.finding.examined > 0, "applied entry"), (self.commits, "commit")])
    }
}
