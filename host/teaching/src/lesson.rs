//! Plays a lesson about Raft: finds each of its steps in a real run, checks its claims there, and draws its figure.
//!
//! A *beat* is one step of a lesson. It has a sentence, a [`Figure`] of the cluster, and *conditions*: claims such as
//! "S1 is the leader", which must be true while the reader sees it. So a lesson cannot say something that its run does
//! not show. A beat finds its moment by three keys, in this order:
//!
//! | key | moves the cursor |
//! |---|---|
//! | `at` | to this time |
//! | `until` | on, until these conditions are true |
//! | `then` | on by this duration |
//!
//! That moment is always the end of a *turn*, a node's whole reaction to one input.
//!
//! A lesson about one rule of Raft has two *sides*: the same beats in a run without the rule, and in one with it.

use crate::figure::{Figure, Moment, begins_step};
use raftbox_check::Breach;
use raftbox_event::units::Span;
use raftbox_event::{Cause, Event, Micros};
use raftbox_explain::view::Recording;
use raftbox_observe::EventRef;
use raftbox_scenario::condition::{Condition, Quantities};
use raftbox_scenario::teaching::{Beat, Lesson, Question};
use raftbox_scenario::{Mistake, Scenario};
use serde::Serialize;
use std::iter::Peekable;

/// The figure of a run's first beat looks back this far for the events behind a decision.
const RECENT: Micros = 60_000;

/// The run of one of a lesson's scenarios.
pub struct Run {
    /// The scenario.
    pub scenario: Scenario,
    /// Its events.
    pub recording: Recording,
    /// Its steps that break a rule.
    pub breaches: Vec<Breach>,
    /// The conditions at its end.
    pub end: Quantities,
}

/// A beat with its figure.
#[derive(Clone, Debug, Serialize)]
pub struct Shown {
    /// The sentence.
    pub say: String,
    /// The further text of a step, which only the lessons of earlier releases have.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub more: String,
    /// A word before the sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tag: Option<String>,
    /// The name of its scenario.
    pub scenario: String,
    /// Its time.
    pub at: Micros,
    /// The state.
    pub figure: Figure,
    /// The options, if it is a question.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<String>,
    /// The index of the beat whose question it answers, and that of the correct option.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answers: Option<(usize, usize)>,
}

/// The beats of a lesson.
#[derive(Clone, Debug, Serialize)]
pub struct Beats {
    /// One list, or two: without the rule, and with it. A beat whose run is missing is `None`.
    pub sides: Vec<Vec<Option<Shown>>>,
    /// The index of the first beat that differs between the two lists.
    pub fork: Option<usize>,
    /// The question and the answer of the exercise.
    pub exercise: Vec<Option<Shown>>,
}

impl Beats {
    /// Returns the beats of a lesson. `runs` finds the run of a scenario.
    ///
    /// # Errors
    /// The first claim that is false, with the figure of its moment.
    pub fn new<'a>(lesson: &Lesson, runs: &dyn Fn(&str) -> Option<&'a Run>) -> Result<Self, Mistake> {
        let sides = lesson.sides.iter().map(|beats| play(lesson, beats, runs));
        let mut sides = sides.collect::<Result<Vec<_>, _>>()?;

        // Mark where the sides first differ. If they never do, the lesson does not show the effect of its rule.
        let mut fork = None;
        if let [without_rule, with_rule] = &mut sides[..]
            && without_rule.iter().chain(&*with_rule).all(Option::is_some)
        {
            let mut pairs = without_rule.iter().flatten().zip(with_rule.iter_mut().flatten());
            fork = pairs.position(|(without, with)| with.figure.flag_differences(&without.figure));
            if fork.is_none() {
                let what = "the figures without the rule and with it never differ";
                return Err(lesson.source.mistake("rule", what.into()));
            }
        }
        Ok(Self { sides, fork, exercise: play(lesson, &lesson.exercise, runs)? })
    }
}

