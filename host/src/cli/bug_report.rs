//! Writes accounts for other people: as Markdown with pictures, and into the summary of a job of GitHub Actions.

use super::account::SeedAccount;
use super::{Error, files};
use crate::cluster::Built;
use crate::cluster::guests::Guests;
use clap::ValueHint;
use raftbox_explain::failure::{FailureAccount, PICTURE_MARK, PICTURE_WIDTH, REPORT_MARK};
use raftbox_tools::hunt::ledger::short_hash;
use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::{Component, Path, PathBuf};

const FLAG: &str = "--report";
/// The variable in which GitHub Actions names the file of a job's summary.
const SUMMARY: &str = "GITHUB_STEP_SUMMARY";

#[derive(clap::Args, Clone, Debug, Default)]
pub(super) struct BugReport {
    /// Write the account of each cause as Markdown, and its picture as an SVG file beside that; raftbox replaces no file that you have changed
    #[arg(long, value_name = "MD", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(super) report: Option<PathBuf>,
    /// Width of the pictures of the report; in a narrow one, time runs downward
    #[arg(long, value_name = "PIXELS", default_value_t = PICTURE_WIDTH, requires = "report", help_heading = "Files to write")]
    #[arg(value_parser = clap::value_parser!(u16).range(320..=4_000))]
    width: u16,
    /// Leave your source code out of the report and the page; the names of functions and files stay
    #[arg(long, help_heading = "Files to write")]
    no_source: bool,
}

fn summary() -> Option<PathBuf> {
    std::env::var_os(SUMMARY).filter(|file| !file.is_empty()).map(PathBuf::from)
}

/// The number of pictures whose files are checked before a search. Hardly any report has more.
const RESERVED_PICTURES: usize = 9;
/// The start of the last line of a report or a picture. The hash of all other lines follows.
const SEAL: &str = "<!-- raftbox replaces this file only while it has the hash ";

/// Returns the file for the picture of the account with a number, from 1.
fn picture(report: &Path, number: usize) -> PathBuf {
    report.with_extension(if number == 1 { "svg".into() } else { format!("{number}.svg") })
}

/// Returns the files that the pictures of a report can get.
pub(super) fn pictures(report: &Path) -> impl Iterator<Item = PathBuf> {
    (1..=RESERVED_PICTURES).map(|number| picture(report, number))
}

/// Git and editors convert line ends, which is no change of a report.
fn with_unix_line_ends(text: &str) -> String {
    Vec::from_iter(text.lines().map(|line| line.trim_end_matches('\r'))).join("\n")
}

fn sealed(text: &str) -> String {
    let text = with_unix_line_ends(text.trim_end());
    format!("{text}\n\n{SEAL}{} -->\n", short_hash(text.as_bytes()))
}

/// Checks that a file is new, or still has what raftbox wrote. People add their notes to a report.
fn check_unchanged(file: &Path, mark: &str) -> Result<(), Error> {
    files::check_new(FLAG, file, mark, if mark == REPORT_MARK { "report by raftbox" } else { "picture by raftbox" })?;
    if !files::starts_with(file, mark) {
        return Ok(());
    }

    let text = with_unix_line_ends(&files::read_text(file, "report")?);
    if text.rsplit_once(SEAL).is_some_and(|(body, _)| sealed(body).trim_end() == text) {
        return Ok(());
    }
    let why = "this file was changed, or comes from an earlier release; remove it, or use another name";
    Err(super::wrong(format!("{FLAG} {}: {why}", file.display())))
}

/// Writes a report or a picture. It checks the file again, because a search can take hours.
fn write_sealed(file: &Path, mark: &str, text: &str) -> Result<(), Error> {
    check_unchanged(file, mark)?;
    files::write_new(FLAG, file, sealed(text).as_bytes()).map(drop)
}

