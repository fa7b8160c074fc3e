//! Gives the verdict of one run of a workshop stage, for a student's script.
//!
//! A script fails only for a rule that has a name: a property, a [`Rule`](super::Rule), or a missed *duty*, which is a
//! step that Raft expects of a server. Each run first sets up a situation, such as a leader with an old log. A run that
//! does not get there proves nothing by itself. It is tried again with more time, and with other seeds. If no attempt
//! gets there, the run has no verdict.

use super::finding::Finding;
use super::mistake::Mistake;
use super::reaction::{Reaction, Situation};
use super::run::{Check, LATE_ARRIVAL, Run, with_arrival, with_more_time};
use super::stage::run_of;
use super::timers::{self, Timeouts};
use super::transcript::Record;
use super::trial::Trial;
use raftbox_event::{Micros, printable};
use raftbox_scenario::judgement::{EXPECTATION, first_breach};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;

/// The most attempts to set up the situation of a run.
const ATTEMPTS_MAX: u64 = 5;
/// The distance between the seeds of two attempts. It is above the seeds of all runs.
const SEED_DISTANCE: u64 = 1_000;

/// The result of a run.
#[derive(Clone, Debug)]
pub enum Verdict {
    /// The run has reached its situation, and the script has broken no rule.
    Passed,
    /// The script has broken a rule.
    Failed(Box<Finding>),
    /// The run has not reached its situation, for this reason.
    NotSetUp(String),
}

/// Judges a run of a stage, or any other plan of a script.
///
/// # Errors
/// If the engine failed, or a checker could not decide.
pub fn judge<E: Engine<Turn>>(engine: &Rc<E>, header: &Header) -> Result<Verdict, Abort> {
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
) -> Result<Verdict, Abort> {
    let judge = Judge { engine, run: run_of(&header.plan.scenario), check_deadline };
    let first_reason = match judge.attempt(header.clone())? {
        Verdict::NotSetUp(reason) => reason,
        verdict => return Ok(verdict),
    };

    // A plan that belongs to no stage, such as that of an old link, gets only one attempt.
    let further_attempts = if judge.run.is_some() { ATTEMPTS_MAX - 1 } else { 0 };
    for attempt in 0..further_attempts {
        let mut header = with_more_time(header);
        header.plan.seed = header.plan.seed.wrapping_add(attempt * SEED_DISTANCE);
        match judge.attempt(header)? {
            Verdict::NotSetUp(_) => {}
            verdict => return Ok(verdict),
        }
    }

    let about = printable(&header.plan.scenario.about);
    Ok(Verdict::NotSetUp(format!(
        "raftbox sees no broken rule, but could not set up the run “{about}”: {first_reason}"
    )))
}

struct Judge<'a, E> {
    engine: &'a Rc<E>,
    /// The stage's definition of this run. `None` if the plan belongs to no stage.
    run: Option<&'static Run>,
    check_deadline: &'a dyn Fn() -> Result<(), Abort>,
}

/// A reason why an attempt does not pass.
enum Objection {
    Mistake(Mistake),
    NotSetUp(String),
    Aborted(Abort),
}

impl From<Mistake> for Objection {
    fn from(mistake: Mistake) -> Self {
        Self::Mistake(mistake)
    }
}

