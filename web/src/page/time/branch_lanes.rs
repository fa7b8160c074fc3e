//! What was changed in the run, and its branches: shown, compared, named and deleted.

use crate::page::state::beside::Other;
use crate::page::state::branches::{self, Listed};
use crate::page::state::{Goal, beside, page, session};
use leptos::prelude::*;
use raftbox_scenario::plan::Plan;

/// The branches, whenever there is something else to see of them.
pub(crate) fn listed() -> Memo<Vec<Listed>> {
    let page = page();
    Memo::new(move |_| {
        let _ = (page.run.get(), page.branch_revision.get(), page.is_complete.get());
        branches::list()
    })
}

/// Undoes what was done last, if anything was.
#[component]
pub(crate) fn Undo() -> impl IntoView {
    let page = page();
    let listed = listed();
    let can = move || listed.read().iter().any(|branch| branch.shown && branch.parent.is_some());
    view! {
        {move || can().then(|| view! {
            <button type="button" class="quiet" id="undo" aria-label="Undo" title="Undo (Ctrl+Z)" on:click=move |_| branches::undo(page)>
                <svg width="18" height="18" viewBox="0 0 18 18" fill="none" stroke="currentColor" stroke-width="2" stroke-linecap="round" stroke-linejoin="round" aria-hidden="true"><path d="M6 3 2.5 6.5 6 10M3 6.5h7.5a4 4 0 0 1 0 8H7" /></svg>
                <span class="wide">"Undo"</span>
            </button>
        })}
    }
}

/// What was done to the run that is shown, and what is remarkable about it.
#[component]
pub(crate) fn Changes() -> impl IntoView {
    let page = page();
    let changes = Memo::new(move |_| {
        let _ = (page.run.get(), page.is_complete.get());
        branches::changes()
    });
    let remark = Memo::new(move |_| {
        let _ = (page.run.get(), page.known_events.get());
        session::with(|session| session.last_action_remark()).flatten()
    });
    view! {
        {move || (!changes.read().is_empty()).then(|| view! {
            <h2>"Changes"</h2>
            <ol class="changes" id="changes">{changes.get().into_iter().map(|change| view! { <li>{change}</li> }).collect_view()}</ol>
        })}
        {move || remark.get().map(|remark| view! { <p class="remark" id="remark">{remark}</p> })}
    }
}

/// The branches, and what can be done to them.
#[component]
pub(crate) fn Branches() -> impl IntoView {
    let page = page();
    let listed = listed();
    let row = move |Listed { id, name, parent, shown, .. }: Listed| {
        let compared = move || page.beside.read().as_ref().is_some_and(|beside| beside.other == Other::Branch(id));
        let from = parent.and_then(|parent| {
            listed.read_untracked().iter().find(|other| other.id == parent).map(|other| other.name.clone())
        });
        let given = name.clone();
        view! {
            <li aria-current=shown.then_some("true")>
                <input aria-label=format!("Name of branch {}", id + 1) prop:value=name.clone() maxlength="80"
                    on:change=move |event| if !branches::rename(page, id, &event_target_value(&event)) {
                        event_target::<web_sys::HtmlInputElement>(&event).set_value(&given);
                    } />
                {(!shown).then(|| view! {
                    <button type="button" class="act" on:click=move |_| branches::switch(page, id)>"Show"</button>
                    <button type="button" class="act" aria-pressed=move || compared().to_string()
                        on:click=move |_| if compared() { beside::close(page) } else { beside::open(page, id) }>"Compare"</button>
                })}
                {parent.map(|_| view! {
                    <button type="button" class="act bad" aria-label=format!("Delete branch {name}") on:click=move |_| branches::remove(page, id)>"Delete"</button>
                })}
                {from.map(|from| view! { <small>"from “"{from}"”"</small> })}
            </li>
        }
    };
    move || {
        (listed.read().len() > 1).then(|| {
            view! {
                <h2>"Branches"</h2>
                <ol class="branches" id="branches">{listed.get().into_iter().map(row).collect_view()}</ol>
            }
        })
    }
}

/// Runs that were shown before and that something was done to: their branches are kept.
#[component]
pub(crate) fn Former() -> impl IntoView {
    let page = page();
    let former = Memo::new(move |_| {
        let _ = (page.run.get(), page.branch_revision.get());
        branches::former()
    });
    let row = move |(name, plan): (String, Plan)| {
        view! { <li><button type="button" class="act" on:click=move |_| branches::load(page, plan.clone(), Goal::Start)>{name}</button></li> }
    };
    move || {
        (!former.read().is_empty()).then(|| {
            view! {
                <h2>"Changed before"</h2>
                <ol class="former" id="former">{former.get().into_iter().map(row).collect_view()}</ol>
            }
        })
    }
}
