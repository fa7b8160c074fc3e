//! The members of the cluster: one [`Configuration`], and the sequence of them in a node's log.
//!
//! *Voters* elect leaders and count towards commits. *Learners* only receive the log (thesis 4.2.1). A *joint*
//! configuration has two sets of voters, the incoming and the outgoing, and needs a majority of each (thesis 4.3). A
//! *simple* one has no outgoing voters. The sets are small, so they are sorted vectors.
//!
//! `quorum.rs` counts majorities, and `change.rs` computes the next configuration.

use std::fmt;
use std::rc::Rc;

use super::config::is_valid_node_id;
use super::{Index, NodeId};

/// The members of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Configuration {
    pub(super) voters: Vec<NodeId>,
    pub(super) outgoing: Vec<NodeId>,
    pub(super) learners: Vec<NodeId>,
    pub(super) learners_next: Vec<NodeId>,
    pub(super) leaves_itself: bool,
}

impl Configuration {
    /// A simple configuration. The order and repetition of ids do not matter.
    pub fn new(voters: impl IntoIterator<Item = NodeId>, learners: impl IntoIterator<Item = NodeId>) -> Self {
        Self::joint(voters, [], learners)
    }

    /// A joint configuration, on the way from `outgoing` to `voters`.
    pub fn joint(
        voters: impl IntoIterator<Item = NodeId>,
        outgoing: impl IntoIterator<Item = NodeId>,
        learners: impl IntoIterator<Item = NodeId>,
    ) -> Self {
        let configuration = Self {
            voters: sorted(voters.into_iter().collect()),
            outgoing: sorted(outgoing.into_iter().collect()),
            learners: sorted(learners.into_iter().collect()),
            learners_next: Vec::new(),
            leaves_itself: false,
        };

        assert!(configuration.members().all(is_valid_node_id), "0 is nobody, and no member");
        let is_voter = |id: &NodeId| configuration.is_voter(*id);
        assert!(!configuration.learners.iter().any(is_voter), "a voter is not a learner as well");
        configuration
    }

    /// Completes a joint configuration with the values for [`Self::learners_next`] and [`Self::leaves_itself`].
    #[must_use]
    pub fn leading_to(self, learners_next: impl IntoIterator<Item = NodeId>, leaves_itself: bool) -> Self {
        let learners_next = sorted(learners_next.into_iter().collect());
        let is_leaving = |id: &NodeId| self.outgoing.contains(id) && !self.voters.contains(id);
        assert!(learners_next.iter().all(is_leaving), "a voter of before is to be a learner");
        assert!(self.is_joint() || !leaves_itself, "only a joint configuration is left");
        Self { learners_next, leaves_itself, ..self }
    }

    /// The voters; in a joint configuration, the incoming ones. Sorted.
    #[must_use]
    pub fn voters(&self) -> &[NodeId] {
        &self.voters
    }

    /// The outgoing voters; none in a simple configuration. Sorted.
    #[must_use]
    pub fn outgoing(&self) -> &[NodeId] {
        &self.outgoing
    }

    /// The members without a vote. Sorted.
    #[must_use]
    pub fn learners(&self) -> &[NodeId] {
        &self.learners
    }

    /// The outgoing voters that will be learners once the joint configuration is left. Sorted.
    #[must_use]
    pub fn learners_next(&self) -> &[NodeId] {
        &self.learners_next
    }

    /// Whether two sets of voters must agree.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the leader leaves this joint configuration automatically, once it is committed.
    #[must_use]
    pub fn leaves_itself(&self) -> bool {
        self.leaves_itself
    }

    /// Whether the node has a vote, in either set.
    #[must_use]
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.voters.binary_search(&id).is_ok() || self.outgoing.binary_search(&id).is_ok()
    }

    /// Every voter once, incoming first.
    pub fn all_voters(&self) -> impl Iterator<Item = NodeId> + '_ {
        let incoming = |id: &NodeId| self.voters.binary_search(id).is_ok();
        let leaving = self.outgoing.iter().copied().filter(move |id| !incoming(id));
        self.voters.iter().copied().chain(leaving)
    }

    /// Every member once: voters, then learners.
    pub fn members(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.all_voters().chain(self.learners.iter().copied())
    }
}

