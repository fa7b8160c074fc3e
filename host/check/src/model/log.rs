//! How notes about logs change the model. In a *note*, a node reports a change of its state.
//!
//! `events.rs` calls one handler for each kind of note. A handler updates the node, and returns the transition for the
//! rules. If the note contradicts earlier ones, the handler also returns an error. If the model cannot follow the node
//! any more, its log becomes unknown, and its notes about entries are ignored until it recovers a known log.
//!
//! All logs are paths in one tree, so the ID of an entry also stands for the log up to it. A note names a whole log by
//! its last index, its last term, and `log_hash`, a hash of all its entries. The *base* is a log from before the run,
//! whose entries are unknown. `3@2` is the entry at index 3 with term 2.

use super::{
    CommitConflict, FirstCommit, HardState, Model, NO_CHANGE, Node, NoteError, NoteResult, RemovedEntries,
    SnapshotImage, Transition,
};
use crate::Missing;
use crate::tree::ROOT;
use raftbox_abi::note::EntryKind;
use raftbox_event::NodeId;

impl Model {
    /// Checks that a node has noted its recovered state since its start. Otherwise its log becomes unknown.
    pub(super) fn require_recovered(&mut self, id: NodeId) -> Option<NoteError> {
        let node = self.node(id);
        if node.has_recovered || !node.is_log_known {
            return None;
        }
        let boot = node.boots;
        self.mark_log_unknown(id, || Missing::The(format!("log that S{id} recovered in boot {boot}")));
        Some(NoteError::NoRecovered)
    }

    /// Marks a node's log as unknown. From then on, no property of logs can pass.
    pub(super) fn mark_log_unknown(&mut self, id: NodeId, reason: impl FnOnce() -> Missing) {
        let node = self.node_mut(id);
        node.is_log_known = false;
        node.truncate_after(0);
        self.unknown_log.get_or_insert_with(reason);
    }

    /// Handles the state that a node has found on its disk at a start. `snapshot` and `last` are the index and the term
    /// of the last entry of its snapshot, and of its log.
    pub(super) fn on_recovered(
        &mut self,
        id: NodeId,
        hard_state: HardState,
        snapshot: (u64, u64),
        last: (u64, u64),
        log_hash: u64,
    ) -> NoteResult {
        let (snapshot_index, snapshot_term) = snapshot;
        let (last_index, last_term) = last;

        // A snapshot at the first start is older than the run, so this log can become the base.
        if self.node(id).boots == 1 && (1..=last_index).contains(&snapshot_index) {
            self.set_base(last, log_hash);
        }
        let recovered_log = self.tree.find(last_index, last_term, log_hash);
        self.forget_if_new(id);

        // A node may repeat this note, if it agrees with the node's state.
        let node = self.node(id);
        if node.has_recovered {
            if node.hard_state == hard_state && recovered_log == node.entry_at(node.last_index()) {
                return NO_CHANGE;
            }
            return (Transition::Other, Some(NoteError::RecoveredAgain));
        }

        let durable_log = node.entry_at(node.durable);
        self.node_mut(id).has_recovered = true;
        let change = self.store_hard_state(id, hard_state);

        let Some(recovered_log) = recovered_log else {
            // No node has noted this log. If another log ends with its index and term, `log-matching` reports that.
            let conflict = self.tree.find_other_entry(last_index, last_term, ROOT);
            self.mark_recovered_log_unknown(id);
            let is_unexplained = self.has_append_notes && conflict.is_none();
            let error = if is_unexplained { Some(NoteError::RecoveredUnknown { last }) } else { None };
            return (Transition::Recovered { change, lost: None, conflict }, error);
        };
        let lost = durable_log.filter(|durable_log| !self.tree.starts_with(recovered_log, *durable_log));

        // The recovered log was read from the disk, so all of it is durable.
        let tree = &self.tree;
        let node = &mut self.nodes[id as usize - 1];
        tree.list_entries(recovered_log, &mut node.log);
        node.durable = node.last_index();
        node.is_log_known = true;

        // The entries of the snapshot and of the base count as committed and applied.
        node.applied = snapshot_index.max(tree.base());
        node.commit = node.applied.min(node.last_index());
        node.applied_before_boot = node.applied_before_boot.min(node.last_index());

        // The snapshot must end with an entry of this log. Inside the base, that cannot be checked.
        let is_snapshot_in_log =
            node.entry_at(snapshot_index).is_some_and(|entry| tree.index_and_term(entry) == snapshot);
        let mut error = None;
        if snapshot_index >= tree.base() && !is_snapshot_in_log {
            error = Some(NoteError::SnapshotUnknown { index: snapshot_index, term: snapshot_term });
        }
        (Transition::Recovered { change, lost, conflict: None }, error)
    }

