//! The *window*: the span of simulated time around the shown moment that the diagram and the clients' panel display.
//!
//! It moves in steps of a quarter of its length, so its content is not computed again in each frame. For 40 ms:
//!
//! ```text
//! shown time          window
//! 100 to 109.9 ms     80 to 120 ms
//! 110 to 119.9 ms     90 to 130 ms
//! ```

use crate::page::state::{SPANS, page, session};
use leptos::prelude::*;
use raftbox_event::Micros;

/// The clients' panel zooms out by this number of levels, because an operation takes longer than a message.
pub(crate) const CLIENT_ZOOM_OFFSET: usize = 3;
/// Events up to this long after a window can reveal the outcome of a message or an operation in it.
const OUTCOME_HORIZON: Micros = 1_000_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Window {
    pub(crate) from: Micros,
    pub(crate) to: Micros,
    /// The relevant part of the run has been simulated up to this time. It only makes the memo change as the run grows.
    known_until: Micros,
}

impl Window {
    pub(crate) fn span(self) -> Micros {
        self.to - self.from
    }
}

/// Returns the length of the window and its label, `offset` levels beyond a zoom level.
fn zoom_level(zoom: usize, offset: usize) -> (Micros, &'static str) {
    SPANS[(zoom + offset).min(SPANS.len() - 1)]
}

/// Returns a memo with the number of the shown run, and the window. It changes whenever the window's content can.
pub(crate) fn window(zoom_offset: usize) -> Memo<(u64, Window)> {
    let page = page();
    // The time changes in each frame. This memo changes only when the window moves, so the second memo seldom runs.
    let start_and_span = Memo::new(move |_| {
        let (span, _) = zoom_level(page.zoom.get(), zoom_offset);
        let quarter = span / 4;
        let start = (page.time.get() / quarter).saturating_sub(2).saturating_mul(quarter);
        (start, span)
    });

    Memo::new(move |_| {
        let (from, span) = start_and_span.get();
        let to = from.saturating_add(span);
        page.known_events.track();
        let known_until = if page.is_complete.get() {
            Micros::MAX
        } else {
            let simulated_until = session::with(|session| session.recording().at()).unwrap_or(0);
            simulated_until.min(to.saturating_add(OUTCOME_HORIZON))
        };
        (page.run.get(), Window { from, to, known_until })
    })
}

/// The buttons that zoom in and out, around the length of the window. `offset` is the argument of [`window`].
#[component]
pub(crate) fn Zoom(offset: usize) -> impl IntoView {
    let page = page();
    let zoom_max = SPANS.len() - 1 - offset;
    let is_narrowest = move || page.zoom.get() == 0;
    let is_widest = move || page.zoom.get() >= zoom_max;

    view! {
        <span class="zoom" role="group" aria-label="Time range">
            <button type="button" aria-label="less time" disabled=is_narrowest
                title=move || if is_narrowest() { "This is the shortest range" } else { "less time (+)" }
                on:click=move |_| page.zoom.update(|zoom| *zoom = zoom.saturating_sub(1))>"+"</button>
            <output>{move || zoom_level(page.zoom.get(), offset).1}</output>
            <button type="button" aria-label="more time" disabled=is_widest
                title=move || if is_widest() { "This is the longest range" } else { "more time (-)" }
                on:click=move |_| page.zoom.update(|zoom| *zoom = (*zoom + 1).min(zoom_max))>"−"</button>
        </span>
    }
}
