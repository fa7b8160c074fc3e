//! Writes the sentences about programs: their starts and ends, their output and their connections.
//!
//! A *program* is an ordinary server or client on the simulated Linux. The story passes each event to [`Programs`],
//! which adds the important ones to the [`Story`] of the run. Most of the work is to leave out what is too frequent.
//!
//! A server can *report* its Raft state in two ways, and [`Logs`] reads both. It prints a line in a known format, or it
//! has a *tap*: code that raftbox adds to its Raft library. A report becomes a sentence such as "S2 leads term 3".
//! Other output is quoted.

use super::sentence::{OutlineRole, Story, Topic};
use crate::incident::Lifecycle;
use crate::marks::Tone;
use crate::phrases::{becomes, commits, leads, votes_for};
use raftbox_abi::note::Role;
use raftbox_check::assertions::{self, Assertion};
use raftbox_check::programs::entry_in;
use raftbox_event::sorted::{Map, Set};
use raftbox_event::{Cause, Connection, Effect, Endpoint, Event, Micros, NodeId, printable};
use raftbox_observe::client_line::{answer_in, is_sending};
use raftbox_observe::log_line::without_colours;
use raftbox_observe::logs::progress::{Progress, Report};
use raftbox_observe::logs::{Logs, Meaning, Reported, Server};
use raftbox_scenario::Scenario;

/// A connection that changes in the same way within this time gets no second sentence.
const REPEAT_WINDOW: Micros = 1_000_000;

/// The changes of connections that count as the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ConnectionChange {
    node: NodeId,
    peer: NodeId,
    port: u16,
    /// The discriminant of its [`Connection`], which says what has happened.
    kind: u8,
}

/// The repetitions of one change since the last sentence about it.
#[derive(Clone, Copy, Debug)]
struct Repeats {
    last_sentence_at: Micros,
    omitted: u32,
}

/// The observer that describes programs.
#[derive(Clone, Debug, Default)]
pub(super) struct Programs {
    /// Whether the run has programs. If not, this observer does nothing.
    pub(super) is_active: bool,
    /// The machine from which raftbox changes the members of the cluster. Connections with it are left out.
    operator: Option<NodeId>,
    /// The machines that have started at least once.
    started: Set<NodeId>,
    repeats: Map<ConnectionChange, Repeats>,
    logs: Logs,
    /// The last role that each server has reported.
    roles: Map<NodeId, Option<Role>>,
    /// Recognizes the lines about applied entries, terms and snapshots.
    progress: Progress,
}

