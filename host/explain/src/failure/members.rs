//! Chooses the lines for a cluster of programs whose members, addresses or versions change.

use super::chain::Chain;
use super::snapshots;
use crate::account_line::Line;
use crate::incident::Category;
use crate::phrases::node_names;
use crate::timeline::Topic;
use raftbox_event::{EventNumber, NodeId};

/// Adds the last members, the last action of the operator, and that on each of the machines in the violation. With several versions,
/// adds their last starts.
pub(super) fn add_last_changes(chain: &mut Chain<'_>, machines: &[NodeId]) {
    chain.add(Vec::from_iter((1..=chain.evidence.servers).filter_map(|node| unnoticed_move(chain, node))));
    chain.add_incident(
        chain
            .incidents(EventNumber::FIRST..EventNumber::MAX)
            .rfind(|one| one.topic == Topic::Members { names_all: true }),
    );
    chain.add_incident(
        chain.incidents(EventNumber::FIRST..EventNumber::MAX).rfind(|incident| incident.category == Category::Members),
    );
    for node in machines.iter().copied().take(2) {
        chain.add_incident(chain.last_incident(node, &[Category::Members], EventNumber::MAX));
        if chain.evidence.has_versions {
            chain.add_incident(chain.last_incident(node, &[Category::Restart], EventNumber::MAX));
        }
    }
}

/// Returns the last new address of a server, if running servers had a connection to the old one and have made none since.
/// Packets to the old address are lost without an event or an error.
fn unnoticed_move(chain: &Chain<'_>, node: NodeId) -> Option<Line> {
    let incident = chain
        .incidents(EventNumber::FIRST..EventNumber::MAX)
        .rfind(|incident| incident.node == node && incident.topic == Topic::NewAddress)?;
    let (traffic, moved) = (&chain.evidence.traffic, incident.event_number());
    let is_unaware = |peer: &NodeId| {
        let life = chain.life_start(*peer, EventNumber::MAX);
        chain.last_incident(*peer, &[Category::Stop], EventNumber::MAX).is_none_or(|stop| stop.event_number() < life)
            && traffic.connects(*peer, node, &(life..moved))
            && !traffic.connects(*peer, node, &(moved..chain.end.number()))
    };
    let peers = Vec::from_iter((1..=chain.evidence.servers).filter(is_unaware));
    if peers.is_empty() {
        return None;
    }
    Some(
        incident
            .line()
            .with_clauses([format!("no connection to it comes from {}, only to the old one", node_names(&peers))]),
    )
}

/// Adds the steps that can have given a server a wrong list of members: its last snapshot and its last restart, and a cut and
/// an election during the last change.
pub(super) fn explain_wrong_list(chain: &mut Chain<'_>, node: NodeId) {
    let run = EventNumber::FIRST..chain.end.number();
    snapshots::add_state_origin(chain, node, &run);
    chain.add(snapshots::last_mention(chain, node, &run));
    if let Some(incident) = chain.incidents(run).rfind(|incident| incident.category == Category::Members) {
        let cut = chain.cut_in_force(incident.event_number());
        let since = incident.event_number().min(cut.as_ref().map_or(EventNumber::MAX, Line::event_number));
        chain.add(cut);
        chain.add_incident(
            chain.incidents(since..EventNumber::MAX).find(|incident| incident.category == Category::Leads),
        );
    }
}
