//! The network of the introduction to Raft: classifies each message, chooses its delay, and delivers or drops it.
//!
//! The delays are chosen to be easy to watch. The copies of one broadcast arrive one after the other, so that the
//! reader of the page can count them. For a leader's AppendEntries with the reader's write, in a
//! [`Scene`](crate::scene::Scene) without extra delays:
//!
//! ```text
//! rank of the receiver   0       1        2       3
//! arrives after          0.8 s   1.35 s   1.9 s   2.45 s
//! ```

use super::{Cluster, Due, OTHER, SECOND};
use crate::scene::ScriptedEvent;
use raftbox_abi::client::Reply;
use raftbox_event::{Cause, Endpoint, MessageName, Micros, NodeId};
use raftbox_explain::view::EventRef;
use raftbox_explain::view::message::{Message, Shape};
use raftbox_sim::engine::{Abort, Engine, Node as _};
use raftbox_sim::world::turn::Turn;

const MILLISECOND: Micros = SECOND / 1000;
/// The delay of the first copy of a client's write.
const FIRST_COPY_DELAY: Micros = 800 * MILLISECOND;
/// Time stops this long before the arrival of the vote request that the reader answers.
const QUESTION_LEAD: Micros = 40 * MILLISECOND;

/// The purpose of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A client's request.
    Request,
    /// The answer "done" to a client.
    Done,
    /// Another answer to a client, which the page does not show.
    Refusal,
    /// AppendEntries, with or without entries.
    Append {
        /// Whether it has the write of a client.
        has_write: bool,
        /// Whether that is only the write of the other client, and not the reader's.
        is_other: bool,
    },
    /// The reply to AppendEntries.
    AppendReply,
    /// RequestVote.
    Vote,
    /// The reply to RequestVote, and whether it grants the vote.
    Voted(bool),
}

/// A message in flight.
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
    /// Whether a partition blocks its way, so that it is lost.
    pub is_cut: bool,
}

impl<E: Engine<Turn>> Cluster<E> {
    /// Puts a message that was just sent in flight, and schedules its arrival.
    pub(super) fn launch(&mut self, name: MessageName, bytes: &[u8]) {
        let kind = self.classify(name, bytes);
        let delay = if self.is_preparing { MILLISECOND } else { self.delay(name, kind) };
        let mut flight = Flight { name, kind, leaves: self.now, arrives: self.now + delay, is_cut: false };
        if let Kind::Append { has_write: true, .. } = kind {
            // On the screen, a later copy waits at its sender for 55 % of its additional delay.
            flight.leaves += delay.saturating_sub(FIRST_COPY_DELAY) * 55 / 100;
        }

        if let (Endpoint::Node(from), Endpoint::Node(to)) = (name.from, name.to) {
            flight.is_cut = !self.reaches(from, to);
            if kind == Kind::Vote && self.scene.reader_votes_for == Some(to) {
                self.schedule(flight.arrives.saturating_sub(QUESTION_LEAD), Due::Question);
            }
        }

        // A link delivers in order. A quick heartbeat can overtake a slow copy only on the screen.
        let last_arrival = self.last_arrivals.entry((name.from, name.to)).or_default();
        let delivered_at = flight.arrives.max(*last_arrival + 1);
        *last_arrival = delivered_at;
        if delivered_at > flight.arrives {
            self.schedule(flight.arrives, Due::AppearsToArrive(name));
        }
        self.schedule(delivered_at, Due::Arrive(name));
        self.flights.push(flight);
    }

    fn classify(&mut self, name: MessageName, bytes: &[u8]) -> Kind {
        let (Endpoint::Node(from), Endpoint::Node(_)) = (name.from, name.to) else {
            return match name.from {
                Endpoint::Client(_) => Kind::Request,
                Endpoint::Node(_) if matches!(Reply::decode(bytes), Some(Reply::Ok(_))) => Kind::Done,
                Endpoint::Node(_) => Kind::Refusal,
            };
        };

        // Only a node can decode Raft's messages. It describes them as text, which `Message` parses.
        let message = Message {
            name,
            operation: 0,
            bytes: bytes.len() as u64,
            words: self.describer.describe(bytes).unwrap_or_default().into(),
            grants: None,
            sent: EventRef::default(),
            fates: Vec::new(),
        };
        match message.shape() {
            Shape::Vote => Kind::Vote,
            Shape::VoteReply => Kind::Voted(message.has("granted")),
            Shape::Append(_) | Shape::Heartbeat => self.classify_append(from, &message),
            _ => Kind::AppendReply,
        }
    }

