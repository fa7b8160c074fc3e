//! Reconstructs the keys and values in a node's state machine, for the browser, as far as the events prove them.
//!
//! A node reports only the hashes of an applied command and of its result. The client's request has the bytes of the
//! command. So this module applies the operations of the [client protocol](raftbox_abi::client) again, and compares the
//! hash of each result. For example, an append of `y` to `x` must return the length 2. If a hash differs, or a command
//! is unknown, the values are unknown from there on.
//!
//! No event shows the content of a snapshot. But it equals the log that it replaces, so the values are known if any
//! node has applied that log.

use super::entry::Entries;
use raftbox_abi::client::{Operation, Outcome, Reason, Reply, Request};
use raftbox_abi::hash;
use raftbox_event::sorted::Map;
use std::sync::Arc;

/// The content of a state machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Machine {
    values: Map<Arc<[u8]>, Arc<[u8]>>,
    /// The last command of each session.
    sessions: Map<u64, LastCommand>,
    /// The index from which the values are unknown.
    lost: Option<u64>,
}

/// The effect of an operation on a value.
enum Change {
    Nothing,
    Set(Vec<u8>),
    Remove,
}

/// The sequence number of a session's last command, and the hash of its reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct LastCommand {
    sequence: u64,
    result: u64,
}

impl Machine {
    /// Each key with its value, if they are known.
    #[must_use]
    pub fn values(&self) -> Option<impl Iterator<Item = (&[u8], &[u8])>> {
        if self.lost.is_some() {
            return None;
        }
        Some(self.values.iter().map(|(key, value)| (&**key, &**value)))
    }

    /// The index from which the values are unknown; `None` if they are known.
    #[must_use]
    pub fn lost(&self) -> Option<u64> {
        self.lost
    }

    /// The number of open sessions.
    #[must_use]
    pub fn sessions(&self) -> u64 {
        self.sessions.len() as u64
    }

    /// Installs a snapshot: applies the log up to its index, as other nodes did.
    pub(super) fn install(&mut self, index: u64, entries: &Entries) {
        *self = Self::default();
        let Some(applied) = entries.applied(index) else { return self.forget(index) };
        for (index, command, result) in applied {
            self.apply(index, command, result);
        }
    }

    /// The values are unknown from this index on.
    fn forget(&mut self, index: u64) {
        *self = Self { lost: Some(index), ..Self::default() };
    }

    /// Applies an entry. `command` is `None` if it is unknown; `result` is the hash of its result.
    pub(super) fn apply(&mut self, index: u64, command: Option<&[u8]>, result: u64) {
        // An entry without a command has an empty result.
        if self.lost.is_some() || result == hash(b"") {
            return;
        }
        let proven = command.and_then(Request::decode).is_some_and(|request| self.perform(index, &request, result));
        if !proven {
            self.forget(index);
        }
    }

    /// Applies a request; `false` if it cannot have this result.
    fn perform(&mut self, index: u64, request: &Request<'_>, result: u64) -> bool {
        let Request { session, sequence, operation } = *request;
        if operation == Operation::Register {
            let opened = result == hash_of(&Reply::Ok(Outcome::Session(index)));
            if opened {
                self.sessions.insert(index, LastCommand::default());
            }
            return opened || is_rejection(result);
        }

        match self.sessions.get(&session) {
            // A duplicate gets the first answer again, and has no effect.
            Some(last) if last.sequence == sequence && last.result == result => return true,
            _ if is_rejection(result) => return true,
            // A command without a session must be rejected.
            None => return false,
            Some(_) => {}
        }

        let (key, outcome, change) = self.predict(&operation);
        if result == hash_of(&Reply::Ok(outcome)) {
            match change {
                Change::Nothing => {}
                Change::Set(value) => {
                    self.values.insert(key.into(), value.into());
                }
                Change::Remove => {
                    self.values.remove(key);
                }
            }
        } else if result != hash_of(&Reply::Ok(Outcome::Undefined)) {
            // Only `Undefined` is allowed as well: the operation then had no effect.
            return false;
        }
        self.sessions.insert(session, LastCommand { sequence, result });
        true
    }

