//! One line for each event: the most detailed description of a run.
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
//! | `◇` | raftbox or the operator acts on programs, or their members change |
//! | `→` | a client or a node sends a message |
//! | `●` | a message arrives |
//! | `✓` | something is durable, committed, applied, answered or healed |
//! | `✗` | something is lost, rejected, cut or crashed |
//! | `‖` | a node pauses |
//! | `!` | a node logs an error |
//! | `·` | anything else |
//!
//! An event is a *cause*, such as a message that arrives, or an *effect* of a node, such as a write. A node is a
//! *guest* or a *program*. A guest is a Raft module for raftbox's own interface, and reports its steps in *notes*. A
//! program is an ordinary server or client on the simulated Linux.
//!
//! The caller passes each event to [`Text::line`], in order. Only a guest knows the format of its messages, so [`Text`]
//! takes a function that describes them.

pub use super::marks::Tone;
pub use super::phrases::{clock, level, log_line, milliseconds, names, operation, printable, read_mode, reply, role};
pub use super::refusals::refusal;

use super::marks::{RAFTBOX, is_action_of_raftbox, marking};
use super::phrases::{
    attempt_suffix, describe_members, describe_request, describe_rpc, describe_script_note, is_error_level,
};
use raftbox_abi::note::Body;
use raftbox_abi::note::rpc::RpcNote;
use raftbox_event::{
    Cause, DATAGRAM, Decision, DiskEncounter, Effect, Endpoint, Event, FailedLookup, FileName, Lever, MessageName,
    Micros, NodeId, Survivor, SyncedBytes, one_line,
};
use raftbox_observe::Observed;
use raftbox_observe::log_line::without_colours;
use std::collections::BTreeMap;
use std::fmt;

/// An event as a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The time of the event.
    pub at: Micros,
    /// The node, the client or the link that the event belongs to.
    pub who: String,
    /// A symbol for the kind of event. The [module](self) has their table.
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
    /// Returns the line for a text that a node logs. [`level`] names the levels.
    #[must_use]
    pub fn logged(at: Micros, node: NodeId, log_level: u32, text: &str) -> Self {
        let (mark, tone) = if is_error_level(log_level) { ('!', Tone::Bad) } else { ('·', Tone::Plain) };
        let who = Endpoint::of_node(node).to_string();
        Self { at, who, mark, what: level(log_level), detail: one_line(text), tone }
    }

    /// Changes the line of this event for people: an action of raftbox itself gets another word than "operator".
    pub fn name_actor(&mut self, event: &Event<'_>) {
        if is_action_of_raftbox(event) {
            self.what = RAFTBOX;
        }
    }
}

/// Formats a time in seconds, with six decimals, right aligned.
#[must_use]
pub fn seconds(at: Micros) -> String {
    format!("{:>5}.{:06}", at / 1_000_000, at % 1_000_000)
}

/// Names the node, the client or the link that an event belongs to. The name is empty if it belongs to none.
fn subject_name(event: &Event<'_>) -> String {
    match event {
        Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. })
        | Event::Effect(Effect::Sent { message, .. }) => format!("{}→{}", message.from, message.to),
        Event::Cause(Cause::Link { from, to, .. }) => format!("{from}→{to}"),
        &Event::Cause(Cause::Request { client, to, .. }) => format!("C{client}→S{to}"),
        Event::Cause(Cause::ClientTimeout { client, .. }) | Event::Effect(Effect::Received { client, .. }) => {
            format!("C{client}")
        }
        _ => event.node().map_or_else(String::new, |node| Endpoint::of_node(node).to_string()),
    }
}

/// Describes the vote of a node. Notes have 0 for none.
fn describe_vote(candidate: NodeId) -> String {
    if candidate == 0 { "no vote".into() } else { format!("voted for S{candidate}") }
}

