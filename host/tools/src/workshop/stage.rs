//! Reads the stages, and turns their runs into plans. `host/tools/workshop/README.md` describes their files.

use raftbox_check::programs::LIVENESS;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::fact::Fact;
use raftbox_scenario::judgement::Known;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Large, Step, When};
use raftbox_scenario::{Declaration, Scenario};
use serde::{Deserialize, Serialize};
use std::sync::LazyLock;

/// The ID of the stage that judges a complete Raft quickly.
pub const BREAK_IT: &str = "break-it";

/// The memory of each server in all runs of all stages, so that one engine runs them all.
pub const ARENA: u64 = 8 << 20;

/// The shortest time in the plans of the workshop.
pub(super) const MILLISECOND: Span = Span(1_000);

/// The time that a run gets beyond its `for` for each change of the leader. Servers may ignore candidates while they
/// trust a leader (paper, section 6), and then a step `lead` needs several timeouts of each server.
const TIME_FOR_NEW_LEADER: Span = Span(2_000_000);

const FILES: [&str; 10] = [
    include_str!("../../workshop/election.toml"),
    include_str!("../../workshop/heartbeats.toml"),
    include_str!("../../workshop/re-election.toml"),
    include_str!("../../workshop/replication.toml"),
    include_str!("../../workshop/commit.toml"),
    include_str!("../../workshop/repair.toml"),
    include_str!("../../workshop/crashes.toml"),
    include_str!("../../workshop/late-messages.toml"),
    include_str!("../../workshop/figure-8.toml"),
    include_str!("../../workshop/chaos.toml"),
];

static STAGES: LazyLock<[Stage; FILES.len()]> = LazyLock::new(|| FILES.map(Stage::read));
static BREAK_IT_STAGE: LazyLock<Stage> = LazyLock::new(|| Stage::read(include_str!("../../workshop/break-it.toml")));

/// Returns the stages of "Write it", in order.
#[must_use]
pub fn stages() -> &'static [Stage] {
    &*STAGES
}

/// Finds one of the [`stages`], or [`BREAK_IT`].
#[must_use]
pub fn stage(id: &str) -> Option<&'static Stage> {
    if id == BREAK_IT { Some(&BREAK_IT_STAGE) } else { stages().iter().find(|stage| stage.id == id) }
}

/// A task, and the runs that judge it. Its texts have code in backticks, and a blank line between paragraphs.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stage {
    /// Its name in links and in `--stage`.
    pub id: String,
    /// Its heading.
    pub title: String,
    /// Says what to write.
    pub task: String,
    /// The built-in lesson on its subject.
    pub lesson: String,
    /// The hints, from a question to nearly the solution.
    pub hints: Vec<String>,
    /// The properties that only later stages ask for.
    #[serde(default, skip_serializing)]
    not_judged: Vec<String>,
    /// The names of other stages' runs, whose first seeds come before its own runs.
    #[serde(default, skip_serializing)]
    repeats: Vec<String>,
    #[serde(default, skip_serializing, rename = "run")]
    own_runs: Vec<Run>,
}

/// A scenario of a stage.
#[derive(Debug, Deserialize)]
struct Run {
    name: String,
    /// The number of seeds, by default 1.
    seeds: Option<u64>,
    /// The facts that must be true at the end of `for`. They are the evidence that the script does its work.
    #[serde(default)]
    goals: Vec<Fact>,
    #[serde(flatten)]
    scenario_keys: toml::Table,
}

impl Stage {
    fn read(text: &str) -> Self {
        toml::from_str(text).expect("a test reads each stage")
    }

    /// Returns its plans for the interpreter with this declaration.
    ///
    /// # Panics
    /// Never: a test reads the runs of each stage.
    #[must_use]
    pub fn runs(&self, declaration: &Declaration) -> Vec<Plan> {
        let repeated_runs = self.repeats.iter().map(|name| {
            let mut all_runs = stages().iter().flat_map(|stage| &stage.own_runs);
            (all_runs.find(|run| run.name == *name).expect("a stage has this run"), 1)
        });
        let own_runs = self.own_runs.iter().map(|run| (run, run.seeds.unwrap_or(1)));

        let mut plans = Vec::new();
        for (run, seed_count) in repeated_runs.chain(own_runs) {
            let scenario = self.scenario_of(run, declaration);
            plans.extend((0..seed_count).map(|seed| Plan {
                scenario: scenario.clone(),
                seed,
                interventions: Vec::new(),
            }));
        }
        plans
    }

    fn scenario_of(&self, run: &Run, declaration: &Declaration) -> Scenario {
        let text = run.scenario_keys.to_string();
        let mut scenario = Scenario::read(&run.name, &text, None).unwrap_or_else(|mistake| panic!("{mistake}"));
        scenario.name.clone_from(&run.name);
        scenario.fit_guest(declaration);
        scenario.heal_all_nodes();
        scenario.arena = Size(ARENA);

        let election_count =
            scenario.step.iter().filter(|step| matches!(step.act, Act::Large(Large::Lead(..)))).count();
        scenario.duration.0 += TIME_FOR_NEW_LEADER.0 * election_count.saturating_sub(1) as u64;

        // The table `[expect]` would excuse a script that never commits, as a guest that lacks this kind of note.
        let end = Span(scenario.duration.0 - MILLISECOND.0);
        scenario.step.extend(run.goals.iter().map(|goal| Step { when: When::At(end), act: Act::Expect(goal.clone()) }));

        for property in &self.not_judged {
            stop_judging(&mut scenario, property, "a later stage asks for it");
        }
        scenario
    }
}

/// Accepts each violation of a property. Without `liveness`, the run also no longer waits for the cluster to recover.
pub(super) fn stop_judging(scenario: &mut Scenario, property: &str, reason: &str) {
    if property == LIVENESS {
        scenario.settle = MILLISECOND;
    }
    if !scenario.known.iter().any(|known| known.property == property && known.cause.is_empty()) {
        scenario.known.push(Known { property: property.into(), cause: String::new(), reason: reason.into() });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_stage_has_hints_valid_runs_and_a_goal() {
        for stage in stages().iter().chain(stage(BREAK_IT)) {
            let plans = stage.runs(&Declaration::default());
            for plan in &plans {
                assert_eq!(plan.scenario.check(), Ok(()), "{}", plan.scenario.name);
                assert!(!plan.scenario.about.is_empty(), "{}", plan.scenario.name);
            }

            let mut steps = plans.iter().flat_map(|plan| &plan.scenario.step);
            assert!(steps.any(|step| matches!(step.act, Act::Expect(_))), "{}", stage.id);
            assert!(stage.hints.len() >= 2, "{}", stage.id);
        }
    }

    #[test]
    fn runs_have_different_names() {
        let mut names = BTreeSet::new();
        for run in stages().iter().flat_map(|stage| &stage.own_runs) {
            assert!(names.insert(&run.name), "{}", run.name);
        }
    }

    #[test]
    fn a_judged_property_stays_judged_and_the_last_stage_judges_all() {
        for [earlier, later] in stages().array_windows() {
            assert!(later.not_judged.iter().all(|property| earlier.not_judged.contains(property)), "{}", later.id);
        }
        assert!(stages().last().unwrap().not_judged.is_empty());
    }
}
