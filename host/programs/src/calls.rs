//! Defines the system calls that a program can import: WASI preview 1, and those that raftbox adds for Go and Rust.
//!
//! `program` calls [`define()`] when it links a module. Most calls are plain functions of the process, its memory and
//! the arguments. A call that can wait is `async`: wasmtime suspends the program's stack until the call continues.
//!
//! A call has two kinds of errors. An errno goes to the program. A `wasmtime::Error` is a trap, which ends the program.
//!
//! | file | functions |
//! |---|---|
//! | `files` | descriptors: status, size, offset, syncs, listings of folders |
//! | `read_write` | reading and writing |
//! | `paths` | names: opening, creating, renaming |
//! | `system` | arguments, environment, time, random numbers |
//! | `linux` | what Linux has and WASI lacks |
//! | `locks` | `flock`, and the locks of `fcntl` |
//! | `streams` | Linux's calls on descriptors: copies, pipes, blocking |
//! | `points` | the points where a goroutine can be interrupted |
//! | `threads`, `io_points` | the threads of Rust, and their interruptions at files and sockets |
//! | `steady` | a clock and random numbers that a logger does not disturb |
//! | `loops` | pauses for goroutines that never wait |
//! | `waiting` | waiting for clocks, files and connections |
//! | `poller` | the same for Go, with many connections |
//! | `sockets`, `socket_calls` | TCP, UDP and Unix sockets: in single steps, and as the system calls of Linux |
//! | `names` | faults of the lookups of host names |
//! | `children` | programs that a test starts |
//! | `monitor` | reports to a monitor |
//! | `taps` | the facts of Raft nodes |
//! | `census` | counts the memory, tasks and descriptors of a server |
//! | `probes` | the calls that a debugger inserts |
//! | `rust` | the two functions of WASI 0.2 that Rust's standard library calls |
//!
//! All of them use `abi` for their arguments and results, and `yielding` to wait.

pub(crate) mod abi;
mod census;
mod children;
mod files;
mod io_points;
mod linux;
mod locks;
pub(crate) mod loops;
pub(crate) mod monitor;
mod names;
mod paths;
mod points;
mod poller;
mod probes;
mod read_write;
pub(crate) mod rust;
mod socket_calls;
mod sockets;
pub(crate) mod steady;
mod streams;
mod system;
mod taps;
mod threads;
mod waiting;
mod yielding;

pub(crate) use census::offers_census;

use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::Descriptor;
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::process::Process;
use abi::{
    Caller, RAFTBOX, WASI, memory_and_process, record_stack, running_test, to_errno, to_sync_fd, with_memory,
    with_process,
};
use io_points::WriteState;
use raftbox_observe::host_line::ENDLESS_LOOP;
use raftbox_sim::stacks::CallKind;
use waiting::wait_for_sync;
use wasmtime::Linker;
use yielding::end_turn;

/// The number of reads of the clock between two checks for an endless loop.
const READS_PER_CHECK: u64 = 1_024;

/// Defines functions of WASI that never wait, each by the function of the same name in the module `$file`.
macro_rules! define {
    ($linker:expr, $file:ident: $($name:ident($($arg:ident: $kind:ty),*);)*) => {$(
        $linker.func_wrap(WASI, stringify!($name), |mut caller: Caller<'_>, $($arg: abi::Raw<$kind>),*| {
            $(let $arg: $kind = abi::Argument::from_raw($arg);)*
            let (mut memory, process) = memory_and_process(&mut caller);
            let result = $file::$name(process, &mut memory, $($arg),*);
            // A mapping is a copy in the program's memory, so it does not see a change of its file by itself.
            process.refresh_mmaps(&mut memory);
            census::note_new_descriptor(&mut caller);
            to_errno(result, caller.data_mut())
        })?;
    )*};
}

/// Defines functions of WASI that fail with `ENOSYS`. The first call of each prints a warning.
macro_rules! refuse {
    ($linker:expr, $($name:ident($($kind:ty),*);)*) => {$(
        $linker.func_wrap(WASI, stringify!($name), |mut caller: Caller<'_>, $(_: $kind),*| {
            let test = running_test(&caller);
            let result = caller.data_mut().kernel.refuse_call(stringify!($name), test.as_deref());
            to_errno(result, caller.data_mut())
        })?;
    )*};
}

