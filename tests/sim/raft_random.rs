//! Tests the Raft core with random faults. The network drops, duplicates and reorders messages, and nodes crash and
//! lose their unsynced writes. This file has its own small simulator. All times are in microseconds.
//!
//! Each seed is one run. During the run, `History` checks the outputs of all nodes against the properties in Figure 3
//! of the Raft paper. It omits Leader Append-Only, which the core cannot break without breaking Log Matching. At the
//! end all faults heal, and the cluster must elect a leader, commit an entry and agree on its log. A failing seed is
//! printed, and fails in the same way each time.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use crate::disk::Disk;
use raftbox_node::raft::{
    Change, Config, Configuration, Entropy, Entry, Index, Input, Message, Micros, NodeId, Note, Output, Raft, Record,
    Role, Step, Term,
};

/// The random number generator SplitMix64 (Steele, Lea and Flood 2014).
struct Random(u64);

impl Random {
    fn below(&mut self, n: u64) -> u64 {
        self.draw() % n
    }

    fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }
}

impl Entropy for Random {
    fn draw(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }
}

#[derive(Default)]
struct Node {
    /// `None` while the node is down.
    core: Option<Raft>,
    disk: Disk,
    alarm: Option<Micros>,
    applied: Index,
    /// The state machine: a hash of all applied entries. It is stored twice in a row, which makes its snapshot 16 bytes
    /// long.
    machine: Vec<u8>,
    /// The index of the configuration that the core has last reported.
    configured: Index,
    /// The last term and vote that are known to be durable. They must survive a crash.
    durable: (Term, Option<NodeId>),
}

/// A scheduled event.
enum Due {
    Deliver { from: NodeId, to: NodeId, message: Message },
    Synced { node: NodeId, boot: u64 },
    Restart { node: NodeId },
}

struct Cluster {
    random: Random,
    config: Config,
    /// The initial members.
    membership: Configuration,
    /// The number of further nodes, which start outside the cluster. If it is 0, the members never change.
    spare: u32,
    nodes: BTreeMap<NodeId, Node>,
    /// How often each node has booted. A sync from an earlier boot never completes.
    boots: BTreeMap<NodeId, u64>,
    /// The scheduled events, by their time and then by a value of `counter`.
    agenda: BTreeMap<(Micros, u64), Due>,
    /// The source of unique numbers, for events and for the tokens of requests.
    counter: u64,
    now: Micros,
    /// Whether the faults have ended.
    healed: bool,
    /// One side of a partition. These nodes reach only each other.
    cut: BTreeSet<NodeId>,
    history: History,
}

/// The outputs of all nodes so far, as far as the checks need them. Its counters show that a run has tested something.
#[derive(Default)]
struct History {
    leaders: BTreeMap<Term, NodeId>,
    /// Each committed entry, with the term of the node that first applied it.
    committed: BTreeMap<Index, (Entry, Term)>,
    /// Each entry that was ever appended, by its index and term, with the term of the entry before it.
    appended: BTreeMap<(Index, Term), (Entry, Term)>,
    /// The machine after each index that was ever applied.
    machines: BTreeMap<Index, Vec<u8>>,
    /// The number of snapshots that nodes took.
    snapshots: u64,
    /// The number of snapshots that nodes installed from a leader.
    installed: u64,
    /// The pending reads, by node and token. Each has the highest committed index at its start, and whether it may use
    /// a lease.
    reads: BTreeMap<(NodeId, u64), (Index, bool)>,
    /// The number of answered reads.
    answered: u64,
    /// The number of answered reads that were allowed to use a lease.
    leased: u64,
    /// How often a node truncated its log.
    truncates: u64,
    /// How often a node adopted a later configuration.
    configured: u64,
    /// How often a node went back to an earlier configuration.
    rolled_back: u64,
}

impl History {
    /// Election Safety, and Leader Completeness.
    fn leads(&mut self, id: NodeId, term: Term, core: &Raft) {
        let first = *self.leaders.entry(term).or_insert(id);
        assert_eq!(first, id, "two leaders in term {term}");
        for (&index, (entry, known)) in &self.committed {
            if *known < term && index > core.log().base().index {
                assert_eq!(core.log().get(index), Some(entry), "leader {id} lacks {index}");
            }
        }
    }

