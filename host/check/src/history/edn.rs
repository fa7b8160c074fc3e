//! Reads histories from text in many formats, and writes them in the format of Jepsen.
//!
//! The text has two *entries* for each operation, its request and its result. The *place* of an entry is its number
//! from 1, and serves as its time in the [`History`].
//!
//! ```text
//! {:process 0, :type :invoke, :f :write, :value ["x" 3]}
//! {:process 0, :type :ok, :f :write, :value ["x" 3]}
//! {:process 1, :type :invoke, :f :read, :value ["x" nil]}
//! {:process 1, :type :ok, :f :read, :value ["x" 3]}
//! ```
//!
//! `docs/uses/histories.md` lists the formats, and the meaning of each entry.

use super::collections::Collections;
use super::linearizability::Initial;
use super::promises::Promises;
use super::scope::{LeftOut, Model};
use super::transactions::reader::{self, Unreadable, needs_transactions};
use super::transactions::{Isolation, Transactions};
use super::{Answer, Call, History, Operation, collections, entry, form, log_lines, maps, pairing, porcupine, times};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::entry::{EntryType, Trust};
pub use super::form::Mistake;
pub use super::times::Order;

/// A history, with the lines of its places.
#[derive(Clone, Debug, Default)]
pub struct Recorded {
    /// The history. Of transactions, it has the projections onto single registers, if each must be linearizable.
    pub history: History,
    /// Set if the history has a transaction of several steps, or must keep a weaker level than linearizability.
    pub transactions: Option<Transactions>,
    /// The first entry for which raftbox has no model. The history is then empty.
    unsupported: Option<Mistake>,
    /// The operations that did not happen.
    failed: Vec<Operation>,
    /// The line number of each entry: that of place 1 is at index 0. It is empty if entries share lines.
    lines: Vec<u64>,
    is_ours: bool,
    initial: Initial,
    order: Order,
    ignored: Option<(u64, Mistake)>,
    left_out: LeftOut,
    pub(super) has_versions: bool,
    pub(super) collections: Collections,
    /// The time of the first request without any result.
    pub(crate) first_open_request: Option<u64>,
}

impl Recorded {
    /// Wraps the history of a run.
    #[must_use]
    pub fn of_run(history: History) -> Self {
        Self { history, is_ours: true, ..Self::default() }
    }

    fn read_transactions(
        &mut self,
        entries: Vec<entry::Entry<'_>>,
        pairs: &[pairing::Pair],
        isolation: Isolation,
    ) -> Result<(), Mistake> {
        let transactions = match reader::read(&entries, pairs, isolation) {
            Ok(transactions) => transactions,
            Err(Unreadable::Invalid(mistake)) => return Err(mistake),
            Err(Unreadable::Unsupported(mistake)) => {
                self.unsupported = Some(mistake);
                return Ok(());
            }
        };

        // A history can be large, and its projection needs the memory.
        drop(entries);
        if transactions.isolation.has_real_time() {
            (self.history, self.failed) = transactions.project();
        } else {
            self.left_out.mismatches = transactions.mismatch_count();
        }
        self.transactions = Some(transactions);
        Ok(())
    }

    /// Returns the parts of the file that are no part of the history.
    #[must_use]
    pub fn left_out(&self) -> &LeftOut {
        &self.left_out
    }

    /// Returns the first entry for which raftbox has no model. Such a history has no result.
    #[must_use]
    pub fn unsupported(&self) -> Option<&Mistake> {
        self.unsupported.as_ref()
    }

    /// Whether a key is a set, a list, a queue or a lock.
    pub(crate) fn has_collections(&self) -> bool {
        !self.collections.models.is_empty()
    }

