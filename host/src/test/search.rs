//! Connects test programs to `Search`, which runs many seeds on all cores.
//!
//! A search knows nothing about tests. It takes a [`Searchable`], whose workers turn a seed into an [`Outcome`]. A
//! package can have several test programs, each with its [`Runner`]. A seed runs them all, and sums up their results:
//!
//! - the failures,
//! - the *digest*, a hash of the runs that shows whether a seed repeats,
//! - the *scope*, which tells the user what was tested and what was left out.
//!
//! The command can also run a single seed here, and print its output live.

use super::runner::{Isolation, JudgedRun, RunObserver, Runner};
use super::{count, go_output, raft};
use crate::compilers::scope_of_builds;
use crate::environment::ENDS_SEEDS;
use crate::inputs::Disks;
use crate::test_binary::Binary;
use crate::tool::Tool;
use raftbox_check::assertions;
use raftbox_event::trace::Digest;
use raftbox_event::{names, printable};
use raftbox_programs::{Outcome as Run, Settings};
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::sha256;
use raftbox_sim::engine::Abort;
use raftbox_toolchain::census::Census;
use raftbox_tools::hunt::coverage::Coverage;
use raftbox_tools::hunt::groups::Tested;
use raftbox_tools::hunt::ledger::{self, Before};
use raftbox_tools::hunt::tally::Tally;
use raftbox_tools::hunt::{DETERMINISM, Outcome};
use raftbox_tools::masking::Secrets;
use raftbox_tools::scope::{Item, Scope, Topic};
use raftbox_tools::search::{About, Probes, RunMode, Searchable, Worker};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver};

impl Runner {
    /// Describes a search of these programs. `runners` must not be empty.
    ///
    /// `tool` is the subcommand in whose style the result is printed.
    pub(crate) fn searchable<'a>(runners: &'a [Self], tool: Tool, observer: RunObserver<'a>) -> Searchable<'a> {
        let first = &runners[0];
        let about = About {
            tested: Tested::Test,
            tool: tool.name().to_owned(),
            name: comma_separated(runners, |binary| binary.name.clone()),
            scenario: (comma_separated(runners, Binary::package), 0),
            command: Some(first.subject.command_around_seed(&first.scheduling.flags())),
            scope: scope_of_builds(runners.iter().map(|runner| &runner.binary.module)),
            ..About::default()
        };
        let names = LedgerNames::new(runners, &about.name);

        let create_worker = move |mode| -> Result<Worker<'a>, Abort> {
            let runs_twice = mode == RunMode::Twice;
            Ok(Box::new(move |seed| {
                let outcome = Self::run_all(runners, seed, runs_twice, observer);
                // After a signal such as Ctrl-C, the run may have ended early, so its result means nothing.
                if ENDS_SEEDS.load(Ordering::Relaxed) { Ok(None) } else { outcome.map(Some) }
            }))
        };

