//! The drawing of the cluster in the middle of the page, called the stage, and the user's gestures on it.
//!
//! `stage.js` draws it on a canvas, from a `Picture`: the state of the cluster at the shown moment. This module sends
//! the pictures. It also turns gestures into actions: for example, a line between the nodes splits the network.
//!
//! | file | purpose |
//! |---|---|
//! | `canvas` | the binding to `stage.js` |
//! | `rows` | the nodes' logs, below the cluster |
//! | [`node_menu`] | the button over each node, and its menu |
//! | [`in_flight`] | selects and delays messages by keys |
//! | [`compare`] | a second run beside the shown one |
//! | [`missing_rule`] | compares a failing run with one whose nodes follow all rules of Raft |
//! | [`svg`] | formats coordinates |
//!
//! The cluster is drawn on a canvas, because hundreds of messages move in every frame, and DOM elements would take
//! twice as long. A real button lies over each node, so keyboards and screen readers can use all of it.

mod canvas;
pub(crate) mod compare;
pub(crate) mod in_flight;
pub(crate) mod missing_rule;
mod node_menu;
mod rows;
pub(crate) mod svg;

use super::state::{FULL_SPEED, Page, Selected, branches, page, session};
use canvas::Canvas;
use leptos::prelude::*;
pub(crate) use node_menu::toggle as toggle_menu;
use node_menu::{NodeButtons, NodeMenu};
use raftbox_event::units::Span;
use raftbox_event::{Endpoint, NodeId};
use raftbox_scenario::step::{Act, Later, Mail, Message, Name};

/// The rate of playback when the pointer first comes near a message, in thousandths.
const REDUCED_SPEED: u64 = 300;
/// The rate while the pointer stays there, or a node's menu is open.
const SLOW_SPEED: u64 = 60;

/// The circle of a node on the stage, in pixels.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Circle {
    x: f64,
    y: f64,
    radius: f64,
}

/// The positions that `stage.js` has chosen, so that buttons can lie over the canvas.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Geometry {
    nodes: Vec<Circle>,
    /// The width of the stage.
    width: f64,
    /// The x and y of the sign that marks a split network.
    split_sign: Option<(f64, f64)>,
}

/// Converts node IDs to the type that actions take.
pub(crate) fn names(nodes: impl IntoIterator<Item = NodeId>) -> Vec<Name> {
    nodes.into_iter().map(|node| Name(Endpoint::Node(node))).collect()
}

/// Returns the action that separates some nodes from all others.
pub(crate) fn split(page: Page, separated: &[NodeId]) -> Act {
    let node_count = page.picture.read_untracked().nodes.len();
    let others = (1..).take(node_count).filter(|node| !separated.contains(node));
    Act::Partition(vec![names(separated.iter().copied()), names(others)])
}

/// Returns the action that reconnects a node, without healing any split among the others.
///
/// If the others are split into S1, S2 and S3, S4, then S5 joins the first side, S1 and S2.
pub(crate) fn reconnect(page: Page, node: NodeId) -> Act {
    let picture = page.picture.read_untracked();
    let mut side = Vec::new();
    for other in (1..).take(picture.nodes.len()).filter(|other| *other != node) {
        let separates_from_side =
            |(from, to): &(NodeId, NodeId)| *from == other && side.contains(to) || *to == other && side.contains(from);
        if !picture.cuts.iter().any(separates_from_side) {
            side.push(other);
        }
    }
    side.push(node);

    // An empty list stands for all endpoints, so that the links of clients heal too.
    if side.len() == picture.nodes.len() {
        side.clear();
    }
    Act::Heal(names(side.iter().copied()), names(side))
}

/// Handles a gesture that `hands.js` reports as a verb with its arguments, such as `split 1 2`.
fn on_gesture(page: Page, gesture: &str) {
    let (verb, arguments) = gesture.split_once(' ').unwrap_or((gesture, ""));
    let parse_message = |text: &str| text.parse::<Message>().ok().map(|Message(name)| name);
    // These arguments are a message, and a time in microseconds.
    let delay = |later: fn(Span) -> Later| {
        let (name, time) = arguments.rsplit_once(' ')?;
        Some(Act::Delay(Mail::One(parse_message(name)?), later(Span(time.parse().ok()?))))
    };
    let speed = page.playback_permille;

    // `hold`: the user has grabbed a message. `slow`: the pointer is near one, or draws a line. `go`: that is over.
    // `tap`: the user has pressed anywhere. `pick`: the user has clicked a message without dragging it.
    let act = match verb {
        // Time slows down near a message, and stops while the user holds one.
        "hold" => return speed.set(0),
        "slow" => return speed.set(if speed.get_untracked() == FULL_SPEED { REDUCED_SPEED } else { SLOW_SPEED }),
        "go" if page.menu.with_untracked(Option::is_none) => return speed.set(FULL_SPEED),
        "tap" => {
            page.menu.set(None);
            return speed.set(FULL_SPEED);
        }
        "pick" => {
            if let Some(name) = parse_message(arguments) {
                page.playing.set(false);
                page.selected.set(Some(Selected::Message(name)));
                page.shows_all_actions.set(true);
            }
            return;
        }

        // The other gestures change the run.
        "split" => {
            let separated: Vec<NodeId> = arguments.split(' ').filter_map(|node| node.parse().ok()).collect();
            Some(split(page, &separated))
        }
        "drop" => parse_message(arguments).map(Act::Drop),
        "deliver" => parse_message(arguments).map(Act::Deliver),
        "later" => delay(Later::By),
        "until" => delay(Later::Until),
        _ => None,
    };
    if let Some(act) = act {
        branches::act(page, act);
    }
}

/// The cluster of the shown run with its controls, and the logs below it.
#[component]
pub(crate) fn Stage() -> impl IntoView {
    let page = page();
    let geometry = RwSignal::new(Geometry::default());
    // The write that the caption is about is highlighted.
    let subject = Signal::derive(move || page.caption.read().as_ref()?.subject.clone());
    let shows_hint = move || page.run.get() <= 1 && page.can_act.get();

    view! {
        <div class="scene" id="scene">
            <Canvas picture=page.picture id="cluster" geometry=Some(geometry) subject=subject />
            {move || shows_hint().then(|| view! {
                <p class="hint">"Click a server, grab a message,"<br />"or draw a line to split the network."</p>
            })}
            <NodeButtons geometry=geometry />
            {move || geometry.read().split_sign.map(|(x, y)| view! {
                <button type="button" class="wall" id="wall" title="Heal the network"
                    aria-label="Network split. Heal the network" style:left=format!("{x}px") style:top=format!("{y}px")
                    on:click=move |_| branches::act(page, Act::Heal(Vec::new(), Vec::new()))></button>
            })}
            <NodeMenu geometry=geometry />
        </div>
        {rows::rows(page.picture, subject, |events| session::with(|session| rows::json(session, events)))}
    }
}
