//! The facts about its run that the client gets from the simulator: its number, the servers, and the phases of the run.
//!
//! ```text
//! START                     START + heals_after          end of the run
//!   |-------- faults --------------|--------- settle ----------|
//! ```
//!
//! A cluster can have an *operator*: a simulated administrator who adds, removes and replaces servers. A server is
//! *active* if it may be a member, and the operator does not keep it off. The client chooses among the active servers.

use crate::{NUMBERS_PER_CLIENT, START};
use raftbox_event::{is_client, is_server};
use raftbox_observe::roster::Roster;
use raftbox_programs::native::{Host, Nanos, NativeBoot, RandomStream};
use raftbox_scenario::Window;

/// The simulator's side of a client's settings. The user's side is [`Config`](crate::Config).
#[derive(Clone, Debug, Default)]
pub(crate) struct RunInfo {
    /// The number of this client, from 1.
    pub(crate) client: u32,
    /// The number of clients, without the operator.
    pub(crate) clients: u64,
    /// The servers that this client uses. Each server index refers to this list.
    pub(crate) servers: Vec<Host>,
    /// The time from the start of the run until the faults end.
    pub(crate) heals_after: Nanos,
    /// The time from then until the end of the run.
    pub(crate) settle: Nanos,
    /// The period of the random faults, in microseconds.
    pub(crate) window: Window,
    /// The factor of the workers' pauses during the faults.
    slowdown: u64,
    /// Those of the configured `admin` requests that this run sends.
    pub(crate) enabled_admin_requests: Vec<String>,
    /// The membership of each server, and the state of the operator. The client updates it in each turn.
    pub(crate) roster: Roster,
    /// Whether the cluster has an operator, which could send the `admin` requests instead.
    pub(crate) has_operator: bool,
    /// The arguments of the operator, if this is its machine.
    pub(crate) operator_arguments: Option<Vec<String>>,
}

impl RunInfo {
    pub(crate) fn new(boot: NativeBoot) -> Self {
        let scenario = boot.scenario;
        let clients = boot.nodes.iter().filter(|node| is_client(**node) && Some(**node) != scenario.operator);
        Self {
            client: boot.number,
            clients: clients.count() as u64,
            servers: boot.hosts.into_iter().filter(|host| is_server(host.node)).collect(),
            heals_after: Nanos::saturating_from_micros(scenario.healed),
            settle: Nanos::saturating_from_micros(scenario.settle),
            window: scenario.window,
            slowdown: scenario.client_slowdown.into(),
            enabled_admin_requests: scenario.admin,
            roster: boot.roster,
            has_operator: scenario.operator.is_some(),
            operator_arguments: boot.command,
        }
    }

    /// Returns the start of this client's range of numbers: 0 for client 1, and 1,000,000 for client 2.
    ///
    /// Its first process in the history has this number. Its values and request ids begin after it.
    pub(crate) fn first_number(&self) -> u64 {
        u64::from(self.client.saturating_sub(1)) * NUMBERS_PER_CLIENT
    }

    /// Returns the time at which a worker's pause ends. `slowdown` never extends it past the end of the faults, so that
    /// the final operations begin on time.
    pub(crate) fn end_of_pause(&self, now: Nanos, usual_pause: Nanos) -> Nanos {
        let slow_end = now + usual_pause * self.slowdown;
        slow_end.min(START + self.heals_after).max(now + usual_pause)
    }

    /// Returns the indexes of the active servers, or of all servers if none is active.
    pub(crate) fn active_server_indexes(&self) -> Vec<usize> {
        let mut indexes = Vec::new();
        for (index, host) in self.servers.iter().enumerate() {
            let server = self.roster.server(host.node);
            if server.may_be_member() && !server.is_off {
                indexes.push(index);
            }
        }

        if indexes.is_empty() {
            indexes.extend(0..self.servers.len());
        }
        indexes
    }

    /// Draws the index of an active server.
    pub(crate) fn random_server_index(&self, rng: &mut RandomStream) -> usize {
        let active = self.active_server_indexes();
        let choice = rng.below(active.len() as u64);
        active[usize::try_from(choice).expect("there are few servers")]
    }

    /// Draws an active server.
    pub(crate) fn random_server(&self, rng: &mut RandomStream) -> Host {
        self.servers[self.random_server_index(rng)]
    }

    /// Returns the next active index, and wraps around. So a worker leaves a removed server at its first error.
    pub(crate) fn next_server_index(&self, current: usize) -> usize {
        let active = self.active_server_indexes();
        active.iter().copied().find(|index| *index > current).unwrap_or(active[0])
    }
}
