//! Finds out which tests of a run had a result, and enters that into its scope.

use super::judge::RunInstance;
use raftbox_programs::{Ending, Outcome as Run, Program, ProgramError, Schedule, Settings};
use raftbox_toolchain::census::{Census, Reason};
use raftbox_toolchain::go::harness::{self, NO_TESTS};
use raftbox_tools::scope::{Absence, Item, Scope, TESTS, Topic};
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The most tests that a line names.
const NAMED_MAX: usize = 5;
/// The flag with which Go reports each test.
const VERBOSE: &str = "-test.v=true";

/// Returns the scope of a seed with these tests.
pub(crate) fn scope(Census { ran, names, left_out }: &Census) -> Scope {
    let (mut scope, mut groups) = (Scope::default(), BTreeMap::<Reason, Vec<&str>>::new());
    let why = match left_out.is_empty() {
        true => "no test ran, because nothing is selected; check the packages and the names of the tests",
        false => {
            "no test ran, because the selected ones are all left out; select others, or run them as their line says"
        }
    };
    scope.add(Topic::Test, TESTS, Item::counted(*ran).if_absent(Absence::Certain, why));
    names.iter().for_each(|name| scope.add(Topic::TestName, name, Item::counted(1)));
    left_out.iter().for_each(|(reason, name)| groups.entry(*reason).or_default().push(name));
    for (reason, mut names) in groups {
        let (item, (kind, remedy)) = (Item::counted(names.len() as u64), reason.describe());
        names.dedup();
        let more = if names.len() > NAMED_MAX { " and others" } else { "" };
        names.truncate(NAMED_MAX);
        scope.add(Topic::LeftOut, kind, item.because(format!("{}{more}; {remedy}", names.join(", "))));
    }
    scope
}

/// Counts a whole program as one test, unless it says that it has run none, in the words of Go or Rust.
pub(super) fn count_as_one_test(run: &Run) -> Census {
    let output = String::from_utf8_lossy(&run.output);
    let is_idle = output.ends_with(&format!("{NO_TESTS}PASS\n"))
        || output.trim_end().lines().next_back().is_some_and(|line| line.starts_with("test result: ok. 0 passed"));
    Census::of(usize::from(!is_idle))
}

/// Counts the tests in an instance of a Go program that has passed.
///
/// Go names skipped tests only with `-v`, which changes the output and so the digest. So raftbox runs seed 0 once more with `-v`, and
/// uses that count for all seeds. Only if no test has a result in that run, each seed runs again with `-v`.
#[derive(Default)]
pub(super) struct GoCounter(OnceLock<Result<Census, ProgramError>>);

impl GoCounter {
    /// `wanted` names the tests of the instance. `start` runs its seed again.
    pub(super) fn count(
        &self,
        run: &Run,
        wanted: &str,
        program: &Program,
        settings: &Settings,
        start: RunInstance<'_>,
    ) -> Result<Census, ProgramError> {
        let read = |run: &Run| match run.ending {
            Ending::Exit(0) => harness::census(&String::from_utf8_lossy(&run.output), wanted),
            _ => Census::of(1),
        };
        let is_about_output = |arg: &String| arg.starts_with("-test.v=");
        if settings.args.iter().rfind(|arg| is_about_output(arg)).is_some_and(|arg| arg == VERBOSE) {
            return Ok(read(run));
        }
        let mut verbose = Settings { output_listener: None, keeps_files: None, hashes: false, ..settings.clone() };
        verbose.args.retain(|arg| !is_about_output(arg));
        verbose.args.insert(1, VERBOSE.into());
        let usual = || {
            Ok(read(&program.run(
                &Settings { interrupt: Default::default(), ..verbose.clone() },
                0,
                Schedule::USUAL,
            )?))
        };
        match self.0.get_or_init(usual).clone()? {
            Census { ran: 0, .. } => Ok(read(&start(&verbose)?)),
            census => Ok(census),
        }
    }
}
