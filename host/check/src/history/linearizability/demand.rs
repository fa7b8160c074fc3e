//! The values that remaining operations can still read. If no operation can read a value before it is overwritten, the
//! value does not matter.

use super::machine::Op;
use super::starts::Starts;
use super::values::{Ranges, ValueId, ValueOp, Values};
use raftbox_event::sorted::SharedSort as _;

/// The values that operations expect, each with the number of such operations that remain.
pub(super) struct Demand {
    /// The expected values, sorted, so that values with the same beginning are neighbours. Absence is first.
    expected: Vec<ValueId>,
    /// Sums of counts over `expected` (a Fenwick tree).
    counts: Vec<u32>,
    /// Whether the key can be appended to.
    grows: bool,
    /// For a register, whose values are only written as a whole: the remaining operations of each expected value.
    register: Option<Register>,
    /// For a key that grows: the beginnings of its values.
    starts: Option<Starts>,
    /// The number of remaining operations that accept any value.
    any: usize,
    ranges: Ranges,
}

/// The remaining operations for each expected value of a register.
struct Register {
    /// The number of operations that expect it.
    readers: Vec<u32>,
    /// The number of operations that can write it.
    writers: Vec<u32>,
    /// The number of expected values that no remaining operation can write.
    stranded: usize,
}

impl Register {
    /// Adds an operation to the remaining ones (1), or removes it (-1).
    fn change(&mut self, reads: Option<usize>, writes: Option<usize>, by: i32) {
        // A compare-and-set can read and write the same value, which must count once.
        let changed = [reads, if writes == reads { None } else { writes }];
        for place in changed.into_iter().flatten() {
            self.stranded -= usize::from(self.is_stranded(place));
        }
        if let Some(place) = reads {
            self.readers[place] = self.readers[place].saturating_add_signed(by);
        }
        if let Some(place) = writes {
            self.writers[place] = self.writers[place].saturating_add_signed(by);
        }
        for place in changed.into_iter().flatten() {
            self.stranded += usize::from(self.is_stranded(place));
        }
    }

    fn is_stranded(&self, place: usize) -> bool {
        self.readers[place] > 0 && self.writers[place] == 0
    }
}

/// The value that an operation has certainly found, by its answer.
fn requires(op: &Op) -> Option<ValueId> {
    if op.open { None } else { op.expects() }
}

impl Demand {
    pub(super) fn new(ops: &[Op], values: &mut Values) -> Self {
        let ranges = std::mem::take(&mut values.ranges);
        let mut expected: Vec<ValueId> = ops.iter().filter_map(Op::expects).collect();
        expected.shared_sort();
        expected.dedup();
        expected.shared_sort_by_key(|value| values.get(*value));
        let counts = vec![0; expected.len() + 1];
        let grows = ops.iter().any(|op| matches!(op.step, ValueOp::Append(..)));
        let none = vec![0; expected.len()];
        let is_register =
            ops.iter().all(|op| matches!(op.step, ValueOp::Read(_) | ValueOp::Write(_) | ValueOp::Swap(..)));
        let register = is_register.then(|| Register { readers: none.clone(), writers: none, stranded: 0 });
        let starts = if grows { Starts::new(ops, values) } else { None };
        let mut demand = Self { expected, counts, grows, register, starts, any: 0, ranges };
        for op in ops {
            demand.add(op, values);
        }
        demand
    }

    /// The part of `expected` that a key with this value can reach without being overwritten.
    fn range(&mut self, value: ValueId, values: &Values) -> (usize, usize) {
        let place = value as usize;
        if self.ranges.of.len() <= place {
            self.ranges.of.resize(place + 1, None);
        }
        let (start, end) = *self.ranges.of[place].get_or_insert_with(|| {
            self.ranges.known.push(value);
            let held = values.get(value);
            let start = self.expected.partition_point(|other| values.get(*other) < held);
            let reached = |other: &ValueId| {
                *other == value
                    || self.grows && values.get(*other).unwrap_or_default().starts_with(held.unwrap_or_default())
            };
            let end = start + self.expected[start..].partition_point(reached);
            (count(start), count(end))
        });
        (start as usize, end as usize)
    }

    /// Whether any operation, remaining or not, can read this value with a suffix. This does not build the new value,
    /// which may be long.
    pub(super) fn may_grow(&mut self, value: ValueId, suffix: ValueId, values: &Values) -> bool {
        if self.any > 0 || !Values::is_known(value) {
            return true;
        }
        let (start, end) = self.range(value, values);
        let (held, suffix) = (values.get(value).map_or(0, <[u8]>::len), values.get(suffix).unwrap_or_default());
        let rest = |other: &ValueId| &values.get(*other).unwrap_or_default()[held..];
        let there = &self.expected[start..end];
        there
            .get(there.partition_point(|other| rest(other) < suffix))
            .is_some_and(|other| rest(other).starts_with(suffix))
    }

