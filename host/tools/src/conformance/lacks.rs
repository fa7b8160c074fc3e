//! Finds the optional features that a scenario needs and a node lacks, and the failures that this explains.
//!
//! The conformance suite runs a user's Raft in scenarios that can need, for example, snapshots or pre-votes. A node
//! without that feature does not fail such a scenario: the scenario does not apply. But an unmet expectation alone
//! never shows that a feature is missing. So [`ObservedFeatures`] looks for the sign of each feature in the run:
//!
//! | missing feature | sign |
//! |---|---|
//! | changes of members, transfers | the node refuses such a request, and never grants one |
//! | snapshots, pre-votes | no *note*, a report of the node's own state, shows one |
//! | a choice that Raft leaves open | the run ends with the conditions in `ALLOWED_BEHAVIOURS` |

use raftbox_abi::client::{Attempt, Operation, Reason, Reply, Request};
use raftbox_abi::note::{Body, EntryKind, Role};
use raftbox_check::Caveat;
use raftbox_event::{Cause, ClientId, Effect, Event};
use raftbox_observe::Observed;
use raftbox_scenario::condition::{Condition, OfNode, Quantities, Quantity};
use raftbox_scenario::judgement::{EXPECTATION, Failure};
use raftbox_scenario::step::{Act, Damage, Large, Question, Step, When};
use raftbox_scenario::{Scenario, Setting};
use std::collections::{BTreeMap, BTreeSet};

// The kinds of optional requests, by their names in messages.
const MEMBERS: &str = "changes of members";
const SEVERAL_MEMBERS: &str = "changes of several members at once (thesis, 4.3)";
const TRANSFERS: &str = "transfers of leadership";
const COMPACTIONS: &str = "requests for snapshots";
const READS: &str = "reads without the log";

const WRITES_FIRST: &str = "its leaders send entries only after their own write (thesis, 10.2.1)";
const IGNORES_STALL: &str = "it ignores the setting disk_stall";
const STEPS_DOWN: &str = "its leaders step down without a quorum, although check_quorum = false";

/// The scenario that shows whether a node knows the setting `disk_stall`.
pub(super) const STALLED_DISK: &str = "stalled-disk";

/// A behaviour that Raft allows, although a scenario expects another one.
struct AllowedBehaviour {
    scenario: &'static str,
    /// The conditions at the end of a correct run with this behaviour, in the syntax of a scenario's
    /// expectations. `S1` is a server, and `C1` a client.
    conditions: &'static [&'static str],
    description: &'static str,
}

const ALLOWED_BEHAVIOURS: [AllowedBehaviour; 9] = [
    AllowedBehaviour {
        scenario: "failed-write-of-a-leader",
        conditions: &["elections = 2", "winner of term 2 = S1", "entries dropped by S2 = 0"],
        description: WRITES_FIRST,
    },
    AllowedBehaviour { scenario: STALLED_DISK, conditions: &["elections = 1"], description: IGNORES_STALL },
    AllowedBehaviour { scenario: "slow-leader-disk", conditions: &["answer to C1 = none"], description: WRITES_FIRST },
    AllowedBehaviour {
        scenario: "follower-read",
        conditions: &["answer to C2 = 1", "answer to C3 = refused"],
        description: "its followers answer no reads by index (thesis, 6.4)",
    },
    AllowedBehaviour {
        scenario: "lab-count:one-by-one",
        conditions: &["commit of S1 = 24"],
        description: "it ignores the settings inflight_max and batch_entries",
    },
    AllowedBehaviour {
        scenario: "session-expired",
        conditions: &["answer to C1 = 1", "answer to C2 = 1"],
        description: "it ignores the setting session_expiry",
    },
    AllowedBehaviour {
        scenario: "stale-read",
        conditions: &["winner of term 2 = S2", "role of S1 != leader", "role of S1 != down"],
        description: STEPS_DOWN,
    },
    AllowedBehaviour {
        scenario: "slow-clock:paused",
        conditions: &["winner of term 2 = S2", "role of S1 != leader", "role of S1 != down"],
        description: STEPS_DOWN,
    },
    AllowedBehaviour {
        scenario: "two-leaders",
        conditions: &[
            "winner of term 2 = S3",
            "entries dropped by S1 = 1",
            "entries dropped by S2 = 1",
            "answer to C1 = unknown",
        ],
        description: "its deposed leaders let waiting clients time out",
    },
];

