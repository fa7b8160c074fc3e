//! The logs of all nodes, side by side: a row an index, a column a node.
//!
//! Only as many rows are in the document as are looked at, however long the logs are. With details, the column of a follower has two marks
//! of each leader: `m1` at the last entry that S1 knows the follower to have, `n1` where its next append starts.

use crate::page::state::session::{self, Session};
use crate::page::state::{Selected, page};
use crate::page::time::explanation::explained;
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_explain::view::entry::Cell;
use raftbox_explain::view::picture::Node;
use raftbox_explain::view::replication::Progress;
use std::ops::RangeInclusive;

/// How many rows are shown.
const ROWS: u64 = 14;

/// What a node has at an index.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Held {
    Nothing,
    Entry(Cell, String),
    /// A snapshot took its place, and that of all up to this index.
    Folded(u64),
}

/// What a leader goes by at an index of a follower's log.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Mark {
    /// The last entry that it knows the follower to have.
    Match(NodeId),
    /// Where its next append starts.
    Next(NodeId),
}

/// A cell of the table: what the node has there, and the marks of leaders.
type Filled = (Held, Vec<Mark>);

/// The marks at an index of a follower's log.
fn marks(known: &[Progress], follower: NodeId, index: u64) -> Vec<Mark> {
    let of = |known: &Progress| {
        let matched = (known.matched == index).then_some(Mark::Match(known.leader));
        matched.into_iter().chain((known.next == index).then_some(Mark::Next(known.leader)))
    };
    known.iter().filter(|known| known.follower == follower).flat_map(of).collect()
}

/// The class of an entry, and how far it has come, in words.
fn shown(cell: &Cell) -> (String, &'static str) {
    let (known, said) = match (cell.applied, cell.committed, cell.durable) {
        (true, _, _) => (" safe applied", "committed and applied"),
        (_, true, _) => (" safe", "committed, not applied yet"),
        (_, _, true) => ("", "on disk, not known to be committed"),
        _ => (" volatile", "in memory only"),
    };
    let differs = if cell.differs { " differs" } else { "" };
    (format!("cell term-{}{known}{differs}", if cell.term == 0 { 0 } else { (cell.term - 1) % 6 + 1 }), said)
}

/// How leaders send to a node, in words.
fn modes(known: &[Progress], follower: NodeId) -> String {
    let each = known.iter().filter(|known| known.follower == follower);
    each.map(|known| format!("S{} {}", known.leader, known.mode)).collect::<Vec<_>>().join("; ")
}

/// A row of the table.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Row {
    /// Of which run it is: that of another can look the same, and carry something else.
    run: u64,
    index: u64,
    /// For each node.
    cells: Vec<Filled>,
}

/// What the table shows.
#[derive(Clone, PartialEq, Eq, Default)]
struct Filling {
    /// For each node how leaders send to it.
    modes: Vec<String>,
    rows: Vec<Row>,
}

/// What there is in a run after so many events.
fn filling(session: &mut Session, (run, events): (u64, u64), nodes: NodeId, range: RangeInclusive<u64>) -> Filling {
    let (view, recording) = session.seen(events);
    let tables = recording.tables();
    let columns: Vec<Vec<Cell>> = (1..=nodes).map(|id| view.cells(id, &tables.entries, range.clone())).collect();
    let known = tables.replications.at(view);
    let base = |id: NodeId| view.node(id).map_or(0, |node| node.noted.log.first() - 1);
    let cell = |id: NodeId, column: &[Cell], index: u64| {
        let held = match column.iter().find(|cell| cell.index == index) {
            Some(cell) => Held::Entry(*cell, tables.entries.label(index, cell.term)),
            None if index <= base(id) => Held::Folded(base(id)),
            None => Held::Nothing,
        };
        (held, marks(&known, id, index))
    };
    let row = |index: u64| {
        let cells = (1..).zip(&columns).map(|(id, column)| cell(id, column, index)).collect();
        Row { run, index, cells }
    };
    Filling { modes: (1..=nodes).map(|id| modes(&known, id)).collect(), rows: range.map(row).collect() }
}

fn mark_view(mark: Mark, follower: NodeId, index: u64) -> impl IntoView {
    let (name, words) = match mark {
        Mark::Match(leader) => {
            (format!("m{leader}"), format!("S{leader} knows that S{follower} has its log up to {index} (matchIndex)"))
        }
        Mark::Next(leader) => {
            (format!("n{leader}"), format!("S{leader}'s next append to S{follower} starts at {index} (nextIndex)"))
        }
    };
    view! { <small class="progress" title=words>{name}</small> }
}

