//! Counts what happens in the events of a run: its faults, and the actions of its cluster.
//!
//! The [`Counter`] has two readers. The *tally* of a run reports its numbers, such as "12 crashes". The *scope* decides
//! whether a run has tested what its scenario asks for, so the counter also records whether the faults have hit
//! anything.
//!
//! The nodes are *guests*, Rafts that are written for raftbox, or *programs*, ordinary servers. A *lever* makes the
//! Raft library of a program do something, such as taking a snapshot. A *move* is a series of faults that waits for
//! states. It reaches its *situation* when the state that it aims at occurs. A *hunt* runs many seeds.

use raftbox_abi::boundary::status::FULL;
use raftbox_abi::client::{self, Reply, Request};
use raftbox_abi::note::{Body, Role};
use raftbox_check::programs::KILLED;
use raftbox_event::{
    Cause, Change, ClientId, Decision, DiskEncounter, DiskFault, Effect, Endpoint, Event, FailedLookup, Lever,
    LookupFailure, MessageName, Micros, MoveStage, NodeId, Operation, Signal, is_server,
};
use raftbox_observe::Observed;
use raftbox_scenario::FaultKind;
use raftbox_sim::scheduler::FaultHits;
use std::collections::{BTreeMap, BTreeSet};

/// The list in which a report has a count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum List {
    /// The faults that a hunt of guests reports even with a count of 0, so that the user sees which never occurred.
    Faults,
    /// The faults that it reports only if they have occurred.
    OtherFaults,
    /// The actions of a cluster. A hunt of guests reports them even with a count of 0.
    Actions,
    /// The actions that only a cluster of programs reports.
    OfPrograms,
}

/// Defines the things that are counted, each with its list and its name in reports.
macro_rules! happenings {
    ($($list:ident { $($happening:ident = $name:literal,)* })*) => {
        /// A thing that is counted.
        #[derive(Clone, Copy)]
        pub(super) enum Happening {
            $($($happening,)*)*
        }

        const NAMES: &[(List, &str)] = &[$($((List::$list, $name),)*)*];
    };
}

// Ledgers store the counts of `Faults` and of `Actions` without names, so a new row belongs at the end of its list.
happenings! {
    Faults {
        Loss = "messages lost",
        LateDelivery = "messages delivered late",
        Duplicate = "messages duplicated",
        Corruption = "messages corrupted",
        Cut = "links cut",
        Crash = "crashes",
        CrashInTurn = "crashes during a turn",
        UnsyncedRestart = "restarts with unsynced writes",
        Pause = "pauses",
        ClockChange = "clock changes",
        FailedSync = "syncs failed",
        FailedWrite = "writes failed",
        FullDisk = "disks full",
        Rot = "bytes corrupted",
        FaultPoint = "fault points fired",
        Halt = "halts",
        ClientTimeout = "client timeouts",
    }
    OtherFaults {
        Trap = "traps",
        MisdirectedWrite = "writes misdirected",
        Wipe = "disks wiped",
        Swap = "disks swapped",
        LyingDisk = "lying disks",
        Restore = "disks restored",
        FailedRead = "reads failed",
        FailedOpen = "opens failed",
        FailedLookup = "lookups failed",
    }
    Actions {
        Leader = "leaders",
        Refusal = "refusals",
        Truncation = "entries dropped",
        Commit = "commits",
        Snapshot = "snapshots",
        Install = "snapshots installed",
        Configuration = "configurations",
        Acknowledgement = "operations acknowledged",
        ExpiredSession = "sessions expired",
    }
    OfPrograms {
        Recovery = "recoveries",
        Failpoint = "failpoints fired",
        ForcedShutdown = "shutdowns that needed SIGKILL",
        VoterAdded = "voters added",
        LearnerAdded = "learners added",
        Promotion = "learners promoted",
        Demotion = "voters demoted",
        Removal = "members removed",
        Reinstall = "machines reinstalled",
        AddressChange = "addresses changed",
        Upgrade = "servers upgraded",
    }
}

impl List {
    /// Returns its names in their order.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        NAMES.iter().filter(move |(list, _)| *list == self).map(|(_, name)| *name)
    }
}

/// A number for each `Happening`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Numbers(Box<[u64; NAMES.len()]>);

impl Default for Numbers {
    fn default() -> Self {
        Self(Box::new([0; NAMES.len()]))
    }
}

