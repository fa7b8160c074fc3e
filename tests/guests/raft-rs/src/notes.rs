//! Notes: they report the node's state to the checkers.

use raft::eraftpb::{ConfState, Entry, EntryType};
use raft::{Raft, StateRole};
use raftbox_abi::note::{Body, EntryKind, Role};
use raftbox_abi::{Imports, Note};

/// Writes a note.
pub fn note<I: Imports>(imports: &mut I, body: Body) {
    let mut bytes = Vec::new();
    let kind = Note { group: 0, body }.encode(&mut bytes);
    imports.note(kind, &bytes);
}

/// The values that were noted last. Only changes are noted.
#[derive(Default)]
pub struct Noted {
    role: Option<(Role, u64, u32)>,
    commit: u64,
    /// The durable term and vote.
    state: (u64, u32),
    /// The last durable index.
    durable: u64,
}

impl Noted {
    /// Starts with the state that the node found on its disk.
    pub fn recovered(commit: u64, state: (u64, u32), durable: u64) -> Self {
        Self { role: None, commit, state, durable }
    }

    pub fn role<I: Imports, S: raft::Storage>(&mut self, imports: &mut I, raft: &Raft<S>) {
        let role = match raft.state {
            StateRole::Leader => Role::Leader,
            StateRole::Candidate => Role::Candidate,
            StateRole::PreCandidate => Role::PreCandidate,
            StateRole::Follower if raft.promotable() => Role::Follower,
            StateRole::Follower => Role::Learner,
        };
        let (term, leader) = (raft.term, raft.leader_id as u32);
        if self.role.replace((role, term, leader)) != Some((role, term, leader)) {
            note(imports, Body::Role { role, term, leader });
        }
    }

    pub fn commit<I: Imports>(&mut self, imports: &mut I, index: u64) {
        if index > self.commit {
            self.commit = index;
            note(imports, Body::Commit { index });
        }
    }

    /// Notes a new entry, and before it the entries that it replaces.
    pub fn append<I: Imports>(&mut self, imports: &mut I, entry: &Entry, last: u64) {
        if entry.index <= last {
            self.durable = self.durable.min(entry.index - 1);
            note(imports, Body::Truncate { from: entry.index });
        }
        let hash = raftbox_abi::hash(&entry.data);
        note(imports, Body::Append { index: entry.index, term: entry.term, kind: kind(entry), hash });
    }

    /// A snapshot replaces the log, also its durable entries after this index.
    pub fn installed(&mut self, index: u64) {
        self.durable = self.durable.min(index);
    }

    /// Notes the state that a sync has made durable.
    pub fn durable<I: Imports>(&mut self, imports: &mut I, state: (u64, u32), last: u64) {
        if state != self.state {
            self.state = state;
            note(imports, Body::HardState { term: state.0, vote: state.1 });
        }
        if last > self.durable {
            self.durable = last;
            note(imports, Body::Durable { last });
        }
    }
}

/// Returns what an entry is.
pub fn kind(entry: &Entry) -> EntryKind {
    match entry.get_entry_type() {
        EntryType::EntryNormal if entry.data.is_empty() => EntryKind::Noop,
        EntryType::EntryNormal => EntryKind::Command,
        EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => EntryKind::Config,
    }
}

/// Describes the configuration that the entry at `index` put in force.
pub fn config(index: u64, members: &ConfState) -> Body {
    let sorted = |groups: &[&[u64]]| {
        let mut nodes: Vec<u32> = groups.concat().into_iter().map(|node| node as u32).collect();
        nodes.sort_unstable();
        nodes
    };
    Body::Config {
        index,
        voters: sorted(&[&members.voters]),
        outgoing: sorted(&[&members.voters_outgoing]),
        learners: sorted(&[&members.learners, &members.learners_next]),
    }
}
