//! Tests that some test compiles each Rust block of the manual.
//!
//! A guide writes a block with a path in its first line to that file. `tests/system/rust_blocks.rs` has all others.

use crate::docs::{docs, read};
use raftbox_test_support::manual::blocks;

/// Returns the paragraphs of some code, each without its indentation, its comments and `#[test]`.
fn paragraphs(code: &str) -> Vec<String> {
    let is_code = |line: &&str| !line.starts_with("//") && *line != "#[test]";
    let normalised = |paragraph: &str| Vec::from_iter(paragraph.lines().map(str::trim).filter(is_code)).join("\n");
    code.split("\n\n").map(normalised).collect()
}

fn is_compiled(block: &str) -> bool {
    let compiled = paragraphs(&read("tests/system/rust_blocks.rs")).join("\n");
    paragraphs(block).iter().all(|paragraph| compiled.contains(paragraph))
}

#[test]
fn a_test_compiles_each_rust_block() {
    let guides = read("tests/system/guides.rs");
    for page in docs().into_iter().chain(["README.md".to_owned()]) {
        let is_session = guides.contains(&format!("\"{}\"", page.trim_start_matches("docs/")));
        for (_, block) in blocks(&read(&page)).iter().filter(|(language, _)| language.starts_with("rust")) {
            let is_file_of_guide = is_session && block.starts_with("// ");
            assert!(is_file_of_guide || is_compiled(block), "add this block of {page} to rust_blocks.rs:\n{block}");
        }
    }
}

#[test]
fn a_changed_block_is_not_compiled() {
    assert!(is_compiled("note(imports, Body::Commit { index: 7 });\n"));
    assert!(!is_compiled("note(imports, Body::Commit { entry: 7 });\n"));
}
