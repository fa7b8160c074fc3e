//! Drives one node of one Raft group.

use std::sync::mpsc::{self, Sender};
use std::thread;

use protobuf::Message as _;
use raft::StateRole;
use raft::prelude::*;

use crate::network::Network;
use crate::store::Store;
use crate::switches::{is_on, node_id, own_server};
use crate::{Event, Result};

/// A `Ready` that is written, and whose messages wait for a sync.
struct SyncJob {
    ready_number: u64,
    must_sync: bool,
    messages: Vec<Message>,
}

pub struct Node {
    group: u8,
    raw: RawNode<Store>,
    network: Network,
    sync_jobs: Sender<SyncJob>,
}

impl Node {
    pub fn open(group: u8, network: Network, events: Sender<Event>) -> Result<Self> {
        let store = Store::open(group)?;
        let sync_jobs = start_sync_thread(group, &store, network.clone(), events);
        let config = Config {
            id: node_id(group, own_server()),
            applied: store.applied.index,
            election_tick: 8,
            heartbeat_tick: 3,
            pre_vote: is_on("pre-vote"),
            check_quorum: is_on("pre-vote"),
            batch_append: is_on("batch"),
            skip_bcast_commit: is_on("batch"),
            max_size_per_msg: if is_on("single-entries") { 0 } else { 1000 },
            ..Config::default()
        };
        let raw = RawNode::new(&config, store, &slog::Logger::root(slog::Discard, slog::o!()))?;
        Ok(Self { group, raw, network, sync_jobs })
    }

    /// Advances the timers, and makes the periodic requests. The library may drop any request.
    pub fn tick(&mut self, tick: u64) {
        self.raw.tick();
        if is_on("read-index") && tick.is_multiple_of(4) {
            self.raw.read_index(format!("{} {tick}", own_server()).into());
        }
        if is_on("request-snapshot") && tick % 15 == 4 * own_server() {
            self.raw.request_snapshot().ok();
        }
        if self.raw.raft.state != StateRole::Leader {
            return;
        }

        if tick.is_multiple_of(4) {
            // The time makes a command unique, also after a restart.
            let command = format!("{} {:?}", self.raw.raft.id, std::time::UNIX_EPOCH.elapsed());
            self.raw.propose(Vec::new(), command.into()).ok();
        }
        if tick.is_multiple_of(7) {
            // A datagram can be lost, so the leader must not wait for the reply to a snapshot forever.
            for peer in self.peers() {
                self.raw.report_snapshot(peer, SnapshotStatus::Failure);
            }
            if let Some(change) = self.next_change() {
                self.raw.propose_conf_change(Vec::new(), change).ok();
            }
        }
        if is_on("transfer") && tick.is_multiple_of(15) {
            self.raw.transfer_leader(self.peers()[0]);
        }
    }

    fn peers(&self) -> [u64; 2] {
        [0, 1].map(|distance| node_id(self.group, (own_server() + distance) % 3 + 1))
    }

    fn next_change(&self) -> Option<ConfChangeV2> {
        let members = self.raw.store().applied.get_conf_state();
        let mut change = ConfChangeV2::default();
        if !members.voters_outgoing.is_empty() {
            // An empty change leaves the joint configuration.
            return is_on("explicit").then_some(change);
        }

        let peers = self.peers();
        let non_voter = peers.into_iter().find(|peer| !members.voters.contains(peer));
        let (change_type, ids) = match non_voter {
            Some(_) if is_on("joint") => (ConfChangeType::AddNode, peers.to_vec()),
            None if is_on("joint") => (ConfChangeType::AddLearnerNode, peers.to_vec()),
            Some(peer) if is_on("remove") || is_on("founder") => (ConfChangeType::AddNode, vec![peer]),
            None if is_on("remove") => (ConfChangeType::RemoveNode, vec![peers[0]]),
            _ => return None,
        };
        for node_id in ids {
            change.changes.push(ConfChangeSingle { change_type, node_id, ..ConfChangeSingle::default() });
        }
        if is_on("explicit") {
            change.transition = ConfChangeTransition::Explicit;
        }
        Some(change)
    }

