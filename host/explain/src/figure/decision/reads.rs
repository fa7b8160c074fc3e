//! Explains a read in a figure: its index, and the servers that confirm the leader.

use super::notes::{DecisionNotes, breaks, tally, text};
use crate::figure::exchange::Exchange;
use crate::figure::model::Token;
use crate::figure::scene::Scene;
use crate::view::client::Read;
use crate::view::message::GuestKind;

use raftbox_abi::client::Operation as Command;
use raftbox_abi::note::{ReadMode, Role};
use raftbox_event::{Cause, Endpoint, Event, NodeId};
use std::collections::BTreeMap;

/// Adds the last read of the figure's clients, or of all clients.
pub(super) fn add(shown: &mut DecisionNotes, scene: &Scene<'_>) {
    let is_shown = |id| scene.parts.clients.is_empty() || scene.parts.clients.contains(&id);
    let reads = scene
        .operations()
        .filter(|(id, _)| is_shown(*id))
        .filter_map(|(_, mut all)| all.find(|one| scene.is_read(one)));
    let Some(operation) = reads.max_by_key(|one| one.asked.event) else { return };
    let Some(attempt) = operation.attempts(scene.events - 1).last() else { return };
    let (server, client) = (attempt.to, Endpoint::Client(operation.client));
    let mut later = scene.recording.iter(attempt.asked.event).take_while(|(moment, _)| moment.event < scene.events);
    let arrival = later
        .find(|(_, event)| matches!(event, Event::Cause(Cause::Deliver { message, .. }) if message.from == client));
    let (Some((arrival, _)), Some(node)) = (arrival, scene.view.node(server)) else { return };
    let answer = operation.reads.iter().find(|read| (arrival.event..scene.events).contains(&read.moment.event));
    let mode = match (answer, scene.command(operation)) {
        (Some(read), _) => read.mode,
        (None, Some(Command::Read(..))) => ReadMode::Index,
        _ => ReadMode::Log,
    };
    let mut note = match mode {
        ReadMode::Log => vec![text("reads through the log")],
        ReadMode::Local => vec![text("answers from its own data")],
        ReadMode::Lease => vec![text("has a lease"), Token::Good("answers".into())],
        ReadMode::Index if node.noted.role == Some(Role::Leader) => {
            confirmations(shown, scene, server, arrival.event, answer)
        }
        ReadMode::Index => of_follower(shown, scene, server, arrival.event, answer),
    };
    let breach = answer.and_then(|read| scene.breaches_by(server).find(|breach| breach.event == read.moment.number()));
    if let (Some(breach), Some(tick @ Token::Good(_))) = (breach, note.last_mut()) {
        *tick = Token::Bad(format!("answers, {}", breaks(breach)));
    }
    shown.notes.insert(server, note);
}

/// Adds the answers to the appends that a leader has sent since a read arrived. Returns the leader's note.
fn confirmations(
    shown: &mut DecisionNotes,
    scene: &Scene<'_>,
    leader: NodeId,
    arrived: u64,
    answer: Option<&Read>,
) -> Vec<Token> {
    let (until, noted) = (answer.map_or(scene.events, |read| read.moment.event), &scene.node(leader).noted);
    let is_asked = |one: &Exchange<'_>| {
        one.is_append() && one.from == leader && (arrived..until).contains(&one.message.sent.event)
    };
    let mut asked = BTreeMap::new();
    for append in scene.exchanges(arrived).filter(is_asked) {
        let reply = scene.append_reply(&append).filter(|reply| reply.term() == noted.term);
        let confirms = reply.is_some_and(|reply| reply.arrived.is_some_and(|event| event < until));
        if confirms || !asked.contains_key(&append.to) {
            asked.insert(append.to, (append, confirms));
        }
    }
    for (append, confirms) in asked.values() {
        if *confirms {
            shown.receive(append, vec![Token::Good(format!("confirms S{leader}"))]);
        } else if answer.is_none() {
            shown.receive(append, vec![text(format!("S{leader} asks “Do I still lead?”"))]);
        }
    }
    let confirmed = asked.iter().filter(|(_, (_, confirms))| *confirms).map(|(id, _)| *id);
    let tally = tally(scene, leader, confirmed.chain([leader]));
    let (index, words) = (answer.map_or(noted.commit, |read| read.index), tally.words("confirm"));
    if answer.is_some() {
        shown.compared.insert(leader, (index, tally.is_quorum()));
    }
    let verdict = match (answer, tally.is_quorum()) {
        (Some(_), true) => Token::Good(format!("{words}: answers")),
        (Some(_), false) => Token::Fault("asks nobody, and answers".into()),
        (None, _) if noted.log.term(noted.commit) != noted.term => return vec![text("no commit in its term: waits")],
        (None, _) => Token::Text(format!("{words}: waits")),
    };
    vec![text(format!("readIndex {index},")), verdict]
}

/// Adds the index that a follower has got from its leader since a read arrived. Returns the follower's note.
fn of_follower(
    shown: &mut DecisionNotes,
    scene: &Scene<'_>,
    follower: NodeId,
    arrived: u64,
    answer: Option<&Read>,
) -> Vec<Token> {
    let is_reply = |one: &Exchange<'_>| {
        one.to == follower && one.message.guest_kind() == GuestKind::ReadIndexReply && one.arrived.is_some()
    };
    let Some(reply) = scene.exchanges(arrived).find(is_reply) else { return vec![text("waits for a readIndex")] };
    let (index, applied) = (reply.message.number("index").unwrap_or(0), scene.node(follower).noted.applied);
    shown.receive(&reply, Vec::new());
    shown.compared.insert(reply.from, (index, applied >= index));
    let verdict = if answer.is_some() { Token::Good("answers".into()) } else { Token::Bad("waits".into()) };
    vec![text(format!("readIndex {index}, applied {applied}")), verdict]
}
