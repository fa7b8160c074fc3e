//! Tiered compilation: starts a program with wasmtime's quick compiler, and upgrades it to faster code when that
//! pays.
//!
//! Optimising costs time for each byte of code, and saves time for each instruction that runs. So there is a number of
//! instructions at which it breaks even: 3 billion for 1 MB of code. A search, which runs the program with many seeds,
//! gives a forecast of its remaining work. The upgrade starts when that exceeds the break-even. Without a forecast,
//! it starts when the program has run that many instructions, which at worst costs twice as much as the best choice.
//!
//! A user who has repeated a search will probably go on. So a search adds the instructions of earlier commands, their
//! [`Tally`], to its forecast. A single seed has no forecast, so it never waits for the compiler on their account.
//!
//! A Go program has a third tier. It begins [split](crate::split) into modules that later builds can reuse. That code
//! is a little slower than a whole module, so a long search compiles the whole one.
//!
//! A process keeps the code with which it has started. The choice changes no run, unless the native stack overflows. If
//! the two compilers would count the instructions of a program differently, it always gets the optimising one.

use super::compiled::{Compiled, Source};
use super::engines::Compiler;
use super::tally::Tally;
use crate::rewrite::call_sites::CallSites;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Optimising one byte of code pays off after this many executed instructions. For a server on hashicorp/raft, a byte
/// takes about 3.5 µs, and an instruction saves about 1.2 ns. A faster processor shortens both.
const BREAK_EVEN_PER_BYTE: u64 = 3_000;
/// The same for the upgrade from optimised split code to a whole module, which saves about 0.09 ns for each
/// instruction.
const WHOLE_BREAK_EVEN_PER_BYTE: u64 = 40_000;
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

/// Whether a new process takes the code that is ready, and does not wait for the optimising compiler.
static SKIPS_WAIT: AtomicBool = AtomicBool::new(false);

/// Sets whether new processes wait for the optimising compiler, as they do by default. Faster code no longer repays
/// that wait once a search starts no more seeds.
pub fn set_waits_for_compiler(waits: bool) {
    SKIPS_WAIT.store(!waits, Ordering::Relaxed);
}

/// The machine code of a program, which can get faster.
pub(super) struct Tiers {
    first: Compiled,
    /// The possible upgrades, with the fastest code first.
    upgrades: Vec<Upgrade>,
    /// The bytes of the program, if it can be upgraded.
    module: Vec<u8>,
    /// The size of its code.
    code_bytes: usize,
    cache: Option<PathBuf>,
    /// The instructions that all its processes have run.
    instructions: AtomicU64,
    /// That number at the start of the current search.
    instructions_before_search: AtomicU64,
    /// That number at the last forecast. Only later instructions start an upgrade by themselves, so a search near its
    /// end makes none.
    instructions_at_forecast: AtomicU64,
}

/// The code that a program can be upgraded to.
#[derive(Clone, Copy)]
enum Tier {
    /// Optimised code, which is split if the program allows that.
    Optimized,
    /// One optimised module for a program that could be split.
    Whole,
}

/// An upgrade to faster code.
struct Upgrade {
    tier: Tier,
    /// The instructions after which the upgrade has paid for itself.
    break_even: u64,
    tally: Tally,
    has_started: AtomicBool,
    /// `None` if the optimising compiler has failed. The first code gives the same runs, so it stays in use.
    result: OnceLock<Option<Compiled>>,
}

