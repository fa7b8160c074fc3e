//! Sets up the checks of a cluster of programs, and the readers of their logs.

use super::{BUILT_IN, Program};
use crate::plan::Plan;
use crate::step::{Act, Name};
use crate::{FaultKind, FaultTrait, Protocol, Scenario, Workload};
use raftbox_check::programs::{Clients, Operating, Programs, Starts};
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::logs::progress::{self, Progress};
use raftbox_observe::logs::{self, Logs};

impl Plan {
    /// Returns the checks of a cluster of programs, before its first event.
    #[must_use]
    pub fn program_checks(&self) -> Programs {
        let Self { scenario, interventions, .. } = self;
        let groups = scenario.groups();
        let first = groups.iter().map(|own| groups.iter().take_while(|group| *group != own).count()).collect();
        let calm = scenario.duration.0..scenario.duration.0 + scenario.settle.0 / 10 * 9;
        let patience = (scenario.shows_all_faults() && interventions.is_empty()).then_some(calm.end - calm.start);
        // Recovery is not judged without a client, since no fault is healed then, or with manual steps, which can break the cluster again.
        let calm = (scenario.client_programs() > 0 && interventions.is_empty()).then_some(calm);
        let programs = Programs::new(first, scenario.logs(), calm).with_starts(scenario.start_checks());
        let operator = Operating {
            machine: scenario.operator_machine(),
            changes_members: scenario.is_operated(),
            group: scenario.main_group(),
            has_lists: scenario.operator.as_ref().is_some_and(|operator| operator.list.is_some()),
        };
        let never_syncs = |node: &NodeId| scenario.run_by(*node).any(|program| program.syncs == Some(false));
        let are_mixed = scenario.program.as_ref().is_some_and(|program| !program.other.is_empty());
        programs
            .with_servers((1..=scenario.nodes).filter(never_syncs).collect(), are_mixed)
            .with_clients(scenario.client_checks())
            .with_operator(operator)
            .with_stale_reads(scenario.has_stale_reads().then_some(scenario.duration.0 + scenario.settle.0 / 4))
            .with_replicas(scenario.progress(), patience)
            .with_excuses(scenario.has_excuses())
    }
}

impl Scenario {
    /// Whether a fault can excuse a failure.
    #[must_use]
    pub fn has_excuses(&self) -> bool {
        self.excuses != Some(false)
    }

    /// Whether a read may return an old value. The built-in client then pauses for the first half of `settle`.
    #[must_use]
    pub fn has_stale_reads(&self) -> bool {
        self.client.as_ref().is_some_and(|client| client.stale_reads)
    }

    /// Returns `stale_reads`, if the client can have that key.
    #[must_use]
    pub fn stale_reads(&self) -> Option<bool> {
        let client = self.client.as_ref().filter(|client| client.workload.unwrap_or_default() == Workload::Register)?;
        matches!(client.protocol, Some(Protocol::Http | Protocol::Redis)).then_some(client.stale_reads)
    }

    /// Returns the Raft group of each server. That of `[program]` is "".
    #[must_use]
    pub fn groups(&self) -> Vec<String> {
        let group = |node| self.run_by(node).find_map(|program| program.group.clone()).unwrap_or_default();
        (1..=self.nodes).map(group).collect()
    }

    /// Returns a reader for the logs of the servers, with the rules of this file.
    #[must_use]
    pub fn logs(&self) -> Logs {
        let mut rules = Vec::new();
        for (_, program) in self.programs() {
            rules.extend(
                logs::KEYS.iter().filter_map(|(key, meaning)| Some((program.log.get(*key)?.clone(), *meaning))),
            );
        }
        let terms = self.programs().filter_map(|(_, program)| program.log.get(progress::TERM).cloned()).collect();
        Logs::new(self.nodes, rules).with_built_in_rules(self.has_built_in_rules()).with_term_rules(terms)
    }

    fn has_built_in_rules(&self) -> bool {
        self.programs().all(|(_, program)| program.log.get(BUILT_IN).is_none_or(|switch| switch != "off"))
    }

    /// Returns a reader for the progress of the servers, with the rules of this file.
    #[must_use]
    pub fn progress(&self) -> Progress {
        let own = |program: &Program| progress::ALL_KEYS.map(|key| Some((key, program.log.get(key)?.clone())));
        let rules = self.programs().flat_map(|(_, program)| own(program)).flatten().collect();
        let asks = self.client.as_ref().is_some_and(|client| client.state.is_some());
        let asker = self.built_in_clients().next().filter(|_| asks);
        let is_member = |node: &NodeId| match &asker {
            Some(client) => client.servers.is_empty() || client.servers.contains(&Name(Endpoint::Node(*node))),
            None => self.run_by(*node).any(|program| program.log.contains_key(progress::APPLIED)),
        };
        Progress::new(rules, self.has_built_in_rules(), (1..=self.nodes).filter(is_member).collect())
            .with_groups(self.groups())
    }

    fn client_checks(&self) -> Clients {
        let has_workload = self.client.as_ref().is_some_and(|client| client.workload != Some(Workload::None));
        Clients {
            faults_end: self.duration.0,
            meet_faults: !self.step.is_empty() || FaultKind::ALL.iter().any(|kind| self.faults.has(*kind)),
            has_built_in: has_workload && self.built_in_clients().next().is_some(),
            tries_all_servers: self.built_in_clients().any(|client| client.servers.is_empty()),
        }
    }

    /// Whether events show each fault. No event shows that a message or a sync waits.
    fn shows_all_faults(&self) -> bool {
        let is_hidden = |act: &Act| matches!(act, Act::Hold(_) | Act::Delay(..) | Act::Stall(_) | Act::Disk(..));
        !FaultKind::with(FaultTrait::Delay).chain([FaultKind::Stall]).any(|kind| self.faults.has(kind))
            && !self.step.iter().any(|step| is_hidden(&step.act))
    }

    /// Returns the checks of `start`, `restart` and `[setup]`.
    fn start_checks(&self) -> Starts {
        let late = self.machines().filter(|node| !self.is_reserved(*node));
        let late = late.filter_map(|node| Some((node, self.run_by(node).next()?.start.as_ref()?)));
        let late = late.map(|(node, start)| (node, (start.to_string(), start.value().names_leader())));
        let restarted = (1..=self.nodes).filter(|node| self.restart_of(*node).is_some());
        Starts::new(late.collect(), restarted.collect(), self.setup_machine().map(|node| (node, self.duration.0)))
    }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    #[test]
    fn another_table_is_in_the_same_group_unless_it_names_one() {
        let other = "[{ go = 'a', nodes = ['S2'] }, { go = '.', nodes = ['S3'], group = 'b' }]";
        let text = format!("nodes = 3\nprogram = {{ go = '.', other = {other} }}");
        assert_eq!(Scenario::read("a", &text, None).unwrap().groups(), ["", "", "b"]);
    }

    #[test]
    fn only_the_key_state_makes_servers_report_their_progress() {
        let members = |key: &str| {
            let text = format!("nodes = 2\nprogram.go = '.'\n[client]\nprotocol = 'http'\n{key}");
            Scenario::read("a", &text, None).unwrap().progress().members().to_vec()
        };
        assert_eq!(members("state = 'GET /state'"), [1, 2]);
        assert!(members("headers.state = 'Ohio'").is_empty());
    }
}
