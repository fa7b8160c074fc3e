//! Simplifies the times of a scenario: an earlier end, earlier steps, and round times.

use raftbox_event::units::Span;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Step, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

use super::Shrinker;

pub(super) const MILLISECOND: u64 = 1_000;
pub(super) const SECOND: u64 = 1_000_000;

/// Returns the time of a step, if it has one.
fn time(step: &mut Step) -> Option<&mut Span> {
    match &mut step.when {
        When::At(at) => Some(at),
        When::After(_) | When::Then(_) | When::Once(_) => None,
    }
}

/// Returns the times of all steps, or `None` if there are no steps, or a step waits for something else than a time.
fn times(scenario: &Scenario) -> Option<Vec<u64>> {
    let times: Option<Vec<u64>> = scenario.step.iter().cloned().map(|mut step| Some(time(&mut step)?.0)).collect();
    times.filter(|times| !times.is_empty())
}

/// Sorts steps by their time. A step that waits for the one before it stays behind that.
pub(super) fn sort_steps_by_time(scenario: &mut Scenario) {
    let mut chains = Vec::from_iter(scenario.step.chunk_by(|_, next| next.when.follows()));
    chains.sort_by_key(|chain| if let When::At(at) = chain[0].when { at.0 } else { 0 });
    scenario.step = chains.concat();
}

/// Moves all steps and the end of the scenario to an earlier time, so that the first step is at `first`.
fn earlier(scenario: &mut Scenario, first: u64) {
    let Some(by) = times(scenario).and_then(|times| times.into_iter().min()?.checked_sub(first)) else { return };
    scenario.step.iter_mut().filter_map(time).for_each(|at| at.0 -= by);
    scenario.duration.0 = scenario.duration.0.saturating_sub(by).max(MILLISECOND);
}

/// Rounds the time of a step down to a multiple of `unit`, but not to 0.
fn round(step: &mut Step, unit: u64) {
    if let Some(at) = time(step).filter(|at| at.0 >= unit) {
        at.0 -= at.0 % unit;
    }
}

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    /// Shortens the scenario as long as the violation stays.
    pub(super) fn shorten_times(&mut self) -> Result<(), Abort> {
        self.try_change(&sort_steps_by_time)?;
        self.try_values(&[SECOND / 10, SECOND / 2, SECOND, 2 * SECOND, 5 * SECOND], earlier)?;
        // The time after the last step is the least important.
        let last = times(self.scenario()).and_then(|times| times.into_iter().max()).unwrap_or(0);
        let end = |scenario: &mut Scenario, slack: u64| {
            scenario.duration = scenario.duration.min(Span((last + slack).next_multiple_of(slack)));
        };
        self.try_values(&[MILLISECOND, SECOND / 10, SECOND, 5 * SECOND], end).map(drop)
    }

    /// Rounds the times of all steps together, or of each step on its own.
    pub(super) fn round_times(&mut self) -> Result<(), Abort> {
        let units = [SECOND, SECOND / 10, SECOND / 100, MILLISECOND];
        if self.try_values(&units, |scenario, unit| scenario.step.iter_mut().for_each(|step| round(step, unit)))? {
            return Ok(());
        }
        for number in 0..self.best.len() {
            self.try_values(&units, |scenario, unit| round(&mut scenario.step[number], unit))?;
        }
        Ok(())
    }
}
