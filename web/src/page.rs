//! The page: what it shows of a run, and what it lets people do to it. It draws what [`raftbox_explain::view`] says, and decides
//! nothing.
//!
//! The folders follow the screen. Each uses only those above it in this table, and `panels` and `actions` never use each other.
//!
//! | folder | concept |
//! |---|---|
//! | [`state`] | the run, the event and the branch that are shown |
//! | [`inspector`] | the views that a script adds for failures and programs |
//! | [`stage`] | the cluster, in the middle |
//! | [`time`] | what happens now, and the timeline |
//! | [`panels`] | what is known of the run, beside the cluster |
//! | [`actions`] | what people can do to it |
//! | [`menu`] | the head of the page, and its menu |
//!
//! [`browser`] is what the page asks of the browser beside drawing, and [`list`] shows lists that change.

#![allow(clippy::float_arithmetic, reason = "places on the screen are not integers; none of them reaches a run")]
#![allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, reason = "as above")]
#![allow(unreachable_pub, reason = "what the component macro makes is public, wherever it stands")]

mod actions;
mod browser;
mod inspector;
mod list;
mod menu;
mod panels;
mod stage;
mod state;
mod time;

use leptos::prelude::*;
use raftbox_event::Micros;
use state::{Page, address, beside, branches, library, session};

/// The mark of the project: five nodes, each of which knows the others.
#[component]
fn Logo() -> impl IntoView {
    view! {
        <svg viewBox="0 0 22 22" aria-hidden="true">
            <path d="M11 3 18.6 8.5 15.7 17.5H6.3L3.4 8.5Z" opacity=".35" fill="none" stroke="currentColor" stroke-width="1.6" />
            <path fill="currentColor" d="M8.4 3a2.6 2.6 0 1 0 5.2 0 2.6 2.6 0 1 0-5.2 0M16.4 8.5a2.2 2.2 0 1 0 4.4 0 2.2 2.2 0 1 0-4.4 0M13.5 17.5a2.2 2.2 0 1 0 4.4 0 2.2 2.2 0 1 0-4.4 0M4.1 17.5a2.2 2.2 0 1 0 4.4 0 2.2 2.2 0 1 0-4.4 0M1.2 8.5a2.2 2.2 0 1 0 4.4 0 2.2 2.2 0 1 0-4.4 0" />
        </svg>
    }
}

#[component]
fn App() -> impl IntoView {
    let page = Page::new();
    provide_context(page);
    beside::provide(page);
    actions::keys::listen(page);
    run_film(page);
    branches::remember();
    address::follow(page);
    address::open(page, &browser::fragment());
    browser::fragments(move |text| address::open(page, &text));
    PAGE.set(Some(page));
    let is_lost = library::open_first_if_none(page);
    // Before there is a run, nothing can be said about it: the first picture stays until then.
    let is_there = Memo::new(move |_| page.run.get() > 0);
    move || {
        if is_there.get() {
            Some(view! { <Sandbox /> }.into_any())
        } else {
            is_lost.get().then(|| view! { <Lost /> }.into_any())
        }
    }
}

/// A run, and all that can be done with it.
#[component]
fn Sandbox() -> impl IntoView {
    let page = state::page();
    let drawer = RwSignal::new(false);
    library::provide(page);
    Effect::new(|_| browser::ready());
    // The panels open by themselves only for the user's own code.
    let is_plain = move || page.run.get() > 0 && !page.has_programs.get() && session::user_guest().is_none();
    let link_note = Memo::new(move |_| page.link_note.get().unwrap_or_default());
    view! {
        <div class="app" class:plain=is_plain class:making=page.is_loading class:recorded=move || !page.can_act.get()>
            <div>
                <menu::Head drawer=drawer />
                <p id="link-note" role="status">{link_note}</p>
            </div>
            <main>
                <section class="stage" aria-label="The cluster">
                    <h1 class="aloud">"Raft sandbox"</h1>
                    <menu::Notice />
                    <div class="runs"><div class="own"><stage::compare::Own /><stage::Stage /></div><stage::compare::Compared /><stage::worlds::Failure /></div>
                    <div class="say">
                        <time::explanation::Caption />
                        <stage::worlds::Question />
                        <time::explanation::CurrentEvent />
                        {move || page.can_act.get().then(|| view! { <actions::offers::Offers /> })}
                    </div>
                    <a class="embed-only" href="sandbox.html" target="_blank" rel="noopener" on:click=move |event| { event.prevent_default(); address::leave(page); }>"Open in the sandbox"</a>
                </section>
                <panels::Side open=drawer />
                {move || page.shows_all_actions.get().then(|| view! { <actions::More /> })}
            </main>
            <time::transport::Transport />
            <panels::events::Aloud />
        </div>
    }
}

/// Not even the run could be opened that the page begins with.
#[component]
fn Lost() -> impl IntoView {
    Effect::new(|_| browser::ready());
    view! { <div class="app"><main><section class="stage"><menu::Notice /></section></main></div> }
}

/// Has the browser go on with what plays, and tells it how far the page has come.
fn run_film(page: Page) {
    Effect::new(move |_| {
        if page.playing.get() {
            browser::frames(move |passed| {
                if page.playing.get_untracked() {
                    page.advance_playback(u64::from(passed));
                }
                page.playing.get_untracked()
            });
        }
    });
    // The first run is there: from now on something can be done.
    Effect::new(move |was_there: Option<bool>| {
        let there = page.run.get() > 0;
        if there && was_there != Some(true) {
            browser::interactive();
        }
        there || was_there == Some(true)
    });
    Effect::new(move |_| {
        page.run.track();
        if page.is_complete.get() {
            browser::over();
        }
    });
}

thread_local! {
    /// The page, for tasks and challenges, which lie beside it.
    static PAGE: std::cell::Cell<Option<Page>> = const { std::cell::Cell::new(None) };
}

/// Whether a property is violated, or a fact is so, in the run that is shown, if that is one of the scenario, to which somebody
/// did something.
pub(crate) fn reached(scenario: &str, violates: Option<&str>, fact: Option<&str>) -> bool {
    session::with(|session| session.meets_challenge(scenario, violates, fact)).unwrap_or(false)
}

/// How often somebody has done something to the run that is shown.
pub(crate) fn moves() -> usize {
    session::with(|session| session.header().plan.interventions.len()).unwrap_or(0)
}

/// When a property is violated in the run that is shown, if that is one of the scenario.
pub(crate) fn violated(scenario: &str, property: &str) -> Option<Micros> {
    session::with(|session| if session.is_scenario(scenario) { session.violated_at(property) } else { None }).flatten()
}

/// Shows a built-in scenario, to which nobody has done anything, at a time. It plays from there, or waits.
pub(crate) fn play(scenario: &str, from: Micros, waits: bool) {
    if let Some(page) = PAGE.get() {
        library::play(page, scenario, from, waits);
    }
}

/// Sets the property whose violation stops the film.
pub(crate) fn aim(property: String) {
    if let Some(page) = PAGE.get() {
        page.target_property.set_value(property);
    }
}

/// The time of the run that is shown.
pub(crate) fn time_shown() -> Micros {
    PAGE.get().map_or(0, |page| page.time.get_untracked())
}

/// Puts the page into the document; it takes the place of the first picture as soon as it has a run to show.
pub(crate) fn mount() {
    mount_to_body(App);
}
