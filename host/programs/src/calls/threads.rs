//! The functions by which the [threads](crate::schedule::threads) of a Rust program start, wait and reach their points.

use super::{RAFTBOX, WASI, finish, parts, wait_until};
use crate::Ending;
use crate::errno::{Answer, Stop};
use crate::kernel::fibers;
use crate::kernel::process::Process;
use crate::rewrite::places::AFTER;
use crate::schedule::interrupt::{Decision, Point, RETURN};
use crate::schedule::threads::{NEVER, WaitFor};
use wasmtime::{Caller, Linker, Result, WasmBacktrace};

type Call<'a> = Caller<'a, Process>;

/// The nanoseconds that a slice of time takes, if a thread has not waited during it. So a loop that polls a value ends.
const SLICE: u64 = 1_000_000;
/// After this many slices in a row, only every [`RARE`]th point of a thread counts.
const BUSY: u32 = 25;
const RARE: u32 = 64;
/// The number of the monotonic clock.
const MONOTONIC: u32 = 1;

/// Chooses the next thread. If all wait, time passes, or other programs run.
async fn choose(caller: &mut Call<'_>) -> Result<Answer> {
    caller.data_mut().wake_threads();
    while caller.data().threads.stuck.is_none() && !caller.data_mut().threads.choose() {
        let is_over = |process: &mut Process| {
            process.wake_threads();
            process.threads.is_stale = true;
            process.threads.others().0
        };
        match wait_until(caller, caller.data().threads.alarm(), is_over).await? {
            Err(Stop::Ended(ending @ (Ending::Deadlock | Ending::Timeout))) => {
                caller.data_mut().threads.give_up(ending);
            }
            Err(stop) => return Ok(Err(stop)),
            Ok(()) => {}
        }
    }
    Ok(Ok(()))
}

/// Adds the running thread to the report on stuck threads. Returns the end of the program after the last one.
fn describe(caller: &mut Call<'_>) -> Answer {
    let stack = WasmBacktrace::force_capture(&*caller);
    let (memory, process) = parts(caller);
    if let Some(next) = process.threads.describe(&stack, &memory) {
        process.threads.running = next;
        return Ok(());
    }
    let Some((text, ending)) = process.threads.report() else { return Ok(()) };
    process.say(&text);
    process.is_explained = true;
    Err(Stop::Ended(ending))
}

/// Lets other threads run. The running one has put itself into a queue.
async fn give_way(caller: &mut Call<'_>) -> Result<Answer> {
    let own = caller.data().threads.running;
    let mut answer = choose(caller).await?;
    while answer.is_ok() {
        if caller.data().threads.running != own {
            fibers::switch(caller).await?;
        }
        if caller.data().threads.stuck.is_none() {
            break;
        }
        answer = describe(caller);
    }
    Ok(answer)
}

/// Lets the running thread wait.
pub(super) async fn block(caller: &mut Call<'_>, cause: WaitFor, until: u64) -> Result<Answer> {
    let (memory, process) = parts(caller);
    let may_close_cycle = matches!(cause, WaitFor::Futex(_)) && until == NEVER;
    process.threads.own().slices = 0;
    process.threads.park(cause, until);
    if may_close_cycle {
        process.threads.look_for_cycle(&memory);
    }
    give_way(caller).await
}

/// Lets the running thread stand still for a time, or until all others wait.
async fn pause(caller: &mut Call<'_>, time: u64) -> Result<u32> {
    let process = caller.data_mut();
    if time == 0 {
        process.threads.hold();
    } else {
        process.threads.park(WaitFor::Time, process.clock.now.saturating_add(time));
    }
    let answer = give_way(caller).await?;
    finish(answer, caller.data_mut())
}

/// Returns whether the running thread is interrupted at a call site. `object` is the first atomic value that the call uses.
fn point(caller: &mut Call<'_>, object: u32, site: u32) -> Option<bool> {
    let process = caller.data_mut();
    if !process.interrupter.is_active() {
        return None;
    }
    let (task, own) = (process.threads.running, process.threads.own());
    own.points = own.points.wrapping_add(1);
    if own.slices > BUSY && !own.points.is_multiple_of(RARE) {
        return None;
    }
    process.wake_threads();
    let places = process.threads.places.clone()?;
    let is_after = site & AFTER != 0;
    let (site, (others_are_ready, are_held)) = (places.site(site & !AFTER)?, process.threads.others());
    // A program whose own code runs on one thread has nobody to be late for.
    let (first, has_two) = process.threads.users.get_or_insert((task, false));
    *has_two |= *first != task;
    let now = has_two.then_some(process.clock.now);
    let action = if is_after { RETURN } else { places.text(site.action) }.as_bytes();
    let (key, is_contended) = (site.key ^ u64::from(is_after), others_are_ready || are_held);
    let point =
        Point { task: task.into(), site: key, object: object.into(), action, others_are_ready, is_contended, now };
    let mut place = String::new();
    if process.interrupter.tells() {
        let name = process.threads.own().name.clone();
        process.interrupter.name(task.into(), name);
        let own = (!site.is_own).then(|| places.own_call(&WasmBacktrace::force_capture(&*caller))).flatten();
        place = places.line(own.unwrap_or(site));
    }
    Some(caller.data_mut().interrupter.decide(point, place) == Decision::Interrupt)
}

