//! Adds the violations of a run to its story.

use super::sentence::Entry;
use crate::marks::Tone;
use raftbox_check::{Breach, Checkers, Ruling};
use raftbox_event::units::seconds;
use raftbox_observe::EventRef;

/// The story of a finished run, with a sentence for each violated property. `entries` has the other sentences, each with
/// the number of the event that completed it. `end` is the number and the time of the last event.
///
/// A sentence stands at the time of its violation. There is one exception: only the whole run shows some violations. If
/// such a violation is earlier than all that the checkers saw during the run, its sentence stands at the end. So the
/// command can print the story during the run.
#[must_use]
pub fn with_violations(
    mut entries: Vec<(u64, Entry)>,
    checkers: &Checkers,
    rulings: &[Ruling],
    end: EventRef,
) -> Vec<Entry> {
    let first = checkers.first_breach().map_or(end.event, |breach| breach.event);
    for breach @ &Breach { ref property, event, at, .. } in rulings.iter().filter_map(Ruling::breach) {
        let (text, EventRef { event, at }) = if event < first {
            (format!("{property} is violated since event {event}, at {}: {breach}", seconds(at)), end)
        } else {
            (format!("{property} is violated: {breach}"), EventRef { event, at })
        };
        let place = entries.partition_point(|(number, _)| *number <= event);
        entries.insert(place, (event, Entry { event, at, mark: '✗', tone: Tone::Bad, text }));
    }
    entries.into_iter().map(|(_, entry)| entry).collect()
}
