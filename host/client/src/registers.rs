//! Chooses the operations on registers, and decides what their replies show.
//!
//! A value is a number that no other write has, and often some padding. A reply that the client cannot understand must not become a
//! violation, and an operation that never works must not pass. So both are mistakes in the cluster file.

use crate::operation::{Action, Operation, Reply, excerpt};
use crate::workload::{Generator, Outcome, PAUSE};
use crate::{Config, reply_heuristics};
use raftbox_programs::native::{Nanos, Purpose, RandomStream};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The pause between two operations of a worker during a burst.
const BURST_PAUSE: (Nanos, Nanos) = (Nanos::ZERO, Nanos::from_micros(200));
/// A *burst*, in which all workers use one key almost without pauses, begins after one of this many replies.
const BURST_EVERY: u64 = 40;
/// The number of operations in a burst, for each worker.
const BURST: u32 = 4;
/// A *rush* is a phase of short pauses. It begins after one of this many replies, and lasts for as many successes. Unlike a burst, it
/// uses all keys and outlasts a fault. So servers form batches, a follower soon needs a snapshot, and a new leader gets writes at once.
const RUSH: u64 = 80;
/// A rush divides the pauses after a success by the first number, and after a failure by the second.
const RUSH_HASTE: [u64; 2] = [20, 2];
/// The client suspects a misread reply only after this many compare-and-sets with a wrong old value have seemed to succeed.
const SAMPLES: usize = 3;

/// The number of failed writes in a row after which a key may be stuck.
const STUCK: u32 = 5;

/// The names of the kinds of operations.
const KINDS: [&str; 4] = ["read", "write", "cas", "delete"];
/// One of this number of operations is a delete, if the servers have that request.
const DELETE_EVERY: u64 = 6;
/// With deletes, every third key is quiet: only one of this many operations changes it. Frequent writes would hide a wrong restore.
const QUIET_EVERY: u64 = 12;

/// The results of one kind of operation.
#[derive(Clone, Default)]
struct Tally {
    ok: u64,
    /// Reads of a missing key, or compare-and-sets that found another value.
    empty: u64,
    failed: u64,
    unknown: u64,
    /// The last reply.
    last: Option<String>,
}

pub(crate) struct Registers {
    rng: RandomStream,
    keys: u32,
    workers: u32,
    has_cas: bool,
    has_delete: bool,
    is_strict: bool,
    /// Whether it has read the extra key that no client writes, to learn how the servers report a missing key.
    has_probed: bool,
    padding: u64,
    /// The last number that was used.
    value: u64,
    /// The last two values of each key, the newest first.
    seen: Vec<[Option<u64>; 2]>,
    /// The number of writes of each key since its last successful one.
    unwritten: Vec<u32>,
    /// The key of the current burst, and the number of its remaining operations.
    burst_key: u32,
    burst_left: u32,
    /// The number of successes that remain of a rush, if it has rushes.
    rush_left: Option<u64>,
    /// The number of final steps that have succeeded: a read of each key, a write, a read of it, and a compare-and-set.
    finished: u32,
    tallies: [Tally; 4],
    /// The numbers that compare-and-sets expect although nobody writes them.
    impossible: BTreeSet<u64>,
    /// The replies that claim success for those compare-and-sets, and for the others, without their digits.
    successes: [Vec<String>; 2],
    /// The last value that the client could not read.
    unreadable: Option<String>,
    mistake: Option<String>,
}

impl Registers {
    /// Creates a workload whose values follow `value`.
    pub(crate) fn new(config: &Config, seed: u64, value: u64) -> Self {
        Self {
            rng: RandomStream::new(seed, Purpose::Program),
            keys: config.keys,
            workers: config.workers,
            has_cas: config.protocol.has_cas(),
            has_delete: config.dialect.delete.as_ref().is_some_and(|request| !request.is_empty()),
            is_strict: config.dialect.is_strict(),
            has_probed: false,
            padding: config.padding,
            value,
            seen: vec![[None; 2]; config.keys as usize + 1],
            unwritten: vec![0; config.keys as usize],
            burst_key: 0,
            burst_left: 0,
            rush_left: None,
            finished: 0,
            tallies: Default::default(),
            impossible: BTreeSet::new(),
            successes: Default::default(),
            unreadable: None,
            mistake: None,
        }
    }

