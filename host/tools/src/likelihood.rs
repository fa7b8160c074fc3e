//! Measures when a failure became certain.
//!
//! A *sample* repeats the run up to an event, and goes on with another seed: with other faults, delays, schedules and requests. It
//! fails if it shows the same violation, at most [`PATIENCE`] later than the run. A binary search finds the first event after which
//! all samples fail, and the last one before it after which few do.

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
const RARE: u32 = 3;
/// The time by which a sample may fail later.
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
    /// Describes the rise in a sentence.
    #[must_use]
    pub fn words(&self) -> String {
        let place = |point: &Point| match point.events.checked_sub(1) {
            Some(event) => format!("after event {event} at {}", seconds(point.at)),
            None => "at the start".into(),
        };
        let share = |point: &Point| format!("{} of {SAMPLES} other seeds fail", point.failed);
        match (&self.rare, &self.certain, self.points.first()) {
            (Some(rare), Some(certain), _) => {
                format!("{}; it was rare {} ({})", place(certain), place(rare), share(rare))
            }
            (None, Some(certain), _) if certain.events == 0 => {
                format!("from the start: all {SAMPLES} other seeds fail")
            }
            (None, Some(certain), Some(first)) => {
                format!("{}; it was never rare (from the start, {})", place(certain), share(first))
            }
            _ => "not known".into(),
        }
    }
}

/// A place at which samples can leave the run: the number of events before it, and the time of the last one.
#[derive(Clone, Copy)]
struct Fork {
    events: u64,
    at: Micros,
}

/// Measures the likelihood of a failure of a plan. `progress` gets the number of runs. Returns `None` if `ends` became true.
///
/// # Errors
/// If an engine failed.
pub fn measure<E: Engine<Turn> + 'static>(
    threads: usize,
    engine: Start<'_, E>,
    header: &Header,
    breach: &Breach,
    progress: &mut dyn FnMut(u32),
    ends: &AtomicBool,
) -> Result<Option<Likelihood>, Abort> {
    // A run can fork between two steps.
    let (mut run, mut forks) = (Simulation::start(engine()?, header, Keep::Nothing)?, vec![Fork { events: 0, at: 0 }]);
    let mut is_input = false;
    while run.record().trace.events() <= breach.event.get()
        && run.step(|seen| {
            is_input |= matches!(seen.event, Event::Cause(cause) if !matches!(cause, Cause::Link { .. }));
        })?
    {
        let (trace, is_wanted) = (&run.record().trace, std::mem::take(&mut is_input));
        forks.extend(is_wanted.then(|| Fork { events: trace.events(), at: trace.at() }));
    }
    let (last, began) = (forks.len() - 1, run.faults_began().unwrap_or_default());
    let wanted = &WantedViolation { deadline: Some(forks[last].at + PATIENCE), ..WantedViolation::like(breach) };
    let start = || -> Runner<'_, (Fork, u32), Result<bool, Abort>> {
        let (engine, is_ended) = (engine(), || ends.load(Ordering::Relaxed));
        Box::new(move |(Fork { events, at }, sample), _| {
            let seed = mix(mix(header.plan.seed) ^ u64::from(sample));
            let mut run = Simulation::forked(engine.clone()?, header, events, at.saturating_sub(began), seed)?;
            Ok(match wanted.run_until_found(&mut run, &is_ended)? {
                TrialEnd::Decided(violation) => violation.is_some(),
                TrialEnd::PastDeadline => wanted.earliest_in(run.record()).is_some(),
            })
        })
    };
    let (mut failed, mut runs) = (BTreeMap::from([(last, SAMPLES)]), 1);
    let bounds = on_threads(threads, &start, |trials| {
        let mut count = |place: usize| {
            if let Some(count) = failed.get(&place) {
                return Ok(*count);
            }
            let mut count = 0;
            let stopped = trials.run((0..SAMPLES).map(|sample| (forks[place], sample)), |fails| {
                runs += 1;
                progress(runs);
                match fails {
                    _ if ends.load(Ordering::Relaxed) => return ControlFlow::Break(None),
                    Ok(fails) => count += u32::from(fails),
                    Err(abort) => return ControlFlow::Break(Some(abort)),
                }
                ControlFlow::Continue(())
            });
            failed.insert(place, count);
            stopped.map_or(Ok(count), Err)
        };
        bounds(last, &mut count)
    });
    let (rare, certain) = match bounds {
        Ok(bounds) => bounds,
        Err(abort) => return abort.map_or(Ok(None), Err),
    };
    let point = |place: usize| Point { events: forks[place].events, at: forks[place].at, failed: failed[&place] };
    let points = failed.keys().copied().map(point).collect();
    Ok(Some(Likelihood { samples: SAMPLES, points, rare: rare.map(point), certain: Some(point(certain)), runs }))
}

/// Returns `(rare, certain)`: `certain` is the fork from which all samples fail, and `rare` the last earlier one at which few do.
fn bounds<E>(last: usize, count: &mut dyn FnMut(usize) -> Result<u32, E>) -> Result<(Option<usize>, usize), E> {
    let mut known = BTreeMap::from([(0, count(0)?), (last, SAMPLES)]);
    if known[&0] == SAMPLES {
        return Ok((None, 0));
    }
    // Returns the last place below `end` with at most this number of failures, whose successor has more.
    let mut last_with = |most: u32, end: usize| loop {
        let Some((&low, _)) = known.range(..end).rfind(|(_, failed)| **failed <= most) else { return Ok(None) };
        let high = known.range(low + 1..).next().map_or(end, |(place, _)| *place);
        if high == low + 1 {
            return Ok(Some(low));
        }
        known.insert(low.midpoint(high), count(low.midpoint(high))?);
    };
    let certain = last_with(SAMPLES - 1, last)?.map_or(0, |place| place + 1);
    Ok((last_with(RARE, certain)?, certain))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn halving_finds_both_ends_of_the_rise() {
        let found = |failed: fn(usize) -> u32| {
            let mut probes = 0;
            let bounds = bounds(1_000, &mut |place| Ok::<_, ()>((probes += 1, failed(place)).1)).unwrap();
            assert!(probes <= 21, "{probes}");
            bounds
        };
        assert_eq!(
            found(|place| if place < 300 {
                1
            } else if place < 777 {
                8
            } else {
                SAMPLES
            }),
            (Some(299), 777)
        );
        assert_eq!(found(|_| 0), (Some(999), 1_000));
        assert_eq!(found(|place| if place < 5 { 8 } else { SAMPLES }), (None, 5));
        assert_eq!(found(|_| SAMPLES), (None, 0));
    }
}
