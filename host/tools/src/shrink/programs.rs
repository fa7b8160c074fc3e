//! The changes that only a cluster of programs needs. Its runs are slow, and each removed fault changes the timing of all that follows.

use super::Shrinker;
use super::times::sort_steps_by_time;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_event::{Effect, Event, Micros, is_client};
use raftbox_observe::Observed;
use raftbox_observe::client_line::ClientLine;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Step, Target, Task, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::script::{Miss, Origin};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::atomic::Ordering;

/// With more steps than this, the search first removes them in large parts.
const MANY: usize = 12;
/// Those parts have at least `1 / PARTS` of the steps. Each removal is also tried with `OTHER_SEEDS` more seeds.
const PARTS: usize = 8;
const OTHER_SEEDS: usize = 3;
/// The most requests of `admin` that become steps.
const REQUESTS_MAX: usize = 256;

/// Returns the steps without the idle ones. A step stays if the next one that stays waits for it.
fn without_idle(steps: &[Step], misses: &[Miss]) -> Vec<Step> {
    let idle = BTreeSet::from_iter(misses.iter().filter(|miss| miss.origin == Origin::Scenario).map(|miss| miss.place));
    let (mut kept, mut is_awaited) = (Vec::new(), false);
    for (place, step) in steps.iter().enumerate().rev() {
        if is_awaited || !idle.contains(&place) {
            is_awaited = step.when.follows();
            kept.push(step.clone());
        }
    }
    kept.reverse();
    kept
}

/// Whether the operator can send a request as the built-in client does.
fn can_send(scenario: &Scenario) -> bool {
    let own = scenario.operator.as_ref().and_then(|operator| operator.program.as_ref());
    let is_alike = |client: &raftbox_scenario::Program| {
        !client.admin.is_empty()
            && own
                .is_none_or(|own| (own.protocol, own.port, &own.ports) == (client.protocol, client.port, &client.ports))
    };
    scenario.client.as_ref().is_some_and(is_alike)
}

/// Returns the step for a line of the built-in client.
fn sent(Observed { at, event, .. }: &Observed<'_>) -> Option<Step> {
    let Event::Effect(Effect::Printed { node, line }) = event else { return None };
    let line = str::from_utf8(line).ok().filter(|_| is_client(*node))?;
    let ClientLine::Sends { server, request } = line.parse().ok()? else { return None };
    Some(Step { when: When::At(Span(*at)), act: Act::Operate(Task::Send(request, Some(Target::Node(server)))) })
}

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    /// Runs a plan up to a time, or until the search ends.
    fn watch(&self, plan: Plan, until: Micros, mut look: impl FnMut(&Observed<'_>)) -> Result<Simulation<E>, Abort> {
        let header = Header { plan, ..self.header.clone() };
        let mut simulation = Simulation::start(Rc::clone(&self.engine), &header, Keep::Nothing)?;
        while !self.interrupted.load(Ordering::Relaxed)
            && simulation.record().trace.at() <= until
            && simulation.step(&mut look)?
        {}
        Ok(simulation)
    }

    /// Removes all steps that had no effect, such as the crash of a machine that is off. That leaves the run as it is.
    fn remove_idle(&mut self) -> Result<(), Abort> {
        let steps =
            without_idle(&self.scenario().step, self.watch(self.best.plan.clone(), Micros::MAX, |_| ())?.misses());
        self.try_change(&|scenario| scenario.step.clone_from(&steps)).map(drop)
    }

    /// Removes large parts of the steps, with several seeds for each. Any removal can hide a race, so trying each step alone gains little.
    pub(super) fn remove_chunks_for_programs(&mut self) -> Result<(), Abort> {
        if !self.scenario().has_programs() {
            return Ok(());
        }

        // The steps are sorted by time first, so that the result is readable even if the user interrupts the search.
        self.try_change(&sort_steps_by_time)?;

        // Repeat while many steps are left, and the last round has removed some.
        let mut before = usize::MAX;
        while (MANY + 1..before).contains(&self.best.len()) {
            self.remove_idle()?;
            before = self.best.len();
            self.with_other_seeds(OTHER_SEEDS, |this| {
                this.remove_steps_until(|steps, part| part < before / PARTS || steps <= MANY)
            })?;
        }
        Ok(())
    }

    /// Replaces `admin` with a step for each request before the violation. Returns whether the violation stays.
    pub(super) fn materialize_admin_requests(&mut self) -> Result<bool, Abort> {
        if !can_send(self.scenario()) {
            return Ok(false);
        }
        let (mut plan, mut steps) = (self.best.plan.clone(), Vec::new());
        plan.scenario.operator.get_or_insert_default();
        self.watch(plan, self.best_violation_at, |observed| steps.extend(sent(observed)))?;
        if steps.len() > REQUESTS_MAX {
            return Ok(false);
        }
        let use_steps = |scenario: &mut Scenario| {
            scenario.client.iter_mut().for_each(|client| client.admin.clear());
            scenario.operator.get_or_insert_default();
            scenario.step.extend(steps.iter().cloned());
            sort_steps_by_time(scenario);
        };
        self.with_other_seeds(super::OTHER_SEEDS, |this| this.try_change(&use_steps))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_idle_step_stays_only_for_one_that_waits_for_it() {
        let steps = ["at = '1s'", "at = '2s'", "then = '1s'", "at = '4s'", "then = '2s'", "at = '7s'"];
        let text = String::from_iter(steps.map(|when| format!("[[step]]\n{when}\ndo = 'heal'\n")));
        let steps = Scenario::read("a", &text, None).unwrap().step;
        let miss = |place| Miss { origin: Origin::Scenario, place, was_tried: true, why: String::new() };
        assert_eq!(without_idle(&steps, &[0, 1, 3, 4].map(miss)), [1, 2, 5].map(|place| steps[place].clone()));
    }
}
