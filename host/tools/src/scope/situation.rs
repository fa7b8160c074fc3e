//! Decides whether a run has reached the situation of a kept file.
//!
//! A *kept file* is a regression test that `raftbox keep` has made from a failure. Its *situation* lists the conditions
//! of that failure: kinds of faults, steps, and *moves*, which are series of faults that wait for states. If no seed
//! reaches the situation any more, the file tests nothing, and so must not pass.
//!
//! A situation has only faults and steps, and no symptom of the bug. So a repaired node reaches the same situation.

use super::checks::NEVER_JUDGED;
use super::{Absence, Item, Scope, Topic};
use raftbox_scenario::situation::Situation;

/// The purpose of a kept file: to judge a property in a situation.
#[derive(Clone, Debug)]
pub struct KeptGoal {
    /// The situation.
    pub situation: Situation,
    /// The property that the bug has violated.
    pub property: String,
}

impl Scope {
    /// Whether an item has happened.
    fn has_happened(&self, topic: Topic, name: &str) -> bool {
        self.items(topic).any(|(other, item)| other == name && item.count > 0)
    }

    /// Returns the first part of a goal that a run lacks, in words.
    pub(crate) fn missing_part(&self, KeptGoal { situation, property }: &KeptGoal) -> Option<String> {
        if let Some((_, remedy)) = self.disabled_properties().find(|(name, _)| name == property) {
            return Some(format!("{property} was not judged (add {remedy})"));
        }
        let is_checked = self.items(Topic::Property).any(|(name, _)| name == property);
        if !is_checked && !NEVER_JUDGED.contains(&property.as_str()) {
            return Some(format!("this cluster has no property {property}"));
        }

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
    pub(crate) fn has_step_happened(&self, number: u32) -> bool {
        self.has_happened(Topic::Step, &format!("step {number}"))
    }

    /// Adds to the scope of one run whether it has reached a situation.
    ///
    /// A violation can end a run before its faults are complete. Such a run counts, because it has shown the bug.
    pub fn add_situation(&mut self, goal: &KeptGoal, has_violation: bool) {
        let item = match self.missing_part(goal) {
            Some(missing) if !has_violation => {
                let why = format_args!(
                    "no seed reached the kept situation, for example because {missing}; \
                     raise `for` in the kept file, undo the change that prevents it, \
                     or bring the bug back and keep it again"
                );
                Item::counted(0).if_absent(Absence::Certain, why)
            }
            _ => Item::counted(1),
        };
        self.add(Topic::Situation, &goal.situation.to_string(), item);
    }
}
