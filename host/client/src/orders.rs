//! *Orders*: the operations that a step or a move asks of the client, each at a chosen server.
//!
//! Each order gets a worker of its own, so it goes out at once, and joins the history like any other operation. When it
//! has ended, the client prints its answer for the scheduler, and the worker ends.

use crate::operation::{Action, Operation, Reply};
use crate::worker::{Task, Worker};
use crate::workload::PAUSE;
use crate::{Client, NUMBERS_PER_CLIENT, report};
use raftbox_event::{Access, Order};
use raftbox_observe::client_line::ClientLine;
use raftbox_programs::native::{Nanos, SyscallResult};

/// An order that insists waits this many times as long as other operations.
const PATIENCE_FACTOR: u64 = 4;
/// The most attempts of a read that insists. Its pauses double.
const READ_ATTEMPTS_MAX: u32 = 8;
/// The processes of orders are in the second half of the client's range of numbers.
const FIRST_PROCESS: u64 = NUMBERS_PER_CLIENT / 2;

/// An order under way.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct OpenOrder {
    order: Order,
    failed_attempts: u32,
}

impl OpenOrder {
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
}

/// Returns the answer in the words of the step `request`. `was_sent` is false if no connection was made.
fn describe_answer(access: Access, reply: &Reply, was_sent: bool) -> &str {
    match (reply, access) {
        (Reply::Value(Some(text)), _) => text.trim_end_matches('x'),
        (Reply::Value(None), _) => "nothing",
        (Reply::Done, Access::Cas(..)) => "swapped",
        (Reply::Done, _) => "done",
        (Reply::Mismatch, _) => "not swapped",
        (Reply::Unknown | Reply::Unclear, _) if was_sent => "unknown",
        (Reply::Rejected | Reply::Unknown | Reply::Unclear, _) => "refused",
    }
}

impl Client<'_> {
    /// Adds a worker for each new order.
    pub(crate) fn take_orders(&mut self, workers: &mut Vec<Worker>) -> SyscallResult {
        for order in self.process.take_orders() {
            let open = OpenOrder { order, failed_attempts: 0 };
            let Some(server_index) = self.plan.servers.iter().position(|host| host.node == order.server) else {
                self.report_answer(order, "not sent, because `servers` lacks this one")?;
                continue;
            };
            if !self.workload.can_send(open.operation()) {
                self.report_answer(order, "not sent, because the client has no such request")?;
                continue;
            }

            self.order_count += 1;
            let process = self.plan.first_number() + FIRST_PROCESS + self.order_count;
            workers.push(Worker::new(process, server_index, Task::Order(open)));
        }
        Ok(())
    }

    /// Ends an attempt of an order. Returns its worker's next task, and the pause before that.
    pub(crate) fn end_attempt(
        &mut self,
        mut open: OpenOrder,
        reply: &Reply,
        was_sent: bool,
    ) -> SyscallResult<(Task, Nanos)> {
        let Order { access, insists, .. } = open.order;
        let has_failed = !matches!(reply, Reply::Value(_));
        if access == Access::Read && insists && has_failed && open.failed_attempts + 1 < READ_ATTEMPTS_MAX {
            let (shortest_pause, _) = PAUSE;
            let pause = shortest_pause.saturating_mul(1 << open.failed_attempts);
            open.failed_attempts += 1;
            return Ok((Task::Order(open), pause));
        }

        self.report_answer(open.order, describe_answer(access, reply, was_sent))?;
        Ok((Task::Finished, Nanos::ZERO))
    }

    fn report_answer(&mut self, order: Order, text: &str) -> SyscallResult {
        // A damaged value can have any bytes, and the answer must stay one line.
        let text = raftbox_event::printable(&crate::operation::excerpt(text)).into_owned();
        report(self.process, &ClientLine::Answer { id: order.id, text })
    }
}
