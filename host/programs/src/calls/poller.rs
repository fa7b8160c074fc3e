//! The calls behind Go's network poller, which work like `epoll` with `EPOLLONESHOT`. `netpoll.go` makes them.
//!
//! An [`Interest`] is a descriptor with a direction: reading or writing. The process's `Poller` keeps them.
//!
//! ```text
//! poll_add(fd)                  registers a descriptor
//! poll_arm(fd, writes, token)   a goroutine begins to wait; the token identifies it to Go
//! poll_peek()                   whether an armed interest is ready
//! poll_wait(timeout)            waits until one is ready
//! poll_take(tokens, max_count)  disarms the ready interests, and returns their tokens
//! poll_forget(fd)               unregisters a descriptor
//! ```

use super::abi::{Caller, RAFTBOX, memory_and_process, to_errno, with_process};
use super::census::CENSUS_IS_DUE;
use super::yielding::wait_until;
use crate::clock::{MONOTONIC, NEVER};
use crate::errno::Errno;
use crate::files::Interest;
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::process::Process;
use wasmtime::Linker;

/// Returns up to `max_count` armed interests that are ready.
fn ready_interests(process: &mut Process, max_count: usize) -> Vec<Interest> {
    process.poller.poll(&mut process.kernel, &mut process.descriptors, max_count)
}

fn is_any_ready(process: &mut Process) -> bool {
    !ready_interests(process, 1).is_empty()
}

/// Writes the tokens of the ready interests, and returns their number. The lowest bit of each is 1 for a write.
fn poll_take(mut caller: Caller<'_>, tokens_ptr: u32, max_count: u32) -> wasmtime::Result<u32> {
    let (mut memory, process) = memory_and_process(&mut caller);
    let mut count = 0;
    for interest in ready_interests(process, max_count as usize) {
        let token = process.poller.disarm(interest) | u32::from(interest.writes);
        to_errno(memory.write_u32(GuestPtr::new(tokens_ptr).wrapping_add(4 * count), token), process)?;
        count += 1;
    }
    Ok(count)
}

/// Waits until an interest is ready, or until a timeout that is not negative. Returns an errno.
///
/// Go's runtime is idle here. So the result can also be [`CENSUS_IS_DUE`], which asks it to report its goroutines.
async fn poll_wait(caller: &mut Caller<'_>, timeout_nanos: i64) -> wasmtime::Result<u32> {
    // The program has used up the instructions that it may run without a wait. This error ends its endless loop.
    let process = caller.data_mut();
    if process.work.is_exhausted() {
        return Ok(Errno::Invalid as u32);
    }

    let until = match u64::try_from(timeout_nanos) {
        Ok(nanos) => process.kernel.clock.alarm(MONOTONIC, Nanos::new(nanos), false),
        Err(_) => NEVER,
    };
    let is_over = |process: &mut Process| {
        let wants_census = process.census.as_ref().is_some_and(|taker| taker.is_due);
        wants_census || until <= process.kernel.clock.now || is_any_ready(process)
    };
    let result = wait_until(caller, until, is_over).await?;

    let process = caller.data_mut();
    let errno = to_errno(result, process)?;
    let wants_census = process.census.as_mut().is_some_and(|taker| std::mem::take(&mut taker.is_due));
    Ok(if wants_census { CENSUS_IS_DUE } else { errno })
}

/// Defines the functions of `netpoll.go`.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    with_process!(linker, |process| to_errno poll_add(fd: u32) => process.poller.add(&mut process.descriptors, fd););
    linker.func_wrap(RAFTBOX, "poll_arm", |mut caller: Caller<'_>, fd: u32, writes: u32, token: u32| {
        let Process { poller, descriptors, .. } = caller.data_mut();
        poller.arm(descriptors, Interest { fd, writes: writes != 0 }, token);
    })?;
    linker.func_wrap(RAFTBOX, "poll_forget", |mut caller: Caller<'_>, fd: u32| {
        let Process { poller, descriptors, .. } = caller.data_mut();
        poller.forget(descriptors, fd);
    })?;
    linker.func_wrap(RAFTBOX, "poll_peek", |mut caller: Caller<'_>| u32::from(is_any_ready(caller.data_mut())))?;
    linker.func_wrap(RAFTBOX, "poll_take", poll_take)?;
    linker.func_wrap_async(RAFTBOX, "poll_wait", |mut caller: Caller<'_>, (timeout_nanos,): (i64,)| {
        Box::new(async move { poll_wait(&mut caller, timeout_nanos).await })
    })?;
    Ok(())
}
