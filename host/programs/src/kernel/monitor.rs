//! The interface by which a caller follows a test while it runs. The machine passes reports on as bytes, and never decodes them.

use raftbox_event::Micros;
use std::any::Any;

/// Takes the reports of a test and of the programs that it starts. Times count from the start of the test.
pub trait Monitor: Any + Send {
    /// Takes a report of a process, with its attachment. Returns the answer for the process.
    fn report(&mut self, now: Micros, pid: u32, report: &[u8], attachment: &[u8]) -> bool;
    /// Whether the test must end. The machine asks after each report.
    fn stops(&self) -> bool;
    /// Takes a label for the next output of a process.
    fn label(&mut self, pid: u32, label: u64);
    /// Takes output of a process.
    fn printed(&mut self, now: Micros, pid: u32, bytes: &[u8]);
}
