//! Matches a rule against a line.

use crate::log_line::LogLine;

/// The placeholders of rules.
const FIELDS: [&str; 5] = ["{term}", "{index}", "{node}", "{group}", "{hash}"];

/// The values in a line.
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

pub(super) fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-' | '_')
}

/// Returns the values of a rule in the first form of a line that matches: its plain text, or its `name=value` pairs.
pub(super) fn find_in_line<'a>(rule: &str, line: &'a LogLine<'_>) -> Option<Values<'a>> {
    line.forms().find_map(|form| find(rule, form))
}

/// Matches a rule without `*` at the start of a text, and returns the rest of the text.
fn starts<'a>(mut rule: &str, mut text: &'a str, values: &mut Values<'a>) -> Option<&'a str> {
    /// Longer words are no numbers or names. The limit keeps the search linear.
    const WORD_MAX: usize = 128;
    while let Some(letter) = rule.chars().next() {
        let Some(field) = FIELDS.into_iter().find(|field| rule.starts_with(field)) else {
            (rule, text) = (&rule[letter.len_utf8()..], text.strip_prefix(letter)?);
            continue;
        };
        rule = &rule[field.len()..];
        let belongs = |letter: &char| match field {
            "{node}" | "{group}" => is_in_name(*letter),
            "{hash}" => is_in_name(*letter) || "+/=@:".contains(*letter),
            _ => letter.is_ascii_digit(),
        };
        // Nothing can fail after the last placeholder, so a hash there can have any length.
        let most = if field == "{hash}" && rule.is_empty() { usize::MAX } else { WORD_MAX };
        let word = text[..text.chars().take_while(belongs).take(most).count()].trim_end_matches('.');
        match field {
            "{term}" | "{index}" if word.is_empty() => return None,
            "{term}" | "{index}" => {
                let number = if field == "{term}" { &mut values.term } else { &mut values.index };
                *number = word.parse().ok();
                values.is_unreadable |= number.is_none() || word == "0" && text.starts_with("0x");
            }
            "{hash}" if text.starts_with(['[', '{', '<', '"']) => values.is_unreadable = true,
            "{group}" => values.group = Some(word).filter(|word| !word.is_empty()).or(values.group),
            "{hash}" => values.hash = Some(Some(word).filter(|word| !word.is_empty())?),
            _ => values.node = Some(word),
        }
        text = &text[word.len()..];
        if field == "{hash}" && rule.is_empty() {
            let rest = text.split(|letter: char| letter.is_whitespace() || "\"\\".contains(letter)).next();
            values.after_hash = rest.unwrap_or_default().trim_end_matches(|letter: char| !letter.is_alphanumeric());
        }
    }
    Some(text)
}

/// Returns the values of a rule in a line, if the line has its text.
pub(super) fn find<'a>(rule: &str, line: &'a str) -> Option<Values<'a>> {
    search(rule, line).filter(|values| !values.is_unreadable)
}

/// Whether a line has the text of a rule, but a value that the rule cannot read.
#[must_use]
pub fn has_unreadable_value(rule: &str, line: &str) -> bool {
    LogLine::new(line).forms().any(|form| search(rule, form).is_some_and(|values| values.is_unreadable))
}

fn search<'a>(rule: &str, mut line: &'a str) -> Option<Values<'a>> {
    let mut values = Values::default();
    for part in rule.split('*') {
        let text = &line[line.find(part.split('{').next().unwrap_or_default())?..];
        (line, values) = (0..=text.len()).find_map(|place| {
            let mut values = values;
            Some((starts(part, text.get(place..)?, &mut values)?, values))
        })?;
    }
    Some(values)
}
