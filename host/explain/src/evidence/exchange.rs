//! Finds the messages of one operation of a client, without knowing the protocol of the programs.
//!
//! A *turn* is one run of a program after one input. So the turn in which a client prints an answer names the packet
//! with the reply. The request is the last data before it in the other direction of that connection. The same step
//! leads from a proxy to the server behind it:
//!
//! ```text
//! event 10  C1 prints the start of a read, and sends "GET /x" to S1
//! event 20  S1 gets that, and sends "GET /x" to S2
//! event 30  S2 gets that, and sends "200 OK 7" to S1
//! event 40  S1 gets that, and sends "200 OK 7" to C1
//! event 50  C1 gets that, and prints the answer 7
//! ```
//!
//! The turn at 50 began with the reply from 40, whose request is from 10: the first hop. The turn at 40 began with the
//! same reply from another server, so 20 and 30 are the second hop. The turn at 30 did not, so S2 decided the answer.

use super::message::Message;
use super::traffic::{Invocation, Traffic};
use raftbox_event::datagram::Purpose;
use raftbox_event::datagram::content::Content;
use raftbox_event::{EventNumber, NodeId, is_server};
use raftbox_observe::EventRef;
use std::collections::BTreeSet;
use std::ops::Range;

/// A request to one server, and the reply of that server.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hop<'a> {
    pub(super) request: &'a Message,
    /// The earliest event in which the server can have got the request.
    pub(super) requested: EventRef,
    pub(super) reply: &'a Message,
}

/// The messages of an operation.
#[derive(Clone, Debug, Default)]
pub(super) struct Exchange<'a> {
    /// The hop to the server that answered the client. If that passed on the reply of another server, their hop
    /// follows.
    pub(super) hops: Vec<Hop<'a>>,
    /// The messages of its client that can belong to it, with their replies.
    pub(super) client_messages: Vec<&'a Message>,
}

impl<'a> Exchange<'a> {
    /// Returns the messages of the operation that begins in an event. It has none unless a program has printed its end.
    pub(super) fn find(traffic: &'a Traffic, began: EventNumber) -> Self {
        let Some(Invocation { client, ended: Some(ended), .. }) = traffic.invocation(began) else {
            return Self::default();
        };
        let events = began..ended.number();
        Self {
            hops: find_hops(traffic, client, &events),
            client_messages: find_client_messages(traffic, client, &events),
        }
    }

    /// Returns the hop to the server that decided the answer, behind all proxies.
    pub(super) fn deciding_hop(&self) -> Option<Hop<'a>> {
        self.hops.last().copied()
    }

    /// Whether the client has talked to no other server than this one.
    pub(super) fn is_only_with(&self, server: NodeId) -> bool {
        self.client_messages.iter().all(|message| message.from == server || message.to == server)
    }
}

/// Follows the answer to the operation in `events` back from its client, one server at a time.
fn find_hops<'a>(traffic: &'a Traffic, client: NodeId, events: &Range<EventNumber>) -> Vec<Hop<'a>> {
    let reply_end = traffic.turn_containing(events.end).message.filter(|message| message.to == client);
    hops_ending_with(traffic, reply_end, events.start)
}

/// Does the same from the last packet of a reply. It looks back as far as `since`.
pub(super) fn hops_ending_with<'a>(
    traffic: &'a Traffic,
    mut reply_end: Option<&'a Message>,
    since: EventNumber,
) -> Vec<Hop<'a>> {
    let mut hops: Vec<Hop<'a>> = Vec::new();
    while let Some(packet) = reply_end
        && let Some(hop) = hop_ending_with(traffic, packet, since)
        && is_server(hop.reply.from)
    {
        if let Some(outer) = hops.last()
            && !can_forward(hop.request.content.as_ref(), outer.request.content.as_ref())
        {
            break;
        }
        hops.push(hop);

        // This server is a proxy if its turn began with the same reply from another server.
        let input = traffic.turn_containing(hop.reply.sent.number()).message;
        reply_end = input.filter(|input| is_server(input.from) && input.has_same_content(hop.reply));
    }
    hops
}

