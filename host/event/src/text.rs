//! Prepares texts for display: the output of nodes and programs, and lists of names.

use std::borrow::Cow;
use std::fmt;

/// Makes an untrusted text safe to print. It escapes control characters, so they cannot move the cursor, and those that XML forbids.
#[must_use]
pub fn printable(text: &str) -> Cow<'_, str> {
    let hides = |c: char| {
        c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffe}' | '\u{ffff}')
    };
    if !text.contains(hides) {
        return text.into();
    }
    text.chars()
        .map(|c| if hides(c) { c.escape_default().to_string() } else { c.to_string() })
        .collect::<String>()
        .into()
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

/// Returns at most `most` characters of a message, with `…` in place of its middle. The reason of a wrapped error is at its end.
#[must_use]
pub fn abridged(text: &str, most: usize) -> String {
    let count = text.chars().count();
    if count <= most {
        return text.into();
    }

    let head = text.chars().take(most / 2);
    let tail = text.chars().skip(count - most.div_ceil(2));
    head.chain(['…']).chain(tail).collect()
}

/// Returns the first `most` characters of a text, with one space in place of each run of white space.
#[must_use]
pub fn excerpt(text: &str, most: usize) -> String {
    let words = text.split_whitespace().flat_map(|word| word.chars().chain([' ']));
    words.take(most).collect::<String>().trim_end().into()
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
