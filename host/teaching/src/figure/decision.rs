//! Explains one decision in a figure: the messages that led to it, and the values that a server compared.
//!
//! A figure shows the cluster with a row for each server, after a range of events. A lesson can name the decision that
//! it wants to show. Otherwise this file chooses the most important one in that range. Each function here gets the
//! state after the range as a [`Scene`], and the first event of the range as `since`.
//!
//! | file | content |
//! |---|---|
//! | `votes` | a server grants or denies its vote, and a candidate counts |
//! | `appends` | a follower accepts or rejects entries, and a leader counts their copies |
//! | `reads` | a server answers a read |
//! | `notes` | the result: arrows for messages, and a short text beside each row |

mod appends;
mod notes;
mod reads;
mod votes;

use super::exchange::Exchange;
use super::model::Token;
use super::scene::Scene;
use notes::{DecisionNotes, cannot_arrive, text};
use raftbox_abi::note::{Refusal, Role};
use raftbox_event::NodeId;
use raftbox_explain::decision::DecisionKind;
use raftbox_explain::incident::{Incident, IncidentKind};
use raftbox_explain::view::message::{GuestKind, Message, Shape};
use raftbox_scenario::teaching::Decision;
use std::collections::BTreeMap;

/// The most characters of the name of a message that Raft does not have.
const UNKNOWN_KIND_MAX: usize = 20;

/// The steps of servers that a figure can explain, from the least important to the most important.
#[derive(Clone, Copy)]
enum Importance {
    Read,
    Rejection,
    Vote,
    Append,
    Snapshot,
    Commit,
}

/// Explains the decision that the lesson asks for, or else the most important one.
pub(super) fn explain(scene: &Scene<'_>, since: u64) -> DecisionNotes {
    let mut decision = DecisionNotes::default();
    match scene.parts.decision.unwrap_or_else(|| most_important_decision(scene, since)) {
        Decision::Nothing => {}
        Decision::Votes(term) => votes::add_election(&mut decision, scene, term, since),
        Decision::Append => appends::add_appends(&mut decision, scene, since),
        Decision::Copies(leader) => appends::add_copies(&mut decision, scene, leader, since),
        Decision::Read => reads::add_read(&mut decision, scene),
        Decision::Snapshot => add_snapshots(&mut decision, scene, since),
        Decision::Message(from, to) => match message_on_link(scene, from, to, since) {
            Some(append) if append.is_append() => appends::add_append(&mut decision, scene, &append),
            Some(other) => decision.add_message(&other, vec![text(describe_message(&other))]),
            None => {}
        },
    }

    // If a leader steps down or refuses a change of members, the reason replaces the text beside its row. A lesson can
    // turn all such texts off.
    if scene.parts.decision != Some(Decision::Nothing) {
        for step in scene.decisions(since) {
            if let Some(reason) = step.refused().and_then(|refused| describe_leader_refusal(&refused.refusal)) {
                decision.notes.insert(step.node, vec![Token::Bad(reason)]);
            }
        }
    }
    decision
}

/// Of equally important decisions, returns the last.
fn most_important_decision(scene: &Scene<'_>, since: u64) -> Decision {
    let decisions =
        scene.decisions(since).iter().map(|step| (rank_decision(scene, step.node, &step.kind), step.moment));
    let incidents = scene.recording.tables().incidents.during(since..scene.events).iter();
    let incidents = incidents.map(|incident| (rank_incident(scene, incident), incident.moment));

    let candidates = decisions.chain(incidents).filter_map(|(ranked, moment)| Some((ranked?, moment)));
    match candidates.max_by_key(|((importance, _), moment)| (*importance as u8, moment.event)) {
        Some(((_, decision), _)) => decision,
        None => Decision::Nothing,
    }
}

/// Returns the importance of a server's decision, and the part of the figure that explains it.
fn rank_decision(scene: &Scene<'_>, id: NodeId, kind: &DecisionKind) -> Option<(Importance, Decision)> {
    Some(match *kind {
        DecisionKind::Commits { .. } if leads(scene, id) => (Importance::Commit, Decision::Copies(Some(id))),
        DecisionKind::Appends { .. } if !leads(scene, id) => (Importance::Append, Decision::Append),
        DecisionKind::Votes { term, .. } => (Importance::Vote, Decision::Votes(Some(term))),
        DecisionKind::Refuses(ref refused) => match refused.refusal {
            Refusal::AppendGap { .. } | Refusal::AppendMismatch { .. } | Refusal::AppendStaleTerm { .. } => {
                (Importance::Rejection, Decision::Append)
            }
            Refusal::VoteTaken { .. } | Refusal::VoteOlderLog { .. } | Refusal::VoteLeaderAlive { .. } => {
                (Importance::Rejection, Decision::Votes(None))
            }
            _ => return None,
        },
        DecisionKind::Reads { .. } => (Importance::Read, Decision::Read),
        DecisionKind::Commits { .. } | DecisionKind::Appends { .. } => return None,
    })
}

