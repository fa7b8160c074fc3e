//! Copies the function names from the `name` section of a WebAssembly module that is being rewritten, and demangles
//! them. The stack trace of a trap shows them.
//!
//! Functions that raftbox adds have no name, so a stack trace leaves them out.

use std::collections::BTreeMap;
use wasm_encoder::{NameMap, NameSection};
use wasmparser::{CustomSectionReader, KnownCustom, Name, Naming};

/// Returns a new `name` section, if a custom section has the names of functions.
///
/// `new_index` returns the index of a function in the rewritten module, or `None` to drop its name.
pub(super) fn function_names(
    section: &CustomSectionReader<'_>,
    new_index: impl Fn(u32) -> Option<u32>,
) -> Option<NameSection> {
    let KnownCustom::Name(subsections) = section.as_known() else { return None };
    // A damaged section is no error in WebAssembly. Its readable names stay.
    let old_names = subsections.into_iter().map_while(Result::ok).find_map(|subsection| match subsection {
        Name::Function(names) => Some(names),
        _ => None,
    })?;

    // The format needs the names in the order of their indexes.
    let mut sorted_names = BTreeMap::new();
    for Naming { index, name } in old_names.into_iter().map_while(Result::ok) {
        if let Some(index) = new_index(index) {
            sorted_names.insert(index, readable(name));
        }
    }

    let mut new_names = NameMap::new();
    for (index, name) in &sorted_names {
        new_names.append(*index, name);
    }
    let mut section = NameSection::new();
    section.functions(&new_names);
    Some(section)
}

/// Demangles and shortens a symbol of Rust. Other names stay as they are.
///
/// ```text
/// demangled           <raft::Node as raftbox_abi::Guest>::wake::<T>
/// without generics    <raft::Node as raftbox_abi::Guest>::wake
/// without the trait   raft::Node::wake
/// ```
fn readable(name: &str) -> String {
    let demangled = format!("{:#}", rustc_demangle::demangle(name));
    if demangled == name {
        return demangled;
    }

    let path = without_generics(&demangled);
    if !path.starts_with('<') {
        return path;
    }

    let (type_as_trait, method) = path.split_at(end_of_angle_brackets(&path));
    let type_as_trait = type_as_trait.trim_start_matches('<').trim_end_matches('>');
    let type_name = type_as_trait.split(" as ").next().unwrap_or(type_as_trait);
    format!("{type_name}{method}")
}

/// Removes each `::<...>` from a path.
fn without_generics(path: &str) -> String {
    let mut result = String::new();
    let mut rest = path;
    while let Some(start) = rest.find("::<") {
        result += &rest[..start];
        let generics = &rest[start + "::".len()..];
        rest = &generics[end_of_angle_brackets(generics)..];
    }
    result + rest
}

/// Returns the offset after the `>` that closes the `<` at the start of a text. The `>` of `->` closes nothing.
fn end_of_angle_brackets(text: &str) -> usize {
    let mut depth = 0;
    let mut previous = ' ';
    for (offset, character) in text.char_indices() {
        match character {
            '<' => depth += 1,
            '>' if previous != '-' => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return offset + character.len_utf8();
        }
        previous = character;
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
