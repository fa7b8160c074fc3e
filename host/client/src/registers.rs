//! The workload for registers: reads, writes, compare-and-sets (CAS) and deletes on a few keys.
//!
//! The client's workers call it through [`Generator`]. Each value is a number that no other write has, and often some
//! padding: `17xxxx`. During the faults, the operations are random, and two kinds of phases raise the load:
//!
//! - In a *burst*, all workers use one key almost without pauses. The first failure ends it.
//! - A load spike has short pauses, uses all keys, and outlasts a fault. So servers form batches, a follower soon needs
//!   a snapshot, and a new leader gets writes at once.
//!
//! With *versions*, a CAS names the version that a read has returned with the old value. Each value is written once, so
//! the history can still have the value. `batches` adds the operations on several keys, and `conditions`
//! those that also compare them.
//!
//! When the cluster has healed, each [`FinalStep`] must succeed in turn.
//!
//! The user's cluster file says how to read the servers' replies, and it can be wrong. A misread reply must not become
//! a violation, and an operation that never works must not pass. So the workload counts its results, and reports both
//! cases: see `config_error` and `inconclusive_reason`.

mod batches;
mod conditions;

use crate::operation::{Action, Operation, Reply, excerpt};
use crate::traps::Traps;
use crate::workload::{Completion, Generator, Outcome, PAUSE, Pause, random_key};
use crate::{Config, reply_heuristics};
use batches::Batches;
use raftbox_event::LARGE_VALUES;
use raftbox_observe::setup_state::Captured;
use raftbox_programs::native::{Nanos, Purpose, RandomStream};
use raftbox_scenario::BatchKind;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The shortest and the longest pause of a worker during a burst.
const BURST_PAUSE: (Nanos, Nanos) = (Nanos::ZERO, Nanos::from_micros(200));
/// A burst begins after one of this many replies.
const BURST_EVERY: u64 = 40;
const BURST_OPERATIONS_PER_WORKER: u32 = 4;

/// A load spike begins after one of this many replies.
const SPIKE_EVERY: u64 = 80;
/// A load spike lasts for this many successes.
const SPIKE_SUCCESSES: u64 = 80;
const SPIKE_SPEEDUP_AFTER_SUCCESS: u64 = 20;
const SPIKE_SPEEDUP_AFTER_FAILURE: u64 = 2;

/// One of this many operations on a key with a value is a delete, if the servers have that request.
const DELETE_EVERY: u64 = 6;
/// One of this many operations on a cold key changes it.
const COLD_KEY_CHANGE_EVERY: u64 = 12;

/// The client suspects a misread reply only after this many impossible compare-and-sets have seemed to succeed.
const IMPOSSIBLE_SUCCESSES_MIN: usize = 3;
/// The number of failed writes in a row after which a key may be stuck.
const STUCK_AFTER_FAILURES: u32 = 5;

/// The steps that must succeed after the faults, in their order.
#[derive(Clone, Copy)]
enum FinalStep {
    /// Read this key. There is one such step for each key.
    ReadKey(u32),
    /// Write each stuck key, and then key 0.
    Write,
    /// Send this kind of batch. There is one such step for each kind that the servers have.
    Batch(BatchKind),
    /// Read key 0.
    ReadBack,
    /// Compare-and-set key 0. It is required only if the servers have that request, and the key has a known value.
    Cas,
    Finished,
}

/// The results of one kind of operation.
#[derive(Default)]
struct Tally {
    ok: u64,
    /// Reads of a missing key, or compare-and-sets that found another value.
    misses: u64,
    failed: u64,
    unknown: u64,
    last_reply: Option<String>,
}

impl Tally {
    /// Quotes the last reply, or the client's last error if no such operation has ended.
    fn quote_last_reply(&self, last_error: &str) -> String {
        match &self.last_reply {
            Some(reply) => format!("last reply: {reply}"),
            None => format!("last error: {last_error}"),
        }
    }

