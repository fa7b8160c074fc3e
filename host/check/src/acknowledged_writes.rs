//! At the end of the run, the data contains every acknowledged append and increment exactly once (paper, 8). This
//! covers appends to the keys `a0`, `a1` and so on, and increments of `c0`, `c1` and so on.
//!
//! This checker uses only requests and answers of clients, and no reports of nodes, so a node cannot hide a violation.
//! The keys `a0`, `a1` and so on take only appends, of values that end with `;`. The keys `c0`, `c1` and so on take
//! only increments, by more than 0. At the end of a run the *auditor*, the client with the highest number, reads every
//! key through the log. The checker compares its last answer for each key with the requests:
//!
//! * The value has each append that was acknowledged before the read exactly once, any other requested append at most
//!   once, and nothing else.
//! * A counter is at least the sum of the increments that were acknowledged before the read, and at most the sum of all
//!   requested increments.
//!
//! ```text
//! key a0: the appends "x;" and "y;" are acknowledged, and "z;" gets no answer
//! the auditor reads   "x;y;" or "y;z;x;"   correct
//!                     "x;z;"               y is lost
//!                     "x;y;y;"             y was executed twice
//! ```
//!
//! `Checkers` pass each request and each answer to this checker. A client can send an operation several times.
//! The first `Ok` to any of its attempts acknowledges an operation. Later reads replace earlier ones, so only
//! [`status`](AcknowledgedWrites::status) reports a violation.
//!
//! - Inconclusive without: an acknowledged append or increment, and a later read by the auditor

use super::{Breach, Missing, Ruling, Status};
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, ClientId, Effect, Event, EventNumber};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

pub(super) const NAME: &str = "acknowledged-writes";
pub(super) const CLAIM: &str = "No acknowledged write is lost";

/// The first letter of the keys that take only appends.
const APPEND_KEY: u8 = b'a';
/// The first letter of the keys that take only increments.
const COUNTER_KEY: u8 = b'c';

/// The index of a key in [`AcknowledgedWrites::keys`].
type KeyId = usize;

/// Compares the last reads with the clients' writes.
#[derive(Clone, Debug, Default)]
pub(super) struct AcknowledgedWrites {
    auditor: ClientId,
    /// The operations of each client. Index 0 is the client C1.
    clients: Vec<ClientOperations>,
    has_audit_begun: bool,
    key_ids: Map<Vec<u8>, KeyId>,
    keys: Vec<AuditedKey>,
    /// The appended values without their `;`, one after the other. Each such value is a *token*.
    tokens: Vec<u8>,
}

/// The operations of one client.
#[derive(Clone, Debug, Default)]
struct ClientOperations {
    /// Pairs of an operation's number and its request, sorted by that number.
    requests: Vec<(u64, TrackedRequest)>,
    /// The length of `requests` when the auditor began, and 0 until then.
    count_before_audit: usize,
}

impl ClientOperations {
    /// Returns the index of an operation in `requests`, or else the index at which to insert it.
    fn search(&self, operation: u64) -> Result<usize, usize> {
        // Most events concern a new operation or the last one.
        match self.requests.last() {
            Some((last, _)) if *last < operation => Err(self.requests.len()),
            Some((last, _)) if *last == operation => Ok(self.requests.len() - 1),
            _ => self.requests.binary_search_by_key(&operation, |(number, _)| *number),
        }
    }
}

/// The meaning of an operation for this checker.
#[derive(Clone, Copy, Debug)]
enum TrackedRequest {
    /// An append or an increment, with its index in the `writes` of its key.
    Write {
        key: KeyId,
        write_index: usize,
    },
    /// A read by the auditor.
    Read {
        key: KeyId,
        requested: EventNumber,
    },
    Other,
}

/// An append or an increment.
#[derive(Clone, Debug, Default)]
struct AuditedWrite {
    /// For an append: its value in [`AcknowledgedWrites::tokens`].
    token: Range<usize>,
    /// For an increment: the added number.
    amount: i64,
    /// The event of its first `Ok`.
    acknowledged: Option<EventNumber>,
}

