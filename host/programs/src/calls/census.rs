//! Takes the [census](raftbox_observe::census) of a server: its memory, tasks and descriptors at the end of a run.
//!
//! The figures show leaks. To say where a leak comes from, this file also notes the source line that creates each
//! descriptor and thread. The `CensusTaker` of the process keeps those lines, and only a server has one.
//!
//! The simulator asks for a census through the machine. For a Rust program, [`answer_request`] counts everything at
//! once. In Go, only the runtime knows the goroutines and the live memory, so `census.go` takes part:
//!
//! ```text
//! census_offer()            at the start: this program will answer
//! poll_wait(..)             returns CENSUS_IS_DUE after a request
//! census_task(file, line)   for each goroutine, with the line that has started it
//! census_end(live_bytes)    the host adds the descriptors, and records the census
//! ```

use super::abi::{Caller, RAFTBOX, has_import, memory_and_process};
use crate::kernel::Kernel;
use crate::memory::GuestPtr;
use crate::process::Process;
use crate::process::census::{creating_line, most_frequent};
use crate::unwind;
use raftbox_observe::census::Census;
use raftbox_sim::engine::wasmtime::current_frames;
use wasmtime::Linker;

/// The result of `poll_wait` that asks Go's runtime for a census.
pub(super) const CENSUS_IS_DUE: u32 = 1000;

/// The function by which Go's runtime says that it takes part.
const OFFER: &str = "census_offer";

pub(crate) fn offers_census(module: &[u8]) -> bool {
    has_import(module, OFFER)
}

/// Notes the line of the current call, if that has created a descriptor of a server.
#[inline]
pub(super) fn note_new_descriptor(caller: &mut Caller<'_>) {
    let Some(fd) = caller.data_mut().descriptors.take_newest() else { return };
    if !caller.data_mut().census.as_mut().is_some_and(|taker| taker.add_descriptor(fd)) {
        return;
    }

    let line = current_line(caller);
    if let Some(taker) = &mut caller.data_mut().census {
        taker.descriptor_lines.insert(fd, line);
    }
}

/// Notes the line of the current call, which has created a thread.
pub(super) fn note_new_thread(caller: &mut Caller<'_>, thread: u32) {
    let line = current_line(caller);
    let Process { census: Some(taker), threads, .. } = caller.data_mut() else { return };
    taker.thread_lines.retain(|earlier, _| threads.is_alive(*earlier));
    taker.thread_lines.insert(thread, line);
}

fn current_line(caller: &mut Caller<'_>) -> Option<String> {
    let unwinder = caller.data().census.as_ref()?.unwinder.clone();
    let (frames, _) = current_frames(caller, &unwinder);
    creating_line(&frames)
}

/// Takes the census if the run has asked for it in this turn, or leaves it to the program.
pub(super) fn answer_request(caller: &mut Caller<'_>) {
    let Process { census: Some(taker), kernel, .. } = caller.data_mut() else { return };
    if !kernel.machine.as_mut().is_some_and(|machine| machine.take_census_request()) {
        return;
    }
    if taker.is_answered_by_program {
        taker.is_due = true;
        return;
    }

    let (memory, process) = memory_and_process(caller);
    let mut census = Census::default();
    if let Some(taker) = process.census.as_ref().filter(|_| process.threads.are_used()) {
        let living = taker.thread_lines.iter().filter(|(thread, _)| process.threads.is_alive(**thread));
        census.memory = Some(memory.0.len() as u64);
        // The main thread has no line.
        census.tasks = Some(living.clone().count() as u64 + 1);
        census.task_origin = most_frequent(living.map(|(_, line)| line));
    }
    record(process, census);
}

/// Adds the descriptors to a census, and passes it to the machine.
fn record(process: &mut Process, mut census: Census) {
    let Process { census: Some(taker), descriptors, kernel, .. } = process else { return };
    census.descriptors = descriptors.visible().count() as u64;
    census.descriptor_origin = most_frequent(descriptors.visible().filter_map(|fd| taker.descriptor_lines.get(&fd)));
    let Kernel { machine, files, .. } = &mut **kernel;
    if let Some(machine) = machine {
        census.listeners = machine.network().stack().map(|stack| stack.listeners()).unwrap_or_default();
        machine.record_census(files, census);
    }
}

/// Defines the functions of `census.go`.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, OFFER, |mut caller: Caller<'_>| {
        if let Some(taker) = &mut caller.data_mut().census {
            taker.is_answered_by_program = true;
        }
    })?;
    linker.func_wrap(RAFTBOX, "census_task", |mut caller: Caller<'_>, file_ptr: u32, file_len: u32, line: u32| {
        let (memory, process) = memory_and_process(&mut caller);
        let file = memory.read_str(GuestPtr::new(file_ptr), file_len).ok().filter(|file| !file.is_empty());
        if let Some(taker) = &mut process.census {
            taker.goroutine_lines.push(file.map(|file| format!("{}:{line}", unwind::go::short_file(file))));
        }
    })?;
    linker.func_wrap(RAFTBOX, "census_end", |mut caller: Caller<'_>, live_bytes: u64| {
        let process = caller.data_mut();
        let Some(taker) = &mut process.census else { return };
        let lines = std::mem::take(&mut taker.goroutine_lines);
        let tasks = Some(lines.len() as u64);
        record(
            process,
            Census { memory: Some(live_bytes), tasks, task_origin: most_frequent(lines.iter()), ..Census::default() },
        );
    })?;
    Ok(())
}
