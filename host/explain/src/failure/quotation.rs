//! Shortens a line that a server has printed, so that the explanation of a failure can quote it.
//!
//! The reason of an error must stay, and it usually stands at the end of a long line, or in a field of its own:
//!
//! ```text
//! printed   {"level":"error","ts":17.5,"msg":"cannot open","error":"no index"}
//! quoted    error: cannot open: no index
//! ```

use crate::phrases::shortened;
use raftbox_check::reasons::last_line;
use raftbox_event::abridged;
use raftbox_observe::log_line::LogLine;
use serde_json::Value;

/// The most characters that are kept of a line.
const OUTPUT_MAX: usize = 120;
/// The most characters that the field with an error can take within that limit.
const ERROR_MAX: usize = OUTPUT_MAX * 2 / 3;
/// The names under which structured loggers print the level and the message.
const MESSAGE_FIELDS: [&str; 4] = ["level", "msg", "message", "@message"];
/// The names under which they print an error.
const ERROR_FIELDS: [&str; 2] = ["error", "err"];

/// Returns the part of a line that is worth quoting.
pub(super) fn gist(line: &str) -> String {
    let line = LogLine::new(line);
    let text = message_in_json(line.text()).or_else(|| last_line(line.text())).unwrap_or_default().replace('\t', " ");
    if text.chars().count() <= OUTPUT_MAX {
        return text;
    }

    // Cutting out the middle could remove a field such as `err="no index"`, because other fields can follow it.
    let text = without_timestamp(&text);
    if text.chars().count() > OUTPUT_MAX
        && let Some(error) = line.fields().iter().find(|field| ERROR_FIELDS.contains(&field.name))
        && let name = format!(" {}=", error.name)
        && line.text().contains(&name)
    {
        let message = text.split_once(&name).map_or(text, |(message, _)| message);
        let reason = abridged(&error.value, ERROR_MAX);
        return format!("{}{name}\"{reason}\"", shortened(message, OUTPUT_MAX - reason.chars().count()));
    }
    abridged(text, OUTPUT_MAX)
}

/// Joins the level, message and error of a line in JSON. Returns `None` if the line has only one of these, unless that
/// one has the form `message: cause`.
fn message_in_json(line: &str) -> Option<String> {
    let fields = serde_json::from_str::<Value>(line).ok()?;
    let known = Vec::from_iter(MESSAGE_FIELDS.iter().chain(&ERROR_FIELDS).filter_map(|key| fields[key].as_str()));
    let is_enough = known.len() > 1 || known.iter().any(|field| field.contains(": "));
    if is_enough { Some(known.join(": ")) } else { None }
}

/// Removes a first word such as `2026-01-01T00:00:00Z`, also if it is a field. The quote gets a time anyway.
fn without_timestamp(text: &str) -> &str {
    let Some((word, rest)) = text.split_once(' ') else { return text };
    let value = word.split_once('=').map_or(word, |(_, value)| value);
    let is_time_char = |letter: char| letter.is_ascii_digit() || "-:.+TZ\"[]".contains(letter);
    let is_timestamp = value.contains('T') && value.contains(':') && value.chars().all(is_time_char);
    if is_timestamp { rest.trim_start() } else { text }
}

#[cfg(test)]
mod tests {
    use super::gist;

    #[test]
    fn a_long_line_keeps_its_message_and_its_reason() {
        let fields = "table=orders ".repeat(50);
        for line in [
            format!("2026-01-01T00:00:00.000Z [ERROR] cannot open: {fields}error=\"no index\""),
            format!("time=2026-01-01T00:00:00Z msg=\"cannot open\" {fields}err=\"no index\" {fields}"),
            format!("cannot open {fields}: no index"),
            format!(r#"{{"msg":"cannot open","err":"{fields}: no index","more":"{fields}"}}"#),
        ] {
            let text = gist(&line);
            assert!(text.contains("cannot open") && text.contains("no index"), "{text}");
            assert!(text.len() < 140 && !text.contains("2026"), "{text}");
        }
        assert_eq!(gist("cannot open err=EOF table=orders"), "cannot open err=EOF table=orders");
    }
}
