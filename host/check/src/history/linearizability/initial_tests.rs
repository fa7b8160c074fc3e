//! Tests the checker of linearizability on keys that have a value before the first operation.
//!
//! That initial value is given, or unknown. With an unknown one, a history must pass if it passes with any value. The
//! random tests compare that with a brute-force search over all short values.

use super::tests::{calls, first_impossible, histories, in_pieces, is_linearizable_from, seeded};
use super::*;
use crate::history::tests::register;
use crate::history::{Call, Operation};
use proptest::prelude::*;

fn read(value: &str) -> (Call, Answer) {
    (Call::Get, Answer::Value(Some(value.into())))
}

fn write(value: &str) -> (Call, Answer) {
    (Call::Put(value.into()), Answer::Done)
}

/// A compare-and-set, with its answer.
fn swap(old: &str, new: &str, swapped: bool) -> (Call, Answer) {
    (Call::CompareAndSet(Some(old.into()), new.into()), Answer::Swapped(swapped))
}

/// The index of the first impossible answer, if the first value is unknown.
fn culprit(calls: &[(Call, Answer)]) -> Option<usize> {
    match check_from(&register(calls), &Initial::Unknown, Options::default()).verdict {
        Verdict::Linearizable => None,
        Verdict::Not(found) => Some(found.culprit),
        Verdict::Unknown(_) => panic!("a few operations are within every bound"),
    }
}

#[test]
fn the_first_operation_that_sees_an_unknown_value_fixes_it() {
    assert_eq!(culprit(&[read("0"), swap("0", "3", true), read("3")]), None);
    assert_eq!(culprit(&[swap("0", "3", true), read("3")]), None);
    assert_eq!(culprit(&[read("523"), read("524")]), Some(1));
    assert_eq!(culprit(&[write("1"), read("2")]), Some(1));
    assert_eq!(culprit(&[swap("0", "3", false), read("0")]), Some(1));
    assert_eq!(culprit(&[swap("0", "3", false), read("1"), swap("2", "3", false), read("1")]), None);
}

#[test]
fn a_read_shows_the_order_of_texts_that_clients_appended_at_once_to_an_unknown_value() {
    let operation = |process, call, asked, answered| Operation { process, key: b"k".to_vec(), call, asked, answered };
    let texts: Vec<String> = (0..30).map(|number| format!("x{number}y")).collect();
    let appends = (0..).zip(&texts).map(|(number, text)| {
        operation(number, Call::Append(text.as_bytes().to_vec()), number, Some((100 + number, Answer::Done)))
    });
    let whole: String = texts.iter().rev().map(String::as_str).collect();
    let read = |value: String| operation(99, Call::Get, 200, Some((201, Answer::Value(Some(value.into_bytes())))));
    let check = |last: Operation| {
        let operations = appends.clone().chain([last]).collect();
        let history = History { operations, empty_is_absent: false };
        check_from(&history, &Initial::Unknown, Options::default())
    };
    let right = check(read(format!("before{whole}")));
    assert_eq!(right.verdict, Verdict::Linearizable);
    assert!(right.configurations < 1_000, "{}", right.configurations);
    let wrong = check(read(whole.replace("x7y", "")));
    assert!(matches!(wrong.verdict, Verdict::Not(_)) && wrong.configurations < 100_000, "{}", wrong.configurations);
}

#[test]
fn lengths_and_numbers_show_what_they_can_of_an_unknown_value() {
    let append = |suffix: &str, length| (Call::Append(suffix.into()), Answer::Length(length));
    let add = |by, sum| (Call::Increment(by), Answer::Number(sum));
    assert_eq!(culprit(&[append("b", 2), append("c", 3), read("abc")]), None);
    assert_eq!(culprit(&[append("b", 2), append("c", 4)]), Some(1));
    assert_eq!(culprit(&[append("b", 2), read("ac")]), Some(1));
    assert_eq!(culprit(&[append("b", 1), read("b")]), None);
    assert_eq!(culprit(&[append("bc", 1)]), Some(0));
    assert_eq!(culprit(&[add(2, 7), add(1, 8), read("8")]), None);
    assert_eq!(culprit(&[add(2, 7), add(1, 9)]), Some(1));

    let add_blindly = || (Call::Increment(2), Answer::Done);
    assert_eq!(culprit(&[add_blindly(), read("7")]), None);
    assert_eq!(culprit(&[add_blindly(), read("text")]), Some(1));
    assert_eq!(culprit(&[add_blindly(), (Call::Get, Answer::Value(None))]), Some(1));
}

