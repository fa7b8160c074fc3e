//! The file of a lesson: its text, the scenario that it explains, and the subject and the closing sentence of each step.

use super::{Focus, LESSONS, Lesson, Shown};
use crate::Mistake;
use crate::fact::Fact;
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

/// The picture of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Scene {
    /// The time at which it begins.
    pub from: Micros,
    /// Its subject.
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
    /// The picture of each step.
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
    /// The first mistake that needs no run to be found, with its place.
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
            let own = lesson.step.iter().filter(|step| lesson.variant(step).is_none());
            lesson.watch = own.map(|step| format!("{}. {}", step.title, step.text)).collect();
        }
        let missing =
            "the lesson needs `scenario`: a built-in one such as \"figure-8\", or a file such as \"mine.toml\"";
        let scenario = added.scenario.or(scenario.map(str::to_owned));
        let scenario = scenario.ok_or_else(|| Mistake::at(path, text, None, missing.into()))?;
        let mut file = Self { lesson, scenario, scenes: Vec::new(), source: Source::new(path, text) };
        let mut ended = 0;
        for (place, (step, AddedToStep { shows, says })) in file.lesson.step.iter().zip(added.step).enumerate() {
            let focus = shows.as_deref().unwrap_or("logs").parse();
            let focus = focus.map_err(|what| file.mistake(&format!("step.{place}.shows"), what))?;
            file.scenes.push(Scene {
                from: step.from.map_or(ended, |from| from.0),
                focus,
                says: says.map(|Says(sentence, fact)| (sentence, fact)),
            });
            ended = step.until.0;
        }
        file.check().map_err(|(key, what)| file.mistake(&key, what))?;
        Ok(file)
    }

    /// Returns a mistake at a key of the file, such as `step.2.until`. Lists count from 0.
    #[must_use]
    pub fn mistake(&self, key: &str, what: String) -> Mistake {
        self.source.mistake(key, what)
    }

    /// Checks the order of the steps, and their questions.
    fn check(&self) -> Result<(), (String, String)> {
        let Lesson { step: steps, question: questions, goal, .. } = &self.lesson;
        if steps.is_empty() {
            return Err((String::new(), "the lesson needs at least one [[step]]".into()));
        }
        for (place, (step, Scene { from, .. })) in steps.iter().zip(&self.scenes).enumerate() {
            let wrong = |key: &str, what: String| Err((format!("step.{place}.{key}"), what));
            if let Some(number) = step.asks.filter(|number| !(1..=questions.len()).contains(number)) {
                return wrong(
                    "asks",
                    format!("there is no question {number}; they count from 1, and the file has {}", questions.len()),
                );
            }
            if step.from.is_none() && place > 0 && self.lesson.variant(step) != self.lesson.variant(&steps[place - 1]) {
                return wrong(
                    "from",
                    "its variant, or that of its question, differs from the previous step, so it needs `from`".into(),
                );
            }
            if step.until.0 <= *from {
                return wrong("until", format!("until is {}, but the step begins at {}", step.until, Span(*from)));
            }
            match step.asked {
                Some(_) if step.asks.is_none() => return wrong("asked", "only a step with `asks` has `asked`".into()),
                Some(asked) if !(*from..step.until.0).contains(&asked.0) => {
                    return wrong(
                        "asked",
                        format!("asked is {asked}; expected a time from {} to before {}", Span(*from), step.until),
                    );
                }
                _ => {}
            }
        }
        for (place, question) in questions.iter().enumerate() {
            if !(2..=OPTIONS_MAX).contains(&question.options.len()) {
                return Err((format!("question.{place}.options"), format!("expected 2 to {OPTIONS_MAX} options")));
            }
            let mut asking = steps.iter().filter(|step| step.asks == Some(place + 1));
            let (Some(step), None) = (asking.next(), asking.next()) else {
                return Err((format!("question.{place}"), format!("exactly one step must have asks = {}", place + 1)));
            };
            if self.lesson.variant(step) != question.variant.as_deref() {
                return Err((
                    format!("question.{place}"),
                    "this question is about another variant than its step".into(),
                ));
            }
        }
        match goal {
            Some(goal) if goal.violates.is_some() == goal.fact.is_some() => {
                Err(("goal".into(), "a goal needs either `violates` or `fact`".into()))
            }
            _ => Ok(()),
        }
    }

    /// Returns the variants that the lesson shows, each with the first key that needs it. `None` is the scenario itself.
    #[must_use]
    pub fn variants(&self) -> Vec<(Option<&str>, String)> {
        let Lesson { step, question, goal, .. } = &self.lesson;
        let steps =
            step.iter().enumerate().map(|(place, step)| (step.variant.as_deref(), format!("step.{place}.variant")));
        let questions = question
            .iter()
            .enumerate()
            .map(|(place, one)| (one.variant.as_deref(), format!("question.{place}.variant")));
        let goals = goal.iter().map(|goal| (goal.variant.as_deref(), "goal.variant".to_owned()));
        let mut all = vec![(None, "scenario".to_owned())];
        for (variant, key) in steps.chain(questions).chain(goals) {
            if all.iter().all(|(known, _)| *known != variant) {
                all.push((variant, key));
            }
        }
        all
    }
}
