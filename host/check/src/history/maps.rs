//! Reads a history in EDN or JSON. Its entries are maps, one after the other or in a list. Each entry is the request of
//! a process, or its result, with the fields of Jepsen:
//!
//! ```text
//! {:process 0, :type :invoke, :f :write, :value 1}
//! {"process": 0, "type": "invoke", "f": "write", "value": 1}
//! ```

use super::entry::{Entries, Entry, EntryType, Mismatch, Process, Time, is_nemesis, parse_keyword, parse_process};
use super::form::{Form, Mistake, Reader, Syntax};

/// The most lists around an entry.
const LIST_DEPTH_MAX: usize = 2;

/// The fields of an entry that are read. `client` is another name for `process`, and `op` for `f`.
const FIELDS: [&str; 9] = ["process", "client", "type", "f", "op", "key", "value", "time", "index"];

/// Field names, in upper or lower case, that probably mean `key`. An entry that has one instead of `key` is rejected,
/// because it would silently be read as having no key.
const WRONG_KEY_NAMES: &[&str] = &["key", "k", "register"];
/// The same for `value`.
const WRONG_VALUE_NAMES: &[&str] = &["value", "values", "val", "v", "result", "output", "ret"];

/// Guesses the syntax of a history from its start. Returns `None` if it is no EDN or JSON, but a log.
pub(super) fn detect_syntax(text: &str) -> Option<Syntax> {
    let mut reader = Reader::new(text, Syntax::Edn);
    let is_in_list = reader.take('[') || reader.take('(');
    let is_edn = match reader.peek() {
        Some(('{', _)) => return Some(syntax_of_map(reader)),
        // The reader will reject an entry in quotes, and name that cause.
        Some(('"', _)) => reader.rest()[1..].starts_with(['{', '[']),
        Some(('#', _)) => true,
        // A line of a log can begin with a bracket too.
        Some(('[' | ']' | '(' | ')', _)) | None => is_in_list,
        Some(_) => false,
    };
    if is_edn { Some(Syntax::Edn) } else { None }
}

/// Tells JSON from EDN by the first key of the map before the reader.
fn syntax_of_map(mut reader: Reader<'_>) -> Syntax {
    reader.take('{');
    let has_text_key = matches!(reader.peek(), Some(('"', _))) && reader.read().is_ok();
    let Some(after_colon) = reader.rest().trim_start().strip_prefix(':') else { return Syntax::Edn };

    // In EDN, that colon can begin a keyword: `{"type" :ok}`.
    let is_literal = ["null", "true", "false"].iter().any(|word| after_colon.starts_with(word));
    let is_keyword = after_colon.starts_with(char::is_alphabetic) && !is_literal;
    if has_text_key && !is_keyword { Syntax::Json } else { Syntax::Edn }
}

/// Reads all entries of a text.
pub(super) fn read_entries(text: &str, syntax: Syntax) -> Result<Entries<'_>, Mistake> {
    let mut reader = Reader::new(text, syntax);
    let mut parsed = Entries::default();
    // The closing bracket and the first line of each list around the reader.
    let mut open_lists = Vec::new();
    while let Some((next, line)) = reader.peek() {
        let mistake = |what: String| Mistake { line, what };
        match next {
            '[' | '(' => {
                reader.take(next);
                open_lists.push((if next == '[' { ']' } else { ')' }, line));
                if open_lists.len() > LIST_DEPTH_MAX {
                    return Err(mistake("expected a list of entries, but the lists are nested too deeply".into()));
                }
            }
            ']' | ')' | '}' => {
                if open_lists.pop().is_none_or(|(closing, _)| closing != next) {
                    return Err(mistake(format!("unmatched {next}")));
                }
                reader.take(next);
            }
            _ => match reader.read()? {
                Some(form) if is_porcupine_operation(&form) => parsed.operations.push((line, form)),
                Some(form) => add_entry(&mut parsed, form, line).map_err(mistake)?,
                None => {}
            },
        }
    }

    if let Some((_, line)) = open_lists.pop() {
        let what = "the list that begins here is never closed: the file is incomplete".into();
        return Err(Mistake { line, what });
    }
    Ok(parsed)
}

fn is_porcupine_operation(form: &Form<'_>) -> bool {
    form.field("Input").is_some() && form.field("Call").is_some() && form.field("f").is_none()
}

/// Removes the field `mismatch`. Another tool can have a field of this name with other values, and that one stays.
fn take_mismatch(fields: &mut Fields<'_>) -> Option<Mismatch> {
    let position = fields.iter().position(|(name, _)| name.name() == Some("mismatch"))?;
    let mismatch = Mismatch::parse(&fields[position].1)?;
    fields.remove(position);
    Some(mismatch)
}

/// Removes a field, if it has such a number.
fn take_number<Number: std::str::FromStr>(fields: &mut Fields<'_>, wanted: &str) -> Option<Number> {
    let position = fields.iter().position(|(name, _)| name.name() == Some(wanted))?;
    let Form::Number(digits) = &fields[position].1 else { return None };
    let number = digits.parse().ok()?;
    fields.remove(position);
    Some(number)
}

