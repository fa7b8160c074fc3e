//! Sentences about operations: which server answered, and what it had done before.

use super::traffic::{Exchange, Message};
use super::{Category, Evidence};
use crate::failure::{Action, Lane, Line, Phase, Span};
use crate::phrases::{node_names, ordinal, shortened};
use crate::timeline::{Topic, seconds};
use crate::view::EventRef;
use raftbox_check::history::{Answer, Call, Operation, REGISTER, shown};
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX, Signal, names};
use serde::Serialize;
use std::collections::BTreeSet;
use std::ops::Range;

/// The most messages in the details of an operation.
const MESSAGES_MAX: usize = 60;

/// An operation with its times. One that failed or has no result has ended too.
#[derive(Clone, Debug)]
pub(crate) struct TimedOperation {
    pub(crate) operation: Operation,
    pub(crate) has_failed: bool,
    pub(crate) began: EventRef,
    pub(crate) ended: Option<EventRef>,
}

impl TimedOperation {
    /// Returns the value that it writes if it takes effect.
    pub(crate) fn writes(&self) -> Option<&[u8]> {
        match (&self.operation.call, &self.operation.answered) {
            (_, Some((_, Answer::Swapped(false)))) => None,
            (Call::Put(value) | Call::CompareAndSet(_, value) | Call::Append(value), _) => Some(value),
            _ => None,
        }
    }

    /// Returns the value that it has found.
    pub(crate) fn finds(&self) -> Option<&[u8]> {
        match (&self.operation.call, &self.operation.answered) {
            (_, Some((_, Answer::Value(value))))
            | (Call::CompareAndSet(value, _), Some((_, Answer::Swapped(true)))) => value.as_deref(),
            _ => None,
        }
    }

    /// Returns its last line.
    pub(crate) fn last(&self) -> EventRef {
        self.ended.unwrap_or(self.began)
    }
}

/// All that is known of one operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Details {
    /// Its sentence.
    pub line: Line,
    /// The server that answered it.
    pub server: Option<String>,
    /// The reply of that server.
    pub reply: Option<String>,
    /// Its messages. Those of other operations that its client began in the same turn can be among them.
    pub messages: Vec<Line>,
    /// If its answer is impossible, the operations that contradict it, each after the write that it has seen.
    pub missed: Vec<Line>,
}

impl Evidence {
    /// Returns the operation that begins in an event.
    pub(crate) fn operation(&self, began: u64) -> Option<&TimedOperation> {
        self.operations.get(self.operations.binary_search_by_key(&began, |asked| asked.began.event).ok()?)
    }

    /// Returns the server that sent the answer to an operation, and then those whose reply it passed on.
    pub(crate) fn answerers(&self, asked: &TimedOperation) -> Vec<NodeId> {
        let of_guests = self.reply_of_guest(asked).map(|(node, _)| node);
        self.traffic.exchange(asked.began.event).hops.iter().map(|(_, reply)| reply.from).chain(of_guests).collect()
    }

    /// Returns the write whose value a read has found.
    pub(crate) fn source(&self, read: &TimedOperation) -> Option<&TimedOperation> {
        let value = read.finds().filter(|_| read.writes().is_none())?;
        let mut earlier = self.operations.iter().rev().filter(|one| one.began < read.last());
        earlier.find(|one| one.operation.key == read.operation.key && one.writes() == Some(value))
    }

    /// Returns the name of an operation, such as `P2's put "7" of "k1"`.
    pub(crate) fn name(&self, TimedOperation { operation, .. }: &TimedOperation) -> String {
        let of = if operation.key == REGISTER { String::new() } else { format!(" of {}", shown(&operation.key)) };
        format!("{}'s {}{of}", self.client(operation), operation.words().0)
    }

    fn client(&self, operation: &Operation) -> String {
        format!("{}{}", if self.has_programs { 'P' } else { 'C' }, operation.process)
    }

    /// Returns an operation as a span. The line at its end has the details.
    pub(crate) fn span(&self, TimedOperation { operation, began, ended, .. }: &TimedOperation) -> Span {
        let text = format!("{}: {}", self.client(operation), shortened(&operation.words().0, 15));
        Span {
            lane: Lane::Clients,
            phase: Phase::Operation(text),
            from: began.event,
            to: ended.map(|ended| ended.event),
        }
    }

