//! Prints the failures and the result of a search, as JSON or with `--verbose`. It leaves the short text to [`brief`].
//!
//! It prints failures while the search runs, in the order of the seeds. So the number of threads does not change the text.

use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, format_thousands, wrap};
use super::report::missing_note_hint;
use super::scope::{self, Sign};
use super::seeds::ReportOptions;
use super::{Environment, brief, json};
use crate::Summary;
use raftbox_check::needs::NEEDS;
use raftbox_event::printable;
use raftbox_event::units::seconds;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::DETERMINISM;
use raftbox_tools::hunt::causes::{Cause, Tested};
use raftbox_tools::hunt::ledger::Before;
use raftbox_tools::hunt::tally::{Counts, Tally};
use raftbox_tools::scope::{Gap, Scope, Topic};
use raftbox_tools::search::{About, Conclusion, Stop};
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;

/// Prints a search.
pub(super) struct SearchPrinter<'a> {
    pub(super) about: &'a About,
    pub(super) reports: &'a ReportOptions,
    /// The code that a cluster runs. A test and a merged search have none.
    pub(super) subject: Option<String>,
    /// The end of a hunt's title.
    pub(super) title_end: String,
    /// The lines below that title.
    pub(super) warnings: String,
    /// Whether the text has only the failures and the result.
    pub(super) is_quiet: bool,
    /// Whether the command prints the whole run of a single seed instead of its failures.
    pub(super) shows_run: bool,
    /// Whether that run is complete, so that the search only collects its outcome.
    pub(super) has_outcome: bool,
    pub(super) environment: &'a Environment,
}

/// Returns a number of seeds as text.
pub(super) fn format_seed_count(seeds: u64) -> String {
    if seeds == 1 { "1 seed".into() } else { format!("{} seeds", format_thousands(seeds)) }
}

/// Says why not all seeds ran, and how many did.
pub(super) fn reason(summary: &Summary) -> Option<String> {
    let (ran, wanted) = (format_thousands(summary.seeds), format_seed_count(summary.wanted));
    let why = match summary.stopped? {
        Stop::Interrupted => "interrupted",
        Stop::Budget => "the budget ended",
        Stop::FailFast => "stopped by --fail-fast",
        Stop::Error => "an error ended the hunt",
        Stop::Unread => "stopped",
        Stop::Incomplete => return Some(format!("the ledgers have only {ran} of {wanted}")),
    };
    Some(format!("{why} after {ran} of {wanted}"))
}

/// The result of a program in which no test ran, in the words of `go test`.
pub(super) const NO_TESTS: &str = "[no tests to run]";

/// Whether a search of tests has ended as planned, and has run no test.
pub(super) fn is_idle(summary: &Summary) -> bool {
    summary.failures.is_empty()
        && matches!(summary.stopped, None | Some(Stop::Budget))
        && summary.scope().total(Topic::Test) == Some(0)
}

/// Whether the command that ran `summary` has run no test at all. One package may lack tests, if another one of the command has some.
pub(super) fn command_lacks_tests(summary: &Summary, all: &[Summary]) -> bool {
    all.iter().filter(|other| other.about.invocation == summary.about.invocation).all(is_idle)
}

/// Whether any of the commands behind these searches has run no test at all.
pub(super) fn lack_tests(summaries: &[Summary]) -> bool {
    summaries.iter().any(|summary| command_lacks_tests(summary, summaries))
}

