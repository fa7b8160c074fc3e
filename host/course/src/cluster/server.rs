//! The inferred state of one server of a student's Raft, and of the *service* that reads its `applyCh`.
//!
//! raftbox sees only RPCs, which do not show a server's state exactly. So there are three logs: the server must have
//! `acknowledged`, probably has `log`, and can have any log that `received` or `snapshot_log` allows. Rules use the
//! bounds. The probable state goes into *notes*, the reports of state that raftbox's general checks of Raft read.
//!
//! A [`Tip`] is the last entry of a log, and stands for that log. A [`JournalLine`] describes one step to the student,
//! and a [`Proven`] value comes with the line that proves it. A *place* is a line in the student's code.

use super::rpcs::{PersistedState, RunningHandler};
use crate::journal::{JournalLine, Proven};
use crate::logs::Tip;
use crate::record::SourcePlace;
use raftbox_abi::note::Role;
use raftbox_event::{Micros, NodeId};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct LabServer {
    pub(super) boots: u32,
    pub(super) is_up: bool,
    pub(super) is_killed: bool,

    // Its probable state.
    pub(super) role: Role,
    pub(super) term: u64,
    pub(super) vote: NodeId,
    pub(super) log: Tip,
    pub(super) commit: u64,
    pub(super) applied: u64,

    /// The lowest term that it can have now.
    pub(super) least_term: Proven<u64>,
    /// The lowest term that it can have saved, and so must have after a crash.
    pub(super) saved_term: Proven<u64>,
    /// The value of `saved_term` at its last start.
    pub(super) boot_term: Proven<u64>,
    /// The newest term in which a leader's request has reached it.
    pub(super) newest_leader_term: u64,
    /// The entries that it has acknowledged, without those that a newer leader may have replaced.
    pub(super) acknowledged: Proven<Tip>,
    /// For each term, the index up to which it can have had the log of that term's leader.
    pub(super) received: BTreeMap<u64, u64>,
    /// The log that it can have from a snapshot.
    pub(super) snapshot_log: Tip,

    /// Whether it has ever used its persister.
    pub(super) has_saved: bool,
    /// Its saved state before an entry first reached it, by term and index.
    pub(super) saved_before_entry: BTreeMap<(u64, u64), PersistedState>,
    /// Its saved state before a candidate first asked it, by term and candidate.
    pub(super) saved_before_vote: BTreeMap<(u64, NodeId), PersistedState>,
    /// The servers that its saved vote can name. Some Rafts keep an old vote in a new term, or save the leader as their
    /// vote.
    pub(super) possible_saved_votes: BTreeSet<NodeId>,

    /// The handlers that run, by their numbers.
    pub(super) handlers: BTreeMap<u64, RunningHandler>,
    /// The place where its lock was taken, if it was held when the last handler began.
    pub(super) locked_at: Option<SourcePlace>,
    pub(super) last_call_place: Option<SourcePlace>,
    /// The number of commands that `Start` has accepted.
    pub(super) commands_started: u64,
    pub(super) service: LabService,
    /// The last snapshot that it got from a leader.
    pub(super) installed: Option<SnapshotStep>,
    /// The last snapshot that its service has taken.
    pub(super) compacted: Option<SnapshotStep>,
}

impl LabServer {
    pub(super) fn new() -> Self {
        // A `votedFor` that was never set is 0 in Go, which looks like a vote for the first server.
        Self { possible_saved_votes: [1].into(), ..Self::default() }
    }

    /// Resets the volatile state. `vote` is its vote in its saved term.
    pub(super) fn boot(&mut self, vote: NodeId) {
        self.boots += 1;
        self.is_up = true;
        self.is_killed = false;
        self.role = Role::Follower;
        self.term = self.saved_term.value;
        self.vote = vote;
        self.commit = 0;
        self.applied = 0;
        self.least_term = self.saved_term.clone();
        self.boot_term = self.saved_term.clone();
        self.service = LabService { awaits_first_command: self.boots > 1, ..LabService::default() };
    }

