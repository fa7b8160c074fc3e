//! Finds the periods in which a fault can explain why a server gives up, and exits.
//!
//! Such a period begins with a fault anywhere in the cluster. It lasts until that fault has ended, a server leads
//! again, and the time of one more election has passed:
//!
//! ```text
//! 1.0 s   the leader S1 crashes     the period begins
//! 1.2 s   S1 restarts
//! 1.5 s   S2 is elected
//! 2.1 s                             the period ends, if an election takes 0.6 s
//! ```
//!
//! No event says that a disk is slow, so a sync counts as a fault while it is overdue. A server that has exited is a
//! fault for the others, but not for itself: one exit must not excuse the next.
//!
//! A *miss* is a packet that is lost, late or altered. The network of `chaos` has some all the time, and TCP hides
//! them. So misses are a fault only if they cost the cluster its leader, or if a link has nothing else for an election.

use raftbox_event::{Cause, Effect, Endpoint, Event, Lever, MessageName, Micros, NodeId, Operation, Work, is_server};
use raftbox_observe::Observed;
use raftbox_observe::links::Cuts;
use raftbox_observe::roster::Roster;
use std::collections::{BTreeMap, BTreeSet};

const SECOND: Micros = 1_000_000;

/// The longest times that the network and the disks take without a fault.
#[derive(Clone, Copy, Debug, Default)]
pub struct Latencies {
    /// From the departure of a packet to its arrival.
    pub packet: Micros,
    /// From the start of a sync to its end.
    pub sync: Micros,
    /// The bytes that a link carries in a second, or 0 without a limit. A packet waits for the earlier ones.
    pub bandwidth: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct FaultPeriods {
    latencies: Latencies,
    cuts: Cuts,
    /// The servers that a crash, a pause or a signal keeps from working.
    stopped: BTreeSet<NodeId>,
    /// The work that a server's Raft library has been told to put off.
    stalled: BTreeSet<(NodeId, Work)>,
    /// The time at which each packet in the network is due.
    packets: BTreeMap<MessageName, Micros>,
    /// For each link whose last packet was a miss, the time of its first miss since a good packet.
    missing_since: BTreeMap<(Endpoint, Endpoint), Micros>,
    last_miss_at: Option<Micros>,
    /// The time until which each link transmits earlier packets.
    busy_until: BTreeMap<(Endpoint, Endpoint), Micros>,
    /// The time at which each pending sync is due.
    syncs: BTreeMap<(NodeId, u64), Micros>,
    /// The servers that have exited, each with the time of its next start. That is `None` while it is down.
    exited: BTreeMap<NodeId, Option<Micros>>,
    /// The last time at which a fault began or ended, or at which the election after a fault ended.
    last_fault_at: Option<Micros>,
    /// Whether no server has led since the last fault.
    awaits_leader: bool,
}

impl FaultPeriods {
    pub(super) fn new(latencies: Latencies) -> Self {
        Self { latencies, ..Self::default() }
    }

    /// Processes the next event. `lacks_leader` says whether the cluster had lost its leader before it, and
    /// `election` is the time that one election may take.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, lacks_leader: bool, election: Micros) {
        self.awaits_leader &= lacks_leader;
        if self.awaits_leader {
            self.last_fault_at = Some(observed.at);
        } else if lacks_leader {
            self.record_election(observed.at, election);
        }

        let is_fault = match observed.event {
            _ if observed.is_crash() => self.stop(observed.event.node().unwrap_or_default()),
            Event::Cause(cause) => self.apply_cause(observed.at, cause, election),
            Event::Effect(effect) => {
                self.apply_effect(observed.at, effect);
                false
            }
        };
        if is_fault {
            self.record_fault(observed.at);
        }
    }

    /// Records that the cluster has lost its leader, or elects another one. A recent miss can be the reason.
    pub(super) fn record_election(&mut self, now: Micros, election: Micros) {
        let has_overdue_packet = self.packets.values().any(|due| *due < now);
        if has_overdue_packet || self.last_miss_at.is_some_and(|at| now - at <= election) {
            self.record_fault(now);
        }
    }

    fn record_fault(&mut self, now: Micros) {
        self.last_fault_at = Some(now);
        self.awaits_leader = true;
    }

    /// Processes the arrival or the loss of a packet. Returns whether its link has had only misses for an election.
    fn end_packet(&mut self, now: Micros, message: MessageName, is_intact: bool, election: Micros) -> bool {
        let link = (message.from, message.to);
        let overdue_since = self.packets.remove(&message).filter(|due| *due < now);
        if is_intact && overdue_since.is_none() {
            self.missing_since.remove(&link);
            return false;
        }

        self.last_miss_at = Some(now);
        let missing_since = *self.missing_since.entry(link).or_insert(overdue_since.unwrap_or(now));
        now - missing_since > election
    }

    /// Returns whether the machine is a server. The operator stops its own machine, which is no fault.
    fn stop(&mut self, node: NodeId) -> bool {
        if is_server(node) {
            self.stopped.insert(node);
        }
        is_server(node)
    }

