//! Records the packets, turns and disk writes of programs, and finds the messages of a client's operation.
//!
//! A *turn* is one run of a program after one input. So the turn in which a client prints an answer names the packet with the reply.
//! The request is the last data before it on that connection. The same step leads from a proxy to the server behind it.

use crate::account_line::{ActionKind, Line};
use raftbox_check::programs::entry_in;
use raftbox_event::datagram::content::{self, Content};
use raftbox_event::datagram::{Packet, Purpose};
use raftbox_event::{
    Cause, Effect, Endpoint, Event, EventNumber, FileName, MessageName, Micros, NAMES_FILE, NodeId, SyncedBytes,
    is_server,
};
use raftbox_observe::EventRef;
use raftbox_observe::Observed;
use raftbox_observe::files::{Change, Files};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Returns the items whose events are in a range. The items must be in the order of their events.
pub(crate) fn within<'a, T>(items: &'a [T], events: &Range<EventNumber>, event: fn(&T) -> EventNumber) -> &'a [T] {
    let start = items.partition_point(|item| event(item) < events.start);
    let end = items.partition_point(|item| event(item) < events.end);
    &items[start..end.max(start)]
}

/// A packet that does more than acknowledge.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    ports: (u16, u16),
    sequence: Option<u64>,
    purpose: Purpose,
    pub(crate) has_data: bool,
    pub(crate) sent: EventRef,
    pub(crate) arrived: Option<EventRef>,
    /// The description of the packet.
    pub(crate) words: String,
    /// That of its data, if it is readable, such as `GET /value` or `200 OK`.
    pub(crate) content: Option<Content>,
    /// The name of a method in binary data.
    name: Option<String>,
}

/// Returns the first name such as `Raft.RequestVote` in the start of some bytes.
fn first_name(bytes: &[u8]) -> Option<String> {
    let mut words = bytes[..bytes.len().min(200)].split(|byte| !byte.is_ascii_alphabetic() && *byte != b'.');
    words
        .find(|word| word.len() >= 12 && word[1..word.len() - 1].contains(&b'.'))
        .map(|word| String::from_utf8_lossy(word).into())
}

/// Both ends of a connection, the lower machine first.
type Connection = [(NodeId, u16); 2];

impl Message {
    fn connection(&self) -> Connection {
        let (own, other) = ((self.from, self.ports.0), (self.to, self.ports.1));
        [own.min(other), own.max(other)]
    }

    /// Describes the readable part of it, to follow the name of a machine.
    fn gist(&self) -> String {
        match &self.name {
            Some(name) => format!(", which names {name}"),
            None if self.has_data && self.content.is_none() => String::new(),
            None => format!(": {}", self.words),
        }
    }

    /// Returns its departure as a line of an account.
    pub(crate) fn line(&self) -> Line {
        Line::new(self.sent, '→', &format!("S{} sends a message to S{}{}", self.from, self.to, self.gist()))
            .by(ActionKind::Send)
    }

    /// Whether its data has arrived in one of these events.
    pub(crate) fn brings_data(&self, events: &Range<EventNumber>) -> bool {
        self.has_data && self.arrived.is_some_and(|arrived| events.contains(&arrived.number()))
    }
}

/// A line of a history that begins an operation.
#[derive(Clone, Copy, Debug)]
struct Invoke {
    node: NodeId,
    began: EventRef,
    ended: Option<EventRef>,
}

/// A write to a file, and the first sync of the file after it.
#[derive(Clone, Debug)]
pub(crate) struct Write {
    pub(crate) moment: EventRef,
    node: NodeId,
    pub(crate) file: u32,
    pub(crate) bytes: Range<u64>,
    pub(crate) path: String,
    /// The events in which that sync began and succeeded.
    pub(crate) sync_began: Option<EventNumber>,
    pub(crate) synced: Option<EventNumber>,
}

/// The input of a turn.
#[derive(Clone, Copy, Debug, Default)]
enum Input {
    /// A message, by its place.
    Message(usize),
    /// Another input, in words.
    Other(&'static str),
    /// A packet without data, or a fault.
    #[default]
    Unknown,
}

impl Input {
    fn message(self) -> Option<usize> {
        if let Self::Message(place) = self { Some(place) } else { None }
    }
}

/// The messages of an operation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Exchange<'a> {
    /// The request and the reply of the server that answered. If that passed on the reply of another server, theirs follow.
    pub(crate) hops: Vec<(&'a Message, &'a Message)>,
    /// The messages of its client that can belong to it, with their replies.
    pub(crate) own: Vec<&'a Message>,
}

