//! Finds the optional features that a scenario needs and a node lacks, and the failures that this explains.
//!
//! An unmet expectation alone never shows that a feature is missing. Each feature has its own sign in the run.

use raftbox_abi::client::{Attempt, Operation, Reason, Reply, Request};
use raftbox_abi::note::{Body, EntryKind, Role};
use raftbox_check::Caveat;
use raftbox_event::{ClientId, Effect, Event, Input};
use raftbox_observe::Observed;
use raftbox_scenario::fact::{Fact, Facts, OfNode, Quantity};
use raftbox_scenario::judgement::{EXPECTATION, Failure};
use raftbox_scenario::step::{Act, Damage, Large, Question, Step, When};
use raftbox_scenario::{Scenario, Setting};
use std::collections::{BTreeMap, BTreeSet};

const MEMBERS: &str = "changes of members";
const SEVERAL: &str = "changes of several members at once (thesis, 4.3)";
const TRANSFERS: &str = "transfers of leadership";
const COMPACTIONS: &str = "requests for snapshots";

const WRITES_FIRST: &str = "its leaders send entries only after their own write (thesis, 10.2.1)";
const IGNORES_STALL: &str = "it ignores the setting disk_stall";
const STEPS_DOWN: &str = "its leaders step down without a quorum, although check_quorum = false";

/// The scenario that shows whether a node knows the setting `disk_stall`.
pub(super) const STALLED_DISK: &str = "stalled-disk";

/// Scenarios in which Raft allows another behaviour: the name, the facts of a correct run with that behaviour, and its description.
const CHOICES: [(&str, &[&str], &str); 9] = [
    (
        "failed-write-of-a-leader",
        &["elections = 2", "winner of term 2 = S1", "entries dropped by S2 = 0"],
        WRITES_FIRST,
    ),
    (STALLED_DISK, &["elections = 1"], IGNORES_STALL),
    ("slow-leader-disk", &["answer to C1 = none"], WRITES_FIRST),
    (
        "follower-read",
        &["answer to C2 = 1", "answer to C3 = refused"],
        "its followers answer no reads by index (thesis, 6.4)",
    ),
    ("lab-count:one-by-one", &["commit of S1 = 24"], "it ignores the settings inflight_max and batch_entries"),
    ("session-expired", &["answer to C1 = 1", "answer to C2 = 1"], "it ignores the setting session_expiry"),
    ("stale-read", &["winner of term 2 = S2", "role of S1 != leader", "role of S1 != down"], STEPS_DOWN),
    ("slow-clock:paused", &["winner of term 2 = S2", "role of S1 != leader", "role of S1 != down"], STEPS_DOWN),
    (
        "two-leaders",
        &["winner of term 2 = S3", "entries dropped by S1 = 1", "entries dropped by S2 = 1", "answer to C1 = unknown"],
        "its deposed leaders let waiting clients time out",
    ),
];

/// Scenarios whose requests fill the memory of a node that never shortens its log.
const LONG_LOGS: [&str; 3] =
    ["snapshot-while-clients-write", "snapshot-while-clients-write:slow-link", "stalled-disk-under-reads"];

