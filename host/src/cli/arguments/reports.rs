//! The flags that choose the output of a search, which runs many seeds: its format, and its reports for CI.
//!
//! The output says "cause" for a group of similar failures, and its *account* lists the few events that led to one of
//! them. A *kept file* is a regression test from `raftbox keep`.

use super::help_texts::VERBOSE;
use super::output_options::Format;
use crate::cli::batch::Batch;
use clap::ValueHint;
use std::path::PathBuf;

/// The value of `--junit-by`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum JunitForm {
    #[default]
    Property,
    Cause,
}

/// The options for the reports of a search.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct ReportOptions {
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    pub(crate) verbose: bool,
    #[command(flatten)]
    pub(crate) format: Format,
    /// Write a JUnit report, with a case for each test or failed property, and one for the search
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) junit: Option<PathBuf>,
    /// Cases of the JUnit report: one for each failed property, or one for each cause and kept file, with its account
    #[arg(long, value_enum, default_value_t = JunitForm::Property, value_name = "FORM", requires = "junit", help_heading = "Files to write")]
    pub(crate) junit_by: JunitForm,
    /// Print each cause to the error output as an annotation for GitHub Actions, with its source line
    #[arg(long, help_heading = "Output")]
    pub(crate) annotate: bool,
    #[arg(skip)]
    pub(crate) batch: Batch,
}

impl ReportOptions {
    /// Whether the output is text for people.
    pub(crate) fn is_text(&self) -> bool {
        self.format.is_text()
    }

    /// Whether it is the short form of that text.
    pub(crate) fn is_brief(&self) -> bool {
        self.is_text() && !self.verbose
    }

    /// Whether a report for CI needs the accounts of the causes.
    pub(crate) fn needs_accounts(&self) -> bool {
        self.annotate || self.junit_by == JunitForm::Cause
    }
}
