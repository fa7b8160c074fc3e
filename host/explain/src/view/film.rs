//! A run as a film: its speed on the screen, and its captions.
//!
//! Both depend only on the recorded events. So the page, an embedded figure and an exported film show the same run in
//! the same way. The script has a line for each important event. This file chooses the lines that there is time to read.
//!
//! | file | content |
//! |---|---|
//! | [`line`](mod@line) | the texts of one caption |
//! | [`storyboard`] | writes the lines of a run, and claims time on the screen for them |
//! | [`narration`] | the lines of a cluster of programs, from its story |
//! | [`pace`] | converts between the time of the run and the time on the screen |
//! | `validity` | hides a line that is no longer true |
//! | [`followed_write`] | the write that the film follows |
//! | [`lost_write`] | the write that a violation has lost |

pub mod followed_write;
pub mod line;
pub mod lost_write;
pub mod narration;
pub mod pace;
pub mod storyboard;
mod validity;

use super::{Recording, View, in_order};
use line::{FilmLine, Weight, kind};
use pace::Pace;
use raftbox_event::Micros;
use storyboard::Storyboard;

/// The speed of a film.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Speed {
    /// The speed follows the story: 0 shows only the story, and 100 shows every event.
    Detail(u64),
    /// A constant speed, in microseconds on the screen for a thousand of the run.
    Fixed(Micros),
}

/// A line of the script on the screen.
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
    /// All lines, in order.
    pub script: Vec<FilmLine>,
    /// The lines that are shown, one at a time.
    pub captions: Vec<Caption>,
}

/// The time to start reading a line, and to read each of its words.
const READ_START: Micros = 700_000;
const READ_WORD: Micros = 190_000;
/// The maximum delay of an important line, of an optional one, and of one about a write.
const LATE_IMPORTANT: Micros = 4_000_000;
const LATE_OPTIONAL: Micros = 1_200_000;
const LATE_WRITE: Micros = 3_000_000;
/// The minimum time of a line on the screen.
const SHORT: Micros = 300_000;

impl Film {
    /// The film of a recording so far. In quiet times it shows `ideas` first, each after its own time, and explanations of the picture.
    #[must_use]
    pub fn new(recording: &Recording, speed: Speed, ideas: Vec<FilmLine>) -> Self {
        let detail = if let Speed::Detail(detail) = speed { detail.min(100) } else { 0 };
        let Storyboard { told: mut script, claims, calm } = Storyboard::with_ideas(recording, detail, ideas);
        let pace = match speed {
            Speed::Detail(_) => Pace::new(claims, recording.at()),
            Speed::Fixed(thousand) => Pace::fixed(thousand, recording.at()),
        };
        let mut captions = choose_captions(&script, &pace);
        fill_quiet_times(&mut script, &mut captions, &pace, calm);
        Self { script: ordered(script, &mut captions), pace, captions }
    }

    /// The line at a time on the screen.
    #[must_use]
    pub fn caption(&self, film: Micros) -> Option<&FilmLine> {
        let begun = self.captions.partition_point(|caption| caption.from <= film);
        self.script.get(self.captions[..begun].last()?.told)
    }

    /// The line to show at a time on the screen, corrected for the state of the run at that time. `stands` says that the film is
    /// paused. The line is then about the last write, unless something has happened since.
    #[must_use]
    pub fn said(&self, film: Micros, recording: &Recording, view: &View, stands: bool) -> Option<FilmLine> {
        let mut planned = self.caption(film);
        let last_write = if stands { storyboard::writes::last(recording, view) } else { None };
        if let Some(write) = &last_write
            && planned.is_none_or(|caption| caption.moment.event < write.moment.event)
        {
            planned = Some(write);
        }
        let mut line = self.true_line(planned?, recording, view);
        // A line about a write counts its copies now. A brief one does so only when the numbers no longer change.
        if line.weight == Weight::Calm
            && let Some(write) = &line.subject
            && (stands || line.kind != kind::BRIEF || write.has_ended(recording.tables(), view))
            && let Some((text, more)) = write.sentence(recording.tables(), view)
        {
            (line.text, line.more) = (text, more);
        }
        Some(line)
    }

    /// The planned line if it is still true, or else the last important one, or else a line about the state itself.
    fn true_line(&self, planned: &FilmLine, recording: &Recording, view: &View) -> FilmLine {
        if let Some(line) = validity::true_part(planned, recording, view) {
            return line;
        }
        let past = &self.script[..self.script.partition_point(|line| line.moment.event < view.event_count())];
        if let Some(important) = past.iter().rfind(|line| line.weight >= Weight::Must)
            && let Some(line) = validity::true_part(important, recording, view)
        {
            return line;
        }
        validity::state(recording, view)
    }

