//! Builds the JUnit test cases of `--junit-by cause`, for each *search*: many seeds of the same code. The names of the
//! cases contain no seeds, so a CI system can follow each case from night to night.
//!
//! | case | status |
//! |---|---|
//! | the path of a kept file | a failure with its groups; an error if it has no result |
//! | `search` | an error if the search as a whole has no result |
//! | the property, test or headline of each group | a failure with its command and its account |
//!
//! A *group* has failures that differ only in details. Its *account* lists the few events that led to one of
//! them. A *kept file* is a regression test from `raftbox keep`. Known failures and passed tests get the cases of
//! `cases.rs`.

use super::cases::{cases_without_failures, search_case, test_suite};
use crate::Summary;
use crate::cli::output::paint::format_seed_count;
use crate::cli::results::account::{SeedAccount, account_of};
use crate::cli::results::conclusion::{command_lacks_tests, ran_no_test};
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use raftbox_tools::hunt::groups::FailureGroup;
use raftbox_tools::masking::Secrets;
use std::collections::BTreeMap;

/// Returns a suite for each search of a command. `kept_file` is the kept file that the command runs, if any.
pub(crate) fn suites(
    summaries: &[Summary],
    accounts: &[SeedAccount],
    secrets: &Secrets,
    kept_file: Option<&str>,
) -> Vec<TestSuite> {
    let mut suites = Vec::new();
    for summary in summaries {
        let cases = match kept_file {
            // `cargo test` also builds programs that lack the kept test.
            Some(_) if ran_no_test(summary) && !command_lacks_tests(summary, summaries) => continue,
            Some(name) => vec![kept_case(name, summary, summaries, accounts, secrets)],
            None => {
                [cases_without_failures("search", summary, summaries), group_cases(summary, accounts, secrets)].concat()
            }
        };
        suites.push(test_suite(summary, cases));
    }
    suites
}

fn kept_case(
    name: &str,
    summary: &Summary,
    summaries: &[Summary],
    accounts: &[SeedAccount],
    secrets: &Secrets,
) -> TestCase {
    let mut case = search_case(name, summary, summaries);
    let groups = summary.groups_by_frequency();
    if let Some(commonest) = groups.first() {
        case.status = status(commonest, summary);
        let descriptions = Vec::from_iter(groups.iter().map(|group| describe(group, summary, accounts, secrets)));
        case.status.set_description(descriptions.join("\n"));
    }
    case
}

fn group_cases(summary: &Summary, accounts: &[SeedAccount], secrets: &Secrets) -> Vec<TestCase> {
    let mut cases = Vec::new();
    let mut counts = BTreeMap::<String, u32>::new();
    for group in summary.groups_by_frequency() {
        // Several groups can have one title, and each case needs its own name.
        let title = group.first.title();
        let count = counts.entry(title.clone()).or_default();
        *count += 1;
        let name = if *count == 1 { title } else { format!("{title} ({count})") };

        let mut status = status(group, summary);
        status.set_description(describe(group, summary, accounts, secrets));
        cases.push(TestCase::new(name, status));
    }
    cases
}

fn status(group: &FailureGroup, summary: &Summary) -> TestCaseStatus {
    let kind = if group.first.is_violation() { NonSuccessKind::Failure } else { NonSuccessKind::Error };
    let mut status = TestCaseStatus::non_success(kind);
    status.set_message(format!("{}: {}", format_seed_count(group.seeds), summary.about.tested.describe(&group.first)));
    status
}

/// Returns the message of a group, the command that repeats it, and its account.
fn describe(group: &FailureGroup, summary: &Summary, accounts: &[SeedAccount], secrets: &Secrets) -> String {
    let mask = |text: &str| secrets.masked_text(text);
    let mut lines = vec![format!("seed {}: {}", group.seed, mask(&summary.about.tested.describe(&group.first)))];
    lines.extend(summary.about.reproduction_command(group.seed));
    if !group.later.is_empty() {
        lines.push(format!("failed later: {}", Vec::from_iter(group.later.keys().cloned()).join(", ")));
    }
    lines.extend(account_of(group, accounts).map(|account| format!("\n{}", account.masked(&mask))));
    lines.join("\n")
}