/// The number of buckets for lost messages. Most stay empty, so a delivery needs no search.
const BUCKETS: u64 = 256;

/// The counts of a run, and whether its faults have hit anything: a message, a sync, or a node that accepts a request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Counter {
    numbers: Numbers,
    /// The scheduler's record of the messages and syncs that faults have hit. `None` if the counter sees only events,
    /// as in raftbox's web page.
    pub(crate) fault_hits: Option<FaultHits>,
    pub(super) has_synced: bool,
    /// Whether a lying disk has answered a sync.
    pub(super) has_lied: bool,
    /// Whether a client has sent a message.
    pub(super) has_requests: bool,
    /// Whether a server has sent a message to a server.
    pub(super) has_traffic: bool,
    /// Whether a message was lost on a link that has had a cut.
    pub(super) has_blocked: bool,

    /// The links that are cut or were cut for some time, each with the time of its first cut.
    pub(super) cuts: BTreeMap<(Endpoint, Endpoint), Micros>,
    /// The nodes that are paused or were paused for some time, each with the time of its first pause.
    pub(super) pauses: BTreeMap<NodeId, Micros>,

    /// The kinds of faults for which a node has got a request, a lever, a signal or a new clock.
    pub(super) requested: BTreeSet<FaultKind>,
    /// The kinds of faults whose request a node has accepted.
    pub(super) accepted: BTreeSet<FaultKind>,
    /// The number of levers that the libraries of programs have performed, by their kind of fault.
    pub(super) performed_levers: BTreeMap<FaultKind, u64>,
    /// The moves that have begun, each with the number of times that it has reached its situation.
    pub(super) moves: BTreeMap<String, u64>,
    /// The number of times that each node has booted.
    pub(super) boots: BTreeMap<NodeId, u32>,

    /// The clients whose last request is a fault, each with its kind.
    requested_faults: BTreeMap<ClientId, FaultKind>,
    /// The nodes whose disks lie.
    lying_disks: BTreeSet<NodeId>,
    /// The servers that have booted since their installation.
    started: BTreeSet<NodeId>,
    /// The programs that have got SIGTERM since their start.
    terminating: BTreeSet<NodeId>,
    /// Each leader with its term. A leader reports its role again when the members change, so each term counts once.
    leader_terms: BTreeSet<(NodeId, u64)>,
    /// The lost messages that the network can still deliver late, in buckets by their numbers.
    lost_messages: Vec<Vec<MessageName>>,
}

/// Records the time at which a link was first cut, or a node first paused.
fn record_start<K: Ord>(first_starts: &mut BTreeMap<K, Micros>, key: K, at: Micros) {
    first_starts.entry(key).or_insert(at);
}

/// Forgets a cut or a pause that ends at the time at which it began, because it has had no effect.
fn record_end<K: Ord>(first_starts: &mut BTreeMap<K, Micros>, key: &K, at: Micros) {
    if first_starts.get(key) == Some(&at) {
        first_starts.remove(key);
    }
}

/// Returns the kind of fault that a request to a node is. A transfer to that node itself changes nothing.
fn kind_of_request(body: &[u8], to: NodeId) -> Option<FaultKind> {
    match Request::decode(body)?.operation {
        client::Operation::Transfer(next) if next != to => Some(FaultKind::Transfer),
        client::Operation::Members { .. } => Some(FaultKind::Members),
        client::Operation::Compact => Some(FaultKind::Compact),
        _ => None,
    }
}

impl Counter {
    pub(super) fn get(&self, happening: Happening) -> u64 {
        self.numbers.0[happening as usize]
    }

    fn add(&mut self, happening: Happening) {
        self.numbers.0[happening as usize] += 1;
    }

    /// Passes each count that has grown beyond `known` to `report`, with its list and name, and updates `known`.
    pub fn report_increases(&self, known: &mut Numbers, mut report: impl FnMut(List, &str, u64)) {
        for (index, (list, name)) in NAMES.iter().enumerate() {
            let increase = self.numbers.0[index] - known.0[index];
            if increase > 0 {
                report(*list, name, increase);
                known.0[index] += increase;
            }
        }
    }

