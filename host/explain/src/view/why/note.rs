//! Explains the notes of a node that are no decisions. A note reports a step of Raft, such as a new role.
//!
//! For each kind of note, this file chooses the rule of Raft, and adds the values that the rule compares as rows. They
//! come from the node's state before the note. `7@2` means the entry with index 7 and term 2.

use super::commit::describe_majority;
use super::explanation::Why;
use super::rule;
use crate::incident::{CampaignReason, IncidentKind, StepDownReason};
use crate::view::node::name_or;
use crate::view::sentence::Scene;
use crate::view::tally::Tally;
use raftbox_abi::note::{Body, Role};
use raftbox_event::NodeId;
use raftbox_observe::members::NodeSet;
use raftbox_observe::nodes;

/// The rule behind a note, with the compared values.
pub(super) fn explain(scene: &Scene<'_>, node: NodeId, body: &Body) -> Option<Why> {
    let before = &scene.before.node(node)?.noted;
    Some(match body {
        // These are always decisions.
        Body::Append { .. } | Body::Commit { .. } | Body::Refused { .. } | Body::Read { .. } => return None,
        Body::Role { role, term, leader } => explain_role(scene, node, *role, *term, *leader, before),
        Body::HardState { term, vote } => {
            Why::by(rule::PERSISTENT).row("currentTerm", term).row("votedFor", name_or(*vote, "nobody"))
        }
        Body::Recovered { last: (last_index, _), .. } => {
            Why::by(rule::PERSISTENT).row("last entry on disk", last_index).row("last entry before", before.log.last())
        }
        Body::Durable { last } => {
            Why::by(rule::PERSISTENT).row("on disk up to", last).row("in memory up to", before.log.last())
        }
        Body::Truncate { from } => {
            let mut why = Why::by(rule::APPEND_CONFLICT).row("own entry", format!("{from}@{}", before.log.term(*from)));
            let leader_term = scene.before.node(before.leader).map(|leader| leader.noted.log.term(*from));
            if let Some(term) = leader_term.filter(|term| *term > 0) {
                why = why.row("leader's entry", format!("{from}@{term}"));
            }
            why.row("leader", name_or(before.leader, "unknown")).row("own commitIndex", before.commit)
        }
        Body::Apply { index, .. } => {
            Why::by(rule::APPLY).row("commitIndex", before.commit).row("lastApplied", index.saturating_sub(1))
        }
        Body::Config { index, .. } => Why::by(rule::CONFIGURATION).row("its entry", index),
        Body::Snapshot { index, .. } | Body::Install { index, .. } => {
            Why::by(rule::SNAPSHOT).row("covers the log up to", index).row("own last index before", before.log.last())
        }
        Body::Lease { until } => Why::by(rule::LEASE).row("end on the node's own clock, µs", until),
        Body::Property { kind, value, .. } => Why::by(rule::PROPERTY).row("claim", kind.word()).row("value", value),
    })
}

/// The rule behind a new role.
fn explain_role(scene: &Scene<'_>, node: NodeId, role: Role, term: u64, leader: NodeId, before: &nodes::Node) -> Why {
    // The incident of this event has the details that the note lacks, such as the votes.
    let incident = scene.incident();
    let with_terms = |why: Why| why.row("currentTerm before", before.term).row("term now", term);
    match role {
        Role::PreCandidate => {
            Why::by(rule::PRE_VOTE).row("currentTerm", term).row("known leader", name_or(before.leader, "none"))
        }
        Role::Candidate => match incident {
            Some(IncidentKind::Campaigns { reason: CampaignReason::Transfer(leader), .. }) => {
                with_terms(Why::by(rule::TRANSFER)).row("old leader", format!("S{leader}"))
            }
            _ => with_terms(Why::by(rule::ELECTION_TIMEOUT)),
        },
        Role::Leader => {
            // Only the votes that had arrived, because a leader waits for no others.
            let votes = if let Some(IncidentKind::Leads { votes, .. }) = incident { *votes } else { NodeSet::EMPTY };
            let votes = Vec::from_iter((votes | NodeSet::only(node)).iter().map(|voter| format!("S{voter}")));
            Why::by(rule::MAJORITY)
                .row("term", term)
                .row("votes so far", votes.join(", "))
                .row("votes needed", describe_majority(Tally::among_voters(node, scene.before, &|_| true).members))
        }
        Role::Follower | Role::Learner if before.role.is_none() => Why::by(rule::FOLLOW).row("term", term),
        Role::Follower | Role::Learner if term > before.term => with_terms(Why::by(rule::HIGHER_TERM)),
        Role::Follower | Role::Learner if before.role == Some(Role::Leader) => {
            let rule = match incident {
                Some(IncidentKind::StepsDown { reason: StepDownReason::StalledDisk, .. }) => rule::DISK_STALL,
                Some(IncidentKind::StepsDown { reason: StepDownReason::NoMajority, .. }) => rule::CHECK_QUORUM,
                _ => rule::REMOVED,
            };
            Why::by(rule).row("term", term)
        }
        Role::Follower | Role::Learner => {
            let was_candidate = matches!(before.role, Some(Role::Candidate | Role::PreCandidate));
            let why = Why::by(if was_candidate { rule::OTHER_LEADER } else { rule::FOLLOW }).row("term", term);
            if leader == 0 { why } else { why.row("leader", format!("S{leader}")) }
        }
    }
}
