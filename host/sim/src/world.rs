//! The world: nodes with their disks and clocks, and the messages between them.
//!
//! A run is a list of events. A *cause* is an input, such as the arrival of a message. An *effect* is a node's
//! response, such as a write to its disk. [`World::apply`] takes one cause, and returns one *step*: that cause and its
//! effects.
//!
//! ```text
//! cause                                        the world
//! Boot, Deliver, Wake, Synced, a signal        gives one node a turn, and records its effects
//! Crash, Pause, Lose, Clock, Disk, ...         changes its own state; no node runs
//! one that does not fit, such as a second      records `Effect::Moot` with the reason:
//! crash of a node that is down                 the cause is ignored
//! ```
//!
//! A *turn* is one call into a node's WebAssembly module, its *guest*. An [`Engine`] runs the guests. A *boot* is the
//! life of a node from one start to its end; boots count from 1. In a cluster of *programs*, the guests are ordinary
//! servers and clients, and each node is a machine.
//!
//! The world decides nothing and knows nothing of Raft: messages and the nodes' reports are bytes. In a live run the
//! causes come from the [scheduler](crate::scheduler), in a replay from the recording. The world cannot tell the
//! difference, so a replay is exact.
//!
//! | file | content |
//! |---|---|
//! | [`turn`] | one turn of one node: serves its imports, records its effects |
//! | [`disk`] | files, unsynced operations, the state after a crash |
//! | [`in_flight`] | messages that were sent and not yet delivered |
//! | [`injector`] | faults within a turn |
//! | `program` | serves users' programs during their turns |
//! | `inbox` | the levers and orders that wait for such a program |
//! | `metadata` | the times, holes and damage of those programs' files |
//! | `promises` | the names and the data that their disks must keep |

pub mod disk;
pub mod in_flight;
mod inbox;
pub mod injector;
#[cfg(any(test, feature = "wasmtime"))]
pub mod metadata;
#[cfg(feature = "wasmtime")]
pub mod program;
#[cfg(any(test, feature = "wasmtime"))]
pub mod promises;
pub mod turn;

use crate::engine::{Abort, Call, Ended, Engine, Node as _};
use in_flight::Message;
use injector::Injector;
use raftbox_abi::boundary::TRANSFER_BYTES_MAX;
use raftbox_abi::client::Attempt;
use raftbox_event::clock::Clock;
use raftbox_event::{
    Alteration, Cause, ClientId, DiskFault, Effect, Encoder, Endpoint, MessageName, Micros, Moot, NodeId, Operation,
    Signal, Survivor,
};
pub use raftbox_scenario::setup::{Boots, Setup};
use std::ops::Range;
use std::rc::Rc;
use turn::{LogLine, NodeContext, Turn};

/// `Ok` if a cause was applied, and otherwise the reason why it was ignored.
///
/// An ignored cause is a normal part of a run. In a `Result<Applied, Abort>`, only the outer error ends the run.
type Applied = Result<(), Moot>;

/// Whether a node takes turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Not booted, crashed, halted or trapped.
    Down,
    /// It takes turns.
    Up,
    /// It is up, but takes no turns.
    Paused,
}

/// Everything that the world keeps for one node. `N` is the engine's instance of a guest.
struct Slot<N> {
    /// The instance that runs in this boot.
    guest: N,
    /// The index of `guest` among the engine's guests.
    guest_index: usize,
    /// The instances for its other boots, for example after an upgrade. Each has its index among the engine's guests.
    idle_guests: Vec<(usize, N)>,
    state: State,
    clock: Clock,
    /// Its disk and its counters. It is `None` during the node's turn, when the [`Turn`] has it.
    context: Option<Box<NodeContext>>,
}

impl<N> Slot<N> {
    /// Whether the node has an instance of this guest.
    fn has_guest(&self, guest_index: usize) -> bool {
        self.guest_index == guest_index || self.idle_guests.iter().any(|(index, _)| *index == guest_index)
    }

    /// Makes an idle guest the running one. It does nothing if that guest runs already.
    fn switch_guest(&mut self, guest_index: usize) {
        if let Some((index, guest)) = self.idle_guests.iter_mut().find(|(index, _)| *index == guest_index) {
            std::mem::swap(&mut self.guest_index, index);
            std::mem::swap(&mut self.guest, guest);
        }
    }

