//! Prints the failures and the result of a search, which runs many seeds of the same code.
//!
//! Each command that searches has a [`SearchPrinter`]. It prints JSON and the text of `--verbose` itself, and leaves
//! the short text to [`brief`]. The verbose text of `hunt` has these parts:
//!
//! ```text
//! chaos: 5 nodes, seeds 0 to 99, on 8 threads     print_title
//! ✗ seed 7: commit-rule …                         print_failed_seed
//! ✗ 12 of 100 seeds failed                        print_verdict
//! reached     …                                   print_statistics
//! speed       …                                   print_speed_and_ledger
//! ```
//!
//! The other commands print as `go test` does, with only the second and the third part. Failures are printed while
//! the search runs, in the order of the seeds. So the number of threads does not change the text.
//!
//! Failures have the same *cause* if they differ only in details such as times and nodes. The *scope* counts the
//! requested faults and checks, and a *gap* is one that did not happen. A *ledger* is a file with the result of each
//! seed, from which a later search continues.

use super::conclusion::{NO_TESTS, describe_early_stop, ran_no_test};
use super::cost::SeedLength;
use super::paint::{
    BAD, BOLD, DOUBT, FAINT, GOOD, format_seed_count, format_thousands, per_second, print_marked, wrap,
};
use super::report::missing_note_hint;
use super::scope::{self, Sign};
use super::seeds::ReportOptions;
use super::{Environment, brief, json};
use crate::Summary;
use crate::tool::Tool;
use raftbox_check::needs::NEEDS;
use raftbox_event::printable;
use raftbox_event::units::seconds;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::DETERMINISM;
use raftbox_tools::hunt::causes::{Cause, Tested};
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::hunt::tally::Counts;
use raftbox_tools::scope::{Gap, Scope, Topic};
use raftbox_tools::search::{About, Conclusion};
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;

/// The columns of a label such as `speed`.
const LABEL_WIDTH: usize = 12;
/// The columns of a mark such as `✗`, with its space.
const MARK_WIDTH: usize = 2;

/// The style of the text.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TextStyle {
    /// The verdict reads `✓ 100 seeds, no violations`.
    Hunt,
    /// The verdict reads `ok  ./queue  100 seeds`.
    GoTest,
}

/// Prints one search.
pub(super) struct SearchPrinter<'a> {
    /// The description of the search: its name, its seeds, and the command that repeats one.
    pub(super) about: &'a About,
    pub(super) reports: &'a ReportOptions,
    /// The code that a cluster runs. A test and a merged search have none.
    pub(super) subject: Option<String>,
    /// The end of a hunt's title, with the shard and the threads.
    pub(super) title_end: String,
    /// The lines below the title.
    pub(super) warnings: String,
    /// Whether the text has only the failures and the result.
    pub(super) is_quiet: bool,
    /// Whether the command prints the whole run of a single seed instead of its failures.
    pub(super) shows_run: bool,
    /// Whether that run is complete, so that the search only collects its outcome.
    pub(super) has_outcome: bool,
    /// Whether the command prints a table of measurements.
    pub(super) has_table: bool,
    /// The length of a seed of servers.
    pub(super) seed_length: Option<SeedLength>,
    pub(super) environment: &'a Environment,
}

/// Whether the report of a search prints a gap. Most gaps only limit a pass, so they are left out if all seeds fail.
pub(super) fn is_relevant_gap(gap: &Gap, summary: &Summary) -> bool {
    let has_passing_seed = summary.failures.is_empty() || (summary.failures.len() as u64) < summary.seeds;
    // A lack of tests counts only for the whole command, so `conclusion::print_test_totals` prints it.
    (has_passing_seed || gap.outlasts_failures()) && !ran_no_test(summary)
}

/// Returns a hint if the Raft nodes of a search have written no notes, the reports of their state that checks need.
pub(super) fn hint_if_no_notes(summary: &Summary) -> Option<String> {
    let lacks_notes = summary.about.tested == Tested::Guests && summary.tally.notes == 0 && summary.seeds > 0;
    if lacks_notes { missing_note_hint(&NEEDS, None) } else { None }
}

impl<'a> SearchPrinter<'a> {
    pub(super) fn new(about: &'a About, reports: &'a ReportOptions, environment: &'a Environment) -> Self {
        Self {
            about,
            reports,
            subject: None,
            title_end: String::new(),
            warnings: String::new(),
            is_quiet: false,
            shows_run: false,
            has_outcome: false,
            has_table: false,
            seed_length: None,
            environment,
        }
    }

