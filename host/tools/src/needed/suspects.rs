//! Chooses the *suspects* of a failure, and tries them. These are the last faults of the server that broke a rule.
//!
//! raftbox prints an *account* of each failure: the lines that explain it. One row says which faults were needed. That
//! must take only a few runs, so each of at most three suspects gets two:
//!
//! ```text
//! without "crash S2 at 1.2 s"    the run passes
//! with that crash 1 ms later     the run still fails: this *control* shows that mere timing does not hide the failure
//! ```

use super::{Candidate, Relevance, Start, TriedFault, try_faults};
use crate::shrink::{GRACE_PERIOD, WantedViolation, find_violation, materialize_run};
use raftbox_check::Breach;
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId, Resolution, names};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Damage, Step, Target, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::sync::atomic::{AtomicBool, Ordering};

/// The most faults that are tried.
const SUSPECTS_MAX: u64 = 3;
/// The most events of all runs together, each counted up to the violation.
const EVENTS_MAX: u64 = 1_000_000;
const RUNS_PER_SUSPECT: u64 = 2;
/// The delay of a fault in its control run.
const CONTROL_DELAY: Micros = 1_000;
/// A fault counts as part of the account if a line of the account follows it within this time.
const ACCOUNT_WINDOW: Micros = 100_000;

/// The server and the times that the account of a failure points to.
#[derive(Clone, Debug)]
pub struct FailureSite {
    /// The server that has broken a rule.
    pub node: NodeId,
    /// The time at which it did so.
    pub at: Micros,
    /// The times of the account's lines.
    pub line_times: Vec<Micros>,
    /// The server and the time of each crash in the middle of a turn, in order.
    pub crashes_in_turns: Vec<(NodeId, Micros)>,
}

/// The results of the faults that were tried.
#[derive(Clone, Debug)]
pub struct SuspectReport {
    /// The likeliest suspect comes first.
    faults: Vec<TriedFault>,
}

impl SuspectReport {
    /// Returns the row `needed` of an account. Without a clear result, it recommends the command that shrinks.
    #[must_use]
    pub fn describe(&self) -> String {
        let needed = self.descriptions(Relevance::Needed);
        if !needed.is_empty() {
            let pronoun = if needed.len() == 1 { "it" } else { "any one" };
            let needed = names(needed);
            return format!("{needed} (the failure disappears without {pronoun}, and stays if that comes 1 ms later)");
        }

        let unknown = self.descriptions(Relevance::Unknown);
        let finding = if unknown.is_empty() {
            format!("the failure stays without {}", names(self.descriptions(Relevance::Harmless)))
        } else {
            format!("even a delay of 1 ms for {} hides the failure", names(unknown))
        };
        format!("not known: {finding}; `raftbox shrink` tries all faults")
    }

    fn descriptions(&self, relevance: Relevance) -> Vec<&str> {
        let faults = self.faults.iter().rev().filter(|fault| fault.relevance == relevance);
        faults.map(|fault| fault.description.as_str()).collect()
    }
}

/// Whether a step begins a fault of one machine.
fn is_fault(act: &Act) -> bool {
    match *act {
        Act::Crash(..) | Act::Kill(_) | Act::Terminate(_) | Act::Pause(_) | Act::Stall(_) | Act::Fail(_) => true,
        Act::FailCall(..) => true,
        Act::Resolve(_, resolution) => resolution != Resolution::Works,
        Act::Clock(_, jump, _) => jump.0 != 0,
        Act::Pull(_, lever) => !matches!(lever, raftbox_event::Lever::Resume(_)),
        Act::Disk(_, damage) => {
            !matches!(damage, Damage::Lie(false) | Damage::Fill(false) | Damage::Backup | Damage::Slow(_))
        }
        _ => false,
    }
}

/// A step that may have caused the failure. The derived order puts the likeliest last: a step in the account beats any
/// other, and then a later step beats an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Suspect {
    is_in_account: bool,
    at: Micros,
    step_index: usize,
}

impl Suspect {
    /// Returns its two runs, unless the scenario of one is invalid.
    fn to_candidate(self, plan: &Plan) -> Option<Candidate> {
        let mut without = plan.clone();
        let step = without.scenario.step.remove(self.step_index);

        let mut delayed = plan.clone();
        if let When::At(time) | When::Then(time) = &mut delayed.scenario.step[self.step_index].when {
            time.0 += CONTROL_DELAY;
        }

        without.scenario.check().ok()?;
        delayed.scenario.check().ok()?;
        Some(Candidate { description: self.describe(&step), without, control: Some(delayed) })
    }

    /// Names its fault with the time at which that happened.
    fn describe(self, step: &Step) -> String {
        let Act::Crash(target, point) = step.act else { return format!("{} at {}", step.sentence(), seconds(self.at)) };

        // The account has room for few lines, and a reader would take another crash in it for this one.
        let remark = if self.is_in_account { "" } else { " (not shown)" };
        let fault = if point.is_some() { format!("crash {target} during a turn") } else { step.sentence() };
        format!("{fault} at {}{remark}", seconds(self.at))
    }
}

