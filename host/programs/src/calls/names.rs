//! Lets faults hit the lookups of host names.
//!
//! A program finds each name in `/etc/hosts`. raftbox's copy of its library then calls `look_up` with the address, as
//! if it asked a DNS server. While no answer comes, the library sleeps and asks again. So only the goroutine or the
//! thread of that lookup waits, and no wait outlasts its fault by more than one such pause.

use super::abi::{Caller, RAFTBOX};
use crate::net::tcp::Ip;
use crate::process::Process;
use raftbox_event::{LookupFailure, Resolution};
use wasmtime::Linker;

/// The pause between two questions of one lookup, in milliseconds.
const PAUSE: u16 = 100;
/// The resolvers of glibc and of Go give up after two attempts of 5 s.
const TIMEOUT: u32 = 10_000;

// The results of `look_up`. A positive one is the number of milliseconds after which the program must ask again.
const FOUND: i32 = 0;
const NOT_FOUND: i32 = -1;
const TIMED_OUT: i32 = -2;

/// Defines the function. It takes no virtual time, so a run without such a fault does not notice it.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    linker.func_wrap(RAFTBOX, "look_up", look_up)?;
    Ok(())
}

/// Answers the lookup of a name with this address. It has waited for `waited` milliseconds so far.
fn look_up(mut caller: Caller<'_>, ip: Ip, waited: u32) -> i32 {
    let Some(machine) = &mut caller.data_mut().kernel.machine else { return FOUND };
    let Some((peer, resolution)) = machine.resolution_of(ip) else { return FOUND };
    let (failure, result) = match resolution {
        Resolution::Works => return FOUND,
        Resolution::NotFound => (LookupFailure::NotFound, NOT_FOUND),
        Resolution::Timeout if waited == 0 => (LookupFailure::Waits, PAUSE.into()),
        Resolution::Timeout if waited < TIMEOUT => return PAUSE.into(),
        Resolution::Timeout => (LookupFailure::TimesOut, TIMED_OUT),
    };
    machine.note_failed_lookup(peer, failure);
    result
}
