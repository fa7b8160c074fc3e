//! Suspends a whole process while it waits, so that virtual time passes and other programs run.
//!
//! Each system call that waits ends here, once no thread or goroutine of the process can run. The way to wait depends
//! on where the process runs:
//!
//! | the process is | it waits by |
//! |---|---|
//! | a node of a cluster | ending its *turn*: the simulator runs other nodes, until this one's next input or alarm |
//! | one of several processes of a test, its *family* | letting each of the others run once |
//! | the only process of a test | letting the clock jump |
//!
//! A file mapping is a copy in the program's memory. So its dirty pages must be written back before others can see
//! them, and it must be refreshed after others have written to the file.

use super::abi::{Caller, memory_and_process};
use crate::clock::NEVER;
use crate::errno::SyscallResult;
use crate::files::mappings::MappedRange;
use crate::nanos::Nanos;
use crate::process::Process;
use crate::unwind;

/// Waits until `is_over` returns `true`, which it must do at the time `until`.
///
/// The inner error is that of the system call. The outer one is an error of wasmtime.
pub(super) async fn wait_until(
    caller: &mut Caller<'_>,
    until: Nanos,
    mut is_over: impl FnMut(&mut Process) -> bool,
) -> wasmtime::Result<SyscallResult> {
    let started_at = caller.data().kernel.clock.now;
    let mut result = Ok(());
    while result.is_ok() && !is_over(caller.data_mut()) {
        let process = caller.data_mut();
        assert!(process.kernel.clock.now < until || until == NEVER, "no process waits beyond its alarm");
        // The three cases are the rows of the table above. Only a node of a cluster has a `machine`.
        result = if process.kernel.machine.is_some() {
            end_turn(caller, until).await
        } else if process.kernel.family.running() > 0 {
            let (mut memory, process) = memory_and_process(caller);
            let write_back_result = process.write_back(&mut memory, MappedRange::All);
            let yield_result = process.yield_to_family(until).await;
            let (mut memory, process) = memory_and_process(caller);
            process.refresh_mmaps(&mut memory);
            write_back_result.and(yield_result)
        } else {
            process.kernel.sleep(until)
        };
    }

    assert!(caller.data().kernel.clock.now >= started_at, "the clock does not run backward in a wait");
    caller.data_mut().kernel.family.note_progress();

    // A process that lets time pass is in no endless loop. So its allowance of instructions (fuel) starts again.
    if caller.data().kernel.clock.now > started_at {
        caller.data_mut().threads.idle_periods += 1;
        let unused_fuel = caller.get_fuel()?;
        caller.data_mut().work.count_used(unused_fuel);
        let new_fuel = caller.data_mut().work.renew();
        caller.set_fuel(new_fuel)?;
    }
    Ok(result)
}

/// Lets the other nodes of the cluster run, until a time or this node's next input.
pub(super) async fn end_turn(caller: &mut Caller<'_>, until: Nanos) -> SyscallResult {
    let (mut memory, process) = memory_and_process(caller);
    process.write_back_if_due(&mut memory)?;

    // A replay that explains a failure has a `witness`, and can ask where each thread or goroutine waits.
    if let Some(witness) = &process.witness
        && let Some(waiters) = &mut *witness.stacks.waiters()
    {
        *waiters = process.threads.waiters().unwrap_or_else(|| unwind::waiting_goroutines(memory.0));
    }

    process.yield_to_cluster(until).await?;
    super::census::answer_request(caller);
    Ok(())
}
