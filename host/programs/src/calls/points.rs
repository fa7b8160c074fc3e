//! The calls by which raftbox preempts goroutines, at places that the run's random seed chooses.
//! `host/toolchain/go/points.go` makes them.
//!
//! A goroutine reaches a [point](crate::schedule::interrupt) before it uses a lock, a channel or the like. The kernel's
//! `Interrupter` decides there whether other goroutines go first:
//!
//! ```text
//! has_points()   whether this run has any interruptions
//! point(..)      returns a `Decision`: continue, give way, or describe the stack and ask again
//! frame(..)      one frame of that stack; returns whether the host wants the next one
//! delay()        after an interruption: the nanoseconds for which the goroutine sleeps, or 0
//! resumed(..)    the interrupted goroutine continues
//! ```

use super::abi::{Caller, RAFTBOX, memory_and_process, record_stack};
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::process::Process;
use crate::rewrite::go_stacks::HOOK;
use crate::schedule::interrupt::{Decision, Point};
use raftbox_sim::stacks::CallKind;
use wasmtime::Linker;

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    // `HOOK` is `has_points`. raftbox also inserts this call where a library takes a message, so that a replay can
    // record the stack there.
    linker.func_wrap(RAFTBOX, HOOK, |mut caller: Caller<'_>| {
        record_stack(&mut caller, CallKind::Library);
        u32::from(caller.data().kernel.interrupter.is_active())
    })?;
    linker.func_wrap(RAFTBOX, "point", reach_point)?;
    linker.func_wrap(RAFTBOX, "frame", add_frame)?;
    linker.func_wrap(RAFTBOX, "resumed", |mut caller: Caller<'_>, goroutine: u64| {
        let process = caller.data_mut();
        let task = process.id_prefix() | goroutine;
        process.kernel.interrupter.note_resumed(task);
    })?;
    linker.func_wrap(RAFTBOX, "delay", |caller: Caller<'_>| caller.data().kernel.interrupter.delay.as_nanos())?;
    Ok(())
}

/// Returns the [`Decision`] for a goroutine at a point.
///
/// `object` is the address of the lock or channel, and the action names its use, such as `Mutex.Lock`. `next_timer` is
/// the time of Go's earliest timer. Both numbers are 0 if there is none.
#[allow(clippy::too_many_arguments, reason = "released modules import this signature")]
fn reach_point(
    mut caller: Caller<'_>,
    goroutine: u64,
    call_site: u64,
    object: u64,
    action_ptr: u32,
    action_len: u32,
    others_are_ready: u32,
    next_timer: u64,
) -> u32 {
    let (memory, process) = memory_and_process(&mut caller);
    let others_are_ready = others_are_ready != 0;
    let is_timer_due = next_timer != 0 && process.kernel.may_be_due(Nanos::new(next_timer));

    // The processes of a test share one interrupter, so their numbers must not collide.
    let point = Point {
        task: process.id_prefix() | goroutine,
        site: process.unique_site(call_site),
        object: if object == 0 { 0 } else { process.id_prefix() | object },
        action: memory.read(GuestPtr::new(action_ptr), action_len).unwrap_or_default(),
        others_are_ready,
        is_contended: others_are_ready || is_timer_due,
        now: process.kernel.clock.has_peeks.then_some(process.kernel.clock.now),
    };
    let decision = process.kernel.interrupter.reach_go_point(point);

    // Go's scheduler reads the clock at each switch. That read must take no time, or many interruptions would use up
    // virtual time.
    process.runtime.is_switching = decision == Decision::Interrupt && !is_timer_due;
    decision as u32
}

/// Takes a frame of the stack that a point or a paused loop has asked for. Returns 1 if its caller is wanted too.
fn add_frame(mut caller: Caller<'_>, name_ptr: u32, name_len: u32, file_ptr: u32, file_len: u32, line: u32) -> u32 {
    let (memory, process) = memory_and_process(&mut caller);
    let function = memory.read_str(GuestPtr::new(name_ptr), name_len).unwrap_or_default();
    let file = memory.read_str(GuestPtr::new(file_ptr), file_len).unwrap_or_default();

    let wants_caller = match process.loops.add_frame(function, file, line) {
        Some(loop_wants_caller) => loop_wants_caller,
        None => process.kernel.interrupter.add_frame(function, file, line),
    };
    u32::from(wants_caller)
}
