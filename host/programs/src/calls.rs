//! The functions of WASI preview 1, and those that raftbox adds for Go and Rust.
//!
//! | file | functions |
//! |---|---|
//! | `files` | descriptors: reading, writing, folders |
//! | `paths` | names: opening, creating, renaming |
//! | `system` | arguments, environment, time, random numbers |
//! | `linux` | what Linux has and WASI lacks |
//! | `points` | interruptions of goroutines, and of tasks in saved runs without threads |
//! | `threads` | the threads of Rust |
//! | `steady` | a clock and random numbers that a logger does not disturb |
//! | `waiting` | waiting for clocks, files and connections |
//! | `poller` | the same for Go, with many connections |
//! | `sockets` | TCP, UDP and Unix sockets |
//! | `children` | programs that a test starts |
//! | `course` | the watcher of a course's Raft |
//! | `rust` | the two functions of WASI 0.2 that Rust's standard library calls |

mod children;
mod course;
mod files;
mod linux;
mod paths;
mod points;
mod poller;
pub(crate) mod rust;
mod sockets;
pub(crate) mod steady;
mod system;
pub(crate) mod threads;
mod waiting;

use crate::Ending;
use crate::errno::{Answer, Errno, Stop};
use crate::files::Descriptor;
use crate::kernel::mappings::Part;
use crate::kernel::process::Process;
use crate::memory::Memory;
use crate::program::EndOfTurn;
use crate::schedule::threads::{NEVER, WaitFor};
pub(crate) use files::close;
pub(crate) use poller::Poller;
pub(crate) use sockets::is_ready;
use waiting::Wait;
use wasmtime::{Caller, Linker, WasmBacktrace};

/// The module name of WASI preview 1.
const WASI: &str = "wasi_snapshot_preview1";
/// The module name of the functions for Go. See [`crate::go`].
const RAFTBOX: &str = "raftbox";

/// Returns the memory and the process of a call.
fn parts<'a>(caller: &'a mut Caller<'_, Process>) -> (Memory<'a>, &'a mut Process) {
    match caller.data().memory {
        Some(memory) => {
            let (bytes, process) = memory.data_and_store_mut(caller);
            (Memory(bytes), process)
        }
        None => (Memory(&mut []), caller.data_mut()),
    }
}

/// Returns the error code of a call, or the trap that ends the program.
fn finish(answer: Answer, process: &mut Process) -> wasmtime::Result<u32> {
    process.threads.is_stale = true;
    let ending = match answer {
        _ if process.is_interrupted() => Ending::Interrupted,
        Ok(()) => return Ok(0),
        Err(Stop::Failed(errno)) if process.is_as_linux => return Ok(errno.of_linux()),
        Err(Stop::Failed(errno)) => return Ok(errno as u32),
        Err(Stop::Exit(code)) => Ending::Exit(code),
        Err(Stop::Ended(ending)) => ending,
    };
    process.ending = Some(ending);
    Err(wasmtime::Error::msg("the program has ended"))
}

/// Returns the number of a new descriptor, or the error as a negative number; or the trap that ends the program.
fn finish_opening(answer: Answer<u32>, process: &mut Process) -> wasmtime::Result<i32> {
    let (number, answer) = answer.map_or_else(|stop| (0, Err(stop)), |number| (number, Ok(())));
    let errno = finish(answer, process)?;
    let number = if errno == 0 { i32::try_from(number) } else { i32::try_from(errno).map(|errno| -errno) };
    Ok(number.unwrap_or(-1))
}

/// The number of reads of the clock between two checks of the work of the program.
const READS_PER_CHECK: u64 = 1_024;

