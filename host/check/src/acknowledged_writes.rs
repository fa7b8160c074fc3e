//! At the end of the run, the data contains every acknowledged append and increment exactly once (paper, 8). This covers appends to
//! the keys `a0`, `a1` and so on, and increments of `c0`, `c1` and so on.
//!
//! This checker uses only requests and answers of clients, and no notes, so a guest cannot hide a violation. The keys
//! `a0`, `a1` and so on take only appends, of values that end with `;`. The keys `c0`, `c1` and so on take only
//! increments, by more than 0. At the end of a run the *auditor*, the client with the highest number, reads every key
//! through the log. The checker compares its last answer for each key with the requests:
//!
//! * The value has each append that was acknowledged before the read exactly once, any other requested append at most
//!   once, and nothing else.
//! * A counter is at least the sum of the increments that were acknowledged before the read, and at most the sum of all
//!   requested increments.
//!
//! The first `Ok` to any of its attempts acknowledges an operation. Later reads replace earlier ones, so only
//! [`status`](AcknowledgedWrites::status) reports a violation.
//!
//! - Inconclusive without: an acknowledged append or increment, and a later read by the auditor

use super::{Breach, Missing, Status};
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_event::sorted::Map;
use raftbox_event::{ClientId, Effect, Event, Input};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

pub(super) const NAME: &str = "acknowledged-writes";
pub(super) const CLAIM: &str = "No acknowledged write is lost";

/// The place of a key in [`AcknowledgedWrites::keys`].
type KeyId = usize;

/// Compares the last reads with the clients' writes.
#[derive(Clone, Debug, Default)]
pub(super) struct AcknowledgedWrites {
    auditor: ClientId,
    /// Each client's operations, by number.
    clients: Vec<Vec<(u64, TrackedRequest)>>,
    /// How many operations each client had requested when the auditor began.
    before_audit: Vec<usize>,
    names: Map<Vec<u8>, KeyId>,
    keys: Vec<Key>,
    /// The tokens of all appends.
    tokens: Vec<u8>,
}

/// A key and the writes to it.
#[derive(Clone, Debug, Default)]
struct Key {
    appends: Vec<(Range<usize>, Option<u64>)>,
    increments: Vec<(i64, Option<u64>)>,
    /// Why the key cannot be judged.
    foreign: Option<&'static str>,
    read: Option<Read>,
}

/// The auditor's last read of a key.
#[derive(Clone, Debug, Default)]
struct Read {
    asked: u64,
    answered: EventRef,
    value: Vec<u8>,
}

/// The request of an operation.
#[derive(Clone, Copy, Debug)]
enum TrackedRequest {
    Append(KeyId, usize),
    Increment(KeyId, usize),
    /// A read by the auditor, requested in that event.
    Read(KeyId, u64),
    Other,
}

