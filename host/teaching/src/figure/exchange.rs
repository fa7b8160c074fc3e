//! Finds the messages between servers for a figure: whether they have arrived or are lost, and which reply they have
//! got.
//!
//! A figure shows one state of a run, its [`Scene`]. The recording also has later events, and these methods ignore
//! them.
//!
//! A *step* is one cause, such as the arrival of a message, with all effects that follow from it. A *note* is an effect
//! in which a server reports its state, for example why it has rejected a request.

use super::scene::Scene;
use raftbox_abi::Note;
use raftbox_abi::note::rpc::Rpc;
use raftbox_abi::note::{Body, Refusal};
use raftbox_event::{Cause, Effect, Endpoint, Event, Moot, NodeId};
use raftbox_explain::decision::Decision;
use raftbox_explain::view::Recording;
use raftbox_explain::view::message::{Message, Shape, What};
use std::ops::Range;

/// The most messages that are searched for a reply or an election.
const SEARCHED_MAX: usize = 5000;

/// A message between two servers.
#[derive(Clone, Copy)]
pub(super) struct Exchange<'a> {
    pub(super) message: &'a Message,
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    /// The event of its last arrival.
    pub(super) arrived: Option<u64>,
    pub(super) is_lost: bool,
}

impl Exchange<'_> {
    pub(super) fn term(&self) -> u64 {
        self.message.number("term").unwrap_or(0)
    }

    /// Whether it is an AppendEntries, with or without entries.
    pub(super) fn is_append(&self) -> bool {
        matches!(self.message.shape(), Shape::Heartbeat | Shape::Append(_))
    }
}

/// Whether an event begins a step. `Decide` injects a fault in the middle of one.
pub(crate) fn begins_step(event: &Event<'_>) -> bool {
    matches!(event, Event::Cause(cause) if !matches!(cause, Cause::Decide { .. }))
}

impl<'a> Scene<'a> {
    /// Returns a message with what has become of it so far, if both of its ends are servers.
    fn exchange(&self, message: &'a Message) -> Option<Exchange<'a>> {
        let (Endpoint::Node(from), Endpoint::Node(to)) = (message.name.from, message.name.to) else { return None };
        if self.view.node(from).is_none() || self.view.node(to).is_none() {
            return None;
        }

        // A message can have several fates, because the network duplicates it. With `keep`, a copy stays on its way.
        let mut fates = message.fates.iter().filter(|fate| fate.moment.event < self.events);
        let arrived =
            fates.clone().rfind(|fate| matches!(fate.what, What::Arrives { .. })).map(|fate| fate.moment.event);
        let is_lost = arrived.is_none() && fates.any(|fate| !fate.keep && fate.what != What::Ignored(Moot::NodePaused));
        Some(Exchange { message, from, to, arrived, is_lost })
    }

    /// Returns the messages that have been sent, in order.
    fn sent(&self) -> &'a [Message] {
        let all = self.recording.tables().messages.all();
        &all[..all.partition_point(|message| message.sent.event < self.events)]
    }

    /// Returns the last messages between servers, the newest first.
    pub(super) fn last_sent(&self) -> impl Iterator<Item = Exchange<'a>> {
        self.sent().iter().rev().take(SEARCHED_MAX).filter_map(|message| self.exchange(message))
    }

    /// Returns the messages that leave, arrive or get lost from an event on, once for each of these events.
    pub(super) fn exchanges(&self, since: u64) -> impl Iterator<Item = Exchange<'a>> {
        let events = self.recording.iter(since).take_while(|(moment, _)| moment.event < self.events);
        events.filter_map(|(_, event)| match event {
            Event::Effect(Effect::Sent { message, .. })
            | Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. }) => {
                self.exchange(self.recording.tables().messages.get(message)?)
            }
            _ => None,
        })
    }

    /// Returns the content of a message as its sender has noted it, if it asks for a vote or answers such a request.
    pub(super) fn vote_rpc(&self, message: &Message) -> Option<Rpc> {
        self.recording.tables().messages.ballot(message)
    }

    /// Returns the first fitting message that the receiver has sent back since the request arrived.
    pub(super) fn reply(&self, request: &Exchange<'_>, fits: &dyn Fn(&Message) -> bool) -> Option<Exchange<'a>> {
        let arrived = request.arrived?;
        let name = request.message.name;
        let sent = self.sent();
        let mut later = sent[sent.partition_point(|message| message.sent.event < arrived)..].iter().take(SEARCHED_MAX);
        let is_reply =
            |message: &&Message| message.name.from == name.to && message.name.to == name.from && fits(message);
        self.exchange(later.find(is_reply)?)
    }

    /// Returns the reply to an append.
    pub(super) fn append_reply(&self, append: &Exchange<'_>) -> Option<Exchange<'a>> {
        self.reply(append, &|message| message.shape() == Shape::AppendReply)
    }

    /// Returns the decisions from an event on.
    pub(super) fn decisions(&self, since: u64) -> &'a [Decision] {
        self.recording.tables().decisions.during(since..self.events)
    }

    /// Returns the notes in some events, each with its server.
    pub(super) fn notes(&self, events: Range<u64>) -> impl Iterator<Item = (NodeId, Body)> {
        let events = self.recording.iter(events.start).take_while(move |(moment, _)| moment.event < events.end);
        events.filter_map(|(_, event)| match event {
            Event::Effect(Effect::Note { node, kind, body }) if self.view.node(node).is_some() => {
                Some((node, Note::decode(kind, body)?.body))
            }
            _ => None,
        })
    }

    /// Returns the reason that the receiver has noted for its rejection of a message.
    pub(super) fn refusal(&self, request: &Exchange<'_>) -> Option<Refusal> {
        let arrived = request.arrived?;
        let step = arrived..step_end(self.recording, arrived).min(self.events);
        let decision = self.recording.tables().decisions.last_refusal(request.to, request.from, step)?;
        Some(decision.refused()?.refusal)
    }
}

/// Returns the number of events up to the end of the step that has this event.
pub(super) fn step_end(recording: &Recording, event: u64) -> u64 {
    let next = recording.iter(event.saturating_add(1)).find(|(_, event)| begins_step(event));
    next.map_or(recording.events(), |(moment, _)| moment.event)
}
