//! Decides the [pauses](crate::schedule::loops) of a goroutine or thread that never waits. Go calls the functions here.

use super::abi::{Caller, RAFTBOX, to_errno};
use crate::nanos::Nanos;
use crate::process::Process;
use crate::schedule::loops::{Pause, Round};
use wasmtime::Linker;

/// Asks Go to describe the goroutine's stack, and then to call `loop_round` again. `host/toolchain/go/loops.go` has the same number.
const DESCRIBE: i64 = -1;

/// Whether a module imports these functions.
pub(crate) fn is_used_by(module: &[u8]) -> bool {
    memchr::memmem::find(module, b"\x07raftbox\x0aloop_round").is_some()
}

/// Returns the pause after a *round*, which is one counted step of a loop that never waits.
pub(super) fn pause_after_round(caller: &mut Caller<'_>, round: Round) -> wasmtime::Result<Pause> {
    let unused = caller.get_fuel()?;
    let Process { kernel, loops, work, .. } = caller.data_mut();
    // Only schedule 4 uses this time. It is 0 in a cluster, because a message can arrive at any moment.
    let until_event = if kernel.machine.is_some() { Nanos::ZERO } else { round.until_event };
    Ok(loops.pause(Round { until_event, ..round }, work.lap(unused), kernel.clock.now, kernel.schedule()))
}

/// Begins the next round after a pause.
pub(super) fn resume(caller: &mut Caller<'_>) -> wasmtime::Result<()> {
    let unused = caller.get_fuel()?;
    let Process { loops, work, .. } = caller.data_mut();
    work.lap(unused);
    loops.start_anew();
    Ok(())
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "loop_round", |mut caller: Caller<'_>, until_event: u64, reads_clock: u32| {
        let round = Round { is_slice: false, until_event: Nanos::new(until_event), reads_clock: reads_clock != 0 };
        let Pause { nanos, wants_location } = pause_after_round(&mut caller, round)?;
        let process = caller.data_mut();
        let warned = process.loops.take_location().map_or(Ok(()), |place| process.kernel.warn_of_loop(place));
        if wants_location {
            process.loops.expect_frames();
        } else if nanos > Nanos::ZERO {
            process.loops.start_anew();
        }
        to_errno(warned, process).map(|_| if wants_location { DESCRIBE } else { nanos.as_nanos().cast_signed() })
    })?;
    linker.func_wrap(RAFTBOX, "loop_resumed", |mut caller: Caller<'_>| resume(&mut caller))?;
    Ok(())
}
