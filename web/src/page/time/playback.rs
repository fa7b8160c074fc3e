//! The bar at the bottom of the page: the play button, the timeline, the clock, and the slider for the level of detail.
//!
//! The page plays a run as a [`Film`], which slows down where much happens. The timeline is linear in *film time*, the
//! time on the screen, so an election of a few milliseconds gets a visible part of it. `film.pace.film` converts the
//! simulated time to film time, and `film.pace.run` converts back.

use crate::page::inspector::{container, first_violation};
use crate::page::state::{Direction, Page, page, session};
use leptos::prelude::*;
use raftbox_event::Micros;
use raftbox_explain::story::seconds;
use raftbox_explain::view::band::{Band, Fault};
use raftbox_teaching::film::{Film, Speed};

/// The fixed speeds: the real microseconds that one simulated millisecond takes, and the resulting factor.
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

/// Estimates for the label of a marker, in pixels.
const LETTER_WIDTH: f64 = 6.6;
const LABEL_PADDING: f64 = 16.0;
/// The width of the timeline until its element exists.
const DEFAULT_WIDTH: f64 = 900.0;

/// Formats a film time as a CSS percentage of the film's length.
fn percent(film_time: Micros, film: &Film) -> String {
    let length = film.pace.length();
    let hundredths = u128::from(film_time.min(length)) * 10_000 / u128::from(length.max(1));
    format!("{}.{:02}%", hundredths / 100, hundredths % 100)
}

/// A fault on the timeline, with its position in CSS.
struct FaultSpan {
    left: String,
    width: String,
    name: String,
}

fn fault_spans(film: &Film) -> Vec<FaultSpan> {
    // In a run with many faults, wrong clocks and slow links last nearly all the time, and would hide the others.
    let is_shown = |band: &&Band| !matches!(band.fault, Fault::Clock(..) | Fault::Late(_));
    let spans = session::with(|session| {
        let recording = session.recording();
        let span = |band: &Band| {
            let start = film.pace.film(band.from.at);
            let end = film.pace.film(band.until.map_or(recording.at(), |until| until.at));
            FaultSpan {
                left: percent(start, film),
                width: percent(end.saturating_sub(start), film),
                name: band.fault.name(),
            }
        };
        recording.tables().bands.all().filter(is_shown).map(span).collect()
    });
    spans.unwrap_or_default()
}

/// A notable moment on the timeline, such as an election.
#[derive(Clone, PartialEq)]
struct Marker {
    film_time: Micros,
    /// Its position in CSS.
    left: String,
    label: String,
    shows_label: bool,
    is_violation: bool,
}

/// Returns the markers for a timeline of `width` pixels. A label that would overlap the previous one is hidden.
fn markers(film: &Film, width: f64) -> Vec<Marker> {
    let mut markers: Vec<Marker> = Vec::new();
    let mut labels_end = 0.0;

    for line in &film.script {
        let Some(label) = line.mark.clone() else { continue };
        let film_time = film.pace.film(line.moment.at);

        // A label is centred on its marker, but stays within the timeline.
        let half_width = label.chars().count() as f64 * LETTER_WIDTH / 2.0 + LABEL_PADDING / 2.0;
        let x = width * film_time as f64 / film.pace.length().max(1) as f64;
        let centre = x.clamp(half_width, (width - half_width).max(half_width));
        let shows_label = centre - half_width >= labels_end;
        if shows_label {
            labels_end = centre + half_width;
        }

        // A marker without a label would be invisible on top of the previous one.
        let left = percent(film_time, film);
        if shows_label || markers.last().is_none_or(|previous| previous.left != left) {
            markers.push(Marker { film_time, left, label, shows_label, is_violation: line.is_violation() });
        }
    }
    markers
}

#[component]
pub(crate) fn PlaybackBar() -> impl IntoView {
    let page = page();
    let skip_button = move |label: &'static str, direction: Direction, icon: &'static str| {
        view! {
            <button type="button" class="step" aria-label=label title=label on:click=move |_| page.skip_caption(direction)>
                <svg width="18" height="18" viewBox="0 0 18 18" aria-hidden="true">
                    <path d=icon fill="currentColor" stroke="currentColor" stroke-width="2" stroke-linejoin="round" />
                </svg>
            </button>
        }
    };
    let play_label = move || if page.playing.get() { "Pause" } else { "Play" };
    let play_icon = move || if page.playing.get() { "M5.5 3v12M12.5 3v12" } else { "M5.5 3.5v11l9-5.5Z" };

    view! {
        <footer class="time" aria-label="Time">
            <span class="keys">
                {skip_button("Previous moment", Direction::Backward, "M14 3v12L6 9ZM4 3v12")}
                <button type="button" class="play" id="play" aria-label=play_label on:click=move |_| page.toggle_playing()>
                    <svg width="18" height="18" viewBox="0 0 18 18" aria-hidden="true">
                        <path d=play_icon fill="currentColor" stroke="currentColor" stroke-width="3.5"
                            stroke-linecap="round" stroke-linejoin="round" />
                    </svg>
                </button>
                {skip_button("Next moment", Direction::Forward, "M4 3v12l8-6ZM14 3v12")}
            </span>
            <Timeline />
            <Clock />
            <DetailSlider />
        </footer>
    }
}

