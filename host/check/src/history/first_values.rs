//! Values that keys certainly had before the first operation.

use super::{Answer, Call, History, Operation};
use std::collections::{BTreeMap, BTreeSet};

/// The keys that had a value before the first operation, sorted, each with that value. An operation read it before any
/// request that could have written it. `keys` are those of [`by_key`](super::by_key).
pub(crate) fn first_values<'a>(history: &'a History, keys: &[(&'a [u8], Vec<usize>)]) -> Vec<(&'a [u8], &'a [u8])> {
    let of_key = |(key, places): &(&'a [u8], Vec<usize>)| Some((*key, first_value(history, places)?));
    keys.iter().filter_map(of_key).collect()
}

/// Returns the keys that were absent at first, if the clients invent their values and no store has one of them by chance.
///
/// A key can still have a default of the server. That is a [first value](first_values) which no operation writes, not
/// even a `failed` one. Appends and increments compute their values, so their keys are left out too.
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

    let computes = |place: &usize| matches!(history.operations[*place].call, Call::Append(_) | Call::Increment(_));
    keys.retain(|(_, places)| {
        !places.iter().any(computes) && first_value(history, places).is_none_or(|value| written.contains(value))
    });
    keys
}

/// Whether the operation certainly replaced the first value.
fn replaces(operation: &Operation) -> bool {
    let is_write = matches!(operation.call, Call::Put(_) | Call::Delete);
    is_write || matches!(operation.answered, Some((_, Answer::Swapped(true))))
}

fn first_value<'a>(history: &'a History, places: &[usize]) -> Option<&'a [u8]> {
    let operations = || places.iter().map(|place| &history.operations[*place]);
    let answered = |operation: &Operation| operation.answered.as_ref().map_or(u64::MAX, |(answered, _)| *answered);
    // Only operations that were requested before the value was certainly replaced can show it.
    let mut replaced = u64::MAX;
    let mut seen: Vec<(u64, &[u8])> = Vec::new();
    for operation in operations() {
        if operation.asked > replaced {
            break;
        }
        if replaces(operation) {
            replaced = replaced.min(answered(operation));
        }
        match (&operation.call, &operation.answered) {
            (_, Some((answered, Answer::Value(Some(value))))) => seen.push((*answered, value)),
            (Call::CompareAndSet(Some(value), _), Some((answered, Answer::Swapped(true)))) => {
                seen.push((*answered, value));
            }
            _ => {}
        }
    }
    seen.retain(|(_, value)| !history.empty_is_absent || !value.is_empty());
    let last = seen.iter().map(|(answered, _)| *answered).max()?;
    // The first request that could write each value, and the first that could write any value.
    let (mut written, mut computed) = (BTreeMap::<&[u8], u64>::new(), u64::MAX);
    for operation in operations().take_while(|operation| operation.asked < last) {
        match &operation.call {
            Call::Put(value) | Call::CompareAndSet(_, value) => {
                written.entry(value).or_insert(operation.asked);
            }
            Call::Append(_) | Call::Increment(_) => computed = operation.asked.min(computed),
            Call::Get | Call::Delete => {}
        }
    }
    let possible = |value: &[u8]| written.get(value).copied().unwrap_or(u64::MAX).min(computed);
    seen.into_iter().filter(|(answered, value)| *answered < possible(value)).min().map(|(_, value)| value)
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
        assert_eq!(first(&[get(""), put("1")]), None);
    }
}
