//! Chooses the events whose stacks an account needs: its own actions, and the events that it compares them with.

use crate::account_line::{ActionKind, Line};
use crate::failure::FailureAccount;
use raftbox_event::{Cause, Effect, Event, EventNumber, Micros, NodeId};
use raftbox_observe::facts::{Change, RaftFact};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::{Discriminant, discriminant};

/// The events whose stacks an account needs. The keys of each map are the events of its actions.
#[derive(Debug, Default)]
pub struct WantedStacks {
    /// The events whose stacks it can show.
    shown: BTreeSet<EventNumber>,
    /// For a note or a fact: the last one of each other kind from the same node. The first note of a node gets the next one.
    pub(super) other_kinds: BTreeMap<EventNumber, Vec<EventNumber>>,
    /// For a reply: the writes and syncs that it has to follow. For a late sync: that reply.
    pub(super) ordered_with: BTreeMap<EventNumber, Vec<EventNumber>>,
    /// For a line in a server's log that breaks a rule: the earlier lines of that server in the account.
    pub(super) earlier_logs: BTreeMap<EventNumber, Vec<EventNumber>>,
}

impl WantedStacks {
    /// Returns the numbers of all events.
    #[must_use]
    pub fn events(&self) -> BTreeSet<EventNumber> {
        let compared = self.other_kinds.values().chain(self.ordered_with.values()).flatten();
        self.shown.iter().chain(compared).copied().collect()
    }

    /// Fills `other_kinds` for these notes.
    fn add_other_kinds<'a>(
        &mut self,
        notes: &BTreeSet<EventNumber>,
        events: impl Iterator<Item = (Micros, Event<'a>)>,
    ) {
        let Some(&last) = notes.last() else { return };
        let mut latest: BTreeMap<NodeId, Vec<(NoteKind<'a>, EventNumber)>> = BTreeMap::new();
        let mut lonely: Vec<(NodeId, NoteKind<'a>, EventNumber)> = Vec::new();
        for (number, (_, event)) in EventNumber::enumerate(events) {
            if number > last && lonely.is_empty() {
                break;
            }
            let Event::Effect(Effect::Note { node, kind, .. }) = event else { continue };
            let kind = (kind, RaftFact::of(&event).map(|(_, fact)| discriminant(&fact.change)));

            let awaits_this = |(owner, other, _): &mut (NodeId, NoteKind<'a>, EventNumber)| {
                *owner == node && *other != kind && other.1.is_some() == kind.1.is_some()
            };
            self.other_kinds.extend(lonely.extract_if(.., awaits_this).map(|(_, _, earlier)| (earlier, vec![number])));

            let of_node = latest.entry(node).or_default();
            of_node.retain(|(other, _)| *other != kind);
            if notes.contains(&number) {
                // The machine of a program writes notes too, which are no facts.
                let comparable = of_node.iter().filter(|((_, fact), _)| fact.is_some() == kind.1.is_some());
                self.other_kinds.insert(number, comparable.map(|(_, number)| *number).collect());
                if self.other_kinds[&number].is_empty() {
                    lonely.push((node, kind, number));
                }
            }
            of_node.push((kind, number));
        }
    }
}

/// The kind of a note, and that of the fact in it.
type NoteKind<'a> = (u32, Option<Discriminant<Change<'a>>>);

/// Returns the events of some kinds of actions in a line.
fn actions<'a>(line: &'a Line, kinds: &'a [ActionKind]) -> impl Iterator<Item = EventNumber> + 'a {
    line.actions.iter().filter(|(kind, _)| kinds.contains(kind)).map(|(_, event)| *event)
}

/// Returns the writes and syncs in the turn of a reply.
fn saves_in_turn<'a>(reply: EventNumber, events: impl Iterator<Item = (Micros, Event<'a>)>) -> Vec<EventNumber> {
    let mut saves = Vec::new();
    for (number, (_, event)) in EventNumber::enumerate(events) {
        match event {
            Event::Effect(Effect::Write { .. } | Effect::Sync { .. } | Effect::SyncFile { .. }) => saves.push(number),
            Event::Effect(_) | Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(_) if number > reply => break,
            Event::Cause(_) => saves.clear(),
        }
    }
    saves
}

impl FailureAccount {
    /// Returns the line of the reply that has left before its data was saved, if that is the violation.
    pub(in crate::failure) fn early_reply(&self) -> Option<&Line> {
        self.chain.iter().find(|line| line.is_wrong() && self.property == "saved-before-reply")
    }

    /// Returns the events whose stacks it needs. `events` returns those of its run.
    #[doc(hidden)]
    #[must_use]
    pub fn wanted_stacks<'a, I: Iterator<Item = (Micros, Event<'a>)>>(&self, events: &dyn Fn() -> I) -> WantedStacks {
        use ActionKind::{Answer, Log, Note, Send, Step, Sync, Write};

        let mut wanted = WantedStacks::default();
        wanted.shown.extend(self.chain.iter().flat_map(|line| &line.actions).map(|(_, event)| *event));
        wanted.shown.extend(self.samples.turns.iter().flat_map(|(_, turns)| *turns));

        let notes = self.chain.iter().flat_map(|line| actions(line, &[Note, Step]));
        wanted.add_other_kinds(&notes.collect(), events());

        for (index, line) in self.chain.iter().enumerate() {
            for answer in actions(line, &[Answer]) {
                wanted.ordered_with.insert(answer, actions(line, &[Write, Sync]).collect());
            }
            for log in actions(line, &[Log]).filter(|_| line.is_wrong()) {
                let earlier = self.chain[..index].iter().filter(|other| other.lane == line.lane);
                wanted.earlier_logs.insert(log, earlier.flat_map(|other| actions(other, &[Log])).collect());
            }
        }

        // A save in another turn can belong to another message, so its stack would part at a line that only dispatches.
        for reply in self.early_reply().into_iter().flat_map(|line| actions(line, &[Send, Step, Note])) {
            let saves = saves_in_turn(reply, events());
            // A server's write before the reply is in the right order. It lacks a sync, so its own line says more.
            let is_in_order = |save: &&EventNumber| {
                self.has_programs
                    && self.chain.iter().flat_map(|line| actions(line, &[Write])).any(|write| write == **save)
            };
            wanted.ordered_with.extend(saves.iter().filter(|save| !is_in_order(save)).map(|save| (*save, vec![reply])));
            wanted.ordered_with.insert(reply, saves);
        }
        wanted
    }
}
