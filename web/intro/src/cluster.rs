//! Runs the nodes at a pace for people.
//!
//! Time is that of the film: a heartbeat every 1.5 s, and copies that arrive one after the other. The nodes do not know the
//! difference. They never time out by themselves: their timeouts are chosen here, and an alarm rings when one ends.

mod messages;
mod prepare;
mod request;

use crate::computer::Computer;
use crate::scene::{Scene, Wish};
use raftbox_abi::client::{Attempt, Outcome, Reply};
use raftbox_abi::note::{Body, Role};
use raftbox_abi::{Boot, Note};
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId};
use raftbox_sim::draw::{Concern, Draw};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::injector::Injector;
use raftbox_sim::world::turn::Turn;
use raftbox_sim::world::{Setup, World};
use std::collections::btree_map::OccupiedEntry;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

pub use messages::{Flight, Kind};
use request::encode;

/// A second.
pub const SECOND: Micros = 1_000_000;
/// The memory of each node.
pub const ARENA: u64 = 1 << 20;
/// The reader, as a client.
pub const YOU: Endpoint = Endpoint::Client(1);
/// Another client.
pub const OTHER: u32 = 2;

const SETTINGS: &str = "arena=1048576\nheartbeat=1500000\nelection_min=3000000000\nelection_max=3000000001\npre_vote=false\n\
                        check_quorum=false\nsticky_leader=false\ndisk_stall=0\nsnapshot_bytes=0\n";

/// The reader's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Receipt {
    /// It was not sent yet.
    Hand,
    /// It has no answer.
    Asked,
    /// The answer is "done".
    Done,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Due {
    /// A heartbeat is seen at its receiver, whose timeout begins again.
    Seen(MessageName),
    Arrive(MessageName),
    Synced(NodeId, u32, u64),
    /// The timeout of a node ends, if it still ends at that time.
    Ring(NodeId, Micros),
    /// The alarm of a leader.
    Heartbeat(NodeId, u32, u64),
    /// The reader looks whether the request has to be repeated.
    Look,
    /// A vote request is about to reach the node whose vote the reader decides.
    Question,
    Wish(Wish),
}

/// A cluster, and the reader's write in it.
pub struct Cluster<E: Engine<Turn>> {
    world: World<E>,
    /// A node that only describes messages.
    reader: E::Node,
    pub(crate) scene: Scene,
    /// Scheduled items, with their times. Those of equal times keep their order.
    queue: BTreeMap<(Micros, u64), Due>,
    scheduled: u64,
    /// The time.
    pub now: Micros,
    /// The nodes.
    pub nodes: Vec<Computer>,
    /// The messages on their way.
    pub flights: Vec<Flight>,
    /// The time of the last arrival on each link, because messages keep their order.
    last: BTreeMap<(Endpoint, Endpoint), Micros>,
    /// The nodes on one side of the cut.
    pub side: Vec<NodeId>,
    /// The state of the reader's request.
    pub receipt: Receipt,
    /// The node that got the last request, and the time.
    pub asked: Option<(NodeId, Micros)>,
    /// The time of the answer "done".
    pub done_at: Micros,
    /// The number of attempts.
    pub attempts: u64,
    /// The hash of the request, which marks its entry in each log.
    word: u64,
    /// The hash and the word of each of the reader's requests, the current one last.
    pub words: Vec<(u64, String)>,
    /// The hash of the other client's write.
    other: u64,
    request: Vec<u8>,
    /// The sessions of the clients.
    sessions: BTreeMap<u32, u64>,
    /// The nodes that have accepted an entry in the term in which it was written: by index and term.
    accepted: BTreeMap<(u64, u64), BTreeSet<NodeId>>,
    /// Whether no later leader can be without the write.
    pub is_safe: bool,
    /// Whether the vote request for the reader is about to arrive.
    pub has_question: bool,
    /// The number of elections since the scene began.
    pub elections: u32,
    /// The number of campaigns since the scene began.
    pub campaigns: u32,
    /// If the leader crashed: the number of copies at that time.
    pub copies_at_crash: Option<usize>,
    /// The number of cuts.
    pub cuts: u32,
    /// When the network was cut last.
    pub cut_at: Micros,
    /// Whether messages take no time, while the scene is prepared.
    is_quick: bool,
}

