//! Finds the values that keys certainly had before the first operation of a history.
//!
//! A history from another tool does not say whether its store was empty at first. A value is such a *first value* if an
//! operation has read it before any request that could have written it:
//!
//! ```text
//! get -> 1, then put 1              the first value is 1
//! put 1, then get -> 1              none is shown
//! append "b", then get -> "ab"      none is shown: no operation has read it whole
//! ```

use super::{Answer, Call, History, Operation};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the keys that show a first value, sorted, each with that value. `keys` are those of
/// [`by_key`](super::by_key).
pub(crate) fn first_values<'a>(history: &'a History, keys: &[(&'a [u8], Vec<usize>)]) -> Vec<(&'a [u8], &'a [u8])> {
    keys.iter().filter_map(|(key, indexes)| Some((*key, first_value(history, indexes)?))).collect()
}

/// Returns the keys that were absent at first, given that the clients invent their values, and that no store has one of
/// them by chance.
///
/// A key can still have a default of the server. That is a first value which no operation writes, not even a `failed`
/// one. Appends and increments compute their values, so their keys are left out too.
pub(crate) fn keys_without_default<'a>(
    history: &'a History,
    failed: &[Operation],
    mut keys: Vec<(&'a [u8], Vec<usize>)>,
) -> Vec<(&'a [u8], Vec<usize>)> {
    let mut written = BTreeSet::new();
    for operation in history.operations.iter().chain(failed) {
        if let Call::Put(value) | Call::CompareAndSet(_, value) = &operation.call {
            written.insert(value.as_slice());
        }
    }

    let computes_value =
        |index: &usize| matches!(history.operations[*index].call, Call::Append(_) | Call::Increment(_));
    let has_default = |indexes: &[usize]| first_value(history, indexes).is_some_and(|value| !written.contains(value));
    keys.retain(|(_, indexes)| !indexes.iter().any(computes_value) && !has_default(indexes));
    keys
}

/// Whether the key certainly has another value than its first one when this operation returns.
fn overwrites(operation: &Operation) -> bool {
    let is_write = matches!(operation.call, Call::Put(_) | Call::Delete);
    is_write || matches!(operation.answered, Some((_, Answer::Swapped(true))))
}

/// Returns the values that operations have seen while the key could still have its first value, as pairs of the time of
/// the answer and the value.
fn early_observations<'a>(history: &'a History, indexes: &[usize]) -> Vec<(u64, &'a [u8])> {
    let mut overwritten_at = u64::MAX;
    let mut observations = Vec::new();
    for operation in indexes.iter().map(|index| &history.operations[*index]) {
        if operation.asked > overwritten_at {
            break;
        }
        if overwrites(operation) {
            overwritten_at = overwritten_at.min(operation.returned_at());
        }

        let value = match (&operation.call, &operation.answered) {
            (_, Some((_, Answer::Value(Some(value))))) => value,
            (Call::CompareAndSet(Some(expected), _), Some((_, Answer::Swapped(true)))) => expected,
            _ => continue,
        };
        if !history.empty_is_absent || !value.is_empty() {
            observations.push((operation.returned_at(), value.as_slice()));
        }
    }
    observations
}

/// Returns the first value of the key that has the operations at these indexes.
fn first_value<'a>(history: &'a History, indexes: &[usize]) -> Option<&'a [u8]> {
    let observations = early_observations(history, indexes);
    let last_observed_at = observations.iter().map(|(time, _)| *time).max()?;

    // Find the first request that could write each value. An append or an increment could write any value.
    let mut first_writes: BTreeMap<&[u8], u64> = BTreeMap::new();
    let mut first_computed_write = u64::MAX;
    let operations = indexes.iter().map(|index| &history.operations[*index]);
    for operation in operations.take_while(|operation| operation.asked < last_observed_at) {
        match &operation.call {
            Call::Put(value) | Call::CompareAndSet(_, value) => {
                first_writes.entry(value).or_insert(operation.asked);
            }
            Call::Append(_) | Call::Increment(_) => first_computed_write = first_computed_write.min(operation.asked),
            Call::Get | Call::Delete | Call::Transaction(_) => {}
        }
    }

    let writable_since = |value: &[u8]| first_writes.get(value).copied().unwrap_or(u64::MAX).min(first_computed_write);
    let (_, earliest) = observations.into_iter().filter(|(time, value)| *time < writable_since(value)).min()?;
    Some(earliest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::by_key;
    use crate::history::tests::register;

    #[test]
    fn only_a_value_that_nobody_could_have_written_was_there_at_first() {
        let get = |value: &str| (Call::Get, Answer::Value(Some(value.into())));
        let put = |value: &str| (Call::Put(value.into()), Answer::Done);
        let swap = |old: &str, new: &str| (Call::CompareAndSet(Some(old.into()), new.into()), Answer::Swapped(true));
        let append = |value: &str| (Call::Append(value.into()), Answer::Done);
        let first = |calls: &[(Call, Answer)]| {
            let history = History { empty_is_absent: true, ..register(calls) };
            first_values(&history, &by_key(&history.operations))
                .first()
                .map(|(_, value)| String::from_utf8_lossy(value).into_owned())
        };
        assert_eq!(first(&[get("1"), put("1")]).as_deref(), Some("1"));
        assert_eq!(first(&[swap("0", "1"), get("1")]).as_deref(), Some("0"));
        assert_eq!(first(&[put("1"), get("1")]), None);
        assert_eq!(first(&[append("b"), get("ab")]), None);
        // In this history, an empty value stands for an absent key.
        assert_eq!(first(&[get(""), put("1")]), None);
    }
}
