//! All that can be done to a node.

use super::{button, group, names, number};
use crate::page::stage::reconnect;
use crate::page::state::{Page, branches};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_observe::nodes::State;
use raftbox_scenario::step::{Act, Ask, CrashPoint, Damage, Jump, Question, Survive, Syncs, Target};

/// A client asks for something that is about no key.
fn asked(what: Question) -> Act {
    Act::Request(1, Ask::new("", what), None)
}

/// A client asks for other members.
fn members(voters: Vec<NodeId>, learners: Vec<NodeId>, gone: Vec<NodeId>) -> Act {
    asked(Question::Members { voters, learners, gone })
}

/// What can be done to a node in a state; only that is drawn anew when it is in another.
fn by_state(page: Page, id: NodeId, state: State) -> AnyView {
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
    let crash_within = move |effect: i64| {
        branches::act(page, Act::Crash(target, Some(CrashPoint::Nth(u32::try_from(effect - 1).unwrap_or(0)))));
    };
    view! {
        {group("Run", view! {
            {act("Crash", Act::Crash(target, None))}
            {if state == State::Paused { act("Wake up", Act::Resume(target)) } else { act("Pause", Act::Pause(target)) }}
            {number("Crash in its next turn, after effect", [1, 1, 65_536], "Crash", crash_within)}
        })}
        {(!page.has_programs.get_untracked()).then(|| view! {
        {group("Leadership", view! {
            {act("Time out now", Act::Timeout(target))}
            {act("Elect", Act::Elect(target))}
            {act("Transfer leadership here", asked(Question::Transfer(id)))}
        })}
        {group("Membership and log", view! {
            {act("Make voter", members(vec![id], vec![], vec![]))}
            {act("Make learner", members(vec![], vec![id], vec![]))}
            {act("Remove from cluster", members(vec![], vec![], vec![id]))}
            {act("Take a snapshot", Act::Request(1, Ask::new("", Question::Compact), Some(target)))}
        })}
        })}
    }
    .into_any()
}

/// All that can be done to a node.
pub(super) fn node(page: Page, id: NodeId, nodes: u32) -> AnyView {
    let target = Target::Node(id);
    let others = move || names((1..=nodes).filter(|other| *other != id));
    let act = |label: &str, act: Act| button(page, label, act);
    let state = Memo::new(move |_| page.picture.read().nodes.get(id as usize - 1).map(|node| node.state));
    view! {
        {move || state.get().map(|state| by_state(page, id, state))}
        {group("Network", view! {
            {act("Disconnect", Act::Isolate(target, 0))}
            {act("Cut incoming links", Act::Cut(others(), names([id])))}
            {act("Cut outgoing links", Act::Cut(names([id]), others()))}
            <button type="button" class="act" on:click=move |_| branches::act(page, reconnect(page, id))>"Reconnect"</button>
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
            {number("Set ahead by, in ms", [100, -3_600_000, 3_600_000], "Set", move |millis| {
                branches::act(page, Act::Clock(target, Jump(millis * 1000), 0));
            })}
            {number("Run faster by, in ppm", [-500_000, -900_000, 1_000_000], "Apply", move |ppm| {
                branches::act(page, Act::Clock(target, Jump(0), i32::try_from(ppm).unwrap_or(0)));
            })}
        })}
    }
    .into_any()
}
