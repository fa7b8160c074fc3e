//! Finds the faults that a failure needs. A fault counts only if a run without it was tried, and has passed.

use crate::hunt::judge_until;
use crate::trials::{Runner, on_threads};
use raftbox_event::units::Ratio;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::Act;
use raftbox_scenario::{Faults, Network, Scenario};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::fault_schedule;
use raftbox_sim::world::turn::Turn;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

/// The most faults that are tried. `NAMED_MAX` is the most that a sentence names.
const TRIED_MAX: usize = 64;
const NAMED_MAX: usize = 6;

/// Creates the engine of a thread.
pub type Start<'a, E> = &'a (dyn Fn() -> Result<Rc<E>, Abort> + Sync);

/// The result of the runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Needed {
    /// The faults without which the run passes.
    pub faults: Vec<String>,
    /// The number of runs: one for each fault that was tried.
    pub runs: usize,
}

impl Needed {
    /// Describes the result.
    #[must_use]
    pub fn words(&self) -> String {
        let named = self.faults[..self.faults.len().min(NAMED_MAX)].join("; ");
        match (self.faults.len(), self.runs) {
            (0, 0) => "no fault: the failure also happens without any".into(),
            (0, _) => "not known: no run without one of the remaining faults has passed".into(),
            (1, _) => format!("{named} (a run without it has passed)"),
            (..=NAMED_MAX, _) => format!("{named} (for each, a run without it has passed)"),
            (count, _) => format!("{named}; and {} more (for each, a run without it has passed)", count - NAMED_MAX),
        }
    }
}

/// Returns each fault of a scenario in words, with the scenario that lacks it.
fn each_fault(scenario: &Scenario, seed: u64) -> Vec<(String, Scenario)> {
    let without = |words: &str, change: &dyn Fn(&mut Scenario)| {
        let mut changed = scenario.clone();
        change(&mut changed);
        (changed != *scenario && changed.check().is_ok()).then(|| (words.to_owned(), changed))
    };
    let is_fault = |act: &Act| !matches!(act, Act::Request(_, ask, _) if !ask.key.is_empty());
    let steps = scenario.step.iter().enumerate().filter(|(_, step)| is_fault(&step.act));
    let steps = steps.map(|(place, step)| without(&step.to_string(), &|scenario| drop(scenario.step.remove(place))));
    let has_crash = scenario.step.iter().any(|step| matches!(step.act, Act::Crash(..)));
    let is_random =
        !fault_schedule::draw(&Scenario { clock: scenario.clock.exact(), ..scenario.clone() }, seed).is_empty();
    let others = [
        without("the random faults", &|scenario| scenario.faults = Faults::default()).filter(|_| is_random),
        without("an unreliable network", &|scenario| {
            scenario.network = Network { latency: scenario.network.latency, ..Network::default() };
        }),
        without("unsynced writes that survive a crash", &|scenario| scenario.disk.survive = Ratio::NEVER)
            .filter(|_| has_crash),
        without("wrong clocks", &|scenario| scenario.clock = scenario.clock.exact()),
    ];
    steps.chain(others).flatten().take(TRIED_MAX).collect()
}

/// Runs a failing plan once without each of its faults. Returns `None` if `ends` became true.
///
/// # Errors
/// If an engine failed.
pub fn find<E: Engine<Turn> + 'static>(
    threads: usize,
    engine: Start<'_, E>,
    header: &Header,
    ends: &AtomicBool,
) -> Result<Option<Needed>, Abort> {
    let start = || -> Runner<'_, (String, Scenario), _> {
        let engine = engine();
        Box::new(move |(words, scenario), _| {
            let mut header = header.clone();
            header.plan.scenario = scenario;
            (words, engine.clone().and_then(|engine| judge_until(engine, &header, ends)))
        })
    };
    let (all, mut needed) = (each_fault(&header.plan.scenario, header.plan.seed), Needed::default());
    let stopped = on_threads(threads.min(all.len()), &start, |trials| {
        trials.run(all.into_iter(), |(words, outcome)| match outcome {
            Ok(Some(outcome)) => {
                needed.runs += 1;
                needed.faults.extend(outcome.is_well().then_some(words));
                ControlFlow::Continue(())
            }
            other => ControlFlow::Break(other.map(|_| None)),
        })
    });
    stopped.unwrap_or(Ok(Some(needed)))
}
