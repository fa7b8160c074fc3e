//! The space-time diagram: a lane for each node, time downwards, messages as lines between lanes.
//!
//! [`Recording::diagram`](raftbox_explain::view::Recording::diagram) chooses the events to mark and to leave out. Around the event
//! that is shown, bars beside the lanes tell what may have moved it, and what it may have moved: the past is a solid bar,
//! the future a dashed one. Places are counted from an origin that seldom moves, so when the window moves on only what is
//! new in it is drawn.

mod message;
mod shapes;

use crate::page::list::keyed;
use crate::page::stage::svg::{Px, moved_to, px};
use crate::page::state::session::{self, Session};
use crate::page::state::{Page, SPANS, Selected, USUAL_ZOOM, page};
use crate::page::time::window::{Window, Zoom, window};
use leptos::prelude::*;
use message::{MessageLine, message_view};
use raftbox_event::{Endpoint, Micros};
use raftbox_explain::event_lines::Tone;
use raftbox_explain::view::band::Band;
use raftbox_explain::view::causality::Cone;
use raftbox_explain::view::client::Outcome;
use raftbox_explain::view::{EventRef, diagram, lane};
use std::collections::BTreeMap;
use std::sync::Arc;

/// From one lane to the next.
const LANE_WIDTH: f64 = 76.0;
/// Left of the lanes the times stand.
const LEFT: f64 = 60.0;
const HEIGHT: f64 = 300.0;
const HEAD: f64 = 22.0;
/// At the most so many marks, and so many lines.
const MOST: usize = 220;
/// The most lines that a reader can tell apart. The diagram of programs opens with no more than that.
const READABLE: usize = 24;
/// Words of a mark need so much room below the words before.
const LINE: f64 = 12.0;

/// How places follow from times: the origin, and how long the window is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Scale {
    origin: Micros,
    span: Micros,
}

impl Scale {
    fn of(window: Window) -> Self {
        let span = window.span().max(1);
        let far = span.saturating_mul(64);
        Self { origin: window.from / far * far, span }
    }

    fn y(self, at: Micros) -> f64 {
        (at as f64 - self.origin as f64) * HEIGHT / self.span as f64
    }
}

/// A mark as it is drawn: with its words, which are shown if there is room for them.
#[derive(Clone, Debug, PartialEq)]
struct LabelledMark {
    mark: diagram::Mark,
    words: String,
    shows_label: bool,
}

/// What is drawn of a window.
#[derive(Clone, Debug, Default, PartialEq)]
struct Layout {
    run: u64,
    window: Window,
    scale: Scale,
    lanes: Vec<Endpoint>,
    marks: Vec<LabelledMark>,
    messages: Vec<MessageLine>,
    bands: Vec<Band>,
    left_out: u64,
}

impl Layout {
    fn of(session: &Session, run: u64, window: Window, clients: bool) -> Self {
        let recording = session.recording();
        // Programs mostly talk to their clients.
        let clients = clients || session.has_programs();
        let wanted = diagram::Window { from: window.from, to: window.to, most: MOST, clients };
        let layout = recording.diagram(&wanted);
        let scale = Scale::of(window);
        let mut marks = Vec::<LabelledMark>::new();
        let mut add = |mark: diagram::Mark, words: String| {
            let y = scale.y(mark.moment.at);
            let is_near = |other: &LabelledMark| (scale.y(other.mark.moment.at) - y).abs() < LINE;
            let shows_label =
                !marks.iter().any(|other| other.shows_label && other.mark.lane == mark.lane && is_near(other));
            marks.push(LabelledMark { mark, words, shows_label });
        };
        for mark in layout.marks {
            let words = mark.what.into();
            add(mark, words);
        }
        if session.has_programs() {
            operations(session, window, &mut add);
        }
        let message = |line: diagram::Line| MessageLine::of(&line, &recording.tables().messages);
        Self {
            run,
            window,
            scale,
            lanes: layout.lanes,
            marks,
            messages: layout.lines.into_iter().filter_map(message).collect(),
            bands: layout.bands,
            left_out: layout.left_out[0] + layout.left_out[1],
        }
    }

    fn width(&self) -> f64 {
        LEFT + self.lanes.len() as f64 * LANE_WIDTH + 34.0
    }

