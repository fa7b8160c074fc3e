//! The system calls that only the modules in old run files import.

use crate::calls::abi::{Caller, RAFTBOX, memory_and_process};
use crate::files::Interest;
use crate::memory::GuestPtr;
use crate::process::Process;
use crate::schedule::interrupt::Point;
use wasmtime::{Linker, WasmBacktrace};

/// Returns the innermost function of a Rust program that belongs neither to tokio nor to the standard library.
fn function(caller: &Caller<'_>) -> String {
    let stack = WasmBacktrace::force_capture(caller);
    let names = stack.frames().iter().filter_map(wasmtime::FrameInfo::func_name);
    let mut names = names.map(|name| format!("{:#}", rustc_demangle::demangle(name)));
    let is_own = |name: &String| {
        let name = name.trim_start_matches(['<', '&']).trim_start_matches("mut ");
        !["tokio::", "core::", "std::", "F as"].iter().any(|library| name.starts_with(library))
    };
    names.find(is_own).unwrap_or_default().split("::{").next().unwrap_or_default().into()
}

pub(crate) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    // Programs that 0.1.3 has built call this one.
    linker.func_wrap(RAFTBOX, "is_ready", |mut caller: Caller<'_>, fd: u32, writes: u32| {
        let Process { kernel, descriptors, .. } = caller.data_mut();
        u32::from(kernel.is_ready(descriptors, Interest { fd, writes: writes != 0 }))
    })?;

    // The points at which tokio's tasks can be interrupted, in Rust programs that have no threads.
    linker.func_wrap(
        RAFTBOX,
        "task_point",
        |mut caller: Caller<'_>, task: u64, action_ptr: u32, action_len: u32, can_yield: u32| {
            let place =
                if caller.data().kernel.interrupter.records_story() { function(&caller) } else { String::new() };
            let (memory, process) = memory_and_process(&mut caller);
            // Tokio knows neither the line nor the object, so the action stands for the call site.
            let (action, site, is_contended) = (
                memory.read(GuestPtr::new(action_ptr), action_len).unwrap_or_default(),
                action_ptr.into(),
                can_yield != 0,
            );
            let point =
                Point { task, site, object: 0, action, others_are_ready: is_contended, is_contended, now: None };
            process.kernel.interrupter.decide(point, place) as u32
        },
    )?;
    Ok(())
}