impl fmt::Display for Configuration {
    /// `1 2 3`, with `out of 1 2` if it is joint, and with learners, if there are any.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |ids: &[NodeId]| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        f.write_str(&list(&self.voters))?;

        let optional_sets =
            [("out of", &self.outgoing), ("learners", &self.learners), ("learners to be", &self.learners_next)];
        for (label, ids) in optional_sets {
            if !ids.is_empty() {
                write!(f, ", {label} {}", list(ids))?;
            }
        }
        Ok(())
    }
}

/// The latest configuration that a node knows to be committed, and each later one in its log.
///
/// The last one is in force, committed or not (paper 6). The node needs the earlier ones if its log is truncated, and
/// for a snapshot, which records the members at the commit index.
#[derive(Clone, Debug)]
pub(super) struct Memberships {
    /// Each configuration with the index of its entry, oldest first. It is never empty.
    configurations: Vec<(Index, Rc<Configuration>)>,
}

impl Memberships {
    /// Starts with the configuration of a snapshot, or with the cluster's initial one at index 0.
    pub(super) fn new(index: Index, configuration: Rc<Configuration>) -> Self {
        Self { configurations: vec![(index, configuration)] }
    }

    /// Returns the configuration in force at `index`, with the index of its entry. `index` is at least the commit
    /// index.
    pub(super) fn in_force_at(&self, index: Index) -> (Index, &Rc<Configuration>) {
        let latest = self.configurations.iter().rfind(|(entry_index, _)| *entry_index <= index);
        let (entry_index, configuration) = latest.expect("the first is in force where the log begins");
        (*entry_index, configuration)
    }

    /// Returns the configuration in force, with the index of its entry.
    pub(super) fn last(&self) -> (Index, &Rc<Configuration>) {
        let (index, configuration) = self.configurations.last().expect("the first is never taken away");
        (*index, configuration)
    }

    /// Returns the configuration in force.
    pub(super) fn current(&self) -> &Rc<Configuration> {
        let (_, configuration) = self.last();
        configuration
    }

    /// Returns the index of the entry that introduced the configuration in force.
    pub(super) fn current_index(&self) -> Index {
        let (index, _) = self.last();
        index
    }

    /// Returns whether the node is a voter in the committed configuration, or in a later one.
    ///
    /// Until its removal is committed, a node may hold the only log that can win an election. So it still campaigns,
    /// although its own vote does not count (thesis 4.2.2).
    pub(super) fn may_campaign(&self, id: NodeId) -> bool {
        self.configurations.iter().any(|(_, configuration)| configuration.is_voter(id))
    }

    /// Puts the configuration in force that was appended at `index`.
    pub(super) fn push(&mut self, index: Index, configuration: Rc<Configuration>) {
        self.configurations.push((index, configuration));
    }

    /// Drops the configurations from index `from` on. Returns whether that puts an earlier one back in force.
    pub(super) fn truncate(&mut self, from: Index) -> bool {
        let before = self.configurations.len();
        self.configurations.retain(|(index, _)| *index < from);
        assert!(!self.configurations.is_empty(), "what the log begins with is not truncated");
        self.configurations.len() < before
    }

    /// Forgets all configurations that are committed up to `index`, except the latest. No truncation can restore them.
    pub(super) fn commit(&mut self, index: Index) {
        let committed_count = self.configurations.iter().take_while(|(entry_index, _)| *entry_index <= index).count();
        self.configurations.drain(..committed_count.saturating_sub(1));
    }
}

fn sorted(mut ids: Vec<NodeId>) -> Vec<NodeId> {
    ids.sort_unstable();
    ids.dedup();
    ids
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_listed_once() {
        let joint = Configuration::joint([3, 1, 2], [2, 5, 3], [9, 4]);
        assert_eq!(joint.members().collect::<Vec<_>>(), [1, 2, 3, 5, 4, 9]);
        assert!(joint.is_voter(5) && !joint.is_voter(4));
    }

    #[test]
    fn order_and_repetition_do_not_matter() {
        assert_eq!(Configuration::new([2, 1, 2], []), Configuration::new([1, 2], []));
    }
}