    /// Returns a text such as `read: 12 ok, 3 missing`.
    fn summary(&self, name: &str) -> String {
        let miss_label = if name == "read" { "missing" } else { "mismatched" };
        let mut parts = vec![format!("{name}: {} ok", self.ok)];
        for (count, label) in [(self.misses, miss_label), (self.failed, "failed"), (self.unknown, "unknown")] {
            if count > 0 {
                parts.push(format!("{count} {label}"));
            }
        }
        parts.join(", ")
    }
}

/// The content of a register, as a successful operation shows it.
enum Content {
    Missing,
    Number(u64),
    /// A description of a corrupt value. In the history, it is a value that nobody wrote.
    Damaged(String),
}

impl Content {
    fn to_json(&self) -> Value {
        match self {
            Self::Missing => Value::Null,
            Self::Number(number) => json!(number),
            Self::Damaged(description) => json!(description),
        }
    }
}

/// The last two values that replies have shown for a key. A missing or damaged value is `None`.
#[derive(Clone, Copy, Default)]
struct KnownValues {
    newest: Option<u64>,
    previous: Option<u64>,
}

pub(crate) struct Registers {
    rng: RandomStream,
    key_count: u32,
    worker_count: u32,
    has_cas: bool,
    has_delete: bool,
    /// The fields that the client has read with each value. It is `None` if a CAS names the old value instead.
    versions: Option<BTreeMap<u64, Captured>>,
    batches: Batches,
    has_load_spikes: bool,
    /// Whether it chooses only reads, because the scenario decides the writes for now.
    is_held: bool,
    /// Turns some writes into compare-and-sets that reveal an operation that is applied twice.
    traps: Option<Traps>,
    /// Whether the user's adapter finds the values in the replies.
    has_adapter: bool,
    /// False only in saved runs of old releases, which check less.
    is_strict: bool,
    /// True only in saved runs of old releases. There, a run without a successful CAS is inconclusive, even if its
    /// final reads or writes fail too.
    failed_cas_hides_standstill: bool,
    /// The most bytes that follow the number in a value.
    padding_max: u64,

    /// The last number that was reserved for a value.
    last_number: u64,
    /// The values of each key. The last is the *probe key*: an extra key that no client writes.
    known_values: Vec<KnownValues>,
    /// The number of writes of each key since its last successful one.
    failed_writes: Vec<u32>,
    burst_key: u32,
    /// Zero outside a burst.
    burst_operations_left: u32,
    /// Zero outside a load spike.
    spike_successes_left: u64,
    final_steps_done: u32,

    reads: Tally,
    writes: Tally,
    cas: Tally,
    deletes: Tally,
    /// Whether a read of the probe key has succeeded.
    has_probed: bool,
    /// Numbers that nobody writes. An impossible compare-and-set expects one of them, so it must not succeed.
    unwritten_numbers: BTreeSet<u64>,
    /// The replies that claim success for impossible compare-and-sets, without digits and padding.
    impossible_cas_replies: Vec<String>,
    /// The replies that claim success for all other compare-and-sets, also without digits and padding.
    possible_cas_replies: Vec<String>,
    /// The last value that the client could not parse.
    unreadable_value: Option<String>,
    /// An error in the cluster file that ends the workload at once.
    fatal_error: Option<String>,
}

