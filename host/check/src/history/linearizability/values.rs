//! Interns the values of a key, and computes the effect of an operation on them.
//!
//! The search for a sequential order compares and stores many values. So each one gets a [`ValueId`], and [`apply`]
//! maps the ID before a [`ValueOp`] to the ID after it.
//!
//! The initial value of a key can be unknown. An [`UnknownValue`] then holds the constraints that the operations so
//! far put on the current value:
//!
//! ```text
//! operation                  the value after it
//! (at first)                 any value
//! append "b" -> length 2     any value of 2 bytes that ends with "b"
//! append "c" -> length 3     any value of 3 bytes that ends with "bc"
//! get -> "abc"               "abc"
//! ```

use super::Initial;
use super::demand::RangeCache;
use super::index::Index;
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// The ID of a value. It is [`ABSENT`], or 1 plus the index of a known value, or [`UNKNOWN`] plus the index of a partly
/// known one.
pub(super) type ValueId = u32;

/// The key has no value.
pub(super) const ABSENT: ValueId = 0;

/// The ID of the first value that is only partly known.
const UNKNOWN: ValueId = 1 << 31;

/// Every value that a key had at any point of the search.
pub(super) struct Values {
    /// The completely known values, except absence.
    known: Vec<Vec<u8>>,
    /// Finds an element of `known` by its hash.
    index: Index,
    unknown: Vec<UnknownValue>,
    unknown_ids: BTreeMap<UnknownValue, ValueId>,
    empty_is_absent: bool,
    hashed_bytes: u64,
    stored_bytes: u64,
    /// A cache of `Demand`. It is kept here, so that each search reuses its memory.
    pub(super) range_cache: RangeCache,
}

impl Values {
    pub(super) fn new(empty_is_absent: bool) -> Self {
        Self {
            known: Vec::new(),
            index: Index::default(),
            unknown: Vec::new(),
            unknown_ids: BTreeMap::new(),
            empty_is_absent,
            hashed_bytes: 0,
            stored_bytes: 0,
            range_cache: RangeCache::default(),
        }
    }

    /// Returns the ID of a value, and stores the value if it is new.
    pub(super) fn intern(&mut self, value: Option<&[u8]>) -> ValueId {
        let Some(value) = value else { return ABSENT };
        if self.empty_is_absent && value.is_empty() {
            return ABSENT;
        }

        self.hashed_bytes += value.len() as u64;
        let hash = xxh3_64(value);
        if let Some(index) = self.index.find(hash, &|index| self.known[index] == value) {
            return index + 1;
        }

        self.known.push(value.to_vec());
        self.stored_bytes += (value.len() + size_of::<Vec<u8>>()) as u64;
        self.index.insert(hash) + 1
    }

    pub(super) fn intern_unknown(&mut self, value: UnknownValue) -> ValueId {
        if let Some(id) = self.unknown_ids.get(&value) {
            return *id;
        }
        let id = UNKNOWN + u32::try_from(self.unknown.len()).expect("what is remembered is bounded");
        self.unknown.push(value.clone());
        self.unknown_ids.insert(value, id);
        id
    }

    pub(super) fn intern_initial(&mut self, initial: &Initial) -> ValueId {
        match initial {
            Initial::Absent => ABSENT,
            Initial::Unknown => self.intern_unknown(UnknownValue::default()),
            Initial::Value(value) => self.intern(Some(value)),
        }
    }

    /// Whether a value is completely known.
    pub(super) fn is_known(value: ValueId) -> bool {
        value < UNKNOWN
    }

    /// Returns the bytes of a completely known value, or `None` for [`ABSENT`].
    pub(super) fn get(&self, value: ValueId) -> Option<&[u8]> {
        let index = value.checked_sub(1)?;
        Some(&self.known[index as usize])
    }

    /// Returns the length of a completely known value. An absent one counts as empty.
    pub(super) fn length(&self, value: ValueId) -> usize {
        self.get(value).map_or(0, <[u8]>::len)
    }

    fn concat(&mut self, value: ValueId, suffix: ValueId) -> ValueId {
        let whole = [self.get(value).unwrap_or_default(), self.get(suffix).unwrap_or_default()].concat();
        self.intern(Some(&whole))
    }

    /// Whether appends can turn a value, known or partly known, into `longest`.
    pub(super) fn can_grow_to(&self, value: ValueId, longest: ValueId) -> bool {
        let longest = self.get(longest).unwrap_or_default();
        match value.checked_sub(UNKNOWN) {
            Some(index) => self.unknown[index as usize].can_grow_to(longest),
            None => longest.starts_with(self.get(value).unwrap_or_default()),
        }
    }

    /// The total length of all values that were looked up. It counts towards the step limit of a search.
    pub(super) fn hashed_bytes(&self) -> u64 {
        self.hashed_bytes
    }

    /// The memory of the known values. It counts towards the memory limit of a search.
    pub(super) fn stored_bytes(&self) -> u64 {
        self.stored_bytes
    }
}

/// An operation on the value of one key. The last field of `Swap`, `Append` and `Add` is the answer, if that is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ValueOp {
    /// The key has this value.
    Read(ValueId),
    /// The key gets this value.
    Write(ValueId),
    /// If the key has the first value, it gets the second; the answer says whether it did.
    Swap(ValueId, ValueId, Option<bool>),
    /// Appends this; the answer is the new length.
    Append(ValueId, Option<u64>),
    /// Adds this; the answer is the sum.
    Add(i64, Option<i64>),
}

