//! Counts the elections, rejections and waits in a student's Raft, so that `diagnosis` can explain a lack of progress.
//!
//! `LabCluster` calls [`ProgressStats`] for each request, reply and election. A fault excuses a cluster that makes no
//! progress, so most counts begin anew at each fault. The *tester* is the course's own test code. Its cleanup after a
//! test stops all servers, which looks like faults too. A `place` is a line in the student's code.

use super::rpcs::{RpcKind, RpcRequest};
use crate::logs::Tip;
use crate::record::SourcePlace;
pub(super) use raftbox_check::duties::LONG_WAIT;
use raftbox_check::duties::Rejections;
use raftbox_event::{Micros, NodeId, node_index};
use raftbox_explain::failure::FailureAccount;
use raftbox_observe::EventRef;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The tester waits this long for an agreement.
pub(super) const TESTER_TIMEOUT: Micros = 10_000_000;
/// The tester ends a cluster within this time after a failure.
const CLEANUP_TIME: Micros = 300_000;
/// An election is early if its server has heard from the leader within this time.
const EARLY_ELECTION: Micros = 120_000;
/// A pause of the leader from this length on can cause an election.
const LONG_SILENCE: Micros = 150_000;

/// A series of rejected requests, with which a leader searches for the last entry that a follower shares (section 5.3).
#[derive(Clone, Debug, Default)]
pub(super) struct Backtracking {
    /// The time of the first rejection.
    pub(super) began: Micros,
    /// The time of the last rejection.
    pub(super) latest: Micros,
    /// Whether the follower has accepted a request after that.
    is_over: bool,
    pub(super) rejections: Rejections,
    pub(super) place: SourcePlace,
    /// The number of snapshots between the rejections, and the last one.
    pub(super) snapshots: u64,
    pub(super) last_snapshot: Option<Arc<RpcRequest>>,
}

/// The last request of a leader to a server.
pub(super) struct LeaderContact {
    pub(super) at: Micros,
    leader: NodeId,
    term: u64,
}

/// A time in which a leader sent nothing to a follower.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LeaderSilence {
    pub(super) time: Micros,
    pub(super) leader: NodeId,
}

/// The time for which a server held its lock during calls. The places are those of the last call, and of its `Lock`.
#[derive(Clone)]
pub(super) struct LockedCalls {
    pub(super) time: Micros,
    pub(super) place: SourcePlace,
    pub(super) lock: SourcePlace,
}

/// A server's commit index, and the time since which it has known that.
#[derive(Clone, Copy)]
pub(super) struct KnownCommit {
    pub(super) index: u64,
    pub(super) since: Micros,
}

/// The last event and the diagnosis before the latest faults. The tester's cleanup looks like faults, and must not hide
/// a lack of progress.
pub(super) struct BeforeFaults {
    pub(super) event: EventRef,
    pub(super) diagnosis: Option<FailureAccount>,
}

/// The counts of one cluster since its last fault.
#[derive(Default)]
pub(super) struct ProgressStats {
    /// The time of the last fault.
    pub(super) since: Micros,
    pub(super) elections: u64,
    pub(super) leaders: u64,
    pub(super) denied_votes: u64,
    /// The number of [early](EARLY_ELECTION) elections, and the shortest time from a leader's request to one of them.
    pub(super) early_elections: u64,
    pub(super) shortest_timeout: Option<Micros>,
    /// The number of elections after a [silence](LONG_SILENCE), and the longest silence.
    pub(super) silences: u64,
    pub(super) longest_silence: LeaderSilence,
    /// The last request of a leader to each follower.
    pub(super) contacts: BTreeMap<NodeId, LeaderContact>,
    /// The time at which each follower last accepted an `AppendEntries`.
    accepted_at: BTreeMap<NodeId, Micros>,
    pub(super) commits: BTreeMap<NodeId, KnownCommit>,
    /// The time at which a majority last got a new entry.
    pub(super) committed_at: Micros,
    /// The first entry from `Start` that is not sent yet, with its time.
    pub(super) first_unsent: Option<(Micros, Tip)>,

    // The remaining fields are not reset at a fault.
    /// By leader, term and follower.
    pub(super) backtracking: BTreeMap<(NodeId, u64, NodeId), Backtracking>,
    pub(super) locked_calls: BTreeMap<NodeId, LockedCalls>,
    /// Whether any follower has accepted an `AppendEntries`.
    pub(super) has_acknowledgement: bool,
    pub(super) before_faults: Option<BeforeFaults>,
}

