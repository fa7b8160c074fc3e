//! The Raft algorithm: elections and log replication, with fixed members and without snapshots.
//!
//! This file uses no network, disk or clock. For each event, `lib.rs` does the following:
//!
//! 1. It sets `now` and `random`, and calls `timeout`, `receive`, `propose` or `saved`.
//! 2. It writes the term, the vote, and the log from `first_unsaved` on.
//! 3. It sends the `outbox` as soon as those writes are durable.
//! 4. It calls `advance_commit`, and applies the log up to `commit`.
//!
//! Comments cite the extended Raft paper by Ongaro and Ousterhout, and Ongaro's thesis (<https://raft.github.io>).
//! Figure 2 of the paper summarizes the rules.

use crate::message::{Entry, Kind, Message, Position};
use raftbox_abi::Imports;
use raftbox_abi::note::{Body, Role, note};
use std::collections::{BTreeMap, BTreeSet};

/// Stands for "no vote" or "no known leader". The IDs of nodes start at 1.
pub const NOBODY: u32 = 0;

/// The state that must survive a crash, besides the log.
#[derive(Clone, Copy, Default, PartialEq)]
pub struct HardState {
    pub term: u64,
    pub vote: u32,
}

/// A leader's view of another voter.
pub struct Peer {
    /// The next entry to send: `nextIndex` in the paper.
    next: u64,
    /// The last entry that the peer has acknowledged: `matchIndex` in the paper.
    accepted: u64,
    /// The time of its last reply.
    heard_at: u64,
}

/// One Raft node. All times are in microseconds.
#[derive(Default)]
pub struct Raft {
    // Settings.
    pub id: u32,
    pub voters: Vec<u32>,
    /// The interval between a leader's heartbeats.
    pub heartbeat: u64,
    /// Each election timeout is drawn between these two limits.
    pub election_min: u64,
    pub election_max: u64,
    /// A new leader appends an empty entry, to commit those of earlier terms (paper, 8).
    pub no_op: bool,
    /// A node that hears from a leader ignores candidates (thesis, 4.2.3).
    pub sticky_leader: bool,
    /// A leader that hears from no quorum steps down (thesis, 6.2).
    pub check_quorum: bool,
    /// A message gets no more entries when it has this size. On a slow link, a larger one delays heartbeats too long.
    pub batch_bytes: u64,

    // The inputs and outputs of one event.
    pub now: u64,
    pub random: u64,
    /// How long the last sync took.
    pub sync_time: u64,
    /// The time at which `timeout` must be called.
    pub alarm: u64,
    /// The messages to send, each with its receiver.
    pub outbox: Vec<(u32, Message)>,

    // The state of the algorithm.
    pub role: Role,
    pub term: u64,
    /// The candidate that this node has voted for in this term, or `NOBODY`.
    pub vote: u32,
    /// The leader of this term, or `NOBODY`.
    pub leader: u32,
    /// The entry with index 1 comes first.
    pub log: Vec<Entry>,
    /// The first index that changed since the log was saved.
    pub first_unsaved: u64,
    /// The last index that is durable on this node.
    pub durable: u64,
    /// The last index that this node knows to be committed.
    pub commit: u64,

    /// The time of the last append from a leader.
    pub heard_leader_at: Option<u64>,
    /// The nodes that have voted for this one in this term.
    pub votes: BTreeSet<u32>,
    /// The other voters. It is empty unless this node leads.
    pub peers: BTreeMap<u32, Peer>,
}

impl Raft {
    /// Handles the alarm: a leader sends heartbeats, and any other voter starts an election.
    pub fn timeout(&mut self) {
        if self.role == Role::Leader {
            if self.check_quorum && !self.hears_from_quorum() {
                // The others may have a new leader.
                self.become_follower(self.term, NOBODY);
            } else {
                self.send_heartbeats();
            }
        } else if self.voters.contains(&self.id) {
            self.start_election();
        } else {
            self.restart_timer();
        }
    }

    /// Appends a command to the log of a leader.
    pub fn propose(&mut self, command: Vec<u8>) {
        self.log.push(Entry { term: self.term, command });
        self.send_entries_to_all();
    }

    /// Handles a completed sync: the disk has `hard_state`, and the log up to `durable`.
    pub fn saved(&mut self, hard_state: HardState, durable: u64) {
        self.durable = durable;

        // Like any other vote, a candidate's own one counts only when a crash cannot undo it.
        if hard_state.term == self.term && hard_state.vote == self.id {
            self.count_vote(self.id);
        }
    }