    /// Processes the next event.
    #[inline]
    pub fn observe(&mut self, &Observed { at, event, note, .. }: &Observed<'_>) {
        match event {
            Event::Cause(cause) => self.observe_cause(cause, at),
            Event::Effect(Effect::Sent { message, .. }) => {
                self.has_traffic |= matches!((message.from, message.to), (Endpoint::Node(_), Endpoint::Node(_)));
                self.has_requests |= matches!(message.from, Endpoint::Client(_));
            }
            Event::Effect(Effect::Note { node, .. }) if let Some(note) = note => self.observe_note(*node, &note.body),
            Event::Effect(effect) if let Some((_, lever)) = Lever::performed_in(effect) => self.observe_lever(lever),
            Event::Effect(effect) if let Some(note) = DiskEncounter::of(effect) => match note {
                DiskEncounter::FailedRead => self.add(Happening::FailedRead),
                DiskEncounter::FailedOpen => self.add(Happening::FailedOpen),
                _ => {}
            },
            // A lookup that times out was counted when it began to wait.
            Event::Effect(effect)
                if FailedLookup::of(effect).is_some_and(|it| it.failure != LookupFailure::TimesOut) =>
            {
                self.add(Happening::FailedLookup);
            }
            Event::Effect(Effect::Sync { .. } | Effect::SyncFile { .. }) => self.has_synced = true,
            Event::Effect(Effect::Halted { .. }) => self.add(Happening::Halt),
            Event::Effect(Effect::Trapped { .. }) => self.add(Happening::Trap),
            Event::Effect(Effect::Exited { node, code: KILLED, .. }) if self.terminating.remove(node) => {
                self.add(Happening::ForcedShutdown);
            }
            Event::Effect(Effect::Received { client, body, .. }) => match Reply::decode(body) {
                Some(Reply::Ok(_)) => {
                    self.add(Happening::Acknowledgement);
                    self.accepted.extend(self.requested_faults.get(client));
                }
                Some(Reply::SessionExpired) => self.add(Happening::ExpiredSession),
                _ => {}
            },
            Event::Effect(_) => {}
        }
    }

    #[inline]
    fn observe_cause(&mut self, cause: &Cause, at: Micros) {
        match *cause {
            Cause::Deliver { message, copy, ref alterations, .. } => {
                if self.forget_lost(message) {
                    self.add(Happening::LateDelivery);
                }
                if !alterations.is_empty() {
                    self.add(Happening::Corruption);
                } else if copy > 0 {
                    self.add(Happening::Duplicate);
                }
            }
            Cause::Lose { message, keep } => {
                self.add(Happening::Loss);
                self.has_blocked = self.has_blocked || self.cuts.contains_key(&(message.from, message.to));
                self.forget_lost(message);
                if keep {
                    self.bucket_of(message).push(message);
                }
            }
            Cause::Link { from, to, up: true } => record_end(&mut self.cuts, &(from, to), at),
            Cause::Link { from, to, up: false } => {
                record_start(&mut self.cuts, (from, to), at);
                self.add(Happening::Cut);
            }
            Cause::Boot { node, ref survivors } => self.observe_boot(node, !survivors.is_empty()),
            Cause::Crash { .. } => self.add(Happening::Crash),
            Cause::Pause { node } => {
                record_start(&mut self.pauses, node, at);
                self.add(Happening::Pause);
            }
            Cause::Resume { node } => record_end(&mut self.pauses, &node, at),
            Cause::Signal { node, signal: Signal::Terminate } => {
                self.terminating.insert(node);
                self.requested.insert(FaultKind::Terminate);
            }
            Cause::Signal { signal: Signal::Kill, .. } => _ = self.requested.insert(FaultKind::Kill),
            Cause::Clock { jump, .. } => {
                self.add(Happening::ClockChange);
                // At time 0, a clock only gets its first state. The repair at the end changes only its drift.
                if at > 0 && jump != 0 {
                    self.requested.insert(FaultKind::Clock);
                }
            }
            Cause::Synced { node, status: 0, .. } => self.has_lied |= self.lying_disks.contains(&node),
            Cause::Synced { .. } => self.add(Happening::FailedSync),
            Cause::Disk { node, fault } => self.observe_disk(node, fault),
            Cause::Decide { decision, .. } => self.observe_decision(decision),
            Cause::Request { client, to, ref body, .. } => match kind_of_request(body, to) {
                Some(kind) => {
                    self.requested_faults.insert(client, kind);
                    self.requested.insert(kind);
                }
                None => _ = self.requested_faults.remove(&client),
            },
            Cause::ClientTimeout { .. } => self.add(Happening::ClientTimeout),
            Cause::Operate { node, ref operation } => self.observe_operation(node, operation),
            Cause::Wake { .. } => {}
        }
    }

