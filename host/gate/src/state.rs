//! Checks the state of a WebAssembly module that is to run as a Raft node: its memory, globals, tables and segments.
//!
//! The host snapshots a node by copying its memory and its mutable globals, so nothing else may change. Later,
//! [`rewrite`](super::rewrite) exports the globals, and gives the memory a fixed size. The user can set that size, the
//! *arena*. Each problem becomes a *finding*, with a place, a description and a remedy.

use super::module::Module;
use super::refusal::Findings;
use super::rewrite::Needs;
use super::{Global, MEMORY_BYTES_MAX, PAGE, TABLE_ELEMENTS_MAX};
use raftbox_abi::boundary::{MEMORY, Type};
use raftbox_event::units::Size;
use wasmparser::{ExternalKind, MemoryType, ValType};

/// The unit for memory sizes in messages.
const MIB: u64 = 1 << 20;

/// The size of a memory that can grow, if no arena is set. Nodes have this size by default.
const DEFAULT_ARENA: u64 = 4 * MIB;

/// Checks the memory, and returns its size.
pub(super) fn memory(module: &Module<'_>, arena: Option<u64>, needs: &Needs, findings: &mut Findings) -> Option<u64> {
    let memory = match module.memories.as_slice() {
        [memory] => memory,
        [] => {
            // The check of the imports has already reported an imported memory.
            if module.imported_memories == 0 {
                findings.found("memory", "there is none", format!("define one, and export it as `{MEMORY}`"));
            }
            return None;
        }
        memories => {
            let what = format!("there are {}, but a guest can have only one", memories.len());
            findings.found_feature("memory", what, "keep all data in one memory");
            return None;
        }
    };

    let exported = module.exports.iter().find(|export| export.name == MEMORY);
    if exported.is_none_or(|export| export.kind != ExternalKind::Memory) {
        let what = format!("not exported as `{MEMORY}`");
        findings.found("memory", what, "the host passes bytes through it: export it");
    }
    if memory.shared {
        findings.found_feature("memory", "shared between threads", "build without threads and atomics");
    }
    if memory.memory64 {
        findings.found_feature("memory", "64-bit", "build for wasm32");
        return None;
    }
    if memory.page_size_log2.is_some() {
        findings.found_feature("memory", "the page size is not 64 KiB", "build with pages of 64 KiB");
    }

    let bytes = match arena {
        Some(arena) => size_for_arena(module, memory, arena, needs, findings)?,
        None => size_without_arena(memory, needs, findings)?,
    };
    check_data_segments(module, bytes, findings);
    Some(bytes)
}

/// Returns the size of a memory without an arena: as it was linked, with room to grow if the module needs it.
fn size_without_arena(memory: &MemoryType, needs: &Needs, findings: &mut Findings) -> Option<u64> {
    let linked = memory.initial.saturating_mul(PAGE);
    let declared_max = memory.maximum.map_or(u64::MAX, |maximum| maximum.saturating_mul(PAGE));
    let bytes = if needs.grows { linked.max(DEFAULT_ARENA.min(declared_max)) } else { linked };
    if bytes > MEMORY_BYTES_MAX {
        let what = format!("{bytes} bytes, but the maximum is {MEMORY_BYTES_MAX}");
        findings.found("memory", what, "link with a smaller --initial-memory, or set an arena");
        return None;
    }
    Some(bytes)
}

/// Returns the size of a memory for an arena of `arena` bytes.
fn size_for_arena(
    module: &Module<'_>,
    memory: &MemoryType,
    arena: u64,
    needs: &Needs,
    findings: &mut Findings,
) -> Option<u64> {
    let bytes = arena.div_ceil(PAGE).saturating_mul(PAGE);
    if bytes > MEMORY_BYTES_MAX {
        let what = format!("{arena} bytes, but the maximum is {MEMORY_BYTES_MAX}");
        findings.found("arena", what, "set a smaller arena");
        return None;
    }

    // Static data that starts as zero is in no segment. If the linker does not export the end of the data, only the
    // linked size is safe. An allocator that lets the memory grow also uses the rest of the linked size.
    let heap_base = module.exported_value("__heap_base").map(u64::from).filter(|_| !needs.grows);
    let linked = heap_base.unwrap_or_else(|| memory.initial.saturating_mul(PAGE));
    let end = linked.max(static_end(module).unwrap_or(0));
    if bytes < end {
        let what = match heap_base {
            Some(_) => format!("{arena} bytes, but the module's stack and data end at {end}"),
            None if needs.grows => format!("{arena} bytes, but the module starts with {end}"),
            None => format!("{arena} bytes, but the module was linked for {end} (it does not export `__heap_base`)"),
        };
        findings.found("arena", what, advise_larger_arena(end));
        return None;
    }
    Some(bytes)
}

