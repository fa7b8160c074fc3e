//! A hunt runs many seeds of a scenario, and checks every property in each run.
//!
//! A [`Hunt`] runs seeds on several threads. Each seed is a separate run, so its result does not depend on the number
//! of threads. A hunt starts seeds in order, and finishes each seed that it has started. So a stopped hunt has run a
//! complete range. [`judge`] runs one seed. [`judge_twice_until`] runs it twice, and compares every event and the
//! memory of the guests.
//!
//! A *plan* is a scenario with a seed. A `Header` adds the *guests*, the WebAssembly modules that its nodes run.
//!
//! | file | contents |
//! |---|---|
//! | [`groups`] | groups the failures that probably come from one bug |
//! | `coverage` | the interruptions that the seeds of a test have covered |
//! | [`ledger`] | saves the result of each seed, one per line |
//! | [`recorded_runs`] | keeps the events of failing runs for their explanation |
//! | [`tally`] | counts the events of a run |

pub mod coverage;
pub mod groups;
pub mod ledger;
pub mod recorded_runs;
pub mod tally;

pub use crate::settings;

use crate::early_end::Lookout;
use crate::measure::Meter;
use raftbox_check::{Breach, Ruling, Status};
use raftbox_event::trace::{self, Digest, Keep};
use raftbox_event::{Decoder, Event, Micros};
use raftbox_explain::event_lines::Text;
use raftbox_explain::story::{StoryWriter, seconds, with_violations};
use raftbox_explain::view::note;
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::expectation::Expectation;
use raftbox_scenario::judgement::{Failure, failures};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::{Record, Simulation};
use raftbox_sim::world::turn::Turn;
use recorded_runs::{LoggedLines, RUN_BYTES_MAX, RecordedRun, RecordedRuns};
use std::fmt::Write as _;
use std::ops::Range;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver};
use tally::{ScriptResults, Tally};

/// Returns the number of cores, which is the default number of threads.
#[must_use]
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, Into::into)
}

/// The result of one seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// A hash of its run. Two runs with the same digest are the same run. A run that a search has ended early has
    /// another digest than the whole run.
    pub digest: Digest,
    /// The number of events.
    pub events: u64,
    /// The failures, the earliest first. Empty if the run passed.
    pub broken: Vec<Failure>,
    /// The counts of its events.
    pub tally: Tally,
}

impl Outcome {
    /// Returns the failures of the run.
    #[must_use]
    pub fn failures(&self) -> &[Failure] {
        &self.broken
    }

    /// Judges a run that has ended. `expectations` is `None` for the replay of a recorded run.
    #[must_use]
    pub fn of(header: &Header, record: &Record, expectations: Option<&[Expectation]>) -> Self {
        Self::from_rulings(header, record, &record.rulings(), expectations)
    }

    fn from_rulings(
        header: &Header,
        record: &Record,
        rulings: &[Ruling],
        expectations: Option<&[Expectation]>,
    ) -> Self {
        let digest = record.trace.digest();
        let events = record.trace.events();
        let failures = failures(&header.plan.scenario, expectations, rulings, events.saturating_sub(1));
        Self { seed: header.plan.seed, digest, events, broken: failures, tally: Tally::default() }
    }

    /// Whether the run passed.
    #[must_use]
    pub fn is_well(&self) -> bool {
        self.broken.is_empty()
    }
}

/// Runs the plan of a header to its end, and checks every property.
///
/// # Errors
/// If the engine failed.
pub fn judge<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Outcome, Abort> {
    Ok(judge_until(engine, header, &AtomicBool::new(false))?.expect("nobody interrupts it"))
}

/// Does the same as [`judge`], but ends the run without a result as soon as `interrupted` is true.
///
/// # Errors
/// If the engine failed.
#[inline(never)]
pub fn judge_until<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    interrupted: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    judge_and_observe(engine, header, interrupted, |_| ())
}

