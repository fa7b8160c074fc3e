//! A started process as a future. Each poll is one *turn*: the process runs until it must wait for others.
//!
//! There is no executor, and no waker. The simulator or the test's loop decides who runs next, and calls [`run_turn`].
//! A system call that must wait awaits [`EndOfTurn`].

use super::lease::Lease;
use crate::ending::{Ending, ProgramError};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// A process that has ended.
pub(crate) struct Ended {
    pub(crate) ending: Ending,
    pub(crate) kernel: Lease,
    /// A hash of its memory, if one was wanted.
    pub(crate) memory_hash: u64,
    pub(crate) memory_bytes: u64,
}

impl Ended {
    /// Creates an end without a memory.
    pub(crate) fn new(ending: Ending, kernel: Lease) -> Self {
        Self { ending, kernel, memory_hash: 0, memory_bytes: 0 }
    }
}

/// A started process. It runs in turns, each until the process waits for its cluster.
pub(crate) type Execution = Pin<Box<dyn Future<Output = Result<Ended, ProgramError>> + Send>>;

/// Runs a process until it waits for its cluster, or ends.
pub(crate) fn run_turn(execution: &mut Execution) -> Poll<Result<Ended, ProgramError>> {
    execution.as_mut().poll(&mut Context::from_waker(Waker::noop()))
}

/// A future that is pending exactly once. So it ends a turn, and the process continues in the next one.
#[derive(Default)]
pub(crate) struct EndOfTurn {
    is_over: bool,
}

impl Future for EndOfTurn {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
        if std::mem::replace(&mut self.is_over, true) { Poll::Ready(()) } else { Poll::Pending }
    }
}
