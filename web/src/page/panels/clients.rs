//! Lanes of clients: what each asked, from when it asked until it was answered, and how that ended. Where no order explains
//! an answer, it is marked, with those that contradict it.

use crate::page::inspector::container;
use crate::page::state::session::{self, Session};
use crate::page::state::{Page, SPANS, page};
use crate::page::time::window::{LONGER, Window, Zoom, window};
use leptos::prelude::*;
use raftbox_check::Contradiction;
use raftbox_event::Micros;
use raftbox_explain::event_lines::read_mode;
use raftbox_explain::judged_run::Printed;
use raftbox_explain::timeline::seconds;
use raftbox_explain::view::client::{self, Operation, Operations, Outcome};
use raftbox_explain::view::in_order;
use raftbox_explain::view::picture::outcome_words;

/// How many operations are shown at the most.
const MOST: usize = 60;

/// A span in a lane, in thousandths of the window.
#[derive(Clone, PartialEq, Eq)]
struct Bar {
    from: u64,
    to: u64,
    class: String,
    sign: String,
    words: String,
    title: String,
    /// Where later attempts began.
    attempts: Vec<u64>,
    event: u64,
    /// The part of its row that it needs for itself, with its label.
    room: (u64, u64),
    /// Which row of its lane it is in, from 0.
    row: usize,
}

/// How many rows a lane has at the most.
const ROWS_MAX: usize = 8;

/// The width of a letter in the lane of a phone, in thousandths, and the most letters of a label. `panels.css` cuts a longer one.
const LETTER: u64 = 22;
const LETTERS_MAX: usize = 18;

/// Puts spans into rows in which none overlap. The name of the lane counts those that find no room.
fn packed(name: String, bars: Vec<Bar>) -> (String, Vec<Bar>) {
    let (all, mut placed) = (bars.len(), Vec::<Bar>::new());
    for bar in bars {
        let is_free = |row: &usize| {
            placed.iter().all(|other| other.row != *row || other.room.1 <= bar.room.0 || bar.room.1 <= other.room.0)
        };
        if let Some(row) = (0..ROWS_MAX).find(is_free) {
            placed.push(Bar { row, ..bar });
        }
    }
    (if placed.len() < all { format!("{name} +{}", all - placed.len()) } else { name }, placed)
}

/// An operation as a row of the table: words, attempts and outcome, and the events at which it began and ended.
#[derive(Clone, PartialEq, Eq)]
struct Row {
    client: u32,
    words: String,
    attempts: String,
    asked: (u64, Micros),
    ended: Option<(u64, Micros)>,
    sign: &'static str,
    outcome: String,
}

/// What the window shows.
#[derive(Clone, PartialEq, Eq, Default)]
struct VisibleHistory {
    lanes: Vec<(String, Vec<Bar>)>,
    rows: Vec<Row>,
    left_out: usize,
    impossible: Option<Impossible>,
}

/// An answer that no order explains: words, and the event in which its operation was asked; and the same of those that
/// contradict it.
#[derive(Clone, PartialEq, Eq)]
struct Impossible {
    culprit: (String, u64),
    instead: String,
    conflict: Vec<(String, u64)>,
    /// Whether those that wrote what these saw are marked.
    seen: bool,
}

/// How many of those that contradict an answer are listed; all of them are marked.
const CONFLICTS_SHOWN: usize = 8;

impl Impossible {
    fn of(found: &Contradiction, operations: &Operations, letter: char) -> Option<Self> {
        let described = |asked: u64| {
            let mut all = operations.clients().flat_map(|(_, operations)| operations);
            let operation = all.find(|operation| operation.asked.event == asked)?;
            let (_, _, ends) = outcome(operation);
            let at = seconds(operation.asked.at);
            Some((format!("{letter}{}'s {} → {ends}, asked at {at}", operation.client, operation.words), asked))
        };
        Some(Self {
            culprit: described(found.culprit)?,
            instead: found.instead.join(" or "),
            conflict: found.conflict.iter().filter_map(|asked| described(*asked)).collect(),
            seen: !found.seen.is_empty(),
        })
    }
}

