//! The progress of replicas, as their logs report it: applied entries, terms and installed snapshots.
//!
//! The built-in client can ask each server for its state. It prints the replies, and the rule `applied` sees them as lines of that server.

use super::rule::find;
use crate::client_line::ClientLine;
use crate::log_line::LogLine;
use raftbox_event::{Cause, Effect, Event, NodeId, Operation, SERVERS_MAX, Standing, is_server, node_index};
use std::collections::{BTreeMap, BTreeSet};

/// The keys of these rules in a cluster file.
pub const KEYS: [&str; 3] = [
    // The server has applied the entry `{index}`, or has restored a snapshot up to there.
    APPLIED,
    // The server installs a snapshot from the leader. raftbox counts these, and needs no rule with a tap, etcd, raft-rs or hashicorp/raft.
    SNAPSHOT,
    // The server's term changes to `{term}`. raftbox checks that it never falls while the server runs.
    TERM,
];
/// The key of the rule for applied entries.
pub const APPLIED: &str = "applied";
const SNAPSHOT: &str = "snapshot";
/// The key of the rule for terms.
pub const TERM: &str = "term";

/// The keys of the rules for changes of the members, each with the place that its line reports.
#[doc(hidden)]
pub const STANDINGS: [(&str, Standing); 3] = [
    // `{node}` has become a voter. Without `{node}`, this rule and the next two are about the server that prints the line.
    ("voter", Standing::Voter),
    // `{node}` has become a learner.
    ("learner", Standing::Learner),
    // `{node}` has been removed.
    ("removed", Standing::Removed),
];
/// Both kinds of keys.
#[doc(hidden)]
pub const ALL_KEYS: [&str; 6] = [APPLIED, SNAPSHOT, TERM, STANDINGS[0].0, STANDINGS[1].0, STANDINGS[2].0];

/// The lines with which etcd, raft-rs and hashicorp/raft report a snapshot from the leader.
const INSTALLS: [&str; 2] = ["restored snapshot", "Installed remote snapshot"];
/// etcd and raft-rs print two such lines for each snapshot. Only the first has one of these fields.
const REPEATS: [&str; 2] = ["lastterm", "last_term"];

/// The highest applied index of each group.
pub type Goal = BTreeMap<String, u64>;

/// The meaning of a line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the fields are the placeholders of the rule")]
pub enum Report {
    /// The server has applied the entries up to an index.
    Applied { group: String, index: u64, hash: Option<String>, after_hash: String },
    /// The server has this term now.
    Term { group: String, term: u64 },
    /// The server has installed a snapshot of another one.
    Snapshot,
    /// The server with this name has this place now. Without a name, the line is about the server that prints it.
    #[doc(hidden)]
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
struct Applied {
    highest: u64,
    /// The highest index in the last boot that reported one. A server with a durable state may report nothing after a restart.
    current: u64,
    has_restarted: bool,
}

/// Follows the progress of all servers.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// The rules of the cluster file, each with its key, and whether a line has matched it.
    rules: Vec<(&'static str, String, bool)>,
    has_built_in_rules: bool,
    /// The servers that must report their progress. Others must do so only in the groups that they have named.
    members: Vec<NodeId>,
    /// The key `group` of each server, or "".
    groups: Vec<String>,
    applied: BTreeMap<(String, NodeId), Applied>,
    states: BTreeMap<NodeId, String>,
}

impl Progress {
    /// Creates the state before the first line.
    #[must_use]
    pub fn new(rules: Vec<(&'static str, String)>, has_built_in_rules: bool, members: Vec<NodeId>) -> Self {
        let rules = rules.into_iter().map(|(key, rule)| (key, rule, false)).collect();
        Self { rules, has_built_in_rules, members, ..Self::default() }
    }

    /// Sets the Raft group of each server.
    #[must_use]
    pub fn with_groups(self, groups: Vec<String>) -> Self {
        Self { groups, ..self }
    }

    fn group_of(&self, node: NodeId) -> &str {
        self.groups.get(node_index(node)).map_or("", String::as_str)
    }

    /// Returns the other servers in the Raft group of a server.
    pub fn peers(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let all = (1..).zip(&self.groups).map(|(other, _)| other);
        all.filter(move |other| *other != node && self.are_peers(node, *other))
    }

    /// Whether the cluster file has two servers in one Raft group.
    #[must_use]
    pub fn are_peers(&self, one: NodeId, other: NodeId) -> bool {
        self.group_of(one) == self.group_of(other)
    }

    /// Whether a server without a rule of its own has printed no applied entry, although others in its group have.
    #[must_use]
    pub fn is_silent(&self, node: NodeId) -> bool {
        self.states.is_empty()
            && !self.members.contains(&node)
            && self.applied.keys().any(|(group, _)| group == self.group_of(node))
            && self.applied.keys().all(|(_, server)| *server != node)
    }

    /// Returns the rules of the cluster file.
    pub fn own_rules(&self) -> impl Iterator<Item = &str> {
        self.rules.iter().map(|(_, rule, _)| rule.as_str())
    }

    /// Whether the cluster file has a rule with this key.
    #[must_use]
    pub fn has_rule(&self, key: &str) -> bool {
        self.rules.iter().any(|(own, ..)| *own == key)
    }

    /// Returns the keys of the cluster file's rules that no line has matched.
    pub fn unmatched(&self) -> impl Iterator<Item = &'static str> {
        let matches = |key| self.rules.iter().filter(move |(own, ..)| *own == key).map(|(.., has)| *has);
        ALL_KEYS.into_iter().filter(move |key| matches(*key).max() == Some(false))
    }

