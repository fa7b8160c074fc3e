//! Selects single tests of a Go test program. Each runs in an instance of its own, so no other test changes what its seed does.

use raftbox_programs::{Ending, Outcome, Program, Schedule, Settings};
use std::collections::BTreeMap;

/// The flag that selects tests.
const RUN: &str = "-test.run=";
/// The flags with which all tests run in one instance.
const TOGETHER: [&str; 3] = ["-test.bench", "-test.list", "-test.shuffle"];
/// The starts of the names of tests.
const KINDS: [&str; 3] = ["Test", "Fuzz", "Example"];

/// A test that the arguments select.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Test {
    /// Its name.
    pub name: String,
    /// The pattern for it and its selected subtests.
    pub pattern: String,
}

/// Splits a pattern as Go does: into alternatives, each with a part for the test and the rest for its subtests.
fn alternatives(pattern: &str) -> Vec<(&str, &str)> {
    let (mut found, mut start, mut slash) = (Vec::new(), 0, None);
    let (mut brackets, mut parentheses, mut is_escaped) = (0_u32, 0_i32, false);
    for (place, letter) in pattern.char_indices().chain([(pattern.len(), '|')]) {
        let is_outside = brackets == 0 && parentheses == 0 || place == pattern.len();
        match letter {
            _ if std::mem::take(&mut is_escaped) && place < pattern.len() => {}
            '\\' => is_escaped = true,
            '[' => brackets += 1,
            ']' => brackets = brackets.saturating_sub(1),
            '(' if brackets == 0 => parentheses += 1,
            ')' if brackets == 0 => parentheses -= 1,
            '/' if is_outside => slash = slash.or(Some(place)),
            '|' if is_outside => {
                let end = slash.take().unwrap_or(place);
                found.push((&pattern[start..end], &pattern[end..place]));
                start = place + 1;
            }
            _ => {}
        }
    }
    found
}

/// Returns the settings with another pattern.
#[must_use]
pub fn selecting(settings: &Settings, pattern: &str) -> Settings {
    let mut own = settings.clone();
    own.args.retain(|arg| !arg.starts_with(RUN));
    own.args.insert(1, format!("{RUN}{pattern}"));
    own
}

/// Lists the selected tests, in order. Returns `None` if they must run together, or if the program lists none.
#[must_use]
pub fn list(program: &Program, settings: &Settings) -> Option<Vec<Test>> {
    if settings.args.iter().any(|arg| TOGETHER.contains(&arg.split('=').next().unwrap_or(arg))) {
        return None;
    }
    let names = |pattern: &str| {
        let mut own = settings.clone();
        own.args.insert(1, format!("-test.list={}", if pattern.is_empty() { "." } else { pattern }));
        let Outcome { ending, output, .. } = program.run(&own, 0, Schedule::USUAL).ok()?;
        let is_name = |line: &&str| {
            KINDS.iter().any(|kind| line.starts_with(kind)) && line.chars().all(|c| c.is_alphanumeric() || c == '_')
        };
        let names = Vec::from_iter(String::from_utf8_lossy(&output).lines().filter(is_name).map(str::to_owned));
        (ending == Ending::Exit(0)).then_some(names)
    };
    let all = alternatives(settings.args.iter().rev().find_map(|arg| arg.strip_prefix(RUN)).unwrap_or_default());
    let joined = |wanted: Option<&str>| {
        let parts = all.iter().filter(|(_, rest)| wanted.is_none_or(|wanted| wanted == *rest));
        Vec::from_iter(parts.map(|(first, _)| *first)).join("|")
    };
    let mut by_rest: BTreeMap<&str, Option<Vec<String>>> = all.iter().map(|(_, rest)| (*rest, None)).collect();
    if by_rest.len() > 1 {
        for (rest, selected) in &mut by_rest {
            *selected = Some(names(&joined(Some(rest)))?);
        }
    }
    let test = |name: String| {
        let own = by_rest.iter().filter(|(_, selected)| selected.as_ref().is_none_or(|names| names.contains(&name)));
        Test { pattern: Vec::from_iter(own.map(|(rest, _)| format!("^{name}${rest}"))).join("|"), name }
    };
    Some(Vec::from_iter(names(&joined(None))?.into_iter().map(test))).filter(|tests| !tests.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_is_split_as_go_splits_it() {
        assert_eq!(alternatives(""), [("", "")]);
        assert_eq!(alternatives("A/x/y|B"), [("A", "/x/y"), ("B", "")]);
        assert_eq!(alternatives(r"(A|B/c)[/|]\/\|d/e"), [(r"(A|B/c)[/|]\/\|d", "/e")]);
        assert_eq!(alternatives("(A|\\"), [("(A|\\", "")]);
    }
}
