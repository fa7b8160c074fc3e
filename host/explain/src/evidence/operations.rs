//! Describes an operation for an account and for the page's inspector: who answered it, and what that server had done before.
//!
//! An example: `S1 acknowledges P2's put "7"; S1 consulted no other server; it had written /data/log, and begun no sync of that`.

use super::timed::TimedOperation;
use super::traffic::{Exchange, Message, within};
use super::{Details, Evidence};
use crate::account_line::{ActionKind, Line};
use crate::incident::{Category, Incident};
use crate::phrases::{call, node_names, ordinal};
use crate::timeline::{Topic, seconds};
use raftbox_check::Contradiction;
use raftbox_event::{Endpoint, EventNumber, NodeId, Signal, is_server, names};
use raftbox_observe::EventRef;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most messages in the details of an operation.
const MESSAGES_MAX: usize = 60;

impl Evidence {
    /// Returns the server that sent the answer to an operation, and then those whose reply it passed on.
    pub(crate) fn answerers(&self, op: &TimedOperation) -> Vec<NodeId> {
        let of_guests = self.reply_of_guest(op).map(|(node, _)| node);
        self.traffic.exchange(op.began.number()).hops.iter().map(|(_, reply)| reply.from).chain(of_guests).collect()
    }

    /// Returns the write whose value a read has found, or the last delete before a read that has found nothing.
    pub(crate) fn source(&self, read: &TimedOperation) -> Option<&TimedOperation> {
        if read.writes().is_some() {
            return None;
        }
        let mut earlier = self.operations.iter().rev().filter(|one| one.began < read.last());
        earlier.find(|one| one.operation.key == read.operation.key && one.explains(read))
    }

    /// Returns the name of an operation, such as `P2's put "7" of "k1"`.
    pub(crate) fn name(&self, op: &TimedOperation) -> String {
        format!("{}'s {}", self.client(op), call(&op.operation))
    }

    /// Returns its answer as text. A long wrong answer keeps the part that differs from the possible ones.
    pub(crate) fn answer(&self, op: &TimedOperation) -> Option<String> {
        let is_wrong = self.wrong_answer().is_some_and(|wrong| wrong.operation == op.operation);
        self.wrong_answer_text.clone().filter(|_| is_wrong).or_else(|| op.operation.words().1)
    }

    /// Returns the name of its client: a process of a printed history, or a client of guests.
    pub(crate) fn client(&self, op: &TimedOperation) -> String {
        format!("{}{}", if self.has_programs { 'P' } else { 'C' }, op.operation.process)
    }

    /// Returns the events in which a server has worked on an operation. If its client has asked several, returns all its events.
    pub(crate) fn at_server(&self, op: &TimedOperation) -> Range<EventNumber> {
        let exchange = self.traffic.exchange(op.began.number());
        if let Some((request, reply)) = exchange.hops.last()
            && let Some(arrived) = request.arrived
            && exchange.is_only_with(exchange.hops[0].0.to)
        {
            return arrived.number()..reply.sent.number();
        }
        op.began.number()..op.last().number()
    }

    /// Returns the line about the end of an operation. `other` is a server that may have missed it.
    pub(crate) fn sentence(&self, op: &TimedOperation, other: Option<NodeId>) -> Line {
        let exchange = self.traffic.exchange(op.began.number());
        let mut name = self.name(op);
        // The label needs no start time, because the picture shows the operation as a span.
        let (_, label) = self.result(op, &exchange, &name);
        if self.overlaps_a_write(op) {
            name += &format!(" (sent at {})", seconds(op.began.at));
        }
        let (mark, text) = self.result(op, &exchange, &name);
        Line::new(op.last(), mark, &text)
            .labelled(&label)
            .with(self.asked_alone(op, &exchange))
            .with(self.work_with_peers(&exchange))
            .with(self.work_on_disk(op, &exchange))
            .with(other.and_then(|other| self.absence(op, &exchange, other)))
            .with_actions(self.actions(op, &exchange))
    }

