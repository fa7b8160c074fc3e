//! Fuzzes the gate, which checks and rewrites the WebAssembly modules of guests.
//!
//! An input is a binary module, or a module as text. A mutation of text keeps the sizes of sections valid, so more of
//! these modules reach the rewrite. Each module that the gate returns must be valid.

#![no_main]

use libfuzzer_sys::fuzz_target;
use raftbox_fuzz::{string_literals, write_corpus, write_dictionary};
use raftbox_gate::{admit, declaration, portable};

/// A memory size that differs from that of the first inputs, in bytes.
const ARENA: u64 = 3 << 16;

fuzz_target!(init: prepare(), |input: &[u8]| {
    let assembled = wat::parse_bytes(input);
    let module = assembled.as_deref().unwrap_or(input);
    drop(declaration(module));

    let arena = module.len().is_multiple_of(2).then_some(ARENA);
    let admitted = match admit(module, arena) {
        Ok(admitted) => admitted,
        Err(refusal) => return drop(refusal.to_string()),
    };
    drop(admitted.to_string());
    wasmparser::validate(&admitted.bytes).expect("an admitted module is valid");

    let metered = admitted.metered();
    wasmparser::validate(&metered.bytes).expect("a module with counters is valid");
    let bytes = portable::Admitted::of(b"", metered).write();
    assert_eq!(portable::Admitted::read(&bytes).unwrap().write(), bytes);
});

/// The tests of the gate insert fragments of text into one guest, at three comments. This tries each at each comment.
fn prepare() {
    let literals = string_literals("host/gate/src");
    let guest = literals.iter().find(|text| text.starts_with("(module") && text.contains(";; body")).unwrap();
    let fragments = literals.iter().filter(|text| text.starts_with('(') && !text.starts_with("(module"));

    write_corpus("gate", [guest]);
    for fragment in fragments {
        for comment in [";; imports", ";; body", ";; more"] {
            let text = guest.replace(comment, fragment);
            if let Ok(module) = wat::parse_str(&text) {
                write_corpus("gate", [text.into_bytes(), module]);
            }
        }
    }
    write_dictionary("gate", &["host/gate/src", "node-guest/abi/src/boundary.rs"]);
}