    /// Clears the cache of ranges and returns it, so that the next search can reuse its memory.
    pub(super) fn into_ranges(self) -> Ranges {
        let mut ranges = self.ranges;
        for value in ranges.known.drain(..) {
            ranges.of[value as usize] = None;
        }
        ranges
    }

    fn change(&mut self, op: &Op, values: &Values, by: i32) {
        if op.accepts_any() {
            self.any = self.any.saturating_add_signed(by as isize);
        }
        if let Some(starts) = &mut self.starts {
            starts.change(op, by);
        }
        if self.register.is_some() {
            let [reads, writes] = [requires(op), op.leaves()].map(|value| self.place(value?, values));
            self.register.as_mut().expect("it is there").change(reads, writes, by);
        }
        let Some(value) = op.expects() else { return };
        let mut place = self.range(value, values).0 + 1;
        while let Some(sum) = self.counts.get_mut(place) {
            *sum = sum.saturating_add_signed(by);
            place += place & place.wrapping_neg();
        }
    }

    /// Adds a remaining operation.
    pub(super) fn add(&mut self, op: &Op, values: &Values) {
        self.change(op, values, 1);
    }

    /// Removes an operation that the search has placed.
    pub(super) fn remove(&mut self, op: &Op, values: &Values) {
        self.change(op, values, -1);
    }

    /// The place of a value in `expected`.
    fn place(&mut self, value: ValueId, values: &Values) -> Option<usize> {
        let (start, end) = self.range(value, values);
        (start < end).then_some(start)
    }

    /// Whether an operation expects a value that the key does not have, and that no remaining operation can write.
    pub(super) fn is_stranded(&mut self, held: Option<ValueId>, values: &Values) -> bool {
        if held.is_some_and(|held| !Values::is_known(held)) {
            return false;
        }
        let held = held.and_then(|held| self.place(held, values));
        let Some(register) = &self.register else { return false };
        register.stranded > usize::from(held.is_some_and(|held| register.is_stranded(held)))
    }

    /// Whether a value may be overwritten: remaining operations can write again what others expect of it. For a text
    /// that grows, the shortest expected value is checked.
    pub(super) fn may_lose(&mut self, held: ValueId, values: &Values) -> bool {
        if self.starts.is_none() || !Values::is_known(held) {
            return true;
        }
        let (start, end) = self.range(held, values);
        let before = self.before(start);
        if self.before(end) == before {
            return true;
        }
        // The first expected value of the range is at the last place with the same sum as before the range.
        let (mut place, mut sum) = (0, 0);
        let mut step = self.counts.len().next_power_of_two();
        while step > 0 {
            if let Some(count) = self.counts.get(place + step).filter(|count| sum + **count <= before) {
                (place, sum) = (place + step, sum + count);
            }
            step /= 2;
        }
        let expected = values.get(self.expected[place]).unwrap_or_default();
        self.starts.as_ref().is_none_or(|starts| starts.can_begin(expected))
    }

    /// Finds a write in `next` that is the only remaining writer of its value, and whose remaining readers are all in `next` too.
    pub(super) fn closed_write(&mut self, ops: &[Op], next: &[usize], values: &Values) -> Option<usize> {
        if self.register.is_none() || self.any > 0 {
            return None;
        }
        let mut readers: Vec<ValueId> =
            next.iter().filter(|op| ops[**op].observes()).filter_map(|op| requires(&ops[*op])).collect();
        readers.shared_sort();
        next.iter().copied().find(|number| {
            let ValueOp::Write(value) = ops[*number].step else { return false };
            let Some(place) = self.place(value, values) else { return false };
            let here =
                readers.partition_point(|other| *other <= value) - readers.partition_point(|other| *other < value);
            let (start, register) = (self.before(place), self.register.as_ref().expect("it is there"));
            let all = self.before(place + 1) - start;
            register.writers[place] == 1 && here > 0 && here as u64 == u64::from(all)
        })
    }

    fn before(&self, mut place: usize) -> u32 {
        let mut sum = 0;
        while place > 0 {
            sum += self.counts[place];
            place &= place - 1;
        }
        sum
    }

    /// Whether a remaining operation can read this value, or an extension of it, before it is overwritten.
    pub(super) fn wants(&mut self, value: ValueId, values: &Values) -> bool {
        if self.any > 0 || !Values::is_known(value) {
            return true;
        }
        let (start, end) = self.range(value, values);
        self.before(end) > self.before(start)
    }
}

fn count(count: usize) -> u32 {
    u32::try_from(count).expect("there are few operations")
}
