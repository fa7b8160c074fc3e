//! Connects a command to the library's [`Search`], which runs many seeds on many threads.
//!
//! [`Execution`] has the flags that all searching commands share, and starts the search. [`Progress`] observes it: it
//! prints failures, shows a bar or lines for CI logs, and decides when to stop early.
//!
//! A *shard* is one machine's part of the seeds: shard 2/4 of `0..10` has the seeds 1, 5 and 9. A *ledger* is a file
//! with the result of each seed. A later search continues from it, and `merge` joins those of several shards.

use super::account::SeedAccount;
use super::batch::Batch;
use super::cost::{CostNote, Speed};
use super::cover::CoverFile;
use super::deferred::DeferredErrors;
use super::findings::SearchPrinter;
use super::paint::{format_seed_count, format_thousands, wrap};
use super::{Error, Format, VERBOSE, files, interrupts, junit, parse_quantity};
use crate::environment::ENDS_SEEDS;
use crate::progress::LineSchedule;
use crate::{Search, Summary, pack};
use clap::ValueHint;
use indicatif::{HumanDuration, ProgressBar, ProgressState, ProgressStyle};
use raftbox_event::units::Span;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::cores;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::search::{About, Observer, Searchable, Stop, record_search_without_program, shard};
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
    #[arg(long, value_name = "I/N", value_parser = parse_shard, help_heading = "Execution")]
    shard: Option<(u64, u64)>,
    /// Start no more seeds after a failure, but go on after an inconclusive seed; those that already run are finished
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
    /// Write the lines of your code that ran, and name the functions that never did. FILE.info is lcov, and FILE.out is Go's profile. {shard} becomes the number of the shard
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    cover: Option<PathBuf>,
    /// Run nothing, but write the built programs to this file, for machines without Go and Rust
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    #[arg(conflicts_with_all = ["ledger", "shard", "cover"])]
    pub(super) pack: Option<PathBuf>,
}

#[derive(clap::Args, Clone, Debug)]
pub(super) struct Jobs {
    /// Number of threads, 1 to 1024 [default: the number of cores]
    #[arg(long, value_name = "N", value_parser = parse_jobs, help_heading = "Execution")]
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
    /// Cases of the JUnit report: one for each failed property, or one for each cause and kept file, with its account
    #[arg(long, value_enum, default_value_t = junit::Form::Property, value_name = "FORM", requires = "junit", help_heading = "Files to write")]
    junit_by: junit::Form,
    /// Print each cause to the error output as an annotation for GitHub Actions, with its source line
    #[arg(long, help_heading = "Output")]
    pub(super) annotate: bool,
    #[arg(skip)]
    pub(super) batch: Batch,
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
        if let Some(file) = &self.junit {
            files::check_new("--junit", file, "<?xml", "JUnit report")?;
        }
        Ok(())
    }

    /// Whether a report for CI needs the accounts of the causes.
    pub(super) fn needs_accounts(&self) -> bool {
        self.annotate || self.junit_by == junit::Form::Cause
    }

    /// Writes the JUnit report of some searches, if the user wants one. It also has the earlier commands of the batch.
    pub(super) fn write_junit(&self, tool_name: &str, summaries: &[Summary]) -> Result<(), Error> {
        self.write_junit_with_accounts(tool_name, summaries, &[])
    }

    /// Does the same with the accounts of the causes, as far as the form of the report has any.
    pub(super) fn write_junit_with_accounts(
        &self,
        tool_name: &str,
        summaries: &[Summary],
        accounts: &[SeedAccount],
    ) -> Result<(), Error> {
        let Some(file) = &self.junit else { return Ok(()) };
        let suites = match self.junit_by {
            junit::Form::Property => junit::suites_by_property(summaries),
            junit::Form::Cause => junit::suites_by_cause(summaries, accounts, self.batch.kept_file.as_deref()),
        };
        let report = junit::report(tool_name, self.batch.set_suites(suites));
        files::write_new("--junit", file, report.as_bytes()).map(drop)
    }
}

impl Execution {
    /// Returns the options with the shard of this process, and checks before the build that the files can be written.
    pub(super) fn prepare(&self, seeds: &Range<u64>, err: &mut dyn Write) -> Result<Self, Error> {
        let shard = self.shard.unwrap_or_else(|| shard::of_this_process(seeds, err));
        let mut prepared = Self { shard: Some(shard), ..self.clone() };

        // `{shard}` in a path gives each machine its own file.
        for file in [&mut prepared.ledger, &mut prepared.cover, &mut prepared.reports.junit].into_iter().flatten() {
            *file = shard::fill(file, shard);
        }

        prepared.reports.check_junit()?;
        prepared.cover_file()?;
        if let Some(file) = &prepared.pack {
            pack::check(file)?;
        }
        Ok(prepared)
    }

