//! Shows the result of a solved challenge as a *clash*: two things that cannot both be true, in words for beginners.
//!
//! A *challenge* asks a student to make a buggy Raft violate a property. The usual report of a failure explains the
//! first broken rule. But the student wants to see the violation (the `Breach`) that the challenge asked for:
//!
//! | property | one side | the other side |
//! |---|---|---|
//! | `state-machine-safety` | the entry that was committed first | another committed entry at its index |
//! | `leader-completeness` | a confirmed write | the log of a new leader, which lacks it |
//! | `read-safety` | a confirmed write | the older value that a later read has returned |

use raftbox_abi::client::{self, Operation as Command};
use raftbox_check::{Breach, Clue};
use raftbox_event::{ClientId, NodeId, names};
use raftbox_explain::view::client::{Operation, Read};
use raftbox_explain::view::entry::Request;
use raftbox_explain::view::{Recording, View};
use serde::Serialize;

/// The number of entries that a side shows before the one that clashes.
const EARLIER_ENTRIES: u64 = 2;

/// Two things that cannot both be true.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Clash {
    /// The harm, in a few words.
    pub title: String,
    /// The two things, the earlier one first.
    pub sides: [Side; 2],
    /// The reason why they clash.
    pub conclusion: String,
    /// The event of the violation.
    pub event: u64,
}

/// One of the two things.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Side {
    /// The servers or the client that it is about.
    pub heading: String,
    /// A part of a log. The last block is the one that clashes.
    pub blocks: Vec<Block>,
    /// A sentence about that block.
    pub text: String,
}

/// A place in a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Block {
    /// Its index, or 0 for the value of a key that nobody has written.
    pub index: u64,
    /// The term of its entry, or 0 if the log has none there.
    pub term: u64,
    /// The content of that entry, such as `x=9`.
    pub label: String,
}

/// An entry, as the first node that committed its index had it.
#[derive(Clone, Copy)]
struct Committed {
    index: u64,
    term: u64,
    node: NodeId,
    event: u64,
}

/// A run, with its committed entries in the order of their indexes.
struct Run<'a> {
    recording: &'a Recording,
    committed: Vec<Committed>,
}

/// A read that a node has answered from an old state.
struct StaleRead<'a> {
    client: ClientId,
    node: NodeId,
    key: &'a [u8],
    /// The last write of the key in that state.
    seen: Option<Committed>,
    /// The last write of the key that the read has missed, or else the last entry.
    missed: Committed,
    /// Whether the missed write has changed the value of the key.
    is_visible: bool,
}

impl Clash {
    /// Finds the clash in a recorded run. Returns `None` for a property that the table above lacks, and for a violation
    /// without two such sides.
    #[must_use]
    pub fn of(recording: &Recording, breach: &Breach) -> Option<Self> {
        let run = Run::of(recording);
        match &*breach.property {
            "state-machine-safety" => run.two_entries(breach),
            "leader-completeness" => run.lost_entry(breach),
            "read-safety" => run.old_value(breach),
            _ => None,
        }
    }
}

impl<'a> Run<'a> {
    fn of(recording: &'a Recording) -> Self {
        let mut committed: Vec<Committed> = Vec::new();
        let mut view = recording.start().clone();
        for commit in recording.tables().entries.commits() {
            let event = commit.moment.event;
            recording.seek(&mut view, event);
            for index in committed.last().map_or(1, |last| last.index + 1)..=commit.index {
                committed.push(Committed { index, term: term_at(&view, commit.node, index), node: commit.node, event });
            }
        }
        Self { recording, committed }
    }

    fn two_entries(&self, breach: &Breach) -> Option<Clash> {
        let index = breach.entry?;
        let event = breach.event.get();
        let view = self.recording.view(event);
        let node = breach.clues.iter().rev().find_map(|clue| match clue {
            Clue::Entry(node, _) => Some(*node),
            _ => None,
        })?;

        let first = *self.committed.iter().find(|entry| entry.index == index)?;
        let second = Committed { index, term: term_at(&view, node, index), node, event };
        if first.term == second.term {
            return None;
        }

        let side = |entry: Committed| {
            let view = self.recording.view(entry.event);
            let holders = view.nodes().map(|(id, _)| id).filter(|id| term_at(&view, *id, index) == entry.term);
            let heading = format!("The log of {}", names(holders.map(|id| format!("S{id}"))));
            Side { heading, blocks: self.blocks(&view, entry.node, index), text: self.describe_commit(entry) }
        };
        let things = if self.is_write(first) && self.is_write(second) { "writes" } else { "entries" };
        Some(Clash {
            title: format!("Two different {things} in the same place"),
            sides: [side(first), side(second)],
            conclusion: format!(
                "All logs must have the same order. Only one of the two can stay in place {index}, so the other one gets lost."
            ),
            event,
        })
    }

    fn lost_entry(&self, breach: &Breach) -> Option<Clash> {
        let first_missing = breach.entry?;
        let event = breach.event.get();
        let view = self.recording.view(event);
        let leader = breach.clues.iter().find_map(|clue| match clue {
            Clue::Election(node, _) => Some(*node),
            _ => None,
        })?;

        // The first missing entry can be a read, whose loss harms no client. So prefer a confirmed write.
        let missing = || self.committed.iter().filter(|entry| entry.index >= first_missing && entry.event <= event);
        let confirmed_write =
            missing().find(|entry| self.is_write(**entry) && self.confirmed_client(**entry).is_some());
        let lost = *confirmed_write.or(missing().next())?;
        let name = self.name(lost);

        let old = Side {
            heading: format!("The log of S{}, the old leader", lost.node),
            blocks: self.blocks(&self.recording.view(lost.event), lost.node, lost.index),
            text: self.describe_commit(lost),
        };
        let new = Side {
            heading: format!("The log of S{leader}, the new leader"),
            blocks: self.blocks(&view, leader, lost.index),
            text: format!("S{leader} never got {name}, and still won the election."),
        };
        Some(Clash {
            title: if confirmed_write.is_some() { "A confirmed write is lost" } else { "A committed entry is lost" }
                .into(),
            sides: [old, new],
            conclusion: format!("Everybody copies the leader’s log, so {name} gets lost."),
            event,
        })
    }

