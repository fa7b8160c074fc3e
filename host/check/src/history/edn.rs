//! Histories as text: reads many formats, and writes the format of Jepsen.
//!
//! ```text
//! {:process 0, :type :invoke, :f :write, :value ["x" 3]}
//! {:process 0, :type :ok, :f :write, :value ["x" 3]}
//! {:process 1, :type :invoke, :f :read, :value ["x" nil]}
//! {:process 1, :type :ok, :f :read, :value ["x" 3]}
//! ```
//!
//! `docs/histories.md` lists the formats, and the meaning of each entry.

use super::collections::Collections;
use super::linearizability::Initial;
use super::scope::{LeftOut, Model};
use super::{Answer, Call, History, Operation, collections, entry, form, log_lines, maps, pairing, porcupine, times};
use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::entry::Mismatch;
pub use super::form::Mistake;
pub use super::times::Order;

/// A history, with the lines of its places.
#[derive(Clone, Debug, Default)]
pub struct Recorded {
    /// The history.
    pub history: History,
    /// The operations that did not happen.
    failed: Vec<Operation>,
    /// The line of each entry, from 1; places of the history count entries, from 1.
    lines: Vec<u64>,
    is_ours: bool,
    initial: Initial,
    order: Order,
    ignored: Option<(u64, Mistake)>,
    left_out: LeftOut,
    pub(super) has_versions: bool,
    pub(super) collections: Collections,
}

impl Recorded {
    /// Wraps the history of a run.
    #[doc(hidden)]
    #[must_use]
    pub fn of_run(history: History) -> Self {
        Self { history, is_ours: true, ..Self::default() }
    }

    #[doc(hidden)]
    #[must_use]
    pub fn left_out(&self) -> &LeftOut {
        &self.left_out
    }

    /// Returns the first value of the key of an operation, if its model has one.
    pub(super) fn fixed_initial(&self, operation: &Operation) -> Option<Initial> {
        match self.collections.models.get(usize::try_from(operation.asked).ok()?.checked_sub(1)?)? {
            Model::Register | Model::VersionedRegister => None,
            Model::Set | Model::List | Model::Queue => Some(Initial::Absent),
            Model::Lock => Some(Initial::Value(collections::FREE.into())),
        }
    }

    /// The name of a place of the history: its line, or its number among the entries if several share a line.
    #[must_use]
    pub fn place(&self, place: u64) -> String {
        match self.line(place) {
            Some(line) => format!("line {line}"),
            None => format!("entry {place}"),
        }
    }

    /// The line of a place of the history; `None` if several entries share a line.
    #[must_use]
    pub fn line(&self, place: u64) -> Option<u64> {
        self.lines.get(usize::try_from(place).ok()?.checked_sub(1)?).copied()
    }

    /// The operations that did not happen, in the order of their requests.
    #[must_use]
    pub fn failed(&self) -> &[Operation] {
        &self.failed
    }

    /// Whether raftbox recorded the history. Then every key was absent at first.
    #[must_use]
    pub fn is_ours(&self) -> bool {
        self.is_ours
    }

    /// The value of each key before the first operation, as far as the history shows it. Collections are empty at first.
    #[must_use]
    pub fn initial(&self) -> &Initial {
        &self.initial
    }

    /// The order in which the entries were read.
    #[must_use]
    pub fn order(&self) -> Order {
        self.order
    }

    /// The number of ignored lines that look like entries, and the mistake in the first of them.
    #[must_use]
    pub fn ignored(&self) -> Option<(u64, &Mistake)> {
        self.ignored.as_ref().map(|(count, first)| (*count, first))
    }
}

/// The beginning of each history that [`write()`] returns.
pub const MARK: &str = "{:source :raftbox, ";

/// Whether a text begins like a history that [`write()`] returned, in this release or in 0.1.0. The latter began with
/// `{:index 0, :time 0, :process 0, `; Jepsen writes the type before the process.
#[must_use]
pub fn is_written_by_raftbox(text: &str) -> bool {
    let after_time = text
        .strip_prefix("{:index 0, :time ")
        .map(|time| time.trim_start_matches(|digit: char| digit.is_ascii_digit()));
    text.starts_with(MARK) || after_time.is_some_and(|rest| rest.starts_with(", :process "))
}

