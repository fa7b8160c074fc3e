//! The progress of replicas, as their logs report it: applied entries, terms and installed snapshots.
//!
//! A *log* here is the text that a server prints. The user's *cluster file* has *rules* for it: patterns with a key,
//! such as `applied = "applied entry {index}"`. [`Progress::observe`] turns each matching line into a [`Report`].
//!
//! raftbox's built-in client can also ask each server for its state. It prints the replies, and the rule `applied` sees
//! them as lines of that server.
//!
//! To check that all replicas catch up, a caller takes a [`Goal`], and later asks which servers lag behind it:
//!
//! ```text
//! S1 prints "applied entry 5", S2 prints "applied entry 4", and S3 prints nothing
//! goal   index 5
//! lags   S2 has 4; S3 has none, if it is among the servers that must report
//! ```
//!
//! Each Raft group has its own indexes. The cluster file can put a server into a group, and a line can name one with
//! `{group}`. With both, the group's name is `configured/printed`. With neither, it is "".

use super::rule::{Values, find_in_line};
use crate::client_line::ClientLine;
use crate::log_line::LogLine;
use raftbox_event::{Cause, Effect, Event, NodeId, Operation, SERVERS_MAX, Standing, is_server, node_index};
use std::collections::{BTreeMap, BTreeSet};

/// The keys of these rules in a cluster file.
pub const KEYS: [&str; 3] = [
    // The server has applied the entry `{index}`, or has restored a snapshot up to that entry. With `{hash}`, a hash of
    // its state, raftbox compares the replicas.
    APPLIED,
    // The server installs a snapshot from the leader. raftbox counts these snapshots. You need no such rule with a tap,
    // or for etcd, raft-rs and hashicorp/raft.
    SNAPSHOT,
    // The server's term changes to `{term}`. raftbox checks that the term never falls while the server runs.
    TERM,
];
/// The key of the rule for applied entries.
pub const APPLIED: &str = "applied";
const SNAPSHOT: &str = "snapshot";
/// The key of the rule for terms.
pub const TERM: &str = "term";

/// The keys of the rules for changes of the members, each with the kind of membership that its line reports.
pub const STANDINGS: [(&str, Standing); 3] = [
    // `{node}` has become a voter. Without `{node}`, the rules `voter`, `learner` and `removed` are about the server
    // that prints the line.
    ("voter", Standing::Voter),
    // `{node}` has become a learner.
    ("learner", Standing::Learner),
    // `{node}` has been removed from the cluster.
    ("removed", Standing::Removed),
];
/// The keys of [`KEYS`] and of [`STANDINGS`].
pub const ALL_KEYS: [&str; 6] = [APPLIED, SNAPSHOT, TERM, STANDINGS[0].0, STANDINGS[1].0, STANDINGS[2].0];

/// The lines with which etcd, raft-rs and hashicorp/raft report a snapshot from the leader.
const SNAPSHOT_TEXTS: [&str; 2] = ["restored snapshot", "Installed remote snapshot"];
/// etcd and raft-rs print two such lines for each snapshot. Only the first has one of these fields.
const DUPLICATE_SNAPSHOT_FIELDS: [&str; 2] = ["lastterm", "last_term"];

/// Whether a well-known library reports a snapshot from the leader in this line. It holds once for each snapshot.
fn reports_installed_snapshot(line: &str) -> bool {
    SNAPSHOT_TEXTS.iter().any(|text| line.contains(text))
        && !DUPLICATE_SNAPSHOT_FIELDS.iter().any(|field| line.contains(field))
}

/// The index that all servers of a group must reach, by the name of the group.
pub type Goal = BTreeMap<String, u64>;

/// The meaning of a line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the fields are the placeholders of the rule")]
pub enum Report {
    /// The server has applied the entries up to an index.
    ///
    /// `after_hash` is the text between `{hash}` and the next space, which may belong to the hash.
    Applied { group: String, index: u64, hash: Option<String>, after_hash: String },
    /// The server has this term now.
    Term { group: String, term: u64 },
    /// The server has installed a snapshot of another one.
    Snapshot,
    /// A server has become a voter or a learner, or was removed. Without a name, it is the server that prints the line.
    Member { name: Option<String>, standing: Standing },
}