/// Prints the last lines of a command with test programs: the sum of all that they left out, and whether any test ran.
pub(super) fn conclude(summaries: &[Summary], out: &mut dyn Write) -> io::Result<()> {
    let tests = Vec::from_iter(summaries.iter().filter(|summary| summary.about.tested == Tested::Test));
    let (mut all, mut left_out) = (Scope::default(), Counts::new());
    for (summary, scope) in tests.iter().map(|summary| (summary, summary.scope())) {
        scope.of(Topic::LeftOut).for_each(|(name, item)| *left_out.entry(name.to_owned()).or_default() += item.count);
        if command_lacks_tests(summary, summaries) {
            all.merge(&scope);
        }
    }
    if tests.len() > 1 && !left_out.is_empty() {
        let each = Vec::from_iter(left_out.iter().map(|(name, count)| format!("{name} ({count})")));
        writeln!(out, "{DOUBT}·{DOUBT:#} left out in total: {}", each.join(", "))?;
    }
    if let Some(gap) = all.gaps().iter().find(|gap| gap.topic == Topic::Test) {
        writeln!(out, "{DOUBT}?{DOUBT:#} {gap}")?;
    }
    if tests.first().is_some_and(|first| first.about.tool == "go test") && code_of(summaries) == super::code::FAILURE {
        writeln!(out, "FAIL")?;
    }
    Ok(())
}

/// Returns the exit code of some searches.
pub(super) fn code_of(summaries: &[Summary]) -> u8 {
    let each = summaries.iter().filter(|summary| !is_idle(summary)).map(|summary| match summary.conclusion() {
        // `go test` and `cargo test` count it as a failed test.
        Conclusion::FailedBuild if summary.about.tested == Tested::Test => Conclusion::Failure,
        conclusion => conclusion,
    });
    scope::exit_code(
        each.chain(lack_tests(summaries).then_some(Conclusion::NoResult)).min().unwrap_or(Conclusion::Pass),
    )
}

/// Whether the report of a search needs a gap.
pub(super) fn is_relevant(gap: &Gap, summary: &Summary) -> bool {
    let has_passing_seed = summary.failures.is_empty() || (summary.failures.len() as u64) < summary.seeds;
    // A lack of tests counts only for the whole command, so `conclude` prints it.
    (has_passing_seed || gap.outlasts_failures()) && !is_idle(summary)
}

