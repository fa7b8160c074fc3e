//! Reads a Rust program before it is rewritten, and finds its *points*: the places where the scheduler can interrupt a thread.
//!
//! A point at each atomic instruction would dilute the search: one `spawn` of tokio has dozens. So a point is a *call site*, where
//! other code calls a library. The call passes its site on, and the first atomic instruction inside is the point. Line tables say whose
//! code an instruction is, also after inlining.

use super::Done;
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
const COUNTING: [&str; 5] = ["upgrade", "strong_count", "weak_count", "Arc::try_unwrap", "Arc::get_mut"];

/// The byte before each atomic instruction, and the number that follows it in a fence.
pub(super) const ATOMIC: u8 = 0xfe;
pub(super) const FENCE: u8 = 3;
/// The calls of the host by which a loop can poll a file or a socket. They use up its slice of time.
const POLLS: [&str; 8] =
    ["fd_filestat_get", "fd_pread", "fd_read", "lock", "path_filestat_get", "path_open", "sock_accept", "udp_receive"];

/// Which interruptions are allowed before an atomic instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Weight {
    /// Nothing.
    Quiet = 0,
    /// Only a point. The instruction is inside a lock's code, where the end of a slice could make a thread seem to wait for a free lock.
    Point = 1,
    /// A point, or the end of a slice.
    Full = 2,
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

#[derive(Clone, Copy, PartialEq, Eq)]
enum Target {
    Function(u32),
    Pointer,
    Atomic,
}

/// A call or an atomic instruction outside of the libraries.
struct Use<'a> {
    at: usize,
    function: u32,
    target: Target,
    frame: Frame<'a>,
    /// The function of a library that was inlined there.
    inlined: Option<Frame<'a>>,
}

/// The site of a call, and whether it is a point.
#[derive(Clone, Copy)]
pub(super) struct Mark {
    pub(super) site: u32,
    pub(super) is_point: bool,
}

/// A property of functions that spreads from a callee to all its callers, such as "can throw".
#[derive(Default)]
struct Spreading {
    has: Vec<bool>,
    /// Each callee with a caller.
    calls: Vec<(u32, u32)>,
}

impl Spreading {
    fn add(&mut self, function: u32, target: Target) {
        match target {
            Target::Function(callee) => self.calls.push((callee, function)),
            _ => self.has[function as usize] = true,
        }
    }

    fn spread(&mut self) {
        self.calls.sort_unstable();
        let mut new: Vec<u32> = (0..).zip(&self.has).filter(|(_, has)| **has).map(|(number, _)| number).collect();
        while let Some(callee) = new.pop() {
            let calls = &self.calls[self.calls.partition_point(|call| call.0 < callee)..];
            let callers = calls.iter().take_while(|call| call.0 == callee).map(|call| call.1);
            new.extend(callers.filter(|caller| !std::mem::replace(&mut self.has[*caller as usize], true)));
        }
    }
}

#[derive(Default)]
pub(super) struct Survey<'a> {
    pub(super) imports: u32,
    /// The numbers of the imports in [`POLLS`].
    pub(super) polls: Vec<u32>,
    pub(super) globals: u32,
    /// Whether the user's code asks for the count of an `Arc`.
    sees_counts: bool,
    /// Whether the marked calls have one that asks for that count.
    has_counting_call: bool,
    types: Vec<FuncType>,
    /// The type of each function.
    kinds: Vec<u32>,
    exports: BTreeMap<&'a str, u32>,
    symbols: BTreeMap<u32, &'a str>,
    throws: Spreading,
    /// The functions of libraries that can reach an atomic instruction.
    steps: Spreading,
    files: BTreeMap<String, (Origin, Rc<str>)>,
    uses: Vec<Use<'a>>,
    /// These two are by the offsets of instructions.
    weights: BTreeMap<usize, Weight>,
    marks: BTreeMap<usize, Mark>,
}

fn count<T>(items: &[T]) -> u32 {
    u32::try_from(items.len()).expect("WebAssembly counts in 32 bits")
}

impl<'a> Survey<'a> {
    pub(super) fn new(bytes: &'a [u8], workspace: &Workspace) -> Done<(Self, CallSites)> {
        let (survey, places) = Self::default().of(bytes, workspace)?;
        if survey.has_counting_call {
            return Self { sees_counts: true, ..Self::default() }.of(bytes, workspace);
        }
        Ok((survey, places))
    }

