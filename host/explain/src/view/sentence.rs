//! One sentence for each event, such as "S2 appends entry 4 of term 1". The page's list of events shows them.
//!
//! A [line](crate::event_lines) shows only the event itself. A sentence also uses the state before the event, so it can
//! say which writes are lost and what an entry carries.

use super::{Seen, Tables, View};
use crate::marks::{Tone, marking};
use crate::phrases::{attempt, clock, members, milliseconds, ordinal, printable, read_mode, reply, request};
use crate::phrases::{installs, role, steps_down};
use crate::refusals::refusal;
use crate::timeline::{Entry, dropped, seconds};
use crate::turning_point::{Stop, TurningPoint};
use crate::view::milestone::{Reason, What};
use raftbox_abi::client::Attempt;
use raftbox_abi::note::rpc::RpcNote;
use raftbox_abi::note::{Body, PropertyKind, Role};
use raftbox_event::{
    Cause, DATAGRAM, Decision, DiskEncounter, Effect, Endpoint, Event, FileName, Input, MessageName, Micros, NodeId,
    Survivor, SyncedBytes,
};

/// An event, with the state before it and the tables of its run.
#[derive(Clone, Copy, Debug)]
pub struct Scene<'a> {
    /// The tables of the run.
    pub tables: &'a Tables,
    /// The state before the event.
    pub before: &'a View,
    /// The event.
    pub seen: Seen<'a>,
}

