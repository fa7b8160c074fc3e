//! `test`: runs a WASI command under one seed or many. `go test` and `cargo test` use the same code.

use super::course::{self, Course};
use super::deferred::DeferredErrors;
use super::findings::{NO_TESTS, SearchPrinter, code_of, conclude, is_idle, lack_tests};
use super::last_failure::{FailureKind, LastFailure};
use super::paint::format_thousands;
use super::schedules::Shrink;
use super::scope::Sign;
use super::seeds::Execution;
use super::{
    EXIT_CODES, Environment, Error, brief, code, files, interrupts, kept, output_if, parse_quantity, parse_range, wrong,
};
use crate::environment::{ENDS_SEEDS, quoted, spaced};
use crate::test::{Binary, Compiled, Language, Need, Runner, Scheduling, See, build, count};
use crate::{Summary, pack};
use clap::{ValueEnum, ValueHint};
use raftbox_course::Report;
use raftbox_event::units::{Span, seconds};
use raftbox_event::{Micros, printable};
use raftbox_programs::interrupt::Choice;
use raftbox_programs::{Ending, Order, Outcome as Run};
use raftbox_scenario::schedule::{Overrides, Variations};
use raftbox_toolchain::census::{Census, LeftOut};
use raftbox_tools::hunt::causes::Tested;
use raftbox_tools::hunt::{DETERMINISM, Outcome};
use raftbox_tools::search::{About, Conclusion};
use std::collections::BTreeSet;
use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::Ordering;

const EXAMPLES: &str = "\
Examples:
  raftbox test                             test the project in this folder
  raftbox test --seeds 0..1000             the same with more seeds
  raftbox test app.wasm                    run a program once, on the usual schedule
  raftbox test app.wasm --seeds 0..1000    run it under 1000 seeds, and print every failure
  raftbox test app.wasm --seeds 17 -- -v   run it under seed 17, with an argument
  raftbox test queue.pack --seeds 0..1000  run the tests that `raftbox go test --pack` has built

For a project, raftbox prints the command that it stands for, and takes all flags of that command.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Folder of a guest or a cluster, a cluster file, a module for `wasm32-wasip1`, or a pack with tests [default: the project in this folder]
    #[arg(value_name = "PROGRAM", value_hint = ValueHint::FilePath)]
    pub(super) program: Option<PathBuf>,
    /// Arguments of the program
    #[arg(last = true, value_name = "ARGS")]
    args: Vec<String>,
    /// Folder that the program sees as its root; the program cannot change it
    #[arg(long, value_name = "FOLDER", default_value = ".", value_hint = ValueHint::DirPath, help_heading = "Run options")]
    dir: PathBuf,
    /// Variable of the program's environment; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = super::parse_setting, help_heading = "Run options")]
    env: Vec<(String, String)>,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    shrink: Shrink,
    #[arg(long = "for", aliases = ["nodes", "without", "history", "out", "html"], hide = true)]
    of_clusters: Vec<String>,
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
    #[arg(long, alias = "seed", value_name = "A..B", value_parser = parse_range, help_heading = "Run options")]
    pub(super) seeds: Option<Range<u64>>,
    /// Fail a test whose nodes break a rule of Raft, instead of printing a warning
    #[arg(long, help_heading = "Run options")]
    pub(super) strict_raft: bool,

    /// Longest time that passes at each clock read, such as 2us [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    look: Option<Span>,
    /// Longest time by which a sleep is late, such as 50us [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    oversleep: Option<Span>,
    /// Longest time for which a goroutine or thread stands still while time goes on [default: from the seed]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    late: Option<Span>,
    /// Longest pause of a goroutine or thread in a loop that never waits; 0s switches these pauses off [default: 10ms]
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Schedule")]
    loop_pause: Option<Span>,
    /// Order in which ready goroutines or threads run [default: from the seed]
    #[arg(long, value_enum, value_name = "ORDER", help_heading = "Schedule")]
    order: Option<GoroutineOrder>,
    /// Where goroutines or threads are interrupted: none, a rate such as 1/5, priorities, sites or pairs [default: from the seed]
    #[arg(long, value_name = "HOW", help_heading = "Schedule")]
    pub(super) interrupt: Option<Choice>,
    /// Unusual choices to make: none, or a list of listings, ports, wakeups, weak-cas, clock, segments and tiny-segments [default: from the seed]
    #[arg(long, value_name = "KINDS", help_heading = "Schedule")]
    vary: Option<Variations>,

    /// Save the files that the first failing seed wrote, in a new folder below this one
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath, help_heading = "Files to write")]
    pub(super) keep: Option<PathBuf>,

    #[command(flatten)]
    pub(super) execution: Execution,
}

