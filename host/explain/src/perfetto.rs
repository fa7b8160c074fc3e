//! Writes a run in the JSON form of traces that Perfetto and Chrome's viewer open.
//!
//! Each machine is a process, with a track for its messages, its disk, its faults and its other events. An arrow leads from each sent
//! message to its arrival. Operations, syncs and the times in which a machine is down or paused are spans.

use crate::event_lines::Text;
use crate::evidence::Evidence;
use crate::view;
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, Input, Micros, NodeId};
use raftbox_observe::{EventRef, Observed};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The start of each such file.
pub const MARK: &str = "{\"raftbox\":1,";
/// The most events of a run that can be exported. Perfetto's page cannot open much more.
pub const EVENTS_MAX: u64 = 1_000_000;

/// A track of a machine.
#[derive(Clone, Copy)]
enum Track {
    Events,
    Messages,
    Disk,
    Faults,
}

/// The names of the tracks, in their order.
const TRACKS: [&str; 4] = ["events", "messages", "disk", "faults"];

/// Returns the machine and the track of an event.
fn place(event: &Event<'_>) -> Option<(NodeId, Track)> {
    Some(match event {
        Event::Cause(Cause::Wake { .. }) | Event::Effect(Effect::WakeAt { .. } | Effect::Moot { .. }) => return None,
        Event::Effect(Effect::Sent { message, .. }) => (message.from.program(), Track::Messages),
        Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. }) => {
            (message.to.program(), Track::Messages)
        }
        Event::Cause(Cause::Link { from, .. }) => (from.program(), Track::Faults),
        _ if let Some(client) = event.client() => (Endpoint::Client(client).program(), Track::Events),
        Event::Effect(
            Effect::Write { node, .. }
            | Effect::Truncate { node, .. }
            | Effect::Sync { node, .. }
            | Effect::SyncFile { node, .. },
        )
        | Event::Cause(Cause::Synced { node, .. }) => (*node, Track::Disk),
        Event::Cause(_) => (event.node()?, Track::Faults),
        Event::Effect(_) => (event.node()?, Track::Events),
    })
}

/// A state of a machine that lasts for some time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    /// The sync with this number is pending.
    Sync(u64),
    Down,
    Paused,
}

/// A phase or an operation.
struct Span<'a> {
    node: NodeId,
    category: &'a str,
    name: &'a str,
    from: EventRef,
    until: Micros,
    args: Value,
}

/// A trace that is being written.
#[derive(Default)]
struct Trace {
    text: String,
    /// The first event of each phase that has not ended.
    open: BTreeMap<(NodeId, Phase), EventRef>,
}

impl Trace {
    fn add(&mut self, event: &Value) {
        self.text += if self.text.is_empty() { "" } else { ",\n" };
        self.text += &event.to_string();
    }

    fn span(&mut self, Span { node, category, name, from, until, args }: &Span<'_>) {
        for (edge, at) in [("b", from.at), ("e", *until)] {
            let id = json!({ "local": format!("{:#x}", from.event) });
            self.add(&json!({ "ph": edge, "cat": category, "id2": id, "name": name, "pid": node, "tid": 0, "ts": at, "args": args }));
        }
    }

    /// Ends some phases of a machine.
    fn close(&mut self, node: NodeId, is_over: &dyn Fn(Phase) -> bool, until: Micros) {
        let over = Vec::from_iter(self.open.extract_if(.., |(of, phase), _| *of == node && is_over(*phase)));
        for ((_, phase), from) in over {
            let name = match phase {
                Phase::Sync(_) => "sync",
                Phase::Down => "down",
                Phase::Paused => "paused",
            };
            self.span(&Span { node, category: "machine", name, from, until, args: json!({}) });
        }
    }

    fn follow_spans(&mut self, &Observed { index, at, event, .. }: &Observed<'_>) {
        let Some(node) = event.node() else { return };
        let begins = match event {
            Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. })
            | Event::Effect(Effect::Halted { .. } | Effect::Trapped { .. } | Effect::Exited { .. }) => {
                self.close(node, &|phase| phase != Phase::Down, at);
                Phase::Down
            }
            Event::Cause(Cause::Pause { .. }) => Phase::Paused,
            Event::Effect(Effect::Sync { sync, .. } | Effect::SyncFile { sync, .. }) => Phase::Sync(*sync),
            Event::Cause(Cause::Boot { .. }) => return self.close(node, &|phase| phase == Phase::Down, at),
            Event::Cause(Cause::Resume { .. }) => return self.close(node, &|phase| phase == Phase::Paused, at),
            Event::Cause(Cause::Synced { sync, .. }) => {
                return self.close(node, &|phase| phase == Phase::Sync(*sync), at);
            }
            _ => return,
        };
        self.open.entry((node, begins)).or_insert(EventRef { event: index, at });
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
        let note = view::note(&event);
        let observed = Observed { index, at, event: &event, note: note.as_ref() };
        let line = text.line(&observed);
        trace.follow_spans(&observed);
        let Some((pid, track)) = place(&event) else { continue };
        machines.insert(pid);
        end = at;
        let is_on_link = matches!(track, Track::Messages)
            || matches!(event.input(), Some(Input::Link { .. } | Input::Request { .. }));
        let name = if is_on_link {
            format!("{} {} {}", line.what, line.who, line.detail)
        } else {
            format!("{} {}", line.what, line.detail)
        };
        // Each thread needs a number of its own.
        let tid = u64::from(pid) * 1_000 + track as u64;
        let mut slice = json!({ "ph": "X", "dur": 0, "name": name.trim_end(), "pid": pid, "tid": tid, "ts": at, "args": { "event": index } });
        // Perfetto draws an arrow between two slices with the same `bind_id`.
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
    for op in &evidence.operations {
        let Some(details) = evidence.details(op.began.event) else { continue };
        let args = json!({ "result": details.line.text, "server": details.server, "reply": details.reply });
        let client = evidence.traffic.client_machine(op.began.number()).unwrap_or(1);
        let (name, until) = (&evidence.operation_name(op), op.ended.map_or(end, |ended| ended.at));
        trace.span(&Span { node: client, category: "operation", name, from: op.began, until, args });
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