impl Scene<'_> {
    /// The sentence of the event.
    #[must_use]
    pub fn sentence(&self) -> Entry {
        let observed = &self.seen.observed;
        let text = match (observed.event, self.seen.moot) {
            (Event::Cause(cause), Some(moot)) => format!("{} is ignored: {}", self.ignored_cause(cause), moot.words()),
            (Event::Cause(cause), None) => self.cause(cause),
            (Event::Effect(effect), _) => self.effect(effect),
        };
        let (mark, _, tone) = if self.seen.moot.is_some() { ('·', "", Tone::Faint) } else { marking(observed) };
        Entry { event: observed.index, at: observed.at, mark, tone, text: printable(&text).into_owned() }
    }

    /// The name of the machine whose event this is; empty if the event belongs to none.
    fn who(&self) -> String {
        self.seen.observed.event.node().map_or_else(String::new, |node| Endpoint::of_node(node).to_string())
    }

    /// The name of a file of a machine.
    fn file(&self, node: NodeId, file: u32) -> String {
        match &self.tables.programs {
            Some(programs) => FileName::label(file, programs.path(node, file, self.seen.observed.index)),
            None => FileName::numbered(file),
        }
    }

    /// The name of a node as the subject of a sentence: `S2`, or `S1, the leader,`.
    fn named(&self, node: NodeId) -> String {
        let leads = self.before.node(node).is_some_and(|node| node.noted.role == Some(Role::Leader));
        if leads { format!("{}, the leader,", Endpoint::of_node(node)) } else { Endpoint::of_node(node).to_string() }
    }

    /// The unsynced writes of a node, to follow its crash.
    fn unsynced(&self, node: NodeId) -> String {
        self.before.node(node).map_or_else(String::new, |node| format!("; {}", node.unsynced.words()))
    }

    /// How long a message was in flight.
    fn travelled(&self, name: MessageName) -> String {
        let sent = self.tables.messages.get(name).map(|message| message.sent.at);
        sent.map_or_else(String::new, |sent| format!(", after {}", milliseconds(self.seen.observed.at - sent)))
    }

    /// The content of a message.
    fn content(&self, name: MessageName) -> &str {
        self.tables.messages.get(name).map_or("a message that was never sent", |message| &message.words)
    }

    /// The name of a cause that was ignored.
    fn ignored_cause(&self, cause: &Cause) -> String {
        let who = self.who();
        match cause.input() {
            Input::Boot { .. } => format!("{who}'s boot"),
            Input::Crash { .. } => format!("{who}'s crash"),
            Input::Pause { .. } => format!("{who}'s pause"),
            Input::Signal { signal, .. } => format!("{who}'s {}", signal.name()),
            Input::Resume { .. } => format!("{who}'s resume"),
            Input::Deliver { message, .. } => format!("{message} ({})", self.content(message)),
            Input::Lose { message, .. } => format!("the loss of {message}"),
            Input::Wake { alarm, .. } => format!("{who}'s alarm {alarm}"),
            Input::Synced { sync, .. } => format!("the answer to {who}'s sync {sync}"),
            Input::Operate { .. } => "an action of the operator".into(),
            Input::Unknown { .. } => format!("an unknown input of {who}"),
            Input::Request { client, to, .. } => format!("C{client}'s request to S{to}"),
            Input::ClientTimeout { client, .. } => format!("C{client}'s timeout"),
            Input::Clock { .. } => format!("the change of {who}'s clock"),
            Input::Link { from, to, .. } => format!("the change of link {from}→{to}"),
            Input::Disk { .. } => format!("the fault of {who}'s disk"),
            Input::Decide { .. } => format!("the fault in {who}'s turn"),
        }
    }

    fn cause(&self, cause: &Cause) -> String {
        let who = self.who();
        match cause.input() {
            Input::Boot { node, survivors } => self.boots(node, survivors),
            Input::Crash { node } => TurningPoint::Stops(Stop::Crash).clause(self.named(node)) + &self.unsynced(node),
            Input::Pause { node } => {
                TurningPoint::Pauses.clause(self.named(node)) + ": it does nothing, and keeps its memory"
            }
            Input::Signal { signal, .. } => TurningPoint::Signal(signal).clause(who),
            Input::Resume { .. } => TurningPoint::Resumes.clause(who),
            Input::Deliver { message, copy, alterations, .. } => self.arrives(message, copy, alterations.len()),
            Input::Lose { message, keep } => {
                let why = if self.before.cuts.is_cut(message.from, message.to) { " (the link is cut)" } else { "" };
                let now = if keep { " for now" } else { "" };
                format!("{message} is lost{now}{why}: {}", self.content(message))
            }
            Input::Wake { node, .. } => {
                let set = self.before.node(node).and_then(|node| node.alarm).map(|alarm| alarm.set);
                let after = set.map_or_else(String::new, |set| format!(", {} after it was set", self.since(set)));
                format!("{who}'s alarm rings{after}")
            }
            Input::Synced { node, sync, status, .. } => {
                let asked = self.before.node(node).and_then(|node| node.syncs.front().map(|sync| sync.asked));
                let after =
                    asked.map_or_else(String::new, |at| format!(" after {}", milliseconds(self.seen.observed.at - at)));
                match status {
                    0 => format!("{who}'s disk reports sync {sync} as done{after}"),
                    status => {
                        let lost = self.before.node(node).map(|node| node.unsynced.failing()).unwrap_or_default();
                        format!("{who}'s sync {sync} fails{after}, with status {status}{lost}")
                    }
                }
            }
            Input::Operate { node, operation } => printable(&operation.words(node)).into(),
            Input::Unknown { .. } => format!("{who} gets an unknown input"),
            Input::Request { client, operation, attempt, to, body } => {
                format!("C{client} asks S{to}: {} (operation {operation}, attempt {attempt})", request(body))
            }
            Input::ClientTimeout { client, operation: number, attempt, last } => {
                let asked = self.tables.operations.get(client, number);
                let attempt = asked.and_then(|asked| asked.attempts.iter().find(|sent| sent.number == attempt));
                let within = attempt.map_or_else(String::new, |attempt| {
                    format!(" from S{} within {}", attempt.to, self.since(attempt.asked.at))
                });
                let then = if last {
                    format!("gives up operation {number}: its outcome is unknown")
                } else {
                    format!("retries operation {number} elsewhere")
                };
                format!("C{client} gets no answer{within}, and {then}")
            }
            Input::Clock { jump, ppm, .. } => format!("{who}'s clock {}", clock(jump, ppm)),
            Input::Link { from, to, up: true } => format!("link {from}→{to} heals"),
            Input::Link { from, to, up: false } => format!("link {from}→{to} is cut"),
            Input::Decide { node, n, decision: Decision::Crash, .. } => {
                let unsynced = self.unsynced(node);
                format!("{} crashes during a turn, after effect {n}{unsynced}", self.named(node))
            }
            Input::Decide { decision, .. } => format!("{who} {}", decision.words()),
            Input::Disk { node, fault } => {
                format!("{who}'s disk {}", fault.describe(&|file| self.file(node, file)))
            }
        }
    }

    /// The time since then.
    fn since(&self, at: Micros) -> String {
        seconds(self.seen.observed.at.saturating_sub(at))
    }

    fn boots(&self, node: NodeId, survivors: &[Survivor]) -> String {
        let who = self.who();
        match self.before.node(node) {
            Some(before) if before.noted.boots > 0 => {
                let left = before.unsynced.after(survivors).map_or_else(String::new, |left| format!("; {left}"));
                format!("{who} restarts ({} boot){left}", ordinal(before.noted.boots.saturating_add(1)))
            }
            _ if self.tables.programs.is_some() => format!("{who} starts"),
            _ => format!("{who} boots with an empty disk"),
        }
    }

    fn arrives(&self, name: MessageName, copy: u32, altered: usize) -> String {
        let MessageName { from, to, n } = name;
        let copy = if copy > 0 { format!(", copy {copy}") } else { String::new() };
        let altered = if altered > 0 { format!(", with {altered} bytes altered") } else { String::new() };
        let is_datagram = self.tables.messages.get(name).is_some_and(|message| message.operation == DATAGRAM);
        let what = match (from, to) {
            _ if is_datagram => "a message",
            (Endpoint::Client(_), _) => "a request",
            (_, Endpoint::Client(_)) => "an answer",
            (Endpoint::Node(_), Endpoint::Node(_)) => "a message",
        };
        format!("{to} gets {what} from {from}: {} (#{n}{copy}{altered}{})", self.content(name), self.travelled(name))
    }

    fn effect(&self, effect: &Effect<'_>) -> String {
        let who = self.who();
        match *effect {
            Effect::Sent { message: MessageName { from, to, n }, operation, .. } => {
                let words = self.tables.messages.sent_by(self.seen.observed.index).map_or("", |message| &message.words);
                match (from, to) {
                    (Endpoint::Node(_), Endpoint::Client(_)) if operation != DATAGRAM => {
                        format!("{from} answers {to}: {words}{}", attempt(operation))
                    }
                    (Endpoint::Client(_), _) if operation != DATAGRAM => {
                        format!("{from}'s request to {to} is on its way: {words} (#{n})")
                    }
                    _ => format!("{from} sends to {to}: {words} (#{n})"),
                }
            }
            Effect::Received { client, operation, body } => {
                let Attempt { operation: number, .. } = Attempt::unpack(operation);
                let asked = self.tables.operations.get(client, number).map(|asked| asked.asked.at);
                let after =
                    asked.map_or_else(String::new, |at| format!(", {} after its first request", self.since(at)));
                format!("C{client} gets an answer: {}{}{after}", reply(body), attempt(operation))
            }
            Effect::WakeAt { at: u64::MAX, .. } => format!("{who} turns its alarm off"),
            Effect::WakeAt { node, at, .. } => {
                let rings = self.before.node(node).and_then(|node| node.clock.rings(self.seen.observed.at, at));
                match rings {
                    Some(rings) => {
                        format!("{who} sets its alarm to ring in {}", seconds(rings - self.seen.observed.at))
                    }
                    None => format!("{who} sets an alarm that never rings"),
                }
            }
            Effect::Write { node, file, offset, len, .. } => {
                format!("{who} writes {len} bytes at {offset} of {}, not synced yet", self.file(node, file))
            }
            Effect::Truncate { node, file, len } => format!("{who} truncates {} to {len} bytes", self.file(node, file)),
            Effect::SyncFile { node, .. } if let Some(scope) = effect.sync_scope() => {
                format!("{who} syncs {}", scope.describe(&|file| self.file(node, file)))
            }
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } => {
                let unsynced = self.before.node(node).map(|node| (node.unsynced.operations(), node.unsynced.bytes()));
                let (count, bytes) = unsynced.unwrap_or_default();
                let writes = if count == 1 { "write" } else { "writes" };
                format!("{who} syncs its last {count} {writes}, {bytes} bytes (sync {sync})")
            }
            _ if let Some(bytes) = SyncedBytes::of(effect) => format!("{who} {}", bytes.words()),
            _ if let Some(note) = DiskEncounter::of(effect) => format!("{who} {}", note.words()),
            _ if let Some((_, name)) = FileName::of(effect) => format!("{who} {}", name.words()),
            _ if let Some((_, fact)) = raftbox_observe::facts::text(self.seen.observed.event) => {
                format!("{who} reports: {fact}")
            }
            Effect::Note { node, kind, body } => match self.seen.observed.note {
                Some(note) => self.note(node, &note.body),
                None if let Some(note) = RpcNote::decode(kind, body) => {
                    format!("{who} {}", crate::phrases::exchange(note))
                }
                None => format!("{who} logs a custom note: kind {kind:#x}, {} bytes", body.len()),
            },
            Effect::Halted { node, code, reason } => {
                format!("{} halts: {} (code {code})", self.named(node), String::from_utf8_lossy(reason))
            }
            Effect::Trapped { node } => {
                format!("{} traps and is down: its guest panicked or broke a rule", self.named(node))
            }
            Effect::Moot { reason } => format!("ignored: {}", reason.words()),
            Effect::Printed { line, .. } => format!("{who} prints: {}", String::from_utf8_lossy(line)),
            Effect::Exited { code, .. } => format!("{who} ends with exit code {code}"),
            Effect::Connection { peer, port, change, .. } => format!("{who} {}", change.words(peer, port)),
        }
    }

    /// The reason why a leader steps down in this event, to follow its name. `term` is its new term.
    fn step_down_reason(&self, term: u64) -> String {
        match self.tables.beats.of(self.seen.observed.index).map(|milestone| &milestone.what) {
            Some(What::StepsDown(Reason::Alone)) => "hears no majority".into(),
            Some(What::StepsDown(Reason::Disk)) => "gets no answer from its disk".into(),
            Some(What::StepsDown(Reason::Removed)) => "is no longer a member".into(),
            _ => format!("discovers term {term}"),
        }
    }

    fn note(&self, node: NodeId, body: &Body) -> String {
        let who = self.who();
        let before = self.before.node(node).map(|node| &node.noted);
        match body {
            Body::Recovered { term, vote, snapshot, last, .. } => {
                let vote = if *vote == 0 { "no vote".into() } else { format!("its vote for S{vote}") };
                let log = match (snapshot.0, last.0) {
                    (0, 0) => "an empty log".into(),
                    (0, last) => format!("log 1 to {last}"),
                    (base, last) => format!("a snapshot up to {base} and the log up to {last}"),
                };
                format!("{who} recovers term {term}, {vote} and {log} from its disk")
            }
            Body::Role { role: new, term, leader } => match before {
                Some(before) if before.role == Some(Role::Leader) && *new != Role::Leader => {
                    steps_down(node, before.term, &self.step_down_reason(*term), *leader)
                }
                _ => role(node, *new, *term, *leader),
            },
            Body::HardState { term, vote: 0 } => format!("{who} has term {term} on disk, and no vote yet"),
            Body::HardState { term, vote } => format!("{who} has term {term} and its vote for S{vote} on disk"),
            Body::Append { index, term, .. } => {
                let carries = self.tables.entries.words(*index, *term);
                format!("{who} appends entry {index} of term {term}: {carries}")
            }
            Body::Truncate { from } => before
                .and_then(|before| dropped(node, *from, before))
                .unwrap_or_else(|| format!("{who} deletes entries from {from} on, and had none")),
            Body::Durable { last } => format!("{who} has its log up to entry {last} on disk"),
            Body::Commit { index } => {
                let first = before.map_or(0, |before| before.commit).saturating_add(1);
                let leads = before.is_some_and(|before| before.role == Some(Role::Leader));
                let (entries, are) = if first < *index {
                    (format!("entries {first} to {index}"), "are")
                } else {
                    (format!("entry {index}"), "is")
                };
                if leads {
                    format!("{who} commits {entries}")
                } else {
                    format!("{who} learns that {entries} {are} committed")
                }
            }
            Body::Apply { index, term, .. } => {
                format!("{who} applies entry {index}: {}", self.tables.entries.words(*index, *term))
            }
            Body::Config { voters, outgoing, learners, .. } => {
                format!("{who} now has {}", members(voters, outgoing, learners))
            }
            Body::Snapshot { index, term, .. } => format!("{who} has a snapshot up to {index}@{term} on disk"),
            Body::Install { index, term, .. } => format!("{who} {}", installs(*index, *term)),
            Body::Read { client, mode, index, .. } => {
                format!("{who} answers C{client}'s read from its state at entry {index}, {}", read_mode(*mode))
            }
            Body::Lease { until: 0 } => format!("{who} gives up its lease"),
            Body::Lease { until } => format!("{who} may serve reads until {} on its clock", seconds(*until)),
            Body::Refused { peer, refusal: why } => refusal(node, *peer, why),
            Body::Property { kind, value, name } => match kind {
                PropertyKind::Always | PropertyKind::Sometimes => {
                    format!("{who} reports {name:?} ({}): {value}", kind.word())
                }
                PropertyKind::Reachable | PropertyKind::Unreachable => {
                    format!("{who} reaches {name:?} ({})", kind.word())
                }
            },
        }
    }
}
