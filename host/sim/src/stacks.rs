//! Finds the source lines behind chosen events of a run, so that the report of a failure can show them.
//!
//! Call stacks are too slow to record in each run. So [`Stacks::find`] repeats the run, one *step* at a time: an input
//! of a node (a *cause*), and the events that follow from it. In a step with a wanted event, the engine records a stack
//! for each call from the node to the host. An event then belongs to the last fitting call before it:
//!
//! ```text
//! calls of a server   kind      events of the step
//!                               0  a message arrives (the cause)
//! write(file)         Direct    1  a write to the disk        has the stack of the first call
//! write(socket)       Send
//! fsync(file)         Direct    2  a sync                     has the stack of the third call
//!                               3  a packet leaves            has the stack of the call with its bytes
//! ```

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

/// A call from a node to the host.
struct Call {
    /// The number of events in the step before it.
    events_before: usize,
    kind: CallKind,
    /// The address of its goroutine, in Go.
    goroutine: Option<u64>,
    /// The number of its thread, in Rust.
    thread: u32,
    frames: Vec<Frame>,
}

/// The stacks of one step. Clones share their content, so an engine can fill one.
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
    /// The numbers of the events. The number of a cause asks for the goroutines or threads that are blocked after its
    /// turn.
    pub numbers: BTreeSet<EventNumber>,
}

/// The wanted stacks, or `None` if the repeated run differs from the recorded one.
pub type Found = Option<Sources>;

impl Stacks {
    fn calls(&self) -> MutexGuard<'_, Vec<Call>> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the list for the goroutines or threads that are blocked after the current step. It is `None` unless they
    /// are wanted.
    pub fn waiters(&self) -> MutexGuard<'_, Option<Vec<Waiter>>> {
        self.waiters.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the current step has a wanted event.
    #[must_use]
    pub fn are_wanted(&self) -> bool {
        self.are_wanted.load(Ordering::Relaxed)
    }

    /// Adds a call. `events_before` is the number of events that its step has had so far.
    pub fn add(&self, events_before: usize, kind: CallKind, goroutine: Option<u64>, frames: Vec<Frame>) {
        self.calls().push(Call { events_before, kind, goroutine, thread: 0, frames });
    }

    /// Notes the thread of the last call.
    pub fn note_thread(&self, thread: u32) {
        if let Some(call) = self.calls().last_mut() {
            call.thread = thread;
        }
    }

