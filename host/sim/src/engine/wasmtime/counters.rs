//! Sets and reads the counters that end an endless call of a node's WebAssembly module (a *guest*).
//!
//! A timeout would depend on the machine. So the module of a user is rewritten to count down two exported globals: one
//! for its loops, and one for the depth of its stack. It traps when one of them is used up. [`budget`] has the limits.

use super::State;
use raftbox_gate::budget;
use wasmtime::{Global, Store, Val};

#[derive(Clone, Copy)]
pub(super) struct Counters {
    loops: Global,
    stack: Global,
}

impl Counters {
    /// Returns `None` for a guest without counters.
    pub(super) fn find<H>(instance: &wasmtime::Instance, store: &mut Store<State<H>>) -> Option<Self> {
        let loops = instance.get_global(&mut *store, budget::LOOPS)?;
        let stack = instance.get_global(store, budget::STACK)?;
        Some(Self { loops, stack })
    }

    /// Gives the guest its budget for a call.
    pub(super) fn fill<H>(self, store: &mut Store<State<H>>, loops: i64) {
        self.loops.set(&mut *store, Val::I64(loops)).expect("the gate made these globals");
        self.stack.set(store, Val::I32(budget::STACK_MAX)).expect("the gate made these globals");
    }

    /// After a trap, describes the limit that the guest has exceeded, if any.
    pub(super) fn exceeded<H>(self, store: &mut Store<State<H>>) -> Option<String> {
        let loops = self.loops.get(&mut *store).i64()?;
        let stack = self.stack.get(store).i32()?;
        budget::exceeded(&[loops, stack.into()])
    }
}