impl<E: Engine<Turn>> Cluster<E> {
    /// A cluster with a leader, before its scene begins. `guests` has the engine's guest for each node.
    ///
    /// # Errors
    /// If the engine has no room for the nodes.
    pub fn new(engine: Rc<E>, scene: Scene, word: &str) -> Result<Self, Abort> {
        let ids = 1..=scene.nodes;
        let voters: Vec<u32> = ids.clone().collect();
        let boot = |node| Boot {
            version: raftbox_abi::VERSION,
            node,
            voters: voters.clone(),
            learners: Vec::new(),
            settings: SETTINGS,
        };
        let nodes = ids.clone().map(|node| (scene.guest(node), vec![(1, boot(node).encode())])).collect();
        let setup = Setup { seed: scene.seed, nodes, changes: Vec::new(), clients: OTHER, servers: None };
        let reader = engine.node(0)?;
        let mut cluster = Self {
            world: World::new(engine, Rc::new(setup), Injector::default())?,
            reader,
            queue: BTreeMap::new(),
            scheduled: 0,
            now: 0,
            nodes: ids.map(Computer::new).collect(),
            flights: Vec::new(),
            last: BTreeMap::new(),
            side: Vec::new(),
            receipt: Receipt::Hand,
            asked: None,
            done_at: 0,
            attempts: 0,
            word: 0,
            words: Vec::new(),
            other: 0,
            request: Vec::new(),
            sessions: BTreeMap::new(),
            accepted: BTreeMap::new(),
            is_safe: false,
            has_question: false,
            elections: 0,
            campaigns: 0,
            copies_at_crash: None,
            cuts: 0,
            cut_at: 0,
            is_quick: true,
            scene,
        };
        cluster.prepare(word)?;
        Ok(cluster)
    }

    /// The state of a node.
    ///
    /// # Panics
    /// If there is no such node.
    #[must_use]
    pub fn computer(&self, node: NodeId) -> &Computer {
        &self.nodes[node as usize - 1]
    }

    fn computer_mut(&mut self, node: NodeId) -> &mut Computer {
        &mut self.nodes[node as usize - 1]
    }

    /// The leader of the highest term.
    #[must_use]
    pub fn leader(&self) -> Option<&Computer> {
        self.nodes.iter().filter(|node| node.leads()).max_by_key(|node| node.term)
    }

    /// The number of nodes that are more than half.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    /// Whether two nodes can reach each other.
    #[must_use]
    pub fn reaches(&self, one: NodeId, other: NodeId) -> bool {
        self.side.is_empty() || self.side.contains(&one) == self.side.contains(&other)
    }

    /// The index and the term of the write in a node's log.
    #[must_use]
    pub fn word_of(&self, node: &Computer) -> Option<(u64, u64)> {
        node.find(self.word)
    }

    /// The index of the other client's write in a node's log.
    #[must_use]
    pub fn other_of(&self, node: &Computer) -> Option<u64> {
        if self.other == 0 { None } else { node.find(self.other).map(|(index, _)| index) }
    }

    /// The term of the write that counts: that of the leader, or else the latest.
    fn current(&self) -> u64 {
        let term = |node: &Computer| self.word_of(node).map(|(_, term)| term);
        self.leader().and_then(term).or_else(|| self.nodes.iter().filter_map(term).max()).unwrap_or_default()
    }

    /// Whether a node has the write. A copy that the leader's log has replaced does not count.
    #[must_use]
    pub fn has_word(&self, node: &Computer) -> bool {
        self.word_of(node).is_some_and(|(_, term)| term == self.current())
    }

    /// Whether the write is on its way, or a node is writing it to its disk.
    #[must_use]
    pub fn is_on_its_way(&self) -> bool {
        let is_written = |node: &Computer| node.is_up && node.log.iter().any(|entry| entry.hash == self.word);
        self.flights.iter().any(|flight| flight.kind == Kind::Ask) || self.nodes.iter().any(is_written)
    }

    /// The number of nodes with the write.
    #[must_use]
    pub fn copies(&self) -> usize {
        self.nodes.iter().filter(|node| self.has_word(node)).count()
    }

    /// Whether the newest leader reaches a majority.
    #[must_use]
    pub fn decides(&self) -> bool {
        self.leader().is_some_and(|leader| {
            let reached = self.nodes.iter().filter(|node| node.is_up && self.reaches(node.node, leader.node));
            reached.count() >= self.majority()
        })
    }

