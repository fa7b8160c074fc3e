//! The command lines of `go test` and `cargo test`, which mix the flags of raftbox with those of another tool.

use super::collisions;
use crate::Error;
use raftbox_tools::error::wrong;
use std::io::Write;

/// Separates the flags of raftbox from those of the tool. Only the long form with two dashes is a flag of raftbox.
fn parted(command: &clap::Command, words: &[String]) -> (Vec<String>, Vec<String>) {
    let (mut ours, mut theirs) = (vec![command.get_name().to_owned()], Vec::new());
    let mut words = words.iter();
    while let Some(word) = words.next() {
        let name = word.strip_prefix("--").unwrap_or_default().split('=').next().unwrap_or_default();
        let is_help = ["--help", "-h", "-help"].contains(&word.as_str());
        let is_ours = |arg: &&clap::Arg| {
            arg.get_long() == Some(name) || arg.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
        };
        let known = command.get_arguments().find(is_ours);
        if is_help {
            ours.push("--help".into());
        } else if let Some(arg) = known {
            ours.push(word.clone());
            if arg.get_action().takes_values() && !word.contains('=') {
                ours.extend(words.next().cloned());
            }
        } else {
            theirs.push(word.clone());
            if ["-args", "--args", "--"].contains(&word.as_str()) {
                theirs.extend(words.by_ref().cloned());
            }
        }
    }
    (ours, theirs)
}

/// Reads `test` and the flags of raftbox, and returns them with the other words. Returns `None` after it has printed
/// the help.
pub(crate) fn parse<T: clap::Parser>(words: &[String], out: &mut dyn Write) -> Result<Option<(T, Vec<String>)>, Error> {
    let (command, verbs) = (T::command(), ["test", "help", "--help", "-h"]);
    let Some((verb, words)) = words.split_first().filter(|(verb, _)| verbs.contains(&verb.as_str())) else {
        return Err(wrong(format!("expected `{0}`; see `{0} --help`", command.get_name())));
    };
    let words = if verb == "test" { words } else { &["--help".to_owned()] };
    let (ours, theirs) = parted(&command, words);
    match collisions::parse(ours) {
        Ok(parsed) => Ok(Some((parsed, theirs))),
        Err(error) if error.use_stderr() => Err(wrong(error.to_string().trim_start_matches("error: ").trim())),
        Err(help) => Ok(write!(out, "{}", help.render().ansi()).map(|()| None)?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::arguments::program_options::Options;

    #[test]
    fn flags_with_two_dashes_are_ours_if_we_know_them() {
        let words = "./a --seed 9 -run X --v --twice -tags=b --jobs=2 -args --seeds 3";
        let command = <Options as clap::Args>::augment_args(clap::Command::new("test"));
        let (ours, theirs) = parted(&command, &words.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(ours[1..], ["--seed", "9", "--twice", "--jobs=2"]);
        assert_eq!(theirs, ["./a", "-run", "X", "--v", "-tags=b", "-args", "--seeds", "3"]);
    }
}
