//! Finds out from the events of a run whether its faults have met anything: a message, a write, a sync, or a node that accepts a request.

use raftbox_abi::boundary::status::FULL;
use raftbox_abi::client::{Operation, Reply, Request};
use raftbox_event::units::Span;
use raftbox_event::{Cause, ClientId, Decision, DiskFault, Effect, Endpoint, Event, Input, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_scenario::step::{Act, Damage, Syncs};
use raftbox_scenario::{FaultKind, FaultTrait};
use raftbox_sim::scheduler::Met;
use std::collections::{BTreeMap, BTreeSet};

const NOT_BLOCKED: &str = "no message used a link while it was cut";
const NO_TRAFFIC: &str = "no message used a link while it was cut, and the servers never talk to each other";
const NO_WRITE: &str = "no node wrote to its disk at such a time";
const NO_SYNC: &str = "no node ever synced its disk";
const NO_SYNC_THEN: &str = "no node synced its disk at such a time";
const NO_MESSAGE: &str = "no message used such a link at that time";
const UNDONE: Idle = Idle { why: "it ended at the time at which it began", is_luck: false };

/// The events of a run that faults have caused, or that they need.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hits {
    sync_fails: u64,
    write_fails: u64,
    full: u64,
    misdirect: u64,
    sites: u64,
    pub(super) crashes_within_turns: u64,
    /// The report of the scheduler, which the page lacks.
    pub(crate) met: Option<Met>,
    has_synced: bool,
    /// The nodes whose disks lie, and whether one has answered a sync.
    lying: BTreeSet<NodeId>,
    has_lied: bool,
    /// Whether a client has sent a message.
    pub(super) has_requests: bool,
    /// Whether a server has sent a message to a server.
    has_traffic: bool,
    /// The links that are cut or were cut for some time, each with the time of its first cut.
    cuts: BTreeMap<(Endpoint, Endpoint), Micros>,
    has_blocked: bool,
    /// The nodes that are paused or were paused for some time, each with the time of its first pause.
    pauses: BTreeMap<NodeId, Micros>,
    /// The clients whose last request is a fault, each with its kind.
    asking: BTreeMap<ClientId, FaultKind>,
    /// The kinds of such requests that a node has accepted.
    accepted: BTreeSet<FaultKind>,
    pub(super) boots: BTreeMap<NodeId, u32>,
}

/// The reason why faults that began have changed nothing.
#[derive(Clone, Copy)]
pub(super) struct Idle {
    pub(super) why: &'static str,
    /// Whether another seed could have more luck.
    pub(super) is_luck: bool,
}

fn unless(has_met: bool, why: &'static str) -> Option<Idle> {
    (!has_met).then_some(Idle { why, is_luck: true })
}

/// Follows the start and the end of a fault. One that ends at once leaves no trace.
fn follow<K: Ord>(since: &mut BTreeMap<K, Micros>, key: K, begins: bool, at: Micros) {
    if begins {
        since.entry(key).or_insert(at);
    } else if since.get(&key) == Some(&at) {
        since.remove(&key);
    }
}

/// Returns the kind of fault that a request to a node is. A transfer to that node itself changes nothing.
fn kind_of_request(body: &[u8], to: NodeId) -> Option<FaultKind> {
    match Request::decode(body)?.operation {
        Operation::Transfer(next) if next != to => Some(FaultKind::Transfer),
        Operation::Members { .. } => Some(FaultKind::Members),
        Operation::Compact => Some(FaultKind::Compact),
        _ => None,
    }
}

impl Hits {
    /// Processes the next event.
    #[inline]
    pub fn observe(&mut self, &Observed { at, event, .. }: &Observed<'_>) {
        match event {
            Event::Effect(Effect::Sent { message, .. }) => {
                self.has_traffic |= matches!((message.from, message.to), (Endpoint::Node(_), Endpoint::Node(_)));
                self.has_requests |= matches!(message.from, Endpoint::Client(_));
            }
            Event::Effect(Effect::Sync { .. } | Effect::SyncFile { .. }) => self.has_synced = true,
            Event::Effect(Effect::Received { client, body, .. }) if !self.asking.is_empty() => {
                let is_accepted = |_: &&FaultKind| matches!(Reply::decode(body), Some(Reply::Ok(_)));
                self.accepted.extend(self.asking.get(client).filter(is_accepted));
            }
            Event::Effect(_) => {}
            Event::Cause(cause) if let Input::Request { client, to, body, .. } = cause.input() => {
                match kind_of_request(body, to) {
                    Some(kind) => self.asking.insert(client, kind),
                    None => self.asking.remove(&client),
                };
            }
            Event::Cause(cause)
                if let Input::Operate { operation: raftbox_event::Operation::Confirms(_), .. } = cause.input() =>
            {
                self.accepted.insert(FaultKind::Members);
            }
            Event::Cause(cause) => match *cause {
                Cause::Boot { node, .. } => *self.boots.entry(node).or_default() += 1,
                Cause::Link { from, to, up } => follow(&mut self.cuts, (from, to), !up, at),
                Cause::Lose { message, .. } if !self.has_blocked => {
                    self.has_blocked = self.cuts.contains_key(&(message.from, message.to));
                }
                Cause::Pause { node } => follow(&mut self.pauses, node, true, at),
                Cause::Resume { node } => follow(&mut self.pauses, node, false, at),
                Cause::Synced { status, .. } if status != 0 => self.sync_fails += 1,
                Cause::Synced { node, .. } => self.has_lied |= self.lying.contains(&node),
                Cause::Disk { node, fault: DiskFault::Lies { lies } } => {
                    _ = if lies { self.lying.insert(node) } else { self.lying.remove(&node) };
                }
                Cause::Decide { decision: Decision::Failed { status: FULL }, .. } => self.full += 1,
                Cause::Decide { decision: Decision::Failed { .. }, .. } => self.write_fails += 1,
                Cause::Decide { decision: Decision::Misdirected { .. }, .. } => self.misdirect += 1,
                Cause::Decide { decision: Decision::Crash, .. } => self.crashes_within_turns += 1,
                Cause::Decide { decision: Decision::Chance { .. }, .. } => self.sites += 1,
                _ => {}
            },
        }
    }

