//! Builds the JUnit report of `--junit`, which CI systems display.
//!
//! Each search, which runs many seeds of one cluster or test program, becomes a test suite with these cases:
//!
//! | case | status |
//! |---|---|
//! | `seeds 0..100` | an error if the build failed, seeds are missing, or a requested fault or check never happened |
//! | `known: NAME` | skipped if this known failure occurred |
//! | each test that passed | success |
//! | each test or property that failed | a failure that lists its seeds; an error if it was only inconclusive |
//!
//! One bug can fail ten properties, so the other [`Form`] has a case for each cause instead. See `causes`.

mod causes;

pub(super) use causes::suites_by_cause;

use super::conclusion::{command_lacks_tests, describe_early_stop, ran_no_test};
use crate::Summary;
use crate::tool::Tool;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use raftbox_tools::hunt::causes::Tested;
use raftbox_tools::scope::Topic;
use raftbox_tools::search::{Conclusion, Stop};
use std::collections::BTreeMap;
use std::ops::Range;

/// The value of `--junit-by`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Form {
    Property,
    Cause,
}

/// Identifies the test case of some failures.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FailedCase<'a> {
    /// The test or the property.
    name: &'a str,
    /// `false` if it was inconclusive.
    is_violated: bool,
}

/// The messages of a failed case. Each one ends with the command that repeats its seed.
type MessagesBySeed = BTreeMap<u64, Vec<String>>;

/// Returns the report of a command as XML.
pub(super) fn report(tool_name: &str, suites: Vec<TestSuite>) -> String {
    let mut report = Report::new(format!("raftbox {tool_name}"));
    report.add_test_suites(suites);
    let xml = report.to_string().expect("a report of texts can be written");

    // XML has no form for these two characters.
    xml.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

/// Returns a suite for each search of a command.
pub(super) fn suites_by_property(summaries: &[Summary]) -> Vec<TestSuite> {
    let suite = |summary: &Summary| {
        let Range { start, end } = summary.about.seeds;
        let mut cases = cases_without_failures(&format!("seeds {start}..{end}"), summary, summaries);
        for (case, messages) in group_failures(summary) {
            cases.push(TestCase::new(case.name, failure_status(&case, messages, summary.about.tested)));
        }
        test_suite(summary, cases)
    };
    summaries.iter().map(suite).collect()
}

/// Returns the case of one of the `summaries` as a whole.
fn search_case(name: &str, summary: &Summary, summaries: &[Summary]) -> TestCase {
    let mut case = TestCase::new(name, search_status(summary, summaries));
    let mut lines = vec![format!("{} seeds ran, and {} failed", summary.seeds, summary.failures.len())];
    lines.extend(summary.scope().lines());
    case.set_system_out(lines.join("\n"));
    case
}

/// Returns the cases that both forms have: the search with this name, the known failures, and the passed tests.
fn cases_without_failures(search_name: &str, summary: &Summary, summaries: &[Summary]) -> Vec<TestCase> {
    let scope = summary.scope();
    let mut cases = vec![search_case(search_name, summary, summaries)];

    for (name, known) in scope.items(Topic::Known) {
        let mut status = if known.count > 0 { TestCaseStatus::skipped() } else { TestCaseStatus::success() };
        status.set_message(format!("occurred in {} seeds: {}", known.count, known.why));
        cases.push(TestCase::new(format!("known: {name}"), status));
    }

    let failed_cases = group_failures(summary);
    for (name, _) in scope.items(Topic::TestName) {
        if !failed_cases.contains_key(&FailedCase { name, is_violated: true }) {
            cases.push(TestCase::new(name, TestCaseStatus::success()));
        }
    }
    cases
}

fn test_suite(summary: &Summary, cases: Vec<TestCase>) -> TestSuite {
    // The flags distinguish several hunts in one job.
    let about = &summary.about;
    let mut suite_name = about.name.clone();
    if Tool::of(about) == Some(Tool::Hunt) {
        suite_name += &about.flags;
    }

    let mut suite = TestSuite::new(&suite_name);
    suite.set_time(summary.wall);
    for mut case in cases {
        case.set_classname(&suite_name);
        suite.add_test_case(case);
    }
    suite
}

/// Returns the status of a search as a whole. Failures have test cases of their own.
fn search_status(summary: &Summary, summaries: &[Summary]) -> TestCaseStatus {
    if ran_no_test(summary) && !command_lacks_tests(summary, summaries) {
        return TestCaseStatus::skipped();
    }

    let error = match (summary.conclusion(), summary.stopped) {
        (Conclusion::FailedBuild, _) => Some("the build failed".into()),
        // Seeds that never ran have not passed.
        (_, Some(Stop::Interrupted | Stop::Incomplete | Stop::Error | Stop::Unread)) => describe_early_stop(summary),
        (Conclusion::NoResult, _) if summary.failures.is_empty() => {
            let blocking_gaps = summary.scope().gaps().into_iter().filter(|gap| gap.prevents_pass);
            Some(Vec::from_iter(blocking_gaps.map(|gap| gap.to_string())).join("\n"))
        }
        _ => None,
    };
    let Some(error) = error else { return TestCaseStatus::success() };

    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status.set_message(error);
    if let Some(compiler_messages) = &summary.about.build {
        status.set_description(compiler_messages);
    }
    status
}

/// Groups the failures by their test, or by their property if they belong to no test.
fn group_failures(summary: &Summary) -> BTreeMap<FailedCase<'_>, MessagesBySeed> {
    let mut cases: BTreeMap<_, MessagesBySeed> = BTreeMap::new();
    for (&seed, failures) in &summary.failures {
        let command = summary.about.reproduction_command(seed).unwrap_or_default();
        for failure in failures {
            let test = failure.exit.as_ref().and_then(|exit| exit.test.as_ref());
            let case = FailedCase { name: test.unwrap_or(&failure.property), is_violated: failure.event.is_some() };
            let messages = cases.entry(case).or_default().entry(seed).or_default();
            messages.push(format!("seed {seed}: {}\n{command}", failure.what));
        }
    }
    cases
}

fn failure_status(case: &FailedCase<'_>, messages: MessagesBySeed, tested: Tested) -> TestCaseStatus {
    let (kind, verb) = if !case.is_violated {
        (NonSuccessKind::Error, "was inconclusive")
    } else if tested == Tested::Guests {
        (NonSuccessKind::Failure, "was violated")
    } else {
        (NonSuccessKind::Failure, "failed")
    };

    let mut status = TestCaseStatus::non_success(kind);
    status.set_message(format!("{} {verb} in {} seeds", case.name, messages.len()));
    status.set_description(Vec::from_iter(messages.into_values().flatten()).join("\n"));
    status
}
