//! The state of one Raft group: each node's log, durable state and role, the leaders, and the committed log.
//!
//! The model is built from *notes*, in which a node reports a change of its state. It trusts the nodes; only the rules
//! judge. `RaftJudge` passes each event to [`Model::observe`], which returns a [`Transition`] for the rules: the
//! change, with the old state that they need. If a note contradicts earlier notes, a [`NoteError`] says how.
//!
//! All logs are stored in one [`Tree`], in which the ID of an entry also stands for the whole log up to that entry. So
//! comparing two logs is comparing two numbers. The *base* is a log from before the run, whose entries are unknown.
//!
//! This file has the data and the common queries. These files change it:
//!
//! | file | content |
//! |---|---|
//! | `events.rs` | the entry points, starts and stops, and the ends of turns |
//! | `node.rs` | the state of one node |
//! | `elections.rs` | roles, terms and votes |
//! | `log.rs` | recovered, appended, committed and applied entries, and snapshots |
//! | `members.rs` | configurations, and nodes that count as new because they have another disk |
//! | `messages.rs` | sent and received votes and acknowledgements |
//! | `leases.rs` | leases and clocks |
//! | `promises.rs` | durability for real servers, which do not report it |
//! | `transition.rs` | the description of a change for the rules |

mod elections;
mod events;
mod leases;
mod log;
mod members;
mod messages;
mod node;
mod promises;
mod transition;

pub(super) use node::{HardState, NO_VOTE, Node};
pub(super) use transition::{
    CommitConflict, HardStateChange, NodeStep, NoteError, RemovedEntries, SnapshotImage, Transition,
};

use super::quorum::Configuration;
use super::tree::{EntryId, ROOT, Tree};
use super::{Clue, Missing, Sight};
use leases::Leases;
use raftbox_event::sorted::Map;
use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::EventRef;

/// One election of a node, and its time as the leader of that term.
#[derive(Clone, Debug)]
pub(super) struct Leadership {
    pub(super) term: u64,
    pub(super) node: NodeId,
    pub(super) log_at_election: EntryId,
    /// That log, with the entries that the node has appended as the leader of this term.
    pub(super) latest_log: EntryId,
    /// The highest index that each follower has acknowledged to it (`matchIndex`), if it notes that.
    pub(super) acknowledged: Option<Map<NodeId, u64>>,
    /// The event of the election.
    pub(super) event: EventNumber,
}

/// The entry that was committed first at an index.
#[derive(Clone, Copy, Debug)]
pub(super) struct FirstCommit {
    pub(super) entry: EntryId,
    /// The node that noted this commit.
    pub(super) committer: NodeId,
}

/// The state of all nodes according to their notes.
#[derive(Clone, Debug)]
pub(super) struct Model {
    /// The number of the Raft group in the notes of *guests*, the nodes that are written for raftbox.
    pub(super) group: u32,
    /// The kinds of notes that their source promises to write.
    pub(super) sight: Sight,
    /// Whether `sight` grows with each new kind of note, as for guests. Otherwise the source has set it in advance.
    pub(super) learns_sight: bool,
    /// Whether the events show the end of each turn, which is one call into a node. Otherwise the source reports it.
    pub(super) has_turns: bool,
    /// The first note of this turn after which a rule waits for the end of the turn, and its node.
    open_turn: Option<(EventRef, NodeId)>,

    /// The nodes, from S1 on.
    nodes: Vec<Node>,
    pub(super) tree: Tree,
    /// All elections, sorted by term, and within a term by time.
    pub(super) leaderships: Vec<Leadership>,
    /// The committed log, from the first index after the base on.
    pub(super) committed: Vec<FirstCommit>,
    /// The noted configurations, each with its log entry.
    configurations: Vec<(EntryId, Configuration)>,
    /// The first reason why the log of a node is unknown. Once this is set, no property of logs can pass.
    pub(super) unknown_log: Option<Missing>,
    pub(super) leases: Leases,

    /// Whether any node noted an appended entry. Without such notes, all logs are unknown.
    pub(super) has_append_notes: bool,
    /// Whether any node noted an applied entry.
    pub(super) has_apply_notes: bool,
    /// Whether any node that does not lead noted a commit.
    pub(super) followers_note_commits: bool,
    /// Whether the nodes note each step and each message, as scripts (nodes in JavaScript) do. A missing note then
    /// means a missing step.
    pub(super) has_complete_notes: bool,
    /// How often a running node has named a term after an earlier one. This is the evidence of `term-monotonic`.
    pub(super) compared_terms: usize,
}

