//! Simulates one Raft cluster for the introduction to Raft, slowly enough for a person to follow each message.
//!
//! The *reader* of the page is client 1, and stores a *word* in the cluster. [`Cluster`] tracks which logs have that
//! write. Some chapters also have another client.
//!
//! The nodes are real Raft nodes in a [`World`], which applies one input (a `Cause`) at a time. This file replaces
//! the usual scheduler, and decides when each input happens: heartbeats come every 1.5 s, and messages take about a
//! second. The nodes' own election timeouts never end. This file wakes a node when the [`Scene`] wants it to time out.
//!
//! | file | purpose |
//! |---|---|
//! | `messages` | classifies, delays and delivers messages |
//! | `prepare` | brings the cluster into the first state of its scene |
//! | `request` | sends and repeats the clients' writes |

mod messages;
mod prepare;
mod request;

use crate::computer::Computer;
use crate::scene::{Scene, ScriptedEvent};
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

/// A second, in the unit of all times.
pub const SECOND: Micros = 1_000_000;
/// The memory of each node, in bytes.
pub const ARENA: u64 = 1 << 20;
/// The ID of the reader as a client.
const READER: u32 = 1;
/// The ID of the other client.
pub const OTHER: u32 = 2;

const SYNC_TIME: Micros = SECOND / 50;
/// The bounds of the election timeout of a node that has already campaigned.
const REPEATED_TIMEOUT: (Micros, Micros) = (7 * SECOND, 12 * SECOND);

/// The settings of each node, with times in microseconds. The election timeout is 50 minutes, so it never ends.
const SETTINGS: &str = "arena=1048576\nheartbeat=1500000\nelection_min=3000000000\nelection_max=3000000001\npre_vote=false\n\
                        check_quorum=false\nsticky_leader=false\ndisk_stall=0\nsnapshot_bytes=0\n";

/// The state of the reader's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Receipt {
    /// It has not been sent yet. The page shows the word in the reader's hand.
    #[serde(rename = "hand")]
    Unsent,
    /// It has been sent, and has no answer yet.
    Asked,
    /// The answer is "done".
    Done,
}

/// An item of the queue. `boot` and `alarm` are the numbers of a node's boot and of its timer. The item is ignored if
/// the node has restarted or set another timer since.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Due {
    /// A message reaches its receiver on the screen, while its delivery waits for an earlier one.
    AppearsToArrive(MessageName),
    Arrive(MessageName),
    Synced {
        node: NodeId,
        boot: u32,
        sync: u64,
    },
    ElectionTimeout {
        node: NodeId,
        ends_at: Micros,
    },
    Heartbeat {
        node: NodeId,
        boot: u32,
        alarm: u64,
    },
    /// The reader's client checks whether it must repeat its request.
    CheckRequest,
    /// A vote request is about to reach the node whose vote the reader decides.
    Question,
    Scripted(ScriptedEvent),
}

/// A cluster, and the reader's write in it.
pub struct Cluster<E: Engine<Turn>> {
    world: World<E>,
    /// This node never boots. It only describes messages.
    describer: E::Node,
    pub(crate) scene: Scene,
    /// The scheduled items, by their time and their serial number.
    queue: BTreeMap<(Micros, u64), Due>,
    /// The last serial number.
    scheduled: u64,
    /// The simulated time.
    pub now: Micros,
    /// Whether the scene is still being prepared. Messages then take almost no time, and no timeout runs.
    is_preparing: bool,

    /// The state of each node.
    pub nodes: Vec<Computer>,
    /// The messages in flight.
    pub flights: Vec<Flight>,
    /// The time of the last arrival on each link, because messages keep their order.
    last_arrivals: BTreeMap<(Endpoint, Endpoint), Micros>,
    /// The nodes on one side of the network's partition; empty without one.
    pub side: Vec<NodeId>,

