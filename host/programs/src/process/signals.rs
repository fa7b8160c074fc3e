//! The reactions of a process to signals.

use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::{Descriptor, Descriptors};
use crate::kernel::family::SIGCHLD;
use raftbox_event::Signal;
use std::collections::BTreeSet;

const SIGKILL: u8 = 9;
const SIGTERM: u8 = 15;
const SIGCONT: u8 = 18;
const SIGSTOP: u8 = 19;
/// The signals that end, crash and stop a Go program without a handler. It ignores the others. `Kill` in `syscall.go` has the same lists.
const ENDING: [u8; 4] = [1, 2, SIGKILL, SIGTERM];
const CRASHING: [u8; 9] = [3, 4, 5, 6, 7, 8, 11, 16, 31];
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
    /// The signals that wait for SIGCONT, while the process is stopped.
    held: Option<Vec<u8>>,
}

impl Signals {
    pub(crate) fn ignore(&mut self, signal: u8, ignores: bool) {
        self.has_child_handler |= signal == SIGCHLD;
        _ = if ignores { self.ignored.insert(signal) } else { self.ignored.remove(&signal) };
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.held.is_some()
    }

    pub(super) fn deliver(&mut self, signal: u8, descriptors: &mut Descriptors) -> SyscallResult {
        if signal == SIGCONT {
            self.held.take().into_iter().flatten().try_for_each(|held| self.deliver(held, descriptors))?;
        }
        let disposition = match (signal, &mut self.held) {
            (SIGKILL, _) | (SIGSTOP, None) => Disposition::Default,
            (_, Some(held)) => {
                held.extend((!STOPPING.contains(&signal)).then_some(signal));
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
