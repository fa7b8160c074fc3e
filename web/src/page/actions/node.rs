//! The part of the dialog "More…" for the selected node: faults of its process, network, disk and clock, and requests
//! that change its role.

use super::{Bounds, admin_request, button, group, names, number_form};
use crate::page::stage::reconnect;
use crate::page::state::{Page, branches};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_observe::nodes::State;
use raftbox_scenario::step::{Act, Ask, CrashPoint, Damage, Jump, Question, Survive, Syncs, Target};

/// A *turn* is one call into a node, and its *effects* are the messages and writes of that call. They count from 1.
const EFFECT_NUMBER: Bounds = Bounds { initial: 1, min: 1, max: 65_536 };
const CLOCK_JUMP_MILLIS: Bounds = Bounds { initial: 100, min: -3_600_000, max: 3_600_000 };
const CLOCK_DRIFT_PPM: Bounds = Bounds { initial: -500_000, min: -900_000, max: 1_000_000 };

/// Returns the request that makes some nodes voters and some learners, and removes those in `gone`.
fn change_members(voters: Vec<NodeId>, learners: Vec<NodeId>, gone: Vec<NodeId>) -> Act {
    admin_request(Question::Members { voters, learners, gone })
}

/// Shows the actions that depend on whether the node is up, paused or down.
fn actions_for_state(page: Page, id: NodeId, state: State) -> AnyView {
    let target = Target::Node(id);
    let act = |label: &str, act: Act| button(page, label, act);
    if !state.is_up() {
        let restart = view! {
            {act("Restart", Act::Restart(target, None))}
            {act("Restart, unsaved writes lost", Act::Restart(target, Some(Survive::None)))}
            {act("Restart, last write torn", Act::Restart(target, Some(Survive::Torn)))}
            {act("Restart, only the last write kept", Act::Restart(target, Some(Survive::Last)))}
        };
        return group("Run", restart).into_any();
    }

    // The user counts effects from 1, and `CrashPoint::Nth` from 0.
    let crash_after = move |effect: i64| {
        branches::act(page, Act::Crash(target, Some(CrashPoint::Nth(u32::try_from(effect - 1).unwrap_or(0)))));
    };
    view! {
        {group("Run", view! {
            {act("Crash", Act::Crash(target, None))}
            {match state {
                State::Paused => act("Wake up", Act::Resume(target)),
                _ => act("Pause", Act::Pause(target)),
            }}
            {number_form("Crash in its next turn, after effect", EFFECT_NUMBER, "Crash", crash_after)}
        })}
        // Ordinary programs do not understand raftbox's requests.
        {(!page.has_programs.get_untracked()).then(|| view! {
            {group("Leadership", view! {
                {act("Time out now", Act::Timeout(target))}
                {act("Elect", Act::Elect(target))}
                {act("Transfer leadership here", admin_request(Question::Transfer(id)))}
            })}
            {group("Membership and log", view! {
                {act("Make voter", change_members(vec![id], vec![], vec![]))}
                {act("Make learner", change_members(vec![], vec![id], vec![]))}
                {act("Remove from cluster", change_members(vec![], vec![], vec![id]))}
                {act("Take a snapshot", Act::Request(1, Ask::new("", Question::Compact), Some(target)))}
            })}
        })}
    }
    .into_any()
}

/// Shows all actions on a node of a cluster with `nodes` nodes.
pub(super) fn node_actions(page: Page, id: NodeId, nodes: u32) -> AnyView {
    let target = Target::Node(id);
    let others = move || names((1..=nodes).filter(|other| *other != id));
    let act = |label: &str, act: Act| button(page, label, act);
    // Below, `Isolate(target, 0)` cuts off this node without any neighbour. `Clock` takes a jump in microseconds, and a
    // drift in parts per million.
    let state = Memo::new(move |_| page.picture.read().nodes.get(id as usize - 1).map(|node| node.state));

    view! {
        {move || state.get().map(|state| actions_for_state(page, id, state))}
        {group("Network", view! {
            {act("Disconnect", Act::Isolate(target, 0))}
            {act("Cut incoming links", Act::Cut(others(), names([id])))}
            {act("Cut outgoing links", Act::Cut(names([id]), others()))}
            <button type="button" class="act" on:click=move |_| branches::act(page, reconnect(page, id))>
                "Reconnect"
            </button>
        })}
        {group("Disk", view! {
            {act("Stall the disk", Act::Stall(Syncs::Of(target)))}
            {act("Let the disk answer", Act::Complete(Syncs::Of(target)))}
            {act("Fail the next sync", Act::Fail(Syncs::Of(target)))}
            {act("Fill the disk", Act::Disk(target, Damage::Fill(true)))}
            {act("Free the disk", Act::Disk(target, Damage::Fill(false)))}
            {act("Lose all syncs from now on", Act::Disk(target, Damage::Lie(true)))}
        })}
        {group("Clock", view! {
            {number_form("Set ahead by, in ms", CLOCK_JUMP_MILLIS, "Set", move |millis| {
                branches::act(page, Act::Clock(target, Jump(millis * 1000), 0));
            })}
            {number_form("Run faster by, in ppm", CLOCK_DRIFT_PPM, "Apply", move |ppm| {
                branches::act(page, Act::Clock(target, Jump(0), i32::try_from(ppm).unwrap_or(0)));
            })}
        })}
    }
    .into_any()
}
