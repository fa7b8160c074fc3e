//! The calls by which the threads of a Rust program start, wait, switch and end.
//!
//! One thread runs at a time. [`Threads`](crate::schedule::threads::Threads) has the queues, and this file does the
//! switches. A thread enters a queue, chooses its successor, and suspends inside its call. It does so for three
//! reasons:
//!
//! - It blocks on a futex, a descriptor, the disk or a time.
//! - The seed interrupts it at a *point*: a call in its source that uses a lock or another atomic value.
//! - raftbox pauses its busy loop, because virtual time would not pass otherwise. A loop is counted in *rounds*. A
//!   round is a futex wait or a *slice*, which is a fixed number of atomic operations and polls.
//!
//! After a deadlock or a timeout, a report lists the stuck threads. Only a running thread can see its stack, so each
//! one is resumed once more to add itself.
//!
//! A replay can record a *story*, which lists the points for the user. A *guide* is a record of the preemptions in one
//! build of a program, by which the debugger makes an unoptimised build switch threads at the same places. It counts
//! *steps*: the atomic instructions and the polls of a thread.
//!
//! In a `Result<SyscallResult>`, the outer error is one of wasmtime. `to_errno` turns an ending in the inner one into a
//! trap, which stops the program.

use super::abi::{Caller, RAFTBOX, WASI, memory_and_process, record_stack, to_errno, wants_stacks};
use super::loops;
use super::yielding::wait_until;
use crate::clock::{MONOTONIC, NEVER};
use crate::compat::v0_1_4;
use crate::ending::Ending;
use crate::errno::{SyscallError, SyscallResult};
use crate::guide::{PointVisit, Preemption, ProcessGuide, STEP_SITE};
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::process::Process;
use crate::process::fibers;
use crate::rewrite::call_sites::AFTER;
use crate::schedule::interrupt::{Decision, Point, RETURN};
use crate::schedule::loops::{Pause, Round, format_location};
use crate::schedule::threads::WaitFor;
use raftbox_scenario::schedule::Variation;
use raftbox_sim::stacks::CallKind;
use wasmtime::{Linker, Result, WasmBacktrace};

/// The shortest pause after a slice without a wait. So time passes while a loop polls a value.
const SLICE_PAUSE: Nanos = Nanos::from_micros(200);

#[derive(Clone, Copy, PartialEq, Eq)]
enum RoundKind {
    Slice,
    FutexWait,
}

/// Chooses the next thread, or finds that the threads are stuck. While all wait, time passes, or other programs run.
async fn schedule_next_thread(caller: &mut Caller<'_>) -> Result<SyscallResult> {
    caller.data_mut().wake_threads();
    while !caller.data().threads.are_stuck() && !caller.data_mut().threads.choose_next() {
        let next_alarm = caller.data().threads.next_alarm();
        match wait_until(caller, next_alarm, poll_for_ready_thread).await? {
            Err(SyscallError::Ended(ending @ (Ending::Deadlock | Ending::Timeout))) => {
                caller.data_mut().threads.begin_stuck_report(ending);
            }
            Err(error) => return Ok(Err(error)),
            Ok(()) => {}
        }
    }
    Ok(Ok(()))
}

/// Wakes the threads whose wait is over. Returns whether any thread is ready.
fn poll_for_ready_thread(process: &mut Process) -> bool {
    process.wake_threads();
    // Input can arrive before the next check, so that one must poll the descriptors again.
    process.threads.needs_poll = true;
    process.threads.has_ready()
}

/// Adds the running thread to the report on stuck threads, and chooses the next one that the report lacks.
///
/// After the last thread, this prints the report and returns the ending of the program.
fn report_stuck_thread(caller: &mut Caller<'_>) -> SyscallResult {
    let stack = WasmBacktrace::force_capture(&*caller);
    let (memory, process) = memory_and_process(caller);
    let Some((text, ending)) = process.threads.add_to_stuck_report(&stack, &memory) else { return Ok(()) };
    process.kernel.console.explain(&text);
    Err(SyscallError::Ended(ending))
}

/// Lets other threads run, and returns when the calling thread is chosen again. It must be in a queue already.
async fn run_other_threads(caller: &mut Caller<'_>) -> Result<SyscallResult> {
    let this_thread = caller.data().threads.running();
    let mut result = schedule_next_thread(caller).await?;
    while result.is_ok() {
        if caller.data().threads.running() != this_thread {
            fibers::switch(caller, this_thread).await?;
        }
        if !caller.data().threads.are_stuck() {
            break;
        }
        // This thread runs only for the report, and must not return to the program.
        result = report_stuck_thread(caller);
    }
    Ok(result)
}

