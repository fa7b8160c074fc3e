//! `test`: runs a WASI command under one seed or many. `go test` uses the same code.

use super::book::Book;
use super::findings::{Line, Patient, Wording, counted};
use super::junit::suite;
use super::paint::{FAINT, GOOD, quoted};
use super::schedules::Coverage;
use super::seeds::{Execution, Found, Seeds, Stop};
use super::{CliError, EXIT_CODES, Environment, code, files, interrupts, number_range, quantity, wrong};
use crate::event::trace::Digest;
use crate::event::units::{Span, seconds};
use crate::scenario::Scenario;
use crate::scenario::plan::sha256;
use crate::sim::engine::Abort;
use crate::tools::hunt::ledger::Before;
use crate::tools::hunt::tally::Tally;
use crate::tools::hunt::{Broken, DETERMINISM, Outcome};
use clap::{ValueEnum, ValueHint};
use indicatif::{ProgressBar, ProgressStyle};
use quick_junit::TestSuite;
use raftbox_programs::interrupt::{Choice, Plan};
use raftbox_programs::rust::harness::Tests;
use raftbox_programs::{Compiler, Ending, Order, Outcome as Run, Program, Schedule, Settings};
use serde_json::json;
use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Duration;

const EXAMPLES: &str = "\
Examples:
  raftbox test app.wasm                    run a program once, on the usual schedule
  raftbox test app.wasm --seeds 0..1000    run it under 1000 seeds, and print every failure
  raftbox test app.wasm --seeds 17 -- -v   run it under seed 17, with an argument";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// WASI command to run: a module for `wasm32-wasip1`
    #[arg(value_name = "PROGRAM", value_hint = ValueHint::FilePath)]
    program: PathBuf,
    /// Arguments of the program
    #[arg(last = true, value_name = "ARGS")]
    args: Vec<String>,
    /// Folder that the program sees as its root; the program cannot change it
    #[arg(long, value_name = "FOLDER", default_value = ".", value_hint = ValueHint::DirPath, help_heading = "Run options")]
    dir: PathBuf,
    /// Variable of the program's environment; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = super::setting, help_heading = "Run options")]
    env: Vec<(String, String)>,
    #[command(flatten)]
    options: Options,
}

/// The order in which ready goroutines run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum GoroutineOrder {
    Queue,
    Shuffled,
}

/// The options of all commands that run programs.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Options {
    /// Seeds to run: 0..1000 is a thousand seeds, 7 is one. Seed 0 has the usual schedule, and is the default
    #[arg(long, alias = "seed", value_name = "A..B", value_parser = number_range, help_heading = "Run options")]
    pub(super) seeds: Option<Range<u64>>,
    /// Run each seed twice, and compare the output, the time and the memory
    #[arg(long, help_heading = "Run options")]
    pub(super) twice: bool,

    /// Longest time that passes at each clock read, such as 2us [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = quantity::<Span>, help_heading = "Schedule")]
    look: Option<Span>,
    /// Longest time by which a sleep is late, such as 50us [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = quantity::<Span>, help_heading = "Schedule")]
    oversleep: Option<Span>,
    /// Order in which ready goroutines run [default: from the seed]
    #[arg(long, value_enum, value_name = "ORDER", help_heading = "Schedule")]
    order: Option<GoroutineOrder>,
    /// Where goroutines and tasks are interrupted: none, a rate such as 1/5, priorities, sites or pairs [default: from the seed]
    #[arg(long, value_name = "HOW", help_heading = "Schedule")]
    pub(super) interrupt: Option<Choice>,

    #[command(flatten)]
    pub(super) execution: Execution,
}

impl Options {
    /// The options of a command that also runs Raft guests, and so has none for the schedule.
    pub(super) fn new(seeds: Option<Range<u64>>, twice: bool, execution: Execution) -> Self {
        Self { seeds, twice, look: None, oversleep: None, order: None, interrupt: None, execution }
    }

    /// Whether the output is text for people.
    pub(super) fn is_text(&self) -> bool {
        self.execution.is_text()
    }

    /// Returns the seeds to run.
    fn range(&self) -> Range<u64> {
        self.seeds.clone().unwrap_or(0..1)
    }

    /// Returns the seed, if there is only one.
    pub(super) fn single(&self) -> Option<u64> {
        let Range { start, end } = self.range();
        (end - start == 1).then_some(start)
    }

