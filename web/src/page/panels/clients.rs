//! The panel "Clients": the history of the clients' operations around the shown moment, as a chart and as a table.
//!
//! Each client has a *lane*. An operation is a bar from its request to its answer, and the first lane has the faults.
//! Horizontal positions are in thousandths of the *window*, the visible span of time.
//!
//! ```text
//!          0                        500                       1000
//! faults             [S1 is down           ]
//! C1       [✓ put x 1]    [? put x 2                              ]     no answer, so the bar never ends
//! C2            [✓ get x]              [‼ ✓ get x]
//! ```
//!
//! If the history is not linearizable, the checker returns a [`Contradiction`]. Its *culprit* is the answer that no
//! order of the operations explains. The chart marks it, and the operations that conflict with it. The number of the
//! event with its request identifies an operation.
//!
//! If the nodes are ordinary programs, the history comes from lines that their clients print.

use crate::page::inspector::container;
use crate::page::state::session::{self, Session};
use crate::page::state::{Page, SPANS, page};
use crate::page::time::window::{CLIENT_ZOOM_OFFSET, Window, Zoom, window};
use leptos::prelude::*;
use raftbox_check::Contradiction;
use raftbox_event::Micros;
use raftbox_explain::event_lines::read_mode;
use raftbox_explain::judged_run::Printed;
use raftbox_explain::story::seconds;
use raftbox_explain::view::band::Band;
use raftbox_explain::view::client::{Operation, Operations, Outcome};
use raftbox_explain::view::in_order;
use raftbox_explain::view::picture::outcome_words;
use std::ops::Range;

/// The limit on the bars of a lane, and on the rows of the table.
const ITEMS_MAX: usize = 60;
/// The limit on the rows in which a lane stacks bars that overlap.
const LANE_ROWS_MAX: usize = 8;
/// The limit on the conflicting operations that the text lists. The chart marks all.
const CONFLICTS_MAX: usize = 8;
const ROW_HEIGHT_PX: usize = 30;

const WINDOW_WIDTH: u64 = 1000;
const BAR_WIDTH_MIN: u64 = 6;
/// The width of a letter on a phone, in thousandths of the window.
const LETTER_WIDTH: u64 = 22;
/// `panels.css` cuts a longer label.
const LABEL_LETTERS_MAX: usize = 18;

/// An operation or a fault in a lane.
#[derive(Clone, PartialEq, Eq)]
struct Bar {
    from: u64,
    to: u64,
    class: String,
    sign: String,
    label: String,
    tooltip: String,
    /// The positions at which the client sent its request again.
    retries: Vec<u64>,
    /// The event to which a click goes.
    event: u64,
    /// The part of its row that no other bar may use. It can include a label beside the bar.
    reserved: Range<u64>,
    /// Its row in the lane, from 0.
    row: usize,
}

#[derive(Clone, PartialEq, Eq)]
struct Lane {
    name: String,
    bars: Vec<Bar>,
}

impl Lane {
    /// Puts each bar into the first row with space for it. The name counts those that find none, as in `P1 +3`.
    fn stack(name: String, bars: Vec<Bar>) -> Self {
        let total = bars.len();
        let mut placed = Vec::<Bar>::new();
        for bar in bars {
            let overlaps =
                |other: &Bar| bar.reserved.start < other.reserved.end && other.reserved.start < bar.reserved.end;
            let is_free = |row: &usize| !placed.iter().any(|other| other.row == *row && overlaps(other));
            if let Some(row) = (0..LANE_ROWS_MAX).find(is_free) {
                placed.push(Bar { row, ..bar });
            }
        }

        let name = if placed.len() < total { format!("{name} +{}", total - placed.len()) } else { name };
        Self { name, bars: placed }
    }
}

/// An operation in the table.
#[derive(Clone, PartialEq, Eq)]
struct TableRow {
    client: u32,
    request: String,
    attempts: String,
    /// The event and the time of the request.
    asked: (u64, Micros),
    /// The same for its end.
    ended: Option<(u64, Micros)>,
    sign: &'static str,
    outcome: String,
}