/// Makes the clock fail if the program has almost used up its work. Go then prints the stacks of all goroutines.
fn watch(caller: &mut Caller<'_, Process>) -> wasmtime::Result<()> {
    if !caller.data().clock.reads.is_multiple_of(READS_PER_CHECK) || caller.data().is_ending {
        return Ok(());
    }
    let unused = caller.get_fuel()?;
    let process = caller.data_mut();
    let left = process.work.use_part(unused);
    if process.work.is_almost_used() {
        process.is_ending = true;
        process.say("endless loop: the program does not stop working, so its clock fails now");
    }
    caller.set_fuel(left)
}

/// Defines functions of WASI, each by the function of the same name.
macro_rules! define {
    ($linker:expr, $file:ident: $($name:ident($($arg:ident: $kind:ty),*);)*) => {$(
        $linker.func_wrap(WASI, stringify!($name), |mut caller: Caller<'_, Process>, $($arg: $kind),*| {
            let (mut memory, process) = parts(&mut caller);
            let answer = $file::$name(process, &mut memory, $($arg),*);
            process.refresh(&mut memory);
            finish(answer, process)
        })?;
    )*};
}

/// Defines functions of WASI that fail, and say so.
macro_rules! refuse {
    ($linker:expr, $($name:ident($($kind:ty),*);)*) => {$(
        $linker.func_wrap(WASI, stringify!($name), |mut caller: Caller<'_, Process>, $(_: $kind),*| {
            let test = running_test(&caller);
            let answer = caller.data_mut().refuse(stringify!($name), test.as_deref());
            finish(answer, caller.data_mut())
        })?;
    )*};
}

/// Defines all functions. In a cluster, a program that works for long gives other programs their turn.
pub(crate) fn define(linker: &mut Linker<Process>, in_cluster: bool) -> wasmtime::Result<()> {
    define!(linker, system:
        args_get(list: u32, room: u32);
        args_sizes_get(count: u32, size: u32);
        environ_get(list: u32, room: u32);
        environ_sizes_get(count: u32, size: u32);
        clock_res_get(clock: u32, out: u32);
        random_get(at: u32, len: u32);
        sched_yield();
    );
    define!(linker, files:
        fd_advise(fd: u32, at: u64, len: u64, advice: u32);
        fd_allocate(fd: u32, at: u64, len: u64);
        fd_close(fd: u32);
        fd_fdstat_get(fd: u32, out: u32);
        fd_fdstat_set_flags(fd: u32, flags: u32);
        fd_fdstat_set_rights(fd: u32, base: u64, inheriting: u64);
        fd_filestat_get(fd: u32, out: u32);
        fd_filestat_set_size(fd: u32, size: u64);
        fd_filestat_set_times(fd: u32, accessed: u64, modified: u64, flags: u32);
        fd_pread(fd: u32, buffers: u32, count: u32, at: u64, out: u32);
        fd_prestat_get(fd: u32, out: u32);
        fd_prestat_dir_name(fd: u32, room: u32, len: u32);
        fd_read(fd: u32, buffers: u32, count: u32, out: u32);
        fd_readdir(fd: u32, room: u32, len: u32, cookie: u64, out: u32);
        fd_renumber(from: u32, to: u32);
        fd_seek(fd: u32, by: i64, whence: u32, out: u32);
        fd_tell(fd: u32, out: u32);
    );
    define!(linker, paths:
        path_create_directory(fd: u32, at: u32, len: u32);
        path_filestat_get(fd: u32, lookup: u32, at: u32, len: u32, out: u32);
        path_filestat_set_times(fd: u32, lookup: u32, at: u32, len: u32, accessed: u64, modified: u64, flags: u32);
        path_link(fd: u32, lookup: u32, at: u32, len: u32, new_fd: u32, new_at: u32, new_len: u32);
        path_open(fd: u32, lookup: u32, at: u32, len: u32, how: u32, rights: u64, inheriting: u64, flags: u32, out: u32);
        path_readlink(fd: u32, at: u32, len: u32, room: u32, room_len: u32, out: u32);
        path_remove_directory(fd: u32, at: u32, len: u32);
        path_rename(fd: u32, at: u32, len: u32, new_fd: u32, new_at: u32, new_len: u32);
        path_symlink(target: u32, target_len: u32, fd: u32, at: u32, len: u32);
        path_unlink_file(fd: u32, at: u32, len: u32);
    );
    refuse!(linker,
        proc_raise(u32);
        sock_recv(u32, u32, u32, u32, u32, u32);
        sock_send(u32, u32, u32, u32, u32);
    );
    define!(linker, sockets:
        sock_accept(fd: u32, flags: u32, out: u32);
        sock_shutdown(fd: u32, how: u32);
    );
    define_special(linker)?;
    define_waiting(linker, in_cluster)?;
    linux::define(linker)?;
    points::define(linker)?;
    steady::define(linker)?;
    poller::define(linker)?;
    children::define(linker)?;
    course::define(linker)?;
    sockets::define_unix(linker)?;
    sockets::define_udp(linker)?;
    define_for_go(linker)
}