    /// Returns the mark and the main clause for the result of the operation with this name.
    fn result(&self, op: &TimedOperation, exchange: &Exchange<'_>, name: &str) -> (char, String) {
        let answer = self.answer(op);
        let server = match self.answerers(op).as_slice() {
            [] => {
                return match answer {
                    Some(answer) => ('✓', format!("{name} ends with {answer}")),
                    None if op.has_failed => ('✗', format!("{name} fails")),
                    None => ('·', format!("{name} gets no answer")),
                };
            }
            [only] => format!("S{only}"),
            [proxies @ .., last] => format!("S{last}, through {},", node_names(proxies)),
        };
        let reply = exchange.hops.last().and_then(|(_, reply)| reply.content.as_ref());
        let reply = reply.map(|reply| format!(": {reply}")).unwrap_or_default();
        match answer {
            Some(_) if op.operation.is_acknowledged() => ('✓', format!("{server} acknowledges {name}")),
            Some(answer) => ('✓', format!("{server} answers {name} with {answer}")),
            None if op.has_failed => ('✗', format!("{server} rejects {name}{reply}")),
            None => ('·', format!("{server} leaves {name} without a result{reply}")),
        }
    }

    /// Returns the actions whose stacks explain an answer: the answer itself, and before an acknowledgement the write and the sync.
    fn actions(&self, op: &TimedOperation, exchange: &Exchange<'_>) -> Vec<(ActionKind, EventNumber)> {
        let Some(&(request, reply)) = exchange.hops.last() else { return Vec::new() };
        let events = request.arrived.map_or(EventNumber::FIRST, EventRef::number)..reply.sent.number();
        let mut actions = Vec::new();
        // The first synced write most probably holds the data. Without one, the first write does.
        let write = self.traffic.writes(reply.from, &events).min_by_key(|write| write.synced.is_none());
        if op.is_acknowledged_write()
            && let Some(write) = write
        {
            actions.push((ActionKind::Write, write.moment.number()));
            if let Some(sync) = write.sync_began
                && sync < events.end
            {
                actions.push((ActionKind::Sync, sync));
            }
        }
        actions.push((ActionKind::Answer, reply.sent.number()));
        actions
    }

    /// Whether another operation wrote its key, and ended while it ran.
    fn overlaps_a_write(&self, op: &TimedOperation) -> bool {
        let is_inside =
            |other: &&TimedOperation| other.began != op.began && (op.began..op.last()).contains(&other.last());
        let mut inside = self.operations.iter().filter(is_inside);
        inside.any(|other| other.operation.key == op.operation.key && other.changes_key())
    }

    /// Returns a line if the server answered in a turn that began with another server's message.
    pub(crate) fn trigger(&self, op: &TimedOperation) -> Option<Line> {
        let &(request, reply) = self.traffic.exchange(op.began.number()).hops.last()?;
        let is_of_peer = |one: &&Message| one.has_data && is_server(one.from) && one.from != request.from;
        let input = self.traffic.turn(reply.sent.number()).1.filter(is_of_peer)?;
        let text = format!("S{} gets a message from S{}, and answers at once: {}", reply.from, input.from, input.words);
        Some(Line::new(input.arrived?, '●', &text))
    }

    /// Says that a client has asked only the server that answered, although its last writes went to several servers.
    fn asked_alone(&self, op: &TimedOperation, exchange: &Exchange<'_>) -> Option<String> {
        let [(request, reply)] = exchange.hops[..] else { return None };
        let has_the_request = exchange.own.iter().any(|one| one.sent == request.sent);
        if !has_the_request || !exchange.is_only_with(reply.from) {
            return None;
        }
        let goes_to_several = |write: &TimedOperation| {
            let own = self.traffic.exchange(write.began.number()).own;
            let servers = own.iter().filter(|one| one.has_data && is_server(one.to)).map(|one| one.to);
            BTreeSet::from_iter(servers).len() > 1
        };
        let earlier = within(&self.operations, &(EventNumber::FIRST..op.began.number()), |other| other.began.number());
        let writes = Vec::from_iter(earlier.iter().rev().filter(|other| other.writes().is_some()).take(4));
        if writes.is_empty() || !writes.into_iter().all(goes_to_several) {
            return None;
        }
        Some(format!("the client asked S{} alone", reply.from))
    }

