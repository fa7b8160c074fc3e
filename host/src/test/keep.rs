//! Finds the schedule under which a Go or Rust test fails most often, for `raftbox keep`.
//!
//! A *schedule* decides the order of threads, their delays, and their *interruptions*, which are forced switches to
//! another thread. Each seed draws its own, and most schedules do not suit a given bug. So `raftbox keep` writes a
//! regression test with `Overrides`, which fix the parts that do. Its seeds draw only the details, so it still finds
//! the bug after an edit of the program.
//!
//! This file proposes some overrides. `Sampler` runs seeds under each, and measures the failure rate of the best.

use super::needs::FailureCondition;
use super::private_inputs::{PrivateInput, Stop, Trials};
use super::runner::{Isolation, Runner};
use raftbox_event::units::Span;
use raftbox_programs::Schedule;
use raftbox_scenario::schedule::{Choice, Overrides, Strategy, Variations};
use raftbox_sim::engine::Abort;
use raftbox_tools::keep::{Limits, Measured, RunSeed, Sample, SampleResult, Sampler, Witness};

/// The ways to choose interruptions that are tried, besides that of the failing seed.
const STRATEGIES: [Strategy; 6] = [
    Strategy::None,
    Strategy::OneIn(2),
    Strategy::OneIn(5),
    Strategy::OneIn(32),
    Strategy::Priorities,
    Strategy::Pairs,
];

/// The result of the search for a schedule.
pub(crate) struct KeptSchedule {
    pub(crate) measured: Measured<Overrides>,
    /// The further words of the command that select only the failing test. Empty if it needs the other tests.
    pub(crate) filter: Vec<String>,
    /// The value of the key `must_run`.
    pub(crate) must_run: Vec<String>,
    /// The private inputs without which the file would miss the bug. `None` if there was no time to find them.
    pub(crate) inputs: Option<Vec<PrivateInput>>,
}

impl Runner {
    /// Finds and measures the best schedule for a test that fails in a seed. Returns `None` if no other seed has
    /// failed.
    pub(crate) fn find_schedule(
        &self,
        test: &str,
        seed: u64,
        limits: Limits<'_>,
    ) -> Result<Option<KeptSchedule>, Abort> {
        // The file leaves out the other tests, but only if this one also fails without them.
        let mut runner = self;
        let mut filter = self.filter_for_only_test(test);
        let single_test_runner = self.with_single_test(test);
        if let Some(single) = &single_test_runner
            && matches!(single.sample(test, &self.scheduling.overrides, seed)?.result, SampleResult::Fails(_))
        {
            runner = single;
            filter = self.filter_for(test);
        }

        let must_run = runner.find_needed_subtests(test, seed)?;

        let interrupted = limits.interrupted;
        let create_worker =
            || -> RunSeed<'_, Overrides> { Box::new(|overrides, seed| runner.sample(test, overrides, seed)) };
        Sampler::with(limits, &create_worker, |sampler| {
            let Some(best) = sampler.choose(self.candidates(test, seed)?)? else { return Ok(None) };
            let measured = sampler.measure(best)?;

            // The seeds of the file miss the bug by chance in up to 1 % of all cases, so twice as many are tried.
            let mut inputs = None;
            if let (Some(seed), Some(count)) = (measured.rate.first_failing_seed, measured.rate.seeds_needed()) {
                let overrides = &measured.candidate;
                let trials = Trials { test, overrides, seed, other_seeds: 0..2 * count, interrupted };
                inputs = match runner.find_private_inputs(&trials) {
                    Ok(inputs) => Some(inputs),
                    Err(Stop::Interrupted) => None,
                    Err(Stop::Aborted(abort)) => return Err(abort),
                };
            }
            Ok(Some(KeptSchedule { measured, filter, must_run, inputs }))
        })
    }

    /// Returns the arguments that select the only test of a Go program. The user can add more tests later.
    fn filter_for_only_test(&self, test: &str) -> Vec<String> {
        let Isolation::PerGoTest(tests) = &self.isolation else { return Vec::new() };
        tests.pattern_of_only_test(test).map(|pattern| vec!["-run".into(), pattern]).unwrap_or_default()
    }

    /// Returns the arguments that select one of several tests.
    fn filter_for(&self, test: &str) -> Vec<String> {
        match &self.isolation {
            Isolation::PerGoTest(tests) => {
                tests.pattern_to_run_alone(test).map(|pattern| vec!["-run".into(), pattern]).unwrap_or_default()
            }
            Isolation::PerRustTest(_) => vec!["--exact".into(), test.to_owned()],
            Isolation::SingleInstance => Vec::new(),
        }
    }

    /// Returns the overrides to try: the failing seed's schedule with each strategy, and last the user's flags alone.
    fn candidates(&self, test: &str, seed: u64) -> Result<Vec<Overrides>, Abort> {
        // A list of interruptions fits only one run.
        let mut user_flags = self.scheduling.overrides.clone();
        user_flags.interrupt.take_if(|choice| matches!(choice, Choice::At(_)));

        // A variation is a legal but rare behaviour, such as a reused port. It is fixed only if the failure needs it.
        let conditions = self.find_failure_conditions(seed, test)?;
        let needed = Variations::from_iter(conditions.iter().filter_map(FailureCondition::variation));
        let needed_variations = if needed == Variations::NONE { None } else { Some(needed) };

        let drawn = Schedule::for_test(seed).with_overrides(&user_flags);
        let span_of_nanos = |nanos: u64| Some(Span(nanos / 1_000));
        let like_seed = Overrides {
            look: span_of_nanos(drawn.look),
            oversleep: span_of_nanos(drawn.oversleep),
            late: span_of_nanos(drawn.late),
            order: Some(drawn.order),
            vary: user_flags.vary.or(needed_variations),
            ..user_flags.clone()
        };

        let mut strategies = vec![drawn.interrupt];
        if user_flags.interrupt.is_none() {
            strategies.extend(STRATEGIES.into_iter().filter(|strategy| *strategy != drawn.interrupt));
        }

        let mut candidates = Vec::new();
        for strategy in strategies {
            candidates.push(Overrides { interrupt: Some(Choice::Drawn(strategy)), ..like_seed.clone() });
        }
        candidates.push(user_flags);
        Ok(candidates)
    }

    /// Runs one seed under these overrides, and reports whether `test` fails.
    fn sample(&self, test: &str, overrides: &Overrides, seed: u64) -> Result<Sample, Abort> {
        let judged = self.run_with_overrides(seed, overrides, &self.settings())?;
        let result = if judged.failures.iter().any(|failure| failure.property == test) {
            SampleResult::Fails(Witness::default())
        } else if judged.failures.is_empty() {
            SampleResult::Passes { has_situation: true }
        } else {
            SampleResult::FailsOtherwise
        };
        Ok(Sample { seed, result })
    }
}