    /// Log Matching: entries with the same index and term are equal, and so are the terms of the entries before them.
    fn appends(&mut self, index: Index, entry: &Entry, before: Term) {
        let said = (entry.clone(), before);
        let first = self.appended.entry((index, entry.term)).or_insert_with(|| said.clone());
        assert_eq!(*first, said, "two logs differ up to {index}@{}", entry.term);
    }

    /// State Machine Safety: all nodes apply the same entry at an index. Also records the entry for `leads`.
    fn applies(&mut self, index: Index, entry: &Entry, term: Term) {
        let first = self.committed.entry(index).or_insert_with(|| (entry.clone(), term));
        assert_eq!(first.0, *entry, "two entries applied at {index}");
    }

    /// State Machine Safety for snapshots too: all nodes have the same state at an index.
    fn becomes(&mut self, index: Index, machine: &[u8]) {
        let first = self.machines.entry(index).or_insert_with(|| machine.to_vec());
        assert_eq!(first, machine, "two machines at {index}");
    }
}

impl Cluster {
    /// Boots a cluster with a random size and random settings, and `spare` more nodes that are not members yet.
    fn new(seed: u64, spare: u32) -> Self {
        let mut random = Random(seed);
        let size = [1, 2, 3, 3, 3, 4, 5, 5][usize::try_from(random.below(8)).unwrap()];
        let sticky_leader = !random.one_in(3);
        let lease = sticky_leader && random.one_in(2);
        let config = Config {
            heartbeat_us: 10_000,
            election_min_us: 40_000,
            election_max_us: 80_000,
            // Without pre-vote or a sticky leader, a node that has missed its own removal deposes every leader.
            pre_vote: random.one_in(2) || spare > 0 && !sticky_leader,
            sticky_leader,
            lease,
            lease_drift_ppm: 0,
            check_quorum: !random.one_in(3),
            disk_stall_us: if random.one_in(3) { 0 } else { 50_000 },
            no_op: !random.one_in(8),
            inflight_max: u32::try_from(1 + random.below(5)).unwrap(),
            batch_entries_max: u32::try_from(1 + random.below(6)).unwrap(),
            batch_bytes_max: 1 + random.below(500),
            log_bytes_max: 100_000,
            uncommitted_bytes_max: if random.one_in(3) { 500 } else { 100_000 },
            snapshot_bytes: [0, 100, 500, 3000][usize::try_from(random.below(4)).unwrap()],
            snapshot_keep: u32::try_from(random.below(20)).unwrap(),
        };
        let membership = Configuration::new(1..=size, []);
        let nodes = (1..=size + spare).map(|id| (id, Node::default())).collect();
        let mut cluster = Self {
            random,
            config,
            membership,
            spare,
            nodes,
            boots: BTreeMap::new(),
            agenda: BTreeMap::new(),
            counter: 0,
            now: 0,
            healed: false,
            cut: BTreeSet::new(),
            history: History::default(),
        };
        for id in 1..=size + spare {
            cluster.boot(id);
        }
        cluster
    }

    fn schedule(&mut self, delay: Micros, due: Due) {
        self.counter += 1;
        self.agenda.insert((self.now + delay, self.counter), due);
    }

    fn boot(&mut self, id: NodeId) {
        *self.boots.entry(id).or_default() += 1;
        let node = self.nodes.get_mut(&id).unwrap();
        let restored = node.disk.restored();
        assert_eq!((restored.term, restored.vote), node.durable, "a durable term or vote was lost");
        let (config, membership) = (self.config.clone(), self.membership.clone());
        let core = Raft::new(id, config, membership, restored, self.now, &mut self.random);
        let commit = core.commit();
        node.core = Some(core);
        (node.machine, node.applied) = node.disk.machine();
        assert_eq!(node.applied, commit, "a node boots where its snapshot ends");
        self.drain(id);
    }

    fn crash(&mut self, id: NodeId) {
        let node = self.nodes.get_mut(&id).unwrap();
        node.core = None;
        node.alarm = None;
        node.disk.crash();
        self.history.reads.retain(|(node, _), _| *node != id);
        let delay = self.random.below(100_000);
        self.schedule(delay, Due::Restart { node: id });
    }

