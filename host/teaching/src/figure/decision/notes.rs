//! The notes and arrows with which a figure explains a decision, such as a vote or a commit.
//!
//! A figure has a row for each server. A note is the short text beside a row, such as "already voted for S2 ✗ no". An
//! arrow is a message between two rows. The files beside this one each fill [`DecisionNotes`] for one kind of decision.

use crate::figure::exchange::Exchange;
use crate::figure::model::{Arrow, RpcLabel, Token};
use crate::figure::scene::Scene;
use raftbox_check::Breach;
use raftbox_event::NodeId;
use std::collections::BTreeMap;

/// The parts of a figure that explain a decision.
#[derive(Default)]
pub(in crate::figure) struct DecisionNotes {
    /// The note beside each row.
    pub(in crate::figure) notes: BTreeMap<NodeId, Vec<Token>>,
    /// The log index that each server compares, and whether the result is good.
    pub(in crate::figure) compared: BTreeMap<NodeId, (u64, bool)>,
    pub(in crate::figure) arrows: Vec<Arrow>,
    /// The one label of all arrows, such as "RequestVote: term 3".
    pub(in crate::figure) rpc: Option<RpcLabel>,
    /// The servers whose copies a leader counts.
    pub(in crate::figure) counted: Vec<NodeId>,
}

impl DecisionNotes {
    /// Adds the arrow of a message, and the note of its receiver. If the message is lost, the note says only that.
    pub(super) fn add_message(&mut self, exchange: &Exchange<'_>, note: Vec<Token>) {
        // The label keeps only what is true of all arrows.
        self.rpc = match (self.rpc.take(), RpcLabel::describe(exchange)) {
            (_, label) if self.arrows.is_empty() => label,
            (Some(earlier), Some(label)) => earlier.shared_with(&label),
            _ => None,
        };

        let Exchange { from, to, is_lost, .. } = *exchange;
        self.arrows.push(Arrow { from, to, lost: is_lost });
        self.notes.insert(to, if is_lost { vec![Token::Fault("message lost".into())] } else { note });
    }
}

pub(super) fn text(words: impl Into<String>) -> Token {
    Token::Text(words.into())
}

/// Returns the end of a note about a decision that looks right, but violates a property.
pub(super) fn describe_breach(breach: &Breach) -> String {
    match &*breach.property {
        "saved-before-reply" => "but before it saves".into(),
        "keeps-matching-entries" => "but deletes".into(),
        rule => format!("but breaks {rule}"),
    }
}

/// Whether the receiver of a message that has not arrived is down or cut off. The figure shows that without an arrow.
pub(super) fn cannot_arrive(scene: &Scene<'_>, Exchange { from, to, arrived, .. }: &Exchange<'_>) -> bool {
    arrived.is_none() && (!scene.view.is_up(*to) || scene.are_apart(*from, *to))
}
