//! The messages in a picture, with their labels and fates.

use crate::view::message::{Message, Shape, What};
use crate::view::{Recording, View};
use raftbox_abi::client::Attempt;
use raftbox_event::{Endpoint, MessageName, Micros, Moot};
use serde::{Serialize, Serializer};
use std::sync::Arc;

/// The maximum number of messages in flight.
const FLIGHTS_MAX: usize = 400;
/// The approximate maximum of messages that have arrived.
const ARRIVED_MAX: usize = 48;
/// Messages with a longer flight are not shown after their arrival.
const FLIGHT: Micros = 50_000;

/// The reason why a message is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Loss {
    /// The link is cut.
    Cut,
    /// The receiver is down.
    Down,
    /// The network loses it.
    Lost,
}

/// A message in flight, or one that has just arrived.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Flight {
    /// Its name.
    #[serde(serialize_with = "display")]
    pub name: MessageName,
    /// The sender.
    #[serde(serialize_with = "display")]
    pub from: Endpoint,
    /// The receiver.
    #[serde(serialize_with = "display")]
    pub to: Endpoint,
    /// Its kind.
    #[serde(serialize_with = "shape")]
    pub shape: Shape,
    /// The short label of its content; empty if it has nothing new.
    pub text: String,
    /// Whether it grants or rejects something.
    pub grants: Option<bool>,
    /// Its term; 0 if it has none.
    pub term: u64,
    /// Whether it is in flight.
    pub flies: bool,
    /// The time of its start.
    pub sent: Micros,
    /// The time of its arrival or loss, if that is known.
    pub ends: Option<Micros>,
    /// The reason why it is lost, if it is.
    pub lost: Option<Loss>,
    /// Whether a copy has already arrived.
    pub again: bool,
    /// Whether another copy will arrive later.
    #[serde(skip)]
    pub more: bool,
    /// Whether a later message on its link has arrived.
    pub overtaken: bool,
    /// Its content.
    #[serde(skip)]
    pub words: Arc<str>,
}

fn display<T: std::fmt::Display, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn shape<S: Serializer>(shape: &Shape, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(match shape {
        Shape::PreVote => "prevote",
        Shape::Vote => "vote",
        Shape::PreVoteReply | Shape::VoteReply => "answer",
        Shape::Heartbeat => "beat",
        Shape::Append(_) => "append",
        Shape::AppendReply => "ack",
        Shape::Snapshot => "snapshot",
        Shape::TimeoutNow => "lead",
        Shape::Request => "ask",
        Shape::Reply => "reply",
        Shape::Other => "other",
        Shape::Data | Shape::Connection | Shape::Quiet => "data",
    })
}

impl Flight {
    /// Its name, its content and its fate.
    #[must_use]
    pub fn told(&self) -> String {
        let lost = if self.lost.is_some() { "; it will be lost" } else { "" };
        let again = if self.again { "; a copy has already arrived" } else { "" };
        let more = if self.more { "; another copy will arrive" } else { "" };
        format!("{}: {}{lost}{again}{more}", self.name, self.words)
    }
}

/// Draws the messages in flight, and some that have arrived since the time `since`.
pub(super) fn draw(recording: &Recording, view: &View, since: Micros) -> Vec<Flight> {
    let Some(now) = view.after else { return Vec::new() };
    let messages = &recording.tables().messages;
    let has_just_ended = |message: &&Message| {
        message.last_fate(now.event).is_some_and(|fate| fate.moment.at >= since) && !view.mail.contains(&message.name)
    };
    let recent = messages.sent_between(since.saturating_sub(FLIGHT), now.at + 1);
    let is_shown = |message: &&Message| messages.shape(message) != Shape::Quiet;
    let arrived =
        recent.iter().take_while(|message| message.sent.event <= now.event).filter(has_just_ended).filter(is_shown);
    // If too many arrived, the picture shows an even selection, always the same one.
    let every = (arrived.clone().count() / ARRIVED_MAX + 1).next_power_of_two() as u64;
    let some = arrived.filter(|message| message.name.n.is_multiple_of(every));
    let held = view.mail.iter().filter_map(|name| messages.get(*name)).filter(is_shown);
    held.take(FLIGHTS_MAX).chain(some).map(|message| flight(recording, view, message, now.event)).collect()
}

fn flight(recording: &Recording, view: &View, message: &Message, event: u64) -> Flight {
    let (tables, name) = (recording.tables(), message.name);
    let (held, shape) = (view.mail.contains(&name), tables.messages.shape(message));
    let fate = if held { message.next(event) } else { message.last_fate(event) };
    let lost = |what: What| match what {
        What::Arrives { .. } => None,
        What::Lost if view.cuts.is_cut(name.from, name.to) => Some(Loss::Cut),
        What::Ignored(Moot::NodeDown) => Some(Loss::Down),
        What::Lost | What::Ignored(_) => Some(Loss::Lost),
    };
    Flight {
        name,
        from: name.from,
        to: name.to,
        shape,
        text: text(recording, message),
        grants: message.grants,
        term: if matches!(shape, Shape::Request | Shape::Reply) { 0 } else { message.number("term").unwrap_or(0) },
        flies: held,
        sent: message.sent.at,
        ends: fate.map(|fate| fate.moment.at),
        lost: fate.and_then(|fate| lost(fate.what)),
        again: held && message.has_arrived(event),
        more: held && fate.is_some_and(|fate| fate.keep && lost(fate.what).is_none()),
        overtaken: held && tables.messages.is_overtaken(name, event),
        words: Arc::clone(&message.words),
    }
}

/// The short label of a message's content. An append and its confirmation have the label of their last entry.
fn text(recording: &Recording, message: &Message) -> String {
    if let Some(label) = recording.tables().messages.label(message) {
        return label.into();
    }
    let entries = &recording.tables().entries;
    let term = message.number("term").unwrap_or(0);
    let entry = |index: u64| entries.newest(index, term).map(|term| entries.label(index, term));
    let asked = |client| entries.asked(client, Attempt::unpack(message.operation).operation);
    let text = match (message.shape(), message.name.from) {
        (Shape::Append(count), _) => message.number("prev").and_then(|previous| entry(previous + count)),
        (Shape::AppendReply, _) if recording.tables().messages.confirms(message.name) => {
            message.number("match").and_then(entry)
        }
        (Shape::Request, Endpoint::Client(client)) => asked(client),
        _ => None,
    };
    text.unwrap_or_default()
}