    /// A good time of the run to start: the cluster works, and nothing is wrong.
    #[must_use]
    pub fn opening(&self) -> Option<Micros> {
        self.script.iter().find(|line| line.weight == Weight::Calm && line.subject.is_none()).map(|line| line.moment.at)
    }
}

/// The time to read a line.
fn reading_time(line: &FilmLine) -> Micros {
    let words = line.text.split(' ').count() + line.more.split(' ').filter(|word| !word.is_empty()).count();
    READ_START + READ_WORD * words as Micros
}

/// Chooses the lines to show, one at a time, each for as long as it takes to read. A line that would be too late is left out.
fn choose_captions(script: &[FilmLine], pace: &Pace) -> Vec<Caption> {
    let mut shown: Vec<Caption> = Vec::new();
    for (place, line) in script.iter().enumerate() {
        let at = pace.film(line.moment.at);
        let mut from = at;
        if line.weight == Weight::Now {
            // An urgent line does not wait. It replaces those that have just appeared, except at the start of the film.
            while shown.pop_if(|last| last.from + SHORT > at && last.from > 0).is_some() {}
        } else if let Some(last) = shown.last() {
            // An important line cuts the time of an optional one in half.
            let before = &script[last.told];
            let hurries = line.weight >= Weight::Must && before.weight < Weight::Must;
            from = at.max(last.from + reading_time(before) / if hurries { 2 } else { 1 });
        }
        let most_late = if line.weight >= Weight::Must { LATE_IMPORTANT } else { LATE_OPTIONAL };
        let is_repeated = line.weight == Weight::Once
            && shown.iter().rev().take(5).any(|caption| script[caption.told].kind == line.kind);
        if from - at <= most_late && !is_repeated {
            shown.push(Caption { from, told: place });
        }
    }
    shown
}

/// Adds the calm lines that fit between the captions. Alternatives for the same time are used in turn.
fn fill_quiet_times(script: &mut Vec<FilmLine>, captions: &mut Vec<Caption>, pace: &Pace, calm: Vec<Vec<FilmLine>>) {
    let mut added = 0;
    for mut alternatives in calm.into_iter().filter(|alternatives| !alternatives.is_empty()) {
        let line = alternatives.swap_remove(added % alternatives.len());
        let is_write = line.subject.is_some();
        let mut from = pace.film(line.moment.at);
        let place = captions.partition_point(|caption| caption.from <= from);
        let free_from = captions[..place].last().map_or(0, |caption| {
            let before = &script[caption.told];
            let needs = match before.weight {
                // A write that begins takes the place of an explanation.
                Weight::Calm if is_write => 2 * SHORT,
                Weight::Calm => reading_time(before) * 9 / 10,
                _ => reading_time(before),
            };
            caption.from + needs
        });
        let free_until = captions.get(place).map_or(Micros::MAX, |caption| caption.from);
        // A line about a write is true until the write ends, so it can be late.
        if is_write && free_from <= from + LATE_WRITE {
            from = from.max(free_from);
        }
        if from >= free_from && free_until >= from + reading_time(&line) {
            captions.insert(place, Caption { from, told: script.len() });
            script.push(line);
            added += 1;
        }
    }
}

/// Sorts the script by its events, and updates the places in the captions.
fn ordered(script: Vec<FilmLine>, captions: &mut [Caption]) -> Vec<FilmLine> {
    let ordered = in_order(script.into_iter().enumerate().collect(), |(_, line)| line.moment.event);
    let mut places = vec![0; ordered.len()];
    for (now, (before, _)) in ordered.iter().enumerate() {
        places[*before] = now;
    }
    for caption in captions {
        caption.told = places[caption.told];
    }
    ordered.into_iter().map(|(_, line)| line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::EventRef;

    #[test]
    fn alternatives_are_used_in_turn() {
        let line =
            |at, text| FilmLine { moment: EventRef { event: 0, at }, ..FilmLine::new(Weight::Calm, text, "", "") };
        let calm = [10, 20, 30].map(|second| ["one", "two"].map(|text| line(second * 1_000_000, text)).to_vec());
        let (mut script, mut captions) = (Vec::new(), Vec::new());
        fill_quiet_times(&mut script, &mut captions, &Pace::fixed(1_000, 60_000_000), calm.to_vec());
        assert_eq!(script.iter().map(|line| &*line.text).collect::<Vec<_>>(), ["one", "two", "one"]);
    }
}