impl Exchange<'_> {
    /// Whether the client has talked to no other server than this one.
    pub(super) fn is_only_with(&self, server: NodeId) -> bool {
        self.own.iter().all(|one| one.from == server || one.to == server)
    }
}

/// The packets, turns and writes of a whole run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Traffic {
    /// The messages, in the order in which they were sent.
    pub(crate) messages: Vec<Message>,
    in_flight: BTreeMap<MessageName, usize>,
    /// The first event of each turn, and its input.
    turns: Vec<(EventNumber, Input)>,
    /// The operations by their first event, and the open one of each process.
    invokes: BTreeMap<EventNumber, Invoke>,
    open: BTreeMap<String, EventNumber>,
    writes: Vec<Write>,
    /// The changes that have given each file a path.
    namings: BTreeMap<(NodeId, u32), Vec<Change>>,
    /// The new size of a file in each event that sets one.
    pub(crate) truncates: BTreeMap<EventNumber, u64>,
    /// The causes that have let a program run.
    runs: Vec<(NodeId, EventRef)>,
    /// The writes to each file that no sync covers yet, and the start and the writes of each pending sync.
    unsynced: BTreeMap<(NodeId, u32), Vec<usize>>,
    syncing: BTreeMap<(NodeId, u64), (EventRef, Vec<usize>)>,
    /// The bytes that the next sync covers, if a note has limited it.
    next_bytes: Option<SyncedBytes>,
}

impl Traffic {
    pub(super) fn observe(&mut self, observed: &Observed<'_>, files: &Files) {
        let (event, moment) = (observed.number(), observed.moment());
        self.follow_runs(observed);
        match *observed.event {
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(Cause::Deliver { message, .. }) => {
                let place = self.in_flight.remove(&message);
                if let Some(place) = place {
                    self.messages[place].arrived = Some(moment);
                }
                self.turns.push((event, place.map_or(Input::Unknown, Input::Message)));
            }
            Event::Cause(ref cause) => {
                if let Cause::Synced { node, sync, status, .. } = *cause {
                    let (_, covered) = self.syncing.remove(&(node, sync)).unwrap_or_default();
                    covered.into_iter().for_each(|write| self.writes[write].synced = (status == 0).then_some(event));
                }
                let input = match cause {
                    Cause::Boot { .. } => Input::Other("it has just started"),
                    Cause::Wake { .. } => Input::Other("its turn began with a timer"),
                    Cause::Synced { status: 0, .. } => Input::Other("its turn began with the end of a sync"),
                    Cause::Synced { .. } => Input::Other("its turn began with a failed sync"),
                    _ => Input::Unknown,
                };
                self.turns.push((event, input));
            }
            // The receiver is down.
            Event::Effect(Effect::Moot { .. }) => {
                if let Some((_, Input::Message(place))) = self.turns.pop() {
                    self.messages[place].arrived = None;
                }
            }
            Event::Effect(Effect::Sent { message, bytes, .. }) => self.send(message, bytes, moment),
            Event::Effect(Effect::Printed { node, line }) => self.print(node, &String::from_utf8_lossy(line), moment),
            Event::Effect(Effect::Write { node, file, offset, len, .. }) if file != NAMES_FILE => {
                self.unsynced.entry((node, file)).or_default().push(self.writes.len());
                self.writes.push(Write {
                    moment,
                    node,
                    file,
                    bytes: offset..offset.saturating_add(len.into()),
                    path: files.name(node, file),
                    sync_began: None,
                    synced: None,
                });
            }
            Event::Effect(effect @ Effect::SyncFile { node, sync, .. }) if let Some(scope) = effect.sync_scope() => {
                let (file, bytes) = (scope.file(), self.next_bytes.take().unwrap_or(SyncedBytes::ALL));
                let is_covered = |write: &mut usize| !bytes.leaves_out(file, self.writes[*write].bytes.start);
                let covered = Vec::from_iter(self.unsynced.entry((node, file)).or_default().extract_if(.., is_covered));
                covered.iter().for_each(|write| self.writes[*write].sync_began = Some(event));
                self.syncing.insert((node, sync), (moment, covered));
            }
            Event::Effect(effect) if let Some((node, FileName::Given { file, .. })) = FileName::of(&effect) => {
                self.namings.entry((node, file)).or_default().extend(files.naming(node, file).cloned());
            }
            Event::Effect(Effect::Truncate { len, .. }) => _ = self.truncates.insert(event, len),
            Event::Effect(effect) => self.next_bytes = SyncedBytes::of(&effect),
        }
    }

