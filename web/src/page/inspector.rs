//! Connects the page to `inspector.js`, in both directions.
//!
//! That script explains a failure and its likelihood. It also shows the details of an operation, the output of
//! programs, and their files. Few runs need it, so it loads on demand.
//!
//! Components call [`container`] for an element that the script fills. The script reads the shown run through the
//! exported functions below, and passes it to `web/analysis/src/inquiry.rs` for analysis.

use super::state::{page, session};
use super::{PAGE, browser};
use leptos::prelude::*;
use raftbox_check::{Breach, Ruling};
use raftbox_event::Micros;
use wasm_bindgen::prelude::wasm_bindgen;

/// The subject of a [`container`] whose view needs no event or machine.
pub(crate) const WHOLE_RUN: u64 = 0;

/// Returns the event of the first violation, as soon as it is known.
pub(crate) fn first_violation() -> Memo<Option<u64>> {
    let page = page();
    Memo::new(move |_| {
        page.run.track();
        page.known_events.track();
        page.is_complete.track();
        session::with(|session| {
            let violation = session.recording().tables().violations.first()?;
            Some(violation.event.get())
        })?
    })
}

/// Returns an element in which the script shows the view `name`.
///
/// `subject` is the number of an event or of a machine, depending on the view. Without one, the element is hidden.
pub(crate) fn container(name: &'static str, subject: Memo<Option<u64>>) -> AnyView {
    let page = page();
    let element = NodeRef::<leptos::html::Div>::new();

    Effect::new(move |_| {
        page.film.track();
        if let Some((element, subject)) = element.get().zip(subject.get()) {
            // The script caches its analysis under this key. The key also changes when the run is complete, because the
            // end of a run can add evidence.
            let run_key = page.run.get() * 2 + u64::from(page.is_complete.get());
            browser::inspect(&element, run_key as f64, subject as f64, page.cursor.get() as f64);
        }
    });
    view! { <div id=name node_ref=element hidden=move || subject.get().is_none()></div> }.into_any()
}

/// The run that the page shows, as a run file.
#[wasm_bindgen(js_name = shownRun)]
pub fn shown_run() -> Vec<u8> {
    session::with(|session| session.file().write()).unwrap_or_default()
}

fn earliest_breach(rulings: &[Ruling]) -> Option<Breach> {
    rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event).cloned()
}

/// Returns two violations as JSON: the one to explain, and the first one in the film. Empty if the film has none.
///
/// They differ if the film skips a *wrong step*, in which a node breaks a rule of Raft, and shows only its later harm.
#[wasm_bindgen]
pub fn failure() -> Vec<String> {
    let violations = session::with(|session| {
        let rulings = session.rulings();
        let earliest = earliest_breach(&rulings)?;
        let in_film = earliest_breach(&session::rulings_in_film(session.header(), rulings))?;
        let explained = if in_film.is_wrong_step { &in_film } else { &earliest };
        Some(vec![serde_json::to_string(explained).ok()?, serde_json::to_string(&in_film).ok()?])
    });
    violations.flatten().unwrap_or_default()
}

/// Returns the scenario's steps that had no effect as JSON, or `null` for a recorded run.
#[wasm_bindgen]
pub fn misses() -> String {
    let json = session::with(|session| serde_json::to_string(session.simulation()?.misses()).ok());
    json.flatten().unwrap_or_else(|| "null".into())
}

/// Returns the log of the nodes as a flat list, with three strings for each line: its event, its node and its text.
#[wasm_bindgen]
pub fn logged() -> Vec<String> {
    let mut fields = Vec::new();
    session::with(|session| {
        for (event, line) in session.log() {
            fields.extend([event.to_string(), u64::from(line.node).to_string(), line.line.clone()]);
        }
    });
    fields
}

/// Describes a message between the nodes of the shown run.
#[wasm_bindgen]
pub fn describe(message: &[u8]) -> Option<String> {
    session::with(|session| session.describe(message)).flatten()
}

/// Pauses the shown run after an event.
#[wasm_bindgen]
pub fn seek(event: u64) {
    if let Some(page) = PAGE.get() {
        page.pause_after(event);
    }
}

/// Returns the position of a run time on the timeline, from 0 to 1.
#[wasm_bindgen]
pub fn place(at: Micros) -> f64 {
    let Some(page) = PAGE.get() else { return 0.0 };
    page.film.with_untracked(|film| film.pace.film(at) as f64 / film.pace.length().max(1) as f64)
}
