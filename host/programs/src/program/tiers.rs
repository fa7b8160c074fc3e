//! Starts a program with the quick compiler, and moves it to the optimising one when that pays.
//!
//! Optimising costs time for each byte of code, and saves time for each instruction that runs. So there is a number of instructions at
//! which it breaks even. A program moves when a search expects to run that many more. Without such a forecast, it moves when it has
//! run that many, which at worst costs twice as much as the best choice.
//!
//! A process keeps the code with which it has started. The choice changes no run, unless the native stack overflows. A program whose fuel
//! the compilers count differently always gets the optimising one.

use super::compiled::{Compiled, Source};
use super::engines::Compiler;
use crate::rewrite::places::Places;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Optimising one byte of code pays off after this many executed instructions. For a server on hashicorp/raft, a byte
/// takes about 3.5 µs, and an instruction saves about 1.2 ns. A faster processor shortens both.
const BREAK_EVEN_PER_BYTE: u64 = 3_000;
/// The optimising compiler needs about this many times as long as the quick one.
const COMPILE_TIME_RATIO: usize = 4;
/// The bytes of code that the optimising compiler handles in about a tenth of a second.
const NEGLIGIBLE_BYTES: usize = 40_000;
/// A process that waits for the optimising compiler looks for an interrupt this often.
const INTERRUPT_POLL: Duration = Duration::from_millis(20);

/// The number of programs in this process that are moving to the optimising compiler.
static OPTIMIZING: AtomicUsize = AtomicUsize::new(0);

/// Whether new runs wait for the optimising compiler.
#[must_use]
pub fn is_optimizing() -> bool {
    OPTIMIZING.load(Ordering::Relaxed) > 0
}

/// The machine code of a program, which can get faster.
pub(super) struct Tiers {
    first: Compiled,
    upgrade: Option<Upgrade>,
    /// The instructions that all its processes have run.
    instructions: AtomicU64,
    /// That number at the start of the current search.
    instructions_before_search: AtomicU64,
    /// That number at the last forecast. Only later instructions start a move by themselves, so a search near its end makes none.
    instructions_at_forecast: AtomicU64,
}

/// The move to the optimising compiler.
struct Upgrade {
    module: Vec<u8>,
    cache: Option<PathBuf>,
    /// The instructions after which the move has paid for itself.
    break_even: u64,
    has_started: AtomicBool,
    /// `None` if the optimising compiler has failed. The first code gives the same runs, so it stays in use.
    result: OnceLock<Option<Compiled>>,
}

impl Tiers {
    /// Compiles a program with this compiler. Without one, it takes the one that gives the first result sooner.
    pub(super) fn new(source: &Source<'_>, cache: Option<&Path>, compiler: Option<Compiler>) -> wasmtime::Result<Self> {
        let chosen = source.plan(compiler.unwrap_or(Compiler::Optimizing), cache)?;
        let bytes_to_optimize = chosen.bytes_to_compile();
        let has_choice = compiler.is_none() && source.compilers_agree() && bytes_to_optimize > NEGLIGIBLE_BYTES;

        // The quick compiler does not support all processors and instructions. If it fails, the optimising one takes over.
        if has_choice
            && let Ok(quick) = source.plan(Compiler::Baseline, cache)
            && quick.bytes_to_compile() < COMPILE_TIME_RATIO * bytes_to_optimize
            && let Ok(first) = quick.compile()
        {
            let upgrade = Upgrade {
                module: source.bytes.to_vec(),
                cache: cache.map(Path::to_owned),
                break_even: BREAK_EVEN_PER_BYTE * bytes_to_optimize as u64,
                has_started: AtomicBool::new(false),
                result: OnceLock::new(),
            };
            return Ok(Self::starting_with(first, Some(upgrade)));
        }
        Ok(Self::starting_with(chosen.compile()?, None))
    }

    fn starting_with(first: Compiled, upgrade: Option<Upgrade>) -> Self {
        Self {
            first,
            upgrade,
            instructions: AtomicU64::new(0),
            instructions_before_search: AtomicU64::new(0),
            instructions_at_forecast: AtomicU64::new(0),
        }
    }

    /// Returns the code for a new process.
    ///
    /// It waits for a move that has started, because slow runs would only take the cores from the compiler. It stops waiting when
    /// `is_interrupted` says so.
    pub(super) fn current(&self, is_interrupted: &dyn Fn() -> bool) -> &Compiled {
        let Some(upgrade) = &self.upgrade else { return &self.first };
        while upgrade.has_started.load(Ordering::Relaxed) && upgrade.result.get().is_none() && !is_interrupted() {
            std::thread::sleep(INTERRUPT_POLL);
        }
        upgrade.result.get().and_then(Option::as_ref).unwrap_or(&self.first)
    }

    pub(super) fn instructions(&self) -> u64 {
        self.instructions.load(Ordering::Relaxed)
    }

    /// Counts instructions that a process has run.
    pub(super) fn add_instructions(self: &Arc<Self>, count: u64) {
        let total = self.instructions.fetch_add(count, Ordering::Relaxed).saturating_add(count);
        self.upgrade_if_worth(total.saturating_sub(self.instructions_at_forecast.load(Ordering::Relaxed)));
    }

    /// Takes the forecast of a search. It begins with a call in which no seed has started.
    pub(super) fn forecast(self: &Arc<Self>, started_seeds: u64, remaining_seeds: u64) {
        self.instructions_at_forecast.store(self.instructions(), Ordering::Relaxed);
        let in_search = self.instructions().saturating_sub(self.instructions_before_search.load(Ordering::Relaxed));
        match in_search.checked_div(started_seeds) {
            Some(per_seed) => self.upgrade_if_worth(per_seed.saturating_mul(remaining_seeds)),
            None => self.instructions_before_search.store(self.instructions(), Ordering::Relaxed),
        }
    }

    /// Starts the move if it pays for this many instructions.
    ///
    /// It has a thread of its own, and the command does not wait for it at its end. A single process that outlasts it leaves optimised
    /// code in the cache for the next run.
    #[allow(clippy::disallowed_methods, reason = "a seed gives the same run with both compilers")]
    fn upgrade_if_worth(self: &Arc<Self>, instructions: u64) {
        let Some(upgrade) = &self.upgrade else { return };
        if instructions < upgrade.break_even || upgrade.has_started.swap(true, Ordering::Relaxed) {
            return;
        }

        let tiers = Arc::clone(self);
        OPTIMIZING.fetch_add(1, Ordering::Relaxed);
        std::thread::spawn(move || {
            tiers.upgrade.iter().for_each(Upgrade::run);
            OPTIMIZING.fetch_sub(1, Ordering::Relaxed);
        });
    }
}

impl Upgrade {
    fn run(&self) {
        // Processes wait for the result, so it must also arrive after a panic of the compiler.
        let compiled = catch_unwind(AssertUnwindSafe(|| {
            let places = Places::of(&self.module);
            Source::new(&self.module, places.as_ref()).plan(Compiler::Optimizing, self.cache.as_deref())?.compile()
        }));
        self.result.get_or_init(|| compiled.ok()?.ok());
    }
}
