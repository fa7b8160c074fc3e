//! The settings by which the runtime of Go or Rust changes the results of its system calls. Each process has its own.
//!
//! A read of the virtual clock usually moves it a little, so that code seems to take time. Two settings make a read
//! leave the clock as it is.

use crate::clock::WALL;
use crate::errno::Errno;
use crate::kernel::Kernel;
use crate::nanos::Nanos;

#[derive(Default)]
pub(crate) struct Runtime {
    /// Whether it gets Linux's numbers of errors instead of those of WASI.
    pub(crate) has_linux_errors: bool,
    /// Whether reads of the date leave the clock as it is. Loggers in Rust read it and timers do not, so logging
    /// changes no run.
    pub(crate) peeks_at_date: bool,
    /// Whether the next read leaves the clock as it is, because Go's scheduler makes it only for a switch that raftbox
    /// has forced.
    pub(crate) is_switching: bool,
    /// The rights of the next file or folder that it creates, if it says so.
    pub(crate) create_mode: Option<u16>,
}

impl Runtime {
    /// Returns the number by which this program knows an error.
    pub(crate) fn number(&self, errno: Errno) -> u32 {
        if self.has_linux_errors { errno.linux_number() } else { errno as u32 }
    }

    /// Returns the time that a clock shows.
    pub(crate) fn read_clock(&mut self, kernel: &mut Kernel, clock: u32) -> Nanos {
        let peeked = if self.peeks_at_date && clock == WALL { kernel.clock.peek(false) } else { None };
        let now = match peeked {
            Some(now) => now,
            None if std::mem::take(&mut self.is_switching) => kernel.clock.now,
            None => kernel.read_clock(),
        };
        kernel.clock.skew.reading(clock, now)
    }
}
