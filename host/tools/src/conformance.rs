//! Runs a guest in known situations: public reports, the situations that teach Raft, the tests of a course, and random
//! faults.
//!
//! Each scenario says how a correct node behaves. But many of them need something that not every Raft has, such as changes of
//! members. If the node lacks it, the scenario does not apply. A violated property counts even then, unless the missing
//! feature causes it.

mod lacks;
mod reports;

pub use reports::REPORTS;

use super::hunt::settings;
use lacks::{STALLED_DISK, Shown, reuses_a_number, without_refusals};
use raftbox_event::trace::Keep;
use raftbox_scenario::Declaration;
use raftbox_scenario::expectation::NOT_APPLICABLE;
use raftbox_scenario::judgement::{EXPECTATION, Failure, failures};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::{LIBRARY, Mistake, Scenario, parted, stored, variants};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::ops::Range;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The groups of scenarios: a name, and a description.
pub const GROUPS: [(&str, &str); 4] = [
    ("reports", "mistakes that users reported in other implementations"),
    ("situations", "what the Raft paper and thesis describe"),
    ("course", "the tests of a Raft course"),
    ("random", "random faults, and random large steps"),
];

/// The scenario with random large steps. It runs `WALKS_A_SEED` seeds for each seed of the other random scenarios, in about the same time.
const WALK: &str = "deep";
const WALKS_A_SEED: u64 = 25;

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
    let scenario = scenario(WALK, None)?.store();
    let walks = seeds.start.saturating_mul(WALKS_A_SEED)..seeds.end.saturating_mul(WALKS_A_SEED);
    cases.extend(walks.map(|seed| Case { group: random, name: WALK.into(), scenario: scenario.clone(), seed }));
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
    /// Runs the case with a guest of this hash. With a `declaration`, a case that needs more does not apply. `None` if `ends` became true.
    ///
    /// # Errors
    /// If the engine failed.
    #[doc(hidden)]
    pub fn judge<E: Engine<Turn>>(
        &self,
        engine: &Rc<E>,
        guest: &str,
        declaration: Option<&Declaration>,
        ends: &AtomicBool,
    ) -> Result<Option<Verdict>, Abort> {
        let header = |scenario| {
            Header::by(Plan { scenario, seed: self.seed, interventions: Vec::new() }, vec![guest.to_owned()])
        };
        let run = |scenario| run(Rc::clone(engine), &header(scenario), ends);
        let mut fitted = header(self.scenario.load());
        let forbids_reuse =
            declaration.is_some_and(|declaration| !declaration.survives.iter().any(|fault| fault == "replace"));
        if forbids_reuse && reuses_a_number(&fitted.plan.scenario) {
            return Ok(Some(Verdict::NotApplicable("it does not declare `survives = [\"replace\"]`".into())));
        }
        settings::leave_out_refused(engine, &mut fitted)?;
        let own = fitted.plan.scenario;
        if let Some(reason) = settings::refused(Rc::clone(engine), &header(own.clone()))? {
            return Ok(Some(Verdict::NotApplicable(format!("it refuses the settings: {reason}"))));
        }
        let Some((verdict, shown)) = run(own.clone())? else { return Ok(None) };
        let probe = |name| run(Scenario { arena: own.arena, ..scenario(name, None).expect("it is built in") });
        // If the node also fails the scenario `stalled-disk` by ignoring `disk_stall`, this case does not apply either.
        if own.node.contains_key("disk_stall")
            && matches!(&verdict, Verdict::Violated(failures) if failures[0].property == EXPECTATION)
            && let Some((lacks @ Verdict::NotApplicable(_), _)) = probe(STALLED_DISK)?
        {
            return Ok(Some(lacks));
        }
        let Some(rest) = without_refusals(&own).filter(|_| verdict != Verdict::Passed && !shown.notes_refusals())
        else {
            return Ok(Some(verdict));
        };
        // The node either writes no `Refused` notes, or wrongly refused nothing. In a split vote, a correct node refuses a vote.
        let Some((_, shown)) = probe("split-vote")? else { return Ok(None) };
        if shown.notes_refusals() {
            return Ok(Some(verdict));
        }
        Ok(run(rest)?.map(|(verdict, _)| match verdict {
            Verdict::Passed => {
                Verdict::NotApplicable("it writes no `Refused` notes; all other expectations held".into())
            }
            other => other,
        }))
    }

    /// Returns the rule that a failure breaks: the claim of its property, or the behaviour that the scenario describes.
    #[doc(hidden)]
    #[must_use]
    pub fn rule(&self, failure: &Failure) -> String {
        if failure.property != EXPECTATION {
            return raftbox_check::claim(&failure.property).into();
        }
        // A variant describes only its difference.
        match scenario(parted(&self.name).0, None) {
            Ok(base) if base.about != self.scenario.about => format!("{} {}", base.about, self.scenario.about),
            _ => self.scenario.about.clone(),
        }
    }
}

/// Runs a plan, and judges it. Returns `None` if `ends` became true.
fn run<E: Engine<Turn>>(engine: Rc<E>, header: &Header, ends: &AtomicBool) -> Result<Option<(Verdict, Shown)>, Abort> {
    let (mut simulation, mut shown) = (Simulation::start(engine, header, Keep::Nothing)?, Shown::default());
    while simulation.step(|observed| shown.observe(observed))? {
        if ends.load(Ordering::Relaxed) {
            return Ok(None);
        }
    }
    let (scenario, record, expectations) =
        (&header.plan.scenario, simulation.record(), simulation.judge_expectations());
    let end = record.trace.events().saturating_sub(1);
    let failures = failures(scenario, Some(&expectations.results), &record.rulings(), end);
    let unjudged = expectations.not_applicable.map(|why| why.trim_start_matches(NOT_APPLICABLE).to_owned());
    let differs = !failures.is_empty() || unjudged.is_some();
    let lacks = || shown.lacks(scenario, simulation.facts(), &failures).or(unjudged).filter(|_| differs);
    let verdict = match (shown.lacks_subject(scenario).or_else(lacks), failures.first()) {
        (None, None) => Verdict::Passed,
        (Some(what), first) if first.is_none_or(|first| shown.may_explain(scenario, first)) => {
            Verdict::NotApplicable(what)
        }
        _ => Verdict::Violated(failures),
    };
    Ok(Some((verdict, shown)))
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
