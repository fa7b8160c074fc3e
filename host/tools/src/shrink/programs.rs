//! The phases of the shrinker that only a cluster of *programs* needs: of ordinary servers, such as etcd.
//!
//! The shrinker looks for a smaller plan with the same violation. Runs of programs are slow, and each removed fault
//! changes the timing of all that follows. So one phase removes steps in large chunks, and tries each removal with
//! several seeds.
//!
//! The other phase concerns `client.admin`, the administrative requests that the built-in client sends at random. It
//! turns them into steps, which the shrinker can remove one by one. The *operator*, a simulated administrator, then
//! sends them.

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

/// With more steps than this, the search first removes them in large chunks.
const MANY_STEPS: usize = 12;
/// Each chunk has at least `1 / CHUNKS_MAX` of the steps.
const CHUNKS_MAX: usize = 8;
/// The number of further seeds with which the removal of a chunk is tried.
const OTHER_SEEDS_FOR_CHUNKS: usize = 3;
/// The most requests of `admin` that become steps.
const REQUESTS_MAX: usize = 256;

/// Returns the steps without the idle ones, which had no effect. One stays if the next kept step waits for it.
fn without_idle(steps: &[Step], misses: &[Miss]) -> Vec<Step> {
    let idle = BTreeSet::from_iter(misses.iter().filter(|miss| miss.origin == Origin::Scenario).map(|miss| miss.place));

    let mut kept = Vec::new();
    let mut is_awaited = false;
    for (index, step) in steps.iter().enumerate().rev() {
        if is_awaited || !idle.contains(&index) {
            is_awaited = step.when.follows();
            kept.push(step.clone());
        }
    }
    kept.reverse();
    kept
}

/// Whether the scenario has requests in `admin`, and the operator can send them as the built-in client does.
fn operator_can_replace_admin(scenario: &Scenario) -> bool {
    let Some(client) = scenario.client.as_ref().filter(|client| !client.admin.is_empty()) else { return false };
    match scenario.operator.as_ref().and_then(|operator| operator.program.as_ref()) {
        Some(own) => own.protocol == client.protocol && own.port == client.port && own.ports == client.ports,
        None => true,
    }
}

/// Returns the step that repeats a request, if the built-in client prints that it sends one.
fn step_for_request(Observed { at, event, .. }: &Observed<'_>) -> Option<Step> {
    let Event::Effect(Effect::Printed { node, line }) = event else { return None };
    let line = str::from_utf8(line).ok().filter(|_| is_client(*node))?;
    let ClientLine::Sends { server, request } = line.parse().ok()? else { return None };
    Some(Step { when: When::At(Span(*at)), act: Act::Operate(Task::Send(request, Some(Target::Node(server)))) })
}

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    /// Runs a plan up to a time, or until the search ends.
    fn run_until(
        &self,
        plan: Plan,
        until: Micros,
        mut observe: impl FnMut(&Observed<'_>),
    ) -> Result<Simulation<E>, Abort> {
        let header = Header { plan, ..self.header.clone() };
        let mut simulation = Simulation::start(Rc::clone(&self.engine), &header, Keep::Nothing)?;
        while !self.interrupted.load(Ordering::Relaxed)
            && simulation.record().trace.at() <= until
            && simulation.step(&mut observe)?
        {}
        Ok(simulation)
    }

    /// Removes all steps that had no effect, such as the crash of a machine that is off. That leaves the run as it is.
    fn remove_idle(&mut self) -> Result<(), Abort> {
        let run = self.run_until(self.best.plan.clone(), Micros::MAX, |_| ())?;
        let steps = without_idle(&self.scenario().step, run.misses());
        drop(run);
        self.try_change(&|scenario| scenario.step.clone_from(&steps)).map(drop)
    }

    /// Removes large parts of the steps, with several seeds for each. Any removal can hide a race, so trying each step
    /// alone gains little.
    pub(super) fn remove_chunks_for_programs(&mut self) -> Result<(), Abort> {
        if !self.scenario().has_programs() {
            return Ok(());
        }

        // The steps are sorted by time first, so that the result is readable even if the user interrupts the search.
        self.try_change(&sort_steps_by_time)?;

        // Repeat while many steps are left, and the last round has removed some.
        let mut len_before = usize::MAX;
        while self.best.len() > MANY_STEPS && self.best.len() < len_before {
            self.remove_idle()?;
            len_before = self.best.len();
            self.with_other_seeds(OTHER_SEEDS_FOR_CHUNKS, |this| {
                this.remove_steps_until(|step_count, chunk_len| {
                    chunk_len < len_before / CHUNKS_MAX || step_count <= MANY_STEPS
                })
            })?;
        }
        Ok(())
    }

    /// Replaces `admin` with a step for each request before the violation. Returns whether the violation stays.
    pub(super) fn materialize_admin_requests(&mut self) -> Result<bool, Abort> {
        if !operator_can_replace_admin(self.scenario()) {
            return Ok(false);
        }

        let mut steps = Vec::new();
        let mut plan = self.best.plan.clone();
        plan.scenario.operator.get_or_insert_default();
        self.run_until(plan, self.best_violation_at, |observed| steps.extend(step_for_request(observed)))?;
        if steps.len() > REQUESTS_MAX {
            return Ok(false);
        }

        let use_steps = |scenario: &mut Scenario| {
            if let Some(client) = &mut scenario.client {
                client.admin.clear();
            }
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
        // Steps 0, 1, 3 and 4 are idle. Step 1 stays, because step 2 waits for it with `then`. Step 3 goes, because
        // only the idle step 4 waits for it.
        assert_eq!(without_idle(&steps, &[0, 1, 3, 4].map(miss)), [1, 2, 5].map(|place| steps[place].clone()));
    }
}