    /// The state of the reader's request.
    pub receipt: Receipt,
    /// The node that got the reader's last attempt, and the time.
    pub asked: Option<(NodeId, Micros)>,
    /// The time of the answer "done".
    pub done_at: Micros,
    /// The number of times that the reader has sent the request.
    pub attempts: u64,
    /// The encoded request.
    request: Vec<u8>,
    /// Its hash, which identifies its entry in each log.
    write_hash: u64,
    /// The hash and the word of each of the reader's requests, the current one last.
    pub words: Vec<(u64, String)>,
    /// The hash of the other client's write; 0 until that is sent.
    other_hash: u64,
    /// The session ID of each client.
    sessions: BTreeMap<u32, u64>,
    /// For each index and term: the nodes that have stored that entry while they were in its term.
    accepted: BTreeMap<(u64, u64), BTreeSet<NodeId>>,
    /// Whether every later leader must have the write.
    pub is_safe: bool,

    /// Whether the vote request that the reader is to answer is about to arrive.
    pub has_question: bool,
    /// The number of elections that were won since the scene began.
    pub elections: u32,
    /// The number of elections that were started since the scene began.
    pub campaigns: u32,
    /// If a leader has crashed: the number of nodes that had the write at that time.
    pub copies_at_crash: Option<usize>,
    /// The number of times that the network was split.
    pub cuts: u32,
    /// The time of the last split.
    pub cut_at: Micros,
}

impl<E: Engine<Turn>> Cluster<E> {
    /// Returns a cluster at the beginning of its scene. `word` is the value of the reader's write.
    ///
    /// # Errors
    /// If the engine cannot create the nodes.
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
        let describer = engine.node(0)?;

        let mut cluster = Self {
            world: World::new(engine, Rc::new(setup), Injector::default())?,
            describer,
            queue: BTreeMap::new(),
            scheduled: 0,
            now: 0,
            nodes: ids.map(Computer::new).collect(),
            flights: Vec::new(),
            last_arrivals: BTreeMap::new(),
            side: Vec::new(),
            receipt: Receipt::Unsent,
            asked: None,
            done_at: 0,
            attempts: 0,
            write_hash: 0,
            words: Vec::new(),
            other_hash: 0,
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
            is_preparing: true,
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

    /// The size of a majority.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    /// Whether two nodes can reach each other.
    #[must_use]
    pub fn reaches(&self, one: NodeId, other: NodeId) -> bool {
        self.side.is_empty() || self.side.contains(&one) == self.side.contains(&other)
    }

    /// Returns the index and the term of the reader's write on a node's disk.
    #[must_use]
    pub fn find_write(&self, node: &Computer) -> Option<(u64, u64)> {
        node.find(self.write_hash)
    }

    /// Returns the index of the other client's write on a node's disk.
    #[must_use]
    pub fn find_other_write(&self, node: &Computer) -> Option<u64> {
        if self.other_hash == 0 { None } else { node.find(self.other_hash).map(|(index, _)| index) }
    }

    /// A repeated write can have entries of several terms. Returns that of the leader's entry, or else the highest.
    fn term_of_write(&self) -> u64 {
        let term = |node: &Computer| self.find_write(node).map(|(_, term)| term);
        self.leader().and_then(term).or_else(|| self.nodes.iter().filter_map(term).max()).unwrap_or_default()
    }

    /// Whether a node has the write. A copy that the leader's log has replaced does not count.
    #[must_use]
    pub fn has_word(&self, node: &Computer) -> bool {
        self.find_write(node).is_some_and(|(_, term)| term == self.term_of_write())
    }

    /// Whether the write is on its way, or a node is writing it to its disk.
    #[must_use]
    pub fn is_on_its_way(&self) -> bool {
        let is_written = |node: &Computer| node.is_up && node.log.iter().any(|entry| entry.hash == self.write_hash);
        self.flights.iter().any(|flight| flight.kind == Kind::Request) || self.nodes.iter().any(is_written)
    }

    /// The number of nodes with the write.
    #[must_use]
    pub fn copies(&self) -> usize {
        self.nodes.iter().filter(|node| self.has_word(node)).count()
    }

    /// Whether the newest leader reaches a majority.
    #[must_use]
    pub fn leader_has_majority(&self) -> bool {
        self.leader().is_some_and(|leader| {
            let reached = self.nodes.iter().filter(|node| node.is_up && self.reaches(node.node, leader.node));
            reached.count() >= self.majority()
        })
    }

    /// Whether the write is lost although the answer was "done". A cut-off old leader may still have it.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.receipt == Receipt::Done
            && self.leader().is_some_and(|leader| {
                self.find_write(leader).is_none() && self.nodes.iter().all(|node| node.term <= leader.term)
            })
    }

