//! Analyses the WebAssembly of a Rust program, before `lower` rewrites its threads and exceptions into plain code.
//!
//! The [`Survey`] finds the functions that can throw, and the *points*: where the scheduler can interrupt a thread.
//!
//! A point at each atomic instruction would dilute the search for races: one `spawn` of tokio has dozens. So a point is
//! a call into a *library*, which here is code for threads and tasks, such as `std::sync` or tokio. The thread can be
//! interrupted before the first atomic instruction inside that call:
//!
//! ```text
//! store.rs:41   self.map.lock()      a point: `Mutex::lock` can reach an atomic instruction
//! store.rs:42   map.len()            no point: it cannot. Its line is kept only to show stacks
//! store.rs:43   log::info!(..)       no point: a logger is *quiet*, which means that it never has points
//! ```
//!
//! DWARF's line tables give the source file of each instruction, also after inlining. The file decides its [`Origin`]:
//! quiet code, a library, another dependency, or the user's own code. The survey has three phases:
//!
//! 1. Read each function, and note its calls, throws and atomic instructions.
//! 2. Spread "can throw" and "can reach an atomic instruction" from each function to its callers.
//! 3. Give each point, and each call in the user's code, a [`Site`]: a number for its file, its line and its callee.
//!
//! A thread that never waits is also paused after each time *slice*: a fixed number of atomic instructions and polls.

use super::LowerResult;
use crate::rewrite::call_sites::{CallSites, Site};
use crate::rewrite::line_tables::LineTables;
use crate::rewrite::origins::{self, Origin, Workspace};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::rc::Rc;
use wasm_encoder::reencode::Error;
use wasmparser::{FuncType, FunctionBody, KnownCustom, Name, Operator, Parser, Payload, TypeRef, ValType};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The calls whose result depends on the count of an `Arc`.
const ARC_COUNT_CALLS: [&str; 5] = ["upgrade", "strong_count", "weak_count", "Arc::try_unwrap", "Arc::get_mut"];

/// The bits of a hash that the ID of a site keeps.
const SITE_HASH_BITS: u32 = 48;

/// The byte before each atomic instruction, and the number that follows it in a fence.
pub(super) const ATOMIC_PREFIX: u8 = 0xfe;
pub(super) const FENCE: u8 = 3;
/// The calls of the host by which a loop can poll a file or a socket. They use up its slice of time.
const POLLS: [&str; 8] =
    ["fd_filestat_get", "fd_pread", "fd_read", "lock", "path_filestat_get", "path_open", "sock_accept", "udp_receive"];

/// Which interruptions are allowed before an atomic instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Preemptible {
    Never = 0,
    /// The instruction is in a lock's code, where the end of a slice could make a thread seem to wait for a free lock.
    AtPoint = 1,
    AtPointOrSliceEnd = 2,
}

/// A place in the source. An instruction has one for each function that was inlined there, and one for its own.
#[derive(Clone)]
struct Frame<'a> {
    origin: Origin,
    file: Rc<str>,
    line: u32,
    /// The name, without its path and generics.
    function: Cow<'a, str>,
}

/// The callee of a call. An atomic instruction counts as a call too.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Target {
    Function(u32),
    Indirect,
    Atomic,
}

/// A call or an atomic instruction outside of the libraries.
struct OuterCall<'a> {
    offset: usize,
    /// The index of the function that contains it.
    function: u32,
    target: Target,
    /// Its innermost frame outside of the libraries.
    frame: Frame<'a>,
    /// The function of a library that was inlined there.
    inlined: Option<Frame<'a>>,
}

/// A call that has a site: the number of that site, and whether the call is a point.
#[derive(Clone, Copy)]
pub(super) struct MarkedCall {
    pub(super) site: u32,
    pub(super) is_point: bool,
}

/// A property of functions that spreads from a callee to all its callers, such as "can throw".
#[derive(Default)]
struct CallerProperty {
    /// Whether each function has it, by the index of the function.
    has: Vec<bool>,
    /// The edges of the call graph, as `(callee, caller)`.
    calls: Vec<(u32, u32)>,
}