/// Blocks the running thread until an event, or at most until a time.
pub(super) async fn block(caller: &mut Caller<'_>, event: WaitFor, until: Nanos) -> Result<SyscallResult> {
    // A replay that explains a failure has a `witness`, and needs to know where each thread waits.
    let stack = caller.data().witness.as_ref().map(|_| WasmBacktrace::force_capture(&*caller));
    let (memory, process) = memory_and_process(caller);
    process.threads.current_mut().last_wait = stack.map(|stack| (process.kernel.clock.now, stack));

    // Only a wait for a futex without a timeout can complete a deadlock of locks.
    let may_close_cycle = matches!(event, WaitFor::Futex(_)) && until == NEVER;
    process.threads.block(event, until);
    if may_close_cycle {
        process.threads.look_for_cycle(&memory);
    }
    run_other_threads(caller).await
}

/// Suspends the running thread for a duration. With zero, it only lets the ready threads go first. Returns an errno.
async fn pause(caller: &mut Caller<'_>, duration: Nanos) -> Result<u32> {
    let process = caller.data_mut();
    if duration == Nanos::ZERO {
        process.threads.preempt();
    } else {
        process.threads.pause(process.kernel.clock.now.saturating_add(duration));
    }
    let result = run_other_threads(caller).await?;
    to_errno(result, caller.data_mut())
}

/// Ends a round of the running thread, and pauses the thread for the time that its work
/// [costs](crate::schedule::loops).
async fn end_round(caller: &mut Caller<'_>, kind: RoundKind) -> Result<()> {
    let process = caller.data_mut();
    let alarm = process.threads.next_program_alarm();
    let has_old_rules = process.kernel.schedule().guesses_waiting_loops;
    let mut duration = match kind {
        RoundKind::Slice if has_old_rules => Nanos::new(v0_1_4::SLICE_PAUSE),
        RoundKind::Slice => SLICE_PAUSE,
        RoundKind::FutexWait => Nanos::ZERO,
    };

    // The pause of a long loop also grows with the instructions that it has run. By the rules of release 0.1.4, that
    // holds only if the loop can be waiting for something: a timer, or a message in a cluster.
    let is_long_loop = process.threads.count_round();
    let may_be_waiting = alarm != NEVER || process.kernel.machine.is_some();
    if is_long_loop && !process.kernel.quirks.no_thread_loop_pauses && (!has_old_rules || may_be_waiting) {
        let until_event = alarm.saturating_sub(process.kernel.clock.now);
        let round = Round { is_slice: kind == RoundKind::Slice, until_event, reads_clock: false };
        let Pause { nanos, wants_location } = loops::pause_after_round(caller, round)?;
        if wants_location {
            warn_of_loop(caller)?;
        }
        caller.data_mut().threads.current_mut().is_looping |= nanos > Nanos::ZERO;
        duration = duration.max(nanos);
    }

    if duration > Nanos::ZERO {
        caller.data_mut().loops.start_anew();
        pause(caller, duration).await?;
        caller.data_mut().threads.end_pause();
        loops::resume(caller)?;
    }
    Ok(())
}

/// Reports the source lines of the running thread's loop to the user.
fn warn_of_loop(caller: &mut Caller<'_>) -> Result<()> {
    let location = format_location(&stack_lines(caller));
    let result = caller.data_mut().kernel.warn_of_loop(location);
    to_errno(result, caller.data_mut()).map(drop)
}

/// Returns the source lines on the stack of the running thread, the innermost first.
fn stack_lines(caller: &Caller<'_>) -> Vec<String> {
    let stack = WasmBacktrace::force_capture(caller);
    let call_sites = caller.data().threads.call_sites.as_ref();
    call_sites.map(|call_sites| call_sites.lines(&stack)).unwrap_or_default()
}

/// Carries out the interruption that was decided at the running thread's last point.
pub(super) async fn interrupt(caller: &mut Caller<'_>) -> Result<()> {
    let task = caller.data().threads.running();
    let delay = caller.data().kernel.interrupter.delay;
    pause(caller, delay).await?;
    caller.data_mut().kernel.interrupter.note_resumed(task.into());
    Ok(())
}

