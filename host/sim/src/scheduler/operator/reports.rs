//! Derives the members of a cluster from the lines that its servers print.
//!
//! A server prints old changes again when it catches up or restarts, and a leader can print one that is never committed. So a standing
//! only changes when a server reports it about itself, or a majority of the voters reports it. Until then, either standing is possible.

use raftbox_event::{NodeId, Standing};
use raftbox_observe::roster::Roster;
use std::collections::BTreeMap;

/// Returns the machine of the server with a name. Its number is the last one in the name, as in `10.0.0.3`, or else the first, as in `3-4711`.
pub(super) fn named(roster: &Roster, name: &str) -> Option<NodeId> {
    let mut numbers = name.split(|letter: char| !letter.is_ascii_digit()).filter(|digits| !digits.is_empty());
    [numbers.next_back(), numbers.next()].into_iter().find_map(|digits| roster.machine_of(digits?.parse().ok()?))
}

#[derive(Clone, Debug)]
struct Place {
    settled: Standing,
    /// The standing that each server has last reported, since `settled` changed.
    reports: BTreeMap<NodeId, Standing>,
}

impl Place {
    /// Returns the settled standing, and the reported one that differs most from it.
    fn known(&self) -> (Standing, Option<Standing>) {
        let others = self.reports.values().copied().filter(|other| *other != self.settled);
        (self.settled, if self.settled.is_member() { others.max() } else { others.min() })
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Reports(BTreeMap<NodeId, Place>);

impl Reports {
    pub(super) fn new(first: Vec<(NodeId, Standing)>) -> Self {
        Self(first.into_iter().map(|(node, settled)| (node, Place { settled, reports: BTreeMap::new() })).collect())
    }

    /// Takes a line of `printer` about a server. Returns the standings that this server can have now, if they have changed.
    pub(super) fn add(
        &mut self,
        printer: NodeId,
        node: NodeId,
        standing: Standing,
    ) -> Option<(Standing, Option<Standing>)> {
        let voters =
            Vec::from_iter(self.0.iter().filter(|(_, place)| place.settled == Standing::Voter).map(|(node, _)| *node));
        let place = self.0.get_mut(&node)?;
        let before = place.known();
        place.reports.insert(printer, standing);
        let agreeing = voters.iter().filter(|voter| place.reports.get(voter) == Some(&standing)).count();
        if standing != place.settled && (printer == node || 2 * agreeing > voters.len()) {
            *place = Place { settled: standing, reports: BTreeMap::new() };
        }
        Some(place.known()).filter(|known| *known != before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Standing::{Removed, Voter};

    #[test]
    fn most_voters_or_the_server_itself_settle_its_place_and_an_old_line_casts_doubt_for_a_time() {
        let mut reports = Reports::new((1..=4).map(|node| (node, Voter)).collect());
        let mut add = |printer, standing| reports.add(printer, 4, standing);
        assert_eq!(
            [1, 2, 3].map(|printer| add(printer, Removed)),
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
        let named = |name| named(&Roster::default(), name);
        assert_eq!(["s2", "10.0.0.3", "4-4711", "10.0.0.13", "a"].map(named), [Some(2), Some(3), Some(4), None, None]);
    }
}
