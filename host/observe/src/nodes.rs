//! The Raft state of each node after an event: its role, term, log and commit index.
//!
//! [`Nodes`] is a fold over the events of a run. The story of a run uses it, and `raftbox` prints it as a table at
//! the end. A *guest*, a node written for raftbox, reports each change of its state in a [note](raftbox_abi::note). A
//! *program*, an ordinary server, can report [facts] instead: lines of text in a fixed format. Without either, only the
//! boots and crashes of a node are known.

use crate::Observed;
use crate::facts::{self, Change, RaftFact};
use raftbox_abi::note::{Body, EntryKind, Role};
use raftbox_event::{Cause, Decision, DiskFault, Effect, Event, NodeId, node_index};

/// The terms of the entries of a log, run-length encoded, because a log has few terms and many entries.
///
/// ```text
/// index   1      2     3     4      5
/// term    1      1     1     3      3       runs: (1, 1), (4, 3)
/// kind    no-op  put   put   no-op  put     internal: 1, 4; so the 3rd requested entry has index 5
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    /// The last index that the snapshot covers. The entries begin after it.
    snapshot_index: u64,
    /// The last index.
    last: u64,
    /// The first index of each run of entries with one term, and that term.
    runs: Vec<(u64, u64)>,
    /// The indexes of the entries that a leader appended by itself, without a request of a client.
    internal: Vec<u64>,
    /// In a program, a hash of the name of the first Raft node that has started in this boot. Only its facts count.
    reporter: Option<u64>,
    /// The last index when that program began its last sync.
    last_at_sync_start: u64,
}

impl Log {
    /// The first index that is not in a snapshot.
    #[must_use]
    pub fn first(&self) -> u64 {
        self.snapshot_index.saturating_add(1)
    }

    /// The last index; 0 in an empty log.
    #[must_use]
    pub fn last(&self) -> u64 {
        self.last
    }

    /// The term of an entry; 0 where there is none.
    #[must_use]
    pub fn term(&self, index: u64) -> u64 {
        if index > self.last {
            return 0;
        }
        self.runs.iter().rev().find(|(first, _)| *first <= index).map_or(0, |(_, term)| *term)
    }

    /// The first entry of a term, after what a snapshot covers; `None` if there is none.
    #[must_use]
    pub fn first_of(&self, term: u64) -> Option<u64> {
        let (run_start, _) = self.runs.iter().find(|(_, run_term)| *run_term == term)?;
        let first = (*run_start).max(self.first());
        if first <= self.last && self.term(first) == term { Some(first) } else { None }
    }

    /// The number of entries up to an index that clients asked for.
    #[must_use]
    pub fn requested(&self, index: u64) -> u64 {
        index - self.internal.partition_point(|internal| *internal <= index) as u64
    }

    /// The index of the n-th entry that clients asked for, from 1.
    #[must_use]
    pub fn nth_requested(&self, n: u64) -> u64 {
        // Each internal entry up to the result moves it by one.
        let mut index = n;
        for &internal in &self.internal {
            if internal <= index {
                index = index.saturating_add(1);
            }
        }
        index
    }

    /// Marks an entry that no client asked for: an empty one, or the first configuration.
    fn classify(&mut self, index: u64, kind: EntryKind, hash: u64) {
        let is_internal = match kind {
            EntryKind::Noop => true,
            EntryKind::Command => hash == raftbox_abi::hash(b""),
            EntryKind::Config => self.requested(index) == 1,
        };
        if is_internal {
            self.internal.push(index);
        }
    }

    fn append(&mut self, index: u64, term: u64) {
        self.truncate_from(index);
        self.last = index;
        if self.runs.last().is_none_or(|(_, last)| *last != term) {
            self.runs.push((index, term));
        }
    }

    fn truncate_from(&mut self, from: u64) {
        self.last = self.last.min(from.saturating_sub(1));
        self.last_at_sync_start = self.last_at_sync_start.min(self.last);
        self.runs.retain(|(first, _)| *first < from);
        self.internal.truncate(self.internal.partition_point(|internal| *internal < from));
    }

