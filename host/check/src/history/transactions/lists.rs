//! Derives the dependencies of lists. The longest read of a list shows the order of its appends, and each other read
//! must be a prefix of it.
//!
//! ```text
//! T1   append 1
//! T2   append 2         after T1
//! T3   read [1]         after T1, and before T2
//! T4   read [1 2]       after T2, and before T5
//! T5   append 3         after T2, since no read has it
//! ```
//!
//! This needs elements that identify their appends. A list to which one element is appended twice is left out.

use super::accesses::{Accesses, ListRead, Write};
use super::anomaly::{Anomaly, AnomalyKind, Basis, Reason, Succession};
use super::graph::{Commits, Graph, Writer};
use super::groups::Groups;
use super::{KeyId, Outcome, TransactionId, Transactions, ValueId};
use raftbox_event::sorted::SharedSort as _;

pub(super) struct Lists<'a> {
    transactions: &'a Transactions,
    /// The appends of each element.
    appends: Groups<Write>,
    /// The appends to each key.
    appends_by_key: Groups<Write>,
    /// The reads of each key.
    reads: Groups<ListRead<'a>>,
    /// The lists that can be judged, each with its longest read.
    orders: Vec<(KeyId, &'a [ValueId])>,
    /// For each element, whether a read has it.
    is_read: Vec<bool>,
    /// An element that is appended twice to a list that is read.
    pub(super) repeated: Option<ValueId>,
}

impl<'a> Lists<'a> {
    /// Checks each read by itself, and adds the transactions whose appends were read to `commits`.
    pub(super) fn new(
        transactions: &'a Transactions,
        accesses: &Accesses<'a>,
        commits: &mut Commits,
    ) -> Result<Self, Anomaly> {
        let Transactions { keys, values, .. } = transactions;
        let appends = || accesses.writes.iter().filter(|write| keys[transactions.key_of(write.value)].is_list);
        let mut lists = Self {
            transactions,
            appends: Groups::new(values.len(), appends().map(|append| (append.value, *append))),
            appends_by_key: Groups::new(keys.len(), appends().map(|one| (transactions.key_of(one.value), *one))),
            reads: Groups::new(keys.len(), accesses.list_reads.iter().map(|read| (read.key, *read))),
            orders: Vec::new(),
            is_read: vec![false; values.len()],
            repeated: None,
        };

        let mut anomalies = Vec::new();
        for key in (0..keys.len()).filter(|key| keys[*key].is_list) {
            let mut elements = lists.appends_by_key.get(key).iter().map(|append| append.value);
            if let Some(element) = elements.find(|element| lists.possible_appends(*element).nth(1).is_some()) {
                lists.repeated = lists.repeated.or((!lists.reads.get(key).is_empty()).then_some(element));
                continue;
            }
            match lists.find_order(key, commits) {
                Ok(order) => lists.orders.push((key, order)),
                Err(anomaly) => anomalies.push(anomaly),
            }
        }
        anomalies.into_iter().min_by_key(|anomaly| transactions.list[anomaly.culprit].ended).map_or(Ok(lists), Err)
    }

    /// Returns the appends of an element that have not failed.
    fn possible_appends(&self, element: ValueId) -> impl Iterator<Item = &Write> {
        let list = &self.transactions.list;
        self.appends.get(element).iter().filter(|append| list[append.writer].outcome != Outcome::Aborted)
    }

    fn writer(&self, element: ValueId) -> TransactionId {
        self.possible_appends(element).next().expect("each element that was read has an append").writer
    }

    /// Returns the longest read of a list, if all its reads are possible.
    fn find_order(&mut self, key: KeyId, commits: &mut Commits) -> Result<&'a [ValueId], Anomaly> {
        let mut reads = self.reads.get(key).to_vec();
        reads.shared_sort_by_key(|read| self.transactions.list[read.reader].ended);

