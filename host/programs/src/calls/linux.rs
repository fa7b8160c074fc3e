//! Calls that Linux has and WASI lacks, for Go and Rust: rights of files, signals, locks, mappings and watches.

use super::abi::{
    Caller, RAFTBOX, memory_and_process, running_test, to_errno, to_sync_fd, to_value_or_errno, with_memory,
    with_process,
};
use crate::errno::{Errno, SyscallResult};
use crate::files::pipes::PipeEnd;
use crate::files::{Descriptor, InodeId, Lock, Owner, SOCKET, event};
use crate::memory::{Buffer, GuestPtr, Memory};
use crate::process::{Disposition, MapOptions, Process};
use std::sync::Arc;
use wasmtime::Linker;

/// The bits that `chmod` can set.
const MODE: u32 = 0o7777;

/// Returns the inode with a number, as programs see it.
fn find_inode(process: &Process, inode: u64) -> SyscallResult<InodeId> {
    let inode = usize::try_from(inode).ok().and_then(|inode| inode.checked_sub(1));
    Ok(inode.filter(|inode| process.kernel.files.has(*inode)).ok_or(Errno::NoEntry)?)
}

fn bits(mode: u32) -> u16 {
    u16::try_from(mode & MODE).expect("the mask has 12 bits")
}

fn set_mode(process: &mut Process, inode: u64, mode: u32) -> SyscallResult {
    let inode = find_inode(process, inode)?;
    process.kernel.files.report(inode, event::ATTRIB);
    let now = process.kernel.date();
    process.kernel.files.set_attributes(inode, None, now);
    let kind = process.kernel.files.inode(inode).mode & SOCKET;
    process.kernel.set_mode(inode, None, kind | bits(mode))
}

fn add_watch(process: &mut Process, fd: u32, inode: u64, mask: u32) -> SyscallResult<u32> {
    const READ: u16 = 4;
    let (inode, end) = (find_inode(process, inode)?, watcher(process, fd)?);
    if !process.kernel.quirks.inotify_ignores_rights {
        process.kernel.files.check_access(inode, READ)?;
    }
    process.kernel.files.watches.add(&end, inode, mask)
}

/// Returns `O_RDONLY`, `O_WRONLY` or `O_RDWR`.
fn access(process: &mut Process, fd: u32) -> SyscallResult<u32> {
    match process.descriptors.get(fd)? {
        Descriptor::Open(open) => Ok(u32::from(open.can_write) << u32::from(open.can_read)),
        _ => Err(Errno::IllegalSeek.into()),
    }
}

/// Sets the lock that the `struct flock` at `flock_ptr` describes. With `only_asks` (`F_GETLK`), writes the conflicting lock there instead.
fn lock(
    process: &mut Process,
    memory: &mut Memory<'_>,
    fd: u32,
    owner: u32,
    only_asks: bool,
    flock_ptr: GuestPtr,
) -> SyscallResult {
    const READ: u8 = 0;
    const WRITE: u8 = 1;
    const NONE: u8 = 2;
    let gives_up = !process.kernel.quirks.failed_flock_keeps_lock;
    let (open, fields) = (process.descriptors.open(fd)?, memory.slice_mut(flock_ptr, 28)?);
    let number =
        |offset: usize| u64::try_from(i64::from_le_bytes(fields[offset..offset + 8].try_into().unwrap_or_default()));
    let (Ok(start), Ok(len), kind @ READ..=NONE) = (number(8), number(16), fields[0]) else {
        return Err(Errno::Invalid.into());
    };
    let owner =
        [Owner::Whole(open.opening), Owner::Process(process.pid), Owner::Opening(open.opening)][owner.min(2) as usize];
    let is_whole = matches!(owner, Owner::Whole(_));
    let bytes = start..if len == 0 { u64::MAX } else { start + len };
    let (wanted, locks) =
        (Lock { inode: open.inode, owner, bytes, is_exclusive: kind == WRITE }, &mut process.kernel.files.locks);
    let is_allowed = if kind == WRITE { open.can_write } else { open.can_read };
    match (locks.conflict(&wanted), kind) {
        (None, _) if only_asks => fields[0] = NONE,
        (Some(Lock { owner, bytes, is_exclusive, .. }), _) if only_asks => {
            let len = if bytes.end == u64::MAX { 0 } else { bytes.end - bytes.start };
            fields[0] = u8::from(*is_exclusive);
            fields[8..24].copy_from_slice(&[bytes.start, len].map(u64::to_le_bytes).concat());
            fields[24..].copy_from_slice(&if let Owner::Process(pid) = owner { *pid } else { u32::MAX }.to_le_bytes());
        }
        (_, NONE) => locks.clear(&wanted),
        _ if !is_whole && !is_allowed => return Err(Errno::BadDescriptor.into()),
        (Some(_), _) => {
            // `flock` removes the old lock first. Otherwise two readers that upgrade would wait for each other.
            if gives_up && is_whole {
                locks.clear(&wanted);
            }
            return Err(Errno::Again.into());
        }
        (None, _) => locks.set(wanted),
    }
    Ok(())
}

