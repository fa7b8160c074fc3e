//! Gets the machine code of a program from one compiler, or from the cache. `tiers` decides which compiler that is.
//!
//! There are three steps, so that the caller can compare the costs before it compiles anything:
//!
//! 1. A [`Source`] is the module, with the facts that decide how it is compiled.
//! 2. Its [`CompilePlan`] for one compiler knows how much code the cache lacks.
//! 3. [`Compiled`] is the machine code, linked to the system calls.
//!
//! A Go program can be [split](crate::split), so that it reuses the machine code of an earlier build, its *base*. Its
//! instances come from a [`Pool`] while that has free slots.

use super::bases::{SplitCode, SplitPlan};
use super::engines::{Compiler, Form, Kind, Pool, Slot};
use super::linked::Linked;
use super::tally::TALLY_EXTENSION;
use crate::calls;
use crate::ending::ProgramError;
use crate::rewrite::call_sites::CallSites;
use crate::rewrite::{self, go_stacks};
use crate::split::{self, GoModule};
use raftbox_sim::cache::{self, ModuleCache};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use wasmparser::{Parser, Payload};
use wasmtime::{Engine, Module, Result};
use xxhash_rust::xxh3::xxh3_128;

/// A module that is not compiled yet.
pub(super) struct Source<'a> {
    pub(super) bytes: &'a [u8],
    hash: u128,
    /// The call sites of a Rust program with threads.
    call_sites: Option<&'a CallSites>,
    /// Whether the host pauses its busy loops. Its count of instructions (*fuel*) then affects its runs.
    pauses_loops: bool,
    is_go: bool,
    /// The functions of a Go program that runs split.
    go_module: Option<GoModule<'a>>,
}

impl<'a> Source<'a> {
    pub(super) fn new(bytes: &'a [u8], call_sites: Option<&'a CallSites>) -> Self {
        let pauses_loops = call_sites.is_some() || calls::loops::is_used_by(bytes);
        let is_go = call_sites.is_none() && go_stacks::is_go(bytes);

        // A Go program that pauses no loops was built by an old release, or without raftbox. It will not be rebuilt
        // after edits, so splitting it would save nothing.
        let go_module = if is_go && pauses_loops { GoModule::read(bytes) } else { None };
        Self { bytes, hash: xxh3_128(bytes), call_sites, pauses_loops, is_go, go_module }
    }

    /// Whether both compilers count the same fuel for it, and notice the end of that fuel in the same function.
    pub(super) fn compilers_agree(&self) -> bool {
        self.can_split() || self.call_sites.is_some_and(|call_sites| call_sites.checks_fuel_after_copies)
    }

    /// Looks for the code that the cache has from this compiler. A Go program is split if that is possible.
    pub(super) fn plan(&self, compiler: Compiler, folder: Option<&Path>) -> Result<CompilePlan<'_>> {
        self.plan_with(compiler, self.go_module.as_ref(), folder)
    }

    /// Does the same for the fastest code. That is never split, so no later build can reuse it.
    pub(super) fn plan_fastest(&self, folder: Option<&Path>) -> Result<CompilePlan<'_>> {
        self.plan_with(Compiler::Optimizing, None, folder)
    }

    pub(super) fn can_split(&self) -> bool {
        self.go_module.is_some()
    }

    fn plan_with<'s>(
        &'s self,
        compiler: Compiler,
        split: Option<&'s GoModule<'s>>,
        folder: Option<&Path>,
    ) -> Result<CompilePlan<'s>> {
        let form = match split {
            Some(_) => Form::SplitGo,
            None if self.call_sites.is_some() => Form::Threads,
            None if self.pauses_loops => Form::WholeGo,
            None => Form::Plain,
        };
        let kind = Kind { compiler, form };
        let pool = if self.is_go { kind.pool() } else { None };
        let engine = match pool {
            Some(pool) => pool.engine.clone(),
            None => Engine::new(&kind.config())?,
        };

        // The cache keys of Go code include raftbox's version and the sources of its rewrites. A cached base has the
        // imports of another program, which another version of raftbox may lack.
        let rewriting = if self.is_go { [env!("CARGO_PKG_VERSION"), split::SOURCES].concat() } else { String::new() };
        let cache = ModuleCache::new(&engine, folder, &rewriting);
        let layout = match split {
            Some(go_module) => Layout::Split(SplitPlan::new(go_module, self.hash, cache)),
            None => Layout::Whole(cache),
        };
        Ok(CompilePlan { source: self, kind, pool, layout })
    }

    pub(super) fn code_bytes(&self) -> usize {
        for payload in Parser::new(0).parse_all(self.bytes) {
            if let Ok(Payload::CodeSectionStart { range, .. }) = payload {
                return range.len();
            }
        }
        0
    }

    fn compile_whole(&self, cache: &ModuleCache) -> Result<Module> {
        let module = cache.load_or_compile(self.hash, &|| {
            Ok(if self.is_go { rewrite::prepare_go(self.bytes) } else { self.bytes.to_vec() })
        })?;
        if module.get_export("_start").is_none() || module.get_export("memory").is_none() {
            wasmtime::bail!("the module is not a WASI command: it does not export `_start` and `memory`");
        }
        Ok(module)
    }
}