        let mut longest: &[ValueId] = &[];
        let mut longest_reader = None;
        for ListRead { reader, elements, .. } in reads {
            if let Some((element, _)) = elements.iter().zip(longest).find(|(one, other)| one != other) {
                // An element that is wrong by itself is the better explanation.
                self.find_append(reader, *element)?;
                return Err(Anomaly::read(AnomalyKind::IncompatibleOrder, reader, *element, longest_reader));
            }

            for &element in elements.iter().skip(longest.len()) {
                let Write { writer, previous, .. } = self.find_append(reader, element)?;
                if std::mem::replace(&mut self.is_read[element], true) {
                    return Err(Anomaly::read(AnomalyKind::DuplicateElement, reader, element, Some(writer)));
                }
                if previous.is_some_and(|previous| !self.is_read[previous]) {
                    return Err(Anomaly::read(AnomalyKind::ReorderedAppends, reader, element, Some(writer)));
                }
                commits.record_read(reader, writer);
            }
            if elements.len() > longest.len() {
                longest = elements;
                longest_reader = Some(reader);
            }

            if let Some(&last) = elements.last() {
                let Write { writer, is_final, .. } = self.find_append(reader, last)?;
                if !is_final {
                    return Err(Anomaly::read(AnomalyKind::IntermediateRead, reader, last, Some(writer)));
                }
            }
        }
        Ok(longest)
    }

    /// Returns the append that has given an element to `reader`.
    fn find_append(&self, reader: TransactionId, element: ValueId) -> Result<Write, Anomaly> {
        let (kind, other) = match (self.possible_appends(element).next(), self.appends.get(element).first()) {
            (Some(append), _) if append.writer != reader => return Ok(*append),
            (Some(_), _) => (AnomalyKind::ReadOfLaterStep, None),
            (None, Some(failed)) => (AnomalyKind::AbortedRead, Some(failed.writer)),
            (None, None) => (AnomalyKind::UnwrittenValue, None),
        };
        Err(Anomaly::read(kind, reader, element, other))
    }

    /// Returns the committed appends to a list that no read has, one for each transaction.
    fn unread_appends(&self, key: KeyId, commits: &Commits) -> Vec<Writer> {
        let appends = self.appends_by_key.get(key).iter();
        let unread = appends.filter(|one| one.is_final && !self.is_read[one.value] && commits.contains(one.writer));
        unread.map(|append| Writer { id: append.writer, value: append.value }).collect()
    }

    /// Returns the appends to all lists whose order no read shows.
    pub(super) fn unordered_writers(&self, commits: &Commits) -> Vec<Writer> {
        self.orders.iter().flat_map(|(key, _)| self.unread_appends(*key, commits)).collect()
    }

    pub(super) fn add_dependencies(&self, graph: &mut Graph, commits: &Commits) {
        for &(key, order) in &self.orders {
            let empty = self.transactions.keys[key].absent;
            let in_order = |old, new| Succession { old, new, basis: Basis::List };
            for pair in order.windows(2) {
                graph.add(self.writer(pair[0]), self.writer(pair[1]), Reason::Overwrote(in_order(pair[0], pair[1])));
            }

            let mut readers_of_all = Vec::new();
            for &ListRead { reader, elements, .. } in self.reads.get(key) {
                let last = elements.last().copied();
                if let Some(last) = last {
                    graph.add(self.writer(last), reader, Reason::Read(last));
                }
                match order.get(elements.len()) {
                    Some(&next) => {
                        graph.add(reader, self.writer(next), Reason::Missed(in_order(last.unwrap_or(empty), next)));
                    }
                    None => readers_of_all.push(reader),
                }
            }

            let unread = self.unread_appends(key, commits);
            let last = order.last().copied();
            if let Some(last) = last {
                for writer in &unread {
                    graph.add(self.writer(last), writer.id, Reason::Overwrote(in_order(last, writer.value)));
                }
            }
            let next = unread.iter().find(|writer| readers_of_all.binary_search(&writer.id).is_ok());
            graph.add_missed_by_all(&readers_of_all, next.copied(), &unread, last.unwrap_or(empty), Basis::List);
        }
    }
}
