//! Reads a history from the lines of Jepsen's log, or of its `history.txt`.
//!
//! An *entry* is the request of a process, or its result. A log has other lines too:
//!
//! ```text
//! INFO jepsen.util - 0         :invoke  :write  1       an entry: its process, type, operation and value
//! INFO jepsen.util - :nemesis  :info    :start  nil     skipped: a nemesis injects faults
//! INFO jepsen.core - Worker 0 starting                  skipped
//! INFO jepsen.util - 0         :okay    :write  1       damaged: it is counted, and reported later
//! ```

use super::entry::{Entries, Entry, EntryType, OPERATION_NAMES, Process, is_nemesis};
use super::form::{Form, Mistake, Reader, Syntax, is_space};

/// The most characters of unexpected text that a message quotes.
const QUOTED_CHARS_MAX: usize = 10;

/// The meaning of one line.
enum ParsedLine<'a> {
    Entry(Box<Entry<'a>>),
    Nemesis,
    /// It looks like an entry, but has this mistake.
    Damaged(String),
    Other,
}

/// Reads the entries of a log, and counts its other lines.
pub(super) fn read_entries(text: &str) -> Result<Entries<'_>, Mistake> {
    // A line ends with LF, CR or both.
    let lines = text.split('\n').flat_map(|line| line.strip_suffix('\r').unwrap_or(line).split('\r'));

    let mut parsed = Entries::default();
    for (line, text) in (1..).zip(lines) {
        let content = text.trim_start_matches(is_space);
        if content.is_empty() || content.starts_with([';', '#']) {
            continue;
        }
        match parse_line(text, line)? {
            ParsedLine::Entry(entry) => parsed.entries.push(*entry),
            ParsedLine::Nemesis => parsed.left_out.nemesis += 1,
            ParsedLine::Damaged(what) => {
                let (count, _) = parsed.ignored.get_or_insert((0, Mistake { line, what }));
                *count += 1;
            }
            ParsedLine::Other => parsed.left_out.lines += 1,
        }
    }
    Ok(parsed)
}

fn parse_line(text: &str, line: u64) -> Result<ParsedLine<'_>, Mistake> {
    let Some(EntryLine { prefix, process, kind, rest }) = split_at_type(text) else {
        return Ok(find_damaged_entry(text).map_or(ParsedLine::Other, ParsedLine::Damaged));
    };
    let (word, rest) = split_first_word(rest);
    let operation = word.strip_prefix(':').filter(|name| !name.is_empty());

    Ok(match (process.parse(), operation) {
        (Ok(_), Some("read" | "get")) if kind == EntryType::Ok && rest.chars().all(is_space) => {
            ParsedLine::Damaged(format!("expected a value or nil after {word}"))
        }
        (Ok(number), Some(operation)) => {
            let LineEnd { value, has_error } = parse_line_end(kind, rest).map_err(|what| Mistake { line, what })?;
            ParsedLine::Entry(Box::new(Entry {
                line,
                process: Process::Number(number),
                kind,
                f: operation.into(),
                key: None,
                value,
                fail_means_mismatch: !has_error && is_old_log(prefix),
                mismatch: None,
                assumed_status: None,
                lease: None,
                time: None,
                index: None,
            }))
        }
        (Ok(_), None) => {
            ParsedLine::Damaged(format!("expected an operation after {}, for example :read", kind.keyword()))
        }
        (Err(_), _) if is_nemesis(process) => ParsedLine::Nemesis,
        (Err(_), Some(operation)) if is_operation(operation) || !process.contains(':') => {
            ParsedLine::Damaged(format!("expected a process number, but found {process}"))
        }
        // A sentence that only mentions a type.
        (Err(_), _) => ParsedLine::Other,
    })
}

fn is_operation(word: &str) -> bool {
    OPERATION_NAMES.contains(&word)
}

