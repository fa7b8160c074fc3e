//! Reads and applies an `.edits` file: a list of changes that adapt a library, such as tokio, to raftbox. An edit
//! searches for a text, so it survives new versions of the library better than a diff.
//!
//! ```text
//! feature timers             begins a group of edits
//! replace src/time.rs        the verb and the target of an edit
//! -fn now() -> Instant {     its old text
//! +$0 hook();                its new text, which gives `fn now() -> Instant { hook();`
//! ```
//!
//! An edit is a line with a verb, a target and perhaps an argument. Lines with `-` follow for the old text, and lines
//! with `+` for the new one. A text ends with a line break if its last line is empty. In the new text, `$0` stands for
//! the old one. Comments begin with `#`. An [`Editor`] gives the verbs and targets their meaning.
//!
//! An edit *fits* if it finds its place, and otherwise it *misses*. Only these lines keep a miss from being reported:
//!
//! | line | meaning |
//! |---|---|
//! | `or VERB TARGET …` | an edit for other versions, which is tried if the one before it misses |
//! | `optional` | after a verb: some tested versions do not need this edit |
//! | `optional before VERSION` | the same, but a crate needs it from this version on |
//! | `if TARGET TEXT`, `unless TARGET TEXT` | after a verb: applies it only if the target has, or lacks, this text |
//!
//! A *group* of edits applies whole or not at all. The edits at the start of a file are an essential group.
//!
//! | line | begins a group |
//! |---|---|
//! | `essential WHAT` | without which no program can be tested |
//! | `feature WHAT` | whose miss costs only `WHAT`. No other edit may depend on such a group |
//!
//! This file is part of raftbox's [wrapper of rustc](crate::wrapper), so it uses only the standard library.

use std::fmt;

/// An `.edits` file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EditList<'a> {
    pub(crate) name: &'a str,
    pub(crate) text: &'a str,
}

/// One edit.
#[derive(Debug, Default)]
pub(crate) struct Edit<'a> {
    line_number: usize,
    pub(crate) verb: &'a str,
    /// A file, or a package of Go's library.
    pub(crate) target: &'a str,
    pub(crate) argument: &'a str,
    /// The lines of the old text.
    pub(crate) old_lines: Vec<&'a str>,
    new_lines: Vec<&'a str>,
    conditions: Vec<Condition<'a>>,
    required_versions: RequiredVersions<'a>,
    /// Whether it is tried only if the edit before it misses.
    is_alternative: bool,
}

/// The versions of the sources that an edit must fit.
#[derive(Clone, Copy, Debug, Default)]
enum RequiredVersions<'a> {
    #[default]
    All,
    None,
    Since(&'a str),
}

/// A target must have a text, or must lack it.
#[derive(Debug)]
struct Condition<'a> {
    target: &'a str,
    text: &'a str,
    is_wanted: bool,
}

/// Edits that apply whole or not at all.
#[derive(Debug)]
pub(crate) struct Group<'a> {
    /// The feature that the group provides. It follows the word "without" in messages.
    pub(crate) purpose: &'a str,
    is_essential: bool,
    pub(crate) edits: Vec<Edit<'a>>,
}

/// An edit that does not fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Miss {
    /// Its file and line, such as `tokio.edits:7`.
    pub location: String,
    /// Why it does not fit, such as a missing file or text.
    pub reason: String,
    /// The feature that builds lose. `None` if the edit is essential.
    pub lost_feature: Option<String>,
}

impl fmt::Display for Miss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.reason, self.location)
    }
}

/// Changes copies of sources.
pub(crate) trait Editor: Clone {
    /// Whether a target contains a text.
    fn has(&self, target: &str, text: &str) -> bool;

    /// Returns the version of the sources, if they are a crate.
    fn version(&self) -> Option<&str> {
        None
    }

    /// Applies an edit. The error says what the edit does not find.
    fn apply(&mut self, edit: &Edit<'_>) -> Result<(), String>;
}

impl Edit<'_> {
    pub(crate) fn new_text(&self) -> String {
        self.new_lines.join("\n").replace("$0", &self.old_text())
    }

    pub(crate) fn old_text(&self) -> String {
        self.old_lines.join("\n")
    }

