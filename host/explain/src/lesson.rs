//! Plays a lesson: finds the moment of each beat in its run, checks the beat's claims there, and makes its figure.
//!
//! A *beat* is one step of a lesson: a sentence, the facts that must be true while the reader sees it, and a figure. All three refer to
//! the same moment, which is always the end of a turn. So a lesson cannot say something that its run does not show.

use crate::figure::{Figure, Moment, begins_step};
use crate::view::Recording;
use raftbox_check::Breach;
use raftbox_event::units::Span;
use raftbox_event::{Cause, Event, Micros};
use raftbox_observe::EventRef;
use raftbox_scenario::fact::{Fact, Facts};
use raftbox_scenario::teaching::{Beat, Lesson, Question};
use raftbox_scenario::{Mistake, Scenario};
use serde::Serialize;
use std::iter::Peekable;

/// The span before the first beat of a run in which its evidence can lie.
const RECENT: Micros = 60_000;

/// The run of one of a lesson's scenarios.
pub struct Run {
    /// The scenario.
    pub scenario: Scenario,
    /// Its events.
    pub recording: Recording,
    /// Its steps that break a rule.
    pub breaches: Vec<Breach>,
    /// The facts at its end.
    pub end: Facts,
}

/// A beat with its figure.
#[derive(Clone, Debug, Serialize)]
pub struct Shown {
    /// The sentence.
    pub say: String,
    /// The further text of a released step.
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
    /// The place of the question that it answers, and that of the correct option.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answers: Option<(usize, usize)>,
}

