//! Matches a log rule against a line that a server has printed.
//!
//! A *rule* is a pattern that can occur anywhere in a line. `*` stands for any text, and a placeholder such as `{term}`
//! captures a word. All other characters must match exactly.
//!
//! ```text
//! rule     cast MsgVote for {node} * at term {term}
//! line     INFO 1 cast MsgVote for 3 [logterm: 1, index: 4] at term 2
//! values   node: "3", term: 2
//! ```
//!
//! The parts between the stars are matched from left to right, each as early as possible and without backtracking.

use crate::log_line::LogLine;

const PLACEHOLDERS: [&str; 5] = ["{term}", "{index}", "{node}", "{group}", "{hash}"];
/// Longer words are no numbers or names. The limit keeps the search linear.
const WORD_LEN_MAX: usize = 128;

/// The words that the placeholders of a rule have captured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Values<'a> {
    pub(super) term: Option<u64>,
    pub(super) index: Option<u64>,
    pub(super) node: Option<&'a str>,
    pub(super) group: Option<&'a str>,
    pub(super) hash: Option<&'a str>,
    /// The text up to the next space, if the rule ends with a hash and the line does not. It may belong to the hash.
    pub(super) after_hash: &'a str,
    /// Whether a number is too large, or a hash is no word.
    is_unreadable: bool,
}

/// Whether a character can be a part of the name of a node or a group.
pub(super) fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-' | '_')
}

/// Returns the values of a rule in the first form of a line that matches: its plain text, or its `name=value` pairs.
pub(super) fn find_in_line<'a>(rule: &str, line: &'a LogLine<'_>) -> Option<Values<'a>> {
    line.forms().find_map(|form| find(rule, form))
}

/// Matches a part of a rule, which has no `*`, at the start of a text. Returns the rest of the text.
fn match_prefix<'a>(mut part: &str, mut text: &'a str, values: &mut Values<'a>) -> Option<&'a str> {
    while let Some(letter) = part.chars().next() {
        if let Some(placeholder) = PLACEHOLDERS.into_iter().find(|placeholder| part.starts_with(placeholder)) {
            part = &part[placeholder.len()..];
            let ends_part = part.is_empty();
            text = capture(placeholder, ends_part, text, values)?;
        } else {
            text = text.strip_prefix(letter)?;
            part = &part[letter.len_utf8()..];
        }
    }
    Some(text)
}

/// Stores the first word of a text as the value of a placeholder. Returns the rest of the text, if the word fits.
fn capture<'a>(placeholder: &str, ends_part: bool, text: &'a str, values: &mut Values<'a>) -> Option<&'a str> {
    let is_in_word = |letter: &char| match placeholder {
        "{node}" | "{group}" => is_in_name(*letter),
        "{hash}" => is_in_name(*letter) || "+/=@:".contains(*letter),
        _ => letter.is_ascii_digit(),
    };
    // Nothing can fail after the last placeholder, so a hash there can have any length.
    let is_final_hash = placeholder == "{hash}" && ends_part;
    let len_max = if is_final_hash { usize::MAX } else { WORD_LEN_MAX };
    // A word is ASCII, so it has as many bytes as characters. A final dot ends the sentence.
    let len = text.chars().take_while(is_in_word).take(len_max).count();
    let word = text[..len].trim_end_matches('.');

    match placeholder {
        "{term}" | "{index}" if word.is_empty() => return None,
        "{term}" | "{index}" => {
            let number = if placeholder == "{term}" { &mut values.term } else { &mut values.index };
            *number = word.parse().ok();
            let is_hexadecimal = word == "0" && text.starts_with("0x");
            values.is_unreadable |= number.is_none() || is_hexadecimal;
        }
        "{hash}" if text.starts_with(['[', '{', '<', '"']) => values.is_unreadable = true,
        "{hash}" if word.is_empty() => return None,
        "{hash}" => values.hash = Some(word),
        "{group}" if word.is_empty() => {}
        "{group}" => values.group = Some(word),
        _ => values.node = Some(word),
    }

    let rest = &text[word.len()..];
    if is_final_hash {
        let suffix = rest.split(|letter: char| letter.is_whitespace() || "\"\\".contains(letter)).next();
        values.after_hash = suffix.unwrap_or_default().trim_end_matches(|letter: char| !letter.is_alphanumeric());
    }
    Some(rest)
}

/// Returns the values of a rule in a line, if the rule matches and all values are readable.
pub(super) fn find<'a>(rule: &str, line: &'a str) -> Option<Values<'a>> {
    search(rule, line).filter(|values| !values.is_unreadable)
}

/// Whether a line has the text of a rule, but a value that the rule cannot read.
#[must_use]
pub fn has_unreadable_value(rule: &str, line: &str) -> bool {
    LogLine::new(line).forms().any(|form| search(rule, form).is_some_and(|values| values.is_unreadable))
}

/// Like [`find`], but also returns a match with unreadable values.
fn search<'a>(rule: &str, line: &'a str) -> Option<Values<'a>> {
    let mut values = Values::default();
    let mut rest = line;
    for part in rule.split('*') {
        rest = match_anywhere(part, rest, &mut values)?;
    }
    Some(values)
}

/// Finds the first match of a part of a rule in a text. Returns the text after that match.
fn match_anywhere<'a>(part: &str, text: &'a str, values: &mut Values<'a>) -> Option<&'a str> {
    // Most lines lack the text before the first placeholder, and a search for that is fast.
    let literal_prefix = part.split('{').next().unwrap_or_default();
    let first_candidate = text.find(literal_prefix)?;

    for offset in first_candidate..=text.len() {
        // Skip the offsets inside a character. An attempt that fails must leave no values behind.
        let Some(candidate) = text.get(offset..) else { continue };
        let mut new_values = *values;
        if let Some(rest) = match_prefix(part, candidate, &mut new_values) {
            *values = new_values;
            return Some(rest);
        }
    }
    None
}
