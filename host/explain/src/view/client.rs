//! The table of all operations of clients in a run, with their attempts, answers and outcomes, for the browser.
//!
//! An *attempt* is one request to one node. A client makes another one after a redirect or a timeout:
//!
//! ```text
//! attempt 0   to S2   "not the leader; ask S3"
//! attempt 1   to S3   "done"                      the outcome is Done
//! ```
//!
//! An operation succeeds with the first successful attempt. It fails only if every attempt was rejected. Otherwise its
//! outcome is unknown, because it may have taken effect, or may do so later (thesis, 6.3).

use super::{EventRef, Seen};
use crate::phrases::{describe_request, reply};
use raftbox_abi::client::{Attempt as AttemptId, Reply};
use raftbox_abi::note::{Body, ReadMode};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, ClientId, Effect, Event, Micros, NodeId};

/// An answer to an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The event at which it arrived.
    pub moment: EventRef,
    /// Its text.
    pub words: Box<str>,
    /// Whether it is a success.
    pub good: bool,
}

/// An attempt of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// Its number, from 0.
    pub number: u64,
    /// The node that got the request.
    pub to: NodeId,
    /// The event that sent it.
    pub asked: EventRef,
    /// Its answers. The network may duplicate one.
    pub answers: Vec<Answer>,
    /// The event at which the client stopped waiting.
    pub timeout: Option<EventRef>,
}

/// A node's answer to a read, from its own state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Read {
    /// The event that answered it.
    pub moment: EventRef,
    /// The node.
    pub node: NodeId,
    /// How the node made the read linearizable, or that it did not.
    pub mode: ReadMode,
    /// The last index that the node had applied.
    pub index: u64,
}

/// The outcome of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It succeeded, and returned this.
    Done(Box<str>),
    /// It had no effect, and will not have one.
    Failed,
    /// It may have had an effect, or may have one later.
    Unknown,
}

/// An operation of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The client.
    pub client: ClientId,
    /// Its number among the client's operations, from 0.
    pub number: u64,
    /// Its text.
    pub words: Box<str>,
    /// The event of its first attempt.
    pub asked: EventRef,
    /// Its attempts, in order.
    pub attempts: Vec<Attempt>,
    /// The answers that nodes gave without the log, if it is a read.
    pub reads: Vec<Read>,
    /// The event at which it ended, and its outcome.
    pub ended: Option<(EventRef, Outcome)>,
}

impl Operation {
    /// Its outcome after an event; `None` while the client waits.
    #[must_use]
    pub fn outcome(&self, event: u64) -> Option<&(EventRef, Outcome)> {
        self.ended.as_ref().filter(|(moment, _)| moment.event <= event)
    }

    /// The attempts up to an event.
    pub fn attempts(&self, event: u64) -> impl Iterator<Item = &Attempt> {
        self.attempts.iter().take_while(move |attempt| attempt.asked.event <= event)
    }

    /// The node that got its first request; 0 for an operation that a program has printed.
    #[must_use]
    pub fn first_node(&self) -> NodeId {
        self.attempts.first().map_or(0, |attempt| attempt.to)
    }

    /// Ends the operation at its last answer or timeout.
    fn give_up(&mut self) {
        if self.ended.is_some() {
            return;
        }

        let last_event = |attempt: &Attempt| attempt.timeout.max(attempt.answers.last().map(|answer| answer.moment));
        let moment = self.attempts.iter().filter_map(last_event).max().unwrap_or(self.asked);

        let is_rejected =
            |attempt: &Attempt| attempt.timeout.is_none() && attempt.answers.iter().any(|answer| !answer.good);
        let outcome = if self.attempts.iter().all(is_rejected) { Outcome::Failed } else { Outcome::Unknown };
        self.ended = Some((moment, outcome));
    }
}

/// The operations of all clients.
#[derive(Clone, Debug, Default)]
pub struct Operations {
    clients: Map<ClientId, Vec<Operation>>,
}

impl Operations {
    /// Each client that sent a request, with its operations in order.
    pub fn clients(&self) -> impl Iterator<Item = (ClientId, &[Operation])> {
        self.clients.iter().map(|(client, operations)| (*client, operations.as_slice()))
    }

