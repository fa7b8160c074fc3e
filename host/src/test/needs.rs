//! Finds out which unusual behaviours of the simulated machine a failed test needs. The command prints them as hints.
//!
//! Each seed draws a *schedule*. Besides the order of threads, it can have two things that real machines rarely show:
//!
//! - *lateness*: an interrupted thread or goroutine stays suspended while time goes on,
//! - *variations*: legal but rare behaviours, such as a reused port or a spurious wakeup.
//!
//! The seed runs again without one of these at a time. The failure needs that one if the test then passes:
//!
//! ```text
//! lateness   variations   test
//! 2 ms       A, B         fails     the original run
//! none       A, B         fails
//! 2 ms       B            passes    so the failure needs A
//! 2 ms       A            fails
//! ```

use super::judge::OutputJudge;
use super::runner::Runner;
use crate::test_binary::Language;
use raftbox_programs::Schedule;
use raftbox_scenario::schedule::{Variation, Variations};
use raftbox_sim::engine::Abort;

/// A part of a schedule without which a failed test passes.
pub(crate) enum FailureCondition {
    Lateness,
    /// The needed variation, and the seed's other variations, with which the test passes.
    Variation(Variation, Variations),
}

impl FailureCondition {
    /// Returns the needed variation, if it is one.
    pub(super) fn variation(&self) -> Option<Variation> {
        match self {
            Self::Variation(needed, _) => Some(*needed),
            Self::Lateness => None,
        }
    }
}

impl Runner {
    /// Returns the parts of a seed's schedule that the failure of `test` needs. The lab of a course is not examined.
    pub(crate) fn find_failure_conditions(&self, seed: u64, test: &str) -> Result<Vec<FailureCondition>, Abort> {
        // Keep only the variations that can affect this program. TCP is cut only between the machines of a cluster.
        let mut schedule = Schedule::for_test(seed).with_overrides(&self.scheduling.overrides);
        schedule.vary = schedule.vary.iter().filter(|variation| !variation.cuts_tcp()).collect();
        let suspects = match self.binary.language {
            // These two change only the behaviour of Rust's standard library.
            Language::Go => schedule.vary.without(Variation::Wakeups).without(Variation::WeakCas),
            Language::Rust | Language::Wasi => schedule.vary,
        };

        let has_lateness = schedule.late > 0;
        let is_unusual = has_lateness || suspects != Variations::NONE;
        let is_lab = self.lab_field_names.is_some();
        if is_lab || !is_unusual {
            return Ok(Vec::new());
        }

        // The trials can leave out the other tests, but only if this one also fails without them.
        let single_test_runner = self.with_single_test(test);
        let runner = match &single_test_runner {
            Some(runner) if !runner.test_passes(test, seed, schedule)? => runner,
            _ => self,
        };

        let mut needs = Vec::new();
        if has_lateness && runner.test_passes(test, seed, Schedule { late: 0, ..schedule })? {
            needs.push(FailureCondition::Lateness);
        }
        for suspect in suspects.iter() {
            let other_variations = schedule.vary.without(suspect);
            if runner.test_passes(test, seed, Schedule { vary: other_variations, ..schedule })? {
                needs.push(FailureCondition::Variation(suspect, other_variations));
            }
        }
        Ok(needs)
    }

    /// Runs a seed under a schedule, and returns whether `test` passes. Failures of other tests do not matter.
    fn test_passes(&self, test: &str, seed: u64, schedule: Schedule) -> Result<bool, Abort> {
        let judged = self.run_with_schedule(schedule, &mut OutputJudge, seed, &self.settings())?;
        Ok(judged.failures.iter().all(|failure| failure.property != test))
    }
}
