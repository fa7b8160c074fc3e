//! The table `[clients]` of a scenario: the simulated clients of *guests*, the Raft nodes written for raftbox.

use crate::mistake::{Checked, wrong_key};
use raftbox_event::units::{Size, Span, Spans};
use serde::{Deserialize, Serialize};

/// The behaviour of the clients. Each has one operation at a time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Clients {
    /// The number of clients, 1 to 64. One more client reads all keys at the end of the run.
    pub count: u32,
    /// The time between an answer and the client's next operation.
    pub think: Spans,
    /// How long a client waits for an answer before it tries another node.
    pub timeout: Span,
    /// How often a client tries one operation, 1 to 1000. After the last try, the outcome counts as unknown.
    pub attempts: u32,
    /// The number of operations after which a client stops. 0 means no limit.
    pub operations: u64,
    /// The number of keys of each kind, 1 to 1000. Appends use the keys `a0`, `a1` and so on. The keys of increments
    /// begin with `c`, and those of all other operations with `r`.
    pub keys: u32,
    /// The size of values in put and compare-and-set, at most 64 KiB. The built-in node needs an `arena` of 64 times
    /// this, plus 4 KiB.
    pub value: Size,
    /// How often clients choose each operation. The six weights are for append, increment, get, put, delete and
    /// compare-and-set.
    pub mix: [u32; 6],
    /// How often clients choose each way to read. The four weights are for reads through the log, by read index, by
    /// lease, and from a node's own data. Default: `[1, 0, 0, 0]`.
    #[serde(skip_serializing_if = "is_through_the_log")]
    pub reads: [u32; 4],
    /// Whether clients only read and write single digits under the keys `x`, `y` and `z`, which is easier to watch.
    /// They then ask only the initial voters, unless a node redirects them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub simple: bool,
}

/// Whether all reads go through the log, which is the default.
fn is_through_the_log(reads: &[u32; 4]) -> bool {
    reads[1..] == [0; 3]
}

impl Default for Clients {
    fn default() -> Self {
        Self {
            count: 3,
            think: Spans::micros(20_000, 60_000),
            timeout: Span(500_000),
            attempts: 10,
            operations: 0,
            keys: 3,
            value: Size(16),
            mix: [4, 2, 4, 2, 1, 2],
            reads: [1, 0, 0, 0],
            simple: false,
        }
    }
}

impl Clients {
    pub(crate) fn check(&self) -> Checked {
        if self.timeout.0 == 0 {
            return wrong_key("clients.timeout", "timeout is 0s; expected a longer time");
        }
        if !(1..=1000).contains(&self.attempts) {
            return wrong_key("clients.attempts", format!("attempts is {}; expected 1 to 1000", self.attempts));
        }
        if !(1..=1000).contains(&self.keys) {
            return wrong_key("clients.keys", format!("keys is {}; expected 1 to 1000", self.keys));
        }
        if self.value.0 > 64 << 10 {
            return wrong_key("clients.value", format!("value is {}; expected at most 64KiB", self.value));
        }
        if self.mix.iter().all(|weight| *weight == 0) {
            return wrong_key("clients.mix", "mix has only zeros; expected at least one higher weight");
        }
        if self.reads == [0; 4] {
            return wrong_key("clients.reads", "reads has only zeros; expected at least one higher weight");
        }
        Ok(())
    }
}