    /// Where a lane is.
    fn x(&self, lane: Endpoint) -> Option<f64> {
        self.lanes.iter().position(|one| *one == lane).map(|place| LEFT + 16.0 + place as f64 * LANE_WIDTH)
    }
}

/// Adds the marks of the printed history in a window: the start and the answer of each operation, with the name of its process.
fn operations(session: &Session, window: Window, add: &mut dyn FnMut(diagram::Mark, String)) {
    let recording = session.recording();
    let all = &recording.tables().operations;
    for (process, _) in all.clients() {
        let mut mark = |moment: EventRef, words: &str| {
            if let Some(lane) = recording.event(moment.event).and_then(|(_, event)| lane(&event)) {
                let mark = diagram::Mark { lane, moment, mark: '·', what: "", tone: Tone::Plain, weighty: false };
                add(mark, format!("P{process} {words}"));
            }
        };
        for operation in all.between(process, window.from, window.to).iter().take(READABLE) {
            if let Some(label) = session.operation_label(operation.asked.event) {
                mark(operation.asked, &label.words);
            }
            if let Some((moment, Outcome::Done(answer))) = &operation.ended {
                mark(*moment, &format!("→ {answer}"));
            }
        }
    }
}

/// Returns the longest span, up to the usual one, in which single messages can be seen.
fn readable_zoom(session: &Session, now: Micros) -> usize {
    let lines = |span: Micros| {
        let window =
            diagram::Window { from: now.saturating_sub(span / 2), to: now + span / 2, most: MOST, clients: true };
        session.recording().diagram(&window).lines.len()
    };
    SPANS[..=USUAL_ZOOM].iter().rposition(|(span, _)| lines(*span) <= READABLE).unwrap_or(0)
}

/// The event that is shown: where it stands, what it comes after, and what comes after it.
#[derive(Clone, Debug, PartialEq)]
struct CurrentEvent {
    lane: Endpoint,
    at: Micros,
    cone: Cone,
    /// Until when the past lasts in each lane, and since when the future.
    past: Vec<(Endpoint, Micros)>,
    future: Vec<(Endpoint, Micros)>,
}

impl CurrentEvent {
    fn of(session: &Session, events: u64) -> Option<Self> {
        let recording = session.recording();
        let last = events.checked_sub(1)?;
        let (at, event) = recording.event(last)?;
        let cone = recording.cone(last)?;
        let times = |bounds: &BTreeMap<Endpoint, u64>| {
            let time = |(lane, event): (&Endpoint, &u64)| Some((*lane, recording.event(*event)?.0));
            bounds.iter().filter_map(time).collect()
        };
        Some(Self { lane: lane(&event)?, at, past: times(&cone.past), future: times(&cone.future), cone })
    }
}

/// A time as the axis tells it: as fine as its step.
fn time(at: Micros, step: Micros) -> String {
    let (whole, part) = (at / 1_000_000, at % 1_000_000);
    if step >= 1000 { format!("{whole}.{:03}", part / 1000) } else { format!("{whole}.{part:06}") }
}

fn axis(window: Window) -> Vec<Micros> {
    let step = (window.span() / 8).max(1);
    (1..8).map(|place| window.from + place * step).collect()
}

fn head(page: Page, lane: Endpoint, x: f64) -> AnyView {
    let Endpoint::Node(id) = lane else {
        return view! { <text class="name" x=px(x) y="14">{lane.to_string()}</text> }.into_any();
    };
    let pick = move || page.selected.set(Some(Selected::Node(id)));
    let class = move || if page.selected.get() == Some(Selected::Node(id)) { "head selected" } else { "head" };
    view! {
        <g class=class role="button" tabindex="0" aria-label=format!("select S{id}") on:click=move |_| pick()
            on:keydown=move |key| if key.key() == "Enter" { pick(); }>
            <rect x=px(x - 20.0) y="1" width="40" height="19" rx="4" />
            <text class="name" x=px(x) y="15">{lane.to_string()}</text>
        </g>
    }
    .into_any()
}

