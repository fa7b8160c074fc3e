//! Finds the source lines of each call in a *guest*: a Raft node in Rust that was written for raftbox.
//!
//! Before a guest runs, raftbox checks and rewrites its module. The rewritten module has no line tables, and its code
//! has moved. But it keeps the order of the functions, and that of the calls in each. So the third call of a function
//! there has the lines of the third call in the original module. `unwind` looks up the frames of a stack by those.

use super::SourceFrame;
use crate::rewrite::line_tables::LineTables;
use crate::rewrite::origins::{Origin, Workspace};
use raftbox_observe::source::Frame;
use std::collections::BTreeMap;
use wasmparser::{Operator, Parser, Payload};

/// The paths of the crate whose functions only pass calls on to the host. Stacks leave it out.
const ABI_PATHS: [&str; 2] = ["raftbox-abi", "node-guest/abi/"];

/// Returns the offsets of the calls in each function of a module.
fn call_offsets(module: &[u8]) -> impl Iterator<Item = Vec<usize>> {
    Parser::new(0).parse_all(module).flatten().filter_map(|payload| {
        let Payload::CodeSectionEntry(body) = payload else { return None };
        let operators = body.get_operators_reader().ok()?.into_iter_with_offsets().flatten();
        let calls =
            operators.filter(|(operator, _)| matches!(operator, Operator::Call { .. } | Operator::CallIndirect { .. }));
        Some(calls.map(|(_, offset)| offset).collect())
    })
}

/// Finds the frames of calls in the original module.
struct FrameFinder<'a> {
    tables: LineTables<'a>,
    workspace: Workspace,
    /// The origin and the short path of each source file so far, or `None` for one in [`ABI_PATHS`].
    files: BTreeMap<String, Option<(Origin, String)>>,
}

impl FrameFinder<'_> {
    /// Returns the frames of the call at an offset that lie in the user's code or in a dependency.
    fn frames_at(&mut self, offset: usize) -> Vec<SourceFrame> {
        let mut frames = Vec::new();
        self.tables.for_each_frame(offset, |path, line, function| {
            if !self.files.contains_key(path) {
                let is_abi = ABI_PATHS.iter().any(|abi_path| path.replace('\\', "/").contains(abi_path));
                let origin = if is_abi { None } else { Some(self.workspace.origin(path)) };
                self.files.insert(path.to_owned(), origin);
            }
            let Some((origin @ (Origin::Own | Origin::Dependency), file)) = &self.files[path] else { return };
            if line == 0 {
                return;
            }

            // The short path of a dependency's file begins with its package.
            let in_dependency = *origin == Origin::Dependency;
            let dependency = if in_dependency { file.split('/').next().map(str::to_owned) } else { None };
            let function = if function.starts_with('{') { "a closure" } else { &function };
            let frame = Frame { function: function.into(), file: file.clone(), line, in_dependency };
            frames.push(SourceFrame { dependency, frame });
        });
        frames
    }
}

/// Returns the frames of each call by its offset in the admitted module, or `None` if no call has any.
///
/// `folder` is that of the guest's crate.
pub(super) fn calls(module: &[u8], admitted: &[u8], folder: &str) -> Option<BTreeMap<usize, Vec<SourceFrame>>> {
    let workspace = Workspace { folder: folder.into(), ..Workspace::default() };
    let mut finder = FrameFinder { tables: LineTables::read(module)?, workspace, files: BTreeMap::new() };

    let mut frames_by_offset = BTreeMap::new();
    for (original_offsets, admitted_offsets) in call_offsets(module).zip(call_offsets(admitted)) {
        // If the rewrite has added or removed calls in a function, they cannot be paired.
        if original_offsets.len() != admitted_offsets.len() {
            continue;
        }
        for (original_offset, admitted_offset) in original_offsets.into_iter().zip(admitted_offsets) {
            let frames = finder.frames_at(original_offset);
            if !frames.is_empty() {
                frames_by_offset.insert(admitted_offset, frames);
            }
        }
    }
    if frames_by_offset.is_empty() { None } else { Some(frames_by_offset) }
}
