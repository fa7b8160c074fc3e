//! Measures when the failure of a run became certain.
//!
//! A *sample* repeats the run up to an event, and goes on with another seed: with other faults, delays, schedules and
//! requests. It fails if it shows the same violation, at most [`PATIENCE`] later than the run. A binary search finds
//! the first event after which all samples fail, and the last one before it after which few do:
//!
//! ```text
//! events shared with the run    0    ...   500   625   687   688   750   1000
//! samples that fail, of 12      0    ...   2     3     3     12    12    12
//!                                                      rare  certain     the violation
//! ```

use crate::needed::Start;
use crate::shrink::{TrialEnd, WantedViolation};
use crate::trials::{Runner, on_threads};
use raftbox_check::Breach;
use raftbox_event::draw::mix;
use raftbox_event::trace::Keep;
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Event, Micros};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of samples of an event.
pub const SAMPLES: u32 = 12;
/// A failure is rare if at most this number of samples fail.
const RARE_FAILURES_MAX: u32 = 3;
/// A sample counts as failed only if its violation comes at most this long after the original one.
pub const PATIENCE: Micros = 1_000_000;

/// The samples that go on after some events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Point {
    /// The number of events that they share with the run.
    pub events: u64,
    /// The time of the last of these.
    #[serde(rename = "at_us")]
    pub at: Micros,
    /// The number of samples that fail.
    pub failed: u32,
}

/// The likelihood of a failure over its run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Likelihood {
    /// The number of samples of each point.
    pub samples: u32,
    /// The points, in order. The last one is the violation.
    pub points: Vec<Point>,
    /// The last point at which the failure is rare, if there is one.
    pub rare: Option<Point>,
    /// The first point of those at which it is certain.
    pub certain: Option<Point>,
    /// The number of runs.
    pub runs: u32,
}

impl Likelihood {
    /// Says when the failure became certain, and when it was last rare.
    #[must_use]
    pub fn words(&self) -> String {
        let describe_time = |point: &Point| match point.events.checked_sub(1) {
            Some(event) => format!("after event {event} at {}", seconds(point.at)),
            None => "at the start".into(),
        };
        let describe_samples = |point: &Point| format!("{} of {SAMPLES} other seeds fail", point.failed);
        match (&self.rare, &self.certain, self.points.first()) {
            (Some(rare), Some(certain), _) => {
                format!("{}; it was rare {} ({})", describe_time(certain), describe_time(rare), describe_samples(rare))
            }
            (None, Some(certain), _) if certain.events == 0 => {
                format!("from the start: all {SAMPLES} other seeds fail")
            }
            (None, Some(certain), Some(first)) => {
                format!("{}; it was never rare (from the start, {})", describe_time(certain), describe_samples(first))
            }
            _ => "not known".into(),
        }
    }
}

/// A point between two steps of the simulation at which samples can leave the run.
#[derive(Clone, Copy)]
struct Fork {
    /// The number of events before it.
    events: u64,
    /// The time of the last of these.
    at: Micros,
}

/// The reason why a measurement has ended early.
enum Stop {
    Interrupted,
    Aborted(Abort),
}

/// Measures the likelihood of a failure of a plan. `progress` gets the number of runs. Returns `None` if `interrupted`
/// became true.
///
/// # Errors
/// If an engine failed.
pub fn measure<E: Engine<Turn> + 'static>(
    threads: usize,
    create_engine: Start<'_, E>,
    header: &Header,
    breach: &Breach,
    progress: &mut dyn FnMut(u32),
    interrupted: &AtomicBool,
) -> Result<Option<Likelihood>, Abort> {
    let mut original = Simulation::start(create_engine()?, header, Keep::Nothing)?;
    let forks = forks_up_to(breach, &mut original)?;
    let last_fork = forks.len() - 1;
    let faults_began = original.faults_began().unwrap_or_default();
    let wanted = &WantedViolation { deadline: Some(forks[last_fork].at + PATIENCE), ..WantedViolation::like(breach) };

    // Each trial runs one sample of a fork, and returns whether it fails.
    let is_interrupted = &|| interrupted.load(Ordering::Relaxed);
    let start_thread = || -> Runner<'_, (Fork, u32), Result<bool, Abort>> {
        let engine = create_engine();
        Box::new(move |(fork, sample), _| {
            let seed = mix(mix(header.plan.seed) ^ u64::from(sample));
            // The time for which random faults have already been running at the fork.
            let faults_for = fork.at.saturating_sub(faults_began);
            let mut run = Simulation::forked(engine.clone()?, header, fork.events, faults_for, seed)?;
            Ok(match wanted.run_until_found(&mut run, is_interrupted)? {
                TrialEnd::Decided(violation) => violation.is_some(),
                TrialEnd::PastDeadline => wanted.earliest_in(run.record()).is_some(),
            })
        })
    };

    // The last fork is after the violation, so it needs no samples.
    let mut failures_by_fork = BTreeMap::from([(last_fork, SAMPLES)]);
    let mut runs = 1;
    let search = on_threads(threads, &start_thread, |trials| {
        find_rise(last_fork, &mut |fork_index| {
            if let Some(failures) = failures_by_fork.get(&fork_index) {
                return Ok(*failures);
            }

            let mut failures = 0;
            let stop = trials.run((0..SAMPLES).map(|sample| (forks[fork_index], sample)), |result| {
                runs += 1;
                progress(runs);
                match result {
                    _ if is_interrupted() => return ControlFlow::Break(Stop::Interrupted),
                    Ok(has_failed) => failures += u32::from(has_failed),
                    Err(abort) => return ControlFlow::Break(Stop::Aborted(abort)),
                }
                ControlFlow::Continue(())
            });
            failures_by_fork.insert(fork_index, failures);
            stop.map_or(Ok(failures), Err)
        })
    });
    let Rise { rare, certain } = match search {
        Ok(rise) => rise,
        Err(Stop::Interrupted) => return Ok(None),
        Err(Stop::Aborted(abort)) => return Err(abort),
    };

    let point =
        |index: usize| Point { events: forks[index].events, at: forks[index].at, failed: failures_by_fork[&index] };
    let points = failures_by_fork.keys().copied().map(point).collect();
    Ok(Some(Likelihood { samples: SAMPLES, points, rare: rare.map(point), certain: Some(point(certain)), runs }))
}

