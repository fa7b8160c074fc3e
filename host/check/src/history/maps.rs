//! Reads a history whose entries are maps, one after the other or in a list.
//!
//! ```text
//! {:process 0, :type :invoke, :f :write, :value 1}
//! {"process": 0, "type": "invoke", "f": "write", "value": 1}
//! ```

use super::entry::{Entries, Entry, EntryType, Mismatch, Process, Time, is_nemesis, parse_keyword, parse_process};
use super::form::{Form, Mistake, Reader, Syntax};

/// The syntax of a text that holds values; `None` if it is made of lines.
pub(super) fn syntax(text: &str) -> Option<Syntax> {
    let mut reader = Reader::new(text, Syntax::Edn);
    let listed = reader.take('[') || reader.take('(');
    match reader.peek() {
        Some(('{', _)) => {}
        // The reader rejects an entry in quotes, with the cause.
        Some(('"', _)) if reader.rest()[1..].starts_with(['{', '[']) => return Some(Syntax::Edn),
        Some((next, _)) => return (next == '#' || listed && "[]()".contains(next)).then_some(Syntax::Edn),
        None => return listed.then_some(Syntax::Edn),
    }
    reader.take('{');
    // A key of JSON is a text, with a colon after it that belongs to no keyword.
    let is_text = matches!(reader.peek(), Some(('"', _))) && reader.read().is_ok();
    let after = reader.rest().trim_start().strip_prefix(':');
    let is_literal = |after: &str| ["null", "true", "false"].iter().any(|word| after.starts_with(word));
    let is_json = is_text && after.is_some_and(|after| !after.starts_with(char::is_alphabetic) || is_literal(after));
    Some(if is_json { Syntax::Json } else { Syntax::Edn })
}

/// The entries of a text that holds values, in lists or not.
pub(super) fn values(text: &str, syntax: Syntax) -> Result<Entries<'_>, Mistake> {
    let mut reader = Reader::new(text, syntax);
    let (mut found, mut open) = (Entries::default(), Vec::new());
    while let Some((next, line)) = reader.peek() {
        let here = |what: String| Mistake { line, what };
        if let Some((_, close)) = [('[', ']'), ('(', ')')].into_iter().find(|(open, _)| *open == next) {
            reader.take(next);
            open.push((close, line));
            if open.len() > 2 {
                return Err(here("expected a list of entries, but the lists are nested too deeply".into()));
            }
        } else if "])}".contains(next) {
            if open.pop().is_none_or(|(close, _)| close != next) {
                return Err(here(format!("unmatched {next}")));
            }
            reader.take(next);
        } else if let Some(form) = reader.read()? {
            if form.field("Input").is_some() && form.field("Call").is_some() && form.field("f").is_none() {
                found.operations.push((line, form));
            } else {
                add_entry(&mut found, form, line).map_err(here)?;
            }
        }
    }
    match open.pop() {
        Some((_, line)) => {
            let what = "the list that begins here is never closed: the file is incomplete".into();
            Err(Mistake { line, what })
        }
        None => Ok(found),
    }
}

/// The fields of an entry that are read; `client` is another name for `process`, and `op` for `f`.
const FIELDS: [&str; 9] = ["process", "client", "type", "f", "op", "key", "value", "time", "index"];

/// Names that an entry must not have in place of `key` and `value`. It would be read as an entry without these.
const MISNAMED: [(&str, &[&str]); 2] =
    [("key", &["key", "k", "register"]), ("value", &["value", "values", "val", "v", "result", "output", "ret"])];

/// Removes the field `mismatch`. Another tool can have a field of this name with other values, and that one stays.
fn take_mismatch(fields: &mut Vec<(Form<'_>, Form<'_>)>) -> Option<Mismatch> {
    let position = fields.iter().position(|(name, _)| name.name() == Some("mismatch"))?;
    let mismatch = Mismatch::parse(&fields[position].1)?;
    fields.remove(position);
    Some(mismatch)
}

