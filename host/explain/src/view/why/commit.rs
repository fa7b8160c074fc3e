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
use crate::situations::{CommitRule, EntryCopy};
use crate::view::node::Node;
use crate::view::{Tables, View};
use raftbox_abi::note::Role;
use raftbox_event::units::seconds;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::nodes;

/// In place of an entry's term: an entry of any term will do.
const ANY_TERM: u64 = 0;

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
        return explain_with_leader(view, leader, &node.noted, index);
    }

    let mut why = Why::new(not_known_committed(index, "there is no leader"), rule::NO_LEADER);
    for (id, node) in view.nodes() {
        let role = node.noted.role.map_or(node.noted.state.word(), Role::word);
        let copy = describe_copy(node, index, ANY_TERM);
        why = why.row(format!("S{id}"), format!("{role}, term {}, {copy}", node.noted.term));
    }
    why
}

/// Explains why the leader has not committed an index. `state` is that of the leader.
fn explain_with_leader(view: &View, leader: NodeId, state: &nodes::Node, index: u64) -> Why {
    let current_term = state.term;
    if index > state.log.last() || index == 0 {
        let reason = format!("S{leader}, the leader of term {current_term}, has no such entry");
        return Why::new(not_committed(index, &reason), rule::LEADER_APPEND)
            .row(format!("S{leader}'s last index"), state.log.last());
    }

    let term = state.log.term(index);
    let shortage = describe_shortage(view, leader, index, term);
    let why = match CommitRule::apply(state, index, shortage.is_none()) {
        CommitRule::NoMajority => Why::new(not_committed(index, &shortage.unwrap_or_default()), rule::LEADER_COMMIT),
        CommitRule::Allows => {
            Why::new(format!("entry {index} is committed, and S{leader} does not know it yet"), rule::LEADER_COMMIT)
        }
        CommitRule::EarlierTerm => {
            let reason = describe_earlier_term(view, leader, state, term);
            Why::new(not_known_committed(index, &reason), rule::LEADER_OLD_TERM)
        }
    };

    let why = why
        .row("leader", format!("S{leader}, of term {current_term}"))
        .row("term of the entry", term)
        .row("disks needed", describe_majority(view, leader));
    with_copies(why, view, leader, index, term)
}

fn not_committed(index: u64, reason: &str) -> String {
    format!("entry {index} is not committed: {reason}")
}

/// The headline for an entry that may be committed, although no node knows it.
fn not_known_committed(index: u64, reason: &str) -> String {
    format!("entry {index} is not known to be committed: {reason}")
}

/// Says what an entry of an earlier term waits for: the commit of the first entry of the leader's own term.
fn describe_earlier_term(view: &View, leader: NodeId, state: &nodes::Node, term: u64) -> String {
    let current_term = state.term;
    let Some(first_own) = state.log.first_of(current_term) else {
        return format!("it is of term {term}, and S{leader} has no entry of term {current_term} yet");
    };
    let obstacle = describe_shortage(view, leader, first_own, current_term)
        .unwrap_or_else(|| format!("S{leader} does not know yet that a majority has {first_own}@{current_term}"));
    format!("it is of term {term}, so it waits for {first_own}@{current_term}: {obstacle}")
}

fn majority_size(voters: &[NodeId]) -> usize {
    voters.len() / 2 + 1
}

/// Describes a majority in the configuration of a node: `2 of 3`, or `3 of 5, and 2 of 3` in a joint one.
pub(super) fn describe_majority(view: &View, node: NodeId) -> String {
    let describe = |voters: &[NodeId]| format!("{} of {}", majority_size(voters), voters.len());
    let (voters, outgoing) = view.voters(node);
    if outgoing.is_empty() { describe(&voters) } else { format!("{}, and {}", describe(&voters), describe(&outgoing)) }
}

/// Adds a row for each voter, with its copy of the entry and any fault that keeps it from answering the leader.
pub(super) fn with_copies(mut why: Why, view: &View, leader: NodeId, index: u64, term: u64) -> Why {
    let (voters, outgoing) = view.voters(leader);
    let is_cut = |from, to| view.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to));
    for (id, node) in view.nodes() {
        if !voters.contains(&id) && !outgoing.contains(&id) {
            continue;
        }
        let mut text = describe_copy(node, index, term);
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
fn describe_copy(node: &Node, index: u64, term: u64) -> String {
    let log = &node.noted.log;
    if index > log.last() {
        return format!("missing, log ends at {}", log.last());
    }

    let own_term = log.term(index);
    let wanted_term = if term == ANY_TERM { own_term } else { term };
    match EntryCopy::find(&node.noted, index, wanted_term) {
        EntryCopy::Absent => format!("has {index}@{own_term} instead"),
        EntryCopy::OnDisk => "on disk".into(),
        EntryCopy::InMemory if node.noted.state.is_up() => "in memory only".into(),
        EntryCopy::InMemory => "was in memory only".into(),
    }
}

/// Says how many disks have an entry, if they are too few; `None` if a majority has it.
fn describe_shortage(view: &View, leader: NodeId, index: u64, term: u64) -> Option<String> {
    // This never counts a copy in memory, and gives snapshots and erased disks no special treatment. The counts in
    // raftbox's figures differ in that.
    let is_on_disk = |node: &Node| EntryCopy::find(&node.noted, index, term) == EntryCopy::OnDisk;
    let shortage_among = |voters: &[NodeId], whose: &str| {
        let needed = majority_size(voters);
        let copies = voters.iter().filter(|voter| view.node(**voter).is_some_and(is_on_disk)).count();
        if copies >= needed {
            return None;
        }
        Some(format!("{copies} of {}{whose} disks have it, {needed} are needed", voters.len()))
    };

    let (voters, outgoing) = view.voters(leader);
    if outgoing.is_empty() {
        return shortage_among(&voters, "");
    }
    // A joint configuration needs a majority of the new voters and of the old ones. Only the first shortage is
    // reported.
    shortage_among(&voters, " new voters'").or_else(|| shortage_among(&outgoing, " old voters'"))
}