        Searchable {
            about,
            run_name: names.current.clone(),
            secrets: Secrets::default(),
            inputs: Some(Box::new(Disks(runners.iter().map(|runner| &runner.binary.settings.disk).collect()))),
            probes: first.probes.as_deref().map(|probes| probes as &dyn Probes),
            read_earlier_results: Box::new(move |ledger| {
                Before::read_for_programs(ledger, &names.current, &names.in_release_0_1_2)
            }),
            create_worker: Box::new(create_worker),
            // A program chooses its compiler by the number of seeds that it will probably run.
            forecast: Some(Box::new(|started, remaining| {
                runners.iter().for_each(|runner| runner.program.forecast(started, remaining));
            })),
            is_compiling: raftbox_programs::is_optimizing,
            describe_run: Box::new(|seed| Self::collect_output(runners, seed)),
        }
    }

    /// Runs a seed of several programs. With `runs_twice`, each program also fails if a second run differs.
    pub(crate) fn run_all(
        runners: &[Self],
        seed: u64,
        runs_twice: bool,
        observer: RunObserver<'_>,
    ) -> Result<Outcome, Abort> {
        let mut builder = OutcomeBuilder::new(seed);
        for runner in runners {
            // Only the comparison needs a hash of the final memory.
            let settings = Settings { hashes: runs_twice, ..runner.settings() };
            let mut judged = runner.run(seed, &settings)?;
            if runs_twice {
                let second = runner.run(seed, &settings)?;
                if second.run != judged.run || second.lab_report != judged.lab_report {
                    let reason = "two runs of this seed differ in their output, time or memory".to_owned();
                    judged.failures.push(Failure::new(DETERMINISM, Some(0), reason));
                }
            }
            builder.add(runner, judged, observer)?;
        }
        Ok(builder.finish())
    }

    /// Runs a seed of several programs, and returns all that they print.
    pub(crate) fn collect_output(runners: &[Self], seed: u64) -> Result<String, Abort> {
        let mut output = String::new();
        for runner in runners {
            let judged = runner.run(seed, &runner.settings())?;
            output.push_str(&String::from_utf8_lossy(&judged.run.output));
        }
        Ok(output)
    }

    /// Runs a seed, and passes its output to `print` while it runs.
    ///
    /// The run that `observer` receives has the files that the program wrote and did not remove.
    #[allow(clippy::disallowed_methods, reason = "the run has one thread, and the other one only prints")]
    pub(crate) fn run_with_live_output(
        &self,
        seed: u64,
        print: &mut dyn FnMut(&[u8]),
        observer: RunObserver<'_>,
    ) -> Result<Outcome, Abort> {
        let (listener, chunks) = mpsc::channel();
        // `Some(0)` keeps the written files, but no bytes of removed ones.
        let settings = Settings { output_listener: Some(listener), keeps_files: Some(0), ..self.settings() };
        let has_isolated_go_tests = matches!(self.isolation, Isolation::PerGoTest(_));

        // The thread owns the settings, so the channel closes when the run ends.
        let judged = std::thread::scope(|scope| {
            let thread = scope.spawn(move || self.run(seed, &settings));
            if has_isolated_go_tests {
                print_without_result_lines(chunks, print);
            } else {
                for chunk in chunks {
                    print(&assertions::shown(&chunk));
                }
            }
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })?;

        // Like `go test`, print one `PASS` or `FAIL` for all tests.
        if has_isolated_go_tests {
            let result_offset = go_output::strip_result_line(&judged.run.output).len();
            print(&judged.run.output[result_offset..]);
        }

        let mut builder = OutcomeBuilder::new(seed);
        builder.add(self, judged, observer)?;
        Ok(builder.finish())
    }
}

/// Prints the output of Go tests that each have their own process, without the final `PASS` or `FAIL` of each.
///
/// Such a line is held back until more output follows it. It is dropped at an empty chunk, which marks an exit.
fn print_without_result_lines(chunks: Receiver<Vec<u8>>, print: &mut dyn FnMut(&[u8])) {
    let mut pending = Vec::new();
    for chunk in chunks {
        pending.extend_from_slice(&assertions::shown(&chunk));
        let without_result = go_output::strip_result_line(&pending);
        if chunk.is_empty() {
            print(without_result);
            pending.clear();
        } else {
            let printable_len = go_output::printable_len(without_result);
            print(&pending[..printable_len]);
            pending.drain(..printable_len);
        }
    }
}

/// Sums up the runs of a seed's programs.
struct OutcomeBuilder {
    outcome: Outcome,
    /// The tests that ran, and those that were left out.
    census: Census,
}

impl OutcomeBuilder {
    fn new(seed: u64) -> Self {
        let outcome = Outcome { seed, digest: Digest(0), events: 0, broken: Vec::new(), tally: Tally::default() };
        Self { outcome, census: Census::default() }
    }

