//! Delivers signals to a process, by the dispositions that it has set, as in `signal(7)`.
//!
//! WebAssembly cannot interrupt a program to run a handler. So a program that handles a signal names a pipe, which gets
//! the signal's number as one byte. A process receives its signals when it continues after a wait.

use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::{Descriptor, Descriptors};
use crate::kernel::family::SIGCHLD;
use raftbox_event::Signal;
use std::collections::BTreeSet;

const SIGHUP: u8 = 1;
const SIGINT: u8 = 2;
const SIGKILL: u8 = 9;
const SIGTERM: u8 = 15;
const SIGCONT: u8 = 18;
const SIGSTOP: u8 = 19;

// A Go program without a handler ignores all signals but these. `Kill` in `syscall.go` has the same lists.
const ENDING: [u8; 4] = [SIGHUP, SIGINT, SIGKILL, SIGTERM];
/// `SIGQUIT`, `SIGILL`, `SIGTRAP`, `SIGABRT`, `SIGBUS`, `SIGFPE`, `SIGSEGV`, `SIGSTKFLT` and `SIGSYS`.
const CRASHING: [u8; 9] = [3, 4, 5, 6, 7, 8, 11, 16, 31];
/// The others are `SIGTSTP`, `SIGTTIN` and `SIGTTOU`.
const STOPPING: [u8; 4] = [SIGSTOP, 20, 21, 22];

/// Returns the number that Linux has for a signal of the simulator.
pub(super) fn number(signal: Signal) -> u8 {
    match signal {
        Signal::Terminate => SIGTERM,
        Signal::Kill => SIGKILL,
    }
}

/// The reaction to a signal.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Disposition {
    #[default]
    Default,
    Ignore,
    /// The process wants a byte in the pipe with this descriptor.
    Write(u32),
}

#[derive(Default)]
pub(crate) struct Signals {
    pub(crate) on_sigterm: Disposition,
    pub(crate) on_others: Disposition,
    ignored: BTreeSet<u8>,
    /// Whether the program has ever asked for SIGCHLD. Otherwise the end of a child does not wake it.
    has_child_handler: bool,
    /// `Some` while the process is stopped, with the signals that it gets after SIGCONT.
    held: Option<Vec<u8>>,
}

impl Signals {
    /// Sets whether the program ignores a signal. A program also calls this, with `false`, when it installs a handler.
    pub(crate) fn ignore(&mut self, signal: u8, ignores: bool) {
        self.has_child_handler |= signal == SIGCHLD;
        if ignores {
            self.ignored.insert(signal);
        } else {
            self.ignored.remove(&signal);
        }
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.held.is_some()
    }

    /// Delivers a signal. The error ends the program, or fails the call in which it waits.
    pub(super) fn deliver(&mut self, signal: u8, descriptors: &mut Descriptors) -> SyscallResult {
        if signal == SIGCONT {
            for held_signal in self.held.take().unwrap_or_default() {
                self.deliver(held_signal, descriptors)?;
            }
        }

        let disposition = match (signal, &mut self.held) {
            (SIGKILL, _) | (SIGSTOP, None) => Disposition::Default,
            (_, Some(held)) => {
                if !STOPPING.contains(&signal) {
                    held.push(signal);
                }
                return Ok(());
            }
            (SIGTERM, _) => self.on_sigterm,
            (SIGCHLD, _) if !self.has_child_handler => Disposition::Ignore,
            _ if self.ignored.contains(&signal) => Disposition::Ignore,
            _ => self.on_others,
        };

        match disposition {
            Disposition::Default if ENDING.contains(&signal) => {
                return Err(SyscallError::Exit(128 + u32::from(signal)));
            }
            // The wait fails, so Go prints its goroutines and exits.
            Disposition::Default if CRASHING.contains(&signal) => return Err(Errno::Interrupted.into()),
            Disposition::Default if STOPPING.contains(&signal) => self.held = Some(Vec::new()),
            Disposition::Default | Disposition::Ignore => {}
            Disposition::Write(fd) => {
                if let Ok(Descriptor::Pipe(end)) = descriptors.get(fd) {
                    // If the pipe is full, the program has a signal to read already.
                    drop(end.write(&[signal]));
                }
            }
        }
        Ok(())
    }
}
