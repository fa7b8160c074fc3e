//! Play and pause, the timeline with what happens when, and how fast it goes.
//!
//! The timeline is that of the film, so an election has the room that it deserves.

use crate::page::inspector::{container, first_violation};
use crate::page::state::{Page, page, session};
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_explain::timeline::seconds;
use raftbox_explain::view::band::{Band, Fault};
use raftbox_explain::view::film::{Film, Speed};

/// The fixed speeds that can be chosen, as real microseconds that one thousand microseconds of the run take.
pub(crate) const SPEEDS: [(Micros, &str); 9] = [
    (100_000, "0.01"),
    (30_000, "0.03"),
    (10_000, "0.1"),
    (3_000, "0.3"),
    (1_000, "1"),
    (300, "3"),
    (100, "10"),
    (30, "30"),
    (10, "100"),
];

/// About how wide a letter of a mark is, in pixels, and how much room there is around the words.
const LETTER: (f64, f64) = (6.6, 16.0);

/// A place on the timeline in percent.
fn percent(place: Micros, film: &Film) -> String {
    let parts = place.min(film.pace.length()) as u128 * 10_000 / u128::from(film.pace.length().max(1));
    format!("{}.{:02}%", parts / 100, parts % 100)
}

/// Spans in which something is broken: where they begin, how long they are, and their names.
fn faults(film: &Film) -> Vec<(String, String, String)> {
    // Clocks are wrong and links late nearly always, in bad times: all else would vanish behind that.
    let weighty = |band: &&Band| !matches!(band.fault, Fault::Clock(..) | Fault::Late(_));
    let bands = session::with(|session| {
        let (bands, end) = (&session.recording().tables().bands, session.recording().at());
        let band = |band: &Band| {
            let (from, until) = (film.pace.film(band.from.at), band.until.map_or(end, |until| until.at));
            (percent(from, film), percent(film.pace.film(until).saturating_sub(from), film), band.fault.name())
        };
        bands.all().filter(weighty).map(band).collect()
    });
    bands.unwrap_or_default()
}

/// A mark on the timeline: where, its words if there is room for them, and whether a property is violated there.
#[derive(Clone, PartialEq)]
struct Mark {
    place: Micros,
    at: String,
    words: String,
    worded: bool,
    bad: bool,
}

/// The marks of a film, as many with words as a line of that width has room for.
fn marks(film: &Film, width: f64) -> Vec<Mark> {
    let mut free = 0.0;
    let mut last = None;
    let mark = |line: &raftbox_explain::view::film::line::FilmLine| {
        let words = line.mark.clone()?;
        let place = film.pace.film(line.moment.at);
        let half = words.chars().count() as f64 * LETTER.0 / 2.0 + LETTER.1 / 2.0;
        let middle = width * place as f64 / film.pace.length().max(1) as f64;
        let middle = middle.clamp(half, (width - half).max(half));
        let worded = middle - half >= free;
        if worded {
            free = middle + half;
        }
        let at = percent(place, film);
        // Of marks without words that fall on one place the first is shown.
        let is_new = last.replace(at.clone()) != Some(at.clone());
        (worded || is_new).then(|| Mark { place, at, worded, bad: line.is_violation(), words })
    };
    film.script.iter().filter_map(mark).collect()
}

#[component]
pub(crate) fn Transport() -> impl IntoView {
    let page = page();
    let step = move |label: &'static str, forward: bool, path: &'static str| {
        view! {
            <button type="button" class="step" aria-label=label title=label on:click=move |_| page.skip_caption(forward)>
                <svg width="18" height="18" viewBox="0 0 18 18" aria-hidden="true"><path d=path fill="currentColor" stroke="currentColor" stroke-width="2" stroke-linejoin="round" /></svg>
            </button>
        }
    };
    let icon = move || if page.playing.get() { "M5.5 3v12M12.5 3v12" } else { "M5.5 3.5v11l9-5.5Z" };
    view! {
        <footer class="time" aria-label="Time">
            <span class="keys">
                {step("Previous moment", false, "M14 3v12L6 9ZM4 3v12")}
                <button type="button" class="play" id="play" aria-label=move || if page.playing.get() { "Pause" } else { "Play" } on:click=move |_| page.toggle_playing()>
                    <svg width="18" height="18" viewBox="0 0 18 18" aria-hidden="true"><path d=icon fill="currentColor" stroke="currentColor" stroke-width="3.5" stroke-linecap="round" stroke-linejoin="round" /></svg>
                </button>
                {step("Next moment", true, "M4 3v12l8-6ZM14 3v12")}
            </span>
            <Track />
            <Clock />
            <Detail />
        </footer>
    }
}

