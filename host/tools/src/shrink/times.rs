//! The phases of the shrinker that simplify the times of a scenario: earlier steps, an earlier end, and round times.
//!
//! The shrinker runs each changed scenario, and keeps the first value with which the violation stays:
//!
//! ```text
//!                  steps at            ends at
//! before           7.312 s, 7.968 s    20 s
//! shorten_times    0.1 s, 0.756 s      0.9 s
//! round_times      0.1 s, 0.7 s        0.9 s
//! ```

use raftbox_event::units::Span;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Step, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

use super::Shrinker;

pub(super) const MILLISECOND: u64 = 1_000;
pub(super) const SECOND: u64 = 1_000_000;

/// Returns the time of a step, if it has one.
fn time_mut(step: &mut Step) -> Option<&mut Span> {
    match &mut step.when {
        When::At(at) => Some(at),
        When::After(_) | When::Then(_) | When::Once(_) => None,
    }
}

/// Returns the times of all steps, or `None` if there are no steps, or a step waits for something else than a time.
fn times(scenario: &Scenario) -> Option<Vec<u64>> {
    let times: Option<Vec<u64>> = scenario.step.iter().cloned().map(|mut step| Some(time_mut(&mut step)?.0)).collect();
    times.filter(|times| !times.is_empty())
}

/// Sorts steps by their time. A step that waits for the one before it stays behind that.
pub(super) fn sort_steps_by_time(scenario: &mut Scenario) {
    let mut chains = Vec::from_iter(scenario.step.chunk_by(|_, next| next.when.follows()));
    chains.sort_by_key(|chain| if let When::At(at) = chain[0].when { at.0 } else { 0 });
    scenario.step = chains.concat();
}

/// Moves all steps and the end of the scenario to an earlier time, so that the first step is at `first`.
fn move_earlier(scenario: &mut Scenario, first: u64) {
    let Some(shift) = times(scenario).and_then(|times| times.into_iter().min()?.checked_sub(first)) else { return };
    for at in scenario.step.iter_mut().filter_map(time_mut) {
        at.0 -= shift;
    }
    scenario.duration.0 = scenario.duration.0.saturating_sub(shift).max(MILLISECOND);
}

/// Rounds the time of a step down to a multiple of `unit`, but not to 0.
fn round_down(step: &mut Step, unit: u64) {
    if let Some(at) = time_mut(step).filter(|at| at.0 >= unit) {
        at.0 -= at.0 % unit;
    }
}

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    /// Shortens the scenario as long as the violation stays.
    pub(super) fn shorten_times(&mut self) -> Result<(), Abort> {
        self.try_change(&sort_steps_by_time)?;
        self.try_values(&[SECOND / 10, SECOND / 2, SECOND, 2 * SECOND, 5 * SECOND], move_earlier)?;

        // End the run as soon after the last step as the violation allows.
        let last_step_at = times(self.scenario()).and_then(|times| times.into_iter().max()).unwrap_or(0);
        let end_after_last_step = |scenario: &mut Scenario, slack: u64| {
            scenario.duration = scenario.duration.min(Span((last_step_at + slack).next_multiple_of(slack)));
        };
        self.try_values(&[MILLISECOND, SECOND / 10, SECOND, 5 * SECOND], end_after_last_step).map(drop)
    }

    /// Rounds the times of all steps together, or of each step on its own.
    pub(super) fn round_times(&mut self) -> Result<(), Abort> {
        let units = [SECOND, SECOND / 10, SECOND / 100, MILLISECOND];
        let round_all = |scenario: &mut Scenario, unit| {
            for step in &mut scenario.step {
                round_down(step, unit);
            }
        };
        if self.try_values(&units, round_all)? {
            return Ok(());
        }

        for index in 0..self.best.len() {
            self.try_values(&units, |scenario, unit| round_down(&mut scenario.step[index], unit))?;
        }
        Ok(())
    }
}
