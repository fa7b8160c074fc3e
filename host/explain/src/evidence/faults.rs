//! Records when each lasting fault begins and ends: cut links, stalled disks, stopped servers, drifting clocks.
//!
//! The explanation of a failure lists those that were in force at that time, such as `disk stalls: S1 and S2`. It also
//! quotes the *move* that was under way: a named sequence of faults, which steers a cluster into a hard situation.
//!
//! Most faults begin and end with an [`Incident`]. A *lever* is raftbox's request to a server's Raft library, here to
//! stall some [`Work`].

use super::DescribedIncident;
use crate::incident::{Incident, IncidentKind, Lifecycle, Stop};
use crate::phrases::{cut_links, node_names};
use crate::story::Topic;
use raftbox_event::{
    Cause, DiskFault, Event, EventNumber, Lever, MoveStage, NodeId, Operation, Resolution, Signal, Work,
};
use raftbox_observe::Observed;
use raftbox_observe::links::{Cuts, Link};
use raftbox_scenario::moves::{FOLLOWER_LEADS, Move};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// A lasting fault of one server, in the order in which the explanation of a failure lists them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    StalledDisk,
    LyingDisk,
    Stalled(Work),
    Killed,
    Crashed,
    /// It has exited, halted or trapped.
    Ended,
    Paused,
    FastClock,
    SlowClock,
    Nameless,
}

/// The faults that a restart ends.
const DOWN: [Fault; 3] = [Fault::Killed, Fault::Crashed, Fault::Ended];

impl Fault {
    fn words(self) -> &'static str {
        match self {
            Self::StalledDisk => "disk stalls",
            Self::LyingDisk => "syncs save nothing",
            Self::Stalled(Work::Applying) => "applying stalls",
            Self::Stalled(Work::Saving) => "saving a snapshot stalls",
            Self::Killed => "killed",
            Self::Crashed => "crashed",
            Self::Ended => "down",
            Self::Paused => "paused",
            Self::FastClock => "fast clock",
            Self::SlowClock => "slow clock",
            Self::Nameless => "name does not resolve",
        }
    }
}

/// One move of a run.
#[derive(Debug)]
struct MoveSpan {
    what: &'static Move,
    began: EventNumber,
    ended: Option<EventNumber>,
}

/// The lasting faults of a whole run.
#[derive(Debug, Default)]
pub(crate) struct LastingFaults {
    servers: NodeId,
    /// The events in which each fault has begun and ended, alternately. `[5, 9, 20]` means from 5 to 9, and since 20.
    changes: BTreeMap<(Fault, NodeId), Vec<EventNumber>>,
    /// Each change of a link: its event, and whether the link is up afterwards.
    links: Vec<(EventNumber, Link, bool)>,
    /// The drift that each clock has from the start. That is no fault.
    first_drifts: BTreeMap<NodeId, i32>,
    moves: Vec<MoveSpan>,
}

impl LastingFaults {
    pub(super) fn new(servers: NodeId) -> Self {
        Self { servers, ..Self::default() }
    }

    fn is_active(&self, fault: Fault, node: NodeId) -> bool {
        self.changes.get(&(fault, node)).is_some_and(|events| events.len() % 2 == 1)
    }

    fn set(&mut self, fault: Fault, node: NodeId, is_active: bool, event: EventNumber) {
        if node <= self.servers && self.is_active(fault, node) != is_active {
            self.changes.entry((fault, node)).or_default().push(event);
        }
    }

    /// Processes an event with its incidents.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, incidents: &[Incident]) {
        for incident in incidents {
            self.observe_incident(incident);
        }

