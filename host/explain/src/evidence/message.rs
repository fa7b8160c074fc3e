//! One packet between programs, as the *account*, the short explanation of a failure, describes it.
//!
//! Programs speak their own protocols, so a [`Message`] has only what the wire shows. That is the connection, the text
//! of a readable protocol such as HTTP, or a guess at the method in binary data. `traffic` keeps all messages of a run.

use crate::account_line::{ActionKind, Line};
use raftbox_event::datagram::content::{self, Content};
use raftbox_event::datagram::{Packet, Purpose};
use raftbox_event::{EventNumber, MessageName, NodeId};
use raftbox_observe::EventRef;
use std::ops::Range;

/// The number of bytes at the start of binary data that are searched for the name of a method.
const METHOD_SEARCH_BYTES: usize = 200;
/// The length of the shortest word that counts as such a name.
const METHOD_NAME_MIN: usize = 12;

/// The machine and the port of both ends of a connection. The lower machine is first, so both directions are equal.
pub(super) type Connection = [(NodeId, u16); 2];

/// A packet that does more than acknowledge.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    from_port: u16,
    to_port: u16,
    /// Its TCP sequence number, which a retransmission shares.
    pub(super) sequence: Option<u64>,
    pub(super) purpose: Purpose,
    pub(crate) has_data: bool,
    pub(crate) sent: EventRef,
    pub(crate) arrived: Option<EventRef>,
    /// The description of the whole packet.
    pub(super) description: String,
    /// The description of its data, if that is readable, such as `GET /value` or `200 OK`.
    pub(crate) content: Option<Content>,
    /// The name of a method in binary data.
    method_name: Option<String>,
}

impl Message {
    /// Decodes a packet at its departure. Returns `None` if it is unreadable, or only acknowledges or probes.
    pub(super) fn decode(name: MessageName, bytes: &[u8], sent: EventRef) -> Option<Self> {
        let packet = Packet::read(bytes)?;
        if packet.is_quiet() {
            return None;
        }

        let (from_port, to_port) = packet.ports;
        let has_data = !packet.bytes.is_empty();
        let content = if has_data { content::describe(packet.bytes) } else { None };
        let method_name = if content.is_some() { None } else { find_method_name(packet.bytes) };
        Some(Self {
            from: name.from.program(),
            to: name.to.program(),
            from_port,
            to_port,
            sequence: packet.sequence,
            purpose: packet.purpose(),
            has_data,
            sent,
            arrived: None,
            description: packet.words(),
            content,
            method_name,
        })
    }

    pub(super) fn connection(&self) -> Connection {
        let sender = (self.from, self.from_port);
        let receiver = (self.to, self.to_port);
        [sender.min(receiver), sender.max(receiver)]
    }

    /// Whether both carry the same segment of data on one connection, as they do if TCP repeats a lost one.
    pub(super) fn is_copy_of(&self, other: &Self) -> bool {
        self.has_data && self.from == other.from && self.sequence.is_some() && self.sequence == other.sequence
    }

    /// Whether both messages are readable, and say the same.
    pub(super) fn has_same_content(&self, other: &Self) -> bool {
        self.content.is_some() && self.content == other.content
    }

    /// Whether its data has arrived in one of these events.
    pub(super) fn brings_data(&self, events: &Range<EventNumber>) -> bool {
        self.has_data && self.arrived.is_some_and(|arrived| events.contains(&arrived.number()))
    }

    /// Describes its readable part, to follow words such as "a message to S2".
    pub(super) fn content_suffix(&self) -> String {
        match &self.method_name {
            Some(name) => format!(", which names {name}"),
            None if self.has_data && self.content.is_none() => String::new(),
            None => format!(": {}", self.description),
        }
    }

    /// Returns its departure as a line of an account.
    pub(crate) fn line(&self) -> Line {
        let text = format!("S{} sends a message to S{}{}", self.from, self.to, self.content_suffix());
        Line::new(self.sent, '→', &text).with_action(ActionKind::Send)
    }
}

/// Returns the first long word with an inner dot, such as `Raft.RequestVote`, in the start of some bytes.
fn find_method_name(bytes: &[u8]) -> Option<String> {
    let start = &bytes[..bytes.len().min(METHOD_SEARCH_BYTES)];
    let mut words = start.split(|byte| !byte.is_ascii_alphabetic() && *byte != b'.');
    let name = words.find(|word| word.len() >= METHOD_NAME_MIN && word[1..word.len() - 1].contains(&b'.'))?;
    Some(String::from_utf8_lossy(name).into())
}
