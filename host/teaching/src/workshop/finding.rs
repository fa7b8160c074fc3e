//! Explains the first failure of a student's script: the broken rule, the line to mark, and the account.
//!
//! An *account* is the list of the steps that have led to a failure. `judge` creates a [`Finding`] from one of these:
//!
//! | failure | example |
//! |---|---|
//! | a [`Breach`], the violation of a property | two leaders in one term |
//! | a wrong step, by a rule of the workshop | a reply with an old term |
//! | a missed duty, a step that Raft expects | no reply to `RequestVote` |
//! | a flood, which exceeds a limit on the work | each reply causes two requests |

use super::flood::{FLOOD, FLOOD_RULE, Flood};
use super::lines::{Lines, entry_point};
use super::mistake::{Mistake, WrongStep};
use super::run::end_after;
use super::trial::Trial;
use raftbox_check::duties::{Duty, MissedDuty};
use raftbox_check::{Breach, BreachKind, Clue};
use raftbox_event::Endpoint;
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::{FailureAccount, Lane, Line, NamedDuty};
use raftbox_observe::source::Frame;
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine, Node as _};
use raftbox_sim::world::turn::Turn;
use raftbox_tools::share_link::{self, ShareLink, Written};
use serde::Serialize;
use std::rc::Rc;

/// Describes a message between two servers, given its bytes.
type Describe<'a> = &'a mut dyn FnMut(&[u8]) -> Option<String>;

/// The first failure of a run.
#[derive(Clone, Debug, Serialize)]
pub struct Finding {
    /// The run to show and to share. That of a flood ends at the flood.
    #[serde(skip)]
    pub header: Header,
    /// The name of the violated property or rule, `expectation` for a missing step, or `flood`.
    pub property: String,
    /// Describes the failure.
    pub sentence: String,
    /// The rule that the script has broken, as a sentence.
    pub rule: String,
    /// The event that shows it.
    pub event: u64,
    /// The line to mark, and then its callers, each with `function`, `file` and `line`. It is empty if no line is
    /// known.
    pub stack: Vec<Frame>,
    /// If a step is missing: the function in which it belongs. Otherwise `null`.
    pub function: Option<String>,
    /// Its account. A flood has none.
    pub account: Option<FailureAccount>,
    /// Whether a checker of each run finds it. Only then do `raftbox run`, `show` and `shrink` see it too.
    #[serde(skip)]
    pub is_violation: bool,
}

impl Finding {
    /// Returns its run for a link, with the cursor at the failure. It has no digest, because the run has not ended.
    #[must_use]
    pub fn shared_run(&self) -> Written {
        let guest = self.header.guests.first().map_or("", String::as_str);
        let link = ShareLink { cursor: Some(self.event), ..ShareLink::new(self.header.plan.clone(), guest) };
        Written { link, format: share_link::FORMAT }
    }

    /// Explains the violation of a property.
    pub(super) fn of_breach<E: Engine<Turn>>(engine: &Rc<E>, trial: &Trial<E>, breach: &Breach) -> Result<Self, Abort> {
        let (account, missed) = with_message_decoder(&**engine, |describe| {
            let evidence = collect_evidence(trial, breach, None, describe);
            let mut account = FailureAccount::new(&evidence, breach);
            add_lanes_and_sources(trial, &mut account, describe);
            (account, evidence.missed_duty())
        })?;

        let marked = account.marked_stack().to_vec();
        let mut finding = Self { stack: marked, is_violation: true, ..Self::new(trial, account) };

        // An error of the script already names its line. `Lines::record` would repeat the run, which may be slow.
        if breach.kind == BreachKind::Trap && !finding.stack.is_empty() {
            return Ok(finding);
        }

        let lines = Lines::record(engine, &trial.header, trial.trace())?;
        if let Some(missed) = missed {
            finding.point_at_duty(&lines, &missed);
        } else if finding.stack.is_empty() && breach.kind != BreachKind::Trap {
            finding.stack = lines.of_last_request(breach.culprit.map(Endpoint::program));
        } else {
            finding.stack = lines.of_violation(breach, &finding.stack);
        }
        Ok(finding)
    }

    /// Explains a mistake that no property has found.
    pub(super) fn of_mistake<E: Engine<Turn>>(
        engine: &Rc<E>,
        trial: &Trial<E>,
        mistake: &Mistake,
    ) -> Result<Self, Abort> {
        let lines = Lines::record(engine, &trial.header, trial.trace())?;
        match mistake {
            Mistake::Wrong(step) => Self::of_wrong_step(&**engine, trial, &lines, step),
            Mistake::Missing(missed) => Self::of_missing_step(&**engine, trial, &lines, missed),
        }
    }

