//! Reads one run of a workshop stage from TOML, and turns it into a scenario. `host/teaching/workshop/README.md`
//! describes its keys.
//!
//! The free functions derive variants of a run for the judge and the shrinker: a longer one, one with a later last
//! message, and one that ends early. The key `for` is the duration of a scenario. `settle` is the time after it, in
//! which the cluster must recover, and in which the *auditor*, a last client, reads all keys.

use super::reaction::Situation;
use raftbox_check::programs::LIVENESS;
use raftbox_event::Micros;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::condition::Condition;
use raftbox_scenario::judgement::Known;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Large, Step, When};
use raftbox_scenario::{Declaration, Scenario, Setting};
use serde::Deserialize;
use toml::{Table, Value};

/// The memory of each server in all runs of all stages, so that one engine runs them all.
pub const ARENA: u64 = 8 << 20;

/// The shortest time in the plans of the workshop.
const MILLISECOND: Span = Span(1_000);

/// The time by which the late arrival of a message follows the early one. It is below the shortest election timeout.
pub(super) const LATE_ARRIVAL: Micros = 100_000;

/// The time that a run gets beyond its `for` for each change of the leader. Servers may ignore candidates while they
/// trust a leader (paper, section 6), and then a step `lead` needs several timeouts of each server.
const TIME_FOR_NEW_LEADER: Span = Span(2_000_000);

/// The factor by which a further attempt lengthens a run.
const MORE_TIME: u64 = 4;

/// A scenario of a stage.
#[derive(Debug, Deserialize)]
pub(super) struct Run {
    pub(super) name: String,
    /// The number of seeds, by default 1.
    pub(super) seeds: Option<u64>,
    /// The conditions that must be true at the end of `for`. They are the evidence that the script does its work.
    #[serde(default)]
    goals: Vec<Condition>,
    /// The numbers of the steps that can do nothing although the script is correct.
    #[serde(default)]
    may_fail: Vec<usize>,
    last_message: Option<LastMessage>,
    pub(super) check: Option<Check>,
    #[serde(flatten)]
    scenario_keys: Table,
}

/// The message that arrives after the steps, when only its receiver is left.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct LastMessage {
    from: String,
    to: String,
    /// The number of the step that has sent the message. It is the first message from `from` to `to` in that step.
    step: i64,
    situation: Situation,
}

/// A rule about timers that needs no second run.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Check {
    /// S1 is alone, and must begin one complete election after the other.
    LoneCandidate,
    /// The first leader must send its first heartbeat at once.
    FirstHeartbeat,
}

impl Run {
    pub(super) fn situation(&self) -> Option<Situation> {
        self.last_message.as_ref().map(|message| message.situation)
    }

    pub(super) fn may_fail(&self, step_number: usize) -> bool {
        self.may_fail.contains(&step_number)
    }

    /// Whether a scenario is this run. The run of an old link can have the same name, and other steps.
    pub(super) fn is(&self, scenario: &Scenario) -> bool {
        let is_no_goal = |step: &&Step| !matches!(step.act, Act::Expect(_));
        scenario.name == self.name && scenario.step.iter().filter(is_no_goal).eq(&self.read().step)
    }

    /// Returns its scenario for the interpreter with this declaration.
    pub(super) fn scenario(&self, declaration: &Declaration) -> Scenario {
        let mut scenario = self.read();
        scenario.name.clone_from(&self.name);
        scenario.fit_guest(declaration);
        scenario.heal_all_nodes();
        scenario.arena = Size(ARENA);
        if scenario.has_large_steps() {
            scenario.pin_setting("clock_waits", Setting::Switch(true));
        }

        let election_count =
            scenario.step.iter().filter(|step| matches!(step.act, Act::Large(Large::Lead(..)))).count();
        scenario.duration.0 += TIME_FOR_NEW_LEADER.0 * election_count.saturating_sub(1) as u64;

        // The goals become steps. The table `[expect]` would excuse a script that never commits, because it would
        // assume that this node does not report commits.
        let when = time_of_goals(&scenario);
        scenario.step.extend(self.goals.iter().map(|goal| Step { when: when.clone(), act: Act::Expect(goal.clone()) }));

        if self.last_message.is_some() {
            stop_judging(&mut scenario, LIVENESS, "this run is about one message");
        }
        scenario
    }

