//! The failure that `show`, `shrink`, `keep` and `replay` use if they get no argument. `work/last_failure.rs` stores
//! one for each folder.
//!
//! The record has only what the printed command has: a subject, a seed and flags. So it runs today's code, and it
//! cannot change what a seed means. A *kept file* is a regression test from `raftbox keep`.

use super::runs::Runs;
use crate::Summary;
use crate::subject::Subject;
use crate::test::PrivateInput;
use raftbox_scenario::judgement::Failure;
use serde::{Deserialize, Serialize};

pub(crate) const NO_FAILURE: &str = "raftbox knows no failure in this folder; `raftbox test` searches for one";

/// The advice if the seed of the last failure passes.
pub(crate) const PASSES_NOW: &str =
    "the last failure does not repeat. Changed code gives a seed another run, so repeat the whole search";

/// The kind of a failure, which decides how raftbox shrinks and draws it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum FailureKind {
    /// A cluster violates a property.
    Violation,
    /// A cluster fails without a violation that raftbox could explain, for example by an unmet expectation.
    Unexplained,
    /// A Go, Rust or WASI test fails.
    Test,
    /// A test of a course's Raft lab fails.
    Lab,
}

/// A failure that the next command can take.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct LastFailure {
    pub(crate) kind: FailureKind,
    /// The run that repeats it.
    pub(crate) runs: Runs,
    /// Its property or its test.
    pub(crate) property: String,
    /// The SHA-256 of the program, for a test. A cluster needs none: its saved events include the hashes of its
    /// programs.
    pub(crate) program: Option<String>,
    /// The kept file whose search has found it.
    pub(crate) kept_file: Option<String>,
    /// For a test: The variables of the shell and the hidden or ignored files that its seed needs to fail.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) inputs: Vec<PrivateInput>,
}

/// Returns the failure of a chosen seed. Without one, returns the example of the commonest group, which the output has
/// first.
pub(crate) fn example(summary: &Summary, chosen: Option<u64>) -> Option<(u64, &Failure)> {
    if let Some(seed) = chosen {
        return Some((seed, summary.failed.get(&seed)?.first()?));
    }
    let group = *summary.groups_by_frequency().first()?;
    Some((group.seed, &group.first))
}

impl LastFailure {
    /// Returns the record of a cluster's failure, or `None` if a property was only undecided.
    pub(crate) fn of_cluster(failure: &Failure, runs: Runs) -> Option<Self> {
        failure.event?;
        let kind = if failure.breach.is_some() { FailureKind::Violation } else { FailureKind::Unexplained };
        Some(Self {
            kind,
            runs,
            property: failure.property.clone(),
            program: None,
            kept_file: None,
            inputs: Vec::new(),
        })
    }

    /// Returns the record of the [`example`] of a search of these `runs`.
    pub(crate) fn of_search(summary: &Summary, runs: &Runs, chosen: Option<u64>) -> Option<Self> {
        let (seed, failure) = example(summary, chosen)?;
        Self::of_cluster(failure, runs.only(seed))
    }

    /// Returns a sentence for each input that it needs, and that is missing now.
    pub(crate) fn describe_missing_inputs(&self) -> Vec<String> {
        self.inputs.iter().filter(|input| input.is_missing()).map(PrivateInput::describe_absence).collect()
    }

    /// Returns the likely reason why its seed passes now.
    pub(crate) fn explain_pass(&self) -> String {
        let missing = self.describe_missing_inputs();
        if missing.is_empty() { PASSES_NOW.into() } else { missing.join("; ") }
    }

    /// Whether `keep` can turn it into a kept file. That is impossible if it comes from one already, from a shared link
    /// (which brings its own code), or from `raftbox test` of a ready module (which has no sources).
    pub(crate) fn can_be_kept(&self) -> bool {
        self.kept_file.is_none() && !matches!(self.runs.subject, Subject::Link { .. } | Subject::Module(_))
    }
}
