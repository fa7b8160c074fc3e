//! The system calls that only programs built by old releases import. A saved run contains the modules of its programs,
//! so these calls must stay. `program::linked` defines them for each module.

use crate::calls::abi::{Caller, RAFTBOX, memory_and_process};
use crate::files::Interest;
use crate::memory::GuestPtr;
use crate::process::Process;
use crate::schedule::interrupt::Point;
use wasmtime::{Linker, WasmBacktrace};

/// Returns the innermost function of a Rust program that belongs neither to tokio nor to the standard library.
fn innermost_user_function(caller: &Caller<'_>) -> String {
    let is_user_code = |name: &String| {
        let name = name.trim_start_matches(['<', '&']).trim_start_matches("mut ");
        !["tokio::", "core::", "std::", "F as"].iter().any(|library| name.starts_with(library))
    };

    let stack = WasmBacktrace::force_capture(caller);
    let symbols = stack.frames().iter().filter_map(wasmtime::FrameInfo::func_name);
    let mut names = symbols.map(|symbol| format!("{:#}", rustc_demangle::demangle(symbol)));
    let name = names.find(is_user_code).unwrap_or_default();

    // Drop a suffix such as `::{{closure}}`.
    name.split("::{").next().unwrap_or_default().into()
}

/// Decides whether a task of tokio is [interrupted](crate::schedule::interrupt) before an action, such as a lock.
///
/// Old releases built Rust programs without threads, and patched tokio to make this call.
fn task_point(mut caller: Caller<'_>, task: u64, action_ptr: u32, action_len: u32, can_yield: u32) -> u32 {
    let needs_location = caller.data().kernel.interrupter.records_story();
    let location = if needs_location { innermost_user_function(&caller) } else { String::new() };

    let (memory, process) = memory_and_process(&mut caller);
    let point = Point {
        task,
        // Tokio knows neither the line nor the lock, so the address of the action's name stands for the call site.
        site: action_ptr.into(),
        object: 0,
        action: memory.read(GuestPtr::new(action_ptr), action_len).unwrap_or_default(),
        others_are_ready: can_yield != 0,
        is_contended: can_yield != 0,
        now: None,
    };
    process.kernel.interrupter.decide(point, location) as u32
}

pub(crate) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    // Programs that release 0.1.3 has built ask with this call whether a read or a write returns at once.
    linker.func_wrap(RAFTBOX, "is_ready", |mut caller: Caller<'_>, fd: u32, writes: u32| {
        let Process { kernel, descriptors, .. } = caller.data_mut();
        u32::from(kernel.is_ready(descriptors, Interest { fd, writes: writes != 0 }))
    })?;

    linker.func_wrap(RAFTBOX, "task_point", task_point)?;
    Ok(())
}
