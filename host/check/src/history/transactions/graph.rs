//! The graph of dependencies. It has a cycle only if the history violates its isolation level.
//!
//! At the serializable levels, a transaction is one node. Under snapshot isolation it is two: its *start*, at which it
//! reads, and its *commit*, at which it writes. A transaction that misses a write must only start before that commit:
//!
//! ```text
//! T2 reads or overwrites a write of T1      commit of T1 ──▶ start of T2
//! T1 misses a write of T2                   start of T1  ──▶ commit of T2
//! ```
//!
//! So two misses in a row, as in a write skew, close no cycle there.
//!
//! If each of many transactions precedes each of many others, a *junction* between them saves the quadratic number of
//! edges. Real time is a chain of junctions. An edge into a junction is a mere *link*, and an edge out has the reason.

use super::anomaly::{Basis, Dependency, Reason, Succession};
use super::{Isolation, NEVER, Outcome, TransactionId, Transactions, ValueId};
use petgraph::graph::{DiGraph, NodeIndex};
use raftbox_event::sorted::SharedSort as _;

/// A transaction that has certainly committed, with the value that it has written to some key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Writer {
    pub(super) id: TransactionId,
    pub(super) value: ValueId,
}

pub(super) struct Graph {
    /// Each node has the time at which it probably happened, which only guides searches. Each edge has the index of its
    /// reason, or [`LINK`].
    pub(super) edges: DiGraph<u64, u32>,
    reasons: Vec<Reason>,
    nodes_per_transaction: usize,
    transaction_count: usize,
}

const LINK: u32 = u32::MAX;

impl Graph {
    /// Creates the graph with the order in real time, if the level has it. `times` has a time for each transaction.
    pub(super) fn new(transactions: &Transactions, times: &[u64]) -> Self {
        let is_split = transactions.isolation == Isolation::SnapshotIsolation;
        let mut graph = Self {
            edges: DiGraph::default(),
            reasons: Vec::new(),
            nodes_per_transaction: if is_split { 2 } else { 1 },
            transaction_count: times.len(),
        };
        for time in times {
            let start = graph.edges.add_node(*time);
            if is_split {
                let commit = graph.edges.add_node(*time);
                graph.link(start, commit);
            }
        }
        if transactions.isolation.has_real_time() {
            graph.add_real_time(transactions);
        }
        graph
    }

    /// Whether the start and the commit of a transaction are different nodes.
    pub(super) fn is_split(&self) -> bool {
        self.nodes_per_transaction > 1
    }

    pub(super) fn start(&self, id: TransactionId) -> NodeIndex {
        NodeIndex::new(id * self.nodes_per_transaction)
    }

    pub(super) fn commit(&self, id: TransactionId) -> NodeIndex {
        NodeIndex::new((id + 1) * self.nodes_per_transaction - 1)
    }

    /// Returns the transaction of a node, or `None` for a junction.
    pub(super) fn transaction(&self, node: NodeIndex) -> Option<TransactionId> {
        Some(node.index() / self.nodes_per_transaction).filter(|id| *id < self.transaction_count)
    }

    /// Returns the reason behind the weight of an edge, or `None` for a link.
    pub(super) fn reason(&self, weight: u32) -> Option<Reason> {
        if weight == LINK { None } else { Some(self.reasons[weight as usize]) }
    }

    fn link(&mut self, from: NodeIndex, to: NodeIndex) {
        self.edges.add_edge(from, to, LINK);
    }

    fn connect(&mut self, from: NodeIndex, to: NodeIndex, reason: Reason) {
        if self.reasons.last() != Some(&reason) {
            self.reasons.push(reason);
        }
        let index = u32::try_from(self.reasons.len() - 1).expect("there are no more reasons than edges");
        self.edges.add_edge(from, to, index);
    }

