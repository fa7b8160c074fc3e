//! Describes *programs*, ordinary servers and clients, for the picture of a cluster after one event.
//!
//! Unlike a Raft module, a program reports no log entries and no timers. So its [`Node`] shows the role and term that
//! it has printed, and up to three lines:
//!
//! ```text
//! S2   running
//!      v2                       its membership and version
//!      3 writes not synced      its activity
//!      listening on :8080       its last output
//! ```
//!
//! [`Programs`] has the starts, exits and output of the whole run. The *operator* is the client that changes members.

use super::clients::Client;
use super::nodes::{Member, Node};
use crate::phrases::shortened;
use crate::view::program::{Program, Programs, Report, membership};
use crate::view::recording::printed_line;
use crate::view::{Recording, View};
use raftbox_abi::note::Role;
use raftbox_event::{Endpoint, NodeId, Standing};
use raftbox_observe::logs::Server;
use raftbox_observe::nodes::State;

/// The longest printed line in a picture, in characters.
const LINE_CHARS_MAX: usize = 28;

/// Draws the programs that are clients.
pub(super) fn clients(programs: &Programs, recording: &Recording, view: &View) -> Vec<Client> {
    let Some(now) = view.after else { return Vec::new() };
    let mut clients = Vec::new();
    for (machine, exit_code) in programs.clients(now.event) {
        let Endpoint::Client(id) = Endpoint::of_node(machine) else { continue };
        let words = match exit_code {
            Some(code) => Program::end(code),
            None => process_names(machine, programs, recording),
        };
        // A program can talk to all servers, so it is drawn next to none of them: node 0 means none.
        clients.push(Client { id, node: 0, moved: (0, 0), waits: exit_code.is_none(), words });
    }
    clients
}

/// Names the logical processes whose operations a client prints, such as `P0 to P3`.
fn process_names(client: NodeId, programs: &Programs, recording: &Recording) -> String {
    if programs.operator == Some(client) {
        return "operator".into();
    }
    let own = recording.tables().operations.clients().filter(|(_, operations)| {
        operations.first().is_some_and(|operation| programs.printer(operation.asked.event) == Some(client))
    });
    let names: Vec<String> = own.map(|(process, _)| format!("P{process}")).collect();
    match &names[..] {
        [] => "client".into(),
        [first, _, _, .., last] => format!("{first} to {last}"),
        _ => names.join(", "),
    }
}

/// Replaces the parts of a drawn node that only Raft modules have, and adds the three lines.
pub(super) fn redraw_server(node: &mut Node, programs: &Programs, recording: &Recording, view: &View) {
    let Some(state) = view.node(node.id) else { return };
    let Some(program) = state.program else { return };
    node.member = Member::Voter;
    node.term = 1;
    node.timer = None;

    let Some(now) = view.after else { return };
    let mut raft_news = None;
    if node.state == State::Up {
        if let Some(code) = program.exited {
            node.state = State::Halted;
            node.status = Program::end(code);
        } else {
            node.status = "running".into();
            raft_news = show_raft_state(node, programs, now.event);
        }
    }

    let membership = show_membership(node, programs, now.event);
    let activity = activity(raft_news, state.unsynced.operations(), programs.start_count(node.id, now.event));
    let output = last_output(node.id, program, programs, recording);
    node.more = [membership, activity, output].into_iter().flatten().collect();
}

/// Returns the first of three facts that applies, since only one has room: news about Raft, unsynced writes, or
/// restarts.
fn activity(raft_news: Option<String>, unsynced: usize, starts: usize) -> Option<String> {
    if raft_news.is_some() {
        return raft_news;
    }
    match unsynced {
        0 if starts > 1 => Some(format!("started {starts} times")),
        0 => None,
        1 => Some("1 write not synced".to_owned()),
        writes => Some(format!("{writes} writes not synced")),
    }
}

/// The start of the last line that a program has printed, or of the first line of the panic that has ended it.
fn last_output(node: NodeId, program: Program, programs: &Programs, recording: &Recording) -> Option<String> {
    let event = program.printed?;
    // A Raft server gets no such line: the start of its log lines is rarely more than a time and a level.
    if programs.is_member(node) {
        return None;
    }
    if program.exited.is_some()
        && let Some(line) = first_panic_line(programs, recording, node, event)
    {
        return Some(shortened(&line, LINE_CHARS_MAX));
    }
    Some(shortened(&printed_line(recording, event), LINE_CHARS_MAX))
}

/// Sets the membership of a server. Returns the words for a removal or a change in progress, and for its version.
fn show_membership(node: &mut Node, programs: &Programs, event: u64) -> Option<String> {
    let server = programs.server(node.id, event);
    node.member = match server.map(|server| server.standing) {
        None | Some(Standing::Voter) => Member::Voter,
        Some(Standing::Learner) => Member::Learner,
        Some(Standing::Spare | Standing::Removed) => Member::Spare,
    };
    if server.is_some_and(|server| server.is_off) {
        node.status = "off".into();
    }

    // `or` is the other membership that a server can have while a change is not confirmed.
    let unusual = server.filter(|server| server.or.is_some() || server.is_removed());
    let words = [unusual.map(membership), programs.version(node.id, event).map(str::to_owned)];
    words.into_iter().flatten().reduce(|membership, version| membership + ", " + &version)
}

/// Returns the first line of the panic that a program has printed last, at the time of this event.
fn first_panic_line(programs: &Programs, recording: &Recording, node: NodeId, event: u64) -> Option<String> {
    let count = programs.printed().partition_point(|(_, moment)| moment.event <= event);
    let printed = &programs.printed()[..count];
    let (_, last) = printed.last()?;

    let same_instant = printed.iter().rev().take_while(|(printer, moment)| *printer == node && moment.at == last.at);
    let mut lines = same_instant.map(|(_, moment)| printed_line(recording, moment.event));
    lines.find(|line| raftbox_check::reasons::begins_crash(line))
}

/// Shows the state that a Raft server has printed. Returns its latest commit, or its vote during an election, in words.
fn show_raft_state(node: &mut Node, programs: &Programs, event: u64) -> Option<String> {
    let Report { server: Server { role, term, vote, leader, commit }, since, is_commit, .. } =
        *programs.report(node.id, event)?;
    if role.is_some() {
        let votes = if role == Some(Role::Candidate) { programs.votes(node.id, term, event) } else { (0, 0) };
        node.role = role;
        node.votes = votes;
        node.changed.role = (since, true);
        if term > 0 {
            node.term = term;
            node.status = format!("term {term}");
        }
    }

    if is_commit {
        return Some(format!("committed {commit}"));
    }
    let vote = vote?;
    // A vote matters only until the election is over.
    if vote != node.id && leader.is_none() { Some(format!("voted for S{vote}")) } else { None }
}
