//! Lets time pass, or other programs run, while a whole process waits.

use super::abi::{Caller, memory_and_process};
use crate::clock::NEVER;
use crate::errno::SyscallResult;
use crate::files::mappings::MappedRange;
use crate::nanos::Nanos;
use crate::process::Process;
use crate::unwind;

/// Waits until `is_over` says so, which it must at the time `until`. Other programs run meanwhile.
pub(super) async fn wait_until(
    caller: &mut Caller<'_>,
    until: Nanos,
    mut is_over: impl FnMut(&mut Process) -> bool,
) -> wasmtime::Result<SyscallResult> {
    let (before, mut result) = (caller.data().kernel.clock.now, Ok(()));
    while result.is_ok() && !is_over(caller.data_mut()) {
        let process = caller.data_mut();
        assert!(process.kernel.clock.now < until || until == NEVER, "no process waits beyond its alarm");
        result = if process.kernel.machine.is_some() {
            end_turn(caller, until).await
        } else if process.kernel.family.running() > 0 {
            let (mut memory, process) = memory_and_process(caller);
            let written = process.write_back(&mut memory, MappedRange::All);
            let entered = process.yield_to_family(until).await;
            let (mut memory, process) = memory_and_process(caller);
            process.refresh_mmaps(&mut memory);
            written.and(entered)
        } else {
            process.kernel.sleep(until)
        };
    }
    assert!(caller.data().kernel.clock.now >= before, "the clock does not run backward in a wait");
    caller.data_mut().kernel.family.note_progress();
    if caller.data().kernel.clock.now > before {
        caller.data_mut().threads.idle_periods += 1;
        let unused = caller.get_fuel()?;
        caller.data_mut().work.count_used(unused);
        let work = caller.data_mut().work.renew();
        caller.set_fuel(work)?;
    }
    Ok(result)
}

/// Lets other programs run until a time, or the next input.
pub(super) async fn end_turn(caller: &mut Caller<'_>, until: Nanos) -> SyscallResult {
    let (mut memory, process) = memory_and_process(caller);
    process.write_back_if_due(&mut memory)?;
    if let Some(witness) = &process.witness
        && let Some(waiters) = &mut *witness.stacks.waiters()
    {
        *waiters = process.threads.waiters().unwrap_or_else(|| unwind::waiting_goroutines(memory.0));
    }
    process.yield_to_cluster(until).await?;
    super::census::answer_request(caller);
    Ok(())
}
