//! Applies [text edits](crate::edit_list) to the files of a library, in memory. Also has some helpers for files.
//!
//! An edit is a line from this table. Lines with `-` follow for its old text, and lines with `+` for its new text. An
//! edit that does not find its file or its old text *misses*.
//!
//! | line | meaning |
//! |---|---|
//! | `replace FILE` | replaces the old text, which must be there |
//! | `replace-once FILE` | the same, if it is there exactly once |
//! | `replace-all` | replaces it in all loaded files. At least one must have it |
//! | `append FILE` | appends the new text to a file that exists |
//! | `add FILE [OURS]` | creates a file with the new text, or as a copy of raftbox's file `OURS` |
//! | `overwrite FILE [OURS]` | the same for a file that exists |
//!
//! This file is part of raftbox's [wrapper of rustc](crate::wrapper), so it uses only the standard library.

use crate::edit_list::{Edit, EditList, Editor, Miss};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The sources in a folder, with changes in memory.
#[derive(Clone, Debug)]
pub(crate) struct Sources {
    root: PathBuf,
    /// Their version, if they are a crate.
    pub(crate) version: Option<String>,
    /// The changed or loaded files, by their path below the folder.
    pub(crate) texts: BTreeMap<String, String>,
}

/// Returns the text of one of raftbox's own files, by its name.
pub(crate) type OwnFiles<'a> = &'a dyn Fn(&str) -> Option<String>;

impl Sources {
    pub(crate) fn new(root: &Path) -> Self {
        Self { root: root.to_owned(), version: None, texts: BTreeMap::new() }
    }

    pub(crate) fn read(&self, file: &str) -> Option<String> {
        self.texts.get(file).cloned().or_else(|| fs::read_to_string(self.root.join(file)).ok())
    }

    /// Returns the sources after a list of edits, and the edits that miss.
    pub(crate) fn edited(self, list: EditList<'_>, own_files: OwnFiles<'_>) -> (Self, Vec<Miss>) {
        let mut editor = FileEditor { sources: self, own_files };
        let misses = list.apply(&mut editor);
        (editor.sources, misses)
    }
}

#[derive(Clone)]
struct FileEditor<'a> {
    sources: Sources,
    own_files: OwnFiles<'a>,
}

impl Editor for FileEditor<'_> {
    fn has(&self, file: &str, text: &str) -> bool {
        self.sources.read(file).is_some_and(|source| source.contains(text))
    }

    fn version(&self) -> Option<&str> {
        self.sources.version.as_deref()
    }

    fn apply(&mut self, edit: &Edit<'_>) -> Result<(), String> {
        if edit.verb == "replace-all" {
            return self.replace_in_all_files(edit);
        }

        let file = edit.target;
        let changed = match (edit.verb, self.sources.read(file)) {
            ("add", None) | ("overwrite", Some(_)) => self.whole_text(edit)?,
            ("add", Some(_)) => return Err(format!("{file} exists already")),
            (_, None) => return Err(format!("there is no {file}")),
            ("append", Some(source)) => source + &edit.new_text(),
            ("replace" | "replace-once", Some(source)) => {
                edit.check_matches(source.matches(&edit.old_text()).count(), file)?;
                source.replace(&edit.old_text(), &edit.new_text())
            }
            (verb, Some(_)) => return Err(format!("raftbox has no verb {verb}")),
        };
        self.sources.texts.insert(file.to_owned(), changed);
        Ok(())
    }
}

impl FileEditor<'_> {
    fn replace_in_all_files(&mut self, edit: &Edit<'_>) -> Result<(), String> {
        let old_text = edit.old_text();
        let mut file_count = 0;
        for source in self.sources.texts.values_mut().filter(|source| source.contains(&old_text)) {
            *source = source.replace(&old_text, &edit.new_text());
            file_count += 1;
        }
        edit.check_matches(file_count, "each file")
    }

    /// Returns the text of the file that an edit writes.
    fn whole_text(&self, edit: &Edit<'_>) -> Result<String, String> {
        match edit.argument {
            "" => Ok(edit.new_text()),
            name => (self.own_files)(name).ok_or_else(|| format!("raftbox has no file {name}")),
        }
    }
}

