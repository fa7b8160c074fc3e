//! Raft: elections and replication, with fixed members and without snapshots.
//!
//! This file knows no network, disk or clock. Set `now` and `random`, and call `timeout` (at the time `alarm`), `receive`,
//! `propose` or `saved`. Then save the term, the vote, and the log from `unsaved` on. When that is durable, send the
//! `outbox`. Call `advance_commit`, and apply the log up to `commit`.
//! "Paper" and "thesis" are those of Diego Ongaro: https://raft.github.io

use crate::message::{Entry, Kind, Message};
use raftbox_abi::Imports;
use raftbox_abi::note::{Body, Role, note};
use std::collections::{BTreeMap, BTreeSet};

/// What a leader knows about another node.
pub struct Peer {
    next: u64,
    accepted: u64,
    heard: u64,
}

#[derive(Default)]
pub struct Raft {
    pub id: u32,
    pub voters: Vec<u32>,
    /// Times are in microseconds.
    pub heartbeat: u64,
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

    pub now: u64,
    pub random: u64,
    /// How long the last sync took.
    pub sync_time: u64,
    pub alarm: u64,
    pub outbox: Vec<(u32, Message)>,

    pub role: Role,
    pub term: u64,
    /// The node that has this node's vote, or 0.
    pub vote: u32,
    /// The leader of this term, or 0.
    pub leader: u32,
    /// The entry with index 1 comes first.
    pub log: Vec<Entry>,
    /// The first index that changed since the log was saved.
    pub unsaved: u64,
    /// The last index that is durable on this node.
    pub durable: u64,
    pub commit: u64,

    pub heard_leader: Option<u64>,
    pub votes: BTreeSet<u32>,
    pub peers: BTreeMap<u32, Peer>,
}

impl Raft {
    pub fn timeout(&mut self) {
        if self.role == Role::Leader {
            let is_alive = |peer: &&Peer| self.now.saturating_sub(peer.heard) < self.election_max + self.disk_delay();
            if self.check_quorum && self.peers.values().filter(is_alive).count() + 1 < self.quorum() {
                return self.follow(self.term, 0); // The others may have a new leader.
            }
            return self.send_heartbeats();
        }
        if !self.voters.contains(&self.id) {
            return self.restart_timer(); // Only voters can be elected.
        }
        self.follow(self.term + 1, 0);
        self.restart_timer();
        (self.role, self.vote) = (Role::Candidate, self.id);
        for id in self.others() {
            self.send(id, Kind::RequestVote, self.last_entry(), 0);
        }
    }

    /// Appends a command to the log of a leader.
    pub fn propose(&mut self, command: Vec<u8>) {
        self.log.push(Entry { term: self.term, command });
        self.others().into_iter().for_each(|id| self.send_entries(id));
    }

    /// The disk has this vote, and the log up to `durable`.
    pub fn saved(&mut self, (term, vote): (u64, u32), durable: u64) {
        self.durable = durable;
        if (term, vote) == (self.term, self.id) {
            self.count_vote(vote);
        }
    }

    pub fn receive(&mut self, from: u32, Message { kind, term, previous, last, entries }: Message) {
        if matches!(kind, Kind::RequestVote) && self.has_leader() {
            return; // Otherwise a node that was cut off would depose a good leader.
        }
        if term > self.term {
            self.follow(term, 0);
        }
        match kind {
            Kind::RequestVote if term < self.term => self.send(from, Kind::NoVote, (0, 0), 0),
            Kind::Append if term < self.term => self.send(from, Kind::Rejected, (0, 0), 0),
            _ if term < self.term => {}
            Kind::RequestVote if [0, from].contains(&self.vote) && previous >= self.last_entry() => {
                self.vote = from;
                self.restart_timer();
                self.send(from, Kind::Vote, (0, 0), 0);
            }
            Kind::RequestVote => self.send(from, Kind::NoVote, (0, 0), 0),
            Kind::Vote => self.count_vote(from),
            Kind::NoVote => {}
            Kind::Append => self.append(from, previous, entries, last),
            Kind::Accepted | Kind::Rejected => {
                let Some(peer) = self.peers.get_mut(&from) else { return };
                peer.heard = self.now;
                if matches!(kind, Kind::Accepted) {
                    peer.accepted = peer.accepted.max(last);
                    peer.next = peer.next.max(last + 1);
                } else if (peer.accepted + 1..peer.next).contains(&previous.1) {
                    peer.next = last.max(peer.accepted) + 1;
                }
                if peer.next <= self.log.len() as u64 {
                    self.send_entries(from);
                }
            }
        }
    }