    fn step(&mut self, id: NodeId, input: Input) {
        let node = self.nodes.get_mut(&id).unwrap();
        if let Some(core) = &mut node.core {
            core.step(self.now, &mut self.random, input);
            self.drain(id);
        }
    }

    /// Performs all pending outputs of a node.
    fn drain(&mut self, id: NodeId) {
        // A crash may hit between any two outputs.
        let crash_after = if !self.healed && self.random.one_in(300) { self.random.below(6) } else { u64::MAX };
        let mut count = 0;
        while count < crash_after {
            let node = self.nodes.get_mut(&id).unwrap();
            let Some(output) = node.core.as_mut().and_then(Raft::poll) else { return };
            count += 1;
            self.perform(id, output);
        }
        self.crash(id);
    }

    fn perform(&mut self, id: NodeId, output: Output) {
        let node = self.nodes.get_mut(&id).unwrap();
        let core = node.core.as_ref().unwrap();
        match output {
            Output::Send { to, message } => {
                node.disk.check_send(id, to, &message);
                self.transmit(id, to, &message);
            }
            Output::Alarm(at) => node.alarm = Some(at),
            Output::Persist(record) => {
                if let Record::Append { index, entry } = &record {
                    let before = core.log().term_at(index - 1).unwrap_or(0);
                    // The log may have gone on within the same step, but only by appending.
                    self.history.appends(*index, entry, before);
                }
                node.disk.write(record);
            }
            Output::Sync(ticket) => {
                node.disk.sync(ticket);
                let slow = if self.random.one_in(20) { 30_000 } else { 2_000 };
                let delay = 1 + self.random.below(slow);
                self.schedule(delay, Due::Synced { node: id, boot: self.boots[&id] });
            }
            Output::Apply { index, entry } => {
                assert_eq!(index, node.applied + 1, "applied in order, each once");
                node.applied = index;
                let mut hasher = std::hash::DefaultHasher::new();
                format!("{:?} {entry:?}", node.machine).hash(&mut hasher);
                let hash = hasher.finish().to_le_bytes();
                node.machine = [hash, hash].concat();
                self.history.applies(index, &entry, core.term());
                self.history.becomes(index, &node.machine);
            }
            Output::Snapshot(snapshot) => {
                assert_eq!(snapshot.last.index, node.applied, "a snapshot is of what was applied");
                node.disk.checkpoint(core, snapshot, &node.machine);
                self.history.snapshots += 1;
            }
            Output::SendChunk { to, term, round, offset, bytes } => {
                let message = node.disk.chunk((term, round), offset, bytes);
                node.disk.check_send(id, to, &message);
                self.transmit(id, to, &message);
            }
            Output::Store { offset, data } => node.disk.store(offset, &data),
            Output::Check { snapshot, image } => {
                // The core asks whether a received snapshot is intact. During the faults, one in eight is not.
                let whole = self.healed || !self.random.one_in(8);
                let node = self.nodes.get_mut(&id).unwrap();
                let core = node.core.as_mut().unwrap();
                core.step(self.now, &mut self.random, Input::Arrived { snapshot, image, whole });
            }
            Output::Install { snapshot, .. } => {
                assert!(snapshot.last.index > node.applied, "a snapshot took something back");
                (node.machine, node.applied) = (node.disk.stored(), snapshot.last.index);
                self.history.becomes(node.applied, &node.machine);
                node.disk.checkpoint(core, snapshot, &node.machine);
                self.history.installed += 1;
            }
            Output::Note(Note::Role { role: Role::Leader, term, .. }) => {
                self.history.leads(id, term, core);
            }
            Output::Note(Note::HardState(hard_state)) => {
                assert!(hard_state.term >= node.durable.0, "a durable term went back");
                node.durable = (hard_state.term, hard_state.vote);
            }
            Output::Note(Note::Truncate { .. }) => self.history.truncates += 1,
            Output::Note(Note::Config { index, .. }) => {
                self.history.configured += u64::from(index > node.configured);
                self.history.rolled_back += u64::from(index < node.configured);
                node.configured = index;
            }
            // A read must be linearizable: it sees each entry that any node had applied before the read began.
            Output::Read { token, result: Ok(index), .. } => {
                let (committed, lease) = self.history.reads.remove(&(id, token)).expect("answered once");
                assert_eq!(index, node.applied, "it sees what was applied");
                assert!(index >= committed, "{id} answers from {index} what was asked at {committed}");
                self.history.answered += 1;
                self.history.leased += u64::from(lease);
            }
            Output::Read { token, result: Err(_), .. } => _ = self.history.reads.remove(&(id, token)),
            Output::Note(_) | Output::Proposal { .. } => {}
            Output::Halt(reason) => panic!("{id} halts: {reason}"),
        }
    }

