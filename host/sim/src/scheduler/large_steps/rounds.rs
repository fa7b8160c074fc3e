//! The messages of large steps: cuts, rounds, and the old messages that a later step can deliver.

use super::Running;
use crate::scheduler::Scheduler;
use crate::scheduler::node_steps::Done;
use crate::scheduler::queue::Item;
use raftbox_event::{Cause, Endpoint, MessageName, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Large, OldMessage};

/// The most rounds in which nodes talk. Some guests never fall quiet.
const ROUNDS_MAX: u32 = 256;

/// The most bytes of the messages that a walk keeps.
const KEPT_BYTES_MAX: usize = 16 << 20;

/// A message that the network keeps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Old {
    pub(super) message: OldMessage,
    name: MessageName,
    /// Its size. The scheduler cannot decode messages, so walks use the size to tell their kinds apart.
    pub(super) bytes: usize,
    /// The number of its deliveries so far.
    pub(super) copies: u32,
    /// The nodes whose disks were wiped after it was sent.
    wiped: NodeSet,
}

impl Old {
    /// Whether it may still arrive. A node with an empty disk is a new one, and could take old votes for its own.
    pub(super) fn may_arrive(&self) -> bool {
        !self.wiped.has(self.message.to)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) old: Vec<Old>,
    /// The messages that steps of the scenario name.
    named: Vec<OldMessage>,
    /// Whether a walk wants all messages.
    pub(super) keeps_all: bool,
    bytes: usize,
    /// The links of the messages in this step.
    links: Vec<(NodeId, NodeId)>,
    /// The sender of the message that this step redelivers, if its disk was wiped since. It must get no answer.
    pub(super) absent: NodeSet,
}

impl History {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let named = scenario.step.iter().filter_map(|step| match step.act {
            Act::Large(Large::Redeliver(message, _)) => Some(message),
            _ => None,
        });
        Self { named: named.collect(), ..Self::default() }
    }

    pub(super) fn begin_step(&mut self) {
        self.links.clear();
        self.absent = NodeSet::EMPTY;
    }

    /// Records that a node gets an empty disk.
    pub(super) fn wipe(&mut self, node: NodeId) {
        self.old.iter_mut().for_each(|old| old.wiped = old.wiped | NodeSet::only(node));
    }

    /// Takes a message of a step, and returns whether the network must keep it.
    fn keeps(&mut self, name: MessageName, bytes: usize, step: u32, arrives: bool) -> bool {
        let (Endpoint::Node(from), Endpoint::Node(to)) = (name.from, name.to) else { return false };
        let has_room = self.keeps_all && self.bytes + bytes <= KEPT_BYTES_MAX;
        if !self.keeps_all && !self.named.iter().any(|named| named.step == step) {
            return false;
        }
        self.links.push((from, to));
        let nth = self.links.iter().map(|link| u32::from(*link == (from, to))).sum();
        let message = OldMessage { from, to, step, nth };
        let keeps = has_room || self.named.contains(&message);
        if keeps {
            self.bytes += bytes;
            self.old.push(Old { message, name, bytes, copies: arrives.into(), wiped: self.absent });
        }
        keeps
    }
}

impl Scheduler {
    /// Cuts the links between these nodes and the others, and heals all other links.
    pub(super) fn split(&mut self, side: NodeSet) {
        let started = self.large.started();
        for from in started.iter() {
            for to in (started - NodeSet::only(from)).iter() {
                let up = side.has(from) == side.has(to);
                let (from, to) = (Endpoint::Node(from), Endpoint::Node(to));
                if self.network.is_up(from, to) != up {
                    self.apply(Cause::Link { from, to, up });
                }
            }
        }
    }

    /// Sends the waiting messages on their way, and returns whether there were any. With a `candidate`, only the messages from it and to
    /// it arrive, and the round does not count.
    pub(super) fn next_round(&mut self, running: &mut Running, candidate: Option<NodeId>) -> bool {
        let is_over = candidate.is_none() && running.limit.is_some_and(|limit| running.counted >= limit);
        if is_over && running.holds {
            // Only the messages of clients go on.
            let held: Vec<_> = self.large.outbox.extract_if(.., |(message, _)| message.is_between_nodes()).collect();
            let has_any = self.send_round(running, &|_, _| false);
            self.large.outbox = held;
            return has_any;
        }
        let among =
            if is_over || running.rounds >= ROUNDS_MAX { NodeSet::EMPTY } else { running.among & self.large.up() };
        if self.large.outbox.iter().any(|(message, _)| message.is_between_nodes()) {
            running.rounds += 1;
            running.counted += u32::from(candidate.is_none());
        }
        let passes = |from, to| among.has(from) && among.has(to) && candidate.is_none_or(|it| it == from || it == to);
        self.send_round(running, &passes)
    }

    /// Sends the waiting messages on their way. Those between nodes are lost, unless `passes` says otherwise.
    pub(super) fn send_round(&mut self, running: &Running, passes: &dyn Fn(NodeId, NodeId) -> bool) -> bool {
        let (mut outbox, step) = (std::mem::take(&mut self.large.outbox), self.script.own(running.number));
        let has_any = !outbox.is_empty();
        // Each gets its own time, because ties have no fixed order.
        for (at, (message, bytes)) in (self.now + self.large.latency..).zip(outbox.drain(..)) {
            let arrives = match (message.from, message.to) {
                (Endpoint::Node(from), Endpoint::Node(to)) => passes(from, to),
                _ => true,
            };
            let keep = self.large.history.keeps(message, bytes, step, arrives);
            self.network.record(message, at);
            self.queue.push(at, if arrives { Item::Deliver(message, 0, keep) } else { Item::Lose(message, keep) });
            self.large.busy_until = at;
            if !self.message_overrides.is_idle() {
                self.apply_overrides(message);
            }
        }
        self.large.outbox = outbox;
        has_any
    }

    /// Delivers an old message, whatever links are cut now.
    pub(super) fn redeliver(&mut self, message: OldMessage) -> Done {
        let OldMessage { from, to, step, nth } = message;
        let old = self.large.history.old.iter_mut().rfind(|old| old.message == message);
        let old = old.ok_or_else(|| format!("step {step} had no message {nth} from S{from} to S{to}"))?;
        if !old.may_arrive() {
            return Err(format!("the message was for S{to} with its earlier disk"));
        }
        let (message, copy, absent) = (old.name, old.copies, old.wiped & NodeSet::only(from));
        old.copies += 1;
        self.large.history.absent = absent;
        self.apply(Cause::Deliver { message, copy, keep: true, alterations: Vec::new() });
        Ok(())
    }
}
