//! Runs a guest in known situations: public reports, the situations that teach Raft, the tests of a course, and random
//! faults.
//!
//! Each scenario says how a correct node behaves. But many of them need something that not every Raft has, such as changes of
//! members. If a run differs from its scenario, violates no property, and the node lacks something that the scenario
//! needs, the scenario does not apply to the node.

mod reports;

pub use reports::REPORTS;

use super::hunt::{judge_and_observe, settings};
use raftbox_abi::client::{Attempt, Operation, Reply, Request};
use raftbox_abi::note::{Body, EntryKind};
use raftbox_event::{ClientId, Effect, Event, Input};
use raftbox_observe::Observed;
use raftbox_scenario::fact::{Fact, OfNode, Quantity};
use raftbox_scenario::judgement::{EXPECTATION, Failure};
use raftbox_scenario::plan::{Header, Plan};

use raftbox_scenario::step::{Act, When};
use raftbox_scenario::stored;
use raftbox_scenario::{LIBRARY, Mistake, Scenario, Setting, parted, variants};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

/// The groups of scenarios: a name, and a description.
pub const GROUPS: [(&str, &str); 4] = [
    ("reports", "mistakes that users reported in other implementations"),
    ("situations", "what the Raft paper and thesis describe"),
    ("course", "the tests of a Raft course"),
    ("random", "random faults"),
];

/// Returns the text of a scenario that only this module has.
#[must_use]
pub fn text_of(name: &str) -> Option<&'static str> {
    REPORTS.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// Returns a scenario of this module, a built-in one, or a variant of either.
///
/// # Errors
/// If the scenario, variant or profile does not exist.
pub fn scenario(whole: &str, profile: Option<&str>) -> Result<Scenario, Mistake> {
    let (name, variant) = parted(whole);
    match text_of(name) {
        Some(text) => Scenario::read_variant(name, text, variant, profile),
        None => Scenario::built_in(whole, profile),
    }
}

/// A scenario with a seed.
#[derive(Clone, Debug)]
pub struct Case {
    /// The name of its group.
    pub group: &'static str,
    /// The name of the scenario, with its variant.
    pub name: String,
    /// The scenario.
    pub scenario: stored::Scenario,
    /// The seed.
    pub seed: u64,
}

/// Returns all cases. The scenarios with random faults run with each of these seeds.
///
/// # Errors
/// If a scenario is invalid, which a test excludes.
pub fn cases(seeds: &Range<u64>) -> Result<Vec<Case>, Mistake> {
    let [reports, situations, course, random] = GROUPS.map(|(name, _)| name);
    let mut cases = Vec::new();
    for (name, text) in REPORTS.iter().chain(LIBRARY) {
        let group = match (text_of(name), name.starts_with("lab-")) {
            (Some(_), _) => reports,
            (None, true) => course,
            (None, false) => situations,
        };
        let variants = variants(name, text).into_iter().map(|variant| variant.whole);
        let settings = scenario(name, None)?.node;
        for name in std::iter::once((*name).to_owned()).chain(variants) {
            let scenario = scenario(&name, None)?;
            // Some variants of situations show what happens with bad settings.
            let is_for_correct_nodes = scenario.guests().iter().all(Option::is_none)
                && scenario.expect.as_ref().is_some_and(|expect| expect.violates.is_empty())
                && (group != situations || scenario.node == settings);
            if is_for_correct_nodes {
                cases.push(Case { group, name, scenario: scenario.store(), seed: 1 });
            }
        }
    }
    for name in ["calm", "lossy", "chaos"] {
        let scenario = scenario(name, None)?;
        let case = |seed| Case { group: random, name: name.into(), scenario: scenario.store(), seed };
        cases.extend(seeds.clone().map(case));
    }
    let place = |case: &Case| GROUPS.iter().position(|(name, _)| *name == case.group);
    cases.sort_by_key(place);
    Ok(cases)
}

/// The result of a case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Every property held, and the run went as the scenario says.
    Passed,
    /// The failures.
    Violated(Vec<Failure>),
    /// The node lacks something that the scenario needs.
    NotApplicable(String),
}