        // The incident of a partition has only its first event, and a violation can come before its last one.
        if let Event::Cause(Cause::Link { from, to, up }) = *observed.event {
            self.links.push((observed.number(), (from, to), up));
        } else if let Some((node, operation)) = Operation::of(observed.event) {
            self.observe_operation(node, operation, observed.number());
        }
    }

    fn observe_incident(&mut self, incident: &Incident) {
        let node = incident.node;
        let event = incident.moment.number();
        match incident.kind {
            IncidentKind::Lifecycle(Lifecycle::Boots { .. }) => self.end_downtime(node, event),
            IncidentKind::DiskStalls { .. } => self.set(Fault::StalledDisk, node, true, event),
            IncidentKind::StallEnds { .. } => self.set(Fault::StalledDisk, node, false, event),
            IncidentKind::Disk(DiskFault::Lies { lies }) => self.set(Fault::LyingDisk, node, lies, event),
            IncidentKind::Clock { ppm, .. } if incident.moment.at == 0 => {
                self.first_drifts.insert(node, ppm);
            }
            IncidentKind::Clock { ppm, .. } => {
                let is_changed = self.first_drifts.get(&node) != Some(&ppm);
                self.set(Fault::FastClock, node, is_changed && ppm > 0, event);
                self.set(Fault::SlowClock, node, is_changed && ppm < 0, event);
            }
            _ => {}
        }
    }

    fn observe_operation(&mut self, node: NodeId, operation: &Operation, event: EventNumber) {
        match *operation {
            Operation::Pulls(Lever::Stall(work), _) => self.set(Fault::Stalled(work), node, true, event),
            Operation::Pulls(Lever::Resume(work), _) => self.set(Fault::Stalled(work), node, false, event),
            Operation::Resolves(resolution) => self.set(Fault::Nameless, node, resolution != Resolution::Works, event),
            Operation::Move(MoveStage::Begins, ref name) => {
                self.moves.extend(Move::named(name).map(|what| MoveSpan { what, began: event, ended: None }));
            }
            Operation::Move(..) if let Some(last) = self.moves.last_mut() => {
                last.ended.get_or_insert(event);
            }
            _ => {}
        }
    }

    /// Quotes the move that was under way at some events, if there is one.
    ///
    /// The move `follower-leads` only exposes the state in which an earlier move has left a follower. So if the
    /// previous move has affected a follower, it is quoted first.
    pub(crate) fn moves_during(&self, events: &RangeInclusive<EventNumber>) -> Vec<String> {
        let overlaps =
            |span: &MoveSpan| span.began < *events.end() && span.ended.is_none_or(|end| end >= *events.start());
        let Some(index) = self.moves.iter().position(overlaps) else { return Vec::new() };

        let shows_earlier_move =
            *self.moves[index].what == FOLLOWER_LEADS && index > 0 && self.moves[index - 1].what.affects_follower;
        let first = if shows_earlier_move { index - 1 } else { index };
        self.moves[first..=index].iter().map(|span| format!("{}: {}", span.what.name, span.what.sentence)).collect()
    }

    fn end_downtime(&mut self, node: NodeId, event: EventNumber) {
        // A stall ends with the program.
        for fault in DOWN.into_iter().chain(Work::ALL.map(Fault::Stalled)) {
            self.set(fault, node, false, event);
        }
    }

    /// Processes a stop or a pause. Only the story tells a crash from the operator's shutdown.
    pub(super) fn observe_stop(&mut self, incident: &DescribedIncident) {
        let node = incident.node;
        let event = incident.event_number();
        let fault = match incident.topic {
            Topic::Pauses => return self.set(Fault::Paused, node, true, event),
            Topic::Resumes => return self.set(Fault::Paused, node, false, event),
            Topic::Signal(Signal::Kill) => Some(Fault::Killed),
            Topic::Stops(Stop::Crash | Stop::CrashInTurn) => Some(Fault::Crashed),
            Topic::Stops(_) | Topic::Exits => Some(Fault::Ended),
            Topic::ShutDown => None,
            _ => return,
        };

        self.set(Fault::Paused, node, false, event);
        self.end_downtime(node, event);
        if let Some(fault) = fault {
            self.set(fault, node, true, event);
        }
    }

    /// Whether the last stop of a server was a kill, and it has not restarted yet.
    pub(super) fn is_killed(&self, node: NodeId) -> bool {
        self.is_active(Fault::Killed, node)
    }

    /// Whether the disk of a server stalled at an event.
    pub(crate) fn was_stalled(&self, node: NodeId, event: EventNumber) -> bool {
        let changes = self.changes.get(&(Fault::StalledDisk, node));
        changes.is_some_and(|changes| changes.partition_point(|change| *change <= event) % 2 == 1)
    }

    /// Returns each stall of a disk before an event: its server, and the event in which it was noticed.
    pub(crate) fn stalls_before(&self, end: EventNumber) -> impl Iterator<Item = (NodeId, EventNumber)> {
        let of_disks = self.changes.iter().filter(|((fault, _), _)| *fault == Fault::StalledDisk);
        let stalls = of_disks.flat_map(|((_, node), changes)| changes.iter().step_by(2).map(|began| (*node, *began)));
        stalls.filter(move |(_, began)| *began < end)
    }

    /// Returns each kind of fault that was in force right before any of these events, with its servers.
    fn servers_during(&self, events: &RangeInclusive<EventNumber>) -> BTreeMap<Fault, BTreeSet<NodeId>> {
        let overlaps =
            |span: &[EventNumber]| span[0] < *events.end() && span.get(1).is_none_or(|end| end >= events.start());
        let mut servers = BTreeMap::<Fault, BTreeSet<NodeId>>::new();
        for (&(fault, node), changes) in &self.changes {
            if changes.chunks(2).any(overlaps) {
                servers.entry(fault).or_default().insert(node);
            }
        }
        servers
    }

    /// Whether a lever made a server wait right before any of these events.
    pub(super) fn stalls_work_during(&self, events: &RangeInclusive<EventNumber>) -> bool {
        self.servers_during(events).keys().any(|fault| matches!(fault, Fault::Stalled(_)))
    }

    /// Describes each kind of fault that was in force right before any of these events.
    pub(crate) fn during(&self, events: &RangeInclusive<EventNumber>) -> Vec<String> {
        // A link that heals within the events still counts as cut.
        let mut cuts = Cuts::default();
        for &(event, (from, to), up) in self.links.iter().take_while(|(event, ..)| event < events.end()) {
            if !up || event < *events.start() {
                cuts.set(from, to, up);
            }
        }

        let servers = self.servers_during(events);
        let of_servers = servers.iter().map(|(fault, nodes)| format!("{}: {}", fault.words(), node_names(nodes)));
        cut_links(&cuts).into_iter().chain(of_servers).collect()
    }
}
