//! The subject of a film: one write, from the client's request to its answer.
//!
//! The stage shows its entry in full colour, and the sentence says how many computers have it. Both follow from the state of
//! the cluster, so they agree at every moment.

use crate::view::client::{Operation, Outcome};
use crate::view::entry::{Entries, Request};
use crate::view::marker::Kind;
use crate::view::{Recording, View, label};
use raftbox_abi::client::{self, Operation as Command, Reply};
use raftbox_abi::note::Role;
use raftbox_event::{ClientId, Effect, Event, NodeId};
use serde::Serialize;

/// A write that a film follows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Subject {
    /// Its short label, such as `x=9`.
    pub label: String,
    /// Its index in the log; 0 before a leader has it.
    pub index: u64,
    /// Its term.
    pub term: u64,
    /// Its client, and the number of the operation.
    #[serde(skip)]
    pub operation: (ClientId, u64),
}

/// The number of last operations of each client that are looked at for a lost write.
const LOOKED_AT: usize = 30;

/// Whether an operation writes a value.
pub(super) fn writes(entries: &Entries, operation: &Operation) -> bool {
    let command = entries.command(operation.client, operation.number);
    matches!(command, Some(Command::Put(..) | Command::Append(..) | Command::Increment(..)))
}

impl Subject {
    /// The write of an operation.
    pub(super) fn of(entries: &Entries, operation: &Operation) -> Self {
        let (client, number) = (operation.client, operation.number);
        let request = entries.request_of(client, number);
        let (index, term) = request.and_then(|request| request.entry).unwrap_or_default();
        let label = request.map(Request::label).unwrap_or_default();
        Self { label, index, term, operation: (client, number) }
    }

    /// Whether a node has the entry on its disk.
    fn is_on(&self, node: NodeId, entries: &Entries, view: &View) -> bool {
        let cells = view.cells(node, entries, self.index..=self.index);
        // A snapshot has all entries before it.
        let folded = view.node(node).is_some_and(|node| node.noted.log.first() > self.index && self.index > 0);
        folded || cells.iter().any(|cell| cell.term == self.term && cell.durable)
    }

    /// The voters that have the entry on disk, and all voters.
    #[must_use]
    pub fn copies(&self, recording: &Recording, view: &View) -> (Vec<NodeId>, usize) {
        let voters = view.newest_voters();
        let entries = &recording.tables().entries;
        let have = voters.iter().copied().filter(|node| self.index > 0 && self.is_on(*node, entries, view));
        (have.collect(), voters.len())
    }

    /// Whether a node without the entry leads a later term, or has an entry of one, with which it can win (figure 8).
    fn is_threatened(&self, have: &[NodeId], view: &View) -> bool {
        let mut others = view.nodes().filter(|(id, _)| !have.contains(id));
        others.any(|(_, node)| {
            let leads = node.noted.role == Some(Role::Leader) && node.noted.term > self.term;
            leads || node.noted.log.term(node.noted.log.last()) > self.term
        })
    }

    /// Whether its client has an answer, or has given up.
    pub(super) fn has_ended(&self, recording: &Recording, view: &View) -> bool {
        let operation = recording.tables().operations.get(self.operation.0, self.operation.1);
        operation.zip(view.after).is_some_and(|(operation, now)| operation.outcome(now.event).is_some())
    }

    /// The sentence about the write in a state of the cluster.
    pub(super) fn sentence(&self, recording: &Recording, view: &View) -> Option<(String, String)> {
        let (client, number) = self.operation;
        let operation = recording.tables().operations.get(client, number)?;
        let event = view.after?.event;
        let outcome = operation.outcome(event).map(|(_, outcome)| outcome);
        let (have, voters) = self.copies(recording, view);
        let label = &self.label;
        let is_safe = view.commit >= self.index || !self.is_threatened(&have, view);
        let node = operation.attempts(event).last().map_or(0, |attempt| attempt.to);
        let more = match (have.len(), outcome) {
            (0, None) => {
                let leads = view.leader() == Some(node);
                let more = if leads {
                    format!("S{node} copies it to the others.")
                } else {
                    format!("It sends the request to S{node}.")
                };
                return Some((format!("C{client} writes {label}."), more));
            }
            (have, Some(Outcome::Done(_))) if have <= voters / 2 => format!("C{client} was told that it is saved."),
            (_, Some(Outcome::Done(_))) => format!("C{client} knows that it is saved."),
            (have, Some(Outcome::Unknown)) if have <= voters / 2 => format!("C{client} got no answer."),
            (_, Some(Outcome::Failed)) => format!("C{client} was told that it failed."),
            (have, _) if have <= voters / 2 => "It can still get lost.".into(),
            // Nodes with a bug can lose it all the same.
            _ if recording.tables().has_bugs => "A majority has it.".into(),
            _ if is_safe => "Now it can't get lost.".into(),
            _ => "A leader without it can still replace it.".into(),
        };
        let text = match have.len() {
            0 => format!("{label} is on no computer."),
            have => format!("{label} is on {have} of {voters} computers."),
        };
        Some((text, more))
    }

