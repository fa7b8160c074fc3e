//! Keeps and demangles the names of functions when a module is rewritten. The report of a trap uses them.
//!
//! Functions that raftbox adds have no name, so a report leaves them out.

use std::collections::BTreeMap;
use wasm_encoder::{NameMap, NameSection};
use wasmparser::{CustomSectionReader, KnownCustom, Name, Naming};

/// Returns the names of the functions in a custom section, if it has any. `number` returns the new number of a function, or
/// nothing if the name must go.
pub(super) fn functions(section: &CustomSectionReader<'_>, number: impl Fn(u32) -> Option<u32>) -> Option<NameSection> {
    let KnownCustom::Name(names) = section.as_known() else { return None };
    // A damaged section is no error in WebAssembly. Its readable names stay.
    let functions = names.into_iter().map_while(Result::ok).find_map(|names| match names {
        Name::Function(functions) => Some(functions),
        _ => None,
    })?;
    let named = functions.into_iter().map_while(Result::ok);
    let named: BTreeMap<u32, String> =
        named.filter_map(|Naming { index, name }| Some((number(index)?, readable(name)))).collect();
    let mut functions = NameMap::new();
    named.iter().for_each(|(index, name)| functions.append(*index, name));
    let mut section = NameSection::new();
    section.functions(&functions);
    Some(section)
}

/// Returns a name as people write it: `_RNvMs_C4raftNtB2_4Node5apply`, or `<raft::Node as raftbox_abi::Guest>::wake::<T>`,
/// becomes `raft::Node::apply` or `raft::Node::wake`.
fn readable(name: &str) -> String {
    let full = format!("{:#}", rustc_demangle::demangle(name));
    if full == name {
        return full;
    }
    let (mut plain, mut rest) = (String::new(), full.as_str());
    while let Some(start) = rest.find("::<") {
        plain += &rest[..start];
        rest = &rest[start + 2..];
        rest = &rest[closing(rest)..];
    }
    plain += rest;
    if !plain.starts_with('<') {
        return plain;
    }
    let end = closing(&plain);
    let kind = plain[..end].trim_start_matches('<').trim_end_matches('>');
    let kind = kind.split(" as ").next().unwrap_or(kind);
    format!("{kind}{}", &plain[end..])
}

/// Returns the end of the angle brackets at the start of a text.
fn closing(text: &str) -> usize {
    let (mut depth, mut before) = (0, ' ');
    for (place, character) in text.char_indices() {
        match character {
            '<' => depth += 1,
            '>' if before != '-' => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return place + character.len_utf8();
        }
        before = character;
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::readable;

    #[test]
    fn names_of_rust_are_readable_and_others_stay() {
        for (name, expected) in [
            ("_RNvMCs5cOc02OMXlo_4raftNtB2_4Node5apply", "raft::Node::apply"),
            ("_RNvNtCsgXGp5Oqx2Ny_4core9panicking18panic_bounds_check", "core::panicking::panic_bounds_check"),
            ("_RINvMCs5cOc02OMXlo_4raftNtB3_4Node4sendlEB3_", "raft::Node::send"),
            ("_RNvXCs5cOc02OMXlo_4raftNtB2_4NodeNtB2_5Guest4wake", "raft::Node::wake"),
            ("_ZN4raft4Node5apply17h0123456789abcdefE", "raft::Node::apply"),
            (
                "_ZN56_$LT$raft..Node$u20$as$u20$raftbox_abi..guest..Guest$GT$4wake17h0123456789abcdefE",
                "raft::Node::wake",
            ),
            ("main.(*Node).wake", "main.(*Node).wake"),
            ("std::vector<int, A<int>>::at", "std::vector<int, A<int>>::at"),
            ("<", "<"),
            ("", ""),
        ] {
            assert_eq!(readable(name), expected);
        }
    }
}
