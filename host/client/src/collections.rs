//! Chooses the operations on a set, a log, a queue or a lock, and decides what their replies show.
//!
//! Each element and each owner is a number that occurs only once.

use crate::elements::{ELEMENT_OFFSET, Elements, candidates};
use crate::lock::Lock;
use crate::operation::{Action, Operation, Reply};
use crate::workload::{Generator, Outcome, PAUSE};
use crate::{Config, NUMBERS_PER_CLIENT, Plan};
use raftbox_programs::native::{Nanos, Purpose, RandomStream};
use raftbox_scenario::Workload;
use serde_json::{Value, json};

/// A read returns all elements. So reads become rarer once there are this many.
const ELEMENTS: u64 = 200;

#[derive(Default)]
struct Tally {
    /// The number of operations with a result.
    results: u64,
    count: u64,
    last_reply: String,
}

pub(crate) struct Collections {
    kind: Workload,
    rng: RandomStream,
    /// The first and the last number that was used.
    first: u64,
    newest: u64,
    clients: u64,
    is_strict: bool,
    lock: Lock,
    elements: Elements,
    /// The first reply in which the client could not identify the elements.
    unclear: Option<String>,
    /// One for each of its two operations.
    tallies: [Tally; 2],
    /// Whether a read has shown an element.
    has_seen: bool,
    /// Whether a read has shown none.
    has_seen_none: bool,
    /// The number of final steps that have succeeded: one of each kind.
    finished: u32,
}

impl Collections {
    pub(crate) fn new(config: &Config, plan: &Plan, seed: u64) -> Self {
        let (rng, first) = (RandomStream::new(seed, Purpose::Program), plan.first_number() + ELEMENT_OFFSET);
        Self {
            kind: config.kind,
            rng,
            first,
            newest: first,
            clients: plan.clients,
            is_strict: config.dialect.is_strict(),
            lock: Lock::default(),
            elements: Elements::default(),
            unclear: None,
            tallies: Default::default(),
            has_seen: false,
            has_seen_none: false,
            finished: 0,
        }
    }

    /// Returns the names of its two operations.
    fn names(&self) -> [&'static str; 2] {
        match self.kind {
            Workload::Log => ["append", "read"],
            Workload::Queue => ["enqueue", "dequeue"],
            Workload::Lock => ["acquire", "release"],
            _ => ["add", "read"],
        }
    }

    /// Returns the elements in the reply to a read, unless it would have to guess.
    fn read(&mut self, reply: &str, text: &str) -> Option<Vec<u64>> {
        if !self.is_strict {
            return Some(candidates(reply));
        }
        let is_sent = |number: u64| match number / NUMBERS_PER_CLIENT {
            client if client == self.first / NUMBERS_PER_CLIENT => number <= self.newest,
            client => client < self.clients && number % NUMBERS_PER_CLIENT < 2 * ELEMENT_OFFSET,
        };
        let all = self.elements.read(reply, is_sent).filter(|all| self.kind != Workload::Queue || all.len() < 2);
        if all.is_none() {
            self.unclear.get_or_insert_with(|| text.to_owned());
        }
        all
    }
}

fn place(action: Action) -> usize {
    usize::from(matches!(action, Action::Read | Action::Cas(..)))
}

