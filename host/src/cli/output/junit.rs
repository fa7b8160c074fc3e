//! Writes the JUnit report of `--junit`, which CI systems display.
//!
//! Each search, which runs many seeds of one cluster or test program, becomes a test suite. `--junit-by` chooses its
//! cases.
//!
//! | file | contents |
//! |---|---|
//! | `by_property` | a case for each failed test or property |
//! | `by_group` | a case for each *group* of similar failures; one bug can fail ten properties |
//! | `cases` | the cases that both forms have |

mod by_group;
mod by_property;
mod cases;

use crate::cli::arguments::reports::{JunitForm, ReportOptions};
use crate::cli::results::account::SeedAccount;
use crate::{Error, Summary};
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use raftbox_tools::files;
use raftbox_tools::masking::Secrets;
use std::path::Path;

/// The start of every report.
const MARK: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"raftbox ";

/// Checks before the first seed whether the report can be written.
pub(crate) fn check_file(reports: &ReportOptions) -> Result<(), Error> {
    reports.junit.as_deref().map_or(Ok(()), check)
}

fn check(file: &Path) -> Result<(), Error> {
    files::check_new("--junit", file, MARK, "JUnit report by raftbox")
}

/// Writes the JUnit report of some searches, if the user wants one. `raftbox test` can run several commands, and the
/// report then includes the earlier commands.
pub(crate) fn write(reports: &ReportOptions, tool_name: &str, summaries: &[Summary]) -> Result<(), Error> {
    write_with_accounts(reports, tool_name, summaries, &[])
}

/// Writes the report with the accounts of the groups, the events that led to them. Only the form `by_group` has those.
pub(crate) fn write_with_accounts(
    reports: &ReportOptions,
    tool_name: &str,
    summaries: &[Summary],
    accounts: &[SeedAccount],
) -> Result<(), Error> {
    let Some(file) = &reports.junit else { return Ok(()) };
    let secrets = &reports.batch.secrets();
    let suites = match reports.junit_by {
        JunitForm::Property => by_property::suites(summaries, secrets),
        JunitForm::Cause => by_group::suites(summaries, accounts, secrets, reports.batch.kept_file.as_deref()),
    };
    write_report(file, tool_name, reports.batch.set_suites(suites), secrets)
}

/// Adds the error that has ended a search of `raftbox test` to the report.
pub(crate) fn write_error(reports: &ReportOptions, name: &str, error: &Error) -> Result<(), Error> {
    let Some(file) = &reports.junit else { return Ok(()) };
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status.set_message(error.to_string());
    let mut case = TestCase::new("error", status);
    case.set_classname(name);
    let mut suite = TestSuite::new(name);
    suite.add_test_case(case);

    write_report(file, "test", reports.batch.add_suite(suite), &reports.batch.secrets())
}

/// Masks the secrets in a case. Its description has commands that must stay, so the code that builds it masks the rest.
fn mask(case: &mut TestCase, secrets: &Secrets) {
    let message = match &mut case.status {
        TestCaseStatus::NonSuccess { message, .. } | TestCaseStatus::Skipped { message, .. } => message.as_mut(),
        TestCaseStatus::Success { .. } => None,
    };
    for text in message.into_iter().chain(&mut case.system_out) {
        *text = secrets.masked_text(text).into();
    }
}

fn write_report(file: &Path, tool_name: &str, mut suites: Vec<TestSuite>, secrets: &Secrets) -> Result<(), Error> {
    for case in suites.iter_mut().flat_map(|suite| &mut suite.test_cases) {
        mask(case, secrets);
    }
    let mut report = Report::new(format!("raftbox {tool_name}"));
    report.add_test_suites(suites);
    let xml = report.to_string().expect("a report of texts can be written");

    // XML has no form for these two characters.
    let xml = xml.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
    check(file)?;
    files::write_new("--junit", file, xml.as_bytes()).map(drop)
}
