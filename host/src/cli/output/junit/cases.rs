//! The test cases that both forms of the JUnit report have for a search, which runs many seeds of the same code.
//!
//! | case | status |
//! |---|---|
//! | the search | an error if the build failed, seeds are missing, or a requested fault or check never happened |
//! | `known: NAME` | skipped if this known failure occurred |
//! | each test that passed | success |

use crate::Summary;
use crate::cli::output::search_printer::describe_early_stop;
use crate::cli::results::conclusion::{command_lacks_tests, ran_no_test};
use crate::tool::Tool;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use raftbox_scenario::judgement::Failure;
use raftbox_tools::scope::Topic;
use raftbox_tools::search::{Conclusion, Stop};
use std::collections::BTreeMap;

/// Identifies the test case of some failures.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FailedCase<'a> {
    /// The test or the property.
    pub(crate) name: &'a str,
    /// `false` if it was inconclusive.
    pub(crate) is_violated: bool,
}

/// The failures of one case.
pub(crate) type FailuresBySeed<'a> = BTreeMap<u64, Vec<&'a Failure>>;

/// Returns the case of one of the `summaries` as a whole.
pub(crate) fn search_case(name: &str, summary: &Summary, summaries: &[Summary]) -> TestCase {
    let mut case = TestCase::new(name, search_status(summary, summaries));
    let mut lines = vec![format!("{} seeds ran, and {} failed", summary.seeds, summary.failed.len())];
    lines.extend(summary.scope().lines());
    case.set_system_out(lines.join("\n"));
    case
}

/// Returns the cases that both forms have: the search with this name, the known failures, and the passed tests.
pub(crate) fn cases_without_failures(search_name: &str, summary: &Summary, summaries: &[Summary]) -> Vec<TestCase> {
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

pub(crate) fn test_suite(summary: &Summary, cases: Vec<TestCase>) -> TestSuite {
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
        (Conclusion::NoResult, _) if summary.failed.is_empty() => {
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
pub(crate) fn group_failures(summary: &Summary) -> BTreeMap<FailedCase<'_>, FailuresBySeed<'_>> {
    let mut cases: BTreeMap<_, FailuresBySeed<'_>> = BTreeMap::new();
    for (&seed, failures) in &summary.failed {
        for failure in failures {
            let test = failure.exit.as_ref().and_then(|exit| exit.test.as_ref());
            let case = FailedCase { name: test.unwrap_or(&failure.property), is_violated: failure.event.is_some() };
            cases.entry(case).or_default().entry(seed).or_default().push(failure);
        }
    }
    cases
}