    /// Puts the entries of a leader into the log (paper, 5.3).
    fn append(&mut self, leader: u32, previous: (u64, u64), entries: Vec<Entry>, commit: u64) {
        self.follow(self.term, leader);
        self.restart_timer();
        self.heard_leader = Some(self.now);
        let (term, mut index) = previous;
        if index > self.last() {
            return self.send(leader, Kind::Rejected, previous, self.last());
        }
        let own = self.term_at(index);
        if own != term {
            // The leader can skip all entries of that term.
            let before = self.log[..index as usize].iter().filter(|entry| entry.term < own).count();
            return self.send(leader, Kind::Rejected, previous, before as u64);
        }
        for entry in entries {
            index += 1;
            if index > self.last() || self.term_at(index) != entry.term {
                self.log.truncate(index as usize - 1);
                self.log.push(entry);
                self.unsaved = self.unsaved.min(index);
                self.durable = self.durable.min(index - 1);
            }
        }
        self.commit = self.commit.max(commit.min(index));
        self.send(leader, Kind::Accepted, previous, index);
    }

    fn count_vote(&mut self, from: u32) {
        self.votes.insert(from);
        if self.role != Role::Candidate || self.votes.len() < self.quorum() {
            return;
        }
        (self.role, self.leader) = (Role::Leader, self.id);
        let peer = |id| (id, Peer { next: self.last() + 1, accepted: 0, heard: self.now });
        self.peers = self.others().into_iter().map(peer).collect();
        if self.no_op {
            self.log.push(Entry { term: self.term, command: Vec::new() });
        }
        self.send_heartbeats();
    }

    fn send_heartbeats(&mut self) {
        self.others().into_iter().for_each(|id| self.send_entries(id));
        self.alarm = self.now + self.heartbeat;
    }

    /// Sends the next entries to a node. If they get lost, the node rejects the next message.
    fn send_entries(&mut self, to: u32) {
        let Some(peer) = self.peers.get_mut(&to) else { return };
        let (previous, mut bytes) = (peer.next - 1, 0);
        let fits = |entry: &&Entry| {
            let has_room = bytes < self.batch_bytes;
            bytes += 12 + entry.command.len() as u64;
            has_room
        };
        let entries: Vec<Entry> = self.log[previous as usize..].iter().take_while(fits).cloned().collect();
        peer.next += entries.len() as u64;
        self.send(to, Kind::Append, (self.term_at(previous), previous), self.commit);
        self.outbox.last_mut().unwrap().1.entries = entries;
    }

    /// Commits what a quorum has, if that ends with an entry of this term (paper, 5.4.2).
    pub fn advance_commit<I: Imports>(&mut self, imports: &mut I) {
        if self.role != Role::Leader {
            return;
        }
        let mut accepted: Vec<u64> = self.peers.values().map(|peer| peer.accepted).chain([self.durable]).collect();
        accepted.sort_unstable();
        let index = accepted[accepted.len() - self.quorum()];
        if index > self.commit && self.term_at(index) == self.term {
            self.commit = index;
            note(imports, Body::Commit { index }); // A failure names the line of its note.
        }
    }

    fn follow(&mut self, term: u64, leader: u32) {
        if term > self.term {
            (self.term, self.vote) = (term, 0);
            self.votes.clear();
        }
        if self.role == Role::Leader {
            self.restart_timer();
        }
        (self.role, self.leader) = (Role::Follower, leader);
        self.peers.clear();
    }

    pub fn restart_timer(&mut self) {
        let timeout = self.election_min + self.random % (self.election_max - self.election_min + 1);
        self.alarm = self.now + timeout + self.disk_delay();
    }

    /// A message and its answer each wait for a sync. Timeouts allow for that, or slow disks would depose each leader.
    fn disk_delay(&self) -> u64 {
        2 * self.sync_time.min(self.election_max)
    }

    fn has_leader(&self) -> bool {
        let is_recent = |heard| self.now.saturating_sub(heard) < self.election_min;
        self.sticky_leader && (self.role == Role::Leader || self.heard_leader.is_some_and(is_recent))
    }

    fn send(&mut self, to: u32, kind: Kind, previous: (u64, u64), last: u64) {
        self.outbox.push((to, Message { kind, term: self.term, previous, last, entries: Vec::new() }));
    }

    fn others(&self) -> Vec<u32> {
        self.voters.iter().copied().filter(|id| *id != self.id).collect()
    }

    fn quorum(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    pub fn last(&self) -> u64 {
        self.log.len() as u64
    }

    pub fn term_at(&self, index: u64) -> u64 {
        if index == 0 { 0 } else { self.log[index as usize - 1].term }
    }

    /// The term and the index of the last entry. The newer of two logs has the larger pair (paper, 5.4.1).
    fn last_entry(&self) -> (u64, u64) {
        (self.term_at(self.last()), self.last())
    }
}