impl Registers {
    /// Creates a workload whose values are greater than `last_number`.
    pub(crate) fn new(config: &Config, seed: u64, last_number: u64) -> Self {
        let has_versions = !config.dialect.capture.is_empty();
        // A trap expects a value that no read has returned.
        let has_traps = config.protocol.has_cas() && !has_versions && !config.dialect.quirks.no_traps;
        Self {
            rng: RandomStream::new(seed, Purpose::Program),
            key_count: config.keys,
            worker_count: config.workers,
            has_cas: config.protocol.has_cas(),
            has_delete: config.dialect.delete.as_ref().is_some_and(|request| !request.is_empty()),
            versions: has_versions.then(BTreeMap::new),
            batches: Batches::new(config, seed),
            has_load_spikes: false,
            is_held: false,
            traps: if has_traps { Traps::draw(seed, config.keys) } else { None },
            has_adapter: config.protocol.is_adapter() && !config.dialect.quirks.advises_answer_to_adapters,
            is_strict: config.dialect.is_strict(),
            failed_cas_hides_standstill: config.dialect.quirks.failed_cas_hides_standstill,
            padding_max: config.padding,

            last_number,
            known_values: vec![KnownValues::default(); config.keys as usize + 1],
            failed_writes: vec![0; config.keys as usize],
            burst_key: 0,
            burst_operations_left: 0,
            spike_successes_left: 0,
            final_steps_done: 0,

            reads: Tally::default(),
            writes: Tally::default(),
            cas: Tally::default(),
            deletes: Tally::default(),
            has_probed: false,
            unwritten_numbers: BTreeSet::new(),
            impossible_cas_replies: Vec::new(),
            possible_cas_replies: Vec::new(),
            unreadable_value: None,
            fatal_error: None,
        }
    }

    pub(crate) fn with_load_spikes(self, has_load_spikes: bool) -> Self {
        Self { has_load_spikes, ..self }
    }

    fn newest_value(&self, key: u32) -> Option<u64> {
        self.known_values[key as usize].newest
    }

    /// Whether a CAS of a key can expect a value.
    fn can_expect(&self, key: u32, value: u64) -> bool {
        self.has_cas && self.can_name(key, value)
    }

    /// Whether a condition can name a value of a key, itself or by its version.
    fn can_name(&self, key: u32, value: u64) -> bool {
        // Many servers start the versions of a key afresh after a delete. A version would then stand for two values.
        self.versions.as_ref().is_none_or(|versions| versions.contains_key(&value) && !is_cold_key(key))
    }

    fn can_delete(&self, key: u32) -> bool {
        self.has_delete && (self.versions.is_none() || is_cold_key(key))
    }

    /// Draws an operation for the time of the faults.
    fn random_operation(&mut self) -> Operation {
        let is_burst = self.burst_operations_left > 0;
        self.burst_operations_left = self.burst_operations_left.saturating_sub(1);
        let key = if is_burst { self.burst_key } else { random_key(&mut self.rng, self.key_count) };
        if self.is_held {
            return Operation { key, action: Action::Read };
        }

        let doubtful_read = self.batches.read_doubtful_key();
        let mut operation =
            doubtful_read.unwrap_or_else(|| Operation { key, action: self.random_action(key, is_burst) });
        operation = self.widen(operation, is_burst);
        if let Some(traps) = &mut self.traps {
            let newest = self.known_values[operation.key as usize].newest;
            operation.action = traps.replace(operation, newest, &mut self.last_number);
        }
        operation
    }

    fn random_action(&mut self, key: u32, is_burst: bool) -> Action {
        let known = self.known_values[key as usize];
        let can_delete = self.can_delete(key) && known.newest.is_some();
        let roll = self.rng.below(16);

        // With deletes, every third key is cold: it rarely changes. Frequent writes would hide a wrong restore.
        let is_cold = self.has_delete && is_cold_key(key);
        if is_cold {
            return if self.rng.below(COLD_KEY_CHANGE_EVERY) > 0 {
                Action::Read
            } else if roll < 8 && can_delete {
                Action::Delete
            } else {
                Action::Write(self.last_number)
            };
        }

        if can_delete && self.rng.below(DELETE_EVERY) == 0 {
            return Action::Delete;
        }

        // Of the 16 rolls, 8 read, 3 write, and 5 are a CAS: 3 expect the newest value, 1 the previous one, and 1 a
        // value that is never written. In a burst, 4 of the reads become a CAS too.
        // A CAS needs a value to expect. Without one, half of the rolls read, and half write.
        let expected = known.newest.filter(|newest| self.can_expect(key, *newest));
        let previous = known.previous.filter(|previous| self.can_expect(key, *previous));
        match (roll, expected) {
            (4..8, Some(newest)) if is_burst => Action::Cas(newest, self.last_number),
            (0..8, _) => Action::Read,
            (8..11, Some(newest)) => Action::Cas(newest, self.last_number),
            (12, Some(_)) if self.versions.is_none() => self.impossible_cas(),
            (11 | 12, Some(newest)) => Action::Cas(previous.unwrap_or(newest), self.last_number),
            _ => Action::Write(self.last_number),
        }
    }

