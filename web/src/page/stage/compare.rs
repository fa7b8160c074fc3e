//! Another run beside the one that is shown: both at the same time, and how they differ.

use super::drawn::Canvas;
use super::rows;
use super::worlds::{self, Fates};
use crate::page::state::beside::{self, Other, Parting, along, parting};
use crate::page::state::branches::{self, Listed};
use crate::page::state::{page, session};
use leptos::prelude::*;
use raftbox_explain::timeline::seconds;
use raftbox_explain::view::diff::{Row, diff};
use std::sync::Arc;

/// How many fields that differ are listed at the most.
const ROWS: usize = 40;

/// What differs at the time that is shown.
fn differences(events: u64, others: u64) -> Vec<Row> {
    session::with_both(|shown, beside| diff(beside.view(others), shown.view(events))).unwrap_or_default()
}

/// What a branch is called.
fn name(which: impl Fn(&Listed) -> bool) -> Option<String> {
    branches::list().into_iter().find(which).map(|branch| branch.name)
}

/// What is shown, by its name, where it is compared with something.
#[component]
pub(crate) fn Own() -> impl IntoView {
    let page = page();
    let called = Memo::new(move |_| {
        let _ = (page.run.get(), page.branch_revision.get());
        match page.beside.read().as_ref()?.other {
            Other::Branch(_) => name(|listed| listed.shown),
            Other::Rule { .. } => Some("Without the rule".to_owned()),
        }
    });
    move || called.get().map(|name| view! { <h2 class="course">{name}</h2> })
}

#[component]
pub(crate) fn Compared() -> impl IntoView {
    let page = page();
    let is_open = Memo::new(move |_| page.beside.read().is_some());
    move || is_open.get().then(|| view! { <OtherRun /> })
}

#[component]
fn OtherRun() -> impl IntoView {
    let page = page();
    let known = Memo::new(move |_| page.beside.read().as_ref().map(|beside| (beside.opened, beside.known)));
    let parting = parting();
    let events = Memo::new(move |_| {
        // How far the other run is by then may be known only later.
        let _ = known.get();
        let (parting, events, at) = (parting.get(), page.cursor.get(), page.time.get());
        session::with_beside(|beside| along(beside, parting.as_ref(), events, at)).unwrap_or(0)
    });
    let picture = Memo::new(move |_| {
        let _ = known.get();
        let (events, since) = (events.get(), page.time.get_untracked());
        Arc::new(session::with_beside(|session| session.picture(events, since)).unwrap_or_default())
    });
    let called = move || {
        page.branch_revision.track();
        match page.beside.read().as_ref()?.other {
            Other::Branch(branch) => name(|listed| listed.id == branch),
            Other::Rule { .. } => Some("With the rule".to_owned()),
        }
    };
    let guess = Memo::new(move |_| match page.beside.read().as_ref()?.other {
        Other::Branch(_) => None,
        Other::Rule { breaks } => Some(breaks),
    });
    let evidence = worlds::evidence(page);
    let subject = Signal::derive(move || {
        guess.get()?;
        let evidence = evidence.get()?;
        session::with_beside(|session| evidence.promised_in(session.recording())).flatten()
    });
    view! {
        <section class="beside" aria-label="The other run">
            <h2 class="course">{called}" "<button type="button" class="quiet" id="close-beside" on:click=move |_| beside::close(page)>"Close"</button></h2>
            <div class="scene"><Canvas picture=picture id="cluster-beside" spots=None subject=subject /></div>
            {rows::rows(picture, subject, |events| session::with_beside(|session| rows::json(session, events)))}
        </section>
        {move || match guess.get() {
            Some(breaks) => view! { <section class="fates" aria-label="What became of the promise"><Fates breaks=breaks evidence=evidence others=events /></section> }.into_any(),
            None => view! { <section class="differences" aria-label="Differences"><Differences parting=parting others=events /></section> }.into_any(),
        }}
    }
}

#[component]
fn Differences(parting: Memo<Option<Parting>>, others: Memo<u64>) -> impl IntoView {
    let page = page();
    let over =
        Memo::new(move |_| page.is_complete.get() && page.beside.read().as_ref().is_some_and(|beside| beside.over));
    // While it plays the table would only flicker.
    let rows = Memo::new(move |_| {
        let _ = (page.run.get(), parting.get(), page.beside.read().as_ref().map(|beside| beside.known));
        let (events, others) = (page.cursor.get(), others.get());
        if page.playing.get() { Vec::new() } else { differences(events, others) }
    });
    let verdict = move || {
        match (parting.get(), over.get()) {
        (Some(Parting { event, at, here, beside }), _) => view! {
            <p id="parting">"They diverge at event "{event}", at "{seconds(at)}". "
                <button type="button" class="linked" id="go-parting" on:click=move |_| page.pause_after(event)>"Go there"</button>
            </p>
            <dl>
                <div><dt>"this run"</dt><dd>{here}</dd></div>
                <div><dt>"other run"</dt><dd>{beside}</dd></div>
            </dl>
        }
        .into_any(),
        (None, true) => view! { <p id="parting">"The two runs are the same, as far as both go."</p> }.into_any(),
        (None, false) => view! { <p id="parting" class="faint">"The same so far. Both are still being simulated."</p> }.into_any(),
    }
    };
    let row = |row: Row| {
        let value = |value: String| if value.is_empty() { "nothing".to_owned() } else { value };
        view! {
            <tr><th scope="row">{row.of.to_string()}" "{row.field}</th><td>{value(row.after)}</td><td>{value(row.before)}</td></tr>
        }
    };
    view! {
        {verdict}
        {move || (!rows.read().is_empty()).then(|| view! {
            <table class="fields" id="differences">
                <thead><tr><th scope="col">"at this time"</th><th scope="col">"this run"</th><th scope="col">"other run"</th></tr></thead>
                <tbody>{move || rows.get().into_iter().take(ROWS).map(row).collect_view()}</tbody>
            </table>
        })}
        {move || (rows.read().len() > ROWS).then(|| view! { <p class="faint">{format!("and {} more", rows.read().len() - ROWS)}</p> })}
    }
}
