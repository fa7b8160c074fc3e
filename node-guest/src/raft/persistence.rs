//! Tracks which writes are durable, and holds back the messages that depend on the others.
//!
//! The core does no I/O. It asks its caller, the *shell*, to write and to sync, and records each request here. A
//! *ticket* is the sequence number of a sync. Three things become durable: the *hard state* (term and vote), the log,
//! and snapshots.
//!
//! One sync runs at a time, and all writes during it share the next one. So a slow disk causes larger batches, not a
//! longer queue.
//!
//! A message waits here until the current hard state is durable. An acknowledgement of entries does not wait for them
//! as a message, because they could be truncated meanwhile. The follower instead creates it when the durable index
//! grows:
//!
//! ```text
//! event                             log ends at   running sync covers   durable
//!                                   5                                   5
//! append 6 and 7; sync 1 starts     7             7                     5
//! a new leader replaces entry 7     7             6                     5
//! sync 1 ends; sync 2 starts        7             7                     6
//! sync 2 ends                       7                                   7
//! ```
//!
//! Sync 1 has saved the old entry 7, so it must not count for the new one.

use super::entry::Position;
use super::message::Message;
use super::node::{Raft, State};
use super::note::Note;
use super::output::{HardState, Output};
use super::{Index, Micros, NodeId, Ticket};

/// The state of a node's writes and syncs.
#[derive(Clone, Debug)]
pub(super) struct Persistence {
    /// The ticket of the next sync.
    next_ticket: Ticket,
    syncing: Option<RunningSync>,
    /// Whether anything was written that no sync covers yet.
    dirty: bool,
    /// The hard state as last written.
    written: HardState,
    /// The hard state that the last completed sync covered.
    durable: HardState,
    /// The last index up to which the log in memory is durable.
    durable_last: Index,
    /// The end of a snapshot that was written, and that no sync covers yet.
    snapshot: Option<Position>,
    held: Vec<HeldMessage>,
}

/// A sync in progress, and the state that it will make durable.
#[derive(Clone, Debug)]
struct RunningSync {
    ticket: Ticket,
    /// The time at which the node requested it.
    started_at: Micros,
    hard_state: HardState,
    last: Index,
    snapshot: Option<Position>,
}

/// A message that waits for the sync with this ticket.
#[derive(Clone, Debug)]
struct HeldMessage {
    ticket: Ticket,
    to: NodeId,
    message: Message,
}

/// The state that a sync has made durable. A field is `None` if the sync did not change it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct NewlyDurable {
    /// The new term and vote.
    pub(super) hard_state: Option<HardState>,
    /// The new last durable index.
    pub(super) last: Option<Index>,
    /// The last entry of the new snapshot.
    pub(super) snapshot: Option<Position>,
}

impl Persistence {
    /// Starts from the state that recovery has read, all of which is durable.
    pub(super) fn new(hard_state: HardState, last: Index) -> Self {
        Self {
            next_ticket: 1,
            syncing: None,
            dirty: false,
            written: hard_state,
            durable: hard_state,
            durable_last: last,
            snapshot: None,
            held: Vec::new(),
        }
    }

    /// The last index of the log that is durable.
    pub(super) fn durable_last(&self) -> Index {
        self.durable_last
    }

    /// Whether this is the hard state on disk.
    pub(super) fn is_durable(&self, hard_state: HardState) -> bool {
        self.durable == hard_state
    }

    /// Records the hard state as written. Returns whether it has changed, in which case the caller must output the
    /// write.
    pub(super) fn write_hard_state(&mut self, hard_state: HardState) -> bool {
        let changed = self.written != hard_state;
        self.written = hard_state;
        self.dirty |= changed;
        changed
    }

    /// Records that an entry was written at the end of the log.
    pub(super) fn write_entry(&mut self) {
        self.dirty = true;
    }

    /// Records that the log has lost the entries from `from` on.
    ///
    /// Other entries will take these indexes. Neither a completed sync nor the running one covers them.
    pub(super) fn write_truncate(&mut self, from: Index) {
        self.dirty = true;
        let kept = from - 1;
        self.durable_last = self.durable_last.min(kept);
        if let Some(syncing) = &mut self.syncing {
            syncing.last = syncing.last.min(kept);
        }
    }

