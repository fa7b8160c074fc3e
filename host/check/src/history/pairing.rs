//! Joins the entries of a history to operations: a request of a process with its result.

use super::entry::{Entry, EntryType, OPERATION_NAMES, Process};
use super::form::{Form, Mistake, text};
use super::scope::LeftOut;
use super::{Answer, Call, History, Operation};
use std::collections::BTreeMap;

const PAIR_AS_VALUE: &str = "if such a pair is a value, give each entry the field key";

/// An operation, by the places of its entries from 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) asked: usize,
    pub(super) ended: Option<usize>,
}

/// Finds the result of each request, and moves keys out of values.
pub(super) fn pairs(entries: &mut [Entry<'_>], left_out: &mut LeftOut) -> Result<Vec<Pair>, Mistake> {
    let has_pairs = entries.iter().any(is_pair);
    for entry in entries.iter_mut().filter(|entry| has_pairs && entry.key.is_none()) {
        if let Form::List(pair) = &mut entry.value
            && pair.len() == 2
        {
            let value = pair.remove(1);
            (entry.key, entry.value) = (pair.pop(), value);
        }
    }
    let (mut pairs, mut waiting) = (Vec::new(), BTreeMap::new());
    for (place, entry) in entries.iter().enumerate() {
        let (Entry { process, f, .. }, wrong) = (entry, |what| Err(entry.mistake(what)));
        if entry.kind == EntryType::Invoke {
            if has_pairs && entry.key.is_none() {
                return wrong(format!(
                    "this :{f} has no key, but other entries have one: [key value]; {PAIR_AS_VALUE}"
                ));
            } else if waiting.insert(process, pairs.len()).is_some() {
                return wrong(format!("{process} starts an operation before its last one is answered"));
            }
            pairs.push(Pair { asked: place, ended: None });
            continue;
        }
        let Some(number) = waiting.remove(process) else {
            return wrong(format!("{process} gets an answer, but has no open operation"));
        };
        pairs[number].ended = Some(place);
        let request = &entries[pairs[number].asked];
        if entry.key.is_some() && entry.key != request.key && entry.key() != request.key() {
            return wrong(format!("{process} gets an answer for a different key than in its request"));
        }
        // A transaction that did not succeed need not repeat its steps.
        if entry.operation() != request.operation() && (f != "txn" || entry.kind == EntryType::Ok) {
            return wrong(format!("{process} gets an answer to :{f}, but its request was :{}", request.f));
        }
        left_out.values += usize::from(entry.has_unchecked_value(request));
    }
    Ok(pairs)
}

/// Returns the history, whose places count the entries from 1, and the operations that did not happen.
pub(super) fn history(entries: &[Entry<'_>], pairs: &[Pair]) -> Result<(History, Vec<Operation>), Mistake> {
    let (names, mut history, mut failed) = (names(entries), History::default(), Vec::new());
    for pair in pairs {
        let request = &entries[pair.asked];
        let process = match &request.process {
            Process::Number(number) => *number,
            Process::Name(name) => names[&**name],
        };
        let call = call(&request.f, &request.value).map_err(|what| request.mistake(what))?;
        history.empty_is_absent |= request.f == "get";
        let (list, answer) = match pair.ended.map(|ended| (entries[ended].kind, &entries[ended])) {
            Some((EntryType::Ok, end)) => (&mut history.operations, Some(answer(&call, request, end)?)),
            Some((EntryType::Fail, end)) if end.fail_means_mismatch && request.f == "cas" => {
                (&mut history.operations, Some(Answer::Swapped(false)))
            }
            Some((EntryType::Fail, _)) => (&mut failed, None),
            _ => (&mut history.operations, None),
        };
        let answered = pair.ended.map(|ended| ended as u64 + 1).zip(answer);
        list.push(Operation { process, key: request.key(), call, asked: pair.asked as u64 + 1, answered });
    }
    Ok((history, failed))
}

/// Whether the value of an entry is a pair of a key and a value, as those of Jepsen's independent keys are.
fn is_pair(entry: &Entry<'_>) -> bool {
    let of_two = |form: &Form<'_>| matches!(form, Form::List(forms) if forms.len() == 2);
    let value = match (&*entry.f, &entry.value) {
        ("cas", Form::List(forms)) => forms.get(1).unwrap_or(&Form::Nil),
        (_, value) => value,
    };
    entry.kind == EntryType::Invoke && entry.key.is_none() && of_two(value)
}

/// Numbers for processes that have names, above all others.
fn names(entries: &[Entry<'_>]) -> BTreeMap<String, u64> {
    let (mut last, mut names) = (0, BTreeMap::new());
    for entry in entries {
        match &entry.process {
            Process::Number(number) => last = last.max(*number),
            Process::Name(name) if !names.contains_key(&**name) => drop(names.insert(name.to_string(), 0)),
            Process::Name(_) => {}
        }
    }
    for (name, number) in names.values_mut().zip(1..) {
        *name = last.saturating_add(number);
    }
    names
}

/// Some clients of Jepsen's counters answer an `:add` with its own value, and others with the sum. If every answer
/// equals the added value, the answers are not sums.
pub(super) fn drop_echoes(operations: &mut [Operation], left_out: &mut LeftOut) {
    let is_echo = |operation: &Operation| match (&operation.call, &operation.answered) {
        (Call::Increment(by), Some((_, Answer::Number(sum)))) => Some(by.unsigned_abs() == sum.unsigned_abs()),
        (Call::Append(value), Some((_, Answer::Length(length)))) => Some(*value == length.to_string().into_bytes()),
        _ => None,
    };
    let is_increment = |operation: &Operation| matches!(operation.call, Call::Increment(_));
    for increments in [true, false] {
        let of_kind = |operation: &&mut Operation| is_increment(operation) == increments;
        let mut answers = operations.iter().filter(|one| is_increment(one) == increments).filter_map(is_echo);
        if answers.all(|is_echo| is_echo) {
            for operation in operations.iter_mut().filter(of_kind) {
                if let (Some(true), Some((_, answer))) = (is_echo(operation), &mut operation.answered) {
                    *answer = Answer::Done;
                    left_out.values += 1;
                }
            }
        }
    }
}

/// A value, or nothing.
pub(super) fn held(form: &Form<'_>) -> Option<Vec<u8>> {
    (*form != Form::Nil).then(|| text(form).into_bytes())
}

fn number(form: &Form<'_>) -> Option<i64> {
    match form {
        Form::Number(number) => number.parse().ok(),
        Form::Text(text) => text.parse().ok(),
        _ => None,
    }
}

fn call(f: &str, value: &Form<'_>) -> Result<Call, String> {
    let some = |value: &Form<'_>| held(value).ok_or_else(|| format!("this :{f} has no value"));
    let amount = |value: &Form<'_>| {
        number(value)
            .ok_or_else(|| format!("expected a whole number as the value of :{f}, but found {}", value.shown()))
    };
    Ok(match f {
        "read" | "get" => Call::Get,
        "write" | "put" => Call::Put(some(value)?),
        "append" if value.is_collection() => {
            return Err(format!("expected a text as the value of :append, but found {}", value.shown()));
        }
        "append" => Call::Append(some(value)?),
        "delete" => Call::Delete,
        "cas" => match value {
            Form::List(pair) if pair.len() == 2 => Call::CompareAndSet(held(&pair[0]), some(&pair[1])?),
            _ => {
                return Err(format!(
                    "expected a pair as the value of :cas, for example [1 2], but found {}",
                    value.shown()
                ));
            }
        },
        "increment" | "add" => Call::Increment(amount(value)?),
        "decrement" => Call::Increment(amount(value)?.checked_neg().ok_or("this number is too small")?),
        _ => return Err(format!("unknown operation :{f}; supported are {OPERATION_NAMES}")),
    })
}

fn answer(call: &Call, request: &Entry<'_>, end: &Entry<'_>) -> Result<Answer, Mistake> {
    Ok(match (call, &end.value, number(&end.value)) {
        (Call::Get, value, _) => Answer::Value(held(value)),
        (Call::CompareAndSet(..), Form::Word("false"), _) => Answer::Swapped(false),
        (Call::CompareAndSet(_, new), value, _) if text(value).as_bytes() == new => Answer::Swapped(true),
        (Call::CompareAndSet(..), ..) => end.check_acknowledges(request).map(|()| Answer::Swapped(true))?,
        (Call::Append(_), Form::Number(_), Some(length @ 0..)) => Answer::Length(length.unsigned_abs()),
        (Call::Increment(_), _, Some(sum)) => Answer::Number(sum),
        _ if end.has_unchecked_value(request) => Answer::Done,
        _ => end.check_acknowledges(request).map(|()| Answer::Done)?,
    })
}
