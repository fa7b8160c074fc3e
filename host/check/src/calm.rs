//! Finds the periods without faults. `election-ends` and `member-catches-up` apply their time limits only to them.
//!
//! A period is *calm* while:
//!
//! - no node crashes, restarts, pauses or halts;
//! - no message between nodes is lost or changed, and no link between running nodes is cut;
//! - clocks keep time, and disks and the network answer in time.
//!
//! Nodes may be down all the time: each checker decides whether the others are enough.
//!
//! A fault can be a moment, such as a lost message, or a state, such as a cut link. So a checker asks two questions.
//! The period since [`Calm::last_disturbance`] is calm unless [`Calm::has_active_fault`].
//!
//! Delays are sampled: `Calm` follows one message of each link and one sync of each node at a time. That is enough to
//! notice a disk or a link that delays everything.

use raftbox_event::{Cause, Decision, DiskFault, Effect, Endpoint, Event, MessageName, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::links::Cuts;

/// The longest time of a message or a sync that is not late.
const DELAY_MAX: Micros = 100_000;

/// The largest drift of a clock that keeps time, in parts per million.
const DRIFT_MAX: u32 = 50_000;

/// The health of the cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Calm {
    last_disturbance: Micros,
    /// The health of each node. Index 0 is S1.
    nodes: Vec<NodeHealth>,
    /// One for each ordered pair of nodes, by sender and then by receiver.
    links: Vec<LinkHealth>,
    cuts: Cuts,
}

#[derive(Clone, Debug, Default)]
struct NodeHealth {
    is_up: bool,
    is_paused: bool,
    has_wrong_clock: bool,
    /// Whether its disk confirms syncs without making the data durable.
    has_lying_disk: bool,
    sampled_sync: Option<Sample>,
    /// The number of its last sync, until that ends.
    pending_sync: Option<u64>,
}

impl NodeHealth {
    fn has_fault(&self, at: Micros) -> bool {
        let has_late_sync = self.sampled_sync.is_some_and(|sync| sync.is_late(at));
        self.is_paused || self.has_wrong_clock || self.has_lying_disk || has_late_sync
    }
}

#[derive(Clone, Debug, Default)]
struct LinkHealth {
    sampled_message: Option<Sample>,
    /// The time that the last sampled message took; 0 if there was none.
    last_delay: Micros,
    /// The number of the last message, while that is under way.
    pending_message: Option<u64>,
    last_send: Micros,
}

/// A message or a sync that is under way, and whose time is measured.
#[derive(Clone, Copy, Debug)]
struct Sample {
    /// The number of the message on its link, or of the sync since the start of its node.
    number: u64,
    started_at: Micros,
}

impl Sample {
    #[inline]
    fn is_late(self, at: Micros) -> bool {
        self.started_at + DELAY_MAX < at
    }
}

/// How a message leaves the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delivery {
    Intact,
    Altered,
    Lost,
}

impl Calm {
    pub(super) fn new(nodes: NodeId) -> Self {
        let count = nodes as usize;
        Self {
            nodes: vec![NodeHealth::default(); count],
            links: vec![LinkHealth::default(); count * count],
            ..Self::default()
        }
    }

    /// The time of the last fault or repair.
    pub(super) fn last_disturbance(&self) -> Micros {
        self.last_disturbance
    }

    /// The time that a message takes on the fastest link; 0 if that is unknown.
    pub(super) fn lowest_latency(&self) -> Micros {
        self.links.iter().map(|link| link.last_delay).filter(|delay| *delay > 0).min().unwrap_or(0)
    }

    /// Whether a fault still lasts at the current time `at`.
    pub(super) fn has_active_fault(&self, at: Micros) -> bool {
        let is_running_node = |endpoint: Endpoint| matches!(endpoint, Endpoint::Node(node) if self.is_up(node));
        self.nodes.iter().any(|node| node.is_up && node.has_fault(at))
            || self.cuts.iter().any(|(from, to)| is_running_node(from) && is_running_node(to))
            || self.links.iter().filter_map(|link| link.sampled_message).any(|message| message.is_late(at))
    }

