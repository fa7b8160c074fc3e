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
//!
//! | file | contents |
//! |---|---|
//! | `socket_writes` | the writes whose bytes a packet carries |
//! | `tasks` | the goroutine or thread for which a library writes |
//! | `look_back` | the earlier steps that must be recorded for that |

mod look_back;
mod socket_writes;
mod tasks;

pub use socket_writes::{SocketWrite, SocketWrites, StreamPosition};

use crate::engine::{Abort, Engine};
use crate::simulation::{RecordedStep, world_for_events};
use crate::world::turn::Turn;
use raftbox_event::datagram::Packet;
use raftbox_event::{Cause, Effect, Event, EventNumber, Micros, NodeId};
use raftbox_observe::source::{FileRead, Frame, Sources, Stack, Waiter};
use raftbox_scenario::plan::Header;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tasks::Tasks;

/// The events that a call can have caused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallKind {
    /// The events up to the next call.
    Direct,
    /// The packets with these bytes, which leave at the end of the turn or later.
    Send(SocketWrite),
    /// The end of the program.
    Exit,
    /// No event. It is a call into a library, which can send or write later, in another goroutine or thread.
    Library,
    /// No event. It starts or wakes these threads, which can do the work for it.
    Wake(Vec<u32>),
}

/// A goroutine or a thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TaskId {
    /// The address of the goroutine, in Go.
    goroutine: Option<u64>,
    /// The number of the thread, in Rust.
    thread: u32,
}

/// A call from a node to the host.
struct Call {
    /// The number of events in the step before it.
    events_before: usize,
    kind: CallKind,
    task: TaskId,
    frames: Vec<Frame>,
}

/// The stacks of one step. Clones share their content, so an engine can fill one.
#[derive(Clone, Default)]
pub struct Stacks {
    are_wanted: Arc<AtomicBool>,
    has_wanted_event: Arc<AtomicBool>,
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
    pub fn has_wanted_event(&self) -> bool {
        self.has_wanted_event.load(Ordering::Relaxed)
    }

    /// Whether the current step has a wanted event, or can have led to one.
    #[must_use]
    pub fn are_wanted(&self) -> bool {
        self.are_wanted.load(Ordering::Relaxed)
    }

    /// Adds a call. `events_before` is the number of events that its step has had so far.
    pub fn add(&self, events_before: usize, kind: CallKind, goroutine: Option<u64>, frames: Vec<Frame>) {
        self.calls().push(Call { events_before, kind, task: TaskId { goroutine, thread: 0 }, frames });
    }

    /// Notes the thread of the last call.
    pub fn note_thread(&self, thread: u32) {
        if let Some(call) = self.calls().last_mut() {
            call.task.thread = thread;
        }
    }

