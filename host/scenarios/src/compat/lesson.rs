//! Lessons in the format of release 0.1.3. `convert` turns them into today's format, which `teaching` defines.
//!
//! Such a lesson is a list of *steps*, and each explains a part of the run of a scenario. Some steps first ask a
//! question, which the run answers. Each option is a [condition](crate::condition) such as
//! `role of S1 = leader`, and exactly one of them is true. A *variant* is a named modification of the scenario, with a
//! run of its own.

mod convert;
mod file;
mod focus;

pub(crate) use file::LessonFile;
use focus::Focus;

use crate::condition::Condition;
use crate::full_name;
use crate::teaching::challenge::Goal;
use raftbox_event::units::Span;
use serde::Deserialize;

/// The explanation of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Lesson {
    /// The built-in scenario or the scenario file that it explains.
    scenario: Option<String>,
    /// The title.
    title: String,
    /// The chapter.
    topic: String,
    /// Keywords for the index.
    about: Vec<String>,
    /// Why it matters.
    why: String,
    /// The events to watch for in the scenario's own run, in order. By default, these are the steps.
    #[serde(default)]
    watch: Vec<String>,
    /// The conclusion, in one sentence.
    #[serde(default)]
    learnt: String,
    /// Sections for further reading, each with its source.
    #[serde(default)]
    read: Vec<String>,
    /// The steps, in order.
    #[serde(default)]
    step: Vec<Shown>,
    /// The questions before the run.
    #[serde(default)]
    question: Vec<Question>,
    /// The task for the student.
    goal: Option<Goal>,
}

/// A step of a lesson: a part of a run, with its explanation.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Shown {
    /// The title of the step.
    title: String,
    /// The explanation.
    text: String,
    /// The variant whose run is shown; by default that of the question.
    variant: Option<String>,
    /// The start; by default the end of the previous step.
    from: Option<Span>,
    /// The end of the step, at which the run pauses.
    until: Span,
    /// The number of the question of this step, from 1. The run continues after an answer.
    asks: Option<usize>,
    /// The time at which the question is asked. The run must have shown the events of `text` by then, but not the
    /// answer. By default, this is the start of the step.
    asked: Option<Span>,
    /// The parts of the cluster that it shows.
    shows: Option<String>,
    /// Its closing sentence, and the condition that must be true at its end.
    says: Option<Says>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(expecting = "a sentence and its fact, such as [\"S1 leads.\", \"role of S1 = leader\"]")]
struct Says(String, Condition);

/// A question about a run.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Question {
    /// The question.
    ask: String,
    /// The variant whose run answers it; by default the scenario itself.
    variant: Option<String>,
    /// The options, each with the condition that makes it correct.
    options: Vec<(String, Condition)>,
    /// The explanation after the run.
    told: String,
}

impl Lesson {
    /// The variant whose run a step shows.
    fn variant<'a>(&'a self, step: &'a Shown) -> Option<&'a str> {
        let asked = step.asks.and_then(|number| self.question.get(number.checked_sub(1)?));
        step.variant.as_deref().or_else(|| asked?.variant.as_deref())
    }

    /// The name of the scenario or variant whose run a step shows, for the lesson with this name.
    fn scenario(&self, step: &Shown, lesson: &str) -> String {
        self.variant(step).map_or_else(|| lesson.to_owned(), |variant| full_name(lesson, variant))
    }
}
