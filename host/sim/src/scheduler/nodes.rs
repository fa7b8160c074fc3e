//! The scheduler's view of the nodes: which are up or paused, what their clocks show, and when their alarms ring.
//!
//! The scheduler never reads the world. It passes the events of the run to the `observe_` methods, which keep this view
//! in step with it. Other parts read a node as `nodes[id]`.
//!
//! A *turn* is one call into a node. An *alarm* is the single timer of a node, which it sets on its own clock. A paused
//! node takes no turns: its alarm is silent, and its messages and syncs wait until it resumes or goes down.
//!
//! | file | content |
//! |---|---|
//! | `alarms` | finds the alarm that rings first |
//! | `steps` | crashes, pauses, signals and changes of clocks |
//!
//! A *program* is an ordinary server or client. A *step* is one instruction of a scenario or of a random fault.

mod alarms;
mod steps;

use super::network::Network;
use super::per_node::PerNode;
use super::queue::{Due, Item, Queue};
use super::step_list::StepId;
use super::timeline::Timeline;
use crate::compat::quirks::Quirks;
use alarms::Alarms;
use raftbox_event::clock::Clock;
use raftbox_event::crash_point::CrashPoint;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Endpoint, Micros, NodeId};
use raftbox_scenario::Scenario;
use std::ops::{Index, RangeInclusive};

/// An alarm that a node has set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Alarm {
    /// The time that the node asked for, on its own clock.
    local_time: u64,
    /// The [`Item::Wake`], at the time of the simulation at which that clock shows `local_time`.
    pub(super) due: Due,
}

impl Alarm {
    fn moved(self, at: Micros) -> Self {
        Self { due: self.due.moved(at), ..self }
    }
}

/// The state of one node. Only [`Nodes`] can change it.
#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    pub(super) is_up: bool,
    pub(super) is_paused: bool,
    /// The number of the current or last boot, from 1. It is 0 before the first one.
    pub(super) boot: u32,
    pub(super) alarm: Option<Alarm>,

    /// Whether the node's program has ended. Its machine stays up.
    pub(super) has_exited: bool,
    /// Whether the program got a disk error or a signal in this boot.
    pub(super) had_fault: bool,
    /// Whether the program got a signal in this boot.
    pub(super) was_signalled: bool,

    clock: Clock,
    /// How much too fast the clock runs, in parts per million.
    drift_ppm: i32,
    /// The original drift, while a step slows this clock so that another node times out first and wins an election.
    drift_to_restore: Option<i32>,
    /// The items that became due while the node was paused, in order.
    deferred: Vec<Due>,
    /// A crash within a turn that has not happened yet: its step, and the effect that triggers it.
    pending_crash: Option<(StepId, CrashPoint)>,
}

impl Node {
    pub(super) fn takes_turns(&self) -> bool {
        self.is_up && !self.is_paused
    }

    /// Whether the node is up, and its program has not exited. It may be paused.
    pub(super) fn is_alive(&self) -> bool {
        self.is_up && !self.has_exited
    }

    pub(super) fn has_booted(&self) -> bool {
        self.boot > 0
    }
}

/// The state of all nodes: the servers, and the clients that are programs.
#[derive(Clone, Debug)]
pub(super) struct Nodes {
    nodes: PerNode<Node>,
    alarms: Alarms,
    are_programs: bool,
    last_crashed: Option<NodeId>,
    quirks: Quirks,
}

impl Index<NodeId> for Nodes {
    type Output = Node;

    #[inline]
    fn index(&self, node: NodeId) -> &Node {
        &self.nodes[node]
    }
}

impl Nodes {
    /// Starts with all nodes down.
    pub(super) fn new(scenario: &Scenario, quirks: Quirks) -> Self {
        let nodes = PerNode::new(scenario);
        let alarms = Alarms::new(nodes.values().len());
        Self { nodes, alarms, are_programs: scenario.has_programs(), last_crashed: None, quirks }
    }