impl CallerProperty {
    /// Notes a call or an atomic instruction in a function. An indirect call can reach anything.
    fn add(&mut self, function: u32, target: Target) {
        match target {
            Target::Function(callee) => self.calls.push((callee, function)),
            _ => self.has[function as usize] = true,
        }
    }

    /// Gives the property to all direct and indirect callers of the functions that have it.
    fn spread(&mut self) {
        // Sorted by callee, the callers of one function are adjacent.
        self.calls.sort_unstable();
        let mut worklist: Vec<u32> = (0..).zip(&self.has).filter(|(_, has)| **has).map(|(index, _)| index).collect();
        while let Some(function) = worklist.pop() {
            let first_call = self.calls.partition_point(|(callee, _)| *callee < function);
            for &(_, caller) in self.calls[first_call..].iter().take_while(|(callee, _)| *callee == function) {
                if !self.has[caller as usize] {
                    self.has[caller as usize] = true;
                    worklist.push(caller);
                }
            }
        }
    }
}

/// The results of the analysis.
#[derive(Default)]
pub(super) struct Survey<'a> {
    pub(super) import_count: u32,
    /// The indexes of the imports in [`POLLS`].
    pub(super) polls: Vec<u32>,
    pub(super) global_count: u32,
    /// Whether an earlier pass has found that the user's code asks for the count of an `Arc`.
    reads_arc_counts: bool,
    /// Whether this pass has found such a call.
    has_counting_call: bool,
    types: Vec<FuncType>,
    /// The type of each function.
    function_types: Vec<u32>,
    exports: BTreeMap<&'a str, u32>,
    symbols: BTreeMap<u32, &'a str>,
    throws: CallerProperty,
    /// The functions of libraries that can reach an atomic instruction.
    reaches_atomic: CallerProperty,
    /// The origin and the short path of each source file so far.
    files: BTreeMap<String, (Origin, Rc<str>)>,
    outer_calls: Vec<OuterCall<'a>>,
    // The results for single instructions, by their offsets in the module.
    preemptible_by_offset: BTreeMap<usize, Preemptible>,
    marked_calls: BTreeMap<usize, MarkedCall>,
}

fn count<T>(items: &[T]) -> u32 {
    u32::try_from(items.len()).expect("WebAssembly counts in 32 bits")
}

impl<'a> Survey<'a> {
    pub(super) fn new(bytes: &'a [u8], workspace: &Workspace) -> LowerResult<(Self, CallSites)> {
        let (survey, call_sites) = Self::default().run(bytes, workspace)?;
        if survey.has_counting_call {
            // That makes the drops of an `Arc` points, so the survey must begin again.
            return Self { reads_arc_counts: true, ..Self::default() }.run(bytes, workspace);
        }
        Ok((survey, call_sites))
    }

    fn run(mut self, bytes: &'a [u8], workspace: &Workspace) -> LowerResult<(Self, CallSites)> {
        let bodies = self.read_sections(bytes)?;
        let lines = LineTables::read(bytes).ok_or(Error::UserError("its line tables are damaged"))?;
        self.throws.has = vec![false; self.function_types.len()];
        self.reaches_atomic.has = vec![false; self.function_types.len()];
        for (function, body) in (self.import_count..).zip(bodies) {
            self.read_body(function, &body, &lines, workspace)?;
        }

        self.throws.spread();
        self.reaches_atomic.spread();
        let call_sites = self.mark_calls();
        Ok((self, call_sites))
    }