    /// Returns the first value of the key of an operation, if its model has one.
    pub(super) fn fixed_initial(&self, operation: &Operation) -> Option<Initial> {
        let request_index = usize::try_from(operation.asked).ok()?.checked_sub(1)?;
        match self.collections.models.get(request_index)? {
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

    /// The value of each key before the first operation, as far as the history shows it. Collections are empty at
    /// first.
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
        Ok(Some(form)) if reader.peek().is_none() => Ok(pairing::value_bytes(&form)),
        _ => Ok(Some(text.as_bytes().to_vec())),
    }
}

/// Reads a history, in the order of its entries.
///
/// # Errors
/// The first mistake.
pub fn parse(text: &str) -> Result<Recorded, Mistake> {
    parse_for(text, Isolation::default())
}

/// Like [`parse`], for a check at this isolation level.
///
/// # Errors
/// The first mistake.
pub fn parse_for(text: &str, isolation: Isolation) -> Result<Recorded, Mistake> {
    let is_ours = is_written_by_raftbox(text);
    build(
        read_any_format(text)?,
        is_ours,
        Order::AsWritten,
        Trust::USUAL,
        Promises { isolation, ..Promises::default() },
    )
}

/// Reads a history, and sorts its entries if their times contradict their [order](Recorded::order).
///
/// # Errors
/// The first mistake.
pub fn parse_by_time(text: &str, isolation: Isolation) -> Result<Recorded, Mistake> {
    let mut parsed = read_any_format(text)?;
    // Times in an unknown format can only be compared as texts.
    if let Some([_, (line, time)]) = parsed.unreadable_times.windows(2).find(|pair| pair[1].1 < pair[0].1) {
        let what = "expected a number from 0, or a time in UTC such as \"2026-01-01T10:00:00.25Z\"";
        return Err(Mistake { line: *line, what: format!("the time seems to go back to {time}; {what}") });
    }
    let order = times::sort_if_needed(&mut parsed.entries);
    build(parsed, is_written_by_raftbox(text), order, Trust::USUAL, Promises { isolation, ..Promises::default() })
}

/// Reads the lines of JSON that programs have printed. The web page calls only this reader, so its WebAssembly module
/// needs no code for the other formats.
pub fn parse_printed(text: &str) -> Result<Recorded, Mistake> {
    parse_printed_trusting(text, Trust::USUAL, Promises::default())
}

/// Like [`parse_printed`], with more or less trust in the guesses of the client.
pub(crate) fn parse_printed_trusting(text: &str, trust: Trust<'_>, promises: Promises) -> Result<Recorded, Mistake> {
    let is_ours = false;
    build(maps::read_entries(text, form::Syntax::Json)?, is_ours, Order::AsWritten, trust, promises)
}

/// Returns each operation that has failed by an assumed status in printed lines, as its name and that status.
pub(crate) fn assumed_statuses(text: &str) -> BTreeSet<(String, u16)> {
    let entries = maps::read_entries(text, form::Syntax::Json).unwrap_or_default().entries;
    entries.iter().filter_map(|entry| entry.assumed_status.map(|status| (entry.f.to_string(), status))).collect()
}

/// Returns the process and the type of each entry in such a line. An unreadable line has none.
pub(crate) fn printed_entry_types(line: &str) -> impl Iterator<Item = (entry::Process<'static>, EntryType)> {
    let entries = maps::read_entries(line, form::Syntax::Json).unwrap_or_default().entries;
    entries.into_iter().map(|entry| (entry.process.into_owned(), entry.kind))
}

/// An operation in printed lines, whatever its model is.
#[derive(Clone, Debug)]
pub(crate) struct PrintedRequest {
    /// The line of the request.
    pub(crate) line: u64,
    pub(crate) result_line: Option<u64>,
    /// The numbers in its argument. A new value is the last one.
    pub(crate) numbers: Vec<String>,
    /// Whether its result says or assumes that it has found another value.
    pub(crate) is_mismatch: bool,
}

/// Returns the operations in printed lines, in the order of their requests.
pub(crate) fn printed_requests(text: &str) -> Vec<PrintedRequest> {
    let mut requests: Vec<PrintedRequest> = Vec::new();
    let mut open_by_process = BTreeMap::new();
    for entry in maps::read_entries(text, form::Syntax::Json).unwrap_or_default().entries {
        if entry.kind == EntryType::Invoke {
            open_by_process.insert(entry.process.into_owned(), requests.len());
            let numbers = numbers_in(&entry.value);
            requests.push(PrintedRequest { line: entry.line, result_line: None, numbers, is_mismatch: false });
        } else if let Some(index) = open_by_process.remove(&entry.process.into_owned()) {
            requests[index].result_line = Some(entry.line);
            requests[index].is_mismatch = entry.mismatch.is_some();
        }
    }
    requests
}

fn numbers_in(value: &form::Form<'_>) -> Vec<String> {
    match value {
        form::Form::Number(number) => vec![number.to_string()],
        form::Form::List(items) => items.iter().flat_map(numbers_in).collect(),
        _ => Vec::new(),
    }
}

/// Reads all entries of a text, in any format.
fn read_any_format(text: &str) -> Result<entry::Entries<'_>, Mistake> {
    let Some(syntax) = maps::detect_syntax(text) else { return log_lines::read_entries(text) };
    let mut parsed = maps::read_entries(text, syntax)?;
    if !parsed.operations.is_empty() {
        porcupine::convert(&mut parsed)?;
    }
    Ok(parsed)
}

