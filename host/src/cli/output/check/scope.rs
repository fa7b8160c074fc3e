//! Describes the parts of a history that `raftbox check` has judged, and those that it has left out.

use crate::cli::results::history::{Outcome, outcome};
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::scope::{LeftOut, Model, Object};
use raftbox_check::history::shown;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The most keys or fields that the text names.
const NAMES_MAX: usize = 5;

pub(crate) struct HistoryScope<'a> {
    /// The number of keys of each model that answers test. Empty without a verdict.
    pub(crate) judged: BTreeMap<Model, usize>,
    untested: Vec<&'a [u8]>,
    pub(crate) left_out: &'a LeftOut,
}

impl<'a> HistoryScope<'a> {
    pub(crate) fn new(judgement: &'a Judgement<'_>, left_out: &'a LeftOut) -> Self {
        let (mut judged, mut untested) = (BTreeMap::new(), Vec::new());
        for Object { key, model, is_observed } in &judgement.objects {
            match is_observed {
                true => *judged.entry(*model).or_default() += 1,
                false => untested.push(&key[..]),
            }
        }
        if outcome(judgement) == Outcome::Inconclusive {
            judged.clear();
        }
        Self { judged, untested, left_out }
    }

    /// Returns the guarantee of a pass.
    pub(crate) fn guarantee(&self) -> &'static str {
        if self.judged.contains_key(&Model::Queue) {
            "linearizable if queues are unordered; FIFO order is not checked"
        } else {
            "linearizable"
        }
    }

    /// Returns the lines after the verdict. There are none for plain registers of which nothing is left out.
    pub(crate) fn lines(&self) -> Vec<String> {
        let count = |count: usize, one: &str, many: &str| {
            (count > 0).then(|| format!("{count} {}", if count == 1 { one } else { many }))
        };
        let named = |names: &[&[u8]], one, many| {
            let list = Vec::from_iter(names.iter().take(NAMES_MAX).map(|name| shown(name))).join(", ");
            let more = if names.len() > NAMES_MAX { ", …" } else { "" };
            count(names.len(), one, many).map(|count| format!("{count} ({list}{more})"))
        };
        let LeftOut { lines, nemesis, fields, values, absent_keys, quoted_numbers } = self.left_out;
        let left_out = vec![
            // If no key is tested, the verdict says so.
            named(&self.untested, "key that no answer tests", "keys that no answer tests")
                .filter(|_| !self.judged.is_empty()),
            named(&Vec::from_iter(fields.iter().map(String::as_bytes)), "field", "fields"),
            count(*values, "value in the answer to a write", "values in answers to writes"),
            count(*absent_keys, "read", "reads").map(|reads| {
                format!("{reads} that failed with :key-does-not-exist (to judge that, record :ok with nil)")
            }),
            count(*quoted_numbers, "number", "numbers").map(|numbers| {
                format!(
                    "the quotation marks around {numbers} in reads (values are compared as text, unlike in Knossos)"
                )
            }),
            count(*nemesis, "entry of a nemesis", "entries of a nemesis"),
            count(*lines, "line without an operation", "lines without an operation"),
        ];
        let is_plain = self.untested.is_empty() && self.judged.keys().all(|model| *model == Model::Register);
        let judged = self.judged.iter().map(|(model, keys)| count(*keys, model.name(), &format!("{}s", model.name())));
        let line = |(title, parts): (&str, Vec<Option<String>>)| {
            let parts = Vec::from_iter(parts.into_iter().flatten());
            (!parts.is_empty()).then(|| format!("{title}: {}", parts.join(", ")))
        };
        [("judged", judged.filter(|_| !is_plain).collect()), ("left out", left_out)]
            .into_iter()
            .filter_map(line)
            .collect()
    }

    /// Returns the fields `judged` and `left_out` for JSON.
    pub(crate) fn fields(&self) -> (BTreeMap<&'static str, usize>, Value) {
        let judged = self.judged.iter().map(|(model, keys)| (model.name(), *keys)).collect();
        let LeftOut { lines, nemesis, fields, values, absent_keys, quoted_numbers } = self.left_out;
        let keys = Vec::from_iter(self.untested.iter().map(|key| String::from_utf8_lossy(key)));
        let left_out = json!({
            "keys": keys, "fields": fields, "values": values, "nemesis": nemesis, "lines": lines,
            "absent_keys": absent_keys, "quoted_numbers": quoted_numbers,
        });
        (judged, left_out)
    }
}
