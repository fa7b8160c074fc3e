//! Adds the source lines that a guest names itself, as the interpreter of scripts does.
//!
//! These lines are notes, and so part of the run. An account needs no engine and no second run to find them.

use crate::account_line::ActionKind;
use crate::failure::FailureAccount;
use raftbox_abi::{Note, source};
use raftbox_event::{Cause, Effect, Event, EventNumber, Micros};
use raftbox_observe::source::{Sources, Stack};

impl FailureAccount {
    /// Adds the stacks that guests have noted. Returns `false`, and changes nothing, if the run has no such notes.
    #[doc(hidden)]
    pub fn add_noted_sources<'a, I: Iterator<Item = (Micros, Event<'a>)>>(&mut self, events: &dyn Fn() -> I) -> bool {
        let is_source_note =
            |event| matches!(event, Event::Effect(Effect::Note { kind: source::LOCATION | source::ERROR, .. }));
        if !events().any(|(_, event)| is_source_note(event)) {
            return false;
        }

        // A noted stack ends in the deciding line, and has no calls that only pass a note on.
        self.point_at_notes(events);
        let mut wanted = self.wanted_stacks(events);
        wanted.other_kinds.clear();

        let numbers = wanted.events();
        let mut sources = Sources::default();
        let mut location: &[u8] = &[];
        for (number, (_, event)) in EventNumber::enumerate(events()) {
            match event {
                Event::Effect(Effect::Note { kind: source::LOCATION, body, .. }) => location = body,
                // A fault inside a turn does not end that turn.
                Event::Effect(_) | Event::Cause(Cause::Decide { .. }) => {}
                Event::Cause(_) => location = &[],
            }
            if numbers.contains(&number) {
                sources.stacks.extend(Stack::from_note(location).map(|stack| (number, stack)));
            }
        }

        self.add_stacks(&wanted, &sources);
        true
    }

    /// Asks for the stack of each line's note or trap. It names the assignment itself, so it says more than a write.
    fn point_at_notes<'a, I: Iterator<Item = (Micros, Event<'a>)>>(&mut self, events: &dyn Fn() -> I) {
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