    /// Returns a compare-and-set that must fail. Its reply shows how the servers report a mismatch.
    fn impossible_cas(&mut self) -> Action {
        let unwritten = self.last_number;
        self.unwritten_numbers.insert(unwritten);
        self.last_number += 1;
        Action::Cas(unwritten, self.last_number)
    }

    /// Begins or continues a load spike after a reply. Returns the divisor of the next pause.
    fn advance_load_spike(&mut self, has_failed: bool) -> u64 {
        if self.spike_successes_left == 0 {
            if self.has_load_spikes && self.rng.below(SPIKE_EVERY) == 0 {
                self.spike_successes_left = SPIKE_SUCCESSES;
            }
            1
        } else if has_failed {
            SPIKE_SPEEDUP_AFTER_FAILURE
        } else {
            self.spike_successes_left -= 1;
            SPIKE_SPEEDUP_AFTER_SUCCESS
        }
    }

    fn current_final_step(&self) -> FinalStep {
        let batch_steps = self.batches.kind_count();
        match self.final_steps_done.checked_sub(self.key_count) {
            None => FinalStep::ReadKey(self.final_steps_done),
            Some(0) => FinalStep::Write,
            Some(step) if step <= batch_steps => FinalStep::Batch(self.batches.kind_at(step - 1)),
            Some(step) if step == batch_steps + 1 => FinalStep::ReadBack,
            Some(step) if step == batch_steps + 2 => FinalStep::Cas,
            Some(_) => FinalStep::Finished,
        }
    }

    /// Returns an attempt at the current final step.
    fn final_operation(&mut self) -> Operation {
        // Round up to an even number, which has no padding.
        self.last_number += self.last_number % 2;
        let new = self.last_number;

        match (self.current_final_step(), self.newest_value(0)) {
            (FinalStep::ReadKey(key), _) => Operation { key, action: Action::Read },
            (FinalStep::Write, _) => Operation { key: self.stuck_key().unwrap_or(0), action: Action::Write(new) },
            (FinalStep::Batch(BatchKind::CasMany), _) => self.final_cas_many(),
            (FinalStep::Batch(kind), _) => self.batches.build(kind, 0, true, &mut self.last_number),
            // The other half of these attempts are reads, which refresh the expected value.
            (FinalStep::Cas, Some(old)) if self.rng.below(2) == 0 && self.can_expect(0, old) => {
                Operation { key: 0, action: Action::Cas(old, new) }
            }
            _ => Operation { key: 0, action: Action::Read },
        }
    }

    /// Whether the success of this attempt completes the current final step.
    fn completes_final_step(&self, operation: Operation) -> bool {
        match self.current_final_step() {
            FinalStep::Write => operation.key == 0 && self.stuck_key().is_none(),
            FinalStep::Cas => matches!(operation.action, Action::Cas(..)),
            FinalStep::Batch(_) => matches!(operation.action, Action::Batch(_)),
            _ => true,
        }
    }

    fn are_final_steps_done(&self) -> bool {
        let needs_cas = self.has_cas && self.newest_value(0).is_some();
        match self.current_final_step() {
            FinalStep::Finished => true,
            FinalStep::Cas => !needs_cas,
            _ => false,
        }
    }

