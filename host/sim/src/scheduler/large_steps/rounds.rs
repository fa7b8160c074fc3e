//! Passes the messages of large steps in rounds.
//!
//! A *large step* is an instruction of a scenario such as "S1 gets a write, and only S1 and S2 talk". Meanwhile each
//! new message is *held*. When all earlier messages have arrived and all syncs are done, the held messages depart
//! together: that is a *round*. A message between two participants of the step arrives, and any other one between nodes
//! is lost. The messages of clients always arrive. For a write at the leader S1, with the participant S2 and a limit of
//! one round:
//!
//! ```text
//! held messages              counted rounds   fate
//! client to S1               0                arrives
//! S1 to S2, S1 to S3         1                the first arrives, and the second is lost
//! S2 to S1                   at the limit     is lost, or stays held for the next step
//! ```

use super::history::History;
use super::raft_view::RaftView;
use crate::scheduler::queue::Item;
use crate::scheduler::step_list::StepId;
use raftbox_event::{Endpoint, MessageName, Micros, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::Talk;
use std::collections::VecDeque;

/// The most rounds in which nodes talk. Some Rafts never fall quiet.
const ROUNDS_MAX: u32 = 256;

/// The nodes that talk in one large step, and their rounds so far.
#[derive(Clone, Debug)]
pub(super) struct Conversation {
    pub(super) step: StepId,
    /// The node that acts first, or 0 if the step names none.
    pub(super) target: NodeId,
    pub(super) participants: NodeSet,
    /// The most rounds that the step allows.
    limit: Option<u32>,
    /// Whether the messages that remain at the limit stay held. Otherwise they are lost.
    keeps_leftovers: bool,
    /// The rounds that count towards the limit. Those of an election do not.
    counted_rounds: u32,
    total_rounds: u32,
}

impl Conversation {
    pub(super) fn new(step: StepId, target: NodeId, participants: NodeSet, talk: Talk) -> Self {
        Self {
            step,
            target,
            participants,
            limit: talk.rounds,
            keeps_leftovers: talk.holds,
            counted_rounds: 0,
            total_rounds: 0,
        }
    }

    /// Makes sure that no message of this step reaches these nodes, not even in a later step.
    pub(super) fn exclude(&mut self, nodes: NodeSet) {
        self.participants = self.participants - nodes;
        self.keeps_leftovers &= nodes.is_empty();
    }

    /// Makes the step's limit count from here.
    pub(super) fn restart_limit(&mut self) {
        self.counted_rounds = 0;
    }

    /// Forgets all rounds so far.
    pub(super) fn restart(&mut self) {
        self.counted_rounds = 0;
        self.total_rounds = 0;
    }

    /// Returns the nodes between which messages arrive.
    fn reachable_nodes(&self, raft: &RaftView) -> NodeSet {
        if self.total_rounds >= ROUNDS_MAX { NodeSet::EMPTY } else { self.participants & raft.up() }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct HeldMessage {
    pub(crate) name: MessageName,
    pub(crate) size: usize,
}

/// A message of a round, with the item that delivers or loses it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Departure {
    pub(crate) message: MessageName,
    pub(crate) due_at: Micros,
    pub(crate) item: Item,
}

#[derive(Clone, Debug)]
pub(super) struct Rounds {
    latency: Micros,
    held: Vec<HeldMessage>,
    /// The messages of the current round that the scheduler has not scheduled yet.
    departures: VecDeque<Departure>,
    /// The time before which large steps do not go on.
    busy_until: Micros,
    active_nodes: NodeSet,
    history: History,
}

impl Rounds {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            latency: scenario.network.latency.high.0.max(1),
            held: Vec::new(),
            departures: VecDeque::new(),
            busy_until: 0,
            active_nodes: NodeSet::EMPTY,
            history: History::new(scenario),
        }
    }

    pub(super) fn history(&self) -> &History {
        &self.history
    }

    pub(super) fn history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    pub(super) fn busy_until(&self) -> Micros {
        self.busy_until
    }

    pub(super) fn wait_until(&mut self, at: Micros) {
        self.busy_until = at;
    }

    pub(super) fn hold(&mut self, message: HeldMessage) {
        self.held.push(message);
        if let Endpoint::Node(sender) = message.name.from {
            self.mark_active(sender);
        }
    }

    pub(super) fn held_messages(&self) -> &[HeldMessage] {
        &self.held
    }

    pub(super) fn held_names(&self) -> impl Iterator<Item = MessageName> {
        self.held.iter().map(|message| message.name)
    }

    pub(super) fn take_held_messages(&mut self) -> Vec<HeldMessage> {
        std::mem::take(&mut self.held)
    }

    pub(super) fn mark_active(&mut self, node: NodeId) {
        self.active_nodes = self.active_nodes | NodeSet::only(node);
    }

    /// Returns the nodes that have sent a message or started a sync since the last call.
    pub(super) fn take_active_nodes(&mut self) -> NodeSet {
        std::mem::take(&mut self.active_nodes)
    }

    /// Prepares the next round of a conversation, and returns whether it has any message.
    pub(super) fn next_round(&mut self, conversation: &mut Conversation, raft: &RaftView, now: Micros) -> bool {
        let is_at_limit = conversation.limit.is_some_and(|limit| conversation.counted_rounds >= limit);
        if is_at_limit && conversation.keeps_leftovers {
            // Only the messages of clients depart.
            let leftovers = self.held.extract_if(.., |message| message.name.is_between_nodes()).collect();
            let has_messages = self.next_lost_round(now);
            self.held = leftovers;
            return has_messages;
        }

        let reachable = if is_at_limit { NodeSet::EMPTY } else { conversation.reachable_nodes(raft) };
        if self.holds_message_between_nodes() {
            conversation.total_rounds += 1;
            conversation.counted_rounds += 1;
        }
        self.prepare_departures(now, &|from, to| reachable.has(from) && reachable.has(to))
    }

    /// Like [`next_round`](Self::next_round), but only messages from and to the target arrive, and no limit applies.
    pub(super) fn next_election_round(
        &mut self,
        conversation: &mut Conversation,
        raft: &RaftView,
        now: Micros,
    ) -> bool {
        let candidate = conversation.target;
        let reachable = conversation.reachable_nodes(raft);
        if self.holds_message_between_nodes() {
            conversation.total_rounds += 1;
        }
        let passes = |from, to| reachable.has(from) && reachable.has(to) && (from == candidate || to == candidate);
        self.prepare_departures(now, &passes)
    }

    /// Prepares a round in which all messages between nodes are lost, and returns whether it has any message.
    pub(super) fn next_lost_round(&mut self, now: Micros) -> bool {
        self.prepare_departures(now, &|_, _| false)
    }

    pub(super) fn pop_departure(&mut self) -> Option<Departure> {
        self.departures.pop_front()
    }

    fn holds_message_between_nodes(&self) -> bool {
        self.held.iter().any(|message| message.name.is_between_nodes())
    }

    /// Makes all held messages depart, and returns whether there are any. `passes` says whether one between two nodes
    /// arrives.
    fn prepare_departures(&mut self, now: Micros, passes: &dyn Fn(NodeId, NodeId) -> bool) -> bool {
        // Each message gets its own time, because the queue shuffles items of the same time.
        for (due_at, HeldMessage { name, size }) in (now + self.latency..).zip(self.held.drain(..)) {
            let arrives = match (name.from, name.to) {
                (Endpoint::Node(from), Endpoint::Node(to)) => passes(from, to),
                _ => true,
            };
            let keep = self.history.record(name, size, arrives);
            let item = if arrives { Item::Deliver(name, 0, keep) } else { Item::Lose(name, keep) };
            self.departures.push_back(Departure { message: name, due_at, item });
            self.busy_until = due_at;
        }
        !self.departures.is_empty()
    }
}
