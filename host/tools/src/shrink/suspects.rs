//! Tries the last faults of the server that a failure points to, in a few runs.
//!
//! Any change of a run can make a rare failure disappear. So a fault counts as needed only if the failure disappears without it, and
//! stays when it comes a little later.

use super::trial::{Wanted, find};
use super::{PATIENCE, explicit};
use crate::needed::Start;
use crate::trials::{Runner, on_threads};
use raftbox_check::Breach;
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId, names};

use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Damage, Step, Target, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

/// The most faults that are tried. `EVENTS_MAX` limits the events of all those runs together, counted up to the violation.
const SUSPECTS_MAX: u64 = 3;
const EVENTS_MAX: u64 = 1_000_000;
/// The delay of a fault in its second run.
const DELAY: Micros = 1_000;
/// A fault that targets the leader is a suspect only if a line of the account follows within this time.
const NEAR: Micros = 100_000;

/// The place of a failure, by its account.
#[derive(Clone, Debug)]
pub struct Scene {
    /// The server of the wrong step.
    pub node: NodeId,
    /// The time of that step.
    pub at: Micros,
    /// The times of the account's lines.
    pub shown: Vec<Micros>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Needed,
    Harmless,
    /// The failure disappears with any change of it.
    Unknown,
}

/// The faults that were tried, each in words.
#[derive(Clone, Debug)]
pub struct Tried {
    faults: Vec<(String, Effect)>,
}

impl Tried {
    /// Returns the row `needed` of an account. Without a clear result, it recommends the command that shrinks the failure.
    #[must_use]
    pub fn words(&self, shrink_command: &str) -> String {
        let those = |wanted| {
            let all = Vec::from_iter(
                self.faults.iter().rev().filter(|(_, is)| *is == wanted).map(|(words, _)| words.as_str()),
            );
            (!all.is_empty()).then(|| names(all))
        };
        let text = match [Effect::Needed, Effect::Unknown, Effect::Harmless].map(those) {
            [Some(needed), ..] => {
                let it = if self.faults.iter().filter(|(_, is)| *is == Effect::Needed).count() == 1 {
                    "it"
                } else {
                    "any one"
                };
                return format!("{needed} (the failure disappears without {it}, and stays if that comes 1 ms later)");
            }
            [None, Some(unknown), _] => format!("even a delay of 1 ms for {unknown} hides the failure"),
            [None, None, harmless] => format!("the failure stays without {}", harmless.unwrap_or_default()),
        };
        format!("not known: {text}; `{shrink_command}` tries all faults")
    }
}

/// Whether a step begins a fault of one machine.
fn is_fault(act: &Act) -> bool {
    match *act {
        Act::Crash(..) | Act::Kill(_) | Act::Terminate(_) | Act::Pause(_) | Act::Stall(_) | Act::Fail(_) => true,
        Act::Clock(_, jump, _) => jump.0 != 0,
        Act::Disk(_, damage) => {
            !matches!(damage, Damage::Lie(false) | Damage::Fill(false) | Damage::Backup | Damage::Slow(_))
        }
        _ => false,
    }
}

/// Returns the times and the places of the suspect steps: first those that the account shows, and of those the latest.
fn suspects(scenario: &Scenario, scene: &Scene) -> Vec<(Micros, usize)> {
    let (mut all, mut time) = (Vec::new(), Some(0));
    for (place, Step { when, act }) in scenario.step.iter().enumerate() {
        time = match when {
            When::At(at) => Some(at.0),
            When::Then(delay) => time.map(|time| time + delay.0),
            When::After(_) | When::Once(_) => None,
        };
        let Some(at) = time.filter(|at| *at <= scene.at) else { continue };
        let is_shown = scene.shown.iter().any(|line| (at..=at + NEAR).contains(line));
        let is_hit = act.target() == Some(Target::Node(scene.node)) || act.target() == Some(Target::Leader) && is_shown;
        if is_hit && is_fault(act) || scenario.has_programs() && act.operated().contains(&scene.node) {
            all.push((is_shown, at, place));
        }
    }
    all.sort_unstable();
    all.into_iter().rev().map(|(_, at, place)| (at, place)).collect()
}

/// Returns a plan without a step, and one in which it comes later.
fn variants(plan: &Plan, place: usize) -> [Plan; 2] {
    let (mut without, mut later) = (plan.clone(), plan.clone());
    without.scenario.step.remove(place);
    if let When::At(time) | When::Then(time) = &mut later.scenario.step[place].when {
        time.0 += DELAY;
    }
    [without, later]
}

/// Tries the suspect faults of a failure. Returns `None` if there are none, if the run is too long, or if `ends` became true.
///
/// # Errors
/// If an engine failed.
pub fn try_out<E: Engine<Turn> + 'static>(
    threads: usize,
    engine: Start<'_, E>,
    header: &Header,
    (breach, scene): (&Breach, &Scene),
    ends: &AtomicBool,
) -> Result<Option<Tried>, Abort> {
    let count = SUSPECTS_MAX.min(EVENTS_MAX / (2 * breach.event.get() + 1));
    if count == 0 || header.plan.scenario.has_large_steps() {
        return Ok(None);
    }
    let plan = &explicit(engine()?, header)?;
    let is_valid = |(_, place): &(_, usize)| variants(plan, *place).iter().all(|plan| plan.scenario.check().is_ok());
    let places = suspects(&plan.scenario, scene).into_iter().filter(is_valid);
    let places = Vec::from_iter(places.zip(0..count).map(|(place, _)| place));
    let (wanted, is_ended) =
        (&Wanted { until: Some(breach.at + PATIENCE), ..Wanted::like(breach) }, &|| ends.load(Ordering::Relaxed));
    let start = || -> Runner<'_, (Micros, usize), Result<(String, Effect), Abort>> {
        let engine = engine();
        Box::new(move |(at, place), _| {
            let fails = |plan| {
                find(engine.clone()?, &Header { plan, ..header.clone() }, wanted, is_ended).map(|found| found.is_some())
            };
            let [without, later] = variants(plan, place);
            let effect = if fails(without)? {
                Effect::Harmless
            } else if fails(later)? {
                Effect::Needed
            } else {
                Effect::Unknown
            };
            Ok((format!("{} at {}", plan.scenario.step[place].sentence(), seconds(at)), effect))
        })
    };
    let mut tried = Vec::new();
    on_threads(threads.min(places.len()), &start, |trials| {
        trials.run(places.iter().copied(), |result| {
            tried.push(result);
            ControlFlow::<()>::Continue(())
        })
    });
    let tried: Vec<_> = tried.into_iter().collect::<Result<_, _>>()?;
    Ok((!tried.is_empty() && !is_ended()).then_some(Tried { faults: tried }))
}