    /// Reads the keys of the scenario, and adds the steps of the last message.
    fn read(&self) -> Scenario {
        let mut keys = self.scenario_keys.clone();
        if let Some(message) = &self.last_message {
            let node_count = keys["nodes"].as_integer().expect("a test reads each run");
            let steps = keys.get_mut("step").and_then(Value::as_array_mut).expect("a test reads each run");
            steps.extend(message.steps(node_count));
        }
        Scenario::read(&self.name, &keys.to_string(), None).unwrap_or_else(|mistake| panic!("{mistake}"))
    }
}

impl LastMessage {
    fn steps(&self, node_count: i64) -> impl Iterator<Item = Value> {
        let Self { from, to, step, .. } = self;
        let others = (1..=node_count).map(|node| format!("S{node}")).filter(move |node| node != to);
        let crashes = others.map(|node| table([("then", "0s".into()), ("do", "crash".into()), ("node", node.into())]));

        let arrival = table([
            ("then", "1ms".into()),
            ("do", "redeliver".into()),
            ("from", vec![from.as_str()].into()),
            ("to", vec![to.as_str()].into()),
            ("step", (*step).into()),
            ("nth", 1.into()),
        ]);
        crashes.chain([arrival])
    }
}

fn table<const N: usize>(pairs: [(&str, Value); N]) -> Value {
    Value::Table(pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}

fn time_of_goals(scenario: &Scenario) -> When {
    When::At(Span(scenario.duration.0 - MILLISECOND.0))
}

/// Returns a run that lasts longer, for a script that needs many ticks for each step.
pub(super) fn with_more_time(header: &Header) -> Header {
    let mut header = header.clone();
    let scenario = &mut header.plan.scenario;
    scenario.duration.0 *= MORE_TIME;

    let when = time_of_goals(scenario);
    for goal in scenario.step.iter_mut().filter(|step| matches!(step.act, Act::Expect(_))) {
        goal.when = when.clone();
    }
    header
}

/// Returns a run whose last message arrives later by a delay, or never.
pub(super) fn with_arrival(header: &Header, delay: Option<Micros>) -> Header {
    let mut header = header.clone();
    let steps = &mut header.plan.scenario.step;
    if let Some(arrival) = steps.pop()
        && let Some(delay) = delay
    {
        steps.push(Step { when: When::Then(Span(MILLISECOND.0 + delay)), ..arrival });
    }
    header
}

/// Ends a run right after a time. The events up to that time stay the same.
pub(super) fn end_after(scenario: &mut Scenario, at: Micros) {
    let end = Span((at + 1).next_multiple_of(MILLISECOND.0));
    stop_judging(scenario, LIVENESS, "this run ends at its first failure");
    if end > scenario.duration {
        // The auditor starts after half of `settle` at the latest, so that half must reach the end.
        scenario.settle = Span(2 * (end.0 - scenario.duration.0));
        return;
    }

    scenario.duration = end;
    scenario.faults.from = scenario.faults.from.min(end);
    scenario.faults.until = scenario.faults.until.min(end);
    scenario.step.retain(|step| !matches!(step.when, When::At(at) if at >= end));
}

/// Accepts each violation of a property. Without `liveness`, the run also no longer waits for the cluster to recover.
pub(super) fn stop_judging(scenario: &mut Scenario, property: &str, reason: &str) {
    if property == LIVENESS {
        scenario.settle = MILLISECOND;
    }
    if !scenario.known.iter().any(|known| known.property == property && known.message.is_empty()) {
        scenario.known.push(Known { property: property.into(), message: String::new(), reason: reason.into() });
    }
}
