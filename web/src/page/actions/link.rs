//! All that can be done to the link between two nodes, and what it carries.

use super::{button, group, later, names, number};
use crate::page::list::keyed;
use crate::page::state::{Page, Selected, branches};
use leptos::prelude::*;
use raftbox_event::{Endpoint, NodeId};
use raftbox_explain::timeline::seconds;
use raftbox_explain::view::picture::Flight;
use raftbox_scenario::step::{Act, Mail};

/// Links in these directions are cut.
pub(crate) fn cut(from: &[NodeId], to: &[NodeId]) -> Act {
    Act::Cut(names(from.iter().copied()), names(to.iter().copied()))
}

/// Links in these directions are healed.
pub(crate) fn heal(from: &[NodeId], to: &[NodeId]) -> Act {
    Act::Heal(names(from.iter().copied()), names(to.iter().copied()))
}

/// What the link carries one way: whether it does, and the messages that are on it.
fn carried(page: Page, from: NodeId, to: NodeId) -> impl IntoView {
    let way = (Endpoint::Node(from), Endpoint::Node(to));
    let cut = Memo::new(move |_| page.picture.read().cuts.contains(&(from, to)));
    let flights = Memo::new(move |_| {
        let picture = page.picture.read();
        let on_it = |flight: &&Flight| flight.flies && (flight.from, flight.to) == way;
        picture.flights.iter().filter(on_it).cloned().collect::<Vec<_>>()
    });
    let row = move |flight: Flight| {
        let name = flight.name;
        let ends = match (flight.ends, flight.lost) {
            (None, _) => "held".to_owned(),
            (Some(at), Some(_)) => format!("lost at {}", seconds(at)),
            (Some(at), None) => format!("arrives at {}", seconds(at)),
        };
        let late = if flight.overtaken { ", overtaken" } else { "" };
        let words = format!("{} ({ends}{late})", flight.told());
        view! {
            <li><button type="button" class="linked" on:click=move |_| page.selected.set(Some(Selected::Message(name)))
                on:pointerenter=move |_| page.hovered_message.set(Some(name)) on:pointerleave=move |_| page.hovered_message.set(None)>{words}</button></li>
        }
    };
    view! {
        <h3>{format!("From S{from} to S{to}")}</h3>
        {move || cut.get().then(|| view! { <p class="bad-words">"Cut: no messages arrive."</p> })}
        {move || flights.read().is_empty().then(|| view! { <p class="faint">"No message is on its way."</p> })}
        <ol class="carried">
            {keyed(move || flights.get(), |flight| (flight.name, flight.ends, flight.again, flight.overtaken), row)}
        </ol>
    }
}

/// All that can be done to the link between two nodes.
pub(super) fn link(page: Page, a: NodeId, b: NodeId) -> AnyView {
    let act = |label: String, act: Act| button(page, label, act);
    let both = move || names([a, b]);
    let slower = move |millis: i64| branches::act(page, Act::Delay(Mail::Links(both(), both()), later(millis)));
    view! {
        {group("Cut", view! {
            {act("Cut both ways".to_owned(), cut(&[a, b], &[a, b]))}
            {act(format!("Cut S{a} → S{b}"), cut(&[a], &[b]))}
            {act(format!("Cut S{b} → S{a}"), cut(&[b], &[a]))}
        })}
        {group("Heal", view! {
            {act("Heal both ways".to_owned(), heal(&[a, b], &[a, b]))}
            {act(format!("Heal S{a} → S{b}"), heal(&[a], &[b]))}
            {act(format!("Heal S{b} → S{a}"), heal(&[b], &[a]))}
        })}
        {group("Messages", view! {
            {act("Hold all messages".to_owned(), Act::Hold(Mail::Links(both(), both())))}
            {act("Deliver held messages".to_owned(), Act::Release(both(), both()))}
            {number("Slow down by, in ms", [50, 0, 60_000], "Apply", slower)}
        })}
        <section id="carries" aria-label="Messages on this link">
            {carried(page, a, b)}
            {carried(page, b, a)}
        </section>
    }
    .into_any()
}