    fn of(self, bytes: &'a [u8], workspace: &Workspace) -> Done<(Self, CallSites)> {
        let (mut survey, mut bodies) = (self, Vec::new());
        for payload in Parser::new(0).parse_all(bytes) {
            match payload? {
                Payload::TypeSection(types) => survey.types.extend(types.into_iter_err_on_gc_types().flatten()),
                Payload::ImportSection(imports) => {
                    let kind = |import| if let TypeRef::Func(kind) = import { Some(kind) } else { None };
                    for (name, kind) in imports.into_imports().flatten().filter_map(|it| Some((it.name, kind(it.ty)?)))
                    {
                        survey.polls.extend(POLLS.contains(&name).then_some(count(&survey.kinds)));
                        survey.kinds.push(kind);
                    }
                    survey.imports = count(&survey.kinds);
                }
                Payload::FunctionSection(kinds) => survey.kinds.extend(kinds.into_iter().flatten()),
                Payload::GlobalSection(globals) => survey.globals = globals.count(),
                Payload::ExportSection(all) => {
                    survey.exports.extend(all.into_iter().flatten().map(|it| (it.name, it.index)));
                }
                Payload::CodeSectionEntry(body) => bodies.push(body),
                Payload::CustomSection(section) => {
                    let KnownCustom::Name(parts) = section.as_known() else { continue };
                    let Some(Name::Function(names)) = parts.flatten().find(|it| matches!(it, Name::Function(_))) else {
                        continue;
                    };
                    survey.symbols.extend(names.into_iter().flatten().map(|it| (it.index, it.name)));
                }
                _ => {}
            }
        }
        let lines = LineTables::read(bytes).ok_or(Error::UserError("its line tables are damaged"))?;
        (survey.throws.has, survey.steps.has) = (vec![false; survey.kinds.len()], vec![false; survey.kinds.len()]);
        for (function, body) in (survey.imports..).zip(bodies) {
            survey.read(function, &body, &mut |survey, at| survey.frames(&lines, at, workspace))?;
        }
        survey.throws.spread();
        survey.steps.spread();
        let places = survey.places();
        Ok((survey, places))
    }

