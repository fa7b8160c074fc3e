//! The first and the last lines of a command: what it tests, and which commands the user can run next.
//!
//! ```text
//! testing the guest my-raft with chaos, seeds 0 to 99
//! …
//! next        raftbox show     opens its picture
//!             raftbox shrink   prints a small scenario
//! ```

use super::glossary;
use super::paint::{BOLD, ERROR, FAINT, wrap};
use crate::Error;
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::results::runs::Runs;
use crate::environment::Environment;
use raftbox_event::printable;
use raftbox_event::units::Span;
use raftbox_tools::search::OPEN_SEED_COUNT;
use std::io::{self, Write};
use std::ops::Range;

/// The commands that a bare `raftbox` suggests after its demonstration run, each with its purpose.
pub(crate) const AFTER_TOUR: [(&str, &str); 3] = [
    ("raftbox new my-raft", "creates a Raft node to test and to break"),
    ("raftbox serve", "shows a cluster in your browser"),
    ("raftbox --help", "lists the commands and the guides"),
];

/// Prints a command that raftbox runs on behalf of the user's command. The line goes to `err`, because `out` can be
/// JSON.
pub(crate) fn print_command(
    runs: &Runs,
    budget: Option<Span>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    out.flush()?;
    writeln!(err, "{FAINT}running{FAINT:#} {}", runs.command(budget))
}

/// Says that the end of the budget has left out a part of the explanation.
pub(crate) fn print_incomplete_explanation(err: &mut dyn Write) -> io::Result<()> {
    writeln!(err, "note: the budget ended before the explanation was complete; `raftbox replay` has no budget")
}

/// Prints an error. It ignores a failed write, which it could report nowhere.
pub(crate) fn print_error(error: &Error, err: &mut dyn Write) {
    let text = error.to_string();
    let messages = match error {
        // This error has one line for each file that could not be written.
        Error::File(_) => text.split('\n').collect(),
        _ => vec![text.as_str()],
    };
    for message in messages {
        drop(writeln!(err, "{ERROR}error{ERROR:#}: {message}"));
    }
}

/// Prints the first line, which says what is tested.
pub(crate) fn print_title(subject: &str, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{BOLD}testing{BOLD:#} {}", wrap(&printable(subject), 8, environment.width))?;
    out.flush()
}

/// Describes some seeds, for a title.
pub(crate) fn describe_seeds(seeds: &Range<u64>) -> String {
    match seeds.end.saturating_sub(1) {
        last if last <= seeds.start => format!("seed {}", seeds.start),
        _ if seeds.end - seeds.start == OPEN_SEED_COUNT => format!("seeds from {}", seeds.start),
        last => format!("seeds {} to {last}", seeds.start),
    }
}

/// Prints the last lines: commands, each with its purpose.
pub(crate) fn print_next(commands: &[(&str, &str)], out: &mut dyn Write) -> io::Result<()> {
    let width = commands.iter().map(|(command, _)| command.chars().count()).max().unwrap_or(0);
    for (index, (command, purpose)) in commands.iter().enumerate() {
        let label = if index == 0 { "next" } else { "" };
        writeln!(out, "{FAINT}{label:<12}{FAINT:#}{BOLD}{command:<width$}{BOLD:#}   {purpose}")?;
    }
    Ok(())
}

/// Prints the commands that can continue with the last failure, which raftbox has stored.
///
/// If its search has several causes, `seed_among_several` is the seed of this failure.
pub(crate) fn print_next_after_failure(
    failure: &LastFailure,
    seed_among_several: Option<u64>,
    out: &mut dyn Write,
) -> io::Result<()> {
    if failure.kind == FailureKind::Unexplained {
        return print_next(&[("raftbox replay --verbose", "prints the whole run")], out);
    }

    let help_command = format!("raftbox help {}", failure.property);
    let mut next = vec![("raftbox show", "opens its picture")];
    if failure.kind == FailureKind::Violation {
        next.push(("raftbox shrink", "prints a small scenario"));
        if glossary::knows(&failure.property) {
            next.push((&help_command, "explains the rule"));
        }
    } else {
        next.push(("raftbox shrink", "prints the few steps that it needs"));
        if failure.runs.subject.has_test_sources() {
            next.push(("raftbox debug at failure", "prints its stack with the variables"));
        }
    }
    let keep_purpose = match seed_among_several {
        Some(seed) => format!("keeps seed {seed} (or --seed N)"),
        None => "writes a regression test".into(),
    };
    if failure.can_be_kept() {
        next.push(("raftbox keep", &keep_purpose));
    }
    print_next(&next, out)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::subject::Subject;

    #[test]
    fn the_hint_for_keep_names_its_seed_among_several_causes() {
        let failure = LastFailure {
            kind: FailureKind::Violation,
            runs: Runs::new(Subject::Scenario("chaos".into())).only(3),
            property: "linearizability".into(),
            program: None,
            kept_file: None,
            inputs: Vec::new(),
        };
        for (seed, ending) in [(None, "regression test\n"), (Some(3), "keeps seed 3 (or --seed N)\n")] {
            let mut out = Vec::new();
            print_next_after_failure(&failure, seed, &mut out).unwrap();
            assert!(out.ends_with(ending.as_bytes()));
        }
    }
}