/// Returns the details of a guest's note. They follow the word for its kind, such as "appends".
fn note_details(node: NodeId, body: &Body) -> String {
    match body {
        Body::Recovered { term, vote, snapshot: (snapshot_index, ..), last: (last_index, ..), .. } => {
            let log = match (snapshot_index, last_index) {
                (0, 0) => "an empty log".into(),
                (0, _) => format!("log 1..{last_index}"),
                _ => format!("a snapshot up to {snapshot_index} and log up to {last_index}"),
            };
            format!("term {term}, {}, {log}", describe_vote(*vote))
        }
        Body::Role { role: new_role, term, leader } => role(node, *new_role, *term, *leader),
        Body::HardState { term, vote } => format!("term {term}, {}, on disk", describe_vote(*vote)),

        Body::Append { index, term, kind, .. } => format!("{index}@{term}, a {}", kind.word()),
        Body::Truncate { from } => format!("all entries from {from} on"),
        Body::Durable { last } => format!("log up to {last}"),
        Body::Commit { index } => format!("up to {index}"),
        Body::Apply { index, term, .. } => format!("{index}@{term}"),
        Body::Config { index, voters, outgoing, learners } => {
            // The first members come from no entry.
            let entry = if *index > 0 { format!(" (entry {index})") } else { String::new() };
            describe_members(voters, outgoing, learners) + &entry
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

/// Lists the *survivors* of a crash: the sectors of unsynced disk operations that have reached the disk anyway.
fn describe_survivors(survivors: &[Survivor]) -> String {
    if survivors.is_empty() {
        return String::new();
    }
    let descriptions: Vec<String> = survivors.iter().map(describe_survivor).collect();
    format!("unsynced data that survived: {}", descriptions.join(", "))
}

fn describe_survivor(Survivor { operation, sector, count }: &Survivor) -> String {
    if *count == 1 {
        return format!("operation {operation} sector {sector}");
    }
    let last_sector = sector.saturating_add(count.saturating_sub(1));
    format!("operation {operation} sectors {sector} to {last_sector}")
}

/// Turns events into lines.
///
/// It must see every event. Only the event that sends a message has its bytes, so the description is kept from there.
pub struct Text<D> {
    describe: D,
    /// The messages in flight, with their descriptions.
    in_flight: BTreeMap<MessageName, String>,
    /// The last path of each file of each program, by the machine and the number of the file.
    paths: BTreeMap<(NodeId, u32), String>,
}

impl<D: FnMut(&[u8]) -> Option<String>> Text<D> {
    /// Returns the state at the start of a run. `describe` describes a message between nodes in one line.
    pub fn new(describe: D) -> Self {
        Self { describe, in_flight: BTreeMap::new(), paths: BTreeMap::new() }
    }

    /// Returns the line of the next event.
    pub fn line(&mut self, observed: &Observed<'_>) -> Line {
        let (mark, what, tone) = marking(observed);
        let detail = match observed.event {
            Event::Cause(cause) => self.cause_details(cause),
            Event::Effect(effect) => self.effect_details(effect, observed),
        };

        // Texts from nodes can have control characters, which must not reach the terminal.
        let detail = printable(&detail).into_owned();
        Line { at: observed.at, who: subject_name(observed.event), mark, what, detail, tone }
    }

    /// Returns the name of a file. Only programs report paths.
    fn file_name(&self, node: NodeId, file: u32) -> String {
        if self.paths.is_empty() {
            return FileName::numbered(file);
        }
        FileName::label(file, self.paths.get(&(node, file)).map(String::as_str))
    }

    /// Describes a message at its departure, and keeps the description for its arrival or its loss.
    fn record_message(&mut self, name: MessageName, operation: u64, bytes: &[u8]) -> String {
        // raftbox knows only the protocol between guests and their clients. A client that is a program has `DATAGRAM`.
        let is_between_nodes = matches!((name.from, name.to), (Endpoint::Node(_), Endpoint::Node(_)));
        let description = if is_between_nodes || operation == DATAGRAM {
            (self.describe)(bytes).unwrap_or_else(|| format!("{} bytes", bytes.len()))
        } else if matches!(name.from, Endpoint::Client(_)) {
            describe_request(bytes)
        } else {
            reply(bytes) + &attempt_suffix(operation)
        };

        let detail = format!("#{} {description}", name.n);
        self.in_flight.insert(name, description);
        detail
    }

    /// Returns the description of a message. It is forgotten, unless the network keeps the message for a later
    /// delivery.
    fn recall_message(&mut self, name: MessageName, keep: bool) -> String {
        let description = if keep { self.in_flight.get(&name).cloned() } else { self.in_flight.remove(&name) };
        format!("#{} {}", name.n, description.unwrap_or_default())
    }

    fn cause_details(&mut self, cause: &Cause) -> String {
        match *cause {
            Cause::Boot { ref survivors, .. } => describe_survivors(survivors),
            Cause::Operate { node, ref operation } => operation.words(node),
            // The other columns say all about these.
            Cause::Crash { .. }
            | Cause::Pause { .. }
            | Cause::Signal { .. }
            | Cause::Resume { .. }
            | Cause::Link { .. } => String::new(),

            Cause::Deliver { message, copy, keep, ref alterations } => {
                let mut detail = self.recall_message(message, keep);
                if copy > 0 {
                    detail += &format!(" (copy {copy})");
                }
                if !alterations.is_empty() {
                    detail += &format!(" ({} bytes altered)", alterations.len());
                }
                detail
            }
            Cause::Lose { message, keep } => self.recall_message(message, keep) + if keep { " (for now)" } else { "" },

            Cause::Wake { alarm, .. } => format!("alarm {alarm} rings"),
            Cause::Synced { sync, status: 0, .. } => format!("sync {sync}"),
            Cause::Synced { sync, status, .. } => format!("sync {sync} fails with status {status}"),

            Cause::Request { operation, attempt, ref body, .. } => {
                format!("{} (operation {operation}, attempt {attempt})", describe_request(body))
            }
            Cause::ClientTimeout { operation, attempt, last: is_last_attempt, .. } => {
                let consequence = if is_last_attempt { "; gives up" } else { "" };
                format!("for operation {operation}, attempt {attempt}{consequence}")
            }

            Cause::Clock { jump, ppm, .. } => clock(jump, ppm),
            // A decision is a fault in the middle of a turn, while a node reacts to one input.
            Cause::Decide { decision: Decision::Crash, n, .. } => format!("during a turn, after effect {n}"),
            Cause::Decide { decision: Decision::Chance { site }, .. } => format!("fault point {site} fired"),
            Cause::Decide { decision, .. } => decision.words(),
            Cause::Disk { node, fault } => fault.describe(&|file| self.file_name(node, file)),
        }
    }

    fn effect_details(&mut self, effect: &Effect<'_>, observed: &Observed<'_>) -> String {
        match *effect {
            Effect::Sent { message, operation, bytes } => self.record_message(message, operation, bytes),
            Effect::Received { operation, body, .. } => reply(body) + &attempt_suffix(operation),
            Effect::WakeAt { alarm, at: u64::MAX, .. } => format!("alarm {alarm} off"),
            Effect::WakeAt { alarm, at, .. } => format!("alarm {alarm} to {} on its clock", seconds(at).trim()),

            Effect::Write { node, file, offset, len, .. } => {
                format!("{len} bytes at {offset} of {}", self.file_name(node, file))
            }
            Effect::Truncate { node, file, len } => format!("{} to {len} bytes", self.file_name(node, file)),
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } => match effect.sync_scope() {
                Some(scope) => format!("sync {sync}, of {}", scope.describe(&|file| self.file_name(node, file))),
                None => format!("sync {sync}"),
            },

            // These effects of programs are stored as notes, so they must come before the arm for other notes.
            _ if let Some(bytes) = SyncedBytes::of(effect) => format!("it {}", bytes.words()),
            _ if let Some(note) = DiskEncounter::of(effect) => format!("it {}", note.words()),
            _ if let Some(lookup) = FailedLookup::of(effect) => format!("it {}", lookup.words()),
            _ if let Some((_, lever)) = Lever::performed_in(effect) => format!("it {}", lever.describe_result()),
            _ if let Some((node, name)) = FileName::of(effect) => {
                if let FileName::Found { file, path, .. } | FileName::Given { file, path, .. } = name {
                    self.paths.insert((node, file), path.to_owned());
                }
                format!("it {}", name.words())
            }
            _ if let Some((_, fact)) = raftbox_observe::facts::text(observed.event) => format!("@raft {fact}"),
            Effect::Note { node, kind, body } => match observed.note {
                Some(decoded) => note_details(node, &decoded.body),
                None if let Some(words) = describe_script_note(kind, body) => format!("it {words}"),
                None if let Some(note) = RpcNote::decode(kind, body) => format!("it {}", describe_rpc(note)),
                None => format!("kind {kind:#x}, {} bytes", body.len()),
            },

            Effect::Halted { code, reason, .. } => format!("code {code}: {}", String::from_utf8_lossy(reason)),
            Effect::Trapped { .. } => "and is down".into(),
            // The cause before this event was ignored, for example because its node is down.
            Effect::Moot { reason } => reason.words().into(),
            Effect::Printed { line, .. } => without_colours(&String::from_utf8_lossy(line)).into_owned(),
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
    use raftbox_event::Operation;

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
    fn people_see_whether_raftbox_or_the_operator_acts() {
        for (operation, word) in
            [(Operation::Pulls(Lever::Snapshot, String::new()), "raftbox"), (Operation::ShutsDown, "operator")]
        {
            let event = &Event::Cause(operation.on(1));
            let mut line = Text::new(|_: &[u8]| None).line(&Observed { index: 0, at: 0, event, note: None });
            assert_eq!(line.what, "operator", "JSON has this word");
            line.name_actor(event);
            assert_eq!(line.what, word);
        }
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
