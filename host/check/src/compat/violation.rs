//! The released form of a violation. A released function returns a reference to it, so the checkers must keep it.

use crate::Breach;
use raftbox_event::Micros;

/// The first violation of a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The number of the event that showed it, from 0.
    pub event: u64,
    /// The time of that event.
    pub at: Micros,
    /// A description of the violation.
    pub what: String,
}

/// A violation that a checker keeps, beside the form that
/// [`Checkers::first_violation`](crate::Checkers::first_violation) lends.
#[derive(Clone, Debug)]
pub(crate) struct Kept {
    pub(crate) breach: Breach,
    pub(super) released: Violation,
}

impl From<Breach> for Kept {
    fn from(breach: Breach) -> Self {
        Self { released: Violation { event: breach.event.get(), at: breach.at, what: breach.to_string() }, breach }
    }
}
