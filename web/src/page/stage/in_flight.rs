//! Messages on their way, moved by keys: one is chosen after the other, and arrives sooner or later.

use crate::page::state::{Page, Selected, around, branches};
use leptos::prelude::*;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::Span;
use raftbox_event::{MessageName, Micros};
use raftbox_explain::view::picture::Flight;
use raftbox_scenario::step::{Act, Later, Mail};

/// How much sooner or later a message arrives by one press of a key.
const STEP: Micros = 10_000;

/// Has a message arrive at that time of the run.
pub(crate) fn arrive(page: Page, name: MessageName, at: Micros) {
    let act = if at <= page.time.get_untracked() {
        Act::Deliver(name)
    } else {
        Act::Delay(Mail::One(name), Later::Until(Span(at)))
    };
    branches::act(page, act);
}

/// Has the selected message arrive a little later, or sooner; `false` if none is selected.
pub(crate) fn shift(page: Page, later: bool) -> bool {
    let Some(Selected::Message(name)) = page.selected.get_untracked() else { return false };
    let of = |flight: &&Flight| flight.name == name;
    let flight = page.picture.with_untracked(|picture| picture.flights.iter().find(of).cloned());
    match flight {
        Some(Flight { lost: Some(_), .. }) => {
            page.fail("This message will be lost. Deliver it now, or send another copy.");
        }
        Some(Flight { ends: Some(at), .. }) => {
            arrive(page, name, if later { at.saturating_add(STEP) } else { at.saturating_sub(STEP) });
        }
        _ => page.fail("This message is held. Deliver it now."),
    }
    true
}

/// Selects the message on its way that was sent next after the selected one, or before it.
pub(crate) fn choose(page: Page, forward: bool) {
    page.playing.set(false);
    let mut names: Vec<(Micros, MessageName)> = page.picture.with_untracked(|picture| {
        picture.flights.iter().filter(|flight| flight.flies).map(|flight| (flight.sent, flight.name)).collect()
    });
    names.shared_sort();
    let selected = match page.selected.get_untracked() {
        Some(Selected::Message(name)) => names.iter().position(|(_, other)| *other == name),
        _ => None,
    };
    let count = names.len();
    if count == 0 {
        return page.fail("No message is on its way now.");
    }
    let at = selected.map_or(if forward { 0 } else { count - 1 }, |at| around(count, at, forward));
    page.problem.set(None);
    page.selected.set(Some(Selected::Message(names[at].1)));
}

/// What a key does to the selected message; `None` if it means nothing there.
pub(crate) fn act(name: MessageName, key: &str) -> Option<Act> {
    Some(match key {
        "d" | "D" => Act::Deliver(name),
        "x" | "X" => Act::Drop(name),
        "h" | "H" => Act::Hold(Mail::One(name)),
        "u" | "U" => Act::Duplicate(name, Later::By(Span(5_000))),
        _ => return None,
    })
}
