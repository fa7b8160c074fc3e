//! Prints each new kind of failure on the error output as soon as a seed has it, while the search goes on:
//!
//! ```text
//! after 9 s, still searching: seed 7 fails: log-matching by event 411: S1 and S2 …; raftbox run chaos --seed 7
//! ```
//!
//! The ordinary output must not depend on the timing of threads, so it waits for earlier seeds, or for all of them.
//! These lines wait for nothing. A search that ends within a second prints none, because its result follows at once.

use crate::Summary;
use crate::cli::output::search_printer::SearchPrinter;
use crate::cli::output::text::groups;
use crate::progress::format_line;
use raftbox_event::one_line;
use raftbox_scenario::judgement::{Failure, GroupKey};
use raftbox_tools::hunt::groups::Tested;
use raftbox_tools::search::{About, Conclusion};
use std::collections::BTreeSet;
use std::time::Duration;

/// The time of a search before its first line.
const QUIET_TIME: Duration = Duration::from_secs(1);
/// The most groups of failures that get a line.
const GROUPS_MAX: usize = 5;

/// The failures of a running search that the user should know at once.
#[derive(Default)]
pub(crate) struct Findings {
    groups: BTreeSet<GroupKey>,
    /// The texts that are not printed yet, each with its seed.
    waiting: Vec<(u64, String)>,
}

impl Findings {
    /// Adds the first violation of a seed, unless an earlier seed had a similar one.
    pub(crate) fn add(&mut self, seed: u64, failures: &[Failure], about: &About) {
        let Some(failure) = main_violation(failures) else { return };
        if self.groups.len() < GROUPS_MAX && self.groups.insert(failure.group.clone()) {
            let command = about.reproduction_command(seed).map(|command| format!("; {command}"));
            self.waiting.push((seed, describe(seed, failure, about.tested) + &command.unwrap_or_default()));
        }
    }

    /// Drops the line of a seed, because the ordinary output has its failures.
    pub(crate) fn drop_seed(&mut self, seed: u64) {
        self.waiting.retain(|(other, _)| *other != seed);
    }

    /// Returns the lines that are due at this time of the search.
    pub(crate) fn take_due(&mut self, elapsed: Duration) -> Vec<String> {
        if elapsed < QUIET_TIME {
            return Vec::new();
        }
        self.waiting.drain(..).map(|(_, text)| format_line(&format!("searching: {text}"))).collect()
    }
}

/// Returns the line with the verdict of a search that has ended, if its ordinary output has that after the accounts.
pub(crate) fn line_of_search(printer: &SearchPrinter<'_>, summary: &Summary) -> Option<String> {
    let has_accounts = printer.subject.is_some() && !printer.is_quiet && !printer.shows_run;
    let is_verbose_text = printer.reports.is_text() && printer.reports.verbose;
    if !has_accounts || is_verbose_text || summary.conclusion() != Conclusion::Failure {
        return None;
    }
    line_before_accounts(summary.wall, &printer.describe_result(summary))
}

/// Returns the line for a seed that has run alone for this time, and whose explanation follows.
pub(crate) fn line_of_run(seed: u64, failures: &[Failure], tested: Tested, elapsed: Duration) -> Option<String> {
    line_before_accounts(elapsed, &describe(seed, main_violation(failures)?, tested))
}

/// Returns the line with a verdict whose explanation follows, unless the runs were so quick that nobody waits.
fn line_before_accounts(elapsed: Duration, verdict: &str) -> Option<String> {
    (elapsed >= QUIET_TIME).then(|| format_line(&format!("explaining: {verdict}")))
}

/// Returns the first violation of a run. A bug of a library must not hide one of the user.
fn main_violation(failures: &[Failure]) -> Option<&Failure> {
    failures.iter().filter(|failure| failure.is_violation()).min_by_key(|failure| failure.library_bug.is_some())
}

fn describe(seed: u64, failure: &Failure, tested: Tested) -> String {
    let message =
        if tested == Tested::Test { tested.describe(failure) } else { groups::message_above_account(failure) };
    format!("seed {seed} fails: {}", one_line(&message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_gets_one_line_once_somebody_waits() {
        let about = About { command: Some(["run ".into(), String::new()]), ..About::default() };
        let failure = |property, event| [Failure::new(property, event, "S1 is wrong".into())];
        let mut findings = Findings::default();
        findings.add(7, &failure("a", Some(3)), &about);
        findings.add(2, &failure("a", Some(1)), &about);
        findings.add(3, &failure("undecided", None), &about);
        findings.add(4, &failure("printed", Some(1)), &about);
        findings.drop_seed(4);

        assert!(findings.take_due(Duration::from_millis(900)).is_empty());
        let lines = findings.take_due(Duration::from_secs(2));
        let expected = "searching: seed 7 fails: a by event 3: S1 is wrong; run 7";
        assert!(matches!(&lines[..], [line] if line.ends_with(expected)), "{lines:?}");
        assert!(findings.take_due(Duration::from_secs(3)).is_empty());
    }
}
