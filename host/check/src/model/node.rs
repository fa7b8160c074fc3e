//! One node of the model, according to its notes: the reports that it writes about its own state.
//!
//! A node has one log here, the one in memory. The part up to [`Node::durable`] is also on its disk. A crash changes
//! neither: while a node is down, only its durable part counts. After the restart, the note `Recovered` has the log
//! that the node found. That may be longer than the durable part, if an unsynced write survived.
//!
//! An entry that a node truncates in memory stops being durable at once, although the disk may have it a little longer.
//! Snapshots remove nothing here. Only the entries of the *base*, a log from before the run, are unknown.
//!
//! ```text
//! index   1 2 | 3 4 5 | 6 7       base = 2, durable = 5, and `log` has the five entries from 3 to 7
//!         base  on disk  only in memory
//! ```
//!
//! The ID of an entry also stands for the whole log up to that entry (`tree.rs`). A *boot* lasts from a start of the
//! node to its next stop.

use super::RemovedEntries;
use crate::quorum::Configuration;
use crate::tree::{EntryId, ROOT, Tree};
use raftbox_abi::note::Role;
use raftbox_event::clock::Clock;
use raftbox_event::{EventNumber, NodeId};

/// The vote of a node that has not voted in its term. Nodes are numbered from 1.
pub(crate) const NO_VOTE: NodeId = 0;

/// A durable term, and the vote in it: `currentTerm` and `votedFor` of the paper.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct HardState {
    pub(crate) term: u64,
    /// The candidate, or [`NO_VOTE`].
    pub(crate) vote: NodeId,
}

/// One node, according to its notes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Node {
    pub(crate) is_up: bool,
    /// How often it has started.
    pub(crate) boots: u32,
    /// Whether this boot has noted the state that it found on its disk.
    pub(super) has_recovered: bool,

    /// The last role that this boot has noted, and the term of that note.
    pub(crate) role: Option<(Role, u64)>,
    /// The current term, durable or not.
    pub(crate) term: u64,
    /// For a server, the event of the last line of its output that has named its term.
    pub(super) term_event: EventNumber,
    pub(crate) hard_state: HardState,
    /// The first durable vote of each term, over all boots, sorted by term.
    pub(super) votes: Vec<HardState>,
    /// The term and the voter of each vote that it has received in its term and later ones, if this boot notes them.
    pub(crate) received_votes: Option<Vec<(u64, NodeId)>>,
    /// Whether this boot notes the acknowledgements that it receives.
    pub(super) notes_acknowledgements: bool,

    /// The last index of the base; 0 without one.
    pub(super) base: u64,
    /// The entries after the base.
    pub(crate) log: Vec<EntryId>,
    /// Whether the log is known. It becomes unknown with a note that contradicts it.
    pub(crate) is_log_known: bool,
    /// The last index that is durable.
    pub(crate) durable: u64,
    /// The last index of the last snapshot that it has installed in this boot.
    pub(crate) installed: u64,
    /// The durable logs from which it has removed entries. A leader can still count its answers for them.
    pub(super) earlier_logs: Vec<EntryId>,
    /// The commit index in this boot.
    pub(crate) commit: u64,
    /// The last applied index in this boot.
    pub(crate) applied: u64,
    /// The highest index that earlier boots applied. A state machine on the disk may resume anywhere up to there.
    /// It becomes 0 when this boot notes an applied entry.
    pub(super) applied_before_boot: u64,

    /// The members that it uses in this boot; unknown until the node notes them.
    pub(crate) configuration: Configuration,
    /// The index of a configuration that this boot noted before its recovered log.
    pub(super) early_configuration: Option<u64>,
    pub(crate) clock: Clock,
    /// The highest committed index of the group when this node's disk was replaced, until it recovers from the new one.
    pub(super) commit_at_disk_replacement: Option<u64>,
}

impl Node {
    /// Returns a node that has never run. Its empty log is known.
    pub(super) fn new() -> Self {
        Self { is_log_known: true, ..Self::default() }
    }

    /// Begins a new boot, without the volatile state of the last one (paper, figure 2).
    pub(super) fn boot(&mut self) {
        self.is_up = true;
        self.boots += 1;
        self.applied_before_boot = self.applied_before_boot.max(self.applied);

        self.has_recovered = false;
        self.role = None;
        self.term = 0;
        self.commit = 0;
        self.applied = 0;
        self.installed = 0;
        self.configuration.clear();
        self.early_configuration = None;
        self.received_votes = None;
        self.notes_acknowledgements = false;
    }

    /// The last index of the log.
    pub(crate) fn last_index(&self) -> u64 {
        self.base + self.log.len() as u64
    }

    /// The last entry, which stands for the whole log. It is the root if the log has nothing after the base.
    #[inline]
    pub(crate) fn last_entry(&self) -> EntryId {
        self.log.last().copied().unwrap_or(ROOT)
    }

    /// The entry at an index. That is the root at the last index of the base, and `None` before it or after the log.
    #[inline]
    pub(crate) fn entry_at(&self, index: u64) -> Option<EntryId> {
        match index.checked_sub(self.base)? {
            0 => Some(ROOT),
            after_base => self.log.get(usize::try_from(after_base - 1).ok()?).copied(),
        }
    }

    /// The candidate that has its first durable vote in a term, from any boot.
    pub(crate) fn voted_for(&self, term: u64) -> Option<NodeId> {
        if let Some(latest) = self.votes.last()
            && latest.term == term
        {
            return Some(latest.vote);
        }
        let position = self.votes.binary_search_by_key(&term, |vote| vote.term).ok()?;
        Some(self.votes[position].vote)
    }

    /// Counts a sent vote as durable if the node has saved a later term, and no other vote in this one. It can never
    /// vote in this term again, so a node that batches its saves may skip the vote itself.
    pub(super) fn cover_vote_by_later_term(&mut self, term: u64, candidate: NodeId) {
        if self.hard_state.term > term
            && let Err(position) = self.votes.binary_search_by_key(&term, |vote| vote.term)
        {
            self.votes.insert(position, HardState { term, vote: candidate });
        }
    }

    /// The term that it leads. A leader that learns of a later term leads no more, also if it does not note that.
    pub(crate) fn leader_term(&self) -> Option<u64> {
        match self.role {
            Some((Role::Leader, term)) if term == self.term => Some(term),
            _ => None,
        }
    }

    /// Whether the log up to an entry, which has this index, is on the disk.
    #[inline]
    pub(crate) fn has_durable(&self, index: u64, entry: EntryId) -> bool {
        index <= self.durable && self.entry_at(index) == Some(entry)
    }

    /// Whether the log up to an entry is on the disk, or has been there.
    pub(crate) fn has_had_durable(&self, tree: &Tree, entry: EntryId) -> bool {
        self.has_durable(tree.index(entry), entry) || self.earlier_logs.iter().any(|log| tree.starts_with(*log, entry))
    }

    /// Describes the removal of the entries from an index on, before it happens.
    pub(super) fn describe_removal(&self, from: u64) -> RemovedEntries {
        let durable_log = if from <= self.durable { self.entry_at(self.durable) } else { None };
        RemovedEntries { from, last: self.last_index(), commit: self.commit, durable_log }
    }

    /// Removes the entries after an index.
    pub(super) fn truncate_after(&mut self, last_index: u64) {
        if last_index < self.durable {
            self.earlier_logs.extend(self.entry_at(self.durable));
        }

        let new_len = usize::try_from(last_index.saturating_sub(self.base)).unwrap_or(usize::MAX);
        self.log.truncate(new_len);
        self.durable = self.durable.min(last_index);
        self.commit = self.commit.min(last_index);
    }
}