fn band(band: &Band, layout: &Layout) -> impl IntoView + use<> {
    let (window, words) = (layout.window, band.fault.name());
    let from = layout.scale.y(band.from.at.max(window.from));
    let to = layout.scale.y(band.until.map_or(window.to, |until| until.at.min(window.to)));
    let lane = band.fault.node().and_then(|node| layout.x(Endpoint::Node(node)));
    let (x, width) = lane.map_or((LEFT, layout.width() - LEFT), |x| (x - 10.0, 20.0));
    view! {
        <g class="band">
            <title>{words}</title>
            <rect x=px(x) y=px(from) width=px(width) height=px((to - from).max(2.0)) />
        </g>
    }
}

/// The name of a band, where it begins or the window does.
fn band_name(band: &Band, layout: &Layout) -> impl IntoView + use<> {
    let words = band.fault.name();
    let y = layout.scale.y(band.from.at.max(layout.window.from)) + 11.0;
    let (x, words) = match band.fault.node().and_then(|node| layout.x(Endpoint::Node(node))) {
        Some(x) => (x + 9.0, band.fault.label()),
        None => (LEFT + 2.0, words),
    };
    view! { <text class="fault-name" x=px(x) y=px(y)>{words}</text> }
}

fn mark(page: Page, marked: LabelledMark, layout: &Layout) -> impl IntoView + use<> {
    let LabelledMark { mark, words: what, shows_label } = marked;
    let x = layout.x(mark.lane).unwrap_or(0.0);
    let y = layout.scale.y(mark.moment.at);
    let event = mark.moment.event;
    let class = match mark.tone {
        Tone::Bad => "event bad",
        Tone::Good => "event good",
        _ if mark.weighty => "event weighty",
        _ => "event",
    };
    let words = format!("{} {what}, event {event}", mark.lane);
    let label = words.clone();
    view! {
        <g class=class role="button" tabindex="-1" aria-label=label
            transform=moved_to(x, y)
            on:click=move |_| page.pause_after(event)>
            <title>{words}</title>
            <circle class="target" r="9" />
            <text class="sign" y="4">{mark.mark.to_string()}</text>
            {shows_label.then(|| view! { <text class="what" x="9" y="-2">{what}</text> })}
        </g>
    }
}

/// The bars beside the lanes: the past of the event, and its future.
fn bars(current: &CurrentEvent, layout: &Layout) -> impl IntoView + use<> {
    let (top, bottom) = (layout.scale.y(layout.window.from), layout.scale.y(layout.window.to));
    let bar = |class: &'static str, lane: Endpoint, from: f64, to: f64| {
        let x = layout.x(lane)? - 6.0;
        (to > from).then(|| view! { <line class=class x1=px(x) x2=px(x) y1=px(from) y2=px(to) /> })
    };
    let y = |at: Micros| layout.scale.y(at).clamp(top, bottom);
    let past: Vec<_> = current.past.iter().map(|(lane, at)| bar("cone past", *lane, top, y(*at))).collect();
    let future: Vec<_> = current.future.iter().map(|(lane, at)| bar("cone future", *lane, y(*at), bottom)).collect();
    let ring = layout
        .x(current.lane)
        .map(|x| view! { <circle class="current" cx=px(x) cy=px(layout.scale.y(current.at)) r="9" /> });
    view! { <g>{past}{future}{ring}</g> }
}

/// What stands still while the window moves: lanes, and the one that is selected.
fn ground(page: Page, layout: &Layout) -> impl IntoView + use<> {
    let lanes: Vec<(Endpoint, f64)> = layout.lanes.iter().filter_map(|lane| Some((*lane, layout.x(*lane)?))).collect();
    let class = move |lane| match lane {
        Endpoint::Node(id) if page.selected.get() == Some(Selected::Node(id)) => "lane-of selected",
        _ => "lane-of",
    };
    let line = move |(lane, x): (Endpoint, f64)| {
        view! {
            <g class=move || class(lane)>
                <rect x=px(x - 14.0) y="0" width="28" height=px(HEIGHT) />
                <line x1=px(x) x2=px(x) y1="0" y2=px(HEIGHT) />
            </g>
        }
    };
    lanes.into_iter().map(line).collect_view()
}

