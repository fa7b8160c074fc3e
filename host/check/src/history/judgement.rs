//! Judges a history: checks whether it is linearizable, and says whether a pass means anything.
//!
//! A history whose answers could not be wrong shows nothing. And if the *first values* of its keys, those before all
//! operations, are unknown, the check can guess one that hides a violation. Such a pass has an [`InconclusiveReason`]:
//!
//! ```text
//! put 1, put 2                     no answer could be wrong
//! get -> 3, put 3, get -> 3        it passes only if 3 was there before its own put
//! put 1, get -> 1                  conclusive
//! ```

use super::diagnosis::Diagnosis;
use super::edn::{Mistake, Recorded};
use super::first_values::{first_values, keys_without_default};
use super::linearizability::{Checked, Counterexample, Initial, Options, Verdict, check_until};
use super::scope::{Model, Object};
use super::transactions::{Anomaly, AnomalyKind};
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
    OwnValue {
        /// The key.
        key: Vec<u8>,
        /// The value.
        value: Vec<u8>,
    },
    /// The key needs a first value that no answer shows.
    HiddenValue {
        /// The key.
        key: Vec<u8>,
    },
    /// No answer shows the effect of a write, or could have missed one.
    NoEffect,
    /// Lines that look like entries were ignored.
    IgnoredLines,
    /// This queue has too many possible orders.
    EqualElements {
        /// The key.
        key: Vec<u8>,
    },
    /// The transactions have this anomaly, unless a key began with a value that the history also writes.
    AnomalyOrOldData(AnomalyKind),
    /// A read can have got this value from several writes.
    RepeatedValue {
        /// The key.
        key: Vec<u8>,
        /// The value.
        value: Vec<u8>,
    },
    /// The caller has stopped the check of transactions.
    TimeLimit,
    /// raftbox has no model for an entry.
    Unsupported(Mistake),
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
            Self::AnomalyOrOldData(kind) => write!(
                f,
                "the answers show an anomaly ({}), unless a key began with a value that this history also writes",
                kind.name()
            ),
            Self::RepeatedValue { key, value } => {
                let (key, value) = (shown(key), shown(value));
                write!(
                    f,
                    "several operations write {value} to {key}, so a read of it has no known source; write each value only once"
                )
            }
            Self::TimeLimit => f.write_str("the time limit is over; raise --timeout"),
            Self::Unsupported(Mistake { line, what }) => write!(f, "line {line}: {what}"),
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
    /// Whether the history has nothing to check. With any other reason, it may hide a violation.
    pub fn shows_nothing(&self) -> bool {
        matches!(self, Self::NoAnswer | Self::NoValue | Self::OnlyFirstValues | Self::NoEffect)
    }

    /// Whether a given first value could make the history conclusive.
    pub fn is_about_first_values(&self) -> bool {
        matches!(
            self,
            Self::OnlyFirstValues | Self::OwnValue { .. } | Self::HiddenValue { .. } | Self::AnomalyOrOldData(_)
        )
    }
}

/// The result of a check, with the reason if it is inconclusive.
pub struct Judgement<'a> {
    /// The result of the search for an order.
    pub checked: Checked,
    /// The anomaly of the transactions, if they have one. Their keys are then not searched for an order.
    pub anomaly: Option<Anomaly>,
    /// The reason why that result is no proof, if there is one.
    pub inconclusive_reason: Option<InconclusiveReason>,
    /// The keys that had a value before the first operation, sorted, each with that value. Empty if the caller gave the
    /// first values.
    pub first_values: Vec<(&'a [u8], &'a [u8])>,
    /// The registers and collections.
    pub objects: Vec<Object>,
}

impl Judgement<'_> {
    pub(super) fn of(checked: Checked) -> Self {
        Self { checked, anomaly: None, inconclusive_reason: None, first_values: Vec::new(), objects: Vec::new() }
    }

    /// Whether the history breaks its promise.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        self.anomaly.is_some() || matches!(self.checked.report.verdict, Verdict::Not(_))
    }
}

impl Recorded {
    /// Returns the kind of the wrong answer in a counterexample of its history.
    #[must_use]
    pub fn diagnose(&self, found: &Counterexample) -> Diagnosis {
        Diagnosis::of(&self.history.operations, self.failed(), found)
    }

