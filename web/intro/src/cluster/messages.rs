//! The messages on their way: their purpose, and the time that they take.

use super::{Cluster, Due, OTHER, SECOND};
use crate::scene::Wish;
use raftbox_abi::client::Reply;
use raftbox_event::{Cause, Endpoint, MessageName, Micros, NodeId};
use raftbox_explain::view::EventRef;
use raftbox_explain::view::message::{Message, Shape};
use raftbox_sim::engine::{Abort, Engine, Node as _};
use raftbox_sim::world::turn::Turn;

/// The purpose of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The reader's request.
    Ask,
    /// The answer "done".
    Done,
    /// Another answer, which the page does not show.
    Refusal,
    /// A heartbeat, or entries.
    Append {
        /// Whether the write of a client is in it.
        is_bright: bool,
        /// Whether that is only the write of the other client.
        is_other: bool,
    },
    /// The answer to it.
    Answer,
    /// A vote request.
    Vote,
    /// The answer to it.
    Voted(bool),
}

/// A message on its way.
#[derive(Clone, Debug)]
pub struct Flight {
    /// Its name.
    pub name: MessageName,
    /// Its purpose.
    pub kind: Kind,
    /// When it begins to move on the screen.
    pub leaves: Micros,
    /// When it arrives.
    pub arrives: Micros,
    /// Whether it meets a cut, so that it is lost.
    pub is_cut: bool,
}

impl<E: Engine<Turn>> Cluster<E> {
    /// A message was sent.
    pub(super) fn fly(&mut self, name: MessageName, bytes: &[u8]) {
        let kind = self.kind(name, bytes);
        let takes = if self.is_quick { SECOND / 1000 } else { self.takes(name, kind) };
        let mut flight = Flight { name, kind, leaves: self.now, arrives: self.now + takes, is_cut: false };
        if let Kind::Append { is_bright: true, .. } = kind {
            // The copies leave one after the other, so that they can be counted.
            flight.leaves += takes.saturating_sub(SECOND * 4 / 5) * 11 / 20;
        }
        if let (Endpoint::Node(from), Endpoint::Node(to)) = (name.from, name.to) {
            flight.is_cut = !self.reaches(from, to);
            if kind == Kind::Vote && self.scene.asks == Some(to) {
                self.schedule(flight.arrives.saturating_sub(SECOND / 25), Due::Question);
            }
        }
        let last = self.last.entry((name.from, name.to)).or_default();
        *last = flight.arrives.max(*last + 1);
        let arrives = *last;
        if arrives > flight.arrives {
            // A heartbeat is seen although the copy before it is not there yet.
            self.schedule(flight.arrives, Due::Seen(name));
        }
        self.schedule(arrives, Due::Arrive(name));
        self.flights.push(flight);
    }

    /// The purpose of a message. Messages between nodes are described by a node.
    fn kind(&mut self, name: MessageName, bytes: &[u8]) -> Kind {
        let (Endpoint::Node(from), Endpoint::Node(_)) = (name.from, name.to) else {
            return match name.from {
                Endpoint::Client(_) => Kind::Ask,
                Endpoint::Node(_) if matches!(Reply::decode(bytes), Some(Reply::Ok(_))) => Kind::Done,
                Endpoint::Node(_) => Kind::Refusal,
            };
        };
        let words = self.reader.describe(bytes).unwrap_or_default().into();
        let (sent, fates) = (EventRef::default(), Vec::new());
        let message = Message { name, operation: 0, bytes: bytes.len() as u64, words, grants: None, sent, fates };
        match message.shape() {
            Shape::Vote => Kind::Vote,
            Shape::VoteReply => Kind::Voted(message.has("granted")),
            Shape::Append(_) | Shape::Heartbeat => {
                let field = |name: &str| message.number(name).unwrap_or_default();
                let (before, entries) = (field("prev"), field("entries"));
                let sender = &self.nodes[from as usize - 1];
                // It may not be on the leader's own disk yet.
                let holds = |hash: u64| {
                    let index = (1..).zip(&sender.log).find(|(_, entry)| hash != 0 && entry.hash == hash);
                    index.is_some_and(|(index, _)| (before + 1..=before + entries).contains(&index))
                };
                let is_other = holds(self.other) && !holds(self.word);
                Kind::Append { is_bright: is_other || holds(self.word), is_other }
            }
            _ => Kind::Answer,
        }
    }