    /// Sets the length of the log, and keeps the terms that are known.
    fn resize(&mut self, snapshot_index: u64, last: u64, last_term: u64) {
        self.snapshot_index = snapshot_index;
        self.truncate_from(last.saturating_add(1));
        if self.term(last) != last_term {
            self.append(last, last_term);
        }
        self.last = last;
    }
}

/// Whether a node runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum State {
    /// Not booted, or crashed.
    #[default]
    Down,
    /// It runs.
    Up,
    /// It is up, but handles no input.
    Paused,
    /// It stopped itself.
    Halted,
    /// Its guest panicked or broke a rule.
    Trapped,
}

impl State {
    /// The word for it.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Up => "up",
            Self::Paused => "paused",
            Self::Halted => "halted",
            Self::Trapped => "trapped",
        }
    }

    /// Whether the node is booted, paused or not.
    #[must_use]
    pub fn is_up(self) -> bool {
        matches!(self, Self::Up | Self::Paused)
    }
}

/// One node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Node {
    /// Whether it runs.
    pub state: State,
    /// Its role, if it noted one since its boot.
    pub role: Option<Role>,
    /// Its term.
    pub term: u64,
    /// The leader that it knows; 0 for none.
    pub leader: NodeId,
    /// Its durable term and vote.
    pub hard: (u64, NodeId),
    /// Its log.
    pub log: Log,
    /// The last durable index.
    pub durable: u64,
    /// Its commit index.
    pub commit: u64,
    /// The last applied index.
    pub applied: u64,
    /// The number of its boots.
    pub boots: u32,
    /// The number of times that it crashed, halted or trapped.
    pub crashes: u32,
    /// The state on the last copy of its disk.
    pub backup: Option<Box<Saved>>,
}

/// The state of a node on its disk, as its notes tell it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Saved {
    hard: (u64, NodeId),
    log: Log,
    durable: u64,
}

impl Node {
    /// The vote that it has cast in its term and that is durable; 0 for none.
    #[must_use]
    pub fn vote(&self) -> NodeId {
        let (durable_term, vote) = self.hard;
        if durable_term == self.term { vote } else { 0 }
    }