    /// Handles an entry that a node has put into its log in memory. `hash` is that of its command.
    pub(super) fn on_append(&mut self, id: NodeId, index: u64, term: u64, kind: EntryKind, hash: u64) -> NoteResult {
        let tree = &mut self.tree;
        let node = &mut self.nodes[id as usize - 1];
        let last = node.last_index();
        if tree.is_in_base(index) {
            return NO_CHANGE;
        }
        if index == 0 || index > last + 1 {
            self.mark_log_unknown(id, || Missing::The(format!("log of S{id} before index {index}")));
            return (Transition::Other, Some(NoteError::AppendBeyond { index, last }));
        }

        // Inside the log, an equal entry changes nothing. A different one replaces all entries from its index on.
        let mut replaced = None;
        if index <= last {
            let old_entry = node.entry_at(index).map(|entry| tree.entry(entry));
            if old_entry.is_some_and(|old| old.term == term && old.kind == kind && old.hash == hash) {
                return NO_CHANGE;
            }
            replaced = Some(node.describe_removal(index));
            node.truncate_after(index - 1);
        }

        let parent = node.entry_at(index - 1).expect("the log reaches up to there");
        let (entry, is_new) = tree.append(parent, term, kind, hash);
        let conflict = if is_new { tree.find_other_entry(index, term, entry) } else { None };
        node.log.push(entry);

        // A new entry extends the log of its term's leader. So can a known entry: a leader that resumes its term after
        // a crash can create a lost entry again.
        if is_new || node.leader_term() == Some(term) {
            let mut recent = self.leaderships.iter_mut().rev().take_while(|leadership| leadership.term >= term);
            if let Some(creator) = recent.find(|leadership| leadership.term == term && leadership.latest_log == parent)
            {
                creator.latest_log = entry;
            }
        }

        // A node may learn of a term with this entry.
        node.term = node.term.max(term);
        (Transition::Appended { id: entry, conflict, replaced }, None)
    }

    /// Handles the removal of a node's entries from an index on.
    pub(super) fn on_truncate(&mut self, id: NodeId, from: u64) -> NoteResult {
        let node = self.node_mut(id);
        let last = node.last_index();
        if from == last + 1 {
            return NO_CHANGE;
        }
        if from == 0 || from > last {
            return (Transition::Other, Some(NoteError::TruncateBeyond { from, last }));
        }

        // The tree cannot represent a log that has only a part of the base.
        if from <= node.base {
            self.mark_log_unknown(id, || Missing::The(format!("log that S{id} had before the run")));
            return NO_CHANGE;
        }

        let removed = node.describe_removal(from);
        node.truncate_after(from - 1);
        (Transition::Truncated(removed), None)
    }

    /// Handles the note that a node's log is on its disk up to an index.
    pub(super) fn on_durable(&mut self, id: NodeId, index: u64) -> NoteResult {
        let node = self.node_mut(id);
        let last = node.last_index();
        let error = if index > last { Some(NoteError::DurableBeyond { durable: index, last }) } else { None };

        // Entries beyond this index may be durable as well.
        node.durable = node.durable.max(index.min(last));
        (Transition::Durable, error)
    }

    /// Handles the commit index of a node, and extends the committed log if the node is the first to get that far.
    ///
    /// ```text
    /// the committed log   1@1 2@1
    /// S1 commits 3        1@1 2@1 3@2     equal at index 2, so 3@2 joins the committed log
    /// S2 commits 2        1@1 2@1         equal at index 2, and nothing is new
    /// S3 commits 3        1@1 2@3 3@3     different at index 3; the first conflict is 2@3 against 2@1
    /// ```
    pub(crate) fn on_commit(&mut self, id: NodeId, index: u64) -> NoteResult {
        let node = &mut self.nodes[id as usize - 1];
        self.followers_note_commits |= node.leader_term().is_none();
        let Some(entry) = node.entry_at(index) else {
            return (Transition::Other, Some(NoteError::CommitBeyond { commit: index, last: node.last_index() }));
        };

        // The model keeps the higher index. `commit-monotonic` reports a lower one.
        let before = node.commit;
        if index <= before {
            let term = node.term;
            return (Transition::Committed { index, id: entry, before, is_first: false, conflict: None, term }, None);
        }
        node.commit = index;

        // The term of an entry is never later than that of the leader who commits it.
        let term = node.term.max(self.tree.entry(entry).term);

        // An entry stands for the log up to it, so one comparison at the end of the overlap is enough.
        let commit_len = usize::try_from(index - self.tree.base()).expect("logs fit into memory");
        let overlap = commit_len.min(self.committed.len());
        let logs_agree = overlap == 0 || node.log[overlap - 1] == self.committed[overlap - 1].entry;
        let conflict = if logs_agree { None } else { first_conflict(node, &self.committed) };

        let is_first = logs_agree && overlap < commit_len;
        if is_first {
            let new_entries = &node.log[overlap..commit_len];
            self.committed.extend(new_entries.iter().map(|&entry| FirstCommit { entry, committer: id }));
        }
        (Transition::Committed { index, id: entry, before, is_first, conflict, term }, None)
    }

