//! What the checkers say of the run: each property, and the first event that broke it.

use crate::page::state::{page, session};
use leptos::prelude::*;
use raftbox_check::{Verdict, claim};
use raftbox_explain::timeline::seconds;
use raftbox_scenario::expectation::Expectation;

#[component]
pub(super) fn Checks() -> impl IntoView {
    let page = page();
    let verdicts = Memo::new(move |_| {
        page.run.track();
        page.over.track();
        let verdicts = session::with(|session| session.verdicts()).unwrap_or_default();
        let broken = |(_, verdict): &(&'static str, Verdict)| verdict.is_violated();
        // What is broken comes first; the others stay in their order.
        let (mut broken, mut others): (Vec<_>, Vec<_>) = verdicts.into_iter().partition(broken);
        broken.append(&mut others);
        broken
    });
    let row = move |(name, verdict): (&'static str, Verdict)| {
        let open = verdict.inconclusive().unwrap_or_default();
        let (class, more) = match verdict {
            Verdict::Pass => ("holds", view! { <small>{name}</small> }.into_any()),
            Verdict::Violated { event, at, what } => (
                "violated",
                view! {
                    <small>{format!("{name}: {what}")}</small>
                    <button type="button" class="linked" on:click=move |_| page.seek(event + 1)>{format!("Go to {}, event {event}", seconds(at))}</button>
                }
                .into_any(),
            ),
            Verdict::Unobserved { .. } | Verdict::Unknown { .. } => {
                ("open", view! { <small>{format!("{name}: {open}")}</small> }.into_any())
            }
        };
        view! { <li class=class><span>{claim(name).to_owned()}{more}</span></li> }
    };
    let expectations = Memo::new(move |_| {
        page.run.track();
        if page.over.get() { session::with(|session| session.expectations()).unwrap_or_default() } else { Vec::new() }
    });
    let expected = move |expectation: Expectation| {
        let class = match (expectation.is_applicable(), expectation.is_met()) {
            (false, _) => "open",
            (true, true) => "holds",
            (true, false) => "violated",
        };
        view! { <li class=class><span>{expectation.to_string()}</span></li> }
    };
    view! {
        {move || (!expectations.read().is_empty()).then(|| view! {
            <h3>"Expected results"</h3>
            <ul class="checks" id="expected">{expectations.get().into_iter().map(expected).collect_view()}</ul>
        })}
        <h3>{move || if page.over.get() { "Checked at every event of this run" } else { "Checked so far" }}</h3>
        <ul class="checks" id="properties">{move || verdicts.get().into_iter().map(row).collect_view()}</ul>
    }
}