    fn of_wrong_step<E: Engine<Turn>>(
        engine: &E,
        trial: &Trial<E>,
        lines: &Lines<'_>,
        step: &WrongStep,
    ) -> Result<Self, Abort> {
        let WrongStep { rule, node, moment, sentence, steps, .. } = step;
        let breach = Breach::new(rule.name(), *moment, sentence.clone()).by(*node).wrong_step(true);

        let mut account = with_message_decoder(engine, |describe| {
            let mut account = if steps.is_empty() {
                FailureAccount::new(&collect_evidence(trial, &breach, None, describe), &breach)
            } else {
                FailureAccount::of_lines(breach, rule.text(), account_lines(step), None)
            };
            add_lanes_and_sources(trial, &mut account, describe);
            account
        })?;
        account.promise = rule.text().into();
        account.duty = None;

        let stack = lines.of_wrong_step(step, account.marked_stack());
        Ok(Self { stack, ..Self::new(trial, account) })
    }

    fn of_missing_step<E: Engine<Turn>>(
        engine: &E,
        trial: &Trial<E>,
        lines: &Lines<'_>,
        missed: &MissedDuty,
    ) -> Result<Self, Abort> {
        let duty = NamedDuty::from(*missed);
        let mut breach = trial.standstill(duty.text.clone());

        // The later steps, and the last states of the other servers, would only distract from the step of one server.
        if !matches!(missed.duty, Duty::StartElection | Duty::EndSplitVotes) {
            let end = trial.last_moment_at(missed.moment.at);
            breach = Breach { event: end.number(), at: end.at, ..breach };
            breach.clues.push(Clue::Progress(missed.node, missed.peer));
        }

        let mut account = with_message_decoder(engine, |describe| {
            let evidence = collect_evidence(trial, &breach, Some(*missed), describe);
            let mut account = FailureAccount::new(&evidence, &breach);
            add_lanes_and_sources(trial, &mut account, describe);
            account
        })?;
        account.promise.clone_from(&duty.rule);
        account.end_with_duty(duty);

        let mut finding = Self { event: missed.moment.event, ..Self::new(trial, account) };
        finding.point_at_duty(lines, missed);
        Ok(finding)
    }

    /// Explains a run that has exceeded a limit.
    pub(super) fn of_flood<E: Engine<Turn>>(trial: &Trial<E>, flood: Flood) -> Self {
        let end = trial.last_moment();
        let mut header = trial.header.clone();
        end_after(&mut header.plan.scenario, end.at);

        Self {
            header,
            property: FLOOD.into(),
            sentence: flood.to_string(),
            rule: FLOOD_RULE.into(),
            event: end.event,
            stack: trial.flood_meter.origin_of(flood),
            function: None,
            account: None,
            is_violation: false,
        }
    }

    fn new<E: Engine<Turn>>(trial: &Trial<E>, account: FailureAccount) -> Self {
        Self {
            header: trial.header.clone(),
            property: account.property.clone(),
            sentence: account.broken.clone(),
            rule: account.duty.as_ref().map_or(&account.promise, |duty| &duty.rule).clone(),
            event: account.breach.event.get(),
            stack: Vec::new(),
            function: None,
            account: Some(account),
            is_violation: false,
        }
    }

    /// Marks the place of a missing step. The step at which the failure became visible is not at fault then.
    fn point_at_duty(&mut self, lines: &Lines<'_>, missed: &MissedDuty) {
        self.stack = lines.of_duty(missed);
        let function = self.stack.first().map_or(entry_point(missed.duty), |frame| &frame.function);
        self.function = Some(function.to_owned());
    }
}

/// Calls `work` with a function that describes the messages of the script.
fn with_message_decoder<E: Engine<Turn>, T>(engine: &E, work: impl FnOnce(Describe<'_>) -> T) -> Result<T, Abort> {
    // Only a guest can decode its own messages. This spare instance never boots.
    let mut guest = engine.node(0)?;
    Ok(work(&mut |message| guest.describe(message)))
}

/// Collects the events that have led to a violation. Without a `missed` duty, the evidence looks for one itself.
fn collect_evidence<E: Engine<Turn>>(
    trial: &Trial<E>,
    breach: &Breach,
    missed: Option<MissedDuty>,
    describe: Describe<'_>,
) -> Evidence {
    Evidence::collect_with_duty(&trial.header.plan, trial.trace().iter(), Some(breach), missed, describe)
}

/// Returns the lines of the account of a wrong step that lists its own steps.
fn account_lines(wrong: &WrongStep) -> Vec<Line> {
    let mut lines = Vec::new();
    for (moment, text) in &wrong.steps {
        let mut line = Line::new(*moment, '·', text);
        line.lane = Some(Lane::Server(wrong.node));
        lines.push(if *moment == wrong.moment { line.marked_as_violation(true) } else { line });
    }
    lines
}

/// Adds the diagram of the messages, and the script's lines for each step.
fn add_lanes_and_sources<E: Engine<Turn>>(trial: &Trial<E>, account: &mut FailureAccount, describe: Describe<'_>) {
    let trace = trial.trace();
    account.add_lanes(&trial.header.plan.scenario, trace.iter(), describe);
    account.add_noted_sources(&|| trace.iter());
}
