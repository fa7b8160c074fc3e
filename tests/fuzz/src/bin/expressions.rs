//! Fuzzes the parser of the debugger's expressions. It includes that private file by its path.

#![no_main]

use libfuzzer_sys::fuzz_target;
use raftbox_fuzz::{string_literals, write_corpus, write_dictionary};

#[path = "../../../../host/debug/src/expression/parse.rs"]
mod parse;

/// The one type that the parser takes from the rest of the debugger.
mod value {
    #[derive(Clone, Debug, PartialEq)]
    pub(crate) enum Scalar {
        Nil,
        Bool(bool),
        Integer(i128),
        Float(f64),
        Text(Vec<u8>),
    }
}

/// Longer inputs are only parsed, because with parentheses they could exceed the limit of the parser.
const WRAPPED_BYTES_MAX: usize = 400;

fuzz_target!(init: prepare(), |input: &[u8]| {
    let text = String::from_utf8_lossy(input);
    let Ok(tree) = parse::parse(&text) else { return };
    if text.len() <= WRAPPED_BYTES_MAX {
        assert_eq!(parse::parse(&format!(" ( {text} ) ")), Ok(tree), "parentheses and spaces change nothing");
    }
});

fn prepare() {
    write_corpus("expressions", string_literals("host/debug/src/expression"));
    write_dictionary("expressions", &["host/debug/src/expression"]);
}