impl ProgressStats {
    /// Begins the counts anew, at a fault.
    pub(super) fn restart(&mut self, now: Micros) {
        let Self { backtracking, locked_calls, has_acknowledgement, before_faults, .. } = std::mem::take(self);
        *self = Self { since: now, backtracking, locked_calls, has_acknowledgement, before_faults, ..Self::default() };
    }

    /// Whether the last fault is so recent that it can be a part of the tester's cleanup.
    pub(super) fn may_be_in_cleanup(&self, now: Micros) -> bool {
        now <= self.since + CLEANUP_TIME
    }

    /// Returns the state before the tester's cleanup, if the test has ended with one.
    pub(super) fn before_cleanup(&self, now: Micros, is_over: bool) -> Option<&BeforeFaults> {
        if is_over || self.may_be_in_cleanup(now) { self.before_faults.as_ref() } else { None }
    }

    pub(super) fn request_sent(&mut self, now: Micros, request: &RpcRequest) {
        if matches!(request.kind, RpcKind::Append | RpcKind::Snapshot) {
            self.contacts.insert(request.to, LeaderContact { at: now, leader: request.from, term: request.term });
            self.first_unsent.take_if(|(_, entry)| request.tip >= *entry);
            self.learn_commit(request.from, request.commit, now);
        }
    }

    fn learn_commit(&mut self, id: NodeId, index: u64, now: Micros) {
        if self.commits.get(&id).is_none_or(|known| index > known.index) {
            self.commits.insert(id, KnownCommit { index, since: now });
        }
    }

    pub(super) fn request_answered(
        &mut self,
        now: Micros,
        request: &Arc<RpcRequest>,
        is_accepted: bool,
        reply_term: u64,
    ) {
        let key = (request.from, request.term, request.to);
        match request.kind {
            RpcKind::Vote if !is_accepted => self.denied_votes += 1,
            RpcKind::Append if is_accepted => {
                self.accepted_at.insert(request.to, now);
                self.learn_commit(request.to, request.commit.min(request.tip.index), now);
                self.backtracking.entry(key).and_modify(|search| search.is_over = true);
            }
            // A rejection with a newer term is not about the log.
            RpcKind::Append if reply_term <= request.term => {
                let index = request.prev.index;
                if self.backtracking.get(&key).is_some_and(|old| old.is_over || now > old.latest + TESTER_TIMEOUT) {
                    self.backtracking.remove(&key);
                }
                let search = self.backtracking.entry(key).or_insert_with(|| {
                    let place = request.place.clone();
                    Backtracking { began: now, place, ..Backtracking::default() }
                });
                search.latest = now;
                search.rejections.add(index);
            }
            RpcKind::Snapshot if let Some(search) = self.backtracking.get_mut(&key) => {
                search.snapshots += 1;
                search.last_snapshot = Some(Arc::clone(request));
            }
            _ => {}
        }
    }

    /// A server begins an election. `terms` has the term of each server.
    pub(super) fn election_began(&mut self, now: Micros, id: NodeId, terms: &[u64]) {
        self.elections += 1;
        if let Some(timeout) = self.accepted_at.remove(&id).map(|at| now - at)
            && timeout < EARLY_ELECTION
        {
            self.early_elections += 1;
            self.shortest_timeout = Some(self.shortest_timeout.map_or(timeout, |shortest| shortest.min(timeout)));
            return;
        }

        let Some(LeaderContact { at, leader, term }) = self.contacts.remove(&id) else { return };
        // A leader that has learned of a newer term is right to be silent, so that silence does not count.
        if terms[node_index(leader)] == term && terms[node_index(id)] == term + 1 {
            let silence = LeaderSilence { time: now - at, leader };
            self.silences += u64::from(silence.time >= LONG_SILENCE);
            self.longest_silence = self.longest_silence.max(silence);
        }
    }

    /// A call has returned during which its goroutine held the lock.
    pub(super) fn lock_held(&mut self, time: Micros, request: &RpcRequest, lock: &SourcePlace) {
        let time = time + self.locked_calls.get(&request.from).map_or(0, |earlier| earlier.time);
        self.locked_calls.insert(request.from, LockedCalls { time, place: request.place.clone(), lock: lock.clone() });
    }
}