    #[inline]
    fn bucket_of(&mut self, message: MessageName) -> &mut Vec<MessageName> {
        let index = usize::try_from(message.n % BUCKETS).expect("there are few buckets");
        if self.lost_messages.len() <= index {
            self.lost_messages.resize(index + 1, Vec::new());
        }
        &mut self.lost_messages[index]
    }

    /// Forgets a lost message, and returns whether it could still arrive.
    #[inline]
    fn forget_lost(&mut self, message: MessageName) -> bool {
        let bucket = self.bucket_of(message);
        let Some(index) = bucket.iter().position(|lost| *lost == message) else { return false };
        bucket.swap_remove(index);
        true
    }

    fn observe_boot(&mut self, node: NodeId, has_unsynced_writes: bool) {
        *self.boots.entry(node).or_default() += 1;
        self.terminating.remove(&node);
        if has_unsynced_writes {
            self.add(Happening::UnsyncedRestart);
        }
        if is_server(node) && !self.started.insert(node) {
            self.add(Happening::Recovery);
        }
    }

    fn observe_disk(&mut self, node: NodeId, fault: DiskFault) {
        match fault {
            DiskFault::Rot { .. } => self.add(Happening::Rot),
            DiskFault::Wiped => self.add(Happening::Wipe),
            DiskFault::Swapped { .. } => self.add(Happening::Swap),
            DiskFault::Restored { .. } => self.add(Happening::Restore),
            DiskFault::Lies { lies: true } => {
                self.lying_disks.insert(node);
                self.add(Happening::LyingDisk);
            }
            DiskFault::Lies { lies: false } => _ = self.lying_disks.remove(&node),
            DiskFault::BackedUp => {}
        }
    }

    fn observe_decision(&mut self, decision: Decision) {
        match decision {
            Decision::Crash => self.add(Happening::CrashInTurn),
            Decision::Failed { status: FULL } => self.add(Happening::FullDisk),
            Decision::Failed { .. } => self.add(Happening::FailedWrite),
            Decision::Misdirected { .. } => self.add(Happening::MisdirectedWrite),
            Decision::Chance { .. } => {
                // For programs, the JSON of earlier releases has this count under both names, so both stay.
                self.add(Happening::FaultPoint);
                self.add(Happening::Failpoint);
            }
        }
    }

    fn observe_lever(&mut self, lever: Lever) {
        let kind = FaultKind::of_lever(lever);
        self.accepted.insert(kind);
        *self.performed_levers.entry(kind).or_default() += 1;
    }

    fn observe_operation(&mut self, node: NodeId, operation: &Operation) {
        match *operation {
            Operation::Confirms(change) => {
                self.accepted.insert(FaultKind::Members);
                self.add(match change {
                    Change::Add => Happening::VoterAdded,
                    Change::AddLearner => Happening::LearnerAdded,
                    Change::Promote => Happening::Promotion,
                    Change::Demote => Happening::Demotion,
                    Change::Remove => Happening::Removal,
                });
            }
            Operation::Installs { .. } if self.started.remove(&node) => self.add(Happening::Reinstall),
            Operation::Pulls(lever, _) => _ = self.requested.insert(FaultKind::of_lever(lever)),
            Operation::ChangesAddress => self.add(Happening::AddressChange),
            Operation::Upgrades(_) => self.add(Happening::Upgrade),
            Operation::Move(stage, ref name) => {
                *self.moves.entry(name.to_owned()).or_default() += u64::from(stage == MoveStage::Reaches);
            }
            _ => {}
        }
    }

    fn observe_note(&mut self, node: NodeId, body: &Body) {
        match body {
            Body::Role { role: Role::Leader, term, .. } if self.leader_terms.insert((node, *term)) => {
                self.add(Happening::Leader);
            }
            Body::Truncate { .. } => self.add(Happening::Truncation),
            Body::Commit { .. } => self.add(Happening::Commit),
            Body::Snapshot { .. } => self.add(Happening::Snapshot),
            Body::Install { .. } => self.add(Happening::Install),
            Body::Config { .. } => self.add(Happening::Configuration),
            Body::Refused { .. } => self.add(Happening::Refusal),
            _ => {}
        }
    }
}
