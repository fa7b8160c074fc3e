//! The code that a command runs: a scenario, a cluster file, a module, or the tests of Go or Rust.
//!
//! The command keeps a [`Subject`] as data. It becomes text only in the command lines that raftbox prints for people.

use crate::Error;
use crate::environment::{quoted, spaced};
use raftbox_toolchain::go::default_flags;
use raftbox_toolchain::go::flags::Flags;
use raftbox_tools::error::wrong;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Each of these words passes the rest of the line to a test program.
pub(crate) const ARGUMENT_MARKS: [&str; 3] = ["--", "-args", "--args"];

/// The code that a command runs. Names and paths are as the user wrote them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Subject {
    /// A built-in scenario, a scenario file, or the pack of a cluster.
    Scenario(String),
    /// A file that describes a cluster of servers.
    Cluster(String),
    /// A shared link. With `is_current`, today's node runs its plan.
    Link {
        text: String,
        is_current: bool,
    },
    Module(Module),
    Go(GoTests),
    /// Rust tests, with the words for `cargo test`.
    Cargo(Vec<String>),
}

/// A WASI command, or a pack of tests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Module {
    pub(crate) file: PathBuf,
    /// The folder that it sees as its root, if that is not the current one.
    pub(crate) root: Option<PathBuf>,
    pub(crate) env: Vec<(String, String)>,
    pub(crate) args: Vec<String>,
}

/// The tests of Go packages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GoTests {
    /// The packages and the flags for `go test`.
    pub(crate) words: Vec<String>,
    pub(crate) no_tap: bool,
    pub(crate) no_watch: bool,
}

impl Subject {
    /// Returns the words of its command, without `raftbox`: those before raftbox's flags, and those after them.
    pub(crate) fn words(&self) -> [Vec<String>; 2] {
        match self {
            Self::Scenario(name) | Self::Cluster(name) => [vec!["test".into(), name.clone()], Vec::new()],
            Self::Link { text, is_current } => {
                let mut words = vec!["run".into(), "--link".into(), text.clone()];
                if *is_current {
                    words.push("--current".into());
                }
                [words, Vec::new()]
            }
            Self::Module(module) => module.words(),
            Self::Go(tests) => tests.words(),
            Self::Cargo(words) => [vec!["cargo".into(), "test".into()], words.clone()],
        }
    }

    /// Returns the two parts of [`Self::words`] as text for a shell, such as `["go test ./queue", " -run TestPop"]`.
    pub(crate) fn command(&self) -> [String; 2] {
        let [before, after] = self.words();
        [spaced(&before).trim_start().to_owned(), spaced(&after)]
    }

    /// Returns the command that runs one seed: the texts before and after the seed. Each of the `flags` has a leading
    /// space.
    pub(crate) fn command_around_seed(&self, flags: &str) -> [String; 2] {
        let [before, after] = self.command();
        let start = match self {
            Self::Scenario(name) => format!("raftbox run {} --seed ", quoted(name)),
            _ => format!("raftbox {before} --seeds "),
        };
        [start, format!("{flags}{after}")]
    }

    /// Returns the name by which a summary refers to it.
    pub(crate) fn name(&self) -> String {
        match self {
            Self::Scenario(name) | Self::Cluster(name) => name.clone(),
            Self::Link { .. } => "the link".into(),
            Self::Module(module) => module.file.to_string_lossy().into_owned(),
            Self::Go(_) => "go test".into(),
            Self::Cargo(_) => "cargo test".into(),
        }
    }

    /// Whether raftbox builds it from the sources of Go or Rust tests.
    pub(crate) fn has_test_sources(&self) -> bool {
        matches!(self, Self::Go(_) | Self::Cargo(_))
    }
}

impl Module {
    pub(crate) fn new(file: PathBuf) -> Self {
        Self { file, root: None, env: Vec::new(), args: Vec::new() }
    }

    fn words(&self) -> [Vec<String>; 2] {
        let mut after = Vec::new();
        if let Some(root) = &self.root {
            after.extend(["--dir".into(), root.to_string_lossy().into_owned()]);
        }
        for (name, value) in &self.env {
            after.extend(["--env".into(), format!("{name}={value}")]);
        }
        if !self.args.is_empty() {
            after.push("--".into());
            after.extend(self.args.iter().cloned());
        }
        [vec!["test".into(), self.file.to_string_lossy().into_owned()], after]
    }
}

impl GoTests {
    pub(crate) fn new(words: Vec<String>) -> Self {
        Self { words, no_tap: false, no_watch: false }
    }

    /// Returns the flags of the build and of the tests.
    pub(crate) fn flags(&self) -> Result<Flags, Error> {
        let default_words = default_flags().map_err(|failure| wrong(failure.to_string()))?;
        let mut flags = Flags::split(&[default_words, self.words.clone()].concat()).map_err(wrong)?;
        flags.is_unwatched = self.no_watch;
        flags.tap = if self.no_tap { Some(false) } else { None };
        Ok(flags)
    }

    /// Whether it has `-count`, which stands for a number of seeds.
    pub(crate) fn has_count(&self) -> bool {
        Flags::split(&self.words).is_ok_and(|flags| flags.count.is_some())
    }

    fn words(&self) -> [Vec<String>; 2] {
        let package_count = self.words.iter().take_while(|word| !word.starts_with('-')).count();
        let (packages, go_flags) = self.words.split_at(package_count);

        let mut after = Vec::new();
        if self.no_watch {
            after.push("--no-watch".into());
        }
        if self.no_tap {
            after.push("--no-tap".into());
        }
        after.extend_from_slice(go_flags);
        [[&["go".into(), "test".into()], packages].concat(), after]
    }
}

/// Splits the words for Go or cargo before the mark that begins the arguments of the test program.
pub(crate) fn split_at_arguments(words: &[String]) -> (&[String], &[String]) {
    let mark = words.iter().position(|word| ARGUMENT_MARKS.contains(&word.as_str()));
    words.split_at(mark.unwrap_or(words.len()))
}

/// Joins two lists of words for Go or cargo. The arguments of the test program stay behind all flags of the tool.
pub(crate) fn join_tool_words(first: &[String], second: &[String]) -> Vec<String> {
    let (first_flags, first_arguments) = split_at_arguments(first);
    let (second_flags, mut second_arguments) = split_at_arguments(second);
    if !first_arguments.is_empty() {
        // One mark is enough.
        second_arguments = second_arguments.get(1..).unwrap_or_default();
    }
    [first_flags, second_flags, first_arguments, second_arguments].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_flags_do_not_reach_the_test_program() {
        let words = |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned));
        for (first, second, expected) in [
            ("-p q -- --exact", "--release", "-p q --release -- --exact"),
            ("-p q -- --exact", "-- --nocapture", "-p q -- --exact --nocapture"),
            ("./q", "-v -args x", "./q -v -args x"),
        ] {
            assert_eq!(join_tool_words(&words(first), &words(second)), words(expected));
        }
    }
}
