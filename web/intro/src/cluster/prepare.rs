//! Brings a new cluster into the state with which a chapter of the introduction to Raft begins.
//!
//! The nodes are real, so that state needs a real history: boots, elections, writes and crashes. It runs before the
//! reader of the page sees anything, with almost no delays. The [`Scene`](crate::scene::Scene) describes the result.

use super::{Cluster, Due, OTHER, READER, SECOND, encode};
use raftbox_abi::client::{Operation, Request};
use raftbox_event::{Cause, NodeId};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

impl<E: Engine<Turn>> Cluster<E> {
    /// Prepares the scene, and begins it. `word` is the value of the reader's write.
    pub(super) fn prepare(&mut self, word: &str) -> Result<(), Abort> {
        for node in 1..=self.scene.nodes {
            self.start(node)?;
        }
        let first_leader = self.scene.first_leader;
        self.elect(first_leader)?;
        for client in [READER, OTHER] {
            self.open_session(client, first_leader)?;
        }

        // If the scene has another leader, the first one crashes with an entry that no other node has.
        if let Some(leader) = self.scene.leader.filter(|leader| *leader != first_leader) {
            self.side = vec![first_leader];
            self.send_other_write(first_leader)?;
            self.settle()?;
            self.crash(first_leader)?;
            self.side.clear();
            self.elect(leader)?;
        }

        // If some nodes must have the reader's write, send it while all others are down.
        self.set_word(word);
        let holders = self.scene.holders.clone();
        if !holders.is_empty() {
            for node in (1..=self.scene.nodes).filter(|node| !holders.contains(node)) {
                if self.computer(node).is_up {
                    self.crash(node)?;
                }
            }
            self.send_write()?;
            self.settle()?;
        }

        if self.scene.leader.is_none() {
            self.crash(first_leader)?;
        }
        self.begin()
    }

    /// Ends the preparation. From here on, messages take time, and timeouts run.
    fn begin(&mut self) -> Result<(), Abort> {
        self.is_preparing = false;

        // Forget the preparation.
        self.queue.retain(|_, due| matches!(due, Due::Heartbeat { .. }));
        self.elections = 0;
        self.campaigns = 0;
        self.copies_at_crash = None;
        self.has_question = false;

        for node in 1..=self.scene.nodes {
            let computer = self.computer_mut(node);
            computer.campaigns = 0;
            if computer.is_up && !computer.leads() {
                self.restart_timeout(node);
            }
        }
        for (delay, event) in self.scene.after_start.clone() {
            self.schedule(self.now + delay, Due::Scripted(event));
        }

        // The first picture already has heartbeats in flight.
        if let Some(leader) = self.leader().map(|leader| leader.node) {
            self.wake(leader)?;
        }
        Ok(())
    }

    /// Runs until nothing is due for a tenth of a second, so that all messages have arrived.
    fn settle(&mut self) -> Result<(), Abort> {
        while self.step(self.now + SECOND / 10)? {}
        Ok(())
    }

    /// Registers a client, so that the cluster applies each of its writes only once.
    fn open_session(&mut self, client: u32, leader: NodeId) -> Result<(), Abort> {
        let body = encode(&Request { session: 0, sequence: 0, operation: Operation::Register });
        self.apply(&Cause::Request { client, operation: 0, attempt: 0, to: leader, body })?;
        self.settle()
    }

    /// Lets a node time out, and win the election.
    fn elect(&mut self, node: NodeId) -> Result<(), Abort> {
        self.wake(node)?;
        self.settle()
    }
}
