//! Adds places in the user's source to an account: the stack of each action, the code around it, and the stacks of a standstill.
//!
//! The caller runs the seed again, records the stacks of the events in [`FailureAccount::wanted_stacks`], and passes them back.

use super::account::{FailureAccount, Samples, Wait};
use crate::account_line::{Excerpt, Source, calls};
use crate::phrases::{node_names, shortened};
use crate::timeline::seconds;
use raftbox_event::{NodeId, printable};
use raftbox_observe::source::{Frame, Sources, Stack, Waiter};
use std::collections::BTreeSet;

/// The lines of an excerpt before and after its own one, and the most characters of each.
const AROUND: u32 = 4;
const CODE_MAX: usize = 200;

impl Samples {
    /// Returns the threads that are in the same wait after both turns. A stack that all servers have is probably idle, so it comes last.
    fn waits(&self, sources: &Sources, suspect: Option<NodeId>) -> Vec<Wait> {
        let mut all: Vec<Wait> = Vec::new();
        for (node, turns) in &self.turns {
            let [before, now] = turns.map(|turn| sources.waiters.get(&turn).map_or(&[][..], Vec::as_slice));
            let before = BTreeSet::from_iter(before.iter().map(|one| one.wait));
            let stuck = now.iter().filter(|one| before.contains(&one.wait) && !one.frames.is_empty());
            for Waiter { call, frames, .. } in stuck {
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
            let (servers, since) = (node_names(&*servers), seconds(self.since));
            *text = printable(&format!("{servers}, since before {since}, in {call}{}", calls(stack))).into();
        }
        all.sort_by_key(|wait| (wait.servers.len(), suspect.is_none_or(|node| !wait.servers.contains(&node))));
        all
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
