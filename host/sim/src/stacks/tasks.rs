//! Follows the *tasks* of one machine, its goroutines or threads, through the turns whose calls are recorded.
//!
//! A library often writes to a socket when no call of the user is on the stack. The stack of the call that has passed
//! the *message* to the library then stands in. Go's libraries send a message in two ways:
//!
//! ```text
//! goroutine 7   handler calls w.Write        a message
//! goroutine 7   net/http writes the reply    in this turn or a later one: it has the stack of that message
//!
//! goroutine 8   main calls client.Do         a message
//! goroutine 9   net/http writes the request  it has that stack only if no other message of this turn can be meant
//! ```
//!
//! A request can first need a connection. If its turn opens only one, the first write to that one has its stack.

use super::socket_writes::{SocketWrite, SocketWrites};
use super::{Call, CallKind, TaskId, stack};
use raftbox_event::EventNumber;
use raftbox_event::datagram::{Packet, Purpose};
use raftbox_observe::source::{Frame, LastActions, Stack};
use std::collections::{BTreeMap, BTreeSet};

/// The origin of a write to a socket.
pub(super) struct Writer {
    /// Its stack, or that of its message.
    pub(super) stack: Option<Stack>,
    /// The first event after its call.
    pub(super) next_event: EventNumber,
}

/// The stack of a write, and the task for which it is done, as far as they are known.
type Origin = (Option<Stack>, Option<TaskId>);

#[derive(Default)]
struct Task {
    /// The stack of its last message, until that is sent.
    unsent_message: Option<Vec<Frame>>,
    /// The ports of the connections that were opened in the turn of that message, if it has waited for one.
    dialed: Vec<(u16, u16)>,
    /// Its last write, until a packet has some of it.
    unsent_write: Option<SocketWrite>,
    last_actions: LastActions,
}

#[derive(Default)]
pub(super) struct Tasks {
    tasks: BTreeMap<TaskId, Task>,
    writes: SocketWrites<Writer>,
    /// The task with the only message of the last turn that no write has followed.
    dialer: Option<TaskId>,
}

impl Tasks {
    /// Forgets the tasks, because the machine runs a turn that is not recorded. Its writes can still be sent again.
    pub(super) fn skip_turn(&mut self) {
        self.tasks.clear();
    }

    /// Takes the calls of a turn. `cause` is its first event.
    pub(super) fn add_turn(&mut self, calls: &[Call], cause: EventNumber) {
        // The indexes of the messages that their own goroutines have not sent, and of the writes without a message.
        let mut messages = Vec::new();
        let mut foreign_writes = Vec::new();
        let mut origins = BTreeMap::<usize, Origin>::new();

        for (index, call) in calls.iter().enumerate() {
            if let Some(origin) = self.take_dialed_message(call) {
                origins.insert(index, origin);
                continue;
            }

            let task = self.tasks.entry(call.task).or_default();
            match (&call.kind, call.task.goroutine) {
                // net/http calls `WriteHeader` by itself if the handler has not. That ends the previous reply too.
                (CallKind::Library, Some(_)) if call.frames.is_empty() => task.unsent_message = None,
                (CallKind::Library, Some(_)) => {
                    task.unsent_message = Some(call.frames.clone());
                    task.dialed.clear();
                    task.unsent_write = None;
                    task.last_actions.request = None;
                    messages.push(index);
                }
                (CallKind::Send(_), Some(_)) if call.frames.is_empty() => match task.unsent_message.take() {
                    Some(frames) => {
                        messages.retain(|message| calls[*message].task != call.task);
                        origins.insert(index, (Some(Stack { frames, is_earlier: true }), Some(call.task)));
                    }
                    None => foreign_writes.push(index),
                },
                (CallKind::Send(_), _) => _ = origins.insert(index, (stack(&calls[..=index]), Some(call.task))),
                _ => {}
            }
        }

        for write in &foreign_writes {
            let earlier_messages = Vec::from_iter(messages.iter().filter(|index| *index < write).map(|i| &calls[*i]));
            let writer_count = BTreeSet::from_iter(foreign_writes.iter().map(|index| calls[*index].task)).len();
            let candidates = if writer_count <= messages.len() { &earlier_messages[..] } else { &[] };
            origins.insert(*write, common_origin(candidates));
        }

        self.dialer = match messages[..] {
            [message] if foreign_writes.is_empty() => Some(calls[message].task),
            _ => None,
        };

        for (index, (stack, task)) in origins {
            let Call { kind: CallKind::Send(write), events_before, .. } = &calls[index] else { continue };
            if let Some(task) = task {
                let task = self.tasks.entry(task).or_default();
                task.dialed.clear();
                task.unsent_write = Some(write.clone());
            }
            let next_event = EventNumber::new(cause.get() + *events_before as u64);
            self.writes.add(write.clone(), Writer { stack, next_event });
        }
    }

