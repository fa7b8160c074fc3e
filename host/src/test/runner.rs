//! Runs a compiled test program under a seed, judges the run, and shrinks its interruptions.

use super::build::{Binary, Language};
use super::count::{self, GoCounter};
use super::go::{self, Start};
use super::judge::{ByOutput, Failed, Judge, PROGRAM, ended};
use super::lab::{self, Lab, Steps};
use super::raft;
use crate::Error;
use crate::compat::v0_1_4;
use crate::environment::{ENDS_SEEDS, Environment, quoted};
use crate::inputs::Disks;
use raftbox_check::reasons;
use raftbox_check::{OWN_PROPERTIES, assertions};
use raftbox_course::{Names, Report, RulesOff};
use raftbox_event::trace::Digest;
use raftbox_programs::interrupt::{Choice, Plan, Step};
use raftbox_programs::{Ending, Outcome as Run, Program, Schedule, Settings, WrittenFile};
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::sha256;
use raftbox_scenario::schedule::Overrides;
use raftbox_sim::engine::Abort;
use raftbox_toolchain::census::{Census, LeftOut, Reason};
use raftbox_toolchain::go::harness::{can_skip, selecting};
use raftbox_toolchain::rust::harness;
use raftbox_tools::error::wrong;
use raftbox_tools::hunt::DETERMINISM;
use raftbox_tools::hunt::Outcome;
use raftbox_tools::hunt::causes::Tested;
use raftbox_tools::hunt::coverage::Coverage;
use raftbox_tools::hunt::ledger::{self, Before};
use raftbox_tools::hunt::tally::Tally;
use raftbox_tools::scope::{Item, Topic};
use raftbox_tools::search::{About, Searchable, Worker};
use raftbox_tools::shrink::{minimize, without};
use raftbox_tools::trials;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;

/// The number of runs after which shrinking keeps its best result.
const RUNS_MAX: u32 = 1_000;
/// The most bytes of removed files that a run keeps for the user.
const REMOVED_BYTES_MAX: usize = 256 << 20;
/// The most interruptions that a story and a command list.
const SHOWN_MAX: usize = 50;

/// The parts of the schedule that the user has chosen. Seeds draw the others.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scheduling {
    pub(crate) fixed: Overrides,
    /// The steps of raftbox's own faults, which run in place of a course's tests.
    pub(crate) steps: Option<Steps>,
    /// Whether a broken rule of Raft fails its test.
    pub(crate) is_strict: bool,
}

impl Scheduling {
    /// Completes the words of a command that repeats a run, before and after its seed.
    pub(crate) fn command(&self, [before, after]: &[String; 2]) -> [String; 2] {
        [format!("raftbox {before} --seeds "), format!("{}{after}", self.flags())]
    }

    /// Returns them as flags, each with a leading space.
    pub(crate) fn flags(&self) -> String {
        let chosen =
            self.fixed.settings().into_iter().map(|(name, value)| format!(" --{} {value}", name.replace('_', "-")));
        let strict = self.is_strict.then(|| " --strict-raft".to_owned());
        chosen.chain(self.steps.as_ref().map(Steps::flags)).chain(strict).collect()
    }
}

/// The tests of a program, if each runs in an instance of its own.
#[derive(Default)]
enum Tests {
    #[default]
    Together,
    Go(go::Tests),
    Rust(harness::Tests),
}

/// The run of a seed, with its failures.
pub(super) struct Judged {
    run: Run,
    census: Census,
    /// Whether its Go tests fail only in one instance.
    is_shared: bool,
    pub(super) failures: Vec<Failure>,
    /// The report of the watcher, if the program is a lab.
    pub(super) watched: Report,
}

/// A compiled test program.
pub(crate) struct Runner {
    pub(crate) binary: Binary,
    program: Program,
    tests: Tests,
    /// Counts Go tests that run together.
    counter: GoCounter,
    /// The names of the fields in its messages, if it is the lab of a course.
    pub(super) lab: Option<Names>,
    pub(super) scheduling: Scheduling,
    /// The words of the command that repeats a run, before and after the seed and the schedule.
    command: [String; 2],
}

/// A test program after its compilation.
pub(crate) enum Compiled {
    Tests(Box<Runner>),
    /// There is nothing to run: the arguments select no test, or only tests that the build has left out.
    Nothing(LeftOut),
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

/// Gets each run of a search, with the report of its watcher.
pub(crate) type See<'a> = &'a (dyn Fn(Run, Report) + Sync);

impl Binary {
    /// Whether the user wants a list or the help, and no run of the tests.
    fn only_prints(&self) -> bool {
        let flags = ["--list", "--help", "-h", "-test.list"];
        self.settings.args.iter().any(|arg| flags.contains(&arg.split('=').next().unwrap_or(arg)))
    }

