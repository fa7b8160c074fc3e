//! Counts what happens in the events of a run. The scope and the tally of a run both read this one counter.

use raftbox_abi::boundary::status::FULL;
use raftbox_abi::client::{self, Reply, Request};
use raftbox_abi::note::{Body, Role};
use raftbox_check::programs::KILLED;
use raftbox_event::{
    Change, ClientId, Decision, DiskEncounter, DiskFault, Effect, Endpoint, Event, Input, Lever, MessageName, Micros,
    MoveStage, NodeId, Operation, Signal, is_server,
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

/// The counts of a run, and whether its faults have met anything: a message, a sync, or a node that accepts a request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Counter {
    numbers: Numbers,
    /// The scheduler's record of the messages and syncs that faults have hit. `None` without a scheduler, as in the page.
    pub(crate) met: Option<FaultHits>,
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
    pub(super) boots: BTreeMap<NodeId, u32>,
    /// The clients whose last request is a fault, each with its kind.
    asking: BTreeMap<ClientId, FaultKind>,
    /// The nodes whose disks lie.
    lying: BTreeSet<NodeId>,
    /// The servers that have booted since their installation.
    started: BTreeSet<NodeId>,
    /// The programs that have got SIGTERM since their start.
    terminating: BTreeSet<NodeId>,
    /// The terms with a leader. A leader reports its role again when the members change, so each term counts once.
    led: BTreeSet<(NodeId, u64)>,
    /// The lost messages that the network can still deliver late, in buckets by their numbers.
    late: Vec<Vec<MessageName>>,
}

