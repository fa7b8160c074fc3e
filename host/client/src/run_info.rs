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
use std::ops::Range;

/// Without a success for `settle` divided by this, the workers search for a server that answers.
const SILENCE_DIVISOR: u64 = 4;
/// In that search, the pauses of a worker's round through all servers take at most `settle` divided by this.
const ROUND_DIVISOR: u64 = 8;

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
    /// A further factor during the faults, for all pauses.
    stretch: u64,
    /// The number of operations that a worker sends without those factors, when the simulator asks for a *rush*.
    pub(crate) rush_operations: u32,
    /// The number of writes in the run's flood, or 0.
    pub(crate) flood_size: u32,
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
            stretch: scenario.client_stretch.into(),
            rush_operations: scenario.client_rush,
            flood_size: scenario.flood,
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

    /// Returns the period of the random faults, once its start is known.
    pub(crate) fn fault_window(&self) -> Option<Range<Nanos>> {
        // The faults can wait for a condition, such as the end of the setup. Their window then counts from that time.
        let window = &self.window;
        let origin_micros = if window.waits { self.roster.faults_began? } else { 0 };
        let to_time = |micros: u64| START + Nanos::saturating_from_micros(origin_micros + micros).min(self.heals_after);

        let is_open_ended = window.until == 0;
        let end = if is_open_ended { START + self.heals_after } else { to_time(window.until) };
        Some(to_time(window.from)..end)
    }

    /// Returns the time at which a worker's pause ends.
    ///
    /// The property `liveness` demands a success within most of `settle`, also during the faults. The client's own
    /// silence must not violate that. So `stretch` applies in full only for a while after the last success.
    pub(crate) fn end_of_pause(&self, now: Nanos, usual_pause: Nanos, last_success_at: Nanos) -> Nanos {
        let search_begins = last_success_at + self.settle / SILENCE_DIVISOR;
        let search_pause = self.settle / ROUND_DIVISOR / self.servers.len().max(1) as u64;
        let latest = search_begins.max(now + search_pause);

        let unstretched = self.end_of_slow_pause(now, usual_pause, self.slowdown);
        let stretched = self.end_of_slow_pause(now, usual_pause, self.slowdown * self.stretch);
        stretched.min(latest).max(unstretched)
    }

    /// Returns the time at which a reader's pause ends. Liveness does not depend on readers.
    pub(crate) fn end_of_reader_pause(&self, now: Nanos, usual_pause: Nanos) -> Nanos {
        self.end_of_slow_pause(now, usual_pause, self.slowdown * self.stretch)
    }

    /// Returns the time at which the pause between two requests beside the workload ends.
    pub(crate) fn end_of_background_pause(&self, now: Nanos, usual_pause: Nanos) -> Nanos {
        self.end_of_slow_pause(now, usual_pause, self.stretch)
    }

    /// The factor never extends a pause past the end of the faults, so that the final operations begin on time.
    fn end_of_slow_pause(&self, now: Nanos, usual_pause: Nanos, factor: u64) -> Nanos {
        let slow_end = now + usual_pause * factor;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stretched_pause_leaves_time_for_a_success_at_any_server() {
        let at = |millis| START + Nanos::from_millis(millis);
        for (stretch, now, last_success_at, expected) in [
            // Soon after a success, the pause of 200 ms is 4 times `stretch` as long.
            (4, 60_000, 60_000, 63_200),
            // It ends at most a quarter of `settle` after that success.
            (32, 60_000, 60_000, 65_000),
            (32, 62_000, 60_000, 65_000),
            // From then on, the two servers share an eighth of `settle`.
            (32, 70_000, 60_000, 71_250),
            (1, 70_000, 60_000, 70_800),
        ] {
            let run_info = RunInfo {
                servers: vec![Host { node: 1, ip: 1 }, Host { node: 2, ip: 2 }],
                heals_after: Nanos::from_secs(170),
                settle: Nanos::from_secs(20),
                slowdown: 4,
                stretch,
                ..RunInfo::default()
            };
            assert_eq!(run_info.end_of_pause(at(now), Nanos::from_millis(200), at(last_success_at)), at(expected));
        }
    }
}
