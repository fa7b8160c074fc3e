//! Finds the steps by which a program takes its own nodes out of the judge's sight, and the removal of a voter.
//!
//! A *rescue* replaces the state of a node against the rules of Raft, for example to recover from the loss of a
//! majority. The rules that compare nodes cannot hold after it. They are also off if two nodes have one ID. The program
//! under test must not decide that, so a cluster has no result unless its file has allowed it.

use super::RaftFacts;
use super::step::{FactStep, Life, lives};
use raftbox_abi::note::Role;
use raftbox_event::{EventNumber, NodeId, printable};
use raftbox_observe::EventRef;
use raftbox_observe::facts::{Change, RaftFact, TapLimit, ids, kind_of};
use std::collections::BTreeMap;
use std::fmt;

/// A step of a server after which most rules of Raft are off.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rescue {
    pub(crate) moment: EventRef,
    pub(crate) machine: NodeId,
    pub(crate) kind: RescueKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RescueKind {
    /// A tap reports the call of a function, with the file and the line of its caller.
    Call { function: String, caller: Option<String> },
    /// The server prints this fact `override`.
    Announced(String),
    /// A node restarts with a committed change of the members that no node has appended.
    ForcedMembers,
    /// A process starts the node with this ID again, in a lower term.
    StartsOver(String),
    /// The servers run several Raft groups that use this ID, and their facts name no group.
    RepeatsIdInGroups(String),
    /// The server has the ID of a node that runs on another machine. That is a mistake, which no key allows.
    SharesId { id: String, other_machine: NodeId },
    /// The tap of the server stops reporting. That is a limit of raftbox, so the file must do without the tap.
    TapGivesUp(TapLimit),
}

impl Rescue {
    /// Returns the rescue of a fact `override`, which has this text.
    pub(super) fn reported(moment: EventRef, machine: NodeId, fact: &RaftFact<'_>, text: &str) -> Self {
        let kind = match fact.change {
            Change::Override { call: Some(function), caller, .. } => {
                RescueKind::Call { function: function.into(), caller: caller.map(str::to_owned) }
            }
            _ => RescueKind::Announced(text.into()),
        };
        Self { moment, machine, kind }
    }
}

impl fmt::Display for Rescue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let action = match &self.kind {
            RescueKind::Call { function, caller: Some(caller) } => format!("calls {function} at {caller}"),
            RescueKind::Call { function, caller: None } => format!("calls {function}"),
            RescueKind::Announced(text) => format!("prints `@raft {text}`"),
            RescueKind::ForcedMembers => {
                "restarts with members that no leader has appended, as after etcd's --force-new-cluster".into()
            }
            RescueKind::StartsOver(id) => format!("starts the node {id} again, in a lower term"),
            RescueKind::RepeatsIdInGroups(id) => format!("starts a second node with the ID {id}"),
            RescueKind::SharesId { id, other_machine } => {
                format!("starts the node {id}, which runs on S{other_machine}")
            }
            RescueKind::TapGivesUp(limit) => format!("has a tap that needs {}", limit.remedy()),
        };
        write!(f, "S{} {}", self.machine, printable(&action))
    }
}

/// Returns the first start in a group of a node whose ID another node has.
///
/// `has_twins` says that the facts themselves show two such nodes, so that each node is judged alone.
pub(super) fn of_repeated_id(facts: &RaftFacts, steps: &[FactStep<'_>], has_twins: bool) -> Option<Rescue> {
    let has_several_groups = runs_several_nodes_at_once(steps);

    let mut last_by_id = BTreeMap::new();
    for life in lives(steps) {
        let Some(earlier) = last_by_id.insert(life.id, life) else { continue };
        let is_same_process = process(&earlier) == process(&life);
        let starts_over = has_twins && is_same_process && life.start.term < earlier.last_term;

        // A node that nobody talks to prints no facts, so it runs for as long as its process does.
        let runs_silently = earlier.machine != life.machine
            && facts.machines.history(earlier.machine).keeps_process(earlier.began.number()..life.began.number());
        // A server can read its ID from a disk that raftbox has copied.
        let has_foreign_disk = facts.machines.history(life.machine).is_damaged(EventNumber::FIRST..life.began.number());

        let id = life.id.into();
        let kind = match (has_several_groups, overlap(&earlier, &life)) {
            (true, overlaps) if overlaps || starts_over => RescueKind::RepeatsIdInGroups(id),
            (false, overlaps) if (overlaps || runs_silently) && !has_foreign_disk => {
                RescueKind::SharesId { id, other_machine: earlier.machine }
            }
            (false, _) if starts_over => RescueKind::StartsOver(id),
            _ => continue,
        };
        return Some(Rescue { moment: life.began, machine: life.machine, kind });
    }
    None
}

/// Whether a process runs nodes of several Raft groups.
fn runs_several_nodes_at_once(steps: &[FactStep<'_>]) -> bool {
    let mut last_by_process = BTreeMap::new();
    lives(steps)
        .any(|life| last_by_process.insert(process(&life), life).is_some_and(|earlier| overlap(&earlier, &life)))
}

fn process(life: &Life<'_>) -> (NodeId, usize) {
    (life.machine, life.boot)
}

/// Whether a life has a fact after the start of a later one.
fn overlap(earlier: &Life<'_>, later: &Life<'_>) -> bool {
    earlier.last_event > later.began.number()
}

impl RaftFacts {
    /// Whether the node of a machine was a voter, and the newest leader of its group no longer lists it.
    pub(crate) fn shows_removal(&self, machine: NodeId) -> bool {
        let lines =
            self.lines.iter().filter(|line| matches!(kind_of(&line.text), Some("start" | "leader" | "members")));
        let facts = lines.filter_map(|line| Some((line.machine, RaftFact::read(&line.text).ok()?)));
        let Some((_, own)) = facts.clone().rfind(|(printer, _)| *printer == machine) else { return false };

        let mut was_voter = false;
        let mut leader = None;
        let mut is_listed_by = BTreeMap::new();
        for (printer, fact) in facts {
            if self.server_group(printer) != self.server_group(machine) || fact.group_name() != own.group_name() {
                continue;
            }
            match fact.change {
                Change::Role { role: Role::Leader, .. } => leader = Some(fact.node),
                Change::Members { voters, .. } => {
                    let is_listed = ids(voters).any(|id| id == own.node);
                    was_voter |= is_listed;
                    is_listed_by.insert(fact.node, is_listed);
                }
                _ => {}
            }
        }
        was_voter && leader.is_some_and(|leader| is_listed_by.get(leader) == Some(&false))
    }
}
