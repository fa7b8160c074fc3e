//! Keeps the vote and the log in one file, and the values in memory. After a restart, openraft applies the log again.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Cursor, Seek, SeekFrom, Write};
use std::ops::RangeBounds;
use std::path::Path;
use std::sync::{Arc, Mutex};

use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    AnyError, BasicNode, Entry, EntryPayload, LogId, LogState, RaftLogReader, RaftSnapshotBuilder, Snapshot,
    SnapshotMeta, StorageError, StorageIOError, StoredMembership, Vote,
};
use serde::{Deserialize, Serialize};

use crate::Types;

type StorageResult<T> = Result<T, StorageError<u64>>;
type SnapshotData = Box<Cursor<Vec<u8>>>;

/// A client's request. Reads also go through the log, which makes them linearizable.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Command {
    Get { key: String },
    Put { key: String, value: String, from: Option<String> },
}

/// The result of a command.
#[derive(Debug, Serialize, Deserialize)]
pub enum Reply {
    Value(String),
    NotFound,
    Written,
    Conflict,
}

impl Command {
    pub fn apply(self, values: &mut BTreeMap<String, String>) -> Reply {
        match self {
            Self::Get { key } => values.get(&key).cloned().map_or(Reply::NotFound, Reply::Value),
            Self::Put { key, from: Some(old), .. } if values.get(&key) != Some(&old) => Reply::Conflict,
            Self::Put { key, value, .. } => {
                values.insert(key, value);
                Reply::Written
            }
        }
    }
}

#[derive(Default)]
pub struct StateMachine {
    applied: Option<LogId<u64>>,
    membership: StoredMembership<u64, BasicNode>,
    values: BTreeMap<String, String>,
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotBuilder = NoSnapshots;

    async fn applied_state(&mut self) -> StorageResult<(Option<LogId<u64>>, StoredMembership<u64, BasicNode>)> {
        Ok((self.applied, self.membership.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> StorageResult<Vec<Reply>> {
        let mut replies = Vec::new();
        for entry in entries {
            self.applied = Some(entry.log_id);
            let reply = match entry.payload {
                EntryPayload::Normal(command) => command.apply(&mut self.values),
                EntryPayload::Blank => Reply::Written,
                EntryPayload::Membership(membership) => {
                    self.membership = StoredMembership::new(self.applied, membership);
                    Reply::Written
                }
            };
            replies.push(reply);
        }
        Ok(replies)
    }

    async fn get_snapshot_builder(&mut self) -> NoSnapshots {
        NoSnapshots
    }

    async fn begin_receiving_snapshot(&mut self) -> StorageResult<SnapshotData> {
        Err(no_snapshots())
    }

    async fn install_snapshot(&mut self, _: &SnapshotMeta<u64, BasicNode>, _: SnapshotData) -> StorageResult<()> {
        Err(no_snapshots())
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<Types>>> {
        Ok(None)
    }
}

pub struct NoSnapshots;

impl RaftSnapshotBuilder<Types> for NoSnapshots {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<Types>> {
        Err(no_snapshots())
    }
}

pub fn no_snapshots() -> StorageError<u64> {
    StorageIOError::write(AnyError::error("this server keeps its whole log and has no snapshots")).into()
}

fn write_error(error: io::Error) -> StorageError<u64> {
    StorageIOError::write(&error).into()
}

/// A change of the vote or of the log.
#[derive(Serialize, Deserialize)]
enum Record {
    Vote(Vote<u64>),
    Append(Vec<Entry<Types>>),
    Truncate { from: u64 },
}

struct LogFile {
    file: File,
    vote: Option<Vote<u64>>,
    entries: BTreeMap<u64, Entry<Types>>,
}

impl LogFile {
    fn update(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Append(entries) => {
                self.entries.extend(entries.into_iter().map(|entry| (entry.log_id.index, entry)))
            }
            Record::Truncate { from } => self.entries.retain(|&index, _| index < from),
        }
    }
}

#[derive(Clone)]
pub struct Log(Arc<Mutex<LogFile>>);

impl Log {
    pub fn open(folder: &Path) -> io::Result<Self> {
        let (file, records) = recover(folder)?;
        let mut log = LogFile { file, vote: None, entries: BTreeMap::new() };
        records.into_iter().for_each(|record| log.update(record));
        Ok(Self(Arc::new(Mutex::new(log))))
    }

    /// Blocks until the record is durable.
    fn save(&self, record: Record) -> io::Result<()> {
        let mut log = self.0.lock().unwrap();
        log.file.write_all(encode(&record)?.as_bytes())?;
        log.file.sync_all()?;
        log.update(record);
        Ok(())
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> StorageResult<Vec<Entry<Types>>> {
        Ok(self.0.lock().unwrap().entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> StorageResult<LogState<Types>> {
        let last_log_id = self.0.lock().unwrap().entries.last_key_value().map(|(_, entry)| entry.log_id);
        Ok(LogState { last_purged_log_id: None, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn read_vote(&mut self) -> StorageResult<Option<Vote<u64>>> {
        Ok(self.0.lock().unwrap().vote)
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> StorageResult<()> {
        self.save(Record::Vote(*vote)).map_err(write_error)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> StorageResult<()>
    where
        I: IntoIterator<Item = Entry<Types>>,
    {
        self.save(Record::Append(entries.into_iter().collect())).map_err(write_error)?;
        callback.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> StorageResult<()> {
        self.save(Record::Truncate { from: from.index }).map_err(write_error)
    }

    async fn purge(&mut self, _: LogId<u64>) -> StorageResult<()> {
        Err(no_snapshots())
    }
}

/// Opens the log file and returns its records. Cuts off the last record if a crash tore it.
fn recover(folder: &Path) -> io::Result<(File, Vec<Record>)> {
    fs::create_dir_all(folder)?;
    let path = folder.join("log");
    let mut file = File::options().write(true).create(true).truncate(false).open(&path)?;
    let (mut records, mut length) = (Vec::new(), 0);
    for line in fs::read(&path)?.split_inclusive(|&byte| byte == b'\n') {
        let Some(record) = decode(line) else { break };
        records.push(record);
        length += line.len() as u64;
    }
    file.set_len(length)?;
    file.seek(SeekFrom::Start(length))?;
    file.sync_all()?;
    // The names of the file and of its folder must be durable too.
    for parent in folder.ancestors().take(2) {
        File::open(parent)?.sync_all()?;
    }
    Ok((file, records))
}

/// Each record is one line: a checksum, a space and JSON.
fn encode(record: &Record) -> io::Result<String> {
    let json = serde_json::to_string(record)?;
    Ok(format!("{} {json}\n", crc32fast::hash(json.as_bytes())))
}

fn decode(line: &[u8]) -> Option<Record> {
    let (checksum, json) = std::str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    serde_json::from_str(json).ok().filter(|_| checksum.parse() == Ok(crc32fast::hash(json.as_bytes())))
}