    /// Compiles the program to machine code.
    pub(crate) fn compile(
        mut self,
        command: [String; 2],
        scheduling: Scheduling,
        environment: &Environment,
    ) -> Result<Compiled, Error> {
        self.left_out
            .retain(|(_, name)| self.language != Language::Rust || harness::selects(&self.settings.args, name));
        if self.module.is_empty() {
            return Ok(Compiled::Nothing(self.left_out));
        }
        let vary = scheduling.fixed.vary.unwrap_or_default();
        if let Some(kind) = vary.iter().find(|kind| kind.cuts_tcp()) {
            return Err(wrong(format!("--vary {kind} applies only between the machines of a cluster")));
        }
        if self.settings.supported(vary) != vary {
            let needed = if vary.before_6() == vary { 5 } else { 6 };
            return Err(wrong(format!(
                "--vary needs schedule {needed}, but {} was built for an earlier one",
                self.name
            )));
        }
        let program = environment.compile(&self.name, &self.module)?;
        let is_watched = raftbox_programs::has_reports(&self.module);
        let lab = is_watched.then(|| lab::names(&self.settings)).transpose()?;
        let tests = match self.language {
            Language::Rust if !self.only_prints() => {
                let tests = harness::Tests::list(&program, &self.module, &self.settings);
                tests.map_err(|failure| wrong(failure.0))?.map(Tests::Rust)
            }
            Language::Go if self.runs_apart && scheduling.steps.is_none() => {
                go::Tests::list(&program, &self.settings, can_skip(&self.module)).map(Tests::Go)
            }
            _ => None,
        };
        let tests = tests.unwrap_or_default();
        let lacks = |name: &str| matches!(&tests, Tests::Rust(tests) if !tests.has(name));
        self.left_out.retain(|(reason, name)| *reason != Reason::Cfg || lacks(name));
        if matches!(&tests, Tests::Rust(tests) if tests.is_empty()) {
            return Ok(Compiled::Nothing(self.left_out));
        }
        let counter = GoCounter::default();
        Ok(Compiled::Tests(Box::new(Runner { binary: self, program, tests, counter, lab, scheduling, command })))
    }
}

impl Runner {
    /// Returns the same program with the Go tests of another pattern.
    fn selecting(&self, pattern: &str) -> Self {
        let settings = selecting(&self.binary.settings, pattern);
        let tests = go::Tests::list(&self.program, &settings, false).map_or(Tests::Together, Tests::Go);
        self.with(settings, tests, self.scheduling.clone())
    }

    /// Returns the same program with only one test, if that can run alone.
    pub(super) fn only(&self, test: &str) -> Option<Self> {
        match &self.tests {
            Tests::Go(tests) => Some(self.selecting(&tests.pattern(test)?)),
            Tests::Rust(tests) => {
                Some(self.with(self.binary.settings.clone(), Tests::Rust(tests.only(test)?), self.scheduling.clone()))
            }
            Tests::Together => None,
        }
    }

    /// Returns the same program with other steps of raftbox's own faults.
    pub(super) fn with_steps(&self, steps: Steps) -> Self {
        self.with(
            self.binary.settings.clone(),
            Tests::Together,
            Scheduling { steps: Some(steps), ..self.scheduling.clone() },
        )
    }

    fn with(&self, settings: Settings, tests: Tests, scheduling: Scheduling) -> Self {
        let binary = Binary {
            name: self.binary.name.clone(),
            module: Vec::new(),
            left_out: Vec::new(),
            settings,
            ..self.binary
        };
        Self {
            binary,
            program: self.program.clone(),
            tests,
            counter: GoCounter::default(),
            lab: self.lab.clone(),
            scheduling,
            command: self.command.clone(),
        }
    }

    /// Whether it is the lab of a course.
    pub(crate) fn is_watched(&self) -> bool {
        self.lab.is_some()
    }

    /// Returns the command that repeats a seed.
    pub(crate) fn repeating(&self, seed: u64) -> String {
        self.scheduling.command(&self.command).join(&seed.to_string())
    }