    /// Returns the events in which a server has worked on an operation. If its client has asked several, returns all its events.
    pub(crate) fn at_server(&self, asked: &TimedOperation) -> Range<u64> {
        let Exchange { hops, own } = self.traffic.exchange(asked.began.event);
        let is_alone = |(first, _): &(&Message, _)| own.iter().all(|one| [one.from, one.to].contains(&first.to));
        match hops.last() {
            Some((Message { arrived: Some(arrived), .. }, reply)) if is_alone(&hops[0]) => {
                arrived.event..reply.sent.event
            }
            _ => asked.began.event..asked.last().event,
        }
    }

    /// Returns the sentence about the end of an operation. `other` is a server that may have missed it.
    pub(crate) fn sentence(&self, asked: &TimedOperation, other: Option<NodeId>) -> Line {
        let (exchange, servers, last) = (self.traffic.exchange(asked.began.event), self.answerers(asked), asked.last());
        let since = if self.overlaps_a_write(asked) {
            format!(" (sent at {})", seconds(asked.began.at))
        } else {
            String::new()
        };
        let name = self.name(asked) + &since;
        let server = servers.split_last().map(|(last, before)| match before {
            [] => format!("S{last}"),
            _ => format!("S{last}, through {},", node_names(before)),
        });
        let reply =
            exchange.hops.last().and_then(|(_, reply)| reply.content.as_ref()).map(|reply| format!(": {reply}"));
        let is_done =
            matches!(asked.operation.answered, Some((_, Answer::Done))) || asked.operation.on_collection().is_some();
        let (mark, text) = match (asked.operation.words().1, server) {
            (Some(_), Some(server)) if is_done => ('✓', format!("{server} acknowledges {name}")),
            (Some(answer), Some(server)) => ('✓', format!("{server} answers {name} with {answer}")),
            (Some(answer), None) => ('✓', format!("{name} ends with {answer}")),
            (None, Some(server)) if asked.has_failed => {
                ('✗', format!("{server} rejects {name}{}", reply.unwrap_or_default()))
            }
            (None, Some(server)) => {
                ('·', format!("{server} leaves {name} without a result{}", reply.unwrap_or_default()))
            }
            (None, None) if asked.has_failed => ('✗', format!("{name} fails")),
            (None, None) => ('·', format!("{name} gets no answer")),
        };
        let clauses = [
            self.asked_alone(asked, &exchange),
            self.work(asked, &exchange),
            other.and_then(|other| self.absence(asked, &exchange, other)),
        ];
        // The picture has the start of the operation as a span.
        let line = Line::new(last, mark, &text).labelled(&text.replacen(&since, "", 1));
        line.with(clauses.into_iter().flatten()).with_actions(self.actions(asked, &exchange))
    }

    /// Returns the write and the sync of the server that has acknowledged a write, and its answer.
    fn actions(&self, asked: &TimedOperation, exchange: &Exchange<'_>) -> Vec<(Action, u64)> {
        let Some(&(request, reply)) = exchange.hops.last() else { return Vec::new() };
        let events = request.arrived.map_or(0, |arrived| arrived.event)..reply.sent.event;
        let is_acknowledged = asked.writes().is_some() && asked.operation.answered.is_some();
        let writes = self.traffic.writes(reply.from, &events).filter(|_| is_acknowledged);
        let write = writes.clone().find(|write| write.synced.is_some()).or(writes.clone().next());
        let sync = write.and_then(|write| write.sync_began).filter(|sync| *sync < events.end);
        let disk = [write.map(|write| (Action::Write, write.moment.event)), sync.map(|sync| (Action::Sync, sync))];
        disk.into_iter().flatten().chain([(Action::Answer, reply.sent.event)]).collect()
    }

    /// Whether another operation wrote its key, and ended while it ran.
    fn overlaps_a_write(&self, asked: &TimedOperation) -> bool {
        let is_inside =
            |other: &&TimedOperation| other.began != asked.began && (asked.began..asked.last()).contains(&other.last());
        let mut inside = self.operations.iter().filter(is_inside);
        inside.any(|other| other.operation.key == asked.operation.key && other.writes().is_some())
    }

    /// Returns the message of another server on which a server has sent its answer, in the same turn.
    pub(crate) fn trigger(&self, asked: &TimedOperation) -> Option<Line> {
        let &(request, reply) = self.traffic.exchange(asked.began.event).hops.last()?;
        let is_of_peer = |one: &&Message| one.has_data && one.from <= SERVERS_MAX && one.from != request.from;
        let input = self.traffic.turn(reply.sent.event).1.filter(is_of_peer)?;
        let text = format!("S{} gets a message from S{}, and answers at once: {}", reply.from, input.from, input.words);
        Some(Line::new(input.arrived?, '●', &text))
    }

