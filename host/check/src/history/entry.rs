//! The entries of a history in text: the request of a process, or its result. `maps`, `log_lines` and `porcupine` read them.

use super::REGISTER;
use super::form::{Form, Mistake, text};
use super::scope::LeftOut;
use std::borrow::Cow;
use std::fmt;

/// The names of all operations.
pub(super) const KNOWN: &str = "read, get, write, put, cas, append, delete, increment, add, decrement, enqueue, dequeue, drain, acquire, release, txn";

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

/// Counts the reads that return a number as a text, unless the requests have such texts too.
pub(super) fn count_quoted_numbers(entries: &[Entry<'_>]) -> usize {
    let quoted = || entries.iter().filter(|entry| has_quoted_number(&entry.value));
    if quoted().any(|entry| entry.kind == EntryType::Invoke) {
        0
    } else {
        quoted().filter(|entry| entry.is_read()).count()
    }
}

fn has_quoted_number(form: &Form<'_>) -> bool {
    match form {
        Form::Text(text) => text.parse::<i64>().is_ok(),
        Form::List(items) => items.iter().any(has_quoted_number),
        _ => false,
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
pub(crate) enum Process<'a> {
    Number(u64),
    Name(Cow<'a, str>),
}

impl Process<'_> {
    pub(super) fn into_owned(self) -> Process<'static> {
        match self {
            Self::Number(number) => Process::Number(number),
            Self::Name(name) => Process::Name(name.into_owned().into()),
        }
    }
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
pub(crate) enum EntryType {
    Invoke,
    Ok,
    /// It did not happen.
    Fail,
    /// It may have happened, or happen yet.
    Info,
}

impl EntryType {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Invoke => ":invoke",
            Self::Ok => ":ok",
            Self::Fail => ":fail",
            Self::Info => ":info",
        }
    }

    pub(crate) fn of(word: &str) -> Option<Self> {
        Some(match word.strip_prefix(':').unwrap_or(word) {
            "invoke" => Self::Invoke,
            "ok" => Self::Ok,
            "fail" => Self::Fail,
            "info" => Self::Info,
            _ => return None,
        })
    }
}

/// A time in any unit: its whole part, and 18 decimals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Time(u128, u64);

impl Time {
    /// The end of an operation that timed out: Go's `math.MaxInt64`.
    pub(super) const NEVER: Self = Self((1 << 63) - 1, 0);

    /// Reads a number from 0, or a time of UTC such as `2026-01-01T10:00:00.25Z`.
    pub(super) fn of(form: &Form<'_>) -> Option<Self> {
        let text = match form {
            Form::Number(number) => number.to_string(),
            Form::Text(text) if text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') => text.to_string(),
            Form::Text(text) => {
                text.strip_suffix('Z').or(text.strip_suffix("+00:00"))?.replace(['-', ':', 'T', ' '], "")
            }
            _ => return None,
        };
        let (whole, part) = text.split_once('.').unwrap_or((&text, ""));
        Some(Self(whole.parse().ok()?, format!("{part:0<18.18}").parse().ok()?))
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
    pub(super) unreadable_times: Vec<(u64, String)>,
    pub(super) left_out: LeftOut,
}

/// Returns the process with a name, which can be a number in quotes.
pub(super) fn named(name: Cow<'_, str>) -> Process<'_> {
    name.trim().parse().map_or(Process::Name(name), Process::Number)
}

/// Whether a process injects faults instead of being a client.
pub(super) fn is_nemesis(name: &str) -> bool {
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