/// The timeline. It hides the markers and faults that are still to come, which would give the story away.
#[component]
fn Timeline() -> impl IntoView {
    let page = page();
    let element = NodeRef::<leptos::html::Div>::new();
    // From 0 to 1.
    let progress = move || {
        let film = page.film.read();
        page.film_time.get() as f64 / film.pace.length().max(1) as f64
    };
    let on_drag = move |event| {
        page.playing.set(false);
        if let Ok(millis) = event_target_value(&event).parse::<Micros>() {
            page.seek_film_time(millis * 1000);
        }
    };

    let fault_view = |FaultSpan { left, width, name }: FaultSpan| {
        view! { <i class="fault" title=name style:left=left style:width=width></i> }
    };
    let marker_view = move |Marker { film_time, left, label, shows_label, is_violation }: Marker| {
        let is_ahead = move || page.film_time.get() < film_time;
        view! {
            <i class="tick" class:bad=is_violation hidden=is_ahead style:left=left.clone()></i>
            {shows_label.then(|| view! {
                <button type="button" class="mark" class:bad=is_violation hidden=is_ahead tabindex="-1" style:left=left
                    on:click=move |_| page.seek_film_time(film_time)>{label}</button>
            })}
        }
    };

    view! {
        <div class="track" node_ref=element>
            <span class="faults" style:clip-path=move || format!("inset(0 {}% 0 0)", 100.0 - progress() * 100.0)>
                {move || fault_spans(&page.film.read()).into_iter().map(fault_view).collect_view()}
            </span>
            // `inspector.js` shows how likely the failure is at each time.
            {container("likelihood", first_violation())}
            <i class="way"></i>
            <i class="done" style:transform=move || format!("scaleX({})", progress())></i>
            <i class="head" style:left=move || format!("{}%", progress() * 100.0)></i>
            <input type="range" id="scrub" min="0" max=move || (page.film.read().pace.length() / 1000).to_string()
                step="1" aria-label="Time" aria-valuetext=move || seconds(page.time.get())
                prop:value=move || (page.film_time.get() / 1000).to_string() on:input=on_drag />
            {move || {
                let width = element.get().map_or(DEFAULT_WIDTH, |element| f64::from(element.client_width()));
                markers(&page.film.read(), width).into_iter().map(marker_view).collect_view()
            }}
        </div>
    }
}

/// Describes the current speed of playback, by the simulated time that passes in the next 100 ms on the screen.
fn describe_speed(page: Page) -> String {
    const SAMPLE: Micros = 100_000;
    if !page.playing.get() {
        return "paused".into();
    }

    let film = page.film.read();
    let simulated = film.pace.run(page.film_time.get() + SAMPLE).saturating_sub(page.time.get());
    match simulated {
        0..50 => "time stands still".into(),
        120_000.. => "fast-forward".into(),
        SAMPLE..120_000 => "real time".into(),
        _ => {
            // Round down to one significant digit: 370 becomes 300.
            let factor = (SAMPLE / simulated).max(1);
            let magnitude = 10_u64.pow(factor.ilog10());
            format!("{}× slower", factor / magnitude * magnitude)
        }
    }
}

#[component]
fn Clock() -> impl IntoView {
    let page = page();
    let tooltip = move || match page.cursor.get().checked_sub(1) {
        Some(event) => format!("event {event}; the last one is {}", page.known_events.get().saturating_sub(1)),
        None => "before the first event".to_owned(),
    };
    view! {
        <span class="clock" id="clock" title=tooltip>
            <b>{move || seconds(page.time.get())}</b><br /><span>{move || describe_speed(page)}</span>
        </span>
    }
}

/// Sets the level of detail of the automatic speed, from 0 for the main events to 100 for every event.
#[component]
pub(crate) fn DetailSlider() -> impl IntoView {
    let page = page();
    let detail = move || if let Speed::Detail(detail) = page.speed.get() { detail } else { 0 };
    let set_detail = move |event| {
        if let Ok(detail) = event_target_value(&event).parse() {
            page.set_speed(Speed::Detail(detail));
        }
    };
    view! {
        <label class="detail" title="Level of detail"><span>"Story"</span><span>"Every event"</span>
            <input type="range" min="0" max="100" step="1" aria-label="Detail, from Story to Every event"
                prop:value=move || detail().to_string() on:input=set_detail />
        </label>
    }
}
