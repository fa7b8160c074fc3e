//! The calls by which a Go test starts child processes, signals them and waits for them.
//!
//! `host/toolchain/go/children.go` builds Go's `os/exec` on them, and `kernel::family` has the process table. No call
//! waits: a parent polls the pipe from `process_exit`, and then reaps the child with `process_status`.

use super::abi::{Caller, RAFTBOX, memory_and_process, running_test, to_errno, to_value_or_errno, with_memory};
use crate::errno::{Errno, SyscallResult};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::process::Process;
use crate::settings::Arguments;
use wasmtime::Linker;

/// Starts a process in the folder `cwd_fd`, like `posix_spawn`. Returns its pid.
///
/// `strings` has the path, `arg_count` arguments and the environment, each with a final 0: `/bin/kv\0kv\0-v\0A=1\0`.
/// `fds` is the list of descriptors that the child inherits. Its `len` counts descriptors, not bytes. `test` makes the
/// call.
fn spawn(
    process: &mut Process,
    memory: &Memory<'_>,
    strings: Buffer,
    arg_count: u32,
    fds: Buffer,
    cwd_fd: u32,
    test: Option<&str>,
) -> SyscallResult<u32> {
    // A server of a simulated cluster, which has a `machine`, cannot start child processes. So it is harmless that
    // servers built by release 0.1.3 pass other arguments.
    if process.kernel.machine.is_some() {
        return Err(Errno::NotSupported.into());
    }

    let mut strings = memory.read(strings.ptr, strings.len)?.split_inclusive(|byte| *byte == 0).map(<[u8]>::to_vec);
    let path = String::from_utf8_lossy(&strings.next().ok_or(Errno::Invalid)?).replace('\0', "");
    let args = strings.by_ref().take(arg_count as usize).collect();
    let environment = strings.collect();

    let (encoded_fds, _) = memory.read(fds.ptr, fds.len.saturating_mul(4))?.as_chunks();
    let inherited_fds: Vec<u32> = encoded_fds.iter().copied().map(u32::from_le_bytes).collect();
    process.start_child(cwd_fd, &path, Arguments { args, environment }, &inherited_fds, test)
}

/// The import around [`spawn`].
fn start_process(
    mut caller: Caller<'_>,
    strings_ptr: u32,
    strings_len: u32,
    arg_count: u32,
    fds_ptr: u32,
    fd_count: u32,
    cwd_fd: u32,
) -> wasmtime::Result<i32> {
    let test = running_test(&caller);
    let strings = Buffer::new(GuestPtr::new(strings_ptr), strings_len);
    let fds = Buffer::new(GuestPtr::new(fds_ptr), fd_count);

    let (memory, process) = memory_and_process(&mut caller);
    let result = spawn(process, &memory, strings, arg_count, fds, cwd_fd, test.as_deref());
    to_value_or_errno(result, caller.data_mut())
}

/// Converts the number of a signal, of which only the lowest byte counts.
fn to_signal(number: u32) -> u8 {
    number.to_le_bytes()[0]
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "process_id", |caller: Caller<'_>| caller.data().pid)?;
    linker.func_wrap(RAFTBOX, "has_program", |mut caller: Caller<'_>, path_ptr: u32, path_len: u32| {
        let (memory, process) = memory_and_process(&mut caller);
        let path = memory.read_str(GuestPtr::new(path_ptr), path_len);
        u32::from(path.is_ok_and(|path| process.kernel.executables.find(path).is_some()))
    })?;

    linker.func_wrap(RAFTBOX, "start_process", start_process)?;

    // The first word of each line converts the result for the program. A signed `pid` selects processes as in `kill`.
    with_memory!(linker, |process, memory|
        to_value_or_errno process_exit(pid: i32) =>
            process.kernel.family.exit_pipe(process.pid, pid).map(|pipe| process.descriptors.add(pipe));
        to_value_or_errno process_ended(pid: i32) => process.kernel.family.exited_child(process.pid, pid);
        to_value_or_errno process_status(pid: i32) => process.kernel.family.reap(process.pid, pid);
        to_errno signal_process(pid: i32, signal: u32) =>
            process.kernel.family.signal(process.pid, pid, to_signal(signal));
        to_value_or_errno process_parent(pid: u32) =>
            process.kernel.family.parent_and_group(pid).map(|[parent, _]| parent);
        to_value_or_errno process_group(pid: u32) =>
            process.kernel.family.parent_and_group(pid).map(|[_, group]| group);
        to_errno set_process_group(pid: u32, group: u32) => process.kernel.family.set_group(pid, group);
        to_errno set_orphan_signal(pid: u32, signal: u32) =>
            process.kernel.family.set_orphan_signal(pid, to_signal(signal));
    );
    Ok(())
}
