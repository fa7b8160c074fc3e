//! Records the change that each revision of etcd has made, and checks that all replies and all watches agree on it.

use crate::compat::Quirks;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_observe::client_line::etcd::{REVISIONS, WATCH};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most revisions that are kept of one gap in a watch. A wrong revision can be huge.
const GAP_MAX: usize = 1_000;

/// A key with the number in its value. A deleted key has no number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) key: String,
    pub(super) value: String,
    /// The size of the value with its padding.
    pub(super) bytes: usize,
}

impl Change {
    pub(super) fn new(key: String, value: &str) -> Self {
        Self { key, value: value.trim_end_matches('x').to_owned(), bytes: value.len() }
    }
}

#[derive(Debug, Default)]
pub(super) struct RevisionLog {
    quirks: Quirks,
    /// The highest revision in a reply.
    pub(super) highest: u64,
    /// Whether a reply has lacked a revision.
    pub(super) lacks_revision: bool,
    /// The first change of each revision, with whether only a watch has shown it.
    changes: BTreeMap<u64, (Change, bool)>,
    /// The revisions that a watch has passed without an event, each with its violation if there was a change.
    gaps: BTreeMap<u64, String>,
    /// The revisions of the client's own writes.
    written: BTreeSet<u64>,
    /// The revisions with more events than a write of the client has, each with its violation if it is such a write.
    crowded: BTreeMap<u64, String>,
    /// The reported compactions beyond all replies so far: the highest revision at that time, the compacted one, and the watch's name.
    compactions: Vec<(u64, u64, String)>,
    /// The violations that are not printed yet.
    pub(super) violations: Vec<(&'static str, String)>,
}

/// Parses a 64-bit number, which etcd's JSON encodes as a string.
pub(super) fn parse_number(value: &Value) -> Option<u64> {
    value.as_str().and_then(|text| text.parse().ok()).or_else(|| value.as_u64())
}

/// Returns the revision and the change of a key with its value.
pub(super) fn parse_change(pair: &Value) -> Option<(u64, Change)> {
    let text =
        |name: &str| String::from_utf8(BASE64_STANDARD.decode(pair[name].as_str().unwrap_or_default()).ok()?).ok();
    Some((parse_number(&pair["mod_revision"])?, Change::new(text("key")?, &text("value")?)))
}

pub(super) fn describe_change(Change { key, value, .. }: &Change) -> String {
    if value.is_empty() { format!("the deletion of {key}") } else { format!("{key} = {value}") }
}

impl RevisionLog {
    pub(super) fn new(quirks: Quirks) -> Self {
        Self { quirks, ..Self::default() }
    }

    pub(super) fn is_strict(&self) -> bool {
        !self.quirks.lax_etcd_checks
    }

    /// Returns the number of known changes.
    pub(super) fn change_count(&self) -> usize {
        self.changes.len()
    }

    /// Returns the revision of the last known change, or 0.
    pub(super) fn last_change(&self) -> u64 {
        self.changes.last_key_value().map_or(0, |(revision, _)| *revision)
    }

    /// Takes the reply to a request that began when `floor` was the highest revision. The request has read a pair of a key and its
    /// value, and may have made a change.
    pub(super) fn record_reply(
        &mut self,
        server: u32,
        request: &str,
        floor: u64,
        body: &Value,
        read: &Value,
        written: Option<Change>,
    ) {
        let Some(revision) = parse_number(&body["header"]["revision"]) else {
            self.lacks_revision |= body["header"].is_object();
            return;
        };
        if revision < floor + u64::from(written.is_some()) {
            let what = format!("S{server} answers a {request} with revision {revision}, after a reply with {floor}");
            self.violations.push((REVISIONS, what));
        }
        self.highest = self.highest.max(revision);
        // A request with a higher floor began after the report of the compaction.
        for (_, compacted, who) in self.compactions.extract_if(.., |(known, ..)| floor > *known) {
            if revision < compacted {
                let what =
                    format!("{who} reports a compaction at revision {compacted}, but a later reply has {revision}");
                self.violations.push((WATCH, what));
            }
        }
        if written.is_some() {
            self.written.insert(revision);
            self.violations.extend(self.crowded.remove(&revision).map(|what| (WATCH, what)));
        }
        for (revision, change) in parse_change(read).into_iter().chain(written.map(|change| (revision, change))) {
            self.record_change(&format!("S{server}"), false, revision, &change);
        }
    }

