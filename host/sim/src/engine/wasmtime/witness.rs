//! Records the call stack of a WebAssembly instance at the moment when it calls the host.
//!
//! The report of a failure shows the source line behind a write or a message. To find it, [`Stacks`] repeats the run,
//! and the engine gives each module a [`Witness`]. The imports call [`Witness::record`]. An [`Unwinder`] knows the
//! module's language and debug information, and turns the state of the instance into source lines.

use crate::stacks::{CallKind, Stacks};
use raftbox_abi::boundary::MEMORY;
use raftbox_observe::source::Frame;
use std::sync::Arc;
use wasmtime::{Caller, Extern, Val, WasmBacktrace};

/// The exports with the stack pointer and the goroutine of a Go module, each with the number of its global.
/// `raftbox_gate` adds these exports.
pub const GO_REGISTERS: [(&str, u32); 2] = [("raftbox global 0", 0), ("raftbox global 2", 2)];

/// An instance during a call of the host.
pub struct Paused<'a> {
    /// Captures its native stack. It is a closure because that is slow, and unnecessary for Go, whose stacks are in
    /// `memory`.
    pub stack: &'a dyn Fn() -> WasmBacktrace,
    /// Its memory.
    pub memory: &'a [u8],
    /// The values of [`GO_REGISTERS`], if it exports them.
    pub registers: Option<[u64; 2]>,
}

/// Turns the stack of a paused instance into source locations, the innermost call first.
pub type Unwinder = Arc<dyn Fn(&Paused<'_>) -> Vec<Frame> + Send + Sync>;

/// Records the stacks of the instances of one module.
#[derive(Clone)]
pub struct Witness {
    /// Collects the recorded stacks.
    pub stacks: Stacks,
    /// Finds the source locations of a stack.
    pub unwinder: Unwinder,
}

impl Witness {
    /// Records the stack of the current call. `events_before` counts the events since the node got its input, including
    /// that input.
    pub fn record<T>(&self, caller: &mut Caller<'_, T>, events_before: usize, kind: CallKind) {
        let (frames, goroutine) = current_frames(caller, &self.unwinder);
        self.stacks.add(events_before, kind, goroutine, frames);
    }
}

/// Returns the stack of the current call of the host, and in Go the address of its goroutine.
pub fn current_frames<T>(caller: &mut Caller<'_, T>, unwinder: &Unwinder) -> (Vec<Frame>, Option<u64>) {
    let [stack_pointer, goroutine] = GO_REGISTERS.map(|(name, _)| read_global(caller, name));
    let registers = match (stack_pointer, goroutine) {
        (Some(stack_pointer), Some(goroutine)) => Some([stack_pointer, goroutine]),
        _ => None,
    };
    let memory = match caller.get_export(MEMORY).and_then(Extern::into_memory) {
        Some(memory) => memory.data(&*caller),
        None => &[],
    };

    let frames = unwinder(&Paused { stack: &|| WasmBacktrace::force_capture(&*caller), memory, registers });
    (frames, goroutine)
}

/// Returns the value of an exported integer global.
fn read_global<T>(caller: &mut Caller<'_, T>, name: &str) -> Option<u64> {
    match caller.get_export(name)?.into_global()?.get(caller) {
        Val::I64(value) => Some(value.cast_unsigned()),
        Val::I32(value) => Some(value.cast_unsigned().into()),
        _ => None,
    }
}