/// The names and the values of the fields of a map.
type Fields<'a> = Vec<(Form<'a>, Form<'a>)>;

fn fields_of_entry(form: Form<'_>) -> Result<Fields<'_>, String> {
    match form {
        Form::Map(fields) => Ok(fields),
        Form::Text(text) if text.starts_with(['{', '[']) => {
            Err("this entry is in quotes, as spreadsheets save text: save the history as plain text".into())
        }
        other => Err(format!(
            "expected an entry, for example {{:process 0, :type :invoke, ...}}, but found {}",
            other.shown()
        )),
    }
}

/// Adds a map as an entry, unless it comes from a nemesis: a process that injects faults.
fn add_entry<'a>(parsed: &mut Entries<'a>, form: Form<'a>, line: u64) -> Result<(), String> {
    let mut known_fields = [const { None }; FIELDS.len()];
    let mut other_fields = Vec::new();
    for (name, value) in fields_of_entry(form)? {
        let Some(index) = name.name().and_then(|name| FIELDS.iter().position(|field| *field == name)) else {
            other_fields.push((name, value));
            continue;
        };
        if known_fields[index].replace(value).is_some() {
            return Err(format!("this entry has {} twice", FIELDS[index]));
        }
    }
    let [process, client, kind, f, op, key, value, time, index] = known_fields;

    let process = read_process(process.or(client))?;
    if matches!(&process, Process::Name(name) if is_nemesis(name)) {
        parsed.left_out.nemesis += 1;
        return Ok(());
    }

    let kind = parse_keyword(kind).ok_or("this entry has no type, for example invoke or ok")?;
    let kind = EntryType::parse(&kind)
        .ok_or_else(|| format!("expected the type invoke, ok, fail or info, but found {kind}"))?;

    // Elle, Jepsen's checker of transactions, needs no `f`. Its value is a list of steps: `[[:r 7 nil]]`.
    let is_transaction = matches!(&value, Some(Form::List(steps)) if matches!(steps[..], [Form::List(_), ..]));
    let f = match parse_keyword(f.or(op)) {
        Some(f) => f,
        None if is_transaction => "txn".into(),
        None => return Err("this entry has no f, for example read or write".into()),
    };

    let can_mismatch = kind == EntryType::Fail && matches!(&*f, "cas" | "acquire" | "renew" | "release");
    let mismatch = if can_mismatch { take_mismatch(&mut other_fields) } else { None };
    let assumed_status = if kind == EntryType::Fail { take_number(&mut other_fields, "assumed_status") } else { None };
    let is_on_lock = matches!(&*f, "acquire" | "renew" | "release");
    let lease = if is_on_lock { take_number(&mut other_fields, "lease") } else { None };

    let returns_value = kind == EntryType::Ok && matches!(&*f, "read" | "get" | "dequeue" | "drain");
    let missing =
        MissingFields { key: key.is_none() && kind == EntryType::Invoke, value: value.is_none() && returns_value };
    for (name, value) in &other_fields {
        let name = name.name().map_or_else(|| name.shown(), str::to_owned);
        check_other_field(&name, value, kind, missing)?;

        // Maelstrom reports the read of an absent key as an error.
        let is_error = kind != EntryType::Ok && ["error", "exception"].contains(&&*name);
        if is_error && f == "read" && value.shown().contains("key-does-not-exist") {
            parsed.left_out.absent_keys += 1;
        }
        if !is_error && name != "source" {
            parsed.left_out.fields.insert(name);
        }
    }

    let time_field = time.filter(|time| *time != Form::Nil);
    let time = time_field.as_ref().and_then(Time::parse);
    let index = index.as_ref().and_then(Time::parse);
    if let (Some(unreadable), None, None) = (&time_field, time, index) {
        parsed.unreadable_times.push((line, unreadable.shown()));
        parsed.left_out.fields.insert("time".into());
    }

    let value = value.unwrap_or(Form::Nil);
    parsed.entries.push(Entry {
        line,
        process,
        kind,
        f,
        key,
        value,
        fail_means_mismatch: false,
        mismatch,
        assumed_status,
        lease,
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

/// The fields that an entry lacks, although an entry of its kind can need them.
#[derive(Clone, Copy)]
struct MissingFields {
    key: bool,
    value: bool,
}

/// Rejects an unknown field that evidently changes the meaning of its entry.
fn check_other_field(name: &str, value: &Form<'_>, kind: EntryType, missing: MissingFields) -> Result<(), String> {
    let lowercase = name.to_ascii_lowercase();
    let lowercase = lowercase.as_str();

    let misnamed = |field: &str| Err(format!("this entry has {name}, but no {field}; name the field {field}"));
    if missing.key && WRONG_KEY_NAMES.contains(&lowercase) {
        return misnamed("key");
    }
    if missing.value && WRONG_VALUE_NAMES.contains(&lowercase) {
        return misnamed("value");
    }

    let denies_success =
        ["ok", "success", "succeeded", "swapped"].contains(&lowercase) && *value == Form::Word("false");
    if kind == EntryType::Ok && denies_success {
        return Err(format!(
            "this entry has the type ok, but {name} is false; use fail if the operation had no effect"
        ));
    }
    Ok(())
}
