//! Keeps a node's state in memory, and its changes in a file with one line of JSON for each.

use std::fs::File;
use std::io::{Cursor, Read, Write};
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    CommittedLeaderId, EmptyNode, Entry, EntryPayload, LogId, LogState, Membership, RaftLogReader, RaftSnapshotBuilder,
    Snapshot, SnapshotMeta, StorageError, StoredMembership, Vote,
};
use serde::{Deserialize, Serialize};

use crate::switches::{is_on, own_server};
use crate::{AnyResult, Types, founders};

type StorageResult<T> = Result<T, StorageError<u64>>;
type Meta = SnapshotMeta<u64, EmptyNode>;

/// The term of the entries from before the run.
pub const OLD_TERM: u64 = 2;
/// The leader of that term, which is no longer a member.
pub const OLD_LEADER: u64 = 9;

#[derive(Serialize, Deserialize)]
enum Record {
    Vote(Vote<u64>),
    Append(Vec<Entry<Types>>),
    Truncate(u64),
    Purge(LogId<u64>),
    Commit(Option<LogId<u64>>),
    Snapshot(Meta),
}

#[derive(Default)]
struct State {
    vote: Option<Vote<u64>>,
    entries: Vec<Entry<Types>>,
    purged: Option<LogId<u64>>,
    committed: Option<LogId<u64>>,
    snapshot: Meta,
}

impl State {
    fn update(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Append(entries) => self.entries.extend(entries),
            Record::Truncate(from) => self.entries.retain(|entry| entry.log_id.index < from),
            Record::Purge(last) => {
                self.entries.retain(|entry| entry.log_id.index > last.index);
                self.purged = Some(last);
            }
            Record::Commit(committed) => self.committed = committed,
            // The node can finish its own snapshot after it has installed a newer one.
            Record::Snapshot(meta) if meta.last_log_id < self.snapshot.last_log_id => {}
            Record::Snapshot(meta) => self.snapshot = meta,
        }
    }

    fn tamper_at_restart(&mut self) {
        if is_on("forget-vote") {
            self.vote = None;
        }
        if is_on("lose-entries") {
            self.entries.truncate(2);
        }
    }
}

#[derive(Clone)]
pub struct Store {
    file: Arc<File>,
    state: Arc<Mutex<State>>,
    /// The state machine, which has no data: the last applied entry, and the members at that time.
    applied: Meta,
}

