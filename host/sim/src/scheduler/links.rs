//! Cuts and heals links. A *link* is one direction between two endpoints, which are nodes or clients.
//!
//! These functions put a *cause*, an input of the simulated world, on the timeline for each link that must change. They
//! only read the [`Network`], which changes when the scheduler observes these causes.

use super::network::Network;
use super::step_list::{StepResult, require};
use super::timeline::Timeline;
use raftbox_event::{Cause, Endpoint, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::{Name, isolated, separated};

/// A sender and a receiver.
pub(super) type Link = (Endpoint, Endpoint);

/// Returns every link from one of the senders to a different one of the receivers.
pub(super) fn between(senders: &[Name], receivers: &[Name]) -> impl Iterator<Item = Link> {
    let pairs = senders.iter().flat_map(move |from| receivers.iter().map(move |to| (from.0, to.0)));
    pairs.filter(|(from, to)| from != to)
}

/// Cuts the links from the senders to the receivers. Returns whether one of them was up.
pub(super) fn cut(senders: &[Name], receivers: &[Name], network: &Network, timeline: &mut Timeline) -> bool {
    let mut has_changed = false;
    for (from, to) in between(senders, receivers) {
        if network.connects(from, to) {
            timeline.apply(Cause::Link { from, to, up: false });
            has_changed = true;
        }
    }
    has_changed
}

/// Heals the links from the senders to the receivers. Two empty lists stand for all links.
pub(super) fn heal(senders: &[Name], receivers: &[Name], network: &Network, timeline: &mut Timeline) -> StepResult {
    if senders.is_empty() && receivers.is_empty() {
        return require(heal_where(|_, _| true, network, timeline), "no link is cut");
    }
    let cut_links = between(senders, receivers).filter(|(from, to)| !network.connects(*from, *to));
    require(heal_each(cut_links, timeline), "none of these links is cut")
}

/// Heals the cut links that meet a condition. Returns whether there were any.
pub(super) fn heal_where(
    should_heal: impl Fn(Endpoint, Endpoint) -> bool,
    network: &Network,
    timeline: &mut Timeline,
) -> bool {
    let cut_links = network.cuts().into_iter().filter(|(from, to)| should_heal(*from, *to));
    heal_each(cut_links, timeline)
}

/// Heals these links, and returns whether there were any.
fn heal_each(cut_links: impl Iterator<Item = Link>, timeline: &mut Timeline) -> bool {
    let mut has_changed = false;
    for (from, to) in cut_links {
        timeline.apply(Cause::Link { from, to, up: true });
        has_changed = true;
    }
    has_changed
}

/// Cuts all links between different groups.
pub(super) fn partition(groups: &[Vec<Name>], network: &Network, timeline: &mut Timeline) -> StepResult {
    require(separate(groups, network, timeline), "these groups are already separated")
}

/// Cuts a node and a number of companions off from the other servers.
pub(super) fn isolate(
    node: NodeId,
    companion_count: u32,
    server_count: u32,
    network: &Network,
    timeline: &mut Timeline,
) -> StepResult {
    let sides = isolated(node, companion_count, server_count);
    require(!sides[1].is_empty(), "no node is left on the other side")?;
    require(separate(&sides, network, timeline), "these nodes are already separated")
}

/// Cuts all links between different groups. Returns whether one of them was up.
fn separate(groups: &[Vec<Name>], network: &Network, timeline: &mut Timeline) -> bool {
    let mut has_changed = false;
    for (senders, receivers) in separated(groups) {
        has_changed |= cut(senders, receivers, network, timeline);
    }
    has_changed
}

/// Cuts the links between `side` and the rest of `nodes`, and heals all other links among `nodes`.
pub(super) fn split(nodes: NodeSet, side: NodeSet, network: &Network, timeline: &mut Timeline) {
    for sender in nodes.iter() {
        for receiver in (nodes - NodeSet::only(sender)).iter() {
            let up = side.has(sender) == side.has(receiver);
            let from = Endpoint::Node(sender);
            let to = Endpoint::Node(receiver);
            if network.connects(from, to) != up {
                timeline.apply(Cause::Link { from, to, up });
            }
        }
    }
}
