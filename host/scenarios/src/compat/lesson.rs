//! Lessons in the format of release 0.1.3. `convert` turns them into today's format, which `teaching` defines.
//!
//! Such a lesson is a list of *steps*, and each explains a part of the run of a scenario. Some steps first ask a
//! question, which the run answers. Each option is a [fact](crate::fact), a condition such as `role of S1 = leader`,
//! and exactly one of them is true. A *variant* is a named modification of the scenario, with a run of its own.
//!
//! A *goal* is a task for the student: to make a fact true, or to violate a property. A challenge is a goal with a
//! broken node and a limited number of moves.
//!
//! ```
//! # mod raftbox { pub use raftbox_scenario::compat as scenario; }
//! use raftbox::scenario::lesson::{LESSONS, Lesson};
//!
//! let (name, _) = LESSONS[0];
//! let lesson = Lesson::built_in(name).unwrap();
//! assert_eq!(lesson.topic, "Start here");
//! assert!(lesson.question.iter().all(|question| question.options.len() >= 2));
//! ```

mod convert;
mod file;
mod focus;

pub use file::{LessonFile, Scene};
pub use focus::Focus;

use crate::fact::{Fact, Facts};
use crate::{Mistake, full_name};
use raftbox_check::Verdict;
use raftbox_event::units::Span;
use serde::Deserialize;

/// The lessons of release 0.1.3 in reading order: the name of the scenario, and the text.
pub const LESSONS: &[(&str, &str)] = &[
    ("first-election", include_str!("../../releases/0.1.3/lessons/first-election.toml")),
    ("log-replication", include_str!("../../releases/0.1.3/lessons/log-replication.toml")),
    ("first-write", include_str!("../../releases/0.1.3/lessons/first-write.toml")),
    ("leader-crash", include_str!("../../releases/0.1.3/lessons/leader-crash.toml")),
    ("two-leaders", include_str!("../../releases/0.1.3/lessons/two-leaders.toml")),
    ("split-vote", include_str!("../../releases/0.1.3/lessons/split-vote.toml")),
    ("election-timeout", include_str!("../../releases/0.1.3/lessons/election-timeout.toml")),
    ("denied-vote", include_str!("../../releases/0.1.3/lessons/denied-vote.toml")),
    ("election-restriction", include_str!("../../releases/0.1.3/lessons/election-restriction.toml")),
    ("vote-lost", include_str!("../../releases/0.1.3/lessons/vote-lost.toml")),
    ("figure-7", include_str!("../../releases/0.1.3/lessons/figure-7.toml")),
    ("late-append", include_str!("../../releases/0.1.3/lessons/late-append.toml")),
    ("heartbeat", include_str!("../../releases/0.1.3/lessons/heartbeat.toml")),
    ("commit-beyond", include_str!("../../releases/0.1.3/lessons/commit-beyond.toml")),
    ("rolled-back", include_str!("../../releases/0.1.3/lessons/rolled-back.toml")),
    ("figure-8", include_str!("../../releases/0.1.3/lessons/figure-8.toml")),
    ("silent-leader", include_str!("../../releases/0.1.3/lessons/silent-leader.toml")),
    ("slow-leader-disk", include_str!("../../releases/0.1.3/lessons/slow-leader-disk.toml")),
    ("disruptive-rejoin", include_str!("../../releases/0.1.3/lessons/disruptive-rejoin.toml")),
    ("removed-server", include_str!("../../releases/0.1.3/lessons/removed-server.toml")),
    ("partial-partition", include_str!("../../releases/0.1.3/lessons/partial-partition.toml")),
    ("one-link-down", include_str!("../../releases/0.1.3/lessons/one-link-down.toml")),
    ("check-quorum", include_str!("../../releases/0.1.3/lessons/check-quorum.toml")),
    ("stalled-disk", include_str!("../../releases/0.1.3/lessons/stalled-disk.toml")),
    ("stale-read", include_str!("../../releases/0.1.3/lessons/stale-read.toml")),
    ("follower-read", include_str!("../../releases/0.1.3/lessons/follower-read.toml")),
    ("slow-clock", include_str!("../../releases/0.1.3/lessons/slow-clock.toml")),
    ("duplicate-request", include_str!("../../releases/0.1.3/lessons/duplicate-request.toml")),
    ("duplicate-after-snapshot", include_str!("../../releases/0.1.3/lessons/duplicate-after-snapshot.toml")),
    ("session-expired", include_str!("../../releases/0.1.3/lessons/session-expired.toml")),
    ("empty-voter", include_str!("../../releases/0.1.3/lessons/empty-voter.toml")),
    ("empty-voter-at-once", include_str!("../../releases/0.1.3/lessons/empty-voter-at-once.toml")),
    ("single-server-change", include_str!("../../releases/0.1.3/lessons/single-server-change.toml")),
    ("joint-consensus", include_str!("../../releases/0.1.3/lessons/joint-consensus.toml")),
    ("remove-leader", include_str!("../../releases/0.1.3/lessons/remove-leader.toml")),
    ("removal-uncommitted", include_str!("../../releases/0.1.3/lessons/removal-uncommitted.toml")),
    ("leadership-transfer", include_str!("../../releases/0.1.3/lessons/leadership-transfer.toml")),
    ("lost-disk", include_str!("../../releases/0.1.3/lessons/lost-disk.toml")),
    ("snapshot-sent", include_str!("../../releases/0.1.3/lessons/snapshot-sent.toml")),
    ("snapshot-race", include_str!("../../releases/0.1.3/lessons/snapshot-race.toml")),
];

