//! Compares the checker of linearizability with a brute-force search, which tries all orders of small random histories.
//! The last tests check its cost and its limits.
//!
//! The checker searches a long history in pieces of some answers, one after the other. The *culprit* of a violation is
//! the operation with the first impossible answer.

use super::*;
use crate::history::{Call, Operation};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::collections::BTreeMap;

/// The sequential model: returns the answer to a call on a key with the value `held`, and the new value. It shares no
/// code with the checker.
fn execute(held: Option<&[u8]>, call: &Call) -> (Option<Answer>, Option<Vec<u8>>) {
    let old = held.map(<[u8]>::to_vec);
    match call {
        Call::Get => (Some(Answer::Value(old.clone())), old),
        Call::Put(value) => (Some(Answer::Done), Some(value.clone())),
        Call::Delete => (Some(Answer::Done), None),
        Call::CompareAndSet(expect, new) if *expect == old => (Some(Answer::Swapped(true)), Some(new.clone())),
        Call::CompareAndSet(..) => (Some(Answer::Swapped(false)), old),
        Call::Append(suffix) => {
            let whole = [old.unwrap_or_default(), suffix.clone()].concat();
            (Some(Answer::Length(whole.len() as u64)), Some(whole))
        }
        Call::Transaction(_) => unreachable!("these histories have none"),
        Call::Increment(by) => {
            let number = old.as_ref().map_or(Some(0), |digits| str::from_utf8(digits).ok()?.parse::<i64>().ok());
            match number {
                Some(number) => (Some(Answer::Number(number + by)), Some((number + by).to_string().into_bytes())),
                None => (None, old),
            }
        }
    }
}

type Store<'a> = BTreeMap<&'a [u8], Vec<u8>>;

/// Whether any order of the remaining operations explains their answers.
fn has_order<'a>(remaining: &[&'a Operation], store: &Store<'a>) -> bool {
    if remaining.iter().all(|operation| operation.answered.is_none()) {
        return true;
    }
    let first_return = remaining.iter().map(|operation| operation.returned_at()).fold(u64::MAX, u64::min);

    for (index, next) in remaining.iter().enumerate() {
        if next.asked > first_return {
            continue;
        }
        let (answer, value) = execute(store.get(next.key.as_slice()).map(Vec::as_slice), &next.call);
        // The answer "done" fits every result.
        let fits = |given: &Answer| answer.as_ref().is_some_and(|answer| given == answer || *given == Answer::Done);
        if next.answered.as_ref().is_some_and(|(_, given)| !fits(given)) {
            continue;
        }

        let mut store_after = store.clone();
        match value {
            Some(value) => store_after.insert(&next.key, value),
            None => store_after.remove(next.key.as_slice()),
        };
        let mut others = remaining.to_vec();
        others.remove(index);
        if has_order(&others, &store_after) {
            return true;
        }
    }
    false
}

fn is_linearizable(history: &History) -> bool {
    is_linearizable_from(history, None)
}

/// Whether any order fits if each key has the value `first` before.
pub(super) fn is_linearizable_from(history: &History, first: Option<&[u8]>) -> bool {
    let keys = history.operations.iter().map(|operation| operation.key.as_slice());
    let held: Store<'_> = keys.filter_map(|key| Some((key, first?.to_vec()))).collect();
    has_order(&history.operations.iter().collect::<Vec<_>>(), &held)
}

pub(super) fn calls() -> impl Strategy<Value = Call> {
    let value = || prop_oneof![Just(b"1".to_vec()), Just(b"2".to_vec())];
    prop_oneof![
        4 => Just(Call::Get),
        3 => value().prop_map(Call::Put),
        1 => Just(Call::Delete),
        2 => (prop::option::of(value()), value()).prop_map(|(old, new)| Call::CompareAndSet(old, new)),
        2 => value().prop_map(Call::Append),
        2 => (1..3_i64).prop_map(Call::Increment),
    ]
}

