//! Runs a compiled test program under a seed, judges the run, and shrinks its interruptions.

use super::{Binary, Language};
use crate::check::reasons;
use crate::environment::{ENDS_SEEDS, Environment};
use crate::event::trace::Digest;
use crate::event::units::Span;
use crate::scenario::plan::sha256;
use crate::sim::engine::Abort;
use crate::tools::error::wrong;
use crate::tools::hunt::DETERMINISM;
use crate::tools::hunt::causes::{Tested, key};
use crate::tools::hunt::coverage::Coverage;
use crate::tools::hunt::ledger::{self, Before};
use crate::tools::hunt::tally::Tally;
use crate::tools::search::{About, Subject, Worker};
use crate::tools::shrink::minimize;
use crate::{Error, Failure, Outcome};
use raftbox_programs::interrupt::{Choice, Plan, Step};
use raftbox_programs::{Ending, Order, Outcome as Run, Program, Schedule, Settings};
use raftbox_toolchain::rust::harness::{self, Tests};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of runs after which shrinking keeps its best result.
const RUNS_MAX: u32 = 1_000;
/// The most interruptions that a story and a command list.
const SHOWN_MAX: usize = 50;

/// The parts of the schedule that the user has chosen. Seeds draw the others.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scheduling {
    pub(crate) look: Option<Span>,
    pub(crate) oversleep: Option<Span>,
    pub(crate) order: Option<Order>,
    pub(crate) interrupt: Option<Choice>,
}

impl Scheduling {
    /// Returns the names and the values of these parts.
    pub(crate) fn chosen(&self) -> Vec<(&'static str, String)> {
        let [look, oversleep] = [self.look, self.oversleep].map(|span| span.map(|span| span.to_string()));
        let order = self.order.map(|order| if order == Order::Queue { "queue".into() } else { "shuffled".into() });
        let interrupt = self.interrupt.as_ref().map(Choice::to_string);
        let all = [("look", look), ("oversleep", oversleep), ("order", order), ("interrupt", interrupt)];
        all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// Returns them as flags, each with a leading space.
    pub(crate) fn flags(&self) -> String {
        self.chosen().iter().map(|(name, value)| format!(" --{name} {value}")).collect()
    }

    fn of(&self, seed: u64) -> Schedule {
        let drawn = Schedule::of(seed);
        let nanoseconds = |span: Option<Span>, drawn: u64| span.map_or(drawn, |span| span.0.saturating_mul(1_000));
        Schedule {
            look: nanoseconds(self.look, drawn.look),
            oversleep: nanoseconds(self.oversleep, drawn.oversleep),
            order: self.order.unwrap_or(drawn.order),
            ..drawn
        }
    }
}

/// A compiled test program.
pub(crate) struct Runner {
    pub(crate) binary: Binary,
    program: Program,
    /// Its tests, if each runs in an instance of its own.
    tests: Option<Tests>,
    scheduling: Scheduling,
    /// The words of the command that repeats a run, before and after the seed and the schedule.
    command: [String; 2],
}

/// A failure with the few interruptions that it needs.
pub(crate) struct Reduced {
    pub(crate) failure: Failure,
    /// The numbers of interruptions before and after.
    pub(crate) points: (usize, usize),
    pub(crate) runs: u32,
    pub(crate) story: Vec<Step>,
    /// The command that repeats it.
    pub(crate) command: String,
}

/// Gets each run of a search.
pub(crate) type See<'a> = &'a (dyn Fn(Run) + Sync);

impl Binary {
    /// Compiles the program to machine code. Returns `None` if its arguments select no Rust test.
    pub(crate) fn compile(
        self,
        command: [String; 2],
        scheduling: Scheduling,
        environment: &Environment,
    ) -> Result<Option<Runner>, Error> {
        let program = environment.compile(&self.name, &self.module)?;
        let only_prints = self.settings.args.iter().any(|arg| ["--list", "--help", "-h"].contains(&arg.as_str()));
        let tests = match self.language == Language::Rust && !only_prints {
            true => Tests::list(&program, &self.module, &self.settings).map_err(|failure| wrong(failure.0))?,
            false => None,
        };
        let has_tests = !tests.as_ref().is_some_and(Tests::is_empty);
        Ok(has_tests.then_some(Runner { binary: self, program, tests, scheduling, command }))
    }
}

impl Runner {
    fn command(&self, scheduling: &Scheduling) -> [String; 2] {
        let [before, after] = &self.command;
        [format!("raftbox {before} --seeds "), format!("{}{after}", scheduling.flags())]
    }

    /// Returns the settings of a run with the interruptions of its seed, or with those that the user chose.
    fn settings(&self, hashes: bool) -> Settings {
        let interrupt = Plan { choice: self.scheduling.interrupt.clone(), ..Plan::default() };
        Settings { interrupt, hashes, ends: Some(&ENDS_SEEDS), ..self.binary.settings.clone() }
    }

