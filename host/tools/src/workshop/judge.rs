//! Runs one plan of a script up to its first failure, explains that failure, and shrinks its run.

use super::flood::{FLOOD, Flood, FloodMeter};
use super::stage::{MILLISECOND, stop_judging};
use crate::share_link::{self, ShareLink, Written};
use crate::shrink::{self, Shrunk};
use raftbox_check::programs::LIVENESS;
use raftbox_check::{Breach, BreachKind};
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::units::Span;
use raftbox_event::{Micros, printable};
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_observe::EventRef;
use raftbox_observe::source::Frame;
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::{EXPECTATION, failures, first_breach};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, When};
use raftbox_sim::engine::{Abort, Engine, Node as _};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use serde::Serialize;
use std::rc::Rc;

/// The most causes in all trials of one [`shrink()`] together. That is some seconds of work.
const SHRINK_CAUSES_MAX: u64 = 100_000;

/// No stage asks a script to work in a smaller cluster, so it could fail there for another reason.
const SERVERS_MIN: u32 = 3;

/// The first failure of a run.
#[derive(Clone, Debug, Serialize)]
pub struct Finding {
    /// The run to show and to share. That of a flood ends at the flood.
    #[serde(skip)]
    pub header: Header,
    /// The violated property, `expectation` for a goal that the run has missed, or `flood`.
    pub property: String,
    /// Describes the failure.
    pub sentence: String,
    /// The event that shows it.
    pub event: u64,
    /// The line to mark, and then its callers, each with `function`, `file` and `line`. It is empty if no line is known.
    pub stack: Vec<Frame>,
    /// Its account. A flood has none.
    pub account: Option<FailureAccount>,
}

impl Finding {
    /// Returns its run for a link, with the cursor at the failure. It has no digest, because the run has not ended.
    #[must_use]
    pub fn shared_run(&self) -> Written {
        let guest = self.header.guests.first().map_or("", String::as_str);
        let link = ShareLink { cursor: Some(self.event), ..ShareLink::new(self.header.plan.store(), guest) };
        Written { link, format: share_link::FORMAT }
    }
}

/// Runs a plan up to its first failure. Returns `None` if it passes.
///
/// # Errors
/// If the run has no result: the engine failed, or a checker could not decide.
pub fn judge<E: Engine<Turn>>(engine: &Rc<E>, header: &Header) -> Result<Option<Finding>, Abort> {
    judge_until(engine, header, &|| Ok(()))
}

/// Like [`judge()`], but calls `check_deadline` after each turn.
///
/// # Errors
/// Those of [`judge()`], and the first one of `check_deadline`.
pub fn judge_until<E: Engine<Turn>>(
    engine: &Rc<E>,
    header: &Header,
    check_deadline: &dyn Fn() -> Result<(), Abort>,
) -> Result<Option<Finding>, Abort> {
    let scenario = &header.plan.scenario;
    let is_judged = |breach: &Breach| {
        let is_known = scenario.known.iter().any(|known| known.is(breach));
        !is_known && scenario.expected_violations().is_empty()
    };

    // A missed goal does not end the run, because a later violation explains more.
    let mut simulation = Simulation::start(Rc::clone(engine), header, Keep::All)?;
    let mut meter = FloodMeter::default();
    let mut goal_missed_at = None;
    while simulation.step(|observed| meter.observe(observed))? {
        check_deadline()?;
        if simulation.first_unmet_fact().is_some() {
            goal_missed_at.get_or_insert(last_moment(&simulation.record().trace));
        }
        if meter.flood().is_some() || simulation.record().checkers.first_breach().is_some_and(is_judged) {
            break;
        }
    }

    let record = simulation.record();
    let last_event = last_moment(&record.trace).event;
    let checked_goals = simulation.judge_expectations().results;
    let failures = failures(scenario, Some(&checked_goals), &record.rulings(), last_event);
    if let Some(breach) = first_breach(&failures) {
        return explain(&**engine, header, &record.trace, breach).map(Some);
    }

    if let Some(flood) = meter.flood() {
        let mut header = header.clone();
        end_after(&mut header.plan.scenario, record.trace.at());
        let stack = if flood == Flood::Alarms { Vec::new() } else { meter.busiest_sender() };
        let sentence = flood.to_string();
        return Ok(Some(Finding { header, property: FLOOD.into(), sentence, event: last_event, stack, account: None }));
    }

    // A step that lasts until the end of `for`, such as a hopeless election, makes the run skip the goals after it.
    let goal_count = scenario.step.iter().filter(|step| matches!(step.act, Act::Expect(_))).count();
    let missed_goal = match (simulation.first_unmet_fact(), failures.iter().find(|one| one.property == EXPECTATION)) {
        (Some((fact, value)), Some(_)) => Some(format!("the goal was \"{fact}\", but the value is {value}")),
        (None, Some(failure)) => Some(failure.what.clone()),
        _ if checked_goals.len() < goal_count => {
            Some(format!("the servers did not get that far in {}", scenario.duration))
        }
        _ => None,
    };

    // As a standstill, a missed goal gets an account that names the missing duty.
    if let Some(sentence) = missed_goal {
        let moment = goal_missed_at.unwrap_or(last_moment(&record.trace));
        let breach = Breach::new(EXPECTATION, moment, sentence).kind(BreachKind::Standstill);
        return explain(&**engine, header, &record.trace, &breach).map(Some);
    }
    match failures.first() {
        Some(undecided) => Err(Abort(format!("raftbox could not decide {undecided}"))),
        None => Ok(None),
    }
}