/// Reads a single value, such as the first one of each key. `nil` means no value, and a text needs no quotes.
///
/// # Errors
/// None: each text is a value.
pub fn value(text: &str) -> Result<Option<Vec<u8>>, String> {
    let mut reader = form::Reader::new(text, form::Syntax::Edn);
    match reader.read() {
        Ok(Some(form)) if reader.peek().is_none() => Ok(pairing::held(&form)),
        _ => Ok(Some(text.as_bytes().to_vec())),
    }
}

/// Reads a history, in the order of its entries.
///
/// # Errors
/// The first mistake.
pub fn parse(text: &str) -> Result<Recorded, Mistake> {
    read(entries(text)?, is_written_by_raftbox(text), Order::AsWritten, Mismatch::Certain)
}

/// Reads a history, and sorts its entries if their times contradict their [order](Recorded::order).
///
/// # Errors
/// The first mistake.
pub fn parse_by_time(text: &str) -> Result<Recorded, Mistake> {
    let mut found = entries(text)?;
    if let Some([_, (line, time)]) = found.unreadable_times.windows(2).find(|two| two[1].1 < two[0].1) {
        let what = "expected a number from 0, or a time in UTC such as \"2026-01-01T10:00:00.25Z\"";
        return Err(Mistake { line: *line, what: format!("the time seems to go back to {time}; {what}") });
    }
    let order = times::order(&mut found.entries);
    read(found, is_written_by_raftbox(text), order, Mismatch::Certain)
}

/// Reads the lines of JSON that programs have printed. The page calls only this reader, and so does not load the others.
#[doc(hidden)]
pub fn parse_printed(text: &str) -> Result<Recorded, Mistake> {
    parse_printed_trusting(text, Mismatch::Certain)
}

/// Does the same, and judges the failures whose mismatch is at least as sure as `trusted`. Others say nothing.
pub(crate) fn parse_printed_trusting(text: &str, trusted: Mismatch) -> Result<Recorded, Mistake> {
    read(maps::values(text, form::Syntax::Json)?, false, Order::AsWritten, trusted)
}

/// Returns the process and the type of each entry in such a line. An unreadable line has none.
pub(crate) fn printed_entry_types(line: &str) -> impl Iterator<Item = (entry::Process<'static>, entry::EntryType)> {
    let entries = maps::values(line, form::Syntax::Json).unwrap_or_default().entries;
    entries.into_iter().map(|entry| (entry.process.into_owned(), entry.kind))
}

/// Reads all entries of a text, in any format.
fn entries(text: &str) -> Result<entry::Entries<'_>, Mistake> {
    let Some(syntax) = maps::syntax(text) else { return log_lines::lines(text) };
    let mut found = maps::values(text, syntax)?;
    if !found.operations.is_empty() {
        porcupine::convert(&mut found)?;
    }
    Ok(found)
}

