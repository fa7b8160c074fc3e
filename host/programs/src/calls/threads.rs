//! The functions by which the [threads](crate::schedule::threads) of a Rust program start, wait and reach their points.

use super::abi::{Caller, RAFTBOX, WASI, memory_and_process, record_stack, to_errno};
use super::loops;
use super::yielding::wait_until;
use crate::clock::{MONOTONIC, NEVER};
use crate::compat::v0_1_4;
use crate::ending::Ending;
use crate::errno::{SyscallError, SyscallResult};
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::process::Process;
use crate::process::fibers;
use crate::rewrite::call_sites::AFTER;
use crate::schedule::interrupt::{Decision, Point, RETURN};
use crate::schedule::loops::{Pause, Round, place};
use crate::schedule::threads::WaitFor;
use raftbox_scenario::schedule::Variation;
use raftbox_sim::stacks::CallKind;
use wasmtime::{Linker, Result, WasmBacktrace};

/// The time that a thread pauses after a *slice* of time without a wait. A slice is a fixed number of atomic operations and
/// polls. So time passes while a loop polls a value.
const SLICE: Nanos = Nanos::from_micros(200);

/// Chooses the next thread. If all wait, time passes, or other programs run.
async fn choose(caller: &mut Caller<'_>) -> Result<SyscallResult> {
    caller.data_mut().wake_threads();
    while !caller.data().threads.are_stuck() && !caller.data_mut().threads.choose() {
        let is_over = |process: &mut Process| {
            process.wake_threads();
            process.threads.is_stale = true;
            process.threads.has_ready()
        };
        match wait_until(caller, caller.data().threads.alarm(), is_over).await? {
            Err(SyscallError::Ended(ending @ (Ending::Deadlock | Ending::Timeout))) => {
                caller.data_mut().threads.give_up(ending);
            }
            Err(error) => return Ok(Err(error)),
            Ok(()) => {}
        }
    }
    Ok(Ok(()))
}

/// Adds the running thread to the report on stuck threads. Returns the end of the program after the last one.
fn describe(caller: &mut Caller<'_>) -> SyscallResult {
    let stack = WasmBacktrace::force_capture(&*caller);
    let (memory, process) = memory_and_process(caller);
    let Some((text, ending)) = process.threads.describe(&stack, &memory) else { return Ok(()) };
    process.kernel.console.explain(&text);
    Err(SyscallError::Ended(ending))
}

/// Lets other threads run. The running one has put itself into a queue.
async fn give_way(caller: &mut Caller<'_>) -> Result<SyscallResult> {
    let own = caller.data().threads.running();
    let mut result = choose(caller).await?;
    while result.is_ok() {
        if caller.data().threads.running() != own {
            fibers::switch(caller, own).await?;
        }
        if !caller.data().threads.are_stuck() {
            break;
        }
        result = describe(caller);
    }
    Ok(result)
}

/// Lets the running thread wait.
pub(super) async fn block(caller: &mut Caller<'_>, event: WaitFor, until: Nanos) -> Result<SyscallResult> {
    let stack = caller.data().witness.as_ref().map(|_| WasmBacktrace::force_capture(&*caller));
    let (memory, process) = memory_and_process(caller);
    process.threads.current_mut().last_wait = stack.map(|stack| (process.kernel.clock.now, stack));
    let may_close_cycle = matches!(event, WaitFor::Futex(_)) && until == NEVER;
    process.threads.block(event, until);
    if may_close_cycle {
        process.threads.look_for_cycle(&memory);
    }
    give_way(caller).await
}

/// Lets the running thread stand still for a time, or until all others wait.
async fn pause(caller: &mut Caller<'_>, time: Nanos) -> Result<u32> {
    let process = caller.data_mut();
    if time == Nanos::ZERO {
        process.threads.hold();
    } else {
        process.threads.pause(process.kernel.clock.now.saturating_add(time));
    }
    let result = give_way(caller).await?;
    to_errno(result, caller.data_mut())
}

