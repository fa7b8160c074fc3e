//! Passes the terms and leaders in the logs of servers to the judge of each Raft group.
//!
//! A line can fail to name its group: its logger is unknown, or has a name that no other server uses. raftbox then does not guess. If no term
//! has two leaders at all, the groups do not matter. Otherwise the run has no result.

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
    servers: Option<usize>,
    name: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Groups {
    /// The group of each server, by the cluster file.
    pub(super) server_groups: Vec<usize>,
    judges: BTreeMap<LoggedGroup, RaftJudge>,
    /// For each group of the cluster file, a judge that takes all its lines for one Raft group.
    merged: BTreeMap<Option<usize>, RaftJudge>,
    /// Whether the line of a leader has come from an unknown logger, and the names of the known ones.
    has_unknown_logger: bool,
    loggers: BTreeSet<String>,
    /// The groups of each server that have had a term since its start; `None` before the first such line.
    terms: Option<BTreeSet<(NodeId, String)>>,
    has_compared_terms: bool,
}

fn judge() -> RaftJudge {
    RaftJudge::new(SERVERS_MAX, Sight::ROLE, Wording::Logs)
}

fn examined(judge: &RaftJudge, rule: &str) -> usize {
    judge.finding(rule).map_or(0, |finding| finding.examined)
}

impl Groups {
    pub(super) fn new(server_groups: Vec<usize>) -> Self {
        Self { server_groups, ..Self::default() }
    }

    /// Returns the group of a server by the cluster file.
    pub(super) fn of(&self, node: NodeId) -> Option<usize> {
        self.server_groups.get(node_index(node)).copied()
    }

    fn judge_of(&mut self, node: NodeId, name: &str) -> &mut RaftJudge {
        self.judges.entry(LoggedGroup { servers: self.of(node), name: name.into() }).or_insert_with(judge)
    }

    pub(super) fn restart(&mut self, node: NodeId) {
        self.judges.values_mut().for_each(|judge| judge.restart(node));
        if let Some(terms) = &mut self.terms {
            terms.retain(|(server, _)| *server != node);
        }
    }

    /// A server has a term in the group with this name.
    pub(super) fn record_term(&mut self, now: EventRef, node: NodeId, name: &str, term: u64) {
        self.has_compared_terms |= !self.terms.get_or_insert_default().insert((node, name.into()));
        self.judge_of(node, name).observe_sighting(now, node, Sighting::Term(term));
    }

    /// A server leads a term, by its last line.
    pub(super) fn leads(&mut self, now: EventRef, node: NodeId, term: u64, logs: &Logs) {
        let Some(naming) = logs.group_naming(node) else { return };
        self.merged.entry(self.of(node)).or_insert_with(judge).observe_sighting(now, node, Sighting::Leads(term));
        match naming {
            GroupNaming::Unknown => return self.has_unknown_logger = true,
            GroupNaming::Logger => drop(self.loggers.insert(logs.group(node).into())),
            GroupNaming::Rule => {}
        }
        self.judge_of(node, logs.group(node)).observe_sighting(now, node, Sighting::Leads(term));
    }

    /// Returns the first violation of a rule in any group. `source` ends its sentence.
    fn breach(&self, rule: &str, source: &str) -> Option<Breach> {
        let all = self.judges.iter().filter_map(|(group, judge)| Some((group, judge.breach_of(rule)?)));
        let (group, breach) = all.min_by_key(|(_, breach)| breach.event)?;
        Some(Breach {
            sentence: format!("{}{}, {source}", breach.sentence, group_suffix(&group.name)),
            ..breach.clone()
        })
    }

    /// Returns the ruling on a rule, with the evidence of each group.
    fn with_evidence(&self, rule: &'static str, status: Status) -> Ruling {
        let examined = self.judges.iter().map(|(group, judge)| (group.name.clone(), examined(judge, rule) as u64));
        Ruling { property: rule, status, examined: examined.filter(|(_, count)| *count > 0).collect() }
    }

    /// Returns the ruling on Election Safety, if the logs name leaders with their terms, and their groups do not prevent that.
    pub(super) fn election_safety(&self, logs: &Logs, disks: &Disks) -> Option<Ruling> {
        let ruling = |status| Some(self.with_evidence(election_safety::NAME, status));
        if let Some(breach) = self.breach(election_safety::NAME, "as their logs say") {
            return ruling(disks.with_posix_caveat(breach).into());
        }
        if self.merged.is_empty() {
            return None;
        }
        let is_private = |name: &String| !name.is_empty() && logs.servers_in(name) < 2;
        let is_unsure = self.has_unknown_logger || self.loggers.iter().any(is_private);
        match self.merged.values().find_map(|judge| judge.breach_of(election_safety::NAME)) {
            // Each of several groups has its own leader, so two leaders in one term are normal, and prove nothing.
            _ if is_unsure && logs.has_several_groups() => None,
            Some(breach) if is_unsure => ruling(Status::Unknown(format!(
                "{}, but their lines name no common Raft group; add a rule `log.leader` with {{term}}, and with {{group}} if there are several",
                breach.sentence
            ))),
            None if is_unsure => {
                let elections = self.merged.values().map(|judge| examined(judge, election_safety::NAME)).sum();
                Some(Ruling::new(election_safety::NAME, Status::Held).after_examining(elections))
            }
            _ => ruling(Status::Held),
        }
    }

    /// Returns the ruling on the terms, if the logs have any.
    pub(super) fn term_monotonic(&self) -> Option<Ruling> {
        self.terms.as_ref()?;
        let status = match self.breach(term_monotonic::NAME, "as its log says") {
            None if !self.has_compared_terms => Status::Unobserved(Missing::any("second term of a running server")),
            breach => breach.into(),
        };
        Some(self.with_evidence(term_monotonic::NAME, status))
    }
}
