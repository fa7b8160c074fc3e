//! Runs a test and the programs that it starts. In a round, each runs until it waits. If none can go on, time passes.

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

/// Runs rounds until the test ends. `work` is the limit of each child, and `start` starts a process of the program with a number.
pub(super) fn run(
    test: Process,
    order: Order,
    work: u64,
    start: impl Fn(usize, Process) -> Execution,
) -> Result<Ended, ProgramError> {
    let (mut kernel, seed) = (test.kernel.share(), test.choices.seed());
    let mut running = vec![Running { execution: start(0, test), is_child: false }];
    let mut rotations = RandomStream::new(seed, Purpose::Order);
    loop {
        if let Some(ended) = run_round(&mut running)? {
            return Ok(ended);
        }
        kernel.acquire();
        let round = kernel.family.end_round();
        if let Some(Err(SyscallError::Ended(ending))) = round.idle_until().map(|until| kernel.sleep(until)) {
            return Ok(Ended::new(ending, kernel));
        }
        for spawn in round.spawns {
            let choices =
                Choices::new(RandomStream::keyed(seed, Purpose::Program, [spawn.pid.into(), 0, 0]).number(), order);
            let execution = start(spawn.program, Process::child(spawn, kernel.share(), choices, Work::new(work)));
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

/// Gives each process a turn, and removes the children that exit. Returns any other end, which is that of the test.
fn run_round(running: &mut Vec<Running>) -> Result<Option<Ended>, ProgramError> {
    let mut place = 0;
    while let Some(Running { execution, is_child }) = running.get_mut(place) {
        match run_turn(execution)? {
            Poll::Pending => place += 1,
            Poll::Ready(Ended { ending: Ending::Exit(_), mut kernel, .. }) if *is_child => {
                kernel.release();
                running.remove(place);
            }
            Poll::Ready(ended) => return Ok(Some(ended)),
        }
    }
    Ok(None)
}
