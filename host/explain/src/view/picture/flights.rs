//! Chooses and describes the messages that the browser draws between the nodes, in the picture after one event.
//!
//! A [`Flight`] is one such message. The page moves it from its sender to its receiver between the times `sent` and
//! `ends`. Messages that have just arrived are included too, because the page lets them fade out.
//!
//! The [`Recording`] has the whole run, so it also knows the future of a message. A *fate* is one arrival or loss. A
//! message has several if the network duplicates it:
//!
//! ```text
//! 10 ms   S1 sends an append      a picture now has  flies, ends = 12 ms, more
//! 12 ms   a copy arrives at S2    a picture now has  flies, ends = 15 ms, again
//! 15 ms   the last copy arrives   a picture now has  ends = 15 ms
//! ```

use crate::view::message::{Message, Shape, What};
use crate::view::{Recording, Tables, View};
use raftbox_abi::client::Attempt;
use raftbox_event::{Endpoint, MessageName, Micros, Moot};
use serde::{Serialize, Serializer};
use std::sync::Arc;

/// The most messages in flight that a picture shows.
const FLIGHTS_MAX: usize = 400;
/// About the most messages that a picture shows after their arrival.
const ARRIVED_MAX: usize = 48;
/// The search for arrived messages looks back this far for their sends. It can miss a slower message.
const FLIGHT_TIME_MAX: Micros = 50_000;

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
    /// Its sender, its receiver, and its number on that link.
    #[serde(serialize_with = "serialize_as_text")]
    pub name: MessageName,
    /// The sender.
    #[serde(serialize_with = "serialize_as_text")]
    pub from: Endpoint,
    /// The receiver.
    #[serde(serialize_with = "serialize_as_text")]
    pub to: Endpoint,
    /// Its kind, such as a vote request or an append.
    #[serde(serialize_with = "serialize_shape")]
    pub shape: Shape,
    /// The short label of its content; empty if it has nothing new.
    pub text: String,
    /// For a reply: `true` if it grants or confirms, and `false` if it rejects.
    pub grants: Option<bool>,
    /// Its term; 0 if it has none.
    pub term: u64,
    /// Whether it is in flight.
    pub flies: bool,
    /// The time at which it was sent.
    pub sent: Micros,
    /// The time of its arrival or loss, if that is known.
    pub ends: Option<Micros>,
    /// The reason why it is lost or will be lost, if it does not arrive.
    pub lost: Option<Loss>,
    /// Whether a copy has already arrived.
    pub again: bool,
    /// Whether another copy will arrive later.
    #[serde(skip)]
    pub more: bool,
    /// Whether a later message on its link has arrived.
    pub overtaken: bool,
    /// The description of its content.
    #[serde(skip)]
    pub words: Arc<str>,
}

fn serialize_as_text<T: std::fmt::Display, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

/// Writes the name by which the page chooses the look of a message.
#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn serialize_shape<S: Serializer>(shape: &Shape, serializer: S) -> Result<S::Ok, S::Error> {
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
    /// Describes it in one line: its name, its content, and whether it is lost or duplicated.
    #[must_use]
    pub fn told(&self) -> String {
        let lost = if self.lost.is_some() { "; it will be lost" } else { "" };
        let again = if self.again { "; a copy has already arrived" } else { "" };
        let more = if self.more { "; another copy will arrive" } else { "" };
        format!("{}: {}{lost}{again}{more}", self.name, self.words)
    }
}

/// Returns the messages in flight, and some that have arrived or were lost since the time `since`.
pub(super) fn draw(recording: &Recording, view: &View, since: Micros) -> Vec<Flight> {
    let Some(now) = view.after else { return Vec::new() };
    let messages = &recording.tables().messages;

    // A quiet message is a packet that only acknowledges or probes.
    let is_shown = |message: &&Message| messages.shape(message) != Shape::Quiet;
    let in_flight = view.mail.iter().filter_map(|name| messages.get(*name)).filter(is_shown).take(FLIGHTS_MAX);

    let has_just_ended = |message: &&Message| {
        let is_in_flight = view.mail.contains(&message.name);
        !is_in_flight && message.last_fate(now.event).is_some_and(|fate| fate.moment.at >= since)
    };
    let ended = messages
        .sent_between(since.saturating_sub(FLIGHT_TIME_MAX), now.at + 1)
        .iter()
        .take_while(|message| message.sent.event <= now.event)
        .filter(has_just_ended)
        .filter(is_shown);

    // If too many have ended, keep only every second, fourth, … message of each link. With a power of two, the next
    // picture keeps the same messages or half of them, so they do not flicker.
    let stride = (ended.clone().count() / ARRIVED_MAX + 1).next_power_of_two() as u64;
    let ended = ended.filter(|message| message.name.n.is_multiple_of(stride));

    in_flight.chain(ended).map(|message| to_flight(recording, view, message, now.event)).collect()
}

/// Describes a message as it is after an event.
fn to_flight(recording: &Recording, view: &View, message: &Message, event: u64) -> Flight {
    let messages = &recording.tables().messages;
    let name = message.name;
    let shape = messages.shape(message);
    let is_of_client = matches!(shape, Shape::Request | Shape::Reply);

    // A message in flight moves towards its next fate. Any other has ended with its last one.
    let is_in_flight = view.mail.contains(&name);
    let fate = if is_in_flight { message.next(event) } else { message.last_fate(event) };
    let loss = fate.and_then(|fate| match fate.what {
        What::Arrives { .. } => None,
        What::Lost if view.cuts.is_cut(name.from, name.to) => Some(Loss::Cut),
        What::Ignored(Moot::NodeDown) => Some(Loss::Down),
        What::Lost | What::Ignored(_) => Some(Loss::Lost),
    });
    let network_keeps_copy = fate.is_some_and(|fate| fate.keep);

    Flight {
        name,
        from: name.from,
        to: name.to,
        shape,
        text: short_label(recording, message).unwrap_or_default(),
        grants: message.grants,
        term: if is_of_client { 0 } else { message.number("term").unwrap_or(0) },
        flies: is_in_flight,
        sent: message.sent.at,
        ends: fate.map(|fate| fate.moment.at),
        lost: loss,
        again: is_in_flight && message.has_arrived(event),
        more: is_in_flight && network_keeps_copy && loss.is_none(),
        overtaken: is_in_flight && messages.is_overtaken(name, event),
        words: Arc::clone(&message.words),
    }
}

/// Returns the label of a message, such as `x=9`. An append and its confirmation have that of their last entry.
fn short_label(recording: &Recording, message: &Message) -> Option<String> {
    let Tables { messages, entries, .. } = recording.tables();
    if let Some(label) = messages.label(message) {
        return Some(label.into());
    }

    // `number` reads a field from the description of a message, such as `append term=2 prev=6`.
    let sender_term = message.number("term").unwrap_or(0);
    let index = match (message.shape(), message.name.from) {
        (Shape::Append(entry_count), _) => message.number("prev")? + entry_count,
        (Shape::AppendReply, _) if messages.confirms(message.name) => message.number("match")?,
        (Shape::Request, Endpoint::Client(client)) => {
            return entries.asked(client, Attempt::unpack(message.operation).operation);
        }
        _ => return None,
    };

    // The description lacks the term of the entry, but that cannot exceed the sender's.
    let entry_term = entries.newest(index, sender_term)?;
    Some(entries.label(index, entry_term))
}
