//! Computes a part of a film in advance, as JSON.
//!
//! A *film* is the replay of a run in the browser, with captions and a changing speed. It normally needs the simulator.
//! So the build of the web page stores the opening of the first film as a [`Reel`], which plays while the simulator
//! loads.
//!
//! Each frame has a [`Picture`] of the cluster, and a [`Figure`] with the logs as rows. All times are on the screen,
//! unless a comment says that they are times of the run.

use crate::figure::Figure;
use crate::film::Film;
use crate::film::followed_write::FollowedWrite;
use crate::film::line::FilmLine;
use raftbox_event::Micros;
use raftbox_explain::view::Recording;
use raftbox_explain::view::picture::Picture;
use serde::Serialize;
use serde_json::Value;

/// The time between two pictures: about that of a screen refresh.
const FRAME_INTERVAL: Micros = 33_000;
/// The time for which messages stay visible after their arrival.
pub const TRAIL: Micros = 600_000;

/// A part of a film between two times on the screen. Its pictures share equal nodes and messages, to save space.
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
    /// The start of each picture, and the picture with indexes into the two lists above for its nodes and messages.
    pictures: Vec<(Micros, Value)>,
    /// Each figure, with the time from which it is shown.
    figures: Vec<(Micros, Figure)>,
    /// The start of each sentence, its text, its second sentence, and the write that it is about.
    captions: Vec<(Micros, String, String, Option<FollowedWrite>)>,
}

/// Returns the index of a value in a list, and adds the value if it is new.
fn intern(all: &mut Vec<Value>, value: Value) -> usize {
    // An equal value is probably a recent one.
    if let Some(known) = all.iter().rposition(|other| *other == value) {
        return known;
    }
    all.push(value);
    all.len() - 1
}

impl Reel {
    /// Computes the part of the film between the screen times `from` and `to`.
    #[must_use]
    pub fn new(recording: &Recording, film: &Film, (from, to): (Micros, Micros)) -> Self {
        let (run_times, screen_times) = film.pace.knots().iter().copied().unzip();
        let mut reel = Self {
            from,
            to,
            run: run_times,
            film: screen_times,
            nodes: vec![],
            flights: vec![],
            pictures: vec![],
            figures: vec![],
            captions: vec![],
        };

        let mut view = recording.start().clone();
        for at in (from..to).step_by(usize::try_from(FRAME_INTERVAL).unwrap_or(1)) {
            let Some(event) = recording.event_at(film.pace.run(at)) else { continue };
            recording.seek(&mut view, event);

            let since = film.pace.run(at.saturating_sub(TRAIL));
            reel.add_picture(at, Picture::new(recording, &view, since));
            reel.figures.push((at, Figure::live(recording, &view)));
            // `false` says that the film is not paused.
            reel.add_caption(at, film.said(at, recording, &view, false));
        }
        reel.figures.dedup_by(|(_, figure), (_, before)| figure == before);
        reel
    }

    fn add_caption(&mut self, at: Micros, line: Option<FilmLine>) {
        let Some(FilmLine { text, more, subject, .. }) = line else { return };
        let is_shown =
            self.captions.last().is_some_and(|(_, last_text, last_more, _)| *last_text == text && *last_more == more);
        if !is_shown {
            self.captions.push((at, text, more, subject));
        }
    }

    fn add_picture(&mut self, at: Micros, mut picture: Picture) {
        // The figures show the logs.
        for node in &mut picture.nodes {
            node.log.clear();
        }

        let mut value = serde_json::to_value(picture).unwrap_or_default();
        for (field, all) in [("nodes", &mut self.nodes), ("flights", &mut self.flights)] {
            if let Some(Value::Array(items)) = value.get_mut(field).map(Value::take) {
                value[field] = items.into_iter().map(|item| intern(all, item)).collect();
            }
        }
        if self.pictures.last().is_none_or(|(_, last)| !looks_equal(last, &value)) {
            self.pictures.push((at, value));
        }
    }
}

/// Whether two pictures show the same. Each event changes the fields `events` and `at`, also an invisible one.
fn looks_equal(one: &Value, other: &Value) -> bool {
    fn visible_fields(picture: &Value) -> impl Iterator<Item = (&String, &Value)> {
        picture.as_object().into_iter().flatten().filter(|(field, _)| !["events", "at"].contains(&field.as_str()))
    }
    visible_fields(one).eq(visible_fields(other))
}
