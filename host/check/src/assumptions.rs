//! Assumptions of the properties that a fault or a step can break by itself.
//!
//! Even correct nodes cannot keep a property whose assumption is broken, so the verdict must not blame them. [`ASSUMPTIONS`] and
//! [`NUMBERS`] list every such case. Either the verdict is inconclusive, or the violation counts and names the fault. It counts for faults
//! that users choose on purpose: to see the violation, to expect it in a scenario, or to shrink it.

mod numbers;

use super::model::{Model, NodeStep};
use super::{Breach, Caveat};
use numbers::Numbers;
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Decision, DiskFault, Endpoint, Event, EventNumber, Micros, NodeId, node_index};
use raftbox_observe::Observed;
use raftbox_observe::unsynced::{self, Unsynced};

/// An assumption, and what breaks it.
#[derive(Clone, Copy, Debug)]
pub struct Assumption {
    /// The assumption.
    pub needs: &'static str,
    /// The steps that can break it.
    pub steps: &'static [&'static str],
    /// The random faults that can break it.
    pub faults: &'static [&'static str],
    /// The properties that need it.
    pub properties: &'static [&'static str],
    /// Whether a violation counts, and names the fault. Otherwise the property is inconclusive.
    pub counts: bool,
}

/// The assumptions about clocks, disks and the network.
pub const ASSUMPTIONS: [Assumption; 5] = [CLOCKS, DISKS, MAJORITY, CLIENTS, TIMEOUTS];

const CLOCKS: Assumption = Assumption {
    needs: "While a leader has a lease, no clock jumps, and the speeds of clocks differ by at most `lease_drift`.",
    steps: &["clock", "timeout", "elect", "split-vote"],
    faults: &["clock"],
    properties: &["lease-safety", "read-safety", "linearizability"],
    counts: false,
};

const DISKS: Assumption = Assumption {
    needs: "The disk of a member keeps all data that it has confirmed.",
    steps: &["wipe", "swap", "restore", "lie", "misdirect", "rot"],
    faults: &["wipe", "swap", "lie", "misdirect"],
    properties: &[
        "election-safety",
        "log-matching",
        "leader-completeness",
        "state-machine-safety",
        "one-durable-vote",
        "durable-state-monotonic",
        "leader-has-votes",
        "commit-is-durable",
        "configuration-safety",
        "commit-monotonic",
        "snapshot-safety",
        "read-safety",
        "lease-safety",
        "exactly-once",
        "guest-trap",
        "acknowledged-writes",
        "linearizability",
        "election-ends",
        "member-catches-up",
        "liveness",
    ],
    counts: true,
};

/// The condition of the declaration `survives = ["replace"]`. It is not in [`ASSUMPTIONS`], whose length is part of a released type.
pub const NUMBERS: Assumption = Assumption {
    needs: "A removed node with an empty disk never completes a quorum of a configuration from before its removal.",
    steps: &["wipe", "restore", "replace"],
    faults: &["replace"],
    properties: DISKS.properties,
    counts: true,
};

const MAJORITY: Assumption = Assumption {
    needs: "A majority of the members has an undamaged disk.",
    steps: &["rot"],
    faults: &["rot"],
    properties: &["election-ends", "liveness"],
    counts: true,
};

const CLIENTS: Assumption = Assumption {
    needs: "The network does not change messages between clients and nodes. They have no checksum.",
    steps: &["alter"],
    faults: &[],
    properties: &["read-safety", "exactly-once", "acknowledged-writes", "linearizability"],
    counts: true,
};

const TIMEOUTS: Assumption = Assumption {
    needs: "A pre-vote and a vote, each with its answer, fit into the longest election timeout.",
    steps: &["delay"],
    faults: &["slow", "clog", "swizzle"],
    properties: &["election-ends", "liveness"],
    counts: true,
};

/// The first event that broke an assumption.
#[derive(Clone, Debug)]
struct BrokenAssumption {
    event: EventNumber,
    machines: Vec<Endpoint>,
    what: String,
}

/// Follows the assumptions whose violations count.
#[derive(Clone, Debug, Default)]
pub(super) struct Assumptions {
    /// The disks, from S1 on.
    disks: Vec<Unsynced>,
    lost: Option<BrokenAssumption>,
    numbers: Numbers,
    altered: Option<BrokenAssumption>,
    /// The nodes with a damaged disk, each with the time of the first damage.
    damaged: Vec<(NodeId, Micros)>,
}

impl Assumptions {
    pub(super) fn new(nodes: NodeId) -> Self {
        Self { disks: vec![Unsynced::default(); nodes as usize], ..Self::default() }
    }