/// How an operation stands to the answer that no order explains: a class, a sign and words.
fn stands(found: Option<&Contradiction>, asked: u64) -> Option<(&'static str, &'static str, &'static str)> {
    let found = found?;
    if found.culprit == asked {
        Some((" culprit", "‼ ", "; no order of the operations explains this answer"))
    } else if found.conflict.contains(&asked) {
        Some((" conflict", "≠ ", "; it contradicts the answer that no order explains"))
    } else if found.seen.contains(&asked) {
        Some((" seen", "✎ ", "; it wrote a value that the conflicting operations read"))
    } else {
        None
    }
}

/// The letter before a number: C for a client, and P for a process in the history of programs.
fn letter(has_programs: bool) -> char {
    if has_programs { 'P' } else { 'C' }
}

/// Where a time is in a window, in thousandths.
fn place(window: Window, at: Micros) -> u64 {
    at.clamp(window.from, window.to).saturating_sub(window.from) * 1000 / window.span().max(1)
}

/// Whether and how it ended: a class, a sign and words.
fn outcome(operation: &Operation) -> (&'static str, &'static str, String) {
    match &operation.ended {
        None => ("span open", "…", "no answer yet".to_owned()),
        Some((_, outcome)) => {
            let (class, sign) = match outcome {
                Outcome::Done(_) => ("span done", "✓"),
                Outcome::Failed => ("span failed", "✗"),
                Outcome::Unknown => ("span unknown", "?"),
            };
            (class, sign, outcome_words(outcome))
        }
    }
}

fn attempts(operation: &Operation) -> String {
    let nodes: Vec<_> = operation.attempts.iter().map(|attempt| format!("S{}", attempt.to)).collect();
    nodes.join(" → ") + &reads(operation)
}

/// Which nodes answered a read that is in no log, from which index, and how that was made safe.
fn reads(operation: &Operation) -> String {
    let one = |read: &client::Read| format!(", read at {} on S{} ({})", read.index, read.node, read_mode(read.mode));
    operation.reads.iter().map(one).collect()
}

fn bar(operation: &Operation, window: Window, found: Option<&Contradiction>) -> Bar {
    let (class, sign, ends) = outcome(operation);
    let (marked, mark, why) = stands(found, operation.asked.event).unwrap_or_default();
    let from = place(window, operation.asked.at);
    // What nobody knows the end of goes on.
    let known = operation.ended.as_ref().filter(|(_, outcome)| *outcome != Outcome::Unknown);
    let to = known.map_or(1000, |(moment, _)| place(window, moment.at)).max(from + 6);
    let later = operation.attempts.iter().skip(1).filter(|attempt| attempt.asked.at >= window.from);
    Bar {
        from,
        to,
        class: format!("{class}{marked}"),
        sign: format!("{mark}{sign}"),
        words: operation.words.to_string(),
        title: format!(
            "{}, asked at {}{}: {ends}{why}",
            operation.words,
            seconds(operation.asked.at),
            if operation.attempts.is_empty() { String::new() } else { format!(" of {}", attempts(operation)) }
        ),
        attempts: later.map(|attempt| place(window, attempt.asked.at)).collect(),
        event: operation.asked.event,
        room: (0, 0),
        row: 0,
    }
}

/// Gives the span of a printed operation a short label with its answer. If the span is too short for the label, that stands beside it.
fn labelled(operation: &Operation, Printed { words, answer, .. }: &Printed, mut bar: Bar) -> Bar {
    bar.words = if answer.is_empty() { words.clone() } else { format!("{words} {answer}") };
    if let Some((_, Outcome::Done(_))) = &operation.ended {
        // The green edge says that it is done.
        bar.sign.pop();
    }
    bar.room = (bar.from, bar.to);
    let needs = LETTER * (2 + bar.sign.len() + bar.words.len()).min(LETTERS_MAX) as u64;
    if bar.to - bar.from < needs {
        let is_last = bar.to + needs > 1000;
        bar.class += if is_last { " short last" } else { " short" };
        bar.room = if is_last { (bar.from.saturating_sub(needs), bar.to + LETTER) } else { (bar.from, bar.to + needs) };
    }
    bar
}

