//! Runs a *guest*, a Raft node that is written for raftbox, in known situations: public bug reports, the situations
//! that teach Raft, the tests of a course, and random faults.
//!
//! Each scenario says how a correct node behaves. But many of them need something that not every Raft has, such as
//! changes of members. If the node lacks it, the scenario does not apply. A violated property counts even then, unless
//! the missing feature causes it.
//!
//! The command line lists the [`cases`], and judges each one. A guest need not declare its features. `lacks` infers
//! them from the events of the run, and from the guest's *notes*, its reports of its own state. If one run cannot tell
//! a missing feature from a bug, a *probe* decides: a run of another scenario, in which that feature must show.

mod lacks;
mod reports;

pub use reports::REPORTS;

use super::hunt::settings;
use lacks::{ObservedFeatures, STALLED_DISK, reuses_node_id, without_refusals};
use raftbox_event::trace::Keep;
use raftbox_scenario::Declaration;
use raftbox_scenario::judgement::{EXPECTATION, Failure, failures};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::{LIBRARY, Mistake, Scenario, parted, variants};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::ops::Range;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

const REPORTS_GROUP: &str = "reports";
const SITUATIONS_GROUP: &str = "situations";
const COURSE_GROUP: &str = "course";
const RANDOM_GROUP: &str = "random";

/// The groups of scenarios: a name, and a description.
pub const GROUPS: [(&str, &str); 4] = [
    (REPORTS_GROUP, "mistakes that users reported in other implementations"),
    (SITUATIONS_GROUP, "what the Raft paper and thesis describe"),
    (COURSE_GROUP, "the tests of a Raft course"),
    (RANDOM_GROUP, "random faults, and random large steps"),
];

/// The scenario whose runs are *walks*: series of random large steps, such as "S2 wins an election".
const WALK: &str = "deep";
/// This number of walks takes about as long as one seed of the other random scenarios.
const WALKS_PER_SEED: u64 = 25;

/// Returns the text of a scenario that only this module has.
#[must_use]
pub fn text_of(name: &str) -> Option<&'static str> {
    REPORTS.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// Returns a scenario of this module, a built-in one, or a variant of either.
///
/// # Errors
/// If the scenario, variant or profile does not exist.
pub fn scenario(full_name: &str, profile: Option<&str>) -> Result<Scenario, Mistake> {
    let (name, variant) = parted(full_name);
    match text_of(name) {
        Some(text) => Scenario::read_variant(name, text, variant, profile),
        None => Scenario::built_in(full_name, profile),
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
    pub scenario: Scenario,
    /// The seed.
    pub seed: u64,
}

/// Returns all cases. The scenarios with random faults run with each of these seeds.
///
/// # Errors
/// If a scenario is invalid, which a test excludes.
pub fn cases(seeds: &Range<u64>) -> Result<Vec<Case>, Mistake> {
    let mut cases = scripted_cases()?;
    for name in ["calm", "lossy", "chaos"] {
        cases.extend(random_cases(name, seeds.clone())?);
    }
    let walk_seeds = seeds.start.saturating_mul(WALKS_PER_SEED)..seeds.end.saturating_mul(WALKS_PER_SEED);
    cases.extend(random_cases(WALK, walk_seeds)?);

    cases.sort_by_key(|case| GROUPS.iter().position(|(name, _)| *name == case.group));
    Ok(cases)
}

/// Returns a case for each scenario and variant whose expectations describe a correct node.
fn scripted_cases() -> Result<Vec<Case>, Mistake> {
    let mut cases = Vec::new();
    for &(base_name, text) in REPORTS.iter().chain(LIBRARY) {
        let group = if text_of(base_name).is_some() {
            REPORTS_GROUP
        } else if base_name.starts_with("lab-") {
            COURSE_GROUP
        } else {
            SITUATIONS_GROUP
        };
        let variant_names = variants(base_name, text).into_iter().map(|variant| variant.whole);
        let base_settings = scenario(base_name, None)?.node;

        for name in std::iter::once(base_name.to_owned()).chain(variant_names) {
            let scenario = scenario(&name, None)?;
            let names_own_guest = scenario.guests().iter().any(Option::is_some);
            let expects_no_violation = scenario.expect.as_ref().is_some_and(|expect| expect.violates.is_empty());
            // Some variants of situations show what happens with bad settings.
            let may_have_bad_settings = group == SITUATIONS_GROUP && scenario.node != base_settings;
            if expects_no_violation && !names_own_guest && !may_have_bad_settings {
                cases.push(Case { group, name, scenario, seed: 1 });
            }
        }
    }
    Ok(cases)
}

fn random_cases(name: &str, seeds: Range<u64>) -> Result<impl Iterator<Item = Case>, Mistake> {
    let scenario = scenario(name, None)?;
    Ok(seeds.map(move |seed| Case { group: RANDOM_GROUP, name: name.into(), scenario: scenario.clone(), seed }))
}

/// The result of a case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Every property held, and the run went as the scenario says.
    Passed,
    /// A property was violated, or an expectation was not met.
    Violated(Vec<Failure>),
    /// The node lacks something that the scenario needs.
    NotApplicable(String),
}

