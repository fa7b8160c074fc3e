//! Describes the nodes for the picture of a cluster after one event: the state of each, its timer and its log's end.
//!
//! The browser gets each [`Node`] as JSON, and draws it. The [`View`] has the state after the event. Its field `noted`
//! has the role, term and log that a node has reported. The tables of the [`Recording`] cover the whole run.

use crate::view::entry::Cell;
use crate::view::node::{self, Changed};
use crate::view::{Recording, View};
use raftbox_abi::note::Role;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::nodes::{self, State};
use serde::{Serialize, Serializer};

/// The number of log indexes in a picture: the last ones, the same for all nodes.
pub(super) const INDEXES_SHOWN: u64 = 5;
/// A disk is slow if a sync takes longer than this.
const SLOW_SYNC: Micros = 20_000;
/// The least drift that a picture mentions, in parts per million. Scenarios with faults give each clock a small one.
const NOTABLE_PPM: u32 = 50_000;
/// The note of the server that is to blame for a failure. `picture.js` knows it too, and marks that server.
const SUSPECT: &str = "suspect";

/// The membership of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Member {
    /// It votes.
    Voter,
    /// It gets the log, but has no vote.
    Learner,
    /// It is not a member.
    Spare,
}

/// A node.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Node {
    /// Its number.
    pub id: NodeId,
    /// Whether it runs.
    #[serde(serialize_with = "serialize_state")]
    pub state: State,
    /// The text for its state: its term, such as `term 3`, or why it does nothing, such as `crashed`.
    pub status: String,
    /// Its role, if it is known.
    #[serde(serialize_with = "serialize_role")]
    pub role: Option<Role>,
    /// Its membership.
    pub member: Member,
    /// Its term.
    pub term: u64,
    /// The votes or pre-votes of a candidate, and the number that it needs.
    pub votes: (usize, usize),
    /// The start and the end of its timer.
    pub timer: Option<(Micros, Micros)>,
    /// The end of its log.
    pub log: Vec<Entry>,
    /// The last changes of role, log and commit index.
    #[serde(serialize_with = "serialize_changed")]
    pub changed: Changed,
    /// A short note about a problem or a lease.
    pub note: String,
    /// More lines about a program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub more: Vec<String>,
    /// The node that it voted for.
    #[serde(skip)]
    pub vote: String,
    /// The last index of its log.
    pub last: u64,
    /// The last index on its disk.
    pub durable: u64,
    /// Its commit index.
    pub commit: u64,
    /// The last index that it has applied.
    #[serde(skip)]
    pub applied: u64,
    /// The drift of its clock, in parts per million.
    #[serde(skip)]
    pub ppm: i32,
}

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
    /// Its short label.
    pub text: String,
    /// The number of voters that the leader knows to have it, up to a majority; 0 after its commit.
    pub copies: usize,
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn serialize_state<S: Serializer>(state: &State, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(state.word())
}

#[allow(clippy::trivially_copy_pass_by_ref, clippy::ref_option, reason = "serde passes a reference")]
fn serialize_role<S: Serializer>(role: &Option<Role>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(role.map_or("", Role::word))
}

fn serialize_changed<S: Serializer>(changed: &Changed, serializer: S) -> Result<S::Ok, S::Error> {
    (changed.role, changed.log, changed.commit).serialize(serializer)
}

impl Node {
    /// Whether it is up and the leader.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.role == Some(Role::Leader) && self.state.is_up()
    }

    /// Its role as a word, or its state if it has none.
    #[must_use]
    pub fn word(&self) -> &'static str {
        match (self.state, self.role) {
            (State::Up, Some(role)) => role.word(),
            (state, _) => state.word(),
        }
    }
}

/// Draws a node of the view, with its log from the index `first` on.
pub(super) fn draw(recording: &Recording, view: &View, id: NodeId, first: u64) -> Node {
    let tables = recording.tables();
    let node = view.node(id).expect("it is one of the view's");
    let noted = &node.noted;
    let member = match view.newest_members() {
        Some(members) if members.voters.contains(&id) || members.outgoing.contains(&id) => Member::Voter,
        Some(members) if members.learners.contains(&id) => Member::Learner,
        Some(_) => Member::Spare,
        None => Member::Voter,
    };

    let event = view.last_event();
    let (voters, _old_voters) = view.voters(id);
    let majority = voters.len() / 2 + 1;
    let votes = tables.messages.votes(id, node, event).min(majority);
    let is_suspect = tables.suspect.is_some_and(|(suspect, since)| suspect == id && since.get() <= event);

    Node {
        id,
        state: noted.state,
        status: status(noted),
        role: noted.role,
        member,
        term: noted.term,
        votes: (votes, majority),
        timer: node.alarm.and_then(|alarm| Some((alarm.set, alarm.rings?))),
        log: log_end(recording, view, id, first, majority),
        changed: node.changed,
        note: if is_suspect { SUSPECT.into() } else { note(node, view.at()) },
        more: Vec::new(),
        vote: node.vote().words_or(""),
        last: noted.log.last(),
        durable: noted.durable,
        commit: noted.commit,
        applied: noted.applied,
        ppm: node.clock.ppm(),
    }
}

/// The term of a node that runs, or why it does nothing.
fn status(noted: &nodes::Node) -> String {
    match noted.state {
        State::Up => format!("term {}", noted.term),
        State::Paused => "paused".into(),
        State::Down if noted.boots == 0 => "starting".into(),
        State::Down => "crashed".into(),
        State::Halted => "stopped".into(),
        State::Trapped => "failed".into(),
    }
}

/// The end of a node's log, from the index `first` on.
fn log_end(recording: &Recording, view: &View, id: NodeId, first: u64, majority: usize) -> Vec<Entry> {
    let tables = recording.tables();
    let cells = view.cells(id, &tables.entries, first..=first + INDEXES_SHOWN - 1);

    // Only a leader knows how many voters have an entry.
    let leads = view.node(id).is_some_and(|node| node.noted.role == Some(Role::Leader));
    let awaits_commit = leads && cells.iter().any(|cell| !cell.committed);
    let followers = if awaits_commit { tables.replications.at(view) } else { Vec::new() };

    let entry = |cell: &Cell| {
        let follower_copies =
            followers.iter().filter(|follower| follower.leader == id && follower.matched >= cell.index).count();
        Entry {
            index: cell.index,
            term: cell.term,
            text: tables.entries.label(cell.index, cell.term),
            copies: if cell.committed { 0 } else { (1 + follower_copies).min(majority) },
        }
    };
    cells.iter().map(entry).collect()
}

/// A short note about a problem of a node, or about its lease.
fn note(node: &node::Node, at: Micros) -> String {
    if node.unsynced.lies {
        "its disk lies".into()
    } else if node.syncs.front().is_some_and(|sync| at.saturating_sub(sync.asked) > SLOW_SYNC) {
        "disk is slow".into()
    } else if node.clock.ppm().unsigned_abs() >= NOTABLE_PPM {
        if node.clock.ppm() > 0 { "fast clock" } else { "slow clock" }.into()
    } else if node.lease > node.clock.local(at) && node.noted.role == Some(Role::Leader) {
        "has a lease".into()
    } else {
        String::new()
    }
}
