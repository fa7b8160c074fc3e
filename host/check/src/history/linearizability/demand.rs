//! Tracks which values of a key the remaining operations still need, so that the search can skip hopeless orders.
//!
//! The search for a sequential order *places* one operation after the other. Each remaining read or compare-and-set
//! expects a value. If the key can be appended to, its current value is useful as long as it is a prefix of an expected
//! one. The expected values are sorted, so those with one prefix form a range:
//!
//! ```text
//! index                   0        1     2      3      4
//! expected value          absent   "a"   "ab"   "ac"   "b"
//! remaining operations    0        0     2      0      1
//!
//! "a" can grow to the range 1..4, which two operations expect: it is wanted.
//! "ac" can grow to the range 3..4, which none expects: it is not wanted.
//! ```

use super::op::Op;
use super::starts::Starts;
use super::values::{ValueId, ValueOp, Values};
use raftbox_event::sorted::SharedSort as _;
use std::ops::Range;

/// The values that operations expect, each with the number of such operations that remain.
pub(super) struct Demand {
    /// The expected values, sorted by their bytes. Absence is first.
    expected: Vec<ValueId>,
    /// The number of remaining operations that expect each of these.
    counts: FenwickTree,
    has_appends: bool,
    /// Set if the key is a register, whose values are only written as a whole.
    register: Option<Register>,
    /// If the key has appends, the writes with which its values can begin.
    starts: Option<Starts>,
    /// The number of remaining operations that accept many values. While there is one, each value is wanted.
    wildcard_count: usize,
    range_cache: RangeCache,
}

/// Caches the range of the expected values that each value can grow to. There can be many values, so one search after
/// the other reuses its memory.
#[derive(Default)]
pub(super) struct RangeCache {
    /// The start and the end of each range, indexed by [`ValueId`].
    ranges: Vec<Option<(u32, u32)>>,
    /// The values that have a range.
    cached_values: Vec<ValueId>,
}

/// A list of counts, in which both an update and a prefix sum take logarithmic time.
struct FenwickTree {
    /// Counted from 1. Node `n` has the sum of the last `k` counts up to the `n`th, where `k` is the lowest bit of `n`.
    nodes: Vec<u32>,
}

impl FenwickTree {
    fn new(len: usize) -> Self {
        Self { nodes: vec![0; len + 1] }
    }

    fn add(&mut self, index: usize, delta: i32) {
        let mut node = index + 1;
        while let Some(sum) = self.nodes.get_mut(node) {
            *sum = sum.saturating_add_signed(delta);
            node += node & node.wrapping_neg();
        }
    }

    fn sum_before(&self, index: usize) -> u32 {
        let mut sum = 0;
        let mut node = index;
        while node > 0 {
            sum += self.nodes[node];
            node &= node - 1;
        }
        sum
    }

    /// Returns the last index for which [`Self::sum_before`] is at most `limit`.
    fn last_index_within(&self, limit: u32) -> usize {
        let mut index = 0;
        let mut sum = 0;
        let mut stride = self.nodes.len().next_power_of_two();
        while stride > 0 {
            if let Some(count) = self.nodes.get(index + stride)
                && sum + count <= limit
            {
                index += stride;
                sum += count;
            }
            stride /= 2;
        }
        index
    }
}

/// The remaining operations of a register. Its lists have the indexes of [`Demand::expected`].
struct Register {
    /// The number of operations that must find each value.
    readers: Vec<u32>,
    /// The number of operations that can write each value.
    writers: Vec<u32>,
    /// The number of values that have a reader, but no writer.
    unwritable_count: usize,
}

impl Register {
    fn new(value_count: usize) -> Self {
        Self { readers: vec![0; value_count], writers: vec![0; value_count], unwritable_count: 0 }
    }