    /// Whether the nodes are ordinary programs. Otherwise they are guests: Raft nodes that were written for raftbox.
    pub(super) fn are_programs(&self) -> bool {
        self.are_programs
    }

    pub(super) fn server_count(&self) -> u32 {
        self.nodes.server_count()
    }

    pub(super) fn servers(&self) -> RangeInclusive<NodeId> {
        1..=self.server_count()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values().iter()
    }

    /// Returns the node that last went down or got a signal.
    pub(super) fn last_crashed(&self) -> Option<NodeId> {
        self.last_crashed
    }

    /// Returns the node that receives the messages to an endpoint. A client is a node only in a cluster of programs.
    pub(super) fn receiver(&self, to: Endpoint) -> Option<NodeId> {
        match to {
            Endpoint::Node(node) => Some(node),
            Endpoint::Client(_) if self.are_programs => Some(to.program()),
            Endpoint::Client(_) => None,
        }
    }

    // Boots and crashes.

    pub(super) fn observe_boot(&mut self, node: NodeId) {
        let state = &mut self.nodes[node];
        assert!(!state.is_alive(), "the scheduler saw the end of a node's last boot");
        state.boot += 1;
        state.is_up = true;
        state.is_paused = false;
        state.has_exited = false;
        state.had_fault = false;
        state.was_signalled = false;
        self.clear_alarm(node);
    }

    /// Records that a node has crashed, halted or trapped.
    pub(super) fn observe_down(&mut self, at: Micros, node: NodeId, network: &mut Network, timeline: &mut Timeline) {
        self.last_crashed = Some(node);
        self.nodes[node].is_up = false;
        self.clear_alarm(node);
        if self.nodes[node].is_paused {
            self.observe_resume(at, node, network, timeline.queue_mut());
        }
        self.restore_drift(node, timeline);
    }

    /// Records that the pending crash of a node has reached its trigger.
    pub(super) fn observe_crash_point(&mut self, node: NodeId) {
        self.nodes[node].pending_crash = None;
    }

    pub(super) fn observe_exit(&mut self, node: NodeId) {
        self.nodes[node].has_exited = true;
    }

    pub(super) fn observe_error(&mut self, node: NodeId) {
        self.nodes[node].had_fault = true;
    }

    pub(super) fn observe_signal(&mut self, node: NodeId) {
        self.nodes[node].had_fault = true;
        self.nodes[node].was_signalled = true;
        self.last_crashed = Some(node);
    }

    // Clocks and alarms.

    /// Records that a node has set its alarm with this number, for `local_time` on its clock.
    pub(super) fn observe_alarm(
        &mut self,
        at: Micros,
        node: NodeId,
        number: u64,
        local_time: u64,
        timeline: &mut Timeline,
    ) {
        let Node { boot, clock, .. } = self.nodes[node];
        let wake = Item::Wake(node, boot, number);
        let due = clock.rings(at, local_time).map(|rings_at| timeline.queue().due(rings_at, wake));
        self.set_alarm(node, due.map(|due| Alarm { local_time, due }));
        self.restore_drift(node, timeline);
    }

    /// Records that the clock of a node has jumped, and has got a new drift.
    pub(super) fn observe_clock(&mut self, at: Micros, node: NodeId, jump: i64, drift_ppm: i32) {
        // The alarms of programs follow a clock that never jumps.
        let jump = if self.are_programs { 0 } else { jump };
        let state = &mut self.nodes[node];
        state.clock.set(at, jump, drift_ppm);
        state.drift_ppm = drift_ppm;

        // The changed clock reaches the alarm at another time, or never.
        let alarm = state.alarm.and_then(|alarm| Some(alarm.moved(state.clock.rings(at, alarm.local_time)?)));
        self.set_alarm(node, alarm);
    }

