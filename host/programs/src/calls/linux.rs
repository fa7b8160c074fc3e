//! Calls that Linux has and WASI lacks: modes of files, locks, mappings, inotify and signals.
//!
//! raftbox's copies of the libraries of Go and Rust (`host/toolchain`) build Linux's system calls from these imports. A
//! saved run contains the compiled modules of its programs, so the name and the signature of an import must stay.
//!
//! A line `to_errno name(arguments) => result;` in a macro defines the import `name`. Its first word converts the
//! result for the program: to an errno, to a value or a negative errno, or to the descriptor of a pending sync.

use super::abi::{
    Caller, RAFTBOX, memory_and_process, running_test, to_errno, to_sync_fd, to_value_or_errno, with_memory,
    with_process,
};
use super::locks;
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, InodeId, R_OK, S_IFSOCK, event};
use crate::memory::{Buffer, GuestPtr};
use crate::process::{Disposition, MapOptions, Process};
use raftbox_observe::host_line::MachineLimit;
use std::sync::Arc;
use wasmtime::Linker;

/// The bits that `chmod` can set.
const PERMISSION_MASK: u32 = 0o7777;
/// The mode of a descriptor without an inode, such as a pipe.
const STREAM_MODE: u32 = 0o600;
/// The size of the disk that a test sees. All of it is always free.
const TEST_DISK_BYTES: u64 = 64 << 30;

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_memory!(linker, |process, memory| to_errno as_linux() => act_as_linux(process););
    linker.func_wrap(RAFTBOX, "unknown_call", report_unknown_call)?;
    // The program reports a mapping that has failed only because addresses have 32 bits.
    linker.func_wrap(RAFTBOX, "lacks_addresses", |mut caller: Caller<'_>| {
        caller.data_mut().kernel.note_limit(MachineLimit::Memory);
    })?;
    define_file_calls(linker)?;
    define_mapping_calls(linker)?;
    define_inotify_calls(linker)?;
    define_signal_calls(linker)
}

/// Gives a process the error numbers and the system files of Linux.
fn act_as_linux(process: &mut Process) -> SyscallResult {
    process.runtime.has_linux_errors = true;
    process.provide_system_files()
}

/// Prints a warning about a system call that the program's library cannot emulate.
fn report_unknown_call(mut caller: Caller<'_>, name_ptr: u32, name_len: u32, number: u32) {
    let test = running_test(&caller);
    let (memory, process) = memory_and_process(&mut caller);
    let name = match memory.read_str(GuestPtr::new(name_ptr), name_len) {
        Ok("") | Err(_) => format!("system call {number}"),
        Ok(name) => name.to_owned(),
    };
    // The library returns the error to its caller by itself.
    drop(process.kernel.refuse_call(&name, test.as_deref()));
}

/// Defines the calls behind `fcntl`, `flock`, `statfs` and `chmod`.
fn define_file_calls(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_memory!(linker, |process, memory|
        to_value_or_errno access(fd: u32) => access_mode(process, fd);
        to_errno lock(fd: u32, owner_kind: u32, is_query: u32, flock_ptr: GuestPtr) =>
            locks::lock(process, memory, fd, owner_kind, is_query != 0, flock_ptr);
    );
    // Returns the free or the total bytes of the disk, for `statfs`.
    linker.func_wrap(RAFTBOX, "room", |mut caller: Caller<'_>, wants_free: u32| {
        match caller.data_mut().kernel.disk_space() {
            Some(space) if wants_free != 0 => space.free,
            Some(space) => space.total,
            None => TEST_DISK_BYTES,
        }
    })?;

    // WASI knows no modes. So a program asks for the mode after a `stat`, and announces it before it creates a file.
    linker.func_wrap(RAFTBOX, "mode", |caller: Caller<'_>, inode_number: u64| {
        let process = caller.data();
        match find_inode(process, inode_number) {
            Ok(inode) => u32::from(process.kernel.files.inode(inode).mode),
            Err(_) => STREAM_MODE,
        }
    })?;
    linker.func_wrap(RAFTBOX, "create_mode", |mut caller: Caller<'_>, mode: u32| {
        caller.data_mut().runtime.create_mode = Some(permission_bits(mode));
    })?;
    with_process!(linker, |process|
        to_errno set_mode(inode_number: u64, mode: u32) => chmod(process, inode_number, mode);
    );
    Ok(())
}

/// Returns the inode with a number from `stat`. Those numbers begin at 1.
fn find_inode(process: &Process, inode_number: u64) -> SyscallResult<InodeId> {
    match usize::try_from(inode_number).ok().and_then(|number| number.checked_sub(1)) {
        Some(inode) if process.kernel.files.has_inode(inode) => Ok(inode),
        _ => Err(Errno::NoEntry.into()),
    }
}

fn permission_bits(mode: u32) -> u16 {
    u16::try_from(mode & PERMISSION_MASK).expect("the mask has 12 bits")
}

fn chmod(process: &mut Process, inode_number: u64, mode: u32) -> SyscallResult {
    let inode = find_inode(process, inode_number)?;
    process.kernel.files.notify_watchers(inode, event::ATTRIB);
    let now = process.kernel.date();
    process.kernel.files.set_attributes(inode, None, now);

    // Only its mode marks a file as a Unix socket, so those bits must stay.
    let socket_bits = process.kernel.files.inode(inode).mode & S_IFSOCK;
    process.kernel.set_mode(inode, None, socket_bits | permission_bits(mode))
}