/// Defines all system calls of a program without threads.
pub(crate) fn define(linker: &mut Linker<Process>, in_cluster: bool) -> wasmtime::Result<()> {
    // The calls of WASI.
    define_immediate_calls(linker)?;
    define_poll_and_exit(linker)?;
    define_clock(linker, in_cluster)?;
    define_disk_calls(linker)?;

    // The calls that raftbox adds.
    linux::define(linker)?;
    streams::define(linker)?;
    points::define(linker)?;
    steady::define(linker)?;
    loops::define(linker)?;
    poller::define(linker)?;
    census::define(linker)?;
    children::define(linker)?;
    monitor::define(linker)?;
    taps::define(linker)?;
    probes::define(linker)?;
    sockets::define(linker)?;
    socket_calls::define(linker)?;
    names::define(linker)?;
    define_for_go(linker)
}

/// Defines the functions of a program with threads. Some of them replace those of [`define()`].
pub(crate) fn define_for_threads(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    threads::define(linker)?;
    io_points::define(linker)
}

/// Defines the functions of WASI that return at once.
fn define_immediate_calls(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    define!(linker, system:
        args_get(argv_ptr: GuestPtr, argv_buf_ptr: GuestPtr);
        args_sizes_get(count_ptr: GuestPtr, buf_size_ptr: GuestPtr);
        environ_get(environ_ptr: GuestPtr, environ_buf_ptr: GuestPtr);
        environ_sizes_get(count_ptr: GuestPtr, buf_size_ptr: GuestPtr);
        clock_res_get(clock: u32, resolution_ptr: GuestPtr);
        random_get(buf_ptr: GuestPtr, buf_len: u32);
        sched_yield();
    );

    define!(linker, files:
        fd_advise(fd: u32, offset: u64, len: u64, advice: u32);
        fd_allocate(fd: u32, offset: u64, len: u64);
        fd_close(fd: u32);
        fd_fdstat_get(fd: u32, stat_ptr: GuestPtr);
        fd_fdstat_set_flags(fd: u32, flags: u32);
        fd_fdstat_set_rights(fd: u32, base: u64, inheriting: u64);
        fd_filestat_get(fd: u32, stat_ptr: GuestPtr);
        fd_filestat_set_size(fd: u32, size: u64);
        fd_filestat_set_times(fd: u32, accessed: Nanos, modified: Nanos, flags: u32);
        fd_prestat_get(fd: u32, prestat_ptr: GuestPtr);
        fd_prestat_dir_name(fd: u32, path_ptr: GuestPtr, path_len: u32);
        fd_readdir(fd: u32, buf_ptr: GuestPtr, buf_len: u32, cookie: u64, bufused_ptr: GuestPtr);
        fd_renumber(from: u32, to: u32);
        fd_seek(fd: u32, delta: i64, whence: u32, offset_ptr: GuestPtr);
        fd_tell(fd: u32, offset_ptr: GuestPtr);
    );
    define!(linker, read_write:
        fd_pread(fd: u32, iovs_ptr: GuestPtr, iovs_len: u32, offset: u64, nread_ptr: GuestPtr);
        fd_read(fd: u32, iovs_ptr: GuestPtr, iovs_len: u32, nread_ptr: GuestPtr);
    );

    define!(linker, paths:
        path_create_directory(fd: u32, path_ptr: GuestPtr, path_len: u32);
        path_filestat_get(fd: u32, lookup_flags: u32, path_ptr: GuestPtr, path_len: u32, stat_ptr: GuestPtr);
        path_filestat_set_times(
            fd: u32, lookup_flags: u32, path_ptr: GuestPtr, path_len: u32, accessed: Nanos, modified: Nanos, flags: u32
        );
        path_link(
            fd: u32, lookup_flags: u32, path_ptr: GuestPtr, path_len: u32, new_fd: u32, new_path_ptr: GuestPtr,
            new_path_len: u32
        );
        path_open(
            fd: u32, lookup_flags: u32, path_ptr: GuestPtr, path_len: u32, oflags: u32, rights: u64, inheriting: u64,
            fdflags: u32, fd_ptr: GuestPtr
        );
        path_readlink(
            fd: u32, path_ptr: GuestPtr, path_len: u32, buf_ptr: GuestPtr, buf_len: u32, bufused_ptr: GuestPtr
        );
        path_remove_directory(fd: u32, path_ptr: GuestPtr, path_len: u32);
        path_rename(fd: u32, path_ptr: GuestPtr, path_len: u32, new_fd: u32, new_path_ptr: GuestPtr, new_path_len: u32);
        path_symlink(target_ptr: GuestPtr, target_len: u32, fd: u32, path_ptr: GuestPtr, path_len: u32);
        path_unlink_file(fd: u32, path_ptr: GuestPtr, path_len: u32);
    );

    refuse!(linker,
        proc_raise(u32);
        sock_recv(u32, u32, u32, u32, u32, u32);
        sock_send(u32, u32, u32, u32, u32);
    );
    define!(linker, sockets:
        sock_accept(fd: u32, flags: u32, fd_ptr: GuestPtr);
        sock_shutdown(fd: u32, how: u32);
    );
    Ok(())
}

