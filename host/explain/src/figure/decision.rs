//! Explains one decision in a figure: the messages that led to it, and the values that a server compared.
//!
//! | file | decision |
//! |---|---|
//! | `votes` | a server grants or denies its vote, and a candidate counts |
//! | `appends` | a follower accepts or rejects entries, and a leader counts their copies |
//! | `reads` | a server answers a read |
//! | `notes` | the result of all these |

mod appends;
mod notes;
mod reads;
mod votes;

use super::exchange::Exchange;
use super::model::Token;
use super::scene::Scene;
use crate::view::message::{GuestKind, Shape};
use notes::{DecisionNotes, is_hopeless, text};
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_event::NodeId;
use raftbox_scenario::teaching::Decision;
use std::collections::BTreeMap;

/// Returns the most important decision from an event on. The numbers are the ranks.
fn decision(scene: &Scene<'_>, since: u64) -> Decision {
    let leads = |id| scene.node(id).noted.role == Some(Role::Leader);
    let rank = |(id, body): (NodeId, Body)| match body {
        Body::Commit { .. } if leads(id) => Some((6, Decision::Copies(Some(id)))),
        Body::Install { .. } => Some((5, Decision::Snapshot)),
        Body::Append { .. } | Body::Truncate { .. } if !leads(id) => Some((4, Decision::Append)),
        Body::Role { role: Role::Leader, term, .. } => Some((3, Decision::Votes(Some(term)))),
        Body::HardState { term, vote } if vote != 0 => Some((3, Decision::Votes(Some(term)))),
        Body::Refused { refusal, .. } => match refusal {
            Refusal::AppendGap { .. } | Refusal::AppendMismatch { .. } | Refusal::AppendStaleTerm { .. } => {
                Some((2, Decision::Append))
            }
            Refusal::VoteTaken { .. } | Refusal::VoteOlderLog { .. } | Refusal::VoteLeaderAlive { .. } => {
                Some((2, Decision::Votes(None)))
            }
            _ => None,
        },
        Body::Read { .. } => Some((1, Decision::Read)),
        _ => None,
    };
    let highest = scene.notes(since..scene.events).filter_map(rank).max_by_key(|(rank, _)| *rank);
    highest.map_or(Decision::Nothing, |(_, decision)| decision)
}

/// Explains the decision that the lesson asks for, or else the most important one from an event on.
pub(super) fn of(scene: &Scene<'_>, since: u64) -> DecisionNotes {
    let mut shown = DecisionNotes::default();
    match scene.parts.decision.unwrap_or_else(|| decision(scene, since)) {
        Decision::Nothing => {}
        Decision::Votes(term) => votes::add(&mut shown, scene, term, since),
        Decision::Append => appends::add(&mut shown, scene, since),
        Decision::Copies(leader) => appends::add_copies(&mut shown, scene, leader, since),
        Decision::Read => reads::add(&mut shown, scene),
        Decision::Snapshot => add_snapshots(&mut shown, scene, since),
        Decision::Message(from, to) => match message_on_link(scene, from, to, since) {
            Some(one) if one.is_append() => appends::add_one(&mut shown, scene, &one),
            Some(one) => shown.receive(&one, vec![text(words(&one))]),
            None => {}
        },
    }
    if scene.parts.decision != Some(Decision::Nothing) {
        for (id, body) in scene.notes(since..scene.events) {
            shown.notes.extend(refusal(&body).map(|words| (id, vec![Token::Bad(words)])));
        }
    }
    shown
}

/// Adds the last part of a snapshot that was sent to each server, from an event on.
fn add_snapshots(shown: &mut DecisionNotes, scene: &Scene<'_>, since: u64) {
    let parts = scene
        .exchanges(since)
        .filter(|one| one.message.guest_kind() == GuestKind::Snapshot && !is_hopeless(scene, one));
    for part in BTreeMap::from_iter(parts.map(|one| (one.to, one))).values() {
        let mut note = vec![text(words(part))];
        if part.arrived.is_some() {
            let has_it = part.message.number("last").is_some_and(|last| last < scene.log(part.to).first());
            note.push(if has_it { Token::Good("installed".into()) } else { text("– not installed") });
        }
        shown.receive(part, note);
    }
}

