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

use super::{Breach, Missing, Ruling, Status};
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_event::sorted::Map;
use raftbox_event::{ClientId, Effect, Event, EventNumber, Input};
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
    keys: Vec<AuditedKey>,
    /// The appended values without their `;`, one after the other. Each such value is a *token*.
    tokens: Vec<u8>,
}

/// An append or an increment.
#[derive(Clone, Debug, Default)]
struct AuditedWrite {
    /// The appended value in [`AcknowledgedWrites::tokens`], or the added number.
    token: Range<usize>,
    by: i64,
    /// The event of its first `Ok`.
    acknowledged: Option<EventNumber>,
}

/// A key and the writes to it, which are all of one kind.
#[derive(Clone, Debug, Default)]
struct AuditedKey {
    writes: Vec<AuditedWrite>,
    /// Why the key cannot be judged.
    foreign: Option<&'static str>,
    read: Option<AuditorRead>,
}

/// The auditor's last read of a key.
#[derive(Clone, Debug, Default)]
struct AuditorRead {
    asked: EventNumber,
    answered: EventRef,
    value: Vec<u8>,
}

/// The request of an operation.
#[derive(Clone, Copy, Debug)]
enum TrackedRequest {
    /// A write, with its place in the `writes` of its key.
    Write(KeyId, usize),
    /// A read by the auditor, requested in that event.
    Read(KeyId, EventNumber),
    Other,
}

impl AcknowledgedWrites {
    pub(super) fn new(clients: u32) -> Self {
        Self { auditor: clients, clients: (0..clients).map(|_| Vec::new()).collect(), ..Self::default() }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Cause(cause) if let Input::Request { client, operation, body, .. } = cause.input() => {
                self.request(observed.number(), client, operation, body);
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

    fn request(&mut self, event: EventNumber, client: ClientId, operation: u64, body: &[u8]) {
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
                self.write(key, AuditedWrite { token: start..self.tokens.len(), ..AuditedWrite::default() })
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
        self.write(key, AuditedWrite { by, ..AuditedWrite::default() })
    }

    fn write(&mut self, key: KeyId, write: AuditedWrite) -> TrackedRequest {
        self.keys[key].writes.push(write);
        TrackedRequest::Write(key, self.keys[key].writes.len() - 1)
    }

    fn key(&mut self, name: &[u8]) -> KeyId {
        if let Some(key) = self.names.get(name) {
            return *key;
        }
        self.names.insert(name.to_vec(), self.keys.len());
        self.keys.push(AuditedKey::default());
        self.keys.len() - 1
    }

    fn acknowledged(&mut self, observed: &Observed<'_>, client: ClientId, operation: u64, outcome: Outcome<'_>) {
        let Some((place, Ok(slot))) = self.place(client, operation) else {
            return;
        };
        // An operation with the outcome `Undefined` has no effect, so its `Ok` acknowledges nothing. Neither does an `Ok` that arrives
        // after the auditor has begun, for an operation from before that: its client had given it up.
        let given_up = self.before_audit.get(place).is_some_and(|count| slot < *count);
        match self.clients[place][slot].1 {
            TrackedRequest::Write(key, place) if outcome != Outcome::Undefined && !given_up => {
                self.keys[key].writes[place].acknowledged.get_or_insert(observed.number());
            }
            TrackedRequest::Read(key, asked) => {
                if let Outcome::Value(value) = outcome {
                    let read = self.keys[key].read.get_or_insert_default();
                    (read.asked, read.answered) = (asked, observed.moment());
                    read.value.clear();
                    read.value.extend_from_slice(value.unwrap_or_default());
                }
            }
            _ => {}
        }
    }

    pub(super) fn ruling(&self) -> Ruling {
        let acknowledged = self.keys.iter().flat_map(|key| &key.writes).filter(|write| write.acknowledged.is_some());
        Ruling::new(NAME, self.status()).after_examining(acknowledged.count())
    }

    fn status(&self) -> Status {
        let statuses =
            self.names.iter().map(|(name, key)| self.judge(&String::from_utf8_lossy(name), &self.keys[*key]));
        // The most serious status counts; among violations, the earliest.
        match statuses.min_by_key(rank).unwrap_or(Status::Held) {
            Status::Held if self.keys.iter().all(|key| key.last_acknowledged().is_none()) => {
                Status::Unobserved(Missing::any("acknowledged append or increment"))
            }
            worst => worst,
        }
    }

    fn judge(&self, name: &str, key: &AuditedKey) -> Status {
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

    fn wrong_tokens(&self, key: &AuditedKey, read: &AuditorRead) -> Option<String> {
        #[derive(Default)]
        struct TokenCount {
            in_value: u64,
            least: u64,
            most: u64,
        }
        let mut counts: BTreeMap<&[u8], TokenCount> = BTreeMap::new();
        for write in &key.writes {
            let count = counts.entry(&self.tokens[write.token.clone()]).or_default();
            count.least += u64::from(read.must_show(write));
            count.most += 1;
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
                Some(count) => count.in_value += 1,
                None => {
                    let token = token.escape_ascii();
                    return Some(format!("shows \"{token};\", which no client appended"));
                }
            }
        }
        counts.into_iter().find_map(|(token, TokenCount { in_value: there, least, most })| {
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

impl AuditorRead {
    fn must_show(&self, write: &AuditedWrite) -> bool {
        write.acknowledged.is_some_and(|event| event < self.asked)
    }
}

impl AuditedKey {
    /// The event in which a write was last acknowledged.
    fn last_acknowledged(&self) -> Option<EventNumber> {
        self.writes.iter().filter_map(|write| write.acknowledged).max()
    }
}

fn wrong_number(key: &AuditedKey, read: &AuditorRead) -> Option<String> {
    let number: Option<i64> = match &read.value[..] {
        b"" => Some(0),
        value => str::from_utf8(value).ok().and_then(|value| value.parse().ok()),
    };
    let Some(number) = number.map(i128::from) else {
        return Some(format!("shows \"{}\", which is not a number", read.value.escape_ascii()));
    };
    let least: i128 = key.writes.iter().filter(|write| read.must_show(write)).map(|write| i128::from(write.by)).sum();
    let most: i128 = key.writes.iter().map(|write| i128::from(write.by)).sum();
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
fn rank(status: &Status) -> (u8, EventNumber) {
    match status {
        Status::Violated(breach) => (0, breach.event),
        Status::Unknown(_) => (1, EventNumber::FIRST),
        Status::Unobserved(_) => (2, EventNumber::FIRST),
        Status::Held => (3, EventNumber::FIRST),
    }
}

/// The kind of a key that the auditor reads: `a` for `a0`, `a1` and so on, `c` for `c0`, `c1` and so on. Other keys that
/// begin with these letters, such as `account`, are of no kind.
pub fn family(key: &[u8]) -> Option<u8> {
    let (first, number) = key.split_first()?;
    let is_numbered = !number.is_empty() && number.iter().all(u8::is_ascii_digit);
    (is_numbered && matches!(first, b'a' | b'c')).then_some(*first)
}
