//! Selects the *markers* of a run: the incidents to which a key of the page jumps.

use super::EventRef;
use crate::incident::{IncidentKind, Incidents};

/// The kind of a marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A node is elected leader.
    Election,
    /// A node, a link, a disk or a clock breaks.
    Fault,
}

impl Kind {
    /// Returns the events of all markers of this kind, in order.
    pub fn all(self, incidents: &Incidents) -> impl DoubleEndedIterator<Item = EventRef> {
        let markers = incidents.all().iter().filter(move |incident| match self {
            Self::Election => matches!(incident.kind, IncidentKind::Leads { .. }),
            Self::Fault => incident.kind.is_fault(),
        });
        markers.map(|incident| incident.moment)
    }

    /// Returns the first marker of this kind after an event.
    #[must_use]
    pub fn next(self, incidents: &Incidents, event: u64) -> Option<EventRef> {
        self.all(incidents).find(|marker| marker.event > event)
    }

    /// Returns the last marker of this kind before an event.
    #[must_use]
    pub fn previous(self, incidents: &Incidents, event: u64) -> Option<EventRef> {
        self.all(incidents).rfind(|marker| marker.event < event)
    }
}
