//! The interface of a *monitor*: code of the host that follows a test while it runs, and can end it.
//!
//! For example, the Raft lab of a course reports each RPC, and its monitor checks the rules of Raft. The machine passes
//! such reports on as bytes, and never decodes them. `Program::run_monitored` runs a test with a monitor.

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
