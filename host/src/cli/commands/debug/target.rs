//! Finds the run that the flags of `debug` mean, opens it, and tells the user which run and which build it is.
//!
//! The run comes from a run file, from a seed of a cluster file, or from the last failure in this folder. The debugger
//! builds its sources again. It tries several [`Variant`]s of that build, the most detailed first, and takes one that
//! gives the same run.

use crate::Error;
use crate::cli::arguments::debug::RunChoice;
use crate::cli::output::paint::FAINT;
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::results::runs::Runs;
use crate::cli::work::last_events;
use crate::cli::work::last_failure::{self, build_cluster};
use crate::cli::work::last_test::LastTest;
use crate::cluster::{Nodes, Servers};
use crate::debug::{Build, Choice, Target, Violation, compile_programs};
use crate::environment::Environment;
use crate::subject::Subject;
use raftbox_debug::Session;
use raftbox_event::printable;
use raftbox_scenario::plan::sha256;
use raftbox_toolchain::debug::Variant;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::io::{self, Write};
use std::path::Path;

/// A run, with the texts that describe it to the user.
struct Found<'a> {
    target: Target<'a>,
    /// Its name and its result.
    title: String,
    /// The note for the user if the sources have changed since the run.
    change: Option<&'static str>,
}

const CHANGED_SINCE_FAILURE: &str =
    "your code has changed since the last failure, so this is the run of that seed with today's code";

const CHANGED_SINCE_FILE: &str =
    "your code or raftbox has changed since this run was saved; the answers show today's lines";

/// Opens the run, and prints what it is.
pub(crate) fn open(choice: &RunChoice, environment: &Environment, err: &mut dyn Write) -> Result<Session, Error> {
    let Found { mut target, title, change } = find(choice, environment, err)?;
    writeln!(err, "{FAINT}{}{FAINT:#}", printable(&title))?;
    if let Some(change) = change {
        writeln!(err, "note: {change}")?;
    }

    if choice.optimised && target.variants.contains(&Variant::Optimised) {
        target.variants.retain(|variant| *variant != Variant::Unoptimised);
    }
    let (session, Choice { variant, refusal, .. }) = target.open(&choice.included, environment)?;
    let reason = refusal.map(|refusal| format!("{refusal}. ")).unwrap_or_default();
    match variant {
        Variant::Unoptimised => {}
        Variant::Optimised => {
            writeln!(err, "note: {reason}This build is optimised: it lacks some values, and can reorder lines")?;
        }
        Variant::LinesOnly => {
            writeln!(err, "note: {reason}This build has no variables; it shows stacks, turns and the visits of lines")?;
        }
    }
    Ok(session)
}

fn find<'a>(choice: &RunChoice, environment: &'a Environment, err: &mut dyn Write) -> Result<Found<'a>, Error> {
    if let Some(file) = &choice.run {
        return find_in_file(file, choice.property.as_deref(), environment);
    }
    if let Some(file) = &choice.cluster {
        let runs = Runs::new(Subject::Cluster(file.to_string_lossy().into_owned()));
        return find_in_cluster(choice, &runs, None, environment, err);
    }

    let failure = last_failure::recall(environment)?;
    match failure.kind {
        FailureKind::Test | FailureKind::Lab => find_in_tests(choice, &failure, environment),
        FailureKind::Violation | FailureKind::Unexplained => {
            find_in_cluster(choice, &failure.runs, Some(&failure), environment, err)
        }
    }
}

/// Returns the run of one seed of a cluster.
fn find_in_cluster<'a>(
    choice: &RunChoice,
    runs: &Runs,
    failure: Option<&LastFailure>,
    environment: &'a Environment,
    err: &mut dyn Write,
) -> Result<Found<'a>, Error> {
    // The search that found the last failure has already printed the warnings of this build.
    let warnings: &mut dyn Write = if failure.is_some() { &mut io::sink() } else { err };
    let (built, mut header) = build_cluster(runs, environment, warnings)?
        .ok_or_else(|| wrong(format!("the debugger cannot repeat `{runs}`")))?;

    // With another seed, this is no longer the run of the last failure.
    let failure = failure.filter(|_| choice.seed.is_none_or(|seed| seed == header.plan.seed));
    if let Some(seed) = choice.seed {
        header = built.header(seed);
    }

    let has_changed = failure.is_some()
        && last_events::recall(environment).is_some_and(|events| events.head.header.guests != header.guests);
    let change = has_changed.then_some(CHANGED_SINCE_FAILURE);

    let name = format!("seed {} of {}", header.plan.seed, built.name);
    let property = choice.property.as_deref().or(failure.map(|failure| failure.property.as_str()));
    let (target, violation) = Target::of_cluster(&built.nodes, &header, None, property, environment)?;
    Ok(Found { target, title: title_of_cluster(&name, violation), change })
}

/// Returns the run of the last failure of `go test` or `cargo test`.
fn find_in_tests<'a>(
    choice: &RunChoice,
    failure: &LastFailure,
    environment: &'a Environment,
) -> Result<Found<'a>, Error> {
    let last_test = LastTest::build(failure, choice.seed, environment)?
        .ok_or_else(|| wrong(format!("the debugger needs sources in Go or Rust, and `{}` has none", failure.runs)))?;
    let LastTest { runner, seed, test, variants, build } = last_test;

    let name = runner.binary.name.clone();
    let program = sha256(&runner.binary.module);
    let has_changed = choice.seed.is_none() && failure.program.as_ref().is_some_and(|earlier| *earlier != program);
    let result = match &test {
        Some(test) => format!("{test} fails"),
        None => "no test fails".into(),
    };
    let title = format!("seed {seed} of {name}: {result}");

    let key = format!("{} {program} {:?} {title}", failure.runs, runner.binary.settings.environment);
    let subject = runner.into_subject(seed, test.as_deref())?;
    let build: Build<'a> = Box::new(move |variant, included| Ok(vec![build(&name, variant, included)?]));
    Ok(Found {
        target: Target { subject, key, variants, build, compile: compile_programs(environment) },
        title,
        change: has_changed.then_some(CHANGED_SINCE_FAILURE),
    })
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