    /// Returns whether the cause begins or ends a fault.
    fn apply_cause(&mut self, now: Micros, cause: &Cause, election: Micros) -> bool {
        match *cause {
            Cause::Pause { node } | Cause::Signal { node, .. } => self.stop(node),
            Cause::Resume { node } => self.stopped.remove(&node),
            Cause::Boot { node, .. } => {
                self.stalled.retain(|(server, _)| *server != node);
                self.syncs.retain(|(server, _), _| *server != node);
                if let Some(restarted_at) = self.exited.get_mut(&node) {
                    restarted_at.get_or_insert(now);
                }
                self.stopped.remove(&node)
            }
            Cause::Link { from, to, up } => {
                let was_cut = self.cuts.is_cut(from, to);
                self.cuts.set(from, to, up);
                was_cut || !up
            }
            Cause::Deliver { message, ref alterations, .. } => {
                self.end_packet(now, message, alterations.is_empty(), election)
            }
            Cause::Lose { message, .. } => {
                let is_intact = false;
                self.end_packet(now, message, is_intact, election)
            }
            Cause::Synced { node, sync, status, .. } => {
                let was_overdue = self.syncs.remove(&(node, sync)).is_some_and(|due| due < now);
                was_overdue || status < 0
            }
            // A scenario can set the clocks before the run begins.
            Cause::Clock { .. } => now > 0,
            Cause::Disk { fault, .. } => !fault.mends(),
            Cause::Decide { .. } => true,
            Cause::Operate { node, ref operation } => self.apply_operation(node, operation),
            _ => false,
        }
    }

    /// Returns whether an action of the operator disturbs the servers.
    fn apply_operation(&mut self, node: NodeId, operation: &Operation) -> bool {
        match *operation {
            Operation::Pulls(Lever::Stall(work), _) => {
                self.stalled.insert((node, work));
            }
            Operation::Pulls(Lever::Resume(work), _) => {
                self.stalled.remove(&(node, work));
            }
            Operation::Pulls(Lever::Transfer(_), _) | Operation::IsBusy(_) | Operation::Resolves(_) => {}
            _ => return false,
        }
        true
    }

    fn apply_effect(&mut self, now: Micros, effect: &Effect<'_>) {
        match *effect {
            Effect::Sent { message, bytes, .. } => {
                let departure = self.transmit(now, message, bytes.len() as u64);
                self.packets.insert(message, departure.saturating_add(self.latencies.packet));
            }
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } if is_server(node) => {
                self.syncs.insert((node, sync), now.saturating_add(self.latencies.sync));
            }
            Effect::Exited { node, .. } | Effect::Trapped { node } if is_server(node) => {
                self.exited.insert(node, None);
            }
            _ => {}
        }
    }

    /// Puts a packet behind the earlier ones on its link. Returns the time at which its last byte leaves.
    fn transmit(&mut self, now: Micros, message: MessageName, size: u64) -> Micros {
        let Some(duration) = (size * SECOND).checked_div(self.latencies.bandwidth) else { return now };
        let busy_until = self.busy_until.entry((message.from, message.to)).or_default();
        *busy_until = now.max(*busy_until).saturating_add(duration);
        *busy_until
    }

    /// Whether a fault can explain an exit of the server `node` at the time `now`.
    pub(super) fn explains_exit(&self, node: NodeId, now: Micros, election: Micros, roster: &Roster) -> bool {
        let is_recent = |at: Micros| now - at <= election;
        // The cluster does not miss a server that is no member.
        let is_member = |server: NodeId| roster.server(server).may_be_member();

        let has_lasting_fault = !self.cuts.is_empty()
            || !self.stalled.is_empty()
            || roster.is_busy
            || roster.has_failing_lookups()
            || self.stopped.iter().copied().any(is_member)
            || self.syncs.values().any(|due| *due < now)
            || self.packets.values().any(|due| now.saturating_sub(*due) > election);
        let misses_peer = self
            .exited
            .iter()
            .any(|(&peer, restarted_at)| peer != node && is_member(peer) && restarted_at.is_none_or(is_recent));
        has_lasting_fault || misses_peer || self.last_fault_at.is_some_and(is_recent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_that_waits_for_a_narrow_link_is_not_overdue() {
        // Each of two packets takes 100 ms on the narrow link.
        let due_times = |bandwidth| {
            let mut periods = FaultPeriods::new(Latencies { packet: 1_000, sync: 0, bandwidth });
            for number in 0..2 {
                let message = MessageName { from: Endpoint::Node(1), to: Endpoint::Node(2), n: number };
                periods.apply_effect(5_000, &Effect::Sent { message, operation: 0, bytes: &[0; 100] });
            }
            Vec::from_iter(periods.packets.into_values())
        };
        assert_eq!(due_times(0), [6_000, 6_000]);
        assert_eq!(due_times(1_000), [106_000, 206_000]);
    }
}