    /// Whether a message with a client's write is in flight.
    #[must_use]
    pub fn is_write_in_flight(&self) -> bool {
        self.flights.iter().any(|flight| matches!(flight.kind, Kind::Request | Kind::Append { has_write: true, .. }))
    }

    fn schedule(&mut self, at: Micros, due: Due) {
        self.scheduled += 1;
        self.queue.insert((at, self.scheduled), due);
    }

    /// Processes the next scheduled item if it is due by `until`. Otherwise, moves to that time and returns `false`.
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
        self.process(due)?;
        Ok(true)
    }

    fn process(&mut self, due: Due) -> Result<(), Abort> {
        match due {
            // The reader sees a heartbeat arrive, and expects the follower's timeout to begin again.
            Due::AppearsToArrive(name) => {
                let is_cut = self.flights.iter().any(|flight| flight.name == name && flight.is_cut);
                self.flights.retain(|flight| flight.name != name);
                if let Endpoint::Node(node) = name.to
                    && !is_cut
                    && self.computer(node).is_up
                    && !self.computer(node).leads()
                {
                    self.restart_timeout(node);
                }
            }
            Due::Arrive(name) => self.arrive(name)?,
            Due::Synced { node, boot, sync } => {
                if self.computer(node).is_up && self.computer(node).boot == boot {
                    self.apply(&Cause::Synced { node, boot, sync, status: 0 })?;
                }
            }
            Due::ElectionTimeout { node, ends_at } => {
                let computer = self.computer(node);
                if computer.is_up && computer.timeout.is_some_and(|(_, current_end)| current_end == ends_at) {
                    self.wake(node)?;
                }
            }
            Due::Heartbeat { node, boot, alarm } => {
                let computer = self.computer(node);
                if computer.leads() && computer.boot == boot && computer.alarm == alarm {
                    self.wake(node)?;
                }
            }
            Due::CheckRequest => self.check_request()?,
            Due::Question => self.has_question = true,
            Due::Scripted(event) => self.perform(event)?,
        }
        Ok(())
    }

    fn perform(&mut self, event: ScriptedEvent) -> Result<(), Abort> {
        match event {
            ScriptedEvent::ReaderWrites => self.send_write(),
            ScriptedEvent::OtherWrites(node) => self.send_other_write(node),
            ScriptedEvent::Crash(node) if self.computer(node).is_up => self.crash(node),
            ScriptedEvent::Start(node) if !self.computer(node).is_up => self.start(node),
            ScriptedEvent::Crash(_) | ScriptedEvent::Start(_) => Ok(()),
        }
    }

    /// Gives an input to the world, and handles the node's response.
    fn apply(&mut self, cause: &Cause) -> Result<(), Abort> {
        // The first event of a step is the cause itself. The others borrow from the world, so copy them.
        let step = self.world.apply(self.now, cause)?;
        let effects: Vec<NodeEffect> =
            (1..step.ends().len()).filter_map(|number| NodeEffect::of(&step.event(number))).collect();
        for effect in effects {
            self.handle_effect(effect)?;
        }
        Ok(())
    }

    fn handle_effect(&mut self, effect: NodeEffect) -> Result<(), Abort> {
        match effect {
            NodeEffect::Sent(name, bytes) => self.launch(name, &bytes),
            NodeEffect::Alarm { node, alarm, at } => {
                self.computer_mut(node).alarm = alarm;
                if self.computer(node).leads() {
                    let boot = self.computer(node).boot;
                    self.schedule(at.max(self.now), Due::Heartbeat { node, boot, alarm });
                } else {
                    self.restart_timeout(node);
                }
            }
            NodeEffect::Sync { node, sync } => {
                let boot = self.computer(node).boot;
                self.schedule(self.now + SYNC_TIME, Due::Synced { node, boot, sync });
            }
            NodeEffect::Note(node, body) => self.handle_note(node, &body),
            NodeEffect::Answer { client, operation, bytes } => match Reply::decode(&bytes) {
                Some(Reply::Ok(Outcome::Session(session))) => _ = self.sessions.insert(client, session),
                Some(Reply::Ok(_)) if client == READER && operation == self.words.len() as u64 => {
                    self.receipt = Receipt::Done;
                    self.done_at = self.now;
                }
                _ => {}
            },
            // A correct node halts rather than replace a committed entry. Like any server, it is started again, and has
            // then forgotten its commit index.
            NodeEffect::Halted(node) => {
                self.mark_down(node)?;
                self.start(node)?;
            }
        }
        Ok(())
    }

    /// Handles a *note*, in which a node reports a change of its state.
    fn handle_note(&mut self, node: NodeId, body: &Body) {
        self.computer_mut(node).note(body);
        match body {
            Body::Role { role: Role::Candidate, .. } => self.campaigns += 1,
            Body::Role { role: Role::Leader, .. } => {
                self.elections += 1;
                for (delay, event) in std::mem::take(&mut self.scene.after_election) {
                    self.schedule(self.now + delay, Due::Scripted(event));
                }
            }
            Body::Durable { .. } => self.update_safety(node),
            _ => {}
        }
    }

    /// Records the entries on a node's disk, and decides whether the write is safe.
    ///
    /// As in the paper's commit rule, a majority must store it, or a later entry, during the term of that entry.
    fn update_safety(&mut self, node: NodeId) {
        let computer = &self.nodes[node as usize - 1];
        let Some((write_index, _)) = self.find_write(computer) else { return };
        let majority = self.majority();
        for (index, entry) in (1..=computer.durable).zip(&computer.log) {
            if entry.term == computer.term {
                let nodes = self.accepted.entry((index, entry.term)).or_default();
                nodes.insert(node);
                self.is_safe |= index >= write_index && nodes.len() >= majority;
            }
        }
    }

    /// Draws a new election timeout for a node. The chapters with one or two nodes have no elections.
    fn restart_timeout(&mut self, node: NodeId) {
        if self.is_preparing || self.nodes.len() < 3 {
            return;
        }
        let (shortest, longest) = match self.computer(node).campaigns {
            0 => self.scene.first_timeout(node),
            _ => REPEATED_TIMEOUT,
        };

        let mut draw = Draw::new(self.scene.seed, Concern::Clock, [u64::from(node), self.scheduled, 0]);
        let ends_at = self.now + shortest + draw.below(longest - shortest);
        self.computer_mut(node).timeout = Some((self.now, ends_at));
        self.schedule(ends_at, Due::ElectionTimeout { node, ends_at });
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
        self.mark_down(node)
    }

    /// Records that a node is down, and drops its messages in flight.
    fn mark_down(&mut self, node: NodeId) -> Result<(), Abort> {
        self.computer_mut(node).crash();
        let names = self.flights.iter().map(|flight| flight.name);
        let sent: Vec<MessageName> = names.filter(|name| name.from == Endpoint::Node(node)).collect();
        for name in sent {
            self.lose(name)?;
        }
        Ok(())
    }

    /// Starts a node.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn start(&mut self, node: NodeId) -> Result<(), Abort> {
        let computer = self.computer_mut(node);
        computer.is_up = true;
        computer.boot += 1;
        self.apply(&Cause::Boot { node, survivors: Vec::new() })
    }

    /// Fires the timer of a node: a leader sends heartbeats, and any other node starts an election.
    pub(crate) fn wake(&mut self, node: NodeId) -> Result<(), Abort> {
        let Computer { boot, alarm, .. } = *self.computer(node);
        self.apply(&Cause::Wake { node, boot, alarm })
    }
}

/// An owned copy of those responses of a node that this crate needs.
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
    Answer {
        client: u32,
        operation: u64,
        bytes: Vec<u8>,
    },
    Halted(NodeId),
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
                Self::Answer { client, operation: Attempt::unpack(operation).operation, bytes: body.to_vec() }
            }
            Effect::Halted { node, .. } | Effect::Trapped { node, .. } => Self::Halted(node),
            _ => return None,
        })
    }
}
