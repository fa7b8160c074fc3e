//! The *settle window*: the time after the faults in which a cluster must recover. Its length is the key `settle`.

use crate::Breach;
use raftbox_event::Micros;
use raftbox_event::units::seconds;
use raftbox_observe::EventRef;
use std::ops::Range;

/// The time that the servers had to recover, up to the last event.
#[derive(Clone, Copy)]
pub(super) struct Settling<'a> {
    pub(super) now: EventRef,
    pub(super) window: &'a Range<Micros>,
}

impl Settling<'_> {
    /// Returns the violation of a property that must hold by the end of the settle window.
    pub(super) fn breach(self, property: &'static str, problem: &str) -> Breach {
        let waited = seconds(self.now.at.max(self.window.end) - self.window.start);
        Breach::new(property, self.now, format!("{waited} after the faults, {problem}"))
    }
}

/// Whether at least half of the settle window remains after this time.
pub(super) fn leaves_time_to_settle(at: Micros, settle_window: &Range<Micros>) -> bool {
    at <= settle_window.start.midpoint(settle_window.end)
}