    /// Handles an entry that a node has applied. `command` and `result` are hashes.
    #[inline]
    pub(super) fn on_apply(&mut self, id: NodeId, index: u64, term: u64, command: u64, result: u64) -> NoteResult {
        // The notes may skip entries without a command. After a restart, they may also skip entries that the node had
        // applied earlier. The transition hides both gaps, so a rule only has to compare `index` with `before + 1`.
        let node = self.node(id);
        let skips_nothing = index <= node.applied_before_boot || index <= self.last_applied(id) + 1;
        let before = if node.applied < index && skips_nothing { index - 1 } else { node.applied };

        let node = self.node_mut(id);
        node.applied = index;
        node.applied_before_boot = 0;
        self.has_apply_notes = true;
        (Transition::Applied { index, term, command, result, before }, None)
    }

    /// The last index that a node can have applied: the last noted one, and the entries without a command after it.
    pub(crate) fn last_applied(&self, id: NodeId) -> u64 {
        let node = self.node(id);
        let last_noted = node.applied.max(node.applied_before_boot).max(node.base);
        let has_no_command = |index: &u64| node.entry_at(*index).is_some_and(|entry| self.tree.has_no_command(entry));
        let unnoted_count = (last_noted + 1..=node.last_index()).take_while(has_no_command).count();
        last_noted + unnoted_count as u64
    }

    /// Handles a snapshot that has become durable. `state` is the hash of its state machine.
    pub(super) fn on_snapshot(&mut self, id: NodeId, index: u64, term: u64, log_hash: u64, state: u64) -> NoteResult {
        let snapshot_log = self.tree.find(index, term, log_hash);
        // Without notes about applied entries, the node is trusted to have applied enough.
        let applied = if self.has_apply_notes { self.last_applied(id) } else { index };

        // A snapshot of the node's own log makes those entries durable.
        let node = self.node_mut(id);
        let entry_in_log = node.entry_at(index);
        let mut error = None;
        if snapshot_log.is_some() && entry_in_log == snapshot_log {
            node.durable = node.durable.max(index);
        } else {
            error = Some(NoteError::SnapshotUnknown { index, term });
        }

        let image = snapshot_log.map(|log| SnapshotImage { log, state });
        (Transition::Snapshot { index, term, image, entry_in_log, applied }, error)
    }

    /// Handles a leader's snapshot that has replaced the whole log of a node.
    pub(super) fn on_install(&mut self, id: NodeId, index: u64, term: u64, log_hash: u64, state: u64) -> NoteResult {
        let Some(snapshot_log) = self.tree.find(index, term, log_hash) else {
            // No node has noted this log. If another log ends with its index and term, `log-matching` reports that.
            let conflict = self.tree.find_other_entry(index, term, ROOT);
            self.mark_log_unknown(id, || Missing::The(format!("log behind the snapshot that S{id} installed")));
            let error = if conflict.is_none() { Some(NoteError::SnapshotUnknown { index, term }) } else { None };
            return (Transition::Installed { removed: None, conflict, image: None }, error);
        };

        let node = &mut self.nodes[id as usize - 1];
        let old_last = node.last_index();
        let old_durable_log = node.entry_at(node.durable);
        let old_log = std::mem::take(&mut node.log);
        self.tree.list_entries(snapshot_log, &mut node.log);

        // The old entries after the common prefix of both logs are gone.
        let common_len = old_log.iter().zip(&node.log).take_while(|(old, new)| old == new).count();
        let last_common = node.base + common_len as u64;
        let durable_log = if last_common < node.durable { old_durable_log } else { None };
        node.earlier_logs.extend(durable_log);
        let mut removed = None;
        if last_common < old_last {
            removed = Some(RemovedEntries { from: last_common + 1, last: old_last, commit: node.commit, durable_log });
        }

        // The snapshot is committed and applied at once, but becomes durable only with a later note.
        node.durable = node.durable.min(last_common);
        node.commit = node.commit.max(index).min(node.last_index());
        node.applied = index;
        node.installed = index;

        let image = SnapshotImage { log: snapshot_log, state };
        (Transition::Installed { removed, conflict: None, image: Some(image) }, None)
    }
}

/// The first entry in which a node's log differs from the committed log.
#[cold]
fn first_conflict(node: &Node, committed: &[FirstCommit]) -> Option<CommitConflict> {
    let (&entry, &earlier) = node.log.iter().zip(committed).find(|(entry, commit)| **entry != commit.entry)?;
    Some(CommitConflict { entry, earlier })
}
