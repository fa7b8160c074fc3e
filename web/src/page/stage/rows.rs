//! The rows of the lecture's figure, below the ring. `rows.js` draws them.

use crate::page::state::session::Session;
use leptos::prelude::*;
use raftbox_explain::figure::Figure;
use raftbox_explain::view::film::followed_write::FollowedWrite;
use raftbox_explain::view::picture::Picture;
use std::sync::Arc;
use wasm_bindgen::prelude::wasm_bindgen;

#[wasm_bindgen(raw_module = "./rows.js")]
extern "C" {
    #[wasm_bindgen(js_name = showRows)]
    fn show_rows(element: &web_sys::Element, figure: &str, marked: f64);
}

/// Returns the rows of a run after a number of events, as JSON.
pub(super) fn json(session: &mut Session, events: u64) -> String {
    let (view, recording) = session.view_and_recording(events);
    serde_json::to_string(&Figure::live(recording, view)).unwrap_or_default()
}

/// Shows the rows that belong to a picture, and marks the column of a write. `rows_after` returns the [`json`] of the picture's run.
pub(super) fn rows(
    picture: Memo<Arc<Picture>>,
    subject: Signal<Option<FollowedWrite>>,
    rows_after: fn(u64) -> Option<String>,
) -> AnyView {
    let element = NodeRef::<leptos::html::Div>::new();
    Effect::new(move |_| {
        let (picture, marked) = (picture.get(), subject.get().map_or(0, |write| write.index));
        // Nobody knows the logs of programs.
        let figure = if picture.programs { None } else { rows_after(picture.events) };
        if let Some(element) = element.get() {
            show_rows(&element, figure.as_deref().unwrap_or("null"), marked as f64);
        }
    });
    view! { <div class="rows" node_ref=element></div> }.into_any()
}
