//! Records the history of a run from the requests and answers of its clients, for the check of linearizability. It
//! does not rely on anything that the nodes report about themselves.
//!
//! A client can send one operation several times. The operation begins with its first attempt, and ends with the first
//! `Ok` to any of them. Its times in the history are the numbers of these events:
//!
//! ```text
//! event 10   attempt 0 goes to S1        the operation begins
//! event 14   S1 redirects it to S2
//! event 15   attempt 1 goes to S2
//! event 22   S2 answers `Ok`             the operation ends
//! ```
//!
//! The history leaves out these operations:
//!
//! * An operation whose attempts were all rejected, since it had no effect. It stays if the network delivered an
//!   attempt twice: the node may have accepted one copy and rejected the other.
//! * A local read ([`ReadMode::Local`]), since it may be stale.
//! * Requests that are not about keys.

use super::{Answer, Call, History, Operation};
use raftbox_abi::client::{Attempt, Operation as ClientOperation, Outcome, Reply, Request};
use raftbox_abi::note::ReadMode;
use raftbox_event::sorted::Map;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Cause, ClientId, Effect, Endpoint, Event, MessageName, Micros};

/// Client numbers are below this. Each new process of a client adds it to the number: 1, 101, 201.
const PROCESS_STRIDE: u64 = 100;

/// Records the operations of clients in a run.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    operations: Vec<Operation>,
    /// The state of each client, indexed by its ID.
    clients: Vec<Client>,
    /// The requests in the network, each with its packed [`Attempt`].
    in_flight: Map<MessageName, u64>,
    /// The number and the time of each event that begins or ends an operation, in order.
    event_times: Vec<(u64, Micros)>,
}

#[derive(Clone, Debug, Default)]
struct Client {
    /// Its operations that may still get an answer, in order.
    pending: Vec<PendingOperation>,
    /// The number of its last operation.
    last_number: u64,
    /// The number of operations that it has given up with an unknown outcome.
    abandoned_count: u64,
}

/// An operation that may still get an answer.
#[derive(Clone, Debug, Default)]
struct PendingOperation {
    /// The number that its client gave it.
    number: u64,
    /// Its index in [`Recorder::operations`].
    history_index: usize,
    attempt_count: u64,
    rejected_attempts: Vec<u64>,
    delivered_attempts: Vec<u64>,
    /// Whether the network has delivered an attempt twice.
    was_duplicated: bool,
    /// Whether its answer says that the operation is undefined for the value of its key, and so had no effect.
    is_undefined: bool,
}

/// Whether a client sent the message.
fn is_request(message: &MessageName) -> bool {
    matches!(message.from, Endpoint::Client(_))
}

/// The key and the call of an operation; `None` if it has no key or need not be linearizable.
fn key_and_call<'a>(operation: &ClientOperation<'a>) -> Option<(&'a [u8], Call)> {
    Some(match *operation {
        ClientOperation::Get(key) => (key, Call::Get),
        ClientOperation::Read(mode, key) if mode != ReadMode::Local => (key, Call::Get),
        ClientOperation::Put(key, value) => (key, Call::Put(value.to_vec())),
        ClientOperation::Delete(key) => (key, Call::Delete),
        ClientOperation::CompareAndSet(key, old, new) => {
            (key, Call::CompareAndSet(old.map(<[u8]>::to_vec), new.to_vec()))
        }
        ClientOperation::Append(key, value) => (key, Call::Append(value.to_vec())),
        ClientOperation::Increment(key, by) => (key, Call::Increment(by)),
        _ => return None,
    })
}

/// The answer; `None` if it does not fit the operation.
fn to_answer(call: &Call, outcome: Outcome<'_>) -> Option<Answer> {
    match (call, outcome) {
        (Call::Get, Outcome::Value(value)) => Some(Answer::Value(value.map(<[u8]>::to_vec))),
        (Call::Put(_) | Call::Delete, Outcome::Done) => Some(Answer::Done),
        (Call::CompareAndSet(..), Outcome::Swapped(swapped)) => Some(Answer::Swapped(swapped)),
        (Call::Append(_), Outcome::Length(length)) => Some(Answer::Length(length)),
        (Call::Increment(_), Outcome::Number(number)) => Some(Answer::Number(number)),
        _ => None,
    }
}

