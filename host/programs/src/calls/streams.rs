//! Calls on descriptors that Linux has and WASI lacks: `dup`, pipes, blocking mode, `poll`, and the path of a folder.
//!
//! raftbox's copy of Go's library builds Linux's system calls from these imports. A *stream* is any descriptor that is
//! no file: a pipe, a socket, the input or an output. No call here waits, even for a stream in blocking mode.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno, to_value_or_errno, with_memory};
use super::paths;
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, Interest};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::process::Process;
use wasmtime::Linker;

/// The highest number of a descriptor, as `RLIMIT_NOFILE` has it.
const FD_MAX: u32 = (1 << 20) - 1;

/// The flags of `F_GETFL`.
const O_RDONLY: u32 = 0;
const O_WRONLY: u32 = 1;
const O_RDWR: u32 = 2;
const O_NONBLOCK: u32 = 0x800;

/// The events of `poll`.
const POLLIN: u32 = 1;
const POLLOUT: u32 = 4;
const POLLERR: u32 = 8;
const POLLHUP: u32 = 16;
const POLLNVAL: u32 = 32;

/// Creates a pipe. The result has the descriptor of the read end in its low 32 bits, and that of the write end above.
fn pipe(process: &mut Process) -> u64 {
    let [reader, writer] = PipeEnd::pair().map(|end| u64::from(process.descriptors.add(Descriptor::Pipe(end.into()))));
    writer << 32 | reader
}

fn pipe_end(process: &mut Process, fd: u32) -> SyscallResult<&PipeEnd> {
    if let Descriptor::Pipe(end) = process.descriptors.get(fd)? { Ok(end) } else { Err(Errno::Invalid.into()) }
}

/// Copies the first bytes of a pipe, and leaves them in it. Returns the number of all its unread bytes.
fn peek(process: &mut Process, memory: &mut Memory<'_>, fd: u32, buffer: Buffer) -> SyscallResult<u32> {
    let end = pipe_end(process, fd)?;
    memory.write(buffer.ptr, &end.peek(buffer.len as usize))?;
    Ok(u32::try_from(end.unread_len()).expect("a pipe is small"))
}

/// Copies a descriptor to the lowest free number that is at least `min_fd`, as `F_DUPFD` does.
fn duplicate(Process { kernel, descriptors, .. }: &mut Process, fd: u32, min_fd: u32) -> SyscallResult<u32> {
    let original = descriptors.get(fd)?;
    if min_fd > FD_MAX {
        return Err(Errno::Invalid.into());
    }
    let copy = kernel.copy(original);
    Ok(descriptors.add_from(min_fd, copy))
}

/// Returns the result of `F_GETFL` for a stream.
fn stream_flags(Process { kernel, descriptors, .. }: &mut Process, fd: u32) -> SyscallResult<u32> {
    let descriptor = descriptors.get(fd)?;
    let access_mode = match descriptor {
        Descriptor::File(_) => return Err(Errno::Invalid.into()),
        Descriptor::Pipe(end) if end.writes && end.reads => O_RDWR,
        Descriptor::Pipe(end) if end.writes => O_WRONLY,
        Descriptor::Input | Descriptor::Pipe(_) => O_RDONLY,
        Descriptor::Output => O_WRONLY,
        Descriptor::Socket(_) | Descriptor::Sync(_) => O_RDWR,
    };
    Ok(if kernel.blocks(descriptor) { access_mode } else { access_mode | O_NONBLOCK })
}

/// Returns the `revents` that `poll` reports for a descriptor.
fn poll_events(Process { kernel, descriptors, .. }: &mut Process, fd: u32) -> u32 {
    let event_if = |event: u32, condition: bool| if condition { event } else { 0 };
    match descriptors.get(fd) {
        Err(_) => POLLNVAL,
        Ok(Descriptor::Pipe(end)) => {
            event_if(POLLIN, end.reads && end.unread_len() > 0)
                | event_if(POLLOUT, end.writes && end.has_space())
                | event_if(POLLERR, end.writes && end.has_peer_closed())
                | event_if(POLLHUP, end.reads && end.has_peer_closed())
        }
        Ok(_) => {
            event_if(POLLIN, kernel.is_ready(descriptors, Interest { fd, writes: false }))
                | event_if(POLLOUT, kernel.is_ready(descriptors, Interest { fd, writes: true }))
        }
    }
}

/// Writes as much of the path of an open folder as fits, and returns its length.
fn folder_path(process: &mut Process, memory: &mut Memory<'_>, fd: u32, buffer: Buffer) -> SyscallResult<u32> {
    let folder = process.descriptors.file(fd)?.inode;
    let files = &process.kernel.files;
    if files.inode(folder).link_count == 0 {
        return Err(Errno::NoEntry.into());
    }
    let path = files.path_of_folder(folder);
    memory.scatter(&[buffer], path.as_bytes())?;
    Ok(u32::try_from(path.len()).map_err(|_| Errno::NameTooLong)?)
}

/// Defines the imports. The first word of a line in the macro converts the result for the program.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_memory!(linker, |process, memory|
        to_value_or_errno duplicate(fd: u32, min_fd: u32) => duplicate(process, fd, min_fd);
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