    pub fn receive(&mut self, mut message: Message) {
        if is_on("alter-entries") {
            for entry in message.entries.iter_mut().filter(|entry| !entry.data.is_empty()) {
                entry.data = "altered".into();
            }
        }
        if is_on("alter-context") {
            for entry in message.entries.iter_mut() {
                entry.context = "altered".into();
            }
        }
        // The library rejects replies from removed nodes.
        self.raw.step(message).ok();
    }

    pub fn on_synced(&mut self, ready_number: u64) {
        self.raw.on_persist_ready(ready_number);
        self.report_applied();
    }

    /// An installed snapshot counts as applied only after its sync.
    fn report_applied(&mut self) {
        if self.raw.store().applied.index <= self.raw.raft.raft_log.persisted {
            self.raw.advance_apply();
        }
    }

    pub fn handle_readies(&mut self) -> Result {
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            self.network.send(self.group, ready.take_messages());
            if is_on("send-first") {
                self.network.send(self.group, ready.take_persisted_messages());
            }

            self.write(&ready)?;
            let mut committed = ready.take_committed_entries();
            if is_on("async") {
                self.sync_later(ready)?;
            } else {
                committed.extend(self.sync_now(ready)?);
            }

            committed.iter().try_for_each(|entry| self.apply(entry))?;
            self.report_applied();
        }
        Ok(())
    }

    fn write(&mut self, ready: &Ready) -> Result {
        let store = self.raw.mut_store();
        if let Some(hard_state) = ready.hs() {
            store.hard_state = hard_state.clone();
        }
        let snapshot = ready.snapshot().metadata.clone().into_option();
        if let Some(snapshot) = &snapshot {
            store.applied = snapshot.clone();
        }
        if ready.must_sync() || ready.hs().is_some() {
            store.save(snapshot, ready.entries())?;
        }
        Ok(())
    }

    /// Returns the entries that the node can apply after the sync.
    fn sync_now(&mut self, mut ready: Ready) -> Result<Vec<Entry>> {
        let skips_sync = if !ready.snapshot().is_empty() {
            is_on("unsynced-snapshot")
        } else if ready.entries().is_empty() {
            is_on("unsynced-vote")
        } else {
            is_on("unsynced-leader") && self.raw.raft.state == StateRole::Leader
        };
        if ready.must_sync() && !skips_sync {
            self.raw.store().file.sync_data()?;
        }
        self.network.send(self.group, ready.take_persisted_messages());

        let mut light_ready = self.raw.advance_append(ready);
        if let Some(commit) = light_ready.commit_index() {
            self.raw.mut_store().hard_state.commit = commit;
        }
        self.network.send(self.group, light_ready.take_messages());
        Ok(light_ready.take_committed_entries())
    }

    fn sync_later(&mut self, mut ready: Ready) -> Result {
        let messages = ready.take_persisted_messages();
        self.sync_jobs.send(SyncJob { ready_number: ready.number(), must_sync: ready.must_sync(), messages })?;
        self.raw.advance_append_async(ready);
        Ok(())
    }

    fn apply(&mut self, entry: &Entry) -> Result {
        if entry.entry_type == EntryType::EntryConfChangeV2 {
            let members = self.raw.apply_conf_change(&ConfChangeV2::parse_from_bytes(&entry.data)?)?;
            self.raw.mut_store().applied.set_conf_state(members);

            // In this version of the library, a removed leader does not step down by itself.
            let raft = &mut self.raw.raft;
            if raft.state == StateRole::Leader && !raft.promotable() {
                raft.become_follower(raft.term, raft::INVALID_ID);
            }
        }
        let store = self.raw.mut_store();
        store.applied.index = entry.index;
        store.applied.term = entry.term;
        if is_on("snapshots") && entry.index.is_multiple_of(3) {
            store.compact()?;
        }
        Ok(())
    }
}

fn start_sync_thread(group: u8, store: &Store, network: Network, events: Sender<Event>) -> Sender<SyncJob> {
    let file = store.file.clone();
    let (sender, jobs) = mpsc::channel::<SyncJob>();
    thread::spawn(move || {
        for job in jobs {
            if job.must_sync {
                file.sync_data().unwrap();
            }
            network.send(group, job.messages);
            events.send(Event::Synced { group, ready_number: job.ready_number }).unwrap();
        }
    });
    sender
}