    /// Adds `delta` to the readers of one value, and to the writers of one.
    fn update(&mut self, read: Option<usize>, written: Option<usize>, delta: i32) {
        // A compare-and-set can read and write the same value, which must count once.
        let changed = [read, if written == read { None } else { written }];
        for index in changed.into_iter().flatten() {
            self.unwritable_count -= usize::from(self.is_unwritable(index));
        }

        if let Some(index) = read {
            self.readers[index] = self.readers[index].saturating_add_signed(delta);
        }
        if let Some(index) = written {
            self.writers[index] = self.writers[index].saturating_add_signed(delta);
        }

        for index in changed.into_iter().flatten() {
            self.unwritable_count += usize::from(self.is_unwritable(index));
        }
    }

    fn is_unwritable(&self, index: usize) -> bool {
        self.readers[index] > 0 && self.writers[index] == 0
    }
}

/// The value that an operation must find in every order.
fn required_value(op: &Op) -> Option<ValueId> {
    if op.is_optional { None } else { op.expected_value() }
}

impl Demand {
    /// Creates the demand of these operations, which all remain.
    pub(super) fn new(ops: &[Op], values: &mut Values) -> Self {
        let mut expected: Vec<ValueId> = ops.iter().filter_map(Op::expected_value).collect();
        expected.shared_sort();
        expected.dedup();
        expected.shared_sort_by_key(|value| values.get(*value));

        let has_appends = ops.iter().any(|op| matches!(op.value_op, ValueOp::Append(..)));
        let is_register = ops.iter().all(Op::is_register_op);
        let mut demand = Self {
            counts: FenwickTree::new(expected.len()),
            has_appends,
            register: if is_register { Some(Register::new(expected.len())) } else { None },
            starts: if has_appends { Starts::new(ops, values) } else { None },
            wildcard_count: 0,
            range_cache: std::mem::take(&mut values.range_cache),
            expected,
        };
        for op in ops {
            demand.add(op, values);
        }
        demand
    }

    /// Clears the cache and returns it, so that the next search can reuse its memory.
    pub(super) fn into_range_cache(self) -> RangeCache {
        let mut cache = self.range_cache;
        for value in cache.cached_values.drain(..) {
            cache.ranges[value as usize] = None;
        }
        cache
    }

    /// Adds a remaining operation.
    pub(super) fn add(&mut self, op: &Op, values: &Values) {
        self.update(op, values, 1);
    }

    /// Removes an operation that the search has placed.
    pub(super) fn remove(&mut self, op: &Op, values: &Values) {
        self.update(op, values, -1);
    }

    fn update(&mut self, op: &Op, values: &Values, delta: i32) {
        if op.accepts_many_values() {
            self.wildcard_count = self.wildcard_count.saturating_add_signed(delta as isize);
        }
        if let Some(starts) = &mut self.starts {
            starts.update(op, delta);
        }
        if self.register.is_some() {
            let read = required_value(op).and_then(|value| self.index_of(value, values));
            let written = op.written_value().and_then(|value| self.index_of(value, values));
            self.register.as_mut().expect("it is there").update(read, written, delta);
        }
        if let Some(value) = op.expected_value() {
            let index = self.reachable_range(value, values).start;
            self.counts.add(index, delta);
        }
    }

    /// Returns the part of `expected` that a key with this value can reach without being overwritten.
    fn reachable_range(&mut self, value: ValueId, values: &Values) -> Range<usize> {
        let slot = value as usize;
        if self.range_cache.ranges.len() <= slot {
            self.range_cache.ranges.resize(slot + 1, None);
        }
        if let Some((start, end)) = self.range_cache.ranges[slot] {
            return start as usize..end as usize;
        }

        let bytes = values.get(value);
        let extends_value = |other| values.get(other).unwrap_or_default().starts_with(bytes.unwrap_or_default());
        let is_reachable = |other: &ValueId| *other == value || (self.has_appends && extends_value(*other));
        let start = self.expected.partition_point(|other| values.get(*other) < bytes);
        let end = start + self.expected[start..].partition_point(is_reachable);

        let to_u32 = |index| u32::try_from(index).expect("there are few operations");
        self.range_cache.ranges[slot] = Some((to_u32(start), to_u32(end)));
        self.range_cache.cached_values.push(value);
        start..end
    }

