//! The entries of a history in text. An *entry* is the request of a process, or its result.
//!
//! The fields are those of Jepsen. These two entries are one operation:
//!
//! ```text
//! {:process 0, :type :invoke, :f :read, :key "x", :value nil}
//! {:process 0, :type :ok,     :f :read, :key "x", :value 3}
//! ```
//!
//! The readers `maps`, `log_lines` and `porcupine` turn their formats into [`Entries`], and `pairing` joins those to
//! operations. Keys and values stay [`Form`]s: parsed values of EDN or JSON. Tools spell the same thing in many ways,
//! and this file has the rules that make the spellings equal.

use super::REGISTER;
use super::form::{Form, Mistake, text};
use super::scope::LeftOut;
use std::borrow::Cow;
use std::fmt;

/// The names of all operations.
pub(super) const OPERATION_NAMES: [&str; 17] = [
    "read",
    "get",
    "write",
    "put",
    "cas",
    "append",
    "delete",
    "increment",
    "add",
    "decrement",
    "enqueue",
    "dequeue",
    "drain",
    "acquire",
    "renew",
    "release",
    "txn",
];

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
    pub(super) fail_means_mismatch: bool,
    /// The optional field `mismatch`, by which a single `:fail` says that it found another value.
    pub(super) mismatch: Option<Mismatch>,
    /// The optional field `assumed_status`: the HTTP status by whose usual meaning a client has chosen `:fail`.
    pub(super) assumed_status: Option<u16>,
    /// The optional field `lease`: the nanoseconds for which a lock is granted.
    pub(super) lease: Option<u64>,
    /// The optional fields `time` and `index`, by which entries can be ordered.
    pub(super) time: Option<Time>,
    pub(super) index: Option<Time>,
}

/// How sure a client is that a failed operation has found another value. The surer variant is the lesser one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mismatch {
    /// The server has said so: `"mismatch": true`.
    Certain,
    /// Its reply usually means that: `"mismatch": "assumed"`.
    Assumed,
}

impl Mismatch {
    /// Reads the field `mismatch`.
    pub(super) fn parse(form: &Form<'_>) -> Option<Self> {
        match form {
            Form::Word("true") => Some(Self::Certain),
            _ if form.name() == Some("assumed") => Some(Self::Assumed),
            _ => None,
        }
    }
}

/// The guesses of a client that a reading of its history accepts.
#[derive(Clone, Copy)]
pub(crate) struct Trust<'a> {
    /// A failed operation has found another value if its field `mismatch` is at least this sure.
    pub(crate) mismatch: Mismatch,
    /// An operation that has failed with one of these assumed statuses has an unknown result instead.
    pub(crate) doubted_statuses: &'a [u16],
}

impl Trust<'_> {
    /// Each entry means what its type says, and only certain mismatches count.
    pub(crate) const USUAL: Self = Self { mismatch: Mismatch::Certain, doubted_statuses: &[] };
}

impl Entry<'_> {
    /// Returns an error at the line of this entry.
    pub(super) fn mistake(&self, message: String) -> Mistake {
        Mistake { line: self.line, what: message }
    }

    /// Returns its key as bytes. All entries without a key share one register.
    pub(super) fn key(&self) -> Vec<u8> {
        match &self.key {
            Some(key) => text(key).into_bytes(),
            None => REGISTER.to_vec(),
        }
    }

    /// Returns the name of its operation. Synonyms, such as `get` and `read`, get the same name.
    pub(super) fn operation(&self) -> &str {
        match &*self.f {
            "get" => "read",
            "put" => "write",
            "increment" => "add",
            f => f,
        }
    }

    /// Checks that raftbox has a model for its operation.
    pub(super) fn check_is_supported(&self) -> Result<(), Mistake> {
        if OPERATION_NAMES.contains(&&*self.f) {
            return Ok(());
        }
        Err(self.mistake(format!("unknown operation :{}; supported are {}", self.f, OPERATION_NAMES.join(", "))))
    }

    pub(super) fn is_read(&self) -> bool {
        self.operation() == "read"
    }

    /// Whether the value of this answer says no more than that its request succeeded.
    fn is_plain_acknowledgement(&self, request: &Self) -> bool {
        if self.value == Form::Nil || is_same_value(&self.value, &request.value) {
            return true;
        }
        let word = text(&self.value).to_ascii_lowercase();
        matches!(word.trim_start_matches(':'), "" | "ok" | "true")
    }

    /// Checks that this answer only acknowledges its request. Any other value has no known meaning.
    pub(super) fn check_acknowledges(&self, request: &Self) -> Result<(), Mistake> {
        if self.is_plain_acknowledgement(request) {
            return Ok(());
        }

        let operation = &self.f;
        let expected = request.value.shown();
        let found = self.value.shown();
        let message =
            format!("expected the value of the request, {expected}, in this answer to :{operation}, but found {found}");
        Err(self.mistake(message))
    }

    /// Whether this answer has a value that cannot change the effect of its request. The check ignores such a value.
    pub(super) fn has_unchecked_value(&self, request: &Self) -> bool {
        let may_return_extra = match &*self.f {
            // It can return the deleted value.
            "delete" => true,
            // A lock without owners can return a token. But `false` may mean that the operation has failed.
            "acquire" | "renew" | "release" => request.value == Form::Nil && self.value != Form::Word("false"),
            _ => false,
        };
        may_return_extra && self.kind == EntryType::Ok && !self.is_plain_acknowledgement(request)
    }
}

