//! Waiting for several events with `poll_oneoff`, and for the disk.

use super::abi::{Caller, memory_and_process};
use super::threads;
use super::yielding::{end_turn, wait_until};
use crate::clock::NEVER;
use crate::errno::{Errno, SyscallResult};
use crate::files::Interest;
use crate::memory::{GuestPtr, Memory};
use crate::nanos::Nanos;
use crate::process::Process;
use crate::schedule::threads::WaitFor;

/// The size of a subscription of `poll_oneoff`.
const SUBSCRIPTION_BYTES: u32 = 48;
/// The size of an event of `poll_oneoff`.
const EVENT_BYTES: u32 = 32;
/// The kind of an event of a clock. The other kinds are 1 and 2: a descriptor can be read, or written.
const CLOCK: u8 = 0;

#[derive(Clone, Copy)]
struct Event {
    /// The value that identifies it to the program.
    user: u64,
    kind: u8,
}

/// The events that a program waits for.
struct Wait {
    /// The time of the earliest alarm, with its event.
    alarm: Option<(Nanos, Event)>,
    /// The descriptors, each with its event.
    descriptors: Vec<(Interest, Event)>,
}

impl Wait {
    /// Reads the subscriptions.
    fn new(process: &Process, memory: &Memory<'_>, subscriptions_ptr: GuestPtr, count: u32) -> SyscallResult<Self> {
        if count == 0 || process.work.is_exhausted() {
            return Err(Errno::Invalid.into());
        }
        let mut wait = Self { alarm: None, descriptors: Vec::new() };
        for number in 0..count {
            let ptr = number
                .checked_mul(SUBSCRIPTION_BYTES)
                .and_then(|by| subscriptions_ptr.checked_add(by))
                .ok_or(Errno::Fault)?;
            let bytes = memory.read(ptr, SUBSCRIPTION_BYTES)?;
            let word =
                |from: usize| bytes[from..from + 8].iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
            let (user, kind) = (word(0), bytes[8]);
            // The id of the clock, or the number of the descriptor.
            let subject = bytes[16..20].iter().rev().fold(0, |sum, byte| sum << 8 | u32::from(*byte));
            if kind != CLOCK {
                wait.descriptors.push((Interest { fd: subject, writes: kind == 2 }, Event { user, kind }));
                continue;
            }
            let until = process.kernel.clock.alarm(subject, Nanos::new(word(24)), bytes[40] & 1 != 0);
            if wait.alarm.is_none_or(|(earliest, _)| until < earliest) {
                wait.alarm = Some((until, Event { user, kind }));
            }
        }
        Ok(wait)
    }

    /// Returns the time of the earliest alarm.
    fn until(&self) -> Nanos {
        self.alarm.map_or(NEVER, |(until, _)| until)
    }

    /// Returns what a thread waits for, besides that alarm.
    fn awaited(&self) -> WaitFor {
        let descriptors: Vec<_> = self.descriptors.iter().map(|(interest, _)| *interest).collect();
        if descriptors.is_empty() { WaitFor::Time } else { WaitFor::Descriptors(descriptors) }
    }

    /// Returns the events that have happened. Files are always ready, so only clocks and connections let time pass.
    fn happened(&self, process: &mut Process) -> Vec<Event> {
        let ready = |(interest, event): &(Interest, Event)| {
            process.kernel.is_ready(&mut process.descriptors, *interest).then_some(*event)
        };
        let ready: Vec<Event> = self.descriptors.iter().filter_map(ready).collect();
        match self.alarm {
            Some((until, event)) if ready.is_empty() && until <= process.kernel.clock.now => vec![event],
            _ => ready,
        }
    }
}

/// Tells the program which events have happened.
fn report(memory: &mut Memory<'_>, events_ptr: GuestPtr, nevents_ptr: GuestPtr, happened: &[Event]) -> SyscallResult {
    for (number, Event { user, kind }) in (0..).zip(happened) {
        let mut event = [0; EVENT_BYTES as usize];
        event[..8].copy_from_slice(&user.to_le_bytes());
        event[10] = *kind;
        // At least one byte can be read or written.
        event[16] = u8::from(*kind != CLOCK);
        memory.write(events_ptr.wrapping_add(number * EVENT_BYTES), &event)?;
    }
    memory.write_u32(nevents_ptr, u32::try_from(happened.len()).map_err(|_| Errno::Fault)?)
}

/// Waits for the first of several events.
pub(super) async fn poll_oneoff(
    caller: &mut Caller<'_>,
    subscriptions_ptr: GuestPtr,
    events_ptr: GuestPtr,
    count: u32,
    nevents_ptr: GuestPtr,
) -> wasmtime::Result<SyscallResult> {
    let (memory, process) = memory_and_process(caller);
    let (wait, mut happened) = match Wait::new(process, &memory, subscriptions_ptr, count) {
        Ok(wait) => (wait, Vec::new()),
        Err(error) => return Ok(Err(error)),
    };
    let mut is_over = |process: &mut Process| {
        happened = wait.happened(process);
        !happened.is_empty()
    };
    let mut result = Ok(());
    if caller.data().threads.are_used() {
        while result.is_ok() && !is_over(caller.data_mut()) {
            result = threads::block(caller, wait.awaited(), wait.until()).await?;
        }
    } else {
        result = wait_until(caller, wait.until(), is_over).await?;
    }
    Ok(result.and_then(|()| report(&mut memory_and_process(caller).0, events_ptr, nevents_ptr, &happened)))
}

/// Waits for the answer of the disk with this number, if there is one to wait for.
pub(super) async fn wait_for_sync(
    caller: &mut Caller<'_>,
    number: SyscallResult<Option<u64>>,
) -> wasmtime::Result<SyscallResult> {
    let Ok(Some(number)) = number else { return Ok(number.map(drop)) };
    loop {
        if let Some(result) = caller.data_mut().kernel.take_sync_result(number) {
            return Ok(result);
        }
        let waited = match caller.data().threads.are_used() {
            true => threads::block(caller, WaitFor::Disk(number), NEVER).await?,
            false => end_turn(caller, NEVER).await,
        };
        if waited.is_err() {
            return Ok(waited);
        }
    }
}
