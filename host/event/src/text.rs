//! Prepares texts for display: the output of nodes and programs, and lists of names.

use std::borrow::Cow;
use std::fmt;

/// Makes an untrusted text safe to print. It escapes control characters, so they cannot move the cursor, and those that
/// XML forbids.
#[must_use]
pub fn printable(text: &str) -> Cow<'_, str> {
    if !text.contains(needs_escape) {
        return text.into();
    }

    let mut escaped = String::new();
    for character in text.chars() {
        if needs_escape(character) {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped.into()
}

fn needs_escape(character: char) -> bool {
    let changes_direction = matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let is_forbidden_in_xml = matches!(character, '\u{fffe}' | '\u{ffff}');
    character.is_control() || changes_direction || is_forbidden_in_xml
}

/// Joins the lines of an untrusted text into one line that is safe to print.
#[must_use]
pub fn one_line(text: &str) -> String {
    let mut whole = String::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        if !whole.is_empty() {
            whole += if whole.ends_with(':') { " " } else { "; " };
        }
        whole += &printable(line);
    }
    whole
}

/// Returns at most `chars_max` characters of a message, with `…` in place of its middle. The reason of a wrapped error
/// is at its end.
#[must_use]
pub fn abridged(text: &str, chars_max: usize) -> String {
    let count = text.chars().count();
    if count <= chars_max {
        return text.into();
    }

    let head = text.chars().take(chars_max / 2);
    let tail = text.chars().skip(count - chars_max.div_ceil(2));
    head.chain(['…']).chain(tail).collect()
}

/// Returns the first `chars_max` characters of a text, with one space in place of each run of white space.
#[must_use]
pub fn excerpt(text: &str, chars_max: usize) -> String {
    let words = text.split_whitespace().flat_map(|word| word.chars().chain([' ']));
    words.take(chars_max).collect::<String>().trim_end().into()
}

/// Names as a list: `S1, S2 and S4`.
#[must_use]
pub fn names(nodes: impl IntoIterator<Item = impl fmt::Display>) -> String {
    let mut names: Vec<String> = nodes.into_iter().map(|node| node.to_string()).collect();
    match (names.pop(), names.is_empty()) {
        (None, _) => "nobody".into(),
        (Some(only), true) => only,
        (Some(last), false) => format!("{} and {last}", names.join(", ")),
    }
}
