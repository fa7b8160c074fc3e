//! Finds the run that the flags of `debug` mean, opens it, and tells the user which run and which build it is.

use crate::cli::last_failure::{FailureKind, LastFailure, build_cluster};
use crate::cli::paint::FAINT;
use crate::cli::words::Words;
use crate::cli::{Environment, Error, cargo, files, go, last_events, tool_flags, wrong};
use crate::cluster::{Nodes, Servers};
use crate::debug::{Build, Choice, Target, Violation, compile_programs};
use crate::environment::quoted;
use crate::test::build::{build_cargo_test_for_debugger, build_cargo_tests, build_go_package, find_go};
use crate::test::{Binary, Compiled, Scheduling};
use clap::ValueHint;
use raftbox_debug::Session;
use raftbox_event::printable;
use raftbox_scenario::plan::sha256;
use raftbox_toolchain::debug::Variant;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The flags that choose the run and its build.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Run options")]
pub(super) struct RunChoice {
    /// Look at this run file; your sources must give the same run [default: the last failure in this folder]
    #[arg(long, global = true, value_name = "RUN", value_hint = ValueHint::FilePath, conflicts_with_all = ["cluster", "seed"])]
    run: Option<PathBuf>,
    /// Look at a seed of this cluster file
    #[arg(long, global = true, value_name = "FILE", value_hint = ValueHint::FilePath)]
    cluster: Option<PathBuf>,
    /// Look at this seed of the cluster file, or of the command of the last failure
    #[arg(long, global = true, value_name = "N")]
    seed: Option<u64>,
    /// Look at the run up to the violation of this property [default: that of the last failure, or the first one]
    #[arg(long, global = true, value_name = "NAME")]
    property: Option<String>,
    /// Also follow the lines of each file with this text in its name, such as bbolt; can be repeated
    #[arg(long = "in", global = true, value_name = "TEXT")]
    included: Vec<String>,
    /// Do not try the unoptimised build; that is quicker, but some values are optimised out
    #[arg(long, global = true, alias = "optimized")]
    optimised: bool,
}

/// A run with the words that describe it.
struct Found<'a> {
    target: Target<'a>,
    /// Its name and its result.
    title: String,
    /// The words for a change of the sources since the run, if there is one.
    change: Option<&'static str>,
}

const CHANGED_SINCE_FAILURE: &str =
    "your code has changed since the last failure, so this is the run of that seed with today's code";
const CHANGED_SINCE_FILE: &str =
    "your code or raftbox has changed since this run was saved; the answers show today's lines";

impl RunChoice {
    /// Returns these flags for a further question, each with a leading space.
    pub(super) fn flags(&self) -> String {
        let path = |path: &PathBuf| path.to_string_lossy().into_owned();
        let valued = [
            ("run", self.run.as_ref().map(path)),
            ("cluster", self.cluster.as_ref().map(path)),
            ("seed", self.seed.map(|seed| seed.to_string())),
            ("property", self.property.clone()),
        ];
        let included = self.included.iter().map(|text| ("in", Some(text.clone())));

        let mut flags = String::new();
        for (name, value) in valued.into_iter().chain(included) {
            flags.extend(value.map(|value| format!(" --{name} {}", quoted(&value))));
        }
        flags + if self.optimised { " --optimised" } else { "" }
    }

    /// Opens the run, and prints what it is.
    pub(super) fn open(&self, environment: &Environment, err: &mut dyn Write) -> Result<Session, Error> {
        let Found { mut target, title, change } = self.find(environment, err)?;
        writeln!(err, "{FAINT}{}{FAINT:#}", printable(&title))?;
        if let Some(change) = change {
            writeln!(err, "note: {change}")?;
        }

        if self.optimised && target.variants.contains(&Variant::Optimised) {
            target.variants.retain(|variant| *variant != Variant::Unoptimised);
        }
        let (session, Choice { variant, refusal, .. }) = target.open(&self.included, environment)?;
        let reason = refusal.map(|refusal| format!("{refusal}. ")).unwrap_or_default();
        match variant {
            Variant::Unoptimised => {}
            Variant::Optimised => {
                writeln!(err, "note: {reason}This build is optimised: it lacks some values, and can reorder lines")?;
            }
            Variant::LinesOnly => writeln!(
                err,
                "note: {reason}This build has no variables; it shows stacks, turns and the visits of lines"
            )?,
        }
        Ok(session)
    }

