//! The state of a node, as its notes report it.

use raftbox_abi::note::{Body, Role};
use raftbox_event::{Micros, NodeId};
use std::collections::BTreeSet;

/// An entry of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its term.
    pub term: u64,
    /// The hash of its command.
    pub hash: u64,
}

/// A node of the cluster.
#[derive(Clone, Debug)]
pub struct Computer {
    /// Its number, from 1.
    pub node: NodeId,
    /// Whether it runs.
    pub is_up: bool,
    /// Its role.
    pub role: Role,
    /// Its term.
    pub term: u64,
    /// The nodes that voted for it in its term.
    pub votes: BTreeSet<NodeId>,
    /// When its timeout began, and when it ends. A leader has none.
    pub ring: Option<(Micros, Micros)>,
    /// The number of its campaigns since it last heard from a leader.
    pub campaigns: u32,
    /// The number of its boots.
    pub boot: u32,
    /// The number of its latest alarm.
    pub alarm: u64,
    /// Its log, from index 1 on. Nodes take no snapshots here.
    pub log: Vec<Entry>,
    /// The last index that is on its disk.
    pub durable: u64,
    /// The last index that it knows to be committed.
    pub commit: u64,
}

/// The place of an index in a log.
fn place(index: u64) -> usize {
    usize::try_from(index).unwrap_or(usize::MAX)
}

impl Computer {
    /// A node before its first boot.
    #[must_use]
    pub fn new(node: NodeId) -> Self {
        Self {
            node,
            is_up: false,
            role: Role::Follower,
            term: 0,
            votes: BTreeSet::new(),
            ring: None,
            campaigns: 0,
            boot: 0,
            alarm: 0,
            log: Vec::new(),
            durable: 0,
            commit: 0,
        }
    }

    /// Whether it runs and leads.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.is_up && self.role == Role::Leader
    }

    /// Whether it runs and asks for votes.
    #[must_use]
    pub fn campaigns_now(&self) -> bool {
        self.is_up && self.role == Role::Candidate
    }

    /// The index and the term of the first entry with this command on its disk.
    #[must_use]
    pub fn find(&self, command: u64) -> Option<(u64, u64)> {
        let on_disk = self.log.iter().take(place(self.durable));
        (1..).zip(on_disk).find(|(_, entry)| entry.hash == command).map(|(index, entry)| (index, entry.term))
    }

    /// The term of an entry; 0 if there is none.
    #[must_use]
    pub fn term_of(&self, index: u64) -> u64 {
        self.log.get(place(index.wrapping_sub(1))).map_or(0, |entry| entry.term)
    }

    /// Processes a note of the node.
    pub fn note(&mut self, body: &Body) {
        match *body {
            Body::Recovered { term, last, .. } => {
                self.term = term;
                self.log.truncate(place(last.0));
                (self.durable, self.commit) = (last.0, 0);
            }
            Body::Role { role, term, .. } => {
                if role != self.role || term != self.term {
                    self.votes = if role == Role::Candidate { [self.node].into() } else { BTreeSet::new() };
                }
                match role {
                    Role::Candidate => self.campaigns += 1,
                    Role::Leader => (self.campaigns, self.ring) = (0, None),
                    _ => {}
                }
                (self.role, self.term) = (role, term);
            }
            Body::Append { index, term, hash, .. } => {
                self.log.truncate(place(index.saturating_sub(1)));
                self.log.push(Entry { term, hash });
            }
            Body::Truncate { from } => {
                self.log.truncate(place(from.saturating_sub(1)));
                self.durable = self.durable.min(from.saturating_sub(1));
            }
            Body::Durable { last } => self.durable = last,
            Body::Commit { index } => self.commit = index,
            _ => {}
        }
    }

    /// The node crashes. Its log stays, as far as it is on the disk.
    pub fn crash(&mut self) {
        (self.is_up, self.role, self.ring, self.campaigns) = (false, Role::Follower, None, 0);
        self.votes.clear();
    }
}
