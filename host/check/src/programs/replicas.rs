//! Compares the replicas: they agree at each index, and each catches up after the faults.

use super::disks::Disks;
use crate::member_catches_up::NAME as MEMBER_CATCHES_UP;
use crate::state_machine_safety::NAME as STATE_MACHINE_SAFETY;
use crate::{Breach, Clue, Missing, Ruling, Status};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Event, EventNumber, Micros, NodeId, Operation, printable};
use raftbox_observe::logs::progress::{APPLIED, Goal, Lag, Progress, Report};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

/// The most characters of a server's state in a violation.
const STATE_MAX: usize = 60;

/// The first report of an index.
#[derive(Clone, Debug)]
struct FirstHash {
    node: NodeId,
    event: EventNumber,
    hash: String,
    after_hash: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Replicas {
    pub(super) progress: Progress,
    /// The first hash of each group and index.
    hashes: BTreeMap<(String, u64), FirstHash>,
    /// Describes the first equal hashes that may be only the starts of different ones.
    cut_hash: Option<String>,
    /// The event of the last start of each server.
    boots: BTreeMap<NodeId, EventNumber>,
    /// The event of each server's last hash that another server has too.
    confirmed: BTreeMap<NodeId, EventNumber>,
    /// The highest applied index of each server and group, with its line.
    advances: BTreeMap<(NodeId, String), (u64, EventRef)>,
    /// The indexes that all servers must reach: those applied when the clients ended, or halfway through the time after the faults.
    goal: Option<Goal>,
    /// The first two different hashes at one index.
    divergence: Option<Breach>,
    compared_hashes: usize,
}

/// Returns the words that name a Raft group after its term or index.
pub(super) fn of_group(group: &str) -> String {
    if group.is_empty() { String::new() } else { format!(" of {group}") }
}

/// Whether a reply says only that a server runs. Such replies are equal, whatever the replicas contain.
fn is_health(state: &str) -> bool {
    const WORDS: [&str; 9] = ["alive", "health", "healthy", "ok", "pong", "ready", "status", "true", "up"];
    let mut words = state.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).peekable();
    words.peek().is_some() && words.all(|word| WORDS.iter().any(|known| known.eq_ignore_ascii_case(word)))
}

