//! Runs one plan of a student's script, up to its first failure. `judge` and `finding` then query that [`Trial`].
//!
//! A scenario's steps hold back the timers of the servers while they set up a situation. After them, the servers run
//! freely until the scenario's duration is over. Only in that time can a server miss a *duty*: a step that Raft expects
//! of it, such as a reply.

use super::flood::FloodMeter;
use super::mistake::WrongStep;
use super::requests::RequestChecker;
use super::transcript::{self, Record};
use raftbox_check::duties::{Duties, LONG_WAIT, MissedDuty};
use raftbox_check::{Breach, BreachKind};
use raftbox_event::Micros;
use raftbox_event::trace::{Keep, Trace};
use raftbox_observe::EventRef;
use raftbox_scenario::judgement::{EXPECTATION, Failure, failures};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::script::Origin;
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;

/// A run that has ended, or has stopped at a failure.
pub(super) struct Trial<E: Engine<Turn>> {
    pub(super) header: Header,
    pub(super) flood_meter: FloodMeter,
    simulation: Simulation<E>,
    requests: RequestChecker,
    /// The last time at which a step has held the timers of the servers back.
    timers_held_until: Micros,
    /// The event that stands for the end of the scenario's duration.
    end_of_duration: EventRef,
}

impl<E: Engine<Turn>> Trial<E> {
    /// Runs a plan, and calls `check_deadline` after each turn.
    pub(super) fn run(
        engine: &Rc<E>,
        header: Header,
        check_deadline: &dyn Fn() -> Result<(), Abort>,
    ) -> Result<Self, Abort> {
        let scenario = &header.plan.scenario;
        let ends_trial = |breach: &Breach| {
            let is_known = scenario.known.iter().any(|known| known.is(breach));
            !is_known && scenario.expected_violations().is_empty()
        };

        let mut simulation = Simulation::start(Rc::clone(engine), &header, Keep::All)?;
        let mut flood_meter = FloodMeter::default();
        let mut requests = RequestChecker::new(scenario.nodes);
        let mut timers_held_until = 0;
        let mut end_of_duration = EventRef::default();

        // A missed goal does not end the run, because a later violation explains more.
        while simulation.step(|observed| {
            flood_meter.observe(observed);
            requests.observe(observed);
        })? {
            check_deadline()?;

            let record = simulation.record();
            let now = last_moment(&record.trace);
            if simulation.step_in_chain().is_some() {
                timers_held_until = now.at;
            }

            // Servers without any timer have no events. Only the first event after the duration then shows how long
            // they have waited.
            if now.at < scenario.duration.0 || end_of_duration.at + LONG_WAIT < scenario.duration.0 {
                end_of_duration = now;
            }

            let has_breach = record.checkers.first_breach().is_some_and(ends_trial);
            if has_breach || flood_meter.flood().is_some() || requests.first_wrong().is_some() {
                break;
            }
        }
        Ok(Self { header, flood_meter, simulation, requests, timers_held_until, end_of_duration })
    }

    pub(super) fn trace(&self) -> &Trace {
        &self.simulation.record().trace
    }

    pub(super) fn last_moment(&self) -> EventRef {
        last_moment(self.trace())
    }

    /// Returns the last event that has happened by a time.
    pub(super) fn last_moment_at(&self, at: Micros) -> EventRef {
        let event_count = self.trace().iter().take_while(|(event_at, _)| *event_at <= at).count();
        EventRef { event: (event_count as u64).saturating_sub(1), at }
    }

    pub(super) fn transcript(&self) -> Vec<Record> {
        transcript::read(self.trace(), self.header.plan.scenario.nodes)
    }

    pub(super) fn wrong_request(&self) -> Option<&WrongStep> {
        self.requests.first_wrong()
    }

    /// Returns the violated and the undecided properties, and the missed goals.
    pub(super) fn failures(&self) -> Vec<Failure> {
        let goals = self.simulation.judge_expectations().results;
        let rulings = self.simulation.record().rulings();
        failures(&self.header.plan.scenario, Some(&goals), &rulings, self.last_moment().event)
    }

    /// Whether the servers have run freely for so long at the end that a duty which is still open counts as missed.
    pub(super) fn has_run_freely(&self) -> bool {
        self.timers_held_until + LONG_WAIT < self.header.plan.scenario.duration.0
    }

    /// Returns the number of each step that did nothing, with the reason.
    pub(super) fn failed_steps(&self) -> impl Iterator<Item = (usize, &str)> {
        let misses = self.simulation.misses().iter().filter(|miss| miss.origin == Origin::Scenario);
        misses.map(|miss| (miss.place + 1, miss.why.as_str()))
    }

    /// Describes the first state that the run has not reached.
    pub(super) fn missed_goal(&self) -> Option<String> {
        let (fact, value) = self.simulation.first_unmet_condition()?;
        Some(format!("the servers never reached the state `{fact}`; they ended with {value}"))
    }

    /// Returns a violation for a cluster that makes no progress at the end of the duration.
    pub(super) fn standstill(&self, sentence: String) -> Breach {
        Breach::new(EXPECTATION, self.end_of_duration, sentence).kind(BreachKind::Standstill)
    }

    /// Returns the oldest duty that a server has left open until the end of the duration.
    pub(super) fn open_duty(&self) -> Option<MissedDuty> {
        if !self.has_run_freely() {
            return None;
        }

        let standstill = self.standstill(String::new());
        let scenario = &self.header.plan.scenario;
        let mut duties = Duties::new(scenario.nodes, scenario.timing());
        transcript::observe_all(self.trace(), &mut |observed| {
            if observed.number() <= standstill.event {
                duties.observe(observed);
            }
        });
        duties.explain(&standstill)
    }
}

fn last_moment(trace: &Trace) -> EventRef {
    EventRef { event: trace.events().saturating_sub(1), at: trace.at() }
}
