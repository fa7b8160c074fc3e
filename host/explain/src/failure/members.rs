//! Chooses the lines that explain a failure of servers whose members, addresses or versions change.
//!
//! The [`Chain`] collects these lines, and searches the run for *incidents*: faults and changes of state, such as
//! "S2 crashes". The *operator* is the part of raftbox that adds, removes, moves and upgrades servers.

use super::chain::Chain;
use super::snapshots;
use crate::account_line::Line;
use crate::evidence::Category;
use crate::phrases::node_names;
use crate::story::Topic;
use raftbox_event::{EventNumber, NodeId};

/// The most machines of a violation whose own changes are shown.
const MACHINES_MAX: usize = 2;

/// Adds the last list of all members, the operator's last action, and its last action on each of `machines`.
pub(super) fn add_last_changes(chain: &mut Chain<'_>, machines: &[NodeId]) {
    for node in 1..=chain.evidence.servers {
        chain.add(unnoticed_new_address(chain, node));
    }

    let incidents = chain.incidents(EventNumber::FIRST..EventNumber::MAX);
    chain.add_incident(incidents.clone().rfind(|incident| incident.topic == Topic::Members { names_all: true }));
    chain.add_incident(incidents.clone().rfind(|incident| incident.category == Category::Members));

    for node in machines.iter().copied().take(MACHINES_MAX) {
        chain.add_incident(chain.last_incident(node, &[Category::Members], EventNumber::MAX));
        // The line of a restart names the version that the server runs.
        if chain.evidence.has_versions {
            chain.add_incident(chain.last_incident(node, &[Category::Restart], EventNumber::MAX));
        }
    }
}

/// Returns the last new address of a server, if running servers have connected only to its old one.
///
/// Packets to the old address are lost without an event or an error, so nothing else would show this.
fn unnoticed_new_address(chain: &Chain<'_>, node: NodeId) -> Option<Line> {
    let change = chain
        .incidents(EventNumber::FIRST..EventNumber::MAX)
        .rfind(|incident| incident.node == node && incident.topic == Topic::NewAddress)?;
    let changed = change.event_number();

    let traffic = &chain.evidence.traffic;
    let uses_old_address = |peer: &NodeId| {
        let started = chain.life_start(*peer, EventNumber::MAX);
        let last_stop = chain.last_incident(*peer, &[Category::Stop], EventNumber::MAX);
        let is_running = last_stop.is_none_or(|stop| stop.event_number() < started);
        is_running
            && traffic.connects(*peer, node, &(started..changed))
            && !traffic.connects(*peer, node, &(changed..chain.end.number()))
    };
    let peers = Vec::from_iter((1..=chain.evidence.servers).filter(uses_old_address));
    if peers.is_empty() {
        return None;
    }

    let clause = format!("no connection to it comes from {}, only to the old one", node_names(&peers));
    Some(change.line().with_clauses([clause]))
}

/// Adds the steps that can have given a server a wrong list of members.
pub(super) fn explain_wrong_list(chain: &mut Chain<'_>, node: NodeId) {
    // A snapshot or a restart replaces the list.
    let run = EventNumber::FIRST..chain.end.number();
    snapshots::add_state_origin(chain, node, &run);
    chain.add(snapshots::last_mention(chain, node, &run));

    // A cut of the network and an election can have interrupted the last change.
    let Some(change) = chain.incidents(run).rfind(|incident| incident.category == Category::Members) else { return };
    let mut since = change.event_number();
    if let Some(cut) = chain.cut_in_force(since) {
        since = since.min(cut.event_number());
        chain.add([cut]);
    }
    chain.add_incident(chain.incidents(since..EventNumber::MAX).find(|incident| incident.category == Category::Leads));
}