/// Ends a [round](crate::schedule::loops) of the running thread: a slice of time or a futex wait. Pauses the thread if it owes time.
async fn end_round(caller: &mut Caller<'_>, is_slice: bool) -> Result<()> {
    let process = caller.data_mut();
    let (alarm, guesses_waiting_loops) = (process.threads.own_alarm(), process.kernel.schedule().guesses_waiting_loops);
    let slice = if guesses_waiting_loops { Nanos::new(v0_1_4::SLICE_PAUSE) } else { SLICE };
    let mut time = if is_slice { slice } else { Nanos::ZERO };
    if process.threads.count_round()
        && !process.kernel.quirks.no_thread_loop_pauses
        && (!guesses_waiting_loops || alarm != NEVER || process.kernel.machine.is_some())
    {
        let until_event = alarm.saturating_sub(process.kernel.clock.now);
        let Pause { nanos, wants_place } = loops::pause(caller, Round { is_slice, until_event, reads_clock: false })?;
        if wants_place {
            let (stack, process) = (WasmBacktrace::force_capture(&*caller), caller.data_mut());
            let lines = process.threads.call_sites.iter().flat_map(|call_sites| call_sites.lines(&stack));
            let warned = process.kernel.warn_of_loop(place(&Vec::from_iter(lines)));
            to_errno(warned, process)?;
        }
        caller.data_mut().threads.current_mut().is_looping |= nanos > Nanos::ZERO;
        time = time.max(nanos);
    }
    if time > Nanos::ZERO {
        caller.data_mut().loops.start_anew();
        pause(caller, time).await?;
        caller.data_mut().threads.end_pause();
        loops::resume(caller)?;
    }
    Ok(())
}

/// Interrupts the running thread, as its last point has decided.
pub(super) async fn interrupt(caller: &mut Caller<'_>) -> Result<()> {
    let (task, delay) = (caller.data().threads.running(), caller.data().kernel.interrupter.delay);
    pause(caller, delay).await?;
    caller.data_mut().kernel.interrupter.resumed(task.into());
    Ok(())
}

/// Returns whether the running thread is interrupted at a call site. `object` is the first atomic value that the call uses.
fn point(caller: &mut Caller<'_>, object: u32, site: u32) -> Option<bool> {
    let process = caller.data_mut();
    let interrupter = &process.kernel.interrupter;
    if !interrupter.is_active() || interrupter.is_muted || !process.threads.current_mut().pass_point() {
        return None;
    }
    process.wake_threads();
    let call_sites = process.threads.call_sites.clone()?;
    let is_after = site & AFTER != 0;
    let (site, task) = (call_sites.site(site & !AFTER)?, process.threads.running());
    let (others_are_ready, is_contended) = (process.threads.has_ready(), process.threads.is_contended());
    // `now` lets the interrupter delay this thread while time passes. A delay is useless until a second thread has reached a point.
    let now = process.threads.reach_point().then_some(process.kernel.clock.now);
    let action = if is_after { RETURN } else { call_sites.text(site.action) }.as_bytes();
    let key = site.key ^ u64::from(is_after);
    let point =
        Point { task: task.into(), site: key, object: object.into(), action, others_are_ready, is_contended, now };
    let mut place = String::new();
    if process.kernel.interrupter.records_story() {
        let name = process.threads.current_mut().name.clone();
        process.kernel.interrupter.name(task.into(), name);
        let own = (!site.is_own).then(|| call_sites.own_call(&WasmBacktrace::force_capture(&*caller))).flatten();
        place = call_sites.line(own.unwrap_or(site));
    }
    Some(caller.data_mut().kernel.interrupter.decide(point, place) == Decision::Interrupt)
}