    /// A server or a watch shows the change of a revision.
    pub(super) fn record_change(&mut self, who: &str, is_watch: bool, revision: u64, change: &Change) {
        self.violations
            .extend(self.gaps.remove(&revision).map(|what| (WATCH, format!("{what}, {}", describe_change(change)))));
        let is_strict = self.is_strict();
        let (known, is_of_watch) = self.changes.entry(revision).or_insert_with(|| (change.clone(), is_watch));
        let has_same_number = (&known.key, &known.value) == (&change.key, &change.value);
        if !has_same_number || is_strict && known.bytes != change.bytes {
            let describe_change = |one: &Change| {
                if has_same_number {
                    format!("{} with {} bytes", describe_change(one), one.bytes)
                } else {
                    describe_change(one)
                }
            };
            let (source, property) = match (*is_of_watch, is_watch) {
                (true, _) => ("a watch", WATCH),
                (false, true) => ("a reply", WATCH),
                (false, false) => ("an earlier reply", REVISIONS),
            };
            let what = format!(
                "{who} has {} for revision {revision}, but {source} has {}",
                describe_change(change),
                describe_change(known)
            );
            self.violations.push((property, what));
        }
    }

    /// A watch has a further change in a revision. Only a transaction of another program can have it.
    pub(super) fn record_extra_change(&mut self, who: &str, revision: u64, change: &Change) {
        let what =
            format!("{who} delivers {} in revision {revision}, whose write did not do that", describe_change(change));
        if self.written.contains(&revision) {
            self.violations.push((WATCH, what));
        } else {
            self.crowded.insert(revision, what);
        }
    }

    /// A watch reports a compaction. Only a revision that exists can be compacted.
    pub(super) fn record_compaction(&mut self, who: &str, revision: u64) {
        if self.is_strict() && revision > self.highest {
            self.compactions.push((self.highest, revision, who.to_owned()));
        }
    }

    /// Records that a watch has passed revisions without an event. `how` is the verb for the violation's text, such as "passes".
    pub(super) fn record_gap(&mut self, who: &str, revisions: Range<u64>, how: &str) {
        for revision in revisions.take(GAP_MAX) {
            let what = format!("{who} {how} revision {revision} without its change");
            match self.changes.get(&revision) {
                Some((change, _)) => self.violations.push((WATCH, format!("{what}, {}", describe_change(change)))),
                None => drop(self.gaps.entry(revision).or_insert(what)),
            }
        }
    }

    /// Returns the violated properties.
    #[cfg(test)]
    pub(super) fn violated(&self) -> Vec<&'static str> {
        let mut all = Vec::from_iter(self.violations.iter().map(|(property, _)| *property));
        all.dedup();
        all
    }

    /// Takes the replies to writes of the values 1, 2 and so on.
    #[cfg(test)]
    pub(super) fn write(&mut self, revisions: &[u64]) {
        for (value, revision) in (1..).zip(revisions) {
            let body = serde_json::json!({ "header": { "revision": revision.to_string() } });
            self.record_reply(
                1,
                "write",
                self.highest,
                &body,
                &Value::Null,
                Some(Change::new("k0".into(), &format!("{value}"))),
            );
        }
    }
}

/// Returns a key with its value, as etcd has it.
#[cfg(test)]
pub(super) fn pair(key: &str, value: &str, revision: u64) -> Value {
    let [key, value] = [key, value].map(|text| BASE64_STANDARD.encode(text));
    serde_json::json!({ "key": key, "value": value, "mod_revision": revision.to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_write_has_a_higher_revision() {
        for (written, violated) in [([2, 5], &[][..]), ([5, 2], &[REVISIONS]), ([2, 2], &[REVISIONS])] {
            let mut revisions = RevisionLog::default();
            revisions.write(&written);
            assert_eq!(revisions.violated(), violated);
        }
    }
}
