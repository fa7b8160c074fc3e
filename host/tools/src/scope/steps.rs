//! The steps of a scenario that had an effect in a live run.

use super::faults::misses_by_index;
use super::{Absence, Counter, Item, Scope, Topic};
use raftbox_event::Lever;
use raftbox_event::units::Span;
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
        _ => true,
    }
}

/// Whether an act must have an effect. Steps about single messages and syncs fit only one run, so a repaired node can lack them.
fn is_required(scenario: &Scenario, act: &Act) -> bool {
    match act {
        Act::Crash(..) | Act::Kill(_) | Act::Terminate(_) | Act::Pause(_) | Act::Clock(..) | Act::Operate(_) => true,
        Act::Cut(..) | Act::Partition(_) | Act::Isolate(..) | Act::Fail(Syncs::Of(_)) | Act::Stall(Syncs::Of(_)) => {
            true
        }
        Act::Disk(..) | Act::FailCall(..) | Act::Pull(..) | Act::Move { .. } => disturbs(act),
        Act::Request(..) => scenario.has_programs(),
        _ => false,
    }
}

fn is_same_verb(one: &Act, other: &Act) -> bool {
    match (one, other) {
        (Act::Disk(_, one), Act::Disk(_, other)) => discriminant(one) == discriminant(other),
        (Act::FailCall(_, one, _), Act::FailCall(_, other, _)) => one == other,
        (Act::Operate(one), Act::Operate(other)) => discriminant(one) == discriminant(other),
        (Act::Pull(_, one), Act::Pull(_, other)) => discriminant(one) == discriminant(other),
        (Act::Request(_, one, _), Act::Request(_, other, _)) => discriminant(&one.what) == discriminant(&other.what),
        _ => discriminant(one) == discriminant(other),
    }
}

impl Scope {
    /// Adds the steps of a scenario. Each fault among them must happen, unless the scenario has expectations that check the run instead.
    pub(super) fn add_steps(&mut self, scenario: &Scenario, misses: &[Miss], counter: &Counter) {
        let misses = misses_by_index(misses, Origin::Scenario);
        let steps = || scenario.step.iter().enumerate();
        let performed = || steps().filter(|(place, _)| !misses.contains_key(place)).map(|(_, step)| &step.act);
        for (place, step) in steps() {
            let name = format!("step {}", place + 1);
            let (absence, why) = if let Some(Miss { was_tried, why, .. }) = misses.get(&place) {
                // A step may do nothing if another one with the same verb worked: for example, a crash of a node that is down already.
                let is_repeat = *was_tried && performed().any(|other| is_same_verb(other, &step.act));
                let absence = match step.act {
                    _ if !is_required(scenario, &step.act) || is_repeat || scenario.expect.is_some() => {
                        Absence::Notable
                    }
                    // Whether a turn reaches this point depends on the seed.
                    Act::Crash(_, Some(_)) if *was_tried => Absence::Rare,
                    _ => Absence::Certain,
                };
                (absence, why.as_str())
            } else if scenario.expect.is_none()
                && let Some(idle) = counter.idle_act(&step.act)
            {
                idle
            } else {
                self.has_scripted_fault |= disturbs(&step.act);
                self.add(Topic::Step, &name, Item::counted(1));
                continue;
            };
            let why = format_args!("{name} ({step}) never had an effect: {why}; change it, or remove it");
            self.add(Topic::Step, &name, Item::counted(0).if_absent(absence, why));
        }
    }
}
