//! Compiles the WebAssembly modules of nodes (*guests*) with wasmtime.
//!
//! The settings switch off each feature whose results can differ between processors. A module is [`Admitted`] once
//! `raftbox_gate` has validated and rewritten it.
//!
//! The optional watchdog limits the real time of one call into a guest (a *turn*). It is a thread that advances
//! wasmtime's epoch, and the guest traps when the epoch reaches its deadline.

use crate::cache::module;
use crate::engine::Abort;
use raftbox_gate::{Admitted, script};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;
use wasmtime::{Config, Memory, MemoryType, Module, Store};

/// How modules are compiled and kept.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// A folder that caches compiled modules. It must belong to the user, because its files are executed.
    pub cache: Option<PathBuf>,
    /// How long one turn may take before the run is aborted. It costs speed, and depends on the machine. Guests that
    /// are not trusted are better [metered](Admitted::metered).
    pub watchdog: Option<Duration>,
}

/// Compiled modules, which threads can share.
#[derive(Clone)]
pub struct Compiled {
    pub(super) engine: wasmtime::Engine,
    pub(super) guests: Vec<(Module, Admitted)>,
    /// How many ticks of the engine's epoch a turn may take.
    pub(super) watchdog: Option<u64>,
}

/// The interval between the watchdog's checks.
const WATCHDOG_TICK: Duration = Duration::from_millis(50);

/// `HAS_ADDRESS_SPACE` requires address space for at least this many nodes, however few threads the machine has.
const NODES_MIN: usize = 256;
/// The number of nodes for each thread of a search that `HAS_ADDRESS_SPACE` requires address space for.
const NODES_PER_THREAD: usize = 16;

/// Whether this machine has 4 GiB of address space for each node that runs at once. If so, compiled code needs no
/// bounds checks. Some 64-bit systems have only 39 address bits, and `ulimit -v` reduces the space.
static HAS_ADDRESS_SPACE: LazyLock<bool> = LazyLock::new(|| {
    let Ok(engine) = wasmtime::Engine::new(&Config::new()) else { return false };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let mut store = Store::new(&engine, ());
    let node_count = NODES_MIN.max(threads * NODES_PER_THREAD);

    // Each memory reserves its 4 GiB, however small it is.
    (0..node_count).all(|_| Memory::new(&mut store, MemoryType::new(1, Some(1))).is_ok())
});

/// The size of the native stack for guests. A [budget](raftbox_gate::budget) always runs out before the stack does. The
/// main thread of a program on Windows has only 1 MiB.
const STACK_BYTES: usize = if cfg!(windows) { 512 << 10 } else { 1 << 20 };

/// The most frames in the backtrace of a trap. A Rust panic uses some of them itself.
const FRAMES_MAX: usize = 32;

fn config(options: &Options) -> Config {
    let mut config = Config::new();
    config
        .wasm_relaxed_simd(false)
        .wasm_simd(false)
        .wasm_multi_memory(false)
        .wasm_memory64(false)
        .wasm_tail_call(false)
        .cranelift_nan_canonicalization(true)
        .memory_init_cow(true)
        .consume_fuel(false)
        .epoch_interruption(options.watchdog.is_some())
        .max_wasm_stack(STACK_BYTES)
        .wasm_backtrace_max_frames(NonZeroUsize::new(FRAMES_MAX));

    if !*HAS_ADDRESS_SPACE {
        config
            .memory_reservation(0)
            .memory_reservation_for_growth(0)
            .memory_guard_size(64 << 10)
            .guard_before_linear_memory(false);
    }
    config
}

impl Compiled {
    /// Compiles admitted modules, or takes them from the cache.
    ///
    /// # Errors
    /// If wasmtime cannot work on this machine, or cannot compile one of them.
    pub fn new(guests: Vec<Admitted>, options: &Options) -> Result<Self, Abort> {
        let abort = |error: wasmtime::Error| Abort(format!("wasmtime: {error:#}"));
        let engine = wasmtime::Engine::new(&config(options)).map_err(abort)?;

        let mut compiled = Vec::new();
        for guest in guests {
            // A guest in JavaScript is an interpreter with a source text. Only the interpreter is compiled, so all such
            // guests share its machine code.
            let (code, _) = script::split(&guest.bytes);
            compiled.push((module(&engine, code, options.cache.as_deref()).map_err(abort)?, guest));
        }

        if options.watchdog.is_some() {
            start_watchdog(&engine);
        }
        Ok(Self { engine, guests: compiled, watchdog: options.watchdog.map(ticks_for) })
    }
}

/// Returns the number of the watchdog's ticks that last at least `limit`.
fn ticks_for(limit: Duration) -> u64 {
    let whole_ticks = u64::try_from(limit.as_millis() / WATCHDOG_TICK.as_millis()).unwrap_or(u64::MAX);
    // The division rounds down, and the first tick can come at once.
    whole_ticks.saturating_add(2)
}

/// Advances the engine's epoch until the engine is dropped.
#[allow(clippy::disallowed_methods, reason = "the watchdog can only abort a run, never change it")]
fn start_watchdog(engine: &wasmtime::Engine) {
    let weak = engine.weak();
    std::thread::spawn(move || {
        while let Some(engine) = weak.upgrade() {
            engine.increment_epoch();
            drop(engine);
            std::thread::sleep(WATCHDOG_TICK);
        }
    });
}
