//! The glue between wasmtime and the simulated system calls: it converts their arguments and results.
//!
//! A program runs as WebAssembly, and each system call is a function that its module imports. Such a function gets only
//! numbers, and returns one. The host's code returns a [`SyscallResult`], which one of three functions converts:
//!
//! | function | success | error |
//! |---|---|---|
//! | [`to_errno`] | 0 | the errno |
//! | [`to_value_or_errno`] | the value, such as a count of bytes | the errno, negated |
//! | [`to_sync_fd`] | a descriptor on which to wait for the disk, or 0 | the errno, negated |
//!
//! A call such as `exit` ends the program instead. It stores the reason in the process, and unwinds with a trap. The
//! macros [`with_memory`] and [`with_process`] define imports in one line each.
//!
//! To explain a failure, raftbox replays the run, and records the call stacks behind its important events. Only in
//! such a replay does a process have a `witness`, the recorder of those stacks.

use crate::ending::Ending;
use crate::errno::{SyscallError, SyscallResult};
use crate::files::Descriptor;
use crate::memory::{GuestPtr, Memory};
use crate::nanos::Nanos;
use crate::process::Process;
use raftbox_sim::stacks::CallKind;
use std::convert::identity;
use wasmparser::Payload;
use wasmtime::WasmBacktrace;

/// wasmtime's handle for the program that makes a system call. Its data is the simulated process.
pub(crate) type Caller<'a> = wasmtime::Caller<'a, Process>;

/// The module name of WASI preview 1.
pub(super) const WASI: &str = "wasi_snapshot_preview1";
/// The module name of the functions that raftbox adds.
pub(crate) const RAFTBOX: &str = "raftbox";

/// Whether a module imports this function of raftbox.
pub(super) fn has_import(module: &[u8], name: &str) -> bool {
    for payload in wasmparser::Parser::new(0).parse_all(module).flatten() {
        if let Payload::ImportSection(imports) = payload {
            return imports.into_imports().flatten().any(|import| import.module == RAFTBOX && import.name == name);
        }
    }
    false
}

/// The type of a parameter of a system call. The macros that define calls convert each raw number with it.
pub(super) trait Argument {
    /// The number that WebAssembly passes.
    type Raw;

    fn from_raw(raw: Self::Raw) -> Self;
}

/// The number that WebAssembly passes for a parameter of type `T`.
pub(super) type Raw<T> = <T as Argument>::Raw;

/// Implements [`Argument`] for each line `TYPE: RAW_TYPE => CONVERSION;`.
macro_rules! arguments {
    ($($kind:ty: $raw:ty => $convert:expr;)*) => {$(
        impl Argument for $kind {
            type Raw = $raw;

            fn from_raw(raw: $raw) -> Self {
                $convert(raw)
            }
        }
    )*};
}

arguments! {
    u32: u32 => identity;
    i32: i32 => identity;
    u64: u64 => identity;
    i64: i64 => identity;
    Nanos: u64 => Nanos::new;
    GuestPtr: u32 => GuestPtr::new;
}

/// Records the stack of a call, if the explanation of a failure needs it.
#[inline]
pub(super) fn record_stack(caller: &mut Caller<'_>, kind: CallKind) {
    // Each system call passes through here, so the rare work stays out of line.
    #[cold]
    fn record(caller: &mut Caller<'_>, kind: CallKind) {
        let Process { witness: Some(witness), kernel, .. } = caller.data() else { return };
        let witness = witness.clone();
        let event_count = kernel.machine.as_ref().map_or(0, |machine| machine.event_count());
        witness.record(caller, event_count, kind);
        witness.stacks.note_thread(caller.data().threads.running());
    }

    if wants_stacks(caller) {
        record(caller, kind);
    }
}

/// Whether a replay is now at an event whose stack it must record.
#[inline]
pub(super) fn wants_stacks(caller: &Caller<'_>) -> bool {
    caller.data().witness.as_ref().is_some_and(|witness| witness.stacks.are_wanted())
}

/// Borrows the memory of the calling program together with its process. It also records the stack, if that is wanted.
pub(crate) fn memory_and_process<'a>(caller: &'a mut Caller<'_>) -> (Memory<'a>, &'a mut Process) {
    record_stack(caller, CallKind::Direct);
    match caller.data().memory {
        Some(memory) => {
            let (bytes, process) = memory.data_and_store_mut(caller);
            (Memory(bytes), process)
        }
        None => (Memory(&mut []), caller.data_mut()),
    }
}