    /// Processes an event. `model` is the one before it.
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>, model: &Model) {
        if let Event::Cause(cause) = observed.event {
            self.cause(observed, cause, model);
        }
    }

    /// Processes a change of the model. `model` is the one after it.
    #[inline]
    pub(super) fn observe_change(&mut self, step: &NodeStep, model: &Model) {
        self.numbers.observe(step, model);
    }

    /// Follows the disks, after `observe` has seen the event.
    #[inline]
    pub(super) fn follow_disks(&mut self, event: &Event<'_>) {
        unsynced::follow(&mut self.disks, |disk| disk, event);
    }

    fn cause(&mut self, observed: &Observed<'_>, cause: &Cause, model: &Model) {
        let is_up = |node: NodeId| model.find(node).is_some_and(|node| node.up);
        let is_member =
            |node: NodeId| model.members().is_none_or(|members| members.has(node)) || model.is_joining(node);
        let lost = match *cause {
            Cause::Deliver { message, ref alterations, .. }
                if !alterations.is_empty()
                    && [message.from, message.to].iter().any(|end| matches!(end, Endpoint::Client(_))) =>
            {
                let what = format!("message {message} was changed at {}", seconds(observed.at));
                self.altered.get_or_insert(BrokenAssumption {
                    event: observed.number(),
                    machines: vec![message.from, message.to],
                    what,
                });
                return;
            }
            Cause::Boot { node, ref survivors } if !is_up(node) => {
                let disk = self.disks.get(node_index(node));
                disk.is_some_and(|disk| disk.loses_confirmed(survivors))
                    .then(|| format!("S{node}'s disk lost confirmed writes"))
            }
            Cause::Disk { node, fault: DiskFault::Wiped } if !is_up(node) => Some(format!("S{node}'s disk was wiped")),
            Cause::Disk { node, fault: DiskFault::Swapped { with } } if !is_up(node) && !is_up(with) => {
                Some(format!("S{node} and S{with} exchanged their disks"))
            }
            Cause::Disk { node, fault: DiskFault::Restored { from } } if !is_up(node) => self.restores(node, from),
            Cause::Disk { node, fault: DiskFault::Rot { file, offset, .. } } => {
                self.rots(observed.at, node, file, offset)
            }
            Cause::Decide { node, decision: Decision::Misdirected { .. }, .. } => {
                Some(format!("S{node}'s disk wrote to a wrong place"))
            }
            _ => None,
        };
        let Some(what) = lost.map(|what| format!("{what} at {}", seconds(observed.at))) else { return };
        if let Cause::Disk { node, fault: DiskFault::Wiped | DiskFault::Restored { .. } } = *cause
            && !is_member(node)
        {
            // Raft allows a new disk for a node that is no member. `numbers` reports it only if a quorum later depends on that node.
            self.numbers.replace(node, what, model);
        } else if self.lost.is_none() {
            let other = match *cause {
                Cause::Disk {
                    fault: DiskFault::Swapped { with: other } | DiskFault::Restored { from: other }, ..
                } => Some(other),
                _ => None,
            };
            let machines = observed.event.node().into_iter().chain(other).map(Endpoint::Node).collect();
            self.lost = Some(BrokenAssumption { event: observed.number(), machines, what });
        }
    }

    /// A copy replaces the data of a disk. That breaks nothing if the disk has the same data.
    fn restores(&self, node: NodeId, from: NodeId) -> Option<String> {
        let disk = self.disks.get(node_index(from)).filter(|disk| disk.has_backup())?;
        match node == from {
            true if disk.is_backed_up() => None,
            true => Some(format!("S{node}'s disk was restored from an older backup")),
            false => Some(format!("S{node}'s disk was replaced by a backup of S{from}")),
        }
    }

    /// A byte changes. A node can detect that only if a later write proves that the byte was durable.
    fn rots(&mut self, at: Micros, node: NodeId, file: u32, offset: u64) -> Option<String> {
        if self.damaged.iter().all(|(damaged, _)| *damaged != node) {
            self.damaged.push((node, at));
        }
        let provable = self.disks.get(node_index(node))?.provable();
        let is_detectable = provable.iter().any(|(of, bytes)| *of == file && offset < *bytes);
        (!is_detectable).then(|| format!("S{node}'s disk changed a byte in a way that no node can detect"))
    }

    /// If a fault broke an assumption of a property before it was violated, the violation names that fault. `slow` says why no
    /// leader can be elected, if messages take too long.
    pub(super) fn add_caveat(&self, breach: &mut Breach, model: &Model, slow: Option<&String>) {
        // The rules on steps compare a node with others, so they need the disks as Election Safety does.
        let property = if crate::is_step_rule(&breach.property) { "election-safety" } else { &*breach.property };
        let needs = |assumption: Assumption| assumption.properties.contains(&property);
        let before = |fault: &Option<BrokenAssumption>, assumption| {
            fault.clone().filter(|fault| fault.event <= breach.event && needs(assumption))
        };
        let faults = [(&self.lost, DISKS), (&self.numbers.broken, NUMBERS), (&self.altered, CLIENTS)];
        let first =
            faults.into_iter().filter_map(|(fault, needs)| before(fault, needs)).min_by_key(|fault| fault.event);
        let (machines, what) = if let Some(fault) = first {
            (fault.machines, fault.what)
        } else if needs(MAJORITY)
            && self.is_damaged(model)
            && let Some(what) = self.majority()
        {
            (self.damaged.iter().map(|(node, _)| Endpoint::Node(*node)).collect(), what)
        } else if needs(TIMEOUTS)
            && let Some(what) = slow
        {
            (Vec::new(), what.clone())
        } else {
            return;
        };
        breach.add_machines(&machines);
        breach.caveats.push(Caveat::Assumption(what));
    }

    /// Whether the undamaged disks are no quorum of the members.
    fn is_damaged(&self, model: &Model) -> bool {
        let is_whole = |node| self.damaged.iter().all(|(damaged, _)| *damaged != node);
        model.members().is_some_and(|members| !members.is_quorum(is_whole))
    }

    fn majority(&self) -> Option<String> {
        let each = self.damaged.iter().map(|(node, at)| format!("S{node}'s at {}", seconds(*at)));
        (!self.damaged.is_empty()).then(|| format!("disks were damaged, {}", raftbox_event::names(each)))
    }
}