impl AcknowledgedWrites {
    pub(super) fn new(clients: u32) -> Self {
        Self { auditor: clients, clients: (0..clients).map(|_| Vec::new()).collect(), ..Self::default() }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Cause(cause) if let Input::Request { client, operation, body, .. } = cause.input() => {
                self.request(observed.index, client, operation, body);
            }
            Event::Effect(Effect::Received { client, operation, body }) => {
                let operation = Attempt::unpack(*operation).operation;
                if let Some(Reply::Ok(outcome)) = Reply::decode(body) {
                    self.acknowledged(observed, *client, operation, outcome);
                }
            }
            _ => {}
        }
    }

    /// The place of an operation in its client's list, or the place to insert it.
    fn place(&self, client: ClientId, operation: u64) -> Option<(usize, Result<usize, usize>)> {
        let client = usize::try_from(client).ok()?.checked_sub(1)?;
        let operations = self.clients.get(client)?;
        let place = match operations.last() {
            Some((last, _)) if *last < operation => Err(operations.len()),
            Some((last, _)) if *last == operation => Ok(operations.len() - 1),
            _ => operations.binary_search_by_key(&operation, |(operation, _)| *operation),
        };
        Some((client, place))
    }

    fn request(&mut self, event: u64, client: ClientId, operation: u64, body: &[u8]) {
        let Some((place, Err(slot))) = self.place(client, operation) else {
            return;
        };
        if client == self.auditor && self.before_audit.is_empty() {
            self.before_audit = self.clients.iter().map(Vec::len).collect();
            // The auditor's own operations do not count.
            self.before_audit[place] = 0;
        }
        let asked = match Request::decode(body).map(|request| request.operation) {
            Some(Operation::Append(key, value)) if family(key) == Some(b'a') => self.append(key, value),
            Some(Operation::Increment(key, by)) if family(key) == Some(b'c') => self.increment(key, by),
            Some(Operation::Get(key)) if client == self.auditor && family(key).is_some() => {
                TrackedRequest::Read(self.key(key), event)
            }
            Some(
                Operation::Put(key, _)
                | Operation::Delete(key)
                | Operation::CompareAndSet(key, ..)
                | Operation::Append(key, _)
                | Operation::Increment(key, _),
            ) if family(key).is_some() => {
                let key = self.key(key);
                self.keys[key].foreign = Some("was also written by other operations");
                TrackedRequest::Other
            }
            _ => TrackedRequest::Other,
        };
        self.clients[place].insert(slot, (operation, asked));
    }

    fn append(&mut self, name: &[u8], value: &[u8]) -> TrackedRequest {
        let key = self.key(name);
        match value.split_last() {
            Some((b';', token)) if !token.contains(&b';') => {
                let start = self.tokens.len();
                self.tokens.extend_from_slice(token);
                self.keys[key].appends.push((start..self.tokens.len(), None));
                TrackedRequest::Append(key, self.keys[key].appends.len() - 1)
            }
            _ => {
                self.keys[key].foreign = Some("received an append that is not one value and one `;`");
                TrackedRequest::Other
            }
        }
    }

    fn increment(&mut self, name: &[u8], by: i64) -> TrackedRequest {
        let key = self.key(name);
        if by <= 0 {
            self.keys[key].foreign = Some("received an increment that is not positive");
            return TrackedRequest::Other;
        }
        self.keys[key].increments.push((by, None));
        TrackedRequest::Increment(key, self.keys[key].increments.len() - 1)
    }

    fn key(&mut self, name: &[u8]) -> KeyId {
        if let Some(key) = self.names.get(name) {
            return *key;
        }
        self.names.insert(name.to_vec(), self.keys.len());
        self.keys.push(Key::default());
        self.keys.len() - 1
    }

    fn acknowledged(&mut self, observed: &Observed<'_>, client: ClientId, operation: u64, outcome: Outcome<'_>) {
        let Some((place, Ok(slot))) = self.place(client, operation) else {
            return;
        };
        // An operation that is undefined for the key's value has no effect, so it counts as lost. If an earlier
        // operation is answered while the auditor reads, its client had given it up.
        let given_up = self.before_audit.get(place).is_some_and(|count| slot < *count);
        let event = (outcome != Outcome::Undefined && !given_up).then_some(observed.index);
        match self.clients[place][slot].1 {
            TrackedRequest::Append(key, place) => {
                let acknowledged = &mut self.keys[key].appends[place].1;
                *acknowledged = acknowledged.or(event);
            }
            TrackedRequest::Increment(key, place) => {
                let acknowledged = &mut self.keys[key].increments[place].1;
                *acknowledged = acknowledged.or(event);
            }
            TrackedRequest::Read(key, asked) => {
                if let Outcome::Value(value) = outcome {
                    let read = self.keys[key].read.get_or_insert_default();
                    (read.asked, read.answered) = (asked, observed.moment());
                    read.value.clear();
                    read.value.extend_from_slice(value.unwrap_or_default());
                }
            }
            TrackedRequest::Other => {}
        }
    }

    pub(super) fn status(&self) -> Status {
        let mut worst = None;
        let mut acknowledged = false;
        for (name, key) in self.names.iter() {
            let key = &self.keys[*key];
            acknowledged |= key.last_acknowledged().is_some();
            let name = String::from_utf8_lossy(name);
            let status = self.judge(&name, key);
            // The most serious status counts; among violations, the earliest.
            if rank(&status) < worst.as_ref().map_or(rank(&Status::Held), rank) {
                worst = Some(status);
            }
        }
        match worst {
            Some(status) => status,
            None if acknowledged => Status::Held,
            None => Status::Unobserved(Missing::any("acknowledged append or increment")),
        }
    }

    fn judge(&self, name: &str, key: &Key) -> Status {
        if let Some(why) = key.foreign {
            return Status::Unknown(format!("key {name} {why}"));
        }
        let last = key.last_acknowledged();
        let Some(read) = &key.read else {
            return match last {
                None => Status::Held,
                Some(_) => unread(name),
            };
        };
        let wrong = if name.starts_with('a') { self.wrong_tokens(key, read) } else { wrong_number(key, read) };
        match wrong {
            Some(wrong) => Breach::new(NAME, read.answered, format!("the last read of key {name} {wrong}")).into(),
            None if last.is_some_and(|last| last > read.asked) => unread(name),
            None => Status::Held,
        }
    }

    fn wrong_tokens(&self, key: &Key, read: &Read) -> Option<String> {
        // For each token: its count in the value, the least count, and the greatest.
        let mut counts: BTreeMap<&[u8], (u64, u64, u64)> = BTreeMap::new();
        for (range, acknowledged) in &key.appends {
            let count = counts.entry(&self.tokens[range.clone()]).or_default();
            count.1 += u64::from(acknowledged.is_some_and(|event| event < read.asked));
            count.2 += 1;
        }
        let mut there = read.value.split(|byte| *byte == b';').peekable();
        while let Some(token) = there.next() {
            if there.peek().is_none() {
                if token.is_empty() {
                    break;
                }
                let token = token.escape_ascii();
                return Some(format!("ends with \"{token}\", which is not a complete value"));
            }
            match counts.get_mut(token) {
                Some(count) => count.0 += 1,
                None => {
                    let token = token.escape_ascii();
                    return Some(format!("shows \"{token};\", which no client appended"));
                }
            }
        }
        counts.into_iter().find_map(|(token, (there, least, most))| {
            let token = token.escape_ascii();
            if there < least {
                Some(format!("lacks the acknowledged append \"{token};\""))
            } else if there > most {
                let (there, most) = (times(there), times(most));
                Some(format!("shows \"{token};\" {there}, but clients requested it only {most}"))
            } else {
                None
            }
        })
    }
}

