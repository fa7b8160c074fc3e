//! The world: nodes with their disks and clocks, and the messages between them.
//!
//! A world applies one cause at a given time, and records the cause and its effects. It decides nothing and knows nothing of
//! Raft: messages and notes are bytes. In a live run the causes come from the [scheduler](crate::scheduler), in a replay
//! from the recording. The world can't tell the difference, so a replay is exact.
//!
//! | file | content |
//! |---|---|
//! | [`turn`] | one turn of one node: serves its imports, records its effects |
//! | [`disk`] | files, unsynced operations, the state after a crash |
//! | [`in_flight`] | messages that were sent and not yet delivered |
//! | [`injector`] | faults within a turn |
//! | `program` | serves users' programs during their turns |

pub mod disk;
pub mod in_flight;
pub mod injector;
#[cfg(any(test, feature = "wasmtime"))]
pub mod metadata;
#[cfg(feature = "wasmtime")]
#[doc(hidden)]
pub mod program;
pub mod turn;

use crate::engine::{Abort, Call, Ended, Engine, Node as _};
use in_flight::Message;
use injector::Injector;
use raftbox_abi::boundary::TRANSFER_BYTES_MAX;
use raftbox_abi::client::Attempt;
use raftbox_event::clock::Clock;
use raftbox_event::{
    Cause, DiskFault, Effect, Encoder, Endpoint, Input, MessageName, Micros, Moot, NodeId, Operation, Signal, Survivor,
};
pub use raftbox_scenario::setup::{Boots, Setup};
use std::rc::Rc;
use turn::{LogLine, NodeContext, Turn};

/// The names of release 0.1.0.
pub use self::{in_flight as mail, injector as decider};

/// The result of a cause. An ignored cause has a reason.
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

/// One node: its guest, state, clock and context.
struct Slot<N> {
    guest: N,
    /// The index of `guest` among the engine's guests.
    runs: usize,
    /// The other guests that it runs in some of its boots.
    others: Vec<(usize, N)>,
    state: State,
    clock: Clock,
    /// Lent to the turn while the node has one.
    context: Option<Box<NodeContext>>,
}

impl<N> Slot<N> {
    /// From now on the node runs this guest of the engine.
    fn run(&mut self, guest: usize) {
        if let Some((other, node)) = self.others.iter_mut().find(|(other, _)| *other == guest) {
            std::mem::swap(&mut self.runs, other);
            std::mem::swap(&mut self.guest, node);
        }
    }
}

#[derive(Clone)]
struct SlotImage<I> {
    guest: Option<I>,
    state: State,
    clock: Clock,
    context: NodeContext,
}

/// A snapshot of a world, between two causes. It shares guest memory, disks and messages with the original world until either changes them.
#[derive(Clone)]
pub struct Image<I> {
    slots: Vec<SlotImage<I>>,
    in_flight: in_flight::InFlight,
    injector: Injector,
    at: Micros,
    turns: u64,
}

/// Nodes, disks, clocks and messages, over an engine.
pub struct World<E: Engine<Turn>> {
    engine: Rc<E>,
    setup: Rc<Setup>,
    /// The seed of the nodes' random numbers.
    seed: u64,
    slots: Vec<Slot<E::Node>>,
    turn: Option<Box<Turn>>,
    at: Micros,
    turns: u64,
    was_ignored: bool,
}

pub(crate) type NodeImage<E> = <<E as Engine<Turn>>::Node as crate::engine::Node<Turn>>::Image;