/// Turns entries into a history. `is_ours` says whether raftbox has written them.
fn build(
    parsed: entry::Entries<'_>,
    is_ours: bool,
    order: Order,
    trust: Trust<'_>,
    promises: Promises,
) -> Result<Recorded, Mistake> {
    let isolation = promises.isolation;
    let entry::Entries { mut entries, ignored, are_pairs, has_versions, mut left_out, .. } = parsed;
    if entries.is_empty() {
        return Err(match ignored {
            Some((_, first_ignored)) => first_ignored,
            None => Mistake { line: 1, what: "found no operation of any process".into() },
        });
    }

    let has_transactions = !isolation.has_real_time() || entries.iter().any(needs_transactions);
    let mut has_list_transactions = false;
    for entry in &mut entries {
        has_list_transactions |= !has_transactions && collections::unwrap_transaction(entry);
        // raftbox leaves out operations without effect, so a failed compare-and-set found another value.
        entry.fail_means_mismatch |= is_ours;
        if entry.assumed_status.is_some_and(|status| trust.doubted_statuses.contains(&status)) {
            entry.kind = EntryType::Info;
        }
    }
    let lines = identifying_lines(&entries, are_pairs);

    let pairs = pairing::pair_entries(&mut entries, &mut left_out).map_err(|mut mistake| {
        // The other entry of the operation may be in an ignored line.
        if let Some((_, first)) = ignored.as_ref().filter(|(_, first)| first.line < mistake.line) {
            mistake.what = format!("{}; line {} was ignored: {}", mistake.what, first.line, first.what);
        }
        mistake
    })?;
    if !is_ours {
        left_out.quoted_numbers = entry::count_quoted_numbers(&entries);
    }

    let mut recorded = Recorded {
        lines,
        is_ours,
        initial: if is_ours || has_versions { Initial::Absent } else { Initial::Unknown },
        order,
        ignored,
        left_out,
        has_versions,
        first_open_request: pairs.iter().find(|pair| pair.ended.is_none()).map(|pair| pair.asked as u64 + 1),
        unsupported: pairs.iter().find_map(|pair| entries[pair.asked].check_is_supported().err()),
        ..Recorded::default()
    };
    if recorded.unsupported.is_some() {
        return Ok(recorded);
    }

    for entry in &mut entries {
        entry.fail_means_mismatch |= entry.mismatch.is_some_and(|mismatch| mismatch <= trust.mismatch);
    }
    if has_transactions {
        recorded.read_transactions(entries, &pairs, isolation)?;
        return Ok(recorded);
    }

    recorded.collections = collections::rewrite(&mut entries, &pairs, has_list_transactions, promises)?;
    (recorded.history, recorded.failed) = pairing::build_history(&entries, &pairs)?;
    if !is_ours {
        pairing::drop_echoes(&mut recorded.history.operations, &mut recorded.left_out);
    }
    if let Some(initial) = common_fixed_initial(&recorded) {
        recorded.initial = initial;
    }
    Ok(recorded)
}

