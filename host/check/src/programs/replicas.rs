//! Compares the replicas: they agree at each index, each catches up after the faults, and no term falls.

use crate::{MEMBER_CATCHES_UP, Verdict, Violation};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Event, Micros, NodeId, printable};
use raftbox_observe::Observed;
use raftbox_observe::logs::progress::{APPLIED, Goal, Lag, Progress, Report};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

const STATE_MACHINE_SAFETY: &str = "state-machine-safety";
/// The property that the term of a running server never falls.
pub const TERM_MONOTONIC: &str = "term-monotonic";
/// The most characters of a server's state in a violation.
const STATE_MAX: usize = 60;

#[derive(Clone, Debug, Default)]
pub(super) struct Replicas {
    pub(super) progress: Progress,
    /// The first hash of each group and index, with its server.
    hashes: BTreeMap<(String, u64), (NodeId, String)>,
    /// The term of each server and group since its start.
    terms: BTreeMap<(NodeId, String), u64>,
    /// The entries that were applied when the clients had ended, or half of the time after the faults.
    goal: Option<Goal>,
    /// The properties that something has tested, each with its first violation and the servers in it.
    findings: BTreeMap<&'static str, Option<(Violation, [NodeId; 2])>>,
}

fn of(group: &str) -> String {
    if group.is_empty() { String::new() } else { format!(" of {group}") }
}

impl Replicas {
    pub(super) fn new(progress: Progress) -> Self {
        Self { progress, ..Self::default() }
    }

