//! Programs in a picture. They write no notes, so a server shows the state that its log reports, and its last printed line.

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
const LINE: usize = 28;

/// Draws the programs that are clients.
pub(super) fn clients(programs: &Programs, recording: &Recording, view: &View) -> Vec<Client> {
    let Some(now) = view.after else { return Vec::new() };
    let client = |(node, end): (NodeId, Option<u32>)| {
        let Endpoint::Client(id) = Endpoint::of_node(node) else { return None };
        let words = end.map_or_else(|| processes(node, programs, recording), Program::end);
        Some(Client { id, node: 0, moved: (0, 0), waits: end.is_none(), words })
    };
    programs.clients(now.event).filter_map(client).collect()
}

/// The processes whose history a client prints, by their names in the account of a failure.
fn processes(client: NodeId, programs: &Programs, recording: &Recording) -> String {
    if programs.operator == Some(client) {
        return "operator".into();
    }
    let own = recording.tables().operations.clients().filter(|(_, all)| {
        all.first().is_some_and(|operation| programs.printer(operation.asked.event) == Some(client))
    });
    let names: Vec<String> = own.map(|(process, _)| format!("P{process}")).collect();
    match &names[..] {
        [] => "client".into(),
        [first, _, _, .., last] => format!("{first} to {last}"),
        _ => names.join(", "),
    }
}

/// Replaces the parts of a drawn node that only guests have, and adds up to three lines: membership, activity and output.
pub(super) fn redraw_server(node: &mut Node, programs: &Programs, recording: &Recording, view: &View) {
    let Some(state) = view.node(node.id) else { return };
    let Some(program) = state.program else { return };
    (node.member, node.term, node.timer) = (Member::Voter, 1, None);
    let Some(now) = view.after else { return };
    let mut news = None;
    if node.state == State::Up {
        if let Some(code) = program.exited {
            (node.state, node.status) = (State::Halted, Program::end(code));
        } else {
            node.status = "running".into();
            news = show_raft_state(node, programs, now.event);
        }
    }
    let membership = show_membership(node, programs, now.event);
    let activity = activity(news, state.unsynced.operations(), programs.start_count(node.id, now.event));
    let output = last_output(node.id, program, programs, recording);
    node.more = [membership, activity, output].into_iter().flatten().collect();
}

/// The most telling of three facts, since only one has room: news about Raft, unsynced writes, or restarts.
fn activity(news: Option<String>, unsynced: usize, starts: usize) -> Option<String> {
    if news.is_some() {
        return news;
    }
    match unsynced {
        0 if starts > 1 => Some(format!("started {starts} times")),
        0 => None,
        1 => Some("1 write not synced".to_owned()),
        writes => Some(format!("{writes} writes not synced")),
    }
}

/// The start of the last line that a program has printed. If it has ended with a panic, this is the first line of that.
fn last_output(node: NodeId, program: Program, programs: &Programs, recording: &Recording) -> Option<String> {
    let event = program.printed?;
    // The start of a line in the log of a Raft server is rarely more than its time and level.
    if programs.is_member(node) {
        return None;
    }
    if program.exited.is_some()
        && let Some(line) = panic(programs, recording, node, event)
    {
        return Some(shortened(&line, LINE));
    }
    Some(shortened(&printed_line(recording, event), LINE))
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
    let special = server.filter(|server| server.or.is_some() || server.is_removed());
    let words = [special.map(membership), programs.version(node.id, event).map(str::to_owned)];
    words.into_iter().flatten().reduce(|membership, version| membership + ", " + &version)
}

/// Returns the first line of the panic that a program has printed last, at the time of this event.
fn panic(programs: &Programs, recording: &Recording, node: NodeId, event: u64) -> Option<String> {
    let printed = &programs.printed()[..programs.printed().partition_point(|(_, moment)| moment.event <= event)];
    let at = printed.last()?.1.at;
    let last = printed.iter().rev().take_while(|(of, moment)| *of == node && moment.at == at);
    last.map(|(_, moment)| printed_line(recording, moment.event))
        .find(|line| raftbox_check::reasons::begins_crash(line))
}

/// Shows the state that a Raft server has printed. Returns its latest commit, or its vote during an election, in words.
fn show_raft_state(node: &mut Node, programs: &Programs, event: u64) -> Option<String> {
    let Report { server: Server { role, term, vote, leader, commit }, since, is_commit, .. } =
        *programs.report(node.id, event)?;
    if role.is_some() {
        let votes = if role == Some(Role::Candidate) { programs.votes(node.id, term, event) } else { (0, 0) };
        (node.role, node.votes, node.changed.role) = (role, votes, (since, true));
        if term > 0 {
            (node.term, node.status) = (term, format!("term {term}"));
        }
    }
    if is_commit {
        return Some(format!("committed {commit}"));
    }
    let vote = vote?;
    // A vote matters only until the election is over.
    if vote != node.id && leader.is_none() { Some(format!("voted for S{vote}")) } else { None }
}
