//! Lets the scheduler preempt a thread of a Rust program before its calls on files and sockets.
//!
//! A [point](crate::schedule::interrupt) is a place at which the scheduler can interrupt a thread. raftbox rewrites a
//! program so that it has points at its atomic instructions. But threads also race through files, without any atomic
//! value. So in a program with threads, the system calls here replace the usual ones, and begin with a point.

use super::abi::{Argument, Caller, Raw, WASI, memory_and_process, to_errno};
use super::{files, paths, read_write, sockets, threads};
use crate::errno::SyscallError;
use crate::files::Descriptor;
use crate::memory::GuestPtr;
use crate::process::Process;
use crate::schedule::interrupt::{Decision, Point};
use wasmtime::{Linker, Result, WasmBacktrace};
use xxhash_rust::xxh3::xxh3_64;

/// The bytes of a segment of TCP. A longer write can arrive in parts.
const SEGMENT_BYTES: usize = 1_460;
/// Each point names the lock that it uses, by its address. These points share one that no real lock can have.
const IO_OBJECT: u64 = 1;

/// Decides whether the running thread is interrupted before a call. `action` names the call, such as `write`.
fn should_interrupt(caller: &mut Caller<'_>, action: &'static str) -> bool {
    let process = caller.data_mut();
    let Some(call_sites) = process.threads.call_sites.clone() else { return false };
    if !process.kernel.interrupter.reach_io_call(process.threads.is_contended()) {
        return false;
    }

    // The decision depends on which other threads could run.
    process.wake_threads();
    let task = process.threads.running().into();
    let point = Point {
        task,
        site: xxh3_64(action.as_bytes()) >> 32,
        object: IO_OBJECT,
        action: action.as_bytes(),
        others_are_ready: process.threads.has_ready(),
        is_contended: process.threads.is_contended(),
        // With `None`, the thread cannot be delayed. A delay is useless until a second thread has reached a point.
        now: process.threads.reach_point().then_some(process.kernel.clock.now),
    };

    // A replay can record a *story*, which lists the points for the user, with their source lines.
    let mut location = None;
    if process.kernel.interrupter.records_story() {
        let name = process.threads.current_mut().name.clone();
        process.kernel.interrupter.set_task_name(task, name);
        location = call_sites.own_call(&WasmBacktrace::force_capture(&*caller)).map(|site| call_sites.line(site));
    }
    caller.data_mut().kernel.interrupter.decide(point, location.unwrap_or_default()) == Decision::Interrupt
}

/// Lets the scheduler interrupt the running thread before a call.
pub(super) async fn allow_preemption(caller: &mut Caller<'_>, action: &'static str) -> Result<()> {
    if should_interrupt(caller, action) { threads::interrupt(caller).await } else { Ok(()) }
}

/// The state of a write after its point.
pub(super) enum WriteState {
    /// The caller must still do the write.
    NotStarted,
    /// The write is done, with this number of bytes.
    Sent(usize),
    Failed(SyscallError),
}

/// Lets the scheduler interrupt a write.
///
/// A long write to a stream socket then sends one segment before the interruption, and the rest after it.
pub(super) async fn preempt_write(
    caller: &mut Caller<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
) -> Result<WriteState> {
    let Process { descriptors, threads, .. } = caller.data_mut();
    let socket = match descriptors.get(fd) {
        _ if !threads.are_used() => return Ok(WriteState::NotStarted),
        // A print is no point, so that added logging does not change the schedule of a seed.
        Err(_) | Ok(Descriptor::Output) => return Ok(WriteState::NotStarted),
        Ok(Descriptor::Socket(socket)) => Some(*socket),
        Ok(_) => None,
    };
    if !should_interrupt(caller, "write") {
        return Ok(WriteState::NotStarted);
    }

    let (memory, process) = memory_and_process(caller);
    let bytes = read_write::gather(&memory, iovs_ptr, iovs_len).ok().filter(|bytes| bytes.len() > SEGMENT_BYTES);
    let stream = socket.filter(|socket| process.kernel.network().0.is_stream(*socket));
    let (Some(socket), Some(bytes)) = (stream, bytes) else {
        return threads::interrupt(caller).await.map(|()| WriteState::NotStarted);
    };

    let first_write = sockets::write(process, socket, &bytes[..SEGMENT_BYTES]);
    process.threads.needs_poll = true;
    threads::interrupt(caller).await?;
    // As on Linux, an error after some bytes is left to the next call.
    Ok(match first_write {
        Ok(sent) => WriteState::Sent(sent + sockets::write(caller.data_mut(), socket, &bytes[sent..]).unwrap_or(0)),
        Err(error) => WriteState::Failed(error),
    })
}

/// Defines functions of WASI, each with a point before it.
macro_rules! define {
    ($linker:expr, $($action:literal $file:ident::$name:ident($($arg:ident: $kind:ty),*);)*) => {$(
        $linker.func_wrap_async(WASI, stringify!($name), |mut caller: Caller<'_>, ($($arg,)*): ($(Raw<$kind>,)*)| {
            $(let $arg: $kind = Argument::from_raw($arg);)*
            Box::new(async move {
                allow_preemption(&mut caller, $action).await?;
                let (mut memory, process) = memory_and_process(&mut caller);
                let result = $file::$name(process, &mut memory, $($arg),*);
                // A mapping is a copy in the program's memory, so it does not see a truncation by itself.
                process.refresh_mmaps(&mut memory);
                super::census::note_new_descriptor(&mut caller);
                to_errno(result, caller.data_mut())
            })
        })?;
    )*};
}

/// Defines the functions. They take the place of those for a program without threads.
pub(super) fn define(linker: &mut Linker<Process>) -> Result<()> {
    define!(linker,
        "read" read_write::fd_read(fd: u32, iovs_ptr: GuestPtr, iovs_len: u32, nread_ptr: GuestPtr);
        "read" read_write::fd_pread(fd: u32, iovs_ptr: GuestPtr, iovs_len: u32, offset: u64, nread_ptr: GuestPtr);
        "truncate" files::fd_filestat_set_size(fd: u32, size: u64);
        "open" paths::path_open(
            fd: u32, lookup_flags: u32, path_ptr: GuestPtr, path_len: u32, oflags: u32, rights: u64, inheriting: u64,
            fdflags: u32, fd_ptr: GuestPtr
        );
        "stat" paths::path_filestat_get(
            fd: u32, lookup_flags: u32, path_ptr: GuestPtr, path_len: u32, stat_ptr: GuestPtr
        );
        "mkdir" paths::path_create_directory(fd: u32, path_ptr: GuestPtr, path_len: u32);
        "rmdir" paths::path_remove_directory(fd: u32, path_ptr: GuestPtr, path_len: u32);
        "rename" paths::path_rename(
            fd: u32, path_ptr: GuestPtr, path_len: u32, new_fd: u32, new_path_ptr: GuestPtr, new_path_len: u32
        );
        "unlink" paths::path_unlink_file(fd: u32, path_ptr: GuestPtr, path_len: u32);
    );
    Ok(())
}
