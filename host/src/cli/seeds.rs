//! The options of a search, and its progress: the bar, the progress lines for CI logs, and the reasons to stop early.

use super::deferred::DeferredErrors;
use super::findings::{SearchPrinter, format_seed_count};
use super::paint::format_thousands;
use super::{Environment, Error, Format, VERBOSE, files, interrupts, junit, parse_quantity};
use crate::environment::ENDS_SEEDS;
use crate::progress::LineSchedule;
use crate::{Search, Summary, pack};
use clap::ValueHint;
use indicatif::{ProgressBar, ProgressStyle};
use raftbox_event::units::Span;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::cores;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::search::{About, Observer, Searchable, Stop, shard, without_program};
use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The options of a command that runs many seeds.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Execution {
    #[command(flatten)]
    jobs: Jobs,
    /// Start no more seeds after this much real time, not counting builds: 90s, 10m
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Execution")]
    budget: Option<Span>,
    /// Run every N-th seed, starting with the I-th [default: from Slurm, Kubernetes or AWS Batch; otherwise all seeds]
    #[arg(long, value_name = "I/N", value_parser = shard, help_heading = "Execution")]
    shard: Option<(u64, u64)>,
    /// Start no more seeds after a failure; those that already run are finished
    #[arg(long, help_heading = "Execution")]
    fail_fast: bool,
    /// Run each seed twice, and fail if the events, the output or the memory differ
    #[arg(long, help_heading = "Execution")]
    pub(super) twice: bool,

    #[command(flatten)]
    pub(super) reports: ReportOptions,
    /// Save the result of each seed, one per line; run failed seeds first, and skip seeds that passed. {shard} becomes the number of the shard
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(super) ledger: Option<PathBuf>,
    /// Run nothing, but write the built programs to this file, for machines without Go and Rust
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    #[arg(conflicts_with_all = ["ledger", "shard"])]
    pub(super) pack: Option<PathBuf>,
}

#[derive(clap::Args, Clone, Debug)]
pub(super) struct Jobs {
    /// Number of threads, 1 to 1024 [default: the number of cores]
    #[arg(long, value_name = "N", value_parser = jobs, help_heading = "Execution")]
    jobs: Option<usize>,
}

impl Jobs {
    pub(super) fn threads(&self) -> usize {
        self.jobs.unwrap_or_else(cores)
    }
}

/// The options for the reports of a search.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct ReportOptions {
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    pub(super) verbose: bool,
    #[command(flatten)]
    pub(super) format: Format,
    /// Write a JUnit report, with a case for each test or failed property, and one for the search
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    junit: Option<PathBuf>,
}

impl ReportOptions {
    /// Whether the output is text for people.
    pub(super) fn is_text(&self) -> bool {
        self.format.is_text()
    }

    /// Whether it is the short form of that text.
    pub(super) fn is_brief(&self) -> bool {
        self.is_text() && !self.verbose
    }

    /// Checks before the first seed whether the report can be written.
    pub(super) fn check_junit(&self) -> Result<(), Error> {
        self.junit.as_ref().map_or(Ok(()), |file| files::check_new("--junit", file, "<?xml", "JUnit report"))
    }

    /// Writes the JUnit report of some searches.
    pub(super) fn write_junit(&self, tool: &str, summaries: &[Summary]) -> Result<(), Error> {
        let write = |file: &PathBuf| files::write_new("--junit", file, junit::report(tool, summaries).as_bytes());
        self.junit.as_ref().map(write).transpose().map(drop)
    }
}

impl Execution {
    /// Finds the shard of this process, and checks before the build whether the files can be written.
    pub(super) fn prepare(&self, seeds: &Range<u64>, err: &mut dyn Write) -> Result<Self, Error> {
        let shard = self.shard.unwrap_or_else(|| shard::of_this_process(seeds, err));
        let mut own = Self { shard: Some(shard), ..self.clone() };
        for file in [&mut own.ledger, &mut own.reports.junit].into_iter().flatten() {
            *file = shard::fill(file, shard);
        }
        own.reports.check_junit()?;
        own.pack.as_deref().map_or(Ok(()), pack::check)?;
        Ok(own)
    }

    /// Returns the number of its shard, from 1, and the number of shards.
    pub(super) fn shard(&self) -> (u64, u64) {
        self.shard.unwrap_or((1, 1))
    }

    /// Returns the number of threads.
    pub(super) fn threads(&self) -> usize {
        self.jobs.threads()
    }

    /// Whether this process must run the first seed: no ledger can skip it, and it belongs to this shard.
    pub(super) fn is_plain(&self) -> bool {
        self.ledger.is_none() && self.has_first_seed()
    }

    /// Whether this shard runs the first seed of its range.
    pub(super) fn has_first_seed(&self) -> bool {
        self.shard.is_none_or(|(index, _)| index == 1)
    }

    /// Returns the summary of a search that has no program to run, and adds it to the ledger.
    pub(super) fn without_program(&self, about: About) -> Result<Summary, Error> {
        without_program(About { shard: self.shard(), ..about }, self.ledger.clone())
    }

    /// Returns the shard and the threads, as the end of a title.
    pub(super) fn describe(&self) -> String {
        let ((shard, shards), jobs) = (self.shard(), self.threads());
        let shard = if shards > 1 { format!(", shard {shard} of {shards}") } else { String::new() };
        format!("{shard}, on {jobs} thread{}", if jobs == 1 { "" } else { "s" })
    }

