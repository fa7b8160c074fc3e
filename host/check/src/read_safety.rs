//! A linearizable read that does not go through the log sees every entry that was committed before the request (thesis, 6.4). Local
//! reads may be stale, and are not checked.
//!
//! An entry counts as committed when any node has noted that, and an acknowledged write was committed before. The checker stores
//! the highest committed index with each request. Reads through the log have an index of their own.
//!
//! - Inconclusive without: a commit, a note about each answer

use super::finding::{Finding, missing_commit};
use super::model::{Model, NodeStep, Transition};
use super::{Missing, Status};
use crate::Clue;
use raftbox_abi::client::{Attempt, Operation, Reply, Request};
use raftbox_abi::note::ReadMode;
use raftbox_event::sorted::Map;
use raftbox_event::{ClientId, Endpoint};

pub(super) const NAME: &str = "read-safety";
pub(super) const CLAIM: &str = "A linearizable read sees every earlier commit";

/// An attempt to read without the log.
#[derive(Clone, Copy, Debug)]
struct ReadAttempt {
    mode: ReadMode,
    /// The highest index that any node had noted as committed at the request.
    committed: u64,
    noted: bool,
}

/// Compares reads with the commits before their requests.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadSafety {
    pub(super) finding: Finding,
    asked: Map<ClientId, Map<Attempt, ReadAttempt>>,
    /// The first answer without a note.
    without_note: Option<Missing>,
}

impl ReadSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Read { client, attempt, mode, index } = step.transition else { return };
        if mode == ReadMode::Log {
            return;
        }
        let Some(asked) = self.asked.get_mut(&client).and_then(|asked| asked.get_mut(&attempt)) else {
            return self.finding.violated(|| {
                let Attempt { operation, attempt } = attempt;
                let what = format!(
                    "S{} answered a read that no client sent: operation {operation} of C{client}, attempt {attempt}",
                    step.node
                );
                step.breach(NAME, what).with_machine(Endpoint::Client(client))
            });
        };
        self.finding.examined += 1;
        asked.noted = true;
        let (node, applied, committed) = (step.node, model.applied_to(step.node), asked.committed);
        if model.applies && index > applied {
            return self.finding.violated(|| {
                let what = format!("S{node} answered a read at index {index}, but has applied only up to {applied}");
                step.breach(NAME, what)
                    .entry(index)
                    .clues(&[Clue::Request(node, client), Clue::Applied(node, applied)])
                    .section("thesis, 6.4")
            });
        }
        // The mode of the request counts, not the mode in the note.
        if asked.mode != ReadMode::Local && index < committed {
            let doubt = if mode == ReadMode::Lease { model.leases.doubt(node) } else { None };
            self.finding.violated_unless(doubt, || {
                let (mode, by) = (mode.word(), model.committer(index + 1).unwrap_or(node));
                let led = model.node(node).leads().map(|term| Clue::Election(node, term));
                let what = format!(
                    "S{node} answered C{client}'s read ({mode}) at index {index}, but index {committed} was committed \
                     before the request"
                );
                step.breach(NAME, what)
                    .with_machine(Endpoint::Client(client))
                    .entry(index)
                    .clues(&[Clue::Request(node, client), Clue::Commit(node, index), Clue::Commit(by, index + 1)])
                    .clues(led.as_slice())
                    .section("thesis, 6.4")
            });
        }
    }

    /// A client sends a request. Returns whether it is a read without the log.
    pub(super) fn request(&mut self, client: ClientId, attempt: Attempt, body: &[u8], model: &Model) -> bool {
        let Some(Operation::Read(mode, _)) = Request::decode(body).map(|request| request.operation) else {
            return false;
        };
        let asked = self.asked.or_default(client);
        if !asked.contains_key(&attempt) {
            asked.insert(attempt, ReadAttempt { mode, committed: model.committed_to(), noted: false });
        }
        true
    }

    /// A client receives an answer.
    pub(super) fn received(&mut self, client: ClientId, attempt: Attempt, body: &[u8]) {
        let Some(asked) = self.asked.get(&client).and_then(|asked| asked.get(&attempt)) else { return };
        if !asked.noted && matches!(Reply::decode(body), Some(Reply::Ok(_))) {
            let missing = || Missing::Any(format!("note about the answer to C{client}'s read {}", attempt.operation));
            self.without_note.get_or_insert_with(missing);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(missing_commit(model).or(self.without_note.clone()))
    }
}