    /// Whether the history is linearizable without its reads that found no value. Jepsen's checker Knossos lets such a
    /// read match any value of a register.
    pub fn needs_empty_reads(
        &self,
        found: &Counterexample,
        given: Option<&Initial>,
        options: Options,
        should_stop: &dyn Fn() -> bool,
    ) -> bool {
        let is_empty = |operation: &Operation| {
            matches!(operation.answered, Some((_, Answer::Value(None)))) && self.fixed_initial(operation).is_none()
        };
        if self.transactions.is_some()
            || !found.conflict.iter().chain([&found.culprit]).any(|index| is_empty(&self.history.operations[*index]))
        {
            return false;
        }
        let mut rest = self.clone();
        rest.history.operations.retain(|operation| !is_empty(operation));
        rest.judge(given, options, should_stop).checked.report.verdict == Verdict::Linearizable
    }

    /// Judges the history of clients that invent their values, on servers that start without data.
    ///
    /// An answer that needs such a value at first is then a violation, where [`judge`](Self::judge) is inconclusive.
    pub(crate) fn judge_without_old_data(&self) -> Judgement<'_> {
        match &self.transactions {
            Some(transactions) => self.judge_transactions_without_old_data(transactions),
            None => self.judge_each_key_without_old_data(),
        }
    }

    /// Like [`judge_without_old_data`](Self::judge_without_old_data), but checks only the linearizability of each key.
    pub(crate) fn judge_each_key_without_old_data(&self) -> Judgement<'_> {
        let history = &self.history;
        let mut judgement = self.judge_each_key(None, Options::default(), &|| false);
        let needs_guess = matches!(
            judgement.inconclusive_reason,
            Some(InconclusiveReason::OwnValue { .. } | InconclusiveReason::HiddenValue { .. })
        );
        if !needs_guess {
            return judgement;
        }

        let mut registers = by_key(&history.operations);
        registers.retain(|(_, indexes)| self.fixed_initial(&history.operations[indexes[0]]).is_none());
        let keys = keys_without_default(history, self.failed(), registers);
        let checked = check_until(history, &keys, &Initial::Absent, Options::default(), &|| false);
        if matches!(checked.report.verdict, Verdict::Not(_)) {
            judgement.checked = checked;
            judgement.inconclusive_reason = None;
        }
        judgement
    }

    /// Checks the history, and says whether it shows anything. `given` is the first value of plain registers, if the
    /// user has given one.
    pub fn judge(&self, given: Option<&Initial>, options: Options, should_stop: &dyn Fn() -> bool) -> Judgement<'_> {
        let Some(transactions) = &self.transactions else { return self.judge_each_key(given, options, should_stop) };
        let mut judgement =
            self.judge_transactions(transactions, given.unwrap_or(self.initial()), options, should_stop);
        if self.ignored().is_some() {
            // An ignored write could explain an anomaly.
            judgement.anomaly = None;
            judgement.inconclusive_reason = Some(InconclusiveReason::IgnoredLines);
        }
        judgement
    }

    /// Checks each key by its model, without regard to the others.
    pub(crate) fn judge_each_key(
        &self,
        given: Option<&Initial>,
        options: Options,
        should_stop: &dyn Fn() -> bool,
    ) -> Judgement<'_> {
        let history = &self.history;

        // The model of a collection or a lock fixes its first value. Keys with the same one are checked together.
        let mut registers = Vec::new();
        let mut keys_by_initial: Vec<(Initial, Vec<_>)> = Vec::new();
        for (key, indexes) in by_key(&history.operations) {
            let Some(initial) = self.fixed_initial(&history.operations[indexes[0]]) else {
                registers.push((key, indexes));
                continue;
            };
            match keys_by_initial.iter_mut().find(|(other, _)| *other == initial) {
                Some((_, keys)) => keys.push((key, indexes)),
                None => keys_by_initial.push((initial, vec![(key, indexes)])),
            }
        }

        let initial = match given {
            Some(given) if !self.has_versions => given,
            _ => self.initial(),
        };
        let mut judgement = judge_keys(history, &registers, self.failed(), initial, options, should_stop);
        for (initial, keys) in &keys_by_initial {
            let checked = check_until(history, keys, initial, Options { by_key: true, ..options }, should_stop);
            judgement.checked.join(checked, history);
        }

        let model = if self.has_versions { Model::VersionedRegister } else { Model::Register };
        for (key, indexes) in &registers {
            let is_observed = match initial {
                Initial::Unknown => can_be_wrong(history, indexes) && shows_effect(history, indexes),
                _ if given.is_some() => indexes.iter().any(|index| depends_on_value(&history.operations[*index])),
                _ => shows_effect(history, indexes),
            };
            judgement.objects.push(Object { key: key.to_vec(), model, is_observed });
        }
        judgement.objects.extend_from_slice(&self.collections.objects);

        // So far, the reason is only about the registers.
        let reason = judgement.inconclusive_reason;
        judgement.inconclusive_reason = if let Some(mistake) = self.unsupported() {
            Some(InconclusiveReason::Unsupported(mistake.clone()))
        } else if self.ignored().is_some() {
            // An ignored write could explain a contradiction.
            judgement.checked.report.verdict = Verdict::Linearizable;
            Some(InconclusiveReason::IgnoredLines)
        } else if judgement.checked.report.verdict != Verdict::Linearizable {
            None
        } else if let Some(key) = &self.collections.undecided {
            Some(InconclusiveReason::EqualElements { key: key.clone() })
        } else if judgement.objects.iter().any(|object| object.is_observed) {
            reason.filter(|reason| !reason.shows_nothing())
        } else {
            reason.or(Some(InconclusiveReason::NoEffect))
        };
        judgement
    }
}

