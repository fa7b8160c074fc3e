//! The trait [`Judge`], through which `Runner` starts a test program, and lets an observer amend its failures.
//!
//! An *instance* is one execution of the program on a fresh simulated machine. For each one, the runner calls
//! [`Judge::run`]. If that instance decides the result of a test, the runner then calls [`Judge::review`].
//!
//! [`OutputJudge`] observes nothing. The other judge is for a student's Raft, and checks its RPCs while the test runs.

use raftbox_check::reasons;
use raftbox_programs::{Ending, Outcome as Run, Program, ProgramError, Schedule, Settings};

/// The failed tests of a run, each with its reason.
pub(super) type FailedTests = Vec<(String, String)>;

/// Runs one instance of a program with these settings, under the current seed and schedule.
pub(super) type RunInstance<'a> = &'a dyn Fn(&Settings) -> Result<Run, ProgramError>;

pub(crate) trait Judge {
    /// Its observations of one instance.
    type Notes;

    /// Runs one instance.
    fn run(
        &self,
        program: &Program,
        settings: &Settings,
        seed: u64,
        schedule: Schedule,
    ) -> Result<(Run, Self::Notes), ProgramError>;

    /// Whether the notes prove that the test really ran. Then it was not skipped, and does not depend on earlier tests.
    fn proves_test_ran(_notes: &Self::Notes) -> bool {
        false
    }

    /// Amends the failures of the instance that counts for a test. Returns the text to print after its output.
    fn review(&mut self, _notes: Self::Notes, _run: &Run, _test: &str, _failed: &mut FailedTests) -> String {
        String::new()
    }
}

/// The judge of ordinary tests, for which only the output counts.
pub(super) struct OutputJudge;

impl Judge for OutputJudge {
    type Notes = ();

    fn run(
        &self,
        program: &Program,
        settings: &Settings,
        seed: u64,
        schedule: Schedule,
    ) -> Result<(Run, ()), ProgramError> {
        Ok((program.run(settings, seed, schedule)?, ()))
    }
}

/// The name of a failure that belongs to no test.
pub(crate) const WHOLE_PROGRAM: &str = "program";

/// Describes the end of a failed run; `None` if it passed. An exit code comes with the last printed line, which often
/// has the reason.
pub(super) fn describe_failed_exit(run: &Run) -> Option<String> {
    match &run.ending {
        Ending::Exit(0) => None,
        Ending::Exit(code) => match reasons::last_line(&String::from_utf8_lossy(&run.output)) {
            Some(line) => Some(format!("exit code {code}; its last line: {line}")),
            None => Some(format!("exit code {code}")),
        },
        ending => {
            let description = ending.describe().unwrap_or_default();
            Some(description.lines().next().unwrap_or_default().to_owned())
        }
    }
}

/// Sends output to a user who watches the run live. A listener that has gone away is no error.
pub(super) fn send_to_listener(settings: &Settings, output: &[u8]) {
    if let Some(listener) = &settings.output_listener {
        drop(listener.send(output.to_vec()));
    }
}