/// The content of the panel for one window.
#[derive(Clone, PartialEq, Eq, Default)]
struct VisibleHistory {
    lanes: Vec<Lane>,
    rows: Vec<TableRow>,
    /// The number of operations that the table omits.
    left_out: usize,
    contradiction: Option<ContradictionText>,
}

/// A [`Contradiction`] in words. Each operation is a pair: its description, and the event of its request.
#[derive(Clone, PartialEq, Eq)]
struct ContradictionText {
    culprit: (String, u64),
    possible_answers: String,
    conflicts: Vec<(String, u64)>,
    /// Whether the chart also marks the writes that the conflicting operations have read.
    marks_writers: bool,
}

impl ContradictionText {
    fn new(contradiction: &Contradiction, operations: &Operations, prefix: char) -> Option<Self> {
        let describe = |event: u64| {
            let mut all = operations.clients().flat_map(|(_, operations)| operations);
            let operation = all.find(|operation| operation.asked.event == event)?;
            let outcome = outcome_style(operation).text;
            let at = seconds(operation.asked.at);
            Some((format!("{prefix}{}'s {} → {outcome}, asked at {at}", operation.client, operation.words), event))
        };
        Some(Self {
            culprit: describe(contradiction.culprit)?,
            possible_answers: contradiction.instead.join(" or "),
            conflicts: contradiction.conflict.iter().filter_map(|event| describe(*event)).collect(),
            marks_writers: !contradiction.seen.is_empty(),
        })
    }
}

/// A CSS class, a sign for the label, and a text for the tooltip.
#[derive(Default)]
struct Style<Text> {
    class: &'static str,
    sign: &'static str,
    text: Text,
}

/// Returns the additional style of an operation that is part of the contradiction.
fn contradiction_style(contradiction: Option<&Contradiction>, operation: &Operation) -> Option<Style<&'static str>> {
    let contradiction = contradiction?;
    let event = operation.asked.event;
    if contradiction.culprit == event {
        Some(Style { class: " culprit", sign: "‼ ", text: "; no order of the operations explains this answer" })
    } else if contradiction.conflict.contains(&event) {
        Some(Style { class: " conflict", sign: "≠ ", text: "; it contradicts the answer that no order explains" })
    } else if contradiction.seen.contains(&event) {
        Some(Style { class: " seen", sign: "✎ ", text: "; it wrote a value that the conflicting operations read" })
    } else {
        None
    }
}

fn outcome_style(operation: &Operation) -> Style<String> {
    let Some((_, outcome)) = &operation.ended else {
        return Style { class: "span open", sign: "…", text: "no answer yet".to_owned() };
    };
    let (class, sign) = match outcome {
        Outcome::Done(_) => ("span done", "✓"),
        Outcome::Failed => ("span failed", "✗"),
        Outcome::Unknown => ("span unknown", "?"),
    };
    Style { class, sign, text: outcome_words(outcome) }
}

/// Returns the letter before a lane's number: C for a client, or P for a process in the history of programs.
fn lane_prefix(has_programs: bool) -> char {
    if has_programs { 'P' } else { 'C' }
}

/// Converts a time to a horizontal position.
fn position(window: Window, at: Micros) -> u64 {
    at.clamp(window.from, window.to).saturating_sub(window.from) * WINDOW_WIDTH / window.span().max(1)
}

/// Lists the nodes that the client has tried, as in `S1 → S3`, and how each read outside the log was made safe.
fn describe_attempts(operation: &Operation) -> String {
    let nodes: Vec<_> = operation.attempts.iter().map(|attempt| format!("S{}", attempt.to)).collect();
    let mut text = nodes.join(" → ");
    for read in &operation.reads {
        text += &format!(", read at {} on S{} ({})", read.index, read.node, read_mode(read.mode));
    }
    text
}