    pub(super) fn crash(&mut self) {
        self.is_up = false;
        self.handlers.clear();
        self.locked_at = None;
    }

    /// Records that it has been in a term.
    pub(super) fn was_in_term(&mut self, term: u64, proof: &JournalLine) {
        if term > self.least_term.value {
            self.least_term = Proven { value: term, proof: Some(proof.clone()) };
        }
    }

    /// Records that it has accepted a request of a term, so it must have saved that term (figure 2, Persistent state).
    pub(super) fn accepted_in_term(&mut self, term: u64, proof: &JournalLine) {
        self.was_in_term(term, proof);
        if term > self.saved_term.value {
            self.saved_term = Proven { value: term, proof: Some(proof.clone()) };
        }
    }

    /// Returns its last snapshot from a leader, and that from its service.
    pub(super) fn snapshots(&self) -> impl Iterator<Item = &SnapshotStep> {
        self.installed.iter().chain(&self.compacted)
    }

    pub(super) fn newest_snapshot(&self) -> Option<&SnapshotStep> {
        self.snapshots().max_by_key(|snapshot| snapshot.line.number)
    }
}

/// The step in which a server has got a snapshot, from a leader or from its service.
#[derive(Clone, Debug)]
pub(super) struct SnapshotStep {
    pub(super) index: u64,
    /// Its line, with the place of the function that got it.
    pub(super) line: JournalLine,
    /// The step in which its sender has taken it, or has sent it with a wrong term.
    pub(super) origin: Option<JournalLine>,
}

impl SnapshotStep {
    /// Returns the lines of its origin and of itself.
    pub(super) fn lines(&self) -> impl Iterator<Item = &JournalLine> {
        self.origin.iter().chain([&self.line])
    }
}

/// The service above a server, in one boot. Each message without a command counts as a snapshot here.
#[derive(Debug, Default)]
pub(super) struct LabService {
    /// The index of the last command that it got.
    pub(super) last_index: u64,
    /// The highest index of a command that it got.
    pub(super) highest_index: u64,
    /// The highest index of a snapshot that it got.
    pub(super) snapshot_index: Option<u64>,
    /// The lines of the last snapshot, of the last command, and of the restart.
    pub(super) last_snapshot: Option<JournalLine>,
    pub(super) last_command: Option<JournalLine>,
    pub(super) restart: Option<JournalLine>,
    /// The number of messages that it got.
    pub(super) messages: u64,
    /// Whether a message has come out of order, or is of no use to it.
    pub(super) got_wrong_message: bool,
    /// Whether it got a snapshot after the last command.
    pub(super) has_new_snapshot: bool,
    /// Whether it has got no command since a restart. It reads the saved snapshot itself, so any index can be next.
    pub(super) awaits_first_command: bool,
    /// Whether a request with a snapshot has reached its Raft.
    pub(super) was_offered_snapshot: bool,
    /// The sends that wait, by goroutine.
    pub(super) sends: BTreeMap<u64, WaitingSend>,
    pub(super) last_send_place: Option<SourcePlace>,
}

impl LabService {
    /// Returns the last index in its state, unless a snapshot hides that.
    pub(super) fn known_index(&self) -> Option<u64> {
        if self.has_new_snapshot || self.awaits_first_command { None } else { Some(self.highest_index) }
    }

    /// Returns the place to name for a wrong message.
    pub(super) fn place(&self) -> SourcePlace {
        self.last_send_place.clone().unwrap_or_else(|| "applyCh".into())
    }
}

/// A send on `applyCh` that the service has not received yet.
#[derive(Debug)]
pub(super) struct WaitingSend {
    pub(super) at: Micros,
    pub(super) place: SourcePlace,
    /// The place where its goroutine took the lock, if it holds it.
    pub(super) lock: Option<SourcePlace>,
}
