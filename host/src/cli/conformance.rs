//! `conformance`: runs a node in all situations that raftbox knows, and prints a table.
//!
//! The node is a *guest*, a Raft node written for raftbox. A [`Case`] is one scenario with one seed, and belongs to one
//! of the [`GROUPS`]. A case is *not applicable* if the guest lacks something that it needs. The guest's *declaration*
//! lists its features, and its *arena* is the memory of each node.
//!
//! Worker threads run the cases, and this thread collects their verdicts in [`Results`].

use super::deferred::DeferredErrors;
use super::last_failure::LastFailure;
use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, print_marked, wrap};
use super::plan::run_command;
use super::scope::exit_code;
use super::seeds::Jobs;
use super::{
    EXIT_CODES, Environment, Error, Format, RunOptions, VERBOSE, brief, code, interrupts, output_if, parse_quantity,
    parse_range, project, wrong,
};
use crate::cluster::guests::{Guests, declaration};
use crate::cluster::scripts::is_script;
use crate::environment::ENDS_SEEDS;
use clap::ValueHint;
use indicatif::{ProgressBar, ProgressStyle};
use raftbox_event::units::Size;
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::mistake::nearest;
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::{Compiled, Wasmtime};
use raftbox_sim::world::turn::Turn;
use raftbox_tools::conformance::{Case, GROUPS, Verdict, cases};
use raftbox_tools::hunt::Hunt;
use raftbox_tools::scope::Scope;
use raftbox_tools::search::Conclusion;
use serde_json::json;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

const EXAMPLES: &str = "\
Examples:
  raftbox conformance my-node.wasm
      run everything
  raftbox conformance my-raft
      build the crate in this folder first
  raftbox conformance my-node.wasm --only reports
      run one group: reports, situations, course or random
  raftbox conformance my-node.wasm --only figure-8
      run one scenario
  raftbox conformance my-node.wasm --seeds 0..100
      run more seeds with random faults";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Your own Raft node: a script (.js), a WebAssembly module, or the folder of its crate, which raftbox builds [default: the built-in node]
    #[arg(value_name = "GUEST", value_hint = ValueHint::FilePath)]
    guest: Option<PathBuf>,
    /// The same as GUEST, as other commands have it
    #[arg(long = "guest", value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "guest", hide = true)]
    flag: Option<PathBuf>,
    /// Run only this group or scenario; can be repeated
    #[arg(long, value_name = "NAME")]
    only: Vec<String>,
    /// Seeds of the scenarios with random faults
    #[arg(long, alias = "seed", default_value = "0..5", value_name = "A..B", value_parser = parse_range)]
    seeds: Range<u64>,
    /// Memory of each node, 1MiB to 256MiB [default: from the scenario, or 4MiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_quantity::<Size>, help_heading = "Run options")]
    arena: Option<Size>,
    #[command(flatten)]
    jobs: Jobs,
    #[command(flatten)]
    format: Format,
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    verbose: bool,
}

impl Args {
    fn guest(&self) -> Option<&PathBuf> {
        self.guest.as_ref().or(self.flag.as_ref())
    }

    /// Returns the cases that `--only` selects, fitted to the guest and to `--arena`.
    fn selected_cases(&self) -> Result<Vec<Case>, Error> {
        let mut cases = cases(&self.seeds).map_err(|mistake| wrong(mistake.to_string()))?;

        let selects = |name: &str, case: &Case| case.group == name || case.name == name;
        for name in &self.only {
            if !cases.iter().any(|case| selects(name, case)) {
                return Err(unknown_name_error(name, &cases));
            }
        }
        if !self.only.is_empty() {
            cases.retain(|case| self.only.iter().any(|name| selects(name, case)));
        }

        let declaration = self.guest().map(|guest| declaration(guest)).transpose()?;
        for case in &mut cases {
            if let Some(declaration) = &declaration {
                case.scenario.fit_guest(declaration);
            }
            if self.guest().is_some_and(|guest| is_script(guest)) {
                case.scenario.fit_script();
            }
            if let Some(arena) = self.arena {
                case.scenario.arena = arena;
            }
            // The message begins with the key `arena`, which the dashes turn into the flag.
            case.scenario.check().map_err(|(_, message)| wrong(format!("--{message}")))?;
        }
        Ok(cases)
    }

    /// Returns the command that runs a case again.
    fn repeat_command(&self, case: &Case) -> String {
        let options = RunOptions { guest: self.guest().cloned(), arena: self.arena, ..RunOptions::default() };
        run_command(&case.name, case.seed, &options.changes())
    }
}

