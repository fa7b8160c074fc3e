//! A run as a film: its speed on the screen, and its captions.
//!
//! Both depend only on the recorded events. So the page, an embedded figure and an exported film show the same run in
//! the same way.
//!
//! | file | concept |
//! |---|---|
//! | [`script`] | what happens, in order: a caption for each turning point, and its time on the screen |
//! | [`narration`] | the captions of a cluster of programs, from its story |
//! | [`pace`] | the map between the time of the run and the time on the screen |
//! | `validity` | the fact that a caption needs |
//! | [`followed_write`] | the write that the film follows |

pub mod followed_write;
pub mod narration;
pub mod pace;
pub mod script;
mod validity;

use super::{Recording, View, in_order};
use followed_write::FollowedWrite;
use pace::Pace;
use raftbox_event::Micros;
use script::{Script, ScriptLine, Weight, kind};

/// The speed of a film.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Speed {
    /// The speed follows the story: 0 shows only the story, and 100 shows every event.
    Detail(u64),
    /// A constant speed, in microseconds on the screen for a thousand of the run.
    Fixed(Micros),
}

/// A sentence on the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caption {
    /// The time on the screen at which it appears.
    pub from: Micros,
    /// Its place in the script.
    pub told: usize,
}

/// A film of a run.
#[derive(Clone, Debug, Default)]
pub struct Film {
    /// Its pace.
    pub pace: Pace,
    /// All sentences, in order.
    pub script: Vec<ScriptLine>,
    /// The sentences that are shown, one at a time.
    pub captions: Vec<Caption>,
}

/// The time to start reading, and to read a word.
const READ: (Micros, Micros) = (700_000, 190_000);
/// The maximum delay of an important sentence, of an optional one, and of one about a write.
const LATE: (Micros, Micros, Micros) = (4_000_000, 1_200_000, 3_000_000);
/// The minimum time of a sentence on the screen.
const SHORT: Micros = 300_000;

impl Film {
    /// The film of a recording so far. In quiet times it shows `ideas` first, each after its own time, and explanations of the picture.
    #[must_use]
    pub fn new(recording: &Recording, speed: Speed, ideas: Vec<ScriptLine>) -> Self {
        let detail = if let Speed::Detail(detail) = speed { detail.min(100) } else { 0 };
        let Script { told, claims, calm } = Script::with_ideas(recording, detail, ideas);
        let pace = match speed {
            Speed::Detail(_) => Pace::new(claims, recording.at()),
            Speed::Fixed(thousand) => Pace::fixed(thousand, recording.at()),
        };
        let (mut script, mut captions) = (told, Vec::new());
        captions.extend(self::captions(&script, &pace));
        explain(&mut script, &mut captions, &pace, calm);
        Self { script: ordered(script, &mut captions), pace, captions }
    }

    /// The sentence at a time on the screen.
    #[must_use]
    pub fn caption(&self, film: Micros) -> Option<&ScriptLine> {
        let place = self.captions.partition_point(|caption| caption.from <= film);
        self.script.get(self.captions.get(place.checked_sub(1)?)?.told)
    }

    /// The sentence at a time on the screen, as it is true in that state of the run. While time stands still, it is about the last write,
    /// unless something has happened since. If the fact of the caption has ended, a later sentence takes its place.
    #[must_use]
    pub fn said(&self, film: Micros, recording: &Recording, view: &View, stands: bool) -> Option<ScriptLine> {
        let caption = self.caption(film);
        let last = if stands { script::writes::last(recording, view) } else { None };
        let last = last.filter(|told| caption.is_none_or(|caption| caption.moment.event < told.moment.event));
        let told = validity::true_part(last.as_ref().or(caption)?, recording, view);
        let told = told.or_else(|| self.newest(recording, view)).unwrap_or_else(|| validity::state(recording, view));
        let is_counted =
            |subject: &&FollowedWrite| stands || told.kind != kind::BRIEF || subject.has_ended(recording, view);
        let subject = told.subject.as_ref().filter(|_| told.weight == Weight::Calm).filter(is_counted);
        let sentence = subject.and_then(|subject| subject.sentence(recording, view));
        Some(sentence.map_or_else(|| told.clone(), |(text, more)| ScriptLine { text, more, ..told.clone() }))
    }

    /// The last important sentence before a state, if it is true there.
    fn newest(&self, recording: &Recording, view: &View) -> Option<ScriptLine> {
        let now = view.after?.event;
        let past = &self.script[..self.script.partition_point(|told| told.moment.event <= now)];
        validity::true_part(past.iter().rfind(|told| told.weight >= Weight::Must)?, recording, view)
    }