    /// Runs a seed, and returns the run with its failures.
    fn run(&self, seed: u64, settings: &Settings) -> Result<(Run, Vec<Failure>), Abort> {
        let start = |settings: &Settings| self.program.run(settings, seed, self.scheduling.of(seed));
        let (run, failed) = match &self.tests {
            Some(tests) => tests.run(settings, start)?,
            None => start(settings).map(|run| (self.failed(&run, seed), run)).map(|(failed, run)| (run, failed))?,
        };
        let failures = failed.into_iter().map(|(property, what)| Failure { property, event: Some(run.looks), what });
        let failures = failures.collect();
        Ok((run, failures))
    }

    /// Returns the failed tests of a program that runs them all in one instance, each with its reason.
    fn failed(&self, run: &Run, seed: u64) -> Vec<(String, String)> {
        let output = String::from_utf8_lossy(&run.output);
        let ended = match &run.ending {
            Ending::Exit(0) => return Vec::new(),
            Ending::Exit(code) => exit(*code, &output),
            ending => ending.describe().unwrap_or_default().lines().next().unwrap_or_default().to_owned(),
        };
        let what = match self.binary.language {
            Language::Rust => harness::message(&output),
            Language::Wasi => reasons::crash(&output).filter(|reason| !reason.starts_with("raftbox: ")),
            Language::Go => {
                let mut failed = reasons::failed_tests(&output, &|file, line| self.is_log(file, line));
                // `log.Fatal` and `os.Exit` end the program in the middle of a test.
                if failed.is_empty() || !output.ends_with("FAIL\n") && reasons::crash(&output).is_none() {
                    failed.push((self.exiting(&output, &ended, seed).unwrap_or_else(|| PROGRAM.into()), ended));
                }
                return failed;
            }
        };
        vec![(PROGRAM.into(), what.unwrap_or(ended))]
    }

    /// Says whether a line in the package of a Go test only logs, as far as its text shows.
    fn is_log(&self, file: &str, line: usize) -> Option<bool> {
        let Settings { environment, disk, .. } = &self.binary.settings;
        let (_, folder) = environment.iter().find(|(name, _)| name == "PWD")?;
        let source = String::from_utf8(disk.read(&Path::new(folder).join(file))).ok()?;
        let line = source.lines().nth(line.checked_sub(1)?)?;
        let has = |calls: &[&str]| calls.iter().any(|call| line.contains(call));
        has(&[".Log(", ".Logf("]).then_some(true).or(has(&[".Error", ".Fatal", "assert.", "require."]).then_some(false))
    }

    /// Returns the Go test that has ended its program. Go names tests only with `-v`, which can change the run. So its answer counts
    /// only if that run ends in the same way.
    fn exiting(&self, output: &str, ended: &str, seed: u64) -> Option<String> {
        let with = |flag: &str| {
            let mut settings = self.settings(false);
            settings.args.insert(1, flag.to_owned());
            let Run { ending, output, .. } = self.program.run(&settings, seed, self.scheduling.of(seed)).ok()?;
            Some((ending, String::from_utf8_lossy(&output).into_owned()))
        };
        let running = |output: &str| {
            let line = output.lines().rfind(|line| ["=== ", "--- "].iter().any(|start| line.starts_with(start)))?;
            Some(line.strip_prefix("=== ")?.split([' ', '/']).filter(|word| !word.is_empty()).nth(1)?.to_owned())
        };
        let only = || {
            let args = &self.binary.settings.args;
            let pattern = args.iter().rev().find_map(|arg| arg.strip_prefix("-test.run=")).unwrap_or(".");
            let (ending, list) = with(&format!("-test.list={}", pattern.split('/').next()?))?;
            let tests: Vec<&str> = list.lines().filter(|line| line.starts_with("Test")).collect();
            (ending == Ending::Exit(0) && tests.len() == 1 && !output.ends_with("PASS\n")).then(|| tests[0].to_owned())
        };
        running(output).or_else(only).or_else(|| match with("-test.v=true")? {
            (Ending::Exit(code), output) if key("", &exit(code, &output)) == key("", ended) => running(&output),
            _ => None,
        })
    }

    /// Runs a seed of several programs, and judges it. With `twice`, each runs a second time.
    pub(crate) fn outcome(all: &[Self], seed: u64, twice: bool, see: See<'_>) -> Result<Outcome, Abort> {
        let mut outcome = Outcome { seed, digest: Digest(0), events: 0, broken: Vec::new(), tally: Tally::default() };
        for runner in all {
            let settings = runner.settings(twice);
            let (run, failures) = runner.run(seed, &settings)?;
            if twice && runner.run(seed, &settings)?.0 != run {
                let what = "two runs of this seed differ in their output, time or memory".to_owned();
                outcome.broken.insert(0, Failure { property: DETERMINISM.into(), event: Some(0), what });
            }
            outcome.digest = Digest(outcome.digest.0.rotate_left(1) ^ run.digest().0);
            outcome.events += run.looks;
            outcome.broken.extend(failures);
            outcome.tally.coverage.merge(&Coverage::of(seed, run.interruptions.covered.iter().copied()));
            see(run);
        }
        Ok(outcome)
    }

