//! The error messages about scenario files: where the mistake is, and what the user probably meant.
//!
//! The checks of a parsed scenario know only the path of a key, and return a [`WrongKey`]. The reader then calls
//! [`find`] for the position of that key in the text, and makes a [`Mistake`]:
//!
//! ```text
//! a.toml:3:1: count is 0; expected 1 to 64
//!    3 | count = 0
//!      | ^
//! ```

use strsim::osa_distance;
use toml::de::{DeTable, DeValue};

/// A mistake in a scenario, with its place.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}{place}: {what}")]
pub struct Mistake {
    /// The file, or the built-in scenario.
    pub file: String,
    /// `:LINE:COLUMN`, or empty if the mistake has no single place.
    pub place: String,
    /// The mistake, and the valid alternatives.
    pub what: String,
}

impl Mistake {
    /// A mistake at a byte of a text, or without a place.
    pub fn at(file: &str, text: &str, offset: Option<usize>, what: String) -> Self {
        match offset {
            Some(offset) => {
                Self { file: file.into(), place: line_and_column(text, offset), what: what + &quote_line(text, offset) }
            }
            None => Self { file: file.into(), place: String::new(), what },
        }
    }

    /// Returns the first line of [`what`](Self::what), without the quoted line of the file below it.
    #[must_use]
    pub fn reason(&self) -> &str {
        self.what.lines().next().unwrap_or_default()
    }

    /// A text that is not TOML.
    pub(crate) fn of_syntax(file: &str, text: &str, error: &toml::de::Error) -> Self {
        let offset = error.span().map(|span| span.start);
        let what = match offset.and_then(|offset| explain_pasted_character(text, offset)) {
            // The syntax is right, and this parser takes numbers of any size. So only a number can be wrong.
            _ if DeTable::parse(text).is_ok() => {
                "this number is too large for TOML; write a seed in quotation marks".into()
            }
            Some(explanation) => explanation.into(),
            None => error.message().replace('\n', ", "),
        };
        Self::at(file, text, offset, what)
    }
}

/// A mistake in the value of a key. [`find`] gives its place in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrongKey {
    /// The path of the key, such as `clients.count`, or `step.2` for the third step.
    pub key: String,
    /// The mistake, and the valid alternatives.
    pub what: String,
}

impl WrongKey {
    /// Puts a table before the path. An empty path means the table itself.
    pub(crate) fn in_table(self, table: impl std::fmt::Display) -> Self {
        let dot = if self.key.is_empty() { "" } else { "." };
        Self { key: format!("{table}{dot}{}", self.key), ..self }
    }
}

/// The result of a check.
pub type Checked = Result<(), WrongKey>;

pub(crate) fn wrong_key(key: impl Into<String>, what: impl Into<String>) -> Checked {
    Err(WrongKey { key: key.into(), what: what.into() })
}

/// Refuses keys of a table that only real servers can have, unless the scenario has such programs. Each key comes with
/// whether the file has it.
pub(crate) fn refuse_keys_of_programs(has_programs: bool, table: &str, keys: &[(&str, bool)]) -> Checked {
    match keys.iter().find(|(_, is_given)| *is_given) {
        Some((key, _)) if !has_programs => wrong_key(format!("{table}.{key}"), format!("only programs have `{key}`")),
        _ => Ok(()),
    }
}

/// Line and column of a byte of a text, from 1.
fn line_and_column(text: &str, offset: usize) -> String {
    let before = &text[..offset.min(text.len())];
    let line = before.matches('\n').count() + 1;
    let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
    format!(":{line}:{column}")
}

/// The source line of a byte, with a mark under the byte.
fn quote_line(text: &str, offset: usize) -> String {
    let before = &text[..offset.min(text.len())];
    let start = before.rfind('\n').map_or(0, |end| end + 1);
    let line: String = text[start..].lines().next().unwrap_or_default().chars().take(100).collect();
    let number = before.matches('\n').count() + 1;
    let column = before[start..].chars().count();
    let line = line.replace(|c: char| c.is_control(), " ");
    format!("\n{number:>4} | {line}\n     | {:column$}^", "")
}