    /// Removes the earliest item, which is either an alarm or the first item of the queue.
    #[inline]
    pub(super) fn pop_alarm_or_item(&mut self, queue: &mut Queue) -> Option<Due> {
        match self.alarms.first() {
            Some(alarm) if queue.first().is_none_or(|first_item| alarm < first_item) => {
                let due = *alarm;
                if let Item::Wake(node, ..) = due.item {
                    self.clear_alarm(node);
                }
                Some(due)
            }
            _ => queue.pop(),
        }
    }

    #[inline]
    pub(super) fn clear_alarm(&mut self, node: NodeId) {
        self.set_alarm(node, None);
    }

    /// Activates an alarm that could not ring for a while. If it is overdue, it rings at `now`.
    pub(super) fn reactivate_alarm(&mut self, node: NodeId, now: Micros) {
        let alarm = self.nodes[node].alarm.map(|alarm| alarm.moved(alarm.due.at.max(now)));
        self.set_alarm(node, alarm);
    }

    #[inline]
    fn set_alarm(&mut self, node: NodeId, alarm: Option<Alarm>) {
        let state = &mut self.nodes[node];
        state.alarm = alarm;
        let due = if state.takes_turns() { alarm.map(|alarm| alarm.due) } else { None };
        self.alarms.set(self.nodes.index_of(node), due);
    }

    /// Gives a clock its original drift again, if it is slowed for another node's election.
    fn restore_drift(&mut self, node: NodeId, timeline: &mut Timeline) {
        if let Some(ppm) = self.nodes[node].drift_to_restore.take() {
            timeline.apply(Cause::Clock { node, jump: 0, ppm });
        }
    }

    // Pauses.

    pub(super) fn observe_pause(&mut self, node: NodeId) {
        assert!(self.nodes[node].takes_turns(), "the scheduler and the world agree that a node runs");
        self.nodes[node].is_paused = true;
        self.alarms.set(self.nodes.index_of(node), None);
    }

    /// Keeps an item until the node resumes. Returns `false`, and keeps nothing, if the node is not paused.
    #[inline]
    pub(super) fn defer_if_paused(&mut self, node: NodeId, due: Due) -> bool {
        match self.nodes.get_mut(node) {
            Some(state) if state.is_paused => {
                state.deferred.push(due);
                true
            }
            _ => false,
        }
    }

    /// Returns the items that wait for paused nodes.
    pub(super) fn deferred_items(&self) -> impl Iterator<Item = &Due> {
        self.iter().flat_map(|node| &node.deferred)
    }

    /// Ends a pause, and schedules the items that have waited for that.
    ///
    /// The queue shuffles items of the same time. But syncs must complete in order, and so must the messages of one
    /// sender. So each item follows the previous one of its source by a microsecond. If the node resumes at 500:
    ///
    /// ```text
    /// deferred:       from S2   sync 7   from S2   from S3   sync 8
    /// scheduled at:   500       500      501       500       501
    /// ```
    pub(super) fn observe_resume(&mut self, at: Micros, node: NodeId, network: &mut Network, queue: &mut Queue) {
        self.nodes[node].is_paused = false;
        self.reactivate_alarm(node, at);

        let mut sync_count = 0;
        let mut message_counts: Map<Endpoint, u64> = Map::default();
        for due in std::mem::take(&mut self.nodes[node].deferred) {
            let earlier_items = match (due.item, due.item.message()) {
                (Item::Synced(..), _) => &mut sync_count,
                (_, Some(message)) if !self.quirks.pauses_reorder_messages => message_counts.or_default(message.from),
                _ => {
                    queue.defer(at, due);
                    continue;
                }
            };
            queue.defer(at + *earlier_items, due);
            *earlier_items += 1;
        }

        // New messages must not overtake the deferred ones.
        for (sender, count) in message_counts.iter() {
            network.delivers_until(*sender, Endpoint::Node(node), at + count);
        }
    }
}