/// Returns the time of each step. If a step waits for something in the run, its time is unknown, and so is that of a
/// step that follows it.
fn step_times(steps: &[Step]) -> Vec<Option<Micros>> {
    let mut time = Some(0);
    let time_of = |step: &Step| {
        time = match &step.when {
            When::At(at) => Some(at.0),
            When::Then(delay) => time.map(|previous| previous + delay.0),
            When::After(_) | When::Once(_) => None,
        };
        time
    };
    steps.iter().map(time_of).collect()
}

/// Returns the time of the crash for which a step waits from `since` on, or `None` if no fitting turn has come.
fn time_of_crash(target: Target, since: Micros, scenario: &Scenario, site: &FailureSite) -> Option<Micros> {
    let is_target = |node: NodeId| !matches!(target, Target::Node(other) if other != node);
    let (_, at) = *site.crashes_in_turns.iter().find(|(node, at)| is_target(*node) && *at >= since)?;

    // A later step of this kind replaces the one that waits, and a restart cancels it.
    let mut steps = scenario.step.iter().zip(step_times(&scenario.step));
    let is_cancelled = steps.any(|(step, time)| {
        matches!(step.act, Act::Crash(other, Some(_)) | Act::Restart(other, _) if other == target)
            && time.is_some_and(|time| since < time && time < at)
    });
    if is_cancelled { None } else { Some(at) }
}

/// Returns the suspects, the likeliest first.
fn find_suspects(scenario: &Scenario, site: &FailureSite) -> Vec<Suspect> {
    let mut suspects = Vec::new();
    for (step_index, (Step { act, .. }, step_time)) in scenario.step.iter().zip(step_times(&scenario.step)).enumerate()
    {
        let fault_time = match *act {
            Act::Crash(target, Some(_)) => step_time.and_then(|since| time_of_crash(target, since, scenario, site)),
            _ => step_time,
        };
        let Some(at) = fault_time.filter(|at| *at <= site.at) else { continue };

        let is_in_account = site.line_times.iter().any(|line_at| (at..=at + ACCOUNT_WINDOW).contains(line_at));
        let hits_server = match act.target() {
            Some(Target::Node(node)) => node == site.node,
            // The plan does not say which server was the leader.
            Some(Target::Leader) => is_in_account,
            _ => false,
        };
        let is_operator_task = scenario.has_programs() && act.operated().contains(&site.node);
        if (hits_server && is_fault(act)) || is_operator_task {
            suspects.push(Suspect { is_in_account, at, step_index });
        }
    }

    suspects.sort_unstable();
    suspects.reverse();
    suspects
}

/// Tries the suspect faults of a failure. Returns `None` if there are none, if the run is too long or has large steps,
/// or if `interrupted` became true.
///
/// # Errors
/// If an engine failed.
pub fn try_suspects<E: Engine<Turn> + 'static>(
    threads: usize,
    create_engine: Start<'_, E>,
    header: &Header,
    (breach, site): (&Breach, &FailureSite),
    interrupted: &AtomicBool,
) -> Result<Option<SuspectReport>, Abort> {
    let events_per_suspect = RUNS_PER_SUSPECT * breach.event.get() + 1;
    let affordable = usize::try_from(SUSPECTS_MAX.min(EVENTS_MAX / events_per_suspect)).expect("there are few");
    if affordable == 0 || header.plan.scenario.has_large_steps() {
        return Ok(None);
    }

    // A random fault must be a step before it can be removed or delayed.
    let plan = &materialize_run(create_engine()?, header)?;
    let suspects = find_suspects(&plan.scenario, site).into_iter();
    let candidates = Vec::from_iter(suspects.filter_map(|suspect| suspect.to_candidate(plan)).take(affordable));
    if candidates.is_empty() {
        return Ok(None);
    }

    let wanted = &WantedViolation { deadline: Some(breach.at + GRACE_PERIOD), ..WantedViolation::like(breach) };
    let is_interrupted = &|| interrupted.load(Ordering::Relaxed);
    let still_fails = |engine, header: &Header| Ok(find_violation(engine, header, wanted, is_interrupted)?.is_some());
    let faults = try_faults(threads, create_engine, header, candidates, &still_fails, interrupted)?;
    Ok(faults.map(|faults| SuspectReport { faults }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_in_a_turn_is_named_by_the_time_at_which_it_happened() {
        // The restart cancels the first crash, for which no turn has come.
        let crash = |at| format!("{{ at = '{at}', do = 'crash', node = 'S1', effect = 1 }}");
        let steps = [crash("1s"), "{ at = '2s', do = 'restart', node = 'S1' }".into(), crash("3s"), crash("5s")];
        let scenario: Scenario = toml::from_str(&format!("step = [{}]", steps.join(", "))).unwrap();

        let crashes_in_turns = vec![(1, 3_400_000), (1, 5_065_000)];
        let site = FailureSite { node: 1, at: 6_000_000, line_times: vec![5_065_000], crashes_in_turns };
        let describe = |suspect: Suspect| suspect.describe(&scenario.step[suspect.step_index]);
        assert_eq!(
            Vec::from_iter(find_suspects(&scenario, &site).into_iter().map(describe)),
            ["crash S1 during a turn at 5.065 s", "crash S1 during a turn at 3.400 s (not shown)"]
        );
    }
}