    /// Returns the settings of a run with the interruptions of its seed, or with those that the user chose.
    pub(super) fn settings(&self, hashes: bool) -> Settings {
        let interrupt = Plan { choice: self.scheduling.fixed.interrupt.clone(), ..Plan::default() };
        Settings { interrupt, hashes, ends: Some(&ENDS_SEEDS), ..self.binary.settings.clone() }
    }

    /// Runs a seed, and returns the run with its failures.
    pub(super) fn run(&self, seed: u64, settings: &Settings) -> Result<Judged, Abort> {
        let Some(names) = &self.lab else { return self.run_with(&mut ByOutput, seed, settings) };
        let mut lab = Lab::new(names, false);
        let judged = self.run_with(&mut lab, seed, settings)?;
        Ok(Judged { watched: lab.report, ..judged })
    }

    /// Does the same with this judge.
    pub(super) fn run_with<J: Judge>(&self, judge: &mut J, seed: u64, settings: &Settings) -> Result<Judged, Abort> {
        self.run_on(Schedule::of(seed).with(&self.scheduling.fixed), judge, seed, settings)
    }

    pub(super) fn run_on<J: Judge>(
        &self,
        schedule: Schedule,
        judge: &mut J,
        seed: u64,
        settings: &Settings,
    ) -> Result<Judged, Abort> {
        let stepped = self.scheduling.steps.as_ref().map(|steps| steps.settings(settings, seed));
        let settings = stepped.as_ref().unwrap_or(settings);
        let start = |judge: &J, settings: &Settings| {
            let program = &self.program;
            let mut run = if settings.has_schedule_5 || self.scheduling.fixed.loop_pause.is_some() {
                judge.run(program, settings, seed, schedule)
            } else {
                v0_1_4::run_fairly(judge, program, settings, seed, schedule)
            };
            // If a test passes, its long loops are not reported.
            if let Ok((run, _)) = &mut run
                && run.ending == Ending::Exit(0)
                && settings.has_schedule_5
            {
                run.loops.clear();
            }
            // An empty piece tells the listener that an instance has ended.
            settings.listener.iter().for_each(|listener| drop(listener.send(Vec::new())));
            run
        };
        let without_notes = |settings: &Settings| start(judge, settings).map(|(run, _)| run);
        let (mut run, mut failed, census) = match &self.tests {
            Tests::Rust(tests) => {
                tests.run(seed, settings, |settings| harness::with_calls(seed, settings, &without_notes))?
            }
            Tests::Go(tests) => tests.run(judge, &self.program, settings, start)?,
            Tests::Together => {
                let (mut run, notes) = start(judge, settings)?;
                let mut failed = self.failed(&run, settings, &without_notes);
                let name = failed.first().map_or(PROGRAM, |(name, _)| name).to_owned();
                let is_go = self.binary.language == Language::Go;
                let census =
                    if !failed.is_empty() || J::has_worked(&notes) || stepped.is_some() || self.binary.only_prints() {
                        Census::of(failed.len().max(1))
                    } else if is_go {
                        self.counter.count(
                            &run,
                            "all tests, unless TestMain calls m.Run",
                            &self.program,
                            settings,
                            &without_notes,
                        )?
                    } else {
                        count::of_program(&run)
                    };
                let mut account = judge.review(notes, &run, &name, &mut failed);
                account.extend(is_go.then(|| go::name_limits(&mut failed)));
                run.output.extend(account.as_bytes());
                settings.listener.iter().for_each(|listener| drop(listener.send(account.clone().into())));
                (run, failed, census)
            }
        };
        let together = |settings: &Settings| start(judge, settings).map(|(run, _)| run);
        let shared = if failed.is_empty() { self.run_together(seed, run.time, settings, &together)? } else { None };
        let is_shared = shared.is_some();
        if let Some(shared) = shared {
            (run, failed) = shared;
        }
        failed.extend(assertions::take(&mut run.output, &mut run.assertions).map(|what| (OWN_PROPERTIES.into(), what)));
        failed.extend(raft::broken(&run).filter(|_| self.scheduling.is_strict));
        if !failed.is_empty() && run.output.ends_with(b"\nPASS\n") {
            run.output.splice(run.output.len() - b"PASS\n".len().., *b"FAIL\n");
        }
        let failures = failed.into_iter().map(|(property, what)| Failure::new(&property, Some(run.clock_reads), what));
        Ok(Judged { failures: failures.collect(), run, census, is_shared, watched: Report::default() })
    }

