//! Two worlds, one rule apart: where a promise is broken, people first decide whether the rule would have kept it. Then both runs play
//! side by side, with what the client was told between them.

use crate::page::inspector;
use crate::page::state::session::Session;
use crate::page::state::{Page, library, page, rule, session};
use leptos::prelude::*;
use raftbox_explain::view::film::followed_write::FollowedWrite;
use raftbox_explain::view::film::lost_write::LostWrite;

/// Whether the run stands still, and is the only one on the stage.
fn is_studied(page: Page) -> bool {
    !page.playing.get() && page.beside.read().is_none()
}

/// The place of the picture of a failure.
#[component]
pub(crate) fn Failure() -> impl IntoView {
    let (page, failed) = (page(), inspector::first_violation());
    // A run at its start does not need the module of the inspector yet, unless it fails there.
    let is_due = move |event: &u64| is_studied(page) && (page.time.get() > 0 || page.cursor.get() > *event);
    inspector::container("failure", Memo::new(move |_| failed.get().filter(is_due)))
}

/// As soon as a promise is broken, asks whether the rule would have kept it.
#[component]
pub(crate) fn Question() -> impl IntoView {
    let page = page();
    let lacks = rule::lacks_one(page);
    let asks = Memo::new(move |_| {
        let _ = (page.run.get(), page.known_events.get());
        let at = session::with(|session| session.violated_at("")).flatten();
        at.is_some_and(|at| page.time.get() >= at) && is_studied(page) && !page.has_programs.get() && lacks.get()
    });
    let library::Known { listed, settings } = expect_context();
    let missing = move || {
        let name = session::with(|session| session.header().plan.scenario.name.clone())?;
        let bug = library::find(&listed.read(), &name).and_then(|(_, variant)| variant?.broken);
        let settings = settings.get();
        bug.map(|bug| format!("Their bug: {bug} "))
            .or_else(|| (!settings.is_empty()).then(|| format!("Their settings: {}. ", settings.join(", "))))
    };
    let option = move |words: &'static str, breaks: bool| {
        view! { <button type="button" class="act" on:click=move |_| rule::open(page, breaks)>{words}</button> }
    };
    move || {
        asks.get().then(|| {
            view! {
                <div class="decide" id="decide">
                    <p>"These servers lack a rule of Raft. "{missing}"Would the same run go wrong with the rule?"</p>
                    {option("Yes, it would", true)}
                    {option("No, it wouldn't", false)}
                </div>
            }
        })
    }
}

/// The evidence that the promise is broken, at the moment that is shown.
pub(super) fn evidence(page: Page) -> Memo<Option<LostWrite>> {
    Memo::new(move |_| {
        let _ = (page.run.get(), page.known_events.get());
        let events = page.cursor.get();
        let of = |session: &mut Session| {
            let (view, recording) = session.view_and_recording(events);
            LostWrite::of(recording, view)
        };
        session::with(of).flatten()
    })
}

/// The client's receipt, the fate of its write in each run, and whether the guess was right.
#[component]
pub(super) fn Fates(breaks: bool, evidence: Memo<Option<LostWrite>>, others: Memo<u64>) -> impl IntoView {
    let page = page();
    let fate = |session: &mut Session, events: u64, evidence: &LostWrite| {
        let (view, recording) = session.view_and_recording(events);
        evidence.fate(recording, view)
    };
    let here = Memo::new(move |_| {
        let (events, evidence) = (page.cursor.get(), evidence.get()?);
        session::with(|session| fate(session, events, &evidence)).flatten()
    });
    let there = Memo::new(move |_| {
        let (events, evidence) = (others.get(), evidence.get()?);
        session::with_beside(|session| fate(session, events, &evidence)).flatten()
    });
    let row = |world: &'static str, fate: Memo<Option<(String, bool)>>| {
        move || {
            fate.get().map(|(text, is_broken)| {
                let sign = if is_broken { "✗" } else { "✓" };
                view! { <p class="fate" class:lost=is_broken><b>{world}</b>{sign}" "{text}</p> }
            })
        }
    };
    let receipt = move || {
        let FollowedWrite { label, operation: (client, _), .. } = evidence.get()?.promised;
        Some(view! { <p class="receipt">{format!("C{client} was told: ")}<b>{label}" is saved"</b></p> })
    };
    // Only the end of the other run tells whether its promise holds.
    let verdict = move || {
        page.beside.read().as_ref().filter(|beside| beside.over)?;
        let is_broken = session::with_beside(|session| rule::broken_at(session).is_some())?;
        let answer = if is_broken { "It goes wrong with the rule, too." } else { "With the rule, the promise holds." };
        let is_right = if is_broken == breaks { "Correct. " } else { "Not quite. " };
        Some(view! { <p class="verdict" role="status" id="verdict-of-rule"><b>{is_right}</b>{answer}</p> })
    };
    view! {
        {row("Without the rule", here)}
        {receipt}
        {row("With the rule", there)}
        {verdict}
    }
}
