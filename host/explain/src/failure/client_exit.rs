//! Chooses the lines for a client that ends with a failure.
//!
//! The user's own client checks the answers itself. So its exit is explained like a wrong answer: by the reply before
//! it, the faults before that reply, and the state of the server that sent it. A client can also give up because the
//! servers make no progress. The rules for such a *standstill* then add what the servers wait for.

use super::chain::Chain;
use super::{exits, snapshots};
use crate::account_line::{ActionKind, Line};
use crate::evidence::{Category, LastReply};
use raftbox_event::{EventNumber, NodeId, is_server};

/// The most faults before the reply.
const FAULTS_MAX: usize = 3;

/// The thing that has made a client fail.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    /// A check or a mistake of its own.
    Own,
    Standstill,
}

/// Adds the lines. For a standstill, it leaves the state of the servers to the caller.
pub(super) fn explain(chain: &mut Chain<'_>, client: NodeId) -> Reason {
    let evidence = chain.evidence;
    let exit = chain.end.number();

    // Without such an exit, the client has not ended in time.
    let stop = chain.last_incident(client, &[Category::Stop], EventNumber::MAX);
    let Some(stop) = stop.filter(|stop| stop.event_number() == exit) else { return Reason::Standstill };
    let exit_line = chain.with_turn_input(stop.line().with_action(ActionKind::Exit));

    // The built-in client reports a wrong answer in its history, and not by an exit.
    let is_built_in = evidence.is_built_in_client(client);
    let is_stuck = is_built_in || evidence.is_client_stuck(client, chain.end);
    let reply = if is_built_in { None } else { evidence.last_reply(client, exit) };
    match &reply {
        Some(LastReply { line, leads_to_exit: true, .. }) if !is_stuck => {
            chain.add([line.clone().marked_as_harm(), exit_line]);
        }
        _ => chain.add([exit_line.marked_as_harm()].into_iter().chain(reply.iter().map(|reply| reply.line.clone()))),
    }
    chain.add(exits::line_of_exiting_task(chain, client));

    if let Some(LastReply { server, line, .. }) = reply.filter(|_| !is_stuck) {
        let replied = line.event_number();
        let first_fault = add_last_faults(chain, server, replied);
        chain.add_incident(chain.last_role(server, replied));
        chain.add_incident(chain.last_election(replied));
        if let Some(since) = first_fault {
            snapshots::add_state_origin(chain, server, &(since..replied));
        }
    }

    let restarts = (1..=evidence.servers).filter_map(|node| chain.last_restart(node, &(EventNumber::FIRST..exit)));
    chain.add_restart(restarts.max_by_key(|restart| restart.event_number()));
    if is_stuck { Reason::Standstill } else { Reason::Own }
}

/// Adds the last faults before a server's reply, on any machine, and chooses the server whose faults get a trial.
/// Returns the event of the first of them.
fn add_last_faults(chain: &mut Chain<'_>, server: NodeId, replied: EventNumber) -> Option<EventNumber> {
    let incidents = chain.incidents(EventNumber::FIRST..replied).map(|incident| (incident.node, incident.line()));
    let stalls = chain.evidence.faults.stalls_before(replied);
    let stalls = stalls.filter_map(|(node, event)| Some((node, chain.stall_in_force(node, event)?)));
    let mut faults: Vec<(NodeId, Line)> = incidents.filter(|(_, line)| line.is_fault).chain(stalls).collect();
    faults.sort_by_key(|(_, line)| line.event);
    faults.drain(..faults.len().saturating_sub(FAULTS_MAX));

    // A fault of the network has the node 0.
    let mut hit_servers = faults.iter().map(|(node, _)| *node).filter(|node| *node != 0 && is_server(*node));
    let suspect = if hit_servers.clone().any(|node| node == server) { None } else { hit_servers.next_back() };
    chain.blame(suspect.or(Some(server)));
    chain.add(faults.iter().rev().map(|(_, line)| line.clone()));
    faults.first().map(|(_, line)| line.event_number())
}