    /// Runs the seeds, and prints each failure. An error during the search, such as a failed write, is returned beside the summary.
    pub(super) fn search(
        &self,
        subject: Searchable<'_>,
        seeds: Range<u64>,
        printer: &SearchPrinter<'_>,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<(Summary, Result<(), Error>), Error> {
        let (index, count) = self.shard();
        let mut search = Search::new(Ok(subject), seeds).shard(index, count).jobs(self.threads());
        search = if self.twice { search.twice() } else { search };
        search = if self.fail_fast { search.fail_fast() } else { search };
        search = self.budget.iter().fold(search, |search, budget| search.budget(Duration::from_micros(budget.0)));
        search = self.ledger.iter().fold(search, Search::ledger);
        let (bar, keeps_results) = (ProgressBar::hidden(), self.ledger.is_some() || self.reports.junit.is_some());
        let mut progress = Progress { printer, bar, keeps_results, lines: PROGRESS_LINES, is_waiting: false, out, err };
        let found = search.follow(&mut progress);
        progress.bar.finish_and_clear();
        found.map(|(summary, errors)| (summary, files::all_written(errors.into_iter().map(Err))))
    }
}

fn jobs(text: &str) -> Result<usize, String> {
    let jobs = text.parse().ok().filter(|jobs| (1..=1024).contains(jobs));
    jobs.ok_or_else(|| "expected a whole number from 1 to 1024".into())
}

fn shard(text: &str) -> Result<(u64, u64), String> {
    let parts = text.split_once('/').and_then(|(one, of)| Some((one.parse().ok()?, of.parse().ok()?)));
    parts.filter(|(one, of)| (1..=*of).contains(one)).ok_or_else(|| "expected I/N, for example 2/4".into())
}

/// Some CI systems end a job that is silent for ten minutes.
const PROGRESS_LINES: LineSchedule = LineSchedule::in_seconds(30, 300);

/// Follows a search while it runs.
struct Progress<'a, 'b> {
    printer: &'a SearchPrinter<'a>,
    bar: ProgressBar,
    /// Whether a file gets the results.
    keeps_results: bool,
    lines: LineSchedule,
    /// Whether the user knows that the command waits for the running seeds.
    is_waiting: bool,
    out: &'a mut DeferredErrors<'b>,
    err: &'a mut dyn Write,
}

// Failed writes are ignored here: `DeferredErrors` stores the first one, and reports it at the end.
impl Observer for Progress<'_, '_> {
    fn begin(&mut self, before: &Before, wanted: u64) {
        // From here on, an interrupt prints the results.
        interrupts::received();
        drop(self.printer.title(before, self.out));
        if self.printer.environment.progress {
            let style = ProgressStyle::with_template("{bar:20} {pos} of {len} seeds, {msg}, {eta} left");
            self.bar = ProgressBar::new(wanted).with_style(style.expect("the template is valid"));
        }
    }

    fn fail(&mut self, seed: u64, failures: &[Failure], _is_new: bool) {
        drop(self.bar.suspend(|| self.printer.seed(seed, failures, self.out)));
    }

    fn poll(&mut self, summary: &Summary, has_waited: bool) -> Option<Stop> {
        let Summary { seeds, wanted, failed, wall, .. } = summary;
        self.bar.set_position(*seeds);
        let compiling = if raftbox_programs::is_optimizing() { ", compiling faster code" } else { "" };
        // The short text has the causes only at the end. With this seed, a user need not wait for that.
        let first = summary.first().map(|seed| format!(" (first: seed {seed})")).unwrap_or_default();
        self.bar.set_message(format!("{} failed{first}{compiling}", failed.len()));
        if self.lines.take_due(*wall) {
            let SearchPrinter { reports, is_quiet, environment: Environment { progress, .. }, .. } = self.printer;
            if reports.is_text() && !is_quiet && !progress && *wanted > 1 {
                let (ran, wanted, failed) = (format_thousands(*seeds), format_seed_count(*wanted), failed.len());
                drop(writeln!(
                    self.err,
                    "after {} s: {ran} of {wanted} ran, {failed} failed{first}{compiling}",
                    wall.as_secs()
                ));
            }
        }
        // An interrupt during the trials of a failure must not discard that failure.
        if self.printer.has_outcome {
            return None;
        }
        if interrupts::received().is_none() {
            return (self.out.has_failed() && !self.keeps_results).then_some(Stop::Unread);
        }
        // After an interrupt the command waits for the running seeds. A single seed ends at once.
        if has_waited && summary.stopped.is_some() && !std::mem::replace(&mut self.is_waiting, true) {
            if *wanted == 1 {
                ENDS_SEEDS.store(true, Ordering::Relaxed);
            } else if !ENDS_SEEDS.load(Ordering::Relaxed) {
                let text = "interrupted; waiting for the running seeds (press Ctrl-C again to end them)";
                self.bar.suspend(|| drop(writeln!(self.err, "{text}")));
            }
        }
        Some(Stop::Interrupted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_are_read() {
        assert_eq!(shard("2/4"), Ok((2, 4)));
        assert!(["0/4", "5/4", "2", "/"].into_iter().all(|text| shard(text).is_err()));
    }

    #[test]
    fn signs_of_life_become_rare_but_never_stop() {
        let mut lines = PROGRESS_LINES;
        let seconds = Vec::from_iter((0..1_100).filter(|second| lines.take_due(Duration::from_secs(*second))));
        assert_eq!(seconds, [30, 60, 120, 240, 480, 780, 1080]);
    }
}
