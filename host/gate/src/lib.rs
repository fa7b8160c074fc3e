//! The gate checks whether a WebAssembly module can run as a *guest*: a Raft node that the simulator calls directly.
//!
//! The seed alone must determine a run, so all WebAssembly engines must run the guest in the same way. The simulator
//! saves a guest by copying its memory and its globals, so a guest must keep no other state. The gate reads the whole
//! module and proves both. It rewrites the parts in which the output of ordinary toolchains breaks these rules, and
//! reports every other problem as a *finding*.
//!
//! | part | contents |
//! |---|---|
//! | [`admit`] | the entry point: returns [`Admitted`] or [`Refusal`] for the bytes of a module |
//! | `module` | reads the sections of a module |
//! | `boundary` | checks imports and exports against the lists in [`raftbox_abi::boundary`] |
//! | `state` | checks the memory, globals, tables and segments |
//! | `operator` | checks every operator of the code |
//! | [`declaration`] | reads the guest's own declaration |
//! | `arena` | changes the size of the memory, and no other byte |
//! | `rewrite` | rewrites floats, a growing memory, globals without an export, and WASI |
//! | [`budget`] | the limits of a turn: loops, calls and recursion |
//! | [`portable`] | an admitted guest as bytes, for the page |
//! | [`script`] | joins a script with its interpreter |
//! | `refusal` | describes the problems of a module |
//!
//! A module must pass two checks. wasmparser validates it with only those features that all engines run in the same
//! way. This is enough for safety, but wasmparser stops at the first mistake, and reports only a byte offset. The
//! checks of the gate find all mistakes, and describe how to fix them. They also cover the rules of raftbox: known
//! imports, one memory, and constant tables.
//!
//! A module can loop or recurse without end, and its bytes do not show this. [`Admitted::metered`] adds counters that
//! end such a *turn*, one call into the guest.

mod arena;
mod boundary;
pub mod budget;
mod declaration;
mod module;
mod operator;
pub mod portable;
mod refusal;
mod rewrite;
pub mod script;
mod state;
#[cfg(test)]
mod tests;

pub use declaration::declaration;
pub use refusal::{FINDINGS_MAX, Finding, Refusal};

use module::Module;
use raftbox_abi::boundary::{EXPORTS, IMPORTS, MEMORY, Type};
use raftbox_scenario::Declaration;
use refusal::{Findings, NAME_CHARS_MAX, line};
use rewrite::{Needs, counters};
use std::fmt;
use wasmparser::{Validator, WasmFeatures};

/// The maximum size of a module in bytes.
pub const MODULE_BYTES_MAX: u64 = 64 << 20;
/// The maximum size of a module that runs in a browser. Chromium compiles no larger module synchronously.
pub const BROWSER_MODULE_BYTES_MAX: u64 = 8 << 20;
/// The maximum size of a guest's memory in bytes.
pub const MEMORY_BYTES_MAX: u64 = 256 << 20;
/// The maximum number of elements in a guest's tables.
pub const TABLE_ELEMENTS_MAX: u64 = 64 << 10;
/// The size of a WebAssembly memory page in bytes.
const PAGE: u64 = 64 << 10;

/// The features that all engines run in the same way, apart from the bits of a NaN, which the gate rewrites. It rejects
/// all others: SIMD, threads, 64-bit and multiple memories, tail calls, exceptions, typed function references and
/// garbage collection.
///
/// LLVM needs `REFERENCE_TYPES`, because it encodes the table index of `call_indirect` as in this proposal.
const FEATURES: WasmFeatures = WasmFeatures::MUTABLE_GLOBAL
    .union(WasmFeatures::FLOATS)
    .union(WasmFeatures::SIGN_EXTENSION)
    .union(WasmFeatures::BULK_MEMORY)
    .union(WasmFeatures::SATURATING_FLOAT_TO_INT)
    .union(WasmFeatures::MULTI_VALUE)
    .union(WasmFeatures::REFERENCE_TYPES)
    .union(WasmFeatures::GC_TYPES);

/// A module that can run as a guest, with the facts that its host needs. `raftbox lint` prints its `Display` form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admitted {
    /// The module, with the requested memory size and all other changes.
    pub bytes: Vec<u8>,
    /// The fixed size of its memory.
    pub memory_bytes: u64,
    /// Its mutable globals, in the order of the module. Together with the memory, they are the whole state.
    pub globals: Vec<Global>,
    /// Whether it exports `inspect`.
    pub has_inspect: bool,
    /// Whether it exports `describe`.
    pub has_describe: bool,
    /// Whether it exports `_initialize`, which the host then calls once before all other functions.
    pub has_initialize: bool,
    /// Its imports, in the order of [`IMPORTS`].
    pub imports: Vec<&'static str>,
    /// The number of functions that it defines.
    pub functions: u32,
    /// The size of their code in bytes.
    pub code_bytes: u64,
    /// The changes that the module needed, in words. Without any, only the size of its memory can differ.
    pub changes: Vec<String>,
    /// The declaration of the guest.
    pub declaration: Declaration,
}

