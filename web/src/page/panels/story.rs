//! The panel "Story": a sentence for each notable moment of the run. A click on one goes to that moment.
//!
//! The sentences are the *script* of the film, the page's animation of the run. The film shows some of them as captions
//! below the cluster.

use crate::page::list::keyed;
use crate::page::state::{Page, page};
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_explain::story::seconds;
use raftbox_teaching::film::line::Weight;

/// A long story is rendered in chunks of this number of sentences, around the shown moment.
const CHUNK_LENGTH: usize = 100;
const CHUNKS_RENDERED: usize = 4;
/// A click lands this much film time after the start of a caption, so that the caption is visible.
const CAPTION_OFFSET: Micros = 1_000;

#[derive(Clone, PartialEq, Hash)]
struct Sentence {
    /// Its index in the story.
    index: usize,
    /// Its index in the script, which has more lines.
    script_index: usize,
    at: Micros,
    text: String,
}

/// Goes to the caption with a line of the script. If the film has none, it goes to the line's time.
fn seek_to_line(page: Page, script_index: usize, at: Micros) {
    let film = page.film.get_untracked();
    // `told` is the index of a caption's line in the script.
    match film.captions.iter().find(|caption| caption.told == script_index) {
        Some(caption) => page.seek_film_time(caption.from + CAPTION_OFFSET),
        None => page.seek_time(at),
    }
}

#[component]
pub(super) fn Story() -> impl IntoView {
    let page = page();
    let story = Memo::new(move |_| {
        page.run.track();
        let mut story = Vec::new();
        for (script_index, line) in page.film.read().script.iter().enumerate() {
            // Skip the `Calm` lines, which only explain a cluster in which nothing happens.
            if line.weight != Weight::Calm {
                let text = format!("{} {}", line.text, line.more);
                story.push(Sentence { index: story.len(), script_index, at: line.moment.at, text });
            }
        }
        story
    });
    let past_count = Memo::new(move |_| {
        let time = page.time.get();
        story.read().partition_point(|sentence| sentence.at <= time)
    });

    // Keep the current sentence in view.
    let list = NodeRef::<leptos::html::Ol>::new();
    Effect::new(move |_| {
        let _ = (past_count.get(), story.read());
        // The sentence gets its class before the next frame. By then the user may have chosen another panel.
        request_animation_frame(move || {
            if let Some(list) = list.try_get_untracked().flatten()
                && let Ok(Some(current)) = list.query_selector(".now")
            {
                crate::page::browser::scroll_into_view(&current);
            }
        });
    });

    let row = move |Sentence { index, script_index, at, text }: Sentence| {
        let class = move || match past_count.get() {
            count if count == index + 1 => "now",
            count if index < count => "past",
            _ => "later",
        };
        view! {
            <li class=class aria-current=move || (class() == "now").then_some("true")>
                <button type="button" on:click=move |_| seek_to_line(page, script_index, at)>
                    <time>{seconds(at)}</time><span>{text}</span>
                </button>
            </li>
        }
    };
    let current_chunk = Memo::new(move |_| past_count.get() / CHUNK_LENGTH);
    let rendered = move || {
        let start = current_chunk.get().saturating_sub(1) * CHUNK_LENGTH;
        story.get().into_iter().skip(start).take(CHUNKS_RENDERED * CHUNK_LENGTH).collect::<Vec<_>>()
    };

    view! {
        <ol class="story" id="story" node_ref=list>
            {keyed(rendered, Clone::clone, row)}
        </ol>
    }
}