    /// Runs Go tests in one instance if the seed does that, after they have passed in this time. Returns that run if it fails.
    fn run_together(
        &self,
        seed: u64,
        time: u64,
        settings: &Settings,
        start: Start<'_>,
    ) -> Result<Option<(Run, Failed)>, Abort> {
        let repeats = self.binary.repeats && seed == 0;
        let shares = matches!(&self.tests, Tests::Go(tests) if tests.also_run_together(seed, time, settings));
        if !self.binary.also_together || self.lab.is_some() || !shares && !repeats {
            return Ok(None);
        }
        let once = (None, "with the other tests in one process", "each test passes alone, but not with the others");
        let twice =
            (Some("-test.count=2"), "when the tests run twice in one process", "the tests pass once, but not twice");
        for (flag, condition, note) in [once].into_iter().chain(repeats.then_some(twice)) {
            let mut own = Settings { listener: None, ..settings.clone() };
            own.args.splice(1..1, flag.map(str::to_owned));
            let mut run = start(&own)?;
            let mut failed = self.failed(&run, &own, start);
            if failed.is_empty() {
                continue;
            }
            failed.iter_mut().for_each(|(_, what)| *what += &format!(" ({condition})"));
            run.output.splice(..0, format!("note: {note} in one process, as in `go test`\n").bytes());
            settings.listener.iter().for_each(|listener| drop(listener.send(go::without_result(&run.output).into())));
            return Ok(Some((run, failed)));
        }
        Ok(None)
    }

    /// Returns the failed tests of a program that runs them all in one instance, each with its reason.
    fn failed(&self, run: &Run, settings: &Settings, start: Start<'_>) -> Failed {
        if self.binary.language == Language::Go && self.scheduling.steps.is_none() {
            return go::failed_in(run, settings, &|| go::exiting(run, settings, start));
        }
        let Some(ended) = ended(run) else { return Vec::new() };
        let output = String::from_utf8_lossy(&run.output);
        let what = match self.binary.language {
            Language::Rust => harness::message(&output),
            Language::Wasi => reasons::crash(&output).filter(|reason| !reason.starts_with("raftbox: ")),
            Language::Go => {
                let what = reasons::crash(&output).or_else(|| reasons::last_line(&output));
                return vec![(lab::FAULTS.into(), what.unwrap_or(ended))];
            }
        };
        vec![(PROGRAM.into(), what.unwrap_or(ended))]
    }

    /// Runs a seed, and passes its output to `print` while it runs. The run has the files that it wrote and did not remove.
    #[allow(clippy::disallowed_methods, reason = "the run has one thread, and the other one only prints")]
    pub(crate) fn watch(&self, seed: u64, print: &mut dyn FnMut(&[u8]), see: See<'_>) -> Result<Outcome, Abort> {
        let ((listener, pieces), mut held) = (mpsc::channel::<Vec<u8>>(), Vec::new());
        let settings = Settings { listener: Some(listener), keeps_files: Some(0), ..self.settings(false) };
        let is_split = matches!(self.tests, Tests::Go(_));
        let ran = std::thread::scope(|scope| {
            let running = scope.spawn(move || self.run(seed, &settings));
            for piece in pieces {
                held.extend(assertions::shown(&piece).as_ref());
                // Hold back a trailing `PASS` or `FAIL` of a single Go test: only the result of all tests is printed, below.
                let (shown, is_last) = (if is_split { go::without_result(&held) } else { &held }, piece.is_empty());
                let end = if is_last || !is_split { shown.len() } else { go::certain(shown) };
                print(&held[..end]);
                held.drain(..if is_last { held.len() } else { end });
            }
            running.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        });
        let judged = ran?;
        if is_split {
            print(&judged.run.output[go::without_result(&judged.run.output).len()..]);
        }
        Self::sum(seed, [Ok((self, judged))].into_iter(), see)
    }

    /// Returns the files that the failed tests of a seed write, with those that they remove.
    pub(crate) fn files(&self, seed: u64) -> Result<Vec<WrittenFile>, Abort> {
        Ok(self.run(seed, &Settings { keeps_files: Some(REMOVED_BYTES_MAX), ..self.settings(false) })?.run.files)
    }

