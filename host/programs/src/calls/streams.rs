//! Calls on descriptors that Linux has and WASI lacks: copies, pipes, blocking, and the path of a folder.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno, to_value_or_errno, with_memory};
use super::paths;
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, Interest};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::process::Process;
use wasmtime::Linker;

/// The highest number of a descriptor, as `RLIMIT_NOFILE` has it.
const NUMBER_MAX: u32 = (1 << 20) - 1;

/// Returns the descriptors of a new pipe: the one to read from, and above 32 bits the one to write to.
fn pipe(process: &mut Process) -> u64 {
    let [reader, writer] = PipeEnd::pair().map(|end| u64::from(process.descriptors.add(Descriptor::Pipe(end.into()))));
    writer << 32 | reader
}

fn pipe_end(process: &mut Process, fd: u32) -> SyscallResult<&PipeEnd> {
    if let Descriptor::Pipe(end) = process.descriptors.get(fd)? { Ok(end) } else { Err(Errno::Invalid.into()) }
}

/// Copies the first bytes of a pipe, and returns the number of all.
fn peek(process: &mut Process, memory: &mut Memory<'_>, fd: u32, buffer: Buffer) -> SyscallResult<u32> {
    let end = pipe_end(process, fd)?;
    memory.write(buffer.ptr, &end.peek(buffer.len as usize))?;
    Ok(u32::try_from(end.count()).expect("a pipe is small"))
}

/// Copies a descriptor to the lowest free number from one on.
fn duplicate(Process { kernel, descriptors, .. }: &mut Process, fd: u32, lowest: u32) -> SyscallResult<u32> {
    descriptors.get(fd)?;
    let lowest = Some(lowest).filter(|lowest| *lowest <= NUMBER_MAX).ok_or(Errno::Invalid)?;
    let copy = kernel.copy(descriptors.get(fd)?);
    Ok(descriptors.add_from(lowest, copy))
}

/// Returns the result of `F_GETFL` for a pipe, a socket, the input or an output.
fn stream_flags(Process { kernel, descriptors, .. }: &mut Process, fd: u32) -> SyscallResult<u32> {
    let [read, write, both, nonblocking] = [0, 1, 2, 0x800];
    let descriptor = descriptors.get(fd)?;
    let access = match descriptor {
        Descriptor::File(_) => return Err(Errno::Invalid.into()),
        Descriptor::Input => read,
        Descriptor::Output => write,
        Descriptor::Pipe(end) => u32::from(end.writes) << u32::from(end.reads),
        Descriptor::Socket(_) | Descriptor::Sync(_) => both,
    };
    Ok(if kernel.blocks(descriptor) { access } else { access | nonblocking })
}

/// Returns the events of a descriptor, as `poll` has them.
fn poll_events(Process { kernel, descriptors, .. }: &mut Process, fd: u32) -> u32 {
    let [readable, writable, error, hung_up, invalid] = [1, 4, 8, 16, 32];
    let each = match descriptors.get(fd) {
        Err(_) => return invalid,
        Ok(Descriptor::Pipe(end)) => [
            end.reads && end.count() > 0,
            end.writes && end.has_room(),
            end.writes && end.is_alone(),
            end.reads && end.is_alone(),
        ],
        Ok(_) => {
            let [reads, writes] = [false, true].map(|writes| kernel.is_ready(descriptors, Interest { fd, writes }));
            [reads, writes, false, false]
        }
    };
    [readable, writable, error, hung_up].into_iter().zip(each).map(|(event, is_set)| event * u32::from(is_set)).sum()
}

/// Writes as much of the path of an open folder as fits, and returns its length.
fn folder_path(process: &mut Process, memory: &mut Memory<'_>, fd: u32, buffer: Buffer) -> SyscallResult<u32> {
    let (folder, files) = (process.descriptors.file(fd)?.inode, &process.kernel.files);
    if files.inode(folder).link_count == 0 {
        return Err(Errno::NoEntry.into());
    }
    let path = files.path_of_folder(folder);
    memory.scatter(&[buffer], path.as_bytes())?;
    Ok(u32::try_from(path.len()).map_err(|_| Errno::NameTooLong)?)
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_memory!(linker, |process, memory|
        to_value_or_errno duplicate(fd: u32, lowest: u32) => duplicate(process, fd, lowest);
        to_value_or_errno stream_flags(fd: u32) => stream_flags(process, fd);
        to_errno set_blocking(fd: u32, blocks: u32) =>
            process.descriptors.get(fd).map(|descriptor| process.kernel.set_blocks(descriptor, blocks != 0));
        to_errno create_pipe(fd: u32, path_ptr: GuestPtr, path_len: u32) =>
            paths::create_pipe(process, memory, fd, Buffer::new(path_ptr, path_len));
        to_value_or_errno has_met_peer(fd: u32) => pipe_end(process, fd).map(|end| end.has_met_peer().into());
        to_value_or_errno peek_pipe(fd: u32, buf_ptr: GuestPtr, buf_len: u32) =>
            peek(process, memory, fd, Buffer::new(buf_ptr, buf_len));
        to_value_or_errno folder_path(fd: u32, buf_ptr: GuestPtr, buf_len: u32) =>
            folder_path(process, memory, fd, Buffer::new(buf_ptr, buf_len));
    );
    linker.func_wrap(RAFTBOX, "pipe", |mut caller: Caller<'_>| {
        let ends = pipe(caller.data_mut());
        super::census::note_new_descriptor(&mut caller);
        ends
    })?;
    linker.func_wrap(RAFTBOX, "poll_events", |mut caller: Caller<'_>, fd: u32| poll_events(caller.data_mut(), fd))?;
    Ok(())
}