/// A server that lacks entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lag {
    /// The server.
    pub node: NodeId,
    /// The group, or "".
    pub group: String,
    /// Its highest applied index, if it has reported any.
    pub has: Option<u64>,
    /// The index of the goal.
    pub wanted: u64,
}

/// The applied entries of a server in one group.
#[derive(Clone, Copy, Debug, Default)]
struct AppliedIndexes {
    /// The highest index in the whole run. It counts for the goal.
    highest: u64,
    /// The highest index in the last boot that reported one. It must reach the goal.
    ///
    /// A restart alone does not reset it, because a server with a durable state may report nothing afterwards.
    current: u64,
    /// Whether the server has restarted since its last report.
    has_restarted: bool,
}

impl AppliedIndexes {
    fn record(&mut self, index: u64) {
        self.highest = self.highest.max(index);
        self.current = if self.has_restarted { index } else { self.current.max(index) };
        self.has_restarted = false;
    }
}

/// A rule of the cluster file.
#[derive(Clone, Debug)]
struct ProgressRule {
    /// One of [`ALL_KEYS`].
    key: &'static str,
    pattern: String,
    /// Whether any line has matched it.
    has_matched: bool,
}

/// Follows the progress of all servers.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    rules: Vec<ProgressRule>,
    /// Whether the snapshots of well-known libraries count without a rule.
    has_built_in_rules: bool,
    /// The servers that must report their progress. Others must do so only in the groups that they have named.
    members: Vec<NodeId>,
    /// The key `group` of each server in the cluster file, or "".
    groups: Vec<String>,
    /// The progress by group and server. An entry exists from the first report on.
    applied: BTreeMap<(String, NodeId), AppliedIndexes>,
    /// The last reply of each server to the request for its state.
    states: BTreeMap<NodeId, String>,
}

impl Progress {
    /// Creates the state before the first line. Each rule is a key and a pattern. `members` must report their progress.
    #[must_use]
    pub fn new(rules: Vec<(&'static str, String)>, has_built_in_rules: bool, members: Vec<NodeId>) -> Self {
        let rules = rules.into_iter().map(|(key, pattern)| ProgressRule { key, pattern, has_matched: false }).collect();
        Self { rules, has_built_in_rules, members, ..Self::default() }
    }

    /// Sets the Raft group of each server.
    #[must_use]
    pub fn with_groups(self, groups: Vec<String>) -> Self {
        Self { groups, ..self }
    }

    fn configured_group(&self, node: NodeId) -> &str {
        self.groups.get(node_index(node)).map_or("", String::as_str)
    }

    /// Returns the other servers in the Raft group of a server.
    pub fn peers(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let servers = (1..).take(self.groups.len());
        servers.filter(move |other| *other != node && self.are_peers(node, *other))
    }

    /// Whether the cluster file has two servers in one Raft group.
    #[must_use]
    pub fn are_peers(&self, node: NodeId, other: NodeId) -> bool {
        self.configured_group(node) == self.configured_group(other)
    }

    /// Whether a server that is not required to report its progress has printed no applied entry, although others in
    /// its group have.
    ///
    /// It is false once any server has replied to a request for its state.
    #[must_use]
    pub fn is_silent(&self, node: NodeId) -> bool {
        self.states.is_empty()
            && !self.members.contains(&node)
            && self.applied.keys().any(|(group, _)| group == self.configured_group(node))
            && self.applied.keys().all(|(_, server)| *server != node)
    }

    /// Returns the rules of the cluster file.
    pub fn own_rules(&self) -> impl Iterator<Item = &str> {
        self.rules.iter().map(|rule| rule.pattern.as_str())
    }

    /// Whether the cluster file has a rule with this key.
    #[must_use]
    pub fn has_rule(&self, key: &str) -> bool {
        self.rules.iter().any(|rule| rule.key == key)
    }

    /// Returns the keys of the cluster file's rules that no line has matched.
    pub fn unmatched(&self) -> impl Iterator<Item = &'static str> {
        let has_matched = |key| self.rules.iter().any(|rule| rule.key == key && rule.has_matched);
        ALL_KEYS.into_iter().filter(move |key| self.has_rule(key) && !has_matched(*key))
    }

    /// Returns each rule of the cluster file with its key, and whether a line has matched it.
    pub fn rule_usage(&self) -> impl Iterator<Item = (&'static str, &str, bool)> {
        self.rules.iter().map(|rule| (rule.key, rule.pattern.as_str(), rule.has_matched))
    }