    fn find<'a>(&self, environment: &'a Environment, err: &mut dyn Write) -> Result<Found<'a>, Error> {
        if let Some(file) = &self.run {
            return find_in_file(file, self.property.as_deref(), environment);
        }
        if let Some(file) = &self.cluster {
            return self.find_in_cluster(&Words(vec!["cluster".into(), file.into()]), None, environment, err);
        }

        let failure = LastFailure::recall(environment)?;
        match failure.kind {
            FailureKind::Test | FailureKind::Lab => self.find_in_tests(&failure, environment),
            FailureKind::Violation | FailureKind::Unexplained => {
                self.find_in_cluster(&failure.words(), Some(&failure), environment, err)
            }
        }
    }

    /// Returns the run of a command for one seed of a cluster.
    fn find_in_cluster<'a>(
        &self,
        words: &Words,
        failure: Option<&LastFailure>,
        environment: &'a Environment,
        err: &mut dyn Write,
    ) -> Result<Found<'a>, Error> {
        // The search has printed the warnings of the last failure's build.
        let warnings: &mut dyn Write = if failure.is_some() { &mut io::sink() } else { err };
        let (built, mut header) = build_cluster(words, environment, warnings)?
            .ok_or_else(|| wrong(format!("the debugger cannot repeat `{words}`")))?;
        let failure = failure.filter(|_| self.seed.is_none_or(|seed| seed == header.plan.seed));
        header.plan.seed = self.seed.unwrap_or(header.plan.seed);

        let earlier_events = failure.and_then(|_| last_events::recall(environment));
        let change =
            earlier_events.filter(|events| events.head.header.guests != header.guests).map(|_| CHANGED_SINCE_FAILURE);

        let name = format!("seed {} of {}", header.plan.seed, built.name);
        let property = self.property.as_deref().or(failure.map(|failure| failure.property.as_str()));
        let (target, violation) = Target::of_cluster(&built.nodes, &header, None, property, environment)?;
        Ok(Found { target, title: title_of_cluster(&name, violation), change })
    }

    /// Returns the run of the last failure of `go test` or `cargo test`.
    fn find_in_tests<'a>(&self, failure: &LastFailure, environment: &'a Environment) -> Result<Found<'a>, Error> {
        let words = Vec::from_iter(failure.words().0.iter().map(|word| word.to_string_lossy().into_owned()));
        let tests = match words.split_first() {
            Some((tool, words)) if tool == "go" => build_go_tests(words, environment)?,
            Some((tool, words)) if tool == "cargo" => build_rust_tests(words, environment)?,
            _ => None,
        };
        let tests = tests.ok_or_else(|| {
            wrong(format!("the debugger needs sources in Go or Rust, and `{}` has none", failure.command))
        })?;
        let seed = self.seed.unwrap_or(tests.seed);

        // `cargo test` can have several programs. If none has this failure any more, the one with another failure is next best.
        let mut candidates = Vec::new();
        for binary in tests.binaries {
            if let Compiled::Tests(runner) =
                binary.compile(Default::default(), tests.scheduling.clone(), environment)?
            {
                let failed = runner.failed_tests(seed)?;
                let test = failed.iter().find(|test| **test == failure.property).or(failed.first()).cloned();
                candidates.push((test, runner));
            }
        }
        let best =
            candidates.into_iter().min_by_key(|(test, _)| (test.as_ref() != Some(&failure.property), test.is_none()));
        let (test, runner) = best.ok_or_else(|| wrong(format!("`{}` runs no test", failure.command)))?;

        let name = runner.binary.name.clone();
        let program = sha256(&runner.binary.module);
        let has_changed = self.seed.is_none() && failure.program.as_ref().is_some_and(|earlier| *earlier != program);
        let result = test.as_ref().map_or("no test fails".into(), |test| format!("{test} fails"));
        let title = format!("seed {seed} of {name}: {result}");

        let key = format!("{} {program} {:?} {title}", failure.command, runner.binary.settings.environment);
        let subject = runner.into_subject(seed, test.as_deref())?;
        let build: Build<'a> = Box::new(move |variant| Ok(vec![(tests.build)(&name, variant)?]));
        Ok(Found {
            target: Target { subject, key, variants: tests.variants, build, compile: compile_programs(environment) },
            title,
            change: has_changed.then_some(CHANGED_SINCE_FAILURE),
        })
    }
}

