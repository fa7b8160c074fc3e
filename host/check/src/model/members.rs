//! The members, the leader, and nodes that count as new.

use super::{Model, Node};
use crate::quorum::Configuration;
use crate::tree::Id;
use raftbox_event::{DiskFault, NodeId};

impl Model {
    /// Stores the configuration that a node noted for an index of its log.
    pub(super) fn configured(&mut self, id: NodeId, index: u64) {
        let node = self.node(id);
        if index > 0 && !node.recovered {
            // The log is still the one before the crash, which can have another entry there.
            self.node_mut(id).early_configuration = Some(index);
            return;
        }
        let Some(entry) = node.at(index.max(node.base)) else { return };
        self.name_members(entry, node.configuration.clone());
    }

    /// Stores the members of an entry, unless they are known.
    pub(crate) fn name_members(&mut self, entry: Id, members: Configuration) {
        if self.configuration_of(entry).is_none() {
            self.configurations.push((entry, members));
        }
    }

    /// The members of an entry, by the first note that names it.
    pub(crate) fn configuration_of(&self, entry: Id) -> Option<&Configuration> {
        self.configurations.iter().rfind(|(known, _)| *known == entry).map(|(_, configuration)| configuration)
    }

    /// The number of different configurations in the notes.
    pub(crate) fn configurations(&self) -> usize {
        self.configurations.len()
    }

    /// The committed configurations, each with its index, in the order of their notes.
    fn committed_configurations(&self) -> impl Iterator<Item = (u64, &Configuration)> {
        let committed = |(entry, configuration)| {
            let index = self.tree.index(entry);
            (self.committed_at(index) == Some(entry)).then_some((index, configuration))
        };
        self.configurations.iter().filter_map(move |(entry, configuration)| committed((*entry, configuration)))
    }

    /// The last committed configuration.
    pub(crate) fn members(&self) -> Option<&Configuration> {
        self.committed_configurations().max_by_key(|(index, _)| *index).map(|(_, configuration)| configuration)
    }

    /// The entry of the last committed configuration.
    pub(crate) fn members_entry(&self) -> Option<Id> {
        self.committed_at(self.committed_configurations().map(|(index, _)| index).max()?)
    }

    /// Whether a node's disk has an uncommitted entry that makes the node a member. A leader can count it towards a quorum.
    pub(crate) fn is_joining(&self, id: NodeId) -> bool {
        let (Some(node), Some(members)) = (self.find(id), self.members_entry()) else { return false };
        let is_stored = |entry| node.has_durable(self.tree.index(entry), entry);
        let follows = |entry| self.tree.index(entry) > self.committed_to() && is_stored(entry);
        is_stored(members) && self.configurations.iter().any(|(entry, next)| next.has(id) && follows(*entry))
    }

    /// The node that leads the highest term, if one does.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let leads = |(id, node): (NodeId, &Node)| Some((node.leads()?, id));
        (1..).zip(&self.nodes).filter_map(leads).max().map(|(_, id)| id)
    }

    /// The commit index of each node, from S1 on.
    pub(crate) fn commits(&self) -> impl Iterator<Item = u64> {
        self.nodes.iter().map(|node| node.commit)
    }

    /// Handles a disk fault: a node that is down may get another disk, an empty one, or older data.
    pub(super) fn damaged(&mut self, id: NodeId, fault: DiskFault) {
        let with = match fault {
            DiskFault::Wiped | DiskFault::Restored { .. } => None,
            DiskFault::Swapped { with } => Some(with),
            DiskFault::Rot { .. } | DiskFault::Lies { .. } | DiskFault::BackedUp => return,
        };
        let committed = self.committed_to();
        for id in [Some(id), with].into_iter().flatten() {
            if self.find(id).is_some_and(|node| !node.up) {
                self.node_mut(id).replaced.get_or_insert(committed);
            }
        }
    }

    /// Forgets the votes and entries of a node whose disk was replaced, if a committed configuration has excluded the node: the one
    /// in force at the replacement, or a later one. No quorum needs them any more.
    pub(super) fn forget_if_new(&mut self, id: NodeId) {
        let Some(since) = self.node_mut(id).replaced.take() else { return };
        let before = self.committed_configurations().map(|(index, _)| index).filter(|index| *index <= since).max();
        let was_removed = self
            .committed_configurations()
            .any(|(index, configuration)| before.is_none_or(|before| index >= before) && !configuration.has(id));
        if was_removed {
            let node = self.node_mut(id);
            (node.hard, node.durable, node.resumes) = (super::HardState::default(), 0, 0);
            node.votes.clear();
            node.log.clear();
        }
    }
}
