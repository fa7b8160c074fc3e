//! Runs the test programs of one command, one after the other, and prints as `go test` does.
//!
//! `test`, `go test` and `cargo test` build their programs, and hand each one to a [`Session`]. The session runs one
//! *search* for each: the same program under many seeds. At the end, [`Session::finish`] writes the files of the whole
//! command. With `--pack`, the session runs nothing, and collects the programs in a file for other machines.
//!
//! A *ledger* is a file with the result of each seed. A *lab* is a student's Raft from a course, whose RPCs raftbox
//! watches. Each `subject` here selects one program, for the command that repeats its run.

use crate::cli::arguments::request::Request;
use crate::cli::deadline::{Deadline, EarlyEnd};
use crate::cli::exit_code;
use crate::cli::interrupts::{self, Signal};
use crate::cli::output::annotation::{self, Location};
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::cli::output::paint::{DOUBT, format_thousands, print_marked};
use crate::cli::output::scope::status_line;
use crate::cli::output::search_printer::{NO_TESTS, SearchPrinter};
use crate::cli::output::test_run;
use crate::cli::output::{course, frame, junit, search, text};
use crate::cli::results::conclusion::{self, any_command_lacks_tests, ran_no_test};
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::results::runs::Runs;
use crate::cli::work::cover_tests::TestCoverage;
use crate::cli::work::{self, last_failure, saved_files, seeds, shrink_test};
use crate::environment::{ENDS_SEEDS, Environment, quoted};
use crate::progress::Wait;
use crate::subject::Subject;
use crate::test::judge::WHOLE_PROGRAM;
use crate::test::{Binary, Compiled, Language, RunObserver, Runner, Scheduling, Stop, Trials, count};
use crate::tool::Tool;
use crate::{Error, Summary, pack};
use raftbox_course::Report as LabReport;
use raftbox_debug::cover::LineCounter;
use raftbox_event::printable;
use raftbox_programs::Outcome as Run;
use raftbox_scenario::plan::sha256;
use raftbox_toolchain::census::{Census, LeftOut};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::hunt::groups::Tested;
use raftbox_tools::hunt::{DETERMINISM, Outcome};
use raftbox_tools::scope::{Absence, Item, Topic};
use raftbox_tools::search::About;
use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

/// The state of a command that runs test programs.
pub(crate) struct Session<'a> {
    tool: Tool,
    request: Request,
    environment: &'a Environment,
    /// The result of each program so far.
    summaries: Vec<Summary>,
    /// The failure of the first program that has one, for a later `show`, `shrink` or `replay`.
    first_failure: Option<LastFailure>,
    binaries_to_pack: Vec<Binary>,
    /// Whether a program is a lab, whose failures need not have the names of tests.
    has_lab: bool,
    /// The results of writing files. A failed write stops no other program, so its error waits for `finish`.
    deferred_results: Vec<Result<(), Error>>,
    /// The name of the program after the current one, which the ledger records.
    pub(crate) next_program: Option<String>,
    pub(crate) coverage: TestCoverage<'a>,
}

/// The data that the threads of a search collect beside its summary.
#[derive(Default)]
struct Observations {
    /// The run that ended last. It is used only if there is a single seed.
    last_run: Option<Run>,
    /// The counts of a lab, over all seeds.
    lab: LabReport,
}

impl<'a> Session<'a> {
    pub(crate) fn new(
        tool: Tool,
        request: &Request,
        environment: &'a Environment,
        err: &mut dyn Write,
    ) -> Result<Self, Error> {
        let execution = seeds::prepare(&request.execution, &request.runs.seed_range(), err);

        let mut coverage = TestCoverage::default();
        if let Some(file) = seeds::cover_file(&execution)? {
            coverage.add_file(file);
        }

        Ok(Self {
            tool,
            request: Request { execution, ..request.clone() },
            environment,
            summaries: Vec::new(),
            first_failure: None,
            binaries_to_pack: Vec::new(),
            has_lab: false,
            deferred_results: Vec::new(),
            next_program: None,
            coverage,
        })
    }