impl Programs {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            is_active: scenario.has_programs(),
            operator: scenario.operator_machine(),
            logs: scenario.logs(),
            progress: scenario.progress_reader(),
            ..Self::default()
        }
    }

    /// Adds the sentence about an event, if it gets one.
    pub(super) fn observe(&mut self, event: &Event<'_>, story: &mut Story) {
        if !self.is_active {
            return;
        }
        let Some(node) = event.node() else { return };

        if let Some(reported) = self.logs.observe(event) {
            let previous_role = self.roles.insert(node, reported.server.role);
            let keeps_role = previous_role == Some(reported.server.role);
            if reported.is_new && !is_routine_report(event, &reported, keeps_role) {
                add_report(&reported, story);
            }
            return;
        }

        let name = Endpoint::of_node(node);
        match event {
            // The sentence about a restart comes later, when the losses of its files are known.
            Event::Cause(Cause::Boot { .. }) => {
                let is_first_start = self.started.insert(node);
                if is_first_start {
                    let text = Lifecycle::Boots { again: false }.clause(name);
                    story.add('▲', Tone::Good, text).about(node, Topic::Starts);
                }
            }
            Event::Effect(Effect::Printed { line, .. }) => {
                let line = String::from_utf8_lossy(line);
                if let Some(violation) = Assertion::of(&line).and_then(|assertion| assertion.violation()) {
                    story.add('✗', Tone::Bad, format!("{name} {violation}")).about(node, Topic::State);
                } else if !self.is_for_checkers(event, node, &line) {
                    story.add('·', Tone::Plain, format!("{name}: {}", printable(&without_colours(&line))));
                }
            }
            Event::Effect(Effect::Exited { code: 0, .. }) => {
                story.add('·', Tone::Plain, format!("{name} ends")).about(node, Topic::Exits);
            }
            Event::Effect(Effect::Exited { code, .. }) => {
                story.add('✗', Tone::Bad, format!("{name} ends with exit code {code}")).about(node, Topic::Exits);
            }
            Event::Effect(Effect::Connection { peer, port, change, .. }) if self.operator != Some(*peer) => {
                self.add_connection_change(node, *peer, *port, *change, story);
            }
            _ => {}
        }
    }

    /// Whether a printed line is only data for raftbox. Such lines are too frequent for the story.
    fn is_for_checkers(&mut self, event: &Event<'_>, node: NodeId, line: &str) -> bool {
        // An operation in a client's history, or an assertion with no other text before it.
        if entry_in(line).is_some() || assertions::start(line) == Some(0) {
            return true;
        }

        // An applied entry or a term of a server, or a client's notice that it sends a request or has an answer.
        let is_progress = self.progress.observe(event).is_some_and(|(_, report)| report != Report::Snapshot);
        is_progress || is_sending(node, line) || answer_in(event).is_some()
    }

    /// Adds a sentence about a connection, or only counts the change if it has just had one.
    fn add_connection_change(&mut self, node: NodeId, peer: NodeId, port: u16, change: Connection, story: &mut Story) {
        let key = ConnectionChange { node, peer, port, kind: change as u8 };
        if let Some(repeats) = self.repeats.get_mut(&key)
            && story.at.saturating_sub(repeats.last_sentence_at) < REPEAT_WINDOW
        {
            repeats.omitted += 1;
            return;
        }

        let mut text = format!("{} {}", Endpoint::of_node(node), change.words(peer, port));
        let previous = self.repeats.insert(key, Repeats { last_sentence_at: story.at, omitted: 0 });
        if let Some(Repeats { omitted, .. }) = previous
            && omitted > 0
        {
            text += &format!(" (and {omitted} like it, not shown)");
        }

        let (mark, tone) = if change == Connection::Made { ('·', Tone::Faint) } else { ('✗', Tone::Bad) };
        story.add(mark, tone, text);
    }
}

/// Whether a report is too frequent for the story. A tap reports each commit, and each term of a follower.
fn is_routine_report(event: &Event<'_>, reported: &Reported, keeps_role: bool) -> bool {
    let is_from_tap = matches!(event, Event::Effect(Effect::Note { .. }));
    match reported.meaning {
        Meaning::Commit => is_from_tap,
        Meaning::Role(Role::Follower) => is_from_tap && keeps_role && reported.server.leader.is_none(),
        _ => false,
    }
}

/// Adds the new state that a Raft server reports.
fn add_report(reported: &Reported, story: &mut Story) {
    // `meaning` says what this report is about. `server` has all that is known so far, with 0 for an unknown term.
    let Reported { node, meaning, server, .. } = *reported;
    let Server { role, term, leader, vote, commit } = server;

    let text = match role {
        None => commits(commit),
        Some(_) if meaning == Meaning::Commit => commits(commit),
        Some(Role::Leader) => return add_new_leader(node, term, story),
        Some(Role::Follower)
            if meaning == Meaning::Vote
                && let Some(candidate) = vote =>
        {
            votes_for(candidate, term)
        }
        Some(role) => match leader {
            Some(leader) if term == 0 => format!("follows S{leader}"),
            Some(leader) => format!("follows S{leader} in term {term}"),
            None => becomes(role, term),
        },
    };
    story.add('·', Tone::Plain, format!("{} {text}", Endpoint::of_node(node))).about(node, Topic::State);
}

/// Adds that a server leads. The sentence has the colour of its term, or that of term 1 if the term is unknown.
fn add_new_leader(node: NodeId, term: u64, story: &mut Story) {
    let known_term = if term == 0 { None } else { Some(term) };
    let text = leads(node, term);
    story
        .add('◆', Tone::Term(known_term.unwrap_or(1)), text)
        .about(node, Topic::Leadership { term: known_term })
        .outlined_as(OutlineRole::Reaction);
}
