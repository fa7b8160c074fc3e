//! The keyboard shortcuts, which make the whole page usable without a mouse. `help.js` lists them for the user.
//!
//! Some keys depend on the selection. For example, `x` drops the selected message, or cuts the selected link.

use super::offers;
use super::{link, node_pairs, request_form};
use crate::page::browser;
use crate::page::stage::{in_flight, toggle_menu};
use crate::page::state::Direction::{self, Backward, Forward};
use crate::page::state::{FULL_SPEED, Page, SPANS, Selected, beside, branches, wrapping_step};
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_explain::view::marker::Kind;
use raftbox_observe::nodes::State;
use raftbox_scenario::step::{Act, Target};
use wasm_bindgen::JsCast as _;

/// Listens to the keyboard for as long as the calling component exists.
pub(crate) fn listen(page: Page) {
    let listener = window_event_listener(leptos::ev::keydown, move |event| {
        if handle_event(page, &event) {
            event.prevent_default();
        }
    });
    on_cleanup(move || listener.remove());
}

/// Handles a key unless it belongs to the browser or to the focused element. Returns whether it did.
fn handle_event(page: Page, event: &KeyboardEvent) -> bool {
    let focused = event.target().and_then(|target| target.dyn_into::<web_sys::Element>().ok());
    if focused.is_some_and(|element| consumes_key(&element, event)) {
        return false;
    }

    if event.ctrl_key() || event.meta_key() {
        let is_undo = event.key() == "z";
        if is_undo {
            branches::undo(page);
        }
        return is_undo;
    }
    handle_shortcut(page, event)
}

/// Whether the focused element needs this key itself.
fn consumes_key(element: &web_sys::Element, event: &KeyboardEvent) -> bool {
    match element.tag_name().as_str() {
        // On the slider of the timeline, the arrow keys step by events, as they do everywhere else.
        "INPUT" | "SELECT" | "TEXTAREA" => element.get_attribute("type").as_deref() != Some("range"),
        "BUTTON" | "SUMMARY" => event.key() == " ",
        _ => false,
    }
}

/// Returns whether the key is a shortcut.
fn handle_shortcut(page: Page, event: &KeyboardEvent) -> bool {
    let move_in_time = |direction| {
        if event.shift_key() {
            page.jump(Kind::Election, direction);
        } else if event.alt_key() {
            page.jump(Kind::Fault, direction);
        } else {
            page.step(direction);
        }
    };

    match event.key().as_str() {
        // Playback.
        " " => page.toggle_playing(),
        "ArrowRight" => move_in_time(Forward),
        "ArrowLeft" => move_in_time(Backward),
        "Home" => page.seek(0),
        "End" => page.seek(page.known_events.get_untracked()),
        "PageDown" | "." => page.skip_caption(Forward),
        "PageUp" => page.skip_caption(Backward),

        // The view.
        "+" => page.zoom.update(|zoom| *zoom = zoom.saturating_sub(1)),
        "-" => page.zoom.update(|zoom| *zoom = (*zoom + 1).min(SPANS.len() - 1)),
        "Escape" => close_topmost(page),
        "f" | "F" => browser::toggle_presentation(),
        "s" | "S" => browser::click("share"),
        "?" => {
            browser::click("menu");
            browser::unfold("help");
        }

        // The selection.
        "m" => in_flight::select_next(page, Forward),
        "M" => in_flight::select_next(page, Backward),
        "l" => select_next_link(page, Forward),
        "L" => select_next_link(page, Backward),

        // Actions.
        "," => return in_flight::shift_arrival(page, Backward),
        ";" => return in_flight::shift_arrival(page, Forward),
        "r" | "R" => request_form::send(page),
        "n" | "N" => offers::apply(page, offers::NETWORK_SLOT),
        "w" | "W" => branches::act(page, offers::write_action(page)),

        // Branches.
        "b" => branches::cycle(page, Forward),
        "B" => branches::cycle(page, Backward),
        "v" | "V" => beside::toggle(page),

        key => return handle_selection_key(page, key),
    }
    true
}

/// Handles a digit, which selects a node, or a key that acts on the selection. Returns whether the key is one of these.
fn handle_selection_key(page: Page, key: &str) -> bool {
    if let Ok(id @ 1..=9) = key.parse::<NodeId>() {
        if page.picture.with_untracked(|picture| picture.nodes.len() >= id as usize) {
            toggle_menu(page, id);
        }
        return true;
    }

    if let Some(act) = action_on_selection(page, key) {
        branches::act(page, act);
        return true;
    }

    // Without a selected node, this key presses the first button below the cluster, which usually crashes the leader.
    let is_crash = matches!(key, "c" | "C");
    if is_crash {
        offers::apply(page, offers::CRASH_SLOT);
    }
    is_crash
}

fn action_on_selection(page: Page, key: &str) -> Option<Act> {
    match page.selected.get_untracked()? {
        Selected::Message(name) => in_flight::action_for_key(name, key),
        Selected::Link(a, b) => match key {
            "x" | "X" => Some(link::cut(&[a, b], &[a, b])),
            "h" | "H" => Some(link::heal(&[a, b], &[a, b])),
            _ => None,
        },
        Selected::Node(id) => {
            let state = page.picture.with_untracked(|picture| Some(picture.nodes.get(id as usize - 1)?.state))?;
            let target = Target::Node(id);
            match key {
                "c" | "C" if state.is_up() => Some(Act::Crash(target, None)),
                "c" | "C" => Some(Act::Restart(target, None)),
                "z" | "Z" if state == State::Paused => Some(Act::Resume(target)),
                "z" | "Z" => Some(Act::Pause(target)),
                // The 0 isolates this node alone, without any neighbour.
                "p" | "P" => Some(Act::Isolate(target, 0)),
                "t" | "T" => Some(Act::Timeout(target)),
                _ => None,
            }
        }
    }
}

/// Closes the first of these that is open: a node's menu, the list of actions, the presentation, or the selection.
fn close_topmost(page: Page) {
    page.playback_permille.set(FULL_SPEED);
    if page.menu.get_untracked().is_some() {
        page.menu.set(None);
    } else if page.shows_all_actions.get_untracked() {
        page.shows_all_actions.set(false);
    } else if !browser::end_presentation() {
        page.selected.set(None);
    }
}

/// Selects the next or the previous link, and shows its actions.
fn select_next_link(page: Page, direction: Direction) {
    let links = node_pairs(page.picture.with_untracked(|picture| u32::try_from(picture.nodes.len()).unwrap_or(0)));
    if links.is_empty() {
        return;
    }

    let selected_index = match page.selected.get_untracked() {
        Some(Selected::Link(a, b)) => links.iter().position(|link| *link == (a, b)),
        _ => None,
    };
    let (a, b) = match selected_index {
        Some(index) => links[wrapping_step(links.len(), index, direction)],
        None => links[0],
    };
    page.selected.set(Some(Selected::Link(a, b)));
    page.shows_all_actions.set(true);
}