/// Reads a value as a number, as the key/value machine does. An absent value counts as 0.
fn parse_number(value: Option<&[u8]>) -> Option<i64> {
    let Some(digits) = value else { return Some(0) };
    str::from_utf8(digits).ok()?.parse().ok()
}

/// Applies an operation to a value, and returns the new value. Returns `None` if the operation's answer does not fit.
pub(super) fn apply(values: &mut Values, value: ValueId, value_op: ValueOp) -> Option<ValueId> {
    if let Some(index) = value.checked_sub(UNKNOWN) {
        return values.unknown[index as usize].clone().apply(value_op, values);
    }
    match value_op {
        ValueOp::Read(answer) => (value == answer).then_some(value),
        ValueOp::Write(new) => Some(new),
        ValueOp::Swap(expected, new, answer) => {
            let swaps = value == expected;
            if answer.is_some_and(|swapped| swapped != swaps) {
                return None;
            }
            Some(if swaps { new } else { value })
        }
        ValueOp::Append(suffix, answer) => {
            if answer.is_some_and(|length| length != values.length(value) as u64 + values.length(suffix) as u64) {
                return None;
            }
            Some(values.concat(value, suffix))
        }
        ValueOp::Add(amount, answer) => {
            let sum = parse_number(values.get(value))?.checked_add(amount)?;
            if answer.is_some_and(|answered_sum| answered_sum != sum) {
                return None;
            }
            Some(values.intern(Some(sum.to_string().as_bytes())))
        }
    }
}

/// A value that no operation has shown completely yet: any value that ends with `tail`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UnknownValue {
    /// The text that was appended to the initial value.
    tail: Vec<u8>,
    /// The length with the tail, if an answer has shown it.
    length: Option<u64>,
    /// The values that a failed compare-and-set has ruled out, sorted.
    excluded: Vec<ValueId>,
    /// Whether the last change was an increment, which leaves a number.
    is_sum: bool,
}

impl UnknownValue {
    /// Whether a known value meets all constraints.
    fn can_be(&self, value: ValueId, values: &Values) -> bool {
        let bytes = values.get(value).unwrap_or_default();
        bytes.ends_with(&self.tail)
            && self.length.is_none_or(|length| length == bytes.len() as u64)
            && self.excluded.binary_search(&value).is_err()
            && (!self.is_sum || (value != ABSENT && parse_number(Some(bytes)).is_some()))
    }

    /// Whether this value can be a prefix of `longest`.
    fn can_grow_to(&self, longest: &[u8]) -> bool {
        let tail = self.tail.as_slice();
        let Some(length) = self.length else {
            return tail.is_empty() || longest.windows(tail.len()).any(|window| window == tail);
        };
        let prefix = usize::try_from(length).ok().and_then(|end| longest.get(..end));
        prefix.is_some_and(|prefix| prefix.ends_with(tail))
    }

    /// Returns the value after an operation, or `None` if the operation's answer does not fit.
    ///
    /// This admits every possible value. It also admits some impossible ones if a key is both appended to and
    /// incremented before an operation reads it.
    fn apply(mut self, value_op: ValueOp, values: &mut Values) -> Option<ValueId> {
        match value_op {
            ValueOp::Read(value) => self.can_be(value, values).then_some(value),
            ValueOp::Write(new) => Some(new),
            ValueOp::Swap(expected, _, Some(false)) => {
                if self.can_be(expected, values) {
                    self.excluded.push(expected);
                    self.excluded.shared_sort();
                }
                Some(values.intern_unknown(self))
            }
            // Without an answer, a failed compare-and-set changes nothing and need not be tried.
            ValueOp::Swap(expected, new, _) => self.can_be(expected, values).then_some(new),
            ValueOp::Append(suffix, length) => self.append(suffix, length, values),
            ValueOp::Add(amount, Some(sum)) => {
                // The sum is impossible only if the number before it would overflow.
                sum.checked_sub(amount)?;
                Some(values.intern(Some(sum.to_string().as_bytes())))
            }
            ValueOp::Add(_, None) => Some(values.intern_unknown(Self { is_sum: true, ..Self::default() })),
        }
    }

    fn append(self, suffix: ValueId, answered_length: Option<u64>, values: &mut Values) -> Option<ValueId> {
        let added = values.get(suffix).unwrap_or_default();
        let tail = [self.tail.as_slice(), added].concat();

        let computed_length = self.length.map(|length| length + added.len() as u64);
        if answered_length.zip(computed_length).is_some_and(|(answered, computed)| answered != computed) {
            return None;
        }
        let length = answered_length.or(computed_length);
        if length.is_some_and(|length| length < tail.len() as u64) {
            return None;
        }
        if length == Some(tail.len() as u64) {
            // Nothing precedes the tail, so the value is known now.
            return Some(values.intern(Some(&tail)));
        }

        // An absent and an empty value become the same here, so the new value is excluded only if both were.
        let empty_values = [ABSENT, values.intern(Some(b""))];
        let mut excluded: Vec<ValueId> =
            self.excluded.iter().copied().filter(|value| !empty_values.contains(value)).collect();
        if empty_values.iter().all(|value| self.excluded.contains(value)) {
            excluded.push(ABSENT);
        }
        for value in &mut excluded {
            *value = values.concat(*value, suffix);
        }
        excluded.shared_sort();
        Some(values.intern_unknown(Self { tail, length, excluded, is_sum: false }))
    }
}