    /// Returns the outcome of a seed from the runs of its programs.
    fn sum<'a>(
        seed: u64,
        all: impl Iterator<Item = Result<(&'a Self, Judged), Abort>>,
        see: See<'_>,
    ) -> Result<Outcome, Abort> {
        let mut outcome = Outcome { seed, digest: Digest(0), events: 0, failures: Vec::new(), tally: Tally::default() };
        let mut tests = Census::default();
        for one in all {
            let (runner, Judged { run, census, failures, watched, .. }) = one?;
            Self::add(&mut outcome, &run, failures);
            tests.add(census);
            tests.left_out.extend_from_slice(&runner.binary.left_out);
            // The sum of several seeds keeps one reason for each name.
            for RulesOff { rules, why, .. } in &watched.off {
                outcome.tally.recorded.add(Topic::LeftOut, rules, Item::counted(1).because(why));
            }
            run.loops.iter().for_each(|place| outcome.tally.recorded.add_loop(place, "--loop-pause 0s"));
            raft::add_to_scope(&mut outcome.tally.recorded, &run, seed, runner.scheduling.is_strict);
            if run.excused > 0 {
                let item = Item { seed: Some(seed), ..Item::counted(run.excused).because("--loop-pause 10ms") };
                outcome.tally.recorded.add(Topic::Excused, "passed again without the pauses of a loop", item);
            }
            see(run, watched);
        }
        outcome.failures.sort_by_key(|failure| failure.property != DETERMINISM);
        outcome.tally.recorded.merge(&count::scope(&tests));
        Ok(outcome)
    }

    fn add(outcome: &mut Outcome, run: &Run, failures: Vec<Failure>) {
        outcome.digest = Digest(outcome.digest.0.rotate_left(1) ^ run.digest().0);
        outcome.events += run.clock_reads;
        outcome.failures.extend(failures);
        for (name, counts) in &run.assertions {
            let sum = outcome.tally.properties.entry(name.clone()).or_default();
            *sum = [sum[0] + counts[0], sum[1] + counts[1]];
        }
        outcome.tally.coverage.merge(&Coverage::of(outcome.seed, run.interruptions.covered.iter().copied()));
    }

    /// Runs a seed of several programs, and judges it. With `twice`, each runs a second time.
    pub(crate) fn outcome(all: &[Self], seed: u64, twice: bool, see: See<'_>) -> Result<Outcome, Abort> {
        let each = all.iter().map(|runner| {
            let settings = runner.settings(twice);
            let mut judged = runner.run(seed, &settings)?;
            let again = twice.then(|| runner.run(seed, &settings)).transpose()?;
            if again.is_some_and(|again| again.run != judged.run || again.watched != judged.watched) {
                let what = "two runs of this seed differ in their output, time or memory".to_owned();
                judged.failures.push(Failure::new(DETERMINISM, Some(0), what));
            }
            Ok((runner, judged))
        });
        Self::sum(seed, each, see)
    }

    /// Returns what several programs print in a seed.
    pub(crate) fn output(all: &[Self], seed: u64) -> Result<String, Abort> {
        let output =
            |one: &Self| Ok(String::from_utf8_lossy(&one.run(seed, &one.settings(false))?.run.output).into_owned());
        all.iter().map(output).collect()
    }

    /// Describes a search of these programs; `all` must not be empty. `tool` is the subcommand in whose style the result is printed.
    pub(crate) fn subject<'a>(all: &'a [Self], tool: &str, see: See<'a>) -> Searchable<'a> {
        let (first, flags) = (&all[0], all[0].scheduling.flags());
        let each =
            |part: &dyn Fn(&Binary) -> String| all.iter().map(|one| part(&one.binary)).collect::<Vec<_>>().join(", ");
        let name = each(&|binary| binary.name.clone());
        let plan =
            each(&|binary| binary.settings.args.join("\0") + if binary.repeats { " -count=2" } else { "" }) + &flags;
        let variables = |binary: &Binary| serde_json::json!(binary.settings.environment).to_string();
        let hashes = Vec::from_iter(all.iter().map(|one| sha256(&one.binary.module)));
        let modules = all.iter().zip(&hashes).map(|(one, hash)| format!("{hash}{}", variables(&one.binary)));
        let modules = Vec::from_iter(modules).join(", ");
        let (run, Settings { args, environment, mounts, .. }) =
            (ledger::name_of((each(&Binary::package) + &plan).as_bytes(), &modules), &first.binary.settings);
        let earlier = format!("{name} {args:?} {environment:?} {mounts:?} {} --seeds 0{flags}", hashes[0]);
        let (command, scenario) = (Some(first.scheduling.command(&first.command)), (each(&Binary::package), 0));
        let worker = move |twice| -> Result<Worker<'a>, Abort> {
            Ok(Box::new(move |seed| {
                let outcome = Self::outcome(all, seed, twice, see);
                // The run may have ended early, so its result means nothing.
                if ENDS_SEEDS.load(Ordering::Relaxed) { Ok(None) } else { outcome.map(Some) }
            }))
        };
        Searchable {
            about: About {
                tested: Tested::Test,
                tool: tool.to_owned(),
                name,
                scenario,
                command,
                scope: super::build::scope_of_builds(all.iter().map(|one| &one.binary.module)),
                ..About::default()
            },
            run: run.clone(),
            inputs: Some(Box::new(Disks(all.iter().map(|one| &one.binary.settings.disk).collect()))),
            before: Box::new(move |text| Before::of_programs(text, &run, &earlier)),
            worker: Box::new(worker),
            forecast: Some(Box::new(|started, remaining| {
                all.iter().for_each(|runner| runner.program.forecast(started, remaining));
            })),
            story: Box::new(|seed| Self::output(all, seed)),
        }
    }

