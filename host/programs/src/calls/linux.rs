//! Calls that Linux has and WASI lacks, for Go and Rust: rights of files, pipes, and SIGTERM.

use super::{RAFTBOX, finish};
use crate::errno::{Answer, Errno};
use crate::files::{Descriptor, NodeId};
use crate::pipes::PipeEnd;
use crate::process::{OnSigterm, Process};
use wasmtime::{Caller, Linker};

/// The bits that `chmod` can set.
const MODE: u32 = 0o7777;

/// Returns the node with an inode number, as programs see it.
fn node(process: &Process, inode: u64) -> Answer<NodeId> {
    let node = usize::try_from(inode).ok().and_then(|inode| inode.checked_sub(1));
    Ok(node.filter(|node| process.files.has(*node)).ok_or(Errno::NoEntry)?)
}

fn bits(mode: u32) -> u16 {
    u16::try_from(mode & MODE).expect("the mask has 12 bits")
}

fn set_mode(process: &mut Process, inode: u64, mode: u32) -> Answer {
    let node = node(process, inode)?;
    process.set_mode(node, None, bits(mode))
}

/// Returns the descriptors of a new pipe: the one to read from, and above 32 bits the one to write to.
fn pipe(process: &mut Process) -> u64 {
    let [reader, writer] = PipeEnd::pair().map(|end| u64::from(process.descriptors.add(Descriptor::Pipe(end.into()))));
    writer << 32 | reader
}

/// Defines the functions.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "mode", |caller: Caller<'_, Process>, inode: u64| {
        let process = caller.data();
        node(process, inode).map_or(0o600, |node| u32::from(process.files.node(node).mode))
    })?;
    linker.func_wrap(RAFTBOX, "set_mode", |mut caller: Caller<'_, Process>, inode: u64, mode: u32| {
        let answer = set_mode(caller.data_mut(), inode, mode);
        finish(answer, caller.data_mut())
    })?;
    linker.func_wrap(RAFTBOX, "create_mode", |mut caller: Caller<'_, Process>, mode: u32| {
        caller.data_mut().create_mode = Some(bits(mode));
    })?;
    linker.func_wrap(RAFTBOX, "pipe", |mut caller: Caller<'_, Process>| pipe(caller.data_mut()))?;
    linker.func_wrap(RAFTBOX, "on_signals", |mut caller: Caller<'_, Process>, fd: u32| {
        caller.data_mut().on_signals = Some(fd);
    })?;
    linker.func_wrap(RAFTBOX, "on_sigterm", |mut caller: Caller<'_, Process>, how: u32| {
        caller.data_mut().on_sigterm = match how {
            0 => OnSigterm::Exit,
            1 => OnSigterm::Ignore,
            fd => OnSigterm::Write(fd),
        };
    })?;
    Ok(())
}
