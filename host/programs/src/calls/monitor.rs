//! The calls by which a test reports to its [monitor](crate::Monitor): code of the host that follows the running test.
//!
//! For example, the tests of a course's Raft assignment report each RPC, and their monitor checks the rules of Raft.
//! raftbox passes on the bytes of a report and the answer; only the test and its monitor know their meaning.

use super::abi::{Caller, RAFTBOX, has_import, memory_and_process, to_errno};
use crate::memory::GuestPtr;
use crate::process::Process;
use wasmtime::Linker;

/// The name of the function that sends a report.
const REPORT: &str = "watch";

/// Whether a module sends reports to a monitor.
#[must_use]
pub fn has_reports(module: &[u8]) -> bool {
    has_import(module, REPORT)
}

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "printer", label_next_output)?;
    linker.func_wrap(RAFTBOX, REPORT, report)?;
    Ok(())
}

/// Tells the monitor who prints the next output of this process.
fn label_next_output(mut caller: Caller<'_>, label: u64) {
    let Process { kernel, pid, .. } = caller.data_mut();
    if let Some(monitor) = &mut kernel.monitor {
        monitor.label(*pid, label);
    }
}

/// Passes a report to the monitor, and returns its answer as 1 or 0. Traps if the monitor ends the test.
fn report(
    mut caller: Caller<'_>,
    report_ptr: u32,
    report_len: u32,
    attachment_ptr: u32,
    attachment_len: u32,
) -> wasmtime::Result<u32> {
    let (memory, process) = memory_and_process(&mut caller);
    let report = memory.read(GuestPtr::new(report_ptr), report_len).unwrap_or_default();
    let attachment = memory.read(GuestPtr::new(attachment_ptr), attachment_len).unwrap_or_default();

    let result = process.kernel.report(process.pid, report, attachment);
    let answer = result == Ok(true);
    to_errno(result.map(drop), process)?;
    Ok(u32::from(answer))
}
