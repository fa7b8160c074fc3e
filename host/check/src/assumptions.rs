//! Assumptions of the properties that a fault or a step can break by itself.
//!
//! Raft assumes, for example, that a disk keeps what it has confirmed. A random fault or a *step*, an action that a
//! scenario prescribes, can wipe that disk. Even correct nodes cannot keep a property then, so the verdict must not
//! blame them. [`ASSUMPTIONS`] lists every such case, and the manual's table is generated from it.
//!
//! After a broken assumption, either the verdict is inconclusive, or the violation counts and names the fault in a
//! *caveat*, a remark after its text. It counts for faults that users choose on purpose: to see the violation, to
//! expect it in a scenario, or to shrink it.
//!
//! The second half of this file writes those caveats. [`Checkers`](crate::Checkers) pass it the events, with their
//! *model* of the nodes' state. It keeps the first fault that breaks each assumption.

mod numbers;

use super::model::{Model, NodeStep};
use super::{Breach, Caveat};
use numbers::ReusedNumbers;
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
pub const ASSUMPTIONS: [Assumption; 6] = [CLOCKS, DISKS, MAJORITY, CLIENTS, TIMEOUTS, NUMBERS];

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

/// The assumption under which a new node may reuse the number of a removed one.
///
/// It is the condition of the declaration `survives = ["replace"]`.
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
    description: String,
}

/// Adds a fault to a violation, with the machines that it has hit.
fn name_fault(breach: &mut Breach, machines: &[Endpoint], description: String) {
    breach.add_machines(machines);
    breach.caveats.push(Caveat::Assumption(description));
}

/// Follows the assumptions whose violations count.
#[derive(Clone, Debug, Default)]
pub(super) struct Assumptions {
    /// The writes, syncs and backups of each disk, from S1 on.
    disks: Vec<Unsynced>,
    /// Breaks [`DISKS`].
    first_data_loss: Option<BrokenAssumption>,
    /// Follows [`NUMBERS`].
    reused_numbers: ReusedNumbers,
    /// Breaks [`CLIENTS`].
    first_altered_message: Option<BrokenAssumption>,
    /// The nodes whose disk has changed a byte, each with the first time. Too many of them break [`MAJORITY`].
    damaged_disks: Vec<(NodeId, Micros)>,
}

impl Assumptions {
    pub(super) fn new(node_count: NodeId) -> Self {
        Self { disks: vec![Unsynced::default(); node_count as usize], ..Self::default() }
    }

