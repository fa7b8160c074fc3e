//! The results of `raftbox workshop`, which are also its JSON. The comments on the fields become tables of the manual.
//!
//! A *script* is a student's Raft in JavaScript. A *stage* is one task of the workshop, with a list of runs.

use raftbox_teaching::workshop::Finding;
use raftbox_tools::search::Conclusion;
use serde::Serialize;

/// The result of a script.
#[derive(Serialize)]
pub(crate) struct Grade {
    /// The path of the script, or of a file or folder that is none.
    pub(crate) script: String,
    /// It is `false` if the path is no script. Such a line does not change the exit code.
    pub(crate) graded: bool,
    /// Whether it has passed all stages that were checked.
    pub(crate) ok: bool,
    /// The reason why it could not run, or `null`.
    pub(crate) error: Option<String>,
    /// The result of each stage. It is empty after an `error`.
    pub(crate) stages: Vec<StageGrade>,
    #[serde(skip)]
    pub(crate) text: String,
}

/// The result of a script in a stage.
#[derive(Serialize)]
pub(crate) struct StageGrade {
    /// The name of the stage.
    pub(crate) stage: &'static str,
    /// Whether the script has passed all of its runs.
    pub(crate) ok: bool,
    /// The first failure, or `null`.
    pub(crate) failure: Option<Finding>,
    /// The link that opens this failure, or `null`.
    pub(crate) link: Option<String>,
    /// The reason why the stage has no result, or `null`.
    pub(crate) error: Option<String>,
}

impl Grade {
    pub(crate) fn without_stages(path: &str, error: String) -> Self {
        Self {
            script: path.into(),
            graded: true,
            ok: false,
            error: Some(error),
            stages: Vec::new(),
            text: String::new(),
        }
    }

    pub(crate) fn conclusion(&self) -> Conclusion {
        // `min` is the worst conclusion. A script without stages could not be read, which counts as a failed build.
        self.stages.iter().map(StageGrade::conclusion).min().unwrap_or(Conclusion::FailedBuild)
    }

    pub(crate) fn first_failure(&self) -> Option<(&StageGrade, &Finding)> {
        self.failures().next()
    }

    pub(crate) fn failures(&self) -> impl Iterator<Item = (&StageGrade, &Finding)> {
        self.stages.iter().filter_map(|stage| Some((stage, stage.failure.as_ref()?)))
    }
}

impl StageGrade {
    pub(crate) fn conclusion(&self) -> Conclusion {
        match self.failure {
            Some(_) => Conclusion::Failure,
            None if self.ok => Conclusion::Pass,
            None => Conclusion::NoResult,
        }
    }
}