    /// Returns the schedule of a seed.
    pub(super) fn schedule(&self, seed: u64) -> Schedule {
        let drawn = Schedule::of(seed);
        let order = self.order.map(|order| match order {
            GoroutineOrder::Queue => Order::Queue,
            GoroutineOrder::Shuffled => Order::Shuffled,
        });
        let nanoseconds = |span: Option<Span>, drawn: u64| span.map_or(drawn, |span| span.0.saturating_mul(1_000));
        Schedule {
            look: nanoseconds(self.look, drawn.look),
            oversleep: nanoseconds(self.oversleep, drawn.oversleep),
            order: order.unwrap_or(drawn.order),
            ..drawn
        }
    }

    /// Sets the schedule of a cluster, where the user chose one.
    pub(super) fn set_schedule(&self, scenario: &mut Scenario) {
        for (name, span) in [("look", self.look), ("oversleep", self.oversleep)] {
            span.iter().for_each(|span| scenario.set_schedule(name, span.to_string()));
        }
        self.interrupt.iter().for_each(|choice| scenario.set_schedule("interrupt", choice.to_string()));
        if let Some(order) = self.order.and_then(|order| order.to_possible_value()) {
            scenario.set_schedule("order", order.get_name().to_owned());
        }
    }

    /// Returns the flags that determine a run, with those for its seed, each with a leading space.
    pub(super) fn flags(&self, seed: u64) -> String {
        let mut flags = format!(" --seeds {seed}");
        for (name, span) in [("look", self.look), ("oversleep", self.oversleep)] {
            flags.extend(span.map(|span| format!(" --{name} {span}")));
        }
        let order = self.order.and_then(|order| order.to_possible_value());
        flags.extend(order.map(|order| format!(" --order {}", order.get_name())));
        flags.extend(self.interrupt.as_ref().map(|choice| format!(" --interrupt {choice}")));
        flags
    }
}

/// Shows on a terminal that a program is compiled, until the result is dropped.
pub(super) fn compiling(name: &str, environment: &Environment) -> ProgressBar {
    if !environment.progress {
        return ProgressBar::hidden();
    }
    let bar = ProgressBar::new_spinner().with_message(format!("compiling {name}"));
    bar.set_style(ProgressStyle::with_template("{spinner} {msg} ({elapsed})").expect("the template is valid"));
    bar.enable_steady_tick(Duration::from_millis(100));
    bar
}

/// The variable that chooses the compiler of programs.
const COMPILER: &str = "RAFTBOX_COMPILER";

/// Compiles a module to machine code, or loads it from the cache. `name` is its name in messages.
pub(super) fn compile(name: &str, module: &[u8], environment: &Environment) -> Result<Program, CliError> {
    let compiler = match &*std::env::var_os(COMPILER).unwrap_or_default().to_string_lossy() {
        "" | "optimizing" => Compiler::Optimizing,
        "baseline" => Compiler::Baseline,
        other => return Err(wrong(format!("{COMPILER} is {other:?}; expected baseline or optimizing"))),
    };
    let _shown = compiling(&format!("{name} to machine code, {} MB", module.len().div_ceil(1_000_000)), environment);
    Program::with_compiler(module, environment.cache.as_deref(), compiler)
        .map_err(|failure| wrong(format!("{name}: {failure}")))
}

/// Something that runs under seeds: a program, or a cluster of them.
pub(super) struct Unit<'a> {
    pub(super) name: &'a str,
    /// Everything but the seed that determines a run.
    pub(super) identity: String,
    /// Runs a seed.
    pub(super) run: &'a (dyn Fn(u64) -> Result<Ran, Abort> + Sync),
    /// Returns the command that runs a seed again.
    pub(super) command: &'a (dyn Fn(u64) -> String + Sync),
    /// Whether the output of a passing run is printed.
    pub(super) is_verbose: bool,
}

/// A run, with its failures: names and messages.
#[derive(PartialEq, Eq)]
pub(super) struct Ran {
    pub(super) run: Run,
    pub(super) failures: Vec<(String, String)>,
}

/// A program that runs alone.
pub(super) struct Single {
    pub(super) program: Program,
    pub(super) settings: Settings,
    /// Its tests, if each runs in an instance of its own.
    pub(super) tests: Option<Tests>,
    /// Finds the failures in the output of a program that failed.
    failures: fn(&str) -> Vec<(String, String)>,
}

