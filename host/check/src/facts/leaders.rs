//! Judges whether each Raft group has a leader while its servers work and are connected.
//!
//! The evidence is the *facts* of the group: the lines in which its nodes report their steps. No fact says that a
//! program has stopped a group. So a group without a leader is wrong only if it shows that it still runs: one of its
//! nodes campaigns, or none has led since its nodes started.

use super::RaftFacts;
use super::groups::FactGroup;
use super::step::FactStep;
use crate::liveness::NAME as LIVENESS;
use crate::quorum::Configuration;
use crate::{Breach, BreachKind, Missing, Ruling, Status};
use raftbox_abi::note::Role;
use raftbox_event::units::seconds;
use raftbox_event::{Endpoint, Micros, names, printable};
use raftbox_observe::EventRef;
use raftbox_observe::facts::Change;
use raftbox_observe::members::NodeSet;
use std::collections::{BTreeMap, BTreeSet};

/// A time in which some servers work, and can reach each other.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StablePeriod {
    pub(crate) since: Micros,
    pub(crate) end: EventRef,
    pub(crate) servers: NodeSet,
    /// Whether it has lasted as long as the cluster may need to recover.
    pub(crate) is_long: bool,
    /// Whether it follows the faults. Before their end, a group may take any time for its first election.
    pub(crate) is_final: bool,
}

/// A node that runs at the end of a stable period.
struct RunningNode<'a> {
    start: &'a FactStep<'a>,
    role: Option<Role>,
    term: u64,
    members: Configuration,
}

/// A group at the end of a stable period.
struct GroupState<'a> {
    nodes: BTreeMap<&'a str, RunningNode<'a>>,
    last_election: Option<EventRef>,
}

impl<'a> GroupState<'a> {
    fn at_end_of(period: &StablePeriod, facts: &RaftFacts, group: &'a FactGroup<'a>) -> Self {
        let mut nodes = BTreeMap::new();
        let mut last_election = None;
        for step in group.steps.iter().take_while(|step| step.moment <= period.end) {
            match (step.change, nodes.get_mut(step.life.id)) {
                (Change::Start(_), _) => {
                    let node = RunningNode { start: step, role: None, term: 0, members: Configuration::default() };
                    nodes.insert(step.life.id, node);
                }
                (Change::Members { voters, outgoing }, Some(node)) => {
                    node.members = group.configuration(voters, outgoing);
                }
                (Change::Role { role, term, .. }, Some(node)) => {
                    node.term = term;
                    node.role = Some(role);
                    if role == Role::Leader {
                        last_election = Some(step.moment);
                    }
                }
                _ => {}
            }
        }

        nodes.retain(|_, node| {
            let life = node.start.life;
            period.servers.has(life.machine)
                && facts.machines.history(life.machine).boots_until(period.end.number()) == life.boot
        });
        Self { nodes, last_election }
    }

    fn has_led_since(&self, since: Micros) -> bool {
        // A leader that hangs keeps its role, while the others go on to later terms.
        let is_deposed = |node: &RunningNode<'_>| {
            2 * self.nodes.values().filter(|other| other.term > node.term).count() > self.nodes.len()
        };
        self.last_election.is_some_and(|election| election.at > since)
            || self.nodes.values().any(|node| node.role == Some(Role::Leader) && !is_deposed(node))
    }

    /// Whether the facts show that the program has not stopped the group.
    fn still_runs(&self) -> bool {
        let campaigns = |node: &RunningNode<'_>| matches!(node.role, Some(Role::Candidate | Role::PreCandidate));
        let is_new = |node: &RunningNode<'_>| node.role.is_some() && Some(node.start.moment) > self.last_election;
        self.nodes.values().any(campaigns) || self.nodes.values().all(is_new)
    }

    /// Whether the running nodes are a quorum for one of them.
    fn can_elect(&self, group: &FactGroup<'_>) -> bool {
        let running = BTreeSet::from_iter(self.nodes.keys().map(|id| group.node_number(id)));
        self.nodes.values().any(|node| {
            if node.members.is_known() {
                node.members.is_quorum(|voter| running.contains(&voter))
            } else {
                // Without known members, demand a majority of all nodes. But a *tap*, raftbox's own reporting code in a
                // library, always reports the members. So a node with a tap has none yet.
                !node.start.life.start.is_tap && 2 * running.len() > group.nodes.len()
            }
        })
    }
}

/// Returns the ruling on a group. It has none if it can have stopped, or if its facts do not show its leaders.
pub(super) fn judge(facts: &RaftFacts, group: &FactGroup<'_>, period: &StablePeriod) -> Option<Ruling> {
    let state = GroupState::at_end_of(period, facts, group);
    let is_election_due = period.is_final || state.last_election.is_some();

    let status = if state.has_led_since(period.since) {
        Status::Held
    } else if is_election_due && state.still_runs() && state.can_elect(group) {
        status_without_leader(&state, group, period)
    } else {
        return None;
    };
    Some(Ruling::new(LIVENESS, status).after_examining(1).in_group(&group.label))
}

/// Returns the result for a group that could have a leader, and has none.
fn status_without_leader(state: &GroupState<'_>, group: &FactGroup<'_>, period: &StablePeriod) -> Status {
    let of_group =
        if group.label.is_empty() { String::new() } else { format!(" the group {}", printable(&group.label)) };

    // A leader can have resigned, or a node can have started, shortly before the end.
    let stable_since = period.since.max(last_start_or_step_down(group, period.end));
    // Blame the group only if it has had at least the second half of a long stable period for its election.
    if !period.is_long || stable_since > period.since.midpoint(period.end.at) {
        let noun = if of_group.is_empty() { "leader" } else { "leader of" };
        return Status::Unobserved(Missing::Any(format!("{noun}{of_group} after the faults")));
    }

    let machines = BTreeSet::from_iter(state.nodes.values().map(|node| node.start.life.machine));
    let what = format!(
        "no server has led{of_group} for {}, although a majority works and is connected: {}",
        seconds(period.end.at - stable_since),
        names(machines.iter().copied().map(Endpoint::Node))
    );
    Breach::new(LIVENESS, period.end, what).kind(BreachKind::Standstill).involving(machines).into()
}

/// Returns the last time at which a node of a group has started, or has stopped leading.
fn last_start_or_step_down(group: &FactGroup<'_>, end: EventRef) -> Micros {
    let mut leaders = BTreeSet::new();
    let mut last = 0;
    for step in group.steps.iter().take_while(|step| step.moment <= end) {
        match step.change {
            Change::Role { role: Role::Leader, .. } => {
                leaders.insert(step.life.began);
            }
            Change::Role { .. } if leaders.remove(&step.life.began) => last = step.moment.at,
            Change::Start(_) => last = step.moment.at,
            _ => {}
        }
    }
    last
}
