//! The reactions of a process to signals.

use crate::errno::{Answer, Stop};
use crate::files::{Descriptor, Descriptors};
use raftbox_event::Signal;

const SIGKILL: u8 = 9;
const SIGTERM: u8 = 15;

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
    Exit,
    Ignore,
    /// The process wants a byte in the pipe with this descriptor.
    Write(u32),
}

#[derive(Default)]
pub(crate) struct Signals {
    pub(crate) on_sigterm: Disposition,
    pub(crate) on_others: Disposition,
}

impl Signals {
    pub(super) fn deliver(&self, signal: u8, descriptors: &mut Descriptors) -> Answer {
        let disposition = match signal {
            SIGTERM => self.on_sigterm,
            SIGKILL => Disposition::Exit,
            _ => self.on_others,
        };
        match disposition {
            Disposition::Exit => return Err(Stop::Exit(128 + u32::from(signal))),
            Disposition::Ignore => {}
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
