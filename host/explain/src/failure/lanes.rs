//! Finds the background for the picture of a failure: the states over time, and the messages that began its steps.
//!
//! The *account* of a failure has a few *steps*, the events that led there. Its picture has a *lane* for each server,
//! and one each for the clients, the network and the members. A [`Phase`] is one state of a lane, such as "leader,
//! term 3" or "down". A [`Span`] is a phase with its first and last event. An [`Arrow`] is a message.
//!
//! [`FailureAccount::add_lanes`] reads the events of the run once more to find these. A *turn* is one run of a node
//! after one input. It begins with an [`Event::Cause`], and the node's effects follow.

use super::account::{Arrow, FailureAccount, Phase, Span};
use crate::account_line::{Lane, Line};
use crate::phrases::{Describe, cut_links, describe_members, shortened};
use crate::reply_labels::ReplyLabels;
use crate::view;
use raftbox_abi::note::{Body, Role};
use raftbox_event::datagram::Packet;
use raftbox_event::{Cause, Effect, Endpoint, Event, EventNumber, MessageName, Micros, NodeId, Operation, printable};
use raftbox_observe::facts::{Change, RaftFact};
use raftbox_observe::links::Cuts;
use raftbox_observe::logs::{Logs, Server};
use raftbox_observe::nodes::{Nodes, State};
use raftbox_observe::roster::Roster;
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};

/// The most characters of a message's description.
const MESSAGE_MAX: usize = 40;

/// The two things that a lane can show at once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Layer {
    /// The role of a server, the cut links, or the members.
    State,
    /// An entry that is not on the server's disk.
    Unsaved,
}

/// Follows the phases of all lanes, and keeps those that touch a step.
struct PhaseTracker<'a> {
    scenario: &'a Scenario,
    steps: Vec<EventRef>,
    /// The index of the entry that the violation is about. The picture shows how long it is not on each disk.
    entry: Option<u64>,
    /// The event of the violation.
    violation: EventNumber,

    /// The state of each node, as its own reports show it.
    nodes: Nodes,
    /// Reads the lines that ordinary servers print.
    logs: Logs,
    /// The role and the term that each running server has printed last.
    reported: BTreeMap<NodeId, Server>,
    exited: BTreeSet<NodeId>,
    /// The machines whose last role comes from a process that has ended. `nodes` forgets a role only at a crash.
    stale_roles: BTreeSet<NodeId>,
    cuts: Cuts,
    roster: Roster,

    /// The current phase of each layer, with its start.
    open: BTreeMap<(Lane, Layer), (Phase, EventRef)>,
    spans: Vec<Span>,
}

impl<'a> PhaseTracker<'a> {
    fn new(account: &FailureAccount, scenario: &'a Scenario) -> Self {
        Self {
            scenario,
            steps: account.steps().map(Line::moment).collect(),
            // The nodes of a lab, a student's programming assignment, report nothing about their disks.
            entry: if account.lab.is_none() { account.breach.entry } else { None },
            violation: account.breach.event,
            nodes: Nodes::new(scenario.nodes),
            logs: scenario.logs(),
            reported: BTreeMap::new(),
            exited: BTreeSet::new(),
            stale_roles: BTreeSet::new(),
            cuts: Cuts::default(),
            roster: Roster::default(),
            open: BTreeMap::new(),
            spans: Vec::new(),
        }
    }

    /// Ends the current phase of a layer, and begins a new one if there is one.
    fn set(&mut self, lane: Lane, layer: Layer, new: Option<Phase>, now: EventRef) {
        let key = (lane, layer);
        if self.open.get(&key).map(|(phase, _)| phase) == new.as_ref() {
            return;
        }

        let mut new_start = now;
        if let Some((phase, from)) = self.open.remove(&key) {
            // This compares times, because servers that lose their power together crash in different events.
            let touches_step = self.steps.iter().any(|step| (from.at..=now.at).contains(&step.at));
            let contains_step = lane != Lane::Network && self.steps.iter().any(|step| (from..now).contains(step));
            if from.at == now.at && !contains_step {
                // The phase took no time, so the next one replaces it.
                new_start = from;
            } else if touches_step {
                self.spans.push(Span { lane, phase, from: from.number(), to: Some(now.number()) });
            }
        }
        if let Some(phase) = new {
            self.open.insert(key, (phase, new_start));
        }
    }

