//! Applies a file of edits to copies of sources. An edit finds its place by a text, so it survives new versions better than a diff.
//!
//! An edit is a line with a verb and a file. Lines with `-` follow for the old text, and lines with `+` for the new one. A text ends
//! with a line break if its last line is empty. In the new text, `$0` stands for the old one. Comments begin with `#`.
//!
//! | line | meaning |
//! |---|---|
//! | `replace FILE` | replaces the old text, which must be there |
//! | `replace-once FILE` | the same, if it is there exactly once |
//! | `replace-all` | replaces it in all loaded files that have it |
//! | `append FILE` | appends the new text, or creates the file |
//! | `VERB FILE ARGUMENT` | the caller's own edit |
//! | `if FILE TEXT`, `unless FILE TEXT` | after a verb: applies it only if this file has this text, or only if not. A `*` at the end stands for any rest of the name |
//!
//! The wrapper contains this file, so it uses only the standard library.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// One edit.
#[derive(Debug, Default)]
pub(crate) struct Edit<'a> {
    pub(crate) verb: &'a str,
    pub(crate) file: &'a str,
    pub(crate) argument: &'a str,
    /// The lines of the old text.
    pub(crate) old: Vec<&'a str>,
    new: Vec<&'a str>,
    conditions: Vec<Condition<'a>>,
}

/// A file must have a text, or must lack it.
#[derive(Debug)]
struct Condition<'a> {
    file: &'a str,
    text: &'a str,
    is_wanted: bool,
}

fn parse(text: &str) -> Vec<Edit<'_>> {
    let mut edits: Vec<Edit<'_>> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let mut words = line.splitn(3, ' ');
        let [verb, file, argument] = [(); 3].map(|()| words.next().unwrap_or_default());
        match (edits.last_mut(), line.split_at(1)) {
            (Some(edit), ("-", old)) => edit.old.push(old),
            (Some(edit), ("+", new)) => edit.new.push(new),
            (Some(edit), _) if ["if", "unless"].contains(&verb) => {
                edit.conditions.push(Condition { file, text: argument, is_wanted: verb == "if" });
            }
            _ => edits.push(Edit { verb, file, argument, ..Edit::default() }),
        }
    }
    edits
}

/// The sources in a folder, with changes in memory.
#[derive(Clone, Debug)]
pub(crate) struct Sources {
    root: PathBuf,
    /// The changed or loaded files, by their path below the folder.
    pub(crate) texts: BTreeMap<String, String>,
}

/// Applies an edit with a verb of the caller to the text of its file. Returns `None` if it does not fit.
pub(crate) type Own<'a> = &'a dyn Fn(&Edit<'_>, &str, &Sources) -> Option<String>;

impl Sources {
    pub(crate) fn new(root: &Path) -> Self {
        Self { root: root.to_owned(), texts: BTreeMap::new() }
    }

    pub(crate) fn read(&self, file: &str) -> Option<String> {
        self.texts.get(file).cloned().or_else(|| fs::read_to_string(self.root.join(file)).ok())
    }

    fn has(&self, file: &str, text: &str) -> bool {
        let Some(start) = file.strip_suffix('*') else { return self.read(file).is_some_and(|all| all.contains(text)) };
        let (folder, start) = start.rsplit_once('/').unwrap_or((".", start));
        let names = fs::read_dir(self.root.join(folder)).into_iter().flatten().flatten();
        let mut names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
        names.any(|name| name.starts_with(start) && self.has(&format!("{folder}/{name}"), text))
    }

    /// Returns the sources after all edits, or the file of the first one that does not fit.
    pub(crate) fn edited(mut self, edits: &str, own: Own<'_>) -> Result<Self, String> {
        for edit in parse(edits) {
            if edit.conditions.iter().any(|Condition { file, text, is_wanted }| self.has(file, text) != *is_wanted) {
                continue;
            }
            let old = edit.old.join("\n");
            let new = edit.new.join("\n").replace("$0", &old);
            if edit.verb == "replace-all" {
                self.texts.values_mut().for_each(|text| *text = text.replace(&old, &new));
                continue;
            }
            let text = self.read(edit.file).unwrap_or_default();
            let changed = match edit.verb {
                "replace" => text.contains(&old).then(|| text.replace(&old, &new)),
                "replace-once" => (text.matches(&old).count() == 1).then(|| text.replace(&old, &new)),
                "append" => Some(text + &new),
                _ => own(&edit, &text, &self),
            };
            self.texts.insert(edit.file.to_owned(), changed.ok_or(edit.file)?);
        }
        Ok(self)
    }
}

/// Writes a file, unless it has this text already: compilers build again after each write.
pub(crate) fn write_if_changed(file: &Path, text: &str) -> Result<(), String> {
    if fs::read_to_string(file).is_ok_and(|there| there == text) {
        return Ok(());
    }
    let written = file.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(file, text));
    written.map_err(|error| format!("{}: cannot write this file: {error}", file.display()))
}

/// Copies a file, and creates its folder. The copy can be written, even if the original cannot.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), String> {
    let copied = to.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(to, fs::read(from)?));
    copied.map_err(|error| format!("{}: cannot copy this file: {error}", from.display()))
}

/// Returns all files below a folder, sorted.
pub(crate) fn files_below(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let below = |entry: fs::DirEntry| match entry.file_type() {
        Ok(kind) if kind.is_dir() => files_below(&entry.path()),
        _ => vec![entry.path()],
    };
    let mut files: Vec<PathBuf> = entries.flat_map(below).collect();
    files.sort();
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Edits a folder with the file `a.go`, and returns the changed texts.
    fn edited(edits: &str) -> Result<String, String> {
        let folder = tempfile::tempdir().unwrap();
        write_if_changed(&folder.path().join("a.go"), "a\nb a").unwrap();
        let own =
            |edit: &Edit<'_>, text: &str, _: &Sources| (edit.verb == "end").then(|| [text, edit.argument].concat());
        let sources = Sources::new(folder.path()).edited(edits, &own)?;
        assert_eq!(fs::read_to_string(folder.path().join("a.go")).unwrap(), "a\nb a");
        Ok(sources.texts.into_values().collect::<Vec<_>>().join("|"))
    }

    #[test]
    fn edits_change_copies() {
        let edits = "# Why.\nreplace a.go\n-a\n-b\n+$0 c\n\nappend b.go\n+a\n+\nreplace-all\n-a\n+d\nend a.go x y";
        assert_eq!(edited(edits).unwrap(), "d\nb c dx y|d\n");
        assert_eq!(edited(&edits.replace('\n', "\r\n")), edited(edits));
    }

    #[test]
    fn an_edit_that_does_not_fit_names_its_file() {
        for edits in ["replace a.go\n-c\n+d", "replace-once a.go\n-a\n+d", "other a.go"] {
            assert_eq!(edited(edits), Err("a.go".into()), "{edits}");
        }
    }

    #[test]
    fn conditions_choose_edits() {
        for (condition, holds) in [("a.go b a", true), ("a.go", true), ("a* b", true), ("a.go c", false), ("b*", false)]
        {
            let edits = format!("append 1\nif {condition}\n+yes\nappend 2\nunless {condition}\n+no");
            assert_eq!(edited(&edits).unwrap(), if holds { "yes" } else { "no" }, "{condition}");
        }
    }
}
