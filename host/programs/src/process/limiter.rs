//! Notices a program that needs more memory than 32 bits can address.

use super::Process;
use raftbox_observe::host_line::MachineLimit;
use wasmtime::{Engine, ResourceLimiter, Store};

const ADDRESS_SPACE_BYTES: u64 = 1 << 32;

impl Process {
    /// Puts the process into a store, which passes it to each call.
    pub(crate) fn into_store(self, engine: &Engine) -> Store<Self> {
        let mut store = Store::new(engine, self);
        store.limiter(|process| process);
        store
    }
}

/// This only watches. wasmtime refuses such a request by itself.
impl ResourceLimiter for Process {
    fn memory_growing(&mut self, _: usize, desired: usize, _: Option<usize>) -> wasmtime::Result<bool> {
        if desired as u64 > ADDRESS_SPACE_BYTES {
            self.kernel.note_limit(MachineLimit::Memory);
        }
        Ok(true)
    }

    fn table_growing(&mut self, _: usize, _: usize, _: Option<usize>) -> wasmtime::Result<bool> {
        Ok(true)
    }
}
