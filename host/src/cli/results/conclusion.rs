//! Concludes a whole command from its searches, each of which runs many seeds of the same code.
//!
//! `hunt` runs one search, but `go test ./...` runs one for each package, and `merge` reads those of many commands.
//! The worst conclusion decides. A program without tests is the exception: it does not count if another program of
//! the same command has run a test. A command that has run no test at all has no result.
//!
//! A *gap* is a requested fault or check that never happened.

use crate::Summary;
use crate::cli::exit_code;

use raftbox_tools::hunt::groups::Tested;
use raftbox_tools::scope::{Gap, Topic};
use raftbox_tools::search::{Conclusion, Stop};

/// Whether the search of a test program has ended as planned, and has run no test.
pub(crate) fn ran_no_test(summary: &Summary) -> bool {
    summary.failed.is_empty()
        && matches!(summary.stopped, None | Some(Stop::Budget))
        && summary.scope().total(Topic::Test) == Some(0)
}

/// Whether the command that ran `summary` has run no test in any of its programs.
pub(crate) fn command_lacks_tests(summary: &Summary, summaries: &[Summary]) -> bool {
    summaries.iter().filter(|other| other.about.invocation == summary.about.invocation).all(ran_no_test)
}

/// Whether any of the commands behind these searches has run no test at all.
pub(crate) fn any_command_lacks_tests(summaries: &[Summary]) -> bool {
    summaries.iter().any(|summary| command_lacks_tests(summary, summaries))
}

/// Returns the exit code of some searches.
pub(crate) fn exit_code(summaries: &[Summary]) -> u8 {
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
    exit_code::of_conclusion(worst)
}

/// Whether the report of a search prints a gap. Most gaps only limit a pass, so they are left out if all seeds fail.
pub(crate) fn is_relevant_gap(gap: &Gap, summary: &Summary) -> bool {
    let has_passing_seed = summary.failed.is_empty() || (summary.failed.len() as u64) < summary.seeds;
    // A lack of tests counts only for the whole command, so `print_test_totals` prints it.
    (has_passing_seed || gap.outlasts_failures()) && !ran_no_test(summary)
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::test::count;

    use raftbox_toolchain::census::Census;

    use raftbox_tools::search::About;

    #[test]
    fn only_tests_of_the_same_command_make_up_for_a_program_without_any() {
        // Each search has the ID of its command, and the number of tests that it ran. Exit code 3 means "no result".
        let search = |invocation: &str, ran| {
            let invocation = Some(invocation.into());
            let scope = count::scope(&Census::of(ran));
            Summary::from_failures(About { tested: Tested::Test, invocation, scope, ..About::default() }, 1, [])
        };
        assert_eq!(["a", "b"].map(|other| exit_code(&[search("a", 1), search(other, 0)])), [0, 3]);
    }
}