impl Recorder {
    /// Processes the event with this number and time.
    pub fn observe(&mut self, index: u64, at: Micros, event: &Event<'_>) {
        let is_in_history = match event {
            &Event::Cause(Cause::Request { client, operation, attempt, ref body, .. }) => {
                self.on_request(index, client, Attempt { operation, attempt }, body)
            }
            Event::Effect(Effect::Sent { message, operation, .. }) if is_request(message) => {
                self.in_flight.insert(*message, *operation);
                false
            }
            Event::Cause(Cause::Deliver { message, keep, .. }) if is_request(message) => {
                self.on_delivery(*message, *keep);
                false
            }
            Event::Cause(Cause::Lose { message, keep: false }) if is_request(message) => {
                self.in_flight.remove(message);
                false
            }
            Event::Effect(Effect::Received { client, operation, body }) => {
                self.on_reply(index, *client, Attempt::unpack(*operation), body)
            }
            _ => false,
        };
        if is_in_history {
            self.event_times.push((index, at));
        }
    }

    /// Returns whether this is the first attempt of an operation in the history.
    fn on_request(&mut self, event: u64, id: ClientId, attempt: Attempt, body: &[u8]) -> bool {
        let Attempt { operation: number, attempt } = attempt;
        let history_index = self.operations.len();
        let client = self.client(id);
        if let Some(position) = client.find_pending(number) {
            let pending = &mut client.pending[position];
            pending.attempt_count = pending.attempt_count.max(attempt + 1);
            return false;
        }
        if attempt > 0 {
            // This repeats an operation that is not pending: it already has an answer, or is not recorded.
            return false;
        }
        let Some((key, call)) = Request::decode(body).and_then(|request| key_and_call(&request.operation)) else {
            return false;
        };

        // A process has one operation at a time. But one that the client has given up may still take effect, so the
        // client counts as a new process from here on.
        if client.pending.last().is_some_and(|last| last.number == client.last_number && !last.had_no_effect()) {
            client.abandoned_count += 1;
        }
        let process = u64::from(id) + client.abandoned_count * PROCESS_STRIDE;

        client.last_number = number;
        client.pending.push(PendingOperation {
            number,
            history_index,
            attempt_count: 1,
            ..PendingOperation::default()
        });
        self.operations.push(Operation { process, key: key.to_vec(), call, asked: event, answered: None });
        true
    }

    /// Records that a request has reached a node. If the network `keeps_copy`, it can deliver the request again.
    fn on_delivery(&mut self, message: MessageName, keeps_copy: bool) {
        let packed = if keeps_copy { self.in_flight.get(&message).copied() } else { self.in_flight.remove(&message) };
        let (Some(packed), Endpoint::Client(id)) = (packed, message.from) else { return };
        let Attempt { operation: number, attempt } = Attempt::unpack(packed);

        let client = self.client(id);
        let Some(position) = client.find_pending(number) else { return };
        let pending = &mut client.pending[position];
        pending.was_duplicated |= pending.delivered_attempts.contains(&attempt);
        pending.delivered_attempts.push(attempt);
    }

    /// Returns whether this is the answer to an operation in the history.
    fn on_reply(&mut self, event: u64, id: ClientId, attempt: Attempt, body: &[u8]) -> bool {
        let Some(client) = self.clients.get_mut(id as usize) else { return false };
        let Some(position) = client.find_pending(attempt.operation) else { return false };
        let pending = &mut client.pending[position];

        match Reply::decode(body) {
            Some(Reply::Ok(outcome)) => {
                let operation = &mut self.operations[pending.history_index];
                match to_answer(&operation.call, outcome) {
                    Some(answer) => {
                        operation.answered = Some((event, answer));
                        client.pending.remove(position);
                        return true;
                    }
                    None if outcome == Outcome::Undefined => pending.is_undefined = true,
                    // The answer does not fit the request, so the outcome stays unknown.
                    None => {}
                }
            }
            Some(Reply::Redirect(_) | Reply::Refused(_)) if !pending.rejected_attempts.contains(&attempt.attempt) => {
                pending.rejected_attempts.push(attempt.attempt);
            }
            _ => {}
        }
        false
    }

    fn client(&mut self, id: ClientId) -> &mut Client {
        let index = id as usize;
        if self.clients.len() <= index {
            self.clients.resize_with(index + 1, Client::default);
        }
        &mut self.clients[index]
    }

