//! Extracts a Raft fact from a line that a server has printed.
//!
//! A server reports a change of its Raft state as a *fact*: `@raft GROUP ID KIND key=value ...`. It prints that through
//! its own logger, which can wrap it. [`in_line`] undoes the wrapping, and returns `a 1 commit index=7` for each of:
//!
//! ```text
//! 12:00:01 @raft a 1 commit index=7                 a plain line, with a prefix
//! level=INFO msg="@raft a 1 commit index=7"         the message of a structured line (logfmt or JSON)
//! level=INFO msg="@raft a 1 commit" index=7 pid=9   the same, but the fact's keys are fields of the line
//! ```
//!
//! The result is not validated. [`RaftFact::read`] parses it later, so the user gets an error for a malformed fact.

use super::{FieldParser, RaftFact};
use crate::log_line::{Field, LogLine};

/// The word that precedes each fact.
const MARKER: &str = "@raft";

/// Returns the text of the fact in a line, without `@raft`. Returns `None` if the line has no fact.
#[must_use]
pub fn in_line(line: &str) -> Option<String> {
    if !line.contains(MARKER) {
        return None;
    }
    let line = LogLine::new(line);
    let fields = line.fields();

    // Loggers have different names for the field with the message, but they all quote its value.
    let fact_in_message = fields.iter().filter(|field| field.is_quoted).find_map(|field| after_marker(&field.value));
    let Some(fact) = fact_in_message else {
        return after_marker(line.text()).map(str::to_owned);
    };

    let has_keys = fact.contains('=');
    if has_keys { Some(fact.to_owned()) } else { Some(append_fact_fields(fact, &fields)) }
}

/// Returns the text after the first `@raft` that is not a part of an address.
fn after_marker(text: &str) -> Option<&str> {
    for (offset, _) in text.match_indices(MARKER) {
        let before = &text[..offset];
        let after = &text[offset + MARKER.len()..];

        // As in `@raft-0` and `@raft:7000`.
        let is_longer_name = after.starts_with(|letter: char| letter.is_alphanumeric() || "-_./".contains(letter));
        let has_port = after.strip_prefix(':').is_some_and(|port| port.starts_with(char::is_numeric));
        // As in `admin@raft`. But `INFO@raft a 1 commit index=7` is a fact whose prefix lacks a space.
        let follows_user_name = before.ends_with(char::is_alphanumeric) && RaftFact::read(after).is_err();

        if !is_longer_name && !has_port && !follows_user_name {
            return Some(after.trim());
        }
    }
    None
}

/// Completes `head`, which is `GROUP ID KIND`, with those fields of the line that this kind of fact has.
///
/// For example, a `commit` has an `index`. The fields `level` and `pid` belong to the logger, and are left out.
fn append_fact_fields(head: &str, line_fields: &[Field<'_>]) -> String {
    let kind = head.split_whitespace().nth(2).unwrap_or_default();

    // Only the parser knows the keys of each kind. It removes each field that it reads, so the logger's fields remain.
    // Its error does not matter here, because the completed fact is parsed again.
    let mut parser = FieldParser { unread: line_fields.iter().map(|field| (field.name, &*field.value)).collect() };
    drop(parser.parse_change(kind));
    let logger_fields = parser.unread;

    let mut fact = head.to_owned();
    for Field { name, value, .. } in line_fields {
        let belongs_to_logger = logger_fields.iter().any(|(logger_name, _)| logger_name == name);
        if !belongs_to_logger {
            // A space would end the value, so the list `[1 2]` becomes `[1,2]`.
            let value = value.replace(", ", ",").replace(' ', ",");
            fact.extend([" ", name, "=", &value]);
        }
    }
    fact
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_logger_gives_the_same_fact() {
        for line in [
            "12:00:01 @raft  a 1 members\tvoters=1,2\r",
            "[n1]@raft\ta 1 members voters=[1,2]",
            "INFO@raft a 1 members voters=1,2 outgoing=\"\"",
            "\x1b[32m@raft a 1 members voters=1,2\x1b[0m",
            r#"user=admin@raft msg="@raft a 1 members voters=1,2" term=7"#,
            r#"level=INFO msg="@raft a 1 members" voters="[1 2]" node=1"#,
            r#"{"msg":"store: @raft\ta 1 members voters=1,2\n","node":1}"#,
            r#"level=INFO msg="@raft a 1 members" voters="{1, 2}""#,
            r#"{"voters":[1, 2],"fields":{"message":"@raft a 1 members"},"term":7}"#,
        ] {
            assert_eq!(RaftFact::read(&in_line(line).unwrap()), RaftFact::read("a 1 members voters=1,2"), "{line}");
        }
    }

    #[test]
    fn a_damaged_fact_is_kept_and_a_name_is_none() {
        for line in ["@raft: a 1 commit index=7", r#"{"msg":"@raft","kind":"commit"}"#, r#"msg="@raft a 1 commit ind"#]
        {
            assert!(RaftFact::read(&in_line(line).unwrap()).is_err(), "{line}");
        }
        for line in
            ["mail@raft a 1", "@rafts", "db://me:***@raft:5432", "dialling @raft-0:7000", r#"{"user":"admin@raft"}"#]
        {
            assert_eq!(in_line(line), None, "{line}");
        }
    }
}
