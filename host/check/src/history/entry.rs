//! The entries of a history in text: the request of a process, or the result.
//!
//! | text | entry |
//! |---|---|
//! | EDN, one after the other or in a list | `{:process 0, :type :invoke, :f :write, :value 1}` |
//! | JSON, an object a line or in an array | `{"process": 0, "type": "invoke", "f": "write", "value": 1}` |
//! | an operation of Porcupine, which becomes two entries | `{"ClientId": 0, "Input": {"Op": "get"}, "Call": 1, ...}` |
//! | lines of a log or of `history.txt` | `... 0  :invoke  :write  1` |

use super::edn::Mistake;
use super::form::{Form, Reader, Syntax, is_space};
use super::pairing::{KNOWN, text};
use super::scope::LeftOut;
use super::times::Time;
use super::{REGISTER, porcupine};
use std::borrow::Cow;
use std::fmt;

/// One entry of a process.
#[derive(Debug)]
pub(super) struct Entry<'a> {
    /// Its line, from 1.
    pub(super) line: u64,
    pub(super) process: Process<'a>,
    pub(super) kind: EntryType,
    /// The operation: `read`, `write`, ...
    pub(super) f: Cow<'a, str>,
    pub(super) key: Option<Form<'a>>,
    pub(super) value: Form<'a>,
    /// Whether a `:fail` means that a compare-and-set found another value, and not only that it had no effect.
    pub(super) unequal: bool,
    pub(super) time: Option<Time>,
    pub(super) index: Option<Time>,
}

impl Entry<'_> {
    pub(super) fn mistake(&self, what: String) -> Mistake {
        Mistake { line: self.line, what }
    }

    pub(super) fn key(&self) -> Vec<u8> {
        self.key.as_ref().map_or_else(|| REGISTER.to_vec(), |key| text(key).into_bytes())
    }

    /// Returns the same name for operations that have two.
    pub(super) fn operation(&self) -> &str {
        match &*self.f {
            "get" => "read",
            "put" => "write",
            "increment" => "add",
            f => f,
        }
    }

    pub(super) fn is_read(&self) -> bool {
        self.operation() == "read"
    }

    /// Whether the value of this answer says no more than that its request succeeded.
    fn is_plain(&self, request: &Self) -> bool {
        let is_word = || matches!(text(&self.value).to_ascii_lowercase().trim_start_matches(':'), "" | "ok" | "true");
        self.value == Form::Nil || is_same(&self.value, &request.value) || is_word()
    }

    /// Refuses an answer whose value has no known meaning.
    pub(super) fn confirms(&self, request: &Self) -> Result<(), Mistake> {
        if self.is_plain(request) {
            return Ok(());
        }
        let (f, asked, found) = (&self.f, request.value.shown(), self.value.shown());
        Err(self
            .mistake(format!("expected the value of the request, {asked}, in this answer to :{f}, but found {found}")))
    }

    /// Whether this answer has a value that cannot change the effect of its request, such as a deleted value or a token.
    pub(super) fn has_unchecked_value(&self, request: &Self) -> bool {
        let is_extra = match &*self.f {
            "delete" => true,
            "acquire" | "release" => request.value == Form::Nil && self.value != Form::Word("false"),
            _ => false,
        };
        is_extra && self.kind == EntryType::Ok && !self.is_plain(request)
    }
}

fn is_same(one: &Form<'_>, other: &Form<'_>) -> bool {
    match (one, other) {
        (Form::List(one), Form::List(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(one, other)| is_same(one, other))
        }
        _ => one == other || text(one) == text(other),
    }
}

/// The name or number of a process.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Process<'a> {
    Number(u64),
    Name(Cow<'a, str>),
}

impl fmt::Display for Process<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => write!(f, "process {number}"),
            Self::Name(name) => write!(f, "process {name}"),
        }
    }
}

/// The kind of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntryType {
    Invoke,
    Ok,
    /// It did not happen.
    Fail,
    /// It may have happened, or happen yet.
    Info,
}

impl EntryType {
    fn word(self) -> &'static str {
        match self {
            Self::Invoke => ":invoke",
            Self::Ok => ":ok",
            Self::Fail => ":fail",
            Self::Info => ":info",
        }
    }

    fn of(word: &str) -> Option<Self> {
        Some(match word.strip_prefix(':').unwrap_or(word) {
            "invoke" => Self::Invoke,
            "ok" => Self::Ok,
            "fail" => Self::Fail,
            "info" => Self::Info,
            _ => return None,
        })
    }
}

