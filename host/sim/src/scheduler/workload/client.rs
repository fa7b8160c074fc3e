//! The state of one client of the workload.
//!
//! A client has at most one outstanding operation, which can take several attempts. It draws most operations itself, at
//! random. The steps of a scenario can give it more.

use super::operations::{Recipient, register_index};
use crate::compat::quirks::Quirks;
use crate::scheduler::step_list::StepId;
use raftbox_abi::client::{Operation, Outcome};
use raftbox_event::sorted::Set;
use raftbox_event::{Cause, ClientId, Micros, NodeId};
use raftbox_scenario::step::Ask;
use std::collections::VecDeque;

/// An operation that has begun, and has not ended.
#[derive(Clone, Debug, Default)]
pub(super) struct Outstanding {
    /// The encoded request, which is the same in each attempt.
    pub(super) body: Vec<u8>,
    pub(super) recipient: Recipient,
    /// The step that requested the operation, if any.
    pub(super) step: Option<StepId>,

    /// The number of the current attempt, from 0.
    pub(super) attempt: u64,
    /// The node that gets this attempt.
    pub(super) to: NodeId,
    /// Whether this attempt is sent. Otherwise it is only scheduled.
    pub(super) awaits_reply: bool,
    /// The time at which the last sent attempt times out.
    pub(super) deadline: Micros,
    /// The number of redirects in a row that named a node.
    pub(super) redirects_in_a_row: u32,

    sent_attempts: usize,
    /// The attempts that definitely had no effect. It is a set, because a reply may arrive twice.
    refused_attempts: Set<u64>,
    /// The number of refusals, with duplicates. Only runs of an earlier release use it (see `has_failed`).
    refusing_replies: u64,
}

impl Outstanding {
    pub(super) fn new(body: Vec<u8>, to: NodeId, recipient: Recipient, step: Option<StepId>) -> Self {
        Self { body, to, recipient, step, ..Self::default() }
    }

    pub(super) fn record_refusal(&mut self, attempt: u64) {
        self.refused_attempts.insert(attempt);
        self.refusing_replies += 1;
    }

    /// Whether every attempt was refused, so that the operation can never take effect.
    pub(super) fn has_failed(&self, quirks: Quirks) -> bool {
        if quirks.counts_refusing_replies {
            return self.refusing_replies > self.attempt;
        }
        self.refused_attempts.len() == self.sent_attempts
    }
}

/// An operation that a step makes a client send.
#[derive(Clone, Debug)]
pub(super) struct StepRequest {
    pub(super) step: StepId,
    pub(super) ask: Ask,
    pub(super) to: Option<NodeId>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Client {
    pub(super) id: ClientId,
    pub(super) session: Option<u64>,
    /// The number of its last operation in the session. Nodes use it to detect duplicates.
    pub(super) sequence: u64,

    /// The number of its next or outstanding operation, across all sessions.
    pub(super) operation: u64,
    pub(super) outstanding: Option<Outstanding>,
    /// Whether a timeout of this client is queued, even one for an attempt that has ended.
    pub(super) has_queued_timeout: bool,

    /// The node that it takes for the leader.
    pub(super) next_node: NodeId,
    /// The node that it last chose without a redirect.
    rotation_node: NodeId,

    /// The requests of steps that it has not sent yet, in order.
    pub(super) step_requests: VecDeque<StepRequest>,
    /// The number of those that it has sent.
    pub(super) step_operations: u64,

    /// The last known value of each register, for a compare-and-set that may succeed.
    pub(super) known_values: Vec<Option<Vec<u8>>>,
    /// For the auditor, which reads every key at the end: how many it has read.
    pub(super) audited_keys: u32,
}

impl Client {
    pub(super) fn new(id: ClientId, node_count: u32, register_count: u32) -> Self {
        let first_node = (id - 1) % node_count + 1;
        let known_values = vec![None; register_count as usize];
        Self { id, next_node: first_node, rotation_node: first_node, known_values, ..Self::default() }
    }

    /// Returns the number of the current operation among its own. The random draws depend on this number, so the
    /// requests of steps do not change them.
    pub(super) fn own_operation(&self) -> u64 {
        self.operation - self.step_operations
    }

    /// Chooses the next of the first `node_count` nodes, but not the one that it has just asked.
    ///
    /// Redirects do not move the rotation. Otherwise the client could loop: S2 names S1, which knows no leader, and the
    /// node after S1 is S2 again.
    pub(super) fn rotate(&mut self, node_count: u32) {
        let successor = |node: NodeId| node % node_count + 1;
        self.rotation_node = successor(self.rotation_node);
        if self.outstanding.as_ref().is_some_and(|outstanding| outstanding.to == self.rotation_node) {
            self.rotation_node = successor(self.rotation_node);
        }
        self.next_node = self.rotation_node;
    }

    /// Returns the cause that sends the current attempt of the outstanding operation.
    pub(super) fn send_attempt(&mut self) -> Option<Cause> {
        let outstanding = self.outstanding.as_mut()?;
        outstanding.awaits_reply = true;
        outstanding.sent_attempts += 1;
        Some(Cause::Request {
            client: self.id,
            operation: self.operation,
            attempt: outstanding.attempt,
            to: outstanding.to,
            body: outstanding.body.clone(),
        })
    }

    /// Remembers the value that a successful operation has read from a register, or left there.
    pub(super) fn learn_value(&mut self, operation: Operation<'_>, outcome: Outcome<'_>) {
        let (key, value) = match (operation, outcome) {
            (Operation::Get(key) | Operation::Read(_, key), Outcome::Value(value)) => (key, value),
            (Operation::Put(key, value), Outcome::Done)
            | (Operation::CompareAndSet(key, _, value), Outcome::Swapped(true)) => (key, Some(value)),
            (Operation::Delete(key), Outcome::Done) => (key, None),
            _ => return,
        };
        if let Some(index) = register_index(key)
            && let Some(known_value) = self.known_values.get_mut(index)
        {
            *known_value = value.map(<[u8]>::to_vec);
        }
    }
}
