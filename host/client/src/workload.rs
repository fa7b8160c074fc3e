//! The interface of a *workload*, which chooses the client's operations and interprets their replies.
//!
//! All workers of a client share one [`Generator`]. It does no I/O. For each operation, a worker calls
//! [`Generator::next`], sends the request, passes the reply to [`Generator::complete`], and then pauses.
//! The worker prints the invocation and the [`Outcome`]. These lines are the *history*, which the checker reads.
//!
//! A workload has two phases. During the faults, its operations are random, and may fail. Once the cluster is *healed*,
//! it goes through a fixed sequence of *final steps*, and repeats each one until it succeeds. That checks liveness.

use crate::operation::{Operation, Reply};
use raftbox_observe::setup_state::Captured;
use raftbox_programs::native::{NEVER, Nanos, RandomStream};
use serde_json::Value;

/// The shortest and the longest usual pause between two operations of a worker.
pub(crate) const PAUSE: (Nanos, Nanos) = (Nanos::from_millis(5), Nanos::from_millis(200));

/// The ways in which an operation can end, as Jepsen names them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Completion {
    /// The operation has succeeded.
    Ok,
    /// The operation had no effect.
    Fail,
    /// The operation may have had an effect, or may have one later.
    Info,
}

impl Completion {
    /// Returns the `type` of the line in the history.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Fail => "fail",
            Self::Info => "info",
        }
    }
}

/// The line of the history that ends an operation.
pub(crate) struct Outcome {
    pub(crate) kind: Completion,
    /// The result of a successful read, or else the argument of the operation.
    pub(crate) value: Value,
    /// Whether the line quotes the reply, as its `error`.
    pub(crate) has_error: bool,
}

/// The wait before a worker's next operation.
pub(crate) struct Pause {
    pub(crate) duration: Nanos,
    /// Whether a *burst* begins: all workers end their pauses at once, so that their operations race.
    pub(crate) starts_burst: bool,
}

/// The results of one kind of operation on a collection or a lock.
pub(crate) struct Tally {
    /// The name of the operation in the history.
    pub(crate) name: &'static str,
    pub(crate) ok: u64,
    pub(crate) total: u64,
    pub(crate) last_reply: String,
}

impl Tally {
    pub(crate) fn new(name: &'static str) -> Self {
        Self { name, ok: 0, total: 0, last_reply: String::new() }
    }

    pub(crate) fn record(&mut self, completion: Completion, text: &str) {
        if completion == Completion::Ok {
            self.ok += 1;
        }
        self.total += 1;
        text.clone_into(&mut self.last_reply);
    }

    /// Quotes the last reply, or the client's last error if no such operation has ended.
    pub(crate) fn quote_last_reply(&self, last_error: &str) -> String {
        if self.total == 0 { format!("last error: {last_error}") } else { format!("last reply: {}", self.last_reply) }
    }

    pub(crate) fn summary(&self) -> String {
        format!("{}: {} ok of {}", self.name, self.ok, self.total)
    }
}

/// Draws one of the keys below `key_count`.
pub(crate) fn random_key(rng: &mut RandomStream, key_count: u32) -> u32 {
    u32::try_from(rng.below(key_count.into())).expect("it is below a number of 32 bits")
}

/// A workload for one kind of data, such as registers or a queue.
pub(crate) trait Generator: Send {
    /// Draws the remaining operations with another seed.
    fn reseed(&mut self, seed: u64);

    /// Returns the text that the servers store for a value. The history has only the number.
    fn value_text(&self, value: u64) -> String;

    /// Draws the pause of a worker after an attempt. A failed attempt ends a burst.
    fn pause(&mut self, is_healed: bool, has_failed: bool) -> Pause;

    /// Returns the limit for the pauses of a worker, which are longer for slow servers.
    fn longest_pause(&self) -> Nanos {
        NEVER
    }

    /// Sets the current time, before a call of `next` or `complete`.
    fn set_time(&mut self, _now: Nanos) {}

    /// Returns the time for which a worker waits for the reply to an operation.
    fn timeout(&mut self, _operation: Operation, _is_healed: bool, usual: Nanos) -> Nanos {
        usual
    }

    /// Returns the operation that a reader sends for its read of one key.
    fn widen_read(&mut self, read: Operation) -> Operation {
        read
    }

    /// Keeps the fields that the client has captured from a reply, before the call of `complete`.
    fn record_capture(&mut self, _operation: Operation, _reply: &Reply, _fields: Captured) {}

    /// Returns the captured fields that belong to a value, or to the owner of a lock.
    fn captured(&self, _number: u64) -> Option<&Captured> {
        None
    }

    /// Lets the workload delete keys, because a server has accepted the default request for that.
    fn allow_deletes(&mut self) {}

    /// Sets whether it chooses only reads, because the scenario decides the writes for now.
    fn hold(&mut self, _is_held: bool) {}

    /// Whether the servers have a request for an operation that the scenario asks for.
    fn can_send(&self, _operation: Operation) -> bool {
        false
    }

    /// Adjusts the pause of a *reader*, which is a worker that only reads, after a successful read.
    fn reader_pause(&self, usual: Nanos) -> Nanos {
        usual
    }

    /// Returns the next operation, and the index of the final step that it attempts, if any.
    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>);

    /// Returns the name and the argument of an operation in the history.
    fn name_and_argument(&self, operation: Operation) -> (&'static str, Value) {
        (operation.name(), operation.value())
    }

    /// Records the reply to an operation. `text` is the reply as messages quote it.
    ///
    /// `final_step` is the index that `next` has returned. Several workers can attempt the same step, and a late reply
    /// must not count for the following one.
    fn complete(&mut self, operation: Operation, final_step: Option<u32>, reply: &Reply, text: &str) -> Outcome;

    /// Whether the workload needs no more operations.
    fn is_done(&self) -> bool;

    /// Returns the name of the operation that the current final step waits for.
    fn awaited_operation(&self) -> &'static str;

    /// Returns the error in the user's cluster file that the replies suggest.
    ///
    /// The message quotes the client's `last_error` if the workload has no reply to quote.
    fn config_error(&self, last_error: &str) -> Option<String>;

    /// Describes replies that the workload has not understood, and the remedy.
    ///
    /// Unlike after an error in the cluster file, the history can still be checked.
    fn inconclusive_reason(&self) -> Option<String> {
        None
    }

    /// Returns a line with the numbers of operations by kind and result, if the workload counts them.
    fn summary(&self) -> Option<String>;
}
