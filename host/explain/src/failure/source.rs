//! The places in the user's source that belong to a line.

use super::{FailureAccount, Line};
use crate::phrases::{node_names, shortened};
use crate::timeline::seconds;
use raftbox_event::{Micros, NodeId, printable};
use raftbox_observe::source::{Frame, Sources, Stack, Waiter};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The lines of an excerpt before and after its own one, and the most characters of each.
const AROUND: u32 = 4;
const CODE_MAX: usize = 200;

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

/// The numbered lines of the user's source around a call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Excerpt {
    pub(super) frame: Frame,
    pub(super) lines: Vec<(u32, String)>,
}

/// The goroutines or threads that have one stack, and do not move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Wait {
    servers: BTreeSet<NodeId>,
    call: Option<String>,
    stack: Vec<Frame>,
    pub(super) text: String,
}

/// The last turn of each running server before a time, and before the violation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Samples {
    pub(super) since: Micros,
    pub(super) turns: Vec<(NodeId, [u64; 2])>,
}

fn calls(frames: &[Frame]) -> String {
    Vec::from_iter(frames.iter().map(Frame::to_string)).join(" ← ")
}

impl Samples {
    /// Returns those that are in one wait after both turns. A stack that all servers have is probably idle, so it comes last.
    fn waits(&self, sources: &Sources, suspect: Option<NodeId>) -> Vec<Wait> {
        let mut all: Vec<Wait> = Vec::new();
        for (node, turns) in &self.turns {
            let [before, now] = turns.map(|turn| sources.waiters.get(&turn).map_or(&[][..], Vec::as_slice));
            let before = BTreeSet::from_iter(before.iter().map(|one| one.wait));
            for Waiter { call, frames, .. } in
                now.iter().filter(|one| before.contains(&one.wait) && !one.frames.is_empty())
            {
                match all.iter_mut().find(|known| known.stack == *frames) {
                    Some(known) => _ = known.servers.insert(*node),
                    None => all.push(Wait {
                        servers: [*node].into(),
                        call: call.clone(),
                        stack: frames.clone(),
                        text: String::new(),
                    }),
                }
            }
        }
        for Wait { servers, call, stack, text } in &mut all {
            let call = call.as_ref().map(|call| format!("{call} ← ")).unwrap_or_default();
            *text = printable(&format!(
                "{}, since before {}, in {call}{}",
                node_names(&*servers),
                seconds(self.since),
                calls(stack)
            ))
            .into();
        }
        all.sort_by_key(|wait| (wait.servers.len(), suspect.is_none_or(|node| !wait.servers.contains(&node))));
        all
    }
}

impl Source {
    fn new(action: Action, Stack { frames, is_earlier }: Stack) -> Self {
        let calls = calls(&frames);
        let text =
            format!("{} {} {calls}", format!("{action:?}").to_lowercase(), if is_earlier { "after" } else { "in" });
        Self { action, earlier: is_earlier, stack: frames, text: printable(&text).into_owned() }
    }
}

impl Line {
    /// Returns the call that stands for it: one in the user's own source, if that is known.
    pub(super) fn frame(&self) -> Option<&Frame> {
        self.excerpt.as_ref().map_or_else(|| self.source.first()?.stack.first(), |excerpt| Some(&excerpt.frame))
    }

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
        let actions = self.chain.iter().flat_map(|line| &line.actions).map(|(_, event)| *event);
        actions.chain(self.samples.turns.iter().flat_map(|(_, turns)| *turns)).collect()
    }

    /// Adds the code around the innermost call of each line whose file `read` returns.
    #[doc(hidden)]
    pub fn add_excerpts(&mut self, read: &dyn Fn(&str) -> Option<String>) {
        let excerpt = |frame: &Frame| {
            let text = read(&frame.file)?;
            let near = (1..).zip(text.lines()).filter(|(number, _)| frame.line.abs_diff(*number) <= AROUND);
            let lines =
                near.map(|(number, code)| (number, shortened(&printable(&code.replace('\t', "    ")), CODE_MAX)));
            Some(Excerpt { frame: frame.clone(), lines: lines.collect() })
        };
        for line in &mut self.chain {
            line.excerpt = line.source.iter().flat_map(|source| &source.stack).find_map(excerpt);
        }
    }

    /// Adds the stacks of these events. A stack that an earlier line has is left out, unless it belongs to the wrong step or the harm.
    #[doc(hidden)]
    pub fn add_stacks(&mut self, sources: &Sources) {
        self.waits = self.samples.waits(sources, self.suspect);
        let mut shown: Vec<&Stack> = Vec::new();
        for line in &mut self.chain {
            let own = if line.tag().is_some() { shown.len() } else { 0 };
            for (action, event) in std::mem::take(&mut line.actions) {
                if let Some(stack) = sources.stacks.get(&event).filter(|stack| !shown[own..].contains(stack)) {
                    line.source.push(Source::new(action, stack.clone()));
                    shown.push(stack);
                }
            }
        }
    }
}