    /// Returns the guest, unless the node is down. The memory of such a node means nothing.
    fn live_guest(&mut self) -> Option<&mut N> {
        if self.state == State::Down { None } else { Some(&mut self.guest) }
    }
}

/// A snapshot of a [`Slot`]. `I` is the engine's snapshot of a guest.
#[derive(Clone)]
struct SlotImage<I> {
    /// `None` if the node is down.
    guest: Option<I>,
    state: State,
    clock: Clock,
    context: NodeContext,
}

/// A snapshot of a world, between two causes. It shares guest memory, disks and messages with the original world until
/// either changes them.
#[derive(Clone)]
pub struct Image<I> {
    slots: Vec<SlotImage<I>>,
    in_flight: in_flight::InFlight,
    injector: Injector,
    now: Micros,
    turns: u64,
}

/// Nodes, disks, clocks and messages, over an engine.
pub struct World<E: Engine<Turn>> {
    engine: Rc<E>,
    /// The nodes of the cluster, with their guests and their settings.
    setup: Rc<Setup>,
    /// The seed of the nodes' random numbers.
    seed: u64,
    /// The nodes, in the order of `setup.nodes`. In this file, an `index` is a position in this list.
    slots: Vec<Slot<E::Node>>,
    /// The state that all nodes share. It is `None` during a turn, when the engine has it.
    turn: Option<Box<Turn>>,
    /// The time of the last cause.
    now: Micros,
    /// The number of turns so far.
    turns: u64,
    /// Whether the last cause was ignored.
    was_ignored: bool,
}

/// The snapshot of one guest in the engine `E`.
pub(crate) type NodeImage<E> = <<E as Engine<Turn>>::Node as crate::engine::Node<Turn>>::Image;

impl<E: Engine<Turn>> World<E> {
    /// A world at time 0, all of whose nodes are down.
    ///
    /// # Errors
    /// If the engine has no room for its nodes.
    pub fn new(engine: Rc<E>, setup: Rc<Setup>, injector: Injector) -> Result<Self, Abort> {
        crate::bug::note_seed(setup.seed);

        let mut slots = Vec::new();
        for (node, &(first_guest, _)) in setup.ids().zip(&setup.nodes) {
            // A node needs one instance of each guest that it runs in any boot.
            let mut idle_guests: Vec<(usize, E::Node)> = Vec::new();
            for &(changed_node, _boot, later_guest) in &setup.changes {
                let is_new = later_guest != first_guest && idle_guests.iter().all(|(index, _)| *index != later_guest);
                if changed_node == node && is_new {
                    idle_guests.push((later_guest, engine.node(later_guest)?));
                }
            }
            slots.push(Slot {
                guest: engine.node(first_guest)?,
                guest_index: first_guest,
                idle_guests,
                state: State::Down,
                clock: Clock::default(),
                context: Some(Box::new(NodeContext::new(setup.seed, node))),
            });
        }

        Ok(Self {
            engine,
            seed: setup.seed,
            setup,
            slots,
            turn: Some(Box::new(Turn::new(injector))),
            now: 0,
            turns: 0,
            was_ignored: false,
        })
    }

    /// Applies a cause, and returns it with its effects, encoded. `at` must not be before the time of the previous
    /// cause.
    ///
    /// # Errors
    /// If the engine failed. The world is then unusable.
    ///
    /// # Panics
    /// If time runs backward.
    #[inline(never)]
    pub fn apply(&mut self, at: Micros, cause: &Cause) -> Result<&Encoder, Abort> {
        let elapsed = at.checked_sub(self.now).expect("time does not run backward");
        self.now = at;

        // A step begins with its cause, which is stored with the time since the previous one.
        let turn = self.turn();
        turn.clear();
        turn.step.cause(elapsed, cause);

        let applied = self.dispatch(cause)?;
        self.was_ignored = applied.is_err();
        if let Err(reason) = applied {
            self.turn().step.effect(&Effect::Moot { reason });
        }
        Ok(self.step())
    }

    /// The events of the last step.
    ///
    /// # Panics
    /// If the engine failed in it.
    #[must_use]
    pub fn step(&self) -> &Encoder {
        &self.last_turn().step
    }