    /// Says that the server replied without any data from another server since the request.
    fn work_with_peers(&self, exchange: &Exchange<'_>) -> Option<String> {
        let &(request, reply) = exchange.hops.last()?;
        let (server, arrived) = (reply.from, request.arrived?);
        let events = arrived.number().next()..reply.sent.number();
        let is_peer = |node: NodeId| is_server(node) && node != request.from;
        let is_to_peer = |one: &&Message| one.from == server && is_peer(one.to);
        let has_heard = self.traffic.arrived(&events).any(|one| one.to == server && is_peer(one.from) && one.has_data);
        let has_peers = self.traffic.messages.iter().any(|one| is_to_peer(&one));
        if has_heard || !has_peers {
            return None;
        }
        let peers = BTreeSet::from_iter(self.traffic.sent(&events).iter().filter(is_to_peer).map(|one| one.to));
        if peers.is_empty() {
            return Some(format!("S{server} consulted no other server"));
        }
        let took = seconds(reply.sent.at - arrived.at);
        Some(format!("S{server} had sent to {}, and got no data back in {took}", node_names(&peers)))
    }

    /// Says how far a write had come on the server's disk when the server acknowledged it.
    fn work_on_disk(&self, op: &TimedOperation, exchange: &Exchange<'_>) -> Option<String> {
        let &(request, reply) = exchange.hops.last()?;
        // A server that never writes keeps its state in memory.
        let uses_disk = self.traffic.writes(reply.from, &(EventNumber::FIRST..EventNumber::MAX)).next().is_some();
        if !op.is_acknowledged_write() || !uses_disk {
            return None;
        }
        let events = request.arrived?.number().next()..reply.sent.number();
        let writes = Vec::from_iter(self.traffic.writes(reply.from, &events));
        if writes.is_empty() {
            return Some("it had written nothing since the request".into());
        }
        let is_before_reply = |event: Option<EventNumber>| event.is_some_and(|event| event < events.end);
        if let Some(write) = writes.iter().find(|write| is_before_reply(write.synced)) {
            return Some(format!("it had written and synced {}", write.path));
        }
        let paths = names(BTreeSet::from_iter(writes.iter().map(|write| &write.path)));
        if writes.iter().any(|write| is_before_reply(write.sync_began)) {
            return Some(format!("it had written {paths}, and no sync of that had succeeded yet"));
        }
        Some(format!("it had written {paths}, and begun no sync of that"))
    }

    /// Says why a server has no part in an operation, if the events show it.
    fn absence(&self, op: &TimedOperation, exchange: &Exchange<'_>, server: NodeId) -> Option<String> {
        if self.answerers(op).contains(&server) {
            return None;
        }
        let events = op.began.number()..op.last().number();
        let earlier = within(&self.incidents, &(EventNumber::FIRST..events.end), Incident::event_number);
        let last = earlier
            .iter()
            .rfind(|one| one.node == server && matches!(one.category, Category::Stop | Category::Restart));
        // A program can go on after SIGTERM.
        if let Some(last) = last
            && last.category == Category::Stop
            && last.event_number() < events.start
            && last.topic != Topic::Signal(Signal::Terminate)
        {
            return Some(format!("S{server} was down"));
        }
        let reaches_it = |one: &Message| one.to == server && one.brings_data(&events);
        let was_asked = exchange.own.iter().any(|one| one.to == server);
        if was_asked && !exchange.own.iter().copied().any(reaches_it) {
            return Some(format!("its request had not reached S{server}"));
        }
        let has_heard = self.traffic.arrived(&events).any(|one| is_server(one.from) && reaches_it(one));
        if self.has_programs && !was_asked && !has_heard {
            return Some(format!("S{server} got no data from another server meanwhile"));
        }
        None
    }