fn define_waiting(linker: &mut Linker<Process>) -> Result<()> {
    linker.func_wrap_async(RAFTBOX, "futex_wait", |mut caller: Caller<'_>, (futex_ptr, time): (u32, i64)| {
        Box::new(async move {
            let until = u64::try_from(time)
                .map_or(NEVER, |time| caller.data().kernel.clock.alarm(MONOTONIC, Nanos::new(time), false));
            let result = block(&mut caller, WaitFor::Futex(GuestPtr::new(futex_ptr)), until).await?;
            to_errno(result, caller.data_mut())?;
            let is_timed_out = caller.data_mut().threads.current_mut().is_timed_out;
            end_round(&mut caller, false).await.map(|()| u32::from(is_timed_out))
        })
    })?;
    linker.func_wrap_async(RAFTBOX, "interrupted", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move { interrupt(&mut caller).await })
    })?;
    linker.func_wrap_async(RAFTBOX, "slice", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move {
            if caller.data_mut().threads.current_mut().end_slice() {
                end_round(&mut caller, true).await
            } else {
                Ok(())
            }
        })
    })?;
    linker.func_wrap_async(WASI, "sched_yield", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move {
            caller.data_mut().kernel.yield_now();
            pause(&mut caller, Nanos::ZERO).await
        })
    })?;
    linker.func_wrap_async(RAFTBOX, "leave", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move {
            caller.data_mut().threads.leave();
            let mut result = choose(&mut caller).await?;
            if result.is_ok() && caller.data().threads.are_stuck() {
                result = describe(&mut caller);
            }
            to_errno(result, caller.data_mut()).map(drop)
        })
    })?;
    Ok(())
}

/// Defines the functions. Some take the place of those for a program without threads.
pub(super) fn define(linker: &mut Linker<Process>) -> Result<()> {
    linker.allow_shadowing(true);
    define_waiting(linker)?;
    linker.func_wrap("wasi", "thread-spawn", |mut caller: Caller<'_>, argument: u32| {
        let Process { threads, choices, .. } = caller.data_mut();
        threads.spawn(argument, choices)
    })?;
    linker.func_wrap(RAFTBOX, "next_stack", |mut caller: Caller<'_>, size: u32| {
        caller.data_mut().threads.next_stack = size;
    })?;
    linker.func_wrap(RAFTBOX, "locks_at", |mut caller: Caller<'_>, locks_ptr: u32| {
        caller.data_mut().threads.current_mut().locks = GuestPtr::new(locks_ptr);
    })?;
    linker.func_wrap(RAFTBOX, "name_thread", |mut caller: Caller<'_>, name_ptr: u32, name_len: u32| {
        let (memory, process) = memory_and_process(&mut caller);
        process.threads.current_mut().name =
            memory.read_str(GuestPtr::new(name_ptr), name_len).unwrap_or_default().into();
    })?;
    linker.func_wrap(RAFTBOX, "futex_wake", |mut caller: Caller<'_>, futex_ptr: u32, most: u32| {
        let Process { threads, choices, .. } = caller.data_mut();
        threads.notify(GuestPtr::new(futex_ptr), most, choices)
    })?;
    linker.func_wrap(RAFTBOX, "thread_point", |mut caller: Caller<'_>, object: u32, site: u32| {
        record_stack(&mut caller, CallKind::Library);
        u32::from(point(&mut caller, object, site) == Some(true))
    })?;
    linker.func_wrap(RAFTBOX, "is_unusual", |mut caller: Caller<'_>, number: u32| {
        let kind = Variation::ALL.get(number as usize);
        u32::from(kind.is_some_and(|kind| caller.data_mut().kernel.unusual.happens(*kind)))
    })?;
    linker.func_wrap(RAFTBOX, "overflow", |mut caller: Caller<'_>| {
        let (stack, threads) = (WasmBacktrace::force_capture(&caller), &caller.data().threads);
        let lines = threads.call_sites.iter().flat_map(|call_sites| call_sites.lines(&stack));
        let text = lines.fold(threads.full_name(threads.running()) + " has overflowed its stack", |text, line| {
            text + "\n    " + &line
        });
        to_errno(Err(SyscallError::Ended(Ending::Trap(text))), caller.data_mut()).map(drop)
    })?;
    Ok(())
}