/// Writes a file, unless it has this text already: compilers build again after each write.
pub(crate) fn write_if_changed(file: &Path, text: &str) -> Result<(), String> {
    if fs::read_to_string(file).is_ok_and(|old_text| old_text == text) {
        return Ok(());
    }
    let written = create_parent_folder(file).and_then(|()| fs::write(file, text));
    written.map_err(|error| format!("{}: cannot write this file: {error}", file.display()))
}

/// Copies a file, and creates its folder. The copy can be written, even if the original cannot.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), String> {
    let copied = create_parent_folder(to).and_then(|()| fs::write(to, fs::read(from)?));
    copied.map_err(|error| format!("{}: cannot copy this file: {error}", from.display()))
}

fn create_parent_folder(file: &Path) -> std::io::Result<()> {
    match file.parent() {
        Some(folder) => fs::create_dir_all(folder),
        None => Ok(()),
    }
}

/// Returns all files below a folder, sorted.
pub(crate) fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => files.extend(files_below(&entry.path())),
            _ => files.push(entry.path()),
        }
    }
    files.sort();
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies edits to a folder whose only file, `a.go`, has the lines `a` and `b a`. Returns the changed texts joined
    /// by `|`, or the reason of the first miss. In a new text, `$0` stands for the old one.
    fn edited(text: &str) -> Result<String, String> {
        let folder = tempfile::tempdir().unwrap();
        write_if_changed(&folder.path().join("a.go"), "a\nb a").unwrap();
        let own_files = |name: &str| (name == "ours.go").then(|| "ours".to_owned());
        let (sources, misses) = Sources::new(folder.path()).edited(EditList { name: "x.edits", text }, &own_files);

        assert_eq!(fs::read_to_string(folder.path().join("a.go")).unwrap(), "a\nb a");
        match misses.first() {
            Some(miss) => Err(miss.reason.clone()),
            None => Ok(sources.texts.into_values().collect::<Vec<_>>().join("|")),
        }
    }

    #[test]
    fn edits_change_copies() {
        let edits =
            "replace a.go\n-a\n-b\n+$0 c\nadd b.go\n+a\n+\nreplace-all\n-a\n+d\nappend a.go\n+x\nadd c.go ours.go";
        assert_eq!(edited(edits).unwrap(), "d\nb c dx|d\n|ours");
        assert_eq!(edited("overwrite a.go ours.go").unwrap(), "ours");
    }

    #[test]
    fn each_verb_can_miss() {
        for (edits, reason) in [
            ("replace a.go\n-c\n+d", "a.go lacks `c`"),
            ("replace b.go\n-c\n+d", "there is no b.go"),
            ("replace-once a.go\n-a\n+d", "a.go has `a` 2 times"),
            ("append a.go\n+e\nreplace-all\n-c\n+d", "each file lacks `c`"),
            ("append b.go\n+d", "there is no b.go"),
            ("add a.go\n+d", "a.go exists already"),
            ("overwrite b.go\n+d", "there is no b.go"),
            ("add b.go theirs.go", "raftbox has no file theirs.go"),
            ("other a.go", "raftbox has no verb other"),
        ] {
            assert_eq!(edited(edits), Err(reason.into()), "{edits}");
        }
    }

    #[test]
    fn conditions_read_files() {
        for (condition, holds) in [("a.go b a", true), ("a.go", true), ("a.go c", false), ("b.go", false)] {
            let edits = format!("add 1\nif {condition}\n+yes\nadd 2\nunless {condition}\n+no");
            assert_eq!(edited(&edits).unwrap(), if holds { "yes" } else { "no" }, "{condition}");
        }
    }
}
