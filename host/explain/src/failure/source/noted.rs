//! Adds source lines to the explanation of a failure, its *account*, for Raft modules that report their own location.
//!
//! raftbox's interpreter for Raft implementations in JavaScript does that. Before its effects, it writes a *note* with
//! the script's stack. Notes are events of the run, so the account needs no second run to find the stacks. A location
//! holds until the next one, or until the end of its *turn*: the node's reaction to one input, which begins with an
//! [`Event::Cause`].

use crate::account_line::ActionKind;
use crate::failure::FailureAccount;
use raftbox_abi::{Note, source};
use raftbox_event::{Cause, Effect, Event, EventNumber, Micros};
use raftbox_observe::source::{Sources, Stack};

impl FailureAccount {
    /// Adds the stacks that the nodes have noted. Returns `false`, and changes nothing, if the run has no such notes.
    pub fn add_noted_sources<'a, I: Iterator<Item = (Micros, Event<'a>)>>(&mut self, events: &dyn Fn() -> I) -> bool {
        let is_source_note =
            |event| matches!(event, Event::Effect(Effect::Note { kind: source::LOCATION | source::ERROR, .. }));
        if !events().any(|(_, event)| is_source_note(event)) {
            return false;
        }

        // The innermost call of a noted stack is already the line that matters. So the comparison with notes of other
        // kinds, which skips calls that only report, is not needed.
        self.request_stacks_of_notes(events);
        let mut wanted = self.wanted_stacks(events);
        wanted.other_kinds.clear();

        let wanted_events = wanted.events();
        let mut sources = Sources::default();
        let mut location: &[u8] = &[];
        for (number, (_, event)) in EventNumber::enumerate(events()) {
            match event {
                Event::Effect(Effect::Note { kind: source::LOCATION, body, .. }) => location = body,
                // A fault inside a turn does not end that turn.
                Event::Effect(_) | Event::Cause(Cause::Decide { .. }) => {}
                Event::Cause(_) => location = &[],
            }
            if wanted_events.contains(&number) {
                sources.stacks.extend(Stack::from_note(location).map(|stack| (number, stack)));
            }
        }

        self.add_stacks(&wanted, &sources);
        true
    }

    /// Asks for the stack of each line's own note or trap. It points to the assignment that has changed the state,
    /// which says more than the later write to the disk.
    fn request_stacks_of_notes<'a, I: Iterator<Item = (Micros, Event<'a>)>>(&mut self, events: &dyn Fn() -> I) {
        for (number, (_, event)) in EventNumber::enumerate(events()) {
            for line in self.chain.iter_mut().filter(|line| line.event_number() == number) {
                let action = match event {
                    Event::Effect(Effect::Trapped { .. }) => ActionKind::Error,
                    Event::Effect(Effect::Note { kind, body, .. }) if Note::decode(kind, body).is_some() => {
                        ActionKind::Step
                    }
                    _ => continue,
                };
                line.actions.insert(0, (action, number));
            }
        }
    }
}