    /// Returns each rule of the cluster file with its key, and whether a line has matched it.
    #[doc(hidden)]
    pub fn matches(&self) -> impl Iterator<Item = (&'static str, &str, bool)> {
        self.rules.iter().map(|(key, rule, has)| (*key, rule.as_str(), *has))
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
            let has = |texts: [&str; 2]| texts.iter().any(|text| line.contains(text));
            let installs = self.has_built_in_rules && has(INSTALLS) && !has(REPEATS);
            return Some((node, self.read(node, &line, &ALL_KEYS).or(installs.then_some(Report::Snapshot))?));
        }
        let Ok(ClientLine::State { server, state }) = line.parse() else { return None };
        let server = self.members.contains(&server).then_some(server)?;
        Some((server, self.read_state(server, &state)?))
    }

    /// Lets the next report of a server count also if its index is lower.
    #[doc(hidden)]
    pub fn restart(&mut self, node: NodeId) {
        let own = self.applied.iter_mut().filter(|((_, server), _)| *server == node);
        own.for_each(|(_, applied)| applied.has_restarted = true);
    }

    /// Forgets the reports of a server, because a new one has its machine.
    #[doc(hidden)]
    pub fn forget(&mut self, node: NodeId) {
        self.states.remove(&node);
        self.applied.iter_mut().filter(|((_, server), _)| *server == node).for_each(|(_, applied)| applied.current = 0);
    }

    /// Processes the reply of a server to the request for its state.
    pub fn read_state(&mut self, node: NodeId, state: &str) -> Option<Report> {
        self.states.insert(node, state.to_owned());
        self.read(node, state, &[APPLIED])
    }

    fn read(&mut self, node: NodeId, line: &str, keys: &[&str]) -> Option<Report> {
        self.rules.first()?;
        let line = LogLine::new(line);
        let mut rules = self.rules.iter_mut().filter(|(key, ..)| keys.contains(key));
        let (key, values) = rules.find_map(|(key, rule, has_matched)| {
            let values = line.forms().find_map(|form| find(rule, form))?;
            *has_matched = true;
            Some((*key, values))
        })?;
        let group = match (self.group_of(node), values.group) {
            (group, None) | ("", Some(group)) => group.to_owned(),
            (outer, Some(inner)) => format!("{outer}/{inner}"),
        };
        Some(match key {
            TERM => Report::Term { group, term: values.term? },
            APPLIED => {
                let (index, known) = (values.index?, self.applied.entry((group.clone(), node)).or_default());
                let current = if known.has_restarted { index } else { index.max(known.current) };
                *known = Applied { highest: index.max(known.highest), current, has_restarted: false };
                Report::Applied {
                    group,
                    index,
                    hash: values.hash.map(str::to_owned),
                    after_hash: values.after_hash.into(),
                }
            }
            _ if let Some((_, standing)) = STANDINGS.into_iter().find(|(own, _)| *own == key) => {
                Report::Member { name: values.node.map(str::to_owned), standing }
            }
            _ => Report::Snapshot,
        })
    }

    /// Returns the highest index that any server has applied so far.
    #[must_use]
    pub fn goal(&self) -> Goal {
        let mut goal = Goal::new();
        for ((group, _), Applied { highest: index, .. }) in &self.applied {
            goal.entry(group.clone()).and_modify(|most| *most = (*most).max(*index)).or_insert(*index);
        }
        goal
    }

    /// Returns each server that has printed no applied entry for a group although a peer has, with that group. It may not be a member.
    #[doc(hidden)]
    #[must_use]
    pub fn absent(&self) -> BTreeSet<(NodeId, &str)> {
        let named = self.applied.keys().filter(|(group, node)| group != self.group_of(*node));
        let expected = named.flat_map(|(group, node)| self.peers(*node).map(move |peer| (peer, group.as_str())));
        expected.filter(|(peer, group)| !self.applied.contains_key(&((*group).to_owned(), *peer))).collect()
    }

    /// Returns the servers that have not reached a goal.
    pub fn lags<'a>(&'a self, goal: &'a Goal) -> impl Iterator<Item = Lag> + 'a {
        goal.iter().flat_map(move |(group, wanted)| {
            (1..=SERVERS_MAX).filter_map(move |node| {
                let has = self.applied.get(&(group.clone(), node)).map(|applied| applied.current);
                let is_member = has.is_some() || group == self.group_of(node) && self.members.contains(&node);
                (is_member && has < Some(*wanted)).then(|| Lag { node, group: group.clone(), has, wanted: *wanted })
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
            progress.read(node, line, &KEYS);
        }
        let goal = progress.goal();
        assert_eq!(Vec::from_iter(progress.lags(&goal).map(|lag| (lag.node, lag.has))), [(3, None), (2, Some(4))]);
        assert_eq!(progress.absent(), [(3, "a")].into());
    }
}
