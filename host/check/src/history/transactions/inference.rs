//! Infers the orders of writes that the known dependencies force.
//!
//! If R has read the write W of a key, any other write X of that key comes before W, or after R. So:
//!
//! - If W precedes X, then R has missed X.
//! - If X precedes R, then W has overwritten X.
//!
//! ```text
//! T1   write a 1, write b 1
//! T2   write a 2, write b 2
//! T3   read a -> 2, read b -> 1      T1 precedes T3, so T2 has overwritten its a. Then T3 has missed T2's b.
//!                                    But T2 precedes T3.
//! ```
//!
//! Under snapshot isolation, two writers of a key cannot overlap. So one that starts before the other commits must
//! also commit before the other starts.
//!
//! Each new dependency can force others, so the check repeats this in *rounds*. To keep a round linear, it compares a
//! read or a write only with the [`NEIGHBOURS`] nearest writes of its key.

use super::accesses::Read;
use super::anomaly::{Basis, Dependency, Reason, Succession};
use super::graph::{Commits, Graph, Writer};
use super::groups::Groups;
use super::precedence::Precedence;
use super::registers::{Registers, Source, Sources};
use super::{TransactionId, Transactions, ValueId};
use hashbrown::HashTable;
use petgraph::graph::NodeIndex;
use raftbox_event::sorted::SharedSort as _;

const NEIGHBOURS: usize = 24;

/// The dependencies that all rounds have inferred.
#[derive(Default)]
pub(super) struct Inferred {
    pub(super) dependencies: Vec<Dependency>,
    /// Finds the index of a dependency by the nodes that it connects.
    indexes: HashTable<((NodeIndex, NodeIndex), usize)>,
}

fn hash((from, to): (NodeIndex, NodeIndex)) -> u64 {
    xxhash_rust::xxh3::xxh3_64(&((from.index() as u64) << 32 | to.index() as u64).to_le_bytes())
}

impl Inferred {
    fn find(&self, ends: (NodeIndex, NodeIndex)) -> Option<Reason> {
        let (_, index) = self.indexes.find(hash(ends), |(other, _)| *other == ends)?;
        Some(self.dependencies[*index].reason)
    }
}

/// One round of inference.
pub(super) struct Round<'a> {
    transactions: &'a Transactions,
    graph: &'a Graph,
    precedence: &'a Precedence,
    /// The writers of each key whose order is in question, each after the position of its commit, in that order.
    writers: Groups<(usize, Writer)>,
}

impl<'a> Round<'a> {
    pub(super) fn new(
        transactions: &'a Transactions,
        graph: &'a Graph,
        precedence: &'a Precedence,
        writers: impl Iterator<Item = Writer>,
    ) -> Self {
        let mut writers = Vec::from_iter(writers.map(|writer| (precedence.position(graph.commit(writer.id)), writer)));
        writers.shared_sort_by_key(|(position, _)| *position);
        let by_key = writers.into_iter().map(|entry| (transactions.key_of(entry.1.value), entry));
        Self { transactions, graph, precedence, writers: Groups::new(transactions.keys.len(), by_key) }
    }

    /// Whether `first` commits before `second` starts.
    fn precedes(&self, first: TransactionId, second: TransactionId) -> bool {
        self.precedence.leads(self.graph.commit(first), self.graph.start(second))
    }

    /// Whether the write of `first` is older than that of `second`, if both write one key.
    fn writes_first(&self, first: TransactionId, second: TransactionId) -> bool {
        let starts_first = || self.precedence.leads(self.graph.start(first), self.graph.commit(second));
        first != second && (self.precedes(first, second) || (self.graph.is_split() && starts_first()))
    }

    /// Returns the writers of a value's key that commit just before a node, from the nearest, and those just after it.
    fn neighbours(&self, value: ValueId, node: NodeIndex) -> [impl Iterator<Item = Writer>; 2] {
        let writers = self.writers.get(self.transactions.key_of(value));
        let position = self.precedence.position(node);
        let middle = writers.partition_point(|(other, _)| *other < position);
        [true, false].map(|is_before| {
            let count = if is_before { middle } else { writers.len() - middle };
            (0..count.min(NEIGHBOURS))
                .map(move |step| writers[if is_before { middle - 1 - step } else { middle + step }].1)
        })
    }

    /// Adds a dependency, unless it is known.
    fn add(&self, inferred: &mut Inferred, from: TransactionId, to: TransactionId, reason: Reason) {
        let dependency = Dependency { from, to, reason };
        let ends = self.graph.ends(dependency);
        if from != to && !self.precedence.leads(ends.0, ends.1) && inferred.find(ends).is_none() {
            inferred.indexes.insert_unique(hash(ends), (ends, inferred.dependencies.len()), |(ends, _)| hash(*ends));
            inferred.dependencies.push(dependency);
        }
    }

