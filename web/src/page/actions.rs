//! What people can do to a run: the three things that make sense now, and everything else under "More…".
//!
//! Every act is a step of the plan, taken at the time that is shown; what had happened after it stays as the branch that it was.
//!
//! | file | concept |
//! |---|---|
//! | [`offers`] | the three buttons below the cluster |
//! | [`keys`] | the keyboard |
//! | `node`, `link`, `message` | all that can be done to one of these |
//! | `groups`, `campaign`, `request_form` | split the network, decide the next election, have a client ask something |

mod campaign;
mod groups;
pub(crate) mod keys;
pub(crate) mod link;
mod message;
mod node;
pub(crate) mod offers;
mod request_form;

use super::stage::names;
use super::state::{Page, Selected, branches, page, session};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_event::units::Span;
use raftbox_scenario::step::{Act, Ask, Later, Question};

/// A button that does something to the run.
fn button(page: Page, label: impl Into<String>, act: Act) -> AnyView {
    view! { <button type="button" class="act" on:click=move |_| branches::act(page, act.clone())>{label.into()}</button> }.into_any()
}

/// Buttons that belong together, under a name.
fn group(name: &'static str, buttons: impl IntoView) -> impl IntoView {
    view! { <h3>{name}</h3><div class="acts">{buttons}</div> }
}

/// So many milliseconds later.
fn later(millis: i64) -> Later {
    Later::By(Span(millis.unsigned_abs() * 1000))
}

/// A number that somebody writes, from the least to the most that there can be, and the first that stands there; a button
/// does something with it.
fn number(
    label: &'static str,
    [first, least, most]: [i64; 3],
    does: &'static str,
    act: impl Fn(i64) + Copy + 'static,
) -> AnyView {
    let page = page();
    let value = RwSignal::new(first.to_string());
    let go = move || match value.get_untracked().trim().parse::<i64>() {
        Ok(number) if (least..=most).contains(&number) => act(number),
        _ => page.fail(format!(
            "{label}: expected a whole number from {least} to {most}, for example {first}, and not {:?}.",
            value.get_untracked()
        )),
    };
    view! {
        <form class="number" on:submit=move |event| { event.prevent_default(); go(); }>
            <label>{label}" "<input inputmode="numeric" size="7" prop:value=value.get_untracked()
                on:input=move |event| value.set(event_target_value(&event)) /></label>
            <button type="submit" class="act">{does}</button>
        </form>
    }
    .into_any()
}

/// Adds a computer that waits to join, if there is one.
fn joining(page: Page, nodes: u32) -> Option<impl IntoView> {
    let all = session::with(|session| session.header().plan.scenario.nodes).unwrap_or(0);
    let next = Some(nodes + 1).filter(|next| *next <= all)?;
    let members = Question::Members { voters: vec![next], learners: Vec::new(), gone: Vec::new() };
    Some(group("Servers", button(page, format!("Add S{next}"), Act::Request(1, Ask::new("", members), None))))
}

/// What can be done to the cluster.
fn cluster(page: Page, nodes: u32, clients: u32) -> AnyView {
    view! {
        {joining(page, nodes)}
        {(nodes > 1).then(|| groups::groups(page, nodes))}
        {group("Messages", button(page, "Deliver all held messages", Act::Release(Vec::new(), Vec::new())))}
        {(nodes > 1 && !page.has_programs.get()).then(|| campaign::campaign(page, nodes))}
        {(clients > 0 && !page.has_programs.get()).then(|| view! { <request_form::RequestForm nodes=nodes clients=clients /> })}
    }
    .into_any()
}

/// What somebody can do something to, as the list names it.
fn targets(nodes: u32) -> Vec<(String, Option<Selected>)> {
    let all = (1..=nodes).map(|node| (format!("S{node}"), Some(Selected::Node(node))));
    let links = pairs(nodes).into_iter().map(|(a, b)| (format!("Link S{a} – S{b}"), Some(Selected::Link(a, b))));
    std::iter::once(("The cluster".to_owned(), None)).chain(all).chain(links).collect()
}

/// Each two of so many nodes.
pub(crate) fn pairs(nodes: u32) -> Vec<(NodeId, NodeId)> {
    (1..=nodes).flat_map(|a| (a + 1..=nodes).map(move |b| (a, b))).collect()
}

/// Everything that can be done, to what is selected.
#[component]
pub(crate) fn More() -> impl IntoView {
    let page = page();
    let nodes = Memo::new(move |_| u32::try_from(page.picture.read().nodes.len()).unwrap_or(0));
    let clients = Memo::new(move |_| {
        page.run.track();
        session::with(|session| session.header().plan.scenario.clients.count).unwrap_or(0)
    });
    let choose = move |event| {
        let name = event_target_value(&event);
        page.selected.set(
            targets(nodes.get_untracked()).into_iter().find(|(one, _)| *one == name).and_then(|(_, target)| target),
        );
    };
    let options = move || {
        let message = match page.selected.get() {
            Some(Selected::Message(name)) => Some((format!("Message {name}"), page.selected.get())),
            _ => None,
        };
        let option = |(name, target): (String, Option<Selected>)| {
            let value = name.clone();
            view! { <option value=value selected=target == page.selected.get()>{name}</option> }
        };
        targets(nodes.get()).into_iter().chain(message).map(option).collect_view()
    };
    view! {
        <section class="more" id="more" aria-label="All actions">
            <div class="more-head">
                <label>"Act on "<select id="target" on:change=choose>{options}</select></label>
                <button type="button" class="quiet" id="close-more" aria-label="Close" on:click=move |_| page.shows_all_actions.set(false)>"✕"</button>
            </div>
            {move || match page.selected.get() {
                Some(Selected::Node(id)) if id <= nodes.get() => node::node(page, id, nodes.get()),
                Some(Selected::Message(message)) => message::message(page, message),
                Some(Selected::Link(a, b)) => link::link(page, a, b),
                _ => cluster(page, nodes.get(), clients.get()),
            }}
        </section>
    }
}