    /// Returns the nodes that a dependency connects.
    pub(super) fn ends(&self, Dependency { from, to, reason }: Dependency) -> (NodeIndex, NodeIndex) {
        match reason {
            Reason::Missed(_) => (self.start(from), self.commit(to)),
            _ => (self.commit(from), self.start(to)),
        }
    }

    /// Adds a dependency. That of a transaction on itself says nothing.
    pub(super) fn add(&mut self, from: TransactionId, to: TransactionId, reason: Reason) {
        if from != to {
            let (from, to) = self.ends(Dependency { from, to, reason });
            self.connect(from, to, reason);
        }
    }

    /// Adds that the `readers` of the value `old` have missed all `writers`, whose order is unknown.
    ///
    /// `next` is a reader that is also among the writers. Its write must be the first of them.
    pub(super) fn add_missed_by_all(
        &mut self,
        readers: &[TransactionId],
        next: Option<Writer>,
        writers: &[Writer],
        old: ValueId,
        basis: Basis,
    ) {
        if let Some(next) = next {
            for reader in readers {
                self.add(*reader, next.id, Reason::Missed(Succession { old, new: next.value, basis }));
            }
            for writer in writers {
                let succession = Succession { old: next.value, new: writer.value, basis: Basis::Replaces(old) };
                self.add(next.id, writer.id, Reason::Overwrote(succession));
            }
        } else if !readers.is_empty() && !writers.is_empty() {
            let junction = self.edges.add_node(0);
            for reader in readers {
                self.link(self.start(*reader), junction);
            }
            for writer in writers {
                let reason = Reason::Missed(Succession { old, new: writer.value, basis });
                self.connect(junction, self.commit(writer.id), reason);
            }
        }
    }

    /// Adds one junction for each run of answers that no request interrupts.
    fn add_real_time(&mut self, transactions: &Transactions) {
        let list = &transactions.list;
        let mut answers = Vec::from_iter((0..list.len()).filter(|id| list[*id].outcome == Outcome::Committed));
        answers.shared_sort_by_key(|id| list[*id].ended);
        let mut answers = answers.into_iter().peekable();

        let mut latest = None;
        for (id, transaction) in list.iter().enumerate() {
            let has_ended = |earlier: &TransactionId| list[*earlier].ended < transaction.asked;
            if answers.peek().is_some_and(has_ended) {
                let junction = self.edges.add_node(0);
                if let Some(previous) = latest.replace(junction) {
                    self.link(previous, junction);
                }
                while let Some(earlier) = answers.next_if(has_ended) {
                    self.link(self.commit(earlier), junction);
                }
            }

            let is_bound = transaction.outcome != Outcome::Aborted && transactions.earliest_time(id) > 0;
            if let Some(junction) = latest.filter(|_| is_bound) {
                self.connect(junction, self.start(id), Reason::RealTime);
            }
        }
    }
}

/// The transactions that have certainly committed: those with an answer, and those whose write one of them has read.
pub(super) struct Commits {
    /// For each transaction, a time by which it has committed, or [`NEVER`].
    times: Vec<u64>,
}

impl Commits {
    pub(super) fn acknowledged(transactions: &Transactions) -> Self {
        let times =
            transactions.list.iter().map(|one| if one.outcome == Outcome::Committed { one.ended } else { NEVER });
        Self { times: times.collect() }
    }

    pub(super) fn contains(&self, id: TransactionId) -> bool {
        self.times[id] != NEVER
    }

    /// Records that the committed `reader` has seen a write. Returns whether that is the first sign of its commit.
    pub(super) fn record_read(&mut self, reader: TransactionId, writer: TransactionId) -> bool {
        let is_new = !self.contains(writer);
        self.times[writer] = self.times[writer].min(self.times[reader]);
        is_new
    }

    /// Returns the time at which each transaction has probably taken effect.
    pub(super) fn probable_times(&self, transactions: &Transactions) -> Vec<u64> {
        let time = |id| if self.contains(id) { self.times[id] } else { transactions.list[id].asked };
        (0..self.times.len()).map(time).collect()
    }
}