/// The timeline. It hides the marks and faults that are still to come, which would give the story away.
#[component]
fn Track() -> impl IntoView {
    let page = page();
    let line = NodeRef::<leptos::html::Div>::new();
    let done = move || {
        let film = page.film.read();
        page.film_time.get() as f64 / film.pace.length().max(1) as f64
    };
    let scrub = move |event| {
        page.playing.set(false);
        if let Ok(place) = event_target_value(&event).parse::<Micros>() {
            page.seek_film_time(place * 1000);
        }
    };
    let fault = |(left, width, words): (String, String, String)| {
        view! { <i class="fault" title=words style:left=left style:width=width></i> }
    };
    let mark = move |Mark { place, at, words, worded, bad }: Mark| {
        let later = move || page.film_time.get() < place;
        view! {
            <i class="tick" class:bad=bad hidden=later style:left=at.clone()></i>
            {worded.then(|| view! {
                <button type="button" class="mark" class:bad=bad hidden=later tabindex="-1" style:left=at on:click=move |_| page.seek_film_time(place)>{words}</button>
            })}
        }
    };
    view! {
        <div class="track" node_ref=line>
            <span class="faults" style:clip-path=move || format!("inset(0 {}% 0 0)", 100.0 - done() * 100.0)>
                {move || faults(&page.film.read()).into_iter().map(fault).collect_view()}
            </span>
            {container("likelihood", first_violation())}
            <i class="way"></i>
            <i class="done" style:transform=move || format!("scaleX({})", done())></i>
            <i class="head" style:left=move || format!("{}%", done() * 100.0)></i>
            <input type="range" id="scrub" min="0" max=move || (page.film.read().pace.length() / 1000).to_string() step="1" aria-label="Time"
                aria-valuetext=move || seconds(page.time.get()) prop:value=move || (page.film_time.get() / 1000).to_string() on:input=scrub />
            {move || {
                let width = line.get().map_or(900.0, |line| f64::from(line.client_width()));
                marks(&page.film.read(), width).into_iter().map(mark).collect_view()
            }}
        </div>
    }
}

/// How fast the run goes on the screen, in words.
fn haste(page: Page) -> String {
    const LOOK: Micros = 100_000;
    if !page.playing.get() {
        return "paused".into();
    }
    let film = page.film.read();
    let passes = film.pace.run(page.film_time.get() + LOOK).saturating_sub(page.time.get());
    match passes {
        0..50 => "time stands still".into(),
        120_000.. => "fast-forward".into(),
        100_000..120_000 => "real time".into(),
        _ => {
            // One digit tells enough.
            let slower = LOOK / passes;
            let digit = 10_u64.pow(slower.max(1).ilog10());
            format!("{}× slower", slower.max(1) / digit * digit)
        }
    }
}

#[component]
fn Clock() -> impl IntoView {
    let page = page();
    let events = move || match page.cursor.get().checked_sub(1) {
        Some(event) => format!("event {event}; the last one is {}", page.known_events.get().saturating_sub(1)),
        None => "before the first event".to_owned(),
    };
    view! {
        <span class="clock" id="clock" title=events><b>{move || seconds(page.time.get())}</b><br /><span>{move || haste(page)}</span></span>
    }
}

/// How much is shown, from the story alone to every event.
#[component]
pub(crate) fn Detail() -> impl IntoView {
    let page = page();
    let detail = move || if let Speed::Detail(detail) = page.speed.get() { detail } else { 0 };
    view! {
        <label class="detail" title="Level of detail"><span>"Story"</span><span>"Every event"</span>
            <input type="range" min="0" max="100" step="1" aria-label="Detail, from Story to Every event" prop:value=move || detail().to_string()
                on:input=move |event| if let Ok(detail) = event_target_value(&event).parse() { page.set_speed(Speed::Detail(detail)); } />
        </label>
    }
}
