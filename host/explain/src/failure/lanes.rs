//! Finds the background of an account's picture: the state of each server and of the network over time, and the messages that began the steps.
//!
//! Each server has a *lane*. A *span* is a stretch of a lane with one state, such as "leader, term 3" or "down".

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
    State,
    /// An entry that is not on the server's disk.
    Unsaved,
}

/// Follows the phases of all lanes, and keeps those that touch a step.
struct Phases<'a> {
    scenario: &'a Scenario,
    steps: Vec<EventRef>,
    /// The index of the entry whose way to the disks matters.
    entry: Option<u64>,
    /// The event of the violation.
    violation: EventNumber,
    nodes: Nodes,
    logs: Logs,
    reported: BTreeMap<NodeId, Server>,
    exited: BTreeSet<NodeId>,
    /// The machines whose last role comes from a process that has ended. `nodes` forgets it only when the machine crashes.
    outdated: BTreeSet<NodeId>,
    cuts: Cuts,
    roster: Roster,
    /// The current phase of each lane, and of each disk, with its start.
    open: BTreeMap<(Lane, Layer), (Phase, EventRef)>,
    spans: Vec<Span>,
}

impl<'a> Phases<'a> {
    fn new(account: &FailureAccount, scenario: &'a Scenario) -> Self {
        Self {
            scenario,
            steps: account.steps().map(Line::moment).collect(),
            // A lab notes no disks.
            entry: if account.lab.is_none() { account.breach.entry } else { None },
            violation: account.breach.event,
            nodes: Nodes::new(scenario.nodes),
            logs: scenario.logs(),
            reported: BTreeMap::new(),
            exited: BTreeSet::new(),
            outdated: BTreeSet::new(),
            cuts: Cuts::default(),
            roster: Roster::default(),
            open: BTreeMap::new(),
            spans: Vec::new(),
        }
    }

    /// Ends the current phase of a layer, and begins a new one if there is one.
    fn set(&mut self, key: (Lane, Layer), new: Option<Phase>, mut now: EventRef) {
        if self.open.get(&key).map(|(phase, _)| phase) == new.as_ref() {
            return;
        }
        if let Some((phase, from)) = self.open.remove(&key) {
            // Servers that lose their power together crash in different events.
            let is_touched = self.steps.iter().any(|step| (from.at..=now.at).contains(&step.at));
            let has_step = key.0 != Lane::Network && self.steps.iter().any(|step| (from..now).contains(step));
            if from.at == now.at && !has_step {
                // The phase took no time, so the next one replaces it.
                now = from;
            } else if is_touched {
                self.spans.push(Span { lane: key.0, phase, from: from.number(), to: Some(now.number()) });
            }
        }
        self.open.extend(new.map(|phase| (key, (phase, now))));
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
                self.set((Lane::Network, Layer::State), cut_links(&self.cuts).map(Phase::Cut), now);
            }
            Event::Effect(Effect::Exited { node, .. }) => {
                self.exited.insert(node);
                self.outdated.insert(node);
            }
            Event::Cause(Cause::Boot { node, .. }) => _ = self.exited.remove(&node),
            _ if let Some((node, RaftFact { change: Change::Role { .. }, .. })) = RaftFact::of(observed.event) => {
                self.outdated.remove(&node);
            }
            _ => {}
        }
        if let Some(members) = self.new_members(observed) {
            self.set((Lane::Members, Layer::State), Some(Phase::Members(members)), now);
        }
        let Some((id, node)) = observed.event.node().and_then(|id| Some((id, self.nodes.get(id)?))) else { return };
        let is_down = !node.state.is_up() || self.exited.contains(&id);
        if is_down {
            self.reported.remove(&id);
        }
        // A program reports its role in its log, and a guest in its notes.
        let noted = if self.outdated.contains(&id) { (None, 0) } else { (node.role, node.term) };
        let phase = match self.reported.get(&id).map_or(noted, |server| (server.role, server.term)) {
            _ if is_down => Phase::Down,
            _ if node.state == State::Paused => Phase::Paused,
            (Some(Role::Leader), term) => Phase::Leader(term),
            (Some(Role::Candidate), term) => Phase::Candidate(term),
            (_, term) => Phase::Running(term),
        };
        let unsaved = self.entry.filter(|index| !is_down && node.durable < *index && *index <= node.log.last());
        let unsaved = unsaved.map(|index| Phase::Unsaved(format!("{index}@{}", node.log.term(index))));
        // An entry that has reached the disk before the violation is no news.
        if unsaved.is_none() && !is_down && now.number() < self.violation {
            self.open.remove(&(Lane::Server(id), Layer::Unsaved));
        }
        self.set((Lane::Server(id), Layer::State), Some(phase), now);
        self.set((Lane::Server(id), Layer::Unsaved), unsaved, now);
    }

    /// Describes the members, if the operator or a leader changes them in an event.
    fn new_members(&mut self, observed: &Observed<'_>) -> Option<String> {
        if let Some((node, operation)) = Operation::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
            return matches!(operation, Operation::Confirms(_)).then(|| self.roster.words(self.scenario.main_group()));
        }
        let Body::Config { index: 2.., voters, outgoing, learners } = &observed.note?.body else { return None };
        let leads = self.nodes.get(observed.event.node()?)?.role == Some(Role::Leader);
        leads.then(|| describe_members(voters, outgoing, learners))
    }
}

