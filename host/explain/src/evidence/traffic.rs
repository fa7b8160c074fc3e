//! Records the packets and the turns of programs, and the events in which clients begin and end their operations.
//!
//! Each event is a *cause*, such as a packet that arrives or a timer, or an *effect* of the last cause. A *turn* is one
//! cause, its *input*, with its effects. Turns never overlap, so the number of an effect is enough to find its input.
//! The explanation of a failure uses that to say why a program acted, and `exchange` to find the messages of an
//! operation.

use super::message::Message;
use raftbox_check::programs::entry_in;
use raftbox_event::datagram::Purpose;
use raftbox_event::{Cause, Effect, Endpoint, Event, EventNumber, MessageName, Micros, NodeId, is_server};
use raftbox_observe::{EventRef, Observed};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Returns the items whose events are in a range. The items must be in the order of their events.
pub(crate) fn within<'a, T>(items: &'a [T], events: &Range<EventNumber>, event: fn(&T) -> EventNumber) -> &'a [T] {
    let start = items.partition_point(|item| event(item) < events.start);
    let end = items.partition_point(|item| event(item) < events.end);
    &items[start..end.max(start)]
}

/// The events in which a client has printed the start and the end of an operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Invocation {
    pub(super) client: NodeId,
    pub(super) began: EventRef,
    pub(super) ended: Option<EventRef>,
}

/// The input of a turn.
#[derive(Clone, Copy, Debug, Default)]
enum Input {
    /// A message, as its index in [`Traffic::messages`].
    Message(usize),
    /// Another input, as a part of a sentence, such as "it has just started".
    Other(&'static str),
    /// A fault, or a packet that is not recorded, such as a bare acknowledgement.
    #[default]
    Unknown,
}

#[derive(Clone, Copy, Debug, Default)]
struct TurnStart {
    event: EventNumber,
    input: Input,
}

/// A turn, as [`Traffic::turn_containing`] finds it.
pub(crate) struct Turn<'a> {
    pub(crate) events: Range<EventNumber>,
    /// Its input, if that is a message.
    pub(super) message: Option<&'a Message>,
}

/// A cause that has let a program run. A fault also begins a turn, but is no wakeup.
#[derive(Clone, Copy, Debug)]
struct Wakeup {
    node: NodeId,
    moment: EventRef,
}

/// The packets and turns of a whole run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Traffic {
    /// The messages, in the order in which they were sent.
    pub(crate) messages: Vec<Message>,
    /// The index of each message that has not been delivered.
    in_flight: BTreeMap<MessageName, usize>,
    turns: Vec<TurnStart>,
    wakeups: Vec<Wakeup>,
    /// The operations, by their first event.
    invocations: BTreeMap<EventNumber, Invocation>,
    /// The first event of the operation for which each process waits. A *process* is one sequential client in a
    /// history.
    pending_by_process: BTreeMap<String, EventNumber>,
}

