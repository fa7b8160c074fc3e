//! Removes the reads that `stale_reads = true` allows from a history. The check of linearizability then judges the
//! rest.
//!
//! With that setting, a read may return no value, or any value whose write began before the read ended. But after the
//! faults the clients pause, and then ask each server for each key. These *final reads* must be current.
//!
//! ```text
//! put 1
//! put 2
//! get -> 1      removed: it may be stale
//! (the pause)
//! get -> 2      removed: it is current
//! get -> 1      stays, and fails the check
//! ```

use super::{Answer, Call, Operation, by_key};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the operations without the allowed reads. The final reads begin after the time `pause`.
///
/// If `some_may_lag`, one current read of each key suffices, because a history does not name the server of a read.
pub(crate) fn without_allowed_reads(operations: &[Operation], pause: u64, some_may_lag: bool) -> Vec<Operation> {
    // The projections of a transaction have the same time, so only a key and a time identify an operation.
    let mut allowed = BTreeSet::new();
    for (key, indexes) in by_key(operations) {
        let starts = allowed_reads(indexes.iter().map(|index| &operations[*index]), pause, some_may_lag);
        allowed.extend(starts.into_iter().map(|start| (key, start)));
    }
    let is_allowed =
        |operation: &Operation| operation.is_listing() || allowed.contains(&(&operation.key, operation.asked));
    operations.iter().filter(|operation| !is_allowed(operation)).cloned().collect()
}

/// The time from the first to the last write of one value.
struct WriteSpan {
    first_start: u64,
    last_end: u64,
}

struct Read<'a> {
    start: u64,
    end: u64,
    value: Option<&'a Vec<u8>>,
}

/// Returns the start of each allowed read among the operations on one key.
fn allowed_reads<'a>(operations: impl Iterator<Item = &'a Operation>, pause: u64, some_may_lag: bool) -> Vec<u64> {
    // A key has no value at first.
    let mut writes = BTreeMap::from([(None, WriteSpan { first_start: 0, last_end: 0 })]);
    let mut reads = Vec::new();
    // The start of the last write that has ended before the pause.
    let mut last_write_start = 0;
    for operation in operations {
        let start = operation.asked;
        let end = operation.returned_at();
        let written_value = match (&operation.call, &operation.answered) {
            (_, Some((_, Answer::Swapped(false)))) => continue,
            (Call::Put(value) | Call::CompareAndSet(_, value), _) => Some(value),
            (Call::Delete, _) => None,
            (Call::Get, Some((_, Answer::Value(value)))) => {
                reads.push(Read { start, end, value: value.as_ref() });
                continue;
            }
            _ => continue,
        };

        let span = writes.entry(written_value).or_insert(WriteSpan { first_start: start, last_end: end });
        span.last_end = span.last_end.max(end);
        if end <= pause {
            last_write_start = start;
        }
    }

    // A read is never allowed if no write of its value began before the read ended.
    reads.retain(|read| writes.get(&read.value).is_some_and(|span| span.first_start < read.end));

    // A value from after the pause says nothing about the writes before it.
    let is_final = |read: &Read<'a>| read.start > pause && writes[&read.value].first_start <= pause;
    let is_current = |read: &Read<'a>| writes[&read.value].last_end >= last_write_start;
    let allows_all = some_may_lag && reads.iter().any(|read| is_final(read) && is_current(read));
    reads.iter().filter(|read| allows_all || !is_final(read) || is_current(read)).map(|read| read.start).collect()
}

#[cfg(test)]
mod tests {
    use super::super::linearizability::{Options, Verdict, check};
    use super::super::tests::register;
    use super::*;

    /// Judges words such as `w1` and `r1`. `r` finds no value, `d` deletes, `c1` swaps 1 for 9, and `|` is the pause.
    fn passes(words: &str, some_may_lag: bool) -> bool {
        let call = |word: &str| match word.split_at(1) {
            ("w", value) => (Call::Put(value.into()), Answer::Done),
            ("c", old) => (Call::CompareAndSet(Some(old.into()), "9".into()), Answer::Swapped(true)),
            ("d", _) => (Call::Delete, Answer::Done),
            (_, value) => (Call::Get, Answer::Value((!value.is_empty()).then(|| value.into()))),
        };
        // `w1` puts 1, and `r1` reads 1. Operation n begins at time 2n. The `|` also becomes a read of no value, which
        // is allowed because it begins exactly at the pause.
        let words = Vec::from_iter(["r"].into_iter().chain(words.split(' ')));
        let mut history = register(&Vec::from_iter(words.iter().copied().map(call)));
        let pause = 2 * words.iter().position(|word| *word == "|").unwrap() as u64;
        history.operations = without_allowed_reads(&history.operations, pause, some_may_lag);
        check(&history, Options::default()).verdict == Verdict::Linearizable
    }

    #[test]
    fn each_server_must_become_current_unless_one_may_lag() {
        assert!(passes("w1 w2 r1 | r2 r2 w3 r2", false));
        for words in ["w1 w2 | r2 r1", "w1 | r r1"] {
            assert!(passes(words, true) && !passes(words, false), "{words}");
        }
    }

    #[test]
    fn a_read_may_be_old_but_no_value_is_invented_or_lost() {
        for words in ["w1 w2 r1 r | r2", "w1 w2 | r1 r2 r w3 r2", "w1 d r1 | r", "| r"] {
            assert!(passes(words, true), "{words}");
        }
        // In order: an invented value; a read before its write; no final read shows 2; a lost write; a lost delete; a
        // swap of an overwritten value.
        for words in ["w1 r7 | r1", "r1 w1 | r1", "w1 w2 r2 | r1 w3 r3", "w1 | r", "w1 d | r1", "w1 w2 c1 | r9"] {
            assert!(!passes(words, true) && !passes(words, false), "{words}");
        }
    }
}
