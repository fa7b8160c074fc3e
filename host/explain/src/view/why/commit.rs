//! Explains why a log entry is committed, or is not, when the user of the page selects it.
//!
//! A [`View`] is the state of the cluster after one event. It knows all disks, so it knows more than the leader. The
//! answer lists the disks that have the entry. It also names what the leader still needs: a copy, an entry of its own
//! term, or the reply of a follower. `7@2` means the entry with index 7 and term 2.
//!
//! ```text
//! entry 7 is not committed: 1 of 3 disks have it, 2 are needed
//! leader             S1, of term 2
//! term of the entry  2
//! disks needed       2 of 3
//! S1                 on disk
//! S2                 in memory only
//! S3                 missing, log ends at 6; cut off from the leader
//! ```

use super::explanation::Why;
use super::rule;
use crate::decision::{CommitCheck, CommitRule, Counted, EntryCopy};
use crate::view::tally::{Tally, majority_size};
use crate::view::{Tables, View};
use raftbox_abi::note::Role;
use raftbox_event::units::seconds;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::members::{Members, NodeSet};
use raftbox_observe::nodes;

/// Explains why the entry at an index is committed in a view, or is not.
#[must_use]
pub fn of(tables: &Tables, view: &View, index: u64) -> Why {
    if let Some(now) = view.after
        && let Some(commit) = tables.entries.committed(index)
        && commit.moment.event <= now.event
    {
        let headline = format!("entry {index} is committed");
        return Why::new(headline, rule::LEADER_COMMIT)
            .row("known first by", format!("S{}, at {}", commit.node, seconds(commit.moment.at)))
            .row("event", commit.moment.event);
    }

    if let Some(leader) = view.leader()
        && let Some(node) = view.node(leader)
    {
        return explain_with_leader(tables, view, leader, &node.noted, index);
    }

    let mut why = Why::new(not_known_committed(index, "there is no leader"), rule::NO_LEADER);
    for (id, node) in view.nodes() {
        let role = node.noted.role.map_or(node.noted.state.word(), Role::word);
        let copy = describe_copy(tables, view, id, index, None);
        why = why.row(format!("S{id}"), format!("{role}, term {}, {copy}", node.noted.term));
    }
    why
}

/// Explains why the leader has not committed an index. `state` is that of the leader.
fn explain_with_leader(tables: &Tables, view: &View, leader: NodeId, state: &nodes::Node, index: u64) -> Why {
    let current_term = state.term;
    let Some(CommitCheck { term, holders, rule }) = CommitCheck::new(tables, view, leader, index, Counted::OnDisk)
    else {
        let reason = format!("S{leader}, the leader of term {current_term}, has no such entry");
        return Why::new(not_committed(index, &reason), rule::LEADER_APPEND)
            .row(format!("S{leader}'s last index"), state.log.last());
    };

    let why = match rule {
        CommitRule::NoMajority => Why::new(not_committed(index, &describe_shortage(holders)), rule::LEADER_COMMIT),
        CommitRule::Allows => {
            Why::new(format!("entry {index} is committed, and S{leader} does not know it yet"), rule::LEADER_COMMIT)
        }
        CommitRule::EarlierTerm => {
            let reason = describe_earlier_term(tables, view, leader, state, term);
            Why::new(not_known_committed(index, &reason), rule::LEADER_OLD_TERM)
        }
    };

    let why = why
        .row("leader", format!("S{leader}, of term {current_term}"))
        .row("term of the entry", term)
        .row("disks needed", describe_majority(holders.members));
    with_copies(why, tables, view, leader, index, term)
}

fn not_committed(index: u64, reason: &str) -> String {
    format!("entry {index} is not committed: {reason}")
}

/// The headline for an entry that may be committed, although no node knows it.
fn not_known_committed(index: u64, reason: &str) -> String {
    format!("entry {index} is not known to be committed: {reason}")
}

/// Says what an entry of an earlier term waits for: the commit of the first entry of the leader's own term.
fn describe_earlier_term(tables: &Tables, view: &View, leader: NodeId, state: &nodes::Node, term: u64) -> String {
    let current_term = state.term;
    let Some(first_own) = state.log.first_of(current_term) else {
        return format!("it is of term {term}, and S{leader} has no entry of term {current_term} yet");
    };
    let obstacle = match CommitCheck::new(tables, view, leader, first_own, Counted::OnDisk) {
        Some(CommitCheck { holders, rule: CommitRule::NoMajority, .. }) => describe_shortage(holders),
        _ => format!("S{leader} does not know yet that a majority has {first_own}@{current_term}"),
    };
    format!("it is of term {term}, so it waits for {first_own}@{current_term}: {obstacle}")
}

/// Describes a majority in a configuration: `2 of 3`, or `3 of 5, and 2 of 3` in a joint one.
pub(super) fn describe_majority(Members { voters, outgoing, .. }: Members) -> String {
    let describe = |side: NodeSet| format!("{} of {}", majority_size(side), side.len());
    if outgoing.is_empty() { describe(voters) } else { format!("{}, and {}", describe(voters), describe(outgoing)) }
}

/// Adds a row for each voter, with its copy of the entry and any fault that keeps it from answering the leader.
pub(super) fn with_copies(mut why: Why, tables: &Tables, view: &View, leader: NodeId, index: u64, term: u64) -> Why {
    let (voters, outgoing) = view.voters(leader);
    let is_cut = |from, to| view.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to));
    for (id, node) in view.nodes() {
        if !voters.contains(&id) && !outgoing.contains(&id) {
            continue;
        }
        let mut text = describe_copy(tables, view, id, index, Some(term));
        if !node.noted.state.is_up() || view.is_paused(id) {
            text += &format!("; {}", node.noted.state.word());
        }
        if id != leader {
            text += match (is_cut(leader, id), is_cut(id, leader)) {
                (true, true) => "; cut off from the leader",
                (true, false) => "; gets no messages from the leader",
                (false, true) => "; cannot reach the leader",
                (false, false) => "",
            };
        }
        why = why.row(format!("S{id}"), text);
    }
    why
}

/// Says where a node has an entry, or what it has instead.
fn describe_copy(tables: &Tables, view: &View, node: NodeId, index: u64, term: Option<u64>) -> String {
    match EntryCopy::find(tables, view, node, index, term) {
        EntryCopy::OnDisk => "on disk".into(),
        EntryCopy::InMemory if view.is_up(node) => "in memory only".into(),
        EntryCopy::InMemory => "was in memory only".into(),
        EntryCopy::LogEnds(last) => format!("missing, log ends at {last}"),
        EntryCopy::OtherTerm(own_term) => format!("has {index}@{own_term} instead"),
        EntryCopy::Erased => "missing, disk erased".into(),
    }
}

/// Says how many disks have an entry, if its holders are too few.
fn describe_shortage(holders: Tally) -> String {
    // A joint configuration needs a majority of the new voters and of the old ones. Only the first shortage is
    // reported.
    let Members { voters, outgoing, .. } = holders.members;
    let (side, whose) = if !holders.is_joint() {
        (voters, "")
    } else if (voters & holders.nodes).len() < majority_size(voters) {
        (voters, " new voters'")
    } else {
        (outgoing, " old voters'")
    };
    let copies = (side & holders.nodes).len();
    format!("{copies} of {}{whose} disks have it, {} are needed", side.len(), majority_size(side))
}
