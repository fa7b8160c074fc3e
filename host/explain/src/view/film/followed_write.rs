//! The subject of a film: one write, from the client's request to its answer.
//!
//! The stage shows its entry in full colour, and the sentence says how many voters have it. Both follow from the state of
//! the cluster, so they agree at every moment.

use crate::view::client::{Operation, Outcome};
use crate::view::entry::{Entries, Request};
use crate::view::marker::Kind;
use crate::view::node::Node;
use crate::view::tally::Tally;
use crate::view::{Recording, View, label};
use raftbox_abi::client::{self, Operation as Command, Reply};
use raftbox_event::{ClientId, Effect, Event, NodeId};
use raftbox_observe::nodes;
use serde::Serialize;

/// A write that a film follows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct FollowedWrite {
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

impl FollowedWrite {
    /// The write of an operation.
    pub(super) fn of(entries: &Entries, operation: &Operation) -> Self {
        let (client, number) = (operation.client, operation.number);
        let request = entries.request_of(client, number);
        let (index, term) = request.and_then(|request| request.entry).unwrap_or_default();
        let label = request.map(Request::label).unwrap_or_default();
        Self { label, index, term, operation: (client, number) }
    }

    /// Whether a node has the entry in its log or in its snapshot, up to an index.
    fn is_in(&self, noted: &nodes::Node, last: u64, entries: &Entries) -> bool {
        if self.index < noted.log.first() {
            return self.index > 0 && !entries.is_replaced(self.index, self.term);
        }
        self.index <= last && noted.log.term(self.index) == self.term
    }

    /// The voters that have the entry on disk.
    fn tally(&self, recording: &Recording, view: &View) -> Tally {
        let has = |node: &Node| self.is_in(&node.noted, node.noted.durable, &recording.tables().entries);
        let is_wiped = |node| view.after.is_some_and(|now| recording.tables().bands.is_wiped(node, now.event));
        Tally::new(view.members(), &|node| view.node(node).is_some_and(has) && !is_wiped(node))
    }

    /// The voters that have the entry on disk, and all voters.
    #[must_use]
    pub fn copies(&self, recording: &Recording, view: &View) -> (Vec<NodeId>, usize) {
        let Tally { members, nodes } = self.tally(recording, view);
        (nodes.iter().collect(), members.voting().len() as usize)
    }

    /// Whether a node has committed the entry.
    fn is_committed(&self, recording: &Recording, view: &View) -> bool {
        view.nodes().any(|(_, node)| self.is_in(&node.noted, node.noted.commit, &recording.tables().entries))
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
        let (have, label) = (self.tally(recording, view), &self.label);
        let node = operation.attempts(event).last().map_or(0, |attempt| attempt.to);
        let more = match (have.is_quorum(), outcome) {
            (_, None) if have.nodes.is_empty() => {
                let leads = view.leader() == Some(node);
                let more = if leads {
                    format!("S{node} copies it to the others.")
                } else {
                    format!("It sends the request to S{node}.")
                };
                return Some((format!("C{client} writes {label}."), more));
            }
            (false, Some(Outcome::Done(_))) => format!("C{client} was told that it is saved."),
            (true, Some(Outcome::Done(_))) => format!("C{client} knows that it is saved."),
            (false, Some(Outcome::Unknown)) => format!("C{client} got no answer."),
            (_, Some(Outcome::Failed)) => format!("C{client} was told that it failed."),
            (false, _) if have.is_joint() => "It needs a majority of each.".into(),
            (false, _) => "That isn't a majority.".into(),
            _ if self.is_committed(recording, view) => "It is committed.".into(),
            // Copies alone do not commit the entry of an earlier term (figure 8).
            _ if view.commit < self.index && leading_term(view) != self.term => {
                "That is a majority, but it isn't committed.".into()
            }
            _ => "That is a majority.".into(),
        };
        let all_vote = !have.is_joint() && view.shown().all(|(node, _)| have.members.voters.has(node));
        let noun = if all_vote { "server" } else { "voter" };
        let text = if have.nodes.is_empty() {
            format!("{label} is on no {noun}.")
        } else {
            format!("{label} is on {} {noun}s.", have.count())
        };
        Some((text, more))
    }

    /// Whether a majority or a later leader lacks it.
    fn is_lost(&self, recording: &Recording, view: &View) -> bool {
        let Tally { members, nodes } = self.tally(recording, view);
        let is_overruled = leading_term(view) > self.term && view.leader().is_some_and(|leader| !nodes.has(leader));
        self.index > 0 && (members.is_quorum(members.voting() - nodes) || is_overruled)
    }
}

/// The term of the newest leader; 0 if nobody leads.
fn leading_term(view: &View) -> u64 {
    view.leader().and_then(|leader| view.node(leader)).map_or(0, |leader| leader.noted.term)
}

/// The evidence of a broken promise: a write that a client was told is saved, and the operation that shows that it is lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostWrite {
    /// The write.
    pub promised: FollowedWrite,
    /// The client of the write or of a later read, and the number of the operation.
    pub operation: (ClientId, u64),
}

impl LostWrite {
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
        let subject = |operation: &Operation| FollowedWrite::of(&tables.entries, operation);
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
            let subject = FollowedWrite::of(entries, operation);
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
    pub fn promised_in(&self, recording: &Recording) -> Option<FollowedWrite> {
        let (client, number) = self.promised.operation;
        Some(FollowedWrite::of(&recording.tables().entries, recording.tables().operations.get(client, number)?))
    }
}

/// Whether an operation had succeeded.
fn is_done(operation: &Operation, event: u64) -> bool {
    matches!(operation.outcome(event), Some((_, Outcome::Done(_))))
}
