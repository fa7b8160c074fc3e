//! Chooses which cached machine code a Go program reuses, and compiles the rest.
//!
//! The program is [split](crate::split) into three modules. The *base* has all functions of some earlier build, and is
//! usually in the cache. The *delta* has the functions that the base lacks, and the *data* has the memory. This file
//! compares the program with the cached bases, and takes the one with the smallest delta. If each delta would be too
//! large, the program becomes a new base.

use crate::split::{BaseIndex, GoModule, Reuse, encode};
use raftbox_sim::cache::{self, ModuleCache};
use std::fs;
use wasmtime::{Error, Module, Result};
use xxhash_rust::xxh3::xxh3_128;

/// The extension of a file with a [`BaseIndex`].
const INDEX_EXTENSION: &str = "base";
/// A program is compared with this many bases, the most recently used ones. So a full cache does not slow a start.
const CANDIDATES_MAX: usize = 32;
/// A delta has at most 1/`DELTA_SHARE` of the code. Each edit compiles it again, so a larger one is worth a new base.
const DELTA_SHARE: usize = 5;
/// A base has at most this many times the functions of the program. Each start loads all of it.
const BASE_SIZE_FACTOR: usize = 2;

/// The compiled code of a split program.
#[derive(Clone)]
pub(super) struct SplitCode {
    pub(super) base: Module,
    pub(super) delta: Module,
    /// The slot of `_start` in Go's table.
    pub(super) entry_slot: u32,
}

/// The way in which one compiler gets the code of a program.
pub(super) struct SplitPlan<'a> {
    program: &'a GoModule<'a>,
    /// The hash of the whole program.
    program_key: u128,
    /// The key that the program would have as a base.
    own_base_key: u128,
    pub(super) cache: ModuleCache,
    /// `None` if the program gets a base of its own.
    reuse: Option<Reuse>,
}

impl<'a> SplitPlan<'a> {
    /// Chooses the base that leaves the least code to compile.
    pub(super) fn new(program: &'a GoModule<'a>, program_key: u128, cache: ModuleCache) -> Self {
        let own_base = BaseIndex::of(program);
        let mut plan = Self { program, program_key, own_base_key: own_base.key, cache, reuse: None };
        if plan.cache.contains(own_base.key) {
            plan.reuse = Some(Reuse::new(program, own_base));
            return plan;
        }

        let mut delta_bytes_max = program.code_bytes() / DELTA_SHARE;
        for file in plan.cache.newest_files(INDEX_EXTENSION).iter().take(CANDIDATES_MAX) {
            let contents = fs::read(file).unwrap_or_default();
            let Some(base) = cache::intact(&contents).and_then(BaseIndex::decode) else { continue };
            let is_too_large = base.function_count() > BASE_SIZE_FACTOR * own_base.function_count();
            if is_too_large || !plan.cache.contains(base.key) {
                continue;
            }

            let reuse = Reuse::new(program, base);
            if reuse.delta_bytes < delta_bytes_max {
                delta_bytes_max = reuse.delta_bytes;
                plan.reuse = Some(reuse);
            }
        }
        plan
    }

    pub(super) fn needs_new_base(&self) -> bool {
        self.reuse.is_none()
    }

    pub(super) fn base_key(&self) -> u128 {
        self.reuse.as_ref().map_or(self.own_base_key, |reuse| reuse.base.key)
    }

    /// Returns the bytes of code that the cache has no machine code for.
    pub(super) fn bytes_to_compile(&self) -> usize {
        match &self.reuse {
            None => self.program.code_bytes(),
            Some(reuse) if self.cache.contains(self.key("delta", reuse)) => 0,
            Some(reuse) => reuse.delta_bytes,
        }
    }

    /// Returns the data module and the code.
    ///
    /// `check_imports` gets the data module first. A base with an import that the host lacks must not reach other
    /// programs.
    pub(super) fn compile(mut self, check_imports: &dyn Fn(&Module) -> Result<()>) -> Result<(Module, SplitCode)> {
        // The chosen base can be damaged, or another process has just removed it. Then the program gets its own.
        let cached_base = self.reuse.as_ref().and_then(|reuse| self.cache.load(reuse.base.key));
        let reuse = match self.reuse.take() {
            Some(reuse) if cached_base.is_some() => reuse,
            _ => Reuse::new(self.program, BaseIndex::of(self.program)),
        };

        let data = self.cache.load_or_compile(self.key("data", &reuse), &|| {
            encode::data(self.program, &reuse).ok_or_else(|| Error::msg("a data segment is invalid"))
        })?;
        check_imports(&data)?;
        let delta = self.cache.load_or_compile(self.key("delta", &reuse), &|| {
            encode::delta(self.program, &reuse).ok_or_else(|| Error::msg("a global is invalid"))
        })?;
        let base = match cached_base {
            Some(base) => base,
            None => self.cache.load_or_compile(reuse.base.key, &|| Ok(encode::base(self.program)))?,
        };

        // This offers a new base to other programs. For an old one, it records the use and repairs a damaged index.
        if let Some(file) = self.cache.file(reuse.base.key, INDEX_EXTENSION) {
            cache::keep(&file, &reuse.base.encode());
        }
        Ok((data, SplitCode { base, delta, entry_slot: self.program.entry_slot() }))
    }

    /// Returns the key of a module that depends on both the program and its base.
    fn key(&self, role: &str, reuse: &Reuse) -> u128 {
        xxh3_128(format!("{role} {} {}", self.program_key, reuse.base.key).as_bytes())
    }
}