impl Single {
    /// Compiles a module. `name` is its name in errors.
    pub(super) fn new(
        name: &str,
        module: &[u8],
        settings: Settings,
        failures: fn(&str) -> Vec<(String, String)>,
        options: &Options,
        environment: &Environment,
    ) -> Result<Self, CliError> {
        let program = compile(name, module, environment)?;
        let settings = Settings { hashes: options.twice, ends: Some(interrupts::ends_seeds()), ..settings };
        Ok(Self { program, settings, tests: None, failures })
    }

    /// Returns everything but the seed that determines a run.
    pub(super) fn identity(&self, module: &[u8]) -> String {
        let Settings { args, environment, mounts, .. } = &self.settings;
        format!("{args:?} {environment:?} {mounts:?} {}", sha256(module))
    }

    /// Runs a seed.
    pub(super) fn run(&self, seed: u64, options: &Options) -> Result<Ran, Abort> {
        self.run_with(seed, options, Plan { choice: options.interrupt.clone(), ..Plan::default() })
    }

    /// Runs a seed with other interruptions than those of the options, or with a report on them.
    pub(super) fn run_with(&self, seed: u64, options: &Options, interrupt: Plan) -> Result<Ran, Abort> {
        let settings = Settings { interrupt, ..self.settings.clone() };
        let run = |settings: &Settings| self.program.run(settings, seed, options.schedule(seed));
        if let Some(tests) = &self.tests {
            return tests.run(&settings, run).map(|(run, failures)| Ran { run, failures }).map_err(aborted);
        }
        let run = run(&settings).map_err(aborted)?;
        let mut failures = Vec::new();
        if run.ending != Ending::Exit(0) {
            failures = (self.failures)(&String::from_utf8_lossy(&run.output));
            if failures.is_empty() {
                let what = match &run.ending {
                    Ending::Exit(code) => format!("exit code {code}"),
                    ending => ending.describe().unwrap_or_default().lines().next().unwrap_or_default().to_owned(),
                };
                failures.push(("program".into(), what));
            }
        }
        Ok(Ran { run, failures })
    }
}

/// The result of a program.
pub(super) struct Tested {
    pub(super) suite: TestSuite,
    pub(super) code: u8,
    /// The first seed that failed.
    pub(super) first: Option<u64>,
    /// The error of a file that could not be written, after all results.
    pub(super) written: Result<(), CliError>,
}

/// Returns the more important one of two exit codes. A failure counts more than an interrupt.
pub(super) fn worse(one: u8, other: u8) -> u8 {
    match (one, other) {
        (code::VIOLATED, _) | (_, code::VIOLATED) => code::VIOLATED,
        _ => one.max(other),
    }
}

pub(super) fn aborted(failure: raftbox_programs::Failure) -> Abort {
    Abort(failure.0)
}

