//! The places in the user's source that belong to a line.

use super::{FailureAccount, Line};
use raftbox_observe::source::{Frame, Stack};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An action of a node that has a place in its source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Action {
    Write,
    Truncate,
    Create,
    Rename,
    Sync,
    Send,
    Answer,
    Log,
    Note,
    Step,
    Halt,
    Panic,
    Exit,
}

/// The calls that have caused an action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    action: Action,
    /// Whether a library has done the action after these calls had returned.
    earlier: bool,
    /// The calls, the innermost first.
    pub stack: Vec<Frame>,
    /// All this in words.
    pub text: String,
}

impl Source {
    fn new(action: Action, Stack { frames, is_earlier }: Stack) -> Self {
        let calls = Vec::from_iter(frames.iter().map(Frame::to_string)).join(" ← ");
        let text =
            format!("{} {} {calls}", format!("{action:?}").to_lowercase(), if is_earlier { "after" } else { "in" });
        Self { action, earlier: is_earlier, stack: frames, text: raftbox_event::printable(&text).into_owned() }
    }
}

impl Line {
    /// Says that its event is this action.
    pub(crate) fn by(self, action: Action) -> Self {
        let event = self.event;
        self.with_actions([(action, event)])
    }

    /// Adds actions that it describes, each with its event.
    pub(crate) fn with_actions(mut self, actions: impl IntoIterator<Item = (Action, u64)>) -> Self {
        self.actions.extend(actions);
        self
    }
}

impl FailureAccount {
    /// Returns the events whose stacks it can show.
    #[doc(hidden)]
    #[must_use]
    pub fn wanted_stacks(&self) -> BTreeSet<u64> {
        self.chain.iter().flat_map(|line| &line.actions).map(|(_, event)| *event).collect()
    }

    /// Adds the stacks of these events. A stack that an earlier line has is left out, unless it belongs to a wrong step.
    #[doc(hidden)]
    pub fn add_stacks(&mut self, stacks: &BTreeMap<u64, Stack>) {
        let mut shown: Vec<&Stack> = Vec::new();
        for line in &mut self.chain {
            let own = if line.is_wrong() { shown.len() } else { 0 };
            for (action, event) in std::mem::take(&mut line.actions) {
                if let Some(stack) = stacks.get(&event).filter(|stack| !shown[own..].contains(stack)) {
                    line.source.push(Source::new(action, stack.clone()));
                    shown.push(stack);
                }
            }
        }
    }
}