    /// Returns the servers that must report their progress.
    #[must_use]
    pub fn members(&self) -> &[NodeId] {
        &self.members
    }

    /// Returns the last reply of each server to the request for its state.
    #[must_use]
    pub fn states(&self) -> &BTreeMap<NodeId, String> {
        &self.states
    }

    /// Processes the next event. Returns the server and the meaning if it is a line that matches a rule.
    pub fn observe(&mut self, event: &Event<'_>) -> Option<(NodeId, Report)> {
        if let Event::Cause(Cause::Boot { node, .. }) = *event {
            self.restart(node);
        } else if let Some((node, Operation::Installs { .. })) = Operation::of(event) {
            self.forget(node);
        }

        let Event::Effect(Effect::Printed { node, line }) = *event else { return None };
        let line = String::from_utf8_lossy(line);
        if is_server(node) {
            let report = self.read_server_line(node, &line)?;
            return Some((node, report));
        }

        // A client's line counts only if it has the reply of a member.
        let Ok(ClientLine::State { server, state }) = line.parse() else { return None };
        if !self.members.contains(&server) {
            return None;
        }
        let report = self.read_state(server, &state)?;
        Some((server, report))
    }

    /// Records the restart of a server. Its next report counts even if the index is lower than before.
    pub fn restart(&mut self, node: NodeId) {
        for applied in self.applied_in_each_group(node) {
            applied.has_restarted = true;
        }
    }

    /// Forgets the progress of a server, because a new one is installed on its machine. The goal stays.
    pub fn forget(&mut self, node: NodeId) {
        self.states.remove(&node);
        for applied in self.applied_in_each_group(node) {
            applied.current = 0;
        }
    }

    fn applied_in_each_group(&mut self, node: NodeId) -> impl Iterator<Item = &mut AppliedIndexes> {
        self.applied.iter_mut().filter(move |((_, server), _)| *server == node).map(|(_, applied)| applied)
    }

    /// Processes the reply of a server to the request for its state.
    pub fn read_state(&mut self, node: NodeId, state: &str) -> Option<Report> {
        self.states.insert(node, state.to_owned());
        self.apply_rules(node, state, &[APPLIED])
    }

    /// Processes a line that a server has printed. The rules of the cluster file come before the built-in one.
    fn read_server_line(&mut self, node: NodeId, line: &str) -> Option<Report> {
        let report = self.apply_rules(node, line, &ALL_KEYS);
        if report.is_none() && self.has_built_in_rules && reports_installed_snapshot(line) {
            return Some(Report::Snapshot);
        }
        report
    }

    /// Applies the first rule that has one of these keys and matches the line.
    fn apply_rules(&mut self, node: NodeId, line: &str, keys: &[&str]) -> Option<Report> {
        if self.rules.is_empty() {
            return None;
        }

        let line = LogLine::new(line);
        for rule in &mut self.rules {
            let key = rule.key;
            if keys.contains(&key)
                && let Some(values) = find_in_line(&rule.pattern, &line)
            {
                rule.has_matched = true;
                return self.record_match(node, key, &values);
            }
        }
        None
    }

    /// Makes a report from the values of a rule's placeholders, and records an applied index.
    fn record_match(&mut self, node: NodeId, key: &str, values: &Values<'_>) -> Option<Report> {
        let group = match (self.configured_group(node), values.group) {
            (group, None) | ("", Some(group)) => group.to_owned(),
            (configured, Some(printed)) => format!("{configured}/{printed}"),
        };

        let report = match key {
            TERM => Report::Term { group, term: values.term? },
            APPLIED => {
                let index = values.index?;
                self.applied.entry((group.clone(), node)).or_default().record(index);
                let hash = values.hash.map(str::to_owned);
                Report::Applied { group, index, hash, after_hash: values.after_hash.into() }
            }
            _ if let Some((_, standing)) = STANDINGS.into_iter().find(|(member_key, _)| *member_key == key) => {
                Report::Member { name: values.node.map(str::to_owned), standing }
            }
            // Only the key `snapshot` is left.
            _ => Report::Snapshot,
        };
        Some(report)
    }

    /// Returns, for each group, the highest index that any server has applied so far.
    #[must_use]
    pub fn goal(&self) -> Goal {
        let mut goal = Goal::new();
        for ((group, _), applied) in &self.applied {
            let highest = goal.entry(group.clone()).or_default();
            *highest = applied.highest.max(*highest);
        }
        goal
    }

