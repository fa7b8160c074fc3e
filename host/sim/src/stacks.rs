//! Finds the call stacks behind chosen events of a run. It repeats the run, and the engine records stacks in the steps of these events.

use crate::engine::{Abort, Engine};
use crate::simulation::{RecordedStep, world_for_events};
use crate::world::turn::Turn;
use raftbox_event::datagram::Packet;
use raftbox_event::{Effect, Event, EventNumber, Micros};
use raftbox_observe::source::{FileRead, Frame, Sources, Stack, Waiter};
use raftbox_scenario::plan::Header;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The events that a call can have caused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallKind {
    /// The events up to the next call.
    Direct,
    /// The packets with these bytes, which leave at the end of the turn.
    Send(Vec<u8>),
    /// The end of the program.
    Exit,
    /// No event. It is a call into a library, which can send or write later, in another goroutine or thread.
    Library,
    /// No event. It starts or wakes these threads, which can do the work for it.
    Wake(Vec<u32>),
}

struct Call {
    /// The number of events in the step before it.
    before: usize,
    kind: CallKind,
    /// The address of its goroutine, in Go.
    goroutine: Option<u64>,
    /// The number of its thread, in Rust.
    thread: u32,
    frames: Vec<Frame>,
}

/// The stacks of one step. An engine fills a clone.
#[derive(Clone, Default)]
pub struct Stacks {
    are_wanted: Arc<AtomicBool>,
    calls: Arc<Mutex<Vec<Call>>>,
    /// The goroutines or threads that are blocked after the step, if they are wanted.
    waiters: Arc<Mutex<Option<Vec<Waiter>>>>,
    reads: Arc<Mutex<Vec<FileRead>>>,
}

/// The events of a run, from its start.
pub type Events<'a> = Box<dyn Iterator<Item = (Micros, Event<'a>)> + 'a>;

/// A run, and the numbers of the events whose stacks are wanted.
pub struct Wanted<'a> {
    /// The header of the run.
    pub header: &'a Header,
    /// Returns its events.
    pub events: &'a dyn Fn() -> Events<'a>,
    /// The numbers of the events. The number of a cause asks for the goroutines or threads that are blocked after its turn.
    pub numbers: BTreeSet<EventNumber>,
}

/// The wanted stacks, or `None` if the repeated run has other events.
pub type Found = Option<Sources>;

impl Stacks {
    fn calls(&self) -> MutexGuard<'_, Vec<Call>> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the list for the goroutines or threads that are blocked after the current step. It is `None` unless they are wanted.
    pub fn waiters(&self) -> MutexGuard<'_, Option<Vec<Waiter>>> {
        self.waiters.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the current step has a wanted event.
    #[must_use]
    pub fn are_wanted(&self) -> bool {
        self.are_wanted.load(Ordering::Relaxed)
    }

    /// Adds a call. `before` is the number of events that its step has had so far.
    pub fn add(&self, before: usize, kind: CallKind, goroutine: Option<u64>, frames: Vec<Frame>) {
        self.calls().push(Call { before, kind, goroutine, thread: 0, frames });
    }

    /// Notes the thread of the last call.
    pub fn note_thread(&self, thread: u32) {
        self.calls().last_mut().into_iter().for_each(|call| call.thread = thread);
    }

    /// Notes that the last call writes these bytes to a socket.
    pub fn note_send(&self, bytes: &[u8]) {
        self.calls().last_mut().into_iter().for_each(|call| call.kind = CallKind::Send(bytes.to_vec()));
    }

    fn reads(&self) -> MutexGuard<'_, Vec<FileRead>> {
        self.reads.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that the program tries to read a file.
    pub fn note_read(&self, read: FileRead) {
        let mut reads = self.reads();
        if reads.last() != Some(&read) {
            reads.push(read);
        }
    }