/// Defines `poll_oneoff` and `proc_exit`. They need the caller itself, for its fuel or its stack.
fn define_poll_and_exit(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap_async(WASI, "poll_oneoff", |mut caller: Caller<'_>, args: (u32, u32, u32, u32)| {
        Box::new(async move {
            let (subscriptions_ptr, events_ptr, count, nevents_ptr) = args;
            let result = waiting::poll_oneoff(
                &mut caller,
                GuestPtr::new(subscriptions_ptr),
                GuestPtr::new(events_ptr),
                count,
                GuestPtr::new(nevents_ptr),
            )
            .await?;
            to_errno(result, caller.data_mut())
        })
    })?;

    linker.func_wrap(WASI, "proc_exit", |mut caller: Caller<'_>, code: u32| {
        record_stack(&mut caller, CallKind::Exit);
        // As on Linux, only the last 8 bits of the code count.
        let code = if caller.data().kernel.quirks.unmasked_exit_codes { code } else { code & 0xff };
        to_errno(Err(SyscallError::Exit(code)), caller.data_mut()).map(drop)
    })?;
    Ok(())
}

/// Defines `clock_time_get`. Only in a cluster can that call wait.
fn define_clock(linker: &mut Linker<Process>, in_cluster: bool) -> wasmtime::Result<()> {
    if in_cluster {
        linker.func_wrap_async(WASI, "clock_time_get", |mut caller: Caller<'_>, args: (u32, u64, u32)| {
            let (clock, _precision, time_ptr) = args;
            Box::new(async move { read_clock_in_cluster(&mut caller, clock, GuestPtr::new(time_ptr)).await })
        })?;
    } else {
        linker.func_wrap(WASI, "clock_time_get", |mut caller: Caller<'_>, clock: u32, _: u64, time_ptr: u32| {
            read_clock(&mut caller, clock, GuestPtr::new(time_ptr))
        })?;
    }
    Ok(())
}

/// Reads a clock. A program that has worked for long without a wait first lets the other machines run.
async fn read_clock_in_cluster(caller: &mut Caller<'_>, clock: u32, time_ptr: GuestPtr) -> wasmtime::Result<u32> {
    let kernel = &caller.data().kernel;
    if kernel.machine.as_ref().is_some_and(|machine| machine.is_turn_over(&kernel.clock)) {
        let now = kernel.clock.now;
        if let Err(error) = end_turn(caller, now).await {
            return to_errno(Err(error), caller.data_mut());
        }
    }
    read_clock(caller, clock, time_ptr)
}

/// Implements WASI's `clock_time_get`, and returns its errno.
fn read_clock(caller: &mut Caller<'_>, clock: u32, time_ptr: GuestPtr) -> wasmtime::Result<u32> {
    check_for_endless_loop(caller)?;
    let (mut memory, process) = memory_and_process(caller);
    to_errno(system::clock_time_get(process, &mut memory, clock, time_ptr), process)
}

/// Makes the clock fail if the program has run almost all instructions that it may run without a wait.
///
/// Go then prints the stacks of all goroutines, which show the loop. wasmtime counts the instructions as *fuel*.
fn check_for_endless_loop(caller: &mut Caller<'_>) -> wasmtime::Result<()> {
    let is_check_due = caller.data().kernel.clock.reads.is_multiple_of(READS_PER_CHECK);
    if !is_check_due || caller.data().work.is_exhausted() {
        return Ok(());
    }

    let unused_fuel = caller.get_fuel()?;
    let process = caller.data_mut();
    let new_fuel = process.work.refuel(unused_fuel);
    if process.work.is_exhausted() {
        process.kernel.console.say(&format!("{ENDLESS_LOOP}, so its clock fails now"));
    }
    caller.set_fuel(new_fuel)
}

