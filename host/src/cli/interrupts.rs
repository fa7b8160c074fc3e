//! Handles Ctrl-C and the signal to terminate. A command that runs many seeds or shrinks a run then stops early, and
//! prints its results so far.
//!
//! The first Ctrl-C waits for the running seeds. The second one ends them, and so does a signal to terminate, because a
//! CI system soon kills the process. A third one ends the process at once.

use super::deadline;
use crate::Error;
use crate::environment::ENDS_SEEDS;
use raftbox_tools::search::Conclusion;
use std::io::Write;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

/// A signal that asks the command to end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// The user pressed Ctrl-C.
    Interrupt,
    /// Another program ends the command, such as a CI system.
    Terminate,
}

impl Signal {
    /// Returns the exit code of a command that this signal ended, as shells report it.
    #[must_use]
    pub fn code(self) -> u8 {
        match self {
            Self::Interrupt => 130,
            Self::Terminate => 143,
        }
    }
}

/// The exit code of the first signal, or 0 before any signal.
static FIRST_EXIT_CODE: AtomicU8 = AtomicU8::new(0);

/// The number of signals.
static SIGNAL_COUNT: AtomicU8 = AtomicU8::new(0);

/// Whether there was a signal.
static IS_RECEIVED: AtomicBool = AtomicBool::new(false);

/// Whether the running command handles signals.
static IS_HANDLED: AtomicBool = AtomicBool::new(false);

/// Whether the first signal ends the running seeds.
static FIRST_ENDS_SEEDS: AtomicBool = AtomicBool::new(false);

/// Asks the command to stop, as Ctrl-C does. Returns `false` if the process must end at once.
pub fn interrupt() -> bool {
    signal(Signal::Interrupt)
}

/// Asks the command to stop. Returns `false` if the command does not handle signals, or was asked too often. The
/// process must then end at once, with the [exit code](Signal::code) of the signal.
pub fn signal(signal: Signal) -> bool {
    let earlier_count = SIGNAL_COUNT.fetch_add(1, Ordering::Relaxed);
    if earlier_count == 0 {
        FIRST_EXIT_CODE.store(signal.code(), Ordering::Relaxed);
        IS_RECEIVED.store(true, Ordering::Relaxed);
        // This comes before `ENDS_SEEDS`, so that work takes the abort of its run for no error.
        deadline::pass_on_signal();
        raftbox_programs::set_waits_for_compiler(false);
    }
    if earlier_count > 0 || signal == Signal::Terminate || FIRST_ENDS_SEEDS.load(Ordering::Relaxed) {
        ENDS_SEEDS.store(true, Ordering::Relaxed);
    }
    earlier_count < 2 && IS_HANDLED.load(Ordering::Relaxed)
}

/// Forgets the signals of an earlier command in this process.
pub(crate) fn reset() {
    for flag in [&IS_RECEIVED, &ENDS_SEEDS, &IS_HANDLED, &FIRST_ENDS_SEEDS] {
        flag.store(false, Ordering::Relaxed);
    }
    for number in [&FIRST_EXIT_CODE, &SIGNAL_COUNT] {
        number.store(0, Ordering::Relaxed);
    }
    raftbox_programs::set_waits_for_compiler(true);
}

/// Declares that the command polls for signals from here on. Until then, a signal ends the process.
pub(crate) fn start_handling() {
    IS_HANDLED.store(true, Ordering::Relaxed);
}

/// Returns the first signal, if there was one. A command that calls this must then stop.
pub(crate) fn received() -> Option<Signal> {
    start_handling();
    let first = FIRST_EXIT_CODE.load(Ordering::Relaxed);
    [Signal::Interrupt, Signal::Terminate].into_iter().find(|signal| signal.code() == first)
}

/// Whether there was a signal. Unlike [`received`], this does not declare that the command handles signals.
pub(crate) fn has_arrived() -> bool {
    IS_RECEIVED.load(Ordering::Relaxed)
}

/// Returns a flag that the first signal sets. Work that a budget also ends takes the flag of its `Deadline` instead.
pub(crate) fn stop_flag() -> &'static AtomicBool {
    start_handling();
    &IS_RECEIVED
}

/// Lets the first signal end the running seed, because there is only one.
pub(crate) fn ends_seeds_at_once() {
    IS_HANDLED.store(true, Ordering::Relaxed);
    FIRST_ENDS_SEEDS.store(true, Ordering::Relaxed);
}

/// Turns the errors of runs that a signal has ended into a warning, if the command has found a violation before.
///
/// After a violation, raftbox repeats the run to write its files and links. If a signal aborts such a run, that error
/// would replace the exit code of the violation.
pub(crate) fn forgive_ended_runs(results: &mut Vec<Result<(), Error>>, conclusion: Conclusion, err: &mut dyn Write) {
    let is_ended_run = |result: &Result<(), Error>| matches!(result, Err(Error::Aborted(_)));
    if conclusion == Conclusion::Failure && ENDS_SEEDS.load(Ordering::Relaxed) && results.iter().any(is_ended_run) {
        results.retain(|result| !is_ended_run(result));
        drop(writeln!(err, "warning: interrupted before all requested files were written"));
    }
}
