//! Gives Go a clock and random numbers that logging does not disturb, so an added log line does not change the run of a seed.
//! They exist since version 3 of the schedule. A `glance` returns the monotonic time, and does not move the clock.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno};
use crate::memory::GuestPtr;
use crate::process::Process;
use wasmtime::{Linker, Module};

/// The results of `read_clocks` that ask Go to try again. After `UNKNOWN_READER` Go first names the call site, and after `STALE` it
/// first moves the clock. `host/toolchain/go/steady.go` has the same numbers.
const UNKNOWN_READER: u32 = 1;
const STALE: u32 = 2;

/// Whether a module uses these functions.
pub(crate) fn is_used_by(module: &Module) -> bool {
    module.imports().any(|import| (import.module(), import.name()) == (RAFTBOX, "glance"))
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "draw", |mut caller: Caller<'_>, stream: u64| caller.data_mut().choices.draw(stream))?;
    linker.func_wrap(RAFTBOX, "glance", |caller: Caller<'_>| {
        let clock = &caller.data().kernel.clock;
        clock.skew.reading(1, clock.now).as_nanos()
    })?;
    linker.func_wrap(RAFTBOX, "read_clocks", |mut caller: Caller<'_>, site: u64, times_ptr: u32| {
        let (mut memory, process) = memory_and_process(&mut caller);
        let Some(is_logger) = process.kernel.interrupter.sites.is_logger(process.unique_site(site)) else {
            return Ok(UNKNOWN_READER);
        };
        let Some(now) = process.kernel.clock.peek(is_logger) else { return Ok(STALE) };
        let [date, monotonic] =
            [0, 1].map(|clock| process.kernel.clock.skew.reading(clock, now).as_nanos().to_le_bytes());
        to_errno(memory.write(GuestPtr::new(times_ptr), &[date, monotonic].concat()), process).map(|_| 0)
    })?;
    linker.func_wrap(
        RAFTBOX,
        "site",
        |mut caller: Caller<'_>, site: u64, name_ptr: u32, name_len: u32, line: u32| {
            let (memory, process) = memory_and_process(&mut caller);
            let site = process.unique_site(site);
            process.kernel.interrupter.sites.name(
                site,
                memory.read_str(GuestPtr::new(name_ptr), name_len).unwrap_or_default(),
                line,
            );
        },
    )?;
    linker.func_wrap(RAFTBOX, "failpoint", |mut caller: Caller<'_>, name_ptr: u32, name_len: u32| {
        let (memory, process) = memory_and_process(&mut caller);
        match process.kernel.reach_failpoint(
            process.pid,
            memory.read_str(GuestPtr::new(name_ptr), name_len).unwrap_or_default(),
            process.choices.seed(),
        ) {
            Ok(delay) => Ok(delay.as_nanos()),
            Err(error) => to_errno(Err(error), process).map(|_| 0),
        }
    })?;
    linker.func_wrap(RAFTBOX, "next_object", |mut caller: Caller<'_>, object: u64, is_alive: u32| {
        let process = caller.data_mut();
        let mark = process.id_prefix();
        let next = process.kernel.interrupter.next_object(mark | object, object == 0, is_alive != 0) ^ mark;
        if next >> 40 == 0 { next } else { 0 }
    })?;
    Ok(())
}
