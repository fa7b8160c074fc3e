//! Writes a run in the JSON form of traces that Perfetto and Chrome's viewer open.
//!
//! Each machine is a process, with a track for its messages, its disk, its faults and its other events. An arrow leads from each sent
//! message to its arrival. Operations, syncs and the times in which a machine is down or paused are spans.

use crate::event_lines::Text;
use crate::evidence::Evidence;
use raftbox_abi::Note;
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_observe::Observed;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The start of each such file.
pub const MARK: &str = "{\"raftbox\":1,";
/// The most events of a run that can be exported. Perfetto's page cannot open much more.
pub const EVENTS_MAX: u64 = 1_000_000;

const TRACKS: [&str; 4] = ["events", "messages", "disk", "faults"];

/// Returns the machine and the track of an event.
fn place(event: &Event<'_>) -> Option<(NodeId, usize)> {
    Some(match event {
        Event::Cause(Cause::Wake { .. }) | Event::Effect(Effect::WakeAt { .. } | Effect::Moot { .. }) => return None,
        Event::Effect(Effect::Sent { message, .. }) => (message.from.program(), 1),
        Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. }) => (message.to.program(), 1),
        Event::Cause(Cause::Link { from, .. }) => (from.program(), 3),
        _ if let Some(client) = event.client() => (Endpoint::Client(client).program(), 0),
        Event::Effect(
            Effect::Write { node, .. }
            | Effect::Truncate { node, .. }
            | Effect::Sync { node, .. }
            | Effect::SyncFile { node, .. },
        )
        | Event::Cause(Cause::Synced { node, .. }) => (*node, 2),
        Event::Cause(_) => (event.node()?, 3),
        Event::Effect(_) => (event.node()?, 0),
    })
}

/// A trace that is being written.
#[derive(Default)]
struct Trace {
    text: String,
    /// The spans that have begun, by their machine and their name. Each has its first event, its time and its title.
    open: BTreeMap<(NodeId, String), (u64, Micros, String)>,
}

impl Trace {
    fn add(&mut self, event: &Value) {
        self.text += if self.text.is_empty() { "" } else { ",\n" };
        self.text += &event.to_string();
    }

    fn span(&mut self, (node, id): (NodeId, u64), (kind, name): (&str, &str), times: [Micros; 2], args: &Value) {
        for (phase, at) in ["b", "e"].into_iter().zip(times) {
            let id = json!({ "local": format!("{id:#x}") });
            self.add(&json!({ "ph": phase, "cat": kind, "id2": id, "name": name, "pid": node, "tid": 0, "ts": at, "args": args }));
        }
    }

    /// Ends the spans of a machine whose names have a prefix.
    fn close(&mut self, node: NodeId, is_over: &dyn Fn(&str) -> bool, at: Micros) {
        let over = Vec::from_iter(self.open.extract_if(.., |(of, name), _| *of == node && is_over(name)));
        for (_, (id, from, title)) in over {
            self.span((node, id), ("machine", &title), [from, at], &json!({}));
        }
    }

    fn follow_spans(&mut self, &Observed { index, at, event, .. }: &Observed<'_>) {
        let Some(node) = event.node() else { return };
        let begins = match event {
            Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. })
            | Event::Effect(Effect::Halted { .. } | Effect::Trapped { .. } | Effect::Exited { .. }) => {
                self.close(node, &|name| name != "down", at);
                ("down".to_owned(), "down")
            }
            Event::Cause(Cause::Pause { .. }) => ("paused".into(), "paused"),
            Event::Effect(Effect::Sync { sync, .. } | Effect::SyncFile { sync, .. }) => (sync.to_string(), "sync"),
            Event::Cause(Cause::Boot { .. }) => return self.close(node, &|name| name == "down", at),
            Event::Cause(Cause::Resume { .. }) => return self.close(node, &|name| name == "paused", at),
            Event::Cause(Cause::Synced { sync, .. }) => return self.close(node, &|name| name == sync.to_string(), at),
            _ => return,
        };
        self.open.entry((node, begins.0)).or_insert((index, at, begins.1.to_owned()));
    }
}

/// Returns the trace of a run. `describe` describes a message between nodes in one line.
pub fn write<'a>(
    events: impl Iterator<Item = (Micros, Event<'a>)>,
    describe: &mut dyn FnMut(&[u8]) -> Option<String>,
    evidence: &Evidence,
) -> String {
    let (mut trace, mut text) = (Trace::default(), Text::new(describe));
    let (mut machines, mut sent, mut end) = (BTreeSet::new(), BTreeMap::new(), 0);
    for (index, (at, event)) in (0..).zip(events) {
        let note =
            if let Event::Effect(Effect::Note { kind, body, .. }) = event { Note::decode(kind, body) } else { None };
        let observed = Observed { index, at, event: &event, note: note.as_ref() };
        let line = text.line(&observed);
        trace.follow_spans(&observed);
        let Some((pid, tid)) = place(&event) else { continue };
        (_, end) = (machines.insert(pid), at);
        let name = if tid == 1 || line.who.contains('→') {
            format!("{} {} {}", line.what, line.who, line.detail)
        } else {
            format!("{} {}", line.what, line.detail)
        };
        // Each thread needs a number of its own.
        let tid = u64::from(pid) * 1_000 + tid as u64;
        let mut slice = json!({ "ph": "X", "dur": 0, "name": name.trim_end(), "pid": pid, "tid": tid, "ts": at, "args": { "event": index } });
        match event {
            Event::Effect(Effect::Sent { message, .. }) => {
                sent.insert(message, index);
                (slice["bind_id"], slice["flow_out"]) = (index.into(), true.into());
            }
            Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. })
                if let Some(id) = sent.remove(&message) =>
            {
                (slice["bind_id"], slice["flow_in"]) = (id.into(), true.into());
            }
            _ => {}
        }
        trace.add(&slice);
    }
    for asked in &evidence.operations {
        let Some(details) = evidence.details(asked.began.event) else { continue };
        let args = json!({ "result": details.line.text, "server": details.server, "reply": details.reply });
        let client = evidence.traffic.client(asked.began.event).unwrap_or(1);
        trace.span(
            (client, asked.began.event),
            ("operation", &evidence.name(asked)),
            [asked.began.at, asked.ended.map_or(end, |ended| ended.at)],
            &args,
        );
    }
    for pid in machines {
        trace.close(pid, &|_| true, end);
        trace.add(&json!({ "ph": "M", "name": "process_name", "pid": pid, "args": { "name": Endpoint::of_node(pid).to_string() } }));
        for (tid, name) in (u64::from(pid) * 1_000..).zip(TRACKS) {
            trace.add(&json!({ "ph": "M", "name": "thread_name", "pid": pid, "tid": tid, "args": { "name": name } }));
        }
    }
    format!("{MARK}\"traceEvents\":[\n{}\n]}}\n", trace.text)
}
