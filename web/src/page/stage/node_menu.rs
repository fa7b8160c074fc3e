//! The invisible button over each node on the canvas, and the menu that it opens.
//!
//! The menu has the most common actions. Its items form an arc beside the node, on the side away from the cluster:
//!
//! ```text
//!           Crash
//!  ( S2 )     Disconnect
//!             Pause
//!           More…
//! ```

use super::svg::Px;
use super::{Circle, Geometry, SLOW_SPEED, reconnect, split};
use crate::page::browser;
use crate::page::state::{FULL_SPEED, Page, Selected, branches, page};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_explain::view::picture::{Node, Picture};
use raftbox_observe::nodes::State;
use raftbox_scenario::step::{Act, Target};

// All lengths are in pixels.
/// A node's button is this much wider than the node.
const BUTTON_PADDING: f64 = 16.0;
/// The distance from the rim of a node to the middle of the arc, and to the far edge of the menu.
const MENU_OFFSET: f64 = 84.0;
const MENU_WIDTH: f64 = 144.0;
/// The vertical distance between two items.
const ITEM_SPACING: f64 = 46.0;
/// The least distance between the top of the stage and the first item.
const TOP_MARGIN: f64 = 28.0;
/// An item moves towards the node by this fraction of its vertical distance from the middle of the arc.
const ARC_CURVATURE: f64 = 0.26;
/// A node this near to the middle of the cluster counts as left of it.
const MIDDLE_TOLERANCE: f64 = 9.0;

/// The items appear one after the other, with this delay.
const ITEM_DELAY_MILLIS: usize = 28;

fn px(size: f64) -> String {
    format!("{}px", Px(size))
}

/// Opens or closes the menu of a node. In a run that cannot be changed, it only selects the node.
pub(crate) fn toggle(page: Page, node: NodeId) {
    if !page.can_act.get_untracked() {
        return page.selected.set(Some(Selected::Node(node)));
    }
    let opens = page.menu.get_untracked() != Some(node);
    page.menu.set(opens.then_some(node));
    page.selected.set(opens.then_some(Selected::Node(node)));
    page.playback_permille.set(if opens { SLOW_SPEED } else { FULL_SPEED });
}

/// Describes a node for screen readers. The term and the log of an ordinary program are not known.
fn accessible_label(node: &Node, is_program: bool) -> String {
    let note = if node.note.is_empty() { String::new() } else { format!(", {}", node.note) };
    if is_program {
        let details = [std::slice::from_ref(&node.status), &node.more[..]].concat().join(", ");
        return format!("S{}, {details}{note}", node.id);
    }
    let state = if node.state == State::Up { node.word() } else { node.status.as_str() };
    format!("S{}, {state}, term {}, log to {}, committed to {}{note}", node.id, node.term, node.last, node.commit)
}

/// A button over each node.
#[component]
pub(super) fn NodeButtons(geometry: RwSignal<Geometry>) -> impl IntoView {
    let page = page();
    let count = Memo::new(move |_| geometry.read().nodes.len());

    let button = move |index: usize| {
        let node = index as NodeId + 1;
        let circle = Memo::new(move |_| geometry.read().nodes.get(index).copied().unwrap_or_default());
        let size = move || px(2.0 * circle.get().radius + BUTTON_PADDING);
        let label = Memo::new(move |_| {
            let picture = page.picture.read();
            picture.nodes.get(index).map(|node| accessible_label(node, picture.programs)).unwrap_or_default()
        });
        view! {
            <button type="button" class="node" data-node=node aria-label=label aria-haspopup="menu"
                style:left=move || px(circle.get().x) style:top=move || px(circle.get().y)
                style:width=size style:height=size
                aria-expanded=move || (page.menu.get() == Some(node)).to_string()
                on:click=move |_| toggle(page, node)></button>
        }
    };
    move || (0..count.get()).map(button).collect_view()
}

/// Whether a node is alone on its side of a partition.
fn is_isolated(picture: &Picture, node: NodeId) -> bool {
    picture.sides.iter().any(|side| side[..] == [node])
}

struct MenuItem {
    label: &'static str,
    /// `None` opens the dialog with all actions.
    act: Option<Act>,
    class: &'static str,
}

fn menu_items(page: Page, node: NodeId) -> Vec<MenuItem> {
    let picture = page.picture.read();
    let Some(state) = picture.nodes.get(node as usize - 1).map(|node| node.state) else { return Vec::new() };
    let target = Target::Node(node);
    let item = |label, act| MenuItem { label, act: Some(act), class: "" };
    let more = MenuItem { label: "More…", act: None, class: "" };
    if !state.is_up() {
        return vec![item("Restart", Act::Restart(target, None)), more];
    }

    let crash = MenuItem { label: "Crash", act: Some(Act::Crash(target, None)), class: "bad" };
    let network = if is_isolated(&picture, node) {
        item("Reconnect", reconnect(page, node))
    } else {
        item("Disconnect", split(page, &[node]))
    };
    let pause = match state {
        State::Paused => item("Wake up", Act::Resume(target)),
        _ => item("Pause", Act::Pause(target)),
    };
    vec![crash, network, pause, more]
}

/// Returns 1 if the menu of a node opens to its right, and -1 for its left.
fn menu_side(geometry: &Geometry, node: Circle) -> f64 {
    let middle = geometry.nodes.iter().map(|circle| circle.x).sum::<f64>() / geometry.nodes.len() as f64;
    let outwards = if node.x > middle + MIDDLE_TOLERANCE { 1.0 } else { -1.0 };

    // A menu that would leave the stage opens towards the middle.
    let far_edge = node.x + outwards * (node.radius + MENU_WIDTH);
    if (0.0..=geometry.width).contains(&far_edge) { outwards } else { -outwards }
}

/// The menu of the node in [`Page::menu`], if there is one.
#[component]
pub(super) fn NodeMenu(geometry: RwSignal<Geometry>) -> impl IntoView {
    let page = page();
    let menu = NodeRef::<leptos::html::Div>::new();
    Effect::new(move |_| {
        if let Some(menu) = menu.get()
            && page.menu.get().is_some()
        {
            browser::focus_in(&menu);
        }
    });

    move || {
        let node = page.menu.get()?;
        let circle = geometry.read().nodes.get(node as usize - 1).copied()?;
        let side = menu_side(&geometry.read(), circle);
        let items = untrack(move || menu_items(page, node));
        let middle_index = (items.len() as f64 - 1.0) / 2.0;
        let middle_y = circle.y.max(TOP_MARGIN + middle_index * ITEM_SPACING);

        let item_view = move |(index, MenuItem { label, act, class }): (usize, MenuItem)| {
            let dy = (index as f64 - middle_index) * ITEM_SPACING;
            let left = px(circle.x + side * (circle.radius + MENU_OFFSET - dy.abs() * ARC_CURVATURE));
            let delay = format!("{}ms", index * ITEM_DELAY_MILLIS);
            let on_click = move |_| match act.clone() {
                Some(act) => branches::act(page, act),
                None => {
                    page.shows_all_actions.set(true);
                    page.menu.set(None);
                    page.playback_permille.set(FULL_SPEED);
                }
            };
            view! {
                <button type="button" role="menuitem" class=class style:left=left style:top=px(middle_y + dy)
                    style:animation-delay=delay on:click=on_click>{label}</button>
            }
        };
        Some(view! {
            <div class="node-menu" id="node-menu" role="menu" node_ref=menu aria-label=format!("S{node}")>
                {items.into_iter().enumerate().map(item_view).collect_view()}
            </div>
        })
    }
}