    /// Returns a key that takes no writes, although key 0 does. It must take one at the end.
    fn stuck_key(&self) -> Option<u32> {
        let keeps_failing = |key: u32| self.failed_writes[key as usize] >= STUCK_AFTER_FAILURES;
        if !self.is_strict || keeps_failing(0) {
            return None;
        }
        (1..self.key_count).find(|key| keeps_failing(*key))
    }

    /// Whether the failed reads may really have found no value. The client would then overlook lost keys.
    fn may_misread_missing_keys(&self) -> bool {
        self.is_strict && self.reads.misses == 0 && self.reads.failed > 0
    }

    /// Returns the extra key that no client writes. A read of it shows how the servers report a missing key.
    fn probe_key(&self) -> u32 {
        self.key_count
    }

    /// Whether only a read of the probe key remains. With one key there is none, as the requests may lack `{key}`.
    fn is_probing(&self) -> bool {
        self.are_final_steps_done() && self.may_misread_missing_keys() && self.key_count > 1 && !self.has_probed
    }

    fn tally_mut(&mut self, action: Action) -> &mut Tally {
        match action {
            Action::Read | Action::Subscribe => &mut self.reads,
            Action::Write(_) | Action::Acquire(_) | Action::Renew(_) | Action::Release(_) => &mut self.writes,
            Action::Batch(batch) => self.batches.tally_mut(batch.kind),
            Action::Cas(..) => &mut self.cas,
            Action::Delete => &mut self.deletes,
        }
    }

    /// Counts the reply to an operation on one key, and returns its line of the history.
    fn complete_single(&mut self, operation: Operation, reply: &Reply, text: &str) -> Outcome {
        let content = match self.interpret_reply(operation, reply) {
            Ok(content) => content,
            Err(kind) => return Outcome { kind, value: operation.value(), has_error: true },
        };
        self.record_success(operation, &content, text);

        // The history has the argument of a change, and the result of a read.
        let value = if *reply == Reply::Done { operation.value() } else { content.to_json() };
        Outcome { kind: Completion::Ok, value, has_error: false }
    }

    /// Returns the content of the register after a successful operation. Counts any other result, and returns its kind.
    fn interpret_reply(&mut self, operation: Operation, reply: &Reply) -> Result<Content, Completion> {
        let action = operation.action;
        match (reply, action) {
            (Reply::Value(None), _) | (Reply::Done, Action::Delete) => Ok(Content::Missing),
            (Reply::Value(Some(text)), _) => self.interpret_value(operation.key, text).ok_or_else(|| {
                self.reads.failed += u64::from(self.fatal_error.is_none());
                Completion::Fail
            }),
            (Reply::Done, Action::Write(new) | Action::Cas(_, new)) => Ok(Content::Number(new)),
            (Reply::Mismatch, _) => {
                self.tally_mut(action).misses += 1;
                Err(Completion::Fail)
            }
            (Reply::Unknown, Action::Write(_) | Action::Cas(..) | Action::Delete) => {
                self.tally_mut(action).unknown += 1;
                Err(Completion::Info)
            }
            // This includes a read with an unknown result, which has no effect in any case.
            _ => {
                self.tally_mut(action).failed += 1;
                Err(Completion::Fail)
            }
        }
    }

    /// Interprets the text that a read has returned. Returns `None` if the read must count as failed.
    fn interpret_value(&mut self, key: u32, text: &str) -> Option<Content> {
        match self.parse_value(text) {
            // A server that parses its values as numbers may have stored 0 for one with padding.
            Some(0) if self.padding_max > 0 && self.newest_value(key).is_some() => {
                let fix = "if the servers store only numbers, set padding = \"0B\"";
                self.fatal_error = Some(format!("a read returned 0, which no client wrote; {fix}"));
                None
            }
            // Some servers answer 0 for a missing key, and a delete has `null` in the history.
            Some(0) if self.has_delete => Some(Content::Missing),
            Some(number) => Some(Content::Number(number)),
            // The client has understood these servers before, so the value is damaged.
            None if self.reads.ok > 0 && !self.is_server_message(text) => {
                Some(Content::Damaged(self.describe_damage(text)))
            }
            None => {
                self.unreadable_value = Some(excerpt(&text.replace("xx", "")));
                None
            }
        }
    }

