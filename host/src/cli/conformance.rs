//! `conformance`: runs a node in all situations that raftbox knows, and prints a table.

use super::deferred::DeferredErrors;
use super::last_failure::LastFailure;
use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, wrap};
use super::plan::command;
use super::scope::exit_code;
use super::seeds::Jobs;
use super::{
    EXIT_CODES, Environment, Error, Format, RunOptions, VERBOSE, brief, code, interrupts, output_if, parse_quantity,
    parse_range, project, wrong,
};
use crate::cluster::guests::{Guests, declaration};
use crate::environment::ENDS_SEEDS;
use clap::ValueHint;
use indicatif::{ProgressBar, ProgressStyle};
use raftbox_event::units::Size;
use raftbox_explain::event_lines::printable;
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
  raftbox conformance my-node.wasm                    run everything
  raftbox conformance my-raft                         build the crate in this folder first
  raftbox conformance my-node.wasm --only reports     run one group: reports, situations, course or random
  raftbox conformance my-node.wasm --only figure-8    run one scenario
  raftbox conformance my-node.wasm --seeds 0..100     run more seeds with random faults";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Your own Raft node: a WebAssembly module, or the folder of its crate, which raftbox builds [default: the built-in node]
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

    /// Returns the wanted cases.
    fn cases(&self) -> Result<Vec<Case>, Error> {
        let mut all = cases(&self.seeds).map_err(|mistake| wrong(mistake.to_string()))?;
        let is_known = |name: &str| all.iter().any(|case| case.group == name || case.name == name);
        if let Some(name) = self.only.iter().find(|name| !is_known(name)) {
            let groups = GROUPS.map(|(group, _)| group);
            let known = groups.into_iter().chain(all.iter().map(|case| case.name.as_str()));
            let hint = nearest(name, known)
                .map_or_else(|| format!("groups: {}", groups.join(", ")), |known| format!("did you mean {known}?"));
            return Err(wrong(format!("--only: there is no group or scenario {name:?}; {hint}")));
        }
        all.retain(|case| {
            self.only.is_empty() || self.only.iter().any(|name| case.group == name || case.name == *name)
        });
        let declaration = self.guest().map(|guest| declaration(guest)).transpose()?;
        for case in &mut all {
            if let Some(declaration) = &declaration {
                case.scenario.fit_guest(declaration);
            }
            case.scenario.arena = self.arena.unwrap_or(case.scenario.arena);
            case.scenario.check().map_err(|(_, what)| wrong(format!("--{what}")))?;
        }
        Ok(all)
    }

    /// Returns the command that runs a case again.
    fn command(&self, case: &Case) -> String {
        let (guest, arena) = (self.guest().cloned(), self.arena);
        let what = RunOptions { guest, arena, ..RunOptions::default() };
        command(&case.name, case.seed, &what)
    }
}

/// Runs a node in all situations.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let cases = args.cases()?;
    let guests = Guests::read(&Scenario::default(), args.guest().map(PathBuf::as_path), environment)?;
    let mut compiled: BTreeMap<u64, Compiled> = BTreeMap::new();
    for arena in cases.iter().map(|case| case.scenario.arena.0) {
        if let Entry::Vacant(entry) = compiled.entry(arena) {
            entry.insert(guests.compiled(arena, environment)?);
        }
    }
    let (guest, declaration) = (guests.sha256().concat(), raftbox_gate::declaration(guests.modules()[0]));
    let title = format!("{} in {} runs", guests.describe(), cases.len());
    brief::print_title(&title, environment, &mut output_if(args.format.is_text(), out))?;

    let stop = AtomicBool::new(false);
    let jobs = args.jobs.threads();
    let hunt = Hunt { seeds: 0..cases.len() as u64, shard: 0, shards: 1, jobs, stop: &stop };
    let begin = || -> Result<BTreeMap<u64, Rc<Wasmtime<Turn>>>, Abort> {
        compiled.iter().map(|(arena, compiled)| Ok((*arena, Rc::new(Wasmtime::new(compiled)?)))).collect()
    };
    let one = |engines: &mut BTreeMap<u64, Rc<Wasmtime<Turn>>>, number: u64| {
        let number = usize::try_from(number).expect("it is the number of a case");
        let case = &cases[number];
        let verdict = case.judge(&engines[&case.scenario.arena.0], &guest, Some(&declaration), &ENDS_SEEDS)?;
        Ok(verdict.map(|verdict| (number, verdict)))
    };
    let mut results = Results { args, environment, cases: &cases, verdicts: vec![None; cases.len()], told: 0 };
    interrupts::received();
    let ended = hunt.collect(begin, one, |new| results.follow(&new, &stop, out));
    results.finish(out)?;
    if let Some(failure) = results.first_failure() {
        failure.remember(environment, &mut output_if(args.format.is_text() && !args.verbose, out))?;
    }
    out.flush()?;
    project::warn_of_untested_guest(Some(&guests), err)?;
    ended?;

    let broken = results.verdicts.iter().flatten().filter_map(|verdict| match verdict {
        Verdict::Violated(broken) => Some(broken),
        _ => None,
    });
    let is_complete = results.verdicts.iter().all(Option::is_some);
    Ok(match (exit_code(Conclusion::of(broken.flatten(), &Scope::default(), None)), interrupts::received()) {
        (code::SUCCESS, Some(signal)) if !is_complete => signal.code(),
        (code::SUCCESS, _) if !is_complete || results.has_tested_nothing() => code::NO_RESULT,
        (code, _) => code,
    })
}

