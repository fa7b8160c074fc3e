//! Joins the entries of a history to operations: each request of a process with its next result.
//!
//! ```text
//! index   entry                                                       operation
//! 0       {:process 0, :type :invoke, :f :write, :value ["x" 3]}      put "3" of "x", from time 1 to 3
//! 1       {:process 1, :type :invoke, :f :read,  :value ["x" nil]}    get of "x", from time 2 on, without an answer
//! 2       {:process 0, :type :ok,     :f :write, :value ["x" 3]}
//! ```
//!
//! The reader of histories first calls [`pair_entries`], then rewrites the entries of sets and other collections, and
//! ends with [`build_history`]. The field `f` of an entry names its operation, and a [`Form`] is a parsed value.

use super::entry::{Entry, EntryType, Process};
use super::form::{Form, Mistake, text};
use super::scope::LeftOut;
use super::{Answer, Call, History, Operation};
use std::collections::BTreeMap;

const PAIR_AS_VALUE_HINT: &str = "if such a pair is a value, give each entry the field key";

/// The indexes of the two entries of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    /// The request.
    pub(super) asked: usize,
    /// The result, if there is one.
    pub(super) ended: Option<usize>,
}

/// Finds the result of each request. It also moves keys out of values such as `["x" 3]`.
pub(super) fn pair_entries(entries: &mut [Entry<'_>], left_out: &mut LeftOut) -> Result<Vec<Pair>, Mistake> {
    let has_keys_in_values = entries.iter().any(has_key_in_value);
    if has_keys_in_values {
        move_keys_out_of_values(entries);
    }

    let mut pairs = Vec::new();
    // For each process that waits for a result, the index of its pair.
    let mut open_pairs = BTreeMap::new();
    for (index, entry) in entries.iter().enumerate() {
        let Entry { process, f, .. } = entry;
        if entry.kind == EntryType::Invoke {
            if has_keys_in_values && entry.key.is_none() && f != "txn" {
                let message =
                    format!("this :{f} has no key, but other entries have one: [key value]; {PAIR_AS_VALUE_HINT}");
                return Err(entry.mistake(message));
            }
            if open_pairs.insert(process, pairs.len()).is_some() {
                return Err(entry.mistake(format!("{process} starts an operation before its last one is answered")));
            }
            pairs.push(Pair { asked: index, ended: None });
        } else {
            let Some(pair_index) = open_pairs.remove(process) else {
                return Err(entry.mistake(format!("{process} gets an answer, but has no open operation")));
            };
            pairs[pair_index].ended = Some(index);
            let request = &entries[pairs[pair_index].asked];
            check_result_matches(entry, request)?;
            left_out.values += usize::from(entry.has_unchecked_value(request));
        }
    }
    Ok(pairs)
}

/// Checks that a result has the key and the operation of its request.
fn check_result_matches(result: &Entry<'_>, request: &Entry<'_>) -> Result<(), Mistake> {
    let Entry { process, f, .. } = result;
    if result.key.is_some() && result.key != request.key && result.key() != request.key() {
        return Err(result.mistake(format!("{process} gets an answer for a different key than in its request")));
    }

    // A transaction that did not succeed need not repeat its steps.
    let is_failed_transaction = f == "txn" && result.kind != EntryType::Ok;
    if result.operation() != request.operation() && !is_failed_transaction {
        return Err(result.mistake(format!("{process} gets an answer to :{f}, but its request was :{}", request.f)));
    }
    Ok(())
}

/// Whether the value of a request is `[key value]`, as with Jepsen's independent keys.
fn has_key_in_value(entry: &Entry<'_>) -> bool {
    // A compare-and-set always has a pair. With a key, it is `[key [old new]]`.
    let value = match (&*entry.f, &entry.value) {
        ("txn", _) => return false,
        ("cas", Form::List(items)) => items.get(1).unwrap_or(&Form::Nil),
        (_, value) => value,
    };
    entry.kind == EntryType::Invoke && entry.key.is_none() && matches!(value, Form::List(items) if items.len() == 2)
}

fn move_keys_out_of_values(entries: &mut [Entry<'_>]) {
    for entry in entries.iter_mut().filter(|entry| entry.key.is_none() && entry.f != "txn") {
        if let Form::List(items) = &mut entry.value
            && items.len() == 2
        {
            let value = items.remove(1);
            entry.key = items.pop();
            entry.value = value;
        }
    }
}

/// Returns the history, and the operations that certainly had no effect. Their times count the entries from 1.
pub(super) fn build_history(entries: &[Entry<'_>], pairs: &[Pair]) -> Result<(History, Vec<Operation>), Mistake> {
    let processes = ProcessNumbers::of(entries);
    let time_of = |index: usize| index as u64 + 1;

    let mut history = History::default();
    let mut failed = Vec::new();
    for pair in pairs {
        let request = &entries[pair.asked];
        let process = processes.number(&request.process);
        let call = parse_call(&request.f, &request.value).map_err(|message| request.mistake(message))?;
        // `get` is the name in Porcupine's store of texts, where an absent key reads as an empty text.
        history.empty_is_absent |= request.f == "get";
        let mut operation = Operation { process, key: request.key(), call, asked: time_of(pair.asked), answered: None };

        if let Some(ended) = pair.ended {
            let result = &entries[ended];
            let answer = match result.kind {
                EntryType::Ok => Some(parse_answer(&operation.call, request, result)?),
                EntryType::Fail if result.fail_means_mismatch && request.f == "cas" => Some(Answer::Swapped(false)),
                EntryType::Fail => {
                    failed.push(operation);
                    continue;
                }
                EntryType::Info | EntryType::Invoke => None,
            };
            operation.answered = answer.map(|answer| (time_of(ended), answer));
        }
        history.operations.push(operation);
    }
    Ok((history, failed))
}

/// The numbers of the processes that have names: in alphabetical order, and above all other processes.
pub(super) struct ProcessNumbers(BTreeMap<String, u64>);

impl ProcessNumbers {
    pub(super) fn number(&self, process: &Process<'_>) -> u64 {
        match process {
            Process::Number(number) => *number,
            Process::Name(name) => self.0[&**name],
        }
    }

    pub(super) fn of(entries: &[Entry<'_>]) -> Self {
        let mut highest_number = 0;
        let mut numbers = BTreeMap::new();
        for entry in entries {
            match &entry.process {
                Process::Number(number) => highest_number = highest_number.max(*number),
                Process::Name(name) if !numbers.contains_key(&**name) => {
                    numbers.insert(name.to_string(), 0);
                }
                Process::Name(_) => {}
            }
        }

        for (number, offset) in numbers.values_mut().zip(1..) {
            *number = highest_number.saturating_add(offset);
        }
        Self(numbers)
    }
}

/// Some clients of Jepsen's counters answer an `:add` with its own argument, and others with the sum. If all answers
/// echo their arguments, they are no sums, and become plain acknowledgements. The same holds for appends and lengths.
pub(super) fn drop_echoes(operations: &mut [Operation], left_out: &mut LeftOut) {
    left_out.values += drop_if_all_echo(operations, |call| matches!(call, Call::Increment(_)));
    left_out.values += drop_if_all_echo(operations, |call| matches!(call, Call::Append(_)));
}

/// Turns the answers to one kind of call into plain acknowledgements, if all of them echo their arguments. Returns the
/// number of dropped answers.
fn drop_if_all_echo(operations: &mut [Operation], is_of_kind: fn(&Call) -> bool) -> usize {
    if operations.iter().any(|operation| is_of_kind(&operation.call) && is_echo(operation) == Some(false)) {
        return 0;
    }

    let mut dropped = 0;
    for operation in operations.iter_mut().filter(|operation| is_of_kind(&operation.call)) {
        if is_echo(operation) == Some(true)
            && let Some((_, answer)) = &mut operation.answered
        {
            *answer = Answer::Done;
            dropped += 1;
        }
    }
    dropped
}

/// Whether a sum or a length equals the argument of its operation. It is `None` for any other answer.
fn is_echo(operation: &Operation) -> Option<bool> {
    match (&operation.call, &operation.answered) {
        (Call::Increment(amount), Some((_, Answer::Number(sum)))) => Some(amount.unsigned_abs() == sum.unsigned_abs()),
        (Call::Append(suffix), Some((_, Answer::Length(length)))) => Some(*suffix == length.to_string().into_bytes()),
        _ => None,
    }
}

/// Returns the bytes of a value, or `None` for nil.
pub(super) fn value_bytes(form: &Form<'_>) -> Option<Vec<u8>> {
    if *form == Form::Nil { None } else { Some(text(form).into_bytes()) }
}

fn parse_integer(form: &Form<'_>) -> Option<i64> {
    match form {
        Form::Number(digits) | Form::Text(digits) => digits.parse().ok(),
        _ => None,
    }
}

pub(super) fn parse_call(f: &str, value: &Form<'_>) -> Result<Call, String> {
    let required = |value: &Form<'_>| value_bytes(value).ok_or_else(|| format!("this :{f} has no value"));
    let amount = || {
        parse_integer(value)
            .ok_or_else(|| format!("expected a whole number as the value of :{f}, but found {}", value.shown()))
    };
    Ok(match (f, value) {
        ("read" | "get", _) => Call::Get,
        ("write" | "put", _) => Call::Put(required(value)?),
        ("append", _) if value.is_collection() => {
            return Err(format!("expected a text as the value of :append, but found {}", value.shown()));
        }
        ("append", _) => Call::Append(required(value)?),
        ("delete", _) => Call::Delete,
        ("cas", Form::List(items)) if items.len() == 2 => {
            Call::CompareAndSet(value_bytes(&items[0]), required(&items[1])?)
        }
        ("cas", _) => {
            return Err(format!(
                "expected a pair as the value of :cas, for example [1 2], but found {}",
                value.shown()
            ));
        }
        ("increment" | "add", _) => Call::Increment(amount()?),
        ("decrement", _) => Call::Increment(amount()?.checked_neg().ok_or("this number is too small")?),
        _ => return Err(format!("a register has no operation :{f}")),
    })
}

/// Parses the value of a result of the type `:ok`.
pub(super) fn parse_answer(call: &Call, request: &Entry<'_>, result: &Entry<'_>) -> Result<Answer, Mistake> {
    Ok(match (call, &result.value, parse_integer(&result.value)) {
        (Call::Get, value, _) => Answer::Value(value_bytes(value)),
        (Call::CompareAndSet(..), Form::Word("false"), _) => Answer::Swapped(false),
        (Call::CompareAndSet(_, new), value, _) if text(value).as_bytes() == new => Answer::Swapped(true),
        (Call::CompareAndSet(..), ..) => {
            result.check_acknowledges(request)?;
            Answer::Swapped(true)
        }
        (Call::Append(_), Form::Number(_), Some(length @ 0..)) => Answer::Length(length.unsigned_abs()),
        (Call::Increment(_), _, Some(sum)) => Answer::Number(sum),
        _ if result.has_unchecked_value(request) => Answer::Done,
        _ => {
            result.check_acknowledges(request)?;
            Answer::Done
        }
    })
}
