//! Finds the unusual parts of its schedule that a failure needs. A part counts only if the test passes in a run without it.

use super::judge::ByOutput;
use super::{Language, Runner};
use raftbox_programs::Schedule;
use raftbox_scenario::schedule::{Variation, Variations};
use raftbox_sim::engine::Abort;

/// A part of a schedule.
pub(crate) enum Need {
    Lateness,
    /// A variation, and the seed's other ones.
    Variation(Variation, Variations),
}

impl Runner {
    /// Returns the parts that the failure of a test needs.
    pub(crate) fn needs(&self, seed: u64, test: &str) -> Result<Vec<Need>, Abort> {
        let mut schedule = Schedule::of(seed).with(&self.scheduling.fixed);
        schedule.vary = self.binary.settings.supported(schedule.vary).iter().filter(|kind| !kind.cuts_tcp()).collect();
        let suspects = match self.binary.language {
            Language::Go => schedule.vary.without(Variation::Wakeups).without(Variation::WeakCas),
            Language::Rust | Language::Wasi => schedule.vary,
        };
        if self.lab.is_some() || schedule.late == 0 && suspects == Variations::NONE {
            return Ok(Vec::new());
        }
        let passes = |runner: &Self, schedule| -> Result<bool, Abort> {
            let judged = runner.run_on(schedule, &mut ByOutput, seed, &runner.settings(false))?;
            Ok(judged.failures.iter().all(|failure| failure.property != test))
        };
        let (alone, mut needs) = (self.only(test), Vec::new());
        let runner = match &alone {
            Some(alone) if !passes(alone, schedule)? => alone,
            _ => self,
        };
        if schedule.late > 0 && passes(runner, Schedule { late: 0, ..schedule })? {
            needs.push(Need::Lateness);
        }
        for kind in suspects.iter() {
            let vary = schedule.vary.without(kind);
            if passes(runner, Schedule { vary, ..schedule })? {
                needs.push(Need::Variation(kind, vary));
            }
        }
        Ok(needs)
    }
}