/// Waits until `is_over` says so, which it must at the time `until`. Other programs run meanwhile.
async fn wait_until(
    caller: &mut Caller<'_, Process>,
    until: u64,
    mut is_over: impl FnMut(&mut Process) -> bool,
) -> wasmtime::Result<Answer> {
    let (before, mut answer) = (caller.data().clock.now, Ok(()));
    while answer.is_ok() && !is_over(caller.data_mut()) {
        let process = caller.data_mut();
        answer = if process.machine.is_some() {
            end_turn(caller, until).await
        } else if process.family.is_crowded() {
            let (mut memory, process) = parts(caller);
            let written = process.write_back(&mut memory, Part::All);
            process.leave(until);
            EndOfTurn::default().await;
            let (mut memory, process) = parts(caller);
            let entered = process.enter();
            process.refresh(&mut memory);
            written.and(entered)
        } else {
            process.sleep(until)
        };
    }
    caller.data_mut().family.stir();
    if caller.data().clock.now > before {
        let work = caller.data_mut().work.renew();
        caller.set_fuel(work)?;
    }
    Ok(answer)
}

/// Waits for the first of several events.
async fn wait(
    caller: &mut Caller<'_, Process>,
    (wanted, events, count, out): (u32, u32, u32, u32),
) -> wasmtime::Result<Answer> {
    let (memory, process) = parts(caller);
    let (wait, mut happened) = match Wait::new(process, &memory, wanted, count) {
        Ok(wait) => (wait, Vec::new()),
        Err(stop) => return Ok(Err(stop)),
    };
    let mut is_over = |process: &mut Process| {
        happened = wait.happened(process);
        !happened.is_empty()
    };
    let mut answer = Ok(());
    if caller.data().threads.are_used() {
        while answer.is_ok() && !is_over(caller.data_mut()) {
            answer = threads::block(caller, wait.cause(), wait.until()).await?;
        }
    } else {
        answer = wait_until(caller, wait.until(), is_over).await?;
    }
    Ok(answer.and_then(|()| waiting::report(&mut parts(caller).0, events, out, &happened)))
}

/// Lets other programs run until a time, or the next input.
async fn end_turn(caller: &mut Caller<'_, Process>, until: u64) -> Answer {
    let (mut memory, process) = parts(caller);
    process.write_back_if_due(&mut memory)?;
    process.suspend(until)?;
    EndOfTurn::default().await;
    caller.data_mut().resume(until)
}

/// Waits for the answer of the disk with this number, if there is one to wait for.
async fn answered(caller: &mut Caller<'_, Process>, number: Answer<Option<u64>>) -> wasmtime::Result<Answer> {
    let Ok(Some(number)) = number else { return Ok(number.map(drop)) };
    loop {
        if let Some(answer) = caller.data_mut().machine.as_mut().and_then(|machine| machine.synced(number)) {
            return Ok(answer);
        }
        let waited = match caller.data().threads.are_used() {
            true => threads::block(caller, WaitFor::Disk(number), NEVER).await?,
            false => end_turn(caller, NEVER).await,
        };
        if waited.is_err() {
            return Ok(waited);
        }
    }
}

