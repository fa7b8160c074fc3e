//! Finds the schedule under which a Go or Rust test fails most often, for `raftbox keep`.
//!
//! Each seed draws the parts of its schedule, such as its kind of interruptions, and most of them do not suit a given
//! bug. A kept file fixes the parts that do. Its seeds then draw only the details, so an edit does not lose the bug.

use super::needs::FailureCondition;
use super::runner::{Isolation, Runner};
use raftbox_event::units::Span;
use raftbox_programs::Schedule;
use raftbox_scenario::schedule::{Choice, Overrides, Strategy, Variations};
use raftbox_sim::engine::Abort;
use raftbox_tools::keep::{Limits, Measured, RunSeed, Sample, SampleResult, Sampler, Stop, Witness};

/// The kinds of interruptions that race against that of the failing seed.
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
}

impl Runner {
    /// Finds and measures the best schedule for a test that fails in a seed. Returns `None` if no other seed has failed.
    pub(crate) fn find_schedule(
        &self,
        test: &str,
        seed: u64,
        limits: Limits<'_>,
    ) -> Result<Option<KeptSchedule>, Stop> {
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

        let start = || -> RunSeed<'_, Overrides> { Box::new(|overrides, seed| runner.sample(test, overrides, seed)) };
        Sampler::with(limits, &start, |sampler| {
            let Some(best) = sampler.choose(self.candidates(test, seed)?)? else { return Ok(None) };
            Ok(Some(KeptSchedule { measured: sampler.measure(best)?, filter }))
        })
    }

    /// The only test needs a filter too, because others can join it later.
    fn filter_for_only_test(&self, test: &str) -> Vec<String> {
        let Isolation::PerGoTest(tests) = &self.isolation else { return Vec::new() };
        tests.pattern_of_only_test(test).map(|pattern| vec!["-run".into(), pattern]).unwrap_or_default()
    }

    fn filter_for(&self, test: &str) -> Vec<String> {
        match &self.isolation {
            Isolation::PerGoTest(tests) => {
                tests.pattern_to_run_alone(test).map(|pattern| vec!["-run".into(), pattern]).unwrap_or_default()
            }
            Isolation::PerRustTest(_) => vec!["--exact".into(), test.to_owned()],
            Isolation::SingleInstance => Vec::new(),
        }
    }

    /// Returns the schedule of a failing seed with each kind of interruptions, and the user's own flags.
    fn candidates(&self, test: &str, seed: u64) -> Result<Vec<Overrides>, Abort> {
        // A list of interruptions fits only one run.
        let mut own = self.scheduling.overrides.clone();
        own.interrupt.take_if(|choice| matches!(choice, Choice::At(_)));

        // A variation is fixed only if the failure needs it.
        let needed = self.find_failure_conditions(seed, test)?;
        let variations = Variations::from_iter(needed.iter().filter_map(FailureCondition::variation));

        let drawn = Schedule::for_test(seed).with_overrides(&own);
        let to_span = |nanos: u64| Some(Span(nanos / 1_000));
        let of_seed = Overrides {
            look: to_span(drawn.look),
            oversleep: to_span(drawn.oversleep),
            late: to_span(drawn.late),
            order: Some(drawn.order),
            vary: own.vary.or(Some(variations).filter(|variations| *variations != Variations::NONE)),
            ..own.clone()
        };

        let mut strategies = vec![drawn.interrupt];
        if own.interrupt.is_none() {
            strategies.extend(STRATEGIES.into_iter().filter(|strategy| *strategy != drawn.interrupt));
        }
        let with_strategy = |strategy| Overrides { interrupt: Some(Choice::Drawn(strategy)), ..of_seed.clone() };
        Ok(strategies.into_iter().map(with_strategy).chain([own]).collect())
    }

    fn sample(&self, test: &str, overrides: &Overrides, seed: u64) -> Result<Sample, Abort> {
        let judged = self.run_with_overrides(seed, overrides)?;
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
