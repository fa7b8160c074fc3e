//! Explains a seed of a course's lab: with the few faults that it needs, and as a run for the page.

use super::lab::{Lab, Steps};
use super::runner::{Judged, Runner, keep_needed};
use raftbox_check::{Breach, claim};
use raftbox_course::faults::Plan;
use raftbox_explain::failure::{FailureAccount, LabHints};

use raftbox_scenario::judgement::Failure;
use raftbox_sim::engine::Abort;
use raftbox_tools::run_file::RunFile;
use std::sync::atomic::AtomicBool;

/// A failure under raftbox's own faults, with the few steps that it needs.
pub(crate) struct Fewest {
    pub(crate) runner: Runner,
    pub(crate) plan: Plan,
    /// The number of steps before.
    pub(crate) before: usize,
    pub(crate) runs: u32,
    pub(crate) finding: Option<FailureAccount>,
    pub(crate) failure: Option<Failure>,
}

impl Runner {
    /// Removes steps from a seed as long as it breaks the same rule.
    pub(crate) fn fewest_steps(&self, seed: u64, threads: usize, ends: &AtomicBool) -> Result<Option<Fewest>, Abort> {
        let Some(steps) = &self.scheduling.steps else { return Ok(None) };
        let with = |numbers| self.with_steps(Steps::Only(numbers));
        let run = |runner: &Self| runner.run(seed, &runner.settings(false));
        let rule = |Judged { failures, watched, .. }| {
            failures.first().map(|_| watched.finding.map(|finding| finding.property))
        };
        let (wanted, mut numbers) =
            (rule(run(self)?), Vec::from_iter(steps.plan(seed).steps.iter().map(|step| step.number)));
        let before = numbers.len();
        let runs = keep_needed(&mut numbers, threads, ends, &|numbers| Ok(rule(run(&with(numbers))?) == wanted))?;
        let (plan, runner) = (Steps::Only(numbers.clone()).plan(seed), with(numbers));
        let Judged { failures, watched, .. } = run(&runner)?;
        Ok(Some(Fewest { runner, plan, before, runs, finding: watched.finding, failure: failures.into_iter().next() }))
    }

    /// Returns the cluster of a seed's first failed test, or of its last test.
    pub(crate) fn film(&self, seed: u64) -> Result<Option<RunFile>, Abort> {
        let Some(names) = &self.lab else { return Ok(None) };
        let (mut settings, mut lab) = (self.settings(false), Lab::new(names, true));
        settings.args.push("-test.failfast".into());
        let failures = self.run_with(&mut lab, seed, &settings)?.failures;
        let Some(recording) = &lab.report.recording else { return Ok(None) };
        let of_tester = |failure: &Failure| {
            let breach = Breach::new("test", recording.end, failure.what.clone());
            FailureAccount::of_lines(breach, claim("test"), Vec::new(), Some(LabHints::default()))
        };
        let finding = lab.report.finding.clone().or_else(|| failures.first().map(of_tester));
        let name = failures.first().map_or("lab", |failure| &failure.property);
        let (header, trace) = recording.run(name, seed, finding.as_ref());
        Ok(Some(RunFile::of(header.store(), &trace)))
    }
}
