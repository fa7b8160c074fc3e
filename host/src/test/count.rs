//! Counts the tests that really ran in a seed, so that a seed which tested nothing cannot pass.
//!
//! Exit code 0 does not prove that a test ran: the user's filter may match nothing, or each test may skip itself. So
//! the runner keeps a [`Census`], with the tests that ran and those that were left out. [`scope`] turns that into a
//! `Scope`, the part of a result that tells the user what was tested:
//!
//! ```text
//! census   ran: 1 (TestGet)     left out: (skipped, TestSlow), (skipped, TestNet)
//! scope    tests: 1             left out: 2, "TestSlow, TestNet; " and the remedy for skipped tests
//! ```

use super::judge::RunInstance;
use raftbox_programs::{Ending, Outcome as Run, Program, ProgramError, Schedule, Settings};
use raftbox_toolchain::census::{Census, Reason};
use raftbox_toolchain::go::harness::{self, NO_TESTS};
use raftbox_tools::scope::{Absence, Item, Scope, TESTS, Topic};
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The most tests that are named for one reason to leave tests out.
const NAMED_TESTS_MAX: usize = 5;
/// The argument with which a Go test program prints the result of each test, as `go test -v` does.
const VERBOSE_FLAG: &str = "-test.v=true";

/// Returns the scope of a seed. It prevents a pass if no test ran.
pub(crate) fn scope(census: &Census) -> Scope {
    let mut scope = Scope::default();

    let error_if_none_ran = if census.left_out.is_empty() {
        "no test ran, because nothing is selected; check the packages and the names of the tests"
    } else {
        "no test ran, because the selected ones are all left out; select others, or run them as their line says"
    };
    scope.add(Topic::Test, TESTS, Item::counted(census.ran).if_absent(Absence::Certain, error_if_none_ran));
    for name in &census.names {
        scope.add(Topic::TestName, name, Item::counted(1));
    }

    // The tests that were left out for the same reason share one item.
    let mut names_by_reason: BTreeMap<Reason, Vec<&str>> = BTreeMap::new();
    for (reason, name) in &census.left_out {
        names_by_reason.entry(*reason).or_default().push(name);
    }
    for (reason, names) in names_by_reason {
        let (label, remedy) = reason.describe();
        let item = Item::counted(names.len() as u64);
        scope.add(Topic::LeftOut, label, item.because(format!("{}; {remedy}", list_first_names(names))));
    }
    scope
}

/// Returns a text such as "TestA, TestB, TestC, TestD, TestE and others".
fn list_first_names(mut names: Vec<&str>) -> String {
    names.dedup();
    let suffix = if names.len() > NAMED_TESTS_MAX { " and others" } else { "" };
    names.truncate(NAMED_TESTS_MAX);
    format!("{}{suffix}", names.join(", "))
}

/// Counts a program whose tests are unknown as one test, unless its output says that it has run none.
pub(super) fn count_as_one_test(run: &Run) -> Census {
    let output = String::from_utf8_lossy(&run.output);
    let last_line = output.trim_end().lines().next_back().unwrap_or_default();

    let go_ran_none = output.ends_with(&format!("{NO_TESTS}PASS\n"));
    let rust_ran_none = last_line.starts_with("test result: ok. 0 passed");
    if go_ran_none || rust_ran_none { Census::of(0) } else { Census::of(1) }
}

/// Counts the tests in a run of a Go program that has passed. All seeds of a search share one counter.
///
/// Go names skipped tests only with `-v`. raftbox cannot simply add that flag, because the output is part of a run's
/// hash. So one extra run of seed 0 has `-v`, and its count holds for all seeds. Only if no test ran in it does each
/// seed get such an extra run.
#[derive(Default)]
pub(super) struct GoCounter {
    census_of_seed_0: OnceLock<Result<Census, ProgramError>>,
}

impl GoCounter {
    /// Returns the tests that ran in `run`, and those that were skipped.
    ///
    /// `selection` describes the tests that should have run. `run_again` repeats the seed of `run` with other settings.
    pub(super) fn count(
        &self,
        run: &Run,
        selection: &str,
        program: &Program,
        settings: &Settings,
        run_again: RunInstance<'_>,
    ) -> Result<Census, ProgramError> {
        // As in Go, the last flag wins.
        let last_verbosity_flag = settings.args.iter().rfind(|arg| is_verbosity_flag(arg));
        if last_verbosity_flag.is_some_and(|flag| flag == VERBOSE_FLAG) {
            return Ok(read_verbose_run(run, selection));
        }

        let verbose = verbose_settings(settings);
        let count_seed_0 = || {
            let uninterrupted = Settings { interrupt: Default::default(), ..verbose.clone() };
            let seed_0_run = program.run(&uninterrupted, 0, Schedule::USUAL)?;
            Ok(read_verbose_run(&seed_0_run, selection))
        };
        let census = self.census_of_seed_0.get_or_init(count_seed_0).clone()?;
        if census.ran > 0 {
            return Ok(census);
        }
        Ok(read_verbose_run(&run_again(&verbose)?, selection))
    }
}

/// Returns the settings for an extra run of a Go program with `-v`. The user sees nothing of it.
pub(super) fn verbose_settings(settings: &Settings) -> Settings {
    let mut verbose = Settings { output_listener: None, keeps_files: None, hashes: false, ..settings.clone() };
    verbose.args.retain(|arg| !is_verbosity_flag(arg));
    verbose.args.insert(1, VERBOSE_FLAG.into());
    verbose
}

fn is_verbosity_flag(arg: &str) -> bool {
    arg.starts_with("-test.v=")
}

/// Counts the tests in a run with `-v`. If it has failed, something has run, and that counts as one test.
fn read_verbose_run(run: &Run, selection: &str) -> Census {
    match run.ending {
        Ending::Exit(0) => harness::census(&String::from_utf8_lossy(&run.output), selection),
        _ => Census::of(1),
    }
}