    fn transmit(&mut self, from: NodeId, to: NodeId, message: &Message) {
        // During the faults, 10% of the messages are dropped, and 10% are duplicated.
        let copies = match self.random.below(if self.healed { 1 } else { 20 }) {
            _ if self.healed => 1,
            0 | 1 => 0,
            2 | 3 => 2,
            _ => 1,
        };
        for _ in 0..copies {
            // Some copies arrive very late, possibly in a later term.
            let spread = if !self.healed && self.random.one_in(30) { 200_000 } else { 3_000 };
            let delay = 500 + self.random.below(spread);
            self.schedule(delay, Due::Deliver { from, to, message: message.clone() });
        }
    }

    /// Runs the next event: the alarm of a node, or an entry of `agenda`.
    fn turn(&mut self) {
        let alarms = self.nodes.iter().filter_map(|(&id, node)| node.alarm.map(|at| (at, id)));
        let alarm = alarms.min();
        let other = self.agenda.keys().next().copied();
        match (alarm, other) {
            (Some((at, id)), other) if other.is_none_or(|(due, _)| at <= due) => {
                self.now = self.now.max(at);
                self.nodes.get_mut(&id).unwrap().alarm = None;
                self.step(id, Input::Alarm);
            }
            (_, Some(key)) => {
                self.now = self.now.max(key.0);
                match self.agenda.remove(&key).unwrap() {
                    Due::Deliver { from, to, message } => {
                        if self.cut.contains(&from) == self.cut.contains(&to) {
                            self.step(to, Input::Message { from, message });
                        }
                    }
                    Due::Synced { node, boot } if boot == self.boots[&node] => {
                        if let Some(ticket) = self.nodes.get_mut(&node).unwrap().disk.synced() {
                            // The term and the vote are durable now, even if the node crashes before it reports that.
                            let at = self.nodes.get_mut(&node).unwrap();
                            let restored = at.disk.restored();
                            at.durable = (restored.term, restored.vote);
                            self.step(node, Input::Synced { ticket, result: Ok(()) });
                        }
                    }
                    Due::Synced { .. } => {}
                    Due::Restart { node } => self.boot(node),
                }
            }
            _ => unreachable!("somebody always has an alarm, or is about to restart"),
        }
    }

    /// Picks a random node, and may give it a fault or a request. The width of each range is its chance in percent.
    fn disturb(&mut self) {
        let size = u64::try_from(self.nodes.len()).unwrap();
        let id = NodeId::try_from(1 + self.random.below(size)).unwrap();
        match self.random.below(100) {
            0 if self.nodes[&id].core.is_some() => self.crash(id),
            1 => {
                self.cut.insert(id);
            }
            2 | 3 => self.cut.clear(),
            60..80 if self.nodes[&id].core.is_some() => {
                self.counter += 1;
                let lease = self.random.one_in(2);
                let committed = self.history.committed.keys().next_back().copied().unwrap_or(0);
                self.history.reads.insert((id, self.counter), (committed, lease && self.config.lease));
                self.step(id, Input::Read { token: self.counter, lease });
            }
            // A forced timeout acts like a fast clock. Leases assume correct clocks, so runs with leases skip it.
            4 if self.random.one_in(4) && !self.config.lease => self.step(id, Input::Alarm),
            5..40 => self.propose(id),
            40..50 if self.spare > 0 => self.change(id),
            53 => {
                self.counter += 1;
                self.step(id, Input::Compact { token: self.counter });
            }
            50..53 => {
                self.counter += 1;
                let to = NodeId::try_from(1 + self.random.below(size)).unwrap();
                self.step(id, Input::Transfer { token: self.counter, to });
            }
            _ => {}
        }
    }

