//! `hunt`: runs many seeds of a scenario, and prints every failure.

use super::book::Book;
use super::events::Filter;
use super::findings::{Line, Patient, Wording, counted};
use super::guest::Guests;
use super::junit::suite;
use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, grouped, wrap};
use super::plan::{command, flags, scenario, warn};
use super::programs::Options;
use super::report::{exit_code, next_note};
use super::run::Files;
use super::seeds::{Execution, Found, Seeds, Stop};
use super::shrink::{Search, Wanted};
use super::{
    CliError, EXIT_CODES, Environment, What, cluster, code, files, interrupts, number_range, refuses_settings, shrink,
};
use crate::check::needs::NEEDS;
use crate::event::trace::Keep;
use crate::event::units::seconds;
use crate::explain::event_lines::printable;
use crate::scenario::Scenario;
use crate::scenario::plan::{Header, Plan};
use crate::sim::engine::wasmtime::{Compiled, Wasmtime};
use crate::sim::simulation::Simulation;
use crate::sim::world::turn::Turn;
use crate::tools::hunt::ledger::{self, Before};
use crate::tools::hunt::settings::refused;
use crate::tools::hunt::tally::{Counts, Tally};
use crate::tools::hunt::{Broken, DETERMINISM, judge_twice_until, judge_until};
use clap::ValueHint;
use serde_json::json;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::Range;
use std::path::PathBuf;
use std::rc::Rc;

const EXAMPLES: &str = "\
Examples:
  raftbox hunt                                         run 100 seeds of chaos on all cores
  raftbox hunt chaos --seeds 0..100000 --budget 10m    run as many of them as possible in ten minutes
  raftbox hunt chaos --seeds 0..5000 --ledger a.jsonl  run failed seeds first, and skip seeds that passed
  raftbox hunt chaos --seeds 0..5000 --shard 2/4       run every fourth seed, on the second of four machines
  raftbox hunt chaos --guest my-node.wasm --shrink     reduce each failure to a small scenario
  raftbox hunt chaos --guest my-node.wasm --html a.html --fail-fast
                                                       stop at the first failure, and save it as a page
  raftbox hunt chaos --guest my-node.wasm --twice      check whether your node is deterministic

A ledger has one line per seed. `cat a.jsonl b.jsonl` merges two ledgers.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Built-in scenario (see `raftbox scenarios`) or path of a .toml file
    #[arg(default_value = "chaos")]
    scenario: String,

    /// Seeds to run: 0..1000 is a thousand seeds, 7 is one
    #[arg(long, default_value = "0..100", value_name = "A..B", value_parser = number_range, help_heading = "Run options")]
    seeds: Range<u64>,
    #[command(flatten)]
    what: What,
    /// Run each seed twice, and compare every event and the memory of the guests
    #[arg(long, help_heading = "Run options")]
    twice: bool,

    /// Shrink the first run that violates each property, and print the result
    #[arg(long, help_heading = "Run options")]
    shrink: bool,

    /// Save the first failing run to this file, for `raftbox replay`; with a single seed, save it in any case
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    out: Option<PathBuf>,
    /// Write the first failing run and the page as one HTML file; with a single seed, write it in any case
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    html: Option<PathBuf>,
    /// Print only the failures and the result
    #[arg(long, short, help_heading = "Output")]
    quiet: bool,

    #[command(flatten)]
    execution: Execution,
}

impl Args {
    /// Returns the arguments of `raftbox cluster` for the same runs.
    fn of_programs(&self) -> Result<cluster::Args, CliError> {
        let flags = flags(&self.what);
        // `raftbox cluster --shrink` needs the name of a file.
        let shrink = self.shrink.then_some("--shrink without a file");
        cluster::refuse(&self.scenario, flags.split_whitespace().take(1).chain(shrink))?;
        Ok(cluster::Args {
            file: self.scenario.clone().into(),
            shrink: None,
            out: self.out.clone(),
            html: self.html.clone(),
            share: false,
            events: false,
            quiet: self.quiet,
            filter: Filter::default(),
            options: Options::new(Some(self.seeds.clone()), self.twice, self.execution.clone()),
        })
    }
}

/// The engines of a thread. The second one is for `--twice`.
type Engines = [Rc<Wasmtime<Turn>>; 2];

/// A hunt that is ready to start.
struct Prepared<'a> {
    args: &'a Args,
    environment: &'a Environment,
    scenario: Scenario,
    guests: Guests,
    compiled: Compiled,
    /// The files for the first failing run.
    files: Files<'a>,
}