/// A key and the writes to it, which are all of one kind.
#[derive(Clone, Debug, Default)]
struct AuditedKey {
    writes: Vec<AuditedWrite>,
    /// Describes a request that breaks the conventions for this key. The key then cannot be judged.
    misuse: Option<&'static str>,
    last_read: Option<AuditorRead>,
}

impl AuditedKey {
    /// The event in which a write was last acknowledged.
    fn last_acknowledged(&self) -> Option<EventNumber> {
        self.writes.iter().filter_map(|write| write.acknowledged).max()
    }
}

/// A read of the auditor, with its answer.
#[derive(Clone, Debug, Default)]
struct AuditorRead {
    requested: EventNumber,
    answered: EventRef,
    /// Empty if the key is absent.
    value: Vec<u8>,
}

impl AuditorRead {
    fn must_show(&self, write: &AuditedWrite) -> bool {
        write.acknowledged.is_some_and(|event| event < self.requested)
    }
}

/// Counts the occurrences of one token. `in_value` must lie between the other two counts.
#[derive(Default)]
struct TokenCount {
    acknowledged: u64,
    in_value: u64,
    requested: u64,
}

impl AcknowledgedWrites {
    pub(super) fn new(client_count: u32) -> Self {
        let clients = vec![ClientOperations::default(); client_count as usize];
        Self { auditor: client_count, clients, ..Self::default() }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            &Event::Cause(Cause::Request { client, operation, ref body, .. }) => {
                self.on_request(observed.number(), client, operation, body);
            }
            Event::Effect(Effect::Received { client, operation: attempt, body }) => {
                let operation = Attempt::unpack(*attempt).operation;
                if let Some(Reply::Ok(outcome)) = Reply::decode(body) {
                    self.on_ok(observed, *client, operation, outcome);
                }
            }
            _ => {}
        }
    }

    /// Returns the index in `clients`, if the run has this client.
    fn client_index(&self, client: ClientId) -> Option<usize> {
        let index = usize::try_from(client).ok()?.checked_sub(1)?;
        if index < self.clients.len() { Some(index) } else { None }
    }

    /// Records the first attempt of an operation, and ignores later ones.
    fn on_request(&mut self, event: EventNumber, client: ClientId, operation: u64, body: &[u8]) {
        let Some(client_index) = self.client_index(client) else { return };
        let Err(insert_index) = self.clients[client_index].search(operation) else { return };

        // The auditor's first request begins the audit. So none of its own operations is from before that.
        if client == self.auditor && !self.has_audit_begun {
            self.has_audit_begun = true;
            for operations in &mut self.clients {
                operations.count_before_audit = operations.requests.len();
            }
        }

        let tracked = match Request::decode(body).map(|request| request.operation) {
            Some(Operation::Append(key, value)) if audited_key_kind(key) == Some(APPEND_KEY) => {
                self.track_append(key, value)
            }
            Some(Operation::Increment(key, amount)) if audited_key_kind(key) == Some(COUNTER_KEY) => {
                self.track_increment(key, amount)
            }
            Some(Operation::Get(key)) if client == self.auditor && audited_key_kind(key).is_some() => {
                TrackedRequest::Read { key: self.intern_key(key), requested: event }
            }
            Some(
                Operation::Put(key, _)
                | Operation::Delete(key)
                | Operation::CompareAndSet(key, ..)
                | Operation::Append(key, _)
                | Operation::Increment(key, _),
            ) if audited_key_kind(key).is_some() => self.track_misuse(key, "was also written by other operations"),
            _ => TrackedRequest::Other,
        };
        self.clients[client_index].requests.insert(insert_index, (operation, tracked));
    }

    fn track_append(&mut self, key_name: &[u8], value: &[u8]) -> TrackedRequest {
        match value.split_last() {
            Some((b';', token)) if !token.contains(&b';') => {
                let start = self.tokens.len();
                self.tokens.extend_from_slice(token);
                self.track_write(key_name, AuditedWrite { token: start..self.tokens.len(), ..AuditedWrite::default() })
            }
            _ => self.track_misuse(key_name, "received an append that is not one value and one `;`"),
        }
    }

    fn track_increment(&mut self, key_name: &[u8], amount: i64) -> TrackedRequest {
        if amount <= 0 {
            return self.track_misuse(key_name, "received an increment that is not positive");
        }
        self.track_write(key_name, AuditedWrite { amount, ..AuditedWrite::default() })
    }

    fn track_write(&mut self, key_name: &[u8], write: AuditedWrite) -> TrackedRequest {
        let key = self.intern_key(key_name);
        let writes = &mut self.keys[key].writes;
        writes.push(write);
        TrackedRequest::Write { key, write_index: writes.len() - 1 }
    }

    fn track_misuse(&mut self, key_name: &[u8], misuse: &'static str) -> TrackedRequest {
        let key = self.intern_key(key_name);
        self.keys[key].misuse = Some(misuse);
        TrackedRequest::Other
    }

    /// Returns the ID of a key, and adds the key if it is new.
    fn intern_key(&mut self, name: &[u8]) -> KeyId {
        if let Some(key) = self.key_ids.get(name) {
            return *key;
        }
        let key = self.keys.len();
        self.key_ids.insert(name.to_vec(), key);
        self.keys.push(AuditedKey::default());
        key
    }

    /// A client receives an `Ok`.
    fn on_ok(&mut self, observed: &Observed<'_>, client: ClientId, operation: u64, outcome: Outcome<'_>) {
        let Some(client_index) = self.client_index(client) else { return };
        let operations = &self.clients[client_index];
        let Ok(request_index) = operations.search(operation) else { return };
        let (_, request) = operations.requests[request_index];

        match request {
            TrackedRequest::Write { key, write_index } => {
                // When the audit begins, the clients have given up their open operations. A later `Ok` for one of those
                // acknowledges nothing.
                let is_given_up = request_index < operations.count_before_audit;
                let has_effect = outcome != Outcome::Undefined;
                if has_effect && !is_given_up {
                    self.keys[key].writes[write_index].acknowledged.get_or_insert(observed.number());
                }
            }
            TrackedRequest::Read { key, requested } => {
                let Outcome::Value(value) = outcome else { return };
                let read = self.keys[key].last_read.get_or_insert_default();
                read.requested = requested;
                read.answered = observed.moment();
                read.value.clear();
                read.value.extend_from_slice(value.unwrap_or_default());
            }
            TrackedRequest::Other => {}
        }
    }

    /// Returns the result, as if the run ended here.
    pub(super) fn ruling(&self) -> Ruling {
        let acknowledged = self.keys.iter().flat_map(|key| &key.writes).filter(|write| write.acknowledged.is_some());
        Ruling::new(NAME, self.status()).after_examining(acknowledged.count())
    }

    fn status(&self) -> Status {
        let statuses =
            self.key_ids.iter().map(|(name, key)| self.judge_key(&String::from_utf8_lossy(name), &self.keys[*key]));
        let worst = statuses.min_by_key(severity_order).unwrap_or(Status::Held);

        // Without an acknowledged write, nothing could have been lost.
        if worst == Status::Held && self.keys.iter().all(|key| key.last_acknowledged().is_none()) {
            return Status::Unobserved(Missing::any("acknowledged append or increment"));
        }
        worst
    }

    fn judge_key(&self, name: &str, key: &AuditedKey) -> Status {
        if let Some(misuse) = key.misuse {
            return Status::Unknown(format!("key {name} {misuse}"));
        }

        if let Some(read) = &key.last_read {
            let takes_appends = name.starts_with(char::from(APPEND_KEY));
            let result = if takes_appends { self.check_appends(key, read) } else { check_counter(key, read) };
            if let Err(problem) = result {
                return Breach::new(NAME, read.answered, format!("the last read of key {name} {problem}")).into();
            }
        }

        // A write that was acknowledged after the last read can still be lost.
        if let Some(acknowledged) = key.last_acknowledged()
            && key.last_read.as_ref().is_none_or(|read| acknowledged > read.requested)
        {
            let missing = Missing::Any(format!("auditor read of key {name} after its last acknowledged write"));
            return Status::Unobserved(missing);
        }
        Status::Held
    }

    /// Compares a value with the appends to its key. An error continues the words "the last read of key a0".
    fn check_appends(&self, key: &AuditedKey, read: &AuditorRead) -> Result<(), String> {
        // Several operations can append the same token.
        let mut counts: BTreeMap<&[u8], TokenCount> = BTreeMap::new();
        for write in &key.writes {
            let count = counts.entry(&self.tokens[write.token.clone()]).or_default();
            count.acknowledged += u64::from(read.must_show(write));
            count.requested += 1;
        }

        for piece in read.value.split_inclusive(|byte| *byte == b';') {
            let Some(token) = piece.strip_suffix(b";") else {
                return Err(format!("ends with \"{}\", which is not a complete value", piece.escape_ascii()));
            };
            let Some(count) = counts.get_mut(token) else {
                return Err(format!("shows \"{};\", which no client appended", token.escape_ascii()));
            };
            count.in_value += 1;
        }

        for (token, count) in counts {
            let token = token.escape_ascii();
            if count.in_value < count.acknowledged {
                return Err(format!("lacks the acknowledged append \"{token};\""));
            }
            if count.in_value > count.requested {
                let in_value = format_times(count.in_value);
                let requested = format_times(count.requested);
                return Err(format!("shows \"{token};\" {in_value}, but clients requested it only {requested}"));
            }
        }
        Ok(())
    }
}