    /// Says that a client has asked only the server that answered, although it also asks several at once.
    fn asked_alone(&self, asked: &TimedOperation, exchange: &Exchange<'_>) -> Option<String> {
        let [(request, reply)] = exchange.hops[..] else { return None };
        let is_alone = exchange.own.iter().all(|one| [one.from, one.to].contains(&reply.from));
        let is_known = exchange.own.iter().any(|one| one.sent == request.sent);
        let asks_several = |other: &TimedOperation| {
            let exchange = self.traffic.exchange(other.began.event);
            let servers: BTreeSet<NodeId> = exchange.own.iter().filter(|one| one.has_data).map(|one| one.to).collect();
            other.writes().is_some() && servers.range(..=SERVERS_MAX).count() > 1
        };
        let earlier = &self.operations[..self.operations.partition_point(|other| other.began < asked.began)];
        let writes = Vec::from_iter(earlier.iter().rev().filter(|other| other.writes().is_some()).take(4));
        let differs = !writes.is_empty() && writes.into_iter().all(asks_several);
        (is_alone && is_known && differs).then(|| format!("the client asked S{} alone", reply.from))
    }

    /// Describes what the server did between the request and its reply.
    fn work(&self, asked: &TimedOperation, exchange: &Exchange<'_>) -> Option<String> {
        let &(request, reply) = exchange.hops.last()?;
        let (server, events) = (reply.from, request.arrived?.event + 1..reply.sent.event);
        let is_peer = |node: NodeId| node <= SERVERS_MAX && node != request.from;
        let has_heard = self.traffic.arrived(&events).any(|one| one.to == server && is_peer(one.from) && one.has_data);
        let told: BTreeSet<NodeId> = self
            .traffic
            .sent(&events)
            .iter()
            .filter(|one| one.from == server && is_peer(one.to))
            .map(|one| one.to)
            .collect();
        let took = reply.sent.at - request.arrived?.at;
        let has_peers = self.traffic.messages.iter().any(|one| one.from == server && is_peer(one.to));
        let peers = match () {
            () if has_heard || !has_peers => None,
            () if told.is_empty() => Some(format!("S{server} consulted no other server")),
            () => {
                Some(format!("S{server} had sent to {}, and got no data back in {}", node_names(&told), seconds(took)))
            }
        };
        let disk = (asked.writes().is_some() && asked.operation.answered.is_some()).then(|| {
            let writes = self.traffic.writes(server, &events);
            let is_before = |event: Option<u64>| event.is_some_and(|event| event < events.end);
            let paths = || names(writes.clone().map(|write| &write.path).collect::<BTreeSet<_>>());
            Some(match writes.clone().find(|write| is_before(write.synced)) {
                Some(write) => format!("it had written and synced {}", write.path),
                None if writes.clone().any(|write| is_before(write.sync_began)) => {
                    format!("it had written {}, and no sync of that had succeeded yet", paths())
                }
                None if writes.clone().next().is_some() => {
                    format!("it had written {}, and begun no sync of that", paths())
                }
                None => self
                    .traffic
                    .writes(server, &(0..u64::MAX))
                    .next()
                    .map(|_| "it had written nothing since the request".to_owned())?,
            })
        });
        Some(Vec::from_iter([peers, disk.flatten()].into_iter().flatten()).join("; ")).filter(|text| !text.is_empty())
    }

    /// Says why a server has no part in an operation, if the events show it.
    fn absence(&self, asked: &TimedOperation, exchange: &Exchange<'_>, server: NodeId) -> Option<String> {
        if self.answerers(asked).contains(&server) {
            return None;
        }
        let events = asked.began.event..asked.last().event;
        let own = self
            .story
            .iter()
            .filter(|told| told.node == server && matches!(told.category, Category::Stop | Category::Restart));
        let is_down = own.take_while(|told| told.entry.event < events.end).last().is_some_and(|told| {
            told.category == Category::Stop
                && told.entry.event < events.start
                && told.topic != Topic::Signal(Signal::Terminate)
        });
        let is_reached = |one: &Message| one.to == server && one.brings_data(&events);
        let has_asked = exchange.own.iter().any(|one| one.to == server);
        match () {
            () if is_down => Some(format!("S{server} was down")),
            () if has_asked && !exchange.own.iter().copied().any(is_reached) => {
                Some(format!("its request had not reached S{server}"))
            }
            () if self.has_programs
                && !self.traffic.arrived(&events).any(|one| one.from <= SERVERS_MAX && is_reached(one))
                && !has_asked =>
            {
                Some(format!("S{server} got no data from another server meanwhile"))
            }
            () => None,
        }
    }

