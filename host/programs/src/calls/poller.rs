//! The functions by which Go waits for many descriptors.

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

/// Returns up to `most` interests that are ready.
fn ready(process: &mut Process, most: usize) -> Vec<Interest> {
    process.poller.poll(&mut process.kernel, &mut process.descriptors, most)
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
    linker
        .func_wrap(RAFTBOX, "poll_peek", |mut caller: Caller<'_>| u32::from(!ready(caller.data_mut(), 1).is_empty()))?;
    linker.func_wrap(RAFTBOX, "poll_take", |mut caller: Caller<'_>, tokens_ptr: u32, most: u32| {
        let (mut memory, process) = memory_and_process(&mut caller);
        let mut count = 0;
        for interest in ready(process, most as usize) {
            let token = process.poller.disarm(interest) | u32::from(interest.writes);
            to_errno(memory.write_u32(GuestPtr::new(tokens_ptr).wrapping_add(4 * count), token), process)?;
            count += 1;
        }
        Ok(count)
    })?;
    linker.func_wrap_async(RAFTBOX, "poll_wait", |mut caller: Caller<'_>, (delay,): (i64,)| {
        Box::new(async move {
            let process = caller.data_mut();
            if process.work.is_exhausted() {
                return Ok(Errno::Invalid as u32);
            }
            let until = u64::try_from(delay)
                .map_or(NEVER, |delay| process.kernel.clock.alarm(MONOTONIC, Nanos::new(delay), false));
            let is_over = |process: &mut Process| {
                let wants_census = process.census.as_ref().is_some_and(|taker| taker.is_due);
                wants_census || until <= process.kernel.clock.now || !ready(process, 1).is_empty()
            };
            let result = wait_until(&mut caller, until, is_over).await?;

            let process = caller.data_mut();
            let errno = to_errno(result, process)?;
            let wants_census = process.census.as_mut().is_some_and(|taker| std::mem::take(&mut taker.is_due));
            Ok(if wants_census { CENSUS_IS_DUE } else { errno })
        })
    })?;
    Ok(())
}
