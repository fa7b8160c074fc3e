//! Runs the stages of one script. The results are also the JSON of `raftbox workshop`.

use super::Args;
use super::submissions::{Skipped, Submission};
use crate::cli::{Environment, Error, script_link, wrong};
use crate::cluster::guests::Guests;
use crate::site::address::SiteAddress;
use raftbox_gate::{self as gate, script};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::{Compiled, Wasmtime};
use raftbox_tools::search::Conclusion;
use raftbox_tools::trials::{Runner, on_threads};
use raftbox_tools::workshop::{ARENA, Finding, Stage, Verdict, judge_until};
use serde::Serialize;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::time::{Duration, Instant};

/// The result of a script.
#[derive(Serialize)]
pub(super) struct Grade {
    /// The path of the script, or of a file or folder that is none.
    pub(super) script: String,
    /// It is `false` if the path is no script. Such a line does not change the exit code.
    pub(super) graded: bool,
    /// Whether it has passed all stages that were checked.
    pub(super) ok: bool,
    /// The reason why it could not run, or `null`.
    pub(super) error: Option<String>,
    /// The result of each stage. It is empty after an `error`.
    pub(super) stages: Vec<StageGrade>,
    #[serde(skip)]
    pub(super) text: String,
}

/// The result of a script in a stage.
#[derive(Serialize)]
pub(super) struct StageGrade {
    /// The name of the stage.
    pub(super) stage: &'static str,
    /// Whether the script has passed all of its runs.
    pub(super) ok: bool,
    /// The first failure, or `null`.
    pub(super) failure: Option<Finding>,
    /// The link that opens this failure, or `null`.
    pub(super) link: Option<String>,
    /// The reason why the stage has no result, or `null`.
    pub(super) error: Option<String>,
}

impl Grade {
    pub(super) fn of_skipped(skipped: &Skipped) -> Self {
        Self { graded: false, ..Self::without_stages(&skipped.path, skipped.to_string()) }
    }

    fn without_stages(path: &str, error: String) -> Self {
        Self {
            script: path.into(),
            graded: true,
            ok: false,
            error: Some(error),
            stages: Vec::new(),
            text: String::new(),
        }
    }

    pub(super) fn conclusion(&self) -> Conclusion {
        // A script without stages could not be read. Like a guest that does not build, that is invalid input.
        self.stages.iter().map(StageGrade::conclusion).min().unwrap_or(Conclusion::FailedBuild)
    }

    pub(super) fn first_failure(&self) -> Option<(&StageGrade, &Finding)> {
        self.failures().next()
    }

    pub(super) fn failures(&self) -> impl Iterator<Item = (&StageGrade, &Finding)> {
        self.stages.iter().filter_map(|stage| Some((stage, stage.failure.as_ref()?)))
    }
}

impl StageGrade {
    pub(super) fn conclusion(&self) -> Conclusion {
        match self.failure {
            Some(_) => Conclusion::Failure,
            None if self.ok => Conclusion::Pass,
            None => Conclusion::NoResult,
        }
    }
}

/// The parts that all scripts share.
pub(super) struct Grader<'a> {
    args: &'a Args,
    stages: Vec<(&'static Stage, Vec<Plan>)>,
    interpreter: Vec<u8>,
    environment: &'a Environment,
}

impl<'a> Grader<'a> {
    pub(super) fn new(args: &'a Args, interpreter: Vec<u8>, environment: &'a Environment) -> Self {
        let declaration = gate::declaration(&interpreter);
        let stages = args.stages().into_iter().map(|stage| (stage, stage.runs(&declaration))).collect();
        Self { args, stages, interpreter, environment }
    }

    pub(super) fn grade(&self, submission: &Submission) -> Grade {
        let stages = match self.run_stages(submission) {
            Ok(stages) => stages,
            Err(error) => return Grade::without_stages(&submission.path, error.to_string()),
        };

        let ok = stages.iter().all(|stage| stage.ok);
        let text = submission.text.clone().unwrap_or_default();
        Grade { script: submission.path.clone(), graded: true, ok, error: None, stages, text }
    }

    fn run_stages(&self, Submission { path, text }: &Submission) -> Result<Vec<StageGrade>, Error> {
        let text = text.as_ref().map_err(wrong)?;
        let module = script::attach(&self.interpreter, text).map_err(|error| wrong(format!("{path}: {error}")))?;
        let guests = Guests::with_default(&Scenario::default(), &module, path, self.environment)?;
        let compiled = guests.compiled(ARENA, self.environment)?;
        let guest_sha256 = sha256(&module);

        let mut grades = Vec::new();
        for (stage, plans) in &self.stages {
            let mut grade = StageGrade { stage: &stage.id, ok: false, failure: None, link: None, error: None };
            match self.run_stage(&compiled, &guest_sha256, plans) {
                Ok(Verdict::Passed) => grade.ok = true,
                Ok(Verdict::NotSetUp(reason)) | Err(Abort(reason)) => grade.error = Some(reason),
                Ok(Verdict::Failed(finding)) => {
                    grade.link = script_link::encode(&module, &stage.id, &finding.shared_run())
                        .map_err(|error| wrong(format!("{path}: {error}")))?
                        .map(|link| SiteAddress::of_link(self.args.site.as_ref(), link, None));
                    grade.failure = Some(*finding);
                }
            }
            grades.push(grade);
        }
        Ok(grades)
    }

    /// Returns the verdict of the first plan that fails, or else of the first without a result, whatever the threads.
    #[allow(clippy::disallowed_methods, reason = "the timeout can only abort a run, never change it")]
    fn run_stage(&self, compiled: &Compiled, guest_sha256: &str, plans: &[Plan]) -> Result<Verdict, Abort> {
        let timeout = self.args.stage_timeout;
        let started = Instant::now();
        let start_thread = || -> Runner<'_, Header, Result<Verdict, Abort>> {
            let engine = Wasmtime::new(compiled).map(Rc::new);
            Box::new(move |header, is_dropped| {
                judge_until(&engine.clone()?, &header, &|| {
                    // Nobody reads the result of a dropped run.
                    if is_dropped() || started.elapsed() > Duration::from_micros(timeout.0) {
                        return Err(Abort(format!("the stage took more than {timeout}; --stage-timeout allows more")));
                    }
                    Ok(())
                })
            })
        };

        let headers = plans.iter().map(|plan| Header::new(plan.clone(), guest_sha256.into()));
        let threads = self.args.jobs.threads().min(plans.len());
        let mut not_set_up = None;
        let first_failure = on_threads(threads, &start_thread, |trials| {
            trials.run(headers, |result| match result {
                Ok(Verdict::Passed) => ControlFlow::Continue(()),
                // A later run may still find the rule that the script breaks.
                Ok(verdict @ Verdict::NotSetUp(_)) => {
                    not_set_up.get_or_insert(verdict);
                    ControlFlow::Continue(())
                }
                Ok(Verdict::Failed(_)) | Err(_) => ControlFlow::Break(result),
            })
        });
        first_failure.unwrap_or(Ok(not_set_up.unwrap_or(Verdict::Passed)))
    }
}
