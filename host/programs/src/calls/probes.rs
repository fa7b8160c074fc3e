//! Defines the import that [probes](crate::probes) call: the calls that a debugger inserts before each statement.
//!
//! The host passes each call to the debugger's inspector, which can read the program's memory. The probe must not
//! change the run. So the host then gives back its *fuel*, wasmtime's count of the instructions that it has run.

use super::abi::{Caller, RAFTBOX};
use crate::clock::START;
use crate::ending::Ending;
use crate::probes::{ProbeCall, Reply};
use crate::process::Process;
use raftbox_sim::engine::wasmtime::PROBE_IMPORT;
use wasmtime::{Error, Linker};

pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(
        RAFTBOX,
        PROBE_IMPORT,
        |mut caller: Caller<'_>, number: u32, probe_fuel: u32, first: u64, second: u64, third: u64| {
            let process = caller.data();
            let (Some(attached), Some(memory)) = (&process.inspector, process.memory) else {
                return Err(Error::msg("the program has probes, and no debugger"));
            };

            let reply = attached.inspector.probe(&ProbeCall {
                number,
                operands: [first, second, third],
                process: attached.process,
                thread: process.threads.running(),
                elapsed: process.kernel.clock.now.saturating_sub(START),
                event_count: process.kernel.machine.as_ref().map_or(0, |machine| machine.event_count()),
                memory: memory.data(&caller),
            });
            if reply == Reply::End {
                caller.data_mut().ending = Some(Ending::Interrupted);
                return Err(Error::msg("the debugger has seen enough"));
            }

            let unused_fuel = caller.get_fuel()?;
            caller.set_fuel(unused_fuel + u64::from(probe_fuel))?;
            Ok(u32::from(reply == Reply::PassLocals))
        },
    )?;
    Ok(())
}
