//! Reads and checks the TOML file of a lesson in the format of release 0.1.3, which explains a run in *steps*.
//!
//! Users' code can build [`Lesson`] and its steps, [`Shown`], from their public fields, so a new field would break it.
//! But the file has three further keys: `scenario`, and in each step `shows` and `says`. So it is parsed twice, once
//! for each set of keys, and [`LessonFile`] has both results.

use super::{Focus, LESSONS, Lesson, Shown};
use crate::fact::Fact;
use crate::mistake::{Checked, Mistake, WrongKey, wrong_key};
use crate::reader::{parse, read_table};
use crate::teaching::{OPTIONS_MAX, Source};
use raftbox_event::Micros;
use raftbox_event::units::Span;
use serde::Deserialize;
use serde::de::IgnoredAny;
use toml::de::DeTable;

/// A step as a file has it. [`Shown`] has no fields for the last two keys, and users build it from all its fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ShownInFile {
    title: String,
    text: String,
    variant: Option<String>,
    from: Option<Span>,
    until: Span,
    asks: Option<usize>,
    asked: Option<Span>,
    #[serde(rename = "shows")]
    _shows: Option<IgnoredAny>,
    #[serde(rename = "says")]
    _says: Option<IgnoredAny>,
}

impl From<ShownInFile> for Shown {
    fn from(ShownInFile { title, text, variant, from, until, asks, asked, .. }: ShownInFile) -> Self {
        Self { title, text, variant, from, until, asks, asked }
    }
}

/// The keys that [`Lesson`] has no fields for.
#[derive(Deserialize)]
struct Added {
    scenario: Option<String>,
    #[serde(default)]
    step: Vec<AddedToStep>,
}

#[derive(Deserialize)]
struct AddedToStep {
    shows: Option<String>,
    says: Option<Says>,
}

#[derive(Deserialize)]
#[serde(expecting = "a sentence and its fact, such as [\"S1 leads.\", \"role of S1 = leader\"]")]
struct Says(String, Fact);

/// The part of the run that a step displays.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Scene {
    /// The time at which it begins.
    pub from: Micros,
    /// The parts of the cluster that it shows, from the key `shows`.
    pub focus: Focus,
    /// Its closing sentence, and the fact that must be true at its end.
    pub says: Option<(String, Fact)>,
}

/// A lesson with all that its file says.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LessonFile {
    /// Its text.
    pub lesson: Lesson,
    /// The built-in scenario or the scenario file that it explains.
    pub scenario: String,
    /// The scene of each step.
    pub scenes: Vec<Scene>,
    pub(crate) source: Source,
}

impl LessonFile {
    /// Returns the lesson of a built-in situation.
    ///
    /// # Errors
    /// If there is no lesson with this name.
    pub fn built_in(name: &str) -> Result<Self, Mistake> {
        let what = "there is no lesson with this name; `raftbox lesson` lists them";
        let (_, text) =
            LESSONS.iter().find(|(known, _)| *known == name).ok_or_else(|| Mistake::at(name, "", None, what.into()))?;
        Self::with_scenario(name, text, Some(name))
    }

    /// Reads a file, which must name its scenario.
    ///
    /// # Errors
    /// The first mistake, with its place. This does not run the scenario, so it misses mistakes that only a run shows.
    pub fn read(path: &str, text: &str) -> Result<Self, Mistake> {
        Self::with_scenario(path, text, None)
    }

    /// Whether a TOML file is a lesson, and not a scenario.
    #[must_use]
    pub fn is_one(text: &str) -> bool {
        DeTable::parse_recoverable(text).0.get_ref().contains_key("title")
    }

    pub(crate) fn with_scenario(path: &str, text: &str, scenario: Option<&str>) -> Result<Self, Mistake> {
        let mut table = parse(path, text)?;
        if !table.contains_key("title") {
            let what = "a lesson needs a `title`. If this file is a scenario, `raftbox run` runs it";
            return Err(Mistake::at(path, text, None, what.into()));
        }

        let added: Added = read_table(path, text, table.clone())?;
        table.remove("scenario");
        let mut lesson: Lesson = read_table(path, text, table)?;
        if lesson.watch.is_empty() {
            let base_steps = lesson.step.iter().filter(|step| lesson.variant(step).is_none());
            lesson.watch = base_steps.map(|step| format!("{}. {}", step.title, step.text)).collect();
        }

        let missing =
            "the lesson needs `scenario`: a built-in one such as \"figure-8\", or a file such as \"mine.toml\"";
        let scenario = added.scenario.or(scenario.map(str::to_owned));
        let scenario = scenario.ok_or_else(|| Mistake::at(path, text, None, missing.into()))?;
        let mut file = Self { lesson, scenario, scenes: Vec::new(), source: Source::new(path, text) };

        let mut previous_end = 0;
        for (index, (step, AddedToStep { shows, says })) in file.lesson.step.iter().zip(added.step).enumerate() {
            let focus = shows.as_deref().unwrap_or("logs").parse();
            let focus = focus.map_err(|what| file.mistake(&format!("step.{index}.shows"), what))?;
            file.scenes.push(Scene {
                from: step.from.map_or(previous_end, |from| from.0),
                focus,
                says: says.map(|Says(sentence, fact)| (sentence, fact)),
            });
            previous_end = step.until.0;
        }
        file.check().map_err(|WrongKey { key, what }| file.mistake(&key, what))?;
        Ok(file)
    }

