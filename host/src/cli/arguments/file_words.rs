//! Separates the files of `test` and `replay` from their flags. Files can stand before, between and after flags.
//!
//! The files decide which flags exist, so this step comes before the parser. It needs to know only which flags take a
//! value. Go and cargo have flags that raftbox does not know, so a word behind such a flag may be its value:
//!
//! ```text
//! raftbox test -q a.toml --seeds 0..9 b.toml     files: a.toml b.toml
//! raftbox test -run Pop raftbox-kept             files: raftbox-kept
//! ```

use super::test::OwnFlags;
use super::tool_flags::{find_own_flag, has_separate_value};
use super::{cargo, go, hunt, module, run};
use crate::subject::ARGUMENT_MARKS;
use clap::{Args as _, Command};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The words of a command line, without its subcommand.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct FileWords {
    pub(crate) files: Vec<PathBuf>,
    /// The flags with their values, in the user's order.
    pub(crate) flags: Vec<OsString>,
    /// Whether the user has asked for the help: `true` for the long one.
    pub(crate) help: Option<bool>,
}

/// The form of `--shrink`, the only flag that takes a value for some subjects and none for others.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shrink {
    WithFile,
    Switch,
}

/// Divides a command line. `is_surely_file` decides on the words behind an unknown flag.
pub(crate) fn divide(words: &[OsString], shrink: Shrink, is_surely_file: &dyn Fn(&Path) -> bool) -> FileWords {
    let definitions = [
        hunt::Flags::augment_args,
        module::Flags::augment_args,
        go::Test::augment_args,
        cargo::Test::augment_args,
        run::Args::augment_args,
        OwnFlags::augment_args,
    ]
    .map(|add_flags| add_flags(Command::new("raftbox")));

    let mut divided = FileWords::default();
    let mut has_unknown_flag = false;
    let mut words = words.iter().peekable();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy();
        if !is_flag(word) && (!has_unknown_flag || is_surely_file(Path::new(word))) {
            divided.files.push(word.into());
            continue;
        }

        divided.flags.push(word.clone());
        if ARGUMENT_MARKS.contains(&&*text) {
            divided.flags.extend(words.by_ref().cloned());
        } else if ["--help", "-help", "-h"].contains(&&*text) {
            divided.help = Some(text != "-h");
        } else if text == "--shrink" {
            divided.flags.extend(words.next_if(|next| shrink == Shrink::WithFile && !is_flag(next)).cloned());
        } else if let Some(flag) = definitions.iter().find_map(|command| find_own_flag(command, &text)) {
            divided.flags.extend(words.next_if(|_| has_separate_value(flag, &text)).cloned());
        } else if !is_short_switches(&text) {
            has_unknown_flag = true;
        }
    }
    divided
}

pub(crate) fn is_flag(word: &OsString) -> bool {
    word.as_encoded_bytes().starts_with(b"-")
}

/// Whether a word has only `-v` and `-q`. They take no value in raftbox, Go or cargo.
fn is_short_switches(word: &str) -> bool {
    word.strip_prefix('-').is_some_and(|letters| letters.chars().all(|letter| matches!(letter, 'v' | 'q')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_no_value_of_a_flag() {
        for (line, shrink, files) in [
            ("-q a.toml --seeds 0..9 b.toml --twice c --measure d", Shrink::Switch, "a.toml b.toml c d"),
            ("--seeds=3 a --seed 4 --set x=y -- b", Shrink::Switch, "a"),
            ("--shrink a b", Shrink::Switch, "a b"),
            ("--shrink a b", Shrink::WithFile, "b"),
            ("-v a -run Pop ./queue raftbox-kept", Shrink::Switch, "a raftbox-kept"),
        ] {
            let words = Vec::from_iter(line.split(' ').map(OsString::from));
            let divided = divide(&words, shrink, &|path| path == Path::new("raftbox-kept"));
            assert_eq!(divided.files, Vec::from_iter(files.split(' ').map(PathBuf::from)), "{line}");
            assert_eq!(divided.files.len() + divided.flags.len(), words.len(), "{line}");
        }
    }
}
