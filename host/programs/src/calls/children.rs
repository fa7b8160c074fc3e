//! The functions by which a Go test starts programs, and waits for them. `host/toolchain/go/children.go` describes them.

use super::abi::{Caller, RAFTBOX, finish, finish_opening, parts};
use crate::errno::{Answer, Errno};
use crate::process::Process;
use crate::settings::Arguments;
use std::collections::BTreeSet;
use wasmtime::Linker;

fn start(process: &mut Process, text: &[u8], arguments: u32, streams: [u32; 3]) -> Answer<u32> {
    let text = String::from_utf8_lossy(text);
    let mut words = text.split_terminator('\0');
    let (path, mut names) = (words.next().ok_or(Errno::Invalid)?, BTreeSet::new());
    let args = Vec::from_iter(words.by_ref().take(arguments as usize));
    let variables = words.filter_map(|word| word.split_once('=')).filter(|(name, _)| names.insert(*name));
    process.start_child(path, Arguments::new(&args, &Vec::from_iter(variables)), streams)
}

/// Defines the functions.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "process_id", |caller: Caller<'_>| caller.data().pid)?;
    linker.func_wrap(RAFTBOX, "has_program", |mut caller: Caller<'_>, at: u32, len: u32| {
        let (memory, process) = parts(&mut caller);
        u32::from(memory.text(at, len).is_ok_and(|path| process.kernel.family.find(path).is_some()))
    })?;
    linker.func_wrap(
        RAFTBOX,
        "start_process",
        |mut caller: Caller<'_>, at: u32, len: u32, arguments: u32, input: u32, output: u32, errors: u32| {
            let (memory, process) = parts(&mut caller);
            let pid = memory.read(at, len).and_then(|text| start(process, text, arguments, [input, output, errors]));
            finish_opening(pid, process)
        },
    )?;
    linker.func_wrap(RAFTBOX, "process_exit", |mut caller: Caller<'_>, pid: u32| {
        let process = caller.data_mut();
        finish_opening(process.kernel.family.exit_pipe(pid).map(|pipe| process.descriptors.add(pipe)), process)
    })?;
    linker.func_wrap(RAFTBOX, "process_status", |mut caller: Caller<'_>, pid: u32| {
        finish_opening(caller.data_mut().kernel.family.status(pid), caller.data_mut())
    })?;
    linker.func_wrap(RAFTBOX, "signal_process", |mut caller: Caller<'_>, pid: u32, signal: u32| {
        finish(caller.data_mut().kernel.family.signal(pid, signal.to_le_bytes()[0]), caller.data_mut())
    })?;
    Ok(())
}