/// Returns the access mode with which a file was opened.
fn access_mode(process: &mut Process, fd: u32) -> SyscallResult<u32> {
    const O_RDONLY: u32 = 0;
    const O_WRONLY: u32 = 1;
    const O_RDWR: u32 = 2;

    match process.descriptors.get(fd)? {
        Descriptor::File(file) if file.can_read && file.can_write => Ok(O_RDWR),
        Descriptor::File(file) if file.can_write => Ok(O_WRONLY),
        Descriptor::File(_) => Ok(O_RDONLY),
        _ => Err(Errno::IllegalSeek.into()),
    }
}

/// Defines the calls behind `mmap`, `munmap`, `mremap`, `mprotect`, `madvise` and `msync`, in that order.
/// `overlap_mapping` belongs to `mmap`.
///
/// The program allocates the memory of a mapping, and the host copies the file into it.
fn define_mapping_calls(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_memory!(linker, |process, memory|
        to_errno map(fd: u32, ptr: GuestPtr, buf_len: u32, len: u64, offset: u64, writes: u32, is_shared: u32) => {
            // A mapping of 4 GiB or more does not fit into WebAssembly's memory, so it has a shorter buffer.
            let is_truncated = len > buf_len.into();
            let options = MapOptions { offset, is_truncated, writes: writes != 0, is_shared: is_shared != 0 };
            process.map(memory, fd, Buffer::new(ptr, buf_len), options)
        };
        to_errno overlap_mapping(ptr: GuestPtr, len: u32) => process.overlap_mapping(memory, Buffer::new(ptr, len));
        to_errno unmap(ptr: GuestPtr, len: u32) => process.unmap(memory, Buffer::new(ptr, len));
        to_errno move_mapping(old_ptr: GuestPtr, old_len: u32, ptr: GuestPtr, len: u32) =>
            process.move_mapping(memory, Buffer::new(old_ptr, old_len), Buffer::new(ptr, len));
        to_errno allow_writes(ptr: GuestPtr, len: u32) =>
            memory.read(ptr, len).map(|_| process.allow_writes(Buffer::new(ptr, len)));
        to_errno drop_pages(ptr: GuestPtr, len: u32) => process.drop_pages(memory, Buffer::new(ptr, len));
        to_sync_fd sync_mapped(ptr: GuestPtr, len: u32) => process.sync_mapped(memory, Buffer::new(ptr, len));
    );
    Ok(())
}

/// Defines the calls of inotify. Its descriptor, a *watcher*, is a pipe to which the file system writes events.
fn define_inotify_calls(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_memory!(linker, |process, memory|
        to_value_or_errno open_watcher() =>
            Ok(process.descriptors.add(Descriptor::Pipe(process.kernel.files.watches.open())));
        to_value_or_errno add_watch(fd: u32, inode_number: u64, mask: u32) =>
            add_watch(process, fd, inode_number, mask);
        to_errno remove_watch(fd: u32, watch_id: u32) =>
            watcher_pipe(process, fd).and_then(|watcher| process.kernel.files.watches.remove(&watcher, watch_id));
    );
    Ok(())
}

/// Implements `inotify_add_watch`, and returns the id of the watch.
fn add_watch(process: &mut Process, fd: u32, inode_number: u64, mask: u32) -> SyscallResult<u32> {
    let inode = find_inode(process, inode_number)?;
    let watcher = watcher_pipe(process, fd)?;
    // A quirk is a behaviour of an earlier release that its saved runs need.
    if !process.kernel.quirks.inotify_ignores_rights {
        process.kernel.files.check_access(inode, R_OK)?;
    }
    process.kernel.files.watches.add(&watcher, inode, mask)
}

fn watcher_pipe(process: &mut Process, fd: u32) -> SyscallResult<Arc<PipeEnd>> {
    match process.descriptors.get(fd)? {
        Descriptor::Pipe(end) => Ok(Arc::clone(end)),
        _ => Err(Errno::Invalid.into()),
    }
}

/// Defines the calls behind `sigaction`. In place of a handler, a program names a pipe that receives its signals.
fn define_signal_calls(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    const SIG_DFL: u32 = 0;
    const SIG_IGN: u32 = 1;

    // Names the pipe for the signals other than `SIGTERM`.
    linker.func_wrap(RAFTBOX, "on_signals", |mut caller: Caller<'_>, fd: u32| {
        caller.data_mut().signals.on_others = Disposition::Write(fd);
    })?;
    linker.func_wrap(RAFTBOX, "ignore_signal", |mut caller: Caller<'_>, signal: u32, ignores: u32| {
        let [low_byte, ..] = signal.to_le_bytes();
        caller.data_mut().signals.ignore(low_byte, ignores != 0);
    })?;
    linker.func_wrap(RAFTBOX, "on_sigterm", |mut caller: Caller<'_>, handler: u32| {
        caller.data_mut().signals.on_sigterm = match handler {
            SIG_DFL => Disposition::Default,
            SIG_IGN => Disposition::Ignore,
            fd => Disposition::Write(fd),
        };
    })?;
    Ok(())
}
