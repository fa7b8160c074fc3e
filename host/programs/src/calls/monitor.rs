//! The functions by which a test reports to its [monitor](crate::Monitor).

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
    linker.func_wrap(RAFTBOX, "printer", |mut caller: Caller<'_>, label: u64| {
        let Process { kernel, pid, .. } = caller.data_mut();
        kernel.monitor.iter_mut().for_each(|monitor| monitor.label(*pid, label));
    })?;
    linker.func_wrap(
        RAFTBOX,
        REPORT,
        |mut caller: Caller<'_>, report_ptr: u32, report_len: u32, attachment_ptr: u32, attachment_len: u32| {
            let (memory, process) = memory_and_process(&mut caller);
            let [report, attachment] = [
                memory.read(GuestPtr::new(report_ptr), report_len),
                memory.read(GuestPtr::new(attachment_ptr), attachment_len),
            ]
            .map(Result::unwrap_or_default);
            let result = process.kernel.report(process.pid, report, attachment);
            let is_yes = result == Ok(true);
            to_errno(result.map(drop), process).map(|_| u32::from(is_yes))
        },
    )?;
    Ok(())
}
