//! What is known of the run, beside the cluster; on a phone, in a drawer.
//!
//! | file | concept |
//! |---|---|
//! | [`story`] | what has happened, and what will |
//! | [`diagram`], [`events`] | messages: who sent what when, and every event |
//! | [`clients`] | what clients asked, and how it ended |
//! | [`checks`] | the account of a failure, and what the checkers say |
//! | [`node`] | one node, field by field |

mod checks;
mod clients;
mod diagram;
pub(crate) mod events;
mod node;
mod story;

use super::inspector::{container, first_violation};
use super::state::{Selected, page, session};
use leptos::prelude::*;
use raftbox_scenario::Scenario;

/// The panels.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Panel {
    Output,
    Story,
    Messages,
    Clients,
    Checks,
    Node,
}

impl Panel {
    const ALL: [(Self, &'static str); 6] = [
        (Self::Output, "Output"),
        (Self::Story, "Story"),
        (Self::Messages, "Messages"),
        (Self::Clients, "Clients"),
        (Self::Checks, "Checks"),
        (Self::Node, "Node"),
    ];
}

/// Messages, as a diagram or one event after the other.
#[component]
fn Messages() -> impl IntoView {
    let listed = RwSignal::new(false);
    let choice = move |lists: bool, id: &'static str, words: &'static str| {
        view! {
            <button type="button" class="act" id=id aria-pressed=move || (listed.get() == lists).to_string() on:click=move |_| listed.set(lists)>{words}</button>
        }
    };
    view! {
        <div class="switch" role="group" aria-label="Message view">{choice(false, "as-diagram", "Diagram")}{choice(true, "as-events", "Every event")}</div>
        {move || if listed.get() { view! { <events::Events /> }.into_any() } else { view! { <diagram::Diagram /> }.into_any() }}
    }
}

/// Whether a run is sound, in a few words; a press shows more.
#[component]
fn Sum(panel: RwSignal<Panel>) -> impl IntoView {
    let page = page();
    let broken = Memo::new(move |_| {
        let _ = (page.run.get(), page.is_complete.get());
        let rulings = session::with(|session| session.rulings()).unwrap_or_default();
        let open = rulings.iter().filter(|ruling| ruling.inconclusive().is_some()).count();
        (rulings.iter().filter(|ruling| ruling.is_violated()).count(), open, rulings.len())
    });
    let words = move || match broken.get() {
        (0, ..) if !page.is_complete.get() => "✓ No check has failed so far".into(),
        (0, 0, all) => format!("✓ All {all} checks hold"),
        (0, open, all) => format!("{} checks hold, {open} not judged", all - open),
        (broken, _, all) => format!("✗ {broken} of {all} checks fail"),
    };
    let fails = move || broken.get().0 > 0;
    // The scope needs the second module, and all events once more. So it is only asked for programs, and for steps that no expectation checks.
    let has_steps = || {
        let is_unchecked = |scenario: &Scenario| !scenario.step.is_empty() && scenario.expect.is_none();
        session::with(|session| is_unchecked(&session.header().plan.scenario)).unwrap_or_default()
    };
    let may_have_gaps = Memo::new(move |_| {
        page.run.track();
        (page.is_complete.get() && !fails() && (page.has_programs.get() || has_steps())).then_some(0)
    });
    view! {
        {container("gaps", may_have_gaps)}
        <button type="button" class="sum" id="sum" class:bad=fails on:click=move |_| panel.set(Panel::Checks)>{words}</button>
    }
}

#[component]
pub(crate) fn Side(open: RwSignal<bool>) -> impl IntoView {
    let page = page();
    let panel = RwSignal::new(Panel::Story);
    let failed = first_violation();
    // Only programs print, and a watched Raft has no clients.
    let has = move |tab| match tab {
        Panel::Output => page.has_programs.get(),
        Panel::Clients => page.run.get() > 0 && !session::with(|session| session.is_watched()).unwrap_or_default(),
        _ => true,
    };
    // A run of the user's own code that opens at its failure has the account beside its ring.
    Effect::new(move |_| {
        page.run.track();
        let is_own = page.has_programs.get() || session::user_guest().is_some();
        if is_own && failed.get_untracked().is_some_and(|event| event + 1 == page.cursor.get_untracked()) {
            panel.set(Panel::Checks);
        } else if !has(panel.get_untracked()) {
            panel.set(Panel::Story);
        }
    });
    let title = move |tab, name| match tab {
        Panel::Checks if failed.get().is_some() => "Cause",
        _ => name,
    };
    let wide = move || match panel.get() {
        Panel::Checks => failed.get().is_some(),
        panel => panel != Panel::Story,
    };
    // Whoever selects a message in the diagram wants to know more about it.
    let about = move || matches!(page.selected.get(), Some(Selected::Message(_) | Selected::Link(..)));
    view! {
        <aside class="side" aria-label="Details" class:open=open class:broad=wide>
            <div class="tabs"><div role="tablist" aria-label="Panels">
                {Panel::ALL.map(|(tab, name)| view! {
                    <button type="button" role="tab" id=format!("tab-{name}") aria-controls="panel" hidden=move || !has(tab)
                        aria-selected=move || (panel.get() == tab).to_string() on:click=move |_| { panel.set(tab); open.set(true); }>{move || title(tab, name)}</button>
                }).collect_view()}
            </div><button type="button" class="quiet drawer" aria-label="Close" on:click=move |_| open.set(false)>"✕"</button></div>
            <div class="panel" id="panel" role="tabpanel" tabindex="0">
                {move || match panel.get() {
                    Panel::Output => container("output", Memo::new(|_| Some(0))),
                    Panel::Story => view! { <story::Story /> }.into_any(),
                    Panel::Messages => view! { <Messages /> }.into_any(),
                    Panel::Clients => view! { <clients::Lanes /> }.into_any(),
                    Panel::Checks => view! { {container("account", failed)}<checks::Checks /> }.into_any(),
                    Panel::Node => view! { <node::NodePanel /> }.into_any(),
                }}
            </div>
            {move || (about() && page.can_act.get()).then(|| view! {
                <button type="button" class="act about" on:click=move |_| page.shows_all_actions.set(true)>"Change it…"</button>
            })}
            <Sum panel=panel />
        </aside>
    }
}
