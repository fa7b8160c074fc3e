//! Adds the steps of a scenario to the scope of a run, which lists what the run has really tested.
//!
//! A step has an effect unless the scheduler reports a [`Miss`] for it, or it has hit nothing. For a step without an
//! effect, its [`Absence`] says whether the run can still pass:
//!
//! ```text
//! step                                         absence
//! a crash of a node that an earlier step hit   Notable: only a warning
//! a crash inside a turn that never came        Rare: bad luck can explain it
//! a pause whose time is after the run's end    Certain: no pass
//! ```

use super::faults::misses_by_index;
use super::{Absence, Counter, Item, Scope, Topic};
use raftbox_event::units::Span;
use raftbox_event::{Lever, Resolution};
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Damage, Question, Syncs};
use raftbox_sim::scheduler::script::{Miss, Origin};
use std::mem::discriminant;

/// Whether an act disturbs the cluster. The others repair it, use it, or look at it.
fn disturbs(act: &Act) -> bool {
    match act {
        Act::Restart(..) | Act::Resume(_) | Act::Heal(..) | Act::Release(..) | Act::Complete(_) | Act::Expect(_) => {
            false
        }
        Act::Disk(_, damage) => !matches!(damage, Damage::Lie(false) | Damage::Fill(false) | Damage::Slow(Span(0))),
        Act::Request(_, ask, _) => {
            matches!(ask.what, Question::Transfer(_) | Question::Members { .. } | Question::Compact)
        }
        Act::Pull(_, lever) => !matches!(lever, Lever::Resume(_)),
        Act::Resolve(_, resolution) => *resolution != Resolution::Works,
        _ => true,
    }
}

/// Whether an act must have an effect. A step that names a single message or sync need not: after a bug fix, the node
/// may never produce that message or sync.
fn is_required(scenario: &Scenario, act: &Act) -> bool {
    match act {
        Act::Crash(..) | Act::Kill(_) | Act::Terminate(_) | Act::Pause(_) | Act::Clock(..) | Act::Operate(_) => true,
        Act::Cut(..) | Act::Partition(_) | Act::Isolate(..) | Act::Fail(Syncs::Of(_)) | Act::Stall(Syncs::Of(_)) => {
            true
        }
        Act::Disk(..) | Act::FailCall(..) | Act::Pull(..) | Act::Resolve(..) | Act::Move { .. } => disturbs(act),
        Act::Request(..) => scenario.has_programs(),
        _ => false,
    }
}

fn is_same_verb(one: &Act, other: &Act) -> bool {
    match (one, other) {
        (Act::Disk(_, one), Act::Disk(_, other)) => discriminant(one) == discriminant(other),
        (Act::FailCall(_, one, _), Act::FailCall(_, other, _)) => one == other,
        (Act::Resolve(_, one), Act::Resolve(_, other)) => one == other,
        (Act::Operate(one), Act::Operate(other)) => discriminant(one) == discriminant(other),
        (Act::Pull(_, one), Act::Pull(_, other)) => discriminant(one) == discriminant(other),
        (Act::Request(_, one, _), Act::Request(_, other, _)) => discriminant(&one.what) == discriminant(&other.what),
        _ => discriminant(one) == discriminant(other),
    }
}

impl Scope {
    /// Adds the steps of a scenario. Each fault among them must happen, unless the scenario has expectations that check
    /// the run instead.
    pub(super) fn add_steps(&mut self, scenario: &Scenario, misses: &[Miss], counter: &Counter) {
        let misses = misses_by_index(misses, Origin::Scenario);
        let has_verb_worked = |act: &Act| {
            let mut steps = scenario.step.iter().enumerate();
            steps.any(|(index, step)| !misses.contains_key(&index) && is_same_verb(&step.act, act))
        };

        for (index, step) in scenario.step.iter().enumerate() {
            let name = format!("step {}", index + 1);
            let no_effect = match misses.get(&index) {
                Some(miss) => {
                    let is_repeat = miss.was_tried && has_verb_worked(&step.act);
                    // A step may do nothing if another one with its verb has worked, like a second crash of one node.
                    let absence = if is_repeat { Absence::Notable } else { absence_of_miss(scenario, &step.act, miss) };
                    Some((absence, miss.why.as_str()))
                }
                None if scenario.expect.is_none() => counter.idle_act(&step.act),
                None => None,
            };

            if let Some((absence, why)) = no_effect {
                let why = format_args!("{name} ({step}) never had an effect: {why}; change it, or remove it");
                self.add(Topic::Step, &name, Item::counted(0).if_absent(absence, why));
            } else {
                self.has_scripted_fault |= disturbs(&step.act);
                self.add(Topic::Step, &name, Item::counted(1));
            }
        }
    }
}

/// Returns how bad it is that the scheduler could not perform an act.
fn absence_of_miss(scenario: &Scenario, act: &Act, miss: &Miss) -> Absence {
    match act {
        _ if !is_required(scenario, act) || scenario.expect.is_some() => Absence::Notable,
        // This crash waits for a point within a *turn*, one call of a node. Whether the node reaches it depends on the
        // seed.
        Act::Crash(_, Some(_)) if miss.was_tried => Absence::Rare,
        _ => Absence::Certain,
    }
}
