//! Looks for a smaller run in which a student's script fails in the same way. The workshop shows that run instead.
//!
//! The general shrinker keeps only the violated property. So the smaller run is judged again, and counts only if its
//! [`Finding`] also marks the same line of the script.

use super::finding::Finding;
use super::judge::{Verdict, judge};
use super::run::end_after;
use raftbox_check::programs::LIVENESS;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::Act;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use raftbox_tools::shrink::{self, Shrunk};
use std::rc::Rc;

/// The most *causes* (inputs of the simulation, such as a delivery or a timer) in all trial runs of one [`shrink()`].
/// That is some seconds of work.
const SHRINK_CAUSES_MAX: u64 = 100_000;

/// No stage asks a script to work in a smaller cluster, so it could fail there for another reason.
const SERVERS_MIN: u32 = 3;

/// Looks for a smaller run that violates the same property in the same line. Returns `None` if it finds none.
///
/// `progress` gets the number of trials so far, and the number of steps in the smallest run.
///
/// # Errors
/// If the engine failed.
pub fn shrink<E: Engine<Turn>>(
    engine: &Rc<E>,
    finding: &Finding,
    progress: &mut dyn FnMut(u64, usize),
) -> Result<Option<Finding>, Abort> {
    // Only the violation of a property can be shrunk. The workshop's own rules need the whole run. For a flood of
    // messages, each trial would run until it reaches the limit.
    let breach = match &finding.account {
        Some(account) if finding.is_violation => &account.breach,
        _ => return Ok(None),
    };

    let mut header = finding.header.clone();
    let scenario = &mut header.plan.scenario;
    // The goals of the run are its last steps, and a smaller run need not reach them.
    while scenario.step.pop_if(|step| matches!(step.act, Act::Expect(_))).is_some() {}

    // The rest of the run is unknown, and can flood the network. Only `liveness` needs it.
    if breach.property != LIVENESS {
        end_after(scenario, breach.at);
    }

    let original = &header.plan.scenario;
    let is_allowed =
        |plan: &Plan| plan.scenario.arena == original.arena && plan.scenario.nodes >= SERVERS_MIN.min(original.nodes);
    let report = &mut |best: &Shrunk, _| progress(best.runs, best.len());
    let plan = match shrink::shrink_within(engine, &header, &finding.property, &is_allowed, SHRINK_CAUSES_MAX, report) {
        Ok(Some(shrunk)) if shrunk.len() < shrunk.before => shrunk.plan,
        Ok(_) | Err(shrink::ShrinkError::Nothing) => return Ok(None),
        Err(shrink::ShrinkError::Aborted(abort)) => return Err(abort),
    };

    header.plan = plan;
    header.plan.scenario.about = "A smaller run with the same failure.".into();
    let Verdict::Failed(smaller) = judge(engine, &header)? else { return Ok(None) };
    let is_same = smaller.property == finding.property && smaller.stack.first() == finding.stack.first();
    Ok(is_same.then_some(*smaller))
}
