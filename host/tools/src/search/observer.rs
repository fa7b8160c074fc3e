//! The interface through which the command prints the progress of a search, and stops it.

use super::summary::{Stop, Summary};
use crate::hunt::ledger::Before;
use raftbox_scenario::judgement::Failure;

/// Follows a search while it runs. All calls come from the thread that has started the search.
pub trait Observer {
    /// The search begins, with the results in its ledger and the number of seeds to run.
    fn begin(&mut self, _earlier_results: &Before, _seed_count: u64) {}

    /// A seed has failed just now. Earlier seeds may still run.
    fn find(&mut self, _seed: u64, _failures: &[Failure]) {}

    /// A seed has failed. Seeds arrive in the order in which they start, however long each one runs.
    fn fail(&mut self, seed: u64, failures: &[Failure], has_new_group: bool);

    /// Returns a reason to stop. The search asks after each seed, and when it has waited for some time.
    fn poll(&mut self, _summary: &Summary, _has_waited: bool) -> Option<Stop> {
        None
    }
}

/// A closure gets each failing seed.
impl<F: FnMut(u64, &[Failure])> Observer for F {
    fn fail(&mut self, seed: u64, failures: &[Failure], _: bool) {
        self(seed, failures);
    }
}

/// Adds the groups of a seed's failures to the summary, and passes the failures to the observer.
///
/// The caller keeps the seeds in order, so the first seed of a group does not depend on the timing of threads.
pub(super) fn report_failures(observer: &mut dyn Observer, summary: &mut Summary, seed: u64, failures: &[Failure]) {
    if !failures.is_empty() {
        let has_new_group = summary.groups.insert(seed, failures);
        observer.fail(seed, failures, has_new_group);
    }
}
