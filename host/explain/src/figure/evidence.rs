//! The evidence of a decision: the messages that led to it, and the values that a server compared.
//!
//! | file | decision |
//! |---|---|
//! | `votes` | a server grants or denies its vote, and a candidate counts |
//! | `appends` | a follower accepts or rejects entries, and a leader counts their copies |
//! | `reads` | a server answers a read |

mod appends;
mod reads;
mod votes;

use super::exchange::{Exchange, SEARCHED};
use super::{Arrow, RpcLabel, Scene, Token};
use crate::view::message::Shape;
use crate::view::tally::Tally;
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_check::Breach;
use raftbox_event::NodeId;
use raftbox_observe::members::{Members, NodeSet};
use raftbox_scenario::teaching::Decision;
use std::collections::BTreeMap;

/// The evidence of a decision.
#[derive(Default)]
pub(super) struct DecisionNotes {
    pub(super) notes: BTreeMap<NodeId, Vec<Token>>,
    /// The index that each server compares, and whether the result is good.
    pub(super) compared: BTreeMap<NodeId, (u64, bool)>,
    pub(super) arrows: Vec<Arrow>,
    pub(super) rpc: Option<RpcLabel>,
    pub(super) counted: Vec<NodeId>,
}

impl DecisionNotes {
    /// Adds a message, and the note of its receiver. A lost message has a note of its own.
    fn receive(&mut self, exchange: &Exchange<'_>, note: Vec<Token>) {
        let Exchange { from, to, is_lost, .. } = *exchange;
        let own = RpcLabel::of(exchange);
        self.rpc = if self.arrows.is_empty() { own } else { self.rpc.take().and_then(|all| all.shared_with(&own?)) };
        self.arrows.push(Arrow { from, to, lost: is_lost });
        self.notes.insert(to, if is_lost { vec![Token::Fault("message lost".into())] } else { note });
    }
}

fn text(words: impl Into<String>) -> Token {
    Token::Text(words.into())
}

/// The end of a note about a decision that looks right, and that the judge rejects.
fn breaks(breach: &Breach) -> String {
    match &*breach.property {
        "saved-before-reply" => "but before it saves".into(),
        "keeps-matching-entries" => "but deletes".into(),
        rule => format!("but breaks {rule}"),
    }
}

/// The servers that agree, among the voters that a server knows.
fn tally(scene: &Scene<'_>, id: NodeId, agree: impl IntoIterator<Item = NodeId>) -> Tally {
    let (voters, outgoing) = scene.view.voters(id);
    let [voters, outgoing] = [voters, outgoing].map(NodeSet::from_iter);
    let members = Members { voters, outgoing, ..Members::default() };
    Tally { members, nodes: NodeSet::from_iter(agree) & members.voting() }
}

/// Whether the figure explains without an arrow that a message does not arrive.
fn is_hopeless(scene: &Scene<'_>, Exchange { from, to, arrived, .. }: &Exchange<'_>) -> bool {
    arrived.is_none() && (!scene.view.is_up(*to) || scene.is_cut(*from, *to) && scene.is_cut(*to, *from))
}

