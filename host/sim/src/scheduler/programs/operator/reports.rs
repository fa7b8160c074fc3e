//! Derives the members of a cluster from the lines that its servers print.
//!
//! Such a line reports the *standing* of a server: voter, learner, spare or removed. But a server prints old changes
//! again when it catches up or restarts, and a leader can print one that is never committed. So a standing is *settled*
//! only when a server reports it about itself, or a majority of the voters reports it. Until then, either is possible.
//!
//! ```text
//! four voters; lines about S4   settled   also possible
//! S1: removed                   voter     removed
//! S2: removed                   voter     removed
//! S3: removed                   removed
//! S2 restarts: voter            removed   voter
//! ```

use raftbox_event::{NodeId, Standing};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Roster;
use std::collections::BTreeMap;

/// Returns the machine of the server with this name. It tries the last number in the name (3 in `10.0.0.3`), and then
/// the first (3 in `3-4711`).
pub(super) fn machine_named(roster: &Roster, name: &str) -> Option<NodeId> {
    let mut numbers = name.split(|letter: char| !letter.is_ascii_digit()).filter(|digits| !digits.is_empty());
    let last = numbers.next_back();
    let first = numbers.next();

    let machine_with_number = |digits: Option<&str>| roster.machine_of(digits?.parse().ok()?);
    machine_with_number(last).or_else(|| machine_with_number(first))
}

/// The evidence on the standing of one server.
#[derive(Clone, Debug)]
struct Evidence {
    settled: Standing,
    /// The standing that each server has last reported, since `settled` changed.
    reports: BTreeMap<NodeId, Standing>,
}

impl Evidence {
    fn new(settled: Standing) -> Self {
        Self { settled, reports: BTreeMap::new() }
    }

    /// Returns the settled standing, and the reported one that differs most from it.
    fn possible_standings(&self) -> (Standing, Option<Standing>) {
        let others = self.reports.values().copied().filter(|other| *other != self.settled);
        // Standings are ordered from voter to removed.
        (self.settled, if self.settled.is_member() { others.max() } else { others.min() })
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Reports(BTreeMap<NodeId, Evidence>);

impl Reports {
    pub(super) fn new(first_standings: Vec<(NodeId, Standing)>) -> Self {
        Self(first_standings.into_iter().map(|(node, standing)| (node, Evidence::new(standing))).collect())
    }

    /// Adds a line of `reporter` about `node`. Returns the possible standings of `node`, if they have changed.
    pub(super) fn add(
        &mut self,
        reporter: NodeId,
        node: NodeId,
        standing: Standing,
    ) -> Option<(Standing, Option<Standing>)> {
        let voters = self.voters();
        let evidence = self.0.get_mut(&node)?;
        let before = evidence.possible_standings();

        evidence.reports.insert(reporter, standing);
        let agreeing = voters.filter(|voter| evidence.reports.get(&voter) == Some(&standing));
        if standing != evidence.settled && (reporter == node || 2 * agreeing.len() > voters.len()) {
            *evidence = Evidence::new(standing);
        }

        let after = evidence.possible_standings();
        if after == before { None } else { Some(after) }
    }

    fn voters(&self) -> NodeSet {
        self.0.iter().filter(|(_, evidence)| evidence.settled == Standing::Voter).map(|(node, _)| *node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Standing::{Removed, Voter};

    #[test]
    fn a_majority_or_the_server_itself_settles_a_standing() {
        let mut reports = Reports::new((1..=4).map(|node| (node, Voter)).collect());
        // All lines are about S4, as in the table at the top. A result is (settled, also possible), or `None` if
        // nothing has changed.
        let mut add = |reporter, standing| reports.add(reporter, 4, standing);
        assert_eq!(
            [1, 2, 3].map(|reporter| add(reporter, Removed)),
            [Some((Voter, Some(Removed))), None, Some((Removed, None))]
        );
        assert_eq!(
            [Voter, Removed].map(|standing| add(2, standing)),
            [Some((Removed, Some(Voter))), Some((Removed, None))]
        );
        assert_eq!(add(4, Voter), Some((Voter, None)));
    }

    #[test]
    fn a_name_ends_or_begins_with_a_current_number() {
        let named = |name| machine_named(&Roster::default(), name);
        // 13 would be a later server on machine 3, which this roster does not have.
        assert_eq!(["s2", "10.0.0.3", "4-4711", "10.0.0.13", "a"].map(named), [Some(2), Some(3), Some(4), None, None]);
    }
}
