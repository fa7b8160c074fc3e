//! A *batch*: the commands that one `raftbox test` runs, and the state that they share.
//!
//! `raftbox test` first runs the kept files, and then the searches. Any other command is a batch of its own.
//!
//! A *kept file* is a regression test from `raftbox keep`. A *search* runs many seeds. All these commands write one
//! JUnit report, in which each search is a test suite.

use super::results::last_failure::LastFailure;
use crate::kept::KeptFile;
use crate::test::KeptTest;
use quick_junit::TestSuite;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

#[derive(Debug, Default)]
struct Results {
    command_count: usize,
    suites: Vec<TestSuite>,
    last_failure: Option<LastFailure>,
}

/// One command's access to its batch.
#[derive(Clone, Debug, Default)]
pub(crate) struct Batch {
    results: Arc<Mutex<Results>>,
    /// The number of JUnit suites that the earlier commands have.
    earlier_suites: usize,
    /// The kept file that the command runs.
    pub(crate) kept_file: Option<String>,
    /// The test whose failure that file keeps.
    pub(crate) kept_test: Option<KeptTest>,
}

impl Batch {
    fn results(&self) -> MutexGuard<'_, Results> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the access for a further command.
    pub(crate) fn next_command(&self, kept_file: Option<&KeptFile>) -> Self {
        let mut results = self.results();
        results.command_count += 1;
        Self {
            results: Arc::clone(&self.results),
            earlier_suites: results.suites.len(),
            kept_file: kept_file.map(|file| file.path.to_string_lossy().into_owned()),
            kept_test: kept_file.map(|file| KeptTest::of(&file.kept)),
        }
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.results().command_count > 0
    }

    /// Replaces the JUnit suites of this command, and returns those of all commands.
    pub(crate) fn set_suites(&self, suites: Vec<TestSuite>) -> Vec<TestSuite> {
        let mut results = self.results();
        results.suites.truncate(self.earlier_suites);
        results.suites.extend(suites);
        results.suites.clone()
    }

    pub(crate) fn set_last_failure(&self, failure: &LastFailure) {
        self.results().last_failure = Some(failure.clone());
    }

    /// Returns the last failure of these commands. The one in the cache can be from an earlier day.
    pub(crate) fn last_failure(&self) -> Option<LastFailure> {
        self.results().last_failure.clone()
    }
}
