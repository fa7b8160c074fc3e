//! The lines for a property of Raft: the life of the entry or the term that the violation names.

use super::Line;
use super::chain::{Chain, Rank};
use crate::evidence::Category;
use crate::timeline::Topic;
use raftbox_abi::note::Body;
use raftbox_check::Breach;
use raftbox_event::{Micros, NodeId};
use std::collections::BTreeSet;

/// The time before a violation without an entry or a term, whose faults its account has.
const RECENT: Micros = 3_000_000;

/// Whether a note can be about the entry or the term of a violation.
pub(crate) fn concerns(breach: &Breach, body: &Body) -> bool {
    match *body {
        Body::Append { index, .. } | Body::Apply { index, .. } => breach.entry == Some(index),
        // Only the first commit counts, and a node commits a limited number of entries at once.
        Body::Commit { index } => breach.entry.is_some_and(|own| (own..own.saturating_add(1_000)).contains(&index)),
        Body::Truncate { from } => breach.entry.is_some_and(|own| from <= own),
        Body::HardState { term, vote } => breach.entry.is_none() && breach.term == Some(term) && vote != 0,
        _ => false,
    }
}

/// Adds the lines for a violation that names these nodes.
pub(super) fn add(chain: &mut Chain<'_>, term: Option<u64>, named: &[NodeId]) {
    let (evidence, end) = (chain.evidence, chain.end);
    let (mut seen, mut holders, mut from) = (BTreeSet::new(), BTreeSet::new(), None);
    for (moment, node, body) in &evidence.notes {
        let is_named = named.contains(node);
        let mut is_new = |kind: u8, number: u64| [0, *node].map(|of| seen.insert((kind, number, of)));
        let ([is_first, is_own_first], mark, text) = match *body {
            Body::Append { index, term, .. } => {
                holders.insert(*node);
                (is_new(0, term), '·', format!("S{node} appends entry {index}@{term}"))
            }
            Body::Commit { index } => (is_new(1, 0), '✓', format!("S{node} commits the entries up to {index}")),
            Body::Apply { index, term, .. } => {
                ([false, is_new(2, term)[1]], '✓', format!("S{node} applies {index}@{term}"))
            }
            Body::Truncate { from } if holders.remove(node) => {
                ([false, true], '✗', format!("S{node} drops its entries from {from} on"))
            }
            Body::HardState { term, vote } => {
                ([false, is_new(3, vote.into())[1]], '✓', format!("S{node} saves its vote for S{vote} in term {term}"))
            }
            _ => continue,
        };
        let rank = match body {
            _ if is_first => Rank::Essential,
            _ if !is_own_first => continue,
            Body::Apply { .. } | Body::Commit { .. } if is_named => Rank::Low,
            _ if is_named => Rank::High,
            Body::HardState { .. } => Rank::Middle,
            Body::Append { .. } => Rank::Spare,
            _ => continue,
        };
        from = from.or(Some(moment.event));
        chain.add(rank, Line::new(*moment, mark, &text));
    }
    let elections =
        Vec::from_iter(chain.story(0).iter().filter(|told| term.is_some() && told.topic == Topic::Leadership { term }));
    elections.iter().for_each(|told| chain.tell(Rank::Essential, told));
    let recent =
        chain.story(0).iter().find(|told| end.at.saturating_sub(told.entry.at) <= RECENT).map(|told| told.entry.event);
    let from =
        from.or(recent).into_iter().chain(elections.iter().map(|told| told.entry.event)).min().unwrap_or(end.event);
    chain.faults(from, named);
    for node in named {
        chain.earlier_damage(from, *node);
        let states = chain
            .story(0)
            .iter()
            .rev()
            .filter(|told| told.node == *node && matches!(told.category, Category::Leads | Category::State));
        states.take(2).zip([Rank::Middle, Rank::Spare]).for_each(|(told, rank)| chain.tell(rank, told));
        chain.problems(Rank::Low, *node, &(from..end.event + 1), 1);
        chain.output(*node, &(from..end.event + 1)).rev().take(1).for_each(|line| chain.quote(Rank::Spare, line));
    }
}
