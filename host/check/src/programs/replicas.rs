//! Compares the replicas: they agree at each index, each catches up after the faults, and no term falls.

use super::TERM_MONOTONIC;
use super::disks::Disks;
use crate::member_catches_up::NAME as MEMBER_CATCHES_UP;
use crate::state_machine_safety::NAME as STATE_MACHINE_SAFETY;
use crate::{Breach, Caveat, Ruling};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Endpoint, Event, Micros, NodeId, printable};
use raftbox_observe::logs::progress::{APPLIED, Goal, Lag, Progress, Report};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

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
    /// The first two different hashes at one index.
    divergence: Option<Breach>,
    /// The first term that fell.
    fallen_term: Option<Breach>,
    has_terms: bool,
}

/// Returns the words that name a Raft group after its term or index.
pub(super) fn of_group(group: &str) -> String {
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
                self.applied(observed.moment(), node, group, *index, hash);
            }
            Report::Term { group, term } => self.entered(observed.moment(), node, group, *term),
            _ => {}
        }
        Some(report)
    }

    /// From now on, more entries need not reach all servers.
    pub(super) fn fix_goal(&mut self) {
        self.goal.get_or_insert_with(|| self.progress.goal());
    }

    fn applied(&mut self, now: EventRef, node: NodeId, group: &str, index: u64, hash: &str) {
        let (first, known) = self.hashes.entry((group.to_owned(), index)).or_insert_with(|| (node, hash.to_owned()));
        if known != hash && self.divergence.is_none() {
            let other = if *first == node { "earlier it".into() } else { format!("S{first}") };
            let what = format!(
                "S{node} applied index {index}{} with the hash {hash}, but {other} had {known}",
                of_group(group)
            );
            self.divergence = Some(Breach::new(STATE_MACHINE_SAFETY, now, what).by(node).with([*first]).entry(index));
        }
    }

    fn entered(&mut self, now: EventRef, node: NodeId, group: &str, term: u64) {
        self.has_terms = true;
        if let Some(before) = self.terms.insert((node, group.to_owned()), term).filter(|before| term < *before) {
            let what =
                format!("S{node} went back from term {before} to term {term}{}, as its log says", of_group(group));
            self.fallen_term.get_or_insert(Breach::new(TERM_MONOTONIC, now, what).by(node).term(before));
        }
    }

    /// Returns the rulings on hashes and on terms, if the logs have any.
    pub(super) fn rulings(&self, disks: &Disks) -> impl Iterator<Item = Ruling> {
        let divergence = self.divergence.clone().map(|breach| {
            let damaged = breach.machines().map(Endpoint::program).find(|node| disks.is_damaged(*node));
            breach.caveat(damaged.map(Caveat::DamagedDisk))
        });
        let hashes = (!self.hashes.is_empty()).then(|| Ruling::new(STATE_MACHINE_SAFETY, divergence.into()));
        hashes.into_iter().chain(self.has_terms.then(|| Ruling::new(TERM_MONOTONIC, self.fallen_term.clone().into())))
    }

    /// Whether each server that still `runs` has caught up, if any has reported its progress. A run waits for the replicas, but idle
    /// ones cause no events. So a run that `is_over` has waited long enough.
    pub(super) fn catching_up(
        &self,
        now: EventRef,
        calm: &Range<Micros>,
        is_over: bool,
        runs: &dyn Fn(NodeId) -> bool,
    ) -> Option<Ruling> {
        if self.progress.goal().is_empty() && self.progress.states().is_empty() {
            return None;
        }
        let waited = seconds(now.at.max(calm.end) - calm.start);
        let breach = |what: String| Breach::new(MEMBER_CATCHES_UP, now, format!("{waited} after the faults, {what}"));
        let behind = if self.progress.has_rule(APPLIED) {
            self.lagging(runs, breach).filter(|_| now.at >= calm.end || is_over)
        } else {
            self.differing(runs, breach).filter(|_| now.at >= calm.end)
        };
        Some(Ruling::new(MEMBER_CATCHES_UP, behind.into()))
    }

    /// Finds a running server that has not applied all entries of the goal.
    fn lagging(&self, runs: &dyn Fn(NodeId) -> bool, breach: impl Fn(String) -> Breach) -> Option<Breach> {
        let lags = Vec::from_iter(self.progress.lags(self.goal.as_ref()?));
        let Lag { node, group, has, wanted } = lags.iter().find(|lag| runs(lag.node))?;
        let index = has.map_or_else(|| "nothing".into(), |index| format!("only up to index {index}"));
        // If most servers agree, the one that is ahead can be the wrong one.
        let has_all = |other: &&NodeId| lags.iter().all(|lag| lag.node != **other || lag.group != *group);
        let (alone, others) = match Vec::from_iter(self.progress.members().iter().filter(has_all))[..] {
            [one] => (Some(*one), format!("S{one} alone")),
            _ => (None, "others".into()),
        };
        let what = format!("S{node} has applied {index}{}, and {others} up to {wanted}", of_group(group));
        Some(breach(what).by(*node).with(alone).entry(*has))
    }

    /// Finds two running servers that reply with different states.
    fn differing(&self, runs: &dyn Fn(NodeId) -> bool, breach: impl Fn(String) -> Breach) -> Option<Breach> {
        let reply = |node: &NodeId| {
            Some(String::from_iter(printable(self.progress.states().get(node)?).chars().take(STATE_MAX)))
        };
        let state = |node: &NodeId| {
            reply(node)
                .map_or_else(|| format!("S{node} has not answered"), |reply| format!("S{node} answers {reply:?}"))
        };
        let mut members = self.progress.members().iter().filter(|node| runs(**node));
        let first = members.next()?;
        let other = members.find(|other| self.progress.states().get(other) != self.progress.states().get(first))?;
        let breach =
            breach(format!("the states differ: {}, and {}", state(other), state(first))).with([*other, *first]);
        Some([other, first].into_iter().filter_map(reply).fold(breach, |breach, reply| breach.quoting(&reply)))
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
        let now = EventRef { event: 0, at: lines[lines.len() - 1].0 };
        let mut rulings = Vec::from_iter(replicas.rulings(&Disks::default()));
        rulings.extend(replicas.catching_up(now, &(10..20), false, &|node| node != 3));
        assert!(!rulings.is_empty());
        rulings.into_iter().filter(Ruling::is_violated).map(|ruling| ruling.property).collect()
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
