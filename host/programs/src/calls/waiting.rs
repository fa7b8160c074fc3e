//! The calls in which a program waits: WASI's `poll_oneoff`, which is like `poll(2)`, and the wait for a sync.
//!
//! `poll_oneoff` gets a list of subscriptions, each for a clock or a descriptor. It returns an event for each one that
//! is ready. In a program with threads, only the calling thread waits. Otherwise the whole process does.
//!
//! ```text
//! offset   subscription, 48 bytes              offset   event, 32 bytes
//! 0        userdata                            0        the same userdata
//! 8        type: clock, read or write          10       the same type
//! 16       id of the clock, or descriptor      16       number of available bytes
//! 24       for a clock: timeout
//! 40       for a clock: 1 if that is absolute
//! ```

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

/// The layout of a subscription.
mod subscription {
    pub(super) const BYTES: u32 = 48;
    pub(super) const USERDATA: usize = 0;
    pub(super) const TYPE: usize = 8;
    pub(super) const CLOCK_OR_FD: usize = 16;
    pub(super) const TIMEOUT: usize = 24;
    pub(super) const CLOCK_FLAGS: usize = 40;
}

/// The layout of an event.
mod event {
    pub(super) const BYTES: u32 = 32;
    pub(super) const USERDATA: std::ops::Range<usize> = 0..8;
    pub(super) const TYPE: usize = 10;
    pub(super) const NBYTES: usize = 16;
}

/// Two types of subscriptions and events. Any other one counts as a read.
const EVENTTYPE_CLOCK: u8 = 0;
const EVENTTYPE_FD_WRITE: u8 = 2;
/// The flag of a clock whose timeout is a time, not a duration.
const CLOCK_ABSTIME: u8 = 1;

/// Returns the bytes of the field at an offset of a subscription.
fn field<const N: usize>(subscription: &[u8], offset: usize) -> [u8; N] {
    *subscription[offset..].first_chunk().expect("the field lies in the subscription")
}

#[derive(Clone, Copy)]
struct Event {
    /// The value that identifies it to the program.
    userdata: u64,
    kind: u8,
}

/// The events that a program waits for.
struct Subscriptions {
    /// The time of the earliest alarm, with its event.
    alarm: Option<(Nanos, Event)>,
    /// The descriptors, each with its event.
    descriptors: Vec<(Interest, Event)>,
}

impl Subscriptions {
    /// Reads the subscriptions.
    fn read(process: &Process, memory: &Memory<'_>, subscriptions_ptr: GuestPtr, count: u32) -> SyscallResult<Self> {
        // The call also fails if the program is in an endless loop, and has used up the instructions that it may run.
        if count == 0 || process.work.is_exhausted() {
            return Err(Errno::Invalid.into());
        }

        let mut subscriptions = Self { alarm: None, descriptors: Vec::new() };
        for index in 0..count {
            let offset = index.checked_mul(subscription::BYTES).ok_or(Errno::Fault)?;
            let ptr = subscriptions_ptr.checked_add(offset).ok_or(Errno::Fault)?;
            let bytes = memory.read(ptr, subscription::BYTES)?;
            let userdata = u64::from_le_bytes(field(bytes, subscription::USERDATA));
            let event = Event { userdata, kind: bytes[subscription::TYPE] };
            let clock_or_fd = u32::from_le_bytes(field(bytes, subscription::CLOCK_OR_FD));

            if event.kind == EVENTTYPE_CLOCK {
                let timeout = Nanos::new(u64::from_le_bytes(field(bytes, subscription::TIMEOUT)));
                let is_absolute = bytes[subscription::CLOCK_FLAGS] & CLOCK_ABSTIME != 0;
                let until = process.kernel.clock.alarm(clock_or_fd, timeout, is_absolute);
                if subscriptions.alarm.is_none_or(|(earliest, _)| until < earliest) {
                    subscriptions.alarm = Some((until, event));
                }
            } else {
                let interest = Interest { fd: clock_or_fd, writes: event.kind == EVENTTYPE_FD_WRITE };
                subscriptions.descriptors.push((interest, event));
            }
        }
        Ok(subscriptions)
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
    fn ready_events(&self, process: &mut Process) -> Vec<Event> {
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

/// Writes the events to `events_ptr`, and their number to `nevents_ptr`.
fn write_events(
    memory: &mut Memory<'_>,
    events_ptr: GuestPtr,
    nevents_ptr: GuestPtr,
    events: &[Event],
) -> SyscallResult {
    for (index, Event { userdata, kind }) in (0..).zip(events) {
        let mut bytes = [0; event::BYTES as usize];
        bytes[event::USERDATA].copy_from_slice(&userdata.to_le_bytes());
        bytes[event::TYPE] = *kind;
        // At least one byte can be read or written.
        bytes[event::NBYTES] = u8::from(*kind != EVENTTYPE_CLOCK);
        memory.write(events_ptr.wrapping_add(index * event::BYTES), &bytes)?;
    }
    memory.write_u32(nevents_ptr, u32::try_from(events.len()).map_err(|_| Errno::Fault)?)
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
    let subscriptions = match Subscriptions::read(process, &memory, subscriptions_ptr, count) {
        Ok(subscriptions) => subscriptions,
        Err(error) => return Ok(Err(error)),
    };

    let mut ready_events = Vec::new();
    let mut is_over = |process: &mut Process| {
        ready_events = subscriptions.ready_events(process);
        !ready_events.is_empty()
    };
    let mut result = Ok(());
    if caller.data().threads.are_used() {
        while result.is_ok() && !is_over(caller.data_mut()) {
            result = threads::block(caller, subscriptions.awaited(), subscriptions.until()).await?;
        }
    } else {
        result = wait_until(caller, subscriptions.until(), is_over).await?;
    }

    Ok(result.and_then(|()| write_events(&mut memory_and_process(caller).0, events_ptr, nevents_ptr, &ready_events)))
}

/// Waits until the disk answers a sync, and returns its result. `pending_sync` is the result of starting that sync: its
/// id, or `None` if there is nothing to wait for.
pub(super) async fn wait_for_sync(
    caller: &mut Caller<'_>,
    pending_sync: SyscallResult<Option<u64>>,
) -> wasmtime::Result<SyscallResult> {
    let Ok(Some(sync_id)) = pending_sync else { return Ok(pending_sync.map(drop)) };
    loop {
        if let Some(result) = caller.data_mut().kernel.take_sync_result(sync_id) {
            return Ok(result);
        }
        let wait_result = if caller.data().threads.are_used() {
            threads::block(caller, WaitFor::Disk(sync_id), NEVER).await?
        } else {
            end_turn(caller, NEVER).await
        };
        if wait_result.is_err() {
            return Ok(wait_result);
        }
    }
}
