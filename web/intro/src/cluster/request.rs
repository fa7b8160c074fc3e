//! The two clients in the introduction to Raft.
//!
//! The *reader* of the page writes a word, and repeats that request until a leader answers "done". The other client
//! sends a single write, without repeating it. A write is recognised in the logs by the hash of its request.

use super::{Cluster, Due, OTHER, READER, Receipt, SECOND};
use raftbox_abi::client::{Operation, Request};
use raftbox_event::{Cause, Endpoint, Micros, NodeId};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

/// The interval at which the reader's client checks whether it must repeat its request.
const CHECK_INTERVAL: Micros = SECOND / 2;
/// The least time between two attempts.
const RETRY_DELAY: Micros = SECOND * 8 / 5;

impl<E: Engine<Turn>> Cluster<E> {
    /// Prepares the reader's next write, without sending it.
    pub fn set_word(&mut self, word: &str) {
        let session = self.sessions.get(&READER).copied().unwrap_or_default();
        let sequence = self.words.len() as u64 + 1;
        self.request = encode(&Request { session, sequence, operation: Operation::Put(b"word", word.as_bytes()) });
        self.write_hash = raftbox_abi::hash(&self.request);
        self.words.push((self.write_hash, word.into()));

        self.receipt = Receipt::Unsent;
        self.asked = None;
        self.attempts = 0;
        self.is_safe = false;
    }

    /// Sends the reader's write to the leader, if there is one, and schedules a check for a retry.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn send_write(&mut self) -> Result<(), Abort> {
        if self.receipt == Receipt::Done {
            return Ok(());
        }
        self.receipt = Receipt::Asked;

        if let Some(to) = self.leader().map(|leader| leader.node) {
            let attempt = self.attempts;
            self.attempts += 1;
            self.asked = Some((to, self.now));
            let operation = self.words.len() as u64;
            self.apply(&Cause::Request { client: READER, operation, attempt, to, body: self.request.clone() })?;
        }

        self.queue.retain(|_, due| *due != Due::CheckRequest);
        self.schedule(self.now + CHECK_INTERVAL, Due::CheckRequest);
        Ok(())
    }

    /// Sends the other client's write to a node, unless it was sent before.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn send_other_write(&mut self, to: NodeId) -> Result<(), Abort> {
        if self.other_hash != 0 {
            return Ok(());
        }
        let session = self.sessions.get(&OTHER).copied().unwrap_or_default();
        let operation = Operation::Put(b"other", self.scene.other.as_bytes());
        let body = encode(&Request { session, sequence: 1, operation });
        self.other_hash = raftbox_abi::hash(&body);
        self.apply(&Cause::Request { client: OTHER, operation: 1, attempt: 0, to, body })
    }

    /// Repeats the reader's request if no answer can come, and else schedules the next check.
    pub(super) fn check_request(&mut self) -> Result<(), Abort> {
        if self.receipt != Receipt::Asked {
            return Ok(());
        }

        let reader = Endpoint::Client(READER);
        let is_in_flight = self.flights.iter().any(|flight| flight.name.from == reader || flight.name.to == reader);
        let (asked_node, asked_at) = self.asked.unwrap_or_default();
        let leader_needs_request = self.leader().is_some_and(|leader| {
            let is_uncommitted = self.find_write(leader).is_some_and(|(index, _)| leader.commit < index);
            let will_answer = leader.node == asked_node && is_uncommitted;
            !will_answer
        });

        if leader_needs_request && !is_in_flight && self.now >= asked_at + RETRY_DELAY {
            return self.send_write();
        }
        self.schedule(self.now + CHECK_INTERVAL, Due::CheckRequest);
        Ok(())
    }
}

pub(super) fn encode(request: &Request<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    request.encode(&mut bytes);
    bytes
}
