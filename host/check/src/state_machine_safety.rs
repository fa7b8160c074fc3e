//! All nodes apply the same committed entries in the same order, and get the same results (State Machine Safety; paper,
//! 5.4.3).
//!
//! A node reports each applied entry in a *note*, with hashes of the command and of the result. The rule checks that:
//!
//! 1. The entry is the next one. A node need not note entries without a command, and a state machine on the disk goes
//!    on after a restart where it was.
//! 2. The entry is in the node's own log, and the node has committed it.
//! 3. Other nodes have applied the same command at that index, with the same result. A node may have no result to
//!    note, for example because only the leader answers. Then its hash is that of no bytes.
//!
//! ```text
//! S1 applies `get x` at index 8, with the result 1.
//! S2 starts from a snapshot that lacks x, and applies index 8 with another result.      <- violation
//! ```
//!
//! - Inconclusive without: an applied entry, a commit
//! - For servers: All replicas have the same data after they have applied the same entry. raftbox compares the hashes
//!   that the servers print for each index, also across a restart.
//! - Servers need: `log.applied` with `{hash}`

use super::Status;
use super::finding::{Finding, missing_unless};
use super::model::{Model, NodeStep, Transition};
use crate::Clue;
use raftbox_event::NodeId;

pub(super) const NAME: &str = "state-machine-safety";
pub(super) const CLAIM: &str = "All nodes apply the same entries with the same results";

/// The note of a node about an applied entry.
#[derive(Clone, Copy, Debug, Default)]
struct AppliedEntry {
    /// The node; 0 in a placeholder for an index that no node has applied.
    node: NodeId,
    term: u64,
    command: u64,
    result: u64,
}

impl AppliedEntry {
    fn is_placeholder(&self) -> bool {
        self.node == 0
    }

    fn has_result(&self) -> bool {
        self.result != raftbox_abi::hash(b"")
    }
}

/// Compares applied entries and their results.
#[derive(Clone, Debug, Default)]
pub(super) struct StateMachineSafety {
    pub(super) finding: Finding,
    /// For each index, the note that later ones must agree with. Entries from before the run are left out.
    references: Vec<AppliedEntry>,
    has_commit_notes: bool,
}

impl StateMachineSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        match step.transition {
            Transition::Applied { index, term, command, result, before } => {
                self.finding.examined += 1;
                let applied = AppliedEntry { node: step.node, term, command, result };
                if index != before + 1 {
                    self.report_wrong_order(step, index, before);
                } else if self.check_against_log(step, model, index, applied) {
                    self.check_against_other_nodes(step, model, index, applied);
                }
            }
            Transition::Committed { .. } if !self.has_commit_notes => {
                self.has_commit_notes = true;
                self.finding.confirm_provisional();
            }
            _ => {}
        }
    }

    fn report_wrong_order(&mut self, step: &NodeStep, index: u64, last_applied: u64) {
        self.finding.record_violation(|| {
            let id = step.node;
            let before = if last_applied == 0 { "nothing".to_owned() } else { format!("up to {last_applied}") };
            step.breach(NAME, format!("S{id} applied the entry at index {index} after it had applied {before}"))
                .entry(index)
                .clues(&[Clue::Applied(id, last_applied)])
                .section("entries are applied once, in order; 5.3")
        });
    }

    /// Checks that the node applies a committed entry of its own log, and returns whether it does.
    fn check_against_log(&mut self, step: &NodeStep, model: &Model, index: u64, applied: AppliedEntry) -> bool {
        let id = step.node;
        let node = model.node(id);
        let Some(entry) = node.entry_at(index).map(|entry| *model.tree.entry(entry)) else {
            self.finding.record_violation(|| {
                let sentence =
                    format!("S{id} applied the entry at index {index}, but its log ends at {}", node.last_index());
                step.breach(NAME, sentence).entry(index).clues(&[Clue::Entry(id, index)]).section("5.3")
            });
            return false;
        };

        if entry.term != applied.term || entry.hash != applied.command {
            self.finding.record_violation(|| {
                let applied_name = model.tree.wording.entry_name(index, applied.term);
                let name_in_log = model.tree.wording.entry_name(index, entry.term);
                let difference = if entry.term == applied.term { " with a different command" } else { "" };
                let sentence = format!("S{id} applied {applied_name}, but its log has {name_in_log} there{difference}");
                step.breach(NAME, sentence).entry(index).clues(&[Clue::Entry(id, index)]).section("5.3")
            });
            return false;
        }

        if index > node.commit {
            let breach = || {
                let name = model.tree.wording.entry_name(index, entry.term);
                step.breach(NAME, format!("S{id} applied {name}, but its commit index was {}", node.commit))
                    .entry(index)
                    .clues(&[Clue::Entry(id, index), Clue::Commit(id, node.commit)])
                    .section("only committed entries are applied; 5.3")
            };
            // Until the first note of a commit, the nodes may just not write such notes.
            if self.has_commit_notes {
                self.finding.record_violation(breach);
            } else {
                self.finding.record_provisional(breach);
            }
            return false;
        }
        true
    }

    fn check_against_other_nodes(&mut self, step: &NodeStep, model: &Model, index: u64, applied: AppliedEntry) {
        let offset = model.tree.offset_of(index).expect("it is in a log");
        if offset >= self.references.len() {
            // A node that starts from a snapshot may apply entries before the others do.
            self.references.resize(offset + 1, AppliedEntry::default());
        }

        // The first note becomes the reference. While that has no result, the next note of the same entry replaces it.
        let reference = self.references[offset];
        let is_same_entry = reference.term == applied.term && reference.command == applied.command;
        if reference.is_placeholder() || (is_same_entry && !reference.has_result()) {
            self.references[offset] = applied;
            return;
        }

        let (difference, section) = if !is_same_entry {
            ("a different command", "State Machine Safety, 5.4.3")
        } else if reference.result != applied.result && applied.has_result() {
            ("the same command with a different result", "state machines must be deterministic")
        } else {
            return;
        };
        self.finding.record_violation(|| {
            // Different results come from the state machines, and different commands from the logs.
            let source = |node| if is_same_entry { Clue::State(node, index) } else { Clue::Entry(node, index) };
            let other = reference.node;
            let name = model.tree.wording.entry_name(index, applied.term);
            let other_name = model.tree.wording.entry_name(index, reference.term);
            let sentence =
                format!("S{} applied {name}, but S{other} had applied {other_name}: {difference}", step.node);
            step.breach(NAME, sentence)
                .involving([other])
                .entry(index)
                .clues(&[Clue::Applied(other, index), source(other), source(step.node)])
                .section(section)
        });
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let missing =
            self.finding.missing_evidence("applied entry").or(missing_unless(self.has_commit_notes, "commit"));
        self.finding.status_needing_logs(model, missing)
    }
}