    /// Takes the next event of this node into account. It skips inputs that the simulator has ignored, such as the boot
    /// of a node that is up.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Cause(Cause::Boot { .. }) if !self.state.is_up() => self.boot(),
            Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. })
                if self.state.is_up() =>
            {
                self.stop(State::Down);
            }
            Event::Cause(Cause::Pause { .. }) if self.state == State::Up => self.state = State::Paused,
            Event::Cause(Cause::Resume { .. }) if self.state == State::Paused => self.state = State::Up,
            Event::Effect(Effect::Halted { .. }) => self.stop(State::Halted),
            Event::Effect(Effect::Trapped { .. }) => self.stop(State::Trapped),
            Event::Effect(Effect::Note { kind: facts::NOTE, .. }) => {
                if let Some((_, fact)) = RaftFact::of(observed.event) {
                    self.apply_fact(&fact);
                }
            }
            // A program does not report which entries are durable. Assume that a sync covers all earlier ones.
            Event::Effect(Effect::SyncFile { .. }) => self.log.last_at_sync_start = self.log.last,
            Event::Cause(Cause::Synced { status: 0, .. }) => {
                self.durable = self.durable.max(self.log.last_at_sync_start);
            }
            Event::Effect(Effect::Note { .. }) => {
                if let Some(note) = observed.note.filter(|note| note.group == 0) {
                    self.apply_note(&note.body);
                }
            }
            _ => {}
        }
    }

    /// Resets the volatile state. The log stays, because the node will report only the length that it recovers.
    fn boot(&mut self) {
        *self = Self {
            state: State::Up,
            boots: self.boots + 1,
            crashes: self.crashes,
            log: Log { reporter: None, ..std::mem::take(&mut self.log) },
            backup: self.backup.take(),
            ..Self::default()
        };
    }

    fn stop(&mut self, state: State) {
        self.state = state;
        self.role = None;
        self.leader = 0;
        self.crashes = self.crashes.saturating_add(1);
    }

    /// Converts a program's fact to the note that a guest would write, and applies that. It skips votes and leaders,
    /// because only the module `logs` can map a program's own node IDs to machines.
    #[cold]
    fn apply_fact(&mut self, fact: &RaftFact<'_>) {
        let name = raftbox_abi::hash(fact.group.as_bytes()) ^ raftbox_abi::hash(fact.node.as_bytes()).rotate_left(1);
        if *self.log.reporter.get_or_insert(name) != name {
            return;
        }

        let body = match fact.change {
            Change::Start(start) => Body::Recovered {
                term: start.term,
                vote: 0,
                snapshot: (start.snapshot, 0),
                last: start.last,
                prefix: 0,
            },
            Change::Role { role, term, .. } => Body::Role { role, term, leader: self.leader },
            Change::Append { index, term, kind, .. } => Body::Append { index, term, kind, hash: 0 },
            Change::Truncate { from } => Body::Truncate { from },
            Change::Install { index, term, .. } if self.log.term(index) != term => {
                Body::Install { index, term, prefix: 0, state: 0 }
            }
            Change::Snapshot { index, term } | Change::Install { index, term, .. } => {
                Body::Snapshot { index, term, prefix: 0, state: 0 }
            }
            Change::Commit { index } => Body::Commit { index },
            Change::Apply { index, .. } => Body::Apply { index, term: 0, command: 0, result: 0 },
            _ => return,
        };
        self.apply_note(&body);
        // An installed snapshot resets the whole log, including this field.
        self.log.reporter = Some(name);
    }

    fn apply_note(&mut self, body: &Body) {
        match *body {
            Body::Recovered { term, vote, snapshot: (snapshot_index, _), last: (last_index, last_term), .. } => {
                self.term = term;
                self.hard = (term, vote);
                self.log.resize(snapshot_index, last_index, last_term);
                self.durable = last_index;
                self.commit = self.commit.max(snapshot_index);
                self.applied = self.applied.max(snapshot_index);
            }
            Body::Role { role, term, leader } => {
                self.role = Some(role);
                self.term = term;
                self.leader = leader;
            }
            Body::HardState { term, vote } => self.hard = (term, vote),
            Body::Append { index, term, kind, hash } => {
                self.log.append(index, term);
                self.log.classify(index, kind, hash);
            }
            Body::Truncate { from } => {
                self.log.truncate_from(from);
                self.durable = self.durable.min(self.log.last());
            }
            Body::Durable { last } => self.durable = last,
            Body::Commit { index } => self.commit = index,
            Body::Apply { index, .. } => self.applied = index,
            Body::Snapshot { index, .. } => self.log.snapshot_index = index,
            Body::Install { index, term, .. } => {
                self.log = Log::default();
                self.log.resize(index, index, term);
                self.durable = index;
                self.commit = index;
                self.applied = index;
            }
            _ => {}
        }
    }
}

impl Node {
    /// The state on its disk.
    fn saved(&self) -> Saved {
        let mut log = self.log.clone();
        log.truncate_from(self.durable.saturating_add(1));
        Saved { hard: self.hard, log, durable: self.durable }
    }

    /// Replaces the state on its disk. The simulator ignores that for a node that is up, and so does this function.
    fn load(&mut self, saved: Saved) {
        if !self.state.is_up() {
            self.hard = saved.hard;
            self.log = saved.log;
            self.durable = saved.durable;
        }
    }
}

/// Moves the durable state of nodes along when an event swaps, backs up or restores their disks.
///
/// `nodes` begins with S1, and `state_of` returns the [`Node`] in one element.
pub fn follow_disks<T>(nodes: &mut [T], state_of: impl Fn(&mut T) -> &mut Node, event: &Event<'_>) {
    let Event::Cause(Cause::Disk { node, fault }) = event else { return };
    match *fault {
        DiskFault::Swapped { with } => {
            let Ok([one, other]) = nodes.get_disjoint_mut([node_index(*node), node_index(with)]) else { return };
            let one = state_of(one);
            let other = state_of(other);
            if !one.state.is_up() && !other.state.is_up() {
                std::mem::swap(&mut one.hard, &mut other.hard);
                std::mem::swap(&mut one.log, &mut other.log);
                std::mem::swap(&mut one.durable, &mut other.durable);
            }
        }
        DiskFault::BackedUp => {
            if let Some(node) = nodes.get_mut(node_index(*node)).map(state_of) {
                node.backup = Some(Box::new(node.saved()));
            }
        }
        DiskFault::Restored { from } => {
            let backup = nodes.get_mut(node_index(from)).and_then(|from| state_of(from).backup.clone());
            if let (Some(backup), Some(node)) = (backup, nodes.get_mut(node_index(*node))) {
                state_of(node).load(*backup);
            }
        }
        DiskFault::Rot { .. } | DiskFault::Wiped | DiskFault::Lies { .. } => {}
    }
}

