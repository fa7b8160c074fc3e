//! Describes single events of the simulation, each in one sentence.
//!
//! [`Events`] lists those around the *current* event, the last one before the shown moment. The user can restrict the
//! list to one node or client. [`ScreenReaderLog`] announces the current event.

use crate::page::list::keyed;
use crate::page::state::session::{self, Session};
use crate::page::state::{Page, page};
use leptos::prelude::*;
use raftbox_event::Endpoint;
use raftbox_explain::story::{Entry, seconds};
use raftbox_explain::view::lane;
use std::time::Duration;

/// The numbers of listed events before and after the current one.
const EVENTS_BEFORE: usize = 4;
const EVENTS_AFTER: usize = 10;
/// The search for the events of one node or client covers this number of events in each direction.
const SEARCH_DISTANCE: u64 = 1500;
/// The time that the user must stay at an event before it is announced.
const ANNOUNCE_DELAY: Duration = Duration::from_millis(400);

/// Inserts the lines that nodes have logged, each after the sentence of its event.
fn with_log_lines(session: &Session, entries: Vec<Entry>, only: Option<Endpoint>) -> Vec<Entry> {
    let mut merged = Vec::new();
    for entry in entries {
        let logged = session.logged_after(entry.event, only).map(|text| Entry { text, mark: '·', ..entry.clone() });
        merged.push(entry);
        merged.extend(logged);
    }
    merged
}

/// Returns the sentences around the moment after `cursor` events, of all endpoints or only of one.
fn sentences_around(session: &Session, cursor: u64, only: Option<Endpoint>) -> Vec<Entry> {
    let recording = session.recording();
    let current = cursor.saturating_sub(1);
    let Some(endpoint) = only else {
        return recording.sentences(current.saturating_sub(EVENTS_BEFORE as u64), EVENTS_BEFORE + EVENTS_AFTER + 1);
    };

    // Find the numbers of the endpoint's events. `lane` returns the endpoint at which an event happens.
    let mut numbers = Vec::new();
    for (moment, event) in recording.iter(current.saturating_sub(SEARCH_DISTANCE)) {
        if moment.event > current + SEARCH_DISTANCE {
            break;
        }
        if lane(&event) == Some(endpoint) {
            numbers.push(moment.event);
        }
    }
    let past_count = numbers.partition_point(|event| *event <= current);
    let listed = &numbers[past_count.saturating_sub(EVENTS_BEFORE + 1)..(past_count + EVENTS_AFTER).min(numbers.len())];

    // The recording describes only whole ranges of events, so drop the others afterwards.
    let (Some(first), Some(last)) = (listed.first(), listed.last()) else { return Vec::new() };
    let range_length = usize::try_from(last - first + 1).unwrap_or(usize::MAX);
    let mut entries = recording.sentences(*first, range_length);
    entries.retain(|entry| listed.binary_search(&entry.event).is_ok());
    entries
}

fn event_row(page: Page, entry: Entry) -> impl IntoView {
    let event = entry.event;
    let class = move || match page.cursor.get() {
        cursor if cursor == event + 1 => "now",
        cursor if cursor > event => "past",
        _ => "future",
    };
    view! {
        <li class=class aria-current=move || (class() == "now").then_some("true")>
            <button type="button" on:click=move |_| page.pause_after(event)>
                <span class="when">{seconds(entry.at)}</span>
                <span class="sign" aria-hidden="true">{entry.mark.to_string()}</span>
                <span>{entry.text}</span>
            </button>
        </li>
    }
}

#[component]
pub(crate) fn Events() -> impl IntoView {
    let page = page();
    let filter = RwSignal::new(None::<Endpoint>);

    // Each row has the number of its run, so that the rows of another run get new DOM elements.
    let rows = Memo::new(move |_| {
        let run = page.run.get();
        // There may be more sentences once more of the run is known.
        page.is_complete.track();
        let cursor = page.cursor.get();
        let only = filter.get();
        let entries = session::with(|session| with_log_lines(session, sentences_around(session, cursor, only), only));
        entries.unwrap_or_default().into_iter().map(|entry| (run, entry)).collect::<Vec<_>>()
    });

    let endpoints = Memo::new(move |_| {
        let picture = page.picture.read();
        let nodes = picture.nodes.iter().map(|node| Endpoint::Node(node.id));
        let clients = picture.clients.iter().map(|client| Endpoint::Client(client.id));
        nodes.chain(clients).collect::<Vec<_>>()
    });
    let set_filter = move |event| {
        let name = event_target_value(&event);
        filter.set(endpoints.get_untracked().into_iter().find(|endpoint| endpoint.to_string() == name));
    };

    view! {
        <div class="pager">
            <label>"Events of "
                <select id="events-of" on:change=set_filter>
                    <option value="">"all"</option>
                    {move || endpoints.get().into_iter().map(|endpoint| view! {
                        <option value=endpoint.to_string() selected=filter.get_untracked() == Some(endpoint)>
                            {endpoint.to_string()}
                        </option>
                    }).collect_view()}
                </select>
            </label>
        </div>
        <ol class="story events" id="events">
            {keyed(move || rows.get(), |(run, entry)| (*run, entry.event, entry.text.clone()), move |(_, entry)| {
                event_row(page, entry)
            })}
        </ol>
        {move || rows.read().is_empty().then(|| view! { <p class="faint">"No such event is near."</p> })}
    }
}

/// An invisible element through which a screen reader announces the current event. It is silent during playback.
#[component]
pub(crate) fn ScreenReaderLog() -> impl IntoView {
    let page = page();
    let announcement = RwSignal::new(String::new());
    let mut announce_soon = debounce(ANNOUNCE_DELAY, move |(run, cursor): (u64, u64)| {
        let is_still_there = page.run.get_untracked() == run && page.cursor.get_untracked() == cursor;
        if is_still_there
            && !page.playing.get_untracked()
            && let Some(current) = cursor.checked_sub(1)
            && let Some(Some(entry)) = session::with(|session| session.recording().sentence(current))
        {
            announcement.set(format!("{}: {}", seconds(entry.at), entry.text));
        }
    });

    Effect::new(move |_| {
        let is_playing = page.playing.get();
        let position = (page.run.get(), page.cursor.get());
        if !is_playing {
            announce_soon(position);
        }
    });
    view! {
        <div class="aloud" id="aloud" role="log" aria-live="polite" aria-label="The event that is shown">
            {move || announcement.get()}
        </div>
    }
}
