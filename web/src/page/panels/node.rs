//! One node, field by field, with what the last event changed; and what the guest tells of itself.

use crate::page::inspector::container;
use crate::page::list::keyed;
use crate::page::state::{Selected, page, session};
use leptos::prelude::*;
use raftbox_event::NodeId;
use raftbox_explain::view::diff::{FieldOwner, diff, state_fields};

/// Of a value that is longer, head and tail are shown, and the whole on demand.
const SHORT: usize = 72;

/// A field: its name, its value, and what it was before the last event if that is another.
type Field = (String, String, Option<String>);

/// A node of a run, after a number of events.
#[derive(Clone, Copy, PartialEq)]
struct NodeAtEvent {
    run: u64,
    node: NodeId,
    events: u64,
}

fn fields(id: NodeId, events: u64) -> Vec<Field> {
    let fields = session::with(|session| {
        let before = session.view(events.saturating_sub(1)).clone();
        let now = session.view(events);
        let rows = diff(&before, now);
        let was = |field: &str| {
            let row = rows.iter().find(|row| row.of == FieldOwner::Node(id) && row.field == field);
            row.map(|row| if row.before.is_empty() { "nothing".to_owned() } else { row.before.clone() })
        };
        let fields = now.node(id).map(state_fields).unwrap_or_default();
        let mut fields: Vec<Field> = fields
            .into_iter()
            .map(|(field, value)| (was(&field), field, value))
            .map(|(was, field, value)| (field, value, was))
            .collect();
        let (view, recording) = session.view_and_recording(events);
        for known in recording.tables().replications.at(view).iter().filter(|known| known.leader == id) {
            let progress = format!("matchIndex {}, nextIndex {}, {}", known.matched, known.next, known.mode);
            fields.push((format!("follower S{}", known.follower), progress, None));
        }
        if let (Some(programs), Some(event)) = (&session.recording().tables().programs, events.checked_sub(1)) {
            fields.extend(programs.fields(id, event).into_iter().map(|(field, value)| (field.to_owned(), value, None)));
        }
        fields
    });
    fields.unwrap_or_default()
}

/// Each key of the machine with its value, for people; `None` if they are not known.
fn values(id: NodeId, events: u64) -> Option<Vec<(String, String)>> {
    let values = session::with(|session| {
        let values = session.view(events).node(id)?.machine.values()?;
        let text = |bytes: &[u8]| bytes.escape_ascii().to_string();
        Some(values.map(|(key, value)| (text(key), text(value))).collect())
    });
    values.flatten()
}

/// A value. What was appended last stands at its end, so of a long one the end is shown.
fn value(text: String) -> AnyView {
    // It was escaped, so each character is one byte.
    if text.len() <= SHORT {
        return view! { <span>"\""{text}"\""</span> }.into_any();
    }
    let (head, tail) = (text[..16].to_owned(), text[text.len() - 40..].to_owned());
    let pieces = text.split_inclusive("; ").map(|piece| view! { {piece.to_owned()}<wbr /> }).collect_view();
    view! {
        <details class="value">
            <summary>"\""{head}"…"{tail}"\" "<span class="was">{text.len()}" characters"</span></summary>
            <p>{pieces}</p>
        </details>
    }
    .into_any()
}

#[component]
pub(crate) fn NodePanel() -> impl IntoView {
    let page = page();
    let id = Memo::new(move |_| match page.selected.get() {
        Some(Selected::Node(id)) => id,
        _ => 1,
    });
    let fields = Memo::new(move |_| {
        let _ = page.picture.read();
        fields(id.get(), page.cursor.get_untracked())
    });
    let held = Memo::new(move |_| {
        let _ = page.picture.read();
        values(id.get(), page.cursor.get_untracked())
    });
    // The state that a guest reported last. It is shown only while its subject is the current one.
    let reported = RwSignal::new(None::<(NodeAtEvent, String)>);
    let subject = move || NodeAtEvent { run: page.run.get(), node: id.get(), events: page.cursor.get() };
    let ask = move |_| {
        let NodeAtEvent { node, events, .. } = subject();
        let text = match session::with(|session| session.inspect(node, events)) {
            Some(Ok(text)) => {
                text.filter(|text| !text.is_empty()).unwrap_or_else(|| "This node reports no state.".to_owned())
            }
            Some(Err(abort)) => abort.to_string(),
            None => return,
        };
        reported.set(Some((subject(), text)));
    };
    view! {
        <h2>{move || format!("S{}", id.get())}</h2>
        <p class="faint">"Select a node to see it. Values that the last event changed are marked."</p>
        <table class="fields" id="fields"><tbody>
            {keyed(move || fields.get(), Clone::clone, move |field| view! {
                <tr class:changed=field.2.is_some()>
                    <th scope="row">{field.0}</th>
                    <td>{field.1}{field.2.clone().map(|was| view! { <span class="was">" (was "{was}")"</span> })}</td>
                </tr>
            })}
        </tbody></table>
        {container("machine-files", Memo::new(move |_| page.has_programs.get().then(|| id.get().into())))}
        {move || (!page.has_programs.get()).then(|| view! {
        <button type="button" id="inspect" on:click=ask>"Show the state that the node reports"</button>
        <pre id="state">{move || reported.get().filter(|(of, _)| *of == subject()).map(|(_, text)| text)}</pre>
        <h2>"Key/value store"</h2>
        {move || match held.get() {
            None => view! { <p class="faint">"Not known: the events do not prove it."</p> }.into_any(),
            Some(values) if values.is_empty() => view! { <p class="faint">"Nothing yet."</p> }.into_any(),
            Some(_) => ().into_any(),
        }}
        <table class="fields" id="values"><tbody>
            {move || held.get().unwrap_or_default().into_iter().map(|(key, text)| view! {
                <tr><th scope="row">{key}</th><td>{value(text)}</td></tr>
            }).collect_view()}
        </tbody></table>
        })}
    }
}
