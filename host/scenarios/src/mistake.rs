//! Mistakes in a scenario, with their places and suggestions.

use strsim::osa_distance;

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
    #[doc(hidden)]
    pub fn at(file: &str, text: &str, offset: Option<usize>, what: String) -> Self {
        Self {
            file: file.into(),
            place: offset.map(|offset| place(text, offset)).unwrap_or_default(),
            what: offset.map_or(what.clone(), |offset| what + &shown(text, offset)),
        }
    }

    /// A mistake that the TOML reader found.
    pub(crate) fn of_toml(file: &str, text: &str, error: &toml::de::Error) -> Self {
        let offset = wrong_step(text, error).or_else(|| error.span().map(|span| span.start));
        let odd = offset.and_then(|offset| odd_character(text, offset));
        let usual = || offset.and_then(|offset| usual_mistake(text, offset));
        Self::at(file, text, offset, odd.or_else(usual).map_or_else(|| in_words(error.message()), str::to_owned))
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
    pub(crate) fn within(self, table: impl std::fmt::Display) -> Self {
        let dot = if self.key.is_empty() { "" } else { "." };
        Self { key: format!("{table}{dot}{}", self.key), ..self }
    }
}

/// The result of a check.
pub type Checked = Result<(), WrongKey>;

pub(crate) fn wrong(key: impl Into<String>, what: impl Into<String>) -> Checked {
    Err(WrongKey { key: key.into(), what: what.into() })
}

/// Refuses the first of these keys of a table that is given, unless the nodes are programs.
pub(crate) fn of_programs(has_programs: bool, table: &str, keys: &[(&str, bool)]) -> Checked {
    let given = keys.iter().find(|(_, is_given)| *is_given && !has_programs);
    given.map_or(Ok(()), |(key, _)| wrong(format!("{table}.{key}"), format!("only programs have `{key}`")))
}

/// The start of the step whose keys do not fit together, if that is the error. The TOML reader points at the first step.
fn wrong_step(text: &str, error: &toml::de::Error) -> Option<usize> {
    let file = toml::de::DeTable::parse(text).ok()?;
    let has_error = |step: &&toml::Spanned<toml::de::DeValue<'_>>| {
        let read =
            <crate::step::Step as serde::Deserialize>::deserialize(toml::de::ValueDeserializer::from((*step).clone()));
        read.is_err_and(|own| own.span().is_none() && own.message() == error.message())
    };
    Some(file.get_ref().get("step")?.get_ref().as_array()?.iter().find(has_error)?.span().start)
}

/// Line and column of a byte of a text, from 1.
fn place(text: &str, offset: usize) -> String {
    let before = &text[..offset.min(text.len())];
    let line = before.matches('\n').count() + 1;
    let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
    format!(":{line}:{column}")
}

/// The source line of a byte, with a mark under the byte.
fn shown(text: &str, offset: usize) -> String {
    let before = &text[..offset.min(text.len())];
    let start = before.rfind('\n').map_or(0, |end| end + 1);
    let line: String = text[start..].lines().next().unwrap_or_default().chars().take(100).collect();
    let number = before.matches('\n').count() + 1;
    let column = before[start..].chars().count();
    let line = line.replace(|c: char| c.is_control(), " ");
    format!("\n{number:>4} | {line}\n     | {:column$}^", "")
}

/// The cause of an error in a line of a cluster file, if it is one that newcomers often make.
fn usual_mistake(text: &str, offset: usize) -> Option<&'static str> {
    let start = text[..offset.min(text.len())].rfind('\n').map_or(0, |end| end + 1);
    let line = text[start..].lines().next()?.split('#').next()?.replace(' ', "");
    let table = text[..start].lines().map(str::trim).rfind(|line| line.starts_with('[')).unwrap_or_default();
    let (key, value) = line.trim().split_once('=').unwrap_or((line.trim(), ""));
    Some(match (table, key) {
        (_, "[[program]]") => "write [program]; tables [[program.other]] follow it if some servers run another program",
        (_, "[[setup]]") => "expected one table, [setup]",
        ("[program]" | "[client]", "nodes") if value.parse::<u32>().is_ok() => {
            "the number of servers belongs at the top of the file, before the first table"
        }
        ("[clients]", "protocol" | "go" | "go_test" | "rust" | "wasm") => "the table of a client program is [client]",
        (_, "log" | "log.built_in") if value == "false" => {
            "to switch the built-in rules off, write log.built_in = \"off\""
        }
        ("[clock]", "date") | (_, "clock.date") if !value.starts_with(['"', '\'']) => {
            "write the date in quotation marks"
        }
        ("[[step]]", "after") if value.starts_with(['"', '\'']) => {
            "`after` is a number of events; for a time after the previous step, write `then`"
        }
        _ => return None,
    })
}

/// The likely cause of an error in a line, if an editor or a web page put a character there that TOML does not know.
fn odd_character(text: &str, offset: usize) -> Option<&'static str> {
    let start = text[..offset.min(text.len())].rfind('\n').map_or(0, |end| end + 1);
    let line = text[start..].lines().next().unwrap_or_default();
    let has = |odd: &[char]| line.contains(odd);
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

