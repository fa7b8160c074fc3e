//! The part of the dialog "More…" for the link between two nodes: its actions, and the messages in flight on it.

use super::{Bounds, button, delay_of_millis, group, names, number_form};
use crate::page::list::keyed;
use crate::page::state::{Page, Selected, branches};
use leptos::prelude::*;
use raftbox_event::{Endpoint, NodeId};
use raftbox_explain::story::seconds;
use raftbox_explain::view::picture::Flight;
use raftbox_scenario::step::{Act, Mail};

/// Returns the action that cuts the link from each node in `from` to each node in `to`.
pub(crate) fn cut(from: &[NodeId], to: &[NodeId]) -> Act {
    Act::Cut(names(from.iter().copied()), names(to.iter().copied()))
}

/// Returns the action that undoes [`cut`].
pub(crate) fn heal(from: &[NodeId], to: &[NodeId]) -> Act {
    Act::Heal(names(from.iter().copied()), names(to.iter().copied()))
}

/// Shows one direction of a link: whether it is cut, and the messages in flight.
fn direction_view(page: Page, from: NodeId, to: NodeId) -> impl IntoView {
    let endpoints = (Endpoint::Node(from), Endpoint::Node(to));
    let is_cut = Memo::new(move |_| page.picture.read().cuts.contains(&(from, to)));
    let flights = Memo::new(move |_| {
        let picture = page.picture.read();
        let is_on_link = |flight: &&Flight| flight.flies && (flight.from, flight.to) == endpoints;
        picture.flights.iter().filter(is_on_link).cloned().collect::<Vec<_>>()
    });

    let row = move |flight: Flight| {
        let name = flight.name;
        // `ends` is the time of the arrival or the loss, if that is known.
        let outcome = match (flight.ends, flight.lost) {
            (None, _) => "held".to_owned(),
            (Some(at), Some(_)) => format!("lost at {}", seconds(at)),
            (Some(at), None) => format!("arrives at {}", seconds(at)),
        };
        let overtaken = if flight.overtaken { ", overtaken" } else { "" };
        let label = format!("{} ({outcome}{overtaken})", flight.told());
        view! {
            <li>
                <button type="button" class="linked"
                    on:click=move |_| page.selected.set(Some(Selected::Message(name)))
                    on:pointerenter=move |_| page.hovered_message.set(Some(name))
                    on:pointerleave=move |_| page.hovered_message.set(None)>{label}</button>
            </li>
        }
    };

    view! {
        <h3>{format!("From S{from} to S{to}")}</h3>
        {move || is_cut.get().then(|| view! { <p class="bad-words">"Cut: no messages arrive."</p> })}
        {move || flights.read().is_empty().then(|| view! { <p class="faint">"No message is on its way."</p> })}
        <ol class="carried">
            {keyed(move || flights.get(), |flight| (flight.name, flight.ends, flight.again, flight.overtaken), row)}
        </ol>
    }
}

/// Shows all actions on the link between two nodes, and both of its directions.
pub(super) fn link_actions(page: Page, a: NodeId, b: NodeId) -> AnyView {
    let act = |label: String, act: Act| button(page, label, act);
    let both = move || names([a, b]);
    let slow_down = move |millis| branches::act(page, Act::Delay(Mail::Links(both(), both()), delay_of_millis(millis)));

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
            {number_form("Slow down by, in ms", Bounds { initial: 50, min: 0, max: 60_000 }, "Apply", slow_down)}
        })}
        <section id="carries" aria-label="Messages on this link">
            {direction_view(page, a, b)}
            {direction_view(page, b, a)}
        </section>
    }
    .into_any()
}
