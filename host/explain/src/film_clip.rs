//! A part of a film as data: pictures, figures and captions with their times.
//!
//! The build of the page stores the opening of the first film in this form. The page plays it while its engine loads.

use crate::figure::Figure;
use crate::view::Recording;
use crate::view::film::Film;
use crate::view::film::followed_write::FollowedWrite;
use crate::view::film::line::FilmLine;
use crate::view::picture::Picture;
use raftbox_event::Micros;
use serde::Serialize;
use serde_json::Value;

/// The time between two pictures: about that of a screen refresh.
const EVERY: Micros = 33_000;
/// The time for which messages stay visible after their arrival.
pub const TRAIL: Micros = 600_000;

/// A part of a film between two times on the screen. Its pictures share equal nodes and messages, to keep the file small.
#[derive(Clone, Debug, Serialize)]
pub struct Reel {
    /// Its start on the screen.
    from: Micros,
    /// Its end.
    to: Micros,
    /// The times of the run at which its pace changes.
    run: Vec<Micros>,
    /// The same times on the screen.
    film: Vec<Micros>,
    /// The nodes of all pictures.
    nodes: Vec<Value>,
    /// The messages of all pictures.
    flights: Vec<Value>,
    /// The start of each picture, and the picture with the places of its nodes and messages.
    pictures: Vec<(Micros, Value)>,
    /// The start of each state of the rows.
    figures: Vec<(Micros, Figure)>,
    /// The start of each sentence, its text, its second sentence, and the write that it is about.
    captions: Vec<(Micros, String, String, Option<FollowedWrite>)>,
}

/// The place of a value in a list. A new value is added.
fn place(all: &mut Vec<Value>, value: Value) -> usize {
    // An equal value is probably a recent one.
    if let Some(known) = all.iter().rposition(|other| *other == value) {
        return known;
    }
    all.push(value);
    all.len() - 1
}

impl Reel {
    /// The part of a film of this recording.
    #[must_use]
    pub fn new(recording: &Recording, film: &Film, (from, to): (Micros, Micros)) -> Self {
        let (run, times) = film.pace.knots().iter().copied().unzip();
        let mut reel = Self {
            from,
            to,
            run,
            film: times,
            nodes: vec![],
            flights: vec![],
            pictures: vec![],
            figures: vec![],
            captions: vec![],
        };
        let mut view = recording.start().clone();
        for at in (from..to).step_by(usize::try_from(EVERY).unwrap_or(1)) {
            let Some(event) = recording.event_at(film.pace.run(at)) else { continue };
            recording.seek(&mut view, event);
            let since = film.pace.run(at.saturating_sub(TRAIL));
            reel.add_picture(at, Picture::new(recording, &view, since));
            reel.figures.push((at, Figure::live(recording, &view)));
            reel.add_caption(at, film.said(at, recording, &view, false));
        }
        reel.figures.dedup_by(|(_, figure), (_, before)| figure == before);
        reel
    }

    fn add_caption(&mut self, at: Micros, line: Option<FilmLine>) {
        let Some(FilmLine { text, more, subject, .. }) = line else { return };
        let is_new = |(_, before, second, _): &(Micros, String, String, _)| (before, second) != (&text, &more);
        if self.captions.last().is_none_or(is_new) {
            self.captions.push((at, text, more, subject));
        }
    }

    fn add_picture(&mut self, at: Micros, mut picture: Picture) {
        // The figures show the logs.
        picture.nodes.iter_mut().for_each(|node| node.log.clear());
        let mut value = serde_json::to_value(picture).unwrap_or_default();
        for (field, all) in [("nodes", &mut self.nodes), ("flights", &mut self.flights)] {
            if let Some(Value::Array(items)) = value.get_mut(field).map(Value::take) {
                value[field] = items.into_iter().map(|item| place(all, item)).collect();
            }
        }
        if self.pictures.last().is_none_or(|(_, last)| !looks_like(last, &value)) {
            self.pictures.push((at, value));
        }
    }
}

/// Whether two pictures show the same. An event that changes nothing in the picture still changes its number and time.
fn looks_like(one: &Value, other: &Value) -> bool {
    fn seen(picture: &Value) -> impl Iterator<Item = (&String, &Value)> {
        picture.as_object().into_iter().flatten().filter(|(field, _)| !["events", "at"].contains(&field.as_str()))
    }
    seen(one).eq(seen(other))
}
