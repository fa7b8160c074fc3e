//! The form in which the user partitions the network.
//!
//! Each node is in a group, shown as a letter, and cannot reach the other groups. A node without a group reaches all.
//! The user sets the groups node by node, or chooses a preset. With five nodes and the leader S2, the presets are:
//!
//! ```text
//!                                     S1  S2  S3  S4  S5
//! Leader in the minority              B   A   A   B   B
//! No majority anywhere                C   A   A   B   B
//! Each node alone                     A   B   C   D   E
//! Two halves, one node reaches both   B   A   A   –   B
//! ```
//!
//! Nodes and groups count from 0 in this file.

use super::names;
use crate::page::state::{Page, branches};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_explain::view::picture::Node;
use raftbox_scenario::step::Act;
use std::cmp::Ordering;

/// The group of each node; `None` for a node that reaches all.
type Groups = Vec<Option<usize>>;

/// Computes the groups from the number of nodes and the index of the leader.
type Preset = fn(usize, usize) -> Groups;

const PRESETS: [(&str, Preset); 4] = [
    ("Leader in the minority", leader_in_minority),
    ("No majority anywhere", no_majority),
    ("Each node alone", |nodes, _| (0..nodes).map(Some).collect()),
    ("Two halves, one node reaches both", bridge),
];

/// Gives each node the group for its distance from the leader, counted forward around the ring of nodes.
fn group_by_distance(nodes: usize, leader: usize, group_at: impl Fn(usize) -> Option<usize>) -> Groups {
    let mut groups = vec![None; nodes];
    for distance in 0..nodes {
        groups[(leader + distance) % nodes] = group_at(distance);
    }
    groups
}

fn leader_in_minority(nodes: usize, leader: usize) -> Groups {
    let minority_size = ((nodes - 1) / 2).max(1);
    group_by_distance(nodes, leader, |distance| if distance < minority_size { Some(0) } else { Some(1) })
}

fn no_majority(nodes: usize, leader: usize) -> Groups {
    let group_size = (nodes / 2).max(1);
    group_by_distance(nodes, leader, |distance| Some(distance / group_size))
}

fn bridge(nodes: usize, leader: usize) -> Groups {
    group_by_distance(nodes, leader, |distance| match distance.cmp(&(nodes / 2)) {
        Ordering::Less => Some(0),
        Ordering::Equal => None,
        Ordering::Greater => Some(1),
    })
}

fn letter(group: Option<usize>) -> String {
    match group {
        Some(group) => char::from(b'A' + group.min(25) as u8).to_string(),
        None => "–".to_owned(),
    }
}

/// Returns the group to which a click moves a node. Clicks cycle through the groups in use, a new group, and no group.
fn next_group(groups: &Groups, node: usize) -> Option<usize> {
    let others = groups.iter().enumerate().filter(|(other, _)| *other != node).filter_map(|(_, group)| *group);
    let new_group = others.max().map_or(0, |highest| highest + 1);
    match groups[node] {
        None => Some(0),
        Some(group) if group < new_group => Some(group + 1),
        Some(_) => None,
    }
}

/// Returns the action that separates the groups, or `None` if there are fewer than two.
fn partition_action(groups: &Groups) -> Option<Act> {
    let mut sides = Vec::new();
    for group in 0..groups.len() {
        let members = (1..).zip(groups).filter(|(_, node_group)| **node_group == Some(group));
        let side = names(members.map(|(id, _)| id as NodeId));
        if !side.is_empty() {
            sides.push(side);
        }
    }
    if sides.len() > 1 { Some(Act::Partition(sides)) } else { None }
}

/// Shows a button for each node and for each preset, and those that split and heal the network.
pub(super) fn partition_form(page: Page, nodes: u32) -> AnyView {
    let nodes = nodes as usize;
    let leader = move || page.picture.read().nodes.iter().position(Node::leads).unwrap_or(0);
    // The groups follow the leader until the user chooses some.
    let user_choice = RwSignal::new(None::<Groups>);
    let groups = Memo::new(move |_| user_choice.get().unwrap_or_else(|| leader_in_minority(nodes, leader())));

    let split = move |_| match partition_action(&groups.read_untracked()) {
        Some(act) => branches::act(page, act),
        None => page.fail("A split needs at least two groups: put some nodes into A and others into B."),
    };
    let heal = move |_| branches::act(page, Act::Heal(Vec::new(), Vec::new()));

    let node_button = move |node: usize| {
        let text = move || format!("S{} {}", node + 1, letter(groups.read()[node]));
        // Users of voice control say the visible text, so the label begins with it.
        let label = move || {
            let group = groups.read()[node];
            let meaning = match group {
                Some(_) => format!("is in group {}", letter(group)),
                None => "reaches all nodes".to_owned(),
            };
            format!("{}: {meaning}", text())
        };
        let change_group = move |_| {
            let mut groups = groups.get_untracked();
            groups[node] = next_group(&groups, node);
            user_choice.set(Some(groups));
        };
        view! { <button type="button" class="act" aria-label=label on:click=change_group>{text}</button> }
    };
    let preset_button = move |(label, preset): (&'static str, Preset)| {
        let choose = move |_| user_choice.set(Some(preset(nodes, untrack(leader))));
        view! { <button type="button" class="act" on:click=choose>{label}</button> }
    };
    // The first preset needs the leader, which raftbox does not know if the nodes are ordinary programs.
    let skipped_presets = usize::from(page.has_programs.get_untracked());

    view! {
        <fieldset class="choice" id="split">
            <legend>"Split the network"</legend>
            {(0..nodes).map(node_button).collect_view()}
            <button type="button" class="act go" on:click=split>"Split"</button>
            <button type="button" class="act" on:click=heal>"Heal all links"</button>
            <p class="faint">"Press a node to change its group, or choose a common way to break:"</p>
            {PRESETS.into_iter().skip(skipped_presets).map(preset_button).collect_view()}
        </fieldset>
    }
    .into_any()
}