    /// Returns the sender and a sentence for each time that a server gets the request of a write again, or only after the end of the write.
    pub(crate) fn repeats(&self, asked: &TimedOperation, until: u64) -> Vec<(NodeId, Line)> {
        let exchange = self.traffic.exchange(asked.began.event);
        let carries = |one: &&Message| {
            one.content.as_ref().zip(asked.writes()).is_some_and(|(content, value)| {
                content.split(|c: char| !c.is_ascii_digit()).any(|number| number.as_bytes() == value)
            })
        };
        let request =
            exchange.hops.first().map(|(request, _)| *request).or_else(|| exchange.own.iter().copied().find(carries));
        let copies = request
            .filter(|_| asked.writes().is_some())
            .map(|request| self.traffic.copies(request, until))
            .unwrap_or_default();
        let line = |(place, copy): (usize, &&Message)| {
            let number = u32::try_from(copies[..=place].iter().filter(|other| other.to == copy.to).count()).ok()?;
            let time = if number > 1 { format!(" for the {} time", ordinal(number)) } else { String::new() };
            let arrived = copy.arrived.filter(|arrived| number > 1 || *arrived > asked.last() || asked.has_failed)?;
            let text = format!("S{} gets the request of {} from S{}{time}", copy.to, self.name(asked), copy.from);
            Some((copy.from, Line::new(arrived, '●', &text).with_actions([(Action::Send, copy.sent.event)])))
        };
        copies.iter().enumerate().filter_map(line).collect()
    }

    /// Returns the request and the reply of an operation as they are on the wire, if they are readable.
    pub(crate) fn wire(&self, asked: &TimedOperation) -> Option<Line> {
        let &(request, reply) = self.traffic.exchange(asked.began.event).hops.last()?;
        let text =
            format!("S{} gets {}, and replies {}", reply.from, request.content.as_ref()?, reply.content.as_ref()?);
        Some(Line::new(reply.sent, '●', &text))
    }

    /// Returns the first event of each operation, with the server that answered it.
    pub fn servers(&self) -> impl Iterator<Item = (u64, Option<NodeId>)> {
        self.operations.iter().map(|asked| (asked.began.event, self.answerers(asked).first().copied()))
    }

    /// Returns the first event of the operation that begins or ends in an event.
    #[must_use]
    pub fn operation_in(&self, event: u64) -> Option<u64> {
        self.operations
            .iter()
            .find(|asked| [asked.began.event, asked.last().event].contains(&event))
            .map(|asked| asked.began.event)
    }

    /// Returns the details of the operation that begins in an event.
    #[must_use]
    pub fn details(&self, began: u64) -> Option<Details> {
        let (asked, exchange) = (self.operation(began)?, self.traffic.exchange(began));
        let mut all = Vec::from_iter(
            exchange.own.iter().copied().chain(exchange.hops.iter().flat_map(|(request, reply)| [*request, *reply])),
        );
        all.sort_by_key(|message| message.sent);
        all.dedup_by_key(|message| message.sent);
        let line = |Message { from, to, sent, arrived, words, .. }: &Message| {
            let (mark, fate) = if arrived.is_some() { ('→', "") } else { ('✗', " (it does not arrive)") };
            Line::new(*sent, mark, &format!("{}→{} {words}{fate}", Endpoint::of_node(*from), Endpoint::of_node(*to)))
        };
        let (servers, wrong) =
            (self.answerers(asked), self.contradiction.as_ref().filter(|found| found.culprit == began));
        let conflicts = wrong.into_iter().flat_map(|found| &found.conflict).filter_map(|began| self.operation(*began));
        let conflicts = conflicts.flat_map(|other| self.source(other).into_iter().chain([other]));
        Some(Details {
            line: self.sentence(asked, None).marked(if wrong.is_some() { '✗' } else { '·' }),
            server: servers.first().map(|server| format!("S{server}")),
            reply: exchange.hops.first().map(|(_, reply)| reply.words.clone()),
            messages: all.into_iter().take(MESSAGES_MAX).map(line).collect(),
            missed: conflicts.map(|other| self.sentence(other, servers.last().copied())).collect(),
        })
    }
}