    /// Returns why the write of `first` is older than that of `second`, if that is known.
    fn basis(&self, inferred: &Inferred, first: TransactionId, second: TransactionId) -> Option<Basis> {
        let list = &self.transactions.list;
        if self.transactions.isolation.has_real_time() && list[first].ended < list[second].asked {
            return Some(Basis::RealTime);
        }
        match inferred.find((self.graph.commit(first), self.graph.start(second))) {
            Some(Reason::Overwrote(Succession { basis: basis @ Basis::SeenBy(..), .. })) => Some(basis),
            Some(_) => Some(Basis::Chain),
            None => self.writes_first(first, second).then_some(Basis::Chain),
        }
    }

    /// Applies the two rules to a read of the write of `source`.
    pub(super) fn order_around_read(&self, inferred: &mut Inferred, read: Read, source: TransactionId) {
        let Read { reader, value, .. } = read;
        let add_missed = |inferred: &mut Inferred, writer: Writer, basis| {
            self.add(inferred, reader, writer.id, Reason::Missed(Succession { old: value, new: writer.value, basis }));
        };

        // Among several writers in a row, an edge for the nearest one implies those for the others.
        let mut nearest: Option<TransactionId> = None;
        let [before_reader, _] = self.neighbours(value, self.graph.start(reader));
        for writer in before_reader.filter(|writer| writer.id != source && self.precedes(writer.id, reader)) {
            if self.precedes(writer.id, source) {
                continue;
            }
            match self.basis(inferred, source, writer.id) {
                Some(basis) => add_missed(inferred, writer, basis),
                None if nearest.is_some_and(|nearest| self.precedes(writer.id, nearest)) => {}
                None => {
                    let succession = Succession { old: writer.value, new: value, basis: Basis::SeenBy(reader, value) };
                    self.add(inferred, writer.id, source, Reason::Overwrote(succession));
                    nearest = Some(writer.id);
                }
            }
        }

        let mut nearest: Option<TransactionId> = None;
        let [_, after_source] = self.neighbours(value, self.graph.commit(source));
        for writer in after_source {
            let is_implied = nearest.is_some_and(|nearest| self.precedes(nearest, writer.id));
            if is_implied || !self.writes_first(source, writer.id) {
                continue;
            }
            nearest.get_or_insert(writer.id);
            if !self.precedence.leads(self.graph.start(reader), self.graph.commit(writer.id)) {
                let basis = self.basis(inferred, source, writer.id).unwrap_or(Basis::Chain);
                add_missed(inferred, writer, basis);
            }
        }
    }

    /// Separates the writers of each key, if the level lets transactions overlap.
    pub(super) fn separate_writers(&self, inferred: &mut Inferred) {
        if !self.graph.is_split() {
            return;
        }
        for key in 0..self.transactions.keys.len() {
            for &(_, first) in self.writers.get(key) {
                let [_, later] = self.neighbours(first.value, self.graph.start(first.id));
                let mut nearest: Option<TransactionId> = None;
                for second in later.filter(|second| self.writes_first(first.id, second.id)) {
                    if !nearest.is_some_and(|nearest| self.precedes(nearest, second.id)) {
                        let succession = Succession { old: first.value, new: second.value, basis: Basis::Chain };
                        self.add(inferred, first.id, second.id, Reason::Overwrote(succession));
                        nearest.get_or_insert(second.id);
                    }
                }
            }
        }
    }

    /// Rules out candidates of the reads that have several. Returns whether a read has got its source.
    pub(super) fn narrow_sources(&self, registers: &mut Registers<'_>, commits: &Commits) -> bool {
        let mut has_settled = false;
        for (read, sources) in registers.reads.iter().zip(&mut registers.sources) {
            let Sources::Several(candidates) = sources else { continue };
            if !commits.contains(read.reader) {
                continue;
            }

            // If none is possible, any of them gives a cycle. One that is only overwritten explains it best.
            let is_later = |source: &Source| source.is_some_and(|writer| self.writes_first(read.reader, writer));
            let fallback = candidates.iter().copied().find(|source| !is_later(source)).unwrap_or(candidates[0]);
            candidates.retain(|source| !is_later(source) && !self.is_hidden(*source, read));
            if candidates.len() < 2 {
                *sources = Sources::One(candidates.first().copied().unwrap_or(fallback));
                has_settled = true;
            }
        }
        has_settled
    }

    /// Whether another write comes between a source and a read.
    fn is_hidden(&self, source: Source, read: &Read) -> bool {
        let [mut before_reader, _] = self.neighbours(read.value, self.graph.start(read.reader));
        before_reader.any(|writer| {
            self.precedes(writer.id, read.reader) && source.is_none_or(|source| self.writes_first(source, writer.id))
        })
    }
}
