//! Explains a read in a figure: how the server makes sure that its answer is not stale (thesis, 6.4).
//!
//! A figure has a row for each server. This file writes the notes beside the rows, and adds an arrow for each message.
//! For a leader that uses a read index:
//!
//! ```text
//! S1  leader    readIndex 4, ✓ 2 of 3 confirm: answers
//! S2  follower  ← S1: ✓ confirms S1
//! ```

use super::notes::{DecisionNotes, describe_breach, text};
use crate::figure::exchange::Exchange;
use crate::figure::model::Token;
use crate::figure::scene::Scene;
use raftbox_abi::client::Operation as Command;
use raftbox_abi::note::{ReadMode, Role};
use raftbox_event::{Cause, ClientId, Endpoint, Event, NodeId};
use raftbox_explain::view::client::{Operation, Read};
use raftbox_explain::view::message::GuestKind;
use raftbox_explain::view::tally::Tally;
use std::collections::BTreeMap;

/// A read that has reached a server.
struct ReceivedRead<'a> {
    server: NodeId,
    /// The event in which it has arrived.
    arrived: u64,
    /// The server's report that it has answered, if it has done so yet.
    answer: Option<&'a Read>,
}

/// Adds the last read of the figure's clients. If the figure names no clients, all count.
pub(super) fn add_read(decision: &mut DecisionNotes, scene: &Scene<'_>) {
    let Some(operation) = last_read(scene) else { return };
    let Some(attempt) = operation.attempts(scene.events - 1).last() else { return };
    let server = attempt.to;
    let Some(arrived) = next_arrival_from(scene, operation.client, attempt.asked.event) else { return };
    let Some(node) = scene.view.node(server) else { return };
    let answer = operation.reads.iter().find(|read| (arrived..scene.events).contains(&read.moment.event));
    let read = ReceivedRead { server, arrived, answer };

    // Only the answer says how the server has made the read safe. Until then, the request gives a guess.
    let mode = match (answer, scene.command(operation)) {
        (Some(answer), _) => answer.mode,
        (None, Some(Command::Read(..))) => ReadMode::Index,
        _ => ReadMode::Log,
    };
    let mut note = match mode {
        ReadMode::Log => vec![text("reads through the log")],
        ReadMode::Local => vec![text("answers from its own data")],
        ReadMode::Lease => vec![text("has a lease"), Token::Good("answers".into())],
        ReadMode::Index if node.noted.role == Some(Role::Leader) => add_leader_read(decision, scene, &read),
        ReadMode::Index => add_follower_read(decision, scene, &read),
    };

    // An answer that looks right can still break a rule.
    if let Some(answer) = answer
        && let Some(breach) = scene.breaches_by(server).find(|breach| breach.event == answer.moment.number())
        && let Some(verdict @ Token::Good(_)) = note.last_mut()
    {
        *verdict = Token::Bad(format!("answers, {}", describe_breach(breach)));
    }
    decision.notes.insert(server, note);
}

fn last_read<'a>(scene: &Scene<'a>) -> Option<&'a Operation> {
    let is_shown = |client| scene.parts.clients.is_empty() || scene.parts.clients.contains(&client);
    scene
        .operations()
        .filter(|(client, _)| is_shown(*client))
        .filter_map(|(_, mut newest_first)| newest_first.find(|operation| scene.is_read(operation)))
        .max_by_key(|read| read.asked.event)
}

/// Returns the first event from `since` on that delivers a message of a client.
fn next_arrival_from(scene: &Scene<'_>, client: ClientId, since: u64) -> Option<u64> {
    for (moment, event) in scene.recording.iter(since).take_while(|(moment, _)| moment.event < scene.events) {
        if let Event::Cause(Cause::Deliver { message, .. }) = event
            && message.from == Endpoint::Client(client)
        {
            return Some(moment.event);
        }
    }
    None
}

/// Adds the appends with which a leader checks that it still leads. Returns the leader's note.
fn add_leader_read(decision: &mut DecisionNotes, scene: &Scene<'_>, read: &ReceivedRead<'_>) -> Vec<Token> {
    let ReceivedRead { server: leader, arrived, answer } = *read;
    let state = &scene.node(leader).noted;
    let until = answer.map_or(scene.events, |answer| answer.moment.event);

    // Choose one append to each follower, if possible one whose reply has confirmed the leader in time.
    let mut appends = BTreeMap::new();
    for append in scene.exchanges(arrived) {
        if !append.is_append() || append.from != leader || !(arrived..until).contains(&append.message.sent.event) {
            continue;
        }
        let reply = scene.append_reply(&append).filter(|reply| reply.term() == state.term);
        let is_confirmed = reply.is_some_and(|reply| reply.arrived.is_some_and(|event| event < until));
        if is_confirmed || !appends.contains_key(&append.to) {
            appends.insert(append.to, (append, is_confirmed));
        }
    }

    let mut confirming = vec![leader];
    for (append, is_confirmed) in appends.values() {
        if *is_confirmed {
            confirming.push(append.to);
            decision.add_message(append, vec![Token::Good(format!("confirms S{leader}"))]);
        } else if answer.is_none() {
            decision.add_message(append, vec![text(format!("S{leader} asks “Do I still lead?”"))]);
        }
    }

    let tally = Tally::among_voters(leader, &scene.view, &|voter| confirming.contains(&voter));
    let count = tally.words("confirm");
    let read_index = answer.map_or(state.commit, |answer| answer.index);
    if answer.is_some() {
        decision.compared.insert(leader, (read_index, tally.is_quorum()));
    }
    let verdict = match answer {
        Some(_) if tally.is_quorum() => Token::Good(format!("{count}: answers")),
        Some(_) => Token::Fault("asks nobody, and answers".into()),
        None if state.log.term(state.commit) != state.term => return vec![text("no commit in its term: waits")],
        None => Token::Text(format!("{count}: waits")),
    };
    vec![text(format!("readIndex {read_index},")), verdict]
}

/// Adds the message in which a follower gets the read index from its leader. Returns the follower's note.
fn add_follower_read(decision: &mut DecisionNotes, scene: &Scene<'_>, read: &ReceivedRead<'_>) -> Vec<Token> {
    let follower = read.server;
    let brings_index = |reply: &Exchange<'_>| {
        reply.to == follower && reply.message.guest_kind() == GuestKind::ReadIndexReply && reply.arrived.is_some()
    };
    let Some(reply) = scene.exchanges(read.arrived).find(brings_index) else {
        return vec![text("waits for a readIndex")];
    };

    let read_index = reply.message.number("index").unwrap_or(0);
    let applied = scene.node(follower).noted.applied;
    decision.add_message(&reply, Vec::new());
    decision.compared.insert(reply.from, (read_index, applied >= read_index));
    let verdict = if read.answer.is_some() { Token::Good("answers".into()) } else { Token::Bad("waits".into()) };
    vec![text(format!("readIndex {read_index}, applied {applied}")), verdict]
}