impl Case {
    /// Runs the case with a guest of this hash. The guest's `declaration` lists the faults that it survives. With one,
    /// a case that reuses the ID of a node applies only if the list has `replace`. Returns `None` if `interrupted`
    /// became true.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn judge<E: Engine<Turn>>(
        &self,
        engine: &Rc<E>,
        guest_hash: &str,
        declaration: Option<&Declaration>,
        interrupted: &AtomicBool,
    ) -> Result<Option<Verdict>, Abort> {
        let runner = CaseRunner { engine, guest_hash, seed: self.seed, interrupted };
        let mut header = runner.header(self.scenario.clone());

        // Only a guest that declares it must cope with a removed node that returns with an empty disk.
        let forbids_reuse =
            declaration.is_some_and(|declaration| !declaration.survives.iter().any(|fault| fault == "replace"));
        if forbids_reuse && reuses_node_id(&header.plan.scenario) {
            return Ok(Some(Verdict::NotApplicable("it does not declare `survives = [\"replace\"]`".into())));
        }

        // A guest can refuse a setting by halting at its boot. The case runs without such settings where it can.
        settings::leave_out_refused(engine, &mut header)?;
        let scenario = header.plan.scenario;
        if let Some(reason) = settings::refused(Rc::clone(engine), &runner.header(scenario.clone()))? {
            return Ok(Some(Verdict::NotApplicable(format!("it refuses the settings: {reason}"))));
        }

        let Some(run) = runner.run(scenario.clone())? else { return Ok(None) };

        // If the node also fails the scenario `stalled-disk` by ignoring `disk_stall`, this case does not apply either.
        if scenario.node.contains_key("disk_stall")
            && matches!(&run.verdict, Verdict::Violated(failures) if failures[0].property == EXPECTATION)
            && let Some(probe) = runner.probe(STALLED_DISK, &scenario)?
            && matches!(probe.verdict, Verdict::NotApplicable(_))
        {
            return Ok(Some(probe.verdict));
        }
        runner.allow_for_missing_refusals(&scenario, run)
    }

    /// Returns the rule that a failure breaks: the sentence that states its property, or the behaviour that the
    /// scenario describes.
    #[must_use]
    pub fn rule(&self, failure: &Failure) -> String {
        if failure.property != EXPECTATION {
            return raftbox_check::claim(&failure.property).into();
        }
        // The description of a variant has only its difference, so that of its base scenario comes first.
        match scenario(parted(&self.name).0, None) {
            Ok(base) if base.about != self.scenario.about => format!("{} {}", base.about, self.scenario.about),
            _ => self.scenario.about.clone(),
        }
    }
}

/// The result of a single run, which a probe can still revise.
struct JudgedRun {
    verdict: Verdict,
    features: ObservedFeatures,
}