    /// Returns the index of a register's value in `expected`.
    fn index_of(&mut self, value: ValueId, values: &Values) -> Option<usize> {
        let range = self.reachable_range(value, values);
        if range.is_empty() { None } else { Some(range.start) }
    }

    /// Whether a remaining operation can read this value, or an extension of it, before it is overwritten.
    pub(super) fn is_wanted(&mut self, value: ValueId, values: &Values) -> bool {
        if self.wildcard_count > 0 || !Values::is_known(value) {
            return true;
        }
        let range = self.reachable_range(value, values);
        self.counts.sum_before(range.end) > self.counts.sum_before(range.start)
    }

    /// Whether any operation, remaining or not, can read this value with a suffix. This does not build the new value,
    /// which may be long.
    pub(super) fn may_append(&mut self, value: ValueId, suffix: ValueId, values: &Values) -> bool {
        if self.wildcard_count > 0 || !Values::is_known(value) {
            return true;
        }
        let range = self.reachable_range(value, values);
        let extensions = &self.expected[range];

        let prefix_len = values.length(value);
        let after_prefix = |extension: &ValueId| &values.get(*extension).unwrap_or_default()[prefix_len..];
        let suffix = values.get(suffix).unwrap_or_default();
        let candidate = extensions.partition_point(|extension| after_prefix(extension) < suffix);
        extensions.get(candidate).is_some_and(|extension| after_prefix(extension).starts_with(suffix))
    }

    /// Whether an operation must find a value that the register does not have, and that no remaining operation can
    /// write. `current` is `None` if the current value is about to be overwritten.
    pub(super) fn is_unsatisfiable(&mut self, current: Option<ValueId>, values: &Values) -> bool {
        if current.is_some_and(|value| !Values::is_known(value)) {
            return false;
        }
        let current_index = current.and_then(|value| self.index_of(value, values));
        let Some(register) = &self.register else { return false };

        // The current value needs no writer.
        let counts_current = current_index.is_some_and(|index| register.is_unwritable(index));
        register.unwritable_count > usize::from(counts_current)
    }

    /// Whether the value of a key with appends may be overwritten now. If a remaining operation expects an extension of
    /// it, a remaining write must be able to begin that text again. Only the first such extension is checked.
    pub(super) fn may_overwrite(&mut self, current: ValueId, values: &Values) -> bool {
        if self.starts.is_none() || !Values::is_known(current) {
            return true;
        }
        let range = self.reachable_range(current, values);
        let count_before = self.counts.sum_before(range.start);
        if self.counts.sum_before(range.end) == count_before {
            return true;
        }

        let first_wanted = self.expected[self.counts.last_index_within(count_before)];
        let first_wanted = values.get(first_wanted).unwrap_or_default();
        self.starts.as_ref().is_none_or(|starts| starts.can_begin(first_wanted))
    }

    /// Finds a write among the operations that can come `next` which is the only remaining writer of its value, and
    /// whose remaining readers can all come next too.
    pub(super) fn find_write_with_all_readers(&mut self, ops: &[Op], next: &[usize], values: &Values) -> Option<usize> {
        if self.register.is_none() || self.wildcard_count > 0 {
            return None;
        }
        let next_reads = next.iter().map(|index| &ops[*index]).filter(|op| op.is_read_only());
        let mut read_values: Vec<ValueId> = next_reads.filter_map(required_value).collect();
        read_values.shared_sort();

        for &candidate in next {
            let ValueOp::Write(value) = ops[candidate].value_op else { continue };
            let Some(index) = self.index_of(value, values) else { continue };
            let next_readers = read_values.partition_point(|other| *other <= value)
                - read_values.partition_point(|other| *other < value);
            let all_readers = self.counts.sum_before(index + 1) - self.counts.sum_before(index);
            let writers = self.register.as_ref().expect("it is there").writers[index];
            if writers == 1 && next_readers > 0 && next_readers == all_readers as usize {
                return Some(candidate);
            }
        }
        None
    }
}
