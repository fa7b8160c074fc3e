//! Explains the notes of a node: the reports in which it announces a step of Raft, such as a new role or a commit.
//!
//! For each kind of note, this file chooses the rule of Raft, and adds the values that the rule compares as rows. They
//! come from the node's state before the note. `7@2` means the entry with index 7 and term 2.

use super::commit::{describe_majority, with_copies};
use super::explanation::Why;
use super::rule;
use crate::view::message::Shape;
use crate::view::milestone::{Reason, What};
use crate::view::node::name_or;
use crate::view::sentence::Scene;
use raftbox_abi::note::{Body, EntryKind, ReadMode, Role};
use raftbox_event::NodeId;
use raftbox_event::sorted::SharedSort as _;
use raftbox_observe::nodes;

/// The rule behind a note, with the compared values.
pub(super) fn explain(scene: &Scene<'_>, node: NodeId, body: &Body) -> Option<Why> {
    let before = &scene.before.node(node)?.noted;
    Some(match body {
        Body::Refused { refusal, .. } => super::refusal::explain(refusal),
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
        Body::Append { index, term, kind, .. } => {
            let leads = before.role == Some(Role::Leader);
            let rule = match kind {
                EntryKind::Noop if leads => rule::LEADER_NOOP,
                EntryKind::Command | EntryKind::Config if leads => rule::LEADER_APPEND,
                _ => rule::APPEND_NEW,
            };
            Why::by(rule).row("own last index", before.log.last()).row("new entry", format!("{index}@{term}"))
        }
        Body::Truncate { from } => {
            let mut why = Why::by(rule::APPEND_CONFLICT).row("own entry", format!("{from}@{}", before.log.term(*from)));
            let leader_term = scene.before.node(before.leader).map(|leader| leader.noted.log.term(*from));
            if let Some(term) = leader_term.filter(|term| *term > 0) {
                why = why.row("leader's entry", format!("{from}@{term}"));
            }
            why.row("leader", name_or(before.leader, "unknown")).row("own commitIndex", before.commit)
        }
        Body::Commit { index } if before.role == Some(Role::Leader) => {
            let why = Why::by(rule::LEADER_COMMIT)
                .row("currentTerm", before.term)
                .row("term of the entry", before.log.term(*index))
                .row("commitIndex before", before.commit);
            with_copies(why, scene.before, node, *index, before.log.term(*index))
        }
        Body::Commit { index } => Why::by(rule::COMMIT_FOLLOWER)
            .row("commitIndex before", before.commit)
            .row("own last index", before.log.last())
            .row("commitIndex now", index),
        Body::Apply { index, .. } => {
            Why::by(rule::APPLY).row("commitIndex", before.commit).row("lastApplied", index.saturating_sub(1))
        }
        Body::Config { index, .. } => Why::by(rule::CONFIGURATION).row("its entry", index),
        Body::Snapshot { index, .. } | Body::Install { index, .. } => {
            Why::by(rule::SNAPSHOT).row("covers the log up to", index).row("own last index before", before.log.last())
        }
        Body::Read { mode, index, .. } => {
            let protection = if *mode == ReadMode::Local { "nothing: it may miss a write" } else { mode.word() };
            Why::by(rule::READ).row("made safe by", protection).row("lastApplied", index)
        }
        Body::Lease { until } => Why::by(rule::LEASE).row("end on the node's own clock, µs", until),
        Body::Property { kind, value, .. } => Why::by(rule::PROPERTY).row("claim", kind.word()).row("value", value),
    })
}

/// The rule behind a new role.
fn explain_role(scene: &Scene<'_>, node: NodeId, role: Role, term: u64, leader: NodeId, before: &nodes::Node) -> Why {
    // The milestone of this event has the details that the note lacks, such as the start of the campaign.
    let milestone = scene.tables.beats.of(scene.seen.observed.index).map(|milestone| &milestone.what);
    let with_terms = |why: Why| why.row("currentTerm before", before.term).row("term now", term);
    match role {
        Role::PreCandidate => {
            Why::by(rule::PRE_VOTE).row("currentTerm", term).row("known leader", name_or(before.leader, "none"))
        }
        Role::Candidate => match milestone {
            Some(What::Asks { told_by: Some(leader), .. }) => {
                with_terms(Why::by(rule::TRANSFER)).row("old leader", format!("S{leader}"))
            }
            _ => with_terms(Why::by(rule::ELECTION_TIMEOUT)),
        },
        Role::Leader => {
            // Only the votes that had arrived, because a leader waits for no others.
            let since = if let Some(What::Leads { since, .. }) = milestone { *since } else { 0 };
            let event = scene.seen.observed.index;
            let mut votes = scene.tables.messages.granted(node, Shape::VoteReply, since, event);
            votes.push(node);
            votes.shared_sort();
            let votes: Vec<String> = votes.into_iter().map(|voter| format!("S{voter}")).collect();
            Why::by(rule::MAJORITY)
                .row("term", term)
                .row("votes so far", votes.join(", "))
                .row("votes needed", describe_majority(scene.before, node))
        }
        Role::Follower | Role::Learner if before.role.is_none() => Why::by(rule::FOLLOW).row("term", term),
        Role::Follower | Role::Learner if term > before.term => with_terms(Why::by(rule::HIGHER_TERM)),
        Role::Follower | Role::Learner if before.role == Some(Role::Leader) => {
            let rule = match milestone {
                Some(What::StepsDown(Reason::Disk)) => rule::DISK_STALL,
                Some(What::StepsDown(Reason::Removed)) => rule::REMOVED,
                _ => rule::CHECK_QUORUM,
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
