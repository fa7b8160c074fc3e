//! Joins the entries of a history to transactions, and numbers their keys and values.
//!
//! ```text
//! entry                                            steps
//! {:f :txn, :value [[:r 1 nil] [:append 2 7]]}     read key 1, append 7 to key 2
//! {:f :cas, :key 1, :value [3 4]}                  read 3 from key 1, write 4 to it
//! {:f :delete, :key 1}                             write "absent" to key 1
//! ```
//!
//! An entry can be well formed, but ask for something that the check has no model for, such as an increment. That is
//! [`Unreadable::Unsupported`], and leaves the history without a result.

use super::{Isolation, Key, KeyId, NEVER, Outcome, Step, Transaction, Transactions, Value, ValueId};
use crate::history::entry::{Entry, EntryType};
use crate::history::form::{Form, Mistake, text};
use crate::history::pairing::{Pair, ProcessNumbers, parse_answer, parse_call};
use crate::history::{Answer, Call, REGISTER, shown};
use hashbrown::HashTable;
use std::borrow::Cow;
use xxhash_rust::xxh3::xxh3_64;

/// The reason why entries give no transactions.
pub(in crate::history) enum Unreadable {
    Invalid(Mistake),
    Unsupported(Mistake),
}

impl From<Mistake> for Unreadable {
    fn from(mistake: Mistake) -> Self {
        Self::Invalid(mistake)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verb {
    Read,
    /// Reads only whether a key has a value.
    Has,
    Write,
    Append,
}

impl Verb {
    fn reads(self) -> bool {
        matches!(self, Self::Read | Self::Has)
    }
}

/// A step as its entry spells it.
struct WrittenStep<'e, 'a> {
    verb: Verb,
    key: &'e Form<'a>,
    value: &'e Form<'a>,
}

fn parse_step<'e, 'a>(form: &'e Form<'a>) -> Option<WrittenStep<'e, 'a>> {
    let Form::List(items) = form else { return None };
    let (verb, key, value) = match &items[..] {
        [verb, key, value] => (verb, key, value),
        [verb, key] if verb.name() == Some("r") => (verb, key, &Form::Nil),
        _ => return None,
    };
    let verb = match verb.name()? {
        "r" => Verb::Read,
        "has" => Verb::Has,
        "w" => Verb::Write,
        "append" => Verb::Append,
        _ => return None,
    };
    Some(WrittenStep { verb, key, value })
}

fn parse_steps<'e, 'a>(entry: &'e Entry<'a>) -> Result<Vec<WrittenStep<'e, 'a>>, Unreadable> {
    let Form::List(forms) = &entry.value else {
        let found = entry.value.shown();
        let what = format!("expected steps, such as [[:r 7 nil] [:w 8 1]], but found {found}");
        return Err(Unreadable::Unsupported(entry.mistake(what)));
    };
    let unsupported = |form: &Form<'_>| {
        let supported = "[:r key value], [:has key true], [:w key value] and [:append key element]";
        Unreadable::Unsupported(entry.mistake(format!("unknown step {}; supported are {supported}", form.shown())))
    };
    forms.iter().map(|form| parse_step(form).ok_or_else(|| unsupported(form))).collect()
}

/// Whether an entry is a transaction that no single operation can stand for.
pub(in crate::history) fn needs_transactions(entry: &Entry<'_>) -> bool {
    let ("txn", Form::List(steps)) = (&*entry.f, &entry.value) else {
        return entry.f == "txn" && entry.kind == EntryType::Invoke;
    };
    let is_plain =
        |step: WrittenStep<'_, '_>| step.verb != Verb::Has && (step.verb != Verb::Write || *step.value != Form::Nil);
    match &steps[..] {
        [step @ Form::List(items)] => items.len() != 3 || !parse_step(step).is_some_and(is_plain),
        // A transaction that did not succeed need not repeat its steps.
        [] => matches!(entry.kind, EntryType::Invoke | EntryType::Ok),
        _ => true,
    }
}

/// Like [`text`], but copies nothing in the usual cases.
fn bytes_of<'f>(form: &'f Form<'_>) -> Cow<'f, [u8]> {
    match form {
        Form::Text(text) | Form::Number(text) => Cow::Borrowed(text.as_bytes()),
        _ => Cow::Owned(text(form).into_bytes()),
    }
}

/// The ways in which the history uses a key.
#[derive(Clone, Copy, Default)]
struct Uses {
    has_writes: bool,
    has_appends: bool,
    is_read_as_list: bool,
    is_read_as_register: bool,
}

impl Uses {
    fn record_read(&mut self, value: &Form<'_>) {
        match value {
            Form::Nil => {}
            Form::List(_) => self.is_read_as_list = true,
            _ => self.is_read_as_register = true,
        }
    }
}

#[derive(Default)]
struct Reader {
    transactions: Transactions,
    key_ids: HashTable<KeyId>,
    /// For each key, the numbers of its values. Small tables stay in the processor's cache.
    value_ids: Vec<HashTable<ValueId>>,
    uses: Vec<Uses>,
    empty_is_absent: bool,
}

/// Returns the transactions of these pairs of entries. Their times count the entries from 1.
pub(in crate::history) fn read(
    entries: &[Entry<'_>],
    pairs: &[Pair],
    isolation: Isolation,
) -> Result<Transactions, Unreadable> {
    let mut reader = Reader { empty_is_absent: entries.iter().any(|entry| entry.f == "get"), ..Reader::default() };
    reader.transactions.isolation = isolation;

    // The meaning of a read depends on whether its key is a list, so the changes come first.
    for pair in pairs {
        reader.record_changes(&entries[pair.asked])?;
    }
    reader.find_unchanged_lists(entries, pairs)?;

    let processes = ProcessNumbers::of(entries);
    for pair in pairs {
        let request = &entries[pair.asked];
        let result = pair.ended.map(|ended| &entries[ended]);
        let answer = result.filter(|result| result.kind == EntryType::Ok);
        let mut outcome = match result.map(|result| result.kind) {
            Some(EntryType::Ok) => Outcome::Committed,
            Some(EntryType::Fail) => Outcome::Aborted,
            _ => Outcome::Unknown,
        };

        let steps = match request.operation() {
            "txn" => reader.transaction_steps(request, answer)?,
            _ => reader.single_steps(request, result)?,
        };
        if matches!(steps[..], [Step::Mismatch { .. }]) {
            outcome = Outcome::Committed;
        }
        let ended = pair.ended.filter(|_| outcome != Outcome::Unknown).map_or(NEVER, |ended| ended as u64 + 1);
        reader.transactions.list.push(Transaction {
            process: processes.number(&request.process),
            steps,
            outcome,
            asked: pair.asked as u64 + 1,
            ended,
            is_swap: request.f == "cas",
        });
    }
    Ok(reader.transactions)
}

impl Reader {
    fn key(&mut self, name: &[u8]) -> KeyId {
        let Transactions { keys, values, .. } = &mut self.transactions;
        let hash = xxh3_64(name);
        if let Some(key) = self.key_ids.find(hash, |key| keys[*key].name == name) {
            return *key;
        }

        let key = keys.len();
        self.key_ids.insert_unique(hash, key, |key| xxh3_64(&keys[*key].name));
        keys.push(Key { name: name.to_vec(), is_list: false, absent: values.len() });
        values.push(Value { key, bytes: None });
        self.value_ids.push(HashTable::new());
        self.uses.push(Uses::default());
        key
    }

    fn key_of_entry(&mut self, request: &Entry<'_>) -> KeyId {
        self.key(&request.key.as_ref().map_or(Cow::Borrowed(REGISTER), bytes_of))
    }

    fn value(&mut self, key: KeyId, bytes: Option<&[u8]>) -> ValueId {
        let Transactions { keys, values, .. } = &mut self.transactions;
        let Some(bytes) = bytes.filter(|bytes| !(self.empty_is_absent && bytes.is_empty())) else {
            return keys[key].absent;
        };
        let hash = xxh3_64(bytes);
        let ids = &mut self.value_ids[key];
        if let Some(value) = ids.find(hash, |value| values[*value].bytes.as_deref() == Some(bytes)) {
            return *value;
        }

        ids.insert_unique(hash, values.len(), |value| xxh3_64(values[*value].bytes.as_deref().unwrap_or_default()));
        values.push(Value { key, bytes: Some(bytes.to_vec()) });
        values.len() - 1
    }

    fn value_of_form(&mut self, key: KeyId, form: &Form<'_>) -> ValueId {
        if matches!(form, Form::Nil) { self.value(key, None) } else { self.value(key, Some(&bytes_of(form))) }
    }

    /// Notes which keys a request writes, and to which it appends.
    fn record_changes(&mut self, request: &Entry<'_>) -> Result<(), Unreadable> {
        let verb = match request.operation() {
            "txn" => {
                for step in parse_steps(request)? {
                    let key = self.key(&bytes_of(step.key));
                    self.record_change(key, step.verb, request)?;
                }
                return Ok(());
            }
            "read" => Verb::Read,
            "write" | "cas" | "delete" => Verb::Write,
            "append" => Verb::Append,
            _ => {
                let supported = "txn, read, write, cas, delete and append";
                let what =
                    format!("the check of transactions has no operation :{}; supported are {supported}", request.f);
                return Err(Unreadable::Unsupported(request.mistake(what)));
            }
        };
        let key = self.key_of_entry(request);
        self.record_change(key, verb, request)
    }

    fn record_change(&mut self, key: KeyId, verb: Verb, request: &Entry<'_>) -> Result<(), Unreadable> {
        let uses = &mut self.uses[key];
        uses.has_writes |= verb == Verb::Write;
        uses.has_appends |= verb == Verb::Append;

        let key = &mut self.transactions.keys[key];
        key.is_list = uses.has_appends;
        if uses.has_writes && uses.has_appends {
            let what =
                format!("{} gets both writes and appends; use a key as a register or as a list", shown(&key.name));
            return Err(Unreadable::Unsupported(request.mistake(what)));
        }
        Ok(())
    }

    /// Decides for each key that nothing changes whether it is a list. Its answers tell, unless registers hold lists.
    fn find_unchanged_lists(&mut self, entries: &[Entry<'_>], pairs: &[Pair]) -> Result<(), Unreadable> {
        let is_unchanged = |uses: &Uses| !uses.has_writes && !uses.has_appends;
        let has_only_registers =
            self.uses.iter().any(|uses| uses.has_writes) && !self.uses.iter().any(|uses| uses.has_appends);
        if has_only_registers || !self.uses.iter().any(is_unchanged) {
            return Ok(());
        }

        for pair in pairs {
            let Some(answer) = pair.ended.map(|ended| &entries[ended]) else { continue };
            if answer.kind == EntryType::Ok && answer.is_read() {
                let key = self.key_of_entry(&entries[pair.asked]);
                self.uses[key].record_read(&answer.value);
            } else if answer.kind == EntryType::Ok && answer.f == "txn" && !matches!(answer.value, Form::Nil) {
                for step in parse_steps(answer)? {
                    let key = self.key(&bytes_of(step.key));
                    self.uses[key].record_read(step.value);
                }
            }
        }
        for (key, uses) in self.transactions.keys.iter_mut().zip(&self.uses) {
            key.is_list |= is_unchanged(uses) && uses.is_read_as_list && !uses.is_read_as_register;
        }
        Ok(())
    }

    /// Returns the step for a read of `key` that has returned `value` in the entry `answer`.
    fn read_step(&mut self, key: KeyId, value: &Form<'_>, answer: &Entry<'_>) -> Result<Step, Unreadable> {
        match value {
            _ if !self.transactions.keys[key].is_list => Ok(Step::Read(self.value_of_form(key, value))),
            Form::Nil => Ok(Step::ReadList(key, Vec::new())),
            Form::List(elements) => {
                Ok(Step::ReadList(key, elements.iter().map(|element| self.value_of_form(key, element)).collect()))
            }
            _ => {
                let what = format!("expected the elements of a list, for example [1 2], but found {}", value.shown());
                Err(Unreadable::Unsupported(answer.mistake(what)))
            }
        }
    }

    fn append_step(&mut self, key: KeyId, element: &Form<'_>, request: &Entry<'_>) -> Result<Step, Unreadable> {
        if matches!(element, Form::Nil) {
            return Err(request.mistake("this :append has no value".into()).into());
        }
        Ok(Step::Append(self.value_of_form(key, element)))
    }

    fn transaction_steps(&mut self, request: &Entry<'_>, answer: Option<&Entry<'_>>) -> Result<Vec<Step>, Unreadable> {
        let mut written_steps = parse_steps(request)?;
        if let Some(answer) = answer.filter(|answer| !matches!(answer.value, Form::Nil)) {
            let answered_steps = parse_steps(answer)?;
            check_same_steps(&written_steps, &answered_steps, answer)?;
            written_steps = answered_steps;
        } else if let Some(answer) = answer.filter(|_| written_steps.iter().any(|step| step.verb.reads())) {
            return Err(answer.mistake("this answer lacks the steps with the values that were read".into()).into());
        }

        let mut steps = Vec::with_capacity(written_steps.len());
        for WrittenStep { verb, key, value } in written_steps {
            let key = self.key(&bytes_of(key));
            steps.push(match (verb, answer) {
                (Verb::Read, Some(answer)) => self.read_step(key, value, answer)?,
                (Verb::Has, Some(answer)) => match value {
                    Form::Word("true") => Step::Listed(key),
                    Form::Word("false") => self.read_step(key, &Form::Nil, answer)?,
                    _ => {
                        return Err(answer
                            .mistake(format!("expected true or false, but found {}", value.shown()))
                            .into());
                    }
                },
                (Verb::Read | Verb::Has, None) => Step::ReadUnanswered(key),
                (Verb::Write, _) => Step::Write(self.value_of_form(key, value)),
                (Verb::Append, _) => self.append_step(key, value, request)?,
            });
        }
        Ok(steps)
    }

    fn single_steps(&mut self, request: &Entry<'_>, result: Option<&Entry<'_>>) -> Result<Vec<Step>, Unreadable> {
        let key = self.key_of_entry(request);
        let ok_entry = result.filter(|result| result.kind == EntryType::Ok);
        if request.f == "append" {
            ok_entry.map(|answer| answer.check_acknowledges(request)).transpose().map_err(Unreadable::Unsupported)?;
            return Ok(vec![self.append_step(key, &request.value, request)?]);
        }

        let call = parse_call(&request.f, &request.value).map_err(|what| request.mistake(what))?;
        let answer = ok_entry.map(|entry| parse_answer(&call, request, entry)).transpose()?;
        let has_mismatch = answer == Some(Answer::Swapped(false))
            || result.is_some_and(|result| result.kind == EntryType::Fail && result.fail_means_mismatch);
        Ok(match (&call, ok_entry) {
            (Call::Put(value), _) => vec![Step::Write(self.value(key, Some(value)))],
            (Call::Delete, _) => vec![Step::Write(self.value(key, None))],
            (Call::CompareAndSet(expected, new), _) => {
                let expected = self.value(key, expected.as_deref());
                let new = self.value(key, Some(new));
                if has_mismatch {
                    vec![Step::Mismatch { expected, new }]
                } else {
                    vec![Step::Read(expected), Step::Write(new)]
                }
            }
            (_, Some(entry)) => vec![self.read_step(key, &entry.value, entry)?],
            (_, None) => vec![Step::ReadUnanswered(key)],
        })
    }
}

/// Checks that an answer repeats the steps of its request, apart from the values of reads.
fn check_same_steps(
    requested: &[WrittenStep<'_, '_>],
    answered: &[WrittenStep<'_, '_>],
    answer: &Entry<'_>,
) -> Result<(), Mistake> {
    let is_repeated = |(asked, answered): (&WrittenStep<'_, '_>, &WrittenStep<'_, '_>)| {
        asked.verb == answered.verb
            && bytes_of(asked.key) == bytes_of(answered.key)
            && (asked.verb.reads() || bytes_of(asked.value) == bytes_of(answered.value))
    };
    if requested.len() == answered.len() && requested.iter().zip(answered).all(is_repeated) {
        return Ok(());
    }
    Err(answer.mistake("this answer has other steps than its request; only the values of reads may differ".into()))
}
