//! Reports what has become of the native code of a program: its compiler, a replaced allocator, and missing functions.
//!
//! Such *choices* are stored in the module, as [notes of its build](crate::build_notes).

use super::zig::{TESTED, Zig};
use crate::build_notes;
use crate::patches::ALLOCATORS;
use crate::wrapper::TARGET;
use serde_json::Value;
use std::collections::BTreeSet;
use wasmparser::{Parser, Payload};

/// Returns the name and the version in cargo's identifier of a package.
pub(super) fn package(id: &str) -> Option<(&str, &str)> {
    let (path, rest) = id.rsplit_once('#')?;
    rest.split_once('@').or(Some((path.split('?').next()?.rsplit('/').next()?, rest)))
}

/// Returns the choices in the messages of a build, and warns about a compiler that is not tested.
pub(super) fn choices(messages: &[Value], zig: Option<&Zig>) -> Vec<String> {
    let (mut choices, mut with_c) = (Vec::new(), BTreeSet::new());
    for script in messages.iter().filter(|one| one["out_dir"].as_str().is_some_and(|folder| folder.contains(TARGET))) {
        let Some((name, _)) = script["package_id"].as_str().and_then(package) else { continue };
        if let Some((_, allocator)) = ALLOCATORS.iter().find(|(library, _)| *library == name) {
            choices.push(format!("the system's allocator in place of {allocator}"));
        } else if script["linked_libs"][0].is_string() {
            with_c.insert(name);
        }
    }
    if let Some(Zig { version, .. }) = zig
        && !with_c.is_empty()
    {
        choices.push(format!("zig {version} for the C code of {}", Vec::from_iter(with_c).join(", ")));
        crate::tested::warning(version, TESTED).inspect(|warning| eprintln!("warning: zig {version} {warning}"));
    }
    // The order of cargo's messages varies from build to build, and the module must not.
    choices.sort();
    choices
}

/// Stores the choices of its build in the module of a target, and warns about the functions that the linker has not found.
pub(super) fn finish(mut module: Vec<u8>, target: &str, choices: &[String]) -> Vec<u8> {
    let imports = Parser::new(0).parse_all(&module).flatten().find_map(|payload| match payload {
        Payload::ImportSection(imports) => Some(imports.into_imports().flatten()),
        _ => None,
    });
    let missing = imports.into_iter().flatten().filter(|import| import.module == "env").map(|import| import.name);
    let missing = Vec::from_iter(BTreeSet::from_iter(missing)).join(", ");
    if !missing.is_empty() {
        eprintln!(
            "warning: {target} needs C functions that raftbox lacks: {missing}; a run that calls one has no result"
        );
    }
    for choice in choices {
        build_notes::store(choice, &mut module);
    }
    module
}
