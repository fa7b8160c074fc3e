//! Five nodes of raft-rs in a bare loop: no disks, no checks and no digest, and messages move as structs.
//!
//! This is the baseline for raftbox's speed. A *turn* is one input to one node, with all the work that it causes.

use anyhow::{Result, ensure};
use raft::eraftpb::{ConfState, Entry, Message};
use raft::storage::MemStorage;
use raft::{Config, RawNode, StateRole};
use rand_core::{Rng as _, SeedableRng as _};
use rand_pcg::Pcg64Mcg;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

const NODES: usize = 5;
/// The time between two ticks of a node, in microseconds.
const TICK: u64 = 10_000;
/// The time between two writes to node 0, in microseconds.
const WRITE: u64 = 5_000;
/// The shortest and the longest latency of a message, in microseconds.
const LATENCY: [u64; 2] = [1_000, 5_000];

/// The input of a turn.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Input {
    Tick(usize),
    Write,
    /// The message in this slot.
    Message(usize),
}

struct Network {
    now: u64,
    /// The future inputs, each with its time.
    queue: BinaryHeap<Reverse<(u64, Input)>>,
    /// The messages in flight. `Message` has no order, so the queue holds only an index into this list.
    slots: Vec<Option<Message>>,
    /// The indexes of the empty slots.
    free: Vec<usize>,
    chance: Pcg64Mcg,
}

impl Network {
    fn after(&mut self, time: u64, input: Input) {
        self.queue.push(Reverse((self.now + time, input)));
    }

    fn send(&mut self, messages: Vec<Message>) {
        for message in messages {
            let slot = self.free.pop().unwrap_or_else(|| {
                self.slots.push(None);
                self.slots.len() - 1
            });
            self.slots[slot] = Some(message);
            let latency = LATENCY[0] + self.chance.next_u64() % (LATENCY[1] - LATENCY[0]);
            self.after(latency, Input::Message(slot));
        }
    }
}

struct Node {
    raw: RawNode<MemStorage>,
    /// The number of applied writes.
    applied: u64,
}

impl Node {
    fn new(id: u64) -> Result<Self> {
        let store = MemStorage::new_with_conf_state(ConfState::from((1..=NODES as u64, [])));
        let config = Config {
            election_tick: 20,
            heartbeat_tick: 5,
            max_size_per_msg: 16 << 10,
            check_quorum: true,
            pre_vote: true,
            ..Config::new(id)
        };
        Ok(Self { raw: RawNode::new(&config, store, &slog::Logger::root(slog::Discard, slog::o!()))?, applied: 0 })
    }

    fn apply(&mut self, entries: &[Entry]) {
        self.applied += entries.iter().filter(|entry| !entry.data.is_empty()).count() as u64;
    }

    /// Saves, sends and applies all that the turn has left.
    fn end_turn(&mut self, network: &mut Network) -> Result<()> {
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            network.send(ready.take_messages());
            self.apply(&ready.take_committed_entries());
            if !ready.entries().is_empty() {
                self.raw.store().wl().append(ready.entries())?;
            }
            if let Some(state) = ready.hs() {
                self.raw.store().wl().set_hardstate(state.clone());
            }
            network.send(ready.take_persisted_messages());
            let mut rest = self.raw.advance(ready);
            if let Some(commit) = rest.commit_index() {
                self.raw.store().wl().mut_hard_state().commit = commit;
            }
            network.send(rest.take_messages());
            self.apply(&rest.take_committed_entries());
            self.raw.advance_apply();
        }
        Ok(())
    }
}

/// Runs the cluster for some simulated microseconds, and returns the number of its turns.
pub(crate) fn run(duration: u64) -> Result<u64> {
    let mut nodes = (1..=NODES as u64).map(Node::new).collect::<Result<Vec<_>>>()?;
    let (queue, slots, free) = Default::default();
    let mut network = Network { now: 0, queue, slots, free, chance: Pcg64Mcg::seed_from_u64(1) };
    (0..NODES).for_each(|node| network.after(node as u64 * 1_000, Input::Tick(node)));
    network.after(0, Input::Write);
    nodes[0].raw.campaign()?;
    let mut turns = 0;
    while let Some(Reverse((now, input))) = network.queue.pop().filter(|next| next.0.0 < duration) {
        (network.now, turns) = (now, turns + 1);
        let node = match input {
            Input::Tick(node) => {
                network.after(TICK, input);
                nodes[node].raw.tick();
                node
            }
            Input::Write => {
                network.after(WRITE, input);
                if nodes[0].raw.raft.state == StateRole::Leader {
                    nodes[0].raw.propose(Vec::new(), vec![7; 100])?;
                }
                0
            }
            Input::Message(slot) => {
                let message = network.slots[slot].take().expect("a message arrives once");
                network.free.push(slot);
                let node = usize::try_from(message.to - 1)?;
                nodes[node].raw.step(message)?;
                node
            }
        };
        nodes[node].end_turn(&mut network)?;
    }
    // The last few writes can still be in flight.
    ensure!(nodes.iter().all(|node| node.applied + 10 > duration / WRITE), "the nodes have not applied the writes");
    Ok(turns)
}
