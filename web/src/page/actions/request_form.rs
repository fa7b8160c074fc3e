//! The form in which the user writes a client's request to the key/value store.
//!
//! Its values live in [`Page::request`], so they survive when the form closes, and a key can send the request again.

use crate::page::state::request::{OPERATIONS, Request};
use crate::page::state::{Page, branches, page};
use leptos::ev::Event;
use leptos::prelude::*;

/// Sends the request that the form holds, or shows why it is invalid.
pub(super) fn send(page: Page) {
    match page.request.get_untracked().to_action() {
        Ok(act) => branches::act(page, act),
        Err(problem) => page.fail(problem),
    }
}

/// The form, for a cluster with these numbers of nodes and clients.
#[component]
pub(super) fn RequestForm(nodes: u32, clients: u32) -> impl IntoView {
    let page = page();
    let form = page.request;
    let initial = form.get_untracked();

    let chosen_number = |event: &Event| event_target_value(event).parse::<u32>().unwrap_or(0);
    let set_client = move |event: Event| form.update(|form| form.client = chosen_number(&event).max(1));
    let set_node = move |event: Event| form.update(|form| form.node = chosen_number(&event));
    let set_operation = move |event: Event| {
        let name = event_target_value(&event);
        let operation = OPERATIONS.into_iter().find(|operation| *operation == name).unwrap_or(OPERATIONS[0]);
        form.update(|form| form.operation = operation);
    };

    // Options such as "S1", "S2" and "S3".
    let numbered_options = |prefix: &'static str, count: u32, chosen: u32| {
        let option = move |id: u32| {
            view! { <option value=id.to_string() selected=id == chosen>{format!("{prefix}{id}")}</option> }
        };
        (1..=count).map(option).collect_view()
    };
    let text_field = move |label: &'static str, value: String, set: fn(&mut Request, String)| {
        view! {
            <label>{label}<input size="6" prop:value=value
                on:input=move |event| form.update(|form| set(form, event_target_value(&event))) /></label>
        }
    };
    let needs_value = move || form.read().operation != "delete" && !form.read().operation.starts_with("get");

    view! {
        <h3>"Client request"</h3>
        <form class="ask" id="ask" aria-label="Client request"
            on:submit=move |event| { event.prevent_default(); send(page); }>
            <select aria-label="Client" on:change=set_client>{numbered_options("C", clients, initial.client)}</select>
            <select aria-label="Operation" id="question" on:change=set_operation>
                {OPERATIONS.map(|name| view! {
                    <option value=name selected=name == initial.operation>{name}</option>
                }).collect_view()}
            </select>
            {text_field("key ", initial.key, |form, key| form.key = key)}
            {move || needs_value().then(|| {
                text_field("value ", form.get_untracked().value, |form, value| form.value = value)
            })}
            {move || (form.read().operation == "compare-and-set").then(|| {
                text_field("if it is ", form.get_untracked().expected, |form, expected| form.expected = expected)
            })}
            <label>"at "<select aria-label="Node" on:change=set_node>
                <option value="0">"any node"</option>
                {numbered_options("S", nodes, initial.node)}
            </select></label>
            <button type="submit" class="act go">"Send"</button>
        </form>
    }
}
