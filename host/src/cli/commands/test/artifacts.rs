//! `--artifacts`: writes the files that a CI job uploads.
//!
//! | file | contents |
//! |---|---|
//! | `junit.xml` | a case for each kept file and each cause |
//! | `repeat.sh` | the command that repeats the first failure, in a checkout of the same commit |
//! | `failure.svg` | its picture |
//! | `failure.md` | its account; a Go or Rust test has none |
//! | `failure.run` | the run of a cluster, which repeats without any sources |
//!
//! A *kept file* is a regression test from `raftbox keep`. The output says "cause" for a group of failures that differ
//! only in details. The *account* of a failure lists the few events that led to it.

use crate::Error;
use crate::cli::arguments::bug_report::BugReport;
use crate::cli::arguments::test::{FAILURE_FILES, PICTURE, REPORT, RUN_FILE, SCRIPT};
use crate::cli::commands::show::{self, Drawing};
use crate::cli::exit_code;
use crate::cli::output::bug_report;
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::work::last_failure;
use crate::environment::{Environment, quoted};
use crate::test::PrivateInput;
use raftbox_event::printable;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::fs;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

const FLAG: &str = "--artifacts";

/// The variables in which GitHub and GitLab name the commit of a job.
const COMMIT_VARIABLES: [&str; 2] = ["GITHUB_SHA", "CI_COMMIT_SHA"];

/// Creates the folder before the first build.
pub(crate) fn prepare(folder: &Path) -> Result<(), Error> {
    // Beside a new pass, the files of an old failure would mislead.
    if let Some(name) = FAILURE_FILES.into_iter().find(|name| folder.join(name).exists()) {
        let why = format!("it has {name} from an earlier failure; remove this folder, or use another one");
        return Err(wrong(format!("{FLAG} {}: {why}", folder.display())));
    }
    fs::create_dir_all(folder).map_err(|error| wrong(format!("{FLAG} {}: {error}", folder.display())))?;
    files::check_folder(FLAG, folder)
}

/// Returns the commands that repeat a failure. They name each missing input, and then turn a pass into no result.
fn script_lines(failure: &LastFailure) -> Vec<String> {
    if failure.inputs.is_empty() {
        return vec![failure.runs.to_string()];
    }

    let mut lines = vec!["code_of_pass=0".to_owned()];
    for input in &failure.inputs {
        let condition = match input {
            PrivateInput::Variable(name) => format!("-n \"$(printenv {})\"", quoted(name)),
            PrivateInput::File(path) => format!("-e {}", quoted(&path.to_string_lossy())),
        };
        let warning = quoted(&format!("warning: {}", input.describe_absence()));
        lines.push(format!("[ {condition} ] || {{ echo {warning} >&2; code_of_pass={}; }}", exit_code::NO_RESULT));
    }
    lines.extend([
        format!("{} || exit", failure.runs),
        "[ $code_of_pass = 0 ] || echo 'no result: this pass does not show that the bug is fixed' >&2".to_owned(),
        "exit $code_of_pass".to_owned(),
    ]);
    lines
}

/// Writes the files of the first failure, if there is one. `budget` limits its trials and its shrinking.
pub(crate) fn write(
    folder: &Path,
    failures: &[LastFailure],
    budget: Option<Duration>,
    environment: &Environment,
    err: &mut dyn Write,
) -> Result<(), Error> {
    let (Some(failure), Some(latest_failure)) = (failures.first(), failures.last()) else { return Ok(()) };

    // Name the exact commit: for a pull request, GitHub tests a merge commit that is on no branch.
    let commit = match COMMIT_VARIABLES.iter().find_map(std::env::var_os) {
        Some(hash) => format!("commit {}", printable(&hash.to_string_lossy())),
        None => "the same commit".into(),
    };
    let version = env!("CARGO_PKG_VERSION");
    let advice = format!("Run this with raftbox {version} in the folder of the search, at {commit}.");
    let script = format!("#!/bin/sh\n# {advice}\n{}\n", script_lines(failure).join("\n"));
    files::create(FLAG, &folder.join(SCRIPT), script.as_bytes())?.keep();

    match failure.kind {
        FailureKind::Test => show::draw_test(failure, Drawing::Svg, &folder.join(PICTURE), budget, environment, err)?,
        FailureKind::Lab => show::draw_test(failure, Drawing::Report, &folder.join(REPORT), budget, environment, err)?,
        FailureKind::Unexplained => {}
        FailureKind::Violation => {
            let (built, header, seed_account) = show::explain_failure(failure, budget, environment, &mut io::sink())?;
            bug_report::write_files(
                &BugReport::of_file(&folder.join(REPORT)),
                [&seed_account.account],
                &built.nodes.secrets(&built.scenario),
                &mut io::sink(),
            )?;
            let run_file = built.nodes.run_and_save(&header, &[&seed_account.account], environment)?;
            files::write_run(&folder.join(RUN_FILE), &run_file)?;
        }
    }

    // Drawing a test has run it again. That has replaced the record of the last failure by one without the kept file,
    // so restore it.
    if matches!(failure.kind, FailureKind::Test | FailureKind::Lab) {
        last_failure::remember(latest_failure, environment, &mut io::sink())?;
    }
    Ok(writeln!(err, "saved the files of the failure in {}", folder.display())?)
}