/// Scenarios whose requests fill the memory of a node that never shortens its log.
const SCENARIOS_WITH_LONG_LOGS: [&str; 3] =
    ["snapshot-while-clients-write", "snapshot-while-clients-write:slow-link", "stalled-disk-under-reads"];

/// The features that a node has shown in a run.
#[derive(Clone, Debug, Default)]
pub(super) struct ObservedFeatures {
    notes: BTreeSet<Noted>,
    /// The kind of each optional request that has no reply yet, by its client and its attempt.
    pending: BTreeMap<(ClientId, u64), &'static str>,
    /// The kinds of optional requests that the node has granted at least once.
    granted: BTreeSet<&'static str>,
    refused: BTreeSet<&'static str>,
    /// The kinds that it has refused as malformed, because it does not know them.
    unknown: BTreeSet<&'static str>,
}

/// The kinds of notes that show a feature.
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
            &Event::Cause(Cause::Request { client, operation, attempt, ref body, .. }) => {
                if let Some(kind) = kind_of_optional_request(body) {
                    self.pending.insert((client, Attempt { operation, attempt }.pack()), kind);
                }
            }
            Event::Effect(Effect::Received { client, operation, body }) => {
                if let Some(kind) = self.pending.remove(&(*client, *operation)) {
                    self.observe_reply(kind, body);
                }
            }
            _ => {}
        }
    }

    fn observe_reply(&mut self, kind: &'static str, reply: &[u8]) {
        match Reply::decode(reply) {
            Some(Reply::Ok(_)) => _ = self.granted.insert(kind),
            Some(Reply::Refused(Reason::Malformed)) => {
                // Both changes of members are one operation, so a node that cannot read it knows neither.
                let kind = if kind == SEVERAL_MEMBERS { MEMBERS } else { kind };
                self.refused.insert(kind);
                self.unknown.insert(kind);
            }
            Some(Reply::Refused(_)) => _ = self.refused.insert(kind),
            _ => {}
        }
    }

    fn has_noted(&self, note: Noted) -> bool {
        self.notes.contains(&note)
    }

    pub(super) fn notes_refusals(&self) -> bool {
        self.has_noted(Noted::Refusal)
    }

    /// Returns the missing feature that the scenario is about. Without it, even a run that meets all expectations is no
    /// pass.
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
        if is_about_snapshots && !self.has_noted(Noted::Snapshot) {
            return Some("it takes no snapshots".into());
        }
        None
    }

    /// Returns the missing feature because of which the run differs from its scenario.
    pub(super) fn missing_feature(
        &self,
        scenario: &Scenario,
        end: Option<&Quantities>,
        failures: &[Failure],
    ) -> Option<String> {
        if let Some(what) = self.refused.difference(&self.granted).next() {
            return Some(format!("it refuses {what}"));
        }

        let is_set = |key: &str, value| scenario.node.get(key) == Some(&Setting::Switch(value));
        let is_install = |quantity| matches!(quantity, Quantity::Node(OfNode::Installed, _));
        let needs_snapshots = conditions(scenario).flat_map(Condition::quantities).any(is_install)
            || failures.iter().any(|failure| self.has_filled_its_memory(scenario, failure));
        let holds_at_end = |condition: &&str| {
            let Some(end) = end else { return false };
            let (_, is_true) = parse_condition(condition).ask(end);
            is_true
        };

        let what = if self.notes.is_empty() {
            "it writes no notes"
        } else if needs_snapshots && !self.has_noted(Noted::Snapshot) {
            "it takes no snapshots"
        } else if is_set("pre_vote", true) && self.has_noted(Noted::Candidate) && !self.has_noted(Noted::PreCandidate) {
            "it asks for no pre-votes (thesis, 9.6)"
        } else if is_set("no_op", false) && self.has_noted(Noted::NoOp) {
            "its leaders append empty entries, although no_op = false"
        } else {
            let mut behaviours = ALLOWED_BEHAVIOURS.iter().filter(|behaviour| behaviour.scenario == scenario.name);
            behaviours.find(|behaviour| behaviour.conditions.iter().all(holds_at_end))?.description
        };
        Some(what.into())
    }

    /// Whether a missing feature can explain the first failure of a run. It can explain an unmet expectation, a
    /// violation after a refused change of members, and a lack of memory without snapshots.
    pub(super) fn may_explain(&self, scenario: &Scenario, first: &Failure) -> bool {
        // Scenarios wipe the disk of a node that they remove. If the cluster has refused the removal, that wipe breaks
        // an assumption of Raft.
        let keeps_members =
            self.refused.difference(&self.granted).any(|what| [MEMBERS, SEVERAL_MEMBERS].contains(what));
        first.property == EXPECTATION
            || keeps_members && caveats(first).any(|caveat| matches!(caveat, Caveat::Assumption(_)))
            || self.has_filled_its_memory(scenario, first)
    }

    fn has_filled_its_memory(&self, scenario: &Scenario, failure: &Failure) -> bool {
        let is_full = |caveat: &Caveat| matches!(caveat, Caveat::TrapReason(why) if why.contains("out of memory"));
        SCENARIOS_WITH_LONG_LOGS.contains(&scenario.name.as_str())
            && !self.has_noted(Noted::Snapshot)
            && caveats(failure).any(is_full)
    }
}

