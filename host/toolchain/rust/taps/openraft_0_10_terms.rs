//! Turns the leader IDs of openraft 0.10 into the terms of facts.
//!
//! A program chooses the type of its leader IDs, and an entry offers only their order and their text. So the numbers in
//! that text make the term:
//!
//! | type | text | term |
//! |---|---|---|
//! | `leader_id_std`, with one leader in a term | `3` | 3 |
//! | `leader_id_adv`, whose leaders of one term are ordered by their IDs | `T3-N2` | 3002 |
//!
//! The rules of Raft hold for these terms only if they have the order of the leader IDs. [`keeps_order`] checks that.

use crate::RaftTypeConfig;
use crate::vote::{RaftLeaderId, RaftTerm};
use std::cmp::Ordering;
use std::fmt::Display;

/// The number of node IDs that fit into a term.
const IDS: u64 = 1000;

/// Returns the term of a committed leader ID, if it has one.
pub(crate) fn term_of(leader: &impl Display) -> Option<u64> {
    let text = leader.to_string();
    let words = text.split(|letter: char| !letter.is_ascii_digit()).filter(|word| !word.is_empty());
    let numbers: Vec<u64> = words.map(|word| word.parse().ok()).collect::<Option<_>>()?;

    let term = match numbers[..] {
        // Each node begins with a vote for itself in term 0, which elects nobody.
        [0, ..] => 0,
        [term] => term,
        [term, id] if id < IDS => term.checked_mul(IDS)?.checked_add(id)?,
        _ => return None,
    };
    i64::try_from(term).is_ok().then_some(term)
}

/// Whether the leader IDs of two nodes have terms, in the order that the library gives them.
///
/// For example, the IDs "9" and "10" fail with `leader_id_adv`, because the library compares them as texts.
pub(crate) fn keeps_order<C: RaftTypeConfig>(one: &C::NodeId, other: &C::NodeId) -> bool {
    let first = C::Term::default().next();
    let second = first.next();

    [(first, first), (first, second), (second, first)].into_iter().all(|(term_of_one, term_of_other)| {
        let one = C::LeaderId::new(term_of_one, one.clone());
        let other = C::LeaderId::new(term_of_other, other.clone());

        // Two candidates without an order compete for one term.
        let order = PartialOrd::<C::LeaderId>::partial_cmp(&one, &other).unwrap_or(Ordering::Equal);
        let terms = term_of(&one.to_committed()).zip(term_of(&other.to_committed()));
        terms.is_some_and(|(one, other)| one.cmp(&other) == order)
    })
}
