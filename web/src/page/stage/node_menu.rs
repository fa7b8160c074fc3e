//! Each node can be pressed: what is done most often to it opens beside it, the rest under "More…".

use super::svg::Px;
use super::{SLOW, Spot, Spots, reconnect, split};
use crate::page::browser;
use crate::page::state::{Page, Selected, branches, page};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_explain::view::picture::{Node, Picture};
use raftbox_observe::nodes::State;
use raftbox_scenario::step::{Act, Target};

fn px(size: f64) -> String {
    format!("{}px", Px(size))
}

/// How far the buttons of a menu reach beyond the rim of their node, in pixels.
const REACH: f64 = 144.0;

/// Opens the menu of a node, or closes it.
pub(crate) fn toggle(page: Page, node: NodeId) {
    if !page.can_act.get_untracked() {
        return page.selected.set(Some(Selected::Node(node)));
    }
    let opens = page.menu.get_untracked() != Some(node);
    page.menu.set(opens.then_some(node));
    page.selected.set(opens.then_some(Selected::Node(node)));
    page.playback_permille.set(if opens { SLOW } else { 1000 });
}

/// What a node is, for people who do not see it.
fn label(node: &Node, programs: bool) -> String {
    let note = if node.note.is_empty() { String::new() } else { format!(", {}", node.note) };
    let state = if node.state == State::Up { node.word() } else { node.status.as_str() };
    if programs {
        return format!(
            "S{}, {}{note}",
            node.id,
            [std::slice::from_ref(&node.status), &node.more[..]].concat().join(", ")
        );
    }
    format!("S{}, {state}, term {}, log to {}, committed to {}{note}", node.id, node.term, node.last, node.commit)
}

/// A button over each node.
#[component]
pub(super) fn NodeButtons(spots: RwSignal<Spots>) -> impl IntoView {
    let page = page();
    let count = Memo::new(move |_| spots.read().nodes.len());
    let button = move |place: usize| {
        let node = place as NodeId + 1;
        let spot = Memo::new(move |_| spots.read().nodes.get(place).copied().unwrap_or_default());
        let size = move || px(2.0 * spot.get().2 + 16.0);
        let words = Memo::new(move |_| {
            let picture = page.picture.read();
            picture.nodes.get(place).map(|node| label(node, picture.programs)).unwrap_or_default()
        });
        view! {
            <button type="button" class="node" data-node=node aria-label=words aria-haspopup="menu"
                style:left=move || px(spot.get().0) style:top=move || px(spot.get().1) style:width=size style:height=size
                aria-expanded=move || (page.menu.get() == Some(node)).to_string() on:click=move |_| toggle(page, node)></button>
        }
    };
    move || (0..count.get()).map(button).collect_view()
}

/// Whether a node reaches nobody else.
fn is_alone(picture: &Picture, node: NodeId) -> bool {
    picture.sides.iter().any(|side| side[..] == [node])
}

/// What is done most often to a node.
fn common(page: Page, node: NodeId) -> Vec<(&'static str, Option<Act>, &'static str)> {
    let picture = page.picture.read();
    let Some(state) = picture.nodes.get(node as usize - 1).map(|node| node.state) else { return Vec::new() };
    let target = Target::Node(node);
    if !state.is_up() {
        return vec![("Restart", Some(Act::Restart(target, None)), ""), ("More…", None, "")];
    }
    let network = if is_alone(&picture, node) {
        ("Reconnect", Some(reconnect(page, node)), "")
    } else {
        ("Disconnect", Some(split(page, &[node])), "")
    };
    let sleep = if state == State::Paused {
        ("Wake up", Some(Act::Resume(target)), "")
    } else {
        ("Pause", Some(Act::Pause(target)), "")
    };
    vec![("Crash", Some(Act::Crash(target, None)), "bad"), network, sleep, ("More…", None, "")]
}

/// What can be done to the node whose menu is open, around it.
#[component]
pub(super) fn NodeMenu(spots: RwSignal<Spots>) -> impl IntoView {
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
        let (x, y, radius): Spot = spots.read().nodes.get(node as usize - 1).copied()?;
        let middle = spots.read().nodes.iter().map(|spot| spot.0).sum::<f64>() / spots.read().nodes.len() as f64;
        let side = if x > middle + 9.0 { 1.0 } else { -1.0 };
        // Where there is no room outside it opens towards the middle.
        let edge = x + side * (radius + REACH);
        let side = if (0.0..=spots.read().width).contains(&edge) { side } else { -side };
        let items = untrack(move || common(page, node));
        let half = (items.len() as f64 - 1.0) / 2.0;
        // All of them fit below the upper edge, with the same distance between them.
        let y = y.max(28.0 + half * 46.0);
        let item = move |(place, (words, act, class)): (usize, (&'static str, Option<Act>, &'static str))| {
            let down = (place as f64 - half) * 46.0;
            let left = px(x + side * (radius + 84.0 - down.abs() * 0.26));
            let delay = format!("{}ms", place * 28);
            view! {
                <button type="button" role="menuitem" class=class style:left=left style:top=px(y + down) style:animation-delay=delay on:click=move |_| match act.clone() {
                    Some(act) => branches::act(page, act),
                    None => { page.shows_all_actions.set(true); page.menu.set(None); page.playback_permille.set(1000); }
                }>{words}</button>
            }
        };
        Some(view! {
            <div class="node-menu" id="node-menu" role="menu" node_ref=menu aria-label=format!("S{node}")>
                {items.into_iter().enumerate().map(item).collect_view()}
            </div>
        })
    }
}
