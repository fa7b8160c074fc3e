//! Finds the run that the flags of `debug` mean, opens it, and tells the user which run and which build it is.

use crate::cli::last_failure::{FailureKind, LastFailure, build_cluster};
use crate::cli::last_test::LastTest;
use crate::cli::paint::FAINT;
use crate::cli::words::Words;
use crate::cli::{Environment, Error, files, last_events, wrong};
use crate::cluster::{Nodes, Servers};
use crate::debug::{Build, Choice, Target, Violation, compile_programs};
use crate::environment::quoted;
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
        let last_test = LastTest::build(failure, self.seed, environment)?.ok_or_else(|| {
            wrong(format!("the debugger needs sources in Go or Rust, and `{}` has none", failure.command))
        })?;
        let LastTest { runner, seed, test, variants, build } = last_test;

        let name = runner.binary.name.clone();
        let program = sha256(&runner.binary.module);
        let has_changed = self.seed.is_none() && failure.program.as_ref().is_some_and(|earlier| *earlier != program);
        let result = test.as_ref().map_or("no test fails".into(), |test| format!("{test} fails"));
        let title = format!("seed {seed} of {name}: {result}");

        let key = format!("{} {program} {:?} {title}", failure.command, runner.binary.settings.environment);
        let subject = runner.into_subject(seed, test.as_deref())?;
        let build: Build<'a> = Box::new(move |variant| Ok(vec![build(&name, variant)?]));
        Ok(Found {
            target: Target { subject, key, variants, build, compile: compile_programs(environment) },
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
