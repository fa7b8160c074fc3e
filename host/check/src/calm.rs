//! Times without faults. Properties that limit time apply only to them.
//!
//! A time has no faults while no node crashes, restarts, pauses or halts, no message between nodes is lost or changed,
//! no link between nodes is cut, clocks keep time, and disks and the network answer in time. Nodes may be down all the
//! time: each checker decides whether the others are enough.
//!
//! Delays are sampled: `Calm` follows one message of each link and one sync of each node at a time. That is enough to
//! notice a disk or a link that delays everything.

use raftbox_event::{Cause, DiskFault, Effect, Endpoint, Event, Input, MessageName, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::links::Cuts;

/// The longest time of a message or a sync that is not late.
const LATE: Micros = 100_000;

/// The largest drift of a clock that keeps time, in parts per million.
const DRIFT_MAX: u32 = 50_000;

/// The health of the cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Calm {
    since: Micros,
    /// From S1 on.
    nodes: Vec<Health>,
    /// One message in flight for each pair of nodes: its number on the link, and when it was sent.
    messages: Vec<Option<(u64, Micros)>>,
    /// The time that the last followed message of each pair took; 0 if there was none.
    delays: Vec<Micros>,
    cuts: Cuts,
}

#[derive(Clone, Debug, Default)]
struct Health {
    up: bool,
    paused: bool,
    wrong_clock: bool,
    lies: bool,
    /// A pending sync: its number in this boot, and when it was requested.
    sync: Option<(u64, Micros)>,
}

impl Calm {
    pub(super) fn new(nodes: NodeId) -> Self {
        let count = nodes as usize;
        Self {
            nodes: vec![Health::default(); count],
            messages: vec![None; count * count],
            delays: vec![0; count * count],
            ..Self::default()
        }
    }

    /// The time of the last fault.
    pub(super) fn since(&self) -> Micros {
        self.since
    }

    /// The time that a message takes on the fastest link, as far as it is known.
    pub(super) fn latency(&self) -> Micros {
        self.delays.iter().copied().filter(|delay| *delay > 0).min().unwrap_or(0)
    }

    /// Whether there is no fault now.
    pub(super) fn is_now(&self, at: Micros) -> bool {
        let late = |under_way: &Option<(u64, Micros)>| under_way.is_some_and(|(_, since)| since + LATE < at);
        let up = |end: Endpoint| matches!(end, Endpoint::Node(node) if self.is_up(node));
        let sick = |node: &Health| node.up && (node.paused || node.wrong_clock || node.lies || late(&node.sync));
        !self.nodes.iter().any(sick)
            && !self.cuts.iter().any(|(from, to)| up(from) && up(to))
            && !self.messages.iter().any(late)
    }