/// The likely cause of an error in a line, if an editor or a web page put a character there that TOML does not know.
fn explain_pasted_character(text: &str, offset: usize) -> Option<&'static str> {
    let start = text[..offset.min(text.len())].rfind('\n').map_or(0, |end| end + 1);
    let line = text[start..].lines().next().unwrap_or_default();
    let has = |characters: &[char]| line.contains(characters);
    if line.trim_start().starts_with("```") {
        Some("this line belongs to Markdown, not to the scenario; remove it")
    } else if has(&['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}']) {
        Some("this line has typographic quotes; replace them with \"")
    } else if has(&['\u{a0}', '\u{2007}', '\u{202f}', '\u{200b}', '\u{3000}']) {
        Some("this line has a special space, for example a non-breaking one; replace it with a normal space")
    } else {
        None
    }
}

/// The known names that are most similar to this one, if somebody could have meant them. Case, spaces and hyphens do
/// not count.
fn similar<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let normalize = |name: &str| name.to_ascii_lowercase().replace([' ', '-'], "_");
    let name = normalize(name);
    let by_distance: Vec<_> = known.into_iter().map(|known| (osa_distance(&normalize(known), &name), known)).collect();

    // In a short name, a single wrong letter already gives another word.
    let max_distance = (name.chars().count() / 3).min(2);
    let best = by_distance.iter().map(|(distance, _)| *distance).min().filter(|best| *best <= max_distance);
    by_distance.into_iter().filter(|(distance, _)| Some(*distance) == best).map(|(_, known)| known).collect()
}

/// The known name that somebody probably meant.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    similar(name, known).into_iter().min_by_key(|known| known.len().abs_diff(name.len()))
}

/// The longest list of names that is easy to read.
const LISTED_NAMES_MAX: usize = 8;

/// All names, or the one that somebody probably meant if there are many.
pub(crate) fn alternatives(name: &str, known: &[&str]) -> String {
    let similar = if known.len() > LISTED_NAMES_MAX { similar(name, known.iter().copied()) } else { Vec::new() };
    if similar.is_empty() {
        format!("available: {}", known.join(", "))
    } else {
        format!("did you mean {}?", similar.join(" or "))
    }
}

/// Returns a message such as `there is no fault "crahs"; did you mean crash?`.
pub(crate) fn describe_unknown(what: &str, name: &str, known: &[&str]) -> String {
    format!("there is no {what} {name:?}; {}", alternatives(name, known))
}

/// Returns the byte offset of a key in a text, by its path: `clients.count`, or `step.2` for the third step.
pub fn find(text: &str, path: &str) -> Option<usize> {
    locate(text, &mut path.split('.')).map(|offsets| offsets.key)
}

/// The byte offsets at which a key and its value begin.
pub(crate) struct Offsets {
    pub(crate) key: usize,
    pub(crate) value: usize,
}

/// Finds a key and its value in a text. A path ends early at a value that has no parts.
pub(crate) fn locate(text: &str, path: &mut dyn Iterator<Item = &str>) -> Option<Offsets> {
    let root = DeValue::Table(DeTable::parse(text).ok()?.into_inner());
    let mut parent = &root;
    let mut offsets = None;
    for part in path {
        let (key_span, value) = match parent {
            DeValue::Table(table) => table.get_key_value(part).map(|(key, value)| (key.span(), value))?,
            DeValue::Array(list) => list.get(part.parse::<usize>().ok()?).map(|item| (item.span(), item))?,
            _ => break,
        };
        parent = value.get_ref();
        offsets = Some(Offsets { key: key_span.start, value: value.span().start });
    }
    offsets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_found_by_its_path() {
        let text = "nodes = 3\n[clients]\ncount = 0\n[[step]]\n[[step]]\n";
        let found = |path| find(text, path).map(|offset| line_and_column(text, offset));
        assert_eq!(found("clients.count"), Some(":3:1".into()));
        assert_eq!(found("step.1"), Some(":5:1".into()));
        assert_eq!(found("disk.sync"), None);
    }

    #[test]
    fn a_misspelt_name_gets_the_nearest_one_and_any_other_gets_all() {
        // The single letters make the list longer than `LISTED_NAMES_MAX`. A shorter list is printed in full.
        let known = ["crash", "partition", "figure-8", "split-vote", "b", "d", "e", "f", "g"];
        for (name, near) in
            [("crahs", "crash"), ("Partitions", "partition"), ("figur-8", "figure-8"), ("split vote", "split-vote")]
        {
            assert_eq!(
                describe_unknown("fault", name, &known),
                format!("there is no fault {name:?}; did you mean {near}?")
            );
        }
        assert_eq!(describe_unknown("fault", "c", &known[..2]), "there is no fault \"c\"; available: crash, partition");
    }
}
