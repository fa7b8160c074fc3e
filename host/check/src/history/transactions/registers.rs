//! Finds the *source* of each read of a register: the write that it has seen, or the key's *first value*, which was
//! there before the history.
//!
//! A value that is written once identifies its source. But several deletes write "absent", and clients may repeat
//! values. Such a read has several *candidates*, and gives no dependency until all but one are ruled out:
//!
//! ```text
//! T1   |- delete -|
//! T2                |- write 5 -|                   at the strict level, this hides T1 from T4
//! T3                              |- delete -|
//! T4                                |- read -> absent -|      so its source is T3
//! ```

use super::accesses::{Accesses, Read, Write};
use super::anomaly::{Anomaly, AnomalyKind, Basis, Reason};
use super::graph::{Commits, Graph, Writer};
use super::groups::Groups;
use super::{Outcome, TransactionId, Transactions, ValueId};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeSet;

/// The most candidates that are kept for one read.
const CANDIDATES_MAX: usize = 16;

/// The values that a register can have had before the history.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FirstValues<'a> {
    /// Only this one. `None` means that it was absent.
    Given(Option<&'a [u8]>),
    /// Any that the history writes to no key.
    NotInHistory,
    /// Any that the history does not write to this key.
    NotWrittenToKey,
    /// Also a written one, if a read of it began before any write of the key was acknowledged.
    Any,
}

/// A write of a value, or `None` for the first value.
pub(super) type Source = Option<TransactionId>;

#[derive(Clone)]
pub(super) enum Sources {
    One(Source),
    Several(Vec<Source>),
    TooMany,
    /// Nothing explains the read. It is an anomaly of this kind if the reader has committed.
    Impossible(AnomalyKind, Option<TransactionId>),
}

/// A write that reads can see: a final one that has not failed.
#[derive(Clone, Copy)]
struct Candidate {
    writer: TransactionId,
    /// The latest answer to this write, and to those of the same value that began earlier.
    latest_end: u64,
}

pub(super) struct Registers<'a> {
    transactions: &'a Transactions,
    pub(super) reads: &'a [Read],
    /// For each of those reads.
    pub(super) sources: Vec<Sources>,
    /// The final writes that have not failed.
    writes: Vec<Writer>,
    /// For each key, the first value that a read shows.
    pub(super) first_values: Vec<Option<ValueId>>,
}

/// The writes of a history, arranged to look up the candidates of a read.
struct WriteIndex<'a> {
    transactions: &'a Transactions,
    /// All writes of each value.
    all: Groups<Write>,
    /// The candidates with an answer for each value, in the order of their requests.
    acknowledged: Groups<Candidate>,
    /// Those without one.
    unanswered: Groups<TransactionId>,
    /// For each key, the times of its acknowledged writes: each answer in order, with the latest request so far.
    overwrites: Groups<(u64, u64)>,
}

impl<'a> WriteIndex<'a> {
    fn new(transactions: &'a Transactions, writes: &[Write]) -> Self {
        let Transactions { list, keys, values, .. } = transactions;
        let finals = |outcome| writes.iter().filter(move |one| one.is_final && list[one.writer].outcome == outcome);

        let mut latest_ends = vec![0; values.len()];
        let acknowledged = finals(Outcome::Committed).map(|&Write { writer, value, .. }| {
            latest_ends[value] = list[writer].ended.max(latest_ends[value]);
            (value, Candidate { writer, latest_end: latest_ends[value] })
        });

        let mut by_end = Vec::from_iter(finals(Outcome::Committed));
        by_end.shared_sort_by_key(|write| list[write.writer].ended);
        let mut latest_requests = vec![0; keys.len()];
        let overwrites = by_end.into_iter().map(|write| {
            let key = transactions.key_of(write.value);
            latest_requests[key] = list[write.writer].asked.max(latest_requests[key]);
            (key, (list[write.writer].ended, latest_requests[key]))
        });

        Self {
            transactions,
            all: Groups::new(values.len(), writes.iter().map(|write| (write.value, *write))),
            acknowledged: Groups::new(values.len(), acknowledged),
            unanswered: Groups::new(values.len(), finals(Outcome::Unknown).map(|write| (write.value, write.writer))),
            overwrites: Groups::new(keys.len(), overwrites),
        }
    }

    /// Returns the latest request of a write that was acknowledged before a read began. `None` makes the read *early*.
    fn overwritten_at(&self, read: &Read) -> Option<u64> {
        let overwrites = self.overwrites.get(self.transactions.key_of(read.value));
        let began = self.transactions.earliest_time(read.reader);
        overwrites[..overwrites.partition_point(|(ended, _)| *ended < began)].last().map(|(_, asked)| *asked)
    }