    fn propose(&mut self, id: NodeId) {
        self.counter += 1;
        let command = Rc::from(self.counter.to_le_bytes());
        self.step(id, Input::Propose { token: self.counter, command });
    }

    /// Asks a node for a random membership change.
    fn change(&mut self, id: NodeId) {
        self.counter += 1;
        let all = self.nodes.len() as u64;
        let mut change = || {
            let id = NodeId::try_from(1 + self.random.below(all)).unwrap();
            [Change::Voter(id), Change::Voter(id), Change::Learner(id), Change::Remove(id)]
                [usize::try_from(self.random.below(4)).unwrap()]
        };
        let few = [change(), change(), change()];
        let step = match self.random.below(4) {
            0 => Step::Leave,
            1 => Step::Simple(few[..1].to_vec()),
            choice => Step::Joint { changes: few.to_vec(), leaves_itself: choice == 2 },
        };
        self.step(id, Input::Reconfigure { token: self.counter, step });
    }

    /// The leader of the highest term.
    fn leader(&self) -> Option<NodeId> {
        let cores = self.nodes.iter().filter_map(|(id, node)| Some((*id, node.core.as_ref()?)));
        let leaders = cores.filter(|(_, core)| core.role() == Role::Leader);
        leaders.max_by_key(|(_, core)| core.term()).map(|(id, _)| id)
    }

    /// Heals all faults, and demands progress.
    fn converge(&mut self) {
        self.healed = true;
        self.cut.clear();
        let until = self.now + 2_000_000;
        while self.now < until {
            self.turn();
        }
        let leader = self.leader().expect("after healing, somebody leads");
        self.propose(leader);
        let until = self.now + 200_000;
        while self.now < until {
            self.turn();
        }
        let led = self.nodes[&leader].core.as_ref().unwrap();
        let last = led.log().last();
        for id in led.membership().members() {
            let node = &self.nodes[&id];
            let core = node.core.as_ref().expect("up again");
            assert_eq!((core.log().last(), core.durable()), (last, last.index), "{id} has another log");
            assert_eq!(core.commit(), last.index, "{id} is behind");
        }
    }
}

fn run(seed: u64, spare: u32) -> History {
    let mut cluster = Cluster::new(seed, spare);
    for _ in 0..1_500 {
        cluster.turn();
        cluster.disturb();
    }
    cluster.converge();
    cluster.history
}

/// The name of a count, the bound that its sum must exceed, and its value in one run.
type Count = (&'static str, u64, fn(&History) -> u64);

/// Runs 400 seeds. A run in which nothing goes wrong tests nothing, so some counts must be high enough.
fn run_all(spare: u32, counts: &[Count]) {
    let mut sums = vec![0; counts.len()];
    for seed in 0..400 {
        let history = std::panic::catch_unwind(|| run(seed, spare)).unwrap_or_else(|_| panic!("seed {seed}"));
        sums.iter_mut().zip(counts).for_each(|(sum, (.., count))| *sum += count(&history));
    }
    for (sum, (name, bound, _)) in sums.iter().zip(counts) {
        assert!(sum > bound, "{sum} {name}");
    }
}

#[test]
fn the_core_is_safe_and_makes_progress_under_chance() {
    let counts: &[Count] = &[
        ("reads answered", 10_000, |history| history.answered),
        ("reads answered with a lease", 1_000, |history| history.leased),
        ("snapshots", 5_000, |history| history.snapshots),
        ("snapshots installed", 500, |history| history.installed),
        ("truncates", 400, |history| history.truncates),
        ("leaders", 2_000, |history| history.leaders.len() as u64),
        ("committed entries", 20_000, |history| history.committed.len() as u64),
    ];
    run_all(0, counts);
}

#[test]
fn the_core_is_safe_and_makes_progress_while_its_members_change() {
    let counts: &[Count] = &[
        ("configurations", 4_000, |history| history.configured),
        ("rolled back", 20, |history| history.rolled_back),
        ("leaders", 1_000, |history| history.leaders.len() as u64),
        ("committed entries", 10_000, |history| history.committed.len() as u64),
    ];
    run_all(2, counts);
}