fn row(operation: &Operation) -> Row {
    let (_, sign, outcome) = outcome(operation);
    Row {
        client: operation.client,
        words: operation.words.to_string(),
        attempts: attempts(operation),
        asked: (operation.asked.event, operation.asked.at),
        ended: operation.ended.as_ref().map(|(moment, _)| (moment.event, moment.at)),
        sign,
        outcome,
    }
}

fn visible_history(session: &Session, window: Window) -> VisibleHistory {
    let tables = session.recording().tables();
    let letter = letter(session.has_programs());
    let fault = |band: &raftbox_explain::view::band::Band| {
        let from = place(window, band.from.at);
        let to = band.until.map_or(1000, |until| place(window, until.at)).max(from + 6);
        let (words, event) = (band.fault.name(), band.from.event);
        Bar {
            from,
            to,
            class: "span fault".to_owned(),
            sign: String::new(),
            title: words.clone(),
            words,
            attempts: Vec::new(),
            event,
            room: (from, to),
            row: 0,
        }
    };
    let faults: Vec<Bar> = tables.bands.between(window.from, window.to).take(MOST).map(fault).collect();
    let mut lanes = vec![packed("faults".into(), faults)];
    let mut rows = Vec::new();
    let found = session.contradiction();
    for (client, _) in tables.operations.clients() {
        let operations = tables.operations.between(client, window.from, window.to);
        let is_shown = |(place, one): &(usize, &Operation)| *place < MOST || stands(found, one.asked.event).is_some();
        let mut bars = Vec::new();
        for (_, one) in operations.iter().enumerate().filter(is_shown) {
            // The operations of the contradiction get their rows first.
            let place = if stands(found, one.asked.event).is_some() { 0 } else { bars.len() };
            let bar = bar(one, window, found);
            let label = session.operation_label(one.asked.event);
            bars.insert(place, if let Some(label) = label { labelled(one, label, bar) } else { bar });
        }
        lanes.push(packed(format!("{letter}{client}"), bars));
        rows.extend(operations);
    }
    let left_out = rows.len().saturating_sub(MOST);
    let rows = in_order(rows, |operation| operation.asked.event);
    let impossible = found.and_then(|found| Impossible::of(found, &tables.operations, letter));
    VisibleHistory { lanes, rows: rows.into_iter().take(MOST).map(row).collect(), left_out, impossible }
}

/// How high a row is.
const ROW_PX: usize = 30;

fn percent(thousandths: u64) -> String {
    format!("{}.{}%", thousandths / 10, thousandths % 10)
}

fn bar_view(page: Page, chosen: RwSignal<Option<u64>>, bar: Bar) -> impl IntoView {
    let (from, width) = (bar.from, bar.to.min(1000).saturating_sub(bar.from).max(1));
    let ticks = bar.attempts.into_iter().filter(move |at| *at > from && *at < from + width);
    let tick = move |at: u64| view! { <i class="again" title="asks again" style:left=percent((at - from) * 1000 / width)></i> };
    view! {
        <button type="button" class=bar.class title=bar.title.clone() aria-label=bar.title style:left=percent(from) style:width=percent(width)
            style:top=format!("{}px", 5 + bar.row * ROW_PX)
            on:click=move |_| { chosen.set(Some(bar.event)); page.pause_after(bar.event); }>
            <span>{format!("{} {}", bar.sign, bar.words)}</span>{ticks.map(tick).collect_view()}
        </button>
    }
}

fn impossible_view(page: Page, Impossible { culprit, instead, conflict, seen }: Impossible) -> impl IntoView {
    let to = move |(words, event): (String, u64)| {
        view! { <button type="button" class="linked" on:click=move |_| page.pause_after(event)>{words}</button> }
    };
    let more = conflict.len().saturating_sub(CONFLICTS_SHOWN);
    let listed = conflict.into_iter().take(CONFLICTS_SHOWN).map(|one| view! { <li>"≠ "{to(one)}</li> });
    view! {
        <div class="impossible" id="impossible">
            <p>"‼ "{to(culprit)}": no order of the operations explains this answer."
                {(!instead.is_empty()).then(|| format!(" It could have been {instead}."))}" It contradicts, all together:"</p>
            <ul>{listed.collect_view()}</ul>
            {(more > 0).then(|| view! { <p>{format!("and {more} more, marked ≠ in the lanes.")}</p> })}
            {seen.then(|| view! { <p>"The operations marked ✎ wrote the values that they read."</p> })}
        </div>
    }
}

