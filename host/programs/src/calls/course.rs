//! The functions by which the lab of a course reports to the [watcher](raftbox_course::Watcher).

use super::{RAFTBOX, finish, parts};
use crate::Ending;
use crate::errno::Stop;
use crate::kernel::process::Process;
use wasmtime::{Caller, Linker};

type Call<'a> = Caller<'a, Process>;

/// Defines the functions.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker
        .func_wrap(RAFTBOX, "printer", |mut caller: Call<'_>, server: u64| caller.data_mut().printer = Some(server))?;
    linker.func_wrap(RAFTBOX, "watch", |mut caller: Call<'_>, at: u32, len: u32, saved: u32, saved_len: u32| {
        let (memory, process) = parts(&mut caller);
        let [record, saved] = [memory.read(at, len), memory.read(saved, saved_len)].map(Result::unwrap_or_default);
        let is_alive = process.watcher.record(process.micros(), process.pid, record, saved);
        let answer = if process.watcher.has_found() { Err(Stop::Ended(Ending::WrongStep)) } else { Ok(()) };
        finish(answer, process).map(|_| u32::from(is_alive))
    })?;
    Ok(())
}