    fn text_style(&self) -> TextStyle {
        match Tool::of(self.about) {
            Some(Tool::Hunt) => TextStyle::Hunt,
            _ => TextStyle::GoTest,
        }
    }

    fn has_failed_build(&self) -> bool {
        self.about.build.is_some()
    }

    /// Whether the text has the long title, the statistics and the speed.
    fn is_verbose_hunt(&self) -> bool {
        let is_verbose = self.reports.is_text() && self.reports.verbose && !self.is_quiet;
        is_verbose && self.text_style() == TextStyle::Hunt && !self.has_failed_build()
    }

    /// Prints the title of a search. A single run has its own.
    pub(super) fn print_title(&self, earlier_results: &Before, out: &mut dyn Write) -> io::Result<()> {
        // The values of a comparison share one title.
        let has_own_title = !self.shows_run && self.about.compared.is_none();
        if self.reports.is_brief() && has_own_title && !self.has_failed_build() {
            brief::print_title(&self.describe_search(), self.environment, out)?;
            write!(out, "{}", self.warnings)?;
        } else if self.is_verbose_hunt() {
            self.print_long_title(earlier_results, out)?;
        }
        Ok(())
    }

    fn describe_search(&self) -> String {
        let About { name, flags, seeds, shard: (shard, shard_count), .. } = self.about;
        let mut seeds = brief::search::describe_seeds(seeds);
        if *shard_count > 1 {
            seeds += &format!(", shard {shard} of {shard_count}");
        }
        match &self.subject {
            Some(subject) => format!("{subject} with {name}, {seeds}"),
            None => format!("{name}{flags}, {seeds}"),
        }
    }

    fn print_long_title(&self, earlier_results: &Before, out: &mut dyn Write) -> io::Result<()> {
        let About { scenario: (name, node_count), seeds, tested, .. } = self.about;
        let name = printable(name);
        let seeds = format!("seeds {} to {}", seeds.start, seeds.end.saturating_sub(1));
        let subject = match (&self.subject, tested) {
            (Some(subject), Tested::Guests) => format!("; testing {}", printable(subject)),
            _ => String::new(),
        };
        writeln!(out, "{BOLD}{name}{BOLD:#}: {node_count} nodes, {seeds}{}{subject}", self.title_end)?;

        if *earlier_results != Before::default() {
            let passed = earlier_results.held.len();
            let failed = earlier_results.broke.len();
            let text = format!("{passed} seeds passed before and are skipped; {failed} failed and run first");
            writeln!(out, "{FAINT}ledger      {FAINT:#}{text}")?;
        }

        write!(out, "\n{}", self.warnings)?;
        out.flush()
    }

    /// Prints the failures of a seed while the search runs. The short text waits for the end of the search instead.
    pub(super) fn print_failed_seed(&self, seed: u64, failures: &[Failure], out: &mut dyn Write) -> io::Result<()> {
        if !self.reports.is_text() {
            let failures = json::FailureJson::all(failures, self.about.tested);
            let names = json::Names::of(self.about);
            json::Line::Failed { seed, failures, command: self.about.reproduction_command(seed), names }.print(out)?;
        } else if !self.shows_run && self.reports.verbose {
            let mut printed_causes = BTreeSet::new();
            for failure in failures {
                // Programs can exit several times in one run for the same cause.
                let is_repetition = failure.exit.is_some() && !printed_causes.insert(&failure.cause);
                if !is_repetition {
                    self.print_failure(&format!("seed {seed}"), failure, out)?;
                }
            }
            self.print_repeat_command(seed, out)?;
        }
        out.flush()
    }

    fn print_failure(&self, prefix: &str, failure: &Failure, out: &mut dyn Write) -> io::Result<()> {
        // A failure without an event is a property that could not be judged.
        let (mark, style) = if failure.event.is_some() { ('✗', BAD) } else { ('?', DOUBT) };
        let sentence = format!("{prefix}: {}", self.about.tested.describe(failure));
        print_marked(mark, style, &sentence, self.environment.width, out)
    }

    fn print_repeat_command(&self, seed: u64, out: &mut dyn Write) -> io::Result<()> {
        if let Some(command) = self.about.reproduction_command(seed) {
            writeln!(out, "  {FAINT}{command}{FAINT:#}")?;
        }
        Ok(())
    }