/// Defines the functions of WASI that can wait for the disk.
fn define_disk_calls(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    for name in ["fd_sync", "fd_datasync"] {
        linker.func_wrap_async(WASI, name, |mut caller: Caller<'_>, (fd,): (u32,)| {
            Box::new(async move {
                let (mut memory, process) = memory_and_process(&mut caller);
                let pending_sync = files::start_sync(process, &mut memory, fd);
                let result = wait_for_sync(&mut caller, pending_sync).await?;
                to_errno(result, caller.data_mut())
            })
        })?;
    }

    linker.func_wrap_async(WASI, "fd_write", |mut caller: Caller<'_>, args: (u32, u32, u32, u32)| {
        Box::new(async move {
            let (fd, iovs_ptr, iovs_len, nwritten_ptr) = args;
            fd_write(&mut caller, fd, GuestPtr::new(iovs_ptr), iovs_len, GuestPtr::new(nwritten_ptr)).await
        })
    })?;
    linker.func_wrap_async(WASI, "fd_pwrite", |mut caller: Caller<'_>, args: (u32, u32, u32, u64, u32)| {
        Box::new(async move {
            let (fd, iovs_ptr, iovs_len, offset, nwritten_ptr) = args;
            fd_pwrite(&mut caller, fd, GuestPtr::new(iovs_ptr), iovs_len, offset, GuestPtr::new(nwritten_ptr)).await
        })
    })?;
    Ok(())
}

/// Implements WASI's `fd_write`, which is `writev(2)`, and returns its errno.
///
/// The call can suspend twice: where the scheduler preempts the thread, and while a write to an `O_SYNC` file waits for
/// the disk.
async fn fd_write(
    caller: &mut Caller<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    nwritten_ptr: GuestPtr,
) -> wasmtime::Result<u32> {
    // A preemption splits a long write to a stream socket in two. In that case, the bytes are already sent when the
    // thread resumes.
    let write_state = io_points::preempt_write(caller, fd, iovs_ptr, iovs_len).await?;
    let (mut memory, process) = memory_and_process(caller);
    let write_result = match write_state {
        WriteState::NotStarted => read_write::fd_write(process, &mut memory, fd, iovs_ptr, iovs_len, nwritten_ptr),
        WriteState::Sent(byte_count) => memory.write_len(nwritten_ptr, byte_count),
        WriteState::Failed(error) => Err(error),
    };
    process.refresh_mmaps(&mut memory);

    // With `O_SYNC`, the call returns only when its bytes are durable.
    let pending_sync =
        write_result.and_then(|()| files::start_sync_if_o_sync(process, &mut memory, fd, None, nwritten_ptr));
    let result = wait_for_sync(caller, pending_sync).await?;
    to_errno(result, caller.data_mut())
}

/// Implements WASI's `fd_pwrite`, which is `pwritev(2)`. It suspends like [`fd_write`], but is never split.
async fn fd_pwrite(
    caller: &mut Caller<'_>,
    fd: u32,
    iovs_ptr: GuestPtr,
    iovs_len: u32,
    offset: u64,
    nwritten_ptr: GuestPtr,
) -> wasmtime::Result<u32> {
    io_points::allow_preemption(caller, "write").await?;
    let (mut memory, process) = memory_and_process(caller);
    let write_result = read_write::fd_pwrite(process, &mut memory, fd, iovs_ptr, iovs_len, offset, nwritten_ptr);
    process.refresh_mmaps(&mut memory);

    let pending_sync =
        write_result.and_then(|()| files::start_sync_if_o_sync(process, &mut memory, fd, Some(offset), nwritten_ptr));
    let result = wait_for_sync(caller, pending_sync).await?;
    to_errno(result, caller.data_mut())
}

/// Defines the functions that only raftbox's patched copies of Go's runtime and library call.
fn define_for_go(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    // The run's random seed chooses the position of a goroutine in Go's run queue.
    linker
        .func_wrap(RAFTBOX, "reorder", |mut caller: Caller<'_>, ready: u32| caller.data_mut().choices.reorder(ready))?;
    linker.func_wrap(RAFTBOX, "in_cluster", |caller: Caller<'_>| u32::from(caller.data().kernel.machine.is_some()))?;

    // A wait in `fd_sync` would stop all goroutines. So `sync` returns a descriptor that one goroutine waits for, and
    // `synced` then fetches the result.
    with_memory!(linker, |process, memory| to_sync_fd sync(fd: u32) => files::start_sync(process, memory, fd););
    with_process!(linker, |process| to_errno synced(fd: u32) => take_sync_result(process, fd););
    Ok(())
}

/// Takes the result of the sync behind a descriptor. Fails with `EAGAIN` until the disk has answered.
fn take_sync_result(process: &mut Process, fd: u32) -> SyscallResult {
    let Descriptor::Sync(sync_id) = *process.descriptors.get(fd)? else { return Err(Errno::BadDescriptor.into()) };
    process.kernel.take_sync_result(sync_id).unwrap_or_else(|| Err(Errno::Again.into()))
}
