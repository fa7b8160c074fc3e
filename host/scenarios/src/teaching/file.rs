//! Reads the TOML file of a lesson, and resolves it into a [`Lesson`].
//!
//! A lesson is a list of *beats*. Each is one sentence about one moment of a scenario's run. The file says only what
//! changes from beat to beat. Resolving gives each beat its run, its figure and the beat that answers its question.
//!
//! A lesson with a `[rule]` is resolved twice: for a run whose servers lack that rule of Raft, and for one with it.
//! The manual is generated from the comments of the fields.

use super::{About, Beat, FigureParts, Lesson, Level, OPTIONS_MAX, Question, Rule, Source, Switch, Task};
use crate::compat::lesson::LessonFile;
use crate::condition::Condition;
use crate::reader::{parse, read_table};
use crate::step::Step;
use crate::{Mistake, WrongKey, full_name, parted};
use raftbox_event::units::Span;
use serde::Deserialize;
use serde::de::{self, Deserializer, SeqAccess, Visitor};
use std::fmt;

/// The most words of a beat's sentence.
const BEAT_WORDS_MAX: usize = 25;
/// The same in a printable exercise.
const EXERCISE_WORDS_MAX: usize = 70;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    /// A built-in scenario such as `"figure-8"`, or a file beside the lesson. It must have Raft nodes, not programs. It
    /// runs with seed 1.
    scenario: Option<String>,
    /// The title.
    title: String,
    /// The chapter.
    topic: String,
    /// `"beginner"`, `"intermediate"` or `"advanced"`. Default: `"beginner"`.
    level: Option<Level>,
    /// The length in class.
    minutes: Option<u32>,
    /// A list of words for the search.
    about: Vec<String>,
    /// The reason why the subject matters.
    why: String,
    /// The conclusion.
    #[serde(default)]
    learnt: String,
    /// A list of sources.
    #[serde(default)]
    read: Vec<String>,
    /// The value that C1 writes, in the letters a to z. The reader can replace it, and C1 is called "You".
    word: Option<String>,
    /// The parts that each figure has.
    #[serde(default)]
    shows: String,
    /// A rule of Raft that the reader can switch off.
    rule: Option<Rule>,
    /// Each `[[beat]]` is one sentence about one moment of the run.
    #[serde(default)]
    beat: Vec<BeatInFile>,
    /// Two tables `[[exercise]]` are the question and the answer of a printable exercise.
    #[serde(default)]
    exercise: Vec<BeatInFile>,
    /// A task in the sandbox.
    goal: Option<Goal>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct BeatInFile {
    /// The sentence, with at most 25 words. `{plum}` has the colour of the entry with that label.
    say: String,
    /// A word before the sentence, such as `"Later"`.
    tag: Option<String>,
    /// `"off"` or `"on"`: the beat belongs to only one run of a lesson with a `[rule]`.
    rule: Option<Switch>,
    /// Another scenario. This beat and the later ones show its run, from the start.
    scenario: Option<String>,
    /// The same for a variant of the scenario.
    variant: Option<String>,
    /// A time. The moment includes all events of that time.
    at: Option<Span>,
    /// A condition or a list of conditions. The moment is the first one between two turns at which all are true.
    /// Without `at`, one must be false at the previous beat.
    #[serde(default)]
    until: Quantities,
    /// How long the run continues after `at` and `until`. `"0s"` adds only the remaining events with the same
    /// timestamp.
    then: Option<Span>,
    /// A condition or a list of conditions that must be true at the moment of this beat.
    #[serde(default)]
    holds: Quantities,
    /// More parts of the figure.
    #[serde(default)]
    shows: String,
    /// Makes the sentence a question: two to four pairs of a text and a condition. Exactly one condition must be true
    /// at the beat that answers.
    options: Option<Vec<(String, Condition)>>,
    /// Whether this beat answers the last question. If none says so, the next beat answers.
    #[serde(default)]
    answers: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Goal {
    /// The text of the task.
    #[serde(rename = "do")]
    what: String,
    /// Another scenario than that of the lesson.
    scenario: Option<String>,
    /// A variant of the scenario.
    variant: Option<String>,
    /// The time at which the sandbox opens the run.
    from: Option<Span>,
    /// A property that the run must violate.
    violates: Option<String>,
    /// A condition that must be true when the scenario's `for` is over.
    #[serde(rename = "fact")]
    condition: Option<Condition>,
    /// A solution: steps that are added to those of the scenario.
    by: Vec<Step>,
}

/// One condition, or a list of conditions.
#[derive(Default)]
struct Quantities(Vec<Condition>);

impl<'de> Deserialize<'de> for Quantities {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

impl<'de> Visitor<'de> for Quantities {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a fact such as \"commit of S1 >= 3\", or a list of facts")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self, E> {
        Ok(Self(vec![Condition::deserialize(de::value::StrDeserializer::new(text))?]))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Self, A::Error> {
        Vec::deserialize(de::value::SeqAccessDeserializer::new(list)).map(Self)
    }
}

fn refuse<T>(key: impl Into<String>, what: impl Into<String>) -> Result<T, WrongKey> {
    Err(WrongKey { key: key.into(), what: what.into() })
}

/// Returns the full name of the run that the keys `scenario` and `variant` select. Without them, it is the previous
/// one.
fn select_run(previous: &str, scenario: Option<&String>, variant: Option<&String>) -> String {
    match (scenario, variant) {
        (None, None) => previous.to_owned(),
        (Some(scenario), None) => scenario.clone(),
        (Some(scenario), Some(variant)) => full_name(scenario, variant),
        (None, Some(variant)) => {
            let (previous_scenario, _) = parted(previous);
            full_name(previous_scenario, variant)
        }
    }
}

impl Lesson {
    /// Whether a TOML file is a lesson, and not a scenario.
    #[must_use]
    pub fn is_one(text: &str) -> bool {
        toml::de::DeTable::parse_recoverable(text).0.get_ref().contains_key("title")
    }

    /// Reads a file with beats, or with the steps of release 0.1.3. `scenario` is the default for its key of that name.
    ///
    /// # Errors
    /// The first mistake that needs no run to be found, with its place.
    pub fn read(path: &str, text: &str, scenario: Option<&str>) -> Result<Self, Mistake> {
        let table = parse(path, text)?;
        // The reader of the old format also reports a missing title.
        let has_old_format = table.contains_key("step") && !table.contains_key("beat");
        if has_old_format || !table.contains_key("title") {
            return LessonFile::read(path, text, scenario).map(Self::from);
        }
        let source = Source::new(path, text);
        let file: File = read_table(path, text, table)?;
        file.resolve(scenario, source.clone()).map_err(|WrongKey { key, what }| source.mistake(&key, what))
    }
}

impl File {
    fn resolve(self, scenario: Option<&str>, source: Source) -> Result<Lesson, WrongKey> {
        let Some(scenario) = self.scenario.as_deref().or(scenario).map(str::to_owned) else {
            let what =
                "the lesson needs `scenario`: a built-in one such as \"figure-8\", or a file such as \"mine.toml\"";
            return refuse("", what);
        };

        let shows = FigureParts::default().with(&self.shows).or_else(|what| refuse("shows", what))?;
        let resolve_beats =
            |table, beats, run: &str, switch| BeatResolver { table, shows: &shows, switch }.resolve(beats, run);
        let sides = match &self.rule {
            None => vec![resolve_beats("beat", &self.beat, &scenario, None)?],
            Some(rule) => vec![
                resolve_beats("beat", &self.beat, &full_name(&scenario, &rule.variant), Some(Switch::Off))?,
                resolve_beats("beat", &self.beat, &scenario, Some(Switch::On))?,
            ],
        };

        if sides.iter().any(Vec::is_empty) {
            return refuse("", "the lesson needs at least one [[beat]]");
        }
        if ![0, 2].contains(&self.exercise.len()) {
            return refuse("exercise.0", "expected two tables [[exercise]]: the question and the answer");
        }
        if self.word.as_ref().is_some_and(|word| word.is_empty() || !word.chars().all(|c| c.is_ascii_lowercase())) {
            return refuse("word", "expected one word of the letters a to z, for example \"plum\"");
        }

        let exercise = resolve_beats("exercise", &self.exercise, &scenario, None)?;
        let task = self.goal.map(|goal| goal.resolve(&scenario)).transpose()?;
        let Self { title, topic, level, minutes, about: keywords, why, learnt, read, word, rule, .. } = self;
        let level = level.unwrap_or(Level::Beginner);
        let about = About { title, topic, level, minutes, keywords, why, learnt, read, word, rule };
        Ok(Lesson { about, scenario, sides, exercise, task, source })
    }
}

impl Goal {
    fn resolve(self, scenario: &str) -> Result<Task, WrongKey> {
        if self.violates.is_some() == self.condition.is_some() {
            return refuse("goal", "a goal needs either `violates` or `fact`");
        }
        let run = select_run(scenario, self.scenario.as_ref(), self.variant.as_ref());
        Ok(Task {
            what: self.what,
            run,
            from: self.from.map_or(0, |from| from.0),
            violates: self.violates,
            condition: self.condition,
            by: self.by.clone(),
        })
    }
}

/// Resolves one list of beats.
struct BeatResolver<'a> {
    /// The name of its tables: `beat` or `exercise`.
    table: &'a str,
    /// The parts that each figure has.
    shows: &'a FigureParts,
    /// Whether the servers follow the lesson's rule in this list; `None` without a rule.
    switch: Option<Switch>,
}

impl BeatResolver<'_> {
    fn resolve(&self, tables: &[BeatInFile], first_run: &str) -> Result<Vec<Beat>, WrongKey> {
        let mut beats: Vec<Beat> = Vec::new();
        // The index of the last question that no beat with `answers` has followed.
        let mut open_question: Option<usize> = None;
        for (index_in_file, table) in tables.iter().enumerate() {
            let key = format!("{}.{index_in_file}", self.table);
            match (table.rule, self.switch) {
                (Some(_), None) => {
                    return refuse(key + ".rule", "only the beats of a lesson with a [rule] have `rule`");
                }
                (Some(wanted), Some(switch)) if wanted != switch => continue,
                _ => {}
            }

            let index = beats.len();
            if table.answers {
                let Some(question) = open_question.take().and_then(|asked| beats[asked].question.as_mut()) else {
                    return refuse(key + ".answers", "no question before this beat is open");
                };
                question.answered_by = index;
            }
            if table.options.is_some() {
                open_question = Some(index);
            }

            let previous_run = beats.last().map_or(first_run, |beat| &beat.run);
            beats.push(self.beat(table, &key, previous_run, index).map_err(|wrong| wrong.in_table(&key))?);
        }

        for (index, beat) in beats.iter().enumerate() {
            let Some(question) = &beat.question else { continue };
            let up_to_answer = beats.get(index + 1..=question.answered_by);
            if up_to_answer.is_none_or(|later| later.iter().any(|beat| beat.restarts)) {
                return refuse(&question.key, "a later beat of the same run must answer this question");
            }
        }
        Ok(beats)
    }

    /// Resolves the beat with this index. The path in an error begins within its table.
    fn beat(&self, table: &BeatInFile, key: &str, previous_run: &str, index: usize) -> Result<Beat, WrongKey> {
        let words = table.say.split_whitespace().count();
        let most = if self.table == "beat" { BEAT_WORDS_MAX } else { EXERCISE_WORDS_MAX };
        if !(1..=most).contains(&words) {
            return refuse("say", format!("the sentence has {words} words; expected 1 to {most}"));
        }
        if table.until.0.is_empty() && table.holds.0.is_empty() {
            return refuse("", "a beat needs a fact: `until` to wait for it, or `holds` to check it");
        }
        if table.options.as_ref().is_some_and(|options| !(2..=OPTIONS_MAX).contains(&options.len())) {
            return refuse("options", format!("expected 2 to {OPTIONS_MAX} options"));
        }

        let changes_run = table.scenario.is_some() || table.variant.is_some();
        let mut tag = table.tag.clone();
        if tag.is_none() && changes_run && index > 0 {
            tag = Some("Another run".into());
        }
        let question =
            |options| Question { key: format!("{key}.options"), options, answered_by: index + 1, is_about_end: false };
        Ok(Beat {
            key: key.into(),
            say: table.say.clone(),
            more: String::new(),
            tag,
            run: select_run(previous_run, table.scenario.as_ref(), table.variant.as_ref()),
            restarts: changes_run || index == 0,
            at: table.at.map(|at| at.0),
            until: table.until.0.clone(),
            then: table.then.map(|then| then.0),
            holds: table.holds.0.clone(),
            shows: self.shows.clone().with(&table.shows).or_else(|what| refuse("shows", what))?,
            question: table.options.clone().map(question),
        })
    }
}