impl Unit<'_> {
    /// Runs the seeds of the options, and prints the results.
    pub(super) fn run(
        &self,
        options: &Options,
        environment: &Environment,
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> Result<Tested, CliError> {
        let (seeds, is_single) = (options.range(), options.single().is_some());
        let (last, coverage) = (Mutex::new(None), Coverage::default());
        let is_ended = || interrupts::ends_seeds().load(Ordering::Relaxed);
        let one = |(): &mut (), seed: u64| -> Result<Option<Outcome>, Abort> {
            let run = || match (self.run)(seed) {
                Err(_) if is_ended() => Ok(None),
                ran => ran.map(Some),
            };
            let Some(ran) = run()? else { return Ok(None) };
            let mut outcome = outcome(seed, &ran);
            if options.twice && run()?.is_some_and(|again| again != ran) {
                let what = "two runs of this seed differ in their output, time or memory".to_owned();
                outcome.broken.insert(0, Broken { property: DETERMINISM.into(), event: Some(0), what });
            }
            if is_ended() {
                // The run may have ended early, so its result means nothing.
                return Ok(None);
            }
            coverage.add(seed, &ran.run.interruptions.covered);
            *last.lock().expect("no thread fails with it") = Some(ran.run);
            Ok(Some(outcome))
        };
        let json_line = |seed: u64, broken: &[Broken]| self.json(seed, broken);
        let wording = Wording {
            command: self.command,
            failure: |broken| format!("{}: {}", broken.property, broken.what),
            failed: "failed in",
            line: (!options.is_text()).then_some(&json_line as Line<'_>),
        };
        let mut book = Book::open(options.execution.ledger.as_deref(), self.run_name(options), |text| {
            Before::named(text, &self.run_name(options))
        })?;
        let execution = &options.execution;
        let all = Seeds {
            seeds: seeds.clone(),
            execution,
            shows_life: options.is_text() && !is_single,
            wording: &wording,
            environment,
        };
        // A single run prints its whole output instead of a summary.
        let (mut nowhere, is_text) = (std::io::sink(), options.is_text());
        let findings: &mut dyn Write = if is_single && is_text { &mut nowhere } else { out };
        let mut findings = Patient::new(findings);
        let (found, ended) = all.run(&mut book, || Ok(()), one, &mut findings, err);
        let written = files::all_written([book.finish(), findings.finish()]);
        ended?;
        let last = last.into_inner().expect("no thread fails with it");
        match last {
            _ if !is_text => {
                let mut summary = found.json(&wording);
                (summary["program"], summary["coverage"]) = (self.name.into(), json!(coverage.summary()));
                writeln!(out, "{summary}")?;
            }
            Some(run) if is_single => self.tell_run(seeds.start, &run, &found, out)?,
            last => {
                self.tell(&found, last.as_ref().map_or("", remark), out)?;
                wording.tell_causes(&found.causes, found.first(), environment, out)?;
                coverage.summary().map_or(Ok(()), |summary| writeln!(out, "  {FAINT}{summary}{FAINT:#}"))?;
            }
        }
        out.flush()?;
        let code = if found.broken.is_empty() { found.interrupted().unwrap_or(code::WELL) } else { code::VIOLATED };
        let first = found.first();
        Ok(Tested { suite: suite(self.name, &seeds, &found, &wording), code, first, written })
    }

    /// Returns the name of the runs in a ledger. It depends on everything but the seed.
    fn run_name(&self, options: &Options) -> String {
        let name = format!("{} {}{}", self.name, self.identity, options.flags(0));
        sha256(name.as_bytes())[..32].to_owned()
    }

    fn json(&self, seed: u64, broken: &[Broken]) -> String {
        let failures: Vec<_> = broken.iter().map(|one| json!({ "name": one.property, "message": one.what })).collect();
        json!({ "program": self.name, "seed": seed, "failures": failures, "command": (self.command)(seed) }).to_string()
    }

    /// Prints a single run, in the form of `go test`.
    fn tell_run(&self, seed: u64, run: &Run, found: &Found, out: &mut dyn Write) -> Result<(), CliError> {
        let is_well = found.broken.is_empty();
        if !is_well || self.is_verbose {
            out.write_all(&run.output)?;
            if !run.output.is_empty() && !run.output.ends_with(b"\n") {
                writeln!(out)?;
            }
        }
        // After the word FAIL at the end of a Go test everybody expects this code.
        if let Ending::Exit(code) = run.ending
            && code != 0
            && !(code == 1 && run.output.ends_with(b"FAIL\n"))
        {
            writeln!(out, "{}", exit_status(code))?;
        }
        writeln!(out, "{}{}", status(self.name, is_well, run.time), remark(run))?;
        for broken in found.broken.values().flatten().filter(|broken| broken.property == DETERMINISM) {
            writeln!(out, "{}: {}", broken.property, broken.what)?;
        }
        if !is_well {
            writeln!(out, "  {FAINT}{}{FAINT:#}", (self.command)(seed))?;
        }
        Ok(())
    }

    /// Prints the summary of many runs, with a remark at its end.
    fn tell(&self, found: &Found, remark: &str, out: &mut dyn Write) -> Result<(), CliError> {
        for seed in &found.mended {
            writeln!(out, "{GOOD}✓{GOOD:#} seed {seed} failed before, and passes now")?;
        }
        let (failed, ran) = (found.broken.len(), counted(found.ran));
        let rest = found.reason().map_or_else(|| remark.to_owned(), |reason| format!("; {reason}"));
        match (failed, found.stopped) {
            (0, None | Some(Stop::Budget)) => writeln!(out, "ok  \t{}\t{ran}{rest}", self.name)?,
            (0, _) => writeln!(out, "?   \t{}\t{ran}{rest}", self.name)?,
            _ => writeln!(out, "FAIL\t{}\t{failed} of {ran} failed{rest}", self.name)?,
        }
        Ok(())
    }
}

/// The end of the output of a Go test program that ran no test, for example because of a mistake in `-run`.
const NO_TESTS: &[u8] = b"testing: warning: no tests to run\nPASS\n";

/// Returns the remark of `go test` about a run without tests.
fn remark(run: &Run) -> &'static str {
    if run.output.ends_with(NO_TESTS) { " [no tests to run]" } else { "" }
}

