//! Lessons: each explains the run of a scenario to a student, as a list of beats.
//!
//! A *beat* is one sentence about one moment of the run, with a figure of the cluster. It finds its moment by
//! *conditions*, such as `commit of S1 >= 3`. So a lesson whose run has changed fails a check, instead of telling a
//! wrong story.
//!
//! ```toml
//! [[beat]]
//! say = "S1 wins the election."
//! until = "role of S1 = leader"
//! shows = "votes"
//! ```
//!
//! Release 0.1.3 had *steps* in place of beats. `compat::lesson` converts those.
//!
//! | file | concept |
//! |---|---|
//! | `file` | reads the beats of a file |
//! | `challenge` | tasks with a broken node and few actions |
//! | `subject` | the parts of the figure that a beat shows |
//! | `library` | the built-in lessons |

pub mod challenge;
mod file;
mod library;
mod subject;

pub use library::{LECTURE, LESSONS};
pub use subject::{Decision, Detail, FigureParts};

use crate::condition::Condition;
use crate::expectation::Expect;
use crate::keyword::keywords;
use crate::mistake::{Checked, WrongKey, find, wrong_key};
use crate::step::Step;
use crate::{Mistake, Scenario};
use raftbox_event::Micros;
use raftbox_event::units::Span;
use serde::{Deserialize, Serialize};

/// The most options of a question.
pub const OPTIONS_MAX: usize = 4;

/// A lesson.
#[derive(Clone, Debug)]
pub struct Lesson {
    /// The texts around its beats.
    pub about: About,
    /// The built-in scenario or the scenario file with which it begins.
    pub scenario: String,
    /// Its beats. A lesson with a rule has two lists: without the rule, and with it.
    pub sides: Vec<Vec<Beat>>,
    /// The question and the answer of its printable exercise, or nothing.
    pub exercise: Vec<Beat>,
    /// Its task in the *sandbox*, the web page on which the student controls a run.
    pub task: Option<Task>,
    /// Its file.
    pub source: Source,
}

/// The texts around the beats of a lesson.
#[derive(Clone, Debug, Serialize)]
pub struct About {
    /// The title.
    pub title: String,
    /// The chapter.
    pub topic: String,
    /// The knowledge that it needs.
    pub level: Level,
    /// Its length in class.
    pub minutes: Option<u32>,
    /// Words for the search.
    pub keywords: Vec<String>,
    /// Why it matters.
    pub why: String,
    /// The conclusion.
    pub learnt: String,
    /// Sections for further reading.
    pub read: Vec<String>,
    /// The value that C1 writes. The student can replace it, and C1 is called "You".
    pub word: Option<String>,
    /// The rule that the student can switch off.
    pub rule: Option<Rule>,
}

keywords! {
    /// The knowledge that a lesson needs.
    Level, "level" {
        /// None.
        Beginner = "beginner",
        /// Elections and log replication.
        Intermediate = "intermediate",
        /// The whole Raft paper.
        Advanced = "advanced",
    }
    /// The position of a rule's switch.
    Switch, "position" {
        /// The servers lack the rule.
        Off = "off",
        /// They follow it.
        On = "on",
    }
}

/// A rule of Raft with a switch.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    /// The short name of the rule.
    pub name: String,
    /// A sentence that describes a server with the rule.
    pub on: String,
    /// A sentence that describes a server without the rule.
    pub off: String,
    /// The variant of the scenario that lacks the rule, for example through `guest = "earlier_terms_counted"`.
    #[serde(skip_serializing)]
    pub variant: String,
}

/// A sentence about a moment. From the previous beat, the run goes on to `at`, then until `until` is true, and then for
/// `then`.
#[derive(Clone, Debug, Default)]
pub struct Beat {
    /// Its table in the file, such as `beat.2`.
    pub key: String,
    /// The sentence.
    pub say: String,
    /// The further text of a step of release 0.1.3.
    pub more: String,
    /// A word before the sentence, such as "Rewind".
    pub tag: Option<String>,
    /// The scenario, with its variant.
    pub run: String,
    /// Whether the search for its moment begins at the start of the run.
    pub restarts: bool,
    /// A time of the run.
    pub at: Option<Micros>,
    /// Conditions to wait for.
    pub until: Vec<Condition>,
    /// A further span of time.
    pub then: Option<Micros>,
    /// More conditions that are true in its moment.
    pub holds: Vec<Condition>,
    /// The parts of its figure.
    pub shows: FigureParts,
    /// Its question, if the sentence is one.
    pub question: Option<Question>,
}

/// The options of a question.
#[derive(Clone, Debug)]
pub struct Question {
    /// The key of the options in the file.
    pub key: String,
    /// Each option, with the condition that makes it correct.
    pub options: Vec<(String, Condition)>,
    /// The index of the beat that shows the answer.
    pub answered_by: usize,
    /// Whether the end of the run decides, and not the moment of that beat.
    pub is_about_end: bool,
}

