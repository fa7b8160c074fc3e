//! Turns the operations of Porcupine into entries, two for each.
//!
//! Each user of Porcupine has a model of their own, so any field can change the meaning of an operation. Unknown fields are refused.
//!
//! In MIT's course 6.5840, a put succeeds only if it names the version of its key. Each version has one value, so such a put becomes a
//! compare-and-set from one version with its value to the next.

use super::entry::{Entries, Entry, EntryType, Process, Time, parse_keyword, parse_process};
use super::form::{Form, Mistake, text};
use super::times::sort;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The field `Err` of an output.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reply {
    Ok,
    NoKey,
    WrongVersion,
    Unknown,
}

struct Operation<'a> {
    request: Entry<'a>,
    answer: Entry<'a>,
    reply: Reply,
    /// The version in the input.
    expected: Option<u64>,
    /// The version in the output.
    found: Option<u64>,
}

/// Replaces the operations that the reader has found with their entries.
pub(super) fn convert(found: &mut Entries<'_>) -> Result<(), Mistake> {
    if let Some(entry) = found.entries.first() {
        let what = "expected an operation of Porcupine with Input and Call, like the others in this file".into();
        return Err(Mistake { line: entry.line, what });
    }
    let read = |(line, form)| Operation::read(&form, line).map_err(|what| Mistake { line, what });
    let mut operations = found.operations.drain(..).map(read).collect::<Result<Vec<_>, _>>()?;
    operations.sort_by_key(|operation| operation.request.time);
    found.are_pairs = true;
    found.has_versions = operations.iter().any(|operation| operation.expected.is_some());
    let versions = found.has_versions.then(|| Versions::new(&operations));
    let mut busy_until = BTreeMap::new();
    for (number, mut operation) in operations.into_iter().enumerate() {
        let result = match &versions {
            Some(versions) => versions.rewrite(&mut operation),
            None => operation.check_without_versions(),
        };
        let Operation { mut request, mut answer, .. } = operation;
        result.map_err(|what| Mistake { line: request.line, what: what.into() })?;
        // Only times matter to Porcupine, so the operations of a client may overlap.
        let until = busy_until.entry(request.process.clone()).or_insert(None);
        if *until < request.time {
            *until = answer.time;
        } else {
            request.process = Process::Name(format!("of operation {number}").into());
            answer.process = request.process.clone();
        }
        found.entries.extend([request, answer]);
    }
    sort(&mut found.entries);
    Ok(())
}

/// Returns the fields of a map that are not null, and refuses other names.
fn fields<'a, 'b, const N: usize>(
    form: Option<&'b Form<'a>>,
    of: &str,
    names: [&str; N],
) -> Result<[Option<&'b Form<'a>>; N], String> {
    let mut found = [None; N];
    let Some(Form::Map(pairs)) = form else { return Ok(found) };
    for (name, value) in pairs {
        let Some(place) = name.name().and_then(|name| names.iter().position(|one| one.eq_ignore_ascii_case(name)))
        else {
            let (name, names) = (name.shown(), names.join(", "));
            return Err(format!("unknown field {name} in {of}, which could change the verdict; supported are {names}"));
        };
        if found[place].replace(value).is_some() {
            return Err(format!("{of} has {} twice", names[place]));
        }
    }
    Ok(found.map(|field| field.filter(|value| **value != Form::Nil)))
}

fn name<'a>(op: Option<&Form<'a>>) -> Option<Cow<'a, str>> {
    let Some(Form::Number(number)) = op else { return parse_keyword(op.cloned()) };
    // The numbers of Porcupine's own model of a store.
    Some((*["get", "put", "append"].get(number.parse::<usize>().ok()?)?).into())
}

fn version(form: &Form<'_>) -> Result<u64, String> {
    let number = text(form).parse().ok().filter(|number| *number < u64::MAX);
    number.ok_or_else(|| format!("expected a Version from 0, but found {}", form.shown()))
}

fn reply(error: Option<&Form<'_>>, unknown: Option<&Form<'_>>) -> Result<Reply, String> {
    match (unknown, error.map(text).as_deref()) {
        (Some(Form::Word("true")), _) | (_, Some("ErrMaybe")) => Ok(Reply::Unknown),
        (Some(other), _) if *other != Form::Word("false") => {
            Err(format!("expected true or false as Unknown, but found {}", other.shown()))
        }
        (_, None | Some("" | "OK")) => Ok(Reply::Ok),
        (_, Some("ErrNoKey")) => Ok(Reply::NoKey),
        (_, Some("ErrVersion")) => Ok(Reply::WrongVersion),
        (_, Some(other)) => Err(format!("unknown Err {other:?}; supported are OK, ErrNoKey, ErrVersion and ErrMaybe")),
    }
}

/// Whether a value is one that Go writes for a field that was not set.
fn is_zero(value: &Form<'_>) -> bool {
    *value == Form::Nil || matches!(&*text(value), "" | "0")
}