/// Histories of a store that executes operations in some order, and sometimes gives an arbitrary answer.
pub(super) fn histories(calls: impl Strategy<Value = Call>, key_count: u8) -> impl Strategy<Value = History> {
    // The call, its key, the tick at which it takes effect, the ticks since its request, and its fate: a number that
    // selects one of the mishaps below, or none.
    let operation = (calls, 0..key_count, 0..12_u64, 0..6_u64, 0..20_u8);
    prop::collection::vec(operation, 1..8).prop_map(|mut drawn| {
        drawn.sort_by_key(|(_, _, tick, _, _)| *tick);

        let mut operations: Vec<Operation> = Vec::new();
        let mut store: BTreeMap<u8, Vec<u8>> = BTreeMap::new();
        for (number, (call, key, tick, delay, fate)) in (0..).zip(drawn) {
            let is_reply_lost = fate == 1;
            let is_request_lost = fate == 2;
            let hides_result = (3..9).contains(&fate) && matches!(call, Call::Append(_) | Call::Increment(_));
            let is_arbitrary = fate >= 14;

            let (right_answer, value) = execute(store.get(&key).map(Vec::as_slice), &call);
            if !is_request_lost {
                match value {
                    Some(value) => store.insert(key, value),
                    None => store.remove(&key),
                };
            }
            let answer = if is_reply_lost || is_request_lost {
                None
            } else if is_arbitrary {
                Some(arbitrary_answer(&call, fate))
            } else if hides_result {
                right_answer.map(|_| Answer::Done)
            } else {
                right_answer
            };

            // All times must differ: a tick has a hundred of them, and each operation adds its number.
            let asked = tick.saturating_sub(delay) * 100 + number;
            let answered = answer.map(|answer| (tick * 100 + 50 + number, answer));
            operations.push(Operation { process: number, key: vec![b'k', key], call, asked, answered });
        }

        operations.sort_by_key(|operation| operation.asked);
        History { operations, empty_is_absent: false }
    })
}

/// An answer that the operation can have in general.
fn arbitrary_answer(call: &Call, which: u8) -> Answer {
    match call {
        Call::Get => {
            Answer::Value([None, Some(&b"1"[..]), Some(b"2"), Some(b"12")][usize::from(which % 4)].map(<[u8]>::to_vec))
        }
        Call::Put(_) | Call::Delete | Call::Transaction(_) => Answer::Done,
        Call::CompareAndSet(..) => Answer::Swapped(which.is_multiple_of(2)),
        Call::Append(_) => Answer::Length(u64::from(which % 4)),
        Call::Increment(_) => Answer::Number(i64::from(which % 4)),
    }
}

/// The beginning of a history: the operations that were requested before `last`, without later answers.
fn prefix_until(history: &History, last: u64) -> History {
    let mut beginning = history.clone();
    beginning.operations.retain(|operation| operation.asked < last);
    for operation in &mut beginning.operations {
        operation.answered = operation.answered.take().filter(|(at, _)| *at <= last);
    }
    beginning
}

/// The time of the first impossible answer: the shortest beginning without an order ends with it.
pub(super) fn first_impossible(history: &History, is_linearizable: impl Fn(&History) -> bool) -> Option<u64> {
    let mut answers: Vec<u64> = history.operations.iter().filter_map(|one| Some(one.answered.as_ref()?.0)).collect();
    answers.sort_unstable();
    answers.into_iter().find(|last| !is_linearizable(&prefix_until(history, *last)))
}

/// The first impossible answer that a search in pieces of a few answers finds.
pub(super) fn in_pieces(history: &History, initial: &Initial, size: usize) -> Option<u64> {
    let indexes: Vec<usize> = (0..history.operations.len()).collect();
    let bounds = Bounds { memory: 1 << 20, steps: u64::MAX, should_stop: &|| false };
    let mut part = Part::new(history, initial, &indexes, Keys::Same, bounds);
    match Pieces::with_piece_size(&part, u64::MAX, size).run(&mut part) {
        Outcome::Linearizable => None,
        Outcome::Impossible(time) => Some(time),
        Outcome::Undecided => panic!("a few operations are within every limit"),
    }
}

