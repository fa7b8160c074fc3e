//! Reads and checks the TOML file of a lesson in the format of release 0.1.3, which explains a run in *steps*.

use super::{Focus, Lesson};
use crate::mistake::{Checked, Mistake, WrongKey, wrong_key};
use crate::reader::{parse, read_table};
use crate::teaching::{OPTIONS_MAX, Source};
use raftbox_event::Micros;
use raftbox_event::units::Span;

/// The part of the run that a step displays.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Scene {
    /// The time at which it begins.
    pub(super) from: Micros,
    /// The parts of the cluster that it shows, from the key `shows`.
    pub(super) focus: Focus,
}

/// A lesson with all that its file says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LessonFile {
    /// Its text.
    pub(super) lesson: Lesson,
    /// The built-in scenario or the scenario file that it explains.
    pub(super) scenario: String,
    /// The scene of each step.
    pub(super) scenes: Vec<Scene>,
    pub(super) source: Source,
}

impl LessonFile {
    pub(crate) fn read(path: &str, text: &str, scenario: Option<&str>) -> Result<Self, Mistake> {
        let table = parse(path, text)?;
        if !table.contains_key("title") {
            let what = "a lesson needs a `title`. If this file is a scenario, `raftbox run` runs it";
            return Err(Mistake::at(path, text, None, what.into()));
        }

        let mut lesson: Lesson = read_table(path, text, table)?;

        let missing =
            "the lesson needs `scenario`: a built-in one such as \"figure-8\", or a file such as \"mine.toml\"";
        let scenario = lesson.scenario.take().or(scenario.map(str::to_owned));
        let scenario = scenario.ok_or_else(|| Mistake::at(path, text, None, missing.into()))?;
        let mut file = Self { lesson, scenario, scenes: Vec::new(), source: Source::new(path, text) };

        let mut previous_end = 0;
        for (index, step) in file.lesson.step.iter().enumerate() {
            let focus = step.shows.as_deref().unwrap_or("logs").parse();
            let focus = focus.map_err(|what| file.mistake(&format!("step.{index}.shows"), what))?;
            file.scenes.push(Scene { from: step.from.map_or(previous_end, |from| from.0), focus });
            previous_end = step.until.0;
        }
        file.check().map_err(|WrongKey { key, what }| file.mistake(&key, what))?;
        Ok(file)
    }

    /// Returns a mistake at a key of the file, such as `step.2.until`. Lists count from 0.
    fn mistake(&self, key: &str, what: String) -> Mistake {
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
            Some(goal) if goal.violates.is_some() == goal.condition.is_some() => {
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
}