    /// Handles a message from another node.
    pub fn receive(&mut self, from: u32, message: Message) {
        let Message { kind, term, previous, last, entries } = message;

        // A vote request must not depose a live leader (thesis, 4.2.3). A higher term in a reply still does (9.6).
        if matches!(kind, Kind::RequestVote) && self.sticky_leader && self.has_live_leader() {
            return;
        }

        // Any node follows a higher term. A request with a lower term is refused, which tells its sender the current
        // term (paper, 5.1).
        if term > self.term {
            self.become_follower(term, NOBODY);
        }
        if term < self.term {
            match kind {
                Kind::RequestVote => self.send_without_arguments(from, Kind::NoVote),
                Kind::Append => self.send_without_arguments(from, Kind::Rejected),
                _ => {}
            }
            return;
        }

        match kind {
            Kind::RequestVote => self.on_request_vote(from, previous),
            Kind::Vote => self.count_vote(from),
            Kind::NoVote => {}
            Kind::Append => self.on_append(from, previous, entries, last),
            Kind::Accepted | Kind::Rejected => self.on_append_reply(from, kind, previous, last),
        }
    }

    /// Enters the next term, votes for itself, and asks the others for their votes (paper, 5.2).
    fn start_election(&mut self) {
        self.become_follower(self.term + 1, NOBODY);
        self.restart_timer();
        self.role = Role::Candidate;
        self.vote = self.id;

        for id in self.other_voters() {
            self.send(id, Kind::RequestVote, self.last_entry(), 0);
        }
    }

    /// Grants or denies a vote to a candidate whose log ends with the entry `last`.
    ///
    /// One vote in a term allows only one leader in it (paper, 5.2). The comparison of the logs ensures that this
    /// leader has all committed entries (paper, 5.4.1).
    fn on_request_vote(&mut self, candidate: u32, last: Position) {
        let may_vote = self.vote == NOBODY || self.vote == candidate;
        if may_vote && last >= self.last_entry() {
            self.vote = candidate;
            self.restart_timer();
            self.send_without_arguments(candidate, Kind::Vote);
        } else {
            self.send_without_arguments(candidate, Kind::NoVote);
        }
    }

    fn count_vote(&mut self, from: u32) {
        self.votes.insert(from);
        if self.role == Role::Candidate && self.votes.len() >= self.quorum() {
            self.become_leader();
        }
    }

    fn become_leader(&mut self) {
        self.role = Role::Leader;
        self.leader = self.id;

        // Assume that each peer has the whole log. A peer that does not will reject the first append.
        let new_peer = |id| (id, Peer { next: self.last_index() + 1, accepted: 0, heard_at: self.now });
        self.peers = self.other_voters().into_iter().map(new_peer).collect();

        if self.no_op {
            self.log.push(Entry { term: self.term, command: Vec::new() });
        }
        self.send_heartbeats();
    }

    /// Stores a leader's entries, if this log has the entry `previous` that precedes them (paper, 5.3).
    ///
    /// A rejection tells the leader where to retry. In this example, each number is the term of an entry:
    ///
    /// ```text
    /// index       1 2 3 4 5     previous   reply
    /// leader      1 1 3 3 3     index 5    Rejected, retry after 4: the log ends there
    /// follower    1 1 2 2       index 4    Rejected, retry after 2: that skips all of term 2
    ///                           index 2    Accepted: the leader's entries replace 3 and 4
    /// ```
    fn on_append(&mut self, leader: u32, previous: Position, entries: Vec<Entry>, commit: u64) {
        self.become_follower(self.term, leader);
        self.restart_timer();
        self.heard_leader_at = Some(self.now);

        // The consistency check. If both logs have `previous`, they are equal up to there.
        if previous.index > self.last_index() {
            return self.send(leader, Kind::Rejected, previous, self.last_index());
        }
        let local_term = self.term_at(previous.index);
        if local_term != previous.term {
            let prefix = &self.log[..previous.index as usize];
            let retry_after = prefix.iter().filter(|entry| entry.term < local_term).count();
            return self.send(leader, Kind::Rejected, previous, retry_after as u64);
        }

        // Only a conflict removes entries. A delayed append must not undo a later one.
        let mut index = previous.index;
        for entry in entries {
            index += 1;
            if index > self.last_index() || self.term_at(index) != entry.term {
                self.log.truncate(index as usize - 1);
                self.log.push(entry);
                self.first_unsaved = self.first_unsaved.min(index);
                self.durable = self.durable.min(index - 1);
            }
        }

        // Entries after `index` may differ from the leader's, so this append cannot commit them.
        self.commit = self.commit.max(commit.min(index));
        self.send(leader, Kind::Accepted, previous, index);
    }

    /// Updates a leader's view of a peer after `Accepted` or `Rejected`, and sends the entries that it still lacks.
    fn on_append_reply(&mut self, from: u32, kind: Kind, previous: Position, last: u64) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        peer.heard_at = self.now;

        // Replies can arrive out of order. So `accepted` never decreases, and a rejection counts only for an entry
        // that was sent and is not yet acknowledged.
        if matches!(kind, Kind::Accepted) {
            peer.accepted = peer.accepted.max(last);
            peer.next = peer.next.max(last + 1);
        } else if (peer.accepted + 1..peer.next).contains(&previous.index) {
            peer.next = last.max(peer.accepted) + 1;
        }