/// Returns the mistake in a line that has an operation, but lacks a process or a valid type before it.
fn find_damaged_entry(line: &str) -> Option<String> {
    // The empty word stands for a missing process at the start of the line.
    let mut words = vec![""];
    words.extend(line.split(is_space).filter(|word| !word.is_empty()));

    let found = words.windows(3).find(|three| resembles_entry(three[0], three[1], three[2]))?.join(" ");
    Some(format!("expected a process, a type and an operation, for example 0 :ok :read, but found {}", found.trim()))
}

/// Whether three words are an entry with one mistake.
fn resembles_entry(process: &str, kind: &str, operation: &str) -> bool {
    let has_process = process.parse::<u64>().is_ok();
    let has_type = EntryType::parse(kind).is_some();
    // `:f :read` is a field of a map.
    let has_misspelled_type = kind.starts_with(':') && kind != ":f";
    match operation.strip_prefix(':') {
        Some(name) => is_operation(name) && (has_type || (has_process && has_misspelled_type)),
        None => is_operation(operation) && has_type && has_process,
    }
}

/// A line that looks like an entry, split at its type.
struct EntryLine<'a> {
    /// The text before the process.
    prefix: &'a str,
    process: &'a str,
    kind: EntryType,
    rest: &'a str,
}

fn split_at_type(line: &str) -> Option<EntryLine<'_>> {
    let mut prefix = "";
    let mut previous_word = "";
    let mut rest = line;
    loop {
        let (word, after_word) = split_first_word(rest);
        if word.is_empty() {
            return None;
        }
        // A map that is printed over several lines has `:type :invoke` in one of them.
        if word.starts_with(':')
            && !["", ":type"].contains(&previous_word)
            && let Some(kind) = EntryType::parse(word)
        {
            return Some(EntryLine { prefix, process: previous_word, kind, rest: after_word });
        }

        let word_start = line.len() - after_word.len() - word.len();
        prefix = &line[..word_start];
        previous_word = word;
        rest = after_word;
    }
}

/// Returns the first word of a text, and the text after it.
fn split_first_word(text: &str) -> (&str, &str) {
    let text = text.trim_start_matches(is_space);
    text.split_at(text.find(is_space).unwrap_or(text.len()))
}

/// Whether a line is from an old log of Jepsen, without times: `INFO  jepsen.util - `. There, a `:fail` of a `:cas`
/// without an error means that it found another value.
fn is_old_log(prefix: &str) -> bool {
    prefix.trim_end().ends_with("jepsen.util -") && !prefix.contains(|letter: char| letter.is_ascii_digit())
}

/// The part of an entry after its operation.
struct LineEnd<'a> {
    value: Form<'a>,
    /// Whether an error follows the value, or stands in its place.
    has_error: bool,
}

fn parse_line_end(kind: EntryType, text: &str) -> Result<LineEnd<'_>, String> {
    let mut reader = Reader::new(text, Syntax::Edn);
    let value = match (reader.read(), kind) {
        (Ok(value), _) => value.unwrap_or(Form::Nil),
        // The log has an error message here, so the value does not matter.
        (Err(_), EntryType::Fail | EntryType::Info) => return Ok(LineEnd { value: Form::Nil, has_error: true }),
        (Err(Mistake { what, .. }), _) => return Err(what),
    };

    let after_value = reader.rest();
    let lacks_space = !after_value.is_empty() && !after_value.starts_with(is_space);
    if matches!(kind, EntryType::Invoke | EntryType::Ok) && lacks_space {
        let quote: String = after_value.chars().take(QUOTED_CHARS_MAX).collect();
        let hint = "if a spreadsheet added quotes, save the history as plain text";
        return Err(format!("expected a space before {quote}: {hint}"));
    }
    if split_at_type(after_value).is_some_and(|other| other.process.parse::<u64>().is_ok()) {
        return Err("two entries are on this line; put each on its own line".into());
    }

    let has_error = value == Form::Keyword("timed-out") || !after_value.chars().all(is_space);
    Ok(LineEnd { value, has_error })
}
