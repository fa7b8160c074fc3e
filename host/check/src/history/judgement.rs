//! Judges a history: checks it, and says whether the result means anything.
//!
//! A history whose answers could not be wrong shows nothing. Neither does one whose answers only fit a first value that
//! was guessed against the history's own writes. Then there is an [`InconclusiveReason`].

use super::edn::Recorded;
use super::first_values::{first_values, keys_without_default};
use super::linearizability::{Checked, Counterexample, Initial, Options, Verdict, check_until};
use super::scope::{Model, Object};
use super::{Answer, Call, History, Operation, by_key, shown};
use std::collections::BTreeSet;
use std::fmt;

/// The reason why a history without a contradiction shows nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InconclusiveReason {
    /// No operation has an answer.
    NoAnswer,
    /// The answers fit every order.
    NoValue,
    /// The first values are unknown, and the answers only show these.
    OnlyFirstValues,
    /// The key needs this first value, but the history itself writes it, or tries to.
    OwnValue { key: Vec<u8>, value: Vec<u8> },
    /// The key needs a first value that no answer shows.
    HiddenValue { key: Vec<u8> },
    /// No answer shows the effect of a write, or could have missed one.
    NoEffect,
    /// Lines that look like entries were ignored.
    IgnoredLines,
    /// This queue has too many possible orders.
    EqualElements { key: Vec<u8> },
}

impl fmt::Display for InconclusiveReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoAnswer => f.write_str("no operation succeeded"),
            Self::NoValue => f.write_str("no answer shows a value, so no answer could be wrong"),
            Self::OnlyFirstValues => f.write_str("the answers only show the unknown first values of the keys"),
            Self::NoEffect => {
                f.write_str("no answer tests the effect of another operation; read after a write has succeeded")
            }
            Self::IgnoredLines => f.write_str("the ignored lines could change the verdict; correct or remove them"),
            Self::EqualElements { key } => {
                write!(f, "the queue {} has too many possible orders; enqueue each value only once", shown(key))
            }
            Self::OwnValue { key, value } => {
                let (key, value) = (shown(key), shown(value));
                write!(
                    f,
                    "an answer fits only if {key} was {value} at first, but operations of this history write {value}"
                )
            }
            Self::HiddenValue { key } => {
                write!(f, "the answers fit only if {} had a first value that no answer shows", shown(key))
            }
        }
    }
}

impl InconclusiveReason {
    /// Whether the history has nothing to check. With any other doubt, it may hide a violation.
    pub fn shows_nothing(&self) -> bool {
        matches!(self, Self::NoAnswer | Self::NoValue | Self::OnlyFirstValues | Self::NoEffect)
    }

    /// Whether a given first value could remove the doubt.
    pub fn is_about_first_values(&self) -> bool {
        matches!(self, Self::OnlyFirstValues | Self::OwnValue { .. } | Self::HiddenValue { .. })
    }
}

/// The result of a check, with the doubt if there is one.
pub struct Judgement<'a> {
    pub checked: Checked,
    pub inconclusive_reason: Option<InconclusiveReason>,
    /// The keys that had a value before the first operation, sorted, each with that value. Empty if the caller gave the
    /// first values.
    pub first_values: Vec<(&'a [u8], &'a [u8])>,
    /// The registers and collections.
    pub objects: Vec<Object>,
}

impl Recorded {
    /// Whether the history is linearizable without its reads that found no value. Knossos lets such a read match any value of a register.
    #[doc(hidden)]
    pub fn needs_empty_reads(
        &self,
        found: &Counterexample,
        given: Option<&Initial>,
        options: Options,
        is_over: &dyn Fn() -> bool,
    ) -> bool {
        let is_empty = |one: &Operation| {
            matches!(one.answered, Some((_, Answer::Value(None)))) && self.fixed_initial(one).is_none()
        };
        if !found.conflict.iter().chain([&found.culprit]).any(|place| is_empty(&self.history.operations[*place])) {
            return false;
        }
        let mut rest = self.clone();
        rest.history.operations.retain(|one| !is_empty(one));
        rest.judge(given, options, is_over).checked.report.verdict == Verdict::Linearizable
    }

