//! The output without `--verbose`. It has one shape in all commands:
//!
//! ```text
//! testing the guest my-raft with chaos, seeds 0 to 99             what was tested
//! ✗ 12 seeds: commit-rule by event 411: S1 committed …            each cause once, with its account
//! · not judged: read-safety                                       the limits of the result
//! ✗ 12 of 100 seeds failed                                        the verdict
//! next        raftbox show                                        the next command
//! ```
//!
//! | file | prints |
//! |---|---|
//! | `screen` | paragraphs, of which some have a shorter form for a full screen |
//! | `causes` | the causes with their accounts |
//! | `search` | the result of many seeds |
//! | `run` | the story and the result of one seed |
//! | `walk` | the large steps of a shrunk run |

pub(super) mod causes;
pub(super) mod run;
mod screen;
pub(super) mod search;
mod walk;

use super::Environment;
use super::paint::{BOLD, DOUBT, FAINT, wrap};
use raftbox_event::printable;
use raftbox_scenario::judgement::{Acceptance, Failure};
use raftbox_tools::scope::{Gap, Scope, Topic};
use screen::{Detail, Screen};
use std::io::{self, Write};

/// The lines that a failure with one cause should have at most.
const FAILURE_LINES: usize = 40;

/// Prints the first line, which says what is tested.
pub(super) fn print_title(subject: &str, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{BOLD}testing{BOLD:#} {}", wrap(&printable(subject), 8, environment.width))?;
    out.flush()
}

/// Prints the last lines: commands, each with its purpose.
pub(super) fn print_next(commands: &[(&str, &str)], out: &mut dyn Write) -> io::Result<()> {
    let width = commands.iter().map(|(command, _)| command.chars().count()).max().unwrap_or(0);
    for (index, (command, purpose)) in commands.iter().enumerate() {
        let label = if index == 0 { "next" } else { "" };
        writeln!(out, "{FAINT}{label:<12}{FAINT:#}{BOLD}{command:<width$}{BOLD:#}   {purpose}")?;
    }
    Ok(())
}

/// Prints the `[[known]]` tables that accept the bugs of libraries among some failures. The verbose text has them too.
pub(super) fn print_acceptance<'a>(
    failures: impl IntoIterator<Item = &'a Failure>,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut screen = Screen::new(environment.width);
    add_acceptance(&mut screen, failures);
    screen.print(out)
}

/// Adds those tables. A full screen keeps them.
fn add_acceptance<'a>(screen: &mut Screen, failures: impl IntoIterator<Item = &'a Failure>) {
    if let Some(Acceptance { advice, tables }) = Acceptance::of(failures) {
        screen.add(screen.marked('·', DOUBT, &advice) + &tables);
    }
}

/// Adds the exceptions of a scope, and the gaps that `is_relevant` selects. A full screen drops their remedies, but never their names.
fn add_limits(screen: &mut Screen, scope: &Scope, is_pass: bool, is_relevant: &dyn Fn(&Gap) -> bool) {
    let (blocking, warnings): (Vec<Gap>, Vec<Gap>) =
        scope.gaps().into_iter().filter(is_relevant).partition(|gap| gap.prevents_pass);

    // An excuse limits a pass. Below a failure, readers take it for a part of the cause.
    let grounds = Vec::from_iter(scope.items(Topic::Excused).map(|(ground, _)| ground));
    if is_pass && !grounds.is_empty() {
        screen.add(screen.marked('·', DOUBT, &format!("excused: {}", grounds.join("; "))));
    }

    for limit in scope.limits(&warnings) {
        let whole = String::from_iter(limit.sentences.iter().map(|sentence| screen.marked('·', DOUBT, sentence)));
        match limit.names {
            Some(names) => screen.add_either(whole, Detail::Remedy, screen.marked('·', DOUBT, &names)),
            None => screen.add(whole),
        }
    }
    for gap in blocking {
        screen.add(screen.marked('?', DOUBT, &gap.to_string()));
    }
}
