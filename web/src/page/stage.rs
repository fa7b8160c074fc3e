//! The drawing of the cluster in the middle of the page, called the stage, and the user's gestures on it.
//!
//! `stage.js` draws it on a canvas, and decides nothing. This module sends it the pictures. It also turns gestures into steps
//! of the run: for example, a line that the user draws between the nodes splits the network.
//!
//! | file | concept |
//! |---|---|
//! | `drawn` | the canvas |
//! | `rows` | the logs below it |
//! | [`node_menu`] | buttons over the nodes, and what opens there |
//! | [`in_flight`] | messages that are chosen and moved by keys |
//! | [`compare`] | another run beside the one that is shown |
//! | [`worlds`] | where a promise is broken: the same run with the rule |
//! | [`svg`] | places in drawings as text |
//!
//! The cluster is drawn on a canvas, because hundreds of messages move in every frame, and DOM elements would take
//! twice as long. A real button lies over each node, so keyboards and screen readers can use all of it.

pub(crate) mod compare;
mod drawn;
pub(crate) mod in_flight;
mod node_menu;
mod rows;
pub(crate) mod svg;
pub(crate) mod worlds;

use super::state::{Page, Selected, branches, page, session};
use drawn::Canvas;
use leptos::prelude::*;
pub(crate) use node_menu::toggle as toggle_menu;
use node_menu::{NodeButtons, NodeMenu};
use raftbox_event::units::Span;
use raftbox_event::{Endpoint, MessageName, NodeId};
use raftbox_scenario::step::{Act, Later, Mail, Message, Name};

/// How fast time goes while the pointer is near something, in thousandths.
const SLOW: u64 = 60;

/// Where something stands on the stage: across, down, and its radius.
type Spot = (f64, f64, f64);

/// Where the nodes stand, and the sign of a split, if there is one.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Spots {
    nodes: Vec<Spot>,
    /// How wide the stage is.
    width: f64,
    split: Option<(f64, f64)>,
}

/// Nodes as steps name them.
pub(crate) fn names(nodes: impl IntoIterator<Item = NodeId>) -> Vec<Name> {
    nodes.into_iter().map(|node| Name(Endpoint::Node(node))).collect()
}

/// Some nodes can't reach the others any more.
pub(crate) fn split(page: Page, off: &[NodeId]) -> Act {
    let nodes = page.picture.read_untracked().nodes.len();
    let others = (1..).take(nodes).filter(|node| !off.contains(node));
    Act::Partition(vec![names(off.iter().copied()), names(others)])
}

/// A node reaches the others again, in both directions. If these are split, it joins those around the first of them.
pub(crate) fn reconnect(page: Page, node: NodeId) -> Act {
    let (picture, mut joined) = (page.picture.read_untracked(), Vec::new());
    for other in (1..).take(picture.nodes.len()).filter(|other| *other != node) {
        let is_cut = |(from, to): &(NodeId, NodeId)| {
            *from == other && joined.contains(to) || *to == other && joined.contains(from)
        };
        if !picture.cuts.iter().any(is_cut) {
            joined.push(other);
        }
    }
    joined.push(node);
    // Without names, the links of clients heal too.
    joined.truncate(if joined.len() == picture.nodes.len() { 0 } else { joined.len() });
    Act::Heal(names(joined.iter().copied()), names(joined))
}

/// Handles a gesture that `hands.js` reports as a verb with its arguments, such as `split 1 2`.
fn on_gesture(page: Page, what: &str) {
    let (word, about) = what.split_once(' ').unwrap_or((what, ""));
    let message = |text: &str| text.parse::<Message>().ok().map(|Message(name)| name);
    let timed = || {
        let (name, time) = about.rsplit_once(' ')?;
        Some((message(name)?, Span(time.parse().ok()?)))
    };
    let delay = |(name, later): (MessageName, Later)| Act::Delay(Mail::One(name), later);
    let act = match word {
        "hold" => return page.playback_permille.set(0),
        "slow" => {
            return page.playback_permille.set(if page.playback_permille.get_untracked() == 1000 { 300 } else { SLOW });
        }
        "go" if page.menu.with_untracked(Option::is_none) => return page.playback_permille.set(1000),
        "tap" => {
            page.menu.set(None);
            return page.playback_permille.set(1000);
        }
        "pick" => {
            if let Some(name) = message(about) {
                page.playing.set(false);
                page.selected.set(Some(Selected::Message(name)));
                page.shows_all_actions.set(true);
            }
            return;
        }
        "split" => {
            let off: Vec<NodeId> = about.split(' ').filter_map(|node| node.parse().ok()).collect();
            Some(split(page, &off))
        }
        "drop" => message(about).map(Act::Drop),
        "deliver" => message(about).map(Act::Deliver),
        "later" => timed().map(|(name, span)| delay((name, Later::By(span)))),
        "until" => timed().map(|(name, span)| delay((name, Later::Until(span)))),
        _ => None,
    };
    if let Some(act) = act {
        branches::act(page, act);
    }
}

/// The run that is shown, to which things can be done.
#[component]
pub(crate) fn Stage() -> impl IntoView {
    let page = page();
    let spots = RwSignal::new(Spots::default());
    let subject = Signal::derive(move || page.caption.read().as_ref()?.subject.clone());
    let hint = move || page.run.get() <= 1 && page.can_act.get();
    view! {
        <div class="scene" id="scene">
            <Canvas picture=page.picture id="cluster" spots=Some(spots) subject=subject />
            {move || hint().then(|| view! {
                <p class="hint">"Click a server, grab a message,"<br />"or draw a line to split the network."</p>
            })}
            <NodeButtons spots=spots />
            {move || spots.read().split.map(|(x, y)| view! {
                <button type="button" class="wall" id="wall" title="Heal the network" aria-label="Network split. Heal the network"
                    style:left=format!("{x}px") style:top=format!("{y}px")
                    on:click=move |_| branches::act(page, Act::Heal(Vec::new(), Vec::new()))></button>
            })}
            <NodeMenu spots=spots />
        </div>
        {rows::rows(page.picture, subject, |events| session::with(|session| rows::json(session, events)))}
    }
}
