//! The messages in a picture, with their labels and fates.

use super::{Flight, Loss};
use crate::view::message::{Message, Shape, What};
use crate::view::{Recording, View};
use raftbox_abi::client::Attempt;
use raftbox_event::{Endpoint, Micros, Moot};
use std::sync::Arc;

/// The maximum number of messages in flight.
const FLIGHTS_MAX: usize = 400;
/// The approximate maximum of messages that have arrived.
const ARRIVED_MAX: usize = 48;
/// Messages with a longer flight are not shown after their arrival.
const FLIGHT: Micros = 50_000;

/// The messages in flight, and some that have arrived since then.
pub(super) fn flights(recording: &Recording, view: &View, since: Micros) -> Vec<Flight> {
    let (messages, Some(now)) = (&recording.tables().messages, view.after) else { return Vec::new() };
    let over = |message: &&Message| {
        let ended = message.fates.iter().rfind(|fate| fate.moment.event <= now.event);
        ended.is_some_and(|fate| fate.moment.at >= since) && !view.mail.contains(&message.name)
    };
    let recent = messages.sent_between(since.saturating_sub(FLIGHT), now.at + 1);
    let is_shown = |message: &&Message| messages.shape(message) != Shape::Quiet;
    let arrived = recent.iter().take_while(|message| message.sent.event <= now.event).filter(over).filter(is_shown);
    // If too many arrived, the picture shows an even selection, always the same one.
    let every = (arrived.clone().count() / ARRIVED_MAX + 1).next_power_of_two() as u64;
    let some = arrived.filter(|message| message.name.n.is_multiple_of(every));
    let held = view.mail.iter().filter_map(|name| messages.get(*name)).filter(is_shown);
    held.take(FLIGHTS_MAX).chain(some).map(|message| flight(recording, view, message, now.event)).collect()
}

fn flight(recording: &Recording, view: &View, message: &Message, event: u64) -> Flight {
    let (tables, name) = (recording.tables(), message.name);
    let (held, shape) = (view.mail.contains(&name), tables.messages.shape(message));
    let fate = if held { message.next(event) } else { message.fates.iter().rfind(|fate| fate.moment.event <= event) };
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
        term: message.number("term").filter(|_| !matches!(shape, Shape::Request | Shape::Reply)).unwrap_or(0),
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

/// The short label of a message's content.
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
