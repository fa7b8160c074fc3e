//! The result of one student's link in `lesson --check`. It is also the JSON, and its comments become a table of the
//! manual.
//!
//! A *challenge* is a task in raftbox's web page. A student submits a *link*, a text that encodes a run with the
//! student's *actions*, such as a crash of a node.

use raftbox_event::printable;
use raftbox_teaching::challenge::submissions::Submission;
use raftbox_teaching::challenge::{Outcome, Verdict};
use serde::Serialize;

/// The result of a link.
#[derive(Serialize)]
pub(crate) struct Row {
    /// The place of the link, such as `links.txt:3` or `argument 1`.
    pub(crate) source: String,
    /// The other words of its line, such as a student's name. It can be empty.
    pub(crate) name: String,
    /// The link, or `null` if the line has none.
    pub(crate) link: Option<String>,
    /// Whether it solves its challenge.
    pub(crate) ok: bool,
    /// `solved`, `not-solved`, `too-many-moves`, `changed-setup`, `other-challenge`, `no-challenge`, `no-link` or
    /// `damaged`.
    pub(crate) result: RowResult,
    /// The name of its challenge, or `null`.
    pub(crate) challenge: Option<String>,
    /// The number of its moves, or `null` if it was not judged.
    #[serde(rename = "moves")]
    actions: Option<usize>,
    /// The result in words.
    pub(crate) message: String,
    /// The `source` of an earlier link with the same moves at the same times, or `null`.
    pub(crate) same_as: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RowResult {
    OtherChallenge,
    NoChallenge,
    NoLink,
    Damaged,
    #[serde(untagged)]
    Judged(Outcome),
}

impl Row {
    /// Returns the row of a line without a link. All other rows start from it.
    pub(crate) fn new(source: String, submission: Submission) -> Self {
        Self {
            source,
            name: submission.name,
            link: submission.link,
            ok: false,
            result: RowResult::NoLink,
            challenge: None,
            actions: None,
            message: "this line has no link".into(),
            same_as: None,
        }
    }

    pub(crate) fn with_problem(self, result: RowResult, message: impl Into<String>) -> Self {
        Self { result, message: message.into(), ..self }
    }

    pub(crate) fn with_verdict(self, verdict: Verdict) -> Self {
        Self {
            ok: verdict.result == Outcome::Solved,
            result: RowResult::Judged(verdict.result),
            challenge: Some(verdict.challenge),
            actions: Some(verdict.actions),
            message: verdict.message,
            ..self
        }
    }

    /// Returns the text of its first column.
    pub(crate) fn label(&self) -> String {
        printable(if self.name.is_empty() { &self.source } else { &self.name }).into_owned()
    }
}