    #[inline]
    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.find(node).is_some_and(|node| node.up)
    }

    #[inline]
    fn find(&self, node: NodeId) -> Option<&Health> {
        self.nodes.get((node as usize).checked_sub(1)?)
    }

    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let at = observed.at;
        match observed.event {
            Event::Effect(Effect::Sent { message, .. }) => self.sent(at, *message),
            Event::Effect(Effect::Sync { node, sync, .. }) => self.sync_requested(at, *node, *sync),
            Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node }) => self.set_up(at, *node, false),
            Event::Effect(_) => {}
            Event::Cause(cause) => self.cause(at, cause),
        }
    }

    fn cause(&mut self, at: Micros, cause: &Cause) {
        match cause.input() {
            Input::Deliver { message, alterations, .. } => self.arrives(at, message, !alterations.is_empty()),
            Input::Lose { message, .. } => self.arrives(at, message, true),
            Input::Synced { node, sync, status, .. } => self.synced(at, node, sync, status),
            Input::Boot { node, .. } => self.set_up(at, node, true),
            Input::Crash { node } => self.set_up(at, node, false),
            Input::Pause { node } => self.fault(at, node, |node| node.paused = true),
            // Only programs get these inputs, and `Calm` follows only guests.
            Input::Signal { .. } | Input::Operate { .. } => {}
            Input::Resume { node } => self.fault(at, node, |node| node.paused = false),
            Input::Clock { node, ppm, .. } => {
                let wrong = ppm.unsigned_abs() > DRIFT_MAX;
                self.fault(at, node, |node| node.wrong_clock = wrong);
            }
            Input::Disk { fault: DiskFault::BackedUp, .. } => {}
            Input::Disk { node, fault } => {
                let lies = matches!(fault, DiskFault::Lies { lies: true });
                self.fault(at, node, |node| node.lies = lies);
            }
            Input::Decide { node, decision, .. } => match decision {
                raftbox_event::Decision::Crash => self.set_up(at, node, false),
                _ => self.since = at,
            },
            Input::Link { from: Endpoint::Node(from), to: Endpoint::Node(to), up } => {
                self.cuts.set(Endpoint::Node(from), Endpoint::Node(to), up);
                self.since = at;
            }
            Input::Link { .. }
            | Input::Wake { .. }
            | Input::Request { .. }
            | Input::ClientTimeout { .. }
            | Input::Unknown { .. } => {}
        }
    }

    #[inline]
    fn node(&mut self, node: NodeId) -> Option<&mut Health> {
        self.nodes.get_mut((node as usize).checked_sub(1)?)
    }

    /// The place of a link between nodes.
    #[inline]
    fn place(&self, message: MessageName) -> Option<usize> {
        let (Endpoint::Node(from), Endpoint::Node(to)) = (message.from, message.to) else { return None };
        Some((from as usize).checked_sub(1)? * self.nodes.len() + (to as usize).checked_sub(1)?)
    }

    /// The message that `Calm` follows on a link between nodes.
    #[inline]
    fn link(&mut self, message: MessageName) -> Option<&mut Option<(u64, Micros)>> {
        let place = self.place(message)?;
        self.messages.get_mut(place)
    }

    #[inline]
    pub(super) fn sync_requested(&mut self, at: Micros, node: NodeId, sync: u64) {
        if let Some(node) = self.node(node) {
            node.sync.get_or_insert((sync, at));
        }
    }

    #[inline]
    pub(super) fn synced(&mut self, at: Micros, node: NodeId, sync: u64, status: i32) {
        let Some(health) = self.node(node) else { return };
        let is_late = health.sync.take_if(|(number, _)| *number == sync).is_some_and(|(_, since)| since + LATE < at);
        if status != 0 || is_late {
            self.since = at;
        }
    }

    #[inline]
    pub(super) fn sent(&mut self, at: Micros, message: MessageName) {
        if let Some(link) = self.link(message) {
            link.get_or_insert((message.n, at));
        }
    }

    #[inline]
    pub(super) fn arrives(&mut self, at: Micros, message: MessageName, broken: bool) {
        // The loss of a message to a node that is down is no further fault.
        let to_node = matches!(message.to, Endpoint::Node(node) if self.is_up(node));
        let Some(place) = self.place(message) else { return };
        let (Some(link), Some(delay)) = (self.messages.get_mut(place), self.delays.get_mut(place)) else { return };
        let mut is_late = false;
        if let Some((_, sent)) = link.take_if(|(number, _)| *number == message.n) {
            *delay = at - sent;
            is_late = *delay > LATE;
        }
        if to_node && (broken || is_late) {
            self.since = at;
        }
    }

    /// Changes the health of a node. Each change, also a repair, begins a new time without faults.
    fn fault(&mut self, at: Micros, node: NodeId, change: impl FnOnce(&mut Health)) {
        if let Some(node) = self.node(node) {
            change(node);
            self.since = at;
        }
    }

    fn set_up(&mut self, at: Micros, node: NodeId, up: bool) {
        self.fault(at, node, |node| (node.up, node.paused, node.sync) = (up, false, None));
    }
}