/// Defines the functions that look at the work of the program or end it.
fn define_special(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap_async(WASI, "poll_oneoff", |mut caller: Caller<'_, Process>, args: (u32, u32, u32, u32)| {
        Box::new(async move {
            let answer = wait(&mut caller, args).await?;
            finish(answer, caller.data_mut())
        })
    })?;
    linker.func_wrap(WASI, "proc_exit", |mut caller: Caller<'_, Process>, code: u32| {
        // As on Linux, only the last 8 bits of the code count.
        let code = if caller.data().is_released_0_1_1 { code } else { code & 0xff };
        finish(Err(Stop::Exit(code)), caller.data_mut()).map(drop)
    })?;
    Ok(())
}

/// Reads a clock.
fn read_clock(caller: &mut Caller<'_, Process>, clock: u32, out: u32) -> wasmtime::Result<u32> {
    watch(caller)?;
    let (mut memory, process) = parts(caller);
    finish(system::clock_time_get(process, &mut memory, clock, out), process)
}

/// Defines the functions that can wait for the disk of the machine, or for other programs.
fn define_waiting(linker: &mut Linker<Process>, in_cluster: bool) -> wasmtime::Result<()> {
    if in_cluster {
        linker.func_wrap_async(WASI, "clock_time_get", |mut caller: Caller<'_, Process>, args: (u32, u64, u32)| {
            Box::new(async move {
                let process = caller.data();
                if process.machine.as_ref().is_some_and(|machine| machine.is_over(&process.clock)) {
                    let now = process.clock.now;
                    if let Err(stop) = end_turn(&mut caller, now).await {
                        return finish(Err(stop), caller.data_mut());
                    }
                }
                read_clock(&mut caller, args.0, args.2)
            })
        })?;
    } else {
        linker.func_wrap(WASI, "clock_time_get", |mut caller: Caller<'_, Process>, clock: u32, _: u64, out: u32| {
            read_clock(&mut caller, clock, out)
        })?;
    }
    for name in ["fd_sync", "fd_datasync"] {
        linker.func_wrap_async(WASI, name, |mut caller: Caller<'_, Process>, (fd,): (u32,)| {
            Box::new(async move {
                let (mut memory, process) = parts(&mut caller);
                let number = files::sync(process, &mut memory, fd);
                let answer = answered(&mut caller, number).await?;
                finish(answer, caller.data_mut())
            })
        })?;
    }
    linker.func_wrap_async(WASI, "fd_write", |mut caller: Caller<'_, Process>, args: (u32, u32, u32, u32)| {
        Box::new(async move {
            let (fd, at, count, out) = args;
            let (mut memory, process) = parts(&mut caller);
            let written = files::fd_write(process, &mut memory, fd, at, count, out);
            let number = written.and_then(|()| files::sync_write(process, &mut memory, fd));
            let answer = answered(&mut caller, number).await?;
            finish(answer, caller.data_mut())
        })
    })?;
    linker.func_wrap_async(WASI, "fd_pwrite", |mut caller: Caller<'_, Process>, args: (u32, u32, u32, u64, u32)| {
        Box::new(async move {
            let (fd, buffers, count, at, out) = args;
            let (mut memory, process) = parts(&mut caller);
            let written = files::fd_pwrite(process, &mut memory, fd, buffers, count, at, out);
            let number = written.and_then(|()| files::sync_write(process, &mut memory, fd));
            let answer = answered(&mut caller, number).await?;
            finish(answer, caller.data_mut())
        })
    })?;
    Ok(())
}