/// Adds a value as an entry, if the entry is a client's.
fn add_entry<'a>(found: &mut Entries<'a>, form: Form<'a>, line: u64) -> Result<(), String> {
    let Form::Map(pairs) = form else {
        if matches!(&form, Form::Text(text) if text.starts_with(['{', '['])) {
            return Err("this entry is in quotes, as spreadsheets save text: save the history as plain text".into());
        }
        return Err(format!(
            "expected an entry, for example {{:process 0, :type :invoke, ...}}, but found {}",
            form.shown()
        ));
    };
    let (mut fields, mut others) = ([const { None }; FIELDS.len()], Vec::new());
    for (name, value) in pairs {
        let place = name.name().and_then(|name| FIELDS.iter().position(|field| *field == name));
        let Some(place) = place else {
            others.push((name, value));
            continue;
        };
        if fields[place].replace(value).is_some() {
            return Err(format!("this entry has {} twice", FIELDS[place]));
        }
    }
    let [process, client, kind, f, op, key, value, time, index] = fields;
    let process = read_process(process.or(client))?;
    if matches!(&process, Process::Name(name) if is_nemesis(name)) {
        found.left_out.nemesis += 1;
        return Ok(());
    }
    let kind = parse_keyword(kind).ok_or("this entry has no type, for example invoke or ok")?;
    let kind = EntryType::parse(&kind)
        .ok_or_else(|| format!("expected the type invoke, ok, fail or info, but found {kind}"))?;
    // Elle needs no `f`.
    let has_steps = matches!(&value, Some(Form::List(steps)) if matches!(steps[..], [Form::List(_), ..]));
    let f = match parse_keyword(f.or(op)) {
        Some(f) => f,
        None if has_steps => "txn".into(),
        None => return Err("this entry has no f, for example read or write".into()),
    };
    let needs_value = kind == EntryType::Ok && matches!(&*f, "read" | "get" | "dequeue" | "drain");
    let lacks = [key.is_none() && kind == EntryType::Invoke, value.is_none() && needs_value];
    let can_mismatch = kind == EntryType::Fail && matches!(&*f, "cas" | "acquire" | "release");
    let mismatch = if can_mismatch { take_mismatch(&mut others) } else { None };
    for (name, value) in &others {
        let name = name.name().map_or_else(|| name.shown(), str::to_owned);
        check_other_field(&name, value, kind, lacks)?;
        let is_reason = kind != EntryType::Ok && ["error", "exception"].contains(&&*name);
        if is_reason && f == "read" && value.shown().contains("key-does-not-exist") {
            found.left_out.absent_keys += 1;
        }
        if !is_reason && name != "source" {
            found.left_out.fields.insert(name);
        }
    }
    let written = time.filter(|time| *time != Form::Nil);
    let [time, index] = [&written, &index].map(|form| Time::parse(form.as_ref()?));
    if let (Some(written), None, None) = (&written, time, index) {
        found.unreadable_times.push((line, written.shown()));
        found.left_out.fields.insert("time".into());
    }
    found.entries.push(Entry {
        line,
        process,
        kind,
        f,
        key,
        value: value.unwrap_or(Form::Nil),
        fail_means_mismatch: false,
        mismatch,
        time,
        index,
    });
    Ok(())
}

fn read_process(form: Option<Form<'_>>) -> Result<Process<'_>, String> {
    Ok(match form {
        Some(Form::Number(number)) => Process::Number(
            number.parse().map_err(|_| format!("expected a process number from 0, but found {number}"))?,
        ),
        Some(Form::Text(name)) => parse_process(name),
        Some(Form::Keyword(name) | Form::Word(name)) => parse_process(name.into()),
        Some(other) if other != Form::Nil => {
            return Err(format!("expected the number or name of a process, but found {}", other.shown()));
        }
        _ => return Err("this entry has no process".into()),
    })
}

/// Refuses an unknown field that evidently changes the meaning of its entry. `lacks`: whether the entry has no key, and no value.
fn check_other_field(name: &str, value: &Form<'_>, kind: EntryType, lacks: [bool; 2]) -> Result<(), String> {
    let plain = name.to_ascii_lowercase();
    if let Some(((field, _), _)) =
        MISNAMED.iter().zip(lacks).find(|((_, names), lacks)| *lacks && names.contains(&&*plain))
    {
        return Err(format!("this entry has {name}, but no {field}; name the field {field}"));
    }
    if kind == EntryType::Ok
        && ["ok", "success", "succeeded", "swapped"].contains(&&*plain)
        && *value == Form::Word("false")
    {
        return Err(format!(
            "this entry has the type ok, but {name} is false; use fail if the operation had no effect"
        ));
    }
    Ok(())
}
