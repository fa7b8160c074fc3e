//! Makes one seed of a test program the subject of the debugger.

use super::runner::Runner;
use raftbox_debug::{Subject, TestRuns};
use raftbox_programs::Program;
use raftbox_sim::engine::Abort;

impl Runner {
    /// Returns the tests that fail in a seed.
    pub(crate) fn failed_tests(&self, seed: u64) -> Result<Vec<String>, Abort> {
        let failures = self.run(seed, &self.settings())?.failures;
        Ok(failures.into_iter().map(|failure| failure.property).collect())
    }

    /// Returns the run of a seed. If `test` also fails alone, the run has no other test.
    pub(crate) fn into_subject(self, seed: u64, test: Option<&str>) -> Result<Subject, Abort> {
        let mut runner = self;
        if let Some(alone) = test.and_then(|test| runner.with_single_test(test))
            && !alone.failed_tests(seed)?.is_empty()
        {
            runner = alone;
        }

        let original = runner.run(seed, &runner.settings())?.run;
        let runner = std::cell::RefCell::new(runner);
        Ok(Subject::Test(Box::new(move |probed: Program| {
            let mut runner = runner.borrow_mut();
            runner.program = probed;
            Ok(TestRuns { original: original.clone(), replayed: runner.run(seed, &runner.settings())?.run })
        })))
    }
}
