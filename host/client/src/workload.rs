//! A workload chooses the operations of the built-in client, and decides what their replies show.

use crate::operation::{Operation, Reply};
use raftbox_programs::native::Nanos;
use serde_json::Value;

/// The pause between two operations of a worker.
pub(crate) const PAUSE: (Nanos, Nanos) = (Nanos::from_millis(5), Nanos::from_millis(200));

/// The entry of a reply in the history.
pub(crate) struct Outcome {
    pub(crate) kind: &'static str,
    pub(crate) value: Value,
    /// Whether the entry has the text of the reply.
    pub(crate) has_error: bool,
}

pub(crate) trait Generator: Send {
    /// Draws the remaining operations with another seed.
    fn reseed(&mut self, seed: u64);

    /// Returns the text of a value.
    fn value_text(&self, value: u64) -> String;

    /// Returns the pause of a worker after a reply, and whether all workers start a burst now. A failure ends a burst.
    fn pause(&mut self, is_healed: bool, has_failed: bool) -> (Nanos, bool);

    /// Lets it delete keys.
    fn allow_deletes(&mut self) {}

    /// Returns the pause of a reader after it has got a value.
    fn reader_pause(&self, usual: Nanos) -> Nanos {
        usual
    }

    /// Returns the next operation. After the faults a fixed sequence of *final* operations must succeed; these come with their index in it.
    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>);

    /// Returns the name and the argument of an operation in the history.
    fn name_and_argument(&self, operation: Operation) -> (&'static str, Value);

    /// Takes the reply to an operation. `last` is the index that `next` has returned with it.
    fn complete(&mut self, operation: Operation, last: Option<u32>, reply: &Reply, text: &str) -> Outcome;

    /// Whether nothing is left to do.
    fn is_done(&self) -> bool;

    /// Returns the kind of operation that the final steps wait for.
    fn awaited_operation(&self) -> &'static str;

    /// Returns the mistake in the cluster file that the replies show. `error` is the last error of a connection.
    fn config_error(&self, error: &str) -> Option<String>;

    /// Describes replies that it has not understood, and the remedy. Unlike after a mistake, the history can still be checked.
    fn inconclusive_reason(&self) -> Option<String> {
        None
    }

    /// Returns the numbers of operations by kind and result, if it counts them.
    fn summary(&self) -> Option<String>;
}
