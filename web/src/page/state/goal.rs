//! Where a run is shown when it is opened.

use super::LOOKAHEAD;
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

/// A position in a run. It needs both numbers: several events can share a time, and time passes between events.
#[derive(Clone, Copy, Default)]
pub(super) struct RunPosition {
    /// The number of events that have happened.
    pub(super) events: u64,
    pub(super) time: Micros,
}

impl RunPosition {
    fn at_time(session: &Session, time: Micros) -> Self {
        Self { events: session.recording().events_at(time), time }
    }
}

impl Goal {
    /// Returns the position of the goal, or `None` if more of the run must be simulated first.
    pub(super) fn reached(self, session: &mut Session, is_complete: bool) -> Option<RunPosition> {
        let known_until = session.recording().at();
        let is_known = |time: Micros| is_complete || known_until >= time;

        match self {
            // The nodes have booted: that takes no time.
            Self::Start if is_known(AHEAD) => Some(RunPosition::at_time(session, 0)),
            Self::Opening if is_known(LOOKAHEAD) => {
                let film = Film::new(session.recording(), Speed::Detail(0), Vec::new());
                Some(RunPosition::at_time(session, film.opening().unwrap_or(0)))
            }
            Self::At(time) if is_known(time.saturating_add(AHEAD)) => {
                Some(RunPosition::at_time(session, time.min(known_until)))
            }
            Self::Events(events) if is_complete || session.recording().events() >= events => {
                let time = session.view(events).at();
                let events = events.min(session.recording().events());
                if is_known(time.saturating_add(AHEAD)) { Some(RunPosition { events, time }) } else { None }
            }
            Self::Violation => match session.recording().tables().ticks.of(Kind::Violation).first() {
                Some(marker) => Some(RunPosition { events: marker.moment.event + 1, time: marker.moment.at }),
                None if is_complete => Some(RunPosition::at_time(session, 0)),
                None => None,
            },
            Self::Start | Self::Opening | Self::At(_) | Self::Events(_) => None,
        }
    }

    /// Whether the run plays when it is opened there.
    pub(super) fn plays(self) -> bool {
        matches!(self, Self::Start | Self::Opening)
    }
}
