//! The part of the dialog "More…" for the selected message: its content, its outcome, and the actions on it.

use super::{Bounds, button, delay_of_millis, group, number_form};
use crate::page::stage::in_flight;
use crate::page::state::{Page, session};
use leptos::prelude::*;
use raftbox_event::MessageName;
use raftbox_explain::story::seconds;
use raftbox_scenario::step::{Act, Mail};

/// Says when a message arrives or is lost. Returns `None` if it is not in flight at the shown time.
fn describe_outcome(page: Page, message: MessageName) -> Option<String> {
    let picture = page.picture.read();
    let flight = picture.flights.iter().find(|flight| flight.name == message && flight.flies)?;
    let outcome = match (flight.ends, flight.lost) {
        (None, _) => "It is held, or its arrival isn't known yet.".to_owned(),
        (Some(at), Some(_)) => format!("It will be lost at {}.", seconds(at)),
        (Some(at), None) => format!("It arrives at {}.", seconds(at)),
    };

    let mut remarks = String::new();
    if flight.again {
        remarks += " A copy has arrived already.";
    }
    if flight.more {
        remarks += " Another copy will come.";
    }
    if flight.overtaken {
        remarks += " A later message has overtaken it.";
    }
    Some(format!("Sent at {}. {outcome}{remarks}", seconds(flight.sent)))
}

/// Shows a message with all actions on it.
pub(super) fn message_actions(page: Page, message: MessageName) -> AnyView {
    let content = session::with(|session| {
        session.recording().tables().messages.get(message).map(|message| message.words.to_string())
    });
    let act = |label: &str, act: Act| button(page, label, act);
    let deliver_in = move |millis: i64| {
        let arrival = page.time.get_untracked().saturating_add(millis.unsigned_abs() * 1000);
        in_flight::deliver_at(page, message, arrival);
    };

    view! {
        <p class="words">{content.flatten()}</p>
        <p class="faint" id="fate">{move || describe_outcome(page, message)}</p>
        {group("Message", view! {
            {act("Deliver now", Act::Deliver(message))}
            {act("Drop", Act::Drop(message))}
            {act("Hold", Act::Hold(Mail::One(message)))}
            {act("Duplicate", Act::Duplicate(message, delay_of_millis(5)))}
            {number_form("Arrive in, in ms", Bounds { initial: 10, min: 1, max: 60_000 }, "Apply", deliver_in)}
        })}
    }
    .into_any()
}