    pub(crate) fn with_rushes(self, has_rushes: bool) -> Self {
        Self { rush_left: has_rushes.then_some(0), ..self }
    }

    /// Begins or continues a rush after a reply. Returns the divisor of the next pause.
    fn speedup(&mut self, has_failed: bool) -> u64 {
        let Some(left) = &mut self.rush_left else { return 1 };
        if *left == 0 {
            *left = if self.rng.below(RUSH) == 0 { RUSH } else { 0 };
            return 1;
        }
        *left -= u64::from(!has_failed);
        RUSH_HASTE[usize::from(has_failed)]
    }

    /// Returns the number in a value, or `None` if the value is no number or its padding is damaged.
    fn number(&self, text: &str) -> Option<u64> {
        text.trim_end_matches('x')
            .parse()
            .ok()
            .filter(|number| !text.ends_with('x') || self.value_text(*number) == text)
    }

    /// Describes a damaged value.
    fn damaged(&self, text: &str) -> String {
        match text.trim_end_matches('x').parse() {
            Ok(number) => format!("{number} with {} bytes instead of {}", text.len(), self.value_text(number).len()),
            Err(_) => excerpt(text) + "…",
        }
    }

    /// Whether a text can be a message of the server, such as "not found" or "-1", and no damaged value.
    fn is_message(&self, text: &str) -> bool {
        let is_readable = !text.contains(|one: char| one.is_control() && !one.is_whitespace());
        let has_words = reply_heuristics::words(text).any(|word| word.len() > 2) && !text.ends_with("xx");
        self.is_strict && (is_readable && has_words || ["-1", "-", "{}", "[]"].contains(&text))
    }

    /// Returns a key that takes no writes, although the first key does. It must take one at the end.
    fn stuck_key(&self) -> Option<u32> {
        let is_stuck = |key: &u32| self.unwritten[*key as usize] >= STUCK;
        (1..self.keys).find(is_stuck).filter(|_| self.is_strict && !is_stuck(&0))
    }

    fn has_used_each_kind(&self) -> bool {
        let can_cas = self.has_cas && self.seen[0][0].is_some();
        self.finished >= self.keys + 2 + u32::from(can_cas)
    }

    /// Whether the failed reads may have found no value. The client would then overlook lost keys.
    fn may_misread_missing_keys(&self) -> bool {
        self.is_strict && self.tallies[0].empty == 0 && self.tallies[0].failed > 0
    }

    /// Whether only a read of an unused key remains, to settle that question. With one key, the user's requests may lack `{key}`.
    fn is_probing(&self) -> bool {
        self.has_used_each_kind() && self.may_misread_missing_keys() && self.keys > 1 && !self.has_probed
    }

    fn key(&mut self) -> u32 {
        u32::try_from(self.rng.below(self.keys.into())).expect("it is below a number of 32 bits")
    }
}

