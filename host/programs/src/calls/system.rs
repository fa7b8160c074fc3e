//! Arguments, environment, time and random numbers.

use crate::errno::{Errno, SyscallResult};
use crate::memory::Memory;
use crate::process::Process;

/// Writes texts one after another, and their addresses to a list.
fn put_texts(memory: &mut Memory<'_>, texts: &[Vec<u8>], mut list: u32, mut room: u32) -> SyscallResult {
    for text in texts {
        memory.write_u32(list, room)?;
        memory.write(room, text)?;
        list += 4;
        room += u32::try_from(text.len()).map_err(|_| Errno::Fault)?;
    }
    Ok(())
}

fn put_sizes(memory: &mut Memory<'_>, texts: &[Vec<u8>], count: u32, size: u32) -> SyscallResult {
    let number = |number: usize| u32::try_from(number).map_err(|_| Errno::Fault);
    memory.write_u32(count, number(texts.len())?)?;
    memory.write_u32(size, number(texts.iter().map(Vec::len).sum())?)
}

pub(super) fn args_get(process: &mut Process, memory: &mut Memory<'_>, list: u32, room: u32) -> SyscallResult {
    put_texts(memory, &process.arguments.args, list, room)
}

pub(super) fn args_sizes_get(process: &mut Process, memory: &mut Memory<'_>, count: u32, size: u32) -> SyscallResult {
    put_sizes(memory, &process.arguments.args, count, size)
}

pub(super) fn environ_get(process: &mut Process, memory: &mut Memory<'_>, list: u32, room: u32) -> SyscallResult {
    put_texts(memory, &process.arguments.environment, list, room)
}

pub(super) fn environ_sizes_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    count: u32,
    size: u32,
) -> SyscallResult {
    put_sizes(memory, &process.arguments.environment, count, size)
}

pub(super) fn clock_res_get(_: &mut Process, memory: &mut Memory<'_>, clock: u32, out: u32) -> SyscallResult {
    if clock > 3 {
        return Err(Errno::Invalid.into());
    }
    memory.write_u64(out, 1)
}

/// Returns the virtual time. Outside a cluster all clocks show the same one.
pub(super) fn clock_time_get(process: &mut Process, memory: &mut Memory<'_>, clock: u32, out: u32) -> SyscallResult {
    if clock > 3 || process.work.is_exhausted() {
        return Err(Errno::Invalid.into());
    }
    let now = process.runtime.read_clock(&mut process.kernel, clock);
    memory.write_u64(out, now)
}

pub(super) fn random_get(process: &mut Process, memory: &mut Memory<'_>, at: u32, len: u32) -> SyscallResult {
    process.choices.fill(memory.slice_mut(at, len)?);
    Ok(())
}

pub(super) fn sched_yield(process: &mut Process, _: &mut Memory<'_>) -> SyscallResult {
    process.kernel.yield_now();
    Ok(())
}