impl Admitted {
    /// Returns the module with a [`budget`] for each turn. The host needs it for guests that it does not trust.
    ///
    /// # Panics
    /// If the bytes are not those of an admitted module.
    #[must_use]
    pub fn metered(self) -> Self {
        let bytes = counters::metered(&self.bytes).expect("an admitted module can be read");
        Self { bytes, ..self }
    }
}

/// A mutable global of a module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Global {
    /// The first name under which the module exports it.
    pub name: String,
    /// Its type.
    pub kind: Type,
}

/// Checks whether a module can run as a guest. If `arena` is set, its memory gets this size in bytes, rounded up to
/// whole pages of 64 KiB.
///
/// # Errors
///
/// If the module has problems. The error describes the first [`FINDINGS_MAX`] of them.
pub fn admit(bytes: &[u8], arena: Option<u64>) -> Result<Admitted, Refusal> {
    // A guest that is a script has its source in a custom section after its interpreter's module. The rewrite drops
    // custom sections, so this one is split off and appended again.
    let (module, _) = script::split(bytes);
    let mut admitted = admit_module(module, arena, None)?;
    admitted.bytes.extend_from_slice(&bytes[module.len()..]);
    Ok(admitted)
}

/// Does the same as [`admit`] for a module to which the debugger has added an import with this name.
///
/// # Errors
/// As for [`admit`].
pub fn admit_with_import(bytes: &[u8], arena: u64, name: &str) -> Result<Admitted, Refusal> {
    admit_module(bytes, Some(arena), Some(name))
}

fn admit_module(bytes: &[u8], arena: Option<u64>, added_import: Option<&str>) -> Result<Admitted, Refusal> {
    let mut findings = Findings::default();
    if let Some(finding) = not_a_module(bytes) {
        findings.add(finding);
        return Err(findings.refusal());
    }
    let size = bytes.len() as u64;
    check_size(size, &mut findings);

    // The gate cannot read an invalid module. A valid module with unsupported features can be read if all features are
    // on. The findings of the gate then describe the problem better than the validator does.
    let strict_validation = Validator::new_with_features(FEATURES).validate_all(bytes).map(drop);
    let features = if strict_validation.is_ok() { FEATURES } else { WasmFeatures::all() };
    if strict_validation.is_err()
        && let Err(error) = Validator::new_with_features(features).validate_all(bytes)
    {
        findings.damaged(&error, bytes);
        return Err(findings.refusal());
    }

    let admitted = check_and_rewrite(bytes, features, arena, added_import, &mut findings).unwrap_or_else(|error| {
        findings.damaged(&error, bytes);
        None
    });
    if let Err(error) = strict_validation
        && !findings.explain_features()
    {
        findings.beyond_features(&error);
    }

    match admitted {
        Some(admitted) if findings.is_empty() => Ok(admitted),
        _ => Err(findings.refusal()),
    }
}

/// Returns an admitted module with a memory of `arena` bytes, rounded up to whole pages of 64 KiB. The caller must know
/// that the static data of the module fits.
///
/// # Panics
/// If the bytes are not a module, which is impossible for an admitted one.
#[must_use]
pub fn resize(admitted: &[u8], arena: u64) -> Vec<u8> {
    arena::resize(admitted, arena.div_ceil(PAGE)).expect("an admitted module can be walked")
}

/// Checks each part of a valid module, and then makes the changes that it needs. Returns `None` if there are findings.
fn check_and_rewrite(
    bytes: &[u8],
    features: WasmFeatures,
    arena: Option<u64>,
    added_import: Option<&str>,
    findings: &mut Findings,
) -> wasmparser::Result<Option<Admitted>> {
    let module = Module::read(bytes, features)?;
    let needs = Needs::of(&module)?;

    let imports = boundary::imports(&module, added_import, findings);
    let optional = boundary::exports(&module, findings);
    let memory_bytes = state::memory(&module, arena, &needs, findings);
    let globals = state::globals(&module, findings);
    state::tables(&module, findings);
    let declaration = declaration::checked(&module.declaration, findings);
    operator::check(&module, findings)?;
    let Some(memory_bytes) = memory_bytes.filter(|_| findings.is_empty()) else { return Ok(None) };

    let pages = memory_bytes / PAGE;
    let (bytes, pages, globals) = if needs.is_nothing() {
        let bytes = arena::resize(bytes, pages)?;
        check_size(bytes.len() as u64, findings);
        (bytes, pages, globals)
    } else {
        let rewritten = rewrite::rewrite(&module, bytes, needs, pages).expect("a valid module can be written again");
        (rewritten.bytes, rewritten.pages, rewritten.globals)
    };

    let has = |name| optional.contains(&name);
    Ok(Some(Admitted {
        bytes,
        memory_bytes: pages * PAGE,
        globals,
        has_inspect: has("inspect"),
        has_describe: has("describe"),
        has_initialize: has("_initialize") || module.start.is_some(),
        imports,
        functions: u32::try_from(module.bodies.len()).unwrap_or(u32::MAX),
        code_bytes: module.bodies.iter().map(|body| body.as_bytes().len() as u64).sum(),
        changes: needs.describe(memory_bytes),
        declaration,
    }))
}

