//! Concludes a whole command from its searches: its exit code, and its last lines.
//!
//! `hunt` runs one search, but `go test ./...` runs one for each package, and `merge` reads those of many commands.
//! The worst conclusion decides. A program without tests is the exception: it does not count if another program of
//! the same command has run a test. A command that has run no test at all has no result.

use super::paint::{DOUBT, format_seed_count, format_thousands};
use super::{code, scope};
use crate::Summary;
use crate::tool::Tool;
use raftbox_tools::hunt::causes::Tested;
use raftbox_tools::hunt::tally::Counts;
use raftbox_tools::scope::{Scope, Topic};
use raftbox_tools::search::{Conclusion, Stop};
use std::io::{self, Write};

/// The result of a program in which no test ran, in the words of `go test`.
pub(super) const NO_TESTS: &str = "[no tests to run]";

/// Says why not all seeds of a search ran, and how many did. Returns `None` if it did not stop early.
pub(super) fn describe_early_stop(summary: &Summary) -> Option<String> {
    let ran = format_thousands(summary.seeds);
    let wanted = format_seed_count(summary.wanted);
    let reason = match summary.stopped? {
        Stop::Interrupted => "interrupted",
        Stop::Budget => "the budget ended",
        Stop::FailFast => "stopped by --fail-fast",
        Stop::Error => "an error ended the hunt",
        Stop::Unread => "stopped",
        Stop::Incomplete => return Some(format!("the ledgers have only {ran} of {wanted}")),
    };
    Some(format!("{reason} after {ran} of {wanted}"))
}

/// Whether the search of a test program has ended as planned, and has run no test.
pub(super) fn ran_no_test(summary: &Summary) -> bool {
    summary.failures.is_empty()
        && matches!(summary.stopped, None | Some(Stop::Budget))
        && summary.scope().total(Topic::Test) == Some(0)
}

/// Whether the command that ran `summary` has run no test in any of its programs.
pub(super) fn command_lacks_tests(summary: &Summary, summaries: &[Summary]) -> bool {
    summaries.iter().filter(|other| other.about.invocation == summary.about.invocation).all(ran_no_test)
}

/// Whether any of the commands behind these searches has run no test at all.
pub(super) fn any_command_lacks_tests(summaries: &[Summary]) -> bool {
    summaries.iter().any(|summary| command_lacks_tests(summary, summaries))
}

/// Returns the exit code of some searches.
pub(super) fn exit_code(summaries: &[Summary]) -> u8 {
    let mut worst = if any_command_lacks_tests(summaries) { Conclusion::NoResult } else { Conclusion::Pass };
    for summary in summaries.iter().filter(|summary| !ran_no_test(summary)) {
        let conclusion = match summary.conclusion() {
            // `go test` and `cargo test` count a failed build as a failed test.
            Conclusion::FailedBuild if summary.about.tested == Tested::Test => Conclusion::Failure,
            conclusion => conclusion,
        };
        // Conclusions are ordered from the worst to the best.
        worst = worst.min(conclusion);
    }
    scope::exit_code(worst)
}

/// Prints the last lines of a command with test programs: the sum of all that they left out, and whether any test ran.
pub(super) fn print_test_totals(summaries: &[Summary], out: &mut dyn Write) -> io::Result<()> {
    let test_searches = Vec::from_iter(summaries.iter().filter(|summary| summary.about.tested == Tested::Test));

    let mut left_out = Counts::new();
    let mut scope_without_tests = Scope::default();
    for summary in &test_searches {
        let scope = summary.scope();
        for (name, item) in scope.items(Topic::LeftOut) {
            *left_out.entry(name.to_owned()).or_default() += item.count;
        }
        if command_lacks_tests(summary, summaries) {
            scope_without_tests.merge(&scope);
        }
    }

    if test_searches.len() > 1 && !left_out.is_empty() {
        let items = Vec::from_iter(left_out.iter().map(|(name, count)| format!("{name} ({count})")));
        writeln!(out, "{DOUBT}·{DOUBT:#} left out in total: {}", items.join(", "))?;
    }
    if let Some(gap) = scope_without_tests.gaps().iter().find(|gap| gap.topic == Topic::Test) {
        writeln!(out, "{DOUBT}?{DOUBT:#} {gap}")?;
    }

    // The real `go test` ends with this line too.
    let tool = test_searches.first().and_then(|first| Tool::of(&first.about));
    if tool == Some(Tool::GoTest) && exit_code(summaries) == code::FAILURE {
        writeln!(out, "FAIL")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::count;
    use raftbox_toolchain::census::Census;
    use raftbox_tools::search::About;

    #[test]
    fn only_tests_of_the_same_command_make_up_for_a_program_without_any() {
        let search = |invocation: &str, ran| {
            let (invocation, scope) = (Some(invocation.into()), count::scope(&Census::of(ran)));
            Summary::from_failures(About { tested: Tested::Test, invocation, scope, ..About::default() }, 1, [])
        };
        assert_eq!(["a", "b"].map(|other| exit_code(&[search("a", 1), search(other, 0)])), [0, 3]);
    }
}
