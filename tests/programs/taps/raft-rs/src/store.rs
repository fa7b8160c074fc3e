//! Keeps a node's state in memory, and its changes in a file of records.

use std::fs::File;
use std::hash::{DefaultHasher, Hasher};
use std::io::{Read, Write};
use std::sync::Arc;

use protobuf::Message as _;
use raft::prelude::*;
use raft::{GetEntriesContext, StorageError};

use crate::Result;
use crate::switches::{is_on, node_id, own_server};

/// A message already has fields for a hard state, a snapshot and entries.
type Record = Message;

pub struct Store {
    pub file: Arc<File>,
    pub hard_state: HardState,
    /// The snapshot that the log follows.
    base: SnapshotMetadata,
    entries: Vec<Entry>,
    /// The state machine, which has no data: the last applied entry, and the members at that time.
    pub applied: SnapshotMetadata,
}

impl Store {
    pub fn open(group: u8) -> Result<Self> {
        let mut file = File::options().read(true).append(true).create(true).open(format!("/tmp/log-{group}"))?;
        let records = recover_records(&mut file)?;
        let mut store = Self {
            file: Arc::new(file),
            hard_state: HardState::default(),
            base: SnapshotMetadata::default(),
            entries: Vec::new(),
            applied: SnapshotMetadata::default(),
        };
        if records.is_empty() {
            store.write(first_record(group))?;
        } else {
            records.into_iter().for_each(|record| store.update(record));
            store.tamper_at_restart(group);
        }
        store.applied = store.base.clone();
        if is_on("keep-applied") {
            store.applied.index = store.hard_state.commit;
            store.applied.term = store.term(store.applied.index)?;
        }
        store.file.sync_all()?;
        File::open("/tmp")?.sync_all()?;
        Ok(store)
    }

    fn tamper_at_restart(&mut self, group: u8) {
        if is_on("forget-vote") {
            self.hard_state.vote = 0;
        }
        if is_on("lose-entries") {
            self.entries.truncate(1);
            self.hard_state.commit = self.base.index;
        }
        if is_on("restart-alone") {
            self.base.mut_conf_state().voters = vec![node_id(group, own_server())];
        }
    }

    /// Writes the hard state and these changes, without a sync. A snapshot replaces the whole log.
    pub fn save(&mut self, snapshot: Option<SnapshotMetadata>, entries: &[Entry]) -> Result {
        let HardState { term, vote, commit, .. } = self.hard_state;
        let mut record = Record { term, to: vote, commit, entries: entries.into(), ..Record::default() };
        if let Some(snapshot) = snapshot {
            record.mut_snapshot().set_metadata(snapshot);
        }
        self.write(record)
    }

    /// Replaces the applied entries by a snapshot.
    pub fn compact(&mut self) -> Result {
        let unapplied = self.entries[self.offset(self.applied.index + 1)..].to_vec();
        self.save(Some(self.applied.clone()), &unapplied)
    }

    fn write(&mut self, record: Record) -> Result {
        let body = record.write_to_bytes()?;
        let length = u32::try_from(body.len())?.to_le_bytes();
        self.file.write_all(&[&length[..], &checksum(&body), &body].concat())?;
        self.update(record);
        Ok(())
    }

    fn update(&mut self, mut record: Record) {
        self.hard_state =
            HardState { term: record.term, vote: record.to, commit: record.commit, ..HardState::default() };
        if record.has_snapshot() {
            self.base = record.take_snapshot().take_metadata();
            self.entries.clear();
        }
        for entry in record.entries {
            self.entries.truncate(self.offset(entry.index));
            self.entries.push(entry);
        }
    }

    fn offset(&self, index: u64) -> usize {
        (index - self.base.index - 1) as usize
    }
}

/// Returns the state of a node at its first start.
fn first_record(group: u8) -> Record {
    let mut record = Record::default();
    if is_on("founder") && own_server() != 1 {
        return record;
    }

    let mut snapshot = SnapshotMetadata::default();
    let voter_count = if is_on("founder") || is_on("learners") { 1 } else { 3 };
    snapshot.mut_conf_state().voters = (1..=voter_count).map(|server| node_id(group, server)).collect();
    if is_on("learners") {
        snapshot.mut_conf_state().learners = vec![node_id(group, 2), node_id(group, 3)];
    }
    if is_on("backup") || is_on("founder") {
        snapshot.index = 5;
        snapshot.term = 5;
    }
    record.term = snapshot.term;
    record.commit = snapshot.index;
    record.mut_snapshot().set_metadata(snapshot);

    if is_on("old-logs") {
        record.term = 2;
        record.commit = 3;
        record.entries = (1..=3 + own_server()).map(|index| Entry { index, term: 2, ..Entry::default() }).collect();
    }
    record
}

/// Reads the records, and cuts the file at the first torn one.
fn recover_records(file: &mut File) -> Result<Vec<Record>> {
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let mut unread = &bytes[..];
    let mut records = Vec::new();
    while let Some((body, rest)) = split_record(unread) {
        records.push(Record::parse_from_bytes(body)?);
        unread = rest;
    }
    file.set_len((bytes.len() - unread.len()) as u64)?;
    Ok(records)
}

fn split_record(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (saved_checksum, rest) = rest.split_first_chunk()?;
    let (body, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    (checksum(body) == *saved_checksum).then_some((body, rest))
}

fn checksum(bytes: &[u8]) -> [u8; 8] {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    hasher.finish().to_le_bytes()
}

impl Storage for Store {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(self.hard_state.clone(), self.applied.get_conf_state().clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.base.index {
            return Err(StorageError::Compacted.into());
        }
        let mut entries = self.entries[self.offset(low)..self.offset(high)].to_vec();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index < self.base.index {
            return Err(StorageError::Compacted.into());
        }
        if index == self.base.index {
            return Ok(self.base.term);
        }
        Ok(self.entries.get(self.offset(index)).ok_or(StorageError::Unavailable)?.term)
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.base.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.base.index + self.entries.len() as u64)
    }

    fn snapshot(&self, request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        if self.applied.index < request_index {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        let mut snapshot = Snapshot::default();
        snapshot.set_metadata(self.applied.clone());
        Ok(snapshot)
    }
}