/// Returns the kind of a request that not every node offers.
fn kind_of_optional_request(body: &[u8]) -> Option<&'static str> {
    match Request::decode(body)?.operation {
        Operation::Members { voters, learners, gone } if voters.len() + learners.len() + gone.len() > 1 => {
            Some(SEVERAL_MEMBERS)
        }
        Operation::Members { .. } => Some(MEMBERS),
        Operation::Transfer(_) => Some(TRANSFERS),
        Operation::Compact => Some(COMPACTIONS),
        Operation::Read(..) => Some(READS),
        _ => None,
    }
}

/// Whether a scenario gives a removed node an empty disk, to add it again under its number.
pub(super) fn reuses_node_id(scenario: &Scenario) -> bool {
    scenario.step.iter().any(|step| matches!(step.act, Act::Disk(_, Damage::Wipe) | Act::Large(Large::Replace(_))))
}

fn parse_condition(condition: &str) -> Condition {
    condition.parse().expect("a test reads the facts of this file")
}

fn caveats(failure: &Failure) -> impl Iterator<Item = &Caveat> {
    failure.breach.iter().flat_map(|breach| &breach.caveats)
}

/// Returns the conditions that a scenario waits for, or expects.
fn conditions(scenario: &Scenario) -> impl Iterator<Item = &Condition> {
    scenario.step.iter().flat_map(Step::conditions).chain(scenario.expect.iter().flat_map(|expect| &expect.conditions))
}

/// Returns a scenario without the expectations that count `Refused` notes, if it has some.
pub(super) fn without_refusals(scenario: &Scenario) -> Option<Scenario> {
    use OfNode::{AppendsRefused, RequestsRefused, VotesRefused};
    let counts_refusals = |condition: &Condition| {
        condition
            .quantities()
            .any(|one| matches!(one, Quantity::Node(VotesRefused | AppendsRefused | RequestsRefused, _)))
    };

    let mut relaxed = scenario.clone();
    if let Some(expect) = &mut relaxed.expect {
        expect.conditions.retain(|condition| !counts_refusals(condition));
    }

    // A step that expects a refusal is not removed, so that the other steps keep their numbers and times. It expects a
    // condition that is always true instead.
    let always_true = parse_condition("elections >= 0");
    for step in relaxed
        .step
        .iter_mut()
        .filter(|step| matches!(step.act, Act::Expect(_)) && step.conditions().any(counts_refusals))
    {
        step.act = Act::Expect(always_true.clone());
        // If the step still counts refusals, it does so in the condition that it waits for.
        if step.conditions().any(counts_refusals) {
            step.when = When::Once(always_true.clone());
        }
    }
    (relaxed != *scenario).then_some(relaxed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tables_name_cases_and_conditions() {
        let cases = crate::conformance::cases(&(0..0)).unwrap();
        for name in ALLOWED_BEHAVIOURS.iter().map(|behaviour| behaviour.scenario).chain(SCENARIOS_WITH_LONG_LOGS) {
            assert!(cases.iter().any(|case| case.scenario.name == name), "{name}");
        }
        for condition in ALLOWED_BEHAVIOURS.iter().flat_map(|behaviour| behaviour.conditions) {
            drop(parse_condition(condition));
        }
        assert!(cases.iter().any(|case| without_refusals(&case.scenario).is_some()));
    }
}
