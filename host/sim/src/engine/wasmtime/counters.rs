//! The counters of a metered guest, see [`budget`].

use super::State;
use raftbox_gate::budget;
use wasmtime::{Global, Store, Val};

#[derive(Clone, Copy)]
pub(super) struct Counters {
    loops: Global,
    stack: Global,
}

impl Counters {
    pub(super) fn of<H>(instance: &wasmtime::Instance, store: &mut Store<State<H>>) -> Option<Self> {
        let loops = instance.get_global(&mut *store, budget::LOOPS)?;
        Some(Self { loops, stack: instance.get_global(store, budget::STACK)? })
    }

    /// Gives the guest its budget for a call.
    pub(super) fn fill<H>(self, store: &mut Store<State<H>>, loops: i64) {
        let filled = self.loops.set(&mut *store, Val::I64(loops));
        filled.and_then(|()| self.stack.set(store, Val::I32(budget::STACK_MAX))).expect("the gate made these globals");
    }

    /// Returns what the guest exceeded, if it trapped for this reason.
    pub(super) fn exceeded<H>(self, store: &mut Store<State<H>>) -> Option<String> {
        let loops = self.loops.get(&mut *store).i64()?;
        budget::exceeded(&[loops, self.stack.get(store).i32()?.into()])
    }
}