impl Store {
    pub fn open(group: u8) -> AnyResult<Self> {
        let mut file = File::options().read(true).append(true).create(true).open(format!("/tmp/log-{group}"))?;
        let records = recover_records(&mut file)?;
        let store = Self { file: Arc::new(file), state: Arc::default(), applied: Meta::default() };
        if records.is_empty() {
            first_records(group).into_iter().for_each(|record| store.write(record));
        } else {
            records.into_iter().for_each(|record| store.state().update(record));
            store.state().tamper_at_restart();
        }
        store.file.sync_all()?;
        File::open("/tmp")?.sync_all()?;
        let applied = store.state().snapshot.clone();
        Ok(Self { applied, ..store })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn write(&self, record: Record) {
        let line = serde_json::to_string(&record).unwrap() + "\n";
        self.file.as_ref().write_all(line.as_bytes()).unwrap();
        self.state().update(record);
    }

    async fn sync(&self) {
        let file = self.file.clone();
        if is_on("async") {
            tokio::task::spawn_blocking(move || file.sync_data()).await.unwrap().unwrap();
        } else {
            file.sync_data().unwrap();
        }
    }
}

/// Reads the records, and cuts the file at the first torn one.
fn recover_records(file: &mut File) -> AnyResult<Vec<Record>> {
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let mut records = Vec::new();
    let mut intact_length = 0;
    for line in String::from_utf8_lossy(&bytes).split_inclusive('\n') {
        let Some(Ok(record)) = line.strip_suffix('\n').map(serde_json::from_str) else { break };
        records.push(record);
        intact_length += line.len() as u64;
    }
    file.set_len(intact_length)?;
    Ok(records)
}

/// Returns the state of a node at its first start.
fn first_records(group: u8) -> Vec<Record> {
    let vote = Record::Vote(Vote::new_committed(OLD_TERM, OLD_LEADER));
    if is_on("backup") && (own_server() == 1 || !is_on("founder")) {
        return vec![vote, Record::Snapshot(backup(group))];
    }
    if is_on("old-logs") {
        let members = Membership::new(vec![founders(group)], ());
        let mut entries = vec![Entry { log_id: LogId::default(), payload: EntryPayload::Membership(members) }];
        for index in 1..=3 + own_server() {
            entries.push(Entry { log_id: old_log_id(index), payload: EntryPayload::Blank });
        }
        return vec![vote, Record::Append(entries)];
    }
    Vec::new()
}

fn old_log_id(index: u64) -> LogId<u64> {
    LogId::new(CommittedLeaderId::new(OLD_TERM, OLD_LEADER), index)
}

/// Returns a snapshot from before the run.
pub fn backup(group: u8) -> Meta {
    let last_log_id = Some(old_log_id(5));
    let last_membership = StoredMembership::new(last_log_id, Membership::new(vec![founders(group)], ()));
    Meta { last_log_id, last_membership, snapshot_id: "backup".into() }
}

/// Adds enough data for two chunks.
pub fn snapshot(meta: Meta) -> Snapshot<Types> {
    Snapshot { meta, snapshot: Box::new(Cursor::new(vec![0; 8])) }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> StorageResult<Vec<Entry<Types>>> {
        Ok(self.state().entries.iter().filter(|entry| range.contains(&entry.log_id.index)).cloned().collect())
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> StorageResult<LogState<Types>> {
        let state = self.state();
        let last_log_id = state.entries.last().map(|entry| entry.log_id).or(state.purged);
        Ok(LogState { last_purged_log_id: state.purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn read_vote(&mut self) -> StorageResult<Option<Vote<u64>>> {
        Ok(self.state().vote)
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> StorageResult<()> {
        self.write(Record::Vote(*vote));
        if !is_on("unsynced-vote") {
            self.sync().await;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> StorageResult<Option<LogId<u64>>> {
        Ok(self.state().committed)
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> StorageResult<()> {
        if is_on("save-committed") {
            self.write(Record::Commit(committed));
        }
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> StorageResult<()>
    where
        I: IntoIterator<Item = Entry<Types>>,
    {
        self.write(Record::Append(entries.into_iter().collect()));
        let store = self.clone();
        tokio::spawn(async move {
            if is_on("early-callback") {
                callback.log_io_completed(Ok(()));
                store.sync().await;
            } else {
                store.sync().await;
                callback.log_io_completed(Ok(()));
            }
        });
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> StorageResult<()> {
        self.write(Record::Truncate(from.index));
        self.sync().await;
        Ok(())
    }

    async fn purge(&mut self, last: LogId<u64>) -> StorageResult<()> {
        // The library purges while it installs a snapshot. The snapshot must come first in the file, or a crash loses both.
        while self.state().snapshot.last_log_id < Some(last) {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        self.write(Record::Purge(last));
        Ok(())
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> StorageResult<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        Ok((self.applied.last_log_id, self.applied.last_membership.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> StorageResult<Vec<()>> {
        let mut replies = Vec::new();
        for entry in entries {
            self.applied.last_log_id = Some(entry.log_id);
            if let EntryPayload::Membership(members) = entry.payload {
                self.applied.last_membership = StoredMembership::new(Some(entry.log_id), members);
            }
            replies.push(());
        }
        Ok(replies)
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> StorageResult<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &Meta, _: Box<Cursor<Vec<u8>>>) -> StorageResult<()> {
        self.applied = meta.clone();
        self.write(Record::Snapshot(meta.clone()));
        if !is_on("unsynced-snapshot") {
            self.sync().await;
        }
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<Types>>> {
        let meta = self.state().snapshot.clone();
        Ok(meta.last_log_id.is_some().then(|| snapshot(meta)))
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<Types>> {
        self.applied.snapshot_id = format!("{:?}", self.applied.last_log_id);
        self.write(Record::Snapshot(self.applied.clone()));
        self.sync().await;
        Ok(snapshot(self.applied.clone()))
    }
}