    /// Checks how often `place` has the old text. It must be there, and for `replace-once` only once.
    pub(crate) fn check_matches(&self, match_count: usize, place: &str) -> Result<(), String> {
        let quoted_line = self.old_lines.iter().map(|line| line.trim()).find(|line| !line.is_empty());
        let quoted_line = quoted_line.unwrap_or_default();
        match match_count {
            0 => Err(format!("{place} lacks `{quoted_line}`")),
            2.. if self.verb == "replace-once" => Err(format!("{place} has `{quoted_line}` {match_count} times")),
            _ => Ok(()),
        }
    }

    fn may_miss(&self, editor: &impl Editor) -> bool {
        match self.required_versions {
            RequiredVersions::All => false,
            RequiredVersions::None => true,
            RequiredVersions::Since(first) => {
                editor.version().is_some_and(|version| numbers_of(version) < numbers_of(first))
            }
        }
    }

    fn is_wanted(&self, editor: &impl Editor) -> bool {
        self.conditions.iter().all(|condition| editor.has(condition.target, condition.text) == condition.is_wanted)
    }
}

impl<'a> EditList<'a> {
    /// Returns its groups, in the order in which they apply.
    pub(crate) fn groups(self) -> Vec<Group<'a>> {
        let mut groups = vec![Group { purpose: "", is_essential: true, edits: Vec::new() }];
        for (index, line) in self.text.lines().enumerate() {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }

            let (keyword, rest) = split_word(line);
            if keyword == "essential" || keyword == "feature" {
                groups.push(Group { purpose: rest, is_essential: keyword == "essential", edits: Vec::new() });
            } else if let Some(group) = groups.last_mut() {
                group.add_line(index + 1, line);
            }
        }
        groups.retain(|group| !group.edits.is_empty());
        groups
    }

    /// Applies all groups, and returns each edit that misses.
    ///
    /// A feature with a miss is undone. After a miss in an essential group, the sources are unusable. They keep the
    /// edits that fit, so that later edits do not miss only because of this one.
    pub(crate) fn apply(self, editor: &mut impl Editor) -> Vec<Miss> {
        let mut misses = Vec::new();
        for group in self.groups() {
            let before = if group.is_essential { None } else { Some(editor.clone()) };
            let group_misses = group.apply(self.name, editor);
            if let Some(before) = before
                && !group_misses.is_empty()
            {
                *editor = before;
            }
            misses.extend(group_misses);
        }
        misses
    }
}

impl<'a> Group<'a> {
    /// Adds a line that continues the last edit, or begins a new one.
    fn add_line(&mut self, line_number: usize, line: &'a str) {
        let (keyword, rest) = split_word(line);
        match self.edits.last_mut() {
            Some(edit) if line.starts_with('-') => edit.old_lines.push(&line[1..]),
            Some(edit) if line.starts_with('+') => edit.new_lines.push(&line[1..]),
            Some(edit) if keyword == "optional" => {
                edit.required_versions = match rest.strip_prefix("before ") {
                    Some(version) => RequiredVersions::Since(version),
                    None => RequiredVersions::None,
                };
            }
            Some(edit) if keyword == "if" || keyword == "unless" => {
                let (target, text) = split_word(rest);
                edit.conditions.push(Condition { target, text, is_wanted: keyword == "if" });
            }
            _ => {
                let is_alternative = keyword == "or";
                let (verb, rest) = if is_alternative { split_word(rest) } else { (keyword, rest) };
                let (target, argument) = split_word(rest);
                self.edits.push(Edit { line_number, verb, target, argument, is_alternative, ..Edit::default() });
            }
        }
    }

    fn apply(&self, file_name: &str, editor: &mut impl Editor) -> Vec<Miss> {
        let mut misses = Vec::new();
        for alternatives in self.edits.chunk_by(|_, next| next.is_alternative) {
            // The first of them has the conditions, and stands for all in a report.
            let edit = &alternatives[0];
            if !edit.is_wanted(editor) {
                continue;
            }
            let Err(reason) = editor.apply(edit) else { continue };
            if alternatives[1..].iter().any(|alternative| editor.apply(alternative).is_ok()) || edit.may_miss(editor) {
                continue;
            }

            let lost_feature = if self.is_essential { None } else { Some(self.purpose.to_owned()) };
            misses.push(Miss { location: format!("{file_name}:{}", edit.line_number), reason, lost_feature });
        }
        misses
    }
}

