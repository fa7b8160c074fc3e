//! Rewrites a module so that every engine runs it alike, and so that its memory and its globals are its whole state.
//!
//! The host runs a Raft node as a WebAssembly module, and snapshots it by copying its memory and its globals. Ordinary
//! toolchains write modules that use floats, let their memory grow, hide the stack pointer and call WASI. [`Needs::of`]
//! finds these cases, and [`rewrite`] handles them inside the module, so that no engine needs special support. The
//! *arena* is the fixed amount of memory that a node gets.
//!
//! | part | change |
//! |---|---|
//! | `code` | a NaN gets fixed bits; a counter replaces the growth of memory; mutable floats become integers |
//! | `wasi` | functions that serve WASI within the module |
//! | `functions`, `sections` | number all functions anew, and write the module |
//! | `counters` | counts loops and calls, and the depth of recursion |
//! | `names` | keeps the names of functions |
//! | `frames` | finds the functions that can recurse, and estimates their stack frames |
//!
//! A module that needs none of these changes keeps its bytes. The counters are a step of their own, see
//! [`Admitted::metered`](super::Admitted::metered).

mod code;
pub(super) mod counters;
mod frames;
mod functions;
mod names;
mod sections;
pub(super) mod wasi;

use super::module::{GlobalVariable, Module};
use super::{Global, PAGE};
use code::CodeRewriter;
use functions::Functions;
use raftbox_abi::boundary::Type;
use sections::Writer;
use wasm_encoder::ValType;
use wasm_encoder::reencode::Error;
use wasmparser::Operator;

/// The prefix of the exports that raftbox adds.
pub(super) const ADDED_EXPORT_PREFIX: &str = "raftbox ";

/// The changes that a module needs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Needs {
    /// The number of float operators whose NaNs need fixed bits.
    pub(super) floats: u64,
    /// Whether its memory can grow.
    pub(super) grows: bool,
    /// Whether mutable globals are not exported, or are floats.
    pub(super) globals: bool,
    /// The number of WASI functions that it imports.
    pub(super) wasi: usize,
    /// Its start function.
    pub(super) start: Option<u32>,
}

impl Needs {
    pub(super) fn of(module: &Module<'_>) -> wasmparser::Result<Self> {
        let mut needs = Self { start: module.start, ..Self::default() };
        needs.wasi = module.imports.iter().filter(|import| import.module == wasi::MODULE).count();
        for (index, global) in (module.imported_globals..).zip(&module.globals) {
            let is_hidden = global.mutable && module.global_export(index).is_none();
            needs.globals |= is_hidden || mutable_float_type(global).is_some();
        }
        for body in &module.bodies {
            for operator in body.get_operators_reader()? {
                let operator = operator?;
                needs.floats += u64::from(code::nan_result_type(&operator).is_some());
                needs.grows |= matches!(operator, Operator::MemoryGrow { .. });
            }
        }
        Ok(needs)
    }

    /// Whether the module can run as it is.
    pub(super) fn is_nothing(&self) -> bool {
        let Self { floats, grows, globals, wasi, start } = self;
        *floats == 0 && !grows && !globals && *wasi == 0 && start.is_none()
    }

    /// Describes the changes, one item each.
    pub(super) fn describe(&self, memory_bytes: u64) -> Vec<String> {
        let Self { floats, grows, globals, wasi, start } = self;
        let mut changes = Vec::new();
        let mut add = |needed: bool, change: String| {
            if needed {
                changes.push(change);
            }
        };
        add(*floats > 0, format!("the NaNs of {floats} float operators have the same bits in every engine"));
        add(*grows, format!("memory grows up to {memory_bytes} bytes, the arena of a node"));
        add(*globals, "snapshots include the globals that were not exported".to_owned());
        add(*wasi > 0, format!("{wasi} functions of WASI are served within the module"));
        add(start.is_some(), "the start function runs as `_initialize`".to_owned());
        changes
    }
}

/// A rewritten module.
pub(super) struct Rewritten {
    pub(super) bytes: Vec<u8>,
    /// The size of its memory in pages. WASI needs one page more than the arena.
    pub(super) pages: u64,
    /// Its mutable globals.
    pub(super) globals: Vec<Global>,
}

/// A global that raftbox adds, with its first value.
type AddedGlobal = (ValType, i64);

/// Writes a module with its changes, and a memory for an arena of `pages` pages.
///
/// # Errors
/// If the module is not valid.
pub(super) fn rewrite(module: &Module<'_>, bytes: &[u8], needs: Needs, pages: u64) -> Result<Rewritten, Error> {
    let has_wasi = needs.wasi > 0;
    let first_added_global = to_u32(module.globals.len());
    let mut added_globals: Vec<AddedGlobal> = Vec::new();

    // The module must not see the real size of its memory if it expects to grow, or if WASI has added a page.
    let mut size_global = None;
    if needs.grows || has_wasi {
        let linked_pages = module.memories.first().map_or(0, |memory| memory.initial).min(pages);
        let initial_pages = if needs.grows { linked_pages } else { pages };
        added_globals.push((ValType::I32, i64::from(to_u32(initial_pages))));
        size_global = Some(first_added_global);
    }

    let shim = wasi::Shim::new(first_added_global + to_u32(added_globals.len()), pages * PAGE);
    if has_wasi {
        added_globals.extend(wasi::GLOBALS);
    }

    let globals = mutable_globals(module, &added_globals);
    let writer = Writer {
        module,
        bytes,
        functions: Functions::new(module, needs, &shim),
        code: CodeRewriter { module, size_global, pages_max: pages },
        added_globals,
        pages: pages + u64::from(has_wasi),
    };
    Ok(Rewritten { pages: writer.pages, bytes: writer.write()?, globals })
}

/// Converts a count to `u32`. Every count in a valid module fits.
fn to_u32(count: impl TryInto<u32>) -> u32 {
    count.try_into().unwrap_or(u32::MAX)
}

/// Returns the type of a global that is a mutable float.
fn mutable_float_type(global: &GlobalVariable) -> Option<ValType> {
    match global.kind {
        wasmparser::ValType::F32 if global.mutable => Some(ValType::F32),
        wasmparser::ValType::F64 if global.mutable => Some(ValType::F64),
        _ => None,
    }
}

/// Returns the name under which raftbox exports a global.
fn added_export_name(global: u32) -> String {
    format!("{ADDED_EXPORT_PREFIX}global {global}")
}

/// Returns the mutable globals after the changes.
fn mutable_globals(module: &Module<'_>, added_globals: &[AddedGlobal]) -> Vec<Global> {
    let mut globals = Vec::new();
    for (index, global) in (0..).zip(&module.globals) {
        if global.mutable {
            let name = module.global_export(index).map_or_else(|| added_export_name(index), str::to_owned);
            let has_32_bits = matches!(global.kind, wasmparser::ValType::I32 | wasmparser::ValType::F32);
            globals.push(Global { name, kind: if has_32_bits { Type::I32 } else { Type::I64 } });
        }
    }

    for (index, (ty, _)) in (to_u32(module.globals.len())..).zip(added_globals) {
        let kind = if *ty == ValType::I32 { Type::I32 } else { Type::I64 };
        globals.push(Global { name: added_export_name(index), kind });
    }
    globals
}
