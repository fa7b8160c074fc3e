//! Compares the search with all orders of small histories.

use super::*;
use crate::history::{Call, Operation};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::collections::BTreeMap;

/// The answer to an operation on a key with the value `held`, and the new value. This is independent of the search.
fn serve(held: Option<&[u8]>, call: &Call) -> (Option<Answer>, Option<Vec<u8>>) {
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
        Call::Increment(by) => {
            let number = old.as_ref().map_or(Some(0), |digits| str::from_utf8(digits).ok()?.parse::<i64>().ok());
            match number {
                Some(number) => (Some(Answer::Number(number + by)), Some((number + by).to_string().into_bytes())),
                None => (None, old),
            }
        }
    }
}

type Held<'a> = BTreeMap<&'a [u8], Vec<u8>>;

/// Whether any order of the remaining operations fits.
fn any_order<'a>(left: &[&'a Operation], held: &Held<'a>) -> bool {
    if left.iter().all(|operation| operation.answered.is_none()) {
        return true;
    }
    let first = left.iter().filter_map(|operation| operation.answered.as_ref()).map(|(at, _)| *at).min();
    (0..left.len()).any(|place| {
        let next = left[place];
        if first.is_some_and(|first| next.asked > first) {
            return false;
        }
        let (answer, value) = serve(held.get(next.key.as_slice()).map(Vec::as_slice), &next.call);
        // The answer "done" fits every result.
        let fits = |given: &Answer| answer.as_ref().is_some_and(|answer| given == answer || *given == Answer::Done);
        if next.answered.as_ref().is_some_and(|(_, given)| !fits(given)) {
            return false;
        }
        let mut after = held.clone();
        match value {
            Some(value) => drop(after.insert(&next.key, value)),
            None => drop(after.remove(next.key.as_slice())),
        }
        let rest: Vec<_> = left[..place].iter().chain(&left[place + 1..]).copied().collect();
        any_order(&rest, &after)
    })
}

fn is_linearizable(history: &History) -> bool {
    is_linearizable_from(history, None)
}