    /// Calls `run` for each program, until a signal arrives.
    pub(crate) fn run_all(
        &mut self,
        binaries: Vec<Binary>,
        subject: &Subject,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<(), Error> {
        let mut binaries = binaries.into_iter().peekable();
        while let Some(binary) = binaries.next() {
            if self.received_signal().is_some() {
                break;
            }
            self.next_program = binaries.peek().map(|next| next.name.clone());
            self.run(binary, subject, out, err)?;
        }
        Ok(())
    }

    /// Runs the seeds of a program, and prints the results. With `--pack`, it only keeps the program.
    pub(crate) fn run(
        &mut self,
        binary: Binary,
        subject: &Subject,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<(), Error> {
        let has_tests = !binary.module.is_empty() || !binary.left_out.is_empty();
        if self.request.execution.pack.is_some() {
            if has_tests {
                self.binaries_to_pack.push(binary);
            }
            return Ok(());
        }

        let about = self.describe_program(&binary.name, subject);
        let remark = if !has_tests && binary.language == Language::Go { "[no test files]" } else { "" };
        match binary.compile(subject.clone(), self.scheduling().clone(), self.environment)? {
            Compiled::Tests(mut runner) => {
                self.has_lab |= runner.is_lab();
                runner.kept_test.clone_from(&self.request.execution.reports.batch.kept_test);
                let counter =
                    self.coverage.begin(&mut runner, self.request.runs.seed_range().start, self.environment)?;
                self.search(&runner, counter.as_ref(), subject, about, out, err)
            }
            Compiled::Nothing(left_out) => self.report_no_tests(about, left_out, remark, out),
        }
    }

    /// Runs the seeds of a compiled program, prints the results, and writes its files.
    fn search(
        &mut self,
        runner: &Runner,
        counter: Option<&LineCounter>,
        subject: &Subject,
        program: About,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<(), Error> {
        let request = &self.request;
        let execution = &request.execution;
        let is_text = request.is_text();
        work::course::check_is_lab(request, runner)?;

        let observations = Mutex::new(Observations::default());
        let observe = |run: Run, lab: LabReport| {
            let mut observations = observations.lock().expect("no thread fails with it");
            observations.lab.add(lab);
            observations.last_run = Some(run);
        };
        let mut searchable = Runner::searchable(std::slice::from_ref(runner), self.tool, &observe);
        searchable.about.next = program.next;
        searchable.about.invocation = program.invocation;

        // A single seed runs before the search, to print its output live. The search reuses its outcome, unless a
        // signal has cut that run short.
        if let Some(seed) = self.seed_to_run_ahead() {
            let outcome = run_with_live_output(runner, seed, &observe, out)?;
            let is_cut_short = ENDS_SEEDS.load(Ordering::Relaxed);
            searchable.reuse_outcome(if is_cut_short { None } else { Some(outcome) });
        }

        let about = &About { seeds: request.runs.seed_range(), shard: execution.shard(), ..searchable.about.clone() };
        let shows_run = self.single_seed().is_some();
        let printer = SearchPrinter { shows_run, ..SearchPrinter::new(about, &execution.reports, self.environment) };
        let (summary, search_result) =
            seeds::search(execution, searchable, request.runs.seed_range(), &printer, out, err)?;
        if let Err(Error::Aborted(abort)) = search_result {
            return Err(abort.into());
        }
        // Add the coverage now, so that the later runs that explain a failure do not count.
        if let Some(counter) = counter {
            self.coverage.add(counter, &execution.reports.batch);
        }
        let Observations { last_run, lab } = observations.into_inner().expect("no thread fails with it");
        let failed_seed = summary.first();

        let is_verdict_pending = self.print_results(runner, last_run.as_ref(), &summary, &printer, out)?;
        let deadline = &Deadline::for_explaining(execution.time_limit(), summary.spent.real);
        if is_text && explain_schedules(runner, &summary, deadline, out)? == Some(EarlyEnd::Budget) {
            frame::print_incomplete_explanation(out)?;
        }

        let written_files = |seed| Ok(runner.capture_files(seed)?);
        let files_folder = request.outputs.save_files.as_deref();
        let mut results = vec![search_result];
        results.push(saved_files::save(files_folder, failed_seed, &written_files, is_text, out));
        if runner.is_lab() && is_text {
            results.push(course::print_observations(&lab, out));
        }
        results.push(self.shrink_and_write_page(runner, failed_seed, deadline, out));
        if is_verdict_pending {
            text::search::print_ending(&printer, &summary, "", out)?;
        }

        if execution.reports.annotate {
            let secrets = &execution.reports.batch.secrets();
            annotation::print(&summary, secrets, &|group| Location::in_test(&group.first, &runner.binary), err)?;
        }

        if self.first_failure.is_none() && failed_seed.is_some() {
            execution.reports.batch.offer_time_for_artifacts(deadline.time_left());
            self.first_failure = self.last_failure_of(runner, subject, &summary);
            results.push(self.first_failure.as_mut().map_or(Ok(()), |failure| add_private_inputs(failure, runner)));
        }
        self.deferred_results.extend(results);
        self.summaries.push(summary);
        Ok(())
    }

    /// Prints the results of a search. Returns whether its verdict is still missing: the short text has that last,
    /// after all that explains its failures.
    fn print_results(
        &self,
        runner: &Runner,
        last_run: Option<&Run>,
        summary: &Summary,
        printer: &SearchPrinter<'_>,
        out: &mut dyn Write,
    ) -> Result<bool, Error> {
        if self.request.is_text()
            && printer.shows_run
            && summary.seeds == 1
            && let Some(run) = last_run
        {
            self.print_single_run(runner, run, summary, printer, out)?;
            return Ok(false);
        }

        let is_brief = self.request.execution.reports.is_brief();
        if is_brief {
            text::search::print_groups(printer, &summary.groups_by_frequency(), out)?;
        } else {
            search::print_summary(printer, summary, out)?;
        }
        Ok(is_brief)
    }

    /// Returns the record of the first group of a search.
    fn last_failure_of(&self, runner: &Runner, subject: &Subject, summary: &Summary) -> Option<LastFailure> {
        let runs = Runs { subject: subject.clone(), ..self.request.runs.clone() };
        let failure = LastFailure::of_search(summary, &runs, None)?;
        Some(LastFailure {
            kind: if runner.is_lab() { FailureKind::Lab } else { FailureKind::Test },
            program: Some(sha256(&runner.binary.module)),
            kept_file: self.request.execution.reports.batch.kept_file.clone(),
            ..failure
        })
    }

    /// Returns the only seed, if it runs before the search, so that `-v` can print its output while it runs.
    fn seed_to_run_ahead(&self) -> Option<u64> {
        let request = &self.request;
        if request.is_text() && request.execution.runs_first_seed_once() { self.single_seed() } else { None }
    }

    /// Prints the output and the status of the only seed.
    fn print_single_run(
        &self,
        runner: &Runner,
        run: &Run,
        summary: &Summary,
        printer: &SearchPrinter<'_>,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let has_failed = summary.first().is_some();

        // As in `go test`, the output of a passing test needs `-v`. So does that of a shrunk test, whose steps would
        // scroll away behind its logs.
        let shows_steps =
            self.request.outputs.shrink.is_wanted() && self.request.execution.reports.is_brief() && !runner.is_lab();
        if (has_failed && !shows_steps) || runner.binary.is_verbose {
            let was_printed_live = runner.binary.is_verbose && self.seed_to_run_ahead().is_some();
            test_run::print_output(run, was_printed_live, out)?;
        }

        test_run::print_exit_code(run, out)?;

        if has_failed && self.request.outputs.save_files.is_none() {
            test_run::print_note_on_files(run, out)?;
        }

        let mut status = status_line(&runner.binary.name, summary.conclusion(), run.time.as_micros());
        if ran_no_test(summary) {
            status += &format!(" {NO_TESTS}");
        }
        Ok(search::print_end_of_single_run(printer, summary, self.request.runs.seed_range().start, &status, out)?)
    }

    /// Shrinks the first failure, and writes the report and the page of a lab, as far as the user wants that.
    fn shrink_and_write_page(
        &self,
        runner: &Runner,
        failed_seed: Option<u64>,
        deadline: &Deadline,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let is_text = self.request.is_text();
        let execution = &self.request.execution;
        let shrunk_runner = shrink_test::run(
            &self.request.outputs.shrink,
            runner,
            failed_seed,
            execution,
            deadline,
            self.environment,
            out,
        )?;

        let runner = shrunk_runner.as_ref().unwrap_or(runner);
        let seed = failed_seed.unwrap_or(self.request.runs.seed_range().start);
        let has_failed = failed_seed.is_some();
        work::course::write_report_and_page(
            &self.request.outputs,
            runner,
            seed,
            has_failed,
            self.environment,
            &mut output_if(is_text, out),
        )
    }

    /// Reports a program that does not build.
    pub(crate) fn report_failed_build(
        &mut self,
        name: &str,
        subject: &Subject,
        compiler_messages: String,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let seeds = self.request.runs.seed_range();
        let about = About { seeds, build: Some(compiler_messages), ..self.describe_program(name, subject) };
        self.report_without_running(about, "", out)
    }

    /// Reports a program that has no test to run.
    fn report_no_tests(
        &mut self,
        about: About,
        left_out: LeftOut,
        remark: &str,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let no_tests = Census { left_out, ..Census::of(0) };
        self.report_without_running(About { scope: count::scope(&no_tests), ..about }, remark, out)
    }

    fn report_without_running(&mut self, about: About, remark: &str, out: &mut dyn Write) -> Result<(), Error> {
        let execution = &self.request.execution;
        let summary = seeds::record_without_program(execution, about)?;
        let printer = SearchPrinter::new(&summary.about, &execution.reports, self.environment);
        search::print_summary_with_remark(&printer, &summary, remark, out)?;
        self.summaries.push(summary);
        Ok(())
    }

    /// Describes the search of a program, which need not build or have tests. A ledger identifies it by its command.
    fn describe_program(&self, name: &str, subject: &Subject) -> About {
        // All programs of a command have the same invocation: the name and the flags of the first one.
        let [_, flags] = subject.command();
        let first_invocation = self.summaries.first().and_then(|first| first.about.invocation.clone());
        let node_count = 0;
        About {
            invocation: Some(first_invocation.unwrap_or_else(|| format!("{name}{flags}"))),
            tested: Tested::Test,
            tool: self.tool.name().to_owned(),
            name: name.into(),
            scenario: (name.into(), node_count),
            command: Some(subject.command_around_seed(&self.scheduling().flags())),
            next: self.next_program.clone(),
            ..About::default()
        }
    }

    fn scheduling(&self) -> &Scheduling {
        &self.request.runs.changes.scheduling
    }

    /// Returns the seed, if there is only one.
    fn single_seed(&self) -> Option<u64> {
        let seeds = self.request.runs.seed_range();
        (seeds.end - seeds.start == 1).then_some(seeds.start)
    }

    /// Returns the signal that has arrived, if one has.
    pub(crate) fn received_signal(&self) -> Option<Signal> {
        // Polling makes the command handle signals. Before the first result, a signal should end the process instead.
        if self.summaries.is_empty() { None } else { interrupts::received() }
    }

    /// Returns the exit code so far. A failure counts more than an interrupt.
    fn exit_code(&self) -> u8 {
        let exit_code = conclusion::exit_code(&self.summaries);
        match self.received_signal() {
            Some(signal) if exit_code == exit_code::SUCCESS || any_command_lacks_tests(&self.summaries) => {
                signal.code()
            }
            _ => exit_code,
        }
    }

    /// Prevents a pass if this command runs a *kept file*, a regression test from `raftbox keep`, but the test that the
    /// file names has not run.
    fn require_kept_test(&mut self, out: &mut dyn Write) -> Result<(), Error> {
        let Some(kept_test) = &self.request.execution.reports.batch.kept_test else { return Ok(()) };
        let test = &kept_test.name;
        let has_run = |summary: &Summary| summary.scope().items(Topic::TestName).any(|(name, _)| name == test);
        let is_pass = conclusion::exit_code(&self.summaries) == exit_code::SUCCESS;
        if !is_pass || self.has_lab || test == WHOLE_PROGRAM || self.summaries.iter().any(has_run) {
            return Ok(());
        }

        let why = format!("the kept test {} did not run; correct its name in the kept file", printable(test));
        print_marked('?', DOUBT, &why, self.environment.width, out)?;
        for summary in self.summaries.iter_mut().filter(|summary| !ran_no_test(summary)) {
            summary.about.scope.add(Topic::Reached, test, Item::counted(0).if_absent(Absence::Certain, &why));
        }
        Ok(())
    }

    /// Prints the last lines, writes the files of the whole command, and returns the exit code.
    pub(crate) fn finish(mut self, out: &mut DeferredErrors<'_>) -> Result<u8, Error> {
        // A command without any program must not pass, so it counts as one program without tests.
        let tool_name = self.tool.name();
        if self.summaries.is_empty() && self.request.execution.pack.is_none() {
            let about = self.describe_program(tool_name, &self.request.runs.subject);
            self.report_no_tests(about, LeftOut::new(), "", out)?;
        }

        self.require_kept_test(&mut output_if(self.request.is_text(), out))?;
        self.deferred_results.push(self.coverage.report(
            &self.request.execution.reports.batch,
            self.request.is_text(),
            self.environment,
            out,
        ));
        search::print_test_totals(&self.summaries, &mut output_if(self.request.is_text(), out))?;
        let exit_code = self.exit_code();
        let execution = &self.request.execution;
        if let Some(failure) = &self.first_failure {
            let wants_next_commands = execution.reports.is_brief() && !self.request.outputs.shrink.is_wanted();
            execution.reports.batch.add_failure(failure);
            last_failure::remember(failure, self.environment, &mut output_if(wants_next_commands, out))?;
        }

        if exit_code == exit_code::SUCCESS
            && let Some(file) = &execution.pack
        {
            write_pack(file, &self.binaries_to_pack, &mut output_if(self.request.is_text(), out))?;
        }
        self.deferred_results.push(junit::write(&execution.reports, tool_name, &self.summaries));
        self.deferred_results.push(out.finish());
        files::all_written(self.deferred_results)?;
        Ok(exit_code)
    }
}

/// Adds the variables and the hidden or ignored files that the seed of a failure needs. A signal skips that.
fn add_private_inputs(failure: &mut LastFailure, runner: &Runner) -> Result<(), Error> {
    let trials = Trials {
        test: &failure.property,
        overrides: &failure.runs.changes.scheduling.overrides,
        seed: failure.runs.seed_range().start,
        other_seeds: 0..0,
        interrupted: interrupts::stop_flag(),
    };
    match runner.find_private_inputs(&trials) {
        Ok(inputs) => failure.inputs = inputs,
        Err(Stop::Interrupted) => {}
        Err(Stop::Aborted(abort)) => return Err(abort.into()),
    }
    Ok(())
}

/// Writes programs into a pack, and warns of the user's data in it.
fn write_pack(file: &Path, binaries: &[Binary], out: &mut dyn Write) -> Result<(), Error> {
    if binaries.iter().all(|binary| binary.module.is_empty()) {
        return Err(wrong("--pack: there are no tests"));
    }

    let kibibytes = format_thousands(pack::write_tests(file, binaries)? / 1024);
    let name = quoted(&file.to_string_lossy());
    let note = "it contains the files that the tests see, but no hidden or ignored ones, and no values from your shell";
    Ok(writeln!(out, "packed the tests, {kibibytes} KiB: raftbox test {name}\nnote: {note}")?)
}

/// Runs a single seed. With `-v`, its output is printed while it runs.
fn run_with_live_output(
    runner: &Runner,
    seed: u64,
    observe: RunObserver<'_>,
    out: &mut dyn Write,
) -> Result<Outcome, Error> {
    interrupts::ends_seeds_at_once();
    let print = &mut |bytes: &[u8]| {
        if runner.binary.is_verbose {
            // `DeferredErrors` stores a failed write, and reports it at the end.
            drop(out.write_all(bytes).and_then(|()| out.flush()));
        }
    };
    Ok(runner.run_with_live_output(seed, print, observe)?)
}

/// Finds and prints the failures that happen only if a thread is delayed, or with an unusual choice of `--vary`.
///
/// An example is a test that relies on a short sleep. Returns the reason if some failures were left out.
fn explain_schedules(
    runner: &Runner,
    summary: &Summary,
    deadline: &Deadline,
    out: &mut dyn Write,
) -> Result<Option<EarlyEnd>, Error> {
    /// The most groups of similar failures to examine, because each needs further runs.
    const GROUPS_MAX: usize = 20;

    let groups =
        summary.groups_by_frequency().into_iter().filter(|group| group.first.property != DETERMINISM).take(GROUPS_MAX);
    let failed_tests = BTreeSet::from_iter(groups.map(|group| (group.seed, &group.first.property)));

    for (seed, test) in failed_tests {
        if let Some(early_end) = deadline.early_end() {
            return Ok(Some(early_end));
        }
        let _progress = Wait::with_lines(&format!("trying seed {seed} with a more usual schedule"));
        for condition in runner.find_failure_conditions(seed, test)? {
            test_run::print_condition(&condition, seed, test, runner.binary.language, out)?;
        }
    }
    Ok(None)
}
