//! Command lines as words. Some commands stand for other ones, and pass their own flags on.
//!
//! For example, `raftbox replay --verbose` reads the command of the last failure, and adds `--verbose` to it. The
//! *verb* of a line is its subcommand. A *switch* is a flag without a value.

use crate::environment::quoted;
use std::ffi::OsString;
use std::fmt;

/// The words of a command line, after the name of the program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Words(pub(crate) Vec<OsString>);

impl Words {
    pub(crate) fn new(words: &[&str]) -> Self {
        Self(words.iter().map(OsString::from).collect())
    }

    /// Splits a command that raftbox has printed, as a shell would. It undoes [`quoted`], and drops the name of the
    /// program.
    pub(crate) fn of_printed(command: &str) -> Self {
        let mut words = vec![String::new()];
        let mut is_quoted = false;
        let mut letters = command.chars();
        while let Some(letter) = letters.next() {
            let word = words.last_mut().expect("there is a first word");
            match letter {
                '\'' => is_quoted = !is_quoted,
                '\\' if !is_quoted => word.extend(letters.next()),
                ' ' if !is_quoted => words.push(String::new()),
                _ => word.push(letter),
            }
        }
        Self(words.into_iter().skip(1).map(OsString::from).collect())
    }

    /// Returns the index of the subcommand. Only switches can stand before it.
    fn verb_index(&self) -> Option<usize> {
        self.0.iter().position(|word| !is_flag(word))
    }

    /// Whether it has this subcommand.
    pub(crate) fn has_verb(&self, verb: &str) -> bool {
        self.verb_index().is_some_and(|index| self.0[index] == verb)
    }

    /// Removes the words before the first flag, and returns them.
    pub(crate) fn take_arguments(&mut self) -> Self {
        let first_flag = self.0.iter().position(is_flag).unwrap_or(self.0.len());
        Self(self.0.drain(..first_flag).collect())
    }

    /// Returns all words but the subcommand.
    pub(crate) fn without_verb(&self) -> Self {
        let mut words = self.0.clone();
        if let Some(index) = self.verb_index() {
            words.remove(index);
        }
        Self(words)
    }

    /// Whether it has a long flag, with or without `=`.
    pub(crate) fn has_flag(&self, flag: &str) -> bool {
        self.0.iter().any(|word| word.to_string_lossy().split('=').next() == Some(flag))
    }

    /// Whether it chooses seeds. In `go test`, `-count` does that too.
    pub(crate) fn has_seeds(&self) -> bool {
        ["--seed", "--seeds", "-count"].iter().any(|flag| self.has_flag(flag))
    }

    /// Returns the index at which the arguments of a test program begin. They take the rest of the line.
    fn end_of_flags(&self) -> usize {
        let mark = self.0.iter().position(|word| ["--", "-args", "--args"].iter().any(|mark| word == mark));
        mark.unwrap_or(self.0.len())
    }

    /// Adds more words, before the arguments of a test program.
    pub(crate) fn with(mut self, more: &Self) -> Self {
        let end = self.end_of_flags();
        self.0.splice(end..end, more.0.iter().cloned());
        self
    }

    /// Removes each use of some switches, and returns the removed words.
    pub(crate) fn take_switches(&mut self, switches: &[&str]) -> Self {
        let end = self.end_of_flags();
        Self(self.0.extract_if(..end, |word| switches.iter().any(|switch| word == switch)).collect())
    }

    /// Removes each use of some flags with their values, and returns the removed words.
    pub(crate) fn take_flags(&mut self, flags: &[&str]) -> Self {
        let end = self.end_of_flags();
        let mut expects_value = false;
        let taken = self.0.extract_if(..end, |word| {
            let word = word.to_string_lossy();
            let is_value = std::mem::take(&mut expects_value);
            expects_value = !is_value && flags.contains(&&*word);
            is_value || flags.contains(&word.split('=').next().unwrap_or_default())
        });
        Self(taken.collect())
    }

    /// Returns the last value among the words that [`Self::take_flags`] has removed.
    pub(crate) fn last_value(&self) -> Option<String> {
        let word = self.0.last()?.to_string_lossy();
        let value = if word.starts_with("--") { word.split_once('=')?.1 } else { &word };
        Some(value.to_owned())
    }

    /// Returns the words as text.
    pub(crate) fn to_strings(&self) -> Vec<String> {
        self.0.iter().map(|word| word.to_string_lossy().into_owned()).collect()
    }

    /// Returns the arguments for the parser, which begin with the name of the program.
    pub(crate) fn arguments(&self) -> impl Iterator<Item = OsString> {
        ["raftbox".into()].into_iter().chain(self.0.clone())
    }
}

fn is_flag(word: &OsString) -> bool {
    word.as_encoded_bytes().starts_with(b"-")
}

impl fmt::Display for Words {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("raftbox")?;
        self.0.iter().try_for_each(|word| write!(f, " {}", quoted(&word.to_string_lossy())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_short_word_of_difficult_letters_survives_printing() {
        let letters = ["", "a", " ", "'", "\\", "\"", "\n", "$", "ä"];
        for first in letters {
            for second in letters {
                for third in letters {
                    let words = Words::new(&["run", &[first, second, third].concat(), "--seed"]);
                    assert_eq!(Words::of_printed(&words.to_string()), words);
                }
            }
        }
    }

    #[test]
    fn a_flag_is_taken_with_its_value_but_not_from_the_test_program() {
        let mut words = Words::new(&["--seeds", "3", "-v", "--seed=4", "--seedsx", "--", "--seeds", "5", "-v"]);
        assert_eq!(words.take_flags(&["--seeds", "--seed"]).to_string(), "raftbox --seeds 3 --seed=4");
        assert_eq!(words.take_switches(&["-v"]).to_string(), "raftbox -v");
        assert_eq!(words.to_string(), "raftbox --seedsx -- --seeds 5 -v");
    }

    #[test]
    fn added_flags_do_not_reach_the_test_program() {
        let words = Words::new(&["cargo", "test", "--", "--exact"]).with(&Words::new(&["--shrink"]));
        assert_eq!(words.to_string(), "raftbox cargo test --shrink -- --exact");
    }
}