    /// Returns the simulated time of the event with this number, if it begins or ends an operation. Otherwise it is 0.
    #[must_use]
    pub fn time(&self, event: u64) -> Micros {
        match self.event_times.binary_search_by_key(&event, |(number, _)| *number) {
            Ok(index) => self.event_times[index].1,
            Err(_) => 0,
        }
    }

    /// The history so far.
    #[must_use]
    pub fn history(&self) -> History {
        let pending = self.clients.iter().flat_map(|client| &client.pending);
        let mut left_out: Vec<usize> =
            pending.filter(|pending| pending.had_no_effect()).map(|pending| pending.history_index).collect();
        left_out.shared_sort();

        let mut operations = Vec::new();
        for (index, operation) in self.operations.iter().enumerate() {
            if left_out.binary_search(&index).is_err() {
                operations.push(operation.clone());
            }
        }
        History { operations, empty_is_absent: false }
    }
}

impl Client {
    /// Returns the position in `pending` of the operation with this number.
    fn find_pending(&self, number: u64) -> Option<usize> {
        self.pending.binary_search_by_key(&number, |pending| pending.number).ok()
    }
}

impl PendingOperation {
    fn had_no_effect(&self) -> bool {
        let is_rejected = self.rejected_attempts.len() as u64 == self.attempt_count && !self.was_duplicated;
        self.is_undefined || is_rejected
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records a client's operations, one after the other. Each has one reply for each attempt, or `None` for no reply.
    /// The attempts are the events 0, 2, 4 and so on, and their replies 1, 3, 5.
    fn history(operations: &[(ClientOperation<'_>, &[Option<Reply<'_>>])]) -> History {
        let mut recorder = Recorder::default();
        let mut index = 0;
        for (number, (operation, replies)) in (0..).zip(operations) {
            for (attempt, reply) in (0..).zip(*replies) {
                let mut body = Vec::new();
                Request { session: 1, sequence: 1, operation: *operation }.encode(&mut body);
                let request = Cause::Request { client: 1, operation: number, attempt, to: 1, body };
                recorder.observe(index, 0, &Event::Cause(request));
                if let Some(reply) = reply {
                    let mut body = Vec::new();
                    reply.encode(&mut body);
                    let operation = Attempt { operation: number, attempt }.pack();
                    recorder.observe(
                        index + 1,
                        0,
                        &Event::Effect(Effect::Received { client: 1, operation, body: &body }),
                    );
                }
                index += 2;
            }
        }
        recorder.history()
    }

    #[test]
    fn an_operation_lasts_from_its_first_attempt_to_its_first_success() {
        let done = Reply::Ok(Outcome::Done);
        let history = history(&[(ClientOperation::Delete(b"k"), &[Some(Reply::Redirect(2)), Some(done), Some(done)])]);
        let [operation] = history.operations.as_slice() else { panic!("{history:?}") };
        assert_eq!((operation.asked, operation.answered.clone()), (0, Some((3, Answer::Done))));
    }

    #[test]
    fn an_operation_is_left_out_only_if_each_attempt_was_rejected() {
        let rejected = Some(Reply::Redirect(0));
        let undefined = Some(Reply::Ok(Outcome::Undefined));
        let history = history(&[
            (ClientOperation::Delete(b"refused"), &[rejected, rejected]),
            (ClientOperation::Delete(b"undefined"), &[undefined]),
            (ClientOperation::Delete(b"open"), &[rejected, None]),
            (ClientOperation::Delete(b"next"), &[Some(Reply::Ok(Outcome::Done))]),
        ]);
        let keys: Vec<_> = history.operations.iter().map(|one| (one.key.as_slice(), one.process)).collect();
        // The outcome of "open" is unknown, so the client goes on as the new process 101.
        assert_eq!(keys, [(&b"open"[..], 1), (b"next", 101)]);
        assert_eq!(history.operations[0].answered, None);
    }

    #[test]
    fn a_local_read_is_left_out() {
        let value = Some(Reply::Ok(Outcome::Value(None)));
        let history = history(&[
            (ClientOperation::Read(ReadMode::Local, b"k"), &[value]),
            (ClientOperation::Read(ReadMode::Lease, b"k"), &[value]),
        ]);
        assert_eq!(history.operations.len(), 1);
    }
}