fn find_in_file<'a>(path: &Path, property: Option<&str>, environment: &'a Environment) -> Result<Found<'a>, Error> {
    let file = files::read_run(path)?;
    let nodes = Nodes::from_run_file(path, &file, None, environment)?;
    let (mut target, violation) = Target::of_cluster(&nodes, &file.header(), Some(&file), property, environment)?;

    let current = Servers::build(&file.header().plan.scenario, environment, &mut io::sink())?;
    target.key += &current.sha256.concat();
    let change = (current.sha256 != file.head.header.guests).then_some(CHANGED_SINCE_FILE);
    Ok(Found { target, title: title_of_cluster(&path.to_string_lossy(), violation), change })
}

fn title_of_cluster(name: &str, violation: Option<Violation>) -> String {
    match violation {
        Some(Violation { property, event }) => format!("{name}: it violates {property} in e{event}"),
        None => format!("{name}: it violates no property"),
    }
}

/// Builds the test program with a name for the debugger.
type BuildTest<'a> = Box<dyn Fn(&str, Variant) -> Result<raftbox_toolchain::debug::DebugBuild, Error> + 'a>;

/// The programs of a command that repeats a seed of tests.
struct BuiltTests<'a> {
    binaries: Vec<Binary>,
    seed: u64,
    scheduling: Scheduling,
    variants: Vec<Variant>,
    build: BuildTest<'a>,
}

fn build_go_tests<'a>(words: &[String], environment: &'a Environment) -> Result<Option<BuiltTests<'a>>, Error> {
    let no_output = &mut io::sink();
    let Some((test, go_words)) = tool_flags::parse::<go::Test>(words, no_output)? else { return Ok(None) };
    let flags = test.go_flags(go_words)?;
    let go = find_go(&flags, environment, no_output)?;

    // The command of a failure names one package.
    let Some(package) = go.packages(&flags).map_err(|failure| wrong(failure.0))?.pop() else { return Ok(None) };
    let (binary, _) = build_go_package(&go, &flags, &package, environment, no_output)?;
    Ok(Some(BuiltTests {
        binaries: vec![binary],
        seed: test.options.seed_range().start,
        scheduling: Scheduling { fault_steps: test.course.fault_steps(), ..test.options.scheduling() },
        variants: vec![Variant::Unoptimised, Variant::Optimised],
        build: Box::new(move |_, variant| {
            go.build_for_debugger(&package, &flags, true, variant).map_err(|failure| Error::Build(failure.0))
        }),
    }))
}

fn build_rust_tests<'a>(words: &[String], environment: &'a Environment) -> Result<Option<BuiltTests<'a>>, Error> {
    let no_output = &mut io::sink();
    let Some((test, cargo_words)) = tool_flags::parse::<cargo::Test>(words, no_output)? else { return Ok(None) };
    Ok(Some(BuiltTests {
        binaries: build_cargo_tests(Path::new("."), &cargo_words, environment, no_output)?,
        seed: test.options.seed_range().start,
        scheduling: test.options.scheduling(),
        // Tests are not optimised, unless the user asks for that.
        variants: vec![Variant::Unoptimised, Variant::LinesOnly],
        build: Box::new(move |name, variant| build_cargo_test_for_debugger(&cargo_words, name, variant, environment)),
    }))
}