impl Generator for Registers {
    fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::User);
    }

    /// The text depends on the number alone, so each client can check the values of the others.
    fn value_text(&self, value: u64) -> String {
        let mut rng = RandomStream::new(value, Purpose::Program);
        let most = if value.is_multiple_of(2) { 0 } else { self.padding >> (3 * rng.below(3)) };
        format!("{value}{}", "x".repeat(usize::try_from(rng.below(most + 1)).expect("padding is small")))
    }

    fn pause(&mut self, is_healed: bool, has_failed: bool) -> (Nanos, bool) {
        if has_failed {
            self.burst_left = 0;
        }
        let starts = self.burst_left == 0 && !is_healed && self.rng.below(BURST_EVERY) == 0;
        if starts {
            (self.burst_key, self.burst_left) = (self.key(), BURST * self.workers);
        }
        let pause = self.rng.duration_within(if self.burst_left > 0 && !is_healed { BURST_PAUSE } else { PAUSE });
        (if is_healed { pause } else { pause / self.speedup(has_failed) }, starts)
    }

    fn reader_pause(&self, usual: Nanos) -> Nanos {
        if self.rush_left > Some(0) { usual / RUSH_HASTE[0] } else { usual }
    }

    fn allow_deletes(&mut self) {
        self.has_delete = true;
    }

    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>) {
        if self.is_probing() {
            return (Operation { key: self.keys, action: Action::Read }, None);
        }
        self.value += 1;
        if is_healed {
            // An even number has no padding.
            self.value += self.value % 2;
            let action = match (self.finished.checked_sub(self.keys), self.seen[0][0]) {
                (Some(0), _) => Action::Write(self.value),
                (Some(2), Some(old)) if self.rng.below(2) == 0 => Action::Cas(old, self.value),
                _ => Action::Read,
            };
            let key = match action {
                Action::Write(_) => self.stuck_key().unwrap_or(0),
                _ if self.finished < self.keys => self.finished,
                _ => 0,
            };
            return (Operation { key, action }, Some(self.finished));
        }
        let is_burst = self.burst_left > 0;
        self.burst_left = self.burst_left.saturating_sub(1);
        let key = if is_burst { self.burst_key } else { self.key() };
        let [newest, stale] = self.seen[key as usize].map(|value| value.filter(|_| self.has_cas));
        let (is_quiet, has_value) = (self.has_delete && key % 3 == 2, self.seen[key as usize][0].is_some());
        let action = match (self.rng.below(16), newest) {
            _ if is_quiet && self.rng.below(QUIET_EVERY) > 0 => Action::Read,
            (0..8, _) if is_quiet && has_value => Action::Delete,
            _ if is_quiet => Action::Write(self.value),
            _ if self.has_delete && has_value && self.rng.below(DELETE_EVERY) == 0 => Action::Delete,
            (0..4, _) => Action::Read,
            (4..8, Some(old)) if is_burst => Action::Cas(old, self.value),
            (4..8, _) => Action::Read,
            (8..11, Some(old)) => Action::Cas(old, self.value),
            (11, Some(old)) => Action::Cas(stale.unwrap_or(old), self.value),
            (12, Some(_)) => {
                self.impossible.insert(self.value);
                self.value += 1;
                Action::Cas(self.value - 1, self.value)
            }
            _ => Action::Write(self.value),
        };
        (Operation { key, action }, None)
    }

    fn name_and_argument(&self, operation: Operation) -> (&'static str, Value) {
        (operation.name(), operation.value())
    }

    fn complete(&mut self, operation: Operation, last: Option<u32>, reply: &Reply, text: &str) -> Outcome {
        let kind = KINDS.iter().position(|name| *name == operation.name()).expect("each action has a name");
        self.tallies[kind].last = Some(text.to_owned());
        if let Action::Write(_) = operation.action {
            let count = &mut self.unwritten[operation.key as usize];
            *count = if *reply == Reply::Done { 0 } else { *count + 1 };
        }
        let ended = |kind, has_error| Outcome { kind, value: operation.value(), has_error };
        let (value, seen) = match (reply, operation.action) {
            (Reply::Value(None), _) | (Reply::Done, Action::Delete) => (Value::Null, None),
            (Reply::Value(Some(value)), _) => match self.number(value) {
                Some(0) if self.padding > 0 && self.seen[operation.key as usize][0].is_some() => {
                    let fix = "if the servers store only numbers, set padding = \"0B\"";
                    self.mistake = Some(format!("a read returned 0, which no client wrote; {fix}"));
                    return ended("fail", true);
                }
                Some(0) if self.has_delete => (Value::Null, None),
                Some(number) => (number.into(), Some(number)),
                // The client has understood these servers before, so the value is damaged.
                None if self.tallies[0].ok > 0 && !self.is_message(value) => (json!(self.damaged(value)), None),
                None => {
                    self.unreadable = Some(excerpt(&value.replace("xx", "")));
                    self.tallies[kind].failed += 1;
                    return ended("fail", true);
                }
            },
            (Reply::Done, Action::Write(new) | Action::Cas(_, new)) => (operation.value(), Some(new)),
            (Reply::Mismatch, _) => {
                self.tallies[kind].empty += 1;
                return ended("fail", true);
            }
            (Reply::Unknown, Action::Write(_) | Action::Cas(..) | Action::Delete) => {
                self.tallies[kind].unknown += 1;
                return ended("info", true);
            }
            _ => {
                self.tallies[kind].failed += 1;
                return ended("fail", true);
            }
        };
        if let Action::Cas(old, _) = operation.action {
            let is_possible = usize::from(!self.impossible.contains(&old));
            self.successes[is_possible]
                .push(text.chars().filter(|letter| !letter.is_ascii_digit() && *letter != 'x').collect());
        }
        // A number 0 is what some servers answer for a missing key.
        let tally = &mut self.tallies[kind];
        let is_empty = operation.action == Action::Read && (value.is_null() || seen == Some(0));
        *(if is_empty { &mut tally.empty } else { &mut tally.ok }) += 1;
        let values = &mut self.seen[operation.key as usize];
        if values[0] != seen {
            *values = [seen.filter(|number| *number > 0), values[0]];
        }
        self.has_probed |= operation.key == self.keys;
        let is_step = match self.finished.checked_sub(self.keys) {
            Some(0) => operation.key == 0 && self.stuck_key().is_none(),
            Some(2) => matches!(operation.action, Action::Cas(..)),
            _ => true,
        };
        self.finished += u32::from(last == Some(self.finished) && is_step);
        Outcome { kind: "ok", value, has_error: false }
    }

    fn is_done(&self) -> bool {
        self.mistake.is_some() || self.has_used_each_kind() && !self.is_probing()
    }

    fn awaited_operation(&self) -> &'static str {
        KINDS[match self.finished.checked_sub(self.keys) {
            Some(0) => 1,
            Some(2) => 2,
            _ => 0,
        }]
    }

    fn config_error(&self, error: &str) -> Option<String> {
        let [read, write, cas, _] = &self.tallies;
        let last = |tally: &Tally| {
            tally.last.as_ref().map_or_else(|| format!("last error: {error}"), |last| format!("last reply: {last}"))
        };
        let [impossible, possible] = &self.successes;
        // If compare-and-sets with a wrong old value get another reply than correct ones, that reply probably means a mismatch.
        let says_no = impossible
            .first()
            .filter(|_| impossible.len() >= SAMPLES && possible.iter().any(|text| !impossible.contains(text)));
        Some(match self.unreadable.as_ref().filter(|_| read.ok == 0) {
            _ if self.mistake.is_some() => return self.mistake.clone(),
            Some(value) => format!("cannot read the value in the reply {value}; `answer` says where it is in JSON"),
            None if write.ok == 0 && write.last.is_some() || read.last.is_none() => {
                format!("no write succeeded; {}", last(write))
            }
            None if read.ok == 0 && read.empty == 0 && self.inconclusive_reason().is_some() => return None,
            None if read.ok == 0 => format!("no read found a value; {}", last(read)),
            None if cas.ok == 0 && cas.last.is_some() && (cas.empty > 0 || !self.is_strict) => {
                format!("no cas succeeded; {}", last(cas))
            }
            None => {
                let reply = says_no?.trim_start_matches("status").trim();
                format!("a cas with a wrong old value gets the reply {reply:?}; if that means no, add it to `mismatch`")
            }
        })
    }

    fn inconclusive_reason(&self) -> Option<String> {
        let [read, _, cas, _] = &self.tallies;
        let awaits_unused_key = self.finished < self.keys && self.seen[self.finished as usize][0].is_none();
        let fix = "if that means that the key has no value, add it to `missing`";
        Some(match (&self.unreadable, &read.last, &cas.last) {
            _ if !self.is_strict => return None,
            (Some(text), ..) => format!("cannot read the value in the reply {text}; {fix}, or else to `rejected`"),
            (_, Some(last), _) if self.is_probing() || awaits_unused_key && self.may_misread_missing_keys() => {
                format!("no read of an unused key succeeded; last reply: {last}; {fix}")
            }
            (.., Some(last)) if cas.ok == 0 => format!("no cas succeeded; last reply: {last}"),
            _ => return None,
        })
    }

    fn summary(&self) -> Option<String> {
        let kind = |(name, tally): (&&str, &Tally)| {
            let empty = if *name == "read" { "missing" } else { "mismatched" };
            let others = [(tally.empty, empty), (tally.failed, "failed"), (tally.unknown, "unknown")];
            let others = others.into_iter().filter(|(count, _)| *count > 0);
            others.fold(format!("{name}: {} ok", tally.ok), |text, (count, word)| format!("{text}, {count} {word}"))
        };
        let all = KINDS.iter().zip(&self.tallies).zip([true, true, self.has_cas, self.has_delete]);
        Some(Vec::from_iter(all.filter(|(_, is_used)| *is_used).map(|(one, _)| kind(one))).join("; "))
    }
}
