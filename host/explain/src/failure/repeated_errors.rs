//! Finds the errors that servers print again and again while the cluster makes no progress.
//!
//! Such a line often names the cause, and its first occurrence shows when the trouble began. Lines count as the same
//! error if they differ only in words with digits, such as times, indexes and addresses.

use super::chain::{Chain, quote_output, reports_problem};
use super::quotation::gist;
use crate::account_line::{ActionKind, Line};
use crate::evidence::Output;
use crate::phrases::node_names;
use crate::story::seconds;
use raftbox_event::{EventNumber, NodeId};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most errors that the explanation of a failure quotes.
const ERRORS_MAX: usize = 2;

/// The lines of one error, in the order of the run.
struct RepeatedError<'a> {
    lines: Vec<&'a Output>,
}

impl RepeatedError<'_> {
    fn servers(&self) -> BTreeSet<NodeId> {
        self.lines.iter().map(|line| line.node).collect()
    }

    fn to_line(&self, last: &Output) -> Line {
        let count = self.lines.len();
        let servers = node_names(&self.servers());
        let clause = format!("printed {count} times by {servers}, from here to {}", seconds(last.moment.at));
        quote_output(self.lines[0]).with_clauses([clause]).with_action(ActionKind::Log)
    }
}

/// Returns a text with `#` in place of each word that has a digit.
fn without_numbers(text: &str) -> String {
    let mut kept = String::new();
    for piece in text.split_inclusive(|letter: char| !letter.is_alphanumeric()) {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        kept += if word.contains(|letter: char| letter.is_ascii_digit()) { "#" } else { word };
        kept += &piece[word.len()..];
    }
    kept
}

/// Adds the commonest errors of some servers, among those that they still print in the second half of the standstill.
/// Returns the servers that print them.
pub(super) fn add(chain: &mut Chain<'_>, servers: &[NodeId], events: &Range<EventNumber>) -> BTreeSet<NodeId> {
    let mut by_text: BTreeMap<String, RepeatedError<'_>> = BTreeMap::new();
    for node in servers {
        for line in chain.output(*node, events).filter(|line| reports_problem(line)) {
            let error = by_text.entry(without_numbers(&gist(&line.text)));
            error.or_insert(RepeatedError { lines: Vec::new() }).lines.push(line);
        }
    }

    // Keep an error only if it repeats, and still occurs after `samples.since`, the middle of the standstill. One that
    // has ended with the faults explains nothing.
    let mut lasting = Vec::new();
    for mut error in by_text.into_values() {
        error.lines.sort_by_key(|line| line.moment);
        if let [_, .., last] = error.lines[..]
            && last.moment.at >= chain.samples.since
        {
            lasting.push((error, last));
        }
    }
    lasting.sort_by_key(|(error, _)| Reverse(error.lines.len()));
    lasting.truncate(ERRORS_MAX);

    chain.add(lasting.iter().map(|(error, last)| error.to_line(last)));
    lasting.iter().flat_map(|(error, _)| error.servers()).collect()
}

#[cfg(test)]
mod tests {
    use super::without_numbers;

    #[test]
    fn only_words_with_digits_are_ignored() {
        assert_eq!(without_numbers("12:01 error: no address of s3 (0x1f)"), "#:# error: no address of # (#)");
        assert_ne!(without_numbers("error: no address"), without_numbers("error: no leader"));
    }
}
