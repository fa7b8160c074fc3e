//! Performs the two steps that decide an election: one elects a node, and one splits the vote.
//!
//! They only use clocks and latencies, so a slow network and bad clocks could cause the same. The clock of a candidate
//! jumps to its *alarm*, the time of its next timer, so the node times out at once. The clocks of the other nodes jump
//! to just before their alarms, and then almost stop. So these nodes wait, and no longer believe in a leader that is
//! gone (thesis, 9.6).
//!
//! A leader that is up can still prevent the election with a heartbeat in these few milliseconds. To be sure, a
//! scenario must crash it, pause it or cut it off first.

use super::messages::Messages;
use super::nodes::Nodes;
use super::step_list::StepResult;
use super::timeline::Timeline;
use crate::compat::quirks::Quirks;
use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_observe::members::{Members, NodeSet};
use raftbox_scenario::Scenario;

/// The timing of arranged elections.
#[derive(Clone, Debug)]
pub(super) struct Elections {
    /// The longest time that one message and one sync take together, without faults.
    hop_time: Micros,
    quirks: Quirks,
}

impl Elections {
    pub(super) fn new(scenario: &Scenario, quirks: Quirks) -> Self {
        let link_latencies = scenario.network.link.iter().map(|link| link.latency.high.0);
        let highest_latency = link_latencies.fold(scenario.network.latency.high.0, Micros::max);
        Self { hop_time: highest_latency + scenario.disk.slowest(), quirks }
    }

    /// Returns the duration of an election: one round trip for pre-votes, and one for votes.
    fn election_time(&self) -> Micros {
        4 * self.hop_time
    }

    /// Makes a node time out, while the others wait. They wait twice as long as needed, as a margin.
    pub(super) fn elect(&self, node: NodeId, nodes: &mut Nodes, timeline: &mut Timeline) -> StepResult {
        check_candidates(&[node], nodes)?;
        start_campaigns(&[node], 2 * self.election_time(), nodes, timeline)
    }

    /// Makes several nodes campaign at once, so that none wins. `members_of` returns a node's configuration.
    ///
    /// The other voters are assigned to the candidates round-robin. Messages from any other candidate are delayed, and
    /// arrive only after the node has voted. With five voters:
    ///
    /// ```text
    /// candidate   its voters   its messages are late at
    /// S1          S1 S4        S2 S3 S5
    /// S2          S2 S5        S1 S3 S4
    /// S3          S3           S1 S2 S4 S5
    /// ```
    pub(super) fn split_vote(
        &self,
        candidates: &[NodeId],
        members_of: impl FnOnce(NodeId) -> Members,
        nodes: &mut Nodes,
        messages: &mut Messages,
        timeline: &mut Timeline,
    ) -> StepResult {
        check_candidates(candidates, nodes)?;
        let servers = NodeSet::first(nodes.server_count());
        let members = if self.quirks.split_vote_ignores_members {
            Members { voters: servers, ..Members::default() }
        } else {
            members_of(candidates[0])
        };
        let voters = members.voting();
        if let Some(node) = candidates.iter().find(|node| !voters.has(**node)) {
            return Err(format!("S{node} is not a voter"));
        }

        let live_voters = (voters & servers).filter(|node| nodes[node].is_up);
        let camps = assign_voters(candidates, live_voters);
        if let Some((winner, votes)) = camps.iter().find(|(_, votes)| members.is_quorum(*votes)) {
            return Err(format!("S{winner} would win with {} of {} votes; add a candidate", votes.len(), voters.len()));
        }

        // Each candidate's messages to the other camps take one election longer. These links stay slow for four
        // elections, and the other nodes' timers wait for six.
        let delay = self.election_time();
        for (candidate, votes) in camps {
            for opponent in (live_voters - votes).iter() {
                let link = (Endpoint::Node(candidate), Endpoint::Node(opponent));
                messages.slow_link(link, timeline.now() + 4 * delay, delay);
            }
        }
        start_campaigns(candidates, 6 * delay, nodes, timeline)
    }
}

/// Checks that the candidates differ, and that each can time out.
fn check_candidates(candidates: &[NodeId], nodes: &Nodes) -> StepResult {
    for (index, node) in candidates.iter().enumerate() {
        nodes.require_up(*node)?;
        nodes.require_alarm(*node)?;
        if candidates[..index].contains(node) {
            return Err(format!("S{node} is named twice"));
        }
    }
    Ok(())
}

/// Returns each candidate with the nodes that are to vote for it, which include itself.
fn assign_voters(candidates: &[NodeId], voters: NodeSet) -> Vec<(NodeId, NodeSet)> {
    let mut camps = Vec::from_iter(candidates.iter().map(|node| (*node, NodeSet::only(*node))));
    let other_voters = voters.filter(|node| !candidates.contains(&node));
    for (index, voter) in (0..camps.len()).cycle().zip(other_voters.iter()) {
        let (_, votes) = &mut camps[index];
        *votes = *votes | NodeSet::only(voter);
    }
    camps
}

/// Makes the candidates time out, and keeps the alarms of all other servers from ringing for the time `head_start`.
fn start_campaigns(
    candidates: &[NodeId],
    head_start: Micros,
    nodes: &mut Nodes,
    timeline: &mut Timeline,
) -> StepResult {
    for node in nodes.servers().filter(|node| !candidates.contains(node)) {
        nodes.postpone_alarm(node, head_start, timeline);
    }
    candidates.iter().try_for_each(|node| nodes.time_out(*node, timeline))
}