fn row_view(page: Page, row: Row) -> impl IntoView {
    let to = move |(event, at): (u64, Micros)| {
        view! { <button type="button" on:click=move |_| page.pause_after(event)>{seconds(at)}</button> }
    };
    view! {
        <tr>
            <th scope="row">{letter(page.has_programs.get_untracked())}{row.client}</th>
            <td>{row.words}</td>
            <td>{row.attempts}</td>
            <td>{to(row.asked)}</td>
            <td>{row.ended.map(to)}</td>
            <td><span class="sign">{row.sign}</span>" "{row.outcome}</td>
        </tr>
    }
}

/// Returns the zoom at which the lanes show all operations of the contradiction, if the page is at its answer.
fn zoom_of_contradiction(session: &Session, now: Micros) -> Option<usize> {
    let (found, operations) = (session.contradiction()?, &session.recording().tables().operations);
    let marked =
        operations.clients().flat_map(|(_, all)| all).filter(|one| stands(Some(found), one.asked.event).is_some());
    let span = now.checked_sub(marked.map(|one| one.asked.at).min()?)?;
    Some(SPANS[LONGER..].iter().position(|(shown, _)| shown / 2 >= span).unwrap_or(SPANS.len() - 1 - LONGER))
}

#[component]
pub(crate) fn Lanes() -> impl IntoView {
    let page = page();
    let (window, chosen) = (window(LONGER), RwSignal::new(None));
    Effect::new(move |_| {
        let _ = (page.run.get(), page.is_complete.get());
        chosen.set(None);
        let zoom = session::with(|session| zoom_of_contradiction(session, page.time.get_untracked())).flatten();
        page.zoom.update(|old| *old = zoom.unwrap_or(0).max(*old));
    });
    let shown = Memo::new(move |_| {
        let (_, window) = window.get();
        page.is_complete.track();
        session::with(|session| visible_history(session, window)).unwrap_or_default()
    });
    let now = move || percent(place(window.get().1, page.time.get()));
    let lane = move |(place, (name, bars)): (usize, (String, Vec<Bar>))| {
        // The first lane has the faults.
        let class = if place == 0 { "row faults" } else { "row" };
        let rows = bars.iter().map(|bar| bar.row + 1).max().unwrap_or(1);
        view! {
            <div class="lane">
                <span class="name">{name}</span>
                <div class=class style:height=format!("{}px", 6 + rows * ROW_PX)>
                    {bars.into_iter().map(|bar| bar_view(page, chosen, bar)).collect_view()}
                    <i class="now" style:left=now></i>
                </div>
            </div>
        }
    };
    view! {
        <div class="pager"><Zoom longer=LONGER />
            <span class="legend">"✓ done · ✗ refused, without effect · ? nobody knows · | asks again"</span>
        </div>
        {move || page.has_programs.get().then(|| view! { <p class="faint">"The history that the programs print. P0, P1 and so on are the processes of the client."</p> })}
        {move || shown.get().impossible.map(|found| impossible_view(page, found))}
        <div class="lanes" id="lanes">
            <div class="lane axis" aria-hidden="true"><span></span><div class="ends">
                <span>{move || seconds(window.get().1.from)}</span><span>{move || seconds(window.get().1.to)}</span>
            </div></div>
            {move || shown.get().lanes.into_iter().enumerate().map(lane).collect_view()}
        </div>
        {container("operation", Memo::new(move |_| chosen.get()))}
        <table class="operations" id="operations">
            <thead><tr><th scope="col">"who"</th><th scope="col">"asks"</th><th scope="col">{move || if page.has_programs.get() { "" } else { "whom" }}</th>
                <th scope="col">"asked"</th><th scope="col">"ended"</th><th scope="col">"outcome"</th></tr></thead>
            <tbody>{move || shown.get().rows.into_iter().map(|one| row_view(page, one)).collect_view()}</tbody>
        </table>
        {move || (shown.read().left_out > 0).then(|| view! { <p class="faint">{format!("and {} more", shown.read().left_out)}</p> })}
        {move || shown.read().rows.is_empty().then(|| view! { <p class="faint">"No requests in this time."</p> })}
    }
}