    /// The key, the outcome and the effect of an operation, as the client protocol defines them.
    fn predict<'c>(&self, operation: &Operation<'c>) -> (&'c [u8], Outcome<'_>, Change) {
        let value_of = |key: &[u8]| self.values.get(key).map(|value| &**value);
        match *operation {
            Operation::Register => (b"", Outcome::Done, Change::Nothing),
            Operation::Transfer(_) | Operation::Members { .. } | Operation::Compact | Operation::Read(..) => {
                (b"", Outcome::Undefined, Change::Nothing)
            }
            Operation::Get(key) => (key, Outcome::Value(value_of(key)), Change::Nothing),
            Operation::Put(key, value) => (key, Outcome::Done, Change::Set(value.to_vec())),
            Operation::Delete(key) => (key, Outcome::Done, Change::Remove),
            Operation::CompareAndSet(key, old, new) => {
                let swaps = value_of(key) == old;
                let change = if swaps { Change::Set(new.to_vec()) } else { Change::Nothing };
                (key, Outcome::Swapped(swaps), change)
            }
            Operation::Append(key, suffix) => {
                let value = [value_of(key).unwrap_or_default(), suffix].concat();
                (key, Outcome::Length(value.len() as u64), Change::Set(value))
            }
            Operation::Increment(key, by) => {
                let number = match value_of(key) {
                    Some(value) => std::str::from_utf8(value).ok().and_then(|text| text.parse::<i64>().ok()),
                    None => Some(0),
                };
                match number.and_then(|number| number.checked_add(by)) {
                    Some(sum) => (key, Outcome::Number(sum), Change::Set(sum.to_string().into_bytes())),
                    None => (key, Outcome::Undefined, Change::Nothing),
                }
            }
        }
    }
}

fn hash_of(reply: &Reply<'_>) -> u64 {
    hash(&reply.to_bytes())
}

/// Whether a result means that the request was rejected.
fn is_rejection(result: u64) -> bool {
    let reasons = [Reason::LogFull, Reason::Malformed, Reason::Stale, Reason::NoVoter, Reason::Members];
    reasons.into_iter().map(Reply::Refused).chain([Reply::SessionExpired]).any(|reply| hash_of(&reply) == result)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Encodes a request. The id of a session is the index of the entry that has registered it.
    fn command(session: u64, sequence: u64, operation: Operation<'_>) -> Vec<u8> {
        let mut bytes = Vec::new();
        Request { session, sequence, operation }.encode(&mut bytes);
        bytes
    }

    fn apply(machine: &mut Machine, index: u64, command: &[u8], reply: Reply<'_>) {
        machine.apply(index, Some(command), hash_of(&reply));
    }

    fn values(machine: &Machine) -> Vec<(String, String)> {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        machine.values().unwrap().map(|(key, value)| (text(key), text(value))).collect()
    }

    fn registered() -> Machine {
        let mut machine = Machine::default();
        apply(&mut machine, 1, &command(0, 0, Operation::Register), Reply::Ok(Outcome::Session(1)));
        machine
    }

    #[test]
    fn results_of_operations_prove_the_values() {
        let mut machine = registered();
        apply(&mut machine, 2, &command(1, 1, Operation::Append(b"a", b"x;")), Reply::Ok(Outcome::Length(2)));
        apply(&mut machine, 3, &command(1, 2, Operation::Append(b"a", b"y;")), Reply::Ok(Outcome::Length(4)));
        apply(&mut machine, 4, &command(1, 3, Operation::Increment(b"c", 7)), Reply::Ok(Outcome::Number(7)));
        apply(&mut machine, 5, &command(1, 4, Operation::Put(b"r", b"v")), Reply::Ok(Outcome::Done));
        let swap = Operation::CompareAndSet(b"r", None, b"w");
        apply(&mut machine, 6, &command(1, 5, swap), Reply::Ok(Outcome::Swapped(false)));
        apply(&mut machine, 7, &command(1, 6, Operation::Increment(b"a", 1)), Reply::Ok(Outcome::Undefined));
        machine.apply(8, None, hash(b""));
        let expected = [("a", "x;y;"), ("c", "7"), ("r", "v")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(values(&machine), expected);
    }

    #[test]
    fn a_duplicate_command_has_no_effect() {
        let mut machine = registered();
        for index in 2..4 {
            apply(&mut machine, index, &command(1, 1, Operation::Append(b"a", b"x")), Reply::Ok(Outcome::Length(1)));
        }
        apply(&mut machine, 4, &command(1, 0, Operation::Put(b"a", b"")), Reply::Refused(Reason::Stale));
        assert_eq!(values(&machine), [("a".to_owned(), "x".to_owned())]);
    }

    #[test]
    fn unproven_values_are_not_shown() {
        let mut machine = registered();
        apply(&mut machine, 2, &command(1, 1, Operation::Append(b"a", b"x")), Reply::Ok(Outcome::Length(9)));
        assert_eq!((machine.lost(), machine.values().is_some()), (Some(2), false), "another machine than ours");
        let mut machine = registered();
        machine.apply(2, None, hash(b"?"));
        assert_eq!(machine.lost(), Some(2), "a command without a request");
        let mut machine = registered();
        machine.install(9, &Entries::default());
        assert_eq!(machine.lost(), Some(9), "a snapshot of a log that no node applied");
    }
}
