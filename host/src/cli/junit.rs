//! The JUnit report of searches.

use super::findings::{command_lacks_tests, is_idle, reason};
use crate::Summary;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use raftbox_scenario::judgement::Failure;

use raftbox_tools::hunt::causes::Tested;
use raftbox_tools::scope::Topic;
use raftbox_tools::search::{Conclusion, Stop};
use std::collections::BTreeMap;
use std::ops::Range;

/// Returns the report of a command.
pub(super) fn report(tool: &str, summaries: &[Summary]) -> String {
    let mut report = Report::new(format!("raftbox {tool}"));
    report.add_test_suites(summaries.iter().map(|summary| suite(summary, command_lacks_tests(summary, summaries))));
    // XML has no form for these two characters.
    report.to_string().expect("a report of texts can be written").replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

/// Returns the status of a search as a whole. Failures have test cases of their own.
fn status(found: &Summary, lack_tests: bool) -> TestCaseStatus {
    let gaps = found.scope().gaps().into_iter().filter(|gap| gap.prevents_pass).map(|gap| gap.to_string());
    let message = match (found.conclusion(), found.stopped) {
        _ if is_idle(found) && !lack_tests => return TestCaseStatus::skipped(),
        (Conclusion::FailedBuild, _) => Some("the build failed".into()),
        // Seeds that never ran have not passed.
        (_, Some(Stop::Interrupted | Stop::Incomplete | Stop::Error | Stop::Unread)) => reason(found),
        (Conclusion::NoResult, _) if found.failures.is_empty() => Some(Vec::from_iter(gaps).join("\n")),
        _ => None,
    };
    let Some(message) = message else { return TestCaseStatus::success() };
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status.set_message(message);
    if let Some(messages) = &found.about.build {
        status.set_description(messages);
    }
    status
}

/// Returns the counts and the scope of a search as text.
fn described(found: &Summary) -> String {
    let counts = format!("{} seeds ran, and {} failed", found.seeds, found.failures.len());
    [vec![counts], found.scope().lines()].concat().join("\n")
}

/// Returns the part for one search: a test case for each test and each failed property, and one for all seeds.
fn suite(found: &Summary, lack_tests: bool) -> TestSuite {
    let about = &found.about;
    // The flags distinguish several hunts in one job.
    let name = &format!("{}{}", about.name, if about.tool == "hunt" { &about.flags } else { "" });
    let mut suite = TestSuite::new(name);
    let case = |title: String, status| {
        let mut case = TestCase::new(title, status);
        case.set_classname(name);
        case
    };
    suite.set_time(found.wall);
    // An inconclusive property is an error, not a failure.
    let mut properties: BTreeMap<(&str, bool), BTreeMap<u64, Vec<String>>> = BTreeMap::new();
    for (seed, failures) in &found.failures {
        for Failure { property, what, event, exit, .. } in failures {
            let line = format!("seed {seed}: {what}\n{}", about.command(*seed).unwrap_or_default());
            let test = exit.as_ref().and_then(|exit| exit.test.as_ref());
            properties
                .entry((test.unwrap_or(property), event.is_some()))
                .or_default()
                .entry(*seed)
                .or_default()
                .push(line);
        }
    }
    let Range { start, end } = about.seeds;
    let mut all = case(format!("seeds {start}..{end}"), status(found, lack_tests));
    all.set_system_out(described(found));
    suite.add_test_case(all);
    for (name, item) in found.scope().of(Topic::Known) {
        let mut status = if item.count > 0 { TestCaseStatus::skipped() } else { TestCaseStatus::success() };
        status.set_message(format!("occurred in {} seeds: {}", item.count, item.why));
        suite.add_test_case(case(format!("known: {name}"), status));
    }
    for (test, _) in found.scope().of(Topic::TestName) {
        if !properties.contains_key(&(test, true)) {
            suite.add_test_case(case(test.to_owned(), TestCaseStatus::success()));
        }
    }
    for ((property, is_violated), by_seed) in properties {
        let (kind, what) = if is_violated {
            (NonSuccessKind::Failure, if about.tested == Tested::Guests { "was violated in" } else { "failed in" })
        } else {
            (NonSuccessKind::Error, "was inconclusive in")
        };
        let mut status = TestCaseStatus::non_success(kind);
        status.set_message(format!("{property} {what} {} seeds", by_seed.len()));
        status.set_description(Vec::from_iter(by_seed.into_values().flatten()).join("\n"));
        suite.add_test_case(case(property.to_owned(), status));
    }
    suite
}