    /// Returns the file of `--cover`.
    pub(super) fn cover_file(&self) -> Result<Option<CoverFile>, Error> {
        self.cover.as_deref().map(CoverFile::by_name).transpose()
    }

    /// Returns the number of this shard, from 1, and the number of shards.
    pub(super) fn shard(&self) -> (u64, u64) {
        self.shard.unwrap_or((1, 1))
    }

    pub(super) fn threads(&self) -> usize {
        self.jobs.threads()
    }

    /// Whether this process runs the first seed exactly once: it belongs to this shard, and no ledger can skip it.
    pub(super) fn runs_first_seed_once(&self) -> bool {
        !self.twice && self.ledger.is_none() && self.has_first_seed()
    }

    /// Whether the first seed of the range belongs to this shard.
    pub(super) fn has_first_seed(&self) -> bool {
        self.shard.is_none_or(|(shard, _)| shard == 1)
    }

    /// Returns the summary of a search that has no program to run, and adds it to the ledger.
    pub(super) fn record_without_program(&self, about: About) -> Result<Summary, Error> {
        record_search_without_program(About { shard: self.shard(), ..about }, self.ledger.clone())
    }

    /// Returns the end of a title, such as `, shard 2 of 4, on 8 threads`.
    pub(super) fn describe_shard_and_threads(&self) -> String {
        let (shard, shard_count) = self.shard();
        let shard = if shard_count > 1 { format!(", shard {shard} of {shard_count}") } else { String::new() };
        match self.threads() {
            1 => format!("{shard}, on 1 thread"),
            threads => format!("{shard}, on {threads} threads"),
        }
    }

    /// Runs the seeds, and prints each failure.
    ///
    /// An error during the search, such as a failed write, is returned beside the summary of the seeds that ran.
    pub(super) fn search(
        &self,
        searchable: Searchable<'_>,
        seeds: Range<u64>,
        printer: &SearchPrinter<'_>,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<(Summary, Result<(), Error>), Error> {
        let (shard, shard_count) = self.shard();
        let mut search = Search::new(Ok(searchable), seeds).shard(shard, shard_count).jobs(self.threads());
        if self.twice {
            search = search.twice();
        }
        if self.fail_fast {
            search = search.fail_fast();
        }
        if let Some(Span(micros)) = self.budget {
            search = search.budget(Duration::from_micros(micros));
        }
        if let Some(file) = &self.ledger {
            search = search.ledger(file);
        }

        let mut progress = Progress {
            printer,
            bar: ProgressBar::hidden(),
            has_result_file: self.ledger.is_some() || self.reports.junit.is_some(),
            line_schedule: PROGRESS_LINES,
            has_handled_wait: false,
            cost_note: printer.seed_length.map(CostNote::new),
            execution: self,
            out,
            err,
        };
        let result = search.run_observed(&mut progress);
        progress.bar.finish_and_clear();

        let (summary, errors) = result?;
        Ok((summary, files::all_written(errors.into_iter().map(Err))))
    }
}

fn parse_jobs(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(jobs @ 1..=1024) => Ok(jobs),
        _ => Err("expected a whole number from 1 to 1024".into()),
    }
}

fn parse_shard(text: &str) -> Result<(u64, u64), String> {
    if let Some((shard, shard_count)) = text.split_once('/')
        && let Ok(shard) = shard.parse()
        && let Ok(shard_count) = shard_count.parse()
        && (1..=shard_count).contains(&shard)
    {
        return Ok((shard, shard_count));
    }
    Err("expected I/N, for example 2/4".into())
}

/// The first line comes after 30 s, and the pauses grow to 300 s. Some CI systems end a job after ten silent minutes.
const PROGRESS_LINES: LineSchedule = LineSchedule::in_seconds(30, 300);

fn seed_bar(seed_count: u64) -> ProgressBar {
    let write_time_left = |state: &ProgressState, line: &mut dyn std::fmt::Write| {
        let _ = line.write_str(&format_time_left(state.pos(), state.eta()));
    };
    let style = ProgressStyle::with_template("{bar:20} {pos} of {len} seeds, {msg}{time_left}")
        .expect("the template is valid")
        .with_key("time_left", write_time_left);

    // The first frame appears before `show_progress` has set a status.
    ProgressBar::new(seed_count).with_message("0 failed").with_style(style)
}

/// The end of the bar's line. An estimate needs at least one finished seed.
fn format_time_left(finished_seeds: u64, estimate: Duration) -> String {
    if finished_seeds == 0 { String::new() } else { format!(", {:#} left", HumanDuration(estimate)) }
}