fn agrees_with_brute_force(history: &History) -> Result<(), TestCaseError> {
    let impossible = first_impossible(history, is_linearizable);
    let expected = impossible.is_none();
    if history.operations.iter().all(|one| one.key == history.operations[0].key) {
        for size in 1..4 {
            prop_assert_eq!(in_pieces(history, &Initial::Absent, size), impossible, "pieces of {}", size);
        }
    }
    for by_key in [true, false] {
        let report = check(history, Options { by_key, ..Options::default() });
        prop_assert_eq!(matches!(report.verdict, Verdict::Linearizable), expected, "by key: {}", by_key);
        let Verdict::Not(found) = report.verdict else { continue };
        prop_assert_eq!(history.operations[found.culprit].answered.as_ref().map(|(at, _)| *at), impossible);
        // Each alternative answer must fit if later requests are left out.
        let (until, _) = history.operations[found.culprit].answered.clone().expect("a culprit has an answer");
        for instead in &found.instead {
            let mut other = history.clone();
            other.operations.retain(|operation| operation.asked < until);
            for operation in &mut other.operations {
                operation.answered = operation.answered.take().filter(|(at, _)| *at <= until);
                if let Some((_, answer)) = operation.answered.as_mut().filter(|(at, _)| *at == until) {
                    answer.clone_from(instead);
                }
            }
            // The alternatives are only about this key.
            let key = history.operations[found.culprit].key.clone();
            other.operations.retain(|operation| operation.key == key);
            prop_assert!(is_linearizable(&other), "{:?} instead", instead);
        }
    }
    Ok(())
}

/// This many histories, the same ones in every run.
pub(super) fn seeded(cases: u32) -> ProptestConfig {
    ProptestConfig { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(seeded(4_000))]

    #[test]
    fn verdict_matches_brute_force_with_one_key(history in histories(calls(), 1)) {
        agrees_with_brute_force(&history)?;
    }

    #[test]
    fn verdict_matches_brute_force_with_several_keys(history in histories(calls(), 3)) {
        agrees_with_brute_force(&history)?;
    }

    #[test]
    fn verdict_matches_brute_force_with_puts_and_appends(
        history in histories(prop_oneof![
            3 => Just(Call::Get),
            1 => Just(Call::Delete),
            2 => prop_oneof![Just(b"x".to_vec()), Just(b"xy".to_vec())].prop_map(Call::Put),
            4 => prop_oneof![Just(b"x".to_vec()), Just(b"y".to_vec())].prop_map(Call::Append),
        ], 1)
    ) {
        agrees_with_brute_force(&history)?;
    }

    #[test]
    fn verdict_matches_brute_force_with_appends_alone(
        history in histories(prop_oneof![
            Just(Call::Get),
            Just(Call::Append(b"x".to_vec())),
            Just(Call::Append(b"y".to_vec())),
        ], 1)
    ) {
        agrees_with_brute_force(&history)?;
    }
}

#[test]
fn the_histories_that_are_tried_are_of_both_kinds() {
    use proptest::strategy::ValueTree as _;
    use proptest::test_runner::TestRunner;
    let (mut runner, strategy) = (TestRunner::deterministic(), histories(calls(), 1));
    let made = (0..1_000).map(|_| strategy.new_tree(&mut runner).expect("one can be made").current());
    let count = made.filter(is_linearizable).count();
    assert!((300..800).contains(&count), "{count} of 1000 are linearizable");
}

/// 39 unanswered increments by different powers of two, and a read of -1. No subset of them has that sum, but only a
/// long search shows that.
fn hard_history() -> History {
    let add = |number: u64| Operation {
        process: number,
        key: b"k".to_vec(),
        call: Call::Increment(1 << number),
        asked: number,
        answered: None,
    };
    let mut operations: Vec<Operation> = (1..40).map(add).collect();
    let read = Some((101, Answer::Value(Some(b"-1".to_vec()))));
    operations.push(Operation { process: 0, key: b"k".to_vec(), call: Call::Get, asked: 100, answered: read });
    History { operations, empty_is_absent: false }
}

