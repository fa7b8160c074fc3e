//! WASI's calls for the arguments, the environment, the time and random numbers.
//!
//! Each public function implements the call of that name. A parameter `*_ptr` points into the program's memory.

use crate::errno::{Errno, SyscallResult};
use crate::memory::{GuestPtr, Memory};
use crate::process::Process;

/// WASI has four clocks: the date, the monotonic clock, and the CPU time of the process and of the thread.
const LAST_CLOCK_ID: u32 = 3;
const CLOCK_RESOLUTION_NANOS: u64 = 1;

/// Writes strings one after another to `buf_ptr`, and the address of each to `pointers_ptr`, as C's `argv` has them.
fn write_strings(
    memory: &mut Memory<'_>,
    strings: &[Vec<u8>],
    mut pointers_ptr: GuestPtr,
    mut buf_ptr: GuestPtr,
) -> SyscallResult {
    for string in strings {
        memory.write_u32(pointers_ptr, buf_ptr.address())?;
        memory.write(buf_ptr, string)?;
        pointers_ptr = pointers_ptr.byte_add(4);
        buf_ptr = buf_ptr.byte_add(u32::try_from(string.len()).map_err(|_| Errno::Fault)?);
    }
    Ok(())
}

/// Writes the number of strings, and the bytes that they need together.
fn write_sizes(
    memory: &mut Memory<'_>,
    strings: &[Vec<u8>],
    count_ptr: GuestPtr,
    buf_size_ptr: GuestPtr,
) -> SyscallResult {
    let number = |number: usize| u32::try_from(number).map_err(|_| Errno::Fault);
    memory.write_u32(count_ptr, number(strings.len())?)?;
    memory.write_u32(buf_size_ptr, number(strings.iter().map(Vec::len).sum())?)
}

pub(super) fn args_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    argv_ptr: GuestPtr,
    argv_buf_ptr: GuestPtr,
) -> SyscallResult {
    write_strings(memory, &process.arguments.args, argv_ptr, argv_buf_ptr)
}

pub(super) fn args_sizes_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    count_ptr: GuestPtr,
    buf_size_ptr: GuestPtr,
) -> SyscallResult {
    write_sizes(memory, &process.arguments.args, count_ptr, buf_size_ptr)
}

pub(super) fn environ_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    environ_ptr: GuestPtr,
    environ_buf_ptr: GuestPtr,
) -> SyscallResult {
    write_strings(memory, &process.arguments.environment, environ_ptr, environ_buf_ptr)
}

pub(super) fn environ_sizes_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    count_ptr: GuestPtr,
    buf_size_ptr: GuestPtr,
) -> SyscallResult {
    write_sizes(memory, &process.arguments.environment, count_ptr, buf_size_ptr)
}

pub(super) fn clock_res_get(
    _: &mut Process,
    memory: &mut Memory<'_>,
    clock: u32,
    resolution_ptr: GuestPtr,
) -> SyscallResult {
    if clock > LAST_CLOCK_ID {
        return Err(Errno::Invalid.into());
    }
    memory.write_u64(resolution_ptr, CLOCK_RESOLUTION_NANOS)
}

/// Returns the virtual time. The call fails in an endless loop, so that the program ends and prints its stacks.
pub(super) fn clock_time_get(
    process: &mut Process,
    memory: &mut Memory<'_>,
    clock: u32,
    time_ptr: GuestPtr,
) -> SyscallResult {
    if clock > LAST_CLOCK_ID || process.work.is_exhausted() {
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