fn cell_view((held, marks): &Filled, id: NodeId, index: u64) -> AnyView {
    let marks = marks.iter().map(|mark| mark_view(*mark, id, index)).collect_view();
    match held {
        Held::Nothing => view! { <td>{marks}</td> }.into_any(),
        Held::Folded(base) => {
            let words = format!("in the snapshot up to {base}, which replaced the log");
            view! { <td class="folded" title=words>{marks}</td> }.into_any()
        }
        Held::Entry(cell, label) => {
            let (class, said) = shown(cell);
            let carries = session::with(|session| session.recording().tables().entries.words(index, cell.term));
            let words = format!("entry {index}, term {}: {}; {said}", cell.term, carries.unwrap_or_default());
            view! { <td class=class title=words><b>{cell.term}</b>{marks}<span>{label.clone()}</span></td> }.into_any()
        }
    }
}

/// The head of a node's column; it selects the node.
fn head(id: NodeId) -> impl IntoView {
    let page = page();
    let selected = move || page.selected.get() == Some(Selected::Node(id));
    let leads = Memo::new(move |_| page.picture.read().nodes.get(id as usize - 1).is_some_and(Node::leads));
    view! {
        <th scope="col" class:selected=selected>
            <button type="button" aria-pressed=move || selected().to_string() on:click=move |_| page.selected.set(Some(Selected::Node(id)))>
                {move || leads.get().then(|| view! { <span class="crowned" role="img" aria-label="leader">"♛"</span> })}{format!("S{id}")}
            </button>
        </th>
    }
}

#[component]
pub(super) fn Logs() -> impl IntoView {
    let page = page();
    // The first index that is shown; none while the end is followed.
    let from = RwSignal::new(None::<u64>);
    let asked = RwSignal::new(None::<u64>);
    let details = RwSignal::new(false);
    let last = Memo::new(move |_| page.picture.read().nodes.iter().map(|node| node.last).max().unwrap_or(0));
    let first = Memo::new(move |_| from.get().unwrap_or_else(|| (last.get() + 2).saturating_sub(ROWS).max(1)));
    let nodes = Memo::new(move |_| u32::try_from(page.picture.read().nodes.len()).unwrap_or(0));
    let table = Memo::new(move |_| {
        let _ = page.picture.read();
        let (at, first, nodes) = ((page.run.get(), page.cursor.get_untracked()), first.get(), nodes.get());
        // One more than there are entries, where the next one goes.
        let range = first..=(last.get() + 1).min(first + ROWS - 1);
        session::with(|session| filling(session, at, nodes, range)).unwrap_or_default()
    });
    let followed = Memo::new(move |_| page.told.read().as_ref()?.subject.as_ref().map(|subject| subject.index));
    let sends = Memo::new(move |_| table.read().modes.clone());
    let move_by = move |by: i64| {
        let end = (last.get_untracked() + 2).saturating_sub(ROWS).max(1);
        let to = first.get_untracked().saturating_add_signed(by).clamp(1, end);
        from.set(if to >= end { None } else { Some(to) });
    };
    let why = move || {
        let _ = page.picture.read();
        let (index, events) = (asked.get()?, page.cursor.get_untracked());
        session::with(|session| session.recording().why_committed(events.saturating_sub(1), index)).map(explained)
    };
    view! {
        <table class="log" id="logs" class:details=details>
            <thead><tr><th scope="col"><span class="aloud">"index"</span></th>{move || (1..=nodes.get()).map(head).collect_view()}</tr>
                {move || details.get().then(|| view! {
                    <tr class="modes"><th scope="row"><span class="aloud">"leader"</span></th>{move || sends.get().into_iter().map(|words| view! { <td>{words}</td> }).collect_view()}</tr>
                })}
            </thead>
            <tbody>
                <For each=move || table.get().rows key=Clone::clone let:row>
                    <tr class:followed=move || followed.get() == Some(row.index)>
                        <th scope="row"><button type="button" title="Is it committed, and why?" on:click=move |_| asked.set(Some(row.index))>{row.index}</button></th>
                        {(1..).zip(&row.cells).map(|(id, cell)| cell_view(cell, id, row.index)).collect_view()}
                    </tr>
                </For>
            </tbody>
        </table>
        {why}
        <div class="pager">
            <button type="button" class="act" on:click=move |_| from.set(Some(1))>"First"</button>
            <button type="button" class="act" on:click=move |_| move_by(-(ROWS as i64))>"Earlier"</button>
            <button type="button" class="act" on:click=move |_| move_by(ROWS as i64)>"Later"</button>
            <button type="button" class="act" on:click=move |_| from.set(None)>"Latest"</button>
            <label><input type="checkbox" id="log-details" on:change=move |event| details.set(event_target_checked(&event)) />" Details"</label>
        </div>
        <p class="note">{move || if details.get() {
            "Underlined: applied. m1, n1: S1's matchIndex and nextIndex for this follower."
        } else {
            "An entry shows its term first. Filled: committed. Outlined: on disk. Dashed: in memory only. The crown is the first entry of a new leader."
        }}</p>
    }
}
