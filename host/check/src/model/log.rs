//! How notes about logs change the model.

use super::{Clash, HardState, Image, Model, NO_CHANGE, Node, NoteError, NoteResult, Removed, Transition};
use crate::Missing;
use crate::tree::{Id, ROOT};
use raftbox_abi::note::EntryKind;
use raftbox_event::NodeId;

impl Model {
    /// Handles a note about the log: if the node has not noted its recovered state, its log is unknown.
    pub(super) fn without_recovered(&mut self, node: NodeId) -> Option<NoteError> {
        let Node { recovered, known, boots, .. } = *self.node(node);
        if recovered || !known {
            return None;
        }
        self.lose(node, || Missing::The(format!("log that S{node} recovered in boot {boots}")));
        Some(NoteError::NoRecovered)
    }

    /// Marks a node's log as unknown. From then on, no property of logs can pass.
    pub(super) fn lose(&mut self, node: NodeId, missing: impl FnOnce() -> Missing) {
        let node = self.node_mut(node);
        node.known = false;
        node.cut(0);
        self.gap.get_or_insert_with(missing);
    }

    pub(super) fn recovered(
        &mut self,
        id: NodeId,
        hard: HardState,
        snapshot: (u64, u64),
        last: (u64, u64),
        prefix: u64,
    ) -> NoteResult {
        if self.node(id).boots == 1 && (1..=last.0).contains(&snapshot.0) {
            self.begin_at(last, prefix);
        }
        let found = self.tree.find(last.0, last.1, prefix);
        self.forget_if_new(id);
        let node = self.node(id);
        if node.recovered {
            let same = node.hard == hard && found == node.at(node.last());
            return (Transition::Other, (!same).then_some(NoteError::RecoveredAgain));
        }
        let durable = node.at(node.durable);
        self.node_mut(id).recovered = true;
        let change = self.hard_state(id, hard);
        let Some(found) = found else {
            let clash = self.tree.twin(last.0, last.1, ROOT);
            self.lose(id, || Missing::The(format!("log that S{id} recovered")));
            let error = (self.appends && clash.is_none()).then_some(NoteError::RecoveredUnknown { last });
            return (Transition::Recovered { change, lost: None, clash }, error);
        };
        let lost = durable.filter(|durable| !self.tree.holds(found, *durable));
        let Self { nodes, tree, .. } = self;
        let node = &mut nodes[id as usize - 1];
        tree.spell(found, &mut node.log);
        // The recovered log was read from the disk, so it is durable.
        node.durable = node.last();
        node.known = true;
        let applied = snapshot.0.max(tree.base());
        (node.commit, node.applied) = (applied.min(node.last()), applied);
        node.resumes = node.resumes.min(node.last());
        let end = node.at(snapshot.0).map(|id| tree.end(id));
        let is_known = snapshot.0 < tree.base() || end == Some(snapshot);
        let error = (!is_known).then_some(NoteError::SnapshotUnknown { index: snapshot.0, term: snapshot.1 });
        (Transition::Recovered { change, lost, clash: None }, error)
    }

    pub(super) fn append(&mut self, id: NodeId, index: u64, term: u64, kind: EntryKind, hash: u64) -> NoteResult {
        let Self { nodes, tree, leaderships, .. } = self;
        let node = &mut nodes[id as usize - 1];
        let (last, current) = (node.last(), node.term);
        if (1..=tree.base()).contains(&index) {
            return NO_CHANGE;
        }
        if index == 0 || index > last + 1 {
            self.lose(id, || Missing::The(format!("log of S{id} before index {index}")));
            return (Transition::Other, Some(NoteError::AppendBeyond { index, last }));
        }
        let mut replaced = None;
        if index <= last {
            let there = node.at(index).map(|id| tree.entry(id));
            if there.is_some_and(|is| (is.term, is.kind, is.hash) == (term, kind, hash)) {
                return NO_CHANGE;
            }
            replaced = Some(node.removal(index));
            node.cut(index - 1);
        }
        let parent = node.at(index - 1).expect("the log reaches up to there");
        let (entry, new) = tree.append(parent, term, kind, hash);
        let clash = if new { tree.twin(index, term, entry) } else { None };
        node.log.push(entry);
        // A leader that resumes its term after a crash can create a lost entry again.
        if (new || node.leads() == Some(term))
            && let Some(led) = leaderships
                .iter_mut()
                .rev()
                .take_while(|led| led.term >= term)
                .find(|led| (led.term, led.tip) == (term, parent))
        {
            led.tip = entry;
        }
        // A node may learn of a term with this entry.
        node.term = current.max(term);
        (Transition::Appended { id: entry, clash, replaced }, None)
    }

    pub(super) fn truncate(&mut self, id: NodeId, from: u64) -> NoteResult {
        let node = self.node_mut(id);
        let (last, removed) = (node.last(), node.removal(from));
        if from == last + 1 {
            return NO_CHANGE;
        }
        if from == 0 || from > last {
            return (Transition::Other, Some(NoteError::TruncateBeyond { from, last }));
        }
        if from <= node.base {
            self.lose(id, || Missing::The(format!("log that S{id} had before the run")));
            return NO_CHANGE;
        }
        node.cut(from - 1);
        (Transition::Truncated(removed), None)
    }

