//! The flags of `--report`, which writes the explanations of failures as Markdown. `output/bug_report.rs` does that.
//!
//! The pictures lie beside the report: `bug.md` gets `bug.svg`, `bug.2.svg` and so on. The *account* of a failure lists
//! the few events that led to it, and the output says "cause" for a group of similar failures.

use clap::ValueHint;
use raftbox_explain::failure::PICTURE_WIDTH;
use std::path::{Path, PathBuf};

#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct BugReport {
    /// Write the account of each cause as Markdown, and its picture as an SVG file beside that; raftbox replaces no
    /// file that you have changed
    #[arg(long, value_name = "MD", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) report: Option<PathBuf>,
    /// Width of the pictures of the report; in a narrow one, time runs downward
    #[arg(long, value_name = "PIXELS", default_value_t = PICTURE_WIDTH, requires = "report", help_heading = "Files to write")]
    #[arg(value_parser = clap::value_parser!(u16).range(320..=4_000))]
    pub(crate) width: u16,
    /// Leave your source code out of the report and the HTML file; the names of functions and files stay
    #[arg(long, help_heading = "Files to write")]
    pub(crate) no_source: bool,
}

/// The number of pictures whose files are checked before a search. Hardly any report has more.
const RESERVED_PICTURES: usize = 9;

/// Returns the file for the picture of the account with a number, from 1.
pub(crate) fn picture_file(report: &Path, number: usize) -> PathBuf {
    report.with_extension(if number == 1 { "svg".into() } else { format!("{number}.svg") })
}

/// Returns the files that the pictures of a report can get.
pub(crate) fn picture_files(report: &Path) -> impl Iterator<Item = PathBuf> {
    (1..=RESERVED_PICTURES).map(|number| picture_file(report, number))
}

impl BugReport {
    /// Returns the flags that write only a report.
    pub(crate) fn of_file(file: &Path) -> Self {
        Self { report: Some(file.to_owned()), width: PICTURE_WIDTH, no_source: false }
    }
}
