//! The JUnit report of searches.

use super::findings::reason;
use crate::Summary;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use raftbox_scenario::judgement::Failure;

use raftbox_tools::hunt::causes::Tested;
use raftbox_tools::search::Stop;
use std::collections::BTreeMap;
use std::ops::Range;

/// Returns the report of a command.
pub(super) fn report(tool: &str, summaries: &[Summary]) -> String {
    let mut report = Report::new(format!("raftbox {tool}"));
    report.add_test_suites(summaries.iter().map(suite));
    report.to_string().expect("a report of texts can be written")
}

/// Returns the part for one search: a test case for each property or test that failed, and one for all seeds.
fn suite(found: &Summary) -> TestSuite {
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
    let mut properties: BTreeMap<(&str, bool), Vec<String>> = BTreeMap::new();
    for (seed, failures) in &found.failures {
        for Failure { property, what, event, exit, .. } in failures {
            let line = format!("seed {seed}: {what}\n{}", about.command(*seed).unwrap_or_default());
            let test = exit.as_ref().and_then(|exit| exit.test.as_ref());
            properties.entry((test.unwrap_or(property), event.is_some())).or_default().push(line);
        }
    }
    let Range { start, end } = about.seeds;
    let mut status = TestCaseStatus::success();
    if let (Some(Stop::Interrupted | Stop::Incomplete), Some(reason)) = (found.stopped, reason(found)) {
        // Seeds that never ran have not passed.
        status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_message(reason);
    }
    let mut all = case(format!("seeds {start}..{end}"), status);
    all.set_system_out(format!("{} seeds ran, and {} failed", found.seeds, found.failures.len()));
    suite.add_test_case(all);
    for ((property, is_violated), lines) in properties {
        let (kind, what) = if is_violated {
            (NonSuccessKind::Failure, if about.tested == Tested::Guests { "was violated in" } else { "failed in" })
        } else {
            (NonSuccessKind::Error, "was inconclusive in")
        };
        let mut status = TestCaseStatus::non_success(kind);
        status.set_message(format!("{property} {what} {} seeds", lines.len()));
        status.set_description(lines.join("\n"));
        suite.add_test_case(case(property.to_owned(), status));
    }
    suite
}
