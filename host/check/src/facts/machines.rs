//! Follows the syncs and the packets of each machine. No fact says that data is durable, or that a queued reply has left.

use super::saved::FROM_DISK;
use raftbox_event::datagram::Packet;
use raftbox_event::{
    Cause, DiskFault, Effect, Event, EventNumber, MessageName, NodeId, Operation, SERVERS_MAX, node_index,
};
use raftbox_observe::{EventRef, Observed};
use std::collections::BTreeMap;

/// A sync that has succeeded.
#[derive(Clone, Copy, Debug)]
pub(super) struct FinishedSync {
    pub(super) began: EventRef,
    pub(super) ended: EventNumber,
    pub(super) boot: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct MachineHistory {
    /// The event of each boot.
    boots: Vec<EventNumber>,
    pub(super) writes_files: bool,
    /// The syncs that have begun, by their numbers.
    pending: BTreeMap<u64, EventRef>,
    /// The successful syncs, in the order of their ends. One is left out if a sync that began later has ended before it.
    syncs: Vec<FinishedSync>,
    /// The arrivals of its packets with data at other servers, each with the event that sent it. Overtaken ones are left out.
    packets: Vec<(EventNumber, EventRef)>,
    /// The events in which raftbox has changed its disk.
    damages: Vec<EventNumber>,
}

impl MachineHistory {
    pub(super) fn boot_count(&self) -> usize {
        self.boots.len()
    }

    /// Counts the boots up to an event.
    pub(super) fn boots_until(&self, event: EventNumber) -> usize {
        self.boots.partition_point(|boot| *boot <= event)
    }

    /// Returns the start of the newest sync that has ended up to an event. Only data from before that can be durable. Without a sync it
    /// returns the event after [`FROM_DISK`], so that data that came from the disk counts as durable.
    pub(super) fn last_sync_start(&self, event: EventNumber) -> EventNumber {
        let ended = self.syncs.partition_point(|sync| sync.ended <= event);
        self.syncs[..ended].last().map_or(FROM_DISK.next(), |sync| sync.began.number())
    }

    /// Returns the first sync that has begun after an event.
    pub(super) fn sync_after(&self, event: EventNumber) -> Option<FinishedSync> {
        self.syncs.get(self.syncs.partition_point(|sync| sync.began.number() <= event)).copied()
    }

    /// Returns the event that sent its newest packet that has arrived before an event.
    pub(super) fn newest_packet(&self, event: EventNumber) -> Option<EventRef> {
        self.packets[..self.packets.partition_point(|(arrived, _)| *arrived < event)].last().map(|(_, sent)| *sent)
    }

    /// Whether raftbox has changed its disk in one of these events.
    pub(super) fn is_damaged(&self, events: std::ops::Range<EventNumber>) -> bool {
        self.damages.iter().any(|event| events.contains(event))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Machines {
    all: [MachineHistory; SERVERS_MAX as usize],
    in_flight: BTreeMap<MessageName, EventRef>,
}

impl Machines {
    pub(super) fn history(&self, server: NodeId) -> &MachineHistory {
        &self.all[node_index(server)]
    }

    /// Processes an event. Packets matter only if there are facts.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, has_facts: bool) {
        match *observed.event {
            Event::Effect(Effect::Sent { message, bytes, .. }) if has_facts && message.is_between_nodes() => {
                if Packet::read(bytes).is_some_and(|packet| !packet.bytes.is_empty()) {
                    self.in_flight.insert(message, observed.moment());
                }
            }
            Event::Cause(Cause::Lose { message, keep: false }) => drop(self.in_flight.remove(&message)),
            // A paused machine gets the packet again, so the first arrival is the earliest at which it can have read it.
            Event::Cause(Cause::Deliver { message, .. }) => {
                if let Some(sent) = self.in_flight.remove(&message)
                    && let packets = &mut self.all[node_index(message.from.program())].packets
                    && packets.last().is_none_or(|(_, newest)| *newest < sent)
                {
                    packets.push((observed.number(), sent));
                }
            }
            _ => self.observe_disk(observed),
        }
    }

    fn observe_disk(&mut self, observed: &Observed<'_>) {
        if let Event::Cause(Cause::Disk { fault: DiskFault::Swapped { with }, .. }) = *observed.event
            && let Some(other) = self.all.get_mut(node_index(with))
        {
            other.damages.push(observed.number());
        }
        let Some(machine) = observed.event.node().and_then(|node| self.all.get_mut(node_index(node))) else { return };
        match *observed.event {
            Event::Cause(Cause::Boot { .. }) => {
                machine.boots.push(observed.number());
                machine.pending.clear();
            }
            Event::Effect(Effect::Write { file, .. }) => machine.writes_files |= file != raftbox_event::NAMES_FILE,
            Event::Effect(Effect::Sync { sync, .. } | Effect::SyncFile { sync, .. }) => {
                machine.pending.insert(sync, observed.moment());
            }
            Event::Cause(Cause::Synced { sync, status, .. }) => {
                if let Some(began) = machine.pending.remove(&sync)
                    && status >= 0
                    && machine.syncs.last().is_none_or(|last| last.began < began)
                {
                    machine.syncs.push(FinishedSync { began, ended: observed.number(), boot: machine.boots.len() });
                }
            }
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