#[component]
pub(crate) fn Diagram() -> impl IntoView {
    let page = page();
    let clients = RwSignal::new(false);
    let has_programs = page.has_programs.get_untracked();
    if has_programs {
        page.zoom.set(session::with(|session| readable_zoom(session, page.time.get_untracked())).unwrap_or(USUAL_ZOOM));
    }
    let window = window(0);
    let layout = Memo::new(move |_| {
        let (run, window) = window.get();
        let clients = clients.get();
        session::with(|session| Arc::new(Layout::of(session, run, window, clients))).unwrap_or_default()
    });
    // While it plays the past and the future of each event would only flicker.
    let current = Memo::new(move |_| {
        page.run.track();
        page.is_complete.track();
        let cursor = page.cursor.get();
        if page.playing.get() { None } else { session::with(|session| CurrentEvent::of(session, cursor)).flatten() }
    });
    let left_out = move || {
        let routine = if has_programs { "Acknowledgements and working connections are left out. " } else { "" };
        match layout.read().left_out {
            0 => routine.to_owned(),
            more => format!("{routine}{more} more marks and lines have no room here."),
        }
    };
    view! {
        <div class="pager">
            <Zoom longer=0 />
            {move || (!page.has_programs.get()).then(|| view! {
                <label><input type="checkbox" id="with-clients" on:change=move |event| clients.set(event_target_checked(&event)) />" clients"</label>
            })}
        </div>
        <Frame layout=layout current=current />
        <p class="legend">"Solid bar: events that may have caused the one shown. Dashed bar: events that it may cause. ✗: no node receives it. Click a mark to go there."</p>
        <p class="faint">{left_out}</p>
    }
}

/// The picture of a window. What stays in the window stays in the document.
#[component]
fn Frame(layout: Memo<Arc<Layout>>, current: Memo<Option<CurrentEvent>>) -> impl IntoView {
    let page = page();
    // Whatever changes this changes where everything stands.
    let basis = move || (layout.read().run, layout.read().scale, layout.read().lanes.len());
    let lanes = Memo::new(move |_| (layout.read().lanes.clone(), layout.read().scale.span));
    let marks = move || {
        let basis = basis();
        layout.read().marks.iter().map(|mark| (basis, mark.clone())).collect::<Vec<_>>()
    };
    let messages = move || {
        let basis = basis();
        layout.read().messages.iter().map(|message| (basis, message.clone())).collect::<Vec<_>>()
    };
    let times = move || {
        let layout = layout.read();
        let step = layout.window.span() / 8;
        let text = |at: Micros| view! { <text class="time" x=px(LEFT - 6.0) y=px(layout.scale.y(at) + 3.0)>{time(at, step)}</text> };
        axis(layout.window).into_iter().map(text).collect_view()
    };
    let now = move || px(layout.read().scale.y(page.time.get()));
    let size = move || format!("0 0 {} {}", Px(layout.read().width()), Px(HEAD + HEIGHT));
    // Narrower than that nobody can read it; the panel scrolls.
    let least = move || format!("{}px", Px(layout.read().width() * 0.75));
    let moved = move || moved_to(0.0, -layout.read().scale.y(layout.read().window.from));
    view! {
        <svg id="diagram" class="diagram" viewBox=size style:min-width=least role="group" aria-label="Space-time diagram">
            <svg y=px(HEAD) width=move || px(layout.read().width()) height=px(HEIGHT)>
                {move || { let _ = lanes.read(); ground(page, &layout.get_untracked()) }}
                <g transform=moved>
                    {times}
                    {move || { let layout = layout.get(); layout.bands.iter().map(|one| band(one, &layout)).collect_view() }}
                    {move || current.get().map(|current| bars(&current, &layout.get()))}
                    {keyed(messages, |(basis, message)| (*basis, message.key()), move |one| {
                        message_view(page, one.1, &layout.get_untracked(), current)
                    })}
                    {keyed(marks, |(basis, marked)| (*basis, marked.mark.moment.event, marked.shows_label), move |one| {
                        mark(page, one.1, &layout.get_untracked())
                    })}
                    {move || { let layout = layout.get(); layout.bands.iter().map(|one| band_name(one, &layout)).collect_view() }}
                    <rect class="later" x=px(LEFT) y=now width=move || px(layout.read().width()) height=px(HEIGHT) />
                    <line class="now" x1="0" x2=move || px(layout.read().width()) y1=now y2=now />
                </g>
            </svg>
            {move || {
                let _ = lanes.read();
                let layout = layout.get_untracked();
                layout.lanes.iter().filter_map(|lane| Some(head(page, *lane, layout.x(*lane)?))).collect_view()
            }}
        </svg>
    }
}