    /// Repeats a run on the engine that fills these stacks.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn find<E: Engine<Turn>>(&self, engine: Rc<E>, wanted: &Wanted<'_>) -> Result<Found, Abort> {
        let Wanted { header, events, numbers: wanted } = wanted;
        let mut world = world_for_events(engine, header, events())?;
        let mut found = Sources::default();
        let steps = RecordedStep::all(events()).take_while(|step| wanted.last() >= Some(&step.first));
        for RecordedStep { first, at, cause, effects: step } in steps {
            let own = Vec::from_iter(
                (first.get() + 1..)
                    .map(EventNumber::new)
                    .zip(1..)
                    .zip(&step)
                    .filter(|((event, _), _)| wanted.contains(event)),
            );
            self.are_wanted.store(!own.is_empty(), Ordering::Relaxed);
            *self.waiters() = wanted.contains(&first).then(Vec::new);
            let again = world.apply(at, &cause)?;
            if again.ends().len() != step.len() + 1
                || (1..).zip(&step).any(|(place, event)| again.event(place) != *event)
            {
                return Ok(None);
            }
            let calls = std::mem::take(&mut *self.calls());
            for ((number, place), event) in own {
                let Some(calls) = calls_up_to(&calls, place, event, header.plan.scenario.has_programs()) else {
                    continue;
                };
                found.stacks.extend(stack(calls).map(|stack| (number, stack)));
                if let Some(Call { before, kind: CallKind::Send(_), .. }) = calls.last() {
                    found.sent_before.insert(number, EventNumber::new(first.get() + *before as u64));
                }
            }
            found.waiters.extend(self.waiters().take().map(|waiters| (first, waiters)));
            if let Some(node) = Event::Cause(cause).node() {
                found.reads.extend(self.reads().drain(..).map(|read| (first, node, read)));
            }
        }
        Ok(Some(found))
    }
}

/// Returns the calls of a step up to the one that has caused an event. `place` is the index of that event in the step.
fn calls_up_to<'a>(calls: &'a [Call], place: usize, event: &Event<'_>, has_programs: bool) -> Option<&'a [Call]> {
    let calls = &calls[..calls.partition_point(|call| call.before <= place)];
    let is_it = |call: &Call| match (event, &call.kind) {
        (Event::Effect(Effect::Sent { bytes, .. }), kind) if has_programs => {
            let data = Packet::read(bytes).map(|packet| packet.bytes).unwrap_or_default();
            // A packet can have the start of one write, or several whole ones.
            matches!(kind, CallKind::Send(sent) if !data.is_empty() && (sent.starts_with(data) || data.starts_with(sent)))
        }
        (Event::Effect(Effect::Exited { .. }), kind) => *kind == CallKind::Exit,
        (_, kind) => *kind == CallKind::Direct,
    };
    Some(&calls[..=calls.iter().rposition(is_it)?])
}

/// Returns the stack of the last of some calls.
fn stack(calls: &[Call]) -> Option<Stack> {
    let (call, earlier) = calls.split_last()?;
    if !call.frames.is_empty() {
        return Some(Stack { frames: call.frames.clone(), is_earlier: false });
    }
    if let Some(request) = request_for_worker(call, earlier) {
        return Some(Stack { frames: request.frames.clone(), is_earlier: true });
    }

    // Another goroutine can run between the end of a handler and its answer.
    let own = earlier.iter().filter(|one| one.goroutine == call.goroutine);
    let last = last_of_library(own).or_else(|| last_of_library(earlier.iter()));
    Some(Stack { frames: last.filter(|_| call.kind != CallKind::Exit)?.frames.clone(), is_earlier: true })
}

/// Returns the call that has woken the thread of a call, if that thread has run none of the user's code since.
///
/// That is how `tokio::fs` writes. The task that asks goes on, so the last line before the write is another one.
fn request_for_worker<'a>(call: &Call, earlier: &'a [Call]) -> Option<&'a Call> {
    let wakes_thread = |other: &Call| matches!(&other.kind, CallKind::Wake(threads) if threads.contains(&call.thread));
    let with_source = earlier.iter().filter(|other| !other.frames.is_empty());
    let last = with_source.rev().find(|other| other.thread == call.thread || wakes_thread(other))?;
    Some(last).filter(|last| call.kind == CallKind::Direct && wakes_thread(last))
}

/// Returns the last library call that has source locations. It stops at an earlier send, because the calls before it led to that send.
fn last_of_library<'a>(calls: impl DoubleEndedIterator<Item = &'a Call>) -> Option<&'a Call> {
    let mut unsent = calls.rev().take_while(|one| !matches!(one.kind, CallKind::Send(_)));
    unsent.find(|one| one.kind == CallKind::Library && !one.frames.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a call of a thread at a line of the user. With 0, its stack has no such line.
    fn call(thread: u32, kind: CallKind, line: u32) -> Call {
        let frame = Frame { function: "f".into(), file: "main.rs".into(), line, in_dependency: false };
        Call { before: 0, kind, goroutine: None, thread, frames: Vec::from_iter((line > 0).then_some(frame)) }
    }

    #[test]
    fn a_write_of_a_worker_names_the_line_that_has_woken_it() {
        let line_of_write = |woken_thread| {
            let request = call(1, CallKind::Wake(vec![woken_thread]), 12);
            let calls = [request, call(1, CallKind::Library, 26), call(2, CallKind::Direct, 0)];
            stack(&calls).unwrap().frames[0].line
        };
        assert_eq!(line_of_write(2), 12);
        assert_eq!(line_of_write(3), 26, "the request for another thread says nothing");
    }
}