/// Checks a history of registers, and says whether it shows anything. `failed` are its operations that did not happen.
pub fn judge<'a>(
    history: &'a History,
    failed: &[Operation],
    initial: &Initial,
    options: Options,
    should_stop: &dyn Fn() -> bool,
) -> Judgement<'a> {
    judge_keys(history, &by_key(&history.operations), failed, initial, options, should_stop)
}

fn judge_keys<'a>(
    history: &'a History,
    keys: &[(&'a [u8], Vec<usize>)],
    failed: &[Operation],
    initial: &Initial,
    options: Options,
    should_stop: &dyn Fn() -> bool,
) -> Judgement<'a> {
    let is_unknown = *initial == Initial::Unknown;
    let first_values = if is_unknown { first_values(history, keys) } else { Vec::new() };
    let check = |keys: &[_], initial: &Initial| check_until(history, keys, initial, options, should_stop);
    let hidden_value =
        |found: &Counterexample| InconclusiveReason::HiddenValue { key: history.operations[found.culprit].key.clone() };

    // `guess` is set if a pass rests on a guessed first value.
    let mut guess = None;
    let mut checked;
    if !is_unknown {
        checked = check(keys, initial);
    } else if first_values.is_empty() {
        // Most stores are empty at first, and then no value need be guessed.
        checked = check(keys, &Initial::Absent);
        if let Verdict::Not(found) = &checked.report.verdict {
            guess = Some(hidden_value(found));
            checked = check(keys, initial);
        }
    } else {
        checked = check(keys, initial);
        if checked.report.verdict == Verdict::Linearizable {
            guess = find_own_first_value(history, failed, &first_values);
            if guess.is_none() {
                // The keys that show no first value must also pass if they were absent.
                let shows_first_value = |key: &[u8]| first_values.binary_search_by_key(&key, |(key, _)| *key).is_ok();
                let other_keys: Vec<_> = keys.iter().filter(|(key, _)| !shows_first_value(key)).cloned().collect();
                match check(&other_keys, &Initial::Absent).report.verdict {
                    Verdict::Not(found) => guess = Some(hidden_value(&found)),
                    verdict => checked.report.verdict = verdict,
                }
            }
        }
    }

    let inconclusive_reason = match checked.report.verdict {
        Verdict::Linearizable => guess.or_else(|| missing_evidence(history, is_unknown.then_some(keys))),
        _ => None,
    };
    Judgement { inconclusive_reason, first_values, ..Judgement::of(checked) }
}