fn read(found: entry::Entries<'_>, is_ours: bool, order: Order, trusted: Mismatch) -> Result<Recorded, Mistake> {
    let entry::Entries { mut entries, ignored, are_pairs, has_versions, mut left_out, .. } = found;
    if entries.is_empty() {
        let nothing = Mistake { line: 1, what: "found no operation of any process".into() };
        return Err(ignored.map_or(nothing, |(_, first)| first));
    }
    let mut has_lists = false;
    for entry in &mut entries {
        has_lists |= collections::unwrap_transaction(entry)?;
        // raftbox leaves out operations without effect, so a failed compare-and-set found another value.
        entry.fail_means_mismatch |= is_ours;
    }
    let mut lines: Vec<u64> = entries.iter().map(|entry| entry.line).collect();
    let has_own_lines = || BTreeSet::from_iter(&lines).len() == lines.len() >> u8::from(are_pairs);
    if !lines.is_sorted_by(|one, next| one < next) && !has_own_lines() {
        lines.clear();
    }
    let pairs = pairing::pairs(&mut entries, &mut left_out).map_err(|mut mistake| {
        if let Some((_, first)) = ignored.as_ref().filter(|(_, first)| first.line < mistake.line) {
            mistake.what = format!("{}; line {} was ignored: {}", mistake.what, first.line, first.what);
        }
        mistake
    })?;
    if !is_ours {
        left_out.quoted_numbers = entry::count_quoted_numbers(&entries);
    }
    let collections = collections::rewrite(&mut entries, &pairs, has_lists)?;
    for entry in &mut entries {
        entry.fail_means_mismatch |= entry.mismatch.is_some_and(|mismatch| mismatch <= trusted);
    }
    let (mut history, failed) = pairing::history(&entries, &pairs)?;
    if !is_ours {
        pairing::drop_echoes(&mut history.operations, &mut left_out);
    }
    let initial = if is_ours || has_versions { Initial::Absent } else { Initial::Unknown };
    let recorded =
        Recorded { history, failed, lines, is_ours, initial, order, ignored, left_out, has_versions, collections };
    let mut fixed = recorded.history.operations.iter().map(|operation| recorded.fixed_initial(operation));
    Ok(match fixed.next().filter(|first| fixed.all(|other| other == *first)) {
        Some(Some(initial)) => Recorded { initial, ..recorded },
        _ => recorded,
    })
}

/// A value as text, or nothing.
fn held(value: Option<&[u8]>) -> String {
    value.map_or_else(|| "nil".into(), |value| form::quoted(&String::from_utf8_lossy(value)))
}

/// Writes a history as Jepsen does, an entry a line; `time` returns the time of a place of it, in nanoseconds.
#[must_use]
pub fn write(history: &History, time: impl Fn(u64) -> u64) -> String {
    let mut entries: Vec<(u64, usize, &str, String)> = Vec::new();
    for (number, operation) in history.operations.iter().enumerate() {
        let asks = match &operation.call {
            Call::Get | Call::Delete => held(None),
            Call::Put(value) | Call::Append(value) => held(Some(value)),
            Call::CompareAndSet(old, new) => format!("[{} {}]", held(old.as_deref()), held(Some(new))),
            Call::Increment(by) => by.to_string(),
        };
        entries.push((operation.asked, number, "invoke", asks.clone()));
        entries.push(match &operation.answered {
            Some((at, Answer::Value(value))) => (*at, number, "ok", held(value.as_deref())),
            Some((at, Answer::Length(length))) => (*at, number, "ok", length.to_string()),
            Some((at, Answer::Number(sum))) => (*at, number, "ok", sum.to_string()),
            Some((at, Answer::Swapped(false))) => (*at, number, "fail", asks),
            Some((at, Answer::Done | Answer::Swapped(true))) => (*at, number, "ok", asks),
            None => (u64::MAX, number, "info", asks),
        });
    }
    entries.sort_by_key(|(place, number, ..)| (*place, *number));
    let last = entries.iter().rev().find(|(place, ..)| *place != u64::MAX).map_or(0, |(place, ..)| time(*place));
    let mut lines = String::new();
    for (index, (place, number, kind, value)) in entries.into_iter().enumerate() {
        let Operation { process, key, call, .. } = &history.operations[number];
        let f = match call {
            Call::Get => "read",
            Call::Put(_) => "write",
            Call::Delete => "delete",
            Call::CompareAndSet(..) => "cas",
            Call::Append(_) => "append",
            Call::Increment(_) => "increment",
        };
        let source = if index == 0 { ":source :raftbox, " } else { "" };
        let (key, time) = (held(Some(key)), if place == u64::MAX { last } else { time(place) });
        writeln!(
            lines,
            "{{{source}:index {index}, :time {time}, :type :{kind}, :process {process}, :f :{f}, :value [{key} {value}]}}"
        )
        .expect("a string takes everything");
    }
    lines
}