impl Key {
    /// The event in which a write was last acknowledged.
    fn last_acknowledged(&self) -> Option<u64> {
        let appends = self.appends.iter().filter_map(|(_, event)| *event);
        let increments = self.increments.iter().filter_map(|(_, event)| *event);
        appends.chain(increments).max()
    }
}

fn wrong_number(key: &Key, read: &Read) -> Option<String> {
    let number: Option<i64> = match &read.value[..] {
        b"" => Some(0),
        value => str::from_utf8(value).ok().and_then(|value| value.parse().ok()),
    };
    let Some(number) = number.map(i128::from) else {
        return Some(format!("shows \"{}\", which is not a number", read.value.escape_ascii()));
    };
    let (mut least, mut most) = (0_i128, 0_i128);
    for (by, acknowledged) in &key.increments {
        most += i128::from(*by);
        if acknowledged.is_some_and(|event| event < read.asked) {
            least += i128::from(*by);
        }
    }
    if number < least {
        Some(format!("shows {number}, but the acknowledged increments add up to {least}"))
    } else if number > most {
        Some(format!("shows {number}, but the requested increments add up to only {most}"))
    } else {
        None
    }
}

fn times(count: u64) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

fn unread(name: &str) -> Status {
    let missing = Missing::Any(format!("auditor read of key {name} after its last acknowledged write"));
    Status::Unobserved(missing)
}

/// Orders verdicts, the most serious first.
fn rank(status: &Status) -> (u8, u64) {
    match status {
        Status::Violated(breach) => (0, breach.event),
        Status::Unknown(_) => (1, 0),
        Status::Unobserved(_) => (2, 0),
        Status::Held => (3, 0),
    }
}

/// The kind of a key that the auditor reads: `a` for `a0`, `a1` and so on, `c` for `c0`, `c1` and so on. Other keys that
/// begin with these letters, such as `account`, are of no kind.
pub fn family(key: &[u8]) -> Option<u8> {
    let (first, number) = key.split_first()?;
    let is_numbered = !number.is_empty() && number.iter().all(u8::is_ascii_digit);
    Some(*first).filter(|first| is_numbered && matches!(first, b'a' | b'c'))
}