    /// Records that a snapshot up to `last` was written.
    pub(super) fn write_snapshot(&mut self, last: Position) {
        assert!(!self.is_snapshotting(), "one snapshot at a time");
        self.dirty = true;
        self.snapshot = Some(last);
    }

    /// Whether a snapshot was written that is not durable yet.
    pub(super) fn is_snapshotting(&self) -> bool {
        self.snapshot.is_some() || self.syncing.as_ref().is_some_and(|syncing| syncing.snapshot.is_some())
    }

    /// Returns the start time of the running sync, if there is one.
    pub(super) fn syncing_since(&self) -> Option<Micros> {
        self.syncing.as_ref().map(|syncing| syncing.started_at)
    }

    /// Starts a sync and returns its ticket, if there are new writes and no sync is running. The log ends at `last`.
    pub(super) fn begin_sync(&mut self, last: Index, now: Micros) -> Option<Ticket> {
        if !self.dirty || self.syncing.is_some() {
            return None;
        }

        let ticket = self.next_ticket;
        self.next_ticket += 1;
        self.dirty = false;
        let snapshot = self.snapshot.take();
        self.syncing = Some(RunningSync { ticket, started_at: now, hard_state: self.written, last, snapshot });
        Some(ticket)
    }

    /// Records the success of the running sync.
    pub(super) fn complete(&mut self, ticket: Ticket) -> NewlyDurable {
        let Some(done) = self.syncing.take().filter(|syncing| syncing.ticket == ticket) else {
            panic!("sync {ticket} ended, but is not the one under way");
        };
        // The sync covers all earlier writes, and each truncation has lowered both indexes alike.
        assert!(done.last >= self.durable_last, "a sync never makes less durable");

        let mut completed = NewlyDurable { hard_state: None, last: None, snapshot: done.snapshot };
        if done.hard_state != self.durable {
            self.durable = done.hard_state;
            completed.hard_state = Some(done.hard_state);
        }
        if done.last != self.durable_last {
            self.durable_last = done.last;
            completed.last = Some(done.last);
        }
        completed
    }

    /// Returns the sync that will make the hard state `current` durable, or `None` if it is durable already.
    ///
    /// Comparing values is enough, because a hard state never recurs: the term only grows, and has at most one vote.
    pub(super) fn ticket_to_await(&self, current: HardState) -> Option<Ticket> {
        if current == self.durable {
            return None;
        }
        match &self.syncing {
            Some(syncing) if syncing.hard_state == current => Some(syncing.ticket),
            _ => Some(self.next_ticket),
        }
    }

    /// Holds a message until a ticket completes.
    pub(super) fn hold(&mut self, ticket: Ticket, to: NodeId, message: Message) {
        self.held.push(HeldMessage { ticket, to, message });
    }

    /// Takes out the messages that waited for `ticket`, or an earlier one, in the order in which they were held.
    pub(super) fn release(&mut self, ticket: Ticket) -> impl Iterator<Item = (NodeId, Message)> {
        self.held.extract_if(.., move |held| held.ticket <= ticket).map(|held| (held.to, held.message))
    }

    /// Drops the held messages, because their role or term has ended.
    pub(super) fn drop_held(&mut self) {
        self.held.clear();
    }
}

impl Raft {
    /// Handles a successful sync: sends the messages that waited for it, and lets the role act on the durable state.
    pub(super) fn on_synced(&mut self, ticket: Ticket) {
        let acknowledgeable_before = self.verified_and_durable();
        let sync_started_at = self.persistence.syncing_since().unwrap_or(self.now);
        let completed = self.persistence.complete(ticket);

        // The notes come first. The checkers must learn of a durable vote before they see the message that grants it.
        if let Some(hard_state) = completed.hard_state {
            self.note(Note::HardState(hard_state));
        }
        if let Some(last) = completed.last {
            self.note(Note::Durable { last });
        }
        if let Some(last) = completed.snapshot {
            self.on_snapshot_durable(last);
        }

        for (to, message) in self.persistence.release(ticket) {
            self.outputs.push_back(Output::Send { to, message });
        }
        let has_saved_vote = completed.hard_state == Some(self.hard_state) && self.vote().is_some();
        if has_saved_vote {
            self.extend_election_timer(sync_started_at);
        }

        match self.state {
            State::Follower(_) => self.acknowledge_beyond(acknowledgeable_before),
            State::PreCandidate(_) => {}
            State::Candidate(_) => self.count_own_vote(),
            State::Leader(_) => self.advance_leader_commit(),
        }
    }