/// The explanation of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lesson {
    /// The title.
    pub title: String,
    /// The chapter.
    pub topic: String,
    /// Keywords for the index.
    pub about: Vec<String>,
    /// Why it matters.
    pub why: String,
    /// The events to watch for in the scenario's own run, in order. By default, these are the steps.
    #[serde(default)]
    pub watch: Vec<String>,
    /// The conclusion, in one sentence.
    #[serde(default)]
    pub learnt: String,
    /// Sections for further reading, each with its source.
    #[serde(default)]
    pub read: Vec<String>,
    /// The steps, in order.
    #[serde(default)]
    pub step: Vec<Shown>,
    /// The questions before the run.
    #[serde(default)]
    pub question: Vec<Question>,
    /// The task for the student.
    pub goal: Option<Goal>,
}

/// A step of a lesson: a part of a run, with its explanation.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "file::ShownInFile")]
pub struct Shown {
    /// The title of the step.
    pub title: String,
    /// The explanation.
    pub text: String,
    /// The variant whose run is shown; by default that of the question.
    pub variant: Option<String>,
    /// The start; by default the end of the previous step.
    pub from: Option<Span>,
    /// The end of the step, at which the run pauses.
    pub until: Span,
    /// The number of the question of this step, from 1. The run continues after an answer.
    pub asks: Option<usize>,
    /// The time at which the question is asked. The run must have shown the events of `text` by then, but not the
    /// answer. By default, this is the start of the step.
    pub asked: Option<Span>,
}

/// A question about a run.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The question.
    pub ask: String,
    /// The variant whose run answers it; by default the scenario itself.
    pub variant: Option<String>,
    /// The options, each with the fact that makes it correct.
    pub options: Vec<(String, Fact)>,
    /// The explanation after the run.
    pub told: String,
}

/// A task for the student.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Goal {
    /// The task.
    #[serde(rename = "do")]
    pub what: String,
    /// The variant in which to do it; by default the scenario itself.
    pub variant: Option<String>,
    /// The property that must be violated.
    pub violates: Option<String>,
    /// The fact that must be true.
    pub fact: Option<Fact>,
    /// A solution.
    pub by: Vec<crate::step::Step>,
}

impl Lesson {
    /// The lesson of a built-in situation.
    ///
    /// # Errors
    /// If there is no lesson with this name.
    pub fn built_in(name: &str) -> Result<Self, Mistake> {
        LessonFile::built_in(name).map(|file| file.lesson)
    }

    /// The variant whose run a step shows.
    #[must_use]
    pub fn variant<'a>(&'a self, step: &'a Shown) -> Option<&'a str> {
        let asked = step.asks.and_then(|number| self.question.get(number.checked_sub(1)?));
        step.variant.as_deref().or_else(|| asked?.variant.as_deref())
    }

    /// The name of the scenario or variant whose run a step shows, for the lesson with this name.
    #[must_use]
    pub fn scenario(&self, step: &Shown, lesson: &str) -> String {
        self.variant(step).map_or_else(|| lesson.to_owned(), |variant| full_name(lesson, variant))
    }
}

/// The name of a scenario, or of its variant.
fn run_name(lesson: &str, variant: Option<&String>) -> String {
    variant.map_or_else(|| lesson.to_owned(), |variant| full_name(lesson, variant))
}

impl Goal {
    /// Returns [`by`](Self::by), converted from the released type of steps to the one that raftbox works on.
    #[must_use]
    pub fn steps(&self) -> Vec<crate::step::Step> {
        self.by.clone()
    }

    /// The name of the scenario or variant of the task, for the lesson with this name.
    #[must_use]
    pub fn scenario(&self, lesson: &str) -> String {
        run_name(lesson, self.variant.as_ref())
    }

    /// Whether a completed run reaches the goal; see [`is_reached`].
    #[must_use]
    pub fn is_reached(&self, facts: &Facts, judge: impl FnOnce() -> Vec<(&'static str, Verdict)>) -> bool {
        is_reached(self.violates.as_deref(), self.fact.as_ref(), facts, judge)
    }
}

/// Whether a completed run violates the given property and makes the given fact true. `judge` returns the verdict on
/// each property. That is slow, so it is called only if a property is given.
#[must_use]
pub fn is_reached(
    violates: Option<&str>,
    fact: Option<&Fact>,
    facts: &Facts,
    judge: impl FnOnce() -> Vec<(&'static str, Verdict)>,
) -> bool {
    let is_violated = |property| judge().iter().any(|(name, verdict)| *name == property && verdict.is_violated());
    fact.is_none_or(|fact| fact.ask(facts).1) && violates.is_none_or(is_violated)
}

impl Question {
    /// The name of the scenario or variant whose run answers the question, for the lesson with this name.
    #[must_use]
    pub fn scenario(&self, lesson: &str) -> String {
        run_name(lesson, self.variant.as_ref())
    }

    /// The number of the correct option, from 0, for a run with these facts; `None` if there is not exactly one.
    #[must_use]
    pub fn answer(&self, facts: &Facts) -> Option<usize> {
        let mut right = self.options.iter().enumerate().filter(|(_, (_, fact))| fact.ask(facts).1);
        match (right.next(), right.next()) {
            (Some((index, _)), None) => Some(index),
            _ => None,
        }
    }
}