impl Options {
    /// Whether the output is text for people.
    pub(super) fn is_text(&self) -> bool {
        self.execution.reports.is_text()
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

    /// Returns the parts of the schedule that the user has chosen.
    pub(super) fn scheduling(&self) -> Scheduling {
        let order = self.order.map(|order| if order == GoroutineOrder::Queue { Order::Queue } else { Order::Shuffled });
        Scheduling {
            fixed: Overrides {
                look: self.look,
                oversleep: self.oversleep,
                late: self.late,
                loop_pause: self.loop_pause,
                order,
                interrupt: self.interrupt.clone(),
                vary: self.vary,
            },
            steps: None,
            is_strict: self.strict_raft,
        }
    }
}

/// A command that runs test programs, one after the other.
pub(super) struct Session<'a> {
    tool: &'a str,
    options: Options,
    shrink: &'a Shrink,
    environment: &'a Environment,
    summaries: Vec<Summary>,
    /// The failure of the first program that has one.
    first_failure: Option<LastFailure>,
    /// The programs for a pack.
    packed: Vec<Binary>,
    /// The errors of files that could not be written.
    written: Vec<Result<(), Error>>,
    pub(super) course: Course,
    /// The name of the program after the current one.
    pub(super) next: Option<String>,
}

impl<'a> Session<'a> {
    /// Checks before the build whether the files can be written.
    pub(super) fn new(
        tool: &'a str,
        options: &Options,
        shrink: &'a Shrink,
        environment: &'a Environment,
        err: &mut dyn Write,
    ) -> Result<Self, Error> {
        let options = Options { execution: options.execution.prepare(&options.range(), err)?, ..options.clone() };
        shrink.check()?;
        let (summaries, packed, written, course) = Default::default();
        Ok(Self {
            tool,
            options,
            shrink,
            environment,
            summaries,
            packed,
            written,
            course,
            next: None,
            first_failure: None,
        })
    }

    fn scheduling(&self) -> Scheduling {
        Scheduling { steps: self.course.steps(), ..self.options.scheduling() }
    }

    /// Describes a search whose program did not build or has no tests. A ledger identifies it by the command that would have run it.
    fn about(&self, name: &str, command: &[String; 2]) -> About {
        let first = self.summaries.first().and_then(|first| first.about.invocation.clone());
        let invocation = first.or_else(|| Some(format!("{name}{}", command[1])));
        let (tool, command) = (self.tool.to_owned(), Some(self.scheduling().command(command)));
        About {
            invocation,
            tested: Tested::Test,
            tool,
            name: name.into(),
            scenario: (name.into(), 0),
            command,
            next: self.next.clone(),
            ..About::default()
        }
    }

    fn report(&mut self, summary: Summary, remark: &str, out: &mut dyn Write) -> Result<(), Error> {
        SearchPrinter::new(&summary.about, &self.options.execution.reports, self.environment)
            .summary(&summary, remark, out)?;
        self.summaries.push(summary);
        Ok(())
    }

    /// Reports a program that does not build.
    pub(super) fn fail_build(
        &mut self,
        name: &str,
        command: &[String; 2],
        messages: String,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let about = About { seeds: self.options.range(), build: Some(messages), ..self.about(name, command) };
        self.report(self.options.execution.without_program(about)?, "", out)
    }