    /// Returns the origin of a call, if that is a library's first write to a connection for which a message has waited.
    fn take_dialed_message(&mut self, call: &Call) -> Option<Origin> {
        let CallKind::Send(SocketWrite { start: Some(start), .. }) = call.kind else { return None };
        let (id, task) =
            self.tasks.iter_mut().find(|(_, task)| call.frames.is_empty() && task.dialed == [start.ports])?;
        Some((Some(Stack { frames: task.unsent_message.take()?, is_earlier: true }), Some(*id)))
    }

    /// Takes a packet that the machine sends in an event.
    pub(super) fn add_packet(&mut self, packet: &Packet<'_>, event: EventNumber) {
        if let Some(dialer) = self.dialer.filter(|_| packet.purpose() == Purpose::Connect) {
            self.tasks.entry(dialer).or_default().dialed.push(packet.ports);
        }
        for task in self.tasks.values_mut() {
            if task.unsent_write.take_if(|write| write.is_in(packet)).is_some() {
                task.last_actions.request = Some(event);
            }
        }
    }

    /// Takes the first line that a call of a task has printed.
    pub(super) fn add_line(&mut self, task: TaskId, event: EventNumber) {
        self.tasks.entry(task).or_default().last_actions.line = Some(event);
    }

    pub(super) fn last_actions(&self, task: TaskId) -> LastActions {
        let actions = self.tasks.get(&task).map(|task| task.last_actions).unwrap_or_default();
        LastActions { is_goroutine: task.goroutine.is_some(), ..actions }
    }

    /// Returns the first write in a packet that has a stack, or else its first write.
    pub(super) fn writer_of(&self, packet: &Packet<'_>) -> Option<&Writer> {
        self.writes.writers_of(packet).into_iter().min_by_key(|writer| writer.stack.is_none())
    }
}

/// Returns the stack and the task of some messages, as far as they all have the same.
fn common_origin(messages: &[&Call]) -> Origin {
    let Some((first, others)) = messages.split_first() else { return (None, None) };
    let has_one_stack = others.iter().all(|other| other.frames == first.frames);
    let has_one_task = others.iter().all(|other| other.task == first.task);
    (
        has_one_stack.then(|| Stack { frames: first.frames.clone(), is_earlier: true }),
        has_one_task.then_some(first.task),
    )
}

#[cfg(test)]
mod tests {
    use super::super::socket_writes::tests::{segment, write};
    use super::*;

    /// Returns a call of a goroutine. If `line` is 0, its stack has no line of the user's code.
    fn call(goroutine: u64, kind: CallKind, line: u32) -> Call {
        Call { task: TaskId { goroutine: Some(goroutine), thread: 0 }, ..super::super::tests::call(0, kind, line) }
    }

    fn message(goroutine: u64, line: u32) -> Call {
        call(goroutine, CallKind::Library, line)
    }

    fn send(goroutine: u64, port: u8) -> Call {
        call(goroutine, CallKind::Send(write(port, 1, "ok")), 0)
    }

    /// Returns the line behind the packet to port 1, after some turns.
    fn line_after(turns: &[&[Call]]) -> Option<u32> {
        let mut tasks = Tasks::default();
        for calls in turns {
            tasks.add_turn(calls, EventNumber::FIRST);
        }
        let writer = tasks.writer_of(&Packet::read(&segment(1, 1, "ok")).unwrap()).unwrap();
        Some(writer.stack.as_ref()?.frames[0].line)
    }

    #[test]
    fn a_reply_in_a_later_turn_has_the_line_of_its_own_goroutine() {
        assert_eq!(line_after(&[&[message(7, 40)], &[message(8, 50), send(7, 1), send(8, 2)]]), Some(40));
        assert_eq!(line_after(&[&[message(7, 40), send(7, 2)], &[message(7, 0), send(7, 1)]]), None);
    }

    #[test]
    fn the_first_write_to_a_new_connection_has_the_line_that_has_waited_for_it() {
        let mut tasks = Tasks::default();
        for (goroutine, line, port) in [(7, 40, 1), (8, 50, 2)] {
            let mut connect = segment(port, 0, "");
            connect[1] = raftbox_event::datagram::wire::SYN;
            tasks.add_turn(&[message(goroutine, line)], EventNumber::FIRST);
            tasks.add_packet(&Packet::read(&connect).unwrap(), EventNumber::FIRST);
        }
        tasks.add_turn(&[send(9, 1)], EventNumber::FIRST);
        let writer = tasks.writer_of(&Packet::read(&segment(1, 1, "ok")).unwrap()).unwrap();
        assert_eq!(writer.stack.as_ref().unwrap().frames[0].line, 40);
    }

    #[test]
    fn the_write_of_another_goroutine_has_a_line_only_if_no_other_one_fits() {
        assert_eq!(line_after(&[&[message(8, 50), send(9, 1)]]), Some(50));
        assert_eq!(line_after(&[&[message(7, 40), message(8, 50), send(9, 1), send(7, 2)]]), Some(50));
        assert_eq!(line_after(&[&[message(7, 40), message(8, 50), send(9, 1)]]), None);
        assert_eq!(line_after(&[&[message(8, 50), send(9, 1), send(10, 2)]]), None);
    }
}
