//! Finds the reply after which the user's own client has failed.
//!
//! Such a client checks the answers itself, and exits if one is wrong. It often has several workers. So the reply that
//! matters is the one to the last request of the goroutine or thread that exits. A second run records that request. If
//! it is not known, the last reply to the whole client stands in.

use super::Evidence;
use super::exchange::{Hop, hops_ending_with};
use super::message::Message;
use crate::account_line::{ActionKind, Line};
use crate::phrases::node_names;
use raftbox_event::datagram::Purpose;
use raftbox_event::datagram::content::Content;
use raftbox_event::{Endpoint, EventNumber, Micros, NodeId, is_server};
use raftbox_observe::EventRef;

/// A client makes no progress if this many of its last replies are all errors.
const ERRORS_OF_STANDSTILL: usize = 8;
/// The same holds if it keeps asking, and gets no reply for this time.
const SILENCE_OF_STANDSTILL: Micros = 1_000_000;

/// The last reply before the exit of a client.
pub(crate) struct LastReply {
    /// The server that has decided it, behind all proxies.
    pub(crate) server: NodeId,
    /// The line about its departure.
    pub(crate) line: Line,
    /// Whether the exit is known to follow it: it answers the task that exits, or has begun the turn of the exit.
    pub(crate) leads_to_exit: bool,
}

impl Evidence {
    /// Returns the packet with the last request of the task that has ended a program, if that is known.
    fn last_request(&self, exit: EventNumber) -> Option<&Message> {
        let sent = self.last_actions.get(&exit)?.request?;
        self.traffic.sent_in(&(sent..sent.next())).first()
    }

    /// Returns the data that servers have sent to a client up to its exit, in the order of its arrival.
    fn data_for(&self, client: NodeId, exit: EventNumber) -> impl DoubleEndedIterator<Item = &Message> {
        let arrivals = self.traffic.arrived_in(&(EventNumber::FIRST..exit));
        arrivals.filter(move |message| message.to == client && is_server(message.from) && message.has_data)
    }

    /// Returns the last reply before the exit of a client. There is none if the task that exits still waits for one.
    pub(crate) fn last_reply(&self, client: NodeId, exit: EventNumber) -> Option<LastReply> {
        let input = self.traffic.turn_containing(exit).message;
        let began_turn = |packet: &Message| input.is_some_and(|input| input.sent == packet.sent);
        let request = self.last_request(exit);
        let packet = match request {
            Some(request) => {
                let follows = |data: &&Message| data.connection() == request.connection() && data.sent > request.sent;
                let mut replies = self.data_for(client, exit).filter(follows);
                // An unreadable protocol can have other packets before the reply, as gRPC has.
                if request.content.is_some() { replies.next() } else { replies.next_back() }
            }
            None => self.data_for(client, exit).next_back(),
        }?;

        let since = request.map_or(EventNumber::FIRST, |request| request.sent.number());
        let hops = hops_ending_with(&self.traffic, Some(packet), since);
        let answers_task = request.is_some_and(|request| request.content.is_some());
        let clause = if answers_task {
            format!("that was the last request of the {} that exits", self.last_actions.get(&exit)?.task_word())
        } else {
            format!("that is the last reply {} got", Endpoint::of_node(client))
        };
        Some(LastReply {
            server: hops.last()?.reply.from,
            line: reply_line(client, &hops)?.with_clauses([clause]),
            leads_to_exit: answers_task || began_turn(packet),
        })
    }

    /// Whether the servers have left a client without an answer before its exit, or have only sent it errors.
    pub(crate) fn is_client_stuck(&self, client: NodeId, exit: EventRef) -> bool {
        let contents = self.data_for(client, exit.number()).rev().filter_map(|data| data.content.as_ref());
        let errors = contents.filter(|content| content.begins_reply()).take_while(|content| content.is_error());
        if errors.count() >= ERRORS_OF_STANDSTILL {
            return true;
        }
        if self.last_request(exit.number()).is_some() {
            return self.last_reply(client, exit.number()).is_none();
        }

        let last_arrival = self.data_for(client, exit.number()).next_back().and_then(|data| data.arrived);
        let since = last_arrival.unwrap_or_default().number();
        let is_request = |sent: &Message| sent.from == client && (sent.has_data || sent.purpose == Purpose::Connect);
        self.traffic.sent_in(&(since..exit.number())).iter().any(is_request)
            && last_arrival.is_none_or(|arrival| exit.at - arrival.at >= SILENCE_OF_STANDSTILL)
    }
}

/// Returns the line about a reply, such as `S2 answers C1's GET /a with 404 Not Found`.
fn reply_line(client: NodeId, hops: &[Hop<'_>]) -> Option<Line> {
    let (Hop { request, reply, .. }, proxies) = hops.split_last()?;
    let server = match Vec::from_iter(proxies.iter().map(|hop| hop.reply.from)) {
        proxies if proxies.is_empty() => format!("S{}", reply.from),
        proxies => format!("S{}, through {},", reply.from, node_names(&proxies)),
    };
    let request = request.content.as_ref().map_or_else(|| "request".into(), Content::to_string);
    let answer = reply.content.as_ref().map(|content| format!(" with {content}")).unwrap_or_default();

    let text = format!("{server} answers {}'s {request}{answer}", Endpoint::of_node(client));
    Some(Line::new(reply.sent, '→', &text).with_action(ActionKind::Answer))
}
