//! The workloads for a set, a log, a queue and a lock. The client's workers call them through [`Generator`].
//!
//! Each workload uses one key and two operations. This file calls them *insert* and *retrieve*:
//!
//! | workload | insert | retrieve |
//! |---|---|---|
//! | set | add (`Write`) | read all elements (`Read`) |
//! | log | append (`Write`) | read all elements (`Read`) |
//! | queue | enqueue (`Write`) | dequeue (`Read`) |
//! | lock | acquire (`Acquire`) | release (`Release`) |
//!
//! Each element, and each owner of the lock, is a number that occurs only once.
//!
//! During the faults, the operations are random. When the cluster has healed, two *final steps* must succeed: an
//! insert, and then a retrieve. A queue is dequeued until it is empty. For a lock, [`Lock`] chooses all operations.

use crate::elements::{ELEMENT_OFFSET, ElementParser, candidates};
use crate::lock::Lock;
use crate::operation::{Action, Operation, Reply};
use crate::workload::{Completion, Generator, Outcome, PAUSE, Pause, Tally};
use crate::{Config, NUMBERS_PER_CLIENT, Protocol, RunInfo};
use raftbox_programs::native::{Nanos, Purpose, RandomStream};
use raftbox_scenario::Workload;
use serde_json::{Value, json};

/// A read of a set or a log returns all elements. So reads become rarer after this many operations.
const LARGE_AFTER_OPERATIONS: u64 = 200;
/// One insert and one retrieve.
const FINAL_STEPS: u32 = 2;
/// A subscription during the faults lasts this many timeouts, so that it outlasts a change of the leader.
const SUBSCRIPTION_TIMEOUTS: u64 = 4;

pub(crate) struct Collections {
    kind: Workload,
    rng: RandomStream,
    client_count: u64,
    /// False only in saved runs of old releases, which check less.
    is_strict: bool,
    /// Whether the user's adapter reads the log as a subscription.
    subscribes: bool,

    /// All elements of this client are greater than this number.
    base_number: u64,
    /// The last number that was reserved. Each generated operation reserves one, even if it inserts nothing.
    last_number: u64,
    /// The possible owners of the lock. It stays empty in the other workloads.
    lock: Lock,
    final_steps_done: u32,

    /// Finds the elements in replies of any format.
    element_parser: ElementParser,
    /// The first reply in which the client could not identify the elements.
    unclear_reply: Option<String>,
    inserts: Tally,
    retrieves: Tally,
    has_read_element: bool,
    has_read_empty: bool,
}

impl Collections {
    pub(crate) fn new(config: &Config, run_info: &RunInfo, seed: u64) -> Self {
        let base_number = run_info.first_number() + ELEMENT_OFFSET;
        let (insert_name, retrieve_name) = match config.kind {
            Workload::Log => ("append", "read"),
            Workload::Queue => ("enqueue", "dequeue"),
            Workload::Lock => ("acquire", "release"),
            _ => ("add", "read"),
        };

        Self {
            kind: config.kind,
            rng: RandomStream::new(seed, Purpose::Program),
            client_count: run_info.clients,
            is_strict: config.dialect.is_strict(),
            subscribes: matches!(config.protocol, Protocol::Adapter(calls) if calls.subscribes),
            base_number,
            last_number: base_number,
            lock: Lock::default(),
            final_steps_done: 0,
            element_parser: ElementParser::default(),
            unclear_reply: None,
            inserts: Tally::new(insert_name),
            retrieves: Tally::new(retrieve_name),
            has_read_element: false,
            has_read_empty: false,
        }
    }

    fn operation_count(&self) -> u64 {
        self.last_number - self.base_number
    }

    /// Decides whether the next operation on a set, a log or a queue is a retrieve.
    fn chooses_retrieve(&mut self, is_healed: bool) -> bool {
        if is_healed {
            return self.final_steps_done > 0;
        }

        match self.kind {
            Workload::Queue => self.rng.below(2) == 0,
            Workload::Set | Workload::Log => {
                // The chance is 1/4 up to operation 200, 1/8 at operation 400, and 1/16 at operation 800.
                let bound = self.operation_count().max(LARGE_AFTER_OPERATIONS);
                self.rng.below(bound) < LARGE_AFTER_OPERATIONS / 4
            }
            _ => false,
        }
    }

    /// Returns the elements in the value of a read, unless it would have to guess. `text` is the reply for messages.
    fn parse_elements(&mut self, value: &str, text: &str) -> Option<Vec<u64>> {
        if !self.is_strict {
            return Some(candidates(value));
        }

        // A reply can have other numbers, such as times. Each client takes its elements from its own range.
        // This client knows how far it has counted, and assumes a generous limit for the others.
        let may_have_been_sent = |number: u64| {
            let sender = number / NUMBERS_PER_CLIENT;
            if sender == self.base_number / NUMBERS_PER_CLIENT {
                number <= self.last_number
            } else {
                sender < self.client_count && number % NUMBERS_PER_CLIENT < 2 * ELEMENT_OFFSET
            }
        };

        match self.element_parser.read(value, may_have_been_sent) {
            // A dequeue returns at most one element.
            Some(elements) if self.kind != Workload::Queue || elements.len() <= 1 => Some(elements),
            _ => {
                self.unclear_reply.get_or_insert_with(|| text.to_owned());
                None
            }
        }
    }

