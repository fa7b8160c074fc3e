//! The reader's request, which is repeated until the answer is "done", and that of the other client.

use super::{Cluster, Due, OTHER, Receipt, SECOND, YOU};
use raftbox_abi::client::{Operation, Request};
use raftbox_event::{Cause, NodeId};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

impl<E: Engine<Turn>> Cluster<E> {
    /// The reader has another word to write.
    pub fn take_word(&mut self, word: &str) {
        let (session, sequence) = (self.sessions.get(&1).copied().unwrap_or_default(), self.words.len() as u64 + 1);
        self.request = encode(&Request { session, sequence, operation: Operation::Put(b"word", word.as_bytes()) });
        self.word = raftbox_abi::hash(&self.request);
        self.words.push((self.word, word.into()));
        (self.receipt, self.asked, self.attempts, self.is_safe) = (Receipt::Hand, None, 0, false);
    }

    /// The reader sends the write, again and again until the answer is "done".
    ///
    /// # Errors
    /// If the engine failed.
    pub fn ask(&mut self) -> Result<(), Abort> {
        if self.receipt == Receipt::Done {
            return Ok(());
        }
        self.receipt = Receipt::Asked;
        if let Some(to) = self.leader().map(|leader| leader.node) {
            let attempt = self.attempts;
            (self.asked, self.attempts) = (Some((to, self.now)), self.attempts + 1);
            let body = self.request.clone();
            self.apply(&Cause::Request { client: 1, operation: self.words.len() as u64, attempt, to, body })?;
        }
        self.queue.retain(|_, due| *due != Due::Look);
        self.schedule(self.now + SECOND / 2, Due::Look);
        Ok(())
    }

    /// The other client sends its write, but only once.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn ask_other(&mut self, to: NodeId) -> Result<(), Abort> {
        if self.other != 0 {
            return Ok(());
        }
        let session = self.sessions.get(&OTHER).copied().unwrap_or_default();
        let body =
            encode(&Request { session, sequence: 1, operation: Operation::Put(b"other", self.scene.other.as_bytes()) });
        self.other = raftbox_abi::hash(&body);
        self.apply(&Cause::Request { client: OTHER, operation: 1, attempt: 0, to, body })
    }

    /// Repeats the request, unless an answer can still come.
    pub(super) fn look(&mut self) -> Result<(), Abort> {
        if self.receipt != Receipt::Asked {
            return Ok(());
        }
        let is_on_its_way = self.flights.iter().any(|flight| flight.name.from == YOU || flight.name.to == YOU);
        let (asked, at) = self.asked.unwrap_or_default();
        let needs_another = self.leader().is_some_and(|leader| {
            let is_working =
                leader.node == asked && self.word_of(leader).is_some_and(|(index, _)| leader.commit < index);
            !is_working
        });
        if needs_another && !is_on_its_way && self.now >= at + SECOND * 8 / 5 {
            return self.ask();
        }
        self.schedule(self.now + SECOND / 2, Due::Look);
        Ok(())
    }
}

/// The bytes of a request.
pub(super) fn encode(request: &Request<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    request.encode(&mut bytes);
    bytes
}