impl Generator for Collections {
    fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::User);
    }

    fn value_text(&self, value: u64) -> String {
        value.to_string()
    }

    fn pause(&mut self, is_healed: bool, _: bool) -> (Nanos, bool) {
        let haste = if is_healed && self.is_strict { self.lock.speedup() } else { 1 };
        (self.rng.duration_within(PAUSE) / haste, false)
    }

    fn reader_pause(&self, usual: Nanos) -> Nanos {
        usual * (1 + (self.newest - self.first) / ELEMENTS)
    }

    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>) {
        self.newest += 1;
        let (count, new) = (self.newest - self.first, self.newest);
        let action = match self.kind {
            Workload::Lock => self.lock.next(&mut self.rng, new, is_healed && self.is_strict),
            _ if is_healed && self.finished > 0 => Action::Read,
            Workload::Queue if !is_healed && self.rng.below(2) == 0 => Action::Read,
            Workload::Set | Workload::Log if !is_healed && self.rng.below(count.max(ELEMENTS)) < ELEMENTS / 4 => {
                Action::Read
            }
            _ => Action::Write(new),
        };
        (Operation { key: 0, action }, is_healed.then_some(self.finished))
    }

    fn name_and_argument(&self, Operation { action, .. }: Operation) -> (&'static str, Value) {
        let value = match action {
            Action::Read | Action::Delete => Value::Null,
            Action::Write(value) | Action::Acquire(value) | Action::Cas(value, _) => json!(value),
        };
        (self.names()[place(action)], value)
    }

    fn complete(&mut self, operation: Operation, last: Option<u32>, reply: &Reply, text: &str) -> Outcome {
        let (action, (_, argument)) = (operation.action, self.name_and_argument(operation));
        self.lock.record_reply(action, reply, last.is_some() && self.is_strict);
        let all =
            if let Reply::Value(value) = reply { self.read(value.as_deref().unwrap_or_default(), text) } else { None };
        let (kind, value) = match (reply, &all) {
            (_, Some(all)) if self.kind == Workload::Queue => ("ok", json!(all.first())),
            (_, Some(all)) => ("ok", json!(all)),
            (Reply::Done, _) => ("ok", argument),
            (Reply::Unknown | Reply::Value(_), _) if action != Action::Read || self.kind == Workload::Queue => {
                ("info", argument)
            }
            _ => ("fail", argument),
        };
        let Tally { results, count, last_reply } = &mut self.tallies[place(action)];
        (*results, *count, *last_reply) = (*results + u64::from(kind == "ok"), *count + 1, text.to_owned());
        self.has_seen_none |= all.as_ref().is_some_and(Vec::is_empty);
        let has_any = all.is_some_and(|all| !all.is_empty());
        self.has_seen |= has_any;
        let is_step = match self.kind {
            Workload::Lock => kind == "ok" || *reply == Reply::Mismatch,
            // The last step empties the queue.
            Workload::Queue => kind == "ok" && !has_any,
            _ => kind == "ok",
        };
        self.finished += u32::from(last == Some(self.finished) && is_step);
        Outcome { kind, value, has_error: kind != "ok" }
    }

    fn is_done(&self) -> bool {
        if self.kind == Workload::Lock && self.is_strict { self.lock.is_done() } else { self.finished >= 2 }
    }

    fn awaited_operation(&self) -> &'static str {
        self.names()
            [usize::from(if self.kind == Workload::Lock { self.lock.has_final_owner() } else { self.finished > 0 })]
    }

    fn config_error(&self, error: &str) -> Option<String> {
        let (names, last) = (self.names(), |place: usize| match &self.tallies[place] {
            Tally { count: 0, .. } => format!("last error: {error}"),
            Tally { last_reply, .. } => format!("last reply: {last_reply}"),
        });
        match self.tallies.iter().position(|tally| tally.results == 0) {
            _ if self.unclear.is_some() && !self.has_seen => self.inconclusive_reason(),
            Some(place) => Some(format!("no {} succeeded; {}", names[place], last(place))),
            None => (!self.has_seen && self.kind != Workload::Lock)
                .then(|| format!("no {} found an element; {}", names[1], last(1))),
        }
    }

    fn inconclusive_reason(&self) -> Option<String> {
        if let Some(reply) = &self.unclear {
            return Some(format!(
                "cannot tell the elements in the reply {reply}; `answer` says where they are in JSON"
            ));
        }
        (self.is_strict && self.kind == Workload::Queue && self.finished == 1 && !self.has_seen_none).then(|| {
            let last = &self.tallies[1].last_reply;
            format!("no dequeue found the queue empty; last reply: {last}; if that means empty, add it to `missing`")
        })
    }

    fn summary(&self) -> Option<String> {
        let each = self
            .names()
            .into_iter()
            .zip(&self.tallies)
            .map(|(name, Tally { results, count, .. })| format!("{name}: {results} ok of {count}"));
        Some(Vec::from_iter(each).join("; "))
    }
}
