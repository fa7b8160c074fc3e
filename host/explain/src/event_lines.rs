//! One line for each event.
//!
//! ```text
//!     0.171814  S5       ◆ role       S5 becomes candidate in term 1
//!     0.820198  C2→S5    ● arrives    #13 append a1 "2.13;"
//!     0.820198  S5       · appends    43@1, a command
//!     0.820198  S5→S1    → sent       #57 append term=1 prev=42@1 entries=1 commit=41
//!     0.820198  S5       · writes     88 bytes at 3760 of file 0
//!     0.820198  S5       · syncs      sync 43
//!     0.820832  S5       ✓ synced     sync 43
//!     0.820832  S5       ✓ durable    log up to 43
//! ```
//!
//! The columns are the time in seconds, a node, a client or a link, a mark and a word for what happens, and the
//! details. A message is named by its link and its number there, from 0: `S3→S1 #2`. An entry of a log is `index@term`.
//!
//! | mark | meaning |
//! |---|---|
//! | `▲` | a node boots, recovers, or resumes |
//! | `◆` | a role changes |
//! | `◇` | the operator of programs acts, or their members change |
//! | `→` | a client or a node sends a message |
//! | `●` | a message arrives |
//! | `✓` | something is durable, committed, applied, answered or healed |
//! | `✗` | something is lost, rejected, cut or crashed |
//! | `‖` | a node pauses |
//! | `!` | a node logs an error |
//! | `·` | anything else |
//!
//! Only a guest knows the format of its messages, so [`Text`] takes a function that describes them.

pub use super::marks::Tone;
pub use super::phrases::{clock, level, log_line, milliseconds, names, operation, printable, read_mode, reply, role};
pub use super::refusals::refusal;

use super::marks::marking;
use super::phrases::{attempt, exchange, members, request};
use raftbox_abi::note::Body;
use raftbox_abi::note::rpc::RpcNote;
use raftbox_event::{
    Cause, DATAGRAM, Decision, DiskEncounter, Effect, Endpoint, Event, FileName, Input, MessageName, Micros, NodeId,
    Survivor, SyncedBytes, one_line,
};
use raftbox_observe::Observed;
use std::collections::BTreeMap;
use std::fmt;

/// An event as a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The time of the event.
    pub at: Micros,
    /// The node, the client or the link that the event belongs to.
    pub who: String,
    /// The mark.
    pub mark: char,
    /// What happens, in one or two words.
    pub what: &'static str,
    /// The details.
    pub detail: String,
    /// The hint for its colour.
    pub tone: Tone,
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { at, who, mark, what, detail, .. } = self;
        let line = format!("{}  {who:<7}  {mark} {what:<9}  {detail}", seconds(*at));
        f.write_str(line.trim_end())
    }
}

impl Line {
    /// The line for a text that a node logs.
    #[must_use]
    pub fn logged(at: Micros, node: NodeId, number: u32, text: &str) -> Self {
        let (mark, tone) = if number < 2 { ('!', Tone::Bad) } else { ('·', Tone::Plain) };
        let detail = one_line(text);
        Self { at, who: Endpoint::of_node(node).to_string(), mark, what: level(number), detail, tone }
    }
}

/// A time in seconds, with six decimals, right aligned.
#[must_use]
pub fn seconds(at: Micros) -> String {
    format!("{:>5}.{:06}", at / 1_000_000, at % 1_000_000)
}

/// The node, the client or the link that an event belongs to; empty if it belongs to none.
fn who(event: &Event<'_>) -> String {
    match event {
        Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. })
        | Event::Effect(Effect::Sent { message, .. }) => format!("{}→{}", message.from, message.to),
        Event::Cause(Cause::Link { from, to, .. }) => format!("{from}→{to}"),
        Event::Cause(cause) if let Input::Request { client, to, .. } = cause.input() => format!("C{client}→S{to}"),
        Event::Cause(Cause::ClientTimeout { client, .. }) | Event::Effect(Effect::Received { client, .. }) => {
            format!("C{client}")
        }
        _ => event.node().map_or_else(String::new, |node| Endpoint::of_node(node).to_string()),
    }
}

