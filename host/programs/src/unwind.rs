//! Turns the stack of a paused instance into lines of its source.
//!
//! | file | reads |
//! |---|---|
//! | `go` | the tables that Go's runtime has in its memory |
//! | `guest` | the line tables of a Raft guest in Rust |
//!
//! A Rust program has its lines in its `CallSites`.

pub(crate) mod go;
mod guest;

use crate::rewrite::call_sites::CallSites;
use raftbox_observe::source::{Frame, Waiter};
use raftbox_sim::engine::wasmtime::{Paused, Unwinder};
use std::sync::{Arc, OnceLock};
use wasmparser::{KnownCustom, Parser, Payload};
use wasmtime::WasmBacktrace;

/// A call outside the standard library, with the name of the dependency that contains it, or `None` in the user's own code.
type Found = (Option<String>, Frame);

/// Keeps the calls that help most: the user's own, the innermost one of each dependency, and all of the outermost dependency.
fn choose(all: &[Found]) -> Vec<Frame> {
    let runs = Vec::from_iter(all.chunk_by(|one, other| one.0 == other.0));
    let kept = runs.iter().enumerate().flat_map(|(place, run)| match run[0].0 {
        Some(_) if place + 1 < runs.len() => &run[..1],
        _ => run,
    });
    kept.map(|(_, frame)| frame.clone()).collect()
}

/// Whether raftbox has added a source file to a library, as it does with a tap.
fn is_added(file: &str) -> bool {
    file.rsplit('/').next().is_some_and(|name| name.starts_with("raftbox_"))
}

/// Returns the unwinder for a Go module. It finds no calls in another one.
fn of_go() -> Unwinder {
    let tables = OnceLock::new();
    Arc::new(move |Paused { memory, registers, .. }| {
        let both = registers
            .and_then(|registers| Some((registers, tables.get_or_init(|| go::Tables::find(memory)).as_ref()?)));
        both.map(|(registers, tables)| choose(&tables.stack(memory, registers))).unwrap_or_default()
    })
}

/// Returns the unwinder for a program.
pub(crate) fn of_program(call_sites: Option<Arc<CallSites>>) -> Unwinder {
    let Some(call_sites) = call_sites else { return of_go() };
    Arc::new(move |paused| of_thread(&call_sites, paused.stack))
}

/// Returns the calls of a thread in a Rust program.
pub(crate) fn of_thread(call_sites: &CallSites, stack: &WasmBacktrace) -> Vec<Frame> {
    call_sites.frames(stack).filter(|frame| !is_added(&frame.file)).collect()
}

/// Returns the goroutines that wait. It finds none in the memory of another program.
pub(crate) fn goroutines(memory: &[u8]) -> Vec<Waiter> {
    go::Tables::find(memory).map(|tables| tables.parked(memory)).unwrap_or_default()
}

/// Returns the unwinder for a Raft guest, if it is in Go or has line tables. `admitted` is its module as it runs, and `folder`
/// is that of its crate.
#[must_use]
pub fn of_guest(module: &[u8], admitted: &[u8], folder: &str) -> Option<Unwinder> {
    if crate::rewrite::go_stacks::is_go(module) {
        return Some(of_go());
    }
    let calls = guest::calls(module, admitted, folder)?;
    Some(Arc::new(move |paused| {
        let known = paused.stack.frames().iter().filter_map(|frame| calls.get(&frame.module_offset()?));
        choose(&Vec::from_iter(known.flatten().cloned()))
    }))
}

/// Returns the name and the version of the compiler that a module names.
#[must_use]
pub fn compiler(module: &[u8]) -> Option<String> {
    Parser::new(0).parse_all(module).flatten().find_map(|payload| {
        let Payload::CustomSection(section) = payload else { return None };
        let KnownCustom::Producers(fields) = section.as_known() else { return None };
        let mut tools = fields.into_iter().flatten().flat_map(|field| field.values).flatten();
        tools.find(|tool| ["Go", "rustc"].contains(&tool.name)).map(|tool| format!("{} {}", tool.name, tool.version))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tap_is_hidden_but_no_folder_of_a_user() {
        assert!(is_added("raft-0.7.0/src/raftbox_tap.rs") && !is_added("example.com/raftbox_demo/main.go"));
    }

    #[test]
    fn a_stack_keeps_own_calls_and_the_entry_into_each_dependency() {
        let chosen = |names: &str| {
            let found = |name: &str| {
                let frame =
                    Frame { function: name.into(), file: String::new(), line: 1, in_dependency: name.contains('.') };
                (name.split_once('.').map(|(package, _)| package.into()), frame)
            };
            let all = Vec::from_iter(names.split(' ').map(found));
            Vec::from_iter(choose(&all).into_iter().map(|frame| frame.function)).join(" ")
        };
        assert_eq!(chosen("db.sync db.commit save serve"), "db.sync save serve");
        assert_eq!(
            chosen("db.sync db.commit raft.append raft.lead raft.run raft.go"),
            "db.sync raft.append raft.lead raft.run raft.go"
        );
    }
}