/// The work that one compiler has with a module.
pub(super) struct CompilePlan<'a> {
    source: &'a Source<'a>,
    kind: Kind,
    pool: Option<&'static Pool>,
    layout: Layout<'a>,
}

enum Layout<'a> {
    Whole(ModuleCache),
    Split(SplitPlan<'a>),
}

impl CompilePlan<'_> {
    /// Returns the bytes of code that the cache has no machine code for.
    pub(super) fn bytes_to_compile(&self) -> usize {
        match &self.layout {
            Layout::Whole(cache) if cache.contains(self.source.hash) => 0,
            Layout::Whole(_) => self.source.code_bytes(),
            Layout::Split(plan) => plan.bytes_to_compile(),
        }
    }

    /// Returns the key of the base with which a split program runs.
    pub(super) fn base_key(&self) -> Option<u128> {
        match &self.layout {
            Layout::Whole(_) => None,
            Layout::Split(plan) => Some(plan.base_key()),
        }
    }

    /// Returns the file that counts the instructions which have run without this code.
    ///
    /// The count must last as long as the code would. A new base outlives edits, so all builds that run on the same
    /// `slower_base` share its count. Any other code serves only this build.
    pub(super) fn tally_file(&self, slower_base: Option<u128>) -> Option<PathBuf> {
        match (&self.layout, slower_base) {
            (Layout::Split(plan), Some(key)) if plan.needs_new_base() => plan.cache.file(key, TALLY_EXTENSION),
            (Layout::Split(plan), _) => plan.cache.file(self.source.hash, TALLY_EXTENSION),
            (Layout::Whole(cache), _) => cache.file(self.source.hash, TALLY_EXTENSION),
        }
    }

    pub(super) fn compile(self) -> Result<Compiled> {
        let compiled_bytes = self.bytes_to_compile();
        let Self { source, kind, pool, layout } = self;
        let linked = match layout {
            Layout::Whole(cache) => Links::new(&source.compile_whole(&cache)?, None, kind)?,
            Layout::Split(plan) => {
                let check_imports = |data: &Module| Linked::new(data, None, kind.form, true).map(drop);
                let (data, code) = plan.compile(&check_imports)?;
                Links::new(&data, Some(code), kind)?
            }
        };
        Ok(Compiled { kind, compiled_bytes, linked, pool, spare: OnceLock::new() })
    }
}

/// A program, linked for both kinds of runs. Their system calls differ.
struct Links {
    as_test: Arc<Linked>,
    in_cluster: Arc<Linked>,
}

impl Links {
    fn new(main: &Module, split: Option<SplitCode>, kind: Kind) -> Result<Self> {
        Ok(Self {
            as_test: Arc::new(Linked::new(main, split.clone(), kind.form, false)?),
            in_cluster: Arc::new(Linked::new(main, split, kind.form, true)?),
        })
    }
}

/// A compiled program.
pub(super) struct Compiled {
    pub(super) kind: Kind,
    /// The bytes of code that the cache lacked.
    pub(super) compiled_bytes: usize,
    linked: Links,
    /// The pool whose engine has its modules.
    pool: Option<&'static Pool>,
    /// A copy for an engine without a pool, once the pool was full.
    spare: OnceLock<Result<Links, String>>,
}

impl Compiled {
    /// Returns the program for one process, with its slot if that comes from the pool.
    pub(super) fn prepare(&self, in_cluster: bool) -> Result<(Arc<Linked>, Option<Slot>), ProgramError> {
        let slot = self.pool.and_then(Pool::take);
        let links = if slot.is_some() || self.pool.is_none() { &self.linked } else { self.spare()? };
        Ok((Arc::clone(if in_cluster { &links.in_cluster } else { &links.as_test }), slot))
    }

    fn spare(&self) -> Result<&Links, ProgramError> {
        let spare = self.spare.get_or_init(|| self.copy_without_pool().map_err(|error| format!("{error:#}")));
        spare.as_ref().map_err(|error| ProgramError(error.clone()))
    }

    fn copy_without_pool(&self) -> Result<Links> {
        let engine = Engine::new(&self.kind.config())?;
        let original = &self.linked.as_test;
        let mut split = original.split.clone();
        if let Some(code) = &mut split {
            code.base = cache::copy(&code.base, &engine)?;
            code.delta = cache::copy(&code.delta, &engine)?;
        }
        Links::new(&cache::copy(original.main.module(), &engine)?, split, self.kind)
    }
}