/// Returns the message that a lesson means by "S1 to S2", from an event on.
fn message_on_link<'a>(scene: &Scene<'a>, from: NodeId, to: NodeId, since: u64) -> Option<Exchange<'a>> {
    let is_on_link = |one: &Exchange<'_>| (one.from, one.to) == (from, to);
    // Entries that are still on their way matter more than the heartbeats that overtake them.
    let mut recent = scene.last_sent().filter(is_on_link).take_while(|one| one.message.sent.event >= since);
    let is_delayed =
        |one: &Exchange<'_>| matches!(one.message.shape(), Shape::Append(_)) && one.arrived.is_none() && !one.is_lost;
    if let Some(delayed) = recent.find(is_delayed) {
        return Some(delayed);
    }
    let arrived = scene.exchanges(since).filter(|one| is_on_link(one) && one.arrived.is_some());
    if let Some(last) = arrived.max_by_key(|one| one.arrived) {
        return Some(last);
    }
    // Nothing has arrived, so the figure shows the last attempt.
    scene.last_sent().find(is_on_link)
}

/// Returns the reason why a leader steps down, or refuses a change of members.
fn refusal(body: &Body) -> Option<String> {
    let Body::Refused { refusal, .. } = body else { return None };
    Some(match refusal {
        Refusal::LeadQuorumSilent { heard, voters, .. } => format!("hears {heard} of {voters}: steps down"),
        Refusal::LeadDiskStalled { .. } => "steps down".into(),
        Refusal::ChangeUnderWay { index, .. } => format!("change {index} isn’t committed"),
        Refusal::NothingCommitted { term, .. } => format!("no commit in term {term}"),
        Refusal::LearnerBehind { learner, .. } => format!("S{learner} is behind"),
        _ => return None,
    })
}

/// Returns the content of a message that is no append.
fn words(exchange: &Exchange<'_>) -> String {
    let (message, kind, term) = (exchange.message, exchange.message.guest_kind(), exchange.term());
    let number = |name| message.number(name).unwrap_or(0);
    let has = |flag| message.has(flag);
    let way = if exchange.arrived.is_none() { " on the way" } else { "" };
    let words = match message.shape() {
        Shape::Vote => format!("vote for me in term {term}"),
        Shape::PreVote => "would you vote for me?".into(),
        Shape::VoteReply | Shape::PreVoteReply => format!("{}, term {term}", if has("granted") { "yes" } else { "no" }),
        Shape::AppendReply if has("stale") => format!("term {term}"),
        Shape::AppendReply if has("ok") => format!("stored up to {}", number("match")),
        Shape::AppendReply if has("short") => format!("my log ends at {}", number("last")),
        Shape::AppendReply if let Some((_, term)) = message.position("prev") => {
            format!("my term {term} begins at {}", number("first"))
        }
        Shape::AppendReply => "rejected".into(),
        Shape::TimeoutNow => "start an election".into(),
        Shape::Snapshot if kind == GuestKind::Snapshot => {
            let part = message.range_end("bytes").filter(|end| *end < number("of"));
            let part =
                part.map(|end| format!("{} % of a ", end.saturating_mul(100) / number("of"))).unwrap_or_default();
            return format!("{part}snapshot up to {}{way}", number("last"));
        }
        _ if kind == GuestKind::ReadIndex => "your commit index?".into(),
        _ if kind == GuestKind::ReadIndexReply => format!("readIndex {}", number("index")),
        _ if kind == GuestKind::Undescribed => return format!("a message from S{}{way}", exchange.from),
        _ => message.kind().chars().take(20).collect(),
    };
    format!("S{} says “{words}”{way}", exchange.from)
}