/// Runs many seeds.
pub(super) fn hunt(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, CliError> {
    if cluster::describes(&args.scenario) {
        return cluster::run(&args.of_programs()?, environment, out, err);
    }
    let out = &mut Patient::new(out);
    let (scenario, _) = scenario(&args.scenario, &args.what)?;
    args.execution.check_junit()?;
    let files = Files::prepare(args.out.as_deref(), None, args.html.as_deref(), environment)?;
    let guests = Guests::read(&scenario, args.what.guest.as_deref(), environment)?;
    let compiled = guests.compiled(scenario.arena.0, environment)?;
    let prepared = Prepared { args, environment, scenario, guests, compiled, files };
    prepared.check_settings()?;
    let first = prepared.header(0);
    let ledger = args.execution.ledger.as_deref();
    let mut book = Book::open(ledger, ledger::name(&first), |text| Before::read(text, &first))?;
    // From here on, an interrupt prints the results.
    interrupts::received();
    if prepared.is_detailed() {
        prepared.title(&book.before, out)?;
        warn(&prepared.scenario, &args.what, environment, out)?;
    }
    let line = |seed: u64, broken: &[Broken]| prepared.line(seed, broken);
    let wording = Wording {
        command: &|seed| command(&args.scenario, seed, &args.what),
        failure: Broken::to_string,
        failed: "was violated in",
        line: (!args.execution.is_text()).then_some(&line as Line<'_>),
    };
    let (found, ended) = prepared.run(&mut book, &wording, out, err);
    let name = format!("{}{}", args.scenario, flags(&args.what));
    let junit = args.execution.write_junit("raftbox hunt", vec![suite(&name, &args.seeds, &found, &wording)]);
    prepared.tell(&found, &wording, out)?;
    if args.shrink && ended.is_ok() {
        prepared.shrink(&found, out)?;
    }
    if prepared.is_detailed() {
        found.numbers(&book, environment, out)?;
    }
    let saved = prepared.save(&found, out);
    ended?;
    files::all_written([junit, saved, book.finish(), out.finish()])?;
    Ok(match exit_code(found.broken.values().flatten()) {
        code::WELL => found.interrupted().unwrap_or(code::WELL),
        code => code,
    })
}

/// Returns the header of a seed. Each thread of a hunt makes its own.
fn header(scenario: &Scenario, guests: &[String], seed: u64) -> Header {
    let plan = Plan { scenario: scenario.clone(), seed, interventions: Vec::new() };
    Header::by(plan, guests.to_vec())
}

impl Prepared<'_> {
    fn header(&self, seed: u64) -> Header {
        header(&self.scenario, &self.guests.sha256(), seed)
    }

    /// Whether the output has more than the failures and the result.
    fn is_detailed(&self) -> bool {
        self.args.execution.is_text() && !self.args.quiet
    }

    /// Checks before the hunt whether the nodes accept their settings.
    fn check_settings(&self) -> Result<(), CliError> {
        let refused = refused(Rc::new(Wasmtime::new(&self.compiled)?), &self.header(self.args.seeds.start))?;
        refused.map_or(Ok(()), |reason| Err(refuses_settings(&reason)))
    }

    fn title(&self, before: &Before, out: &mut dyn Write) -> Result<(), CliError> {
        let Range { start, end } = self.args.seeds;
        let ((shard, shards), jobs) = (self.args.execution.shard, self.args.execution.jobs());
        let (name, nodes) = (printable(&self.scenario.name), self.scenario.nodes);
        let shard = if shards > 1 { format!(", shard {shard} of {shards}") } else { String::new() };
        let threads = if jobs == 1 { "1 thread".into() } else { format!("{jobs} threads") };
        writeln!(out, "{BOLD}{name}{BOLD:#}: {nodes} nodes, seeds {start} to {}{shard}, on {threads}", end - 1)?;
        if *before != Before::default() {
            let (held, again) = (before.held.len(), before.broke.len());
            writeln!(
                out,
                "{FAINT}ledger      {FAINT:#}{held} seeds passed before and are skipped; {again} failed and run first"
            )?;
        }
        writeln!(out)?;
        Ok(out.flush()?)
    }

    /// Runs all seeds, and prints each failure.
    fn run(
        &self,
        book: &mut Book,
        wording: &Wording<'_>,
        out: &mut Patient<'_>,
        err: &mut dyn Write,
    ) -> (Found, Result<(), CliError>) {
        let Self { args, compiled, environment, .. } = self;
        let begin =
            || -> Result<Engines, _> { Ok([Rc::new(Wasmtime::new(compiled)?), Rc::new(Wasmtime::new(compiled)?)]) };
        let (scenario, guests, ends) = (&self.scenario, self.guests.sha256(), interrupts::ends_seeds());
        let one = |engines: &mut Engines, seed: u64| {
            let header = header(scenario, &guests, seed);
            if args.twice {
                judge_twice_until(engines, &header, ends)
            } else {
                judge_until(Rc::clone(&engines[0]), &header, ends)
            }
        };
        let (seeds, execution) = (args.seeds.clone(), &args.execution);
        let seeds = Seeds { seeds, execution, shows_life: self.is_detailed(), wording, environment };
        seeds.run(book, begin, one, out, err)
    }

    /// Returns the failures of a seed as a line of JSON.
    fn line(&self, seed: u64, broken: &[Broken]) -> String {
        let failure = |one: &Broken| json!({ "name": one.property, "message": one.what, "event": one.event });
        let failures: Vec<_> = broken.iter().map(failure).collect();
        let command = command(&self.args.scenario, seed, &self.args.what);
        json!({ "scenario": self.scenario.name, "seed": seed, "failures": failures, "command": command }).to_string()
    }

    /// Prints the result.
    fn tell(&self, found: &Found, wording: &Wording<'_>, out: &mut dyn Write) -> Result<(), CliError> {
        if self.args.execution.is_text() {
            found.tell(self.environment, out)?;
            wording.tell_causes(&found.causes, found.first(), self.environment, out)?;
            return if self.args.quiet { Ok(()) } else { found.tell_counts(self.environment, out) };
        }
        let Tally { drawn, befell, reached, .. } = &found.tally;
        let never: Vec<_> =
            found.tally.never().iter().map(|(kind, name)| json!({ "kind": kind, "name": name })).collect();
        let mut summary = found.json(wording);
        summary["scenario"] = self.scenario.name.clone().into();
        summary["faults"] = json!(drawn);
        summary["occurred"] = json!(befell);
        summary["reached"] = json!(reached);
        summary["never_reached"] = never.into();
        summary["events"] = found.events.into();
        summary["wall_us"] = u64::try_from(found.wall.as_micros()).unwrap_or(u64::MAX).into();
        Ok(writeln!(out, "{summary}")?)
    }

    /// Writes the first failing run to the requested files. With a single seed, it writes that run in any case.
    fn save(&self, found: &Found, out: &mut dyn Write) -> Result<(), CliError> {
        let single =
            (self.args.seeds.end - self.args.seeds.start == 1 && found.ran > 0).then_some(self.args.seeds.start);
        let mut nowhere = io::sink();
        let notes: &mut dyn Write = if self.args.execution.is_text() { out } else { &mut nowhere };
        let Some(seed) = found.first().or(single) else {
            for file in [&self.args.out, &self.args.html].into_iter().flatten() {
                writeln!(notes, "no seed failed, so {} was not written", file.display())?;
            }
            return Ok(());
        };
        if !self.files.is_wanted() {
            return Ok(());
        }
        let header = self.header(seed);
        let keep = if self.args.out.is_some() { Keep::All } else { Keep::Nothing };
        let mut simulation = Simulation::new(Rc::new(Wasmtime::new(&self.compiled)?), &header, keep)?;
        simulation.run()?;
        let written = self.files.write(&header, simulation.record(), &self.guests);
        if written.is_ok() {
            for file in [&self.args.out, &self.args.html].into_iter().flatten() {
                writeln!(notes, "saved seed {seed} in {}", file.display())?;
            }
        }
        written.map(drop)
    }

    /// Shrinks the first run that violates each property, and prints the result.
    fn shrink(&self, found: &Found, out: &mut dyn Write) -> Result<(), CliError> {
        let engine = Rc::new(Wasmtime::new(&self.compiled)?);
        let reference = self.guests.reference(self.scenario.arena.0, self.environment)?;
        for (property, seed) in found.firsts() {
            if interrupts::received().is_some() {
                break;
            }
            // The result names the modules of a cluster with several.
            let guest = self.args.what.guest.as_deref().filter(|_| self.scenario.modules().next().is_none());
            let wanted = Wanted { property: Some(&property), guest };
            let header = self.header(seed);
            let found = shrink::find(&engine, reference.as_ref(), &header, &wanted, self.environment)?;
            let Search::Found(reduced) = found else { continue };
            if self.args.execution.is_text() {
                writeln!(out)?;
                reduced.tell(out)?;
            } else {
                writeln!(out, "{}", reduced.json())?;
            }
        }
        Ok(())
    }
}

impl Found {
    /// Returns the first seed that violates each property.
    fn firsts(&self) -> BTreeMap<String, u64> {
        let mut firsts = BTreeMap::new();
        for (seed, broken) in &self.broken {
            // Later violations of a run may follow from its first one.
            if let Some(first) =
                broken.first().filter(|broken| broken.event.is_some() && broken.property != DETERMINISM)
            {
                firsts.entry(first.property.clone()).or_insert(*seed);
            }
        }
        firsts
    }

    fn tell(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), CliError> {
        for seed in &self.mended {
            writeln!(out, "{GOOD}✓{GOOD:#} seed {seed} failed before, and passes now")?;
        }
        let (broken, ran) = (self.broken.len(), counted(self.ran));
        let (mark, style, result) = match (broken, self.stopped) {
            (0, None | Some(Stop::Budget)) => ('✓', GOOD, format!("{ran}, no violations")),
            (0, _) => ('?', DOUBT, format!("{ran}, no violations")),
            _ => ('✗', BAD, format!("{broken} of {ran} failed")),
        };
        let reason = self.reason().map(|reason| format!("; {reason}")).unwrap_or_default();
        let result = wrap(&format!("{result}{reason}"), 2, environment.width);
        writeln!(out, "{style}{mark} {result}{style:#}")?;
        for remark in self.tally.never_happened() {
            let text = format!("{remark} (in every seed)");
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&printable(&text), 2, environment.width))?;
        }
        for (kind, name) in self.tally.never() {
            let text = format!("the guest's property {name:?} ({kind}) was never reached");
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&printable(&text), 2, environment.width))?;
        }
        if let Some(hint) = next_note(&NEEDS, None).filter(|_| self.tally.notes == 0 && self.ran > 0) {
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&hint, 2, environment.width))?;
        }
        Ok(())
    }

    /// Prints how often each fault and state occurred.
    fn tell_counts(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), CliError> {
        writeln!(out)?;
        let list = |counts: &Counts| {
            let each = counts.iter().map(|(name, count)| format!("{name} {}", grouped(*count)));
            wrap(&each.collect::<Vec<_>>().join(", "), 12, environment.width)
        };
        let Tally { drawn, befell, reached, properties, .. } = &self.tally;
        let mut never = Vec::new();
        for (name, counts) in [("faults", drawn), ("occurred", befell), ("reached", reached)] {
            let (none, some): (Counts, Counts) = counts.clone().into_iter().partition(|(_, count)| *count == 0);
            never.extend(none.into_keys());
            if !some.is_empty() {
                writeln!(out, "{FAINT}{name:<12}{FAINT:#}{}", list(&some))?;
            }
        }
        if !never.is_empty() {
            let never = wrap(&never.join(", "), 12, environment.width);
            writeln!(out, "{FAINT}never       {FAINT:#}{never}")?;
        }
        for ((kind, name), [reported, held]) in properties {
            let (reported, held) = (grouped(*reported), grouped(*held));
            writeln!(out, "{FAINT}{kind:<12}{FAINT:#}{}: true {held} of {reported} times", printable(name))?;
        }
        Ok(())
    }

    fn numbers(&self, book: &Book, environment: &Environment, out: &mut dyn Write) -> Result<(), CliError> {
        let micros = u64::try_from(self.wall.as_micros()).unwrap_or(u64::MAX).max(1);
        let rate = |count: u64| u64::try_from(u128::from(count) * 1_000_000 / u128::from(micros)).unwrap_or(u64::MAX);
        let speed = format!(
            "{} wall time, {} seeds per minute, {} events per second",
            seconds(micros),
            grouped(rate(self.ran * 60)),
            grouped(rate(self.events))
        );
        writeln!(out, "{FAINT}speed       {FAINT:#}{}", wrap(&speed, 12, environment.width))?;
        if let Some(file) = book.path() {
            writeln!(out, "{FAINT}ledger      {FAINT:#}{}", file.display())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_read() {
        assert_eq!(
            [number_range("3..5"), number_range("7"), number_range("0..=9")].map(Result::unwrap),
            [3..5, 7..8, 0..10]
        );
        assert!(["", "5..3", "5..5", "a..b", "-1"].into_iter().all(|text| number_range(text).is_err()));
    }
}
