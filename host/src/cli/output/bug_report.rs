//! Writes the explanations of failures for other people: as Markdown with pictures, and into a job's summary on GitHub.
//!
//! The *account* of a failure lists the few events that led to it. `--report bug.md` gets all accounts, and each one
//! gets an SVG picture beside that file.
//!
//! People add their own notes to a report, so raftbox must not overwrite a changed one. Therefore the last line of each
//! file has the hash of all other lines. Only a file that still has that hash is replaced.

use super::source_files::read_source;
use crate::Error;
use crate::cli::arguments::bug_report::{BugReport, picture_file, picture_files};
use crate::cli::results::account::SeedAccount;
use crate::cluster::Built;
use crate::cluster::guests::Guests;
use raftbox_explain::failure::{FailureAccount, PICTURE_MARK, REPORT_MARK};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::hunt::ledger::short_hash;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

const FLAG: &str = "--report";

/// The variable in which GitHub Actions names the file of a job's summary.
const SUMMARY_VARIABLE: &str = "GITHUB_STEP_SUMMARY";

/// The start of the last line of a report or a picture. The hash of all other lines follows.
const HASH_LINE_START: &str = "<!-- raftbox replaces this file only while it has the hash ";

/// Checks before the run whether the files can be written.
pub(crate) fn check_files(flags: &BugReport) -> Result<(), Error> {
    let Some(file) = &flags.report else { return Ok(()) };
    if picture_file(file, 1) == *file || files::is_device(file) {
        return Err(wrong(format!("{FLAG} {}: expected a Markdown file, such as bug.md", file.display())));
    }
    check_unchanged(file, REPORT_MARK)?;
    for svg_file in picture_files(file) {
        check_unchanged(&svg_file, PICTURE_MARK)?;
    }
    Ok(())
}

/// Whether an account would be written anywhere.
pub(crate) fn is_wanted(flags: &BugReport) -> bool {
    flags.report.is_some() || job_summary_file().is_some()
}

/// Returns accounts with the parts that only the files have: the command of their seed, and the user's code.
pub(crate) fn with_commands_and_code(
    flags: &BugReport,
    accounts: &[SeedAccount],
    built: &Built,
    command: &dyn Fn(u64) -> Option<String>,
) -> Vec<SeedAccount> {
    let sources = if flags.no_source { Vec::new() } else { built.sources() };
    let script = built.nodes.guests().and_then(Guests::only_script).filter(|_| !flags.no_source);
    let read_file = |file: &str| match script {
        Some(text) if file == raftbox_gate::script::FILE_NAME => Some(text.to_owned()),
        _ => read_source(&sources, file),
    };

    let mut all = accounts.to_vec();
    for SeedAccount { seed, account, .. } in &mut all {
        account.command = command(*seed);
        account.add_excerpts(&read_file);
    }
    all
}

/// Writes the accounts, and says where.
pub(crate) fn write<'a>(
    flags: &BugReport,
    accounts: impl Iterator<Item = &'a FailureAccount> + Clone,
    out: &mut dyn Write,
) -> Result<(), Error> {
    if let Some(file) = job_summary_file() {
        // GitHub shows no SVG in a summary.
        let text = String::from_iter(accounts.clone().map(|account| account.markdown(None)));
        let written = fs::File::options()
            .append(true)
            .create(true)
            .open(&file)
            .and_then(|mut file| file.write_all(text.as_bytes()));
        // This is only a note: a container can have the variable without the file, and the user did not ask for a
        // summary.
        if let Err(error) = written
            && !text.is_empty()
        {
            writeln!(out, "note: cannot add the report to {SUMMARY_VARIABLE}, {}: {error}", file.display())?;
        }
    }
    write_files(flags, accounts, out)
}

/// Writes the report and its pictures, if the user wants them.
pub(crate) fn write_files<'a>(
    flags: &BugReport,
    accounts: impl IntoIterator<Item = &'a FailureAccount>,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let Some(file) = &flags.report else { return Ok(()) };

    let mut text = String::new();
    for (account, number) in accounts.into_iter().zip(1..) {
        let picture = picture_file(file, number);
        write_with_hash(&picture, PICTURE_MARK, &account.picture(flags.width, false))?;
        text += &account.markdown(Some(&picture.file_name().unwrap_or_default().to_string_lossy()));
        writeln!(out, "saved the picture of {} in {}", account.property, picture.display())?;
    }
    if text.is_empty() {
        return Ok(writeln!(out, "no failure has an account, so {} was not written", file.display())?);
    }
    write_with_hash(file, REPORT_MARK, &text)?;
    Ok(writeln!(out, "saved the report in {}", file.display())?)
}

fn job_summary_file() -> Option<PathBuf> {
    std::env::var_os(SUMMARY_VARIABLE).filter(|file| !file.is_empty()).map(PathBuf::from)
}

/// Writes a report or a picture. It checks the file again, because a search can take hours.
fn write_with_hash(file: &Path, mark: &str, text: &str) -> Result<(), Error> {
    check_unchanged(file, mark)?;
    files::write_new(FLAG, file, with_hash_line(text).as_bytes()).map(drop)
}

/// Checks that a file is new, or still has what raftbox wrote. Such a file begins with `mark`.
fn check_unchanged(file: &Path, mark: &str) -> Result<(), Error> {
    let kind = if mark == REPORT_MARK { "report by raftbox" } else { "picture by raftbox" };
    files::check_new(FLAG, file, mark, kind)?;
    if !files::starts_with(file, mark) {
        return Ok(());
    }

    let text = with_unix_line_ends(&files::read_text(file, "report")?);
    if text.rsplit_once(HASH_LINE_START).is_some_and(|(body, _)| with_hash_line(body).trim_end() == text) {
        return Ok(());
    }
    let why = "this file was changed, or comes from an earlier release; remove it, or use another name";
    Err(wrong(format!("{FLAG} {}: {why}", file.display())))
}

fn with_hash_line(text: &str) -> String {
    let text = with_unix_line_ends(text.trim_end());
    format!("{text}\n\n{HASH_LINE_START}{} -->\n", short_hash(text.as_bytes()))
}

/// Git and editors convert line ends, which is no change of a report.
fn with_unix_line_ends(text: &str) -> String {
    Vec::from_iter(text.lines().map(|line| line.trim_end_matches('\r'))).join("\n")
}
