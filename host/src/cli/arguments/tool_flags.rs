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
use raftbox_tools::error::wrong;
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

    let Divided { own_words, tool_words } = divide(&command, words);
    match collisions::parse(own_words) {
        Ok(own_flags) => Ok(Some((own_flags, tool_words))),
        Err(error) if error.use_stderr() => Err(wrong(error.to_string().trim_start_matches("error: ").trim())),
        // `clap` returns the help as an error too.
        Err(help) => {
            write!(out, "{}", help.render().ansi())?;
            Ok(None)
        }
    }
}

/// The words of a command line, divided by their reader.
struct Divided {
    /// The words for the parser of raftbox. They begin with the name of the command.
    own_words: Vec<String>,
    tool_words: Vec<String>,
}

fn divide(command: &clap::Command, words: &[String]) -> Divided {
    let mut own_words = vec![command.get_name().to_owned()];
    let mut tool_words = Vec::new();

    let mut words = words.iter();
    while let Some(word) = words.next() {
        if ["--help", "-h", "-help"].contains(&word.as_str()) {
            own_words.push("--help".into());
        } else if let Some(flag) = find_own_flag(command, word) {
            own_words.push(word.clone());
            if flag.get_action().takes_values() && !word.contains('=') {
                own_words.extend(words.next().cloned());
            }
        } else {
            tool_words.push(word.clone());
            // The rest of the line is for the test program.
            if ["-args", "--args", "--"].contains(&word.as_str()) {
                tool_words.extend(words.by_ref().cloned());
            }
        }
    }
    Divided { own_words, tool_words }
}

/// Returns the flag that a word such as `--jobs` or `--jobs=2` names.
fn find_own_flag<'a>(command: &'a clap::Command, word: &str) -> Option<&'a clap::Arg> {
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
        let Divided { own_words, tool_words } =
            divide(&command, &words.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(own_words[1..], ["--seed", "9", "--twice", "--jobs=2"]);
        assert_eq!(tool_words, ["./a", "-run", "X", "--v", "-tags=b", "-args", "--seeds", "3"]);
    }
}
