//! Sends a *flood*: thousands of writes, so that servers with a high threshold take a snapshot.
//!
//! A write is cheapest if it is short, and shares its sync and its messages with many others. So many extra workers
//! write without pauses. They use a key of their own, and print no history, because that would be costly to check.
//!
//! The flood ends after its number of successes, or with the faults.

use crate::operation::{Action, Operation};
use crate::{Config, RunInfo};
use raftbox_programs::native::{NEVER, Nanos};

const WORKERS: u64 = 64;
/// The flood begins after the fault window divided by this. A long fault has begun by then.
const START_DIVISOR: u64 = 4;

pub(crate) struct Flood {
    size: u32,
    key: u32,
    has_begun: bool,
    attempts: u64,
    successes: u32,
}

impl Flood {
    pub(crate) fn new(config: &Config, run_info: &RunInfo) -> Self {
        let size = if run_info.client == 1 { run_info.flood_size } else { 0 };
        // The key before this one must stay without a value.
        Self { size, key: config.keys + 1, has_begun: false, attempts: 0, successes: 0 }
    }

    /// Returns the time at which it begins, unless it has done so.
    pub(crate) fn next_wakeup(&self, run_info: &RunInfo) -> Nanos {
        if self.size == 0 || self.has_begun {
            return NEVER;
        }
        let Some(window) = run_info.fault_window() else { return NEVER };
        window.start + (window.end.max(window.start) - window.start) / START_DIVISOR
    }

    /// Returns the number of workers to add now.
    pub(crate) fn begin_if_due(&mut self, now: Nanos, run_info: &RunInfo) -> u64 {
        let is_due = now >= self.next_wakeup(run_info);
        self.has_begun |= is_due;
        if is_due { WORKERS } else { 0 }
    }

    pub(crate) fn next_write(&mut self) -> Operation {
        self.attempts += 1;
        // An even value has no padding.
        Operation { key: self.key, action: Action::Write(2 * self.attempts) }
    }

    pub(crate) fn record_success(&mut self) {
        self.successes += 1;
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.successes >= self.size
    }

    /// Returns a line such as `flood: 2500 of 2500 writes ok`, if the run has a flood.
    pub(crate) fn summary(&self) -> Option<String> {
        (self.size > 0).then(|| format!("flood: {} of {} writes ok", self.successes.min(self.size), self.size))
    }
}