    /// Reads the declarations of a module, and returns the bodies of its functions.
    fn read_sections(&mut self, bytes: &'a [u8]) -> LowerResult<Vec<FunctionBody<'a>>> {
        let mut bodies = Vec::new();
        for payload in Parser::new(0).parse_all(bytes) {
            match payload? {
                Payload::TypeSection(types) => self.types.extend(types.into_iter_err_on_gc_types().flatten()),
                Payload::ImportSection(imports) => {
                    for import in imports.into_imports().flatten() {
                        let TypeRef::Func(type_index) = import.ty else { continue };
                        if POLLS.contains(&import.name) {
                            self.polls.push(self.function_count());
                        }
                        self.function_types.push(type_index);
                    }
                    self.import_count = self.function_count();
                }
                Payload::FunctionSection(type_indexes) => {
                    self.function_types.extend(type_indexes.into_iter().flatten());
                }
                Payload::GlobalSection(globals) => self.global_count = globals.count(),
                Payload::ExportSection(exports) => {
                    self.exports.extend(exports.into_iter().flatten().map(|export| (export.name, export.index)));
                }
                Payload::CodeSectionEntry(body) => bodies.push(body),
                Payload::CustomSection(section) => {
                    let KnownCustom::Name(subsections) = section.as_known() else { continue };
                    let function_names = subsections.flatten().find(|names| matches!(names, Name::Function(_)));
                    let Some(Name::Function(names)) = function_names else { continue };
                    self.symbols.extend(names.into_iter().flatten().map(|naming| (naming.index, naming.name)));
                }
                _ => {}
            }
        }
        Ok(bodies)
    }

    /// Returns the frames of an instruction, the innermost first.
    fn frames(&mut self, lines: &LineTables<'a>, offset: usize, workspace: &Workspace) -> Vec<Frame<'a>> {
        let mut frames = Vec::new();
        lines.for_each_frame(offset, |path, line, function| {
            if !self.files.contains_key(path) {
                let (origin, file) = workspace.origin(path);
                self.files.insert(path.into(), (origin, file.into()));
            }
            let (origin, file) = self.files[path].clone();
            // Threads rarely see the count of an `Arc`. So a clone is no point, and a drop is one only if the user's
            // code reads counts.
            let is_ignored_arc_count = file.ends_with("alloc/src/sync.rs")
                && (function.contains("clone") || (function.contains("drop") && !self.reads_arc_counts));
            frames.push(Frame {
                origin: if is_ignored_arc_count { Origin::Quiet } else { origin },
                file,
                line,
                function,
            });
        });
        frames
    }

    /// Notes the calls, throws and atomic instructions of a function.
    fn read_body(
        &mut self,
        function: u32,
        body: &FunctionBody<'_>,
        lines: &LineTables<'a>,
        workspace: &Workspace,
    ) -> LowerResult {
        let mut reader = body.get_operators_reader()?;
        while !reader.eof() {
            let (operator, offset) = reader.read_with_offset()?;
            let target = match (operator, &body.as_bytes()[offset - body.range().start..]) {
                (Operator::Call { function_index }, _) => Target::Function(function_index),
                (Operator::CallIndirect { .. }, _) => Target::Indirect,
                (_, [ATOMIC_PREFIX, opcode, ..]) if *opcode != FENCE => Target::Atomic,
                (Operator::Throw { .. }, _) => {
                    self.throws.has[function as usize] = true;
                    continue;
                }
                _ => continue,
            };
            if target != Target::Atomic {
                self.throws.add(function, target);
            }

            // Skip quiet code. The methods of the atomic types are thin wrappers, so the code that uses them decides.
            let frames = self.frames(lines, offset, workspace);
            let deciding_frame = frames.iter().find(|frame| !frame.file.ends_with("core/src/sync/atomic.rs"));
            if frames.is_empty() || deciding_frame.is_some_and(|frame| frame.origin == Origin::Quiet) {
                continue;
            }

            if target == Target::Atomic {
                let is_in_lock = frames.iter().any(|frame| frame.file.contains("std/src/sys/sync/"));
                let preemptible = if is_in_lock { Preemptible::AtPoint } else { Preemptible::AtPointOrSliceEnd };
                self.preemptible_by_offset.insert(offset, preemptible);
            }
            // Inside a library, this only matters to the callers. Outside of the libraries, it can be a point.
            match frames.iter().position(|frame| matches!(frame.origin, Origin::Dependency | Origin::Own)) {
                None => self.reaches_atomic.add(function, target),
                Some(index) => {
                    let frame = frames[index].clone();
                    let inlined = frames[..index].last().cloned();
                    self.outer_calls.push(OuterCall { offset, function, target, frame, inlined });
                }
            }
        }
        Ok(())
    }

    /// Whether a call can reach an atomic instruction of a library.
    fn is_point(&self, call: &OuterCall<'_>) -> bool {
        let is_quiet = call.inlined.as_ref().is_some_and(|inlined| inlined.origin == Origin::Quiet);
        let can_reach_atomic = match call.target {
            Target::Function(callee) => self.reaches_atomic.has[callee as usize],
            Target::Indirect | Target::Atomic => true,
        };
        !is_quiet && can_reach_atomic
    }

    fn symbol(&self, function: u32) -> &'a str {
        self.symbols.get(&function).copied().unwrap_or_default()
    }

    /// Returns the short name of the function that a call enters. `cache` has those of earlier direct calls.
    fn action(&self, call: &OuterCall<'_>, cache: &mut BTreeMap<u32, String>) -> String {
        match (&call.inlined, call.target) {
            (Some(inner), _) if inner.file.ends_with("atomic.rs") => format!("Atomic::{}", inner.function),
            (Some(inner), _) => origins::action(&inner.function),
            (None, Target::Function(callee)) => {
                cache.entry(callee).or_insert_with(|| origins::action(self.symbol(callee))).clone()
            }
            (None, _) => "a call".into(),
        }
    }

    /// Gives a site to each point, and to each call in the user's own code. Returns the table of those sites.
    fn mark_calls(&mut self) -> CallSites {
        let mut call_sites = CallSites::default();
        let mut site_numbers = BTreeMap::new();
        let mut action_cache = BTreeMap::new();
        for calls in std::mem::take(&mut self.outer_calls).chunk_by(|one, other| one.function == other.function) {
            let function_path = origins::path_of(self.symbol(calls[0].function));
            for call in calls {
                let frame = &call.frame;
                let is_own = frame.origin == Origin::Own;
                let is_point = self.is_point(call);
                if !is_point && !is_own {
                    continue;
                }
                let action = self.action(call, &mut action_cache);

                // Look for calls such as `strong_count`. A function of the user with such a name must not count.
                let calls_library = is_point || call.inlined.is_some();
                let is_counting = ARC_COUNT_CALLS.iter().any(|name| action.ends_with(name));
                self.has_counting_call |= is_own && calls_library && is_counting;

                // All copies of a call have one ID, wherever it is inlined. Its lowest bit is free for a mark.
                let file_and_action = format!("{} {action}", frame.file);
                let hash = xxh3_64_with_seed(file_and_action.as_bytes(), frame.line.into());
                let id = (hash >> (u64::BITS - SITE_HASH_BITS)) << 1;
                let file = call_sites.intern(&frame.file);
                let site = Site { id, file, line: frame.line, action: call_sites.intern(&action), is_own };

                // Line tables have no name for a closure, and no path for a function. The symbol has both.
                let is_named_by_symbol =
                    frame.function.starts_with('{') || function_path.rsplit("::").next() == Some(&frame.function);
                let function = if is_named_by_symbol { &function_path } else { &*frame.function };
                let site = *site_numbers.entry(site).or_insert_with(|| call_sites.add(site, function));
                self.marked_calls.insert(call.offset, MarkedCall { site, is_point });
            }
        }
        call_sites
    }

    pub(super) fn type_count(&self) -> u32 {
        count(&self.types)
    }

    pub(super) fn function_count(&self) -> u32 {
        count(&self.function_types)
    }

    pub(super) fn results(&self, function: u32) -> &[ValType] {
        self.types[self.function_types[function as usize] as usize].results()
    }

    /// Whether a function has a symbol of Rust. One with `extern "C"` counts as C, in each build.
    pub(super) fn is_rust(&self, function: u32) -> bool {
        self.symbols.get(&function).is_some_and(|symbol| rustc_demangle::try_demangle(symbol).is_ok())
    }

    pub(super) fn can_throw(&self, function: u32) -> bool {
        self.throws.has[function as usize]
    }

    /// Returns the index of an exported function.
    pub(super) fn export(&self, name: &str) -> LowerResult<u32> {
        self.exports.get(name).copied().ok_or(Error::UserError("it lacks raftbox's part of the C library"))
    }

    pub(super) fn preemptible(&self, offset: usize) -> Preemptible {
        self.preemptible_by_offset.get(&offset).copied().unwrap_or(Preemptible::Never)
    }

    pub(super) fn marked_call(&self, offset: usize) -> Option<MarkedCall> {
        self.marked_calls.get(&offset).copied()
    }
}
