//! Keeps the vote, the log and a snapshot in one file, and the values in memory.

use std::collections::BTreeMap;
use std::hash::Hash;
use std::io;

use raft::eraftpb::{ConfState, Entry, EntryType, HardState, Snapshot};
use raft::storage::MemStorage;
use raft::{GetEntriesContext, RaftState, Storage};
use serde::{Deserialize, Serialize};

use crate::records::Records;

/// The voters before the first entry. A server that joins begins with them too, and learns each change from the leader.
const FOUNDERS: [u64; 3] = [1, 2, 3];

/// A client's request. Reads also go through the log, which makes them linearizable.
#[derive(Debug, Serialize, Deserialize)]
pub enum Command {
    Get { key: String },
    Put { key: String, value: String, from: Option<String> },
    Delete { key: String },
}

/// The result of a command.
pub enum Reply {
    Value(String),
    NotFound,
    Written,
    Conflict,
}

/// The values by their keys, and a hash of all commands so far.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Values {
    by_key: BTreeMap<String, String>,
    hash: u32,
}

impl Values {
    pub fn apply(&mut self, command: Command) -> Reply {
        self.hash = crc32fast::hash(format!("{} {command:?}", self.hash).as_bytes());
        match command {
            Command::Get { key } => self.by_key.get(&key).cloned().map_or(Reply::NotFound, Reply::Value),
            Command::Put { key, from: Some(old), .. } if self.by_key.get(&key) != Some(&old) => Reply::Conflict,
            Command::Put { key, value, .. } => {
                self.by_key.insert(key, value);
                Reply::Written
            }
            Command::Delete { key } => {
                self.by_key.remove(&key);
                Reply::Written
            }
        }
    }

    /// Prints the line by which raftbox compares the replicas. Its hash covers the values, because equal commands can still leave different ones.
    pub fn report(&self, index: u64) {
        let mut hasher = crc32fast::Hasher::new_with_initial(self.hash);
        self.by_key.hash(&mut hasher);
        println!("applied {index} {:08x}", hasher.finalize());
    }
}

#[derive(Serialize, Deserialize)]
enum Record {
    /// A snapshot, with its values as JSON. It replaces the log.
    Snapshot { index: u64, term: u64, voters: Vec<u64>, learners: Vec<u64>, values: String },
    /// The current vote, and the index, term and content of new entries. Each replaces the log from its index on.
    ///
    /// Without the commit index, a restarted node could campaign among members that are two changes old.
    Entries { term: u64, vote: u64, commit: u64, entries: Vec<(u64, u64, Content)> },
}

/// A command as JSON, or a change of the members as protobuf.
#[derive(Serialize, Deserialize)]
enum Content {
    Command(String),
    Change(Vec<u8>),
}

impl Record {
    fn of(state: &HardState, entries: &[Entry]) -> Self {
        let entries = entries.iter().map(|entry| {
            let content = match entry.entry_type {
                EntryType::EntryConfChange => Content::Change(entry.data.to_vec()),
                _ => Content::Command(String::from_utf8_lossy(&entry.data).into()),
            };
            (entry.index, entry.term, content)
        });
        Self::Entries { term: state.term, vote: state.vote, commit: state.commit, entries: entries.collect() }
    }
}

pub struct Log {
    file: Records,
    /// raft-rs reads this copy of the file's content.
    memory: MemStorage,
    pub snapshot: Snapshot,
}

impl Log {
    pub fn open() -> raft::Result<Self> {
        // After a failed sync, the old file can show data that the disk lacks.
        Self::create(Records::read()?)
    }

    fn create(records: Vec<Record>) -> raft::Result<Self> {
        let (file, memory) = (Records::replace(&records)?, MemStorage::new_with_conf_state((FOUNDERS, [])));
        let mut log = Self { file, memory, snapshot: Snapshot::default() };
        records.into_iter().try_for_each(|record| log.update(record))?;
        Ok(log)
    }

    /// Blocks until the vote and the entries are durable.
    pub fn save(&mut self, state: &HardState, entries: &[Entry]) -> raft::Result<()> {
        let record = Record::of(state, entries);
        self.file.append(&[&record])?;
        self.update(record)
    }

    /// Replaces the log by the members and values at an index and term, and the entries after them.
    pub fn restart(
        &mut self,
        (index, term): (u64, u64),
        ConfState { voters, learners, .. }: ConfState,
        values: &Values,
        state: &HardState,
        entries: &[Entry],
    ) -> raft::Result<()> {
        let values = serde_json::to_string(values).map_err(io::Error::from)?;
        let snapshot = Record::Snapshot { index, term, voters, learners, values };
        *self = Self::create(vec![snapshot, Record::of(state, entries)])?;
        Ok(())
    }

    fn update(&mut self, record: Record) -> raft::Result<()> {
        let mut memory = self.memory.wl();
        match record {
            Record::Snapshot { index, term, voters, learners, values } => {
                let about = self.snapshot.mut_metadata();
                (about.index, about.term) = (index, term);
                about.set_conf_state((voters, learners).into());
                self.snapshot.data = values.into();
                memory.apply_snapshot(self.snapshot.clone())
            }
            Record::Entries { term, vote, commit, entries } => {
                memory.set_hardstate(HardState { term, vote, commit, ..HardState::default() });
                let entry = |(index, term, content)| {
                    let (entry_type, data) = match content {
                        Content::Command(json) => (EntryType::EntryNormal, json.into()),
                        Content::Change(bytes) => (EntryType::EntryConfChange, bytes.into()),
                    };
                    Entry { index, term, entry_type, data, ..Entry::default() }
                };
                memory.append(&Vec::from_iter(entries.into_iter().map(entry)))
            }
        }
    }
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        self.memory.initial_state()
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        most: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        self.memory.entries(low, high, most, context)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        self.memory.term(index)
    }

    fn first_index(&self) -> raft::Result<u64> {
        self.memory.first_index()
    }

    fn last_index(&self) -> raft::Result<u64> {
        self.memory.last_index()
    }

    fn snapshot(&self, _: u64, _: u64) -> raft::Result<Snapshot> {
        Ok(self.snapshot.clone())
    }
}
