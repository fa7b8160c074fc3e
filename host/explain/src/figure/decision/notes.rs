//! The notes and arrows that explain a decision, and the helpers that all kinds of decisions share.

use crate::figure::exchange::Exchange;
use crate::figure::model::{Arrow, RpcLabel, Token};
use crate::figure::scene::Scene;
use crate::view::tally::Tally;
use raftbox_check::Breach;
use raftbox_event::NodeId;
use raftbox_observe::members::{Members, NodeSet};
use std::collections::BTreeMap;

/// The parts of a figure that explain a decision.
#[derive(Default)]
pub(in crate::figure) struct DecisionNotes {
    /// The note beside each row.
    pub(in crate::figure) notes: BTreeMap<NodeId, Vec<Token>>,
    /// The index that each server compares, and whether the result is good.
    pub(in crate::figure) compared: BTreeMap<NodeId, (u64, bool)>,
    pub(in crate::figure) arrows: Vec<Arrow>,
    pub(in crate::figure) rpc: Option<RpcLabel>,
    /// The servers whose copies a leader counts.
    pub(in crate::figure) counted: Vec<NodeId>,
}

impl DecisionNotes {
    /// Adds a message, and the note of its receiver. A lost message has a note of its own.
    pub(super) fn receive(&mut self, exchange: &Exchange<'_>, note: Vec<Token>) {
        let Exchange { from, to, is_lost, .. } = *exchange;
        let own = RpcLabel::of(exchange);
        // The label has only what is true of all arrows.
        self.rpc = if self.arrows.is_empty() { own } else { self.rpc.take().and_then(|all| all.shared_with(&own?)) };
        self.arrows.push(Arrow { from, to, lost: is_lost });
        self.notes.insert(to, if is_lost { vec![Token::Fault("message lost".into())] } else { note });
    }
}

pub(super) fn text(words: impl Into<String>) -> Token {
    Token::Text(words.into())
}

/// The end of a note about a decision that looks right, and that the judge rejects.
pub(super) fn breaks(breach: &Breach) -> String {
    match &*breach.property {
        "saved-before-reply" => "but before it saves".into(),
        "keeps-matching-entries" => "but deletes".into(),
        rule => format!("but breaks {rule}"),
    }
}

/// The servers that agree, among the voters that a server knows.
pub(super) fn tally(scene: &Scene<'_>, id: NodeId, agree: impl IntoIterator<Item = NodeId>) -> Tally {
    let (voters, outgoing) = scene.view.voters(id);
    let [voters, outgoing] = [voters, outgoing].map(NodeSet::from_iter);
    let members = Members { voters, outgoing, ..Members::default() };
    Tally { members, nodes: NodeSet::from_iter(agree) & members.voting() }
}

/// Whether a message cannot arrive, because its receiver is down or cut off. The figure shows that without an arrow.
pub(super) fn is_hopeless(scene: &Scene<'_>, Exchange { from, to, arrived, .. }: &Exchange<'_>) -> bool {
    arrived.is_none() && (!scene.view.is_up(*to) || scene.are_apart(*from, *to))
}
