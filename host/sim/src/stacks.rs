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
}

struct Call {
    /// The number of events in the step before it.
    before: usize,
    kind: CallKind,
    /// The address of its goroutine, in Go.
    goroutine: Option<u64>,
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
        self.calls().push(Call { before, kind, goroutine, frames });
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
    // Another goroutine can run between the end of a handler and its answer.
    let own = earlier.iter().filter(|one| one.goroutine == call.goroutine);
    let last = last_of_library(own).or_else(|| last_of_library(earlier.iter()));
    Some(Stack { frames: last.filter(|_| call.kind != CallKind::Exit)?.frames.clone(), is_earlier: true })
}

/// Returns the last library call that has source locations. It stops at an earlier send, because the calls before it led to that send.
fn last_of_library<'a>(calls: impl DoubleEndedIterator<Item = &'a Call>) -> Option<&'a Call> {
    let mut unsent = calls.rev().take_while(|one| !matches!(one.kind, CallKind::Send(_)));
    unsent.find(|one| one.kind == CallKind::Library && !one.frames.is_empty())
}