/// Returns the weightiest decision from an event on.
fn decision(scene: &Scene<'_>, since: u64) -> Decision {
    let leads = |id| scene.node(id).noted.role == Some(Role::Leader);
    let weigh = |(id, body): (NodeId, Body)| match body {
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
    let weightiest = scene.notes(since..scene.events).filter_map(weigh).max_by_key(|(weight, _)| *weight);
    weightiest.map_or(Decision::Nothing, |(_, decision)| decision)
}

/// Returns the evidence of the subject's decision, from an event on.
pub(super) fn of(scene: &Scene<'_>, since: u64) -> DecisionNotes {
    let mut evidence = DecisionNotes::default();
    match scene.subject.decision.unwrap_or_else(|| decision(scene, since)) {
        Decision::Nothing => {}
        Decision::Votes(term) => votes::add(&mut evidence, scene, term, since),
        Decision::Append => appends::add(&mut evidence, scene, since),
        Decision::Copies(leader) => appends::add_copies(&mut evidence, scene, leader, since),
        Decision::Read => reads::add(&mut evidence, scene),
        Decision::Snapshot => {
            let parts =
                scene.exchanges(since).filter(|one| one.message.kind() == "snapshot" && !is_hopeless(scene, one));
            for part in BTreeMap::from_iter(parts.map(|one| (one.to, one))).values() {
                let has_it = part.message.number("last").is_some_and(|last| last < scene.log(part.to).first());
                let fate = if has_it { Token::Good("installed".into()) } else { text("– not installed") };
                evidence.receive(part, [text(words(part))].into_iter().chain(part.arrived.map(|_| fate)).collect());
            }
        }
        Decision::Message(from, to) => {
            let is_on_link = |one: &Exchange<'_>| (one.from, one.to) == (from, to);
            let arrived = scene.exchanges(since).filter(|one| is_on_link(one) && one.arrived.is_some());
            let mut sent = scene.sent().iter().rev().take(SEARCHED).filter_map(|message| scene.exchange(message));
            let is_delayed = |one: &Exchange<'_>| {
                matches!(one.message.shape(), Shape::Append(_)) && one.arrived.is_none() && !one.is_lost
            };
            let delayed =
                sent.clone().filter(is_on_link).take_while(|one| one.message.sent.event >= since).find(is_delayed);
            match delayed.or_else(|| arrived.max_by_key(|one| one.arrived)).or_else(|| sent.find(is_on_link)) {
                Some(one) if matches!(one.message.shape(), Shape::Heartbeat | Shape::Append(_)) => {
                    appends::add_one(&mut evidence, scene, &one);
                }
                Some(one) => evidence.receive(&one, vec![text(words(&one))]),
                None => {}
            }
        }
    }
    for (id, body) in scene.notes(since..scene.events).filter(|_| scene.subject.decision != Some(Decision::Nothing)) {
        evidence.notes.extend(refusal(&body).map(|words| (id, vec![Token::Bad(words)])));
    }
    evidence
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
    let (message, term) = (exchange.message, exchange.term());
    let number = |name| message.number(name).unwrap_or(0);
    let has = |flag| message.words.split(' ').any(|word| word == flag);
    let way = if exchange.arrived.is_none() { " on the way" } else { "" };
    let words = match message.shape() {
        Shape::Vote => format!("vote for me in term {term}"),
        Shape::PreVote => "would you vote for me?".into(),
        Shape::VoteReply | Shape::PreVoteReply => format!("{}, term {term}", if has("granted") { "yes" } else { "no" }),
        Shape::AppendReply if has("stale") => format!("term {term}"),
        Shape::AppendReply if has("ok") => format!("stored up to {}", number("match")),
        Shape::AppendReply if has("short") => format!("my log ends at {}", number("last")),
        Shape::AppendReply if let Some((_, term)) = exchange.position("prev") => {
            format!("my term {term} begins at {}", number("first"))
        }
        Shape::AppendReply => "rejected".into(),
        Shape::TimeoutNow => "start an election".into(),
        Shape::Snapshot if message.kind() == "snapshot" => {
            let end = message.fields().find(|(name, _)| *name == "bytes").and_then(|(_, bytes)| bytes.split_once(".."));
            let part = end.and_then(|(_, end)| end.parse::<u64>().ok()).filter(|end| *end < number("of"));
            let part =
                part.map(|end| format!("{} % of a ", end.saturating_mul(100) / number("of"))).unwrap_or_default();
            return format!("{part}snapshot up to {}{way}", number("last"));
        }
        _ if message.kind() == "read-index" => "your commit index?".into(),
        _ if message.kind() == "read-index-reply" => format!("readIndex {}", number("index")),
        // Without a description, a message has only its size.
        _ if message.kind().parse::<u64>().is_ok() => return format!("a message from S{}{way}", exchange.from),
        _ => message.kind().chars().take(20).collect(),
    };
    format!("S{} says “{words}”{way}", exchange.from)
}
