//! Judges whether each Raft group has a leader while nothing is broken.
//!
//! No fact says that a program has stopped a group. So a group without a leader is wrong only if it shows that it still runs: one of its
//! nodes campaigns, or none has led since its nodes started.

use super::RaftFacts;
use super::groups::FactGroup;
use super::step::FactStep;
use crate::programs::LIVENESS;
use crate::{Breach, BreachKind, Missing, Ruling, Status};
use raftbox_abi::note::Role;
use raftbox_event::units::seconds;
use raftbox_event::{Endpoint, Micros, names, printable};
use raftbox_observe::EventRef;
use raftbox_observe::facts::{Change, ids};
use raftbox_observe::members::NodeSet;
use std::collections::{BTreeMap, BTreeSet};

/// A time in which some servers work, and can reach each other.
#[derive(Clone, Copy, Debug)]
pub(crate) struct QuietTime {
    pub(crate) since: Micros,
    pub(crate) end: EventRef,
    pub(crate) servers: NodeSet,
    /// Whether it has lasted as long as the cluster may need to recover.
    pub(crate) is_long: bool,
    /// Whether it follows the faults. Before their end, a group may take any time for its first election.
    pub(crate) is_final: bool,
}

/// A node that runs at the end of a quiet time.
struct RunningNode<'a> {
    start: &'a FactStep<'a>,
    role: Option<Role>,
    term: u64,
    /// Its voters, and the outgoing ones of a joint configuration.
    members: [&'a str; 2],
}

/// Returns the ruling on a group. It has none if it can have stopped, or if its facts do not show its leaders.
pub(super) fn judge(all: &RaftFacts, group: &FactGroup<'_>, quiet: &QuietTime) -> Option<Ruling> {
    let mut nodes = BTreeMap::new();
    let mut last_election = None;
    let mut has_led = false;
    for step in group.steps.iter().take_while(|step| step.moment <= quiet.end) {
        match (step.change, nodes.get_mut(step.life.id)) {
            (Change::Start(_), _) => {
                nodes.insert(step.life.id, RunningNode { start: step, role: None, term: 0, members: [""; 2] });
            }
            (Change::Members { voters, outgoing }, Some(node)) => node.members = [voters, outgoing],
            (Change::Role { role, term, .. }, Some(node)) => {
                node.term = term;
                node.role = Some(role);
                if role == Role::Leader {
                    last_election = Some(step.moment);
                    has_led |= step.moment.at > quiet.since;
                }
            }
            _ => {}
        }
    }
    nodes.retain(|_, node| {
        let life = node.start.life;
        quiet.servers.has(life.machine) && all.machines.of(life.machine).boots_until(quiet.end.event) == life.boot
    });

    let ruling = |status| Some(Ruling::new(LIVENESS, status).after_examining(1).in_group(&group.label));
    // A leader that hangs keeps its role, while the others go on to later terms.
    let is_deposed =
        |node: &RunningNode<'_>| 2 * nodes.values().filter(|other| other.term > node.term).count() > nodes.len();
    if has_led || nodes.values().any(|node| node.role == Some(Role::Leader) && !is_deposed(node)) {
        return ruling(Status::Held);
    }

    let campaigns = nodes.values().any(|node| matches!(node.role, Some(Role::Candidate | Role::PreCandidate)));
    let is_new = nodes.values().all(|node| node.role.is_some() && Some(node.start.moment) > last_election);
    let can_win = |node: &RunningNode<'_>| match node.members {
        ["", _] => 2 * nodes.len() > group.nodes.len() && !node.start.life.start.is_tap,
        lists => lists.into_iter().all(|list| has_majority(list, &nodes)),
    };
    if !(campaigns || is_new) || !nodes.values().any(can_win) || last_election.is_none() && !quiet.is_final {
        return None;
    }

    // A leader can have resigned, or a node can have started, shortly before the end.
    let of_group =
        if group.label.is_empty() { String::new() } else { format!(" the group {}", printable(&group.label)) };
    let halfway = quiet.since.midpoint(quiet.end.at);
    if !quiet.is_long || last_upheaval(group, quiet.end) > halfway {
        let noun = if of_group.is_empty() { "leader" } else { "leader of" };
        return ruling(Status::Unobserved(Missing::Any(format!("{noun}{of_group} after the faults"))));
    }

    let machines = BTreeSet::from_iter(nodes.values().map(|node| node.start.life.machine));
    let what = format!(
        "no server has led{of_group} for {}, although a majority works and is connected: {}",
        seconds(quiet.end.at - quiet.since.max(last_upheaval(group, quiet.end))),
        names(machines.iter().copied().map(Endpoint::Node))
    );
    ruling(Breach::new(LIVENESS, quiet.end, what).kind(BreachKind::Standstill).with(machines).into())
}

/// Whether most of a list of voters run. An empty list needs nobody.
fn has_majority(list: &str, nodes: &BTreeMap<&str, RunningNode<'_>>) -> bool {
    let running = ids(list).filter(|id| nodes.contains_key(id)).count();
    list.is_empty() || 2 * running > ids(list).count()
}

/// Returns the last time at which a node of a group has started, or has stopped leading.
fn last_upheaval(group: &FactGroup<'_>, end: EventRef) -> Micros {
    let mut leaders = BTreeSet::new();
    let mut last = 0;
    for step in group.steps.iter().take_while(|step| step.moment <= end) {
        match step.change {
            Change::Role { role: Role::Leader, .. } => drop(leaders.insert(step.life.began)),
            Change::Role { .. } if leaders.remove(&step.life.began) => last = step.moment.at,
            Change::Start(_) => last = step.moment.at,
            _ => {}
        }
    }
    last
}