fn unknown_name_error(name: &str, cases: &[Case]) -> Error {
    let groups = GROUPS.map(|(group, _)| group);
    let known_names = groups.into_iter().chain(cases.iter().map(|case| case.name.as_str()));
    let hint = match nearest(name, known_names) {
        Some(known) => format!("did you mean {known}?"),
        None => format!("groups: {}", groups.join(", ")),
    };
    wrong(format!("--only: there is no group or scenario {name:?}; {hint}"))
}

/// The engines of one thread, by the size of their arena.
type Engines = BTreeMap<u64, Rc<Wasmtime<Turn>>>;

/// Runs the command, and returns its exit code.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let cases = args.selected_cases()?;
    let guests = Guests::read(&Scenario::default(), args.guest().map(PathBuf::as_path), environment)?;

    // The guest is compiled once for each size of the arena.
    let mut compiled: BTreeMap<u64, Compiled> = BTreeMap::new();
    for Size(arena) in cases.iter().map(|case| case.scenario.arena) {
        if let Entry::Vacant(entry) = compiled.entry(arena) {
            entry.insert(guests.compiled(arena, environment)?);
        }
    }
    let guest_hash = guests.sha256().concat();
    let declaration = raftbox_gate::declaration(guests.modules()[0]);

    let title = format!("{} in {} runs", guests.describe(), cases.len());
    brief::print_title(&title, environment, &mut output_if(args.format.is_text(), out))?;

    // A `Hunt` spreads seeds over threads. Here each of its seeds is the index of a case.
    let stop = AtomicBool::new(false);
    let hunt = Hunt { seeds: 0..cases.len() as u64, shard: 0, shards: 1, jobs: args.jobs.threads(), stop: &stop };
    let create_engines = || -> Result<Engines, Abort> {
        compiled.iter().map(|(arena, compiled)| Ok((*arena, Rc::new(Wasmtime::new(compiled)?)))).collect()
    };
    let run_case = |engines: &mut Engines, index: u64| {
        let index = usize::try_from(index).expect("it is the number of a case");
        let case = &cases[index];
        let verdict = case.judge(&engines[&case.scenario.arena.0], &guest_hash, Some(&declaration), &ENDS_SEEDS)?;
        Ok(verdict.map(|verdict| JudgedCase { index, verdict }))
    };
    let mut results =
        Results { args, environment, cases: &cases, verdicts: vec![None; cases.len()], printed_groups: 0 };
    interrupts::start_handling();
    let hunt_result = hunt.collect(create_engines, run_case, |receiver| results.receive_all(&receiver, &stop, out));

    // The user gets the finished cases even if another one could not run.
    results.print_remainder(out)?;
    if let Some(failure) = results.first_failure() {
        failure.remember(environment, &mut output_if(args.format.is_text() && !args.verbose, out))?;
    }
    out.flush()?;
    project::warn_of_untested_guest(Some(&guests), err)?;
    if args.seeds.end - args.seeds.start == 1
        && let Some(note) = brief::search::only_seed_note(args.seeds.start)
    {
        writeln!(err, "note: {note}")?;
    }
    hunt_result?;
    Ok(results.exit_code())
}

struct JudgedCase {
    index: usize,
    verdict: Verdict,
}

/// The message of a worker thread. It has `None` if a signal has ended the case.
type CaseResult = Result<Option<JudgedCase>, Abort>;

/// A row of the table.
#[derive(Default)]
struct VerdictCounts {
    passed: usize,
    violated: usize,
    not_applicable: usize,
}

impl VerdictCounts {
    fn of<'a>(verdicts: impl Iterator<Item = &'a Verdict>) -> Self {
        let mut counts = Self::default();
        for verdict in verdicts {
            match verdict {
                Verdict::Passed => counts.passed += 1,
                Verdict::Violated(_) => counts.violated += 1,
                Verdict::NotApplicable(_) => counts.not_applicable += 1,
            }
        }
        counts
    }

    fn runs(&self) -> usize {
        self.passed + self.violated + self.not_applicable
    }

    fn has_tested_nothing(&self) -> bool {
        self.passed == 0 && self.violated == 0
    }
}

/// The seeds of one scenario whose first failure has the same property. The first of them is the example.
struct Violation<'a> {
    case: &'a Case,
    failure: &'a Failure,
    seed_count: u64,
}

/// The results so far.
///
/// The groups are printed in their order, each when it is complete. So the number of threads does not change the text.
struct Results<'a> {
    args: &'a Args,
    environment: &'a Environment,
    cases: &'a [Case],
    /// The verdict of each case, once it has ended.
    verdicts: Vec<Option<Verdict>>,
    printed_groups: usize,
}

