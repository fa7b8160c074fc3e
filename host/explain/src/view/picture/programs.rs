//! Programs in a picture.

use super::{Client, Member, Node, Picture};
use crate::view::program::{Program, Programs, Report, line, membership};
use crate::view::{Recording, View};
use raftbox_abi::note::Role;
use raftbox_event::{Endpoint, NodeId, Standing};
use raftbox_observe::logs::Server;
use raftbox_observe::nodes::State;

/// The longest printed line in a picture, in characters.
const LINE: usize = 28;

/// Shows programs in a picture in place of Raft nodes.
pub(super) fn draw(picture: &mut Picture, programs: &Programs, recording: &Recording, view: &View) {
    picture.programs = true;
    for node in &mut picture.nodes {
        server(node, programs, recording, view);
    }
    let client = |(node, end): (NodeId, Option<u32>)| {
        let Endpoint::Client(id) = Endpoint::of_node(node) else { return None };
        let words = end.map_or_else(|| processes(node, programs, recording), Program::end);
        Some(Client { id, node: 0, moved: (0, 0), waits: end.is_none(), words })
    };
    let now = view.after.map(|moment| moment.event);
    picture.clients = now.into_iter().flat_map(|event| programs.clients(event)).filter_map(client).collect();
}

/// The processes whose history a client prints, by their names in the account of a failure.
fn processes(client: NodeId, programs: &Programs, recording: &Recording) -> String {
    let own = recording.tables().operations.clients().filter(|(_, all)| {
        all.first().is_some_and(|operation| programs.printer(operation.asked.event) == Some(client))
    });
    if programs.operator == Some(client) {
        return "operator".into();
    }
    let names: Vec<String> = own.map(|(process, _)| format!("P{process}")).collect();
    match &names[..] {
        [] => "client".into(),
        [first, _, _, .., last] => format!("{first} to {last}"),
        _ => names.join(", "),
    }
}

fn server(node: &mut Node, programs: &Programs, recording: &Recording, view: &View) {
    let Some((shown, program)) = view.node(node.id).and_then(|node| Some((node, node.program?))) else { return };
    (node.member, node.term) = (Member::Voter, 1);
    node.timer = None;
    let mut news = None;
    if node.state == State::Up {
        node.status = "running".into();
        if let Some(code) = program.exited {
            (node.state, node.status) = (State::Halted, Program::end(code));
        } else if let Some(now) = view.after {
            news = raft_server(node, programs, now.event);
        }
    }
    let unsynced = match shown.unsynced.operations() {
        0 => None,
        1 => Some("1 write not synced".to_owned()),
        writes => Some(format!("{writes} writes not synced")),
    };
    let starts = view.after.map_or(0, |now| programs.start_count(node.id, now.event));
    let starts = (starts > 1).then(|| format!("started {starts} times"));
    // The start of a line in the log of a Raft server is rarely more than its time and level.
    let said = program.printed.filter(|_| !programs.is_member(node.id)).map(|event| {
        let line = program
            .exited
            .and_then(|_| panic(programs, recording, node.id, event))
            .unwrap_or_else(|| line(recording, event));
        match line.char_indices().nth(LINE) {
            Some((end, _)) => format!("{}…", &line[..end]),
            None => line,
        }
    });
    let operated = view.after.and_then(|now| member(node, programs, now.event));
    node.more = [operated, news.or(unsynced).or(starts), said].into_iter().flatten().collect();
}

/// Shows the place of a server. Returns the words for a removal or a change in progress, and for its version.
fn member(node: &mut Node, programs: &Programs, event: u64) -> Option<String> {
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
    words.into_iter().flatten().reduce(|place, version| place + ", " + &version)
}

/// Returns the first line of the panic that a program has printed last, at the time of this event.
fn panic(programs: &Programs, recording: &Recording, node: NodeId, event: u64) -> Option<String> {
    let printed = &programs.printed()[..programs.printed().partition_point(|(_, moment)| moment.event <= event)];
    let at = printed.last()?.1.at;
    let last = printed.iter().rev().take_while(|(of, moment)| *of == node && moment.at == at);
    last.map(|(_, moment)| line(recording, moment.event)).find(|line| raftbox_check::reasons::begins_crash(line))
}

/// Shows the state that a Raft server has printed. Returns its latest commit, or its vote during an election, in words.
fn raft_server(node: &mut Node, programs: &Programs, event: u64) -> Option<String> {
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
    vote.filter(|vote| *vote != node.id && leader.is_none()).map(|vote| format!("voted for S{vote}"))
}