/// Finds the first key that needs a first value which operations of the history write, or would have written.
/// `first_values` are sorted by their keys.
fn find_own_first_value(
    history: &History,
    failed: &[Operation],
    first_values: &[(&[u8], &[u8])],
) -> Option<InconclusiveReason> {
    let mut written_indexes = BTreeSet::new();
    for (operations, have_failed) in [(history.operations.as_slice(), false), (failed, true)] {
        for operation in operations {
            let key = operation.key.as_slice();
            let Ok(index) = first_values.binary_search_by_key(&key, |(key, _)| *key) else { continue };
            let (_, value) = first_values[index];
            let writes_value = match &operation.call {
                Call::Put(new) | Call::CompareAndSet(_, new) => new == value,
                Call::Append(text) => !text.is_empty() && value.windows(text.len()).any(|part| part == text),
                // Any first number could include a failed increment, which must have had no effect.
                Call::Increment(amount) => have_failed && *amount != 0,
                Call::Get | Call::Delete | Call::Transaction(_) => false,
            };
            if writes_value {
                written_indexes.insert(index);
            }
        }
    }

    let (key, value) = match written_indexes.first() {
        Some(index) => first_values[*index],
        None => find_value_of_other_key(history, failed, first_values)?,
    };
    Some(InconclusiveReason::OwnValue { key: key.to_vec(), value: value.to_vec() })
}

/// Finds the first key that needs a first value which the history writes to another key.
fn find_value_of_other_key<'a>(
    history: &History,
    failed: &[Operation],
    first_values: &[(&'a [u8], &'a [u8])],
) -> Option<(&'a [u8], &'a [u8])> {
    let mut written = BTreeSet::new();
    for operation in history.operations.iter().chain(failed) {
        if let Call::Put(new) | Call::CompareAndSet(_, new) = &operation.call
            && !written.insert(new.as_slice())
        {
            // The clients repeat their values, so an equal one means nothing.
            return None;
        }
    }
    first_values.iter().copied().find(|(_, value)| written.contains(value))
}

/// Returns why no answer of a history could be wrong, or `None` if one could. If the first values are unknown,
/// `unknown_keys` are the keys of the history.
pub(crate) fn missing_evidence(
    history: &History,
    unknown_keys: Option<&[(&[u8], Vec<usize>)]>,
) -> Option<InconclusiveReason> {
    if history.operations.iter().all(|operation| operation.answered.is_none()) {
        return Some(InconclusiveReason::NoAnswer);
    }
    if !history.operations.iter().any(depends_on_value) {
        return Some(InconclusiveReason::NoValue);
    }
    if unknown_keys?.iter().any(|(_, indexes)| can_be_wrong(history, indexes)) {
        return None;
    }
    Some(InconclusiveReason::OnlyFirstValues)
}

/// Whether an answer to these operations of a key could be wrong, if the first value is unknown.
fn can_be_wrong(history: &History, indexes: &[usize]) -> bool {
    let operations = || indexes.iter().map(|index| &history.operations[*index]);
    let shows_whole_value =
        |operation: &Operation| !matches!(operation.answered, None | Some((_, Answer::Done | Answer::Swapped(false))));
    // Two answers can contradict each other, if one of them shows the whole value.
    if operations().filter(|operation| depends_on_value(operation)).nth(1).is_some()
        && operations().any(shows_whole_value)
    {
        return true;
    }
    // After a write, the value is known.
    follows_write(history, indexes)
}

fn depends_on_value(operation: &Operation) -> bool {
    operation.answered.as_ref().is_some_and(|(_, answer)| *answer != Answer::Done)
}

/// Whether an answer to these operations of a key finds a value, or could have missed a write.
fn shows_effect(history: &History, indexes: &[usize]) -> bool {
    let finds_value = |index: &usize| match &history.operations[*index].answered {
        None | Some((_, Answer::Done | Answer::Value(None) | Answer::Swapped(false))) => false,
        Some((_, Answer::Value(Some(value)))) => !value.is_empty(),
        // A swap that creates the key is only a write, until another answer tests it.
        Some(_) => {
            !matches!(history.operations[*index].call, Call::CompareAndSet(None, _))
                || indexes.iter().any(|other| other != index && depends_on_value(&history.operations[*other]))
        }
    };
    indexes.iter().any(finds_value) || follows_write(history, indexes)
}

/// Whether an operation that depends on the value began after a write was acknowledged.
fn follows_write(history: &History, indexes: &[usize]) -> bool {
    let operations = || indexes.iter().map(|index| &history.operations[*index]);
    let is_write = |operation: &&Operation| matches!(operation.call, Call::Put(_) | Call::Delete | Call::Append(_));
    let first_write_end = operations().filter(is_write).map(Operation::returned_at).fold(u64::MAX, u64::min);
    operations().any(|operation| depends_on_value(operation) && operation.asked > first_write_end)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges `calls`, which run one after the other and must be linearizable. Each is a key, a call and its answer.
    /// `failed` are calls that did not happen. Returns `None` if the pass is conclusive.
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