impl<E: Engine<Turn>> Judge<'_, E> {
    fn attempt(&self, header: Header) -> Result<Verdict, Abort> {
        let trial = Trial::run(self.engine, header, self.check_deadline)?;
        let failures = trial.failures();

        let finding = if let Some(breach) = first_breach(&failures) {
            Finding::of_breach(self.engine, &trial, breach)?
        } else if let Some(flood) = trial.flood_meter.flood() {
            Finding::of_flood(&trial, flood)
        } else if let Some(request) = trial.wrong_request() {
            Finding::of_mistake(self.engine, &trial, &Mistake::Wrong(request.clone()))?
        } else if let Some(undecided) = failures.iter().find(|failure| failure.property != EXPECTATION) {
            return Err(Abort(format!("raftbox could not decide {undecided}")));
        } else {
            let missed_goal = trial.missed_goal().or_else(|| Some(failures.first()?.what.clone()));
            match self.check_progress(&trial, missed_goal).and_then(|()| self.check_tested_rules(&trial)) {
                Ok(()) => return Ok(Verdict::Passed),
                Err(Objection::NotSetUp(reason)) => return Ok(Verdict::NotSetUp(reason)),
                Err(Objection::Aborted(abort)) => return Err(abort),
                Err(Objection::Mistake(mistake)) => Finding::of_mistake(self.engine, &trial, &mistake)?,
            }
        };
        Ok(Verdict::Failed(Box::new(finding)))
    }

    /// Checks that the steps have worked, and that the goals are reached.
    fn check_progress(&self, trial: &Trial<E>, missed_goal: Option<String>) -> Result<(), Objection> {
        let failed_step = self.run.and_then(|run| trial.failed_steps().find(|(number, _)| !run.may_fail(*number)));
        let failed_step = failed_step.map(|(number, reason)| format!("in its step {number}, {reason}"));

        let Some(reason) = failed_step.or(missed_goal) else { return Ok(()) };
        match trial.open_duty() {
            Some(missed) => Err(Mistake::Missing(missed).into()),
            None => Err(Objection::NotSetUp(reason)),
        }
    }

    /// Checks the rules that this run exists to test.
    fn check_tested_rules(&self, trial: &Trial<E>) -> Result<(), Objection> {
        let Some(run) = self.run else { return Ok(()) };
        if let Some(situation) = run.situation() {
            return self.check_reaction(trial, situation);
        }

        match run.check {
            Some(Check::LoneCandidate) => {
                if let Some(missed) = trial.open_duty() {
                    return Err(Mistake::Missing(missed).into());
                }
                let lone_candidate = 1;
                Ok(timers::check_random(&trial.transcript(), lone_candidate)?)
            }
            Some(Check::FirstHeartbeat) => Ok(timers::check_first_heartbeat(&trial.transcript())?),
            None => Ok(()),
        }
    }

    /// Checks the reaction to the last message of a run, and the effect of that message on the election timer.
    fn check_reaction(&self, trial: &Trial<E>, situation: Situation) -> Result<(), Objection> {
        // This situation needs a reply to one of the script's own requests. If the last step found no such reply to
        // deliver, the script never has to handle one.
        let scenario = &trial.header.plan.scenario;
        if situation == Situation::LaterReply && trial.failed_steps().any(|(number, _)| number == scenario.step.len()) {
            return Ok(());
        }

        let transcript = trial.transcript();
        let reaction = Reaction::find(&transcript, scenario.duration.0);
        let Some(reaction) = reaction.filter(|reaction| reaction.situation() == Some(situation)) else {
            return Err(Objection::NotSetUp("its last message found the server in another state".into()));
        };
        if !trial.has_run_freely() {
            return Err(Objection::NotSetUp("its steps took too long".into()));
        }
        reaction.check(situation)?;

        // Two more runs, without the message and with a late one, show whether it restarts the timer.
        let Some(rule) = timers::rule_for(&reaction, situation) else { return Ok(()) };
        let early = next_timeout(&transcript, &reaction)?;
        let never = self.timeout_with_arrival(trial, &reaction, None)?;
        let late = self.timeout_with_arrival(trial, &reaction, Some(LATE_ARRIVAL))?;

        // The script may need some time to read the late message, and must still have its timer then.
        if never.min(late) <= reaction.arrival.at + LATE_ARRIVAL {
            return Err(Objection::NotSetUp(format!("S{} timed out before the message could arrive", reaction.node)));
        }
        let timeouts = Timeouts { never, early, late, delay: LATE_ARRIVAL };
        Ok(timers::check_restart(&reaction, rule, &timeouts, scenario.timing().election_min)?)
    }

    /// Repeats a run with its last message later or missing, and returns the time of the receiver's next election.
    fn timeout_with_arrival(
        &self,
        trial: &Trial<E>,
        reaction: &Reaction<'_>,
        delay: Option<Micros>,
    ) -> Result<Micros, Objection> {
        let header = with_arrival(&trial.header, delay);
        let other = Trial::run(self.engine, header, self.check_deadline).map_err(Objection::Aborted)?;
        next_timeout(&other.transcript(), reaction)
    }
}

/// Returns the time of the first election that the receiver of a message begins in a later term.
fn next_timeout(transcript: &[Record], reaction: &Reaction<'_>) -> Result<Micros, Objection> {
    let node = reaction.node;
    let campaign =
        transcript.iter().find(|record| record.node == node && record.is_campaign_after(reaction.before.term));
    campaign.map(|record| record.moment.at).ok_or_else(|| Objection::NotSetUp(format!("S{node} never timed out")))
}
