//! Describes the parts of a *history*, the calls and replies of all clients, that `raftbox check` has judged or left
//! out.
//!
//! Each key of a history has a *model*: the data type that its operations imply, such as a register or a set. A key
//! counts as tested if at least one answer shows its value. The text has up to two lines:
//!
//! ```text
//! judged: 2 registers, 1 set
//! left out: 1 key that no answer tests (x), 12 entries of a nemesis
//! ```
//!
//! A *nemesis* is the process with which Jepsen injects faults.

use crate::cli::results::history::{Outcome, outcome};
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::scope::{LeftOut, Model, Object};
use raftbox_check::history::shown;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The most keys or fields that the text names.
const NAMES_MAX: usize = 5;

pub(crate) struct HistoryScope<'a> {
    /// The number of tested keys of each model. Empty without a verdict.
    pub(crate) judged: BTreeMap<Model, usize>,
    /// The keys whose value no answer shows.
    untested: Vec<&'a [u8]>,
    pub(crate) left_out: &'a LeftOut,
}

impl<'a> HistoryScope<'a> {
    pub(crate) fn new(judgement: &'a Judgement<'_>, left_out: &'a LeftOut) -> Self {
        let mut judged = BTreeMap::new();
        let mut untested = Vec::new();
        for Object { key, model, is_observed } in &judgement.objects {
            if *is_observed {
                *judged.entry(*model).or_default() += 1;
            } else {
                untested.push(&key[..]);
            }
        }

        if outcome(judgement) == Outcome::Inconclusive {
            judged.clear();
        }
        Self { judged, untested, left_out }
    }

    /// Returns the guarantee of a pass.
    pub(crate) fn guarantee(&self, promise: &'static str) -> &'static str {
        if self.judged.contains_key(&Model::Queue) {
            "linearizable if queues are unordered; FIFO order is not checked"
        } else {
            promise
        }
    }

    /// Returns the lines after the verdict. There are none for plain registers of which nothing is left out.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (title, parts) in [("judged", self.describe_judged()), ("left out", self.describe_left_out())] {
            if !parts.is_empty() {
                lines.push(format!("{title}: {}", parts.join(", ")));
            }
        }
        lines
    }

    fn describe_judged(&self) -> Vec<String> {
        let has_only_tested_registers =
            self.untested.is_empty() && self.judged.keys().all(|model| *model == Model::Register);
        if has_only_tested_registers {
            return Vec::new();
        }

        let mut parts = Vec::new();
        for (model, key_count) in &self.judged {
            parts.extend(format_count(*key_count, model.name(), &format!("{}s", model.name())));
        }
        parts
    }

    fn describe_left_out(&self) -> Vec<String> {
        let LeftOut { lines, nemesis, fields, values, absent_keys, quoted_numbers, mismatches } = self.left_out;
        let mut parts = Vec::new();

        // If no key is tested, the verdict says so.
        if !self.judged.is_empty() {
            parts.extend(format_names(&self.untested, "key that no answer tests", "keys that no answer tests"));
        }
        let field_names = Vec::from_iter(fields.iter().map(String::as_bytes));
        parts.extend(format_names(&field_names, "field", "fields"));
        parts.extend(format_count(*values, "value in the answer to a write", "values in answers to writes"));

        if let Some(reads) = format_count(*absent_keys, "read", "reads") {
            parts.push(format!("{reads} that failed with :key-does-not-exist (to judge that, record :ok with nil)"));
        }
        if let Some(numbers) = format_count(*quoted_numbers, "number", "numbers") {
            parts.push(format!(
                "the quotation marks around {numbers} in reads (values are compared as text, unlike in Knossos)"
            ));
        }

        parts.extend(format_count(*mismatches, "mismatch of a cas", "mismatches of a cas"));
        parts.extend(format_count(*nemesis, "entry of a nemesis", "entries of a nemesis"));
        parts.extend(format_count(*lines, "line without an operation", "lines without an operation"));
        parts
    }

    /// Returns the fields `judged` and `left_out` for JSON.
    pub(crate) fn fields(&self) -> (BTreeMap<&'static str, usize>, Value) {
        let judged = self.judged.iter().map(|(model, keys)| (model.name(), *keys)).collect();
        let LeftOut { lines, nemesis, fields, values, absent_keys, quoted_numbers, mismatches } = self.left_out;
        let keys = Vec::from_iter(self.untested.iter().map(|key| String::from_utf8_lossy(key)));
        let mut left_out = json!({
            "keys": keys, "fields": fields, "values": values, "nemesis": nemesis, "lines": lines,
            "absent_keys": absent_keys, "quoted_numbers": quoted_numbers,
        });
        if *mismatches > 0 {
            left_out["mismatches"] = json!(mismatches);
        }
        (judged, left_out)
    }
}

/// Returns a text such as `2 fields`, or `None` for zero.
fn format_count(count: usize, singular: &str, plural: &str) -> Option<String> {
    match count {
        0 => None,
        1 => Some(format!("1 {singular}")),
        _ => Some(format!("{count} {plural}")),
    }
}

/// Returns a count with the first names, such as `2 fields (a, b)`, or `None` if there are no names.
fn format_names(names: &[&[u8]], singular: &str, plural: &str) -> Option<String> {
    let count = format_count(names.len(), singular, plural)?;
    let list = Vec::from_iter(names.iter().take(NAMES_MAX).map(|name| shown(name))).join(", ");
    let more = if names.len() > NAMES_MAX { ", …" } else { "" };
    Some(format!("{count} ({list}{more})"))
}