    /// Returns the count of a kind that waits for a call of a node.
    pub(super) fn count(&self, kind: FaultKind) -> Option<u64> {
        Some(match kind {
            FaultKind::SyncFails => self.sync_fails,
            FaultKind::WriteFails => self.write_fails,
            FaultKind::Full => self.full,
            FaultKind::Misdirect => self.misdirect,
            FaultKind::Sites => self.sites,
            _ => return None,
        })
    }

    /// Returns the reason why no fault of a kind can have had an effect.
    pub(super) fn idle_kind(&self, kind: FaultKind) -> Option<Idle> {
        match kind {
            _ if kind.is(FaultTrait::Cut) && self.has_traffic => unless(self.has_blocked, NOT_BLOCKED),
            _ if kind.is(FaultTrait::Cut) => unless(self.has_blocked, NO_TRAFFIC),
            _ if kind.is(FaultTrait::Delay) && !self.has_traffic => {
                unless(false, "no server sent a message to another one")
            }
            FaultKind::Jam => unless(self.met.is_none_or(|met| met.has_held), NO_MESSAGE),
            FaultKind::Clog | FaultKind::Swizzle | FaultKind::Slow => {
                unless(self.met.is_none_or(|met| met.has_slowed), NO_MESSAGE)
            }
            FaultKind::Transfer | FaultKind::Members | FaultKind::Compact => {
                unless(self.accepted.contains(&kind), "no node accepted such a request")
            }
            FaultKind::Stall | FaultKind::Lie if !self.has_synced => unless(false, NO_SYNC),
            FaultKind::Stall => unless(self.met.is_none_or(|met| met.has_stalled), NO_SYNC_THEN),
            FaultKind::Lie => unless(self.has_lied, NO_SYNC_THEN),
            FaultKind::SyncFails => unless(self.sync_fails > 0, NO_SYNC_THEN),
            FaultKind::Sites => unless(self.sites > 0, "no node reached an active fault point"),
            _ => unless(self.count(kind) != Some(0), NO_WRITE),
        }
    }

    /// Whether a kind needs a message or a sync, and the servers had some that it could have hit.
    pub(super) fn missed_traffic(&self, kind: FaultKind) -> bool {
        match kind {
            FaultKind::Stall | FaultKind::Lie => self.has_synced,
            _ => self.has_traffic && (kind.is(FaultTrait::Cut) || kind.is(FaultTrait::Delay)),
        }
    }

    /// Returns the reason why no step with the verb of this one can have had an effect.
    pub(super) fn idle_act(&self, act: &Act) -> Option<Idle> {
        match act {
            Act::Cut(..) | Act::Partition(_) | Act::Isolate(..) => {
                (!self.has_blocked && self.cuts.is_empty()).then_some(UNDONE).or(self.idle_kind(FaultKind::Partition))
            }
            Act::Pause(_) => self.pauses.is_empty().then_some(UNDONE),
            Act::Stall(Syncs::Of(_)) => self.idle_kind(FaultKind::Stall),
            Act::Disk(_, Damage::Lie(true)) => self.idle_kind(FaultKind::Lie),
            Act::Disk(_, Damage::Slow(Span(1..))) => unless(self.has_synced, NO_SYNC),
            Act::Disk(_, Damage::Fill(true)) => self.idle_kind(FaultKind::Full),
            Act::Disk(_, Damage::FailWrite) => self.idle_kind(FaultKind::WriteFails),
            Act::Disk(_, Damage::Misdirect) => self.idle_kind(FaultKind::Misdirect),
            _ => None,
        }
    }
}