/// Runs scenarios with the guest and the seed of one case. Each result is `None` if `interrupted` became true.
struct CaseRunner<'a, E> {
    engine: &'a Rc<E>,
    guest_hash: &'a str,
    seed: u64,
    interrupted: &'a AtomicBool,
}

impl<E: Engine<Turn>> CaseRunner<'_, E> {
    fn header(&self, scenario: Scenario) -> Header {
        let plan = Plan { scenario, seed: self.seed, interventions: Vec::new() };
        Header::by(plan, vec![self.guest_hash.to_owned()])
    }

    fn run(&self, scenario: Scenario) -> Result<Option<JudgedRun>, Abort> {
        let header = self.header(scenario);
        let mut simulation = Simulation::start(Rc::clone(self.engine), &header, Keep::Nothing)?;
        let mut features = ObservedFeatures::default();
        while simulation.step(|observed| features.observe(observed))? {
            if self.interrupted.load(Ordering::Relaxed) {
                return Ok(None);
            }
        }

        let verdict = judge_finished_run(&header.plan.scenario, &simulation, &features);
        Ok(Some(JudgedRun { verdict, features }))
    }

    /// Runs a built-in scenario, with as much memory for each node as the case has.
    fn probe(&self, name: &str, case: &Scenario) -> Result<Option<JudgedRun>, Abort> {
        self.run(Scenario { arena: case.arena, ..scenario(name, None).expect("it is built in") })
    }

    /// Revises a verdict if the scenario counts `Refused` notes, and the guest never writes any.
    fn allow_for_missing_refusals(&self, scenario: &Scenario, run: JudgedRun) -> Result<Option<Verdict>, Abort> {
        if run.verdict == Verdict::Passed || run.features.notes_refusals() {
            return Ok(Some(run.verdict));
        }
        let Some(relaxed_scenario) = without_refusals(scenario) else { return Ok(Some(run.verdict)) };

        // Either the node never writes such notes, or it has wrongly accepted what it should refuse. A split vote shows
        // which, because every correct node refuses a vote there.
        let Some(probe) = self.probe("split-vote", scenario)? else { return Ok(None) };
        if probe.features.notes_refusals() {
            return Ok(Some(run.verdict));
        }

        // The other expectations can still fail the case, but they are not enough for a pass.
        let Some(relaxed_run) = self.run(relaxed_scenario)? else { return Ok(None) };
        if relaxed_run.verdict == Verdict::Passed {
            let reason = "it writes no `Refused` notes; all other expectations held";
            return Ok(Some(Verdict::NotApplicable(reason.into())));
        }
        Ok(Some(relaxed_run.verdict))
    }
}

fn judge_finished_run<E: Engine<Turn>>(
    scenario: &Scenario,
    simulation: &Simulation<E>,
    features: &ObservedFeatures,
) -> Verdict {
    let record = simulation.record();
    let expectations = simulation.judge_expectations();
    let last_event = record.trace.events().saturating_sub(1);
    let failures = failures(scenario, Some(&expectations.results), &record.rulings(), last_event);
    let why_unjudged = expectations.not_applicable.map(|conditions| conditions.reason);

    // The feature that a scenario is about is always needed. Others matter only if the run did not go as expected.
    let went_as_expected = failures.is_empty() && why_unjudged.is_none();
    let mut missing_feature = features.missing_main_feature(scenario);
    if missing_feature.is_none() && !went_as_expected {
        missing_feature = features.missing_feature(scenario, simulation.quantities(), &failures).or(why_unjudged);
    }

    match (missing_feature, failures.first()) {
        (None, None) => Verdict::Passed,
        (Some(reason), None) => Verdict::NotApplicable(reason),
        (Some(reason), Some(failure)) if features.may_explain(scenario, failure) => Verdict::NotApplicable(reason),
        (_, Some(_)) => Verdict::Violated(failures),
    }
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
            assert_eq!(scenario(&case.name, None).unwrap(), case.scenario, "{}", case.name);
            assert!(text_of(&case.name).is_none() || Scenario::built_in(&case.name, None).is_err(), "{}", case.name);
        }
    }
}
