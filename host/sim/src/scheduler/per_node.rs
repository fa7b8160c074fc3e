//! A table with one value for each node.
//!
//! In a cluster of ordinary servers and clients (*programs*), the clients are nodes too. Their numbers begin after
//! `SERVERS_MAX`, however few servers there are. The table closes that gap: with three servers, the first client has
//! index 3.

use raftbox_event::{NodeId, SERVERS_MAX, is_client, node_index};
use raftbox_scenario::Scenario;
use std::ops::{Index, IndexMut};

#[derive(Clone, Debug)]
pub(super) struct PerNode<T> {
    /// The values of the servers, and then those of the clients that are programs.
    values: Vec<T>,
    server_count: u32,
}

impl<T: Clone + Default> PerNode<T> {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let client_count = if scenario.has_programs() { scenario.client_machines() } else { 0 };
        Self { values: vec![T::default(); (scenario.nodes + client_count) as usize], server_count: scenario.nodes }
    }
}

impl<T> PerNode<T> {
    pub(super) fn server_count(&self) -> u32 {
        self.server_count
    }

    /// Returns the index of a node in [`values`](Self::values).
    #[inline]
    pub(super) fn index_of(&self, node: NodeId) -> usize {
        node_index(if is_client(node) { node - SERVERS_MAX + self.server_count } else { node })
    }

    #[inline]
    pub(super) fn get_mut(&mut self, node: NodeId) -> Option<&mut T> {
        let index = self.index_of(node);
        self.values.get_mut(index)
    }

    pub(super) fn values(&self) -> &[T] {
        &self.values
    }

    pub(super) fn values_mut(&mut self) -> &mut [T] {
        &mut self.values
    }
}

impl<T> Index<NodeId> for PerNode<T> {
    type Output = T;

    #[inline]
    fn index(&self, node: NodeId) -> &T {
        &self.values[self.index_of(node)]
    }
}

impl<T> IndexMut<NodeId> for PerNode<T> {
    #[inline]
    fn index_mut(&mut self, node: NodeId) -> &mut T {
        let index = self.index_of(node);
        &mut self.values[index]
    }
}