    fn observe(&mut self, observed: &Observed<'_>) {
        let now = observed.moment();
        self.nodes.observe(observed);
        if self.scenario.has_programs() {
            self.reported.extend(self.logs.observe(observed.event).map(|line| (line.node, line.server)));
        }

        match *observed.event {
            Event::Cause(Cause::Link { from, to, up }) => {
                self.cuts.set(from, to, up);
                self.set(Lane::Network, Layer::State, cut_links(&self.cuts).map(Phase::Cut), now);
            }
            Event::Effect(Effect::Exited { node, .. }) => {
                self.exited.insert(node);
                self.stale_roles.insert(node);
            }
            Event::Cause(Cause::Boot { node, .. }) => _ = self.exited.remove(&node),
            _ if let Some((node, RaftFact { change: Change::Role { .. }, .. })) = RaftFact::of(observed.event) => {
                self.stale_roles.remove(&node);
            }
            _ => {}
        }

        if let Some(members) = self.new_members(observed) {
            self.set(Lane::Members, Layer::State, Some(Phase::Members(members)), now);
        }
        if let Some(id) = observed.event.node() {
            self.update_server(id, now);
        }
    }

    /// Sets both layers of a server's lane to its current state.
    fn update_server(&mut self, id: NodeId, now: EventRef) {
        let Some(node) = self.nodes.get(id) else { return };
        let is_down = !node.state.is_up() || self.exited.contains(&id);
        if is_down {
            self.reported.remove(&id);
        }

        let (role, term) = match self.reported.get(&id) {
            Some(printed) => (printed.role, printed.term),
            None if self.stale_roles.contains(&id) => (None, 0),
            None => (node.role, node.term),
        };
        let phase = match role {
            _ if is_down => Phase::Down,
            _ if node.state == State::Paused => Phase::Paused,
            Some(Role::Leader) => Phase::Leader(term),
            Some(Role::Candidate) => Phase::Candidate(term),
            _ => Phase::Running(term),
        };

        let unsaved_index = self.entry.filter(|index| !is_down && node.durable < *index && *index <= node.log.last());
        let unsaved = unsaved_index.map(|index| Phase::Unsaved(format!("{index}@{}", node.log.term(index))));
        // An entry that has reached the disk before the violation gets no span.
        if unsaved.is_none() && !is_down && now.number() < self.violation {
            self.open.remove(&(Lane::Server(id), Layer::Unsaved));
        }

        self.set(Lane::Server(id), Layer::State, Some(phase), now);
        self.set(Lane::Server(id), Layer::Unsaved, unsaved, now);
    }

    /// Describes the members, if raftbox's operator or a leader changes them in an event.
    fn new_members(&mut self, observed: &Observed<'_>) -> Option<String> {
        if let Some((node, operation)) = Operation::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
            if !matches!(operation, Operation::Confirms(_)) {
                return None;
            }
            return Some(self.roster.words(self.scenario.main_group()));
        }

        // The first entry has the initial members, which are no change.
        let Body::Config { index: 2.., voters, outgoing, learners } = &observed.note?.body else { return None };
        let is_leader = self.nodes.get(observed.event.node()?)?.role == Some(Role::Leader);
        if is_leader { Some(describe_members(voters, outgoing, learners)) } else { None }
    }
}

/// Returns the text on the arrow of a message. A packet without data gets no arrow.
fn arrow_text(scenario: &Scenario, name: MessageName, bytes: &[u8], describe: Describe<'_>) -> Option<String> {
    let packet = if scenario.has_programs() { Some(Packet::read(bytes)?) } else { None };
    let is_of_client = matches!((name.from, name.to), (Endpoint::Client(_), _) | (_, Endpoint::Client(_)));
    let text = match packet {
        Some(packet) if packet.bytes.is_empty() => return None,
        // The line of an operation already names it.
        _ if is_of_client => None,
        Some(packet) => packet.content(),
        None => describe(bytes),
    };
    Some(shortened(&printable(&text.unwrap_or_default()), MESSAGE_MAX))
}

/// The text on the arrow of a reply that has left before its data was saved.
pub(super) const EARLY_REPLY: &str = "early reply";

/// Looks for the message of a reply that has left before its data was saved.
struct EarlyReply {
    /// The event of the wrong step: that message, or the node's report of it earlier in its turn.
    step: EventNumber,
    /// Its receiver, if the violation names one.
    receiver: Option<Endpoint>,
    is_turn_over: bool,
    found: Option<(MessageName, Arrow)>,
}

