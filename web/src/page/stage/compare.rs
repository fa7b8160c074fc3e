//! Shows a second run beside the shown one, at the same moment, and the differences between them.
//!
//! The second run is another branch, with other actions of the user. Or it is the same run with a rule of Raft that the
//! shown nodes lack, and then [`missing_rule`] shows the result. [`beside`] simulates the second run.

use super::canvas::Canvas;
use super::missing_rule::{self, Fates};
use super::rows;
use crate::page::state::beside::{self, Divergence, Other};
use crate::page::state::branches::{self, BranchInfo};
use crate::page::state::{page, session};
use leptos::prelude::*;
use raftbox_explain::story::seconds;
use raftbox_explain::view::diff::{Row, diff};
use std::sync::Arc;

/// The limit on the rows in the table of differences.
const ROWS_MAX: usize = 40;

/// Returns the fields that differ. In each row, `after` is from the shown run, and `before` from the other one.
fn differences(cursor: u64, other_cursor: u64) -> Vec<Row> {
    session::with_both(|shown, other| diff(other.view(other_cursor), shown.view(cursor))).unwrap_or_default()
}

fn branch_name(is_wanted: impl Fn(&BranchInfo) -> bool) -> Option<String> {
    branches::list().into_iter().find(is_wanted).map(|branch| branch.name)
}

/// The name above the shown run. It appears only during a comparison.
#[component]
pub(crate) fn ShownRunHeading() -> impl IntoView {
    let page = page();
    let name = Memo::new(move |_| {
        page.run.track();
        page.branch_revision.track();
        match page.beside.read().as_ref()?.other {
            Other::Branch(_) => branch_name(|branch| branch.is_shown),
            Other::Rule { .. } => Some("Without the rule".to_owned()),
        }
    });
    move || name.get().map(|name| view! { <h2 class="course">{name}</h2> })
}

/// The second run and its differences, while there is one.
#[component]
pub(crate) fn Comparison() -> impl IntoView {
    let page = page();
    let is_open = Memo::new(move |_| page.beside.read().is_some());
    move || is_open.get().then(|| view! { <OtherRun /> })
}

#[component]
fn OtherRun() -> impl IntoView {
    let page = page();
    // This changes whenever the other run grows or is replaced. Two memos read it only to subscribe.
    let progress =
        Memo::new(move |_| page.beside.read().as_ref().map(|beside| (beside.generation, beside.known_events)));
    let divergence = beside::divergence();

    // The number of the other run's events before the shown moment.
    let other_cursor = Memo::new(move |_| {
        let _ = progress.get();
        let divergence = divergence.get();
        let cursor = page.cursor.get();
        let time = page.time.get();
        session::with_beside(|other| beside::matching_cursor(other, divergence.as_ref(), cursor, time)).unwrap_or(0)
    });
    let picture = Memo::new(move |_| {
        let _ = progress.get();
        let cursor = other_cursor.get();
        let time = page.time.get_untracked();
        Arc::new(session::with_beside(|other| other.picture(cursor, time)).unwrap_or_default())
    });
    let name = move || {
        page.branch_revision.track();
        match page.beside.read().as_ref()?.other {
            Other::Branch(id) => branch_name(|branch| branch.id == id),
            Other::Rule { .. } => Some("With the rule".to_owned()),
        }
    };

    // In a comparison with the rule, the user has guessed whether that run fails too (`breaks`). The canvas then
    // highlights the write that the shown run has lost.
    let guess = Memo::new(move |_| match page.beside.read().as_ref()?.other {
        Other::Branch(_) => None,
        Other::Rule { breaks } => Some(breaks),
    });
    let lost_write = missing_rule::evidence(page);
    let subject = Signal::derive(move || {
        guess.get()?;
        let lost_write = lost_write.get()?;
        session::with_beside(|other| lost_write.promised_in(other.recording())).flatten()
    });

    view! {
        <section class="beside" aria-label="The other run">
            <h2 class="course">
                {name}" "
                <button type="button" class="quiet" id="close-beside" on:click=move |_| beside::close(page)>"Close"</button>
            </h2>
            <div class="scene"><Canvas picture=picture id="cluster-beside" geometry=None subject=subject /></div>
            {rows::rows(picture, subject, |events| session::with_beside(|other| rows::json(other, events)))}
        </section>
        {move || match guess.get() {
            Some(breaks) => view! {
                <section class="fates" aria-label="What became of the promise">
                    <Fates breaks=breaks evidence=lost_write others=other_cursor />
                </section>
            }.into_any(),
            None => view! {
                <section class="differences" aria-label="Differences">
                    <Differences divergence=divergence other_cursor=other_cursor />
                </section>
            }.into_any(),
        }}
    }
}

/// Shows the first event at which two branches differ, and a table of the fields that differ at the shown moment.
#[component]
fn Differences(divergence: Memo<Option<Divergence>>, other_cursor: Memo<u64>) -> impl IntoView {
    let page = page();
    let are_both_complete = Memo::new(move |_| {
        page.is_complete.get() && page.beside.read().as_ref().is_some_and(|beside| beside.is_complete)
    });
    let rows = Memo::new(move |_| {
        page.run.track();
        let _ = divergence.get();
        page.beside.track();
        let cursor = page.cursor.get();
        let other_cursor = other_cursor.get();
        // During playback, the table would only flicker.
        if page.playing.get() { Vec::new() } else { differences(cursor, other_cursor) }
    });

    let summary = move || match (divergence.get(), are_both_complete.get()) {
        (Some(Divergence { event, at, in_shown, in_other }), _) => view! {
            <p id="parting">"They diverge at event "{event}", at "{seconds(at)}". "
                <button type="button" class="linked" id="go-parting" on:click=move |_| page.pause_after(event)>
                    "Go there"
                </button>
            </p>
            <dl>
                <div><dt>"this run"</dt><dd>{in_shown}</dd></div>
                <div><dt>"other run"</dt><dd>{in_other}</dd></div>
            </dl>
        }
        .into_any(),
        (None, true) => view! { <p id="parting">"The two runs are the same, as far as both go."</p> }.into_any(),
        (None, false) => {
            view! { <p id="parting" class="faint">"The same so far. Both are still being simulated."</p> }.into_any()
        }
    };
    let row_view = |row: Row| {
        let or_nothing = |value: String| if value.is_empty() { "nothing".to_owned() } else { value };
        view! {
            <tr>
                <th scope="row">{row.of.to_string()}" "{row.field}</th>
                <td>{or_nothing(row.after)}</td>
                <td>{or_nothing(row.before)}</td>
            </tr>
        }
    };

    view! {
        {summary}
        {move || (!rows.read().is_empty()).then(|| view! {
            <table class="fields" id="differences">
                <thead><tr>
                    <th scope="col">"at this time"</th><th scope="col">"this run"</th><th scope="col">"other run"</th>
                </tr></thead>
                <tbody>{move || rows.get().into_iter().take(ROWS_MAX).map(row_view).collect_view()}</tbody>
            </table>
        })}
        {move || (rows.read().len() > ROWS_MAX).then(|| view! {
            <p class="faint">{format!("and {} more", rows.read().len() - ROWS_MAX)}</p>
        })}
    }
}
