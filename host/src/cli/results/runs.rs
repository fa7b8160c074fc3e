//! The runs that a command chooses: a subject, its seeds, and the flags that change them.
//!
//! raftbox prints them as a command line for people, and stores them as the last failure. It never reads that
//! line back.

use crate::cluster::Changes;
use crate::subject::Subject;
use raftbox_event::units::Span;
use raftbox_tools::search::OPEN_SEED_COUNT;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Range;

/// All that determines the runs of a search.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Runs {
    pub(crate) subject: Subject,
    /// `None` stands for the usual seed of the subject.
    pub(crate) seeds: Option<Range<u64>>,
    pub(crate) changes: Changes,
}

impl Runs {
    pub(crate) fn new(subject: Subject) -> Self {
        Self { subject, seeds: None, changes: Changes::default() }
    }

    /// Returns the run of one of its seeds.
    pub(crate) fn only(&self, seed: u64) -> Self {
        Self { seeds: Some(seed..seed.wrapping_add(1)), ..self.clone() }
    }

    /// Returns the seeds of a test, whose usual seed is 0.
    pub(crate) fn seed_range(&self) -> Range<u64> {
        self.seeds.clone().unwrap_or(0..1)
    }

    /// Returns the seed, if the user has chosen exactly one.
    pub(crate) fn chosen_seed(&self) -> Option<u64> {
        // The range of the largest seed, which only `run` takes, ends at 0.
        self.seeds.as_ref().filter(|seeds| seeds.end == seeds.start.wrapping_add(1)).map(|seeds| seeds.start)
    }

    /// Returns the command line that runs these seeds. A single seed needs no budget.
    pub(crate) fn command(&self, budget: Option<Span>) -> String {
        if let Some(seed) = self.chosen_seed() {
            return self.subject.command_around_seed(&self.changes.flags()).join(&seed.to_string());
        }

        let [before, after] = self.subject.command();
        let is_implied = budget.is_some() && self.seeds == Some(0..OPEN_SEED_COUNT);
        let seeds =
            self.seeds.as_ref().filter(|_| !is_implied).map(|seeds| format!(" --seeds {}..{}", seeds.start, seeds.end));
        let budget = budget.map(|budget| format!(" --budget {budget}"));
        let limits = seeds.unwrap_or_default() + &budget.unwrap_or_default();
        format!("raftbox {before}{limits}{}{after}", self.changes.flags())
    }
}

impl fmt::Display for Runs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.command(None))
    }
}
