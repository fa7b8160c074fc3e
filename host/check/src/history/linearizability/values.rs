//! The values of a key, and the effect of a [`ValueOp`] on them. Values are numbered, so states are numbers and quick to compare.
//!
//! The first value of a key can be unknown. An [`UnknownValue`] then has everything that the operations so far show about it.

use super::Initial;
use super::index::Index;
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// The number of a value; [`ABSENT`] means no value.
pub(super) type ValueId = u32;

/// The key has no value.
pub(super) const ABSENT: ValueId = 0;

/// Numbers from here on stand for values that are only partly known.
const UNKNOWN: ValueId = 1 << 31;

/// Every value that a key had at any point of the search.
pub(super) struct Values {
    /// All values except absence.
    values: Vec<Vec<u8>>,
    index: Index,
    /// The partly known values, and their numbers.
    unknown: Vec<UnknownValue>,
    numbers: BTreeMap<UnknownValue, ValueId>,
    empty_is_absent: bool,
    /// The number of bytes that were compared.
    read: u64,
    /// The total size of the values in bytes.
    bytes: u64,
    /// A cache of `Demand`. It is kept here, so that each search reuses its memory.
    pub(super) ranges: Ranges,
}

impl Values {
    pub(super) fn new(empty_is_absent: bool) -> Self {
        let (unknown, numbers) = (Vec::new(), BTreeMap::new());
        let (values, index, ranges) = (Vec::new(), Index::default(), Ranges::default());
        Self { values, index, unknown, numbers, empty_is_absent, read: 0, bytes: 0, ranges }
    }

    /// The number of the first value of each key.
    pub(super) fn initial(&mut self, initial: &Initial) -> ValueId {
        match initial {
            Initial::Absent => ABSENT,
            Initial::Unknown => self.unknown(UnknownValue::default()),
            Initial::Value(value) => self.id(Some(value)),
        }
    }

    /// The number of a partly known value.
    pub(super) fn unknown(&mut self, first: UnknownValue) -> ValueId {
        if let Some(number) = self.numbers.get(&first) {
            return *number;
        }
        let number = UNKNOWN + u32::try_from(self.unknown.len()).expect("what is remembered is bounded");
        self.unknown.push(first.clone());
        self.numbers.insert(first, number);
        number
    }

    /// Whether the value with this number is completely known.
    pub(super) fn is_known(value: ValueId) -> bool {
        value < UNKNOWN
    }

    /// Whether a value, known or partly known, can become another one by appending.
    pub(super) fn can_grow_to(&self, value: ValueId, longest: ValueId) -> bool {
        let longest = self.get(longest).unwrap_or_default();
        match value.checked_sub(UNKNOWN) {
            Some(first) => self.unknown[first as usize].can_grow_to(longest),
            None => longest.starts_with(self.get(value).unwrap_or_default()),
        }
    }

    /// The number of bytes that were compared so far.
    pub(super) fn read(&self) -> u64 {
        self.read
    }

    /// The size of the values in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The bytes of a completely known value.
    pub(super) fn get(&self, id: ValueId) -> Option<&[u8]> {
        let place = id.checked_sub(1)?;
        Some(&self.values[place as usize])
    }

    pub(super) fn id(&mut self, value: Option<&[u8]>) -> ValueId {
        let Some(value) = value.filter(|value| !self.empty_is_absent || !value.is_empty()) else { return ABSENT };
        self.read += value.len() as u64;
        let hash = xxh3_64(value);
        let found = self.index.find(hash, &|place| self.values[place] == value);
        let place = found.unwrap_or_else(|| {
            self.values.push(value.to_vec());
            self.bytes += (value.len() + size_of::<Vec<u8>>()) as u64;
            self.index.insert(hash)
        });
        place + 1
    }

    /// The first value with the second appended.
    pub(super) fn extend(&mut self, value: ValueId, suffix: ValueId) -> ValueId {
        let whole = [self.get(value).unwrap_or_default(), self.get(suffix).unwrap_or_default()].concat();
        self.id(Some(&whole))
    }
}

/// The effect of an operation, and its answer; `None` if the answer is unknown.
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

/// Reads a value as a number, as the key/value machine does.
fn number(value: Option<&[u8]>) -> Option<i64> {
    value.map_or(Some(0), |digits| str::from_utf8(digits).ok()?.parse().ok())
}