/// Does the same as [`judge_until`], and passes each event to `observe`.
///
/// # Errors
/// If the engine failed.
pub fn judge_and_observe<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    interrupted: &AtomicBool,
    mut observe: impl FnMut(&Observed<'_>),
) -> Result<Option<Outcome>, Abort> {
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    let mut tally = Tally::for_plan(&header.plan);
    let mut meter = Meter::new(&header.plan.scenario);
    while simulation.step_with_log(|observed, _| {
        tally.observe_without_flush(observed);
        meter.observe(observed);
        observe(observed);
    })? {
        if interrupted.load(Ordering::Relaxed) {
            return Ok(None);
        }
    }
    Ok(Some(final_outcome(&simulation, header, tally, meter)))
}

/// Does the same as [`judge_until`] for a seed in a search of programs, and offers a failing run to `recorded_runs`.
///
/// With `may_end_early`, the run ends soon after a certain violation.
pub(crate) fn judge_and_record<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    may_end_early: bool,
    recorded_runs: &RecordedRuns,
    interrupted: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    let mut simulation = Simulation::start(engine, header, Keep::All)?;
    let mut tally = Tally::for_plan(&header.plan);
    let mut meter = Meter::new(&header.plan.scenario);
    let mut logged = LoggedLines::default();

    // A bug of a library must not hide one of the user that comes later.
    let is_wanted = |breach: &Breach| breach.library_bug().is_none();
    let mut lookout = Lookout::new(&header.plan.scenario, &is_wanted);
    let mut early_end = None;
    while early_end.is_none()
        && simulation.step_with_log(|observed, lines| {
            tally.observe_without_flush(observed);
            meter.observe(observed);
            logged.add(observed, lines);
        })?
    {
        if interrupted.load(Ordering::Relaxed) {
            return Ok(None);
        }
        if simulation.record().trace.has_outgrown(RUN_BYTES_MAX) {
            simulation.forget_events();
        }
        if may_end_early {
            early_end = lookout.check(simulation.record());
        }
    }

    let outcome = match &early_end {
        Some(end) => shortened_outcome(&mut simulation, header, tally, &end.rulings),
        None => final_outcome(&simulation, header, tally, meter),
    };
    let run = RecordedRun { trace: simulation.record().trace.clone(), logged };
    recorded_runs.offer(&run, outcome.seed, &outcome.broken, early_end.is_none());
    Ok(Some(outcome))
}

/// Ends a run early, and returns its outcome. A part of a run has no measurement, and meets no expectation.
fn shortened_outcome<E: Engine<Turn>>(
    simulation: &mut Simulation<E>,
    header: &Header,
    mut tally: Tally,
    rulings: &[Ruling],
) -> Outcome {
    simulation.end_early();
    let record = simulation.record();
    let mut script = ScriptResults::of(simulation);
    script.expectations.results.clear();

    tally.conclude(&header.plan, &record.checkers, rulings, Some(&script));
    tally.mark_shortened(header.plan.seed);
    Outcome { tally, ..Outcome::from_rulings(header, record, rulings, Some(&[])) }
}

/// Returns the outcome of a run that has ended.
fn final_outcome<E: Engine<Turn>>(
    simulation: &Simulation<E>,
    header: &Header,
    mut tally: Tally,
    meter: Meter,
) -> Outcome {
    let record = simulation.record();
    let script = ScriptResults::of(simulation);
    let rulings = record.rulings();
    tally.conclude(&header.plan, &record.checkers, &rulings, Some(&script));
    tally.measurements.extend(meter.finish(&record.checkers).map(|measurement| (header.plan.seed, measurement)));
    Outcome { tally, ..Outcome::from_rulings(header, record, &rulings, Some(&script.expectations.results)) }
}

