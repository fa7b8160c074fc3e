//! Why an entry is committed, or is not.
//!
//! The view knows all disks, so it knows more than the leader. The answer lists the disks that have the entry. It also
//! names what the leader still needs: a copy, an entry of its own term, or the reply of a follower.

use super::{Why, rule};
use crate::view::node::Node;
use crate::view::{Tables, View};
use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_event::units::seconds;

/// Explains why the entry at an index is committed in a view, or is not.
#[must_use]
pub fn of(tables: &Tables, view: &View, index: u64) -> Why {
    let now = view.after.map_or(0, |moment| moment.event);
    let known = tables.entries.committed(index).filter(|commit| commit.moment.event <= now);
    if let (Some(commit), true) = (known, view.after.is_some()) {
        let headline = format!("entry {index} is committed");
        return Why::new(headline, rule::LEADER_COMMIT)
            .row("known first by", format!("S{}, at {}", commit.node, seconds(commit.moment.at)))
            .row("event", commit.moment.event);
    }
    // An entry can be committed although no node knows it.
    let unknown = |why: &str| format!("entry {index} is not known to be committed: {why}");
    let not = |why: &str| format!("entry {index} is not committed: {why}");
    let Some(leader) = view.leader() else {
        let mut why = Why::new(unknown("there is no leader"), rule::NO_LEADER);
        for (id, node) in view.nodes() {
            let role = node.noted.role.map_or(node.noted.state.word(), Role::word);
            why = why.row(format!("S{id}"), format!("{role}, term {}, {}", node.noted.term, copy(node, index, 0)));
        }
        return why;
    };
    let Some(node) = view.node(leader) else { return Why::new(unknown("there is no leader"), rule::NO_LEADER) };
    let (current, last) = (node.noted.term, node.noted.log.last());
    if index > last || index == 0 {
        let headline = not(&format!("S{leader}, the leader of term {current}, has no such entry"));
        return Why::new(headline, rule::LEADER_APPEND).row(format!("S{leader}'s last index"), last);
    }
    let term = node.noted.log.term(index);
    let short = missing(view, leader, index, term);
    // An earlier entry waits for the first one of the leader's own term.
    let own = node.noted.log.first_of(current);
    let (headline, rule) = match (&short, own) {
        (Some(short), _) => (not(short), rule::LEADER_COMMIT),
        (None, None) if term != current => (
            unknown(&format!("it is of term {term}, and S{leader} has no entry of term {current} yet")),
            rule::LEADER_OLD_TERM,
        ),
        (None, Some(own)) if term != current => {
            let waits = missing(view, leader, own, current);
            let waits =
                waits.unwrap_or_else(|| format!("S{leader} does not know yet that a majority has {own}@{current}"));
            (unknown(&format!("it is of term {term}, so it waits for {own}@{current}: {waits}")), rule::LEADER_OLD_TERM)
        }
        _ => (format!("entry {index} is committed, and S{leader} does not know it yet"), rule::LEADER_COMMIT),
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
        let mut where_ = copy(node, index, term);
        if !node.noted.state.is_up() || view.is_paused(id) {
            where_ += &format!("; {}", node.noted.state.word());
        }
        if id != leader {
            let ends = [leader, id].map(raftbox_event::Endpoint::Node);
            let cut = [view.cuts.is_cut(ends[0], ends[1]), view.cuts.is_cut(ends[1], ends[0])];
            where_ += match cut {
                [true, true] => "; cut off from the leader",
                [true, false] => "; gets no messages from the leader",
                [false, true] => "; cannot reach the leader",
                [false, false] => "",
            };
        }
        why = why.row(format!("S{id}"), where_);
    }
    why
}

/// Where a node has an entry; `term` 0 stands for any term.
fn copy(node: &Node, index: u64, term: u64) -> String {
    let (log, durable) = (&node.noted.log, node.noted.durable);
    let held = log.term(index);
    match (index > log.last(), held == term || term == 0) {
        (true, _) => format!("missing, log ends at {}", log.last()),
        (false, false) => format!("has {index}@{held} instead"),
        (false, true) if durable >= index => "on disk".into(),
        (false, true) if node.noted.state.is_up() => "in memory only".into(),
        (false, true) => "was in memory only".into(),
    }
}

/// Whether a node has an entry on its disk.
fn durable(view: &View, node: NodeId, index: u64, term: u64) -> bool {
    let holds = |node: &Node| node.noted.durable >= index && node.noted.log.term(index) == term;
    view.node(node).is_some_and(holds)
}

/// The copies that are missing for a majority; `None` if a majority has the entry.
fn missing(view: &View, leader: NodeId, index: u64, term: u64) -> Option<String> {
    let (voters, outgoing) = view.voters(leader);
    let short = |voters: &[NodeId], which: &str| {
        let (needed, all) = (voters.len() / 2 + 1, voters.len());
        let have = voters.iter().filter(|voter| durable(view, **voter, index, term)).count();
        (have < needed).then(|| format!("{have} of {all}{which} disks have it, {needed} are needed"))
    };
    if outgoing.is_empty() {
        return short(&voters, "");
    }
    short(&voters, " new voters'").or_else(|| short(&outgoing, " old voters'"))
}
