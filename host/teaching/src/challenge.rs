//! Judges attempts at the challenges. raftbox's web page and its command line both call this code, so their verdicts
//! agree.
//!
//! A *challenge* gives a student a scenario whose nodes have a bug, and a property to violate. An *action* is one step
//! of the student, such as a crash. A *plan* has the inputs of a run: a scenario, a seed, and the actions as its
//! `interventions`. An *attempt* is a plan whose scenario has the name of a challenge's scenario. It solves the
//! challenge if it has the challenge's setup, and violates the property within the allowed number of actions.
//!
//! | file | content |
//! |---|---|
//! | [`clash`] | the two things in a solution that cannot both be true, in plain words |
//! | [`submissions`] | finds the links and the names in a teacher's list |

pub mod clash;
#[cfg(not(target_family = "wasm"))]
pub mod submissions;

use raftbox_check::{Breach, Ruling};
use raftbox_event::Micros;
use raftbox_scenario::compat::kept_releases::{RELEASES, Release};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::teaching::challenge::{CHALLENGES, Challenge};
use raftbox_scenario::{Library, Scenario};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The seed with which the page opens each challenge.
const SEED: u64 = 1;
/// The most changed keys that a verdict names.
const CHANGES_MAX: usize = 3;

/// The result of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The actions reach the goal.
    Solved,
    /// They reach the goal, but the challenge allows fewer.
    #[serde(rename = "too-many-moves")]
    TooManyActions,
    /// They do not reach the goal, or there are none.
    NotSolved,
    /// The scenario or the seed is not that of the challenge.
    ChangedSetup,
}

/// The verdict on an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Verdict {
    /// The name of the challenge.
    pub challenge: String,
    /// The result.
    pub result: Outcome,
    /// The number of actions.
    #[serde(rename = "moves")]
    pub actions: usize,
    /// The result in words, such as "solved, in 2 moves".
    pub message: String,
}

/// The part of a challenge that a verdict needs. It has no hint and no solution.
///
/// The web page passes it to its WebAssembly module. That module must not contain the challenges, so that a teacher can
/// publish it without the answers.
#[derive(Clone, Debug, Deserialize)]
pub struct Task {
    name: String,
    scenario: String,
    /// The property to violate.
    violates: Option<String>,
    /// The maximum number of actions in a solution.
    #[serde(rename = "moves")]
    actions: usize,
}

impl Task {
    /// Returns the built-in challenge that has this name, or whose scenario has it.
    fn built_in(name: &str) -> Option<Self> {
        let task = |name: &str| {
            let challenge = Challenge::built_in(name).ok()?;
            let scenario = challenge.scenario();
            Some(Self {
                name: name.to_owned(),
                scenario,
                violates: challenge.goal.violates,
                actions: challenge.actions,
            })
        };
        CHALLENGES.iter().filter_map(|(name, _)| task(name)).find(|task| task.name == name || task.scenario == name)
    }
}

/// A plan that belongs to a challenge.
pub struct Attempt {
    task: Task,
    actions: usize,
    /// The keys in which the plan differs from the challenge, such as `node.election_min`.
    changes: Vec<String>,
    /// The time from which a violation no longer counts.
    deadline: Micros,
}

impl Attempt {
    /// Returns a plan as an attempt at a built-in challenge, or `None` if its scenario belongs to none.
    #[must_use]
    pub fn of(plan: &Plan) -> Option<Self> {
        Self::at(Task::built_in(&plan.scenario.name)?, plan)
    }

    /// Returns a plan as an attempt at this task, or `None` if it has another scenario than the task.
    #[must_use]
    pub fn at(task: Task, plan: &Plan) -> Option<Self> {
        if plan.scenario.name != task.scenario {
            return None;
        }

        let mut changes = changes_from_built_in(&plan.scenario);
        if plan.seed != SEED {
            changes.insert(0, "seed".into());
        }

        // At the end of the scenario's duration, raftbox heals all faults, which would be a free action. So later
        // violations do not count. Scenarios of earlier releases lasted only seconds, and their solutions may need that
        // healing. They have no deadline.
        let is_current =
            Scenario::built_in(&task.scenario, None).is_ok_and(|own| own.duration == plan.scenario.duration);
        let deadline = if is_current { plan.scenario.duration.0 } else { Micros::MAX };
        Some(Self { task, actions: plan.interventions.len(), changes, deadline })
    }

    /// Returns the start of the challenge that has this name, or whose scenario has it.
    #[must_use]
    pub fn without_actions(name: &str) -> Option<Self> {
        Some(Self { task: Task::built_in(name)?, actions: 0, changes: Vec::new(), deadline: Micros::MAX })
    }

