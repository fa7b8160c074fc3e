//! Counts the steps of Raft and the answers to clients that the checker of each property has examined, for each Raft
//! group.
//!
//! A property that holds proves nothing if its checker saw nothing. With several groups, one can be busy while another
//! has no commit at all. The report of a search then names the difference:
//!
//! ```text
//! group   election-safety   log-matching
//! a       4                 120
//! b       2                 0              not judged in the group b: log-matching
//! ```

use raftbox_check::Ruling;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The most groups that the text names.
const GROUPS_NAMED_MAX: usize = 3;

/// The counts by group and property. The empty name stands for the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Examined(BTreeMap<String, BTreeMap<String, u64>>);

impl Examined {
    /// Adds the evidence of a property that has held or was violated.
    pub(super) fn add_ruling(&mut self, ruling: &Ruling) {
        for (group, count) in &ruling.examined {
            self.add(group, ruling.property, *count);
        }
    }

    fn add(&mut self, group: &str, property: &str, count: u64) {
        let total = self.0.entry(group.to_owned()).or_default().entry(property.to_owned()).or_default();
        *total = total.saturating_add(count);
    }

    pub(super) fn merge(&mut self, other: &Self) {
        for (group, counts) in &other.0 {
            for (property, count) in counts {
                self.add(group, property, *count);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the checker of a property has had all that it needs in some run, even if it then found nothing to
    /// examine.
    pub(super) fn has(&self, property: &str) -> bool {
        self.0.values().any(|counts| counts.contains_key(property))
    }

    /// Returns a line for each group that has no evidence for properties that another group has.
    pub(super) fn unjudged_groups(&self) -> Vec<String> {
        let groups = || self.0.iter().filter(|(group, _)| !group.is_empty());
        let judged_anywhere = BTreeSet::from_iter(groups().flat_map(|(_, counts)| judged(counts)));

        let mut lines = Vec::new();
        for (group, counts) in groups() {
            let lacking = Vec::from_iter(&judged_anywhere - &judged(counts));
            if !lacking.is_empty() {
                lines.push(format!("not judged in the group {group}: {}", lacking.join(", ")));
            }
        }
        if lines.len() > GROUPS_NAMED_MAX {
            let more = lines.split_off(GROUPS_NAMED_MAX - 1).len();
            lines.push(format!("not judged in {more} more groups: see `examined` in the output of --format json"));
        }
        lines
    }
}

fn judged(counts: &BTreeMap<String, u64>) -> BTreeSet<&str> {
    counts.iter().filter(|(_, count)| **count > 0).map(|(property, _)| property.as_str()).collect()
}
