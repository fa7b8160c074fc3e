//! The state of one Raft node, as the introduction to Raft displays it.
//!
//! The node itself is an opaque WebAssembly module. It reports each change of its role and its log in a *note*, and
//! [`Computer::note`] applies those. The cluster sets the other fields, such as the votes and the timeout.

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
    /// The start and the end of its election timeout. A leader has none.
    pub timeout: Option<(Micros, Micros)>,
    /// The number of elections that it has started since it last led or crashed.
    pub campaigns: u32,
    /// The number of its boots.
    pub boot: u32,
    /// The number of its latest timer.
    pub alarm: u64,
    /// Its log, from index 1 on. Nodes take no snapshots here.
    pub log: Vec<Entry>,
    /// The last index that is on its disk.
    pub durable: u64,
    /// The last index that it knows to be committed.
    pub commit: u64,
}

fn to_usize(index: u64) -> usize {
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
            timeout: None,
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

    /// Whether it runs and is a candidate.
    #[must_use]
    pub fn campaigns_now(&self) -> bool {
        self.is_up && self.role == Role::Candidate
    }

    /// Returns the index and the term of the first entry on its disk whose command has this hash.
    #[must_use]
    pub fn find(&self, hash: u64) -> Option<(u64, u64)> {
        let on_disk = self.log.iter().take(to_usize(self.durable));
        (1..).zip(on_disk).find(|(_, entry)| entry.hash == hash).map(|(index, entry)| (index, entry.term))
    }

    /// The term of an entry; 0 if there is none.
    #[must_use]
    pub fn term_of(&self, index: u64) -> u64 {
        self.log.get(to_usize(index.wrapping_sub(1))).map_or(0, |entry| entry.term)
    }

    /// Processes a note of the node.
    pub fn note(&mut self, body: &Body) {
        match *body {
            // The node has booted, and has read its log.
            Body::Recovered { term, last: (last_index, _), .. } => {
                self.term = term;
                self.log.truncate(to_usize(last_index));
                self.durable = last_index;
                self.commit = 0;
            }
            Body::Role { role, term, .. } => {
                if role != self.role || term != self.term {
                    self.votes = if role == Role::Candidate { [self.node].into() } else { BTreeSet::new() };
                }
                match role {
                    Role::Candidate => self.campaigns += 1,
                    Role::Leader => {
                        self.campaigns = 0;
                        self.timeout = None;
                    }
                    _ => {}
                }
                self.role = role;
                self.term = term;
            }
            Body::Append { index, term, hash, .. } => {
                self.log.truncate(to_usize(index.saturating_sub(1)));
                self.log.push(Entry { term, hash });
            }
            Body::Truncate { from } => {
                self.log.truncate(to_usize(from.saturating_sub(1)));
                self.durable = self.durable.min(from.saturating_sub(1));
            }
            Body::Durable { last } => self.durable = last,
            Body::Commit { index } => self.commit = index,
            _ => {}
        }
    }

    /// Records a crash. The log stays, and the next boot cuts off the part that was not on the disk.
    pub fn crash(&mut self) {
        self.is_up = false;
        self.role = Role::Follower;
        self.timeout = None;
        self.campaigns = 0;
        self.votes.clear();
    }
}
