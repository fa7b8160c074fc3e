//! Sends writes to each cut-off server shortly before the network heals.
//!
//! The workers of the built-in client leave a server that does not answer. So late in a partition, a deposed leader
//! would have no write pending. But only such a write shows whether it acknowledges an entry that its successor has
//! replaced:
//!
//! ```text
//! 1.00 s   S1 is cut off, and still believes that it leads
//! 2.92 s   write 800001 to k0 at S1       S1 appends it at index 8
//! 3.00 s   the network heals              S2 replaces index 8, and S1 commits that entry
//! 3.01 s   S1 answers "done"              so the client reads k0 at once, before another write hides the loss
//! ```
//!
//! A server is *cut off* if it cannot exchange messages with a majority. That follows from the links alone, so raftbox
//! need not know the leader. The times follow from the steps, so a plan with its random faults written out as steps has
//! the same writes.

use super::orders;
use crate::scheduler::network::Network;
use crate::scheduler::nodes::Nodes;
use crate::scheduler::queue::Item;
use crate::scheduler::timeline::Timeline;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::{Access, ClientId, Endpoint, Event, Micros, NodeId, Order};
use raftbox_observe::client_line::answer_in;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::Act;
use std::collections::{BTreeMap, BTreeSet};

const CLIENT: ClientId = 1;
/// The first id of an order, which is also its value. The client's own values are lower, and those of moves higher.
const FIRST_NUMBER: u32 = 800_000;
/// The longest time from each of two writes to the heal. The early one has time to reach the server's log. The late one
/// is still pending even if the server's timeout is short.
const LEADS_MAX: [Micros; 2] = [200_000, 30_000];

#[derive(Clone, Debug)]
pub(super) struct HealWrites {
    seed: u64,
    key_count: u32,
    /// The servers whose store the client uses.
    servers: NodeSet,
    /// The end of the fault window, which heals all links.
    heals_at: Micros,
    /// The times of the heals that have their writes scheduled.
    covered_heals: BTreeSet<Micros>,
    next_number: u32,
    next_key: u32,
    /// The key of each write that has no answer yet, by the id of its order.
    pending_writes: BTreeMap<u32, u32>,
    /// The keys of acknowledged writes that the client has yet to read.
    keys_to_read: Vec<u32>,
}

impl HealWrites {
    /// Returns `None` if this seed's mix has no such writes, or if the client takes no orders.
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Option<Box<Self>> {
        let key_count = scenario.registers_of(CLIENT).filter(|_| scenario.faults.write_before_heal)?;
        Some(Box::new(Self {
            seed,
            key_count,
            servers: scenario.main_group(),
            heals_at: scenario.duration.0,
            covered_heals: BTreeSet::new(),
            next_number: FIRST_NUMBER,
            next_key: 0,
            pending_writes: BTreeMap::new(),
            keys_to_read: Vec::new(),
        }))
    }

    /// Schedules the writes before each step that heals links, and before the end of the fault window.
    pub(super) fn schedule_before_heals<'a>(
        &mut self,
        steps: impl Iterator<Item = (Micros, &'a Act)>,
        timeline: &mut Timeline,
    ) {
        let heals = steps.filter(|(_, act)| matches!(act, Act::Heal(from, to) if from != to || from.is_empty()));
        for at in heals.map(|(at, _)| at).chain([self.heals_at]) {
            if !self.covered_heals.insert(at) {
                continue;
            }
            let mut draw = Draw::new(self.seed, Concern::HealWrite, [at, 0, 0]);
            for lead_max in LEADS_MAX {
                let lead = lead_max / 2 + draw.below(lead_max / 2);
                timeline.schedule(at.saturating_sub(lead).max(timeline.now()), Item::HealWrites);
            }
        }
    }

    /// Orders a write at each member that runs, and is cut off.
    pub(super) fn write(&mut self, members: NodeSet, nodes: &Nodes, network: &Network, timeline: &mut Timeline) {
        let members = members & self.servers;
        for server in members.iter().filter(|server| is_cut_off(*server, members, network)) {
            if !nodes[server].is_up || nodes[server].has_exited {
                continue;
            }
            // Each write has another key than the last one, so that it does not hide that one's loss.
            let key = self.next_key;
            self.next_key = (key + 1) % self.key_count;
            self.pending_writes.insert(self.next_number, key);
            self.give(server, key, Access::Write(self.next_number.into()), nodes, timeline);
        }
    }

    /// Schedules the reads for a write that an event shows to be acknowledged.
    pub(super) fn observe(&mut self, event: &Event<'_>, timeline: &mut Timeline) {
        if !self.pending_writes.is_empty()
            && let Some((id, answer)) = answer_in(event)
            && let Some(key) = self.pending_writes.remove(&id)
            && answer == "done"
        {
            self.keys_to_read.push(key);
            timeline.schedule(timeline.now(), Item::HealReads);
        }
    }

    /// Orders the reads of the acknowledged keys. They go to each member, because only the leader may answer.
    pub(super) fn read(&mut self, members: NodeSet, nodes: &Nodes, timeline: &mut Timeline) {
        for key in std::mem::take(&mut self.keys_to_read) {
            for server in (members & self.servers).iter() {
                self.give(server, key, Access::Read, nodes, timeline);
            }
        }
    }

    fn give(&mut self, server: NodeId, key: u32, access: Access, nodes: &Nodes, timeline: &mut Timeline) {
        // After a heal, TCP can take a while to send again. So a write waits longer than usual for its reply.
        let order = Order { id: self.next_number, server, key, access, insists: access != Access::Read };
        self.next_number += 1;
        // A client that has not started, or has ended, sends no operations of its own either.
        _ = orders::give(CLIENT, order, nodes, timeline);
    }
}

fn is_cut_off(server: NodeId, members: NodeSet, network: &Network) -> bool {
    let connects = |from, to| network.connects(Endpoint::Node(from), Endpoint::Node(to));
    let reached = members.filter(|peer| peer == server || (connects(server, peer) && connects(peer, server)));
    2 * reached.len() <= members.len()
}