/// Whether any order fits if each key has the value `first` before.
pub(super) fn is_linearizable_from(history: &History, first: Option<&[u8]>) -> bool {
    let keys = history.operations.iter().map(|operation| operation.key.as_slice());
    let held: Held<'_> = keys.filter_map(|key| Some((key, first?.to_vec()))).collect();
    any_order(&history.operations.iter().collect::<Vec<_>>(), &held)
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

/// A history of a store that serves operations in some order, and sometimes gives an arbitrary answer.
pub(super) fn histories(calls: impl Strategy<Value = Call>, keys: u8) -> impl Strategy<Value = History> {
    let operation = (calls, 0..keys, 0..12_u64, 0..6_u64, 0..20_u8);
    prop::collection::vec(operation, 1..8).prop_map(|drawn| {
        let mut operations: Vec<Operation> = Vec::new();
        let mut held: BTreeMap<u8, Vec<u8>> = BTreeMap::new();
        let mut spread = drawn;
        spread.sort_by_key(|(.., at, _, _)| *at);
        for (number, (call, key, at, lasts, kind)) in (0..).zip(spread) {
            let (answer, value) = serve(held.get(&key).map(Vec::as_slice), &call);
            let answer = if kind >= 14 { Some(some_answer(&call, kind)) } else { answer };
            let says_less = (3..9).contains(&kind) && matches!(call, Call::Append(_) | Call::Increment(_));
            let answer = if says_less { answer.map(|_| Answer::Done) } else { answer };
            // An operation without an answer may have taken effect, or not.
            let open = kind == 1 || kind == 2 || answer.is_none();
            if kind != 2 {
                match value {
                    Some(value) => drop(held.insert(key, value)),
                    None => drop(held.remove(&key)),
                }
            }
            // Distinct places: a hundred to a step, and one more for each operation.
            let asked = at.saturating_sub(lasts) * 100 + number;
            let answered = answer.filter(|_| !open).map(|answer| (at * 100 + 50 + number, answer));
            operations.push(Operation { process: number, key: vec![b'k', key], call, asked, answered });
        }
        operations.sort_by_key(|operation| operation.asked);
        History { operations, empty_is_absent: false }
    })
}

/// An answer that the operation can have in general.
fn some_answer(call: &Call, which: u8) -> Answer {
    match call {
        Call::Get => {
            Answer::Value([None, Some(&b"1"[..]), Some(b"2"), Some(b"12")][usize::from(which % 4)].map(<[u8]>::to_vec))
        }
        Call::Put(_) | Call::Delete => Answer::Done,
        Call::CompareAndSet(..) => Answer::Swapped(which.is_multiple_of(2)),
        Call::Append(_) => Answer::Length(u64::from(which % 4)),
        Call::Increment(_) => Answer::Number(i64::from(which % 4)),
    }
}

/// The beginning of a history: the operations that were requested before `last`, without later answers.
fn beginning(history: &History, last: u64) -> History {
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
    answers.into_iter().find(|last| !is_linearizable(&beginning(history, *last)))
}

/// The first impossible answer that a search in pieces of a few answers finds.
pub(super) fn in_pieces(history: &History, initial: &Initial, size: usize) -> Option<u64> {
    let places: Vec<usize> = (0..history.operations.len()).collect();
    let bounds = Bounds { memory: 1 << 20, steps: u64::MAX, is_over: &|| false };
    let mut part = Part::new(history, initial, &places, true, bounds);
    match Pieces::of_size(&part, u64::MAX, size).run(&mut part) {
        Outcome::Linearizable => None,
        Outcome::Impossible(time) => Some(time),
        Outcome::Undecided => panic!("a few operations are within every limit"),
    }
}

fn agrees(history: &History) -> Result<(), TestCaseError> {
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
    fn any_history_has_the_verdict_that_trying_all_orders_has(history in histories(calls(), 1)) {
        agrees(&history)?;
    }

    #[test]
    fn so_has_one_of_several_keys(history in histories(calls(), 3)) {
        agrees(&history)?;
    }

    #[test]
    fn so_has_one_of_texts_that_are_put_and_grow(
        history in histories(prop_oneof![
            3 => Just(Call::Get),
            1 => Just(Call::Delete),
            2 => prop_oneof![Just(b"x".to_vec()), Just(b"xy".to_vec())].prop_map(Call::Put),
            4 => prop_oneof![Just(b"x".to_vec()), Just(b"y".to_vec())].prop_map(Call::Append),
        ], 1)
    ) {
        agrees(&history)?;
    }

    #[test]
    fn so_has_one_of_appends_alone(
        history in histories(prop_oneof![
            Just(Call::Get),
            Just(Call::Append(b"x".to_vec())),
            Just(Call::Append(b"y".to_vec())),
        ], 1)
    ) {
        agrees(&history)?;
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

/// Sums of numbers, none of which equals the answer to the read. Only a long search shows that.
fn sums() -> History {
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
        let bounds = Bounds { memory: 64 << 20, steps: u64::MAX, is_over: &|| false };
        let all: Vec<usize> = (0..history.operations.len()).collect();
        let mut part = Part::new(&history, &Initial::Absent, &all, true, bounds);
        (Pieces::new(&part, u64::MAX).run(&mut part), part.used.steps)
    };
    let [short, long] = [2_000, 20_000].map(|writes| steps(writes, writes - 1));
    assert!(
        (short.0, long.0) == (Outcome::Linearizable, Outcome::Linearizable) && long.1 < 12 * short.1,
        "{short:?} {long:?}"
    );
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
    let verdict = |last| {
        let answered = (1..=300).map(|count| append(20 + count, Some(if count == 300 { last } else { 4 * count })));
        let operations = (0..20).map(|number| append(number, None)).chain(answered).collect();
        check(&History { operations, empty_is_absent: false }, Options::default()).verdict
    };
    assert_eq!([verdict(1200), verdict(1204)], [Verdict::Linearizable, Verdict::Linearizable]);
    assert!(matches!(verdict(1196), Verdict::Not(_)));
}

#[test]
fn what_may_be_remembered_is_bounded() {
    let report = check(&sums(), Options { by_key: true, memory: 1 << 20 });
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
    let until = |questions: u64| {
        let asked = std::cell::Cell::new(0);
        let is_over = || asked.replace(asked.get() + 1) >= questions;
        check_until(&history, &by_key(&history.operations), &Initial::Absent, Options::default(), &is_over)
    };
    let early = until(0);
    assert_eq!((early.report.verdict, early.reached, early.decided), (Verdict::Unknown(b"a".to_vec()), 0, 0));
    let (later, latest) = (until(2), until(8));
    assert!(later.reached > 0 && later.reached < 2_000, "{}", later.reached);
    assert_eq!((latest.report.verdict, latest.decided), (Verdict::Unknown(b"b".to_vec()), 1));
    assert_eq!(until(100).report.verdict, Verdict::Linearizable);
}