impl Traffic {
    /// Processes the next event.
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let moment = observed.moment();
        match *observed.event {
            // `Decide` records a fault that was injected inside the current turn, so it begins no new one.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(ref cause) => self.begin_turn(cause, observed),
            // `Moot` says that the simulator has ignored the last cause.
            Event::Effect(Effect::Moot { .. }) => self.cancel_ignored_turn(moment.number()),
            Event::Effect(Effect::Sent { message: name, bytes, .. }) => {
                if let Some(message) = Message::decode(name, bytes, moment) {
                    self.in_flight.insert(name, self.messages.len());
                    self.messages.push(message);
                }
            }
            Event::Effect(Effect::Printed { node, line }) => {
                self.record_history_line(node, &String::from_utf8_lossy(line), moment);
            }
            Event::Effect(_) => {}
        }
    }

    fn begin_turn(&mut self, cause: &Cause, observed: &Observed<'_>) {
        let moment = observed.moment();
        if matches!(cause, Cause::Deliver { .. } | Cause::Boot { .. } | Cause::Wake { .. } | Cause::Synced { .. })
            && let Some(node) = observed.event.node()
        {
            self.wakeups.push(Wakeup { node, moment });
        }

        let input = match cause {
            Cause::Deliver { message, .. } => self.record_arrival(*message, moment),
            Cause::Boot { .. } => Input::Other("it has just started"),
            Cause::Wake { .. } => Input::Other("its turn began with a timer"),
            Cause::Synced { status: 0, .. } => Input::Other("its turn began with the end of a sync"),
            Cause::Synced { .. } => Input::Other("its turn began with a failed sync"),
            _ => Input::Unknown,
        };
        self.turns.push(TurnStart { event: moment.number(), input });
    }

    fn record_arrival(&mut self, name: MessageName, moment: EventRef) -> Input {
        let Some(index) = self.in_flight.remove(&name) else { return Input::Unknown };
        self.messages[index].arrived = Some(moment);
        Input::Message(index)
    }

    /// Undoes the last turn. The event `notice` says that its cause was ignored, for example as the receiver is down.
    fn cancel_ignored_turn(&mut self, notice: EventNumber) {
        self.wakeups.pop_if(|wakeup| wakeup.moment.number().next() == notice);
        if let Some(TurnStart { input: Input::Message(index), .. }) = self.turns.pop() {
            self.messages[index].arrived = None;
        }
    }

    /// Records the start or the end of an operation, if a printed line has a JSON entry of a history.
    fn record_history_line(&mut self, client: NodeId, line: &str, moment: EventRef) {
        let Some(json) = entry_in(line) else { return };
        let Ok(entry) = serde_json::from_str::<Value>(&json) else { return };
        // An entry names its sequential client in the field `process`, or else in `client`.
        let process = entry.get("process").unwrap_or(&entry["client"]).to_string();
        let begins_operation = entry["type"].as_str().is_some_and(|kind| kind.ends_with("invoke"));

        if begins_operation {
            self.invocations.insert(moment.number(), Invocation { client, began: moment, ended: None });
            self.pending_by_process.insert(process, moment.number());
        } else if let Some(began) = self.pending_by_process.remove(&process)
            && let Some(invocation) = self.invocations.get_mut(&began)
        {
            invocation.ended = Some(moment);
        }
    }

    /// Returns the operation that begins in an event.
    pub(super) fn invocation(&self, began: EventNumber) -> Option<Invocation> {
        self.invocations.get(&began).copied()
    }

    /// Returns the machine of the operation that begins in an event.
    pub(crate) fn client_machine(&self, began: EventNumber) -> Option<NodeId> {
        Some(self.invocation(began)?.client)
    }

    /// Returns the last cause before a time that has let the program of a machine run.
    pub(crate) fn last_wakeup(&self, node: NodeId, before: Micros) -> Option<EventNumber> {
        let wakeup = self.wakeups.iter().rfind(|wakeup| wakeup.node == node && wakeup.moment.at < before)?;
        Some(wakeup.moment.number())
    }

    pub(crate) fn turn_containing(&self, event: EventNumber) -> Turn<'_> {
        let next_index = self.turns.partition_point(|turn| turn.event <= event);
        let start = self.turns[..next_index].last().copied().unwrap_or_default();
        let end = self.turns.get(next_index).map_or(EventNumber::MAX, |next| next.event);
        Turn { events: start.event..end, message: self.message_in(start.input) }
    }

    fn message_in(&self, input: Input) -> Option<&Message> {
        match input {
            Input::Message(index) => Some(&self.messages[index]),
            Input::Other(_) | Input::Unknown => None,
        }
    }

    /// Describes the input of the turn that has an effect, as a clause.
    pub(crate) fn describe_input(&self, effect: EventNumber) -> Option<String> {
        let turn = within(&self.turns, &(EventNumber::FIRST..effect), |turn| turn.event).last()?;
        match turn.input {
            Input::Message(index) => {
                let message = &self.messages[index];
                let sender = Endpoint::of_node(message.from);
                Some(format!("its turn began with a message from {sender}{}", message.content_suffix()))
            }
            Input::Other(clause) => Some(clause.into()),
            Input::Unknown => None,
        }
    }

    /// Returns the messages that were sent in some events.
    pub(crate) fn sent_in(&self, events: &Range<EventNumber>) -> &[Message] {
        within(&self.messages, events, |message| message.sent.number())
    }

    /// Returns the messages that arrived in some events, in the order of their arrival.
    pub(crate) fn arrived_in(
        &self,
        events: &Range<EventNumber>,
    ) -> impl DoubleEndedIterator<Item = &Message> + Clone + use<'_> {
        within(&self.turns, events, |turn| turn.event).iter().filter_map(|turn| self.message_in(turn.input))
    }

    /// Returns the event that first sent the data of a message. TCP sends a lost segment again.
    pub(super) fn first_sent(&self, message: &Message) -> EventRef {
        let earlier = self.sent_in(&(EventNumber::FIRST..message.sent.number())).iter().rev();
        // An earlier connection can have had the same ports.
        let on_connection = earlier
            .filter(|other| other.connection() == message.connection())
            .take_while(|other| other.purpose != Purpose::Connect);
        on_connection.filter(|other| other.is_copy_of(message)).last().unwrap_or(message).sent
    }

    /// Whether a machine has asked another one for a connection in some events.
    pub(crate) fn connects(&self, from: NodeId, to: NodeId, events: &Range<EventNumber>) -> bool {
        let mut sent = self.sent_in(events).iter();
        sent.any(|message| message.from == from && message.to == to && message.purpose == Purpose::Connect)
    }

    /// Returns the messages between servers with the same content as a request, without those that TCP repeats.
    pub(super) fn forwarded_copies(&self, request: &Message, until: EventNumber) -> Vec<&Message> {
        let events = request.sent.number()..until;
        let mut segments = BTreeSet::new();
        let mut copies = Vec::new();
        for message in self.arrived_in(&events) {
            let is_copy = is_server(message.from) && is_server(message.to) && message.has_same_content(request);
            if !is_copy {
                continue;
            }

            let is_new = message.sequence.is_none() || segments.insert((message.connection(), message.sequence));
            if is_new {
                copies.push(message);
            }
        }
        copies
    }
}