#[test]
fn the_work_grows_with_the_number_of_writes_that_nobody_reads() {
    // 16 clients write the numbers below `writes`, overlapping in time, and then one reads `seen`. Returns the outcome
    // and the cost of the search.
    let steps = |writes: u64, seen: u64| {
        let operation = |number: u64, call, answer| Operation {
            process: number % 16,
            key: b"x".to_vec(),
            call,
            asked: 2 * number + 1,
            answered: Some((2 * number + 32, answer)),
        };
        let text = |number: u64| number.to_string().into_bytes();
        let puts = (0..writes).map(|number| operation(number, Call::Put(text(number)), Answer::Done));
        let get = operation(writes + 16, Call::Get, Answer::Value(Some(text(seen))));
        let history = History { operations: puts.chain([get]).collect(), empty_is_absent: false };
        let bounds = Bounds { memory: 64 << 20, steps: u64::MAX, should_stop: &|| false };
        let all: Vec<usize> = (0..history.operations.len()).collect();
        let mut part = Part::new(&history, &Initial::Absent, &all, Keys::Same, bounds);
        (Pieces::new(&part, u64::MAX).run(&mut part), part.cost.steps)
    };
    let (short_outcome, short_steps) = steps(2_000, 1_999);
    let (long_outcome, long_steps) = steps(20_000, 19_999);
    assert_eq!([short_outcome, long_outcome], [Outcome::Linearizable; 2]);
    // Ten times the writes may cost only about ten times the steps.
    assert!(long_steps < 12 * short_steps, "{short_steps} {long_steps}");
    assert!(matches!(steps(2_000, 1_000).0, Outcome::Impossible(_)));
}

#[test]
fn lengths_show_that_unanswered_appends_had_no_effect() {
    let append = |number: u64, length: Option<u64>| Operation {
        process: number,
        key: b"a".to_vec(),
        call: Call::Append(format!("{number:04}").into_bytes()),
        asked: 2 * number,
        answered: length.map(|length| (2 * number + 1, Answer::Length(length))),
    };
    // 20 appends get no answer. Then 300 appends of 4 bytes return the new length, and the last one returns `last`. It
    // can be 1204 if an unanswered append takes effect late, but never less than 1200.
    let verdict = |last| {
        let answered = (1..=300).map(|count| append(20 + count, Some(if count == 300 { last } else { 4 * count })));
        let operations = (0..20).map(|number| append(number, None)).chain(answered).collect();
        check(&History { operations, empty_is_absent: false }, Options::default()).verdict
    };
    assert_eq!([verdict(1200), verdict(1204)], [Verdict::Linearizable, Verdict::Linearizable]);
    assert!(matches!(verdict(1196), Verdict::Not(_)));
}

#[test]
fn a_search_ends_at_its_memory_limit() {
    let report = check(&hard_history(), Options { by_key: true, memory: 1 << 20 });
    assert_eq!(report.verdict, Verdict::Unknown(b"k".to_vec()));
    assert!(report.bytes < 4 << 20, "{} bytes", report.bytes);
}

#[test]
fn a_check_ends_when_its_caller_says_so_and_says_how_far_it_came() {
    let get = |number: u64| Operation {
        process: 0,
        key: if number < 1_000 { b"a".to_vec() } else { b"b".to_vec() },
        call: Call::Get,
        asked: 2 * number,
        answered: Some((2 * number + 1, Answer::Value(None))),
    };
    let history = History { operations: (0..2_000).map(get).collect(), empty_is_absent: false };
    // The caller lets this many polls of `should_stop` pass, and then stops the check. In the result, `reached` is the
    // time up to which the last key was checked, and `decided` counts the finished keys.
    let until = |questions: u64| {
        let asked = std::cell::Cell::new(0);
        let should_stop = || asked.replace(asked.get() + 1) >= questions;
        check_until(&history, &by_key(&history.operations), &Initial::Absent, Options::default(), &should_stop)
    };
    let early = until(0);
    assert_eq!((early.report.verdict, early.reached, early.decided), (Verdict::Unknown(b"a".to_vec()), 0, 0));
    let (later, latest) = (until(2), until(8));
    assert!(later.reached > 0 && later.reached < 2_000, "{}", later.reached);
    assert_eq!((latest.report.verdict, latest.decided), (Verdict::Unknown(b"b".to_vec()), 1));
    assert_eq!(until(100).report.verdict, Verdict::Linearizable);
}
