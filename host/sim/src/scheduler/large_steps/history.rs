//! Remembers old messages that a later step can deliver again, as a network with long delays could.
//!
//! A *large step* of a scenario, such as "S2 becomes the leader", passes messages between the nodes. The step
//! `redeliver` names one of them by an [`OldMessage`], such as "the 2nd message from S1 to S3 in step 5".
//!
//! The bytes of a message are in the simulated world. The world frees them when the message is delivered or lost,
//! unless that event has the flag `keep`. [`History::record`] decides that flag. It keeps the messages that the
//! scenario names. It keeps all messages while a *walk*, a sequence of random large steps, wants to choose among them.

use raftbox_event::{Cause, Endpoint, MessageName, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Large, OldMessage};

/// The most bytes of the messages that a walk keeps.
const KEPT_BYTES_MAX: usize = 16 << 20;

/// A message that the world keeps.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeptMessage {
    /// Its name in steps.
    pub(super) id: OldMessage,
    /// Its name in the world.
    name: MessageName,
    /// The scheduler cannot decode messages, so walks use the size to tell their kinds apart.
    pub(super) size: usize,
    pub(super) deliveries: u32,
    /// The nodes whose disks were wiped after it was sent.
    wiped_since: NodeSet,
}

impl KeptMessage {
    /// Whether it may still arrive. It must not if the receiver's disk was wiped since, because that node could count
    /// the votes for its earlier self.
    pub(super) fn may_arrive(&self) -> bool {
        !self.wiped_since.has(self.id.to)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct History {
    kept: Vec<KeptMessage>,
    kept_bytes: usize,
    named_by_scenario: Vec<OldMessage>,
    /// Whether a walk wants all messages now.
    keeps_all: bool,

    // The current step.
    step_number: u32,
    /// The sender and the receiver of each of its messages so far.
    links_in_step: Vec<(NodeId, NodeId)>,
    /// See [`Self::wiped_sender`]. It has at most one node.
    wiped_sender: NodeSet,
}

impl History {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let named = scenario.step.iter().filter_map(|step| match step.act {
            Act::Large(Large::Redeliver(message, _)) => Some(message),
            _ => None,
        });
        Self { named_by_scenario: named.collect(), ..Self::default() }
    }

    /// Returns the kept messages, the oldest first.
    pub(super) fn kept(&self) -> &[KeptMessage] {
        &self.kept
    }

    pub(super) fn keeps_all(&self) -> bool {
        self.keeps_all
    }

    pub(super) fn set_keeps_all(&mut self, keeps_all: bool) {
        self.keeps_all = keeps_all;
    }

    pub(super) fn begin_step(&mut self, number: u32) {
        self.step_number = number;
        self.links_in_step.clear();
        self.wiped_sender = NodeSet::EMPTY;
    }

    /// Records a message of the current step, and returns whether the world must keep it.
    pub(super) fn record(&mut self, name: MessageName, size: usize, arrives: bool) -> bool {
        let (Endpoint::Node(from), Endpoint::Node(to)) = (name.from, name.to) else { return false };
        if !self.keeps_all && !self.named_by_scenario.iter().any(|named| named.step == self.step_number) {
            return false;
        }

        self.links_in_step.push((from, to));
        let nth = self.links_in_step.iter().map(|link| u32::from(*link == (from, to))).sum();
        let id = OldMessage { from, to, step: self.step_number, nth };

        let has_room = self.kept_bytes + size <= KEPT_BYTES_MAX;
        let keeps = (self.keeps_all && has_room) || self.named_by_scenario.contains(&id);
        if keeps {
            self.kept_bytes += size;
            self.kept.push(KeptMessage { id, name, size, deliveries: arrives.into(), wiped_since: self.wiped_sender });
        }
        keeps
    }

    pub(super) fn record_wipe(&mut self, node: NodeId) {
        for message in &mut self.kept {
            message.wiped_since = message.wiped_since | NodeSet::only(node);
        }
    }

    /// Returns the input for the world that delivers an old message, whatever links are cut now.
    pub(super) fn redeliver(&mut self, id: OldMessage) -> Result<Cause, String> {
        let OldMessage { from, to, step, nth } = id;
        let Some(message) = self.kept.iter_mut().rfind(|message| message.id == id) else {
            return Err(format!("step {step} had no message {nth} from S{from} to S{to}"));
        };
        if !message.may_arrive() {
            return Err(format!("the message was for S{to} with its earlier disk"));
        }

        self.wiped_sender = message.wiped_since & NodeSet::only(from);
        let copy = message.deliveries;
        message.deliveries += 1;
        Ok(Cause::Deliver { message: message.name, copy, keep: true, alterations: Vec::new() })
    }

    /// Returns the sender of the message that this step redelivers, if its disk was wiped since. It must get no answer.
    pub(super) fn wiped_sender(&self) -> NodeSet {
        self.wiped_sender
    }
}
