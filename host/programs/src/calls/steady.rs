//! The functions of schedule 3 for Go: reads of the clock and random numbers that change no later choice of the seed.

use super::{RAFTBOX, finish, parts};
use crate::kernel::process::Process;
use crate::schedule::failpoints;
use wasmtime::{Caller, Linker, Module};

type Call<'a> = Caller<'a, Process>;

/// The answers to a read of the clocks. `host/toolchain/go/steady.go` has the same numbers.
const UNKNOWN_READER: u32 = 1;
const STALE: u32 = 2;

/// Whether a module uses these functions.
pub(crate) fn is_used_by(module: &Module) -> bool {
    module.imports().any(|import| (import.module(), import.name()) == (RAFTBOX, "glance"))
}

/// Defines the functions.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "draw", |mut caller: Call<'_>, stream: u64| caller.data_mut().draw(stream))?;
    linker.func_wrap(RAFTBOX, "glance", |caller: Call<'_>| {
        let clock = &caller.data().clock;
        clock.skew.shown(1, clock.now)
    })?;
    linker.func_wrap(RAFTBOX, "read_clocks", |mut caller: Call<'_>, site: u64, out: u32| {
        let (mut memory, process) = parts(&mut caller);
        let Some(is_logger) = process.interrupter.sites.is_logger(process.site(site)) else {
            return Ok(UNKNOWN_READER);
        };
        let Some(now) = process.clock.peek(is_logger) else { return Ok(STALE) };
        let [date, monotonic] = [0, 1].map(|clock| process.clock.skew.shown(clock, now).to_le_bytes());
        finish(memory.write(out, &[date, monotonic].concat()), process).map(|_| 0)
    })?;
    linker.func_wrap(RAFTBOX, "site", |mut caller: Call<'_>, site: u64, name: u32, len: u32, line: u32| {
        let (memory, process) = parts(&mut caller);
        process.interrupter.sites.name(process.site(site), memory.text(name, len).unwrap_or_default(), line);
    })?;
    linker.func_wrap(RAFTBOX, "failpoint", |mut caller: Call<'_>, name: u32, len: u32| {
        let (memory, process) = parts(&mut caller);
        match failpoints::reach(process, memory.text(name, len).unwrap_or_default()) {
            Ok(delay) => Ok(delay),
            Err(stop) => finish(Err(stop), process).map(|_| 0),
        }
    })?;
    linker.func_wrap(RAFTBOX, "next_object", |mut caller: Call<'_>, object: u64, is_alive: u32| {
        let process = caller.data_mut();
        let next = process.interrupter.next_object(process.mark() | object, is_alive != 0) ^ process.mark();
        if next >> 40 == 0 { next } else { 0 }
    })?;
    Ok(())
}