    /// Returns the line of the history for a reply. Only a read that the client has understood has `elements`.
    fn outcome(&self, operation: Operation, reply: &Reply, elements: Option<&[u64]>) -> Outcome {
        let is_queue = self.kind == Workload::Queue;
        if let Some(elements) = elements {
            let value = if is_queue { json!(elements.first()) } else { json!(elements) };
            return Outcome { kind: Completion::Ok, value, has_error: false };
        }

        // Unlike other reads, a dequeue changes the collection.
        let can_have_effect = !operation.action.is_read() || is_queue;
        let kind = match reply {
            Reply::Done => Completion::Ok,
            Reply::Unknown | Reply::Value(_) if can_have_effect => Completion::Info,
            _ => Completion::Fail,
        };
        let (_, argument) = self.name_and_argument(operation);
        Outcome { kind, value: argument, has_error: kind != Completion::Ok }
    }
}

fn is_retrieve(action: Action) -> bool {
    matches!(action, Action::Read | Action::Subscribe | Action::Release(_))
}

impl Generator for Collections {
    fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::User);
    }

    fn value_text(&self, value: u64) -> String {
        value.to_string()
    }

    fn pause(&mut self, is_healed: bool, _has_failed: bool) -> Pause {
        // At the end, there must be time to release the lock for each possible owner.
        let speedup = if is_healed && self.is_strict { self.lock.speedup() } else { 1 };
        Pause { duration: self.rng.duration_within(PAUSE) / speedup, starts_burst: false }
    }

    fn reader_pause(&self, usual: Nanos) -> Nanos {
        usual * (1 + self.operation_count() / LARGE_AFTER_OPERATIONS)
    }

    fn widen_read(&mut self, read: Operation) -> Operation {
        if self.subscribes { Operation { action: Action::Subscribe, ..read } } else { read }
    }

    fn timeout(&mut self, operation: Operation, _is_healed: bool, usual: Nanos) -> Nanos {
        if operation.action == Action::Subscribe { usual.saturating_mul(SUBSCRIPTION_TIMEOUTS) } else { usual }
    }

    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>) {
        self.last_number += 1;
        let action = if self.kind == Workload::Lock {
            let is_final = is_healed && self.is_strict;
            self.lock.next(&mut self.rng, self.last_number, is_final)
        } else if self.chooses_retrieve(is_healed) {
            Action::Read
        } else {
            Action::Write(self.last_number)
        };

        let final_step = if is_healed { Some(self.final_steps_done) } else { None };
        (Operation { key: 0, action }, final_step)
    }

    fn name_and_argument(&self, operation: Operation) -> (&'static str, Value) {
        let name = if is_retrieve(operation.action) { self.retrieves.name } else { self.inserts.name };
        (name, operation.value())
    }

    fn complete(&mut self, operation: Operation, final_step: Option<u32>, reply: &Reply, text: &str) -> Outcome {
        let is_final = final_step.is_some() && self.is_strict;
        self.lock.record_reply(operation.action, reply, is_final);

        let elements = match reply {
            Reply::Value(value) => self.parse_elements(value.as_deref().unwrap_or_default(), text),
            _ => None,
        };
        let outcome = self.outcome(operation, reply, elements.as_deref());

        // Keep the evidence for the report at the end.
        let tally = if is_retrieve(operation.action) { &mut self.retrieves } else { &mut self.inserts };
        tally.record(outcome.kind, text);
        let found_element = elements.as_ref().is_some_and(|elements| !elements.is_empty());
        self.has_read_element |= found_element;
        self.has_read_empty |= elements.as_ref().is_some_and(Vec::is_empty);

        let is_ok = outcome.kind == Completion::Ok;
        let completes_step = match self.kind {
            // Only saved runs of old releases use these steps for a lock. They do not demand that it becomes free.
            Workload::Lock => is_ok || *reply == Reply::Mismatch,
            // The last step empties the queue.
            Workload::Queue => is_ok && !found_element,
            _ => is_ok,
        };
        if final_step == Some(self.final_steps_done) && completes_step {
            self.final_steps_done += 1;
        }
        outcome
    }

    fn is_done(&self) -> bool {
        if self.kind == Workload::Lock && self.is_strict {
            self.lock.is_done()
        } else {
            self.final_steps_done >= FINAL_STEPS
        }
    }

    fn awaited_operation(&self) -> &'static str {
        let has_inserted =
            if self.kind == Workload::Lock { self.lock.has_final_owner() } else { self.final_steps_done > 0 };
        if has_inserted { self.retrieves.name } else { self.inserts.name }
    }

    fn config_error(&self, last_error: &str) -> Option<String> {
        // An unclear reply is an error if the client has never recognized an element.
        if self.unclear_reply.is_some() && !self.has_read_element {
            return self.inconclusive_reason();
        }

        for tally in [&self.inserts, &self.retrieves] {
            if tally.ok == 0 {
                return Some(format!("no {} succeeded; {}", tally.name, tally.quote_last_reply(last_error)));
            }
        }

        if !self.has_read_element && self.kind != Workload::Lock {
            let quote = self.retrieves.quote_last_reply(last_error);
            return Some(format!("no {} found an element; {quote}", self.retrieves.name));
        }
        None
    }

    fn inconclusive_reason(&self) -> Option<String> {
        if let Some(reply) = &self.unclear_reply {
            return Some(format!(
                "cannot tell the elements in the reply {reply}; `answer` says where they are in JSON"
            ));
        }

        // If the client mistakes the reply "the queue is empty" for an error, the last step never succeeds.
        let is_emptying_queue = self.kind == Workload::Queue && self.final_steps_done == FINAL_STEPS - 1;
        if self.is_strict && is_emptying_queue && !self.has_read_empty {
            let reply = &self.retrieves.last_reply;
            return Some(format!(
                "no dequeue found the queue empty; last reply: {reply}; if that means empty, add it to `missing`"
            ));
        }
        None
    }

    fn summary(&self) -> Option<String> {
        Some(format!("{}; {}", self.inserts.summary(), self.retrieves.summary()))
    }
}