impl Results<'_> {
    /// Takes all results, until the last case has ended. Returns the first error.
    fn receive_all(
        &mut self,
        receiver: &Receiver<CaseResult>,
        stop: &AtomicBool,
        out: &mut DeferredErrors<'_>,
    ) -> Result<(), Abort> {
        const SIGNAL_POLL_INTERVAL: Duration = Duration::from_millis(100);

        let bar = self.progress_bar();
        let mut result = Ok(());
        let mut failed = 0;
        loop {
            if interrupts::received().is_some() || out.has_failed() {
                stop.store(true, Ordering::Relaxed);
            }

            match receiver.recv_timeout(SIGNAL_POLL_INTERVAL) {
                Ok(Ok(Some(JudgedCase { index, verdict }))) => {
                    failed += u64::from(matches!(verdict, Verdict::Violated(_)));
                    self.verdicts[index] = Some(verdict);
                    bar.inc(1);
                    bar.set_message(format!("{failed} failed"));
                    // `DeferredErrors` stores a failed write, and reports it at the end.
                    bar.suspend(|| drop(self.print_complete_groups(out)));
                }
                Ok(Err(abort)) => {
                    stop.store(true, Ordering::Relaxed);
                    result = result.and(Err(abort));
                }
                Ok(Ok(None)) | Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        bar.finish_and_clear();
        result
    }

    fn progress_bar(&self) -> ProgressBar {
        if !self.environment.progress {
            return ProgressBar::hidden();
        }
        let style = ProgressStyle::with_template("{pos} of {len} runs, {msg} {wide_bar}");
        let bar = ProgressBar::new(self.cases.len() as u64);
        bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar())).with_message("0 failed")
    }

    /// Returns the cases that have ended, with their verdicts.
    fn judged(&self) -> impl Iterator<Item = (&Case, &Verdict)> {
        self.cases.iter().zip(&self.verdicts).filter_map(|(case, verdict)| Some((case, verdict.as_ref()?)))
    }

    fn judged_in(&self, group: &str) -> impl Iterator<Item = (&Case, &Verdict)> {
        self.judged().filter(move |(case, _)| case.group == group)
    }

    fn is_complete(&self, group: &str) -> bool {
        self.cases.iter().zip(&self.verdicts).all(|(case, verdict)| case.group != group || verdict.is_some())
    }

    fn total_counts(&self) -> VerdictCounts {
        VerdictCounts::of(self.verdicts.iter().flatten())
    }

    fn first_failure(&self) -> Option<LastFailure> {
        self.judged().find_map(|(case, verdict)| match verdict {
            Verdict::Violated(failures) => LastFailure::of_cluster(failures.first()?, self.args.repeat_command(case)),
            _ => None,
        })
    }

    /// Returns the exit code. A failure counts more than missing cases.
    fn exit_code(&self) -> u8 {
        let failures = self.judged().flat_map(|(_, verdict)| match verdict {
            Verdict::Violated(failures) => failures.as_slice(),
            _ => &[],
        });
        let conclusion = Conclusion::of(failures, &Scope::default(), None);
        let counts = self.total_counts();

        if conclusion != Conclusion::Pass {
            exit_code(conclusion)
        } else if counts.runs() < self.cases.len() {
            exit_code(Conclusion::Interrupted)
        } else if counts.has_tested_nothing() {
            code::NO_RESULT
        } else {
            code::SUCCESS
        }
    }

    fn print_complete_groups(&mut self, out: &mut dyn Write) -> Result<(), Error> {
        while let Some((group, description)) = GROUPS.get(self.printed_groups)
            && self.is_complete(group)
        {
            self.print_group(group, description, out)?;
            self.printed_groups += 1;
        }
        Ok(())
    }

    /// Prints the remaining groups, which can be incomplete, and the totals.
    fn print_remainder(&self, out: &mut dyn Write) -> Result<(), Error> {
        for (group, description) in &GROUPS[self.printed_groups..] {
            self.print_group(group, description, out)?;
        }

        let total = self.total_counts();
        if self.args.format.is_json() {
            let summary = json!({
                "runs": total.runs(), "wanted": self.cases.len(),
                "passed": total.passed, "violated": total.violated, "not_applicable": total.not_applicable,
            });
            return Ok(writeln!(out, "{summary}")?);
        }

        self.print_table(out)?;
        if total.runs() < self.cases.len() {
            writeln!(out, "{DOUBT}? interrupted after {} of {} runs{DOUBT:#}", total.runs(), self.cases.len())?;
        } else if total.has_tested_nothing() {
            let text = "no result: no scenario applies to this node; add what it lacks, or choose other scenarios";
            writeln!(out, "{DOUBT}? {}{DOUBT:#}", wrap(text, 2, self.environment.width))?;
        }
        Ok(())
    }

    fn print_table(&self, out: &mut dyn Write) -> Result<(), Error> {
        let mut rows = Vec::new();
        for (group, _) in GROUPS {
            let counts = VerdictCounts::of(self.judged_in(group).map(|(_, verdict)| verdict));
            if counts.runs() > 0 {
                rows.push((group, counts));
            }
        }
        if rows.len() > 1 {
            rows.push(("all", self.total_counts()));
        }

        writeln!(out, "{BOLD}{:<12}{:>6}{:>10}{:>16}{BOLD:#}", "group", "passed", "violated", "not applicable")?;
        for (group, VerdictCounts { passed, violated, not_applicable }) in rows {
            let style = if violated > 0 { BAD } else { GOOD };
            writeln!(out, "{style}{group:<12}{passed:>6}{violated:>10}{not_applicable:>16}{style:#}")?;
        }
        Ok(())
    }

    fn print_group(&self, group: &str, description: &str, out: &mut dyn Write) -> Result<(), Error> {
        if self.args.format.is_json() {
            for (case, verdict) in self.judged_in(group) {
                writeln!(out, "{}", self.case_json(case, verdict))?;
            }
            return Ok(out.flush()?);
        }
        if self.judged_in(group).next().is_none() {
            return Ok(());
        }

        // Cases with the same result share a line.
        let mut passed = Vec::new();
        let mut not_applicable_by_reason = BTreeMap::<&str, Vec<&str>>::new();
        let mut violations = Vec::new();
        for (case, verdict) in self.judged_in(group) {
            match verdict {
                Verdict::Passed => passed.push(case.name.as_str()),
                Verdict::NotApplicable(reason) => not_applicable_by_reason.entry(reason).or_default().push(&case.name),
                Verdict::Violated(failures) => count_violation(&mut violations, case, failures),
            }
        }

        let width = self.environment.width;
        writeln!(out, "{BOLD}{group}{BOLD:#}: {}", wrap(description, group.len() + 2, width))?;
        for Violation { case, failure, seed_count } in violations {
            let seeds = if seed_count > 1 { format!(" ({seed_count} seeds)") } else { String::new() };
            print_marked('✗', BAD, &format!("{}{seeds}: {failure}", case.name), width, out)?;
            writeln!(out, "  {}", wrap(&format!("rule: {}", case.rule(failure)), 2, width))?;
            writeln!(out, "  {FAINT}{}{FAINT:#}", self.args.repeat_command(case))?;
        }
        for (reason, names) in not_applicable_by_reason {
            print_marked('·', DOUBT, &format!("not applicable, because {reason}: {}", join_names(&names)), width, out)?;
        }
        if !passed.is_empty() {
            let runs = if self.args.verbose { join_names(&passed) } else { passed.len().to_string() };
            print_marked('✓', GOOD, &format!("passed: {runs}"), width, out)?;
        }
        writeln!(out)?;
        Ok(out.flush()?)
    }

    fn case_json(&self, case: &Case, verdict: &Verdict) -> serde_json::Value {
        let mut line = json!({
            "group": case.group, "scenario": case.name, "seed": case.seed, "command": self.args.repeat_command(case),
        });
        match verdict {
            Verdict::Passed => line["result"] = "passed".into(),
            Verdict::Violated(failures) => {
                line["failures"] = failures.iter().map(|failure| failure_json(case, failure)).collect();
                line["result"] = "violated".into();
            }
            Verdict::NotApplicable(reason) => {
                line["reason"] = reason.as_str().into();
                line["result"] = "not applicable".into();
            }
        }
        line
    }
}

fn failure_json(case: &Case, failure: &Failure) -> serde_json::Value {
    json!({ "name": failure.property, "message": failure.what, "event": failure.event, "rule": case.rule(failure) })
}

/// Adds a failed case to the violation that it repeats, or as a new one.
fn count_violation<'a>(violations: &mut Vec<Violation<'a>>, case: &'a Case, failures: &'a [Failure]) {
    let Some(failure) = failures.first() else { return };
    let known =
        violations.iter_mut().find(|known| known.case.name == case.name && known.failure.property == failure.property);
    match known {
        Some(known) => known.seed_count += 1,
        None => violations.push(Violation { case, failure, seed_count: 1 }),
    }
}

/// Joins names with commas. A repeated name appears once, as in `chaos (5 seeds)`.
fn join_names(names: &[&str]) -> String {
    let items = names.chunk_by(|first, second| first == second).map(|repeated| match repeated {
        [name] => (*name).to_owned(),
        _ => format!("{} ({} seeds)", repeated[0], repeated.len()),
    });
    Vec::from_iter(items).join(", ")
}
