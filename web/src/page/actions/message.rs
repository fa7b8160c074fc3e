//! All that can be done to a message on its way.

use super::{button, group, later, number};
use crate::page::stage::in_flight;
use crate::page::state::{Page, session};
use leptos::prelude::*;
use raftbox_event::MessageName;
use raftbox_explain::timeline::seconds;
use raftbox_scenario::step::{Act, Mail};

/// What becomes of it, in words; `None` if it is not on its way.
fn fate(page: Page, message: MessageName) -> Option<String> {
    let picture = page.picture.read();
    let flight = picture.flights.iter().find(|flight| flight.name == message && flight.flies)?;
    let ends = match (flight.ends, flight.lost) {
        (None, _) => "It is held, or its arrival isn't known yet.".to_owned(),
        (Some(at), Some(_)) => format!("It will be lost at {}.", seconds(at)),
        (Some(at), None) => format!("It arrives at {}.", seconds(at)),
    };
    let besides = [
        (flight.again, " A copy has arrived already."),
        (flight.more, " Another copy will come."),
        (flight.overtaken, " A later message has overtaken it."),
    ];
    let besides: String = besides.iter().filter(|(is, _)| *is).map(|(_, words)| *words).collect();
    Some(format!("Sent at {}. {ends}{besides}", seconds(flight.sent)))
}

/// All that can be done to a message.
pub(super) fn message(page: Page, message: MessageName) -> AnyView {
    let words = session::with(|session| {
        session.recording().tables().messages.get(message).map(|message| message.words.to_string())
    });
    let act = |label: &str, act: Act| button(page, label, act);
    let arrive = move |millis: i64| {
        in_flight::arrive(page, message, page.time.get_untracked().saturating_add(millis.unsigned_abs() * 1000));
    };
    view! {
        <p class="words">{words.flatten()}</p>
        <p class="faint" id="fate">{move || fate(page, message)}</p>
        {group("Message", view! {
            {act("Deliver now", Act::Deliver(message))}
            {act("Drop", Act::Drop(message))}
            {act("Hold", Act::Hold(Mail::One(message)))}
            {act("Duplicate", Act::Duplicate(message, later(5)))}
            {number("Arrive in, in ms", [10, 1, 60_000], "Apply", arrive)}
        })}
    }
    .into_any()
}