/// A property without a violation has held only if the run has tested it. Otherwise the run lacks the `missing` thing.
fn status(breach: Option<Breach>, is_tested: bool, missing: &str) -> Status {
    if breach.is_some() || is_tested { breach.into() } else { Status::Unobserved(Missing::any(missing)) }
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
            self.boots.insert(node, observed.number());
        } else if let Some((node, Operation::Installs { .. })) = Operation::of(observed.event) {
            self.advances.retain(|(server, _), _| *server != node);
        }
        let (node, report) = self.progress.observe(observed.event)?;
        if let Report::Applied { group, index, hash, after_hash } = &report {
            let highest = self.advances.entry((node, group.clone())).or_default();
            if *index > highest.0 {
                *highest = (*index, observed.moment());
            }
            if let Some(hash) = hash {
                self.applied(observed.moment(), node, group, *index, hash, after_hash);
            }
        }
        Some(report)
    }

    /// Sets `goal` to the indexes applied so far, unless it is set. Later entries need not reach all servers.
    pub(super) fn fix_goal(&mut self) {
        self.goal.get_or_insert_with(|| self.progress.goal());
    }

    fn has_applied(&self, node: NodeId) -> bool {
        self.advances.keys().any(|(server, _)| *server == node)
    }

    fn applied(&mut self, now: EventRef, node: NodeId, group: &str, index: u64, hash: &str, rest: &str) {
        let new = || FirstHash { node, event: now.number(), hash: hash.into(), after_hash: rest.into() };
        let FirstHash { node: first, event, hash: known, after_hash } =
            self.hashes.entry((group.to_owned(), index)).or_insert_with(new);
        if known == hash && after_hash != rest && self.cut_hash.is_none() {
            let both = format!("S{first} prints {known}{after_hash} and S{node} prints {hash}{rest} for index {index}");
            let advice = "print the hash as one word, or add the character after it to `log.applied`";
            self.cut_hash = Some(printable(&format!("{both}, but the hash ends after {hash}; {advice}")).into());
        }
        self.compared_hashes += usize::from(*first != node || self.boots.get(&node).is_some_and(|boot| *boot > *event));
        if known == hash && *first != node {
            for (server, event) in [(*first, *event), (node, now.number())] {
                self.confirmed.entry(server).and_modify(|last| *last = event.max(*last)).or_insert(event);
            }
        }
        if known != hash && self.divergence.is_none() {
            let other = if *first == node { "earlier it".into() } else { format!("S{first}") };
            let what = format!(
                "S{node} applied index {index}{} with the hash {hash}, but {other} had {known}",
                of_group(group)
            );
            let mut clues = vec![Clue::Printed(*first, *event), Clue::Printed(node, now.number())];
            clues
                .extend([*first, node].iter().filter_map(|one| Some(Clue::Confirmed(*one, *self.confirmed.get(one)?))));
            let breach = Breach::new(STATE_MACHINE_SAFETY, now, what).by(node).with([*first]);
            self.divergence = Some(breach.entry(index).clues(&clues));
        }
    }

    /// Returns the ruling on hashes, if the logs have any.
    pub(super) fn ruling(&self, disks: &Disks) -> Option<Ruling> {
        let divergence = self.divergence.clone().map(|breach| disks.name_loss(breach));
        // If all indexes have the same hash, the log rule probably takes a fixed word of the line for the hash.
        let all = Vec::from_iter(self.hashes.values().map(|first| &first.hash));
        let hashes = match all.len() > 1 && all.iter().all(|hash| *hash == all[0]) {
            _ if let (None, Some(why)) = (&divergence, &self.cut_hash) => Status::Unknown(why.clone()),
            true => status(divergence, false, &format!("other hash than {:?}", all[0])),
            false => status(divergence, self.compared_hashes > 0, "index with hashes of two servers"),
        };
        (!self.hashes.is_empty())
            .then(|| Ruling::new(STATE_MACHINE_SAFETY, hashes).after_examining(self.compared_hashes))
    }

    /// Whether each `judged` server has caught up, if any has reported its progress. A run waits for the replicas, but idle
    /// ones cause no events. So a run that `is_over` has waited long enough.
    pub(super) fn catching_up(
        &self,
        now: EventRef,
        calm: &Range<Micros>,
        is_over: bool,
        judged: &[NodeId],
    ) -> Option<Status> {
        if self.progress.goal().is_empty() && self.progress.states().is_empty() {
            return None;
        }
        let waited = seconds(now.at.max(calm.end) - calm.start);
        let breach = |what: String| Breach::new(MEMBER_CATCHES_UP, now, format!("{waited} after the faults, {what}"));
        let (has_rule, runs) = (self.progress.has_rule(APPLIED), &|node| judged.contains(&node));
        let behind = if has_rule { self.lagging(runs, breach) } else { self.differing(runs, breach) };
        if let Some(behind) = behind {
            let has_waited = now.at >= calm.end || has_rule && is_over;
            return Some(status(has_waited.then_some(behind), false, "end of the time to catch up"));
        }
        if let Some(node) = judged.iter().find(|node| is_over && self.progress.is_silent(**node)) {
            let advice = "give its table that rule if it is a replica, or else a `group` of its own";
            return Some(Status::Unknown(format!("no line of S{node} matches `log.applied`; {advice}")));
        }
        if !has_rule && self.progress.states().values().all(|state| is_health(state)) {
            return Some(status(None, false, "reply to `state` with data of the store"));
        }
        let has_reported = |node: &NodeId| match has_rule {
            true => self.goal.as_ref().is_some_and(|goal| !goal.is_empty()) && self.has_applied(*node),
            false => self.progress.states().contains_key(node),
        };
        // The report of one replica agrees with itself.
        let is_compared = |node: &NodeId| {
            let mut peers = self.progress.peers(*node).peekable();
            has_reported(node) && (peers.peek().is_none() || peers.any(|peer| has_reported(&peer)))
        };
        let missing = if judged.iter().any(has_reported) {
            "report of a second replica"
        } else {
            "running replica after the faults"
        };
        Some(status(None, judged.iter().any(is_compared), missing))
    }

    /// Finds a running server that has not applied all entries of the goal.
    fn lagging(&self, runs: &dyn Fn(NodeId) -> bool, breach: impl Fn(String) -> Breach) -> Option<Breach> {
        let lags = Vec::from_iter(self.progress.lags(self.goal.as_ref()?));
        let Lag { node, group, has, wanted } = lags.iter().find(|lag| runs(lag.node))?;
        let index = has
            .filter(|index| *index > 0)
            .map_or_else(|| "nothing".into(), |index| format!("only up to index {index}"));
        // If most servers agree, the one that is ahead can be the wrong one.
        let has_all = |other: &&NodeId| {
            self.progress.are_peers(*node, **other) && lags.iter().all(|lag| lag.node != **other || lag.group != *group)
        };
        let (alone, others) = match Vec::from_iter(self.progress.members().iter().filter(has_all))[..] {
            [one] => (Some(*one), format!("S{one} alone")),
            _ => (None, "others".into()),
        };
        let what = format!("S{node} has applied {index}{}, and {others} up to {wanted}", of_group(group));
        let last = |node: NodeId| Some(Clue::Printed(node, self.advances.get(&(node, group.clone()))?.1.number()));
        let clues = Vec::from_iter([Some(*node), alone].into_iter().flatten().filter_map(last));
        Some(breach(what).by(*node).with(alone).entry(*has).clues(&clues))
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
        let (members, states) = (|| self.progress.members().iter().filter(|node| runs(**node)), self.progress.states());
        let mut pairs = members().flat_map(|first| members().map(move |other| (first, other)));
        let (first, other) =
            pairs.find(|(a, b)| self.progress.are_peers(**a, **b) && states.get(a) != states.get(b))?;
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

    /// Returns the violated properties after lines with their times. The faults end at 10, and an empty line is a restart.
    fn violated(has_rules: bool, lines: &[(Micros, NodeId, &str)]) -> Vec<&'static str> {
        let rules = vec![(APPLIED, "applied {index} {hash}".into())];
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
        let mut rulings = Vec::from_iter(replicas.ruling(&Disks::default()));
        rulings.extend(
            replicas.catching_up(now, &(10..20), false, &[1, 2]).map(|status| Ruling::new(MEMBER_CATCHES_UP, status)),
        );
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
    fn a_reply_about_health_is_no_state() {
        assert_eq!(["OK", r#"{"status": "up"}"#, "ok 7f", "[]"].map(is_health), [true, true, false, false]);
    }

    #[test]
    fn a_running_server_catches_up_with_the_entries_that_it_had_time_for() {
        let after =
            |applied, end| violated(true, &[(1, 2, "applied 1 a"), (applied, 1, "applied 2 b"), (end, 1, "hello")]);
        assert_eq!(after(14, 20), [MEMBER_CATCHES_UP]);
        assert!(after(16, 20).is_empty() && after(14, 19).is_empty());
    }

    #[test]
    fn a_server_that_reports_less_after_a_restart_must_catch_up_again() {
        let after = |line| {
            let restart = [(1, 1, "applied 2 b"), (2, 2, "applied 2 b"), (3, 2, ""), (4, 2, line), (20, 1, "hello")];
            violated(true, &restart)
        };
        assert_eq!(after("applied 1 a"), [MEMBER_CATCHES_UP]);
        assert!(after("applied 2 b").is_empty() && after("silent").is_empty());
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
