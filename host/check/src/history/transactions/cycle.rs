//! Searches for a short cycle of dependencies.
//!
//! Each cycle lies within one strongly connected component, and has an edge that goes back in time. A search by
//! Dijkstra's algorithm begins at the end of each such edge, the earliest first. In a large graph, a limit on the work
//! can end the searches before they have found the shortest cycle.

use super::anomaly::{Dependency, Reason};
use super::graph::Graph;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{EdgeIndex, NodeIndex};
use petgraph::visit::EdgeRef;
use raftbox_event::sorted::SharedSort as _;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The length of a dependency. One in real time is a little longer, because a cycle without it proves more.
const LENGTH: u64 = 1000;
/// The number of edges that the searches may follow after the first has found a cycle.
const WORK_MAX: usize = 2_000_000;

struct Search<'a> {
    graph: &'a Graph,
    /// The number of each node's component.
    components: Vec<usize>,
    /// For each node that the current search has reached, its distance and the last edge of its path.
    paths: Vec<Option<(u64, EdgeIndex)>>,
    reached: Vec<NodeIndex>,
    work: usize,
}

/// Returns the shortest cycle found in a graph that has one. Of equally short ones, it returns an early one.
pub(super) fn shortest(graph: &Graph) -> Vec<Dependency> {
    let edges = &graph.edges;
    let mut components = vec![0; edges.node_count()];
    for (number, nodes) in kosaraju_scc(edges).into_iter().enumerate() {
        for node in nodes {
            components[node.index()] = number;
        }
    }

    // A junction has no time, so an edge out of one can always go back.
    let time = |node: NodeIndex| (graph.transaction(node).map_or(u64::MAX, |_| edges[node]), node);
    let mut starts = Vec::new();
    for edge in edges.edge_references() {
        let (from, to) = (edge.source(), edge.target());
        let goes_back = time(to) < time(from) && graph.transaction(to).is_some();
        if goes_back && components[from.index()] == components[to.index()] {
            let is_real_time = graph.reason(*edge.weight()) == Some(Reason::RealTime);
            starts.push((is_real_time, time(to)));
        }
    }
    starts.shared_sort();
    starts.dedup();

    let mut search = Search { graph, components, paths: vec![None; edges.node_count()], reached: Vec::new(), work: 0 };
    let mut best = (u64::MAX, Vec::new());
    for (_, (_, start)) in starts {
        if let Some(cycle) = search.cycle_through(start, best.0) {
            best = cycle;
        }
        if best.0 <= 2 * LENGTH || search.work > WORK_MAX {
            break;
        }
    }
    best.1
}

impl Search<'_> {
    /// Returns the shortest cycle through a transaction's node with its length, if that is below `limit`.
    fn cycle_through(&mut self, start: NodeIndex, limit: u64) -> Option<(u64, Vec<Dependency>)> {
        for node in self.reached.drain(..) {
            self.paths[node.index()] = None;
        }

        let mut queue = BinaryHeap::from([Reverse((0, start))]);
        while let Some(Reverse((distance, node))) = queue.pop() {
            match self.paths[node.index()] {
                Some((shorter, _)) if shorter < distance => continue,
                Some(_) if node == start => return Some((distance, self.dependencies_back_to(start))),
                _ => {}
            }
            for edge in self.graph.edges.edges(node) {
                self.work += 1;
                let next = edge.target();
                let distance = distance
                    + match self.graph.reason(*edge.weight()) {
                        None => 0,
                        Some(Reason::RealTime) => LENGTH + 1,
                        Some(_) => LENGTH,
                    };
                let known = self.paths[next.index()].map_or(limit, |(known, _)| known);
                if distance < known && self.components[next.index()] == self.components[start.index()] {
                    self.paths[next.index()] = Some((distance, edge.id()));
                    self.reached.push(next);
                    queue.push(Reverse((distance, next)));
                }
            }
        }
        None
    }

    /// Follows the path that has returned to `start`, and drops its links.
    fn dependencies_back_to(&self, start: NodeIndex) -> Vec<Dependency> {
        let mut arrivals = Vec::new();
        let mut node = start;
        loop {
            let (_, index) = self.paths[node.index()].expect("the search has reached each node of the path");
            let edge = &self.graph.edges.raw_edges()[index.index()];
            arrivals.extend(self.graph.transaction(node).zip(self.graph.reason(edge.weight)));
            node = edge.source();
            if node == start {
                break;
            }
        }

        arrivals.reverse();
        let departures = arrivals.iter().cycle().skip(arrivals.len() - 1);
        departures.zip(&arrivals).map(|(&(from, _), &(to, reason))| Dependency { from, to, reason }).collect()
    }
}
