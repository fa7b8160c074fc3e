//! Drafts the *kept file* of a Go or Rust test, a regression test that survives edits.
//!
//! A failing seed is no such test, because each edit of the code gives it another run. So the library searches for a
//! *schedule*: the flags, such as `--interrupt sites`, with which many seeds fail. The file has those flags, and the
//! command that runs only the failing test.

use super::draft::{Draft, Ending, Keeping, RUNS_OF_OTHERS, split_off_candidate};
use crate::Error;
use crate::cli::results::last_failure::PASSES_NOW;
use crate::cli::words::Words;
use crate::cli::work::last_test::LastTest;
use crate::cli::work::project::Project;
use crate::paths::{folder_of, relative_path};
use crate::test::{KeptSchedule, Scheduling};
use raftbox_scenario::kept::Kept;
use raftbox_tools::error::wrong;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The flags that the keys `seeds` and `schedule` replace.
const REPLACED_FLAGS: [&str; 8] =
    ["--seeds", "--look", "--oversleep", "--late", "--loop-pause", "--order", "--interrupt", "--vary"];

/// Builds the tests of the last failure again, and searches for their kept file.
pub(crate) fn draft(keeping: &Keeping<'_>, err: &mut dyn Write) -> Result<Ending, Error> {
    let failure = keeping.failure;
    let Some(LastTest { runner, seed, test, .. }) = LastTest::build(failure, None, keeping.environment)? else {
        return Err(wrong(format!("a kept file refers to sources in Go or Rust, and `{}` has none", failure.command)));
    };
    if test.as_ref() != Some(&failure.property) {
        return Err(wrong(PASSES_NOW));
    }

    let project_folder = Project::find().map_or(PathBuf::from("."), |(_, folder)| folder);
    let path = keeping.choose_path(&project_folder)?;

    let found =
        keeping.with_limits(RUNS_OF_OTHERS, err, |limits| runner.find_schedule(&failure.property, seed, limits));
    Ending::of(found.map(|schedule| Some(draft_of(keeping, path, schedule?))))
}

fn draft_of(keeping: &Keeping<'_>, path: PathBuf, KeptSchedule { measured, filter, must_run }: KeptSchedule) -> Draft {
    let (overrides, measured) = split_off_candidate(measured);
    let current_folder = Path::new(".");

    let schedule = overrides.settings().into_iter().map(|(key, value)| (key.replace('_', "-"), value)).collect();
    let kept = Kept {
        test: command_with_filter(keeping.failure.words(), &filter),
        folder: Some(relative_path(folder_of(&path), current_folder).to_string_lossy().into_owned()),
        must_run,
        schedule,
        ..Kept::default()
    };

    let flags = Scheduling { overrides, ..Scheduling::default() }.flags();
    let description = if flags.is_empty() { "those that the seeds draw".into() } else { flags.trim().to_owned() };
    Draft { path, own_scenario: String::new(), kept, description, measured }
}

/// Returns the words of a command without its seed and its schedule, and with the words that select one test.
fn command_with_filter(mut command: Words, filter: &[String]) -> Vec<String> {
    command.take_flags(&REPLACED_FLAGS);
    if filter.is_empty() {
        return command.to_strings();
    }

    if command.has_verb("go") {
        command.take_flags(&["-run", "--run", "-test.run"]);
        return command.with(&Words(filter.iter().map(Into::into).collect())).to_strings();
    }

    // The filter of Rust is for the test program, which refuses a second `--exact`.
    let mut words = command.to_strings();
    words.retain(|word| !filter.contains(word));
    if !words.iter().any(|word| word == "--") {
        words.push("--".into());
    }
    words.extend_from_slice(filter);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_of_a_kept_test_selects_only_that_test() {
        for (command, filter, expected) in [
            (
                "go test ./q --seeds 7 --late 1ms -run Pop -args x",
                "-run ^TestPop$",
                "go test ./q -run ^TestPop$ -args x",
            ),
            ("cargo test --seeds 7 -p q", "--exact a::pop", "cargo test -p q -- --exact a::pop"),
            ("cargo test --seeds 7 a::pop -- --exact", "--exact a::pop", "cargo test -- --exact a::pop"),
        ] {
            let filter = Vec::from_iter(filter.split(' ').map(String::from));
            let words = command_with_filter(Words::of_printed(&format!("raftbox {command}")), &filter);
            assert_eq!(words.join(" "), expected);
        }
    }
}
