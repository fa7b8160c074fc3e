//! Records the change that each revision of etcd has made, and checks that all replies and watches agree on it.
//!
//! etcd numbers the changes of its store with *revisions*. The client learns of a change from the reply to its own
//! write, from a read, or from an event of a watch. These arrive in any order. So a doubtful event of a watch waits
//! here, with the text of its violation, until a reply proves it wrong:
//!
//! ```text
//! a watch jumps from revision 5 to 8      6 and 7 are suspected gaps: other programs' keys may have changed there
//! a write of k0 returns revision 7        violation: the watch has missed this change
//! a read has k0 = 9 from revision 7       violation, if that write had another value
//! ```
//!
//! Each violation names its property: `REVISIONS` if replies contradict each other, and `WATCH` if a watch is involved.

use crate::compat::Quirks;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_observe::client_line::etcd::{REVISIONS, WATCH};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The most revisions that are kept of one gap in a watch. A wrong revision can be huge.
const GAP_MAX: usize = 1_000;

/// The new value of a key. A value is a number, padded with `x`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) key: String,
    /// The number without its padding. It is empty for a deleted key.
    pub(super) value: String,
    /// The size of the value with its padding.
    pub(super) bytes: usize,
}

impl Change {
    pub(super) fn new(key: String, value: &str) -> Self {
        Self { key, value: value.trim_end_matches('x').to_owned(), bytes: value.len() }
    }
}

/// The way in which the client has learned of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Reply,
    Watch,
}

/// A watch has reported a compaction at a revision that no reply has had yet.
#[derive(Debug)]
struct SuspectedCompaction {
    compacted_revision: u64,
    /// The highest revision in a reply at that time.
    highest_revision: u64,
    /// The name of the watch, for messages.
    source: String,
}

#[derive(Debug, Default)]
pub(super) struct RevisionLog {
    quirks: Quirks,
    /// The highest revision in a reply.
    pub(super) highest: u64,
    /// Whether a reply has lacked a revision.
    pub(super) lacks_revision: bool,
    /// The first change that the client has seen for each revision.
    changes: BTreeMap<u64, (Change, Origin)>,
    /// The revisions of the client's own writes.
    own_writes: BTreeSet<u64>,

    /// The revisions that a watch has passed without an event. Each is a violation if it has a change.
    suspected_gaps: BTreeMap<u64, String>,
    /// The revisions for which a watch has delivered further events. Each is a violation if it is one of `own_writes`.
    suspected_extra_changes: BTreeMap<u64, String>,
    suspected_compactions: Vec<SuspectedCompaction>,
    /// The property and the text of each violation that is not printed yet.
    pub(super) violations: Vec<(&'static str, String)>,
}

/// Parses a 64-bit number, which etcd's JSON encodes as a string.
pub(super) fn parse_number(value: &Value) -> Option<u64> {
    value.as_str().and_then(|text| text.parse().ok()).or_else(|| value.as_u64())
}

/// Returns the revision and the change in a `KeyValue` of etcd, whose texts are in Base64.
pub(super) fn parse_change(key_value: &Value) -> Option<(u64, Change)> {
    let decode_field = |name: &str| {
        let bytes = BASE64_STANDARD.decode(key_value[name].as_str().unwrap_or_default()).ok()?;
        String::from_utf8(bytes).ok()
    };
    Some((parse_number(&key_value["mod_revision"])?, Change::new(decode_field("key")?, &decode_field("value")?)))
}

pub(super) fn describe_change(Change { key, value, .. }: &Change) -> String {
    if value.is_empty() { format!("the deletion of {key}") } else { format!("{key} = {value}") }
}

impl RevisionLog {
    pub(super) fn new(quirks: Quirks) -> Self {
        Self { quirks, ..Self::default() }
    }

    /// False only in saved runs of old releases, which check less.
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

    pub(super) fn add_violation(&mut self, property: &'static str, text: String) {
        self.violations.push((property, text));
    }

