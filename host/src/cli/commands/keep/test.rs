//! Drafts the *kept file* of a Go or Rust test, a regression test that survives edits.
//!
//! A failing seed is no such test, because each edit of the code gives it another run. So the library searches for a
//! *schedule*: the flags, such as `--interrupt sites`, with which many seeds fail. The file has those flags, and the
//! command that runs only the failing test.

use super::draft::{Draft, Keeping, RUNS_OF_OTHERS, split_off_candidate};
use crate::Error;
use crate::cli::deadline::Deadline;
use crate::cli::results::runs::Runs;
use crate::cli::work::last_test::LastTest;
use crate::cli::work::project::Project;
use crate::paths::{folder_of, relative_path};
use crate::subject::{Subject, join_tool_words, split_at_arguments};
use crate::test::{KeptSchedule, PrivateInput, Scheduling};
use raftbox_scenario::kept::Kept;
use raftbox_scenario::schedule::Overrides;
use raftbox_tools::error::wrong;
use std::path::{Path, PathBuf};

/// Builds the tests of the last failure again, and searches for their kept file. Returns `None` if no other
/// seed has failed.
pub(crate) fn draft(keeping: &Keeping<'_>) -> Result<Option<Draft>, Error> {
    let failure = keeping.failure;
    let Some(LastTest { runner, seed, test, .. }) = LastTest::build(failure, None, keeping.environment)? else {
        return Err(wrong(format!("a kept file refers to sources in Go or Rust, and `{}` has none", failure.runs)));
    };
    if test.as_ref() != Some(&failure.property) {
        return Err(wrong(failure.explain_pass()));
    }

    let project_folder = Project::find().map_or(PathBuf::from("."), |(_, folder)| folder);
    let path = keeping.choose_path(&project_folder)?;

    let deadline = &Deadline::after(Some(keeping.budget()));
    let runs_max = keeping.runs_max(RUNS_OF_OTHERS);
    let found =
        keeping.with_limits(runs_max, deadline, |limits| runner.find_schedule(&failure.property, seed, limits))?;
    Ok(found.map(|schedule| draft_of(keeping, path, schedule)))
}

fn draft_of(keeping: &Keeping<'_>, path: PathBuf, found: KeptSchedule) -> Draft {
    let KeptSchedule { measured, filter, must_run, inputs } = found;
    let (overrides, measured) = split_off_candidate(measured);
    let path_from_file = |target: &Path| relative_path(folder_of(&path), target).to_string_lossy().into_owned();

    let schedule = overrides.settings().into_iter().map(|(key, value)| (key.replace('_', "-"), value)).collect();
    let mut kept = Kept {
        test: command_with_filter(&keeping.failure.runs, &filter),
        folder: Some(path_from_file(Path::new("."))),
        must_run,
        schedule,
        ..Kept::default()
    };
    // Without time for their own trials, the inputs are those that the original failure needs.
    for input in inputs.unwrap_or_else(|| keeping.failure.inputs.clone()) {
        match input {
            PrivateInput::Variable(name) => kept.needs_env.push(name),
            PrivateInput::File(file) => kept.needs_files.push(path_from_file(&file)),
        }
    }

    let flags = Scheduling { overrides, ..Scheduling::default() }.flags();
    let description = if flags.is_empty() { "those that the seeds draw".into() } else { flags.trim().to_owned() };
    Draft { path, own_scenario: String::new(), kept, description, measured }
}

/// Returns the words of a command without its seed and its schedule, and with the words that select one test.
fn command_with_filter(runs: &Runs, filter: &[String]) -> Vec<String> {
    let mut subject = runs.subject.clone();
    match &mut subject {
        Subject::Go(tests) if !filter.is_empty() => tests.words = join_tool_words(&without_run(&tests.words), filter),
        Subject::Cargo(words) if !filter.is_empty() => {
            // The filter of Rust is for the test program, which refuses a second `--exact`.
            words.retain(|word| !filter.contains(word));
            *words = join_tool_words(words, &[&["--".to_owned()], filter].concat());
        }
        _ => {}
    }

    let scheduling = Scheduling { overrides: Overrides::default(), ..runs.changes.scheduling.clone() };
    let [before, after] = subject.words();
    [before, scheduling.words(), after].concat()
}

/// Returns the words for `go test` without the flag `-run` and its value.
fn without_run(words: &[String]) -> Vec<String> {
    let is_run = |name: &str| ["-run", "--run", "-test.run"].contains(&name);
    let (flags, arguments) = split_at_arguments(words);

    let mut others = Vec::new();
    let mut flags = flags.iter();
    while let Some(word) = flags.next() {
        if is_run(word) {
            flags.next();
        } else if !word.split_once('=').is_some_and(|(name, _)| is_run(name)) {
            others.push(word.clone());
        }
    }
    [&others, arguments].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::subject::GoTests;
    use raftbox_event::units::Span;

    #[test]
    fn the_command_of_a_kept_test_selects_only_that_test() {
        let words = |text: &str| Vec::from_iter(text.split(' ').map(String::from));
        for (subject, filter, expected) in [
            (
                Subject::Go(GoTests::new(words("./q -run Pop -run=Push -args x"))),
                "-run ^TestPop$",
                "go test ./q -run ^TestPop$ -args x",
            ),
            (Subject::Cargo(words("-p q")), "--exact a::pop", "cargo test -p q -- --exact a::pop"),
            (Subject::Cargo(words("a::pop -- --exact")), "--exact a::pop", "cargo test -- --exact a::pop"),
        ] {
            let mut runs = Runs::new(subject).only(7);
            runs.changes.scheduling.overrides.late = Some(Span(1_000));
            assert_eq!(command_with_filter(&runs, &words(filter)).join(" "), expected);
        }
    }
}
