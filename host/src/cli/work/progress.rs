//! Follows a search while its seeds run: prints failures, shows a bar or lines for CI logs, and decides when to stop.
//!
//! The library calls [`Progress`] as its [`Observer`]. A search stops early after Ctrl-C, or if nobody reads its
//! results.

use crate::Summary;
use crate::cli::arguments::execution::Execution;
use crate::cli::interrupts;
use crate::cli::output::cost::{CostNote, Speed};
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::paint::{format_seed_count, format_thousands, wrap};
use crate::cli::output::search;
use crate::cli::output::search_printer::SearchPrinter;
use crate::environment::ENDS_SEEDS;
use crate::progress::LineSchedule;
use indicatif::{HumanDuration, ProgressBar, ProgressState, ProgressStyle};
use raftbox_event::units::Span;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::search::{Observer, Stop};
use std::io::Write;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The first line comes after 30 s, and the pauses grow to 300 s. Some CI systems end a job after ten silent minutes.
const PROGRESS_LINES: LineSchedule = LineSchedule::in_seconds(30, 300);

/// Follows a search while it runs.
///
/// It ignores failed writes: `DeferredErrors` stores the first one, and reports it at the end.
pub(crate) struct Progress<'a, 'b> {
    pub(crate) printer: &'a SearchPrinter<'a>,
    bar: ProgressBar,
    /// Whether a file gets the results. The search is then useful even if nobody reads its output.
    has_result_file: bool,
    line_schedule: LineSchedule,
    /// Whether `handle_wait` has run.
    has_handled_wait: bool,
    cost_note: Option<CostNote>,
    pub(crate) execution: &'a Execution,
    pub(crate) out: &'a mut DeferredErrors<'b>,
    pub(crate) err: &'a mut dyn Write,
}

impl<'a, 'b> Progress<'a, 'b> {
    pub(crate) fn new(
        printer: &'a SearchPrinter<'a>,
        execution: &'a Execution,
        out: &'a mut DeferredErrors<'b>,
        err: &'a mut dyn Write,
    ) -> Self {
        Self {
            printer,
            bar: ProgressBar::hidden(),
            has_result_file: execution.ledger.is_some() || execution.reports.junit.is_some(),
            line_schedule: PROGRESS_LINES,
            has_handled_wait: false,
            cost_note: printer.seed_length.map(CostNote::new),
            execution,
            out,
            err,
        }
    }

    pub(crate) fn clear_bar(&self) {
        self.bar.finish_and_clear();
    }
}

impl Observer for Progress<'_, '_> {
    fn begin(&mut self, earlier_results: &Before, seed_count: u64) {
        // From here on, an interrupt prints the results.
        interrupts::start_handling();

        drop(search::print_title(self.printer, earlier_results, self.out));
        if self.printer.environment.progress {
            self.bar = seed_bar(seed_count);
        }
    }

    fn fail(&mut self, seed: u64, failures: &[Failure], _is_new: bool) {
        drop(self.bar.suspend(|| search::print_failed_seed(self.printer, seed, failures, self.out)));
    }

    fn poll(&mut self, summary: &Summary, has_waited: bool) -> Option<Stop> {
        self.show_progress(summary);

        // A single seed can have run before the search began. If Ctrl-C came while its failure was being explained, the
        // search must still collect that outcome.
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

#[cfg(test)]
mod tests {
    use super::*;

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