/// Returns the line of each entry, or nothing if entries share lines. If they `are_pairs`, the two entries of an
/// operation always have one line.
fn identifying_lines(entries: &[entry::Entry<'_>], are_pairs: bool) -> Vec<u64> {
    let lines: Vec<u64> = entries.iter().map(|entry| entry.line).collect();
    let needed_count = if are_pairs { lines.len() / 2 } else { lines.len() };
    let are_rising = lines.is_sorted_by(|line, next| line < next);
    if are_rising || BTreeSet::from_iter(&lines).len() == needed_count { lines } else { Vec::new() }
}

/// Returns the first value of all keys, if their models prescribe the same one.
fn common_fixed_initial(recorded: &Recorded) -> Option<Initial> {
    let (first, others) = recorded.history.operations.split_first()?;
    let initial = recorded.fixed_initial(first)?;
    let is_common = others.iter().all(|operation| recorded.fixed_initial(operation).as_ref() == Some(&initial));
    if is_common { Some(initial) } else { None }
}

fn format_value(value: Option<&[u8]>) -> String {
    match value {
        Some(bytes) => form::quoted(&String::from_utf8_lossy(bytes)),
        None => "nil".into(),
    }
}

/// An entry that is about to be written.
struct OutputEntry {
    /// It is `u64::MAX` for the result of an operation without an answer, which comes last.
    place: u64,
    operation_index: usize,
    /// Its type: `invoke`, `ok`, `fail` or `info`.
    kind: &'static str,
    value: String,
}

/// Returns the two entries of each operation, in the order of the history.
fn output_entries(history: &History) -> Vec<OutputEntry> {
    let mut entries = Vec::new();
    for (operation_index, operation) in history.operations.iter().enumerate() {
        let argument = match &operation.call {
            Call::Get | Call::Delete => format_value(None),
            Call::Put(value) | Call::Append(value) => format_value(Some(value)),
            Call::CompareAndSet(old, new) => format!("[{} {}]", format_value(old.as_deref()), format_value(Some(new))),
            Call::Increment(amount) => amount.to_string(),
            Call::Transaction(_) => unreachable!("a history has only the projections of transactions"),
        };
        entries.push(OutputEntry { place: operation.asked, operation_index, kind: "invoke", value: argument.clone() });

        let (kind, value) = match &operation.answered {
            Some((_, Answer::Value(value))) => ("ok", format_value(value.as_deref())),
            Some((_, Answer::Length(length))) => ("ok", length.to_string()),
            Some((_, Answer::Number(sum))) => ("ok", sum.to_string()),
            Some((_, Answer::Swapped(false))) => ("fail", argument),
            Some((_, Answer::Done | Answer::Swapped(true) | Answer::Reads(_))) => ("ok", argument),
            None => ("info", argument),
        };
        entries.push(OutputEntry { place: operation.returned_at(), operation_index, kind, value });
    }
    entries.sort_by_key(|entry| (entry.place, entry.operation_index));
    entries
}

/// Writes a history as Jepsen does, one entry in each line. `time` returns the time of a place, in nanoseconds.
#[must_use]
pub fn write(history: &History, time: impl Fn(u64) -> u64) -> String {
    let entries = output_entries(history);
    let last_time = entries.iter().rfind(|entry| entry.place != u64::MAX).map_or(0, |entry| time(entry.place));

    let mut lines = String::new();
    for (index, OutputEntry { place, operation_index, kind, value }) in entries.into_iter().enumerate() {
        let Operation { process, key, call, .. } = &history.operations[operation_index];
        let f = match call {
            Call::Get => "read",
            Call::Put(_) => "write",
            Call::Delete => "delete",
            Call::CompareAndSet(..) => "cas",
            Call::Append(_) => "append",
            Call::Increment(_) => "increment",
            Call::Transaction(_) => "txn",
        };
        let source = if index == 0 { ":source :raftbox, " } else { "" };
        let key = format_value(Some(key));
        let time = if place == u64::MAX { last_time } else { time(place) };
        writeln!(
            lines,
            "{{{source}:index {index}, :time {time}, :type :{kind}, :process {process}, :f :{f}, :value [{key} {value}]}}"
        )
        .expect("a string takes everything");
    }
    lines
}