    /// Checks the `body` of a reply. Its request began when `revision_at_start` was the highest revision.
    ///
    /// `read` is the `KeyValue` that the request has read, or `null`. `written` is the change that it has made.
    pub(super) fn record_reply(
        &mut self,
        server: u32,
        request: &str,
        revision_at_start: u64,
        body: &Value,
        read: &Value,
        written: Option<Change>,
    ) {
        let Some(revision) = parse_number(&body["header"]["revision"]) else {
            self.lacks_revision |= body["header"].is_object();
            return;
        };

        // Revisions never go back, and each write gets a new one.
        let lowest_allowed = if written.is_some() { revision_at_start + 1 } else { revision_at_start };
        if revision < lowest_allowed {
            let text = format!(
                "S{server} answers a {request} with revision {revision}, after a reply with {revision_at_start}"
            );
            self.add_violation(REVISIONS, text);
        }
        self.highest = self.highest.max(revision);
        self.check_compactions(revision_at_start, revision);

        if written.is_some() {
            self.own_writes.insert(revision);
            if let Some(text) = self.suspected_extra_changes.remove(&revision) {
                self.add_violation(WATCH, text);
            }
        }
        if let Some((mod_revision, change)) = parse_change(read) {
            self.record_change(&format!("S{server}"), Origin::Reply, mod_revision, &change);
        }
        if let Some(change) = written {
            self.record_change(&format!("S{server}"), Origin::Reply, revision, &change);
        }
    }

    /// Checks the compactions that a watch reported before a request began. The `revision` in the reply to that request
    /// must be at least the compacted one.
    fn check_compactions(&mut self, revision_at_start: u64, revision: u64) {
        let is_earlier = |compaction: &mut SuspectedCompaction| compaction.highest_revision < revision_at_start;
        for SuspectedCompaction { compacted_revision, source, .. } in
            self.suspected_compactions.extract_if(.., is_earlier)
        {
            if revision < compacted_revision {
                let text = format!(
                    "{source} reports a compaction at revision {compacted_revision}, but a later reply has {revision}"
                );
                self.violations.push((WATCH, text));
            }
        }
    }

    /// Compares the change of a revision with the known one. `source` names the server or the watch, for messages.
    pub(super) fn record_change(&mut self, source: &str, origin: Origin, revision: u64, change: &Change) {
        if let Some(text) = self.suspected_gaps.remove(&revision) {
            self.add_violation(WATCH, format!("{text}, {}", describe_change(change)));
        }

        let compares_padding = self.is_strict();
        let (known, known_origin) = self.changes.entry(revision).or_insert_with(|| (change.clone(), origin));
        let has_same_number = known.key == change.key && known.value == change.value;
        if has_same_number && (known.bytes == change.bytes || !compares_padding) {
            return;
        }

        let describe = |change: &Change| {
            if has_same_number {
                format!("{} with {} bytes", describe_change(change), change.bytes)
            } else {
                describe_change(change)
            }
        };
        let (known_source, property) = match (*known_origin, origin) {
            (Origin::Watch, _) => ("a watch", WATCH),
            (Origin::Reply, Origin::Watch) => ("a reply", WATCH),
            (Origin::Reply, Origin::Reply) => ("an earlier reply", REVISIONS),
        };
        let text = format!(
            "{source} has {} for revision {revision}, but {known_source} has {}",
            describe(change),
            describe(known)
        );
        self.add_violation(property, text);
    }

    /// Records that a watch has a further change in a revision. Only a transaction of another program can cause that.
    pub(super) fn record_extra_change(&mut self, source: &str, revision: u64, change: &Change) {
        let text = format!(
            "{source} delivers {} in revision {revision}, whose write did not do that",
            describe_change(change)
        );
        if self.own_writes.contains(&revision) {
            self.add_violation(WATCH, text);
        } else {
            self.suspected_extra_changes.insert(revision, text);
        }
    }

    /// Records that a watch reports a compaction. Only a revision that exists can be compacted.
    pub(super) fn record_compaction(&mut self, source: &str, compacted_revision: u64) {
        if self.is_strict() && compacted_revision > self.highest {
            let compaction =
                SuspectedCompaction { compacted_revision, highest_revision: self.highest, source: source.to_owned() };
            self.suspected_compactions.push(compaction);
        }
    }

    /// Records that a watch has passed revisions without an event. `verb` is for the message, such as "passes".
    pub(super) fn record_gap(&mut self, source: &str, revisions: Range<u64>, verb: &str) {
        for revision in revisions.take(GAP_MAX) {
            let text = format!("{source} {verb} revision {revision} without its change");
            if let Some((change, _)) = self.changes.get(&revision) {
                self.add_violation(WATCH, format!("{text}, {}", describe_change(change)));
            } else {
                self.suspected_gaps.entry(revision).or_insert(text);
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

    /// Records one reply for each of these revisions. They answer writes of the values 1, 2 and so on to `k0`.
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