    fn follow_runs(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Cause(Cause::Deliver { .. } | Cause::Boot { .. } | Cause::Wake { .. } | Cause::Synced { .. }) => {
                self.runs.extend(observed.event.node().map(|node| (node, observed.moment())));
            }
            Event::Effect(Effect::Moot { .. }) => {
                _ = self.runs.pop_if(|(_, cause)| cause.number().next() == observed.number());
            }
            _ => {}
        }
    }

    /// Returns the first event of a machine's last turn before a time.
    pub(crate) fn last_turn(&self, node: NodeId, before: Micros) -> Option<EventNumber> {
        self.runs.iter().rfind(|(of, cause)| *of == node && cause.at < before).map(|(_, cause)| cause.number())
    }

    /// Returns the last change before an event that has given a file its path.
    pub(crate) fn naming(&self, node: NodeId, file: u32, before: EventNumber) -> Option<&Change> {
        self.namings.get(&(node, file))?.iter().rfind(|change| change.moment.number() < before)
    }

    fn send(&mut self, name: MessageName, bytes: &[u8], sent: EventRef) {
        let Some(packet) = Packet::read(bytes).filter(|packet| !packet.is_quiet()) else { return };
        let Packet { ports, sequence, .. } = packet;
        let has_data = !packet.bytes.is_empty();
        let (from, to) = (name.from.program(), name.to.program());
        let content = if has_data { content::describe(packet.bytes) } else { None };
        self.in_flight.insert(name, self.messages.len());
        self.messages.push(Message {
            from,
            to,
            ports,
            sequence,
            has_data,
            sent,
            arrived: None,
            words: packet.words(),
            purpose: packet.purpose(),
            name: if content.is_some() { None } else { first_name(packet.bytes) },
            content,
        });
    }

    /// Notes the start or the end of an operation, if the line belongs to a history.
    fn print(&mut self, node: NodeId, line: &str, moment: EventRef) {
        let Some(entry) = entry_in(line) else { return };
        let Ok(entry) = serde_json::from_str::<Value>(&entry) else { return };
        let process = entry.get("process").unwrap_or(&entry["client"]).to_string();
        if entry["type"].as_str().is_some_and(|kind| kind.ends_with("invoke")) {
            self.invokes.insert(moment.number(), Invoke { node, began: moment, ended: None });
            self.open.insert(process, moment.number());
        } else if let Some(invoke) = self.open.remove(&process).and_then(|began| self.invokes.get_mut(&began)) {
            invoke.ended = Some(moment);
        }
    }

    /// Returns the first and the last line of the operation that begins in an event.
    pub(super) fn span(&self, began: EventNumber) -> Option<(EventRef, Option<EventRef>)> {
        self.invokes.get(&began).map(|invoke| (invoke.began, invoke.ended))
    }

    /// Returns the machine of the operation that begins in an event.
    pub(crate) fn client(&self, began: EventNumber) -> Option<NodeId> {
        self.invokes.get(&began).map(|invoke| invoke.node)
    }

    /// Returns the events of the turn with an event, and the message that began it.
    pub(crate) fn turn(&self, event: EventNumber) -> (Range<EventNumber>, Option<&Message>) {
        let next = self.turns.partition_point(|(first, _)| *first <= event);
        let (first, input) = next.checked_sub(1).map(|place| self.turns[place]).unwrap_or_default();
        let message = input.message().map(|place| &self.messages[place]);
        (first..self.turns.get(next).map_or(EventNumber::MAX, |(first, _)| *first), message)
    }

    /// Describes the input of the turn with an effect, as a clause.
    pub(crate) fn input_words(&self, event: EventNumber) -> Option<String> {
        match within(&self.turns, &(EventNumber::FIRST..event), |(first, _)| *first).last()?.1 {
            Input::Message(place) => {
                let message = &self.messages[place];
                let sender = Endpoint::of_node(message.from);
                Some(format!("its turn began with a message from {sender}{}", message.gist()))
            }
            Input::Other(words) => Some(words.into()),
            Input::Unknown => None,
        }
    }

    /// Returns the time at which a machine has begun the oldest sync in some events that has no answer.
    pub(crate) fn oldest_sync(&self, node: NodeId, events: &Range<EventNumber>) -> Option<Micros> {
        let own = self.syncing.range((node, 0)..=(node, u64::MAX)).map(|(_, (began, _))| began);
        own.filter(|began| events.contains(&began.number())).map(|began| began.at).min()
    }

    /// Returns the messages that were sent in some events.
    pub(crate) fn sent(&self, events: &Range<EventNumber>) -> &[Message] {
        within(&self.messages, events, |one| one.sent.number())
    }

    /// Whether a machine has asked another one for a connection in some events.
    pub(crate) fn connects(&self, from: NodeId, to: NodeId, events: &Range<EventNumber>) -> bool {
        self.sent(events).iter().any(|one| (one.from, one.to, one.purpose) == (from, to, Purpose::Connect))
    }

    /// Returns the messages that arrived in some events, in that order.
    pub(crate) fn arrived(&self, events: &Range<EventNumber>) -> impl DoubleEndedIterator<Item = &Message> + Clone {
        within(&self.turns, events, |(first, _)| *first)
            .iter()
            .filter_map(|(_, input)| Some(&self.messages[input.message()?]))
    }

    /// Returns the writes of a machine in some events.
    pub(crate) fn writes(&self, node: NodeId, events: &Range<EventNumber>) -> impl Iterator<Item = &Write> + Clone {
        within(&self.writes, events, |write| write.moment.number()).iter().filter(move |write| write.node == node)
    }

    /// Returns the request and the first packet of the reply that ends with `last`. Both arrived after the event `since`.
    fn pair<'a>(&'a self, last: &'a Message, since: EventNumber) -> Option<(&'a Message, &'a Message)> {
        let (events, connection) = (since..last.arrived?.number().next(), last.connection());
        let data = self.arrived(&events).rev().filter(|one| one.has_data && one.connection() == connection);
        let reply = data.clone().find(|one| one.from == last.from)?;
        let mut earlier =
            data.filter(|one| one.from != last.from && one.arrived.is_some_and(|at| at.number() < reply.sent.number()));
        let request = earlier.next()?;
        // Only the first part of a long reply of HTTP has its status.
        let parts = self.sent(&(request.arrived?.number()..reply.sent.number()));
        let is_start = |one: &&Message| one.content.as_ref().is_some_and(Content::begins_reply);
        let start = parts.iter().filter(|one| one.from == last.from && one.connection() == connection).find(is_start);
        Some((request, start.unwrap_or(reply)))
    }

    /// Returns the messages of the operation that begins in an event.
    pub(crate) fn exchange(&self, began: EventNumber) -> Exchange<'_> {
        let Some(&Invoke { node, ended: Some(ended), .. }) = self.invokes.get(&began) else {
            return Exchange::default();
        };
        let events = began..ended.number();
        let mut exchange = Exchange { hops: Vec::new(), own: self.own(node, &events) };
        let mut last = self.turn(ended.number()).1.filter(|message| message.to == node);
        // Each round finds one server. It is a proxy if its turn began with the same reply from another server.
        while let Some(packet) = last
            && let Some((request, reply)) = self.pair(packet, began)
            && is_server(reply.from)
        {
            if let Some((outer, _)) = exchange.hops.last()
                && !can_forward(request.content.as_ref(), outer.content.as_ref())
            {
                break;
            }
            exchange.hops.push((request, reply));
            let is_passed_on =
                |inner: &&Message| is_server(inner.from) && inner.content.is_some() && inner.content == reply.content;
            last = self.turn(reply.sent.number()).1.filter(is_passed_on);
        }
        exchange
    }

    /// Returns the messages that a client sends in the first turn of an operation, their replies, and its answers to those.
    fn own(&self, node: NodeId, events: &Range<EventNumber>) -> Vec<&Message> {
        let (mut connections, mut own) = (BTreeSet::new(), Vec::new());
        for message in self.sent(events) {
            let (turn, input) = self.turn(message.sent.number());
            let follows =
                turn.contains(&events.start) || input.is_some_and(|input| connections.contains(&input.connection()));
            if message.from == node && follows && (message.has_data || message.purpose == Purpose::Connect) {
                connections.insert(message.connection());
            }
            if connections.contains(&message.connection()) {
                own.push(message);
            }
        }
        own
    }

    /// Returns the messages from one server to another with the same content as a request, without those that TCP repeats.
    pub(crate) fn copies(&self, request: &Message, until: EventNumber) -> Vec<&Message> {
        let mut known = BTreeSet::new();
        let is_copy = |one: &&Message| {
            is_server(one.from) && is_server(one.to) && one.content.is_some() && one.content == request.content
        };
        let events = request.sent.number()..until;
        let copies = self.arrived(&events).filter(is_copy);
        copies.filter(|one| one.sequence.is_none() || known.insert((one.connection(), one.sequence))).collect()
    }
}

/// Whether a request between servers can be a forwarded one: it must have the verb of the original, if both are text.
/// Equal replies alone prove little, because a bare `200 OK` also acknowledges a replication.
fn can_forward(request: Option<&Content>, original: Option<&Content>) -> bool {
    request.zip(original).is_none_or(|(request, original)| request.has_verb_of(original))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_binary_request_can_be_a_forwarded_read() {
        let read = content::describe(b"GET /value HTTP/1.1\r\n").unwrap();
        assert!(can_forward(None, Some(&read)));
    }
}
