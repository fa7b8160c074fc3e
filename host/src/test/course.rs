//! Explains a failing seed of a *lab*, which is a student's Raft with the tests of a university course.
//!
//! The command uses two aids from this file:
//!
//! - With `--faults`, the seed draws numbered *steps*, such as crashes, which replace the course's tests. `--shrink`
//!   removes the steps that the failure does not need.
//! - `--html` and `--report` record the lab's cluster as a *run file*, which the web page can play.
//!
//! Both rely on the *watcher*, which checks the lab's RPCs. Its *finding* explains which rule the lab has broken.

use super::lab::LabJudge;
use super::runner::{JudgedRun, Runner};
use super::shrink::{Shrinking, remove_unneeded};
use crate::scheduling::FaultSteps;
use raftbox_check::{Breach, claim};
use raftbox_course::faults::FaultSchedule;
use raftbox_explain::failure::{FailureAccount, LabHints};
use raftbox_scenario::judgement::Failure;
use raftbox_sim::engine::Abort;
use raftbox_tools::run_file::RunFile;

/// A failure under `--faults`, with the few steps that it needs.
pub(crate) struct ShrunkFaults {
    /// Runs only the remaining steps.
    pub(crate) runner: Runner,
    /// The remaining steps.
    pub(crate) plan: FaultSchedule,
    /// The number of steps before shrinking.
    pub(crate) original_step_count: usize,
    /// The number of runs that shrinking took.
    pub(crate) runs: u32,
    /// The watcher's finding under the remaining steps.
    pub(crate) finding: Option<FailureAccount>,
    /// The first failure under the remaining steps.
    pub(crate) failure: Option<Failure>,
}

impl Runner {
    /// Removes steps from a seed as long as it breaks the same rule. Returns `None` without `--faults`.
    ///
    /// Setting `cancelled` stops the work with the best result so far.
    pub(crate) fn shrink_fault_steps(
        &self,
        seed: u64,
        shrinking: &Shrinking<'_>,
    ) -> Result<Option<ShrunkFaults>, Abort> {
        let Some(steps) = &self.scheduling.fault_steps else { return Ok(None) };
        let original_result = LabResult::from(self.run(seed, &self.settings())?);
        let mut step_numbers: Vec<usize> = steps.plan(seed).steps.iter().map(|step| step.number).collect();
        let original_count = step_numbers.len();

        let has_same_result = |step_numbers| {
            let runner = self.with_fault_steps(FaultSteps::Only(step_numbers));
            let trial = runner.run(seed, &runner.settings())?;
            Ok(LabResult::from(trial) == original_result)
        };
        let runs = remove_unneeded(&mut step_numbers, shrinking, &has_same_result)?;

        // The trials keep no details, so the remaining steps run once more.
        let needed_steps = FaultSteps::Only(step_numbers);
        let plan = needed_steps.plan(seed);
        let runner = self.with_fault_steps(needed_steps);
        let judged = runner.run(seed, &runner.settings())?;
        Ok(Some(ShrunkFaults {
            runner,
            plan,
            original_step_count: original_count,
            runs,
            finding: judged.lab_report.finding,
            failure: judged.failures.into_iter().next(),
        }))
    }

    /// Runs a seed again, and records the cluster of its first failed test, or else of its last test.
    ///
    /// Returns `None` if the program is no lab, or if the watcher has recorded nothing.
    pub(crate) fn record_lab_run(&self, seed: u64) -> Result<Option<RunFile>, Abort> {
        let Some(field_names) = &self.lab_field_names else { return Ok(None) };

        // The tests after the first failure would not be in the recording, so they need not run.
        let mut settings = self.settings();
        settings.args.push("-test.failfast".into());
        let mut judge = LabJudge::new(field_names).with_recording();
        let failures = self.run_with_judge(&mut judge, seed, &settings)?.failures;
        let Some(recording) = &judge.report.recording else { return Ok(None) };

        // Without a finding of the watcher, the page shows the test's own message at the end of the run.
        let mut finding = judge.report.finding.clone();
        if finding.is_none()
            && let Some(failure) = failures.first()
        {
            let breach = Breach::new("test", recording.end, failure.what.clone());
            finding = Some(FailureAccount::of_lines(breach, claim("test"), Vec::new(), Some(LabHints::default())));
        }

        let run_name = failures.first().map_or("lab", |failure| &failure.property);
        let (header, trace) = recording.run(run_name, seed, finding.as_ref());
        Ok(Some(RunFile::of(header.clone(), &trace)))
    }
}

/// The part of a run's result that shrinking must preserve.
#[derive(PartialEq, Eq)]
enum LabResult {
    Passed,
    FailedWithoutFinding,
    BrokeRule(String),
}

impl From<JudgedRun> for LabResult {
    fn from(judged: JudgedRun) -> Self {
        if judged.failures.is_empty() {
            return Self::Passed;
        }
        match judged.lab_report.finding {
            Some(finding) => Self::BrokeRule(finding.property),
            None => Self::FailedWithoutFinding,
        }
    }
}