fn operation_bar(operation: &Operation, window: Window, contradiction: Option<&Contradiction>) -> Bar {
    let outcome = outcome_style(operation);
    let mark = contradiction_style(contradiction, operation).unwrap_or_default();

    let from = position(window, operation.asked.at);
    let end = match &operation.ended {
        // Such an operation can still take effect at any later time.
        None | Some((_, Outcome::Unknown)) => WINDOW_WIDTH,
        Some((moment, _)) => position(window, moment.at),
    };

    let asked_at = seconds(operation.asked.at);
    let asked_nodes =
        if operation.attempts.is_empty() { String::new() } else { format!(" of {}", describe_attempts(operation)) };
    let retries = operation.attempts.iter().skip(1).filter(|attempt| attempt.asked.at >= window.from);
    Bar {
        from,
        to: end.max(from + BAR_WIDTH_MIN),
        class: format!("{}{}", outcome.class, mark.class),
        sign: format!("{}{}", mark.sign, outcome.sign),
        label: operation.words.to_string(),
        tooltip: format!("{}, asked at {asked_at}{asked_nodes}: {}{}", operation.words, outcome.text, mark.text),
        retries: retries.map(|attempt| position(window, attempt.asked.at)).collect(),
        event: operation.asked.event,
        // A simulated client has one operation at a time, so its bars share one row.
        reserved: 0..0,
        row: 0,
    }
}

/// Labels the bar of an operation that a program has printed, and reserves its space.
fn add_printed_label(bar: &mut Bar, operation: &Operation, Printed { words, answer, .. }: &Printed) {
    bar.label = if answer.is_empty() { words.clone() } else { format!("{words} {answer}") };
    if let Some((_, Outcome::Done(_))) = &operation.ended {
        // Remove the check mark, because the green edge of the bar already shows the success.
        bar.sign.pop();
    }

    // A label that does not fit into its bar stands right of it, or left of it at the end of the window.
    let label_width = LETTER_WIDTH * (2 + bar.sign.len() + bar.label.len()).min(LABEL_LETTERS_MAX) as u64;
    if bar.to - bar.from >= label_width {
        bar.reserved = bar.from..bar.to;
    } else if bar.to + label_width <= WINDOW_WIDTH {
        bar.class += " short";
        bar.reserved = bar.from..bar.to + label_width;
    } else {
        bar.class += " short last";
        bar.reserved = bar.from.saturating_sub(label_width)..bar.to + LETTER_WIDTH;
    }
}

fn fault_bar(band: &Band, window: Window) -> Bar {
    let from = position(window, band.from.at);
    let to = band.until.map_or(WINDOW_WIDTH, |until| position(window, until.at)).max(from + BAR_WIDTH_MIN);
    let name = band.fault.name();
    Bar {
        from,
        to,
        class: "span fault".to_owned(),
        sign: String::new(),
        tooltip: name.clone(),
        label: name,
        retries: Vec::new(),
        event: band.from.event,
        reserved: from..to,
        row: 0,
    }
}

fn table_row(operation: &Operation) -> TableRow {
    let outcome = outcome_style(operation);
    TableRow {
        client: operation.client,
        request: operation.words.to_string(),
        attempts: describe_attempts(operation),
        asked: (operation.asked.event, operation.asked.at),
        ended: operation.ended.as_ref().map(|(moment, _)| (moment.event, moment.at)),
        sign: outcome.sign,
        outcome: outcome.text,
    }
}

