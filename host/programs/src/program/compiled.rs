//! The machine code of a program, and the engines that run it.
//!
//! Each Go test and each restart of a server is a new instance, and page faults take a third of a short one. So instances of Go come from
//! a pool, which resets their memory in place. If the pool is full, or the host has no room for one, an instance gets new memory. A run is the
//! same either way.

use crate::calls;
use crate::ending::Failure;
use crate::process::Process;
use crate::process::fibers::memory;
use crate::rewrite::{go_stacks, jumps};
use raftbox_sim::cache;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use wasmtime::{Config, Enabled, Engine, InstancePre, Linker, Module, OperatorCost, PoolingAllocationConfig, Strategy};

/// The bytes of native stack that a program may use. Go keeps its own stacks in memory, but its calls nest on this one too.
/// Go's limit is below this one, so that deep recursion ends at the same call on every machine. Memory is used only for the
/// part that a program reaches.
const STACK_BYTES: usize = 1 << 29;
/// The same for each thread of a Rust program. Its stack in memory ends sooner.
const THREAD_STACK_BYTES: usize = 1 << 27;
/// The bytes of native stack for the functions of the host.
const HOST_STACK_BYTES: usize = 1 << 20;
/// The slots of a pool for each core.
const SLOTS_PER_CORE: u32 = 8;
/// The most bytes of memory that a free slot keeps.
const KEPT_BYTES: usize = 32 << 20;

/// The compiler that makes the machine code of a program. A seed gives the same run with each, except at the limits: they count
/// the work of a copy differently, and their stack frames have different sizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compiler {
    /// Cranelift, which makes fast code.
    Optimizing,
    /// Winch, which compiles quickly.
    Baseline,
}

/// The settings in which engines differ.
#[derive(Clone, Copy)]
struct Kind {
    compiler: Compiler,
    has_threads: bool,
    pauses_loops: bool,
}

impl Kind {
    fn config(self) -> Config {
        let stack = if self.has_threads { THREAD_STACK_BYTES } else { STACK_BYTES };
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
        if self.has_threads {
            memory::share(&mut config);
        }
        if self.pauses_loops {
            // Loop pauses depend on fuel, and only Cranelift charges for the bytes of a copy. Make those free, so both compilers agree.
            let mut cost = OperatorCost::new();
            (cost.variable.memory_copy_per_byte, cost.variable.memory_fill_per_byte) = (0, 0);
            config.operator_cost(cost);
        }
        config
    }

    /// Returns the pool for Go programs of this kind. They all share it, because each slot takes 4.5 GiB of address space.
    fn pool(self) -> Option<&'static Pool> {
        static POOLS: [[OnceLock<Option<Pool>>; 2]; 2] = [const { [const { OnceLock::new() }; 2] }; 2];
        let pool = &POOLS[self.compiler as usize][usize::from(self.pauses_loops)];
        pool.get_or_init(|| Pool::new(self.config())).as_ref()
    }
}

/// An engine that reuses the memory, table and stack of its instances.
struct Pool {
    engine: Engine,
    free: AtomicU32,
}

impl Pool {
    fn new(mut config: Config) -> Option<Self> {
        let slots = SLOTS_PER_CORE * u32::try_from(std::thread::available_parallelism().ok()?.get()).ok()?;
        let mut limits = PoolingAllocationConfig::new();
        limits.total_core_instances(slots).total_memories(slots).total_tables(slots).total_stacks(slots);
        // A module has at most a million functions.
        limits.table_elements(1 << 20).max_core_instance_size(1 << 30);
        limits.linear_memory_keep_resident(KEPT_BYTES).table_keep_resident(KEPT_BYTES).pagemap_scan(Enabled::Auto);
        // Without the zeroing, a stack would keep the memory of its deepest recursion.
        limits.async_stack_keep_resident(128 << 10);
        let engine = Engine::new(config.async_stack_zeroing(true).allocation_strategy(limits)).ok()?;
        Some(Self { engine, free: slots.into() })
    }

