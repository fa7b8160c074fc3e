//! Where a run is shown when it is opened.

use super::FAR;
use super::session::Session;
use raftbox_event::Micros;
use raftbox_explain::view::film::{Film, Speed};
use raftbox_explain::view::marker::Kind;

/// A run is shown once it is known so much farther: what happens next sets the pace before it.
const AHEAD: Micros = 1_500_000;

/// Where a run is shown when it is opened, as soon as it has come so far.
#[derive(Clone, Copy)]
pub(crate) enum Goal {
    /// At its start.
    Start,
    /// Where its cluster works and nothing is wrong.
    Opening,
    /// When so many events have happened.
    Events(u64),
    /// At a time.
    At(Micros),
    /// At the first violation, if there is one, or else at the start.
    Violation,
}

/// A place in a run: how many events have happened, and when it is.
pub(super) type Place = (u64, Micros);

impl Goal {
    /// The place; nothing as long as the run has not come so far.
    pub(super) fn reached(self, session: &mut Session, over: bool) -> Option<Place> {
        let known = session.recording().at();
        let at = |session: &Session, time: Micros| session.recording().events_at(time);
        match self {
            // The nodes have booted: that takes no time.
            Self::Start => (over || known >= AHEAD).then(|| (at(session, 0), 0)),
            Self::Opening => (over || known >= FAR).then(|| {
                let film = Film::new(session.recording(), Speed::Detail(0), Vec::new());
                let opens = film.opening().unwrap_or(0);
                (at(session, opens), opens)
            }),
            Self::At(time) => (over || known >= time.saturating_add(AHEAD)).then(|| {
                let time = time.min(known);
                (at(session, time), time)
            }),
            Self::Events(events) => {
                let is_there = over || session.recording().events() >= events;
                let time = is_there.then(|| session.view(events).at())?;
                (over || known >= time.saturating_add(AHEAD))
                    .then_some((events.min(session.recording().events()), time))
            }
            Self::Violation => {
                let first = session.recording().tables().ticks.of(Kind::Violation).first();
                first.map(|tick| (tick.moment.event + 1, tick.moment.at)).or_else(|| over.then(|| (at(session, 0), 0)))
            }
        }
    }

    /// Whether the run plays when it is opened there.
    pub(super) fn plays(self) -> bool {
        matches!(self, Self::Start | Self::Opening)
    }
}