    /// Restarts the election timer when this node's vote is durable, and adds the duration of that sync.
    ///
    /// The election also waits for the disks of the other voters, and this node's disk is the best estimate of them.
    /// Without the extra time, no election could finish where a sync takes longer than the timeout.
    fn extend_election_timer(&mut self, sync_started_at: Micros) {
        if self.leader().is_none() {
            let sync_duration = self.now.saturating_sub(sync_started_at);
            self.deadline = self.now.saturating_add(self.election_timeout_us).saturating_add(sync_duration);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::message::Body;
    use super::*;

    fn hard(term: u64) -> HardState {
        HardState { term, vote: None }
    }

    fn message(term: u64) -> Message {
        Message { term, body: Body::RequestVoteReply { granted: true } }
    }

    #[test]
    fn what_gathers_during_a_sync_shares_the_next() {
        let mut disk = Persistence::new(hard(1), 0);
        assert_eq!(disk.begin_sync(0, 0), None);
        disk.write_entry();
        assert_eq!(disk.begin_sync(1, 0), Some(1));
        disk.write_entry();
        assert_eq!(disk.begin_sync(2, 0), None);
        disk.write_entry();
        assert_eq!(disk.complete(1), NewlyDurable { hard_state: None, last: Some(1), snapshot: None });
        assert_eq!(disk.begin_sync(3, 0), Some(2));
        assert_eq!(disk.complete(2), NewlyDurable { hard_state: None, last: Some(3), snapshot: None });
        assert_eq!(disk.begin_sync(3, 0), None);
    }

    #[test]
    fn a_truncate_during_a_sync_takes_back_what_it_covers() {
        let mut disk = Persistence::new(hard(1), 5);
        disk.write_entry();
        disk.write_entry();
        assert_eq!(disk.begin_sync(7, 0), Some(1));
        // 6 and 7 are on their way; 6 is replaced, then 5 too.
        disk.write_truncate(6);
        disk.write_entry();
        disk.write_truncate(5);
        assert_eq!(disk.durable_last(), 4);
        assert_eq!(disk.complete(1), NewlyDurable { hard_state: None, last: None, snapshot: None });
        disk.write_entry();
        assert_eq!(disk.begin_sync(5, 0), Some(2));
        assert_eq!(disk.complete(2), NewlyDurable { hard_state: None, last: Some(5), snapshot: None });
    }

    #[test]
    fn a_message_waits_for_the_ticket_that_covers_its_hard_state() {
        let mut disk = Persistence::new(hard(1), 0);
        assert_eq!(disk.ticket_to_await(hard(1)), None);
        assert!(disk.write_hard_state(hard(2)));
        assert!(!disk.write_hard_state(hard(2)));
        assert_eq!(disk.ticket_to_await(hard(2)), Some(1));
        disk.begin_sync(0, 0);
        assert_eq!(disk.ticket_to_await(hard(2)), Some(1));
        disk.hold(1, 7, message(2));
        disk.write_hard_state(hard(3));
        assert_eq!(disk.ticket_to_await(hard(3)), Some(2));
        disk.hold(2, 8, message(3));
        disk.complete(1);
        assert_eq!(disk.release(1).collect::<Vec<_>>(), [(7, message(2))]);
        disk.begin_sync(0, 0);
        assert_eq!(disk.complete(2).hard_state, Some(hard(3)));
        assert_eq!(disk.release(2).collect::<Vec<_>>(), [(8, message(3))]);
    }

    #[test]
    #[should_panic(expected = "sync 2 ended, but is not the one under way")]
    fn tickets_complete_in_order() {
        let mut disk = Persistence::new(hard(1), 0);
        disk.write_entry();
        disk.begin_sync(1, 0);
        disk.complete(2);
    }
}