/// Returns the story of a run, like `raftbox run`.
pub fn story<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<String, Abort> {
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    let mut story = StoryWriter::of(&header.plan.scenario);
    let mut entries = Vec::new();
    while simulation.step_with_log(|observed, log_lines| {
        story.observe(observed);
        for line in log_lines {
            story.log(line.node, line.level, &line.line);
        }
        entries.extend(story.take().into_iter().map(|entry| (observed.number(), entry)));
    })? {}

    story.finish();
    let record = simulation.record();
    let last = EventRef { event: record.trace.events().saturating_sub(1), at: record.trace.at() };
    let rulings = record.rulings();
    entries.extend(story.take().into_iter().map(|entry| (last.number(), entry)));

    let mut story = String::new();
    for entry in with_violations(entries, &record.checkers, &rulings, last) {
        writeln!(story, "{:>10}  {} {}", seconds(entry.at), entry.mark, entry.text).expect("a string takes everything");
    }
    for (name, verdict) in rulings.iter().filter(|ruling| ruling.status != Status::Held).map(Ruling::verdict) {
        writeln!(story, "{name}: {verdict:?}").expect("a string takes everything");
    }
    Ok(story)
}

/// The first difference between two runs of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The first event that differs. If only the memory of a node differs, the last event before the comparison.
    pub event: u64,
    /// Its time.
    pub at: Micros,
    /// The event in each run, or the hash of the memory that differs.
    pub what: [String; 2],
}

/// The number of steps between two comparisons of the memory of guests.
const STEPS_BETWEEN_MEMORY_CHECKS: u64 = 4_096;

/// Runs the plan of a header twice in parallel, and compares every event. It also compares the memory of the guests at
/// intervals and at the end. The runs differ if a guest reads its environment, or keeps state over a restart.
///
/// The inner result has the first difference, or else the outcome of the equal runs. That outcome is `None` if
/// `interrupted` became true.
///
/// # Errors
/// If an engine failed.
#[inline(never)]
pub fn twice_until<E: Engine<Turn>>(
    engines: [Rc<E>; 2],
    header: &Header,
    interrupted: &AtomicBool,
) -> Result<Result<Option<Outcome>, Difference>, Abort> {
    let mut tally = Tally::for_plan(&header.plan);
    let [engine, other_engine] = engines;
    let mut one = Simulation::start(engine, header, Keep::Nothing)?;
    let mut other = Simulation::start(other_engine, header, Keep::Nothing)?;
    let mut meter = Meter::new(&header.plan.scenario);

    for step in 0.. {
        let first_event = one.record().trace.events();
        let goes_on = one.step(|observed| {
            tally.observe_without_flush(observed);
            meter.observe(observed);
        })?;
        let other_goes_on = other.step(|_| ())?;
        let at = one.record().trace.at();

        if one.world().step().bytes() != other.world().step().bytes() || goes_on != other_goes_on {
            return Ok(Err(first_difference(first_event, &mut one, &mut other)));
        }
        if (step % STEPS_BETWEEN_MEMORY_CHECKS == 0 || !goes_on)
            && let Some(what) = compare_memories(&mut one, &mut other)
        {
            return Ok(Err(Difference { event: first_event.saturating_sub(1), at, what }));
        }
        if !goes_on || interrupted.load(Ordering::Relaxed) {
            break;
        }
    }

    if interrupted.load(Ordering::Relaxed) {
        return Ok(Ok(None));
    }
    Ok(Ok(Some(final_outcome(&one, header, tally, meter))))
}

/// Describes the memory of the first node that differs between two runs, once for each run.
fn compare_memories<E: Engine<Turn>>(one: &mut Simulation<E>, other: &mut Simulation<E>) -> Option<[String; 2]> {
    let hashes = one.world().fingerprints();
    let other_hashes = other.world().fingerprints();
    let index = hashes.iter().zip(&other_hashes).position(|(hash, other_hash)| hash != other_hash)?;

    Some([hashes[index], other_hashes[index]].map(|hash| {
        let hash = hash.map_or("nothing".into(), |hash| format!("{hash:016x}"));
        format!("the memory of S{} has the hash {hash}", index + 1)
    }))
}

/// The name of the property that fails if two runs of a seed differ.
pub const DETERMINISM: &str = "determinism";