/// Returns the advice for nodes that need `bytes` bytes of memory.
fn advise_larger_arena(bytes: u64) -> String {
    let size = Size(bytes.next_multiple_of(MIB));
    format!("give nodes more memory: `arena = \"{size}\"` in the scenario file, or --arena {size}")
}

/// Returns the end of the stack and the data, according to the segments and the exports of the linker.
fn static_end(module: &Module<'_>) -> Option<u64> {
    let linked =
        ["__data_end", "__stack_pointer"].into_iter().filter_map(|name| module.exported_value(name).map(u64::from));
    module.data.iter().filter_map(super::module::Segment::end).chain(linked).max()
}

/// Finds data segments that do not fit into the memory. No instance could start with such a segment.
fn check_data_segments(module: &Module<'_>, bytes: u64, findings: &mut Findings) {
    for (index, segment) in module.data.iter().enumerate() {
        match segment.end() {
            Some(end) if end <= bytes => {}
            Some(end) => {
                let what = format!("ends at {end}, but the memory ends at {bytes}");
                findings.found(format!("data segment {index}"), what, "link with a larger --initial-memory");
            }
            None => findings.found(
                format!("data segment {index}"),
                "its offset is not a constant",
                "link the complete module",
            ),
        }
    }
}

/// Checks the globals, and returns the mutable ones that are exported.
pub(super) fn globals(module: &Module<'_>, findings: &mut Findings) -> Vec<Global> {
    let mut globals = Vec::new();
    for (index, global) in (module.imported_globals..).zip(&module.globals) {
        let kind = match global.kind {
            ValType::I32 | ValType::F32 => Type::I32,
            ValType::I64 | ValType::F64 => Type::I64,
            ValType::V128 => {
                let remedy = "build without -C target-feature=+simd128";
                findings.found_feature(module.global(index), format!("has type {}", global.kind), remedy);
                continue;
            }
            ValType::Ref(_) if !global.mutable => continue,
            ValType::Ref(_) => {
                let what = format!("mutable, with type {}", global.kind);
                let remedy = "snapshots support only numbers: build without reference types";
                findings.found(module.global(index), what, remedy);
                continue;
            }
        };
        if let Some(name) = module.global_export(index).filter(|_| global.mutable) {
            globals.push(Global { name: name.to_owned(), kind });
        }
    }
    globals
}

/// Checks the size and the contents of the tables. The check of the code finds changes to tables.
pub(super) fn tables(module: &Module<'_>, findings: &mut Findings) {
    let elements = module.tables.iter().fold(0u64, |sum, table| sum.saturating_add(table.initial));
    if elements > TABLE_ELEMENTS_MAX {
        let what = format!("{elements} elements, but the maximum is {TABLE_ELEMENTS_MAX}");
        findings.found("table", what, "take the address of fewer functions");
    }

    for (index, segment) in module.elements.iter().enumerate() {
        let table = segment.target.checked_sub(module.imported_tables);
        let Some(table) = table.and_then(|table| module.tables.get(table as usize)) else {
            continue;
        };
        let place = format!("element segment {index}");
        match segment.end() {
            Some(end) if end <= table.initial => {}
            Some(end) => {
                let what = format!("ends at {end}, but the table ends at {}", table.initial);
                findings.found(place, what, "the linker has a bug: build again");
            }
            None => findings.found(place, "its offset is not a constant", "link the complete module"),
        }
    }
}
