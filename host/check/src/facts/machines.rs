//! Records the boots, syncs and packets of each server, from the events of a run.
//!
//! The Raft nodes inside the servers report their steps in lines, their *facts*. But no fact says that data is durable,
//! or that a queued reply has left. The judge of the facts looks that up here:
//!
//! ```text
//! event 10   a node appends entry 4
//! event 11   a sync begins
//! event 12   the node appends entry 5
//! event 13   the sync ends               entry 4 can be durable now, but entry 5 cannot
//! ```

use super::saved::FROM_DISK;
use raftbox_event::datagram::Packet;
use raftbox_event::{
    Cause, DiskFault, Effect, Event, EventNumber, Lever, MessageName, NodeId, Operation, SERVERS_MAX, node_index,
};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;
use std::ops::Range;

/// A sync that has succeeded.
#[derive(Clone, Copy, Debug)]
pub(super) struct FinishedSync {
    pub(super) began: EventRef,
    pub(super) ended: EventNumber,
    /// The number of boots of its machine so far.
    pub(super) boot: usize,
}

/// A packet with data that has reached another server.
#[derive(Clone, Copy, Debug)]
struct DeliveredPacket {
    sent: EventRef,
    arrived: EventNumber,
}

#[derive(Clone, Debug, Default)]
pub(super) struct MachineHistory {
    /// The event of each boot.
    boots: Vec<EventNumber>,
    /// The event of each crash and each exit.
    stops: Vec<EventNumber>,
    pub(super) writes_files: bool,
    /// The start of each sync that has not ended, by its number.
    pending_syncs: BTreeMap<u64, EventRef>,
    /// The successful syncs, in the order of their ends. One is left out if a later one has overtaken it.
    syncs: Vec<FinishedSync>,
    /// Its packets, in the order of their arrivals. One is left out if a later one has overtaken it.
    packets: Vec<DeliveredPacket>,
    /// The events in which raftbox has damaged or replaced its disk.
    damages: Vec<EventNumber>,
    /// The events in which it has trimmed its log up to a snapshot, because raftbox asked for that.
    trims: Vec<EventNumber>,
}

impl MachineHistory {
    pub(super) fn boot_count(&self) -> usize {
        self.boots.len()
    }

    /// Counts the boots up to an event.
    pub(super) fn boots_until(&self, event: EventNumber) -> usize {
        self.boots.partition_point(|boot| *boot <= event)
    }

    /// Returns the start of the newest sync that has ended up to an event. Only data from before that can be durable.
    ///
    /// Without a sync, it returns the event after [`FROM_DISK`], so that data that came from the disk counts as
    /// durable.
    pub(super) fn last_sync_start(&self, event: EventNumber) -> EventNumber {
        let ended_count = self.syncs.partition_point(|sync| sync.ended <= event);
        self.syncs[..ended_count].last().map_or(FROM_DISK.next(), |sync| sync.began.number())
    }

    /// Returns the first sync that has begun after an event.
    pub(super) fn sync_after(&self, event: EventNumber) -> Option<FinishedSync> {
        let begun_count = self.syncs.partition_point(|sync| sync.began.number() <= event);
        self.syncs.get(begun_count).copied()
    }

    /// Of its packets that have arrived before an event, this returns the moment at which the newest was sent.
    pub(super) fn newest_packet(&self, event: EventNumber) -> Option<EventRef> {
        let arrived_count = self.packets.partition_point(|packet| packet.arrived < event);
        self.packets[..arrived_count].last().map(|packet| packet.sent)
    }

    /// Whether raftbox has changed its disk in one of these events.
    pub(super) fn is_damaged(&self, events: Range<EventNumber>) -> bool {
        self.damages.iter().any(|event| events.contains(event))
    }

    /// Whether the lever `compact` has trimmed its log in one of these events.
    pub(super) fn is_trimmed(&self, events: Range<EventNumber>) -> bool {
        self.trims.iter().any(|event| events.contains(event))
    }

    /// Whether one process has run during all of these events.
    pub(super) fn keeps_process(&self, events: Range<EventNumber>) -> bool {
        !self.stops.iter().chain(&self.boots).any(|event| events.contains(event))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Machines {
    histories: [MachineHistory; SERVERS_MAX as usize],
    /// The moment at which each packet in the network was sent.
    in_flight: BTreeMap<MessageName, EventRef>,
}

impl Machines {
    pub(super) fn history(&self, server: NodeId) -> &MachineHistory {
        &self.histories[node_index(server)]
    }

    /// Processes an event. Packets matter only if there are facts.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, has_facts: bool) {
        match *observed.event {
            Event::Effect(Effect::Sent { message, bytes, .. }) if has_facts && message.is_between_nodes() => {
                if Packet::read(bytes).is_some_and(|packet| !packet.bytes.is_empty()) {
                    self.in_flight.insert(message, observed.moment());
                }
            }
            Event::Cause(Cause::Lose { message, keep: false }) => {
                self.in_flight.remove(&message);
            }
            // A paused machine gets a packet again. The first arrival is the earliest at which it can have read it.
            Event::Cause(Cause::Deliver { message, .. }) => {
                let Some(sent) = self.in_flight.remove(&message) else { return };
                let packets = &mut self.histories[node_index(message.from.program())].packets;
                if packets.last().is_none_or(|newest| newest.sent < sent) {
                    packets.push(DeliveredPacket { sent, arrived: observed.number() });
                }
            }
            _ => self.observe_disk(observed),
        }
    }

    fn observe_disk(&mut self, observed: &Observed<'_>) {
        // A swap also changes the disk of a second server.
        if let Event::Cause(Cause::Disk { fault: DiskFault::Swapped { with }, .. }) = *observed.event
            && let Some(other) = self.histories.get_mut(node_index(with))
        {
            other.damages.push(observed.number());
        }

        let Some(machine) = observed.event.node().and_then(|node| self.histories.get_mut(node_index(node))) else {
            return;
        };
        match *observed.event {
            Event::Cause(Cause::Boot { .. }) => {
                machine.boots.push(observed.number());
                machine.pending_syncs.clear();
            }
            _ if observed.is_crash() => machine.stops.push(observed.number()),
            Event::Effect(Effect::Exited { .. } | Effect::Trapped { .. }) => machine.stops.push(observed.number()),
            Event::Effect(ref effect) if let Some((_, Lever::Compact)) = Lever::performed_in(effect) => {
                machine.trims.push(observed.number());
            }
            // A change of a directory counts as a write to `NAMES_FILE`.
            Event::Effect(Effect::Write { file, .. }) => machine.writes_files |= file != raftbox_event::NAMES_FILE,
            Event::Effect(Effect::Sync { sync, .. } | Effect::SyncFile { sync, .. }) => {
                machine.pending_syncs.insert(sync, observed.moment());
            }
            Event::Cause(Cause::Synced { sync, status, .. }) => {
                if let Some(began) = machine.pending_syncs.remove(&sync)
                    && status >= 0
                    && machine.syncs.last().is_none_or(|last| last.began < began)
                {
                    machine.syncs.push(FinishedSync { began, ended: observed.number(), boot: machine.boots.len() });
                }
            }
            // The operator installs a new server, with an empty disk.
            _ if let Some((_, Operation::Installs { .. })) = Operation::of(observed.event) => {
                machine.damages.push(observed.number());
            }
            Event::Cause(Cause::Disk { fault, .. }) if fault != DiskFault::BackedUp => {
                machine.damages.push(observed.number());
            }
            _ => {}
        }
    }
}
