//! The nodes in a picture: the state of each, its timer and the end of its log.

use crate::view::entry::Cell;
use crate::view::node::{self, Changed};
use crate::view::{Recording, View};
use raftbox_abi::note::Role;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::nodes::{self, State};
use serde::{Serialize, Serializer};

/// The number of log places in a picture: the last ones, the same for all nodes.
pub(super) const PLACES: u64 = 5;
/// A disk is slow if a sync takes longer than this.
const SLOW_SYNC: Micros = 20_000;
/// The least drift of a clock that a picture mentions, in parts per million. Scenarios with faults give every clock a small one.
const NOTABLE_PPM: u32 = 50_000;
/// The note of the server that the account of a failure blames. `picture.js` knows it too, and marks that server.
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
    #[serde(serialize_with = "state")]
    pub state: State,
    /// The words for that: its term, or why it does nothing.
    pub status: String,
    /// Its role, if it is known.
    #[serde(serialize_with = "role")]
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
    #[serde(serialize_with = "changed")]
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
fn state<S: Serializer>(state: &State, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(state.word())
}

#[allow(clippy::trivially_copy_pass_by_ref, clippy::ref_option, reason = "serde passes a reference")]
fn role<S: Serializer>(role: &Option<Role>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(role.map_or("", Role::word))
}

fn changed<S: Serializer>(changed: &Changed, serializer: S) -> Result<S::Ok, S::Error> {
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
    let (node, tables) = (view.node(id).expect("it is one of the view's"), recording.tables());
    let noted = &node.noted;
    let member = match view.newest_members() {
        Some(members) if members.voters.contains(&id) || members.outgoing.contains(&id) => Member::Voter,
        Some(members) if members.learners.contains(&id) => Member::Learner,
        Some(_) => Member::Spare,
        None => Member::Voter,
    };
    let event = view.last_event();
    let need = view.voters(id).0.len() / 2 + 1;
    let is_suspect = tables.suspect.is_some_and(|(suspect, since)| suspect == id && since.get() <= event);
    let votes = tables.messages.votes(id, node, event).min(need);
    Node {
        id,
        state: noted.state,
        status: status(noted),
        role: noted.role,
        member,
        term: noted.term,
        votes: (votes, need),
        timer: node.alarm.and_then(|alarm| Some((alarm.set, alarm.rings?))),
        log: log(recording, view, id, first, need),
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

/// The end of a node's log, from an index on. `need` is the size of a majority.
fn log(recording: &Recording, view: &View, id: NodeId, first: u64, need: usize) -> Vec<Entry> {
    let tables = recording.tables();
    let cells = view.cells(id, &tables.entries, first..=first + PLACES - 1);
    // Only a leader knows how many voters have an entry.
    let leads = view.node(id).is_some_and(|node| node.noted.role == Some(Role::Leader));
    let waits = leads && cells.iter().any(|cell| !cell.committed);
    let known = if waits { tables.replications.at(view) } else { Vec::new() };
    let entry = |cell: &Cell| {
        let have = known.iter().filter(|known| known.leader == id && known.matched >= cell.index).count();
        Entry {
            index: cell.index,
            term: cell.term,
            text: tables.entries.label(cell.index, cell.term),
            copies: if cell.committed { 0 } else { (1 + have).min(need) },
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
