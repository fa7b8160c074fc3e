//! Records the call stack of an instance for [`Stacks`] when it calls the host. A `Witness` does that for one module.

use crate::stacks::{CallKind, Stacks};
use raftbox_abi::boundary::MEMORY;
use raftbox_observe::source::Frame;
use std::sync::Arc;
use wasmtime::{Caller, Extern, WasmBacktrace};

/// The exports with the stack pointer and the goroutine of a Go module, each with the number of its global. The gate gives these names.
pub const GO_REGISTERS: [(&str, u32); 2] = [("raftbox global 0", 0), ("raftbox global 2", 2)];

/// An instance during a call of the host.
pub struct Paused<'a> {
    /// Captures its native stack. That is slow, and Go's stacks are in its memory.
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
    /// Records the stack of the current call. `before` is the number of events that its step has had so far.
    pub fn record<T>(&self, caller: &mut Caller<'_, T>, before: usize, kind: CallKind) {
        let (frames, goroutine) = current_frames(caller, &self.unwinder);
        self.stacks.add(before, kind, goroutine, frames);
    }
}

/// Returns the stack of the current call of the host, and in Go the address of its goroutine.
pub fn current_frames<T>(caller: &mut Caller<'_, T>, unwinder: &Unwinder) -> (Vec<Frame>, Option<u64>) {
    let [pointer, goroutine] = GO_REGISTERS.map(|(name, _)| {
        let value = caller.get_export(name)?.into_global()?.get(&mut *caller);
        value.i64().map(i64::cast_unsigned).or(value.i32().map(|value| value.cast_unsigned().into()))
    });
    let registers = pointer.zip(goroutine).map(Into::into);
    let memory = caller.get_export(MEMORY).and_then(Extern::into_memory);
    let memory = memory.map_or(&[][..], |memory| memory.data(&*caller));
    (unwinder(&Paused { stack: &|| WasmBacktrace::force_capture(&*caller), memory, registers }), goroutine)
}