/// The features that a node has shown in a run.
#[derive(Clone, Debug, Default)]
pub(super) struct ObservedFeatures {
    notes: BTreeSet<Noted>,
    /// The open requests for something that not every node offers.
    asked: BTreeMap<(ClientId, u64), &'static str>,
    granted: BTreeSet<&'static str>,
    refused: BTreeSet<&'static str>,
    /// Those that it refused as requests that it does not know.
    unknown: BTreeSet<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Noted {
    Snapshot,
    NoOp,
    PreCandidate,
    Candidate,
    Refusal,
    Other,
}

impl ObservedFeatures {
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        self.notes.extend(observed.note.map(|note| match note.body {
            Body::Snapshot { .. } => Noted::Snapshot,
            Body::Append { kind: EntryKind::Noop, .. } => Noted::NoOp,
            Body::Role { role: Role::PreCandidate, .. } => Noted::PreCandidate,
            Body::Role { role: Role::Candidate, .. } => Noted::Candidate,
            Body::Refused { .. } => Noted::Refusal,
            _ => Noted::Other,
        }));
        match observed.event {
            Event::Cause(cause) if let Input::Request { client, operation, attempt, body, .. } = cause.input() => {
                let what = match Request::decode(body).map(|request| request.operation) {
                    Some(Operation::Members { voters, learners, gone })
                        if voters.len() + learners.len() + gone.len() > 1 =>
                    {
                        SEVERAL
                    }
                    Some(Operation::Members { .. }) => MEMBERS,
                    Some(Operation::Transfer(_)) => TRANSFERS,
                    Some(Operation::Compact) => COMPACTIONS,
                    Some(Operation::Read(..)) => "reads without the log",
                    _ => return,
                };
                let attempt = Attempt { operation, attempt }.pack();
                self.asked.insert((client, attempt), what);
            }
            Event::Effect(Effect::Received { client, operation, body }) => {
                let Some(what) = self.asked.remove(&(*client, *operation)) else { return };
                match Reply::decode(body) {
                    Some(Reply::Ok(_)) => drop(self.granted.insert(what)),
                    Some(Reply::Refused(reason)) => {
                        let what = if what == SEVERAL && reason == Reason::Malformed { MEMBERS } else { what };
                        self.refused.insert(what);
                        self.unknown.extend((reason == Reason::Malformed).then_some(what));
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn has(&self, note: Noted) -> bool {
        self.notes.contains(&note)
    }

    pub(super) fn notes_refusals(&self) -> bool {
        self.has(Noted::Refusal)
    }

    /// Returns the missing feature that the scenario is about. Without it, even a run that meets all expectations is no pass.
    pub(super) fn missing_main_feature(&self, scenario: &Scenario) -> Option<String> {
        let requested = |step: &Step| match &step.act {
            Act::Request(_, ask, _) => match ask.what {
                Question::Members { .. } => Some(MEMBERS),
                Question::Transfer(_) => Some(TRANSFERS),
                Question::Compact => Some(COMPACTIONS),
                _ => None,
            },
            _ => None,
        };
        let mut requested = scenario.step.iter().filter_map(requested);
        if let Some(what) = requested.find(|what| self.unknown.contains(what) && !self.granted.contains(what)) {
            return Some(format!("it refuses {what}"));
        }
        let is_about_snapshots = scenario.name.starts_with("lab-snapshot");
        (is_about_snapshots && !self.has(Noted::Snapshot)).then(|| "it takes no snapshots".into())
    }

    /// Returns the missing feature because of which the run differs from its scenario.
    pub(super) fn missing_feature(
        &self,
        scenario: &Scenario,
        end: Option<&Facts>,
        failures: &[Failure],
    ) -> Option<String> {
        if let Some(what) = self.refused.difference(&self.granted).next() {
            return Some(format!("it refuses {what}"));
        }
        let is_set = |key: &str, value| scenario.node.get(key) == Some(&Setting::Switch(value));
        let is_install = |quantity| matches!(quantity, Quantity::Node(OfNode::Installed, _));
        let needs_snapshots = facts(scenario).flat_map(Fact::quantities).any(is_install)
            || failures.iter().any(|failure| self.has_filled_its_memory(scenario, failure));
        let holds = |fact: &&str| end.is_some_and(|end| known(fact).ask(end).1);
        let what = if self.notes.is_empty() {
            "it writes no notes"
        } else if needs_snapshots && !self.has(Noted::Snapshot) {
            "it takes no snapshots"
        } else if is_set("pre_vote", true) && self.has(Noted::Candidate) && !self.has(Noted::PreCandidate) {
            "it asks for no pre-votes (thesis, 9.6)"
        } else if is_set("no_op", false) && self.has(Noted::NoOp) {
            "its leaders append empty entries, although no_op = false"
        } else {
            CHOICES.iter().find(|(name, facts, _)| *name == scenario.name && facts.iter().all(holds))?.2
        };
        Some(what.into())
    }

    /// Whether a missing feature can explain the first failure of a run.
    pub(super) fn may_explain(&self, scenario: &Scenario, first: &Failure) -> bool {
        // Scenarios wipe the disk of a node that they remove. If it stays a member, Raft promises nothing.
        let keeps_members = self.refused.difference(&self.granted).any(|what| [MEMBERS, SEVERAL].contains(what));
        first.property == EXPECTATION
            || keeps_members && caveats(first).any(|caveat| matches!(caveat, Caveat::Assumption(_)))
            || self.has_filled_its_memory(scenario, first)
    }

    fn has_filled_its_memory(&self, scenario: &Scenario, failure: &Failure) -> bool {
        let is_full = |caveat: &Caveat| matches!(caveat, Caveat::TrapReason(why) if why.contains("out of memory"));
        LONG_LOGS.contains(&scenario.name.as_str()) && !self.has(Noted::Snapshot) && caveats(failure).any(is_full)
    }
}

/// Whether a scenario gives a removed node an empty disk, to add it again under its number.
pub(super) fn reuses_node_id(scenario: &Scenario) -> bool {
    scenario.step.iter().any(|step| matches!(step.act, Act::Disk(_, Damage::Wipe) | Act::Large(Large::Replace(_))))
}

fn known(fact: &str) -> Fact {
    fact.parse().expect("a test reads the facts of this file")
}

fn caveats(failure: &Failure) -> impl Iterator<Item = &Caveat> {
    failure.breach.iter().flat_map(|breach| &breach.caveats)
}

/// Returns the facts that a scenario waits for, or expects.
fn facts(scenario: &Scenario) -> impl Iterator<Item = &Fact> {
    scenario.step.iter().flat_map(Step::facts).chain(scenario.expect.iter().flat_map(|expect| &expect.facts))
}

/// Returns a scenario without the expectations that count `Refused` notes, if it has some.
pub(super) fn without_refusals(scenario: &Scenario) -> Option<Scenario> {
    use OfNode::{AppendsRefused, RequestsRefused, VotesRefused};
    let counts = |fact: &Fact| {
        fact.quantities().any(|one| matches!(one, Quantity::Node(VotesRefused | AppendsRefused | RequestsRefused, _)))
    };
    let (mut rest, always) = (scenario.clone(), known("elections >= 0"));
    rest.expect.iter_mut().for_each(|expect| expect.facts.retain(|fact| !counts(fact)));
    // The steps stay, so that the others keep their numbers and times.
    for step in rest.step.iter_mut().filter(|step| matches!(step.act, Act::Expect(_)) && step.facts().any(counts)) {
        step.act = Act::Expect(always.clone());
        if step.facts().any(counts) {
            step.when = When::Once(always.clone());
        }
    }
    (rest != *scenario).then_some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tables_name_cases_and_facts() {
        let cases = crate::conformance::cases(&(0..0)).unwrap();
        for name in CHOICES.iter().map(|(name, ..)| *name).chain(LONG_LOGS) {
            assert!(cases.iter().any(|case| case.scenario.name == name), "{name}");
        }
        CHOICES.iter().flat_map(|(_, facts, _)| *facts).for_each(|fact| drop(known(fact)));
        assert!(cases.iter().any(|case| without_refusals(&case.scenario.load()).is_some()));
    }
}
