//! Matches a rule against a line.

use std::borrow::Cow;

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
}

pub(super) fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-' | '_')
}

/// Matches a rule without `*` at the start of a text, and returns the rest of the text.
fn starts<'a>(mut rule: &str, mut text: &'a str, values: &mut Values<'a>) -> Option<&'a str> {
    /// Longer words are no numbers or names. The limit keeps the search linear.
    const WORD_MAX: usize = 64;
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
        let word = text[..text.chars().take_while(belongs).take(WORD_MAX).count()].trim_end_matches('.');
        match field {
            "{term}" => values.term = Some(word.parse().ok()?),
            "{index}" => values.index = Some(word.parse().ok()?),
            "{group}" => values.group = Some(word).filter(|word| !word.is_empty()).or(values.group),
            "{hash}" => values.hash = Some(Some(word).filter(|word| !word.is_empty())?),
            _ => values.node = Some(word),
        }
        text = &text[word.len()..];
    }
    Some(text)
}

/// Returns the values of a rule in a line, if the line has its text.
pub(super) fn find<'a>(rule: &str, mut line: &'a str) -> Option<Values<'a>> {
    let mut values = Values::default();
    for part in rule.split('*') {
        let text = &line[line.find(part.split('{').next().unwrap_or_default())?..];
        line = (0..=text.len()).find_map(|place| starts(part, text.get(place..)?, &mut values))?;
    }
    Some(values)
}

/// Removes the escape sequences that give a line its colours.
pub(super) fn without_colours(line: &str) -> Cow<'_, str> {
    let Some((first, rest)) = line.split_once("\u{1b}[") else { return line.into() };
    let texts = rest
        .split("\u{1b}[")
        .map(|part| part.split_once(|end: char| end.is_ascii_alphabetic()).map_or("", |(_, text)| text));
    std::iter::once(first).chain(texts).collect::<String>().into()
}

/// Returns the fields of a line of JSON as `name=value name=value`.
pub(super) fn fields(line: &str) -> Option<String> {
    let inner = line.trim().strip_prefix("{\"")?.strip_suffix('}')?;
    Some(inner.replace("\": ", "=").replace("\":", "=").replace(", \"", " ").replace(",\"", " ").replace('"', ""))
}