fn watcher(process: &mut Process, fd: u32) -> SyscallResult<Arc<PipeEnd>> {
    match process.descriptors.get(fd)? {
        Descriptor::Pipe(end) => Ok(Arc::clone(end)),
        _ => Err(Errno::Invalid.into()),
    }
}

/// Defines the functions that raftbox's table of Linux system calls for Go is built on.
fn define_for_table(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    /// The bytes of the disk of a test, all of which are free.
    const DISK: u64 = 64 << 30;
    with_memory!(linker, |process, memory|
        to_errno as_linux() => {
            process.runtime.has_linux_errors = true;
            let (now, has_more) = (process.kernel.date(), !process.kernel.quirks.fewer_system_files);
            process.kernel.files.provide_system(process.pid, &process.arguments.args, has_more, now)
        };
        to_value_or_errno access(fd: u32) => access(process, fd);
        to_errno lock(fd: u32, owner: u32, only_asks: u32, flock_ptr: GuestPtr) =>
            lock(process, memory, fd, owner, only_asks != 0, flock_ptr);
        to_errno map(fd: u32, ptr: GuestPtr, buf_len: u32, len: u64, offset: u64, writes: u32, is_shared: u32) => {
            let options = MapOptions { offset, is_cut: len > buf_len.into(), writes: writes != 0, is_shared: is_shared != 0 };
            process.map(memory, fd, Buffer::new(ptr, buf_len), options)
        };
        to_errno unmap(ptr: GuestPtr, len: u32) => process.unmap(memory, Buffer::new(ptr, len));
        to_errno move_mapping(old_ptr: GuestPtr, old_len: u32, ptr: GuestPtr, len: u32) =>
            process.move_mapping(memory, Buffer::new(old_ptr, old_len), Buffer::new(ptr, len));
        to_errno allow_writes(ptr: GuestPtr, len: u32) =>
            memory.read(ptr, len).map(|_| process.allow_writes(Buffer::new(ptr, len)));
        to_errno drop_pages(ptr: GuestPtr, len: u32) => process.drop_pages(memory, Buffer::new(ptr, len));
        to_sync_fd sync_mapped(ptr: GuestPtr, len: u32) => process.sync_mapped(memory, Buffer::new(ptr, len));
        to_value_or_errno open_watcher() =>
            Ok(process.descriptors.add(Descriptor::Pipe(process.kernel.files.watches.open())));
        to_value_or_errno add_watch(fd: u32, number: u64, mask: u32) => add_watch(process, fd, number, mask);
        to_errno remove_watch(fd: u32, number: u32) =>
            watcher(process, fd).and_then(|end| process.kernel.files.watches.remove(&end, number));
    );
    linker.func_wrap(RAFTBOX, "room", |mut caller: Caller<'_>, is_free: u32| {
        caller.data_mut().kernel.disk_space().map_or(DISK, |room| room[usize::from(is_free != 0)])
    })?;
    linker.func_wrap(
        RAFTBOX,
        "unknown_call",
        |mut caller: Caller<'_>, name_ptr: u32, name_len: u32, number: u32| {
            let test = running_test(&caller);
            let (memory, process) = memory_and_process(&mut caller);
            let name = memory.read_str(GuestPtr::new(name_ptr), name_len).ok().filter(|name| !name.is_empty());
            drop(
                process
                    .kernel
                    .console
                    .refuse(&name.map_or_else(|| format!("system call {number}"), str::to_owned), test.as_deref()),
            );
        },
    )?;
    Ok(())
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    define_for_table(linker)?;
    linker.func_wrap(RAFTBOX, "mode", |caller: Caller<'_>, inode: u64| {
        let process = caller.data();
        find_inode(process, inode).map_or(0o600, |inode| u32::from(process.kernel.files.inode(inode).mode))
    })?;
    with_process!(linker, |process| to_errno set_mode(inode: u64, mode: u32) => set_mode(process, inode, mode););
    linker.func_wrap(RAFTBOX, "create_mode", |mut caller: Caller<'_>, mode: u32| {
        caller.data_mut().runtime.create_mode = Some(bits(mode));
    })?;
    linker.func_wrap(RAFTBOX, "on_signals", |mut caller: Caller<'_>, fd: u32| {
        caller.data_mut().signals.on_others = Disposition::Write(fd);
    })?;
    linker.func_wrap(RAFTBOX, "ignore_signal", |mut caller: Caller<'_>, signal: u32, ignores: u32| {
        caller.data_mut().signals.ignore(signal.to_le_bytes()[0], ignores != 0);
    })?;
    linker.func_wrap(RAFTBOX, "on_sigterm", |mut caller: Caller<'_>, how: u32| {
        caller.data_mut().signals.on_sigterm = match how {
            0 => Disposition::Default,
            1 => Disposition::Ignore,
            fd => Disposition::Write(fd),
        };
    })?;
    Ok(())
}