    /// Judges the history of clients that invent their values, on servers that start without data.
    ///
    /// An answer that needs such a value at first is then a violation, where [`judge`](Self::judge) is in doubt.
    pub(crate) fn judge_without_old_data(&self) -> Judgement<'_> {
        let history = &self.history;
        let mut judgement = self.judge(None, Options::default(), &|| false);
        let needs_guess = matches!(
            judgement.inconclusive_reason,
            Some(InconclusiveReason::OwnValue { .. } | InconclusiveReason::HiddenValue { .. })
        );
        if !needs_guess {
            return judgement;
        }

        let mut registers = by_key(&history.operations);
        registers.retain(|(_, places)| self.fixed_initial(&history.operations[places[0]]).is_none());
        let keys = keys_without_default(history, self.failed(), registers);
        let checked = check_until(history, &keys, &Initial::Absent, Options::default(), &|| false);
        if matches!(checked.report.verdict, Verdict::Not(_)) {
            judgement.checked = checked;
            judgement.inconclusive_reason = None;
        }
        judgement
    }

    /// Checks each key by its model, and says whether the history shows anything. `given` is the first value of plain registers.
    #[doc(hidden)]
    pub fn judge(&self, given: Option<&Initial>, options: Options, is_over: &dyn Fn() -> bool) -> Judgement<'_> {
        let history = &self.history;
        let (mut registers, mut fixed) = (Vec::new(), Vec::<(Initial, Vec<_>)>::new());
        for key in by_key(&history.operations) {
            match self.fixed_initial(&history.operations[key.1[0]]) {
                None => registers.push(key),
                Some(initial) => match fixed.iter_mut().find(|(other, _)| *other == initial) {
                    Some((_, keys)) => keys.push(key),
                    None => fixed.push((initial, vec![key])),
                },
            }
        }
        let initial = match given {
            Some(given) if !self.has_versions => given,
            _ => self.initial(),
        };
        let mut all = judge_keys(history, &registers, self.failed(), initial, options, is_over);
        for (initial, keys) in &fixed {
            all.checked
                .join(check_until(history, keys, initial, Options { by_key: true, ..options }, is_over), history);
        }
        for (key, places) in &registers {
            let model = if self.has_versions { Model::VersionedRegister } else { Model::Register };
            let is_observed = match initial {
                Initial::Unknown => can_be_wrong(history, places) && shows_effect(history, places),
                _ if given.is_some() => places.iter().any(|place| depends_on_value(&history.operations[*place])),
                _ => shows_effect(history, places),
            };
            all.objects.push(Object { key: key.to_vec(), model, is_observed });
        }
        all.objects.extend_from_slice(&self.collections.objects);
        all.inconclusive_reason = match (all.inconclusive_reason, &self.collections.undecided) {
            _ if self.ignored().is_some() => {
                // An ignored write could explain a contradiction.
                all.checked.report.verdict = Verdict::Linearizable;
                Some(InconclusiveReason::IgnoredLines)
            }
            _ if all.checked.report.verdict != Verdict::Linearizable => None,
            (_, Some(key)) => Some(InconclusiveReason::EqualElements { key: key.clone() }),
            (doubt, _) if all.objects.iter().any(|object| object.is_observed) => {
                doubt.filter(|doubt| !doubt.shows_nothing())
            }
            (doubt, _) => doubt.or(Some(InconclusiveReason::NoEffect)),
        };
        all
    }
}

/// Checks a history of registers, and says whether it shows anything. `failed` are its operations that did not happen.
pub fn judge<'a>(
    history: &'a History,
    failed: &[Operation],
    initial: &Initial,
    options: Options,
    is_over: &dyn Fn() -> bool,
) -> Judgement<'a> {
    judge_keys(history, &by_key(&history.operations), failed, initial, options, is_over)
}