    /// Notes that the last call writes to a socket.
    pub fn note_send(&self, write: SocketWrite) {
        if let Some(call) = self.calls().last_mut() {
            call.kind = CallKind::Send(write);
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
        let Wanted { header, events, numbers } = wanted;
        let has_programs = header.plan.scenario.has_programs();
        let earlier_turns = if has_programs { look_back::earlier_turns(wanted) } else { BTreeSet::new() };
        let mut world = world_for_events(engine, header, events())?;
        let mut tasks_by_machine = BTreeMap::<NodeId, Tasks>::new();
        let mut found = Sources::default();

        for step in RecordedStep::all(events()).take_while(|step| numbers.last() >= Some(&step.first)) {
            let has_wanted_event = step.numbered_effects().any(|(number, _)| numbers.contains(&number));
            self.has_wanted_event.store(has_wanted_event, Ordering::Relaxed);
            self.are_wanted.store(has_wanted_event || earlier_turns.contains(&step.first), Ordering::Relaxed);
            *self.waiters() = if numbers.contains(&step.first) { Some(Vec::new()) } else { None };

            if !step.repeats_in(&mut world)? {
                return Ok(None);
            }

            // The cause has the index 0 in its step, and its effects follow.
            let calls = std::mem::take(&mut *self.calls());
            for (index, (number, event)) in (1..).zip(step.numbered_effects()) {
                let is_packet = has_programs && matches!(event, Event::Effect(Effect::Sent { .. }));
                if numbers.contains(&number) && !is_packet {
                    found.stacks.extend(calls_up_to(&calls, index, event).and_then(stack).map(|stack| (number, stack)));
                }
            }
            found.waiters.extend(self.waiters().take().map(|waiters| (step.first, waiters)));

            let Some(node) = step.machine() else { continue };
            found.reads.extend(self.reads().drain(..).map(|read| (step.first, node, read)));
            if matches!(step.cause, Cause::Boot { .. }) {
                tasks_by_machine.remove(&node);
            }
            let tasks = tasks_by_machine.entry(node).or_default();
            if has_programs && self.are_wanted() {
                follow_tasks(tasks, &step, &calls, numbers, &mut found);
            } else {
                tasks.skip_turn();
            }
        }
        Ok(Some(found))
    }
}

/// Passes a step of a program to its tasks. Adds the stacks of wanted packets, and the last actions before an exit.
fn follow_tasks(
    tasks: &mut Tasks,
    step: &RecordedStep<'_>,
    calls: &[Call],
    wanted: &BTreeSet<EventNumber>,
    found: &mut Sources,
) {
    tasks.add_turn(calls, step.first);

    // The number of calls up to the one that has printed the previous line. One call can print several lines.
    let mut previous_count = 0;
    for (index, (number, event)) in (1..).zip(step.numbered_effects()) {
        let causing_calls = || calls_up_to(calls, index, event).unwrap_or_default();
        match event {
            Event::Effect(Effect::Sent { bytes, .. }) if let Some(packet) = Packet::read(bytes) => {
                tasks.add_packet(&packet, number);
                if let Some(writer) = wanted.get(&number).and_then(|_| tasks.writer_of(&packet)) {
                    found.stacks.extend(writer.stack.clone().map(|stack| (number, stack)));
                    // A packet that leaves in a later turn than its write keeps its place among the events.
                    if writer.next_event > step.first {
                        found.sent_before.insert(number, writer.next_event);
                    }
                }
            }
            Event::Effect(Effect::Printed { .. }) if let all @ [.., call] = causing_calls() => {
                if all.len() != previous_count {
                    tasks.add_line(call.task, number);
                }
                previous_count = all.len();
            }
            Event::Effect(Effect::Exited { .. }) if let [.., call] = causing_calls() => {
                found.last_actions.insert(number, tasks.last_actions(call.task));
            }
            _ => {}
        }
    }
}

/// Returns the calls of a step up to the one that has caused an event, which is no packet of a program. `index` is the
/// index of that event in the step.
fn calls_up_to<'a>(calls: &'a [Call], index: usize, event: &Event<'_>) -> Option<&'a [Call]> {
    let calls = &calls[..calls.partition_point(|call| call.events_before <= index)];
    let kind = if matches!(event, Event::Effect(Effect::Exited { .. })) { CallKind::Exit } else { CallKind::Direct };
    Some(&calls[..=calls.iter().rposition(|call| call.kind == kind)?])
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

    let library_call = last_of_library(earlier.iter().filter(|other| other.task.goroutine == call.task.goroutine))?;
    if call.kind == CallKind::Exit {
        return None;
    }
    Some(Stack { frames: library_call.frames.clone(), is_earlier: true })
}

/// Returns the call that has woken the thread of a call, if that thread has run none of the user's code since.
///
/// That is how `tokio::fs` writes. The task that asks goes on, so the last line before the write is another one.
fn request_for_worker<'a>(call: &Call, earlier: &'a [Call]) -> Option<&'a Call> {
    let wakes_thread =
        |other: &Call| matches!(&other.kind, CallKind::Wake(threads) if threads.contains(&call.task.thread));
    let with_source = earlier.iter().filter(|other| !other.frames.is_empty());
    let last = with_source.rev().find(|other| other.task == call.task || wakes_thread(other))?;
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
    pub(super) fn call(thread: u32, kind: CallKind, line: u32) -> Call {
        let frame = Frame { function: "f".into(), file: "main.rs".into(), line, in_dependency: false };
        let task = TaskId { goroutine: None, thread };
        Call { events_before: 0, kind, task, frames: Vec::from_iter((line > 0).then_some(frame)) }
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
