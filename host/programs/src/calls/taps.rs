//! The functions by which the tap of a Raft library reports [facts](raftbox_observe::facts).

use super::abi::{Caller, RAFTBOX, memory_and_process};
use crate::memory::GuestPtr;
use crate::process::Process;
use wasmtime::Linker;

/// Defines the functions. They take no virtual time, and no fault is injected during them.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(
        RAFTBOX,
        "fact",
        |mut caller: Caller<'_>, text_ptr: u32, len: u32, data_ptr: u32, data_len: i32| {
            let (memory, process) = memory_and_process(&mut caller);
            let (text, data) = (
                memory.read_str(GuestPtr::new(text_ptr), len).unwrap_or_default(),
                data_len.try_into().map(|len| memory.read(GuestPtr::new(data_ptr), len)),
            );
            match data {
                Ok(Ok(data)) => {
                    process.kernel.record_fact(process.pid, &format!("{text} hash={:x}", raftbox_abi::hash(data)));
                }
                _ => process.kernel.record_fact(process.pid, text),
            }
        },
    )?;
    linker.func_wrap(RAFTBOX, "tap_reads", |mut caller: Caller<'_>, begins: u32| {
        caller.data_mut().kernel.interrupter.is_muted = begins != 0;
    })?;
    Ok(())
}