    /// The name of its challenge.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.task.name
    }

    /// Whether the verdict depends on the run. A changed setup could run for any time, so callers should not start it.
    #[must_use]
    pub fn needs_run(&self) -> bool {
        self.actions > 0 && self.changes.is_empty()
    }

    /// Returns the violation that the challenge asks for, if the rulings of the run have it.
    #[must_use]
    pub fn goal_breach<'a>(&self, rulings: &'a [Ruling]) -> Option<&'a Breach> {
        let property = self.task.violates.as_deref()?;
        let breach = rulings.iter().filter(|ruling| ruling.property == property).find_map(Ruling::breach)?;
        (breach.at < self.deadline).then_some(breach)
    }

    /// Judges the attempt. `rulings` has the result of each property in its run.
    #[must_use]
    pub fn verdict(&self, rulings: &[Ruling]) -> Verdict {
        let actions = format_actions(self.actions);
        let allowed = self.task.actions;

        let (result, message) = if !self.changes.is_empty() {
            let keys = format_changes(&self.changes);
            (Outcome::ChangedSetup, format!("does not count: the run changes the challenge's {keys}"))
        } else if self.actions == 0 {
            (Outcome::NotSolved, "not solved: the run has no moves".into())
        } else if self.goal_breach(rulings).is_none() {
            (Outcome::NotSolved, format!("not solved: the goal is not reached after {actions}"))
        } else if self.actions > allowed {
            (Outcome::TooManyActions, format!("not solved: the goal took {actions}, and the limit is {allowed}"))
        } else {
            (Outcome::Solved, format!("solved, in {actions}"))
        };
        Verdict { challenge: self.task.name.clone(), result, actions: self.actions, message }
    }
}

fn format_actions(count: usize) -> String {
    if count == 1 { "1 move".into() } else { format!("{count} moves") }
}

fn format_changes(keys: &[String]) -> String {
    let mut named = Vec::from_iter(keys.iter().take(CHANGES_MAX).map(|key| format!("`{key}`")));
    if keys.len() > CHANGES_MAX {
        named.push(format!("{} more", keys.len() - CHANGES_MAX));
    }
    raftbox_event::names(named)
}

/// Returns the keys in which a scenario differs from the built-in one with its name.
///
/// A student hands in a link to their run. If an earlier release made that link, it has the scenario of that release,
/// which does not count as a change.
fn changes_from_built_in(scenario: &Scenario) -> Vec<String> {
    let changes_from = |library: Library<'_>| {
        let Ok(built_in) = library.built_in(&scenario.name, None) else { return vec!["scenario".to_owned()] };
        let mut keys = Vec::new();
        add_changed_keys("", &setup(&built_in), &setup(scenario), &mut keys);
        keys
    };

    let changes = changes_from(Library::CURRENT);
    let is_of_release = |release: &Release| release.texts().with(changes_from).is_empty();
    if changes.is_empty() || RELEASES.iter().rev().any(is_of_release) { Vec::new() } else { changes }
}

/// Returns the keys of a scenario without its description, which changes no run.
fn setup(scenario: &Scenario) -> Value {
    json!(Scenario { about: String::new(), ..scenario.clone() })
}

/// Adds the path of each value that differs between two tables.
fn add_changed_keys(path: &str, original: &Value, changed: &Value, keys: &mut Vec<String>) {
    let (Value::Object(original_table), Value::Object(changed_table)) = (original, changed) else {
        if original != changed {
            keys.push(path.to_owned());
        }
        return;
    };

    for key in BTreeSet::from_iter(original_table.keys().chain(changed_table.keys())) {
        let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
        add_changed_keys(&path, &original[key], &changed[key], keys);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_scenario::Setting;

    fn solution() -> Plan {
        let challenge = Challenge::built_in("two-truths").unwrap();
        let scenario = Scenario::built_in(&challenge.scenario(), None).unwrap();
        Plan { scenario, seed: SEED, interventions: challenge.goal.by.clone() }
    }

    fn changes(change: impl FnOnce(&mut Plan)) -> Vec<String> {
        let mut plan = solution();
        change(&mut plan);
        Attempt::of(&plan).unwrap().changes
    }

    #[test]
    fn each_change_of_the_setup_is_named_and_a_description_is_none() {
        assert_eq!(changes(|plan| plan.scenario.about.clear()), [""; 0]);
        assert_eq!(changes(|plan| plan.seed = 2), ["seed"]);
        assert_eq!(changes(|plan| plan.scenario.nodes = 3), ["nodes"]);
        assert_eq!(changes(|plan| plan.scenario.guest = Some("vote_forgotten".into())), ["guest"]);
        assert_eq!(changes(|plan| plan.scenario.step = plan.interventions.clone()), ["step"]);

        let add_setting = |plan: &mut Plan| drop(plan.scenario.node.insert("heartbeat".into(), Setting::Number(9)));
        assert_eq!(changes(add_setting), ["node.heartbeat"]);
    }

    #[test]
    fn the_scenario_of_an_earlier_release_is_no_change() {
        let name = solution().scenario.name;
        let released = RELEASES.last().unwrap().texts().with(|library| library.built_in(&name, None)).unwrap();
        assert_eq!(changes(|plan| plan.scenario = released), [""; 0]);
    }

    #[test]
    fn another_scenario_is_no_attempt() {
        let scenario = Scenario::built_in("practice", None).unwrap();
        assert!(Attempt::of(&Plan { scenario, ..solution() }).is_none());
    }
}
