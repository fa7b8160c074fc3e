//! The functions that only Rust calls: two of WASI 0.2, which its standard library calls without its C library, and one for `poll`.

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno};
use crate::files::Descriptor;
use crate::memory::GuestPtr;
use crate::process::Process;
use wasmtime::{Extern, Linker, Module, Trap, UnknownImportError, WasmBacktrace};

/// The export that allocates memory in a program for WASI 0.2.
const ALLOCATE: &str = "cabi_realloc";

/// Copies bytes to new memory of the program. Returns their address and `count`, as WASI 0.2 encodes a list.
async fn give(caller: &mut Caller<'_>, bytes: &[u8], count: usize) -> wasmtime::Result<Vec<u8>> {
    let allocate = caller.get_export(ALLOCATE).and_then(Extern::into_func);
    let allocate = allocate.ok_or_else(|| wasmtime::Error::msg("the program cannot allocate memory"))?;
    let allocate = allocate.typed::<(u32, u32, u32, u32), u32>(&*caller)?;
    let address = allocate.call_async(&mut *caller, (0, 0, 4, u32::try_from(bytes.len())?)).await?;
    write(caller, GuestPtr::new(address), bytes)?;
    Ok([address.to_le_bytes(), u32::try_from(count)?.to_le_bytes()].concat())
}

fn write(caller: &mut Caller<'_>, ptr: GuestPtr, bytes: &[u8]) -> wasmtime::Result<()> {
    let (mut memory, process) = memory_and_process(caller);
    match to_errno(memory.write(ptr, bytes), process)? {
        0 => Ok(()),
        _ => Err(wasmtime::Error::msg("an address lies outside the memory")),
    }
}

async fn arguments(caller: &mut Caller<'_>, result_ptr: GuestPtr) -> wasmtime::Result<()> {
    let (args, mut list) = (caller.data().arguments.args.clone(), Vec::new());
    for arg in &args {
        let text = arg.strip_suffix(b"\0").unwrap_or(arg);
        list.extend(give(caller, text, text.len()).await?);
    }
    let list = give(caller, &list, args.len()).await?;
    write(caller, result_ptr, &list)
}

fn has_hung_up(Process { kernel, descriptors, .. }: &mut Process, fd: u32) -> bool {
    let Ok(&mut Descriptor::Socket(socket)) = descriptors.get(fd) else { return false };
    kernel.network().0.stack().is_ok_and(|stack| stack.has_hung_up(socket))
}

/// Whether a module is a Rust program.
pub(crate) fn is_rust(module: &Module) -> bool {
    module.get_export(ALLOCATE).is_some()
}

/// Returns the limit of raftbox that has stopped a Rust program. On Linux it would go on, so the run has no result.
pub(crate) fn limit(module: &Module, error: &wasmtime::Error) -> Option<String> {
    if let Some(missing) = error.downcast_ref::<UnknownImportError>() {
        return Some(format!("the program calls the C function `{}`, which raftbox lacks", missing.name()));
    }
    // The linker replaces such a call by a function that traps.
    let top = error.downcast_ref::<WasmBacktrace>()?.frames().first()?.func_name()?;
    let has_wrong_type = top.starts_with("signature_mismatch:") || error.downcast_ref() == Some(&Trap::BadSignature);
    (has_wrong_type && is_rust(module))
        .then(|| "the program calls a function with other types than it has, which WebAssembly cannot do".into())
}

/// Defines the functions in the versions that a Rust program imports. Other unknown functions trap when they are called: the
/// linker leaves every missing function of the C library to the host.
pub(crate) fn define(linker: &mut Linker<Process>, module: &Module) -> wasmtime::Result<()> {
    if !is_rust(module) {
        return Ok(());
    }
    linker.allow_shadowing(true);
    linker.func_wrap(RAFTBOX, "has_hung_up", |mut caller: Caller<'_>, fd: u32| {
        u32::from(has_hung_up(caller.data_mut(), fd))
    })?;
    for (interface, name) in module.imports().map(|import| (import.module(), import.name())) {
        match (interface.split_once("@0.2.").map(|(interface, _)| interface), name) {
            (Some("wasi:cli/environment"), "get-arguments") => {
                linker.func_wrap_async(interface, name, |mut caller: Caller<'_>, (result_ptr,): (u32,)| {
                    Box::new(async move { arguments(&mut caller, GuestPtr::new(result_ptr)).await })
                })?;
            }
            (Some("wasi:random/insecure-seed"), "insecure-seed") => {
                linker.func_wrap(interface, name, |mut caller: Caller<'_>, result_ptr: u32| {
                    let mut seed = [0; 16];
                    caller.data_mut().choices.fill(&mut seed);
                    write(&mut caller, GuestPtr::new(result_ptr), &seed)
                })?;
            }
            _ => {}
        }
    }
    linker.define_unknown_imports_as_traps(module)
}