fn judge_keys<'a>(
    history: &'a History,
    keys: &[(&'a [u8], Vec<usize>)],
    failed: &[Operation],
    initial: &Initial,
    options: Options,
    is_over: &dyn Fn() -> bool,
) -> Judgement<'a> {
    let is_unknown = *initial == Initial::Unknown;
    let first_values = if is_unknown { first_values(history, keys) } else { Vec::new() };
    let check = |keys: &[_], initial: &Initial| check_until(history, keys, initial, options, is_over);
    let hidden =
        |found: &Counterexample| InconclusiveReason::HiddenValue { key: history.operations[found.culprit].key.clone() };
    let (checked, guess) = if is_unknown && first_values.is_empty() {
        // Most stores are empty at first, and then no value need be guessed.
        let absent = check(keys, &Initial::Absent);
        match &absent.report.verdict {
            Verdict::Not(found) => (check(keys, initial), Some(hidden(found))),
            _ => (absent, None),
        }
    } else {
        let mut checked = check(keys, initial);
        let mut guess = None;
        // With unknown first values, a pass may rest on a guess.
        if is_unknown && checked.report.verdict == Verdict::Linearizable {
            guess = own_value(history, failed, &first_values);
            if guess.is_none() {
                // The keys that show no first value must also pass if they were absent.
                let shows_none =
                    |key: &&(&[u8], _)| first_values.binary_search_by_key(&key.0, |(key, _)| *key).is_err();
                let others: Vec<_> = keys.iter().filter(shows_none).cloned().collect();
                match check(&others, &Initial::Absent).report.verdict {
                    Verdict::Not(found) => guess = Some(hidden(&found)),
                    verdict => checked.report.verdict = verdict,
                }
            }
        }
        (checked, guess)
    };
    let is_well = checked.report.verdict == Verdict::Linearizable;
    let doubt = if is_well { guess.or_else(|| missing(history, is_unknown.then_some(keys))) } else { None };
    Judgement { checked, inconclusive_reason: doubt, first_values, objects: Vec::new() }
}

/// Returns the first key that needs a first value which operations of the history write, or would have written.
fn own_value(history: &History, failed: &[Operation], first: &[(&[u8], &[u8])]) -> Option<InconclusiveReason> {
    let mut written = BTreeSet::new();
    for (operation, has_failed) in
        history.operations.iter().map(|one| (one, false)).chain(failed.iter().map(|one| (one, true)))
    {
        let Ok(place) = first.binary_search_by_key(&operation.key.as_slice(), |(key, _)| *key) else { continue };
        let value = first[place].1;
        let is_own = match &operation.call {
            Call::Put(new) | Call::CompareAndSet(_, new) => new == value,
            Call::Append(text) => !text.is_empty() && value.windows(text.len()).any(|part| part == text),
            // An increment that failed must not be part of the number.
            Call::Increment(by) => has_failed && *by != 0,
            Call::Get | Call::Delete => false,
        };
        if is_own {
            written.insert(place);
        }
    }
    let (key, value) = written.first().map(|place| first[*place]).or_else(|| of_another_key(history, failed, first))?;
    Some(InconclusiveReason::OwnValue { key: key.to_vec(), value: value.to_vec() })
}

/// Returns the first key that needs a first value which the history writes to another key. That means nothing if clients repeat values.
fn of_another_key<'a>(
    history: &History,
    failed: &[Operation],
    first: &[(&'a [u8], &'a [u8])],
) -> Option<(&'a [u8], &'a [u8])> {
    let mut written = BTreeSet::new();
    let is_unique = history.operations.iter().chain(failed).all(|operation| match &operation.call {
        Call::Put(new) | Call::CompareAndSet(_, new) => written.insert(new.as_slice()),
        _ => true,
    });
    first.iter().copied().find(|(_, value)| is_unique && written.contains(value))
}

/// Returns why no answer of a history could be wrong; `None` if one could. `keys`: the keys, if their first values are
/// unknown.
pub(crate) fn missing(history: &History, keys: Option<&[(&[u8], Vec<usize>)]>) -> Option<InconclusiveReason> {
    let mut answers = history.operations.iter().filter_map(|operation| operation.answered.as_ref()).peekable();
    if answers.peek().is_none() {
        return Some(InconclusiveReason::NoAnswer);
    }
    if answers.all(|(_, answer)| *answer == Answer::Done) {
        return Some(InconclusiveReason::NoValue);
    }
    let is_tested = |(_, places): &(&[u8], Vec<usize>)| can_be_wrong(history, places);
    keys.is_some_and(|keys| !keys.iter().any(is_tested)).then_some(InconclusiveReason::OnlyFirstValues)
}

