//! The calls of a *tap*: code that raftbox adds to a Raft library, such as etcd's, when it builds a program.
//!
//! A tap reports [facts](raftbox_observe::facts): lines of text on the state of its node, which the checkers read. It
//! also polls for [levers](raftbox_event::Lever): requests of the simulator, such as to take a snapshot or to transfer
//! the leadership. The levers of a boot have numbers from 0. Only a machine of a cluster gets any.

use super::abi::{Caller, RAFTBOX, memory_and_process};
use crate::memory::GuestPtr;
use crate::process::Process;
use raftbox_event::Work;
use wasmtime::Linker;

/// Defines the functions. They take no virtual time, and no fault is injected during them.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "fact", record_fact)?;

    // While the tap reads the library's state, its locks must not give the scheduler further chances to preempt.
    linker.func_wrap(RAFTBOX, "tap_reads", |mut caller: Caller<'_>, begins: u32| {
        caller.data_mut().kernel.interrupter.is_muted = begins != 0;
    })?;

    linker.func_wrap(RAFTBOX, "lever", lever)?;
    linker.func_wrap(RAFTBOX, "lever_performed", |mut caller: Caller<'_>, number: u32| {
        if let Some(machine) = &mut caller.data_mut().kernel.machine {
            machine.note_lever(number as usize);
        }
    })?;
    // A lever can also stall one kind of the library's work. The tap asks before it does that work.
    linker.func_wrap(RAFTBOX, "lever_stalls", |mut caller: Caller<'_>, work_index: u32| {
        let machine = caller.data_mut().kernel.machine.as_mut();
        let work = Work::ALL.get(work_index as usize);
        u32::from(machine.zip(work).is_some_and(|(machine, work)| machine.must_wait(*work)))
    })?;
    Ok(())
}

/// Records a fact. Unless `data_len` is negative, the fact also gets the hash of that data, such as a log entry's.
fn record_fact(mut caller: Caller<'_>, text_ptr: u32, text_len: u32, data_ptr: u32, data_len: i32) {
    let (memory, process) = memory_and_process(&mut caller);
    let text = memory.read_str(GuestPtr::new(text_ptr), text_len).unwrap_or_default();
    if let Ok(data_len) = u32::try_from(data_len)
        && let Ok(data) = memory.read(GuestPtr::new(data_ptr), data_len)
    {
        process.kernel.record_fact(process.pid, &format!("{text} hash={:x}", raftbox_abi::hash(data)));
    } else {
        process.kernel.record_fact(process.pid, text);
    }
}

/// Writes the lever with this number to a buffer, and returns its length. Returns 0 if there is none yet.
///
/// The first byte is its kind, as in [`raftbox_event::Lever::encode`]. For a transfer, the library's ID of the
/// successor follows.
fn lever(mut caller: Caller<'_>, number: u32, buf_ptr: u32, buf_len: u32) -> u32 {
    let (mut memory, process) = memory_and_process(&mut caller);
    let Some(machine) = &mut process.kernel.machine else { return 0 };
    let Some((lever, successor_id)) = machine.lever(number as usize) else { return 0 };

    let [kind, _] = lever.encode();
    let mut bytes = [&[kind], successor_id.as_bytes()].concat();
    // A part of an ID could name another server, so an ID that does not fit is left out.
    if bytes.len() > buf_len as usize {
        bytes.truncate(1);
    }
    match memory.write(GuestPtr::new(buf_ptr), &bytes) {
        Ok(()) => u32::try_from(bytes.len()).expect("the bytes fit the buffer"),
        Err(_) => 0,
    }
}
