//! Joins the entries of a history to operations: a request of a process with its result.

use super::edn::Mistake;
use super::entry::{Entry, EntryType, Process};
use super::form::Form;
use super::{Answer, Call, History, Operation, REGISTER};
use std::collections::{BTreeMap, BTreeSet};

const KNOWN: &str = "read, get, write, put, cas, append, delete, increment, add, decrement, enqueue, dequeue, drain, acquire, release, txn";

/// Joins entries. The numbers of the entries, from 1, are the places of the history. Also returns the operations that
/// did not happen.
///
/// `answers_sums`: whether the answer to an increment is known to be the sum, and that to an append the length.
pub(super) fn history(entries: Vec<Entry<'_>>, answers_sums: bool) -> Result<(History, Vec<Operation>), Mistake> {
    let mut pairing = Pairing {
        has_pairs: entries.iter().any(is_pair),
        names: names(&entries),
        history: History::default(),
        waiting: BTreeMap::new(),
        void: BTreeSet::new(),
    };
    for (place, entry) in (1..).zip(entries) {
        let line = entry.line;
        pairing.entry(place, entry).map_err(|what| Mistake { line, what })?;
    }
    let Pairing { mut history, void, .. } = pairing;
    let mut number = 0..;
    let is_void = |_: &mut Operation| number.next().is_some_and(|number| void.contains(&number));
    let failed = history.operations.extract_if(.., is_void).collect();
    if !answers_sums {
        drop_echoes(&mut history.operations);
    }
    Ok((history, failed))
}

/// Whether the value of an entry is a pair of a key and a value, as those of Jepsen's independent keys are.
pub(super) fn is_pair(entry: &Entry<'_>) -> bool {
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
fn drop_echoes(operations: &mut [Operation]) {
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
                }
            }
        }
    }
}

struct Pairing {
    /// Whether values are pairs of a key and a value.
    has_pairs: bool,
    /// The numbers of processes that have names.
    names: BTreeMap<String, u64>,
    history: History,
    /// The operation that each process waits for, by its place.
    waiting: BTreeMap<u64, usize>,
    /// Operations without effect.
    void: BTreeSet<usize>,
}

impl Pairing {
    fn entry(&mut self, place: u64, entry: Entry<'_>) -> Result<(), String> {
        let Entry { process, kind, f, key, value, unequal, .. } = entry;
        let who = process;
        let process = match &who {
            Process::Number(number) => *number,
            Process::Name(name) => self.names[&**name],
        };
        let (key, value) = match (key, value) {
            (Some(key), value) => (Some(key), value),
            (None, Form::List(pair)) if self.has_pairs && pair.len() == 2 => {
                let [key, value] = two(pair, "a value with its key")?;
                (Some(key), value)
            }
            (None, value) => (None, value),
        };
        let key = key.map(|key| bytes(&key).unwrap_or_else(|| key.to_string().into_bytes()));
        if kind == EntryType::Invoke {
            if self.has_pairs && key.is_none() {
                return Err(format!("this :{f} has no key, but other entries have one: [key value]"));
            }
            let call = call(&f, value)?;
            self.history.empty_is_absent |= f == "get";
            if self.waiting.insert(process, self.history.operations.len()).is_some() {
                return Err(format!("{who} starts an operation before its last one is answered"));
            }
            let key = key.unwrap_or_else(|| REGISTER.to_vec());
            self.history.operations.push(Operation { process, key, call, asked: place, answered: None });
            return Ok(());
        }
        let Some(number) = self.waiting.remove(&process) else {
            return Err(format!("{who} gets an answer, but has no open operation"));
        };
        let operation = &mut self.history.operations[number];
        if key.is_some_and(|key| key != operation.key) {
            return Err(format!("{who} gets an answer for a different key than in its request"));
        }
        match (kind, &operation.call) {
            (EntryType::Ok, call) => operation.answered = Some((place, answer(call, &value)?)),
            (EntryType::Fail, Call::CompareAndSet(..)) if unequal => {
                operation.answered = Some((place, Answer::Swapped(false)));
            }
            (EntryType::Fail, _) => drop(self.void.insert(number)),
            (EntryType::Info | EntryType::Invoke, _) => {}
        }
        Ok(())
    }
}

/// The bytes that a store has for a value: numbers and texts that look alike are equal. `None` for no value, and for
/// collections.
pub(super) fn bytes(form: &Form<'_>) -> Option<Vec<u8>> {
    match form {
        Form::Text(text) => Some(text.as_bytes().to_vec()),
        Form::Number(_) | Form::Keyword(_) | Form::Word(_) => Some(form.to_string().into_bytes()),
        Form::Nil | Form::List(_) | Form::Set(_) | Form::Map(_) => None,
    }
}

/// A value, or nothing.
pub(super) fn held(form: &Form<'_>) -> Result<Option<Vec<u8>>, String> {
    match bytes(form) {
        None if *form != Form::Nil => {
            Err(format!("expected a number, a text or a word, but found a collection: {}", form.shown()))
        }
        held => Ok(held),
    }
}

fn two<'a>(forms: Vec<Form<'a>>, of: &str) -> Result<[Form<'a>; 2], String> {
    forms
        .try_into()
        .map_err(|forms| format!("expected a pair as {of}, for example [1 2], but found {}", Form::List(forms).shown()))
}

fn number(form: &Form<'_>) -> Option<i64> {
    match form {
        Form::Number(number) => number.parse().ok(),
        Form::Text(text) => text.parse().ok(),
        _ => None,
    }
}

fn call(f: &str, value: Form<'_>) -> Result<Call, String> {
    let some = |value: &Form<'_>| held(value)?.ok_or_else(|| format!("this :{f} has no value"));
    let amount = |value: &Form<'_>| {
        number(value)
            .ok_or_else(|| format!("expected a whole number as the value of :{f}, but found {}", value.shown()))
    };
    Ok(match f {
        "read" | "get" => Call::Get,
        "write" | "put" => Call::Put(some(&value)?),
        "append" => Call::Append(some(&value)?),
        "delete" => Call::Delete,
        "cas" => {
            let pair = match value {
                Form::List(forms) => forms,
                value => {
                    return Err(format!(
                        "expected a pair as the value of :cas, for example [1 2], but found {}",
                        value.shown()
                    ));
                }
            };
            let [old, new] = two(pair, "the value of :cas")?;
            Call::CompareAndSet(held(&old)?, some(&new)?)
        }
        "increment" | "add" => Call::Increment(amount(&value)?),
        "decrement" => Call::Increment(amount(&value)?.checked_neg().ok_or("this number is too small")?),
        _ => return Err(format!("unknown operation :{f}; supported are {KNOWN}")),
    })
}

fn answer(call: &Call, value: &Form<'_>) -> Result<Answer, String> {
    Ok(match (call, value) {
        (Call::Get, value) => Answer::Value(held(value)?),
        (Call::CompareAndSet(..), _) => Answer::Swapped(true),
        (Call::Append(_), Form::Number(length)) => length.parse().map_or(Answer::Done, Answer::Length),
        (Call::Increment(_), Form::Number(_)) => number(value).map_or(Answer::Done, Answer::Number),
        _ => Answer::Done,
    })
}
