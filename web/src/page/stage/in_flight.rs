//! The keyboard's actions on messages in flight: select one, and make it arrive sooner or later, or drop it.

use crate::page::state::{Direction, Page, Selected, branches, wrapping_step};
use leptos::prelude::*;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::Span;
use raftbox_event::{MessageName, Micros};
use raftbox_explain::view::picture::Flight;
use raftbox_scenario::step::{Act, Later, Mail};

/// The time by which one key press moves an arrival.
const SHIFT_STEP: Micros = 10_000;
/// The time between a message and the duplicate that a key sends.
const DUPLICATE_DELAY: Span = Span(5_000);

/// Makes a message arrive at a simulated time, or at once if that time has passed.
pub(crate) fn deliver_at(page: Page, name: MessageName, at: Micros) {
    let act = if at <= page.time.get_untracked() {
        Act::Deliver(name)
    } else {
        Act::Delay(Mail::One(name), Later::Until(Span(at)))
    };
    branches::act(page, act);
}

/// Moves the arrival of the selected message forward or backward in time. Returns whether a message is selected.
pub(crate) fn shift_arrival(page: Page, direction: Direction) -> bool {
    let Some(Selected::Message(name)) = page.selected.get_untracked() else { return false };
    let flight =
        page.picture.with_untracked(|picture| picture.flights.iter().find(|flight| flight.name == name).cloned());

    match flight {
        Some(Flight { lost: Some(_), .. }) => {
            page.fail("This message will be lost. Deliver it now, or send another copy.");
        }
        Some(Flight { ends: Some(arrival), .. }) => {
            let shifted = match direction {
                Direction::Forward => arrival.saturating_add(SHIFT_STEP),
                Direction::Backward => arrival.saturating_sub(SHIFT_STEP),
            };
            deliver_at(page, name, shifted);
        }
        _ => page.fail("This message is held. Deliver it now."),
    }
    true
}

/// Pauses, and selects the next or the previous message in flight, in the order in which they were sent.
pub(crate) fn select_next(page: Page, direction: Direction) {
    page.playing.set(false);
    let mut messages: Vec<(Micros, MessageName)> = page.picture.with_untracked(|picture| {
        picture.flights.iter().filter(|flight| flight.flies).map(|flight| (flight.sent, flight.name)).collect()
    });
    if messages.is_empty() {
        return page.fail("No message is on its way now.");
    }
    messages.shared_sort();

    let selected_index = match page.selected.get_untracked() {
        Some(Selected::Message(name)) => messages.iter().position(|(_, other)| *other == name),
        _ => None,
    };
    let index = match (selected_index, direction) {
        (Some(index), _) => wrapping_step(messages.len(), index, direction),
        (None, Direction::Forward) => 0,
        (None, Direction::Backward) => messages.len() - 1,
    };
    let (_, name) = messages[index];
    page.problem.set(None);
    page.selected.set(Some(Selected::Message(name)));
}

/// Returns the action of a key on the selected message, if the key has one.
pub(crate) fn action_for_key(name: MessageName, key: &str) -> Option<Act> {
    Some(match key {
        "d" | "D" => Act::Deliver(name),
        "x" | "X" => Act::Drop(name),
        "h" | "H" => Act::Hold(Mail::One(name)),
        "u" | "U" => Act::Duplicate(name, Later::By(DUPLICATE_DELAY)),
        _ => return None,
    })
}
