//! Programs in the view: the lines that they print, and their ends.
//!
//! A client that is a program has no state in a [view](super::View), because it never crashes. The table knows when it ends.

use super::picture::{Client, Member, Node, Picture};
use super::{EventRef, Recording, Seen, View};
use raftbox_abi::note::Role;
use raftbox_event::{Cause, Effect, Endpoint, Event, NodeId, SERVERS_MAX, printable};
use raftbox_observe::logs::{Logs, Meaning, Reported};
use raftbox_observe::nodes::State;
use raftbox_scenario::Scenario;

/// The longest printed line in a picture, in characters.
const LINE: usize = 28;

/// The state of a program in a view.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Program {
    /// Its exit code, if it has ended by itself.
    pub exited: Option<u32>,
    /// The event in which it printed its last line.
    pub printed: Option<u64>,
}

impl Program {
    /// Takes an effect of the program into account.
    pub(super) fn observe(&mut self, effect: &Effect<'_>, event: u64) {
        match effect {
            Effect::Printed { .. } => self.printed = Some(event),
            Effect::Exited { code, .. } => self.exited = Some(*code),
            _ => {}
        }
    }

    /// The word for its end.
    #[must_use]
    pub fn end(code: u32) -> String {
        if code == 0 { "ended".into() } else { format!("exit code {code}") }
    }
}

/// A start of a client, or its end with the exit code.
type Life = (NodeId, EventRef, Option<u32>);

/// A server gets a role in a term, or has none yet.
type NewRole = (NodeId, EventRef, Option<(Role, u64)>);

/// The programs of a run: output, connections and state.
#[derive(Clone, Debug, Default)]
pub struct Programs {
    printed: Vec<(NodeId, EventRef)>,
    clients: Vec<Life>,
    logs: Logs,
    /// The roles and terms of Raft servers, as their logs tell them. A start has none.
    roles: Vec<NewRole>,
}

impl Programs {
    /// Before the first event of a cluster of programs.
    pub(super) fn of(scenario: &Scenario) -> Self {
        Self { logs: scenario.logs(), ..Self::default() }
    }

    /// The last change of a server's role up to an event: when it was, the role and the term.
    #[must_use]
    pub fn role(&self, node: NodeId, event: u64) -> Option<(EventRef, Role, u64)> {
        let passed = self.roles.partition_point(|(_, moment, _)| moment.event <= event);
        let (_, moment, role) = self.roles[..passed].iter().rfind(|(other, ..)| *other == node)?;
        role.map(|(role, term)| (*moment, role, term))
    }

    /// The lines that programs print: the node, and the event with the line. They are in order.
    #[must_use]
    pub fn printed(&self) -> &[(NodeId, EventRef)] {
        &self.printed
    }

    /// The clients that have started up to an event, each with its exit code if it has ended.
    pub fn clients(&self, event: u64) -> impl Iterator<Item = (NodeId, Option<u32>)> {
        let known = move || self.clients.iter().filter(move |(_, moment, _)| moment.event <= event);
        let starts = known().filter(|(_, _, end)| end.is_none());
        starts.map(move |(node, ..)| (*node, known().filter(|(other, ..)| other == node).find_map(|(.., end)| *end)))
    }

    /// Takes the next event into account.
    pub(super) fn observe(&mut self, seen: &Seen<'_>) {
        let moment = seen.moment();
        if let Some(Reported { node, meaning, server, is_new: true, .. }) = self.logs.observe(seen.observed.event)
            && meaning != Meaning::Commit
        {
            self.roles.push((node, moment, server.role.map(|role| (role, server.term))));
        }
        match *seen.observed.event {
            Event::Effect(Effect::Printed { node, .. }) => self.printed.push((node, moment)),
            Event::Effect(Effect::Exited { node, code }) if node > SERVERS_MAX => {
                self.clients.push((node, moment, Some(code)));
            }
            Event::Cause(Cause::Boot { node, .. }) if node > SERVERS_MAX => self.clients.push((node, moment, None)),
            Event::Cause(Cause::Boot { node, .. }) => self.roles.push((node, moment, None)),
            _ => {}
        }
    }
}

/// A line that a program prints in an event.
#[must_use]
pub fn line(recording: &Recording, event: u64) -> String {
    match recording.event(event) {
        Some((_, Event::Effect(Effect::Printed { line, .. }))) => {
            printable(&String::from_utf8_lossy(line)).into_owned()
        }
        _ => String::new(),
    }
}

/// Shows programs in a picture in place of Raft nodes.
pub(super) fn draw(picture: &mut Picture, programs: &Programs, recording: &Recording, view: &View) {
    picture.programs = true;
    for node in &mut picture.nodes {
        server(node, programs, recording, view);
    }
    let client = |(node, end): (NodeId, Option<u32>)| {
        let Endpoint::Client(id) = Endpoint::of_node(node) else { return None };
        let words = end.map_or_else(|| "client".to_owned(), Program::end);
        Some(Client { id, node: 0, moved: (0, 0), waits: end.is_none(), words })
    };
    let now = view.after.map(|moment| moment.event);
    picture.clients = now.into_iter().flat_map(|event| programs.clients(event)).filter_map(client).collect();
}

fn server(node: &mut Node, programs: &Programs, recording: &Recording, view: &View) {
    let Some((shown, program)) = view.node(node.id).and_then(|node| Some((node, node.program?))) else { return };
    (node.member, node.term) = (Member::Voter, 1);
    node.timer = None;
    if node.state == State::Up {
        node.status = "running".into();
        if let Some(code) = program.exited {
            (node.state, node.status) = (State::Halted, Program::end(code));
        } else if let Some((moment, role, term)) = view.after.and_then(|now| programs.role(node.id, now.event)) {
            (node.role, node.votes, node.changed.role) = (Some(role), (0, 0), (moment.at, true));
            if term > 0 {
                (node.term, node.status) = (term, format!("term {term}"));
            }
        }
    }
    let unsynced = match shown.unsynced.operations() {
        0 => None,
        1 => Some("1 write not synced".to_owned()),
        writes => Some(format!("{writes} writes not synced")),
    };
    let starts = (shown.noted.boots > 1).then(|| format!("started {} times", shown.noted.boots));
    let said = program.printed.map(|event| {
        let line = line(recording, event);
        match line.char_indices().nth(LINE) {
            Some((end, _)) => format!("{}…", &line[..end]),
            None => line,
        }
    });
    node.more = [unsynced.or(starts), said].into_iter().flatten().collect();
}