/// Counts the reads that return a number as a text, unless the requests have such texts too.
///
/// The check takes `"3"` and `3` for the same value. This count tells the user how often that has mattered.
pub(super) fn count_quoted_numbers(entries: &[Entry<'_>]) -> usize {
    let mut read_count = 0;
    for entry in entries.iter().filter(|entry| has_quoted_number(&entry.value)) {
        if entry.kind == EntryType::Invoke {
            return 0;
        }
        if entry.is_read() {
            read_count += 1;
        }
    }
    read_count
}

fn has_quoted_number(form: &Form<'_>) -> bool {
    match form {
        Form::Text(text) => text.parse::<i64>().is_ok(),
        Form::List(items) => items.iter().any(has_quoted_number),
        _ => false,
    }
}

/// Compares two values by their text, and lists element by element.
fn is_same_value(left: &Form<'_>, right: &Form<'_>) -> bool {
    match (left, right) {
        (Form::List(left), Form::List(right)) => {
            left.len() == right.len() && left.iter().zip(right).all(|(left, right)| is_same_value(left, right))
        }
        _ => left == right || text(left) == text(right),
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
    /// The request.
    Invoke,
    /// The operation has succeeded.
    Ok,
    /// It did not happen.
    Fail,
    /// It may have happened, or happen yet.
    Info,
}

impl EntryType {
    pub(super) fn keyword(self) -> &'static str {
        match self {
            Self::Invoke => ":invoke",
            Self::Ok => ":ok",
            Self::Fail => ":fail",
            Self::Info => ":info",
        }
    }

    /// Parses a type, with or without its colon.
    pub(crate) fn parse(word: &str) -> Option<Self> {
        Some(match word.strip_prefix(':').unwrap_or(word) {
            "invoke" => Self::Invoke,
            "ok" => Self::Ok,
            "fail" => Self::Fail,
            "info" => Self::Info,
            _ => return None,
        })
    }
}

/// A time in any unit. Only the order of times has a meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Time {
    whole: u128,
    /// The first 18 decimals.
    fraction: u64,
}

impl Time {
    /// The end of an operation that timed out: Go's `math.MaxInt64`.
    pub(super) const NEVER: Self = Self { whole: (1 << 63) - 1, fraction: 0 };

    pub(super) fn as_whole_number(self) -> Option<u64> {
        self.whole.try_into().ok().filter(|_| self.fraction == 0)
    }

    /// Parses a number from 0, or a time of UTC such as `2026-01-01T10:00:00.25Z`.
    pub(super) fn parse(form: &Form<'_>) -> Option<Self> {
        let decimal = match form {
            Form::Number(number) if let Ok(whole) = number.parse::<u64>() => {
                return Some(Self { whole: whole.into(), fraction: 0 });
            }
            Form::Number(number) => number.to_string(),
            Form::Text(text) if text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') => text.to_string(),
            // Without its separators, a date is a number with the right order: 20260101100000.25.
            Form::Text(text) => {
                let without_zone = text.strip_suffix('Z').or(text.strip_suffix("+00:00"))?;
                without_zone.replace(['-', ':', 'T', ' '], "")
            }
            _ => return None,
        };

        // Pad or cut the fraction to 18 digits, so that .3 is greater than .25.
        let (whole, fraction) = decimal.split_once('.').unwrap_or((&decimal, ""));
        Some(Self { whole: whole.parse().ok()?, fraction: format!("{fraction:0<18.18}").parse().ok()? })
    }
}

/// The entries in a text.
#[derive(Debug, Default)]
pub(super) struct Entries<'a> {
    pub(super) entries: Vec<Entry<'a>>,
    /// The number of ignored lines that look like entries, and the mistake in the first of them.
    pub(super) ignored: Option<(u64, Mistake)>,
    /// Whether they come from the checker Porcupine, whose format has whole operations. Each gives two entries.
    pub(super) are_pairs: bool,
    /// Whether those operations have versions.
    pub(super) has_versions: bool,
    /// The operations of Porcupine that are no entries yet, each with its line number.
    pub(super) operations: Vec<(u64, Form<'a>)>,
    /// The times in an unknown format, each with its line number. Entries with an index need no time.
    pub(super) unreadable_times: Vec<(u64, String)>,
    /// Counts the parts of the text that the check does not judge.
    pub(super) left_out: LeftOut,
}

/// Returns the process with a name, which can be a number in quotes.
pub(super) fn parse_process(name: Cow<'_, str>) -> Process<'_> {
    name.trim().parse().map_or(Process::Name(name), Process::Number)
}

/// Whether a process injects faults instead of being a client.
pub(super) fn is_nemesis(name: &str) -> bool {
    name.trim_start_matches(':').starts_with("nemesis")
}

/// Reads a keyword, or a text in its place: some tools write `":ok"`, `"OK"` or `"ok "`.
pub(super) fn parse_keyword(form: Option<Form<'_>>) -> Option<Cow<'_, str>> {
    let text = match form? {
        Form::Keyword(word) => Cow::Borrowed(word),
        Form::Text(text) => text,
        _ => return None,
    };

    // Copy the text only if it must change.
    let plain = text.trim().trim_start_matches(':');
    if plain.len() < text.len() || plain.contains(|letter: char| letter.is_ascii_uppercase()) {
        return Some(plain.to_ascii_lowercase().into());
    }
    Some(text)
}
