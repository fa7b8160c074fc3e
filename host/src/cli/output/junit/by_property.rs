//! The usual form of the JUnit report. The case of the whole search has a name such as `seeds 0..100`.
//!
//! Each test or property that failed has a case that lists its seeds. That is a failure, or an error if the property
//! was only inconclusive.

use super::cases::{FailedCase, MessagesBySeed, cases_without_failures, group_failures, test_suite};
use crate::Summary;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use raftbox_tools::hunt::causes::Tested;
use std::ops::Range;

/// Returns a suite for each search of a command.
pub(crate) fn suites(summaries: &[Summary]) -> Vec<TestSuite> {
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