    /// Prints the result of a search in any format, without explaining its failures.
    pub(super) fn print_summary(&self, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
        self.print_summary_with_remark(summary, "", out)
    }

    /// Does the same, with a remark such as `[no test files]` in the verdict, unless the search stopped early.
    pub(super) fn print_summary_with_remark(
        &self,
        summary: &Summary,
        remark: &str,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        if !self.reports.is_text() {
            writeln!(out, "{}", json::search(summary, &[]))
        } else if self.reports.is_brief() && !self.has_failed_build() {
            brief::search::print_causes(self, &summary.causes_by_frequency(), out)?;
            brief::search::print_ending(self, summary, remark, out)
        } else {
            self.print_verdict(summary, remark, out)?;
            self.print_statistics(summary, out)
        }
    }

    /// Prints the verdict with its limits and causes, as text. The caller can explain the failures below it.
    pub(super) fn print_verdict(&self, summary: &Summary, remark: &str, out: &mut dyn Write) -> io::Result<()> {
        if let Some(compiler_messages) = &self.about.build {
            return writeln!(out, "{compiler_messages}\nFAIL\t{} [build failed]", self.about.name);
        }

        for seed in &summary.mended {
            writeln!(out, "{GOOD}✓{GOOD:#} seed {seed} failed before, and passes now")?;
        }
        writeln!(out, "{}", self.verdict_line(summary, remark))?;

        let scope = summary.scope();
        self.print_limits(summary, &scope, out)?;
        self.print_causes(summary, out)?;
        brief::print_acceptance(summary.failures.values().flatten(), self.environment, out)?;
        if let Some(coverage) = summary.tally.coverage.summary() {
            writeln!(out, "  {FAINT}{coverage}{FAINT:#}")?;
        }

        // A hunt has these counts in its statistics.
        if self.text_style() == TextStyle::GoTest {
            let mut lines = Vec::from_iter(scope.overview().iter().map(|(label, text)| format!("{label}: {text}")));
            if let Some(reached) = format_nonzero_counts(&summary.tally.reached) {
                lines.push(format!("reached: {reached}"));
            }
            for line in lines {
                writeln!(out, "  {FAINT}{}{FAINT:#}", self.wrap_behind_mark(&line))?;
            }
        }
        out.flush()
    }

