//! Prepares a Go or Rust test program for the debugger, or for the line counts of `--cover`.
//!
//! Both run another build of the program, with a *probe* before its statements: a call that reports the statement to
//! the host. Probes must not change what the program does, so a run with them is compared with one without them.

use super::runner::Runner;
use crate::Error;
use crate::debug::errors::{changed_run, convert};
use crate::environment::Environment;
use raftbox_debug::cover::{HitsByBuild, LineCounter};
use raftbox_debug::{Subject, TestRuns, compare_tests};
use raftbox_programs::Program;
use raftbox_sim::engine::Abort;

impl Runner {
    /// Returns the tests that fail in a seed.
    pub(crate) fn failed_tests(&self, seed: u64) -> Result<Vec<String>, Abort> {
        let failures = self.run(seed, &self.settings())?.failures;
        Ok(failures.into_iter().map(|failure| failure.property).collect())
    }

    /// Makes all further runs report to a counter. The first seed runs twice here, to show that it stays the same.
    pub(crate) fn count_lines(
        &mut self,
        counter: &LineCounter,
        first_seed: u64,
        environment: &Environment,
    ) -> Result<(), Error> {
        let probed_program = || -> Result<Program, Error> {
            let module = counter.probed_module().map_err(convert)?;
            Ok(environment.compile("the program with probes", &module)?.with_inspector(counter.hits()))
        };

        let original = self.run(first_seed, &self.settings())?.run;
        self.program = probed_program()?;
        let replayed = self.run(first_seed, &self.settings())?.run;
        if let Err(raftbox_debug::Error::OtherRun(difference)) = compare_tests(&TestRuns { original, replayed }) {
            return Err(changed_run(first_seed, &difference));
        }

        // The lines of that seed are counted now. The next build has probes only for the others, so it runs faster.
        self.program = probed_program()?;
        self.probes = Some(Box::new(HitsByBuild::of(std::slice::from_ref(counter))));
        Ok(())
    }

    /// Returns the debugger's *subject*: a function that repeats a seed with the build that the debugger passes to it.
    ///
    /// If `test` also fails alone, the other tests do not run.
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