/// Follows a search while it runs.
///
/// It ignores failed writes: `DeferredErrors` stores the first one, and reports it at the end.
struct Progress<'a, 'b> {
    printer: &'a SearchPrinter<'a>,
    bar: ProgressBar,
    /// Whether a file gets the results. The search is then useful even if nobody reads its output.
    has_result_file: bool,
    line_schedule: LineSchedule,
    /// Whether `handle_wait` has run.
    has_handled_wait: bool,
    cost_note: Option<CostNote>,
    execution: &'a Execution,
    out: &'a mut DeferredErrors<'b>,
    err: &'a mut dyn Write,
}

impl Observer for Progress<'_, '_> {
    fn begin(&mut self, earlier_results: &Before, seed_count: u64) {
        // From here on, an interrupt prints the results.
        interrupts::start_handling();

        drop(self.printer.print_title(earlier_results, self.out));
        if self.printer.environment.progress {
            self.bar = seed_bar(seed_count);
        }
    }

    fn fail(&mut self, seed: u64, failures: &[Failure], _is_new: bool) {
        drop(self.bar.suspend(|| self.printer.print_failed_seed(seed, failures, self.out)));
    }

    fn poll(&mut self, summary: &Summary, has_waited: bool) -> Option<Stop> {
        self.show_progress(summary);

        // The only seed has run before the search. An interrupt while its failure was explained must not discard it.
        if self.printer.has_outcome {
            return None;
        }

        if interrupts::received().is_some() {
            if has_waited && summary.stopped.is_some() && !self.has_handled_wait {
                self.handle_wait(summary);
            }
            Some(Stop::Interrupted)
        } else if self.out.has_failed() && !self.has_result_file {
            Some(Stop::Unread)
        } else {
            None
        }
    }
}

impl Progress<'_, '_> {
    /// Updates the bar. Without a bar, it prints a line from time to time.
    fn show_progress(&mut self, summary: &Summary) {
        self.bar.set_position(summary.seeds);

        // The short text has the causes only at the end. With the first failing seed, a user need not wait for that.
        let mut status = format!("{} failed", summary.failed.len());
        if let Some(seed) = summary.first() {
            status += &format!(" (first: seed {seed})");
        }
        if raftbox_programs::is_optimizing() {
            status += ", compiling faster code";
        }
        self.bar.set_message(status.clone());

        let has_bar = self.printer.environment.progress;
        let wants_lines = self.printer.reports.is_text() && !self.printer.is_quiet && summary.wanted > 1;
        if wants_lines && summary.stopped.is_none() {
            self.show_cost(summary);
        }
        if self.line_schedule.take_due(summary.wall) && wants_lines && !has_bar {
            let ran = format_thousands(summary.seeds);
            let wanted = format_seed_count(summary.wanted);
            drop(writeln!(self.err, "after {} s: {ran} of {wanted} ran, {status}", summary.wall.as_secs()));
        }
    }

    fn show_cost(&mut self, summary: &Summary) {
        let speed = Speed {
            elapsed: summary.wall,
            finished_seeds: summary.seeds,
            wanted_seeds: summary.wanted,
            threads: self.execution.threads() as u64,
            budget: self.execution.budget.map(|Span(micros)| Duration::from_micros(micros)),
        };
        if let Some(text) = self.cost_note.as_mut().and_then(|note| note.take_due(speed)) {
            let line = format!("after {} s: {text}", summary.wall.as_secs());
            let environment = self.printer.environment;
            let line = if environment.progress { wrap(&line, 0, environment.width) } else { line };
            self.bar.suspend(|| drop(writeln!(self.err, "{line}")));
        }
    }

    /// After an interrupt, the search waits for the running seeds. This says so, or ends a single seed at once.
    fn handle_wait(&mut self, summary: &Summary) {
        self.has_handled_wait = true;
        if summary.wanted == 1 {
            ENDS_SEEDS.store(true, Ordering::Relaxed);
        } else if !ENDS_SEEDS.load(Ordering::Relaxed) {
            let text = "interrupted; waiting for the running seeds (press Ctrl-C again to end them)";
            self.bar.suspend(|| drop(writeln!(self.err, "{text}")));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_are_read() {
        assert_eq!(parse_shard("2/4"), Ok((2, 4)));
        assert!(["0/4", "5/4", "2", "/"].into_iter().all(|text| parse_shard(text).is_err()));
    }

    #[test]
    fn the_bar_estimates_no_time_before_the_first_seed_ends() {
        assert_eq!(format_time_left(0, Duration::ZERO), "");
        assert_eq!(format_time_left(1, Duration::from_secs(12)), ", 12s left");
    }

    #[test]
    fn signs_of_life_become_rare_but_never_stop() {
        let mut lines = PROGRESS_LINES;
        let seconds = Vec::from_iter((0..1_100).filter(|second| lines.take_due(Duration::from_secs(*second))));
        assert_eq!(seconds, [30, 60, 120, 240, 480, 780, 1080]);
    }
}
