//! The usual form of the JUnit report. The case of the whole search has a name such as `seeds 0..100`.
//!
//! Each test or property that failed has a case that lists its seeds. That is a failure, or an error if the property
//! was only inconclusive.

use super::cases::{FailedCase, FailuresBySeed, cases_without_failures, group_failures, test_suite};
use crate::Summary;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use raftbox_tools::hunt::groups::Tested;
use raftbox_tools::masking::Secrets;
use std::ops::Range;

/// Returns a suite for each search of a command.
pub(crate) fn suites(summaries: &[Summary], secrets: &Secrets) -> Vec<TestSuite> {
    let suite = |summary: &Summary| {
        let Range { start, end } = summary.about.seeds;
        let mut cases = cases_without_failures(&format!("seeds {start}..{end}"), summary, summaries);
        for (case, failures) in group_failures(summary) {
            cases.push(TestCase::new(case.name, failure_status(&case, &failures, summary, secrets)));
        }
        test_suite(summary, cases)
    };
    summaries.iter().map(suite).collect()
}

fn failure_status(
    case: &FailedCase<'_>,
    failures: &FailuresBySeed<'_>,
    summary: &Summary,
    secrets: &Secrets,
) -> TestCaseStatus {
    let (kind, verb) = if !case.is_violated {
        (NonSuccessKind::Error, "was inconclusive")
    } else if summary.about.tested == Tested::Guests {
        (NonSuccessKind::Failure, "was violated")
    } else {
        (NonSuccessKind::Failure, "failed")
    };

    let mut messages = Vec::new();
    for (&seed, failures) in failures {
        let command = summary.about.reproduction_command(seed).unwrap_or_default();
        for failure in failures {
            messages.push(format!("seed {seed}: {}\n{command}", secrets.masked_text(&failure.what)));
        }
    }

    let mut status = TestCaseStatus::non_success(kind);
    status.set_message(format!("{} {verb} in {} seeds", case.name, failures.len()));
    status.set_description(messages.join("\n"));
    status
}