/// A message of the TOML reader, without names of Rust types.
pub(super) fn in_words(message: &str) -> String {
    if let Some(what) = unknown_key(message) {
        return what;
    }
    let mut words = message.replace('\n', ", ");
    words = words.replace("expected u8", "expected a whole number from 0 to 255");
    for number in ["u32", "u64", "i32", "i64"] {
        words = words.replace(&format!("expected {number}"), "expected a whole number from 0");
    }
    words = words.replace("expected a string", "expected a text in quotation marks");
    match words.split_once("expected struct ") {
        Some((what, _)) => format!("{what}expected a table"),
        None => words,
    }
}

/// The answer to an unknown key, for the message of the TOML reader that lists all keys.
fn unknown_key(message: &str) -> Option<String> {
    let (key, known) = message.strip_prefix("unknown field `")?.split_once("`, expected ")?;
    let known: Vec<&str> = known.split('`').skip(1).step_by(2).collect();
    Some(format!("unknown key `{key}`; {}", alternatives(key, &known)))
}

/// The known names that are most similar to this one, if somebody could have meant them. Case, spaces and hyphens do not
/// count.
fn similar<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let plain = |name: &str| name.to_ascii_lowercase().replace([' ', '-'], "_");
    let name = plain(name);
    // In a short name, a single wrong letter already gives another word.
    let most = (name.chars().count() / 3).min(2);
    let known: Vec<_> = known.into_iter().map(|known| (osa_distance(&plain(known), &name), known)).collect();
    let least = known.iter().map(|(distance, _)| *distance).min().filter(|least| *least <= most);
    known.into_iter().filter(|(distance, _)| Some(*distance) == least).map(|(_, known)| known).collect()
}

/// The known name that somebody probably meant.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    similar(name, known).into_iter().min_by_key(|known| known.len().abs_diff(name.len()))
}

/// The longest list of names that is easy to read.
const FEW: usize = 8;

/// All names, or the one that somebody probably meant if there are many.
fn alternatives(name: &str, known: &[&str]) -> String {
    let similar = if known.len() > FEW { similar(name, known.iter().copied()) } else { Vec::new() };
    if similar.is_empty() {
        format!("available: {}", known.join(", "))
    } else {
        format!("did you mean {}?", similar.join(" or "))
    }
}

/// The answer to an unknown name of something.
pub(crate) fn unknown(what: &str, name: &str, known: &[&str]) -> String {
    format!("there is no {what} {name:?}; {}", alternatives(name, known))
}

/// The place of a key in a text: `clients.count`, or `step.2` for the third step.
pub fn find(text: &str, path: &str) -> Option<usize> {
    use toml::de::{DeTable, DeValue};
    let root = DeTable::parse(text).ok()?;
    let mut table = root.get_ref();
    let mut place = None;
    let mut parts = path.split('.').peekable();
    while let Some(part) = parts.next() {
        let (key, value) = table.get_key_value(part)?;
        place = Some(key.span().start);
        let mut value = value;
        if let (DeValue::Array(list), Some(number)) = (value.get_ref(), parts.peek()) {
            value = list.get(number.parse::<usize>().ok()?)?;
            place = Some(value.span().start);
            parts.next();
        }
        match value.get_ref() {
            DeValue::Table(inner) => table = inner,
            _ => break,
        }
    }
    place
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_found_by_its_path() {
        let text = "nodes = 3\n[clients]\ncount = 0\n[[step]]\n[[step]]\n";
        let found = |path| find(text, path).map(|offset| place(text, offset));
        assert_eq!(found("clients.count"), Some(":3:1".into()));
        assert_eq!(found("step.1"), Some(":5:1".into()));
        assert_eq!(found("disk.sync"), None);
    }

    #[test]
    fn a_misspelt_name_gets_the_nearest_one_and_any_other_gets_all() {
        let known = ["crash", "partition", "figure-8", "split-vote", "b", "d", "e", "f", "g"];
        for (name, near) in
            [("crahs", "crash"), ("Partitions", "partition"), ("figur-8", "figure-8"), ("split vote", "split-vote")]
        {
            assert_eq!(unknown("fault", name, &known), format!("there is no fault {name:?}; did you mean {near}?"));
        }
        assert_eq!(unknown("fault", "c", &known[..2]), "there is no fault \"c\"; available: crash, partition");
    }

    #[test]
    fn messages_of_the_reader_name_no_rust() {
        let long = "unknown field `crahs`, expected one of `a`, `b`, `c`, `d`, `e`, `f`, `g`, `from`, `crash`";
        assert_eq!(in_words(long), "unknown key `crahs`; did you mean crash?");
        assert_eq!(in_words("unknown field `x`, expected `go` or `wasm`"), "unknown key `x`; available: go, wasm");
        assert_eq!(in_words("expected a string"), "expected a text in quotation marks");
    }
}