/// Returns the features that are lost through these misses, or else the first essential miss.
pub(crate) fn lost_features(misses: &[Miss]) -> Result<Vec<String>, &Miss> {
    let mut features = Vec::new();
    for miss in misses {
        features.push(miss.lost_feature.clone().ok_or(miss)?);
    }
    features.dedup();
    Ok(features)
}

/// Returns the numbers of a version such as `1.2.0-rc.1`, without its suffix.
fn numbers_of(version: &str) -> Vec<u64> {
    version.split(['.', '-', '+']).map_while(|part| part.parse().ok()).collect()
}

/// Returns the first word of a line, and the rest.
fn split_word(line: &str) -> (&str, &str) {
    line.split_once(' ').unwrap_or((line, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An editor of a single string, with the version 1.9.0. It treats every verb as a replacement, whatever the target
    /// is.
    #[derive(Clone)]
    struct Text(String);

    impl Editor for Text {
        fn has(&self, _target: &str, text: &str) -> bool {
            self.0.contains(text)
        }

        fn version(&self) -> Option<&str> {
            Some("1.9.0")
        }

        fn apply(&mut self, edit: &Edit<'_>) -> Result<(), String> {
            edit.check_matches(self.0.matches(&edit.old_text()).count(), edit.target)?;
            self.0 = self.0.replace(&edit.old_text(), &edit.new_text());
            Ok(())
        }
    }

    /// Edits the text `a b b`, and returns the result with the misses.
    fn edit(text: &str) -> (String, Vec<Miss>) {
        let mut editor = Text("a b b".into());
        let misses = EditList { name: "x.edits", text }.apply(&mut editor);
        (editor.0, misses)
    }

    #[test]
    fn each_miss_is_reported_with_its_line() {
        let (_, misses) = edit("# Why.\nreplace text\n-c\n+d\n\nreplace text\n-a\n+d\nreplace-once text\n-b\n+d");
        let texts: Vec<String> = misses.iter().map(ToString::to_string).collect();
        assert_eq!(texts, ["text lacks `c` (x.edits:2)", "text has `b` 2 times (x.edits:9)"]);
        assert_eq!(lost_features(&misses), Err(&misses[0]));
    }

    #[test]
    fn a_feature_with_a_miss_is_undone_and_the_others_stay() {
        let list = "replace text\n-a\n+$0 1\n\
                    feature colours\nreplace text\n-b\n+2\nreplace text\n-x\n+3\nreplace text\n-y\n+4\n\
                    feature sounds\nreplace text\n-b b\n+5";
        let (text, misses) = edit(list);
        assert_eq!(text, "a 1 5");
        assert_eq!(lost_features(&misses), Ok(vec!["colours".into()]));
        assert_eq!(edit(&list.replace('\n', "\r\n")), (text, misses));
    }

    #[test]
    fn only_a_marked_edit_misses_silently() {
        for (list, expected) in [
            ("replace text\noptional\n-x\n+1", "a b b"),
            ("replace text\noptional before 1.10.0\n-x\n+1", "a b b"),
            ("replace text\noptional\n-a\n+1", "1 b b"),
            ("replace text\n-x\n+1\nor replace text\n-a\n+2\nor replace text\n-b\n+3", "2 b b"),
            ("replace text\n-a\n+1\nor replace text\n-b\n+2", "1 b b"),
            ("replace text\nif text x\n-x\n+1", "a b b"),
            ("replace text\nif text a b\nunless text x\n-a\n+1", "1 b b"),
            ("replace text\nunless text a\n-a\n+1", "a b b"),
        ] {
            assert_eq!(edit(list), (expected.into(), Vec::new()), "{list}");
        }

        for list in [
            "replace text\n-x\n+1\nor replace text\n-y\n+2",
            "replace text\nif text a\n-x\n+1",
            "replace text\noptional before 1.9.0\n-x\n+1",
        ] {
            assert_eq!(edit(list).1.len(), 1, "{list}");
        }
    }
}