/// Checks the size of a module. A larger memory can add a few bytes to it.
fn check_size(size: u64, findings: &mut Findings) {
    if size > MODULE_BYTES_MAX {
        findings.found("module", format!("{size} bytes, but a guest can have at most {MODULE_BYTES_MAX}"), SMALLER);
    }
}

/// The way to make a module smaller.
const SMALLER: &str = "optimise for size, and strip names and debug information";

/// Checks whether the page can run an admitted module.
///
/// # Errors
/// If the module is too large for browsers.
pub fn fits_browser(admitted: &[u8]) -> Result<(), Refusal> {
    let size = admitted.len();
    if size as u64 <= BROWSER_MODULE_BYTES_MAX {
        return Ok(());
    }
    let what = format!("{size} bytes, but browsers compile at most {BROWSER_MODULE_BYTES_MAX} bytes at once");
    let remedy = format!("{SMALLER}, or run it in the terminal");
    Err(Refusal { findings: vec![Finding::new("module", what, remedy)], total: 1 })
}

/// Returns a finding if the bytes are not a core module. It guesses their kind, which helps more than "bad magic
/// number".
fn not_a_module(bytes: &[u8]) -> Option<Finding> {
    let finding = |what: &str, remedy: &str| Some(Finding::new("file", what, remedy));
    let text = bytes.trim_ascii_start();
    match bytes {
        [] => finding("empty", "use the .wasm file that the compiler wrote"),
        [0, b'a', b's', b'm', 1, 0, 0, 0, ..] => None,
        [0, b'a', b's', b'm', _, _, 1, 0, ..] => finding(
            "a WebAssembly component, not a core module",
            "build for wasm32-unknown-unknown, without cargo-component or wasm-tools component",
        ),
        [0, b'a', b's', b'm', rest @ ..] if rest.len() < 4 => {
            finding("incomplete: it ends within its first eight bytes", "build or copy it again")
        }
        [0, b'a', b's', b'm', ..] => finding("not version 1 of WebAssembly", "build for wasm32-unknown-unknown"),
        _ if text.starts_with(b"(") || text.starts_with(b";;") => {
            finding("WebAssembly text, not a binary module", "convert it with wat2wasm or wasm-tools parse")
        }
        _ => finding(
            "not WebAssembly: it does not start with the bytes 00 61 73 6d",
            "use the .wasm file that the compiler wrote",
        ),
    }
}

impl fmt::Display for Admitted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |items: &[&str]| match items {
            [] => "none".to_owned(),
            items => items.join(", "),
        };
        let globals: Vec<String> = self
            .globals
            .iter()
            .filter(|global| !global.name.starts_with(rewrite::ADDED_EXPORT_PREFIX))
            .map(|Global { name, kind }| format!("{}: {}", line(name, NAME_CHARS_MAX), boundary::value_type(*kind)))
            .collect();
        let globals: Vec<&str> = globals.iter().map(String::as_str).collect();
        let exports: Vec<&str> = [MEMORY].into_iter().chain(EXPORTS.iter().map(|export| export.name)).collect();
        let optional: Vec<&str> =
            [(self.has_inspect, "inspect"), (self.has_describe, "describe"), (self.has_initialize, "_initialize")]
                .into_iter()
                .filter_map(|(has, name)| has.then_some(name))
                .collect();

        writeln!(f, "module     {} bytes", self.bytes.len())?;
        writeln!(f, "code       {} bytes in {} functions", self.code_bytes, self.functions)?;
        writeln!(f, "memory     {} bytes, fixed", self.memory_bytes)?;
        writeln!(f, "globals    {}", list(&globals))?;
        writeln!(f, "imports    {} ({} of {})", list(&self.imports), self.imports.len(), IMPORTS.len())?;
        writeln!(f, "exports    {}", list(&exports))?;
        writeln!(f, "optional   {}", list(&optional))?;
        declaration::describe(&self.declaration, f)?;
        for change in &self.changes {
            write!(f, "\nrewritten  {change}")?;
        }
        Ok(())
    }
}
