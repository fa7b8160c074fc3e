//! The table of all log entries of a run, for the browser: their commands, the clients behind them, and their commits.
//!
//! A node reports each append in a *note*, with only the hash of the entry's command. The command is the body of a
//! client's request. So this table finds the request of an entry by its hash, and can label the entry, such as `x=9`.
//!
//! By Log Matching, index and term name one entry on all nodes. [`Entry::differs`] shows where broken nodes note two.

use super::client::Operation;
use super::label::label;
use super::{EventRef, Seen};
use crate::{phrases, watched_run};
use raftbox_abi::client;
use raftbox_abi::note::{Body, EntryKind};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, ClientId, Effect, Event, NodeId};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The label of a no-op entry, the first one of a leader.
pub const NOOP: &str = "♛";
/// The most characters in the label of a command without a request.
const LABEL_CHARS_MAX: usize = 4;

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The client.
    pub client: ClientId,
    /// The number of the operation among those of the client.
    pub number: u64,
    /// The event of its first attempt.
    pub asked: EventRef,
    /// Its bytes.
    pub body: Arc<[u8]>,
    /// The index and the term of its newest entry, if a leader has appended it.
    pub entry: Option<(u64, u64)>,
}

impl Request {
    /// Its short label.
    #[must_use]
    pub fn label(&self) -> String {
        match client::Request::decode(&self.body) {
            Some(request) => label(&request.operation),
            None => "?".into(),
        }
    }
}

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its kind.
    pub kind: EntryKind,
    /// The hash of its command.
    pub hash: u64,
    /// The first node that appended it, and the event.
    pub first: (NodeId, EventRef),
    /// Whether another node noted a different entry with the same index and term.
    pub differs: bool,
}

/// An entry in the log of a node, for a table of logs. [`Entries::words`] describes its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Cell {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
    /// Whether it is on this node's disk.
    pub durable: bool,
    /// Whether this node knows it to be committed.
    pub committed: bool,
    /// Whether this node has applied it.
    pub applied: bool,
    /// Whether another node noted a different entry with the same index and term.
    pub differs: bool,
}

/// An increase of the cluster's commit index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Commit {
    /// The new commit index.
    pub index: u64,
    /// The first node that noted it.
    pub node: NodeId,
    /// The event.
    pub moment: EventRef,
}

/// All entries and requests of a run.
#[derive(Clone, Debug, Default)]
pub struct Entries {
    /// The requests, by the hash of their bytes.
    requests: BTreeMap<u64, Request>,
    /// The labels of commands without a request, by their hash.
    labels: Map<u64, String>,
    /// The hashes of the requests, by client and operation number.
    hashes: BTreeMap<(ClientId, u64), u64>,
    /// The entries, by index and term.
    entries: Map<(u64, u64), Entry>,
    /// The increases of the commit index, in order.
    commits: Vec<Commit>,
    /// For each index from 1: the first command applied there.
    applied: Vec<Applied>,
}

/// The hashes of an applied command, and of its result.
#[derive(Clone, Copy, Debug)]
struct Applied {
    command: u64,
    result: u64,
}

impl Entries {
    /// The request with this hash.
    #[must_use]
    pub fn request(&self, hash: u64) -> Option<&Request> {
        self.requests.get(&hash)
    }

    /// The entry with an index and a term.
    #[must_use]
    pub fn get(&self, index: u64, term: u64) -> Option<&Entry> {
        self.entries.get(&(index, term))
    }

    /// The content of an entry: `C2's append a1 "2.13;"`.
    #[must_use]
    pub fn words(&self, index: u64, term: u64) -> String {
        let Some(entry) = self.get(index, term) else { return "an entry that no node noted".into() };
        match (entry.kind, self.request(entry.hash)) {
            (EntryKind::Command, Some(request)) => {
                format!("C{}'s {}", request.client, phrases::describe_request(&request.body))
            }
            _ if let Some(label) = self.labels.get(&entry.hash) => format!("the command {label}"),
            (kind, _) => format!("a {}", kind.word()),
        }
    }

    /// The short label of an entry, such as `x=9`. The first entry of a leader has [`NOOP`].
    #[must_use]
    pub fn label(&self, index: u64, term: u64) -> String {
        self.known_label(index, term).unwrap_or_else(|| "?".into())
    }

    /// Like `label`, but returns `None` if the entry or its command is unknown.
    #[must_use]
    pub fn known_label(&self, index: u64, term: u64) -> Option<String> {
        let entry = self.get(index, term)?;
        Some(match entry.kind {
            EntryKind::Noop => NOOP.into(),
            EntryKind::Config => "members".into(),
            // Such a label comes from the tests of a course's Raft assignment. Their commands are long random numbers,
            // and the last digits are enough to tell them apart.
            EntryKind::Command if let Some(label) = self.labels.get(&entry.hash) => {
                label.chars().skip(label.chars().count().saturating_sub(LABEL_CHARS_MAX)).collect()
            }
            EntryKind::Command => label(&client::Request::decode(&self.request(entry.hash)?.body)?.operation),
        })
    }

    /// The request of a client's operation.
    #[must_use]
    pub fn request_of(&self, client: ClientId, number: u64) -> Option<&Request> {
        self.request(*self.hashes.get(&(client, number))?)
    }