/// Returns a hint if the guests of a search have written no notes.
pub(super) fn missing_notes(summary: &Summary) -> Option<String> {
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
            environment,
        }
    }

    /// Whether the text is that of `hunt`. Other commands print as `go test` does.
    fn is_hunt(&self) -> bool {
        self.about.tool == "hunt"
    }

    /// Whether the text has a title and totals.
    fn has_frame(&self) -> bool {
        self.is_hunt() && !self.is_quiet && self.reports.is_text() && self.reports.verbose && self.about.build.is_none()
    }

    fn wrapped(&self, text: &str, indent: usize) -> String {
        wrap(&printable(text), indent, self.environment.width)
    }

    /// Prints the title of a search. A single run has its own.
    pub(super) fn title(&self, before: &Before, out: &mut dyn Write) -> io::Result<()> {
        if self.reports.is_brief() && !self.shows_run && self.about.build.is_none() {
            brief::print_title(&self.describe_search(), self.environment, out)?;
            return write!(out, "{}", self.warnings);
        }
        if !self.has_frame() {
            return Ok(());
        }
        let Self { about: About { scenario: (name, nodes), seeds, .. }, title_end: end, warnings, .. } = self;
        let subject = match (&self.subject, self.about.tested) {
            (Some(subject), Tested::Guests) => format!("; testing {}", printable(subject)),
            _ => String::new(),
        };
        let last = seeds.end.saturating_sub(1);
        writeln!(
            out,
            "{BOLD}{}{BOLD:#}: {nodes} nodes, seeds {} to {last}{end}{subject}",
            printable(name),
            seeds.start
        )?;
        if *before != Before::default() {
            let (held, again) = (before.held.len(), before.broke.len());
            writeln!(
                out,
                "{FAINT}ledger      {FAINT:#}{held} seeds passed before and are skipped; {again} failed and run first"
            )?;
        }
        write!(out, "\n{warnings}")?;
        out.flush()
    }

    fn describe_search(&self) -> String {
        let About { name, flags, seeds, .. } = self.about;
        let mut seeds = brief::search::describe_seeds(seeds);
        if let (shard, shards @ 2..) = self.about.shard {
            seeds += &format!(", shard {shard} of {shards}");
        }
        match &self.subject {
            Some(subject) => format!("{subject} with {name}, {seeds}"),
            None => format!("{name}{flags}, {seeds}"),
        }
    }

    /// Prints the speed and the ledger of a hunt.
    pub(super) fn totals(&self, summary: &Summary, ledger: Option<&Path>, out: &mut dyn Write) -> io::Result<()> {
        if !self.has_frame() {
            return Ok(());
        }
        let micros = u64::try_from(summary.wall.as_micros()).unwrap_or(u64::MAX).max(1);
        let rate = |count: u64| u64::try_from(u128::from(count) * 1_000_000 / u128::from(micros)).unwrap_or(u64::MAX);
        let speed = format!(
            "{} wall time, {} seeds per minute, {} events per second",
            seconds(micros),
            format_thousands(rate(summary.seeds * 60)),
            format_thousands(rate(summary.events))
        );
        writeln!(out, "{FAINT}speed       {FAINT:#}{}", wrap(&speed, 12, self.environment.width))?;
        if let Some(file) = ledger {
            writeln!(out, "{FAINT}ledger      {FAINT:#}{}", file.display())?;
        }
        Ok(())
    }

    /// Prints the failures of a seed.
    pub(super) fn seed(&self, seed: u64, failures: &[Failure], out: &mut dyn Write) -> io::Result<()> {
        if !self.reports.is_text() {
            let (failures, names) = (json::Failure::all(failures, self.about.tested), json::Names::of(self.about));
            json::Line::Failed { seed, failures, command: self.about.command(seed), names }.print(out)?;
        } else if !self.shows_run && self.reports.verbose {
            self.failures(&format!("seed {seed}"), seed, failures, out)?;
        }
        out.flush()
    }

    /// Prints the distinct failures, each after the prefix `whose`, and then the command that repeats their seed.
    fn failures(&self, whose: &str, seed: u64, failures: &[Failure], out: &mut dyn Write) -> io::Result<()> {
        let mut seen = BTreeSet::new();
        for failure in failures.iter().filter(|one| one.exit.is_none() || seen.insert(&one.cause)) {
            let (mark, style) = if failure.event.is_some() { ('✗', BAD) } else { ('?', DOUBT) };
            let text = self.wrapped(&format!("{whose}: {}", self.about.tested.describe(failure)), 2);
            writeln!(out, "{style}{mark}{style:#} {text}")?;
        }
        self.about.command(seed).map_or(Ok(()), |command| writeln!(out, "  {FAINT}{command}{FAINT:#}"))
    }

    /// Prints the result of a search. `remark`, such as `[no test files]`, is part of that line unless the search stopped early.
    pub(super) fn summary(&self, summary: &Summary, remark: &str, out: &mut dyn Write) -> io::Result<()> {
        if !self.reports.is_text() {
            return writeln!(out, "{}", json::search(summary, &[]));
        }
        if self.reports.is_brief() && self.about.build.is_none() {
            brief::search::print_causes(self, &summary.by_cause(), out)?;
            return brief::search::print_ending(self, summary, remark, out);
        }
        self.verdict(summary, remark, out)?;
        self.statistics(summary, out)
    }

    /// Prints the part of a summary that comes before the accounts, as text.
    pub(super) fn verdict(&self, summary: &Summary, remark: &str, out: &mut dyn Write) -> io::Result<()> {
        if let Some(messages) = &self.about.build {
            return writeln!(out, "{messages}\nFAIL\t{} [build failed]", self.about.name);
        }
        for seed in &summary.mended {
            writeln!(out, "{GOOD}✓{GOOD:#} seed {seed} failed before, and passes now")?;
        }
        writeln!(out, "{}", self.verdict_line(summary, remark))?;
        let scope = summary.scope();
        self.remarks(summary, &scope, out)?;
        self.causes(summary, out)?;
        if let Some(coverage) = summary.tally.coverage.summary() {
            writeln!(out, "  {FAINT}{coverage}{FAINT:#}")?;
        }
        for (label, text) in scope.overview().iter().filter(|_| !self.is_hunt()) {
            writeln!(out, "  {FAINT}{}{FAINT:#}", self.wrapped(&format!("{label}: {text}"), 2))?;
        }
        let reached = summary.tally.reached.iter().filter(|(_, count)| **count > 0 && !self.is_hunt());
        let reached = Vec::from_iter(reached.map(|(name, count)| format!("{name} {}", format_thousands(*count))));
        if !reached.is_empty() {
            writeln!(out, "  {FAINT}{}{FAINT:#}", self.wrapped(&format!("reached: {}", reached.join(", ")), 2))?;
        }
        out.flush()
    }

    /// Returns the line with the result, which scripts look for.
    pub(super) fn verdict_line(&self, summary: &Summary, remark: &str) -> String {
        let (failed, ran, name) = (summary.failures.len(), format_seed_count(summary.seeds), &self.about.name);
        let rest = reason(summary).map_or_else(|| remark.to_owned(), |reason| format!("; {reason}"));
        let rest = match summary.skipped_seeds() {
            // A verbose hunt prints the number of skipped seeds in its title.
            skipped @ 1.. if !self.is_hunt() || !self.reports.verbose => {
                format!("{rest}; {} passed before", format_seed_count(skipped))
            }
            _ => rest,
        };
        let (conclusion, scope) = (summary.conclusion(), summary.scope());
        let Sign { mark, style, word } = Sign::of(conclusion);
        let result = match failed {
            0 if is_idle(summary) => if remark.is_empty() { NO_TESTS } else { remark }.to_owned(),
            0 if conclusion == Conclusion::NoResult && !scope.earns_pass() => format!("{ran}, no result{rest}"),
            1.. if conclusion == Conclusion::NoResult => format!("no result in {failed} of {ran}{rest}"),
            0 if scope.total(Topic::Known) > Some(0) => format!("{ran}, only known failures{rest}"),
            0 if self.is_hunt() => format!("{ran}, no violations{rest}"),
            0 => format!("{ran}{rest}"),
            _ => format!("{failed} of {ran} failed{rest}"),
        };
        match self.is_hunt() {
            true => format!("{style}{mark} {}{style:#}", self.wrapped(&result, 2)),
            false => format!("{style}{word}\t{name}\t{result}{style:#}"),
        }
    }

    /// Prints the part of a summary that comes after the accounts.
    pub(super) fn statistics(&self, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
        if self.has_frame() { self.counts(&summary.tally, &summary.scope(), out) } else { Ok(()) }
    }

    /// Prints the end of a single run whose failures the user has seen: its status, and what only the search knows.
    pub(super) fn single(&self, summary: &Summary, seed: u64, status: &str, out: &mut dyn Write) -> io::Result<()> {
        if summary.is_well()
            && (self.reports.is_brief() || seed.is_multiple_of(10))
            && let Some(note) = brief::search::only_seed_note(seed)
        {
            writeln!(out, "note: {note}")?;
        }
        if self.reports.verbose {
            writeln!(out, "{status}")?;
        }

        // The report of a cluster's run has its scope already.
        if self.about.tested == Tested::Test {
            self.remarks(summary, &summary.scope(), out)?;
        }
        for failure in summary.failures.values().flatten().filter(|failure| failure.property == DETERMINISM) {
            writeln!(out, "{}: {}", failure.property, failure.what)?;
        }
        if self.reports.verbose || self.about.tested == Tested::Test {
            summary.first().map_or(Ok(()), |seed| self.failures("", seed, &[], out))?;
        }
        if self.reports.is_brief() {
            writeln!(out, "{status}")?;
        }
        Ok(())
    }

    /// Prints the exceptions and the gaps of the scope.
    fn remarks(&self, summary: &Summary, scope: &Scope, out: &mut dyn Write) -> io::Result<()> {
        scope::print_limits(scope, &|gap| is_relevant(gap, summary), self.environment, out)?;
        missing_notes(summary).map_or(Ok(()), |text| writeln!(out, "{DOUBT}·{DOUBT:#} {}", self.wrapped(&text, 2)))
    }

    /// Prints the number of seeds with each cause, and its shortest run. Prints nothing if all causes have one seed, because the text
    /// has these already.
    fn causes(&self, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
        let causes = summary.by_cause();
        match causes.as_slice() {
            causes if causes.iter().all(|cause| cause.seeds == 1) => return Ok(()),
            [one] if Some(one.seed) == summary.first() => {
                return writeln!(out, "  They fail in the same way, and seed {} has the shortest run.", one.seed);
            }
            [_] => writeln!(out, "\nThey fail in the same way. This is the shortest run:")?,
            causes => writeln!(out, "\nThey fail in {} ways. These are their shortest runs:", causes.len())?,
        }
        for Cause { seed, first, seeds, later } in causes {
            self.failures(&format_seed_count(*seeds), *seed, std::slice::from_ref(first), out)?;
            if !later.is_empty() {
                let later =
                    later.iter().map(|(property, seeds)| format!("{property} in {}", format_seed_count(*seeds)));
                let text = format!("failed later: {}", later.collect::<Vec<_>>().join(", "));
                writeln!(out, "  {}", self.wrapped(&text, 2))?;
            }
        }
        Ok(())
    }

    /// Prints how often each fault and state occurred.
    fn counts(&self, tally: &Tally, scope: &Scope, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out)?;
        for (label, text) in scope.overview() {
            writeln!(out, "{FAINT}{label:<12}{FAINT:#}{}", self.wrapped(&text, 12))?;
        }
        let list = |counts: &Counts| {
            let each = counts.iter().map(|(name, count)| format!("{name} {}", format_thousands(*count)));
            wrap(&each.collect::<Vec<_>>().join(", "), 12, self.environment.width)
        };
        let Tally { drawn, befell, reached, properties, .. } = tally;
        let mut never = Vec::new();
        // Ledgers before format 4 know only the drawn faults.
        let drawn = scope.total(Topic::Fault).is_none().then_some(("faults", drawn));
        for (name, counts) in drawn.into_iter().chain([("occurred", befell), ("reached", reached)]) {
            let (none, some): (Counts, Counts) = counts.clone().into_iter().partition(|(_, count)| *count == 0);
            never.extend(none.into_keys());
            if !some.is_empty() {
                writeln!(out, "{FAINT}{name:<12}{FAINT:#}{}", list(&some))?;
            }
        }
        if !never.is_empty() {
            let never = wrap(&never.join(", "), 12, self.environment.width);
            writeln!(out, "{FAINT}never       {FAINT:#}{never}")?;
        }
        for ((kind, name), [reported, held]) in properties {
            let (reported, held) = (format_thousands(*reported), format_thousands(*held));
            writeln!(out, "{FAINT}{kind:<12}{FAINT:#}{}: true {held} of {reported} times", printable(name))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::count;
    use raftbox_toolchain::census::Census;

    #[test]
    fn only_tests_of_the_same_command_make_up_for_a_program_without_any() {
        let search = |invocation: &str, ran| {
            let (invocation, scope) = (Some(invocation.into()), count::scope(&Census::of(ran)));
            Summary::of(About { tested: Tested::Test, invocation, scope, ..About::default() }, 1, [])
        };
        assert_eq!(["a", "b"].map(|other| code_of(&[search("a", 1), search(other, 0)])), [0, 3]);
    }
}
