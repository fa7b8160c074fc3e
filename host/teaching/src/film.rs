//! Turns a run into a film: the replay in the browser, with slow motion and captions.
//!
//! A film depends only on the recorded events. So the web page, an embedded figure and an exported film show the same
//! run in the same way. A [`Recording`] has all events of a run, and a [`View`] is the state of the cluster after one
//! of them. There are two clocks: the time of the run, and the time on the screen. [`Film::new`] has three steps:
//!
//! 1. The [`Storyboard`] writes a *line*, the text for a caption, about each important event. It also claims time on
//!    the screen for the event.
//! 2. The [`Pace`] maps the time of the run to that on the screen, so that each claim is met.
//! 3. This file chooses the lines that there is time to read, and fills the quiet times with explanations.
//!
//! | file | content |
//! |---|---|
//! | [`line`](mod@line) | the texts of one caption |
//! | [`storyboard`] | writes the lines of a run, and claims time on the screen for them |
//! | [`pace`] | converts between the time of the run and the time on the screen |
//! | `validity` | hides a line that is no longer true |
//! | [`followed_write`] | the write that the film follows |
//! | [`lost_write`] | the write that a violation has lost |

pub mod followed_write;
pub mod line;
pub mod lost_write;
pub mod pace;
pub mod storyboard;
mod validity;

use line::{FilmLine, Weight, kind};
use pace::Pace;
use raftbox_event::Micros;
use raftbox_explain::view::{Recording, View, in_order};
use storyboard::Storyboard;

/// The speed of a film.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Speed {
    /// The speed follows the story: 0 shows only the story, and 100 shows every event.
    Detail(u64),
    /// A constant speed, in microseconds on the screen for a thousand of the run.
    Fixed(Micros),
}

/// A line on the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caption {
    /// The time on the screen at which it appears.
    pub from: Micros,
    /// The index of its line in [`Film::script`].
    pub told: usize,
}

/// A film of a run.
#[derive(Clone, Debug, Default)]
pub struct Film {
    /// The map between the time of the run and the time on the screen.
    pub pace: Pace,
    /// All lines, in the order of their events.
    pub script: Vec<FilmLine>,
    /// The lines that are shown, one at a time.
    pub captions: Vec<Caption>,
}

/// The time to start reading a line.
const READ_START: Micros = 700_000;
/// The time to read one word.
const READ_WORD: Micros = 190_000;
/// The maximum delay of an important line.
const IMPORTANT_DELAY_MAX: Micros = 4_000_000;
/// The maximum delay of any other line about an event.
const OPTIONAL_DELAY_MAX: Micros = 1_200_000;
/// The maximum delay of a line about a write that fills a quiet time.
const WRITE_DELAY_MAX: Micros = 3_000_000;
/// The minimum time of a line on the screen.
const SHOWN_MIN: Micros = 300_000;
/// A line of [`Weight::Once`] is left out if one of this many last captions has its kind.
const REPEAT_DISTANCE: usize = 5;
/// The detail at which a film shows every event.
const FULL_DETAIL: u64 = 100;

impl Film {
    /// Returns the film of a recording so far.
    ///
    /// `ideas` suggest what the viewer could try. Each is shown in a quiet time after its own time. The other quiet
    /// times get explanations of the picture.
    #[must_use]
    pub fn new(recording: &Recording, speed: Speed, ideas: Vec<FilmLine>) -> Self {
        let detail = if let Speed::Detail(detail) = speed { detail.min(FULL_DETAIL) } else { 0 };
        let Storyboard { told: mut lines, claims, calm: fillers } = Storyboard::with_ideas(recording, detail, ideas);
        let pace = match speed {
            Speed::Detail(_) => Pace::new(claims, recording.at()),
            Speed::Fixed(per_thousand) => Pace::fixed(per_thousand, recording.at()),
        };

        let mut captions = choose_captions(&lines, &pace);
        fill_quiet_times(&mut lines, &mut captions, &pace, fillers);
        Self { script: sort_by_event(lines, &mut captions), pace, captions }
    }

    /// Returns the line that is planned for a time on the screen.
    #[must_use]
    pub fn caption(&self, screen_time: Micros) -> Option<&FilmLine> {
        let begun = self.captions.partition_point(|caption| caption.from <= screen_time);
        self.script.get(self.captions[..begun].last()?.told)
    }

