//! What the checkers say of the run: each property, and the first event that broke it.

use crate::page::inspector::container;
use crate::page::state::{page, session};
use leptos::prelude::*;
use raftbox_check::{Ruling, Status, claim};
use raftbox_explain::timeline::seconds;
use raftbox_scenario::expectation::Expectations;

#[component]
pub(super) fn Checks() -> impl IntoView {
    let page = page();
    let rulings = Memo::new(move |_| {
        page.run.track();
        page.is_complete.track();
        let rulings = session::with(|session| session.rulings()).unwrap_or_default();
        // What is broken comes first; the others stay in their order.
        let (mut broken, mut others): (Vec<_>, Vec<_>) = rulings.into_iter().partition(Ruling::is_violated);
        broken.append(&mut others);
        broken
    });
    let row = move |ruling: Ruling| {
        let (name, open) = (ruling.property, ruling.inconclusive().unwrap_or_default());
        let (class, more) = match ruling.status {
            Status::Held => ("holds", view! { <small>{name}</small> }.into_any()),
            Status::Violated(breach) => {
                let (event, at) = (breach.event.get(), breach.at);
                let more = view! {
                    <small>{format!("{name}: {breach}")}</small>
                    <button type="button" class="linked" on:click=move |_| page.seek(event + 1)>{format!("Go to {}, event {event}", seconds(at))}</button>
                };
                ("violated", more.into_any())
            }
            Status::Unobserved(_) | Status::Unknown(_) => {
                ("open", view! { <small>{format!("{name}: {open}")}</small> }.into_any())
            }
        };
        view! { <li class=class><span>{claim(name).to_owned()}{more}</span></li> }
    };
    let expectations = Memo::new(move |_| {
        page.run.track();
        let all = page.is_complete.get().then(|| session::with(|session| session.expectations())).flatten();
        let Expectations { results, not_applicable } = all.unwrap_or_default();
        let rows = results.iter().map(|one| (if one.is_met() { "holds" } else { "violated" }, one.to_string()));
        Vec::from_iter(rows.chain(not_applicable.map(|facts| ("open", facts.remark()))))
    });
    let expected = |(class, text): (&'static str, String)| view! { <li class=class><span>{text}</span></li> };
    view! {
        {move || (!expectations.read().is_empty()).then(|| view! {
            <h3>"Expected results"</h3>
            <ul class="checks" id="expected">{expectations.get().into_iter().map(expected).collect_view()}</ul>
        })}
        {container("scope", Memo::new(move |_| page.is_complete.get().then_some(0)))}
        <h3>{move || if page.is_complete.get() { "Checked at every event of this run" } else { "Checked so far" }}</h3>
        <ul class="checks" id="properties">{move || rulings.get().into_iter().map(row).collect_view()}</ul>
    }
}