    /// Processes the next event, and returns its meaning.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, calm: Option<&Range<Micros>>) -> Option<Report> {
        if calm.is_some_and(|calm| observed.at > calm.start.midpoint(calm.end)) {
            self.fix_goal();
        }
        if let Event::Cause(Cause::Boot { node, .. }) = *observed.event {
            self.terms.retain(|(server, _), _| *server != node);
        }
        let (node, report) = self.progress.observe(observed.event)?;
        match &report {
            Report::Applied { group, index, hash: Some(hash) } => {
                let (first, known) = self.hashes.entry((group.clone(), *index)).or_insert((node, hash.clone())).clone();
                let other = if first == node { "earlier it".into() } else { format!("S{first}") };
                let what = || {
                    format!("S{node} applied index {index}{} with the hash {hash}, but {other} had {known}", of(group))
                };
                self.tested(STATE_MACHINE_SAFETY, observed, (known != *hash).then(what), [node, first]);
            }
            Report::Term { group, term } => {
                let before = self.terms.insert((node, group.clone()), *term).unwrap_or_default();
                let what =
                    || format!("S{node} went back from term {before} to term {term}{}, as its log says", of(group));
                self.tested(TERM_MONOTONIC, observed, (*term < before).then(what), [0; 2]);
            }
            _ => {}
        }
        Some(report)
    }

    /// From now on, more entries need not reach all servers.
    pub(super) fn fix_goal(&mut self) {
        self.goal.get_or_insert_with(|| self.progress.goal());
    }

    fn tested(&mut self, property: &'static str, observed: &Observed<'_>, what: Option<String>, servers: [NodeId; 2]) {
        let first = self.findings.entry(property).or_default();
        if first.is_none() {
            *first = what.map(|what| (Violation { event: observed.index, at: observed.at, what }, servers));
        }
    }

    /// Returns the verdicts after an event, and whether the run is over. A run waits for the replicas, but idle ones cause no events.
    /// `runs` says whether a server still runs, and `damaged` has those with a damaged disk.
    pub(super) fn verdicts(
        &self,
        calm: Option<&Range<Micros>>,
        ((event, at), is_over): ((u64, Micros), bool),
        runs: &dyn Fn(NodeId) -> bool,
        damaged: &BTreeSet<NodeId>,
    ) -> Vec<(&'static str, Verdict)> {
        let verdict = |(violation, servers): &(Violation, [NodeId; 2])| {
            let note = servers
                .iter()
                .find(|node| damaged.contains(node))
                .map(|node| format!("; the disk of S{node} had a fault"));
            Verdict::from(&Violation { what: violation.what.clone() + &note.unwrap_or_default(), ..violation.clone() })
        };
        let all =
            self.findings.iter().map(|(property, first)| (*property, first.as_ref().map_or(Verdict::Pass, verdict)));
        let is_tested = !self.progress.goal().is_empty() || !self.progress.states().is_empty();
        let catches_up = calm.filter(|_| is_tested).map(|calm| {
            match self.behind(runs).filter(|_| at >= calm.end || is_over && self.progress.has_rule(APPLIED)) {
                Some(what) => Verdict::Violated {
                    event,
                    at,
                    what: format!("{} after the faults, {what}", seconds(at.max(calm.end) - calm.start)),
                },
                None => Verdict::Pass,
            }
        });
        all.chain(catches_up.map(|verdict| (MEMBER_CATCHES_UP, verdict))).collect()
    }

    /// Describes a running server that has not caught up.
    fn behind(&self, runs: &dyn Fn(NodeId) -> bool) -> Option<String> {
        if self.progress.has_rule(APPLIED) {
            let lags = Vec::from_iter(self.progress.lags(self.goal.as_ref()?));
            let Lag { node, group, has, wanted } = lags.iter().find(|lag| runs(lag.node))?;
            let index = has.map_or_else(|| "nothing".into(), |index| format!("only up to index {index}"));
            // If most servers agree, the one that is ahead can be the wrong one.
            let has_all = |other: &&NodeId| lags.iter().all(|lag| lag.node != **other || lag.group != *group);
            let others = match Vec::from_iter(self.progress.members().iter().filter(has_all))[..] {
                [one] => format!("S{one} alone"),
                _ => "others".into(),
            };
            return Some(format!("S{node} has applied {index}{}, and {others} up to {wanted}", of(group)));
        }
        let state = |node: &NodeId| {
            let reply = self
                .progress
                .states()
                .get(node)
                .map(|state| printable(state).chars().take(STATE_MAX).collect::<String>());
            reply.map_or_else(|| format!("S{node} has not answered"), |reply| format!("S{node} answers {reply:?}"))
        };
        let mut members = self.progress.members().iter().filter(|node| runs(**node));
        let first = members.next()?;
        let other = members.find(|other| self.progress.states().get(other) != self.progress.states().get(first))?;
        Some(format!("the states differ: {}, and {}", state(other), state(first)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::{Effect, SERVERS_MAX};
    use raftbox_observe::client_line::ClientLine;
    use raftbox_observe::logs::progress::KEYS;

    /// Returns the violated properties after lines with their times. The faults end at 10, and an empty line is a restart.
    fn violated(has_rules: bool, lines: &[(Micros, NodeId, &str)]) -> Vec<&'static str> {
        let rules = vec![(APPLIED, "applied {index} {hash}".into()), (KEYS[2], "term {term}".into())];
        let mut replicas =
            Replicas::new(Progress::new(if has_rules { rules } else { Vec::new() }, true, vec![1, 2, 3]));
        for &(at, node, line) in lines {
            let event = match line {
                "" => Event::Cause(Cause::Boot { node, survivors: Vec::new() }),
                _ => Event::Effect(Effect::Printed { node, line: line.as_bytes() }),
            };
            replicas.observe(&Observed { index: at, at, event: &event, note: None }, Some(&(10..20)));
        }
        let verdicts = replicas.verdicts(
            Some(&(10..20)),
            ((0, lines[lines.len() - 1].0), false),
            &|node| node != 3,
            &BTreeSet::new(),
        );
        assert!(!verdicts.is_empty());
        verdicts.into_iter().filter(|(_, verdict)| verdict.is_violated()).map(|(property, _)| property).collect()
    }

    #[test]
    fn replicas_agree_at_each_index_also_after_a_restart() {
        for (last, is_violated) in [((2, "applied 1 a"), false), ((2, "applied 1 b"), true), ((1, "applied 1 b"), true)]
        {
            let found = violated(true, &[(1, 1, "applied 1 a"), (2, 1, ""), (3, last.0, last.1)]);
            assert_eq!(found == [STATE_MACHINE_SAFETY], is_violated, "{last:?}");
        }
    }

    #[test]
    fn a_term_falls_only_in_a_restart() {
        assert_eq!(violated(true, &[(1, 1, "term 5"), (2, 2, "term 3"), (3, 1, "term 4")]), [TERM_MONOTONIC]);
        assert!(violated(true, &[(1, 1, "term 5"), (2, 1, ""), (3, 1, "term 4")]).is_empty());
    }

    #[test]
    fn a_running_server_catches_up_with_the_entries_that_it_had_time_for() {
        let after =
            |applied, end| violated(true, &[(1, 2, "applied 1 a"), (applied, 1, "applied 2 b"), (end, 1, "hello")]);
        assert_eq!(after(14, 20), [MEMBER_CATCHES_UP]);
        assert!(after(16, 20).is_empty() && after(14, 19).is_empty());
    }

    #[test]
    fn replies_without_a_rule_must_become_equal() {
        let (client, [a1, a2, b2]) = (
            SERVERS_MAX + 1,
            [(1, "a"), (2, "a"), (2, "b")]
                .map(|(server, state)| ClientLine::State { server, state: state.into() }.to_string()),
        );
        assert_eq!(violated(false, &[(11, client, &a1), (20, client, &b2)]), [MEMBER_CATCHES_UP]);
        assert!(violated(false, &[(11, client, &a1), (12, client, &b2), (20, client, &a2)]).is_empty());
    }
}