    fn old_value(&self, breach: &Breach) -> Option<Clash> {
        let event = breach.event.get();
        let operations = self.recording.tables().operations.clients().flat_map(|(_, operations)| operations);
        let reads = operations.flat_map(|operation| operation.reads.iter().map(move |read| (operation, read)));
        let mut reads = Vec::from_iter(reads.filter(|(_, read)| read.moment.event >= event));
        reads.sort_by_key(|(_, read)| read.moment.event);

        // The first stale read can return the right value by luck, so prefer one that does not.
        let stale_reads = reads.into_iter().filter_map(|(operation, read)| self.stale_read(operation, read));
        let StaleRead { client, node, key, seen, missed, is_visible } =
            stale_reads.min_by_key(|read| !read.is_visible)?;
        let key = String::from_utf8_lossy(key);

        let nothing = Block { index: 0, term: 0, label: format!("no {key}") };
        let answer = seen.map_or(nothing, |entry| self.block(entry.index, entry.term));
        let write = Side {
            heading: "First, the write".into(),
            blocks: vec![self.block(missed.index, missed.term)],
            text: self.describe_commit(missed),
        };
        let read = Side {
            heading: "Then, the read".into(),
            text: format!("C{client} asked S{node} for {key}, and got “{}”.", answer.label),
            blocks: vec![answer],
        };

        let name = self.name(missed);
        let (title, conclusion) = if is_visible {
            ("A client read an old value", format!("A read must see each earlier write, but S{node} never got {name}."))
        } else {
            ("A client read from an old log", format!("S{node} never got {name}. Its answer was right only by luck."))
        };
        Some(Clash { title: title.into(), sides: [write, read], conclusion, event })
    }

    /// Returns `None` if the read has seen all entries that were committed before its request.
    fn stale_read(&self, operation: &Operation, read: &Read) -> Option<StaleRead<'a>> {
        let request = self.recording.tables().entries.request_of(operation.client, operation.number)?;
        let Command::Read(_, key) = command(request)? else { return None };
        let value = |entry: &Committed| match command(self.request(*entry)?)? {
            Command::Put(written_key, value) if written_key == key => Some(value),
            _ => None,
        };

        let asked = operation.attempts(read.moment.event).last()?.asked.event;
        let newest_first = || self.committed.iter().rev().filter(|entry| entry.event < asked).copied();
        let unseen = || newest_first().filter(|entry| entry.index > read.index);
        let seen = newest_first().find(|entry| entry.index <= read.index && value(entry).is_some());
        let overwrite = unseen().find(|entry| value(entry).is_some());

        Some(StaleRead {
            client: operation.client,
            node: read.node,
            key,
            seen,
            missed: overwrite.or(unseen().next())?,
            is_visible: overwrite.is_some_and(|entry| value(&entry) != seen.as_ref().and_then(value)),
        })
    }

    /// Returns the end of a node's log up to an index.
    fn blocks(&self, view: &View, node: NodeId, last: u64) -> Vec<Block> {
        let indexes = last.saturating_sub(EARLIER_ENTRIES).max(1)..=last;
        indexes.map(|index| self.block(index, term_at(view, node, index))).collect()
    }

    fn block(&self, index: u64, term: u64) -> Block {
        let label = if term == 0 { "nothing".into() } else { self.recording.tables().entries.label(index, term) };
        Block { index, term, label }
    }

    fn request(&self, entry: Committed) -> Option<&'a Request> {
        let entries = &self.recording.tables().entries;
        entries.request(entries.get(entry.index, entry.term)?.hash)
    }

    fn is_write(&self, entry: Committed) -> bool {
        let command = self.request(entry).and_then(command);
        matches!(command, Some(Command::Put(..) | Command::Append(..) | Command::Increment(..) | Command::Delete(_)))
    }

    /// Returns the client of an entry, if the node that committed it has answered with a success.
    fn confirmed_client(&self, entry: Committed) -> Option<ClientId> {
        let request = self.request(entry)?;
        let operation = self.recording.tables().operations.get(request.client, request.number)?;
        let attempts = operation.attempts.iter().filter(|attempt| attempt.to == entry.node);
        attempts.flat_map(|attempt| &attempt.answers).any(|answer| answer.good).then_some(request.client)
    }

    /// Names an entry within a sentence.
    fn name(&self, entry: Committed) -> String {
        let label = self.block(entry.index, entry.term).label;
        match self.request(entry).and_then(command) {
            _ if self.is_write(entry) => format!("“{label}”"),
            Some(Command::Get(_)) => format!("the read “{label}”"),
            _ => format!("the entry “{label}”"),
        }
    }

    fn describe_commit(&self, entry: Committed) -> String {
        let commit = format!("S{} committed {}", entry.node, self.name(entry));
        match self.confirmed_client(entry) {
            Some(client) if self.is_write(entry) => format!("{commit}, and told the client C{client} “done”."),
            _ => format!("{commit}."),
        }
    }
}

/// Returns the term of a node's entry, or 0 if it has none at that index.
fn term_at(view: &View, node: NodeId, index: u64) -> u64 {
    view.node(node).map_or(0, |node| node.noted.log.term(index))
}

fn command(request: &Request) -> Option<Command<'_>> {
    Some(client::Request::decode(&request.body)?.operation)
}