    /// Returns the other transactions that leave the value of a read, whatever their times.
    fn writers(&self, read: &Read) -> impl DoubleEndedIterator<Item = TransactionId> {
        let acknowledged = self.acknowledged.get(read.value).iter().map(|candidate| candidate.writer);
        self.unanswered.get(read.value).iter().copied().chain(acknowledged).filter(|writer| *writer != read.reader)
    }

    /// Returns the writes that a read can have seen. It stops when there are too many.
    fn candidates(&self, read: &Read) -> Vec<Source> {
        if !self.transactions.isolation.has_real_time() {
            return self.writers(read).take(CANDIDATES_MAX + 1).map(Some).collect();
        }

        let list = &self.transactions.list;
        let has_begun = |writer: TransactionId| list[writer].asked < list[read.reader].ended;
        let hidden_before = self.overwritten_at(read).unwrap_or(0);
        let acknowledged = self.acknowledged.get(read.value);
        let begun = &acknowledged[..acknowledged.partition_point(|candidate| has_begun(candidate.writer))];
        let recent = begun.iter().rev().take_while(|candidate| candidate.latest_end > hidden_before);
        let visible = recent.map(|candidate| candidate.writer).filter(|writer| list[*writer].ended > hidden_before);
        let unanswered = self.unanswered.get(read.value).iter().copied().take_while(|writer| has_begun(*writer));
        visible.chain(unanswered).filter(|writer| *writer != read.reader).take(CANDIDATES_MAX + 1).map(Some).collect()
    }

    /// Returns the sources of a read, given whether the key can have had its value at first.
    fn sources(&self, read: &Read, may_be_first: bool) -> Sources {
        let mut candidates = self.candidates(read);
        if may_be_first && (!self.transactions.isolation.has_real_time() || self.overwritten_at(read).is_none()) {
            candidates.push(None);
        }
        match candidates[..] {
            [] => {}
            [source] => return Sources::One(source),
            _ if candidates.len() > CANDIDATES_MAX => return Sources::TooMany,
            _ => return Sources::Several(candidates),
        }

        // Real time rules out each source. The most plausible one then gives the cycle that shows this.
        let list = &self.transactions.list;
        let acknowledged = self.acknowledged.get(read.value);
        let begun =
            &acknowledged[..acknowledged.partition_point(|one| list[one.writer].asked < list[read.reader].ended)];
        let last_begun = begun.iter().map(|candidate| candidate.writer).rfind(|writer| *writer != read.reader);
        if last_begun.is_some() || may_be_first {
            return Sources::One(last_begun);
        }
        if let Some(writer) = self.writers(read).next() {
            return Sources::One(Some(writer));
        }

        let writes = self.all.get(read.value);
        match writes.iter().map(|write| write.writer).find(|writer| *writer != read.reader) {
            Some(writer) if list[writer].outcome == Outcome::Aborted => {
                Sources::Impossible(AnomalyKind::AbortedRead, Some(writer))
            }
            Some(writer) => Sources::Impossible(AnomalyKind::IntermediateRead, Some(writer)),
            None if writes.is_empty() => Sources::Impossible(AnomalyKind::UnwrittenValue, None),
            None => Sources::Impossible(AnomalyKind::ReadOfLaterStep, None),
        }
    }

    /// Returns for each value whether the rule lets its key begin with it.
    fn possible_first_values(&self, reads: &[Read], rule: FirstValues<'_>) -> Vec<bool> {
        let values = &self.transactions.values;
        let is_written = |value: &ValueId| !self.all.get(*value).is_empty();
        let mut written_anywhere = BTreeSet::new();
        if rule == FirstValues::NotInHistory {
            written_anywhere.extend((0..values.len()).filter(is_written).map(|value| values[value].bytes.as_deref()));
        }

        let mut is_possible = Vec::from_iter(values.iter().enumerate().map(|(id, value)| match rule {
            FirstValues::Given(first) => value.bytes.as_deref() == first,
            _ if value.bytes.is_none() => true,
            FirstValues::NotInHistory => !written_anywhere.contains(&value.bytes.as_deref()),
            FirstValues::NotWrittenToKey | FirstValues::Any => !is_written(&id),
        }));
        if rule == FirstValues::Any {
            for read in reads.iter().filter(|read| self.overwritten_at(read).is_none()) {
                is_possible[read.value] = true;
            }
        }
        is_possible
    }
}