/// The details of a note.
fn note(node: NodeId, body: &Body) -> String {
    let vote = |vote: NodeId| if vote == 0 { "no vote".into() } else { format!("voted for S{vote}") };
    match body {
        Body::Recovered { term, vote: cast, snapshot, last, .. } => {
            let log = match (snapshot.0, last.0) {
                (0, 0) => "an empty log".into(),
                (0, index) => format!("log 1..{index}"),
                (base, index) => format!("a snapshot up to {base} and log up to {index}"),
            };
            format!("term {term}, {}, {log}", vote(*cast))
        }
        Body::Role { role: new, term, leader } => role(node, *new, *term, *leader),
        Body::HardState { term, vote: cast } => format!("term {term}, {}, on disk", vote(*cast)),
        Body::Append { index, term, kind, .. } => format!("{index}@{term}, a {}", kind.word()),
        Body::Truncate { from } => format!("all entries from {from} on"),
        Body::Durable { last } => format!("log up to {last}"),
        Body::Commit { index } => format!("up to {index}"),
        Body::Apply { index, term, .. } => format!("{index}@{term}"),
        Body::Config { index, voters, outgoing, learners } => {
            let entry = if *index > 0 { format!(" (entry {index})") } else { String::new() };
            members(voters, outgoing, learners) + &entry
        }
        Body::Snapshot { index, term, .. } => format!("up to {index}@{term}"),
        Body::Install { index, term, .. } => format!("the leader's snapshot up to {index}@{term}"),
        Body::Read { client, mode, index, .. } => format!("for C{client} at {index}, {}", read_mode(*mode)),
        Body::Lease { until: 0 } => "given up".into(),
        Body::Lease { until } => format!("until {} on its clock", seconds(*until).trim()),
        Body::Refused { peer, refusal: why } => refusal(node, *peer, why),
        Body::Property { kind, value, name } => format!("{} {name:?}: {value}", kind.word()),
    }
}

/// The unsynced data that survived a crash.
fn survivors(survivors: &[Survivor]) -> String {
    if survivors.is_empty() {
        return String::new();
    }
    let one = |Survivor { operation, sector, count }: &Survivor| match count {
        1 => format!("operation {operation} sector {sector}"),
        _ => format!("operation {operation} sectors {sector} to {}", sector.saturating_add(count.saturating_sub(1))),
    };
    format!("unsynced data that survived: {}", survivors.iter().map(one).collect::<Vec<_>>().join(", "))
}

/// Turns events into lines. It must see every event, because it describes a message when a node sends it.
pub struct Text<D> {
    describe: D,
    /// The messages in flight, with their descriptions.
    in_flight: BTreeMap<MessageName, String>,
    /// The last path of each file of each program.
    paths: BTreeMap<(NodeId, u32), String>,
}

impl<D: FnMut(&[u8]) -> Option<String>> Text<D> {
    /// At the start of a run. `describe` describes a message between nodes in one line.
    pub fn new(describe: D) -> Self {
        Self { describe, in_flight: BTreeMap::new(), paths: BTreeMap::new() }
    }

    /// The line of the next event.
    pub fn line(&mut self, observed: &Observed<'_>) -> Line {
        let (mark, what, tone) = marking(observed);
        let detail = match observed.event {
            Event::Cause(cause) => self.cause(cause),
            Event::Effect(effect) => self.effect(effect, observed),
        };
        let (who, detail) = (who(observed.event), printable(&detail).into_owned());
        Line { at: observed.at, who, mark, what, detail, tone }
    }

    /// The name of a file. Only programs report paths.
    fn file(&self, node: NodeId, file: u32) -> String {
        if self.paths.is_empty() {
            return FileName::numbered(file);
        }
        FileName::label(file, self.paths.get(&(node, file)).map(String::as_str))
    }

    /// The description of a message. It is removed, unless the network keeps the message.
    fn take(&mut self, name: MessageName, keep: bool) -> String {
        let words = if keep { self.in_flight.get(&name).cloned() } else { self.in_flight.remove(&name) };
        format!("#{} {}", name.n, words.unwrap_or_default())
    }

    /// The details of a cause.
    fn cause(&mut self, cause: &Cause) -> String {
        match cause.input() {
            Input::Boot { survivors: left, .. } => survivors(left),
            Input::Operate { node, operation } => operation.words(node),
            Input::Crash { .. }
            | Input::Pause { .. }
            | Input::Signal { .. }
            | Input::Unknown { .. }
            | Input::Resume { .. }
            | Input::Link { .. } => String::new(),
            Input::Deliver { message, copy, keep, alterations } => {
                let mut detail = self.take(message, keep);
                if copy > 0 {
                    detail += &format!(" (copy {copy})");
                }
                if !alterations.is_empty() {
                    detail += &format!(" ({} bytes altered)", alterations.len());
                }
                detail
            }
            Input::Lose { message, keep } => self.take(message, keep) + if keep { " (for now)" } else { "" },
            Input::Wake { alarm, .. } => format!("alarm {alarm} rings"),
            Input::Synced { sync, status: 0, .. } => format!("sync {sync}"),
            Input::Synced { sync, status, .. } => format!("sync {sync} fails with status {status}"),
            Input::Request { operation, attempt, body, .. } => {
                format!("{} (operation {operation}, attempt {attempt})", request(body))
            }
            Input::ClientTimeout { operation, attempt, last, .. } => {
                let then = if last { "; gives up" } else { "" };
                format!("for operation {operation}, attempt {attempt}{then}")
            }
            Input::Clock { jump, ppm, .. } => clock(jump, ppm),
            Input::Decide { decision: Decision::Crash, n, .. } => format!("during a turn, after effect {n}"),
            Input::Decide { decision: Decision::Chance { site }, .. } => format!("fault point {site} fired"),
            Input::Decide { decision, .. } => decision.words(),
            Input::Disk { node, fault } => fault.describe(&|file| self.file(node, file)),
        }
    }