#[test]
fn a_given_first_value_is_there() {
    let verdict = |calls: &[_], initial| check_from(&register(calls), &initial, Options::default()).verdict;
    let zero = || Initial::Value(b"0".to_vec());
    assert_eq!(verdict(&[read("0"), swap("0", "3", true)], zero()), Verdict::Linearizable);
    assert!(matches!(verdict(&[read("1")], zero()), Verdict::Not(_)));
    assert!(matches!(verdict(&[read("0")], Initial::default()), Verdict::Not(_)));
}

fn register_calls() -> impl Strategy<Value = Call> {
    let value = || prop_oneof![Just(b"1".to_vec()), Just(b"2".to_vec())];
    prop_oneof![
        4 => Just(Call::Get),
        2 => value().prop_map(Call::Put),
        1 => Just(Call::Delete),
        4 => (prop::option::of(value()), value()).prop_map(|(old, new)| Call::CompareAndSet(old, new)),
    ]
}

fn append_calls() -> impl Strategy<Value = Call> {
    let value = || prop_oneof![Just(b"1".to_vec()), Just(b"2".to_vec())];
    prop_oneof![Just(Call::Get), value().prop_map(Call::Append)]
}

/// Whether a history is linearizable from any value of up to `longest` letters, or from none.
fn passes_with_any_value(history: &History, letters: &[u8], longest: usize) -> bool {
    let mut values = vec![Vec::new()];
    let mut last = values.clone();
    for _ in 0..longest {
        let longer =
            |value: &Vec<u8>| letters.iter().map(|letter| [value, &[*letter][..]].concat()).collect::<Vec<_>>();
        last = last.iter().flat_map(longer).collect();
        values.extend(last.iter().cloned());
    }
    is_linearizable_from(history, None) || values.iter().any(|value| is_linearizable_from(history, Some(value)))
}

/// The verdict of the real checker. With `by_key`, it checks each key separately.
fn passes_with_unknown_value(history: &History, by_key: bool) -> bool {
    let report = check_from(history, &Initial::Unknown, Options { by_key, ..Options::default() });
    report.verdict == Verdict::Linearizable
}

/// Asserts that the checker finds the first answer that no initial value explains, even if it cuts the history into
/// pieces of 1 to 3 answers. `fits` is the brute-force verdict.
fn pieces_agree(history: &History, fits: impl Fn(&History) -> bool) -> Result<(), TestCaseError> {
    let impossible = first_impossible(history, fits);
    for size in 1..4 {
        prop_assert_eq!(in_pieces(history, &Initial::Unknown, size), impossible, "pieces of {}", size);
    }
    Ok(())
}

proptest! {
    #![proptest_config(seeded(2_000))]

    #[test]
    fn a_register_fits_an_unknown_value_if_it_fits_any(history in histories(register_calls(), 1)) {
        // "z" stands for all values that no operation names.
        let fits = |history: &History| passes_with_any_value(history, b"12z", 1) || is_linearizable_from(history, Some(b"12"));
        let expected = fits(&history);
        pieces_agree(&history, fits)?;
        prop_assert_eq!(passes_with_unknown_value(&history, true), expected);
        prop_assert_eq!(passes_with_unknown_value(&history, false), expected);
    }

    #[test]
    fn a_text_that_grows_fits_an_unknown_value_if_it_fits_any(history in histories(append_calls(), 1)) {
        prop_assert_eq!(passes_with_unknown_value(&history, true), passes_with_any_value(&history, b"12z", 3));
        pieces_agree(&history, |history| passes_with_any_value(history, b"12z", 3))?;
    }

    #[test]
    fn no_history_is_refused_that_fits_a_first_value(history in histories(calls(), 1)) {
        if passes_with_any_value(&history, b"12z", 2) {
            prop_assert!(passes_with_unknown_value(&history, true));
        }
    }

    #[test]
    fn a_given_value_is_what_the_keys_hold(history in histories(calls(), 2)) {
        let report = check_from(&history, &Initial::Value(b"1".to_vec()), Options::default());
        prop_assert_eq!(report.verdict == Verdict::Linearizable, is_linearizable_from(&history, Some(b"1")));
    }
}