/// Does the same as [`judge_until`], and also compares two runs of the plan.
///
/// # Errors
/// If an engine failed.
pub fn judge_twice_until<E: Engine<Turn>>(
    engines: &[Rc<E>; 2],
    header: &Header,
    interrupted: &AtomicBool,
) -> Result<Option<Outcome>, Abort> {
    let Difference { event, what: [one, other], .. } = match twice_until(engines.clone(), header, interrupted)? {
        Ok(outcome) => return Ok(outcome),
        Err(difference) => difference,
    };

    let Some(mut outcome) = judge_until(Rc::clone(&engines[0]), header, interrupted)? else { return Ok(None) };
    let what = format!("two runs of this seed differ: `{one}` and `{other}`");
    outcome.broken.insert(0, Failure::new(DETERMINISM, Some(event), what));
    Ok(Some(outcome))
}

/// Returns the first difference between the last steps of two runs, which both begin with this event.
fn first_difference<E: Engine<Turn>>(event: u64, one: &mut Simulation<E>, other: &mut Simulation<E>) -> Difference {
    let at = one.record().trace.at();
    let steps = [one, other].map(|run| run.world().step().bytes().to_vec());
    let events = |bytes| Decoder::new(bytes, 0).map_while(Result::ok).map(move |(_, event)| (at, event));
    let [one, other] = [events(&steps[0]), events(&steps[1])];
    let Some(found) = trace::difference(one, other) else {
        // One of the runs has ended.
        let what = ["it continues", "it has ended"].map(String::from);
        return Difference { event, at, what };
    };

    let lines = |describe: &dyn Fn(&Event<'_>) -> String| {
        [&found.first, &found.second]
            .map(|side| side.as_ref().map_or("nothing more".into(), |(_, event)| describe(event)))
    };
    let mut what = lines(&|event| event_line(at, event));
    if what[0] == what[1] {
        // The two events print as the same line, so their debug form must show the difference.
        what = lines(&|event| format!("{event:?}"));
    }
    Difference { event: event + found.event, at, what }
}

fn event_line(at: Micros, event: &Event<'_>) -> String {
    let line = Text::new(|_: &[u8]| None).line(&Observed { index: 0, at, event, note: note(event).as_ref() });
    line.to_string().trim().to_owned()
}

/// The seeds to run, and the way to run them.
pub struct Hunt<'a> {
    /// The range of seeds.
    pub seeds: Range<u64>,
    /// The number of this shard, from 0. A *shard* is one machine's share of the range: every `shards`-th seed.
    pub shard: u64,
    /// The number of shards. 1 runs all seeds.
    pub shards: u64,
    /// The number of threads.
    pub jobs: usize,
    /// The caller sets this to stop the hunt. The hunt then starts no more seeds.
    pub stop: &'a AtomicBool,
}

impl Hunt<'_> {
    /// Returns the number of seeds in this shard.
    #[must_use]
    pub fn count(&self) -> u64 {
        let all = self.seeds.end.saturating_sub(self.seeds.start);
        all.saturating_sub(self.shard).div_ceil(self.shards)
    }

    /// Returns the seeds of this shard, in order.
    pub fn each(&self) -> impl Iterator<Item = u64> + use<> {
        let first = self.seeds.start + self.shard;
        let shards = self.shards;
        (0..self.count()).map(move |number| first + number * shards)
    }

    /// Calls `run_seed` for each seed on several threads, and passes each result to `on_result` on this thread. Each
    /// thread calls `start_thread` once, to create the state that its seeds share.
    ///
    /// # Errors
    /// The first error. The hunt then starts no more seeds.
    pub fn run<C, T: Send>(
        &self,
        start_thread: impl Fn() -> Result<C, Abort> + Sync,
        run_seed: impl Fn(&mut C, u64) -> Result<T, Abort> + Sync,
        mut on_result: impl FnMut(T),
    ) -> Result<(), Abort> {
        self.collect(start_thread, run_seed, |results| {
            let mut first_error = None;
            for result in results {
                match result {
                    Ok(outcome) => on_result(outcome),
                    Err(abort) => {
                        self.stop.store(true, Ordering::Relaxed);
                        first_error = first_error.take().or(Some(abort));
                    }
                }
            }
            first_error.map_or(Ok(()), Err)
        })
    }

    /// Calls `run_seed` for each seed on several threads, and passes all results to `take` on this thread while they
    /// arrive. Each thread calls `start_thread` once, to create the state that its seeds share. When `take` returns,
    /// the hunt starts no more seeds, and waits for those that run.
    pub fn collect<C, T: Send, R>(
        &self,
        start_thread: impl Fn() -> Result<C, Abort> + Sync,
        run_seed: impl Fn(&mut C, u64) -> Result<T, Abort> + Sync,
        take: impl FnOnce(Receiver<Result<T, Abort>>) -> R,
    ) -> R {
        let next_index = &AtomicU64::new(0);
        let start_thread = &start_thread;
        let run_seed = &run_seed;
        let (sender, receiver) = mpsc::channel();
        std::thread::scope(|scope| {
            for _ in 0..self.jobs.max(1) {
                let sender = sender.clone();
                scope.spawn(move || {
                    let mut thread_state = match start_thread() {
                        Ok(thread_state) => thread_state,
                        Err(abort) => return drop(sender.send(Err(abort))),
                    };
                    while !self.stop.load(Ordering::Relaxed) {
                        let index = next_index.fetch_add(1, Ordering::Relaxed);
                        if index >= self.count() {
                            break;
                        }
                        let result = run_seed(&mut thread_state, self.seeds.start + self.shard + index * self.shards);
                        if sender.send(result).is_err() {
                            break;
                        }
                    }
                });
            }
            drop(sender);
            take(receiver)
        })
    }
}

