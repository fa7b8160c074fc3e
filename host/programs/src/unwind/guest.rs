//! Finds the lines of the calls in a Raft guest.
//!
//! The gate drops the line tables and moves the code. But it keeps the order of the functions, and that of the calls in each.

use super::SourceFrame;
use crate::rewrite::line_tables::LineTables;
use crate::rewrite::origins::{Origin, Workspace};
use raftbox_observe::source::Frame;
use std::collections::BTreeMap;
use wasmparser::{Operator, Parser, Payload};

/// The crate whose functions only pass calls on to the host.
const BOUNDARY: [&str; 2] = ["raftbox-abi", "node-guest/abi/"];

/// Returns the offsets of the calls in each function.
fn offsets(module: &[u8]) -> impl Iterator<Item = Vec<usize>> {
    Parser::new(0).parse_all(module).flatten().filter_map(|payload| {
        let Payload::CodeSectionEntry(body) = payload else { return None };
        let operators = body.get_operators_reader().ok()?.into_iter_with_offsets().flatten();
        let calls =
            operators.filter(|(operator, _)| matches!(operator, Operator::Call { .. } | Operator::CallIndirect { .. }));
        Some(calls.map(|(_, at)| at).collect())
    })
}

/// Returns the lines of each call by its offset in the admitted module, or `None` if the module has none of the user's.
pub(super) fn calls(module: &[u8], admitted: &[u8], folder: &str) -> Option<BTreeMap<usize, Vec<SourceFrame>>> {
    let (tables, workspace) = (LineTables::read(module)?, Workspace { folder: folder.into(), ..Workspace::default() });
    let (mut origins, mut all) = (BTreeMap::new(), BTreeMap::new());
    let functions = offsets(module).zip(offsets(admitted)).filter(|(old, new)| old.len() == new.len());
    for (old, new) in functions.flat_map(|(old, new)| old.into_iter().zip(new)) {
        let mut found = Vec::new();
        tables.for_each_frame(old, |path, line, function| {
            if !origins.contains_key(path) {
                let is_boundary = BOUNDARY.iter().any(|name| path.replace('\\', "/").contains(name));
                origins.insert(path.to_owned(), (!is_boundary).then(|| workspace.origin(path)));
            }
            let Some((origin @ (Origin::Own | Origin::Dependency), file)) = &origins[path] else { return };
            let dependency = file.split('/').next().filter(|_| *origin == Origin::Dependency).map(str::to_owned);
            let function = if function.starts_with('{') { "a closure" } else { &function };
            let in_dependency = dependency.is_some();
            found.extend((line > 0).then(|| {
                let frame = Frame { function: function.into(), file: file.clone(), line, in_dependency };
                SourceFrame { dependency, frame }
            }));
        });
        all.extend((!found.is_empty()).then_some((new, found)));
    }
    (!all.is_empty()).then_some(all)
}