/// The entries in a text.
#[derive(Debug, Default)]
pub(super) struct Entries<'a> {
    pub(super) entries: Vec<Entry<'a>>,
    /// The number of ignored lines that look like entries, and the mistake in the first of them.
    pub(super) ignored: Option<(u64, Mistake)>,
    /// Whether they come from operations of Porcupine, two from each.
    pub(super) are_pairs: bool,
    /// Whether those operations have versions.
    pub(super) has_versions: bool,
    /// The operations of Porcupine that are no entries yet, each after its line.
    pub(super) operations: Vec<(u64, Form<'a>)>,
    /// The times in an unknown format, each after its line. Entries with an index need no time.
    pub(super) odd_times: Vec<(u64, String)>,
    pub(super) left_out: LeftOut,
}

/// Reads all entries of a text, in any format.
pub(super) fn entries(text: &str) -> Result<Entries<'_>, Mistake> {
    let Some(syntax) = syntax(text) else { return lines(text) };
    let mut found = values(text, syntax)?;
    if !found.operations.is_empty() {
        porcupine::convert(&mut found)?;
    }
    Ok(found)
}

/// The syntax of a text that holds values; `None` if it is made of lines.
fn syntax(text: &str) -> Option<Syntax> {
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
    let is_json = is_text && after.is_some_and(|after| !after.starts_with(char::is_alphabetic));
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
    let process = match process.or(client) {
        Some(Form::Number(number)) => Process::Number(
            number.parse().map_err(|_| format!("expected a process number from 0, but found {number}"))?,
        ),
        Some(Form::Text(name)) => named(name),
        Some(Form::Keyword(name) | Form::Word(name)) => named(name.into()),
        Some(other) if other != Form::Nil => {
            return Err(format!("expected the number or name of a process, but found {}", other.shown()));
        }
        _ => return Err("this entry has no process".into()),
    };
    if matches!(&process, Process::Name(name) if is_nemesis(name)) {
        found.left_out.nemesis += 1;
        return Ok(());
    }
    let kind = word(kind).ok_or("this entry has no type, for example invoke or ok")?;
    let kind =
        EntryType::of(&kind).ok_or_else(|| format!("expected the type invoke, ok, fail or info, but found {kind}"))?;
    // Elle needs no `f`.
    let has_steps = matches!(&value, Some(Form::List(steps)) if matches!(steps[..], [Form::List(_), ..]));
    let f =
        word(f.or(op)).or(has_steps.then_some("txn".into())).ok_or("this entry has no f, for example read or write")?;
    let needs_value = kind == EntryType::Ok && matches!(&*f, "read" | "get" | "dequeue" | "drain");
    let lacks = [key.is_none() && kind == EntryType::Invoke, value.is_none() && needs_value];
    for (name, value) in &others {
        let name = name.name().map_or_else(|| name.shown(), str::to_owned);
        check_other_field(&name, value, kind, lacks)?;
        let is_reason = kind != EntryType::Ok && ["error", "exception"].contains(&&*name);
        if !is_reason && name != "source" {
            found.left_out.fields.insert(name);
        }
    }
    let written = time.filter(|time| *time != Form::Nil);
    let [time, index] = [&written, &index].map(|form| Time::of(form.as_ref()?));
    if let (Some(written), None, None) = (&written, time, index) {
        found.odd_times.push((line, written.shown()));
        found.left_out.fields.insert("time".into());
    }
    found.entries.push(Entry {
        line,
        process,
        kind,
        f,
        key,
        value: value.unwrap_or(Form::Nil),
        unequal: false,
        time,
        index,
    });
    Ok(())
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

pub(super) fn named(name: Cow<'_, str>) -> Process<'_> {
    name.trim().parse().map_or(Process::Name(name), Process::Number)
}

/// Whether a process injects faults instead of being a client.
fn is_nemesis(name: &str) -> bool {
    name.trim_start_matches(':').starts_with("nemesis")
}

/// Reads a keyword, or a text in its place: some tools write `":ok"`, `"OK"` or `"ok "`.
pub(super) fn word(form: Option<Form<'_>>) -> Option<Cow<'_, str>> {
    let text = match form? {
        Form::Keyword(word) => Cow::Borrowed(word),
        Form::Text(text) => text,
        _ => return None,
    };
    let plain = text.trim().trim_start_matches(':');
    if plain.len() < text.len() || plain.contains(|letter: char| letter.is_ascii_uppercase()) {
        return Some(plain.to_ascii_lowercase().into());
    }
    Some(text)
}

/// Reads the entries of a log, and skips its other lines.
fn lines(text: &str) -> Result<Entries<'_>, Mistake> {
    let mut found = Entries::default();
    let lines = text.split('\n').flat_map(|line| line.strip_suffix('\r').unwrap_or(line).split('\r'));
    for (line, text) in (1..).zip(lines) {
        if text.trim_start_matches(is_space).chars().next().is_none_or(|first| ";#".contains(first)) {
            continue;
        }
        let Some(Event { before, process, kind, rest }) = event(text) else {
            match damaged(text) {
                Some(what) => found.ignored.get_or_insert((0, Mistake { line, what })).0 += 1,
                None => found.left_out.lines += 1,
            }
            continue;
        };
        let (word, rest) = first_word(rest);
        let f = word.strip_prefix(':').filter(|f| !f.is_empty());
        let what = match (process.parse(), f) {
            (Ok(_), Some("read" | "get")) if kind == EntryType::Ok && first_word(rest).0.is_empty() => {
                format!("expected a value or nil after {word}")
            }
            (Ok(number), Some(f)) => {
                let (value, unexplained) = result(kind, rest).map_err(|what| Mistake { line, what })?;
                let (process, f) = (Process::Number(number), f.into());
                let unequal = unexplained && is_old(before);
                found.entries.push(Entry {
                    line,
                    process,
                    kind,
                    f,
                    key: None,
                    value,
                    unequal,
                    time: None,
                    index: None,
                });
                continue;
            }
            (Ok(_), None) => format!("expected an operation after {}, for example :read", kind.word()),
            (Err(_), _) if is_nemesis(process) => {
                found.left_out.nemesis += 1;
                continue;
            }
            (Err(_), Some(f)) if is_operation(f) || !process.contains(':') => {
                format!("expected a process number, but found {process}")
            }
            // A sentence with such a word.
            (Err(_), _) => {
                found.left_out.lines += 1;
                continue;
            }
        };
        found.ignored.get_or_insert((0, Mistake { line, what })).0 += 1;
    }
    Ok(found)
}

fn is_operation(word: &str) -> bool {
    KNOWN.split(", ").any(|known| known == word)
}

/// Returns the mistake in a line that has an operation, but lacks a process or a valid type before it.
fn damaged(line: &str) -> Option<String> {
    let words = Vec::from_iter([""].into_iter().chain(line.split(is_space).filter(|word| !word.is_empty())));
    let is_damaged = |three: &&[&str]| {
        let (has_process, has_type) = (three[0].parse::<u64>().is_ok(), EntryType::of(three[1]).is_some());
        match three[2].strip_prefix(':') {
            Some(f) => is_operation(f) && (has_type || has_process && three[1].starts_with(':') && three[1] != ":f"),
            None => is_operation(three[2]) && has_type && has_process,
        }
    };
    let found = words.windows(3).find(is_damaged)?.join(" ");
    Some(format!("expected a process, a type and an operation, for example 0 :ok :read, but found {}", found.trim()))
}

/// A line that looks like an entry: `... 0  :invoke  :write  1`.
struct Event<'a> {
    before: &'a str,
    process: &'a str,
    kind: EntryType,
    rest: &'a str,
}

fn event(line: &str) -> Option<Event<'_>> {
    let (mut before, mut process, mut rest) = ("", "", line);
    loop {
        let (word, after) = first_word(rest);
        if word.is_empty() {
            return None;
        }
        // A map that is printed over several lines has `:type :invoke` in one of them.
        let is_kind = word.starts_with(':') && !["", ":type"].contains(&process);
        if let Some(kind) = EntryType::of(word).filter(|_| is_kind) {
            return Some(Event { before, process, kind, rest: after });
        }
        before = &line[..line.len() - rest.trim_start_matches(is_space).len()];
        (process, rest) = (word, after);
    }
}