    /// A good time of the run to start: the cluster works, and nothing is wrong.
    #[must_use]
    pub fn opening(&self) -> Option<Micros> {
        self.script.iter().find(|told| told.weight == Weight::Calm && told.subject.is_none()).map(|told| told.moment.at)
    }
}

/// The time to read a sentence.
fn reading(told: &ScriptLine) -> Micros {
    let words = told.text.split(' ').count() + told.more.split(' ').filter(|word| !word.is_empty()).count();
    READ.0 + READ.1 * words as Micros
}

/// Chooses the sentences to show, one at a time, each for as long as it takes to read.
fn captions(script: &[ScriptLine], pace: &Pace) -> Vec<Caption> {
    let mut shown: Vec<Caption> = Vec::new();
    for (place, told) in script.iter().enumerate() {
        let at = pace.film(told.moment.at);
        // An urgent sentence replaces one that has just appeared.
        while told.weight == Weight::Now && shown.last().is_some_and(|last| last.from + SHORT > at && last.from > 0) {
            shown.pop();
        }
        let from = match shown.last() {
            Some(last) if told.weight != Weight::Now => {
                let before = &script[last.told];
                let hurries = told.weight >= Weight::Must && before.weight < Weight::Must;
                at.max(last.from + reading(before) / if hurries { 2 } else { 1 })
            }
            _ => at,
        };
        let late = if told.weight >= Weight::Must { LATE.0 } else { LATE.1 };
        let again = told.weight == Weight::Once
            && shown.iter().rev().take(5).any(|caption| script[caption.told].kind == told.kind);
        if from - at <= late && !again {
            shown.push(Caption { from, told: place });
        }
    }
    shown
}

/// Fills quiet times with sentences. Alternatives for the same time are used in turn.
fn explain(script: &mut Vec<ScriptLine>, captions: &mut Vec<Caption>, pace: &Pace, calm: Vec<Vec<ScriptLine>>) {
    let mut next = 0;
    for mut alternatives in calm.into_iter().filter(|alternatives| !alternatives.is_empty()) {
        let said = alternatives.swap_remove(next % alternatives.len());
        let from = pace.film(said.moment.at);
        let place = captions.partition_point(|caption| caption.from <= from);
        let free = place.checked_sub(1).map_or(0, |place| {
            let before = &script[captions[place].told];
            let read = match (before.weight, said.subject.is_some()) {
                // A write that begins takes the place of an explanation.
                (Weight::Calm, true) => 2 * SHORT,
                (Weight::Calm, false) => reading(before) * 9 / 10,
                _ => reading(before),
            };
            captions[place].from + read
        });
        let after = captions.get(place).map_or(Micros::MAX, |caption| caption.from);
        // A sentence about a write is true until the write ends, so it can be late.
        let is_in_time = said.subject.is_some() && free <= from + LATE.2;
        let from = if is_in_time { from.max(free) } else { from };
        if from >= free && after >= from + reading(&said) {
            captions.insert(place, Caption { from, told: script.len() });
            script.push(said);
            next += 1;
        }
    }
}

/// Sorts the script by its events, and updates the places in the captions.
fn ordered(script: Vec<ScriptLine>, captions: &mut [Caption]) -> Vec<ScriptLine> {
    let numbered: Vec<(usize, ScriptLine)> = script.into_iter().enumerate().collect();
    let ordered = in_order(numbered, |(_, told)| told.moment.event);
    let mut places = vec![0; ordered.len()];
    for (now, (before, _)) in ordered.iter().enumerate() {
        places[*before] = now;
    }
    for caption in captions {
        caption.told = places[caption.told];
    }
    ordered.into_iter().map(|(_, told)| told).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::EventRef;

    #[test]
    fn alternatives_are_used_in_turn() {
        let told =
            |at, text| ScriptLine { moment: EventRef { event: 0, at }, ..ScriptLine::new(Weight::Calm, text, "", "") };
        let calm = [10, 20, 30].map(|second| ["one", "two"].map(|text| told(second * 1_000_000, text)).to_vec());
        let (mut script, mut captions) = (Vec::new(), Vec::new());
        explain(&mut script, &mut captions, &Pace::fixed(1_000, 60_000_000), calm.to_vec());
        assert_eq!(script.iter().map(|told| &*told.text).collect::<Vec<_>>(), ["one", "two", "one"]);
    }
}