    /// Returns a mistake at a key of the file, such as `step.2.until`. Lists count from 0.
    #[must_use]
    pub fn mistake(&self, key: &str, what: String) -> Mistake {
        self.source.mistake(key, what)
    }

    /// Checks the order of the steps, and their questions.
    fn check(&self) -> Checked {
        let Lesson { step: steps, question: questions, goal, .. } = &self.lesson;
        if steps.is_empty() {
            return wrong_key("", "the lesson needs at least one [[step]]");
        }
        for index in 0..steps.len() {
            self.check_step(index).map_err(|mistake| mistake.in_table(format!("step.{index}")))?;
        }
        for index in 0..questions.len() {
            self.check_question(index).map_err(|mistake| mistake.in_table(format!("question.{index}")))?;
        }
        match goal {
            Some(goal) if goal.violates.is_some() == goal.fact.is_some() => {
                wrong_key("goal", "a goal needs either `violates` or `fact`")
            }
            _ => Ok(()),
        }
    }

    fn check_step(&self, index: usize) -> Checked {
        let lesson = &self.lesson;
        let step = &lesson.step[index];
        let from = Span(self.scenes[index].from);
        let until = step.until;

        let questions = lesson.question.len();
        if let Some(number) = step.asks.filter(|number| !(1..=questions).contains(number)) {
            let what = format!("there is no question {number}; they count from 1, and the file has {questions}");
            return wrong_key("asks", what);
        }

        let changes_variant = index > 0 && lesson.variant(step) != lesson.variant(&lesson.step[index - 1]);
        if changes_variant && step.from.is_none() {
            let what = "its variant, or that of its question, differs from the previous step, so it needs `from`";
            return wrong_key("from", what);
        }
        if until <= from {
            return wrong_key("until", format!("until is {until}, but the step begins at {from}"));
        }

        match step.asked {
            Some(_) if step.asks.is_none() => wrong_key("asked", "only a step with `asks` has `asked`"),
            Some(asked) if !(from..until).contains(&asked) => {
                wrong_key("asked", format!("asked is {asked}; expected a time from {from} to before {until}"))
            }
            _ => Ok(()),
        }
    }

    fn check_question(&self, index: usize) -> Checked {
        let question = &self.lesson.question[index];
        if !(2..=OPTIONS_MAX).contains(&question.options.len()) {
            return wrong_key("options", format!("expected 2 to {OPTIONS_MAX} options"));
        }

        let number = index + 1;
        let mut asking_steps = self.lesson.step.iter().filter(|step| step.asks == Some(number));
        let (Some(step), None) = (asking_steps.next(), asking_steps.next()) else {
            return wrong_key("", format!("exactly one step must have asks = {number}"));
        };
        if self.lesson.variant(step) != question.variant.as_deref() {
            return wrong_key("", "this question is about another variant than its step");
        }
        Ok(())
    }

    /// Returns the variants that the lesson shows, each with the first key that needs it. `None` is the scenario
    /// itself.
    #[must_use]
    pub fn variants(&self) -> Vec<(Option<&str>, String)> {
        let mut all = vec![(None, "scenario".to_owned())];
        let mut add = |variant, key: String| {
            if all.iter().all(|(known, _)| *known != variant) {
                all.push((variant, key));
            }
        };

        for (index, step) in self.lesson.step.iter().enumerate() {
            add(step.variant.as_deref(), format!("step.{index}.variant"));
        }
        for (index, question) in self.lesson.question.iter().enumerate() {
            add(question.variant.as_deref(), format!("question.{index}.variant"));
        }
        if let Some(goal) = &self.lesson.goal {
            add(goal.variant.as_deref(), "goal.variant".to_owned());
        }
        all
    }
}