/// Decides whether the running thread is interrupted at a point of its own code.
///
/// `object` is the address of the first atomic value that the call uses. `site_number` identifies the call site. It has
/// the bit [`AFTER`] if the point is the first one after that call has returned.
fn reach_own_point(caller: &mut Caller<'_>, object: u32, site_number: u32) -> bool {
    let process = caller.data();
    let interrupter = &process.kernel.interrupter;
    if !interrupter.is_active() || interrupter.is_muted {
        return false;
    }

    let Some(call_sites) = process.threads.call_sites.clone() else { return false };
    let Some(site) = call_sites.site(site_number & !AFTER) else { return false };
    let is_after = site_number & AFTER != 0;
    let action = if is_after { RETURN } else { call_sites.text(site.action) };
    let visit = PointVisit { object, site: site.id ^ u64::from(is_after), file: site.file as u64 };
    record_preemption(process, Preemption::Point(visit));

    // For a point in a library, a story shows the user's line that led there.
    should_interrupt(caller, visit, action, |caller| {
        let user_site =
            if site.is_own { Some(site) } else { call_sites.own_call(&WasmBacktrace::force_capture(caller)) };
        call_sites.line(user_site.unwrap_or(site))
    })
}

/// Decides whether the running thread is interrupted at a point. `action` and `locate` describe it for a story.
fn should_interrupt(
    caller: &mut Caller<'_>,
    visit: PointVisit,
    action: &str,
    locate: impl FnOnce(&Caller<'_>) -> String,
) -> bool {
    let process = caller.data_mut();
    if !process.threads.current_mut().pass_point() {
        return false;
    }

    // The decision depends on which other threads could run.
    process.wake_threads();

    // A delay, during which time passes, is useless until a second thread has reached a point.
    let may_be_delayed = process.threads.reach_point();
    let point = Point {
        task: process.threads.running().into(),
        site: visit.site,
        object: visit.object.into(),
        action: action.as_bytes(),
        others_are_ready: process.threads.has_ready(),
        is_contended: process.threads.is_contended(),
        now: may_be_delayed.then_some(process.kernel.clock.now),
    };
    process.kernel.interrupter.sites.locate(visit.site, visit.file);

    // A story lists the points for the user.
    let mut location = String::new();
    if process.kernel.interrupter.records_story() {
        let name = process.threads.current_mut().name.clone();
        process.kernel.interrupter.set_task_name(point.task, name);
        location = locate(caller);
    }
    caller.data_mut().kernel.interrupter.decide(point, location) == Decision::Interrupt
}

/// Ends a slice of the running thread.
async fn end_slice(caller: &mut Caller<'_>) -> Result<()> {
    record_preemption(caller.data(), Preemption::SliceEnd);
    let was_busy = caller.data_mut().threads.current_mut().end_slice();
    if was_busy {
        end_round(caller, RoundKind::Slice).await?;
    }
    Ok(())
}

fn record_preemption(process: &Process, preemption: Preemption) {
    if let Some(guide) = &process.guide {
        guide.record(process.threads.running(), preemption);
    }
}

/// Repeats the preemptions that the [guide](crate::guide) has at the running thread's latest step.
async fn follow_guide(caller: &mut Caller<'_>) -> Result<()> {
    let thread = caller.data().threads.running();
    while let Some(preemption) = caller.data().guide.as_ref().and_then(|guide| guide.take_due_preemption(thread)) {
        match preemption {
            Preemption::Point(visit) if should_interrupt(caller, visit, "", |_| String::new()) => {
                interrupt(caller).await?;
            }
            Preemption::Point(_) => {}
            Preemption::SliceEnd => end_slice(caller).await?,
        }
    }
    Ok(())
}

/// Waits for a futex, for ever if the timeout is negative. Returns 1 after a timeout, and 0 otherwise.
async fn futex_wait(caller: &mut Caller<'_>, futex_ptr: GuestPtr, timeout_nanos: i64) -> Result<u32> {
    let until = match u64::try_from(timeout_nanos) {
        Ok(nanos) => caller.data().kernel.clock.alarm(MONOTONIC, Nanos::new(nanos), false),
        Err(_) => NEVER,
    };
    let result = block(caller, WaitFor::Futex(futex_ptr), until).await?;
    to_errno(result, caller.data_mut())?;

    // Read the flag first, because a pause at the end of the round overwrites it.
    let is_timed_out = caller.data_mut().threads.current_mut().is_timed_out;
    end_round(caller, RoundKind::FutexWait).await?;
    Ok(u32::from(is_timed_out))
}

/// Wakes some of the threads that wait for a futex, and returns their number.
fn futex_wake(mut caller: Caller<'_>, futex_address: u32, max_count: u32) -> u32 {
    let futex_ptr = GuestPtr::new(futex_address);
    let waiters = wants_stacks(&caller).then(|| caller.data().threads.futex_waiters(futex_ptr));

    let Process { threads, choices, .. } = caller.data_mut();
    let woken_count = threads.wake_futex(futex_ptr, max_count, choices);

    if let Some(mut woken) = waiters {
        let still_waiting = threads.futex_waiters(futex_ptr);
        woken.retain(|thread| !still_waiting.contains(thread));
        record_stack(&mut caller, CallKind::Wake(woken));
    }
    woken_count
}

/// Creates a thread, and returns its ID.
fn spawn_thread(mut caller: Caller<'_>, argument: u32) -> u32 {
    let Process { threads, choices, .. } = caller.data_mut();
    let thread = threads.spawn(argument, choices);
    record_stack(&mut caller, CallKind::Wake(vec![thread]));
    super::census::note_new_thread(&mut caller, thread);
    thread
}

/// Removes the running thread, and chooses its successor. `fibers` does the switch after this call has returned.
async fn exit_thread(caller: &mut Caller<'_>) -> Result<()> {
    caller.data_mut().threads.remove_running();
    let mut result = schedule_next_thread(caller).await?;
    if result.is_ok() && caller.data().threads.are_stuck() {
        result = report_stuck_thread(caller);
    }
    to_errno(result, caller.data_mut()).map(drop)
}

/// Ends the program, because the running thread has overflowed its stack.
fn trap_on_stack_overflow(mut caller: Caller<'_>) -> Result<()> {
    let threads = &caller.data().threads;
    let mut text = threads.full_name(threads.running()) + " has overflowed its stack";
    for line in stack_lines(&caller) {
        text += "\n    ";
        text += &line;
    }
    to_errno(Err(SyscallError::Ended(Ending::Trap(text))), caller.data_mut()).map(drop)
}

/// Defines the calls in which a thread can suspend.
fn define_suspending_calls(linker: &mut Linker<Process>) -> Result<()> {
    linker.func_wrap_async(RAFTBOX, "futex_wait", |mut caller: Caller<'_>, (futex_ptr, timeout): (u32, i64)| {
        Box::new(async move { futex_wait(&mut caller, GuestPtr::new(futex_ptr), timeout).await })
    })?;
    linker.func_wrap_async(RAFTBOX, "interrupted", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move {
            let is_guided = caller.data().guide.as_ref().is_some_and(ProcessGuide::is_followed);
            if is_guided { follow_guide(&mut caller).await } else { interrupt(&mut caller).await }
        })
    })?;
    linker.func_wrap_async(RAFTBOX, "slice", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move { end_slice(&mut caller).await })
    })?;
    linker.func_wrap_async(WASI, "sched_yield", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move {
            caller.data_mut().kernel.yield_now();
            pause(&mut caller, Nanos::ZERO).await
        })
    })?;
    linker.func_wrap_async(RAFTBOX, "leave", |mut caller: Caller<'_>, (): ()| {
        Box::new(async move { exit_thread(&mut caller).await })
    })?;
    Ok(())
}

