//! Parses the command lines of `go test` and `cargo test`, which mix the flags of raftbox with those of that tool.
//!
//! A flag belongs to raftbox if it has two dashes and raftbox knows its name. All other words go to the tool:
//!
//! ```text
//! raftbox go test ./queue --seeds 0..9 -run Pop -args --seeds 3
//!
//! for raftbox    --seeds 0..9
//! for Go         ./queue -run Pop -args --seeds 3
//! ```

use super::collisions;
use crate::Error;
use crate::subject::ARGUMENT_MARKS;
use raftbox_tools::error::wrong;
use std::ffi::OsString;
use std::io::Write;

/// Parses the words after `go` or `cargo`. Returns the flags of raftbox, and the words for the tool.
///
/// Returns `None` after it has printed the help.
pub(crate) fn parse<T: clap::Parser>(words: &[String], out: &mut dyn Write) -> Result<Option<(T, Vec<String>)>, Error> {
    let command = T::command();
    let words = match words.split_first() {
        Some((verb, rest)) if verb == "test" => rest,
        Some((verb, _)) if ["help", "--help", "-h"].contains(&verb.as_str()) => &["--help".to_owned()],
        _ => return Err(wrong(format!("expected `{0}`; see `{0} --help`", command.get_name()))),
    };

    let (mut own_words, tool_words) = divide(&command, &Vec::from_iter(words.iter().map(OsString::from)))?;
    own_words.insert(0, command.get_name().into());
    match collisions::parse(own_words) {
        Ok(own_flags) => Ok(Some((own_flags, tool_words))),
        Err(error) if error.use_stderr() => Err(collisions::refusal(&error)),
        // `clap` returns the help as an error too.
        Err(help) => {
            write!(out, "{}", help.render().ansi())?;
            Ok(None)
        }
    }
}

/// Returns the words for the parser of raftbox, and those for the tool.
pub(super) fn divide(command: &clap::Command, words: &[OsString]) -> Result<(Vec<OsString>, Vec<String>), Error> {
    let mut own_words = Vec::new();
    let mut tool_words = Vec::new();

    let mut words = words.iter().cloned().peekable();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy().into_owned();
        if ["--help", "-h", "-help"].contains(&text.as_str()) {
            own_words.push("--help".into());
        } else if let Some(flag) = find_own_flag(command, &text) {
            own_words.push(word);
            own_words.extend(words.next_if(|_| has_separate_value(flag, &text)));
        } else {
            tool_words.push(word);
            if ARGUMENT_MARKS.contains(&text.as_str()) {
                tool_words.extend(words.by_ref());
            }
        }
    }

    let to_text = |word: OsString| word.into_string().map_err(|word| wrong(format!("{} is not UTF-8", word.display())));
    Ok((own_words, tool_words.into_iter().map(to_text).collect::<Result<_, _>>()?))
}

/// Whether the value of a flag is the word after this one.
pub(super) fn has_separate_value(flag: &clap::Arg, word: &str) -> bool {
    flag.get_action().takes_values() && !flag.is_require_equals_set() && !word.contains('=')
}

/// Returns the flag that a word such as `--jobs` or `--jobs=2` names.
pub(super) fn find_own_flag<'a>(command: &'a clap::Command, word: &str) -> Option<&'a clap::Arg> {
    let name = word.strip_prefix("--")?.split('=').next()?;
    command.get_arguments().find(|flag| {
        flag.get_long() == Some(name) || flag.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::arguments::program_options::Options;

    #[test]
    fn flags_with_two_dashes_are_ours_if_we_know_them() {
        let words = "./a --seed 9 -run X --v --twice -tags=b --jobs=2 -args --seeds 3";
        let command = <Options as clap::Args>::augment_args(clap::Command::new("test"));
        let (own_words, tool_words) = divide(&command, &Vec::from_iter(words.split(' ').map(OsString::from))).unwrap();
        assert_eq!(own_words, ["--seed", "9", "--twice", "--jobs=2"]);
        assert_eq!(tool_words, ["./a", "-run", "X", "--v", "-tags=b", "-args", "--seeds", "3"]);
    }
}
