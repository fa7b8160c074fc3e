//! Decides whether a set, or a list without equal elements, is linearizable. In other lists, it finds only some
//! violations.
//!
//! Such a collection only grows, so no search is needed. Of any two reads, one must contain the other. That orders all
//! reads, and the additions between them. The history is linearizable exactly if this order never puts an operation
//! before one that ended earlier.
//!
//! ```text
//! `add 1` has ended before `add 2` begins, and each read overlaps both
//! read -> [1]       fine
//! read -> [1 2]     fine
//! read -> [2]       an anomaly: 2 is present without the earlier 1
//! ```
//!
//! Elements have numbers, and a time is the index of an entry of the history. An [`Output`] is a read, and an
//! [`Anomaly`] names a wrong read with the element that it has wrong.

use super::{Anomaly, Element, Elements, NEVER, Output, PRESENT, Pair};
use raftbox_event::sorted::{Map, SharedSort as _};

/// The time from which an element is certainly in the collection.
#[derive(Clone, Copy)]
struct Presence {
    since: usize,
    /// The read that has shown it by then. It is `None` if its addition was acknowledged first.
    witness: Option<Pair>,
}

/// The element of a read whose addition was requested last.
#[derive(Clone, Copy)]
struct Newest {
    requested: usize,
    element: usize,
}

/// Returns the first read that no order explains. `is_ordered` is true for a list.
pub(super) fn find_anomaly(elements: &Elements, is_ordered: bool) -> Option<Anomaly> {
    let mut checker = Checker::new(elements, is_ordered);
    elements.outputs.iter().find_map(|read| checker.check_read(read).err())
}

/// Checks the reads in the order of their ends.
struct Checker<'a> {
    elements: &'a Elements,
    is_ordered: bool,
    /// For each element.
    presence: Vec<Presence>,
    /// The elements, sorted by [`Presence::since`].
    oldest_first: Vec<usize>,
    /// For each element, the end of the last checked read that has it.
    last_read_end: Vec<usize>,
    /// The last checked read of each size.
    reads_by_size: Map<usize, &'a Output>,
}

impl<'a> Checker<'a> {
    fn new(elements: &'a Elements, is_ordered: bool) -> Self {
        let acknowledged = elements.by_number.iter().map(Element::first_acknowledged);
        let mut presence: Vec<Presence> = acknowledged.map(|since| Presence { since, witness: None }).collect();
        for read in &elements.outputs {
            for &element in &read.elements {
                if read.ended < presence[element].since {
                    presence[element] = Presence { since: read.ended, witness: Some(read.pair) };
                }
            }
        }

        let mut oldest_first = Vec::from_iter(0..presence.len());
        oldest_first.shared_sort_by_key(|element| presence[*element].since);
        let last_read_end = vec![NEVER; presence.len()];
        Self { elements, is_ordered, presence, oldest_first, last_read_end, reads_by_size: Map::default() }
    }

    fn check_read(&mut self, read: &'a Output) -> Result<(), Anomaly> {
        let newest = self.check_returned_elements(read)?;
        self.check_missing_elements(read, newest)?;
        self.check_against_other_reads(read)?;
        self.reads_by_size.insert(read.elements.len(), read);
        Ok(())
    }

    /// Checks that each element of a read was added, is there once, and in a list at a possible position.
    fn check_returned_elements(&mut self, read: &Output) -> Result<Newest, Anomaly> {
        let mut newest = Newest { requested: 0, element: 0 };
        for &element in &read.elements {
            let details = &self.elements.by_number[element];
            let is_duplicate = !self.lacks(read, element);
            self.last_read_end[element] = read.ended;
            if is_duplicate && !(self.is_ordered && details.is_repeated()) {
                return Err(Anomaly::impossible(read.pair, element, "present twice"));
            }

            let requested = details.adds.first().map_or(NEVER, |add| add.requested);
            if requested > read.ended {
                return Err(Anomaly::impossible(read.pair, element, PRESENT));
            }
            if self.is_ordered && !is_duplicate && self.presence[element].since < newest.requested {
                return Err(self.anomaly(read, newest.element, "ahead of the earlier", element));
            }
            if (requested, element) > (newest.requested, newest.element) {
                newest = Newest { requested, element };
            }
        }
        Ok(newest)
    }

    /// Checks that a read has each element that was present before it, or before the addition of its newest element.
    fn check_missing_elements(&self, read: &Output, newest: Newest) -> Result<(), Anomaly> {
        let Some(&missing) = self.oldest_first.iter().find(|element| self.lacks(read, **element)) else {
            return Ok(());
        };
        let Presence { since, witness } = self.presence[missing];
        if since < read.earliest {
            return Err(Anomaly { culprit: read.pair, element: missing, state: None, witness });
        }
        if since < newest.requested {
            return Err(self.anomaly(read, newest.element, "present without the earlier", missing));
        }
        Ok(())
    }

    /// Checks that a read contains the next smaller one, and is contained in the next larger one.
    fn check_against_other_reads(&self, read: &Output) -> Result<(), Anomaly> {
        let size = read.elements.len();
        let smaller = self.reads_by_size.last_up_to(&size);
        let larger = self.reads_by_size.iter().rev().take_while(|(other_size, _)| **other_size > size).last();
        for (_, other_read) in [smaller, larger].into_iter().flatten() {
            if let Some((own, other)) = self.find_difference(read, other_read) {
                return Err(self.anomaly(read, own, "present where another read has", other));
            }
        }
        Ok(())
    }

    /// Returns an element of each of two reads, if neither read contains the other.
    fn find_difference(&self, read: &Output, other: &Output) -> Option<(usize, usize)> {
        if self.is_ordered {
            return read.elements.iter().copied().zip(other.elements.iter().copied()).find(|(own, other)| own != other);
        }
        let missing = other.elements.iter().copied().find(|element| self.lacks(read, *element))?;

        let mut others_sorted = other.elements.clone();
        others_sorted.shared_sort();
        let extra = read.elements.iter().copied().find(|element| others_sorted.binary_search(element).is_err())?;
        Some((extra, missing))
    }

    /// Whether the read that is being checked lacks an element.
    fn lacks(&self, read: &Output, element: usize) -> bool {
        self.last_read_end[element] != read.ended
    }

    /// Returns the anomaly that a read has `element` in a wrong relation to `other`.
    fn anomaly(&self, read: &Output, element: usize, relation: &str, other: usize) -> Anomaly {
        Anomaly::impossible(read.pair, element, format!("{relation} {}", self.elements.by_number[other].name))
    }
}
