//! Checks Election Safety, and that terms never fall, from the logs of servers. Each Raft group has its own judge.
//!
//! Groups are known in two ways: the cluster file assigns each server to one, and a line of a log can name one, if a
//! server runs several. That name comes from a rule of the user, or is the name of the line's logger.
//!
//! A line can fail to name its group: its logger is unknown, or has a name that no other server uses. raftbox then does
//! not guess. If no term has two leaders at all, the groups do not matter. Otherwise the run has no result.

use super::disks::Disks;
use super::replicas::group_suffix;
use crate::{Breach, Missing, RaftJudge, Ruling, Sight, Sighting, Status, Wording, election_safety, term_monotonic};
use raftbox_event::{NodeId, SERVERS_MAX, node_index};
use raftbox_observe::EventRef;
use raftbox_observe::logs::{GroupNaming, Logs};
use std::collections::{BTreeMap, BTreeSet};

/// A Raft group: its servers by the cluster file, and its name in their logs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LoggedGroup {
    cluster_group: Option<usize>,
    name: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Groups {
    /// The group of each server, by the cluster file.
    pub(super) server_groups: Vec<usize>,
    judges: BTreeMap<LoggedGroup, RaftJudge>,
    /// For each group of the cluster file, a judge that takes all its lines for one Raft group.
    merged_judges: BTreeMap<Option<usize>, RaftJudge>,
    /// Whether the line of a leader has come from an unknown logger.
    has_unknown_logger: bool,
    /// The known loggers that have printed such a line.
    loggers: BTreeSet<String>,
    /// Each server with each group in which it has printed a term since its start. `None` before the first such line.
    has_term: Option<BTreeSet<(NodeId, String)>>,
    /// Whether a server has printed two terms of one group without a restart, so that its term could have fallen.
    has_compared_terms: bool,
}

fn new_judge() -> RaftJudge {
    RaftJudge::new(SERVERS_MAX, Sight::ROLE, Wording::Logs)
}

fn examined_count(judge: &RaftJudge, rule: &str) -> usize {
    judge.finding(rule).map_or(0, |finding| finding.examined)
}

impl Groups {
    pub(super) fn new(server_groups: Vec<usize>) -> Self {
        Self { server_groups, ..Self::default() }
    }

    /// Returns the group of a server by the cluster file.
    pub(super) fn group_of(&self, node: NodeId) -> Option<usize> {
        self.server_groups.get(node_index(node)).copied()
    }

    fn judge_of(&mut self, node: NodeId, name: &str) -> &mut RaftJudge {
        self.judges
            .entry(LoggedGroup { cluster_group: self.group_of(node), name: name.into() })
            .or_insert_with(new_judge)
    }

    pub(super) fn restart(&mut self, node: NodeId) {
        for judge in self.judges.values_mut() {
            judge.restart(node);
        }
        if let Some(terms) = &mut self.has_term {
            terms.retain(|(server, _)| *server != node);
        }
    }

    /// Records the term of a server in the group with this name.
    pub(super) fn record_term(&mut self, now: EventRef, node: NodeId, name: &str, term: u64) {
        let is_first_term = self.has_term.get_or_insert_default().insert((node, name.into()));
        self.has_compared_terms |= !is_first_term;
        self.judge_of(node, name).observe_sighting(now, node, Sighting::Term(term));
    }

    /// Records that a server leads a term, if its last line says so.
    pub(super) fn record_leader(&mut self, now: EventRef, node: NodeId, term: u64, logs: &Logs) {
        let Some(naming) = logs.group_naming(node) else { return };
        let merged_judge = self.merged_judges.entry(self.group_of(node)).or_insert_with(new_judge);
        merged_judge.observe_sighting(now, node, Sighting::Leads(term));

        match naming {
            GroupNaming::Unknown => {
                self.has_unknown_logger = true;
                return;
            }
            GroupNaming::Logger => {
                self.loggers.insert(logs.group(node).into());
            }
            GroupNaming::Rule => {}
        }
        self.judge_of(node, logs.group(node)).observe_sighting(now, node, Sighting::Leads(term));
    }

    /// Returns the first violation of a rule in any group. `source`, such as "as their logs say", is appended to its
    /// sentence.
    fn first_breach(&self, rule: &str, source: &str) -> Option<Breach> {
        let breaches = self.judges.iter().filter_map(|(group, judge)| Some((group, judge.breach_of(rule)?)));
        let (group, breach) = breaches.min_by_key(|(_, breach)| breach.event)?;
        let sentence = format!("{}{}, {source}", breach.sentence, group_suffix(&group.name));
        Some(Breach { sentence, ..breach.clone() })
    }

    /// Returns the ruling on a rule, with the evidence of each group.
    fn with_evidence(&self, rule: &'static str, status: Status) -> Ruling {
        let examined =
            self.judges.iter().map(|(group, judge)| (group.name.clone(), examined_count(judge, rule) as u64));
        Ruling { property: rule, status, examined: examined.filter(|(_, count)| *count > 0).collect() }
    }

    /// Returns the ruling on Election Safety, if the logs name leaders with their terms.
    pub(super) fn election_safety(&self, logs: &Logs, disks: &Disks) -> Option<Ruling> {
        let ruling = |status| Some(self.with_evidence(election_safety::NAME, status));
        if let Some(breach) = self.first_breach(election_safety::NAME, "as their logs say") {
            return ruling(disks.with_posix_caveat(breach).into());
        }
        if self.merged_judges.is_empty() {
            return None;
        }

        let is_of_one_server = |logger: &String| !logger.is_empty() && logs.servers_in(logger) < 2;
        let are_groups_known = !self.has_unknown_logger && !self.loggers.iter().any(is_of_one_server);
        if are_groups_known {
            return ruling(Status::Held);
        }
        // Each of several groups has its own leader, so two leaders in one term are normal, and prove nothing.
        if logs.has_several_groups() {
            return None;
        }

        if let Some(breach) = self.merged_judges.values().find_map(|judge| judge.breach_of(election_safety::NAME)) {
            return ruling(Status::Unknown(format!(
                "{}, but their lines name no common Raft group; add a rule `log.leader` with {{term}}, and with \
                 {{group}} if there are several",
                breach.sentence
            )));
        }
        let elections = self.merged_judges.values().map(|judge| examined_count(judge, election_safety::NAME)).sum();
        Some(Ruling::new(election_safety::NAME, Status::Held).after_examining(elections))
    }

    /// Returns the ruling on the terms, if the logs have any.
    pub(super) fn term_monotonic(&self) -> Option<Ruling> {
        self.has_term.as_ref()?;
        let status = match self.first_breach(term_monotonic::NAME, "as its log says") {
            None if !self.has_compared_terms => Status::Unobserved(Missing::any("second term of a running server")),
            breach => breach.into(),
        };
        Some(self.with_evidence(term_monotonic::NAME, status))
    }
}