/// Whether an answer to these operations of a key could be wrong, if the first value is unknown.
fn can_be_wrong(history: &History, places: &[usize]) -> bool {
    let operations = || places.iter().map(|place| &history.operations[*place]);
    let is_full =
        |operation: &Operation| !matches!(operation.answered, None | Some((_, Answer::Done | Answer::Swapped(false))));
    // Two answers can contradict each other, if one of them shows the whole value.
    if operations().filter(|one| depends_on_value(one)).nth(1).is_some() && operations().any(is_full) {
        return true;
    }
    // After a write, the value is known.
    follows_write(history, places)
}

fn depends_on_value(operation: &Operation) -> bool {
    operation.answered.as_ref().is_some_and(|(_, answer)| *answer != Answer::Done)
}

/// Whether an answer to these operations of a key finds a value, or could have missed a write.
fn shows_effect(history: &History, places: &[usize]) -> bool {
    let finds = |place: &usize| match &history.operations[*place].answered {
        None | Some((_, Answer::Done | Answer::Value(None) | Answer::Swapped(false))) => false,
        Some((_, Answer::Value(Some(value)))) => !value.is_empty(),
        // A swap that creates the key is only a write, until another answer tests it.
        Some(_) => {
            !matches!(history.operations[*place].call, Call::CompareAndSet(None, _))
                || places.iter().any(|other| other != place && depends_on_value(&history.operations[*other]))
        }
    };
    places.iter().any(finds) || follows_write(history, places)
}

