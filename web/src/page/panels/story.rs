//! The run as a story: what matters of it, a sentence each; a press goes there.

use crate::page::list::keyed;
use crate::page::state::{Page, page};
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_explain::timeline::seconds;
use raftbox_explain::view::film::line::Weight;

/// How many sentences are in the document at the most.
const SHOWN: usize = 200;

/// A sentence: its place, and that in the script, when it is, and its words.
type Line = (usize, usize, Micros, String);

/// Goes to where a sentence of the script stands on the screen, or else to its event.
fn go(page: Page, line: usize, at: Micros) {
    let said = page.film.with_untracked(|film| film.captions.iter().find(|caption| caption.told == line).copied());
    match said {
        Some(caption) => page.seek_film_time(caption.from + 1_000),
        None => page.seek_time(at),
    }
}

#[component]
pub(super) fn Story() -> impl IntoView {
    let page = page();
    let story = Memo::new(move |_| {
        page.run.track();
        let script = &page.film.read().script;
        // What explains a calm cluster is no part of the story.
        let lines = (0..).zip(script).filter(|(_, line)| line.weight != Weight::Calm);
        lines
            .enumerate()
            .map(|(place, (number, line))| (place, number, line.moment.at, format!("{} {}", line.text, line.more)))
            .collect::<Vec<Line>>()
    });
    let passed = Memo::new(move |_| {
        let time = page.time.get();
        story.read().partition_point(|(_, _, at, _)| *at <= time)
    });
    let list = NodeRef::<leptos::html::Ol>::new();
    Effect::new(move |_| {
        let _ = (passed.get(), story.read());
        // The line is marked before the next frame. By then the reader may have chosen another panel.
        request_animation_frame(move || {
            if let Some(Ok(Some(now))) = list.try_get_untracked().flatten().map(|list| list.query_selector(".now")) {
                crate::page::browser::reveal(&now);
            }
        });
    });
    let item = move |(place, line, at, words): Line| {
        let class = move || match passed.get() {
            passed if passed == place + 1 => "now",
            passed if place < passed => "past",
            _ => "later",
        };
        view! {
            <li class=class aria-current=move || (class() == "now").then_some("true")>
                <button type="button" on:click=move |_| go(page, line, at)><time>{seconds(at)}</time><span>{words}</span></button>
            </li>
        }
    };
    // Around what is shown.
    let window = Memo::new(move |_| passed.get() / (SHOWN / 2));
    let rows = move || {
        let start = window.get().saturating_sub(1) * (SHOWN / 2);
        story.get().into_iter().skip(start).take(2 * SHOWN).collect::<Vec<_>>()
    };
    view! {
        <ol class="story" id="story" node_ref=list>
            {keyed(rows, Clone::clone, item)}
        </ol>
    }
}