/// Records when a cut or a pause first began. One that ends at the time at which it began is removed again.
fn follow<K: Ord>(since: &mut BTreeMap<K, Micros>, key: K, begins: bool, at: Micros) {
    if begins {
        since.entry(key).or_insert(at);
    } else if since.get(&key) == Some(&at) {
        since.remove(&key);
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
    pub fn report_news(&self, known: &mut Numbers, mut report: impl FnMut(List, &str, u64)) {
        for (place, (list, name)) in NAMES.iter().enumerate() {
            let news = self.numbers.0[place] - known.0[place];
            if news > 0 {
                report(*list, name, news);
                known.0[place] += news;
            }
        }
    }

    /// Processes the next event.
    #[inline]
    pub fn observe(&mut self, &Observed { at, event, note, .. }: &Observed<'_>) {
        match event {
            Event::Cause(cause) => self.input(cause.input(), at),
            Event::Effect(Effect::Sent { message, .. }) => {
                self.has_traffic |= matches!((message.from, message.to), (Endpoint::Node(_), Endpoint::Node(_)));
                self.has_requests |= matches!(message.from, Endpoint::Client(_));
            }
            Event::Effect(Effect::Note { node, .. }) if let Some(note) = note => self.note(*node, &note.body),
            Event::Effect(effect) if let Some((_, lever)) = Lever::performed_in(effect) => self.lever(lever),
            Event::Effect(effect) if let Some(note) = DiskEncounter::of(effect) => match note {
                DiskEncounter::FailedRead => self.add(Happening::FailedRead),
                DiskEncounter::FailedOpen => self.add(Happening::FailedOpen),
                _ => {}
            },
            Event::Effect(Effect::Sync { .. } | Effect::SyncFile { .. }) => self.has_synced = true,
            Event::Effect(Effect::Halted { .. }) => self.add(Happening::Halt),
            Event::Effect(Effect::Trapped { .. }) => self.add(Happening::Trap),
            Event::Effect(Effect::Exited { node, code: KILLED, .. }) if self.terminating.remove(node) => {
                self.add(Happening::ForcedShutdown);
            }
            Event::Effect(Effect::Received { client, body, .. }) => match Reply::decode(body) {
                Some(Reply::Ok(_)) => {
                    self.add(Happening::Acknowledgement);
                    self.accepted.extend(self.asking.get(client));
                }
                Some(Reply::SessionExpired) => self.add(Happening::ExpiredSession),
                _ => {}
            },
            Event::Effect(_) => {}
        }
    }

    #[inline]
    fn input(&mut self, input: Input<'_>, at: Micros) {
        match input {
            Input::Deliver { message, copy, alterations, .. } => {
                if self.take_late(message) {
                    self.add(Happening::LateDelivery);
                }
                if !alterations.is_empty() {
                    self.add(Happening::Corruption);
                } else if copy > 0 {
                    self.add(Happening::Duplicate);
                }
            }
            Input::Lose { message, keep } => {
                self.add(Happening::Loss);
                self.has_blocked = self.has_blocked || self.cuts.contains_key(&(message.from, message.to));
                self.take_late(message);
                if keep {
                    self.bucket(message).push(message);
                }
            }
            Input::Link { from, to, up } => {
                follow(&mut self.cuts, (from, to), !up, at);
                if !up {
                    self.add(Happening::Cut);
                }
            }
            Input::Boot { node, survivors } => self.boot(node, !survivors.is_empty()),
            Input::Crash { .. } => self.add(Happening::Crash),
            Input::Pause { node } => {
                follow(&mut self.pauses, node, true, at);
                self.add(Happening::Pause);
            }
            Input::Resume { node } => follow(&mut self.pauses, node, false, at),
            Input::Signal { node, signal: Signal::Terminate } => {
                self.terminating.insert(node);
                self.requested.insert(FaultKind::Terminate);
            }
            Input::Signal { signal: Signal::Kill, .. } => _ = self.requested.insert(FaultKind::Kill),
            Input::Clock { jump, .. } => {
                self.add(Happening::ClockChange);
                // At time 0, a clock only gets its first state. The repair at the end changes only its drift.
                self.requested.extend((at > 0 && jump != 0).then_some(FaultKind::Clock));
            }
            Input::Synced { node, status: 0, .. } => self.has_lied |= self.lying.contains(&node),
            Input::Synced { .. } => self.add(Happening::FailedSync),
            Input::Disk { node, fault } => self.disk(node, fault),
            Input::Decide { decision, .. } => self.decision(decision),
            Input::Request { client, to, body, .. } => match kind_of_request(body, to) {
                Some(kind) => {
                    self.asking.insert(client, kind);
                    self.requested.insert(kind);
                }
                None => _ = self.asking.remove(&client),
            },
            Input::ClientTimeout { .. } => self.add(Happening::ClientTimeout),
            Input::Operate { node, operation } => self.operation(node, operation),
            Input::Wake { .. } | Input::Unknown { .. } => {}
        }
    }

    #[inline]
    fn bucket(&mut self, message: MessageName) -> &mut Vec<MessageName> {
        let place = usize::try_from(message.n % BUCKETS).expect("there are few buckets");
        if self.late.len() <= place {
            self.late.resize(place + 1, Vec::new());
        }
        &mut self.late[place]
    }

    /// Forgets a lost message, and returns whether it could still arrive.
    #[inline]
    fn take_late(&mut self, message: MessageName) -> bool {
        let bucket = self.bucket(message);
        let Some(place) = bucket.iter().position(|lost| *lost == message) else { return false };
        bucket.swap_remove(place);
        true
    }

    fn boot(&mut self, node: NodeId, has_unsynced_writes: bool) {
        *self.boots.entry(node).or_default() += 1;
        self.terminating.remove(&node);
        if has_unsynced_writes {
            self.add(Happening::UnsyncedRestart);
        }
        if is_server(node) && !self.started.insert(node) {
            self.add(Happening::Recovery);
        }
    }

    fn disk(&mut self, node: NodeId, fault: DiskFault) {
        match fault {
            DiskFault::Rot { .. } => self.add(Happening::Rot),
            DiskFault::Wiped => self.add(Happening::Wipe),
            DiskFault::Swapped { .. } => self.add(Happening::Swap),
            DiskFault::Restored { .. } => self.add(Happening::Restore),
            DiskFault::Lies { lies: true } => {
                self.lying.insert(node);
                self.add(Happening::LyingDisk);
            }
            DiskFault::Lies { lies: false } => _ = self.lying.remove(&node),
            DiskFault::BackedUp => {}
        }
    }

    fn decision(&mut self, decision: Decision) {
        match decision {
            Decision::Crash => self.add(Happening::CrashInTurn),
            Decision::Failed { status: FULL } => self.add(Happening::FullDisk),
            Decision::Failed { .. } => self.add(Happening::FailedWrite),
            Decision::Misdirected { .. } => self.add(Happening::MisdirectedWrite),
            Decision::Chance { .. } => {
                // Released JSON of programs has this count under both names.
                self.add(Happening::FaultPoint);
                self.add(Happening::Failpoint);
            }
        }
    }

    fn lever(&mut self, lever: Lever) {
        let kind = FaultKind::of_lever(lever);
        self.accepted.insert(kind);
        *self.performed_levers.entry(kind).or_default() += 1;
    }

    fn operation(&mut self, node: NodeId, operation: Operation<'_>) {
        match operation {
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
            Operation::Move(stage, name) => {
                *self.moves.entry(name.to_owned()).or_default() += u64::from(stage == MoveStage::Reaches);
            }
            _ => {}
        }
    }

    fn note(&mut self, node: NodeId, body: &Body) {
        match body {
            Body::Role { role: Role::Leader, term, .. } if self.led.insert((node, *term)) => {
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
