//! `go test`: builds the tests of Go packages with the user's Go, and runs them.

use super::course::Course;
use super::deferred::DeferredErrors;
use super::programs::{Options, Session};
use super::schedules::Shrink;
use super::{EXIT_CODES, Environment, Error, code, json, output_if, tool_flags, wrong};
use crate::environment::spaced;
use crate::test::build::{go_package, toolchain};
use raftbox_toolchain::go::flags::Flags;
use raftbox_toolchain::go::{SCHEDULE, Uncompiled, default_flags};
use std::io::Write;

const EXAMPLES: &str = "\
Examples:
  raftbox go test ./...                       run all tests once, on the usual schedule
  raftbox go test ./queue --seeds 0..1000     run the tests of a package under 1000 seeds
  raftbox go test ./queue --seeds 0..1000 --shrink
                                              also print the steps that lead to the first failure
  raftbox go test ./queue -run TestPop -v     the flags of `go test` work as usual
  raftbox go test --faults --seeds 0..200     in the Raft lab of a course: run raftbox's own faults

`-count N` runs N seeds, and seed 0 also runs the tests twice in one process.
The exit code is 1 if a test fails or does not compile, and 3 if no test runs.";

#[derive(clap::Args, Debug)]
pub(super) struct Args {
    /// `test`, with packages and flags of `go test`; see `raftbox go test --help`
    #[arg(value_name = "ARGS", trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
    #[arg(from_global)]
    verbose: bool,
}

/// Run Go tests under a seed: the same seed always gives the same run
#[derive(clap::Parser, Debug)]
#[command(name = "raftbox go test", after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"), max_term_width = 100)]
#[command(mut_arg("verbose", |flag| flag.short(None)))]
pub(super) struct Test {
    /// Packages, and flags of `go test`
    #[arg(value_name = "PACKAGES")]
    #[allow(dead_code, reason = "only the help shows it")]
    packages: Vec<String>,
    #[command(flatten)]
    options: Options,
    /// Version of the schedule: 5 is that of raftbox 0.1.5, and so on down to 1
    #[arg(long, value_name = "VERSION", default_value_t = SCHEDULE, help_heading = "Schedule")]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=i64::from(SCHEDULE)))]
    schedule: u8,
    /// Do not check the rules of Raft inside hashicorp/raft, etcd's raft and dragonboat
    #[arg(long, conflicts_with = "strict_raft", help_heading = "Run options")]
    no_tap: bool,
    #[command(flatten)]
    shrink: Shrink,
    #[command(flatten)]
    course: Course,
}

/// Runs the tests of Go packages.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let Some((Test { mut options, schedule, no_tap, shrink, course, .. }, theirs)) =
        tool_flags::parse(&args.words, out)?
    else {
        return Ok(code::SUCCESS);
    };
    options.execution.reports.verbose |= args.verbose;
    let set = default_flags().map_err(|failure| wrong(failure.to_string()))?;
    let mut flags = Flags::split(&[set, theirs].concat()).map_err(wrong)?;
    options.seeds = options.seeds.or_else(|| flags.count.map(|count| 0..count.max(1)));
    let mut session = Session::new("go test", &options, &shrink, environment, err)?;
    course.check(environment)?;
    (flags.is_unwatched, session.course) = (course.no_watch, course);
    if schedule == 1 && (options.interrupt.is_some() || shrink.is_wanted()) {
        return Err(wrong("--schedule 1 has no interruptions; --interrupt and --shrink need a later one"));
    }
    let is_text = options.is_text();
    (flags.schedule, flags.tap) = (Some(schedule), no_tap.then_some(false));
    if options.strict_raft && !flags.has_taps() {
        return Err(wrong(format!("--schedule {schedule} has no taps; --strict-raft needs schedule 3 or a later one")));
    }
    if flags.repeats() && options.seeds.as_ref().is_some_and(|seeds| !seeds.contains(&0)) {
        writeln!(
            output_if(is_text, out),
            "note: -count runs the tests twice only in seed 0, which --seeds leaves out"
        )?;
    }
    if flags.has_benchmarks {
        writeln!(output_if(is_text, out), "{BENCHMARKS}")?;
    }
    let go = toolchain(&flags, environment, &mut output_if(is_text, out))?;
    let mut packages = go.packages(&flags).map_err(|failure| wrong(failure.0))?.into_iter().peekable();
    while let Some(package) = packages.next() {
        session.next = packages.peek().map(|next| next.path.clone());
        let name = &package.path;
        if session.signal().is_some() {
            break;
        }
        let [watch, tap, count] =
            [(flags.is_unwatched, " --no-watch"), (no_tap, " --no-tap"), (flags.repeats(), " -count=2")]
                .map(|(is_set, flag)| if is_set { flag } else { "" });
        let own = format!(" --schedule {schedule}{watch}{tap}{count}");
        let command = [format!("go test{}", spaced(&package.patterns())), own + &spaced(&flags.words)];
        let built = go_package(&go, &flags, &package, environment, &mut output_if(is_text, out));
        match built {
            Ok((binary, uncompiled)) => {
                if let Some(Uncompiled { files, reason }) = uncompiled.filter(|_| !is_text) {
                    json::Line::LeftOut { program: name.clone(), left_out: files, reason }.print(out)?;
                }
                session.run(binary, &command, out, err)?;
            }
            Err(Error::Build(messages)) => session.fail_build(name, &command, messages, out)?,
            Err(error) => return Err(error),
        }
    }
    session.finish(out)
}

const BENCHMARKS: &str =
    "warning: time is virtual here, so the times of benchmarks mean nothing; run `go test -bench` for them";
