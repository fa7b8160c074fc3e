//! Runs a test together with the child processes that it starts.
//!
//! The processes share one kernel, and run one at a time. In a *round*, each runs until it waits. Between two rounds,
//! the children that were just started join. If no process has made progress, the clock jumps to the earliest alarm.

use crate::ending::{Ending, ProgramError};
use crate::errno::SyscallError;
use crate::process::{Ended, Execution, Process, run_turn};
use crate::random::{Purpose, RandomStream};
use crate::schedule::Order;
use crate::schedule::choices::Choices;
use crate::schedule::work::Work;
use std::task::Poll;

struct Running {
    execution: Execution,
    is_child: bool,
}

/// Runs rounds until the test ends.
///
/// `work_limit` is the number of instructions that each child may run without a wait. `start` starts a process of the
/// executable with an index, where the test itself has 0.
pub(super) fn run(
    test: Process,
    order: Order,
    work_limit: u64,
    start: impl Fn(usize, Process) -> Execution,
) -> Result<Ended, ProgramError> {
    let mut kernel = test.kernel.share();
    let seed = test.choices.seed();
    let mut running = vec![Running { execution: start(0, test), is_child: false }];
    let mut rotations = RandomStream::new(seed, Purpose::Order);
    loop {
        if let Some(ended) = run_round(&mut running)? {
            return Ok(ended);
        }

        // The sleep fails at a deadlock or a timeout.
        kernel.acquire();
        let round = kernel.family.end_round();
        if let Some(until) = round.idle_until()
            && let Err(SyscallError::Ended(ending)) = kernel.sleep(until)
        {
            return Ok(Ended::new(ending, kernel));
        }

        for spawn in round.spawns {
            let child_seed = RandomStream::keyed(seed, Purpose::Program, [spawn.pid.into(), 0, 0]).number();
            let choices = Choices::new(child_seed, order);
            let execution = start(spawn.program, Process::child(spawn, kernel.share(), choices, Work::new(work_limit)));
            running.push(Running { execution, is_child: true });
        }
        assert_eq!(running.len(), 1 + kernel.family.running(), "each process that has not ended gets its turns");
        kernel.release();

        if order == Order::Shuffled {
            let first = rotations.below(running.len() as u64);
            running.rotate_left(usize::try_from(first).expect("there are few processes"));
        }
    }
}

/// Runs each process until it waits, and removes the children that exit. Returns `Some` if the run is over: the test
/// has ended, or a child has ended in another way than by an exit.
fn run_round(running: &mut Vec<Running>) -> Result<Option<Ended>, ProgramError> {
    let mut index = 0;
    while let Some(Running { execution, is_child }) = running.get_mut(index) {
        match run_turn(execution)? {
            Poll::Pending => index += 1,
            Poll::Ready(Ended { ending: Ending::Exit(_), mut kernel, .. }) if *is_child => {
                kernel.release();
                running.remove(index);
            }
            Poll::Ready(ended) => return Ok(Some(ended)),
        }
    }
    Ok(None)
}
