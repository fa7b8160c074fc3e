//! The place of `inspector.js` in the page, and what that script asks of the run. It shows the account of a failure and its likelihood,
//! the details of an operation, the output of programs, and their files. Few runs need it, so it is loaded later.

use super::state::{page, session};
use super::{PAGE, browser};
use leptos::prelude::*;
use raftbox_check::Ruling;
use raftbox_event::Micros;
use raftbox_explain::view::marker::Kind;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns the event of the first violation, as soon as it is known.
pub(crate) fn first_violation() -> Memo<Option<u64>> {
    let page = page();
    Memo::new(move |_| {
        let _ = (page.run.get(), page.known_events.get(), page.is_complete.get());
        session::with(|session| {
            session.recording().tables().ticks.of(Kind::Violation).first().map(|tick| tick.moment.event)
        })
        .flatten()
    })
}

/// Returns an element in which the script shows a view of a subject: an event, or a machine. Without a subject it is empty.
pub(crate) fn container(name: &'static str, subject: Memo<Option<u64>>) -> AnyView {
    let (page, element) = (page(), NodeRef::<leptos::html::Div>::new());
    Effect::new(move |_| {
        page.film.track();
        if let Some((element, subject)) = element.get().zip(subject.get()) {
            // The end of a run can add to its evidence.
            let run = page.run.get() * 2 + u64::from(page.is_complete.get());
            browser::inspect(&element, run as f64, subject as f64, page.cursor.get() as f64);
        }
    });
    view! { <div id=name node_ref=element hidden=move || subject.get().is_none()></div> }.into_any()
}

/// The run that the page shows, as a run file.
#[wasm_bindgen(js_name = shownRun)]
pub fn shown_run() -> Vec<u8> {
    session::with(|session| session.file().write()).unwrap_or_default()
}

/// The violation to explain as JSON, and the first one that the film shows, which can be its later harm. Empty if there is no violation.
#[wasm_bindgen]
pub fn failure() -> Vec<String> {
    let first =
        |rulings: &[Ruling]| rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event).cloned();
    let both = session::with(|session| {
        let rulings = session.rulings();
        let (earliest, shown) = (first(&rulings)?, first(&session::rulings_in_film(session.header(), rulings))?);
        let explained = if shown.is_wrong_step { &shown } else { &earliest };
        Some(vec![serde_json::to_string(explained).ok()?, serde_json::to_string(&shown).ok()?])
    });
    both.flatten().unwrap_or_default()
}

/// Its steps without an effect as JSON, or `null` for a recorded run.
#[wasm_bindgen]
pub fn misses() -> String {
    let json = session::with(|session| serde_json::to_string(session.simulation()?.misses()).ok());
    json.flatten().unwrap_or_else(|| "null".into())
}

/// The event, the node and the text of each line that its guests have logged.
#[wasm_bindgen]
pub fn logged() -> Vec<String> {
    let mut all = Vec::new();
    session::with(|session| {
        for (event, line) in session.log() {
            all.extend([event.to_string(), u64::from(line.node).to_string(), line.line.clone()]);
        }
    });
    all
}

/// Describes a message between its guests.
#[wasm_bindgen]
pub fn describe(message: &[u8]) -> Option<String> {
    session::with(|session| session.describe(message)).flatten()
}

/// Pauses it after an event.
#[wasm_bindgen]
pub fn seek(event: u64) {
    if let Some(page) = PAGE.get() {
        page.pause_after(event);
    }
}

/// The place of a time on its timeline, from 0 to 1.
#[wasm_bindgen]
pub fn place(at: Micros) -> f64 {
    PAGE.get().map_or(0.0, |page| {
        page.film.with_untracked(|film| film.pace.film(at) as f64 / film.pace.length().max(1) as f64)
    })
}