    /// Returns the number in a value, or `None` if the value is no number or its padding is damaged.
    fn parse_value(&self, text: &str) -> Option<u64> {
        let number = text.trim_end_matches('x').parse().ok()?;
        if text.ends_with('x') && self.value_text(number) != text {
            return None;
        }
        Some(number)
    }

    fn describe_damage(&self, text: &str) -> String {
        match text.trim_end_matches('x').parse() {
            Ok(number) => format!("{number} with {} bytes instead of {}", text.len(), self.value_text(number).len()),
            Err(_) => excerpt(text) + "…",
        }
    }

    /// Whether a text can be a message of the server, such as "not found" or "-1", and no damaged value.
    fn is_server_message(&self, text: &str) -> bool {
        let is_printable = !text.contains(|letter: char| letter.is_control() && !letter.is_whitespace());
        let has_words = reply_heuristics::words(text).any(|word| word.len() > 2);
        let is_prose = is_printable && has_words && !text.ends_with("xx");
        self.is_strict && (is_prose || ["-1", "-", "{}", "[]"].contains(&text))
    }

    /// Counts a successful operation, and remembers the content of its key.
    fn record_success(&mut self, Operation { key, action }: Operation, content: &Content, text: &str) {
        if let Action::Cas(old, _) = action {
            let form = text.chars().filter(|letter| !letter.is_ascii_digit() && *letter != 'x').collect();
            if self.unwritten_numbers.contains(&old) {
                self.impossible_cas_replies.push(form);
            } else {
                self.possible_cas_replies.push(form);
            }
        }

        // Some servers answer 0 for a missing key.
        if action == Action::Read && matches!(content, Content::Missing | Content::Number(0)) {
            self.reads.misses += 1;
        } else {
            self.tally_mut(action).ok += 1;
        }
        self.remember(key, content);
    }

    fn remember(&mut self, key: u32, content: &Content) {
        self.batches.record_content(key);
        let number = match content {
            Content::Number(number) => Some(*number),
            Content::Missing | Content::Damaged(_) => None,
        };
        let known = &mut self.known_values[key as usize];
        if known.newest != number {
            known.previous = known.newest;
            known.newest = number.filter(|number| *number > 0);
        }
        self.has_probed |= key == self.probe_key();
    }

    /// Returns a reply that counted as a success, but probably means a mismatch.
    ///
    /// ```text
    /// impossible CAS   possible CAS
    /// no, no, no       yes, no, yes   only possible ones get "yes", so "no" is a mismatch
    /// yes, yes, yes    yes, yes       no difference: the checker judges these successes
    /// ```
    fn unrecognized_mismatch(&self) -> Option<&str> {
        let impossible = &self.impossible_cas_replies;
        if impossible.len() < IMPOSSIBLE_SUCCESSES_MIN {
            return None;
        }
        if self.possible_cas_replies.iter().all(|reply| impossible.contains(reply)) {
            return None;
        }
        Some(impossible.first()?.trim_start_matches("status").trim())
    }
}

/// Returns the text of a register's value. It depends on the number alone, so each client can check those of others.
///
/// # Panics
/// If the padding does not fit into memory.
#[must_use]
pub fn padded_value(value: u64, padding_max: u64) -> String {
    let mut rng = RandomStream::new(value, Purpose::Program);

    // An odd number has padding up to the whole maximum, 1/8 or 1/64 of it: 2,000, 250 or 31 bytes.
    // The large values that a scenario asks for always have the maximum.
    let limit = if value.is_multiple_of(2) { 0 } else { padding_max >> (3 * rng.below(3)) };
    let padding = if LARGE_VALUES.contains(&value) { padding_max } else { rng.below(limit + 1) };
    format!("{value}{}", "x".repeat(usize::try_from(padding).expect("padding is small")))
}

