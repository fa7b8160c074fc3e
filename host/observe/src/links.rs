//! Tracks which network links are cut, and recognises when the cuts form a partition.
//!
//! ```text
//! cut, in both directions   sides
//! S1-S3, S2-S3              S1 S2 | S3
//! S1-S2, S2-S3, S3-S4       none: S1 reaches S3 and S4, but those do not reach each other
//! ```

use raftbox_event::Endpoint;
use raftbox_event::sorted::set_of;
use std::collections::BTreeSet;

/// A link in one direction: the sender, and then the receiver.
pub type Link = (Endpoint, Endpoint);

/// The links that are cut.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cuts(BTreeSet<Link>);

impl Cuts {
    /// Cuts a link, or heals it.
    pub fn set(&mut self, from: Endpoint, to: Endpoint, up: bool) {
        if up {
            self.0.remove(&(from, to));
        } else {
            self.0.insert((from, to));
        }
    }

    /// Whether no link is cut.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a link is cut.
    #[must_use]
    pub fn is_cut(&self, from: Endpoint, to: Endpoint) -> bool {
        self.0.contains(&(from, to))
    }

    /// Each link that is cut.
    pub fn iter(&self) -> impl Iterator<Item = Link> {
        self.0.iter().copied()
    }

    /// The sides of a clean partition: within a side all links are up, and between two sides all are cut.
    ///
    /// Only the endpoints of cut links appear in the result.
    #[must_use]
    pub fn groups(&self) -> Option<Vec<BTreeSet<Endpoint>>> {
        let endpoints: BTreeSet<Endpoint> = set_of(self.0.iter().flat_map(|(from, to)| [*from, *to]));

        // Put each endpoint on the first side that it can reach.
        let mut sides: Vec<BTreeSet<Endpoint>> = Vec::new();
        for &from in &endpoints {
            let is_reachable = |to: &Endpoint| has_link(from, *to) && !self.is_cut(from, *to);
            if let Some(side) = sides.iter_mut().find(|side| side.iter().any(is_reachable)) {
                side.insert(from);
            } else {
                sides.push(set_of([from]));
            }
        }

        // Check that exactly the links between those sides are cut.
        let side_of = |endpoint: Endpoint| sides.iter().position(|side| side.contains(&endpoint));
        for &from in &endpoints {
            for &to in &endpoints {
                if has_link(from, to) && self.is_cut(from, to) != (side_of(from) != side_of(to)) {
                    return None;
                }
            }
        }
        if sides.len() > 1 { Some(sides) } else { None }
    }

    /// The sides of a clean partition as a text: `S1 S2 | S3 S4 S5`.
    #[must_use]
    pub fn sides(&self) -> Option<String> {
        let side = |group: &BTreeSet<Endpoint>| group.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        Some(self.groups()?.iter().map(side).collect::<Vec<_>>().join(" | "))
    }
}

/// Whether two endpoints exchange messages at all. Two clients do not.
fn has_link(from: Endpoint, to: Endpoint) -> bool {
    from != to && !matches!((from, to), (Endpoint::Client(_), Endpoint::Client(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cuts(links: &[(u32, u32)]) -> Cuts {
        let mut cuts = Cuts::default();
        links.iter().for_each(|(from, to)| cuts.set(Endpoint::Node(*from), Endpoint::Node(*to), false));
        cuts
    }

    #[test]
    fn only_a_clean_partition_has_sides() {
        assert_eq!(cuts(&[(1, 2), (2, 1), (1, 3), (3, 1)]).sides().as_deref(), Some("S1 | S2 S3"));
        assert_eq!(cuts(&[(1, 2)]).sides(), None, "it is cut in one direction only");
        assert_eq!(cuts(&[]).sides(), None);
    }

    #[test]
    fn a_link_that_heals_is_not_cut() {
        let mut cuts = cuts(&[(1, 2)]);
        assert!(
            cuts.is_cut(Endpoint::Node(1), Endpoint::Node(2)) && !cuts.is_cut(Endpoint::Node(2), Endpoint::Node(1))
        );
        cuts.set(Endpoint::Node(1), Endpoint::Node(2), true);
        assert!(cuts.is_empty() && cuts.iter().next().is_none());
    }
}