impl Tiers {
    /// Compiles a program with this compiler. Without one, it takes the one that gives the first result sooner.
    pub(super) fn new(source: &Source<'_>, cache: Option<&Path>, compiler: Option<Compiler>) -> wasmtime::Result<Self> {
        let chosen = source.plan(compiler.unwrap_or(Compiler::Optimizing), cache)?;
        let bytes_to_optimize = chosen.bytes_to_compile();
        if compiler.is_some() {
            return Ok(Self::starting_with(chosen.compile()?, Vec::new(), source, cache));
        }

        let mut upgrades = Vec::new();
        if source.can_split() {
            let whole = source.plan_fastest(cache)?;
            if whole.bytes_to_compile() == 0 {
                return Ok(Self::starting_with(whole.compile()?, upgrades, source, cache));
            }
            // Compiling the whole module makes optimising the split one unnecessary, so subtract that work. Subtract
            // only three quarters of it, because the split code could also be reused after an edit.
            let extra_bytes = whole.bytes_to_compile().saturating_sub(bytes_to_optimize * 3 / 4);
            let break_even = WHOLE_BREAK_EVEN_PER_BYTE * extra_bytes as u64;
            upgrades.push(Upgrade::new(Tier::Whole, break_even, whole.tally_file(None)));
        }

        // The quick compiler does not support all processors and instructions. If it fails, the optimising one takes
        // over.
        if source.compilers_agree()
            && bytes_to_optimize > NEGLIGIBLE_BYTES
            && let Ok(quick) = source.plan(Compiler::Baseline, cache)
            && quick.bytes_to_compile() < COMPILE_TIME_RATIO * bytes_to_optimize
        {
            let tally_file = chosen.tally_file(quick.base_key());
            if let Ok(first) = quick.compile() {
                upgrades.push(Upgrade::new(
                    Tier::Optimized,
                    BREAK_EVEN_PER_BYTE * bytes_to_optimize as u64,
                    tally_file,
                ));
                return Ok(Self::starting_with(first, upgrades, source, cache));
            }
        }
        Ok(Self::starting_with(chosen.compile()?, upgrades, source, cache))
    }

    fn starting_with(first: Compiled, upgrades: Vec<Upgrade>, source: &Source<'_>, cache: Option<&Path>) -> Self {
        Self {
            first,
            module: if upgrades.is_empty() { Vec::new() } else { source.bytes.to_vec() },
            code_bytes: source.code_bytes(),
            upgrades,
            cache: cache.map(Path::to_owned),
            instructions: AtomicU64::new(0),
            instructions_before_search: AtomicU64::new(0),
            instructions_at_forecast: AtomicU64::new(0),
        }
    }

    /// Returns the code for a new process.
    ///
    /// It waits for an upgrade that has started, because slow runs would only take the cores from the compiler. It
    /// stops waiting when `is_interrupted` says so.
    pub(super) fn current(&self, is_interrupted: &dyn Fn() -> bool) -> &Compiled {
        let waits = || !SKIPS_WAIT.load(Ordering::Relaxed) && !is_interrupted();
        while self.upgrades.iter().any(Upgrade::is_running) && waits() {
            std::thread::sleep(INTERRUPT_POLL);
        }
        self.upgrades.iter().find_map(|upgrade| upgrade.result.get()?.as_ref()).unwrap_or(&self.first)
    }

    pub(super) fn instructions(&self) -> u64 {
        self.instructions.load(Ordering::Relaxed)
    }

    /// Counts instructions that a process has run.
    pub(super) fn add_instructions(self: &Arc<Self>, count: u64) {
        let total = self.instructions.fetch_add(count, Ordering::Relaxed).saturating_add(count);
        for upgrade in self.upgrades.iter().take_while(|upgrade| !upgrade.has_started()) {
            upgrade.tally.add(count);
        }

        let since_forecast = total.saturating_sub(self.instructions_at_forecast.load(Ordering::Relaxed));
        self.upgrade_if_worth(|_| since_forecast);
    }

