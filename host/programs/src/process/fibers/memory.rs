//! Lets the instances of a Rust program's threads share one linear memory. `fibers` gives each thread its own instance.
//!
//! wasmtime's own shared memories need atomic instructions, which its compiler Winch lacks on some processors. So an
//! ordinary memory owns the bytes, in a store that runs nothing. Each instance gets a [`View`] of them.
//!
//! wasmtime asks [`ViewCreator`] for the memory of each new instance, but does not say which process that is for. So
//! the caller first puts its memory into a thread-local variable, with [`SharedMemory::offer`].

#![allow(unsafe_code, reason = "wasmtime trusts the memories that a host makes")]

use std::cell::Cell;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use wasmtime::{Config, Engine, Error, LinearMemory, Memory, MemoryCreator, MemoryType, Result, Store};

const WASM_PAGE_BYTES: usize = 1 << 16;
/// The bytes of address space for a memory, and those after it that fault.
const RESERVED_BYTES: u64 = 1 << 32;
const GUARD_BYTES: u64 = 32 << 20;

fn reserve(config: &mut Config) -> &mut Config {
    config.memory_reservation(RESERVED_BYTES).memory_guard_size(GUARD_BYTES).memory_may_move(false)
}

/// Lets the instances of an engine use the memory that is [offered](SharedMemory::offer) to them.
pub(crate) fn share(config: &mut Config) {
    reserve(config).memory_init_cow(false).with_host_memory(Arc::new(ViewCreator));
}

thread_local! {
    static OFFERED: Cell<Option<SharedMemory>> = const { Cell::new(None) };
}

/// The memory of a process, with the store that owns it.
#[derive(Clone)]
pub(super) struct SharedMemory(Arc<Mutex<(Store<()>, Memory)>>);

impl SharedMemory {
    pub(super) fn new() -> Result<Self> {
        static OWNER: LazyLock<Result<Engine>> = LazyLock::new(|| Engine::new(reserve(&mut Config::new())));
        let mut store = Store::new(OWNER.as_ref().map_err(|error| Error::msg(error.to_string()))?, ());
        let memory = Memory::new(&mut store, MemoryType::new(0, None))?;
        Ok(Self(Arc::new(Mutex::new((store, memory)))))
    }

    fn lock(&self) -> MutexGuard<'_, (Store<()>, Memory)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives it to the next instance that this thread of the host creates.
    pub(super) fn offer(&self) {
        OFFERED.set(Some(self.clone()));
    }
}

/// The memory as one instance knows it. Its size lags behind while another one runs.
struct View {
    shared: SharedMemory,
    base: usize,
    size: usize,
}

// SAFETY: The view keeps the owner alive, whose memory never moves or shrinks, and has at least this size. It has the
// same reservation and guard as the engine expects. Only one instance runs at a time, and none keeps a reference to the
// bytes while it waits.
unsafe impl LinearMemory for View {
    fn byte_size(&self) -> usize {
        self.size
    }

    fn byte_capacity(&self) -> usize {
        usize::try_from(RESERVED_BYTES).unwrap_or(usize::MAX)
    }

    fn as_ptr(&self) -> *mut u8 {
        std::ptr::with_exposed_provenance_mut(self.base)
    }

    fn grow_to(&mut self, size: usize) -> Result<()> {
        let (store, memory) = &mut *self.shared.lock();
        let missing_bytes = size.saturating_sub(memory.data_size(&*store));
        if missing_bytes > 0 {
            memory.grow(&mut *store, missing_bytes.div_ceil(WASM_PAGE_BYTES) as u64)?;
        }
        self.base = memory.data_ptr(&*store).expose_provenance();
        self.size = size;
        Ok(())
    }
}

struct ViewCreator;

// SAFETY: See `View`. The bytes are zero for the first instance, and the later ones must see what it wrote.
unsafe impl MemoryCreator for ViewCreator {
    fn new_memory(
        &self,
        _: MemoryType,
        size: usize,
        _: Option<usize>,
        _: Option<usize>,
        _: usize,
    ) -> Result<Box<dyn LinearMemory>, String> {
        let mut view = View { shared: OFFERED.take().ok_or("the program has a second memory")?, base: 0, size: 0 };
        view.grow_to(size).map_err(|error| error.to_string())?;
        Ok(Box::new(view))
    }
}
