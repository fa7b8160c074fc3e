//! Checks every operator in the code of a WebAssembly module, before raftbox runs it as a Raft node.
//!
//! Runs must be deterministic, and the host snapshots a node by copying only its memory and its globals. So this file
//! rejects operators that engines run differently, and operators that change other state, such as a table. Floats and
//! a growing memory pass, because [`rewrite`](super::rewrite) changes them. Each problem becomes a *finding*, with a
//! place, a description and a remedy.

use super::boundary;
use super::module::Module;
use super::refusal::Findings;
use std::collections::BTreeMap;
use wasmparser::{BlockType, FunctionBody, Operator, Result, ValType};

/// The reason why the gate rejects an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Simd,
    Threads,
    Table,
    Segment,
    Proposal(&'static str),
}

impl Reason {
    fn describe(self, operator: &str) -> String {
        match self {
            Reason::Simd => format!("SIMD operator `{operator}`"),
            Reason::Threads => format!("thread operator `{operator}`"),
            Reason::Table => format!("`{operator}`, but tables must not change"),
            Reason::Segment => format!("`{operator}`, but segments must not change"),
            Reason::Proposal(proposal) => {
                format!("`{operator}` from the proposal {}", proposal.replace('_', "-"))
            }
        }
    }

    fn remedy(self) -> &'static str {
        match self {
            Reason::Simd => "build without -C target-feature=+simd128",
            Reason::Threads => "build without -C target-feature=+atomics",
            Reason::Table => "snapshots do not include tables: call functions through a constant table",
            Reason::Segment => "snapshots do not include segments: build without threads",
            Reason::Proposal(_) => "engines run it differently: turn this feature off in the compiler",
        }
    }

    /// Whether it names a whole feature of WebAssembly, which wasmparser's validator also rejects.
    fn is_feature(self) -> bool {
        matches!(self, Reason::Simd | Reason::Threads | Reason::Proposal(_))
    }
}

/// The first rejected operator of a kind in a function, and the number of further ones.
struct Occurrence {
    operator: String,
    offset: usize,
    more: u64,
}

/// Checks the types and the code of every function. Each function has at most one finding for each reason.
pub(super) fn check(module: &Module<'_>, findings: &mut Findings) -> Result<()> {
    check_types(module, findings);
    for (index, body) in (module.imported_functions..).zip(&module.bodies) {
        let name = module.function(index);
        check_locals(body, &name, findings)?;
        for (reason, Occurrence { operator, offset, more }) in rejected_operators(body)? {
            let place = format!("{name} at offset {offset:#x}");
            let more = if more == 0 { String::new() } else { format!(" (and {more} more like it)") };
            let what = format!("{}{more}", reason.describe(&operator));
            if reason.is_feature() {
                findings.found_feature(place, what, reason.remedy());
            } else {
                findings.found(place, what, reason.remedy());
            }
        }
    }
    Ok(())
}

fn rejected_operators(body: &FunctionBody<'_>) -> Result<BTreeMap<Reason, Occurrence>> {
    let mut occurrences: BTreeMap<Reason, Occurrence> = BTreeMap::new();
    for operator in body.get_operators_reader()?.into_iter_with_offsets() {
        let (operator, offset) = operator?;
        let (proposal, name) = proposal_and_name(&operator);
        if let Some(reason) = reason_to_reject(&operator, proposal) {
            occurrences.entry(reason).and_modify(|occurrence| occurrence.more += 1).or_insert_with(|| Occurrence {
                operator: text_format_name(name),
                offset,
                more: 0,
            });
        }
    }
    Ok(occurrences)
}

/// Finds function types with vectors. Each finding names a function with this type.
fn check_types(module: &Module<'_>, findings: &mut Findings) {
    let mut first_function_by_type = BTreeMap::new();
    for (index, kind) in (0..).zip(&module.functions) {
        first_function_by_type.entry(*kind).or_insert(index);
    }

    for (index, function) in (0..).zip(&module.types) {
        let Some(function) = function else { continue };
        let mut values = function.params().iter().chain(function.results());
        let Some(value) = values.find_map(|value| engine_dependent(*value)) else { continue };
        let user = first_function_by_type.get(&index).copied();
        let place = user.map_or_else(|| format!("type {index}"), |user| module.function(user));
        let what = format!("{value} in its type {}", boundary::function_type(function));
        findings.found_feature(place, what, "build without -C target-feature=+simd128");
    }
}