/// Compares a value with the increments of its key. An error continues the words "the last read of key c0".
fn check_counter(key: &AuditedKey, read: &AuditorRead) -> Result<(), String> {
    let number: Option<i64> = match &read.value[..] {
        b"" => Some(0),
        value => str::from_utf8(value).ok().and_then(|value| value.parse().ok()),
    };
    let Some(number) = number.map(i128::from) else {
        return Err(format!("shows \"{}\", which is not a number", read.value.escape_ascii()));
    };

    // The sums can exceed 64 bits.
    let amount = |write: &AuditedWrite| i128::from(write.amount);
    let acknowledged: i128 = key.writes.iter().filter(|write| read.must_show(write)).map(amount).sum();
    let requested: i128 = key.writes.iter().map(amount).sum();
    if number < acknowledged {
        Err(format!("shows {number}, but the acknowledged increments add up to {acknowledged}"))
    } else if number > requested {
        Err(format!("shows {number}, but the requested increments add up to only {requested}"))
    } else {
        Ok(())
    }
}

fn format_times(count: u64) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

/// A sort key that puts the most serious status first, and among violations the earliest.
fn severity_order(status: &Status) -> (u8, EventNumber) {
    match status {
        Status::Violated(breach) => (0, breach.event),
        Status::Unknown(_) => (1, EventNumber::FIRST),
        Status::Unobserved(_) => (2, EventNumber::FIRST),
        Status::Held => (3, EventNumber::FIRST),
    }
}

/// The kind of a key that the auditor reads: `a` for `a0`, `a1` and so on, `c` for `c0`, `c1` and so on.
/// Other keys that begin with these letters, such as `account`, are of no kind.
pub fn audited_key_kind(key: &[u8]) -> Option<u8> {
    let (first, number) = key.split_first()?;
    let is_numbered = !number.is_empty() && number.iter().all(u8::is_ascii_digit);
    (is_numbered && matches!(*first, APPEND_KEY | COUNTER_KEY)).then_some(*first)
}