/// The first word of a text, and the text after it.
fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim_start_matches(is_space);
    text.split_at(text.find(is_space).unwrap_or(text.len()))
}

/// Whether a line is from an old log of Jepsen, without times: `INFO  jepsen.util - `. There, a `:fail` of a `:cas`
/// without a reason means that it found another value.
fn is_old(before: &str) -> bool {
    before.trim_end().ends_with("jepsen.util -") && !before.contains(|letter: char| letter.is_ascii_digit())
}

/// Reads the value at the end of a line. Also returns whether no error follows it.
fn result(kind: EntryType, rest: &str) -> Result<(Form<'_>, bool), String> {
    let mut reader = Reader::new(rest, Syntax::Edn);
    let value = match (reader.read(), kind) {
        (Ok(value), _) => value.unwrap_or(Form::Nil),
        // The log has an error message here, so the value does not matter.
        (Err(_), EntryType::Fail | EntryType::Info) => return Ok((Form::Nil, false)),
        (Err(Mistake { what, .. }), _) => return Err(what),
    };
    let after = reader.rest();
    if matches!(kind, EntryType::Invoke | EntryType::Ok) && !after.is_empty() && !after.starts_with(is_space) {
        let after: String = after.chars().take(10).collect();
        let cause = "if a spreadsheet added quotes, save the history as plain text";
        return Err(format!("expected a space before {after}: {cause}"));
    }
    if event(after).is_some_and(|event| event.process.parse::<u64>().is_ok()) {
        return Err("two entries are on this line; put each on its own line".into());
    }
    let unexplained = value != Form::Keyword("timed-out") && after.trim_matches(is_space).is_empty();
    Ok((value, unexplained))
}