fn check_locals(body: &FunctionBody<'_>, name: &str, findings: &mut Findings) -> Result<()> {
    for local in body.get_locals_reader()? {
        let (_, kind) = local?;
        if let Some(value) = engine_dependent(kind) {
            findings.found_feature(
                name,
                format!("{value} in a local of type {kind}"),
                "build without -C target-feature=+simd128",
            );
            return Ok(());
        }
    }
    Ok(())
}

fn engine_dependent(value: ValType) -> Option<&'static str> {
    match value {
        ValType::V128 => Some("a SIMD vector"),
        ValType::I32 | ValType::I64 | ValType::F32 | ValType::F64 | ValType::Ref(_) => None,
    }
}

/// Returns the reason to reject an operator, if there is one. It also rejects unknown operators.
fn reason_to_reject(operator: &Operator<'_>, proposal: &'static str) -> Option<Reason> {
    // These operators belong to accepted proposals, but can have a vector as their type.
    if let Operator::Block { blockty: BlockType::Type(ValType::V128) }
    | Operator::Loop { blockty: BlockType::Type(ValType::V128) }
    | Operator::If { blockty: BlockType::Type(ValType::V128) }
    | Operator::TypedSelect { ty: ValType::V128 } = operator
    {
        return Some(Reason::Simd);
    }

    match (proposal, operator) {
        ("mvp" | "sign_extension" | "saturating_float_to_int", _) => None,
        // `memory.init` only reads a segment. Segments never change, because the next arm rejects `data.drop`.
        ("bulk_memory", Operator::MemoryCopy { .. } | Operator::MemoryFill { .. } | Operator::MemoryInit { .. }) => {
            None
        }
        ("bulk_memory", Operator::DataDrop { .. }) => Some(Reason::Segment),
        ("bulk_memory", _) => Some(Reason::Table),
        ("reference_types", Operator::TableFill { .. } | Operator::TableSet { .. } | Operator::TableGrow { .. }) => {
            Some(Reason::Table)
        }
        (
            "reference_types",
            Operator::TypedSelect { .. }
            | Operator::RefNull { .. }
            | Operator::RefIsNull
            | Operator::RefFunc { .. }
            | Operator::TableGet { .. }
            | Operator::TableSize { .. },
        ) => None,
        ("simd" | "relaxed_simd", _) => Some(Reason::Simd),
        ("threads" | "shared_everything_threads", _) => Some(Reason::Threads),
        (proposal, _) => Some(Reason::Proposal(proposal)),
    }
}

/// Returns the proposal of an operator, and its name in wasmparser's visitor.
fn proposal_and_name(operator: &Operator<'_>) -> (&'static str, &'static str) {
    // wasmparser calls this macro with a list of all operators, such as `@mvp I32Add => visit_i32_add (...)`.
    macro_rules! table {
        ($(@$proposal:ident $op:ident $({ $($arg:ident: $type:ty),* })? => $visit:ident ($($_:tt)*))*) => {
            match operator {
                $(Operator::$op { .. } => (stringify!($proposal), stringify!($visit)),)*
                _ => ("unknown", "visit_unknown"),
            }
        };
    }
    wasmparser::for_each_operator!(table)
}

/// Returns the name of an operator in WebAssembly text: `visit_i32_atomic_rmw8_add_u` is `i32.atomic.rmw8.add_u`.
fn text_format_name(visitor: &str) -> String {
    const NAMESPACES: &[&str] = &[
        "i32", "i64", "f32", "f64", "v128", "i8x16", "i16x8", "i32x4", "i64x2", "f32x4", "f64x2", "memory", "table",
        "elem", "data", "local", "global", "ref", "struct", "array", "atomic", "any", "extern", "i31", "cont",
    ];
    let name = visitor.strip_prefix("visit_").unwrap_or(visitor);
    if name == "typed_select" {
        return "select".to_owned();
    }

    // A dot follows a namespace, `atomic` and the width of a read-modify-write. Other underscores stay.
    let Some((namespace, rest)) = name.split_once('_') else { return name.to_owned() };
    if !NAMESPACES.contains(&namespace) {
        return name.to_owned();
    }
    let Some(atomic) = rest.strip_prefix("atomic_") else { return format!("{namespace}.{rest}") };
    let rest = match atomic.split_once('_') {
        Some((width, change)) if width.starts_with("rmw") => format!("{width}.{change}"),
        _ => atomic.to_owned(),
    };
    format!("{namespace}.atomic.{rest}")
}
