//! Finds slow disks and links: syncs and messages that take unusually long.
//!
//! No event says that a disk or a link is slow. Only the answer comes late. So a long wait becomes a [`Band`], the
//! period of a fault, which reaches back to the start of the wait.

use super::fault::{Band, Fault};
use crate::situations::{Transit, Transits};
use crate::stalls::{DiskStalls, Stall};
use crate::view::Seen;
use raftbox_event::Micros;

/// A link is slow if a message takes this long. The limit is fixed: unlike that in `timeline`, it does not depend on
/// the scenario's latency.
const LATE_AFTER: Micros = 100_000;

/// The pending syncs and messages.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    disks: DiskStalls,
    messages: Transits,
}

impl Waits {
    pub(super) fn new(disk: &raftbox_scenario::Disk) -> Self {
        Self { disks: DiskStalls::new(disk), messages: Transits::default() }
    }

    /// Processes the next event. Returns the long wait that it ends.
    pub(super) fn observe(&mut self, seen: &Seen<'_>) -> Option<Band> {
        let moment = seen.moment();
        self.disks.advance(moment.at);

        // A loss ends the wait too: a message that is lost and comes back later was not slow.
        let band = match self.messages.observe(&seen.observed) {
            Some(transit) => late_message(transit, moment.at)?,
            None => stalled_disk(self.disks.observe(&seen.observed)?),
        };
        Some(Band { until: Some(moment), ..band })
    }

    /// Returns the waits that are long at the time `now`, and have not ended.
    pub(super) fn unfinished(&self, now: Micros) -> impl Iterator<Item = Band> {
        let messages = self.messages.current().filter_map(move |transit| late_message(transit, now));
        self.disks.current().map(stalled_disk).chain(messages)
    }
}

fn stalled_disk(Stall { node, since }: Stall) -> Band {
    Band { fault: Fault::Stalled(node), from: since, until: None }
}

/// Returns the band of a message, without an end; `None` if it is not late at the time `now`.
fn late_message(transit: Transit, now: Micros) -> Option<Band> {
    if transit.age(now) < LATE_AFTER {
        return None;
    }
    let link = (transit.message.from, transit.message.to);
    Some(Band { fault: Fault::Late(link), from: transit.sent, until: None })
}
