//! Keeps the vote, the log and a snapshot in one file, and the values in memory.

use std::collections::BTreeMap;
use std::hash::Hash;
use std::io::{self, Cursor};
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex};

use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    BasicNode, Entry, EntryPayload, LogId, LogState, RaftLogReader, RaftSnapshotBuilder, Snapshot, SnapshotMeta,
    StorageError, StorageIOError, StoredMembership, Vote,
};
use serde::{Deserialize, Serialize};

use crate::Types;
use crate::records::Records;

type StorageResult<T> = Result<T, StorageError<u64>>;
type Meta = SnapshotMeta<u64, BasicNode>;
type SnapshotData = Box<Cursor<Vec<u8>>>;

/// A client's request. Reads also go through the log, which makes them linearizable.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Command {
    Get { key: String },
    Put { key: String, value: String, from: Option<String> },
    Delete { key: String },
}

/// The result of a command.
#[derive(Debug, Serialize, Deserialize)]
pub enum Reply {
    Value(String),
    NotFound,
    Written,
    Conflict,
}

/// The values by their keys, and a hash of all commands so far.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Values {
    by_key: BTreeMap<String, String>,
    hash: u32,
}

impl Values {
    fn apply(&mut self, command: Command) -> Reply {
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
    fn report(&self, index: u64) {
        let mut hasher = crc32fast::Hasher::new_with_initial(self.hash);
        self.by_key.hash(&mut hasher);
        println!("applied {index} {:08x}", hasher.finalize());
    }
}

#[derive(Clone)]
pub struct StateMachine {
    log: Log,
    /// The last applied entry, and the members at that time.
    meta: Meta,
    values: Values,
}

impl StateMachine {
    /// Begins with the saved snapshot. openraft applies the later entries again.
    pub fn new(log: Log) -> Self {
        let (meta, values) = log.0.lock().unwrap().1.snapshot.clone().unwrap_or_default();
        values.report(meta.last_log_id.map_or(0, |last| last.index));
        Self { log, meta, values }
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> StorageResult<(Option<LogId<u64>>, StoredMembership<u64, BasicNode>)> {
        Ok((self.meta.last_log_id, self.meta.last_membership.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> StorageResult<Vec<Reply>> {
        let mut replies = Vec::new();
        for entry in entries {
            self.meta.last_log_id = Some(entry.log_id);
            replies.push(match entry.payload {
                EntryPayload::Normal(command) => self.values.apply(command),
                EntryPayload::Blank => Reply::Written,
                EntryPayload::Membership(membership) => {
                    self.meta.last_membership = StoredMembership::new(Some(entry.log_id), membership);
                    Reply::Written
                }
            });
            self.values.report(entry.log_id.index);
        }
        Ok(replies)
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> StorageResult<SnapshotData> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &Meta, data: SnapshotData) -> StorageResult<()> {
        let values = serde_json::from_slice(data.get_ref()).map_err(json_error)?;
        self.log.save(Record::Snapshot(meta.clone(), values));
        println!("installed a snapshot");
        *self = Self::new(self.log.clone());
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<Types>>> {
        let saved = self.log.0.lock().unwrap().1.snapshot.clone();
        saved.map(|(meta, values)| snapshot(meta, &values)).transpose()
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<Types>> {
        self.meta.snapshot_id = format!("{:?}", self.meta.last_log_id);
        self.log.save(Record::Snapshot(self.meta.clone(), self.values.clone()));
        snapshot(self.meta.clone(), &self.values)
    }
}

fn snapshot(meta: Meta, values: &Values) -> StorageResult<Snapshot<Types>> {
    let bytes = serde_json::to_vec(values).map_err(json_error)?;
    Ok(Snapshot { meta, snapshot: Box::new(Cursor::new(bytes)) })
}

fn json_error(error: serde_json::Error) -> StorageError<u64> {
    StorageIOError::write(&error).into()
}

/// A change of the vote, of the log or of the snapshot.
#[derive(Serialize, Deserialize)]
enum Record {
    Vote(Vote<u64>),
    Append(Vec<Entry<Types>>),
    Truncate { from: u64 },
    Purge(LogId<u64>),
    Snapshot(Meta, Values),
}

#[derive(Default)]
struct Saved {
    vote: Option<Vote<u64>>,
    entries: BTreeMap<u64, Entry<Types>>,
    purged: Option<LogId<u64>>,
    snapshot: Option<(Meta, Values)>,
}

impl Saved {
    fn update(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Append(entries) => {
                self.entries.extend(entries.into_iter().map(|entry| (entry.log_id.index, entry)))
            }
            Record::Truncate { from } => self.entries.retain(|&index, _| index < from),
            Record::Purge(last) => {
                self.entries.retain(|&index, _| index > last.index);
                self.purged = Some(last);
            }
            // A snapshot of this node can get ready after a newer one from the leader.
            Record::Snapshot(meta, _)
                if self.snapshot.as_ref().is_some_and(|(own, _)| own.last_log_id > meta.last_log_id) => {}
            Record::Snapshot(meta, values) => self.snapshot = Some((meta, values)),
        }
    }

    fn records(&self) -> Vec<Record> {
        let snapshot = self.snapshot.clone().map(|(meta, values)| Record::Snapshot(meta, values));
        let entries = Record::Append(self.entries.values().cloned().collect());
        [self.vote.map(Record::Vote), snapshot, self.purged.map(Record::Purge), Some(entries)]
            .into_iter()
            .flatten()
            .collect()
    }
}

#[derive(Clone)]
pub struct Log(Arc<Mutex<(Records, Saved)>>);

impl Log {
    pub fn open() -> io::Result<Self> {
        let mut saved = Saved::default();
        Records::read()?.into_iter().for_each(|record| saved.update(record));
        // A new file drops the old records. After a failed sync, the old one can also show data that the disk lacks.
        Ok(Self(Arc::new(Mutex::new((Records::replace(&saved.records())?, saved)))))
    }

    /// Blocks until the record is durable.
    fn save(&self, record: Record) {
        let (file, saved) = &mut *self.0.lock().unwrap();
        if let Err(error) = file.append(&[&record]) {
            // No other task may write after a part of a record.
            eprintln!("Error: {error}");
            std::process::exit(1);
        }
        saved.update(record);
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> StorageResult<Vec<Entry<Types>>> {
        Ok(self.0.lock().unwrap().1.entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> StorageResult<LogState<Types>> {
        let (_, saved) = &*self.0.lock().unwrap();
        let last_log_id = saved.entries.last_key_value().map(|(_, entry)| entry.log_id).or(saved.purged);
        Ok(LogState { last_purged_log_id: saved.purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn read_vote(&mut self) -> StorageResult<Option<Vote<u64>>> {
        Ok(self.0.lock().unwrap().1.vote)
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> StorageResult<()> {
        self.save(Record::Vote(*vote));
        println!("saved term {}", vote.leader_id.term);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> StorageResult<()>
    where
        I: IntoIterator<Item = Entry<Types>>,
    {
        self.save(Record::Append(entries.into_iter().collect()));
        callback.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> StorageResult<()> {
        self.save(Record::Truncate { from: from.index });
        Ok(())
    }

    async fn purge(&mut self, last: LogId<u64>) -> StorageResult<()> {
        self.save(Record::Purge(last));
        Ok(())
    }
}