/// A task for the student, in the sandbox.
#[derive(Clone, Debug)]
pub struct Task {
    /// Its text.
    pub what: String,
    /// The scenario, with its variant.
    pub run: String,
    /// The time at which the sandbox opens it.
    pub from: Micros,
    /// The property that must be violated.
    pub violates: Option<String>,
    /// The condition that must be true at the end.
    pub condition: Option<Condition>,
    /// A solution.
    pub by: Vec<Step>,
}

/// The path and the text of a lesson's file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    path: String,
    text: String,
}

impl Source {
    pub(crate) fn new(path: &str, text: &str) -> Self {
        Self { path: path.into(), text: text.into() }
    }

    /// Returns a mistake at a key of the file, such as `beat.2.until`, or else at its table. Lists count from 0.
    #[must_use]
    pub fn mistake(&self, key: &str, what: String) -> Mistake {
        let table = || find(&self.text, key.rsplit_once('.')?.0);
        Mistake::at(&self.path, &self.text, find(&self.text, key).or_else(table), what)
    }
}

impl Beat {
    /// Returns its conditions, each with its key in the file.
    pub fn conditions(&self) -> impl Iterator<Item = (String, &Condition)> {
        let holds_key = if self.is_from_step() { "says" } else { "holds" };
        let awaited = self.until.iter().map(|condition| ("until", condition));
        let checked = self.holds.iter().map(move |condition| (holds_key, condition));
        awaited.chain(checked).map(|(name, condition)| (format!("{}.{name}", self.key), condition))
    }

    /// Checks that its time, its servers and its clients exist in the scenario.
    fn check(&self, scenario: &Scenario) -> Checked {
        if let Some(at) = self.at.filter(|at| *at > scenario.duration.0) {
            let name = if self.is_from_step() { "until" } else { "at" };
            let what = format!("{name} is {}, but the scenario lasts for {}", Span(at), scenario.duration);
            return wrong_key(format!("{}.{name}", self.key), what);
        }
        if let Err(what) = self.shows.check(scenario.nodes, scenario.clients.count) {
            return wrong_key(format!("{}.shows", self.key), what);
        }

        for (key, condition) in self.conditions() {
            check_condition(&key, condition, scenario)?;
        }
        if let Some(Question { key, options, .. }) = &self.question {
            for (_, condition) in options {
                check_condition(key, condition, scenario)?;
            }
        }
        Ok(())
    }

    /// Whether it comes from a step of release 0.1.3, whose keys have other names.
    fn is_from_step(&self) -> bool {
        self.key.starts_with("step")
    }
}

/// Checks that the condition at a key names only nodes and clients of the scenario.
fn check_condition(key: &str, condition: &Condition, scenario: &Scenario) -> Checked {
    condition.check(scenario.nodes, scenario.clients.count).or_else(|what| wrong_key(key, what))
}

impl Task {
    fn check(&self, scenario: &Scenario) -> Checked {
        if let Some(condition) = &self.condition {
            check_condition("goal.fact", condition, scenario)?;
        }
        let expect = Expect { violates: self.violates.iter().cloned().collect(), ..Expect::default() };
        expect.check(scenario.nodes, scenario.clients.count).or_else(|what| wrong_key("goal.violates", what))?;
        scenario.check_steps("goal.by", &self.by)
    }
}

impl Lesson {
    /// Returns all beats, also those of the exercise.
    pub fn beats(&self) -> impl Iterator<Item = &Beat> {
        self.sides.iter().flatten().chain(&self.exercise)
    }

    /// Returns the scenarios that it needs, each with the first key that names it.
    #[must_use]
    pub fn runs(&self) -> Vec<(&str, String)> {
        let beat_runs = self.beats().map(|beat| (beat.run.as_str(), format!("{}.variant", beat.key)));
        let task_run = self.task.iter().map(|task| (task.run.as_str(), "goal.variant".into()));

        let mut all = vec![(self.scenario.as_str(), "scenario".to_owned())];
        for (run, key) in beat_runs.chain(task_run) {
            if all.iter().all(|(known, _)| *known != run) {
                all.push((run, key));
            }
        }
        all
    }

    /// Checks whether the times, servers and clients in the lesson fit one of its scenarios.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn check_against(&self, run: &str, scenario: &Scenario) -> Result<(), Mistake> {
        self.check_run(run, scenario).map_err(|WrongKey { key, what }| self.source.mistake(&key, what))
    }

    fn check_run(&self, run: &str, scenario: &Scenario) -> Checked {
        if scenario.has_programs() {
            return wrong_key("scenario", "a lesson needs a scenario of Raft nodes, and this is a cluster of programs");
        }
        for beat in self.beats().filter(|beat| beat.run == run) {
            beat.check(scenario)?;
        }
        match &self.task {
            Some(task) if task.run == run => task.check(scenario),
            _ => Ok(()),
        }
    }
}
