//! The form in which the user chooses the candidates of the next election.
//!
//! A single candidate wins the election. Several candidates start at once, and split the vote.

use crate::page::state::{Page, branches};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_explain::view::picture::{Node, Picture};
use raftbox_scenario::step::{Act, Target};

/// Returns for each node whether it is a candidate by default. These are the first two that are up and do not lead.
fn default_candidates(picture: &Picture) -> Vec<bool> {
    let is_eligible = |node: &&Node| node.state.is_up() && !node.leads();
    let first_two: Vec<NodeId> = picture.nodes.iter().filter(is_eligible).map(|node| node.id).take(2).collect();
    picture.nodes.iter().map(|node| first_two.contains(&node.id)).collect()
}

/// Shows a toggle for each node, and a button that starts the election.
pub(super) fn election_form(page: Page, nodes: u32) -> AnyView {
    // The choice follows the cluster until the user presses a toggle.
    let user_choice = RwSignal::new(None::<Vec<bool>>);
    let is_candidate =
        Memo::new(move |_| user_choice.get().unwrap_or_else(|| default_candidates(&page.picture.read())));
    let candidates = move || {
        let mut candidates = Vec::new();
        for (id, is_candidate) in (1..).zip(is_candidate.get()) {
            if is_candidate {
                candidates.push(Target::Node(id));
            }
        }
        candidates
    };

    let start_label = move || match candidates()[..] {
        [] => "Choose the candidates".to_owned(),
        [only] => format!("Elect {only}"),
        _ => "Split the vote".to_owned(),
    };
    let start = move |_| match candidates()[..] {
        [] => page.fail("Choose at least one candidate."),
        [only] => branches::act(page, Act::Elect(only)),
        ref several => branches::act(page, Act::SplitVote(several.to_vec())),
    };

    let node_toggle = move |index: usize| {
        let is_pressed = move || is_candidate.read().get(index) == Some(&true);
        let toggle = move |_| {
            let mut choice = is_candidate.get_untracked();
            if let Some(is_chosen) = choice.get_mut(index) {
                *is_chosen = !*is_chosen;
            }
            user_choice.set(Some(choice));
        };
        view! {
            <button type="button" class="act" aria-pressed=move || is_pressed().to_string() on:click=toggle>
                {format!("S{}", index + 1)}
            </button>
        }
    };

    view! {
        <fieldset class="choice" id="campaign">
            <legend>"Candidates of the next election"</legend>
            {(0..nodes as usize).map(node_toggle).collect_view()}
            <button type="button" class="act go" on:click=start>{start_label}</button>
        </fieldset>
    }
    .into_any()
}