    /// The operations of all clients, one client after the other.
    pub fn all(&self) -> impl Iterator<Item = &Operation> {
        self.clients.values().flatten()
    }

    /// For each client, the operations that it has started up to an event.
    pub fn started(&self, event: u64) -> impl Iterator<Item = &[Operation]> {
        self.clients.values().map(move |operations| up_to(operations, event))
    }

    /// An operation by its client and its number.
    #[must_use]
    pub fn get(&self, client: ClientId, number: u64) -> Option<&Operation> {
        let operations = self.clients.get(&client)?;
        operations.get(operations.binary_search_by_key(&number, |operation| operation.number).ok()?)
    }

    /// The last operation that a client started up to an event. It may have ended.
    #[must_use]
    pub fn current(&self, client: ClientId, event: u64) -> Option<&Operation> {
        up_to(self.clients.get(&client)?, event).last()
    }

    /// The operations of a client that overlap the time between two times.
    #[must_use]
    pub fn between(&self, client: ClientId, from: Micros, to: Micros) -> &[Operation] {
        let Some(operations) = self.clients.get(&client) else { return &[] };
        // A client has one operation at a time, so they end in the order of their starts.
        let has_ended_before =
            |operation: &Operation| operation.ended.as_ref().is_some_and(|(ended, _)| ended.at < from);
        let start = operations.partition_point(has_ended_before);
        let end = operations.partition_point(|operation| operation.asked.at <= to);
        &operations[start..end.max(start)]
    }

    /// Adds the next operation of a client. It has no attempts yet.
    pub(super) fn add(&mut self, client: ClientId, number: u64, words: &str, asked: EventRef) -> &mut Operation {
        self.clients.or_default(client).push_mut(Operation {
            client,
            number,
            words: words.into(),
            asked,
            attempts: Vec::new(),
            reads: Vec::new(),
            ended: None,
        })
    }

    /// The number of a client's operations so far.
    pub(super) fn count(&self, client: ClientId) -> u64 {
        self.clients.get(&client).map_or(0, Vec::len) as u64
    }

    /// Takes the next event into account.
    pub(super) fn observe(&mut self, seen: &Seen<'_>) {
        match seen.observed.event {
            Event::Cause(cause)
                if let Cause::Request { client, operation, attempt, to, ref body } = *cause
                    && seen.moot.is_none() =>
            {
                let attempt = Attempt { number: attempt, to, asked: seen.moment(), answers: Vec::new(), timeout: None };
                self.add_attempt(client, operation, attempt, body);
            }
            Event::Cause(Cause::ClientTimeout { client, operation, attempt, last }) => {
                let Some(open) = self.get_mut(*client, *operation) else { return };
                let attempt = open.attempts.iter_mut().find(|waiting| waiting.number == *attempt);
                if let Some(attempt) = attempt {
                    attempt.timeout = Some(seen.moment());
                }
                if *last {
                    open.give_up();
                }
            }
            Event::Effect(Effect::Note { node, .. }) => {
                if let Some(Body::Read { client, operation, mode, index }) = seen.body()
                    && let Some(open) = self.get_mut(*client, AttemptId::unpack(*operation).operation)
                {
                    open.reads.push(Read { moment: seen.moment(), node: *node, mode: *mode, index: *index });
                }
            }
            Event::Effect(Effect::Received { client, operation, body }) => {
                self.add_answer(*client, AttemptId::unpack(*operation), body, seen.moment());
            }
            _ => {}
        }
    }

    fn get_mut(&mut self, client: ClientId, number: u64) -> Option<&mut Operation> {
        let operations = self.clients.get_mut(&client)?;
        let index = operations.binary_search_by_key(&number, |operation| operation.number).ok()?;
        operations.get_mut(index)
    }

    fn add_attempt(&mut self, client: ClientId, number: u64, attempt: Attempt, body: &[u8]) {
        match self.clients.or_default(client).last_mut() {
            Some(open) if open.number == number => return open.attempts.push(attempt),
            // Numbers increase, except in a forged run file.
            Some(before) if before.number > number => return,
            // A client has one operation at a time, so a new one ends the one before.
            Some(before) => before.give_up(),
            None => {}
        }
        let operation = self.add(client, number, &describe_request(body), attempt.asked);
        operation.attempts = vec![attempt];
    }