impl<'a> Operation<'a> {
    fn read(form: &Form<'a>, line: u64) -> Result<Self, String> {
        let names = ["ClientId", "Input", "Call", "Output", "Return", "Metadata"];
        let [client, input, call, output, end, _] = fields(Some(form), "this operation", names)?;
        let [op, key, argument, expected] = fields(input, "Input", ["Op", "Key", "Value", "Version"])?;
        let [value, found, error, unknown] = fields(output, "Output", ["Value", "Version", "Err", "Unknown"])?;
        let f = name(op)
            .ok_or("expected an Input with an Op such as \"get\", or with 0, 1 or 2 for get, put and append")?;
        let [call, end] = [call, end].map(|time| Time::parse(time?));
        if call.is_none() || end < call {
            return Err("expected the numbers Call and Return, and Return is not less than Call".into());
        }
        let value = value.or(output.filter(|all| !matches!(all, Form::Map(_))));
        let (is_read, is_empty) = (matches!(&*f, "get" | "read"), value.is_none_or(is_zero));
        let reply = match reply(error, unknown)? {
            Reply::Ok if is_empty && end >= Some(Time::NEVER) => Reply::Unknown,
            Reply::NoKey if !is_empty => return Err("this Output has both ErrNoKey and a Value".into()),
            Reply::WrongVersion if is_read => return Err("only a put can have ErrVersion".into()),
            reply => reply,
        };
        let is_unset = is_empty && (reply == Reply::NoKey || matches!(&*f, "put" | "write" | "append" | "enqueue"));
        let process = parse_process(client.map_or_else(|| "0".into(), text).into());
        let entry = |kind, value: Option<&Form<'a>>, time| {
            let (process, f, value) = (process.clone(), f.clone(), value.cloned().unwrap_or(Form::Nil));
            let key = key.cloned();
            Entry { line, process, kind, f, key, value, fail_means_mismatch: false, mismatch: None, time, index: None }
        };
        let answer = match reply {
            // The time of an `info` means nothing, and its client may continue.
            Reply::Unknown => entry(EntryType::Info, None, call),
            _ if is_unset => entry(EntryType::Ok, None, end),
            _ => entry(EntryType::Ok, value, end),
        };
        let (expected, found) = (expected.map(version).transpose()?, found.map(version).transpose()?);
        Ok(Self { request: entry(EntryType::Invoke, argument, call), answer, reply, expected, found })
    }

    fn check_without_versions(&self) -> Result<(), &'static str> {
        let is_refused = matches!(self.reply, Reply::NoKey | Reply::WrongVersion) && !self.request.is_read();
        if is_refused || self.found.is_some() {
            return Err("this Output has a Version or the Err of a versioned put, but no Input has a Version");
        }
        Ok(())
    }

    fn key(&self) -> Option<String> {
        self.request.key.as_ref().map(text)
    }
}

/// The value of each version of each key, if an answer shows it. If answers disagree, no order exists with either value.
struct Versions(BTreeMap<(Option<String>, u64), String>);

impl Versions {
    fn new(operations: &[Operation<'_>]) -> Self {
        let mut values = BTreeMap::new();
        for operation in operations.iter().filter(|operation| operation.reply == Reply::Ok) {
            let (version, entry) = match operation.request.is_read() {
                true => (operation.found.unwrap_or(0), &operation.answer),
                false => (operation.expected.unwrap_or(0) + 1, &operation.request),
            };
            values.entry((operation.key(), version)).or_insert_with(|| text(&entry.value));
        }
        Self(values)
    }

    fn rewrite(&self, operation: &mut Operation<'_>) -> Result<(), &'static str> {
        let (key, expected) = (operation.key(), operation.expected.unwrap_or(0));
        let state = |version: u64, value: Option<&Form<'_>>| match self.0.get(&(key.clone(), version)) {
            _ if version == 0 && value.is_none_or(is_zero) => Form::Nil,
            Some(known) => Form::text(format!("{} (version {version})", value.map_or_else(|| known.clone(), text))),
            None => Form::text(format!("version {version}")),
        };
        let Operation { request, answer, reply, found, .. } = operation;
        if request.is_read() {
            if found.is_none() && !is_zero(&answer.value) {
                return Err("this Output has no Version, but other operations have one");
            }
            answer.value = state(found.unwrap_or(0), Some(&answer.value));
            return Ok(());
        }
        if !matches!(&*request.f, "put" | "write") {
            return Err("expected get or put in a history with versions");
        }
        if *reply == Reply::Ok && found.is_some_and(|found| found != 0 && found != expected + 1) {
            return Err("expected 0 or the next version as the Version in the Output of a put");
        }
        let (f, value) = match (*reply, expected) {
            // A put of version 0 creates the key, so `ErrNoKey` is always wrong. It becomes a read of a value that nobody writes.
            (Reply::NoKey, 0) => ("get", Form::text("ErrNoKey for a put of version 0")),
            (Reply::NoKey, _) => ("get", Form::Nil),
            _ => ("cas", Form::List(vec![state(expected, None), state(expected + 1, Some(&request.value))])),
        };
        (request.f, request.value, answer.f) = (f.into(), value.clone(), f.into());
        answer.value = if *reply == Reply::WrongVersion { Form::Word("false") } else { value };
        Ok(())
    }
}