    /// Notes that the last call writes these bytes to a socket.
    pub fn note_send(&self, bytes: &[u8]) {
        if let Some(call) = self.calls().last_mut() {
            call.kind = CallKind::Send(bytes.to_vec());
        }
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
        for RecordedStep { first, at, cause, effects } in steps {
            // The cause has the index 0 in its step, and its effects follow.
            let number_of = |index: usize| EventNumber::new(first.get() + index as u64);
            let wanted_indexes =
                Vec::from_iter((1..=effects.len()).filter(|index| wanted.contains(&number_of(*index))));
            self.are_wanted.store(!wanted_indexes.is_empty(), Ordering::Relaxed);
            *self.waiters() = if wanted.contains(&first) { Some(Vec::new()) } else { None };

            let repeated = world.apply(at, &cause)?;
            let is_same = repeated.ends().len() == effects.len() + 1
                && (1..).zip(&effects).all(|(index, effect)| repeated.event(index) == *effect);
            if !is_same {
                return Ok(None);
            }

            let all_calls = std::mem::take(&mut *self.calls());
            let has_programs = header.plan.scenario.has_programs();
            for index in wanted_indexes {
                let Some(calls) = calls_up_to(&all_calls, index, &effects[index - 1], has_programs) else { continue };
                if let Some(stack) = stack(calls) {
                    found.stacks.insert(number_of(index), stack);
                }
                if let Some(Call { events_before, kind: CallKind::Send(_), .. }) = calls.last() {
                    found.sent_before.insert(number_of(index), number_of(*events_before));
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

/// Returns the calls of a step up to the one that has caused an event. `index` is the index of that event in the step.
fn calls_up_to<'a>(calls: &'a [Call], index: usize, event: &Event<'_>, has_programs: bool) -> Option<&'a [Call]> {
    let calls = &calls[..calls.partition_point(|call| call.events_before <= index)];
    let has_caused_event = |call: &Call| match (event, &call.kind) {
        (Event::Effect(Effect::Sent { bytes, .. }), kind) if has_programs => {
            let data = Packet::read(bytes).map(|packet| packet.bytes).unwrap_or_default();
            // A packet can have the start of one write, or several whole ones.
            matches!(kind, CallKind::Send(sent) if !data.is_empty() && (sent.starts_with(data) || data.starts_with(sent)))
        }
        (Event::Effect(Effect::Exited { .. }), kind) => *kind == CallKind::Exit,
        (_, kind) => *kind == CallKind::Direct,
    };
    Some(&calls[..=calls.iter().rposition(has_caused_event)?])
}

/// Returns the stack of the last of some calls. If that has no source lines, an earlier call that led to it stands in.
fn stack(calls: &[Call]) -> Option<Stack> {
    let (call, earlier) = calls.split_last()?;
    if !call.frames.is_empty() {
        return Some(Stack { frames: call.frames.clone(), is_earlier: false });
    }
    if let Some(request) = request_for_worker(call, earlier) {
        return Some(Stack { frames: request.frames.clone(), is_earlier: true });
    }

    // Another goroutine can run between the end of a handler and its answer.
    let same_goroutine = earlier.iter().filter(|other| other.goroutine == call.goroutine);
    let library_call = last_of_library(same_goroutine).or_else(|| last_of_library(earlier.iter()))?;
    if call.kind == CallKind::Exit {
        return None;
    }
    Some(Stack { frames: library_call.frames.clone(), is_earlier: true })
}

/// Returns the call that has woken the thread of a call, if that thread has run none of the user's code since.
///
/// That is how `tokio::fs` writes. The task that asks goes on, so the last line before the write is another one.
fn request_for_worker<'a>(call: &Call, earlier: &'a [Call]) -> Option<&'a Call> {
    let wakes_thread = |other: &Call| matches!(&other.kind, CallKind::Wake(threads) if threads.contains(&call.thread));
    let with_source = earlier.iter().filter(|other| !other.frames.is_empty());
    let last = with_source.rev().find(|other| other.thread == call.thread || wakes_thread(other))?;
    if call.kind == CallKind::Direct && wakes_thread(last) { Some(last) } else { None }
}

/// Returns the last library call that has source locations. It stops at an earlier send, because the calls before it
/// led to that send.
fn last_of_library<'a>(calls: impl DoubleEndedIterator<Item = &'a Call>) -> Option<&'a Call> {
    let mut unsent = calls.rev().take_while(|other| !matches!(other.kind, CallKind::Send(_)));
    unsent.find(|other| other.kind == CallKind::Library && !other.frames.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a call of a thread at a line of the user. If `line` is 0, its stack has no line of the user's code.
    fn call(thread: u32, kind: CallKind, line: u32) -> Call {
        let frame = Frame { function: "f".into(), file: "main.rs".into(), line, in_dependency: false };
        Call { events_before: 0, kind, goroutine: None, thread, frames: Vec::from_iter((line > 0).then_some(frame)) }
    }

    #[test]
    fn a_write_of_a_worker_names_the_line_that_has_woken_it() {
        // Thread 1 wakes a thread in line 12, and calls a library in line 26. Then thread 2 writes.
        let line_of_write = |woken_thread| {
            let request = call(1, CallKind::Wake(vec![woken_thread]), 12);
            let calls = [request, call(1, CallKind::Library, 26), call(2, CallKind::Direct, 0)];
            stack(&calls).unwrap().frames[0].line
        };
        assert_eq!(line_of_write(2), 12);
        assert_eq!(line_of_write(3), 26, "the request for another thread says nothing");
    }
}
