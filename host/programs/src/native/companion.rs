//! A *companion*: a WebAssembly module that runs on the machine of a *native program*, which is Rust code of the host.
//! An example is the user's adapter, which translates the built-in client's operations for the servers.
//!
//! The two processes share the kernel, and talk over the machine's own TCP, which takes no time and has no faults. The
//! simulator sees one program, which runs in *turns*: from an input until it waits. Only the native program ends a
//! turn, and it lets the companion run before and after:
//!
//! ```text
//! native program   sends a request, and waits
//! companion        reads it, calls a server, and waits
//!                  (the turn ends, and the server's reply begins the next one)
//! companion        reads that reply, passes it on, and waits
//! native program   reads it
//! ```
//!
//! The end of a companion is no event of the run. The native program gets an error, and decides what it means.

use crate::ending::{Ending, ProgramError};
use crate::errno::{SyscallError, SyscallResult};
use crate::nanos::Nanos;
use crate::process::{Ended, Execution, Process, run_turn};
use raftbox_check::reasons;
use std::task::Poll;

/// The most bytes that are kept of the report of a panic.
const REPORT_BYTES_MAX: usize = 64 << 10;

/// A companion that has not started.
pub(crate) struct CompanionProgram {
    /// The word before each line of its output.
    pub(crate) name: &'static str,
    /// Starts its module in a process.
    pub(crate) start: Box<dyn FnOnce(Process) -> Execution + Send>,
}

/// A companion that has started.
pub(super) struct Companion {
    name: &'static str,
    execution: Execution,
    /// The last line that it has printed, or the report of its panic.
    report: String,
    is_panicking: bool,
    /// How it has ended, in words that follow its name. An error means that raftbox cannot run it.
    pub(super) end: Option<Result<String, ProgramError>>,
}

impl Companion {
    /// Creates the process, which runs when the native program first waits.
    pub(super) fn start(CompanionProgram { name, start }: CompanionProgram, native: &mut Process) -> Self {
        let mut process = native.create_companion();
        let execution = Box::pin(async move {
            process.kernel.acquire();
            start(process).await
        });

        // A new kernel's first round counts as a wait until time 0. Discard it, or the machine would wake at once.
        native.kernel.family.end_round();
        Self { name, execution, report: String::new(), is_panicking: false, end: None }
    }

    /// Lets the native program wait until a time or an input. It can return earlier.
    pub(super) async fn wait(&mut self, native: &mut Process, until: Nanos) -> SyscallResult {
        let idle_until = self.run(native)?;

        // A companion that has worked may have replied. But the two must not keep the other machines from running.
        let kernel = &native.kernel;
        let is_turn_over = kernel.machine.as_ref().is_some_and(|machine| machine.is_turn_over(&kernel.clock));
        let companion_until = match idle_until {
            Some(time) => time,
            None if is_turn_over => kernel.clock.now,
            None => return Ok(()),
        };

        native.yield_to_cluster(until.min(companion_until)).await?;
        self.run(native).map(drop)
    }

    /// Runs the companion until it waits. If it had nothing to do, this returns the time until which it waits.
    fn run(&mut self, native: &mut Process) -> SyscallResult<Option<Nanos>> {
        native.kernel.release();
        let ending = match run_turn(&mut self.execution) {
            Poll::Pending => None,
            Poll::Ready(Ok(Ended { ending, mut kernel, .. })) => {
                kernel.release();
                Some(ending)
            }
            // The kernel is lost with the process, so the native program must end without another call.
            Poll::Ready(Err(failure)) => {
                self.end = Some(Err(failure));
                return Err(SyscallError::Ended(Ending::Interrupted));
            }
        };
        native.kernel.acquire();

        match ending {
            None => {
                self.print_output(native)?;
                Ok(native.kernel.family.end_round().idle_until())
            }
            // These end the whole machine.
            Some(ending @ (Ending::Crash | Ending::Interrupted)) => Err(SyscallError::Ended(ending)),
            Some(ending) => {
                native.kernel.companion_output.push(b'\n');
                self.print_output(native)?;
                self.end = Some(Ok(self.describe(&ending)));
                Err(SyscallError::Ended(ending))
            }
        }
    }

    /// Prints its complete lines. Its name precedes each, so that no checker takes one for a line of the native
    /// program.
    fn print_output(&mut self, native: &mut Process) -> SyscallResult {
        let Some(last_newline) = memchr::memrchr(b'\n', &native.kernel.companion_output) else { return Ok(()) };
        let bytes: Vec<u8> = native.kernel.companion_output.drain(..=last_newline).collect();

        for line in String::from_utf8_lossy(&bytes).lines() {
            self.add_to_report(line);
            if !line.is_empty() {
                native.print(format!("{}: {line}\n", self.name).as_bytes())?;
            }
        }
        Ok(())
    }

    fn add_to_report(&mut self, line: &str) {
        // Until it panics, each line replaces the one before.
        if !self.is_panicking && !line.is_empty() {
            self.report.clear();
        }
        self.is_panicking |= reasons::begins_crash(line);
        if self.report.len() < REPORT_BYTES_MAX {
            self.report.extend([line, "\n"]);
        }
    }

    /// Describes its end, with the reason in its output.
    fn describe(&self, ending: &Ending) -> String {
        if let Some(reason) = reasons::crash_reason(&self.report) {
            return format!("crashes: {reason}");
        }
        let Ending::Exit(code) = ending else {
            return format!("is stopped: {}", ending.describe().unwrap_or_default());
        };
        match reasons::last_line(&self.report) {
            Some(line) => format!("ends with exit code {code}; its last line: {line}"),
            None => format!("ends with exit code {code}"),
        }
    }
}
