//! A *batch*: the searches that one `raftbox test` runs, and the results that they share.
//!
//! A *search* runs many seeds, and any other command is a batch of its own. All searches of a batch write one JUnit
//! report, in which each is a test suite, and one file of the lines that ran. A *kept file* is a regression test from
//! `raftbox keep`.

use super::results::last_failure::LastFailure;
use crate::kept::KeptFile;
use crate::test::KeptTest;
use quick_junit::TestSuite;
use raftbox_debug::cover::Coverage;
use raftbox_tools::masking::Secrets;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

#[derive(Debug, Default)]
struct Results {
    search_count: usize,
    suites: Vec<TestSuite>,
    failures: Vec<LastFailure>,
    secrets: Secrets,
    /// The rest of the budget of the first failing search, if that had a budget.
    time_for_artifacts: OnceLock<Option<Duration>>,
}

/// One search's access to its batch.
#[derive(Clone, Debug, Default)]
pub(crate) struct Batch {
    results: Arc<Mutex<Results>>,
    coverage: Arc<Mutex<Coverage>>,
    pub(crate) has_several_searches: bool,
    /// The number of JUnit suites that the earlier searches have.
    earlier_suites: usize,
    /// The kept file that the search runs.
    pub(crate) kept_file: Option<String>,
    /// The test whose failure that file keeps.
    pub(crate) kept_test: Option<KeptTest>,
}

impl Batch {
    pub(crate) fn of_searches(count: usize) -> Self {
        Self { has_several_searches: count > 1, ..Self::default() }
    }

    fn results(&self) -> MutexGuard<'_, Results> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the access for a further search.
    pub(crate) fn next_search(&self, kept_file: Option<&KeptFile>) -> Self {
        let mut results = self.results();
        results.search_count += 1;
        Self {
            earlier_suites: results.suites.len(),
            kept_file: kept_file.map(|file| file.path.to_string_lossy().into_owned()),
            kept_test: kept_file.map(KeptTest::of),
            ..self.clone()
        }
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.results().search_count > 0
    }

    /// Replaces the JUnit suites of this search, and returns those of all searches.
    pub(crate) fn set_suites(&self, suites: Vec<TestSuite>) -> Vec<TestSuite> {
        let mut results = self.results();
        results.suites.truncate(self.earlier_suites);
        results.suites.extend(suites);
        results.suites.clone()
    }

    /// Adds a JUnit suite, and returns those of all searches.
    pub(crate) fn add_suite(&self, suite: TestSuite) -> Vec<TestSuite> {
        let mut results = self.results();
        results.suites.push(suite);
        results.suites.clone()
    }

    /// Returns the sum of the lines that have run in all searches.
    pub(crate) fn coverage(&self) -> MutexGuard<'_, Coverage> {
        self.coverage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn add_secrets(&self, secrets: Secrets) {
        self.results().secrets.merge(secrets);
    }

    /// Returns the secrets of all clusters so far, which the reports for CI must mask.
    pub(crate) fn secrets(&self) -> Secrets {
        self.results().secrets.clone()
    }

    pub(crate) fn add_failure(&self, failure: &LastFailure) {
        self.results().failures.push(failure.clone());
    }

    /// Takes the rest of the budget of a failing search. The artifacts show the first one, so later ones do not count.
    pub(crate) fn offer_time_for_artifacts(&self, time_left: Option<Duration>) {
        self.results().time_for_artifacts.get_or_init(|| time_left);
    }

    pub(crate) fn time_for_artifacts(&self) -> Option<Duration> {
        *self.results().time_for_artifacts.get()?
    }

    /// Returns the failure of each search that has one, in their order.
    pub(crate) fn failures(&self) -> Vec<LastFailure> {
        self.results().failures.clone()
    }
}