/// Defines the functions for the changed copies of Go's files.
fn define_for_go(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "reorder", |mut caller: Caller<'_, Process>, ready: u32| {
        caller.data_mut().reorder(ready)
    })?;
    linker
        .func_wrap(RAFTBOX, "in_cluster", |caller: Caller<'_, Process>| u32::from(caller.data().machine.is_some()))?;
    linker.func_wrap(RAFTBOX, "listen", |mut caller: Caller<'_, Process>, port: u32| {
        let answer = sockets::listen(caller.data_mut(), 0, port);
        finish_opening(answer, caller.data_mut())
    })?;
    linker.func_wrap(RAFTBOX, "listen_at", |mut caller: Caller<'_, Process>, ip: u32, port: u32| {
        let answer = sockets::listen(caller.data_mut(), ip, port);
        finish_opening(answer, caller.data_mut())
    })?;
    linker.func_wrap(RAFTBOX, "dial", |mut caller: Caller<'_, Process>, ip: u32, port: u32| {
        let answer = sockets::dial(caller.data_mut(), (0, 0), (ip, port));
        finish_opening(answer, caller.data_mut())
    })?;
    linker.func_wrap(
        RAFTBOX,
        "dial_from",
        |mut caller: Caller<'_, Process>, own_ip: u32, own_port: u32, ip: u32, port: u32| {
            let answer = sockets::dial(caller.data_mut(), (own_ip, own_port), (ip, port));
            finish_opening(answer, caller.data_mut())
        },
    )?;
    linker.func_wrap(RAFTBOX, "connected", |mut caller: Caller<'_, Process>, fd: u32| {
        let answer = sockets::connected(caller.data_mut(), fd);
        finish(answer, caller.data_mut())
    })?;
    linker.func_wrap(RAFTBOX, "address", |mut caller: Caller<'_, Process>, fd: u32, is_remote: u32| {
        sockets::address(caller.data_mut(), fd, is_remote != 0).unwrap_or_default()
    })?;
    linker.func_wrap(RAFTBOX, "option", |mut caller: Caller<'_, Process>, fd: u32, option: u32, value: u64| {
        let answer = sockets::option(caller.data_mut(), fd, option, value);
        finish(answer, caller.data_mut())
    })?;
    linker.func_wrap(RAFTBOX, "sync", |mut caller: Caller<'_, Process>, fd: u32| {
        let (mut memory, process) = parts(&mut caller);
        let number = files::sync(process, &mut memory, fd);
        finish_sync(number, process)
    })?;
    linker.func_wrap(RAFTBOX, "synced", |mut caller: Caller<'_, Process>, fd: u32| {
        let answer = end_sync(caller.data_mut(), fd);
        finish(answer, caller.data_mut())
    })?;
    Ok(())
}

/// Returns a descriptor that is readable when the disk has answered a sync, or 0 if there is nothing to wait for.
fn finish_sync(number: Answer<Option<u64>>, process: &mut Process) -> wasmtime::Result<i32> {
    let fd = number.map(|number| number.map_or(0, |number| process.descriptors.add(Descriptor::Sync(number))));
    finish_opening(fd, process)
}

/// Returns the answer of the disk to a sync.
fn end_sync(process: &mut Process, fd: u32) -> Answer {
    let Descriptor::Sync(number) = *process.descriptors.get(fd)? else { return Err(Errno::BadDescriptor.into()) };
    let answer = process.machine.as_mut().and_then(|machine| machine.synced(number));
    answer.unwrap_or_else(|| Err(Errno::Again.into()))
}

/// Returns the name of the Go test that makes the current call, if the stack shows it.
fn running_test(caller: &Caller<'_, Process>) -> Option<String> {
    let stack = WasmBacktrace::force_capture(caller);
    let names = stack.frames().iter().filter_map(wasmtime::FrameInfo::func_name);
    let mut tests = names.filter_map(|name| name.split('.').find(|part| part.starts_with("Test") && part.len() > 4));
    tests.next().map(str::to_owned)
}
