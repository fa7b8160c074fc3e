//! Decides whether a run has reached the situation of a kept file.
//!
//! Only faults and steps count, and no symptom of the bug. So a repaired node reaches the same situation.

use super::{Absence, Item, Scope, Topic};
use raftbox_scenario::situation::Situation;

impl Scope {
    /// Whether an item has happened.
    #[must_use]
    pub fn has_happened(&self, topic: Topic, name: &str) -> bool {
        self.items(topic).any(|(other, item)| other == name && item.count > 0)
    }

    /// Returns the first part of a situation that has not happened in a run, in words.
    #[must_use]
    pub fn missing_part(&self, situation: &Situation) -> Option<String> {
        let moves = situation.main_moves();
        if !moves.is_empty() && !moves.iter().any(|name| self.has_happened(Topic::Move, name)) {
            return Some(format!("the move {} did not complete", moves.join(" or ")));
        }
        if let Some(kind) = situation.faults.iter().find(|kind| !self.has_happened(Topic::Fault, kind)) {
            return Some(format!("the fault {kind} had no effect"));
        }
        let step = situation.steps.iter().find(|number| !self.has_step_happened(**number))?;
        Some(format!("step {step} had no effect"))
    }

    /// Whether the step with a number, from 1, has had an effect.
    #[must_use]
    pub fn has_step_happened(&self, number: u32) -> bool {
        self.has_happened(Topic::Step, &format!("step {number}"))
    }

    /// Adds to the scope of one run whether it has reached a situation.
    ///
    /// A violation can end a run before its faults are complete. Such a run counts, because it has shown the bug.
    pub fn add_situation(&mut self, situation: &Situation, has_violation: bool) {
        let item = match self.missing_part(situation) {
            Some(missing) if !has_violation => {
                let why = format_args!(
                    "no seed reached the kept situation, for example because {missing}; \
                     undo the change that prevents it, or bring the bug back and keep it again"
                );
                Item::counted(0).if_absent(Absence::Certain, why)
            }
            _ => Item::counted(1),
        };
        self.add(Topic::Situation, &situation.to_string(), item);
    }
}