    fn take(&'static self) -> Option<Slot> {
        self.free
            .fetch_update(Ordering::Acquire, Ordering::Relaxed, |free| free.checked_sub(1))
            .ok()
            .map(|_| Slot(self))
    }
}

/// The right to one instance in a pool. It must outlive that instance.
pub(super) struct Slot(&'static Pool);

impl Drop for Slot {
    fn drop(&mut self) {
        self.0.free.fetch_add(1, Ordering::Release);
    }
}

/// A module, linked for a run of its own and for a cluster.
type Linked = [InstancePre<Process>; 2];

fn link(module: &Module, has_threads: bool) -> wasmtime::Result<Linked> {
    let ready = |in_cluster| {
        let mut linker = Linker::new(module.engine());
        calls::define(&mut linker, in_cluster)?;
        if has_threads {
            calls::threads::define(&mut linker)?;
        }
        calls::rust::define(&mut linker, module)?;
        linker.instantiate_pre(module)
    };
    Ok([ready(false)?, ready(true)?])
}

/// A compiled module.
pub(super) struct Compiled {
    kind: Kind,
    linked: Linked,
    /// The pool whose engine has that module.
    pool: Option<&'static Pool>,
    /// A copy for an engine without a pool, once the pool was full.
    spare: OnceLock<Result<Linked, String>>,
}

impl Compiled {
    /// Compiles a module, or loads it from the cache.
    pub(super) fn new(
        bytes: &[u8],
        cache: Option<&Path>,
        compiler: Compiler,
        has_threads: bool,
    ) -> wasmtime::Result<Self> {
        let kind = Kind { compiler, has_threads, pauses_loops: has_threads || calls::loops::is_used_by(bytes) };
        let is_go = !has_threads && go_stacks::is_go(bytes);
        let pool = is_go.then(|| kind.pool()).flatten();
        let engine = pool.map_or_else(|| Engine::new(&kind.config()), |pool| Ok(pool.engine.clone()))?;
        let module = match is_go {
            true => cache::changed_module(
                &engine,
                bytes,
                cache,
                ("jumps and stacks 3", |go| jumps::direct(go_stacks::expose(go))),
            ),
            false => cache::module(&engine, bytes, cache),
        }?;
        if module.get_export("_start").is_none() || module.get_export("memory").is_none() {
            wasmtime::bail!("the module is not a WASI command: it does not export `_start` and `memory`");
        }
        Ok(Self { kind, linked: link(&module, has_threads)?, pool, spare: OnceLock::new() })
    }

    /// Returns the module for one instance, with its slot if that comes from the pool.
    pub(super) fn prepare(&self, in_cluster: bool) -> Result<(InstancePre<Process>, Option<Slot>), Failure> {
        let slot = self.pool.and_then(Pool::take);
        let linked = if slot.is_some() || self.pool.is_none() { &self.linked } else { self.spare()? };
        Ok((linked[usize::from(in_cluster)].clone(), slot))
    }

    fn spare(&self) -> Result<&Linked, Failure> {
        let copy = || link(&cache::copy(self.linked[0].module(), &Engine::new(&self.kind.config())?)?, false);
        let spare = self.spare.get_or_init(|| copy().map_err(|error| format!("{error:#}")));
        spare.as_ref().map_err(|error| Failure(error.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Ending, Program, Schedule, Settings};

    /// Passes for Go. It traps unless its data, its zeros and its size are those of a new instance, and then changes all three.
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
        let pool = Kind { compiler: Compiler::Optimizing, has_threads: false, pauses_loops: false }.pool().unwrap();
        let slots = pool.free.load(Ordering::Relaxed);
        let first = run();
        assert_eq!(first.ending, Ending::Exit(0));
        (0..=slots).for_each(|_| assert_eq!(run(), first));
        let all = Vec::from_iter(std::iter::from_fn(|| pool.take()));
        assert_eq!((all.len(), run()), (slots as usize, first));
    }
}