/// Like [`rank_decision`], for an incident that is the result of a decision.
fn rank_incident(scene: &Scene<'_>, incident: &Incident) -> Option<(Importance, Decision)> {
    Some(match incident.kind {
        IncidentKind::Installs { .. } => (Importance::Snapshot, Decision::Snapshot),
        IncidentKind::Deletes { .. } if !leads(scene, incident.node) => (Importance::Append, Decision::Append),
        IncidentKind::Leads { term, .. } => (Importance::Vote, Decision::Votes(Some(term))),
        _ => return None,
    })
}

/// Whether the figure shows a server as a leader.
fn leads(scene: &Scene<'_>, id: NodeId) -> bool {
    scene.view.node(id).is_some_and(|node| node.noted.role == Some(Role::Leader))
}

/// Adds the last chunk of a snapshot that was sent to each server.
fn add_snapshots(decision: &mut DecisionNotes, scene: &Scene<'_>, since: u64) {
    let mut last_chunks = BTreeMap::new();
    for chunk in scene.exchanges(since) {
        if chunk.message.guest_kind() == GuestKind::Snapshot && !cannot_arrive(scene, &chunk) {
            last_chunks.insert(chunk.to, chunk);
        }
    }

    for chunk in last_chunks.values() {
        let mut note = vec![text(describe_message(chunk))];
        if chunk.arrived.is_some() {
            let is_installed = chunk.message.number("last").is_some_and(|last| last < scene.log(chunk.to).first());
            note.push(if is_installed { Token::Good("installed".into()) } else { text("– not installed") });
        }
        decision.add_message(chunk, note);
    }
}

/// Returns the message that a lesson means by "S1 to S2".
fn message_on_link<'a>(scene: &Scene<'a>, from: NodeId, to: NodeId, since: u64) -> Option<Exchange<'a>> {
    let is_on_link = |exchange: &Exchange<'_>| exchange.from == from && exchange.to == to;

    // Entries that are still on their way matter more than the heartbeats that overtake them.
    for exchange in scene.last_sent().filter(is_on_link).take_while(|exchange| exchange.message.sent.event >= since) {
        if matches!(exchange.message.shape(), Shape::Append(_)) && exchange.arrived.is_none() && !exchange.is_lost {
            return Some(exchange);
        }
    }

    let arrived = scene.exchanges(since).filter(|exchange| is_on_link(exchange) && exchange.arrived.is_some());
    if let Some(last) = arrived.max_by_key(|exchange| exchange.arrived) {
        return Some(last);
    }

    // Nothing has arrived, so the figure shows the last attempt.
    scene.last_sent().find(is_on_link)
}

/// Returns the reason why a leader steps down, or refuses a change of members.
fn describe_leader_refusal(refusal: &Refusal) -> Option<String> {
    Some(match refusal {
        Refusal::LeadQuorumSilent { heard, voters, .. } => format!("hears {heard} of {voters}: steps down"),
        Refusal::LeadDiskStalled { .. } => "steps down".into(),
        Refusal::ChangeUnderWay { index, .. } => format!("change {index} isn’t committed"),
        Refusal::NothingCommitted { term, .. } => format!("no commit in term {term}"),
        Refusal::LearnerBehind { learner, .. } => format!("S{learner} is behind"),
        _ => return None,
    })
}

/// Describes a message that is no append, for example as `S2 says “stored up to 4”`.
fn describe_message(exchange: &Exchange<'_>) -> String {
    let message = exchange.message;
    let kind = message.guest_kind();
    let term = exchange.term();
    let field = |name| message.number(name).unwrap_or(0);
    let on_the_way = if exchange.arrived.is_none() { " on the way" } else { "" };

    let quote = match message.shape() {
        Shape::Vote => format!("vote for me in term {term}"),
        Shape::PreVote => "would you vote for me?".into(),
        Shape::VoteReply | Shape::PreVoteReply => {
            format!("{}, term {term}", if message.has("granted") { "yes" } else { "no" })
        }
        Shape::AppendReply if message.has("stale") => format!("term {term}"),
        Shape::AppendReply if message.has("ok") => format!("stored up to {}", field("match")),
        Shape::AppendReply if message.has("short") => format!("my log ends at {}", field("last")),
        Shape::AppendReply if let Some((_, conflict_term)) = message.position("prev") => {
            format!("my term {conflict_term} begins at {}", field("first"))
        }
        Shape::AppendReply => "rejected".into(),
        Shape::TimeoutNow => "start an election".into(),
        Shape::Snapshot if kind == GuestKind::Snapshot => {
            return format!("{}snapshot up to {}{on_the_way}", snapshot_share(message), field("last"));
        }
        _ if kind == GuestKind::ReadIndex => "your commit index?".into(),
        _ if kind == GuestKind::ReadIndexReply => format!("readIndex {}", field("index")),
        _ if kind == GuestKind::Undescribed => return format!("a message from S{}{on_the_way}", exchange.from),
        _ => message.kind().chars().take(UNKNOWN_KIND_MAX).collect(),
    };
    format!("S{} says “{quote}”{on_the_way}", exchange.from)
}

/// Returns a prefix such as `40 % of a `, or nothing for the last chunk of a snapshot.
fn snapshot_share(chunk: &Message) -> String {
    let total_bytes = chunk.number("of").unwrap_or(0);
    match chunk.range_end("bytes") {
        Some(end) if end < total_bytes => format!("{} % of a ", end.saturating_mul(100) / total_bytes),
        _ => String::new(),
    }
}