/// Describes an exit code, as `go test` does. A program that dies of a signal has 128 and its number.
fn exit_status(code: u32) -> String {
    const SIGNALS: [(u32, &str); 9] = [
        (1, "hangup"),
        (2, "interrupt"),
        (3, "quit"),
        (6, "aborted"),
        (9, "killed"),
        (10, "user defined signal 1"),
        (12, "user defined signal 2"),
        (14, "alarm clock"),
        (15, "terminated"),
    ];
    let signal = SIGNALS.iter().find(|(number, _)| code == 128 + number);
    signal.map_or_else(|| format!("exit status {code}"), |(_, name)| format!("signal: {name}"))
}

/// Returns the last line of a single run, in the form of `go test`. `time` is in nanoseconds.
pub(super) fn status(name: &str, is_well: bool, time: u64) -> String {
    let word = if is_well { "ok  " } else { "FAIL" };
    format!("{word}\t{name}\t{}", seconds(time / 1_000).replace(' ', ""))
}

/// Returns a hash of the ending, the time and the output of a run.
pub(super) fn digest(ran: &Ran) -> Digest {
    let Run { ending, time, looks, output, .. } = &ran.run;
    let end = format!("{ending:?} {time} {looks}");
    Digest(xxhash_rust::xxh3::xxh3_128(&[end.as_bytes(), output].concat()))
}

/// Returns the outcome of a run for the ledger and the reports.
fn outcome(seed: u64, ran: &Ran) -> Outcome {
    let Ran { run, failures } = ran;
    let broken = |(property, what): &(String, String)| Broken {
        property: property.clone(),
        event: Some(run.looks),
        what: what.clone(),
    };
    let broken = failures.iter().map(broken).collect();
    Outcome { seed, digest: digest(ran), events: run.looks, broken, tally: Tally::default() }
}

/// Runs a WASI command.
pub(super) fn test(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, CliError> {
    args.options.execution.check_junit()?;
    let module = files::read(&args.program, "WASI command; `cargo build --target wasm32-wasip1` makes one")?;
    if !args.dir.is_dir() {
        return Err(wrong(format!("--dir {}: there is no such folder", args.dir.display())));
    }
    let path = args.program.to_string_lossy();
    let mut settings = Settings::new(path.rsplit(['/', '\\']).next().unwrap_or(&path).to_owned());
    settings.args.extend(args.args.iter().cloned());
    settings.environment.retain(|(name, _)| args.env.iter().all(|(given, _)| given != name));
    settings.environment.extend(args.env.iter().cloned());
    settings.mounts = vec![("/".into(), args.dir.clone())];
    let command = |seed| {
        let mut words = format!("raftbox test {}{}", quoted(&path), args.options.flags(seed));
        if args.dir.as_os_str() != "." {
            words += &format!(" --dir {}", quoted(&args.dir.to_string_lossy()));
        }
        words.extend(args.env.iter().map(|(name, value)| format!(" --env {}", quoted(&format!("{name}={value}")))));
        let program_args = args.args.iter().map(|arg| format!(" {}", quoted(arg))).collect::<String>();
        if program_args.is_empty() { words } else { format!("{words} --{program_args}") }
    };
    let single = Single::new(&path, &module, settings, |_| Vec::new(), &args.options, environment)?;
    let run = |seed| single.run(seed, &args.options);
    let unit = Unit { name: &path, identity: single.identity(&module), run: &run, command: &command, is_verbose: true };
    let tested = unit.run(&args.options, environment, out, err)?;
    files::all_written([tested.written, args.options.execution.write_junit("raftbox test", vec![tested.suite])])?;
    Ok(tested.code)
}