    /// Returns a line, with its sender, for each time that servers pass on the request of a write twice, late, or although it failed.
    pub(crate) fn repeats(&self, op: &TimedOperation, until: EventNumber) -> Vec<(NodeId, Line)> {
        let Some(value) = op.writes() else { return Vec::new() };
        let exchange = self.traffic.exchange(op.began.number());
        let has_value = |one: &&Message| {
            let Some(content) = &one.content else { return false };
            let mut numbers = content.parts().flat_map(|part| part.split(|c: char| !c.is_ascii_digit()));
            numbers.any(|number| number.as_bytes() == value)
        };
        let request = match exchange.hops.first() {
            Some((request, _)) => *request,
            // Without a reply, only the value tells the request from the client's other messages.
            None if let Some(request) = exchange.own.iter().copied().find(has_value) => request,
            None => return Vec::new(),
        };
        let (mut counts, mut lines) = (BTreeMap::new(), Vec::new());
        for copy in self.traffic.copies(request, until) {
            let count: &mut u32 = counts.entry(copy.to).or_default();
            *count += 1;
            let Some(arrived) = copy.arrived else { continue };
            if *count > 1 || arrived > op.last() || op.has_failed {
                let time = if *count > 1 { format!(" for the {} time", ordinal(*count)) } else { String::new() };
                let text = format!("S{} gets the request of {} from S{}{time}", copy.to, self.name(op), copy.from);
                lines.push((
                    copy.from,
                    Line::new(arrived, '●', &text).with_actions([(ActionKind::Send, copy.sent.number())]),
                ));
            }
        }
        lines
    }

    /// Returns the request and the reply of an operation as they are on the wire, if they are readable.
    pub(crate) fn wire(&self, op: &TimedOperation) -> Option<Line> {
        let &(request, reply) = self.traffic.exchange(op.began.number()).hops.last()?;
        let text =
            format!("S{} gets {}, and replies {}", reply.from, request.content.as_ref()?, reply.content.as_ref()?);
        Some(Line::new(reply.sent, '●', &text))
    }

    /// Returns the first event of each operation, with the server that answered it.
    pub fn servers(&self) -> impl Iterator<Item = (u64, Option<NodeId>)> {
        self.operations.iter().map(|op| (op.began.event, self.answerers(op).first().copied()))
    }

    /// Returns the first event of the operation that begins or ends in an event.
    #[must_use]
    pub fn operation_in(&self, event: u64) -> Option<u64> {
        let op = self.operations.iter().find(|op| op.began.event == event || op.last().event == event)?;
        Some(op.began.event)
    }

    /// Returns the details of the operation that begins in an event.
    #[must_use]
    pub fn details(&self, began: u64) -> Option<Details> {
        let began = EventNumber::new(began);
        let (op, exchange) = (self.operation(began)?, self.traffic.exchange(began));
        let mut all = exchange.own.clone();
        all.extend(exchange.hops.iter().flat_map(|&(request, reply)| [request, reply]));
        all.sort_by_key(|message| message.sent);
        all.dedup_by_key(|message| message.sent);
        let line = |Message { from, to, sent, arrived, words, .. }: &Message| {
            let (mark, fate) = if arrived.is_some() { ('→', "") } else { ('✗', " (it does not arrive)") };
            Line::new(*sent, mark, &format!("{}→{} {words}{fate}", Endpoint::of_node(*from), Endpoint::of_node(*to)))
        };
        let servers = self.answerers(op);
        let wrong = self.contradiction.as_ref().filter(|found| found.culprit_request() == began);
        let conflicts =
            wrong.into_iter().flat_map(Contradiction::conflicting_requests).filter_map(|began| self.operation(began));
        let conflicts = conflicts.flat_map(|other| self.source(other).into_iter().chain([other]));
        Some(Details {
            line: Line { mark: if wrong.is_some() { '✗' } else { '·' }, ..self.sentence(op, None) },
            server: servers.first().map(|server| format!("S{server}")),
            reply: exchange.hops.first().map(|(_, reply)| reply.words.clone()),
            messages: all.into_iter().take(MESSAGES_MAX).map(line).collect(),
            missed: conflicts.map(|other| self.sentence(other, servers.last().copied())).collect(),
        })
    }
}