fn define_waiting(linker: &mut Linker<Process>) -> Result<()> {
    linker.func_wrap_async(RAFTBOX, "futex_wait", |mut caller: Call<'_>, (address, time): (u32, i64)| {
        Box::new(async move {
            let until = u64::try_from(time).map_or(NEVER, |time| caller.data().clock.alarm(MONOTONIC, time, false));
            let answer = block(&mut caller, WaitFor::Futex(address), until).await?;
            finish(answer, caller.data_mut())?;
            Ok(u32::from(caller.data_mut().threads.own().is_timed_out))
        })
    })?;
    linker.func_wrap_async(RAFTBOX, "interrupted", |mut caller: Call<'_>, (): ()| {
        Box::new(async move {
            let (task, delay) = (caller.data().threads.running, caller.data().interrupter.delay);
            pause(&mut caller, delay).await?;
            caller.data_mut().interrupter.resumed(task.into());
            Ok(())
        })
    })?;
    linker.func_wrap_async(RAFTBOX, "slice", |mut caller: Call<'_>, (): ()| {
        Box::new(async move {
            let own = caller.data_mut().threads.own();
            own.slices = own.slices.saturating_add(1);
            if own.slices > 1 { pause(&mut caller, SLICE).await.map(drop) } else { Ok(()) }
        })
    })?;
    linker.func_wrap_async(WASI, "sched_yield", |mut caller: Call<'_>, (): ()| {
        Box::new(async move {
            caller.data_mut().yield_now();
            pause(&mut caller, 0).await
        })
    })?;
    linker.func_wrap_async(RAFTBOX, "leave", |mut caller: Call<'_>, (): ()| {
        Box::new(async move {
            caller.data_mut().threads.leave();
            let mut answer = choose(&mut caller).await?;
            if answer.is_ok() && caller.data().threads.stuck.is_some() {
                answer = describe(&mut caller);
            }
            finish(answer, caller.data_mut()).map(drop)
        })
    })?;
    Ok(())
}

/// Defines the functions. Some take the place of those for a program without threads.
pub(crate) fn define(linker: &mut Linker<Process>) -> Result<()> {
    linker.allow_shadowing(true);
    define_waiting(linker)?;
    linker
        .func_wrap("wasi", "thread-spawn", |mut caller: Call<'_>, argument: u32| caller.data_mut().spawn(argument))?;
    linker.func_wrap(RAFTBOX, "next_stack", |mut caller: Call<'_>, size: u32| {
        caller.data_mut().threads.next_stack = size;
    })?;
    linker
        .func_wrap(RAFTBOX, "locks_at", |mut caller: Call<'_>, at: u32| caller.data_mut().threads.own().locks = at)?;
    linker.func_wrap(RAFTBOX, "name_thread", |mut caller: Call<'_>, at: u32, len: u32| {
        let (memory, process) = parts(&mut caller);
        process.threads.own().name = memory.text(at, len).unwrap_or_default().into();
    })?;
    linker.func_wrap(RAFTBOX, "futex_wake", |mut caller: Call<'_>, address: u32, most: u32| {
        caller.data_mut().notify(address, most)
    })?;
    linker.func_wrap(RAFTBOX, "thread_point", |mut caller: Call<'_>, object: u32, site: u32| {
        u32::from(point(&mut caller, object, site) == Some(true))
    })?;
    linker.func_wrap(RAFTBOX, "overflow", |mut caller: Call<'_>| {
        let (stack, threads) = (WasmBacktrace::force_capture(&caller), &caller.data().threads);
        let lines = threads.places.iter().flat_map(|places| places.lines(&stack));
        let text = lines.fold(threads.full_name(threads.running) + " has overflowed its stack", |text, line| {
            text + "\n    " + &line
        });
        finish(Err(Stop::Ended(Ending::Trap(text))), caller.data_mut()).map(drop)
    })?;
    Ok(())
}