/// Instantiates the generic loops of a hunt in this crate, where the optimiser is on. `instances.rs` in `raftbox-sim`
/// explains it.
#[cfg(feature = "wasmtime")]
mod instances {
    use super::{Abort, AtomicBool, Header, Outcome, Rc, Turn, judge_twice_until, judge_until};
    use raftbox_sim::engine::wasmtime::Wasmtime;

    type Guests = Rc<Wasmtime<Turn>>;
    type Judged = Result<Option<Outcome>, Abort>;

    #[used]
    static ONCE: fn(Guests, &Header, &AtomicBool) -> Judged = judge_until;
    #[used]
    static TWICE: fn(&[Guests; 2], &Header, &AtomicBool) -> Judged = judge_twice_until;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seeds(jobs: usize, shard: u64, shards: u64) -> Vec<u64> {
        let stop = AtomicBool::new(false);
        let mut seen = Vec::new();
        let hunt = Hunt { seeds: 10..33, shard, shards, jobs, stop: &stop };
        hunt.run(|| Ok(()), |(), seed| Ok(seed), |seed| seen.push(seed)).unwrap();
        assert_eq!(seen.len() as u64, hunt.count());
        seen.sort_unstable();
        seen
    }

    #[test]
    fn every_seed_is_run_once_however_many_threads_and_shards_there_are() {
        let all: Vec<u64> = (10..33).collect();
        assert_eq!(seeds(1, 0, 1), all);
        assert_eq!(seeds(5, 0, 1), all);
        let mut parts: Vec<u64> = (0..4).flat_map(|shard| seeds(2, shard, 4)).collect();
        parts.sort_unstable();
        assert_eq!(parts, all);
    }

    #[test]
    fn a_hunt_that_is_stopped_has_looked_at_a_whole_range() {
        let stop = AtomicBool::new(false);
        let mut seen = Vec::new();
        let hunt = Hunt { seeds: 0..1_000_000, shard: 0, shards: 1, jobs: 4, stop: &stop };
        hunt.run(
            || Ok(()),
            |(), seed| Ok(seed),
            |seed| {
                seen.push(seed);
                stop.store(seen.len() > 100, Ordering::Relaxed);
            },
        )
        .unwrap();
        seen.sort_unstable();
        assert!(seen.len() > 100 && seen.iter().copied().eq(0..seen.len() as u64));
    }

    #[test]
    fn what_fails_is_told_and_ends_it() {
        let stop = AtomicBool::new(false);
        let hunt = Hunt { seeds: 0..1_000_000, shard: 0, shards: 1, jobs: 2, stop: &stop };
        let fails = |(): &mut (), seed| if seed == 7 { Err(Abort("seven".into())) } else { Ok(seed) };
        assert_eq!(hunt.run(|| Ok(()), fails, |_| ()), Err(Abort("seven".into())));
    }
}