impl Case {
    /// Runs the case with a guest of this hash. Returns `None` if `ends` became true.
    ///
    /// # Errors
    /// If the engine failed.
    #[doc(hidden)]
    pub fn judge<E: Engine<Turn>>(
        &self,
        engine: &Rc<E>,
        guest: &str,
        ends: &AtomicBool,
    ) -> Result<Option<Verdict>, Abort> {
        let plan = Plan { scenario: self.scenario.load(), seed: self.seed, interventions: Vec::new() };
        let header = Header::by(plan, vec![guest.to_owned()]);
        if let Some(reason) = settings::refused(Rc::clone(engine), &header)? {
            return Ok(Some(Verdict::NotApplicable(format!("it refuses the settings: {reason}"))));
        }
        let mut lacks = Lacks::default();
        let outcome = judge_and_observe(Rc::clone(engine), &header, ends, |observed| lacks.observe(observed))?;
        Ok(outcome.map(|outcome| {
            let is_other_run = outcome.failures.iter().all(|failure| failure.property == EXPECTATION);
            match lacks.reason(&self.scenario.load()) {
                _ if outcome.failures.is_empty() => Verdict::Passed,
                Some(reason) if is_other_run => Verdict::NotApplicable(reason),
                _ => Verdict::Violated(outcome.failures),
            }
        }))
    }
}

/// What a node does not do in a run, although the scenario needs it.
#[derive(Clone, Debug, Default)]
struct Lacks {
    writes_notes: bool,
    takes_snapshots: bool,
    appends_no_op: bool,
    /// The open requests for something that not every node offers.
    asked: BTreeMap<(ClientId, u64), &'static str>,
    granted: BTreeSet<&'static str>,
    refused: BTreeSet<&'static str>,
}

impl Lacks {
    fn observe(&mut self, observed: &Observed<'_>) {
        if let Some(note) = observed.note {
            self.writes_notes = true;
            self.takes_snapshots |= matches!(note.body, Body::Snapshot { .. });
            self.appends_no_op |= matches!(note.body, Body::Append { kind: EntryKind::Noop, .. });
        }
        match observed.event {
            Event::Cause(cause) if let Input::Request { client, operation, attempt, body, .. } = cause.input() => {
                let what = match Request::decode(body).map(|request| request.operation) {
                    Some(Operation::Members { .. }) => "changes of members",
                    Some(Operation::Transfer(_)) => "transfers of leadership",
                    Some(Operation::Compact) => "requests for snapshots",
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
                    Some(Reply::Refused(_)) => drop(self.refused.insert(what)),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// Returns the first thing that the node lacks.
    fn reason(&self, scenario: &Scenario) -> Option<String> {
        if !self.writes_notes {
            return Some("it writes no notes".into());
        }
        if let Some(what) = self.refused.difference(&self.granted).next() {
            return Some(format!("it refuses {what}"));
        }
        if !self.takes_snapshots && needs_snapshots(scenario) {
            return Some("it takes no snapshots".into());
        }
        let is_off = scenario.node.get("no_op") == Some(&Setting::Switch(false));
        (is_off && self.appends_no_op).then(|| "its new leaders append an empty entry, although no_op = false".into())
    }
}

/// Whether a scenario waits for a snapshot, or expects one.
fn needs_snapshots(scenario: &Scenario) -> bool {
    let waited = scenario.step.iter().filter_map(|step| match (&step.when, &step.act) {
        (_, Act::Expect(fact)) | (When::Once(fact), _) => Some(fact),
        _ => None,
    });
    let expected = scenario.expect.iter().flat_map(|expect| &expect.facts);
    let mut quantities = waited.chain(expected).flat_map(Fact::quantities);
    quantities.any(|quantity| matches!(quantity, Quantity::Node(OfNode::Installed, _)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_group_has_cases_and_each_can_be_run_by_its_name() {
        let cases = cases(&(0..2)).unwrap();
        for (group, _) in GROUPS {
            assert!(cases.iter().filter(|case| case.group == group).count() > 5, "{group}");
        }
        for case in cases {
            assert_eq!(scenario(&case.name, None).unwrap(), case.scenario.load(), "{}", case.name);
            assert!(text_of(&case.name).is_none() || Scenario::built_in(&case.name, None).is_err(), "{}", case.name);
        }
    }
}