impl<E: Engine<Turn>> World<E> {
    /// A world at time 0, all of whose nodes are down.
    ///
    /// # Errors
    /// If the engine has no room for its nodes.
    pub fn new(engine: Rc<E>, setup: Rc<Setup>, injector: Injector) -> Result<Self, Abort> {
        crate::bug::note_seed(setup.seed);
        let mut slots = Vec::new();
        for (node, (guest, _)) in setup.ids().zip(&setup.nodes) {
            let mut others: Vec<(usize, E::Node)> = Vec::new();
            for (_, _, other) in setup.changes.iter().filter(|(of, ..)| *of == node) {
                if other != guest && others.iter().all(|(known, _)| known != other) {
                    others.push((*other, engine.node(*other)?));
                }
            }
            slots.push(Slot {
                guest: engine.node(*guest)?,
                runs: *guest,
                others,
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
            at: 0,
            turns: 0,
            was_ignored: false,
        })
    }

    /// Applies a cause, and returns it with its effects, encoded. `at` must not be before the time of the previous cause.
    ///
    /// # Errors
    /// If the engine failed. The world is then unusable.
    ///
    /// # Panics
    /// If time runs backward.
    #[inline(never)]
    pub fn apply(&mut self, at: Micros, cause: &Cause) -> Result<&Encoder, Abort> {
        let later = at.checked_sub(self.at).expect("time does not run backward");
        self.at = at;
        let turn = self.turn();
        turn.clear();
        turn.step.cause(later, cause);
        let acted = self.act(cause)?;
        self.was_ignored = acted.is_err();
        if let Err(reason) = acted {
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

    /// Whether the cause of the last step had nothing to act on.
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
        (0..self.slots.len()).for_each(|index| self.context(index).reseed(seed));
    }

    /// The faults within turns.
    pub fn injector(&mut self) -> &mut Injector {
        &mut self.turn().decider
    }

    /// The name of [`injector`](Self::injector) in release 0.1.0.
    pub fn decider(&mut self) -> &mut Injector {
        self.injector()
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
        self.index(node).map_or(State::Down, |index| self.slots[index].state)
    }

    /// The disk of a node.
    ///
    /// # Panics
    /// If the engine failed in the last step.
    #[must_use]
    pub fn disk(&self, node: NodeId) -> Option<&disk::Disk> {
        self.index(node).map(|index| &self.slots[index].context.as_ref().expect("the turn is over").disk)
    }

    /// The node's description of its state, for people; `None` while it is down, or if it has none.
    pub fn inspect(&mut self, node: NodeId) -> Option<String> {
        let index = self.index(node)?;
        let slot = &mut self.slots[index];
        if slot.state == State::Down { None } else { slot.guest.inspect() }
    }

    /// A hash of the state of each guest that is up, from S1 on.
    pub fn fingerprints(&mut self) -> Vec<Option<u64>> {
        let of = |slot: &mut Slot<E::Node>| {
            if slot.state == State::Down { None } else { slot.guest.fingerprint() }
        };
        self.slots.iter_mut().map(of).collect()
    }

    fn turn(&mut self) -> &mut Turn {
        self.turn.as_mut().expect("the turn is over")
    }

    fn index(&self, node: NodeId) -> Option<usize> {
        self.setup.place(node).filter(|index| *index < self.slots.len())
    }

    fn context(&mut self, index: usize) -> &mut NodeContext {
        self.slots[index].context.as_mut().expect("the turn is over")
    }

    #[inline]
    fn act(&mut self, cause: &Cause) -> Result<Applied, Abort> {
        match cause.input() {
            Input::Boot { node, survivors } => self.boot(node, survivors),
            Input::Deliver { message: name, keep, alterations, .. } => match self.arrive(name, keep) {
                Ok(mut message) => {
                    message.alter(alterations);
                    self.deliver(name, message)
                }
                Err(reason) => Ok(Err(reason)),
            },
            Input::Wake { node, boot, alarm } => match self.awake(node, boot) {
                Ok(index) => {
                    let context = self.context(index);
                    if !context.alarm_set || context.alarms != alarm + 1 {
                        return Ok(Err(Moot::AlarmReplaced));
                    }
                    context.alarm_set = false;
                    self.call(index, Call::Wake).map(Ok)
                }
                Err(reason) => Ok(Err(reason)),
            },
            Input::Synced { node, boot, sync, status } => match self.awake(node, boot) {
                Ok(index) => match self.context(index).disk.synced(sync, status == 0) {
                    Some(ticket) => self.call(index, Call::Synced(ticket, status)).map(Ok),
                    None => Ok(Err(Moot::NoSuchSync)),
                },
                Err(reason) => Ok(Err(reason)),
            },
            Input::Signal { node, signal } => self.signal(node, signal),
            _ => Ok(self.set(cause)),
        }
    }

    /// Sends a signal to a program.
    #[cold]
    fn signal(&mut self, node: NodeId, signal: Signal) -> Result<Applied, Abort> {
        match self.up(node) {
            Ok(index) => self.call(index, Call::of_signal(signal)).map(Ok),
            Err(reason) => Ok(Err(reason)),
        }
    }

    /// Applies a cause that gives no node a turn.
    #[inline(never)]
    fn set(&mut self, cause: &Cause) -> Applied {
        match cause.input() {
            Input::Crash { node } => {
                let index = self.up(node)?;
                self.slots[index].state = State::Down;
            }
            Input::Pause { node } => {
                let index = self.up(node)?;
                if self.slots[index].state == State::Paused {
                    return Err(Moot::NodePaused);
                }
                self.slots[index].state = State::Paused;
            }
            Input::Resume { node } => {
                let index = self.up(node)?;
                if self.slots[index].state == State::Up {
                    return Err(Moot::NodeRunning);
                }
                self.slots[index].state = State::Up;
            }
            Input::Lose { message, keep } => {
                let message = self.turn().mail.take(message, keep).ok_or(Moot::NoSuchMessage)?;
                self.turn().mail.recycle(message);
            }
            Input::Request { client, operation, attempt, to, body } => {
                let (from, to) = (Endpoint::Client(client), Endpoint::Node(to));
                if client > self.setup.clients {
                    return Err(Moot::NoSuchEndpoint);
                }
                if body.len() > TRANSFER_BYTES_MAX as usize {
                    return Err(Moot::TooLarge);
                }
                let operation = Attempt { operation, attempt }.pack();
                let turn = self.turn();
                let message = turn.mail.post(from, to, operation, body);
                turn.step.effect(&Effect::Sent { message, operation, bytes: body });
            }
            Input::Clock { node, jump, ppm } => {
                let index = self.index(node).ok_or(Moot::NoSuchEndpoint)?;
                let at = self.at;
                self.slots[index].clock.set(at, jump, ppm);
                self.context(index).steady.set(at, 0, ppm);
            }
            Input::Disk { node, fault } => self.apply_disk_fault(node, fault)?,
            Input::Operate { operation: Operation::Runs(words), .. } => words.clone_into(&mut self.turn().command),
            Input::Operate { node, operation } => {
                let at = self.at;
                self.turn().roster.apply(at, node, operation);
            }
            Input::Unknown { .. } => return Err(Moot::NoSuchEndpoint),
            _ => {}
        }
        Ok(())
    }

    /// Damages, repairs or swaps a disk.
    #[cold]
    fn apply_disk_fault(&mut self, node: NodeId, fault: DiskFault) -> Applied {
        let index = self.index(node).ok_or(Moot::NoSuchEndpoint)?;
        let is_down = |index: usize| if self.slots[index].state == State::Down { Ok(()) } else { Err(Moot::NodeUp) };
        match fault {
            DiskFault::Rot { file, offset, xor } => {
                let there = self.context(index).disk.rot(file, offset, xor);
                return if there { Ok(()) } else { Err(Moot::NothingThere) };
            }
            DiskFault::Wiped => {
                is_down(index)?;
                self.context(index).disk.wipe();
            }
            DiskFault::Swapped { with } => {
                let other = self.index(with).ok_or(Moot::NoSuchEndpoint)?;
                is_down(index)?;
                is_down(other)?;
                let theirs = std::mem::take(&mut self.context(other).disk);
                let mine = std::mem::replace(&mut self.context(index).disk, theirs);
                self.context(other).disk = mine;
                self.context(index).disk.suspect_all();
                self.context(other).disk.suspect_all();
            }
            DiskFault::Lies { lies } => self.context(index).disk.set_lies(lies),
            DiskFault::BackedUp => {
                let context = self.context(index);
                context.backup = Some(context.disk.copy());
            }
            DiskFault::Restored { from } => {
                let from = self.index(from).ok_or(Moot::NoSuchEndpoint)?;
                is_down(index)?;
                let mut copy = self.context(from).backup.clone().ok_or(Moot::NothingThere)?;
                if from != index {
                    copy.suspect_all();
                }
                self.context(index).disk.replace(copy);
            }
        }
        Ok(())
    }

    /// The index of a node that is up, paused or not.
    fn up(&self, node: NodeId) -> Result<usize, Moot> {
        let index = self.index(node).ok_or(Moot::NoSuchEndpoint)?;
        if self.slots[index].state == State::Down { Err(Moot::NodeDown) } else { Ok(index) }
    }

    /// The index of a node that is up, not paused, and in this boot.
    #[inline]
    fn awake(&mut self, node: NodeId, boot: u32) -> Result<usize, Moot> {
        let index = self.up(node)?;
        if self.slots[index].state == State::Paused {
            return Err(Moot::NodePaused);
        }
        if self.context(index).boot == boot { Ok(index) } else { Err(Moot::BootOver) }
    }

    #[cold]
    fn boot(&mut self, node: NodeId, survivors: &[Survivor]) -> Result<Applied, Abort> {
        let Some(index) = self.index(node) else { return Ok(Err(Moot::NoSuchEndpoint)) };
        if self.slots[index].state != State::Down && !self.context(index).has_exited {
            return Ok(Err(Moot::NodeUp));
        }
        let setup = Rc::clone(&self.setup);
        // Release 0.1.2 made all writes durable when a program started again, and its runs have them as survivors.
        let keeps_cache = self.slots[index].state != State::Down && survivors.is_empty();
        let (seed, context) = (self.seed, self.context(index));
        if keeps_cache {
            context.disk.restart_program();
        } else {
            context.disk.recover(survivors);
        }
        context.start(seed);
        let boot = context.boot;
        let chosen = self.turn().roster.server(node).program.map(usize::from).filter(|_| setup.servers.is_some());
        let slot = &mut self.slots[index];
        if let Some(new) = chosen.filter(|new| *new != slot.runs && slot.others.iter().all(|(other, _)| other != new)) {
            slot.others.push((new, self.engine.node(new)?));
        }
        slot.run(chosen.unwrap_or_else(|| setup.guest(node, boot)));
        self.slots[index].guest.reset();
        self.slots[index].state = State::Up;
        let argument = setup.nodes[index].1.iter().rfind(|(from, _)| *from <= boot).expect("the first is from boot 1");
        self.call(index, Call::Boot(&argument.1)).map(Ok)
    }

    /// Takes a message off the network, unless its receiver cannot take a turn now.
    #[inline]
    fn arrive(&mut self, name: MessageName, keep: bool) -> Result<Message, Moot> {
        if let Some(node) = self.setup.receiver(name.to) {
            match self.index(node).map(|index| self.slots[index].state) {
                Some(State::Paused) => return Err(Moot::NodePaused),
                Some(State::Up) => {}
                Some(State::Down) | None => {
                    // A message to a node that is down is dropped.
                    self.turn().mail.take(name, keep).ok_or(Moot::NoSuchMessage)?;
                    return Err(Moot::NodeDown);
                }
            }
        }
        self.turn().mail.take(name, keep).ok_or(Moot::NoSuchMessage)
    }

    #[inline]
    fn deliver(&mut self, name: MessageName, message: Message) -> Result<Applied, Abort> {
        match (name.from, name.to) {
            (from, to) if self.setup.servers.is_some() => {
                let index = self.index(to.program()).expect("it arrived");
                self.call(index, Call::Deliver(from.program(), &message.bytes))?;
            }
            (_, Endpoint::Client(client)) => {
                let effect = Effect::Received { client, operation: message.operation, body: &message.bytes };
                self.turn().step.effect(&effect);
            }
            (Endpoint::Node(from), Endpoint::Node(to)) => {
                let index = self.index(to).expect("it arrived");
                self.call(index, Call::Deliver(from, &message.bytes))?;
            }
            (Endpoint::Client(client), Endpoint::Node(to)) => {
                let index = self.index(to).expect("it arrived");
                self.call(index, Call::Request(client, message.operation, &message.bytes))?;
            }
        }
        self.turn().mail.recycle(message);
        Ok(Ok(()))
    }

    /// Gives a node its turn.
    fn call(&mut self, index: usize, call: Call<'_>) -> Result<(), Abort> {
        let slot = &mut self.slots[index];
        assert!(slot.state != State::Down, "a node that is down takes no turn");
        let mut turn = self.turn.take().expect("the turn before is over");
        turn.begin(slot.context.take().expect("the turn before is over"), slot.clock.local(self.at));
        let (mut turn, ended) = match turn.enter(self.at) {
            Ok(()) => slot.guest.call(turn, call),
            Err(line) => (turn, Ok(Ended::Trapped(line))),
        };
        let ended = match ended {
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
                turn.trap(node, &text);
            }
        }
        self.turn = Some(turn);
        Ok(())
    }

    /// Saves the whole state of the world.
    pub fn save(&mut self) -> Image<NodeImage<E>> {
        let slots = self
            .slots
            .iter_mut()
            .map(|slot| {
                let context = slot.context.as_deref().expect("the turn is over").clone();
                // A node that is down has no memory to save.
                let guest = (slot.state != State::Down).then(|| slot.guest.save());
                SlotImage { guest, state: slot.state, clock: slot.clock, context }
            })
            .collect();
        let turn = self.last_turn();
        Image { slots, in_flight: turn.mail.clone(), injector: turn.decider.clone(), at: self.at, turns: self.turns }
    }

    /// Restores an image that was saved from a world with the same setup.
    ///
    /// # Panics
    /// If the image has another number of nodes.
    pub fn restore(&mut self, image: &Image<NodeImage<E>>) {
        assert_eq!(self.slots.len(), image.slots.len(), "an image fits worlds of its own setup");
        for (slot, SlotImage { guest, state, clock, context }) in self.slots.iter_mut().zip(&image.slots) {
            if let Some(guest) = guest {
                slot.run(self.setup.guest(context.node, context.boot));
                slot.guest.restore(guest);
            }
            (slot.state, slot.clock) = (*state, *clock);
            slot.context = Some(Box::new(context.clone()));
        }
        (self.at, self.turns) = (image.at, image.turns);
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
        for (theirs, ours) in fork.slots.iter_mut().zip(&mut self.slots) {
            if ours.state != State::Down {
                theirs.run(ours.runs);
                theirs.guest.copy(&mut ours.guest);
            }
            (theirs.state, theirs.clock) = (ours.state, ours.clock);
            theirs.context.clone_from(&ours.context);
        }
        (fork.at, fork.turns) = (self.at, self.turns);
        let turn = self.last_turn();
        let theirs = fork.turn();
        theirs.mail.clone_from(&turn.mail);
        theirs.decider.clone_from(&turn.decider);
        Ok(fork)
    }
}