/// Defines all calls of threads. `sched_yield` replaces the one for a program without threads.
pub(super) fn define(linker: &mut Linker<Process>) -> Result<()> {
    linker.allow_shadowing(true);
    define_suspending_calls(linker)?;

    // A thread starts, and describes itself for the reports on overflows and deadlocks.
    linker.func_wrap("wasi", "thread-spawn", spawn_thread)?;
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
    linker.func_wrap(RAFTBOX, "overflow", trap_on_stack_overflow)?;

    linker.func_wrap(RAFTBOX, "futex_wake", futex_wake)?;

    // This call only decides. If it returns 1, the thread calls `interrupted`.
    linker.func_wrap(RAFTBOX, "thread_point", |mut caller: Caller<'_>, object: u32, site: u32| {
        if site == STEP_SITE {
            let process = caller.data();
            return u32::from(process.guide.as_ref().is_some_and(|guide| guide.count_step(process.threads.running())));
        }
        // Points are too frequent to record them in earlier turns too.
        if caller.data().witness.as_ref().is_some_and(|witness| witness.stacks.has_wanted_event()) {
            record_stack(&mut caller, CallKind::Library);
        }
        u32::from(reach_own_point(&mut caller, object, site))
    })?;

    // A library asks whether to show a legal but rare behaviour now.
    linker.func_wrap(RAFTBOX, "is_unusual", |mut caller: Caller<'_>, number: u32| {
        let kind = Variation::ALL.get(number as usize);
        u32::from(kind.is_some_and(|kind| caller.data_mut().kernel.unusual.happens(*kind)))
    })?;
    Ok(())
}