/// Runs up to a violation. Returns a fork for the start, and one after each step with an input other than the change of
/// a link.
fn forks_up_to<E: Engine<Turn>>(breach: &Breach, run: &mut Simulation<E>) -> Result<Vec<Fork>, Abort> {
    let mut forks = vec![Fork { events: 0, at: 0 }];
    while run.record().trace.events() <= breach.event.get() {
        let mut has_input = false;
        let goes_on = run.step(|observed| {
            has_input |= matches!(observed.event, Event::Cause(cause) if !matches!(cause, Cause::Link { .. }));
        })?;
        if !goes_on {
            break;
        }
        if has_input {
            let trace = &run.record().trace;
            forks.push(Fork { events: trace.events(), at: trace.at() });
        }
    }
    Ok(forks)
}

/// The indexes of the two forks between which the likelihood rises.
struct Rise {
    /// The last fork before `certain` at which few samples fail.
    rare: Option<usize>,
    /// The fork from which all samples fail.
    certain: usize,
}

/// Finds both ends of the rise by binary search. `count_failures` runs the samples of a fork.
fn find_rise<E>(last_fork: usize, count_failures: &mut dyn FnMut(usize) -> Result<u32, E>) -> Result<Rise, E> {
    let mut measured = BTreeMap::from([(0, count_failures(0)?), (last_fork, SAMPLES)]);
    if measured[&0] == SAMPLES {
        return Ok(Rise { rare: None, certain: 0 });
    }

    // Returns the last fork before `end` with at most this number of failures, whose successor has more.
    let mut last_fork_with = |failures_max: u32, end: usize| loop {
        let Some((&low, _)) = measured.range(..end).rfind(|(_, failures)| **failures <= failures_max) else {
            return Ok(None);
        };
        let high = measured.range(low + 1..).next().map_or(end, |(index, _)| *index);
        if high == low + 1 {
            return Ok(Some(low));
        }
        let middle = low.midpoint(high);
        measured.insert(middle, count_failures(middle)?);
    };

    let certain = last_fork_with(SAMPLES - 1, last_fork)?.map_or(0, |last_uncertain| last_uncertain + 1);
    let rare = last_fork_with(RARE_FAILURES_MAX, certain)?;
    Ok(Rise { rare, certain })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn halving_finds_both_ends_of_the_rise() {
        let found = |failures_at: fn(usize) -> u32| {
            let mut probes = 0;
            let mut count_failures = |fork| {
                probes += 1;
                Ok::<_, ()>(failures_at(fork))
            };
            let Rise { rare, certain } = find_rise(1_000, &mut count_failures).unwrap();
            // Two binary searches over 1,000 forks need 10 probes each, and the start needs one.
            assert!(probes <= 21, "{probes}");
            (rare, certain)
        };
        let two_steps = |fork| match fork {
            ..300 => 1,
            300..777 => 8,
            _ => SAMPLES,
        };
        assert_eq!(found(two_steps), (Some(299), 777));
        assert_eq!(found(|_| 0), (Some(999), 1_000));
        assert_eq!(found(|fork| if fork < 5 { 8 } else { SAMPLES }), (None, 5));
        assert_eq!(found(|_| SAMPLES), (None, 0));
    }
}