    /// The details of an effect.
    fn effect(&mut self, effect: &Effect<'_>, observed: &Observed<'_>) -> String {
        match *effect {
            Effect::Sent { message, operation, bytes } => {
                let words = match (message.from, message.to) {
                    (from, to)
                        if operation == DATAGRAM || matches!((from, to), (Endpoint::Node(_), Endpoint::Node(_))) =>
                    {
                        (self.describe)(bytes).unwrap_or_else(|| format!("{} bytes", bytes.len()))
                    }
                    (Endpoint::Client(_), _) => request(bytes),
                    _ => reply(bytes) + &attempt(operation),
                };
                let detail = format!("#{} {words}", message.n);
                self.in_flight.insert(message, words);
                detail
            }
            Effect::Received { operation, body, .. } => reply(body) + &attempt(operation),
            Effect::WakeAt { alarm, at: u64::MAX, .. } => format!("alarm {alarm} off"),
            Effect::WakeAt { alarm, at, .. } => format!("alarm {alarm} to {} on its clock", seconds(at).trim()),
            Effect::Write { node, file, offset, len, .. } => {
                format!("{len} bytes at {offset} of {}", self.file(node, file))
            }
            Effect::Truncate { node, file, len } => format!("{} to {len} bytes", self.file(node, file)),
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } => match effect.sync_scope() {
                Some(scope) => format!("sync {sync}, of {}", scope.describe(&|file| self.file(node, file))),
                None => format!("sync {sync}"),
            },
            _ if let Some(bytes) = SyncedBytes::of(effect) => format!("it {}", bytes.words()),
            _ if let Some(note) = DiskEncounter::of(effect) => format!("it {}", note.words()),
            _ if let Some((node, name)) = FileName::of(effect) => {
                if let FileName::Found { file, path, .. } | FileName::Given { file, path, .. } = name {
                    self.paths.insert((node, file), path.to_owned());
                }
                format!("it {}", name.words())
            }
            _ if let Some((_, fact)) = raftbox_observe::facts::text(observed.event) => format!("@raft {fact}"),
            Effect::Note { node, kind, body } => match observed.note {
                Some(decoded) => note(node, &decoded.body),
                None if let Some(note) = RpcNote::decode(kind, body) => format!("it {}", exchange(note)),
                None => format!("kind {kind:#x}, {} bytes", body.len()),
            },
            Effect::Halted { code, reason, .. } => format!("code {code}: {}", String::from_utf8_lossy(reason)),
            Effect::Trapped { .. } => "and is down".into(),
            Effect::Moot { reason } => reason.words().into(),
            Effect::Printed { line, .. } => String::from_utf8_lossy(line).into_owned(),
            Effect::Exited { code, .. } => format!("with code {code}"),
            Effect::Connection { peer, port, change, .. } => {
                format!("it {}", change.words(peer, port))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_abi::Note;

    fn lines(events: &[(Micros, Event<'_>)]) -> Vec<String> {
        let mut text = Text::new(|datagram: &[u8]| Some(format!("<{}>", String::from_utf8_lossy(datagram))));
        let line = |(index, (at, event)): (u64, &(Micros, Event<'_>))| {
            let note = match event {
                Event::Effect(Effect::Note { kind, body, .. }) => Note::decode(*kind, body),
                _ => None,
            };
            text.line(&Observed { index, at: *at, event, note: note.as_ref() }).to_string()
        };
        (0..).zip(events).map(line).collect()
    }

    #[test]
    fn a_message_is_described_where_it_leaves_and_where_it_arrives() {
        let message = MessageName { from: Endpoint::Node(1), to: Endpoint::Node(2), n: 7 };
        let deliver = |copy, keep| Event::Cause(Cause::Deliver { message, copy, keep, alterations: Vec::new() });
        let sent = Event::Effect(Effect::Sent { message, operation: 0, bytes: b"\x1b[2Jhello" });
        let events = [(1, sent), (1_000_002, deliver(0, true)), (2_000_000, deliver(1, false))];
        assert_eq!(
            lines(&events),
            [
                "    0.000001  S1→S2    → sent       #7 <\\u{1b}[2Jhello>",
                "    1.000002  S1→S2    ● arrives    #7 <\\u{1b}[2Jhello>",
                "    2.000000  S1→S2    ● arrives    #7 <\\u{1b}[2Jhello> (copy 1)",
            ]
        );
    }

    #[test]
    fn a_note_is_a_sentence() {
        let mut body = Vec::new();
        let role = Body::Role { role: raftbox_abi::note::Role::Leader, term: 3, leader: 2 };
        let kind = Note { group: 0, body: role }.encode(&mut body);
        let event = Event::Effect(Effect::Note { node: 2, kind, body: &body });
        assert_eq!(lines(&[(5, event)]), ["    0.000005  S2       ◆ role       S2 leads term 3"]);
    }
}