/// The value of a key after `step`, if it was `value` before; `None` if the step's answer does not fit.
pub(super) fn apply(values: &mut Values, value: ValueId, step: ValueOp) -> Option<ValueId> {
    if let Some(first) = value.checked_sub(UNKNOWN) {
        return values.unknown[first as usize].clone().apply(step, values);
    }
    match step {
        ValueOp::Read(expected) => (value == expected).then_some(value),
        ValueOp::Write(new) => Some(new),
        ValueOp::Swap(expected, new, swapped) => {
            let swaps = value == expected;
            (swapped.is_none_or(|swapped| swapped == swaps)).then_some(if swaps { new } else { value })
        }
        ValueOp::Append(suffix, length) => {
            let len = |id| values.get(id).map_or(0, <[u8]>::len) as u64;
            let fits = length.is_none_or(|length| len(value) + len(suffix) == length);
            fits.then(|| values.extend(value, suffix))
        }
        ValueOp::Add(by, sum) => {
            let comes = number(values.get(value))?.checked_add(by)?;
            sum.is_none_or(|sum| sum == comes).then(|| values.id(Some(comes.to_string().as_bytes())))
        }
    }
}

/// For each value that was looked up, its range of the expected values. There can be many values, so one search after
/// the other uses the same list.
#[derive(Default)]
pub(super) struct Ranges {
    pub(super) of: Vec<Option<(u32, u32)>>,
    /// The values that have a range.
    pub(super) known: Vec<ValueId>,
}

/// A value that no operation has shown completely yet: any value that ends with `tail`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UnknownValue {
    /// The text that was appended to the first value.
    tail: Vec<u8>,
    /// The length with the tail, if an answer has shown it.
    length: Option<u64>,
    /// Values that are excluded by a failed compare-and-set. Sorted.
    not: Vec<ValueId>,
    /// Whether the last change was an increment, which leaves a number.
    is_sum: bool,
}

impl UnknownValue {
    /// Whether the key may have this value.
    fn admits(&self, value: ValueId, values: &Values) -> bool {
        let bytes = values.get(value).unwrap_or_default();
        bytes.ends_with(&self.tail)
            && self.length.is_none_or(|length| length == bytes.len() as u64)
            && self.not.binary_search(&value).is_err()
            && (!self.is_sum || (value != ABSENT && number(Some(bytes)).is_some()))
    }

    /// Whether the key can have this value later, if texts are only appended.
    fn can_grow_to(&self, longest: &[u8]) -> bool {
        let tail = self.tail.as_slice();
        match self.length.map(usize::try_from) {
            Some(length) => length.ok().and_then(|end| longest.get(..end)).is_some_and(|held| held.ends_with(tail)),
            None => tail.is_empty() || longest.windows(tail.len()).any(|part| part == tail),
        }
    }

    /// The value of the key after `step`; `None` if the step's answer does not fit.
    ///
    /// This admits every possible value. It also admits some impossible ones if a key is both appended to and
    /// incremented before an operation reads it.
    fn apply(mut self, step: ValueOp, values: &mut Values) -> Option<ValueId> {
        match step {
            ValueOp::Read(value) => self.admits(value, values).then_some(value),
            ValueOp::Write(new) => Some(new),
            ValueOp::Swap(expected, _, Some(false)) => {
                if self.admits(expected, values) {
                    self.not.push(expected);
                    self.not.shared_sort();
                }
                Some(values.unknown(self))
            }
            // Without an answer, a failed compare-and-set changes nothing and need not be tried.
            ValueOp::Swap(expected, new, _) => self.admits(expected, values).then_some(new),
            ValueOp::Append(suffix, length) => self.append(suffix, length, values),
            ValueOp::Add(by, Some(sum)) => {
                sum.checked_sub(by)?;
                Some(values.id(Some(sum.to_string().as_bytes())))
            }
            ValueOp::Add(_, None) => Some(values.unknown(Self { is_sum: true, ..Self::default() })),
        }
    }

    fn append(self, suffix: ValueId, length: Option<u64>, values: &mut Values) -> Option<ValueId> {
        let added = values.get(suffix).unwrap_or_default();
        let tail = [self.tail.as_slice(), added].concat();
        let known = self.length.map(|length| length + added.len() as u64);
        if known.is_some_and(|known| length.is_some_and(|length| length != known)) {
            return None;
        }
        let length = length.or(known);
        if length.is_some_and(|length| length < tail.len() as u64) {
            return None;
        }
        if length == Some(tail.len() as u64) {
            return Some(values.id(Some(&tail)));
        }
        // An absent and an empty value become the same here, so the new value is excluded only if both were.
        let empty = [ABSENT, values.id(Some(b""))];
        let no_empty = empty.iter().all(|value| self.not.contains(value));
        let others = self.not.iter().copied().filter(|value| !empty.contains(value));
        let mut not: Vec<ValueId> = others.chain(no_empty.then_some(ABSENT)).collect();
        for value in &mut not {
            *value = values.extend(*value, suffix);
        }
        not.shared_sort();
        Some(values.unknown(Self { tail, length, not, is_sum: false }))
    }
}
