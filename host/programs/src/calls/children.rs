//! The functions by which a Go test starts programs, and waits for them. `host/toolchain/go/children.go` describes them.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno, to_value_or_errno, with_memory};
use crate::errno::{Errno, SyscallResult};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::process::Process;
use crate::settings::Arguments;
use wasmtime::Linker;

/// Starts a process. `text` has its path, its arguments and its variables. `streams` has a number of descriptors.
fn start(
    process: &mut Process,
    memory: &Memory<'_>,
    text: Buffer,
    count: u32,
    streams: Buffer,
    folder: u32,
) -> SyscallResult<u32> {
    // Clusters have no child processes. So it is harmless that servers built by release 0.1.3 pass other arguments.
    if process.kernel.machine.is_some() {
        return Err(Errno::NotSupported.into());
    }
    let mut words = memory.read(text.ptr, text.len)?.split_inclusive(|byte| *byte == 0).map(<[u8]>::to_vec);
    let path = String::from_utf8_lossy(&words.next().ok_or(Errno::Invalid)?).replace('\0', "");
    let arguments = Arguments { args: words.by_ref().take(count as usize).collect(), environment: words.collect() };
    let streams = memory.read(streams.ptr, streams.len.saturating_mul(4))?.as_chunks().0.iter().copied();
    process.start_child(folder, &path, arguments, &Vec::from_iter(streams.map(u32::from_le_bytes)))
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "process_id", |caller: Caller<'_>| caller.data().pid)?;
    linker.func_wrap(RAFTBOX, "has_program", |mut caller: Caller<'_>, path_ptr: u32, path_len: u32| {
        let (memory, process) = memory_and_process(&mut caller);
        u32::from(
            memory
                .read_str(GuestPtr::new(path_ptr), path_len)
                .is_ok_and(|path| process.kernel.executables.find(path).is_some()),
        )
    })?;
    with_memory!(linker, |process, memory|
        to_value_or_errno start_process(text_ptr: GuestPtr, text_len: u32, count: u32, streams_ptr: GuestPtr, streams_len: u32, folder: u32) =>
            start(process, memory, Buffer::new(text_ptr, text_len), count, Buffer::new(streams_ptr, streams_len), folder);
        to_value_or_errno process_exit(pid: i32) =>
            process.kernel.family.exit_pipe(process.pid, pid).map(|pipe| process.descriptors.add(pipe));
        to_value_or_errno process_ended(pid: i32) => process.kernel.family.ended(process.pid, pid);
        to_value_or_errno process_status(pid: i32) => process.kernel.family.status(process.pid, pid);
        to_errno signal_process(pid: i32, signal: u32) =>
            process.kernel.family.signal(process.pid, pid, signal.to_le_bytes()[0]);
        to_value_or_errno process_parent(pid: u32) =>
            process.kernel.family.parent_and_group(pid).map(|[parent, _]| parent);
        to_value_or_errno process_group(pid: u32) =>
            process.kernel.family.parent_and_group(pid).map(|[_, group]| group);
        to_errno set_process_group(pid: u32, group: u32) => process.kernel.family.set_group(pid, group);
        to_errno set_orphan_signal(pid: u32, signal: u32) =>
            process.kernel.family.set_orphan_signal(pid, signal.to_le_bytes()[0]);
    );
    Ok(())
}