    /// The command of a client's operation.
    #[must_use]
    pub fn command(&self, client: ClientId, number: u64) -> Option<client::Operation<'_>> {
        Some(client::Request::decode(&self.request_of(client, number)?.body)?.operation)
    }

    /// Whether a client's operation writes a value.
    #[must_use]
    pub fn is_write(&self, operation: &Operation) -> bool {
        use client::Operation::{Append, Increment, Put};
        matches!(self.command(operation.client, operation.number), Some(Put(..) | Append(..) | Increment(..)))
    }

    /// The index and the entry that a leader has last appended for a client's operation.
    #[must_use]
    pub fn entry_of(&self, operation: &Operation) -> Option<(u64, &Entry)> {
        let (index, term) = self.request_of(operation.client, operation.number)?.entry?;
        Some((index, self.get(index, term)?))
    }

    /// The short label of a client's operation.
    #[must_use]
    pub fn asked(&self, client: ClientId, number: u64) -> Option<String> {
        self.request_of(client, number).map(Request::label)
    }

    /// The highest term of an entry at an index, up to `term`.
    #[must_use]
    pub fn newest(&self, index: u64, term: u64) -> Option<u64> {
        let (&(found_index, found_term), _) = self.entries.last_up_to(&(index, term))?;
        if found_index == index { Some(found_term) } else { None }
    }

    /// The commands up to an index: the index of each, its bytes if they are known, and the hash of its result. `None`
    /// if no node has applied all of them.
    pub(super) fn applied(&self, index: u64) -> Option<impl Iterator<Item = (u64, Option<&[u8]>, u64)>> {
        let upto = self.applied.get(..usize::try_from(index).ok()?)?;
        let bytes = |command: u64| self.request(command).map(|request| &*request.body);
        Some((1..).zip(upto).map(move |(index, Applied { command, result })| (index, bytes(*command), *result)))
    }

    /// Whether the nodes have applied another command at the index of this entry.
    #[must_use]
    pub fn is_replaced(&self, index: u64, term: u64) -> bool {
        let applied = usize::try_from(index).ok().and_then(|index| self.applied.get(index.checked_sub(1)?));
        applied.zip(self.get(index, term)).is_some_and(|(applied, entry)| applied.command != entry.hash)
    }

    /// The increases of the cluster's commit index, in order.
    #[must_use]
    pub fn commits(&self) -> &[Commit] {
        &self.commits
    }

    /// The first commit that covers an index.
    #[must_use]
    pub fn committed(&self, index: u64) -> Option<&Commit> {
        self.commits.get(self.commits.partition_point(|commit| commit.index < index))
    }

    /// Takes the next event into account.
    pub(super) fn observe(&mut self, seen: &Seen<'_>) {
        match seen.observed.event {
            &Event::Cause(Cause::Request { client, operation: number, ref body, .. }) => {
                let hash = raftbox_abi::hash(body);
                self.hashes.insert((client, number), hash);
                let request =
                    || Request { client, number, asked: seen.moment(), body: body.as_slice().into(), entry: None };
                self.requests.entry(hash).or_insert_with(request);
            }
            // The commands in the lab of a course have no requests, so its run names them in notes.
            Event::Effect(Effect::Note { kind: watched_run::COMMAND, body, .. }) => {
                if let Some((hash, label)) = body.split_first_chunk() {
                    self.labels.insert(u64::from_le_bytes(*hash), String::from_utf8_lossy(label).into_owned());
                }
            }
            Event::Effect(Effect::Note { node, .. }) => match seen.body() {
                Some(Body::Append { index, term, kind, hash }) => {
                    let first = (*node, seen.moment());
                    self.add_entry(*index, *term, Entry { kind: *kind, hash: *hash, first, differs: false });
                }
                Some(Body::Apply { index, command, result, .. }) if *index == self.applied.len() as u64 + 1 => {
                    self.applied.push(Applied { command: *command, result: *result });
                }
                Some(Body::Commit { index }) if self.commits.last().is_none_or(|last| last.index < *index) => {
                    self.commits.push(Commit { index: *index, node: *node, moment: seen.moment() });
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn add_entry(&mut self, index: u64, term: u64, new: Entry) {
        // If a client retries, a later leader can append its request again.
        if let Some(request) = self.requests.get_mut(&new.hash)
            && request.entry.is_none_or(|(_, known_term)| known_term < term)
        {
            request.entry = Some((index, term));
        }

        if let Some(known) = self.entries.get_mut(&(index, term)) {
            known.differs |= known.kind != new.kind || known.hash != new.hash;
        } else {
            self.entries.insert((index, term), new);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_abi::Note;
    use raftbox_observe::Observed;

    /// Passes a note of `node` to the table, as the event with the number `index`.
    fn note(entries: &mut Entries, index: u64, node: NodeId, body: Body) {
        let note = Note { group: 0, body };
        let mut bytes = Vec::new();
        let kind = note.encode(&mut bytes);
        let event = Event::Effect(Effect::Note { node, kind, body: &bytes });
        let observed = Observed { index, at: index * 10, event: &event, note: Some(&note) };
        entries.observe(&Seen { observed, moot: None });
    }

    #[test]
    fn an_index_is_committed_when_the_first_node_notes_it() {
        let mut entries = Entries::default();
        for (event, node, index) in [(1, 1, 2), (2, 2, 2), (3, 2, 1), (4, 3, 5)] {
            note(&mut entries, event, node, Body::Commit { index });
        }
        let by = |index| entries.committed(index).map(|commit| (commit.node, commit.moment.event));
        assert_eq!([1, 2, 3, 5, 6].map(by), [Some((1, 1)), Some((1, 1)), Some((3, 4)), Some((3, 4)), None]);
    }

    #[test]
    fn two_entries_with_one_index_and_term_are_reported() {
        let mut entries = Entries::default();
        let append = |hash| Body::Append { index: 1, term: 1, kind: EntryKind::Command, hash };
        note(&mut entries, 1, 1, append(7));
        note(&mut entries, 2, 2, append(7));
        assert!(!entries.get(1, 1).unwrap().differs);
        note(&mut entries, 3, 3, append(8));
        assert!(entries.get(1, 1).unwrap().differs);
        assert_eq!(entries.words(1, 1), "a command");
    }
}