/// Returns each beat with its figure, or `None` if its run is missing.
fn play<'a>(
    lesson: &Lesson,
    beats: &[Beat],
    runs: &dyn Fn(&str) -> Option<&'a Run>,
) -> Result<Vec<Option<Shown>>, Mistake> {
    let mut all = Vec::new();
    let mut cursor = None;
    // A beat with `restarts` begins again at the start of its run. Any other continues from the previous beat.
    for (index, beat) in beats.iter().enumerate() {
        if beat.restarts {
            cursor = runs(&beat.run).map(Cursor::new);
        }
        let Some(cursor) = &mut cursor else {
            all.push(None);
            continue;
        };

        // An error shows the figure too, so that is drawn even if the beat's moment was not found.
        let found = cursor.seek(beat);
        let Run { recording, breaches, .. } = cursor.run;
        // In a lesson with a `word`, the reader plays the client C1, so the figure calls it "You".
        let figure = Figure::new(recording, breaches, &cursor.moment, &beat.shows, lesson.about.word.is_some());
        let with_figure = |BeatError { key, what }| {
            let mut mistake = lesson.source.mistake(&key, what);
            mistake.what = format!("{}\n\n{}", mistake.what, figure.to_string().trim_end());
            mistake
        };
        found.and_then(|()| cursor.check(beat)).map_err(with_figure)?;

        let is_answered_here =
            |other: &Beat| other.question.as_ref().is_some_and(|question| question.answered_by == index);
        let mut answers = None;
        if let Some(asked) = beats.iter().rposition(is_answered_here)
            && let Some(question) = &beats[asked].question
        {
            answers = Some((asked, cursor.answer(question).map_err(with_figure)?));
        }

        let options = beat.question.iter().flat_map(|question| &question.options);
        all.push(Some(Shown {
            answers,
            say: beat.say.clone(),
            more: beat.more.clone(),
            tag: beat.tag.clone(),
            scenario: cursor.run.scenario.name.clone(),
            at: cursor.moment.at,
            figure,
            options: options.map(|(text, _)| text.clone()).collect(),
        }));
    }
    Ok(all)
}

/// A mistake in the lesson's file.
struct BeatError {
    /// The key that has it.
    key: String,
    what: String,
}

/// A position in a run, with the conditions there.
struct Cursor<'a> {
    run: &'a Run,
    events: Peekable<Box<dyn Iterator<Item = (EventRef, Event<'a>)> + 'a>>,
    quantities: Quantities,
    /// The moment of the last beat.
    moment: Moment,
}

impl<'a> Cursor<'a> {
    fn new(run: &'a Run) -> Self {
        let quantities = Quantities::new(run.scenario.nodes).counting_only_requested(run.scenario.has_no_own_entries());
        let events: Box<dyn Iterator<Item = _>> = Box::new(run.recording.iter(0));
        Self { run, events: events.peekable(), quantities, moment: Moment { before: 0, events: 0..0, at: 0 } }
    }

    /// Passes the next turn, unless it begins after the time `limit`. Returns whether there was one.
    fn pass_turn(&mut self, limit: Micros) -> bool {
        let is_link = |event: &Event<'_>| matches!(event, Event::Cause(Cause::Link { .. }));
        let mut next = self.events.next_if(|(moment, _)| moment.at <= limit);
        let has_passed = next.is_some();

        while let Some((moment, event)) = next {
            self.run.recording.seen(moment, &event, |seen| self.quantities.observe(&seen.observed));
            // A claim can name the nodes `leader` and `crashed`. Use the elected leader, or else S1, and S1 as
            // `crashed`.
            self.quantities.decide(self.quantities.elected().unwrap_or(1), 1);
            self.moment.events.end = moment.event + 1;
            self.moment.at = moment.at;

            next = self.events.next_if(|(next_moment, next_event)| {
                // The links of one partition change together.
                let is_same_partition = next_moment.at == moment.at && is_link(next_event) && is_link(&event);
                !begins_step(next_event) || is_same_partition
            });
        }
        has_passed
    }

    fn advance(&mut self, until: Micros) {
        while self.pass_turn(until) {}
        self.moment.at = until;
    }

    fn are_true(&self, conditions: &[Condition]) -> bool {
        conditions.iter().all(|condition| is_true(condition, &self.quantities))
    }