/// The result of a note: the change of the model, and the contradiction in the note, if there is one.
type NoteResult = (Transition, Option<NoteError>);

/// The result of a valid note that no rule needs.
const NO_CHANGE: NoteResult = (Transition::Other, None);

impl Model {
    pub(super) fn new(node_count: u32) -> Self {
        Self {
            group: 0,
            sight: Sight::NOTHING,
            learns_sight: true,
            has_turns: true,
            open_turn: None,
            nodes: (0..node_count).map(|_| Node::new()).collect(),
            tree: Tree::default(),
            leaderships: Vec::new(),
            committed: Vec::new(),
            configurations: Vec::new(),
            unknown_log: None,
            leases: Leases::new(node_count),
            has_append_notes: false,
            has_apply_notes: false,
            followers_note_commits: false,
            has_complete_notes: false,
            compared_terms: 0,
        }
    }

    /// Returns the model of another group on the same machines, before its first note.
    pub(super) fn for_other_group(&self, group: u32) -> Self {
        let on_same_machine = |node: &Node| Node { is_up: node.is_up, boots: node.boots, ..Node::new() };
        Self { group, nodes: self.nodes.iter().map(on_same_machine).collect(), ..Self::new(0) }
    }

    /// All nodes with their IDs, from S1 on.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        (1..).zip(&self.nodes)
    }

    /// The state of a node.
    ///
    /// # Panics
    /// If there is no such node. The node of a [`NodeStep`] always exists.
    #[inline]
    pub(super) fn node(&self, id: NodeId) -> &Node {
        self.find_node(id).expect("a transition is about an existing node")
    }

    /// The state of a node, if it exists: a note may name any number.
    #[inline]
    pub(super) fn find_node(&self, id: NodeId) -> Option<&Node> {
        self.nodes.get(usize::try_from(id).ok()?.checked_sub(1)?)
    }

    #[inline]
    pub(super) fn node_mut(&mut self, id: NodeId) -> &mut Node {
        &mut self.nodes[id as usize - 1]
    }

    /// The last election in a term.
    #[inline]
    pub(super) fn leadership(&self, term: u64) -> Option<&Leadership> {
        self.leaderships_since(term).find(|leadership| leadership.term == term)
    }

    /// The elections in a term, from the first one on.
    pub(super) fn leaderships_in(&self, term: u64) -> impl Iterator<Item = &Leadership> {
        let first = self.leaderships.partition_point(|leadership| leadership.term < term);
        self.leaderships[first..].iter().take_while(move |leadership| leadership.term == term)
    }

    /// The elections in a term and in all later ones, from the highest term down.
    #[inline]
    pub(super) fn leaderships_since(&self, term: u64) -> impl Iterator<Item = &Leadership> {
        self.leaderships.iter().rev().take_while(move |leadership| leadership.term >= term)
    }

    /// The entry that was committed first at an index, if there is one. At the last index of the base, it is the root.
    #[inline]
    pub(super) fn committed_at(&self, index: u64) -> Option<EntryId> {
        match index.checked_sub(self.tree.base())? {
            0 => Some(ROOT),
            after_base => self.committed.get(usize::try_from(after_base - 1).ok()?).map(|commit| commit.entry),
        }
    }

    /// The node that first noted an index as committed.
    pub(super) fn committer(&self, index: u64) -> Option<NodeId> {
        self.committed.get(self.tree.offset_of(index)?).map(|commit| commit.committer)
    }

    /// The highest index that any node has noted as committed.
    pub(super) fn highest_commit(&self) -> u64 {
        self.tree.base() + self.committed.len() as u64
    }

    /// The commit index of a node; 0 if the node does not exist.
    pub(super) fn commit_of(&self, id: NodeId) -> u64 {
        self.find_node(id).map_or(0, |node| node.commit)
    }

    /// Whether the notes of a node show its commit index: not if followers write no such notes, or its log is unknown.
    pub(super) fn knows_commit_of(&self, id: NodeId) -> bool {
        (self.followers_note_commits || self.has_complete_notes)
            && self.find_node(id).is_some_and(|node| node.is_log_known)
    }

    /// The configurations of two nodes as clues for a violation, if they differ. That can explain two disjoint quorums.
    pub(super) fn differing_members_clues(&self, first: NodeId, second: NodeId) -> Vec<Clue> {
        if self.node(first).configuration == self.node(second).configuration {
            return Vec::new();
        }
        vec![Clue::Members(first), Clue::Members(second)]
    }
}
