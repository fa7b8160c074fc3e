//! Sums up the [censuses](raftbox_observe::census) of the servers in a series of runs, to show leaks.
//!
//! A census is taken at the end of a run. It has the memory, the tasks and the descriptors that one server still holds,
//! and the lines of source that have created most of them.

use super::{Series, percentile};
use raftbox_event::NodeId;
use raftbox_event::sorted::SharedSort as _;
use raftbox_observe::census::{Census, Origin, Resource};

/// The largest group of tasks or descriptors that one line of source has left behind in any run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LargestGroup<'a> {
    /// The line, and the size of the group.
    pub origin: &'a Origin,
    /// The run.
    pub seed: u64,
}

impl Series {
    fn censuses(&self) -> impl DoubleEndedIterator<Item = (u64, NodeId, &Census)> {
        self.runs.iter().flat_map(|(seed, run)| run.servers.iter().map(|(node, census)| (*seed, *node, census)))
    }

    /// Returns the servers that have a census in any run.
    #[must_use]
    pub fn counted_servers(&self) -> Vec<NodeId> {
        let mut nodes = Vec::from_iter(self.censuses().map(|(_, node, _)| node));
        nodes.shared_sort();
        nodes.dedup();
        nodes
    }

    /// Returns the median and the highest amount of a resource, for one server or for all.
    #[must_use]
    pub fn median_and_highest(&self, resource: Resource, server: Option<NodeId>) -> Option<[u64; 2]> {
        let wanted = self.censuses().filter(|(_, node, _)| server.is_none_or(|server| server == *node));
        let mut amounts = Vec::from_iter(wanted.filter_map(|(_, _, census)| census.amount(resource)));
        amounts.shared_sort();
        Some([*percentile(&amounts, 50)?, *amounts.last()?])
    }

    /// Returns the largest group of a resource. If several are equally large, returns the one with the lowest seed.
    #[must_use]
    pub fn largest_group(&self, resource: Resource) -> Option<LargestGroup<'_>> {
        // The runs are sorted by seed, and `max_by_key` returns the last of equal items. So iterate backwards.
        let groups = self.censuses().rev();
        let groups =
            groups.filter_map(|(seed, _, census)| Some(LargestGroup { origin: census.origin(resource)?, seed }));
        groups.max_by_key(|group| group.origin.count)
    }
}
