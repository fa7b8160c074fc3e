//! Finds the *origin* of each effect of a cluster's program: the last statement of the task that has caused it.
//!
//! A *task* is a goroutine, a thread or a task of tokio. The last statement on the machine is often that of another
//! task, because libraries have no probes, and go on working after the user's code has returned:
//!
//! ```text
//! goroutine 7   @10  the handler calls w.Write     the origin of e52
//! goroutine 7   @11  its deferred Unlock
//! goroutine 3   @12  Raft's loop ticks             the last statement before e52
//! goroutine 7        net/http writes the reply, and a packet carries it in e52
//! ```
//!
//! If another goroutine writes the message, as in gRPC, the queue of the connection links the two. [`Hook`] lists the
//! functions that show these steps. In Rust, only packets get an origin.

use crate::code::Language;
use crate::hooks::Hook;
use crate::image::Image;
use crate::moment::Moment;
use crate::tracker::{ProcessState, Visit, read_word};
use raftbox_event::datagram::Packet;
use raftbox_event::{Effect, Event};
use raftbox_programs::probes::ProbeCall;
use raftbox_sim::simulation::RecordedStep;
use raftbox_sim::stacks::{SocketWrite, SocketWrites};
use std::collections::BTreeMap;

/// The offset of the first argument from Go's stack pointer at the start of a function. The return address precedes it.
const GO_FIRST_ARGUMENT: u64 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum TaskId {
    /// A goroutine or a thread of a process.
    Native(u32, u64),
    /// A task of tokio in a process, by its address.
    Async(u32, u64),
}

#[derive(Default)]
struct Task {
    /// Its latest statement.
    latest: Option<Moment>,
    /// Its latest statement when it last passed a reply to a library.
    reply: Option<Moment>,
    /// The statement in which its panic began, until it recovers.
    panic: Option<Moment>,
    /// The address of the queue whose messages it writes.
    queue: Option<u64>,
}

/// The origin of each task's part in some data.
type Senders = BTreeMap<TaskId, Moment>;

/// Follows the tasks of one machine since its boot.
#[derive(Default)]
pub(crate) struct Origins {
    tasks: BTreeMap<TaskId, Task>,
    /// The running goroutine of each process in Go.
    running: BTreeMap<u32, u64>,
    /// The messages that wait for their writer, by their process and the address of their queue.
    queues: BTreeMap<(u32, u64), Senders>,
    writes: SocketWrites<Senders>,
    /// The origins of the current step's effects in Go. Each holds from the event with that index in the step on.
    from_index: BTreeMap<usize, Option<Moment>>,
}

impl Origins {
    fn task(&mut self, id: TaskId) -> &mut Task {
        self.tasks.entry(id).or_default()
    }

    /// Returns the task that runs in a thread of a process.
    fn running_task(&self, process: u32, thread: u32, state: &ProcessState) -> TaskId {
        match (self.running.get(&process), state.polled.get(&thread.into())) {
            (Some(goroutine), _) => TaskId::Native(process, *goroutine),
            (None, Some(address)) => TaskId::Async(process, *address),
            (None, None) => TaskId::Native(process, thread.into()),
        }
    }

    /// Takes a statement.
    pub(crate) fn visit(&mut self, visit: &Visit, call: &ProbeCall<'_>, state: &ProcessState) {
        if visit.language == Language::Go {
            self.running.insert(call.process, state.task);
        }
        let id = self.running_task(call.process, call.thread, state);
        self.task(id).latest = Some(visit.moment);
        if visit.language == Language::Go {
            self.attribute_next_effects(id, call);
        }
    }

    fn attribute_next_effects(&mut self, id: TaskId, call: &ProbeCall<'_>) {
        // A panic runs the deferred functions before it prints anything.
        let origin = self.tasks.get(&id).and_then(|task| task.panic.or(task.latest));
        self.from_index.insert(call.event_count, origin);
    }

    /// Forgets a task of tokio, because a new one can get its address.
    pub(crate) fn drop_async_task(&mut self, process: u32, address: u64) {
        self.tasks.remove(&TaskId::Async(process, address));
    }

