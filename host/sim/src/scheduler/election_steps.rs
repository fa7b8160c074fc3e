//! Steps that decide an election. They only use clocks and latencies, so a slow network and bad clocks could cause the same.
//!
//! The clock of a candidate jumps to its alarm, so the node times out now. The clocks of the other nodes jump to just before their
//! alarms, and run a thousand times slower until the node sets its alarm again. So these nodes wait, and no longer believe in a
//! leader that is gone (thesis, 9.6). A leader that is up can still prevent the election with a heartbeat in these few
//! milliseconds. To be sure, crash it, pause it or cut it off first.

use super::node_steps::Done;
use super::script::no_alarm;
use super::{Rules, Scheduler};
use raftbox_event::clock::Clock;
use raftbox_event::{Cause, Endpoint, Micros, NodeId};
use raftbox_observe::members::{Members, NodeSet};
use raftbox_scenario::step::Target;

/// The factor by which the clock of a waiting node is slowed.
const SLOWER: Micros = 1_000;

impl Scheduler {
    /// Makes this node time out, while the others wait.
    pub(super) fn elect(&mut self, node: NodeId) -> Done {
        self.can_campaign(node)?;
        // Two rounds of messages and syncs, for pre-votes and votes, doubled as a margin.
        self.make_wait(&[node], 8 * self.pace);
        self.time_out(node)
    }

    /// Makes these nodes campaign at the same instant. The other voters are assigned to the candidates round-robin, and each hears its
    /// own candidate first. Messages of the other candidates arrive only after the node has voted. Each candidate also votes for
    /// itself first.
    pub(super) fn split_vote(&mut self, targets: &[Target]) -> Done {
        let candidates = self.targets(targets);
        for (place, node) in candidates.iter().enumerate() {
            self.can_campaign(*node)?;
            if candidates[..place].contains(node) {
                return Err(format!("S{node} is named twice"));
            }
        }
        let members = if self.rules <= Rules::V0_1_4 {
            Members { voters: NodeSet::first(self.servers), ..Members::default() }
        } else {
            self.large.members(candidates[0])
        };
        let voters = members.voting();
        if let Some(node) = candidates.iter().find(|node| !voters.has(**node)) {
            return Err(format!("S{node} is not a voter"));
        }
        let up = (voters & NodeSet::first(self.servers)).filter(|node| self.node(node).up);
        let others = up.filter(|node| !candidates.contains(&node));
        let votes_for = |place: usize| {
            let assigned = others.iter().enumerate().filter(|(number, _)| number % candidates.len() == place);
            NodeSet::only(candidates[place]) | assigned.map(|(_, node)| node).collect()
        };
        if let Some(place) = (0..candidates.len()).find(|place| members.is_quorum(votes_for(*place))) {
            let (winner, votes) = (candidates[place], votes_for(place).len());
            return Err(format!("S{winner} would win with {votes} of {} votes; add a candidate", voters.len()));
        }
        let late = 4 * self.pace;
        for (place, candidate) in candidates.iter().enumerate() {
            for to in (up - votes_for(place)).iter() {
                let link = (Endpoint::Node(*candidate), Endpoint::Node(to));
                self.message_overrides.slow_link(link, self.now + 4 * late, late);
            }
        }
        self.make_wait(&candidates, 6 * late);
        candidates.into_iter().try_for_each(|node| self.time_out(node))
    }

    /// Checks that a node is up and has an alarm, so that it can time out.
    fn can_campaign(&mut self, node: NodeId) -> Done {
        self.is_up(node)?;
        if self.node(node).alarm.is_some() { Ok(()) } else { Err(no_alarm(node)) }
    }

    /// Keeps the alarms of all other nodes from ringing for the time `long`, unless they are set again.
    fn make_wait(&mut self, except: &[NodeId], long: Micros) {
        for node in (1..=self.servers).filter(|node| !except.contains(node)) {
            let now = self.now;
            let tracker = self.node(node);
            let Some((alarm, _)) = tracker.alarm else { continue };
            let left = i128::from(long.div_ceil(SLOWER));
            let ahead = i128::from(alarm) - i128::from(tracker.clock.local(now)) - left;
            tracker.waits = Some(tracker.waits.unwrap_or(tracker.ppm));
            let jump = i64::try_from(ahead).unwrap_or(0);
            self.apply(Cause::Clock { node, jump, ppm: Clock::PPM_MIN });
        }
    }

    /// Restores the clock rate of a waiting node, when the node sets its alarm or goes down.
    pub(super) fn restore_clock(&mut self, node: NodeId) {
        if let Some(ppm) = self.node(node).waits.take() {
            self.apply(Cause::Clock { node, jump: 0, ppm });
        }
    }
}
