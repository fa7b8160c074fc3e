//! The calls by which Go gets a clock and random numbers that logging does not disturb.
//!
//! A user who adds a log line must still get the same run from a seed. But a logger reads the clock, and each ordinary
//! read moves the virtual time. So `time.Now` only [peeks](crate::clock::Clock::peek) at the clock, and a logger's peek
//! has no effect at all. Each kind of random number also has its own stream. `host/toolchain/go/steady.go` makes these
//! calls. This file also has the calls for gofail's failpoints and for the garbage collector.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno};
use crate::clock::{MONOTONIC, WALL};
use crate::memory::GuestPtr;
use crate::process::{PID_SHIFT, Process};
use wasmtime::{Linker, Module};

/// The results of `read_clocks` that ask Go to try again. After `UNKNOWN_READER`, Go first names the call site with
/// `site`. After `STALE`, it first moves the clock with an ordinary read. `steady.go` has the same numbers.
const UNKNOWN_READER: u32 = 1;
const STALE: u32 = 2;

/// Whether a module uses these functions.
pub(crate) fn is_used_by(module: &Module) -> bool {
    module.imports().any(|import| (import.module(), import.name()) == (RAFTBOX, "glance"))
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    // Returns the next random number of a stream.
    linker.func_wrap(RAFTBOX, "draw", |mut caller: Caller<'_>, stream: u64| caller.data_mut().choices.draw(stream))?;
    linker.func_wrap(RAFTBOX, "glance", monotonic_time)?;
    linker.func_wrap(RAFTBOX, "read_clocks", read_clocks)?;
    linker.func_wrap(RAFTBOX, "site", name_call_site)?;
    linker.func_wrap(RAFTBOX, "failpoint", reach_failpoint)?;
    linker.func_wrap(RAFTBOX, "next_object", next_object)?;
    Ok(())
}

/// Returns the monotonic time in nanoseconds, and does not move the clock.
#[allow(clippy::needless_pass_by_value, reason = "wasmtime passes the caller by value")]
fn monotonic_time(caller: Caller<'_>) -> u64 {
    let clock = &caller.data().kernel.clock;
    clock.skew.reading(MONOTONIC, clock.now).as_nanos()
}

/// Writes the date and the monotonic time for a `time.Now` at a call site. Returns 0, [`UNKNOWN_READER`] or [`STALE`].
fn read_clocks(mut caller: Caller<'_>, site: u64, times_ptr: u32) -> wasmtime::Result<u32> {
    let (mut memory, process) = memory_and_process(&mut caller);
    let Some(is_logger) = process.kernel.interrupter.sites.is_logger(process.unique_site(site)) else {
        return Ok(UNKNOWN_READER);
    };
    let Some(now) = process.kernel.clock.peek(is_logger) else { return Ok(STALE) };

    let times = [WALL, MONOTONIC].map(|clock| process.kernel.clock.skew.reading(clock, now).as_nanos().to_le_bytes());
    to_errno(memory.write(GuestPtr::new(times_ptr), times.as_flattened()), process)?;
    Ok(0)
}

/// Takes the function and the line of a call site. The name of the function shows whether it is a logger.
fn name_call_site(mut caller: Caller<'_>, site: u64, function_ptr: u32, function_len: u32, line: u32) {
    let (memory, process) = memory_and_process(&mut caller);
    let site = process.unique_site(site);
    let function = memory.read_str(GuestPtr::new(function_ptr), function_len).unwrap_or_default();
    process.kernel.interrupter.sites.name(site, function, line);
}

/// Returns the nanoseconds for which a goroutine pauses at a failpoint, or 0 if that does not fire.
fn reach_failpoint(mut caller: Caller<'_>, name_ptr: u32, name_len: u32) -> wasmtime::Result<u64> {
    let (memory, process) = memory_and_process(&mut caller);
    let name = memory.read_str(GuestPtr::new(name_ptr), name_len).unwrap_or_default();
    match process.kernel.reach_failpoint(process.pid, name, process.choices.seed()) {
        Ok(delay) => Ok(delay.as_nanos()),
        Err(error) => to_errno(Err(error), process).map(|_| 0),
    }
}

/// Lets the garbage collector walk the locks and channels that the host knows, so that the host forgets dead ones.
///
/// Go begins with the address 0. Each later call passes the previous result, and whether that object is alive. The
/// result 0 ends the walk.
fn next_object(mut caller: Caller<'_>, address: u64, is_alive: u32) -> u64 {
    let process = caller.data_mut();
    let prefix = process.id_prefix();
    let is_first = address == 0;
    let next = process.kernel.interrupter.next_object(prefix | address, is_first, is_alive != 0);

    // The high bits of an object say which process has it.
    let next_address = next ^ prefix;
    let is_in_this_process = next_address >> PID_SHIFT == 0;
    if is_in_this_process { next_address } else { 0 }
}
