//! The comparison of a run with the shared link from which it comes. `work/plan.rs` makes it.
//!
//! A link has a scenario, a seed, the hash of its *guest* (the Raft node), and its *digest* (a hash of all events). Its
//! *cursor* is the event at which the page opens.

use raftbox_event::EventNumber;
use raftbox_teaching::workshop::{Finding, Verdict};
use raftbox_tools::search::Conclusion;
use serde::Serialize;

/// The workshop's verdict on the run of a link. A *stage*, one task of the workshop, has more rules than Raft's
/// properties, and leaves some properties to later stages.
#[derive(Serialize)]
pub(crate) struct StageVerdict {
    pub(crate) stage: String,
    pub(crate) result: Conclusion,
    pub(crate) failure: Option<Finding>,
    /// The reason why the run has no result.
    pub(crate) error: Option<String>,
    /// The student's Raft in JavaScript.
    #[serde(skip)]
    pub(crate) script: String,
}

impl StageVerdict {
    pub(crate) fn new(stage: &str, script: &str, verdict: Verdict) -> Self {
        let (result, failure, error) = match verdict {
            Verdict::Passed => (Conclusion::Pass, None, None),
            Verdict::Failed(finding) => (Conclusion::Failure, Some(*finding), None),
            Verdict::NotSetUp(reason) => (Conclusion::NoResult, None, Some(reason)),
        };
        Self { stage: stage.into(), result, failure, error, script: script.into() }
    }
}

/// The result of a link: whether its run equals the shared run.
#[derive(Serialize)]
pub(crate) struct OpenedLink {
    pub(crate) cursor: Option<EventNumber>,
    /// Whether the digests are equal. `None` if the link has none.
    pub(crate) same: Option<bool>,
    pub(crate) same_guest: bool,
    /// The release that made the link, if it is an earlier one.
    pub(crate) release: Option<&'static str>,
    /// Whether a script runs with the current interpreter, because raftbox lacks that of the link.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unknown_interpreter: bool,
    /// Whether the run uses the current node instead of the node of the link.
    #[serde(skip)]
    pub(crate) uses_current_node: bool,
}

impl OpenedLink {
    /// Whether the run differs from the shared one. With `--current`, that is no failure.
    pub(crate) fn fails_to_repeat(&self) -> bool {
        self.same == Some(false) && !self.uses_current_node
    }
}