/// Whether an operation that depends on the value began after a write was acknowledged.
fn follows_write(history: &History, places: &[usize]) -> bool {
    let operations = || places.iter().map(|place| &history.operations[*place]);
    let is_write = |operation: &&Operation| matches!(operation.call, Call::Put(_) | Call::Delete | Call::Append(_));
    let written = operations().filter(is_write).filter_map(|operation| Some(operation.answered.as_ref()?.0)).min();
    written.is_some_and(|written| operations().any(|one| depends_on_value(one) && one.asked > written))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One operation after the other, each with its key, and whether it failed.
    fn judged(
        calls: &[(&str, Call, Option<Answer>)],
        failed: &[(&str, Call)],
        initial: &Initial,
    ) -> Option<InconclusiveReason> {
        let operation = |(number, (key, call, answer)): (u64, (&str, Call, Option<Answer>))| Operation {
            process: number,
            key: key.into(),
            call,
            asked: 2 * number,
            answered: answer.map(|answer| (2 * number + 1, answer)),
        };
        let operations = (0..).zip(calls.iter().cloned()).map(operation).collect();
        let failed: Vec<_> = (100..)
            .zip(failed.iter().cloned())
            .map(|(number, (key, call))| operation((number, (key, call, None))))
            .collect();
        let history = History { operations, empty_is_absent: false };
        let judgement = judge(&history, &failed, initial, Options::default(), &|| false);
        assert_eq!(judgement.checked.report.verdict, Verdict::Linearizable, "{calls:?}");
        judgement.inconclusive_reason
    }

    fn get<'a>(key: &'a str, value: &str) -> (&'a str, Call, Option<Answer>) {
        (key, Call::Get, Some(Answer::Value(Some(value.into()))))
    }

    fn put<'a>(key: &'a str, value: &str) -> (&'a str, Call, Option<Answer>) {
        (key, Call::Put(value.into()), Some(Answer::Done))
    }

    fn done(key: &str, call: Call) -> (&str, Call, Option<Answer>) {
        (key, call, Some(Answer::Done))
    }

    #[test]
    fn a_history_needs_an_answer_that_could_be_wrong() {
        let unknown = |calls: &[_]| judged(calls, &[], &Initial::Unknown);
        let absent = |calls: &[_]| judged(calls, &[], &Initial::Absent);
        for judged in [&unknown as &dyn Fn(&[_]) -> _, &absent] {
            assert_eq!(judged(&[("x", Call::Put(b"1".into()), None)]), Some(InconclusiveReason::NoAnswer));
            assert_eq!(judged(&[put("x", "1"), put("x", "2")]), Some(InconclusiveReason::NoValue));
            assert_eq!(judged(&[put("x", "1"), get("x", "1")]), None);
        }
        let nothing = ("y", Call::Get, Some(Answer::Value(None)));
        assert_eq!(absent(&[put("x", "1"), nothing.clone()]), None);
        assert_eq!(unknown(&[put("x", "1"), nothing]), Some(InconclusiveReason::OnlyFirstValues));
        assert_eq!(unknown(&[get("x", "5"), get("y", "6")]), Some(InconclusiveReason::OnlyFirstValues));
        assert_eq!(unknown(&[get("x", "5"), get("x", "5")]), None);
        let swap = ("x", Call::CompareAndSet(Some(b"9".into()), b"1".into()), Some(Answer::Swapped(false)));
        assert_eq!(unknown(std::slice::from_ref(&swap)), Some(InconclusiveReason::OnlyFirstValues));
        assert_eq!(unknown(&[swap, get("x", "5")]), None);
    }

    #[test]
    fn a_first_value_that_the_history_writes_is_a_guess() {
        let write = |value: &str| ("x", Call::Put(value.into()));
        let own = |value: &str| Some(InconclusiveReason::OwnValue { key: b"x".into(), value: value.into() });
        let reads = [get("x", "3"), get("x", "3")];
        assert_eq!(judged(&reads, &[write("4")], &Initial::Unknown), None);
        let elsewhere = [("y", Call::Put(b"3".into())), ("z", Call::Put(b"3".into()))];
        assert_eq!(judged(&reads, &elsewhere[..1], &Initial::Unknown), own("3"));
        assert_eq!(judged(&reads, &elsewhere, &Initial::Unknown), None, "the clients repeat their values");
        assert_eq!(judged(&reads, &[write("3")], &Initial::Unknown), own("3"));
        assert_eq!(judged(&reads, &[write("3")], &Initial::Value(b"3".into())), None);
        // A value is read before it is written.
        assert_eq!(judged(&[get("x", "3"), put("x", "3"), get("x", "3")], &[], &Initial::Unknown), own("3"));
        let swap = ("x", Call::CompareAndSet(Some(b"3".into()), b"4".into()), Some(Answer::Swapped(true)));
        assert_eq!(judged(&[swap.clone(), get("x", "4")], &[write("3")], &Initial::Unknown), own("3"));
        assert_eq!(judged(&[swap, get("x", "4")], &[write("4")], &Initial::Unknown), None);
    }

    #[test]
    fn texts_and_counters_can_need_a_guess_too() {
        let hidden = Some(InconclusiveReason::HiddenValue { key: b"x".into() });
        let append = |text: &str| Call::Append(text.into());
        let judged = |calls: &[_], failed: &[_]| judged(calls, failed, &Initial::Unknown);
        assert_eq!(judged(&[done("x", append("b")), get("x", "b")], &[]), None);
        assert_eq!(judged(&[done("x", append("b")), get("x", "ab")], &[("x", append("a"))]), hidden);
        assert_eq!(judged(&[get("x", "a"), done("x", append("b")), get("x", "ab")], &[]), None);
        let own = InconclusiveReason::OwnValue { key: b"x".into(), value: b"a".into() };
        assert_eq!(judged(&[get("x", "a"), get("x", "a")], &[("x", append("a"))]), Some(own));
        let add = Call::Increment(5);
        assert_eq!(judged(&[done("x", add.clone()), get("x", "5"), get("x", "5")], &[]), None);
        assert_eq!(judged(&[done("x", add.clone()), get("x", "10"), get("x", "10")], &[("x", add.clone())]), hidden);
        assert_eq!(judged(&[get("x", "7"), done("x", add.clone()), get("x", "12")], &[]), None);
        let own = InconclusiveReason::OwnValue { key: b"x".into(), value: b"5".into() };
        assert_eq!(judged(&[get("x", "5"), get("x", "5")], &[("x", add)]), Some(own));
    }
}
