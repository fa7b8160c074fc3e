//! The functions that Go calls at [points](crate::schedule::interrupt): places where a goroutine can be interrupted.

use super::abi::{Caller, RAFTBOX, memory_and_process, record_stack};
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::process::Process;
use crate::rewrite::go_stacks::HOOK;
use crate::schedule::interrupt::{Decision, Point};
use raftbox_sim::stacks::CallKind;
use wasmtime::Linker;

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, HOOK, |mut caller: Caller<'_>| {
        record_stack(&mut caller, CallKind::Library);
        u32::from(caller.data().kernel.interrupter.is_active())
    })?;
    linker.func_wrap(
        RAFTBOX,
        "point",
        |mut caller: Caller<'_>,
         task: u64,
         site: u64,
         object: u64,
         action_ptr: u32,
         action_len: u32,
         ready: u32,
         timer: u64| {
            let (memory, process) = memory_and_process(&mut caller);
            let (task, site) = (process.id_prefix() | task, process.unique_site(site));
            let object = if object == 0 { 0 } else { process.id_prefix() | object };
            let (action, others_are_ready) =
                (memory.read(GuestPtr::new(action_ptr), action_len).unwrap_or_default(), ready != 0);
            let is_due = timer != 0 && process.kernel.may_be_due(Nanos::new(timer));
            let is_contended = others_are_ready || is_due;
            let now = process.kernel.clock.has_peeks.then_some(process.kernel.clock.now);
            let decision = process.kernel.interrupter.reach_go_point(Point {
                task,
                site,
                object,
                action,
                others_are_ready,
                is_contended,
                now,
            });
            // Go's scheduler reads the clock at each switch. This makes that read free, or many interruptions would use up virtual time.
            process.runtime.is_switching = decision == Decision::Interrupt && !is_due;
            decision as u32
        },
    )?;
    linker.func_wrap(
        RAFTBOX,
        "frame",
        |mut caller: Caller<'_>, name_ptr: u32, name_len: u32, file_ptr: u32, file_len: u32, line: u32| {
            let (memory, process) = memory_and_process(&mut caller);
            let [name, file] = [
                memory.read_str(GuestPtr::new(name_ptr), name_len),
                memory.read_str(GuestPtr::new(file_ptr), file_len),
            ]
            .map(Result::unwrap_or_default);
            let of_loop = process.loops.frame(name, file, line);
            u32::from(of_loop.unwrap_or_else(|| process.kernel.interrupter.add_frame(name, file, line)))
        },
    )?;
    linker.func_wrap(RAFTBOX, "resumed", |mut caller: Caller<'_>, task: u64| {
        let process = caller.data_mut();
        let task = process.id_prefix() | task;
        process.kernel.interrupter.note_resumed(task);
    })?;
    linker.func_wrap(RAFTBOX, "delay", |caller: Caller<'_>| caller.data().kernel.interrupter.delay.as_nanos())?;
    Ok(())
}