    /// Whether the write is lost although the answer was "done". An old leader behind a cut may not know it yet.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.receipt == Receipt::Done
            && self.leader().is_some_and(|leader| {
                self.word_of(leader).is_none() && self.nodes.iter().all(|node| node.term <= leader.term)
            })
    }

    /// Whether a request, a copy of the write or the answer is on its way.
    #[must_use]
    pub fn is_bright(&self) -> bool {
        self.flights.iter().any(|flight| matches!(flight.kind, Kind::Ask | Kind::Append { is_bright: true, .. }))
    }

    fn schedule(&mut self, at: Micros, due: Due) {
        self.scheduled += 1;
        self.queue.insert((at, self.scheduled), due);
    }

    /// Processes the next scheduled item, if it is due by then. Otherwise it is that time now.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn step(&mut self, until: Micros) -> Result<bool, Abort> {
        let next = self.queue.first_entry().filter(|first| first.key().0 <= until);
        let Some(((at, _), due)) = next.map(OccupiedEntry::remove_entry) else {
            self.now = self.now.max(until);
            return Ok(false);
        };
        self.now = self.now.max(at);
        self.happens(due)?;
        Ok(true)
    }

    fn happens(&mut self, due: Due) -> Result<(), Abort> {
        match due {
            Due::Seen(name) => {
                let is_cut = self.flights.iter().any(|flight| flight.name == name && flight.is_cut);
                self.flights.retain(|flight| flight.name != name);
                if let Endpoint::Node(node) = name.to
                    && !is_cut
                    && self.computer(node).is_up
                    && !self.computer(node).leads()
                {
                    self.wait(node);
                }
            }
            Due::Arrive(name) => self.arrive(name)?,
            Due::Synced(node, boot, sync) => {
                if self.computer(node).is_up && self.computer(node).boot == boot {
                    self.apply(&Cause::Synced { node, boot, sync, status: 0 })?;
                }
            }
            Due::Ring(node, until) => {
                let computer = self.computer(node);
                if computer.is_up && computer.ring.is_some_and(|(_, ends)| ends == until) {
                    self.wake(node)?;
                }
            }
            Due::Heartbeat(node, boot, alarm) => {
                let computer = self.computer(node);
                if computer.leads() && (computer.boot, computer.alarm) == (boot, alarm) {
                    self.wake(node)?;
                }
            }
            Due::Look => self.look()?,
            Due::Question => self.has_question = true,
            Due::Wish(wish) => self.grant(wish)?,
        }
        Ok(())
    }

    /// Does what the scene wants.
    fn grant(&mut self, wish: Wish) -> Result<(), Abort> {
        match wish {
            Wish::Ask => self.ask(),
            Wish::Other(node) => self.ask_other(node),
            Wish::Crash(node) if self.computer(node).is_up => self.crash(node),
            Wish::Start(node) if !self.computer(node).is_up => self.start(node),
            Wish::Crash(_) | Wish::Start(_) => Ok(()),
        }
    }

    /// Applies a cause, and takes note of its effects.
    fn apply(&mut self, cause: &Cause) -> Result<(), Abort> {
        let step = self.world.apply(self.now, cause)?;
        let effects: Vec<NodeEffect> =
            (1..step.ends().len()).filter_map(|number| NodeEffect::of(&step.event(number))).collect();
        effects.into_iter().try_for_each(|effect| self.take(effect))
    }

    fn take(&mut self, effect: NodeEffect) -> Result<(), Abort> {
        match effect {
            NodeEffect::Sent(name, bytes) => self.fly(name, &bytes),
            NodeEffect::Alarm { node, alarm, at } => {
                self.computer_mut(node).alarm = alarm;
                if self.computer(node).leads() {
                    let boot = self.computer(node).boot;
                    self.schedule(at.max(self.now), Due::Heartbeat(node, boot, alarm));
                } else {
                    self.wait(node);
                }
            }
            NodeEffect::Sync { node, sync } => {
                let boot = self.computer(node).boot;
                self.schedule(self.now + SECOND / 50, Due::Synced(node, boot, sync));
            }
            NodeEffect::Note(node, body) => self.note(node, &body),
            NodeEffect::Answer(client, operation, bytes) => match Reply::decode(&bytes) {
                Some(Reply::Ok(Outcome::Session(session))) => _ = self.sessions.insert(client, session),
                Some(Reply::Ok(_)) if client == 1 && operation == self.words.len() as u64 => {
                    (self.receipt, self.done_at) = (Receipt::Done, self.now);
                }
                _ => {}
            },
            // A correct node gives up rather than replace a confirmed write. As with any server, it is started again, and by then
            // it has forgotten what was confirmed.
            NodeEffect::GaveUp(node) => {
                self.leave(node)?;
                self.start(node)?;
            }
        }
        Ok(())
    }

    fn note(&mut self, node: NodeId, body: &Body) {
        self.computer_mut(node).note(body);
        match body {
            Body::Role { role: Role::Candidate, .. } => self.campaigns += 1,
            Body::Role { role: Role::Leader, .. } => {
                self.elections += 1;
                for (after, wish) in self.scene.after_election.clone() {
                    self.schedule(self.now + after, Due::Wish(wish));
                }
                self.scene.after_election.clear();
            }
            Body::Durable { .. } => self.accept(node),
            _ => {}
        }
    }

    /// An entry is safe when a majority has accepted it in the term in which it was written, with everything before it.
    fn accept(&mut self, node: NodeId) {
        let computer = &self.nodes[node as usize - 1];
        let Some((word, _)) = self.word_of(computer) else { return };
        let majority = self.majority();
        for (index, entry) in (1..=computer.durable).zip(&computer.log) {
            if entry.term == computer.term {
                let nodes = self.accepted.entry((index, entry.term)).or_default();
                nodes.insert(node);
                self.is_safe |= index >= word && nodes.len() >= majority;
            }
        }
    }

    /// The timeout of a node begins.
    fn wait(&mut self, node: NodeId) {
        if self.is_quick || self.nodes.len() < 3 {
            return;
        }
        let (low, high) = match self.computer(node).campaigns {
            0 => self.scene.patience(node),
            _ => (7 * SECOND, 12 * SECOND),
        };
        let mut draw = Draw::new(self.scene.seed, Concern::Clock, [u64::from(node), self.scheduled, 0]);
        let ends = self.now + low + draw.below(high - low);
        self.computer_mut(node).ring = Some((self.now, ends));
        self.schedule(ends, Due::Ring(node, ends));
    }

    /// Crashes a node. The messages that it is sending are lost.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn crash(&mut self, node: NodeId) -> Result<(), Abort> {
        if self.computer(node).leads() {
            self.copies_at_crash = Some(self.copies());
        }
        self.apply(&Cause::Crash { node })?;
        self.leave(node)
    }

    /// A node is down. The messages that it was sending are lost.
    fn leave(&mut self, node: NodeId) -> Result<(), Abort> {
        self.computer_mut(node).crash();
        let sent = self.flights.iter().filter(|flight| flight.name.from == Endpoint::Node(node));
        let sent: Vec<MessageName> = sent.map(|flight| flight.name).collect();
        sent.into_iter().try_for_each(|name| self.lose(name))
    }

    /// Starts a node.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn start(&mut self, node: NodeId) -> Result<(), Abort> {
        let computer = self.computer_mut(node);
        (computer.is_up, computer.boot) = (true, computer.boot + 1);
        self.apply(&Cause::Boot { node, survivors: Vec::new() })
    }

    /// The alarm of a node rings: a leader sends heartbeats, and any other node asks for votes.
    pub(crate) fn wake(&mut self, node: NodeId) -> Result<(), Abort> {
        let Computer { boot, alarm, .. } = *self.computer(node);
        self.apply(&Cause::Wake { node, boot, alarm })
    }
}

/// An effect, as far as this crate needs it.
enum NodeEffect {
    Sent(MessageName, Vec<u8>),
    Alarm {
        node: NodeId,
        alarm: u64,
        at: Micros,
    },
    Sync {
        node: NodeId,
        sync: u64,
    },
    Note(NodeId, Body),
    /// A client gets an answer to an operation.
    Answer(u32, u64, Vec<u8>),
    GaveUp(NodeId),
}

impl NodeEffect {
    fn of(event: &Event<'_>) -> Option<Self> {
        let Event::Effect(effect) = event else { return None };
        Some(match *effect {
            Effect::Sent { message, bytes, .. } => Self::Sent(message, bytes.to_vec()),
            Effect::WakeAt { node, alarm, at } => Self::Alarm { node, alarm, at },
            Effect::Sync { node, sync, .. } => Self::Sync { node, sync },
            Effect::Note { node, kind, body } => Self::Note(node, Note::decode(kind, body)?.body),
            Effect::Received { client, operation, body } => {
                Self::Answer(client, Attempt::unpack(operation).operation, body.to_vec())
            }
            Effect::Halted { node, .. } | Effect::Trapped { node, .. } => Self::GaveUp(node),
            _ => return None,
        })
    }
}
