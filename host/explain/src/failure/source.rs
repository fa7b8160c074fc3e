//! Adds places in the user's source to an account: the stack of each action, the code around it, and the stacks of a standstill.
//!
//! The caller runs the seed again, records the stacks of the events in [`FailureAccount::wanted_stacks`], and passes them back.
//!
//! The innermost call of a stack often only prints, or writes to a socket. So each stack has one *deciding* call, which the picture names.
//! `wanted` chooses other stacks of the run, and `compare` finds that call with them.

mod compare;
mod wanted;

pub use wanted::WantedStacks;

use super::account::FailureAccount;
use crate::account_line::{ActionKind, Excerpt, Source};
use crate::phrases::shortened;
use raftbox_event::{EventNumber, printable};
use raftbox_observe::source::{Frame, Sources, Stack};
use std::collections::BTreeMap;

/// The lines of an excerpt before and after its own one, and the most characters of each.
const AROUND: u32 = 4;
const CODE_MAX: usize = 200;
/// The most calls that a stack shows, unless its deciding call is further out.
pub(super) const FRAMES_MAX: usize = 4;

/// Returns the place of an action, if its stack says anything about the decision.
fn source_of(action: ActionKind, event: EventNumber, wanted: &WantedStacks, sources: &Sources) -> Option<Source> {
    let Stack { frames, is_earlier } = sources.stacks.get(&event)?;
    let stacks_in = |compared: &BTreeMap<EventNumber, Vec<EventNumber>>| {
        let stacks = compared.get(&event).into_iter().flatten().filter_map(|other| sources.stacks.get(other));
        Vec::from_iter(stacks.map(|stack| &stack.frames[..])).into_iter()
    };

    // The user's print function is left out. The calls of a library with a tap stay, because they also change its state.
    let reporting = compare::reporting_calls(frames, stacks_in(&wanted.other_kinds));
    let omitted = frames[..reporting].iter().take_while(|frame| !frame.in_dependency).count();
    let frames = &frames[omitted..];

    let parting = stacks_in(&wanted.ordered_with).filter_map(|other| compare::parting_call(frames, other)).min();
    let differing = stacks_in(&wanted.earlier_logs).filter_map(|other| compare::shared_calls(frames, other)).max();
    let own = frames.iter().position(|frame| !frame.in_dependency);
    let deciding = match (parting.or(differing), action) {
        (Some(index), _) => index,
        (None, ActionKind::Step) => reporting - omitted,
        // A library's own goroutine, such as the writer of gRPC, sends all messages with this stack.
        (None, ActionKind::Send | ActionKind::Answer) if !is_earlier => own?,
        (None, _) => own.unwrap_or(0),
    };

    let frames = frames.iter().take(FRAMES_MAX.max(deciding + 1)).cloned().collect();
    Some(Source::new(action, Stack { frames, is_earlier: *is_earlier }, deciding))
}

impl FailureAccount {
    /// Adds the code around each call whose file `read` returns.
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
            for source in &mut line.source {
                source.excerpts = source.stack.iter().map(excerpt).collect();
            }
            let from_deciding = line.source.iter().flat_map(|source| source.excerpts.iter().skip(source.deciding));
            line.excerpt = from_deciding.flatten().next().cloned();
        }
    }

    /// Adds the wanted stacks. A stack that an earlier line has is left out, unless it belongs to the wrong step or the harm.
    #[doc(hidden)]
    pub fn add_stacks(&mut self, wanted: &WantedStacks, sources: &Sources) {
        self.waits = self.samples.waits(sources, self.suspect);
        let mut shown: Vec<Vec<Frame>> = Vec::new();
        for line in &mut self.chain {
            let own = if line.tag().is_some() { shown.len() } else { 0 };
            for (action, event) in std::mem::take(&mut line.actions) {
                if let Some(source) = source_of(action, event, wanted, sources)
                    && !shown[own..].contains(&source.stack)
                {
                    shown.push(source.stack.clone());
                    line.source.push(source);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::compare::tests::frames;
    use super::*;

    /// Returns the deciding call of event 0. `stacks` has the calls of the events from 0 on.
    fn brief(action: ActionKind, wanted: &WantedStacks, stacks: &[&str]) -> Option<String> {
        let stacks = stacks.iter().map(|calls| Stack { frames: frames(calls), is_earlier: false });
        let sources = Sources { stacks: EventNumber::enumerate(stacks).collect(), ..Sources::default() };
        Some(source_of(action, EventNumber::FIRST, wanted, &sources)?.brief())
    }

    #[test]
    fn an_answer_names_the_handler_or_nothing() {
        let answer = |calls| brief(ActionKind::Answer, &WantedStacks::default(), &[calls]);
        assert_eq!(answer("grpc.flush:366 grpc.run:591"), None);
        assert_eq!(answer("resp.write:8 get:40 resp.serve:3").unwrap(), "answer in get (main.go:40)");
    }

    #[test]
    fn a_fact_names_the_caller_of_the_function_that_reports_it() {
        let mut wanted = WantedStacks::default();
        wanted.other_kinds.insert(EventNumber::FIRST, vec![EventNumber::new(1)]);
        let step = |stacks| brief(ActionKind::Step, &wanted, stacks).unwrap();
        assert_eq!(step(&["fact:29 commit:156 run:9", "fact:29 vote:237"]), "step in commit (main.go:156)");
        assert_eq!(step(&["raft.send:5 raft.vote:7 run:9", "raft.send:5 raft.ack:8"]), "step in raft.vote (main.go:7)");
    }

    #[test]
    fn a_deep_stack_keeps_the_call_at_which_it_parts() {
        let mut wanted = WantedStacks::default();
        wanted.ordered_with.insert(EventNumber::FIRST, vec![EventNumber::new(1), EventNumber::new(2)]);
        let stacks = ["a:1 b:2 c:3 d:4 e:5 vote:81 run:9", "save:60 run:8", "save:60 vote:82 run:9"];
        assert_eq!(brief(ActionKind::Send, &wanted, &stacks).unwrap(), "send in vote (main.go:81)");
    }

    #[test]
    fn a_wrong_log_line_names_the_caller_that_the_earlier_line_lacks() {
        let mut wanted = WantedStacks::default();
        wanted.earlier_logs.insert(EventNumber::FIRST, vec![EventNumber::new(1)]);
        let log = |earlier| brief(ActionKind::Log, &wanted, &["save:7 vote:30", earlier]).unwrap();
        assert_eq!(log("save:7 heartbeat:50"), "log in vote (main.go:30)");
        assert_eq!(log("save:7 vote:30"), "log in save (main.go:7)");
    }
}
