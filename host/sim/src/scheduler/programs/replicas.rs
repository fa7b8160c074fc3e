//! Finds the servers of programs that have not caught up, so that the end of a run can wait for them.
//!
//! The scheduler cannot look into a program. It knows the applied index of a server from the lines that the server
//! prints, if the scenario has a rule for these lines. Otherwise a *tap*, raftbox's code inside a Raft library, can
//! report the entries that each server has.

use raftbox_event::{Effect, Event, NodeId, SERVERS_MAX, is_client};
use raftbox_observe::Observed;
use raftbox_observe::facts::{Follower, RaftNodes};
use raftbox_observe::logs::progress::{APPLIED, Goal, Progress};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::{Roster, Server};
use raftbox_scenario::Scenario;

#[derive(Clone, Debug)]
pub(super) enum Replicas {
    Logged {
        /// The applied indexes of each server.
        progress: Progress,
        /// The indexes that all servers must reach. It is `None` until the clients have ended.
        goal: Option<Goal>,
    },
    Tapped {
        nodes: RaftNodes,
        /// The machine of the operator, whose programs may fail.
        operator: Option<NodeId>,
    },
}

impl Replicas {
    /// Returns `None` if the scenario has no clients.
    pub(super) fn new(scenario: &Scenario) -> Option<Box<Self>> {
        if scenario.client_programs() == 0 {
            return None;
        }
        let progress = scenario.progress_reader();
        Some(Box::new(if progress.has_rule(APPLIED) {
            Self::Logged { progress, goal: None }
        } else {
            Self::Tapped { nodes: scenario.raft_nodes(), operator: scenario.operator_machine() }
        }))
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        match self {
            Self::Logged { progress, .. } => {
                progress.observe(observed.event);
            }
            Self::Tapped { nodes, operator } => {
                nodes.observe(observed);

                // After the failure of a client, no lag counts. So the run need not wait.
                if let Event::Effect(Effect::Exited { node, code: 1.. } | Effect::Trapped { node }) = *observed.event
                    && is_client(node)
                    && Some(node) != *operator
                {
                    *nodes = RaftNodes::default();
                }
            }
        }
    }

    /// Returns the servers that lack an entry which the cluster had at the first call of this function.
    pub(super) fn lagging_servers(&mut self, roster: &Roster) -> Vec<NodeId> {
        match self {
            Self::Logged { progress, goal } => {
                let goal = goal.get_or_insert_with(|| progress.goal());
                progress.lags(goal).map(|lag| lag.node).collect()
            }
            Self::Tapped { nodes, .. } => {
                nodes.freeze_goal();
                let learners = roster.those(NodeSet::first(SERVERS_MAX), Server::is_learner);
                nodes.followers(learners).into_iter().filter(Follower::lags).map(|follower| follower.machine).collect()
            }
        }
    }
}