    /// Returns what several programs print in a seed.
    pub(crate) fn output(all: &[Self], seed: u64) -> Result<String, Abort> {
        let output =
            |one: &Self| Ok(String::from_utf8_lossy(&one.run(seed, &one.settings(false))?.0.output).into_owned());
        all.iter().map(output).collect()
    }

    /// Returns at least one program for a search with the report of this command.
    pub(crate) fn subject<'a>(all: &'a [Self], tool: &str, see: See<'a>) -> Subject<'a> {
        let (first, flags) = (&all[0], all[0].scheduling.flags());
        let each =
            |part: &dyn Fn(&Binary) -> String| all.iter().map(|one| part(&one.binary)).collect::<Vec<_>>().join(", ");
        let name = each(&|binary| binary.name.clone());
        let plan = each(&|binary| binary.settings.args.join("\0")) + &flags;
        let variables = |binary: &Binary| serde_json::json!(binary.settings.environment).to_string();
        let modules = each(&|binary| sha256(&binary.module) + &variables(binary));
        let (run, Settings { args, environment, mounts, .. }) =
            (ledger::name_of((each(&Binary::package) + &plan).as_bytes(), &modules), &first.binary.settings);
        let earlier =
            format!("{name} {args:?} {environment:?} {mounts:?} {} --seeds 0{flags}", sha256(&first.binary.module));
        let (command, scenario) = (Some(first.command(&first.scheduling)), (each(&Binary::package), 0));
        let worker = move |twice| -> Result<Worker<'a>, Abort> {
            Ok(Box::new(move |seed| {
                let outcome = Self::outcome(all, seed, twice, see);
                // The run may have ended early, so its result means nothing.
                if ENDS_SEEDS.load(Ordering::Relaxed) { Ok(None) } else { outcome.map(Some) }
            }))
        };
        Subject {
            about: About { tested: Tested::Test, tool: tool.to_owned(), name, scenario, command, ..About::default() },
            run: run.clone(),
            before: Box::new(move |text| Before::of_programs(text, &run, &earlier)),
            worker: Box::new(worker),
            story: Box::new(|seed| Self::output(all, seed)),
        }
    }

    /// Reduces the first failure of a seed to the fewest interruptions. `ends` stops the search with its best result.
    pub(crate) fn shrink(&self, seed: u64, ends: &AtomicBool) -> Result<Option<Reduced>, Abort> {
        let run = |choice, tells| {
            self.run(seed, &Settings { interrupt: Plan { choice, lists: true, tells }, ..self.settings(false) })
        };
        let (first, failures) = run(self.scheduling.interrupt.clone(), false)?;
        let Some(failure) = failures.into_iter().next() else { return Ok(None) };
        let (mut points, mut runs) = (first.interruptions.points, 1);
        let before = points.len();
        let mut fails = |points: &[_]| -> Result<bool, Option<Abort>> {
            if runs == RUNS_MAX || ends.load(Ordering::Relaxed) {
                return Err(None);
            }
            runs += 1;
            let (_, failures) = run(Some(Choice::At(points.to_vec())), false).map_err(Some)?;
            Ok(failures.first().is_some_and(|other| other.property == failure.property))
        };
        let reduced: Result<(), Option<Abort>> = fails(&[]).and_then(|needs_none| {
            points.retain(|_| !needs_none);
            minimize(&mut points, &mut fails)
        });
        reduced.err().flatten().map_or(Ok(()), Err)?;
        let (after, mut scheduling) = (points.len(), self.scheduling.clone());
        if after <= SHOWN_MAX {
            scheduling.interrupt = Some(Choice::At(points));
        }
        let (last, again) = run(scheduling.interrupt.clone(), after <= SHOWN_MAX)?;
        let (failure, command) =
            (again.into_iter().next().unwrap_or(failure), self.command(&scheduling).join(&seed.to_string()));
        Ok(Some(Reduced { failure, points: (before, after), runs, story: last.interruptions.story, command }))
    }
}

/// The name of a failure that belongs to no test.
const PROGRAM: &str = "program";

/// Describes an exit with the line before it, which often has the reason.
fn exit(code: u32, output: &str) -> String {
    let line = reasons::last_line(output).map(|line| format!("; its last line: {line}"));
    format!("exit code {code}{}", line.unwrap_or_default())
}