    /// Estimates the remaining instructions of a search from its progress, and upgrades if that pays. A call with
    /// `started_seeds` of 0 marks the start of a search.
    pub(super) fn forecast(self: &Arc<Self>, started_seeds: u64, remaining_seeds: u64) {
        self.instructions_at_forecast.store(self.instructions(), Ordering::Relaxed);
        let in_search = self.instructions().saturating_sub(self.instructions_before_search.load(Ordering::Relaxed));
        match in_search.checked_div(started_seeds) {
            // No process would wait for the compiler, so the command would end before it.
            Some(_) if remaining_seeds == 0 => {}
            Some(per_seed) => {
                let remaining = per_seed.saturating_mul(remaining_seeds);
                self.upgrade_if_worth(|upgrade| remaining.saturating_add(upgrade.tally.earlier));
            }
            None => self.instructions_before_search.store(self.instructions(), Ordering::Relaxed),
        }
    }

    /// Starts the upgrade to the fastest code that pays. `expected` returns the instructions that an upgrade would run.
    ///
    /// The upgrade compiles on a thread of its own, and raftbox does not wait for that thread when it exits. If it
    /// finishes in time, the cache has the optimised code for the next run, even if no process of this run uses it.
    #[allow(clippy::disallowed_methods, reason = "a seed gives the same run with both compilers")]
    fn upgrade_if_worth(self: &Arc<Self>, expected: impl Fn(&Upgrade) -> u64) {
        // Once an upgrade has started, the whole module saves no other compilation. It must then repay its full cost.
        let has_upgraded = self.upgrades.iter().any(Upgrade::has_started);
        let min_break_even = if has_upgraded { WHOLE_BREAK_EVEN_PER_BYTE * self.code_bytes as u64 } else { 0 };
        let is_due =
            |upgrade: &Upgrade| upgrade.has_started() || expected(upgrade) >= upgrade.break_even.max(min_break_even);
        let Some(index) = self.upgrades.iter().position(is_due) else { return };
        if self.upgrades[index].has_started.swap(true, Ordering::Relaxed) {
            return;
        }

        let tiers = Arc::clone(self);
        OPTIMIZING.fetch_add(1, Ordering::Relaxed);
        std::thread::spawn(move || {
            tiers.upgrades[index].run(&tiers.module, tiers.cache.as_deref());
            OPTIMIZING.fetch_sub(1, Ordering::Relaxed);
        });
    }
}

impl Upgrade {
    fn new(tier: Tier, break_even: u64, tally_file: Option<PathBuf>) -> Self {
        let tally = Tally::open(tally_file, break_even);
        Self { tier, break_even, tally, has_started: AtomicBool::new(false), result: OnceLock::new() }
    }

    fn has_started(&self) -> bool {
        self.has_started.load(Ordering::Relaxed)
    }

    fn is_running(&self) -> bool {
        self.has_started() && self.result.get().is_none()
    }

    fn run(&self, module: &[u8], cache: Option<&Path>) {
        // Processes wait for the result, so it must also arrive after a panic of the compiler.
        let compiled = catch_unwind(AssertUnwindSafe(|| {
            let call_sites = CallSites::of(module);
            let source = Source::new(module, call_sites.as_ref());
            let plan = match self.tier {
                Tier::Optimized => source.plan(Compiler::Optimizing, cache),
                Tier::Whole => source.plan_fastest(cache),
            };
            plan?.compile()
        }));
        self.result.get_or_init(|| compiled.ok()?.ok());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[test]
    fn a_new_process_waits_for_the_compiler_only_until_the_search_stops() {
        let module = wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "_start")))"#).unwrap();
        let source = Source::new(&module, None);
        let mut tiers = Tiers::new(&source, None, Some(Compiler::Optimizing)).unwrap();
        // This upgrade never ends.
        tiers.upgrades.push(Upgrade { has_started: true.into(), ..Upgrade::new(Tier::Whole, 0, None) });

        let polls = Cell::new(0);
        tiers.current(&|| {
            polls.set(polls.get() + 1);
            set_waits_for_compiler(polls.get() < 2);
            polls.get() == 5
        });
        set_waits_for_compiler(true);
        assert_eq!(polls.get(), 2);
    }
}
