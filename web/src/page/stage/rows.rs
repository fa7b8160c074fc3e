//! Shows the Raft log of each node as a row of entries, below the cluster, as in the figures of the Raft paper.
//!
//! This file sends the logs to `rows.js` as JSON, and that script draws them.

use crate::page::state::session::Session;
use leptos::prelude::*;
use raftbox_explain::view::picture::Picture;
use raftbox_teaching::figure::Figure;
use raftbox_teaching::film::followed_write::FollowedWrite;
use std::sync::Arc;
use wasm_bindgen::prelude::wasm_bindgen;

#[wasm_bindgen(raw_module = "./rows.js")]
extern "C" {
    #[wasm_bindgen(js_name = showRows)]
    fn show_rows(element: &web_sys::Element, figure: &str, marked_index: f64);
}

/// Returns the rows of a run after a number of events, as JSON.
pub(super) fn json(session: &mut Session, events: u64) -> String {
    let (view, recording) = session.view_and_recording(events);
    serde_json::to_string(&Figure::live(recording, view)).unwrap_or_default()
}

/// Shows the logs at the moment of a picture of the cluster, and marks the log index of the write `subject`.
///
/// `rows_after` returns the [`json`] of the run that the picture belongs to.
pub(super) fn rows(
    picture: Memo<Arc<Picture>>,
    subject: Signal<Option<FollowedWrite>>,
    rows_after: fn(u64) -> Option<String>,
) -> AnyView {
    let element = NodeRef::<leptos::html::Div>::new();
    Effect::new(move |_| {
        let picture = picture.get();
        let marked_index = subject.get().map_or(0, |write| write.index);
        // The logs of ordinary programs are not known.
        let figure = if picture.programs { None } else { rows_after(picture.events) };
        if let Some(element) = element.get() {
            show_rows(&element, figure.as_deref().unwrap_or("null"), marked_index as f64);
        }
    });
    view! { <div class="rows" node_ref=element></div> }.into_any()
}
