//! The lines for a property of Raft: the life of the entry or the term that the violation names.

use super::Line;
use super::chain::{Chain, Rank};
use crate::evidence::Kind;
use raftbox_abi::note::Body;
use raftbox_event::{Micros, NodeId};
use std::collections::BTreeSet;

/// The time before a violation without an entry or a term, whose faults its account has.
const RECENT: Micros = 3_000_000;

/// The index and the term that a violation names first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Subject {
    index: Option<u64>,
    term: Option<u64>,
}

impl Subject {
    pub(crate) fn of(what: &str) -> Self {
        let words = Vec::from_iter(what.split(|letter: char| !letter.is_alphanumeric() && letter != '@'));
        let after = |wanted: &[&str]| {
            words
                .windows(2)
                .filter(|pair| wanted.contains(&pair[0]))
                .find_map(|pair| pair[1].split('@').next()?.parse().ok())
        };
        let entry = || words.iter().find_map(|word| word.split_once('@')?.0.parse().ok());
        let index = after(&["without"]).or_else(entry).or_else(|| after(&["index", "entry"]));
        Self { index, term: after(&["term"]) }
    }

    /// Whether a note can be about it.
    pub(crate) fn concerns(self, body: &Body) -> bool {
        match *body {
            Body::Append { index, .. } | Body::Apply { index, .. } => self.index == Some(index),
            // Only the first commit counts, and a node commits a limited number of entries at once.
            Body::Commit { index } => self.index.is_some_and(|own| (own..own.saturating_add(1_000)).contains(&index)),
            Body::Truncate { from } => self.index.is_some_and(|own| from <= own),
            Body::HardState { term, vote } => self.index.is_none() && self.term == Some(term) && vote != 0,
            _ => false,
        }
    }
}

/// Adds the lines for a violation that names these nodes.
pub(super) fn add(chain: &mut Chain<'_>, what: &str, named: &[NodeId]) {
    let (evidence, end, subject) = (chain.evidence, chain.end, Subject::of(what));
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
    let is_election = |text: &str| subject.term.is_some_and(|term| Subject::of(text).term == Some(term));
    let elections =
        Vec::from_iter(chain.story(0).iter().filter(|told| told.kind == Kind::Leads && is_election(&told.entry.text)));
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
            .filter(|told| told.node == *node && matches!(told.kind, Kind::Leads | Kind::State));
        states.take(2).zip([Rank::Middle, Rank::Spare]).for_each(|(told, rank)| chain.tell(rank, told));
        chain.problems(Rank::Low, *node, &(from..end.event + 1), 1);
        chain.output(*node, &(from..end.event + 1)).rev().take(1).for_each(|line| chain.quote(Rank::Spare, line));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_names_its_entry_or_its_term() {
        for (what, index, term) in [
            (
                "S5 was elected leader of term 4 with a log up to 9@3, without 4@2, which S1 had committed",
                Some(4),
                Some(4),
            ),
            ("S1 applied 7@2, but S2 had applied 7@1", Some(7), None),
            ("S1 answered a read at index 12, but has applied only up to 3", Some(12), None),
            ("S1 and S2 both led term 3 (Election Safety, 5.2)", None, Some(3)),
        ] {
            assert_eq!(Subject::of(what), Subject { index, term }, "{what}");
        }
    }
}
