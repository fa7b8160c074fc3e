//! Writes a run in Chrome's Trace Event Format, the JSON that Perfetto and Chrome's viewer open.
//!
//! Each machine is a process. It has four threads, which Perfetto shows as tracks: for its messages, its disk, its
//! faults and its other events. The field `ph` has the type of a record:
//!
//! | `ph` | record |
//! |---|---|
//! | `X` | one event, as a slice without duration. Equal `bind_id`s draw an arrow from a send to its arrival |
//! | `b`, `e` | the begin and the end of a *span*: an operation, a sync, a downtime or a pause |
//! | `M` | the name of a process or a thread |

use crate::event_lines::Text;
use crate::evidence::Evidence;
use crate::view;
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_observe::{EventRef, Observed};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Not;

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
const TRACK_NAMES: [&str; 4] = ["events", "messages", "disk", "faults"];

/// Returns the ID of a machine's first track. Each thread of the whole trace needs an ID of its own.
fn first_thread_id(machine: NodeId) -> u64 {
    u64::from(machine) * 1_000
}

/// Returns the machine and the track of an event, or `None` if the trace omits it.
fn machine_and_track(event: &Event<'_>) -> Option<(NodeId, Track)> {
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

/// The record of one event.
#[derive(Serialize)]
struct Slice<'a> {
    ph: &'static str,
    dur: Micros,
    name: &'a str,
    pid: NodeId,
    tid: u64,
    ts: Micros,
    args: SliceArgs,
    #[serde(skip_serializing_if = "Option::is_none")]
    bind_id: Option<u64>,
    #[serde(skip_serializing_if = "Not::not")]
    flow_out: bool,
    #[serde(skip_serializing_if = "Not::not")]
    flow_in: bool,
}

#[derive(Serialize)]
struct SliceArgs {
    event: u64,
}

/// The record of the begin or the end of a [`Span`].
#[derive(Serialize)]
struct SpanEdge<'a> {
    ph: &'static str,
    cat: &'a str,
    id2: &'a Value,
    name: &'a str,
    pid: NodeId,
    tid: u64,
    ts: Micros,
    args: &'a Value,
}

/// A trace that is being written.
#[derive(Default)]
struct Trace {
    text: String,
    /// The first event of each phase that has not ended.
    open: BTreeMap<(NodeId, Phase), EventRef>,
}

impl Trace {
    fn add(&mut self, record: &impl Serialize) {
        if !self.text.is_empty() {
            self.text += ",\n";
        }
        self.text += &serde_json::to_string(record).expect("each field has a JSON form");
    }

    fn add_span(&mut self, Span { node, category, name, from, until, args }: &Span<'_>) {
        // The number of its first event connects the two records.
        let id = json!({ "local": format!("{:#x}", from.event) });
        for (ph, ts) in [("b", from.at), ("e", *until)] {
            self.add(&SpanEdge { ph, cat: category, id2: &id, name, pid: *node, tid: 0, ts, args });
        }
    }

    /// Adds a span for each operation of a client. One without an answer lasts until `end`.
    fn add_operations(&mut self, evidence: &Evidence, end: Micros) {
        for op in &evidence.operations {
            let Some(details) = evidence.details(op.began.event) else { continue };
            self.add_span(&Span {
                node: evidence.traffic.client_machine(op.began.number()).unwrap_or(1),
                category: "operation",
                name: &evidence.operation_name(op),
                from: op.began,
                until: op.ended.map_or(end, |ended| ended.at),
                args: json!({ "result": details.line.text, "server": details.server, "reply": details.reply }),
            });
        }
    }

    /// Names the process of a machine, and its tracks.
    fn add_names(&mut self, pid: NodeId) {
        let machine = Endpoint::of_node(pid).to_string();
        self.add(&json!({ "ph": "M", "name": "process_name", "pid": pid, "args": { "name": machine } }));
        for (tid, name) in (first_thread_id(pid)..).zip(TRACK_NAMES) {
            self.add(&json!({ "ph": "M", "name": "thread_name", "pid": pid, "tid": tid, "args": { "name": name } }));
        }
    }

    /// Ends some phases of a machine, and adds their spans.
    fn close(&mut self, node: NodeId, is_over: &dyn Fn(Phase) -> bool, until: Micros) {
        let over = Vec::from_iter(self.open.extract_if(.., |(owner, phase), _| *owner == node && is_over(*phase)));
        for ((_, phase), from) in over {
            let name = match phase {
                Phase::Sync(_) => "sync",
                Phase::Down => "down",
                Phase::Paused => "paused",
            };
            self.add_span(&Span { node, category: "machine", name, from, until, args: json!({}) });
        }
    }

    /// Begins or ends the phases that an event changes.
    fn update_phases(&mut self, &Observed { index, at, event, .. }: &Observed<'_>) {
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
    let mut trace = Trace::default();
    let mut descriptions = Text::new(describe);
    let mut machines = BTreeSet::new();
    // The event that has sent each message in flight.
    let mut sent = BTreeMap::new();
    let mut end = 0;

    for (index, (at, event)) in (0..).zip(events) {
        let note = view::note(&event);
        let observed = Observed { index, at, event: &event, note: note.as_ref() };
        let line = descriptions.line(&observed);
        trace.update_phases(&observed);

        let Some((pid, track)) = machine_and_track(&event) else { continue };
        machines.insert(pid);
        end = at;

        // The track shows the machine already, but not the other end of a link.
        let is_on_link = matches!(track, Track::Messages)
            || matches!(event.cause(), Some(&Cause::Link { .. } | &Cause::Request { .. }));
        let name = if is_on_link {
            format!("{} {} {}", line.what, line.who, line.detail)
        } else {
            format!("{} {}", line.what, line.detail)
        };
        let mut slice = Slice {
            ph: "X",
            dur: 0,
            name: name.trim_end(),
            pid,
            tid: first_thread_id(pid) + track as u64,
            ts: at,
            args: SliceArgs { event: index },
            bind_id: None,
            flow_out: false,
            flow_in: false,
        };

        match event {
            Event::Effect(Effect::Sent { message, .. }) => {
                sent.insert(message, index);
                slice.bind_id = Some(index);
                slice.flow_out = true;
            }
            Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. })
                if let Some(send_index) = sent.remove(&message) =>
            {
                slice.bind_id = Some(send_index);
                slice.flow_in = true;
            }
            _ => {}
        }
        trace.add(&slice);
    }

    trace.add_operations(evidence, end);
    for pid in machines {
        trace.close(pid, &|_| true, end);
        trace.add_names(pid);
    }
    format!("{MARK}\"traceEvents\":[\n{}\n]}}\n", trace.text)
}