    pub(super) fn durable(&mut self, id: NodeId, durable: u64) -> NoteResult {
        let node = self.node_mut(id);
        let last = node.last();
        let error = (durable > last).then_some(NoteError::DurableBeyond { durable, last });
        // Entries beyond this index may be durable as well.
        node.durable = node.durable.max(durable.min(last));
        (Transition::Durable, error)
    }

    pub(crate) fn commit(&mut self, id: NodeId, index: u64) -> NoteResult {
        let Self { nodes, tree, committed, followers_commit, .. } = self;
        let node = &mut nodes[id as usize - 1];
        let (last, before) = (node.last(), node.commit);
        *followers_commit |= node.leads().is_none();
        let Some(entry) = node.at(index) else {
            return (Transition::Other, Some(NoteError::CommitBeyond { commit: index, last }));
        };
        if index <= before {
            let term = node.term;
            let (new, clash) = (false, None);
            return (Transition::Committed { index, id: entry, before, new, clash, term }, None);
        }
        node.commit = index;
        // The term of an entry is never later than that of the leader who commits it.
        let term = node.term.max(tree.entry(entry).term);
        // A tree node stands for its whole past, so comparing the last common index is enough.
        let upto = usize::try_from(index - tree.base()).expect("logs fit into memory");
        let known = upto.min(committed.len());
        let agree = known == 0 || node.log[known - 1] == committed[known - 1].0;
        let clash = if agree { None } else { first_clash(node, committed) };
        let new = agree && known < upto;
        if new {
            committed.extend(node.log[known..upto].iter().map(|entry| (*entry, id)));
        }
        (Transition::Committed { index, id: entry, before, new, clash, term }, None)
    }

    /// The index before `index` if the node applies that entry in order, else the last one that it applied. A node need not note
    /// entries without a command. Its first note of a boot may go on where an earlier boot ended.
    pub(super) fn applied_before(&self, id: NodeId, index: u64) -> u64 {
        let node = self.node(id);
        let is_next = index <= node.resumes || self.applied_to(id) + 1 >= index;
        if node.applied < index && is_next { index - 1 } else { node.applied }
    }

    /// The last index that the node has applied, as far as its notes show.
    pub(crate) fn applied_to(&self, id: NodeId) -> u64 {
        let node = self.node(id);
        let from = node.applied.max(node.resumes).max(node.base);
        let has_no_command = |index: &u64| node.at(*index).is_some_and(|entry| self.tree.has_no_command(entry));
        from + (from + 1..=node.last()).take_while(has_no_command).count() as u64
    }

    pub(super) fn snapshot(&mut self, id: NodeId, index: u64, term: u64, prefix: u64, state: u64) -> NoteResult {
        let found = self.tree.find(index, term, prefix);
        let applied = if self.applies { self.applied_to(id) } else { index };
        let node = self.node_mut(id);
        let own = node.at(index);
        let fits = found.is_some() && own == found;
        if fits {
            node.durable = node.durable.max(index);
        }
        let image = found.map(|log| Image { log, state });
        let error = (!fits).then_some(NoteError::SnapshotUnknown { index, term });
        (Transition::Snapshot { index, term, image, own, applied }, error)
    }

    pub(super) fn install(&mut self, id: NodeId, index: u64, term: u64, prefix: u64, state: u64) -> NoteResult {
        let Some(found) = self.tree.find(index, term, prefix) else {
            let clash = self.tree.twin(index, term, ROOT);
            self.lose(id, || Missing::The(format!("log behind the snapshot that S{id} installed")));
            let error = clash.is_none().then_some(NoteError::SnapshotUnknown { index, term });
            return (Transition::Installed { removed: None, clash, image: None }, error);
        };
        let Self { nodes, tree, .. } = self;
        let node = &mut nodes[id as usize - 1];
        let (last, commit, durable, durable_log) = (node.last(), node.commit, node.durable, node.at(node.durable));
        let old = std::mem::take(&mut node.log);
        tree.spell(found, &mut node.log);
        let common = node.base + old.iter().zip(&node.log).take_while(|(old, new)| old == new).count() as u64;
        let lost = if common < durable { durable_log } else { None };
        node.earlier_logs.extend(lost);
        // A snapshot becomes durable only with a note.
        node.durable = durable.min(common);
        (node.commit, node.applied, node.installed) = (commit.max(index).min(node.last()), index, index);
        let removed = (common < last).then_some(Removed { from: common + 1, last, commit, durable: lost });
        (Transition::Installed { removed, clash: None, image: Some(Image { log: found, state }) }, None)
    }
}

/// The first index at which a node's log differs from the committed log.
#[cold]
fn first_clash(node: &Node, committed: &[(Id, NodeId)]) -> Option<Clash> {
    let both = node.log.iter().zip(committed);
    let first = both.into_iter().find(|(mine, (theirs, _))| **mine != *theirs);
    first.map(|(mine, (theirs, by))| Clash { mine: *mine, theirs: *theirs, by: *by })
}
