//! Notes with which a guest names its own source lines. They are for guests without line tables, such as interpreters.
//!
//! ```
//! use raftbox_abi::{Imports, note::{Body, note}, source::{self, Call}};
//!
//! fn commit<I: Imports>(imports: &mut I, index: u64) {
//!     source::locate(imports, &[Call { function: "advance", file: "raft.lua", line: 170 }]);
//!     note(imports, Body::Commit { index });
//! }
//! ```
//!
//! A note of the kind [`LOCATION`] is a list of calls. Each has its line as `u32`, and then its function and its file.
//! These two are UTF-8, each behind its length as `u32`. A note of the kind [`ERROR`] is UTF-8 alone.

use crate::codec::{Reader, Write};
use crate::guest::Imports;

/// The kind of the note that [`locate`] writes.
pub const LOCATION: u32 = 18;
/// The kind of the note that [`report_error`] writes.
pub const ERROR: u32 = 19;

/// A call on the stack of a guest's own language.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call<'a> {
    /// The function that is running.
    pub function: &'a str,
    /// Its file.
    pub file: &'a str,
    /// The line in that file, from 1.
    pub line: u32,
}

/// Names the calls, the innermost first, that cause the next notes and effects of this turn, or its trap.
/// They apply until the next such note. An empty list means that no line is responsible.
pub fn locate<I: Imports>(imports: &mut I, stack: &[Call<'_>]) {
    imports.note(LOCATION, &encode(stack));
}

/// Gives the line and the reason of the trap that follows at once, such as `raft.lua:7: log is nil`.
pub fn report_error<I: Imports>(imports: &mut I, reason: &str) {
    imports.note(ERROR, reason.as_bytes());
}

/// Returns the bytes of a note of the kind [`LOCATION`].
#[doc(hidden)]
#[must_use]
pub fn encode(stack: &[Call<'_>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for call in stack {
        bytes.put_u32(call.line);
        bytes.put_bytes(call.function.as_bytes());
        bytes.put_bytes(call.file.as_bytes());
    }
    bytes
}

/// Reads a note of the kind [`LOCATION`]; `None` if it is invalid.
#[doc(hidden)]
#[must_use]
pub fn decode(bytes: &[u8]) -> Option<Vec<Call<'_>>> {
    let mut reader = Reader(bytes);
    let mut stack = Vec::new();
    while !reader.0.is_empty() {
        let line = reader.u32()?;
        let function = str::from_utf8(reader.bytes()?).ok()?;
        let file = str::from_utf8(reader.bytes()?).ok()?;
        stack.push(Call { function, file, line });
    }
    Some(stack)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stack_survives_its_encoding_and_no_part_of_a_call_is_read() {
        let call = Call { function: "zähle", file: "raft.js", line: 170 };
        assert_eq!(decode(&encode(&[call, call])), Some(vec![call, call]));
        assert_eq!(decode(&[]), Some(Vec::new()));

        let bytes = encode(&[call]);
        assert!((1..bytes.len()).all(|cut| decode(&bytes[..cut]).is_none()));
    }
}
