//! The lines for a cluster of programs whose members or versions change.

use super::Line;
use super::chain::Chain;
use crate::evidence::{Category, Incident};
use crate::phrases::node_names;
use crate::timeline::Topic;
use raftbox_event::NodeId;

/// Adds the last members, the last action of the operator, and that on each of the machines in the violation. With several versions,
/// adds their last starts.
pub(super) fn add(chain: &mut Chain<'_>, machines: &[NodeId]) {
    chain.add(Vec::from_iter((1..=chain.evidence.servers).filter_map(|node| unnoticed_move(chain, node))));
    chain.add(
        chain.story(0..u64::MAX).rfind(|told| told.topic == Topic::Members { names_all: true }).map(Incident::line),
    );
    chain.add(chain.story(0..u64::MAX).rfind(|told| told.category == Category::Members).map(Incident::line));
    for node in machines.iter().copied().take(2) {
        chain.add(chain.last(node, &[Category::Members], u64::MAX).map(Incident::line));
        if chain.evidence.has_versions {
            chain.add(chain.last(node, &[Category::Restart], u64::MAX).map(Incident::line));
        }
    }
}

/// Returns the last new address of a server, if running servers had a connection to the old one and have made none since.
/// Packets to the old address are lost without an event or an error.
fn unnoticed_move(chain: &Chain<'_>, node: NodeId) -> Option<Line> {
    let told = chain.story(0..u64::MAX).rfind(|told| told.node == node && told.topic == Topic::Moves)?;
    let (traffic, moved) = (&chain.evidence.traffic, told.entry.event);
    let is_unaware = |peer: &NodeId| {
        let life = chain.life_start(*peer, u64::MAX);
        chain.last(*peer, &[Category::Stop], u64::MAX).is_none_or(|stop| stop.entry.event < life)
            && traffic.connects(*peer, node, &(life..moved))
            && !traffic.connects(*peer, node, &(moved..chain.end.event))
    };
    let peers = Vec::from_iter((1..=chain.evidence.servers).filter(is_unaware));
    let clause = format!("no connection to it comes from {}, only to the old one", node_names(&peers));
    (!peers.is_empty()).then(|| told.line().with([clause]))
}

/// Adds the steps that can have given a server a wrong list of members: its last snapshot and its last restart, and a cut and
/// an election during the last change.
pub(super) fn add_list(chain: &mut Chain<'_>, node: NodeId) {
    let run = 0..chain.end.event;
    chain.add_state(node, &run);
    chain.add(chain.snapshot(node, &run));
    if let Some(told) = chain.story(run).rfind(|told| told.category == Category::Members) {
        let cut = chain.cut(told.entry.event);
        let since = told.entry.event.min(cut.as_ref().map_or(u64::MAX, |cut| cut.event));
        chain.add(cut);
        chain.add(chain.story(since..u64::MAX).find(|told| told.category == Category::Leads).map(Incident::line));
    }
}