    fn classify_append(&self, leader: NodeId, message: &Message) -> Kind {
        let previous_index = message.number("prev").unwrap_or_default();
        let entry_count = message.number("entries").unwrap_or_default();
        let indices = previous_index + 1..=previous_index + entry_count;

        // Search the leader's whole log, because it sends entries before they are on its disk.
        let contains = |hash: u64| {
            let found = (1..).zip(&self.computer(leader).log).find(|(_, entry)| hash != 0 && entry.hash == hash);
            found.is_some_and(|(index, _)| indices.contains(&index))
        };
        let has_readers = contains(self.write_hash);
        let has_others = contains(self.other_hash);
        Kind::Append { has_write: has_readers || has_others, is_other: has_others && !has_readers }
    }

    fn delay(&self, name: MessageName, kind: Kind) -> Micros {
        let rank = match (name.from, name.to) {
            (Endpoint::Node(from), Endpoint::Node(to)) => self.scene.rank(from, to),
            // The answer overtakes the last copies, as the leader does not wait for them.
            _ if kind == Kind::Done => return 650 * MILLISECOND,
            // The other client is nearer, so that both writes can be seen.
            (Endpoint::Client(OTHER), _) => return 450 * MILLISECOND,
            _ => return 950 * MILLISECOND,
        };

        // `rank` is the receiver's position in the broadcast. An extra delay applies from `first_rank` on.
        let from_rank = |first_rank: u64, extra: Micros| if rank >= first_rank { extra } else { 0 };
        match kind {
            Kind::Append { has_write: true, .. } => {
                let extra = from_rank(1, self.scene.late_copies) + from_rank(2, self.scene.late_last_copies);
                FIRST_COPY_DELAY + 550 * rank * MILLISECOND + extra
            }
            Kind::Vote => (700 + 320 * rank) * MILLISECOND + from_rank(1, self.scene.late_votes),
            Kind::Append { .. } => (620 + 50 * rank) * MILLISECOND,
            Kind::AppendReply => 350 * MILLISECOND,
            _ => 600 * MILLISECOND,
        }
    }

    /// Delivers a message, unless it has met a partition.
    pub(super) fn arrive(&mut self, name: MessageName) -> Result<(), Abort> {
        // A message that has already arrived on the screen has no flight any more.
        let flight = self.flights.iter().position(|flight| flight.name == name).map(|index| self.flights.remove(index));
        let is_cut = match (name.from, name.to, &flight) {
            (.., Some(flight)) => flight.is_cut,
            (Endpoint::Node(from), Endpoint::Node(to), None) => !self.reaches(from, to),
            _ => false,
        };
        if is_cut {
            return self.apply(&Cause::Lose { message: name, keep: false });
        }

        // The page shows the votes of a candidate, which the node does not report.
        if flight.is_some_and(|flight| flight.kind == Kind::Voted(true))
            && let (Endpoint::Node(voter), Endpoint::Node(candidate)) = (name.from, name.to)
            && self.computer(candidate).campaigns_now()
        {
            self.computer_mut(candidate).votes.insert(voter);
        }
        self.apply(&Cause::Deliver { message: name, copy: 0, keep: false, alterations: Vec::new() })
    }

    /// Drops a message in flight.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn lose(&mut self, name: MessageName) -> Result<(), Abort> {
        self.flights.retain(|flight| flight.name != name);
        self.queue.retain(|_, due| !matches!(due, Due::Arrive(other) | Due::AppearsToArrive(other) if *other == name));
        self.apply(&Cause::Lose { message: name, keep: false })
    }

    /// Cuts these nodes off from the others. An empty list heals the network.
    pub fn cut(&mut self, side: &[NodeId]) {
        self.side = side.to_vec();
        if !side.is_empty() {
            self.cuts += 1;
            self.cut_at = self.now;
        }

        // In the chapter about partitions, the other client then sends its word, "new", to the cut-off leader.
        if let Some(leader) = self.leader().map(|leader| leader.node)
            && !self.leader_has_majority()
            && self.scene.other == "new"
        {
            self.schedule(self.now + SECOND / 2, Due::Scripted(ScriptedEvent::OtherWrites(leader)));
        }

        for flight in &mut self.flights {
            if let (Endpoint::Node(from), Endpoint::Node(to)) = (flight.name.from, flight.name.to)
                && side.contains(&from) != side.contains(&to)
            {
                flight.is_cut = true;
            }
        }
    }
}
