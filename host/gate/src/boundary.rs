//! Checks that a WebAssembly module has the imports and exports of a *guest*: a Raft node that raftbox can run.
//!
//! [`raftbox_abi::boundary`] lists those functions. [`admit`](super::admit) calls this file, and each mismatch becomes
//! a *finding* with a place, a problem and a remedy:
//!
//! ```text
//! import `raftbox.sned`: unknown; did you mean `send`?
//! ```

use super::module::Module;
use super::refusal::{Findings, quoted};
use super::rewrite::{ADDED_EXPORT_PREFIX, wasi};
use raftbox_abi::boundary::{EXPORTS, Function, IMPORTS, MODULE, OPTIONAL_EXPORTS, Type};
use strsim::osa_distance;
use wasmparser::{Export, ExternalKind, FuncType, Import, TypeRef, ValType};

/// Checks the imports, and returns their names in the order of the guest interface.
///
/// `added` names an import that the debugger has added, and that needs no check.
pub(super) fn imports(module: &Module<'_>, added: Option<&str>, findings: &mut Findings) -> Vec<&'static str> {
    for import in module.imports.iter().filter(|import| added != Some(import.name)) {
        check_import(module, import, findings);
    }
    let used = |name: &str| module.imports.iter().any(|import| import.module == MODULE && import.name == name);
    IMPORTS.iter().map(|import| import.name).filter(|name| used(name)).collect()
}

fn check_import(module: &Module<'_>, import: &Import<'_>, findings: &mut Findings) {
    let place = format!("import {}", quoted(&format!("{}.{}", import.module, import.name)));
    let TypeRef::Func(index) = import.ty else {
        let (what, remedy) = match import.ty {
            TypeRef::Memory(_) => ("memory", "define it in the module: link without --import-memory"),
            TypeRef::Table(_) => ("table", "define it in the module: link without --import-table"),
            TypeRef::Global(_) => ("global", "define it in the module: link the complete module"),
            TypeRef::Tag(_) => ("tag", "build without exceptions"),
            TypeRef::Func(_) | TypeRef::FuncExact(_) => ("function of an exact type", "import an ordinary function"),
        };
        return findings.found(place, format!("a {what}, but the host provides only functions"), remedy);
    };

    if import.module == wasi::MODULE {
        return check_wasi_import(module, import, index, place, findings);
    }
    if import.module != MODULE {
        let what = format!("not from the module `{MODULE}`, which is the only one that the host provides");
        return findings.found(place, what, remedy_for_foreign_import(import));
    }

    let Some(expected) = IMPORTS.iter().find(|known| known.name == import.name) else {
        let remedy = match closest_spelling(import.name, IMPORTS.iter().map(|known| known.name)) {
            Some(name) => format!("did you mean `{name}`?"),
            None => format!("the host provides {}", names(IMPORTS)),
        };
        return findings.found(place, "unknown", remedy);
    };
    let actual = module.types.get(index as usize).and_then(Option::as_ref);
    if !actual.is_some_and(|actual| has_signature(actual, expected)) {
        findings.found(
            place,
            format!("has type {}, but the host provides {}", type_or_unknown(actual), signature(expected)),
            "correct its declaration, or build against the same version of raftbox-abi",
        );
    }
}

/// Checks an import of WASI. This crate later replaces it with a function inside the module.
fn check_wasi_import(module: &Module<'_>, import: &Import<'_>, index: u32, place: String, findings: &mut Findings) {
    let actual = module.types.get(index as usize).and_then(Option::as_ref);
    match actual.and_then(|actual| wasi::has_right_type(import.name, actual)) {
        Some(true) => {}
        Some(false) => {
            let what = format!("has type {}, which is not its type in WASI preview 1", type_or_unknown(actual));
            findings.found(place, what, "correct its declaration, or build for wasm32-wasip1");
        }
        None => findings.found(place, "not a function of WASI preview 1", "build for wasm32-wasip1"),
    }
}

/// Returns the advice for an import from another module. Most of these imports have a known cause.
fn remedy_for_foreign_import(import: &Import<'_>) -> String {
    let known = IMPORTS.iter().any(|known| known.name == import.name);
    if known {
        format!("name the module: #[link(wasm_import_module = \"{MODULE}\")]")
    } else if import.module.starts_with("wasi") {
        "a guest can use only WASI preview 1, without threads: build for wasm32-wasip1".to_owned()
    } else if import.module.starts_with("__wbindgen") || import.module == "wbg" {
        "a guest has no JavaScript: remove the crate that needs wasm-bindgen (often getrandom)".to_owned()
    } else if import.module == "env" {
        "the linker did not find this symbol: define it, or remove its uses".to_owned()
    } else {
        format!("a guest can import only from `{MODULE}`: remove this import")
    }
}

/// Checks the exports, and returns the names of the optional ones.
pub(super) fn exports(module: &Module<'_>, findings: &mut Findings) -> Vec<&'static str> {
    for expected in EXPORTS {
        match module.exports.iter().find(|export| export.name == expected.name) {
            Some(export) => check_export(module, export, expected, findings),
            None => report_missing_export(module, expected, findings),
        }
    }

    for export in module.exports.iter().filter(|export| export.name.starts_with(ADDED_EXPORT_PREFIX)) {
        let remedy = "use another name, or use the original of a module that raftbox changed";
        findings.found(format!("export {}", quoted(export.name)), "a name that raftbox uses", remedy);
    }

    let mut optional = Vec::new();
    for expected in OPTIONAL_EXPORTS {
        if let Some(export) = module.exports.iter().find(|export| export.name == expected.name) {
            check_export(module, export, expected, findings);
            optional.push(expected.name);
        }
    }
    optional
}

fn check_export(module: &Module<'_>, export: &Export<'_>, expected: &Function, findings: &mut Findings) {
    let place = format!("export `{}`", expected.name);
    if export.kind != ExternalKind::Func {
        let what = format!("a {}, not a function", kind_name(export.kind));
        return findings.found(place, what, format!("export a function {}", signature(expected)));
    }
    let actual = module.function_type(export.index);
    if !actual.is_some_and(|actual| has_signature(actual, expected)) {
        findings.found(
            place,
            format!("has type {}, but the host expects {}", type_or_unknown(actual), signature(expected)),
            "correct its signature, or build against the same version of raftbox-abi",
        );
    } else if export.index < module.imported_functions {
        // Engines differ in how they call an import that a module exports.
        findings.found(place, "an exported import", "export a function that the module defines");
    }
}

fn report_missing_export(module: &Module<'_>, expected: &Function, findings: &mut Findings) {
    let others = module.exports.iter().map(|export| export.name).filter(|name| {
        let listed = |list: &[Function]| list.iter().any(|known| known.name == *name);
        !listed(EXPORTS) && !listed(OPTIONAL_EXPORTS)
    });
    let remedy = match closest_spelling(expected.name, others) {
        Some(name) => format!("is {} a misspelling of it?", quoted(name)),
        None => {
            format!("export a function {} (in Rust: raftbox_abi::export_node!)", signature(expected))
        }
    };
    findings.found(format!("export `{}`", expected.name), "missing", remedy);
}

fn kind_name(kind: ExternalKind) -> &'static str {
    match kind {
        ExternalKind::Func | ExternalKind::FuncExact => "function",
        ExternalKind::Table => "table",
        ExternalKind::Memory => "memory",
        ExternalKind::Global => "global",
        ExternalKind::Tag => "tag",
    }
}

fn has_signature(actual: &FuncType, expected: &Function) -> bool {
    let same = |actual: &[ValType], expected: &[Type]| {
        actual.len() == expected.len()
            && actual.iter().zip(expected).all(|(actual, expected)| *actual == value_type(*expected))
    };
    same(actual.params(), expected.parameters) && same(actual.results(), expected.result.as_slice())
}

pub(super) fn value_type(kind: Type) -> ValType {
    match kind {
        Type::I32 => ValType::I32,
        Type::I64 => ValType::I64,
    }
}

fn signature(function: &Function) -> String {
    let values = |types: &[Type]| types.iter().map(|kind| value_type(*kind)).collect::<Vec<_>>();
    format_signature(&values(function.parameters), &values(function.result.as_slice()))
}

fn type_or_unknown(function: Option<&FuncType>) -> String {
    function.map_or_else(|| "unknown".to_owned(), function_type)
}

/// Returns the type of a function, for example `(i32, i64) -> i32`.
pub(super) fn function_type(function: &FuncType) -> String {
    format_signature(function.params(), function.results())
}

fn format_signature(parameters: &[ValType], results: &[ValType]) -> String {
    // A type can have a thousand parameters, and the first few are enough to recognize it.
    const SHOWN_TYPES_MAX: usize = 8;
    let list = |types: &[ValType]| {
        let mut shown: Vec<String> = types.iter().take(SHOWN_TYPES_MAX).map(ToString::to_string).collect();
        if types.len() > SHOWN_TYPES_MAX {
            shown.push("...".to_owned());
        }
        shown.join(", ")
    };
    match results {
        [result] => format!("({}) -> {result}", list(parameters)),
        results => format!("({}) -> ({})", list(parameters), list(results)),
    }
}

fn names(functions: &[Function]) -> String {
    functions.iter().map(|function| function.name).collect::<Vec<_>>().join(", ")
}

/// Returns the candidate that is closest to a name, if the name can be a misspelling of it.
fn closest_spelling<'a>(name: &str, candidates: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let normalize = |name: &str| name.replace('-', "_").to_ascii_lowercase();
    let name = normalize(name);
    candidates
        // A misspelling differs by at most two edits, and in at most half of the name.
        .filter(|candidate| candidate.len().abs_diff(name.len()) <= 2)
        .map(|candidate| (osa_distance(&name, &normalize(candidate)), candidate))
        .filter(|(distance, candidate)| *distance <= 2 && distance * 2 <= candidate.len())
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}
