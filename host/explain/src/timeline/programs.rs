//! Programs in the story: their starts and ends, their output and their connections.

use super::Story;
use crate::signs::Tone;
use raftbox_abi::note::Role;
use raftbox_check::assertions::{self, Assertion};
use raftbox_check::programs::is_entry;
use raftbox_event::sorted::{Map, Set};
use raftbox_event::{Cause, Connection, Effect, Endpoint, Event, Micros, NodeId, printable};
use raftbox_observe::logs::progress::{Progress, Report};
use raftbox_observe::logs::{Logs, Meaning, Reported, Server};
use raftbox_scenario::Scenario;

/// A connection that changes in the same way within this time is not told again.
const AGAIN: Micros = 1_000_000;

/// The change of a connection: a program, its peer, the port, and what happened.
type Change = (NodeId, NodeId, u16, u8);

#[derive(Clone, Debug, Default)]
pub(super) struct Programs {
    is_active: bool,
    started: Set<NodeId>,
    /// The last sentence about each change, and the number of changes since then.
    told: Map<Change, (Micros, u32)>,
    logs: Logs,
    progress: Progress,
}

impl Programs {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            is_active: scenario.has_programs(),
            logs: scenario.logs(),
            progress: scenario.progress(),
            ..Self::default()
        }
    }

    pub(super) fn observe(&mut self, event: &Event<'_>, story: &mut Story) {
        let Some(node) = event.node().filter(|_| self.is_active) else { return };
        let name = Endpoint::of_node(node);
        if let Some(reported) = self.logs.observe(event) {
            return tell(&reported, story);
        }
        match event {
            // The sentence about a restart comes later, when the losses of its files are known.
            Event::Cause(Cause::Boot { .. }) if self.started.insert(node) => {
                story.tell('▲', Tone::Good, format!("{name} starts"));
            }
            Event::Effect(Effect::Printed { line, .. }) => {
                let line = String::from_utf8_lossy(line);
                if let Some(what) = Assertion::of(&line).and_then(|assertion| assertion.violation()) {
                    story.tell('✗', Tone::Bad, format!("{name} {what}"));
                } else if !is_entry(&line) && assertions::start(&line) != Some(0) && !self.is_progress(event) {
                    story.tell('·', Tone::Plain, format!("{name}: {}", printable(&line)));
                }
            }
            Event::Effect(Effect::Exited { code: 0, .. }) => story.tell('·', Tone::Plain, format!("{name} ends")),
            Event::Effect(Effect::Exited { code, .. }) => {
                story.tell('✗', Tone::Bad, format!("{name} ends with exit code {code}"));
            }
            Event::Effect(Effect::Connection { peer, port, change, .. }) => {
                self.connection((node, *peer, *port, *change as u8), *change, story);
            }
            _ => {}
        }
    }

    /// Whether a line reports an applied entry or a term. These are too frequent for the story.
    fn is_progress(&mut self, event: &Event<'_>) -> bool {
        self.progress.observe(event).is_some_and(|(_, report)| report != Report::Snapshot)
    }

    fn connection(&mut self, key: Change, change: Connection, story: &mut Story) {
        let (node, peer, port, _) = key;
        if let Some((at, more)) = self.told.get_mut(&key)
            && story.at.saturating_sub(*at) < AGAIN
        {
            *more += 1;
            return;
        }
        let more = match self.told.insert(key, (story.at, 0)) {
            Some((_, more @ 1..)) => format!(" (and {more} like it, not shown)"),
            _ => String::new(),
        };
        let (mark, tone) = if change == Connection::Made { ('·', Tone::Faint) } else { ('✗', Tone::Bad) };
        story.tell(mark, tone, format!("{} {}{more}", Endpoint::of_node(node), change.words(peer, port)));
    }
}

/// Tells the news in a line of a Raft server.
fn tell(reported: &Reported, story: &mut Story) {
    let Reported { node, meaning, server: Server { role, term, leader, vote, commit }, is_new, .. } = *reported;
    let in_term = if term == 0 { String::new() } else { format!(" in term {term}") };
    let text = match (meaning, role, leader, vote) {
        _ if !is_new => return,
        (Meaning::Commit, ..) | (_, None, ..) => format!("has committed entry {commit}"),
        (Meaning::Vote, Some(Role::Follower), _, Some(vote)) => format!("votes for S{vote}{in_term}"),
        (_, Some(Role::Leader), ..) => {
            let what = in_term.strip_prefix(" in ").unwrap_or("the cluster");
            return story.tell('◆', Tone::Term(term.max(1)), format!("S{node} leads {what}"));
        }
        (_, _, Some(leader), _) => format!("follows S{leader}{in_term}"),
        (_, Some(role), ..) => format!("is a {}{in_term}", role.word()),
    };
    story.tell('·', Tone::Plain, format!("S{node} {text}"));
}
