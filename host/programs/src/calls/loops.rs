//! The calls by which Go reports a busy loop, and learns how long the goroutine must [pause](crate::schedule::loops).
//!
//! Virtual time passes only while a program waits, so a loop that polls for a timer would never end. Go's runtime
//! therefore calls `loop_round` after each *round*: one counted step of a loop that never waits. If the answer is a
//! duration, the goroutine sleeps for it, and then calls `loop_resumed`. `threads` pauses Rust's loops in the same way.
//!
//! The length of a pause depends on the instructions that the loop has run. wasmtime counts them as *fuel*.

use super::abi::{Caller, RAFTBOX, to_errno};
use crate::nanos::Nanos;
use crate::process::Process;
use crate::schedule::loops::{Pause, Round};
use wasmtime::Linker;

/// The result of `loop_round` that asks Go to describe the goroutine's stack, and then to call again.
/// `host/toolchain/go/loops.go` has the same number.
const DESCRIBE: i64 = -1;

/// Whether a module imports these functions.
pub(crate) fn is_used_by(module: &[u8]) -> bool {
    // WebAssembly encodes an import as the name of its module and its own name, each after a byte with its length.
    memchr::memmem::find(module, b"\x07raftbox\x0aloop_round").is_some()
}

/// Returns the pause after a round.
pub(super) fn pause_after_round(caller: &mut Caller<'_>, round: Round) -> wasmtime::Result<Pause> {
    let unused_fuel = caller.get_fuel()?;
    let Process { kernel, loops, work, .. } = caller.data_mut();
    // `until_event` is the time until something can happen without the loop. Only programs of old releases use it. It
    // is 0 in a cluster, because a message can arrive at any moment.
    let until_event = if kernel.machine.is_some() { Nanos::ZERO } else { round.until_event };
    let instructions = work.lap(unused_fuel);
    Ok(loops.pause(Round { until_event, ..round }, instructions, kernel.clock.now, kernel.schedule()))
}

/// Begins the next round after a pause.
pub(super) fn resume(caller: &mut Caller<'_>) -> wasmtime::Result<()> {
    let unused_fuel = caller.get_fuel()?;
    let Process { loops, work, .. } = caller.data_mut();
    // Restart the count of instructions.
    work.lap(unused_fuel);
    loops.start_anew();
    Ok(())
}

/// Ends a round of a goroutine. Returns the nanoseconds of its pause, or [`DESCRIBE`].
fn loop_round(mut caller: Caller<'_>, nanos_until_event: u64, reads_clock: u32) -> wasmtime::Result<i64> {
    let round = Round { is_slice: false, until_event: Nanos::new(nanos_until_event), reads_clock: reads_clock != 0 };
    let Pause { nanos, wants_location } = pause_after_round(&mut caller, round)?;

    // If the last call has asked for the stack, it has arrived now.
    let process = caller.data_mut();
    let warning_result = match process.loops.take_location() {
        Some(location) => process.kernel.warn_of_loop(location),
        None => Ok(()),
    };

    if wants_location {
        process.loops.expect_frames();
    } else if nanos > Nanos::ZERO {
        process.loops.start_anew();
    }
    to_errno(warning_result, process)?;
    Ok(if wants_location { DESCRIBE } else { nanos.as_nanos().cast_signed() })
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "loop_round", loop_round)?;
    linker.func_wrap(RAFTBOX, "loop_resumed", |mut caller: Caller<'_>| resume(&mut caller))?;
    Ok(())
}
