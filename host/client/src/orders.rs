//! Tracks an *order*: an operation that the scenario asks the client to send to a chosen server, at a chosen time.
//!
//! A scenario can, for example, cut off the leader, write at the new one, and then read at the old one. Each order gets
//! a worker of its own, so it goes out at once, and joins the history like any other operation. When it has ended, the
//! client prints its answer, such as `done` or `17`, for the simulator's scheduler.
//!
//! An order with `insists` has a longer timeout, and a failed read is retried.

use crate::operation::{Action, Operation, Reply};
use crate::report;
use crate::workload::PAUSE;
use raftbox_event::{Access, Order};
use raftbox_observe::client_line::ClientLine;
use raftbox_programs::native::{Nanos, NativeProcess, SyscallResult};

/// An order that insists waits this many times as long as other operations.
const PATIENCE_FACTOR: u64 = 4;
/// The most attempts of a read that insists. Its pauses double.
const READ_ATTEMPTS_MAX: u32 = 8;

/// An order under way.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct OpenOrder {
    order: Order,
    failed_attempts: u32,
}

impl OpenOrder {
    pub(crate) fn new(order: Order) -> Self {
        Self { order, failed_attempts: 0 }
    }

    pub(crate) fn operation(self) -> Operation {
        let action = match self.order.access {
            Access::Read => Action::Read,
            Access::Write(value) => Action::Write(value),
            Access::Cas(old, new) => Action::Cas(old, new),
            Access::Delete => Action::Delete,
        };
        Operation { key: self.order.key, action }
    }

    /// Returns the time for which it waits for a reply, given the usual one.
    pub(crate) fn timeout(self, usual: Nanos) -> Nanos {
        if self.order.insists { usual.saturating_mul(PATIENCE_FACTOR) } else { usual }
    }

    /// Counts a failed attempt, and returns the pause before the next one. Returns `None` if this reply ends the order.
    pub(crate) fn retry_after(&mut self, reply: &Reply) -> Option<Nanos> {
        let is_failed_read = self.order.access == Access::Read && !matches!(reply, Reply::Value(_));
        if !is_failed_read || !self.order.insists || self.failed_attempts + 1 >= READ_ATTEMPTS_MAX {
            return None;
        }
        let (shortest_pause, _) = PAUSE;
        let pause = shortest_pause.saturating_mul(1 << self.failed_attempts);
        self.failed_attempts += 1;
        Some(pause)
    }

    /// Prints the answer to the order, given its last reply. `was_sent` is false if no connection was made.
    pub(crate) fn report_reply(self, process: &mut NativeProcess, reply: &Reply, was_sent: bool) -> SyscallResult {
        self.report_text(process, describe_answer(self.order.access, reply, was_sent))
    }

    /// Prints a text as the answer to the order.
    pub(crate) fn report_text(self, process: &mut NativeProcess, text: &str) -> SyscallResult {
        // A damaged value can have any bytes, and the answer must stay one line.
        let text = raftbox_event::printable(&crate::operation::excerpt(text)).into_owned();
        report(process, &ClientLine::Answer { id: self.order.id, text })
    }
}

/// Returns the answer in the words that a scenario uses for its expected replies.
fn describe_answer(access: Access, reply: &Reply, was_sent: bool) -> &str {
    match (reply, access) {
        // A value is a number, padded with `x`.
        (Reply::Value(Some(text)), _) => text.trim_end_matches('x'),
        (Reply::Value(None), _) => "nothing",
        (Reply::Done, Access::Cas(..)) => "swapped",
        (Reply::Done | Reply::Values(_), _) => "done",
        (Reply::Mismatch, _) => "not swapped",
        (Reply::Unknown | Reply::Unclear, _) if was_sent => "unknown",
        (Reply::Rejected | Reply::Unknown | Reply::Unclear, _) => "refused",
    }
}
