//! Chooses the earlier turns in which a repeated run of programs must record stacks too.
//!
//! A library can send a reply some turns after its handler has returned, and TCP can repeat that packet much later.
//! Likewise, a goroutine can exit long after its last line or request. A *turn* is one run of a machine after one
//! input.

use super::Wanted;
use crate::simulation::RecordedStep;
use raftbox_event::datagram::Packet;
use raftbox_event::{Effect, Event, EventNumber, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// The number of a machine's turns that are recorded up to a wanted packet or exit.
const TURNS_MAX: usize = 256;

/// Returns the causes of those turns.
pub(super) fn earlier_turns(Wanted { events, numbers, .. }: &Wanted<'_>) -> BTreeSet<EventNumber> {
    let mut chosen = BTreeSet::new();
    let mut turns_by_machine = BTreeMap::<NodeId, Vec<EventNumber>>::new();
    // For each segment of TCP, the number of its sender's turns up to its first departure.
    let mut first_departures = BTreeMap::new();

    for step in RecordedStep::all(events()).take_while(|step| numbers.last() >= Some(&step.first)) {
        let Some(machine) = step.machine() else { continue };
        let turns = turns_by_machine.entry(machine).or_default();
        turns.push(step.first);

        for (number, event) in step.numbered_effects() {
            let turn_count = match event {
                Event::Effect(Effect::Exited { .. }) => turns.len(),
                Event::Effect(Effect::Sent { message, bytes, .. }) => match Packet::read(bytes) {
                    Some(Packet { ports, sequence: Some(sequence), bytes: [_, ..], .. }) => {
                        *first_departures.entry((machine, message.to.program(), ports, sequence)).or_insert(turns.len())
                    }
                    _ => turns.len(),
                },
                _ => continue,
            };
            if numbers.contains(&number) {
                chosen.extend(&turns[turn_count.saturating_sub(TURNS_MAX)..turn_count]);
            }
        }
    }
    chosen
}