fn visible_history(session: &Session, window: Window) -> VisibleHistory {
    let tables = session.recording().tables();
    let prefix = lane_prefix(session.has_programs());
    let contradiction = session.contradiction();

    let faults = tables.bands.between(window.from, window.to).take(ITEMS_MAX);
    let mut lanes = vec![Lane::stack("faults".into(), faults.map(|band| fault_bar(band, window)).collect())];

    let mut all_operations = Vec::new();
    for (client, _) in tables.operations.clients() {
        let operations = tables.operations.between(client, window.from, window.to);
        let mut bars = Vec::new();
        for (index, operation) in operations.iter().enumerate() {
            // The operations of the contradiction are always shown, and get their rows first.
            let is_marked = contradiction_style(contradiction, operation).is_some();
            if index >= ITEMS_MAX && !is_marked {
                continue;
            }
            let mut bar = operation_bar(operation, window, contradiction);
            if let Some(printed) = session.operation_label(operation.asked.event) {
                add_printed_label(&mut bar, operation, printed);
            }
            bars.insert(if is_marked { 0 } else { bars.len() }, bar);
        }
        lanes.push(Lane::stack(format!("{prefix}{client}"), bars));
        all_operations.extend(operations);
    }

    let left_out = all_operations.len().saturating_sub(ITEMS_MAX);
    let sorted = in_order(all_operations, |operation| operation.asked.event);
    VisibleHistory {
        lanes,
        rows: sorted.into_iter().take(ITEMS_MAX).map(table_row).collect(),
        left_out,
        contradiction: contradiction.and_then(|found| ContradictionText::new(found, &tables.operations, prefix)),
    }
}

fn percent(thousandths: u64) -> String {
    format!("{}.{}%", thousandths / 10, thousandths % 10)
}

/// Draws a bar. A click goes to its event, and stores that in `selected_event`.
fn bar_view(page: Page, selected_event: RwSignal<Option<u64>>, bar: Bar) -> impl IntoView {
    let from = bar.from;
    let width = bar.to.min(WINDOW_WIDTH).saturating_sub(from).max(1);
    let retries = bar.retries.into_iter().filter(move |at| *at > from && *at < from + width);
    let retry_mark = move |at: u64| {
        view! { <i class="again" title="asks again" style:left=percent((at - from) * 1000 / width)></i> }
    };

    view! {
        <button type="button" class=bar.class title=bar.tooltip.clone() aria-label=bar.tooltip
            style:left=percent(from) style:width=percent(width) style:top=format!("{}px", 5 + bar.row * ROW_HEIGHT_PX)
            on:click=move |_| { selected_event.set(Some(bar.event)); page.pause_after(bar.event); }>
            <span>{format!("{} {}", bar.sign, bar.label)}</span>{retries.map(retry_mark).collect_view()}
        </button>
    }
}

fn contradiction_view(page: Page, text: ContradictionText) -> impl IntoView {
    let ContradictionText { culprit, possible_answers, conflicts, marks_writers } = text;
    let link = move |(description, event): (String, u64)| {
        view! { <button type="button" class="linked" on:click=move |_| page.pause_after(event)>{description}</button> }
    };
    let left_out = conflicts.len().saturating_sub(CONFLICTS_MAX);
    let items = conflicts.into_iter().take(CONFLICTS_MAX).map(|conflict| view! { <li>"≠ "{link(conflict)}</li> });

    view! {
        <div class="impossible" id="impossible">
            <p>
                "‼ "{link(culprit)}": no order of the operations explains this answer."
                {(!possible_answers.is_empty()).then(|| format!(" It could have been {possible_answers}."))}
                " It contradicts, all together:"
            </p>
            <ul>{items.collect_view()}</ul>
            {(left_out > 0).then(|| view! { <p>{format!("and {left_out} more, marked ≠ in the lanes.")}</p> })}
            {marks_writers.then(|| view! { <p>"The operations marked ✎ wrote the values that they read."</p> })}
        </div>
    }
}

fn table_row_view(page: Page, row: TableRow) -> impl IntoView {
    let time_button = move |(event, at): (u64, Micros)| {
        view! { <button type="button" on:click=move |_| page.pause_after(event)>{seconds(at)}</button> }
    };
    view! {
        <tr>
            <th scope="row">{lane_prefix(page.has_programs.get_untracked())}{row.client}</th>
            <td>{row.request}</td>
            <td>{row.attempts}</td>
            <td>{time_button(row.asked)}</td>
            <td>{row.ended.map(time_button)}</td>
            <td><span class="sign">{row.sign}</span>" "{row.outcome}</td>
        </tr>
    }
}

