//! Configures the engines of wasmtime that compile and run programs, and keeps their pools of instances.
//!
//! An engine's settings depend on its [`Kind`]: the compiler, and the form of the module. Each engine counts the
//! instructions of a program as *fuel*, by which the host finds endless loops and pauses busy ones.
//!
//! Each Go test and each restart of a server is a new instance, and page faults take a third of a short one. So the
//! instances of Go come from a [`Pool`], which resets their memory in place. If the pool is full, or the host has no
//! room for one, an instance gets new memory. A run is the same either way.

use super::fuel;
use crate::process::fibers::memory;
use crate::split;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use wasmtime::{Config, Enabled, Engine, PoolingAllocationConfig, Strategy};

/// The bytes of native stack that a program may use. Go keeps its own stacks in memory, but its calls nest on this one
/// too. Go's limit is below this one, so that deep recursion ends at the same call on every machine. Memory is used
/// only for the part that a program reaches.
const STACK_BYTES: usize = 1 << 29;
/// The same for each thread of a Rust program. Its stack in memory ends sooner.
const THREAD_STACK_BYTES: usize = 1 << 27;
/// The bytes of native stack for the functions of the host.
const HOST_STACK_BYTES: usize = 1 << 20;
/// The slots of a pool for each core.
const SLOTS_PER_CORE: u32 = 8;
/// The most bytes of memory that a free slot keeps.
const KEPT_BYTES: usize = 32 << 20;

/// The compiler that makes the machine code of a program. A seed gives the same run with each. They can differ only if
/// the native stack overflows, or at the limit of work in a module that this raftbox has not built.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compiler {
    /// Cranelift, which makes fast code.
    Optimizing,
    /// Winch, which compiles quickly.
    Baseline,
}

/// The settings in which engines differ.
#[derive(Clone, Copy)]
pub(super) struct Kind {
    pub(super) compiler: Compiler,
    pub(super) form: Form,
}

/// The forms of modules that need different settings.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// A module with one thread, whose loops never pause.
    Plain,
    /// A Rust program with threads. Its loops pause.
    Threads,
    /// A Go program whose loops pause, in one module.
    WholeGo,
    /// The same, [split] into three modules so that later builds can reuse its machine code.
    SplitGo,
}

impl Kind {
    pub(super) fn config(self) -> Config {
        let stack = if self.form == Form::Threads { THREAD_STACK_BYTES } else { STACK_BYTES };
        // Winch keeps all locals in the frame, so the same recursion needs more room.
        let stack = if self.compiler == Compiler::Baseline { 2 * stack } else { stack };
        let mut config = Config::new();
        config
            .strategy(match self.compiler {
                Compiler::Optimizing => Strategy::Cranelift,
                Compiler::Baseline => Strategy::Winch,
            })
            .wasm_relaxed_simd(false)
            .wasm_branch_hinting(true)
            .cranelift_nan_canonicalization(true)
            .memory_init_cow(true)
            .consume_fuel(true)
            .async_stack_size(stack + HOST_STACK_BYTES)
            .max_wasm_stack(stack);
        if self.form == Form::Threads {
            memory::share(&mut config);
        }

        let pauses_loops = self.form != Form::Plain;
        let costs = fuel::costs(pauses_loops);
        config.operator_cost(if self.form == Form::SplitGo { split::fuel_costs(costs) } else { costs });
        config
    }

    /// Returns the pool for Go programs of this kind. They all share it, because each slot takes up to 9 GiB of address
    /// space.
    pub(super) fn pool(self) -> Option<&'static Pool> {
        static POOLS: [[OnceLock<Option<Pool>>; 4]; 2] = [const { [const { OnceLock::new() }; 4] }; 2];
        let pool = &POOLS[self.compiler as usize][self.form as usize];
        pool.get_or_init(|| Pool::new(self)).as_ref()
    }
}

/// An engine that reuses the memory, table and stack of its instances.
pub(super) struct Pool {
    pub(super) engine: Engine,
    free: AtomicU32,
}

impl Pool {
    fn new(kind: Kind) -> Option<Self> {
        let slots = SLOTS_PER_CORE * u32::try_from(std::thread::available_parallelism().ok()?.get()).ok()?;
        let mut limits = PoolingAllocationConfig::new();
        limits.total_core_instances(slots).total_memories(slots).total_tables(slots).total_stacks(slots);
        if kind.form == Form::SplitGo {
            // A split program has three instances, with two memories and two tables.
            limits.total_core_instances(3 * slots).total_memories(2 * slots).total_tables(2 * slots);
            limits.max_memories_per_module(2).max_tables_per_module(2);
        }
        // A module has at most a million functions.
        limits.table_elements(1 << 20).max_core_instance_size(1 << 30);
        limits.linear_memory_keep_resident(KEPT_BYTES).table_keep_resident(KEPT_BYTES).pagemap_scan(Enabled::Auto);
        // Without the zeroing, a stack would keep the memory of its deepest recursion.
        limits.async_stack_keep_resident(128 << 10);
        let engine = Engine::new(kind.config().async_stack_zeroing(true).allocation_strategy(limits)).ok()?;
        Some(Self { engine, free: slots.into() })
    }

    /// Takes a slot, if one is free.
    pub(super) fn take(&'static self) -> Option<Slot> {
        self.free.fetch_update(Ordering::Acquire, Ordering::Relaxed, |free| free.checked_sub(1)).ok()?;
        Some(Slot(self))
    }
}

/// The right to the instances of one process in a pool. It must outlive them.
pub(super) struct Slot(&'static Pool);

impl Drop for Slot {
    fn drop(&mut self) {
        self.0.free.fetch_add(1, Ordering::Release);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Ending, Program, Schedule, Settings};

    /// A module that counts as Go because of its section `go:buildid`. It traps unless its memory is fresh: 2 pages, an
    /// `a` (97) at address 8, and a zero at 150000. Then it overwrites all memory, to spoil it for the next instance.
    const SPOILER: &str = r#"(module (@custom "go:buildid" "") (memory (export "memory") 2) (data (i32.const 8) "a")
        (global (mut i32) (i32.const 0)) (global (mut i64) (i64.const 0)) (global (mut i64) (i64.const 0))
        (func (export "_start")
            (if (i32.ne (memory.grow (i32.const 1)) (i32.const 2)) (then unreachable))
            (if (i32.ne (i32.load (i32.const 8)) (i32.const 97)) (then unreachable))
            (if (i32.load (i32.const 150000)) (then unreachable))
            (memory.fill (i32.const 0) (i32.const 1) (i32.const 196608))))"#;

    #[test]
    fn each_instance_is_new_in_the_pool_and_beyond_it() {
        let program = Program::new(&wat::parse_str(SPOILER).unwrap(), None).unwrap();
        let run = || program.run(&Settings::new("a".to_owned()), 0, Schedule::USUAL).unwrap();
        let pool = Kind { compiler: Compiler::Optimizing, form: Form::Plain }.pool().unwrap();
        let slots = pool.free.load(Ordering::Relaxed);
        let first = run();
        assert_eq!(first.ending, Ending::Exit(0));
        for _ in 0..=slots {
            assert_eq!(run(), first);
        }
        let all = Vec::from_iter(std::iter::from_fn(|| pool.take()));
        assert_eq!((all.len(), run()), (slots as usize, first));
    }
}
