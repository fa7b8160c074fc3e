//! Waiting for several events with `poll_oneoff`.

use super::sockets;
use crate::errno::{Answer, Errno};
use crate::kernel::process::Process;
use crate::memory::Memory;
use crate::schedule::threads::WaitFor;

/// The size of a subscription of `poll_oneoff`.
const SUBSCRIPTION_BYTES: u32 = 48;
/// The size of an event of `poll_oneoff`.
const EVENT_BYTES: u32 = 32;
/// The kind of an event of a clock. The other kinds are 1 and 2: a descriptor can be read, or written.
const CLOCK: u8 = 0;

/// An event: the value that identifies it to the program, and its kind.
type Event = (u64, u8);

/// The events that a program waits for.
pub(super) struct Wait {
    /// The time of the earliest alarm, with the value that identifies it.
    alarm: Option<(u64, u64)>,
    /// The descriptors, each with its event.
    descriptors: Vec<(u32, Event)>,
}

impl Wait {
    /// Reads the subscriptions.
    pub(super) fn new(process: &Process, memory: &Memory<'_>, wanted: u32, count: u32) -> Answer<Self> {
        if count == 0 || process.is_ending {
            return Err(Errno::Invalid.into());
        }
        let mut wait = Self { alarm: None, descriptors: Vec::new() };
        for number in 0..count {
            let at =
                number.checked_mul(SUBSCRIPTION_BYTES).and_then(|by| wanted.checked_add(by)).ok_or(Errno::Fault)?;
            let bytes = memory.read(at, SUBSCRIPTION_BYTES)?;
            let word =
                |from: usize| bytes[from..from + 8].iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
            let (user, kind) = (word(0), bytes[8]);
            // A clock or a descriptor.
            let subject = bytes[16..20].iter().rev().fold(0, |sum, byte| sum << 8 | u32::from(*byte));
            if kind != CLOCK {
                wait.descriptors.push((subject, (user, kind)));
                continue;
            }
            let until = process.clock.alarm(subject, word(24), bytes[40] & 1 != 0);
            if wait.alarm.is_none_or(|(earliest, _)| until < earliest) {
                wait.alarm = Some((until, user));
            }
        }
        Ok(wait)
    }

    /// Returns the time of the earliest alarm.
    pub(super) fn until(&self) -> u64 {
        self.alarm.map_or(u64::MAX, |(until, _)| until)
    }

    /// Returns what a thread waits for, besides that alarm.
    pub(super) fn cause(&self) -> WaitFor {
        let descriptors: Vec<_> = self.descriptors.iter().map(|(fd, (_, kind))| (*fd, *kind == 2)).collect();
        if descriptors.is_empty() { WaitFor::Time } else { WaitFor::Descriptors(descriptors) }
    }

    /// Returns the events that have happened. Files are always ready, so only clocks and connections let time pass.
    pub(super) fn happened(&self, process: &mut Process) -> Vec<Event> {
        let ready = |(fd, event): &(u32, Event)| sockets::is_ready(process, *fd, event.1 == 2).then_some(*event);
        let ready: Vec<Event> = self.descriptors.iter().filter_map(ready).collect();
        match self.alarm {
            Some((until, user)) if ready.is_empty() && until <= process.clock.now => vec![(user, CLOCK)],
            _ => ready,
        }
    }
}

/// Tells the program which events have happened.
pub(super) fn report(memory: &mut Memory<'_>, events: u32, out: u32, happened: &[Event]) -> Answer {
    for (number, (user, kind)) in (0..).zip(happened) {
        let mut event = [0; EVENT_BYTES as usize];
        event[..8].copy_from_slice(&user.to_le_bytes());
        event[10] = *kind;
        // At least one byte can be read or written.
        event[16] = u8::from(*kind != CLOCK);
        memory.write(events.wrapping_add(number * EVENT_BYTES), &event)?;
    }
    memory.put_u32(out, u32::try_from(happened.len()).map_err(|_| Errno::Fault)?)
}