    /// Returns each server that has printed no applied entry for a `{group}` although a peer has, with that group.
    ///
    /// Such a server does not count as lagging, because it may not belong to that group.
    #[must_use]
    pub fn absent_from_groups(&self) -> BTreeSet<(NodeId, &str)> {
        let mut absent = BTreeSet::new();
        let in_printed_groups = self.applied.keys().filter(|(group, node)| group != self.configured_group(*node));
        for (group, node) in in_printed_groups {
            for peer in self.peers(*node) {
                if !self.applied.contains_key(&(group.clone(), peer)) {
                    absent.insert((peer, group.as_str()));
                }
            }
        }
        absent
    }

    /// Returns the servers that have not reached a goal.
    pub fn lags<'a>(&'a self, goal: &'a Goal) -> impl Iterator<Item = Lag> + 'a {
        goal.iter()
            .flat_map(move |(group, wanted)| (1..=SERVERS_MAX).filter_map(move |node| self.lag(node, group, *wanted)))
    }

    /// Returns the lag of a server, if it belongs to the group and has not reached the index `wanted` there.
    fn lag(&self, node: NodeId, group: &str, wanted: u64) -> Option<Lag> {
        let reached = self.applied.get(&(group.to_owned(), node)).map(|applied| applied.current);
        let is_behind = match reached {
            Some(index) => index < wanted,
            None => group == self.configured_group(node) && self.members.contains(&node),
        };
        if !is_behind {
            return None;
        }
        Some(Lag { node, group: group.to_owned(), has: reached, wanted })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the report for a line of a machine, with this rule for `applied`. A machine above `SERVERS_MAX` is a
    /// client.
    fn read(rule: &str, node: NodeId, line: &str) -> Option<(NodeId, Report)> {
        let mut progress = Progress::new(vec![(APPLIED, rule.into())], true, vec![1, 2]);
        progress.observe(&Event::Effect(Effect::Printed { node, line: line.as_bytes() }))
    }

    #[test]
    fn a_line_and_a_reply_have_an_index_and_a_hash() {
        let applied = |node| {
            Some((
                node,
                Report::Applied {
                    group: String::new(),
                    index: 7,
                    hash: Some("a+b=".into()),
                    after_hash: String::new(),
                },
            ))
        };
        assert_eq!(read("applied {index} {hash}", 1, "12:00 applied 7 a+b=."), applied(1));
        assert_eq!(read("applied {index} {hash}", 1, "applied 7 "), None);
        let reply = ClientLine::State { server: 2, state: r#"{"revision":"7","hash":"a+b="}"#.into() }.to_string();
        assert_eq!(read("revision={index} *hash={hash}", SERVERS_MAX + 1, &reply), applied(2));
        assert_eq!(read("applied {index}", SERVERS_MAX + 1, "applied 7"), None, "a client is no replica");
        assert_eq!(read("x", 1, "[INFO] raft: Installed remote snapshot"), Some((1, Report::Snapshot)));
        for fields in ["[commit: 7, lastindex: 7, lastterm: 2] restored snapshot", "restored snapshot, last_term: 2"] {
            let lines = [fields, "[commit: 7] restored snapshot [index: 7, term: 2]"];
            assert_eq!(lines.map(|line| read("x", 1, line)), [None, Some((1, Report::Snapshot))], "one snapshot");
        }
    }

    #[test]
    fn a_server_lags_only_in_its_own_groups() {
        let rules = vec![(APPLIED, "<{group}> {index}".into())];
        let mut progress = Progress::new(rules, false, vec![1, 2, 3]).with_groups(vec![String::new(); 3]);
        for (node, line) in [(1, "<a> 5"), (2, "<a> 4"), (2, "<a> 1"), (1, "<> 2"), (2, "<> 2")] {
            progress.apply_rules(node, line, &KEYS);
        }
        let goal = progress.goal();
        // S3 has printed nothing. So it lags in its configured group "", and is only absent from the group `a`.
        assert_eq!(Vec::from_iter(progress.lags(&goal).map(|lag| (lag.node, lag.has))), [(3, None), (2, Some(4))]);
        assert_eq!(progress.absent_from_groups(), [(3, "a")].into());
    }
}
