//! Quorums: whether enough voters agree to win an election, or to commit an entry.
//!
//! These are pure functions of a configuration, and of one value for each voter. Candidates count votes with them.
//! Leaders count acknowledged entries, confirmations of reads, and live followers.
//!
//! During a change of membership, a *joint* configuration has two sets of voters: the outgoing and the incoming. A
//! quorum then needs a majority of each set (paper 6, thesis 4.3). For a change from S1, S2, S3 to S3, S4, S5:
//!
//! ```text
//! voter           S1  S2  S3  S4  S5
//! matched index    9   8   7   4   2
//!
//! outgoing         9   8   7            two of three have index 8
//! incoming                 7   4   2    two of three have index 4
//! ```
//!
//! The quorum has index 4, the lower of the two. Three of all five nodes have index 7, but that is not enough. S4 and
//! S5 lack it, and they are a majority of the incoming voters.
//!
//! An empty set of voters agrees with everything. So a simple configuration, which has no outgoing voters, needs no
//! special case.

use super::membership::Configuration;
use super::{Index, NodeId};

/// The state of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tally {
    /// A majority said yes.
    Won,
    /// A majority can no longer say yes.
    Lost,
    /// The result depends on the voters that have not answered.
    Pending,
}

/// Counts an election. `answer` returns whether a voter has granted its vote, or `None` if it has not replied.
pub fn tally(config: &Configuration, answer: impl Fn(NodeId) -> Option<bool>) -> Tally {
    let incoming = majority_tally(config.voters(), &answer);
    let outgoing = majority_tally(config.outgoing(), &answer);
    match (incoming, outgoing) {
        (Tally::Won, Tally::Won) => Tally::Won,
        (Tally::Lost, _) | (_, Tally::Lost) => Tally::Lost,
        _ => Tally::Pending,
    }
}

/// Returns the highest index that a quorum holds. `matched` returns the highest index that one voter holds.
///
/// A leader may commit that index only if its entry has the current term (paper 5.4.2).
pub fn committed(config: &Configuration, matched: impl Fn(NodeId) -> Index) -> Index {
    let incoming = majority_committed(config.voters(), &matched);
    let outgoing = majority_committed(config.outgoing(), &matched);
    incoming.min(outgoing)
}

/// Returns the smallest number that is more than half of the voters, or 0 if there are none.
fn majority(voters: &[NodeId]) -> usize {
    if voters.is_empty() { 0 } else { voters.len() / 2 + 1 }
}

/// Counts an election in one set of voters.
fn majority_tally(voters: &[NodeId], answer: &impl Fn(NodeId) -> Option<bool>) -> Tally {
    let count = |wanted| voters.iter().filter(|&&id| answer(id) == wanted).count();
    let granted = count(Some(true));
    let unanswered = count(None);

    if granted >= majority(voters) {
        Tally::Won
    } else if granted + unanswered >= majority(voters) {
        Tally::Pending
    } else {
        Tally::Lost
    }
}

/// The largest set of voters that is counted without an allocation.
const STACK_VOTERS_MAX: usize = 9;

/// Returns the highest index that a majority of one set of voters has reached. It calls `matched` once for each voter.
fn majority_committed(voters: &[NodeId], matched: &impl Fn(NodeId) -> Index) -> Index {
    if voters.is_empty() {
        return Index::MAX;
    }

    let mut on_stack = [0; STACK_VOTERS_MAX];
    let mut on_heap = Vec::new();
    let reached = if voters.len() <= STACK_VOTERS_MAX {
        &mut on_stack[..voters.len()]
    } else {
        on_heap.resize(voters.len(), 0);
        on_heap.as_mut_slice()
    };
    for (index, id) in reached.iter_mut().zip(voters) {
        *index = matched(*id);
    }

    // In [2, 4, 7, 8, 9], the last three voters are a majority, and each of them has reached 7.
    reached.sort_unstable();
    reached[voters.len() - majority(voters)]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every way to give each of `n` voters one of `choices` values.
    fn assignments(n: u32, choices: u32) -> impl Iterator<Item = Vec<u32>> {
        (0..choices.pow(n)).map(move |code| (0..n).map(|i| code / choices.pow(i) % choices).collect())
    }

    fn voters(n: u32) -> Configuration {
        Configuration::new(1..=n, [])
    }

    #[test]
    fn tally_agrees_with_brute_force() {
        for n in 1..=6 {
            for answers in assignments(n, 3) {
                let answer = |id: NodeId| match answers[id as usize - 1] {
                    0 => None,
                    1 => Some(false),
                    _ => Some(true),
                };
                let yes = answers.iter().filter(|&&a| a == 2).count();
                let no = answers.iter().filter(|&&a| a == 1).count();
                let expected = match n as usize {
                    n if 2 * yes > n => Tally::Won,
                    // Even if all the others say yes, it is no majority.
                    n if 2 * (n - no) <= n => Tally::Lost,
                    _ => Tally::Pending,
                };
                assert_eq!(tally(&voters(n), answer), expected, "{answers:?}");
            }
        }
    }

    #[test]
    fn committed_is_the_lower_median() {
        for n in 1..=6 {
            for matches in assignments(n, 4) {
                let matched = |id: NodeId| u64::from(matches[id as usize - 1]);
                let mut sorted = matches.clone();
                sorted.sort_unstable_by(|a, b| b.cmp(a));
                let expected = u64::from(sorted[n as usize / 2]);
                assert_eq!(committed(&voters(n), matched), expected, "{matches:?}");
            }
        }
    }

    #[test]
    fn a_joint_quorum_needs_both_majorities() {
        let joint = Configuration::joint([1, 2, 3], [3, 4, 5], []);
        for answers in assignments(5, 3) {
            let answer = |id: NodeId| [None, Some(false), Some(true)][answers[id as usize - 1] as usize];
            let half = |ids: [NodeId; 3]| tally(&Configuration::new(ids, []), answer);
            let expected = match (half([1, 2, 3]), half([3, 4, 5])) {
                (Tally::Won, Tally::Won) => Tally::Won,
                (a, b) if a == Tally::Lost || b == Tally::Lost => Tally::Lost,
                _ => Tally::Pending,
            };
            assert_eq!(tally(&joint, answer), expected);
        }
        for matches in assignments(5, 3) {
            let matched = |id: NodeId| u64::from(matches[id as usize - 1]);
            // The highest index such that each half has two voters at or above it.
            let holds = |index: u64, ids: [NodeId; 3]| ids.iter().filter(|&&id| matched(id) >= index).count() >= 2;
            let expected = (0..3).rev().find(|&i| holds(i, [1, 2, 3]) && holds(i, [3, 4, 5])).unwrap();
            assert_eq!(committed(&joint, matched), expected);
        }
    }
}