/// Finds a source file that a stack names by its path in a Go module or Cargo workspace. Returns `None` if several files match.
pub(super) fn find_source(sources: &[&Path], file: &str) -> Option<PathBuf> {
    if !Path::new(file).components().all(|part| matches!(part, Component::Normal(_))) {
        return None;
    }
    let find = |source: &&Path| {
        // Only folders count: the sources beside a prebuilt `.wasm` file can have changed since its build.
        let source = fs::canonicalize(source).ok().filter(|source| source.is_dir())?;
        let is_root = |folder: &&Path| ["go.mod", "Cargo.toml"].iter().any(|name| folder.join(name).is_file());
        source.ancestors().filter(is_root).map(|root| root.join(file)).find(|path| path.is_file())
    };
    let mut found = BTreeSet::from_iter(sources.iter().filter_map(find));
    if found.len() == 1 { found.pop_first() } else { None }
}

fn read_source(sources: &[&Path], file: &str) -> Option<String> {
    let bytes = fs::read(find_source(sources, file)?).ok()?;
    Some(String::from_utf8_lossy(&bytes).into())
}

impl BugReport {
    /// Returns the flags that write only a report.
    pub(super) fn of_file(file: &Path) -> Self {
        Self { report: Some(file.to_owned()), width: PICTURE_WIDTH, no_source: false }
    }

    /// Checks before the run whether the files can be written.
    pub(super) fn check(&self) -> Result<(), Error> {
        let Some(file) = &self.report else { return Ok(()) };
        if picture(file, 1) == *file || files::is_device(file) {
            return Err(super::wrong(format!("{FLAG} {}: expected a Markdown file, such as bug.md", file.display())));
        }
        check_unchanged(file, REPORT_MARK)?;
        pictures(file).try_for_each(|picture| check_unchanged(&picture, PICTURE_MARK))
    }

    /// Whether an account would be written anywhere.
    pub(super) fn is_wanted(&self) -> bool {
        self.report.is_some() || summary().is_some()
    }

    /// Returns accounts with the parts that only the files have: the command of their seed, and the user's code.
    pub(super) fn with_commands_and_code(
        &self,
        accounts: &[SeedAccount],
        built: &Built,
        command: &dyn Fn(u64) -> Option<String>,
    ) -> Vec<SeedAccount> {
        let sources = if self.no_source { Vec::new() } else { built.sources() };
        let script = built.nodes.guests().and_then(Guests::only_script).filter(|_| !self.no_source);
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
    pub(super) fn write<'a>(
        &self,
        accounts: impl Iterator<Item = &'a FailureAccount> + Clone,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        if let Some(file) = summary() {
            // GitHub shows no SVG in a summary.
            let text = String::from_iter(accounts.clone().map(|account| account.markdown(None)));
            let written = fs::File::options()
                .append(true)
                .create(true)
                .open(&file)
                .and_then(|mut file| file.write_all(text.as_bytes()));
            // This is only a note: a container can have the variable without the file, and the user did not ask for a summary.
            if let (Err(error), false) = (written, text.is_empty()) {
                writeln!(out, "note: cannot add the report to {SUMMARY}, {}: {error}", file.display())?;
            }
        }
        self.write_files(accounts, out)
    }

    /// Writes the report and its pictures, if the user wants them.
    pub(super) fn write_files<'a>(
        &self,
        accounts: impl IntoIterator<Item = &'a FailureAccount>,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let (Some(file), mut text) = (&self.report, String::new()) else { return Ok(()) };
        for (account, number) in accounts.into_iter().zip(1..) {
            let picture = picture(file, number);
            write_sealed(&picture, PICTURE_MARK, &account.picture(self.width, false))?;
            text += &account.markdown(Some(&picture.file_name().unwrap_or_default().to_string_lossy()));
            writeln!(out, "saved the picture of {} in {}", account.property, picture.display())?;
        }
        if text.is_empty() {
            return Ok(writeln!(out, "no failure has an account, so {} was not written", file.display())?);
        }
        write_sealed(file, REPORT_MARK, &text)?;
        Ok(writeln!(out, "saved the report in {}", file.display())?)
    }
}