fn last_moment(trace: &Trace) -> EventRef {
    EventRef { event: trace.events().saturating_sub(1), at: trace.at() }
}

fn explain<E: Engine<Turn>>(engine: &E, header: &Header, trace: &Trace, breach: &Breach) -> Result<Finding, Abort> {
    // Only a guest can decode its own messages. This spare instance never boots.
    let mut guest = engine.node(0)?;
    let describe = &mut |message: &[u8]| guest.describe(message);
    let evidence = Evidence::collect(&header.plan, trace.iter(), Some(breach), describe);
    let mut account = FailureAccount::new(&evidence, breach);
    account.add_lanes(&header.plan.scenario, trace.iter(), describe);
    account.add_noted_sources(&|| trace.iter());

    // A goal is no rule of Raft, so only the description of its run gives its reason.
    let mut sentence = account.broken.clone();
    if breach.property == EXPECTATION {
        account.promise = printable(header.plan.scenario.about.trim_end_matches('.')).into();
        sentence = format!("{}: {sentence}", account.promise);
    }

    Ok(Finding {
        header: header.clone(),
        property: account.property.clone(),
        sentence,
        event: breach.event.get(),
        stack: account.marked_stack().to_vec(),
        account: Some(account),
    })
}

/// Ends a run right after a time. The events up to that time stay the same.
fn end_after(scenario: &mut Scenario, at: Micros) {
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
    // A goal belongs to its whole run, and each trial of a flood would take as long as the limit allows.
    let breach = match &finding.account {
        Some(account) if finding.property != EXPECTATION => &account.breach,
        _ => return Ok(None),
    };

    // The rest of the run is unknown, and can have a flood. Only `liveness` needs it.
    let mut header = finding.header.clone();
    let scenario = &mut header.plan.scenario;
    while scenario.step.pop_if(|step| matches!(step.act, Act::Expect(_))).is_some() {}
    if breach.property != LIVENESS {
        end_after(scenario, breach.at);
    }

    let original = &header.plan.scenario;
    let is_allowed =
        |plan: &Plan| plan.scenario.arena == original.arena && plan.scenario.nodes >= SERVERS_MIN.min(original.nodes);
    let report = &mut |best: &Shrunk, _| progress(best.runs, best.len());
    let plan = match shrink::shrink_within(engine, &header, &finding.property, &is_allowed, SHRINK_CAUSES_MAX, report) {
        Ok(Some(shrunk)) if shrunk.len() < shrunk.before => shrunk.plan,
        Ok(_) | Err(shrink::Failure::Nothing) => return Ok(None),
        Err(shrink::Failure::Aborted(abort)) => return Err(abort),
    };

    header.plan = plan;
    header.plan.scenario.about = "A smaller run with the same failure.".into();
    let is_same =
        |smaller: &Finding| smaller.property == finding.property && smaller.stack.first() == finding.stack.first();
    Ok(judge(engine, &header)?.filter(is_same))
}
