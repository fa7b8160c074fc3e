//! The Raft lab of a course: the findings of its watcher, raftbox's own faults, and a run for the page.

use super::go::Failed;
use super::runner::{Runner, keep_needed};
use crate::{Error, Failure};
use raftbox_course::Names;
use raftbox_course::faults::{Plan, VARIABLE};
use raftbox_explain::recorded::Finding;
use raftbox_explain::view::EventRef;
use raftbox_programs::{Ending, Outcome as Run, Settings};
use raftbox_sim::engine::Abort;
use raftbox_tools::error::wrong;
use raftbox_tools::run_file::RunFile;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;

/// The name of a failure under raftbox's own faults.
pub(super) const FAULTS: &str = "faults";

/// The steps that replace the tests.
#[derive(Clone, Debug)]
pub(crate) enum Steps {
    /// All that the seed draws.
    Drawn,
    /// Those with these numbers.
    Only(Vec<usize>),
}

impl Steps {
    pub(super) fn flags(&self) -> String {
        match self {
            Self::Drawn => " --faults".into(),
            Self::Only(numbers) if numbers.is_empty() => " --faults --steps 0".into(),
            Self::Only(numbers) => {
                format!(" --faults --steps {}", Vec::from_iter(numbers.iter().map(usize::to_string)).join(","))
            }
        }
    }

    fn plan(&self, seed: u64) -> Plan {
        let mut plan = Plan::of(seed);
        if let Self::Only(numbers) = self {
            plan.steps.retain(|step| numbers.contains(&step.number));
        }
        plan
    }

    /// Returns the settings with the steps of a seed.
    pub(super) fn settings(&self, settings: &Settings, seed: u64) -> Settings {
        let mut own = settings.clone();
        own.environment.insert(0, (VARIABLE.into(), self.plan(seed).encode()));
        own
    }
}

/// Reads the names of fields from the folder of the tests.
pub(super) fn names(Settings { environment, disk, .. }: &Settings) -> Result<Names, Error> {
    let folder = environment.iter().find(|(name, _)| name == "PWD").map_or("", |(_, folder)| folder);
    let (file, mut names) = (Path::new(folder).join(Names::FILE), Names::default());
    let mistake = |what: String| wrong(format!("{}: {}", file.display(), what.trim_end()));
    let text =
        String::from_utf8(disk.read(&file)).map_err(|_| mistake("this is not UTF-8; save it as UTF-8".into()))?;
    let given: BTreeMap<String, String> = toml::from_str(&text).map_err(|error| mistake(error.to_string()))?;
    given.iter().try_for_each(|(key, name)| names.add(key, name)).map_err(mistake)?;
    Ok(names)
}

/// Adds the finding of an instance to its failures, and returns the text to print after its output.
pub(super) fn explain(run: &mut Run, test: &str, failed: &mut Failed) -> String {
    let Some(finding) = run.course.finding.clone() else { return String::new() };
    let start = if run.output.is_empty() || run.output.ends_with(b"\n") { "" } else { "\n" };
    if run.ending == Ending::WrongStep {
        *failed = vec![(test.to_owned(), finding.summary())];
        return format!("{start}--- FAIL: {test}: raftbox stopped it at the first wrong step\n{finding}");
    }
    // A panic or a wrong command ends a test at any moment, so a standstill at that time explains nothing.
    let is_sudden = |what: &str| {
        ["panic: ", "apply error", " applies "].iter().any(|word| what.contains(word)) && !what.contains("timed out")
    };
    let Some((_, what)) = failed.first_mut().filter(|(_, what)| !is_sudden(what)) else {
        run.course.finding = None;
        return String::new();
    };
    *what = format!("{what}; {}", finding.summary());
    format!("{start}--- raftbox has a diagnosis for {test}\n{finding}")
}

/// A failure under raftbox's own faults, with the few steps that it needs.
pub(crate) struct Fewest {
    pub(crate) runner: Runner,
    pub(crate) plan: Plan,
    /// The numbers of steps before, and of runs.
    pub(crate) counts: (usize, u32),
    pub(crate) run: Run,
    pub(crate) failure: Option<Failure>,
}

impl Runner {
    /// Removes steps from a seed as long as it breaks the same rule.
    pub(crate) fn fewest_steps(&self, seed: u64, threads: usize, ends: &AtomicBool) -> Result<Option<Fewest>, Abort> {
        let Some(steps) = &self.scheduling.steps else { return Ok(None) };
        let with = |numbers| self.with_steps(Steps::Only(numbers));
        let run = |runner: &Self| runner.run(seed, &runner.settings(false));
        let rule = |(run, failures): (Run, Vec<Failure>)| {
            failures.first().map(|_| run.course.finding.map(|finding| finding.property))
        };
        let (wanted, mut numbers) =
            (rule(run(self)?), Vec::from_iter(steps.plan(seed).steps.iter().map(|step| step.number)));
        let before = numbers.len();
        let runs = keep_needed(&mut numbers, (threads, ends), &|numbers| Ok(rule(run(&with(numbers))?) == wanted))?;
        let (plan, runner) = (Steps::Only(numbers.clone()).plan(seed), with(numbers));
        let (run, failures) = run(&runner)?;
        Ok(Some(Fewest { runner, plan, counts: (before, runs), run, failure: failures.into_iter().next() }))
    }

    /// Returns the cluster of a seed's first failed test, or of its last test, with the lesson on its finding.
    pub(crate) fn film(&self, seed: u64) -> Result<Option<(RunFile, String)>, Abort> {
        let mut settings = self.settings(false);
        settings.watch.records = true;
        settings.args.push("-test.failfast".into());
        let (run, failures) = self.run(seed, &settings)?;
        let Some(film) = &run.course.film else { return Ok(None) };
        let of_tester = |failure: &Failure| {
            let rule = ["test", "The test passes", ""];
            Finding::new(film.end().unwrap_or(EventRef { event: 0, at: 0 }), rule, failure.what.clone(), Vec::new())
        };
        let finding = run.course.finding.clone().or_else(|| failures.first().map(of_tester));
        let name = failures.first().map_or("lab", |failure| &failure.property);
        let (header, trace) = film.run((name, seed), finding.as_ref());
        Ok(Some((RunFile::of(header, &trace), finding.map(|finding| finding.lesson).unwrap_or_default())))
    }
}