    /// Reduces the first failure of a seed to the fewest interruptions. `ends` stops the search with its best result.
    pub(crate) fn shrink(&self, seed: u64, threads: usize, ends: &AtomicBool) -> Result<Option<Reduced>, Abort> {
        let with = |choice, tells| Settings {
            interrupt: Plan { choice, lists: true, tells, at_calls: false },
            ..self.settings(false)
        };
        let Judged { run: first, failures, is_shared, .. } =
            self.run(seed, &with(self.scheduling.fixed.interrupt.clone(), false))?;
        let Some(failure) = failures.into_iter().next() else { return Ok(None) };
        let pattern = match &self.tests {
            Tests::Go(tests) if !is_shared => tests.pattern(&failure.property),
            _ => None,
        };
        let alone = pattern.as_ref().map(|pattern| self.selecting(pattern));
        let run = |choice, tells| {
            let runner = alone.as_ref().unwrap_or(self);
            runner.run(seed, &Settings { args: runner.binary.settings.args.clone(), ..with(choice, tells) })
        };
        let mut points = first.interruptions.points;
        let before = points.len();
        let fails = |points| {
            Ok(run(Some(Choice::At(points)), false)?
                .failures
                .first()
                .is_some_and(|one| one.property == failure.property))
        };
        let runs = keep_needed(&mut points, threads, ends, &fails)?;
        let (after, mut scheduling) = (points.len(), self.scheduling.clone());
        if after <= SHOWN_MAX {
            scheduling.fixed.interrupt = Some(Choice::At(points));
        }
        let Judged { run: last, failures: again, .. } = run(scheduling.fixed.interrupt.clone(), after <= SHOWN_MAX)?;
        let selected = pattern.map(|pattern| format!(" -run {}", quoted(&pattern))).unwrap_or_default();
        let command = scheduling.command(&self.command).join(&seed.to_string()) + &selected;
        let failure = again.into_iter().next().unwrap_or(failure);
        Ok(Some(Reduced { failure, points: (before, after), runs, story: last.interruptions.story, command }))
    }
}

/// Removes items as long as `fails` is true for the remaining ones. Returns the number of runs, including the original one.
pub(super) fn keep_needed<T: Clone + Send>(
    items: &mut Vec<T>,
    threads: usize,
    ends: &AtomicBool,
    fails: &(dyn Fn(Vec<T>) -> Result<bool, Abort> + Sync),
) -> Result<u32, Abort> {
    let (mut runs, start) = (1, || -> trials::Runner<'_, _, _> { Box::new(|items, _| fails(items)) });
    let reduced = trials::on_threads(threads, &start, |trials| {
        let mut first = |items: &[_], gaps: &[Range<usize>]| {
            let mut numbers = 0..;
            let found = trials.run(gaps.iter().map(|gap| without(items, gap)), |ran| {
                runs += 1;
                match (numbers.next(), ran) {
                    _ if runs > RUNS_MAX || ends.load(Ordering::Relaxed) => ControlFlow::Break(Err(None)),
                    (_, Err(abort)) => ControlFlow::Break(Err(Some(abort))),
                    (number, Ok(true)) => ControlFlow::Break(Ok(number)),
                    _ => ControlFlow::Continue(()),
                }
            });
            found.unwrap_or(Ok(None))
        };
        let needs_none = first(items, std::slice::from_ref(&(0..items.len())))?.is_some();
        items.retain(|_| !needs_none);
        minimize(items, first)
    });
    reduced.err().flatten().map_or(Ok(runs), Err)
}
