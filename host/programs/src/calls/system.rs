//! Arguments, environment, time and random numbers.

use crate::errno::{Errno, SyscallResult};
use crate::memory::{GuestPtr, Memory};
use crate::process::Process;

/// Writes texts one after another, and their addresses to a list.
fn put_texts(
    memory: &mut Memory<'_>,
    texts: &[Vec<u8>],
    mut list_ptr: GuestPtr,
    mut buf_ptr: GuestPtr,
) -> SyscallResult {
    for text in texts {
        memory.write_u32(list_ptr, buf_ptr.address())?;
        memory.write(buf_ptr, text)?;
        list_ptr = list_ptr.byte_add(4);
        buf_ptr = buf_ptr.byte_add(u32::try_from(text.len()).map_err(|_| Errno::Fault)?);
    }
    Ok(())
}

fn put_sizes(memory: &mut Memory<'_>, texts: &[Vec<u8>], count_ptr: GuestPtr, buf_size_ptr: GuestPtr) -> SyscallResult {
    let number = |number: usize| u32::try_from(number).map_err(|_| Errno::Fault);
    memory.write_u32(count_ptr, number(texts.len())?)?;
    memory.write_u32(buf_size_ptr, number(texts.iter().map(Vec::len).sum())?)
}

pub(super) fn args_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    argv_ptr: GuestPtr,
    argv_buf_ptr: GuestPtr,
) -> SyscallResult {
    put_texts(memory, &process.arguments.args, argv_ptr, argv_buf_ptr)
}

pub(super) fn args_sizes_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    count_ptr: GuestPtr,
    buf_size_ptr: GuestPtr,
) -> SyscallResult {
    put_sizes(memory, &process.arguments.args, count_ptr, buf_size_ptr)
}

pub(super) fn environ_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    environ_ptr: GuestPtr,
    environ_buf_ptr: GuestPtr,
) -> SyscallResult {
    put_texts(memory, &process.arguments.environment, environ_ptr, environ_buf_ptr)
}

pub(super) fn environ_sizes_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    count_ptr: GuestPtr,
    buf_size_ptr: GuestPtr,
) -> SyscallResult {
    put_sizes(memory, &process.arguments.environment, count_ptr, buf_size_ptr)
}

pub(super) fn clock_res_get(
    _: &mut Process,
    memory: &mut Memory<'_>,
    clock: u32,
    resolution_ptr: GuestPtr,
) -> SyscallResult {
    if clock > 3 {
        return Err(Errno::Invalid.into());
    }
    memory.write_u64(resolution_ptr, 1)
}

/// Returns the virtual time. Outside a cluster all clocks show the same one.
pub(super) fn clock_time_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    clock: u32,
    time_ptr: GuestPtr,
) -> SyscallResult {
    if clock > 3 || process.work.is_exhausted() {
        return Err(Errno::Invalid.into());
    }
    let now = process.runtime.read_clock(&mut process.kernel, clock);
    memory.write_u64(time_ptr, now.as_nanos())
}

pub(super) fn random_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    buf_ptr: GuestPtr,
    buf_len: u32,
) -> SyscallResult {
    process.choices.fill(memory.slice_mut(buf_ptr, buf_len)?);
    Ok(())
}

pub(super) fn sched_yield(process: &mut Process, _: &mut Memory<'_>) -> SyscallResult {
    process.kernel.yield_now();
    Ok(())
}