    /// Processes an event. `model` is the one before it.
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>, model: &Model) {
        if let Event::Cause(cause) = observed.event {
            self.observe_cause(observed, cause, model);
        }
    }

    /// Processes a change of the model. `model` is the one after it.
    #[inline]
    pub(super) fn observe_change(&mut self, step: &NodeStep, model: &Model) {
        self.reused_numbers.observe(step, model);
    }

    /// Updates the disks. Call it after `observe`, which needs their state from before the event.
    #[inline]
    pub(super) fn follow_disks(&mut self, event: &Event<'_>) {
        unsynced::follow(&mut self.disks, |disk| disk, event);
    }

    /// Processes an input of the run, which can be a fault.
    fn observe_cause(&mut self, observed: &Observed<'_>, cause: &Cause, model: &Model) {
        if let Cause::Deliver { message, ref alterations, .. } = *cause
            && !alterations.is_empty()
            && [message.from, message.to].iter().any(|end| matches!(end, Endpoint::Client(_)))
        {
            self.first_altered_message.get_or_insert(BrokenAssumption {
                event: observed.number(),
                machines: vec![message.from, message.to],
                description: format!("message {message} was changed at {}", seconds(observed.at)),
            });
        }

        if let Cause::Disk { node, fault: DiskFault::Rot { .. } } = *cause
            && !self.has_damaged_disk(node)
        {
            self.damaged_disks.push((node, observed.at));
        }

        if let Some(loss) = self.describe_data_loss(cause, model) {
            let description = format!("{loss} at {}", seconds(observed.at));
            self.record_data_loss(observed, cause, description, model);
        }
    }

    /// Describes how an input makes a disk lose confirmed data, if it does.
    fn describe_data_loss(&self, cause: &Cause, model: &Model) -> Option<String> {
        // Only a node that is down can boot, or get another disk.
        let is_down = |node: NodeId| model.find_node(node).is_none_or(|node| !node.is_up);
        match *cause {
            // `survivors` says which writes have outlived the crash.
            Cause::Boot { node, ref survivors } if is_down(node) => {
                let disk = self.disks.get(node_index(node))?;
                if disk.loses_confirmed(survivors) {
                    Some(format!("S{node}'s disk lost confirmed writes"))
                } else {
                    None
                }
            }
            Cause::Disk { node, fault: DiskFault::Wiped } if is_down(node) => Some(format!("S{node}'s disk was wiped")),
            Cause::Disk { node, fault: DiskFault::Swapped { with } } if is_down(node) && is_down(with) => {
                Some(format!("S{node} and S{with} exchanged their disks"))
            }
            Cause::Disk { node, fault: DiskFault::Restored { from } } if is_down(node) => {
                self.describe_restore(node, from)
            }
            Cause::Disk { node, fault: DiskFault::Rot { file, offset, .. } } => {
                self.describe_undetectable_rot(node, file, offset)
            }
            Cause::Decide { node, decision: Decision::Misdirected { .. }, .. } => {
                Some(format!("S{node}'s disk wrote to a wrong place"))
            }
            _ => None,
        }
    }

    /// Describes how the backup of `source` replaces the data of `node`, unless that changes nothing.
    fn describe_restore(&self, node: NodeId, source: NodeId) -> Option<String> {
        let source_disk = self.disks.get(node_index(source)).filter(|disk| disk.has_backup())?;
        if node != source {
            return Some(format!("S{node}'s disk was replaced by a backup of S{source}"));
        }
        let is_backup_current = source_disk.is_backed_up();
        if is_backup_current { None } else { Some(format!("S{node}'s disk was restored from an older backup")) }
    }

    /// Describes the change of a byte, unless the node can detect it. It can if a later write proves that the byte was
    /// durable. Otherwise the damage looks like a write that a crash has torn.
    fn describe_undetectable_rot(&self, node: NodeId, file: u32, offset: u64) -> Option<String> {
        let proven_lengths = self.disks.get(node_index(node))?.provable();
        if proven_lengths.iter().any(|(proven_file, length)| *proven_file == file && offset < *length) {
            return None;
        }
        Some(format!("S{node}'s disk changed a byte in a way that no node can detect"))
    }

    fn record_data_loss(&mut self, observed: &Observed<'_>, cause: &Cause, description: String, model: &Model) {
        // Raft allows a new disk for a node that is no member. That matters only if a quorum later depends on the node.
        if let Cause::Disk { node, fault: DiskFault::Wiped | DiskFault::Restored { .. } } = *cause {
            let may_be_member =
                model.committed_members().is_none_or(|members| members.contains(node)) || model.is_joining(node);
            if !may_be_member {
                self.reused_numbers.record_new_disk(node, description, model);
                return;
            }
        }

        if self.first_data_loss.is_none() {
            let second_node = match *cause {
                Cause::Disk { fault: DiskFault::Swapped { with }, .. } => Some(with),
                Cause::Disk { fault: DiskFault::Restored { from }, .. } => Some(from),
                _ => None,
            };
            let machines = observed.event.node().into_iter().chain(second_node).map(Endpoint::Node).collect();
            self.first_data_loss = Some(BrokenAssumption { event: observed.number(), machines, description });
        }
    }

    /// Names a fault in a violation, if that fault has broken an assumption of the property. If messages take too long
    /// for any election, `slow_network` describes that.
    pub(super) fn add_caveat(&self, breach: &mut Breach, model: &Model, slow_network: Option<&String>) {
        // The rules that judge a single action of a node compare that node with others. So they rely on the same
        // assumptions as Election Safety.
        let property = if crate::is_step_rule(&breach.property) { "election-safety" } else { &*breach.property };
        let relies_on = |assumption: &Assumption| assumption.properties.contains(&property);

        // A single event breaks these three. The earliest one counts, unless it follows the violation.
        let faults = [
            (DISKS, &self.first_data_loss),
            (NUMBERS, &self.reused_numbers.broken),
            (CLIENTS, &self.first_altered_message),
        ];
        let relevant =
            faults.iter().filter(|(assumption, _)| relies_on(assumption)).filter_map(|(_, fault)| fault.as_ref());
        let earliest = relevant.filter(|fault| fault.event <= breach.event).min_by_key(|fault| fault.event);

        if let Some(fault) = earliest {
            name_fault(breach, &fault.machines, fault.description.clone());
        } else if relies_on(&MAJORITY) && self.has_damage_cost_quorum(model) {
            let machines: Vec<Endpoint> = self.damaged_disks.iter().map(|(node, _)| Endpoint::Node(*node)).collect();
            let damages = self.damaged_disks.iter().map(|(node, at)| format!("S{node}'s at {}", seconds(*at)));
            name_fault(breach, &machines, format!("disks were damaged, {}", raftbox_event::names(damages)));
        } else if relies_on(&TIMEOUTS)
            && let Some(description) = slow_network
        {
            name_fault(breach, &[], description.clone());
        }
    }

    fn has_damaged_disk(&self, node: NodeId) -> bool {
        self.damaged_disks.iter().any(|(damaged, _)| *damaged == node)
    }

    /// Whether disks are damaged, and the others are no quorum of the members.
    fn has_damage_cost_quorum(&self, model: &Model) -> bool {
        let Some(members) = model.committed_members() else { return false };
        !self.damaged_disks.is_empty() && !members.is_quorum(|node| !self.has_damaged_disk(node))
    }
}
