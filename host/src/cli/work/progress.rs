//! Follows a search while its seeds run: prints failures, shows a bar or lines for CI logs, and decides when to stop.
//!
//! The library calls [`Progress`] as its [`Observer`]. A search stops early after Ctrl-C, if nobody reads its results,
//! or if the rest of its budget is needed to explain a failure.

use super::findings::Findings;
use crate::Summary;
use crate::cli::arguments::execution::Execution;
use crate::cli::deadline::share_for_explaining;
use crate::cli::interrupts;
use crate::cli::output::cost::{CostNote, Speed};
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::paint::{format_seed_count, format_thousands, wrap};
use crate::cli::output::search;
use crate::cli::output::search_printer::SearchPrinter;
use crate::environment::ENDS_SEEDS;
use crate::progress::{Wait, format_line};
use indicatif::{HumanDuration, ProgressBar, ProgressFinish, ProgressState, ProgressStyle};
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::search::{Observer, Stop};
use std::io::Write;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Follows a search while it runs.
///
/// It ignores failed writes: `DeferredErrors` stores the first one, and reports it at the end.
pub(crate) struct Progress<'a, 'b> {
    pub(crate) printer: &'a SearchPrinter<'a>,
    bar: ProgressBar,
    /// Whether a file gets the results. The search is then useful even if nobody reads its output.
    has_result_file: bool,
    wait: Wait,
    /// Whether `handle_wait` has run.
    has_handled_wait: bool,
    cost_note: Option<CostNote>,
    findings: Findings,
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
        let has_lines = !printer.environment.progress && !printer.is_quiet;
        Self {
            printer,
            bar: ProgressBar::hidden(),
            has_result_file: execution.ledger.is_some() || execution.reports.junit.is_some(),
            wait: if has_lines { Wait::with_lines("searching") } else { Wait::without_lines() },
            has_handled_wait: false,
            cost_note: printer.seed_length.map(CostNote::new),
            findings: Findings::default(),
            execution,
            out,
            err,
        }
    }
}

impl Observer for Progress<'_, '_> {
    fn begin(&mut self, earlier_results: &Before, seed_count: u64) {
        // From here on, an interrupt prints the results.
        interrupts::start_handling();

        drop(search::print_title(self.printer, earlier_results, self.out));
        if self.printer.environment.progress {
            let bar = match self.budget_of_open_search() {
                Some(budget) => time_bar(budget),
                None => seed_bar(seed_count),
            };
            self.bar = bar.with_finish(ProgressFinish::AndClear);
        }
    }

    fn find(&mut self, seed: u64, failures: &[Failure]) {
        if !self.printer.shows_run && !self.printer.is_quiet {
            self.findings.add(seed, failures, self.printer.about);
        }
    }

    fn fail(&mut self, seed: u64, failures: &[Failure], _is_new: bool) {
        if !self.printer.reports.is_brief() {
            self.findings.drop_seed(seed);
        }
        drop(self.bar.suspend(|| search::print_failed_seed(self.printer, seed, failures, self.out)));
    }

    fn poll(&mut self, summary: &Summary, has_waited: bool) -> Option<Stop> {
        for line in self.findings.take_due(summary.wall) {
            self.bar.suspend(|| drop(writeln!(self.err, "{line}")));
        }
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
        } else if self.execution.time_limit().is_some_and(|budget| needs_rest_of_budget(summary, budget)) {
            Some(Stop::Budget)
        } else {
            None
        }
    }
}

impl Progress<'_, '_> {
    /// Returns the budget, if nothing else ends the search.
    fn budget_of_open_search(&self) -> Option<Duration> {
        self.execution.time_limit().filter(|_| self.printer.about.is_open_ended())
    }

    /// Updates the bar, and the text of the progress lines.
    fn show_progress(&mut self, summary: &Summary) {
        // The short text has the causes only at the end. With the first failing seed, a user need not wait for that.
        let mut status = format!("{} failed", summary.failed.len());
        if let Some(seed) = summary.first() {
            status += &format!(" (first: seed {seed})");
        }
        if raftbox_programs::is_optimizing() {
            status += ", compiling faster code";
        }

        if let Some(budget) = self.budget_of_open_search() {
            let time_left = HumanDuration(budget.saturating_sub(summary.spent.real));
            let status = format!("{} ran, {status}, {time_left:#} left", format_seed_count(summary.seeds));
            self.wait.set_status(&status);
            self.bar.set_position(summary.spent.real.as_secs());
            self.bar.set_message(status);
        } else {
            let ran = format_thousands(summary.seeds);
            self.wait.set_status(&format!("{ran} of {} ran, {status}", format_seed_count(summary.wanted)));
            self.bar.set_position(summary.seeds);
            self.bar.set_message(status);
        }

        let wants_cost = self.printer.reports.is_text() && !self.printer.is_quiet && summary.wanted > 1;
        if wants_cost && summary.stopped.is_none() {
            self.show_cost(summary);
        }
    }

    fn show_cost(&mut self, summary: &Summary) {
        let speed = Speed {
            spent: summary.spent,
            finished_seeds: summary.seeds,
            wanted_seeds: summary.wanted,
            threads: self.execution.threads() as u64,
            budget: self.execution.time_limit(),
        };
        if let Some(text) = self.cost_note.as_mut().and_then(|note| note.take_due(speed)) {
            let line = format_line(&format!("searching: {text}"));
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

/// Whether a search has a violation, and only the share for its explanation is left of the budget.
fn needs_rest_of_budget(summary: &Summary, budget: Duration) -> bool {
    summary.spent.real + share_for_explaining(budget) >= budget && summary.failed.len() > summary.undecided_seeds()
}

fn time_bar(budget: Duration) -> ProgressBar {
    let style = ProgressStyle::with_template("{bar:20} {msg}").expect("the template is valid");
    ProgressBar::new(budget.as_secs()).with_style(style)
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
    use raftbox_tools::search::About;

    #[test]
    fn the_bar_estimates_no_time_before_the_first_seed_ends() {
        assert_eq!(format_time_left(0, Duration::ZERO), "");
        assert_eq!(format_time_left(1, Duration::from_secs(12)), ", 12s left");
    }

    #[test]
    fn only_a_violation_takes_the_last_quarter_of_the_budget_from_the_search() {
        let violation = Failure::new("liveness", Some(1), String::new());
        let undecided = Failure::new("liveness", None, String::new());
        for (failure, seconds, expected) in [
            (Some(&violation), 75, true),
            (Some(&violation), 74, false),
            (Some(&undecided), 99, false),
            (None, 99, false),
        ] {
            let mut summary =
                Summary::from_failures(About::default(), 1, failure.map(|failure| (0, vec![failure.clone()])));
            summary.spent.real = Duration::from_secs(seconds);
            assert_eq!(needs_rest_of_budget(&summary, Duration::from_secs(100)), expected, "{failure:?} {seconds}");
        }
    }
}
