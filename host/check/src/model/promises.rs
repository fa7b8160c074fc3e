//! The changes of the model for real servers, which print their steps as *facts*. `facts/source.rs` calls them.
//!
//! Facts do not say when data becomes durable. But a node that sends a vote or an acknowledgement promises that it is.
//! So only promised data counts as durable here, and a restart must keep that.
//!
//! For example, S2 appends the entries 1 to 5, acknowledges 3, and crashes. It must recover at least 3 entries. If it
//! recovers all 5, still only 3 count as durable, and the next crash may lose the other two.

use super::{HardState, Model, Transition};
use crate::Missing;
use crate::quorum::Configuration;
use crate::tree::{EntryId, ROOT, UNKNOWN_HASH};
use raftbox_abi::note::EntryKind;
use raftbox_event::NodeId;

impl Model {
    /// Records that a reply of a node promises a term and a vote.
    pub(crate) fn promise(&mut self, id: NodeId, promised: HardState) -> Transition {
        let mut change = self.store_hard_state(id, promised);

        // An earlier reply can leave after a later one. Its vote is recorded, but the durable term has not fallen.
        if promised.term < change.before.term {
            self.node_mut(id).hard_state = change.before;
            change.before = promised;
        }
        Transition::HardState { change }
    }

    /// Gives all nodes the log from before the run that ends with this index and term. A `log_hash` of 0 is unknown.
    pub(crate) fn set_base(&mut self, last: (u64, u64), log_hash: u64) {
        let (last_index, _) = last;
        if last_index > 0 && self.tree.try_set_base(last, log_hash) {
            for node in &mut self.nodes {
                node.base = last_index;
            }
        }
    }

    /// Finds the log that a node has recovered, by the index and term of its last entry. If that is its only entry and
    /// has the `initial_members`, this adds it to the tree.
    pub(crate) fn find_recovered(
        &mut self,
        last: (u64, u64),
        initial_members: Option<Configuration>,
    ) -> Option<EntryId> {
        let (last_index, last_term) = last;
        if self.tree.base() == 0
            && let Some(members) = initial_members
        {
            let (entry, _) = self.tree.append(ROOT, last_term, EntryKind::Config, members.hash());
            self.record_members(entry, members);
            return Some(entry);
        }
        self.tree.find(last_index, last_term, UNKNOWN_HASH)
    }

    /// Marks the log of a node as unknown, because the model does not have the log that it has recovered.
    pub(crate) fn mark_recovered_log_unknown(&mut self, id: NodeId) {
        self.mark_log_unknown(id, || Missing::The(format!("log that S{id} recovered")));
    }

    /// Drops the promises that need not hold any more, before the rules see the log that a node has recovered. Returns
    /// the others: the hard state and the durable index. With `may_forget`, its disk was damaged or is not judged.
    pub(crate) fn limit_promises(
        &mut self,
        id: NodeId,
        recovered: Option<EntryId>,
        may_forget: bool,
    ) -> (HardState, u64) {
        let node = self.node(id);
        let promised_log = node.entry_at(node.durable).unwrap_or(ROOT);

        // A node may remove an entry that a leader contradicts, and crash before it prints the fact about that.
        let mut durable = node.durable;
        for leadership in self.leaderships_since(node.hard_state.term) {
            // A leader of openraft can resume its term after a restart. Its earlier log is then only a prefix of the
            // promised one, and contradicts none of its entries.
            let is_resumed = self.leadership(leadership.term).is_some_and(|last| last.event != leadership.event);
            if is_resumed && self.tree.starts_with(promised_log, leadership.latest_log) {
                continue;
            }
            durable = durable.min(self.tree.last_common_index(promised_log, leadership.latest_log));
        }

        if may_forget {
            durable = durable.min(self.tree.last_common_index(promised_log, recovered.unwrap_or(ROOT)));
            self.node_mut(id).hard_state = HardState::default();
        }

        let node = self.node_mut(id);
        node.durable = durable;
        (node.hard_state, durable)
    }

    /// Goes back to these promises after a recovery, which has marked the whole recovered state as durable.
    /// `unsent_vote_term` is the term of a recovered vote that has never left the node.
    pub(crate) fn keep_promises(
        &mut self,
        id: NodeId,
        promised: HardState,
        durable: u64,
        unsent_vote_term: Option<u64>,
    ) {
        let node = self.node_mut(id);
        node.hard_state = promised;
        node.durable = durable.clamp(node.base, node.last_index());
        node.votes.retain(|vote| Some(vote.term) != unsent_vote_term);
    }
}