    fn add_answer(&mut self, client: ClientId, name: AttemptId, body: &[u8], moment: EventRef) {
        let Some(operation) = self.get_mut(client, name.operation) else { return };
        let decoded = Reply::decode(body);
        let good = matches!(decoded, Some(Reply::Ok(_)));
        let words: Box<str> = reply(body).into();
        if let Some(attempt) = operation.attempts.iter_mut().find(|attempt| attempt.number == name.attempt) {
            attempt.answers.push(Answer { moment, words: words.clone(), good });
        }

        if operation.ended.is_none() && good {
            operation.ended = Some((moment, Outcome::Done(words)));
        } else if operation.ended.is_none() && decoded == Some(Reply::SessionExpired) {
            // An earlier attempt may have taken effect before the session expired.
            operation.ended = Some((moment, Outcome::Unknown));
        }
    }
}

/// The operations of one client that have started up to an event.
fn up_to(operations: &[Operation], event: u64) -> &[Operation] {
    &operations[..operations.partition_point(|operation| operation.asked.event <= event)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_abi::client::{Operation as Asked, Reason, Request};
    use raftbox_observe::Observed;

    fn observe(operations: &mut Operations, index: u64, event: &Event<'_>) {
        let observed = Observed { index, at: index * 10, event, note: None };
        operations.observe(&Seen { observed, moot: None });
    }

    /// C1 sends an attempt of a read to S2. `index` is the number of the event, whose time is 10 times that number.
    fn ask(operations: &mut Operations, index: u64, operation: u64, attempt: u64) {
        let mut body = Vec::new();
        Request { session: 1, sequence: operation, operation: Asked::Get(b"k") }.encode(&mut body);
        observe(operations, index, &Event::Cause(Cause::Request { client: 1, operation, attempt, to: 2, body }));
    }

    /// C1 receives the reply to an attempt, in the event `index`.
    fn answer(operations: &mut Operations, index: u64, operation: u64, attempt: u64, reply: Reply<'_>) {
        let mut body = Vec::new();
        reply.encode(&mut body);
        let operation = AttemptId { operation, attempt }.pack();
        observe(operations, index, &Event::Effect(Effect::Received { client: 1, operation, body: &body }));
    }

    #[test]
    fn an_operation_returns_at_the_first_success() {
        let mut operations = Operations::default();
        ask(&mut operations, 1, 0, 0);
        answer(&mut operations, 2, 0, 0, Reply::Redirect(3));
        ask(&mut operations, 3, 0, 1);
        answer(&mut operations, 5, 0, 1, Reply::Ok(raftbox_abi::client::Outcome::Done));
        let operation = operations.current(1, 4).unwrap();
        assert_eq!((operation.outcome(4), operation.attempts(2).count(), operation.attempts(3).count()), (None, 1, 2));
        assert_eq!(operation.outcome(5).unwrap(), &(EventRef { event: 5, at: 50 }, Outcome::Done("done".into())));
        assert_eq!(operations.between(1, 51, 90).len(), 0);
        assert_eq!(operations.between(1, 20, 30).len(), 1);
    }

    #[test]
    fn an_operation_fails_only_if_every_attempt_was_rejected() {
        let mut operations = Operations::default();
        ask(&mut operations, 1, 0, 0);
        answer(&mut operations, 2, 0, 0, Reply::Refused(Reason::LogFull));
        ask(&mut operations, 4, 1, 0);
        let timeout = |last| Event::Cause(Cause::ClientTimeout { client: 1, operation: 1, attempt: 0, last });
        observe(&mut operations, 6, &timeout(true));
        assert_eq!(operations.get(1, 0).unwrap().ended, Some((EventRef { event: 2, at: 20 }, Outcome::Failed)));
        assert_eq!(operations.get(1, 1).unwrap().ended, Some((EventRef { event: 6, at: 60 }, Outcome::Unknown)));
    }
}