    /// Adds the run of one program, and then hands it to `observer`.
    fn add(&mut self, runner: &Runner, judged: JudgedRun, observer: RunObserver<'_>) -> Result<(), Abort> {
        let outcome = &mut self.outcome;
        let seed = outcome.seed;
        outcome.tally.recorded.merge(&runner.scope_of_kept_test(seed, &judged)?);
        if let Some(kept_test) = &runner.kept_test {
            outcome.tally.recorded.merge(&kept_test.scope_of_inputs());
        }
        let JudgedRun { run, census, failures, lab_report, .. } = judged;

        // With the rotation, the order of the programs counts, and two equal digests do not cancel out.
        outcome.digest = Digest(outcome.digest.0.rotate_left(1) ^ run.digest().0);
        outcome.events += run.clock_reads;
        outcome.broken.extend(failures);

        // Each assertion has two counts: how often it was evaluated, and how often it was true.
        for (name, counts) in &run.assertions {
            let total = outcome.tally.properties.entry(name.clone()).or_default();
            *total = [total[0] + counts[0], total[1] + counts[1]];
        }
        outcome.tally.coverage.merge(&Coverage::of(seed, run.interruptions.covered.iter().copied()));
        self.census.add(census);
        self.census.left_out.extend_from_slice(&runner.binary.left_out);

        // Record all that weakens a pass: rules that were off, and loops that were paused.
        let scope = &mut outcome.tally.recorded;
        for disabled in &lab_report.off {
            // The sum of several seeds keeps one reason for each name.
            scope.add(Topic::LeftOut, &disabled.rules, Item::counted(1).because(&disabled.why));
        }
        for location in &run.loops {
            scope.add_loop(location, "--loop-pause 0s");
        }
        add_missing_inputs(scope, &runner.binary.settings, &run);
        raft::add_to_scope(scope, &run, seed, runner.scheduling.is_strict);

        observer(run, lab_report);
        Ok(())
    }

    /// Returns the outcome. Failures of determinism come first, and the others keep their order.
    fn finish(mut self) -> Outcome {
        self.outcome.broken.sort_by_key(|failure| failure.property != DETERMINISM);
        self.outcome.tally.recorded.merge(&count::scope(&self.census));
        self.outcome
    }
}

/// Warns of the variables and files that tests had when they were packed, and that they lack now.
fn add_missing_inputs(scope: &mut Scope, settings: &Settings, run: &Run) {
    let missing_variables = Vec::from_iter(settings.inherited.iter().filter(|name| std::env::var_os(name).is_none()));
    if !missing_variables.is_empty() {
        let missing_variables = names(missing_variables);
        let shown = printable(&missing_variables);
        let why = format_args!("the tests were packed with variables that your shell lacks: {shown}");
        scope.add_withheld(&missing_variables, why);
    }
    for (_, path) in &run.withheld {
        let shown = printable(path);
        let remedy = "if a test needs it, run that test without a pack";
        scope.add_withheld(path, format_args!("the pack lacks the hidden or ignored {shown}; {remedy}"));
    }
}

/// The names of a search in a *ledger*, the file in which a search keeps its results so that it can resume.
///
/// Existing ledgers contain these names, so their format must not change.
struct LedgerNames {
    current: String,
    /// The text whose hash release 0.1.2 used as the name.
    in_release_0_1_2: String,
}

impl LedgerNames {
    fn new(runners: &[Runner], program_names: &str) -> Self {
        // The current name has two parts. One stands for the user's request.
        let packages = comma_separated(runners, Binary::package);
        let arguments = comma_separated(runners, |binary| {
            let count_flag = if binary.repeats { " -count=2" } else { "" };
            binary.settings.args.join("\0") + count_flag
        });
        let flags = runners[0].scheduling.flags();
        let request = format!("{packages}{arguments}{flags}");

        // The other stands for the code, and for its environment variables.
        let hashes: Vec<String> = runners.iter().map(|runner| sha256(&runner.binary.module)).collect();
        let mut modules = Vec::new();
        for (runner, hash) in runners.iter().zip(&hashes) {
            let variables = serde_json::json!(runner.binary.settings.environment);
            modules.push(format!("{hash}{variables}"));
        }

        let Settings { args, environment, mounts, .. } = &runners[0].binary.settings;
        Self {
            current: ledger::name_of(request.as_bytes(), &modules.join(", ")),
            in_release_0_1_2: format!(
                "{program_names} {args:?} {environment:?} {mounts:?} {} --seeds 0{flags}",
                hashes[0]
            ),
        }
    }
}

fn comma_separated(runners: &[Runner], describe: fn(&Binary) -> String) -> String {
    let descriptions: Vec<String> = runners.iter().map(|runner| describe(&runner.binary)).collect();
    descriptions.join(", ")
}