/// Returns the words on the arrow of a message. A packet without data gets no arrow.
fn words(scenario: &Scenario, name: MessageName, bytes: &[u8], describe: Describe<'_>) -> Option<String> {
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

/// The words on the arrow of a reply that has left before its data was saved.
pub(super) const EARLY_REPLY: &str = "early reply";

/// Looks for the message of a reply that has left before its data was saved.
struct EarlyReply {
    /// The event of the wrong step: that message, or a note or a fact before it in its turn.
    step: EventNumber,
    /// Its receiver, if the violation names one.
    receiver: Option<Endpoint>,
    is_turn_over: bool,
    found: Option<(MessageName, Arrow)>,
}

impl EarlyReply {
    fn of(account: &FailureAccount) -> Option<Self> {
        let receiver = account.breach.others.first().copied();
        Some(Self { step: account.early_reply()?.event_number(), receiver, is_turn_over: false, found: None })
    }

    fn observe(&mut self, scenario: &Scenario, index: EventNumber, event: &Event<'_>) {
        match (event, &mut self.found) {
            _ if index < self.step => {}
            (&Event::Effect(Effect::Sent { message, bytes, .. }), None) if !self.is_turn_over => {
                let (from, to) = (Lane::from(message.from), Lane::from(message.to));
                let is_to_peer = to != from && to != Lane::Clients && self.receiver.is_none_or(|it| it == message.to);
                if is_to_peer && words(scenario, message, bytes, &mut |_| None).is_some() {
                    // The picture can end before the reply arrives.
                    let arrow = Arrow { from, to, sent: self.step, arrived: index.next(), text: EARLY_REPLY.into() };
                    self.found = Some((message, arrow));
                }
            }
            (Event::Cause(Cause::Deliver { message, .. }), Some((name, arrow))) if message == name => {
                arrow.arrived = index;
            }
            (Event::Effect(_) | Event::Cause(Cause::Decide { .. }), _) => {}
            (Event::Cause(_), _) => self.is_turn_over = true,
        }
    }
}

impl FailureAccount {
    /// Gives each step its lane, and adds the spans and the messages around the steps. It reads the events up to the end of the last step's turn.
    #[doc(hidden)]
    pub fn add_lanes<'a>(
        &mut self,
        scenario: &Scenario,
        events: impl Iterator<Item = (Micros, Event<'a>)>,
        describe: Describe<'_>,
    ) {
        let last = self.steps().map(Line::event_number).max().unwrap_or(EventNumber::FIRST);
        let mut phases = Phases::new(self, scenario);
        let mut sent = BTreeMap::new();
        // The message that began the current turn, and the step in that turn, from which its own messages start.
        let (mut input, mut step_of_turn) = (None, None);
        let mut early_reply = EarlyReply::of(self);
        let mut replies = ReplyLabels::default();
        let mut labels = BTreeMap::new();
        for (index, (at, event)) in EventNumber::enumerate(events) {
            if index > last && matches!(event, Event::Cause(_)) {
                break;
            }
            if let Some(reply) = &mut early_reply {
                reply.observe(scenario, index, &event);
            }
            if index > last {
                continue;
            }

            phases.observe(&Observed { index: index.get(), at, event: &event, note: view::note(&event).as_ref() });
            labels.extend(replies.observe(&event));
            match event {
                Event::Cause(Cause::Deliver { message, .. }) => (input, step_of_turn) = (Some(message), None),
                Event::Cause(_) => (input, step_of_turn) = (None, None),
                Event::Effect(Effect::Sent { message, bytes, .. }) => {
                    sent.insert(message, (step_of_turn.unwrap_or(index), bytes));
                }
                Event::Effect(_) => {}
            }
            for step in self.chain.iter_mut().chain(&mut self.ending).filter(|step| step.event_number() == index) {
                let to = *step.lane.get_or_insert(view::lane(&event).map_or(Lane::Network, Lane::from));
                step_of_turn = Some(index);
                if let Some(name) = input.take()
                    && Lane::from(name.to) == to
                    && Lane::from(name.from) != to
                    && let Some(&(sent, bytes)) = sent.get(&name)
                    && let Some(text) = words(scenario, name, bytes, describe)
                {
                    let text = labels.remove(&name).unwrap_or(text);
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
        let open = phases.open.into_iter().map(|((lane, _), (phase, from))| Span {
            lane,
            phase,
            from: from.number(),
            to: None,
        });
        self.spans.extend(phases.spans.into_iter().chain(open));
        self.spans.sort_by_key(|span| span.from);
    }
}