impl EarlyReply {
    fn for_account(account: &FailureAccount) -> Option<Self> {
        let receiver = account.breach.others.first().copied();
        Some(Self { step: account.early_reply()?.event_number(), receiver, is_turn_over: false, found: None })
    }

    fn observe(&mut self, scenario: &Scenario, index: EventNumber, event: &Event<'_>) {
        match (event, &mut self.found) {
            _ if index < self.step => {}
            (&Event::Effect(Effect::Sent { message, bytes, .. }), None) if !self.is_turn_over => {
                let from = Lane::from(message.from);
                let to = Lane::from(message.to);
                let is_to_receiver = self.receiver.is_none_or(|receiver| receiver == message.to);
                let is_to_peer = to != from && to != Lane::Clients && is_to_receiver;
                if is_to_peer && arrow_text(scenario, message, bytes, &mut |_| None).is_some() {
                    // The picture can end before the reply arrives.
                    let arrow = Arrow { from, to, sent: self.step, arrived: index.next(), text: EARLY_REPLY.into() };
                    self.found = Some((message, arrow));
                }
            }
            (Event::Cause(Cause::Deliver { message, .. }), Some((name, arrow))) if message == name => {
                arrow.arrived = index;
            }
            // `Decide` injects a fault into the current turn, and does not end it.
            (Event::Effect(_) | Event::Cause(Cause::Decide { .. }), _) => {}
            (Event::Cause(_), _) => self.is_turn_over = true,
        }
    }
}

impl FailureAccount {
    /// Gives each step its lane, and adds the spans and the messages around the steps.
    pub fn add_lanes<'a>(
        &mut self,
        scenario: &Scenario,
        events: impl Iterator<Item = (Micros, Event<'a>)>,
        describe: Describe<'_>,
    ) {
        let last_step = self.steps().map(Line::event_number).max().unwrap_or(EventNumber::FIRST);
        let mut phases = PhaseTracker::new(self, scenario);
        let mut early_reply = EarlyReply::for_account(self);
        let mut replies = ReplyLabels::default();
        let mut reply_labels = BTreeMap::new();

        // For each message, the event at which its arrow would start, and its bytes.
        let mut departures = BTreeMap::new();
        // The message that began the current turn.
        let mut turn_input = None;
        // The last step in the current turn. The arrows of that turn's messages start at it.
        let mut step_of_turn = None;

        for (index, (at, event)) in EventNumber::enumerate(events) {
            // An early reply can leave after the last step, in the same turn.
            if index > last_step && matches!(event, Event::Cause(_)) {
                break;
            }
            if let Some(reply) = &mut early_reply {
                reply.observe(scenario, index, &event);
            }
            if index > last_step {
                continue;
            }

            phases.observe(&Observed { index: index.get(), at, event: &event, note: view::note(&event).as_ref() });
            reply_labels.extend(replies.observe(&event));
            match event {
                Event::Cause(ref cause) => {
                    turn_input = if let Cause::Deliver { message, .. } = cause { Some(*message) } else { None };
                    step_of_turn = None;
                }
                Event::Effect(Effect::Sent { message, bytes, .. }) => {
                    departures.insert(message, (step_of_turn.unwrap_or(index), bytes));
                }
                Event::Effect(_) => {}
            }

            // The first step of a turn gets an arrow, if a message from another lane began that turn.
            for step in self.chain.iter_mut().chain(&mut self.ending).filter(|step| step.event_number() == index) {
                let to = *step.lane.get_or_insert(view::lane(&event).map_or(Lane::Network, Lane::from));
                step_of_turn = Some(index);
                if let Some(name) = turn_input.take()
                    && Lane::from(name.to) == to
                    && Lane::from(name.from) != to
                    && let Some(&(sent, bytes)) = departures.get(&name)
                    && let Some(text) = arrow_text(scenario, name, bytes, describe)
                {
                    let text = reply_labels.remove(&name).unwrap_or(text);
                    self.messages.push(Arrow { from: name.from.into(), to, sent, arrived: index, text });
                }
            }
        }

        // A step that handles the reply has drawn it already.
        if let Some((_, reply)) = early_reply.and_then(|reply| reply.found)
            && !self.messages.iter().any(|arrow| (arrow.sent, arrow.to) == (reply.sent, reply.to))
        {
            self.messages.push(reply);
        }

        self.spans.extend(phases.spans);
        for ((lane, _), (phase, from)) in phases.open {
            self.spans.push(Span { lane, phase, from: from.number(), to: None });
        }
        self.spans.sort_by_key(|span| span.from);
    }
}
