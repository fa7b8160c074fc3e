//! Programs in the story: their starts and ends, their output and their connections.

use super::outline::Part;
use super::sentence::{Story, Topic};
use crate::marks::Tone;
use crate::phrases::{becomes, commits, votes_for};
use crate::turning_point::TurningPoint;
use raftbox_abi::note::Role;
use raftbox_check::assertions::{self, Assertion};
use raftbox_check::programs::entry_in;
use raftbox_event::sorted::{Map, Set};
use raftbox_event::{Cause, Connection, Effect, Endpoint, Event, Micros, NodeId, printable};
use raftbox_observe::client_line::is_sending;
use raftbox_observe::logs::progress::{Progress, Report};
use raftbox_observe::logs::{Logs, Meaning, Reported, Server};
use raftbox_scenario::Scenario;

/// A connection that changes in the same way within this time gets no second sentence.
const AGAIN: Micros = 1_000_000;

/// The changes of connections that count as the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ConnectionChange {
    node: NodeId,
    peer: NodeId,
    port: u16,
    /// The number of its [`Connection`].
    kind: u8,
}

/// The time of the last sentence about a change, and the number of such changes since then.
#[derive(Clone, Copy, Debug)]
struct Repeats {
    since: Micros,
    count: u32,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Programs {
    pub(super) is_active: bool,
    /// The operator's machine, whose connections are no news.
    operator: Option<NodeId>,
    started: Set<NodeId>,
    repeats: Map<ConnectionChange, Repeats>,
    logs: Logs,
    /// The last role that each server has reported.
    roles: Map<NodeId, Option<Role>>,
    progress: Progress,
}

impl Programs {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            is_active: scenario.has_programs(),
            operator: scenario.operator_machine(),
            logs: scenario.logs(),
            progress: scenario.progress(),
            ..Self::default()
        }
    }

    pub(super) fn observe(&mut self, event: &Event<'_>, story: &mut Story) {
        if !self.is_active {
            return;
        }
        let Some(node) = event.node() else { return };
        let name = Endpoint::of_node(node);
        if let Some(reported) = self.logs.observe(event) {
            let Server { role, leader, .. } = reported.server;
            let stays = self.roles.insert(node, role) == Some(role);
            // A tap reports each commit, and each term of a follower.
            let is_routine = matches!(event, Event::Effect(Effect::Note { .. }))
                && (reported.meaning == Meaning::Commit
                    || reported.meaning == Meaning::Role(Role::Follower) && stays && leader.is_none());
            if reported.is_new && !is_routine {
                add_report(&reported, story);
            }
            return;
        }
        match event {
            // The sentence about a restart comes later, when the losses of its files are known.
            Event::Cause(Cause::Boot { .. }) if self.started.insert(node) => {
                story
                    .add('▲', Tone::Good, TurningPoint::Boots { again: false }.clause(name))
                    .about(node, Topic::Starts);
            }
            Event::Effect(Effect::Printed { line, .. }) => {
                let line = String::from_utf8_lossy(line);
                if let Some(what) = Assertion::of(&line).and_then(|assertion| assertion.violation()) {
                    story.add('✗', Tone::Bad, format!("{name} {what}")).about(node, Topic::State);
                } else if !(entry_in(&line).is_some()
                    || assertions::start(&line) == Some(0)
                    || self.is_progress(event)
                    || is_sending(node, &line))
                {
                    story.add('·', Tone::Plain, format!("{name}: {}", printable(&line)));
                }
            }
            Event::Effect(Effect::Exited { code: 0, .. }) => {
                story.add('·', Tone::Plain, format!("{name} ends")).about(node, Topic::Exits);
            }
            Event::Effect(Effect::Exited { code, .. }) => {
                story.add('✗', Tone::Bad, format!("{name} ends with exit code {code}")).about(node, Topic::Exits);
            }
            Event::Effect(Effect::Connection { peer, port, change, .. }) if self.operator != Some(*peer) => {
                self.connection(
                    ConnectionChange { node, peer: *peer, port: *port, kind: *change as u8 },
                    *change,
                    story,
                );
            }
            _ => {}
        }
    }

    /// Whether a line reports an applied entry or a term. These are too frequent for the story.
    fn is_progress(&mut self, event: &Event<'_>) -> bool {
        self.progress.observe(event).is_some_and(|(_, report)| report != Report::Snapshot)
    }

    fn connection(&mut self, key: ConnectionChange, change: Connection, story: &mut Story) {
        let ConnectionChange { node, peer, port, .. } = key;
        if let Some(Repeats { since, count }) = self.repeats.get_mut(&key)
            && story.at.saturating_sub(*since) < AGAIN
        {
            *count += 1;
            return;
        }
        let more = match self.repeats.insert(key, Repeats { since: story.at, count: 0 }) {
            Some(Repeats { count: more @ 1.., .. }) => format!(" (and {more} like it, not shown)"),
            _ => String::new(),
        };
        let (mark, tone) = if change == Connection::Made { ('·', Tone::Faint) } else { ('✗', Tone::Bad) };
        story.add(mark, tone, format!("{} {}{more}", Endpoint::of_node(node), change.words(peer, port)));
    }
}

/// Adds the new state that a line of a Raft server reports.
fn add_report(reported: &Reported, story: &mut Story) {
    let Reported { node, meaning, server: Server { role, term, leader, vote, commit }, .. } = *reported;
    let name = Endpoint::of_node(node);
    let in_term = if term == 0 { String::new() } else { format!(" in term {term}") };
    let text = match (meaning, role, leader, vote) {
        (Meaning::Commit, ..) | (_, None, ..) => commits(commit),
        (Meaning::Vote, Some(Role::Follower), _, Some(vote)) => votes_for(vote, term),
        (_, Some(Role::Leader), ..) => {
            let topic = Topic::Leadership { term: (term > 0).then_some(term) };
            story
                .add('◆', Tone::Term(term.max(1)), TurningPoint::Leads { term }.clause(name))
                .about(node, topic)
                .outlined_as(Part::Reaction);
            return;
        }
        (_, _, Some(leader), _) => format!("follows S{leader}{in_term}"),
        (_, Some(role), ..) => becomes(role, term),
    };
    story.add('·', Tone::Plain, format!("{name} {text}")).about(node, Topic::State);
}