/// Whether a key rarely changes, if the servers can delete.
fn is_cold_key(key: u32) -> bool {
    key % 3 == 2
}

impl Generator for Registers {
    fn reseed(&mut self, seed: u64) {
        self.batches.reseed(seed);
        self.rng = RandomStream::new(seed, Purpose::User);
    }

    fn value_text(&self, value: u64) -> String {
        padded_value(value, self.padding_max)
    }

    fn pause(&mut self, is_healed: bool, has_failed: bool) -> Pause {
        if has_failed {
            self.burst_operations_left = 0;
        }
        if is_healed || self.is_held {
            return Pause { duration: self.rng.duration_within(PAUSE), starts_burst: false };
        }

        let starts_burst = self.burst_operations_left == 0 && self.rng.below(BURST_EVERY) == 0;
        if starts_burst {
            self.burst_key = random_key(&mut self.rng, self.key_count);
            self.burst_operations_left = BURST_OPERATIONS_PER_WORKER * self.worker_count;
        }

        let bounds = if self.burst_operations_left > 0 { BURST_PAUSE } else { PAUSE };
        let duration = self.rng.duration_within(bounds);
        let speedup = self.advance_load_spike(has_failed);
        Pause { duration: duration / speedup, starts_burst }
    }

    fn reader_pause(&self, usual: Nanos) -> Nanos {
        if self.spike_successes_left > 0 { usual / SPIKE_SPEEDUP_AFTER_SUCCESS } else { usual }
    }

    fn allow_deletes(&mut self) {
        self.has_delete = true;
    }

    fn hold(&mut self, is_held: bool) {
        self.is_held = is_held;
        if is_held {
            self.spike_successes_left = 0;
        }
    }

    fn can_send(&self, operation: Operation) -> bool {
        let has_request = match operation.action {
            Action::Read | Action::Write(_) => true,
            Action::Cas(old, _) => self.can_expect(operation.key, old),
            Action::Delete => self.can_delete(operation.key),
            _ => false,
        };
        has_request && operation.key < self.key_count
    }

    fn widen_read(&mut self, read: Operation) -> Operation {
        let is_burst = self.burst_operations_left > 0;
        self.widen(read, is_burst)
    }

    fn record_capture(&mut self, _read: Operation, reply: &Reply, fields: Captured) {
        if let Reply::Value(Some(text)) = reply
            && let Some(value @ 1..) = self.parse_value(text)
            && let Some(versions) = &mut self.versions
        {
            versions.insert(value, fields);
        }
    }

