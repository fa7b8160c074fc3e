//! An unknown first value of a key, with everything that the operations so far show about it.

use super::machine::{ABSENT, Step, ValueId, Values};
use raftbox_event::sorted::SharedSort as _;

/// A value that no operation has shown completely yet: any value that ends with `tail`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct First {
    /// The text that was appended to the first value.
    tail: Vec<u8>,
    /// The length with the tail, if an answer has shown it.
    length: Option<u64>,
    /// Values that are excluded by a failed compare-and-set. Sorted.
    not: Vec<ValueId>,
}

impl First {
    /// Whether the key may have this value.
    fn admits(&self, value: ValueId, values: &Values) -> bool {
        let bytes = values.get(value).unwrap_or_default();
        bytes.ends_with(&self.tail)
            && self.length.is_none_or(|length| length == bytes.len() as u64)
            && self.not.binary_search(&value).is_err()
    }

    /// Whether the key can have this value later, if texts are only appended.
    pub(super) fn can_grow_to(&self, longest: &[u8]) -> bool {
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
    pub(super) fn apply(mut self, step: Step, values: &mut Values) -> Option<ValueId> {
        match step {
            Step::Read(value) => self.admits(value, values).then_some(value),
            Step::Write(new) => Some(new),
            Step::Swap(expected, _, Some(false)) => {
                if self.admits(expected, values) {
                    self.not.push(expected);
                    self.not.shared_sort();
                }
                Some(values.unknown(self))
            }
            // Without an answer, a failed compare-and-set changes nothing and need not be tried.
            Step::Swap(expected, new, _) => self.admits(expected, values).then_some(new),
            Step::Append(suffix, length) => self.append(suffix, length, values),
            Step::Add(by, Some(sum)) => {
                sum.checked_sub(by)?;
                Some(values.id(Some(sum.to_string().as_bytes())))
            }
            Step::Add(_, None) => Some(values.unknown(Self::default())),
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
        Some(values.unknown(Self { tail, length, not }))
    }
}