    /// Returns the line with the result, which scripts look for.
    pub(super) fn verdict_line(&self, summary: &Summary, remark: &str) -> String {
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
    fn describe_result(&self, summary: &Summary) -> String {
        let seeds = format_seed_count(summary.seeds);
        let has_no_result = summary.conclusion() == Conclusion::NoResult;
        let scope = summary.scope();
        match summary.failures.len() {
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

    /// Prints the end of a single run whose failures the user has seen: its status, and what only the search knows.
    pub(super) fn print_end_of_single_run(
        &self,
        summary: &Summary,
        seed: u64,
        status_line: &str,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let is_test = self.about.tested == Tested::Test;

        // A user who writes `--seeds 1000` may want a thousand seeds. The verbose text says so only for round numbers.
        if summary.is_well()
            && (self.reports.is_brief() || seed.is_multiple_of(10))
            && let Some(note) = brief::search::only_seed_note(seed)
        {
            writeln!(out, "note: {note}")?;
        }

        // The verbose text has the status before the details, and the short text after them.
        if self.reports.verbose {
            writeln!(out, "{status_line}")?;
        }

        // The report of a cluster's run has its limits already.
        if is_test {
            self.print_limits(summary, &summary.scope(), out)?;
        }

        // Only the search runs a seed twice, so the printed run cannot have shown these failures.
        for failure in summary.failures.values().flatten().filter(|failure| failure.property == DETERMINISM) {
            writeln!(out, "{}: {}", failure.property, failure.what)?;
        }

        if (self.reports.verbose || is_test)
            && let Some(failed_seed) = summary.first()
        {
            self.print_repeat_command(failed_seed, out)?;
        }
        if self.reports.is_brief() {
            writeln!(out, "{status_line}")?;
        }
        Ok(())
    }

    /// Prints the parts that the search has excused or has not tested.
    fn print_limits(&self, summary: &Summary, scope: &Scope, out: &mut dyn Write) -> io::Result<()> {
        scope::print_limits(scope, &|gap| is_relevant_gap(gap, summary), self.environment, out)?;
        if let Some(hint) = hint_if_no_notes(summary) {
            print_marked('·', DOUBT, &hint, self.environment.width, out)?;
        }
        Ok(())
    }

    /// Prints the number of seeds with each cause, and its shortest run.
    fn print_causes(&self, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
        // If each cause has one seed, the list would repeat the failed seeds above it.
        let causes = summary.causes_by_frequency();
        if causes.iter().all(|cause| cause.seeds == 1) {
            return Ok(());
        }

        match causes.as_slice() {
            [cause] if Some(cause.seed) == summary.first() => {
                return writeln!(out, "  They fail in the same way, and seed {} has the shortest run.", cause.seed);
            }
            [_] => writeln!(out, "\nThey fail in the same way. This is the shortest run:")?,
            causes => writeln!(out, "\nThey fail in {} ways. These are their shortest runs:", causes.len())?,
        }

        for Cause { seed: shortest_seed, first: first_failure, seeds: seed_count, later } in causes {
            self.print_failure(&format_seed_count(*seed_count), first_failure, out)?;
            self.print_repeat_command(*shortest_seed, out)?;
            if !later.is_empty() {
                let items =
                    later.iter().map(|(property, count)| format!("{property} in {}", format_seed_count(*count)));
                let text = format!("failed later: {}", Vec::from_iter(items).join(", "));
                writeln!(out, "  {}", self.wrap_behind_mark(&text))?;
            }
        }
        Ok(())
    }

    /// Prints how often each fault and state occurred in a verbose hunt.
    pub(super) fn print_statistics(&self, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
        if !self.is_verbose_hunt() {
            return Ok(());
        }
        let tally = &summary.tally;
        let scope = summary.scope();

        writeln!(out)?;
        for (label, text) in scope.overview() {
            self.print_labelled(label, &printable(&text), out)?;
        }

        // The overview has the faults, unless the search comes from a ledger before format 4, with only the drawn ones.
        let mut rows = vec![("occurred", &tally.befell), ("reached", &tally.reached)];
        if scope.total(Topic::Fault).is_none() {
            rows.insert(0, ("faults", &tally.drawn));
        }

        // All counts of zero share one last row.
        let mut never = Vec::new();
        for (label, counts) in rows {
            never.extend(counts.iter().filter(|(_, count)| **count == 0).map(|(name, _)| name.as_str()));
            if let Some(text) = format_nonzero_counts(counts) {
                self.print_labelled(label, &text, out)?;
            }
        }
        if !never.is_empty() {
            self.print_labelled("never", &never.join(", "), out)?;
        }

        for ((kind, name), [reported, held]) in &tally.properties {
            let reported = format_thousands(*reported);
            let held = format_thousands(*held);
            writeln!(out, "{FAINT}{kind:<LABEL_WIDTH$}{FAINT:#}{}: true {held} of {reported} times", printable(name))?;
        }
        Ok(())
    }

    /// Prints the speed of a verbose hunt, and the path of its ledger.
    pub(super) fn print_speed_and_ledger(
        &self,
        summary: &Summary,
        ledger: Option<&Path>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        if !self.is_verbose_hunt() {
            return Ok(());
        }

        let wall_us = u64::try_from(summary.wall.as_micros()).unwrap_or(u64::MAX).max(1);
        let speed = format!(
            "{} wall time, {} seeds per minute, {} events per second",
            seconds(wall_us),
            format_thousands(per_second(summary.seeds * 60, wall_us)),
            format_thousands(per_second(summary.events, wall_us))
        );
        self.print_labelled("speed", &speed, out)?;

        if let Some(file) = ledger {
            writeln!(out, "{FAINT}ledger      {FAINT:#}{}", file.display())?;
        }
        Ok(())
    }

    fn print_labelled(&self, label: &str, text: &str, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{FAINT}{label:<LABEL_WIDTH$}{FAINT:#}{}", wrap(text, LABEL_WIDTH, self.environment.width))
    }

    fn wrap_behind_mark(&self, text: &str) -> String {
        wrap(&printable(text), MARK_WIDTH, self.environment.width)
    }
}

/// Returns a list such as `crash 1,200, pause 7`, or `None` if all counts are zero.
fn format_nonzero_counts(counts: &Counts) -> Option<String> {
    let nonzero = counts.iter().filter(|(_, count)| **count > 0);
    let items = Vec::from_iter(nonzero.map(|(name, count)| format!("{name} {}", format_thousands(*count))));
    if items.is_empty() { None } else { Some(items.join(", ")) }
}