/// Returns the error code of a call, or the trap that ends the program.
pub(super) fn to_errno(result: SyscallResult, process: &mut Process) -> wasmtime::Result<u32> {
    // Any call can make a descriptor ready for a waiting thread.
    process.threads.needs_poll = true;

    // An error returns to the program. An exit, or the cancellation of the whole run, does not.
    let ending = match result {
        _ if process.kernel.is_cancelled() => Ending::Interrupted,
        Ok(()) => {
            assert!(
                process.kernel.files.mappings.are_fresh(process.pid),
                "a program sees each change of a mapped file"
            );
            return Ok(0);
        }
        Err(SyscallError::Failed(errno)) => return Ok(process.runtime.number(errno)),
        Err(SyscallError::Exit(code)) => Ending::Exit(code),
        Err(SyscallError::Ended(ending)) => ending,
    };

    // The trap only unwinds the program. The process keeps the reason.
    process.ending = Some(ending);
    Err(wasmtime::Error::msg("the program has ended"))
}

/// Returns the value of a call, or its errno as a negative number, or the trap that ends the program.
pub(super) fn to_value_or_errno(result: SyscallResult<u32>, process: &mut Process) -> wasmtime::Result<i32> {
    let value = *result.as_ref().unwrap_or(&0);
    let errno = to_errno(result.map(drop), process)?;
    // A number that does not fit becomes -1, so that it cannot look like a success.
    let number = if errno == 0 { i32::try_from(value) } else { i32::try_from(errno).map(|errno| -errno) };
    Ok(number.unwrap_or(-1))
}

/// Returns a descriptor that is readable when the disk has answered a sync, or 0 if there is nothing to wait for.
pub(super) fn to_sync_fd(pending_sync: SyscallResult<Option<u64>>, process: &mut Process) -> wasmtime::Result<i32> {
    // 0 means "nothing to wait for", so it must be no descriptor. A quirk keeps the behaviour of an old release.
    let min_fd = if process.kernel.quirks.sync_can_take_fd_0 { 0 } else { 1 };
    let fd = pending_sync.map(|sync_id| match sync_id {
        Some(sync_id) => process.descriptors.add_from(min_fd, Descriptor::Sync(sync_id)),
        None => 0,
    });
    to_value_or_errno(fd, process)
}

/// Returns the name of the Go test that makes the current call, if the stack shows it.
pub(super) fn running_test(caller: &Caller<'_>) -> Option<String> {
    // A function has a name such as `raft.TestElection.func1`.
    let stack = WasmBacktrace::force_capture(caller);
    let names = stack.frames().iter().filter_map(wasmtime::FrameInfo::func_name);
    let mut tests = names.filter_map(|name| name.split('.').find(|part| part.starts_with("Test") && *part != "Test"));
    tests.next().map(str::to_owned)
}

/// Defines imports of the module `raftbox`, each from one line.
///
/// ```text
/// with_memory!(linker, |process, memory|
///     to_errno unmap(ptr: GuestPtr, len: u32) => process.unmap(memory, Buffer::new(ptr, len));
/// );
/// ```
///
/// This defines the import `unmap`. The expression gives a `SyscallResult`, and the first word converts that for the
/// program: [`to_errno`], [`to_value_or_errno`] or [`to_sync_fd`].
macro_rules! with_memory {
    ($linker:expr, |$process:ident, $memory:ident| $($convert:ident $name:ident($($arg:ident: $kind:ty),*) => $result:expr;)*) => {$(
        $linker.func_wrap(RAFTBOX, stringify!($name), |mut caller: Caller<'_>, $($arg: $crate::calls::abi::Raw<$kind>),*| {
            $(let $arg: $kind = $crate::calls::abi::Argument::from_raw($arg);)*
            let (mut guest_memory, $process) = memory_and_process(&mut caller);
            let $memory = &mut guest_memory;
            let _ = &$memory; // Some calls do not use it.
            let result = $result;
            $crate::calls::census::note_new_descriptor(&mut caller);
            $convert(result, caller.data_mut())
        })?;
    )*};
}
pub(super) use with_memory;

/// Does the same for functions that need no memory. Their stacks are not recorded.
macro_rules! with_process {
    ($linker:expr, |$process:ident| $($convert:ident $name:ident($($arg:ident: $kind:ty),*) => $result:expr;)*) => {$(
        $linker.func_wrap(RAFTBOX, stringify!($name), |mut caller: Caller<'_>, $($arg: $crate::calls::abi::Raw<$kind>),*| {
            $(let $arg: $kind = $crate::calls::abi::Argument::from_raw($arg);)*
            let $process = caller.data_mut();
            let result = $result;
            $crate::calls::census::note_new_descriptor(&mut caller);
            $convert(result, caller.data_mut())
        })?;
    )*};
}
pub(super) use with_process;