    /// Whether no majority has it, or a later leader lacks it.
    fn is_lost(&self, recording: &Recording, view: &View) -> bool {
        let (have, voters) = self.copies(recording, view);
        let leads = view.leader().filter(|leader| !have.contains(leader)).and_then(|leader| view.node(leader));
        self.index > 0 && (have.len() <= voters / 2 || leads.is_some_and(|leader| leader.noted.term > self.term))
    }
}

/// The evidence of a broken promise: a write that a client was told is saved, and the operation that shows that it is lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evidence {
    /// The write.
    pub promised: Subject,
    /// The client of the write or of a later read, and the number of the operation.
    pub operation: (ClientId, u64),
}

impl Evidence {
    /// The evidence in a state of the run: the newest write that is lost, or else the newest read, with the last value before it.
    #[must_use]
    pub fn of(recording: &Recording, view: &View) -> Option<Self> {
        let (event, tables) = (view.after?.event, recording.tables());
        // Nobody knows where programs keep their values.
        if tables.programs.is_some() {
            return None;
        }
        let newest = |fits: &dyn Fn(&Operation) -> bool| {
            let all = tables.operations.clients().flat_map(|(_, operations)| {
                let asked = operations.partition_point(|operation| operation.asked.event <= event);
                operations[..asked].iter().rev().take(LOOKED_AT)
            });
            all.filter(|operation| is_done(operation, event) && fits(operation))
                .max_by_key(|operation| operation.asked.event)
        };
        let subject = |operation: &Operation| Subject::of(&tables.entries, operation);
        if let Some(lost) =
            newest(&|operation| writes(&tables.entries, operation) && subject(operation).is_lost(recording, view))
        {
            return Some(Self { promised: subject(lost), operation: (lost.client, lost.number) });
        }
        let command = |operation: &Operation| tables.entries.command(operation.client, operation.number);
        let read_key = |operation: &Operation| match command(operation)? {
            Command::Get(key) | Command::Read(_, key) => Some(key),
            _ => None,
        };
        let read = newest(&|operation| read_key(operation).is_some())?;
        let before = |operation: &Operation| {
            matches!(command(operation), Some(Command::Put(key, _)) if Some(key) == read_key(read))
                && is_done(operation, read.asked.event)
        };
        Some(Self { promised: subject(newest(&before)?), operation: (read.client, read.number) })
    }

    /// The fate of the operation in a state of this run, or of another one: a sentence, and whether it breaks the promise.
    #[must_use]
    pub fn fate(&self, recording: &Recording, view: &View) -> Option<(String, bool)> {
        let (client, number) = self.operation;
        let operation = recording.tables().operations.get(client, number)?;
        let entries = &recording.tables().entries;
        if writes(entries, operation) {
            let subject = Subject::of(entries, operation);
            let (text, more) = subject.sentence(recording, view)?;
            let is_broken = is_done(operation, view.after?.event) && subject.is_lost(recording, view);
            return Some((format!("{text} {more}"), is_broken));
        }
        let key = label::key(&entries.command(client, number)?);
        // A run without a violation may have a newer value.
        let is_violated = recording
            .tables()
            .ticks
            .of(Kind::Violation)
            .iter()
            .any(|tick| tick.moment <= view.after.unwrap_or_default());
        Some(match operation.outcome(view.after?.event) {
            Some((moment, Outcome::Done(value))) => {
                (format!("C{client} reads {key}: {value}."), is_violated && !self.is_kept(recording, moment.event))
            }
            Some(_) => (format!("C{client} got no answer, so it read no old value."), false),
            None => (format!("C{client} waits for an answer."), false),
        })
    }

    /// Whether the answer in an event has the promised value.
    fn is_kept(&self, recording: &Recording, event: u64) -> bool {
        let (client, number) = self.promised.operation;
        match (recording.tables().entries.command(client, number), recording.event(event)) {
            (Some(Command::Put(_, value)), Some((_, Event::Effect(Effect::Received { body, .. })))) => {
                Reply::decode(body) == Some(Reply::Ok(client::Outcome::Value(Some(value))))
            }
            _ => false,
        }
    }

    /// The write as it is in another run.
    #[must_use]
    pub fn promised_in(&self, recording: &Recording) -> Option<Subject> {
        let (client, number) = self.promised.operation;
        Some(Subject::of(&recording.tables().entries, recording.tables().operations.get(client, number)?))
    }
}

/// Whether an operation had succeeded.
fn is_done(operation: &Operation, event: u64) -> bool {
    matches!(operation.outcome(event), Some((_, Outcome::Done(_))))
}
