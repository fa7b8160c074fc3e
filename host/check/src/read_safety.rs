//! A linearizable read that does not go through the log sees every entry that was committed before the request (thesis,
//! 6.4). Local reads may be stale, and are not checked.
//!
//! The rule stores the highest committed index with each request. An entry counts as committed when any node has
//! reported that, and an acknowledged write was committed before. A node that answers the read reports the index of its
//! state in a *note*, and the rule compares both. Reads through the log have an index of their own.
//!
//! ```text
//! The old leader S1 is cut off at index 7. The new leader S2 commits index 9.
//! C1 then sends a read to S1, which answers from its state at index 7.             <- violation
//! ```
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
    commit_at_request: u64,
    /// Whether a node has noted its answer.
    has_note: bool,
}

/// Compares reads with the commits before their requests.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadSafety {
    pub(super) finding: Finding,
    requests: Map<ClientId, Map<Attempt, ReadAttempt>>,
    /// The first answer without a note.
    without_note: Option<Missing>,
}

impl ReadSafety {
    pub(super) fn observe(&mut self, step: &NodeStep, model: &Model) {
        let Transition::Read { client, attempt, mode, index } = step.transition else { return };
        if mode == ReadMode::Log {
            return;
        }

        let id = step.node;
        let Some(request) = self.requests.get_mut(&client).and_then(|attempts| attempts.get_mut(&attempt)) else {
            return self.finding.record_violation(|| {
                let Attempt { operation, attempt } = attempt;
                let sentence = format!(
                    "S{id} answered a read that no client sent: operation {operation} of C{client}, attempt {attempt}"
                );
                step.breach(NAME, sentence).involving_machine(Endpoint::Client(client))
            });
        };
        self.finding.examined += 1;
        request.has_note = true;

        // The node must really have the state that its note names.
        let applied = model.last_applied(id);
        if model.has_apply_notes && index > applied {
            return self.finding.record_violation(|| {
                let sentence = format!("S{id} answered a read at index {index}, but has applied only up to {applied}");
                step.breach(NAME, sentence)
                    .entry(index)
                    .clues(&[Clue::Request(id, client), Clue::Applied(id, applied)])
                    .section("thesis, 6.4")
            });
        }

        // Only the client can allow a stale answer, so the mode of the request counts, not the mode in the note.
        let committed = request.commit_at_request;
        if request.mode == ReadMode::Local || index >= committed {
            return;
        }

        // With wrong clocks, even a correct node can give a stale answer under its lease.
        let clock_fault = if mode == ReadMode::Lease { model.leases.excusing_clock_fault(id) } else { None };
        self.finding.record_unless_excused(clock_fault, || {
            let first_missed = index + 1;
            let committer = model.committer(first_missed).unwrap_or(id);
            let election = model.node(id).leader_term().map(|term| Clue::Election(id, term));
            let sentence = format!(
                "S{id} answered C{client}'s read ({}) at index {index}, but index {committed} was committed before the \
                 request",
                mode.word()
            );
            step.breach(NAME, sentence)
                .involving_machine(Endpoint::Client(client))
                .entry(index)
                .clues(&[Clue::Request(id, client), Clue::Commit(id, index), Clue::Commit(committer, first_missed)])
                .clues(election.as_slice())
                .section("thesis, 6.4")
        });
    }

    /// Records a client's request if it is a read without the log, and returns whether it is one.
    pub(super) fn on_request(&mut self, client: ClientId, attempt: Attempt, body: &[u8], model: &Model) -> bool {
        let Some(Operation::Read(mode, _)) = Request::decode(body).map(|request| request.operation) else {
            return false;
        };

        let attempts = self.requests.or_default(client);
        if !attempts.contains_key(&attempt) {
            attempts.insert(attempt, ReadAttempt { mode, commit_at_request: model.highest_commit(), has_note: false });
        }
        true
    }

    /// Handles a reply that reaches a client. A successful read without a note makes the property inconclusive.
    pub(super) fn on_reply(&mut self, client: ClientId, attempt: Attempt, body: &[u8]) {
        let Some(request) = self.requests.get(&client).and_then(|attempts| attempts.get(&attempt)) else { return };
        if !request.has_note && matches!(Reply::decode(body), Some(Reply::Ok(_))) {
            let missing = || Missing::Any(format!("note about the answer to C{client}'s read {}", attempt.operation));
            self.without_note.get_or_insert_with(missing);
        }
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        self.finding.status(missing_commit(model).or(self.without_note.clone()))
    }
}