    /// Returns the line to show at a time on the screen, corrected for `view`, the state of the run at that time.
    ///
    /// While the film is paused, the line is about the last write, unless something has happened since.
    #[must_use]
    pub fn said(&self, screen_time: Micros, recording: &Recording, view: &View, is_paused: bool) -> Option<FilmLine> {
        let mut planned = self.caption(screen_time);
        let last_write = if is_paused { storyboard::writes::last_write_line(recording, view) } else { None };
        if let Some(write) = &last_write
            && planned.is_none_or(|caption| caption.moment.event < write.moment.event)
        {
            planned = Some(write);
        }
        let mut line = self.true_line(planned?, recording, view);

        // A line about a write is updated with the current number of copies of its entry. Later writes get a brief
        // line, which is updated only while the film is paused, or after the write has ended.
        if line.weight == Weight::Calm
            && let Some(write) = &line.subject
            && (is_paused || line.kind != kind::BRIEF || write.has_ended(recording.tables(), view))
            && let Some((text, more)) = write.sentence(recording.tables(), view)
        {
            line.text = text;
            line.more = more;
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
        validity::describe_state(recording, view)
    }

    /// Returns a good time of the run at which to start playing: that of the first filler that is not about a write.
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

/// Chooses the lines to show, one at a time, each for as long as it takes to read.
///
/// A line waits until the one before it is read. If that would make it too late, it is left out.
fn choose_captions(lines: &[FilmLine], pace: &Pace) -> Vec<Caption> {
    let mut captions: Vec<Caption> = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let due = pace.film(line.moment.at);
        let is_important = line.weight >= Weight::Must;

        let mut from = due;
        if line.weight == Weight::Now {
            // An urgent line does not wait. It replaces those that have just appeared, except at the start of the film.
            while captions.pop_if(|last| last.from + SHOWN_MIN > due && last.from > 0).is_some() {}
        } else if let Some(last) = captions.last() {
            let previous = &lines[last.told];
            let mut wait = reading_time(previous);
            if is_important && previous.weight < Weight::Must {
                wait /= 2;
            }
            from = due.max(last.from + wait);
        }

        let delay_max = if is_important { IMPORTANT_DELAY_MAX } else { OPTIONAL_DELAY_MAX };
        let is_repeated = line.weight == Weight::Once
            && captions.iter().rev().take(REPEAT_DISTANCE).any(|caption| lines[caption.told].kind == line.kind);
        if from - due <= delay_max && !is_repeated {
            captions.push(Caption { from, told: index });
        }
    }
    captions
}

/// Fills the quiet times between the captions with the lines that fit there. Each item of `fillers` has the alternative
/// lines for one time. The choice among them rotates, so that the text varies.
fn fill_quiet_times(lines: &mut Vec<FilmLine>, captions: &mut Vec<Caption>, pace: &Pace, fillers: Vec<Vec<FilmLine>>) {
    let mut added = 0;
    for mut alternatives in fillers {
        if alternatives.is_empty() {
            continue;
        }
        let line = alternatives.swap_remove(added % alternatives.len());
        let is_write = line.subject.is_some();
        let mut from = pace.film(line.moment.at);

        // Find the time in which the screen is free.
        let position = captions.partition_point(|caption| caption.from <= from);
        let free_from = match captions[..position].last() {
            Some(previous) => previous.from + time_before_filler(&lines[previous.told], is_write),
            None => 0,
        };
        let free_until = captions.get(position).map_or(Micros::MAX, |next| next.from);

        // A line about a write is true until the write ends, so it can be late.
        if is_write && free_from <= from + WRITE_DELAY_MAX {
            from = from.max(free_from);
        }
        if from >= free_from && free_until >= from + reading_time(&line) {
            captions.insert(position, Caption { from, told: lines.len() });
            lines.push(line);
            added += 1;
        }
    }
}

/// Returns how long a line stays on the screen before a filler may replace it.
fn time_before_filler(line: &FilmLine, filler_is_write: bool) -> Micros {
    match line.weight {
        // A write that begins takes the place of an explanation.
        Weight::Calm if filler_is_write => 2 * SHOWN_MIN,
        Weight::Calm => reading_time(line) * 9 / 10,
        _ => reading_time(line),
    }
}

/// Sorts the lines by their events, and updates their indexes in the captions.
fn sort_by_event(lines: Vec<FilmLine>, captions: &mut [Caption]) -> Vec<FilmLine> {
    let sorted = in_order(lines.into_iter().enumerate().collect(), |(_, line)| line.moment.event);
    let mut new_indexes = vec![0; sorted.len()];
    for (new_index, (old_index, _)) in sorted.iter().enumerate() {
        new_indexes[*old_index] = new_index;
    }
    for caption in captions {
        caption.told = new_indexes[caption.told];
    }
    sorted.into_iter().map(|(_, line)| line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_explain::view::EventRef;

    #[test]
    fn alternatives_are_used_in_turn() {
        let line =
            |at, text| FilmLine { moment: EventRef { event: 0, at }, ..FilmLine::new(Weight::Calm, text, "", "") };
        let calm = [10, 20, 30].map(|second| ["one", "two"].map(|text| line(second * 1_000_000, text)).to_vec());
        let mut lines = Vec::new();
        let mut captions = Vec::new();
        fill_quiet_times(&mut lines, &mut captions, &Pace::fixed(1_000, 60_000_000), calm.to_vec());
        assert_eq!(lines.iter().map(|line| &*line.text).collect::<Vec<_>>(), ["one", "two", "one"]);
    }
}
