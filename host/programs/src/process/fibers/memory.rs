//! One memory for the instances of all threads of a process.
//!
//! wasmtime's own shared memories need atomic instructions, which Winch lacks on some processors. So an ordinary memory, in a store
//! that runs nothing, owns the bytes. Each instance gets a view of them.

#![allow(unsafe_code, reason = "wasmtime trusts the memories that a host makes")]

use std::cell::Cell;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use wasmtime::{Config, Engine, Error, LinearMemory, Memory, MemoryCreator, MemoryType, Result, Store};

const PAGE: usize = 1 << 16;
/// The bytes of address space for a memory, and those after it that fault.
const RESERVED: u64 = 1 << 32;
const GUARD: u64 = 32 << 20;

fn reserve(config: &mut Config) -> &mut Config {
    config.memory_reservation(RESERVED).memory_guard_size(GUARD).memory_may_move(false)
}

/// Lets the instances of an engine use the memory that is [offered](Shared::offer) to them.
pub(crate) fn share(config: &mut Config) {
    reserve(config).memory_init_cow(false).with_host_memory(Arc::new(Creator));
}

thread_local! {
    static OFFERED: Cell<Option<Shared>> = const { Cell::new(None) };
}

#[derive(Clone)]
pub(super) struct Shared(Arc<Mutex<(Store<()>, Memory)>>);

impl Shared {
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
    shared: Shared,
    base: usize,
    size: usize,
}

// SAFETY: The view keeps the owner alive, whose memory never moves or shrinks, and has at least this size. It has the same reservation
// and guard as the engine expects. Only one instance runs at a time, and none keeps a reference to the bytes while it waits.
unsafe impl LinearMemory for View {
    fn byte_size(&self) -> usize {
        self.size
    }

    fn byte_capacity(&self) -> usize {
        usize::try_from(RESERVED).unwrap_or(usize::MAX)
    }

    fn as_ptr(&self) -> *mut u8 {
        std::ptr::with_exposed_provenance_mut(self.base)
    }

    fn grow_to(&mut self, size: usize) -> Result<()> {
        let (store, memory) = &mut *self.shared.lock();
        let missing = size.saturating_sub(memory.data_size(&*store));
        if missing > 0 {
            memory.grow(&mut *store, missing.div_ceil(PAGE) as u64)?;
        }
        (self.base, self.size) = (memory.data_ptr(&*store).expose_provenance(), size);
        Ok(())
    }
}

struct Creator;

// SAFETY: See `View`. The bytes are zero for the first instance, and the later ones must see what it wrote.
unsafe impl MemoryCreator for Creator {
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