/// A result with the number of its case.
type Numbered = Result<Option<(usize, Verdict)>, Abort>;

/// The results so far. Each group is printed as soon as it is complete, so the number of threads does not change the text.
struct Results<'a> {
    args: &'a Args,
    environment: &'a Environment,
    cases: &'a [Case],
    verdicts: Vec<Option<Verdict>>,
    /// The number of groups that were printed.
    told: usize,
}

impl Results<'_> {
    /// Takes all results, until the last case has ended. Returns the first error.
    fn follow(
        &mut self,
        new: &Receiver<Numbered>,
        stop: &AtomicBool,
        out: &mut DeferredErrors<'_>,
    ) -> Result<(), Abort> {
        let bar = if self.environment.progress {
            let style = ProgressStyle::with_template("{pos} of {len} runs, {msg} {wide_bar}");
            let bar = ProgressBar::new(self.cases.len() as u64);
            bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar())).with_message("0 failed")
        } else {
            ProgressBar::hidden()
        };
        let (mut ended, mut failed) = (Ok(()), 0);
        loop {
            if interrupts::received().is_some() || out.has_failed() {
                stop.store(true, Ordering::Relaxed);
            }
            match new.recv_timeout(Duration::from_millis(100)) {
                Ok(Ok(Some((number, verdict)))) => {
                    failed += u64::from(matches!(verdict, Verdict::Violated(_)));
                    self.verdicts[number] = Some(verdict);
                    bar.inc(1);
                    bar.set_message(format!("{failed} failed"));
                    // `DeferredErrors` stores a failed write, and reports it at the end.
                    bar.suspend(|| drop(self.tell_complete(out)));
                }
                Ok(Ok(None)) | Err(RecvTimeoutError::Timeout) => {}
                Ok(Err(abort)) => {
                    stop.store(true, Ordering::Relaxed);
                    ended = ended.and(Err(abort));
                }
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        bar.finish_and_clear();
        ended
    }

    /// Returns the cases of a group with their results.
    fn group(&self, group: &str) -> impl Iterator<Item = (&Case, Option<&Verdict>)> {
        let all = self.cases.iter().zip(self.verdicts.iter().map(Option::as_ref));
        all.filter(move |(case, _)| case.group == group)
    }

    /// Prints the groups that are complete, in order.
    fn tell_complete(&mut self, out: &mut dyn Write) -> Result<(), Error> {
        while let Some((group, _)) = GROUPS.get(self.told)
            && self.group(group).all(|(_, verdict)| verdict.is_some())
        {
            self.tell(self.told, out)?;
            self.told += 1;
        }
        Ok(())
    }

    /// Prints the remaining groups and the table.
    fn finish(&mut self, out: &mut dyn Write) -> Result<(), Error> {
        for group in self.told..GROUPS.len() {
            self.tell(group, out)?;
        }
        if self.args.format.is_json() {
            return self.summary(out);
        }
        writeln!(out, "{BOLD}{:<12}{:>6}{:>10}{:>16}{BOLD:#}", "group", "passed", "violated", "not applicable")?;
        let groups = GROUPS.iter().map(|(group, _)| (*group, self.count(Some(group))));
        let groups: Vec<_> = groups.filter(|(_, counts)| counts.iter().sum::<usize>() > 0).collect();
        let all = (groups.len() > 1).then(|| ("all", self.count(None)));
        for (group, [passed, violated, other]) in groups.into_iter().chain(all) {
            let style = if violated > 0 { BAD } else { GOOD };
            writeln!(out, "{style}{group:<12}{passed:>6}{violated:>10}{other:>16}{style:#}")?;
        }
        let ran = self.verdicts.iter().flatten().count();
        if ran < self.cases.len() {
            writeln!(out, "{DOUBT}? interrupted after {ran} of {} runs{DOUBT:#}", self.cases.len())?;
        } else if self.has_tested_nothing() {
            let text = "no result: no scenario applies to this node; add what it lacks, or choose other scenarios";
            writeln!(out, "{DOUBT}? {}{DOUBT:#}", wrap(text, 2, self.environment.width))?;
        }
        Ok(())
    }

    fn first_failure(&self) -> Option<LastFailure> {
        self.cases.iter().zip(&self.verdicts).find_map(|(case, verdict)| match verdict {
            Some(Verdict::Violated(failures)) => LastFailure::of_cluster(failures.first()?, self.args.command(case)),
            _ => None,
        })
    }

    fn has_tested_nothing(&self) -> bool {
        matches!(self.count(None), [0, 0, _])
    }

    /// Counts the results of a group, or of all.
    fn count(&self, group: Option<&str>) -> [usize; 3] {
        let mut counts = [0; 3];
        for (case, verdict) in self.cases.iter().zip(&self.verdicts) {
            let place = match verdict {
                _ if group.is_some_and(|group| group != case.group) => continue,
                None => continue,
                Some(Verdict::Passed) => 0,
                Some(Verdict::Violated(_)) => 1,
                Some(Verdict::NotApplicable(_)) => 2,
            };
            counts[place] += 1;
        }
        counts
    }

    /// Prints the results of a group.
    fn tell(&self, number: usize, out: &mut dyn Write) -> Result<(), Error> {
        let (group, about) = GROUPS[number];
        if self.args.format.is_json() {
            for (case, verdict) in self.group(group) {
                verdict.map_or(Ok(()), |verdict| writeln!(out, "{}", self.line(case, verdict)))?;
            }
            return Ok(out.flush()?);
        }
        if self.group(group).all(|(_, verdict)| verdict.is_none()) {
            return Ok(());
        }
        let width = self.environment.width;
        writeln!(out, "{BOLD}{group}{BOLD:#}: {}", wrap(about, group.len() + 2, width))?;
        let (mut passed, mut lacking) = (Vec::new(), BTreeMap::<&str, Vec<&str>>::new());
        let mut causes: Vec<(&Case, &Failure, u64)> = Vec::new();
        for (case, verdict) in self.group(group) {
            match verdict {
                None => {}
                Some(Verdict::Passed) => passed.push(case.name.as_str()),
                Some(Verdict::NotApplicable(reason)) => lacking.entry(reason).or_default().push(&case.name),
                Some(Verdict::Violated(broken)) => {
                    let Some(first) = broken.first() else { continue };
                    let is_same = |(other, broken, _): &&mut (&Case, &Failure, u64)| {
                        other.name == case.name && broken.property == first.property
                    };
                    match causes.iter_mut().find(is_same) {
                        Some((_, _, seeds)) => *seeds += 1,
                        None => causes.push((case, first, 1)),
                    }
                }
            }
        }
        for (case, broken, seeds) in causes {
            let seeds = if seeds > 1 { format!(" ({seeds} seeds)") } else { String::new() };
            let text = printable(&format!("{}{seeds}: {broken}", case.name)).to_string();
            writeln!(out, "{BAD}✗{BAD:#} {}", wrap(&text, 2, width))?;
            writeln!(out, "  {}", wrap(&format!("rule: {}", case.rule(broken)), 2, width))?;
            writeln!(out, "  {FAINT}{}{FAINT:#}", self.args.command(case))?;
        }
        for (reason, names) in lacking {
            let text = printable(&format!("not applicable, because {reason}: {}", listed(&names))).to_string();
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&text, 2, width))?;
        }
        if !passed.is_empty() {
            let runs = if self.args.verbose { listed(&passed) } else { passed.len().to_string() };
            writeln!(out, "{GOOD}✓{GOOD:#} {}", wrap(&format!("passed: {runs}"), 2, width))?;
        }
        writeln!(out)?;
        Ok(out.flush()?)
    }

    /// Returns a result as JSON.
    fn line(&self, case: &Case, verdict: &Verdict) -> serde_json::Value {
        let mut line = json!({
            "group": case.group, "scenario": case.name, "seed": case.seed, "command": self.args.command(case),
        });
        let failure = |one: &Failure| json!({ "name": one.property, "message": one.what, "event": one.event, "rule": case.rule(one) });
        line["result"] = match verdict {
            Verdict::Passed => "passed".into(),
            Verdict::Violated(broken) => {
                line["failures"] = broken.iter().map(failure).collect();
                "violated".into()
            }
            Verdict::NotApplicable(reason) => {
                line["reason"] = reason.as_str().into();
                "not applicable".into()
            }
        };
        line
    }

    fn summary(&self, out: &mut dyn Write) -> Result<(), Error> {
        let [passed, violated, not_applicable] = self.count(None);
        let summary = json!({
            "runs": passed + violated + not_applicable, "wanted": self.cases.len(),
            "passed": passed, "violated": violated, "not_applicable": not_applicable,
        });
        Ok(writeln!(out, "{summary}")?)
    }
}

/// Joins names with commas. A repeated name appears once, as in `chaos (5 seeds)`.
fn listed(names: &[&str]) -> String {
    let each = names.chunk_by(|one, other| one == other).map(|same| match same {
        [name] => (*name).to_owned(),
        _ => format!("{} ({} seeds)", same[0], same.len()),
    });
    each.collect::<Vec<_>>().join(", ")
}
