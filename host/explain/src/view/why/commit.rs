//! Why an entry is committed, or is not.
//!
//! The view knows all disks, so it knows more than the leader. The answer lists the disks that have the entry. It also
//! names what the leader still needs: a copy, an entry of its own term, or the reply of a follower.

use super::explanation::Why;
use super::rule;
use crate::view::node::Node;
use crate::view::{Tables, View};
use raftbox_abi::note::Role;
use raftbox_event::units::seconds;
use raftbox_event::{Endpoint, NodeId};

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
    // An entry can be committed although no node knows it.
    let unknown = |why: &str| format!("entry {index} is not known to be committed: {why}");
    let not = |why: &str| format!("entry {index} is not committed: {why}");
    let Some((leader, node)) = view.leader().and_then(|id| Some((id, view.node(id)?))) else {
        let mut why = Why::new(unknown("there is no leader"), rule::NO_LEADER);
        for (id, node) in view.nodes() {
            let role = node.noted.role.map_or(node.noted.state.word(), Role::word);
            why = why.row(format!("S{id}"), format!("{role}, term {}, {}", node.noted.term, copy(node, index, 0)));
        }
        return why;
    };
    let (current, last) = (node.noted.term, node.noted.log.last());
    if index > last || index == 0 {
        let headline = not(&format!("S{leader}, the leader of term {current}, has no such entry"));
        return Why::new(headline, rule::LEADER_APPEND).row(format!("S{leader}'s last index"), last);
    }
    let term = node.noted.log.term(index);
    let (headline, rule) = if let Some(shortage) = shortage(view, leader, index, term) {
        (not(&shortage), rule::LEADER_COMMIT)
    } else if term == current {
        (format!("entry {index} is committed, and S{leader} does not know it yet"), rule::LEADER_COMMIT)
    } else if let Some(own) = node.noted.log.first_of(current) {
        // An entry of an earlier term waits for the first one of the leader's own term.
        let waits = shortage(view, leader, own, current)
            .unwrap_or_else(|| format!("S{leader} does not know yet that a majority has {own}@{current}"));
        (unknown(&format!("it is of term {term}, so it waits for {own}@{current}: {waits}")), rule::LEADER_OLD_TERM)
    } else {
        let why = format!("it is of term {term}, and S{leader} has no entry of term {current} yet");
        (unknown(&why), rule::LEADER_OLD_TERM)
    };
    let why = Why::new(headline, rule)
        .row("leader", format!("S{leader}, of term {current}"))
        .row("term of the entry", term)
        .row("disks needed", majority(view, leader));
    copies(why, view, leader, index, term)
}

/// The number of votes or copies for a majority, in the configuration of a node.
pub(super) fn majority(view: &View, node: NodeId) -> String {
    let of = |voters: &[NodeId]| format!("{} of {}", voters.len() / 2 + 1, voters.len());
    let (voters, outgoing) = view.voters(node);
    if outgoing.is_empty() { of(&voters) } else { format!("{}, and {}", of(&voters), of(&outgoing)) }
}

/// Adds a row for each voter that says where it has the entry.
pub(super) fn copies(mut why: Why, view: &View, leader: NodeId, index: u64, term: u64) -> Why {
    let (voters, outgoing) = view.voters(leader);
    for (id, node) in view.nodes() {
        if !voters.contains(&id) && !outgoing.contains(&id) {
            continue;
        }
        let mut place = copy(node, index, term);
        if !node.noted.state.is_up() || view.is_paused(id) {
            place += &format!("; {}", node.noted.state.word());
        }
        if id != leader {
            let is_cut = |from, to| view.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to));
            place += match [is_cut(leader, id), is_cut(id, leader)] {
                [true, true] => "; cut off from the leader",
                [true, false] => "; gets no messages from the leader",
                [false, true] => "; cannot reach the leader",
                [false, false] => "",
            };
        }
        why = why.row(format!("S{id}"), place);
    }
    why
}

/// Where a node has an entry; `term` 0 stands for any term.
fn copy(node: &Node, index: u64, term: u64) -> String {
    let (log, durable) = (&node.noted.log, node.noted.durable);
    let held = log.term(index);
    if index > log.last() {
        format!("missing, log ends at {}", log.last())
    } else if term != 0 && held != term {
        format!("has {index}@{held} instead")
    } else if durable >= index {
        "on disk".into()
    } else if node.noted.state.is_up() {
        "in memory only".into()
    } else {
        "was in memory only".into()
    }
}

/// Says how many disks have an entry, if they are too few; `None` if a majority has it.
fn shortage(view: &View, leader: NodeId, index: u64, term: u64) -> Option<String> {
    let has_it = |node: &Node| node.noted.durable >= index && node.noted.log.term(index) == term;
    let of_side = |voters: &[NodeId], which: &str| {
        let (needed, all) = (voters.len() / 2 + 1, voters.len());
        let have = voters.iter().filter(|voter| view.node(**voter).is_some_and(has_it)).count();
        if have >= needed { None } else { Some(format!("{have} of {all}{which} disks have it, {needed} are needed")) }
    };
    let (voters, outgoing) = view.voters(leader);
    if outgoing.is_empty() {
        return of_side(&voters, "");
    }
    // A joint configuration needs a majority of each side. One side that lacks it is enough of an answer.
    [(voters, " new voters'"), (outgoing, " old voters'")].iter().find_map(|(side, which)| of_side(side, which))
}