    /// Takes a call of Go's runtime or of a library.
    pub(crate) fn hook(&mut self, hook: Hook, call: &ProbeCall<'_>, image: &Image, state: &ProcessState) {
        let [stack_pointer, goroutine, _] = call.operands;
        let argument = read_word(call.memory, stack_pointer + GO_FIRST_ARGUMENT);
        if hook == Hook::Switch {
            self.running.insert(call.process, read_word(call.memory, argument + image.goid_offset));
        }

        let id = self.running_task(call.process, call.thread, state);
        let latest = self.task(id).latest;
        match hook {
            Hook::Switch => {}
            Hook::Panic => self.task(id).panic = self.task(id).panic.or(latest),
            Hook::Recovery => self.task(id).panic = None,
            Hook::Request => *self.task(id) = Task::default(),
            // Without a statement of its own, the goroutine only passes on the reply of its child.
            Hook::Reply => self.task(id).reply = latest.or(self.task(id).reply),
            Hook::ReplyForParent => {
                if let Some(offset) = image.parent_goid_offset {
                    let parent = TaskId::Native(call.process, read_word(call.memory, goroutine + offset));
                    self.task(parent).reply = latest;
                }
            }
            Hook::Enqueue => {
                let sender = self.origin_of_message(id, state).map(|moment| (id, moment));
                self.queues.entry((call.process, argument)).or_default().extend(sender);
            }
            Hook::Dequeue => self.task(id).queue = Some(argument),
        }
        self.attribute_next_effects(id, call);
    }

    /// Returns the statement behind a message that a task sends now.
    fn origin_of_message(&self, id: TaskId, state: &ProcessState) -> Option<Moment> {
        let task = self.tasks.get(&id)?;
        let has_returned = matches!(id, TaskId::Native(_, number) if !state.calls.contains_key(&number));
        task.reply.filter(|_| has_returned).or(task.latest)
    }

    /// Takes a write to a socket.
    pub(crate) fn write(&mut self, process: u32, thread: u32, write: SocketWrite, state: &ProcessState) {
        let id = self.running_task(process, thread, state);
        let senders = match self.task(id).queue {
            Some(queue) => self.queues.remove(&(process, queue)).unwrap_or_default(),
            None => Senders::from_iter(self.origin_of_message(id, state).map(|moment| (id, moment))),
        };
        self.writes.add(write, senders);
    }

    /// Returns the origins of a step's effects by their events, as far as they are known. A packet has one for each
    /// task whose data it carries, in the order of the run.
    pub(crate) fn end_step(&mut self, step: &RecordedStep<'_>) -> Vec<(u64, Vec<Moment>)> {
        let mut found = Vec::new();
        for (index, (number, event)) in (1..).zip(step.numbered_effects()) {
            let origins = match event {
                Event::Effect(Effect::Sent { bytes, .. }) => self.origins_of_packet(bytes),
                // The machine causes these by itself.
                Event::Effect(Effect::WakeAt { .. } | Effect::Connection { .. } | Effect::Moot { .. }) => continue,
                _ => Vec::from_iter(self.from_index.range(..=index).next_back().and_then(|(_, origin)| *origin)),
            };
            if !origins.is_empty() {
                found.push((number.get(), origins));
            }
        }

        // The goroutine that ran last can be in a system call, and then goes on in the next step.
        self.from_index = BTreeMap::from_iter(self.from_index.pop_last().map(|(_, origin)| (0, origin)));
        found
    }

    fn origins_of_packet(&self, datagram: &[u8]) -> Vec<Moment> {
        let Some(packet) = Packet::read(datagram).filter(|packet| !packet.bytes.is_empty()) else { return Vec::new() };

        // Of several writes of one task, the first counts.
        let mut senders = Senders::new();
        for of_write in self.writes.writers_of(&packet).into_iter().rev() {
            senders.extend(of_write);
        }
        let mut origins = Vec::from_iter(senders.into_values());
        origins.sort_unstable();
        origins
    }
}
