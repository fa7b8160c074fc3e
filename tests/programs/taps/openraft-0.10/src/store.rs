//! Keeps a node's state in memory, and its changes in journals.

use std::io;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::type_config::TypeConfigExt;
use openraft::type_config::alias::{EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf};
use openraft::{
    EntryPayload, LogIdOptionExt, LogState, RaftLogReader, RaftSnapshotBuilder, Snapshot, StoredMembership,
};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use crate::journal::Journal;
use crate::old_data;
use crate::switches::{is_on, node_id, own_server};
use crate::types::Types;

type Entry = EntryOf<Types>;
type LogId = LogIdOf<Types>;
type Vote = VoteOf<Types>;
/// The whole state machine, which has no data: the last applied entry, and the members at that time.
pub type Meta = SnapshotMetaOf<Types>;

#[derive(Serialize, Deserialize)]
enum Record {
    Vote(Vote),
    Append(Vec<Entry>),
    Truncate(u64),
    Purge(LogId),
    Commit(Option<LogId>),
    Snapshot(Meta),
}

#[derive(Default)]
struct State {
    vote: Option<Vote>,
    entries: Vec<Entry>,
    purged: Option<LogId>,
    committed: Option<LogId>,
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
    journal: Journal,
    state: Arc<Mutex<State>>,
    applied: Meta,
    /// With the switch `durable-apply`, this has each state of the state machine. It can be ahead of the saved log.
    applied_journal: Option<Journal>,
}

impl Store {
    pub fn open(group: u8) -> io::Result<Self> {
        let (journal, mut records) = Journal::open(&format!("log-{group}"))?;
        if is_on("wipe") && own_server() == 3 && !records.is_empty() {
            if is_on("announce") {
                println!("@raft store {} override", node_id(group, 3));
            }
            journal.clear()?;
            records.clear();
        }

        let mut store = Self { journal, state: Arc::default(), applied: Meta::default(), applied_journal: None };
        if records.is_empty() {
            first_records(group).into_iter().for_each(|record| store.write(record));
            store.journal.sync_blocking();
        } else {
            records.into_iter().for_each(|record| store.state().update(record));
            store.state().tamper_at_restart();
        }

        let mut states = vec![store.state().snapshot.clone()];
        if is_on("durable-apply") {
            let (journal, applied_states) = Journal::open::<Meta>(&format!("applied-{group}"))?;
            store.applied_journal = Some(journal);
            states.extend(applied_states);
        }
        store.applied = states.into_iter().max_by_key(|state| state.last_log_id).unwrap_or_default();
        Ok(store)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Changes the state. With the switch `lazy-flush`, the file gets the change only at the next sync.
    fn write(&self, record: Record) {
        let mut state = self.state();
        self.journal.add(&record);
        if !is_on("lazy-flush") {
            self.journal.flush();
        }
        state.update(record);
    }
}

/// Returns the state of a node at its first start.
fn first_records(group: u8) -> Vec<Record> {
    let vote = Record::Vote(old_data::vote());
    if is_on("backup") && (own_server() == 1 || !is_on("founder")) {
        vec![vote, Record::Snapshot(old_data::backup(group))]
    } else if is_on("old-logs") {
        vec![vote, Record::Append(old_data::log(group))]
    } else {
        Vec::new()
    }
}

pub fn snapshot(meta: Meta) -> SnapshotOf<Types, ()> {
    Snapshot { meta, snapshot: () }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> io::Result<Vec<Entry>> {
        Ok(self.state().entries.iter().filter(|entry| range.contains(&entry.log_id.index)).cloned().collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.state().vote)
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let state = self.state();
        let last_log_id = state.entries.last().map(|entry| entry.log_id).or(state.purged);
        Ok(LogState { last_purged_log_id: state.purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        self.write(Record::Vote(*vote));
        if !is_on("unsynced-vote") {
            self.journal.sync().await;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.state().committed)
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        if is_on("save-committed") {
            self.write(Record::Commit(committed));
        }
        Ok(())
    }

    async fn append<I: IntoIterator<Item = Entry>>(
        &mut self,
        entries: I,
        callback: IOFlushed<Types>,
    ) -> io::Result<()> {
        self.write(Record::Append(entries.into_iter().collect()));
        let journal = self.journal.clone();
        Types::spawn(async move {
            if is_on("early-callback") {
                callback.io_completed(Ok(()));
                journal.sync().await;
                return;
            }

            // The servers wait for different times, so two of them can commit an entry that the third has not saved.
            if is_on("lazy-flush") {
                sleep(Duration::from_millis(80 / own_server().pow(2))).await;
            }
            journal.sync().await;
            callback.io_completed(Ok(()));
        });
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        self.write(Record::Truncate(last.next_index()));
        self.journal.sync().await;
        Ok(())
    }

    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        // The library purges while it installs a snapshot. The snapshot must come first in the file, or a crash loses both.
        let is_applied_at_start = self.applied.last_log_id >= Some(last);
        while !is_applied_at_start && self.state().snapshot.last_log_id < Some(last) {
            sleep(Duration::from_millis(1)).await;
        }
        self.write(Record::Purge(last));
        Ok(())
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotData = ();
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembershipOf<Types>)> {
        Ok((self.applied.last_log_id, self.applied.last_membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            self.applied.last_log_id = Some(entry.log_id);
            if let EntryPayload::Membership(members) = entry.payload {
                self.applied.last_membership = StoredMembership::new(Some(entry.log_id), members);
            }
            if let Some(responder) = responder {
                responder.send(());
            }
        }

        if let Some(journal) = &self.applied_journal {
            journal.add(&self.applied);
            journal.sync().await;
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &Meta, (): ()) -> io::Result<()> {
        self.applied = meta.clone();
        self.write(Record::Snapshot(meta.clone()));
        if !is_on("unsynced-snapshot") {
            self.journal.sync().await;
        }
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, ()>>> {
        let meta = self.state().snapshot.clone();
        Ok(meta.last_log_id.is_some().then(|| snapshot(meta)))
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, ()>> {
        self.write(Record::Snapshot(self.applied.clone()));
        self.journal.sync().await;
        Ok(snapshot(self.applied.clone()))
    }
}