/// Returns the closest zoom level whose window around `now` reaches back to the first operation of the contradiction.
fn zoom_for_contradiction(session: &Session, now: Micros) -> Option<usize> {
    let contradiction = session.contradiction()?;
    let operations = session.recording().tables().operations.clients().flat_map(|(_, operations)| operations);
    let marked = operations.filter(|operation| contradiction_style(Some(contradiction), operation).is_some());
    let first_request_at = marked.map(|operation| operation.asked.at).min()?;
    let age = now.checked_sub(first_request_at)?;

    let spans = &SPANS[CLIENT_ZOOM_OFFSET..];
    Some(spans.iter().position(|(span, _)| span / 2 >= age).unwrap_or(spans.len() - 1))
}

#[component]
pub(crate) fn Clients() -> impl IntoView {
    let page = page();
    let window_in_run = window(CLIENT_ZOOM_OFFSET);
    let selected_event = RwSignal::new(None);

    // For a new run, clear the selection, and zoom out until the whole contradiction is visible.
    Effect::new(move |_| {
        page.run.track();
        page.is_complete.track();
        selected_event.set(None);
        let needed = session::with(|session| zoom_for_contradiction(session, page.time.get_untracked())).flatten();
        page.zoom.update(|zoom| *zoom = needed.unwrap_or(0).max(*zoom));
    });

    let window = move || window_in_run.get().1;
    let history = Memo::new(move |_| {
        let window = window();
        page.is_complete.track();
        session::with(|session| visible_history(session, window)).unwrap_or_default()
    });
    let now = move || percent(position(window(), page.time.get()));
    let lane_view = move |(index, Lane { name, bars }): (usize, Lane)| {
        let class = if index == 0 { "row faults" } else { "row" };
        let rows = bars.iter().map(|bar| bar.row + 1).max().unwrap_or(1);
        view! {
            <div class="lane">
                <span class="name">{name}</span>
                <div class=class style:height=format!("{}px", 6 + rows * ROW_HEIGHT_PX)>
                    {bars.into_iter().map(|bar| bar_view(page, selected_event, bar)).collect_view()}
                    <i class="now" style:left=now></i>
                </div>
            </div>
        }
    };

    view! {
        <div class="pager"><Zoom offset=CLIENT_ZOOM_OFFSET />
            <span class="legend">"✓ done · ✗ refused, without effect · ? nobody knows · | asks again"</span>
        </div>
        {move || page.has_programs.get().then(|| view! {
            <p class="faint">"The history that the programs print. P0, P1 and so on are the processes of the client."</p>
        })}
        {move || history.get().contradiction.map(|text| contradiction_view(page, text))}
        <div class="lanes" id="lanes">
            <div class="lane axis" aria-hidden="true"><span></span><div class="ends">
                <span>{move || seconds(window().from)}</span><span>{move || seconds(window().to)}</span>
            </div></div>
            {move || history.get().lanes.into_iter().enumerate().map(lane_view).collect_view()}
        </div>
        {container("operation", Memo::new(move |_| selected_event.get()))}
        <table class="operations" id="operations">
            <thead><tr>
                <th scope="col">"who"</th><th scope="col">"asks"</th>
                <th scope="col">{move || if page.has_programs.get() { "" } else { "whom" }}</th>
                <th scope="col">"asked"</th><th scope="col">"ended"</th><th scope="col">"outcome"</th>
            </tr></thead>
            <tbody>{move || history.get().rows.into_iter().map(|row| table_row_view(page, row)).collect_view()}</tbody>
        </table>
        {move || (history.read().left_out > 0).then(|| view! {
            <p class="faint">{format!("and {} more", history.read().left_out)}</p>
        })}
        {move || history.read().rows.is_empty().then(|| view! { <p class="faint">"No requests in this time."</p> })}
    }
}
