//! Reads a history from the lines of Jepsen's log or of its `history.txt`, such as `INFO jepsen.util - 0  :invoke  :write  1`.

use super::entry::{Entries, Entry, EntryType, OPERATION_NAMES, Process, is_nemesis};
use super::form::{Form, Mistake, Reader, Syntax, is_space};

/// Reads the entries of a log, and skips its other lines.
pub(super) fn lines(text: &str) -> Result<Entries<'_>, Mistake> {
    let mut found = Entries::default();
    let lines = text.split('\n').flat_map(|line| line.strip_suffix('\r').unwrap_or(line).split('\r'));
    for (line, text) in (1..).zip(lines) {
        if text.trim_start_matches(is_space).chars().next().is_none_or(|first| ";#".contains(first)) {
            continue;
        }
        let Some(EntryLine { before, process, kind, rest }) = entry_line(text) else {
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
                let fail_means_mismatch = unexplained && is_old(before);
                found.entries.push(Entry {
                    line,
                    process,
                    kind,
                    f,
                    key: None,
                    value,
                    fail_means_mismatch,
                    mismatch: None,
                    time: None,
                    index: None,
                });
                continue;
            }
            (Ok(_), None) => format!("expected an operation after {}, for example :read", kind.keyword()),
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
    OPERATION_NAMES.split(", ").any(|known| known == word)
}

/// Returns the mistake in a line that has an operation, but lacks a process or a valid type before it.
fn damaged(line: &str) -> Option<String> {
    let words = Vec::from_iter([""].into_iter().chain(line.split(is_space).filter(|word| !word.is_empty())));
    let is_damaged = |three: &&[&str]| {
        let (has_process, has_type) = (three[0].parse::<u64>().is_ok(), EntryType::parse(three[1]).is_some());
        match three[2].strip_prefix(':') {
            Some(f) => is_operation(f) && (has_type || has_process && three[1].starts_with(':') && three[1] != ":f"),
            None => is_operation(three[2]) && has_type && has_process,
        }
    };
    let found = words.windows(3).find(is_damaged)?.join(" ");
    Some(format!("expected a process, a type and an operation, for example 0 :ok :read, but found {}", found.trim()))
}

/// A line that looks like an entry: `... 0  :invoke  :write  1`.
struct EntryLine<'a> {
    before: &'a str,
    process: &'a str,
    kind: EntryType,
    rest: &'a str,
}

fn entry_line(line: &str) -> Option<EntryLine<'_>> {
    let (mut before, mut process, mut rest) = ("", "", line);
    loop {
        let (word, after) = first_word(rest);
        if word.is_empty() {
            return None;
        }
        // A map that is printed over several lines has `:type :invoke` in one of them.
        let is_kind = word.starts_with(':') && !["", ":type"].contains(&process);
        if is_kind && let Some(kind) = EntryType::parse(word) {
            return Some(EntryLine { before, process, kind, rest: after });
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
    if entry_line(after).is_some_and(|other| other.process.parse::<u64>().is_ok()) {
        return Err("two entries are on this line; put each on its own line".into());
    }
    let unexplained = value != Form::Keyword("timed-out") && after.trim_matches(is_space).is_empty();
    Ok((value, unexplained))
}