/// All nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Nodes(Vec<Node>);

impl Nodes {
    /// `count` nodes, none of them booted.
    #[must_use]
    pub fn new(count: u32) -> Self {
        Self(vec![Node::default(); count as usize])
    }

    /// A node, from 1; `None` if there is none of that number.
    #[must_use]
    pub fn get(&self, node: NodeId) -> Option<&Node> {
        self.0.get(usize::try_from(node).ok()?.checked_sub(1)?)
    }

    /// Each node with its number.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        (1..).zip(&self.0)
    }

    /// Takes the next event into account.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        follow_disks(&mut self.0, |node| node, observed.event);
        let Some(node) = observed.event.node() else { return };
        let Some(state) = self.0.get_mut(node_index(node)) else { return };
        state.observe(observed);

        // An installed snapshot does not say which of its entries were internal. But those entries are committed, so
        // another node has reported them.
        if let Some(Body::Install { index, .. }) = observed.note.map(|note| &note.body) {
            let up_to_date = self.0.iter().filter(|other| other.commit >= *index);
            let internal = match up_to_date.max_by_key(|other| other.log.internal.len()) {
                Some(source) => source.log.internal.iter().copied().filter(|internal| internal <= index).collect(),
                None => Vec::new(),
            };
            self.0[node_index(node)].log.internal = internal;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_that_no_client_asked_for_are_known() {
        let mut log = Log::default();
        let command = raftbox_abi::hash(b"x");
        // The kind and the hash of the entries 1 to 6. The first configuration, the no-op and the empty command are
        // internal. So clients have asked for the entries 3, 4 and 6.
        let kinds = [
            (EntryKind::Config, 1),
            (EntryKind::Noop, 2),
            (EntryKind::Command, command),
            (EntryKind::Config, 3),
            (EntryKind::Command, raftbox_abi::hash(b"")),
            (EntryKind::Command, command),
        ];
        for (index, (kind, hash)) in (1..).zip(kinds) {
            log.append(index, 1);
            log.classify(index, kind, hash);
        }
        assert_eq!([0, 1, 2, 3, 4, 5, 6].map(|index| log.requested(index)), [0, 0, 0, 1, 2, 2, 3]);
        assert_eq!([1, 2, 3, 4].map(|n| log.nth_requested(n)), [3, 4, 6, 7]);
        log.truncate_from(2);
        assert_eq!((log.requested(1), log.nth_requested(1)), (0, 2));
    }

    #[test]
    fn a_log_is_known_by_its_terms() {
        let mut log = Log::default();
        for (index, term) in [(1, 1), (2, 1), (3, 2), (4, 4)] {
            log.append(index, term);
        }
        assert_eq!([0, 1, 2, 3, 4, 5].map(|index| log.term(index)), [0, 1, 1, 2, 4, 0]);
        assert_eq!([1, 2, 3, 4].map(|term| log.first_of(term)), [Some(1), Some(3), None, Some(4)]);
        log.truncate_from(3);
        assert_eq!((log.first(), log.last(), log.term(2), log.term(3)), (1, 2, 1, 0));
        log.append(3, 4);
        log.resize(0, 2, 1);
        assert_eq!((log.last(), log.term(2), log.term(3)), (2, 1, 0));
        log.resize(7, 9, 5);
        assert_eq!((log.first(), log.last(), log.term(9)), (8, 9, 5));
    }
}
