//! Finds the servers of programs that have not caught up, so that the end of a run can wait for them.
//!
//! The scheduler cannot look into a program. It knows the applied index of a server only from the lines that the server
//! prints, if the scenario has a rule for these lines.

use raftbox_event::NodeId;
use raftbox_observe::Observed;
use raftbox_observe::logs::progress::{APPLIED, Goal, Progress};
use raftbox_scenario::Scenario;

#[derive(Clone, Debug)]
pub(super) struct Replicas {
    /// The applied indexes of each server.
    progress: Progress,
    /// The indexes that all servers must reach. It is `None` until the clients have ended.
    goal: Option<Goal>,
}

impl Replicas {
    /// Returns `None` if the scenario has no rule for applied indexes, or no clients.
    pub(super) fn new(scenario: &Scenario) -> Option<Box<Self>> {
        let progress = scenario.progress_reader();
        if !progress.has_rule(APPLIED) || scenario.client_programs() == 0 {
            return None;
        }
        Some(Box::new(Self { progress, goal: None }))
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        self.progress.observe(observed.event);
    }

    /// Returns the servers that lack an entry which any server had applied at the first call of this function.
    pub(super) fn lagging_servers(&mut self) -> Vec<NodeId> {
        let goal = self.goal.get_or_insert_with(|| self.progress.goal());
        self.progress.lags(goal).map(|lag| lag.node).collect()
    }
}
