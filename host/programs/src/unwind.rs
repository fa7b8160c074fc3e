//! Turns the stack of a paused WebAssembly instance into lines of its source.
//!
//! To explain a failure, raftbox replays the run, and shows the code behind its important events. The engine then calls
//! an [`Unwinder`] from this file during a call of the host. The module is a *program*, an ordinary server or test, or
//! a *guest*, a Raft node that was written for raftbox.
//!
//! | module | source of its lines | file |
//! |---|---|---|
//! | a program or a guest in Go | the tables that Go's runtime has in its memory | `go` |
//! | a guest in Rust | its line tables | `guest` |
//! | a program in Rust | its `CallSites`, which raftbox adds when it builds the program | |
//!
//! Each list of frames begins with the innermost one.

pub(crate) mod go;
mod guest;

pub use go::{GoCall, GoSymbols};

use crate::rewrite::call_sites::CallSites;
use raftbox_observe::source::{Frame, Waiter};
use raftbox_sim::engine::wasmtime::{Paused, Unwinder};
use std::sync::{Arc, OnceLock};
use wasmparser::{KnownCustom, Parser, Payload};
use wasmtime::WasmBacktrace;

/// A frame outside the standard library.
#[derive(Clone)]
struct SourceFrame {
    /// The name of the dependency that contains it, or `None` in the user's own code.
    dependency: Option<String>,
    frame: Frame,
}

/// Shortens a stack to the frames that help most.
///
/// It keeps the user's own frames. Consecutive frames of one dependency shrink to the innermost, unless they end the
/// stack:
///
/// ```text
/// db.sync db.commit save serve              becomes   db.sync save serve
/// db.sync db.commit raft.append raft.run    becomes   db.sync raft.append raft.run
/// ```
fn shorten_stack(stack: &[SourceFrame]) -> Vec<Frame> {
    let mut frames = Vec::new();
    let mut groups = stack.chunk_by(|inner, outer| inner.dependency == outer.dependency).peekable();
    while let Some(group) = groups.next() {
        let is_user_code = group[0].dependency.is_none();
        let is_outermost = groups.peek().is_none();
        let kept = if is_user_code || is_outermost { group } else { &group[..1] };
        frames.extend(kept.iter().map(|source| source.frame.clone()));
    }
    frames
}

/// Whether raftbox has added a source file to a library, such as the code that reports a Raft library's state.
fn is_added_by_raftbox(file: &str) -> bool {
    file.rsplit('/').next().is_some_and(|name| name.starts_with("raftbox_"))
}

/// Returns the unwinder for a Go module. It finds no frames in another one.
fn go_unwinder() -> Unwinder {
    // The search for the tables scans the memory. They are the same in each instance, so one search is enough.
    let tables = OnceLock::new();
    Arc::new(move |Paused { memory, registers, .. }| {
        let Some([stack_pointer, goroutine]) = *registers else { return Vec::new() };
        let Some(tables) = tables.get_or_init(|| go::Tables::find(memory)) else { return Vec::new() };
        shorten_stack(&go::running_stack(tables, memory, stack_pointer, goroutine))
    })
}

/// Returns the unwinder for a program. Only one in Rust has call sites.
pub(crate) fn program_unwinder(call_sites: Option<Arc<CallSites>>) -> Unwinder {
    let Some(call_sites) = call_sites else { return go_unwinder() };
    Arc::new(move |paused| thread_frames(&call_sites, &(paused.stack)()))
}

/// Returns the frames of a thread in a Rust program.
pub(crate) fn thread_frames(call_sites: &CallSites, stack: &WasmBacktrace) -> Vec<Frame> {
    call_sites.frames(stack).filter(|frame| !is_added_by_raftbox(&frame.file)).collect()
}

/// Returns the goroutines that wait. It finds none in the memory of a program that is not in Go.
pub(crate) fn waiting_goroutines(memory: &[u8]) -> Vec<Waiter> {
    let Some(tables) = go::Tables::find(memory) else { return Vec::new() };
    go::parked_goroutines(&tables, memory)
}

/// Returns the unwinder for a guest, if it is in Go or has line tables.
///
/// `module` is the compiler's output, and `admitted` is its rewritten form, which runs. `folder` is the folder of the
/// guest's crate.
#[must_use]
pub fn guest_unwinder(module: &[u8], admitted: &[u8], folder: &str) -> Option<Unwinder> {
    if crate::rewrite::go_stacks::is_go(module) {
        return Some(go_unwinder());
    }

    let frames_by_offset = guest::calls(module, admitted, folder)?;
    Some(Arc::new(move |paused| {
        // With inlining, one call in the module stands for several frames in the source.
        let stack = (paused.stack)();
        let offsets = stack.frames().iter().filter_map(wasmtime::FrameInfo::module_offset);
        let frames = offsets.filter_map(|offset| frames_by_offset.get(&offset)).flatten();
        shorten_stack(&Vec::from_iter(frames.cloned()))
    }))
}

/// Returns the name and the version of the compiler, from the section `producers` of a module.
#[must_use]
pub fn compiler_version(module: &[u8]) -> Option<String> {
    for payload in Parser::new(0).parse_all(module).flatten() {
        let Payload::CustomSection(section) = payload else { continue };
        let KnownCustom::Producers(fields) = section.as_known() else { continue };
        let mut tools = fields.into_iter().flatten().flat_map(|field| field.values).flatten();
        if let Some(tool) = tools.find(|tool| ["Go", "rustc"].contains(&tool.name)) {
            return Some(format!("{} {}", tool.name, tool.version));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tap_is_hidden_but_no_folder_of_a_user() {
        assert!(
            is_added_by_raftbox("raft-0.7.0/src/raftbox_tap.rs")
                && !is_added_by_raftbox("example.com/raftbox_demo/main.go")
        );
    }

    #[test]
    fn a_stack_keeps_own_calls_and_the_entry_into_each_dependency() {
        let chosen = |names: &str| {
            let found = |name: &str| {
                let frame =
                    Frame { function: name.into(), file: String::new(), line: 1, in_dependency: name.contains('.') };
                SourceFrame { dependency: name.split_once('.').map(|(package, _)| package.into()), frame }
            };
            let all = Vec::from_iter(names.split(' ').map(found));
            Vec::from_iter(shorten_stack(&all).into_iter().map(|frame| frame.function)).join(" ")
        };
        assert_eq!(chosen("db.sync db.commit save serve"), "db.sync save serve");
        assert_eq!(
            chosen("db.sync db.commit raft.append raft.lead raft.run raft.go"),
            "db.sync raft.append raft.lead raft.run raft.go"
        );
    }
}
