//! The settings for printing one search, which runs many seeds of the same code, and the line with its verdict.
//!
//! The short and the verbose text have the same verdict. `hunt` has its own style, and the other commands follow `go
//! test`:
//!
//! ```text
//! ✗ 12 of 100 seeds failed
//! FAIL    ./queue    12 of 100 seeds failed
//! ```

use super::cost::SeedLength;
use super::paint::{format_seed_count, format_thousands, wrap};
use super::scope::Sign;
use super::screen::{Screen, Verbosity};
use crate::Summary;
use crate::cli::arguments::reports::ReportOptions;
use crate::cli::results::conclusion::ran_no_test;
use crate::environment::Environment;
use crate::tool::Tool;
use raftbox_event::printable;
use raftbox_tools::scope::Topic;
use raftbox_tools::search::{About, Conclusion, Stop};

/// The result of a program in which no test ran, in the words of `go test`.
pub(crate) const NO_TESTS: &str = "[no tests to run]";

/// The columns of a mark such as `✗`, with its space.
const MARK_WIDTH: usize = 2;

/// The style of the text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TextStyle {
    /// The verdict reads `✓ 100 seeds, no violations`.
    Hunt,
    /// The verdict reads `ok  ./queue  100 seeds`.
    GoTest,
}

/// Prints one search.
pub(crate) struct SearchPrinter<'a> {
    /// The description of the search: its name, its seeds, and the command that repeats one.
    pub(crate) about: &'a About,
    pub(crate) reports: &'a ReportOptions,
    /// A description of the code that a cluster runs, for the title. It is `None` for tests and for `raftbox merge`.
    pub(crate) subject: Option<String>,
    /// The number of threads, for the title of a verbose hunt. It is `None` if no seed runs.
    pub(crate) threads: Option<usize>,
    /// The lines below the title.
    pub(crate) warnings: String,
    /// Whether the text has only the failures and the result.
    pub(crate) is_quiet: bool,
    /// Whether the command prints the whole run of a single seed instead of its failures.
    pub(crate) shows_run: bool,
    /// Whether that single run has already ended, so that the search only collects its outcome.
    pub(crate) has_outcome: bool,
    /// Whether the command prints a table of measurements.
    pub(crate) has_table: bool,
    /// The simulated length of a seed, for the note on its cost. Only a cluster of ordinary servers has it.
    pub(crate) seed_length: Option<SeedLength>,
    pub(crate) environment: &'a Environment,
}

impl<'a> SearchPrinter<'a> {
    pub(crate) fn new(about: &'a About, reports: &'a ReportOptions, environment: &'a Environment) -> Self {
        Self {
            about,
            reports,
            subject: None,
            threads: None,
            warnings: String::new(),
            is_quiet: false,
            shows_run: false,
            has_outcome: false,
            has_table: false,
            seed_length: None,
            environment,
        }
    }

    pub(crate) fn text_style(&self) -> TextStyle {
        match Tool::of(self.about) {
            Some(Tool::Hunt) => TextStyle::Hunt,
            _ => TextStyle::GoTest,
        }
    }

    /// Returns an empty screen, which drops details unless the text is verbose.
    pub(crate) fn screen(&self) -> Screen {
        Screen::new(self.environment.width, if self.reports.verbose { Verbosity::Full } else { Verbosity::Short })
    }

    pub(crate) fn has_failed_build(&self) -> bool {
        self.about.build.is_some()
    }

    /// Whether the text has the details of the title, the statistics and the speed.
    pub(crate) fn is_verbose_hunt(&self) -> bool {
        let is_verbose = self.reports.is_text() && self.reports.verbose && !self.is_quiet;
        is_verbose && self.text_style() == TextStyle::Hunt && !self.has_failed_build()
    }

    /// Returns the line with the result, which scripts look for.
    pub(crate) fn verdict_line(&self, summary: &Summary, remark: &str) -> String {
        let result = if !ran_no_test(summary) {
            self.describe_result(summary) + &self.verdict_suffix(summary, remark)
        } else if remark.is_empty() {
            NO_TESTS.to_owned()
        } else {
            remark.to_owned()
        };

        let Sign { mark, style, word } = Sign::of(summary.conclusion());
        match self.text_style() {
            TextStyle::Hunt => format!("{style}{mark} {}{style:#}", self.wrap_behind_mark(&result)),
            TextStyle::GoTest => format!("{style}{word}\t{}\t{result}{style:#}", self.about.name),
        }
    }

    /// Says how many seeds ran, and with which result.
    pub(crate) fn describe_result(&self, summary: &Summary) -> String {
        let seeds = format_seed_count(summary.seeds);
        let has_no_result = summary.conclusion() == Conclusion::NoResult;
        let scope = summary.scope();
        match summary.failed.len() {
            0 if has_no_result && !scope.earns_pass() => format!("{seeds}, no result"),
            0 if scope.total(Topic::Known) > Some(0) => format!("{seeds}, only known failures"),
            0 if self.text_style() == TextStyle::Hunt => format!("{seeds}, no violations"),
            0 => seeds,
            undecided if has_no_result => format!("no result in {undecided} of {seeds}"),
            unsuccessful => match summary.undecided_seeds() {
                0 => format!("{unsuccessful} of {seeds} failed"),
                undecided => format!("{} of {seeds} failed, and no result in {undecided}", unsuccessful - undecided),
            },
        }
    }

    /// Returns the end of the verdict, which accounts for the seeds that did not run.
    fn verdict_suffix(&self, summary: &Summary, remark: &str) -> String {
        let mut suffix = match describe_early_stop(summary) {
            Some(reason) => format!("; {reason}"),
            None => remark.to_owned(),
        };

        let skipped = summary.skipped_seeds();
        let title_has_skipped = self.text_style() == TextStyle::Hunt && self.reports.verbose;
        if skipped > 0 && !title_has_skipped {
            suffix += &format!("; {} passed before", format_seed_count(skipped));
        }
        suffix
    }

    pub(crate) fn wrap_behind_mark(&self, text: &str) -> String {
        wrap(&printable(text), MARK_WIDTH, self.environment.width)
    }
}

/// Says why not all seeds of a search ran, and how many did. Returns `None` if it did not stop early.
pub(crate) fn describe_early_stop(summary: &Summary) -> Option<String> {
    let ran = format_thousands(summary.seeds);
    let wanted = format_seed_count(summary.wanted);
    let is_open_ended = summary.about.is_open_ended();
    let reason = match summary.stopped? {
        Stop::Interrupted => "interrupted",
        Stop::Budget => "the budget ended",
        Stop::FailFast => "stopped by --fail-fast",
        Stop::Error => "an error ended the hunt",
        Stop::Unread => "stopped",
        Stop::Incomplete if is_open_ended => "not all shards have used their budget",
        Stop::Incomplete => return Some(format!("the ledgers have only {ran} of {wanted}")),
    };
    Some(if is_open_ended { reason.to_owned() } else { format!("{reason} after {ran} of {wanted}") })
}