    /// Goes to the moment of a beat.
    fn seek(&mut self, beat: &Beat) -> Result<(), BeatError> {
        let previous = self.moment.clone();
        let end = self.run.scenario.duration.0;
        let error = |key: &str, what: String| Err(BeatError { key: format!("{}.{key}", beat.key), what });

        match beat.at {
            Some(at) if at < previous.at => {
                return error("at", format!("at is {}, but the previous beat is at {}", Span(at), Span(previous.at)));
            }
            Some(at) => self.advance(at),
            None if !beat.until.is_empty() && !beat.restarts && self.are_true(&beat.until) => {
                return error("until", "this is already true at the previous beat; use `holds` to stay there".into());
            }
            None => {}
        }

        let start = self.moment.clone();
        while !self.are_true(&beat.until) {
            if !self.pass_turn(end) {
                let values =
                    Vec::from_iter(beat.until.iter().map(|condition| describe_condition(condition, &self.quantities)))
                        .join(", and ");
                self.moment.before = start.events.end;
                self.moment.events.start = self.moment.events.end;
                return error("until", format!("this is never true after {}; at the end, {values}", Span(start.at)));
            }
        }

        if let Some(then) = beat.then {
            self.advance(self.moment.at.saturating_add(then).min(end));
        }

        // The figure marks the changes since `moment.before`. The first beat of a run marks none.
        let now = self.moment.events.end;
        self.moment.before = if beat.restarts { now } else { previous.events.end };

        // The figure looks for a decision in `moment.events`. If no event has happened since the previous beat, it
        // keeps the range of that beat.
        self.moment.events.start = match beat.shows.decision {
            Some(_) if beat.restarts => self.run.recording.events_at(self.moment.at.saturating_sub(RECENT)),
            _ if now == previous.events.end => previous.events.start,
            _ => self.moment.before,
        };
        Ok(())
    }

    /// Checks the conditions of a beat, and its marked entry.
    fn check(&self, beat: &Beat) -> Result<(), BeatError> {
        let at = Span(self.moment.at);
        if let Some((key, condition)) = beat.conditions().find(|(_, condition)| !is_true(condition, &self.quantities)) {
            let actual = condition.actual(&self.quantities);
            let what =
                format!("the run does not bear this out: at {at}, \"{condition}\" is false; the value is {actual}");
            return Err(BeatError { key, what });
        }

        let view = self.run.recording.before(self.moment.events.end);
        let last = view.shown().map(|(_, node)| node.noted.log.last()).max().unwrap_or(0);
        if let Some(index) = beat.shows.entry
            && index > last
        {
            let what = format!("at {at}, no log has entry {index}; the longest one has {last}");
            return Err(BeatError { key: format!("{}.shows", beat.key), what });
        }
        Ok(())
    }

    /// Returns the index of the one correct option.
    fn answer(&self, Question { key, options, is_about_end, .. }: &Question) -> Result<usize, BeatError> {
        let (quantities, when) = if *is_about_end {
            (&self.run.end, "at the end of the scenario".into())
        } else {
            (&self.quantities, format!("at {}, where a beat answers", Span(self.moment.at)))
        };

        let true_options = options.iter().enumerate().filter(|(_, (_, condition))| is_true(condition, quantities));
        if let [only] = Vec::from_iter(true_options.map(|(index, _)| index))[..] {
            return Ok(only);
        }
        let values = Vec::from_iter(options.iter().map(|(_, condition)| describe_condition(condition, quantities)))
            .join(", and ");
        Err(BeatError { key: key.clone(), what: format!("exactly one option must be true {when}, but {values}") })
    }
}

fn is_true(condition: &Condition, quantities: &Quantities) -> bool {
    let (_value, holds) = condition.ask(quantities);
    holds
}

fn describe_condition(condition: &Condition, quantities: &Quantities) -> String {
    if is_true(condition, quantities) {
        format!("\"{condition}\" is true")
    } else {
        format!("\"{condition}\" is false (the value is {})", condition.actual(quantities))
    }
}
