//! The members of a Raft group, its leader, and nodes that count as new.
//!
//! The model cannot decode log entries. It learns the members of an entry from the first node that reports them, in a
//! *note* with the entry's index. The members of the whole group are those of the last committed such entry.
//!
//! A node normally must keep its votes and entries for ever. But an operator may remove S3, give it an empty disk, and
//! add it again. S3 then counts as a new node, and the model forgets its past.

use super::{HardState, Model};
use crate::quorum::Configuration;
use crate::tree::EntryId;
use raftbox_event::{DiskFault, NodeId};

impl Model {
    /// Stores the configuration that a node noted for an index of its log.
    pub(super) fn record_configuration(&mut self, id: NodeId, index: u64) {
        let node = self.node(id);
        if index > 0 && !node.has_recovered {
            // The log is still the one before the crash, which can have another entry there.
            self.node_mut(id).early_configuration = Some(index);
            return;
        }
        let Some(entry) = node.entry_at(index.max(node.base)) else { return };
        self.record_members(entry, node.configuration.clone());
    }

    /// Stores the members of an entry, unless they are known.
    pub(crate) fn record_members(&mut self, entry: EntryId, members: Configuration) {
        if self.configuration_of(entry).is_none() {
            self.configurations.push((entry, members));
        }
    }

    /// The members of an entry, by the first note that names it.
    pub(crate) fn configuration_of(&self, entry: EntryId) -> Option<&Configuration> {
        self.configurations.iter().rfind(|(known, _)| *known == entry).map(|(_, configuration)| configuration)
    }

    /// The number of different configurations in the notes.
    pub(crate) fn configuration_count(&self) -> usize {
        self.configurations.len()
    }

    /// The committed configurations, each with its index, in the order of their notes.
    fn committed_configurations(&self) -> impl Iterator<Item = (u64, &Configuration)> {
        self.configurations
            .iter()
            .filter(|(entry, _)| self.committed_at(self.tree.index(*entry)) == Some(*entry))
            .map(|(entry, configuration)| (self.tree.index(*entry), configuration))
    }

    /// The last committed configuration.
    pub(crate) fn committed_members(&self) -> Option<&Configuration> {
        self.committed_configurations().max_by_key(|(index, _)| *index).map(|(_, configuration)| configuration)
    }

    /// The entry of the last committed configuration.
    pub(crate) fn members_entry(&self) -> Option<EntryId> {
        self.committed_at(self.committed_configurations().map(|(index, _)| index).max()?)
    }

    /// Whether a node's disk has the committed configuration, and an uncommitted one that makes the node a member.
    /// A leader can count such a node towards a quorum.
    pub(crate) fn is_joining(&self, id: NodeId) -> bool {
        let Some(node) = self.find_node(id) else { return false };
        let Some(committed_entry) = self.members_entry() else { return false };

        let is_on_disk = |entry| node.has_durable(self.tree.index(entry), entry);
        let mut uncommitted =
            self.configurations.iter().filter(|(entry, _)| self.tree.index(*entry) > self.highest_commit());
        is_on_disk(committed_entry) && uncommitted.any(|(entry, members)| members.contains(id) && is_on_disk(*entry))
    }

    /// The node that leads the highest term, if one does.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let terms_and_leaders = self.nodes().filter_map(|(id, node)| Some((node.leader_term()?, id)));
        terms_and_leaders.max().map(|(_, leader)| leader)
    }

    /// The commit index of each node, from S1 on.
    pub(crate) fn commits(&self) -> impl Iterator<Item = u64> {
        self.nodes.iter().map(|node| node.commit)
    }

    /// Handles a disk fault: a node that is down may get another disk, an empty one, or older data.
    pub(super) fn on_disk_fault(&mut self, id: NodeId, fault: DiskFault) {
        match fault {
            DiskFault::Wiped | DiskFault::Restored { .. } => self.record_disk_replacement(id),
            DiskFault::Swapped { with } => {
                self.record_disk_replacement(id);
                self.record_disk_replacement(with);
            }
            DiskFault::Rot { .. } | DiskFault::Lies { .. } | DiskFault::BackedUp => {}
        }
    }

    fn record_disk_replacement(&mut self, id: NodeId) {
        if self.find_node(id).is_some_and(|node| !node.is_up) {
            let commit = self.highest_commit();
            self.node_mut(id).commit_at_disk_replacement.get_or_insert(commit);
        }
    }

    /// Forgets the votes and entries of a node whose disk was replaced, if a committed configuration has excluded the
    /// node. No quorum needs them any more.
    pub(super) fn forget_if_new(&mut self, id: NodeId) {
        let Some(commit_at_replacement) = self.node_mut(id).commit_at_disk_replacement.take() else { return };

        // The configuration in force at the replacement counts, and each later one.
        let indexes = self.committed_configurations().map(|(index, _)| index);
        let index_in_force = indexes.filter(|index| *index <= commit_at_replacement).max().unwrap_or(0);
        let was_removed =
            self.committed_configurations().any(|(index, members)| index >= index_in_force && !members.contains(id));
        if !was_removed {
            return;
        }

        let node = self.node_mut(id);
        node.hard_state = HardState::default();
        node.durable = 0;
        node.applied_before_boot = 0;
        node.votes.clear();
        node.log.clear();
    }
}