    /// Whether the cause of the last step was ignored, because it had nothing to act on.
    #[must_use]
    pub fn was_moot(&self) -> bool {
        self.was_ignored
    }

    /// The lines that were logged in the last step.
    ///
    /// # Panics
    /// If the engine failed in it.
    #[must_use]
    pub fn log(&self) -> &[LogLine] {
        &self.last_turn().log
    }

    /// The events and log lines of the last step.
    pub(super) fn last_turn(&self) -> &Turn {
        self.turn.as_ref().expect("the turn is over")
    }

    /// Gives all nodes the random numbers of another seed.
    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        for index in 0..self.slots.len() {
            self.context(index).reseed(seed);
        }
    }

    /// The faults within turns.
    pub fn injector(&mut self) -> &mut Injector {
        &mut self.turn().decider
    }

    /// How many turns were taken.
    #[must_use]
    pub fn turns(&self) -> u64 {
        self.turns
    }

    /// The messages in flight.
    ///
    /// # Panics
    /// If the engine failed in the last step.
    #[must_use]
    pub fn mail(&self) -> &in_flight::InFlight {
        &self.last_turn().mail
    }

    /// Whether a node takes turns; a node that does not exist is down.
    #[must_use]
    pub fn state(&self, node: NodeId) -> State {
        self.slot_index(node).map_or(State::Down, |index| self.slots[index].state)
    }

    /// The disk of a node.
    ///
    /// # Panics
    /// If the engine failed in the last step.
    #[must_use]
    pub fn disk(&self, node: NodeId) -> Option<&disk::Disk> {
        let slot = &self.slots[self.slot_index(node)?];
        Some(&slot.context.as_ref().expect("the turn is over").disk)
    }

    /// Returns the bytes that a node would read from a part of a file. An unknown node has none.
    ///
    /// # Panics
    /// If the engine failed in the last step.
    pub fn read_file(&mut self, node: NodeId, file: u32, part: Range<u64>) -> Vec<u8> {
        let Some(index) = self.slot_index(node) else { return Vec::new() };
        let disk = &mut self.slots[index].context.as_mut().expect("the turn is over").disk;
        let mut bytes = vec![0; usize::try_from(part.end - part.start).expect("it fits into memory")];
        let count = disk.read(file, part.start, &mut bytes);
        bytes.truncate(count as usize);
        bytes
    }

    /// The node's description of its state, for people; `None` while it is down, or if it has none.
    pub fn inspect(&mut self, node: NodeId) -> Option<String> {
        let index = self.slot_index(node)?;
        self.slots[index].live_guest()?.inspect()
    }

    /// A hash of the state of each guest that is up, from S1 on.
    pub fn fingerprints(&mut self) -> Vec<Option<u64>> {
        self.slots.iter_mut().map(|slot| slot.live_guest()?.fingerprint()).collect()
    }

    fn turn(&mut self) -> &mut Turn {
        self.turn.as_mut().expect("the turn is over")
    }

    /// Returns the index of a node in `slots`, if the node exists.
    fn slot_index(&self, node: NodeId) -> Option<usize> {
        self.setup.node_index(node).filter(|index| *index < self.slots.len())
    }

    fn context(&mut self, index: usize) -> &mut NodeContext {
        self.slots[index].context.as_mut().expect("the turn is over")
    }

    /// Returns the index of a node, or the reason to ignore a cause for a node that does not exist.
    #[inline]
    fn require_node(&self, node: NodeId) -> Result<usize, Moot> {
        self.slot_index(node).ok_or(Moot::NoSuchEndpoint)
    }

    /// Returns the index of a node that is up, paused or not.
    fn require_up(&self, node: NodeId) -> Result<usize, Moot> {
        let index = self.require_node(node)?;
        if self.slots[index].state == State::Down { Err(Moot::NodeDown) } else { Ok(index) }
    }

    /// Returns the index of a node that is up, not paused, and still in this boot. Alarms and syncs end with their
    /// boot.
    #[inline]
    fn require_running(&mut self, node: NodeId, boot: u32) -> Result<usize, Moot> {
        let index = self.require_up(node)?;
        if self.slots[index].state == State::Paused {
            return Err(Moot::NodePaused);
        }
        if self.context(index).boot == boot { Ok(index) } else { Err(Moot::BootOver) }
    }

    fn require_down(&self, index: usize) -> Result<(), Moot> {
        if self.slots[index].state == State::Down { Ok(()) } else { Err(Moot::NodeUp) }
    }

    /// Passes a cause to the function for its kind.
    #[inline]
    fn dispatch(&mut self, cause: &Cause) -> Result<Applied, Abort> {
        match *cause {
            Cause::Boot { node, ref survivors } => self.boot(node, survivors),
            Cause::Deliver { message, keep, ref alterations, .. } => self.deliver(message, keep, alterations),
            Cause::Wake { node, boot, alarm } => self.wake(node, boot, alarm),
            Cause::Synced { node, boot, sync, status } => self.complete_sync(node, boot, sync, status),
            Cause::Signal { node, signal } => self.signal(node, signal),
            Cause::Operate { node, operation: Operation::Orders(order) } => {
                self.fill_inbox(node, &|inbox| inbox.orders.push(order))
            }
            Cause::Operate { node, operation: Operation::TakesCensus } => {
                self.fill_inbox(node, &|inbox| inbox.wants_census = true)
            }
            Cause::Operate { node, operation: Operation::Rushes } => {
                // The client reads the time of the rush from the roster, so it only needs a turn.
                let now = self.now;
                self.turn().roster.apply(now, node, &Operation::Rushes);
                self.fill_inbox(node, &|_| ())
            }
            _ => Ok(self.apply_without_turn(cause)),
        }
    }

    /// Starts a node that is down, or a program that has exited. `survivors` are the sectors of its unsynced writes
    /// that have survived the crash.
    #[cold]
    fn boot(&mut self, node: NodeId, survivors: &[Survivor]) -> Result<Applied, Abort> {
        let Some(index) = self.slot_index(node) else { return Ok(Err(Moot::NoSuchEndpoint)) };
        let is_machine_on = self.slots[index].state != State::Down;
        if is_machine_on && !self.context(index).has_exited {
            return Ok(Err(Moot::NodeUp));
        }

        // The exit of a program leaves its machine on, so its unsynced writes stay in the page cache. Such a boot has
        // survivors only in a run of release 0.1.2, which made all these writes durable.
        let seed = self.seed;
        let context = self.context(index);
        if is_machine_on && survivors.is_empty() {
            context.disk.restart_program();
        } else {
            context.disk.recover(survivors);
        }
        context.start(seed);
        let boot = context.boot;

        // Start the guest of this boot with fresh memory.
        let guest_index = self.prepare_guest(index, node, boot)?;
        let slot = &mut self.slots[index];
        slot.switch_guest(guest_index);
        slot.guest.reset();
        slot.state = State::Up;

        // The argument has the node's settings, which can change from some boot on.
        let setup = Rc::clone(&self.setup);
        let (_, arguments) = &setup.nodes[index];
        let (_, argument) =
            arguments.iter().rfind(|(first_boot, _)| *first_boot <= boot).expect("the first is from boot 1");
        self.run_turn(index, Call::Boot(argument)).map(Ok)
    }

    /// Returns the index of the guest for a boot, and makes sure that the node has an instance of it.
    fn prepare_guest(&mut self, index: usize, node: NodeId, boot: u32) -> Result<usize, Abort> {
        // The *operator*, a simulated administrator of programs, can choose the guest during the run, for example for
        // an upgrade. `new` cannot know that.
        if let Some(program) = self.turn().roster.server(node).program
            && self.has_programs()
        {
            let guest_index = usize::from(program);
            let slot = &mut self.slots[index];
            if !slot.has_guest(guest_index) {
                slot.idle_guests.push((guest_index, self.engine.node(guest_index)?));
            }
            return Ok(guest_index);
        }
        Ok(self.setup.guest_in_boot(node, boot))
    }

    #[inline]
    fn has_programs(&self) -> bool {
        self.setup.servers.is_some()
    }

    /// Delivers a message, with some bytes altered. With `keep`, it also stays in flight, so that a duplicate can
    /// follow.
    #[inline]
    fn deliver(&mut self, name: MessageName, keep: bool, alterations: &[Alteration]) -> Result<Applied, Abort> {
        let mut message = match self.take_for_delivery(name, keep) {
            Ok(message) => message,
            Err(reason) => return Ok(Err(reason)),
        };
        message.alter(alterations);

        match (name.from, name.to) {
            // Among programs, a client is a machine like any other.
            (from, to) if self.has_programs() => {
                let index = self.slot_index(to.program()).expect("it arrived");
                self.run_turn(index, Call::Deliver(from.program(), &message.bytes))?;
            }
            // The clients of Raft nodes are part of the scheduler, which reads this event.
            (_, Endpoint::Client(client)) => {
                let effect = Effect::Received { client, operation: message.operation, body: &message.bytes };
                self.turn().step.effect(&effect);
            }
            (Endpoint::Node(from), Endpoint::Node(to)) => {
                let index = self.slot_index(to).expect("it arrived");
                self.run_turn(index, Call::Deliver(from, &message.bytes))?;
            }
            (Endpoint::Client(client), Endpoint::Node(to)) => {
                let index = self.slot_index(to).expect("it arrived");
                self.run_turn(index, Call::Request(client, message.operation, &message.bytes))?;
            }
        }

        self.turn().mail.recycle(message);
        Ok(Ok(()))
    }

    /// Takes a message off the network. It fails if the receiver cannot take a turn now.
    #[inline]
    fn take_for_delivery(&mut self, name: MessageName, keep: bool) -> Result<Message, Moot> {
        if let Some(node) = self.setup.receiver(name.to) {
            match self.state(node) {
                State::Up => {}
                // The message stays in flight, and can arrive after the pause.
                State::Paused => return Err(Moot::NodePaused),
                State::Down => {
                    // A message to a node that is down is dropped.
                    self.turn().mail.take(name, keep).ok_or(Moot::NoSuchMessage)?;
                    return Err(Moot::NodeDown);
                }
            }
        }
        self.turn().mail.take(name, keep).ok_or(Moot::NoSuchMessage)
    }

    /// Rings the alarm with this number, from 0.
    #[inline]
    fn wake(&mut self, node: NodeId, boot: u32, alarm: u64) -> Result<Applied, Abort> {
        let index = match self.require_running(node, boot) {
            Ok(index) => index,
            Err(reason) => return Ok(Err(reason)),
        };

        // A node has one timer. Only the alarm that it has set last can ring, and only once.
        let context = self.context(index);
        if !context.alarm_set || context.alarms != alarm + 1 {
            return Ok(Err(Moot::AlarmReplaced));
        }
        context.alarm_set = false;
        self.run_turn(index, Call::Wake).map(Ok)
    }

    /// Gives a node the result of a sync of its disk. A `status` of 0 means success.
    #[inline]
    fn complete_sync(&mut self, node: NodeId, boot: u32, sync: u64, status: i32) -> Result<Applied, Abort> {
        let index = match self.require_running(node, boot) {
            Ok(index) => index,
            Err(reason) => return Ok(Err(reason)),
        };

        // The node knows the sync by the ticket that it chose.
        match self.context(index).disk.synced(sync, status == 0) {
            Some(ticket) => self.run_turn(index, Call::Synced(ticket, status)).map(Ok),
            None => Ok(Err(Moot::NoSuchSync)),
        }
    }

    /// Sends a signal to a program.
    #[cold]
    fn signal(&mut self, node: NodeId, signal: Signal) -> Result<Applied, Abort> {
        match self.require_up(node) {
            Ok(index) => self.run_turn(index, Call::of_signal(signal)).map(Ok),
            Err(reason) => Ok(Err(reason)),
        }
    }

    /// Puts a command into the inbox of a program, and wakes it. An *order* is a request that the built-in client must
    /// send. A *census* is a report of the resources that the program uses.
    #[cold]
    fn fill_inbox(&mut self, node: NodeId, fill: &dyn Fn(&mut inbox::Inbox)) -> Result<Applied, Abort> {
        let index = match self.require_up(node) {
            Ok(index) => index,
            Err(reason) => return Ok(Err(reason)),
        };

        fill(&mut self.context(index).inbox);
        if self.slots[index].state == State::Up {
            self.run_turn(index, Call::Wake)?;
        }
        Ok(Ok(()))
    }

    /// Gives a node its turn: calls its guest once, and records the effects.
    fn run_turn(&mut self, index: usize, call: Call<'_>) -> Result<(), Abort> {
        let slot = &mut self.slots[index];
        assert!(slot.state != State::Down, "a node that is down takes no turn");

        // The guest's imports need the shared state and the node's context. So both move into the engine for the call.
        let mut turn = self.turn.take().expect("the turn before is over");
        let context = slot.context.take().expect("the turn before is over");
        turn.begin(context, slot.clock.local(self.now));
        let (mut turn, result) = match turn.admit(self.now) {
            Ok(()) => slot.guest.call(turn, call),
            // A node that causes too many events traps without a call.
            Err(reason) => (turn, Ok(Ended::Trapped(reason))),
        };

        // Take both back.
        let ended = match result {
            Ok(ended) => ended,
            // A failed engine may return a turn without the node's context.
            Err(abort) => {
                slot.context = turn.abandon();
                self.turn = Some(turn);
                return Err(abort);
            }
        };
        let context = turn.end();
        let node = context.node;
        slot.context = Some(context);
        self.turns += 1;

        match ended {
            Ended::Returned => {}
            Ended::Down => slot.state = State::Down,
            Ended::Trapped(text) => {
                slot.state = State::Down;
                turn.record_trap(node, &text);
            }
        }
        self.turn = Some(turn);
        Ok(())
    }

    /// Applies a cause that gives no node a turn.
    #[inline(never)]
    fn apply_without_turn(&mut self, cause: &Cause) -> Applied {
        match *cause {
            Cause::Crash { node } => {
                // The disk stays as it is. The next boot says which unsynced writes have survived.
                let index = self.require_up(node)?;
                self.slots[index].state = State::Down;
            }
            Cause::Pause { node } => {
                let index = self.require_up(node)?;
                if self.slots[index].state == State::Paused {
                    return Err(Moot::NodePaused);
                }
                self.slots[index].state = State::Paused;
            }
            Cause::Resume { node } => {
                let index = self.require_up(node)?;
                if self.slots[index].state == State::Up {
                    return Err(Moot::NodeRunning);
                }
                self.slots[index].state = State::Up;
            }
            Cause::Lose { message, keep } => {
                let message = self.turn().mail.take(message, keep).ok_or(Moot::NoSuchMessage)?;
                self.turn().mail.recycle(message);
            }
            Cause::Request { client, operation, attempt, to, ref body } => {
                self.send_request(client, to, Attempt { operation, attempt }, body)?;
            }
            Cause::Clock { node, jump, ppm } => {
                let index = self.require_node(node)?;
                let now = self.now;
                self.slots[index].clock.set(now, jump, ppm);
                // A program's monotonic clock gets the drift, but never jumps.
                self.context(index).steady.set(now, 0, ppm);
            }
            Cause::Disk { node, fault } => self.apply_disk_fault(node, fault)?,
            Cause::Operate { node, operation: Operation::Pulls(lever, ref successor_id) } => {
                let index = self.require_up(node)?;
                // A lever makes a server's Raft library act, for example take a snapshot.
                self.context(index).inbox.add_lever(lever, successor_id);
            }
            Cause::Operate { node, operation: Operation::FailsCall(call, nth) } => {
                let index = self.slot_index(node).ok_or(Moot::NoSuchEndpoint)?;
                self.context(index).calls_until_failure[call as usize] = nth;
            }
            // The operator of programs prepares its next command, or records a change of the servers.
            Cause::Operate { operation: Operation::Runs(ref args), .. } => {
                args.clone_into(&mut self.turn().operator_args);
            }
            Cause::Operate { node, ref operation } => {
                let now = self.now;
                self.turn().roster.apply(now, node, operation);
            }
            // The other causes, such as a cut link, are only recorded. The scheduler decides which messages arrive.
            _ => {}
        }
        Ok(())
    }

    /// Puts the request of a client on the network.
    #[inline]
    fn send_request(&mut self, client: ClientId, to: NodeId, attempt: Attempt, body: &[u8]) -> Applied {
        if client > self.setup.clients {
            return Err(Moot::NoSuchEndpoint);
        }
        if body.len() > TRANSFER_BYTES_MAX as usize {
            return Err(Moot::TooLarge);
        }

        let operation = attempt.pack();
        let turn = self.turn();
        let message = turn.mail.post(Endpoint::Client(client), Endpoint::Node(to), operation, body);
        turn.step.effect(&Effect::Sent { message, operation, bytes: body });
        Ok(())
    }

    /// Damages, copies or replaces a disk. Only a node that is down can get another disk.
    #[cold]
    fn apply_disk_fault(&mut self, node: NodeId, fault: DiskFault) -> Applied {
        let index = self.require_node(node)?;
        match fault {
            DiskFault::Rot { file, offset, xor } => {
                let byte_exists = self.context(index).disk.rot(file, offset, xor);
                if !byte_exists {
                    return Err(Moot::NothingThere);
                }
            }
            DiskFault::Wiped => {
                self.require_down(index)?;
                self.context(index).disk.wipe();
            }
            DiskFault::Swapped { with } => {
                let other = self.require_node(with)?;
                self.require_down(index)?;
                self.require_down(other)?;

                let other_disk = std::mem::take(&mut self.context(other).disk);
                let first_disk = std::mem::replace(&mut self.context(index).disk, other_disk);
                self.context(other).disk = first_disk;

                // The files of another machine count as damaged.
                self.context(index).disk.suspect_all();
                self.context(other).disk.suspect_all();
            }
            DiskFault::Lies { lies } => self.context(index).disk.set_lies(lies),
            DiskFault::BackedUp => {
                let context = self.context(index);
                context.backup = Some(context.disk.copy());
            }
            DiskFault::Restored { from } => {
                let source = self.require_node(from)?;
                self.require_down(index)?;

                let mut backup = self.context(source).backup.clone().ok_or(Moot::NothingThere)?;
                if source != index {
                    backup.suspect_all();
                }
                self.context(index).disk.replace(backup);
            }
        }
        Ok(())
    }

    /// Saves the whole state of the world.
    pub fn save(&mut self) -> Image<NodeImage<E>> {
        let mut slots = Vec::with_capacity(self.slots.len());
        for slot in &mut self.slots {
            let context = slot.context.as_deref().expect("the turn is over").clone();
            let guest = slot.live_guest().map(E::Node::save);
            slots.push(SlotImage { guest, state: slot.state, clock: slot.clock, context });
        }

        let turn = self.last_turn();
        Image { slots, in_flight: turn.mail.clone(), injector: turn.decider.clone(), now: self.now, turns: self.turns }
    }

    /// Restores an image that was saved from a world with the same setup.
    ///
    /// # Panics
    /// If the image has another number of nodes.
    pub fn restore(&mut self, image: &Image<NodeImage<E>>) {
        assert_eq!(self.slots.len(), image.slots.len(), "an image fits worlds of its own setup");
        for (slot, SlotImage { guest, state, clock, context }) in self.slots.iter_mut().zip(&image.slots) {
            if let Some(guest) = guest {
                // The image can be from a boot with another guest.
                slot.switch_guest(self.setup.guest_in_boot(context.node, context.boot));
                slot.guest.restore(guest);
            }
            slot.state = *state;
            slot.clock = *clock;
            slot.context = Some(Box::new(context.clone()));
        }

        self.now = image.now;
        self.turns = image.turns;

        let turn = self.turn();
        turn.clear();
        turn.mail.clone_from(&image.in_flight);
        turn.decider.clone_from(&image.injector);
    }

    /// Creates an independent copy of this world.
    ///
    /// # Errors
    /// If the engine has no room for its nodes.
    pub fn fork(&mut self) -> Result<Self, Abort> {
        let mut fork = Self::new(Rc::clone(&self.engine), Rc::clone(&self.setup), Injector::default())?;
        for (copy, original) in fork.slots.iter_mut().zip(&mut self.slots) {
            if original.state != State::Down {
                copy.switch_guest(original.guest_index);
                copy.guest.copy(&mut original.guest);
            }
            copy.state = original.state;
            copy.clock = original.clock;
            copy.context.clone_from(&original.context);
        }

        fork.now = self.now;
        fork.turns = self.turns;

        let turn = self.last_turn();
        fork.turn().mail.clone_from(&turn.mail);
        fork.turn().decider.clone_from(&turn.decider);
        Ok(fork)
    }
}
