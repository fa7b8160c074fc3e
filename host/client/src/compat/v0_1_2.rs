//! The workload of release 0.1.2, for its saved runs: plain numbers in registers, without bursts. It must never change.

use crate::Config;
use crate::operation::{Action, Operation, Reply};
use crate::workload::{Completion, Generator, Outcome, PAUSE, Pause, random_key};
use raftbox_programs::native::{Purpose, RandomStream};
use serde_json::{Value, json};

pub(crate) struct PlainRegisters {
    rng: RandomStream,
    keys: u32,
    has_cas: bool,
    /// The last number that was used.
    value: u64,
    /// The value that each key had at its last reply.
    seen: Vec<Option<u64>>,
    /// The number of final operations that have succeeded: a read of each key, then a write.
    finished: u32,
}

impl PlainRegisters {
    /// Creates a workload whose values follow `value`.
    pub(crate) fn new(config: &Config, seed: u64, value: u64) -> Self {
        let (rng, keys) = (RandomStream::new(seed, Purpose::Program), config.keys);
        Self { rng, keys, has_cas: config.protocol.has_cas(), value, seen: vec![None; keys as usize], finished: 0 }
    }
}

impl Generator for PlainRegisters {
    fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::User);
    }

    fn value_text(&self, value: u64) -> String {
        value.to_string()
    }

    fn pause(&mut self, _: bool, _: bool) -> Pause {
        Pause { duration: self.rng.duration_within(PAUSE), starts_burst: false }
    }

    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>) {
        self.value += 1;
        let write = Action::Write(self.value);
        if is_healed {
            let action = if self.finished < self.keys { Action::Read } else { write };
            return (Operation { key: self.finished % self.keys, action }, Some(self.finished));
        }
        let key = random_key(&mut self.rng, self.keys);
        let action = match (self.rng.below(4), self.seen[key as usize]) {
            (0 | 1, _) => Action::Read,
            (2, Some(old)) if self.has_cas => Action::Cas(old, self.value),
            _ => write,
        };
        (Operation { key, action }, None)
    }

    fn complete(&mut self, operation: Operation, last: Option<u32>, reply: &Reply, _: &str) -> Outcome {
        let outcome = |kind, value| Outcome { kind, value, has_error: false };
        let (value, seen) = match (reply, operation.action) {
            (Reply::Value(text), _) => {
                let number = text.as_ref().and_then(|text| text.parse::<u64>().ok());
                (number.map_or_else(|| json!(text), Value::from), number)
            }
            (Reply::Done, Action::Write(new) | Action::Cas(_, new)) => (operation.value(), Some(new)),
            (Reply::Unknown, Action::Write(_) | Action::Cas(..)) => {
                return outcome(Completion::Info, operation.value());
            }
            _ => return outcome(Completion::Fail, operation.value()),
        };
        self.seen[operation.key as usize] = seen;
        self.finished += u32::from(last == Some(self.finished));
        outcome(Completion::Ok, value)
    }

    fn is_done(&self) -> bool {
        self.finished > self.keys
    }

    fn awaited_operation(&self) -> &'static str {
        if self.finished < self.keys { "read" } else { "write" }
    }

    fn config_error(&self, _: &str) -> Option<String> {
        None
    }

    fn summary(&self) -> Option<String> {
        None
    }
}