/// The beats of a lesson.
#[derive(Clone, Debug, Serialize)]
pub struct Beats {
    /// One list, or two: without the rule, and with it. A beat whose run is missing is `None`.
    pub sides: Vec<Vec<Option<Shown>>>,
    /// The place of the first beat that differs between the two lists.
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
        let mut fork = None;
        if let [off, on] = &mut sides[..]
            && off.iter().chain(&*on).all(Option::is_some)
        {
            let differ = |(off, on): (&Shown, &mut Shown)| on.figure.flag_differences(&off.figure);
            let same = "the figures without the rule and with it never differ";
            let mut both = off.iter().flatten().zip(on.iter_mut().flatten());
            fork = Some(both.position(differ).ok_or_else(|| lesson.source.mistake("rule", same.into()))?);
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
    let (mut all, mut cursor) = (Vec::new(), None);
    for (place, beat) in beats.iter().enumerate() {
        if beat.restarts {
            cursor = runs(&beat.run).map(Cursor::new);
        }
        let Some(cursor) = &mut cursor else {
            all.push(None);
            continue;
        };
        let found = cursor.seek(beat);
        let Run { recording, breaches, .. } = cursor.run;
        let figure = Figure::new(recording, breaches, &cursor.moment, &beat.shows, lesson.about.word.is_some());
        let wrong = |(key, what): (String, String)| {
            let mut mistake = lesson.source.mistake(&key, what);
            mistake.what = format!("{}\n\n{}", mistake.what, figure.to_string().trim_end());
            mistake
        };
        found.and_then(|()| cursor.check(beat)).map_err(wrong)?;
        let is_answered_here =
            |other: &Beat| other.question.as_ref().is_some_and(|question| question.answered_by == place);
        let mut answers = None;
        if let Some(asked) = beats.iter().rposition(is_answered_here)
            && let Some(question) = &beats[asked].question
        {
            answers = Some((asked, cursor.answer(question).map_err(wrong)?));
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

/// A key of the lesson's file, and its mistake.
type Wrong = (String, String);

/// A place in a run, with its facts.
struct Cursor<'a> {
    run: &'a Run,
    events: Peekable<Box<dyn Iterator<Item = (EventRef, Event<'a>)> + 'a>>,
    facts: Facts,
    /// The moment of the last beat.
    moment: Moment,
}

impl<'a> Cursor<'a> {
    fn new(run: &'a Run) -> Self {
        let facts = Facts::new(run.scenario.nodes).counting_only_requested(run.scenario.has_no_own_entries());
        let events: Box<dyn Iterator<Item = _>> = Box::new(run.recording.iter(0));
        Self { run, events: events.peekable(), facts, moment: Moment { before: 0, events: 0..0, at: 0 } }
    }

    /// Passes the next step, unless it is later than a time. Returns whether there was one.
    fn step(&mut self, limit: Micros) -> bool {
        let mut next = self.events.next_if(|(moment, _)| moment.at <= limit);
        let has_passed = next.is_some();
        while let Some((moment, event)) = next {
            self.run.recording.seen(moment, &event, |seen| self.facts.observe(&seen.observed));
            self.facts.decide(self.facts.elected().unwrap_or(1), 1);
            (self.moment.events.end, self.moment.at) = (moment.event + 1, moment.at);
            // The links of one partition change together.
            let is_link = |event: &Event<'_>| matches!(event, Event::Cause(Cause::Link { .. }));
            next = self
                .events
                .next_if(|(then, next)| !begins_step(next) || then.at == moment.at && is_link(next) && is_link(&event));
        }
        has_passed
    }

    fn advance(&mut self, until: Micros) {
        while self.step(until) {}
        self.moment.at = until;
    }

    fn is_true(&self, facts: &[Fact]) -> bool {
        facts.iter().all(|fact| fact.ask(&self.facts).1)
    }

    /// Goes to the moment of a beat.
    fn seek(&mut self, beat: &Beat) -> Result<(), Wrong> {
        let (before, end) = (self.moment.clone(), self.run.scenario.duration.0);
        let wrong = |key: &str, what: String| Err((format!("{}.{key}", beat.key), what));
        match beat.at {
            Some(at) if at < before.at => {
                return wrong("at", format!("at is {}, but the previous beat is at {}", Span(at), Span(before.at)));
            }
            Some(at) => self.advance(at),
            None if !beat.until.is_empty() && !beat.restarts && self.is_true(&beat.until) => {
                return wrong("until", "this is already true at the previous beat; use `holds` to stay there".into());
            }
            None => {}
        }
        let start = self.moment.clone();
        while !self.is_true(&beat.until) {
            if !self.step(end) {
                let values = Vec::from_iter(beat.until.iter().map(|fact| value(fact, &self.facts))).join(", and ");
                self.moment.before = start.events.end;
                self.moment.events.start = self.moment.events.end;
                return wrong("until", format!("this is never true after {}; at the end, {values}", Span(start.at)));
            }
        }
        if let Some(then) = beat.then {
            self.advance(self.moment.at.saturating_add(then).min(end));
        }
        // A beat that stays in a moment keeps its evidence, and the first one of a run marks no changes.
        let now = self.moment.events.end;
        self.moment.before = if beat.restarts { now } else { before.events.end };
        self.moment.events.start = match beat.shows.decision {
            Some(_) if beat.restarts => self.run.recording.events_at(self.moment.at.saturating_sub(RECENT)),
            _ if now == before.events.end => before.events.start,
            _ => self.moment.before,
        };
        Ok(())
    }

    /// Checks the facts of a beat, and its marked entry.
    fn check(&self, beat: &Beat) -> Result<(), Wrong> {
        let at = Span(self.moment.at);
        if let Some((key, fact)) = beat.facts().find(|(_, fact)| !fact.ask(&self.facts).1) {
            let actual = fact.actual(&self.facts);
            let what = format!("the run does not bear this out: at {at}, \"{fact}\" is false; the value is {actual}");
            return Err((key, what));
        }
        let view = self.run.recording.before(self.moment.events.end);
        let last = view.shown().map(|(_, node)| node.noted.log.last()).max().unwrap_or(0);
        if let Some(index) = beat.shows.entry
            && index > last
        {
            let what = format!("at {at}, no log has entry {index}; the longest one has {last}");
            return Err((format!("{}.shows", beat.key), what));
        }
        Ok(())
    }

    /// Returns the place of the one correct option.
    fn answer(&self, Question { key, options, is_about_end, .. }: &Question) -> Result<usize, Wrong> {
        let (facts, when) = match is_about_end {
            true => (&self.run.end, "at the end of the scenario".into()),
            false => (&self.facts, format!("at {}, where a beat answers", Span(self.moment.at))),
        };
        if let [only] = Vec::from_iter((0..options.len()).filter(|place| options[*place].1.ask(facts).1))[..] {
            return Ok(only);
        }
        let values = Vec::from_iter(options.iter().map(|(_, fact)| value(fact, facts))).join(", and ");
        Err((key.clone(), format!("exactly one option must be true {when}, but {values}")))
    }
}

fn value(fact: &Fact, facts: &Facts) -> String {
    match fact.ask(facts).1 {
        true => format!("\"{fact}\" is true"),
        false => format!("\"{fact}\" is false (the value is {})", fact.actual(facts)),
    }
}
