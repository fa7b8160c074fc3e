//! Prepares the lines that programs print for the checkers.
//!
//! An event has at most [`LINE_BYTES_MAX`] bytes, so [`LongLines`] joins the pieces of a longer line.
//!
//! A client prints its history as *entries* in JSON: `{"process": 0, "type": "invoke", "f": "read"}`. If one has a
//! wrong form, to skip it could hide a violation. So [`resembles_entry`] recognises such lines, and they are reported.

use super::history::string_field;
use raftbox_event::{LINE_BYTES_MAX, NodeId, printable};
use raftbox_observe::log_line::LogLine;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The most bytes of a line in a message.
const QUOTE_MAX: usize = 120;

/// The start of the long line that each program is printing.
#[derive(Clone, Debug, Default)]
pub(super) struct LongLines(BTreeMap<NodeId, Vec<u8>>);

impl LongLines {
    /// Adds the bytes of an event. Returns the whole line if they end it.
    pub(super) fn join<'a>(&mut self, node: NodeId, piece: &'a [u8]) -> Option<Cow<'a, [u8]>> {
        if piece.len() == LINE_BYTES_MAX {
            self.0.entry(node).or_default().extend(piece);
            return None;
        }
        match self.take(node) {
            Some(start) => Some([&start, piece].concat().into()),
            None => Some(piece.into()),
        }
    }

    /// Takes the unfinished line of a program.
    pub(super) fn take(&mut self, node: NodeId) -> Option<Vec<u8>> {
        self.0.remove(&node)
    }

    /// Takes the unfinished line of any program.
    pub(super) fn pop(&mut self) -> Option<(NodeId, Vec<u8>)> {
        self.0.pop_first()
    }
}

/// Returns the start of a line, for a message.
pub(super) fn quote(line: &str) -> String {
    let end = line.floor_char_boundary(QUOTE_MAX);
    format!("{}{}", printable(&line[..end]), if end < line.len() { "…" } else { "" })
}

/// Whether a line seems to be an entry of a history: with other text around it, cut off, without a key, in capitals, in
/// logfmt, or in EDN.
pub(super) fn resembles_entry(line: &str, is_of_client: bool) -> bool {
    // The log of a server can have such fields for its own purposes.
    (is_of_client && has_fields_of_request(line)) || resembles_map_entry(line)
}

/// Whether a line in any format has the type `invoke`, and one more field of an entry.
fn has_fields_of_request(line: &str) -> bool {
    // Most lines end here, before they are copied. The first letter can be a capital.
    if !line.contains("nvoke") && !line.contains("INVOKE") {
        return false;
    }

    // The fields of an entry can be inside a message.
    let plain = line.to_ascii_lowercase().replace("\\\"", "\"").replace("\"{", "{");
    let plain = LogLine::new(&plain);
    let fields = plain.fields();
    let is_request = fields.iter().any(|field| field.name == "type" && field.value.trim_start_matches(':') == "invoke");
    let has_more = fields.iter().any(|field| ["process", "client", "f", "op", "value"].contains(&field.name));
    (is_request && has_more) || line.contains(":type :invoke")
}

/// Whether a line has a part of an entry in JSON or EDN, with Jepsen's names for its fields.
fn resembles_map_entry(line: &str) -> bool {
    // Most lines end here, before they are copied. The first letter can be a capital.
    if !line.contains("rocess") && !line.contains("\"f\"") {
        return false;
    }
    let line = line.trim().to_ascii_lowercase().replace("\\\"", "\"");
    match string_field(&line, "type") {
        Some("invoke") => line.contains("\"process\"") || line.contains("\"f\""),
        // Structured logs have these types too.
        Some("ok" | "fail" | "info") => line.contains("\"process\"") && line.contains("\"f\""),
        _ => (line.starts_with("{\"process\"") && !line.ends_with('}')) || line.contains(":type :invoke"),
    }
}
