//! Inserts a sentence for each violated property into the story of a finished run.
//!
//! The checkers find most violations during the run. Some, such as one of linearizability, show only in the whole run.
//! A [`Ruling`] is the final result for one property, and has a [`Breach`] if the property is violated.

use super::sentence::Entry;
use crate::marks::Tone;
use raftbox_check::{Breach, Checkers, Ruling};
use raftbox_event::EventNumber;
use raftbox_event::units::seconds;
use raftbox_observe::EventRef;

/// The story of a finished run, with a sentence for each violated property. `entries` has the other sentences, each
/// with the number of the event that completed it. `end` is the number and the time of the last event.
///
/// A sentence stands at the time of its violation. There is one exception: only the whole run shows some violations. If
/// such a violation is earlier than all that the checkers saw during the run, its sentence stands at the end. So the
/// command can print the story during the run.
#[must_use]
pub fn with_violations(
    mut entries: Vec<(EventNumber, Entry)>,
    checkers: &Checkers,
    rulings: &[Ruling],
    end: EventRef,
) -> Vec<Entry> {
    let first_seen_during_run = checkers.first_breach().map_or(end.number(), |breach| breach.event);
    for breach in rulings.iter().filter_map(Ruling::breach) {
        let Breach { property, event, at, .. } = breach;
        let (text, moment) = if *event < first_seen_during_run {
            (format!("{property} is violated since event {event}, at {}: {breach}", seconds(*at)), end)
        } else {
            (format!("{property} is violated: {breach}"), breach.moment())
        };

        let entry = Entry { event: moment.event, at: moment.at, mark: '✗', tone: Tone::Bad, text };
        let position = entries.partition_point(|(number, _)| *number <= moment.number());
        entries.insert(position, (moment.number(), entry));
    }
    entries.into_iter().map(|(_, entry)| entry).collect()
}