    /// Returns the frames of an instruction, the innermost first.
    fn frames(&mut self, lines: &LineTables<'a>, at: usize, workspace: &Workspace) -> Vec<Frame<'a>> {
        let mut frames = Vec::new();
        lines.for_each_frame(at, |path, line, function| {
            if !self.files.contains_key(path) {
                let (origin, file) = workspace.origin(path);
                self.files.insert(path.into(), (origin, file.into()));
            }
            let (origin, file) = self.files[path].clone();
            // Threads rarely see the count of an `Arc`. So a clone is no point, and a drop is one only if the user's code reads counts.
            let is_count = file.ends_with("alloc/src/sync.rs")
                && (function.contains("clone") || function.contains("drop") && !self.sees_counts);
            frames.push(Frame { origin: if is_count { Origin::Quiet } else { origin }, file, line, function });
        });
        frames
    }

    fn read(
        &mut self,
        function: u32,
        body: &FunctionBody<'_>,
        frames: &mut dyn FnMut(&mut Self, usize) -> Vec<Frame<'a>>,
    ) -> Done {
        let mut reader = body.get_operators_reader()?;
        while !reader.eof() {
            let (operator, at) = reader.read_with_offset()?;
            let target = match (operator, &body.as_bytes()[at - body.range().start..]) {
                (Operator::Call { function_index }, _) => Target::Function(function_index),
                (Operator::CallIndirect { .. }, _) => Target::Pointer,
                (_, [ATOMIC, which, ..]) if *which != FENCE => Target::Atomic,
                (Operator::Throw { .. }, _) => {
                    self.throws.add(function, Target::Pointer);
                    continue;
                }
                _ => continue,
            };
            let frames = frames(self, at);
            let user = frames.iter().position(|frame| matches!(frame.origin, Origin::Dependency | Origin::Own));
            let mut doers = frames.iter().filter(|frame| !frame.file.ends_with("core/src/sync/atomic.rs"));
            let is_quiet = frames.is_empty() || doers.next().is_some_and(|frame| frame.origin == Origin::Quiet);
            if target == Target::Atomic {
                let is_in_lock = frames.iter().any(|frame| frame.file.contains("std/src/sys/sync/"));
                self.weights.extend((!is_quiet).then_some((at, if is_in_lock { Weight::Point } else { Weight::Full })));
            } else {
                self.throws.add(function, target);
            }
            match user {
                _ if is_quiet => {}
                None => self.steps.add(function, target),
                Some(user) => {
                    let (frame, inlined) = (frames[user].clone(), frames[..user].last().cloned());
                    self.uses.push(Use { at, function, target, frame, inlined });
                }
            }
        }
        Ok(())
    }

    /// Marks the uses, and returns their sites.
    fn places(&mut self) -> CallSites {
        let (mut places, mut numbers, mut actions) = (CallSites::default(), BTreeMap::new(), BTreeMap::new());
        for uses in std::mem::take(&mut self.uses).chunk_by(|one, other| one.function == other.function) {
            let symbol = |function| self.symbols.get(&function).copied().unwrap_or_default();
            let name = origins::path_of(symbol(uses[0].function));
            for Use { at, target, frame, inlined, .. } in uses {
                let is_point = inlined.as_ref().is_none_or(|inlined| inlined.origin != Origin::Quiet)
                    && !matches!(target, Target::Function(callee) if !self.steps.has[*callee as usize]);
                if !is_point && frame.origin != Origin::Own {
                    continue;
                }
                let action = match (inlined, target) {
                    (Some(inner), _) if inner.file.ends_with("atomic.rs") => format!("Atomic::{}", inner.function),
                    (Some(inner), _) => origins::action(&inner.function),
                    (_, Target::Function(callee)) => {
                        actions.entry(*callee).or_insert_with(|| origins::action(symbol(*callee))).clone()
                    }
                    _ => "a call".into(),
                };

                // A function of the user can have such a name too, and must not change the run.
                let calls_library = is_point || inlined.is_some();
                let is_counting = COUNTING.iter().any(|name| action.ends_with(name));
                self.has_counting_call |= frame.origin == Origin::Own && calls_library && is_counting;

                // All copies of a call have one ID, wherever it is inlined. Its lowest bit is free for a mark.
                let place = format!("{} {action}", frame.file);
                let id = xxh3_64_with_seed(place.as_bytes(), frame.line.into()) >> 16 << 1;
                let (file, action) = (places.intern(&frame.file), places.intern(&action));
                let site = Site { id, file, line: frame.line, action, is_own: frame.origin == Origin::Own };
                // Line tables have no name for a closure, and no path for a function.
                let is_whole = frame.function.starts_with('{') || name.rsplit("::").next() == Some(&frame.function);
                let function = if is_whole { &name } else { &*frame.function };
                let site = *numbers.entry(site).or_insert_with(|| places.add(site, function));
                self.marks.insert(*at, Mark { site, is_point });
            }
        }
        places
    }

    pub(super) fn types(&self) -> u32 {
        count(&self.types)
    }

    pub(super) fn functions(&self) -> u32 {
        count(&self.kinds)
    }

    pub(super) fn results(&self, function: u32) -> &[ValType] {
        self.types[self.kinds[function as usize] as usize].results()
    }

    /// Whether a function has a symbol of Rust. One with `extern "C"` counts as C, in each build.
    pub(super) fn is_rust(&self, function: u32) -> bool {
        self.symbols.get(&function).is_some_and(|symbol| rustc_demangle::try_demangle(symbol).is_ok())
    }

    pub(super) fn can_throw(&self, function: u32) -> bool {
        self.throws.has[function as usize]
    }

    pub(super) fn export(&self, name: &str) -> Done<u32> {
        self.exports.get(name).copied().ok_or(Error::UserError("it lacks raftbox's part of the C library"))
    }

    pub(super) fn weight(&self, at: usize) -> Weight {
        self.weights.get(&at).copied().unwrap_or(Weight::Quiet)
    }

    pub(super) fn mark(&self, at: usize) -> Option<Mark> {
        self.marks.get(&at).copied()
    }
}
