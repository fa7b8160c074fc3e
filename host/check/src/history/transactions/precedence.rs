//! Says in constant time whether a path leads from one node of the graph to another.
//!
//! A full table would be quadratic. So the nodes are sorted topologically, as close to their times as the edges allow,
//! and each remembers which of the [`WINDOW`] nodes before it lead to it. Single edges are known at any distance.
//! So are paths that use real time: each node also has the earliest answer after it, and the latest request before it.
//!
//! A yes is always right. A no can be wrong for two distant nodes.

use super::graph::Graph;
use super::groups::Groups;
use super::{NEVER, Outcome, Transactions};
use petgraph::graph::NodeIndex;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

const WINDOW: usize = 512;
const WORDS: usize = WINDOW / 64;

/// The bit `position % WINDOW` says whether the node at that position leads to this one.
type Ancestors = [u64; WORDS];

#[derive(Clone, Copy)]
struct Node {
    position: usize,
    /// The earliest answer to a transaction that is this node, or follows it.
    ends_by: u64,
    /// The latest request of a transaction that is this node, or precedes it.
    begins_after: u64,
}

pub(super) struct Precedence {
    nodes: Vec<Node>,
    /// For each position.
    ancestors: Vec<Ancestors>,
    /// For each position, those before its window that have an edge to it, in order.
    distant_parents: Groups<usize>,
}

/// Returns the first position of the window that ends before `position`. Windows begin at whole words.
fn window_start(position: usize) -> usize {
    (position / 64 + 1).saturating_sub(WORDS) * 64
}

/// Returns the nodes in a topological order, or `None` if the graph has a cycle.
fn sort(graph: &Graph) -> Option<Vec<NodeIndex>> {
    let edges = &graph.edges;
    let mut waits_for = vec![0_u32; edges.node_count()];
    for edge in edges.raw_edges() {
        waits_for[edge.target().index()] += 1;
    }

    let entry = |node: NodeIndex| Reverse((edges[node], node));
    let mut ready = BinaryHeap::from_iter(edges.node_indices().filter(|node| waits_for[node.index()] == 0).map(entry));
    let mut order = Vec::with_capacity(edges.node_count());
    while let Some(Reverse((_, node))) = ready.pop() {
        order.push(node);
        for next in edges.neighbors(node) {
            waits_for[next.index()] -= 1;
            if waits_for[next.index()] == 0 {
                ready.push(entry(next));
            }
        }
    }
    (order.len() == edges.node_count()).then_some(order)
}

impl Precedence {
    /// Returns `None` if the graph has a cycle.
    pub(super) fn of(graph: &Graph, transactions: &Transactions) -> Option<Self> {
        let order = sort(graph)?;
        let mut nodes = vec![Node { position: 0, ends_by: NEVER, begins_after: 0 }; order.len()];
        for (position, index) in order.iter().enumerate() {
            let node = &mut nodes[index.index()];
            node.position = position;
            if let Some(id) = graph.transaction(*index).filter(|_| transactions.isolation.has_real_time()) {
                let transaction = &transactions.list[id];
                node.ends_by = if transaction.outcome == Outcome::Committed { transaction.ended } else { NEVER };
                node.begins_after = transactions.earliest_time(id);
            }
        }

        let mut long_edges = Vec::new();
        let mut ancestors = vec![[0; WORDS]; order.len()];
        for (position, index) in order.iter().enumerate() {
            let mut inherited = ancestors[position];
            inherited[position / 64 % WORDS] |= 1 << (position % 64);
            let begins_after = nodes[index.index()].begins_after;
            for next in graph.edges.neighbors(*index) {
                let next = &mut nodes[next.index()];
                next.begins_after = next.begins_after.max(begins_after);
                if position < window_start(next.position) {
                    long_edges.push((next.position, position));
                }
                for word in window_start(next.position) / 64..=position / 64 {
                    ancestors[next.position][word % WORDS] |= inherited[word % WORDS];
                }
            }
        }

        if transactions.isolation.has_real_time() {
            for index in order.iter().rev() {
                let later_ends = graph.edges.neighbors(*index).map(|next| nodes[next.index()].ends_by);
                nodes[index.index()].ends_by = later_ends.fold(nodes[index.index()].ends_by, u64::min);
            }
        }
        Some(Self { nodes, ancestors, distant_parents: Groups::new(order.len(), long_edges.into_iter()) })
    }

    /// Returns the place of a node in the topological order.
    pub(super) fn position(&self, node: NodeIndex) -> usize {
        self.nodes[node.index()].position
    }

    /// Whether a path is known to lead from `from` to `to`.
    pub(super) fn leads(&self, from: NodeIndex, to: NodeIndex) -> bool {
        let from = &self.nodes[from.index()];
        let to = &self.nodes[to.index()];
        if from.ends_by < to.begins_after {
            return true;
        }
        if from.position < window_start(to.position) {
            return self.distant_parents.get(to.position).binary_search(&from.position).is_ok();
        }
        from.position < to.position
            && self.ancestors[to.position][from.position / 64 % WORDS] >> (from.position % 64) & 1 == 1
    }
}