    /// How long a message takes. Messages of one kind arrive one after the other, so that they can be counted.
    fn takes(&self, name: MessageName, kind: Kind) -> Micros {
        let place = match (name.from, name.to) {
            (Endpoint::Node(from), Endpoint::Node(to)) => self.scene.place(from, to),
            // It overtakes the last copies, as the leader does not wait for them.
            _ if kind == Kind::Done => return SECOND * 13 / 20,
            // The other client is nearer, so that both writes can be seen.
            (Endpoint::Client(OTHER), _) => return SECOND * 9 / 20,
            _ => return SECOND * 19 / 20,
        };
        let (first, next, late) = match kind {
            Kind::Append { is_bright: true, .. } => (800, 550, self.scene.late),
            Kind::Vote => (700, 320, self.scene.late_votes),
            Kind::Append { .. } => (620, 50, 0),
            Kind::Answer => (350, 0, 0),
            _ => (600, 0, 0),
        };
        let is_last_copy = place > 1 && matches!(kind, Kind::Append { is_bright: true, .. });
        (first + next * place) * 1_000
            + if place > 0 { late } else { 0 }
            + if is_last_copy { self.scene.last_late } else { 0 }
    }

    pub(super) fn arrive(&mut self, name: MessageName) -> Result<(), Abort> {
        let flight = self.flights.iter().position(|flight| flight.name == name).map(|place| self.flights.remove(place));
        let is_cut = match (name.from, name.to, &flight) {
            (.., Some(flight)) => flight.is_cut,
            (Endpoint::Node(from), Endpoint::Node(to), None) => !self.reaches(from, to),
            _ => false,
        };
        if is_cut {
            return self.apply(&Cause::Lose { message: name, keep: false });
        }
        if let (Some(Flight { kind: Kind::Voted(true), .. }), Endpoint::Node(from), Endpoint::Node(to)) =
            (flight, name.from, name.to)
            && self.computer(to).campaigns_now()
        {
            self.computer_mut(to).votes.insert(from);
        }
        self.apply(&Cause::Deliver { message: name, copy: 0, keep: false, alterations: Vec::new() })
    }

    /// A message is lost.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn lose(&mut self, name: MessageName) -> Result<(), Abort> {
        self.flights.retain(|flight| flight.name != name);
        self.queue.retain(|_, due| !matches!(due, Due::Arrive(other) | Due::Seen(other) if *other == name));
        self.apply(&Cause::Lose { message: name, keep: false })
    }

    /// Cuts these nodes off from the others, or mends the network. In the chapter about that, the other client writes to a cut-off leader.
    pub fn cut(&mut self, side: &[NodeId]) {
        self.side = side.to_vec();
        if !side.is_empty() {
            (self.cuts, self.cut_at) = (self.cuts + 1, self.now);
        }
        if let Some(leader) = self.leader().map(|leader| leader.node)
            && !self.decides()
            && self.scene.other == "new"
        {
            self.schedule(self.now + SECOND / 2, Due::Wish(Wish::Other(leader)));
        }
        let is_across = |name: MessageName| match (name.from, name.to) {
            (Endpoint::Node(from), Endpoint::Node(to)) => {
                !side.is_empty() && side.contains(&from) != side.contains(&to)
            }
            _ => false,
        };
        self.flights.iter_mut().for_each(|flight| flight.is_cut |= is_across(flight.name));
    }
}