    #[inline]
    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.health(node).is_some_and(|health| health.is_up)
    }

    /// Whether a node is up, and has no lasting fault at the current time `at`.
    pub(super) fn is_healthy(&self, node: NodeId, at: Micros) -> bool {
        self.health(node).is_some_and(|health| health.is_up && !health.has_fault(at))
    }

    pub(super) fn is_syncing(&self, node: NodeId) -> bool {
        self.health(node).is_some_and(|health| health.pending_sync.is_some())
    }

    /// Whether the link between two nodes is cut in either direction.
    pub(super) fn is_cut(&self, first: NodeId, second: NodeId) -> bool {
        let is_cut = |from, to| self.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to));
        is_cut(first, second) || is_cut(second, first)
    }

    /// The time of the last message from one node to another; 0 without one.
    pub(super) fn last_send(&self, from: NodeId, to: NodeId) -> Micros {
        self.link(from, to).map_or(0, |link| link.last_send)
    }

    /// Whether that message has left the network. In a calm period, it has then arrived.
    pub(super) fn has_last_message_arrived(&self, from: NodeId, to: NodeId) -> bool {
        self.link(from, to).is_some_and(|link| link.pending_message.is_none())
    }

    /// Processes any event. For the frequent ones, `Checkers` calls the handlers below directly.
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let at = observed.at;
        match observed.event {
            Event::Effect(Effect::Sent { message, .. }) => self.on_send(at, *message),
            Event::Effect(Effect::Sync { node, sync, .. }) => self.on_sync_request(at, *node, *sync),
            Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node }) => self.set_is_up(at, *node, false),
            Event::Effect(_) => {}
            Event::Cause(cause) => self.on_cause(at, cause),
        }
    }

    fn on_cause(&mut self, at: Micros, cause: &Cause) {
        match *cause {
            // The network.
            Cause::Deliver { message, ref alterations, .. } => {
                let delivery = if alterations.is_empty() { Delivery::Intact } else { Delivery::Altered };
                self.on_message_end(at, message, delivery);
            }
            Cause::Lose { message, .. } => self.on_message_end(at, message, Delivery::Lost),
            Cause::Link { from: Endpoint::Node(from), to: Endpoint::Node(to), up } => {
                self.cuts.set(Endpoint::Node(from), Endpoint::Node(to), up);
                self.last_disturbance = at;
            }

            // Nodes. A `Decide` injects a fault while a node runs.
            Cause::Boot { node, .. } => self.set_is_up(at, node, true),
            Cause::Crash { node } => self.set_is_up(at, node, false),
            Cause::Decide { node, decision, .. } => match decision {
                Decision::Crash => self.set_is_up(at, node, false),
                _ => self.last_disturbance = at,
            },
            Cause::Pause { node } => self.change_health(at, node, |health| health.is_paused = true),
            Cause::Resume { node } => self.change_health(at, node, |health| health.is_paused = false),
            Cause::Clock { node, ppm, .. } => {
                self.change_health(at, node, |health| health.has_wrong_clock = ppm.unsigned_abs() > DRIFT_MAX);
            }

            // Disks.
            Cause::Synced { node, sync, status, .. } => self.on_sync_end(at, node, sync, status),
            Cause::Disk { fault: DiskFault::BackedUp, .. } => {}
            Cause::Disk { node, fault } => {
                let lies = matches!(fault, DiskFault::Lies { lies: true });
                self.change_health(at, node, |health| health.has_lying_disk = lies);
            }

            // Only real servers get these inputs, and they have other checkers.
            Cause::Signal { .. } | Cause::Operate { .. } => {}
            // Timers, clients and the links of clients disturb no node.
            Cause::Link { .. } | Cause::Wake { .. } | Cause::Request { .. } | Cause::ClientTimeout { .. } => {}
        }
    }

    #[inline]
    pub(super) fn on_sync_request(&mut self, at: Micros, node: NodeId, sync: u64) {
        if let Some(health) = self.health_mut(node) {
            health.sampled_sync.get_or_insert(Sample { number: sync, started_at: at });
            health.pending_sync = Some(sync);
        }
    }

    #[inline]
    pub(super) fn on_sync_end(&mut self, at: Micros, node: NodeId, sync: u64, status: i32) {
        let Some(health) = self.health_mut(node) else { return };
        let sample = health.sampled_sync.take_if(|sample| sample.number == sync);
        health.pending_sync.take_if(|pending| *pending == sync);
        let has_failed = status != 0;
        if sample.is_some_and(|sample| sample.is_late(at)) || has_failed {
            self.last_disturbance = at;
        }
    }

    #[inline]
    pub(super) fn on_send(&mut self, at: Micros, message: MessageName) {
        if let Some(link) = self.link_mut(message) {
            link.sampled_message.get_or_insert(Sample { number: message.n, started_at: at });
            link.pending_message = Some(message.n);
            link.last_send = at;
        }
    }

    #[inline]
    pub(super) fn on_message_end(&mut self, at: Micros, message: MessageName, delivery: Delivery) {
        let Some(link) = self.link_mut(message) else { return };
        link.pending_message.take_if(|pending| *pending == message.n);
        let mut is_late = false;
        if let Some(sample) = link.sampled_message.take_if(|sample| sample.number == message.n) {
            link.last_delay = at - sample.started_at;
            is_late = link.last_delay > DELAY_MAX;
        }

        // The loss of a message to a node that is down is no further fault.
        let is_receiver_up = matches!(message.to, Endpoint::Node(node) if self.is_up(node));
        if is_receiver_up && (delivery != Delivery::Intact || is_late) {
            self.last_disturbance = at;
        }
    }

    /// Changes the health of a node. Each change, also a repair, begins a new period.
    fn change_health(&mut self, at: Micros, node: NodeId, change: impl FnOnce(&mut NodeHealth)) {
        if let Some(health) = self.health_mut(node) {
            change(health);
            self.last_disturbance = at;
        }
    }

    /// Starts or stops a node. The faults of its clock and its disk outlast that.
    fn set_is_up(&mut self, at: Micros, node: NodeId, is_up: bool) {
        self.change_health(at, node, |health| {
            health.is_up = is_up;
            health.is_paused = false;
            health.sampled_sync = None;
            health.pending_sync = None;
        });
    }

    #[inline]
    fn health(&self, node: NodeId) -> Option<&NodeHealth> {
        self.nodes.get((node as usize).checked_sub(1)?)
    }

    #[inline]
    fn health_mut(&mut self, node: NodeId) -> Option<&mut NodeHealth> {
        self.nodes.get_mut((node as usize).checked_sub(1)?)
    }

    /// The link of a message, if both of its ends are nodes.
    #[inline]
    fn link_mut(&mut self, message: MessageName) -> Option<&mut LinkHealth> {
        let MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), .. } = message else { return None };
        let index = self.link_index(from, to)?;
        self.links.get_mut(index)
    }

    fn link(&self, from: NodeId, to: NodeId) -> Option<&LinkHealth> {
        self.links.get(self.link_index(from, to)?)
    }

    #[inline]
    fn link_index(&self, from: NodeId, to: NodeId) -> Option<usize> {
        let row = (from as usize).checked_sub(1)?;
        let column = (to as usize).checked_sub(1)?;
        Some(row * self.nodes.len() + column)
    }
}
