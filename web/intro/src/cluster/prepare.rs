//! Prepares a scene: nodes boot, a leader is elected, and the write comes to where the chapter needs it. Messages take no time.

use super::{Cluster, Due, OTHER, SECOND, encode};
use raftbox_abi::client::{Operation, Request};
use raftbox_event::{Cause, NodeId};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

impl<E: Engine<Turn>> Cluster<E> {
    /// Boots the nodes, elects a leader, and brings the write to where the scene needs it.
    pub(super) fn prepare(&mut self, word: &str) -> Result<(), Abort> {
        for node in 1..=self.scene.nodes {
            self.start(node)?;
        }
        let first = self.scene.first_leader;
        self.elect(first)?;
        for client in [1, OTHER] {
            self.send(client, first, 0, Request { session: 0, sequence: 0, operation: Operation::Register })?;
        }
        if let Some(leader) = self.scene.leader.filter(|leader| *leader != first) {
            // The first leader writes something that nobody else gets.
            self.side = vec![first];
            self.ask_other(first)?;
            self.settle()?;
            self.crash(first)?;
            self.side.clear();
            self.elect(leader)?;
        }
        self.take_word(word);
        let holders = self.scene.holders.clone();
        if !holders.is_empty() {
            for node in (1..=self.scene.nodes).filter(|node| !holders.contains(node)) {
                if self.computer(node).is_up {
                    self.crash(node)?;
                }
            }
            self.ask()?;
            self.settle()?;
        }
        if self.scene.leader.is_none() {
            self.crash(first)?;
        }
        self.begin()
    }

    /// The scene begins: from here on messages take time.
    fn begin(&mut self) -> Result<(), Abort> {
        self.queue.retain(|_, due| matches!(due, Due::Heartbeat(..)));
        (self.is_quick, self.elections, self.campaigns, self.copies_at_crash) = (false, 0, 0, None);
        self.has_question = false;
        for node in 1..=self.scene.nodes {
            let computer = self.computer_mut(node);
            computer.campaigns = 0;
            if computer.is_up && !computer.leads() {
                self.wait(node);
            }
        }
        for (after, wish) in self.scene.wishes.clone() {
            self.schedule(self.now + after, Due::Wish(wish));
        }
        // A heartbeat is on its way when the picture appears.
        if let Some(leader) = self.leader().map(|leader| leader.node) {
            self.wake(leader)?;
        }
        Ok(())
    }

    /// Lets all messages arrive, while the scene is prepared.
    fn settle(&mut self) -> Result<(), Abort> {
        while self.step(self.now + SECOND / 10)? {}
        Ok(())
    }

    /// A client sends a request, while the scene is prepared.
    fn send(&mut self, client: u32, to: NodeId, operation: u64, request: Request<'_>) -> Result<(), Abort> {
        self.apply(&Cause::Request { client, operation, attempt: 0, to, body: encode(&request) })?;
        self.settle()
    }

    /// A node becomes the leader, while the scene is prepared.
    fn elect(&mut self, node: NodeId) -> Result<(), Abort> {
        self.wake(node)?;
        self.settle()
    }
}