    /// Reports a program that has no test to run.
    fn skip(&mut self, about: About, left_out: LeftOut, remark: &str, out: &mut dyn Write) -> Result<(), Error> {
        let about = About { scope: count::scope(&Census { left_out, ..Census::of(0) }), ..about };
        self.report(self.options.execution.without_program(about)?, remark, out)
    }

    /// Runs the seeds of a program, and prints the results. `command` has the words that repeat a run, before and after its seed.
    pub(super) fn run(
        &mut self,
        binary: Binary,
        command: &[String; 2],
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<(), Error> {
        let Self { options, environment, .. } = &*self;
        let (execution, name, is_text) = (&options.execution, binary.name.clone(), options.is_text());
        let has_tests = !binary.module.is_empty() || !binary.left_out.is_empty();
        if execution.pack.is_some() {
            self.packed.extend(has_tests.then_some(binary));
            return Ok(());
        }
        let remark = if !has_tests && binary.language == Language::Go { "[no test files]" } else { "" };
        let runner = match binary.compile(command.clone(), self.scheduling(), environment)? {
            Compiled::Tests(runner) => *runner,
            Compiled::Nothing(left_out) => return self.skip(self.about(&name, command), left_out, remark, out),
        };
        self.course.admit(&runner)?;
        let last = Mutex::new((None, Report::default()));
        let keep = |run: Run, report: Report| {
            let (last, watched) = &mut *last.lock().expect("no thread fails with it");
            watched.add(report);
            *last = Some(run);
        };
        let mut subject = Runner::subject(std::slice::from_ref(&runner), self.tool, &keep);
        let About { next, invocation, .. } = self.about(&name, command);
        (subject.about.next, subject.about.invocation) = (next, invocation);
        let is_live = is_text && runner.binary.is_verbose && !execution.twice && execution.is_plain();
        let watched = options.single().filter(|_| is_text && !execution.twice && execution.is_plain());
        if let Some(outcome) = watched.map(|seed| watch(&runner, seed, is_live, &keep, out)).transpose()? {
            subject.reuse(Some(outcome).filter(|_| !ENDS_SEEDS.load(Ordering::Relaxed)));
        }
        let about = &About { seeds: options.range(), shard: execution.shard(), ..subject.about.clone() };
        let shows_run = options.single().is_some();
        let printer = SearchPrinter { shows_run, ..SearchPrinter::new(about, &execution.reports, environment) };
        let (summary, ended) = execution.search(subject, options.range(), &printer, out, err)?;
        let ended = if let Err(Error::Aborted(abort)) = ended { return Err(abort.into()) } else { ended };
        let (last, watched) = last.into_inner().expect("no thread fails with it");
        // The short text of a search ends with its verdict, after all that explains its failures.
        let mut owes_verdict = false;
        match last {
            Some(run) if is_text && shows_run && summary.seeds == 1 => {
                tell_output(&run, !is_live && (summary.first().is_some() || runner.binary.is_verbose), is_live, out)?;
                note_unsaved_files(&run, &summary, options, out)?;
                let mut status = status_line(&name, summary.conclusion(), run.time / 1_000);
                status.extend(is_idle(&summary).then(|| format!(" {NO_TESTS}")));
                printer.single(&summary, options.range().start, &status, out)?;
            }
            _ if execution.reports.is_brief() => {
                brief::search::print_causes(&printer, &summary.by_cause(), out)?;
                owes_verdict = true;
            }
            _ => printer.summary(&summary, "", out)?,
        }
        if is_text && self.signal().is_none() {
            tell_needs(&runner, &summary, out)?;
        }
        let files = |seed| Ok(runner.files(seed)?);
        let kept = kept::save(options.keep.as_deref(), summary.first(), &files, is_text, out);
        let told = if runner.is_watched() { course::print_observations(&watched, is_text, out) } else { Ok(()) };
        let seed_account = self.explain(&runner, summary.first(), out);
        if owes_verdict {
            brief::search::print_ending(&printer, &summary, "", out)?;
        }
        self.keep_first_failure(&runner, &summary);
        self.written.extend([ended, kept, told, seed_account]);
        self.summaries.push(summary);
        Ok(())
    }

    fn keep_first_failure(&mut self, runner: &Runner, summary: &Summary) {
        if self.first_failure.is_none() {
            let kind = if runner.is_watched() { FailureKind::Lab } else { FailureKind::Test };
            self.first_failure = LastFailure::of_search(summary, None).map(|failure| LastFailure { kind, ..failure });
        }
    }

    /// Calls `run` for each program of one command, until a signal arrives.
    pub(super) fn run_all(
        &mut self,
        binaries: Vec<Binary>,
        command: &[String; 2],
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<(), Error> {
        let mut binaries = binaries.into_iter().peekable();
        while let Some(binary) = binaries.next().filter(|_| self.signal().is_none()) {
            self.next = binaries.peek().map(|next| next.name.clone());
            self.run(binary, command, out, err)?;
        }
        Ok(())
    }

    /// Shrinks the first failure and writes its page, as far as the user wants that.
    fn explain(&self, runner: &Runner, failed: Option<u64>, out: &mut dyn Write) -> Result<(), Error> {
        let is_text = self.options.is_text();
        let shrunk = self.shrink.run(runner, failed, self.options.execution.threads(), is_text, out)?;
        let (runner, seed) = (shrunk.as_ref().unwrap_or(runner), failed.unwrap_or(self.options.range().start));
        self.course.write(runner, seed, failed.is_some(), self.environment, &mut output_if(is_text, out))
    }

    /// Returns the exit code so far. A failure counts more than an interrupt.
    fn code(&self) -> u8 {
        match (code_of(&self.summaries), self.signal()) {
            (_, Some(signal)) if lack_tests(&self.summaries) => signal,
            (code::SUCCESS, Some(signal)) => signal,
            (code, _) => code,
        }
    }

    /// Returns the exit code of a signal, if one has arrived. Before the first search, a signal ends the process instead.
    pub(super) fn signal(&self) -> Option<u8> {
        self.summaries.first().and_then(|_| interrupts::received()).map(super::Signal::code)
    }

    /// Writes the files of all programs, and returns the exit code.
    pub(super) fn finish(mut self, out: &mut DeferredErrors<'_>) -> Result<u8, Error> {
        if self.summaries.is_empty() && self.options.execution.pack.is_none() {
            self.skip(self.about(self.tool, &[self.tool.into(), String::new()]), Vec::new(), "", out)?;
        }
        conclude(&self.summaries, &mut output_if(self.options.is_text(), out))?;
        let (code, execution) = (self.code(), &self.options.execution);
        if let Some(failure) = &self.first_failure {
            let wants_next = execution.reports.is_brief() && !self.shrink.is_wanted();
            failure.remember(self.environment, &mut output_if(wants_next, out))?;
        }
        if let Some(file) = execution.pack.as_ref().filter(|_| code == code::SUCCESS) {
            if self.packed.iter().all(|binary| binary.module.is_empty()) {
                return Err(wrong("--pack: there are no tests"));
            }
            let (size, name) =
                (format_thousands(pack::write_tests(file, &self.packed)? >> 10), quoted(&file.to_string_lossy()));
            let note =
                "it contains all files that the tests see, and the variables of your shell whose names occur in them";
            writeln!(
                output_if(self.options.is_text(), out),
                "packed the tests, {size} KiB: raftbox test {name}\nnote: {note}"
            )?;
        }
        files::all_written(
            self.written.into_iter().chain([execution.reports.write_junit(self.tool, &self.summaries), out.finish()]),
        )?;
        Ok(code)
    }
}

/// Says how to get the files that a failing run has written.
fn note_unsaved_files(run: &Run, summary: &Summary, options: &Options, out: &mut dyn Write) -> Result<(), Error> {
    if let (Some(file), Some(_), None) = (run.files.first(), summary.first(), &options.keep) {
        let path = printable(&file.path[file.path.find('/').unwrap_or(0)..]);
        writeln!(out, "note: the run wrote {path} only in memory; --keep FOLDER saves its files")?;
    }
    Ok(())
}

/// Runs a single seed. If it `is_live`, its output is printed while it runs.
fn watch(runner: &Runner, seed: u64, is_live: bool, see: See<'_>, out: &mut dyn Write) -> Result<Outcome, Error> {
    interrupts::ends_seeds_at_once();
    // `DeferredErrors` stores a failed write, and reports it at the end.
    let print = &mut |bytes: &[u8]| drop(is_live.then(|| out.write_all(bytes).and_then(|()| out.flush())));
    Ok(runner.watch(seed, print, see)?)
}

/// Prints a note for each failure that needs a late goroutine or a choice of `--vary`, such as a test that relies on a short sleep.
fn tell_needs(runner: &Runner, summary: &Summary, out: &mut dyn Write) -> Result<(), Error> {
    const CAUSES_MAX: usize = 20;
    let task = if runner.binary.language == Language::Go { "goroutine" } else { "thread" };
    let causes = summary.by_cause().into_iter().filter(|cause| cause.first.property != DETERMINISM);
    for (seed, test) in
        BTreeSet::from_iter(causes.take(CAUSES_MAX).map(|cause| (cause.seed, cause.first.property.clone())))
    {
        for need in runner.needs(seed, &test)? {
            let what = match need {
                Need::Lateness => format!(
                    "a {task} was late in seed {seed}, which can happen on a busy machine; --shrink shows where. With --late 0s"
                ),
                Need::Variation(kind, others) => format!("in seed {seed}, {}. With --vary {others}", kind.describe()),
            };
            writeln!(out, "note: {what} this seed passes {}, but that can hide a real bug", printable(&test))?;
        }
    }
    Ok(())
}

/// Prints the output of a single run if it is wanted, and its exit code, as `go test` does.
fn tell_output(run: &Run, is_wanted: bool, is_printed: bool, out: &mut dyn Write) -> Result<(), Error> {
    if is_wanted {
        out.write_all(&run.output)?;
    }
    if (is_wanted || is_printed) && !run.output.is_empty() && !run.output.ends_with(b"\n") {
        writeln!(out)?;
    }
    // As in `go test`, exit code 1 after a last line `FAIL` is not printed.
    if let Ending::Exit(code) = run.ending
        && code != 0
        && !(code == 1 && run.output.ends_with(b"FAIL\n"))
    {
        writeln!(out, "{}", exit_status(code))?;
    }
    Ok(())
}

/// Describes an exit code, as `go test` does. A program that a signal kills has the code 128 plus the number of the signal.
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

/// Returns the last line of a single run, in the form of `go test`.
pub(super) fn status_line(name: &str, conclusion: Conclusion, time: Micros) -> String {
    let word = Sign::of(conclusion).word;
    format!("{word}\t{name}\t{}", seconds(time).replace(' ', ""))
}

/// Runs a WASI command.
pub(super) fn test(
    program: &Path,
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if !args.of_clusters.is_empty() {
        let why = "a test runs alone until it ends, without faults or events; its seed repeats it";
        return Err(wrong(format!("--for, --nodes, --without, --history, --out and --html are for clusters: {why}")));
    }
    let mut session = Session::new("test", &args.options, &args.shrink, environment, err)?;
    let binaries = build::command(program, &args.args, &args.env, &args.dir)?;
    if !args.dir.is_dir() {
        return Err(wrong(format!("--dir {}: there is no such folder", args.dir.display())));
    }
    let mut words = Vec::new();
    if args.dir.as_os_str() != "." {
        words.extend(["--dir".into(), args.dir.to_string_lossy().into_owned()]);
    }
    words.extend(args.env.iter().flat_map(|(name, value)| ["--env".into(), format!("{name}={value}")]));
    words.extend(args.args.first().map(|_| "--".into()).into_iter().chain(args.args.iter().cloned()));
    let command = [format!("test {}", quoted(&program.to_string_lossy())), spaced(&words)];
    session.run_all(binaries, &command, out, err)?;
    session.finish(out)
}