/// Returns the request and the first packet of the reply that ends with `last_packet`. It looks back as far as `since`.
fn hop_ending_with<'a>(traffic: &'a Traffic, last_packet: &'a Message, since: EventNumber) -> Option<Hop<'a>> {
    let server = last_packet.from;
    let connection = last_packet.connection();
    let events = since..last_packet.arrived?.number().next();
    let data = traffic.arrived_in(&events).filter(|message| message.has_data && message.connection() == connection);

    // The last packet need not have data: it can just close the connection.
    let reply_end = data.clone().rfind(|message| message.from == server)?;
    let replied = reply_end.sent.number();
    let mut from_client = data
        .filter(|message| message.from != server && message.arrived.is_some_and(|arrived| arrived.number() < replied));
    let last = from_client.clone().next_back()?;

    // If the reply is lost, TCP sends the request again. The server has worked on the first copy.
    let request = from_client.clone().find(|message| message.is_copy_of(last)).unwrap_or(last);

    // Unreadable data need not be the request: gRPC answers pings, for example. Then each earlier packet can be it.
    let earliest = if request.content.is_some() { request } else { from_client.next()? };

    // Only the first part of a long reply of HTTP has its status.
    let reply_start = traffic
        .sent_in(&(request.arrived?.number()..replied))
        .iter()
        .filter(|message| message.from == server && message.connection() == connection)
        .find(|message| message.content.as_ref().is_some_and(Content::begins_reply));
    Some(Hop { request, requested: earliest.arrived?, reply: reply_start.unwrap_or(reply_end) })
}

/// Returns the messages that a client sends in the first turn of an operation, their replies, and its answers to those.
fn find_client_messages<'a>(traffic: &'a Traffic, client: NodeId, events: &Range<EventNumber>) -> Vec<&'a Message> {
    let mut connections = BTreeSet::new();
    let mut messages = Vec::new();
    for message in traffic.sent_in(events) {
        // A connection joins the operation when the client uses it in a turn that belongs to the operation.
        let turn = traffic.turn_containing(message.sent.number());
        let is_turn_of_operation = turn.events.contains(&events.start)
            || turn.message.is_some_and(|input| connections.contains(&input.connection()));
        let uses_connection = message.has_data || message.purpose == Purpose::Connect;
        if message.from == client && is_turn_of_operation && uses_connection {
            connections.insert(message.connection());
        }

        if connections.contains(&message.connection()) {
            messages.push(message);
        }
    }
    messages
}

/// Whether a request between servers can be a forwarded one: it must have the verb of the original, if both are text.
/// Equal replies alone prove little, because a bare `200 OK` also acknowledges a replication.
fn can_forward(request: Option<&Content>, original: Option<&Content>) -> bool {
    request.zip(original).is_none_or(|(request, original)| request.has_verb_of(original))
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::datagram::{content, wire};
    use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName};
    use raftbox_observe::Observed;

    /// A client sends two packets to S1, which arrive in the events 2 and 4, and then gets a reply. Returns the event
    /// that counts as the arrival of the request. `sequences` are the numbers that TCP has given to the two packets.
    fn arrival_of_request(first: &[u8], second: &[u8], sequences: [u64; 2]) -> u64 {
        let client = Endpoint::Client(1);
        let server = Endpoint::Node(1);
        let packets = [(client, server, first), (client, server, second), (server, client, &[0, 0, 2][..])];

        let mut traffic = Traffic::default();
        for (n, (from, to, data)) in (0..).zip(packets) {
            let message = MessageName { from, to, n };
            // A UDP header with no flag and port 1 at both ends, the data, and a checksum.
            let bytes = &[&[wire::UDP, 0, 0, 1, 0, 1], data, &[0; 4]].concat();
            let sent = Event::Effect(Effect::Sent { message, operation: 0, bytes });
            let arrived = Event::Cause(Cause::Deliver { message, copy: 0, keep: false, alterations: Vec::new() });
            for (index, event) in [(2 * n + 1, &sent), (2 * n + 2, &arrived)] {
                traffic.observe(&Observed { index, at: index, event, note: None });
            }
        }
        for (message, sequence) in traffic.messages.iter_mut().zip(sequences) {
            message.sequence = Some(sequence);
        }
        hop_ending_with(&traffic, &traffic.messages[2], EventNumber::FIRST).unwrap().requested.event
    }

    #[test]
    fn only_a_readable_packet_is_certainly_the_request() {
        assert_eq!(arrival_of_request(&[0, 0, 32, 1], &[0, 0, 8, 6], [1, 5]), 2);
        assert_eq!(arrival_of_request(b"GET /a HTTP/1.1\r\n", b"PUT /a HTTP/1.1\r\n", [1, 18]), 4);
    }

    #[test]
    fn a_repeated_request_counts_from_its_first_copy() {
        assert_eq!(arrival_of_request(b"PUT /a HTTP/1.1\r\n", b"PUT /a HTTP/1.1\r\n", [1, 1]), 2);
    }

    #[test]
    fn a_binary_request_can_be_a_forwarded_read() {
        let read = content::describe(b"GET /value HTTP/1.1\r\n").unwrap();
        assert!(can_forward(None, Some(&read)));
    }
}