impl<'a> Registers<'a> {
    pub(super) fn new(transactions: &'a Transactions, accesses: &'a Accesses<'_>, rule: FirstValues<'_>) -> Self {
        let Transactions { list, keys, .. } = transactions;
        let is_of_register = |write: &&Write| !keys[transactions.key_of(write.value)].is_list;
        let writes = Vec::from_iter(accesses.writes.iter().filter(is_of_register).copied());
        let index = WriteIndex::new(transactions, &writes);
        let reads = &accesses.reads;

        // A key has only one first value. A read that nothing else explains determines it.
        let is_possible = index.possible_first_values(reads, rule);
        let is_given = matches!(rule, FirstValues::Given(_));
        let mut first_values = vec![None; keys.len()];
        for read in reads.iter().filter(|read| is_possible[read.value]) {
            let can_see_it = !transactions.isolation.has_real_time() || index.overwritten_at(read).is_none();
            if list[read.reader].outcome == Outcome::Committed && can_see_it && index.candidates(read).is_empty() {
                let first = &mut first_values[transactions.key_of(read.value)];
                // Of two such values, blame the one that is not "absent".
                if first.is_none() || transactions.is_absent(read.value) {
                    *first = Some(read.value);
                }
            }
        }

        let sources = reads.iter().map(|read| {
            let may_be_first = match first_values[transactions.key_of(read.value)] {
                Some(first) => first == read.value,
                // A value that only late reads return is not taken for an old one, since nothing suggests that.
                None if transactions.isolation.has_real_time() && index.overwritten_at(read).is_some() => {
                    is_possible[read.value] && (is_given || transactions.is_absent(read.value))
                }
                None => is_possible[read.value],
            };
            index.sources(read, may_be_first)
        });
        let sources = sources.collect();

        let possible = writes.iter().filter(|write| write.is_final && list[write.writer].outcome != Outcome::Aborted);
        let writes = possible.map(|write| Writer { id: write.writer, value: write.value }).collect();
        Self { transactions, reads, sources, writes, first_values }
    }

    /// Adds the sources of committed reads to `commits`. Returns the first such read that has no source.
    pub(super) fn confirm_sources(&self, commits: &mut Commits) -> Result<(), Anomaly> {
        // A compare-and-set without an answer has read its condition, once it is known to have committed.
        let mut pending = Vec::from_iter((0..self.reads.len()).rev());
        while let Some(index) = pending.pop() {
            let Read { reader, value, .. } = self.reads[index];
            match self.sources[index] {
                _ if !commits.contains(reader) => {}
                Sources::Impossible(kind, other) => return Err(Anomaly::read(kind, reader, value, other)),
                Sources::One(Some(writer)) if commits.record_read(reader, writer) => {
                    let first = self.reads.partition_point(|read| read.reader < writer);
                    pending.extend((first..self.reads.len()).take_while(|index| self.reads[*index].reader == writer));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the committed reads whose source is known, each with that source.
    pub(super) fn settled_reads(&self, commits: &Commits) -> impl Iterator<Item = (Read, Source)> {
        self.reads.iter().zip(&self.sources).filter_map(|(read, sources)| match sources {
            Sources::One(source) if commits.contains(read.reader) => Some((*read, *source)),
            _ => None,
        })
    }

    pub(super) fn committed_writers(&self, commits: &Commits) -> impl Iterator<Item = Writer> {
        self.writes.iter().copied().filter(|writer| commits.contains(writer.id))
    }

    /// Returns a value that a committed read can have got from several writes. Deletes do not count.
    pub(super) fn repeated_value(&self, commits: &Commits) -> Option<ValueId> {
        let mut reads = self.reads.iter().zip(&self.sources);
        let (read, _) = reads.find(|(read, sources)| {
            matches!(sources, Sources::Several(_) | Sources::TooMany)
                && commits.contains(read.reader)
                && !self.transactions.is_absent(read.value)
        })?;
        Some(read.value)
    }

    /// Adds the dependencies that need no inference.
    pub(super) fn add_dependencies(&self, graph: &mut Graph, commits: &Commits) {
        let transactions = self.transactions;
        let by_key = self.committed_writers(commits).map(|writer| (transactions.key_of(writer.value), writer));
        let writers_by_key = Groups::new(transactions.keys.len(), by_key);
        let by_value = self.settled_reads(commits).map(|(read, source)| (read.value, (source, read)));
        let reads_by_value = Groups::new(transactions.values.len(), by_value);

        let mut reads = Vec::new();
        for value in 0..transactions.values.len() {
            reads_by_value.get(value).clone_into(&mut reads);
            reads.shared_sort_by_key(|(source, _)| *source);
            for same_source in reads.chunk_by(|(source, _), (next, _)| source == next) {
                let readers = Vec::from_iter(same_source.iter().map(|(_, read)| read.reader));
                let as_writer = |(_, read): &(Source, Read)| Some(Writer { id: read.reader, value: read.replacement? });
                let replacers = Vec::from_iter(same_source.iter().filter_map(as_writer));
                let next = replacers.first().copied();

                if let Some(writer) = same_source[0].0 {
                    for reader in &readers {
                        graph.add(writer, *reader, Reason::Read(value));
                    }
                    graph.add_missed_by_all(&readers, next, &replacers, value, Basis::ReadByWriter);
                } else {
                    let writers = writers_by_key.get(transactions.key_of(value));
                    let basis = if next.is_some() { Basis::ReadByWriter } else { Basis::FirstValue };
                    graph.add_missed_by_all(&readers, next, writers, value, basis);
                }
            }
        }
    }
}