        if peer.next <= self.log.len() as u64 {
            self.send_entries(from);
        }
    }

    fn send_heartbeats(&mut self) {
        self.send_entries_to_all();
        self.alarm = self.now + self.heartbeat;
    }

    fn send_entries_to_all(&mut self) {
        for id in self.other_voters() {
            self.send_entries(id);
        }
    }

    /// Sends a peer its next batch of entries, which may be empty.
    fn send_entries(&mut self, to: u32) {
        let Some(peer) = self.peers.get_mut(&to) else { return };
        let previous_index = peer.next - 1;

        let mut entries = Vec::new();
        let mut bytes = 0;
        for entry in &self.log[previous_index as usize..] {
            if bytes >= self.batch_bytes {
                break;
            }
            bytes += entry.encoded_len();
            entries.push(entry.clone());
        }

        // Assume that the batch arrives. If it is lost, the peer rejects the next append.
        peer.next += entries.len() as u64;

        let previous = Position { term: self.term_at(previous_index), index: previous_index };
        let message = Message { kind: Kind::Append, term: self.term, previous, last: self.commit, entries };
        self.outbox.push((to, message));
    }

    /// On a leader, commits the entries that a quorum has, if the last of them is from this term (paper, 5.4.2).
    ///
    /// The note that reports the commit to raftbox is written here, because a failure names the line of its note.
    pub fn advance_commit<I: Imports>(&mut self, imports: &mut I) {
        if self.role != Role::Leader {
            return;
        }

        // With the sorted indexes [2, 4, 7, 8, 9], three of five nodes have index 7.
        let mut accepted: Vec<u64> = self.peers.values().map(|peer| peer.accepted).chain([self.durable]).collect();
        accepted.sort_unstable();
        let index = accepted[accepted.len() - self.quorum()];

        // An entry of an earlier term is not safe, even on a quorum. A node whose log ends with a later term can still
        // be elected, and replace it (paper, figure 8).
        if index > self.commit && self.term_at(index) == self.term {
            self.commit = index;
            note(imports, Body::Commit { index });
        }
    }

    /// Becomes a follower in `term`. Only a higher term clears the vote.
    fn become_follower(&mut self, term: u64, leader: u32) {
        if term > self.term {
            self.term = term;
            self.vote = NOBODY;
            self.votes.clear();
        }

        // A leader's alarm is set for its next heartbeat, which is too early for an election.
        if self.role == Role::Leader {
            self.restart_timer();
        }

        self.role = Role::Follower;
        self.leader = leader;
        self.peers.clear();
    }

    /// Sets the alarm to a random election timeout, which makes split votes rare (paper, 5.2).
    pub fn restart_timer(&mut self) {
        let timeout = self.election_min + self.random % (self.election_max - self.election_min + 1);
        self.alarm = self.now + timeout + self.disk_delay();
    }

    /// Returns the extra time that timeouts allow, because a message and its reply each wait for a sync. Without it,
    /// slow disks would depose each leader.
    fn disk_delay(&self) -> u64 {
        2 * self.sync_time.min(self.election_max)
    }

    fn has_live_leader(&self) -> bool {
        let is_recent = |heard_at| self.now.saturating_sub(heard_at) < self.election_min;
        self.role == Role::Leader || self.heard_leader_at.is_some_and(is_recent)
    }

    /// Returns whether this leader and the peers that have replied recently are a quorum.
    fn hears_from_quorum(&self) -> bool {
        let is_alive = |peer: &&Peer| self.now.saturating_sub(peer.heard_at) < self.election_max + self.disk_delay();
        self.peers.values().filter(is_alive).count() + 1 >= self.quorum()
    }

    /// Queues a message without entries. `Kind` explains `previous` and `last`.
    fn send(&mut self, to: u32, kind: Kind, previous: Position, last: u64) {
        self.outbox.push((to, Message { kind, term: self.term, previous, last, entries: Vec::new() }));
    }

    fn send_without_arguments(&mut self, to: u32, kind: Kind) {
        self.send(to, kind, Position::default(), 0);
    }

    fn other_voters(&self) -> Vec<u32> {
        self.voters.iter().copied().filter(|id| *id != self.id).collect()
    }

    /// Returns the size of a majority.
    fn quorum(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    pub fn last_index(&self) -> u64 {
        self.log.len() as u64
    }

    /// Returns the term of an entry. Index 0, before the first entry, has term 0.
    pub fn term_at(&self, index: u64) -> u64 {
        if index == 0 { 0 } else { self.log[index as usize - 1].term }
    }

    fn last_entry(&self) -> Position {
        Position { term: self.term_at(self.last_index()), index: self.last_index() }
    }
}