    fn captured(&self, value: u64) -> Option<&Captured> {
        self.versions.as_ref()?.get(&value)
    }

    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>) {
        if self.is_probing() {
            return (Operation { key: self.probe_key(), action: Action::Read }, None);
        }

        self.last_number += 1;
        if is_healed { (self.final_operation(), Some(self.final_steps_done)) } else { (self.random_operation(), None) }
    }

    fn complete(&mut self, operation: Operation, final_step: Option<u32>, reply: &Reply, text: &str) -> Outcome {
        self.tally_mut(operation.action).last_reply = Some(text.to_owned());
        if let Some(traps) = &mut self.traps {
            traps.complete(operation);
        }
        if let Action::Write(_) = operation.action {
            let failures = &mut self.failed_writes[operation.key as usize];
            *failures = if *reply == Reply::Done { 0 } else { *failures + 1 };
        }

        let outcome = match operation.action {
            Action::Batch(batch) => self.complete_batch(batch, reply),
            _ => self.complete_single(operation, reply, text),
        };
        let is_current_step = final_step == Some(self.final_steps_done);
        if outcome.kind == Completion::Ok && is_current_step && self.completes_final_step(operation) {
            self.final_steps_done += 1;
        }
        outcome
    }

    fn is_done(&self) -> bool {
        self.fatal_error.is_some() || (self.are_final_steps_done() && !self.is_probing())
    }

    fn awaited_operation(&self) -> &'static str {
        match self.current_final_step() {
            FinalStep::Write => "write",
            FinalStep::Cas => "cas",
            FinalStep::Batch(BatchKind::WriteMany | BatchKind::Transact) => "write of several keys",
            FinalStep::Batch(BatchKind::CasMany) => "cas of several keys",
            FinalStep::Batch(_) => "read of several keys",
            _ => "read",
        }
    }

    fn config_error(&self, last_error: &str) -> Option<String> {
        let Self { reads, writes, cas, .. } = self;
        if self.fatal_error.is_some() {
            return self.fatal_error.clone();
        }
        if reads.ok == 0
            && let Some(value) = &self.unreadable_value
        {
            let remedy = if self.has_adapter {
                "the adapter must return the value as it was written"
            } else {
                "`answer` says where it is in JSON"
            };
            return Some(format!("cannot read the value in the reply {value}; {remedy}"));
        }

        // Writes come before reads, because no read can find a value without them.
        let all_writes_failed = writes.ok == 0 && writes.last_reply.is_some();
        if all_writes_failed || reads.last_reply.is_none() {
            return Some(format!("no write succeeded; {}", writes.quote_last_reply(last_error)));
        }
        if reads.ok == 0 {
            // The reads may have failed only because the client does not know the reply for a missing key.
            if reads.misses == 0 && self.inconclusive_reason().is_some() {
                return None;
            }
            return Some(format!("no read found a value; {}", reads.quote_last_reply(last_error)));
        }

        let awaited_batch = if let FinalStep::Batch(kind) = self.current_final_step() { Some(kind) } else { None };
        if let Some(error) = self.batches.config_error(awaited_batch, last_error) {
            return Some(error);
        }

        // If there was not even a mismatch, `inconclusive_reason` reports this case instead.
        let all_cas_failed = cas.ok == 0 && cas.last_reply.is_some();
        if all_cas_failed && (cas.misses > 0 || !self.is_strict) {
            return Some(format!("no cas succeeded; {}", cas.quote_last_reply(last_error)));
        }
        let reply = self.unrecognized_mismatch()?;
        Some(format!("a cas with a wrong old value gets the reply {reply:?}; if that means no, add it to `mismatch`"))
    }

    fn inconclusive_reason(&self) -> Option<String> {
        if !self.is_strict {
            return None;
        }

        let fix = "if that means that the key has no value, add it to `missing`";
        if let Some(text) = &self.unreadable_value {
            return Some(format!("cannot read the value in the reply {text}; {fix}, or else to `rejected`"));
        }

        // If the client mistakes the reply for a missing key for an error, a final read of such a key never succeeds.
        let awaits_unused_key =
            matches!(self.current_final_step(), FinalStep::ReadKey(key) if self.newest_value(key).is_none());
        let is_blocked = self.is_probing() || (awaits_unused_key && self.may_misread_missing_keys());
        if is_blocked && let Some(reply) = &self.reads.last_reply {
            return Some(format!("no read of an unused key succeeded; last reply: {reply}; {fix}"));
        }

        // If a final read or write never succeeds, the cluster stands still, whatever it would reply to a CAS.
        let has_reached_cas = matches!(self.current_final_step(), FinalStep::Cas | FinalStep::Finished);
        if self.cas.ok == 0
            && (has_reached_cas || self.failed_cas_hides_standstill)
            && let Some(reply) = &self.cas.last_reply
        {
            return Some(format!("no cas succeeded; last reply: {reply}"));
        }
        None
    }

    fn summary(&self) -> Option<String> {
        let mut parts = vec![self.reads.summary("read"), self.writes.summary("write")];
        if self.has_cas {
            parts.push(self.cas.summary("cas"));
        }
        if self.has_delete {
            parts.push(self.deletes.summary("delete"));
        }
        parts.extend(self.batches.summaries());
        Some(parts.join("; "))
    }
}
